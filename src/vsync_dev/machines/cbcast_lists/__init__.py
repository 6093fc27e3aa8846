"""The state machine of CbcastLists, with its guarantees and its step rules."""
