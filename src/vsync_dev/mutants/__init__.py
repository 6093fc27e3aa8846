"""Plants bugs and records which check finds each, for `vsync dev mutants`. A check that finds none shows nothing.

A mutant is the system with one bug, and a check kills it by failing. The modules here are for the chosen mutants,
which imitate known mistakes; `by_rule` breaks every guard and update mechanically.

A chosen mutant is a function that replaces one method of a protocol while the mutant is applied
(`vsync.sim.mutants.planting`). Most are in `vsync.sim.mutants`, since the lessons use them. Those of `cbcast`,
`failure_detector` and `link` are here, and `catalogue` collects them all.

Begin with `search`, which tries one check after another on a mutant: the trace checker, TLC, assertions, settling, the
Hypothesis state machines and the fuzzer. A failing run counts only if it passes without the mutant; otherwise one real
bug would seem to kill every mutant. `models.runs.whole_view` has the runs for the textbook CBCAST, which no site runs.

`matrix` stores the outcome in `records/matrix.json`, and the tests kill each mutant again from it. `unseen` gives
the reason for each mutant that survives the search, and the test that finds it instead. `only_killers` lists the
mutants that just one guarantee notices, which show that this guarantee is not redundant. `kills` counts what
each model of the specification has killed, which decides the models of a quick check.
"""

from pathlib import Path

RECORDS = Path(__file__).with_name("records")
"""The folder with the stored outcome of each mutant; its README describes the files."""
