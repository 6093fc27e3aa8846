"""What was released of `Site` keeps working: `multicast_many`, `together=`, and old names.

Spec: Groups!Multicast, Groups!Deliver.
"""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from vsync.effects import Deliver, LackDestinations
from vsync.errors import LocalProtocolError
from vsync.site import Site
from vsync.symbol_table import SymbolTable, stamped
from vsync.types import Address, Kind, SiteView
from vsync_dev.driven import DrivenSites

MEMBERS = ADA, BOB, EVE = [Address.parse(name) for name in ("1.1.1", "1.1.2", "2.1.1")]
LATE = Address.parse("2.1.2")
GROUP = Address(1, 1, 1, Kind.GROUP)


def join(sites, process):
    sites.ask(process, lambda site: site.start(process) + site.join_group(process, "g", create=True))


def bootstrapped(**given):
    sites = DrivenSites(2, **given)
    for process in MEMBERS:
        join(sites, process)
        sites.run()
    sites.told.clear()
    return sites


def told(sites, process):
    """What a process was told, with one effect for each message."""
    return [effect for who, effect in sites.told if who == process]


TABLES = st.sampled_from(["", "a", "größer", "x" * 9000, SymbolTable.of({"who": ADA}), SymbolTable.of_bytes(b"b")])
KINDS = st.sampled_from(["cbcast", "abcast", "uniform"])
CALLS = st.tuples(st.sampled_from(MEMBERS), st.lists(TABLES, max_size=4), KINDS, st.integers(0, 12))


@given(st.lists(CALLS, max_size=8))
def test_each_message_comes_once_and_in_order_while_somebody_joins(calls):
    plain, together = bootstrapped(), bootstrapped(together=True)
    for sites in (plain, together):
        join(sites, LATE)
        for p, payloads, kind, pause_ms in calls:
            sites.ask(p, lambda site, call=(p, [GROUP], payloads, kind): site.multicast_many(*call))
            sites.run(pause_ms)
        sites.run()
    for process in (*MEMBERS, LATE):
        assert told(together, process) == told(plain, process)
    came = [effect.message for effect in told(together, EVE) if isinstance(effect, Deliver)]
    for sender in MEMBERS:
        sent = [each for p, payloads, *_ in calls if p == sender for each in payloads]
        tables = [SymbolTable.of({"text": each}) if isinstance(each, str) else each for each in sent]
        assert [(m.id.number, m.payload) for m in came if m.id.sender == sender] == list(enumerate(tables, 1))


def test_the_messages_of_one_call_are_one_batch():
    sites = bootstrapped()
    before = sites.site(ADA).multicasts.sent
    sites.ask(ADA, lambda site: site.multicast_many(ADA, [GROUP], ["m"] * 1000, "abcast"))
    sites.run()
    assert sites.site(ADA).multicasts.sent == before + 1
    assert len(told(sites, EVE)) == 1000


def test_each_message_that_goes_to_nobody_comes_back():
    sites, gone = bootstrapped(), Address(1, 1, 9, Kind.GROUP)
    sites.ask(ADA, lambda site: site.multicast_many(ADA, [gone], ["a", "b"]))
    assert told(sites, ADA) == [LackDestinations(to=(gone,), payload=SymbolTable.of_text(text)) for text in "ab"]


@pytest.mark.parametrize(
    ("wrong", "words"),
    [
        ({"payloads": "text"}, "put it into a list"),
        ({"payloads": ["a", None]}, "NoneType"),
        ({"payloads": ["a", "\ud800"]}, "text"),
        ({"payloads": ["a", stamped(SymbolTable(), {"$sender": EVE})]}, "system fields"),
        ({"payloads": ["a", SymbolTable.of({"who": Address(0, 0)})]}, "not the address"),
        ({"payloads": ["x" * 1000] * 300}, "several calls"),
        ({"kind": "gbcast"}, "each alone"),
        ({"kind": "fast"}, "do not fit"),
        ({"to": ["g"]}, "do not fit"),
        ({"process": EVE}, "no process"),
    ],
)
def test_a_refused_call_multicasts_none(wrong, words):
    site = bootstrapped().site(ADA)
    with pytest.raises(LocalProtocolError, match=words):
        site.multicast_many(**{"process": ADA, "to": [GROUP], "payloads": ["a", "b"]} | wrong)
    assert (site.groups.running[ADA], site.groups.waits_for()) == (0, [])


def test_only_so_many_bytes_wait():
    site, payloads = bootstrapped().site(ADA), ["x" * 100_000] * 2
    with pytest.raises(LocalProtocolError, match="already queued"):
        [site.multicast_many(ADA, [GROUP], payloads) for _ in range(1100)]


def test_the_old_names_of_a_site_work():
    """A program for the first release starts a site, multicasts through its groups, and counts calls of flush."""
    site = Site(ADA.at, founding=SiteView(id=1, sites=(ADA.at,)))
    site.found()
    site.start(ADA)
    site.flush(ADA, 7)
    assert site.calls == 1
    assert site.count_on((), written_off=()) == []
    *_, begun = site.groups.multicast(p=ADA, n=4, to=(ADA,), kind="cbcast", payload=SymbolTable.of_text("m"))
    assert (str(begun.content.id), site.groups.running[ADA]) == ("1.1.1:4", 4)
