"""The processes of a simulated world: what their sites deliver to them, recorded as service events.

Spec: the service events of VSProperties.
"""

from __future__ import annotations

from collections.abc import Callable

from vsync.effects import (
    CompleteFlush,
    CorrectCache,
    Deliver,
    GiveState,
    InstallView,
    Kill,
    LackDestinations,
    Leave,
    Reconfigure,
    RecordMulticast,
    Refuse,
    StateLost,
    TakeState,
    ToProcess,
)
from vsync.messages import ProcessMessage
from vsync.sim.environment.application import Applications, Blocks, State
from vsync.traces.calls import FLUSH_RETURNS, IS_CONFIGURED, LACKS_DESTINATIONS, message_digest
from vsync.types import Address, MessageId, View

Membership = tuple[Address, Address]
"""A process and a group."""


class Processes:
    """The application side of all processes in a world.

    Args:
        applications: Makes the state of a process in a group.
        event: Records a service event; it takes the event's name, the process, and further fields as keywords.
        on_kill: Called with a process that was killed along with its group.
        with_digests: Whether deliveries are recorded with their digests, as they are among steps.
    """

    def __init__(
        self,
        applications: Applications,
        event: Callable[..., None],
        on_kill: Callable[[Address], None],
        *,
        with_digests: bool = False,
    ) -> None:
        self.applications = applications
        self.views: dict[Membership, View] = {}
        self.states: dict[Membership, State] = {}
        self.transferred: set[tuple[str, str]] = set()  # each process and group that has saved or received a state
        self.caches: dict[Membership, int] = {}  # the view numbers that processes have looked up, possibly stale
        self.flushed: set[tuple[Address, int]] = set()  # the process and ticket of each flush that has returned
        self.leaving: dict[Address, dict[Address, None]] = {}  # the groups that each process has asked to leave
        self._event = event
        self._with_digests = with_digests
        self._on_kill = on_kill
        self._group_of: dict[MessageId, Address | None] = {}  # set if a member multicast to its group alone
        self._unflushed: dict[Address, list[ProcessMessage]] = {}

    def handle(self, process: Address, effect: ToProcess) -> None:
        """Apply something that a site delivers to a process, and record it."""
        match effect:
            case RecordMulticast(message=ProcessMessage() as message):
                self._multicast(process, message)
            case Deliver(message=ProcessMessage() as message):
                self._deliver(process, message)
            case InstallView(view=view, group=group):
                assert group is not None
                self._install(process, group, view)
            case Leave(group=group):
                del self.views[process, group]
                self.leaving.get(process, {}).pop(group, None)
                self.states.pop((process, group), None)
                self._event("leave", process, group=str(group))
            case CompleteFlush(ticket=ticket, multicasts=count):
                self.flushed.add((process, ticket))
                assert count is not None, "a site always gives the count"
                self._record_safe(process, count)
                self._event("mark", process, label=FLUSH_RETURNS, ticket=ticket)
            case Refuse(name=name, reason=reason):
                self._event("mark", process, label="is refused", name=name, reason=reason)
            case CorrectCache(group=group, view=view):
                self.caches[process, group] = view.id
                self._event("mark", process, label="is corrected", of=str(group), view=view.as_json())
            case LackDestinations(to=to, payload=payload):
                lacking = {"to": list(map(str, to)), "payload": payload.as_json()}
                self._event("mark", process, label=LACKS_DESTINATIONS, **lacking)
            case Reconfigure(group=group, key=key, value=value):
                self._event("mark", process, label=IS_CONFIGURED, of=str(group), key=key, value=value)
            case Kill(group=group):
                self._event("mark", process, label="is killed", of=str(group))
                self._on_kill(process)
            case _:
                raise AssertionError(f"a site delivered an effect that is not meant for a process: {effect}")

    def crashed(self, process: Address) -> None:
        """Forget the memberships and states of a process, and record its crash."""
        memberships = [key for key in self.views if key[0] == process]
        for key in memberships:
            del self.views[key]
        for key in [key for key in self.states if key[0] == process]:
            del self.states[key]
        leaving = [str(group) for group in self.leaving.pop(process, ()) if (process, group) in memberships]
        self._event("crash", process, **({"leaving": leaving} if leaving else {}))

    # -- State transfer -------------------------------------------------------------------------

    def snapshot(self, effect: TakeState) -> Blocks:
        """Return the state that a site asks a donor for."""
        state = self.states[effect.process, effect.group]
        blocks = state.blocks()
        self._record_state(effect.process, effect.group, effect.view, state)
        return blocks

    def restore(self, effect: GiveState) -> None:
        """Give a joiner the state of its group."""
        state = self.applications.restore(effect.process, effect.group, effect.blocks, effect.origin)
        self.states[effect.process, effect.group] = state
        self._record_state(effect.process, effect.group, effect.view, state)

    def reset(self, effect: StateLost) -> None:
        """Give a joiner the initial state, because all members that had the group's state have failed."""
        process, group = effect.process, effect.group
        self.states[process, group] = self.applications.begin(process, group, effect.origin)
        self._event("mark", process, label="founds the state anew", of=str(group))

    def _record_state(self, process: Address, group: Address, view: int, state: State) -> None:
        """Record the state at a view, unless it was reset after that view."""
        self.transferred.add((str(process), str(group)))
        if view > state.origin:
            self._event("state", process, group=str(group), view=view, state=state.digest())

    # -- Views and messages ---------------------------------------------------------------------

    def _install(self, process: Address, group: Address, view: View) -> None:
        self.views[process, group] = view
        if view.id == 1:
            self.states[process, group] = self.applications.begin(process, group)
        self._event("install", process, group=str(group), view=view.as_json())
        if (process, group) in self.states:
            self.states[process, group].installed(view)

    def _multicast(self, process: Address, message: ProcessMessage) -> None:
        """Record a multicast with its group if a member sends it to that group alone, else with its destinations."""
        group = message.to[0] if len(message.to) == 1 and (process, message.to[0]) in self.views else None
        self._group_of[message.id] = group
        self._unflushed.setdefault(process, []).append(message)
        where = {"to": list(map(str, message.to))} if group is None else {"group": str(group)}
        how = {} if message.kind == "cbcast" else {"primitive": message.kind}
        self._event("multicast", process, message=str(message.id), payload=message.payload.as_json(), **where, **how)

    def _deliver(self, process: Address, message: ProcessMessage) -> None:
        sender, fields = str(message.id.sender), self._group_field(message)
        if self._with_digests:
            fields["digest"] = message_digest(sender, message.kind, message.to, message.payload.as_json())
        self._event("deliver", process, message=str(message.id), sender=sender, **fields)
        for to in message.to:
            if (process, to) in self.states:
                self.states[process, to].deliver(message)

    def _record_safe(self, process: Address, count: int) -> None:
        """Record that the first ``count`` multicasts of a process, those before its flush, are stable."""
        unflushed = self._unflushed.get(process, [])
        self._unflushed[process] = [message for message in unflushed if message.id.number > count]
        for message in unflushed[: len(unflushed) - len(self._unflushed[process])]:
            self._event("safe", process, message=str(message.id), **self._group_field(message))

    def _group_field(self, message: ProcessMessage) -> dict[str, str]:
        group = self._group_of.get(message.id)
        return {} if group is None else {"group": str(group)}
