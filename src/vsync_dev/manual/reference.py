"""Updates the parts of the manual that are generated from the source: `python docs/tooling/generate.py`.

Each part lies between `<!-- generated: NAME -->` and `<!-- end -->`, and the function NAME of this module writes it.
Further words after the name are the function's arguments. The results are kept in git, so that the pages are complete
without a build.
"""

from __future__ import annotations

import argparse
import inspect
import re
import textwrap
import tomllib
from collections.abc import Iterable, Iterator
from functools import cache
from importlib import import_module
from itertools import groupby
from pathlib import Path
from types import NoneType
from typing import Annotated, Any, Literal, get_args, get_origin, get_type_hints

import griffe
import msgspec

from vsync import Settings
from vsync.check.guarantees.properties import GUARANTEES
from vsync.cli.layout import counted
from vsync.cli.parser import Command, all_commands
from vsync.learn.course.assignments import ASSIGNMENTS
from vsync.learn.course.stages import Budget, Search, StoreRuns
from vsync.locate import spec_directory
from vsync.modelcheck.catalog.models import load_models
from vsync.node.host.metrics import COUNTERS, GAUGES, HISTOGRAMS
from vsync.public import APPLICATIONS, PROTOCOLS, public_names
from vsync.symbol_table import FieldType, SymbolTable
from vsync.testing.campaign.progress import PROGRESS
from vsync.types import WireStruct
from vsync.wire.codec import Packets
from vsync_dev.evidence import Evidence
from vsync_dev.mutants.by_rule.results import Store
from vsync_dev.mutants.by_rule.survey import Survey
from vsync_dev.mutants.matrix import markdown_table
from vsync_dev.tools.table1 import table1

DOCS = Path(__file__).resolve().parents[1]
PART = re.compile(r"(<!-- generated: ([^\n]+) -->\n).*?(<!-- end -->)", re.DOTALL)
API_PAGES = {
    "vsync.testing.callbacks": "callbacks",
    "vsync.testing": "testing",
    "vsync.conform": "conform",
    "vsync.tools": "tools",
    "vsync.blocking": "tools",
    "vsync.check": "traces",
    "vsync.traces": "traces",
    "vsync.sim": "traces",
    "vsync": "nodes",
}
"""The page in `reference/api` for each public module; the first matching prefix counts."""
FIRST = ("run", "Node", "Group", "Service", "Client", "simulate", "search", "Cluster", "check_file", "Application")
"""The entry points, which precede the other names of their modules."""


def updated(text: str) -> str:
    """Return the text of a page with all its generated parts up to date."""

    def fill(part: re.Match[str]) -> str:
        name, *arguments = part[2].split()
        return f"{part[1]}\n{globals()[name.replace('-', '_')](*arguments)}\n\n{part[3]}"

    return PART.sub(fill, text)


def table(headings: Iterable[str], rows: Iterable[Iterable[object]]) -> str:
    """Return a Markdown table."""
    lines = [[" ".join(str(cell).split()).replace("|", "\\|") for cell in row] for row in (headings, *rows)]
    lines.insert(1, ["---"] * len(lines[0]))
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def first_paragraph(docstring: str | None) -> str:
    """Return the summary of a docstring, as Markdown."""
    return (docstring or "").strip().partition("\n\n")[0].replace("``", "`")


def sentence(text: str) -> str:
    """Return a help text as Markdown, with options in code font and special characters escaped."""
    text = re.sub(r"(`[^`]*`)|(?<![\w-])(--[a-z][a-z0-9-]*)", lambda found: found[1] or f"`{found[2]}`", text)
    parts = re.split(r"(`[^`]*`)", text)
    return "".join(part if part.startswith("`") else re.sub(r"([*<\[])", r"\\\1", part) for part in parts)


def contents() -> str:
    """All pages, by the sections of the site's navigation."""
    sections: dict[str, list[str]] = {}
    navigation = (DOCS / "tooling" / "mkdocs.yml").read_text(encoding="utf-8").partition("\nnav:\n")[2]
    for section, page in re.findall(r"^ +- (?:(\w+): ?)?(\S+\.md)?$", navigation, re.MULTILINE):
        if section:
            links = sections[section] = []
        if page and page != "index.md":
            title = (DOCS / page).read_text(encoding="utf-8").partition("\n")[0].removeprefix("# ")
            links.append(f"[{title}]({page})")
    return table(["Section", "Pages"], ((name, " · ".join(links)) for name, links in sections.items()))


def stages(name: str) -> str:
    """The stages of an assignment."""
    rows = (
        (f"{number}. {stage.title}", stage.points, " and ".join(map(str, stage.after)), _test_of(stage.test))
        for number, stage in enumerate(ASSIGNMENTS[name].stages, start=1)
    )
    return table(["Stage", "Points", "Needs", "Test"], rows)


def _test_of(test: Search | Budget | StoreRuns) -> str:
    if isinstance(test, Budget):
        limits = {
            "{} packets": test.packets,
            "{} bytes in a packet": test.packet_bytes,
            "{} bytes in all": test.total_bytes,
            "{} % of the packets from one node": test.percent,
            **{f"{{}} ms until all deliver a message by {kind.upper()}": ms for kind, ms in test.delivery_ms},
        }
        most = "; ".join(words.format(f"{limit:,}") for words, limit in limits.items() if limit)
        return f"at most {most}{'; silence in the end' if test.then else ''}"
    if isinstance(test, StoreRuns) and test.state_bytes:
        return f"at most {test.state_bytes:,} bytes"
    faults = test.faults if isinstance(test, StoreRuns) else test.settings.possible_faults()
    scripted = counted(1 if isinstance(test, StoreRuns) else len(test.fixed), "scripted run")
    runs = f"{scripted} and {test.runs} random" if test.runs else scripted
    return f"{runs}; {'faults: ' + ', '.join(dict.fromkeys(faults)) if faults else 'no faults'}"


def typical_mistakes() -> str:
    """The wrong solutions of the assignments that the tests grade."""
    planted = tomllib.loads((DOCS.parent / "tests/properties/learn/course/solutions/mistakes.toml").read_text("utf-8"))
    rows = (
        (f"`{assignment}`", name.replace("_", " "), " and ".join(map(str, mistake["fails"])), mistake["points"])
        for assignment, mistakes in planted.items()
        for name, mistake in mistakes.items()
    )
    return table(["Assignment", "The solution", "Fails stage", "Points"], rows)


def api(page: str) -> str:
    """The public names of one API page. The site adds the full documentation of each name (`hooks.py`)."""
    names, rows = public_names(), {}
    for module in APPLICATIONS:
        if next(API_PAGES[prefix] for prefix in API_PAGES if module.startswith(prefix)) == page:
            for name in sorted(names[module], key=lambda name: FIRST.index(name) if name in FIRST else len(FIRST)):
                key = name, id(getattr(import_module(module), name))  # a name that two modules export is listed once
                rows.setdefault(key, (f"`{module}.{name}`", _summary(module, name)))
    return table(["Name", "Summary"], rows.values())


def _summary(module: str, name: str) -> str:
    value = getattr(import_module(module), name)
    if (inspect.isclass(value) or inspect.isfunction(value)) and value.__module__.startswith("vsync"):
        return first_paragraph(value.__doc__)
    docstring = _source()[f"{module}.{name}".removeprefix("vsync.")].docstring  # that of a constant or a type alias
    return first_paragraph(docstring.value if docstring else "")


@cache
def _source() -> Any:
    return griffe.load("vsync", allow_inspection=False)


def protocol_api() -> str:
    """The public names for those who drive the state machines themselves."""
    names = public_names()
    return table(
        ["Module", "Public names"],
        ((f"`{module}`", ", ".join(f"`{name}`" for name in names[module])) for module in PROTOCOLS),
    )


def commands() -> str:
    """An overview of all commands, and then a section for each."""
    groups = [(heading, list(group)) for heading, group in groupby(all_commands(), key=lambda each: each.group)]
    overview = table(
        ["Command", "Purpose"],
        (
            (f"[`vsync {each.name}`](#vsync-{each.name.replace(' ', '-')})", each.summary)
            for _, group in groups
            for each in group
        ),
    )
    sections = (f"## {heading}\n\n" + "\n\n".join(map(_command, group)) for heading, group in groups)
    return "\n\n".join([overview, *sections])


def _command(command: Command) -> str:
    description = "\n\n".join(
        textwrap.fill(sentence(each), 120, break_on_hyphens=False) for each in command.description.split("\n\n")
    )
    parts = [f"### vsync {command.name}", description]
    if arguments := list(_arguments(command.parser)):
        parts.append(table(["Argument", "Meaning"], arguments))
    parts.append(table(["Exit code", "Meaning"], ((code, sentence(text)) for code, text in command.exit_codes.items())))
    if command.examples:
        parts.append("\n".join(["```sh", *command.examples, "```"]))
    return "\n\n".join(parts)


def _arguments(parser: argparse.ArgumentParser) -> Iterator[tuple[str, str]]:
    for action in sorted(parser._actions, key=lambda action: bool(action.option_strings)):
        if action.dest in ("help", "json") or action.help == argparse.SUPPRESS:
            continue
        value = action.metavar or ("{" + ",".join(action.choices) + "}" if action.choices else action.dest.upper())
        value = {0: "", "?": f"[{value}]", "*": f"[{value} ...]", "+": f"{value} ..."}.get(action.nargs, value)
        spelling = f"{', '.join(action.option_strings)} {value}".strip()
        yield f"`{spelling}`", sentence((action.help or "") % vars(action))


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
    gauges = [(f"`vsync_{name}`", "gauge", text) for name, text in GAUGES.items()]
    counters = [(f"`vsync_{name}_total`", "counter", text) for name, text in COUNTERS.items()]
    histograms = [(f"`vsync_{name}`", "histogram", text) for name, text in HISTOGRAMS.items()]
    return table(["Metric", "Type", "Meaning"], gauges + counters + histograms)


def guarantees() -> str:
    """The safety guarantees, from their checkers."""
    return table(
        ["Guarantee", "Rule", "Needs", "Not exercised if"],
        (
            (name, first_paragraph(each.__doc__), ", ".join(each.needs), each.unexercised)
            for name, each in GUARANTEES.items()
        ),
    )


def liveness() -> str:
    """The liveness guarantees, from their checker."""
    return table(["Guarantee", "Rule", "Holds if"], ((name, g.says, g.holds_if) for name, g in PROGRESS.items()))


def packets() -> str:
    """Every class that a packet may contain, by tag and name."""
    found, work = set(), list(get_args(Packets))
    while work:
        kind = work.pop()
        work += [each for each in get_args(kind) if each is not ...]
        if isinstance(kind, type) and issubclass(kind, WireStruct) and kind not in found:
            found.add(kind)
            work += get_type_hints(kind).values()
    rows = []
    for kind in sorted(found, key=lambda each: (each.__struct_config__.tag or 0, each.__qualname__)):
        tag, hints = kind.__struct_config__.tag, get_type_hints(kind, include_extras=True)
        fields = "; ".join(f"`{name}` {_wire_type(hint)}" for name, hint in hints.items())
        rows.append((f"`{tag:#04x}`" if tag else "", f"`{kind.__qualname__}`", fields or "none"))
    return table(["Tag", "Class", "Fields"], rows)


def _wire_type(kind: Any) -> str:
    words = {int: "integer", bool: "boolean", str: "text", bytes: "bytes", SymbolTable: "table", NoneType: "nothing"}
    origin, arguments = get_origin(kind), get_args(kind)
    if origin is Annotated:
        return f"number from {arguments[1].ge}"
    if origin is Literal:
        return "one of " + ", ".join(arguments)
    if origin is frozenset:
        return f"set of {_wire_type(arguments[0])}"
    if origin is tuple and arguments[-1] is ...:
        return f"list of {_wire_type(arguments[0])}"
    if origin is tuple:
        return f"({', '.join(map(_wire_type, arguments))})"
    if arguments:  # a union; its `str` is only for machines that run on their own, and is never sent
        return " or ".join(_wire_type(each) for each in arguments if each is not str)
    return words.get(kind) or kind.__qualname__


def field_types() -> str:
    """The types of the fields of a symbol table."""
    return table(["Type", "Holds"], ((f"`{int(kind):#04x}`", kind) for kind in FieldType))


def models() -> str:
    """The TLC models, by the module that they check."""
    sections = []
    everything = sorted(load_models(spec_directory()), key=lambda model: (model.checks, model.tier != "quick"))
    for module, group in groupby(everything, key=lambda model: model.checks):
        rows = (
            (
                f"`{model.name}`",
                model.kind,
                "verify" if model.verify else "CI" if model.ci else model.tier,
                "holds" if model.verdict == "holds" else f"violates `{model.by}`",
                f"{model.states:,}" if model.states else f"{model.random.runs} random runs" if model.random else "",
                sentence(model.note),
            )
            for model in group
        )
        sections.append(f"## {module}\n\n" + table(["Model", "Kind", "Tier", "Expected", "States", "Bounds"], rows))
    total = (
        f"There are {len(everything)} models. `vsync verify` checks the {sum(model.verify for model in everything)} of "
        f"the tier *verify*. CI checks those, and the {sum(model.ci and not model.verify for model in everything)} of "
        "the tier *CI*."
    )
    return "\n\n".join([total, *sections])


EVIDENCE_HEADINGS = {
    "overview": ["Behaviour", "Specified by", "Models", "Bugs", "Refines", "Composed", "Traces", "Proved"],
    "bounds": ["Behaviour", "Largest model in CI", "Largest model"],
    "proofs": ["Proof", "Proves", "Leaves out"],
    "ties": ["Model", "Bounds", "States"],
    "seams": ["Assumption", "Invariant", "Planted bug", "Holds without the bug", "States"],
    "apalache": ["Proof", "Sizes", "Invariants", "Planted mistakes"],
}


def evidence(part: str) -> str:
    """One of the tables of what is specified, checked and proved."""
    return table(EVIDENCE_HEADINGS[part], getattr(_evidence(), part)())


def unspecified() -> str:
    """The behaviours without a specification."""
    *names, last = (each.name for each in _evidence().behaviours if not each.module)
    return textwrap.fill(f"These have tests but no specification: {', '.join(names)}, and {last}.", 120)


@cache
def _evidence() -> Evidence:
    return Evidence(spec_directory())


def kill_matrix() -> str:
    """Which check finds how many mutants."""
    return markdown_table().strip()


def mutants_by_rule(side: Literal["spec", "code"]) -> str:
    """What became of the mutants that are made by rule."""
    survey = Survey(spec_directory(), Store())
    heading, *rows = survey.table(side, survey.mutants(side))
    return table(heading, rows)


def table_1() -> str:
    """The multicasts of each call, counted in a simulated run, beside Table I of the paper."""
    rows = ((cost.call, cost.paper, cost.measured, cost.why) for cost in table1())
    return table(["Call", "The paper", "Measured", "Why they differ"], rows)


if __name__ == "__main__":
    for path in sorted(DOCS.rglob("*.md")):
        before = path.read_text(encoding="utf-8")
        if (after := updated(before)) != before:
            path.write_text(after, encoding="utf-8")
            print(f"updated {path.relative_to(DOCS.parent)}")
