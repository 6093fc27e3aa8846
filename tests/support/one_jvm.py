"""Lets many specifications share a JVM, whose start takes much longer than loading a small module."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from vsync.modelcheck.evaluator.client import Evaluator
from vsync.tla import session


class _Shared(Evaluator):
    def close(self) -> None:
        pass


@contextmanager
def one_jvm(module: Path) -> Iterator[None]:
    """Within this block, the first use of a `Specification` replaces the one before, which must not be used again."""
    evaluator = _Shared(module)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(session, "Evaluator", lambda *_: evaluator)
        try:
            yield
        finally:
            Evaluator.close(evaluator)
