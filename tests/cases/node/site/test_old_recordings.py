"""Only the replay of a recording has the bugs of old releases, and reads their bundles."""

import tarfile

import pytest

from support.paths import DATA
from vsync.effects import ActionTaken
from vsync.node.site import replay
from vsync.node.site.old_recordings import restore_bugs
from vsync.protocols.failure_detector import Pace
from vsync.site import Site
from vsync.site.linked_site import LinkedSite
from vsync.types import Address, View

SITES = tuple(map(Address.of_site, (1, 2, 3, 4)))


def site_of(wire_version: int) -> Site:
    site = Site(SITES[0], pace=Pace())
    restore_bugs(site, wire_version)
    return site


def replays_whole(archive: str, folder) -> bool:
    with tarfile.open(DATA / archive) as files:
        for file in files:
            (folder / file.name).write_bytes(files.extractfile(file).read())
    steps = list(replay.ClusterReplay(sorted(folder.iterdir())))
    assert steps
    return all(step.is_as_recorded for step in steps)


def test_a_recording_of_0_6_0_replays_only_with_its_bugs(tmp_path, monkeypatch) -> None:
    """Three real nodes chat. A process of node 1 ends, and then node 3 restarts, and is not told of that failure."""
    assert replays_whole("0.6.0/restart-after-a-failure.tar.xz", tmp_path)
    monkeypatch.setattr(replay, "restore_bugs", lambda site, wire_version: None)
    assert not replays_whole("0.6.0/restart-after-a-failure.tar.xz", tmp_path)


def test_a_recording_beside_a_node_of_0_1_0_replays_only_with_bundles(tmp_path, monkeypatch) -> None:
    """Two real nodes of 0.12.0 chat with one of 0.1.0, and get a state of 3 MB through bulk channels."""
    assert replays_whole("0.12.0/beside-0.1.0.tar.xz", tmp_path)
    monkeypatch.setattr(replay, "UnbundlingSite", LinkedSite)
    assert not replays_whole("0.12.0/beside-0.1.0.tar.xz", tmp_path)


@pytest.mark.parametrize("wire_version", [7, 8])
def test_half_of_the_sites_were_no_majority_even_with_all_voters(wire_version: int) -> None:
    detector = site_of(wire_version).detector
    detector.watch(SITES, 0, non_voters=SITES[2:])
    detector.suspected = set(SITES[2:])
    assert detector.hears_majority() == (wire_version == 8)


@pytest.mark.parametrize("wire_version", [7, 8])
def test_old_failures_were_forgotten_and_a_trace_says_by_which_rule_a_site_welcomes(wire_version: int) -> None:
    groups, is_old = site_of(wire_version).groups, wire_version == 7
    groups.bootstrap(View(id=1, members=SITES))
    failed = [SITES[1].process(number) for number in range(1, 10_002)]
    for process in failed:
        groups.departed.add(process)
    assert (failed[0] not in groups.departed, failed[1] in groups.departed) == (is_old, True)
    assert groups.has_older_peers == is_old
    (step,) = [each for each in groups.welcome(()) if isinstance(each, ActionTaken)]
    assert step.arguments.get("older", False) == is_old
