"""All readers of files keep their limits, however small the compressed file is."""

from __future__ import annotations

import bz2
import gzip
import io
import lzma
import random
import tracemalloc
from pathlib import Path

import pytest

from vsync.check import check_file
from vsync.errors import InputError
from vsync.node.client.journal_format import HEAD, entries_of
from vsync.sim.scenario import read_scenario
from vsync.testing import History
from vsync.traces import decoding
from vsync.traces.adapters import events_of
from vsync.traces.adapters.pattern_file import read_patterns
from vsync.traces.concatenated import parted
from vsync.traces.decoding import MIB, as_utf8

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
