"""Random runs get their verdict even if they end before TLC's reporter has started."""

import re
from pathlib import Path

import pytest

from support.command_line import CommandLine
from vsync.errors import EngineError
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.tlc import tlc
from vsync_dev.witnesses import without_witness

pytestmark = pytest.mark.java

FILES = {
    "Clock.tla": "---- MODULE Clock ----\nEXTENDS Naturals\nVARIABLE x\n"
    "Spec == x = 0 /\\ [][x' = x + 1]_x\nEveningInv == x > 6 => x < 24\n====\n",
    "Clock.cfg": "SPECIFICATION Spec\nINVARIANT EveningInv\n",
    "models.toml": '[Clock]\nchecks = "Clock"\nkind = "safety"\ntier = "quick"\nverdict = "holds"\nnote = "-"\n'
    'length = "brief"\nruns = 1\nsteps = 3\n',
}
REPORT = re.compile(r"@!@!@STARTMSG 2209:.*?ENDMSG 2209 @!@!@\n", re.DOTALL)


@pytest.fixture
def clock(tmp_path: Path) -> Path:
    for name, text in FILES.items():
        (tmp_path / name).write_text(text)
    return tmp_path


def lose_reports(monkeypatch: pytest.MonkeyPatch, count: int) -> None:
    """Gives the next `count` simulations the output that they have if the reporter starts too late."""
    execute, losses = tlc.execute, iter(range(1, count + 1))

    def losing(run, command, scratch, **options):
        exit_code, stdout, stderr = execute(run, command, scratch, **options)
        is_lost = "-simulate" in command and next(losses, 0)
        return exit_code, REPORT.sub("", stdout) if is_lost else stdout, stderr

    monkeypatch.setattr(tlc, "execute", losing)


def test_a_model_holds_with_its_count(vsync: CommandLine, clock: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    lose_reports(monkeypatch, 2)
    assert vsync("models", "Clock", "--spec-directory", clock) == 0
    assert "holds in 1 random run, with 4 states" in vsync.out


def test_a_premise_that_the_runs_miss_is_named(clock: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    premises = (
        '[Clock]\nguarantees.EveningInv = ["Evening", "Dawn"]\npremises = { Evening = "x > 6", Dawn = "x = 1" }\n'
    )
    (clock / "premises.toml").write_text(premises)
    lose_reports(monkeypatch, 1)
    assert [each.name for each in without_witness(load_models(clock)[0], (), 100)] == ["Evening"]


@pytest.mark.long
def test_runs_that_are_never_reported_have_no_verdict(clock: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    lose_reports(monkeypatch, 100)
    with pytest.raises(EngineError, match="neither an error nor success"):
        tlc.run_tlc(
            clock / "Clock.tla", clock / "Clock.cfg", random=tlc.RandomRuns(runs=1, steps=3, seed=1), brief=True
        )
