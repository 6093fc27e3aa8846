"""TEMPORARY: import this from ``vsync.cli.outcome``."""

from vsync.cli.outcome import STYLES as STYLES  # TEMPORARY
