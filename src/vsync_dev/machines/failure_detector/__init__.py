"""The state machine of FailureDetector, with its guarantees and its step rules."""
