"""Programs that old releases can run too, or whose runs they have written to `tests/data`."""
