"""The state machine of Watermarks, with its guarantees and its step rules."""
