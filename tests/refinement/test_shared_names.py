"""A mapping may take an action by a name that several roles or handlers share."""

from pathlib import Path

import pytest

from pyspec.model.data.domains import values_of
from pyspec.refine.specification.abstract import Abstract
from pyspec.refine.specification.cursor import Position, Refused, SpecCursor

ACTION = "    done: bool = false\n    action expire:\n        when not done\n        done = true\n"


@pytest.mark.parametrize("order", [("Client", "Server"), ("Server", "Client")])
@pytest.mark.parametrize("name", ["expire", "Client.expire"])
def test_the_node_selects_the_role(tmp_path: Path, order: tuple[str, str], name: str) -> None:
    roles = "".join(f"role {role}:\n{ACTION}" for role in order)
    (tmp_path / "s.pspec").write_text(f"protocol s\n{roles}model ci: Client = 1, Server = 1\n")
    abstract = Abstract(tmp_path / "s.pspec", None, {})
    (client,), (server,) = (values_of(abstract.instance.sort(sort)) for sort in ("Client", "Server"))
    cursor = SpecCursor(abstract, Position(abstract.initial), frozenset())
    cursor.take(name, client)
    assert not cursor.can(name, client) and cursor.can("expire", server)
    with pytest.raises(Refused):
        cursor.take(name, client)
