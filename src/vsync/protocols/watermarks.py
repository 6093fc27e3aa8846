"""Watermarks: named counters that all nodes share, that only grow, and that survive every group.

Some numbers must never go back, even if all processes that knew them crash. Suppose that a lock service has handed out
fencing token 7, and then loses all its members. Its successor must not hand out 7 again. So the service first *raises*
a watermark to at least 7, and a successor starts above the watermark.

The rule is gossip. Each node announces its values with its view, and adopts the greatest that it hears of, storing a
value before it announces it (``offered``). A raise is *complete* when all sites of the view have announced the value in
that view (``raise_awaited``). From then on no site can show a smaller value: not in this view or a later one, nor after
a restart of the cluster if one of these nodes has a data directory.

A service that logs to disk uses a watermark too, to tell after a restart whether a log is the latest one. In such a
cluster, the view must also have half of the configured voters, so that any majority includes a node with the value.

``vsync.node.site.watermarks`` drives this machine, and sends the announcements.

Spec: Watermarks.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any

from attrs import frozen

from vsync.actions import ActionTaken, action
from vsync.types import Address, SiteView

Announcements = Mapping[Address, tuple[int, Mapping[str, int]]]
"""What sites have last announced: the number of their view, and their watermarks."""


@frozen(kw_only=True)
class StoreValues:
    """Write the machine's ``values`` and ``logs`` to disk, and only then announce them."""


@frozen(kw_only=True)
class ReportComplete:
    """Tell whoever has raised the watermark that the raise is complete."""


WatermarksEffect = StoreValues | ReportComplete | ActionTaken


class WatermarksMachine:
    """The watermarks of a node, from its start until it stops.

    A member raises the watermark of its service's view to the position of its log. So the node knows how far each of
    its ``logs`` goes. Both tables are replaced, never changed, so an announcement can keep them.

    Attributes:
        who: The node's last site. Until it has one, any address stands for it.
        recording: Whether each action adds a record of itself to its effects.
        values: The greatest known value of each watermark, by name.
        logs: The positions that the node's own logs have reached, by the name of their watermark.
        system: The system of that site, which is one run of the cluster from a bootstrap on.
        view: The view of that site, with which the node announces its values.
    """

    def __init__(self, who: Address, *, recording: bool = False) -> None:
        self.who, self.recording = who, recording
        self.values: dict[str, int] = {}
        self.logs: dict[str, int] = {}
        self.system = ""
        self.view: SiteView | None = None

    # -- Inputs ---------------------------------------------------------------------------------

    def started(self, values: dict[str, int], logs: dict[str, int]) -> list[WatermarksEffect]:
        """Begin with what an earlier start has stored."""
        self.logs = logs
        return self._restart(values)

    def offered(self, values: Mapping[str, int], written: Mapping[str, int]) -> list[WatermarksEffect]:
        """Adopt the offered watermarks, and the ``written`` positions of own logs, where they exceed the node's."""
        greater, farther = gains(values, self.values), gains(written, self.logs)
        if not (greater or farther):
            return []
        self.logs = self.logs | farther
        # A value that was announced before it is stored could be lost in a restart, after a raise has relied on it.
        return [*self._adopt(values), StoreValues()]

    def view_shown(self, system: str, site: Address, view: SiteView) -> list[WatermarksEffect]:
        """Note the view with which the node announces its values."""
        self.who = site
        return [] if (system, view) == (self.system, self.view) else self._enter(system, view)

    def raise_awaited(
        self, name: str, value: int, announced: Announcements, old: Collection[Address], voters_min: int
    ) -> list[WatermarksEffect]:
        """Complete a raise if that is possible.  Spec: Watermarks!IsComplete.

        Args:
            name: The watermark.
            value: The value to which it is being raised.
            announced: What the other sites have announced.
            old: The sites of a release without watermarks, which are not waited for.
            voters_min: How many voters the view must have.
        """
        assert self.view is not None
        others = [site for site in self.view.sites if site != self.who and site not in old]
        # A majority is not enough, since any one site of the view may be the only one that continues.
        is_everywhere = self.values.get(name, 0) >= value and all(
            site in announced and _shows(announced[site], self.view.id, name, value) for site in others
        )
        # With fewer voters, a majority that restarts the cluster might include none that has the value.
        has_enough = len(self.view.voters) >= voters_min
        return self._complete(name, value, old, voters_min) if is_everywhere and has_enough else []

    # -- Actions --------------------------------------------------------------------------------

    @action("Watermarks!Restart")
    def _restart(self, stored: dict[str, int]) -> list[WatermarksEffect]:
        """Take the stored values."""
        self.values = stored
        return []

    @action("Watermarks!Adopt")
    def _adopt(self, v: Mapping[str, int]) -> list[WatermarksEffect]:
        """Take the greater values, whether they were heard or raised here."""
        self.values = self.values | gains(v, self.values)
        return []

    @action("Watermarks!Enter")
    def _enter(self, system: str, view: SiteView) -> list[WatermarksEffect]:
        """Enter a view. Announcements of other views no longer count."""
        self.system, self.view = system, view
        return []

    @action("Watermarks!Complete")
    def _complete(self, name: str, v: int, old: Collection[Address], voters_min: int) -> list[WatermarksEffect]:
        """End a raise."""
        return [ReportComplete()]

    def snapshot(self) -> dict[str, Any]:
        """The variables under their TLA+ names, for each watermark."""
        return {"value": self.values}


def gains(offered: Mapping[str, int], own: Mapping[str, int]) -> dict[str, int]:
    """Return the offered values that are greater than those in ``own``."""
    return {name: value for name, value in offered.items() if value > own.get(name, 0)}


def _shows(announcement: tuple[int, Mapping[str, int]], view: int, name: str, value: int) -> bool:
    """Whether an announcement was made in this view, and has at least this value for the watermark."""
    its_view, its_values = announcement
    # If another view counted, a site that is a view behind could complete a raise without waiting for a joiner.
    return its_view == view and its_values.get(name, 0) >= value
