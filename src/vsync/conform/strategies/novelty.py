"""What the search learns from the runs that have passed: the program's kinds of steps, its timeouts, and its cost.

The harness knows nothing of a program's protocol. It classifies steps by their *signature*: the kind of the input, and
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
"""The timeout that the search assumes for a program that sets no timers."""
COSTLY_SHARE: Final = 0.2
"""The share of all steps that goes to runs with a large burst or a very long fault."""
COSTLY_RUNS: Final = {"burst": 6, "long fault": 5}
"""The most runs with a large burst, and with a very long fault, that one batch may have."""
FIRST_RUNS: Final = 6
"""How many runs at the start of a batch only gather knowledge.

They have no large burst and no very long fault, and do not continue an earlier run.
"""

TO_SEVERAL: Final = "to several nodes"
IN_REPLY: Final = "in reply"

_OPAQUE: Final = re.compile(rb"[A-Za-z0-9+/]{24}")
_DIGITS: Final = re.compile(r"\d+")

Signature = tuple[str, frozenset[str]]


def signature_of(step: Step, *, by_name: bool = False) -> Signature | None:
    """Classify a step by the kind of its input and the kinds of its outputs, which together are its signature.

    Return None if the step has no output that a fault could hit. With ``by_name``, packets are classified by their
    `type` alone. Logs need that, because the encoded entries in their packets would be mistaken for meaningful words.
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
    """Return the label by which the search classifies a packet, given its kind and the first bytes of its body.

    The label is normally just the kind. A body with encoded data, such as base64, has no telling words, so its size
    class is added.
    """
    return f"{kind} {min(len(head) // 24, 12)}" if _OPAQUE.search(head) else kind


@attrs.define
class Observations:
    """The behaviour that the program has shown in one run, from which later runs of the batch learn.

    Attributes:
        behaviours: The signatures of the run's steps, and the pairs of outputs that followed each other at one node. A
            rare behaviour maps to the scenario that leads up to it and the number of steps so far, and any other to
            None.
        outputs: The kinds of outputs in the signatures.
        aimed_at: The signatures at which faults were aimed.
        silences: For each signature that a timer causes, how long nothing new had happened before its first step.
        questions: The names of the round-robin choices that the run has made.
        origin: The behaviour at which this run continued an earlier run, if it did.
        expense: "burst" or "long fault" if the run is of one of these costly kinds, and otherwise empty.
    """

    behaviours: dict[Hashable, tuple[Scenario, int] | None] = attrs.field(factory=dict)
    outputs: set[str] = attrs.field(factory=set)
    aimed_at: list[Signature] = attrs.field(factory=list)
    silences: dict[Signature, int] = attrs.field(factory=dict)
    questions: list[str] = attrs.field(factory=list)
    origin: Hashable = None
    expense: str = ""


class Knowledge:
    """What the search has learned about the program from the passed runs of one batch.

    It changes only between runs, so that the same draw gives the same run.

    Args:
        first: The steps of the test's first run, which has a few multicasts.
        seed: The seed of the batch.

    Attributes:
        usual_steps: The number of steps in the test's first run.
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
        self._prefixes: dict[Hashable, tuple[Scenario, int]] = {}
        self._spent = Counter[str]()
        self._runs_with = Counter[str]()
        self._expenses = [*COSTLY_RUNS]
        self.learn(first, Observations())

    def learn(self, steps: list[Step], observed: Observations) -> None:
        """Update the knowledge with the steps and the observations of a run that has passed."""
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
            for behaviour, prefix in observed.behaviours.items():
                if prefix:
                    self._prefixes[behaviour] = prefix

    def timeouts_ms(self) -> list[int]:
        """Return the program's apparent timeouts, in ascending order.

        These include the periods of its timers. A program may also count the ticks of a short timer, so the list
        includes the typical idle time before each kind of step that a timer causes.
        """
        usual = [sorted(each)[len(each) // 2] for each in self._silences.values() if 8 * len(each) > self._runs]
        return sorted(ms for ms in {*self._periods.values(), *usual} if ms > 5) or [USUAL_TIMER_MS]

    def worth(self, signature: Signature) -> float:
        """Return a weight that says how promising a step with this signature is as the target of a fault.

        The average weight is about 1. A step whose effect can be partial, such as one that sends to several nodes,
        weighs more than a mere reply. A kind of step that faults have seldom hit also weighs more.
        """
        outputs = signature[1]
        has_effect = not outputs.isdisjoint(("deliver", "store"))
        weight = 1 if TO_SEVERAL in outputs or "install" in outputs else 0.7 if has_effect else 0.5
        weight /= 2 if IN_REPLY in outputs and weight < 0.7 else 1
        return weight * min(max((self._mean_aims + 1) / (self._aims[signature] + 1), 0.5), 1.6)

    def is_rare(self, signature: Signature) -> bool:
        """Return whether a step has a kind of output that most runs lack, such as a snapshot."""
        return any(5 * (self._seen[output] + 1) < 2 * self._runs for output in signature[1])

    def should_save_prefix(self, behaviour: Hashable, steps: int) -> bool:
        """Return whether to save the moves that led to ``behaviour``, so that later runs can start from there.

        ``steps`` is the number of steps that the current run needed to show the behaviour. Two conditions must hold:

        - The behaviour is rare: at most a quarter of the runs have shown it.
        - The current run needed fewer steps than the run whose moves are already saved for the behaviour. If no moves
          are saved yet, ``steps`` must be less than twice the length of an average run.
        """
        if 4 * self._seen.get(behaviour, 0) > self._runs:
            return False
        return steps < self._prefixes.get(behaviour, (None, 2 * self._steps / self._runs))[1]

    def choose_rare_prefix(self, chance: Random) -> tuple[Hashable, Scenario] | None:
        """Choose a rare behaviour of an earlier run, and return it with the scenario that leads up to it.

        Rarer behaviours and shorter scenarios are more likely. Return None during the first few runs, or if no scenario
        is saved.
        """
        if self._runs < FIRST_RUNS or not self._prefixes:
            return None
        weights = [1 / (self._seen[each] * (20 + steps)) for each, (_, steps) in self._prefixes.items()]
        (behaviour,) = chance.choices([*self._prefixes], weights)
        return behaviour, self._prefixes[behaviour][0]

    def turn(self, question: str) -> int:
        """Return the position in the round-robin order for the choice named ``question``.

        The position grows by one each time that the choice is made, and with each new seed.
        """
        return self._seed + self._asked[question]

    def next_costly_kind(self) -> str:
        """Return which costly kind of run to make next: "burst", "long fault", or an empty string for neither.

        A costly run is allowed only while such runs have taken a small share of all steps so far.
        """
        if self._runs < FIRST_RUNS or self._steps - self._spent[""] > COSTLY_SHARE * self._steps:
            return ""
        wanted = [name for name in self._expenses if self._runs_with[name] < COSTLY_RUNS[name]]
        return min(wanted, key=lambda name: self._spent[name] * (1 if name == "burst" else 3), default="")

    def give_up(self, expense: str) -> None:
        """Stop making one costly kind of run, because the program exceeds the limits of a run with it.

        ``expense`` is "burst" or "long fault".
        """
        self._expenses.remove(expense)
