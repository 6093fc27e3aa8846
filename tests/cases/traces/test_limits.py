"""All readers of files keep their limits, however small the compressed file is."""

from __future__ import annotations

import bz2
import gzip
import io
import json
import lzma
import random
import tracemalloc
from pathlib import Path

import pytest

from vsync.check import check_file
from vsync.errors import InputError
from vsync.node.client.journal_format import HEAD, entries_of
from vsync.sim.scenario import read_scenario
from vsync.testing import History, check_jepsen
from vsync.traces import decoding
from vsync.traces.adapters import events_of
from vsync.traces.adapters.pattern_file import read_patterns
from vsync.traces.concatenated import parted
from vsync.traces.decoding import as_utf8
from vsync.traces.format import open_trace
from vsync.traces.limits import MIB, NESTING_MAX

HEADER = '{"format":"vsync-trace","version":1}\n'
READERS = {
    "trace": (HEADER.encode(), check_file),
    "trace in UTF-16": (HEADER.encode("utf-16"), check_file),
    "several traces": (HEADER.encode() * 2, lambda path: parted(path, path.parent)),
    "log": (b"vsync: me 1/1\n", lambda path: [*events_of("corosync", [str(path)])]),
    "log of spuser": (b"", lambda path: [*events_of("spread", [str(path)])]),
    "history": (b"", History.load),
    "scenario": (b"", read_scenario),
    "pattern file": (b"", read_patterns),
    "journal": (HEAD, lambda path: [*entries_of(path)]),
}


@pytest.fixture(scope="module")
def blank_lines() -> bytes:
    """A gigabyte of them."""
    return gzip.compress(b"\n" * (4 * MIB)) * 256


@pytest.mark.parametrize("reader", READERS)
def test_a_file_that_expands_past_the_limit_is_refused_before_it_is_parsed(reader, blank_lines, tmp_path):
    """It takes little memory."""
    start, read = READERS[reader]
    (path := tmp_path / "input.gz").write_bytes(gzip.compress(start) + blank_lines)
    tracemalloc.start()
    try:
        with pytest.raises(InputError, match=r"input\.gz: .* 32 MiB plus 250 times the compressed bytes read so far"):
            read(path)
        assert tracemalloc.get_traced_memory()[1] < 8 * MIB
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize("reader", READERS)
def test_an_endless_line_is_refused(reader, tmp_path):
    """In a journal, it is the size of a frame."""
    start, read = READERS[reader]
    (path := tmp_path / "input").write_bytes(start + b"a" * (17 * MIB))
    with pytest.raises(InputError, match=r"input.*(longer than 16777216 bytes|limit (of|is) [\d,]+)"):
        read(path)


@pytest.mark.parametrize(
    ("reader", "remedy"),
    [("trace", "a digest"), ("history", "a digest"), ("scenario", "split it"), ("pattern file", "merge its rules")],
)
def test_the_error_for_too_much_text_has_a_remedy(reader, remedy, tmp_path):
    """The manual lists only the limits."""
    start, read = READERS[reader]
    (path := tmp_path / "input").write_bytes(start + b"a" * (17 * MIB))
    with pytest.raises(InputError, match=remedy):
        read(path)


@pytest.mark.parametrize("member_bytes", [MIB // 16, 4 * MIB])
def test_what_gzip_reads_ahead_does_not_raise_the_limit(member_bytes, monkeypatch):
    """Since Python 3.12 it reads ahead by 128 KiB or more, which would allow another 32 MiB."""
    monkeypatch.setattr(io, "DEFAULT_BUFFER_SIZE", MIB // 4)  # how far it reads ahead in Python 3.11
    members = gzip.compress(b"\n" * member_bytes) * (1024 * MIB // member_bytes)
    with pytest.raises(InputError, match="expands past the limit"):
        as_utf8(io.BytesIO(members), "input.gz")


class Pipe(io.BytesIO):
    def seekable(self) -> bool:
        return False


@pytest.mark.parametrize("pack", [gzip.compress, bz2.compress, lzma.compress])
def test_the_limit_holds_for_a_pipe(pack, monkeypatch):
    """A pipe cannot be probed beforehand."""
    monkeypatch.setattr(decoding, "EXPANSION_FREE_BYTES", 1000)
    with pytest.raises(InputError, match="expands past the limit"):
        as_utf8(Pipe(pack(bytes(MIB))), "a pipe").read()


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16", "utf-32"])
@pytest.mark.parametrize("pack", [bytes, gzip.compress, bz2.compress, lzma.compress])
def test_random_text_is_decoded_across_blocks(pack, encoding):
    """Characters of several bytes lie on their boundaries."""
    text = "".join(random.Random(0).choices("aé€𝄞\n", k=40_000))
    assert as_utf8(io.BytesIO(pack(text.encode(encoding))), "text").read() == text.encode()


def test_a_history_is_read_compressed_and_refuses_to_write_what_it_could_not_read(tmp_path):
    """The limit of a line holds for both."""
    history = History(path := tmp_path / "history.jsonl")
    history.record("p", "write", 1)
    with pytest.raises(ValueError, match="record a digest"):
        history.record("p", "write", "x" * (16 * MIB))
    history.close()
    Path(f"{path}.gz").write_bytes(gzip.compress(path.read_bytes().replace(b"\n", b"\r\n")))
    assert len(History.load(f"{path}.gz")) == 1


def test_a_file_that_reaches_the_limit_late_is_refused_before_it_is_parsed():
    """It expands about 400 times, and so passes the limit only after the part that is always probed."""
    noise = random.Random(0).randbytes(3000)
    members = gzip.compress(noise + b"\n" * (2 * MIB)) * 100
    with pytest.raises(InputError, match="expands past the limit"):
        as_utf8(io.BytesIO(members), "input.gz")


def nested(levels: int) -> str:
    return "[" * levels + "]" * levels


def all_events(path: Path) -> list:
    with open_trace(path) as reader:
        return [*reader]


@pytest.mark.parametrize("read", [check_file, all_events])
@pytest.mark.parametrize("levels", [NESTING_MAX, 100_000])
def test_a_line_that_nests_too_deep_is_refused_with_the_limit(read, levels, tmp_path):
    """It stands among lines that are decoded in blocks. One level less is accepted, and so are brackets in a string."""
    mark = '{"event":"mark","process":"p","label":%s}\n'
    usual = HEADER + mark % 1 * 1000
    (path := tmp_path / "run.jsonl").write_text(usual + mark % nested(NESTING_MAX - 1) + mark % f'"{nested(levels)}"')
    read(path)
    path.write_text(usual + mark % nested(levels))
    with pytest.raises(InputError, match=r"line 1002: .* limit of 800 levels: write a digest"):
        read(path)


@pytest.mark.parametrize("levels", [NESTING_MAX, 100_000])
def test_a_history_that_nests_too_deep_is_refused_with_the_limit(levels, tmp_path):
    """That holds for those of vsync, and for Jepsen's in JSON."""
    History(path := tmp_path / "history.jsonl").close()
    path.write_text(f'{path.read_text().splitlines()[0]}\n{{"argument":{nested(levels)}}}\n')
    with pytest.raises(InputError, match="limit of 800 levels"):
        History.load(path)
    (path := tmp_path / "history.json").write_text(f'{{"process":0,"type":"ok","f":"read","value":{nested(levels)}}}\n')
    assert "limit of 800 levels" in check_jepsen(path, "register").reason


@pytest.mark.parametrize("read", [check_file, all_events])
@pytest.mark.parametrize(
    ("what", "event"),
    [
        ("processes", lambda name: {"event": "deliver", "process": name, "message": "m"}),
        ("processes", lambda name: {"event": "install", "process": "0", "view": {"members": [name]}}),
        ("groups", lambda name: {"event": "deliver", "process": "p", "message": "m", "group": name}),
        ("groups", lambda name: {"event": "install", "process": "p", "view": {"members": ["p"]}, "group": name}),
    ],
)
def test_a_trace_with_too_many_processes_or_groups_is_refused(read, what, event, tmp_path, monkeypatch):
    """The error names the first line past the limit."""
    monkeypatch.setattr(f"vsync.traces.format.{what.upper()}_MAX", 400)
    lines = [json.dumps(event(str(number))) + "\n" for number in range(401)]
    (path := tmp_path / "run.jsonl").write_text(HEADER + "".join(lines[:-1]))
    read(path)
    path.write_text(HEADER + "".join(lines))
    with pytest.raises(InputError, match=f"line 402: the trace has more {what} than the limit of 400: give"):
        read(path)
