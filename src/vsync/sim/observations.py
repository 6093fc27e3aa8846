"""Records what has happened in the run of a scenario, and decides which facts hold.

Facts depend on the lines of the trace and the packets between sites, not on the variables of state machines. The only
exception is whether a site blocks, which depends on its suspicions.
"""

from __future__ import annotations

import difflib
from collections.abc import Iterable, Iterator
from importlib import import_module
from itertools import takewhile
from typing import Final, assert_never

from attrs import define, field

from vsync.actions import ACTIONS
from vsync.messages import Configure, GroupChanges, Packet, Payload, messages_in, multicasts_in
from vsync.sim import scenario_steps as steps
from vsync.sim.scenario import OLD_ACTIONS, PACKET_WORDS
from vsync.sim.scenario_steps import EVERYTHING, Fact
from vsync.sim.world import ENVIRONMENT_ACTIONS, Line, World
from vsync.symbol_table import TEXT
from vsync.types import Address

#: The modules with actions that the simulator does not import.
_OTHER_MACHINES: Final = ("protocols.cbcast", "protocols.lease", "protocols.watermarks", "node.lifecycle.machine")


@define
class Observations:
    """The events, actions and packets of a run so far.

    ``groups`` has the address of the latest group of each name. A new group may take the name of one that has ended,
    so facts use ``names``, which has the names of all groups by their addresses.
    """

    world: World
    groups: dict[str, str] = field(factory=dict)
    events: list[Line] = field(factory=list)
    taken: set[tuple[str, str]] = field(factory=set)  # process or site, and its action
    sent: list[tuple[str, Address, Address]] = field(factory=list)  # kind of packet, source, destination
    first_arrivals: dict[tuple[str, Address], tuple[str, Address]] = field(factory=dict)
    messages: dict[str, str] = field(factory=dict)  # names of messages in the trace, by content
    crashed: set[str] = field(factory=set)
    left: set[tuple[str, str]] = field(factory=set)
    views: dict[tuple[str, str], Line] = field(factory=dict)  # the last view of a process in a group
    names: dict[str, str] = field(factory=dict)

    # -- Events -----------------------------------------------------------------------------------

    def line(self, line: Line) -> None:
        """Record a line of the trace."""
        if "action" in line:
            self.taken.add((line.get("site") or line["process"], line["action"]))
        if "event" not in line:
            return
        self.events.append(line)
        match line["event"]:
            case "multicast":
                self.messages[line["payload"]] = line["message"]
            case "crash":
                self.crashed.add(line["process"])
            case "leave":
                self.left.add((line["process"], line["group"]))
                self.views.pop((line["process"], line["group"]), None)
            case "install":
                self.views[line["process"], line["group"]] = line["view"]
            case _:
                pass

    def arrived(self, source: Address, destination: Address, packet: Payload) -> None:
        """Record the arrival of a packet."""
        for content in contents(packet):
            self.first_arrivals.setdefault((content, destination), (kind_of(packet), source))

    def forget_setup(self) -> None:
        """Forget the actions and packets so far, because they belong to the setup."""
        self.taken.clear()
        self.sent.clear()

    # -- Facts --------------------------------------------------------------------------------------

    def holds(self, fact: Fact) -> bool:
        """Return whether a fact holds now."""
        match fact:
            case steps.Delivers(processes=who):
                return all(self._delivers(str(p), fact) for p in who)
            case steps.InOneOrder(processes=who, message=message, item=other):
                orders = {tuple(self._of(str(p), {message, other})) for p in who}
                return len(orders) == 1 and len(set(orders.pop())) == 2
            case steps.InView(who=who, number=number, group=group, members=members):
                views = [self._view(str(p), group) for p in who if str(p) not in self.crashed]
                right = (
                    v and v["id"] == number and (not members or v["members"] == list(map(str, members))) for v in views
                )
                return len(views) == len(who) and all(right)
            case steps.Installs(who=who, number=number, group=group):
                return all(self._installed(str(p), number, group) for p in who)
            case steps.Gone(who=who):
                return all(str(each) in self.crashed for each in who)
            case steps.HasLeft(processes=who, group=group):
                return all(any((str(p), g) in self.left for g in self._named(group)) for p in who)
            case steps.Refused(process=p, group=group, reason=reason):
                names = self._named(group)  # a group without members has only its address
                return any(e["name"] in names and e["reason"] == reason for e in self._marks(p, "is refused"))
            case steps.Corrected(process=p, group=group):
                return any(e["of"] in self._named(group) for e in self._marks(p, "is corrected"))
            case steps.SeesSetting(processes=who, setting=setting):
                return all(setting in self._of(str(p), {setting}) for p in who)
            case steps.FlushReturns(process=p):
                return bool(self._marks(p, "flush returns"))
            case steps.HasState(process=p, group=group):
                return any((str(p), g) in self.world.transferred for g in self._named(group))
            case steps.Blocks(sites=sites):
                return all(self._blocks(site) for site in sites)
            case _:
                return self._holds_of_packets(fact)

    def _holds_of_packets(
        self, fact: steps.ComesBy | steps.ComesBefore | steps.Takes | steps.Sends | steps.InFlight
    ) -> bool:
        match fact:
            case steps.ComesBy(message=message, site=site, kind=kind, source=source):
                came_by, came_from = self.first_arrivals.get((message, site), (None, None))
                return kind in (came_by, EVERYTHING) and source == came_from
            case steps.ComesBefore(message=message, site=site, item=other):
                order = [
                    content for content, where in self.first_arrivals if where == site and content in (message, other)
                ]
                return order[:1] == [message]
            case steps.Takes(who=who, action=action):
                return all((str(each), action) in self.taken for each in who)
            case steps.Sends(source=source, kind=kind, site=destination):
                return any(
                    kind in (k, EVERYTHING) and s == source and destination in (None, d) for k, s, d in self.sent
                )
            case steps.InFlight(kind=kind, source=source, site=site):
                packets = self.world.network.channels.get((source, site), ())
                return any(kind in (kind_of(packet), EVERYTHING) for packet in packets)
            case _:
                assert_never(fact)

    def misspelling(self, fact: Fact) -> str:
        """Describe the unknown action that a fact names, with a suggestion. Return "" if it names none."""
        if not isinstance(fact, steps.Takes) or fact.action in OLD_ACTIONS or _is_action(fact.action):
            return ""
        (near,) = difflib.get_close_matches(fact.action, [*ACTIONS, *ENVIRONMENT_ACTIONS], n=1, cutoff=0)
        return f"unknown action {fact.action!r}. Did you mean {near}?"

    def instead(self, fact: Fact) -> str:
        """Describe what has happened instead of a fact that does not hold."""
        match fact:
            case steps.Delivers(processes=who) | steps.InOneOrder(processes=who):
                return "; ".join(f"{p} has delivered {', '.join(self._of(str(p))) or 'nothing'}" for p in who)
            case steps.SeesSetting(processes=who):
                return "; ".join(f"{p} has seen {', '.join(self._of(str(p))) or 'nothing'}" for p in who)
            case steps.InView(who=who, group=group) | steps.Installs(who=who, group=group):
                return "; ".join(self._describe_view(str(p), group) for p in who)
            case steps.ComesBy(message=message, site=site) | steps.ComesBefore(message=message, site=site):
                kind, source = self.first_arrivals.get((message, site), ("", None))
                return f"it came by {kind} from {source}" if kind else f"{message} has not come to {site}"
            case steps.Refused(process=p):
                told = [f"{e['name']}: {e['reason']}" for e in self._marks(p, "is refused")]
                return f"{p} was refused {', '.join(told) or 'nothing'}"
            case steps.Sends(source=source) | steps.InFlight(source=source):
                kinds = sorted({k for k, s, _ in self.sent if s == source})
                return f"{source} has sent {', '.join(kinds) or 'nothing'}"
            case _:
                return self.misspelling(fact) or "it does not hold"

    # -- Helpers ------------------------------------------------------------------------------------

    def _delivers(self, p: str, fact: steps.Delivers) -> bool:
        order = self._of(p)
        if fact.message not in order:
            return False
        if fact.item:
            return fact.item in order[order.index(fact.message) + 1 :]
        if not fact.group:
            return True
        named = self._named(fact.group)
        current: dict[str, int] = {}  # the number of the view of each such group that the process is in
        for event in takewhile(lambda e: self._item(e, p) != fact.message, self._all_of(p)):
            if event["event"] == "install" and event["group"] in named:
                current[event["group"]] = event["view"]["id"]
            elif event["event"] == "leave":
                current.pop(event["group"], None)
        return fact.number in current.values()

    def _of(self, p: str, only: Iterable[str] | None = None) -> list[str]:
        """Return the messages and configuration changes that a process has delivered, in order."""
        items = [item for event in self._all_of(p) if (item := self._item(event, p))]
        return [item for item in items if only is None or item in only]

    def _item(self, event: Line, p: str) -> str:
        if event["process"] != p:
            return ""
        if event["event"] == "deliver":
            return next((content for content, name in self.messages.items() if name == event["message"]), "")
        return f"{event['key']}={event['value']}" if event.get("label") == "is configured" else ""

    def _installed(self, p: str, number: int, group: str) -> bool:
        named = self._named(group)
        return any(
            e["event"] == "install" and e["group"] in named and e["view"]["id"] == number for e in self._all_of(p)
        )

    def _all_of(self, p: str) -> Iterator[Line]:
        return (event for event in self.events if event["process"] == p)

    def _marks(self, p: Address, label: str) -> list[Line]:
        return [event for event in self._all_of(str(p)) if event.get("label") == label]

    def _named(self, name: str) -> list[str]:
        """Return what events call the groups of this name: their addresses, the latest first, or the name itself."""
        return [*(address for address, its_name in reversed(self.names.items()) if its_name == name), name]

    def _view(self, p: str, group: str) -> Line | None:
        return next((self.views[p, g] for g in self._named(group) if (p, g) in self.views), None)

    def _describe_view(self, p: str, group: str) -> str:
        view = self._view(p, group)
        where = f"view {view['id']} with {', '.join(view['members'])}" if view else f"no view of {group}"
        return f"{p} has crashed or was stopped in {where}" if p in self.crashed else f"{p} is in {where}"

    def _blocks(self, site: Address) -> bool:
        state = self.world.sites.get(site)
        return state is not None and state.agreed_view() is not None and not state.has_majority()


def _is_action(name: str) -> bool:
    """Return whether an action has this name. A state machine registers its actions only when it is imported."""
    if name not in ACTIONS:
        for module in _OTHER_MACHINES:
            import_module(f"vsync.{module}")
    return name in ACTIONS or name in ENVIRONMENT_ACTIONS


def kind_of(packet: Payload) -> str:
    """Return the name of this kind of packet in a scenario."""
    name = type(packet).__name__
    return PACKET_WORDS.get(name, name)


def contents(packet: Payload) -> Iterator[str]:
    """Return the multicasts of processes and the settings that a packet contains."""
    for each in messages_in(packet) if isinstance(packet, Packet) else ():
        for multicast in multicasts_in(each.payload):
            yield multicast.payload.look_up(TEXT, str)
        if isinstance(each.payload, GroupChanges):
            yield from (f"{c.key}={c.value}" for c in each.payload.changes if isinstance(c, Configure))
