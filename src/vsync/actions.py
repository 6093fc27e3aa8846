"""Actions: methods of a state machine that implement the TLA+ action of the same name.

``@action("Cbcast!Deliver")`` registers a method as that action of that module. The method returns its effects. The
decorator puts a record in front of them: the name of the action, its arguments, and the machine's variables afterwards.
A driver that records a trace writes this as one line. A machine that is not ``recording`` makes no record.

A test compares the registry with the specification. Only steps of the environment, such as a crash, lack a method.
"""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable, Iterable
from itertools import takewhile
from typing import Any, Concatenate, Final, ParamSpec, Protocol, TypeVar

from attrs import frozen

from vsync.types import Address, Kind, MessageId

#: Every action of the implementation, from ``"Module!Action"`` to the qualified name of its method.
ACTIONS: dict[str, str] = {}
#: The arguments that a recorded step of each action has.
ARGUMENTS: dict[str, list[str]] = {}
#: The modules whose steps record to whom they send packets.
SENDING: Final = ("SiteViews", "Flush", "Cbcast", "CbcastLists", "Abcast", "Gbcast", "StateTransfer", "Lease")


@frozen(kw_only=True)
class ActionTaken:
    """The record of an action that was taken: one protocol event of a trace.

    ``who`` is the process or site; ``arguments`` are those of the TLA+ action after the first; ``variables`` are the
    values after the action, as JSON, under their TLA+ names; ``group`` is the group that the machine belongs to, if it
    belongs to one. ``recipients`` has an entry for each packet that the action sends, if ``SENDING`` has its module.
    """

    name: str
    who: Address
    arguments: dict[str, Any]
    variables: dict[str, Any]
    group: Address | None = None
    recipients: list[str] | None = None


class Machine(Protocol):
    """What a class needs so that its methods can be actions."""

    recording: bool

    @property
    def who(self) -> Address: ...

    def snapshot(self) -> dict[str, Any]: ...


M = TypeVar("M", bound=Machine)
P = ParamSpec("P")
E = TypeVar("E")
Method = Callable[Concatenate[M, P], list[E]]


def action(name: str) -> Callable[[Method[M, P, E]], Method[M, P, E]]:
    """Register a method as a TLA+ action, and have it record what it did.

    ``name`` is ``"Module!Action"``. The method's arguments must have the names of the TLA+ action's arguments.
    """

    def register(method: Method[M, P, E]) -> Method[M, P, E]:
        assert name not in ACTIONS, f"{name} is registered twice"
        ACTIONS[name] = f"{method.__module__}.{method.__qualname__}"
        return _recorded(name, method)

    return register


_WRAPPER = """
def taken(self, {parameters}):
    if not self.recording:
        return _method(self, {parameters})
    return _record(self, _method(self, {parameters}), {parameters})
"""


def _recorded(name: str, method: Method[M, P, E]) -> Method[M, P, E]:
    """Wrap an action's method, so that it returns an ``ActionTaken`` before its effects if the machine is recording.

    The wrapper is compiled with the method's own parameters: passing on ``*args`` would cost more than most actions.
    """
    parameters = ARGUMENTS[name] = list(inspect.signature(method).parameters)[1:]
    is_sending = name.partition("!")[0] in SENDING

    def record(machine: M, effects: list[E], *given: Any) -> list[E | ActionTaken]:
        arguments = dict(zip(parameters, map(as_json, given), strict=True))
        group = getattr(machine, "group", None)
        taken = ActionTaken(
            name=name,
            who=machine.who,
            arguments=arguments,
            variables=machine.snapshot(),
            group=group,
            recipients=_recipients(effects) if is_sending else None,
        )
        return [taken, *effects]

    names: dict[str, Any] = {"_method": method, "_record": record}
    exec(compile(_WRAPPER.format(parameters=", ".join(parameters)), f"<action {name}>", "exec"), names)
    names["taken"].__defaults__ = method.__defaults__
    return functools.wraps(method)(names["taken"])


def _recipients(effects: Iterable[object]) -> list[str]:
    """The destinations of the packets among the effects of an action, up to the next action that it takes."""
    recipients: list[str] = []
    for effect in takewhile(lambda effect: type(effect) is not ActionTaken, effects):
        to = getattr(effect, "to", ())  # in these modules, only the effects that send have it
        recipients += map(str, [to] if isinstance(to, Address) else to)
    return recipients


def as_json(value: Any) -> Any:
    """A value as JSON; addresses and identifiers become text, and sets become sorted lists."""
    if type(value) is Address or type(value) is MessageId:
        return str(value)
    if value is None or type(value) in (bool, int, str):
        return value
    if isinstance(value, dict):
        return {str(key): as_json(item) for key, item in value.items()}
    if isinstance(value, (tuple, list)):
        return [*map(as_json, value)]
    if isinstance(value, (set, frozenset)):
        return sorted(map(as_json, value))
    if hasattr(value, "as_json"):
        return value.as_json()
    return str(value)


def action_line(taken: ActionTaken) -> dict[str, Any]:
    """The line of a trace for an action."""
    who = "site" if taken.who.kind is Kind.SITE else "process"
    return {
        "action": taken.name,
        who: str(taken.who),
        **({"group": str(taken.group)} if taken.group else {}),
        "arguments": taken.arguments,
        "variables": taken.variables,
        **({} if taken.recipients is None else {"recipients": taken.recipients}),
    }
