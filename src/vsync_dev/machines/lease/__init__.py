"""The state machine of Lease, with its guarantees and its step rules."""
