"""Links: retransmission, flow control, and invalid datagrams."""

from __future__ import annotations

import pytest

from vsync.actions import ActionTaken
from vsync.effects import DeliverPayload, LinkEffect, ResumeSending, SendDatagram, SetTimer
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.protocols.link import LinkMachine, Links
from vsync.types import Address
from vsync.wire.link_format import Fragment, LinkPacket, decode, encode

# -- Examples ---------------------------------------------------------------------------------------------

P, Q = Address(1, 1), Address(2, 1)


def datagrams(effects: list[LinkEffect]) -> list[LinkPacket]:
    return [decode(effect.data) for effect in effects if isinstance(effect, SendDatagram)]


def timers(effects: list[LinkEffect]) -> dict[str, SetTimer]:
    return {effect.timer.partition(" ")[0]: effect for effect in effects if isinstance(effect, SetTimer)}


def acknowledgement(number: int) -> bytes:
    """The datagram by which Q acknowledges this number of fragments to P."""
    return encode(LinkPacket(source=Q, to=P, number=0, fragment=None, acknowledgement=number))


def test_ten_kilobytes_travel_as_three_fragments_and_are_put_together() -> None:
    """Fragments have 4 kB, as in the paper, and may arrive in any order."""
    payload, receiver = bytes(range(250)) * 40, LinkMachine(Q, P, recording=False)
    packets = datagrams(LinkMachine(P, Q, recording=False).send(payload, 0))
    assert [len(packet.fragment.part) for packet in packets] == [4096, 4096, 1808]
    effects = [each for packet in reversed(packets) for each in receiver.datagram_received(encode(packet), 1)]
    assert [each.payload for each in effects if isinstance(each, DeliverPayload)] == [payload]


def test_the_timeout_follows_the_round_trip() -> None:
    """The timeout is the mean plus four deviations (Jacobson); after the first round trip r it is r + 4 (r / 2)."""
    link = LinkMachine(P, Q, recording=False)
    timeouts_ms = [timers(link.send(b"a", 0))["retransmit"].min_ms]
    for number, sent_ms in enumerate((100, 300, 500), start=1):
        link.datagram_received(acknowledgement(number), sent_ms)
        timeouts_ms.append(link.round_trip.timeout_ms)
        link.send(b"b", sent_ms)
    assert timeouts_ms == [1000, 100 + 4 * 50, 112 + 250, 123 + 276]


def test_a_retransmitted_fragment_is_not_measured() -> None:
    """A timeout doubles the next one; the round trip of repeated fragments is not measured (Karn)."""
    link = LinkMachine(P, Q, recording=False)
    first = timers(link.send(b"a", 0))["retransmit"]
    again = link.timer_fired(first.timer, 1000)
    assert [packet.number for packet in datagrams(again)] == [1]
    assert timers(again)["retransmit"].min_ms == 2000
    more = link.timer_fired(timers(again)["retransmit"].timer, 3000)
    assert timers(more)["retransmit"].min_ms == 4000
    link.datagram_received(acknowledgement(1), 3001)
    assert link.round_trip.timeout_ms == 2000
    link.send(b"b", 3100)
    link.datagram_received(acknowledgement(2), 3150)
    assert link.round_trip.timeout_ms == 150


def test_duplicate_acknowledgements_cause_a_fast_retransmit() -> None:
    """After three equal acknowledgements the oldest fragment is sent again, once."""
    link = LinkMachine(P, Q, recording=False)
    for payload in (b"a", b"b", b"c", b"d"):
        link.send(payload, 0)
    repeated = [datagrams(link.datagram_received(acknowledgement(0), time_ms)) for time_ms in range(1, 6)]
    assert [[packet.number for packet in packets] for packets in repeated] == [[], [], [1], [], []]


def test_a_stale_timer_is_ignored() -> None:
    """A timer whose fragment is acknowledged does nothing when it fires."""
    link = LinkMachine(P, Q, recording=False)
    timer = timers(link.send(b"a", 0))["retransmit"].timer
    link.datagram_received(acknowledgement(1), 10)
    assert link.timer_fired(timer, 1000) == []
    assert link.timer_fired(timer, 1001) == []


def test_a_full_link_accepts_nothing() -> None:
    """Sending over a full link is refused, and changes nothing."""
    link = LinkMachine(P, Q, queue_max=2, recording=False)
    link.send(b"a", 0)
    link.send(b"b", 0)
    before = link.snapshot()
    with pytest.raises(LocalProtocolError, match="full"):
        link.send(b"c", 0)
    assert link.snapshot() == before
    assert ResumeSending(to=Q) in link.datagram_received(acknowledgement(1), 1)


@pytest.mark.parametrize(
    "packet",
    [
        LinkPacket(source=Q, to=P, number=0, fragment=None, acknowledgement=2),
        LinkPacket(source=Q, to=P, number=34, fragment=Fragment(part=b"", last=True), acknowledgement=0),
    ],
    ids=["acknowledges what was not sent", "sends beyond the window"],
)
def test_an_invalid_datagram_is_rejected(packet: LinkPacket) -> None:
    """A datagram that no correct peer sends is refused, and changes nothing."""
    link = LinkMachine(P, Q, recording=False)
    link.send(b"a", 0)
    link.datagram_received(
        encode(
            LinkPacket(source=Q, to=P, number=1, fragment=Fragment(part=b"x", last=True), acknowledgement=0),
        ),
        1,
    )
    before = link.snapshot()
    with pytest.raises(RemoteProtocolError):
        link.datagram_received(encode(packet), 2)
    assert link.snapshot() == before


def test_an_oversized_message_is_rejected() -> None:
    """The fragments of a message that is too long are refused before they are stored."""
    link = LinkMachine(P, Q, recording=False)
    full = Fragment(part=bytes(4096), last=False)
    for number in range(1, 257):
        link.packet_received(LinkPacket(source=Q, to=P, number=number, fragment=full, acknowledgement=0), 0)
    with pytest.raises(RemoteProtocolError, match="more than 1048576 bytes"):
        link.packet_received(LinkPacket(source=Q, to=P, number=257, fragment=full, acknowledgement=0), 0)
    assert len(link.partial) == 256


def test_actions_are_recorded_with_their_variables() -> None:
    """Each action of a link gives one line, with its name in the specification."""
    effects = Links(P).send(Q, b"a", 0)
    names = [effect.name for effect in effects if isinstance(effect, ActionTaken)]
    assert names == ["Link!Meet", "Link!Accept", "Link!Transmit"]
