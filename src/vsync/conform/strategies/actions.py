"""The requests and faults from which the adversary builds the episodes of a group's run.

A fault is aimed at the step at which the run has paused, if there is such a step.
"""

from __future__ import annotations

from msgspec import UNSET

from vsync.conform.moves import (
    ANY,
    Burst,
    Crash,
    Delay,
    Flush,
    Join,
    Leave,
    Move,
    Multicast,
    Partition,
    Restart,
    Suspect,
)
from vsync.conform.protocol import HARNESS
from vsync.conform.strategies.aiming import Aiming
from vsync.conform.strategies.watching import SHORT_MS


class Actions(Aiming):
    """The base class of `Adversary` that makes individual requests and faults."""

    def _change(self, node: str = "") -> None:
        """Cause one change of the group's view or leader, by a crash, a suspicion, a partition, a restart or a join.

        ``node`` is the node to be affected. By default one is chosen at random, with a bias for the leader.
        """
        head, ms, reaches = self._head(), self._lasting_ms(), self._settings.reaches
        if not node and reaches("state") and self._odds(0.25):
            self._run.make(Join())
            return
        if not node:
            node = head if self._odds(0.55 if reaches("views") else 0.8) else self._pick(self._others(head) or [head])
        others = self._others(node) or [node]
        moves: list[Move] = [Crash(node)] * self._can_afford_crash(node)
        if not reaches("views"):
            self._make_one_of(*moves, Partition((node,), ms), *[Restart(node, ms=self._pick(SHORT_MS))] * 3)
            self._request()
            return
        if self._odds(0.25):
            self._run.make(Delay(HARNESS, self._pick(others), self._pick((ms, self._any_ms()))))
        by_one = [Suspect(node, each, others[0]) for each in (ms, ms, self._any_ms())] if reaches("membership") else []
        self._make_one_of(*moves * 2, *by_one, Suspect(node, ms))

    # -- Requests -------------------------------------------------------------------------------

    def _request(self) -> None:
        """Make one, two or three random members multicast at the same time."""
        for node in self._some(self._run.active(), self._pick((1, 1, 1, 2, 2, 3))):
            self._multicast(node, self._pick((1, 1, 1, 1, 1, 1, 2, 2, 3, 8)))

    def _multicast(self, node: str, count: int = 1) -> None:
        if count > 3:
            self._run.make(Burst(node, count, self._pick(self._mix)))
        else:
            for primitive in (self._some(self._mix, count) * count)[:count]:  # one kind may overtake another
                self._run.make(Multicast(node, primitive))

    def _leave(self) -> None:
        node = self._node()
        if self._odds(0.5):
            self._multicast(node)
        self._run.make(Leave(node))

    def _flush(self) -> None:
        self._multicast(node := self._node())
        self._run.make(Flush(node))

    # -- Faults of the network ------------------------------------------------------------------

    def _narrow_quorum(self) -> None:
        """Let a node's packets reach only a bare majority, or one node fewer, and then cut that node off.

        The other nodes have to take over. The nodes that received the packets may also be restarted.
        """
        sender, _ = self._target()
        others, ms = self._others(sender), self._lasting_ms(self._timeouts_ms[-1])
        is_short = self._odds(0.5 if len(self._nodes()) > 4 else 0.25)
        witnesses = self._some(others, max(len(self._nodes()) // 2 - is_short, 0))
        for dest in others:
            if dest not in witnesses:
                self._block(sender, dest, ms)
        self._focus = [sender, *witnesses]
        forgets = self._pick(("", "now", "now", "store"))
        for witness in witnesses if forgets == "store" else ():
            self._reboot(witness, "store", (sender,), self._pick(SHORT_MS))
        self._cause_packets(sender)
        self._wait(self._pick((1, 1, 1, 2, 3)))
        if self._odds(0.2 if is_short else 0.85):
            self._block(sender, ANY, ms)
            self._run.make(Suspect(sender, ms))
        else:
            self._run.make(Partition(tuple(sorted(self._focus)), ms, "suspicion" in self._faults))
        for witness in witnesses if forgets == "now" else ():
            self._run.make(Restart(witness, ms=self._pick(SHORT_MS)))

    def _cause_packets(self, sender: str) -> None:
        """Make ``sender`` or other members multicast, so that a fault which was just set up has packets to act on.

        This does nothing if the run is paused at a step, because the fault then hits the packets of that step.
        """
        if not self._run.paused:
            others = self._some(self._run.active(), self._pick((0, 0, 1, 1, 2)))
            for node in dict.fromkeys([sender] * (not others or self._odds(0.6)) + others):
                self._multicast(node, self._pick((1, 1, 1, 1, 2, 3)))

    # -- Failures of nodes ----------------------------------------------------------------------

    def _crash_amid_a_request(self) -> None:
        """Crash a node in the middle of the step in which it starts a multicast, or in which it starts to join.

        This needs a method of its own, because the search never pauses a run at those steps.
        """
        run = self._run
        is_join = self._settings.reaches("state") and self._odds(0.2)
        node = run.next_joiner() if is_join else self._pick(run.active() or [self._head()])
        others = self._others(node)
        if self._odds(0.25):  # several packets for one node may be torn apart, too
            reaching, after_packets = others, self._chance.randint(1, 2 * len(others) or 1)
        else:
            reaching, after_packets = self._some(others, self._pick((1, 1, max(len(others) - 1, 1)))), 0
        crash = Crash(node, "send", tuple(sorted(reaching)), after_packets=after_packets or UNSET)
        if "restart" in self._features and self._odds(0.7):
            run.make(Restart(node, "send", crash.reaching, after_packets=crash.after_packets))
        elif self._can_afford_crash("" if is_join else node):
            run.make(crash)
        if is_join:
            run.make(Join())
        else:
            self._multicast(node)

    def _can_afford_crash(self, node: str = "") -> bool:
        """Return whether the group can afford one more crash without losing its majority.

        If ``node`` is given, the harness must also still be able to demand progress after that node's crash. The answer
        is always True at levels that need no majority, and in the few episodes that are allowed to lose it.
        """
        members = self._run.application.in_group()
        if not (self._keeps_majority and self._settings.reaches("membership") and members):
            return True
        if node and not self._run.application.is_progress_due(crashing=node):
            return False
        return 2 * (len(members) - 1) > max(len(member.view.members) for member in members if member.view)
