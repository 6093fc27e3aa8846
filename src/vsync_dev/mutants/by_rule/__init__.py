"""Mutants made by rule: every guard and update of the specification and of the protocols' code is broken in turn."""
