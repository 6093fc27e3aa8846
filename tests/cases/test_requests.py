"""Calls of processes: one with a wrong argument is refused before anything has changed."""

import pickle

import pytest

from vsync.effects import Deliver, ForProcess
from vsync.errors import LocalProtocolError
from vsync.site import Site
from vsync.types import Address, Kind, SiteView

ONE = Address.of_site(1)
ADA = ONE.process(1)
GROUP = Address(1, 1, 1, Kind.GROUP)
NOBODY = Address(0, 1, 1, Kind.PROCESS)
HALF = b"caf\xe9".decode("utf-8", "surrogateescape")
"""A name of a file that is no UTF-8, as `os.listdir` gives it."""

WRONG = {
    "a number for a value": lambda site: site.configure(ADA, GROUP, "limit", 5),
    "half a character in a value": lambda site: site.configure(ADA, GROUP, "file", HALF),
    "half a character in a name": lambda site: site.create_group(ADA, HALF),
    "no credentials": lambda site: site.join_group(ADA, "g", None),
    "a text for a choice": lambda site: site.join_group(ADA, "g", create="no"),
    "an unknown kind of multicast": lambda site: site.multicast(ADA, (GROUP,), "hello", "mbcast"),
    "an unknown kind at another time": lambda site: site.multicast(ADA, (GROUP,), "hello", "mbcast", now_ms=9),
    "a text for a destination": lambda site: site.multicast(ADA, ("g",), "hello"),
    "an address that nobody can have": lambda site: site.multicast(ADA, (NOBODY,), "hello"),
    "a text for a group": lambda site: site.leave_group(ADA, "g"),
}


@pytest.fixture
def site():
    """A site by itself, with a process that is the only member of a group."""
    alone = Site(ONE, SiteView(id=1, sites=(ONE,)), recording=False)
    alone.bootstrap()
    alone.start(ADA)
    alone.create_group(ADA, "g")
    return alone


@pytest.mark.parametrize("call", WRONG.values(), ids=WRONG.keys())
def test_a_refused_call_changes_nothing(site, call):
    """The caller gets an error, the site is as before, and the next call works."""
    before = pickle.dumps(site)
    with pytest.raises(LocalProtocolError, match="do not fit"):
        call(site)
    assert pickle.dumps(site) == before
    told = site.multicast(ADA, (GROUP,), "hello")
    assert [each.effect.message.payload["text"] for each in told if _delivers(each)] == ["hello"]


def _delivers(effect):
    return isinstance(effect, ForProcess) and isinstance(effect.effect, Deliver)
