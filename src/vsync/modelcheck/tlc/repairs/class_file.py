"""Reads a class file of Java, and writes it again with more members. See chapter 4 of the JVM's specification.

A class file begins with a pool of constants, to which all names and instructions refer by number. New constants are
appended to it, so the existing code stays valid without being understood.
"""

import struct
from typing import Final

import attrs

PUBLIC, PRIVATE, PROTECTED, STATIC, TRANSIENT, INTERFACE, SYNTHETIC = 0x1, 0x2, 0x4, 0x8, 0x80, 0x200, 0x1000
TEXT, INTEGER, CLASS, STRING, FIELD, METHOD, INTERFACE_METHOD, NAME_AND_TYPE = 1, 3, 7, 8, 9, 10, 11, 12

_MEMBERS: Final = (FIELD, METHOD, INTERFACE_METHOD)
_SIZES: Final = {3: 4, 4: 4, 5: 8, 6: 8, 7: 2, 8: 2, 9: 4, 10: 4, 11: 4, 12: 4, 15: 3, 16: 2, 18: 4}
"""For each tag of the constant pool, the number of bytes that follow the tag. A text states its own length."""
_HEADER: Final = bytes.fromhex("cafebabe 0000 0034")  # of Java 8, as in TLC's classes


def shorts(*numbers: int) -> bytes:
    """Encodes each number as two bytes, in big-endian order."""
    return struct.pack(f">{len(numbers)}H", *numbers)


@attrs.define(kw_only=True)
class Member:
    """A field or a method. Its `descriptor` is its type, such as `(I)Z`, and its `attributes` have a method's code."""

    name: str
    descriptor: str
    flags: int = PUBLIC
    attributes: bytes = shorts(0)
    is_added: bool = False  # by a repair


class ClassFile:
    """A class that can be edited. All names of classes are in full, as in `tlc2/tool/TLCState`."""

    def __init__(self, data: bytes) -> None:
        self._data = data
        self._position = len(_HEADER)
        self._added: dict[bytes, int] = {}
        self._pool = self._read_pool()
        self._flags = self._read_short()
        self._own_class = self._read_short()
        self._parent_class = self._read_short()
        self._interfaces = [self._read_short() for _ in range(self._read_short())]
        self.fields = self._read_members()
        self.methods = self._read_members()
        self.name = self._name_of(self._own_class)

    @classmethod
    def empty(cls, name: str, parent: str) -> "ClassFile":
        """Returns a public class without members."""
        pool = [_text(name), bytes([CLASS]) + shorts(1), _text(parent), bytes([CLASS]) + shorts(3)]
        return cls(_HEADER + shorts(len(pool) + 1) + b"".join(pool) + shorts(PUBLIC, 2, 4, 0, 0, 0, 0))

    @property
    def is_interface(self) -> bool:
        """Whether the class is a Java interface."""
        return bool(self._flags & INTERFACE)

    @property
    def supertypes(self) -> list[str]:
        """The names of the class's superclass and of its interfaces, in this order."""
        return [self._name_of(number) for number in (self._parent_class, *self._interfaces)]

    def set_parent(self, parent: str) -> None:
        """Makes `parent` the superclass. The constructors then also call the constructor of the new superclass."""
        self._pool[self._parent_class] = bytes([CLASS]) + shorts(self.text(parent))

    def constant(self, tag: int, content: bytes) -> int:
        """Adds a constant to the pool, and returns its number."""
        entry = bytes([tag]) + content
        if entry not in self._added:
            self._added[entry] = len(self._pool)
            self._pool.append(entry)
        return self._added[entry]

    def text(self, text: str) -> int:
        """Returns the number of a constant with this text."""
        return self.constant(TEXT, _text(text)[1:])

    def class_reference(self, name: str) -> int:
        """Returns the number of a constant that refers to a class."""
        return self.constant(CLASS, shorts(self.text(name)))

    def member_reference(self, tag: int, owner: str, member: Member) -> int:
        """Returns the number of a constant that refers to a member of the class `owner`."""
        name_and_type = self.constant(NAME_AND_TYPE, shorts(self.text(member.name), self.text(member.descriptor)))
        return self.constant(tag, shorts(self.class_reference(owner), name_and_type))

    def references_to(self, name: str) -> list[int]:
        """Returns the numbers of the constants that refer to a class, or to a member such as `util/Assert.fail`."""
        numbers = (number for number, entry in enumerate(self._pool) if entry and entry[0] in (CLASS, *_MEMBERS))
        return [number for number in numbers if self._name_of(number) == name]

    def attribute(self, name: str, content: bytes) -> bytes:
        """Encodes a list of attributes that consists of one attribute, with this name and content."""
        return shorts(1, self.text(name)) + len(content).to_bytes(4) + content

    def to_bytes(self) -> bytes:
        """Returns the class file with all edits."""
        members = self._written(self.fields) + self._written(self.methods)  # first, since it adds constants
        classes = shorts(self._flags, self._own_class, self._parent_class, len(self._interfaces), *self._interfaces)
        pool = shorts(len(self._pool)) + b"".join(self._pool)
        return self._data[: len(_HEADER)] + pool + classes + members + self._data[self._position :]

    def _written(self, members: list[Member]) -> bytes:
        each = (shorts(it.flags, self.text(it.name), self.text(it.descriptor)) + it.attributes for it in members)
        return shorts(len(members)) + b"".join(each)

    def _name_of(self, number: int) -> str:
        """Returns the text or name that the constant with this number stands for, such as `util/Assert.fail`."""
        entry = self._pool[number]
        if entry[0] == TEXT:
            return entry[3:].decode()
        first = self._name_of(int.from_bytes(entry[1:3]))
        return f"{first}.{self._name_of(int.from_bytes(entry[3:5]))}" if entry[0] in _MEMBERS else first

    def _read_pool(self) -> list[bytes]:
        pool = [b""]  # the numbers begin with 1
        count = self._read_short()
        while len(pool) < count:
            tag, length = struct.unpack_from(">BH", self._data, self._position)
            pool.append(self._read(3 + length if tag == TEXT else 1 + _SIZES[tag]))
            if _SIZES.get(tag) == 8:
                pool.append(b"")  # a long or a double takes two numbers
        return pool

    def _read_members(self) -> list[Member]:
        members = []
        for _ in range(self._read_short()):
            flags = self._read_short()
            name = self._name_of(self._read_short())
            descriptor = self._name_of(self._read_short())
            start = self._position
            for _ in range(self._read_short()):
                _, length = struct.unpack(">HI", self._read(6))
                self._read(length)
            attributes = self._data[start : self._position]
            members.append(Member(name=name, descriptor=descriptor, flags=flags, attributes=attributes))
        return members

    def _read_short(self) -> int:
        return int.from_bytes(self._read(2))

    def _read(self, size: int) -> bytes:
        self._position += size
        return self._data[self._position - size : self._position]


def _text(text: str) -> bytes:
    return bytes([TEXT]) + shorts(len(text)) + text.encode("ascii")
