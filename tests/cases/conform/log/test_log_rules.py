"""The safety rules of a log, on good and bad events in pairs."""

import pytest

from vsync.conform.log.events import event
from vsync.conform.log.rules import first_violation


def events_of(text):
    """Read events such as "propose e1; apply n2 1 e1; ok e1 1; read r1; answer r1 e1". The node is n1 by default."""
    events = []
    for step, each in enumerate(text.split(";"), 1):
        node = "n1"
        match each.split():
            case ["apply", node, index, entry]:
                kind, fields = "apply", {"index": int(index), "entry": entry}
            case ["snapshot", node, *entries]:
                kind, fields = "snapshot", {"entries": entries}
            case ["answer", name, *entries]:
                kind, fields = "ok", {"id": name, "entries": entries}
            case ["ok", name, index]:
                kind, fields = "ok", {"id": name, "index": int(index)}
            case [kind, *name]:
                fields = {"id": name[0]} if name else {}
        events.append(event(node, kind, each.strip(), step, step, **fields))
    return events


TWO = "propose e1; propose e2"
PAIRS = [
    ("Agreement", f"{TWO}; apply n1 1 e1", "apply n2 1 e1", "apply n2 1 e2"),
    ("Agreement", f"{TWO}; apply n1 1 e1; crash", "apply n1 1 e1", "apply n1 1 e2"),
    ("Agreement", f"{TWO}; apply n1 1 e1; apply n1 2 e2", "snapshot n2 e1", "snapshot n2 e2"),
    ("Agreement", f"{TWO}; snapshot n1 e1 e2", "apply n2 1 e1", "apply n2 1 e2"),
    ("Agreement", f"{TWO}; apply n1 1 e1; read r1", "answer r1 e1 e2", "answer r1 e2 e1"),
    ("Agreement", f"{TWO}; apply n1 1 e1", "ok e2 2", "ok e2 1"),
    ("Agreement", f"{TWO}; propose e3; ok e2 2; apply n1 1 e1", "apply n1 2 e2", "apply n1 2 e3"),
    ("Validity", "propose e1", "apply n1 1 e1", "apply n1 1 e2"),
    ("Validity", f"{TWO}; refused e2", "apply n1 1 e1", "apply n1 1 e2"),
    ("Validity", f"{TWO}; apply n2 1 e1", "refused e2", "refused e1"),
    ("AtMostOnce", "propose e1; duplicate; propose e2; snapshot n1 e1 e2", "apply n1 3 e1", "apply n1 3 e2"),
    ("Durability", "propose e1; ok e1; propose e2", "apply n2 1 e1", "apply n2 1 e2"),
    ("Durability", f"{TWO}; ok e1; propose e3", "snapshot n2 e2 e1 e3", "snapshot n2 e2 e3 e1"),
    ("Durability", "propose e1; ok e1; propose e2", "ok e2 2", "ok e2 1"),
    ("FreshReads", "propose e1; read r1; apply n1 1 e1; ok e1; read r2", "answer r1", "answer r2"),
    ("FreshReads", "propose e1; ok e1; read r1", "answer r1 e1", "answer r1"),
    ("FreshReads", "propose e1; read r1; read r2; answer r2 e1; read r3", "answer r1", "answer r3"),
    ("FreshReads", "propose e1; duplicate; snapshot n1 e1 e1; ok e1; read r1", "answer r1 e1", "answer r1"),
]


@pytest.mark.parametrize(("rule", "before", "good", "bad"), PAIRS)
def test_a_rule_breaks_at_the_event_that_contradicts_the_earlier_ones(rule, before, good, bad):
    assert first_violation(events_of(f"{before}; {good}")) is None
    events = events_of(f"{before}; {bad}; propose e8; apply n3 1 e9")  # the later violation does not hide it
    violation = first_violation(events)
    assert (violation.rule, violation.events[-1]) == (rule, len(events) - 3)


def test_a_read_need_not_return_an_entry_of_which_no_client_knows():
    assert first_violation(events_of("propose e1; apply n2 1 e1; read r1; answer r1")) is None


def test_a_violation_names_its_indexes_entries_nodes_and_steps():
    events = events_of(f"{TWO}; apply n2 1 e1; ok e1; apply n3 1 e2")
    explanation = first_violation(events).explanation(events)
    assert (
        explanation.however == "n3 has e2 at index 1, but n2 has had e1 there. A client was told of the success of e1"
    )
    assert [each.sentence for each in explanation.events][-1] == "n3 apply n3 1 e2 (step 5, at 5 ms)"
    assert explanation.lines == (4, 5, 6)


@pytest.mark.parametrize(
    ("rule", "text"),
    [("AtMostOnce", "propose e1; snapshot n1 e1 e1; ok e1"), ("FreshReads", "propose e1; ok e1; read r1; answer r1")],
)
def test_a_rule_can_be_turned_off(rule, text):
    assert first_violation(events_of(text)).rule == rule
    assert first_violation(events_of(text), [rule]) is None
