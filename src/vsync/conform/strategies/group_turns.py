"""Adapts the general search of `turns` to a group: defines its requests, and how its members crash or are cut off."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

from vsync.conform.moves import ANY, Crash, Delay, Flush, Join, Leave, Partition, Settle, Suspect, Wait
from vsync.conform.protocol import HARNESS
from vsync.conform.run import Step
from vsync.conform.strategies.actions import Actions
from vsync.conform.strategies.novelty import TO_SEVERAL, Signature, signature_of
from vsync.conform.strategies.turns import Rates, Sees, Turns
from vsync.conform.strategies.watching import SHORT_MS

TURN_COUNTS: Final = (1, 1, 1, 2, 2, 2, 3)
DETECTION_MS: Final = (1, 1, 1, 2, 3, 5, 20)
STEPS_ENOUGH: Final = 3
"""An episode gets no further turn once it has taken this many times the steps of the test's first run."""


class GroupTurns(Actions, Turns):
    """The base class of `Adversary` that implements `Turns` with a group's multicasts, joins and failures."""

    _requests: list[Callable[[str], None]]
    _other_requesters = (0, 0, 1, 2, 2)
    _relay_share = 0.5
    _crash_share: float
    _last_step: int
    _cut_until_ms = 0

    def _play_turns(self) -> None:
        self._requests = [self._send] * 8
        if "flush" in self._features:
            self._requests += [self._send_and_flush] * self._pick((0, 0, 4))
        if "leave" in self._features:
            self._requests += [lambda node: self._run.make(Leave(node))] * self._pick((0, 0, 0, 2))
        if self._settings.reaches("state"):
            self._requests += [self._send_and_admit] * self._pick((0, 0, 1, 3))
        self._crash_share = self._pick((0.2, 0.8, 1, 1))
        self._last_step = len(self._run.steps) + STEPS_ENOUGH * self._knowledge.usual_steps
        self._lost, self._is_recovering, self._rates = (), False, Rates(requests=0.4)
        is_tested = self._odds(0.55)
        if not is_tested or self._odds(0.5 if self._run.made and not self._run.paused else 0.8):
            if not self._run.paused and self._odds(0.4):
                self._begin_a_change()
            if not (self._is_recovering and is_tested and self._odds(0.5)):
                self._take_turns(self._pick(TURN_COUNTS))
            self._advance("none")
        if is_tested and self._is_alive() and len(self._nodes()) > 2:
            self._test_what_remains()

    def _begin_a_change(self) -> None:
        """Start a change of membership amid multicasts, by making one member fail or one node join.

        Starting with a single failure or a join leaves more members for the later turns to remove.
        """
        if self._odds(0.45):
            self._hold_answers(node := self._any_node())
            self._change(node)
        else:
            self._request()
            self._change()
        self._is_recovering = True

    def _test_what_remains(self) -> None:
        """Play one last turn, in which a node fails during plain multicasts, without the episode's other faults.

        If earlier faults have corrupted a counter or a quorum, the damage shows only at the next failure.
        """
        self._requests, self._rates, self._crash_share = [self._send], Rates(requests=0.3), 0.9
        self._lost, self._is_recovering, self._is_pursuit = (), False, True
        self._strike(self._head() if self._odds(0.5) else self._requester())

    def _has_had_enough(self) -> bool:
        return not self._is_alive() or len(self._nodes()) < 2 or len(self._run.steps) > self._last_step

    # -- Requests -------------------------------------------------------------------------------

    def _ask(self, node: str) -> None:
        self._pick(self._requests)(node)

    def _send(self, node: str) -> None:
        self._multicast(node, self._pick((1, 1, 1, 1, 2, 2, 3)))

    def _send_and_flush(self, node: str) -> None:
        self._send(node)
        self._run.make(Flush(node))

    def _send_and_admit(self, node: str) -> None:
        self._send(node)
        if len(self._nodes()) < 5 or self._odds(0.2):
            if self._odds(0.35):
                self._block(self._pick((ANY, self._head())), self._run.next_joiner(), self._lasting_ms())
            self._run.make(Join())
            self._is_recovering = True

    def _move_on(self) -> None:
        self._lost = ()
        if self._odds(0.25):  # so that counters have advanced, and buffers were released
            self._request()
            self._advance("none")
            self._wait(self._pick((0, self._lasting_ms(self._timeouts_ms[0]))))
        if self._settings.reaches("state") and self._odds(0.8 if len(self._nodes()) < 3 else 0.1):
            self._send_and_admit(self._requester())

    # -- Time -----------------------------------------------------------------------------------

    def _takes_over(self, step: Step, signature: Signature) -> bool:
        return step.sent_in >= 0 and TO_SEVERAL in signature[1]

    def _decides(self, step: Step) -> bool:
        return (self._decision if self._is_recovering else "deliver") in step.moments

    def _let_work(self, sees: Sees, *, is_brief: bool) -> Step | None:
        def ends(step: Step) -> bool:
            signature = signature_of(step)
            return signature is not None and sees(step, signature)

        self._run.watch(Wait(3 * len(self._run.nodes)) if is_brief else Settle(), ends)
        return self._run.paused

    # -- Faults ---------------------------------------------------------------------------------

    def _confine(self, node: str, witnesses: Sequence[str]) -> None:
        can_block = "delay" in self._faults or "loss" in self._faults
        if "crash" in self._faults and self._can_afford_crash(node) and (not can_block or self._odds(0.1)):
            self._run.make(Crash(node, "send", tuple(sorted(witnesses))))
            return
        ms, is_brief = self._lasting_ms(), not self._is_pursuit and self._odds(0.3)
        if witnesses and "partition" in self._faults and self._odds(0.4 if self._is_pursuit else 0.15):
            self._run.make(Partition(tuple(sorted((node, *witnesses))), ms))  # or they might pass on what they hear
            return
        for dest in self._others(node, *witnesses):
            if is_brief and self._odds(0.7):  # its packets then arrive during the recovery
                self._run.make(Delay(node, dest, self._chance.randint(2, 3 * len(self._run.nodes))))
            else:
                self._block(node, dest, ms)

    def _lose(self, victims: Sequence[str]) -> None:
        run = self._run
        self._is_recovering, self._lost = True, victims
        if not victims:
            if self._odds(0.5):
                self._change()
            return
        if self._odds(self._rates.lags / 2):
            self._slow_down()
        if self._settings.reaches("views") and self._odds(0.25):  # one node learns of the failure after the others
            run.make(Delay(HARNESS, self._any_node(), self._any_ms()))
        if not self._is_pursuit and self._odds(0.25):
            self._hold_answers(victims[0])
        survivors = [*victims]
        for node in victims if "crash" in self._faults and self._odds(self._crash_share) else ():
            if "restart" in self._features and self._odds(0.8):
                self._reboot(node, *self._moment(node), self._any_ms())
            elif self._can_afford_crash(node):
                self._crash_at_once(node)
            else:
                continue
            survivors.remove(node)
        if survivors:
            self._separate(survivors)

    def _hold_answers(self, node: str) -> None:
        """Delay the packets of ``node`` and start a multicast, so that the node's answers arrive too late."""
        self._run.make(Delay(node, self._pick((ANY, self._head())), self._lasting_ms()))
        self._send(self._requester())
        self._wait(self._pick((2, 3, 4)))

    def _crash_at_once(self, node: str) -> None:
        when, reaching = self._moment(node)
        self._run.make(Crash(node, when, reaching, self._pick(DETECTION_MS)))

    def _separate(self, victims: Sequence[str]) -> None:
        """Separate the running nodes in ``victims`` from the group, by a partition or by wrong suspicions.

        A suspected node usually has its packets blocked too. The separation lasts longer than the previous one.
        """
        run, others = self._run, self._others(*victims)
        ms = self._ms(max(self._cut_until_ms - run.now_ms, 0) + self._lasting_ms(self._timeouts_ms[-1]))
        self._cut_until_ms = run.now_ms + ms
        if "partition" in self._faults and self._odds(0.55):
            run.make(Partition(tuple(sorted(victims)), ms, "suspicion" in self._faults))
            return
        by = others[0] if others and self._settings.reaches("membership") and self._odds(0.5) else ANY
        for node in victims:
            if "suspicion" not in self._faults or self._odds(0.6):
                self._block(node, self._pick((by, ANY)), ms)
            run.make(Suspect(node, self._pick((ms, ms, ms, self._pick(SHORT_MS))), by))
