"""Both checkers give the same verdict on changed traces, and find each kind of change.

The sample is fixed. With a mistake planted in the Python checker, it has to show a disagreement.
"""

from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any

import attrs
import pytest

from vsync.check.checker import check_file
from vsync.check.guarantees import membership, multicasts, no_loss, properties, total_order
from vsync.cli import main
from vsync.files.locate import traces_directory
from vsync.traces.record import record_of
from vsync_dev.negatives import OPERATORS, UNCHANGED, CheckedNegative, applied, check_negatives, negatives_of, spread

SERVICE = traces_directory() / "good" / "service"
GOOD = [*sorted(SERVICE.glob("*.jsonl")), *sorted((SERVICE.parent / "just_legal").glob("*.jsonl"))]
EACH = 1


@pytest.fixture(scope="module")
def sample(tmp_path_factory: pytest.TempPathFactory) -> list[CheckedNegative]:
    """The good traces of service events, unchanged and changed, with the verdicts of both checkers."""
    directory = tmp_path_factory.mktemp("negatives")
    changed = []
    for path in GOOD:
        header, run = record_of(path)
        changed += negatives_of(path.stem, header, run, EACH, directory)
    return check_negatives(changed, cores=1)


@pytest.mark.java
@pytest.mark.long
def test_both_checkers_say_the_same(sample: list[CheckedNegative]) -> None:
    """On each changed trace, both checkers find the same guarantees violated, by the same events."""
    assert [(each.negative, each.disagreement) for each in sample if each.disagreement] == []


@pytest.mark.java
@pytest.mark.long
def test_each_kind_of_change_is_found_out(sample: list[CheckedNegative]) -> None:
    """Unchanged traces hold, and each kind of change gives some traces that are rejected."""
    rejected = Counter(each.negative.operator for each in sample if each.rejected)
    legal = Counter(each.negative.operator for each in sample if not each.rejected)
    assert rejected[UNCHANGED] == 0
    assert legal[UNCHANGED] == len(GOOD)
    assert {name for name in OPERATORS if rejected[name]} == OPERATORS.keys()
    assert sum(legal.values()) > legal[UNCHANGED]


@pytest.mark.java
@pytest.mark.long
def test_most_guarantees_are_broken(sample: list[CheckedNegative]) -> None:
    """The changes break most guarantees; the others need a longer trace, or several changes."""
    broken = {violation.guarantee for each in sample for violation in each.check_result.violations}
    assert len(properties.GUARANTEES.keys() - broken) <= 5


def heard_from_anybody(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(multicasts.SenderIntegrity, "_forged", lambda self, multicast, delivery: False)


def any_rank_will_do(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(membership.RankAgreement, "check", lambda self, now, histories: None)


def one_event_late(patch: pytest.MonkeyPatch) -> None:
    right = no_loss.VirtualSynchrony.check

    def check(self: Any, now: Any, histories: Any) -> Any:
        violation = right(self, now, histories)
        return violation and attrs.evolve(violation, line=violation.line + 1)

    patch.setattr(no_loss.VirtualSynchrony, "check", check)


def abcasts_in_any_order(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(total_order, "_crossed", lambda one, two: None)
    patch.setattr(total_order._Order, "all_follow", lambda self, deliveries: None)


@pytest.mark.java
@pytest.mark.parametrize("plant", [heard_from_anybody, any_rank_will_do, one_event_late, abcasts_in_any_order])
@pytest.mark.long
def test_a_bug_in_a_checker_is_a_disagreement(
    plant: Callable[[pytest.MonkeyPatch], None], sample: list[CheckedNegative], monkeypatch: pytest.MonkeyPatch
) -> None:
    """With a planted bug in the Python checker, the checkers disagree on some changed trace."""
    plant(monkeypatch)
    again = [attrs.evolve(each, check_result=check_file(each.negative.path)) for each in sample]
    assert [each for each in again if each.disagreement]


def test_a_change_leaves_the_rest_alone() -> None:
    """A change leaves the other events and their order as they were."""
    _, run = record_of(SERVICE / "join.jsonl")
    for operate in OPERATORS.values():
        for change in operate(run):
            changed = applied(run, change)
            assert [event.line for event in changed] == [*range(2, len(changed) + 2)]
            rest = iter([attrs.evolve(event, line=0) for event in changed])
            kept = [event for place, event in enumerate(run.events) if place not in change.edits]
            assert all(attrs.evolve(event, line=0) in rest for event in kept)
            assert len(changed) == len(kept) + sum(map(len, change.edits.values()))


def test_changes_are_spread_over_a_trace() -> None:
    """If there are many possible changes, different ones from all parts of the trace are chosen."""
    many = [*range(100)]
    for start in range(len(OPERATORS)):
        chosen = spread(many, 4, start)
        assert len(set(chosen)) == 4
        assert min(chosen) < 25
        assert max(chosen) >= 75
    assert spread(many[:3], 4) == [0, 1, 2]


def test_only_accepted_traces_are_changed(capsys: pytest.CaptureFixture[str]) -> None:
    """A trace that already breaks a guarantee is refused."""
    bad = traces_directory() / "bad" / "fifo" / "overtaken.jsonl"
    assert main(["dev", "negatives", str(bad)]) == 2
    assert "FIFO" in capsys.readouterr().err


@pytest.mark.java
def test_the_command_counts_by_operator(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """`vsync dev negatives` counts, for each kind of change, the rejected and the accepted traces."""
    trace = SERVICE / "two_groups.jsonl"
    assert main(["dev", "negatives", str(trace), "--each", "1", "--keep", str(tmp_path / "kept"), "--cores", "1"]) == 0
    said = capsys.readouterr().out
    assert "the checker and TLC agree on all" in said
    assert all(name in said for name in OPERATORS)
    assert not (tmp_path / "kept").exists()
