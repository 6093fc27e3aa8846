"""The state machine of Abcast, with its guarantees and its step rules."""
