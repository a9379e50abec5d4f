"""What an embedded node knows about its cluster: it stores this, and tells its peers. See docs/replicating.md.

Raft is safe only if all nodes count the same members, start from the same state, and never forget. A node cannot tell
that its own folder was emptied or restored from a backup, so the others remember enough to tell it.
"""

import json
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Any

from impl.raft.messages import Appended, Hard, Install, Kind, Snapshot
from pyspec.runtime.core.packing import unpack
from pyspec.runtime.storage.claim import IDENTITY
from pyspec.runtime.storage.disk import replace_file

FORM = 2
ADOPTED = "adopted"
"""The id of a folder that had records before it had an identity."""


@dataclass(frozen=True, slots=True)
class Identity:
    """The `members`, and a digest of the `initial` state.

    For each node, as far as is known, `folders` has the random id of its folder, and `stored` a number of committed
    entries that it has had on its disk. No correct node ever has fewer, because committed entries are not truncated.

    The `witnesses` have stored the ids of all folders. Once all members have, any of them recognises an emptied one.
    """

    members: list[str]
    initial: str
    folders: dict[str, str] = field(default_factory=dict)
    stored: dict[str, int] = field(default_factory=dict)
    witnesses: list[str] = field(default_factory=list)
    form: int = FORM

    def compare_setup(self, other: Identity) -> str | None:
        """Say which members or initial state `other` has instead of these, if any."""
        differences = []
        if other.members != self.members:
            differences.append(f"the members {', '.join(other.members)}, not {', '.join(self.members)}")
        if other.initial != self.initial:
            differences.append("another initial state")
        return ", and ".join(differences) or None

    def compare_folders(self, other: Identity) -> list[str]:
        """Return the nodes that the two know by different folders."""
        return [node for node, folder in self.folders.items() if other.folders.get(node, folder) != folder]

    def learn(self, me: str, other: Identity) -> Identity:
        """Return what the node `me` knows after it has heard from another."""
        folders = other.folders | self.folders
        stored = {node: max(self.stored.get(node, 0), other.stored.get(node, 0)) for node in self.members}
        witnesses = {*self.witnesses, *other.witnesses, *([me] if len(folders) == len(self.members) else [])}
        return replace(self, folders=folders, stored=stored, witnesses=sorted(witnesses))

    def list_awaited(self) -> list[str]:
        """Return the members for which a node with an empty log waits.

        An adopted folder cannot tell whether that node was emptied. So the adopted ones must first agree without it.
        """
        unknown = [node for node in self.members if node not in self.folders]
        unsettled = [node for node, folder in self.folders.items() if folder == ADOPTED and not self.stored.get(node)]
        return unknown or [node for node in self.members if node not in self.witnesses] or unsettled


def parse(data: Any) -> Identity:
    """Return the identity in decoded JSON. Raises ValueError, LookupError, TypeError or AttributeError."""
    folders = {node: str(folder) for node, folder in data["folders"].items()}
    stored = {node: int(count) for node, count in data["stored"].items()}
    witnesses = [str(node) for node in data.get("witnesses", ())]  # form 1 has none
    return Identity([str(node) for node in data["members"]], str(data["initial"]), folders, stored, witnesses)


def load(folder: Path) -> Identity | None:
    """Read the identity in a node's data folder, if it has one. Raises ValueError."""
    path = folder / IDENTITY
    try:
        data = json.loads(path.read_bytes())
        if data["form"] <= FORM:
            return replace(parse(data), form=data["form"])
    except FileNotFoundError:
        return None
    except (ValueError, LookupError, TypeError, AttributeError) as problem:
        raise ValueError(f"{path} is damaged: {problem!r}") from None
    raise ValueError(f"a later version of pyspec wrote {path}")


def save(identity: Identity, folder: Path) -> None:
    """Write the identity, atomically and durably."""
    replace_file(folder / IDENTITY, json.dumps(asdict(identity)).encode() + b"\n")


def find_contradiction(members: list[str], records: tuple[Any, ...], journal: Path) -> str | None:
    """Say how the records and the log of a folder without an identity show that it had other members."""
    voters = _read_last_voters(journal)
    for record in records:
        snapshot = record.snapshot if isinstance(record, Install) else record
        if isinstance(snapshot, Snapshot):
            voters = list(snapshot.members.voters)
    if voters and sorted(voters) != members:
        return f"the members {', '.join(voters)}, not {', '.join(members)}"
    strangers = sorted(set(_list_named_nodes(records)) - set(members))
    return f"members other than {', '.join(members)}: it names {', '.join(strangers)}" if strangers else None


def _read_last_voters(journal: Path) -> list[str]:
    """Return the members with which the node last ran. It logs them at each start."""
    voters: list[str] = []
    if journal.exists():
        with journal.open("rb") as lines:
            for line in lines:
                try:
                    voters = json.loads(line)["voters"] if b'"voters"' in line else voters
                except ValueError, LookupError:  # a crash has torn the line
                    continue
    return voters


def _list_named_nodes(records: tuple[Any, ...]) -> Iterator[str]:
    for record in records:
        if isinstance(record, Hard) and record.vote is not None:
            yield record.vote
        elif isinstance(record, Appended):
            yield from (unpack(entry.data)[0] for entry in record.entries if entry.kind == Kind.OPEN)
