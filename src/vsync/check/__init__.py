"""Checks traces against the guarantees of virtual synchrony, and explains violations.

`check_file` checks a trace file, `check_events` a list of events, and `LiveChecker` the lines of a running system. All
three give a `CheckResult`, which says for each guarantee whether it held, was violated, or was not checked, and why.
docs/guides/checking-traces.md is the manual. Only the names in the API reference are public.

Begin reading with `trace_checker`. It passes each event to one small checker for each guarantee; these are in
`guarantees/`. When the events end, `survivors/` asks whether the processes that look alive could all still continue.
`results` defines the outcome for each guarantee, and decides which of several related violations is reported. `unused`
finds the input that could not be checked, and `verdict` sums all this up, for the command and for Python alike. `live`
feeds the same checker line by line, and `simulated` checks the logs of simulated nodes.

`checker` has `check_file`. `many_files` finds the traces in folders and files, and `runs` decides which logs belong to
one run. `statuses` has the outcomes of a guarantee, and the reasons for not checking one.

A file takes a longer path, which `file_check` directs, because it may be large, incomplete, or from a system that
promises less:

1. `profiles` selects the guarantees that this kind of system promises.
2. `lacks` finds where logs are known to be missing, begin late or end early, and `gaps` which messages that affects.
   `normalized` sets aside what cannot be held against the system because of its gaps and its profile. `lost_multicasts`
   decides whether a lost line can be a missing multicast, and `excerpts` has the views of which a log lacks nothing.
3. If the trace is long, `prefilter/` picks out the few messages that may be involved in a violation.
4. The `TraceChecker` checks the trace, or those messages. Every reported violation comes from it.
5. If something is violated, `cut_logs` finds the logs that may be truncated at either end, and steps 2 to 4 are
   repeated with gaps there. A violation counts only if it remains.
6. `gap_notes` says which guarantees the gaps have kept from being checked.

The second step keeps missing events from being reported as violations. Suppose that p and q both deliver m and then
install the next view, but the log collector drops q's delivery and marks a gap there. Taken literally, the trace
violates Virtual Synchrony. Since the gap may hide that delivery, only the order of m is checked.

For presenting a result, `explanations/` shrinks a violating trace and argues why it is wrong, and `show/` draws
space-time diagrams. `narration/` puts events and packets into words, and `wording` adds what an explanation needs.
`origins` adds the file and line of the original log, and `summary` counts what happened in each view. `cycles` finds
contradictory delivery orders, for the prefilter and for `survivors/`.

`histories/` checks what *clients* saw, such as linearizability. The trace format is in `vsync.traces`. Liveness is
checked in `vsync.testing.campaign.progress`, and `vsync.modelcheck.validation` has TLC check traces against the
specification itself.

These terms are used throughout the package:

- A *gap* is a position in the log of a process at which events may be missing. A gap at position 0 means that the log
  *begins late*. A log *ends early* if its last events may be missing. A whole log ends with an *end marker* line.
- A *span* is the part of one process's log that lies in one view of a group. A span with view number 0 is a part that
  lies outside all views, for example before the first install.
- A *move* is the change of a process from one view directly to another.
- A *compact trace* stores a trace as arrays of numbers. There, a message is an integer, usually called `m`.
- A *route* is the group, the list of destinations and the primitive of a message. A message *to a list* was multicast
  to a list of processes and groups, and not to one group.
- A *profile* is the set of guarantees that one kind of system promises.
- A *finding* is the outcome for one guarantee in one group. A guarantee is *exercised* if the trace has a situation in
  which the guarantee could have been violated. Each such situation is a *case*.
- A *conflict* is an apparent violation that missing events could explain. It leaves the trace *undecided*.
- A delivery is *excused* if no log has its multicast, but the multicast may be in a missing part of a log.
- A *suspect* is a message that may be involved in a violation, according to the prefilter.
- An *excerpt* is a copy of a trace with only those spans that have no gap.
- A *minimised* trace has been shrunk by `vsync explain --minimise` to the few events that show one violation.
- A *pass* is one check of a trace under one assumption about the missing lines.
"""

from vsync.check import guarantees  # noqa: F401 (first, because it registers the checkers in their order)
from vsync.check.checker import check_file
from vsync.check.guarantees.properties import Violation
from vsync.check.live import LiveChecker
from vsync.check.results import CheckResult, Counts, Finding
from vsync.check.statuses import Status
from vsync.check.trace_checker import GuaranteeViolated, TraceChecker, check_events

__all__ = [
    "CheckResult",
    "Counts",
    "Finding",
    "GuaranteeViolated",
    "LiveChecker",
    "Status",
    "TraceChecker",
    "Violation",
    "check_events",
    "check_file",
]
