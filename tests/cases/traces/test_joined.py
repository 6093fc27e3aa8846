"""`vsync check --merge`: the logs of several nodes are one trace."""

import gzip
import json
import os
import re
import threading
from collections.abc import Sequence
from itertools import permutations
from pathlib import Path

import pytest

from support import effort
from support.command_line import CommandLine
from support.short_logs import trace
from vsync.check.checker import check_file
from vsync.check.statuses import Status
from vsync.errors import InputError
from vsync.files.locate import traces_directory
from vsync.traces.format import open_trace
from vsync.traces.joined import join

HEADER = {"format": "vsync-trace", "version": 1}
WHOLE = traces_directory() / "good" / "service" / "virtual_synchrony.jsonl"


def logs(folder: Path, path: Path = WHOLE, **header: object) -> list[Path]:
    """Writes a log for each process of a trace, each with a header."""
    events = [json.loads(line) for line in path.read_text(encoding="utf-8").splitlines()[1:]]
    written = []
    for name in sorted({event["process"] for event in events}):
        lines = [HEADER | header, *(event for event in events if event["process"] == name)]
        written.append(folder / f"{name}.jsonl")
        written[-1].write_text("".join(json.dumps(line) + "\n" for line in lines), encoding="utf-8")
    return written


def joined(files: Sequence[Path], target: Path) -> Path:
    join([(path.name, path) for path in files], target)
    return target


@pytest.mark.parametrize(
    "path", effort.one_in(6, sorted((traces_directory() / "bad").rglob("*.jsonl"))), ids=lambda path: path.stem
)
def test_the_logs_of_the_nodes_get_the_verdict_of_the_whole_trace(tmp_path: Path, path: Path) -> None:
    """In whichever order the files are named, they break the same guarantees as the trace that they come from."""
    broken = {name for _, name in check_file(path).first_events}
    header = json.loads(path.read_text(encoding="utf-8").splitlines()[0])
    is_whole = bool(header.get("complete") or header.get("marks_end"))
    files = logs(tmp_path, path, promises=header.get("promises"))
    for order in list(permutations(files))[:24:5]:
        assert {
            name for _, name in check_file(joined(order, tmp_path / "all"), complete=is_whole).first_events
        } == broken


def test_lines_count_through_all_files(tmp_path: Path) -> None:
    """Each line of the trace has the number that it has in all files one after the other."""
    files = logs(tmp_path)
    lines = [line for path in files for line in path.read_text(encoding="utf-8").splitlines()]
    with open_trace(joined(files, tmp_path / "all")) as reader:
        for event in reader:
            assert json.loads(lines[event.line - 1])["process"] == event.process


def test_logs_of_one_run_are_checked_as_one_trace(vsync: CommandLine, tmp_path: Path) -> None:
    """The logs of one run in a folder are merged, with or without `--merge`."""
    files = [str(path) for path in logs(tmp_path, run="monday")]
    ended = vsync("check", *files)
    assert ended == 0
    assert "3 logs of one run (monday)" in vsync.out
    ended = vsync("check", "--merge", *files)
    assert ended == 0, vsync.out
    assert "3 logs of one run: holds" in vsync.out


def test_a_log_may_be_packed_or_stop_in_mid_line(vsync: CommandLine, tmp_path: Path) -> None:
    """A log may be compressed with gzip, and its node may have crashed while it wrote the last line."""
    first, second, third = logs(tmp_path)
    packed = tmp_path / "packed.jsonl.gz"
    packed.write_bytes(gzip.compress(first.read_bytes()))
    second.write_bytes(second.read_bytes() + b'{"event": "deli')
    ended = vsync("check", "--merge", "--allow", "cut-off", str(packed), str(second), str(third))
    assert ended == 0, vsync.out
    assert f"the last line of {second} is cut off" in vsync.out


def cut_off(path: str) -> Path:
    """Appends the beginning of an event to a log."""
    Path(path).write_bytes(Path(path).read_bytes() + b'{"event": "ins')
    return Path(path)


@pytest.mark.parametrize("complete", [(), ("--complete",)])
@pytest.mark.parametrize("sender", [None, "q"])
@pytest.mark.parametrize("members", ["p", "pq"])
@pytest.mark.parametrize("other", ["q", "r x", "declared"])
def test_a_log_may_end_before_the_first_event_of_a_process(
    vsync: CommandLine, tmp_path: Path, other: str, members: str, sender: str | None, complete: tuple[str, ...]
) -> None:
    """The logs are then not complete, and what that process has multicast is not reported; nor in the written trace."""
    first, second = Path(trace(f"p 1:{members} !a a", str(tmp_path / "p.jsonl"))), str(tmp_path / "q.jsonl")
    delivery = {"event": "deliver", "process": "p", "message": "b", "sender": sender}
    first.write_text(first.read_text() + json.dumps(delivery) + "\n")
    log = trace("q", second, incomplete=True) if other == "declared" else cut_off(trace(other, second))
    allowed = ("--allow", "cut-off", "--allow", "missing-logs")
    assert vsync("check", "--merge", *complete, *allowed, first, log, "-o", tmp_path / "all.jsonl") == 0, vsync.out
    assert vsync("check", *complete, *allowed, tmp_path / "all.jsonl") == 0
    assert "missing or incomplete" in vsync.out
    assert "The log of  is" not in vsync.out


def test_a_part_that_is_cut_off_in_its_first_event_leaves_a_gap(tmp_path: Path) -> None:
    """The gap is in the logs of the processes that the earlier parts show."""

    def part(logs: str, number: int) -> str:
        configuration = {"rotated": {"log": "p", "part": number}}
        return trace(logs, str(tmp_path / f"p{number}.jsonl"), incomplete=True, configuration=configuration)

    other = Path(trace("q 1:pq !a a 2:pq", str(tmp_path / "q.jsonl")))
    files = [Path(part("p 1:pq", 1)), cut_off(part("p", 2)), Path(part("p 2:pq", 3)), other]
    assert check_file(joined(files, tmp_path / "all")).accepted


def test_the_whole_trace_of_a_private_log_is_private(vsync: CommandLine, tmp_path: Path) -> None:
    """A log with steps has the bodies of messages."""
    files = logs(tmp_path)
    files[-1].chmod(0o600)
    assert vsync("check", "--merge", *files, "-o", tmp_path / "all.jsonl") == 0
    assert (tmp_path / "all.jsonl").stat().st_mode & 0o777 == 0o600


def test_the_whole_trace_can_be_written(vsync: CommandLine, tmp_path: Path) -> None:
    """With `-o`, other commands can read the trace; a log is never overwritten."""
    files = [str(path) for path in logs(tmp_path)]
    assert vsync("check", "--merge", *files, "-o", str(tmp_path / "all.jsonl")) == 0
    assert vsync("check", str(tmp_path / "all.jsonl")) == 0
    before = Path(files[0]).read_bytes()
    assert vsync("check", "--merge", *files, "-o", files[0]) == 2
    assert Path(files[0]).read_bytes() == before


def test_a_node_may_have_a_configuration_of_its_own(tmp_path: Path) -> None:
    """Whatever keys the configuration of a node has, its log is no trace made of several."""
    files = logs(tmp_path, configuration={"joined": 1, "logs": 3})
    assert check_file(joined(files, tmp_path / "all")).accepted
    with pytest.raises(InputError, match="this is a merged trace"):
        joined([tmp_path / "all", files[0]], tmp_path / "again")


def test_logs_of_several_runs_are_refused(tmp_path: Path) -> None:
    """Headers that name different runs do not belong to one trace."""
    one, two = tmp_path / "one", tmp_path / "two"
    one.mkdir()
    two.mkdir()
    with pytest.raises(InputError, match="the logs are from 2 different runs"):
        joined([*logs(one, run="monday"), *logs(two, run="tuesday")], tmp_path / "all")


def test_only_what_all_nodes_claim_is_checked(tmp_path: Path) -> None:
    """The trace claims the guarantees that each header claims, and its processes are those of all headers."""
    files = logs(tmp_path, guarantees=["FIFO", "Causal"], processes=["alpha", "beta", "gamma"])
    text = files[1].read_text(encoding="utf-8").replace('"FIFO", ', "")
    files[1].write_text(text, encoding="utf-8")
    with open_trace(joined(files, tmp_path / "all")) as reader:
        assert reader.header.guarantees == ("Causal",)
        assert reader.header.processes == ("alpha", "beta", "gamma")


def test_a_wrong_line_is_named_with_its_own_file(vsync: CommandLine, tmp_path: Path) -> None:
    """What is refused is reported with the file and the line in it, not with the line of the whole trace."""
    files = logs(tmp_path)
    files[1].write_text(files[1].read_text(encoding="utf-8") + '{"event": "deliver", "process": "beta"}\n')
    assert vsync("check", "--merge", *files) == 2
    assert re.search(r"beta\.jsonl: line 6: .message. is missing", vsync.err)


def test_the_trace_of_several_logs_is_no_log(vsync: CommandLine, tmp_path: Path) -> None:
    """If the whole trace was written beside the logs, it is not taken for another one."""
    files = logs(tmp_path)
    assert vsync("check", "--merge", *files, "-o", tmp_path / "whole.jsonl") == 0
    assert vsync("check", "--merge", tmp_path) == 2
    assert "whole.jsonl: this is a merged trace" in vsync.err


@pytest.mark.skipif(not hasattr(os, "mkfifo"), reason="there are no named pipes")
@pytest.mark.parametrize("merge", [(), ("--merge",)])
def test_a_log_may_come_through_a_pipe(vsync: CommandLine, tmp_path: Path, merge: tuple[str, ...]) -> None:
    """A trace is read once, so that it may come from another program."""
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    writer = threading.Thread(target=lambda: pipe.write_bytes(WHOLE.read_bytes()))
    writer.start()
    assert vsync("check", *merge, pipe) == 0
    writer.join()
    assert "13 events" in vsync.out


def test_a_message_that_came_late_is_not_lost(tmp_path: Path) -> None:
    """A system that delivers messages in the next view may leave SendingViewDelivery out, and keeps Atomicity."""
    view = [{"id": number, "members": ["a"]} for number in (1, 2)]
    lines: list[dict[str, object]] = [
        HEADER | {"guarantees": ["Atomicity"]},
        {"event": "install", "process": "a", "view": view[0]},
        {"event": "multicast", "process": "a", "message": "m"},
        {"event": "install", "process": "a", "view": view[1]},
        {"event": "deliver", "process": "a", "message": "m"},
    ]
    path = tmp_path / "late.jsonl"
    path.write_text("".join(json.dumps(line) + "\n" for line in lines), encoding="utf-8")
    assert check_file(path).with_status(Status.HELD) == ("Atomicity",)
    path.write_text("".join(json.dumps(line) + "\n" for line in lines[:-1]), encoding="utf-8")
    assert not check_file(path, ["Atomicity"]).with_status(Status.HELD)
