"""State without a log is lost when all members fail, and the group then begins again. That is no violation.

So each such state has a *generation*: a unique name that it gets from the member which creates the group, and that
joiners load with it. Clients name the generation that they mean, and each one is checked as an object of its own.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import msgspec

from vsync.check.histories import Operation


class Replica:
    """A JSON value with its generation, both as the state of a group and as the data of a ``Replicated`` item."""

    def __init__(self, generation: str, value: Any = None) -> None:
        self.generation = generation
        self.value = value

    def save(self) -> bytes:
        return msgspec.json.encode([self.generation, self.value])

    def load(self, data: bytes) -> None:
        self.generation, self.value = msgspec.json.decode(data)

    def checkpoint(self) -> list[bytes]:
        return [self.save()]

    def restore(self, chunks: Iterable[bytes]) -> None:
        self.load(b"".join(chunks))


def complete(operation: Operation, intended: str, reply: tuple[str, Any]) -> str:
    """Record the outcome of an operation from a reply (generation, result), and return the reply's generation.

    The operation has succeeded if the generation is ``intended``. Otherwise it has failed, since any other generation
    of the state ignores it.
    """
    generation, result = reply
    if generation == intended:
        operation.ok(result)
    else:
        operation.fail()
    return generation
