"""The hard situations that the runs of the system's model must reach, as a model of TLC must reach its premises.

They are recognized by what has happened, and not by which rules were drawn. Unlike an oracle, this looks inside sites.
"""

from __future__ import annotations

import enum
from collections import defaultdict
from collections.abc import Mapping

from models.system.observed import Observed, SystemOracle
from vsync import effects
from vsync.messages import MessageBatch, ProcessMessage
from vsync.sim.environment import crash_points, moves
from vsync.site import Site
from vsync.site.linked_site import LinkedSite
from vsync.types import Address, MessageId


class Situation(enum.StrEnum):
    """What a run may reach."""

    TWO_SITES = "a message is delivered at two sites"
    CBCAST = "a CBCAST is delivered at three sites"
    ABCAST = "an ABCAST is delivered at three sites"
    UNIFORM = "a uniform ABCAST is released to three sites"  # a flush would deliver it without that phase
    GBCAST = "a GBCAST is delivered at three sites"
    OVERLAP = "a process delivers a message to two of its groups"
    MIXED_KINDS = "multicasts of different kinds wait at one process"
    BATCH = "several multicasts are sent as one"
    HALFWAY = "a sender crashes when only some destinations have its message"
    CRASH_IN_VIEW_CHANGE = "a site crashes during a view change"
    CRASH_AHEAD = "a site crashes while another is a view or an epoch behind it"
    CRASH_IN_TRANSFER = "a donor or a joiner crashes during a state transfer"
    JOIN_UNDER_LOAD = "messages wait for a joiner's state"
    STATE = "a state is transferred"
    STATE_LOST = "all donors of a state fail"
    BULK_BREAKS = "a bulk channel breaks"
    PARTITION = "a view is installed during a partition"
    EXCLUDED = "a running site is excluded"
    RECOVERY = "a restarted node enters a view"
    FLUSH = "a flush returns"
    KILL = "a process is killed"
    REFUSAL = "a call is refused"
    REPLY = "a reply arrives"
    NOTIFICATION = "a monitor reports a change"
    BACKLOG = "a view is installed while packets to or from a restarted node are held up in a link"
    DATAGRAM_LOST = "a datagram is lost"


AT_THREE_SITES = {kind: Situation[kind.upper()] for kind in ("cbcast", "abcast", "uniform", "gbcast")}
"""With only two, a majority is all of them, and many wrong rules act like the right one."""

_BY_TYPE: dict[type, Situation] = {
    effects.GiveState: Situation.STATE,
    effects.StateLost: Situation.STATE_LOST,
    effects.Cease: Situation.EXCLUDED,
    effects.CompleteFlush: Situation.FLUSH,
    effects.Kill: Situation.KILL,
    effects.Refuse: Situation.REFUSAL,
    effects.DeliverReply: Situation.REPLY,
    effects.Notify: Situation.NOTIFICATION,
    moves.BreakBulk: Situation.BULK_BREAKS,
    moves.LoseDatagram: Situation.DATAGRAM_LOST,
}


class Situations(SystemOracle):
    """Notes the situations of one run. It demands nothing."""

    def __init__(self, seen: Observed, cut: set[tuple[Address, Address]], linked: Mapping[Address, LinkedSite]) -> None:
        super().__init__(seen)
        self.reached: set[Situation] = set()
        self._cut, self._linked = cut, linked
        self._backlogs: dict[Address, set[Address]] = defaultdict(set)  # of each site, after its previous step
        self._started: set[Address] = set()  # the sites that have come after the first view
        self._sites: dict[MessageId, set[Address]] = defaultdict(set)  # at which each message was delivered
        self._waiting: dict[Address, list[str]] = defaultdict(list)  # the kinds of each process's queued multicasts

    def _note(self, situation: Situation, holds: object) -> None:
        if holds:
            self.reached.add(situation)

    def asked(self, move: moves.Move) -> None:
        match move:
            case moves.Multicast(process=p, kind=kind):
                self._note(Situation.MIXED_KINDS, set(self._waiting[p]) - {kind})
                self._waiting[p].append(kind)
            case moves.StartSite(site=site):
                self._started.add(site)
            case moves.CrashSite(site=site, lost=lost):
                self._crashes(self.seen.sites[site], {to for to, _ in lost})
            case moves.CrashProcess(process=p):
                self._note(Situation.CRASH_IN_TRANSFER, crash_points.operations_in_progress(self.seen.sites[p.at], p))
            case _ if type(move) in _BY_TYPE:
                self.reached.add(_BY_TYPE[type(move)])

    def sites_behind(self, site: Site) -> list[Address]:
        """The running sites that are in an earlier view or epoch than this one."""
        places = {who: (each.multicasts.current, each.multicasts.epoch) for who, each in self.seen.sites.items()}
        return [who for who, place in places.items() if (1, 0) <= place < places.get(site.who, place)]

    def _crashes(self, site: Site, deprived: set[Address]) -> None:
        self._note(Situation.CRASH_AHEAD, self.sites_behind(site))
        operations = set(crash_points.operations_in_progress(site))
        self._note(Situation.CRASH_IN_VIEW_CHANGE, crash_points.FLUSH in operations)
        self._note(Situation.CRASH_IN_TRANSFER, operations - {crash_points.FLUSH})
        for m in site.multicasts.received.values():
            others = (m.to & self.seen.sites.keys()) - {site.who}
            having = {other for other in others if m.id in self.seen.sites[other].multicasts.received}
            self._note(Situation.HALFWAY, m.id.sender == site.who and having and deprived & (others - having))

    def told(self, who: Address, effect: effects.Effect) -> None:
        match effect:
            case effects.Deliver(message=ProcessMessage() as m):
                self._sites[m.id].add(who.at)
                self._note(Situation.TWO_SITES, len(self._sites[m.id]) == 2)
                self._note(AT_THREE_SITES[m.kind], len(self._sites[m.id]) == 3 and m.kind != "uniform")
                self._note(Situation.OVERLAP, len(self.seen.view_of[who].keys() & m.to) > 1)
            case effects.RecordMulticast() | effects.LackDestinations():
                del self._waiting[who][:1]
                held = self.seen.sites[who.at].multicasts.received.values()
                self._note(Situation.BATCH, any(isinstance(m.payload, MessageBatch) for m in held))
            case effects.RecordSiteView(view=view):
                self._note(Situation.PARTITION, self._cut)
                restarted = {site for site in view.members if site.incarnation > 1}
                self._note(Situation.RECOVERY, restarted & self._started)
                # The step is over already, and may have queued the first packets of the new view.
                self._note(Situation.BACKLOG, restarted & self._backlogs[who] & self._backlog(who))
            case _ if type(effect) in _BY_TYPE:
                self.reached.add(_BY_TYPE[type(effect)])

    def _backlog(self, site: Address) -> set[Address]:
        """The peers for whose full link packets wait, or of whose packet only some parts have arrived."""
        linked = self._linked.get(site)
        return {*linked.waiting, *linked.sizes.parts} if linked else set()

    def stepped(self, site: Site) -> None:
        if self._linked:
            self._backlogs[site.who] = self._backlog(site.who)
        if Situation.UNIFORM not in self.reached and (released := site.multicasts.released):
            held = site.multicasts.received.values()
            self._note(Situation.UNIFORM, any(m.id in released and len(m.to) > 2 for m in held))
        if Situation.JOIN_UNDER_LOAD not in self.reached:
            joiners = [member.who for member in site.transfers.members.values() if member.waits]
            self._note(Situation.JOIN_UNDER_LOAD, any(map(site.held_deliveries, joiners)))
