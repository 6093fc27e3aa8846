"""`vsync check` exits with 0 only if it used all input, and reads client histories."""

import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from support.command_line import HEADER, CommandLine, written
from vsync.check import check_file
from vsync.check.histories.jepsen.operations import read_jepsen
from vsync.check.histories.values import same
from vsync.testing import History


def install(process: str, members: str) -> str:
    """Return the line with which a process installs view 1."""
    return json.dumps({"event": "install", "process": process, "view": {"id": 1, "members": [*members]}}) + "\n"


@pytest.mark.parametrize(
    ("cause", "text"),
    [
        ("cut-off", '{"event":"ins'),
        ("gaps", '{"event":"mark","process":"a","label":"gap"}\n'),
        ("unknown-events", '{"event":"suspect","process":"a"}\n'),
        ("missing-logs", install("a", "ab").replace("1", "2")),
    ],
)
def test_unused_input_must_be_allowed(vsync: CommandLine, tmp_path: Path, cause: str, text: str) -> None:
    """Each cause leaves the trace undecided, also in the JUnit report and for Python."""
    path = written(tmp_path / "a.jsonl", HEADER, install("a", "a"), text)
    assert vsync("check", path, "--json", "--junit", tmp_path / "out.xml") == 2
    assert [*vsync.json["files"][0]["unused"]] == [cause]
    assert f"--allow {cause}" in (tmp_path / "out.xml").read_text(encoding="utf-8")
    assert vsync("check", path, "--allow", cause) == 0
    result = check_file(path)
    assert [*result.unused] == [cause]
    assert "undecided" in result._repr_html_().partition("<table>")[0]


def test_a_later_release_may_add_events(vsync: CommandLine, tmp_path: Path) -> None:
    """Its unknown events need no permission."""
    header = '{"format":"vsync-trace","version":1,"release":"99.0.0"}\n'
    path = written(tmp_path / "a.jsonl", header, install("a", "a"), '{"event":"suspect","process":"a"}\n')
    assert vsync("check", path) == 0
    assert vsync("check", "--merge", path) == 0


@pytest.mark.parametrize(("members", "code"), [("ab", 0), ("abc", 1)])
def test_a_folder_is_checked_together(vsync: CommandLine, tmp_path: Path, members: str, code: int) -> None:
    """Only both logs together show whether the processes agree on the view."""
    written(tmp_path / "a.jsonl", HEADER, install("a", "ab"))
    written(tmp_path / "b.jsonl", HEADER, install("b", members))
    assert vsync("check", tmp_path) == code
    for name in "ab":
        (tmp_path / name).mkdir()
        (tmp_path / f"{name}.jsonl").rename(tmp_path / name / "trace.jsonl")
    assert vsync("check", tmp_path) == code


def test_rotated_logs_are_checked_together(vsync: CommandLine, tmp_path: Path) -> None:
    """That they may lack their beginning does not excuse a missing node."""

    def part(process: str, number: int, *lines: str) -> None:
        rotated = {"run": "r", "incomplete": True, "configuration": {"rotated": {"log": process, "part": number}}}
        written(tmp_path / f"{process}.part{number}.jsonl", json.dumps(json.loads(HEADER) | rotated) + "\n", *lines)

    part("a", 1, install("a", "ab"))
    assert vsync("check", tmp_path) == 2
    part("a", 2, install("a", "a").replace("1", "2"))
    assert vsync("check", tmp_path) == 2
    assert vsync("check", tmp_path, "--allow", "missing-logs") == 0
    part("b", 1, install("b", "abc"))
    assert vsync("check", tmp_path) == 1


@pytest.mark.parametrize(
    "form", ["{{:process 0 :type :{} :f :{} :value {}}}\n", "INFO jepsen.util - 0\t:{}\t:{}\t{}\n", "0 :{} :{} {}\n"]
)
@pytest.mark.parametrize(
    ("model", "entries", "code"),
    [
        ("register", "invoke write 1; info write nil; invoke read nil; ok read 1", 0),
        ("register", "invoke write 1; fail write 1; invoke read nil; ok read 1", 1),
        ("register", "invoke write true; ok write true; invoke read nil; ok read 1", 1),
        ("register", "invoke write [1,5]; ok write [1,5]; invoke read [2,nil]; ok read [2,nil]", 0),
        ("register", "ok read nil", 2),
        ("register", "invoke read nil", 2),
        ("map", 'invoke put :a; ok put :a; invoke get nil; ok get "a"', 1),
        ("queue", "invoke enqueue 1; ok enqueue 1; invoke dequeue nil; ok dequeue 1", 0),
        ("queue", "invoke dequeue nil; ok dequeue 1", 1),
        ("lock", "invoke acquire nil; ok acquire nil; invoke release nil; ok release nil", 0),
        ("lock", "invoke acquire nil; ok acquire nil; invoke acquire nil; ok acquire nil", 1),
    ],
)
def test_jepsen(vsync: CommandLine, tmp_path: Path, form: str, model: str, entries: str, code: int) -> None:
    """A history has the same verdict as EDN and as a log."""
    path = written(tmp_path / "history", *(form.format(*each.split()) for each in entries.split(";")))
    assert vsync("check", "--model", model, path) == code


@pytest.mark.parametrize(("end", "code"), [(b"\r\n", 0), (b"", 2)])
def test_a_log_must_end_its_last_line(vsync: CommandLine, tmp_path: Path, end: bytes, code: int) -> None:
    """Otherwise its last value may be cut off."""
    (path := tmp_path / "log").write_bytes(b"jepsen.util - 0 :invoke :read nil\r\njepsen.util - 0 :ok :read nil" + end)
    assert vsync("check", "--model", "register", path) == code


def test_threads_share_a_history(vsync: CommandLine, tmp_path: Path) -> None:
    """Their file holds, with integers as keys; once it is cut off, it is undecided."""
    history = History(path := tmp_path / "history.jsonl")
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda number: history.record(number, "add", 1, key=number, result=1), range(400)))
    history.close()
    assert vsync("check", "--model", "counter", path) == 0
    path.write_bytes(path.read_bytes()[:-5])
    assert vsync("check", "--model", "counter", path) == 2
    assert vsync("check", "--model", "counter", path, "--allow", "cut-off") == 0


WRITE = "{:process 0 :type :invoke :f :write :value %s}\n{:process 0 :type :ok :f :write :value %s}\n"
READ = "{:process 1 :type :invoke :f :read}\n{:process 1 :type :ok :f :read :value %s}\n"
EDN_VALUES = ("1", "1.0", "1M", "true", '"a"', ":a", '":a"', "a", "\\a", "[1]", "#{1}", "{1 1}", "{true 1}", "#x 1")


def test_edn_values_differ_by_type(tmp_path: Path) -> None:
    """Each equals itself and no other, while the order in sets and maps does not matter."""
    text = "".join(READ % each for each in (*EDN_VALUES, "#{1 2 true}", "{:a 1 :b 2}", '"😀"'))
    again = text.replace("1 2 true", "true 2 1").replace(":a 1 :b 2", ":b 2, #_0 :a 1").replace("😀", r"\ud83d\ude00")
    ones, others = (read_jepsen(written(tmp_path / "history.edn", each)).lines for each in (text, again))
    assert [[same(a.result, b.result) for a in ones] for b in others] == [[a is b for a in ones] for b in ones]


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        (READ % "1 :value 2", "line 2: a map has :value twice"),
        (READ % "{[1] 1 [1] 2}", "line 2: a map has [1] twice"),
        (READ % "#{1 1}", "line 2: a set has 1 twice"),
        (READ % "[007]", "line 2: '007' is not a number"),
        (READ % "~", "line 2: '~' is not EDN"),
        (READ % ("[" * 500), "nested more than 100 deep"),
        (READ % ("#_" * 500), "nested more than 100 deep"),
        (READ % "nil" + (READ % 1)[:-2], "line 4 is cut off"),
        ((READ % 1)[:-2] + "\n" + READ % 1, "line 2: a bracket is not closed"),
        (READ.replace(" :value %s", ""), "line 2: the entry has no :value"),
        (READ % 1 + "5", "line 3: each entry must be a map"),
        (READ % 1 + "{:process 2 :type :invoke :f :put :value 1}", "the workload register has no :put (line 3)"),
        ("0 :invoke :read nil\n0 :ok :read 1 234\n", "line 2: an operation must have"),
        ("0 :invoke :read nil\njepsen.util - 0 okay\n", "line 2: an operation must have"),
        ("hello\n", "no line such as"),
        (HEADER, "this is a trace"),
    ],
)
def test_a_bad_history_is_undecided(vsync: CommandLine, tmp_path: Path, text: str, problem: str) -> None:
    """The error names the line, and nothing is dropped or guessed."""
    assert vsync("check", "--model", "register", "--json", written(tmp_path / "history.edn", text)) == 2
    assert problem in vsync.json["files"][0]["reason"]


def test_the_contradiction_is_shown_with_its_lines(vsync: CommandLine, tmp_path: Path) -> None:
    """In a folder, with an exception that only Jepsen understands; without budget, it is not called minimal."""
    nemesis = "#jepsen.history.Op{:process :nemesis :type :info :f :kill :error #error {:at #object[x 0x1f]}}\n"
    written(tmp_path / "history.edn", "; a comment\n", nemesis, *(WRITE % (n, n) for n in range(3)), READ % 1)
    assert vsync("check", "--model", "register", "--json", tmp_path) == 1
    (result,) = vsync.json["files"]
    assert (result["minimal"], result["operations"]) == (
        True,
        ["line 7: 0: write(2) -> None", "line 9: 1: read() -> 1"],
    )
    assert vsync("check", "--model", "register", "--json", "--budget", "5", tmp_path) == 1
    assert not vsync.json["files"][0]["minimal"]


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("a.jsonl.1", ""),
        ("a.jsonl-20260301.gz", ""),
        ("b.ndjson", HEADER),
        ("b.txt", f"\n \r\n {HEADER}"),
        ("b.txt", HEADER.replace(":", " :  ")),
    ],
)
def test_a_folder_hides_no_trace(vsync: CommandLine, tmp_path: Path, name: str, text: str) -> None:
    """A trace with another name may be a part of the run or a stale copy, so the user has to decide."""
    path = written(tmp_path / "a.jsonl", HEADER, install("a", "a"))
    written(tmp_path / "node.steps", HEADER)
    written(tmp_path / "notes.txt", f"The header is\n{HEADER}")
    assert vsync("check", tmp_path) == 0
    written(tmp_path / name, text)
    for options in [], ["--merge"]:
        assert vsync("check", tmp_path, "--json", *options) == 2
        assert vsync.json["files"][-1]["file"].endswith(name)
    assert vsync("check", path) == 0


@pytest.mark.skipif(os.name == "nt", reason="needs symbolic links")
def test_a_broken_link_is_not_skipped(vsync: CommandLine, tmp_path: Path) -> None:
    """It may lead to a volume that is not mounted."""
    written(tmp_path / "a.jsonl", HEADER, install("a", "a"))
    (tmp_path / "b.jsonl").symlink_to("nowhere")
    assert vsync("check", tmp_path) == vsync("check", tmp_path / "*.jsonl") == 2


def test_a_folder_hides_no_history(vsync: CommandLine, tmp_path: Path) -> None:
    """Those in its subfolders count, too."""
    (tmp_path / "more").mkdir()
    written(tmp_path / "good.txt", "0 :invoke :read nil\n0 :ok :read nil\n")
    written(tmp_path / "more" / "bad.txt", "0 :invoke :read nil\n0 :ok :read 1\n")
    assert vsync("check", "--model", "register", tmp_path) == 1


def test_one_upgraded_node_may_add_events(vsync: CommandLine, tmp_path: Path) -> None:
    """During a rolling upgrade, the logs of one run are of different releases."""
    header = '{"format":"vsync-trace","version":1,"release":"99.0.0"}\n'
    written(tmp_path / "a.jsonl", HEADER, install("a", "ab"))
    written(tmp_path / "b.jsonl", header, install("b", "ab"), '{"event":"suspect","process":"b"}\n')
    assert vsync("check", tmp_path) == 0


def test_explain_and_show_name_unused_input(vsync: CommandLine, tmp_path: Path) -> None:
    """Neither says only that nothing is violated."""
    path = written(tmp_path / "a.jsonl", HEADER, install("a", "a"), '{"event":"ins')
    assert vsync("explain", path) == 2
    assert vsync("explain", path, "--allow", "cut-off") == 0
    assert vsync("show", path, "-o", tmp_path / "a.html") == 2
    assert "Undecided: the last line is cut off" in vsync.out


def test_explain_is_undecided_if_an_essential_event_may_be_misnamed(vsync: CommandLine, tmp_path: Path) -> None:
    """As with `check`, it does not help that unknown events are allowed."""
    lines = [f'{{"event":"{event}","process":"a","message":1}}\n' for event in ("multicast", "deliver", "zork")]
    path = written(tmp_path / "a.jsonl", HEADER, *lines)
    for command in "check", "explain":
        assert vsync(command, path, "--allow", "unknown-events") == 2
        assert "no event named install" in vsync.out


def test_lines_that_an_import_skips_leave_the_trace_undecided(vsync: CommandLine, tmp_path: Path) -> None:
    """A pipeline has only the exit code of the check."""
    rules = 'format="vsync-patterns"\nversion=1\n[[rule]]\nevent="install"\npattern="view (?P<view>.) (?P<members>.)"\n'
    files = written(tmp_path / "rules.toml", rules), written(tmp_path / "a.log", "view 1 a\nView 1 b\n")
    for options, code in ([], 2), (["--allow", "skipped-lines"], 0):
        assert vsync("import", *files, "-o", tmp_path / "a.jsonl", *options) == code
        assert vsync("check", tmp_path / "a.jsonl") == code


def test_a_history_of_jepsen_among_traces_needs_a_model(vsync: CommandLine, tmp_path: Path) -> None:
    """The remedy is the option, not a conversion to JSON."""
    history = written(tmp_path / "h.edn", "{:process 0, :type :invoke, :f :read}\n")
    assert vsync("check", history, written(tmp_path / "a.jsonl", HEADER, install("a", "a")), "--json") == 2
    assert "--model" in vsync.json["files"][0]["error"]


def test_two_runs_in_a_file_are_no_difference(vsync: CommandLine, tmp_path: Path) -> None:
    """Exit code 1 would blame the protocols."""
    path = tmp_path / "run.jsonl"
    assert vsync("simulate", "--seed", "1", "--processes", "3", "-o", path) == 0
    path.write_bytes(2 * path.read_bytes())
    assert vsync("replay", path) == 2


def test_histories_need_no_node() -> None:
    """Loading the node and the tools takes longer than checking most histories."""
    program = "import sys, vsync.cli.traces.check_histories; sys.exit('vsync.node' in sys.modules)"
    subprocess.run([sys.executable, "-c", program], check=True)
