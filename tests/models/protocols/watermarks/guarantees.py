"""What the users of watermarks rely on: a complete raise is never undone, and a raise does complete."""

from __future__ import annotations

from collections.abc import Mapping

from models.search.broken import Demands
from vsync.types import Address


class Guarantees(Demands):
    """A method for each guarantee. A view's *place* counts the views of all systems."""

    def __init__(self, only: str | None) -> None:
        super().__init__(only)
        self.complete: dict[tuple[int, str, int], Address] = {}  # by place, name and value: who has reported it

    def covered(self, site: Address, place: int, values: Mapping[str, int]) -> None:
        """No site shows less than a raise that was complete in its view or an earlier one."""
        for (since, name, value), by in self.complete.items():
            if since <= place and (shown := values.get(name, 0)) < value:
                sentence = "{} has reported the raise of {} to {} as complete, but {} shows only {} in {} view"
                self.demand(
                    "CoveredInv", False, sentence, by, name, value, site, shown, "a later" if since < place else "that"
                )

    def durability(self, site: Address, logs: Mapping[str, int], written: Mapping[str, int]) -> None:
        """A node knows how far its logs go, also after a restart."""
        holds = all(logs.get(name, 0) == written.get(name, 0) for name in (*logs, *written))
        self.demand("Durability", holds, "{} says that its logs go to {}, but it has written {}", site, logs, written)

    def progress(self, site: Address, name: str, value: int, *, is_complete: bool) -> None:
        """A raise completes once all announcements have arrived, if the view has enough voters."""
        sentence = "{} does not complete the raise of {} to {}, although all announcements have arrived"
        self.demand("Progress", is_complete, sentence, site, name, value)
