"""The sieve misses nothing, and gaps accuse nobody: both are held against the judges of whole traces."""

from __future__ import annotations

import json
import tempfile
from pathlib import Path
from unittest.mock import patch

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from properties.check.test_guarantees import ANY_ORDER
from properties.check.test_regular import BAD, GOOD, named, run_of
from support.random_histories import bent, legal, legal_of_groups
from vsync.check import examination
from vsync.check.checker import check_file
from vsync.check.examination import Examination
from vsync.check.profiles import PROFILES
from vsync.check.results import Status
from vsync.check.sieve.membership import plain_groups
from vsync.errors import InputError
from vsync.jobs.time_limit import time_limit
from vsync.traces import format, ledger
from vsync.traces.format import GAP, PROMISED, Header, Marked, open_trace
from vsync.traces.names import Shelf
from vsync.traces.writer import TraceWriter

RECORDED = st.integers(2, 7).map(lambda seed: list(run_of(seed)))
RUNS = st.one_of(legal(), legal_of_groups(), RECORDED)


def sifted(path: Path, *asked, **terms):
    """The verdict, as if the trace were long."""
    with patch.object(examination, "SHORT_MAX", 0), patch.object(ledger, "AT_HAND_MAX", 0):
        return check_file(path, *asked, **terms)


def written(events, folder: str, **header) -> Path:
    with TraceWriter(path := Path(folder) / "trace.jsonl", Header(**header)) as writer:
        for event in events:
            writer.write(event)
    return path


def compare(path: Path) -> None:
    """Each violation is found, also when no other guarantee is asked for; and nothing holds that was not tested."""
    whole, part = check_file(path), sifted(path)
    assert part.first_events.keys() <= whole.first_events.keys()
    assert part.accepted == whole.accepted
    for name in {name for _, name in whole.first_events}:
        alone, all_of_it = sifted(path, [name]), check_file(path, [name])
        for each in alone.findings:
            if (each.group, each.guarantee) in all_of_it.first_events:
                assert each.violation or "the trace is long" in each.reason, each
    if not whole.first_events:
        assert {*part.with_status(Status.HELD)} <= {*whole.with_status(Status.HELD)}


@given(st.one_of(ANY_ORDER, bent(RECORDED)), st.sampled_from(["primary", "primary", *PROFILES]))
@settings(max_examples=250, deadline=None)
def test_the_sieve_finds_what_the_judges_find(events, profile: str) -> None:
    """That holds under each profile."""
    with tempfile.TemporaryDirectory() as folder:
        compare(written(events, folder, profile=profile, promises=PROMISED))


@pytest.mark.parametrize("path", [*BAD, *(path for path in GOOD if path.stat().st_size < 20_000)], ids=named)
def test_the_sieve_on_the_traces_of_this_project(path: Path) -> None:
    """It names the same guarantees."""
    compare(path)
    assert sifted(path).with_status(Status.VIOLATED) == check_file(path).with_status(Status.VIOLATED)


@given(st.one_of(ANY_ORDER, RUNS, bent(RECORDED)), st.sampled_from(["primary", "primary", *PROFILES]))
@settings(max_examples=250, deadline=None)
def test_plain_views_get_the_verdict_of_the_judges(events, profile: str) -> None:
    """It is the same to the last count, whether the judges are spared or not."""
    with tempfile.TemporaryDirectory() as folder:
        quick = sifted(path := written(events, folder, profile=profile, promises=PROMISED))
        with patch.object(examination, "plain_groups", lambda reading: None):
            assert quick == sifted(path)


@pytest.mark.parametrize("seed", range(2, 8))
def test_the_views_of_a_recorded_run_are_plain(seed: int, tmp_path: Path) -> None:
    """So the judges are spared on long runs of this project."""
    assert plain_groups(Examination(written(run_of(seed), str(tmp_path))).reading)


@given(RUNS, st.data())
@settings(max_examples=250, deadline=None)
def test_what_was_not_recorded_accuses_nobody(events, data) -> None:
    """Pieces are cut out of the logs of a right system, and marks say where. Or a header says that the ends are."""
    by_header, kept = data.draw(st.booleans()), []
    cut = data.draw(st.sets(st.sampled_from(sorted({event.process for event in events})), min_size=1))
    for name in sorted({event.process for event in events}):
        own = [event for event in events if event.process == name]
        for _ in range(data.draw(st.integers(1, 2)) if name in cut else 0):
            begin = data.draw(st.integers(0, max(0, len(own) - 1)))
            end = data.draw(st.integers(begin, len(own)))
            own = own[begin:end] if by_header else [*own[:begin], Marked(line=0, process=name, label=GAP), *own[end:]]
        kept += own
    with tempfile.TemporaryDirectory() as folder:
        path = written(kept, folder, incomplete=tuple(sorted(cut)) if by_header else None)
        assert check_file(path).violations == sifted(path).violations == ()


@given(RUNS)
@settings(max_examples=60, deadline=None)
def test_a_right_system_holds_without_the_numbers_of_its_views(events) -> None:
    """They are told apart by their members."""
    with tempfile.TemporaryDirectory() as folder:
        path = written(sorted(events, key=lambda event: event.process), folder)
        lines = [json.loads(line) for line in path.read_text().splitlines()]
        for line in lines:
            if line.get("event") == "install":
                del line["view"]["id"]
        path.write_text("".join(json.dumps(line) + "\n" for line in lines))
        assert check_file(path).violations == ()


ODD = st.sampled_from(
    [None, "", "p", "g", "m", 1, True, 1.5, [], ["g"], ["g", "g"], [1], {"g": 1}, "abcast", "deliver"]
)
KEYS = st.sampled_from(["event", "process", "group", "message", "sender", "to", "primitive", "action", "move", "label"])


@given(
    st.lists(
        st.tuples(st.sampled_from(["multicast", "deliver", "safe", "mark"]), st.dictionaries(KEYS, ODD, max_size=2)),
        max_size=3,
    )
)
@settings(max_examples=300, deadline=None)
def test_the_ledger_refuses_what_the_reader_refuses(odd) -> None:
    """Ordinary lines come first, so that the odd ones meet the short way."""
    usual = [(kind, more) for kind in ("multicast", "deliver") for more in ({}, {"group": "g"})]
    lines = [
        {"event": kind, "process": "p", "message": f"m{n // 4}", **more} for n, (kind, more) in enumerate(usual + odd)
    ]
    said = []
    with tempfile.TemporaryDirectory() as folder:
        for count in (lambda r: sum(hasattr(e, "kind") for e in r), lambda r: ledger.Ledger(r).kinds.total()):
            try:
                with open_trace(written(lines, folder)) as reader:
                    said.append(count(reader))
            except InputError as error:
                said.append(str(error))
    assert said[0] == said[1]


INSTALL = '{"event":"install","process":"q","view":{"id":1,"members":["p","q"]}}'
DELIVER = '{"event":"deliver","message":"m","process":"p"}'


@pytest.mark.parametrize(
    "odd",
    [
        INSTALL,
        *(INSTALL.replace('"id":1', f'"id":{number}') for number in ("true", "1.0", '"1"', "0", '2,"id":1')),
        INSTALL.replace('["p","q"]', '"pq"'),
        INSTALL.replace('["p","q"]', '{"p":1,"q":1}'),
        INSTALL.replace('"process"', '"came_with":[""],"process"'),
        INSTALL.replace('"process"', '"group":"","process"'),
        DELIVER * 2,
        DELIVER * 2 + "\n",
        DELIVER.replace(",", ",\n", 1),
        DELIVER.replace('"process"', '"process":"q","process"'),
        DELIVER.replace('"process"', '"move":null,"process"'),
        DELIVER.replace("deliver", 'de\\"liver'),
    ],
)
def test_the_ledger_reads_the_bytes_of_a_line_as_the_reader_does(odd: str, tmp_path: Path) -> None:
    """The odd line comes when the rows know the keys of the file, and the ledger knows the view."""
    lines = ['{"format":"vsync-trace","version":1}', INSTALL.replace(':"q"', ':"p"'), INSTALL, *[DELIVER] * 9]
    (path := tmp_path / "trace.jsonl").write_text("\n".join([*lines, odd, DELIVER, odd, ""]))
    said = []
    for count in (lambda r: sum(hasattr(e, "kind") for e in r), lambda r: ledger.Ledger(r).kinds.total()):
        try:
            with patch.object(format, "CHUNK_BYTES", 100), open_trace(path) as reader:
                said.append(count(reader))
        except InputError as error:
            said.append(str(error))
    assert said[0] == said[1]


@given(st.lists(st.tuples(st.integers(0, 11), st.text("a1 \0", min_size=1, max_size=3))))
def test_the_shelf_is_a_dict(keys: list[tuple[int, str]]) -> None:
    """Names may look like the marks and the numbers between them."""
    with patch.object(Shelf, "PARTS", 1):
        shelf, plain = Shelf(), {}
        for number, key in enumerate(keys):
            assert shelf.setdefault(*key, number) == plain.setdefault(key, number)


def test_logs_that_follow_each_other_find_their_messages_by_pages(tmp_path: Path) -> None:
    """The numbers are those that a dict of all names gives, and few are looked for on the shelf twice."""
    names = [(f"g{n % 2}", p, f"{p}{chr(0) * (n == 7)}{n // 2}") for n in range(3000) for p in "abc"]
    events = []
    for process in "abc":
        events += [
            {"event": "install", "process": process, "group": g, "view": {"id": 1, "members": [*"abc"]}}
            for g in ("g0", "g1")
        ]
        for group, sender, name in names:
            for kind in ("multicast", "deliver")[sender != process :]:
                events.append({"event": kind, "process": process, "group": group, "message": name})
    path, looks, on_shelf = written(events, str(tmp_path)), [], Shelf.setdefault

    def read(at_hand_max: int) -> tuple[list, list]:
        with patch.object(ledger, "AT_HAND_MAX", at_hand_max), open_trace(path) as reader:
            found = ledger.Ledger(reader)
        return found.sender, [*found.mentions()]

    whole = read(len(events))
    with patch.object(Shelf, "setdefault", lambda *given: looks.append(given) or on_shelf(*given)):
        assert read(1000) == whole
    assert len(names) < len(looks) < 1.2 * len(names)


def test_counting_goes_on_after_two_views_with_one_number(tmp_path: Path) -> None:
    """The install that breaks the guarantee counts as an install, so its process is not awaited for ever."""
    views = [("a", 1, "a"), ("c", 2, "ac"), ("a", 2, "a")]
    lines = [{"event": "install", "process": p, "view": {"id": n, "members": [*members]}} for p, n, members in views]
    with time_limit(5, of_processor=True):
        check_result = check_file(written([*lines, {"event": "leave", "process": "a"}], str(tmp_path)))
    assert [(f.guarantee, f.times) for f in check_result.findings if f.times] == [("PrimaryComponentMembership", 1)]


def test_the_judges_get_few_events_of_a_long_trace(tmp_path: Path) -> None:
    """One log is missing, one process loses a hundred messages, and that is counted."""
    lines = []
    for p in "ab":
        lines.append({"event": "install", "process": p, "view": {"id": 1, "members": [*"abc"]}})
        for n in range(3000):
            lines += [{"event": "multicast", "process": p, "message": n}] * ("abc"[n % 3] == p)
            lines += [{"event": "deliver", "process": p, "message": n}] * (p == "a" or n % 30 != 2)
        lines.append({"event": "install", "process": p, "view": {"id": 2, "members": [*"ab"]}})
    examined = Examination(written(lines, str(tmp_path)))
    assert [(f.guarantee, f.times) for f in examined.check_result.findings if f.times] == [("VirtualSynchrony", 100)]
    assert len(examined.events) < 30
