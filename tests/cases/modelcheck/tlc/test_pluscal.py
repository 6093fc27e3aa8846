"""TLC checks the translation of a PlusCal algorithm, so an algorithm that is edited afterwards gets a warning."""

from pathlib import Path

import pytest

from support.command_line import CommandLine
from support.effort import one_in
from vsync.modelcheck.tla.tla_source import outline
from vsync.modelcheck.tlc.pluscal import stale_translations

pytestmark = pytest.mark.java

MODULE = r"""---- MODULE Lamp ----
(* --algorithm Lamp {
  variable on = FALSE;
  { Turn: on := TRUE /\ ~ on }
} *)
\* BEGIN TRANSLATION CHECKSUM
VARIABLE on
Spec == on = FALSE /\ [][on' = TRUE]_on
\* END TRANSLATION
====
"""
OF_2020 = "- the hash of the PCal code: PCal-748c0eb7e8c059cd44d4f31ec698af69"
WITHOUT_COLUMNS, WITH_COLUMNS = "32828a5e", "ed212496"
TABLE = '[Lamp]\nchecks = "Lamp"\nkind = "safety"\ntier = "quick"\nverdict = "holds"\nnote = "-"\nlength = "brief"\n'


def stated(checksum: str) -> str:
    return f'(chksum(pcal) = "{checksum}" /\\ chksum(tla) = "0")'


@pytest.mark.parametrize(
    "checksum", one_in(3, [OF_2020, stated(WITHOUT_COLUMNS), stated(WITH_COLUMNS), "", stated("")])
)
def test_an_unedited_algorithm_gets_no_warning(checksum: str) -> None:
    """Whichever version of the translator has written the checksum, if any. A comment is no edit."""
    text = MODULE.replace("CHECKSUM", checksum).replace("FALSE;", "FALSE; \\* dark")
    assert list(stale_translations([outline(Path("Lamp.tla"), text)])) == []


def test_an_edited_algorithm_gets_a_warning_in_each_kind_of_check(vsync: CommandLine, tmp_path: Path) -> None:
    """The exit code stays. For the digests, the algorithm is only a comment."""
    text = MODULE.replace("CHECKSUM", stated(WITH_COLUMNS))
    files = {"Lamp.tla": text, "Lamp.cfg": "SPECIFICATION Spec", "models.toml": TABLE, "results.toml": ""}
    for name, content in files.items():
        (tmp_path / name).write_text(content)
    where = ("--spec-directory", tmp_path)
    assert vsync("models", "--changed", "--pin", *where) == 0
    assert "PlusCal" not in vsync.out
    (tmp_path / "Lamp.tla").write_text(text.replace("~ on", "on"))
    for words in ((tmp_path / "Lamp.cfg", "--cores", "1"), ("--changed", *where), ("--resume", *where)):
        assert vsync("models", *words) == 0
        assert "algorithm of Lamp has changed" in " ".join((vsync.out + vsync.err).split())
