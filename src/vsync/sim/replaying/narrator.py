"""Puts a world's packets and protocol steps into words for a picture (`vsync.check.show.mechanism`)."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Final

from vsync import messages as packets
from vsync.check.narration.packets import label_for
from vsync.check.show.mechanism import Fate, Inside, Link, Mechanism, Move, Note, Packet, Topic
from vsync.messages import Payload
from vsync.messages.content import multicasts_in
from vsync.messages.multicast import is_packet, messages_in
from vsync.sim.environment.network import Channel, Network
from vsync.sim.replaying.inspector import Inspector
from vsync.sim.replaying.watched_links import SIGNS_OF_LIFE, WatchedLinks
from vsync.sim.world import Line, World
from vsync.types import Address

_ACKNOWLEDGEMENTS: Final = (packets.Delivered, packets.Stability, packets.Acknowledgement, packets.BlockReceived)
_TOPICS: Final[dict[type, Topic]] = {
    packets.Report: "voting", packets.Interrogation: "voting", packets.Response: "voting",
    packets.ViewProposal: "voting", packets.Accepted: "voting", packets.Refusal: "voting",
    packets.Commitment: "decision", packets.Dismissal: "decision",
    packets.Flush: "flush", packets.Ready: "flush", packets.Delivered: "flush",
}  # fmt: skip


class Narrator:
    """Watches a world. Its owner passes on each line of the trace, and says when a move has ended.

    Args:
        world: The world, which records its protocol steps.
        name_of: Gives the process on whose line a site's packets and steps are drawn.
        text_of: Gives the name of a process's multicast.
    """

    def __init__(
        self, world: World, name_of: Callable[[Address | str], str], text_of: Callable[[packets.ProcessMessage], str]
    ) -> None:
        self.mechanism = Mechanism()
        self._world, self._name_of, self._text_of = world, name_of, text_of
        self._in_flight: dict[tuple[Channel, int], list[Packet]] = {}  # by the identity of their payload
        self._texts: dict[str, str] = {}  # by the identifier of the message between sites
        self._inspector = Inspector(name_of, self._texts, text_of)
        self._insides: dict[str, Inside] = {}
        self.others: dict[str, Inside] = {}
        """What the stage is to show of things that are no sites, such as a disk."""
        self.held: frozenset[Link] = frozenset()
        """The links that let nothing pass."""
        self.is_site_view = True
        """Whether the number of a flush's view may differ from the group's, so that a reader must know which it is."""
        self._sent: list[Packet] = []
        self.numbers: dict[str, int] = {}
        """The final number of each ABCAST that has one, by its name."""
        self.without_number: set[tuple[str, str]] = set()
        """The names of each site and message such that the site has delivered the message without a final number."""
        self.move_began = 0
        """The index of the first entry of the current move."""
        world.network = _WatchedNetwork(self)
        self._links = WatchedLinks(world) if world.links else None

    @property
    def _view(self) -> str:
        return "site view" if self.is_site_view else "view"

    def event(self, line: int) -> None:
        """Take the service event on this line."""
        self.mechanism.entries.append(line)

    def note(self, process: str, text: str, *details: str, predicate: str = "") -> None:
        """Take something that happens between two moves."""
        self.mechanism.entries.append(Note(process=process, text=text, details=details, predicate=predicate))
        self.move_ended()

    def action(self, line: Line) -> None:
        """Take a line with a protocol step."""

        def note(text: str, topic: Topic, *details: str, label: str | None = None) -> None:
            process = self._name_of(line["site"])
            self.mechanism.entries.append(Note(process=process, text=text, topic=topic, details=details, label=label))

        arguments, variables = line.get("arguments", {}), line.get("variables", {})
        match line["action"]:
            case "SiteViews!Suspect":
                note(f"suspects {', '.join(map(self._name_of, arguments['Q']))}", "")
            case "SiteViews!Commit":
                note(f"decides: {', '.join(map(self._name_of, variables['replies']))} voted", "agreement", label="")
            case "Flush!Forward" if arguments["continuing"]:
                note(f"flushes for {self._view} {arguments['view']['id']}", "flush", "stops sending", label="")
            case "Flush!Confirm":
                note("has every Flush", "flush", label="")
            case "Abcast!Order" if message := self._texts.get(arguments["m"]):
                numbers = sorted(each["number"] for each in variables["proposals"] if each["id"] == arguments["m"])
                final = variables["clock"]  # the sender's own clock may be ahead of all proposals
                how = f"max({','.join(map(str, numbers))})=" if final == max(numbers, default=0) else ""
                self._note_number(self._name_of(line["site"]), message, f"{how}{final}")
                self.numbers[message] = final
            case "Abcast!DeliverInOrder" | "Gbcast!DeliverRest" if message := self._texts.get(arguments["m"]):
                named = (each["number"] for each in variables["context"] if each["id"] == arguments["m"])
                if variables["received"].get(arguments["m"]) == 0 and not any(named):
                    self.without_number.add((self._name_of(line["site"]), message))

    def move_ended(self) -> list[Packet]:
        """End a step: note the state of each site, and which messages begin to wait. Return what it has sent."""
        if self._links:
            self._links.move_ended()
        entries = self.mechanism.entries
        if self._sent and len(entries) == self.move_began:
            entries.append(None)  # a timer has sent them, and they need a place in this move
        for packet in self._sent:  # it leaves from an entry of this move; after a multicast, from that
            is_multicast = packet.has_message and isinstance(entries[self.move_began], int)
            packet.sent = self.move_began if is_multicast else max(packet.sent, self.move_began)
        sites = self._world.sites.items()
        insides = {self._name_of(who): self._inspector.inside(site, self.is_site_view) for who, site in sites}
        changed = {
            name: inside for name, inside in (insides | self.others).items() if inside != self._insides.get(name)
        }
        for name, inside in changed.items():
            before = {(each.message, each.number) for each in self._insides.get(name, Inside()).waiting}
            for each in inside.waiting:
                if (each.message, each.number) not in before:
                    details = tuple(filter(None, (each.number, each.reason)))
                    text, label = f"holds back {each.message}", "" if each.number else None
                    entries.append(Note(process=name, text=text, label=label, details=details, held_back=each.message))
        self._insides |= changed
        self.mechanism.moves.append(Move(end=len(entries), insides=changed, held=self.held))
        sent, self._sent, self.move_began = self._sent, [], len(entries)
        return sent

    def in_flight(self) -> list[tuple[Channel, Packet]]:
        """Return the packets in flight, channel by channel."""
        network, found = self._world.network, []
        for channel in network.arriving():
            copies = {key: iter(same) for (of, key), same in self._in_flight.items() if of == channel}
            found += [
                (channel, next(copies[id(payload)])) for payload in network.channels[channel] if id(payload) in copies
            ]
        return found

    def sent(self, channel: Channel, payload: Payload) -> None:
        """Take a packet that enters a channel."""
        if isinstance(payload, SIGNS_OF_LIFE):
            return
        carried = self._texts_in(messages_in(payload)) if is_packet(payload) else []
        source, to = map(self._name_of, channel)
        label, step = label_for(payload, self._name_of, self._texts, self._view), len(self.mechanism.entries) - 1
        topic = _TOPICS.get(type(payload), "agreement")
        packet = Packet(source=source, to=to, label=label, sent=step, has_message=bool(carried), topic=topic)
        packet.is_acknowledgement = isinstance(payload, _ACKNOWLEDGEMENTS)
        packet.messages = tuple(carried)
        if isinstance(payload, packets.NumberProposed | packets.NumberGiven) and str(payload.id) in self._texts:
            packet.messages = (self._texts[str(payload.id)],)
        if isinstance(payload, packets.StateBlock):
            packet.to, packet.has_message = self._name_of(payload.joiner), True
        elif isinstance(payload, packets.NumberGiven) and (text := self._texts.get(str(payload.id))):
            if text not in self.numbers and not self._links:  # a planted bug has decided, which records no action
                packet.sent += 1
                self._note_number(source, text, str(payload.number))
            self.numbers[text] = payload.number
        self._in_flight.setdefault((channel, id(payload)), []).append(packet)
        self._sent.append(packet)

    def ended(self, channel: Channel, payload: Payload, fate: Fate) -> None:
        """Take a packet that leaves a channel."""
        if same := self._in_flight.get(key := (channel, id(payload))):
            packet = same.pop(0 if fate == "arrived" else -1)
            packet.fate = fate
            self.mechanism.entries.append(packet)
            if not same:
                del self._in_flight[key]

    def _note_number(self, sender: str, message: str, number: str) -> None:
        text, predicate = f"{message} gets {number}", f"gives {message} the final number {number}"
        self.mechanism.entries.append(Note(process=sender, text=text, label="", predicate=predicate, topic="agreement"))

    def _texts_in(self, messages: Iterable[packets.Message]) -> list[str]:
        found = []
        for m in messages:
            if texts := [*map(self._text_of, multicasts_in(m.payload))]:
                self._texts[str(m.id)] = ", ".join(texts)
            found += texts
        return found


class _WatchedNetwork(Network):
    """A network that tells a narrator of each packet."""

    def __init__(self, narrator: Narrator) -> None:
        super().__init__()
        self._narrator = narrator

    def send(self, source: Address, destination: Address, payload: Payload) -> None:
        super().send(source, destination, payload)
        self._narrator.sent((source, destination), payload)

    def take(self, source: Address, destination: Address) -> Payload:
        payload = super().take(source, destination)
        self._narrator.ended((source, destination), payload, "arrived")
        return payload

    def drop_to(self, site: Address) -> None:
        for source, to in [*self.channels]:
            if to == site:
                self.shorten(source, to, self.waiting(source, to))

    def shorten(self, source: Address, destination: Address, packets: int) -> None:
        channel = [*self.channels.get((source, destination), ())]
        super().shorten(source, destination, packets)
        for payload in channel[self.waiting(source, destination) :]:
            self._narrator.ended((source, destination), payload, "lost")
