"""How many multicasts the state machines of three sites carry, in this environment and in another one.

Each measurement is a program of its own, `carried.py`, so that two releases can take turns: only their ratio says much,
for the speed of a machine changes from minute to minute.
"""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import attrs

from vsync.dev.bench import carried
from vsync.errors import EngineError

KINDS: Final = ("abcast", "cbcast", "uniform")
SENDERS: Final = (1, carried.SITES)
SIZES: Final = (64, 1000)
UNDER_WAY: Final = (1, 50, 10_000)
BESIDE_MAX: Final = 50
"""How many multicasts may be under way in the other environment: older releases refuse more."""


@attrs.frozen(kw_only=True)
class Load:
    """What is multicast: the kind, how many members do it, the size of a message, and how many are under way.

    ``singly`` means a call and an effect for each message, although one for many is possible.
    """

    kind: str
    senders: int
    size: int
    under_way: int
    singly: bool = False

    def __str__(self) -> str:
        senders = "all send" if self.senders == carried.SITES else "one sends"
        return f"{self.kind}, {senders}, {self.size:,} bytes, {self.under_way:,} under way" + ", singly" * self.singly


@attrs.frozen(kw_only=True)
class Carried:
    """How many multicasts were delivered at each of the three sites, in how much processor time of all of them."""

    delivered: int
    cpu_seconds: float
    packets: int

    @property
    def per_second(self) -> float:
        """Multicasts a second, at each site."""
        return self.delivered / self.cpu_seconds

    def as_json(self) -> dict[str, Any]:
        """The fields by their names, and the speed."""
        return attrs.asdict(self) | {"per_second": self.per_second}


def loads() -> Iterator[Load]:
    """Yields what is measured."""
    for kind in KINDS:
        for senders in SENDERS:
            for size in SIZES:
                for under_way in UNDER_WAY:
                    yield Load(kind=kind, senders=senders, size=size, under_way=under_way)
    for senders in SENDERS:
        for under_way in UNDER_WAY[1:]:
            yield Load(kind="abcast", senders=senders, size=SIZES[0], under_way=under_way, singly=True)


def carried_here(load: Load, seconds: float) -> Carried:
    """Measures the release that runs now. Raises EngineError if that fails."""
    return _measured(sys.executable, load, seconds, dict(os.environ))


def carried_beside(python: Path, load: Load, seconds: float) -> Carried | None:
    """Measures the release in the environment of another Python; None if it may refuse so much."""
    if load.under_way > BESIDE_MAX:
        return None
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    return _measured(str(python), load, seconds, environment)


def _measured(python: str, load: Load, seconds: float, environment: dict[str, str]) -> Carried:
    program = Path(carried.__file__)
    arguments = [load.kind, load.senders, load.size, load.under_way, seconds, "singly" * load.singly]
    command = [python, "-P", str(program), *map(str, arguments)]
    try:
        done = subprocess.run(
            command, capture_output=True, encoding="utf-8", errors="replace", env=environment, check=False
        )
    except OSError as error:
        raise EngineError(f"expected a Python with vsync in {python}, but it does not start: {error}") from error
    if done.returncode:
        raise EngineError(f"expected {python} to measure {load}, but it ended with: {_last_line(done.stderr)}")
    return Carried(**json.loads(done.stdout))


def _last_line(text: str) -> str:
    return "".join(text.strip().splitlines()[-1:]) or "no message"
