"""An example that runs where it was installed is the program, although it lies inside pyspec."""

import pyspec
from pyspec.base.implementations import HOME
from pyspec.sim.program_files import is_program_file


def test_threads_are_preempted_in_an_example_and_not_in_pyspec():
    example = next((HOME / "docs/examples/http_store").glob("*.py"))
    assert is_program_file(str(example))
    assert not is_program_file(pyspec.__file__)
