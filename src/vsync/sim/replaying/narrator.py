"""Puts a world's packets and protocol steps into words for a diagram (`vsync.check.show.mechanism`)."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Final

from vsync import messages as packets
from vsync.check.show.mechanism import Fate, Hold, Mechanism, Note, Packet, Topic
from vsync.messages import Payload
from vsync.messages.content import multicasts_in
from vsync.messages.multicast import is_packet, messages_in
from vsync.sim.environment.network import Channel, Network
from vsync.sim.replaying.watched_links import SIGNS_OF_LIFE, WatchedLinks
from vsync.sim.world import Line, World
from vsync.types import Address, MessageId

_LABELS: Final[dict[type, str]] = {
    packets.Commitment: "Commit", packets.Interrogation: "Take-over", packets.Accepted: "Vote",
    packets.Response: "Promise",
    packets.Delivered: "Ack", packets.GroupChanges: "Change", packets.JoinAsked: "Join", packets.JoinRequest: "Join",
    packets.DirectoryShown: "Groups", packets.StateAsked: "State?", packets.StateBlock: "State",
    packets.TransferDone: "Got it", packets.BlockReceived: "Got it", packets.NumberNoted: "Noted",
}  # fmt: skip
_OF_THE_FLUSH: Final = (packets.Commitment, packets.Flush, packets.Ready, packets.Delivered)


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
        self._holds: dict[tuple[Address, MessageId], tuple[Hold, tuple[str, ...]]] = {}  # each with its last number
        self._sent: list[Packet] = []
        self.numbers: dict[str, int] = {}
        """The final number of each ABCAST that has one, by its name."""
        self.move_began = 0
        """The index of the first step of the current move."""
        world.network = _WatchedNetwork(self)
        self._links = WatchedLinks(world) if world.links else None

    def event(self, line: int) -> None:
        """Take the service event on this line."""
        self.mechanism.steps.append(line)

    def note(self, process: str, text: str, *details: str) -> None:
        """Take something that happens between two moves."""
        self.mechanism.steps.append(Note(process=process, text=text, details=details))
        self.move_began = len(self.mechanism.steps)

    def action(self, line: Line) -> None:
        """Take a line with a protocol step."""

        def note(text: str, topic: Topic, *details: str) -> None:
            process = self._name_of(line["site"])
            self.mechanism.steps.append(Note(process=process, text=text, topic=topic, details=details))

        arguments, variables = line.get("arguments", {}), line.get("variables", {})
        match line["action"]:
            case "SiteViews!Suspect":
                note(f"suspects {', '.join(map(self._name_of, arguments['Q']))}", "")
            case "SiteViews!Commit":
                note(f"decides: {', '.join(map(self._name_of, variables['replies']))} voted", "agreement")
            case "Flush!Forward" if arguments["continuing"]:
                note(f"flushes for view {arguments['view']['id']}", "flush", "stops sending")
            case "Flush!Confirm":
                note("has every Flush", "flush")
            case "Abcast!Order" if message := self._texts.get(arguments["m"]):
                numbers = sorted(each["number"] for each in variables["proposals"] if each["id"] == arguments["m"])
                final = variables["clock"]  # the sender's own clock may be ahead of all proposals
                how = f"max({','.join(map(str, numbers))})=" if final == max(numbers, default=0) else ""
                note(f"{message} gets {how}{final}", "agreement")
                self.numbers[message] = final

    def move_ended(self) -> None:
        """Note which messages begin or cease to wait."""
        if self._links:
            self._links.move_ended()
        steps, waiting = self.mechanism.steps, dict(self._waiting())
        first = min(self.move_began, len(steps) - 1)
        for packet in self._sent:  # it leaves from a step of this move; after a multicast, from that
            is_multicast = packet.has_message and isinstance(steps[first], int)
            packet.sent = first if is_multicast else max(packet.sent, first)
        for key in self._holds.keys() - waiting.keys():
            self._holds.pop(key)[0].last = len(steps) - 1
        for key, (text, details) in waiting.items():
            hold, told = self._holds.get(key, (None, None))
            if hold is None:
                hold = Hold(process=self._name_of(key[0]), first=first)
                self.mechanism.holds.append(hold)
            if details[:1] != told:
                steps.append(Note(process=hold.process, text=f"holds back {text}", details=details, held_back=text))
            self._holds[key] = hold, details[:1]
        self._sent, self.move_began = [], len(steps)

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
        label, step = self._label(payload, carried), len(self.mechanism.steps) - 1
        topic: Topic = "flush" if isinstance(payload, _OF_THE_FLUSH) else "agreement"
        packet = Packet(source=source, to=to, label=label, sent=step, has_message=bool(carried), topic=topic)
        if isinstance(payload, packets.StateBlock):
            packet.to, packet.has_message = self._name_of(payload.joiner), True
        elif isinstance(payload, packets.NumberGiven) and (text := self._texts.get(str(payload.id))):
            if text not in self.numbers and not self._links:  # a planted bug has decided, which records no action
                packet.sent += 1
                note = Note(process=source, text=f"{text} gets {payload.number}", topic="agreement")
                self.mechanism.steps.append(note)
            self.numbers[text] = payload.number
        self._in_flight.setdefault((channel, id(payload)), []).append(packet)
        self._sent.append(packet)

    def ended(self, channel: Channel, payload: Payload, fate: Fate) -> None:
        """Take a packet that leaves a channel."""
        if same := self._in_flight.get(key := (channel, id(payload))):
            packet = same.pop(0 if fate == "arrived" else -1)
            packet.fate = fate
            if isinstance(payload, packets.Flush | packets.Close) and (site := self._world.sites.get(channel[1])):
                carried = [m for m in messages_in(payload) if multicasts_in(m.payload)]
                packet.is_redundant = all(site.multicasts.has_delivered(m.id) for m in carried)
            self.mechanism.steps.append(packet)
            if not same:
                del self._in_flight[key]

    def _waiting(self) -> Iterable[tuple[tuple[Address, MessageId], tuple[str, tuple[str, ...]]]]:
        """Yield each waiting message with its name; for an ABCAST, also with its number and what is ahead of it."""
        for who, site in self._world.sites.items():
            machine = site.multicasts
            held = [
                (m.stamp.number or machine.proposed(m.id, who), m, ", ".join(texts))
                for m in machine.received.values()
                if (texts := self._texts_in([m])) and who in m.to and not machine.has_delivered(m.id)
            ]
            for number, m, text in held:
                details = [f"{'final' if m.stamp.number else 'proposed'} {number}"] if number else []
                ahead = [name for n, other, name in held if n and (n, other.id) < (number, m.id)]
                if m.stamp.number and ahead:
                    details.append(f"waits for {', '.join(ahead)}")
                yield (who, m.id), (text, tuple(details))

    def _texts_in(self, messages: Iterable[packets.Message]) -> list[str]:
        found = []
        for m in messages:
            if texts := [*map(self._text_of, multicasts_in(m.payload))]:
                self._texts[str(m.id)] = ", ".join(texts)
            found += texts
        return found

    def _label(self, payload: object, carried: list[str]) -> str:
        match payload:
            case packets.Data(message=m):
                return ", ".join(self._texts_in([m])) or self._label(m.payload, [])
            case packets.Flush(view=view):
                return f"Flush {view}: {', '.join(carried) or 'empty'}"
            case packets.Close():
                return f"Close: {', '.join(carried)}".removesuffix(": ")
            case packets.Ready(view=view):
                return f"Ready {view}"
            case packets.ViewProposal(proposal=proposal):
                return f"Propose {', '.join(map(self._name_of, proposal.view.sites))}"
            case packets.NumberProposed(id=id, number=number):
                return f"propose {number} for {self._texts.get(str(id), 'it')}"
            case packets.NumberGiven(id=id, number=number):
                return f"final {number} for {self._texts.get(str(id), 'it')}"
        return _LABELS.get(type(payload), type(payload).__name__)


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
