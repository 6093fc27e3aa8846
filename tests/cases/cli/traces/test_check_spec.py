"""`vsync check --spec` on what nodes have written: it checks all of a folder, and says what its verdict covers."""

from __future__ import annotations

import gzip
import json
import shutil
from pathlib import Path

import pytest

import vsync
from vsync import tools
from vsync.check.many_files import open_files
from vsync.cli import main
from vsync.files.locate import traces_directory
from vsync.modelcheck.validation import pieces
from vsync.modelcheck.validation.node_steps import as_one_run, may_depend_on
from vsync.modelcheck.validation.recorded.writing import site_of_line
from vsync.testing import simulate
from vsync.testing.local import free_addresses
from vsync_dev.bench.long_run import long_run

pytestmark = [pytest.mark.java, pytest.mark.sockets]

WITHOUT_STEPS = """{"format": "vsync-trace", "version": 1}
{"event": "install", "process": "p", "view": {"id": 1, "members": ["p"]}}
"""


async def shop(node: vsync.Node) -> None:
    service = tools.Service(node, "shop")
    stock = tools.Map(service, "stock", int)
    tools.Recovery(service)
    async with service:
        await stock.put("apples", 1)


@pytest.fixture
def logs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The folder of a real node that has made one logged put."""
    monkeypatch.chdir(tmp_path)
    Path("logs").mkdir()
    (address,) = free_addresses(1)
    vsync.run(shop, address=address, cluster=[address], directory="data", new=True, trace="logs/n.jsonl", steps=True)
    return Path("logs")


@pytest.mark.parametrize("piece", [pieces.PIECE_LINES_MAX, pytest.param(3, marks=pytest.mark.long)])
def test_all_steps_of_a_folder_are_checked_and_counted(logs: Path, piece: int, capsys, monkeypatch) -> None:
    """Those in `*.steps` too, under one verdict."""
    monkeypatch.setattr(pieces, "PIECE_LINES_MAX", piece)
    if piece == 3:
        (logs / "n.jsonl").write_text(WITHOUT_STEPS)
    steps = sum("action" in json.loads(line) for file in logs.iterdir() for line in file.read_text().splitlines())
    assert main(["check", "--spec", "logs"]) == 0
    report = capsys.readouterr().out
    assert report.startswith(f"{logs / 'n.jsonl'}: holds")
    accepted, _, absent = report.partition("Not recorded:")
    assert f"TLC accepts {steps} steps" in accepted
    assert all(module in accepted for module in ("TraceDurability", "TraceLifecycle", "TraceWatermarks"))
    assert "TLC warns" not in report
    assert "links" in absent
    assert "logged services" not in absent


@pytest.mark.long
def test_each_entry_of_a_folder_that_holds_says_so(logs: Path, capsys) -> None:
    """Scripts ask each `judgement` whether it `holds`, also that of the files `*.steps`, which have no events."""
    (logs / "n.jsonl").write_text(WITHOUT_STEPS)
    assert main(["check", "--spec", "logs", "--prefix", "3", "--json"]) == 0
    assert [each["judgement"]["holds"] for each in json.loads(capsys.readouterr().out)["files"]] == [True, True]


@pytest.mark.long
def test_a_changed_step_of_a_node_fails_its_folder(logs: Path, capsys) -> None:
    """The report names its file and line. That another log ends early is no excuse for a wrong variable."""
    (logs / "n.jsonl").write_text(WITHOUT_STEPS)
    file = logs / "n.jsonl.steps"
    lines = [json.loads(line) for line in file.read_text().splitlines()]
    place = max(n for n, line in enumerate(lines) if line.get("action") == "Durability!Raise")
    lines[place]["variables"]["log"]["updates"] += 1
    file.write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    (logs / "killed.steps").write_text(f"{json.dumps(lines[0])}\n")
    assert main(["check", "--spec", "logs"]) == 1
    assert f"{file}:{place + 1}" in capsys.readouterr().out


@pytest.mark.long
def test_steps_that_cannot_be_checked_are_named_and_fail_nothing(tmp_path: Path, capsys) -> None:
    """Those of the lifecycle need the file of another node, which is missing. The trace beside them has no steps."""
    simulate(shop, nodes=2, directories=True, seconds=5, record=str(tmp_path / "all"))
    (tmp_path / "some").mkdir()
    shutil.copy(max((tmp_path / "all").rglob("*.steps")), tmp_path / "some")
    (tmp_path / "some" / "n.jsonl").write_text(WITHOUT_STEPS)
    assert main(["check", "--spec", str(tmp_path / "some")]) == 0
    report = " ".join(capsys.readouterr().out.split())
    assert "Not checked: the lifecycle steps of 1 file *.steps" in report
    assert "TraceWatermarks" in report
    assert "a log of node 1 is missing" in report
    assert "has no protocol steps. To record them" in report


@pytest.mark.long
def test_ctrl_c_says_how_many_steps_were_accepted(tmp_path: Path, capsys, monkeypatch) -> None:
    """It comes after the first piece of a prefix. That has lines of both logs, although the file begins with one."""
    (tmp_path / "run.jsonl").write_bytes(long_run(2, nodes=2))
    run = pieces.Replayer.run

    def interrupted(replayer, batch, **options):
        if batch[0].start:
            raise KeyboardInterrupt
        return run(replayer, batch, **options)

    monkeypatch.setattr(pieces.Replayer, "run", interrupted)
    monkeypatch.setattr(pieces, "PIECE_LINES_MAX", 6)
    assert main(["check", "--spec", "--prefix", "60", str(tmp_path)]) == 2
    assert "TLC had accepted 6 of 5" in capsys.readouterr().err


def test_a_folder_that_was_carried_over_has_the_same_logs(logs: Path) -> None:
    """Of a file and its compressed copy, the longer one counts. What macOS adds to an archive does not."""
    trace, steps = logs / "n.jsonl", logs / "n.jsonl.steps"
    (logs / "n.jsonl.gz").write_bytes(gzip.compress(trace.read_bytes()))
    (logs / "n.jsonl.steps.gz").write_bytes(gzip.compress(steps.read_bytes().replace(b"\n", b"\r\n")))
    steps.write_bytes(steps.read_bytes()[:-200])
    shutil.copy(steps, logs / "n copy.jsonl.steps")
    (logs / "._n.jsonl").write_bytes(b"\x00\x05\x16\x07")
    (logs / "other.jsonl").write_text(WITHOUT_STEPS)
    (logs / "other.jsonl.gz").write_bytes(gzip.compress(WITHOUT_STEPS.replace('"p"', '"q"').encode()))
    with open_files(["logs"], with_steps=True) as files:
        assert [path.name for _, path in files] == ["n.jsonl", "n.jsonl.steps.gz", "other.jsonl", "other.jsonl.gz"]


@pytest.mark.long
@pytest.mark.parametrize(
    ("kept", "cause", "reason"),
    [
        (0, "missing-logs", "the log of 2.1 is missing"),
        (60, "cut-off", "beyond the end of 2.1.jsonl"),
    ],
)
def test_the_steps_before_a_log_is_lacking_are_credited(kept, cause, reason, tmp_path, monkeypatch, capsys) -> None:
    """The run is undecided, and the option that the report names accepts those steps."""
    monkeypatch.chdir(tmp_path)
    header, found, *lines = (json.loads(line) for line in long_run(4, nodes=2).splitlines() if line)
    for site, count in ("1.1", None), ("2.1", kept):
        first = header | {"configuration": {"site": site}, "marks_end": True}
        if own := [line for line in lines if site_of_line(line) == site][:count]:
            Path(f"{site}.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in [first, found, *own]))
    assert main(["check", "--spec", "."]) == 2
    report = " ".join(capsys.readouterr().out.split())
    assert all(words in report for words in ("TLC accepts", "TLC cannot check", reason, f"--allow {cause}."))
    assert "does not allow" not in report
    assert main(["check", "--spec", ".", "--allow", cause]) == 0
    assert reason in capsys.readouterr().out


def test_a_killed_node_excuses_only_the_steps_that_take_its_packets() -> None:
    """Its log has no end mark. Any other forbidden step after that is a violation, and not undecided."""
    assert may_depend_on({"action": "Flush!Receive", "arguments": {"q": "2.1"}}, "2.1")
    assert not may_depend_on({"action": "Flush!Receive", "arguments": {"q": "2.2"}}, "2.1")
    assert not may_depend_on({"event": "deliver", "process": "1.1.1"}, "2.1")
    assert not may_depend_on({"action": "Durability!Acknowledge", "arguments": {}}, "")


def test_a_node_that_has_recorded_no_steps_is_named() -> None:
    """Its events have no clocks, so they cannot be put between the steps of the others."""
    lines = [{"action": "SiteViews!Crash", "site": "1.1", "clock": 1}, {"event": "crash", "process": "3.1.1"}]
    with pytest.raises(vsync.InputError, match=r"the log of 3\.1\.1 has no clocks: record steps at all nodes"):
        as_one_run(list(enumerate(lines)))


@pytest.mark.java
def test_an_invalid_step_is_named_by_its_line_in_the_file(vsync, tmp_path):
    """Its place in the run differs if the file has blank lines, or is sorted by the clocks of nodes."""
    header, *lines = (traces_directory() / "good/cbcast/join_leave_crash.jsonl").read_text().splitlines()
    place = next(place for place, line in enumerate(lines) if "Cbcast!Multicast" in line)
    lines[place] = lines[place].replace('"current":', '"current":"x","was":')
    (tmp_path / "run.jsonl").write_text("\n".join([header, "", *lines, ""]))
    assert vsync("check", "--spec", "--json", tmp_path / "run.jsonl") == 2
    assert f"line {place + 3} is not a valid step" in vsync.json["files"][0]["error"]


def test_a_missing_log_does_not_hide_an_invalid_step(vsync, tmp_path):
    """It excuses the steps of the lifecycle, and no others."""
    simulate(shop, nodes=2, directories=True, seconds=5, record=str(tmp_path / "all"))
    steps = max((tmp_path / "all").rglob("*.steps")).read_text()
    (tmp_path / "some").mkdir()
    (tmp_path / "some/n.jsonl.steps").write_text(steps.replace("Watermarks!Enter", "Durability!Enter"))
    (tmp_path / "some/n.jsonl").write_text(WITHOUT_STEPS)
    assert vsync("check", "--spec", "--json", tmp_path / "some") == 2
    assert "is not a step of Durability" in vsync.json["files"][-1]["error"]
