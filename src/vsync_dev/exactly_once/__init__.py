"""Tests the promise of sessions: clients with no retry code add to a counter under faults, and the sum is exact.

    python -m vsync_dev.exactly_once simulated --runs 2000
    python -m vsync_dev.exactly_once real --partitions 100

Both run the application in `clients`, and give what it reports to the oracle in `ledger`. `machine` is the Hypothesis
state machine that injects faults into simulated nodes. `experiment` injects them into real processes, each of which
runs `program`. With a bug from `mutants` planted, both must fail.
"""
