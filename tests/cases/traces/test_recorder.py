"""`vsync.Recorder` writes the log of a process of another system."""

from __future__ import annotations

import gzip
import subprocess
import sys
from pathlib import Path

import pytest

import vsync as package
from vsync.errors import InputError
from vsync.traces.format import open_trace
from vsync.traces.writer import TraceWriter


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_the_recorder_replaces_no_file_and_validates_each_event(vsync) -> None:
    """It replaces no file, and refuses a wrong event at the call."""
    with package.Recorder("logs/n1.jsonl") as log:
        log.install(1, ["n1"])
        log.multicast("n1-1")
        log.deliver("n1-1", sender="n1")
    assert vsync("check", "--merge", "logs") == 0
    with pytest.raises(InputError, match="cannot create the log"):
        package.Recorder("logs/n1.jsonl")
    with package.Recorder("logs/n2.jsonl") as log:
        with pytest.raises(InputError, match="at least 1"):
            log.install(0, ["n2"])
        log.deliver("n1-1")
    assert vsync("check", "--merge", "logs", "--complete") == 1
    assert "n2.jsonl:2, 20" in vsync.out


def recorded(process: str) -> bytes:
    with package.Recorder(f"{process}.jsonl", processes=[process]) as log:
        log.install(1, ["a", "b"])
    return Path(f"{process}.jsonl").read_bytes()


def test_the_crash_of_another_process_does_not_end_the_log() -> None:
    with package.Recorder("a.jsonl") as log:
        log.crash(process="b")
        assert "end of log" not in Path("a.jsonl").read_text()


def test_each_of_several_logs_in_a_file_is_merged_by_its_own_header(vsync) -> None:
    Path("all.jsonl").write_bytes(recorded("a") + recorded("b"))
    assert vsync("check", "--merge", "all.jsonl") == 0


def test_a_log_is_not_merged_with_its_compressed_copy(vsync) -> None:
    Path("a.jsonl.gz").write_bytes(gzip.compress(recorded("a")))
    assert vsync("check", "--merge", "a.jsonl", "a.jsonl.gz") == 2
    assert "leave it out" in vsync.err


def test_a_view_without_a_number_is_written_as_it_was_read() -> None:
    recorded("a")
    with open_trace("a.jsonl") as reader, TraceWriter("copy.jsonl", reader.header) as writer:
        (install,) = reader
        writer.write(install)
    with open_trace("copy.jsonl") as reader:
        assert list(reader) == [install]


def test_a_log_is_not_merged_with_itself_under_another_name(vsync) -> None:
    recorded("a")
    Path("latest.jsonl").symlink_to("a.jsonl")
    for files in ["."], ["a.jsonl", Path("a.jsonl").absolute()]:
        assert vsync("check", "--merge", *files) == 2
        assert "are the same file" in vsync.err


@pytest.mark.parametrize("options", [(), ("--merge",)])
def test_an_end_mark_in_upper_case_shows_that_no_multicast_is_missing(vsync, options) -> None:
    with package.Recorder("a.jsonl") as log:
        log.install(1, ["a", "b"])
        log.install(1, ["a", "b"], process="b")
        log.multicast("sent")
        log.deliver("invented")
    Path("a.jsonl").write_text(Path("a.jsonl").read_text().replace('"mark"', '"MARK"'))
    assert vsync("check", "a.jsonl", *options) == 1


def test_the_log_of_a_supervisor_may_declare_a_gap_of_a_process_that_has_crashed(vsync) -> None:
    """The order of the files does not matter."""
    with package.Recorder("a.jsonl") as log, package.Recorder("watch.jsonl") as supervisor:
        log.install(1, ["a"])
        supervisor.mark("gap", process="a")
        log.crash()
    for files in ("watch.jsonl", "a.jsonl"), ("a.jsonl", "watch.jsonl"):
        assert vsync("check", "--merge", *files, "--allow", "gaps") == 0


def test_a_suggested_check_allows_what_this_one_has_allowed(vsync) -> None:
    recorded("a")
    assert vsync("check", "a.jsonl", "--allow", "missing-logs") == 0
    assert "vsync check --all a.jsonl --allow missing-logs" in vsync.out


def test_a_signal_handler_may_record_while_it_interrupts_the_recorder() -> None:
    """It runs in the thread that holds the recorder's lock, and must not wait for that."""
    program = """
import signal, sys, vsync
for number in range(30):
    try:
        with vsync.Recorder(f"{number}.jsonl") as log:
            signal.signal(signal.SIGALRM, lambda *_: (log.crash(), sys.exit()))
            signal.setitimer(signal.ITIMER_REAL, 0.002)
            while True:
                log.mark("busy")
    except SystemExit:
        pass
"""
    subprocess.run([sys.executable, "-c", program], check=True, timeout=60)
    for number in range(30):
        with open_trace(f"{number}.jsonl") as reader:
            assert [*reader][-1].kind == "crash"


@pytest.mark.parametrize("stream", ["stdout", "stderr"])
def test_a_file_for_standard_output_keeps_what_its_log_has(stream: str) -> None:
    """With `>> ci.log`, /dev/stdout is a link to that log, which must not be replaced."""
    Path("ci.log").write_text("earlier\n")
    program = f"""
import pathlib, sys
from vsync.traces.format import Header
from vsync.traces.writer import TraceWriter
from vsync.files.whole_files import write_whole
write_whole(pathlib.Path("/dev/{stream}"), "report ")
with TraceWriter("/dev/{stream}", Header()):
    pass
print("later", file=sys.{stream})
"""
    with open("ci.log", "ab") as log:
        subprocess.run([sys.executable, "-c", program], check=True, **{stream: log})
    earlier, report, trace, later = Path("ci.log").read_text().split()
    assert (earlier, report, later) == ("earlier", "report", "later")
    assert "vsync-trace" in trace
