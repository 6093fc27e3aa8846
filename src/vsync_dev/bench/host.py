"""The host on which a benchmark runs. A figure means little without it."""

from __future__ import annotations

import contextlib
import platform
import subprocess
import sys
from pathlib import Path

from attrs import frozen

from vsync.jobs.cores import usable_cores


@frozen(kw_only=True)
class Host:
    """The model of the processor, the cores that this process may use, the operating system, and the Python."""

    processor: str
    cores: int
    system: str
    python: str

    def __str__(self) -> str:
        return f"{self.processor}, {self.cores} cores, {self.system}, {self.python}"


def this_host() -> Host:
    """Describe this host."""
    return Host(
        processor=_processor() or platform.processor() or platform.machine(),
        cores=usable_cores(),
        system=f"{platform.system()} {platform.machine()}",
        python=f"{platform.python_implementation()} {platform.python_version()}",
    )


def _processor() -> str:
    """The model name on Linux and macOS, where `platform.processor` gives only the architecture."""
    with contextlib.suppress(OSError, subprocess.CalledProcessError):
        if sys.platform == "darwin":
            return subprocess.check_output(["sysctl", "-n", "machdep.cpu.brand_string"], text=True).strip()
        for line in Path("/proc/cpuinfo").read_text(encoding="ascii", errors="replace").splitlines():
            if line.startswith("model name"):
                return line.partition(":")[2].strip()
    return ""
