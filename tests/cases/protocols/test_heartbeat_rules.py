"""What a site sends each other one in a period, and which vouches it believes.

Spec: Heartbeats (Round, Lately, Believes).
"""

import pytest

from vsync.messages import Vouch
from vsync.protocols.failure_detector import FailureDetectorMachine, Pace
from vsync.protocols.heartbeats import FEW, TURN_PERIODS, VOUCHES_MAX, Heartbeats
from vsync.protocols.link import Links
from vsync.types import Address, SiteView

SITES = tuple(map(Address.of_site, range(1, FEW + 2)))
SMALL, LARGE = SITES[:FEW], SITES
OLDEST, SECOND, THIRD = SITES[:3]
PERIOD = Pace().period_ms
TWO_PERIODS = 2 * PERIOD


def heartbeats_of(who, view):
    detector = FailureDetectorMachine(who)
    detector.watch(view, 0)
    return Heartbeats(detector, Links(who, recording=False))


def sign(who, view, to, *, silent_ms=0, queued=0, spoke_ms=PERIOD, is_stalled=False):
    """What a peer gets that was heard, and was sent these fragments, so long ago."""
    beats, now_ms = heartbeats_of(who, view), 10 * PERIOD
    beats.links.greet(to)
    for _ in range(queued):
        beats.links.send(to, b"m", now_ms - spoke_ms)
    for _ in range(2 * is_stalled):
        beats.period_over()
    beats.detector.now_ms = now_ms
    beats.detector.records[to].heard_ms = now_ms - silent_ms
    return beats.sign(to, beats.links.linked[to])


@pytest.mark.parametrize(
    ("who", "view", "to", "link", "expected"),
    [
        (OLDEST, SMALL, SECOND, {}, "beat"),
        (SECOND, SMALL, THIRD, {}, "beat"),
        (SECOND, LARGE, THIRD, {}, "nothing"),
        (SECOND, LARGE, OLDEST, {}, "beat"),
        (OLDEST, LARGE, SECOND, {}, "vouch"),
        (SECOND, LARGE, THIRD, {"silent_ms": TWO_PERIODS}, "nothing"),
        (SECOND, LARGE, THIRD, {"silent_ms": TWO_PERIODS + 1}, "probe"),
        (SECOND, LARGE, THIRD, {"silent_ms": TWO_PERIODS + 1, "queued": 1}, "beat"),
        (SECOND, SMALL, THIRD, {"queued": 1, "spoke_ms": PERIOD // 4 - 1}, "nothing"),
        (SECOND, SMALL, THIRD, {"queued": 1, "spoke_ms": PERIOD // 4}, "beat"),
        (SECOND, SMALL, THIRD, {"queued": 1, "spoke_ms": 0, "is_stalled": True}, "beat"),
        (OLDEST, LARGE, SECOND, {"queued": VOUCHES_MAX}, "vouch"),
        (OLDEST, LARGE, SECOND, {"queued": VOUCHES_MAX - 1, "is_stalled": True}, "vouch"),
        (OLDEST, LARGE, SECOND, {"queued": VOUCHES_MAX, "is_stalled": True}, "beat"),
    ],
)
def test_a_peer_gets_the_least_that_the_detectors_need(who, view, to, link, expected):
    assert sign(who, view, to, **link) == expected


def test_only_the_oldest_site_of_the_same_view_is_believed():
    beats, view, vouch = heartbeats_of(SECOND, LARGE), SiteView(id=2, sites=LARGE), Vouch(view=2, but=(THIRD,))
    assert beats.believed(OLDEST, vouch, view) == [*LARGE[3:]]
    assert beats.believed(THIRD, vouch, view) == beats.believed(OLDEST, Vouch(view=1, but=()), view) == []
    assert beats.believed(OLDEST, vouch, None) == []


@pytest.mark.parametrize("view", [SITES[:1], SITES[:3]], ids=["alone", "three"])
def test_a_site_probes_each_other_one_in_turn(view):
    beats = heartbeats_of(OLDEST, view)
    for _ in range(2 * TURN_PERIODS):
        beats.period_over()
    assert beats.doubted == {*view[1:]}
