"""The difference between two byte strings, which is small if they have much in common.

Most blocks of the new string are in the old one, at the same distance from its start or from its end. Zstandard
compresses the others, with the old blocks in their places as its dictionary. It could find all matches by itself, but
then each node would decompress the whole string for each small change.
"""

from compression import zstd

from pyspec.runtime.core.packing import pack, unpack

BLOCK = 1 << 14
"""A part of the stored format, as are the three kinds of block."""
CHANGED, FROM_START, FROM_END = range(3)
SMALLEST_WINDOW, LARGEST_WINDOW = 10, 30
"""Zstandard's limits on the distance of a match, as powers of two."""


def find(old: bytes, new: bytes) -> bytes:
    """Return the delta that turns `old` into `new`."""
    shift = len(old) - len(new)
    kinds, changed = bytearray(), []
    for start in range(0, len(new), BLOCK):
        block = new[start : start + BLOCK]
        if old.startswith(block, start):
            kinds.append(FROM_START)
        elif start + shift >= 0 and old.startswith(block, start + shift):
            kinds.append(FROM_END)
        else:
            kinds.append(CHANGED)
            changed.append(block)
    option = zstd.CompressionParameter
    options: dict[int, int] = {
        option.compression_level: 1,
        option.enable_long_distance_matching: 1,
        option.window_log: min(max((2 * BLOCK * len(changed)).bit_length(), SMALLEST_WINDOW), LARGEST_WINDOW),
    }
    rest = zstd.compress(b"".join(changed), options=options, zstd_dict=_make_dictionary(old, bytes(kinds)).as_prefix)
    return pack((shift, zstd.compress(kinds), rest))


def apply(old: bytes, delta: bytes) -> bytes:
    """Return the string that `delta` was found for."""
    shift, compressed_kinds, rest = unpack(delta)
    kinds, size = zstd.decompress(compressed_kinds), len(old) - shift
    options: dict[int, int] = {zstd.DecompressionParameter.window_log_max: LARGEST_WINDOW}
    changed = memoryview(zstd.decompress(rest, _make_dictionary(old, kinds).as_prefix, options))
    blocks, source = [], memoryview(old)
    for start, kind in zip(range(0, size, BLOCK), kinds, strict=True):
        length = min(BLOCK, size - start)
        if kind == CHANGED:
            blocks.append(changed[:length])
            changed = changed[length:]
        else:
            blocks.append(source[start + (shift if kind == FROM_END else 0) :][:length])
    return b"".join(blocks)


def _make_dictionary(old: bytes, kinds: bytes) -> zstd.ZstdDict:
    blocks = [old[place * BLOCK : (place + 1) * BLOCK] for place, kind in enumerate(kinds) if kind == CHANGED]
    return zstd.ZstdDict(b"".join(blocks).ljust(8), is_raw=True)  # Zstandard takes none that is shorter
