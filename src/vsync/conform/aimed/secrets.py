"""A search that lets a few nodes decide something that the others do not know, and then takes those few nodes away.

A *secret* is a view that only one node has installed, or a message that only a minority has delivered. The harness can
see both in the outputs of any program. The *keepers* are the nodes that know a secret. A run first disturbs the links
around one node, so that a secret arises. It then *loses* the keepers: it crashes them, or cuts them off and has them
suspected. The other nodes must recover without contradicting the secret.

Each fault outlasts the earlier ones, so old packets and lost nodes come back while the keepers of the next secret are
away. Independent random faults seldom fit together like this. Here the nodes that fail are not drawn at random, but
chosen from what the program does.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Sequence
from typing import Any, Final

from vsync.conform.levels import Settings
from vsync.conform.moves import Crash, Delay, Drop, Join, Lose, Multicast, Settle, Suspect, Wait
from vsync.conform.protocol import Deliver, Install
from vsync.conform.run import Run, Step
from vsync.conform.strategies.novelty import TO_SEVERAL, Knowledge, Signature, signature_of
from vsync.conform.strategies.watching import Draw, Watching

ANSWERS_MAX: Final = 3
"""The most multicasts that a run makes in reply to the delivery of a secret message."""
ROUNDS_MAX: Final = 8
"""The most protocol rounds at which a run pauses while it waits for a new view."""


class Secrets(Watching):
    """An adversary that removes the few nodes that know of a view or a message, so that the others must recover.

    It makes the moves of one run of a group. Play the scenario `beginning`, and then call `continue_run`.
    """

    _run: Run

    def __init__(self, settings: Settings, features: Sequence[str], knowledge: Knowledge, draw: Draw) -> None:
        super().__init__(settings, features, knowledge, draw)
        # A secret message needs a minority of two to be answered. Rival views meet most often among three nodes.
        self._is_about_views = settings.reaches("membership") and self._odds(0.65)
        self.beginning = self._new_beginning(self._pick((3, 3, 3, 3, 4, 5) if self._is_about_views else (3, 4, 5, 5)))
        primitives: Sequence[Any] = settings.used_primitives(features)
        self._mix = self._pick((primitives, self._some(primitives, 2), self._some(primitives, 1)))
        self._until_ms = 0  # the time at which the latest faults end
        # For each node, the nodes that it has suspected, latest first.
        self._doubted = defaultdict[str, list[str]](list)

    def continue_run(self, run: Run) -> None:
        """Make the moves of the run: let a few nodes learn of a message or a view, and then remove those nodes.

        The run ends with a multicast, which reveals damage that is still hidden.
        """
        self._run = run
        if self._settings.reaches("state") and run.scenario.nodes < 5 and self._odds(0.15):
            run.make(Join())
            self._wait(self._pick((0, 1, 2, 4 * len(run.nodes))))
        if not self._is_about_views and self._odds(0.3):
            self._leave_gaps()
        elif self._is_about_views:
            self._obstruct(self._pick((self._head(), self._head(), self._any_node())), doubts=True)
        else:
            self._hide_a_message()
        for _ in range(self._pick((1, 1, 2) if self._is_about_views else (0, 0, 1))):
            self._hide_a_view()
        self._finish()

    def _finish(self) -> None:
        """Let the group recover from the faults, and then request one more multicast."""
        run = self._run
        run.make(Settle())
        if run.was_progress_due and not run.stuck:
            self._multicast(self._any_node())

    # -- Secrets --------------------------------------------------------------------------------

    def _hide_a_message(self) -> None:
        """Let only a few nodes receive one node's multicast, and then crash or cut off the sender and usually those
        nodes.

        Other nodes may multicast at the same time. The nodes that are about to be removed may first reply to what they
        deliver. In a quarter of the calls, the receivers are drawn independently of the nodes that are removed.
        """
        run, node = self._run, self._pick((self._head(), self._any_node()))
        keepers = [node, *self._some(self._others(node), self._most_losses() - 1)]
        self._extend_faults()
        hearing = self._some(self._others(node), self._pick((1, 2))) if self._odds(0.25) else keepers
        for other in self._others(node, *hearing):
            self._cut(node, other)
        for each in (node, *self._some(self._nodes(), self._pick((0, 1, 2, 3)))):
            self._multicast(each)
            self._wait(self._pick((0, 0, 1)))

        def delivers_a_secret(step: Step, _: Signature) -> bool:
            messages = {each.message for each in step.outputs if type(each) is Deliver and each.sender != step.node}
            return step.node in keepers and bool(messages)

        end_ms = run.now_ms + 2 * len(run.nodes)
        for _ in range(self._pick((0, 1, 2, ANSWERS_MAX))):
            if step := self._pause(end_ms, delivers_a_secret):
                self._multicast(step.node)
        self._wait(self._pick((1, 2, 2 * len(run.nodes))))
        self._lose(keepers)

    def _leave_gaps(self) -> None:
        """Make two or three nodes multicast, and lose each of these messages on its way to one receiver.

        Several nodes then lack different messages, while the group works out which messages all nodes have.
        """
        self._extend_faults()
        for sender in self._some(self._nodes(), self._pick((2, 3))):
            for other in self._some(self._others(sender), 1):
                self._make_one_of(Lose(sender, other, self._ms(self._until_ms)), Drop(sender, other))
            self._multicast(sender)

    def _hide_a_view(self, *, disturbs: bool = True) -> None:
        """Wait until some node installs a new view, and crash or cut off that node before the others hear of the view.

        With ``disturbs``, faults may meanwhile let a round of the view change reach only a bare majority.
        """
        rounds = set[tuple[str, frozenset[str]]]()
        latest = max((member.view.id for member in self._run.application.in_group() if member.view), default=0)

        def is_secret(step: Step) -> bool:
            return any(type(each) is Install and each.view.id > latest for each in step.outputs)

        def is_point(step: Step, signature: Signature) -> bool:
            is_round = TO_SEVERAL in signature[1] and (step.node, signature[1]) not in rounds
            rounds.add((step.node, signature[1]))
            return (disturbs and is_round) or is_secret(step)

        obstacles = self._pick((0, 0, 1, 2))
        for _ in range(ROUNDS_MAX):
            if (step := self._pause(self._until_ms + self._timeouts_ms[-1], is_point)) is None:
                return
            if is_secret(step):
                self._extend_faults()
                for other in self._others(step.node):
                    self._cut(step.node, other)
                self._lose([step.node])
                return
            if obstacles and self._odds(0.4):
                obstacles -= 1
                self._obstruct(step.node, doubts=self._odds(0.8))
            elif self._odds(0.4):  # the node does not wait for answers from the nodes that it suspects
                for other in self._doubted[step.node][: self._most_losses()]:
                    self._extend_faults()
                    self._cut(step.node, other)

    # -- Faults ---------------------------------------------------------------------------------

    def _obstruct(self, node: str, *, doubts: bool) -> None:
        """Block a random subset of the links to and from ``node``.

        With ``doubts``, also cause a wrong suspicion between ``node`` and another node, usually the oldest.
        """
        others = self._others(node)
        self._extend_faults()
        for links in ([(node, other) for other in others], [(other, node) for other in others]):
            share = self._pick((0, 0.5, 0.5))
            for link in links:
                if self._odds(share):
                    self._cut(*link, is_brief=self._odds(0.25))
        if doubts and others:
            rival = self._pick((others[0], self._pick(others)))
            for suspect, by in self._pick(([(node, rival)], [(rival, node)], *[[(node, rival), (rival, node)]] * 2)):
                self._run.make(Suspect(suspect, self._ms(self._until_ms - self._run.now_ms), by))
                self._doubted[by].insert(0, suspect)

    def _lose(self, keepers: Sequence[str]) -> None:
        run, others = self._run, self._others(*keepers)
        has_spare = all(run.application.is_progress_due(crashing=node) for node in keepers)
        if "crash" in self._faults and has_spare and self._odds(0.6):
            for node in keepers:
                run.make(Crash(node))
            return
        for node in keepers:
            for other in others:
                self._cut(node, other)
                self._doubted[other].insert(0, node)
            run.make(Suspect(node, self._ms(self._until_ms - run.now_ms)))

    def _extend_faults(self) -> None:
        """Move the end of the faults to a later time, so that the next faults outlast all earlier ones."""
        self._until_ms = max(self._until_ms, self._run.now_ms) + self._lasting_ms()

    def _cut(self, source: str, dest: str, *, is_brief: bool = False) -> None:
        ms = self._ms(self._chance.randint(2, 10) if is_brief else self._until_ms - self._run.now_ms)
        self._make_one_of(Delay(source, dest, ms), Lose(source, dest, ms))

    # -- Nodes and time -------------------------------------------------------------------------

    def _pause(self, end_ms: int, wants: Callable[[Step, Signature], bool]) -> Step | None:
        run = self._run
        if end_ms <= run.now_ms:
            return None
        run.watch(Wait(self._ms(end_ms - run.now_ms)), lambda step: bool((s := signature_of(step)) and wants(step, s)))
        return run.paused

    def _multicast(self, node: str) -> None:
        self._run.make(Multicast(node, self._pick(self._mix)))

    def _most_losses(self) -> int:
        """Return how many nodes may crash or be cut off at once.

        This is the largest minority. At the level `views`, which needs no majority, it is a random number.
        """
        if self._settings.level == "views":
            return self._chance.randint(1, max(len(self._nodes()) - 2, 1))
        return max((len(self._nodes()) - 1) // 2, 1)

    def _nodes(self) -> list[str]:
        return self._run.running()

    def _head(self) -> str:
        return (self._nodes() or [*self._run.nodes])[0]

    def _lasting_ms(self) -> int:
        return self._ms(self._timeouts_ms[-1] * self._pick((1.5, 2, 3)))
