"""The result of the prefilter.

Spec: VSProperties.
"""

from collections import Counter, defaultdict
from collections.abc import Container, Iterable
from typing import Final

from vsync.traces.format import DEFAULT_GROUP
from vsync.traces.spans import Span

KEPT_MAX: Final = 10
"""The messages of at most this many violations are kept for each guarantee and group."""

Key = tuple[str, str]
"""A group and a guarantee."""


class Suspects:
    """The result of the prefilter: the messages that may be involved in a violation, and counts for each guarantee.

    `messages` are the suspected messages. By group and guarantee, `cases` counts how often the guarantee is exercised,
    and `times` how often it seems to be violated. The guarantees in `excluded` are ignored.
    """

    def __init__(self, excluded: Container[str]) -> None:
        self.excluded = excluded
        self.cases: Counter[Key] = Counter()
        self.times: Counter[Key] = Counter()
        self.in_views: dict[tuple[str, int], Counter[str]] = defaultdict(Counter)
        """By group and view: how often each guarantee fails there."""
        self.kinds: dict[str, set[str]] = defaultdict(set)
        """By group: the kinds of its events."""
        self.messages: set[int] = set()
        self.samples: dict[str, set[int]] = defaultdict(set)
        """By group: messages that supply an event of each kind. The checker skips a guarantee if a kind is missing."""
        self.lost: dict[str, int] = {}
        """By group: a message that its sender never delivers. It shows the checker a loss, and not a mere delay."""
        self.in_conflict: set[str] = set()
        """The groups with a conflict at the end of the logs."""
        self.excerpts: dict[str, list[Span]] = {}
        """By group: the spans of its excerpt (`vsync.check.excerpts`), if that may have a violation."""
        self.has_duplicates = False
        """Whether a process delivers a message twice."""
        self.inconclusive = ""
        """Why the prefilter may have missed something; empty if it cannot have."""

    def add(self, guarantee: str, messages: Iterable[int], group: str = DEFAULT_GROUP, view: int = 0) -> None:
        """Records one suspected violation of `guarantee`, and the `messages` that show it.

        For each guarantee and group, only the messages of the first `KEPT_MAX` violations are kept. For later
        violations, `messages` is not even iterated.
        """
        if guarantee not in self.excluded:
            self.times[group, guarantee] += 1
            if view:
                self.in_views[group, view][guarantee] += 1
            if self.times[group, guarantee] <= KEPT_MAX:
                self.messages.update(messages)

    def add_conflict(self, messages: Iterable[int], group: str) -> None:
        """Records a conflict at the end of the logs, which these messages show."""
        self.in_conflict.add(group)
        self.messages.update(messages)

    @property
    def needs_checker(self) -> bool:
        """Whether the prefilter suspects any violation or conflict, which the full checker must then confirm."""
        return bool(self.times or self.in_conflict)

    def shown(self) -> set[int]:
        """Returns the messages whose events are to be passed to the full checker.

        These are the suspects, and a few sample messages that the checker needs as context. The result is empty if
        nothing is suspected.
        """
        samples = (self.samples[group] for group in {*(group for group, _ in self.times), *self.in_conflict})
        return self.messages.union(self.lost.values(), *samples) if self.needs_checker else set()

    def asks(self, *guarantees: str) -> bool:
        """Says whether any of these guarantees is to be checked."""
        return not all(name in self.excluded for name in guarantees)
