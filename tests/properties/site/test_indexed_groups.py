"""A site knows all groups, but works only for those that a change or a process concerns.

Spec: Groups (Changed, WithoutFailedSites).
"""

from __future__ import annotations

import sys
import tracemalloc
from collections.abc import Callable
from functools import cache

import pytest
from hypothesis import given
from hypothesis import strategies as st

from vsync.messages import AddMember, Configure, CreateGroup, EnrolProcess, FailProcess, LeaveGroup
from vsync.protocols.groups import GroupsMachine
from vsync.protocols.groups.directory import changed, without_failed_sites
from vsync.site.indexed_groups import REACHED_MAX, IndexedGroups
from vsync.types import Address, Kind, View
from vsync_dev.bench.carried import Sites

SITES = [Address.of_site(number) for number in (1, 2, 3)]
PROCESSES = [site.process(number) for site in SITES for number in (1, 2)]
NAMES = ["a", "b", "c"]

groups = st.builds(Address, st.just(1), st.just(1), st.integers(1, 6), st.just(Kind.GROUP))
processes = st.sampled_from(PROCESSES)
changes = st.one_of(
    st.builds(CreateGroup, group=groups, name=st.sampled_from(NAMES), credentials=st.just(""), process=processes),
    st.builds(AddMember, group=groups, process=processes, with_state=st.booleans()),
    st.builds(EnrolProcess, group=groups, process=processes, by=processes),
    st.builds(LeaveGroup, group=groups, process=processes),
    st.builds(Configure, group=groups, process=processes, key=st.just("k"), value=st.sampled_from("xy")),
    st.builds(FailProcess, process=processes),
)


@given(st.lists(st.lists(changes, min_size=1, max_size=6) | st.sets(st.sampled_from(SITES)), min_size=4, max_size=20))
def test_a_part_of_the_directory_changes_as_the_whole_does(steps: list) -> None:
    """A step is some changes, or the sites that are left. The index finds what the plain machine finds."""
    known, plain, whole, created = IndexedGroups(SITES[0]), GroupsMachine(SITES[0]), {}, set()
    for machine in (known, plain):
        machine.bootstrap(View(id=1, members=tuple(SITES)))
        machine.start(PROCESSES[0])
    for step in steps:
        if isinstance(step, set):
            whole, part = (
                without_failed_sites(whole, step),
                without_failed_sites(known.with_members_outside(step), step),
            )
        else:  # no address is used twice
            made = [c for c in step if type(c) is not CreateGroup or not (c.group in created or created.add(c.group))]
            whole, part = changed(whole, made, SITES), changed(known.concerned_by(made), made, SITES)
        whole = {g: group for g, group in sorted(whole.items()) if group.view.members}
        known.enter(part.values())
        plain.enter(part.values())
        assert known.directory == plain.directory == whole
        assert known.with_members_outside(SITES[:2]) == plain.with_members_outside(SITES[:2])
        for g in [Address(1, 1, number, Kind.GROUP) for number in range(1, 7)]:
            assert known.reached((g,)) == plain.reached((g,))
        for name in NAMES:
            assert known.lookup(name) == plain.lookup(name)
        for p in PROCESSES:
            assert known.groups_of(p) == plain.groups_of(p)
    known.enter(without_failed_sites(whole, ()).values())
    assert not any((known.directory, known._by_name, known._by_member, known._reached))


def work_of(do: Callable[[], None]) -> tuple[int, int]:
    """How many lines of Python this takes, and how many bytes at most."""
    lines = 0

    def count(frame: object, event: str, argument: object) -> object:
        nonlocal lines
        lines += event == "line"
        return count

    before = sys.gettrace()
    tracemalloc.start()
    sys.settrace(count)
    try:
        do()
        return lines, tracemalloc.get_traced_memory()[1]
    finally:
        sys.settrace(before)
        tracemalloc.stop()


def uncounted(call: Callable[..., list]) -> Callable[..., list]:
    """The same, without counting its lines."""

    def called(*arguments: object) -> list:
        counter = sys.gettrace()
        sys.settrace(None)
        try:
            return call(*arguments)
        finally:
            sys.settrace(counter)

    return called


@cache
def work_beside(foreign: int) -> dict[str, tuple[int, int]]:
    """The work of the first and the third site for each event, while a process of the second is in so many groups."""
    run = Sites()
    other = run.addresses[1].process(2)
    run.carry_out(1, run.sites[1].start(other))
    for number in range(foreign):
        run.carry_out(1, run.sites[1].create_group(other, f"foreign {number}"))
        run.run_until_idle()
    run.sites[1].received = uncounted(run.sites[1].received)
    site, member = run.sites[0], run.members[0]

    def done(effects: Callable[[], list]) -> tuple[int, int]:
        return work_of(lambda: (run.carry_out(0, effects()), run.run_until_idle()))

    def exclude_the_third() -> list:
        run.carry_out(1, run.sites[1].suspect(run.addresses[2]))
        return site.suspect(run.addresses[2])

    work = {
        "multicast": done(lambda: site.multicast(member, (run.group,), "m", "abcast")),
        "configure": done(lambda: site.configure(member, run.group, "k", "v")),
        "leave": done(lambda: site.leave_group(member, run.group)),
        "join": done(lambda: site.join_group(member, "g")),
        "create": done(lambda: site.create_group(member, "h")),
        "a process fails": done(lambda: site.process_crashed(member)),
        "a site fails": done(exclude_the_third),
    }
    assert site.lookup("g").view.members == (run.members[1],)
    return work


@pytest.mark.parametrize(
    "event", ["multicast", "configure", "leave", "join", "create", "a process fails", "a site fails"]
)
def test_the_work_does_not_grow_with_other_groups(event: str) -> None:
    """Nothing looks through all groups, or copies them."""
    (few_lines, few_bytes), (many_lines, many_bytes) = work_beside(1)[event], work_beside(1000)[event]
    assert many_lines < few_lines + 500
    assert many_bytes < few_bytes + 8000


def test_cached_destinations_follow_the_local_processes_and_are_bounded() -> None:
    """A process gets messages from its start to its crash, whatever was multicast to its address before."""
    known, p = IndexedGroups(SITES[0]), PROCESSES[0]
    known.bootstrap(View(id=1, members=tuple(SITES)))
    assert known.reached((p,))[1] == ()
    known.start(p)
    assert known.reached((p,))[1] == (p,)
    known.process_crashed(p)
    assert known.reached((p,))[1] == ()
    for number in range(1, 3 * REACHED_MAX):
        known.reached((SITES[1].process(number),))
    assert len(known._reached) < 2 * REACHED_MAX


def test_a_group_is_remembered_as_each_local_member_has_joined_it_until_that_leaves() -> None:
    """A joiner begins with that configuration, although the same input may bring later ones."""
    run = Sites()
    site, member = run.sites[0], run.members[0]
    run.carry_out(0, site.configure(member, run.group, "k", "v"))
    run.run_until_idle()
    group = site.group_named("g")
    assert (bool(group.configuration), bool(site.as_joined(member, group).configuration)) == (True, False)
    run.carry_out(0, site.leave_group(member, run.group))
    run.run_until_idle()
    assert not site.groups.as_joined
