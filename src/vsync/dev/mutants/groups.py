"""TEMPORARY, for mypy: this module is vsync.learn.mutants.groups."""

from vsync.learn.mutants.groups import *  # noqa: F403
