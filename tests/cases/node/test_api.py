"""Programs with which the model of the public API has failed, or that show what its oracle checks."""

from __future__ import annotations

import pytest

from models.api import experiments
from models.api.deployment import RAISED_SECONDS_MAX
from models.api.test_api import PublicApi
from support.effort import sample
from vsync import ProcessJoined, ProcessLeft


@pytest.mark.parametrize("daemons", sample([False, True], True))
def test_no_call_hides_an_exclusion_or_reports_it_twice(daemons):
    state = PublicApi()
    state.start(daemons=daemons)
    for reaction in experiments.REACTIONS:
        state.exclude_between_calls(node=1, reaction=reaction)
    state.teardown()


def test_the_only_holder_survives_a_joiner_that_has_failed_but_is_still_in_the_view():
    state = PublicApi()
    state.start(daemons=True)
    state.lose_joiners(node=1, how="crashes")
    state.join_in_a_ring(node=1, has_copy=[True, False])
    state.teardown()


def test_a_joiner_begins_with_the_configuration_of_its_first_view():
    """Its site installs that view and the next one in a single step."""
    state = PublicApi()
    p, _, _ = state.start(state_bytes=262144, jitter=2, pace=0.01, usual_kind="gbcast", habits=["sends before"])
    state.all_configure(name="b", values=[""])
    state.lose_donors(count=1, create=False, how="abort", joiner=p, lag=0)
    state.all_configure(name="a", values=["", "on", ""])
    state.configure(key="y", name="a", program=p, timeout=None, values=[""])
    state.multicast(kind="gbcast", name="b", sender=p, sizes=[], timeout=None)
    state.isolate(how="reset", node=1, seconds=2.5)
    state.teardown()


def test_a_body_is_unreadable_whatever_its_type_raises():
    state = PublicApi()
    state.start()
    state.all_multicast(calls=[("a", "abcast", is_wrong) for is_wrong in (False, True, True, True, False)])
    state.teardown()


def test_an_application_has_as_long_as_its_daemon_allows():
    state = PublicApi()
    state.start(daemons=True, unread_seconds_max=RAISED_SECONDS_MAX)
    state.donate_slowly(joiners_node=1, hangs=True, is_alone=False)
    state.teardown()


def test_one_stream_has_a_batch_for_a_group_and_the_process_in_order():
    """`Node.events` has both copies of a message before the next message."""
    state = PublicApi()
    p, q, _ = state.start()
    state.multicast_to_a_list(sender=p, receiver=q, groups=["a"], kind="cbcast", count=2)
    state.teardown()


@pytest.mark.parametrize("lag", [0, 0.003])
def test_an_addition_overtakes_a_join(lag):
    """Either the join is refused, and the process stays a member; or it succeeds, and has the group's state."""
    state = PublicApi()
    p, q, _ = state.start()
    state.add_a_joiner(program=p, name="a", joiner=q, lag=lag, timeout=None)
    state.teardown()


def test_a_joiner_that_outlives_its_group_is_not_reported_as_failed():
    """The group is killed before anybody has welcomed the joiner, which keeps running."""
    state = PublicApi()
    p, q, _ = state.start()
    state.leave(program=q, name="a", reads_on=False, returns=False)
    state.monitor(program=q, name="a")
    state.rest()
    joiner = state.spawn(node=3, one_stream=False)
    state.kill(program=p, name="a", credentials=None, timeout=None)
    state.teardown()
    (monitor,) = state.history.monitors
    reported = [type(event) for event in monitor.events if event.process == joiner.process.address]
    assert reported == [ProcessJoined, ProcessLeft]


def test_the_refusal_of_a_join_does_not_end_a_later_call():
    """The site refuses the join, since the process has been added meanwhile. That is no answer to `configure`."""
    state = PublicApi()
    p, _, r = state.start(daemons=True, groups="ab", replica="streamed", jitter=3)
    state.add_a_joiner(program=p, name="a", joiner=r, lag=0.003, timeout=0)
    state.configure(program=r, name="b", key="x", values=[""], timeout=None)
    state.teardown()


def test_a_program_may_be_excluded_before_its_first_call():
    """It starts at a frozen node, which learns of its exclusion a moment later."""
    state = PublicApi()
    _, _, r = state.start(habits=["monitors all"], replica="slow")
    state.lose_donors(count=9, create=False, how="end the block", joiner=r, lag=7)
    state.isolate(how="freeze", node=3, seconds=11)
    state.spawn(node=3, one_stream=True)
    state.teardown()
