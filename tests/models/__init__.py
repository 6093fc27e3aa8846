"""The tests in which Hypothesis drives a state machine, with their machines and oracles. The README lists them."""
