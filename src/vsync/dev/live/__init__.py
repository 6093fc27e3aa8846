"""Real processes on this machine: their speed, and what they do under faults."""
