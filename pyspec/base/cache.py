"""Where things that can be made again are kept."""

import os
from contextlib import suppress
from functools import partial
from pathlib import Path


def cache_dir() -> Path:
    """The cache folder ($PYSPEC_CACHE, else the user's cache directory), made if absent.

    Raises OSError when it cannot be made.
    """
    given = os.environ.get("PYSPEC_CACHE")
    base = Path(given) if given else Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "pyspec"
    base.mkdir(parents=True, exist_ok=True)
    return base


def folder_for_module(file: str) -> Path | None:
    """Where to keep what is made from the program alone: in a checkout with the byte code of this module, else in the
    cache, since an installed package is to leave no file behind. None if neither can be written."""
    import tempfile

    checkout = (Path(__file__).parents[2] / "requirements.lock").exists()
    for folder in (partial(Path(file).with_name, "__pycache__"), cache_dir) if checkout else (cache_dir,):
        with suppress(OSError, RuntimeError), tempfile.TemporaryFile(dir=folder()):
            return folder()
    return None
