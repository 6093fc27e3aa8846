"""The recordings of nodes are repeated exactly, and `vsync replay` exits with 0 only if all of them is there."""

import asyncio
import gzip
import io
import json
import os
import shutil
from pathlib import Path

import pytest

from support.command_line import HEADER
from vsync.errors import InputError
from vsync.messages import JoinRequest, StateBlock
from vsync.node.site.recording_format import FIRST_LINE, FRAME_BYTES_MAX, Entry, framed, read
from vsync.node.site.replay import ClusterReplay
from vsync.node.storage.append_file import _append
from vsync.protocols.flush import FlushMachine
from vsync.testing import simulate
from vsync.traces.calls import HAND_OVER
from vsync.traces.format import open_trace
from vsync.types import Address


async def main(node) -> None:
    async with node.join("chat") as group:
        for number in range(12):
            await (group.abcast if number % 2 else group.cbcast)(number)
            await asyncio.sleep(0.5)


async def crash_and_restart(cluster) -> None:
    cluster.skew_clock(1, 3600)
    await cluster.ready()
    await asyncio.sleep(0.6)
    cluster.crash(3)
    await asyncio.sleep(2)
    cluster.start(3)


@pytest.fixture(scope="module")
def recorded(tmp_path_factory):
    folder = tmp_path_factory.mktemp("recorded")
    return folder, simulate(main, seed=1, faults=crash_and_restart, seconds=5, record=folder).traces[0]


@pytest.fixture
def logs(recorded, tmp_path) -> Path:
    return shutil.copytree(recorded[0], tmp_path / "logs")


def events(trace: bytes) -> list[dict]:
    lines = map(json.loads, filter(None, trace.splitlines()))
    return [line for line in lines if line.get("event") not in (None, "crash") and line.get("label") != "end of log"]


def rewrite(path: Path, change) -> None:
    start, entries = read(path)
    path.write_bytes(FIRST_LINE + b"".join(map(framed, [start, *change([*entries])])))


def test_the_replay_has_the_events_of_the_run_in_causal_order(vsync, recorded, logs, tmp_path) -> None:
    """Although the clock of one host was an hour ahead."""
    trace = tmp_path / "run.jsonl"
    assert vsync("replay", logs, "-o", trace) == 0
    assert "of 3 nodes" in vsync.out
    derived, sent = events(trace.read_bytes()), set()
    assert sorted(derived, key=lambda e: e["process"]) == sorted(events(recorded[1]), key=lambda e: e["process"])
    for event in derived:
        sent |= {event["message"]} if event["event"] == "multicast" else set()
        assert event["event"] != "deliver" or event["message"] in sent
    assert vsync("check", trace) == 0


@pytest.mark.long
def test_the_setting_steps_writes_what_a_replay_derives(vsync, tmp_path) -> None:
    """With leases, and a view that the stored votes of two crashed nodes decide."""

    async def two_crash(cluster) -> None:
        await cluster.ready()
        await asyncio.sleep(0.3)
        cluster.crash(2, 3)
        cluster.start(2, 3)

    logs, derived = tmp_path / "logs", tmp_path / "run.jsonl"
    run = simulate(main, seed=1, faults=two_crash, seconds=2.5, directories=True, steps=True, record=logs)
    assert vsync("replay", logs, "--actions", "--bodies", "-o", derived) == 0
    ours, theirs = (
        sorted(
            json.dumps(line | {"payload": None}, sort_keys=True)  # only --bodies gives an event its payload
            for line in map(json.loads, filter(None, text.splitlines()[1:]))
            if "clock" in line and line.get("action") not in HAND_OVER  # these pass no site
        )
        for text in (derived.read_bytes(), run.traces[0])
    )
    assert ours == theirs
    assert all(name in "".join(ours) for name in ("SiteViews!Testify", "Lease!Grant", "Flush!", '"deliver"'))


def test_a_recording_is_private_and_says_why(logs) -> None:
    """It has the bodies of messages."""
    path = logs / "site-1.1.recording"
    assert "message bodies" in json.loads(path.read_bytes().split(b"\n")[0])["contains"]
    assert os.name == "nt" or path.stat().st_mode & 0o777 == 0o600
    assert len([*logs.glob("*.steps")]) == 4


def test_stepping_stopping_and_drawing(vsync, logs, tmp_path) -> None:
    """The derived trace has no inputs, so it is only stepped through."""
    trace, page = tmp_path / "run.jsonl", tmp_path / "run.html"
    assert vsync("replay", logs, "--step", "--variables", "--until", "installs", "-o", trace, "--page", page) == 0
    assert "Flush!" in vsync.out
    assert page.exists()
    for wrong in logs, logs / "site-1.1.recording":
        assert vsync("check", wrong) == 2
        assert f"vsync replay {f'{logs} ' if wrong == logs else ''}-o" in " ".join((vsync.out + vsync.err).split())
    assert vsync("replay", logs, "--until", "dances") == 2
    assert vsync("replay", trace) == 2
    assert vsync.out == ""
    assert vsync("replay", trace, "--step") == 2
    assert "installs view 1" in vsync.out


def test_a_departure_has_no_time_of_day_from_a_simulated_clock(vsync, logs, monkeypatch) -> None:
    """That holds although no earlier step is told. And nobody who has given --actions is advised to give it."""
    monkeypatch.setattr(FlushMachine, "has_readies", FlushMachine.has_flushes)
    assert vsync("replay", logs, "--actions") == 1
    assert "UTC)" not in vsync.out
    assert "--actions" not in vsync.out


def test_changed_code_departs_in_the_flush(vsync, logs, monkeypatch) -> None:
    """The planted bug installs a view without waiting for Ready."""
    monkeypatch.setattr(FlushMachine, "has_readies", FlushMachine.has_flushes)
    assert vsync("replay", logs, "--actions") == 1
    assert "installs view 4" in vsync.out


@pytest.mark.parametrize(
    ("lose", "cause"),
    [
        (Path.unlink, "no log of site 2.1"),
        (lambda path: path.write_bytes(path.read_bytes()[:-2]), "is cut off in"),
        (lambda path: rewrite(path, lambda entries: entries[:50]), "received more"),
        (lambda path: rewrite(path, lambda entries: []), "before its first input"),
    ],
)
def test_incomplete_input_is_undecided(vsync, logs, lose, cause) -> None:
    """Unless the user allows it, or asks for one other node. The derived trace does not pass for complete."""
    lose(logs / "site-2.1.recording")
    assert vsync("replay", logs) == 2
    assert cause in " ".join(vsync.out.split())
    trace, allowed = logs / "run.jsonl", "missing-logs" if lose is Path.unlink else "cut-off"
    assert vsync("replay", logs, "--allow", allowed, "-o", trace) == 0
    assert vsync("check", trace) == 2
    assert vsync("replay", logs / "site-1.1.recording") == 0


@pytest.mark.parametrize("size", [0, 20, 120])
def test_a_recording_that_is_cut_off_in_its_header_can_be_allowed(vsync, logs, size) -> None:
    """It names no site, so that site also lacks a log. Alone, it has nothing to replay."""
    path, trace = logs / "site-2.1.recording", logs / "run.jsonl"
    path.write_bytes(path.read_bytes()[:size])
    allowed = "--allow", "cut-off", "--allow", "missing-logs"
    assert vsync("replay", logs, "--allow", "missing-logs") == 2
    assert vsync("replay", logs, *allowed, "-o", trace) == 0
    assert vsync("check", trace, "--allow", "missing-logs") == 2
    assert vsync("check", trace, *allowed) == 0
    assert vsync("replay", path, *allowed) == 2


def test_a_trace_that_is_cut_off_is_undecided(vsync, tmp_path) -> None:
    """Allowing another cause does not change that."""
    trace = tmp_path / "run.jsonl"
    assert vsync("simulate", "--seed", "7", "-o", trace) == 0
    trace.write_bytes(b"".join(trace.read_bytes().splitlines(keepends=True)[:20])[:-2])
    assert vsync("replay", trace, "--allow", "missing-logs") == 2
    assert vsync("replay", trace, "--allow", "cut-off") == 0


def test_no_damage_goes_unnoticed(logs) -> None:
    """A flipped bit anywhere is an error, and so is a copy that was saved as text."""
    rewrite(path := logs / "site-1.1.recording", lambda entries: entries[:5])
    data = path.read_bytes()
    flipped = [data[:at] + bytes([data[at] ^ 64]) + data[at + 1 :] for at in range(len(data))]
    for damaged in *flipped, b"", b"\xef\xbb\xbf" + data, data.replace(b"\n", b"\r\n"), data + b"\n", data + bytes(8):
        path.write_bytes(damaged)
        with pytest.raises(InputError):
            list(read(path)[1])
    path.write_bytes(data + (FRAME_BYTES_MAX + 1).to_bytes(4) + bytes(4))
    with pytest.raises(InputError, match="the limit is"):
        list(read(path)[1])
    with pytest.raises(InputError, match="same site"):
        ClusterReplay([logs / "site-2.1.recording"] * 2)


def test_the_arguments_of_rare_inputs_are_read_back(logs) -> None:
    """Short runs have neither a request to join from a restarted node, nor a state in a bulk channel."""
    site, process, group = Address.of_site(2), Address.parse("2.1.1"), Address.parse("g1.1.1")
    block = StateBlock(group=group, view=1, joiner=process, number=1, total=2, origin=0, data=b"state")
    entries = [
        Entry(1, "site.received", (), {"source": site, "payload": JoinRequest(), "now_ms": 5}, 0),
        Entry(2, "site.bulk_received", (), {"block": block}, 0),
    ]
    rewrite(path := logs / "site-1.1.recording", lambda _: entries)
    assert list(read(path)[1]) == entries


def test_a_compressed_recording_is_read(vsync, logs) -> None:
    """One that is cut off is replayed up to there. A damaged one leaves no half of a trace."""
    path, trace = logs / "site-2.1.recording", logs / "run.jsonl"
    (packed := logs / "site-2.1.recording.gz").write_bytes(gzip.compress(path.read_bytes()))
    path.unlink()
    assert vsync("replay", logs) == 0
    data = packed.read_bytes()
    packed.write_bytes(data[:-4])
    assert vsync("replay", logs) == 2
    assert vsync("replay", logs, "--allow", "cut-off") == 0
    packed.write_bytes(data[:-100] + bytes(100 * [255]))
    assert vsync("replay", logs, "-o", trace) == 2
    assert not trace.exists()


@pytest.mark.parametrize("room", range(16))
def test_a_full_disk_keeps_the_whole_lines_and_shows(tmp_path, room) -> None:
    """Wherever it fills up, also exactly between two lines."""

    class Small(io.FileIO):
        def write(self, data):
            if not (left := len(HEADER) + room - self.tell()):
                raise OSError("full")
            return super().write(data[:left])

    with Small(path := tmp_path / "trace.jsonl", "w") as file:
        _append(file, [HEADER.encode()])
        with pytest.raises(OSError, match="full"):
            _append(file, [b'{"a":1}\n', b'{"b":2}\n'])
    with open_trace(path) as reader:
        assert ([line for _, line in reader.objects()], reader.truncated) == ([{"a": 1}][: room // 8], True)


@pytest.mark.long
@pytest.mark.java
def test_tlc_follows_the_derived_steps(vsync, logs, tmp_path) -> None:
    """Up to the view that follows the crash."""
    assert vsync("replay", logs, "--actions", "--until", "installs view 4", "-o", tmp_path / "run.jsonl") == 0
    assert vsync("check", "--spec", tmp_path / "run.jsonl") == 0
    assert "only with --bodies" in vsync.out


@pytest.mark.parametrize("lost_bytes", [0, 3])
def test_a_recording_may_end_in_zeros(vsync, logs, lost_bytes) -> None:
    """A power failure can leave them in place of the last writes. Before further data, they are damage."""
    path = logs / "site-3.1.recording"
    path.write_bytes(path.read_bytes()[: -lost_bytes or None] + bytes(4096))
    assert vsync("replay", path) == 2
    assert vsync("replay", path, "--allow", "cut-off") == 0
    path.write_bytes(path.read_bytes() + b"x")
    assert vsync("replay", path, "--allow", "cut-off") == 2
