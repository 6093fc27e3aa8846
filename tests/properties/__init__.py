"""The property-based tests. The README lists what each one states."""
