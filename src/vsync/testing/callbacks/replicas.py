"""Connects the applications of a simulated group with its world: calls them, checks what they return, compares them.

Spec: StateTransfer (``state``). Paper: Birman and Joseph 1987, section 3.2.
"""

from __future__ import annotations

import hashlib
import inspect
from collections import deque
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any, Final

from vsync.errors import InputError
from vsync.messages import ProcessMessage
from vsync.sim.environment.application import Applications, Blocks, State
from vsync.testing.callbacks.application import Application, Call, plain
from vsync.testing.divergence.comparing import States, compare
from vsync.testing.divergence.trails import Step, Trail
from vsync.testing.states import brief
from vsync.types import Address, View

BLOCK_BYTES: Final = 64
PARAMETERS: Final = {"delivered": ("sender", "message"), "installed": ("view",), "state": (), "restore": ("state",)}


class Raised(Exception):
    """Carries an error of an application past the world, which would mistake some kinds for its own."""


class Replicas(Applications):
    """Makes the applications, and collects the multicasts that they return."""

    def __init__(self, application: Callable[[Address], Application]) -> None:
        if not callable(application):
            raise InputError(f"{brief(application)} is not the class of an application: leave out the ()")
        _require_parameters(application, "__init__", ("process",))
        self.application = application
        self.calls: deque[tuple[Address, Call]] = deque()
        self.states = States()
        self.blocks_given = 0  # of all states for joiners
        self.checked: dict[type, dict[str, str]] = {}  # for each class, what its objects shared at first

    def begin(self, process: Address, group: Address, origin: int = 0) -> State:
        replica = Replica(self, process, group, origin)
        replica.note("begins")
        return replica

    def restore(self, process: Address, group: Address, blocks: Blocks, origin: int) -> State:
        replica, given = Replica(self, process, group, origin), b"".join(blocks)
        if inspect.isawaitable(result := replica.call("restore", given)):
            if inspect.iscoroutine(result):
                result.close()
            problem = "restore() returns an awaitable, which is never awaited: restore the state before it returns"
            raise _usage_error(replica.application.restore, f"{problem}, or use vsync.testing.search")
        replica.note("has, after restore()")
        compare(
            Trail("an older member", [Step("gives", given)]),
            replica.trail,
            "at a join, restore() does not restore everything:",
        )
        return replica


class Replica:
    """The application of one process."""

    def __init__(self, replicas: Replicas, process: Address, group: Address, origin: int) -> None:
        self.replicas, self.process, self.group, self.origin = replicas, process, group, origin
        self.trail = Trail(str(process), [])
        try:
            self.application = replicas.application(process)
        except Exception as error:
            raise Raised(error) from None
        if type(self.application) not in replicas.checked:
            _check(self.application)
            replicas.checked[type(self.application)] = _shared(type(self.application))

    def installed(self, view: View) -> None:
        self.check_unchanged()
        self.replicas.states.at_view((self.group, self.origin), view.id, self.trail)
        self.trail = Trail(str(self.process), [])
        self._react("installed", view)
        self.note(f"installs view {view.id}")

    def deliver(self, message: ProcessMessage) -> None:
        self._react("delivered", message.id.sender, message.delivered())
        self.note(f"delivers {brief(plain(message.payload))} of {message.id.sender}")

    def blocks(self) -> Blocks:
        state = self.state()
        blocks = tuple(state[begin : begin + BLOCK_BYTES] for begin in range(0, len(state), BLOCK_BYTES)) or (b"",)
        self.replicas.blocks_given += len(blocks)
        return blocks

    def digest(self) -> str:
        return hashlib.sha256(self.state()).hexdigest()[:16]

    def state(self) -> bytes:
        """The state of the application now."""
        if not isinstance(state := self.call("state"), bytes | bytearray):
            remedy = "add .encode()" if isinstance(state, str) else "return json.dumps(..., sort_keys=True).encode()"
            raise _usage_error(self.application.state, f"state() returns {type(state).__name__}, not bytes: {remedy}")
        return bytes(state)

    def note(self, what: str) -> None:
        """Add a step to the trail."""
        self.trail.add(Step(what, self.state()))

    def check_unchanged(self) -> None:
        """Add a step to the trail if the state has changed since the last event."""
        if self.state() != self.trail.state:
            kind = type(self.application)
            for name, _ in sorted(_shared(kind).items() - self.replicas.checked[kind].items()):
                problem = f"all members share the class attribute {kind.__name__}.{name}"
                raise _usage_error(kind, f"{problem}: set self.{name} in __init__")
            self.note("changes without an event")

    def call(self, method: str, *arguments: object) -> Any:
        """Call a method of the application. Its errors reach the test unchanged, with a note."""
        try:
            result = getattr(self.application, method)(*arguments)
            return [*result] if inspect.isgenerator(result) else result
        except Exception as error:
            error.add_note(f"{type(self.application).__name__}.{method} raised this at {self.process}.")
            raise Raised(error) from None

    def _react(self, method: str, *arguments: object) -> None:
        result = self.call(method, *arguments)
        for call in result if isinstance(result, Iterable) else [] if result is None else [result]:
            if not isinstance(call, Call):
                problem = f"{method}() returns {brief(result)}: return a list of Calls, or nothing"
                raise _usage_error(getattr(self.application, method), problem)
            self.replicas.calls.append((self.process, call))


def _shared(kind: type) -> dict[str, str]:
    """The containers of a class. If the state is in one, the members agree whatever happens."""
    values = {name: getattr(kind, name, None) for name in dir(kind) if not name.startswith("__")}
    return {name: repr(value) for name, value in values.items() if isinstance(value, list | dict | set | deque)}


def _check(application: object) -> None:
    kind = type(application)
    if not hasattr(application, "process"):
        remedy = "call super().__init__(process)" if isinstance(application, Application) else "derive from Application"
        raise _usage_error(kind.__init__, f"{kind.__name__} has no attribute 'process': {remedy}")
    for name, parameters in PARAMETERS.items():
        method, written = getattr(application, name, None), f"def {name}({', '.join(('self', *parameters))})"
        if not callable(method):
            raise _usage_error(kind, f"{kind.__name__}.{name} is {brief(method)}, not a method: rename that attribute")
        if inspect.iscoroutinefunction(method):
            raise _usage_error(method, f"{name}() is async: write {written}, or use vsync.testing.search")
        _require_parameters(method, name, parameters)


def _require_parameters(function: Callable[..., object], name: str, parameters: tuple[str, ...]) -> None:
    try:
        inspect.signature(function).bind(*parameters)
    except TypeError:
        raise _usage_error(
            function, f"{name}() has the wrong parameters: write def {name}({', '.join(('self', *parameters))})"
        ) from None


def _usage_error(code: Any, sentence: str) -> InputError:
    """The error for a mistake in this function or class, with its place if that is known."""
    try:
        return InputError(f"{Path(inspect.getfile(code)).name}, line {inspect.getsourcelines(code)[1]}: {sentence}")
    except (TypeError, OSError):
        return InputError(sentence)
