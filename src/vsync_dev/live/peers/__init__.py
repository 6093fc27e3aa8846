"""Other systems, to be measured beside real nodes by `vsync dev bench --peers FOLDER`.

A comparison is fair only if one driver measures all systems alike. So each has the programs of `vsync_dev.live.member`,
with the same arguments, and `vsync_dev.live.speed` runs them. Begin with `installed` below, which finds the systems
that `install.sh` has put into a folder:

- Corosync: `cpg.c`, started by `corosync.sh`;
- JGroups: `Member.java`;
- PySyncObj: `syncobj`.

`baseline` is no other system, but two-phase ordering in Python without views or failures: it shows what the ordering
alone costs. `syncobj_table` and the Go program in `etcd/` run the workloads of `vsync_dev.live.table` instead.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

from vsync.errors import InputError
from vsync.testing.local import PYTHON
from vsync_dev.live.speed import System

HERE: Final = Path(__file__).parent
BASELINE: Final = System("baseline", (*PYTHON, str(HERE / "baseline.py")), survives_a_crash=False)


def installed(folder: Path) -> list[System]:
    """The systems that `install.sh` has put into this folder. Raises InputError if there is none."""
    at = folder.resolve()
    systems = {
        "cpg": System("Corosync", ("sh", str(HERE / "corosync.sh"), str(at / "cpg")), needs_hosts=True),
        "Member.class": System("JGroups", ("java", "-cp", f"{at}:{at / 'jgroups.jar'}", "Member"), needs_hosts=True),
        "pysyncobj": System("PySyncObj", ("env", f"PYTHONPATH={at}", *PYTHON, str(HERE / "syncobj.py"))),
    }
    if found := [system for file, system in systems.items() if (at / file).exists()]:
        return found
    raise InputError(f"no other system is installed in {folder}: run `sh {HERE / 'install.sh'} {folder}`")
