"""How the search chooses the moves of a run, while it watches the program.

Hypothesis draws a block of bytes for the run, and one for each of its *episodes*; they seed all choices. An episode is
a few actions in quick succession, after which the group settles. Each episode has only some kinds of actions (Groce et
al. 2012, Swarm Testing), so that those meet each other often.

Between two actions, the `Adversary` lets the program run until it takes a new kind of step, and stops it before the
outputs of that step take effect. The next fault then hits this step: some of its packets are held or lost, or its node
crashes. Later faults prefer the few nodes that know what the others have missed (Alvaro et al. 2015, Lineage-driven
Fault Injection). All this is recorded as ordinary moves, which repeat the run without the adversary.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Sequence
from random import Random
from typing import Any, Final, TypeVar

from vsync.conform.levels import JOINS_MAX, Settings
from vsync.conform.moves import (
    ANY,
    MS_MAX,
    Burst,
    Crash,
    Delay,
    Drop,
    Duplicate,
    Flush,
    Join,
    Leave,
    Lose,
    Moment,
    Move,
    Multicast,
    Partition,
    Reorder,
    Restart,
    Scenario,
    Settle,
    Suspect,
    Wait,
)
from vsync.conform.novelty import TO_SEVERAL, Knowledge, Observations, Signature, signature_of
from vsync.conform.protocol import HARNESS, Packet
from vsync.conform.run import Run, Step

T = TypeVar("T")

Draw = tuple[bytes, ...]
"""The block of a run, and those of its episodes."""
BLOCK_BYTES: Final = 8
EPISODES: Final = (3, 6)
ACTIONS: Final = (1, 2, 2, 3, 3, 4, 4, 5, 6)
SHORT_MS: Final = (1, 2, 3, 4, 5, 6, 8, 10)
DETECTION_MS: Final = (1, 1, 1, 2, 3, 5, 20)
BURSTS: Final = (20, 40, 40, 70, 70, 140, 140, 300, 300)
CONTINUED_SHARE: Final = 0.25
"""How many runs begin with the moves that have led an earlier one to a rare step."""
HISTORY_SHARE: Final = 0.25
"""How many of the others begin with multicasts and a change of the view."""
PROMISE_SHARE: Final = 0.2
"""With stable storage, how many episodes are about a promise that a restart must not break."""


class Adversary:
    """Makes the moves of one run.

    Attributes:
        beginning: The scenario to play first. Then call `continue_run`.
        observed: What the run has shown.
    """

    _run: Run

    def __init__(self, settings: Settings, features: Sequence[str], knowledge: Knowledge, draw: Draw) -> None:
        self._settings, self._knowledge, self._episodes = settings, knowledge, draw[1:]
        self._chance = Random(draw[0])
        self._features, self._faults = settings.used_features(features), settings.possible_faults(features)
        self._primitives: Sequence[Any] = settings.used_primitives(features)
        self._mix: Sequence[Any] = self._primitives
        self._timeouts_ms = knowledge.timeouts_ms()
        self._focus: list[str] = []  # the nodes that the latest faults were about
        self._previous: dict[str, Signature] = {}
        self._eagerness = 0.5
        self._keeps_majority = True
        self._is_quiet = False  # whether the episode is about changes of the view, and has few multicasts
        self._leader = "n1"  # the last node that a packet or timer has caused to send to several
        self.observed = Observations(expense=knowledge.affordable())
        self._expense = self.observed.expense  # until it is used
        sizes = (3, 3, 3, 3, 4, 4, 4, 5, 5, 5, 2) if settings.reaches("views") else (3, 3, 3, 3, 3, 4, 5, 5, 2)
        self.beginning = Scenario(settings.nodes or self._pick((2, 3, 3, 3, 4) if self._expense else sizes), ())
        self._has_history = False
        if not self._expense and self._odds(CONTINUED_SHARE) and (way := knowledge.rare_way(self._chance)):
            self.observed.origin, self.beginning = way
        elif not self._expense and settings.reaches("views") and self._odds(HISTORY_SHARE):
            self._has_history, self.beginning = True, Scenario(settings.nodes or self._pick((4, 4, 4, 5)), ())

    def continue_run(self, run: Run) -> None:
        """Play the episodes, and end with a multicast of each member, which shows damage that is still hidden."""
        self._run = run
        enough = len(run.steps) + self._knowledge.usual_steps
        for number, block in enumerate(self._episodes):
            self._chance = Random(block)
            if number and self._settings.reaches("state") and self._is_alive() and len(self._nodes()) < 3:
                run.make(Join())
            is_worth_it = len(self._nodes()) >= min(3, run.scenario.nodes) or self._odds(0.2)
            if self._is_alive() and is_worth_it and (number < 2 or len(run.steps) < enough):
                self._episode()
        if "restart" in self._features and self._odds(0.4):  # what is stored wrongly shows only after a restart
            for node in self._some(self._nodes(), self._pick((1, len(run.nodes), len(run.nodes)))):
                run.make(Restart(node))
            run.make(Settle())
        for node in run.active() if self._is_alive() else ():
            self._multicast(node)
            if not self._settings.concurrent:
                run.make(Settle())

    def _is_alive(self) -> bool:
        return self._run.was_progress_due and not self._run.stuck

    # -- Episodes -------------------------------------------------------------------------------

    def _episode(self) -> None:
        everything = self._primitives
        mixes: list[Sequence[Any]] = [*((each,) for each in everything), everything[:2], everything, everything]
        self._mix = self._pick(mixes)
        self._eagerness = self._pick((0.3, 0.45, 0.6))
        self._keeps_majority = self._odds(0.9)
        self._focus = []
        if "restart" in self._features and not self._expense and self._odds(PROMISE_SHARE):
            self._contest_a_promise()
            return
        has_failures = bool({"crash", "suspicion"} & {*self._faults})
        self._is_quiet = self._settings.reaches("membership") and has_failures and self._odds(0.5)
        self._is_quiet &= not (self._expense or self._has_history)
        busy = 0 if self._is_quiet else self._pick((0, 0, 0.5))
        actions = self._actions()
        swarm = {action: weight for action, weight in actions.items() if self._odds(0.5)} or actions
        if self._has_history:
            self._make_history()
        if self._expense or self._has_history:
            self._has_history = False
            self._withhold()
        for left in reversed(range(self._pick(ACTIONS))):
            if not self._nodes():
                break
            if not self._run.paused and self._odds(0.9 if self._is_quiet else 0.35):
                self._stir()
                self._pass_time()
            self._chance.choices([*swarm], [*swarm.values()])[0]()
            if left:
                self._pass_time()
            if self._odds(busy):
                self._request()
        if self._is_quiet and self._odds(0.4):
            self._silence_the_first()
        self._watch(Settle(), eagerness=0)

    def _make_history(self) -> None:
        """Fill a view with messages, and change it. What the nodes keep of it may spoil the next one."""
        for node in self._run.active():
            self._multicast(node, self._pick((1, 1, 2, 4)))
        self._watch(Wait(self._lasting_ms()), eagerness=0)
        self._make_one_of(Crash(self._pick(self._nodes())), Crash(self._nodes()[-1]), Join())
        self._watch(Settle(), eagerness=self._pick((0, 0, 0.2)))

    def _contest_a_promise(self) -> None:
        """A stored proposal reaches a bare majority, which restarts before it hears a rival. Then all multicast."""
        run = self._run
        self._request()
        run.watch(Settle(), lambda step: "store" in step.moments and len(self._dests(step)) > 1)
        if (step := run.paused) and self._odds(0.7):
            for rival in self._dests(step):
                run.make(Delay(rival, ANY, 2 * SHORT_MS[-1]))
        self._narrow_quorum(must_restart=True)
        for node in run.active():
            self._multicast(node)
        self._watch(Settle(), eagerness=0)

    def _stir(self) -> None:
        """Give the group something to do."""
        reaches = self._settings.reaches
        changes = [self._fail] * reaches("views") + [self._join] * reaches("state")
        changes += [self._suspect, self._suspect, self._separate, self._separate] * self._is_quiet
        self._pick(changes if self._is_quiet else [self._request, self._request, *changes])()

    def _actions(self) -> dict[Callable[[], None], int]:
        """Return the actions that this test allows, with their weights."""
        faults, reaches = {*self._faults}, self._settings.reaches
        blocks = bool(faults & {"delay", "loss"})
        quiet = self._is_quiet
        has_quorums = reaches("membership") or ("crash" in faults and not reaches("views"))
        weights = {
            self._request: 1 if quiet else 2,
            self._withhold: 5 * blocks,
            self._cut: 3 * blocks,
            self._narrow_quorum: (3 if reaches("views") else 6) * (blocks and has_quorums),
            self._silence_the_first: 2 * ("crash" in faults),
            self._disturb: (1 if quiet else 3) * bool(faults & {"loss", "reorder", "duplicate"}),
            self._separate: 2 * blocks,
            self._partition: (5 if quiet else 2) * ("partition" in faults),
            self._fail: (5 if quiet else 4) * bool(faults & {"crash", "suspicion"}),
            self._restart: 3 * ("restart" in self._features and "crash" in faults),
            self._suspect: 2 * ("suspicion" in faults and reaches("membership")),
            self._inform_late: 1 * ("delay" in faults and reaches("views")),
            self._join: 2 * reaches("state"),
            self._leave: 1 * ("leave" in self._features),
            self._flush: 1 * ("flush" in self._features and not quiet),
        }
        return {action: weight for action, weight in weights.items() if weight}

    # -- Watching the program -------------------------------------------------------------------

    def _pass_time(self) -> None:
        """Let time pass up to the next action: mostly up to a new kind of step, or else none or a little."""
        choice = self._chance.random()
        if choice < 0.65 or (self._is_quiet and choice > 0.88):
            if not self._watch(Settle(), self._eagerness) and self._odds(0.2):
                self._watch(Wait(self._lasting_ms()), self._eagerness)
        elif choice < 0.8:
            self._watch(Wait(self._pick(SHORT_MS)), eagerness=0)
        elif choice < 0.84:
            self._watch(Wait(max(1, self._lasting_ms() // 2)), eagerness=0)

    def _watch(self, move: Wait | Settle, eagerness: float) -> bool:
        """Let time pass, and perhaps stop at a step whose signature is new since then. Return whether it did."""
        run, knowledge, seen = self._run, self._knowledge, Counter[Signature]()
        news_ms = run.now_ms

        def is_target(step: Step) -> bool:
            nonlocal news_ms
            if (signature := signature_of(step)) is None:
                return False
            seen[signature] += 1
            self._note(signature)
            if previous := self._previous.get(step.node):
                self._note((previous[1], signature[1]))
            self._previous[step.node] = signature
            if TO_SEVERAL in signature[1] and not signature[0].startswith("multicast"):
                self._leader = step.node
            if seen[signature] == 1:
                if signature[0].startswith("timer"):
                    self.observed.silences.setdefault(signature, step.at_ms - news_ms)
                news_ms = step.at_ms
            elif seen[signature] > len(run.nodes):
                return False
            if not eagerness:
                return False
            if is_hit := self._odds(eagerness * knowledge.worth(signature) * (1 if seen[signature] == 1 else 0.15)):
                self.observed.aimed_at.append(signature)
            return is_hit

        return run.watch(move, is_target)

    def _note(self, behaviour: Hashable) -> None:
        if behaviour not in self.observed.behaviours:
            way = self._run.way_here() if self._knowledge.wants_way(behaviour, len(self._run.steps)) else None
            self.observed.behaviours[behaviour] = None if way is None else (way, len(self._run.steps))

    # -- Requests -------------------------------------------------------------------------------

    def _request(self) -> None:
        """One or several members multicast at once."""
        for node in self._some(self._run.active(), self._pick((1, 1, 1, 2, 2, 3))):
            self._multicast(node, self._pick((1, 1, 1, 1, 1, 1, 2, 2, 3, 8)))

    def _multicast(self, node: str, count: int = 1) -> None:
        primitive = self._pick(self._mix)
        if self._expense == "burst" and node in self._run.active():
            count, self._expense = self._pick(BURSTS), ""
        self._run.make(Burst(node, count, primitive) if count > 1 else Multicast(node, primitive))

    def _join(self) -> None:
        """Nodes join. One of them may be slow, and if they outnumber the members, those may all crash."""
        members = self._run.active()
        for _ in range(self._pick((1, 1, 1, 2, 2, JOINS_MAX))):
            joiner = f"n{len(self._run.nodes) + 1}"
            if "delay" in self._faults and self._odds(0.3):
                other = self._pick([ANY, *members])
                self._block(*self._pick(((joiner, other), (other, joiner))))
            self._run.make(Join())
        self._focus = [*members[:1], *self._nodes()[-2:]]
        if len(self._nodes()) > 2 * len(members) and self._odds(0.7):
            self._watch(Wait(self._pick(range(6, 16))), eagerness=0)
            for member in members:
                if self._odds(0.5):
                    self._block(*self._pick(((member, self._pick(self._nodes())), (ANY, member))))
            self._pass_time()
            for member in members:
                self._run.make(Crash(member))

    def _leave(self) -> None:
        node = self._node()
        if self._odds(0.5):
            self._multicast(node)
        self._run.make(Leave(node))

    def _flush(self) -> None:
        self._multicast(node := self._node())
        self._run.make(Flush(node))

    # -- Faults of the network ------------------------------------------------------------------

    def _cut(self) -> None:
        """Some nodes miss what one sends from this step on."""
        sender, dests = self._target()
        missing = self._some(dests, self._pick((1, 1, len(dests) - 1, len(dests) - 1, len(dests))) or 1)
        witnesses = [name for name in dests if name not in missing]
        ms = self._lasting_ms() if self._expense or self._odds(0.7) else None
        is_one_packet = "loss" in self._faults and not self._expense and self._odds(0.2)
        for dest in missing:
            if is_one_packet:
                self._run.make(Drop(sender, dest))
            else:
                self._block(sender, dest, ms if self._odds(0.8) else None)
        if witnesses and self._odds(0.2):
            self._run.make(Delay(sender, self._pick(witnesses), self._pick(SHORT_MS)))
        self._focus = [sender, *self._some(witnesses, 1)]
        self._provoke(sender)

    def _withhold(self) -> None:
        """Some nodes miss a step. The others build on it, and then those who know of it may fail."""
        has_burst = self._expense == "burst"
        self._cut()
        sender, witness = self._focus[0], self._focus[-1]
        if has_burst and self._odds(0.7):
            self._watch(Wait(self._pick((5, 15, max(1, self._timeouts_ms[0] // 2)))), eagerness=0)
        if self._odds(0.35) and not self._is_quiet:
            self._watch(Wait(self._pick(SHORT_MS[:4])), eagerness=0)
            if self._odds(0.3):
                self._cut()
            self._multicast(witness)
        if not {"crash", "suspicion"} & {*self._faults}:
            return
        for victim in self._pick(([sender], [sender], [sender, witness], [sender, witness], [witness], [])):
            if self._odds(0.7):
                self._watch(Wait(self._pick((2, 4, 8, self._lasting_ms()))), 0.5)
            self._fail(victim, is_witness=victim != sender)

    def _narrow_quorum(self, *, must_restart: bool = False) -> None:
        """A step reaches a bare majority, or one node less. Then its sender is silent, and the others take over."""
        sender, _ = self._target()
        others, ms = [name for name in self._nodes() if name != sender], self._lasting_ms(self._timeouts_ms[-1])
        is_short = not must_restart and self._odds(0.5 if len(self._nodes()) > 4 else 0.25)
        witnesses = self._some(others, max(len(self._nodes()) // 2 - is_short, 0))
        for dest in others:
            if dest not in witnesses:
                self._block(sender, dest, ms)
        self._focus = [sender, *witnesses]
        forgets = self._pick(("now" if must_restart else "", "now", "now", "store"))
        for witness in witnesses if forgets == "store" else ():
            self._run.make(Restart(witness, "store", (sender,), self._pick(SHORT_MS)))
        self._provoke(sender)
        self._watch(Wait(self._pick((1, 1, 1, 2, 3))), eagerness=0)
        if self._odds(0.2 if is_short else 0.85):
            self._block(sender, ANY, ms)
            self._run.make(Suspect(sender, ms))
        else:
            self._run.make(Partition(tuple(sorted(self._focus)), ms, "suspicion" in self._faults))
        for witness in witnesses if forgets == "now" else ():
            self._run.make(Restart(witness, ms=self._pick(SHORT_MS)))

    def _disturb(self) -> None:
        """One packet is lost, late or duplicated, at one node or at all but one."""
        sender, dests = self._target()
        for dest in self._some(dests, self._pick((1, 1, len(dests) - 1)) or 1):
            ms = self._any_ms()
            self._make_one_of(Drop(sender, dest), Reorder(sender, dest, ms), Duplicate(sender, dest, ms))
        self._focus = [sender]
        self._provoke(sender)

    def _separate(self) -> None:
        """The link between two nodes fails both ways, so each may think that it must take over from the other."""
        if len(pair := self._nodes()[:2] if self._odds(0.5) else self._some(self._nodes(), 2)) < 2:
            return
        ms, is_noticed = self._lasting_ms(), self._settings.reaches("membership") and self._odds(0.8)
        for one, other in (pair, pair[::-1]):
            self._block(one, other, ms)
        for one, other in self._some([pair, pair[::-1]], 2) if is_noticed else ():
            self._run.make(Suspect(one, ms, other))
            if self._odds(0.3):
                self._watch(Wait(self._pick(SHORT_MS[:3])), eagerness=0)
        self._focus = pair
        if not is_noticed:
            self._provoke(self._pick(pair))

    def _partition(self) -> None:
        sender, dests = self._target()
        side = tuple(sorted({sender, *self._some(dests, self._pick((0, 1, 1)) if len(self._nodes()) > 3 else 0)}))
        is_noticed = "suspicion" in self._faults and self._odds(0.9 if self._is_quiet else 0.6)
        self._run.make(Partition(side, self._lasting_ms() if self._odds(0.8) else self._any_ms(), is_noticed))
        self._focus = [*side]
        self._provoke(sender)

    def _block(self, source: str, dest: str, ms: int | None = None) -> None:
        ms = ms or self._any_ms()
        is_long = ms > 10 * self._timeouts_ms[-1]  # all retransmissions would arrive at the end of a delay
        may_delay = not is_long or "loss" not in self._faults
        self._make_one_of(Lose(source, dest, ms), *[Delay(source, dest, ms)] * may_delay)

    def _provoke(self, sender: str) -> None:
        """See to it that a fault has packets to act on."""
        if self._expense == "burst" or not (self._run.paused or self._is_quiet):
            others = self._some(self._run.active(), self._pick((0, 0, 1, 1, 2)))
            for node in dict.fromkeys([sender] * (not others or self._odds(0.6)) + others):
                self._multicast(node, self._pick((1, 1, 1, 1, 2, 3)))

    def _inform_late(self) -> None:
        self._run.make(Delay(HARNESS, self._pick(self._nodes()), self._any_ms()))
        self._fail()

    # -- Failures of nodes ----------------------------------------------------------------------

    def _fail(self, node: str = "", *, is_witness: bool = False) -> None:
        """A node crashes, or the others lose it in another way."""
        node = node or self._node()
        kinds = ["crash", "crash", "mute"] if self._has_spare() else ["mute"]
        if "restart" in self._features:
            kinds = ["restart"] * 4 + ["crash"] if is_witness else ["restart", "crash", "mute", "mute"]
        match self._pick(kinds):
            case "restart":
                self._restart(node)
            case "crash" if "crash" in self._faults:
                crash = Crash(node, *self._moment(node), self._pick(DETECTION_MS))
                for dest in crash.reaching if self._odds(0.5) else ():  # its last packets arrive during the recovery
                    self._run.make(Delay(node, dest, crash.ms + self._pick(SHORT_MS[:4])))
                self._run.make(crash)
                if crash.when in ("send", "deliver") and not (self._run.paused or self._is_quiet):
                    self._multicast(node if crash.when == "send" else self._node())
                elif not self._settings.reaches("views") and self._odds(0.7):
                    self._request()
            case _:
                ms = self._lasting_ms()
                if self._odds(0.7) or not self._settings.reaches("views"):
                    self._block(node, ANY, ms)
                self._run.make(Suspect(node, ms))

    def _silence_the_first(self) -> None:
        """The first node that installs a view or delivers a message tells nobody, so the others must agree unaided."""
        run, moment = self._run, "install" if self._is_quiet else "deliver"
        if not run.paused and not self._is_quiet:
            self._request()
        if not (run.paused and moment in run.paused.moments):
            run.watch(Settle(), lambda step: moment in step.moments)
        if step := run.paused:
            self._focus, ms = [step.node], self._lasting_ms()
            if self._has_spare() and self._odds(0.6):
                run.make(Crash(step.node, "install" if self._is_quiet else "deliver"))
            else:
                self._block(step.node, ANY, ms)
                run.make(Suspect(step.node, ms))

    def _restart(self, node: str = "") -> None:
        """A node restarts, or sometimes several or all."""
        nodes = [node or self._node()]
        if not node and self._odds(0.15):
            nodes = self._some(self._nodes(), self._pick((2, len(self._nodes()))))
        if has_straggler := self._odds(0.2):  # a packet from before the restart arrives after those that follow it
            self._run.make(Reorder(nodes[0], ANY, self._lasting_ms()))
            self._multicast(nodes[0])
        for each in nodes:
            self._run.make(Restart(each, *self._moment(each), self._pick((*SHORT_MS[:4], self._lasting_ms()))))
        self._focus = nodes
        if has_straggler or self._odds(0.4):
            self._watch(Wait(self._pick(SHORT_MS[3:])), eagerness=0)
            self._multicast(nodes[0])

    def _suspect(self) -> None:
        """One node wrongly suspects another, perhaps only for a moment."""
        node = self._node()
        if others := [name for name in self._nodes() if name != node]:
            self._focus = [node, others[0] if self._odds(0.5) else self._pick(others)]
            self._run.make(Suspect(node, self._any_ms(), self._focus[1]))

    def _moment(self, node: str) -> tuple[Moment, tuple[str, ...]]:
        """Choose when a node crashes, and whom its last packets reach."""
        step = self._run.paused
        if step and step.node == node:
            moments: Sequence[Any] = [*sorted(step.moments) * 2, "now"]
            dests = self._dests(step)
        else:
            later = ("install",) * self._settings.reaches("views") + ("store",) * ("restart" in self._features)
            moments, dests = (
                ("now",) * 4 + ("send", "send", "send", "deliver", *later),
                [n for n in self._nodes() if n != node],
            )
        if (when := self._pick(moments)) == "now":
            return when, ()
        count = len(dests) if when == "store" else self._pick((0, 1, 1, 1, max(len(dests) - 1, 0)))
        return when, tuple(sorted(self._some(dests, count)))

    def _has_spare(self) -> bool:
        """Whether a majority would remain after another crash, or need not."""
        members = self._run.application.in_group()
        if not (self._keeps_majority and self._settings.reaches("membership") and members):
            return True
        return 2 * (len(members) - 1) > max(len(member.view.members) for member in members if member.view)

    # -- Choices --------------------------------------------------------------------------------

    def _nodes(self) -> list[str]:
        return self._run.application.running()

    def _node(self) -> str:
        """Choose a node: that of the step, one that earlier faults were about, or any, with a bias for a leader."""
        nodes, step = self._nodes() or [*self._run.nodes], self._run.paused
        if step and self._odds(0.6):
            return step.node
        focus = [name for name in self._focus if name in nodes]
        return self._pick(
            focus if focus and self._odds(0.6) else [nodes[0], *[self._leader] * (self._leader in nodes), *nodes]
        )

    def _target(self) -> tuple[str, list[str]]:
        """Choose a sender, mostly that of the step, and return it with those to whom it sends."""
        step = self._run.paused
        if step and self._odds(0.85) and (dests := self._dests(step)):
            return step.node, dests
        sender = self._node()
        return sender, [name for name in self._nodes() if name != sender] or [ANY]

    def _dests(self, step: Step) -> list[str]:
        dests = {each.dest for each in step.outputs if type(each) is Packet}
        return [name for name in self._nodes() if name in dests and name != step.node]

    def _lasting_ms(self, timeout_ms: int = 0) -> int:
        """Choose a time that outlasts one of the program's timeouts; once in a while, up to the patience."""
        longest_ms = min(self._settings.patience_ms, MS_MAX)
        if self._expense == "long fault":
            self._expense = ""
            if "loss" not in self._faults:  # each retransmission will arrive, and take a step
                longest_ms = min(longest_ms, 50 * self._timeouts_ms[-1])
            return max(1, longest_ms // self._pick((1, 1, 2, 4)))
        slowest = [] if self._settings.reaches("views") else self._timeouts_ms[-1:] * 2  # it may detect failures
        timeout_ms = timeout_ms or self._pick([*self._timeouts_ms, *slowest])
        return min(int(timeout_ms * self._pick((1.5, 2, 3))), longest_ms)

    def _any_ms(self) -> int:
        return self._pick(SHORT_MS) if self._odds(0.5) else self._lasting_ms()

    def _make_one_of(self, *moves: Move) -> None:
        if possible := [move for move in moves if self._run.allows(move)]:
            self._run.make(self._pick(possible))

    def _pick(self, options: Sequence[T]) -> T:
        return self._chance.choice(options)

    def _some(self, options: Sequence[T], count: int) -> list[T]:
        return self._chance.sample(options, min(count, len(options)))

    def _odds(self, probability: float) -> bool:
        return self._chance.random() < probability
