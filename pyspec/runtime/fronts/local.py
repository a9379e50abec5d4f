"""Commands that the front end handles itself: MULTI and EXEC, scripts, status, faults, and those in `session`."""

import json
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from pyspec.runtime.core.effects import OK, Command, Failure, Result, Status
from pyspec.runtime.core.protocol import Protocol
from pyspec.runtime.fronts import scripts, session
from pyspec.runtime.fronts.resp import NO_ARRAY, encode
from pyspec.runtime.fronts.session import VERSION

if TYPE_CHECKING:
    from pyspec.runtime.fronts.front import Connection

FOR_STRANGERS = frozenset((b"AUTH", b"HELLO", b"QUIT", b"RESET"))
ALONE = frozenset((b"MEMBER", b"SIGNED"))
"""Commands for the core that never share a request with others."""

ATTACKS = frozenset((b"POST", b"HOST:"))
"""The start of an HTTP request, which a web page could make a browser send. Redis closes such connections too."""

MOST_QUEUED, MOST_QUEUED_BYTES = 4096, 32 << 20
"""The limits of a transaction, which has to fit into one log entry and one message."""

Handler = Callable[["Connection", Command], Result]


class Later:
    """Returned by a handler that has already arranged its reply."""


LATER = Later()


def handle(connection: Connection, command: Command) -> None:
    """Answer one command that is not part of a run for the core."""
    handler = HANDLERS.get(command[0])
    problem = complaint(connection, command)
    reply: Any
    if problem is not None:
        reply = _refuse(connection, command, problem)
    elif connection.queued is not None and command[0] not in BRACKETS:
        reply = _queue(connection, command)
    elif handler is not None:
        reply = handler(connection, command)
    else:
        reply = _core(connection, command)
    if reply is not LATER:
        connection.segment(encode(reply, connection.version))


def _refuse(connection: Connection, command: Command, problem: str) -> Result:
    """Return the reply to an invalid command, and abort the transaction that it belongs to."""
    connection.aborted = True
    if command[0] == b"EXEC":
        connection.queued = None
        connection.watched.clear()
        return Failure(f"EXECABORT Transaction discarded because of: {problem.removeprefix('ERR ')}")
    return Failure(problem)


def _core(connection: Connection, command: Command) -> Result:
    """Submit one command to the core, outside any run."""
    only_reads = command[0] in connection.front.protocol.reads
    size = sum(map(len, command))
    connection.submit((command,), only_reads, lambda results: encode(results[0], connection.version), size)
    return LATER


def complaint(connection: Connection, command: Command) -> str | None:
    """Return the error for an unknown command, an unknown subcommand or wrong arguments, or None."""
    protocol, name = connection.front.protocol, command[0]
    if name not in connection.front.names:
        return unknown(command)
    if name not in HANDLERS:
        return protocol.check(command)
    least, most = COUNTS.get(name, (0, None))
    if not least < len(command) or (most is not None and len(command) > most + 1):
        return arity(name)
    known = CONTAINERS.get(name)
    if known is None or len(command) == 1:
        return None
    verb = command[1].upper()
    if verb not in known:
        return f"ERR unknown subcommand '{shown(command[1], 128)}'. Try {name.decode()} HELP."
    _, least, most = known[verb]
    right = least <= len(command) - 2 and (most is None or len(command) - 2 <= most)
    return None if right else arity(name + b"|" + verb)


def shown(word: bytes, most: int) -> str:
    """Format a client's word for an error message as Redis does: cut at a NUL byte or after `most` bytes."""
    return word.split(b"\0")[0][:most].decode("utf-8", "surrogateescape")


def unknown(command: Command) -> str:
    """Return the error for an unknown command."""
    words = ""
    for argument in command[1:]:
        if len(words) >= 128:
            break
        words += f"'{shown(argument, 128 - len(words))}' "
    return f"ERR unknown command '{shown(command[0], 128)}', with args beginning with: {words}"


def arity(name: bytes) -> str:
    """The error for a wrong number of arguments."""
    return f"ERR wrong number of arguments for '{name.decode('utf-8', 'replace').lower()}' command"


def _queue(connection: Connection, command: Command) -> Result:
    """Queue a command between MULTI and EXEC."""
    assert connection.queued is not None
    resolved = resolve(connection, command)
    size = sum([len(word) for word in command if type(word) is bytes])
    connection.queued_bytes += size
    problem: str | None = None
    if isinstance(resolved, Failure):
        problem = resolved.text
    elif resolved[0] in ALONE:
        problem = "ERR Command not allowed inside a transaction"
    elif len(connection.queued) >= MOST_QUEUED or connection.queued_bytes > MOST_QUEUED_BYTES:
        problem = f"ERR transaction larger than {MOST_QUEUED} commands or {MOST_QUEUED_BYTES >> 20} MB"
        connection.queued.clear()
    if problem is not None or isinstance(resolved, Failure):
        connection.aborted = True
        return Failure(problem or "ERR")
    if not connection.aborted:
        connection.queued.append(resolved)
    return Status("QUEUED")


def _ping(connection: Connection, command: Command) -> Result:
    if len(command) > 2:
        return Failure(arity(b"ping"))
    return Status("PONG") if len(command) == 1 else command[1]


def _echo(connection: Connection, command: Command) -> Result:
    return command[1]


def _quit(connection: Connection, command: Command) -> Result:
    connection.segment(encode(OK))
    connection.end()
    return LATER


def _subcommand(connection: Connection, command: Command) -> Result:
    """Dispatch a command that has subcommands."""
    if len(command) == 1:
        return ()
    return CONTAINERS[command[0]][command[1].upper()][0](connection, command)


def _reply_mode(connection: Connection, command: Command) -> Result:
    """CLIENT REPLY ON | OFF | SKIP."""
    mode = command[2].upper()
    if mode not in (b"ON", b"OFF", b"SKIP"):
        return session.SYNTAX
    if mode == b"SKIP" and connection.muted < 0:
        return LATER
    connection.muted = {b"ON": 0, b"OFF": -1, b"SKIP": 1}[mode]
    return OK if mode == b"ON" else LATER


def _info(connection: Connection, command: Command) -> Result:
    status = connection.front.status()
    sections = {
        "Server": [f"redis_version:{VERSION}", "redis_mode:standalone", "arch_bits:64"],
        "Cluster": ["cluster_enabled:0"],
        "Replication": ["role:master"],
        "Node": [f"node_{key}:{json.dumps(value)}" for key, value in status.items()],
    }
    wanted = {word.lower().decode("utf-8", "replace") for word in command[1:]}
    every = not wanted or wanted & {"all", "default", "everything"}
    chosen = [[f"# {name}", *lines, ""] for name, lines in sections.items() if every or name.lower() in wanted]
    return "\r\n".join([line for lines in chosen for line in lines])


def _status(connection: Connection, command: Command) -> Result:
    return json.dumps(connection.front.status())


def _fault(connection: Connection, command: Command) -> Result:
    words = tuple(word.decode("utf-8", "replace") for word in command[1:])
    problem = connection.front.fault(words)
    return OK if problem is None else Failure(f"ERR {problem}")


def _multi(connection: Connection, command: Command) -> Result:
    if connection.queued is not None:
        return Failure("ERR MULTI calls can not be nested")
    connection.queued, connection.queued_bytes, connection.aborted = [], 0, False
    return OK


def _discard(connection: Connection, command: Command) -> Result:
    if connection.queued is None:
        return Failure("ERR DISCARD without MULTI")
    connection.queued = None
    connection.watched.clear()
    return OK


def _exec(connection: Connection, command: Command) -> Result:
    if connection.queued is None:
        return Failure("ERR EXEC without MULTI")
    queued, watched, aborted = tuple(connection.queued), tuple(connection.watched.items()), connection.aborted
    connection.queued = None
    connection.watched.clear()
    if aborted:
        return Failure("EXECABORT Transaction discarded because of previous errors.")
    commands = tuple([one for one in queued if one[0] not in HANDLERS])
    transaction = (b"EXEC", watched, commands)
    size = connection.queued_bytes
    connection.submit((transaction,), False, lambda results: _executed(connection, queued, results[0]), size)
    return LATER


def _executed(connection: Connection, queued: tuple[Command, ...], found: Result) -> bytes:
    """Build the reply to EXEC by merging the core's results with those of locally handled commands."""
    if found is None:
        return NO_ARRAY[connection.version]
    if isinstance(found, Failure):
        return encode(found, connection.version)
    results, replies = iter(found), []
    for command in queued:
        handler = HANDLERS.get(command[0])
        reply = next(results) if handler is None else handler(connection, command)
        replies.append(OK if reply is LATER else reply)
    return encode(replies, connection.version)


def _watch(connection: Connection, command: Command) -> Result:
    if connection.queued is not None:
        return Failure("ERR WATCH inside MULTI is not allowed")
    keys = command[1:]

    def remember(results: tuple[Result, ...]) -> bytes:
        if isinstance(results[0], Failure):
            return encode(results[0])
        for key, version in zip(keys, results[0], strict=True):
            connection.watched.setdefault(key, version)
        return encode(OK)

    connection.submit(((b"VERSIONS", *keys),), True, remember, sum(map(len, keys)))
    return LATER


def _unwatch(connection: Connection, command: Command) -> Result:
    connection.watched.clear()
    return OK


def resolve(connection: Connection, command: Command) -> Command | Failure:
    """Translate EVAL or EVALSHA into the known script that it names. Return other commands unchanged."""
    if command[0] not in (b"EVAL", b"EVALSHA"):
        return command
    script = find_script(connection, command)
    if script is None:
        return NO_SCRIPT if command[0] == b"EVALSHA" else Failure("ERR Only the scripts of lock libraries can be run")
    keys = len(command) - 3 - script.arguments
    if keys < 0 or command[2] != b"%d" % keys or (isinstance(script, scripts.Script) and keys != script.keys):
        return Failure("ERR Number of keys or arguments is not what the script takes")
    if isinstance(script, scripts.Script):
        if script.text in scripts.SPARING and (command[5] == b"0" or command[5].startswith(b"-")):
            return Failure("ERR A lock can be extended only by a time above 0")
        made: Command = (b"SCRIPTED", script.body, *command[3:])
    else:
        owner, milliseconds, *_ = (*command[3 + keys :], b"")
        made = (b"LOCKS", script.body, owner, milliseconds, *command[3 : 3 + keys])
    problem = connection.front.protocol.check(made)
    return made if problem is None else Failure(problem)


NO_SCRIPT = Failure("NOSCRIPT No matching script. Please use EVAL.")


def find_script(connection: Connection, command: Command) -> scripts.Script | scripts.ManyKeys | None:
    """The known script that a text or a digest stands for."""
    if command[0] == b"EVALSHA":
        digest = command[1].lower()
        return scripts.by_digest(digest) or connection.front.scripts.get(digest)
    return scripts.by_text(command[1])


def _eval(connection: Connection, command: Command) -> Result:
    resolved = resolve(connection, command)
    return resolved if isinstance(resolved, Failure) else _core(connection, resolved)


def _script_load(connection: Connection, command: Command) -> Result:
    script = scripts.by_text(command[2])
    if script is None:
        return Failure("ERR Only the scripts of lock libraries can be loaded")
    digest = scripts.digest_of(command[2])
    if len(connection.front.scripts) < 1000:
        connection.front.scripts[digest] = script
    return digest


def _script_exists(connection: Connection, command: Command) -> Result:
    return tuple([int(find_script(connection, (b"EVALSHA", digest)) is not None) for digest in command[2:]])


def _script_flush(connection: Connection, command: Command) -> Result:
    if len(command) > 3 or (len(command) == 3 and command[2].upper() not in (b"SYNC", b"ASYNC")):
        return Failure("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
    connection.front.scripts.clear()
    return OK


def _script_kill(connection: Connection, command: Command) -> Result:
    return Failure("NOTBUSY No scripts in execution right now.")


BRACKETS = frozenset((b"MULTI", b"EXEC", b"DISCARD", b"WATCH", b"QUIT", b"RESET"))
"""Commands that run at once even between MULTI and EXEC."""

HANDLERS: dict[bytes, Handler] = {
    b"AUTH": session.auth,
    b"HELLO": session.hello,
    b"PING": _ping,
    b"ECHO": _echo,
    b"QUIT": _quit,
    b"RESET": session.reset,
    b"SELECT": session.select,
    b"CLIENT": _subcommand,
    b"COMMAND": _subcommand,
    b"CONFIG": _subcommand,
    b"INFO": _info,
    b"STATUS": _status,
    b"FAULT": _fault,
    b"MULTI": _multi,
    b"EXEC": _exec,
    b"DISCARD": _discard,
    b"WATCH": _watch,
    b"UNWATCH": _unwatch,
    b"EVAL": _eval,
    b"EVALSHA": _eval,
    b"SCRIPT": _subcommand,
}

COUNTS: dict[bytes, tuple[int, int | None]] = {
    **dict.fromkeys((b"AUTH", b"CLIENT", b"CONFIG", b"SCRIPT", b"WATCH"), (1, None)),
    **dict.fromkeys((b"ECHO", b"SELECT"), (1, 1)),
    **dict.fromkeys((b"RESET", b"MULTI", b"EXEC", b"DISCARD", b"UNWATCH"), (0, 0)),
    **dict.fromkeys((b"EVAL", b"EVALSHA"), (2, None)),
}
"""The minimum and maximum number of arguments. Commands that are not listed take any number."""

CONTAINERS: dict[bytes, dict[bytes, tuple[Handler, int, int | None]]] = {
    b"CLIENT": {
        b"SETNAME": (session.set_name, 1, 1),
        b"GETNAME": (session.get_name, 0, 0),
        b"ID": (session.get_id, 0, 0),
        b"INFO": (session.describe, 0, 0),
        b"LIST": (session.describe_all, 0, None),
        b"NO-EVICT": (session.never_evict, 1, 1),
        b"REPLY": (_reply_mode, 1, 1),
    },
    b"CONFIG": {b"GET": (session.config_get, 1, None)},
    b"COMMAND": {
        b"COUNT": (session.command_count, 0, 0),
        b"LIST": (session.command_list, 0, None),
        b"INFO": (session.command_info, 0, None),
        b"DOCS": (session.command_docs, 0, None),
    },
    b"SCRIPT": {
        b"LOAD": (_script_load, 1, 1),
        b"EXISTS": (_script_exists, 1, None),
        b"FLUSH": (_script_flush, 0, None),
        b"KILL": (_script_kill, 0, 0),
    },
}
"""Subcommands, with how many arguments they take."""

INTERNAL = frozenset((b"SCRIPTED", b"LOCKS", b"CLOCK"))
"""Core commands that only the front end or the core may create, never a client."""

SPECIAL = frozenset(HANDLERS) | ALONE | INTERNAL
"""Commands that are never part of a run."""

NEEDED = {
    b"EXEC": frozenset((b"MULTI", b"EXEC", b"DISCARD", b"WATCH", b"UNWATCH")),
    b"SCRIPTED": frozenset((b"EVAL", b"EVALSHA", b"SCRIPT")),
}
"""Front-end commands that are offered only if the core has a certain command."""


def offered(protocol: Protocol) -> frozenset[bytes]:
    """The names of the commands that clients may send to a node of a protocol."""
    core = protocol.reads | protocol.writes
    missing = [names for needed, names in NEEDED.items() if needed not in core]
    return (core | frozenset(HANDLERS)) - INTERNAL - frozenset().union(*missing)
