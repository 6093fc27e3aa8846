"""Follows the configurations of groups through a trace. Groups itself leaves their keys and values out.

A setting counts with the key and value that its own site has proposed, whatever other sites say that they apply. A
process has one change in flight at a time. So when the first site applies a setting of p, that is the latest of p.

Spec: Boundary, TraceContents.
"""

from __future__ import annotations

from collections import defaultdict
from typing import NamedTuple

from vsync.modelcheck.validation.recorded.writing import Line
from vsync.traces.calls import digest_of

_Epoch = tuple[str, int]
"""A site view, and how often changes have been applied in it."""


class Setting(NamedTuple):
    group: str
    key: str
    value: str


class Configurations:
    """`at_view` has the digest of a group's configuration at the beginning of a view, by its group and number."""

    def __init__(self) -> None:
        self.at_view: dict[tuple[str, int], str] = {}
        self._proposed: dict[str, Setting] = {}  # the latest of each process
        self._epochs: dict[str, _Epoch] = {}  # of each site
        self._settings: dict[_Epoch, list[Setting]] = {}  # with which each epoch begins
        self._digests: dict[_Epoch, dict[str, str]] = {}  # of the groups that have changed then
        self._current: defaultdict[str, dict[str, str]] = defaultdict(dict)

    def follow(self, line: Line) -> list[Setting]:
        """Takes the next line, and returns the settings that it applies."""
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
