"""The departed processes: those whose failure the sites have applied. None of them may be added to a group again.

Suppose that b fails, d joins its group, and c fails. If a member now added b by its old address, b would be removed a
second time. d would then see b fail after c, and the older members before it.

So each site remembers who has departed, and a new site is told with the directory. Nothing has to be forgotten for lack
of room. A site numbers its processes consecutively, so one bit for each is enough: 125 kB for a million. And the bits
of a site are dropped when it leaves the view, since none of its processes can be added any more.

Spec: Groups (``departed``).
Paper: Birman and Joseph 1987, section 2.4.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable

from vsync.types import Address


class Departed:
    """A set of processes, with a bitmap for each site: process n is bit ``n % 8`` of byte ``n // 8``."""

    def __init__(self) -> None:
        self._bitmaps: dict[Address, bytearray] = {}

    def __bool__(self) -> bool:
        return bool(self._bitmaps)

    def __contains__(self, process: Address) -> bool:
        byte, bit = divmod(process.number, 8)
        bitmap = self._bitmaps.get(process.at, b"")
        return byte < len(bitmap) and bool(bitmap[byte] & (1 << bit))

    def add(self, process: Address) -> None:
        """Note that the failure of a process has been applied."""
        byte, bit = divmod(process.number, 8)
        bitmap = self._bitmaps.setdefault(process.at, bytearray())
        if byte >= len(bitmap):
            bitmap += bytes(byte + 1 - len(bitmap))
        bitmap[byte] |= 1 << bit

    def keep_only(self, sites: Collection[Address]) -> None:
        """Forget the processes of all other sites."""
        self._bitmaps = {site: bitmap for site, bitmap in self._bitmaps.items() if site in sites}

    def bitmaps(self) -> tuple[tuple[Address, bytes], ...]:
        """Return each site with its bitmap, as they are sent with the directory."""
        return tuple((site, bytes(bitmap)) for site, bitmap in sorted(self._bitmaps.items()))

    def learn(self, bitmaps: Iterable[tuple[Address, bytes]]) -> None:
        """Take the bitmaps of the oldest site. It has applied every failure that this one has, so nothing is lost."""
        self._bitmaps.update((site, bytearray(bitmap)) for site, bitmap in bitmaps)
