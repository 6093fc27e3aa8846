"""Explains why TLC rejects a line: by the condition that is false, or by a variable with both its values.

TLC only says that a trace stops. So the piece that has the line is replayed once more in TLC's evaluator, where
`vsync.modelcheck.tlc.obstacles` takes the next step apart. Nothing here knows a guard of any module, so the explanation
also fits a specification that has just been edited. It has no part in the verdict. If the line is about what a process
gets, `mismatches` puts a sentence in front.

Spec: the Trace modules.
"""

from __future__ import annotations

import re
import threading
from collections.abc import Iterator, Sequence
from importlib import import_module
from itertools import chain, islice
from string import digits
from typing import Any, Final

import msgspec

from vsync.actions import ACTIONS
from vsync.errors import EngineError, EngineStopped, InputError
from vsync.locate import module_folders
from vsync.modelcheck.tla.values import as_text, differences, read_value
from vsync.modelcheck.tlc.engine_process import scratch_directory
from vsync.modelcheck.tlc.facts import Obstacle, StuckTraces, Term
from vsync.modelcheck.tlc.steps import ask_process
from vsync.modelcheck.validation.by_value import line_in_original
from vsync.modelcheck.validation.mismatches import QUEUES, in_words
from vsync.modelcheck.validation.piece_modules import Piece, write_modules
from vsync.modelcheck.validation.recorded.numbering import with_names

VALUE_LENGTH_MAX: Final = 400
WHOLE_LENGTH_MAX: Final = 120
"""Of two values that are longer than this, only the differences are shown."""
SHOWN_MAX: Final = 3
"""How many variables, differences of two values, or enclosing definitions are shown."""

#: The modules whose import registers all actions.
_MACHINES: Final = (
    "site.linked_site", "protocols.cbcast", "protocols.lease", "protocols.watermarks", "protocols.site_views.witness",
    "node.lifecycle.machine", "node.durability.machine", "node.durability.list_changes",
)  # fmt: skip
_BEGINS: Final = "vsync.protocols.groups.calls.GroupsCalls.begin_multicast"
_TELLS: Final = ("vsync.site.outputs.Outputs.tell", "vsync.site.delivery_queue.DeliveryQueue.pass_through")
#: The code behind the definitions for which no method is registered as an action.
OTHER_METHODS: Final = {
    "Boundary!StartProcess": ("vsync.site.site.Site.start",),
    "Boundary!CallMulticast": ("vsync.site.site.Site.multicast",),
    "Boundary!CallFlush": ("vsync.site.site.Site.flush",),
    "Boundary!LackDestinations": (_BEGINS,),
    "Boundary!SendAsAsked": (_BEGINS, "vsync.site.batching.BatchingQueue.take_batch"),
    "Boundary!AskDelivery": ("vsync.site.flush_calls.FlushCalls.call",),
    "Boundary!ConfirmDelivery": ("vsync.site.flush_calls.FlushCalls.take_finished",),
    "Boundary!ReturnAsCalled": ("vsync.site.flush_calls.FlushCalls.take_finished",),
    **{f"Boundary!{name}": _TELLS for name in ("Tell", "EndInput", "EndProcess")},
    "TraceContents!Configure": ("vsync.site.site.Site.configure",),
    "TraceContents!Deliver": ("vsync.protocols.groups.actions.GroupsActions.deliver", *_TELLS),
    "TraceContents!DeliverReply": ("vsync.site.replies.DirectReplies.received",),
    "TraceContents!Hand": (
        "vsync.node.server.process_proxy.ProcessProxy.handle",
        "vsync.node.site.notices.Notices.emit",
    ),
    "TraceContents!CatchUp": (
        "vsync.node.server.memberships.Memberships.handle",
        "vsync.node.site.notices.Notices.emit",
    ),
    "TraceContents!AskToSave": ("vsync.node.server.memberships.Memberships.handle",),
    "TraceContents!Join": ("vsync.node.server.memberships.Memberships.note_groups",),
    "TraceContents!SaveState": ("vsync.node.client.state.Sender.finish",),
    "TraceContents!LoadState": ("vsync.node.site.transfers.Upload.give", "vsync.node.client.state.Receiver.load"),
    "TraceAnnouncements!Announce": (
        "vsync.node.net.peers.Peers.announce",
        "vsync.node.lifecycle.roster.Roster.others",
        "vsync.node.lifecycle.discovery.DiscoveryMachine.hello",
    ),
    "Semaphores!P": ("vsync.tools.locking.claims.SemaphoresMachine.p",),
    "Semaphores!V": ("vsync.tools.locking.claims.SemaphoresMachine.v",),
    "Semaphores!Fail": ("vsync.tools.locking.claims.SemaphoresMachine.fail",),
    "Semaphores!Await": ("vsync.tools.locking.claims.SemaphoresMachine.block",),
    "TraceClaims!Bequeaths": ("vsync.tools.locking.claims.SemaphoresMachine.bequeath",),
    "TraceClaims!Begins": ("vsync.tools.locking.claims.SemaphoresMachine.begin",),
    "GracePeriod!Claim": ("vsync.tools.locking.claims.SemaphoresMachine.claim",),
    "GracePeriod!Open": ("vsync.tools.locking.claims.SemaphoresMachine.open",),
    "TraceTools!Transfer": (
        "vsync.tools.locking.claims.SemaphoresMachine.load",
        "vsync.tools.locking.locks.LocksMachine.load",
    ),
    "TraceTools!StandBy": ("vsync.tools.members.cohorts.CohortMachine",),
    "Transactions!Ask": ("vsync.tools.locking.locks.LocksMachine.ask",),
    "Transactions!Commit": ("vsync.tools.locking.locks.LocksMachine.end",),
    "Transactions!Abort": ("vsync.tools.locking.locks.LocksMachine.end",),
    "Transactions!Withdraw": ("vsync.tools.locking.locks.LocksMachine.withdraw",),
    "Transactions!Fail": ("vsync.tools.locking.locks.LocksMachine.fail",),
    "Migration!Announce": ("vsync.tools.coordination.migration.Roster.announce",),
    "Migration!HandOver": ("vsync.tools.coordination.migration.Roster.hand_over",),
    "Migration!Withdraw": ("vsync.tools.coordination.migration.Roster.withdraw",),
    "Migration!Install": ("vsync.tools.coordination.migration.Roster.ranked",),
    "CoordinatorCohort!Coordinates": ("vsync.tools.members.cohorts.CohortMachine.take_over",),
    "CoordinatorCohort!Unanswered": ("vsync.tools.rpc.replies.CallMachine.answered",),
}


def explanations(
    pieces: Sequence[Piece], actions: Sequence[str], stop: threading.Event | None = None
) -> list[tuple[str, ...]]:
    """Returns the lines of an explanation for each piece that TLC has rejected.

    Args:
        pieces: Pieces that fit into one run of TLC.
        actions: The action of the rejected line of each; empty if that is a service event.
        stop: Ends the search when another thread sets it.
    """
    try:
        found = _obstacles(pieces, stop)
    except EngineStopped:
        raise
    except (EngineError, OSError):
        found = {}
    return [
        tuple(_explanation(piece, action, found.get(trace, [])))
        for trace, (piece, action) in enumerate(zip(pieces, actions, strict=True), start=1)
    ]


def _obstacles(pieces: Sequence[Piece], stop: threading.Event | None) -> dict[int, list[Obstacle]]:
    with scratch_directory("vsync-") as scratch:
        root, _ = write_modules(pieces, scratch, telling=False)
        folders = [str(folder.resolve()) for folder in (scratch, *module_folders())]
        writer = pieces[0].recorded.writer
        queues = QUEUES.get(writer.module, ())
        question = StuckTraces(root=root.stem, folders=folders, counter=writer.counter, variables=queues)
        answer = ask_process("obstacles_process", question, root, scratch, stop)
        found = msgspec.json.decode(answer, type=dict[int, list[Obstacle]])
        for obstacle in chain.from_iterable(found.values()):
            obstacle.line = line_in_original(scratch / f"{obstacle.module}.tla", obstacle.line)
    return found


def _explanation(piece: Piece, action: str, obstacles: Sequence[Obstacle]) -> Iterator[str]:
    names = piece.recorded.steps.names
    if obstacles and (sentence := in_words(piece.recorded.steps, piece.recorded.rejected_step, obstacles[0])):
        yield sentence
    lines = [with_names(line, names) for obstacle in obstacles[:SHOWN_MAX] for line in _described(obstacle)]
    yield from lines or ["TLC's evaluator could not find the condition that is false."]
    for module in _MACHINES:
        import_module(f"vsync.{module}")
    methods = [ACTIONS[action]] if action in ACTIONS else []
    for name in (action, *(name for obstacle in obstacles for name in obstacle.within)):
        methods += OTHER_METHODS.get(name, ())
    yield from (f"Python: {method}" for method in dict.fromkeys(methods))


def _described(obstacle: Obstacle) -> Iterator[str]:
    place = f"{obstacle.module}.tla, line {obstacle.line}"
    if obstacle.variable and obstacle.sides:
        yield f"The variable {obstacle.variable} differs after the step ({place}):"
        yield from _compared("the specification", obstacle.sides[0].value, "the trace", obstacle.sides[1].value)
    else:
        # The definitions of a Trace module mostly dispatch, so they are named only if the condition is their own.
        within = [name for name in obstacle.within[:-1] if not name.startswith("Trace")] + obstacle.within[-1:]
        where = f" in {' > '.join(within[-SHOWN_MAX:])}" if within else ""
        yield f"This is false{where} ({place}):"
        yield f"    {_cut(obstacle.text)}"
        if obstacle.sides:
            left, right = obstacle.sides
            if max(len(left.value), len(right.value), len(right.text)) > WHOLE_LENGTH_MAX and right.text != right.value:
                yield from _compared("the left side", left.value, "the right side", right.value)
            else:
                yield from _values(obstacle.sides)
    yield from _values([term for term in obstacle.terms if term.value != f'"{obstacle.variable}"'])


def _values(terms: Sequence[Term]) -> Iterator[str]:
    yield from (f"  {_cut(term.text)} is {_cut(_tidy(term.value))}" for term in terms if term.text != term.value)


def _compared(first: str, one: str, second: str, other: str) -> Iterator[str]:
    """Yields two values, each with who has it; or where they differ, if they are long."""
    try:
        found = list(islice(differences(read_value(one), read_value(other)), SHOWN_MAX))
    except InputError:
        found = []
    if not found or max(len(one), len(other)) <= WHOLE_LENGTH_MAX:
        yield from (f"  {first} has {_cut(_tidy(one))}", f"  {second} has {_cut(_tidy(other))}")
        return
    for path, left, right in found:
        at = f"at {''.join(f'[{as_text(key)}]' for key in path)}, " if path else ""
        if isinstance(left, frozenset) and isinstance(right, frozenset):
            at, left, right = f"{at}only ", left - right, right - left
        yield from (f"  {at}{first} has {_text(left)}", f"  {at}{second} has {_text(right)}")


def _tidy(text: str) -> str:
    """A value without the spaces that TLC puts inside the brackets of a long one."""
    return re.sub(r"(<<|[\[{(]) | (>>|[\]})])", r"\1\2", text)


def _text(value: Any) -> str:
    return "nothing" if value is None else _cut(as_text(value))


def _cut(text: str) -> str:
    return text if len(text) <= VALUE_LENGTH_MAX else f"{text[:VALUE_LENGTH_MAX].rstrip(digits)}..."
