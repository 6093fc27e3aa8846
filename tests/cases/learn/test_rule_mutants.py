"""A step on the specification calls no wrong rule right: each small mutation of its rule is red, or is right too."""

import functools

import pytest

from support.lessons import ALL
from support.rule_mutants import mutants_of
from vsync.learn import model_checking
from vsync.learn.rules import Rule
from vsync.modelcheck.tlc.shared_jvm import SharedJvm

pytestmark = pytest.mark.java

RULES = {lesson.folder.name: Rule.of(step) for lesson in ALL for step in lesson.steps if "model" in step.keys}
RED = ("violated", "blocked", "not judged")

ONLY_OLD_VIEWS = "A message of view k is sent only after p's Ready, so p holds none yet when it forwards for view k."
LATEST_VIEW_ONLY = (
    "It only omits a Ready for a view that is not the latest. All survivors learn of the latest one and confirm it, "
    "and MayInstall takes its Readies for the views before it."
)
RIGHT_TOO = {
    "01-groups": {
        "m.view < k -> TRUE": ONLY_OLD_VIEWS,
        "m.view < k -> m.view # k": ONLY_OLD_VIEWS,
        "m.view < k -> m.view <= k": ONLY_OLD_VIEWS,
    },
    "02-time": {
        "~ Blocked(p) -> TRUE": "Disseminate has the same conjunct.",
        r"\E -> \A": "The set has exactly one element.",
    },
    "05-total": {
        "m.time.number > 0 -> m.time.number # 0": "No number is negative.",
        "Deliverable(p, m, time[p]) -> TRUE": "Complete, by which the message is delivered, has the same conjunct.",
    },
    "09-crashes": {
        "k <= known[p] -> TRUE": "HasFlushes needs p's own Flush, which it sends when it learns of view k.",
    },
    "10-joining": {
        "~ complete[p] -> TRUE": "Begin sets the total to 0, so AllReceived is false of a complete process."
    },
    "12-gbcast": {"current[p] > 0 -> current[p] # 0": "No view has a negative number."},
}
"""The mutants that hold, each with the reason why it is right at any size."""
RIGHT_WITH_OTHER_STEPS = {
    "09-crashes": {
        "k <= known[p] -> k = known[p]": LATEST_VIEW_ONLY,
        "k <= known[p] -> k >= known[p]": LATEST_VIEW_ONLY,
    },
}
"""The mutants that are right, but undecided, because they do not allow the same steps as the lesson's rule."""


@pytest.fixture
def verdict_of(monkeypatch):
    """Checks a text as the page does, but with one JVM for the small models, and without a counterexample."""
    jvm = SharedJvm()
    monkeypatch.setattr(model_checking, "run_tlc", functools.partial(model_checking.run_tlc, jvm=jvm))
    monkeypatch.setattr(model_checking, "load_models", functools.cache(model_checking.load_models))
    monkeypatch.setattr(model_checking, "described_steps", lambda result, library: [])
    yield lambda rule, text: model_checking.model_checked(rule.name, rule.model, text, None, reach=rule.reach)[
        "verdict"
    ]
    jvm.close()


def in_turn(name):
    """The gate has a step with few mutants and states."""
    return pytest.param(name, marks=() if name == "07-views" else pytest.mark.long)


@pytest.mark.parametrize("name", [in_turn(name) for name in RULES])
def test_each_small_mutation_of_a_rule_is_red_or_right_too(name, verdict_of):
    """The unchanged rule comes last, which shows that the JVM has not simply rejected everything."""
    rule = RULES[name]
    verdicts = {mutant: verdict_of(rule, text) for mutant, text in mutants_of(rule.name).items()}
    assert len(verdicts) > 5
    not_red = {mutant: verdict for mutant, verdict in verdicts.items() if verdict not in RED}
    green = dict.fromkeys(RIGHT_TOO.get(name, ()), "holds")
    undecided = dict.fromkeys(RIGHT_WITH_OTHER_STEPS.get(name, ()), "undecided")
    assert not_red == green | undecided
    assert verdict_of(rule, rule.text) == "holds"
