"""Plants bugs, to see whether the checks notice them. A check that finds none shows nothing.

A mutant is the system with one bug, and a check kills it by failing. Some mutants are written by hand, and imitate
known mistakes. `by_rule` breaks every guard and update mechanically, for `vsync dev mutants --by-rule`.

A handwritten mutant is a function that replaces one method of a protocol while the mutant is applied
(`vsync.sim.mutants.planting`). Most are in `vsync.sim.mutants`, since the lessons use them. The others are in
`tests/support/mutants`, which also collects them all. `tests/cases/dev/test_mutants.py` kills them.

`kills` counts what each model of the specification has killed, which decides the models of a quick check.
"""
