"""The tools under faults, and what their calls cost."""
