"""TLC reads the rules of the specification itself, or the report says that it has not."""

from __future__ import annotations

import re
import tomllib
from pathlib import Path
from typing import Any

import pytest

from cases.modelcheck.validation.test_boundary import accepted_among, two_members
from properties.modelcheck.test_store_histories import sequential
from support.command_line import unwrapped
from support.paths import ROOT
from vsync.files.locate import module_folders, modules_from, spec_file, traces_directory
from vsync.modelcheck.tla.tla_source import read_module
from vsync.modelcheck.validation.histories import NARROWED, REPLACED
from vsync.modelcheck.validation.protocol import WRITERS
from vsync.modelcheck.validation.recorded.lease import TRACE_LEASE
from vsync.modelcheck.validation.recorded.system import IF_NEEDED, TRACE_SYSTEM
from vsync.modelcheck.validation.replacements import RECORD, replaced_definitions, unread_edits
from vsync.modelcheck.validation.service import check_files_with_tlc


def edit(folder: Path, module: str, name: str, body: str) -> None:
    original = read_module(spec_file(f"{module}.tla"))
    start, length = original.definitions[name].start, len(original.definitions[name].body)
    (folder / f"{module}.tla").write_text(f"{original.text[:start]} {body}{original.text[start + length :]}")


@pytest.mark.long
@pytest.mark.java
def test_a_rule_is_replaced_only_for_the_trace_that_needs_it(tmp_path: Path) -> None:
    """Even if both are checked together, only the older trace escapes an edit that forbids all welcomes."""
    today = two_members().lines
    older = [
        line | {"arguments": line["arguments"] | {"older": True}} if line.get("action") == "Groups!Welcome" else line
        for line in today
    ]
    assert [[*TRACE_SYSTEM.steps(lines).replaced] for lines in (today, older)] == [[], ["HasSeen"]]
    edit(tmp_path, "Groups", "HasSeen", "FALSE")
    with modules_from([tmp_path, *module_folders()]):
        assert accepted_among({"older": older, "today": today}) == ["older"]


@pytest.mark.long
@pytest.mark.java
def test_the_report_names_an_edit_that_is_replaced(vsync: Any, tmp_path: Path) -> None:
    """But not one that TLC has read."""
    edit(tmp_path, "Groups", "Named", "0")
    edit(tmp_path, "CbcastLists", "Few", "9")
    trace = traces_directory() / "good/system/flush_ends_before_a_welcome.jsonl"
    assert vsync("check", "--spec", trace, "--spec-directory", tmp_path) == 0
    assert "your edit of Groups!Named, which TraceSystem replaces by NamedHere." in " ".join(vsync.out.split())
    assert "Few" not in vsync.out
    assert "TLC warns" not in vsync.out


def test_an_edit_is_named_if_only_a_replaced_definition_uses_it(tmp_path: Path) -> None:
    """TraceLease replaces PromiseTo, and so never reads PromiseTime."""
    assert [phrase for each in WRITERS for phrase in unread_edits(each.module, each.replaced)] == []
    edit(tmp_path, "Lease", "PromiseTime", "0")
    with modules_from([tmp_path, *module_folders()]):
        phrases = [*unread_edits("TraceLease", TRACE_LEASE.replaced)]
    assert phrases == ["Lease!PromiseTime, which TraceLease replaces by RecordedPromise"]


@pytest.mark.long
@pytest.mark.java
def test_the_report_on_a_history_names_an_edit_that_is_replaced(vsync: Any, tmp_path: Path) -> None:
    """In this Store no write has an effect, so it does not have the accepted history."""
    edit(tmp_path, "Store", "Data", "Initial")
    sequential("write a -; read - a", tmp_path / "history")
    assert vsync("check", "--model", "register", "--spec", tmp_path / "history", "--spec-directory", tmp_path) == 0
    assert "your edit of Store!Data, which TraceStore replaces by DataOf" in unwrapped(vsync.out)


@pytest.mark.long
@pytest.mark.java
def test_a_rejection_names_an_edit_that_the_search_does_not_follow(vsync: Any, tmp_path: Path) -> None:
    """This Store allows a stale read, but TraceStore tries no version from before a call."""
    call = read_module(spec_file("Store.tla")).definitions["Call"].body
    edit(tmp_path, "Store", "Call", call.replace("Len(history)", "1"))
    sequential("write a -; write b -; read - a", tmp_path / "history")
    assert vsync("check", "--model", "register", "--spec", tmp_path / "history", "--spec-directory", tmp_path) == 1
    assert "may miss behaviors that your edit of Store!Call allows" in unwrapped(vsync.out)


@pytest.mark.long
@pytest.mark.java
def test_an_edit_of_delivery_integrity_is_read(tmp_path: Path) -> None:
    """Even in a trace in which each delivery has its multicast."""
    edit(tmp_path, "VSProperties", "DeliveryIntegrity", 'Messages("deliver") = {}')
    with modules_from([tmp_path, *module_folders()]):
        (result,) = check_files_with_tlc([traces_directory() / "good/service/join.jsonl"])
    assert [name for _, name in result.first_events] == ["DeliveryIntegrity"]


def test_each_replacement_was_written_for_the_present_definition() -> None:
    """If this fails, give the replacement the same edit, and then put the new digest into replacements.toml."""
    replaced = {writer.module: dict(writer.replaced) for writer in WRITERS}
    replaced["TraceSystem"] |= IF_NEEDED
    every = [*replaced.items(), ("TraceStore", REPLACED), ("TraceStore", NARROWED)]
    digests = {name: digest for each in every for name, digest, _ in replaced_definitions(*each)}
    assert tomllib.loads(RECORD.read_text(encoding="utf-8")) == digests


def test_the_notes_name_all_that_is_replaced_for_whole_sites() -> None:
    page = (ROOT / "spec/checks/README.md").read_text(encoding="utf-8")
    assert [name for name in (*TRACE_SYSTEM.replaced, *IF_NEEDED) if f"`{name}`" not in page] == []


@pytest.mark.long
@pytest.mark.java
def test_the_report_on_a_scenario_names_an_edit_that_is_replaced(vsync: Any, tmp_path: Path) -> None:
    """In a clone, the specification is edited in place."""
    edit(tmp_path, "Groups", "Named", "0")
    with modules_from([tmp_path, *module_folders()]):
        assert vsync("scenario", "flush_keeps_a_number", "--spec") == 0
    assert "your edit of Groups!Named" in unwrapped(vsync.out)


@pytest.mark.long
@pytest.mark.java
def test_the_report_has_the_warnings_of_tlc(vsync: Any, tmp_path: Path) -> None:
    """From the steps, the guarantees and a history alike, each with its line in the edited file."""
    places = []
    for module, name in (("Groups", "HasSeen"), ("VSProperties", "DeliveryIntegrity"), ("Store", "Call")):
        original = read_module(spec_file(f"{module}.tla"))
        definition = original.definitions[name]
        before = original.text[: definition.start].split("\n")
        misspelled = "[[count |-> 0] EXCEPT !.cuont = 1].count = 0"
        edit(tmp_path, module, name, f"{misspelled} /\\ (\n{' ' * len(before[-1])}{definition.body}\n )")
        places.append(rf"TLC warns: [^:]*EXCEPT[^:]* line {len(before)}, col \d+ of module {module}")
    trace = traces_directory() / "good/system/flush_ends_before_a_welcome.jsonl"
    assert vsync("check", "--spec", trace, "--spec-directory", tmp_path) == 0
    report = unwrapped(vsync.out)
    sequential("write a -; read - a", tmp_path / "history")
    assert vsync("check", "--model", "register", "--spec", tmp_path / "history", "--spec-directory", tmp_path) == 0
    report += unwrapped(vsync.out)
    assert [place for place in places if not re.search(place, report)] == [], report


@pytest.mark.long
@pytest.mark.java
@pytest.mark.parametrize(
    ("module", "name"), [("Groups", "Welcome"), ("VSProperties", "DeliveryIntegrity"), ("Store", "Call")]
)
def test_an_error_comes_with_all_that_tlc_has_said(module: str, name: str, vsync: Any, tmp_path: Path) -> None:
    """Its line is that of the edited file, and the warning and the printed value before it are not lost."""
    original = read_module(spec_file(f"{module}.tla"))
    line = original.text.count("\n", 0, original.definitions[name].start) + 1
    edit(tmp_path, module, name, "PrintT(6 * 7) /\\ [[count |-> 0] EXCEPT !.cuont = 1].cuont = 1")
    file = tmp_path / f"{module}.tla"
    file.write_text(file.read_text().replace("\nEXTENDS ", "\nEXTENDS TLC, "))
    sequential("write a -", tmp_path / "history")
    trace = traces_directory() / "good/system/flush_ends_before_a_welcome.jsonl"
    given = ("--model", "register", tmp_path / "history") if module == "Store" else (trace,)
    assert vsync("check", "--spec", *given, "--spec-directory", tmp_path) == 2
    error, _, warnings = unwrapped(vsync.out + vsync.err).partition("TLC warns")
    assert "EXCEPT" in warnings
    assert re.search(rf"to line {line}, col\w* \d+ (in|of module) {module}", error), error
    assert "prints 42" in warnings


@pytest.mark.long
@pytest.mark.java
def test_an_error_does_not_hide_what_another_module_has_rejected(vsync: Any, tmp_path: Path) -> None:
    edit(tmp_path, "TraceCbcast", "TraceNext", "[a |-> line].b = 1")
    edit(tmp_path, "TraceSiteViews", "TraceNext", "line < 0 /\\ line' = line")
    trace = traces_directory() / "good/cbcast/join_leave_crash.jsonl"
    assert vsync("check", "--spec", trace, "--spec-directory", tmp_path) == 2
    assert "TraceSiteViews does not allow line" in unwrapped(vsync.out + vsync.err)
