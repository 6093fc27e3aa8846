"""The state machine of Groups, with its guarantees and its step rules."""
