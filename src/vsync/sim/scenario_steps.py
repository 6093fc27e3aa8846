"""The steps of scenarios, and the facts that a scenario can expect: one class for each form.

`vsync.sim.scenario` has their syntax.
"""

from __future__ import annotations

from typing import Final

from attrs import frozen

from vsync.types import Address

EVERYTHING: Final = "everything"

# -- Steps --------------------------------------------------------------------------------------------


@frozen(kw_only=True)
class Begin:
    """The system starts with these sites."""

    sites: tuple[Address, ...]


@frozen(kw_only=True)
class Start:
    """Processes start, each at its site."""

    processes: tuple[Address, ...]


@frozen(kw_only=True)
class StartSite:
    """A site starts, and asks the sites in the present view to add it."""

    site: Address


@frozen(kw_only=True)
class Create:
    """A process creates a group."""

    process: Address
    group: str
    word: str = ""


@frozen(kw_only=True)
class Join:
    """Processes ask to join a group; with ``state``, they also ask for the group's state."""

    processes: tuple[Address, ...]
    group: str
    word: str = ""
    state: str = ""


@frozen(kw_only=True)
class Add:
    """A member adds another process to its group."""

    process: Address
    other: Address
    group: str


@frozen(kw_only=True)
class Leave:
    """A process leaves a group."""

    process: Address
    group: str


@frozen(kw_only=True)
class Kill:
    """A process stops all members of a group. If the group has credentials, only a member can."""

    process: Address
    group: str


@frozen(kw_only=True)
class Configure:
    """A process sets a part of the configuration of a group."""

    process: Address
    setting: str
    group: str


@frozen(kw_only=True)
class LookUp:
    """A process looks up the view of a group, and uses it until it is corrected."""

    process: Address
    group: str


@frozen(kw_only=True)
class Multicast:
    """A process multicasts a message. The content of the message is also its name in the scenario."""

    process: Address
    message: str
    targets: tuple[str, ...]
    primitive: str = "CBCAST"


@frozen(kw_only=True)
class CallFlush:
    """A process calls ``flush``."""

    process: Address


@frozen(kw_only=True)
class Crash:
    """Processes crash; their sites notice."""

    processes: tuple[Address, ...]


@frozen(kw_only=True)
class CrashSite:
    """A site crashes; its last packets to ``sites``, from the first of this kind on, are lost."""

    site: Address
    kind: str = ""
    sites: tuple[Address, ...] = ()


@frozen(kw_only=True)
class Suspect:
    """Sites suspect another site."""

    sites: tuple[Address, ...]
    site: Address


@frozen(kw_only=True)
class Trust:
    """Sites withdraw their suspicion of another site."""

    sites: tuple[Address, ...]
    site: Address


@frozen(kw_only=True)
class ArriveAt:
    """The packets from ``site`` to ``sites`` arrive, up to the first of this kind, or all of them."""

    kind: str
    site: Address
    sites: tuple[Address, ...]


@frozen(kw_only=True)
class Hold:
    """From now on, packets of this kind do not arrive, nor do the packets behind them in their channel."""

    kind: str
    sources: tuple[Address, ...]
    sites: tuple[Address, ...] = ()

    def matches(self, kind: str, source: Address, destination: Address) -> bool:
        """Return whether this step holds a packet that is the next of its channel."""
        return (
            self.kind in (kind, EVERYTHING) and source in self.sources and (not self.sites or destination in self.sites)
        )


@frozen(kw_only=True)
class Release:
    """All packets may arrive again."""


@frozen(kw_only=True)
class FireTimer:
    """A timer of a site fires."""

    timer: str
    site: Address


@frozen(kw_only=True)
class Run:
    """Packets arrive, one from each channel in turn, until a fact holds or none is in flight.

    With ``timers``, timers fire when no packet is in flight.
    """

    fact: Fact | None = None
    timers: str = ""


# -- Facts --------------------------------------------------------------------------------------------


@frozen(kw_only=True)
class Delivers:
    """Each process has delivered the message.

    With ``item``: before another message or a change of the configuration. With ``number``: in this view of ``group``.
    """

    processes: tuple[Address, ...]
    message: str
    item: str = ""
    number: int = 0
    group: str = ""


@frozen(kw_only=True)
class InOneOrder:
    """All processes have delivered both messages, in the same order."""

    processes: tuple[Address, ...]
    message: str
    item: str


@frozen(kw_only=True)
class InView:
    """This is the last view that each process or site has installed; ``members`` lists its members, oldest first."""

    who: tuple[Address, ...]
    number: int
    group: str
    members: tuple[Address, ...] = ()


@frozen(kw_only=True)
class Installs:
    """Each process or site has installed this view."""

    who: tuple[Address, ...]
    number: int
    group: str


@frozen(kw_only=True)
class Gone:
    """The processes or sites have crashed or were stopped."""

    who: tuple[Address, ...]


@frozen(kw_only=True)
class HasLeft:
    """The processes have left the group at their own request."""

    processes: tuple[Address, ...]
    group: str


@frozen(kw_only=True)
class Refused:
    """A process was refused membership of the group, for this reason."""

    process: Address
    group: str
    reason: str


@frozen(kw_only=True)
class Corrected:
    """A process was told that its view of a group is stale."""

    process: Address
    group: str


@frozen(kw_only=True)
class SeesSetting:
    """Each process was told of this change of the configuration."""

    processes: tuple[Address, ...]
    setting: str


@frozen(kw_only=True)
class FlushReturns:
    """A call of ``flush`` by the process has returned."""

    process: Address


@frozen(kw_only=True)
class HasState:
    """The process has received or donated the state of the group. Creating the group does not count."""

    process: Address
    group: str


@frozen(kw_only=True)
class Blocks:
    """Each site suspects so many others that no majority of its view is left, so it waits."""

    sites: tuple[Address, ...]


@frozen(kw_only=True)
class ComesBy:
    """The first packet that brought the message to ``site`` was of this kind and came from ``source``."""

    message: str
    site: Address
    kind: str
    source: Address


@frozen(kw_only=True)
class ComesBefore:
    """The message came to a site before another message or a setting."""

    message: str
    site: Address
    item: str


@frozen(kw_only=True)
class Takes:
    """Each process or site has taken this action of the specification."""

    who: tuple[Address, ...]
    action: str


@frozen(kw_only=True)
class Sends:
    """A site has sent a packet of this kind, to ``site`` if it is given."""

    source: Address
    kind: str
    site: Address | None = None


@frozen(kw_only=True)
class InFlight:
    """A packet of this kind is in flight between two sites."""

    kind: str
    source: Address
    site: Address


Fact = (
    Delivers | InOneOrder | InView | Installs | Gone | HasLeft | Refused | Corrected | SeesSetting | FlushReturns
    | HasState | Blocks | ComesBy | ComesBefore | Takes | Sends | InFlight
)  # fmt: skip


@frozen(kw_only=True)
class IsCalled:
    """Timelines and replays call a process by this name. Its site has the name of its first process that has one."""

    process: Address
    name: str


@frozen(kw_only=True)
class EndOfSetup:
    """The steps before this one are the setup. Facts about actions and sent packets ignore them."""


@frozen(kw_only=True)
class Expect:
    """A fact must hold here. ``manner`` "not": it must not hold here; "never": nor at any later moment."""

    fact: Fact
    manner: str = ""


Step = (
    Begin | Start | StartSite | Create | Join | Add | Leave | Kill | Configure | LookUp | Multicast | CallFlush | Crash
    | CrashSite | Suspect | Trust | ArriveAt | Hold | Release | FireTimer | Run | IsCalled | EndOfSetup
    | Expect
)  # fmt: skip
