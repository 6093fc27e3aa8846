"""Every reader of users' files heeds a byte-order mark, and keeps different bytes different."""

import pytest

from vsync.check.histories.jepsen.entries import entries_in
from vsync.files.text_files import read_text
from vsync.modelcheck.catalog.toml_files import tables_in
from vsync.modelcheck.tla.configurations import text_of
from vsync.traces.adapters.lines import lines_of

ENCODINGS = ["utf-8", "utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be"]
ENTRY = b'{:process 0, :type :invoke, :f :write, :value "%b"}\n'
READERS = {
    "configuration": text_of,
    "log": lambda path: "".join(line for _, line in lines_of(str(path))),
    "history": lambda path: next(entries_in(path)).value,
}


@pytest.mark.parametrize("encoding", ENCODINGS)
@pytest.mark.parametrize("reader", READERS)
def test_a_byte_order_mark_tells_the_encoding(reader, encoding, tmp_path):
    """The result is that of the plain file."""
    plain, marked = tmp_path / "plain", tmp_path / "marked"
    plain.write_bytes(ENTRY % "café 𝄞".encode())
    marked.write_text("\ufeff" + plain.read_text("utf-8"), encoding)
    assert "café 𝄞" in READERS[reader](marked)
    assert READERS[reader](marked) == READERS[reader](plain)


@pytest.mark.parametrize("encoding", ENCODINGS)
def test_a_list_of_models_may_have_a_byte_order_mark(encoding, tmp_path):
    """Editors on Windows write one."""
    path = tmp_path / "models.toml"
    path.write_text('\ufeff[Counter]\nabout = "café"\n', encoding)
    assert tables_in(path) == {"Counter": {"about": "café"}}


@pytest.mark.parametrize("reader", READERS)
def test_values_that_differ_in_a_byte_of_a_code_page_stay_different(reader, tmp_path):
    """Such a byte equals no other byte and no escape, and its text can be written as UTF-8."""
    values = [b"caf\xe9", b"caf\xe8", b"caf\x9c", b"caf\x81", "caf\ufffd".encode(), b"caf"]
    if reader != "history":  # EDN has no such escape
        values.append(rb"caf\xe9")
    path, found = tmp_path / "file", set()
    for value in values:
        path.write_bytes(ENTRY % value)
        found.add(READERS[reader](path).encode())
    assert len(found) == len(values)


@pytest.mark.parametrize("reader", READERS)
def test_such_a_byte_is_its_letter_in_latin_1(reader, tmp_path):
    """The letters in UTF-8 beside it stay what they are."""
    path = tmp_path / "file"
    path.write_bytes(ENTRY % (b"caf\xe9 " + "café".encode()))
    assert "café café" in READERS[reader](path)


def test_a_strict_reader_refuses_such_a_byte(tmp_path):
    """A path or a password with another character in its place would be wrong."""
    path = tmp_path / "settings.toml"
    path.write_bytes(b'directory = "caf\xe9"')
    with pytest.raises(UnicodeDecodeError):
        read_text(path, strict=True)


@pytest.mark.long
@pytest.mark.java
def test_tlc_compares_the_strings_of_a_model_in_latin_1_as_written(tmp_path, vsync):
    """One in the configuration equals the same one in any module, and differs from another."""
    files = {
        "Names.tla": '---- MODULE Names ----\nKnown == "café"\n====\n',
        "Menu.tla": "---- MODULE Menu ----\nEXTENDS Names\nCONSTANTS A, B\nVARIABLE x\nInit == x \\in {A, B}\n"
        'Next == UNCHANGED x\nInv == x = Known <=> x # "cafè"\nDiffer == x = A <=> x # B\n====\n',
        "Menu.cfg": 'CONSTANTS A = "café" B = "cafè"\nINIT Init\nNEXT Next\nINVARIANTS Inv Differ\n',
    }
    for name, text in files.items():
        (tmp_path / name).write_text(text, "latin-1")
    assert vsync("models", tmp_path / "Menu.cfg", "--cores", "1") == 0
    assert "Menu holds in all 2 states" in vsync.out
    assert "Names.tla" in vsync.out
