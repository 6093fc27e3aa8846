"""What the sieve finds.

Spec: VSProperties.
"""

from collections import Counter, defaultdict
from collections.abc import Container, Iterable
from typing import Final

from vsync.traces.format import DEFAULT_GROUP

KEPT_MAX: Final = 10
"""Of so many violations of a guarantee in a group, the messages are kept."""

Key = tuple[str, str]
"""A group and a guarantee."""


class Suspects:
    """By group and guarantee: ``cases`` in which it is put to the test, and how many ``times`` it is broken."""

    def __init__(self, excluded: Container[str]) -> None:
        self.excluded = excluded
        self.cases: Counter[Key] = Counter()
        self.times: Counter[Key] = Counter()
        self.in_views: dict[tuple[str, int], Counter[str]] = defaultdict(Counter)
        self.kinds: dict[str, set[str]] = defaultdict(set)
        self.messages: set[int] = set()
        self.samples: dict[str, set[int]] = defaultdict(set)
        """By group: messages that have an event of each kind, so that a part with them is judged at all."""
        self.lost: dict[str, int] = {}
        """By group: a message that its sender never delivers. Without one, a breach of Atomicity is mere delay."""
        self.has_doubles = False
        """Whether a process delivers a message twice."""
        self.tangled = ""
        """Why the sieve may have missed something."""

    def add(self, guarantee: str, messages: Iterable[int], group: str = DEFAULT_GROUP, view: int = 0) -> None:
        """Notes one violation, which these messages show. They are looked at only if they are kept."""
        if guarantee not in self.excluded:
            self.times[group, guarantee] += 1
            if view:
                self.in_views[group, view][guarantee] += 1
            if self.times[group, guarantee] <= KEPT_MAX:
                self.messages.update(messages)

    def shown(self) -> set[int]:
        """The messages that the judges get."""
        samples = (self.samples[group] for group, _ in self.times)
        return self.messages.union(self.lost.values(), *samples) if self.times else set()

    def asks(self, *guarantees: str) -> bool:
        """Whether any of these is to be judged."""
        return not all(name in self.excluded for name in guarantees)
