"""The base class of the applications under test.

An application is a state machine, like the protocols. It reacts to messages and views by changing its state, and
returns the multicasts that it wants to make. It must be deterministic: no I/O, no clock, no random numbers.

Paper: Birman and Joseph 1987, sections 3.2 and 5.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from attrs import field, frozen

from vsync.errors import InputError, LocalProtocolError
from vsync.symbol_table import SymbolTable
from vsync.traces.format import PRIMITIVES
from vsync.types import Address, View


def _payload(given: str | bytes | Mapping[str, Any] | SymbolTable) -> str | SymbolTable:
    if isinstance(given, str | SymbolTable):
        return given
    if isinstance(given, bytes):
        return SymbolTable.of_bytes(given)
    if not isinstance(given, Mapping):
        raise InputError(f'expected a text, bytes or a dict as payload; {given!r:.40} came: write {{"value": ...}}')
    table = SymbolTable()
    for name, value in given.items():
        table = table.with_field(name, _field(value), str if value in ([], ()) else None)
    return table


def _field(value: Any) -> Any:
    if isinstance(value, list | tuple):
        return [*map(_field, value)]
    return _payload(value) if isinstance(value, Mapping) else value


def plain(payload: object) -> object:
    """A payload as it was given: a text, bytes or a dict."""
    if not isinstance(payload, SymbolTable):
        return payload
    return {each.name: plain(each.value) for each in payload} if payload.only is None else payload.only


@frozen
class Call:
    """A multicast to the group.

    ``payload`` is a text, bytes, a dict, or a ``SymbolTable`` of named fields.
    ``kind`` is ``"cbcast"``, ``"abcast"``, ``"uniform"``
    (an ABCAST whose order also holds for processes that crash) or ``"gbcast"``.
    """

    payload: str | SymbolTable = field(converter=_payload)
    kind: str = "cbcast"

    def __attrs_post_init__(self) -> None:
        if self.kind not in PRIMITIVES:
            raise LocalProtocolError(f"expected one of {', '.join(PRIMITIVES)} as kind; {self.kind!r} came: correct it")


class Application:
    """One process of the replicated application: derive from this class.

    Each process has its own object. When a process joins, a new object is made, and ``restore`` gives it the group's
    state. ``self.process`` is the address of the process.
    """

    def __init__(self, process: Address) -> None:
        self.process = process

    def installed(self, view: View) -> Iterable[Call] | Call | None:
        """React to a new view, and return the multicasts to make. By default, do nothing.

        ``view.members`` lists the members, oldest first, so the index of a member is its rank. Before this call, the
        states of all members that install the view are compared.
        """
        return []

    def delivered(self, sender: Address, message: SymbolTable) -> Iterable[Call] | Call | None:
        """React to a message, and return the multicasts to make, if any.

        A process also gets its own messages. ``message.text`` is the text of a message that was sent as text. Each
        message also has the fields in ``vsync.symbol_table.SYSTEM_FIELDS``.
        """
        raise NotImplementedError(f"expected def delivered(self, sender, message) in {type(self).__name__}: write it")

    def state(self) -> bytes:
        """Return the replicated state as bytes. Equal states must give equal bytes."""
        raise NotImplementedError(
            f"expected def state(self) in {type(self).__name__}: let it return the state as bytes"
        )

    def restore(self, state: bytes) -> None:
        """Take over the group's state, which ``state`` of another member has returned. Called when a process joins."""
        raise NotImplementedError(f"expected def restore(self, state) in {type(self).__name__}: a joiner needs it")
