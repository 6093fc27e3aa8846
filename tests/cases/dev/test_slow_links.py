"""`vsync dev links`: the network is as slow as asked, and waste and stalls are noticed."""

import subprocess
import sys
import time

import pytest

from vsync.errors import EngineError
from vsync_dev.live import links
from vsync_dev.live.links import Network, load_links

pytestmark = pytest.mark.sockets

PATIENT = {"failure_seconds": "10", "lease_seconds": "10"}


@pytest.fixture(autouse=True, scope="module")
def _namespaces():
    try:
        with links._SlowHosts(Network(mbits=1)):
            pass
    except EngineError as error:
        pytest.skip(str(error))


@pytest.mark.long
def test_all_bytes_are_counted_and_waste_is_reported(monkeypatch):
    monkeypatch.setattr(links, "OVERHEAD_MAX", 1.0)
    report = load_links(Network(mbits=50), 1, PATIENT)
    assert all(link.payload_bytes < link.sent_bytes < 1.2 * link.payload_bytes + 50_000 for link in report.links)
    assert len(report.links) == len(report.wrong) == 6


def test_a_packet_takes_at_least_the_delay():
    refused = "import socket; assert socket.socket().connect_ex(('192.0.2.2', 9)) == 111"
    with links._SlowHosts(Network(round_trip_ms=800)) as hosts:
        began = time.monotonic()
        subprocess.run([*hosts._at(1), sys.executable, "-c", refused], check=True, timeout=30)
        assert time.monotonic() - began >= 0.8


def test_nodes_that_cannot_reach_each_other_are_reported(monkeypatch):
    monkeypatch.setattr(links, "DRAIN_SECONDS", 1)
    assert "still in flight" in load_links(Network(loss_percent=100), 1, PATIENT).wrong[0]
