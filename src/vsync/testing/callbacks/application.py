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
        raise InputError(f'a payload must be a str, bytes or a dict, not {given!r:.40}: write {{"value": ...}}')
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

    Args:
        payload: A str, bytes, a dict, or a ``SymbolTable`` of named fields.
        kind: ``"cbcast"``, ``"abcast"``, ``"uniform"`` (an ABCAST whose order also holds for processes that crash), or
            ``"gbcast"``.

    Raises:
        InputError: The payload has another type.
        LocalProtocolError: The kind is unknown.
    """

    payload: str | SymbolTable = field(converter=_payload)
    kind: str = "cbcast"

    def __attrs_post_init__(self) -> None:
        if self.kind not in PRIMITIVES:
            raise LocalProtocolError(f"unknown kind {self.kind!r}: use one of {', '.join(PRIMITIVES)}")


class Application:
    """The base class of a callback application. Each process of the group has its own instance.

    When a process joins, a new instance is made, and ``restore`` gives it the group's state.

    Args:
        process: The address of the process, kept as ``self.process``.
    """

    def __init__(self, process: Address) -> None:
        self.process = process

    def installed(self, view: View) -> Iterable[Call] | Call | None:
        """React to a new view. The states of all members that install it are compared before this call.

        Args:
            view: The view. Its members are listed oldest first, so the index of a member is its rank.

        Returns:
            The multicasts to make; by default, none.
        """
        return []

    def delivered(self, sender: Address, message: SymbolTable) -> Iterable[Call] | Call | None:
        """React to a message, the process's own included.

        Args:
            sender: The process that multicast it.
            message: The payload, with the fields in ``vsync.symbol_table.SYSTEM_FIELDS``. A str is in ``message.text``.

        Returns:
            The multicasts to make, if any.
        """
        raise NotImplementedError(f"{type(self).__name__} does not define delivered(self, sender, message)")

    def state(self) -> bytes:
        """Return the replicated state as bytes. Equal states must give equal bytes."""
        raise NotImplementedError(
            f"{type(self).__name__} does not define state(self), which must return the state as bytes"
        )

    def restore(self, state: bytes) -> None:
        """Load the group's state when the process joins.

        Args:
            state: What ``state`` returned at another member.
        """
        raise NotImplementedError(f"{type(self).__name__} does not define restore(self, state), which joiners need")
