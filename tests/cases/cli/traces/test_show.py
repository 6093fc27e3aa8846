"""`vsync show`: what it says about the diagram that it wrote."""

import json
from pathlib import Path

import pytest

from support.command_line import CommandLine, unwrapped
from support.short_logs import trace
from vsync import Trace
from vsync.check import check_file
from vsync.check.show.model import Model
from vsync.check.show.page import Sheet, as_page
from vsync.files.locate import traces_directory
from vsync.modelcheck.apalache.itf import with_formula
from vsync.traces.format import FAILURE, Header
from vsync.traces.record import record_of
from vsync.traces.writer import TraceWriter

TRACES = traces_directory()


TWO_VIOLATIONS = TRACES / "foreign" / "one_delivery_moved_across_a_view.jsonl"


def test_a_drawing_says_what_it_shows(screen: CommandLine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """If a trace has several groups, the report says which one is shown first, and where the others are."""
    monkeypatch.chdir(tmp_path)
    several = TRACES / "good" / "service" / "overlapping_groups_in_one_order.jsonl"
    assert screen("show", several) == 0
    assert "the page has the others, too" in unwrapped(screen.out)
    assert screen("show", several, "-o", "one.svg") == 0
    assert "--group draws another" in unwrapped(screen.out)
    assert screen("show", TWO_VIOLATIONS) == 1
    assert "vsync explain" in screen.out


def test_a_picture_leaves_out_the_step_that_would_exceed_its_limit(screen, tmp_path, monkeypatch) -> None:
    """In a large group, one step has an event of each member."""
    monkeypatch.setattr("vsync.check.show.selection.EVENTS_MAX", 12)
    members = [*"abcdefghij"]
    lines = [
        {"format": "vsync-trace", "version": 1},
        *({"event": "install", "process": each, "view": {"id": 1, "members": members}} for each in members),
        {"event": "multicast", "process": "a", "message": "x", "primitive": "abcast"},
        *({"event": "deliver", "process": each, "message": "x"} for each in members),
    ]
    (trace := tmp_path / "run.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    assert screen("show", trace, "-o", tmp_path / "run.svg") == 0
    assert "11 of 21 events" in unwrapped(screen.out)


@pytest.mark.parametrize("name", ["strong_total_order/two_clients_of_no_group", "weak_total_order/across_two_groups"])
def test_a_notebook_marks_the_same_events(screen, tmp_path, name) -> None:
    """These violations rest on events outside one group."""
    trace, picture = TRACES / "bad" / f"{name}.jsonl", tmp_path / "run.svg"
    assert screen("show", trace, "-o", picture) == 1
    assert Trace(trace)._repr_html_().count("event marked") == picture.read_text().count("event marked") > 0


def test_the_current_folder_is_refused_like_any_other(screen) -> None:
    assert screen("show", ".") == 2
    assert "internal error" not in screen.err


@pytest.mark.parametrize(("status", "is_counterexample"), [(None, True), ("violation", True), ("passed", False)])
def test_a_run_of_a_model_that_has_passed_is_no_counterexample(vsync, tmp_path, status, is_counterexample) -> None:
    """Quint writes the runs of its tests in the format of Apalache's counterexamples."""
    path = tmp_path / "run.itf.json"
    path.write_text(json.dumps({"#meta": {"status": status}, "vars": ["x"], "states": [{"x": 0}, {"x": 1}]}))
    assert vsync("show", path, "-o", tmp_path / "run.svg") == is_counterexample
    assert ("A counterexample" in vsync.out + (tmp_path / "run.svg").read_text(encoding="utf-8")) == is_counterexample


def test_a_counterexample_names_the_formula_that_it_violates(vsync, tmp_path) -> None:
    """Its events need not violate any guarantee."""
    itf = tmp_path / "run.itf.json"
    itf.write_bytes(with_formula(json.dumps({"vars": ["x"], "states": [{"x": 0}]}).encode(), "AgreementInv"))
    for path in itf, trace("p 1:p", str(tmp_path / "t.jsonl"), source="TLC, MCSiteViews, AgreementInv"):
        assert vsync("show", path, "-o", tmp_path / "run.html") == 1
        assert "it violates AgreementInv" in " ".join(vsync.out.split())
        assert "it violates AgreementInv" in (tmp_path / "run.html").read_text(encoding="utf-8")


@pytest.mark.parametrize("logs", ["p 1:p", "a 1:ab 2:ab | b 2:ab", "a 1:ab"], ids=["holds", "conflict", "missing log"])
@pytest.mark.parametrize(
    ("header", "words"),
    [
        ({"source": "TLC, MCSiteViews, AgreementInv"}, "it violates AgreementInv"),
        ({"configuration": {FAILURE: {"error": "they differ", "steps": [], "table": []}}}, "they differ"),
    ],
    ids=["counterexample", "application"],
)
def test_a_run_whose_header_says_that_it_failed_is_violated_on_every_path(vsync, tmp_path, logs, header, words) -> None:
    (tmp_path / "logs").mkdir()
    path, report = trace(logs, str(tmp_path / "logs/t.jsonl"), **header), tmp_path / "junit.xml"
    for command, *options in ("check", "--junit", report), ("explain",), ("show", "-o", tmp_path / "run.html"):
        assert vsync(command, path, *options) == 1
        assert words in " ".join(vsync.out.split())
    assert "<failure" in report.read_text(encoding="utf-8")
    trace("q 1:qr", str(tmp_path / "logs/a.jsonl"), run="undecided")
    assert check_file(tmp_path / "logs").verdict.startswith("violated: ")


def test_a_chosen_guarantee_is_all_that_is_asked_of_a_counterexample(vsync, tmp_path) -> None:
    path = trace("p 1:p", str(tmp_path / "t.jsonl"), source="TLC, MCSiteViews, AgreementInv")
    assert {vsync(command, path, "--guarantee", "SelfInclusion") for command in ("check", "explain")} == {0}


def test_the_advice_for_a_cut_log_names_the_commands_that_take_it(vsync, tmp_path) -> None:
    path = trace("a 1:ab 2:ab | b 2:ab", str(tmp_path / "t.jsonl"))
    assert vsync("show", path, "-o", tmp_path / "run.html") == 2
    assert "pass --allow gaps. Only `vsync check` and `vsync explain` take" in " ".join(vsync.out.split())
    assert vsync("check", path, "--allow", "gaps") == vsync("explain", path, "--allow", "gaps") == 0


def write_groups(path, count, wrong):
    """The last group has the fewest events. In those that are `wrong`, a message is delivered twice."""
    lines = [{"format": "vsync-trace", "version": 1}]
    for number in range(count):
        own = {"process": f"p{number}", "group": f"g{number}"}
        lines.append({"event": "install", "view": {"id": 1, "members": [own["process"]]}, **own})
        for name in range(2 * (count - number)):
            lines += [{"event": kind, "message": f"m{number}-{name}", **own} for kind in ("multicast", "deliver")]
        lines += lines[-1:] * (number in wrong)
    path.write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    return len(lines)


def test_a_page_has_the_violated_groups_and_claims_none_that_it_leaves_out(screen, tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    last = write_groups(Path("run.jsonl"), 15, wrong=(14,))
    assert screen("show", "run.jsonl") == 1
    assert "the page lists 12 of the 15 groups" in unwrapped(screen.out)
    page = Path("run.html").read_text()
    assert "lists 12 of the 15 groups" in page
    assert "<option>g14</option>" in page
    write_groups(Path("run.jsonl"), 15, wrong=())
    screen("show", "run.jsonl", "--from", last - 3)
    assert "those of group g14; the page lists 1 of the 15 groups" in unwrapped(screen.out)


@pytest.mark.parametrize("source", ["TLC, Model, Safe", "vsync conform"])
def test_a_page_that_shows_more_than_its_trace_is_kept(source, screen, tmp_path, monkeypatch) -> None:
    """The page of a model has all its steps, and that of `vsync conform` has the packets."""
    monkeypatch.chdir(tmp_path)
    with TraceWriter("run.jsonl", Header(source=source)) as writer:
        writer.write({"event": "install", "process": "a", "view": {"id": 1, "members": ["a"]}})
    screen("show", "run.jsonl")
    screen("show", "run.jsonl")
    assert not Path("run.trace.html").exists(), "its own page is replaced"
    record = record_of(Path("run.jsonl"))[1]
    fuller = as_page([Sheet(name="run", model=Model(record, record.events, group=None))], "run", "All steps.")
    Path("run.html").write_text(fuller, "utf-8")
    screen("show", "run.jsonl")
    assert Path("run.html").read_text("utf-8") == fuller
    assert "run.html is kept" in unwrapped(screen.out)
    assert ("lacks the other steps" in Path("run.trace.html").read_text("utf-8")) == source.startswith("TLC")
