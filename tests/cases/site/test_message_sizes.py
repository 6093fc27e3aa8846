"""Messages of all sizes: whatever may be multicast is also flushed, carried along and delivered, over links.

Spec: Flush, CbcastLists!Carried; Link.
"""

from __future__ import annotations

from typing import Any

import pytest

import vsync.wire.parts
from models.runs.driven import DrivenSites
from vsync.effects import Deliver
from vsync.errors import InputError, LocalProtocolError, RemoteProtocolError
from vsync.messages import Data, Message, Omitted, Part, ProcessMessage
from vsync.protocols.abcast import AbcastMachine
from vsync.protocols.cbcast_lists import CbcastListsMachine
from vsync.site import Site
from vsync.symbol_table import SymbolTable
from vsync.types import Address, MessageId
from vsync.wire.codec import BYTES_MAX, decode, encode
from vsync.wire.parts import PART_BYTES, Parts, in_parts
from vsync.wire.sizes import CALL_BYTES_LIMIT, CALL_BYTES_MAX
from vsync_dev.memory import ROUNDS, grows, measured


class Sites(DrivenSites):
    """Sites with one process each, which is a member of a group of all."""

    def __init__(self, number: int = 3, **given: Any) -> None:
        super().__init__(number, **given)
        self.processes = [who.process(1) for who in self.linked]
        for process in self.processes:
            self.ask(process, lambda site, process=process: site.start(process))
            self.join(process, "all")
        self.group = self.address("all")

    def address(self, name: str) -> Address:
        group = self.site(self.processes[0]).lookup(name)
        assert group
        return group.address

    def join(self, process: Address, name: str) -> None:
        self.ask(process, lambda site: site.join_group(process, name, create=True))
        self.run()

    def multicast(self, process: Address, size: int, group: Address | None = None) -> None:
        payload = SymbolTable.of({"bytes": bytes(size)})
        self.ask(process, lambda site: site.multicast(process, (group or self.group,), payload))

    @property
    def delivered(self) -> dict[Address, list[int]]:
        """The sizes of the messages that each process has got."""
        got: dict[Address, list[int]] = {}
        for process, effect in self.told:
            if isinstance(effect, Deliver) and isinstance(effect.message, ProcessMessage):
                got.setdefault(process, []).append(len(effect.message.payload.look_up("bytes", bytes)))
        return got


@pytest.mark.parametrize("who_goes", ["a member leaves", "a site fails"])
def test_all_that_is_held_can_be_flushed(who_goes: str) -> None:
    """If a group or the sites change right after a burst of large messages, all survivors get all of them."""
    sites = Sites()
    one, two, last = sites.processes
    for sender in (one, two):
        for size in range(50_000, 50_030):
            sites.multicast(sender, size)
    if who_goes == "a member leaves":
        sites.ask(last, lambda site: site.leave_group(last, sites.group))
    else:
        sites.fail(last.at)
    sites.run()
    sites.multicast(one, 1)
    sites.run()
    expected = sorted([*range(50_000, 50_030)] * 2 + [1])
    assert sorted(sites.delivered[one]) == expected
    assert sorted(sites.delivered[two]) == expected
    assert not any(linked.site.multicasts.received for linked in sites.linked.values())


def test_a_site_founds_more_than_65_535_groups() -> None:
    """Each group has an address of its own, however many there were."""
    sites = Sites()
    one, two, _ = sites.processes
    sites.site(one).groups.created = 100_000
    sites.join(one, "another")
    sites.join(two, "another")
    group = sites.site(two).lookup("another")
    assert group
    assert str(group.address) == "g1.1.100001"
    assert group.view.members == (one, two)


def test_what_a_site_holds_is_bounded_in_bytes() -> None:
    """A multicast waits while earlier ones of its site, with more than 2 MiB, are not delivered everywhere."""
    sites = Sites()
    one = sites.processes[0]
    for _ in range(10):
        sites.multicast(one, 1_000_000)
    assert len(sites.linked[one.at].site.multicasts.received) == 3
    assert not sites.linked[one.at].site.may_multicast
    sites.run()
    assert sites.delivered[sites.processes[2]] == [1_000_000] * 10


def test_a_content_goes_to_a_site_once() -> None:
    """Multicasts to another group carry the content of a large message to its members once, and not each time."""
    sites = Sites()
    one, two, three = sites.processes
    sites.join(one, "pair")
    sites.join(two, "pair")
    sites.join(three, "other")
    pair, other = sites.address("pair"), sites.address("other")
    sites.bytes.clear()
    sites.multicast(one, 900_000, pair)
    for _ in range(40):
        sites.multicast(one, 1, other)
    sites.run()
    assert sites.delivered == {one: [900_000], two: [900_000], three: [1] * 40}
    assert 900_000 < sites.bytes[one.at, three.at] < 1_000_000


@pytest.mark.parametrize("greatest", [100, CALL_BYTES_MAX, CALL_BYTES_LIMIT])
def test_the_greatest_message_is_configured(greatest: int) -> None:
    """A message at the limit arrives, and one a byte smaller; one a byte larger is refused, and changes nothing."""
    sites = Sites(call_bytes_max=greatest)
    one, _, three = sites.processes
    largest = greatest - (len(encode(SymbolTable.of({"bytes": bytes(greatest)}))) - 1 - greatest)
    sites.multicast(one, largest)
    sites.multicast(one, largest - 1)
    with pytest.raises(LocalProtocolError, match=f"has {greatest + 1} bytes, but the limit is {greatest}"):
        sites.multicast(one, largest + 1)
    sites.multicast(one, 1)
    sites.run()
    assert sites.delivered[three] == [largest, largest - 1, 1]


@pytest.mark.parametrize("wrong", [0, CALL_BYTES_LIMIT + 1])
def test_a_limit_that_no_packet_could_keep_is_refused(wrong: int) -> None:
    """The greatest message has at least one byte, and fits into a packet."""
    with pytest.raises(InputError, match=f"is {wrong}: give a number from 1 to {CALL_BYTES_LIMIT}"):
        Site(Address.of_site(1), call_bytes_max=wrong)


def a_packet(size: int) -> Data:
    """A packet whose encoding has this size."""
    id, process = MessageId(Address.of_site(1), 1), Address.of_site(1).process(1)

    def of(length: int) -> Data:
        payload = SymbolTable.of({"bytes": bytes(length)})
        content = ProcessMessage(id=MessageId(process, 1), kind="cbcast", to=(), payload=payload)
        return Data(view=1, message=Message(id=id, view=1, payload=content))

    return of(2 * size - len(encode(of(size))))


@pytest.mark.parametrize(("size", "number"), [(PART_BYTES, 1), (PART_BYTES + 1, 2), (2 * PART_BYTES, 2)])
def test_a_large_encoding_goes_in_parts(size: int, number: int) -> None:
    """An encoding of `PART_BYTES` is sent as it is; a larger one in parts, of which the last completes the packet."""
    packet = a_packet(size)
    sent = in_parts(encode(packet))
    assert len(sent) == number
    if number > 1:
        received, parts = Parts(), [decode(data) for data in sent]
        assert [received.joined(part) for part in parts if isinstance(part, Part)] == [None] * (number - 1) + [packet]


def test_parts_without_end_are_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    """A site keeps no more parts than a packet can have, and takes no parts of parts."""
    monkeypatch.setattr(vsync.wire.parts, "PACKET_BYTES_MAX", 1000)
    received = Parts()
    assert received.joined(Part(data=bytes(1000), last=False)) is None
    with pytest.raises(RemoteProtocolError, match="it has 1001 bytes, but the limit is 1000"):
        received.joined(Part(data=bytes(1), last=False))
    assert received.bytes == 0
    with pytest.raises(RemoteProtocolError, match="a part cannot be sent in parts"):
        received.joined(Part(data=encode(Part(data=b"", last=True)), last=True))


def test_a_new_site_learns_of_all_groups_however_much_they_keep() -> None:
    """The directory of the groups may be larger than any message."""
    sites = Sites(2)
    one = sites.processes[0]
    for number in range(17):
        key, value = f"key {number}", "x" * 1_000_000
        sites.ask(one, lambda site, key=key, value=value: site.configure(one, sites.group, key, value))
        sites.run(500)
    new = Address.of_site(3)
    sites.begin(new)
    sites.run()
    group = sites.site(new).lookup("all")
    assert group
    assert sum(len(value) for _, value in group.configuration) > BYTES_MAX


def test_a_site_puts_in_again_what_was_left_out() -> None:
    """A message without its content is held with the content that came before."""
    sites = Sites(2)
    one, two = sites.processes
    linked = sites.linked[two.at]
    sites.linked.pop(one.at)
    content = ProcessMessage(id=MessageId(one, 1), kind="cbcast", to=(), payload=SymbolTable.of({"bytes": b"x"}))
    view = linked.site.multicasts.current
    first = Message(id=MessageId(one.at, 50), view=view, payload=content, to=frozenset((one.at,)))
    again = Message(id=first.id, view=view, payload=Omitted(), to=first.to)
    for number, carried in ((51, first), (52, again)):
        new = Message(id=MessageId(one.at, number), view=view, payload=content, to=frozenset((two.at,)))
        packet = linked.sizes.restored(one.at, Data(view=view, message=new, carried=(carried,)))
        assert packet == Data(view=view, message=new, carried=(first,))
        linked.site.received(one.at, packet)


@pytest.mark.parametrize("kind", ROUNDS)
def test_what_a_site_keeps_does_not_grow_with_the_past(kind: str) -> None:
    """After twice as many rounds of the same, a site keeps as much as before."""
    kept = tuple(measured(kind, (30, 60)))
    assert not grows(kept), kept


@pytest.mark.parametrize(
    ("machine", "forgetting", "kind"),
    [(AbcastMachine, "forget_numbers", "abcasts"), (CbcastListsMachine, "forget_departed", "incarnations")],
)
def test_what_is_not_forgotten_is_noticed(
    monkeypatch: pytest.MonkeyPatch, machine: type, forgetting: str, kind: str
) -> None:
    """The check above fails on sites that remember numbers of old messages, or deliveries of sites that are gone."""
    monkeypatch.setattr(machine, forgetting, lambda *_: None)
    assert grows(tuple(measured(kind, (30, 60))))


def test_a_flush_repeats_no_content_that_its_receiver_is_known_to_have() -> None:
    """The last site crashes, so the message stays unstable. The others have it from its sender, and have said so."""
    sites = Sites(4)
    one, *_, last = sites.processes
    sites.cut = {(one.at, last.at)}
    sites.multicast(one, 100_000)
    sites.run(1000)
    sites.bytes.clear()
    sites.fail(last.at)
    sites.run(1000)
    assert sites.site(one).installed_view().id == 2
    assert sum(size for (_, to), size in sites.bytes.items() if to != last.at) < 50_000
