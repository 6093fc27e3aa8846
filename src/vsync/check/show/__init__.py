"""Draws traces as space-time diagrams. Only the names that `vsync.public` lists are public."""
