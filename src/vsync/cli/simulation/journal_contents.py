"""Summarizes a journal (the recorded inputs of an application): which node wrote it, when, and how it ends."""

import re
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final

import attrs
from rich.text import Text

from vsync.check.narration.names import node_name
from vsync.cli.layout import counted
from vsync.node.client.journal_format import ABOUT, VERSION, Opened, Sample
from vsync.node.values import calls
from vsync.node.values.bodies import encoded
from vsync.node.values.events import group_title
from vsync.testing.journal_steps import began_of, time_text
from vsync.testing.players.made_calls import MadeCall
from vsync.testing.players.reader import Observer, Reader
from vsync.tools.request_text import value_text

_PICKLED_MAIN: Final = re.compile(rb"\x8c\x08__main__|c__main__\n")


@attrs.frozen(kw_only=True)
class Contents:
    """A summary of one journal: the node that wrote it, the groups that it joined, and how it ends.

    Attributes:
        began: The Unix time at which the node was opened; in a simulation the virtual time; None in an old journal.
        processes: The addresses of the application, of which it gets a new one after each exclusion.
        end: "closed" by the application; "stopped" from outside, as by a simulated crash or the end of a simulation;
            "killed" if the journal breaks off; or "" for an old journal, which does not say.
        is_of_script: Whether it has a pickle that names a class or a function of `__main__`.
    """

    path: Path
    opened: Opened | None
    node: int
    address: str
    began: float | None
    is_simulated: bool
    seconds: float
    processes: tuple[str, ...]
    groups: tuple[str, ...]
    calls: int
    end: str
    is_of_script: bool

    def time_of(self, seconds: float) -> str:
        """Format a time, given in seconds since this journal began, so that it can be compared with other nodes'
        times.
        """
        return time_text(self.opened, seconds)

    def heading(self) -> Iterator[Text]:
        """Yield the two lines that introduce this journal: its file and node, and when and how long it ran."""
        node = f"{node_name(self.node)} ({self.address})" if self.node else f"the node at {self.address}"
        yield Text.assemble((str(self.path), "bold"), f": {node}")
        if self.began is None:
            began = f"A journal of a version before {VERSION}, with"
        elif self.is_simulated:
            began = f"Started at {self.began:.3f} s of a simulation, and ran for"
        else:
            began = (
                f"Started on {datetime.fromtimestamp(self.began, UTC):%Y-%m-%d} at {self.time_of(0)} UTC, and ran for"
            )
        span = f"{self.seconds:.3f} s"
        if self.end == "closed":
            span += " until it was closed"
        elif self.end == "stopped":
            span += " until the simulation stopped the node" if self.is_simulated else " until the node was aborted"
        elif self.end == "killed":
            span = f"at least {span}. There the journal breaks off, as it does when a process is killed"
        groups = f" It joined {', '.join(map(value_text, self.groups))}." if self.groups else ""
        yield Text(f"  {began} {span}.{groups} It made {counted(self.calls, 'call')}.")

    def as_json(self) -> dict[str, Any]:
        """Return the fields for `--json`."""
        fields = attrs.asdict(self, filter=lambda field, value: not field.name.startswith(("is_", "path", "opened")))
        return {"file": str(self.path), "simulated": self.is_simulated, **fields}


class _CallCounter(Observer):
    calls = 0

    def call_made(self, call: MadeCall) -> None:
        self.calls += not call.is_internal


def contents_of(path: Path) -> Contents:
    """Read a whole journal. Raises `InputError` if it is none, or is damaged."""
    reader = Reader(path, compares=False)
    number, address = reader.about.number, reader.about.status.get("address", "")
    processes, groups = list[str](), dict[str, None]()
    reader.observer = counter = _CallCounter()
    is_of_script = False
    for entry in reader:
        is_of_script = is_of_script or bool(_PICKLED_MAIN.search(encoded(entry.what)))
        match entry.what:
            case calls.Ready(process) if not entry.spawn:
                processes.append(str(process))
            case calls.Joined(group=name) if title := group_title(name):
                groups[title] = None
            case calls.About(number=number):
                pass
            case Sample(name=name, value={"number": int() as sampled}) if name == ABOUT:
                number = sampled
    opened, end = reader.opened, "killed" if reader.opened else ""
    if reader.closed:
        end = "closed" if reader.closed.by_application else "stopped"
    return Contents(
        path=path,
        opened=opened,
        node=number,
        address=address,
        began=began_of(opened) if opened else None,
        is_simulated=opened is not None and opened.date is None,
        seconds=reader.seconds,
        processes=tuple(processes),
        groups=tuple(groups),
        calls=counter.calls,
        end=end,
        is_of_script=is_of_script,
    )
