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
from vsync.sim.application import Applications, Blocks, State
from vsync.testing.application import Application, Call, plain
from vsync.testing.states import States, Trail, brief, compare
from vsync.types import Address, View

BLOCK_BYTES: Final = 64
PARAMETERS: Final = {"delivered": ("sender", "message"), "installed": ("view",), "state": (), "restore": ("state",)}


class Raised(Exception):
    """Carries an error of an application past the world, which would take some kinds for its own."""


class Replicas(Applications):
    """Makes the applications, and collects the multicasts that they return."""

    def __init__(self, application: Callable[[Address], Application]) -> None:
        if not callable(application):
            raise InputError(f"expected the class of an application; {brief(application)} came: leave out the ()")
        _must_take(application, "__init__", ("process",))
        self.application = application
        self.calls: deque[tuple[Address, Call]] = deque()
        self.states = States()
        self.checked: dict[type, dict[str, str]] = {}  # for each class, what its objects shared at first

    def begin(self, process: Address, group: Address, origin: int = 0) -> State:
        replica = Replica(self, process, group, origin)
        replica.note("begins")
        return replica

    def restore(self, process: Address, group: Address, blocks: Blocks, origin: int) -> State:
        replica, given = Replica(self, process, group, origin), b"".join(blocks)
        replica.call("restore", given)
        replica.note("has, after restore()")
        compare(
            Trail("an older member", [("gives", given)]), replica.trail, "at a join, restore() does not restore all:"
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
        self.look()
        self.replicas.states.at_view((self.group, self.origin), view.id, self.trail)
        self.trail = Trail(str(self.process), [])
        self._react("installed", view)
        self.note(f"installs view {view.id}")

    def deliver(self, message: ProcessMessage) -> None:
        self._react("delivered", message.id.sender, message.delivered())
        self.note(f"delivers {brief(plain(message.payload))} of {message.id.sender}")

    def blocks(self) -> Blocks:
        state = self.state()
        return tuple(state[begin : begin + BLOCK_BYTES] for begin in range(0, len(state), BLOCK_BYTES)) or (b"",)

    def digest(self) -> str:
        return hashlib.sha256(self.state()).hexdigest()[:16]

    def state(self) -> bytes:
        """The state of the application now."""
        if not isinstance(state := self.call("state"), bytes | bytearray):
            remedy = "add .encode()" if isinstance(state, str) else "return json.dumps(..., sort_keys=True).encode()"
            raise _mistake(
                self.application.state, f"expected bytes from state(); {type(state).__name__} came: {remedy}"
            )
        return bytes(state)

    def note(self, what: str) -> None:
        """Add a step to the trail."""
        self.trail.add(what, self.state())

    def look(self) -> None:
        """Note it if the state has changed between two steps."""
        if self.state() != self.trail.state:
            kind = type(self.application)
            for name, _ in sorted(_shared(kind).items() - self.replicas.checked[kind].items()):
                said = f"expected each member to have its own state, but all share {kind.__name__}.{name}"
                raise _mistake(kind, f"{said}: set self.{name} in __init__")
            self.note("changes without an event")

    def call(self, method: str, *arguments: object) -> Any:
        """Call a method of the application. What that raises comes out of the group as it is, with a note."""
        try:
            result = getattr(self.application, method)(*arguments)
            return [*result] if inspect.isgenerator(result) else result
        except Exception as error:
            error.add_note(f"{type(self.application).__name__}.{method} has raised this, at {self.process}.")
            raise Raised(error) from None

    def _react(self, method: str, *arguments: object) -> None:
        result = self.call(method, *arguments)
        for call in result if isinstance(result, Iterable) else [] if result is None else [result]:
            if not isinstance(call, Call):
                said = f"expected a list of Calls, or nothing, from {method}(); {brief(result)} came: return that"
                raise _mistake(getattr(self.application, method), said)
            self.replicas.calls.append((self.process, call))


def _shared(kind: type) -> dict[str, str]:
    """The containers of a class. If the state is in one, the members agree whatever happens."""
    values = {name: getattr(kind, name, None) for name in dir(kind) if not name.startswith("__")}
    return {name: repr(value) for name, value in values.items() if isinstance(value, list | dict | set | deque)}


def _check(application: object) -> None:
    kind = type(application)
    if not hasattr(application, "process"):
        remedy = "call super().__init__(process)" if isinstance(application, Application) else "derive from Application"
        raise _mistake(kind.__init__, f"expected {kind.__name__} to know its process, but it does not: {remedy}")
    for name, parameters in PARAMETERS.items():
        method, written = getattr(application, name, None), f"def {name}({', '.join(('self', *parameters))})"
        if not callable(method):
            raise _mistake(
                kind, f"expected a method {kind.__name__}.{name}; {brief(method)} came: rename that attribute"
            )
        if inspect.iscoroutinefunction(method):
            raise _mistake(method, f"expected {written}; it is async: leave that out, or use vsync.testing.search")
        _must_take(method, name, parameters)


def _must_take(function: Callable[..., object], name: str, parameters: tuple[str, ...]) -> None:
    try:
        inspect.signature(function).bind(*parameters)
    except TypeError:
        raise _mistake(
            function, f"expected def {name}({', '.join(('self', *parameters))}): give it these parameters"
        ) from None


def _mistake(code: Any, sentence: str) -> InputError:
    """The error for a mistake in this function or class, with its place if that is known."""
    try:
        return InputError(f"{Path(inspect.getfile(code)).name}, line {inspect.getsourcelines(code)[1]}: {sentence}")
    except (TypeError, OSError):
        return InputError(sentence)
