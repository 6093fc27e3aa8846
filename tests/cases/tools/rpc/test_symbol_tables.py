"""Symbol tables as the bodies of messages."""

import msgspec
import pytest

import vsync
from support.node_clusters import Live, cluster_test
from support.services import VIRTUAL, services
from vsync import tools
from vsync.node.values.bodies import TABLE_CODE, UNREADABLE, decoder_of, encoded
from vsync.symbol_table import SENDER, SymbolTable, stamped
from vsync.types import Address

WHO = Address.of_site(1).process(2)
INNER = SymbolTable.of({"who": WHO, "to": [WHO], "data": b"\0"}).with_field("none", (), float)
TABLE = SymbolTable.of(
    {"price": 5.0, "count": 5, "is": True, "inner": INNER, "many": [INNER, SymbolTable.of_text("a")]}
)


@cluster_test(worlds=VIRTUAL)
async def test_a_symbol_table_is_a_body_with_the_types_of_its_fields(live: Live) -> None:
    """Of requests, replies and multicasts; declared or not. System fields cannot be sent."""

    def build(service: tools.Service) -> None:
        @service.entry
        def count(request: tools.Request[SymbolTable]) -> SymbolTable:
            return request.body.without("count")

    (a,), client = await services(live, build, 1)
    assert await client.call("count", TABLE) == TABLE.without("count")
    await client.node.cbcast(a.me, [TABLE])
    assert (await a.node.receive(list[SymbolTable])).body == [TABLE]
    with pytest.raises(tools.EntryFailed, match="another type"):
        await client.call("count", {"count": 5})
    with pytest.raises(vsync.Refused, match="system fields"):
        await client.call("count", stamped(TABLE, {SENDER: WHO}))


@pytest.mark.parametrize(
    "fields", [3, [["a", 2, "text"]], [["a", 99, 1]], [["a", 0x12, 1]], [["b", 2, 1], ["a", 2, 1]]]
)
def test_a_damaged_table_is_unreadable(fields) -> None:
    """So it ends no reader."""
    with pytest.raises(UNREADABLE):
        decoder_of(SymbolTable)(encoded(msgspec.msgpack.Ext(TABLE_CODE, encoded(fields))))


def test_other_extensions_stay_and_system_fields_do_not() -> None:
    """A sender cannot forge the sender."""
    other, forged = msgspec.msgpack.Ext(1, b"x"), msgspec.msgpack.Ext(TABLE_CODE, encoded([[SENDER, 6, WHO]]))
    assert decoder_of(list)(encoded([other, forged])) == [other, SymbolTable()]
