"""Exercises in code: a student's function takes the place of a decision of the real machines, or that of a checker.

Each has a file in `tasks/` to fill in. `grading` runs them.

Spec: CbcastLists (Deliverable), Abcast (NextByNumber), SiteViews (Enough), Flush (Forward, MayInstall). Paper: 3.1.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from copy import deepcopy
from itertools import permutations, product
from pathlib import Path
from typing import Any, Final

import attrs
from msgspec.structs import replace

from vsync.check.show.mechanism import Packet
from vsync.effects import Send
from vsync.learn.facts import causes_in, views_of
from vsync.learn.mistakes import remember_each_delivery
from vsync.learn.run import LessonRun, Setting
from vsync.learn.schedules import violated_in
from vsync.learn.world import name_of
from vsync.messages import Flush, Message, MessageBatch, ProcessMessage
from vsync.protocols.abcast import AbcastMachine
from vsync.protocols.cbcast_lists import CbcastListsMachine
from vsync.protocols.flush import FlushMachine
from vsync.protocols.site_views import agreement
from vsync.sim.mutants.planting import Planting
from vsync.site.indexed_multicast import IndexedMulticast
from vsync.types import Address, MessageId

Function = Callable[..., Any]


@attrs.frozen(kw_only=True)
class Exercise:
    """A function to write. It is tried on the schedules that win the ``labs``, and on random ``runs`` of a setting.

    Either it is planted in the protocols, and must keep all guarantees but those that are ``exempt``. Or it checks
    runs, and ``find_error`` says how it is wrong about one; then it ``may_miss`` some mutants.
    ``find_waste`` has a schedule, and what says whether a planted function does more in that run than it must.
    """

    name: str
    function: str
    setting: Setting
    labs: tuple[int, ...]
    schedules: tuple[str, ...] = ()
    five_site_schedules: tuple[str, ...] = ()
    runs: int = 200
    plant: Callable[[Function, Planting], None] | None = None
    exempt: tuple[str, ...] = ()
    find_error: Callable[[Function, LessonRun], str] | None = None
    may_miss: int = 0
    find_waste: tuple[str, Callable[[LessonRun], str]] | None = None

    @property
    def task(self) -> str:
        """The file to fill in."""
        return (Path(__file__).parent / "tasks" / f"{self.name}.txt").read_text(encoding="utf-8")


def _causal(deliverable: Function, plant: Planting) -> None:
    done, begin = remember_each_delivery(plant), CbcastListsMachine.begin
    stamps: dict[MessageId, dict[str, int]] = {}

    def vector(site: Address) -> dict[str, int]:
        return dict.fromkeys("ABC", 0) | Counter(name_of(id.sender) for id in done[site])

    def beginning(self: CbcastListsMachine, n: int, *rest: Any, **named: Any) -> Any:
        done[self.who].add(MessageId(self.who, n))
        stamps[MessageId(self.who, n)] = vector(self.who)
        return begin(self, n, *rest, **named)

    def decides(self: CbcastListsMachine, m: Message) -> bool:
        return not self.has_delivered(m.id) and deliverable(name_of(m.id.sender), dict(stamps[m.id]), vector(self.who))

    plant.setattr(CbcastListsMachine, "begin", beginning)
    plant.setattr(CbcastListsMachine, "deliverable", decides)


def _fifo(deliverable: Function, plant: Planting) -> None:
    _causal(lambda sender, stamp, delivered: deliverable(stamp[sender], delivered[sender]), plant)


def _name_in_pictures(m: Message) -> str:
    """Return the text of a message, or the texts of a batch, which is ordered as one."""
    multicasts = m.payload.messages if isinstance(m.payload, MessageBatch) else [m.payload]
    return "+".join(each.payload.text for each in multicasts if isinstance(each, ProcessMessage))


def _total(next_to_deliver: Function, plant: Planting) -> None:
    def chosen(self: AbcastMachine) -> Message | None:
        held = {_name_in_pictures(m): m for m in self.received.values() if not self.has_delivered(m.id)}
        waiting = [
            (m.stamp.number or self.proposed(m.id, self.who), name, m.stamp.number > 0) for name, m in held.items()
        ]
        waiting = [each for each in waiting if each[0]]
        name = next_to_deliver(waiting) if waiting else None
        if name is not None and name not in [*held]:
            raise ValueError(f"{name!r} is not a waiting message: return the name of one, or None")
        return held[name] if name and self.deliverable(held[name]) else None

    plant.setattr(AbcastMachine, "next_by_number", chosen)
    plant.setattr(IndexedMulticast, "next_action", AbcastMachine.next_action)


def _majority(enough: Function, plant: Planting) -> None:
    plant.setattr(agreement, "majority", lambda part, whole: enough(len({*part} & {*whole}), len(whole)))


def _forward(passes_on: Function, plant: Planting) -> None:
    forward = FlushMachine.forward

    def forwarding(self: FlushMachine, view: Any, continuing: tuple[Address, ...]) -> Any:
        def chosen(packet: Flush) -> Flush:
            me, stay = name_of(self.who), {*map(name_of, continuing)}
            return replace(
                packet, unstable=tuple(m for m in packet.unstable if passes_on(me, name_of(m.id.sender), stay))
            )

        effects = forward(self, view, continuing)
        return [
            replace(e, packet=chosen(e.packet)) if isinstance(e, Send) and isinstance(e.packet, Flush) else e
            for e in effects
        ]

    plant.setattr(FlushMachine, "forward", forwarding)


def _needless_copy(run: LessonRun) -> str:
    """Return a complaint if a flush has forwarded a message, or "" if none has.

    This is for runs in which no sender fails, so that forwarding is never needed.
    """
    assert run.narrator is not None
    for step in run.narrator.mechanism.entries:
        if isinstance(step, Packet) and step.topic == "flush" and step.has_message:
            return f"it passes on too much: {step.source} sends {step.to} a message that {step.to} gets in any case"
    return ""


def _install(may_install: Function, plant: Planting) -> None:
    def decides(self: FlushMachine, k: int) -> Any:
        heard = ({name_of(q) for q, view in marks if view == k} for marks in (self.flushes, self.readies))
        return may_install({*map(name_of, self.continuing(k))}, *heard)

    plant.setattr(FlushMachine, "has_readies", decides)


def _clocks(happened_before: Function, run: LessonRun) -> str:
    causes, senders = causes_in(run), {e["message"]: e["process"] for e in run.events if e["event"] == "multicast"}
    stamps = {m: dict.fromkeys("ABC", 0) | Counter(senders[each] for each in {m, *causes[m]}) for m in causes}
    for one, other in product(causes, causes):
        if (said := bool(happened_before(dict(stamps[one]), dict(stamps[other])))) != (one in causes[other]):
            return (
                f"For {one} = {stamps[one]} and {other} = {stamps[other]} it says {said}. The run shows the opposite."
            )
    return ""


def _views(agree: Function, run: LessonRun) -> str:
    pairs = permutations(views_of(run).values(), 2)
    # The function gets copies, since it may change its arguments.
    return _disagreement(all(agree(deepcopy(a), deepcopy(b)) for a, b in pairs), run)


def _guarantees(holds: Function, run: LessonRun) -> str:
    return _disagreement(bool(holds(deepcopy(run.events))), run)


def _disagreement(accepts: bool, run: LessonRun) -> str:
    if accepts and run.violations:
        return f"It accepts a run that violates {violated_in(run)[0]}."
    return "" if accepts or run.violations else "It rejects a run in which all guarantees hold."


_TALK: Final = Setting(allows=("overtake",), sends=("* multicasts *",))
_ORDER: Final = Setting(allows=(), sends=("* abcasts *",), one_order=True)
_CRASHES: Final = Setting(sites=4, allows=("crash",), sends=("* multicasts *",))
_SUSPICIONS: Final = Setting(sites=4, allows=("suspect", "crash"), sends=())
_CHANGES: Final = Setting(allows=("crash", "join", "leave"), sends=("* multicasts *",))
_HALVES: Final = ", ".join(
    [f"hold {p}>{q}" for pair in product("AB", "CD") for p, q in (pair, pair[::-1])]
    + ["A suspects C", "A suspects D", "C suspects A", "C suspects B", "settle"]
)
"""An even split, which random runs seldom produce."""
_THREE_OF_FIVE: Final = "crash D, crash E"
"""Among fewer sites, a majority cannot be told from all but one."""
EXERCISES: Final = {each.name: each for each in (
    Exercise(name="clocks", function="happened_before", setting=_TALK, labs=(), find_error=_clocks),
    Exercise(name="fifo", function="deliverable", setting=_TALK, labs=(3,), plant=_fifo, exempt=("Causal",)),
    Exercise(name="causal", function="deliverable", setting=_TALK, labs=(2, 3, 4), plant=_causal, runs=1000),
    Exercise(name="total", function="next_to_deliver", setting=_ORDER, labs=(5,), plant=_total),
    Exercise(name="majority", function="enough", setting=_SUSPICIONS,
             labs=(6,), plant=_majority, schedules=(_HALVES,), five_site_schedules=(_THREE_OF_FIVE,)),
    Exercise(name="views", function="agree", setting=_CHANGES, labs=(6, 7), find_error=_views),
    Exercise(name="forward", function="passes_on", setting=_CRASHES, labs=(1, 9, 11), plant=_forward,
             find_waste=("B multicasts m1, crash A", _needless_copy)),
    Exercise(name="install", function="may_install", setting=_CRASHES, labs=(8, 9), plant=_install),
    Exercise(name="guarantees", function="holds", setting=_CHANGES, labs=(*range(1, 11),), find_error=_guarantees,
             may_miss=1),
)}  # fmt: skip
