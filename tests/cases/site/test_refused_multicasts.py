"""A site refuses a multicast that it cannot send, and returns one that has no destination.

Spec: Groups!Multicast.
"""

import pytest

from models.runs.driven import DrivenSites
from vsync.effects import LackDestinations
from vsync.errors import LocalProtocolError
from vsync.symbol_table import SymbolTable, stamped
from vsync.types import Address, Kind

ADA, EVE = Address.parse("1.1.1"), Address.parse("2.1.1")
GROUP = Address(1, 1, 1, Kind.GROUP)


@pytest.fixture
def sites():
    sites = DrivenSites(2)
    for process in (ADA, EVE):
        sites.ask(process, lambda site, p=process: site.start(p) + site.join_group(p, "g", create=True))
        sites.run()
    sites.told.clear()
    return sites


def test_a_message_that_goes_to_nobody_comes_back(sites):
    gone = Address(1, 1, 9, Kind.GROUP)
    sites.ask(ADA, lambda site: site.multicast(ADA, [gone], "a"))
    assert sites.told == [(ADA, LackDestinations(to=(gone,), payload=SymbolTable.of_text("a")))]


@pytest.mark.parametrize(
    ("wrong", "words"),
    [
        ({"payload": None}, "NoneType"),
        ({"payload": "\ud800"}, "text"),
        ({"payload": stamped(SymbolTable(), {"$sender": EVE})}, "system fields"),
        ({"payload": SymbolTable.of({"who": Address(0, 0)})}, "not the address"),
        ({"kind": "fast"}, "do not fit"),
        ({"to": ["g"]}, "do not fit"),
        ({"process": EVE}, "no process"),
    ],
)
def test_a_refused_call_multicasts_nothing(sites, wrong, words):
    site = sites.site(ADA)
    with pytest.raises(LocalProtocolError, match=words):
        site.multicast(**{"process": ADA, "to": [GROUP], "payload": "a"} | wrong)
    assert site.groups.running[ADA] == 0
    assert site.groups.waits_for() == []


def test_only_so_many_bytes_wait(sites):
    site, payload = sites.site(ADA), "x" * 200_000
    with pytest.raises(LocalProtocolError, match="already queued"):
        [site.multicast(ADA, [GROUP], payload) for _ in range(1100)]
