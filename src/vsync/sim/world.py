"""The simulated world: real sites, the network between them, and the moves of the environment.

``World.make`` carries out one move with its immediate consequences, and records them as lines of a trace. A world uses
neither a clock nor random numbers, so the same moves give the same trace. What chooses the moves is separate: an agenda
(`vsync.sim.seeded.agenda`), a scenario, a recorded trace, or a test.

If packets go over links, these have a fixed window, and large states bypass them.

Spec: the environment of Flush, SiteViews and Groups.
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Sequence
from typing import Any, get_args

from msgspec import Struct

from vsync.actions import ActionTaken
from vsync.actions import action_line as action_line
from vsync.effects import (
    Cease,
    DeliverReply,
    ForProcess,
    GiveState,
    Notify,
    OpenBulk,
    RecordSiteView,
    SendDatagram,
    SendToSite,
    SetTimer,
    SetTimerFor,
    SiteEffect,
    StateLost,
    TakeState,
    ToProcess,
)
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.messages import StateBlock
from vsync.protocols.failure_detector import Pace
from vsync.protocols.site_views import EVICTED, WITNESSES, WitnessMachine
from vsync.protocols.state_transfer import Limits
from vsync.sim.environment import driver_calls, moves
from vsync.sim.environment.application import Applications, Blocks
from vsync.sim.environment.crash_points import operations_in_progress
from vsync.sim.environment.moves import ImpossibleMove, Move, acting_site, move_as_json
from vsync.sim.environment.network import Channel, DatagramNetwork, Network
from vsync.sim.environment.processes import Membership, Processes
from vsync.sim.environment.wrong_calls import call_wrongly, wrong_call
from vsync.sim.thresholds import lowered
from vsync.site import Site
from vsync.site.linked_site import LinkedEffect, LinkedSite
from vsync.traces.calls import GETS_REPLY, reply_digest, steps_of_call
from vsync.types import Address, Kind, SiteView

Request = (
    moves.CreateGroup | moves.JoinGroup | moves.AddMember | moves.LeaveGroup | moves.KillGroup
    | moves.ConfigureGroup | moves.Multicast | moves.CallFlush
)  # fmt: skip
Line = dict[str, Any]
"""A line of a trace as a JSON object: a move, a service event or a protocol action."""

#: The name of the group of all sites in a trace.
SITES = "sites"

#: How many characters of an error message a trace records.
ERROR_LENGTH_MAX = 300

#: Actions of the specification that the environment takes, not a state machine.
ENVIRONMENT_ACTIONS = {"Flush!Crash": "vsync.sim.world.World", "SiteViews!Crash": "vsync.sim.world.World"}


class Sent(Struct, frozen=True, kw_only=True, gc=False):
    """A packet was sent, or the datagram with this number."""

    source: Address
    destination: Address
    datagram: int | None = None


class BulkOpened(Struct, frozen=True, kw_only=True, gc=False):
    """A bulk channel to a joiner was opened, with this number of blocks of the group's state."""

    process: Address
    group: Address
    blocks: int


class TimerSet(Struct, frozen=True, kw_only=True, gc=False):
    """A timer was set."""

    owner: Address
    timer: SetTimer


Pending = Sent | BulkOpened | TimerSet
"""A consequence of a move that a later move has to complete."""


class World:
    """Sites and processes, driven by moves.

    Args:
        recording: Whether the trace includes moves and protocol actions, besides service events.
        all_steps: Whether it also includes the actions of links and failure detectors.
        on_line: Called with each line of the trace.
        pace: Makes the sites detect failures themselves. Each move then needs its time, ``at_ms``.
        links: Whether packets travel over links, as datagrams. This also requires ``at_ms``.
        wide_links: Whether the links use large datagrams and fewer acknowledgements, as those of nodes do.
        limits: The limits of state transfers.
        applications: Makes the application states of the processes.
        records_errors: Whether a protocol error is recorded as an event, instead of being raised by ``make``.
    """

    def __init__(
        self,
        *,
        recording: bool = True,
        all_steps: bool = False,
        on_line: Callable[[Line], None] | None = None,
        pace: Pace | None = None,
        links: bool = False,
        wide_links: bool = True,
        limits: Limits | None = None,
        applications: Applications | None = None,
        records_errors: bool = False,
    ) -> None:
        self.recording = recording
        self.all_steps = recording and all_steps
        self.on_line = on_line
        self.pace = pace
        self.links = links
        self.wide_links = wide_links
        self.limits = limits
        self.records_errors = records_errors
        self.now_ms = 0
        self.sites: dict[Address, Site] = {}
        self.linked: dict[Address, LinkedSite] = {}  # the same sites, if they have links
        self.link_up: Callable[..., LinkedSite] = LinkedSite  # makes those
        self.link_options: dict[str, int] = {}  # its further arguments
        self.network = Network()
        self.datagrams = DatagramNetwork()
        self.bulk: dict[Membership, deque[tuple[Address, StateBlock]]] = {}  # blocks in flight, with the donor's site
        self.timers: set[tuple[Address, str]] = set()
        self.monitors: dict[tuple[Address, int], Callable[[Notify], None]] = {}  # by site and ticket
        self.cut: set[Channel] = set()
        self.paused: set[Address] = set()
        self.crash_after: dict[Address, int] = {}  # sites that will crash after so many effects of their next step
        self.gone: set[Address] = set()  # sites and processes that have crashed or shut down
        self.witnesses: dict[Address, WitnessMachine] = {}  # of the sites that have crashed between two steps
        self.late_states = False  # whether a process hands over its state only by a move
        self.thresholds: dict[str, int] = {}  # those that are lowered
        self.owed_states: list[tuple[TakeState, Blocks]] = []  # the states that wait for that move, oldest first
        self.interrupted: Counter[str] = Counter()  # the operations that crashes have interrupted
        self._processes = Processes(
            applications or Applications(), self._event, self._process_gone, with_digests=recording
        )
        self.member_views = self._processes.views
        self.states = self._processes.states
        self.transferred = self._processes.transferred
        self.caches = self._processes.caches
        self.flushed = self._processes.flushed
        self._site_views: dict[int, SiteView] = {}  # all site views so far, by number
        self._snapshots: list[tuple[TakeState, Blocks]] = []  # to pass to the site after its step
        self._pending: list[Pending] = []

    # -- Queries --------------------------------------------------------------------------------

    def processes(self) -> list[Address]:
        """Return the running processes, whether or not they are in a group."""
        return sorted([process for site in self.sites.values() for process in site.processes])

    def memberships(self) -> list[Membership]:
        """Return all memberships, as pairs of process and group."""
        return sorted(self.member_views)

    def groups(self) -> list[Address]:
        """Return the groups that have members."""
        return sorted({group for _, group in self.member_views})

    def operational(self) -> list[Address]:
        """Return the running sites that are in a view."""
        return sorted([address for address, site in self.sites.items() if site.agreed_view()])

    def look_up(self, process: Address, group: Address) -> int:
        """Return the number of the group's view that a process knows. It is looked up once, and then cached.

        The cached number becomes stale. The process sends it with each multicast, and its site corrects it.
        """
        known = (each.view.id for each in self._site(process.at).all_groups() if each.address == group)
        return self.caches.setdefault((process, group), next(known, 0))

    def monitor(self, site: Address, ticket: int, routine: Callable[[Notify], None]) -> None:
        """Call a routine with each event of the monitor with this ticket at this site."""
        self.monitors[site, ticket] = routine

    # -- Moves ----------------------------------------------------------------------------------

    def make(self, move: Move, *, at_ms: int | None = None, clock_ms: int | None = None, **notes: Any) -> list[Pending]:
        """Carry out a move and its immediate consequences.

        Args:
            move: The move.
            at_ms: The virtual time.
            clock_ms: The time on the clock of the site that acts, if that is skewed.
            **notes: Further fields for the move's line in the trace.

        Returns:
            The packets that were sent, the bulk channels that were opened and the timers that were set, in order.

        Raises:
            ImpossibleMove: If the move names a site, packet or channel that does not exist or cannot act now.
            LocalProtocolError: If a site rejects the request of a process.
        """
        self._pending = []
        if (now_ms := at_ms if clock_ms is None else clock_ms) is not None:
            self.now_ms = int(now_ms)
        if self.paused and (site := acting_site(move)) in self.paused:
            raise ImpossibleMove(f"site {site} is paused, and cannot act until it resumes")
        if self.recording:
            times = {name: ms for name, ms in (("at_ms", at_ms), ("clock_ms", clock_ms)) if ms is not None}
            if self.thresholds and isinstance(move, moves.Bootstrap):
                notes["thresholds"] = self.thresholds  # TLC needs them, and gets no header
            self._record(move_as_json(move) | times | notes)
        make = _FREQUENT_MOVES.get(type(move), World._make_rare)
        try:
            if self.thresholds:
                with lowered(self.thresholds):
                    make(self, move)
            else:
                make(self, move)
        except (LocalProtocolError, RemoteProtocolError) as error:
            if not self.records_errors:
                raise
            self._record_error(move, error)
        return self._pending

    def _record_error(self, move: Move, error: Exception) -> None:
        """Record that a site has rejected an input. An application would handle the error, and a node would log it."""
        who: Address = getattr(move, "process", None) or acting_site(move) or move.site  # type: ignore[union-attr]
        reason = f"{type(error).__name__}: {error}"[:ERROR_LENGTH_MAX]
        self._event("mark", who, label="is told of an error", error=reason)

    def _arrive(self, move: moves.Arrive) -> None:
        source, to = move.source, move.destination
        if self.cut and (source, to) in self.cut:
            raise ImpossibleMove(f"the channel from {source} to {to} is cut")
        payload = self.network.take(source, to)
        effects = self.sites[to].received(source, payload, self.now_ms)
        if effects or self.linked:
            self._carry_out(to, effects)

    def _arrive_datagram(self, move: moves.ArriveDatagram) -> None:
        datagram = self.datagrams.take(move.datagram)
        if effects := self.linked[datagram.destination].datagram_received(datagram.data, self.now_ms):
            self._perform(datagram.destination, effects)

    def _lose_datagram(self, move: moves.LoseDatagram) -> None:
        self.datagrams.take(move.datagram)

    def _fire(self, move: moves.Fire) -> None:
        owner, timer = move.owner, move.timer
        self.timers.discard((owner, timer))
        if owner in self.linked:
            if effects := self.linked[owner].timer_fired(timer, self.now_ms):
                self._perform(owner, effects)
        elif owner in self.sites:
            self._perform(owner, self.sites[owner].timer_fired(timer, self.now_ms))

    def _request(self, move: Request) -> None:
        self._carry_out(move.process.at, self._call(self._site(move.process.at), move))

    def _call(self, site: Site, move: Request) -> list[SiteEffect]:
        """Pass the request of a process to its site."""
        match move:
            case moves.Multicast(process=process):
                effects = site.multicast(process, move.to, move.payload, move.kind, move.cached, more=move.more)
                self._record_call("multicast", process, move.to, move.payload, move.kind)
                return effects
            case moves.CreateGroup(process=process, name=name):
                return site.create_group(process, name, moves.credentials_digest(move))
            case moves.JoinGroup(process=process, name=name):
                self._event("mark", process, label="would join", name=name)
                credentials = moves.credentials_digest(move)
                return site.join_group(process, name, credentials, create=move.create, with_state=move.with_state)
            case moves.LeaveGroup(process=process, group=group):
                self._processes.leaving.setdefault(process, {})[group] = None
                return site.leave_group(process, group)
            case moves.AddMember(process=process, other=other, group=group):
                return site.add_member(process, other, group)
            case moves.KillGroup(process=process, group=group):
                return site.kill_group(process, group, move.digest)
            case moves.ConfigureGroup(process=process, group=group, key=key, value=value):
                effects = site.configure(process, group, key, value)
                self._record_call("configure", process, group, key, value)
                return effects
            case moves.CallFlush(process=process, ticket=ticket):
                effects = site.flush(process, ticket)
                self._record_call("flush", process, ticket)
                return effects

    def _record_call(self, method: str, /, *arguments: Any, **keywords: Any) -> None:
        """Record a call that a site has accepted."""
        if self.recording:
            for step in steps_of_call(method, *arguments, **keywords):
                self._record(action_line(step))

    def _call_wrongly(self, move: moves.CallWrongly) -> None:
        """Let a process make an invalid call. If its site rejects it, the caller gets the error, whatever it is."""
        at, site = move.process.at, self._site(move.process.at)
        try:
            effects = call_wrongly(site, move.process, move.group, move.call)
            outgoing = self.linked[at].outgoing(effects, self.now_ms) if self.links else effects
        except Exception as error:
            self._record_error(move, error)
        else:
            method, arguments = wrong_call(move.process, move.group, move.call)
            self._record_call(method, move.process, **arguments)
            self._perform(at, outgoing)

    def _make_rare(self, move: Move) -> None:
        match move:
            case moves.Bootstrap(sites=sites):
                self._bootstrap(sites, sites)
            case moves.StartInitialSite(site=site, sites=sites):
                self._bootstrap((site,), sites)
            case moves.StartSite(site=site, contacts=contacts):
                self._carry_out(site, self._add_site(site).join(contacts))
            case moves.StartProcess(process=process):
                self._require_new(process)
                host = self._site(process.at)
                self._event("mark", process, label="starts")
                effects = host.start(process)
                self._record_call("start", process)
                self._carry_out(process.at, effects)
            case moves.CallWrongly():
                self._call_wrongly(move)
            case moves.Suspect(site=site, suspected=suspected):
                self._carry_out(site, self._site(site).suspect(suspected, self.now_ms))
            case moves.Trust(site=site, suspected=suspected):
                self._carry_out(site, self._site(site).trust(suspected))
            case moves.ArriveBlock(process=process, group=group):
                blocks = self._bulk_channel(process, group)
                _, block = blocks.popleft()
                if not blocks:
                    del self.bulk[process, group]
                self._carry_out(process.at, self._site(process.at).bulk_received(block))
            case moves.Reply(process=process, other=other, value=value):
                effects = self._site(process.at).reply(process, other, value.encode())
                self._record_call("reply", process, other, value.encode())
                self._carry_out(process.at, effects)
            case moves.HandOverState() | moves.WithholdState():
                self._answer_for_state(move)
            case moves.Monitor(owner=owner):
                driver_calls.set_monitor(self._site(owner.at), move)
            case moves.CancelMonitor(site=site, ticket=ticket):
                self._site(site).cancel_monitor(ticket)
            case moves.Restrict(site=site):
                self._carry_out(site, driver_calls.restrict(self._site(site), move))
            case moves.ChangeNodes(site=site):
                self._carry_out(site, self._site(site).change_nodes(driver_calls.list_of_nodes(move)))
            case moves.CountOn(site=site):
                for label, named in ((WITNESSES, move.witnesses), (EVICTED, move.evicted)):
                    self._event("mark", site, label=label, sites=[str(each) for each in named])
                self._carry_out(site, driver_calls.count_on(self._site(site), move, self.witnesses))
            case _:
                self._inject_fault(move)

    def _answer_for_state(self, move: moves.HandOverState | moves.WithholdState) -> None:
        process, group, site = move.process, move.group, self._site(move.process.at)
        owed = [each for each in self.owed_states if (each[0].process, each[0].group) == (process, group)]
        if not owed:
            raise ImpossibleMove(f"process {process} has not been asked for its state of {group}")
        if isinstance(move, moves.WithholdState):
            self.owed_states = [each for each in self.owed_states if each not in owed]
            self._carry_out(site.who, site.state_withheld(process, group))
        else:
            asked, blocks = owed[0]
            self.owed_states.remove(owed[0])
            self._carry_out(site.who, site.state_taken(process, group, asked.view, blocks))

    def _inject_fault(self, move: Move) -> None:
        match move:
            case moves.Delay() | moves.Clog() | moves.Overload():
                pass  # these only affect the order of later moves
            case moves.BreakBulk(process=process, group=group, kept=kept):
                self._bulk_channel(process, group)
                del self.bulk[process, group]
                self._carry_out(process.at, self._site(process.at).bulk_broken(process, group, kept=kept))
            case moves.DuplicateDatagram(source=source, destination=destination, datagram=number):
                copy = self.datagrams.duplicate(number)
                self._pending.append(Sent(source=source, destination=destination, datagram=copy))
            case moves.DamageDatagram(datagram=number, left=left, bit=bit):
                self.datagrams.damage(number, left, bit)
            case moves.Cut(source=source, destination=destination):
                self.cut.add((source, destination))
                self.datagrams.cut(source, destination)
            case moves.Heal(source=source, destination=destination):
                if (source, destination) not in self.cut:
                    raise ImpossibleMove(f"the channel from {source} to {destination} is not cut")
                self.cut.remove((source, destination))
            case moves.Pause(site=site):
                self.paused.add(self._site(site).who)
            case moves.Resume(site=site):
                if site not in self.paused:
                    raise ImpossibleMove(f"site {site} is not paused")
                self.paused.remove(site)
            case moves.CrashProcess(process=process):
                self._crash_process(process)
            case moves.CrashSite(site=site, lost=lost):
                if votes := self._site(site).votes():
                    self.witnesses[site] = WitnessMachine(site, votes, recording=self.recording)
                self._crash_site(site)
                for destination, packets in lost:
                    self.network.shorten(site, destination, packets)
            case moves.CrashDuring(site=site, effects=count):
                self.crash_after[self._site(site).who] = count
            case _:
                raise ImpossibleMove(f"{move!r} is not a move: use a class of vsync.sim.environment.moves")

    def _bootstrap(self, starting: tuple[Address, ...], first_view: tuple[Address, ...]) -> None:
        view = SiteView(id=1, sites=first_view)
        for site in [self._add_site(address, view) for address in starting]:
            self._carry_out(site.who, site.bootstrap(self.now_ms))

    def _add_site(self, who: Address, first_view: SiteView | None = None) -> Site:
        self._require_new(who)
        site = self.sites[who] = Site(who, first_view, recording=self.recording, pace=self.pace, limits=self.limits)
        if site.detector:
            site.detector.recording = self.all_steps
        if self.links:
            self.linked[who] = self.link_up(site, recording=self.all_steps, wide=self.wide_links, **self.link_options)
        return site

    # -- Effects --------------------------------------------------------------------------------

    def _carry_out(self, site: Address, effects: list[SiteEffect]) -> None:
        """Carry out the effects of a site's step; packets to other sites go over its links, if it has any."""
        linked = self.linked.get(site)
        self._perform(site, linked.outgoing(effects, self.now_ms) if linked else effects)

    def _perform(self, site: Address, effects: Sequence[LinkedEffect]) -> None:
        """Carry out the effects of a step, in order, up to a crash that is planned for this step."""
        if site in self.crash_after and not all(isinstance(effect, ActionTaken) for effect in effects):
            self._effects(site, _first(effects, self.crash_after.pop(site)))
            if site in self.sites:
                self._crash_site(site)
        else:
            self._effects(site, effects)
        while self._snapshots:
            asked, blocks = self._snapshots.pop(0)
            if site in self.sites:
                self._carry_out(site, self.sites[site].state_taken(asked.process, asked.group, asked.view, blocks))
        if site in self.sites:
            self._check_primary(site)

    def _check_primary(self, site: Address) -> None:
        """Assert that there is no split brain: site views with the same number have the same sites."""
        view = self.sites[site].agreed_view()
        if view and view is not self._site_views.get(view.id):
            first = self._site_views.setdefault(view.id, view)
            assert first.sites == view.sites, (
                f"two primary components: {site} is in the site view {view.id} of {view.sites}, "
                f"and others in that of {first.sites}"
            )

    def _effects(self, site: Address, effects: Sequence[Any]) -> None:
        sites, pending = self.sites, self._pending
        for effect in effects:
            kind = type(effect)
            if kind is SendToSite:
                if (to := effect.to) in sites:
                    self.network.send(site, to, effect.payload)
                    pending.append(Sent(source=site, destination=to))
            elif kind is SendDatagram:
                if (to := effect.to) not in sites:  # a later incarnation may run on that host
                    to = max([to, *[other for other in sites if other.site == effect.to.site]])
                if to in sites and not (self.cut and (site, to) in self.cut):
                    number = self.datagrams.send(site, to, effect.data)
                    pending.append(Sent(source=site, destination=to, datagram=number))
            elif kind is SetTimerFor:
                self.timers.add((effect.owner, effect.timer.timer))
                pending.append(TimerSet(owner=effect.owner, timer=effect.timer))
            elif kind is ForProcess:
                self._for_process(effect.process, effect.effect)
            elif kind is ActionTaken:
                self._record(action_line(effect))
            else:
                self._rare_effect(site, effect)

    def _for_process(self, process: Address, effect: ToProcess) -> None:
        if type(effect) is not DeliverReply:
            self._processes.handle(process, effect)
        elif process not in self.gone:  # as a node does, drop a reply to a process that has ended
            digest = {"digest": reply_digest(effect.sender, process, effect.data)} if self.recording else {}
            self._event("mark", process, label=GETS_REPLY, of=str(effect.sender), value=effect.data.decode(), **digest)

    def _rare_effect(self, site: Address, effect: LinkedEffect) -> None:
        match effect:
            case TakeState():
                waiting = self.owed_states if self.late_states else self._snapshots
                waiting.append((effect, self._processes.snapshot(effect)))
            case GiveState():
                self._processes.restore(effect)
            case StateLost():
                self._processes.reset(effect)
            case OpenBulk(process=process, group=group, blocks=blocks):
                if process.at in self.sites:
                    others = [each for each in self.bulk.get((process, group), ()) if each[0] != site]
                    self.bulk[process, group] = deque([*others, *((site, block) for block in blocks)])
                    self._pending.append(BulkOpened(process=process, group=group, blocks=len(blocks)))
            case RecordSiteView(view=view):
                self._event("install", site, group=SITES, view=view.as_json())
            case Notify(ticket=ticket):
                if (site, ticket) in self.monitors:
                    self.monitors[site, ticket](effect)
            case Cease():
                self._remove_site(site)

    # -- Crashes --------------------------------------------------------------------------------

    def _crash_process(self, process: Address) -> None:
        """Crash a process. Its last events, and those of other processes that precede them, are recorded first."""
        site = self._site(process.at)
        self.interrupted.update(operations_in_progress(site, process))
        effects = site.process_crashed(process)
        before = [effect for effect in effects if isinstance(effect, ForProcess)]
        while before and before[-1].process != process:
            before.pop()
        for effect in before:
            self._for_process(effect.process, effect.effect)
        self._process_gone(process)
        self._carry_out(process.at, [effect for effect in effects if effect not in before])

    def _process_gone(self, process: Address) -> None:
        self.gone.add(process)
        self.owed_states = [each for each in self.owed_states if each[0].process != process]
        for key in [key for key in self.bulk if key[0] == process]:
            del self.bulk[key]
        self._processes.crashed(process)

    def _crash_site(self, who: Address) -> None:
        self.interrupted.update(operations_in_progress(self._site(who)))
        for action in sorted(ENVIRONMENT_ACTIONS):
            self._record({"action": action, "site": str(who), "arguments": {}, "variables": {}})
        self._remove_site(who)

    def _remove_site(self, who: Address) -> None:
        """Remove a site and its processes, including those that were killed but have not learned of it yet."""
        site = self.sites.pop(who)
        self.linked.pop(who, None)
        self.gone.add(who)
        self.crash_after.pop(who, None)
        self.paused.discard(who)
        for process in sorted({*site.processes, *(p for p, _ in self.member_views if p.at == who)}):
            self._process_gone(process)
        self._event("crash", who)
        self.timers = {timer for timer in self.timers if timer[0] != who}
        self.network.drop_to(who)
        self.datagrams.drop_to(who)

    # -- Helpers --------------------------------------------------------------------------------

    def _site(self, who: Address) -> Site:
        if (site := self.sites.get(who)) is None:
            raise ImpossibleMove(f"site {who} is not running")
        return site

    def _bulk_channel(self, process: Address, group: Address) -> deque[tuple[Address, StateBlock]]:
        if not (blocks := self.bulk.get((process, group))):
            raise ImpossibleMove(f"no block of the state of {group} is in flight to {process}")
        return blocks

    def _require_new(self, who: Address) -> None:
        if who in self.gone or who in (self.sites if who.kind is Kind.SITE else self.processes()):
            raise ImpossibleMove(f"{who} has run before: after a crash, use a new incarnation or process number")

    def _event(self, event: str, process: Address, **fields: Any) -> None:
        if self.on_line is not None:
            self.on_line({"event": event, "process": str(process), **fields})

    def _record(self, line: Line) -> None:
        if self.on_line is not None and self.recording:
            self.on_line(line)


def _first(effects: Sequence[LinkedEffect], count: int) -> Sequence[LinkedEffect]:
    """Return the first ``count`` effects. Records of actions do not count, so that recording changes nothing."""
    ends = [0, *(place for place, effect in enumerate(effects, 1) if not isinstance(effect, ActionTaken))]
    return effects[: ends[count]] if 0 <= count < len(ends) else effects


#: The frequent moves are dispatched by table, which is faster than the `match` of `World._make_rare`.
_FREQUENT_MOVES: dict[type, Callable[[World, Any], None]] = {
    moves.Arrive: World._arrive,
    moves.ArriveDatagram: World._arrive_datagram,
    moves.LoseDatagram: World._lose_datagram,
    moves.Fire: World._fire,
    **dict.fromkeys(get_args(Request), World._request),
}
