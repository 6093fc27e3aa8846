"""TEMPORARY, for mypy: this module is vsync.learn.mutants.gbcast."""

from vsync.learn.mutants.gbcast import *  # noqa: F403
