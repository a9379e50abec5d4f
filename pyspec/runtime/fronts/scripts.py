"""Recognise the Lua scripts of lock libraries by their text. No other script is run."""

import hashlib
import re
from dataclasses import dataclass

WORD = re.compile(rb"\"[^\"]*\"|'[^']*'|[A-Za-z_][A-Za-z_0-9]*|[0-9]+|~=|==|[^\s\w]")


@dataclass(frozen=True, slots=True)
class Script:
    """A known script: which operation it is, how many keys and arguments it takes, and its text."""

    body: bytes
    keys: int
    arguments: int
    text: bytes

    @property
    def digest(self) -> bytes:
        """The script's SHA1, as used by EVALSHA."""
        return digest_of(self.text)


def digest_of(text: bytes) -> bytes:
    """Return the SHA1 of a script's text, as used by EVALSHA."""
    return hashlib.sha1(text, usedforsecurity=False).hexdigest().encode()


def normal(text: bytes) -> tuple[bytes, ...]:
    """Tokenize a script, ignoring whitespace, comments, quoting style and case."""
    bare = re.sub(rb"--[^\n]*", b"", text)
    return tuple(word.replace(b"'", b'"').lower() for word in WORD.findall(bare) if word != b";")


OWNED = b"""
        local token = redis.call('get', KEYS[1])
        if not token or token ~= ARGV[1] then
            return 0
        end
"""

RELEASE = (
    OWNED
    + b"""        redis.call('del', KEYS[1])
        return 1
    """
)

EXTEND = (
    OWNED
    + b"""        local expiration = redis.call('pttl', KEYS[1])
        if not expiration then
            expiration = 0
        end
        if expiration < 0 then
            return 0
        end

        local newttl = ARGV[2]
        if ARGV[3] == "0" then
            newttl = ARGV[2] + expiration
        end
        redis.call('pexpire', KEYS[1], newttl)
        return 1
    """
)

RENEW = (
    OWNED
    + b"""        redis.call('pexpire', KEYS[1], ARGV[2])
        return 1
    """
)

_EXPIRE = b"redis.call('pexpire', KEYS[1], %s)"
SPARING = (
    EXTEND.replace(_EXPIRE % b"newttl", b"if tonumber(newttl) <= 0 then return 1 end " + _EXPIRE % b"newttl"),
    RENEW.replace(_EXPIRE % b"ARGV[2]", b"if tonumber(ARGV[2]) > 0 then " + _EXPIRE % b"ARGV[2]" + b" end"),
)
"""Those of redis-py 8.2. They keep a key that would have no time left, so they equal ours only for a time above 0."""

GUARDED = b'if redis.call("get", KEYS[1]) == ARGV[1] then return redis.call(%s) else return 0 end'

SCRIPTS = (
    Script(b"release", 1, 1, RELEASE),
    Script(b"extend", 1, 3, EXTEND),
    Script(b"renew", 1, 2, RENEW),
    Script(b"extend", 1, 3, SPARING[0]),
    Script(b"renew", 1, 2, SPARING[1]),
    Script(b"release", 1, 1, GUARDED % b'"del", KEYS[1]'),
    Script(b"renew", 1, 2, GUARDED % b'"pexpire", KEYS[1], ARGV[2]'),
)

BY_WORDS = {normal(script.text): script for script in SCRIPTS}
BY_DIGEST = {script.digest: script for script in SCRIPTS}


@dataclass(frozen=True, slots=True)
class ManyKeys:
    """A script of node-redlock, which acts on any number of keys: its operation and its number of arguments."""

    body: bytes
    arguments: int


_ACQUIRE, _EXTEND, _RELEASE = ManyKeys(b"acquire", 2), ManyKeys(b"extend", 2), ManyKeys(b"release", 1)

REDLOCK_BY_WORDS = {
    b"8930fe0e52d19afaad303af744f9ec0191e42558": _ACQUIRE,
    b"b010b1403b68d3c47d6365f188db6cb5844fa777": _EXTEND,
    b"5931eea04a1c01be33e54507de3a2264ee86c879": _RELEASE,
}
"""By the SHA1 of the script's tokens, joined with spaces."""

REDLOCK_BY_DIGEST = {
    b"e5a322e2634ef59a516e8ea150cb085afafee684": _ACQUIRE,  # redlock 4.2.0 on npm
    b"ce46f80993d5dac20dd066eb301a4e37994bdbed": _EXTEND,
    b"0f0f23b9048b36752b5be114f357ba083449f908": _RELEASE,
    b"96da70f7716f27d278a5218544df37fd8b0a5e4c": _ACQUIRE,  # 5.0.0-beta.2
    b"aed6f382e410db8ba7926d4e5e9aab410bf2a78a": _EXTEND,
    b"e4612211c9f8f51c257e26e056b0a654b3187242": _RELEASE,
}

MOST_BYTES = 1 << 14
"""No longer text is tokenized."""


def by_text(text: bytes) -> Script | ManyKeys | None:
    """Return the known script of any library that has the same tokens as `text`, or None."""
    if len(text) > MOST_BYTES:
        return None
    return recognise(text) or REDLOCK_BY_WORDS.get(digest_of(b" ".join(normal(text))))


def by_digest(digest: bytes) -> Script | ManyKeys | None:
    """Return the known script that has this SHA1, or None."""
    return BY_DIGEST.get(digest) or REDLOCK_BY_DIGEST.get(digest)


def recognise(text: bytes) -> Script | None:
    """Return the known single-key script that has the same tokens as `text`, or None."""
    return BY_WORDS.get(normal(text))
