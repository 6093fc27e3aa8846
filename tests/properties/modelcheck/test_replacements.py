"""TLC reads the rules of the specification itself, or the report says that it has not."""

from __future__ import annotations

import tomllib
from pathlib import Path
from typing import Any

import pytest

from properties.modelcheck.test_boundary import accepted_among, two_members
from vsync.locate import docs_directory, module_folders, modules_from, spec_file, traces_directory
from vsync.modelcheck.tla.tla_source import read_module
from vsync.modelcheck.validation.protocol import WRITERS
from vsync.modelcheck.validation.recorded.system import IF_NEEDED, TRACE_SYSTEM
from vsync.modelcheck.validation.replacements import RECORD, replaced_definitions


def edit(folder: Path, module: str, name: str, body: str) -> None:
    original = read_module(spec_file(f"{module}.tla"))
    start, length = original.definitions[name].start, len(original.definitions[name].body)
    (folder / f"{module}.tla").write_text(f"{original.text[:start]} {body}{original.text[start + length :]}")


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


@pytest.mark.java
def test_the_report_names_an_edit_that_is_replaced(vsync: Any, tmp_path: Path) -> None:
    """But not one that TLC has read."""
    edit(tmp_path, "Groups", "Named", "0")
    edit(tmp_path, "CbcastLists", "Few", "9")
    trace = traces_directory() / "good/system/flush_ends_before_a_welcome.jsonl"
    assert vsync("check", "--spec", trace, "--spec-directory", tmp_path) == 0
    assert "your edit of Groups!Named, which TraceSystem replaces by NamedHere." in " ".join(vsync.out.split())
    assert "Few" not in vsync.out


def test_each_replacement_was_written_for_the_present_definition() -> None:
    """If this fails, give the replacement the same edit, and then put the new digest into replacements.toml."""
    replaced = {writer.module: dict(writer.replaced) for writer in WRITERS}
    replaced["TraceSystem"] |= IF_NEEDED
    digests = {name: digest for each in replaced.items() for name, digest, _ in replaced_definitions(*each)}
    assert tomllib.loads(RECORD.read_text(encoding="utf-8")) == digests


def test_the_manual_names_all_that_is_replaced_for_whole_sites() -> None:
    page = (docs_directory() / "concepts/verification.md").read_text(encoding="utf-8")
    assert [name for name in (*TRACE_SYSTEM.replaced, *IF_NEEDED) if f"`{name}`" not in page] == []
