"""`vsync check` takes the folders of Jepsen and Maelstrom as they are, and says what it has checked."""

import gzip
import os
import shutil
from pathlib import Path

import pytest

from support.command_line import CommandLine, written
from support.jepsen_histories import history_text, run_folder
from vsync.check import check_file
from vsync.errors import InputError
from vsync.testing import History, check_jepsen

GOOD, STALE = "0 write 1; 1 read 1", "0 write 1; 0 write 2; 1 read 1"


def checked(vsync: CommandLine, path: Path, *options: str) -> list[tuple[str, str]]:
    """Return each file that the command checks, with its verdict."""
    code = vsync("check", "--json", path, *options)
    assert options or bool(check_jepsen(path)) == check_file(path).holds == (code == 0)
    return [(Path(each["file"]).relative_to(path).as_posix(), each["verdict"]) for each in vsync.json["files"]]


@pytest.mark.skipif(os.name == "nt", reason="needs symbolic links")
def test_each_run_of_a_store_is_checked_once(vsync: CommandLine, tmp_path: Path) -> None:
    """Links, pictures, logs of nodes and further copies of the history do not count, but a history beside them does."""
    run_folder(tmp_path / "etcd" / "1", GOOD)
    run_folder(tmp_path / "etcd" / "2", STALE)
    written(tmp_path / "README", "These are our runs.\n")
    written(tmp_path / "old.json", history_text(GOOD, "json"))
    for link, target in ("latest", "etcd/2"), ("current", "etcd/3"), ("etcd/latest", "2"), ("etcd/up", ".."):
        (tmp_path / link).symlink_to(target)
    expected = [("etcd/1/history.edn", "holds"), ("etcd/2/history.edn", "violated"), ("old.json", "holds")]
    assert checked(vsync, tmp_path) == checked(vsync, tmp_path, "--model", "register") == expected
    assert checked(vsync, tmp_path / "latest") == [("history.edn", "violated")]
    assert "etcd/2" in check_jepsen(tmp_path).reason


def test_a_run_is_checked_by_the_best_file_that_it_has(vsync: CommandLine, tmp_path: Path) -> None:
    """Without any, it is undecided."""
    run_folder(tmp_path, STALE)
    for name in "history.edn", "history.txt", "jepsen.log":
        assert checked(vsync, tmp_path) == [(name, "violated")]
        (tmp_path / name).unlink()
    assert checked(vsync, tmp_path) == [(".", "not judged")]
    assert "this run has none of history.edn" in vsync.json["files"][0]["reason"]


def test_independent_keys(vsync: CommandLine, tmp_path: Path) -> None:
    """Their folders can be checked one by one. They also show that values have keys, if no read does."""
    run_folder(tmp_path, "0 write [1,5]; 0 write [2,6]; 1 cas [1,[5,7]]; 1 cas [2,[6,8]]")
    run_folder(tmp_path / "independent" / "1", "0 write 5; 1 cas [5,7]")
    run_folder(tmp_path / "independent" / "2", "0 write 6; 1 cas [6,8]")
    assert checked(vsync, tmp_path) == [("history.edn", "holds")]
    assert checked(vsync, tmp_path / "independent") == [("1/history.edn", "holds"), ("2/history.edn", "holds")]
    shutil.rmtree(tmp_path / "independent")
    assert checked(vsync, tmp_path) == [("history.edn", "not judged")]
    assert "for keys, pass --model lin-kv" in vsync.json["files"][0]["reason"]


@pytest.mark.parametrize(
    ("test", "entries", "options", "code"),
    [
        ("lin-kv", "0 write [0,1]; 1 cas [0,[1,2]]", "", 0),
        ("a", "0 write [0,1]; 1 cas [0,[1,2]]", "--model lin-kv", 0),
        ("a", "0 write [0,1]; 1 cas [0,[1,2]]", "--model register", 2),
        ("a", "0 write [0,1]; 1 cas [0,[3,2]]", "", 1),
        ("a", "0 write [0,1]; 1 cas [[0,1],[2,3]]", "", 0),
        ("lin-kv", "0 write [0,1]; 1 cas [[0,1],[2,3]]", "", 1),
        ("a", "0 write [0,1]; 1 cas [[0,1],[2,3]]", "--model lin-kv", 1),
        ("a", "0 cas [null,1]; 1 cas [1,2]", "--model lin-kv", 0),
    ],
)
def test_pairs_without_a_read(
    vsync: CommandLine, tmp_path: Path, test: str, entries: str, options: str, code: int
) -> None:
    """They have keys in lin-kv. Elsewhere, a violation must be one with keys and without, and keys excuse none."""
    assert vsync("check", run_folder(tmp_path / test / "1", entries), *options.split()) == code
    assert ("PROCESS: KEY.function" in " ".join(vsync.out.split())) == (code == 1)


def test_a_compressed_store_has_the_same_verdicts(vsync: CommandLine, tmp_path: Path) -> None:
    """Only results.edn says that this counter may have a stale read."""
    run_folder(tmp_path / "a" / "1", "0 add 5; 1 read 0; 1 read 5", "{:final-reads (5)}")
    for path in [*filter(Path.is_file, tmp_path.rglob("*"))]:
        path.with_name(f"{path.name}.gz").write_bytes(gzip.compress(path.read_bytes()))
        path.unlink()
    assert checked(vsync, tmp_path) == [("a/1/history.edn.gz", "holds")]


@pytest.mark.parametrize("witness", ["history.txt", "jepsen.log", "history.json", "results.edn"])
def test_another_file_of_the_run_shows_that_a_history_is_cut(vsync: CommandLine, tmp_path: Path, witness: str) -> None:
    """The whole history is violated, and results.edn says so."""
    results = "{:stats\n {:valid? true,\n  :count 4,\n  :by-f {}},\n :other {:count 9},\n :valid? false}"
    run_folder(tmp_path, whole := f"1 read; {STALE}", results)
    written(tmp_path / "history.json", history_text(whole, "json"))
    assert "missing" not in check_jepsen(tmp_path).reason
    for name in {"history.txt", "jepsen.log", "history.json", "results.edn"} - {witness}:
        (tmp_path / name).unlink()
    written(tmp_path / "test.jepsen", "")
    written(tmp_path / "history.edn", history_text("1 read; 0 write 1; 0 write 2; 1 invoke read"))
    assert checked(vsync, tmp_path) == [("history.edn", "not judged")]
    assert f"in {witness}; --allow cut-off" in vsync.json["files"][0]["reason"]
    assert bool(check_jepsen(tmp_path, allow=["cut-off"])) == (witness != "results.edn")  # which doubts the guess
    assert (allowed := check_jepsen(tmp_path, "register", allow=["cut-off"]))
    assert "something else" not in allowed.reason


def test_a_final_read_that_is_cut_off_loses_no_element(tmp_path: Path) -> None:
    """The read before it may be stale."""
    run_folder(tmp_path, "0 broadcast 1; 1 read []; 1 read [1]")
    written(tmp_path / "history.edn", history_text("0 broadcast 1; 1 read []"))
    verdict = check_jepsen(tmp_path, allow=["cut-off"])
    assert verdict.status == "undecided"
    assert "4 of the 6 entries in history.txt" in verdict.reason


@pytest.mark.parametrize(
    ("form", "last", "ends_early", "status"),
    [
        ("log", 1, False, "undecided"),
        ("log", 2, False, "violated"),
        ("edn", 1, False, "violated"),
        ("edn", 1, True, "undecided"),
    ],
)
def test_a_guessed_counter_is_not_violated(tmp_path: Path, form: str, last: int, ends_early: bool, status: str) -> None:
    """Maelstrom's counter allows the stale read. A whole history in EDN would have its marks."""
    path = written(tmp_path / "history", history_text(f"0 add 1; 1 read 0; 1 read {last}", form))
    assert check_jepsen(path, ends_early=ends_early).status == status


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("h.edn", "{:type :info, :process :nemesis, :f :kill, :value nil}\n"),
        ("h.json", '{"type": "info", "process": "nemesis", "f": "kill"}\n'),
        ("history.edn", ""),
    ],
)
def test_a_history_without_clients_is_no_broken_trace(vsync: CommandLine, tmp_path: Path, name: str, text: str) -> None:
    """The report says what it lacks."""
    assert vsync("check", "--json", written(tmp_path / name, text)) == 2
    assert vsync.json["files"][0]["reason"] == "the history has no operation that succeeded"


@pytest.mark.parametrize(
    ("test", "results", "entries", "model"),
    [
        ("a", "{}", "0 put 1; 0 get 1", "map"),
        ("a", "{}", "0 acquire", "lock"),
        ("a", "{}", "0 generate 1", "unique-ids"),
        ("a", "{}", "0 read", "register"),
        ("a", "{}", "0 add 1; 0 read 1", "counter"),
        ("g-counter", "{}", "0 add 1; 0 read 1", "pn-counter"),
        ("a", "{:final-reads (1)}", "0 add 1; 0 read 1", "pn-counter"),
        ("a", "{}", "0 add 1; 0 read [1]", "set"),
        ("a", "{:stable-count 1}", "0 add 1; 0 read [1]", "set-full"),
        ("a", "{}", "0 add 1; 0 read [1]; 0 read [1]", "set-full"),
        ("a", '{:recovered "#{}"}', "0 add 1; 0 read [1]; 0 read [1]", "set"),
        ("a", "{}", "0 broadcast 1; 0 read [1]", "set-full"),
        ("a", "{}", "0 enqueue 1; 0 drain [1]", "total-queue"),
        ("queue", "{}", "0 enqueue 1; 0 dequeue 1", "unordered-queue"),
        ("a", "{:recovered #{}}", "0 enqueue 1; 0 dequeue 1", "total-queue"),
    ],
)
def test_the_workload_is_recognized(
    vsync: CommandLine, tmp_path: Path, test: str, results: str, entries: str, model: str
) -> None:
    """The name of Maelstrom's test and the results of Jepsen's checker go before the look of the operations."""
    assert vsync("check", "--json", run_folder(tmp_path / test / "1", entries, results)) == 0
    assert vsync.json["files"][0]["model"] == model


VALID = "{:stats {:valid? false},\n :valid? true}"


@pytest.mark.parametrize(
    ("entries", "results", "options", "code", "sentence"),
    [
        (GOOD, "{}", "", 0, "linearizability holds Checked as register: each operation takes effect at one instant"),
        ("0 add 1; 1 read 2", "{}", "", 1, "allow only 1 line 3: 1: read() -> 2 Checked as counter"),
        ("0 write 1; 1 read", "{}", "", 1, "Knossos lets a read of nil match any state, and vsync does not"),
        ("0 cas [0,1]", "{}", "", 2, "holds if they start at 0, but nothing says which they do: pass --initial"),
        ("0 cas [0,1]", "{}", "--model register", 2, "nothing says which they do"),
        ("0 cas [0,1]", "{}", "--initial 0", 0, "linearizability holds"),
        ("0 cas [0,1]", "{}", "--initial null", 1, "linearizability is violated"),
        ("0 cas [0,1]", "{:linear {:valid? true}, :valid? false}", "", 2, "nothing says which they do"),
        ("0 read [1,0]", "{}", "--model lin-kv", 1, "linearizability is violated"),
        ("0 cas [0,1]; 1 read", "{}", "", 1, "Without those reads, the history holds if the registers start at 0"),
        ("0 cas [0,1]", VALID, "", 0, "The registers start at 0"),
        ("0 cas [0,1]", VALID, "--model register", 0, "The registers start at 0"),
        ("0 add 1; 0 read 6", "{}", "--initial 5", 0, "the bound on each read holds"),
        ("0 add 1; 1 read []", "{}", "--ends-early", 2, "the history ends before the run does"),
        (STALE, VALID, "", 2, "that is a guess, and results.edn calls the run valid: if it is the test's workload"),
        (STALE, VALID, "--model register", 1, "results.edn calls the run valid"),
        (STALE, "{:final-paths (),\n :valid? true}", "", 1, "results.edn calls the run valid"),
        (STALE, "{:valid? false}", "", 1, "linearizability is violated"),
        ("0 add 1; 1 read []", VALID, "", 2, "that is a guess"),
        (GOOD, "{:stats {:valid? true}, :valid? false}", "", 2, "a guess, and results.edn calls the run invalid: name"),
        (GOOD, "{:stats {:valid? true}, :valid? false}", "--model register", 0, "results.edn calls the run invalid"),
        ("0 enqueue 1; 0 enqueue 2; 1 dequeue 2", "{:valid? false}", "", 2, "unordered-queue, but that is a guess"),
        ("0 add 1; 1 read 0; 1 read 1", "{:final-reads (1)}", "--model counter", 1, "pn-counter, which holds"),
        ("0 enqueue 1; 0 enqueue 2; 1 dequeue 2", "{}", "--model queue", 1, "unordered-queue, which holds"),
        (f"{GOOD}; 0 invoke compact; 0 fail compact", "{}", "", 0, "holds"),
        (f"{STALE}; 0 compact", "{}", "", 2, "no :compact (line 7): if such operations change nothing, --allow"),
        (f"{STALE}; 0 compact", "{}", "--allow unknown-events", 1, "The operations with :compact were left out"),
        (GOOD, "{}", "--model lock", 2, "has no :read, :write (line 1): choose another --model"),
        ("0 transfer 1; 0 read 1", "{}", "", 2, "no workload with :read, :transfer: it checks register"),
        ('0 txn [["r",1,null]]', "{}", "", 2, "use Elle"),
        ('0 txn [["r",1,null]]', "{}", "--model register", 2, "use Elle"),
        (GOOD, "{}", "--model bank", 2, "unknown model bank: choose from register"),
        (GOOD, "{}", "--merge", 2, "--merge applies only to traces"),
        (GOOD, "{}", "--spec", 2, "--spec requires --model"),
    ],
)
def test_the_report_says_what_was_checked(
    vsync: CommandLine, tmp_path: Path, entries: str, results: str, options: str, code: int, sentence: str
) -> None:
    """Where Jepsen may come to another verdict, it says why."""
    assert vsync("check", run_folder(tmp_path, entries, results), *options.split()) == code
    assert sentence in " ".join((vsync.out + vsync.err).split())


def test_a_register_that_holds_only_from_zero_needs_its_start_in_each_function(tmp_path: Path) -> None:
    """That is so for our own histories, too. None says that it starts as nil."""
    theirs = run_folder(tmp_path / "run", "0 read 0", "{}")
    assert check_jepsen(theirs).status == "undecided"
    assert check_jepsen(theirs, initial=None).status == "violated"
    history = History(ours := tmp_path / "ours.jsonl")
    history.record("a", "read", result=0)
    history.close()
    assert "undecided" in check_file(ours, model="register").verdict
    assert not check_file(ours, model="register", initial=None).accepted


@pytest.mark.java
def test_tlc_starts_each_register_where_the_checker_does(vsync: CommandLine, tmp_path: Path) -> None:
    run_folder(tmp_path / "zero", "0 read 0", VALID)
    run_folder(tmp_path / "nil", "0 read; 0 write 1; 0 read 1", VALID)
    assert vsync("check", tmp_path, "--model", "register", "--spec", "--cores", "1") == 0


def test_many_histories_end_with_one_count(vsync: CommandLine, tmp_path: Path) -> None:
    """The last line must not be the verdict on the last history alone."""
    for name, entries in ("1", STALE), ("2", GOOD), ("3", GOOD):
        run_folder(tmp_path / name, entries)
    assert vsync("check", tmp_path) == 1
    assert vsync.out.splitlines()[-1] == "3 histories: 2 hold, 1 does not hold."


def test_a_log_that_is_cut_anywhere_in_a_line_holds_only_if_that_is_allowed(tmp_path: Path) -> None:
    """The lost line would have been a violation."""
    whole, last = "0\t:invoke\t:read\tnil\n0\t:ok\t:read\tnil\n1\t:invoke\t:read\tnil\n", "1\t:ok\t:read\t7"
    for length in range(1, len(last) + 1):
        path = written(tmp_path / "history.txt", whole + last[:length])
        assert (check_jepsen(path).status, check_jepsen(path, allow=["cut-off"]).status) == ("undecided", "holds")


def test_an_operation_with_a_mistyped_type_is_not_skipped(tmp_path: Path) -> None:
    """It may be the write that explains the read."""
    text = "0 :invok :write 7\n0 :info :write 7\n1 :invoke :read nil\n1 :ok :read 7\n"
    verdict = check_jepsen(written(tmp_path / "history.txt", text))
    assert (verdict.status, "line 1: the type" in verdict.reason) == ("undecided", True)


def test_a_plain_violation_has_no_excuse(vsync: CommandLine, tmp_path: Path) -> None:
    """A read of nil is mentioned only if it makes the difference."""
    assert vsync("check", "--json", run_folder(tmp_path, f"0 read; {STALE}")) == 1
    assert len(vsync.json["files"][0]["notes"]) == 1


def test_check_file_explains_a_history_as_the_command_does(tmp_path: Path) -> None:
    """A test that looks only at the violations must not pass either."""
    run_folder(tmp_path / "a", GOOD)
    result = check_file(run_folder(tmp_path / "b", STALE).parent)
    assert not result.holds
    assert not result.accepted
    assert result.verdict.startswith("linearizability is violated")
    assert "Of 2 histories" in result.notes[0]
    (violation,) = result.violations
    assert [f"line {line}" for line in violation.lines] == [note.partition(":")[0] for note in result.notes[1:-1]]
    with pytest.raises(InputError, match="leave out guarantees"):
        check_file(tmp_path, complete=True)


@pytest.mark.parametrize(
    ("initial", "is_cut", "allow", "code"), [(0, 0, [], 0), (5, 0, [], 1), (0, 1, [], 2), (0, 1, ["cut-off"], 0)]
)
def test_check_file_takes_a_history_of_vsync(vsync: CommandLine, tmp_path: Path, initial, is_cut, allow, code) -> None:
    """It needs a model, and has the command's options."""
    history = History(path := tmp_path / "history.jsonl")
    history.record("a", "read", result=0)
    history.invoke("a", "write", 1)
    history.close()
    if is_cut:
        path.write_bytes(b"".join(path.read_bytes().splitlines(keepends=True)[:-1])[:-5])
    options = [f"--allow={cause}" for cause in allow]
    assert vsync("check", path, "--model=register", f"--initial={initial}", *options) == code
    result = check_file(path, model="register", initial=initial, allow=allow)
    assert (result.holds, result.accepted) == (code == 0, code != 1)


@pytest.mark.parametrize(
    ("entries", "model", "initial"),
    [
        ("0 read 3; 1 write 4; 0 read 4", "register", "3"),
        ("0 cas [3,4]; 1 read 4", "register", "3"),
        ("0 add 1; 1 read 8; 0 add 2; 1 read 10", "counter", "7"),
        ("0 add 1; 0 add 2; 1 read 10", "pn-counter", "7"),
        ("0 enqueue 3; 1 dequeue 1; 1 dequeue 2; 1 dequeue 3", "queue", "[1,2]"),
        ("0 release; 1 acquire", "lock", "true"),
    ],
)
def test_a_history_that_may_begin_late_gets_the_initial_value_with_which_it_holds(
    vsync: CommandLine, tmp_path: Path, entries: str, model: str, initial: str
) -> None:
    folder = run_folder(tmp_path, entries, "{}")
    assert vsync("check", folder, "--model", model, "--json") == 1
    note = vsync.json["files"][0]["notes"][-1]
    assert "may begin in the middle" in note
    assert note.replace("'", "").endswith(f"--initial {initial}.")
    assert vsync("check", folder, "--model", model, "--initial", initial) == 0


@pytest.mark.parametrize(
    ("entries", "model", "may_begin_late"),
    [
        ("0 write 1; 1 read 3", "register", False),
        ("0 read 3; 1 write 4; 0 read 3", "register", False),
        ("0 add 1; 1 read 8; 0 add 2; 1 read 8", "counter", False),
        ("0 add 1; 1 read []", "set", False),
        ("0 add 1; 1 read [1,2]", "set", True),
        ("0 enqueue 1; 1 dequeue 2", "unordered-queue", True),
    ],
)
def test_a_late_start_is_suggested_only_if_it_would_explain_the_violation(
    vsync: CommandLine, tmp_path: Path, entries: str, model: str, may_begin_late: bool
) -> None:
    assert vsync("check", run_folder(tmp_path, entries, "{}"), "--model", model, "--json") == 1
    assert ("may begin in the middle" in " ".join(vsync.json["files"][0]["notes"])) == may_begin_late
