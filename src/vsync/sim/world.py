"""The world: the sites, the network between them, and the moves of the environment.

``make`` carries out one move with its immediate consequences, and records them as lines of a trace. A world uses
neither a clock nor random numbers, so the same moves give the same trace.

Spec: the environment of Flush, SiteViews and Groups; service events as in VSProperties.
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
    CompleteFlush,
    CorrectCache,
    Deliver,
    ForProcess,
    GiveState,
    InstallView,
    Kill,
    LackDestinations,
    Leave,
    Notify,
    OpenBulk,
    Reconfigure,
    RecordMulticast,
    RecordSiteView,
    Refuse,
    SendDatagram,
    SendToSite,
    SetTimer,
    SetTimerFor,
    SiteEffect,
    StateLost,
    TakeState,
    ToProcess,
)
from vsync.errors import InputError, LocalProtocolError, RemoteProtocolError
from vsync.messages import ProcessMessage, StateBlock
from vsync.protocols.failure_detector import Pace
from vsync.protocols.state_transfer import Limits
from vsync.sim import moves
from vsync.sim.application import Applications, State
from vsync.sim.crash_points import midst_of
from vsync.sim.moves import Move, acting_site, move_as_json
from vsync.sim.network import Channel, DatagramNetwork, Network
from vsync.sim.wrong_calls import call_wrongly
from vsync.site import Site
from vsync.site.linked_site import LinkedEffect, LinkedSite
from vsync.types import Address, Kind, MessageId, SiteView, View

Asked = (
    moves.CreateGroup | moves.JoinGroup | moves.AddMember | moves.LeaveGroup | moves.KillGroup
    | moves.ConfigureGroup | moves.Multicast | moves.CallFlush
)  # fmt: skip
Line = dict[str, Any]

#: The name of the group of all sites in a trace.
SITES = "sites"

#: The greatest length of an error in a trace, in characters.
WORDS_MAX = 300

#: Actions of the specification that the environment takes, not a state machine.
ENVIRONMENT_ACTIONS = {"Flush!Crash": "vsync.sim.world.World", "SiteViews!Crash": "vsync.sim.world.World"}


class Sent(Struct, frozen=True, kw_only=True, gc=False):
    """A packet was sent, or the datagram with this number."""

    source: Address
    destination: Address
    datagram: int | None = None


class BulkOpened(Struct, frozen=True, kw_only=True, gc=False):
    """A separate channel to a joiner was opened, with this number of blocks of the group's state."""

    process: Address
    group: Address
    blocks: int


class TimerSet(Struct, frozen=True, kw_only=True, gc=False):
    """A timer was set."""

    owner: Address
    timer: SetTimer


News = Sent | BulkOpened | TimerSet


class World:
    """Sites and processes, driven by moves.

    Arguments:

    - ``recording``: whether the trace includes moves and protocol actions;
    - ``all_steps``: whether it also includes the actions of links and failure detectors;
    - ``on_line``: called with each line of the trace;
    - ``pace``: makes the sites detect failures themselves. Each move must then have the time, as ``at_ms``;
    - ``links``: whether packets go over links and datagrams. This also requires ``at_ms``;
    - ``limits``: those of state transfers;
    - ``applications``: makes the applications of the processes;
    - ``goes_on``: whether the world goes on if a site refuses something. Otherwise ``make`` raises the error.
    """

    def __init__(
        self,
        *,
        recording: bool = True,
        all_steps: bool = False,
        on_line: Callable[[Line], None] | None = None,
        pace: Pace | None = None,
        links: bool = False,
        limits: Limits | None = None,
        applications: Applications | None = None,
        goes_on: bool = False,
    ) -> None:
        self.applications = applications or Applications()
        self.goes_on = goes_on
        self.leaving: dict[Address, dict[Address, None]] = {}  # by process: the groups that it has asked to leave
        self.refusals: list[tuple[Move, Exception]] = []  # what sites have refused, if the world goes on
        self.recording = recording
        self.all_steps = recording and all_steps
        self.pace = pace
        self.links = links
        self.limits = limits
        self.now_ms = 0
        self.is_timed = False  # whether the present move says when it is made
        self.on_line = on_line
        self.sites: dict[Address, Site] = {}
        self.linked: dict[Address, LinkedSite] = {}  # the same sites, if they have links
        self.network = Network()
        self.datagrams = DatagramNetwork()
        self.cut: set[Channel] = set()
        self.paused: set[Address] = set()
        self.primaries: dict[int, SiteView] = {}  # all site views so far, by number
        self.timers: set[tuple[Address, str]] = set()
        self.crash_after: dict[Address, int] = {}
        self.gone: set[Address] = set()  # sites and processes that have crashed or ceased
        self.ceased: set[Address] = set()  # sites that have ceased, because others have excluded them
        self.struck: Counter[str] = Counter()  # the operations that crashes have interrupted
        self.within: dict[tuple[Address, Address], View] = {}  # the present views, by process and group
        self.caches: dict[tuple[Address, Address], int] = {}  # the numbers of views that processes know, maybe stale
        self.monitors: dict[tuple[Address, int], Callable[[Notify], None]] = {}  # by site and ticket
        self.flushed: set[tuple[Address, int]] = set()  # calls of flush that have returned
        self.states: dict[tuple[Address, Address], State] = {}  # by process and group
        self.bulk: dict[tuple[Address, Address], deque[tuple[Address, StateBlock]]] = {}
        """The blocks under way, each with the site of its donor, by joiner and group."""
        self._cut: list[tuple[TakeState, tuple[bytes, ...]]] = []  # states to pass to the site after its step
        self._group_of: dict[MessageId, Address | None] = {}  # the group, for a multicast of a member to it alone
        self._unsafe: dict[Address, list[ProcessMessage]] = {}  # the multicasts of each process since its last flush
        self._news: list[News] = []

    # -- Looking --------------------------------------------------------------------------------

    def processes(self) -> list[Address]:
        """The running processes, members of groups or not."""
        return sorted([process for site in self.sites.values() for process in site.groups.running])

    def memberships(self) -> list[tuple[Address, Address]]:
        """All memberships, as pairs of process and group."""
        return sorted(self.within)

    def groups(self) -> list[Address]:
        """The groups that have members."""
        return sorted({group for _, group in self.within})

    def operational(self) -> list[Address]:
        """The running sites that are in a view."""
        return sorted([site for site, state in self.sites.items() if state.views.known])

    def look_up(self, process: Address, group: Address) -> int:
        """The number of the group's view that a process knows. It is looked up once, and then cached.

        The cached number becomes stale. The process sends it with each multicast, and its site corrects it.
        """
        directory = self.sites[process.at].groups.directory
        now = directory[group].view.id if group in directory else 0
        return self.caches.setdefault((process, group), now)

    def monitor(self, site: Address, ticket: int, routine: Callable[[Notify], None]) -> None:
        """Call a routine with each event of the monitor with this ticket at this site.

        Paper: Birman and Joseph 1987, section 3.2.
        """
        self.monitors[site, ticket] = routine

    # -- Moves ----------------------------------------------------------------------------------

    def make(self, move: Move, *, at_ms: int | None = None, clock_ms: int | None = None, **notes: Any) -> list[News]:
        """Carry out a move and its immediate consequences.

        Arguments: the move; further fields for its line in the trace, such as the virtual time ``at_ms``, and
        ``clock_ms``, the time by the clock of the site that acts, if that is another one.
        Returns the packets that were sent, the channels that were opened and the timers that were set, in order.
        Errors: ``InputError`` if the move is not possible, for instance because the process does not exist.
        """
        self._news = []
        if (now_ms := at_ms if clock_ms is None else clock_ms) is not None:
            self.now_ms = int(now_ms)
        self.is_timed = at_ms is not None
        if self.paused and (site := acting_site(move)) in self.paused:
            raise InputError(f"{site} stands still and does nothing until it goes on; {move} came")
        if self.recording:
            times = {name: ms for name, ms in (("at_ms", at_ms), ("clock_ms", clock_ms)) if ms is not None}
            self._record(move_as_json(move) | times | notes)
        try:
            _MAKERS.get(type(move), World._happen)(self, move)
        except KeyError as error:
            raise InputError(f"this move cannot be made here: {move}; there is no {error}") from error
        except (LocalProtocolError, RemoteProtocolError) as error:
            if not self.goes_on:
                raise
            self._refused(move, error)
        return self._news

    def _refused(self, move: Move, error: Exception) -> None:
        """Note that a site has refused something. An application would handle the error, and a node would log it."""
        self.refusals.append((move, error))
        who: Address = getattr(move, "process", None) or acting_site(move) or move.site  # type: ignore[union-attr]
        reason = f"{type(error).__name__}: {error}"[:WORDS_MAX]
        self._event("mark", who, label="is told of an error", error=reason)

    def _arrive(self, move: moves.Arrive) -> None:
        source, to = move.source, move.destination
        if self.cut and (source, to) in self.cut:
            raise InputError(f"nothing passes from {source} to {to} until it is healed")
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

    def _ask(self, move: Asked) -> None:
        self._carry_out(move.process.at, self._asked(self.sites[move.process.at], move))

    def _happen(self, move: Move) -> None:
        match move:
            case moves.Found(sites=sites):
                self._found(sites)
            case moves.StartFounder(site=site, sites=sites):
                self._new(site)
                self._set_up(self._site(site, SiteView(id=1, sites=sites)))
                self._carry_out(site, self.sites[site].found(self.now_ms))
            case moves.ArriveBlock(process=process, group=group):
                _, block = self.bulk[process, group].popleft()
                if not self.bulk[process, group]:
                    del self.bulk[process, group]
                self._carry_out(process.at, self.sites[process.at].bulk_received(block))
            case moves.BreakBulk(process=process, group=group, kept=kept):
                del self.bulk[process, group]
                self._carry_out(process.at, self.sites[process.at].bulk_broken(process, group, kept=kept))
            case moves.Delay() | moves.Clog() | moves.Overload():
                pass  # the order of the later moves contains the effect
            case moves.DuplicateDatagram(source=source, destination=destination, datagram=number):
                other = self.datagrams.duplicate(number)
                self._news.append(Sent(source=source, destination=destination, datagram=other))
            case moves.DamageDatagram(datagram=number, left=left, bit=bit):
                self.datagrams.damage(number, left, bit)
            case moves.Cut(source=source, destination=destination):
                self.cut.add((source, destination))
                self.datagrams.cut(source, destination)
            case moves.Heal(source=source, destination=destination):
                self.cut.remove((source, destination))
            case moves.Pause(site=site):
                if site not in self.sites:
                    raise KeyError(site)
                self.paused.add(site)
            case moves.Resume(site=site):
                self.paused.remove(site)
            case moves.StartProcess(process=process):
                self._new(process)
                self._event("mark", process, label="starts")
                self._carry_out(process.at, self.sites[process.at].start(process))
            case moves.StartSite(site=site, contacts=contacts):
                self._new(site)
                self._set_up(self._site(site))
                self._carry_out(site, self.sites[site].join(contacts))
            case moves.CallWrongly():
                self._called_wrongly(move)
            case moves.CrashProcess(process=process):
                self._crash_process(process)
            case moves.CrashSite(site=who, lost=lost):
                self._crash_site(who)
                for destination, packets in lost:
                    self.network.shorten(who, destination, packets)
            case moves.CrashDuring(site=who, effects=count):
                if who not in self.sites:
                    raise KeyError(who)
                self.crash_after[who] = count
            case moves.Suspect(site=who, suspected=suspected):
                self._carry_out(who, self.sites[who].suspect(suspected, self.now_ms))
            case moves.Trust(site=who, suspected=suspected):
                self._carry_out(who, self.sites[who].trust(suspected))
            case _:
                raise InputError(f"expected one of the moves of vsync.sim.moves; {move!r} came")

    def _asked(self, site: Site, move: Asked) -> list[SiteEffect]:
        """Pass the request of a process to its site."""
        match move:
            case moves.CreateGroup(process=process, name=name):
                return site.create_group(process, name, moves.concealed(move))
            case moves.JoinGroup(process=process, name=name):
                self._event("mark", process, label="would join", name=name)
                return site.join_group(
                    process, name, moves.concealed(move), create=move.create, with_state=move.with_state
                )
            case moves.LeaveGroup(process=process, group=group):
                self.leaving.setdefault(process, {})[group] = None
                return site.leave_group(process, group)
            case moves.AddMember(process=process, other=other, group=group):
                return site.add_member(process, other, group)
            case moves.KillGroup(process=process, group=group):
                return site.kill_group(process, group)
            case moves.ConfigureGroup(process=process, group=group, key=key, value=value):
                return site.configure(process, group, key, value)
            case moves.Multicast(process=process, to=to, payload=payload, kind=kind, cached=cached):
                now_ms = self.now_ms if self.is_timed else None
                return site.multicast(process, to, payload, kind, cached, now_ms)
            case moves.CallFlush(process=process, ticket=ticket):
                return site.flush(process, ticket)

    def _called_wrongly(self, move: moves.CallWrongly) -> None:
        """Let a process make a wrong call. If its site refuses it, the caller gets the error, whatever it is."""
        at = move.process.at
        try:
            effects = call_wrongly(self.sites[at], move.process, move.group, move.call)
            done = self.linked[at].outgoing(effects, self.now_ms) if self.links else effects
        except Exception as error:
            self._refused(move, error)
        else:
            self._perform(at, done)

    def _found(self, sites: tuple[Address, ...]) -> None:
        founding = SiteView(id=1, sites=sites)
        for site in sites:
            self._new(site)
            self._set_up(self._site(site, founding))
        for site in sites:
            self._carry_out(site, self.sites[site].found(self.now_ms))

    def _site(self, who: Address, founding: SiteView | None = None) -> Site:
        return Site(who, founding, recording=self.recording, pace=self.pace, limits=self.limits)

    def _set_up(self, site: Site) -> None:
        self.sites[site.who] = site
        if site.detector:
            site.detector.recording = self.all_steps
        if self.links:
            self.linked[site.who] = LinkedSite(site, recording=self.all_steps)

    # -- Effects --------------------------------------------------------------------------------

    def _carry_out(self, site: Address, effects: list[SiteEffect]) -> None:
        """Carry out the effects of a site's step; packets to other sites go over its links, if it has any."""
        self._perform(site, self.linked[site].outgoing(effects, self.now_ms) if site in self.linked else effects)

    def _perform(self, site: Address, effects: Sequence[LinkedEffect]) -> None:
        """Carry out the effects of a step, in order, up to a crash that is planned for this step."""
        if site in self.crash_after and not all(isinstance(effect, ActionTaken) for effect in effects):
            self._effects(site, _first(effects, self.crash_after.pop(site)))
            if site in self.sites:
                self._crash_site(site)
        else:
            self._effects(site, effects)
        while self._cut:
            taking, blocks = self._cut.pop(0)
            if site in self.sites:
                taken = self.sites[site].state_taken(taking.process, taking.group, taking.view, blocks)
                self._carry_out(site, taken)
        if site in self.sites:
            self._check_primary(site)

    def _check_primary(self, site: Address) -> None:
        """Assert that there is only one primary component: site views with the same number have the same sites."""
        known = self.sites[site].views.known
        if known and (view := known[-1]) is not self.primaries.get(view.id):
            first = self.primaries.setdefault(view.id, view)
            assert first.sites == view.sites, (
                f"two primary components: {site} is in the site view {view.id} of {view.sites}, "
                f"and others in that of {first.sites}"
            )

    def _effects(self, site: Address, effects: Sequence[Any]) -> None:
        sites, news = self.sites, self._news
        for effect in effects:
            kind = type(effect)
            if kind is SendToSite:
                if (to := effect.to) in sites:
                    self.network.send(site, to, effect.payload)
                    news.append(Sent(source=site, destination=to))
            elif kind is SendDatagram:
                if (to := effect.to) not in sites:  # a later incarnation may run on that machine
                    to = max([to, *[other for other in sites if other.site == effect.to.site]])
                if to in sites and not (self.cut and (site, to) in self.cut):
                    news.append(Sent(source=site, destination=to, datagram=self.datagrams.send(site, to, effect.data)))
            elif kind is SetTimerFor:
                self.timers.add((effect.owner, effect.timer.timer))
                news.append(TimerSet(owner=effect.owner, timer=effect.timer))
            elif kind is ForProcess:
                self._for_process(effect.process, effect.effect)
            elif kind is ActionTaken:
                self._record(action_line(effect))
            else:
                self._rare_effect(site, effect)

    def _rare_effect(self, site: Address, effect: LinkedEffect) -> None:
        match effect:
            case TakeState():
                self._take_state(effect)
            case GiveState(process=process, group=group, view=view_number, blocks=blocks, origin=origin):
                state = self.applications.restore(process, group, blocks, origin)
                self.states[process, group] = state
                self._show_state(process, group, view_number, state)
            case StateLost(process=process, group=group, origin=origin):
                self.states[process, group] = self.applications.begin(process, group, origin)
                self._event("mark", process, label="founds the state anew", of=str(group))
            case OpenBulk(process=process, group=group, blocks=blocks_sent):
                if process.at in self.sites:
                    others = [each for each in self.bulk.get((process, group), ()) if each[0] != site]
                    self.bulk[process, group] = deque([*others, *((site, block) for block in blocks_sent)])
                    self._news.append(BulkOpened(process=process, group=group, blocks=len(blocks_sent)))
            case RecordSiteView(view=view):
                self._event("install", site, group=SITES, view=view.as_json())
            case Notify(ticket=ticket):
                if (site, ticket) in self.monitors:
                    self.monitors[site, ticket](effect)
            case Cease():
                self.ceased.add(site)
                self._stop(site)

    def _for_process(self, process: Address, effect: ToProcess) -> None:
        match effect:
            case RecordMulticast(message=ProcessMessage() as message):
                self._multicast(process, message)
            case Deliver(message=ProcessMessage() as message):
                group = self._group_of.get(message.id)
                within = {} if group is None else {"group": str(group)}
                self._event("deliver", process, message=str(message.id), sender=str(message.id.sender), **within)
                for to in message.to:
                    if (process, to) in self.states:
                        self.states[process, to].deliver(message)
            case InstallView(view=view, group=group):
                assert group is not None
                self.within[process, group] = view
                if view.id == 1:
                    self.states[process, group] = self.applications.begin(process, group)
                self._event("install", process, group=str(group), view=view.as_json())
                if (process, group) in self.states:
                    self.states[process, group].installed(view)
            case Leave(group=group):
                del self.within[process, group]
                self.leaving.get(process, {}).pop(group, None)
                self.states.pop((process, group), None)
                self._event("leave", process, group=str(group))
            case CompleteFlush(ticket=ticket, multicasts=count):
                self.flushed.add((process, ticket))
                assert count is not None, "it comes from a site"
                self._safe(process, count)
                self._event("mark", process, label="flush returns", ticket=ticket)
            case Refuse(name=name, reason=reason):
                self._event("mark", process, label="is refused", name=name, reason=reason)
            case CorrectCache(group=group, view=view):
                self.caches[process, group] = view.id
                self._event("mark", process, label="is corrected", of=str(group), view=view.as_json())
            case LackDestinations(to=to, payload=payload):
                lacking = {"to": list(map(str, to)), "payload": payload.as_json()}
                self._event("mark", process, label="lacks destinations", **lacking)
            case Reconfigure(group=group, key=key, value=value):
                self._event("mark", process, label="is configured", of=str(group), key=key, value=value)
            case Kill(group=group):
                self._event("mark", process, label="is killed", of=str(group))
                self._process_gone(process)
            case _:
                raise AssertionError(f"a site hands over what processes multicast; {effect} came")

    def _take_state(self, effect: TakeState) -> None:
        """Take the state of a process now, and pass it to the site after the present step."""
        state = self.states[effect.process, effect.group]
        self._cut.append((effect, state.blocks()))
        self._show_state(effect.process, effect.group, effect.view, state)

    def _show_state(self, process: Address, group: Address, view: int, state: State) -> None:
        """Record the state at a view, unless it was started anew after that view."""
        if view > state.origin:
            self._event("state", process, group=str(group), view=view, state=state.digest())

    def _multicast(self, process: Address, message: ProcessMessage) -> None:
        """Record a multicast: with its group, if a member multicasts to its group alone; otherwise with a list."""
        alone = message.to[0] if len(message.to) == 1 and (process, message.to[0]) in self.within else None
        self._group_of[message.id] = alone
        self._unsafe.setdefault(process, []).append(message)
        where = {"to": list(map(str, message.to))} if alone is None else {"group": str(alone)}
        how = {} if message.kind == "cbcast" else {"primitive": message.kind}
        self._event("multicast", process, message=str(message.id), payload=message.payload.as_json(), **where, **how)

    def _safe(self, process: Address, count: int) -> None:
        """Record that the first multicasts of a process are stable: those before the flush, not those after it."""
        unsafe = self._unsafe.get(process, [])
        self._unsafe[process] = [message for message in unsafe if message.id.number > count]
        for message in unsafe[: len(unsafe) - len(self._unsafe[process])]:
            group = self._group_of[message.id]
            within = {} if group is None else {"group": str(group)}
            self._event("safe", process, message=str(message.id), **within)

    # -- Failures -------------------------------------------------------------------------------

    def _crash_process(self, process: Address) -> None:
        """Record the crash after all that the process is still told, and what others are told before: its causes."""
        self.struck.update(midst_of(self.sites[process.at], process))
        noticed = self.sites[process.at].process_crashed(process)
        told = [effect for effect in noticed if isinstance(effect, ForProcess)]
        while told and told[-1].process != process:
            told.pop()
        for effect in told:
            self._for_process(effect.process, effect.effect)
        self._process_gone(process)
        self._carry_out(process.at, [effect for effect in noticed if effect not in told])

    def _process_gone(self, process: Address) -> None:
        self.gone.add(process)
        left = {key for key in self.within if key[0] == process}
        for key in left:
            del self.within[key]
        for key in [key for key in self.states if key[0] == process]:
            del self.states[key]
        for key in [key for key in self.bulk if key[0] == process]:
            del self.bulk[key]
        leaving = [str(group) for group in self.leaving.pop(process, ()) if (process, group) in left]
        self._event("crash", process, **({"leaving": leaving} if leaving else {}))

    def _crash_site(self, who: Address) -> None:
        if who not in self.sites:
            raise KeyError(who)
        self.struck.update(midst_of(self.sites[who]))
        for action in sorted(ENVIRONMENT_ACTIONS):
            self._record({"action": action, "site": str(who), "arguments": {}, "variables": {}})
        self._stop(who)

    def _stop(self, who: Address) -> None:
        """Remove a site and its processes, including those that were killed but not told yet."""
        site = self.sites.pop(who)
        self.linked.pop(who, None)
        self.gone.add(who)
        self.crash_after.pop(who, None)
        self.paused.discard(who)
        for process in sorted({*site.processes, *(p for p, _ in self.within if p.at == who)}):
            self._process_gone(process)
        self._event("crash", who)
        self.timers = {timer for timer in self.timers if timer[0] != who}
        self.network.deafen(who)
        self.datagrams.deafen(who)

    # -- Helpers --------------------------------------------------------------------------------

    def _new(self, who: Address) -> None:
        running = self.sites if who.kind is Kind.SITE else self.processes()
        if who in self.gone or who in running:
            raise InputError(f"{who} has run before; after a crash a new incarnation or number is needed")

    def _event(self, event: str, process: Address, **fields: Any) -> None:
        if self.on_line is not None:
            self.on_line({"event": event, "process": str(process), **fields})

    def _record(self, line: Line) -> None:
        if self.on_line is not None and (self.recording or "event" in line):
            self.on_line(line)


def _first(effects: Sequence[LinkedEffect], count: int) -> Sequence[LinkedEffect]:
    """The first so many effects. Those that are only records do not count, so that recording changes nothing."""
    ends = [0, *(place for place, effect in enumerate(effects, 1) if not isinstance(effect, ActionTaken))]
    return effects[: ends[count]] if 0 <= count < len(ends) else effects


#: What carries out the moves that are frequent; `World._happen` does the others.
_MAKERS: dict[type, Callable[[World, Any], None]] = {
    moves.Arrive: World._arrive,
    moves.ArriveDatagram: World._arrive_datagram,
    moves.LoseDatagram: World._lose_datagram,
    moves.Fire: World._fire,
    **dict.fromkeys(get_args(Asked), World._ask),
}
