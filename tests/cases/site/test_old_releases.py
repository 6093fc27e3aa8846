"""A site has the bugs of an older release only when it replays a recording of that."""

import pytest

from vsync.effects import ActionTaken
from vsync.protocols.groups import GroupsMachine
from vsync.site.old_releases import detector_class, restore_bugs
from vsync.types import Address, View

SITES = tuple(map(Address.of_site, (1, 2, 3, 4)))


@pytest.mark.parametrize("wire_version", [7, 8])
def test_half_of_the_sites_were_no_majority_even_with_all_voters(wire_version: int) -> None:
    detector = detector_class(wire_version)(SITES[0])
    detector.watch(SITES, 0, non_voters=SITES[2:])
    detector.suspected = set(SITES[2:])
    assert detector.hears_majority() == (wire_version == 8)


@pytest.mark.parametrize("wire_version", [7, 8])
def test_old_failures_were_forgotten_and_a_trace_says_by_which_rule_a_site_welcomes(wire_version: int) -> None:
    groups, is_old = GroupsMachine(SITES[0]), wire_version == 7
    restore_bugs(groups, wire_version)
    groups.bootstrap(View(id=1, members=SITES))
    failed = [SITES[1].process(number) for number in range(1, 10_002)]
    for process in failed:
        groups.departed.add(process)
    assert (failed[0] not in groups.departed, failed[1] in groups.departed) == (is_old, True)
    assert groups.has_older_peers == is_old
    (step,) = [each for each in groups.welcome(()) if isinstance(each, ActionTaken)]
    assert step.arguments.get("older", False) == is_old
