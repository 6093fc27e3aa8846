"""The verdict on a run does not depend on how its logs are filed, and a declared loss of lines violates nothing."""

import json
import tempfile
from pathlib import Path
from unittest.mock import patch

import pytest
from hypothesis import assume, given, settings
from hypothesis import strategies as st

from support import effort
from support.random_histories import ANY, legal, legal_of_groups
from support.short_logs import CROSSED, trace
from vsync.check import CheckResult, check_file
from vsync.check.guarantees import GUARANTEES
from vsync.check.profiles import PROFILES
from vsync.errors import InputError
from vsync.files.locate import traces_directory
from vsync.modelcheck.validation.protocol import check_protocol_with_tlc
from vsync.traces.format import Marked, ServiceEvent
from vsync.traces.record import record_of
from vsync.traces.writer import event_fields

HEADERS = st.fixed_dictionaries(
    {},
    optional={
        "profile": st.sampled_from(list(PROFILES)),
        "complete": st.just(True),
        "records": st.just(["install", "multicast", "deliver"]),
        "without": st.just(["Causal"]),
        "promises": st.just(["CausalAcrossPrimitives"]),
    },
)
LAYOUTS = st.sampled_from(["{}.jsonl", "{}/trace.jsonl", "concatenated.jsonl"])
LOSSES = ("nothing", "middle", "middle", "anywhere", "beginning", "end", "all")
SAMPLES = st.sampled_from(sorted(traces_directory().glob("good/service/*"))).map(lambda path: record_of(path)[1].events)
"""Unlike the random histories, these have joins, leaves and clients."""


@pytest.fixture
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def checked(logs: list[list[dict]], header: dict, layout: str = "{}.jsonl", **options) -> CheckResult:
    """Check a folder with these logs, each after the header."""
    with tempfile.TemporaryDirectory() as folder:
        for number, log in enumerate(logs):
            path = Path(folder, layout.format(number))
            path.parent.mkdir(exist_ok=True)
            with path.open("a") as file:
                for line in ({"format": "vsync-trace", "version": 1, **header}, *log):
                    print(json.dumps(line), file=file)
        return check_file(folder, **options)


def logs_of(events: list[ServiceEvent]) -> dict[str, list[dict]]:
    logs = {}
    for event in events:
        logs.setdefault(event.process, []).append(event_fields(event))
    return logs


def outcome(result: CheckResult) -> tuple:
    return result.holds, result.accepted, result.unused, result.counts


@given(ANY.filter(bool), HEADERS, LAYOUTS, st.data())
@settings(max_examples=effort.runs(60, 1000))
def test_splitting_a_trace_into_logs_keeps_its_verdict(events, header, layout, data) -> None:
    """The processes are dealt to files in any way. The run needs a name only if no view has them all."""
    processes = sorted(logs_of(events))
    for place in data.draw(st.lists(st.integers(0, len(events) - 1), max_size=1)):
        events = [*events[:place], Marked(line=0, process=events[place].process, label="gap"), *events[place:]]
    header = header | data.draw(st.sampled_from([{}, {}, {"incomplete": processes[:1]}, {"marks_end": True}]))
    if not any(event.kind == "install" and {*processes} <= {*event.view.members} for event in events):
        header["run"] = "monday"
    file_of = {process: data.draw(st.integers(0, 3)) for process in processes}
    lines = [event_fields(event) for event in events]
    logs = [[line for line in lines if file_of[line["process"]] == file] for file in sorted({*file_of.values()})]
    assert outcome(checked(logs, header, layout)) == outcome(checked([lines], header))


@given(st.one_of(legal(), legal_of_groups(), SAMPLES), HEADERS, st.data())
@settings(max_examples=effort.runs(100, 1500))
def test_a_declared_loss_of_lines_never_makes_a_correct_run_violated(events, header, data) -> None:
    """Each log may lose lines, and the loss is declared in one of the ways that the manual gives."""
    assume(checked([[*map(event_fields, events)]], header).accepted)  # this header may promise more than the run keeps
    logs, incomplete = [], []
    for process, log in logs_of(events).items():
        loss = data.draw(st.sampled_from(LOSSES))
        first = data.draw(st.integers(0, len(log) - 1))
        last = data.draw(st.integers(first, len(log)))
        gap = {"event": "mark", "label": "gap", "process": process}
        left = {
            "nothing": log,
            "middle": [*log[:first], gap, *log[last:]],
            "anywhere": [*log[:first], *log[last:], gap | {"anywhere": True}],
            "beginning": log[first:],
            "end": log[:first],
            "all": [],
        }
        logs.append(left[loss])
        if loss in ("beginning", "end", "all"):
            incomplete.append(process)
    assert not checked(logs, header | {"run": "monday", "incomplete": incomplete}).violations


@pytest.mark.parametrize(
    ("logs", "header"),
    [
        ("p gap !m m", {"records": ["install"]}),  # every install is lost
        ("p 1:pqr !a a m 2:pq | q 1:pqr a 2:pq | r 1:pqr gap", {}),  # the only multicast to a list is lost
    ],
)
def test_a_gap_may_hide_all_events_of_a_kind(in_a_folder, logs, header) -> None:
    assert check_file(trace(logs, **header)).accepted


@pytest.mark.parametrize(("end", "place"), [("leave", 1), ("crash", 1), ("crash", 3)])
def test_a_gap_may_hide_a_view_that_no_log_has(end, place) -> None:
    """The lost line is p's install of the view without q."""
    install = {"event": "install", "view": {"id": 1, "members": ["p", "q"]}}
    about = [{"event": kind, "message": "m", "primitive": "uniform"} for kind in ("multicast", "deliver", "safe")]
    p = [line | {"process": "p"} for line in (install, *about)]
    q = [line | {"process": "q"} for line in (install, {"event": end})]
    assert checked([p, q], {}).violations
    p.insert(place, {"event": "mark", "label": "gap", "process": "p"})
    assert checked([p, q], {}, allow="gaps").holds


def test_a_required_guarantee_is_unmet_if_gaps_hide_all_views(vsync, in_a_folder) -> None:
    path = trace("p gap !m m", records=["install"])
    assert vsync("check", path, "--allow", "gaps", "--require", "VirtualSynchrony", "--junit", "r.xml") == 2
    assert 'errors="1"' in Path("r.xml").read_text()


def test_a_single_name_of_a_guarantee_needs_no_list(in_a_folder) -> None:
    assert check_file(trace("p 1:p"), "SelfInclusion", without="Causal").holds


def filed(logs: dict[str, str], **header) -> str:
    """Write each log to the file of that name, and return their folder."""
    for name, log in logs.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        trace(log, f"{name}.jsonl", **header)
    return "."


@pytest.mark.parametrize(
    "runs",
    [
        [{"1/p": "p 1:pq !m m", "1/q": "q 1:pq m"}, {"2/r": "r 1:rs !m m", "2/s": "s 1:rs m"}],
        [{"1/p": "p 1:pq !m m", "1/q": "q 1:pq m"}, {"2/p": "p 1:pq !m m", "2/q": "q 1:pq m"}],
        [{"1/c": "c !m>p", "1/p": "p 1:p !a a m"}, {"2/d": "d !m>q", "2/q": "q 1:q !a a m"}],
        [{"c/log": "c !m>p", "idle/log": "i", "p/log": "p 1:pq", "q/log": "q 1:pq"}],
    ],
)
def test_a_run_has_its_members_and_clients_and_no_others(vsync, in_a_folder, runs) -> None:
    for run in runs:
        filed(run)
    may_be_one = len({log[0] for run in runs for log in run.values()}) == sum(map(len, runs))
    assert vsync("check", ".", "--json") == (2 if len(runs) > 1 and may_be_one else 0)
    found = {each["file"]: [*each["first_lines"]] for each in vsync.json["files"]}
    assert [*found.values()] == [[f"{name}.jsonl" for name in run] for run in runs]


@pytest.mark.parametrize("layout", ["{}", "{}/trace"])
@pytest.mark.parametrize("others", [["r 1:r"], ["r 1:rs", "s 1:rs"], ["r m"]])
def test_a_node_that_never_met_the_others_in_its_folder_is_checked_with_them(in_a_folder, layout, others) -> None:
    logs = ["p 1:pq !m m", "q 1:pq m", *others]
    split = check_file(filed({layout.format(log[0]): log for log in logs}), complete=True)
    assert split.violations
    assert split.verdict == check_file(trace("|".join(logs)), complete=True).verdict


@pytest.mark.parametrize("logs", [["p 1:pq !a a | q 1:pq a", "c !m>p"], ["p 1:p !m m", "q 2:q !n n m"]])
def test_logs_without_a_common_view_are_joined_if_one_is_no_run_by_itself(in_a_folder, logs) -> None:
    split = check_file(filed({log[0]: log for log in logs}, profile="fifo"))
    assert split.holds
    assert outcome(split) == outcome(check_file(trace("|".join(logs), profile="fifo")))


@pytest.mark.parametrize("other", ["r 1:rs | s 1:rs", "r 1:rs m | s 1:rs m", "r 1:r gap m !n n"])
def test_files_that_may_be_one_run_or_two_are_undecided(vsync, in_a_folder, other) -> None:
    assert (
        vsync("check", filed({"a": "p 1:pq !m m | q 1:pq m", "b": other}), "--allow", "gaps", "--junit", "r.xml") == 2
    )
    assert "--merge" in vsync.out
    assert 'errors="2"' in Path("r.xml").read_text()
    assert check_file(".", allow="gaps").verdict.startswith("undecided: no view connects 2 runs")
    assert check_file("a.jsonl").holds


def test_logs_of_one_run_that_cannot_be_told_apart_are_undecided(in_a_folder) -> None:
    """Each holds alone, but together they deliver a message twice."""
    assert "checked apart" in check_file(filed({"1": "p 1:p !m m", "2": "p 1:p !m m"}, run="r")).verdict
    assert check_file(filed({"2": "p 1:p !m m"}, run="another")).holds


@pytest.mark.parametrize("client", ["c !m>pq", "c 1:pqc"])
def test_a_log_that_names_no_run_belongs_to_the_run_that_refers_to_it(vsync, in_a_folder, client) -> None:
    """Of two runs that may lack it, the nearer one gets it."""
    view, message = "1:pqc" if ":" in client else "1:pq", "m" * ("!m" in client)
    for run in "12":
        filed({f"{run}/p": f"p {view} !a a {message}", f"{run}/q": f"q {view} a {message}"}, run=f"run {run}")
        filed({f"{run}/c": client})
    assert vsync("check", ".") == 0
    assert vsync("check", ".", "--json") == 0
    assert [each["file"] for each in vsync.json["files"]] == [f"3 logs of one run (run {n}) in {n}" for n in "12"]


@pytest.mark.parametrize("header", [{}, {"profile": "fifo"}, {"guarantees": ["NoDuplication"]}])
@pytest.mark.parametrize(("order", "holds"), [("a b", True), ("b a", False)])
def test_a_log_to_which_nothing_refers_changes_no_verdict_on_a_named_run(in_a_folder, header, order, holds) -> None:
    """Its place alone does not show that it is one of that run's logs."""
    filed({"p": "p 1:pq !a a !b b", "q": f"q 1:pq {order}"}, run="r", profile="primary")
    assert check_file(filed({"z": "z !k"}, **header)).holds == holds


def test_an_empty_file_is_not_searched_for_the_multicasts_of_a_run(in_a_folder) -> None:
    """It is a log that is cut off, also if the deliveries of the run name no sender."""
    filed({"p": "p 1:pq !m m", "q": "q 1:pq m"}, run="r")
    Path("r.jsonl").touch()
    assert check_file(".", allow=["cut-off"]).holds


@pytest.mark.parametrize("field", ["promises", "guarantees"])
def test_a_header_without_a_field_cancels_no_promise(in_a_folder, field) -> None:
    """One with another list does, and the report says so."""
    filed({"p": "p 1:pq a 2:pq", "q": "q 1:pq 2:pq"}, profile="fifo", **{field: ["VirtualSynchrony", "NoDuplication"]})
    assert check_file(filed({"c": "c !a"})).verdict == "violated: VirtualSynchrony"
    result = check_file(filed({"c": "c !a"}, complete=True, **{field: ["NoDuplication"]}))
    assert result.holds
    assert f'VirtualSynchrony in "{field}", which only some of these lists have; "complete"' in result.notes[-1]


@pytest.mark.parametrize("field", ["promises", "guarantees", "without", "records", "Casual"])
def test_what_is_unknown_in_a_header_is_named(vsync, in_a_folder, field) -> None:
    """Alone, as one log of a run, and among other traces. A name that asks for a check leaves it undecided."""
    code = 0 if field in ("without", "Casual") else 2
    header = {field: ["Casual", "deliver" if field == "records" else "SelfInclusion"]}
    filed({"a/t": "p 1:p !m m", "run/q": "q 1:pq m"})
    filed({"alone": "p 1:p !m m", "run/p": "p 1:pq !m m"}, **header)
    for path in "alone.jsonl", "run", ".":
        assert vsync("check", path) == code
        assert "Casual" in vsync.out
        assert "Casual" in " ".join(check_file(path).notes)
    for command in "explain", "show":
        assert vsync(command, "alone.jsonl") == code
        assert "Casual" in vsync.out


def test_an_unknown_promise_counts_unless_a_later_release_has_made_it_or_it_is_not_asked_for(in_a_folder) -> None:
    """That goes for a promise which the other logs of the run spell otherwise, too."""
    assert check_file(trace("p 1:p", promises=["Casual"], release="999.0.0")).holds
    assert check_file(trace("p 1:p", promises=["Casual"]), ["SelfInclusion"]).holds
    filed({"run/p": "p 1:pq"}, promises=["Causal"])
    filed({"run/q": "q 1:pq"}, promises=["Casual"])
    assert check_file("run").verdict.startswith('undecided: "promises" in the header has the unknown name Casual')


@pytest.mark.parametrize("target", ["gone", ".."])
def test_the_other_files_of_a_folder_are_mentioned(vsync, in_a_folder, target) -> None:
    """One may be a log that has not been imported, or a link to a folder that is gone or lies above."""
    filed({"t": "p 1:p"})
    Path("q.log").write_text("view 1 q")
    Path("run").symlink_to(target)
    assert vsync("check", ".") == 0
    assert "q.log and run" in vsync.out
    assert "q.log and run" in check_file(".").notes[-1]


def test_a_linked_folder_is_checked_once(vsync, in_a_folder) -> None:
    filed({"runs/1/t": "p 1:p", "elsewhere/t": "p 1:q", "unrelated/t": "p 1:p"})
    for name, target in {"0": "1", "2": "../elsewhere", "loop": ".", "up": ".."}.items():
        Path("runs", name).symlink_to(target)
    assert vsync("check", "runs", "--json") == 1
    assert [each["file"] for each in vsync.json["files"]] == ["runs/1/t.jsonl", "runs/2/t.jsonl"]


@patch.dict(GUARANTEES)
def test_a_custom_guarantee_that_yields_none_is_read_further(in_a_folder) -> None:
    Path("sparse.py").write_text("def rule(events):\n    yield None\n    yield 'wrong', events[0]\n")
    assert check_file(trace("p 1:p"), ["sparse:rule"]).violations


def test_runs_of_different_profiles_may_share_a_folder(in_a_folder) -> None:
    filed({"p": "p 1:pq !m m", "q": "q 1:pq m"}, profile="fifo")
    assert check_file(filed({"r": "r 1:rs !m m", "s": "s 1:rs m"}, profile="primary")).holds


def test_the_report_says_that_unconnected_runs_may_be_a_split_brain(vsync, in_a_folder) -> None:
    logs = {"1/p": "p 1:pq", "1/q": "q 1:pq", "2/r": "r 1:r"}
    assert vsync("check", filed(logs)) == 2
    assert "no view connects 2 runs" in vsync.out
    assert vsync("check", ".", "--merge") == vsync("check", filed(logs, run="monday")) == 1


@pytest.mark.parametrize("layout", ["{}/{}", "{}/{}/trace"])
@pytest.mark.parametrize("other", [("p 1:pq", "q 1:pq"), ("p 1:p", "q 1:q")])
def test_another_run_with_the_same_processes_hides_no_split_brain(vsync, in_a_folder, layout, other) -> None:
    filed({layout.format("monday", log[0]): log for log in other})
    filed({layout.format("tuesday", log[0]): log for log in ("p 1:p", "q 1:q")})
    assert vsync("check", "tuesday") == vsync("check", ".") == 2
    assert check_file(".").verdict.startswith("undecided: no view connects 2 runs")


def test_an_earlier_run_in_a_subfolder_hides_no_split_brain(vsync, in_a_folder) -> None:
    filed({"logs/old/p": "p 1:pq", "logs/old/q": "q 1:pq", "logs/p": "p 1:p", "logs/q": "q 1:q"})
    assert vsync("check", "logs") == 2
    assert check_file("logs").verdict.startswith("undecided: no view connects 2 runs")


@pytest.mark.parametrize("field", ["promise", "promsies", "Profile", "garantees", "record", "recorded", "process"])
def test_a_misspelt_field_that_asks_for_a_check_leaves_the_trace_undecided(vsync, in_a_folder, field) -> None:
    """Other unknown fields are the user's own notes."""
    filed({"logs/p": "p 1:pq !m m", "logs/q": "q 1:pq m"})
    whole = Path(trace("p 1:pq !m m | q 1:pq m"))
    for path in whole, Path("logs/q.jsonl"):
        path.write_text(path.read_text().replace("{", f'{{"{field}": ["CausalAcrossPrimitives"], ', 1))
    code = 0 if field in ("recorded", "process") else 2
    assert vsync("check", whole) == vsync("check", "logs") == vsync("check", "logs", "--merge", "-o", "all") == code
    assert vsync("check", "all") == code


def test_a_merged_trace_beside_its_logs_does_not_keep_them_apart(vsync, in_a_folder) -> None:
    assert vsync("check", filed({"p": "p 1:pq", "q": "q 1:pq"}), "--merge", "-o", "all.jsonl") == 0
    assert vsync("check", ".") == 0


def test_logs_that_record_deliveries_and_have_none_have_lost_their_messages(in_a_folder) -> None:
    assert check_file(filed({"p": "p 1:pq !m 2:pq", "q": "q 1:pq 2:pq"}, records=["deliver"])).violations


def test_complete_speaks_only_for_the_logs_that_are_there(vsync, in_a_folder) -> None:
    """The missing log may have a multicast, but cannot undo a conflict between the others."""
    assert check_file(trace("p 1:pr !a a m", complete=True), allow=["missing-logs"]).holds
    crossed = trace(CROSSED.replace("1:pq", "1:pqr m"), complete=True)
    assert vsync("explain", crossed, "--minimise", "-o", "small.jsonl") == 1
    for path in crossed, "small.jsonl":
        assert check_file(path).verdict == "violated: WeakTotalOrder"


def test_a_gap_that_another_log_declares_may_be_anywhere(vsync, in_a_folder) -> None:
    """It still excuses no wrong order."""
    logs = {"p": "p 1:pq !a a !b b gap>q !c c 2:pq", "q": "q 1:pq a c 2:pq x"}
    assert check_file(filed(logs), allow=["gaps"]).holds
    assert vsync("check", filed(logs | {"q": "q 1:pq c a 2:pq x"}), "--merge", "-o", "all") == 1
    assert vsync("explain", "all", "--minimise", "-o", "small") == vsync("show", "all", "-o", "all.html") == 1
    assert check_file("small").verdict == "violated: FIFO"


@pytest.mark.parametrize(
    ("fields", "records", "holds"),
    [({}, None, True), ({"message": "m"}, None, False), ({"message": "m"}, ["install", "deliver"], True)],
)
def test_an_allowed_unknown_event_matters_only_if_it_may_be_of_a_missing_kind(fields, records, holds) -> None:
    log = [{"event": "install", "view": {"id": 1, "members": ["p"]}}, {"event": "deliver", "message": "m"}]
    log = [line | {"process": "p"} for line in (*log, {"event": "ping", **fields})]
    assert not checked([log], {"records": records}).holds
    assert checked([log], {"records": records}, allow=["unknown-events"]).holds == holds


@patch.dict(GUARANTEES)  # loading a guarantee registers it
def test_a_custom_guarantee_sees_only_the_whole_run(in_a_folder) -> None:
    Path("whole_run.py").write_text("def has_both(events):\n    assert len(events) == 2\n")
    assert check_file(filed({"p": "p 1:pq", "q": "q 1:pq"}), ["whole_run:has_both"]).holds


@pytest.mark.parametrize("field", ["without", "promises", "guarantees"])
def test_a_module_that_a_header_names_is_not_imported(vsync, in_a_folder, field) -> None:
    Path("uninvited.py").write_text("raise SystemExit")
    path = trace("p 1:p !m m", **{field: ["uninvited:rule", "SelfInclusion"]})
    for words in ["check"], ["explain"], ["show", "-o", "t.html"]:
        assert vsync(*words, path) == (0 if field == "without" else 2)
        assert "uninvited:rule" in vsync.out
        assert "SystemExit" not in vsync.err


@pytest.mark.parametrize("name", ['"SiteViews!Ask"', '"Cbcast!Install"', '"fail"'])
def test_a_name_in_a_step_does_not_reach_tlc_as_a_formula(name) -> None:
    text = min(traces_directory().glob("good/site_views/*")).read_text().replace(name, name[:-1] + '\\""')
    with pytest.raises(InputError, match="wrong form"):
        check_protocol_with_tlc([[json.loads(line) for line in text.splitlines()[1:]]])
