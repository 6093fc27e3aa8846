"""TLC listens on no port, and in the distributed mode only on loopback.

The tests look at the sockets of the JVMs that they have started, and connect to nothing.
"""

import contextlib
import ipaddress
from concurrent.futures import ThreadPoolExecutor, wait

import psutil
import pytest

from vsync.modelcheck.tlc.distributed import run_distributed
from vsync.modelcheck.tlc.shared_jvm import SharedJvm
from vsync.modelcheck.tlc.tlc import TlcVerdict, run_tlc

pytestmark = [pytest.mark.java, pytest.mark.sockets]

COUNT = r"""---- MODULE Count ----
EXTENDS Naturals
VARIABLE n
Init == n = 0
Next == n' = (n + 1) % 2 /\ \A i \in 1..500000 : i > n - 1
====
"""


@pytest.fixture
def model(tmp_path, monkeypatch):
    monkeypatch.delenv("VSYNC_TLA2TOOLS", raising=False)
    (tmp_path / "Count.tla").write_text(COUNT)
    (tmp_path / "Count.cfg").write_text("INIT Init NEXT Next")
    return tmp_path / "Count.tla", tmp_path / "Count.cfg"


def listening(earlier):
    """Return the addresses on which this process's children listen, other than the earlier ones."""
    addresses = set()
    for child in set(psutil.Process().children(recursive=True)) - earlier:
        with contextlib.suppress(psutil.Error):  # it has just ended
            sockets = child.net_connections("tcp")
            addresses |= {each.laddr.ip for each in sockets if each.status == psutil.CONN_LISTEN}
    return addresses


def listening_during(check):
    earlier = set(psutil.Process().children(recursive=True))
    addresses = set()
    with ThreadPoolExecutor(1) as pool:
        result = pool.submit(check)
        while not wait([result], 0.03).done:
            addresses |= listening(earlier)
    assert result.result().verdict is TlcVerdict.HOLDS
    return addresses


def test_a_search_opens_no_port(model):
    """Without the repair, the port is open from before the first state until the JVM ends."""
    assert listening_during(lambda: run_tlc(*model, brief=True)) == set()


def test_a_shared_jvm_opens_no_port(model):
    """It still runs when its sockets are read."""
    earlier = set(psutil.Process().children(recursive=True))
    with contextlib.closing(SharedJvm()) as jvm:
        run_tlc(*model, brief=True, jvm=jvm)
        assert listening(earlier) == set()


@pytest.mark.long
def test_the_distributed_mode_listens_only_on_loopback(model):
    """That holds for the server, its registry and the worker."""
    addresses = listening_during(lambda: run_distributed(*model, workers=1, brief=True))
    assert addresses
    assert all(ipaddress.ip_address(each.removeprefix("::ffff:")).is_loopback for each in addresses)
