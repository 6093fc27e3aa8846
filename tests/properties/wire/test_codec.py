"""The codec: what sites send each other is read as it was written, and nothing else is read."""

import math
import struct
from random import Random
from typing import Any

import msgspec
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from support import effort
from support.wire_values import CLASSES, packets, samplers, tables
from vsync.errors import LocalProtocolError, RemoteProtocolError
from vsync.messages import (
    Change,
    Close,
    Commitment,
    Configure,
    Data,
    Delivered,
    DirectoryShown,
    Flush,
    JoinRequest,
    LeaveGroup,
    Message,
    MessageBatch,
    NumberGiven,
    Predecessor,
    ProcessMessage,
    Ready,
    Report,
    Stamp,
)
from vsync.sim.campaign import checked_run
from vsync.sim.configuration import Configuration
from vsync.sim.environment.network import Network
from vsync.symbol_table import DEPTH_MAX, NAME_BYTES_MAX, SENDER, FieldType, SymbolTable, as_message
from vsync.types import Address, Group, Kind, MessageId, NodeList, SiteView, View
from vsync.wire.codec import BYTES_MAX, VERSION, decode, decode_any_form, encode
from vsync.wire.rules import broken_rule
from vsync_dev.fuzz.mutations import MUTATIONS, Material, repeated

ONE, TWO = Address.of_site(1), Address.of_site(2)
ADA, EVE = ONE.process(1), TWO.process(1)
GROUP = Address(1, 1, 1, Kind.GROUP)
CHAT = Group(address=GROUP, name="chat", credentials="", view=View(id=1, members=(ADA, EVE)))
VIEW = SiteView(id=4, sites=(ONE, TWO), group=3, members=(ADA, EVE))
NO_NODES = NodeList(version=1, nodes=())


def with_predecessors(*to: frozenset[Address]) -> Data:
    """A packet with a message that names the same predecessor once for each of these destination sets."""
    after = frozenset(Predecessor(id=MessageId(TWO, 1), to=each) for each in to)
    message = multicast("hello").message
    return Data(view=2, message=msgspec.structs.replace(message, stamp=Stamp(after=after)))


def batch(ids: int, payloads: int) -> Data:
    """A packet with a batch that has these numbers of identifiers and payloads."""
    numbered = tuple(MessageId(ADA, number) for number in range(1, ids + 1))
    content = MessageBatch(kind="cbcast", to=(EVE,), ids=numbered, payloads=payloads * (as_message("hello"),))
    return Data(view=2, message=msgspec.structs.replace(multicast("hello").message, payload=content))


def multicast(table: SymbolTable | str) -> Data:
    """A packet with a multicast of this."""
    content = ProcessMessage(id=MessageId(ADA, 1), kind="cbcast", to=(EVE,), payload=as_message(table))
    return Data(view=2, message=Message(id=MessageId(ONE, 3), view=2, time=(3, 1, 200), payload=content))


def shown(*groups: Group, unwelcomed: tuple[tuple[Address, Address], ...] = ()) -> Data:
    """A packet that tells of groups."""
    told = DirectoryShown(groups=groups, unwelcomed=unwelcomed)
    return Data(view=1, message=Message(id=MessageId(ONE, 1), view=1, payload=told))


def bytes_of(*plain: Any) -> bytes:
    """The encoding of plain values: how MessagePack writes them, with the version before."""
    return bytes([VERSION]) + msgspec.msgpack.encode(plain)


def refused(data: bytes) -> bool:
    """Whether the decoder refuses the bytes."""
    try:
        decode(data)
    except RemoteProtocolError:
        return True
    return False


# -- Round trips --------------------------------------------------------------------------------------------


@pytest.mark.parametrize("python", CLASSES, ids=lambda python: python.__name__)
@given(sampler=samplers)
@settings(max_examples=effort.runs(30, 100))
def test_each_class_round_trips(python, sampler):
    """Decoding an encoding gives an equal packet of the same class, and equal packets have equal bytes."""
    packet = sampler.packet(python)
    data = encode(packet)
    again = decode(data)
    assert type(again) is python
    assert again == packet
    assert encode(again) == data


@given(tables, tables)
def test_tables_are_equal_exactly_if_their_bytes_are(a, b):
    """1, 1.0 and True are three values; the order in which fields were put in does not show."""
    assert (encode(multicast(a)) == encode(multicast(b))) == (a == b)
    assert encode(multicast(SymbolTable.of({"x": 1}))) != encode(multicast(SymbolTable.of({"x": True})))


def test_every_packet_of_a_simulation_round_trips(monkeypatch):
    """In runs with crashes, joins and wrong suspicions each packet arrives as it was sent; no rule is too strict."""
    sent = set()
    send = Network.send

    def over_the_wire(self, source, destination, payload):
        arrived = decode(encode(payload))
        assert arrived == payload
        sent.add(type(payload))
        send(self, source, destination, arrived)

    monkeypatch.setattr(Network, "send", over_the_wire)
    wanted = {Data, Flush, Ready, Delivered, Close, NumberGiven, Commitment, Report}
    for seed in range(30):
        assert not checked_run(Configuration(), seed).failure
        if seed >= 2 and sent >= wanted:
            break
    assert sent >= wanted


def test_the_sender_field_comes_from_the_identifier():
    """System fields are not sent: the site that delivers a message adds them."""
    packet = multicast("hello")
    assert SENDER.encode() not in encode(packet)
    arrived = decode(encode(packet)).message.payload
    assert arrived.delivered().look_up(SENDER, Address) == arrived.id.sender == ADA


# -- Invalid input ------------------------------------------------------------------------------------------


@given(packets, packets, st.integers(0, 2**32), st.sampled_from([way for way in MUTATIONS if way is not repeated]))
def test_mutated_input_is_rejected_or_canonical(packet, other, seed, way):
    """Changed bytes are refused, or are the only encoding of a packet that keeps all rules."""
    changed = way(Random(seed), Material(valid=encode(packet), other=encode(other)))
    if not refused(changed):
        assert encode(decode(changed)) == changed
        assert broken_rule(decode(changed)) is None


@given(packets)
@settings(max_examples=effort.runs(50, 200))
def test_truncated_or_extended_input_is_rejected(packet):
    """No beginning of an encoding is an encoding, nor one with something after it, nor one of another version."""
    data = encode(packet)
    assert all(refused(data[:end]) for end in range(len(data)))
    assert all(refused(data + more) for more in (b"\x00", b"\xc0", data))
    assert all(refused(bytes([version]) + data[1:]) for version in set(range(256)) - {VERSION})


TABLE = ("a", int(FieldType.INTEGER), 1)
"""A field of a symbol table, as it is encoded."""


def table_of(*fields: Any) -> bytes:
    """The encoding of a multicast with these fields."""
    plain = msgspec.msgpack.decode(encode(multicast(SymbolTable()))[1:])
    assert plain[2][3][4] == []
    plain[2][3][4] = fields
    return bytes_of(*plain)


MALFORMED = {
    "a class of another version": bytes_of(0x10, 1),
    "a number for a packet": bytes([VERSION, 5]),
    "a map for a packet": bytes([VERSION]) + msgspec.msgpack.encode({"view": 1}),
    "a field too many": bytes_of(0x24, 1, 2),
    "a field too few": bytes_of(0x24),
    "a negative number": bytes_of(0x24, -1),
    "a number too large to increment": bytes_of(0x24, 2**62),
    "a text for a number": bytes_of(0x24, "1"),
    "a boolean for a number": bytes_of(0x24, True),
    "a float for a number": bytes_of(0x24, 1.0),
    "a number in a longer form": bytes([VERSION, 0x92, 0x24, 0xCC, 1]),
    "a list in a longer form": bytes([VERSION, 0xDC, 0, 2, 0x24, 1]),
    "an address of no kind": bytes_of(0x29, 1, (int(ADA) | 7 << 8, 1)),
    "message 0": bytes_of(0x29, 1, (int(ADA), 0)),
    "a group that sends": bytes_of(0x29, 1, (int(GROUP), 1)),
    "a system field": table_of((SENDER, int(FieldType.ADDRESS), int(EVE))),
    "an unknown type of field": table_of(("a", 0x08, 1)),
    "a value of another type": table_of(("a", int(FieldType.TEXT), 1)),
    "a list for a value": table_of(("a", int(FieldType.INTEGER), [1])),
    "a value for a list": table_of(("a", int(FieldType.INTEGERS), 1)),
    "an integer of 65 bits": table_of(("a", int(FieldType.INTEGER), 2**63)),
    "a name without characters": table_of(("", int(FieldType.INTEGER), 1)),
    "a name too long": table_of(("a" * (NAME_BYTES_MAX + 1), int(FieldType.INTEGER), 1)),
    "a name twice": table_of(TABLE, TABLE),
    "names in descending order": table_of(("b", int(FieldType.INTEGER), 1), TABLE),
    "a field of two parts": table_of(("a", int(FieldType.INTEGER))),
    "a text that is no UTF-8": table_of(("a", int(FieldType.TEXT), "é")).replace("é".encode(), b"\xff\xff"),
    "half of a surrogate pair": table_of(("a", int(FieldType.TEXT), "€")).replace("€".encode(), b"\xed\xa0\x80"),
    "another NaN": table_of(("a", int(FieldType.FLOAT), 1.5)).replace(
        struct.pack(">d", 1.5), bytes.fromhex("7ff8000000000001")
    ),
    "a float of 32 bits": table_of(("a", int(FieldType.FLOAT), 1.5)).replace(
        b"\xcb" + struct.pack(">d", 1.5), b"\xca" + struct.pack(">f", 1.5)
    ),
}


@pytest.mark.parametrize("data", MALFORMED.values(), ids=MALFORMED.keys())
def test_malformed_input_is_rejected(data):
    """What does not have the type of its place, or has another encoding, is refused."""
    assert refused(data)


@pytest.mark.parametrize(
    "value_of",
    [lambda x: x, lambda x: [1.5, x], lambda x: [math.inf, -math.inf, x], lambda x: SymbolTable.of({"b": [x]})],
    ids=["alone", "in a list", "among infinities", "in a nested list"],
)
def test_there_is_one_nan(value_of):
    """Every NaN is sent as that one. Sites still accept the others, which earlier releases send in lists."""
    one, other = bytes.fromhex("7ff8000000000000"), bytes.fromhex("fff8000000000001")
    packet = multicast(SymbolTable.of({"a": value_of(*struct.unpack(">d", other))}))
    data = encode(packet)
    assert one in data
    assert decode(data) == decode_any_form(data.replace(one, other)) == packet
    assert refused(data.replace(one, other))


def test_a_view_or_change_without_a_list_of_nodes_omits_that_field():
    """The previous release refuses a field that it does not know."""
    report = Report(views=(SiteView(id=1, sites=(ONE,)),), wanted=(Change(change="join", who=TWO),))
    assert encode(report) == bytes_of(0x43, [[1, [int(ONE)], 0, []]], [["join", int(TWO)]])


def test_the_order_of_a_set_is_fixed():
    """A set has one encoding: its items in ascending order."""
    both = shown(msgspec.structs.replace(CHAT, sharing=frozenset({ADA, EVE})))
    data = encode(both)
    ada, eve = (b"\xcf" + bytes(who) for who in (ADA, EVE))
    place = data.rindex(ada + eve)
    assert decode(data) == both
    assert refused(data[:place] + eve + ada + data[place + len(ada + eve) :])


RULES = {
    "no views": (Commitment(views=()), "consecutive, and at least one"),
    "views with a gap": (
        Commitment(views=(VIEW, msgspec.structs.replace(VIEW, id=6))),
        "must be consecutive",
    ),
    "a view of no sites": (Commitment(views=(SiteView(id=1, sites=()),)), "at least one site"),
    "a site twice": (Commitment(views=(SiteView(id=1, sites=(ONE, ONE)),)), "only distinct sites"),
    "a process among the sites": (Commitment(views=(SiteView(id=1, sites=(ADA,)),)), "at least one site"),
    "a member elsewhere": (Commitment(views=(SiteView(id=1, sites=(ONE,), members=(EVE,)),)), "at its sites"),
    "a view without voters": (Commitment(views=(SiteView(id=1, sites=(ONE,), nodes=NO_NODES),)), "must vote"),
    "a relist without a list": (Report(views=(VIEW,), wanted=(Change(change="relist", who=ONE),)), "list of nodes"),
    "a process that fails": (Report(views=(VIEW,), wanted=(Change(change="fail", who=ADA),)), "only a site can fail"),
    "a group that starts": (Report(views=(VIEW,), wanted=(Change(change="start", who=GROUP),)), "a group cannot start"),
    "text between sites": (
        Data(view=1, message=Message(id=MessageId(ONE, 1), view=1, payload="hello")),
        "cannot be plain text",
    ),
    "a process for a group": (shown(msgspec.structs.replace(CHAT, address=ADA)), "a group address"),
    "a group without members": (shown(msgspec.structs.replace(CHAT, view=View(id=1, members=()))), "one or more"),
    "a predecessor twice": (with_predecessors(frozenset({ONE}), frozenset({TWO})), "predecessors of a message"),
    "a batch of one": (batch(1, 1), "a batch must have"),
    "a batch with too few payloads": (batch(2, 1), "a batch must have"),
    "a newcomer who is no member": (shown(CHAT, unwelcomed=((CHAT.address, ONE.process(99)),)), "newcomers must be"),
}


@pytest.mark.parametrize(("packet", "words"), RULES.values(), ids=RULES.keys())
def test_a_packet_that_breaks_a_rule_is_refused(packet, words):
    """What no site sends is refused, whatever its bytes."""
    with pytest.raises(RemoteProtocolError, match=f"invalid packet: in .*{words}"):
        decode(encode(packet))


def test_an_error_says_where_the_packet_is_invalid():
    """It includes msgspec's description and path."""
    with pytest.raises(RemoteProtocolError) as error:
        decode(bytes_of(0x24, "one"))
    assert str(error.value) == "invalid packet: Expected `int`, got `str` - at `$[1]`"


# -- Limits -------------------------------------------------------------------------------------------------


def test_the_nesting_of_tables_is_limited():
    """Sixteen tables can be nested; one more, or a hundred thousand, are refused."""

    def nested(depth: int) -> bytes:
        return table_of(0).replace(b"\x91\x00", b"\x91\x93\xa1a\x07" * (depth - 1) + b"\x90")

    assert decode(nested(DEPTH_MAX)).message.payload.payload.depth == DEPTH_MAX
    assert refused(nested(DEPTH_MAX + 1))
    assert refused(nested(100_000))


def test_an_encoding_has_a_largest_size():
    """16 MiB fit, on both sides; a byte more does not."""
    room = BYTES_MAX - len(encode(multicast(SymbolTable.of({"x": bytes(BYTES_MAX - 1000)})))) + BYTES_MAX - 1000
    fits = multicast(SymbolTable.of({"x": bytes(room)}))
    assert len(encode(fits)) == BYTES_MAX
    assert decode(encode(fits)) == fits
    with pytest.raises(LocalProtocolError, match="16777217 bytes, but the limit is 16777216: send it in parts"):
        encode(multicast(SymbolTable.of({"x": bytes(room + 1)})))
    with pytest.raises(RemoteProtocolError, match="16777217 bytes, but the limit is 16777216"):
        decode(encode(fits) + b"\x00")


NOT_ENCODED = {
    "a class without an encoding": (object(), "a value of type object"),
    "a message as its receiver has it": (
        Data(
            view=1,
            message=Message(
                id=MessageId(ONE, 1),
                view=1,
                payload=ProcessMessage(
                    id=MessageId(ADA, 1),
                    kind="cbcast",
                    to=(),
                    payload=multicast("hi").message.payload.delivered(),
                ),
            ),
        ),
        "system fields cannot be sent",
    ),
    "half a character": (Configure(group=GROUP, process=ADA, key="\ud800", value=""), "surrogates not allowed"),
    "site 0": (LeaveGroup(group=GROUP, process=Address(0, 1, 1, Kind.PROCESS)), "the address of a site"),
    "a process without number": (LeaveGroup(group=GROUP, process=Address(1, 1, 0, Kind.PROCESS)), "the address of"),
}


@pytest.mark.parametrize(("value", "words"), NOT_ENCODED.values(), ids=NOT_ENCODED.keys())
def test_a_value_that_could_not_be_decoded_is_not_encoded(value, words):
    """The encoder refuses as the caller's mistake what has no encoding."""
    with pytest.raises(LocalProtocolError, match=words):
        encode(value)


@pytest.mark.parametrize(
    ("packet", "expected"),
    [
        (JoinRequest(), "02 91 42"),
        (Ready(view=300), "02 92 24 cd 01 2c"),
        (
            multicast("hello"),
            "02 94 22 02 96 92 cf 00 01 00 01 00 00 00 00 03 02 93 03 01 cc c8 95 5b 92 cf 00 01 00 01 00 01 "
            "01 00 01 a6 63 62 63 61 73 74 91 cf 00 02 00 01 00 01 01 00 91 93 a4 74 65 78 74 04 a5 68 65 6c "
            "6c 6f 90 95 a6 63 62 63 61 73 74 90 00 00 00 90",
        ),
    ],
)
def test_the_encoding_does_not_change_within_a_version(packet, expected):
    """Nodes of different releases that use the same version of the format read each other's packets."""
    advice = "the wire format has changed: see src/vsync/README.md, and raise its version"
    assert encode(packet) == bytes.fromhex(expected), advice
    assert decode(bytes.fromhex(expected)) == packet


@given(tables)
def test_the_weight_of_a_table_bounds_its_encoding(table):
    """Limits count the weight of a table, which is known before it is encoded."""
    assert len(encode(table)) - 1 <= table.weight


def test_the_weight_of_a_table_allows_for_long_addresses():
    """An incarnation above 65,535 takes more bytes."""
    table = SymbolTable.of({"sites": [Address.of_site(1, 1 << 16)] * 100})
    assert len(encode(table)) - 1 <= table.weight
