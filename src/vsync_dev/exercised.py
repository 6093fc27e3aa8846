"""Coverage of the specification by traces: its actions, and each expression in them.

While TLC replays recorded steps, it counts how often it evaluates each expression of the modules. TLC evaluates
conjuncts from left to right, and stops at a false one, so the last conjunct of a disjunct is evaluated only if that
disjunct is taken. An expression that is never evaluated therefore belongs to a case that no trace covers.

An expression is identified by its module, its definition and its text, not by its line, which may change. Of nested
expressions, only the outermost counts. Definitions that a Trace module replaces, such as those that write histories,
are left out; the models check them.

Spec: the Trace modules. Paper: none; TLC's statistics are described with its option `-coverage`.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from pathlib import Path
from typing import Any, Final

import attrs

from vsync.files.locate import parts_of
from vsync.modelcheck.tlc.tlc_output import Evaluated

_DEFINITION: Final = re.compile(r"^(\w+)(?:\([^)]*\))? *==")
_Place = tuple[int, int, int, int]


@attrs.frozen(kw_only=True, order=True)
class Expression:
    """An expression of the specification."""

    module: str
    definition: str
    text: str

    def __str__(self) -> str:
        return f"{self.module}!{self.definition}: {self.text}"


class Exercised:
    """The coverage so far, summed over any number of traces and runs of TLC."""

    def __init__(self) -> None:
        self.actions: Counter[str] = Counter()
        """How often each recorded action was taken."""
        self._reports: defaultdict[str, list[dict[_Place, int]]] = defaultdict(list)

    def take(self, lines: Iterable[Mapping[str, Any]]) -> None:
        """Counts the recorded actions among the lines of a trace."""
        self.actions.update(line["action"] for line in lines if "action" in line)

    def evaluated(self, expressions: Sequence[Evaluated]) -> None:
        """Adds a report of TLC: the expressions that a run evaluated."""
        report: defaultdict[str, dict[_Place, int]] = defaultdict(dict)
        for each in expressions:
            counts = report[each.module]
            counts[each.place] = max(counts.get(each.place, 0), each.count)
        for module, counts in report.items():
            self._reports[module].append(counts)

    def modules(self) -> list[str]:
        """Returns the modules for which TLC has reported counts."""
        return sorted(self._reports)

    def amounts(self, module: str) -> tuple[int, int]:
        """Returns the number of evaluated expressions of a module, and the number of all."""
        parts = [path.stem for path in parts_of(module)]
        places = sum(len(self._places(part)) for part in parts)
        return places - sum(len(self._never(part)) for part in parts), places

    def missing(self, modules: Iterable[str]) -> list[Expression]:
        """Returns the expressions of these modules that were never evaluated."""
        return sorted({each for module in modules for part in parts_of(module) for each in self._missing(module, part)})

    def _missing(self, module: str, part: Path) -> list[Expression]:
        never = self._never(part.stem)
        outermost = [place for place in never if not any(_within(place, other) for other in never)]
        return [_expression(module, part, place) for place in outermost]

    def _places(self, module: str) -> set[_Place]:
        return {place for counts in self._reports[module] for place in counts}

    def _never(self, module: str) -> list[_Place]:
        """Returns the places that no run evaluated."""
        reports = self._reports[module]
        return [place for place in self._places(module) if not any(_counted(place, counts) for counts in reports)]


def _counted(place: _Place, counts: Mapping[_Place, int]) -> bool:
    """Whether a report of TLC says that this place was evaluated.

    TLC names an expression as a whole until it is evaluated, and then by its parts; and a part that was evaluated as
    often as the whole is not named. So what one report names, another may leave out.
    """
    if counts.get(place) or any(count and _within(part, place) for part, count in counts.items()):
        return True
    around = [other for other in counts if _within(place, other)]
    return place not in counts and bool(around) and counts[min(around, key=_size)] > 0


def _size(place: _Place) -> tuple[int, int]:
    """How long a place is: its lines, and its columns if it is in one line."""
    first, begin, last, end = place
    return last - first, end - begin


def _within(place: _Place, other: _Place) -> bool:
    return place != other and other[:2] <= place[:2] and place[2:] <= other[2:]


def _expression(module: str, part: Path, place: _Place) -> Expression:
    lines = _lines_of(part)
    first, begin, last, end = place
    text = list(lines[first - 1 : last])
    text[-1] = text[-1][:end]
    text[0] = text[0][begin - 1 :]
    names = [found[1] for line in lines[:first] if (found := _DEFINITION.match(line))]
    return Expression(module=module, definition=names[-1] if names else "", text=" ".join(" ".join(text).split()))


@lru_cache
def _lines_of(path: Path) -> tuple[str, ...]:
    return tuple(path.read_text(encoding="utf-8").splitlines())
