"""Sequential models: what an object would answer if its operations ran one at a time."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from attrs import frozen

from vsync.check.histories.values import same


@frozen
class Model:
    """The sequential specification of a deterministic object. Each key of a history is an object of its own.

    Args:
        initial: The initial state: a hashable value, or lists, sets and dicts of such values.
        step: ``step(state, action, argument)`` returns the new state and the result, without changing ``state``. The
            result is compared with the recorded one. It may have a dict in place of a dataclass, a list in place of a
            set, and so on.
    """

    initial: Any
    step: Callable[[Any, str, Any], tuple[Any, Any]]


def _register(value: Any, action: str, argument: Any) -> tuple[Any, Any]:
    match action:
        case "read":
            return value, value
        case "write":
            return argument, None
        case "swap":
            return argument, value
        case "cas":
            expected, new = argument
            return (new, True) if same(value, expected) else (value, False)
    raise ValueError(f"a register has no action {action!r}: use read, write, swap or cas")


def _counter(value: int, action: str, argument: Any) -> tuple[int, int]:
    match action:
        case "read":
            return value, value
        case "add":
            return value + argument, value + argument
    raise ValueError(f"a counter has no action {action!r}: use read or add")


def _key_value(value: Any, action: str, argument: Any) -> tuple[Any, Any]:
    match action:
        case "get":
            return value, value
        case "put":
            return argument, None
        case "delete":
            return None, None
        case "append":
            appended = argument if value is None else value + argument
            return appended, None
        case "setdefault":
            return (argument, argument) if value is None else (value, value)
    raise ValueError(f"a key-value store has no action {action!r}: use get, put, delete, append or setdefault")


def _queue(elements: Any, action: str, argument: Any) -> tuple[Any, Any]:
    match action:
        case "enqueue":
            return (*elements, argument), None
        case "dequeue":
            head = elements[0] if elements else None
            return elements[1:], head
    raise ValueError(f"a queue has no action {action!r}: use enqueue or dequeue")


def _lock(held: bool, action: str, argument: Any) -> tuple[bool, str | None]:
    match action:
        case "acquire":
            return True, ("already held" if held else None)
        case "release":
            return False, (None if held else "not held")
    raise ValueError(f"a lock has no action {action!r}: use acquire or release")


REGISTER: Final = Model(None, _register)
"""The model of a register: ``read``; ``write(value)``; ``swap(value)``, which returns the old value; and
``cas([expected, new])``, which returns a bool."""

COUNTER: Final = Model(0, _counter)
"""The model of a counter: ``read``, and ``add(amount)``, which returns the new value."""

KEY_VALUE: Final = Model(None, _key_value)
"""The model of a key-value store: ``get``, which returns None for an absent key; ``put(value)``; ``delete``;
``append(text or list)``; and ``setdefault(value)``."""

MODELS: Final = {
    "register": REGISTER,
    "counter": COUNTER,
    "map": KEY_VALUE,
    "queue": Model((), _queue),
    "lock": Model(False, _lock),
}
"""The models of ``vsync check --model``."""

_READING: Final[dict[object, tuple[str, ...]]] = {
    _register: ("read", "swap", "cas"),
    _counter: ("read", "add"),
    _key_value: ("get", "setdefault"),
    _queue: ("dequeue",),
    _lock: ("acquire", "release"),
}


def reading_actions(model: Model) -> tuple[str, ...]:
    """Return the actions of a built-in model whose results depend on the state, such as ``read``.

    For a user's own model these actions are not known, and the result is empty.
    """
    return next((actions for step, actions in _READING.items() if step is model.step), ())
