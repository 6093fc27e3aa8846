"""The throughput of the state machines of three sites, in this release and in another one.

Each measurement runs `carried.py` as a program of its own, so that two releases can take turns. Only their ratio means
much, because the speed of a host changes from minute to minute.
"""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from itertools import product
from pathlib import Path
from typing import Any, Final

import attrs

from vsync.errors import EngineError
from vsync_dev.bench import carried

KINDS: Final = ("abcast", "cbcast", "uniform")
SENDERS: Final = (1, carried.SITES)
SIZES: Final = (64, 1000)
IN_FLIGHT: Final = (1, 50, 10_000)


@attrs.frozen(kw_only=True)
class Load:
    """What is multicast: the kind, how many members send, the size of a message, and how many are in flight."""

    kind: str
    senders: int
    size: int
    in_flight: int

    def __str__(self) -> str:
        senders = "all send" if self.senders == carried.SITES else "one sends"
        return f"{self.kind}, {senders}, {self.size:,} bytes, {self.in_flight:,} in flight"

    def as_json(self) -> dict[str, Any]:
        """The fields under the keys of the JSON output. `singly` says that each message takes a call of its own."""
        return {
            "kind": self.kind,
            "senders": self.senders,
            "size": self.size,
            "under_way": self.in_flight,
            "singly": True,
        }


@attrs.frozen(kw_only=True)
class Throughput:
    """How many multicasts were delivered at each of the three sites, and the CPU time of all three."""

    delivered: int
    cpu_seconds: float
    packets: int

    @property
    def per_second(self) -> float:
        """Multicasts per second, at each site."""
        return self.delivered / self.cpu_seconds

    def as_json(self) -> dict[str, Any]:
        """The fields by their names, and the speed."""
        return attrs.asdict(self) | {"per_second": self.per_second}


def loads() -> Iterator[Load]:
    """Yields what is measured."""
    for kind, senders, size, in_flight in product(KINDS, SENDERS, SIZES, IN_FLIGHT):
        yield Load(kind=kind, senders=senders, size=size, in_flight=in_flight)


def measure_here(load: Load, seconds: float) -> Throughput:
    """Measures the release that runs now. Raises EngineError if that fails."""
    return _measured(sys.executable, load, seconds, dict(os.environ))


def measure_beside(python: Path, load: Load, seconds: float) -> Throughput:
    """Measures the release in the environment of another Python. Raises EngineError if that fails."""
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    return _measured(str(python), load, seconds, environment)


def _measured(python: str, load: Load, seconds: float, environment: dict[str, str]) -> Throughput:
    program = Path(carried.__file__)
    arguments = [load.kind, load.senders, load.size, load.in_flight, seconds]
    command = [python, "-P", str(program), *map(str, arguments)]
    try:
        done = subprocess.run(
            command, capture_output=True, encoding="utf-8", errors="replace", env=environment, check=False
        )
    except OSError as error:
        raise EngineError(f"{python} does not start ({error}): give the path of a Python that has vsync") from error
    if done.returncode:
        raise EngineError(f"{python} could not measure {load}; it ended with: {_last_line(done.stderr)}")
    return Throughput(**json.loads(done.stdout))


def _last_line(text: str) -> str:
    return "".join(text.strip().splitlines()[-1:]) or "no message"
