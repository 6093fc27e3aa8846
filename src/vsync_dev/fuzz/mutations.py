"""Mutations: generators of invalid input, most of which start from a valid encoding.

Each mutation produces one input from a seeded random generator. Its name appears in the reports of the fuzzer.
"""

from __future__ import annotations

from collections.abc import Callable
from random import Random

from attrs import frozen

from vsync.symbol_table import FieldType
from vsync.wire.codec import VERSION

#: Bytes with a special meaning: the boundaries of MessagePack's one-byte values, its type markers, and the prefix of
#: system fields.
SPECIAL_BYTES = bytes(
    (0x00, 0x01, 0x03, 0x24, 0x7F, 0x80, 0x8F, 0x90, 0x9F, 0xA0, 0xBF, *range(0xC0, 0xE0), 0xE0, 0xFF)
)
#: Headers that announce a huge number of items or bytes.
LARGE_COUNTS = tuple(
    map(bytes.fromhex, ("dcffff", "dd0fffffff", "ddffffffff", "dfffffffff", "c6ffffffff", "dbffffffff"))
)
RANDOM_BYTES_MAX = 200
REPEATED_BYTES_MAX = 1 << 14
LEVELS_MAX = 3000


@frozen(kw_only=True)
class Material:
    """What a mutation may use: a valid encoding, and another one."""

    valid: bytes
    other: bytes


# -- Mutations --------------------------------------------------------------------------------------


def unchanged(chance: Random, given: Material) -> bytes:
    """A valid encoding as it is: it must be accepted."""
    return given.valid


def random_bytes(chance: Random, given: Material) -> bytes:
    """Random bytes."""
    return chance.randbytes(chance.randrange(RANDOM_BYTES_MAX))


def random_after_beginning(chance: Random, given: Material) -> bytes:
    """The beginning of a valid encoding, followed by random bytes."""
    cut = chance.randint(1, min(20, len(given.valid)))
    return given.valid[:cut] + chance.randbytes(chance.randrange(RANDOM_BYTES_MAX))


def telling_bytes(chance: Random, given: Material) -> bytes:
    """The beginning of a valid encoding, followed by bytes with a special meaning."""
    cut = chance.randint(1, min(20, len(given.valid)))
    return given.valid[:cut] + bytes(chance.choices(SPECIAL_BYTES, k=chance.randrange(40)))


def bits_flipped(chance: Random, given: Material) -> bytes:
    """One bit or a few bits are flipped."""
    data = bytearray(given.valid)
    for _ in range(chance.choice((1, 1, 1, 2, 4, 8))):
        data[chance.randrange(len(data))] ^= 1 << chance.randrange(8)
    return bytes(data)


def byte_replaced(chance: Random, given: Material) -> bytes:
    """One byte is replaced."""
    data = bytearray(given.valid)
    data[chance.randrange(len(data))] = chance.choice(SPECIAL_BYTES)
    return bytes(data)


def bytes_inserted(chance: Random, given: Material) -> bytes:
    """A few bytes too many, in the middle or at the end."""
    at = chance.randint(0, len(given.valid))
    return given.valid[:at] + chance.randbytes(chance.randint(1, 8)) + given.valid[at:]


def bytes_removed(chance: Random, given: Material) -> bytes:
    """A few bytes are missing, in the middle."""
    at = chance.randrange(len(given.valid))
    return given.valid[:at] + given.valid[at + chance.randint(1, 8) :]


def truncated(chance: Random, given: Material) -> bytes:
    """The end is missing."""
    return given.valid[: chance.randrange(len(given.valid))]


def spliced(chance: Random, given: Material) -> bytes:
    """The beginning of one encoding, and the end of another."""
    cut, join = chance.randint(0, len(given.valid)), chance.randint(0, len(given.other))
    return given.valid[:cut] + given.other[join:]


def part_doubled(chance: Random, given: Material) -> bytes:
    """A range of bytes is repeated."""
    start = chance.randrange(len(given.valid))
    end = chance.randint(start, len(given.valid))
    return given.valid[:end] + given.valid[start:]


def count_too_large(chance: Random, given: Material) -> bytes:
    """One byte is replaced by a header that announces a huge size."""
    at = chance.randrange(len(given.valid))
    return given.valid[:at] + chance.choice(LARGE_COUNTS) + given.valid[at + 1 :]


def deep(chance: Random, given: Material) -> bytes:
    """Deeply nested lists are inserted."""
    at = chance.randrange(len(given.valid))
    return given.valid[:at] + b"\x91" * _up_to(LEVELS_MAX, chance) + given.valid[at:]


def tables_in_tables(chance: Random, given: Material) -> bytes:
    """A multicast of nested symbol tables, often deeper than is allowed."""
    one = b"\x91\x93\xa1a" + bytes([FieldType.TABLE])
    return multicast_of(one * _up_to(LEVELS_MAX, chance) + b"\x90")


def sender_forged(chance: Random, given: Material) -> bytes:
    """A multicast that names its own sender."""
    return multicast_of(b"\x91\x93\xa7$sender" + bytes([FieldType.ADDRESS]) + bytes.fromhex("cf 0002 0001 0001 0100"))


def repeated(chance: Random, given: Material) -> bytes:
    """A multicast of a long list of small items."""
    kind, item = chance.choice(
        (
            (FieldType.BOOLEANS, b"\xc3"),
            (FieldType.TEXTS, b"\xa0"),
            (FieldType.TEXTS, b"\xa2ab"),
            (FieldType.BYTE_STRINGS, b"\xc4\x00"),
            (FieldType.ADDRESSES, bytes.fromhex("cf fffe fffd fffc 01 00")),
            (FieldType.TABLES, b"\x90"),
            (FieldType.TABLES, b"\x91\x93\xa1a\x01\xc3"),
        )
    )
    count = _up_to(REPEATED_BYTES_MAX, chance) // len(item) + 1
    return multicast_of(b"\x91\x93\xa1l" + bytes([kind]) + b"\xdd" + count.to_bytes(4, "big") + item * count)


def multicast_of(table: bytes) -> bytes:
    """The bytes of a multicast with this encoded table."""
    site, process = (bytes.fromhex(f"cf 0001 0001 {number}") for number in ("0000 0000", "0001 0100"))
    content = b"\x95\x5b\x92" + process + b"\x01\xa6cbcast\x90" + table
    message = b"\x96\x92" + site + b"\x01\x01\x90" + content + b"\x90" + b"\x95\xa6cbcast\x90\x00\x00\x00"
    return bytes([VERSION]) + b"\x94\x22\x01" + message + b"\x90"


Mutation = Callable[[Random, Material], bytes]

#: Each mutation, with its weight.
MUTATIONS: dict[Mutation, int] = {
    unchanged: 16,
    random_bytes: 24,
    random_after_beginning: 40,
    telling_bytes: 40,
    bits_flipped: 64,
    byte_replaced: 40,
    bytes_inserted: 32,
    bytes_removed: 32,
    truncated: 32,
    spliced: 32,
    part_doubled: 24,
    count_too_large: 32,
    deep: 8,
    tables_in_tables: 4,
    sender_forged: 1,
    repeated: 2,
}


def choose_mutation(chance: Random) -> Mutation:
    """Choose a mutation according to the weights."""
    return chance.choices(tuple(MUTATIONS), tuple(MUTATIONS.values()))[0]


def _up_to(most: int, chance: Random) -> int:
    """A number from 1 to ``most``, with all orders of magnitude equally likely."""
    return chance.randint(1, min(most, 1 << chance.randint(1, most.bit_length())))
