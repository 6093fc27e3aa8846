"""TEMPORARY, for mypy: this module is vsync.learn.mutants.abcast."""

from vsync.learn.mutants.abcast import *  # noqa: F403
