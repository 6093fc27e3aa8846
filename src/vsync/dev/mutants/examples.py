"""TEMPORARY, for mypy: this module is vsync.learn.mutants.examples."""

from vsync.learn.mutants.examples import *  # noqa: F403
