"""Merges the headers of a run's logs into one header for the joined trace.

A header that lacks a field says nothing about that field, so a client's log needs only a minimal header. If the headers
disagree about a field, the run promises only what all of them promise, and the report names the rest. The fields
`processes`, `incomplete` and `complete` apply only to their own log.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any, Final

from vsync.errors import InputError
from vsync.traces.format import Header
from vsync.traces.rotated import WITH_GAPS, is_rotated

if TYPE_CHECKING:
    from packaging.version import Version

JOINED: Final = "logs joined"
"""The key in the configuration of a joined trace that holds the number of logs."""
IGNORED: Final = "ignored in headers"
"""The key in a joined trace's configuration that lists, as phrases, what was dropped when the headers were merged."""
_UNKNOWN: Final = 'the unknown field "'
_ONLY_SOME: Final = ' in "{}", which only some of these lists have'


def release_order(release: str | None) -> "Version":
    """Returns a sort key for the `release` of a header. A missing or malformed release sorts as the oldest."""
    from packaging.version import Version  # only here: most commands compare none, and a browser does not have it

    try:
        return Version(release or "0")
    except ValueError:
        return Version("0")


def common_header(
    headers: Sequence[Header], lacking_parts: Sequence[str], about_ends: dict[str, Any], unknown_fields: Iterable[str]
) -> Header:
    """Merges the headers of a run's logs into the header of the joined trace.

    `lacking_parts` names the processes whose rotated logs have gaps. `about_ends` is added to the configuration.
    `unknown_fields` are the fields of the headers that this version does not know.

    The result names no run, because the joined trace is not itself a log of that run. It has the latest release among
    the logs, because an older reader may not know that release's events.

    Raises InputError if the headers name different runs or profiles.
    """
    first = headers[0]
    runs = sorted({*_given(headers, "run")})
    if runs[1:]:
        raise InputError(
            f"the logs are from {len(runs)} different runs ({', '.join(runs)}): leave out the files of the other runs"
        )
    profiles = sorted({*_given(headers, "profile")})
    if profiles[1:]:
        raise InputError(f"the logs have different profiles ({' and '.join(profiles)}): correct their headers")
    cut = _in_any([*(each for each in _given(headers, "incomplete") if isinstance(each, tuple)), lacking_parts])
    known = _given(headers, "processes")
    incomplete = [header for header in headers if header.incomplete is True]
    gaps_are_known = incomplete and all(map(is_rotated, incomplete))
    ignored = [*unknown_phrases(unknown_fields), *_phrases_not_shared(headers)]
    return Header(
        source=", ".join(dict.fromkeys(header.source for header in headers if header.source)),
        configuration={
            JOINED: len(headers),
            **(first.configuration if all(h.configuration == first.configuration for h in headers) else {}),
            **({WITH_GAPS: [*cut]} if gaps_are_known else {}),
            **({IGNORED: ignored} if ignored else {}),
            **about_ends,
        },
        seed=first.seed if all(header.seed == first.seed for header in headers) else None,
        guarantees=_in_all(_given(headers, "guarantees")),
        promises=_in_all(_given(headers, "promises")) or None,
        without=_in_any(_given(headers, "without")) or None,
        profile=next(iter(profiles), None),
        records=_in_any(_given(headers, "records")) or None,
        processes=_in_any(known) if len(known) == len(headers) else None,
        incomplete=bool(incomplete) or cut or None,
        complete=all(header.complete for header in headers) or None,
        protocols=min(header.protocols for header in headers),
        release=max((header.release for header in headers), key=release_order),
    )


def unknown_phrases(fields: Iterable[str]) -> list[str]:
    """Returns a phrase such as 'the unknown field "x"' for each of these unknown fields of a header, for use in a
    report.
    """
    return [f'{_UNKNOWN}{name}"' for name in sorted(fields)]


def ignored_when_joined(header: Header) -> list[str]:
    """Returns the phrases that say what was dropped from the logs' headers when the trace with `header` was joined."""
    phrases = header.configuration.get(IGNORED)
    return [*map(str, phrases)] if isinstance(phrases, list) else []


def unknown_when_joined(header: Header) -> list[str]:
    """Returns the names of the header fields that vsync did not recognize when it joined several logs into this trace.

    `header` is the header of the joined trace.
    """
    return [phrase[len(_UNKNOWN) : -1] for phrase in ignored_when_joined(header) if phrase.startswith(_UNKNOWN)]


def not_shared(header: Header, field: str) -> list[str]:
    """Returns the guarantees that only some of a joined trace's logs listed in `field`, "guarantees" or "promises"."""
    ending = _ONLY_SOME.format(field)
    return [phrase.removesuffix(ending) for phrase in ignored_when_joined(header) if phrase.endswith(ending)]


def _phrases_not_shared(headers: Sequence[Header]) -> Iterator[str]:
    """Yields a phrase for each claim, such as a guarantee, that only some of the headers make, and that is thus
    dropped.
    """
    for field in ("guarantees", "promises"):
        lists = _given(headers, field)
        for name in _in_any(lists):
            if not all(name in each for each in lists):
                yield name + _ONLY_SOME.format(field)
    if len({bool(header.complete) for header in headers}) > 1:
        yield '"complete", which only some logs have'


def _given(headers: Iterable[Header], field: str) -> list[Any]:
    """Returns the values of a field in the headers that have it."""
    values = (getattr(header, field) for header in headers)
    return [value for value in values if value is not None]


def _in_any(lists: Iterable[Sequence[str]]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(name for each in lists for name in each))


def _in_all(lists: Sequence[Sequence[str]]) -> tuple[str, ...] | None:
    return tuple(name for name in lists[0] if all(name in each for each in lists)) if lists else None
