"""Each mutant of the code is found again by the check that the kill matrix names.

The matrix names, for each judge, the run in which it saw the mutant first; here that run alone is made again.  A
mutant that a state machine looks for is killed by the rule that it names, and nothing else counts meanwhile: not
another guarantee, not an assertion of the machine itself.  If the run does not show it, as may be with another version
of Hypothesis, it is looked for anew.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from models.hunters import HUNTERS, hunted_mutant
from models.protocols import test_site_views_takeover as test_take_over
from models.site.test_linked_site import forgets, keeps_order
from support.groups_oracle import GROUP_RULES
from support.list_oracle import LIST_RULES
from support.oracle import OWN_RULES
from vsync.check.properties import GUARANTEES
from vsync.cli import main
from vsync.cli.dev import mutants as cli_mutants
from vsync.dev.mutants import only_killers, summary
from vsync.dev.mutants.catalogue import CODE, MODULES
from vsync.dev.mutants.hunt import GUARANTEES as GUARANTEES_BROKEN
from vsync.dev.mutants.hunt import SETTLING, STATE_MACHINE, Row, tried
from vsync.dev.mutants.matrix import read_matrix
from vsync.dev.mutants.planting import Mutant, Planting
from vsync.dev.mutants.unseen import UNSEEN
from vsync.locate import traces_directory
from vsync.protocols.state_member import MemberMachine
from vsync.protocols.state_transfer import Limits
from vsync.sim.scenario import read_scenario
from vsync.sim.stage import perform
from vsync.types import Address, Kind, View

#: Killers that are invariants of a specification and no guarantee of the service.
INVARIANTS = {
    "AgreementInv", "MajorityInv", "AgeInv", "GroupInv", "InstalledInv", "StabilityInv",
    "SequenceInv", "BoundedInv", "PrefixInv", "DeliveryProp", "RoomProp", "OldIncarnationInv",
    "ExcludedInv", "OverloadProp", "MistakesInv", "OwnHeartbeatProp", "PatientInv", "StrongCompletenessProp",
    "EventualStrongAccuracyProp", "TogetherProp", "ExcusedProp", "NothingLeftBehindInv", "LostOnlyWithAllProp",
    "SnapshotInv",
}  # fmt: skip

MATRIX = read_matrix()
SEARCHED = [mutant for mutant in CODE.values() if mutant.search]


@pytest.mark.parametrize("mutant", SEARCHED, ids=lambda mutant: mutant.name)
def test_a_mutant_is_killed_by_its_rule(mutant: Mutant) -> None:
    """Each mutant breaks the rule that it names, and no other."""
    seen = MATRIX[mutant.name].by(STATE_MACHINE)
    assert seen is not None, f"no state machine has seen {mutant.name}"
    killed = hunted_mutant(mutant, max(seen.run, 1), 2) or hunted_mutant(mutant)
    assert killed is not None, f"{mutant.killer} does not notice {mutant.name}"
    assert killed.broken.guarantee == mutant.killer


def test_killers_exist() -> None:
    """Each rule that finds a mutant exists in VSProperties, in the witness, or in a specification."""
    known = GUARANTEES.keys() | OWN_RULES.keys() | LIST_RULES.keys() | GROUP_RULES.keys() | INVARIANTS
    assert {mutant.killer for mutant in SEARCHED} <= known
    assert {mutant.search for mutant in SEARCHED} == HUNTERS.keys()


def of_judge(judge: str) -> list[Row]:
    """The rows of the matrix in which this judge has found the mutant."""
    return [row for row in MATRIX.values() if row.by(judge) is not None]


@pytest.mark.parametrize("row", of_judge(GUARANTEES_BROKEN), ids=lambda row: row.mutant)
def test_a_mutant_breaks_the_guarantees_again(row: Row) -> None:
    """The run in the matrix breaks exactly the guarantees that the matrix names."""
    seen = row.by(GUARANTEES_BROKEN)
    assert seen is not None
    assert tried(CODE[row.mutant], seen.run).violated == seen.by


@pytest.mark.parametrize("row", of_judge(SETTLING), ids=lambda row: row.mutant)
def test_a_mutant_does_not_settle_again(row: Row) -> None:
    """The run in the matrix does not settle with the mutant, and settles without it."""
    seen = row.by(SETTLING)
    assert seen is not None
    assert tried(CODE[row.mutant], seen.run).unsettled
    assert not tried(CODE[row.mutant], seen.run, planted=False).unsettled


def story(name: str) -> Callable[[], None]:
    """Whether a scenario holds, and no guarantee is broken in it."""

    def played() -> None:
        done = perform(read_scenario(traces_directory() / "scenarios" / f"{name}.story"))
        assert not done.unmet
        assert done.check_result.accepted

    return played


def serves_the_oldest_first() -> None:
    """Of two joiners, a member gives its state to the older one first."""
    old, one, two = (Address.of_site(number).process(1) for number in (1, 2, 3))
    view = View(id=3, members=(old, one, two))
    member = MemberMachine(old, Address(1, 1, 1, Kind.GROUP), view, Limits(), complete=True)
    member.pending = {one: 2, two: 3}
    assert member.turn(one)
    assert not member.turn(two)


#: Who sees the mutants that no judge sees.
SEEN_BY: dict[str, Callable[[], None]] = {
    "forgets_numbers_in_a_flush": story("abcast/flush_keeps_a_number"),
    "corrects_no_cache": story("groups/stale_cache"),
    "forgets_what_was_found": test_take_over.test_a_take_over_completes_the_proposal_that_it_is_told_of,
    "never_forgets_an_end": forgets,
    "takes_blocks_as_they_come": story("state_transfer/block_of_a_crashed_donor_is_late"),
    "the_oldest_joiner_is_not_the_first": serves_the_oldest_first,
    "hands_out_twice": keeps_order,
}


@pytest.mark.parametrize("mutant", UNSEEN)
def test_what_no_judge_sees_is_seen_by_a_check_of_its_own(mutant: str) -> None:
    """Each mutant that survives all judges breaks a scenario or unit test, which holds without the mutant."""
    SEEN_BY[mutant]()
    with CODE[mutant].applied(), pytest.raises(AssertionError):
        SEEN_BY[mutant]()


def test_no_mutant_survives() -> None:
    """Each mutant is found by some judge, or has a reason why none can find it."""
    assert MATRIX.keys() == CODE.keys()
    assert {row.mutant for row in MATRIX.values() if row.killed is None} == UNSEEN.keys()


def test_each_guarantee_is_the_only_killer_of_something() -> None:
    """For each guarantee, some bad trace breaks only this one; and so does some mutant, or a reason is given."""
    for name, killer in only_killers.found(MATRIX).items():
        assert killer.traces, f"{name} alone rejects no bad trace"
        assert bool(killer.code) != bool(killer.reason), f"{name}: {killer}"


def test_planted_mutants_are_taken_out_again() -> None:
    """Removing a mutant restores the code exactly, inherited methods included."""
    for mutant in CODE.values():
        owners = [*MODULES, *(vars(module)[name] for module in MODULES for name in vars(module) if name[0].isupper())]
        before = [dict(vars(owner)) for owner in owners if hasattr(owner, "__dict__")]
        with mutant.applied():
            pass
        assert [dict(vars(owner)) for owner in owners if hasattr(owner, "__dict__")] == before, mutant.name
    with pytest.raises(AttributeError, match="correct the mutant"):
        Planting().setattr(Planting, "nothing", None)


def test_the_summary_is_that_of_the_matrix(tmp_path: Path) -> None:
    """The page beside the matrix has the table that `vsync dev mutants --write` makes and renews."""
    made = summary.PAGE.read_text(encoding="utf-8")
    page = tmp_path / "README.md"
    page.write_text(made.replace("| together | ", "| in all | "), encoding="utf-8")
    assert summary.renew_summary(MATRIX, page) == page
    assert page.read_text(encoding="utf-8") == made


# -- The command ------------------------------------------------------------------------------------------


def told(capsys: pytest.CaptureFixture[str], *words: str) -> tuple[int, dict[str, Any]]:
    """The exit code and the JSON object of `vsync mutants` with these arguments."""
    code = main(["mutants", *words, "--json"])
    return code, json.loads(capsys.readouterr().out)


def test_there_are_enough_mutants(capsys: pytest.CaptureFixture[str]) -> None:
    """There are at least forty mutants of the code, in all protocols, and twenty-five of the specification."""
    code, listed = told(capsys, "--list", "--full")
    assert code == 0
    assert len(listed["code"]) >= 40
    assert len(listed["spec"]) >= 25
    machines = {"Flush", "Cbcast", "CbcastLists", "Abcast", "Gbcast", "SiteViews", "Groups", "StateTransfer", "Link"}
    assert machines | {"FailureDetector", "Codec"} == {mutant["machine"] for mutant in listed["code"]}


def test_the_command_tells_what_kills_a_mutant(capsys: pytest.CaptureFixture[str], tmp_path: Path) -> None:
    """The command names the guarantee that finds a mutant, and reports a mutant that nothing finds."""
    out = tmp_path / "matrix.json"
    code, found = told(capsys, "leavers_see_the_next_view", "--runs", "12", "--cores", "1", "-o", str(out))
    (row,) = found["code"]
    assert (code, row["judge"], row["killed_by"]) == (0, "guarantees", ["SelfInclusion"])
    assert found["only_killers"]["SelfInclusion"]["code"] == ["leavers_see_the_next_view"]
    assert read_matrix(out).keys() == {"leavers_see_the_next_view"}
    code, found = told(capsys, "jacobson_alone", "--runs", "1", "--cores", "1", "--seed", "12")
    assert code == 0
    assert main(["mutants", "leavers_see_the_nxt_view"]) == 2
    assert "did you mean leavers_see_the_next_view?" in capsys.readouterr().err


def test_a_survivor_is_a_violation(capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> None:
    """The command fails if no judge finds a mutant, unless a reason is known."""
    monkeypatch.setattr(cli_mutants, "hunt", lambda mutant, **_: Row(mutant=mutant.name, runs=3))
    assert told(capsys, "skips_views", "--cores", "1")[0] == 1
    monkeypatch.setattr(cli_mutants, "UNSEEN", {"skips_views": "nobody looks"})
    assert told(capsys, "skips_views", "--cores", "1")[0] == 0


def test_some_rows_of_the_matrix_are_renewed(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """`--write` with names renews the rows of these mutants, and keeps the others."""
    written: list[Row] = []
    monkeypatch.setattr(cli_mutants, "hunt", lambda mutant, **_: Row(mutant=mutant.name, runs=3))
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(cli_mutants, "write_matrix", lambda rows, path=None: None if path else written.extend(rows))
    monkeypatch.setattr(cli_mutants, "renew_summary", lambda rows: None)
    main(["mutants", "skips_views", "--cores", "1", "--write"])
    assert {row.mutant: row for row in written} == MATRIX | {"skips_views": Row(mutant="skips_views", runs=3)}


def test_a_hunt_goes_on_after_an_interrupt(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """Results are written at once, and `--resume` tries only the remaining mutants."""
    out = tmp_path / "matrix.json"
    hunted: list[str] = []

    def hunt(mutant: Mutant, **_: object) -> Row:
        if len(hunted) == 2:
            raise KeyboardInterrupt
        hunted.append(mutant.name)
        return MATRIX[mutant.name]

    monkeypatch.setattr(cli_mutants, "hunt", hunt)
    assert main(["mutants", "Gbcast", "--code", "--cores", "1", "-o", str(out)]) != 0
    assert list(read_matrix(out)) == hunted
    first = list(hunted)
    hunted.clear()
    assert main(["mutants", *first, "--code", "--cores", "1", "-o", str(out), "--resume"]) == 0
    assert hunted == []
