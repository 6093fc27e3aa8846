"""The machine with all kinds of multicast: wrong calls, early packets, and the guards of its actions."""

from __future__ import annotations

import pytest

from vsync.effects import Send
from vsync.errors import InputError
from vsync.messages import Delivered, Ready
from vsync.protocols.gbcast import GbcastMachine
from vsync.types import Address, View


def test_an_unknown_kind_is_refused() -> None:
    """An unknown kind of multicast is refused, and the message names the known ones."""
    with pytest.raises(InputError, match="cbcast, abcast, uniform, gbcast"):
        GbcastMachine(Address(1, 1)).multicast("m", None, "broadcast")


def test_an_acknowledgement_from_the_next_view_is_kept() -> None:
    """A member acknowledges a delivery only once, perhaps before another one has installed that view."""
    sites = one, two, three = tuple(Address.of_site(number) for number in (1, 2, 3))
    machines = {site: GbcastMachine(site, recording=False) for site in sites}
    in_flight = []

    def send(source, effects):
        in_flight.extend((source, q, each.packet) for each in effects if isinstance(each, Send) for q in each.to)

    def arrive(is_delayed=lambda source, to, packet: False):
        while due := [each for each in in_flight if not is_delayed(*each)]:
            in_flight.remove(due[0])
            source, to, packet = due[0]
            send(to, machines[to].packet_received(source, packet))

    def is_slow(source, to, packet):
        return (source, to) == (one, three) and (isinstance(packet, Ready) or machines[one].current == 2)

    for site in sites:
        machines[site].told(View(id=1, members=sites), ())
        send(site, machines[site].told(View(id=2, members=sites), sites))
    in_flight.sort(key=lambda each: each[:2] != (one, three))
    arrive(is_slow)
    send(one, machines[one].multicast("m"))
    arrive(is_slow)
    send(two, machines[two].timer_fired("acknowledge"))
    assert any(isinstance(packet, Delivered) and to == three for _, to, packet in in_flight)
    arrive(is_slow)
    assert machines[three].current == 1
    send(one, machines[one].timer_fired("acknowledge"))
    arrive()
    assert machines[three].has_delivered(next(iter(machines[one].received)))
    assert not machines[three].received


ONE, TWO, THREE = SITES = tuple(Address.of_site(number) for number in (1, 2, 3))
DISABLED = {
    "an ABCAST delivered like a CBCAST": lambda machine, m: machine.deliver(m),
    "an ABCAST delivered without a number": lambda machine, m: machine.deliver_in_order(m),
    "a number before all have proposed": lambda machine, m: machine.order(m),
    "a proposal for its own message": lambda machine, m: machine.propose(m),
    "a release of what is not uniform": lambda machine, m: machine.release(m),
    "a multicast to a stranger": lambda machine, m: machine.begin(
        2, frozenset({Address.of_site(9)}), "", m.stamp, at_once=False
    ),
    "a CBCAST behind its own undelivered ABCAST": lambda machine, m: machine.begin_multicast(2, m.to, ""),
    "stability told in a small view": lambda machine, m: machine.tell_stability(TWO, ()),
    "nothing to forget": lambda machine, m: machine.forget(),
}


@pytest.mark.parametrize("action", DISABLED.values(), ids=DISABLED.keys())
def test_an_action_asserts_its_guard(action) -> None:
    """An action that the specification does not enable fails, whoever calls it."""
    machine = GbcastMachine(ONE, recording=False)
    machine.told(View(id=1, members=SITES), ())
    machine.multicast("m", None, "abcast")
    (m,) = machine.received.values()
    with pytest.raises(AssertionError):
        action(machine, m)
