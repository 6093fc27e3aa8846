"""The live checker reports a violation at the line that causes it, and rejects what it cannot check."""

import pytest

from vsync.check import LiveChecker
from vsync.errors import InputError
from vsync.traces.format import Header

VIEW = {"id": 1, "members": ["p"]}


def test_a_violation_is_reported_once_at_its_line() -> None:
    """Protocol steps count as lines, too."""
    checker, delivery = LiveChecker(Header()), {"event": "deliver", "process": "p", "message": "a"}
    lines = [
        {"event": "install", "process": "p", "view": VIEW},
        {"event": "multicast", "process": "p", "message": "a"},
        {"action": "Flush!Confirm", "process": "p"},
        *[delivery] * 3,
    ]
    found = [[(each.guarantee, each.line) for each in checker.observe(line)] for line in lines]
    assert found == [[], [], [], [], [("NoDuplication", 6)], []]
    assert checker.result().first_events == {("", "NoDuplication"): 6}


def test_only_what_the_header_claims_is_checked() -> None:
    """A view that lacks its own process violates only SelfInclusion."""
    line = {"event": "install", "process": "q", "view": VIEW}
    assert LiveChecker(Header()).observe(line)
    assert not LiveChecker(Header(guarantees=("FIFO",))).observe(line)


def test_traces_that_need_normalizing_are_rejected() -> None:
    """Another profile, or views without numbers, need the whole file."""
    with pytest.raises(InputError, match="check_file"):
        LiveChecker(Header(profile="fifo"))
    with pytest.raises(InputError, match='line 2: the view has no "id"'):
        LiveChecker(Header()).observe({"event": "install", "process": "p", "view": {"members": ["p"]}})


def test_the_result_names_skipped_events() -> None:
    """As for a file, events of unknown kinds are unused input."""
    checker = LiveChecker(Header())
    checker.observe({"event": "handed-over", "process": "p", "message": "a"})
    assert (checker.result().unknown, [*checker.result().unused]) == ({"handed-over": 1}, ["unknown-events"])


@pytest.mark.parametrize("records", [None, ("deliver",)])
def test_the_header_says_whether_deliveries_are_recorded(records) -> None:
    """If they are, a system that delivers nothing has lost its messages."""
    checker = LiveChecker(Header(records=records))
    checker.observe({"event": "install", "process": "p", "view": VIEW})
    checker.observe({"event": "multicast", "process": "p", "message": "a"})
    checker.observe({"event": "leave", "process": "p"})
    assert checker.result().accepted == (records is None)
