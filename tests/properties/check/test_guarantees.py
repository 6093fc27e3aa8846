"""Each checker agrees with the formula of its guarantee, event by event, on random histories."""

import re

import pytest
from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st

from support import effort
from support.formulas import FORMULAS, FORMULAS_OF_GROUPS, OPTIONAL, History, first_false
from support.random_histories import (
    ANY,
    ANY_ORDER,
    NAMES,
    bent,
    by_process,
    disordered,
    failing,
    legal,
    legal_of_groups,
    noise,
)
from vsync.check.checker import GuaranteeViolated, TraceChecker, check_events
from vsync.check.guarantees.past import Histories
from vsync.check.guarantees.properties import FOLLOWS, GUARANTEES
from vsync.check.results import CheckResult, disagreement, lacking
from vsync.check.statuses import Status
from vsync.check.trace_checker import checker_for
from vsync.files.locate import spec_file
from vsync.modelcheck.validation.service import check_with_tlc
from vsync.traces.format import Delivered, ServiceEvent
from vsync.traces.merge import merge


@given(ANY_ORDER)
@settings(max_examples=effort.runs(250, 800))
def test_checkers_are_false_exactly_when_the_formulas_are(events: list[ServiceEvent]) -> None:
    """A checker reports the event that ends the shortest prefix on which the formula is false."""
    merged = list(merge(events))
    checker = checker_for(merged, promised=OPTIONAL)
    found = {(each.group, each.guarantee): each.line for event in merged for each in checker.observe(event)}
    assert found == first_false(merged)


@given(st.one_of(legal(), legal_of_groups()))
@settings(max_examples=effort.runs(100, 400))
def test_legal_histories_are_accepted_in_any_order_of_processes(events: list[ServiceEvent]) -> None:
    """Histories of correct systems are accepted, also if their logs are concatenated process by process."""
    assert check_events(events).violations == ()
    assert check_events(by_process(events)).violations == ()


@given(ANY, st.permutations(NAMES), st.permutations(NAMES))
@settings(max_examples=effort.runs(150, 500))
def test_the_verdict_does_not_depend_on_the_order_of_the_logs(
    events: list[ServiceEvent], one: list[str], other: list[str]
) -> None:
    """In whichever order the logs of the processes stand, the same guarantees are broken."""
    results = [check_events(by_process(events, names)) for names in (one, other)]
    assert results[0].first_events.keys() == results[1].first_events.keys()
    assert results[0].accepted == results[1].accepted


@pytest.mark.java
def test_tlc_and_the_checkers_agree() -> None:
    """Both checkers find the same violations, by the same events, in random traces."""
    batch: list[list[ServiceEvent]] = []

    @given(st.one_of(ANY_ORDER, disordered(), disordered(), bent(legal_of_groups()), failing()))
    @settings(
        max_examples=effort.runs(300, 500),
        phases=(Phase.generate,),
        suppress_health_check=list(HealthCheck),
    )
    def collect(events: list[ServiceEvent]) -> None:
        batch.append(list(merge(events)))

    collect()
    verdicts = check_with_tlc(batch, promised=OPTIONAL)
    differences = [
        (number, difference)
        for number, (events, verdict) in enumerate(zip(batch, verdicts, strict=True))
        if (difference := disagreement(_checked(events), verdict))
    ]
    assert differences == []
    assert len({name for verdict in verdicts for _, name in verdict.first_events}) >= 20


def _checked(merged: list[ServiceEvent]) -> CheckResult:
    checker = checker_for(merged, promised=OPTIONAL)
    for event in merged:
        checker.observe(event)
    return checker.result()


@given(ANY_ORDER)
@settings(max_examples=effort.runs(100, 400))
def test_the_reported_events_are_a_contradiction(events: list[ServiceEvent]) -> None:
    """The lines of a violation exist, and its sentence names the line that breaks the guarantee."""
    lines = {event.line for event in events}
    for finding in check_events(events).findings:
        if finding.violation is not None:
            assert set(finding.violation.lines) <= lines
            assert f"line {finding.violation.line}" in finding.violation.sentence


@given(noise())
@settings(max_examples=effort.runs(100, 400))
def test_causal_pasts_are_the_sets_of_the_specification(events: list[ServiceEvent]) -> None:
    """A past stored as a vector contains exactly the messages of the set CausalPast."""
    histories, history = Histories(), History()
    for event in merge(events):
        now = histories.record(event)
        history.append(event)
        if now is not None and now.multicast is not None:
            past = history.of[event.process][-1].past
            named = {m.key for m in histories.messages.values() if m.within(now.multicast.past)}
            if not now.belated:
                assert named == set(past)


def test_names_are_those_of_the_specification() -> None:
    """Each guarantee in VSProperties and VSGroups has a checker with its name, and each checker a formula."""
    text = spec_file("VSProperties.tla").read_text()
    guarantees = text[text.index("Self Inclusion.") :]
    defined = set(re.findall(r"^([A-Z]\w*) ==", guarantees, re.MULTILINE))
    helpers = {"Sent", "Caused", "OrderedMoves", "Departures", "Entries", "OneSequenceOfViews", "SomebodyGoesOn"}
    of_groups = FORMULAS_OF_GROUPS.keys()
    assert all(f"\n{name} ==\n" in spec_file("VSGroups.tla").read_text() for name in of_groups)
    assert (defined - helpers) | of_groups == GUARANTEES.keys(), (
        "each formula in VSProperties.tla needs a checker in vsync.check.guarantees (or a place in `helpers` above), "
        "and each checker a formula"
    )
    modules = {name: "VSGroups" if name in of_groups else "VSProperties" for name in GUARANTEES}
    assert {name: checker.formula for name, checker in GUARANTEES.items()} == {
        n: f"{m}!{n}" for n, m in modules.items()
    }


def test_each_guarantee_is_registered_with_tlc() -> None:
    """TLC evaluates each formula, and in the same scope as the checker."""
    text, file = spec_file("TraceService.tla").read_text(), "spec/checks/traces/TraceService.tla"
    assert set(re.findall(r'"(\w+)" +-> \1', text)) == GUARANTEES.keys(), f"add the guarantee to Holds in {file}"
    for scope, across in (("AcrossGroups", True), ("InOneGroup", False)):
        listed = set(re.findall(r'"(\w+)"', text.partition(f"\n{scope} ==")[2].partition("}")[0]))
        expected = {name for name, checker in GUARANTEES.items() if checker.across_groups == across}
        expected.discard("DeliveryIntegrity")  # TLC evaluates it while it reads the trace
        assert listed == expected, f"{scope} in {file} must list the checkers that have across_groups = {across}"


def test_each_guarantee_has_a_plain_formula() -> None:
    """Otherwise random histories could not test its checker."""
    assert {*FORMULAS, *FORMULAS_OF_GROUPS} == GUARANTEES.keys(), "add it to FORMULAS in tests/support/formulas.py"


def test_what_follows_is_a_guarantee_and_never_goes_in_a_cycle() -> None:
    """The table of guarantees that follow from others has only known names, and no cycles."""
    assert FOLLOWS.keys() <= GUARANTEES.keys()
    for weaker, stronger in FOLLOWS.items():
        assert set(stronger) <= GUARANTEES.keys()
        assert all(weaker not in FOLLOWS.get(name, ()) for name in stronger)


def test_a_checker_raises_when_asked_to() -> None:
    """In a test, the checker can raise an exception at the event that breaks a guarantee."""
    checker = TraceChecker(raising=True)
    with pytest.raises(GuaranteeViolated, match="p delivers a at line 2"):
        checker.observe(Delivered(line=2, process="p", message="a"))


def test_what_is_not_recorded_is_not_checked() -> None:
    """Without multicasts in the trace, Delivery Integrity is not checked."""
    check_result = check_events([Delivered(line=2, process="p", message="a")])
    assert check_result.accepted
    assert check_result.with_status(Status.HELD) == ("NoDuplication",)
    assert "multicast" in lacking("DeliveryIntegrity", {"deliver"})
