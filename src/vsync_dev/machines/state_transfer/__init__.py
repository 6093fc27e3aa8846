"""The state machine of StateTransfer, with its guarantees and its step rules."""
