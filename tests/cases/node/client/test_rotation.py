"""Rotation of traces and journals: disk usage is bounded, and what is left can still be checked or replayed."""

from __future__ import annotations

import asyncio
import gzip
import json
import shutil
from random import Random

import pytest

import vsync
from support.node_clusters import counting
from vsync.check.checker import check_file
from vsync.errors import InputError
from vsync.node.host.environment import settings_of
from vsync.node.host.log import Log
from vsync.node.storage.append_file import AppendFile, Rotation
from vsync.testing import crashes, replay, simulate
from vsync.traces.joined import join


class Lines(AppendFile):
    def __init__(self, path, bytes_max, files_max):
        super().__init__(path, "trace", Log("test"), Rotation(bytes_max, files_max))

    def continuation(self):
        return b"..."

    def add(self, *lines):
        for line in lines:
            self.unwritten.append(line)
            self.write()


def contents(folder):
    return {path.name: path.read_bytes() for path in folder.iterdir()}


def test_only_the_newest_files_of_the_name_are_kept(tmp_path):
    others = {"n10.jsonl": b"x", "n1.old.jsonl": b"x", "n1.jsonl.gz": b"x"}
    for name, data in others.items():
        (tmp_path / name).write_bytes(data)
    for lines in ([b"a", b"b", b"cc", b"dd", b"e"], [b"ff", b"g"]):
        file = Lines(tmp_path / "n1.jsonl", 2, 3)
        file.add(*lines)
        file.close()
    kept = {"n1.2.part4.jsonl": b"...e", "n1.3.jsonl": b"ff", "n1.3.part2.jsonl": b"...g"}
    assert contents(tmp_path) == others | kept


@pytest.mark.parametrize("bytes_max", [0, 9])
@pytest.mark.parametrize("left", ["j.part2.journal", "j.part2.journal.gz"])
def test_a_start_does_not_take_the_name_of_earlier_parts(left, bytes_max, tmp_path):
    """A reader would take them for its continuation, compressed or not."""
    (tmp_path / left).write_bytes(b"x")
    (file := Lines(tmp_path / "j.journal", bytes_max, 0)).add(b"a")
    file.close()
    assert contents(tmp_path) == {left: b"x", "j.2.journal": b"a"}


def test_a_file_that_another_process_writes_is_not_removed(tmp_path):
    quiet, busy = Lines(tmp_path / "j", 2, 1), Lines(tmp_path / "j", 2, 1)
    quiet.add(b"a")
    busy.add(b"bb", b"cc", b"dd")
    quiet.add(b"e")
    assert contents(tmp_path) == {"j": b"ae", "j.2.part3": b"...dd"}


def test_steps_cannot_be_rotated():
    with pytest.raises(InputError, match="unset steps or rotate_bytes"):
        settings_of({"address": "[::1]:1", "cluster": "[::1]:1", "trace": "t", "steps": True, "rotate_bytes": 9}, {})


def rotated_run(folder, seed, faults):
    """Run with all parts kept, and return them."""

    async def copy_traces(cluster):
        await faults(cluster)
        await asyncio.sleep(3)
        for path in cluster._folder.glob("*.jsonl"):
            shutil.copy(path, folder)

    simulate(counting({}), seed=seed, faults=copy_traces, seconds=30, rotate_bytes=5000, rotate_files=0)
    return sorted(folder.glob("*.jsonl"))


def merged(folder, parts):
    join([(path.name, path) for path in parts], folder / "merged")
    return folder / "merged"


@pytest.fixture(scope="module")
def parts(tmp_path_factory):
    return rotated_run(tmp_path_factory.mktemp("parts"), 1, crashes(2, cuts=True))


def test_all_parts_give_the_trace_without_rotation():
    def events(trace):
        lines = [json.loads(line) for line in trace.splitlines()[1:] if line]
        return sorted(lines, key=lambda fields: fields["process"])

    runs = [
        simulate(counting({}), seed=2, faults=crashes(1), seconds=5, **settings).traces[0]
        for settings in ({}, {"rotate_bytes": 1000, "rotate_files": 0})
    ]
    assert events(runs[0]) == events(runs[1])


def test_a_part_that_is_named_twice_is_refused(parts, tmp_path):
    with pytest.raises(InputError, match="name each part once"):
        merged(tmp_path, [parts[0], parts[0]])


def test_parts_of_two_runs_are_refused_as_such(parts, tmp_path):
    """After another bootstrap, the logs have the same names again."""
    header, _, events = parts[0].read_text().partition("\n")
    (other := tmp_path / "other.jsonl").write_text(f"{json.dumps(json.loads(header) | {'run': 'other'})}\n{events}")
    with pytest.raises(InputError, match="from 2 different runs"):
        merged(tmp_path, [parts[0], other])


@pytest.mark.long
def test_any_selection_of_parts_is_accepted(parts, tmp_path):
    assert len(parts) > 10
    chance = Random(0)
    selections = [[part] for part in parts] + [chance.sample(parts, chance.randint(2, len(parts))) for _ in range(20)]
    for selection in selections:
        assert not check_file(merged(tmp_path, selection)).violations, [path.name for path in selection]
    assert not any(check_file(part).violations for part in parts)


@pytest.mark.long
def test_only_a_log_that_lacks_a_part_is_called_incomplete(tmp_path):
    """It may lack its first part, one in the middle, or its last ones."""

    async def no_faults(cluster):
        await cluster.ready()

    def notes(*without):
        result = check_file(merged(tmp_path, [path for path in parts if path.name not in without]))
        return [note for note in result.notes if "no end mark" not in note]  # the parts are copies of running logs

    parts = rotated_run(tmp_path, 0, no_faults)
    assert not notes()
    for without in (["1.jsonl"], ["1.part2.jsonl"], [path.name for path in parts if path.name.startswith("1.part")]):
        assert notes(*without)[0] == "The log of 1.1.1 is missing or incomplete."


@pytest.mark.parametrize("keeps_all", [True, False])
def test_a_missing_first_part_is_named(parts, tmp_path, keeps_all):
    """It is known to be lost if the node removes none."""
    second = max(path.name for path in parts if path.name.endswith(".part2.jsonl"))
    for path in parts:
        if path.name != second.replace(".part2", ""):
            text = path.read_text()
            (tmp_path / path.name).write_text(text if keeps_all else text.replace('"keeps_all":true,', ""))
    result = check_file(tmp_path)
    assert result.holds != keeps_all, result.verdict
    assert f"parts before {tmp_path / second} are missing" in " ".join([result.verdict, *result.notes])
    assert check_file(tmp_path, allow=["cut-off"]).holds


def test_a_trace_that_has_not_been_rotated_yet_is_not_called_incomplete(tmp_path):
    """Its only part is the first."""

    async def copy_trace(cluster):
        await asyncio.sleep(2)
        shutil.copy(cluster._folder / "1.jsonl", tmp_path)

    simulate(counting({}), nodes=1, faults=copy_trace, seconds=3, rotate_bytes=1 << 20)
    result = check_file(tmp_path / "1.jsonl")
    assert result.counts.deliveries
    assert not any("incomplete" in note for note in result.notes)


@pytest.mark.parametrize("is_blocked", [False, True])
def test_a_part_promises_a_next_one_only_when_there_is_more_to_write(is_blocked, tmp_path):
    """Otherwise an idle node would seem to have lost a part. The promise stays if the part cannot be created."""

    class Marked(Lines):
        def last_entry(self, *, is_continued):
            return b">" if is_continued else b"."

    (file := Marked(tmp_path / "j", 2, 0)).add(b"aa", b"bb")
    assert contents(tmp_path) == {"j": b"aa>", "j.part2": b"...bb"}
    if is_blocked:
        (tmp_path / "j.part3").touch()
        file.add(b"c")
    file.close()
    assert contents(tmp_path)["j.part2"] == (b"...bb>" if is_blocked else b"...bb.")


@pytest.mark.parametrize(("fault", "guarantee"), [("lost", "VirtualSynchrony"), ("swapped", "WeakTotalOrder")])
def test_a_violation_is_found_without_the_first_parts(fault, guarantee, tmp_path):
    async def crash_late(cluster):
        await asyncio.sleep(4)
        cluster.crash(3)

    left = [path for path in rotated_run(tmp_path, 0, crash_late) if "part" in path.name]
    lines = (path := tmp_path / "1.part3.jsonl").read_text().splitlines(keepends=True)
    first, other = ([n for n, line in enumerate(lines) if f'"sender":"{site}.' in line][3] for site in (2, 3))
    lines[first], lines[other] = ("", lines[other]) if fault == "lost" else (lines[other], lines[first])
    path.write_text("".join(lines))
    assert guarantee in {each.guarantee for each in check_file(merged(tmp_path, left)).violations}


def test_a_journal_is_replayed_from_its_parts(tmp_path):
    async def main(node):
        async with node.join("g") as group:
            total = 0
            for number in range(20):
                await group.abcast(number)
                total += (await anext(event async for event in group if isinstance(event, vsync.Message))).body
            return total

    first, second = tmp_path / "j.journal", tmp_path / "j.part2.journal"
    assert simulate(main, nodes=1, journal=first, rotate_bytes=500, rotate_files=0).results == {1: 190}
    (compressed := tmp_path / "j.part2.journal.gz").write_bytes(gzip.compress(second.read_bytes()))
    second.unlink()
    assert replay(main, first) == 190
    with pytest.raises(InputError, match="begin with the first part"):
        replay(main, compressed)
    compressed.unlink()
    with pytest.raises(InputError, match=r"j\.part2\.journal back"):
        replay(main, first)
