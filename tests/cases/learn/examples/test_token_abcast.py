"""The token ABCAST of the tutorial, beyond the commands that the tutorial runs."""

import sys
from pathlib import Path

import pytest

from support.command_line import CommandLine, unwrapped
from support.pictures import all_words, playbacks_in

pytestmark = pytest.mark.java


@pytest.fixture
def folder(tmp_path: Path, vsync: CommandLine, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The example as `vsync examples` writes it, as the current directory."""
    assert vsync("examples", tmp_path) == 0
    monkeypatch.chdir(tmp_path / "token_abcast")
    return tmp_path / "token_abcast"


def replace(path: Path, old: str, new: str) -> None:
    text = path.read_text(encoding="utf-8")
    assert text.count(old) == 1
    path.write_text(text.replace(old, new), encoding="utf-8")


@pytest.mark.long
def test_a_module_that_ignores_its_order_records_is_stuck_and_the_picture_has_their_packets(
    folder: Path, vsync: CommandLine
) -> None:
    """`Service` allows a member to deliver nothing. An order record is in `received`, but is no multicast."""
    replace(folder / "Token.tla", "OrderRecord(m, position[p]) \\in received[p]", "FALSE")
    assert vsync("models", "MCToken.cfg", "--cores", "1", "--counterexamples", "found") == 1
    assert "violates NothingStuckInv" in vsync.out
    (playback,) = playbacks_in(folder / "found" / "MCToken.html")
    assert "m1 [0,1,0]" in all_words(playback)
    assert "waiting m1" in all_words(playback)


def validate(vsync: CommandLine) -> int:
    options = ["--level", "views", "--runs", "10", "--spec-directory", "."]
    return vsync("conform", *options, "--", sys.executable, "token_node.py")


def test_a_program_that_makes_other_choices_is_accepted(folder: Path, vsync: CommandLine) -> None:
    """The module says neither which message the holder orders, nor which view is confirmed first, nor when."""
    program = folder / "token_node.py"
    replace(program, "self.order(self.deliverable()[0])", "self.order(self.deliverable()[-1])")
    replace(program, "self.confirm(self.unconfirmed()[0])", "self.confirm(self.unconfirmed()[-1])")
    replace(program, "elif self.ordered():", "elif self.ordered() and (self.may_install() or not self.blocked()):")
    assert validate(vsync) == 0, vsync.out
    assert "DeliverLeftover" in vsync.out


@pytest.mark.long
def test_a_mistake_that_only_the_variables_show_is_rejected(folder: Path, vsync: CommandLine) -> None:
    """A node that keeps the order records of old views takes the right actions, and delivers the right messages."""
    replace(folder / "token_node.py", "self.records if x.view >= self.current}", "self.records}")
    assert validate(vsync) == 1
    assert "the step Install" in unwrapped(vsync.out)
    assert "The variable records differs" in unwrapped(vsync.out)


@pytest.mark.long
def test_a_flush_that_leaves_out_what_the_others_have_is_rejected(folder: Path, vsync: CommandLine) -> None:
    """Over FIFO links no variable shows that, but `Flush` is safe over any network only if it carries everything."""
    replace(
        folder / "token_node.py", "self.abcasts if m.view < k]", "self.abcasts if m.view < k and m.sender != self.me]"
    )
    assert validate(vsync) == 1
    assert "TraceToken!Carries" in unwrapped(vsync.out)
