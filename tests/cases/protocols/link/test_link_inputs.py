"""Which messages and datagrams a link refuses or ignores, and how a site treats the incarnations of its peers.

Spec: Link (Meant, Fresh, Meet, Forget).
"""

import pytest

from vsync.effects import DeliverPayload, SendDatagram, SetTimer
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.protocols.link import LinkMachine, Links
from vsync.protocols.link.machine import FRAGMENTS_MAX, MESSAGE_BYTES_MAX
from vsync.types import Address
from vsync.wire.link_format import FRAGMENT_BYTES_MAX, Fragment, LinkPacket, decode, encode

P, OLD_P, Q, OLD_Q, R = Address(1, 2), Address(1, 1), Address(2, 2), Address(2, 1), Address(3, 1)
FULL, LAST, EMPTY = (
    Fragment(part=bytes(FRAGMENT_BYTES_MAX), last=False),
    *(Fragment(part=part, last=True) for part in (b"m", b"")),
)


def packet(number=0, fragment=None, *, source=Q, to=P, acknowledgement=0):
    return LinkPacket(source=source, to=to, number=number, fragment=fragment, acknowledgement=acknowledgement)


def sent(effects):
    return [(effect.to, decode(effect.data).number) for effect in effects if isinstance(effect, SendDatagram)]


def delivered(link, *numbered):
    effects = [effect for each in numbered for effect in link.packet_received(packet(*each), 0)]
    return [effect.payload for effect in effects if isinstance(effect, DeliverPayload)]


# -- One link ---------------------------------------------------------------------------------------------


@pytest.mark.parametrize("size", [0, MESSAGE_BYTES_MAX])
def test_the_smallest_and_the_largest_message_are_sent(size):
    assert sent(LinkMachine(P, Q, recording=False).send(bytes(size), 0))[:1] == [(Q, 1)]


def test_a_link_refuses_a_message_that_is_too_long_and_a_time_that_is_past():
    link = LinkMachine(P, Q, recording=False)
    link.send(b"m", 10)
    for payload, now_ms in ((bytes(MESSAGE_BYTES_MAX + 1), 10), (b"m", 9)):
        with pytest.raises(LocalProtocolError):
            link.send(payload, now_ms)


@pytest.mark.parametrize("ends", [{"source": OLD_Q}, {"to": OLD_P}], ids=["source", "destination"])
def test_a_datagram_of_another_link_is_dropped(ends):
    assert LinkMachine(P, Q, recording=False).datagram_received(encode(packet(1, LAST, **ends)), 0) == []


@pytest.mark.parametrize("order", [(1, 2), (2, 1)])
def test_only_an_empty_message_has_an_empty_fragment(order):
    """The refusal comes with the fragment that shows it, in whichever order they arrive."""
    valid, invalid = {1: LAST, 2: EMPTY}, {1: FULL, 2: EMPTY}
    assert delivered(LinkMachine(P, Q, recording=False), *((n, valid[n]) for n in order)) == [b"m", b""]
    with pytest.raises(RemoteProtocolError, match="empty part"):
        delivered(LinkMachine(P, Q, recording=False), *((n, invalid[n]) for n in order))


def test_fragments_that_wait_count_towards_their_own_message():
    link = LinkMachine(P, Q, recording=False)
    delivered(link, *((n, FULL) for n in range(1, FRAGMENTS_MAX)))
    assert len(delivered(link, (FRAGMENTS_MAX + 1, LAST), (FRAGMENTS_MAX, LAST))) == 2


def test_heartbeats_on_an_idle_link_are_no_duplicate_acknowledgements():
    link = LinkMachine(P, Q, recording=False)
    link.packet_received(packet(1, LAST), 0)
    assert [sent(link.packet_received(packet(), 0)) for _ in range(4)] == [[]] * 4
    link.send(b"m", 0)
    assert [sent(link.packet_received(packet(), 0)) for _ in range(3)] == [[], [], [(Q, 1)]]


# -- All links of a site ----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "call",
    [
        lambda links: links.send(Q, bytes(MESSAGE_BYTES_MAX + 1), 0),
        lambda links: links.send(OLD_P, b"m", 0),
        lambda links: links.send(Q.process(1), b"m", 0),
        lambda links: links.datagram_received(encode(packet(acknowledgement=1)), 0),
    ],
    ids=["too long", "to its own host", "to a process", "acknowledges what was not sent"],
)
def test_invalid_input_opens_no_link_and_ends_none(call):
    links = Links(P, recording=False)
    links.greet(OLD_Q)
    with pytest.raises((LocalProtocolError, RemoteProtocolError)):
        call(links)
    assert [*links.linked] == [OLD_Q]


def test_an_incarnation_that_has_ended_gets_nothing():
    links = Links(P, recording=False)
    links.forget(OLD_Q)
    assert (links.latest(OLD_Q), links.latest(Q), links.latest(Address(2, 3))) == (Q, Q, Address(2, 3))
    assert links.greet(OLD_Q) == []
    assert links.send(OLD_Q, b"m", 0) == []
    assert sent(links.greet(Q)) == [(Q, 0)]


def test_a_site_notes_whom_each_datagram_shows_to_be_running():
    """A datagram for an earlier incarnation of this site is dropped, but its sender is overheard."""
    links = Links(P, recording=False)
    for data, heard, overheard in (
        (encode(packet()), Q, Q),
        (encode(packet()), Q, Q),
        (b"damaged", None, None),
        (encode(packet(to=OLD_P)), None, Q),
        (encode(packet(source=OLD_Q)), None, None),
        (encode(packet(to=R)), None, None),
    ):
        links.datagram_received(data, 0)
        assert (links.heard, links.overheard) == (heard, overheard)
    assert links.damaged == 1


def test_timers_and_new_connections_concern_one_link():
    links = Links(P, recording=False)
    (timer,) = [effect for effect in links.send(Q, b"m", 0) if isinstance(effect, SetTimer)]
    links.send(R, b"m", 0)
    assert sent(links.timer_fired(timer.timer, timer.min_ms)) == [(Q, 1)]
    assert sent(links.reconnected(R.site, timer.min_ms)) == [(R, 1)]
