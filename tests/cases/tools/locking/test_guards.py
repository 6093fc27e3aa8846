"""Code learns whether a loss is interrupting one of the blocks around it. ``test_lock_users`` has whole programs."""

from vsync.tools.members.keeping.guards import Guard, GuardsAround


def test_a_loss_counts_for_the_code_inside_the_block_until_that_ends() -> None:
    outer, before = Guard(), GuardsAround()
    with outer:
        with Guard():
            inside = GuardsAround()
            assert not inside.are_interrupting()
            outer.fire()
            assert (before.are_interrupting(), inside.are_interrupting()) == (False, True)
        assert inside.are_interrupting(), "a task may outlast the inner block"
    assert not inside.are_interrupting()


def test_only_the_first_loss_in_a_block_interrupts_it() -> None:
    """So it does not interrupt the cleanup that it has caused."""
    guard = Guard()
    guard.fire()
    with guard:
        work = GuardsAround()
        guard.fire()
        cleanup = GuardsAround()
        guard.fire()
        assert (work.are_interrupting(), cleanup.are_interrupting()) == (True, False)
