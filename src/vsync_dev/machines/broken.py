"""The error by which an oracle ends a run."""

from __future__ import annotations


class Broken(AssertionError):
    """A rule is broken.  ``guarantee`` is its name."""

    def __init__(self, guarantee: str, sentence: str) -> None:
        super().__init__(f"{guarantee}: {sentence}")
        self.guarantee = guarantee


class Demands:
    """Checks rules.  If ``only`` is given, other rules are ignored."""

    def __init__(self, only: str | None = None) -> None:
        self.only = only

    def demand(self, guarantee: str, holds: bool, sentence: str) -> None:
        """Raise ``Broken`` if the rule does not hold and counts."""
        if not holds and self.only in (None, guarantee):
            raise Broken(guarantee, sentence)
