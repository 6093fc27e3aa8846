"""The state machine of Heartbeats, with its guarantees and its step rules."""
