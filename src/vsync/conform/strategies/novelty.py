"""What the search learns from the runs that have passed: the program's kinds of steps, its timeouts, and its cost.

The harness knows nothing of a program's protocol. It tells steps apart by their *signature*: the kind of the input, and
the kinds of the outputs. Faults are aimed at each signature about equally often, however rare it is, and a run that
has shown a rare one is the beginning of later runs. Mallory (Meng et al. 2023) and ModelFuzz (Gulcan et al. 2025) steer
by such feedback too, but need instrumented code or a model.
"""

from __future__ import annotations

import functools
import re
from collections import Counter
from collections.abc import Hashable
from random import Random
from typing import Final

import attrs

from vsync.conform.moves import Scenario
from vsync.conform.protocol import CACHED_LINES, HEAD_BYTES, Packet, SetTimer, kind_of, top_level_type
from vsync.conform.run import MOMENTS, Step

USUAL_TIMER_MS: Final = 20
"""For a program that sets no timers."""
COSTLY_SHARE: Final = 0.2
"""The share of all steps that goes to runs with a large burst or a very long fault."""
COSTLY_RUNS: Final = {"burst": 6, "long fault": 5}
"""How many such runs a batch has at most."""
FIRST_RUNS: Final = 6
"""So many runs only learn: they have neither of those, and continue no other run."""

TO_SEVERAL: Final = "to several nodes"
IN_REPLY: Final = "in reply"

_OPAQUE: Final = re.compile(rb"[A-Za-z0-9+/]{24}")
_DIGITS: Final = re.compile(r"\d+")

Signature = tuple[str, frozenset[str]]


def signature_of(step: Step, *, by_name: bool = False) -> Signature | None:
    """Return the signature of a step; None if it has no output at which a fault could aim.

    The packets of a log are told apart `by_name` alone. They carry entries, whose encoding would pass for words.
    """
    outputs, dests = set(), set()
    for each in step.outputs:
        if type(each) is Packet:
            outputs.add(each.name if by_name else _label(each.kind, each.body[:HEAD_BYTES]))
            dests.add(each.dest)
        elif type(each) in MOMENTS:
            outputs.add(MOMENTS[type(each)])
    if not outputs:
        return None
    if len(dests) > 1:
        outputs.add(TO_SEVERAL)
    elif dests and step.line.startswith(b'{"src":"%b"' % dests.pop().encode()):
        outputs.add(IN_REPLY)
    body = step.line.partition(b'"body":')[2][:-2]
    return (by_name and top_level_type(body)) or kind_of(body), frozenset(outputs)


def is_request(signature: Signature) -> bool:
    """Return whether the input of a step is the request for a multicast."""
    return signature[0].startswith("multicast")


@functools.lru_cache(maxsize=CACHED_LINES)
def _label(kind: str, head: bytes) -> str:
    """Return the kind of a packet. An encoded one has no words, so its size must stand in for them."""
    return f"{kind} {min(len(head) // 24, 12)}" if _OPAQUE.search(head) else kind


@attrs.define
class Observations:
    """What one run has shown.

    Attributes:
        behaviours: Its signatures, and the pairs of them that followed each other at a node. Each has the scenario
            that leads up to it, if it was rare, and the number of steps up to there.
        outputs: The kinds of outputs in its signatures.
        aimed_at: The signatures at which faults were aimed.
        silences: For signatures that a timer causes, how long nothing new had happened before.
        questions: The choices that it has made in turn.
        origin: The behaviour from which the run has continued an earlier one.
        expense: "burst" or "long fault", if the run has one.
    """

    behaviours: dict[Hashable, tuple[Scenario, int] | None] = attrs.field(factory=dict)
    outputs: set[str] = attrs.field(factory=set)
    aimed_at: list[Signature] = attrs.field(factory=list)
    silences: dict[Signature, int] = attrs.field(factory=dict)
    questions: list[str] = attrs.field(factory=list)
    origin: Hashable = None
    expense: str = ""


class Knowledge:
    """The sum of the observations of a batch. It changes only between runs, so the same draw gives the same run.

    Args:
        first: The steps of a first run, which has a few multicasts.
        seed: That of the batch.

    Attributes:
        usual_steps: How many steps that run has.
    """

    def __init__(self, first: list[Step], seed: int = 0) -> None:
        self._seed, self._asked = seed, Counter[str]()
        self.usual_steps = len(first)
        self._runs = self._steps = 0
        self._periods: dict[str, int] = {}
        self._silences: dict[Signature, list[int]] = {}
        self._aims = Counter[Signature]()
        self._mean_aims = 0.0  # how often the signature of an average aim was hit
        self._seen = Counter[Hashable]()
        self._ways: dict[Hashable, tuple[Scenario, int]] = {}
        self._spent = Counter[str]()
        self._runs_with = Counter[str]()
        self._expenses = [*COSTLY_RUNS]
        self.learn(first, Observations())

    def learn(self, steps: list[Step], observed: Observations) -> None:
        """Add a run that has passed."""
        self._runs += 1
        self._steps += len(steps)
        self._runs_with[observed.expense] += 1
        self._spent[observed.expense] += len(steps)
        for timer in {each for step in steps for each in step.outputs if type(each) is SetTimer}:
            name = _DIGITS.sub("", timer.timer)
            self._periods[name] = min(timer.after_ms, self._periods.get(name, timer.after_ms))
        self._asked.update(observed.questions)
        self._aims.update(observed.aimed_at)
        self._mean_aims = sum(count**2 for count in self._aims.values()) / max(self._aims.total(), 1)
        self._seen.update([*observed.behaviours, *observed.outputs, observed.origin])
        if not observed.expense:
            for signature, ms in observed.silences.items():
                self._silences.setdefault(signature, []).append(ms)
            for behaviour, way in observed.behaviours.items():
                if way:
                    self._ways[behaviour] = way

    def timeouts_ms(self) -> list[int]:
        """Return the times after which the program acts by itself, in ascending order.

        Those are its timers and, since it may count their ticks, the usual silences before the steps that they cause.
        """
        usual = [sorted(each)[len(each) // 2] for each in self._silences.values() if 8 * len(each) > self._runs]
        return sorted(ms for ms in {*self._periods.values(), *usual} if ms > 5) or [USUAL_TIMER_MS]

    def worth(self, signature: Signature) -> float:
        """Return how much a step is worth a fault, on average about 1.

        A step whose effect can be partial is worth more than a mere reply, and one that faults have seldom hit more
        than the others.
        """
        outputs = signature[1]
        has_effect = not outputs.isdisjoint(("deliver", "store"))
        weight = 1 if TO_SEVERAL in outputs or "install" in outputs else 0.7 if has_effect else 0.5
        weight /= 2 if IN_REPLY in outputs and weight < 0.7 else 1
        return weight * min(max((self._mean_aims + 1) / (self._aims[signature] + 1), 0.5), 1.6)

    def is_rare(self, signature: Signature) -> bool:
        """Return whether a step has a kind of output that most runs lack, such as a snapshot."""
        return any(5 * (self._seen[output] + 1) < 2 * self._runs for output in signature[1])

    def wants_way(self, behaviour: Hashable, steps: int) -> bool:
        """Return whether few runs have shown a behaviour, and none after so few steps."""
        if 4 * self._seen.get(behaviour, 0) > self._runs:
            return False
        return steps < self._ways.get(behaviour, (None, 2 * self._steps / self._runs))[1]

    def rare_way(self, chance: Random) -> tuple[Hashable, Scenario] | None:
        """Choose a behaviour, the rarer the likelier, with the moves that lead up to its step."""
        if self._runs < FIRST_RUNS or not self._ways:
            return None
        weights = [1 / (self._seen[each] * (20 + steps)) for each, (_, steps) in self._ways.items()]
        (behaviour,) = chance.choices([*self._ways], weights)
        return behaviour, self._ways[behaviour][0]

    def turn(self, question: str) -> int:
        """Return a number that grows by one with each answer to a question, and with each seed."""
        return self._seed + self._asked[question]

    def affordable(self) -> str:
        """Return the expense whose turn it is, if there are steps to spare for it."""
        if self._runs < FIRST_RUNS or self._steps - self._spent[""] > COSTLY_SHARE * self._steps:
            return ""
        wanted = [name for name in self._expenses if self._runs_with[name] < COSTLY_RUNS[name]]
        return min(wanted, key=lambda name: self._spent[name] * (1 if name == "burst" else 3), default="")

    def give_up(self, expense: str) -> None:
        """Note that the program exceeds the limits of a run with this expense."""
        self._expenses.remove(expense)
