"""The general search, for logs and groups alike: a few *turns*, each of which leaves work half done.

A turn lets the program run up to one step, lets the packets of that step reach any subset of the nodes, and then loses
some of those who know of it. The others have to recover, and the next turn hits that recovery, or the work after it.
Figure 8 of the Raft paper is three such turns. A sequencer that fails with the only member that has heard it is one.

Most bugs need only a few well-placed faults, so a turn chooses one step, as PCT chooses its change points (Burckhardt
et al. 2010). It counts kinds of steps and not steps, or nearly every fault would hit a heartbeat. Between those points
come requests and small faults. Each episode leaves out some kinds of them altogether, since one kind may undo what
another has prepared (Groce et al. 2012, Swarm Testing).

Nothing here knows a protocol. A level says what a request is, how nodes are lost, and when the nodes have recovered.
"""

from __future__ import annotations

from abc import abstractmethod
from collections import Counter
from collections.abc import Callable, Sequence
from typing import Final, Literal

import attrs

from vsync.conform.moves import ANY
from vsync.conform.run import Step
from vsync.conform.strategies.faults import Faults
from vsync.conform.strategies.novelty import TO_SEVERAL, Signature
from vsync.conform.strategies.watching import SHORT_MS

Point = Literal["round", "takeover", "decision", "any step", "none"]
"""Where a turn strikes. A *round* is a new kind of step that sends to several nodes. In a *takeover*, a node
has its votes and acts on them. In a *decision*, a node tells its user something that it cannot take back."""
IN_A_RECOVERY: Final[dict[Point, float]] = {"round": 2.5, "takeover": 2, "decision": 2, "any step": 1, "none": 3}
IN_A_PURSUIT: Final[dict[Point, float]] = {"round": 1.5, "takeover": 4, "decision": 3.5}
PURSUIT_SHARES: Final = {1: 0, 2: 0.3, 3: 0.6}
"""By the number of turns, how many episodes are a *pursuit*: each turn loses the node that has got furthest.

Independent choices would seldom do that three times in a row.
"""
AFTER_REQUESTS: Final[dict[Point, float]] = {"round": 2, "decision": 4, "any step": 1.5}
ORDINALS: Final[dict[Point, Sequence[int]]] = {
    "round": (1, 1, 2, 2, 3),
    "takeover": (1,),
    "decision": (1, 1, 1, 1, 1, 2, 3),
    "any step": range(1, 8),
    "none": (1,),
}
"""Which of the steps of its kind a point is."""
RUSH_SHARE: Final = 0.15
INTERFERENCES_MAX: Final = 6
"""How many steps get a request or a small fault on the way to one point."""
MOVES_ENOUGH: Final = 200

Sees = Callable[[Step, Signature], bool]


@attrs.frozen(kw_only=True)
class Rates:
    """How often an episode has each ingredient, where there is an occasion for it."""

    requests: float = 0
    disturbances: float = 0
    redeliveries: float = 0
    restarts: float = 0
    lags: float = 0


class Turns(Faults):
    """The part of an adversary that plays turns."""

    _other_requesters: Sequence[int]  # how many more nodes get requests at the same time
    _relay_share: float  # how often a witness gets a request, which then depends on what only few have heard
    _rates = Rates()
    _point: Point = "any step"  # of the latest turn in a recovery
    _lost: Sequence[str] = ()  # the victims of the latest turn, while they are away
    _is_recovering = _is_pursuit = False

    # -- What a level adds ----------------------------------------------------------------------

    @abstractmethod
    def _ask(self, node: str) -> None:
        """Give a node one or a few requests, of the kinds that this episode has."""

    @abstractmethod
    def _takes_over(self, step: Step, signature: Signature) -> bool:
        """Whether a step is a takeover."""

    @abstractmethod
    def _decides(self, step: Step) -> bool:
        """Whether a step is a decision."""

    @abstractmethod
    def _let_work(self, sees: Sees, *, is_brief: bool) -> Step | None:
        """Let the nodes work until they are done, or for a few round trips. Pause at a step if `sees` says so."""

    @abstractmethod
    def _confine(self, node: str, witnesses: Sequence[str]) -> None:
        """For a while, only the witnesses hear a node."""

    @abstractmethod
    def _lose(self, victims: Sequence[str]) -> None:
        """Make the others do without these nodes. Those that were lost before come back, if they can."""

    @abstractmethod
    def _move_on(self) -> None:
        """Let nodes that have recovered do new work, on top of whatever the recovery has got wrong."""

    @abstractmethod
    def _has_had_enough(self) -> bool:
        """Whether the run should get no further turn."""

    # -- Turns ----------------------------------------------------------------------------------

    def _take_turns(self, count: int) -> None:
        """Play so many turns. The nodes then still have to recover from the last."""
        self._is_pursuit = self._odds(PURSUIT_SHARES[min(count, 3)])
        self._rates = Rates(
            requests=self._pick((0.1, 0.4, 0.8)),
            disturbances=self._pick((0, 0, 0, 0.1, 0.3)),
            redeliveries=self._pick((0, 0, 0.15, 0.5)) * ("duplicate" in self._faults),
            restarts=self._pick((0, 0, 0, 0.3, 0.9)) * ("restart" in self._features),
            lags=self._pick((0, 0.3, 0.8)),
        )
        for number in range(count):
            if number and (self._has_had_enough() or len(self._run.made) > MOVES_ENOUGH):
                break
            step = self._run.paused if number == 0 and self._run.paused else self._choose_step()
            self._strike(step.node if step else self._requester())

    def _choose_step(self) -> Step | None:
        """Pause in a recovery, or in the work for new requests. Without a step, the turn hits a request itself."""
        if self._is_recovering:
            points = IN_A_PURSUIT if self._is_pursuit else IN_A_RECOVERY
            # Attempts that get equally far differ little, so the last point is less likely.
            self._point = self._weighted(points | {self._point: points.get(self._point, 0) / 3})
            if step := self._advance(self._point):
                return step
        self._is_recovering = False
        self._move_on()
        if self._is_recovering and (step := self._advance(self._pick(("any step", "none")))):
            return step  # the lost nodes are back, and catch up
        self._is_recovering = False
        if not self._is_pursuit and self._odds(RUSH_SHARE):
            self._rush()
        if not self._is_pursuit and self._odds(self._rates.lags):
            self._slow_down()
        if self._odds(0.45):
            return None
        self._ask_several(self._requester())
        return self._advance(self._weighted(AFTER_REQUESTS), is_brief=True)

    def _strike(self, node: str) -> None:
        """What a node does now reaches only some. Then the node is lost, or those, or both."""
        step, informed = self._paused_at(node), [node]
        witnesses = self._subset(self._others(node))
        if self._is_pursuit and self._odds(0.7):  # they can then all be lost
            witnesses = self._some(self._others(node), max(len(self._nodes()) - self._pick((2, 3)), 0) // 2)
        if step is None or self._odds(0.2 if self._is_pursuit else 0.6):
            self._confine(node, witnesses)
            if self._odds(self._rates.redeliveries):
                self._repeat_answers(node, witnesses)
            for witness in witnesses if self._odds(self._rates.restarts / 3) else ():
                self._reboot(witness, "store", tuple(self._others(witness)))
            if step is None or self._odds(self._rates.requests):
                self._ask_several(node)
            if step is None and self._odds(self._rates.redeliveries):
                self._redeliver(node)
            informed = self._spread(node, witnesses)
        elif self._odds(0.6):
            informed += self._informants(step) if self._odds(0.5) else witnesses
        victims = self._victims(informed)
        self._lose(victims)
        for victim in victims:
            if self._odds(2 * self._rates.redeliveries):
                self._repeat_answers(victim, victims)
            if self._odds(0.7 if victim == node else self._rates.requests / 2):
                self._ask(victim)
        if self._odds(self._rates.restarts):
            self._wait(self._pick((0, 1, 2)))
            others = self._others(*victims)
            for each in self._pick((victims, others, others, others, self._nodes(), self._subset(self._nodes()))):
                self._reboot(each)

    def _spread(self, node: str, witnesses: list[str]) -> list[str]:
        """Let the witnesses answer, decide or build on what they have heard. Return who knows, the best first."""
        informed = [node, *witnesses]
        how_long = self._weighted({"hops": 2 if self._is_pursuit else 4, "decision": 2, "round trips": 3})
        if how_long == "hops":
            self._wait(self._pick((1, 1, 2, 3)))
        elif how_long == "round trips":
            self._wait(3 * len(self._run.nodes))
        elif step := self._advance("decision", is_brief=True):
            informed.insert(0, step.node)
        if witnesses and self._odds(self._relay_share):
            if self._odds(0.3):
                self._confine(witnesses[0], self._subset(self._others(witnesses[0])))
            self._ask(witnesses[0])
            self._wait(self._pick((1, 1, 2, len(self._run.nodes))))
        return informed

    def _victims(self, informed: list[str]) -> list[str]:
        """Choose a minority, mostly of those who know most. Of an even number of nodes, it may be half."""
        informed = [*dict.fromkeys(informed)]
        room = max((len(self._nodes()) - self._odds(0.85)) // 2, 1)
        if self._settings.level == "views":  # the given views need no majority
            room = max(len(self._nodes()) - self._pick((1, 2, 2, 2)), 1)
        if self._is_pursuit or self._odds(0.6):
            return informed[: room if self._odds(0.9 if self._is_pursuit else 0.65) else 1]
        bystanders = self._some(self._others(*informed), self._pick((1, room)))
        return self._pick((bystanders, bystanders, informed[1:][:room], []))

    def _informants(self, step: Step) -> list[str]:
        return [self._run.steps[step.sent_in].node] if step.sent_in >= 0 else []

    def _subset(self, nodes: Sequence[str]) -> list[str]:
        """Choose any subset. The likeliest sizes are none, one, half, and all but one."""
        sizes = (0, 0, 1, 1, 1, (len(nodes) + 1) // 2, max(len(nodes) - 1, 0), self._chance.randint(0, len(nodes)))
        return self._some(nodes, self._pick(sizes))

    # -- Between the points ---------------------------------------------------------------------

    def _advance(self, point: Point, *, is_brief: bool = False) -> Step | None:
        """Let the nodes work up to such a point, if it comes, with requests and small faults on the way."""
        seen = Counter[Signature]()
        rounds: set[frozenset[str]] = set()
        left = self._pick(ORDINALS[point])
        interferences: list[Callable[[str], None]] = []
        pauses = 0

        def sees(step: Step, signature: Signature) -> bool:
            nonlocal left
            self._follow(step, signature)
            seen[signature] += 1
            if step.node not in self._lost:
                is_round = TO_SEVERAL in signature[1] and signature[1] not in rounds
                match point:
                    case "round":
                        left -= is_round
                    case "takeover":
                        left -= self._takes_over(step, signature)
                    case "decision":
                        left -= self._decides(step)
                    case "any step":
                        left -= seen[signature] == 1
                if TO_SEVERAL in signature[1]:
                    rounds.add(signature[1])
            if left and pauses < INTERFERENCES_MAX and seen[signature] <= 3:
                interferences.extend(self._interferences(step, signature, seen[signature]))
            if is_hit := bool(interferences) or not left:
                self.observed.aimed_at.append(signature)
            return is_hit

        while (step := self._let_work(sees, is_brief=is_brief)) and left:
            pauses += 1
            while interferences:
                interferences.pop(0)(step.node)
        if step and self._odds(self._rates.redeliveries):
            self._redeliver(step.node)
        return step

    def _interferences(self, step: Step, signature: Signature, times: int) -> list[Callable[[str], None]]:
        """Choose what happens at a step. Requests mostly meet a node that has just taken the lead, or a new view."""
        rates, outputs = self._rates, signature[1]
        worth = self._knowledge.worth(signature) / times
        is_beginning = self._is_recovering and (self._takes_over(step, signature) or "install" in outputs)
        odds: dict[Callable[[str], None], float] = {
            self._disturb: rates.disturbances * worth,
            self._redeliver: rates.redeliveries * worth * (2 if step.node in self._lost else 1),
            self._interrupt: rates.restarts * worth * (0.6 if "install" in outputs else 0.07),
            self._ask_amid_faults: rates.requests * (1 / times if is_beginning else worth / 5),
        }
        # A rare occasion must not be left to the rates.
        if times == 1 and self._knowledge.is_rare(signature):
            odds[self._disturb] += 0.3
            odds[self._interrupt] += 0.15 * ("restart" in self._features)
            odds[self._ask_a_receiver] = 0.3
        return [action for action, probability in odds.items() if self._odds(probability)]

    def _interrupt(self, node: str) -> None:
        self._reboot(node, *self._moment(node), self._pick((1, 1, 1, self._any_ms())))

    def _ask_a_receiver(self, node: str) -> None:
        step = self._paused_at(node)
        self._ask(self._pick((step and self._dests(step)) or [node]))

    def _rush(self) -> None:
        """Requests overlap, and many of their packets are lost, repeated or a little late. No timeout passes."""
        for _ in range(self._pick((2, 3, 4))):
            node = self._requester()
            for _ in range(2):
                self._disturb(node, self._pick(SHORT_MS[:4]))
            self._ask(node)
            self._wait(self._pick((0, 0, 1, 1, 2)))
            if self._odds(0.5):
                self._redeliver(self._any_node())

    def _slow_down(self) -> None:
        """Some links or nodes lag, so that the nodes see the next requests in different orders."""
        for _ in range(self._pick((1, 1, 2, 3))):
            source = self._requester()
            dest = self._pick(self._others(source) or [source])
            self._block(*self._pick(((source, dest), (source, dest), (dest, source), (ANY, dest))))

    def _requester(self) -> str:
        return self._head() if self._odds(0.45) else self._any_node()

    def _ask_several(self, node: str) -> None:
        """A node gets requests, or others do, which gives it something to answer or to order."""
        others = self._some(self._others(node), self._pick(self._other_requesters))
        for number, each in enumerate(others if others and self._odds(0.5) else [node, *others]):
            self._wait(self._pick((0, 0, 0, 1)) if number else 0)
            self._ask_amid_faults(each)

    def _ask_amid_faults(self, node: str) -> None:
        if not self._run.paused:
            if self._odds(2 * self._rates.disturbances):
                self._disturb(node)
            if self._odds(self._rates.restarts / 8):
                self._reboot(node, self._pick(("send", "store")), tuple(sorted(self._subset(self._others(node)))))
        self._ask(node)
