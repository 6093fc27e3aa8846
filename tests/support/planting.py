"""Plants a mistake in the source of a function, for the tests that show that a search finds it."""

from __future__ import annotations  # the changed source inherits this, as that of its module has

import inspect
import textwrap


def plant(monkeypatch, function, old: str, new: str) -> None:
    """Replace a piece of the function's source, which must occur once, until the test ends."""
    source, changed = textwrap.dedent(inspect.getsource(function)), {}
    assert source.count(old) == 1, f"{function.__qualname__} has changed: adapt this mistake"
    exec(source.replace(old, new), function.__globals__, changed)
    planted = changed[function.__name__]
    monkeypatch.setattr(function, "__code__", getattr(planted, "fget", planted).__code__)
