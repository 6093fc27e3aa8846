"""The loop of a random run in which each kind of step has a speed of its own."""


def run_to_the_end(run, steps_max):
    """Take the enabled ``steps()`` of a run, drawn by their ``speeds``, until none is left. Then check the end."""
    for _ in range(steps_max):
        if not (steps := dict(run.steps())):
            return run.check_end()
        steps[run.chance.choices([*steps], [*map(run.speeds.__getitem__, steps)])[0]]()
    raise AssertionError("the run does not settle")
