"""Decoding of text files: byte-order marks, UTF-16, line ends and invalid bytes."""

import gzip
from pathlib import Path

import pytest

from pyspec.base.text import Undecodable, decode, lines_in, lines_of, read_text, stray_byte

TEXT = 'protocol x\r\nvar größe: int = 0  # "a\u2028b"\n'


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32"])
def test_the_encoding_is_detected_from_the_first_bytes(encoding: str) -> None:
    assert decode(TEXT.encode(encoding)) == TEXT


def test_a_code_page_is_never_guessed() -> None:
    data = "one\ntwo\nAnna Müller\n".encode("cp1252")
    with pytest.raises(Undecodable) as wrong:
        decode(data)
    assert wrong.value.line == 3 and "0xfc" in wrong.value.why


@pytest.mark.parametrize(("written", "named"), [("utf-8-sig", "utf-8"), ("utf-16", "utf-16-le")])
def test_a_named_encoding_with_a_mark(written: str, named: str, tmp_path: Path) -> None:
    (tmp_path / "log").write_text("größe\n", written)
    assert list(lines_in(tmp_path / "log", named)) == ["größe\n"]


def test_an_empty_file_is_an_empty_text() -> None:
    assert decode(b"") == "" and lines_of("") == []


def test_only_line_ends_end_lines() -> None:
    assert lines_of("a\u2028b\x0bc\r\nd\re\n\nf") == ["a\u2028b\x0bc", "d", "e", "", "f"]
    assert lines_of("a\n") == ["a"]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-32"])
def test_a_long_file_is_read_line_by_line(encoding: str, tmp_path: Path) -> None:
    (tmp_path / "log").write_bytes(TEXT.encode(encoding))
    assert list(lines_in(tmp_path / "log")) == ["protocol x\n", 'var größe: int = 0  # "a\u2028b"\n']


def test_a_stray_byte_is_found_in_its_line(tmp_path: Path) -> None:
    (tmp_path / "log").write_bytes(b"one\ntwo \xfc\nthree\n")
    assert [stray_byte(line) for line in lines_in(tmp_path / "log")] == [None, 0xFC, None]
    assert [stray_byte(line) for line in lines_in(tmp_path / "log", "cp1252")] == [None] * 3


def test_half_a_character_at_the_end(tmp_path: Path) -> None:
    (tmp_path / "log").write_bytes("a\nb\n".encode("utf-16")[:-1])
    with pytest.raises(Undecodable) as wrong:
        list(lines_in(tmp_path / "log"))
    assert wrong.value.line > 1


def test_a_binary_file_is_refused(tmp_path: Path) -> None:
    (tmp_path / "log").write_bytes(gzip.compress(b"one\n"))
    with pytest.raises(Undecodable, match="not text in UTF-8"):
        read_text(tmp_path / "log")


def test_a_log_may_begin_with_a_hole(tmp_path: Path) -> None:
    (tmp_path / "log").write_bytes(bytes(8) + b"one\ntwo\n")
    assert list(lines_in(tmp_path / "log"))[1] == "two\n"
