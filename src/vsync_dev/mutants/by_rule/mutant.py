"""A mutant made by rule, and the edit of the source text that makes it."""

from __future__ import annotations

import hashlib
from collections import Counter
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Final, Literal

from attrs import evolve, frozen

Side = Literal["spec", "code"]
Rule = Literal["drop", "always", "never", "one", "boundary", "swap"]

QUOTED_MAX: Final = 100
"""How many characters of the mutated text a key quotes."""


@frozen(kw_only=True)
class RuleMutant:
    """One change to one definition.

    Attributes:
        side: Whether it changes the specification or the code.
        protocol: The protocol, which may consist of several modules.
        key: Its name within the protocol: the definition, the rule and the mutated text. It names no file or line, so
            it survives moves and edits elsewhere.
        rule: What is done to the text.
        digest: A hash of the definition. A stored result is stale if this has changed.
        path: The file.
        line: The line of the mutated text.
        span: Its first byte, and the one after its last.
        replacement: The text that the mutant has in its place.
        weakens: Whether it weakens a guard of the specification, so that an action may be taken in more states.
    """

    side: Side
    protocol: str
    key: str
    rule: Rule
    digest: str
    path: Path
    line: int
    span: tuple[int, int]
    replacement: str
    weakens: bool = False

    @property
    def definition(self) -> str:
        """The name of the operator or function."""
        return self.key.partition(":")[0]

    def source(self) -> bytes:
        """The whole file with this change."""
        text = self.path.read_bytes()
        return text[: self.span[0]] + self.replacement.encode() + text[self.span[1] :]


def digest_of(text: str) -> str:
    """A short hash of a text."""
    return hashlib.sha256(text.encode()).hexdigest()[:8]


def key_of(definition: str, rule: Rule, text: str) -> str:
    """The key of a mutant. A long text is cut, and a hash stands for the rest."""
    text = " ".join(text.split())
    if len(text) > QUOTED_MAX:
        text = f"{text[: QUOTED_MAX - 13]}... {digest_of(text)}"
    return f"{definition}: {rule} {text}"


def with_unique_keys(mutants: Iterable[RuleMutant]) -> Iterator[RuleMutant]:
    """The mutants, where the second with some key in a protocol has ``#2`` added to it, and so on."""
    seen: Counter[tuple[str, str]] = Counter()
    for mutant in mutants:
        seen[mutant.protocol, mutant.key] += 1
        count = seen[mutant.protocol, mutant.key]
        yield mutant if count == 1 else evolve(mutant, key=f"{mutant.key} #{count}")


def wrapped(text: bytes, wraps: Iterable[tuple[tuple[int, int], str, str]]) -> bytes:
    """The text with something put before and after each span. Spans may be nested, but must not overlap otherwise."""
    insertions = []
    for number, ((start, end), before, after) in enumerate(wraps):
        insertions += [((start, 1, -end, number), before), ((end, 0, -start, -number), after)]
    pieces, done = [], 0
    for (place, *_), inserted in sorted(insertions):
        pieces += [text[done:place], inserted.encode()]
        done = place
    return b"".join([*pieces, text[done:]])
