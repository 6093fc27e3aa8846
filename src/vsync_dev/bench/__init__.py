"""Measurements of how fast the parts of vsync are."""
