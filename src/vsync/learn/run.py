"""A run in a lesson: real sites with one group, driven by moves in words, and checked event by event.

Sites are called A, B, C; one that has started again is A'. The first process of a site bears its name, the next is A2.
The group is there when the run begins, and that view counts as view 1.

Spec: the environment of Flush, SiteViews and Groups. Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

import contextlib
import pickle
from collections.abc import Iterator
from functools import cache
from typing import Final

import attrs

from vsync.check.guarantees.properties import Violation
from vsync.check.live import LiveChecker
from vsync.check.show.mechanism import Packet
from vsync.errors import InputError, RemoteProtocolError
from vsync.learn.disk import Disk
from vsync.learn.one_order import as_uniform
from vsync.learn.world import GROUP, LessonWorld, name_of
from vsync.messages import Refusal
from vsync.sim.environment import moves
from vsync.sim.environment.network import Channel
from vsync.sim.replaying.narrator import Narrator
from vsync.sim.world import SITES, Line
from vsync.traces.calls import CALL_ACTIONS
from vsync.traces.format import Header
from vsync.types import Address

KINDS: Final = ("overtake", "crash", "kill", "suspect", "join", "leave", "restart", "timers")
"""The moves that a setting may allow, beyond those that send and steer packets."""
SENDS: Final = {"multicasts": "cbcast", "abcasts": "abcast", "gbcasts": "gbcast"}
SLOW, FAST = "slow link to", "link works again to"
"""How a picture says that a link is held, or released."""
FIRST_LINE: Final = 2
"""The line of the first event in the trace of a run."""
PROCESSES_MAX: Final = 6
PACKETS_MAX: Final = 600
"""How many packets may arrive in one move. Sites that suspect each other for good may never settle."""
REFUSALS_MAX: Final = 6
"""After so many refused take-overs in one move, two coordinators are taken to outbid each other for good."""


@attrs.frozen(kw_only=True)
class Setting:
    """How many sites there are, which kinds of moves are allowed, and which multicasts.

    Each of the ``sends`` is a move like "A multicasts hello", and can be made once; * is any sender or text.
    With ``one_order``, the order of ABCASTs is checked at once, which is right as long as nobody fails.
    A run may begin with the ``given`` moves, also if they are of other kinds.
    ``shows`` and ``value`` are the keys ``show`` and ``value`` of a lesson: they change only the picture.
    """

    sites: int = attrs.field(default=3, validator=attrs.validators.in_(range(2, 6)))
    allows: tuple[str, ...] = attrs.field(default=KINDS[1:], converter=tuple[str, ...])
    sends: tuple[str, ...] = attrs.field(default=tuple(f"* {verb} *" for verb in SENDS), converter=tuple[str, ...])
    one_order: bool = False
    given: tuple[str, ...] = attrs.field(default=(), converter=tuple[str, ...])
    shows: tuple[str, ...] = attrs.field(default=("packets",), converter=tuple[str, ...])
    value: tuple[str, ...] = attrs.field(default=(), converter=tuple[str, ...])


class LessonRun:
    """One run. ``events`` is its trace.

    With ``recording``, ``actions`` has the steps of the protocols in the last move, and a ``narrator`` follows the run.
    """

    def __init__(self, setting: Setting, *, recording: bool = False) -> None:
        self.setting = setting
        self.world: LessonWorld = pickle.loads(_pickled_world(setting.sites, recording))
        self.world.on_line = self._observe
        self.narrator = Narrator(self.world, name_of, lambda m: m.payload.text) if recording else None
        if self.narrator:
            self.world.after_move, self.narrator.is_site_view = self.narrator.move_ended, False
        self.named = {name_of(site): site for site in self.world.sites}
        self.held: set[Channel] = set()
        self.delayed: set[Packet] = set()  # those that have waited on a held link
        self.disk = Disk()
        self.made: list[str] = []
        self.is_livelocked = False  # whether the last move was to settle, and gave up
        self.events: list[Line] = []
        self.checked_events: list[Line] = []  # the same, as the checker sees them
        self.actions: list[Line] = []
        self.violations: list[Violation] = []
        self.checker = LiveChecker(Header())
        self._texts: dict[str, str] = {}
        self._sent: list[str] = []
        self._started = self.world.processes()
        for (process, _), view in sorted(self.world.member_views.items()):
            self._observe({"event": "install", "process": str(process), "view": view.as_json()})
        if self.narrator:
            self.narrator.move_ended()

    def members(self) -> dict[str, Address]:
        """The processes that are in a view, by name."""
        return {name_of(process): process for process, _ in self.world.memberships()}

    def names(self) -> list[str]:
        """The names of all processes that have been started."""
        return [*map(name_of, self._started)]

    def token_of(self, who: str) -> int:
        """The token with which a process writes to the disk: the number of its last view."""
        return max((e["view"]["id"] for e in self.events if e["event"] == "install" and e["process"] == who), default=0)

    def offers(self, kinds: tuple[str, ...] = ()) -> Iterator[str]:
        """The moves that can be made now, with the kinds that the setting allows, or with these."""
        world, allows, members = self.world, kinds or self.setting.allows, self._staying()
        for who, verb, text in map(str.split, self.setting.sends):
            text = f"m{len(self._sent) + 1}" if text == "*" else text
            yield from (f"{name} {verb} {text}" for name in members if who in (name, "*") and text not in self._sent)
        for channel in world.network.arriving():
            yield f"arrive {link(channel)}"
            if "overtake" in allows:
                yield from (f"arrive {link(channel)} {k + 1}" for k in range(1, world.network.waiting(*channel)))
            if channel[0] not in world.sites:
                yield f"lose {link(channel)}"
        links = {(one, other) for one in world.sites for other in world.sites if one != other}
        for channel in sorted(links.union(world.network.arriving())):
            yield f"{'release' if channel in self.held else 'hold'} {link(channel)}"
        yield from ["step"] * bool(self._free()) + ["settle"] + ["timers"] * ("timers" in allows and bool(world.timers))
        yield from (f"{kind} {name}" for kind in ("kill", "leave") if kind in allows for name in members)
        for site in world.operational():
            views, name = world.sites[site].views, name_of(site)
            yield from [f"crash {name}"] * ("crash" in allows)
            yield from [f"join {name}"] * ("join" in allows and len(self._started) < PROCESSES_MAX)
            for other in views.current.sites if "suspect" in allows else ():
                if other != site:
                    yield f"{name} {'trusts' if other in views.suspected else 'suspects'} {name_of(other)}"
        if "restart" in allows and world.operational():
            yield from (
                f"restart {n}" for n, site in self.named.items() if site in world.gone and f"{n}'" not in self.named
            )

    def allows(self, move: str) -> bool:
        """Whether a move can be made now."""
        match move.split():
            case [who, verb, text] if {f"* {verb} *", f"{who} {verb} *"}.intersection(self.setting.sends):
                return who in self._staying() and text not in self._sent
            case [who, "writes", _]:
                return who in self.members()
        is_given = (*self.made, move) == self.setting.given[: len(self.made) + 1]
        return move in self.offers(KINDS if is_given else ())

    def make(self, move: str) -> None:
        """Make a move. Raises ``InputError`` if it is not possible now."""
        if not self.allows(move):
            raise InputError(f"the move {move!r} is not possible now: choose from {', '.join(self.offers())}")
        self.made.append(move)
        self.actions, self.is_livelocked = [], False
        match move.split():
            case [who, verb, text] if verb in SENDS:
                self._sent.append(text)
                self.world.make(
                    moves.Multicast(process=self.members()[who], to=self._group_of(who), payload=text, kind=SENDS[verb])
                )
                if self.narrator and text not in self._texts.values():
                    self.narrator.note(
                        who, f"{text} must wait", "no sending in a flush", predicate=f"must wait with {text}"
                    )
            case [who, "writes", text]:
                self.disk.write(who, text, self.token_of(who), self.narrator)
            case [who, "suspects" | "trusts" as verb, other]:
                kind = moves.Suspect if verb == "suspects" else moves.Trust
                self.world.make(kind(site=self.named[who], suspected=self.named[other]))
            case ["arrive" | "lose" | "hold" | "release" as verb, ends, *place]:
                source, to = ends.split(">")
                self._move_packet(verb, (self.named[source], self.named[to]), int(place[0]) if place else 1)
            case [verb, who]:
                self._change(verb, who)
            case ["step"]:
                self._move_packet("arrive", self._free()[0])
            case ["timers"]:
                for owner, timer in sorted(self.world.timers):
                    self.world.make(moves.Fire(owner=owner, timer=timer))
            case _:
                self._settle()
        if self.narrator:
            self.delayed |= {packet for channel, packet in self.narrator.in_flight() if channel in self.held}

    def finish(self) -> None:
        """Release all links, and let everything arrive."""
        for move in [*(move for move in self.offers() if move.startswith("release")), "settle"]:
            self.make(move)

    def _staying(self) -> list[str]:
        return [name for name in self.members() if f"leave {name}" not in self.made]

    def _group_of(self, who: str) -> tuple[Address, ...]:
        return tuple(group for process, group in self.world.member_views if name_of(process) == who)

    def _free(self) -> list[Channel]:
        return [
            channel for channel, packets in self.world.network.channels.items() if packets and channel not in self.held
        ]

    def _move_packet(self, verb: str, channel: Channel, place: int = 1) -> None:
        if verb == "arrive":
            packets = self.world.network.channels[channel]
            packets.appendleft(packets[place - 1])
            del packets[place]
            with contextlib.suppress(RemoteProtocolError):  # a node, too, drops what only a broken site would send
                self.world.make(moves.Arrive(source=channel[0], destination=channel[1]))
        elif verb == "lose":
            self.world.network.shorten(*channel, 1)
            if self.narrator:
                self.narrator.move_ended()
        else:
            self.held ^= {channel}
            if self.narrator:
                self.narrator.held = frozenset((name_of(source), name_of(to)) for source, to in self.held)
                self.narrator.note(
                    name_of(channel[0]), f"{SLOW if channel in self.held else FAST} {name_of(channel[1])}"
                )

    def _change(self, verb: str, who: str) -> None:
        world = self.world
        if self.narrator and verb != "crash":  # from here on, the views of the group have numbers of their own
            self.narrator.is_site_view = True
        if verb == "kill":
            world.make(moves.CrashProcess(process=self.members()[who]))
        elif verb == "leave":
            world.make(moves.LeaveGroup(process=self.members()[who], group=self._group_of(who)[0]))
        elif verb == "crash":
            world.make(moves.CrashSite(site=self.named[who]))
        elif verb == "restart":
            site = self.named[f"{who}'"] = Address.of_site(self.named[who].site, self.named[who].incarnation + 1)
            if self.narrator:
                self.narrator.note(name_of(site), "starts again")
            world.make(moves.StartSite(site=site, contacts=tuple(world.operational())))
        else:
            site = self.named[who]
            self._started.append(process := site.process(1 + sum(each.at == site for each in self._started)))
            world.make(moves.StartProcess(process=process))
            if self.narrator:
                self.narrator.note(name_of(process), "asks to join")
            world.make(moves.JoinGroup(process=process, name=GROUP, create=False, with_state=True))

    def _settle(self) -> None:
        """Let packets arrive on the links that are not held. When none is left, let sites notice who has crashed."""
        world, refusals = self.world, 0
        for _ in range(PACKETS_MAX):
            if free := self._free():
                refusals += isinstance(world.network.channels[free[0]][0], Refusal)
                if refusals > REFUSALS_MAX:
                    break
                self._move_packet("arrive", free[0])
                continue
            views = [(site, world.sites[site].views) for site in world.operational()]
            unnoticed = [
                (s, q) for s, of in views for q in of.current.sites if q in world.gone and q not in of.suspects
            ]
            if not unnoticed:
                return
            for site, other in unnoticed:
                if site in world.sites:
                    world.make(moves.Suspect(site=site, suspected=other))
        self.is_livelocked = True

    def _observe(self, line: Line) -> None:
        if "action" in line and line["action"] not in CALL_ACTIONS and self.narrator:
            self.actions.append(line)
            self.narrator.action(line)
        if line.get("event", "mark") == "mark" or line.get("group") == SITES or line["process"].count(".") < 2:
            return
        event, before = {"event": line["event"], "process": name_of(line["process"])}, self.setting.sites - 1
        match line:
            case {"event": "install", "view": view}:
                event["view"] = {"id": view["id"] - before, "members": [*map(name_of, view["members"])]}
            case {"event": "multicast", "message": message, "payload": text}:
                event["message"] = self._texts[message] = text
                if "primitive" in line:
                    event["primitive"] = line["primitive"]
            case {"message": message}:
                event["message"] = self._texts[message]
            case {"event": "state"}:
                event |= {"view": line["view"] - before, "state": line["state"]}
        if self.narrator:
            self.narrator.event(FIRST_LINE + len(self.events))
        self.events.append(event)
        self.checked_events.append(as_uniform(event) if self.setting.one_order else event)
        self.violations += self.checker.observe(self.checked_events[-1])


def link(channel: Channel) -> str:
    """A channel as moves name it."""
    return f"{name_of(channel[0])}>{name_of(channel[1])}"


@cache
def _pickled_world(sites: int, recording: bool) -> bytes:
    return pickle.dumps(LessonWorld.bootstrapped(sites, recording=recording))
