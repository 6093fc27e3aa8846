"""The trace format: reading, error messages, and writing."""

import bz2
import gzip
import io
import json
import lzma
import re
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from jsonschema import Draft202012Validator

from support import effort
from support.random_histories import disordered, noise
from vsync.check.checker import check_file
from vsync.errors import InputError
from vsync.files.locate import traces_directory
from vsync.traces.format import (
    Crashed,
    Delivered,
    Event,
    Header,
    Installed,
    JoinAsked,
    Left,
    Marked,
    Moved,
    Multicasted,
    ServiceEvent,
    Stated,
    Stepped,
    ToldSafe,
    TraceReader,
    View,
    open_trace,
)
from vsync.traces.json_lines import LINE_BYTES_MAX
from vsync.traces.writer import TraceWriter, encoded, event_fields, header_fields

HEADER = '{"format":"vsync-trace","version":1}'
SCHEMA = Draft202012Validator(json.loads((traces_directory() / "schema.json").read_text()))
TRACES = sorted(traces_directory().rglob("*.jsonl"))

EVENTS: list[Event] = [
    JoinAsked(line=2, process="1.1.1"),
    Installed(line=3, process="1.1.1", view=View(id=1, members=("1.1.1", "2.1.1"))),
    Multicasted(line=4, process="1.1.1", message="a", payload={"amount": 3}),
    Delivered(line=5, process="1.1.1", message="a"),
    Marked(line=6, process="1.1.1", label=["any", 1]),
    Left(line=7, process="1.1.1", group="bank"),
    Stepped(line=8, action="Flush!Forward", process="1.1.1", arguments={"k": 2}, variables={"known": 2}),
    Stepped(line=9, action="SiteViews!Propose", site="1.1"),
    Moved(line=10, move="deliver", fields={"packet": 7}),
    Multicasted(line=11, process="1.1.1", message="b", primitive="abcast", to=("g1.1.1", "2.1.1")),
    Stated(line=12, process="1.1.1", view=1, state="", group="g1.1.1"),
    ToldSafe(line=13, process="1.1.1", message="b"),
    Delivered(line=14, process="1.1.1", message="b", sender="2.1.1"),
    Crashed(line=15, process="1.1.1"),
]


def read(text: str | bytes) -> tuple[list[Event], TraceReader]:
    reader = TraceReader(io.BytesIO(text.encode() if isinstance(text, str) else text), "trace")
    return list(reader), reader


def event(**fields: Any) -> str:
    return HEADER + "\n" + json.dumps({"process": "p", **fields}) + "\n"


def test_every_kind_of_event_is_read_as_it_was_written(tmp_path: Path) -> None:
    """Reading a written trace gives the same header and events."""
    header = Header(source="a test", configuration={"members": 2}, seed=7, processes=("1.1.1",))
    with TraceWriter(tmp_path / "trace.jsonl", header) as writer:
        lines = [writer.write(each) for each in EVENTS]
    with open_trace(tmp_path / "trace.jsonl") as reader:
        assert reader.header == header
        assert list(reader) == EVENTS
    assert lines == [each.line for each in EVENTS]


@given(st.one_of(noise(), disordered()))
def test_random_events_are_read_as_they_were_written(events: list[ServiceEvent]) -> None:
    """Random events are read as they were written, and follow the schema."""
    lines = [header_fields(Header()), *map(event_fields, events)]
    for line in lines:
        SCHEMA.validate(json.loads(encoded(line)))
    assert read(b"".join(map(encoded, lines)))[0] == events


@cache
def validate_line(line: str) -> None:
    """Most lines occur in several traces. A line that fails is not cached, so it fails in each of them."""
    SCHEMA.validate(json.loads(line))


@pytest.mark.parametrize("path", effort.one_in(4, TRACES), ids=lambda path: f"{path.parent.name}/{path.stem}")
def test_every_trace_in_the_tree_follows_the_schema(path: Path) -> None:
    """Each line of each trace of this project follows the published schema."""
    for line in path.read_text(encoding="utf-8").splitlines():
        validate_line(line)


REFUSED = {
    "nothing at all": ("", "the file is empty: a trace begins with"),
    "blank lines only": ("\n\n", "the file is empty"),
    "no JSON": (HEADER + "\nnot json\n", "line 2: 'not json' is not valid JSON"),
    "a comma too many": (
        event(event="leave", label="x" * 99)[:-1] + ",\n",
        "not valid JSON from character 1[0-9]{2} on",
    ),
    "no JSON at once": ("hello\n", "line 1: 'hello' is not valid JSON"),
    "half a header": ('{"format":"vs', "in the middle of its first line"),
    "no object": (HEADER + "\n[1]\n", "line 2: .* is not a JSON object"),
    "no header": ('{"event":"crash","process":"p"}\n', "line 1: .* is not a header"),
    "another format": ('{"format":"csv","version":1}\n', "line 1: .* is not a header"),
    "no version": ('{"format":"vsync-trace"}\n', '"version" is missing: add it, as an integer'),
    "a later version": ('{"format":"vsync-trace","version":2}\n', "version 2: .*upgrade vsync"),
    "version zero": ('{"format":"vsync-trace","version":0}\n', "unsupported format version 0"),
    "a seed of text": (HEADER[:-1] + ',"seed":"x"}\n', '"seed" is "x": it must be an integer'),
    "no kind": (event(), "line 2: the line has no key"),
    "two kinds": (event(event="crash", action="A!B"), '"event" and "action"'),
    "no process": (HEADER + '\n{"event":"crash"}\n', '"process" is missing'),
    "a process of half a number": (event(event="crash", process=3.5), '"process" is 3.5'),
    "a key twice": (event(event="crash").replace('"p"', '"p", "process": "q"'), '"process" appears twice'),
    "another form of an event": (
        event(event="delivered", message="a"),
        "unknown event 'delivered': did you mean deliver",
    ),
    "a second header": (HEADER + "\n" + HEADER + "\n", "line 2: another trace begins here"),
    "an empty process": (event(event="crash", process=""), '"process" is "": it must be a non-empty string'),
    "no message": (event(event="deliver"), '"message" is missing'),
    "a message of truth": (event(event="multicast", message=True), '"message" is true'),
    "an empty group": (event(event="leave", group=""), '"group" is ""'),
    "no view": (event(event="install"), '"view" is missing'),
    "a text as its number": (event(event="install", view={"id": "one", "members": ["p"]}), '"id" is .* an integer'),
    "a true number": (event(event="install", view={"id": True, "members": ["p"]}), '"id" is .* an integer'),
    "view zero": (event(event="install", view={"id": 0, "members": ["p"]}), '"id" is 0, but must be at least 1'),
    "a view of nobody": (event(event="install", view={"id": 1, "members": []}), "has no members"),
    "no members": (event(event="install", view={"id": 1}), "has no members"),
    "a member twice": (event(event="install", view={"id": 1, "members": ["p", "p"]}), "'p' appears twice"),
    "members of numbers": (event(event="install", view={"id": 1, "members": [None]}), "a list of strings"),
    "an unknown primitive": (event(event="multicast", message="a", primitive="mbcast"), "choose from cbcast, abcast, "),
    "a primitive of number": (
        event(event="multicast", message="a", primitive=1),
        '"primitive" is 1: it must be a string',
    ),
    "addressed to nobody": (event(event="multicast", message="a", to=[]), "at least one destination"),
    "addressed to one twice": (event(event="multicast", message="a", to=["g", "g"]), "each only once"),
    "addressed to no list": (
        event(event="multicast", message="a", to="g"),
        '"to" is "g": it must be a list of strings',
    ),
    "a group and a list": (event(event="multicast", message="a", group="g", to=["g"]), 'both a "group" and a list'),
    "a state of no view": (event(event="state", state="x"), '"view" is missing: add it, as an integer'),
    "a state of view zero": (event(event="state", state="x", view=0), '"view" is 0, but must be at least 1'),
    "no state": (event(event="state", view=1), '"state" is missing: add it, as a string'),
    "a sender of half a number": (event(event="deliver", message="a", sender=1.5), '"sender" is 1.5'),
    "safe without a message": (event(event="safe"), '"message" is missing'),
    "an event after a crash": (
        event(event="crash") + '{"event":"leave","process":"p"}\n',
        "line 3: p has the event leave after its crash at line 2",
    ),
    "an unlisted process": (
        HEADER[:-1] + ',"processes":["q"]}\n{"event":"leave","process":"p"}\n',
        'is not in the header\'s list "processes"',
    ),
    "a step of two": (HEADER + '\n{"action":"A!B","process":"p","site":"s"}\n', 'both a "process" and a "site"'),
    "no UTF-8": (HEADER.encode() + b'\n{"event":"\xff"}\n', "line 2: .*not UTF-8"),
    "half a character": (event(event="leave").replace('"p"', '"\\ud800"'), "half of a surrogate pair"),
    "no number": (HEADER + '\n{"event":"mark","process":"p","label":NaN}\n', "is not valid JSON"),
    "too deep": (HEADER + "\n" + "[" * 100_000 + "\n", "nested deeper than the limit"),
}


@pytest.mark.parametrize(("text", "words"), REFUSED.values(), ids=REFUSED.keys())
def test_a_bad_trace_is_refused_with_the_line_and_a_remedy(text: str | bytes, words: str) -> None:
    """An invalid trace is refused, with the problem and what to do."""
    with pytest.raises(InputError, match=words) as refused:
        read(text)
    assert str(refused.value).count(": ") >= 2


def test_an_absurdly_long_line_is_refused() -> None:
    """A line that is too long is refused before it fills the memory."""
    with pytest.raises(InputError, match="line 2: the line is longer than"):
        read(HEADER + "\n" + " " * (LINE_BYTES_MAX + 10))


def test_a_path_that_is_no_trace_is_refused(tmp_path: Path) -> None:
    """A missing file and a directory are refused without a traceback."""
    with pytest.raises(InputError, match="no such file"):
        check_file(tmp_path / "missing.jsonl")
    with pytest.raises(InputError, match=r"no traces .* in this directory"):
        check_file(tmp_path)
    (tmp_path / "empty.jsonl").touch()
    with pytest.raises(InputError, match="the file is empty"):
        check_file(tmp_path / "empty.jsonl")


@pytest.mark.parametrize("end", ['{"event":"del', '{"event":"mark","process":"p","label":"\u00e9'.encode()[:-1]])
def test_a_trace_whose_writer_crashed_is_checked_up_to_there(tmp_path: Path, end: str | bytes) -> None:
    """An incomplete last line is ignored, and the verdict says so."""
    path = tmp_path / "trace.jsonl"
    path.write_bytes(event(event="multicast", message="a").encode() + (end.encode() if isinstance(end, str) else end))
    check_result = check_file(path)
    assert check_result.truncated
    assert check_result.counts.events == 1


def test_the_last_line_may_be_cut_off_anywhere(tmp_path: Path) -> None:
    """It is ignored, also if it ends inside a number, an escape sequence or a character."""
    line = '{"event":"mark","process":"é\\ud83d\\ude00","label":[-12.5e-3,true,null,{"a":1}]}'.encode()
    for length in range(1, len(line)):
        (tmp_path / "trace.jsonl").write_bytes(event(event="leave").encode() + line[:length])
        check_result = check_file(tmp_path / "trace.jsonl")
        assert (check_result.truncated, check_result.counts.events) == (True, 1)


def test_a_complete_last_line_needs_no_newline() -> None:
    """A trace that lacks only the last newline is complete."""
    events, reader = read(event(event="leave").rstrip("\n"))
    assert len(events) == 1
    assert not reader.truncated


def test_what_is_unknown_is_skipped_and_counted(tmp_path: Path) -> None:
    """Unknown fields are ignored, and unknown events are counted."""
    path = tmp_path / "trace.jsonl"
    path.write_text(event(event="suspect", suspected="q") + '{"event":"leave","process":"p","clock":12.5}\n')
    check_result = check_file(path)
    assert check_result.unknown == {"suspect": 1}
    assert check_result.counts.events == 1
    assert not check_result.truncated


def test_another_form_of_an_event_may_be_one_of_its_own() -> None:
    """A trace with `deliver` events may also have unknown events called `delivered`."""
    events, reader = read(event(event="deliver", message="a") + '{"event":"delivered","process":"p"}\n')
    assert len(events) == reader.unknown["delivered"] == 1


def test_a_typo_in_the_name_of_an_event_is_refused() -> None:
    """One `multicats` among right events is refused where it stands; other words are skipped."""
    right = event(event="multicast", message="a")
    with pytest.raises(InputError, match=r"line 3: .*multicats.*did you mean multicast\?"):
        read(right + '{"event":"multicats","process":"p","message":"b"}\n')
    for word in ("uninstall", "recover", "elected", "cash"):
        assert read(right + f'{{"event":"{word}","process":"p"}}\n')[1].unknown == {word: 1}


SAVED = {
    "with a byte-order mark": lambda text: b"\xef\xbb\xbf" + text.encode(),
    "with a mark on each line": lambda text: text.replace("{", "\ufeff{").replace(":\ufeff{", ":{").encode(),
    "with a mark on a blank first line": lambda text: f"\r\n{text}".encode("utf-8-sig"),
    "with a mark on a blank last line": lambda text: f"{text}\ufeff".encode(),
    "in UTF-16": lambda text: text.encode("utf-16"),
    "with the line ends of Windows": lambda text: text.replace("\n", "\r\n").encode(),
    "packed": lambda text: gzip.compress(text.encode()),
    "in capitals": lambda text: text.replace("deliver", "Deliver").replace("install", "INSTALL").encode(),
    "with spaces in names": lambda text: text.replace('"deliver"', '" deliver "').encode(),
    "with numbers for names": lambda text: re.sub(r'"(\d)"', r"\1", text).encode(),
    "with null for what is absent": lambda text: text.replace("}\n", ', "group": null, "source": null}\n').encode(),
    "with whole numbers that have a point": lambda text: re.sub(r'"id": (\d)', r'"id": \1.0', text).encode(),
}


@pytest.mark.parametrize("save", SAVED.values(), ids=SAVED.keys())
def test_a_trace_is_read_however_it_is_saved(save: Callable[[str], bytes], tmp_path: Path) -> None:
    """Another encoding, compression, capitals, spaces or numbers in names do not change the verdict."""
    view = json.dumps({"id": 1, "members": ["1", "2"]})
    lines = [f'{{"event":"install","process":"{p}","view":{view}}}' for p in "12"]
    lines += ['{"event":"multicast","process":"1","message":"é"}', '{"event":"deliver","process":"2","message":"é"}']
    text = "\n".join([HEADER, *lines, ""])
    (tmp_path / "plain.jsonl").write_text(text, encoding="utf-8")
    (tmp_path / "saved.jsonl").write_bytes(save(text))
    assert save(text) != text.encode()
    assert check_file(tmp_path / "saved.jsonl") == check_file(tmp_path / "plain.jsonl")


@pytest.mark.parametrize(
    "pack", [gzip.compress, bz2.compress, lzma.compress, lambda data: data.decode().encode("utf-16")]
)
def test_an_archive_that_is_cut_is_checked_up_to_there(tmp_path: Path, pack: Callable[[bytes], bytes]) -> None:
    """It is undecided, even if the cut takes no event. So is a file in UTF-16 that ends in half a character."""
    (tmp_path / "cut").write_bytes(pack(event(event="multicast", message="a").encode())[:-1])
    result = check_file(tmp_path / "cut")
    assert (result.counts.events, result.truncated, [*result.unused]) == (1, True, ["cut-off"])


def test_equal_events_are_equal_bytes() -> None:
    """The order in which fields are given does not change the written line."""
    assert encoded({"b": 1, "a": [2]}) == encoded({"a": [2], "b": 1}) == b'{"a":[2],"b":1}\n'


def test_no_half_of_a_file_is_left_behind(tmp_path: Path) -> None:
    """If writing fails, no file is left."""
    with pytest.raises(TypeError), TraceWriter(tmp_path / "trace.jsonl", Header()) as writer:
        writer.write({"event": object()})
    assert list(tmp_path.iterdir()) == []


def test_a_trace_is_written_through_a_link(tmp_path: Path) -> None:
    """The link stays, whether or not its target exists, and a failure leaves the target as it was."""
    (link := tmp_path / "link").symlink_to("target")
    for seed in (1, 2):
        with TraceWriter(link, Header(seed=seed)):
            pass
        with pytest.raises(TypeError), TraceWriter(link, Header()) as writer:
            writer.write({"event": object()})
        assert link.is_symlink()
        assert json.loads((tmp_path / "target").read_text())["seed"] == seed
    (loop := tmp_path / "loop").symlink_to("loop")
    with pytest.raises(InputError, match="cannot write the trace"), TraceWriter(loop, Header()):
        pass


def test_a_trace_can_go_to_standard_output(capfdbinary: pytest.CaptureFixture[bytes]) -> None:
    """The path "-" is standard output."""
    with TraceWriter("-", Header()) as writer:
        writer.write(EVENTS[0])
    assert capfdbinary.readouterr().out.splitlines()[1] == encoded(event_fields(EVENTS[0])).strip()


@pytest.mark.parametrize(
    "fields",
    [
        header_fields(Header()),
        *map(event_fields, EVENTS),
        {"event": "install", "process": "p", "view": {"id": None, "members": ["p"]}},
    ],
)
def test_the_schema_allows_null_where_the_reader_does(fields: dict[str, object]) -> None:
    """That is in the optional fields of the header and of service events."""
    fields = json.loads(encoded(fields))
    optional = ["came_with", "leaving", "primitive", "to", "sender", "group"] if "event" in fields else []
    optional += SCHEMA.schema["$defs"]["header"]["properties"] if "format" in fields else []
    for line in (fields, *({**fields, key: None} for key in (*fields, *optional))):
        try:
            read(json.dumps(line) + "\n" if "format" in fields else f"{HEADER}\n{json.dumps(line)}\n")
        except InputError:
            assert not SCHEMA.is_valid(line), line
        else:
            assert SCHEMA.is_valid(line), line


def test_the_schema_allows_a_null_group_beside_a_list() -> None:
    """Only a multicast that really has both is invalid."""
    line = {"event": "multicast", "process": "p", "message": "m"}
    assert SCHEMA.is_valid({**line, "group": None, "to": ["q"]})
    assert not SCHEMA.is_valid({**line, "group": "g", "to": ["q"]})
