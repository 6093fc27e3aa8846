"""Tests of `seats.py` on simulated servers: one story, and a search for a run that breaks it."""

from hypothesis import settings
from hypothesis import strategies as st
from seats import Seats

from vsync.testing import SimulatedGroup
from vsync.testing.machine import ApplicationMachine


def test_two_guests_want_one_seat() -> None:
    """Two servers book the same seat at the same time, and a third one crashes."""
    group = SimulatedGroup(Seats, sites=3)
    one, two, three = group.members()
    group.call(one, Seats.book("A1", "Ann"))
    group.call(two, Seats.book("A1", "Ben"))
    group.crash_site(three.at)
    group.settle()  # everything arrives; fails if the copies differ
    assert group.replicas()[one].state() in (b'{"A1": ["Ann", "Ben"]}', b'{"A1": ["Ben", "Ann"]}')


class SeatsMachine(ApplicationMachine):
    """Makes runs at random: bookings, crashes, joins, late messages. The copies must be equal at every view."""

    application = Seats
    calls = st.builds(Seats.book, seat=st.just("A1"), guest=st.sampled_from(["Ann", "Ben", "Cleo", "Dan"]))


TestSeats = SeatsMachine.TestCase
TestSeats.settings = settings(max_examples=100, stateful_step_count=15)
