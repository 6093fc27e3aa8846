"""TEMPORARY, for mypy: this module is vsync.learn.mutants.cbcast_lists."""

from vsync.learn.mutants.cbcast_lists import *  # noqa: F403
