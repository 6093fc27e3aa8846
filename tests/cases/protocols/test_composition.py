"""The composed modules avoid a fault of TLC."""

from __future__ import annotations

import re

import pytest

from vsync.files.locate import spec_directory

TEXTS = {path.stem: path for path in spec_directory().rglob("*.tla")}


def code_of(module: str) -> str:
    """The text of a module without comments; empty for a standard module."""
    text = TEXTS[module].read_text(encoding="utf-8") if module in TEXTS else ""
    return re.sub(r"\\\*.*|^====.*", "", re.sub(r"\(\*.*?\*\)", "", text, flags=re.DOTALL), flags=re.MULTILINE)


def listed_after(keywords: str, module: str) -> set[str]:
    """The names that follow these keywords in a module."""
    lists = re.findall(rf"\b(?:{keywords})\s+((?:\w+\s*,\s*)*\w+)", code_of(module))
    return set(re.findall(r"\w+", " ".join(lists)))


def reached(module: str, keywords: str) -> set[str]:
    """The module, and all that it names after these keywords, directly or not."""
    return {module}.union(*(reached(other, keywords) for other in listed_after(keywords, module)))


@pytest.mark.parametrize(
    "module", ["MCSystemRandom", "MCSystemNode", "TraceStateTransfer", "MCSystemDiscovery", "TraceSystem"]
)
def test_no_variable_has_the_name_of_a_definition_in_an_instance(module: str) -> None:
    """TLC 2.15 looks a name up in the state first, so it would read the variable in place of the definition."""
    variables = {name for each in reached(module, "EXTENDS") for name in listed_after("VARIABLES?", each)}
    assert "crashed" in variables
    clashes = {
        (each, name)
        for each in reached(module, "EXTENDS|INSTANCE")
        for name in re.findall(r"(\w+)(?:\([^()]*\)|\[[^\]]*\])?\s*==", code_of(each))
        if name in variables
    }
    assert clashes == set()
