"""Each action of the specification has a method in the code, and each registered method an action.

The exceptions are listed below: `PARTS` has the definitions without a method, and `UNCHECKED` the actions that no trace
may have. The names of the guarantees are compared in test_guarantees.py.

The tools and most parts of the node register no actions. Their functions name them instead, as in
`Spec: Prefetch!Begin`. The last tests compare those names with `behaviours.toml`, and with the `Python:` line of
each module.
"""

from __future__ import annotations

import ast
import re
from collections import defaultdict
from functools import cache
from pathlib import Path

import pytest

from vsync.actions import ACTIONS
from vsync.errors import InputError
from vsync.files.locate import spec_directory, spec_text
from vsync.modelcheck.validation.protocol import WRITERS, check_protocol_with_tlc
from vsync.node.durability import list_changes, machine  # noqa: F401  (they register actions)
from vsync.node.lifecycle import machine as lifecycle  # noqa: F401  (it registers actions)
from vsync.protocols import lease, watermarks  # noqa: F401  (they register actions)
from vsync.protocols.abcast import AbcastMachine
from vsync.protocols.cbcast import CbcastMachine
from vsync.protocols.cbcast_lists import CbcastListsMachine
from vsync.protocols.failure_detector import FailureDetectorMachine
from vsync.protocols.gbcast import GbcastMachine
from vsync.protocols.groups import GroupsMachine
from vsync.protocols.link import LinkMachine, Links
from vsync.protocols.site_views import (
    SiteViewsMachine,
    WitnessMachine,  # noqa: F401  (it registers an action)
)
from vsync.protocols.state_transfer import Limits, MemberMachine
from vsync.sim.world import ENVIRONMENT_ACTIONS
from vsync.types import Address, Kind, View
from vsync_dev.checkout import checkout_tests
from vsync_dev.evidence import Evidence

#: Definitions that change variables and are no steps of their own, each with what it is instead.
PARTS = {
    "Flush": {
        "SendTo": "a part of several actions",
        "Disseminate": "the part of Cbcast!Multicast that Flush does",
        "Arrives": "the guard of the receiving actions",
        "DeliverHeld": "the part of Cbcast!Deliver that Flush does",
        "Advance": "the part of Cbcast!Install that Flush does",
        "Agree": "what SiteViews does, seen from Flush; a trace has it as the steps of SiteViews",
        "Lose": "a packet lost in a crash leaves no line: it just never arrives",
    },
    "Cbcast": {},
    "CbcastLists": {
        "Begin": "what multicasts of all kinds have in common",
        "Complete": "what deliveries of all kinds have in common",
        "Addressing": "the history variable of the refinement",
    },
    "Abcast": {
        "After": "a part of the deliveries",
        "Below": "what CbcastLists and Flush do",
        "ForgetNumbers": "what CbcastLists!Forget does, seen from Abcast",
    },
    "Gbcast": {
        "TellAll": "a part of MulticastAlone, Close and HandOver",
        "Gather": "what ReceiveClose and ReceiveHandover have in common",
        "Unclosed": "what Gbcast leaves alone",
    },
    "SiteViews": {
        "Unvoted": "a part of Install and Cease",
        "Follow": "a part of several actions",
        "Want": "what Suspect and Ask have in common",
        "Interrogate": "what TakeOver and Reconsider have in common",
        "Stopped": "what Crash and Cease have in common",
        "Lose": "a packet lost in a crash leaves no line: it just never arrives",
    },
    "Groups": {
        "Record": "a part of several actions",
        "Due": "a part of Record",
        "Unseen": "a part of several actions",
        "Propose": "a part of several actions",
        "SendTo": "a part of several actions",
        "Handed": "a part of the receiving actions",
        "ReplaceDirectory": "what ApplyChanges and ApplySites have in common",
        "Crash": "what SiteViews does, seen from Groups; a trace has it as a step of SiteViews",
        "Lose": "a packet lost in a crash leaves no line: it just never arrives",
        "AgreeOnChanges": "what Gbcast does, seen from Groups",
        "Exclude": "what SiteViews does, seen from Groups",
        "AgreeOnSites": "what SiteViews does, seen from Groups",
        "GenuineProp": "a guarantee, of steps",
    },
    "Link": {
        "Dropping": "a part of Crash, Meet and Forget",
        "SendTo": "a part of several actions",
        "Arrives": "a part of Receive and Discard",
        "Begin": "a Links is made, for a new incarnation",
        "Crash": "a Links is no more",
        "Fault": "what the network does to a datagram leaves no line",
    },
    "StateTransfer": {
        "SendTo": "a part of several actions",
        "Arrives": "the guard of the receiving actions",
        "Begin": "what Complete and Found have in common",
        "HearsInOrderStep": "the hypothesis of a theorem, of steps",
        "Order": "what Groups does, seen from StateTransfer",
        "Notice": "what SiteViews does, seen from StateTransfer",
        "Crash": "a site has crashed; a trace has it as a service event",
        "Lose": "a packet lost in a crash leaves no line: it just never arrives",
    },
    "FailureDetector": {
        "OverloadProp": "a guarantee, of steps",
        "TogetherProp": "a guarantee, of steps",
        "UndisturbedStep": "the condition of a guarantee, of steps",
        "StrongCompletenessProp": "a guarantee, with a condition on steps",
        "ExcusedProp": "a guarantee, of steps",
        "OwnHeartbeatProp": "a guarantee, of steps",
        "Keep": "a part of Watch and Crash",
        "Arrives": "the guard of Hear, Trust and Discard",
        "Broken": "a part of Hear and Trust",
        "Pass": "what time it is comes with each input",
        "Tick": "a case of Pass",
        "Pause": "a site that is held up does nothing; how long, it sees by its own timer",
        "Crash": "a site that has crashed has no detector",
    },
}
#: Actions that are made of other definitions, and name no variable themselves.
DERIVED = {
    "SiteViews": {"Suspect", "Ask", "TakeOver", "Reconsider", "Crash", "Cease"},
    "CbcastLists": {"Multicast", "Deliver"},
    "Gbcast": {"ReceiveClose"},
}
#: The modules that a module extends, and whose variables it shows too.
EXTENDED = {
    "Cbcast": ("Flush",),
    "CbcastLists": ("Flush",),
    "Abcast": ("CbcastLists", "Flush"),
    "Gbcast": ("Abcast", "CbcastLists", "Flush"),
}
#: The actions that TLC does not check.  A trace that has one is refused, with its line.
UNCHECKED = {
    "CbcastLists!Multicast": "a site takes Abcast!MulticastAtOnce instead",
    "CbcastLists!Deliver": "a site delivers by Abcast!DeliverAtOnce, which is made of it",
    "CbcastLists!Install": "a site installs by Gbcast!InstallNext, which is made of Abcast!InstallInOrder",
    "Abcast!InstallInOrder": "a site installs by Gbcast!InstallNext, which is made of it",
}
TRACE_MODULES = {
    "Flush": "TraceCbcast",
    "Cbcast": "TraceCbcast",
    "SiteViews": "TraceSiteViews",
    "Groups": "TraceSystem",
    "Lifecycle": "TraceLifecycle",
    "Durability": "TraceDurability",
    "Link": "TraceLink",
    "FailureDetector": "TraceFailureDetector",
    "Lease": "TraceLease",
    "Watermarks": "TraceWatermarks",
}


def definitions(module: str) -> dict[str, str]:
    """The operators that a module defines, with their bodies, without comments."""
    text = spec_text(module)
    text = re.sub(r"\(\*.*?\*\)", "", text, flags=re.DOTALL)
    text = re.sub(r"\\\*.*", "", text)
    pieces = re.split(r"^(\w+)(?:\([^)]*\))? ==", text, flags=re.MULTILINE)
    return dict(zip(pieces[1::2], pieces[2::2], strict=True))


def steps(module: str) -> set[str]:
    """The definitions of a module that change variables, without those of the environment and parts of others."""
    bodies = definitions(module)
    changing = {name for name, body in bodies.items() if re.search(r"\w'|UNCHANGED", body)}
    derived = DERIVED.get(module, set())
    combined = {"Attend", "React", "FlushReact", "CbcastReact", "Handle", "Coordinate"}
    combined |= {"GroupsReact", "AbcastReact", "AbcastReactInEpoch", "GbcastReact", "FlushOutside", f"{module}Next"}
    return (changing | (derived & bodies.keys())) - combined - PARTS[module].keys()


@pytest.mark.parametrize("module", sorted(PARTS))
def test_each_action_of_the_specification_is_a_method_and_back(module: str) -> None:
    """The actions of a module are exactly those that the class of the same name registers."""
    registered = {name.partition("!")[2] for name in (*ACTIONS, *ENVIRONMENT_ACTIONS) if name.startswith(f"{module}!")}
    assert steps(module) == registered


@pytest.mark.parametrize("module", sorted(PARTS))
def test_what_is_called_a_part_exists_and_is_no_action(module: str) -> None:
    """The list of exceptions names only existing operators that no class registers."""
    assert PARTS[module].keys() <= definitions(module).keys()
    assert not {f"{module}!{name}" for name in PARTS[module]} & ACTIONS.keys()


@pytest.mark.parametrize("module", sorted(TRACE_MODULES))
def test_each_action_can_be_checked_in_a_trace(module: str) -> None:
    """The Trace module of a module knows exactly its registered actions."""
    text = spec_text(TRACE_MODULES[module])
    checked = set(re.findall(rf'"({module}!\w+)"', text))
    assert checked == {name for name in (*ACTIONS, *ENVIRONMENT_ACTIONS) if name.startswith(f"{module}!")}


def checked_actions() -> set[str]:
    """The actions that some Trace module knows."""
    texts = (spec_text(writer.module) for writer in WRITERS)
    return {name for text in texts for name in re.findall(r'"(\w+!\w+)"', text)}


def test_each_action_is_checked_by_a_trace_module_or_listed_with_the_reason() -> None:
    """Each registered action is checked by a Trace module, or is listed with a reason."""
    registered = {*ACTIONS, *ENVIRONMENT_ACTIONS}
    assert registered - checked_actions() == UNCHECKED.keys()


@pytest.mark.parametrize("action", sorted(UNCHECKED))
def test_an_action_that_no_trace_module_knows_is_refused_with_its_line(action: str) -> None:
    """An action that cannot be checked is refused, with its line."""
    step = {"action": action, "site": "1.1", "arguments": {}, "variables": {}}
    with pytest.raises(InputError, match="line 3"):
        check_protocol_with_tlc([[{"move": "found", "sites": ["1.1"]}, step]])


def test_trace_modules_check_only_actions_that_there_are() -> None:
    """Trace modules know only actions that the code or the environment registers."""
    assert checked_actions() <= {*ACTIONS, *ENVIRONMENT_ACTIONS}


@pytest.mark.parametrize("module", sorted(PARTS))
def test_the_variables_of_a_snapshot_bear_the_names_of_the_specification(module: str) -> None:
    """The variables in a trace have their TLA+ names."""
    site = Address.of_site(1)
    layered = CbcastMachine(site.process(1))
    group, first = Address(1, 1, 1, Kind.GROUP), View(id=1, members=(site.process(1),))
    snapshots = {
        "Flush": layered.below.snapshot(),
        "Cbcast": layered.snapshot(),
        "CbcastLists": CbcastListsMachine(site).snapshot(),
        "Abcast": AbcastMachine(site).snapshot(),
        "Gbcast": GbcastMachine(site).snapshot(),
        "SiteViews": SiteViewsMachine(site).snapshot(),
        "Groups": GroupsMachine(site).snapshot(),
        "StateTransfer": MemberMachine(site.process(1), group, first, Limits(), complete=True).snapshot(),
        "Link": Links(site).snapshot() | LinkMachine(site, Address.of_site(2)).snapshot(),
        "FailureDetector": FailureDetectorMachine(site).snapshot(),
    }
    text = spec_text(module)
    for below in EXTENDED.get(module, ()):
        text += spec_text(below)
    declared = set(re.findall(r"^    (\w+),? +\\\*", text, flags=re.MULTILINE))
    assert snapshots[module].keys() <= declared


# -- From a module to its code ------------------------------------------------------------------

ROOT = checkout_tests().parent
#: The packages that perform actions. Others, such as `modelcheck`, only speak about them.
IMPLEMENTATION = ("protocols", "site", "node", "tools")
#: A module that only composes others has no code of its own.
BEHAVIOURS = [each for each in Evidence(spec_directory()).behaviours if each.module and not each.composes]
#: The actions of `behaviours.toml`. Those of a behaviour with the key `traced` are defined in that other module.
LISTED = sorted({f"{each.traced or each.module}!{action}" for each in BEHAVIOURS for action in each.actions})
LISTED_MODULES = sorted({name.partition("!")[0] for name in LISTED})
#: A `Spec:` note ends with its paragraph, or with the docstring or comment that it is in.
NOTE = re.compile(r'''# Spec: .*|Spec: (?s:.*?)(?=\n\n|""")|@action\(".*"\)''')


def names_at_functions(source: str) -> set[str]:
    """The names of the form `Module!Name` that the functions of a file have in a `Spec:` note or in `@action`."""
    lines = source.splitlines()
    names = set()
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            first = min(each.lineno for each in (node, *node.decorator_list))
            for note in NOTE.findall("\n".join(lines[first - 1 : node.end_lineno])):
                names.update(re.findall(r"\w+!\w+", note))
    return names


@cache
def files_by_name() -> dict[str, set[Path]]:
    """For each name of the form `Module!Name`, the files of the implementation in which a function has it."""
    files = defaultdict(set)
    for package in IMPLEMENTATION:
        for path in (ROOT / "src" / "vsync" / package).rglob("*.py"):
            source = path.read_text(encoding="utf-8")
            if re.search(r"\w![A-Z]", source):  # parsing all files would take twice as long
                for name in names_at_functions(source):
                    files[name].add(path)
    return dict(files)


def python_line(module: str) -> list[Path]:
    """The files and folders on the `Python:` line of a module. A bare file name is in the folder of the one before."""
    line = re.search(r"Python: (.*?)(?:\(\*\*\*|^EXTENDS)", spec_text(module), flags=re.DOTALL | re.MULTILINE)
    assert line, f"the header of {module} has no `Python:` line"
    paths = []
    for word in re.findall(r"src/[\w/]+(?:\.py)?|\w+\.py", line[1]):
        paths.append(ROOT / word if "/" in word else paths[-1].with_name(word))
    return paths


def test_only_a_function_can_name_an_action() -> None:
    """A name does not count in the docstring of a file, in passing, or without its module."""
    source = '''
"""Spec: M!InFile."""

@action("M!Registered")
def first():
    """It is like M!InPassing.

    Spec: M!Named, Bare,
    M!OnNextLine.

    Unlike M!Later, it waits.
    """
    second()  # Spec: M!InComment.
'''
    assert names_at_functions(source) == {"M!Registered", "M!Named", "M!OnNextLine", "M!InComment"}


def test_each_listed_action_is_named_at_a_function() -> None:
    """So a reader who has a module open finds the code of an action by searching for `Module!Action`."""
    unnamed = [name for name in LISTED if name not in files_by_name()]
    assert not unnamed, "add `Spec: Module!Action` to the docstring of the function that performs each of these"


@pytest.mark.parametrize("module", LISTED_MODULES)
def test_the_python_line_has_each_file_that_performs_a_listed_action(module: str) -> None:
    """The line may have the file itself, or a folder around it."""
    line = python_line(module)
    files = {path for name in LISTED if name.startswith(f"{module}!") for path in files_by_name().get(name, ())}
    omitted = [path for path in sorted(files) if not any(path.is_relative_to(each) for each in line)]
    assert not omitted, f"add these files to the `Python:` line of {module}"


@pytest.mark.parametrize("module", LISTED_MODULES)
def test_each_file_on_the_python_line_refers_to_the_module(module: str) -> None:
    """Otherwise the code has moved, and the line sends the reader to the wrong place."""
    for path in python_line(module):
        assert path.exists()
        files = sorted(path.rglob("*.py")) if path.is_dir() else [path]
        notes = [note for file in files for note in NOTE.findall(file.read_text(encoding="utf-8"))]
        assert re.search(rf"\b{module}\b", " ".join(notes)), f"{path} has no `Spec:` note that names {module}"
