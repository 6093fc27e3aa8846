"""Real processes on this host: their speed, and what they do under faults."""
