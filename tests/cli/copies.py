"""What the tests of full and of bare copies share."""

from pyspec.base.library import in_folders, library, list_systems

#: The files that the systems offer for copying: the main one, those to program from, and those that are implemented.
OFFERED = {name for one in list_systems() for name in (one.main, *one.for_code, *one.implementations)}
NAMES = [*library(), *in_folders().values()]
assert OFFERED.issubset(NAMES), "an offered file would have no test"


def list_unproved(copy, proof):
    """The guarantees of safety that a proof file does not cite."""
    own = (prop for prop in copy.properties if prop.span.file == copy.files[0] and not prop.is_helper)
    return {prop.name for prop in own if prop.kind in ("invariant", "step")} - {prop.name for prop in proof.properties}
