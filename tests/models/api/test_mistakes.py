"""The model of the public API finds planted mistakes, and Hypothesis prints a short program that shows each."""

from __future__ import annotations

import inspect
import textwrap

import pytest

from support import effort
from vsync import Excluded
from vsync.node.client import state
from vsync.node.client.group import Group
from vsync.node.client.membership import Membership
from vsync.node.client.monitor import Monitor
from vsync.node.client.outbox import Outbox
from vsync.node.client.process import Process
from vsync.node.client.stream import Stream
from vsync.node.node import Node
from vsync.node.server.memberships import Memberships
from vsync.node.server.process_proxy import ProcessProxy
from vsync.node.site.holders import Holders
from vsync.node.values import bodies

from .searching import error_of, first_failure, printed_program, search
from .test_api import PublicApi

OVERTAKE = """
    if route == self._route and self._bytes_max < len(data) <= BODY_BYTES_MAX:
        self._unacknowledged.append(0)
        self._line.submit(calls.Multicast(*route, batch_of([data]), id=BATCH_ID))
        return True
    return False
"""

#: Each has a function, a piece of its source, and what replaces that.
MISTAKES = {
    "a large body overtakes the open batch": (Outbox.try_append, "return False", OVERTAKE),
    "an unchanged setting is no event": (
        Membership.notify,
        "key, value):",
        "key, value) if self.configuration.get(key) != value:",
    ),
    "equal bodies are merged": (Outbox.send, "batch_of(self._bodies)", "batch_of([*dict.fromkeys(self._bodies)])"),
    "a long batch loses its last body": (bodies.batch_of, "count = len(bodies)", "count = len(bodies := bodies[:16])"),
    "the largest body is refused": (Process.multicast, "> BODY_BYTES_MAX", ">= BODY_BYTES_MAX"),
    "a GBCAST is a CBCAST": (Group.gbcast, '["gbcast"]', '["cbcast"]'),
    "an exit does not wait": (Node._finish, "error is GeneratorExit", "True"),
    "sys.exit does not wait": (Node._finish, "error is GeneratorExit", "error"),
    "a read hides an exclusion": (Node.events, "self._checked_process(is_read=True)", "self._running()"),
    "a failed assert ends the reader": (Stream._message, "except Exception", "except (ValueError, KeyError)"),
    "a chunk is not copied": (state.as_bytes, "return bytes(data)", "return data"),
    "the daemon's limit is ignored": (Process._handle_notice, "< notice.unread_seconds_max", "< 0"),
    "a joiner gets no configuration": (Memberships._has_joined, "group, configuration,", "group, {},"),
    "a monitor misses leaves": (
        ProcessProxy._handle_other,
        "if ticket in self._monitors",
        "if ticket in self._monitors and not isinstance(event, effects.ProcessLeft)",
    ),
    "a monitor outlives its group": (Monitor.__anext__, "else -1", "else 0"),
    "a second exclusion hides a loss": (
        Node._running,
        "self._exclusions.started(process)",
        'self._exclusions.started(process); self._lost = ""',
    ),
    "a slow reader holds up nobody": (Process._has_capacity, "not self._congested", "True"),
    "the last holder of a state is excluded": (
        ProcessProxy.fail_unless_needed,
        "is_needed(self.address)",
        "is_needed(self.address) or reason",
    ),
    "an unknown group is skipped": (Node._multicast, "for each in listed", 'for each in listed if each != "c"'),
    "a node does not stay": (Node.stay_while_needed, "await self._access.stay_while_needed()", "pass"),
    "a direct read keeps its position": (Stream.position.fget, "self.order or", "self._yield_at or self.order or"),
    "an error waits for a frozen daemon": (Node._finish, "if error else", "if False else"),
    "a group that was left counts as full": (Process._is_full, " and not stream.is_over", ""),
    "a donor goes though nobody waits": (Process.tick, "if is_waited_for and ", "if "),
    "waiting for a state is no excuse": (Membership.is_progressing, "each.is_waiting", "False"),
    "a holder goes with its joiner": (Holders._note_needed, "if now < end", "if False"),
}
TOLD_BY_THE_NODE = {"an exit does not wait", "sys.exit does not wait"}
"""The node itself raises, since it has ended before its last multicasts have arrived."""


def plant(name, monkeypatch):
    function, old, new = MISTAKES[name]
    source, changed = textwrap.dedent(inspect.getsource(function)).removeprefix("@property\n"), {}
    assert source.count(old) == 1, f"{function.__qualname__} has changed: adapt this mistake"
    exec(source.replace(old, new), function.__globals__, changed)
    monkeypatch.setattr(function, "__code__", changed[function.__name__].__code__)


@pytest.mark.parametrize("name", effort.sample(MISTAKES, "a large body overtakes the open batch"))
def test_a_mistake_is_found_and_the_printed_program_shows_it(name, monkeypatch):
    """The program fails in the same way, and passes once the mistake is gone."""
    plant(name, monkeypatch)
    found = first_failure(PublicApi, 0, 400)
    assert isinstance(found, Excluded if name in TOLD_BY_THE_NODE else AssertionError)
    program = printed_program(found)
    assert str(error_of(PublicApi, program)) == str(found)
    monkeypatch.undo()
    assert error_of(PublicApi, program) is None


@pytest.mark.long
def test_a_failure_shrinks_to_the_rule_that_matters(monkeypatch):
    """Calls without arguments, such as those of the invariant, do not count."""
    plant("an unchanged setting is no event", monkeypatch)
    with pytest.raises(AssertionError, match="less often than that was set") as raised:
        search(PublicApi, 0, 400)
    program = printed_program(raised.value)
    assert len([line for line in program.splitlines() if not line.endswith("()")]) <= 3, program
    assert str(error_of(PublicApi, program)) == str(raised.value)
