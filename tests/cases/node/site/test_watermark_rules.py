"""The watermarks of one node: what it stores and records, and when a raise is complete."""

import pytest

from support.lifecycle import ALL, SYSTEM, disk, listing, member, settings_of, site, view
from vsync.node.lifecycle.roster import Roster
from vsync.node.net.peers import Peers
from vsync.node.site.watermarks import Watermarks
from vsync.node.storage.database import StorageError


class Host:
    """Node 1, as the storage, the peers and the recorder of its watermarks."""

    hello_of = Peers.hello_of

    def __init__(self, *hellos, **values):
        self.stored, self.writes, self.steps, self.is_full = disk(watermarks=values, logs={"log": 3}), [], [], False
        self.roster, self.hello, self.last = Roster(settings_of()), member(1), {each.number: each for each in hellos}
        self.record_step = self.steps.append
        self.marks = Watermarks(self, self, self)
        self.marks.load()

    def store_watermarks(self, *tables):
        if self.is_full:
            raise StorageError("the disk is full")
        self.writes.append(tables)

    def is_complete(self, value=5, current=ALL, voters_min=0):
        return self.marks.is_complete("a", value, SYSTEM, current, site(1), voters_min)


def having(number, value=5, **given):
    return member(number, watermarks={"a": value}, **given)


def test_only_greater_values_and_positions_are_stored():
    host = Host(a=5)
    announced = host.marks.values
    host.marks.adopt({"a": 5, "b": 0}, {"log": 3})
    host.marks.adopt({"a": 4, "b": 1}, {"log": 2})
    host.marks.adopt({}, {"log": 4})
    assert host.writes == [({"a": 5, "b": 1}, {"log": 3}), ({"a": 5, "b": 1}, {"log": 4})]
    assert ((host.marks.values, host.marks.logs), announced) == (host.writes[-1], {"a": 5})


def test_a_value_that_could_not_be_stored_is_neither_announced_nor_complete():
    host = Host(a=4)
    host.is_full = True
    with pytest.raises(StorageError):
        host.marks.adopt({"a": 5}, {})
    assert (host.marks.values, host.is_complete(current=view(2, 1))) == ({"a": 4}, False)


@pytest.mark.parametrize(
    ("own", "third", "is_complete"),
    [
        (5, having(3), True),
        (4, having(3), False),
        (5, having(3, 4), False),
        (5, having(3, view=3), False),
        (5, having(3, incarnation=2), False),
        (5, having(3, system="9-other"), False),
    ],
)
def test_a_raise_is_complete_when_all_sites_announce_it_in_the_view(own, third, is_complete):
    host = Host(having(2, 6), third, a=own)
    assert host.is_complete() == is_complete == (host.steps[-1].name == "Watermarks!Complete")


def test_a_raise_does_not_wait_for_a_site_without_watermarks():
    marks, announced = Host(a=5).marks, {site(2): (ALL.id, {"a": 5})}
    marks.show_view(SYSTEM, ALL, site(1))
    assert not marks._machine.raise_awaited("a", 5, announced, (), 0)
    assert marks._machine.raise_awaited("a", 5, announced, (site(3),), 0)


def test_a_raise_needs_half_of_the_listed_voters():
    host, current = Host(having(2), having(3), a=5), view(2, 1, 2, 3, nodes=listing(1, "vvnvvv"))
    assert [host.is_complete(5, current, voters_min) for voters_min in (2, 3)] == [True, False]


def test_each_view_is_recorded_once_with_its_site():
    host = Host()
    for system in (SYSTEM, SYSTEM, "3-next"):
        host.marks.show_view(system, ALL, site(2))
    assert [(step.name, step.who) for step in host.steps[1:]] == [("Watermarks!Enter", site(2))] * 2


def test_names_and_values_are_limited():
    empty, full = Host().marks, Host(**{str(number): 1 for number in range(4096)}).marks
    assert not any([empty.refusal("a" * 512, 1 << 62), full.refusal("a", 0), full.refusal("7", 2)])
    assert all([empty.refusal("a" * 513, 1), empty.refusal("a", -1), empty.refusal("a", (1 << 62) + 1)])
    assert "reuse their names" in full.refusal("a", 1)
