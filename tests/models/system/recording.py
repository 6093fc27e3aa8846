"""Runs of whole sites as lists of moves: made under the eyes of the oracles, and written as traces for a replay."""

from __future__ import annotations

import contextlib
from collections import Counter
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from attrs import Factory, define, frozen

from models.system.calls_oracle import CallsOracle
from models.system.delivery_oracle import DeliveryOracle, RepliesOracle
from models.system.monitors_oracle import MonitorsOracle
from models.system.observed import Observed
from models.system.sites_oracle import SitesOracle
from models.system.situations import Situation, Situations
from models.system.views_oracle import StatesOracle, ViewsOracle
from vsync import effects
from vsync.check.live import LiveChecker
from vsync.sim.environment import moves
from vsync.sim.initial_world import world_of
from vsync.sim.replaying.replay import MODEL_CHECKS
from vsync.sim.world import Line, Pending, World
from vsync.site.linked_site import LinkedEffect
from vsync.traces.format import PROMISED, Header
from vsync.traces.writer import TraceWriter
from vsync.types import Address

_OF_THE_NETWORK = (moves.Arrive, moves.ArriveDatagram, moves.Fire)  # no oracle sees these
CHECKS_VERSION = 1


@frozen(kw_only=True)
class Experiment:
    """One of `system.experiments` with its arguments and its seed, which begins ``after`` so many moves."""

    name: str
    member: Address
    group: Address
    seed: int
    after: int = 0

    def as_json(self) -> list[object]:
        return [self.name, str(self.member), str(self.group), self.seed, self.after]


@define(kw_only=True, eq=False)
class Run:
    """All that is needed to make a run again: the configuration of its world, and its moves with their times."""

    configuration: Mapping[str, Any]
    made: list[tuple[int, moves.Move]] = Factory(list)
    situations: set[Situation] = Factory(set)
    rests: list[int] = Factory(list)  # after how many moves the system has settled, and was checked
    experiment: Experiment | None = None  # the one that has not ended

    @property
    def after_setup(self) -> list[tuple[int, moves.Move]]:
        """The moves since the groups were set up; all, if the run has not got so far."""
        return self.made[self.rests[0] :] if self.rests else self.made

    def write(self, path: Path, *, has_failed: bool = False) -> Path:
        """Make the moves again, and write a trace with all protocol steps, for TLC and `vsync replay`."""
        path.parent.mkdir(parents=True, exist_ok=True)
        configuration = dict(self.configuration)
        if has_failed:
            experiment = self.experiment and self.experiment.as_json()
            configuration[MODEL_CHECKS] = {"version": CHECKS_VERSION, "rests": self.rests, "experiment": experiment}
        header = Header(source="hypothesis", configuration=configuration, promises=PROMISED)
        with TraceWriter(path, header) as writer:

            def write(line: Line) -> None:
                writer.write(line)

            world = world_of(self.configuration, on_line=write)
            with contextlib.suppress(Exception) if has_failed else contextlib.nullcontext():
                for at_ms, move in self.made:
                    world.make(move, at_ms=at_ms)
        return path


class WatchedWorld(World):
    """A world that shows each call and each answer to the oracles, and each service event to the trace checker.

    ``only``, if given, is the one rule that counts. The other arguments are those of ``World``.
    """

    def __init__(self, only: str | None = None, **options: Any) -> None:
        options.update(recording=False, on_line=self._check_line)
        super().__init__(**options)
        self.seen = seen = Observed(self.sites, only)
        self.calls, self.notifications = CallsOracle(seen), MonitorsOracle(seen)
        self.situations, self._states = Situations(seen, self.cut, self.linked), StatesOracle(seen, self.states)
        self.oracles = (
            self.calls, ViewsOracle(seen), self._states, DeliveryOracle(seen), RepliesOracle(seen), self.notifications,
            SitesOracle(seen), self.situations,
        )  # fmt: skip
        self._watchers = (*self.oracles, seen)
        self.checker = LiveChecker(Header(promises=PROMISED))
        self.counts: Counter[str] = Counter()  # of events and faults, by the names that a campaign has for them
        self._was_rejected = False

    def make(self, move: moves.Move, **notes: Any) -> list[Pending]:
        """Make a move. Raises ``Broken`` if it breaks a rule."""
        if not isinstance(move, _OF_THE_NETWORK):
            for watcher in self._watchers:
                watcher.asked(move)
        who = moves.acting_site(move)
        site = self.sites.get(who) if who else None
        owed, self._was_rejected = list(self.owed_states), False
        pending = super().make(move, **notes)
        if isinstance(move, moves.CallWrongly) and not self._was_rejected:
            self.calls.broken("Refusal", f"{move.call} is accepted")
        if isinstance(move, moves.HandOverState):
            self._states.handed_over(next(s for s, _ in owed if (s.process, s.group) == (move.process, move.group)))
        for each in self.sites.values() if isinstance(move, moves.Bootstrap) else [site] if site else []:
            # A site that has crashed within this step has stored its votes before, but answers no queries.
            for watcher in self._watchers:
                if each.who in self.sites or isinstance(watcher, SitesOracle):
                    watcher.stepped(each)
        return pending

    def at_rest(self) -> None:
        """Check that all that was promised has happened."""
        for oracle in self.oracles:
            oracle.at_rest()

    def _check_line(self, line: Line) -> None:
        self._was_rejected |= "error" in line
        self.counts[f"event {line['event']}"] += 1
        for violation in self.checker.observe(line):
            self.calls.broken(violation.guarantee, violation.sentence)

    def _check_primary(self, site: Address) -> None:
        """Leave a split brain to the oracle of the sites."""

    def _tell(self, who: Address, effect: effects.Effect) -> None:
        for watcher in self._watchers:
            watcher.told(who, effect)

    def _for_process(self, process: Address, effect: effects.ToProcess) -> None:
        if not (isinstance(effect, effects.DeliverReply) and process in self.gone):  # the driver drops that
            self._tell(process, effect)
        super()._for_process(process, effect)

    def _rare_effect(self, site: Address, effect: LinkedEffect) -> None:
        if isinstance(effect, effects.GiveState | effects.StateLost):
            self._tell(effect.process, effect)
        elif isinstance(effect, effects.RecordSiteView | effects.Notify | effects.Cease):
            self._tell(site, effect)
        elif isinstance(effect, effects.TakeState) and not self.late_states:
            self._states.handed_over(effect)
        super()._rare_effect(site, effect)

    def _process_gone(self, process: Address) -> None:
        super()._process_gone(process)
        for watcher in self._watchers:
            watcher.stopped(process)

    def _remove_site(self, who: Address) -> None:
        super()._remove_site(who)
        for gone in [who, *(p for p in self.seen.running if p.at == who)]:
            for watcher in self._watchers:
                watcher.stopped(gone)
