"""Conformance tests for any implementation of group communication or of a replicated log, in any language.

The harness starts copies of a program, plays the network, the clock, the failure detector and the application for them,
and checks each run. `check_program` is what `vsync conform` does, and `assert_conforms` the same for a test suite.
`Settings` says what the program is tested for, and `run_scenario` makes one run with moves of your choice.
docs/guides/conformance.md is the manual. (To test an application *on* vsync, use `vsync.testing`; `vsync.sim` simulates
vsync's own protocols.)

Begin reading with `run`, which plays one *scenario*: a list of moves such as multicasts, crashes and delays, defined in
`moves`. It keeps the inputs of all nodes in one queue, advances virtual time, and lets one node take a step at a time.
So, unless the test is in real time, a deterministic program always gives the same run.

- `protocol` defines and parses the JSON lines that pass between the harness and a program.
- `processes` starts the copies, limits their time and memory, and kills them.
- `network` decides when each packet arrives, if at all.
- `application` records what the nodes deliver and install, and checks progress and that nobody is excluded without
  cause.
- `results` plays a scenario, passes its events to `vsync.check`, and says why the run failed. `extent`
  says how far it went, and `stalls` what the nodes did if they made no progress.
- `given_runs` starts a program for runs that need no search, such as a replay.
- `levels` has the settings, and the faults and guarantees of each level.
- `log` has the clients, the rules and the adversary of the level for Raft, Paxos and the like.

`search` directs a whole test, `worker_search` is its part on other cores, and `pytest_helper` wraps it. `repeatability`
tells whether the program is deterministic and how often a failure recurs, and `cost` counts the packets of each
operation. Hypothesis, in `batches`, draws the bytes from which the adversary of `strategies` chooses its moves while a
run goes on; `isolation` keeps Hypothesis's global state from influencing them. After the drawn runs come those of
`aimed`, which are made for situations that chance seldom reaches.
With a user's trace module, `validation` then has TLC check the steps that the program has written in them.

A failing run is shrunk in three stages. The loop of the first two is in `batches`: Hypothesis shrinks its draw, and
then `batches` tries the smaller candidates that `shrinking` proposes, move by move. Last, `slicing` cuts the run down
to the steps that the failure depends on. This works because any part of a scenario is a scenario. If n4 joins and then
multicasts, and shrinking drops the join, the multicast is skipped; were it an error, the attempt would fail for a
reason that has nothing to do with the program. `evidence` saves the result and reads it back for a replay, and
`packets` finds the packets for its diagram.

`reference` is vsync's own site as such a program, and `starters/` has small programs to begin with.

This package uses the following terms. `strategies` defines those of the adversary.

- A *step* is one input of a node, together with the outputs that the node writes in response.
- A *run* is one playing of a scenario. The *fixed runs* begin every test: a first run, and one for each cost.
- A *batch* is up to a hundred runs that are played together, such as the random runs from one seed.
- A *draw* is the random bytes that Hypothesis generates for one run. An *adversary* turns them into moves.
- *Aimed runs* are made for particular situations, such as a crash during a flush.
- A *feature* is an optional part of the protocol that a program declares. With `reset`, a process can be reused.
- The *patience* (`patience_ms`) is the timeout for progress once all faults have ended.
- A group *settles* when it gets time to finish all its work. Its *debts* are the work that is still unfinished.
- A node is *doubted* if it has wrongly suspected another node, or has been wrongly suspected.
- A *trace module* is a user's TLA+ module, against which TLC checks the actions that the program reports.
"""

from importlib import import_module
from typing import TYPE_CHECKING

__all__ = [
    "Cost",
    "Extent",
    "Failure",
    "Report",
    "RunResult",
    "Scenario",
    "Settings",
    "assert_conforms",
    "check_program",
    "run_scenario",
    "save",
]

if TYPE_CHECKING:
    from vsync.conform.cost import Cost
    from vsync.conform.evidence import save
    from vsync.conform.extent import Extent
    from vsync.conform.given_runs import run_scenario
    from vsync.conform.levels import Settings
    from vsync.conform.moves import Scenario
    from vsync.conform.pytest_helper import assert_conforms
    from vsync.conform.results import Failure, RunResult
    from vsync.conform.search import Report, check_program
else:  # each node of the reference imports this package, and starts twice as fast without the harness
    _MODULES = ("levels", "extent", "moves", "results", "cost", "given_runs", "search", "evidence", "pytest_helper")

    def __getattr__(name: str) -> object:
        for module in _MODULES if name in __all__ else ():
            if found := getattr(import_module(f"{__name__}.{module}"), name, None):
                return found
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
