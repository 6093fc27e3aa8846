"""The general search, for logs and groups alike: a few *turns*, each of which leaves work half done.

A turn lets the program run up to one step, and lets the packets of that step reach only some nodes, the *witnesses*. It
then *loses* some of the nodes that know of the step, by crashing them or cutting them off. The other nodes have to
recover, and the next turn hits that recovery, or the work after it. Figure 8 of the Raft paper is three such turns. A
sequencer that fails together with the only member that has heard it is one turn.

Most bugs need only a few well-placed faults, so a turn chooses one step, as PCT chooses its change points (Burckhardt
et al. 2010). It counts kinds of steps rather than steps, because otherwise nearly every fault would hit a heartbeat.
Requests and small faults come between the chosen steps. Each episode leaves out some kinds of them altogether, since
one kind may undo what another has prepared (Groce et al. 2012, Swarm Testing).

Nothing here knows a protocol. A subclass defines what a request is, how nodes are lost, and when they have recovered.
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
"""The kind of step at which a turn pauses the run to inject its faults.

A *round* is a new kind of step that sends to several nodes. In a *takeover*, a node has won its votes and acts on them.
In a *decision*, a node tells its user something that it cannot take back.
"""
IN_A_RECOVERY: Final[dict[Point, float]] = {"round": 2.5, "takeover": 2, "decision": 2, "any step": 1, "none": 3}
IN_A_PURSUIT: Final[dict[Point, float]] = {"round": 1.5, "takeover": 4, "decision": 3.5}
PURSUIT_SHARES: Final = {1: 0, 2: 0.3, 3: 0.6}
"""The share of episodes that are a *pursuit*, by the episode's number of turns.

In a pursuit, each turn crashes or cuts off the node that has got furthest. Independent choices would seldom do that
three times in a row.
"""
AFTER_REQUESTS: Final[dict[Point, float]] = {"round": 2, "decision": 4, "any step": 1.5}
ORDINALS: Final[dict[Point, Sequence[int]]] = {
    "round": (1, 1, 2, 2, 3),
    "takeover": (1,),
    "decision": (1, 1, 1, 1, 1, 2, 3),
    "any step": range(1, 8),
    "none": (1,),
}
"""For each kind of step, the choices of which occurrence a turn pauses at: the first, the second and so on."""
RUSH_SHARE: Final = 0.15
INTERFERENCES_MAX: Final = 6
"""The most steps that get a request or a small fault while the search waits for the step at which a turn pauses."""
MOVES_ENOUGH: Final = 200

Sees = Callable[[Step, Signature], bool]


@attrs.frozen(kw_only=True)
class Rates:
    """The probabilities with which an episode adds requests and each kind of small fault."""

    requests: float = 0
    disturbances: float = 0
    redeliveries: float = 0
    restarts: float = 0
    lags: float = 0


class Turns(Faults):
    """The methods with which an adversary plays *turns*. This is a base class of adversaries.

    A turn interrupts the work of a node, and makes the other nodes recover from that.
    """

    _other_requesters: Sequence[int]  # how many more nodes get requests at the same time
    _relay_share: float  # how often a witness gets a request, which then depends on what few nodes know
    _rates = Rates()
    _point: Point = "any step"  # the kind of step that the latest turn in a recovery aimed at
    _lost: Sequence[str] = ()  # the victims of the latest turn, while they are away
    _is_recovering = _is_pursuit = False

    # -- What a level adds ----------------------------------------------------------------------

    @abstractmethod
    def _ask(self, node: str) -> None:
        """Give a node one or a few requests, of the kinds that this episode has."""

    @abstractmethod
    def _takes_over(self, step: Step, signature: Signature) -> bool:
        """Return whether a step looks like a takeover, in which a node has won its votes and begins to lead."""

    @abstractmethod
    def _decides(self, step: Step) -> bool:
        """Return whether a step tells the node's user something irrevocable, such as a delivery."""

    @abstractmethod
    def _let_work(self, sees: Sees, *, is_brief: bool) -> Step | None:
        """Let the nodes run until they have finished their work, or with ``is_brief`` only for a few round trips.

        If ``sees`` returns True for a step, pause there and return the step. Otherwise return None.
        """

    @abstractmethod
    def _confine(self, node: str, witnesses: Sequence[str]) -> None:
        """Add faults so that, for a while, the packets of ``node`` reach only the nodes in ``witnesses``."""

    @abstractmethod
    def _lose(self, victims: Sequence[str]) -> None:
        """Crash or cut off the nodes in ``victims``, so that the other nodes have to manage without them.

        Nodes that were cut off earlier are reconnected, if that is possible.
        """

    @abstractmethod
    def _move_on(self) -> None:
        """Give the nodes new work after a recovery, so that they build on any mistake that the recovery has made."""

    @abstractmethod
    def _has_had_enough(self) -> bool:
        """Return whether to stop adding faults to this run, for example because it has failed or is long enough."""

    # -- Turns ----------------------------------------------------------------------------------

    def _take_turns(self, count: int) -> None:
        """Play up to ``count`` turns, each of which interrupts one step and then crashes or cuts off some nodes.

        When this returns, the nodes have not yet recovered from the last turn.
        """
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
        """Run the program up to the step that the next faults will hit, pause there, and return the step.

        If a recovery is in progress, the step may belong to that recovery. Otherwise the recovery is allowed to finish,
        and the step belongs to the work that follows, usually for new requests. None means that no step was chosen, and
        that the faults should hit a new request instead.
        """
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
        """Let the current packets of ``node`` reach only some nodes, and then crash or cut off some nodes.

        These are the faults of one turn. The nodes that fail are usually ``node`` itself, the nodes that heard it, or
        both.
        """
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
        """Let a little time pass, so that the receivers of a node's packets can act on them.

        ``node`` is the sender, and ``witnesses`` are the receivers. Return the nodes that know of the packets,
        beginning with the node that has got furthest.
        """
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
        """Choose the nodes to crash or cut off, preferring the nodes that know most about the interrupted step.

        ``informed`` lists the nodes that know of the step, best informed first. The result is normally a minority, but
        may be exactly half of the nodes. At the level `views`, it may be more.
        """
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
        """Return a random subset of ``nodes``. The likeliest sizes are none, one, half, and all but one."""
        sizes = (0, 0, 1, 1, 1, (len(nodes) + 1) // 2, max(len(nodes) - 1, 0), self._chance.randint(0, len(nodes)))
        return self._some(nodes, self._pick(sizes))

    # -- Between the points ---------------------------------------------------------------------

    def _advance(self, point: Point, *, is_brief: bool = False) -> Step | None:
        """Run the program until it takes a step of the kind ``point``, and pause there.

        Return the step, or None if none came.

        Requests and small faults are added at random along the way. With ``is_brief``, the wait lasts only a few round
        trips.
        """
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
        """Choose at random which small faults and requests to add at a step, and return them as functions of the node.

        ``times`` says how often this kind of step has occurred, and repetitions are less likely to be hit. Requests
        mostly go to a node that has just become the leader or installed a view.
        """
        rates, outputs = self._rates, signature[1]
        worth = self._knowledge.worth(signature) / times
        is_beginning = self._is_recovering and (self._takes_over(step, signature) or "install" in outputs)
        odds: dict[Callable[[str], None], float] = {
            self._disturb: rates.disturbances * worth,
            self._redeliver: rates.redeliveries * worth * (2 if step.node in self._lost else 1),
            self._interrupt: rates.restarts * worth * (0.6 if "install" in outputs else 0.07),
            self._ask_amid_faults: rates.requests * (1 / times if is_beginning else worth / 5),
        }
        # A rare kind of step gets extra faults, even if this episode's rates are low.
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
        """Make several overlapping requests, and lose, duplicate or briefly delay many of their packets.

        All this happens within a few milliseconds, so that no timeout of the program expires.
        """
        for _ in range(self._pick((2, 3, 4))):
            node = self._requester()
            for _ in range(2):
                self._disturb(node, self._pick(SHORT_MS[:4]))
            self._ask(node)
            self._wait(self._pick((0, 0, 1, 1, 2)))
            if self._odds(0.5):
                self._redeliver(self._any_node())

    def _slow_down(self) -> None:
        """Block a few random links for a while, so that the nodes see the next requests in different orders."""
        for _ in range(self._pick((1, 1, 2, 3))):
            source = self._requester()
            dest = self._pick(self._others(source) or [source])
            self._block(*self._pick(((source, dest), (source, dest), (dest, source), (ANY, dest))))

    def _requester(self) -> str:
        return self._head() if self._odds(0.45) else self._any_node()

    def _ask_several(self, node: str) -> None:
        """Give requests to ``node``, to a few other nodes, or to both, at about the same time.

        Requests at other nodes give ``node`` something to answer or to put in order.
        """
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
