"""The guarantees of progress: what must have happened when faults have ended and time for recovery has passed.

The guarantees of safety (`vsync.check.guarantees`) say that nothing wrong happens; these say that something does
happen. They concern a whole system, so they are judged while it runs, not from a trace. Each holds under conditions,
which speak of machines and the network only (`vsync.sim.nodes.premises`).

Spec: the properties over time of SiteViews, Groups and Flush.
Paper: Birman and Joseph 1987, sections 2.1 and 2.4.
"""

from __future__ import annotations

from collections import Counter
from typing import Any, Final

from attrs import frozen

from vsync.protocols.link import QUEUE_MAX
from vsync.sim import moves
from vsync.sim.moves import Move
from vsync.sim.nodes.calls import Calls
from vsync.sim.nodes.kept import imprint, tables
from vsync.sim.nodes.premises import Fates
from vsync.sim.rest import under_way_over_links
from vsync.sim.world import SITES, World
from vsync.types import Address
from vsync.wire.link_format import FRAGMENT_BYTES_MAX
from vsync.wire.parts import PART_BYTES


@frozen
class Promise:
    """What a guarantee of progress says, and when it holds; `traces/PROGRESS.md` explains the conditions."""

    says: str
    holds_if: str


PROGRESS: Final = {
    "MembershipPrecision": Promise("All sites that work are in one view, and no other site is.", "a majority goes on"),
    "CallTermination": Promise(
        "Each call has ended: it is done, or refused with a reason.", "a majority goes on, and the caller still runs"
    ),
    "DeliveryTermination": Promise(
        "What was multicast has been delivered to each destination that is still there.",
        "a majority goes on, and the sender still runs",
    ),
    "TimelyExclusion": Promise(
        "A site that is down or deaf is excluded in time; so is one of two sites that stay cut off from each other.",
        "a majority goes on",
    ),
    "NoWrongExclusion": Promise("A site that was never down, cut off or too slow is never excluded.", "always"),
    "BoundedMemory": Promise(
        "What a site keeps is bounded by what is there: sites, groups and processes.", "nothing is under way"
    ),
    "CleanRefusal": Promise("A call that raises an error has changed nothing.", "always"),
    "NoWrongRefusal": Promise("No site refuses what another site has sent.", "always"),
    "FlushIndication": Promise(
        "When `flush` returns, each destination that is still there has delivered the caller's earlier multicasts.",
        "always",
    ),
}
"""The guarantees of progress."""

ROOM: Final = 40
"""How many entries a table of a site may have that are not explained by what is there."""

FRAGMENTS: Final = PART_BYTES // FRAGMENT_BYTES_MAX
LEFT: Final = {"links.linked[].queue": QUEUE_MAX + FRAGMENTS, "links.linked[].partial": FRAGMENTS}
"""How many fragments may be left in a link with a machine that is away: unsent, and of a message that never ended."""


LARGE: Final = 500_000
"""A site may refuse a message of more characters."""


@frozen(kw_only=True)
class Verdict:
    """The verdict on one guarantee of progress.

    ``cases`` is how often it was put to the test; ``sentence`` says how it is broken, and is empty if it is not.
    """

    guarantee: str
    cases: int
    sentence: str = ""


class Progress:
    """Judges the guarantees of progress in one run, from its moves and events."""

    def __init__(self, world: World, fates: Fates) -> None:
        self.world = world
        self.fates = fates
        self.calls = Calls(world)
        self.now_ms = 0
        self.cases: Counter[str] = Counter()
        self.broken: dict[str, str] = {}
        self.view: tuple[int, tuple[str, ...]] = (0, ())  # the latest view of the sites
        self.awaited: dict[str, set[str]] = {}  # for each message, the processes that must still deliver it
        self.sent_to: dict[str, dict[str, set[str]]] = {}  # for each: who was meant by each group or process
        self.numbers: dict[str, int] = {}  # the number of the call that has multicast each of these messages

    # -- Watching -------------------------------------------------------------------------------

    def before(self, move: Move, now_ms: int) -> dict[str, bytes]:
        """Note a move that is about to be made; returns the imprint of the site if it is likely to refuse it."""
        self.now_ms = now_ms
        if type(move) is moves.ArriveDatagram or type(move) is moves.Fire:
            return {}
        self.calls.begin(move, now_ms)
        match move:
            case moves.CallWrongly():
                return imprint(self.world.linked[move.process.at])
            case moves.Multicast(payload=str(text)) if len(text) > LARGE:
                return imprint(self.world.linked[move.process.at])
        return {}

    def after(self, move: Move, before: dict[str, bytes]) -> None:
        """Note that a move has been made, and whether a site has refused it."""
        if type(move) is moves.ArriveDatagram:
            self.cases["NoWrongRefusal"] += 1
        if not self.world.refusals or self.world.refusals[-1][0] is not move:
            return
        refused = [error for one, error in self.world.refusals if one is move]
        self.calls.refused(move)
        if isinstance(move, moves.ArriveDatagram):
            self._break(
                "NoWrongRefusal",
                f"at {self.now_ms} ms, {move.destination} refuses what {move.source} has sent: {refused[0]}"[:500],
            )
        if before and isinstance(move, moves.CallWrongly | moves.Multicast):
            self.cases["CleanRefusal"] += 1
            after = imprint(self.world.linked[move.process.at])
            if changed := [name for name, part in after.items() if part != before.get(name)]:
                what = f"{type(refused[0]).__name__} for {self._called(move)}"
                self._break(
                    "CleanRefusal", f"{move.process} gets {what}, but its site has changed: {', '.join(changed)}"
                )

    def observe(self, line: dict[str, Any]) -> None:
        """Note an event."""
        ended = self.calls.observe(line)
        match line:
            case {"event": "install", "group": group, "view": view} if group == SITES:
                self._views(view["id"], tuple(view["members"]))
            case {"event": "multicast", "message": message, "process": sender}:
                self.cases["DeliveryTermination"] += 1
                to = line.get("to") or [line["group"]]
                self.sent_to[message] = {each: self._destinations(Address.parse(sender), each) for each in to}
                self.awaited[message] = set().union(*self.sent_to[message].values())
                self.numbers[message] = min((call.number for call in ended), default=self.calls.made)
            case {"label": "flush returns", "process": process} if ended:
                self._flushed(process, ended[0].number)
            case {"event": "deliver", "message": message, "process": process}:
                self._needless(process, message)
            case {"event": "crash", "process": name} if name in map(str, self.world.ceased):
                self._excluded(name, "it has to cease")
            case {"event": "leave", "group": group, "process": process}:
                for message in [message for message, to in self.sent_to.items() if group in to]:
                    self._needless(process, message)

    def _called(self, move: Move) -> str:
        """A call that a site has refused, in words."""
        if isinstance(move, moves.CallWrongly):
            return move.call
        return f"a message of {len(str(move.payload))} characters" if isinstance(move, moves.Multicast) else "a call"

    def _destinations(self, sender: Address, to: str) -> set[str]:
        """The running processes that a multicast goes to, as the site of its sender sees groups and sites."""
        groups = self.world.sites[sender.at].groups
        meant = groups.recipients([Address.parse(to)]).intersection(self.world.processes())
        return {str(process) for process in meant if process.at in groups.site_view.members}

    def _needless(self, process: str, message: str) -> None:
        """Nobody waits any longer for this process to deliver the message."""
        if message in self.awaited:
            self.awaited[message].discard(process)
            if not self.awaited[message]:
                del self.awaited[message], self.sent_to[message], self.numbers[message]

    def _flushed(self, process: str, number: int) -> None:
        """Judge whether what the process had multicast before this call of ``flush`` has been delivered."""
        self.cases["FlushIndication"] += 1
        there = {str(other) for other in self.world.processes() if str(other.at) in self.view[1]}
        own = [m for m in self.awaited if m.partition(":")[0] == process and self.numbers[m] < number]
        for message in own:
            if lacking := self._lacking(message) & there:
                self._break(
                    "FlushIndication",
                    f"at {self.now_ms} ms, flush returns to {process}, and {min(lacking)} has not delivered {message}",
                )

    def _views(self, number: int, sites: tuple[str, ...]) -> None:
        before, members = self.view
        if number <= before:
            return
        self.view = number, sites
        running = set(map(str, self.world.sites))
        for name in members:
            if name in running and name not in sites:
                self._excluded(name, f"view {number} is without it")

    def _excluded(self, name: str, how: str) -> None:
        """Judge the exclusion of a site that works."""
        if self.fates.steady(Address.parse(name).site):
            self._break("NoWrongExclusion", f"{name} works and was always reached, but at {self.now_ms} ms {how}")

    def excluded_in_time(self, sentence: str) -> None:
        """Note that a site had to be excluded by now; a sentence says so if it was not."""
        if self.fates.majority_goes_on:
            self.cases["TimelyExclusion"] += 1
            if sentence:
                self._break("TimelyExclusion", sentence)

    def _break(self, guarantee: str, sentence: str) -> None:
        self.broken.setdefault(guarantee, sentence)

    # -- Judging --------------------------------------------------------------------------------

    def unfinished(self) -> dict[str, str]:
        """The guarantees that do not hold yet, each with a sentence. Those after the first may follow from it."""
        if apart := self._apart():
            return {"MembershipPrecision": apart}
        found = {}
        if waiting := self.calls.waiting():
            more = f" (and {len(waiting) - 1} more calls)" if waiting[1:] else ""
            found["CallTermination"] = f"{waiting[0]}, and has no answer{more}"
        elif waiting_for_state := sorted(p for site in self.world.sites.values() for p in site.transfers.waiting()):
            found["CallTermination"] = f"{waiting_for_state[0]} has joined a group, and has no state or no welcome"
        if missing := self._undelivered():
            found["DeliveryTermination"] = missing
        return found

    def _apart(self) -> str:
        views = {site: state.views.view for site, state in sorted(self.world.sites.items())}
        if not views:
            return "no site runs"
        for site, view in views.items():
            if view is None:
                return f"{site} works, and is in no view"
            if set(view.sites) != set(views):
                dead = [str(other) for other in view.sites if other not in views]
                lacking = [str(other) for other in views if other not in view.sites]
                said = [f"has {', '.join(dead)}, not running"] * bool(dead)
                said += [f"lacks {', '.join(lacking)}, running"] * bool(lacking)
                return f"view {view.id} of {site} {' and '.join(said)}"
            if view != next(iter(views.values())):
                return f"{site} is in view {view.id}, and {next(iter(views))} is in another one"
        return ""

    def _undelivered(self) -> str:
        there = {str(process) for process in self.world.processes()}
        for message in self.awaited:
            sender = message.partition(":")[0]
            if sender in there and (lacking := self._lacking(message)):
                return f"{sender} has multicast {message}, and {min(lacking)} has not delivered it"
        return ""

    def _lacking(self, message: str) -> set[str]:
        """The running processes that must still deliver a message of a running process.

        One that is out of the group again before it was welcomed has never been in it. It need not deliver the message.
        """
        sender = Address.parse(message.partition(":")[0])
        still = (meant & self._destinations(sender, to) for to, meant in self.sent_to[message].items())
        return self.awaited[message] & set().union(*still)

    def measure(self) -> None:
        """Judge what the sites keep, if nothing is under way."""
        if self.unfinished() or under_way_over_links(self.world):
            return
        groups = next(iter(self.world.sites.values())).groups.directory.values() if self.world.sites else ()
        there = len(self.fates.machines) + len(self.world.processes())
        there += sum(1 + len(group.view.members) + len(group.configuration) for group in groups)
        for site, linked in sorted(self.world.linked.items()):
            self.cases["BoundedMemory"] += 1
            for place, size in tables(linked).items():
                if not place.endswith("(bytes)") and size > there + ROOM + LEFT.get(place, 0):
                    self._break(
                        "BoundedMemory",
                        f"nothing is under way, but {site} keeps {size} entries in {place}; "
                        f"sites, groups, members and processes are {there} together",
                    )

    def verdicts(self, unfinished: dict[str, str], after_ms: int) -> tuple[Verdict, ...]:
        """The verdicts at the end of the run, given what is unfinished then, so long after the last fault."""
        if self.fates.troubled:
            self.cases["NoWrongExclusion"] += sum(self.fates.steady(site.site) for site in self.world.sites)
        if self.fates.majority_goes_on:
            self.cases["MembershipPrecision"] += 1
            self.cases["CallTermination"] += self.calls.made
            for guarantee, sentence in unfinished.items():
                self._break(guarantee, f"{after_ms / 1000:.0f} s after the last fault, {sentence}")
        else:
            del self.cases["DeliveryTermination"]
        return tuple(
            Verdict(guarantee=name, cases=self.cases[name], sentence=self.broken.get(name, "")) for name in PROGRESS
        )
