"""The error by which an oracle ends a run, and the check of a guarantee."""

from __future__ import annotations

from collections.abc import Iterable

from models.search.wording import filled


class Broken(AssertionError):
    """A guarantee is broken.

    Args:
        guarantee: Its name; that of the TLA+ formula, if there is one.
        sentence: Who has done what, and what was due instead.
        facts: Further lines for the report.
    """

    def __init__(self, guarantee: str, sentence: str, facts: Iterable[str] = ()) -> None:
        super().__init__(f"{guarantee}: {sentence}")
        self.guarantee = guarantee
        self.facts = list(facts)
        for fact in self.facts:
            self.add_note(fact)


class Demands:
    """Checks guarantees. If ``only`` is given, the others are ignored."""

    def __init__(self, only: str | None = None) -> None:
        self.only = only

    def demand(self, guarantee: str, holds: object, sentence: str, *values: object) -> None:
        """Raise ``Broken`` if the guarantee does not hold and counts. The values replace the sentence's ``{}``."""
        if not holds and self.only in (None, guarantee):
            raise Broken(guarantee, filled(sentence, values))
