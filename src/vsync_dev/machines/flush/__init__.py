"""The state machine of Flush, with its guarantees and its step rules."""
