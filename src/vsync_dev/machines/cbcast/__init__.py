"""The state machine of Cbcast, with its guarantees and its step rules."""
