"""TEMPORARY, for mypy: this module is vsync.learn.mutants.planting."""

from vsync.learn.mutants.planting import *  # noqa: F403
