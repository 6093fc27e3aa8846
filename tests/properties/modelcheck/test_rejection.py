"""A rejection names the condition that is false, or the variable with both its values, and the Python method."""

from __future__ import annotations

import json
import pkgutil
from pathlib import Path
from typing import Any

import pytest

from properties.modelcheck import test_contents
from vsync.locate import spec_file, traces_directory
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


def test_the_methods_that_explanations_name_exist() -> None:
    """So do the definitions for which they stand."""
    for name, methods in OTHER_METHODS.items():
        module, definition = name.split("!")
        assert f"\n{definition}" in spec_file(f"{module}.tla").read_text(encoding="utf-8")
        assert all(callable(pkgutil.resolve_name(method)) for method in methods)
