"""TEMPORARY, for mypy: this module is vsync.learn.mutants.flush."""

from vsync.learn.mutants.flush import *  # noqa: F403
