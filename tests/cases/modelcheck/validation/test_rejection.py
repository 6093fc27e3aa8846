"""A rejection names the condition that is false, or the variable with both its values, and the Python method."""

from __future__ import annotations

import json
import pkgutil
from pathlib import Path
from typing import Any

import pytest

from cases.modelcheck.validation import test_boundary, test_contents
from vsync.locate import spec_file, traces_directory
from vsync.modelcheck.validation import protocol
from vsync.modelcheck.validation.protocol import check_protocol_with_tlc
from vsync.modelcheck.validation.rejection import OTHER_METHODS

FORBIDDEN = traces_directory() / "forbidden"


def lines_of(path: Path) -> list[dict[str, Any]]:
    return [json.loads(line) for line in path.read_text(encoding="utf-8").splitlines()[1:]]


@pytest.mark.java
def test_an_edit_of_the_specification_is_explained_at_its_line(vsync: Any, tmp_path: Path) -> None:
    """The trace is correct for the code. The command shows the new guard, and the method that lacks it."""
    text = spec_file("Groups.tla").read_text(encoding="utf-8")
    before, guard, after = text.partition("/\\ Decides(s, g)\n")
    (tmp_path / "Groups.tla").write_text(f"{before}{guard}        /\\ applied[s] > 99\n{after}", encoding="utf-8")
    trace = traces_directory() / "good/system/flush_ends_before_a_welcome.jsonl"
    assert vsync("check", "--spec", trace, "--spec-directory", tmp_path / "none") == 2
    assert vsync("check", "--spec", trace, "--spec-directory", tmp_path) == 1
    said, line = " ".join(vsync.out.split()), len(before.splitlines()) + 1
    assert f"Groups!Verify (Groups.tla, line {line}): applied[s] > 99 applied[s] is 2 s is 1.1 " in said
    assert "Python: vsync.protocols.groups.actions.GroupsActions.verify" in said


@pytest.mark.java
@pytest.mark.long
def test_a_variable_is_shown_with_both_its_values() -> None:
    """Each value is attributed to the side that has it."""
    (result,) = check_protocol_with_tlc([lines_of(FORBIDDEN / "flush/keeps_what_is_stable.jsonl")], explain=True)
    assert result.explanation[0].startswith("The variable received differs after the step")
    assert result.explanation[1:3] == ("  the specification has {<<1.1.1, 1>>}", "  the trace has {}")
    assert result.explanation[-1] == "Python: vsync.protocols.flush.FlushMachine.forward"


@pytest.mark.java
@pytest.mark.long
def test_every_forbidden_trace_is_explained() -> None:
    """By a condition of the recorded step, and not of another action that is disabled too."""
    paths = sorted(FORBIDDEN.rglob("*.jsonl"))
    results = check_protocol_with_tlc(map(lines_of, paths), explain=True)
    explained = {path.stem: result.explanation for path, result in zip(paths, results, strict=True)}
    for name, lines in explained.items():
        assert lines[0].startswith(("This is false", "The variable")), name
        assert lines[-1].startswith("Python: "), name
    assert "Flush!Confirm > Flush!HasFlushes" in explained["confirms_too_early"][0]
    assert explained["delivers_some_of_it"][1].strip() == "m.ids = e.ids"


@pytest.mark.java
@pytest.mark.long
def test_an_early_abcast_of_a_site_is_explained_by_its_order() -> None:
    """And not by the rule for the deliveries at the end of an epoch, which does not allow it either."""
    lines = test_contents.lines_of()
    delivery = next(line for line in lines if line.get("action") == "Abcast!DeliverInOrder")
    order = next(place for place, line in enumerate(lines) if line.get("action") == "Abcast!Order")
    (result,) = check_protocol_with_tlc([[*lines[:order], delivery]], explain=True)
    assert "Abcast!DeliverInOrder" in result.explanation[0]
    assert "ReadyInOrder" in result.explanation[1]


def with_line(lines: list[Any], change: Any, **fields: Any) -> list[Any]:
    """The run with the lines that `change` returns in place of the first that has these fields or arguments."""
    at = next(at for at, line in enumerate(lines) if fields.items() <= (line | line.get("arguments", {})).items())
    return [*lines[:at], *change(lines[at]), *lines[at + 1 :]]


def lost(line: Any) -> list[Any]:
    return []


def twice(line: Any) -> list[Any]:
    return [line, line]


def changed(**new: Any) -> Any:
    return lambda line: [line | ({"arguments": line["arguments"] | new} if "action" in line else new)]


def sentences(runs: list[Any], writer: Any) -> list[str]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(protocol, "WRITERS", (writer,))  # the others would accept, and take their time
        return [result.explanation[0] for result in check_protocol_with_tlc(runs, explain=True)]


@pytest.mark.java
def test_wrong_contents_are_explained_in_words() -> None:
    """The sentence names the process, what it gets, and what has happened to that."""
    run, calls = test_contents.lines_of(), test_contents.lines_of(test_contents.question)
    hand = {"action": "TraceContents!Hand", "process": "1.1.1"}
    runs = [
        with_line(run, changed(digest="0"), event="deliver", process="1.1.1"),
        with_line(run, changed(digest="0"), **hand, kind="abcast"),
        with_line(run, changed(kind="gbcast"), **hand, kind="abcast"),
        with_line(run, twice, **hand, kind="abcast"),
        with_line(run, lambda line: [line | {"action": "TraceContents!CatchUp"}], **hand, key="limit"),
        with_line(run, lost, **hand, kind="abcast"),
        with_line(run, changed(value=""), **hand, key="limit"),
        with_line(run, changed(configuration="0"), **hand),
        with_line(run, changed(digest="0"), action="TraceContents!LoadState"),
        with_line(run, changed(borders="0"), action="TraceContents!LoadState"),
        with_line(calls, twice, label="gets a reply"),
        with_line(calls, changed(digest="0"), label="gets a reply"),
        with_line(calls, lost, action="TraceContents!CallReply"),
        with_line(calls, lambda line: [*changed(digest="0")(line), line], action="TraceContents!CallReply"),
    ]
    assert sentences(runs, protocol.TRACE_CONTENTS) == [
        "1.1.1 gets message 2.1.1:1, but it was changed on the way.",
        "1.1.1 gets message 2.1.1:1, but it was changed on the way.",
        "1.1.1 gets a message (gbcast of 2.1.1 to g1.1.1) in place of message 2.1.1:1.",
        "1.1.1 gets message 2.1.1:1 again, or after a later event.",
        "1.1.1 never gets the setting 'limit' of g1.1.1: its node has dropped it.",
        "1.1.1 gets message 2.1.1:2, but has skipped message 2.1.1:1.",
        "1.1.1 gets the setting 'limit' of g1.1.1, but it was changed on the way.",
        "1.1.1 joins with another configuration than the group has in view 1 of g1.1.1.",
        "2.1.1 gets the state of g1.1.1 with other bytes than its donor has saved.",
        "2.1.1 gets the state of g1.1.1 split into other chunks than its donor has saved.",
        "1.1.2 gets direct reply 1 of 1.1.1 again, or after a later one.",
        "1.1.2 gets direct reply 1 of 1.1.1, but it was changed on the way.",
        "1.1.2 gets a direct reply of 1.1.1, but that is not due: it comes twice or too early, or was never sent.",
        "1.1.2 gets direct reply 2 of 1.1.1, but has skipped direct reply 1 of 1.1.1.",
    ]


@pytest.mark.java
@pytest.mark.long
def test_wrong_events_of_a_site_are_explained_in_words() -> None:
    """So is a multicast that differs from the call."""
    run = test_boundary.mixed_calls()
    runs = [
        with_line(run, lost, event="deliver"),
        with_line(run, twice, event="deliver"),
        with_line(run, changed(message="1.1.1:2"), event="deliver"),
        with_line(run, lost, event="multicast"),
        with_line(run, lost, event="leave"),
        test_boundary.with_call(run, kind="uniform"),
        test_boundary.with_call(run, payload="other"),
    ]
    assert sentences(runs, protocol.TRACE_SYSTEM) == [
        "1.1.1 gets the event that 1.1.1:2 is sent as abcast to g1.1.1, but has skipped message 1.1.1:1.",
        "1.1.1 gets message 1.1.1:1, but that is not due: it comes twice or too early, or was never sent.",
        "1.1.1 gets message 1.1.1:2 in place of message 1.1.1:1.",
        "1.1.1 does not get the event that 1.1.1:1 is sent as abcast to g1.1.1, which is due by this line.",
        "2.1.1 does not get the end of its membership of g1.1.1, which is due by this line.",
        "The site sends message 1.1.1:1 as abcast to g1.1.1, but the process has asked for uniform to g1.1.1.",
        "The site sends message 1.1.1:1 with another body than the process has given it.",
    ]


def test_the_methods_that_explanations_name_exist() -> None:
    """So do the definitions for which they stand."""
    for name, methods in OTHER_METHODS.items():
        module, definition = name.split("!")
        assert f"\n{definition}" in spec_file(f"{module}.tla").read_text(encoding="utf-8")
        assert all(callable(pkgutil.resolve_name(method)) for method in methods)
