"""The framing of snappy-java around the blocks of a compressed snapshot."""

import io

import cramjam
import pytest

from pyspec.observe.zookeeper import snappy


def read(*blocks: bytes) -> list[bytes]:
    framed = b"".join(len(block).to_bytes(4) + block for block in blocks)
    return list(snappy.blocks(io.BytesIO(snappy.MAGIC + bytes(8) + framed)))


def test_each_block_is_decompressed() -> None:
    contents = [b"abc" * 100, b"d"]
    assert read(*(bytes(cramjam.snappy.compress_raw(content)) for content in contents)) == contents


@pytest.mark.parametrize("block", [b"\x05\x10ab", b"\xff", b"\xff\xff\xff\xff\x0f\x00a"])
def test_a_damaged_block_is_refused(block: bytes) -> None:
    with pytest.raises(ValueError, match="a compressed block is"):
        read(block)
