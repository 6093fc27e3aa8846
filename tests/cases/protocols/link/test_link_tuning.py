"""When a link retransmits and acknowledges. The specification leaves that open, so the state machines do too."""

import pytest

from vsync.effects import SendDatagram, SetTimer
from vsync.protocols.link import (
    ACKNOWLEDGE_EVERY,
    HEAVY_WINDOW,
    LIGHT_BYTES_MAX,
    REPEATS_MAX,
    TIMEOUT_MS_MAX,
    WIDE_ACKNOWLEDGE_EVERY,
    WINDOW,
    LinkMachine,
    RoundTrip,
)
from vsync.types import Address
from vsync.wire.link_format import Fragment, LinkPacket, decode

P, Q = Address(1, 1), Address(2, 1)


def sent(effects):
    """The numbers of the fragments that are sent; 0 is a bare acknowledgement."""
    return [decode(effect.data).number for effect in effects if isinstance(effect, SendDatagram)]


def answer(link, *, number=0, acknowledgement=0, now_ms=0):
    """What the link sends when this packet arrives."""
    fragment = Fragment(part=b"m", last=True) if number else None
    packet = LinkPacket(source=Q, to=P, number=number, fragment=fragment, acknowledgement=acknowledgement)
    return sent(link.packet_received(packet, now_ms))


def sending(messages, **options):
    """A link that has sent so many messages at time 0, and its timer."""
    link = LinkMachine(P, Q, recording=False, **options)
    effects = [effect for _ in range(messages) for effect in link.send(b"m", 0)]
    (timer,) = [effect for effect in effects if isinstance(effect, SetTimer)]
    return link, timer


@pytest.mark.parametrize(("wide", "every"), [(False, ACKNOWLEDGE_EVERY), (True, WIDE_ACKNOWLEDGE_EVERY)])
def test_fragments_in_order_share_an_acknowledgement(wide, every):
    link = LinkMachine(P, Q, recording=False, wide=wide)
    assert [answer(link, number=n + 1) for n in range(2 * every)] == ([[]] * (every - 1) + [[0]]) * 2


def test_an_idle_link_acknowledges_once_and_falls_silent():
    link = LinkMachine(P, Q, recording=False)
    packet = LinkPacket(source=Q, to=P, number=1, fragment=Fragment(part=b"m", last=True), acknowledgement=0)
    (timer,) = [effect for effect in link.packet_received(packet, 0) if isinstance(effect, SetTimer)]
    assert [type(effect) for effect in link.timer_fired(timer.timer, timer.min_ms)] == [SendDatagram]


def test_a_gap_and_a_duplicate_are_acknowledged_at_once():
    """The sender needs that to repair the loss before its timeout."""
    link = LinkMachine(P, Q, recording=False)
    assert [answer(link, number=n) for n in (3, 1, 1)] == [[0]] * 3


@pytest.mark.parametrize("noticed_by", ["timeout", "duplicates"])
def test_a_second_gap_is_repaired_without_another_timeout(noticed_by):
    """Fragments 1 and 3 of four are lost. Fragment 5 is sent afterwards, so nothing says that it is lost too."""
    link, timer = sending(4)
    now_ms = timer.min_ms
    if noticed_by == "timeout":
        assert sent(link.timer_fired(timer.timer, now_ms)) == [1]
    else:
        assert [answer(link) for _ in range(REPEATS_MAX)][-1] == [1]
    link.send(b"m", now_ms)
    assert answer(link, acknowledgement=2, now_ms=now_ms) == [3]
    assert [answer(link, acknowledgement=2, now_ms=now_ms) for _ in range(REPEATS_MAX)] == [[]] * REPEATS_MAX
    assert answer(link, acknowledgement=4, now_ms=now_ms) == []
    assert [answer(link, acknowledgement=4, now_ms=now_ms) for _ in range(REPEATS_MAX)][-1] == [5]


def test_a_connection_that_lasts_carries_no_fragment_twice():
    link, timer = sending(3, stream=True)
    answered_ms, late_ms = timer.min_ms - 1, timer.min_ms + TIMEOUT_MS_MAX  # the first timer is still the running one
    for _ in range(REPEATS_MAX + 1):
        assert answer(link, acknowledgement=1, now_ms=answered_ms) == []
    assert link.timer_fired(timer.timer, late_ms) == []
    assert link.remind(late_ms) == []
    assert sent(link.reconnected(late_ms)) == [2, 3]


@pytest.mark.parametrize(("size", "window"), [(LIGHT_BYTES_MAX, WINDOW), (LIGHT_BYTES_MAX + 1, HEAVY_WINDOW)])
def test_heavy_fragments_have_a_smaller_window(size, window):
    link = LinkMachine(P, Q, recording=False, wide=True)
    assert sum(len(sent(link.send(bytes(size), 0))) for _ in range(WINDOW + 1)) == window


def test_the_length_of_an_outage_does_not_slow_the_recovery_from_it():
    """The timeout stops growing, and the first acknowledgement shortens it again."""
    round_trip, timeouts_ms = RoundTrip(), []
    for _ in range(30):
        round_trip.back_off()
        timeouts_ms.append(round_trip.timeout_ms)
    round_trip.undo_back_off()
    assert timeouts_ms[0] < timeouts_ms[15] == timeouts_ms[-1] > round_trip.timeout_ms
