"""The generated parts that list what a node has: settings, metrics and guarantees; and the lessons' mistakes."""

from __future__ import annotations

import inspect
import re

import msgspec

from vsync import Settings
from vsync.check.guarantees.properties import GUARANTEES
from vsync.learn.lesson import lessons_in
from vsync.learn.mistakes import listed_mistakes, mistake_in
from vsync.node.host.metrics import COUNTERS, GAUGES, HISTOGRAMS, LABELLED_GAUGES
from vsync.testing.campaign.progress import PROGRESS
from vsync_dev.manual.markdown import first_paragraph, table


def settings() -> str:
    """The settings of a node, from the docstring and the fields of `Settings`."""
    section = inspect.cleandoc(Settings.__doc__ or "").partition("Attributes:\n")[2].partition("\n\n")[0]
    meanings = dict(re.findall(r"^    (\w+): (.*(?:\n        .*)*)", section, re.MULTILINE))
    return table(
        ["Setting", "Default", "Meaning"],
        (
            (f"`{field.name}`", _default(field.default), meanings[field.name].replace("``", "`"))
            for field in msgspec.structs.fields(Settings)
        ),
    )


def _default(value: object) -> str:
    return "" if value in ("", (), None) else f"`{str(value).lower()}`"


def metrics() -> str:
    """The metrics of a node."""
    gauges = [(f"`vsync_{name}`", "gauge", text) for name, text in (GAUGES | LABELLED_GAUGES).items()]
    counters = [(f"`vsync_{name}_total`", "counter", text) for name, text in COUNTERS.items()]
    histograms = [(f"`vsync_{name}`", "histogram", text) for name, text in HISTOGRAMS.items()]
    return table(["Metric", "Type", "Meaning"], gauges + counters + histograms)


def guarantees() -> str:
    """The safety guarantees, from their checkers."""
    return table(["Guarantee", "Rule"], ((name, first_paragraph(each.__doc__)) for name, each in GUARANTEES.items()))


def mistakes() -> str:
    """The broken protocols that are made for lessons, and the mutants that the bundled lessons use."""
    used = {step.text("protocol") for lesson in lessons_in() for step in lesson.steps if "protocol" in step.keys}
    own, *of_modules = listed_mistakes().values()
    names = [*own, *(name for names in of_modules for name in names if name in used)]
    return table(["Name", "Mistake"], ((f"`{name}`", first_paragraph(mistake_in(name))) for name in names))


def liveness() -> str:
    """The liveness guarantees, from their checker."""
    return table(["Guarantee", "Rule", "Holds if"], ((name, g.says, g.holds_if) for name, g in PROGRESS.items()))
