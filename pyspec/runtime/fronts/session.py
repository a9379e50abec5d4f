"""Connection commands: HELLO, AUTH, RESET, SELECT, CLIENT, CONFIG and COMMAND."""

import hmac
import re
from collections import deque
from typing import TYPE_CHECKING

from pyspec.runtime.core.effects import OK, Command, Failure, Result, Status
from pyspec.runtime.fronts.patterns import MOST_BYTES, TOO_LONG, matcher
from pyspec.runtime.fronts.resp import Limits

if TYPE_CHECKING:
    from pyspec.runtime.fronts.front import Connection

VERSION = "7.0.15"
"""The Redis version whose behaviour is followed."""

SYNTAX = Failure("ERR syntax error")
NOT_AN_INTEGER = Failure("ERR value is not an integer or out of range")
WRONG_PASSWORD = Failure("WRONGPASS invalid username-password pair or user is disabled.")
BAD_NAME = Failure("ERR Client names cannot contain spaces, newlines or special characters.")
NAME = re.compile(rb"[!-~]*\Z")
NUMBER = re.compile(rb"(0|-?[1-9][0-9]{0,8})\Z")
SETTINGS = {b"save": b"", b"appendonly": b"yes", b"maxmemory": b"0", b"databases": b"1"}


def admit(connection: Connection, words: tuple[bytes, ...]) -> bool:
    """Check `password` or `user password` in constant time, and mark the client as authenticated if it is right."""
    user, password = words[0] if len(words) == 2 else b"default", connection.front.password.encode()
    right = user == b"default" and (not password or hmac.compare_digest(words[-1], password))
    if right:
        connection.trusted = True
        connection.parser.limits = Limits()
    return right


def auth(connection: Connection, command: Command) -> Result:
    """AUTH [user] password."""
    if len(command) > 3:
        return SYNTAX
    if len(command) == 2 and not connection.front.password:
        return Failure(
            "ERR AUTH <password> called without any password configured for the default user. "
            "Are you sure your configuration is correct?"
        )
    return OK if admit(connection, command[1:]) else WRONG_PASSWORD


def hello(connection: Connection, command: Command) -> Result:
    """HELLO [version [AUTH user password] [SETNAME name]]."""
    words, version, name = deque(command[1:]), connection.version, connection.name
    if words:
        if not NUMBER.match(words[0]):
            return Failure("ERR Protocol version is not an integer or out of range")
        version = int(words.popleft())
        if version not in (2, 3):
            return Failure("NOPROTO unsupported protocol version")
    who: tuple[bytes, ...] = ()
    while words:
        option = words.popleft()
        if option.upper() == b"AUTH" and len(words) >= 2:
            who = (words.popleft(), words.popleft())
        elif option.upper() == b"SETNAME" and words:
            name = words.popleft()
            if not NAME.match(name):
                return BAD_NAME
        else:
            return Failure(f"ERR Syntax error in HELLO option '{option.decode('utf-8', 'surrogateescape')}'")
    if who and not admit(connection, who):
        return WRONG_PASSWORD
    if not connection.trusted:
        return Failure(
            "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH "
            "<user> <pass> option can be used to authenticate the client and select the RESP protocol version at once"
        )
    connection.version, connection.name = version, name
    greeting = {"server": "redis", "version": VERSION, "proto": version, "id": connection.number}
    return greeting | {"mode": "standalone", "role": "master", "modules": ()}


def reset(connection: Connection, command: Command) -> Result:
    """RESET: restore the state of a new connection."""
    connection.queued, connection.aborted, connection.version = None, False, 2
    connection.watched.clear()
    connection.name, connection.muted = b"", 0
    connection.trusted = not connection.front.password
    return Status("RESET")


def select(connection: Connection, command: Command) -> Result:
    """SELECT: there is one database."""
    if not NUMBER.match(command[1]):
        return NOT_AN_INTEGER
    return OK if command[1] == b"0" else Failure("ERR DB index is out of range")


def set_name(connection: Connection, command: Command) -> Result:
    """CLIENT SETNAME name."""
    if not NAME.match(command[2]):
        return BAD_NAME
    connection.name = command[2]
    return OK


def get_name(connection: Connection, command: Command) -> Result:
    """CLIENT GETNAME."""
    return connection.name or None


def get_id(connection: Connection, command: Command) -> Result:
    """CLIENT ID."""
    return connection.number


def describe(connection: Connection, command: Command) -> Result:
    """CLIENT INFO."""
    name = connection.name.decode("ascii")
    return f"id={connection.number} addr={connection.address} name={name} db=0 resp={connection.version}\n"


def describe_all(connection: Connection, command: Command) -> Result:
    """CLIENT LIST."""
    clients = sorted(connection.front.connections, key=lambda client: client.number)
    return SYNTAX if len(command) > 2 else "".join([str(describe(client, command)) for client in clients])


def never_evict(connection: Connection, command: Command) -> Result:
    """CLIENT NO-EVICT: accepted, but clients are never evicted anyway."""
    return OK if command[2].upper() in (b"ON", b"OFF") else SYNTAX


def config_get(connection: Connection, command: Command) -> Result:
    """CONFIG GET pattern...: the few settings that clients ask for."""
    if sum(map(len, command[2:])) > MOST_BYTES:
        return Failure(TOO_LONG)
    wanted = [matcher(pattern.lower()) for pattern in command[2:]]
    return {name: value for name, value in SETTINGS.items() if any(matches(name) for matches in wanted)}


def command_count(connection: Connection, command: Command) -> Result:
    """COMMAND COUNT."""
    return len(connection.front.names)


def command_list(connection: Connection, command: Command) -> Result:
    """COMMAND LIST."""
    return SYNTAX if len(command) > 2 else tuple(sorted(name.lower() for name in connection.front.names))


def command_info(connection: Connection, command: Command) -> Result:
    """COMMAND INFO: returns nil for every command."""
    return (None,) * len(command[2:])


def command_docs(connection: Connection, command: Command) -> Result:
    """COMMAND DOCS: there are none."""
    return {}
