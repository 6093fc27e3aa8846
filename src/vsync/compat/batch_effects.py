"""Two effects that stay importable from ``vsync.effects``, although no site returns them any more."""

from typing import Any

from msgspec import Struct


class RecordTogether(Struct, frozen=True, kw_only=True):
    """Stood for one ``RecordMulticast`` for each multicast of the batch ``gathered``."""

    gathered: Any


class DeliverTogether(Struct, frozen=True, kw_only=True):
    """Stood for one ``Deliver`` for each multicast of the batch ``gathered``."""

    gathered: Any
