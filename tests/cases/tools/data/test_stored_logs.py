"""The logs of maps and queues that earlier releases have written open with their exact contents."""

import contextlib
import gzip
import json
import shutil
from typing import get_args

import pytest

from support.old_programs import every_change
from support.paths import DATA
from vsync import tools
from vsync.node.values.bodies import decoder_of
from vsync.testing import simulate
from vsync.tools.data import map_data, queue_data
from vsync.tools.durability.retained import items_of, load_item
from vsync.tools.logs.log import LogFile


def unpack(packed, folder):
    (folder / "s.log.sqlite").write_bytes(gzip.decompress(packed.read_bytes()))


def read_log(folder):
    with contextlib.closing(LogFile(folder / "s.log.sqlite")) as file:
        return file.read()


def test_each_kind_of_change_and_the_first_format_of_a_queue_keep_their_effects(tmp_path) -> None:
    """A service restarts from the log, and has what the member of 0.12.0 had."""

    async def main(node):
        map, queue = every_change.build(service := tools.Service(node, "s"))
        tools.Recovery(service, tmp_path)
        async with service:
            return every_change.contents(map, queue)

    unpack(DATA / "0.12.0" / "every_change.log.sqlite.gz", tmp_path)
    shutil.copy(DATA / "0.12.0" / "every_change.log.sqlite-progress", tmp_path / "s.log.sqlite-progress")
    assert simulate(main, nodes=1).results[1] == json.loads((DATA / "0.12.0" / "every_change.json").read_bytes())


def test_that_log_has_each_kind_of_change_and_the_first_format(tmp_path) -> None:
    """A new kind needs a stored log too, once it is released."""
    unpack(DATA / "0.12.0" / "every_change.log.sqlite.gz", tmp_path)
    log = read_log(tmp_path)
    for item, kinds in (("map m", map_data.Change), ("queue q", queue_data.Change)):
        stored = {type(decoder_of(kinds)(change[1:])) for name, change in log.changes if name == item}
        assert stored == set(get_args(kinds))
    assert queue_data.FIRST_FORMAT.encode() in b"".join(log.checkpoint["queue q"])


LAST = b"\xb3only in the old log"
HELD = {
    "0.3.0": {
        "keys": [],
        "counts": (2, 0, 2),
        "jobs": [(1, b"\xa5exits", 0, 1), (3, b"\xa5later", 0, 0), (4, b"\xa4next", 0, 1), (9, LAST, 0, 0)],
        "last": 9,
        "uncounted": {1: 8},
        "remembered": ["k", "n"],
    },
    "0.4.0": {
        "keys": [("in the log", b"\2", 6, "", 1000), ("new", b"\2", 4, "", 0), ("old", b"\2", 3, "", 1000)],
        "counts": (3, 0, 0),
        "jobs": [(1, b"\xa4long", 0, 0), (2, b"\xa5short", 0, 0), (4, LAST, 0, 0)],
        "last": 4,
        "uncounted": {1: 21, 2: 1},
        "remembered": [],
    },
    "0.5.0": {
        "keys": [],
        "counts": (3, 0, 0),
        "jobs": [(1, b"\xa3bad", 0, 0), (2, b"\xa5plain", 0, 0), (14, LAST, 0, 0)],
        "last": 14,
        "uncounted": {1: 29, 2: 1},
        "remembered": [],
    },
}
"""What the member of each release reported before it was killed. It had run beside a member of 0.12.0."""


@pytest.mark.parametrize("release", HELD)
def test_the_log_of_a_member_that_ran_beside_a_newer_one_has_all_its_data(release, tmp_path) -> None:
    """The log names two nodes with the ports of that run, so its items are loaded without a restart of the service."""

    async def main(node):
        map, queue = every_change.build(service := tools.Service(node, "s"))
        states = service._member.states
        for name, chunks, changes in items_of(log):
            await load_item(states.replicas[name], chunks, changes)
        keys, data = map._hosted.data.rows.values(), queue._hosted.data
        jobs = [*data.ready.values(), *(each.job for each in data.delayed.values()), *data.failed.values()]
        return {
            "keys": [(row.key, row.value, row.revision, row.owner, row.ttl) for row in keys],
            "counts": data.read(None),
            "jobs": sorted((job.id, job.body, job.priority, job.attempts) for job in jobs),
            "last": data._last,
            "uncounted": data.uncounted,
            "remembered": sorted(data.remembered),
        }

    unpack(DATA / release / "mixed.log.sqlite.gz", tmp_path)
    log = read_log(tmp_path)
    assert simulate(main, nodes=1).results[1] == HELD[release]
