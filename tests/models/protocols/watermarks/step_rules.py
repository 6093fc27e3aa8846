"""What a node must adopt and store, and when it may and must report a raise as complete."""

from __future__ import annotations

from collections.abc import Collection, Mapping

from models.search.step_rules import require, require_equal
from vsync.protocols.watermarks import Announcements, StoreValues, WatermarksEffect, WatermarksMachine
from vsync.types import Address, SiteView


class StepRules:
    """The rules for a node during the life of one site, which begins with the stored ``values``."""

    def __init__(
        self, who: Address, machine: WatermarksMachine, values: Mapping[str, int], situations: set[str]
    ) -> None:
        self.who, self.machine, self.situations = who, machine, situations
        self.values = dict(values)
        self.shown: dict[tuple[Address, int], Mapping[str, int]] = {}  # what each site has announced in each view
        self.check_values("Watermarks!Restart", "its start with", values)

    def check_values(self, source: str, after: str, table: Mapping[str, int]) -> None:
        found = {name: value for name, value in self.machine.snapshot()["value"].items() if value}
        due = {name: value for name, value in self.values.items() if value}
        require_equal(
            source, found, due, "after {} {}, the values of {} are not the greatest so far", after, table, self.who
        )

    def offered(self, values: Mapping[str, int], effects: list[WatermarksEffect]) -> None:
        """A node adopts just the greater values, and stores them before it announces them."""
        greater = {name: value for name, value in values.items() if value > self.values.get(name, 0)}
        self.values |= greater
        self.check_values("Watermarks!Adopt", "the offer of", values)
        sentence = "{} adopts {}, but has no effect StoreValues"
        require("Watermarks!Adopt", not greater or StoreValues() in effects, sentence, self.who, greater)

    def check_kept(self, table: Mapping[str, int], copy: Mapping[str, int]) -> None:
        """A table is replaced, never changed, since announcements and the node keep it."""
        sentence = "{} changes its stored table {} to {} in place, instead of replacing it"
        require("WatermarksMachine", table == copy, sentence, self.who, copy, table)

    def raise_awaited(
        self,
        raised: tuple[str, int],
        view: SiteView,
        announced: Announcements,
        old: Collection[Address],
        voters_min: int,
        *,
        is_complete: bool,
    ) -> None:
        """A raise is complete only if all sites have announced the value in this view; and it is if they still do."""
        name, value = raised
        self.shown |= {(site, number): values for site, (number, values) in announced.items()}
        obstacles = ["it lacks the value itself"] * (self.values.get(name, 0) < value)
        obstacles += ["the view has too few voters"] * (len(view.voters) < voters_min)
        for site in sorted({*view.sites} - {self.who, *old}):
            shown = self.shown.get((site, view.id))
            if site not in announced:
                obstacles.append("a site has announced nothing")
            elif (number := announced[site][0]) == view.id:
                obstacles += ["a site lacks the value"] * (announced[site][1].get(name, 0) < value)
            elif not (is_complete and shown is not None and shown.get(name, 0) >= value):  # the node may remember that
                obstacles.append(f"a site is in {'an earlier' if number < view.id else 'a later'} view")
        if len(obstacles) < 2:
            self.situations.add(f"a raise waits only because {obstacles[0]}" if obstacles else "a raise is complete")
        does, why = ("completes", obstacles[0]) if obstacles else ("does not complete", "all sites have the value")
        sentence = "{} {} the raise of {} to {} in view {}, although {}; by site, the views and values announced are {}"
        facts = self.who, does, name, value, view.id, why, announced
        require("Watermarks!Complete", is_complete != bool(obstacles), sentence, *facts)
