"""A process whose failure has been applied never comes back, and one that has left is welcomed like any newcomer.

Spec: Groups (``departed``, HasSeen, Kill).
"""

from __future__ import annotations

import asyncio
from types import NoneType

import pytest
from hypothesis import given
from hypothesis import strategies as st

from models.runs.recorded.groups import FIRST, GROUP, ONE, SECOND, THIRD, THREE, TWO
from models.runs.recorded.scripted import ScriptedRun
from support.mutants import CODE
from vsync.messages import DirectoryShown, DirectoryWithDeparted, FailProcess, Message
from vsync.modelcheck.validation.protocol import check_protocol_with_tlc
from vsync.node.site.old_recordings import restore_bugs_of_groups
from vsync.protocols.groups import GroupsMachine
from vsync.protocols.groups.departed import Departed
from vsync.sim.environment import moves
from vsync.site import Site
from vsync.testing import simulate
from vsync.types import NUMBER_MAX, Address, MessageId, View

PROCESSES = st.builds(Address.process, st.sampled_from((ONE, TWO)), st.integers(1, 20) | st.just(NUMBER_MAX))


@given(st.lists(PROCESSES), PROCESSES)
def test_the_bitmaps_are_a_set(failed, asked) -> None:
    """Also at the site that is told of them, until the site of a process leaves the view."""
    oldest, new = Departed(), Departed()
    for process in failed:
        oldest.add(process)
    new.learn(oldest.bitmaps())
    assert (asked in oldest) == (asked in new) == (asked in failed)
    new.keep_only([TWO])
    assert (asked in new) == (asked in failed and asked.at == TWO)


def test_an_early_process_may_fail_after_a_late_one() -> None:
    departed = Departed()
    for number in (100, 1):
        departed.add(TWO.process(number))
    assert departed.bitmaps() == ((TWO, bytes([2, *[0] * 11, 16])),)


@pytest.mark.parametrize("remembers", [True, False])
def test_no_failure_is_forgotten(remembers) -> None:
    """Except in the replay of an older release, which kept 10,000."""
    groups = GroupsMachine(ONE, recording=False)
    if not remembers:
        restore_bugs_of_groups(groups)
    groups.apply_changes(tuple(FailProcess(process=TWO.process(n)) for n in range(1, 10_002)))
    assert TWO.process(2) in groups.departed
    assert (TWO.process(1) in groups.departed) == remembers


def when_a_site_has_joined(who: Address, *, has_failure: bool = True, has_older_node: bool = True) -> GroupsMachine:
    groups = GroupsMachine(who, recording=False)
    groups.bootstrap(View(id=1, members=(ONE, TWO)))
    groups.has_older_peers = has_older_node
    groups.apply_changes((FailProcess(process=SECOND),) if has_failure else ())
    groups.site_view_installed(View(id=2, members=(ONE, TWO, THREE)))
    return groups


def directory_sent(groups: GroupsMachine) -> DirectoryShown | None:
    """Return what a site sends next, after which it must have nothing more to send."""
    was_idle = groups.is_idle()
    sent, more = (groups.take_up(may_begin=lambda kind, to: True) for _ in range(2))
    assert (was_idle, more, groups.is_idle()) == (sent is None, None, True)
    return sent[0].content if sent else None


@pytest.mark.parametrize(
    ("has_failure", "has_older_node", "at_first", "after_the_upgrade"),
    [
        (True, True, DirectoryShown, DirectoryWithDeparted),
        (True, False, DirectoryWithDeparted, NoneType),
        (False, True, DirectoryShown, NoneType),
        (False, False, DirectoryShown, NoneType),
    ],
)
def test_the_directory_is_sent_again_only_if_it_has_left_out_a_failure(
    has_failure, has_older_node, at_first, after_the_upgrade
) -> None:
    groups = when_a_site_has_joined(ONE, has_failure=has_failure, has_older_node=has_older_node)
    assert type(directory_sent(groups)) is at_first
    groups.has_older_peers = False
    assert type(directory_sent(groups)) is after_the_upgrade


@pytest.mark.parametrize(("directories", "next_one"), [(1, DirectoryWithDeparted), (2, NoneType)])
def test_the_next_oldest_site_tells_the_failures_if_the_oldest_has_crashed_before(directories, next_one) -> None:
    """Otherwise the site that has joined during the upgrade would never hear of them."""
    oldest, second = when_a_site_has_joined(ONE), when_a_site_has_joined(TWO)
    for number in range(1, directories + 1):
        second.delivered(Message(id=MessageId(ONE, number), view=2, payload=directory_sent(oldest)))
        oldest.has_older_peers = second.has_older_peers = False
    second.site_view_installed(View(id=3, members=(TWO, THREE)))
    assert type(directory_sent(second)) is next_one


def play(run: ScriptedRun, *made: moves.Move) -> ScriptedRun:
    for move in made:
        run.make(move)
        run.settle()
    return run


def views_of(run: ScriptedRun, process: Address) -> list[int]:
    wanted = {"event": "install", "process": str(process), "group": str(GROUP)}
    return [line["view"]["id"] for line in run.lines if wanted.items() <= line.items()]


def new_site_adds_the_failed(*, has_older_node: bool = False) -> ScriptedRun:
    """SECOND fails. THIRD joins at a new site, in view 4, and adds it. An older node would have gone by then."""
    run = ScriptedRun(2, {})
    run.start(FIRST, SECOND)
    oldest = run.world.sites[ONE].groups
    oldest.has_older_peers |= has_older_node
    play(run, *(moves.JoinGroup(process=p, name="g") for p in (FIRST, SECOND)), moves.CrashProcess(process=SECOND))
    play(run, moves.StartSite(site=THREE, contacts=(ONE,)), moves.StartProcess(process=THIRD))
    if has_older_node:
        assert SECOND not in run.world.sites[THREE].groups.departed
        oldest.has_older_peers = False
    return play(
        run, moves.JoinGroup(process=THIRD, name="g"), moves.AddMember(process=THIRD, other=SECOND, group=GROUP)
    )


@pytest.mark.parametrize("has_older_node", [False, True])
def test_a_new_site_does_not_add_a_process_that_failed_before_it_came(has_older_node) -> None:
    """It is told with the directory, or else when the last older node has gone."""
    run = new_site_adds_the_failed(has_older_node=has_older_node)
    assert views_of(run, THIRD) == [4]
    run.crash(TWO)
    run.settle()
    assert not any(site.groups.departed for site in run.world.sites.values())


def with_a_waiting_member() -> ScriptedRun:
    """FIRST and SECOND are in g. FIRST also joins h, and waits for the state, which THIRD does not hand over."""
    run = ScriptedRun(3, {"late_states": True})
    run.start(FIRST, SECOND, THIRD)
    play(run, *(moves.JoinGroup(process=p, name=name) for p, name in ((FIRST, "g"), (SECOND, "g"), (THIRD, "h"))))
    play(run, moves.JoinGroup(process=FIRST, name="h", with_state=True))
    assert FIRST in run.world.sites[ONE].transfers.waiting()
    return run


def comes_back_unseen() -> ScriptedRun:
    leaves, joins = moves.LeaveGroup(process=SECOND, group=GROUP), moves.JoinGroup(process=SECOND, name="g")
    return play(with_a_waiting_member(), leaves, joins)


def test_a_process_that_comes_back_waits_until_a_member_has_seen_that() -> None:
    """If that member crashed first, nobody would have moved into view 4."""
    run = comes_back_unseen()
    assert (views_of(run, FIRST), views_of(run, SECOND)) == ([1, 2], [2])
    run.crash(THREE)  # the state is lost, which ends the wait
    run.settle()
    assert (views_of(run, FIRST), views_of(run, SECOND)) == ([1, 2, 3, 4], [2, 4])


def give_sites_the_old_bugs(patch: pytest.MonkeyPatch) -> None:
    create = Site.__init__

    def create_with_bugs(site, *arguments, **keywords) -> None:
        create(site, *arguments, **keywords)
        restore_bugs_of_groups(site.groups)

    patch.setattr(Site, "__init__", create_with_bugs)


def test_the_replay_of_an_older_release_welcomes_that_process_at_once(monkeypatch) -> None:
    """A recording has to replay as it was, with its bugs."""
    give_sites_the_old_bugs(monkeypatch)
    run = comes_back_unseen()
    assert (views_of(run, FIRST), views_of(run, SECOND)) == ([1, 2], [2, 4])


def killed_while_waiting(*, crashes: bool) -> ScriptedRun:
    """FIRST gets a message, its kill and another message. Then its wait ends, or it crashes."""
    message = moves.Multicast(process=THIRD, to=(GROUP,), payload="m")
    run = play(with_a_waiting_member(), message, moves.KillGroup(process=THIRD, group=GROUP), message)
    if crashes:
        run.make(moves.CrashProcess(process=FIRST))
    else:
        run.crash(THREE)
    run.settle()
    delivered = [line for line in run.lines if line.get("event") == "deliver" and line["process"] == str(FIRST)]
    assert len(delivered) == (0 if crashes else 1)
    return run


def donor_comes_back() -> ScriptedRun:
    """FIRST has left, and still owes THIRD the state. So it hears of the next view, but not of the update before it."""
    run = ScriptedRun(3, {"late_states": True})
    run.start(FIRST, SECOND, THIRD)
    joins = {p: moves.JoinGroup(process=p, name="g", with_state=True) for p in (FIRST, SECOND, THIRD)}
    play(run, joins[FIRST], joins[SECOND], moves.HandOverState(process=FIRST, group=GROUP), joins[THIRD])
    update = moves.Multicast(process=SECOND, to=(GROUP,), payload="m")
    play(run, moves.LeaveGroup(process=FIRST, group=GROUP), update, joins[FIRST])
    ends = [line["arguments"]["view"]["id"] for line in run.lines if line.get("action") == "StateTransfer!HearEnd"]
    assert ends == [4, 5]
    return run


@pytest.mark.java
def test_tlc_holds_each_trace_to_the_rules_of_its_wire_version() -> None:
    """An older site may add a departed process and welcome too early. A present one may not."""
    runs = [new_site_adds_the_failed(), new_site_adds_the_failed(has_older_node=True), comes_back_unseen()]
    runs += [killed_while_waiting(crashes=False), killed_while_waiting(crashes=True), donor_comes_back()]
    with pytest.MonkeyPatch.context() as patch:
        give_sites_the_old_bugs(patch)
        runs += [new_site_adds_the_failed(), comes_back_unseen()]
    assert (views_of(runs[-2], THIRD), views_of(runs[-1], SECOND)) == ([4, 5, 6], [2, 4])
    with CODE["new_sites_know_no_failures"].applied():
        wrong = new_site_adds_the_failed().lines
    *accepted, rejected = check_protocol_with_tlc([*(run.lines for run in runs), wrong])
    assert [result for result in accepted if not result.accepted] == []
    assert wrong[rejected.line - 2]["action"] == "Groups!Enrol"


def test_a_new_process_does_not_get_an_address_that_has_failed() -> None:
    """An address that is added before any process has it, such as one from an earlier run, is removed as failed."""
    joined = []

    async def main(node):
        if node.number == 1:
            async with node.join("workers") as workers:
                own = await node.ready()
                await workers.add(own.at.process(own.number + 1))
                await asyncio.sleep(1)
                async with node.spawn() as worker:
                    await workers.add(address := await worker.ready())
                    joined.append(address.number - own.number)
        await asyncio.Event().wait()

    simulate(main, seconds=4)
    assert joined == [2]
