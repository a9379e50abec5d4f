"""What is kept between starts of the command never changes a result."""

import os

import pytest

from pyspec.base import program
from pyspec.base.cache import load_record, read, store_record, write
from pyspec.base.library import library
from pyspec.run.catalogue import about
from tests.library import library_spec


@pytest.fixture(autouse=True)
def cache(tmp_path, monkeypatch):
    monkeypatch.setenv("PYSPEC_CACHE", str(tmp_path / "cache"))
    monkeypatch.setattr("pyspec.base.cache.folder_for_module", lambda file: None)
    return tmp_path / "cache"


def test_a_damaged_record_is_empty(cache):
    store_record("name", {"a": b"b"})
    assert load_record("name") == {"a": b"b"}
    [path] = cache.glob("start-*")
    content = path.read_bytes()
    for place in range(len(content)):
        for damaged in (content[:place], content[:place] + bytes([content[place] ^ 1]) + content[place + 1 :]):
            path.write_bytes(damaged)
            assert load_record("name") == {}


@pytest.mark.parametrize("kind", ["verdict", "translation", "proof", "start"])
def test_a_record_in_the_place_of_another_is_a_miss(cache, kind):
    write(kind, "a" * 64, b"holds")
    write(kind, "b" * 64, b"violated")
    assert [read(kind, digit * 64) for digit in "abc"] == [b"holds", b"violated", None]
    next(cache.rglob("*aaaa*")).replace(next(cache.rglob("*bbbb*")))
    assert read(kind, "b" * 64) is None


def test_the_identity_is_kept_until_a_file_is_replaced(tmp_path, monkeypatch):
    package = tmp_path / "package"
    package.mkdir()
    source = package / "a.py"
    source.write_text("1")
    monkeypatch.setattr(program, "PACKAGE", package)
    monkeypatch.setattr(program, "SETTLED", -(10**18))
    identify = program.identity.__wrapped__
    first = identify()
    with monkeypatch.context() as patched:
        patched.setattr(program, "digest", None)
        assert identify() == first
    (tmp_path / "a.py").write_text("2")
    os.utime(tmp_path / "a.py", ns=(0, source.stat().st_mtime_ns))
    (tmp_path / "a.py").replace(source)
    assert identify() != first


def test_a_new_file_changes_the_identity(tmp_path, monkeypatch):
    folder = tmp_path / "package" / "inner"
    folder.mkdir(parents=True)
    os.utime(folder, ns=(0, 0))
    monkeypatch.setattr(program, "PACKAGE", folder.parent)
    monkeypatch.setattr(program, "SETTLED", -(10**18))
    first = program.identity.__wrapped__()
    (folder / "a.py").write_text("1")
    assert program.identity.__wrapped__() != first


@pytest.mark.library
def test_the_list_has_the_first_sentence_that_the_parser_finds():
    for path in library().values():
        assert about(path) == " ".join(library_spec(path).doc.split()).partition(". ")[0].rstrip(".")
