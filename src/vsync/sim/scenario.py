"""Parses scenarios: scripted runs in plain English, in which crashes and arrivals have an exact order.

A scenario is a text file: a title, a description with a ``Source:``, a line ``---``, and then one step a line. Each
step must match one of the forms in the tables ``STEPS`` and ``FACTS``. `vsync.sim.scenario_steps` explains their
meaning, and `vsync.sim.scenario_runner` runs them.

In a form, ``{name}`` stands for a word or a list of words (``1.1, 2.1 and 3.1``), ``[...]`` is optional, and ``(s)``
and ``are`` agree with their subject.
"""

from __future__ import annotations

import difflib
import re
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final, get_args

from attrs import frozen

from vsync.errors import InputError
from vsync.files.locate import remedy_for, traces_directory
from vsync.messages import FlushPacket, Heartbeat, Packet, SiteMessage, TransferPacket, Unheard
from vsync.sim.scenario_steps import (
    EVERYTHING,
    Add,
    ArriveAt,
    Begin,
    Blocks,
    CallFlush,
    ComesBefore,
    ComesBy,
    Configure,
    Corrected,
    Crash,
    CrashSite,
    Create,
    Delivers,
    EndOfSetup,
    Expect,
    Fact,
    FireTimer,
    FlushReturns,
    Gone,
    HasLeft,
    HasState,
    Hold,
    InFlight,
    InOneOrder,
    Installs,
    InView,
    IsCalled,
    Join,
    Kill,
    Leave,
    LookUp,
    Multicast,
    Refused,
    Release,
    Run,
    SeesSetting,
    Sends,
    Start,
    StartSite,
    Step,
    Suspect,
    Takes,
    Trust,
)
from vsync.traces.files import whole_text
from vsync.types import Address

FILE_BYTES_MAX: Final = 1 << 20
SUFFIX: Final = ".story"

#: The packets whose names in scenario files differ from those of their classes. Files may use either.
PACKET_WORDS: Final = {"ViewProposal": "Propounded"}

#: The kinds of packets that a step may name.
KINDS: Final = frozenset(
    PACKET_WORDS.get(kind.__name__, kind.__name__)
    for kind in (*get_args(SiteMessage | Packet | TransferPacket | FlushPacket), Heartbeat, Unheard)
)
PRIMITIVES: Final = {"CBCAST": "cbcast", "ABCAST": "abcast", "uniform ABCAST": "uniform", "GBCAST": "gbcast"}

# -- Forms --------------------------------------------------------------------------------------------

STEPS: Final[Mapping[str, type[Any]]] = {
    "the system begins with {sites}": Begin,
    "{processes} start(s)": Start,
    "{site} starts": StartSite,
    "{process} creates {group} [with credentials {word}]": Create,
    "{processes} join(s) {group} [with credentials {word}] [with {state:its state}]": Join,
    "{process} adds {other} to {group}": Add,
    "{process} leaves {group}": Leave,
    "{process} kills {group}": Kill,
    "{process} sets {setting} in {group}": Configure,
    "{process} looks up {group}": LookUp,
    "{process} multicasts {message} to {targets} [by {primitive}]": Multicast,
    "{process} calls flush": CallFlush,
    "{processes} crash(es)": Crash,
    "{site} crashes [losing {kind} to {sites}]": CrashSite,
    "{sites} suspect(s) {site}": Suspect,
    "{sites} trust(s) {site}": Trust,
    "{kind} from {site} arrives at {sites}": ArriveAt,
    "hold {kind} from {sources} [to {sites}]": Hold,
    "release": Release,
    "the timer {timer} of {site} goes off": FireTimer,
    "run [with {timers:timers}] [until {fact}]": Run,
    "{process} is called {name}": IsCalled,
    "the scenario begins": EndOfSetup,
    "expect [{manner:not|never}] {fact}": Expect,
}
FACTS: Final[Mapping[str, type[Any]]] = {
    "{processes} deliver(s) {message}": Delivers,
    "{processes} deliver(s) {message} before {item}": Delivers,
    "{processes} deliver(s) {message} in view {number} of {group}": Delivers,
    "{processes} deliver(s) {message} and {item} in one order": InOneOrder,
    "{who} are in view {number} of {group} [with {members}]": InView,
    "{who} install(s) view {number} of {group}": Installs,
    "{who} are no more": Gone,
    "{processes} are out of {group}": HasLeft,
    "{process} is refused {group}: {reason}": Refused,
    "{process} is corrected about {group}": Corrected,
    "{processes} see(s) {setting}": SeesSetting,
    "the flush of {process} returns": FlushReturns,
    "{process} has the state of {group}": HasState,
    "{sites} block(s)": Blocks,
    "{message} comes to {site} by {kind} from {source}": ComesBy,
    "{message} comes to {site} before {item}": ComesBefore,
    "{who} take(s) {action}": Takes,
    "{source} sends {kind} [to {site}]": Sends,
    "{kind} is in flight from {source} to {site}": InFlight,
}

_AND = r"(?:, and |, | and )"
_SITE, _PROCESS, _NAME = r"\d+\.\d+", r"\d+\.\d+\.\d+", r"[a-z]\w*"


def _list_of(word: str) -> str:
    return rf"{word}(?:{_AND}{word})*"


_WORDS: Final[Mapping[str, str]] = (
    dict.fromkeys(("site", "source"), _SITE)
    | dict.fromkeys(("sites", "sources"), _list_of(_SITE))
    | dict.fromkeys(("process", "other"), _PROCESS)
    | dict.fromkeys(("processes",), _list_of(_PROCESS))
    | dict.fromkeys(("who", "members"), rf"(?:{_list_of(_PROCESS)}|{_list_of(_SITE)})")
    | dict.fromkeys(("group", "message"), _NAME)
    | {
        "targets": _list_of(rf"(?:{_NAME}|{_PROCESS})"),
        "setting": rf"{_NAME}=\w+",
        "item": rf"{_NAME}(?:=\w+)?",
        "kind": r"[A-Z]\w+|everything",
        "number": r"\d+",
        "word": r"\S+",
        "name": r"[^\W\d]\w*",
        "timer": r"\w+",
        "reason": r".+",
        "action": r"\w+!\w+",
        "primitive": "|".join(PRIMITIVES),
        "fact": r".+",
    }
)
_LISTS = {"sites", "sources", "processes", "who", "members"}


def _pattern(form: str) -> re.Pattern[str]:
    """Return the regular expression that matches a form."""
    pieces = re.split(r"\{(\w+)(?::([^}]*))?\}", form)
    out = ""
    for index in range(0, len(pieces), 3):
        plain = re.sub(r" ?\[", lambda found: f"(?:{found[0][:-1]}", pieces[index]).replace("]", ")?")
        plain = re.sub(r"\((s|es)\)", r"(?:\1)?", plain)
        out += re.sub(r"\bare\b", "(?:is|are)", plain)
        if index + 1 < len(pieces):
            name, fixed = pieces[index + 1], pieces[index + 2]
            out += f"(?P<{name}>{fixed or _WORDS[name]})"
    return re.compile(out.replace("(?: (?:", "(?:(?: "))


_STEP_PATTERNS = {form: _pattern(form) for form in STEPS}
_FACT_PATTERNS = {form: _pattern(form) for form in FACTS}

# -- Parsing ------------------------------------------------------------------------------------------


@frozen(kw_only=True)
class NumberedStep:
    """A step with its line number and its text."""

    line: int
    text: str
    step: Step


@frozen(kw_only=True)
class Scenario:
    """A scenario: its title, its description, its source and its steps."""

    title: str
    prose: str
    source: str
    steps: tuple[NumberedStep, ...]

    @property
    def expectations(self) -> int:
        """The number of ``expect`` steps."""
        return sum(isinstance(numbered.step, Expect) for numbered in self.steps)

    @property
    def names(self) -> dict[str, str]:
        """The names that the scenario gives its processes and their sites, by address."""
        names: dict[str, str] = {}
        for numbered in self.steps:
            if isinstance(step := numbered.step, IsCalled):
                names[str(step.process)] = step.name
                names.setdefault(str(step.process.at), step.name)
        return names


def bundled_scenarios() -> dict[str, Path]:
    """Return the scenario files that come with vsync, by name, such as ``flush/join_during_a_flush``."""
    directory = traces_directory() / "scenarios"
    files = sorted(directory.rglob(f"*{SUFFIX}"))
    return {file.relative_to(directory).with_suffix("").as_posix(): file for file in files}


def read_scenario(path: Path) -> Scenario:
    """Read a scenario from a file.

    Args:
        path: The file, in UTF-8, of at most 1 MiB.

    Returns:
        The scenario.

    Raises:
        InputError: If the file cannot be read or parsed.
    """
    try:
        text = whole_text(path, FILE_BYTES_MAX, "scenario", "split it into several")
    except FileNotFoundError as error:
        raise InputError(f"{path}: no such file; {remedy_for(path)}") from error
    return parse_scenario(text, str(path))


def parse_scenario(text: str, name: str) -> Scenario:
    """Parse a scenario.

    Args:
        text: The content of a scenario file.
        name: What error messages call it.

    Returns:
        The scenario.

    Raises:
        InputError: If a part is missing, or a step matches none of the forms.
    """
    lines = [line.rstrip() for line in text.splitlines()]
    if "---" not in lines:
        raise InputError(f"{name}: the line --- is missing. Add it between the description and the steps")
    rule = lines.index("---")
    head = [line.strip() for line in lines[:rule] if line.strip()]
    source = next((index for index, line in enumerate(head) if line.startswith("Source: ")), None)
    if source is None or source < 2:
        raise InputError(
            f"{name}: the header of the scenario is incomplete. Above the line ---, write a title, a description, "
            "and a line that starts with 'Source: '"
        )
    return Scenario(
        title=head[0],
        prose=" ".join(head[1:source]),
        source=" ".join(head[source:]).removeprefix("Source: "),
        steps=tuple(_steps(lines, rule, name)),
    )


def _steps(lines: Sequence[str], rule: int, name: str) -> Iterator[NumberedStep]:
    multicast_at: dict[str, int] = {}
    named: dict[str, Address] = {}
    for number, line in enumerate(lines[rule + 1 :], start=rule + 2):
        words = " ".join(line.partition("#")[0].split())
        if not words:
            continue
        try:
            step = _step(_with_present_phrases(words))
        except InputError as error:
            raise InputError(f"{name}: line {number}: {error}") from error
        if isinstance(step, Multicast):
            if step.message in multicast_at:
                raise InputError(
                    f"{name}: line {number}: message {step.message} is already multicast in "
                    f"line {multicast_at[step.message]}. Give each message its own name"
                )
            multicast_at[step.message] = number
        if isinstance(step, IsCalled) and named.setdefault(step.name, step.process) != step.process:
            raise InputError(f"{name}: line {number}: {named[step.name]} is already called {step.name}. Choose another")
        yield NumberedStep(line=number, text=words, step=step)
    if not any(line.partition("#")[0].strip() for line in lines[rule + 1 :]):
        raise InputError(f"{name}: the scenario has no steps. Write them below the line ---")


def _step(words: str) -> Step:
    step: Step = _sentence(words, _STEP_PATTERNS, STEPS)
    return step


def _fact(words: str) -> Fact:
    fact: Fact = _sentence(words, _FACT_PATTERNS, FACTS)
    return fact


def _sentence(words: str, patterns: Mapping[str, re.Pattern[str]], forms: Mapping[str, type[Any]]) -> Any:
    """Parse a step or a fact. Raises ``InputError`` with similar forms if it matches none."""
    for form, pattern in patterns.items():
        if (found := pattern.fullmatch(words)) is not None:
            given = {field: _value(field, text) for field, text in found.groupdict().items() if text}
            return forms[form](**given)
    near = difflib.get_close_matches(_bare(words), [_bare(form) for form in forms], n=3, cutoff=0.3)
    similar = [form for form in forms if _bare(form) in near] or list(forms)
    raise InputError(f"cannot parse {words!r}. Did you mean: {'; or: '.join(similar)}?")


def _bare(words: str) -> str:
    """Return the words of a sentence or form without placeholders, brackets and addresses."""
    plain = re.sub(r"\{[^}]*\}|\[|\]|\((?:s|es)\)|\d+(?:\.\d+)+", "", words)
    return " ".join(plain.replace(" are ", " is ").split())


def _value(field: str, text: str) -> Any:
    """Return the value of a placeholder. Raises ``InputError`` if the text is invalid."""
    if field in _LISTS:
        return tuple(Address.parse(word) for word in re.split(_AND, text))
    match field:
        case "site" | "source" | "process" | "other":
            return Address.parse(text)
        case "targets":
            return tuple(re.split(_AND, text))
        case "number":
            return int(text)
        case "fact":
            return _fact(text)
        case "kind" if text in PACKET_WORDS:
            return PACKET_WORDS[text]
        case "kind" if text not in KINDS and text != EVERYTHING:
            near = difflib.get_close_matches(text, KINDS, n=1) or sorted(KINDS)
            raise InputError(f"unknown kind of packet {text!r}. Did you mean {', '.join(near)}?")
        case _:
            return text


OLD_ACTIONS: Final = (
    "Abcast!Crash",
    "CbcastLists!Complete",
    "CbcastLists!Crash",
    "Flush!Advance",
    "Flush!Agree",
    "Flush!Disseminate",
)
"""Actions that stored scenarios may name, although nobody takes them any more."""

_OLD_PHRASES: Final = {"the story begins": "the scenario begins", " is under way from ": " is in flight from "}


def _with_present_phrases(words: str) -> str:
    """Return a step with the present words in place of those that earlier releases wrote."""
    for old, new in _OLD_PHRASES.items():
        words = words.replace(old, new)
    return words
