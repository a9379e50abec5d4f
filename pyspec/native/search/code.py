"""The compiled text of a model: quickly at first, and with optimization once its searches turn out to last.

Most searches end before an optimizing compiler would. Both libraries come from the same text, so a search that was
begun with the one goes on with the other (`search_go_on` in runtime/common/api.c).
"""

from __future__ import annotations

import time
from dataclasses import dataclass

from pyspec.model.instances.instance import Instance
from pyspec.native.search.build import CannotBuild, Library, build, known

#: Processor seconds that the searches of a draft may take in all, and for each character of the text: by then
#: optimizing would have paid.
PATIENCE, PER_CHARACTER = 0.05, 35e-6
#: A model that expects so many states is optimized at once.
MANY = 500_000


@dataclass
class Code:
    """What is run for a model; `text` is kept as long as it may be optimized."""

    library: Library
    text: str | None = None
    spent: float = 0.0
    since: float = 0.0

    def begin(self) -> None:
        """A search begins."""
        self.since = time.process_time()

    def end(self) -> None:
        """It has ended."""
        self.spent += time.process_time() - self.since

    def lasts(self) -> bool:
        """Whether a draft has been used for so long that optimizing pays."""
        used = self.spent + time.process_time() - self.since
        return self.text is not None and used > PATIENCE + PER_CHARACTER * len(self.text)

    def optimize(self) -> None:
        """Compile again; a compiler that now fails leaves the draft."""
        if self.text is not None:
            text, self.text = self.text, None
            try:
                self.library = build(text)
            except (CannotBuild, OSError):
                return


def code_of(text: str, instance: Instance, draft: bool | None) -> Code:
    """The code of a generated text; a `draft` is not optimized, None: as long as its searches are short. Raises
    CannotBuild and OSError."""
    if draft is not None:
        return Code(build(text, draft))
    if any(one.number >= MANY for one in instance.model.expects):
        return Code(build(text))
    optimized = known(text)
    return Code(optimized) if optimized else Code(build(text, True), text)
