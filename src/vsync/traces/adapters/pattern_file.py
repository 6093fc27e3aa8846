"""Reads a pattern file: regular expressions that map the lines of any system's logs to events.

docs/guides/other-systems.md specifies the format.
"""

from __future__ import annotations

import difflib
import re
import tomllib
import warnings
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any, Final

import attrs

from vsync.errors import InputError
from vsync.traces.files import whole_text
from vsync.traces.format import PRIMITIVES, Header
from vsync.traces.rotated import RESTATES

FORMAT: Final = "vsync-patterns"
VERSION: Final = 1
FILE_BYTES_MAX: Final = 1 << 16
PLACEHOLDER: Final = re.compile(r"\{(\w+)\}")

_ANY: Final = ("process", "time")
EVENTS: Final[dict[str, tuple[tuple[str, ...], tuple[str, ...]]]] = {
    "start": (("process",), ()),
    "install": (("members",), (*_ANY, "group", "view", "came_with")),
    "multicast": (("message",), (*_ANY, "group", "primitive", "to")),
    "deliver": (("message",), (*_ANY, "group", "sender")),
    "safe": (("message",), (*_ANY, "group")),
    "state": (("view", "state"), (*_ANY, "group")),
    "leave": ((), (*_ANY, "group")),
    "crash": ((), _ANY),
    "gap": ((), _ANY),
    "ignore": ((), ()),
}
"""For each kind of rule, the fields that it must have, and those that it may have."""
_SETTINGS: Final[dict[str, type]] = {
    "format": str,
    "version": int,
    "source": str,
    "profile": str,
    "without": list,
    "promises": list,
    "first_view": int,
    "must_match": str,
    "process_name": str,
    "skip_repeated_views": bool,
    "rule": list,
}
_TYPES: Final = {str: "a string", int: "an integer", bool: "true or false", list: "a list of strings"}


@attrs.frozen(kw_only=True, eq=False)
class Rule:
    """One rule of a pattern file: a line that matches `pattern` becomes an event of the kind `event`.

    `fields` gives a template for each field of that event, with placeholders such as `{sender}` for the pattern's
    groups.
    """

    name: str
    """The name of the rule in error messages, such as "rule 2 (deliver)"."""
    event: str
    pattern: re.Pattern[str]
    fields: Mapping[str, str]


@attrs.frozen(kw_only=True)
class Patterns:
    """The content of a pattern file."""

    path: str
    header: Header
    rules: tuple[Rule, ...]
    first_view: int
    must_match: re.Pattern[str] | None
    """If a line matches this expression but no rule, the import fails, so that no event is silently missed."""
    process_name: re.Pattern[str] | None
    """An expression whose one group extracts the name of a process from the name of its stream, or its file's path."""
    skip_repeated_views: bool = False


def read_patterns(path: Path | str) -> Patterns:
    """Reads a pattern file. Raises InputError, with the rule and the key, if it is not valid."""
    try:
        return parse_patterns(whole_text(path, FILE_BYTES_MAX, "pattern file", "merge its rules"), str(path))
    except FileNotFoundError:
        raise InputError(f"{path}: no such pattern file") from None


def parse_patterns(text: str, path: str) -> Patterns:
    """Parses the text of a pattern file."""
    try:
        table = tomllib.loads(text)
    except (ValueError, RecursionError) as problem:
        hint = ". Put regular expressions in single quotes, which keep backslashes" if "scape" in str(problem) else ""
        raise InputError(f"{path}: this is not valid TOML: {problem}{hint}") from None
    if table.get("format") != FORMAT or "version" not in table:
        raise InputError(
            f'{path}: this is not a pattern file: begin it with format = "{FORMAT}" and version = {VERSION}'
        )
    if table["version"] != VERSION and type(table["version"]) is int:
        raise InputError(f"{path}: unsupported version {table['version']!r}: use {VERSION}, or upgrade vsync")
    _refuse_unknown(table, _SETTINGS, f"{path}: unknown setting")
    for key, value in table.items():
        names = value if key in ("without", "promises") and isinstance(value, list) else ()
        if type(value) is not _SETTINGS[key] or not all(isinstance(name, str) for name in names):
            remedy = "begin each rule with [[rule]]" if key == "rule" else f"it must be {_TYPES[_SETTINGS[key]]}"
            raise InputError(f"{path}: {key} is {value!r:.60}: {remedy}")
    rules = tuple(_rule(fields, path, number) for number, fields in enumerate(table.get("rule", ()), start=1))
    if all(rule.event in ("start", "ignore", "gap") for rule in rules):
        raise InputError(f"{path}: no rule makes an event: add a [[rule]] with an event and a pattern")
    process_name = _compiled(table["process_name"], f"{path}: process_name") if "process_name" in table else None
    if process_name and process_name.groups != 1:
        raise InputError(f"{path}: process_name must have one group, around the name, as in '(.+)-1'")
    # If the header has `records` and that list lacks "multicast", the checker knows that no gap hides a multicast. We
    # list only "mark", and not "deliver", so that a mistyped rule for deliveries cannot look like a run without
    # deliveries.
    kinds = {rule.event for rule in rules}
    omits_multicasts = "deliver" in kinds and "multicast" not in kinds
    return Patterns(
        path=path,
        header=Header(
            source=table.get("source", Path(path).stem),
            configuration={RESTATES: True} if table.get("skip_repeated_views") else {},
            profile=table.get("profile"),
            without=tuple(table.get("without", ())) or None,
            promises=tuple(table.get("promises", ())) or None,
            records=("mark",) if omits_multicasts else None,
        ),
        rules=rules,
        first_view=table.get("first_view", 1),
        skip_repeated_views=table.get("skip_repeated_views", False),
        must_match=_compiled(table["must_match"], f"{path}: must_match") if "must_match" in table else None,
        process_name=process_name,
    )


def _rule(table: Any, path: str, number: int) -> Rule:
    if not isinstance(table, dict) or not {"event", "pattern"} <= table.keys():
        raise InputError(f"{path}: rule {number} needs both an event and a pattern")
    for key, value in table.items():
        if not isinstance(value, str):
            remedy = "move it above the first rule" if key in _SETTINGS else "it must be a string"
            raise InputError(f"{path}: rule {number}: {key} is {value!r:.60}: {remedy}")
    _refuse_unknown([event := table["event"].strip().lower()], EVENTS, f"{path}: rule {number}: unknown event")
    name, (required, optional) = f"rule {number} ({event})", EVENTS[event]
    pattern = _compiled(table["pattern"], f"{path}: {name}")
    given = {key: value for key, value in table.items() if key not in ("event", "pattern")}
    if misplaced := sorted(given.keys() & _SETTINGS.keys()):
        raise InputError(f"{path}: {name}: {misplaced[0]} is a setting: move it above the first rule")
    _refuse_unknown(given, (*required, *optional), f"{path}: {name}: unknown field")
    fields = {key: f"{{{key}}}" for key in (*required, *optional) if key in pattern.groupindex} | given
    if missing := [key for key in required if key not in fields]:
        raise InputError(f"{path}: {name} has no {missing[0]}: capture it with (?P<{missing[0]}>...)")
    used = dict.fromkeys(group for text in fields.values() for group in PLACEHOLDER.findall(text))
    known = [
        *pattern.groupindex,
        *(["process"] if "process" not in PLACEHOLDER.findall(given.get("process", "")) else []),
    ]
    _refuse_unknown(used, known, f"{path}: {name}: the pattern has no group")
    if event != "ignore":
        _refuse_unknown(pattern.groupindex, (*required, *optional, *used), f"{path}: {name}: no field uses the group")
    if not PLACEHOLDER.search(primitive := fields.get("primitive", PRIMITIVES[0])):
        _refuse_unknown([primitive], PRIMITIVES, f"{path}: {name}: unknown primitive")
    return Rule(name=name, event=event, pattern=pattern, fields=fields)


def _compiled(pattern: str, where: str) -> re.Pattern[str]:
    try:
        with warnings.catch_warnings(action="error"):  # [[:digit:]] only warns, and then matches something else
            return re.compile(pattern)
    except (re.error, Warning, OverflowError, RecursionError) as problem:
        hint = ". Write a named group as (?P<name>...)" if re.search(r"\(\?<\w", pattern) else ""
        raise InputError(f"{where}: {pattern!r:.80} is not a regular expression of Python: {problem}{hint}") from None


def _refuse_unknown(words: Collection[str], known: Collection[str], problem: str) -> None:
    for word in words:
        if word not in known:
            close = difflib.get_close_matches(word, known, 1)
            choices = f"Choose from {', '.join(dict.fromkeys(known))}." if known else "Remove it."
            raise InputError(f"{problem} {word!r:.60}. {f'Did you mean {close[0]!r}?' if close else choices}")
