"""The page, the schema and the harness describe the same protocol."""

import json
import re

import jsonschema
import pytest

from support.log_node import log_nodes
from vsync.conform import Scenario, Settings, protocol
from vsync.conform.cost import ReferenceNodes
from vsync.conform.moves import (
    AddNode,
    Commit,
    Compact,
    Crash,
    Flush,
    Join,
    Leave,
    Multicast,
    RemoveNode,
    Restart,
    Settle,
    Suspect,
)
from vsync.conform.repeatability import output_line
from vsync.conform.results import play
from vsync.files.locate import PACKAGE, docs_directory

SCHEMA = json.loads((PACKAGE / "conform" / "schema.json").read_text())
PAGE = "".join((docs_directory() / "reference" / f"conform-{name}.md").read_text() for name in ("protocol", "log"))
INPUTS, OUTPUTS = (SCHEMA["$defs"][name]["$defs"] for name in ("inputs", "outputs"))


def is_valid(line, direction):
    schema = {"$defs": SCHEMA["$defs"], "$ref": f"#/$defs/{direction}"}
    return jsonschema.Draft202012Validator(schema).is_valid(json.loads(line))


def test_the_page_names_every_type_field_and_feature():
    jsonschema.Draft202012Validator.check_schema(SCHEMA)
    assert set(OUTPUTS) == set(protocol.TYPES) - {"error"}
    fields = {field for body in (INPUTS | OUTPUTS).values() for field in body["properties"]}
    names = (*INPUTS, *OUTPUTS, *fields, *protocol.FEATURES, *protocol.LOG_FEATURES)
    assert [name for name in names if not re.search(f'[`"]{name}[`"]', PAGE)] == []


def test_the_example_of_the_page_is_valid():
    lines = re.findall(r"^([<>]) (\{.*)$", PAGE, re.MULTILINE)
    assert lines
    assert all(is_valid(line, "input" if sign == ">" else "output") for sign, line in lines)


def test_the_lines_of_real_runs_are_valid_and_have_every_input():
    moves = (Multicast("n1"), Flush("n1"), Join(), Settle(), Suspect("n2", 1, "n3"), Leave("n3"), Settle(), Crash("n4"))
    samples = {}
    runs = [play(ReferenceNodes(), Settings(level=level), Scenario(4, moves)) for level in ("views", "state")]
    of_a_log = (Commit(), Compact("n1"), AddNode("n1"), RemoveNode("n1", "n2"), Restart("n3"))
    runs.append(play(log_nodes("connections", "membership"), Settings(level="log"), Scenario(3, of_a_log)))
    for run in runs:
        for step in run.steps:
            lines = [("input", step.line), *(("output", output_line(step.node, each)) for each in step.outputs)]
            samples |= {
                (direction, *json.loads(line)["body"], json.loads(line)["body"]["type"]): line
                for direction, line in lines
            }
    assert {key[-1] for key in samples if key[0] == "input"} >= set(INPUTS)
    assert [line for key, line in samples.items() if not is_valid(line, key[0])] == []


@pytest.mark.parametrize(
    "body",
    [
        {},
        {"type": "deliver", "message": "m1"},
        {"type": "deliver", "message": "", "sender": "n1"},
        {"type": "set_timer", "timer": "t", "after_ms": 0.5},
        {"type": "apply", "entry": "e1", "index": 0},
        {"type": "snapshot"},
        {"type": "ok", "id": "r1", "entries": [1]},
        {"type": "install", "view": {"id": 0, "members": ["n1"]}},
        {"type": "install", "view": {"id": 2, "members": []}},
        {"type": "install", "view": {"id": 2, "members": ["n1", "n1"]}},
    ],
)
def test_the_schema_and_the_harness_reject_the_same(body):
    line = json.dumps({"src": "n1", "dest": "c1", "body": body}).encode()
    assert not is_valid(line, "output")
    with pytest.raises(protocol.Misbehaviour):
        protocol.read_output(line, "n1")


def test_both_take_a_whole_number_with_a_fraction_for_an_integer():
    line = b'{"src": "n1", "dest": "c1", "body": {"type": "set_timer", "timer": "t", "after_ms": 20.0}}'
    assert is_valid(line, "output")
    assert protocol.read_output(line, "n1") == protocol.SetTimer(timer="t", after_ms=20)
