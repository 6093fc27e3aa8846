"""Measures the checker in a separate process, to see its memory: `python -m vsync_dev.bench.alone WHAT FILE`.

It prints a JSON object with the number of `events`, `cpu_seconds`, `peak_mb` (of the whole process, interpreter
included) and `accepted` (null if the trace was only decoded).
"""

import json
import subprocess
import sys
import time
from pathlib import Path
from typing import Any, Final

import attrs

from vsync.check.checker import check_file
from vsync.errors import EngineError
from vsync.traces.format import open_trace

STATUS: Final = Path("/proc/self/status")
"""On Linux, this file has the peak memory of this program alone, without that of its parent process."""
PEAK: Final = "VmHWM:"
UNIT: Final = 1 if sys.platform == "darwin" else 1024
"""The unit of `getrusage` in bytes, for other Unix systems. Windows has neither."""
DECODE: Final = "decode"
CHECK: Final = "check"


@attrs.frozen(kw_only=True)
class ProcessCost:
    """The time and memory that a separate process took for a trace."""

    events: int
    cpu_seconds: float
    peak_mb: float | None
    accepted: bool | None

    @property
    def events_per_second(self) -> float:
        """Events per second of processor time."""
        return self.events / self.cpu_seconds


def measure_in_subprocess(what: str, path: Path, python: Path | None = None) -> ProcessCost:
    """Decodes or checks a trace in a separate process. Raises EngineError if that fails."""
    start = [str(python), "-I"] if python else [sys.executable]
    command = [*start, "-m", "vsync_dev.bench.alone", what, str(path)]
    try:
        done = subprocess.run(command, capture_output=True, encoding="utf-8", errors="replace", check=False)
    except OSError as error:
        raise EngineError(f"{python} does not start ({error}): give the path of a Python that has vsync") from error
    if done.returncode:
        raise EngineError(f"measuring {path} failed with exit code {done.returncode}: {done.stderr[-500:]}")
    return ProcessCost(**json.loads(done.stdout))


def decode(path: Path) -> tuple[int, None]:
    """Only decodes the lines of a trace; returns their number."""
    with open_trace(path) as reader:
        return sum(len(objects) for _, objects in reader.chunks()), None


def check(path: Path) -> tuple[int, bool]:
    """Checks a trace by every guarantee; returns the number of its events, and whether it is accepted."""
    check_result = check_file(path)
    return check_result.counts.events, check_result.accepted


def peak_mb() -> float | None:
    """Returns the peak memory of this process, interpreter included, in megabytes (2**20 bytes).

    None if the system does not say.
    """
    if STATUS.is_file():
        lines = STATUS.read_text(encoding="ascii", errors="replace").splitlines()
        for line in lines:
            if line.startswith(PEAK):
                return int(line.split()[1]) / 1024
    try:
        import resource
    except ImportError:
        return None
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * UNIT / 2**20


def main(what: str, path: str) -> None:
    """Measures, and prints the result."""
    start = time.process_time()
    events, accepted = (decode if what == DECODE else check)(Path(path))
    seconds = time.process_time() - start
    found: dict[str, Any] = {"events": events, "cpu_seconds": seconds, "peak_mb": peak_mb(), "accepted": accepted}
    print(json.dumps(found))


if __name__ == "__main__":
    main(*sys.argv[1:])
