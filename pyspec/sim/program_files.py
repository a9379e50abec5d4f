"""Tells the program from Python and from the frameworks that it is built on."""

from __future__ import annotations

import os
import sys
import sysconfig
from functools import cache

from pyspec.base.program import PACKAGE
from pyspec.sim.process import stack

#: Their threads switch only where they wait. They fill caches in the first run alone, which must equal later runs.
_FRAMEWORKS = frozenset(
    """_pytest aiohttp annotated_types anyio attr blinker bottle certifi charset_normalizer cheroot click coverage
    cryptography fastapi flask google h11 h2 httpcore httpcore2 httpx httpx2 idna itsdangerous jinja2 loguru markupsafe
    msgpack multidict numpy opentelemetry outcome pluggy propcache pydantic pydantic_core requests rich six.py sniffio
    sqlalchemy starlette structlog tornado trio typing_extensions.py typing_inspection urllib3 uvicorn waitress werkzeug
    yaml yarl""".split()  # noqa: SIM905 - a list would take a line for each
)
_STANDARD_LIBRARY = os.path.join(sysconfig.get_path("stdlib"), "")
_OWN = os.path.join(PACKAGE, "")
#: A lock that these take stands for the call that the program made.
_PRIMITIVES = tuple(_STANDARD_LIBRARY + name for name in ("threading.py", "queue.py", f"concurrent{os.sep}"))


@cache
def is_program_file(file: str) -> bool | None:
    """Return whether a file belongs to the program; None for one of Python's modules for threads."""
    if file.startswith(_OWN):  # first, since an installed pyspec lies among the program's packages
        return False
    for folder in ("site-packages", "dist-packages"):
        if folder in file:
            return file.rpartition(folder + os.sep)[2].partition(os.sep)[0] not in _FRAMEWORKS
    if file.startswith(_PRIMITIVES):
        return None
    return not file.startswith(("<", _STANDARD_LIBRARY))


def calling_line() -> list[tuple[str, int]]:
    """Return the innermost line of the program on the stack, if there is one."""
    for frame in stack(sys._getframe(1)):
        if is_program_file(frame.f_code.co_filename):
            return [(frame.f_code.co_filename, frame.f_lineno)]
    return []
