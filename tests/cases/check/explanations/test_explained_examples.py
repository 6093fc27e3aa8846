"""Ten examples of explanations, one for each of ten guarantees; five are in long runs."""

import pytest

from support import effort
from vsync.check.checker import check_events
from vsync.check.explanations.explain import explanation
from vsync.check.explanations.minimise import ViolationTest
from vsync.cli.traces.explain import explanation_lines
from vsync.files.locate import traces_directory
from vsync.sim.mutants.examples import EVENTS_MIN, LONG, SMALL, long_example
from vsync.traces.record import record_of

WORDS = {
    "SameViewDelivery": """\
SameViewDelivery is broken. All processes that deliver a message deliver it in the same view.
  line  2  1.1.1 installs view 1
  line  6  1.1.1 delivers a in view 1
  line 10  3.1.1 installs view 2
  line 11  3.1.1 delivers a in view 2
  - 1.1.1 delivers a in view 1 (line 6), so everyone must deliver it in view 1.
  - However, 3.1.1 delivers it in view 2 (line 11).""",
    "CleanFailure": """\
CleanFailure is broken. A message is not delivered in a later view that excludes its sender.
  line 4  3.1.1 installs view 1, with the members 1.1.1, 2.1.1 and 3.1.1
  line 5  3.1.1 multicasts a in view 1
  line 7  1.1.1 installs view 2, with the members 1.1.1 and 2.1.1
  line 9  1.1.1 delivers a in view 2
  - 3.1.1 multicasts a in view 1 (line 5) and is not a member of view 2, so a may not be delivered in view 2.
  - However, 1.1.1 delivers it in view 2 (line 9).""",
    "ReliableCausal": """\
ReliableCausal is broken. A process that delivers a message also delivers all messages of the same view that may have \
caused it.
  line  2  1.1.1 installs view 1
  line  3  2.1.1 installs view 1
  line  4  3.1.1 installs view 1
  line  5  1.1.1 multicasts a in view 1
  line  7  2.1.1 delivers a in view 1
  line  8  2.1.1 multicasts b in view 1
  line 11  3.1.1 delivers b in view 1
  line 12  3.1.1 crashes
  - 2.1.1 delivers a (line 7) before it multicasts b (line 8), so a may have caused b.
  - So a process that delivers b must deliver a, too.
  - However, 3.1.1 delivers b (line 11) and crashes (line 12) without having delivered a.""",
    "StrongTotalOrder": """\
StrongTotalOrder is broken. All processes, including those that crash, deliver uniform ABCASTs in the same order.
  line  6  1.1.1 multicasts the uniform ABCAST a to g1.1.1
  line  8  2.1.1 multicasts the uniform ABCAST c to g2.1.2
  line  9  1.1.1 delivers a
  line 11  1.1.1 delivers c
  line 12  2.1.1 delivers c
  line 13  2.1.1 delivers a
  - 1.1.1 delivers a (line 9) before c (line 11), so 2.1.1 must keep to that order.
  - However, 2.1.1 delivers c (line 12) before a (line 13).""",
    "GBCASTOrder": """\
GBCASTOrder is broken in group g1.1.1. Processes that deliver a GBCAST deliver it in the same view, after the same \
other messages of that view.
  line  2  1.1.1 installs view 1
  line  3  2.1.1 installs view 1
  line  6  1.1.1 multicasts the GBCAST lock to g1.1.1 in view 1
  line  7  1.1.1 delivers lock in view 1
  line  8  2.1.1 multicasts b to g1.1.1 in view 1
  line  9  2.1.1 delivers b in view 1
  line 11  2.1.1 delivers lock in view 1
  - In view 1, 2.1.1 delivers b (line 9) before the GBCAST lock (line 11), so 1.1.1 must deliver b before lock, too.
  - However, 1.1.1 delivers lock in that view (line 7) without having delivered b in it.""",
}


@pytest.mark.parametrize("guarantee", SMALL)
def test_the_words_of_small_examples(guarantee: str) -> None:
    """Small bad traces are explained with exactly these words."""
    _, record = record_of(traces_directory() / "bad" / f"{SMALL[guarantee]}.jsonl")
    (violation,) = check_events(record.events).violations
    assert "\n".join(line.plain for line in explanation_lines(explanation(record, violation))) == WORDS[guarantee]


@pytest.mark.parametrize("guarantee", effort.sample(LONG, "VirtualSynchrony", "WeakTotalOrder"))
def test_long_examples_are_explained_by_few_events(guarantee: str) -> None:
    """A violation in a run of over a thousand events is explained by a few events, and each is needed."""
    example = long_example(guarantee)
    assert len(example.record.events) > EVENTS_MIN
    found = explanation(example.record, example.violation)
    assert found.guarantee == guarantee
    assert len(found.events) <= max(10, 6 * len({event.process for event in found.events}))
    violates = ViolationTest(example.record, guarantee, found.group)
    assert not any(violates({*found.lines} - {line}) for line in found.lines)
    assert found.because, "the argument has the shape of the guarantee, and is not the checker's sentence"


def test_the_examples_are_of_ten_guarantees() -> None:
    """No guarantee has two examples."""
    assert len({*SMALL, *LONG}) == len(SMALL) + len(LONG) == 10
