"""The filters that one process applies to replies, direct messages and news. ``filters.filtering`` adds them."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from vsync.node.values.bodies import UNREADABLE, decoder_of
from vsync.types import Address


class FilterChain(list[Callable[..., bool]]):
    """The filters, in the order in which they began. Each takes the fields of an ``Arrival``."""

    def accepts(self, kind: str, sender: Address, body: Any, about: str = "") -> bool:
        """Whether all filters accept an arrival."""
        return all(each(kind, sender, body, about) for each in self)

    def accepts_encoded(self, kind: str, sender: Address, body: Any, about: str = "") -> bool:
        """Like ``accepts``, for an encoded body. One that cannot be decoded is refused."""
        try:
            return self.accepts(kind, sender, decoder_of(Any)(body), about)
        except UNREADABLE:
            return False
