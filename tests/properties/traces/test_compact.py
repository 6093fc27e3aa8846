"""The compact trace reads what the ordinary reader reads, and numbers messages as a dict would."""

from __future__ import annotations

import tempfile
from pathlib import Path
from unittest.mock import patch

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from support import effort
from support.sample_traces import written
from vsync.errors import InputError
from vsync.traces import compact, json_lines
from vsync.traces.format import open_trace
from vsync.traces.message_numbers import PackedNumbers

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
@settings(max_examples=effort.runs(150, 600))
def test_the_compact_trace_refuses_what_the_reader_refuses(odd) -> None:
    """Ordinary lines come first, so that the odd ones meet the short way."""
    usual = [(kind, more) for kind in ("multicast", "deliver") for more in ({}, {"group": "g"})]
    lines = [
        {"event": kind, "process": "p", "message": f"m{n // 4}", **more} for n, (kind, more) in enumerate(usual + odd)
    ]
    said = []
    with tempfile.TemporaryDirectory() as folder:
        for count in (lambda r: sum(hasattr(e, "kind") for e in r), lambda r: compact.CompactTrace(r).kinds.total()):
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
def test_the_compact_trace_reads_the_bytes_of_a_line_as_the_reader_does(odd: str, tmp_path: Path) -> None:
    """The odd line comes when the rows know the keys of the file, and the compact trace knows the view."""
    lines = ['{"format":"vsync-trace","version":1}', INSTALL.replace(':"q"', ':"p"'), INSTALL, *[DELIVER] * 9]
    (path := tmp_path / "trace.jsonl").write_text("\n".join([*lines, odd, DELIVER, odd, ""]))
    said = []
    for count in (lambda r: sum(hasattr(e, "kind") for e in r), lambda r: compact.CompactTrace(r).kinds.total()):
        try:
            with patch.object(json_lines, "CHUNK_BYTES", 100), open_trace(path) as reader:
                said.append(count(reader))
        except InputError as error:
            said.append(str(error))
    assert said[0] == said[1]


@given(st.lists(st.tuples(st.integers(0, 11), st.text("a1 \0", min_size=1, max_size=3))))
def test_packed_numbers_behave_like_a_dict(keys: list[tuple[int, str]]) -> None:
    """Names may look like the marks and the numbers between them."""
    with patch.object(PackedNumbers, "PARTS", 1):
        shelf, plain = PackedNumbers(), {}
        for number, key in enumerate(keys):
            assert shelf.setdefault(*key, number) == plain.setdefault(key, number)


def test_logs_that_follow_each_other_find_their_messages_by_pages(tmp_path: Path) -> None:
    """The numbers are those that a dict of all names gives, and few are looked for on the packed table twice."""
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
    path, looks, lookup = written(events, str(tmp_path)), [], PackedNumbers.setdefault

    def read(cached_lines_max: int) -> tuple[list, list]:
        with patch.object(compact, "CACHED_LINES_MAX", cached_lines_max), open_trace(path) as reader:
            found = compact.CompactTrace(reader)
        return found.sender, [*found.mentions()]

    whole = read(len(events))
    with patch.object(PackedNumbers, "setdefault", lambda *given: looks.append(given) or lookup(*given)):
        assert read(1000) == whole
    assert len(names) < len(looks) < 1.2 * len(names)
