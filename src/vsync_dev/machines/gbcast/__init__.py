"""The state machine of Gbcast, with its guarantees and its step rules."""
