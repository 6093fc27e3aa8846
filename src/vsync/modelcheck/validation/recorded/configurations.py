"""Reconstructs the configuration of each group, a map of keys to values, from a trace.

The specification Groups leaves those keys and values out, so they are tracked here.

Each setting has the key and value that the requesting process's site has proposed, whatever other sites claim to apply.
A process has only one change in flight at a time. So when the first site applies a setting of the process p, it must be
the latest setting that p has proposed.

Spec: Boundary, TraceContents.
"""

from __future__ import annotations

from collections import defaultdict
from typing import NamedTuple

from vsync.modelcheck.validation.recorded.writing import Line
from vsync.traces.calls import digest_of

_Epoch = tuple[str, int]
"""Identifies an epoch by the digest of its site view, and by how often group changes have been applied in that view."""


class Setting(NamedTuple):
    group: str
    key: str
    value: str


class Configurations:
    """Reconstructs the configurations of groups, which map keys to values, from the lines of a trace.

    `at_view` maps a group and a view number to the digest of the group's configuration at the beginning of that view.
    """

    def __init__(self) -> None:
        self.at_view: dict[tuple[str, int], str] = {}
        self._proposed: dict[str, Setting] = {}  # the latest setting that each process has proposed
        self._epochs: dict[str, _Epoch] = {}  # of each site
        self._settings: dict[_Epoch, list[Setting]] = {}  # the settings applied at the start of each epoch
        self._digests: dict[_Epoch, dict[str, str]] = {}  # of the configurations of the groups that each epoch changes
        self._current: defaultdict[str, dict[str, str]] = defaultdict(dict)

    def follow(self, line: Line) -> list[Setting]:
        """Processes the next line of the trace, and returns the configuration settings that its step applies."""
        match line.get("action"):
            case "Groups!Configure":
                asked = line["arguments"]
                self._proposed[asked["p"]] = Setting(asked["g"], asked["key"], asked["value"])
            case "Groups!ApplySites":
                self._epochs[line["site"]] = digest_of(line["arguments"]["view"]), 0
            case "Groups!ApplyChanges":
                return self._apply(line)
        return []

    def _apply(self, line: Line) -> list[Setting]:
        view, count = self._epochs.get(line["site"], ("", 0))
        epoch = self._epochs[line["site"]] = view, count + 1
        if epoch not in self._settings:
            changes = line["arguments"]["changes"]
            setters = [change["process"] for change in changes if change["change"] == "configure"]
            self._settings[epoch] = [self._proposed[p] for p in setters if p in self._proposed]
            for group, key, value in self._settings[epoch]:
                self._current[group][key] = value
            changed = [change["group"] for change in changes if "group" in change]
            self._digests[epoch] = {group: digest_of(self._current[group]) for group in changed}
        for listed in line["variables"]["directory"]:
            if digest := self._digests[epoch].get(listed["group"]):
                self.at_view.setdefault((listed["group"], listed["view"]["id"]), digest)
        return self._settings[epoch]
