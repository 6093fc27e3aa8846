"""The state machine of Link, with its guarantees and its step rules."""
