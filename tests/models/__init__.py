"""The tests in which Hypothesis drives a state machine. The README lists them."""
