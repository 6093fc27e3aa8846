"""Further numbered runs of a state machine, beyond those of its own test, in batches that can fail one by one."""

from vsync_dev.machines import searching

FIRST = 100_000
RUNS = 2


def run_batch(machine, batch):
    """Raise the error of the first run of this batch that fails."""
    __tracebackhide__ = True
    if failure := searching.first_failure(machine, first=FIRST + RUNS * batch, runs=RUNS).failure:
        raise failure.error
