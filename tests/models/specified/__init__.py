"""Machines whose only oracle is the TLA+ module itself, through the public classes of `vsync.tla`."""
