"""Maps the names of messages to their numbers in little memory.

A dict with all names would dominate the memory of a `CompactTrace`. So only recent names are in a dict, the cache.
"""

from array import array
from bisect import bisect_right
from typing import Final

Cache = dict[str | None, dict[str, int]]
"""The numbers of some messages, by group and name."""


class PackedNumbers:
    """Maps the names of all messages to their numbers, in a hash table whose buckets are strings.

    It takes a fifth of the memory of a dict, but is slower.
    """

    PARTS: Final = 1 << 14

    def __init__(self) -> None:
        self._parts = [""] * self.PARTS
        self._odd: dict[tuple[int, str], int] = {}  # names that contain the separator

    def setdefault(self, group: int, name: str, number: int) -> int:
        """Returns the number of the message `name` in `group`.

        If the message is new, `number` is stored and returned.
        """
        if "\0" in name:
            return self._odd.setdefault((group, name), number)
        part = self._parts[place := (hash(name) + group) % self.PARTS]
        if name in part and (after := part.partition(f"\0\0{name}\0{group} ")[2]):
            return int(after[: after.index(" ")])
        self._parts[place] = f"{part}\0\0{name}\0{group} {number} "
        return number


class PagedNumbers:
    """A second copy of the messages' numbers, in pages that can be loaded into the cache all at once.

    A page has the messages that first appear in one part of the file. If logs are concatenated, each log mentions the
    messages in much the same order. So a cache miss loads the whole page of the message, and the next thousands of
    lookups are hits.
    """

    LOADS_MAX: Final = 4
    """The greatest number of pages that are loaded before the cache is next emptied."""

    def __init__(self) -> None:
        self._firsts: list[int] = []  # the first number of each page
        self._pages: list[list[tuple[str | None, str, array[int]]]] = []  # for each group: the names, their numbers
        self._taken: set[int] = set()

    def write(self, cache: Cache, first: int) -> None:
        """Makes a page of the cached messages whose numbers are at least `first`."""
        page = []
        for group, names in cache.items():
            if new := [name for name, number in names.items() if number >= first and "\0" not in name]:
                page.append((group, "\0".join(new), array("I", map(names.__getitem__, new))))
        self._firsts.append(first)
        self._pages.append(page)

    def take(self, number: int, cache: Cache) -> None:
        """Loads the page that contains the message with this `number` into `cache`, unless `LOADS_MAX` pages are
        loaded.
        """
        place = bisect_right(self._firsts, number) - 1
        if place >= 0 and place not in self._taken and len(self._taken) < self.LOADS_MAX:
            self._taken.add(place)
            for group, names, numbers in self._pages[place]:
                cache[group].update(zip(names.split("\0"), numbers, strict=True))

    def reset(self) -> None:
        """Records that the cache has been emptied."""
        self._taken.clear()
