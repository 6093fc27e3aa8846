"""Explanations have enough events to break the guarantee, none too many, and are true of the whole trace."""

import json
import re
import sys
from collections import defaultdict
from collections.abc import Sequence
from itertools import combinations
from pathlib import Path

import pytest
import z3
from hypothesis import example, given, settings
from hypothesis import strategies as st

from support import effort
from support.planted_violations import PLANTED, long_run
from support.random_histories import bent, by_process, disordered, legal_of_groups, noise, numbered
from vsync.check.checker import check_events, check_file
from vsync.check.explanations import reasoning
from vsync.check.explanations.explain import Explanation, contradicting, explanation, explanations
from vsync.check.explanations.minimise import ViolationTest, minimised, write_minimised
from vsync.check.explanations.order_constraints import (
    _with_primitives,
    contradiction,
    delivering,
    merging,
    uniform_deliveries,
)
from vsync.check.guarantees.properties import GUARANTEES, Violation
from vsync.check.statuses import MISSING_EVENTS, Status
from vsync.check.trace_checker import checker_for
from vsync.cli import main
from vsync.files.locate import traces_directory
from vsync.traces.format import ABCAST, UNIFORM, Delivered, Installed, Left, Multicasted, ServiceEvent, ToldSafe, View
from vsync.traces.groups import Groups
from vsync.traces.merge import merge
from vsync.traces.record import Record, record_of

BAD = sorted((traces_directory() / "bad").rglob("*.jsonl"))
FOREIGN = traces_directory() / "foreign" / "one_delivery_moved_across_a_view.jsonl"
EVENTS_MAX = 10


@pytest.fixture(scope="module")
def run(tmp_path_factory: pytest.TempPathFactory) -> Record:
    """An accepted run of over a thousand events."""
    record = long_run(tmp_path_factory.mktemp("run") / "run.jsonl")
    assert len(record.events) > 1000
    assert check_events(record.events).accepted
    return record


# ------------------------------------------------------------------------------------------ what the checker says


def broken(events: Sequence[ServiceEvent], violation: Violation) -> bool:
    """Whether these events alone break the guarantee of a violation."""
    checker = checker_for(events, (violation.guarantee,))
    return any(v.group == violation.group for event in merge(events) for v in checker.observe(event))


def view_entries(events: Sequence[ServiceEvent], group: str) -> dict[int, int | None]:
    """Returns, for each event by line, the line on which its process entered its view; None without a view."""
    last: dict[str, int | None] = {}
    found: dict[int, int | None] = {}
    for event in events:
        found[event.line] = last.get(event.process)
        if isinstance(event, Installed | Left) and event.group == group:
            last[event.process] = event.line if isinstance(event, Installed) else None
    return found


def true_of(record: Record, part: Sequence[ServiceEvent], violation: Violation, whole: dict[int, int | None]) -> bool:
    """Whether each of these events is in the same view, and about the same message, as in the trace.

    `whole` are the view entries of the trace.
    """
    needs, here = GUARANTEES[violation.guarantee].needs, view_entries(part, violation.group)
    multicast = {(event.group, event.message) for event in part if isinstance(event, Multicasted)}
    for event in part:
        moved = here[event.line] != whole[event.line]
        if isinstance(event, Delivered | ToldSafe) and "install" in needs and moved:
            return False
        if isinstance(event, Multicasted) and {"install", "multicast"} <= set(needs) and moved:
            return False
        if isinstance(event, Installed) and moved and here[event.line] is not None:
            return False
        key = (event.group, event.message) if isinstance(event, Delivered) else None
        if key and "multicast" in needs and key in record.multicasts and key not in multicast:
            return False
    return True


def assert_smallest(record: Record, lines: Sequence[int], violation: Violation) -> None:
    """Check that the events on these lines break the guarantee, and that no faithful part of them does.

    A cycle of more than two processes needs up to six events of each: installs, a multicast, two deliveries. A cycle
    of failures needs up to eight, with those of the failed. Only the parts that lack one or two events are tried.
    """
    events, whole = record.only(lines), view_entries(record.events, violation.group)
    each = 8 if violation.guarantee == "FailureOrder" else 6
    of_cycle = each * len({event.process for event in events if isinstance(event, Delivered | Multicasted)})
    assert len(events) <= max(EVENTS_MAX, of_cycle)
    assert broken(events, violation)
    sizes = range(1, len(events)) if len(events) <= EVENTS_MAX else (len(events) - 2, len(events) - 1)
    for size in sizes:
        for part in combinations(events, size):
            assert not (true_of(record, part, violation, whole) and broken(part, violation)), [e.line for e in part]


@pytest.fixture(scope="module")
def violations() -> list[tuple[Path, Violation]]:
    """The violations in all bad traces, each with its trace."""
    return [(path, violation) for path in BAD for violation in check_file(path).violations]


@pytest.mark.parametrize("guarantee", effort.one_in(4, GUARANTEES))
def test_an_explanation_is_sufficient_and_minimal(guarantee: str, violations: list[tuple[Path, Violation]]) -> None:
    """Each bad trace is explained by at most ten events, which suffice and are all needed."""
    count = 0
    for path, violation in violations:
        if violation.guarantee == guarantee:
            count += 1
            _, record = record_of(path)
            found = explanation(record, violation)
            assert found.because, f"the argument in src/vsync/check/explanations/reasoning.py does not fit {path}"
            told = [line for line in found.lines if f"line {line}" in found.short or f"lines {line}" in found.short]
            assert told, "the argument, or else the checker's sentence, must name lines"
            assert_smallest(record, found.lines, violation)
    assert count >= 2, f"traces/bad needs two traces that violate {guarantee}"


@pytest.mark.parametrize("guarantee", effort.sample(PLANTED, "Causal"))
def test_a_violation_in_a_long_run_is_explained(guarantee: str, run: Record, tmp_path: Path) -> None:
    """One violation among over a thousand events is found, explained by at most ten events, and minimised."""
    record = Record(PLANTED[guarantee](run))
    violation = next(v for v in check_events(record.events).violations if v.guarantee == guarantee)
    found = explanation(record, violation)
    assert found.because
    assert_smallest(record, found.lines, violation)
    small = minimised(record, violation, found.lines)
    header, _ = record_of(BAD[0])
    files = [tmp_path / "one.jsonl", tmp_path / "two.jsonl"]
    for file in files:
        write_minimised(file, header, record, small, guarantee)
    assert files[0].read_bytes() == files[1].read_bytes()
    check_result = check_file(files[0])
    assert guarantee in {v.guarantee for v in check_result.violations}
    whole = {name for _, name in check_events(record.events).first_events}
    assert {name for _, name in check_result.first_events} <= whole
    assert len(small) <= 3 * EVENTS_MAX


def test_a_guarantee_without_an_argument_gets_a_default(monkeypatch: pytest.MonkeyPatch) -> None:
    """It names the event that breaks the rule, and continues with the checker's sentence."""
    assert reasoning._ARGUMENTS.keys() <= GUARANTEES.keys()
    monkeypatch.delitem(reasoning._ARGUMENTS, "NoDuplication")
    events = [Delivered(line=line, process="p", message="a") for line in (2, 3)]
    (violation,) = check_events(events).violations
    found = explanation(Record(events), violation)
    assert found.because == ("The rule must still hold when p delivers a (line 3)",)
    assert found.however == violation.sentence


def test_a_shorter_chain_is_preferred() -> None:
    """The explanation has the shortest chain from a cause to its effect."""
    _, record = record_of(traces_directory() / "bad" / "causal" / "third_of_a_chain_first.jsonl")
    violation = check_events(record.events).violations[0]
    assert len(contradicting(record, violation)) == 5


# -------------------------------------------------------------------------------------------------faithfulness


def test_a_part_that_lies_about_the_trace_is_none() -> None:
    """Leaving out a delivery can make a new violation, which is no explanation of the trace."""
    _, record = record_of(FOREIGN)
    breaks = ViolationTest(record, "VirtualSynchrony", "")
    violation = next(v for v in check_events(record.events).violations if v.guarantee == "VirtualSynchrony")
    both = next(e for e in record.events if isinstance(e, Delivered) and e.message == "alpha-1")
    assert len(record.deliveries[both.group, both.message]) == 3
    installs = [e.line for e in record.only(violation.lines) if isinstance(e, Installed)]
    assert broken(record.only([*installs, both.line]), violation)
    assert not breaks([*installs, both.line])
    assert breaks(violation.lines)


def a_violation_beside_an_innocent_sender() -> list[ServiceEvent]:
    """r breaks Virtual Synchrony, and q is involved only through a multicast that follows its own delivery."""

    def install(number: int, processes: str) -> list[Installed]:
        return [Installed(line=0, process=each, view=View(id=number, members=("p", "q", "r"))) for each in processes]

    multicast = Multicasted(line=0, process="q", message="m")
    deliveries = [Delivered(line=0, process=each, message="m") for each in "pqr"]
    in_view_1 = [*install(1, "pqr"), multicast, *deliveries, *install(1, "r")]
    return numbered([*in_view_1, *install(2, "pq"), multicast, *install(2, "r")])


@settings(max_examples=effort.runs(40, 100))
@example(a_violation_beside_an_innocent_sender())
@given(st.one_of(noise(), bent(), bent(legal_of_groups()), disordered()))
def test_explanations_of_random_histories_are_true(events: list[ServiceEvent]) -> None:
    """Explanations of random histories suffice, and are true of the history."""
    record = Record(events)
    for violation in check_events(events).violations:
        if violation.unless:  # a message that is skipped at the end is explained by the checker's own sentence
            continue
        part = record.only(contradicting(record, violation))
        assert broken(part, violation)
        assert true_of(record, part, violation, view_entries(record.events, violation.group))
        assert_missing(record, explanation(record, violation))


def assert_missing(record: Record, found: Explanation) -> None:
    """Check that a process has not delivered the message that the explanation calls missing."""
    for line, message, there in re.findall(
        r"\(line (\d+)\) without having delivered (\S+)( in (?:view|it))?", found.however
    ):
        end = record.at_line[int(line)]
        seen = record.of_process[end.process][: record.place(end)]
        if there:
            change = record.last_view_change(end, found.group)
            seen = seen[record.place(change) :] if change else seen
        assert not [e for e in seen if isinstance(e, Delivered) and e.message == message and e.group == found.group]


def test_what_is_left_out_is_not_said_to_be_missing() -> None:
    """A delivery that the explanation leaves out is not reported as missing."""
    both, next_view = View(id=1, members=("1.1.1", "2.1.1")), View(id=2, members=("1.1.1", "2.1.1"))
    events: list[ServiceEvent] = [
        Installed(line=2, process="1.1.1", view=both),
        Installed(line=3, process="2.1.1", view=both),
        Multicasted(line=4, process="1.1.1", message="a"),
        Multicasted(line=5, process="1.1.1", message="b"),
        Delivered(line=6, process="1.1.1", message="a"),
        Delivered(line=7, process="1.1.1", message="b"),
        Delivered(line=8, process="2.1.1", message="b"),
        Installed(line=9, process="1.1.1", view=next_view),
        Installed(line=10, process="2.1.1", view=next_view),
    ]
    breaks = ViolationTest(Record(events), "ReliableFIFO", "")
    assert breaks([2, 3, 4, 5, 8, 10])
    assert not breaks([2, 3, 4, 5, 7, 8, 9])


# ---------------------------------------------------------------------------------- z3 and the Python checker


def abcasts_together(events: Sequence[ServiceEvent], group: str) -> list[list[list[Delivered]]]:
    """Returns, for each change of view in `group`, the ABCASTs that each process delivered in the earlier view.

    `events` are in the checkers' order.
    """
    primitives = {name: {event.line: kind for event, kind in seen} for name, seen in _with_primitives(events).items()}
    moves: defaultdict[tuple[int, int], list[list[Delivered]]] = defaultdict(list)
    source: dict[str, Installed] = {}
    since: defaultdict[str, list[Delivered]] = defaultdict(list)
    for event in events:
        if isinstance(event, Installed | Left) and event.group == group:
            left = source.pop(event.process, None)
            if isinstance(event, Installed):
                if left is not None:
                    moves[left.view.id, event.view.id].append(since[event.process])
                source[event.process], since[event.process] = event, []
        elif isinstance(event, Delivered) and primitives[event.process][event.line] in (ABCAST, UNIFORM):
            since[event.process].append(event)
    return list(moves.values())


def disorder_beside_a_silent_group() -> list[ServiceEvent]:
    """p and q deliver the ABCASTs of g in two orders. They then move together only in h, which has no messages."""
    events: list[ServiceEvent] = []
    for process, order in (("p", "ab"), ("q", "ba")):
        at = {"line": 0, "process": process}
        events += [Installed(**at, view=View(id=1, members=("p", "q")), group=group) for group in "gh"]
        events.append(Multicasted(**at, message=order[0], group="g", primitive=ABCAST))
        events += [Delivered(**at, message=message, group="g") for message in order]
        events.append(Installed(**at, view=View(id=2, members=("p", "q")), group="h"))
    return numbered(events)


@example(disorder_beside_a_silent_group())
@given(st.one_of(disordered(), bent(legal_of_groups()), noise(), noise().map(by_process)))
def test_z3_and_the_checker_agree_about_orders(events: list[ServiceEvent]) -> None:
    """z3 and the checker agree on whether an order of logs, uniform ABCASTs and ABCASTs exists.

    Without events that say that a message is stable: in merging they wait like deliveries, and Delivery Integrity
    does not speak of them.
    """
    events = [event for event in events if not isinstance(event, ToldSafe)]
    merged = list(merge(events))
    found = check_events(events)
    broken_ones = set(found.first_events)
    recorded = {event.kind for event in events} >= {"multicast", "deliver"}
    if recorded:
        misdelivered = any(placed.misdelivered for placed in map(Groups.of_trace(merged).place, merged))
        assert (("", "DeliveryIntegrity") in broken_ones) == (misdelivered or bool(contradiction(merging(events))))
        assert (("", "StrongTotalOrder") in broken_ones) == bool(contradiction(delivering(uniform_deliveries(merged))))
    for finding in found.findings:
        if finding.guarantee == "WeakTotalOrder" and "it was not exercised" not in finding.reason:
            together = abcasts_together(merged, finding.group)
            cycle = any(contradiction(delivering(sequences)) for sequences in together)
            if finding.reason.startswith(MISSING_EVENTS):  # the guarantee for all groups must then report the cycle
                assert not cycle or ("", "ABCASTOrder") in broken_ones
            else:
                assert cycle == (finding.status in (Status.VIOLATED, Status.FOLLOWS))


def test_a_core_is_a_cycle() -> None:
    """z3's core has no constraint that can be left out."""
    _, record = record_of(traces_directory() / "bad" / "strong_total_order" / "three_groups_in_a_ring.jsonl")
    core = contradiction(delivering(uniform_deliveries(list(merge(record.events)))))
    assert len(core) == 3
    assert all(not contradiction([other for other in core if other is not reason]) for reason in core)


@pytest.mark.parametrize("answered", [0, 1, 2])
def test_what_z3_has_found_counts_if_it_gives_up(answered: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """Without any answer there is no core; without a smaller core the last one counts."""
    _, record = record_of(traces_directory() / "bad" / "strong_total_order" / "three_groups_in_a_ring.jsonl")
    left = iter(range(answered))

    def check(asked: z3.Solver) -> z3.CheckSatResult:
        return z3.unknown if next(left, None) is None else asked.check()

    monkeypatch.setattr("vsync.jobs.solver.check", check)
    core = contradiction(delivering(uniform_deliveries(list(merge(record.events)))))
    assert bool(core) == (answered > 0)


# ------------------------------------------------------------------------------------------------ command line


def test_explain_prints_the_argument(capsys: pytest.CaptureFixture[str]) -> None:
    """The command prints the guarantee, its rule, the events with their lines, and the contradiction."""
    path = traces_directory() / "bad" / "virtual_synchrony" / "survivor_lacks_a_message.jsonl"
    assert main(["explain", str(path)]) == 1
    told = capsys.readouterr().out
    for piece in ("VirtualSynchrony is broken", "Processes that go together", "line  7", "so 3.1.1 must", "However"):
        assert piece in told
    assert main(["check", str(path)]) == 1
    assert "However" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("trace", "because"),
    [
        ("only_the_joiner_is_left", "a crashes (line 4); b crashes (line 6)"),
        ("the_last_one_leaves", "b leaves (line 6)"),
        ("enters_as_if_it_were_new", "b comes to view 2 from no view (line 4)"),
        ("two_components_and_a_gap", "c installs view 3 with the members c and d (line 4)"),
        ("nobody_remembers_the_last_view", "the members of view 1 are 1.1.1 and 2.1.1 (line 2)"),
    ],
)
def test_each_way_to_lose_the_primary_component_has_its_reason(trace, because, capsys) -> None:
    """The explanation says what the members of both views did instead of moving to the next."""
    main(["explain", str(traces_directory() / "bad" / "primary_component_membership" / f"{trace}.jsonl")])
    assert f"However, {because}" in capsys.readouterr().out


def test_explain_minimises(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """A foreign log without clocks is reduced to a small trace that breaks the guarantee for the same reason."""
    small = tmp_path / "small.jsonl"
    assert main(["explain", str(FOREIGN), "--minimise", "-o", str(small), "--json"]) == 1
    result = json.loads(capsys.readouterr().out)
    assert result["minimised"]["guarantee"] == "VirtualSynchrony"
    bytes_written = small.read_bytes()
    assert len(bytes_written.splitlines()) == len(result["minimised"]["lines"]) + 1 < 10
    assert [v.guarantee for v in check_file(small).violations] == ["VirtualSynchrony"]
    assert main(["explain", str(FOREIGN), "--minimise", "-o", str(small)]) == 1
    assert small.read_bytes() == bytes_written


def test_explain_has_nothing_to_say_of_a_good_trace(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """For a trace that holds, the exit code is 0, and there is nothing to minimise."""
    good = str(traces_directory() / "good" / "service" / "join.jsonl")
    assert main(["explain", good]) == 0
    assert "nothing to explain" in capsys.readouterr().out
    assert main(["explain", good, "--minimise", "-o", str(tmp_path / "no.jsonl")]) == 2
    assert main(["explain", good, "--minimise"]) == 2
    assert main(["explain", good, "--guarantee", "Fifo"]) == 2
    assert not list(tmp_path.iterdir())


def test_each_violation_has_an_explanation() -> None:
    """A trace that breaks two guarantees has two explanations."""
    _, record = record_of(FOREIGN)
    assert {each.guarantee for each in explanations(record)} == {"VirtualSynchrony", "SameViewDelivery"}


def test_a_cycle_is_explained_without_z3(monkeypatch: pytest.MonkeyPatch) -> None:
    """The small installation has none."""
    monkeypatch.setitem(sys.modules, "z3", None)
    for name in ("strong_total_order", "delivery_integrity"):
        for path in (traces_directory() / "bad" / name).glob("*.jsonl"):
            (found,) = explanations(record_of(path)[1])
            assert found.because
