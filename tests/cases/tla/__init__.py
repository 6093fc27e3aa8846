"""Tests of `vsync.tla`."""
