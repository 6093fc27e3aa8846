"""The numbers that stand for the names of a trace in TLC.

TLC cannot compare a string with a number, and the specification has 0 for "no process" and "no group". So names have to
be numbers. These numbers are so large that they cannot be confused with counts, in a step or in TLC's output.

Spec: RecordedTraces.
"""

from __future__ import annotations

import enum
import re
from collections.abc import Iterable, Mapping
from typing import Final

from vsync.errors import InputError

NUMBER: Final = re.compile(r"\d{6,}")
"""Matches the numbers that are large enough to stand for a site, a process or a group."""
PER_SITE: Final = 1_000_000
"""The range of numbers that is reserved for the processes of each site. Process 4 of the third site is 3,000,004."""


class Kind(enum.Enum):
    """What a number in TLC stands for: a process, a site or a group.

    The value of each kind is a spare number of that kind, which stands for no name in any trace.
    """

    PROCESS = 899_999
    SITE = 900_000
    """A site, or whatever else takes the steps of a module, such as a node or a member of a group.

    Their numbers begin just above this value.
    """
    GROUP = 2_000_000_000


class Names:
    """Assigns numbers to names in the order of their first appearance, beginning with `after + 1`."""

    def __init__(self, after: int = 0) -> None:
        self.numbers: dict[str, int] = {}
        self._after = after

    def __call__(self, name: str) -> int:
        return self.numbers.setdefault(name, self._after + len(self.numbers) + 1)

    def sequence(self, names: Iterable[str]) -> str:
        return f"<<{', '.join(str(self(name)) for name in names)}>>"

    def set(self, names: Iterable[str]) -> str:
        return f"{{{', '.join(str(self(name)) for name in names)}}}"


class SiteNames(Names):
    """Assigns the numbers that stand for sites in TLC, and the numbers of the `processes` of those sites."""

    def __init__(self) -> None:
        super().__init__(Kind.SITE.value)
        self.processes: dict[str, int] = {}

    def process(self, name: str) -> int:
        """Returns the number that stands for the process `name` in TLC.

        `site_of` computes the number of the process's site from the result.
        """
        site, _, own = name.rpartition(".")
        number = (self(site) - Kind.SITE.value) * PER_SITE + int(own)
        if not 0 <= int(own) < PER_SITE or number >= Kind.GROUP.value:
            raise InputError(f"TLC's integers are too small for the process {name}: check a part, with --prefix")
        self.processes[name] = number
        return number


def kind_of(number: int) -> Kind:
    """Returns the kind of name for which `number` stands in TLC: a process, a site or a group."""
    if number >= Kind.GROUP.value:
        return Kind.GROUP
    return Kind.SITE if Kind.SITE.value <= number < PER_SITE else Kind.PROCESS


def of_kind(numbers: Iterable[int], kind: Kind) -> list[int]:
    """Returns the `numbers` that stand for names of this `kind`, such as sites, in ascending order."""
    return sorted(number for number in numbers if kind_of(number) is kind)


def site_of(process: int) -> int:
    """Returns the number that stands for the site of the process with the number `process`."""
    return Kind.SITE.value + process // PER_SITE


def with_names(text: str, numbers: Mapping[str, int]) -> str:
    """Returns TLC's output `text` with the trace's names in place of the numbers that stand for them.

    `numbers` maps each name to its number.
    """
    names = {str(kind.value): "others" for kind in Kind} | {str(number): name for name, number in numbers.items()}
    return NUMBER.sub(lambda found: names.get(found[0], found[0]), text)
