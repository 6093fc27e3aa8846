"""Sets of numbers and of message names that need little memory if they are filled in order.

A judge that forgets messages must still notice when an old name is used again, so it keeps all names. Most systems
number their messages. So names that end in a number are stored as intervals, and the next number needs no more memory.
Other names are stored one by one.
"""

from array import array
from bisect import bisect_right
from typing import Final

from vsync.traces.groups import MessageKey

DIGITS_MAX: Final = 18
"""The largest number of digits that is treated as a number; longer ones stay part of the name."""


class Numbers:
    """A growing set of integers, stored as intervals."""

    def __init__(self) -> None:
        self._bounds = array("q")
        """The bounds of the intervals, increasing: first, last + 1, first, last + 1, ..."""

    def add(self, number: int) -> None:
        """Adds a number."""
        bounds = self._bounds
        if bounds and bounds[-1] == number:
            bounds[-1] += 1
        elif number not in self:
            place = bisect_right(bounds, number)
            joins_before = place > 0 and bounds[place - 1] == number
            joins_after = place < len(bounds) and bounds[place] == number + 1
            new = [*(() if joins_before else (number,)), *(() if joins_after else (number + 1,))]
            bounds[place - joins_before : place + joins_after] = array("q", new)

    def update(self, others: "Numbers") -> None:
        """Adds all numbers of another set."""
        for first, end in zip(others._bounds[::2], others._bounds[1::2], strict=True):
            for number in range(first, end):
                self.add(number)

    def any_between(self, low: int, high: int) -> bool:
        """Says whether the set has a number greater than `low` and less than `high`."""
        place = bisect_right(self._bounds, low + 1)
        first = low + 1 if place % 2 == 1 else self._bounds[place] if place < len(self._bounds) else high
        return first < high

    def __contains__(self, number: int) -> bool:
        bounds = self._bounds
        return bool(bounds) and bounds[0] <= number < bounds[-1] and bisect_right(bounds, number) % 2 == 1


Destinations = tuple[str, ...]
"""The destination list of a message; empty if it has none."""


Name = tuple[MessageKey, int]
"""The name of a message: its group and the text before the number, and the number at the end (-1 if there is none)."""


def split(key: MessageKey) -> Name:
    """Splits the name of a message into its text and the number at its end; different names have different parts."""
    group, name = key
    stem = name.rstrip("0123456789")
    digits = name[len(stem) :]
    if not digits or len(digits) > DIGITS_MAX or (digits[0] == "0" and digits != "0"):
        return key, -1
    return (group, stem), int(digits)


class Names:
    """A growing set of messages, with their destination lists."""

    def __init__(self) -> None:
        self._by_stem: dict[MessageKey, Numbers] = {}
        self._lists: dict[MessageKey, dict[Destinations, Numbers]] = {}

    def add(self, name: Name, to: Destinations = ()) -> None:
        """Adds a message."""
        stem, number = name
        numbers = self._by_stem.get(stem)
        if numbers is None:
            numbers = self._by_stem[stem] = Numbers()
        numbers.add(number)
        if to:
            self._lists.setdefault(stem, {}).setdefault(to, Numbers()).add(number)

    def update(self, others: "Names") -> None:
        """Adds all messages of another set, without their lists."""
        for stem, numbers in others._by_stem.items():
            self._by_stem.setdefault(stem, Numbers()).update(numbers)

    def destinations(self, name: Name) -> Destinations | None:
        """Returns the destination list of a message, which may be empty, or None if the message is not in the set."""
        if name not in self:
            return None
        stem, number = name
        return next((to for to, numbers in self._lists.get(stem, {}).items() if number in numbers), ())

    def __contains__(self, name: Name) -> bool:
        stem, number = name
        numbers = self._by_stem.get(stem)
        return numbers is not None and number in numbers


AtHand = dict[str | None, dict[str, int]]
"""The numbers of some messages, by group and name."""


class Shelf:
    """The numbers of all messages. They stand in long strings: a fifth of what a dict takes, but slower."""

    PARTS: Final = 1 << 14

    def __init__(self) -> None:
        self._parts = [""] * self.PARTS
        self._odd: dict[tuple[int, str], int] = {}  # those whose names would be taken for marks

    def setdefault(self, group: int, name: str, number: int) -> int:
        """The number of a message of a group. If it has none yet, it gets this one."""
        if "\0" in name:
            return self._odd.setdefault((group, name), number)
        part = self._parts[place := (hash(name) + group) % self.PARTS]
        if name in part and (after := part.partition(f"\0\0{name}\0{group} ")[2]):
            return int(after[: after.index(" ")])
        self._parts[place] = f"{part}\0\0{name}\0{group} {number} "
        return number


class Pages:
    """The numbers of messages again, a page for each part of the file: one log names them in much the order of another.

    So who finds one message on the shelf takes its whole page, and need not look for the next thousands.
    """

    TURNS_MAX: Final = 4
    """So many pages are taken for one part of the file, however it jumps about."""

    def __init__(self) -> None:
        self._firsts: list[int] = []  # the first number of each page
        self._pages: list[list[tuple[str | None, str, array[int]]]] = []  # for each group: the names, their numbers
        self._taken: set[int] = set()

    def write(self, at_hand: AtHand, first: int) -> None:
        """Makes a page of the messages at hand that have this number or a greater one."""
        page = []
        for group, names in at_hand.items():
            if new := [name for name, number in names.items() if number >= first and "\0" not in name]:
                page.append((group, "\0".join(new), array("I", map(names.__getitem__, new))))
        self._firsts.append(first)
        self._pages.append(page)

    def take(self, number: int, at_hand: AtHand) -> None:
        """Puts the page with this number at hand."""
        place = bisect_right(self._firsts, number) - 1
        if place >= 0 and place not in self._taken and len(self._taken) < self.TURNS_MAX:
            self._taken.add(place)
            for group, names, numbers in self._pages[place]:
                at_hand[group].update(zip(names.split("\0"), numbers, strict=True))

    def put_back(self) -> None:
        """Notes that nothing is at hand any more."""
        self._taken.clear()
