"""Finds the parts of the input that a check could not use, such as truncated logs and unknown events.

Each problem has a *cause*, which is one of the names in `CAUSES` that `--allow` accepts. A trace with such a problem is
undecided, unless the user allows its cause.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from difflib import get_close_matches
from typing import Final

from vsync.check.guarantees.properties import GUARANTEES
from vsync.check.lacks import Lack, Lacks, members_without_log
from vsync.check.wording import listed
from vsync.traces.compact import CompactTrace
from vsync.traces.ends import EarlyEnd
from vsync.traces.format import CHECKED_KINDS, KINDS, Header, TraceReader
from vsync.traces.headers import ignored_when_joined, not_shared, release_order, unknown_phrases, unknown_when_joined
from vsync.traces.rotated import LateStart
from vsync.version import __version__

CUT_OFF: Final = "cut-off"
GAPS: Final = "gaps"
MISSING_LOGS: Final = "missing-logs"
UNKNOWN_EVENTS: Final = "unknown-events"
CAUSES: Final = (CUT_OFF, GAPS, MISSING_LOGS, UNKNOWN_EVENTS)
MISNAMED: Final = "a skipped event is a known one under another name"
TO_A_LIST: Final = "a missing multicast was to a list of processes"
IN_A_GAP: Final = "a gap in a log hides events that your guarantee needs"
IN_A_MISSING_LOG: Final = "a missing log has events that your guarantee needs"
NAMED_MAX: Final = 3
ASKING_FIELDS: Final = ("profile", "promises", "guarantees", "records")
"""The fields of a header that ask for checks. If one of them is misspelt, less may be checked than the user intends."""
ALIKE_MIN: Final = 0.85
"""The similarity from which an unknown field counts as a misspelling of one of `ASKING_FIELDS`.

A name with one extra, missing or misplaced letter reaches it. "recorded" is not similar enough to "records".
"""


def unused_input(
    reader: TraceReader, compact: CompactTrace, lacks: Lacks, ends: Sequence[EarlyEnd], starts: Sequence[LateStart]
) -> dict[str, str]:
    """Returns what is missing from a trace or was skipped in it, as a phrase for each cause, such as "gaps".

    Gaps and missing logs do not count if the header declares those logs incomplete.
    """
    found = lost_events(ends, starts)
    if names := [name for name, lack in lacks.by_process.items() if Lack.GAP in lack and Lack.DECLARED not in lack]:
        found[GAPS] = f"lines of {_some(names)} are missing"
    without_log = members_without_log(compact).union(lacks.absent_senders)
    absent = (name for name in without_log if Lack.DECLARED not in lacks.of(name))
    # A node may be killed after others have installed a view with its process, and before that has its first event.
    found |= missing_logs([name for name in absent if not any(end.would_have(name) for end in ends)])
    return found | unknown_events(reader)


def lost_events(ends: Iterable[EarlyEnd], starts: Iterable[LateStart] = ()) -> dict[str, str]:
    """Returns `{"cut-off": phrase}`, where the phrase describes the logs known to have lost their start or end.

    The result is empty if there are no such logs.
    """
    phrases = [end.lost for end in ends if end.lost]
    phrases += [
        f"the parts before {start.file} are missing, and its node removes none" for start in starts if start.is_lost
    ]
    if len(phrases) > NAMED_MAX:
        phrases[NAMED_MAX:] = [f"and so on, in {len(phrases)} logs"]
    return {CUT_OFF: "; ".join(phrases)} if phrases else {}


def ending_early(ends: Iterable[EarlyEnd]) -> str:
    """Returns a note on the logs that only lack their end marker, or "" if there are none."""
    names = {end.log or "The log" for end in ends if not end.lost}
    if not names:
        return ""
    verb = "has" if len(names) == 1 else "have"
    return f"{_some(names)} {verb} no end mark, as after a kill or a copy, so later events may be missing."


def starting_late(starts: Iterable[LateStart]) -> str:
    """Returns a note on the logs whose first parts their nodes may have removed, or "" if there are none."""
    names = {start.file for start in starts if not start.is_lost}
    return f"The parts before {_some(names)} are missing, as after rotation has removed them." if names else ""


def unexcused(unused: Mapping[str, str], allowed: Iterable[str] | None) -> dict[str, str]:
    """Returns the entries of `unused` whose causes, such as "gaps", the user has not accepted with `--allow`."""
    return {cause: phrase for cause, phrase in unused.items() if cause not in (allowed or ())}


def undecided_because(unused: Mapping[str, str]) -> str:
    """Returns the reason for an undecided verdict: what is wrong with the input, and which `--allow` options accept
    that.
    """
    return f"{'; '.join(unused.values())}; {' '.join(f'--allow {cause}' for cause in unused)} accepts that"


def missing_logs(absent: Collection[str]) -> dict[str, str]:
    """Returns `{"missing-logs": phrase}`, where the phrase names the `absent` processes.

    Returns `{}` if there are none.
    """
    return {MISSING_LOGS: f"there is no log of {_some(absent)}"} if absent else {}


def unknown_events(reader: TraceReader) -> dict[str, str]:
    """Returns `{"unknown-events": phrase}`, where the phrase names the kinds of events that `reader` has skipped.

    The result is empty if no event was skipped. It is also empty if a later release wrote the trace, since that release
    may have new kinds of events.
    """
    if reader.unknown and not _is_of_later_release(reader.header):
        return {UNKNOWN_EVENTS: f"events named {_some(reader.unknown)} were skipped"}
    return {}


def ignored_in_header(reader: TraceReader, asked: Collection[str] = ()) -> str:
    """Returns a note on the fields and names in a trace's header that were ignored, or "" if there are none.

    An unknown name may be misspelt, or come from a later release. A custom guarantee counts as known only if it is in
    `asked`, the guarantees that the caller has named.
    """
    phrases = [*ignored_when_joined(reader.header), *unknown_phrases(reader.unknown_fields)]
    phrases += (f'the unknown name {name} in "{field}"' for field, name in _unknown_names(reader.header, asked))
    return f"Ignored in the header: {'; '.join(phrases)}." if phrases else ""


def doubts_of_header(reader: TraceReader, asked: Collection[str] = ()) -> tuple[str, ...]:
    """Returns a phrase for each probable mistake in the header that may have kept something from being checked.

    Examples are an unknown guarantee in "promises", and a field that looks like a misspelling of "profile". Such a
    mistake leaves the trace undecided.

    The result is empty if a later release wrote the trace, since that release may have new names.
    """
    header = reader.header
    doubts = [
        f'"{field}" in the header has the unknown name {name}: '
        + (f"pass --require {name}" if ":" in name else "correct it, or remove it")
        for field, name in _unknown_names(header, asked)
        if field != "without"
    ]
    for name in sorted({*reader.unknown_fields, *unknown_when_joined(header)}):
        for field in get_close_matches(name.lower(), ASKING_FIELDS, n=1, cutoff=ALIKE_MIN):
            doubts.append(f'the header has the unknown field "{name}": write "{field}", or remove it')
    return (*doubts,) if doubts and not _is_of_later_release(header) else ()


def _is_of_later_release(header: Header) -> bool:
    return release_order(header.release) > release_order(__version__)


def _unknown_names(header: Header, asked: Collection[str]) -> Iterator[tuple[str, str]]:
    """Yields a pair of a field and a name for each unknown guarantee or kind of event that the header lists.

    In a merged trace, the headers of the original logs are included.
    """
    guarantees = [name for name, each in GUARANTEES.items() if not each.own or name in asked]
    known = {"guarantees": guarantees, "promises": guarantees, "without": guarantees, "records": KINDS}
    for field in known:
        for name in (*(getattr(header, field) or ()), *not_shared(header, field)):
            if name not in known[field]:
                yield field, name


def doubt_of_custom(compact: CompactTrace, lacks: Lacks, unused: Mapping[str, str], allowed: Collection[str]) -> str:
    """Returns a phrase that says which missing events may explain a violation of a custom guarantee.

    We do not know which events a custom guarantee needs, so any gap or missing log may explain its violation. The
    result is "" if nothing is missing, or if the user has allowed the loss. A violation then counts.
    """
    if GAPS not in allowed and (compact.with_gaps or any(Lack.DECLARED in lack for lack in lacks.by_process.values())):
        return IN_A_GAP
    return IN_A_MISSING_LOG if MISSING_LOGS in unexcused(unused, allowed) else ""


def unrecorded_kinds(reader: TraceReader, compact: CompactTrace, allowed: Collection[str]) -> tuple[str, ...]:
    """Returns the kinds of events that a trace really lacks, and does not merely have under an unknown name.

    The verdict needs this only if unknown events were skipped and the user has allowed them. Otherwise the result is
    empty.
    """
    if not reader.unknown or UNKNOWN_EVENTS not in allowed:
        return ()
    # An event with a message or a view may be a misnamed one of any kind that the system records.
    suspected = (reader.header.records or CHECKED_KINDS) if reader.lookalikes else ()
    return tuple(kind for kind in CHECKED_KINDS if not compact.kinds[kind] and kind not in suspected)


def _some(names: Iterable[str]) -> str:
    ordered = sorted(names)
    if len(ordered) > NAMED_MAX:
        ordered[NAMED_MAX:] = ["others"]
    return listed(ordered)
