"""The tables and figures that are not generated agree with the code."""

from __future__ import annotations

import errno
import os
import re
from collections import defaultdict
from typing import get_args

import pytest

from support.pages import DOCS, page
from support.paths import ROOT
from vsync import messages
from vsync.check.narration.packets import _TAUGHT
from vsync.learn.mistakes import right
from vsync.node.host.metrics import Histogram, open_metrics
from vsync.node.values import calls
from vsync.sim.scenario import FACTS, STEPS
from vsync.testing import simulate
from vsync_dev.manual import restart_figure
from vsync_dev.manual.figure import figure, figures
from vsync_dev.renewal import RENEW


def test_the_daemon_protocol_has_each_call_and_notice() -> None:
    """The page lists their keys, too, and nothing else."""
    rows = dict(re.findall(r"^\| `(\w+)` \|([^|]*)\|", page("reference/daemon-protocol.md").text, re.MULTILINE))
    assert {name: {"id", *re.findall(r"`(\w+)`", keys)} for name, keys in rows.items()} == {
        each.__struct_config__.tag: {"id", *each.__struct_encode_fields__}
        for each in get_args(calls.Call | calls.Notice)
    }


def test_the_scenario_format_has_each_step_and_fact() -> None:
    """It lists exactly the forms that the parser knows."""
    tables = page("reference/scenario-format.md").text.partition("## Steps")[2]
    assert set(re.findall(r"^\| `([^`]+)` \|", tables, re.MULTILINE)) == {
        form.replace("|", "\\|") for form in (*STEPS, *FACTS)
    }


def test_monitoring_has_each_status_field_and_only_real_metrics() -> None:
    """The status is that of a simulated node."""

    async def status_of(node):
        return node.status()

    status, text = simulate(status_of, nodes=1).results[1], page("operations/monitoring.md").text
    assert [name for name in status if f"`{name}`" not in text] == []
    assert set(re.findall(r"vsync_\w+", text)) <= set(
        re.findall(r"vsync_\w+", open_metrics(status, defaultdict(Histogram)))
    )


def test_the_map_of_the_paper_leads_to_code_and_tests_for_each_section() -> None:
    """Each name is defined in the file that it links to, and each word selects a test of its file."""
    text = page("reference/paper.md").text.partition("## Departures")[0]
    sections = ["2.1", "2.2", "2.4", *(f"3.{k}" for k in range(1, 12)), "4.1", "5", "6", "7"]
    sections += [f"Figure {k}" for k in "123"]
    assert [each for each in sections if not re.search(rf"[|#,;] {each}[ ,:]", text)] == []
    rows = [line.split("|")[1:-1] for line in text.splitlines() if line.startswith("| ") and "| Python |" not in line]
    for part, _, *cells in rows:
        code, tests, guides = (re.findall(r"\[`?([^]`]+)`?\]\(([^)]+)\)", cell) for cell in cells)
        assert all((code, tests, guides)), part
        for name, path in code:
            source = (DOCS / "reference" / path).read_text(encoding="utf-8")
            names = name.split(".") if f"`{name}`" in cells[0] else []  # a plain word describes a whole file
            assert all(re.search(rf"(?m)(def |class |^){each}\b", source) for each in names), (name, path)
        for word, path in tests:
            source = (DOCS / "reference" / path).read_text(encoding="utf-8")
            assert word in path.rpartition("/")[2] or re.search(rf"def test_\w*{word}", source), (word, path)


def test_troubleshooting_quotes_real_messages() -> None:
    """Each part of a message between its placeholders occurs in the source."""
    files = [
        path
        for package in ("node", "tools", "cli", "modelcheck")
        for path in (ROOT / "src/vsync" / package).rglob("*.py")
    ]
    source = re.sub(r'"\n\s+f?"', "", "".join(path.read_text(encoding="utf-8") for path in files))
    messages = re.findall(r"^\| `([^`]+)` \|", page("operations/troubleshooting.md").text, re.MULTILINE)
    assert len(messages) > 30
    parts = [part.strip(" ,:;'") for message in messages for part in re.split(r"\b[A-Z]{4,}\b|\.\.\.", message)]
    missing = [part for part in parts if part not in source and part != os.strerror(errno.ECONNREFUSED).lower()]
    assert not missing, missing


@pytest.mark.record
def test_the_figures_are_those_of_runs_of_the_protocols() -> None:
    """And no other figure is stored beside them."""
    stored = {path.relative_to(DOCS.parent).as_posix() for path in (DOCS / "images" / "how").iterdir()}
    drawn = figures()
    assert stored <= drawn.keys()
    outdated = [path for path, text in drawn.items() if (DOCS.parent / path).read_text(encoding="utf-8") != text]
    assert not outdated, RENEW
    assert "Flush for view 2: update" in figure()


def test_the_run_that_loses_a_sale_keeps_it_with_the_watermark() -> None:
    assert "restarts with 5 books" in (DOCS / "images" / "how" / "stale-restart.svg").read_text(encoding="utf-8")
    assert restart_figure.run_with(right, seconds=12)[-1]["label"] == "restarts with 4 books"


def test_the_class_of_a_packet_is_found_from_its_label() -> None:
    """The glossary has each label that is not the name of its class."""
    rows = re.findall(r"(?m)^\| ([^|]+) \| (`.*) \|$", page("concepts/glossary.md").text.partition("## Packets")[2])
    listed = {getattr(messages, name): label for label, names in rows for name in re.findall(r"`(\w+)`", names)}
    with_arguments = {
        messages.ViewProposal: "Propose",
        messages.NumberProposed: "propose",
        messages.NumberGiven: "final",
    }
    assert listed == _TAUGHT | with_arguments
