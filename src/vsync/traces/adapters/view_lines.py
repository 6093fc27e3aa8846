"""Notices views that seem to break a guarantee only because of the way in which a server logs them.

A server may log the same view once for each of its components, which the checker takes for a view that is installed
twice. A server may also keep its name when it restarts, and the checker then sees its view numbers go backwards. Either
could also be the bug that the user is looking for. So the importer drops nothing unless it is asked to, and only
reports what it has seen and what to do about it.
"""

from collections.abc import Iterator

from vsync.traces.adapters.lines import Fields


class ViewLines:
    """Tracks the latest view of each process in each group, to notice repeated views and falling view numbers."""

    def __init__(self) -> None:
        self._latest: dict[tuple[str, str | None], Fields] = {}
        self._first_repeated: Fields | None = None
        self._first_fallen: Fields | None = None

    def repeats(self, event: Fields) -> bool:
        """Whether an event installs the view that its process is in already."""
        return bool(event["event"] == "install" and self._latest.get(_member(event)) == event["view"])

    def add(self, event: Fields) -> None:
        """Processes the next event, and remembers the first repeated view and the first view whose number falls."""
        if event["event"] == "leave":
            self._latest.pop(_member(event), None)
        if event["event"] != "install":
            return
        before, view = self._latest.get(_member(event), {}), event["view"]
        self._latest[_member(event)] = view
        if "id" not in before or "id" not in view:  # without numbers, two views may well have the same members
            return
        if view == before:
            self._first_repeated = self._first_repeated or event
        elif view["id"] < before["id"]:
            self._first_fallen = self._first_fallen or event

    def notes(self, pattern_file: str) -> Iterator[str]:
        """Yields a warning with advice for the first repeated view, and one for the first falling view number, if
        any.
        """
        if event := self._first_repeated:
            yield (
                f"{event['origin']}: {event['process']} repeats a view. If it only logs it twice, set "
                f"skip_repeated_views = true in {pattern_file}. If the lines are of two groups, capture (?P<group>...)."
            )
        if event := self._first_fallen:
            yield (
                f"{event['origin']}: the view numbers of {event['process']} fall. If the system has restarted there, "
                "cut the logs at that time, and import each part by itself."
            )


def _member(event: Fields) -> tuple[str, str | None]:
    return event["process"], event.get("group")
