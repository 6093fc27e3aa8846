"""What a lower package needs from a higher one, which it must not import. ``vsync/__init__.py`` connects the two."""

from __future__ import annotations

from collections.abc import Callable

check_histories: Callable[..., object]
"""Lets ``vsync.check.check_file`` take client histories, whose checkers are in ``vsync.testing``."""
