"""A member's memory does not grow with the number of messages or views that are behind it."""

import pickle

import pytest

from vsync.messages import Delivered, Flush, Ready
from vsync.protocols.gbcast import GbcastMachine
from vsync.types import Address, View

P, Q = MEMBERS = Address.of_site(1), Address.of_site(2)


def multicast_until_stable(member, n):
    member.multicast("m")
    member.packet_received(Q, Delivered(view=1, time=((P, n),)))


def change_the_view(member, n):
    member.told(View(id=n + 1, members=MEMBERS), MEMBERS)
    member.packet_received(Q, Flush(view=n + 1, unstable=()))
    member.packet_received(Q, Ready(view=n + 1))


@pytest.mark.parametrize("step", [multicast_until_stable, change_the_view])
def test_a_member_does_not_grow(step):
    """The size of its pickle counts all its tables, also those that `snapshot` leaves out."""
    member, sizes = GbcastMachine(P, recording=False), []
    member.told(View(id=1, members=MEMBERS), ())
    for n in range(1, 101):
        step(member, n)
        sizes.append(len(pickle.dumps(member)))
    assert sizes[-1] - sizes[0] < len(sizes)
