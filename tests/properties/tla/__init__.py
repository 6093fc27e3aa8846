"""Properties of `vsync.tla`."""
