"""The filters that one process applies to replies, direct messages and news. ``filters.filtering`` adds them."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from vsync.node.values.bodies import UNREADABLE, decoder_of
from vsync.types import Address


class FilterChain(list[Callable[..., bool]]):
    """The filters that one process applies to incoming replies, direct messages and news, oldest filter first.

    Each filter takes the fields of an ``Arrival``, and returns whether it accepts the arrival.
    """

    def accepts(self, kind: str, sender: Address, body: Any, about: str = "") -> bool:
        """Return whether all filters accept a reply, direct message or posting.

        The arguments are those of ``Arrival``.
        """
        return all(each(kind, sender, body, about) for each in self)

    def accepts_encoded(self, kind: str, sender: Address, body: Any, about: str = "") -> bool:
        """Decode ``body``, and return whether all filters accept the message. Return False if it cannot be decoded."""
        try:
            return self.accepts(kind, sender, decoder_of(Any)(body), about)
        except UNREADABLE:
            return False
