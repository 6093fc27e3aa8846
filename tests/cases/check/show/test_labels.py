"""Different processes have different labels, however long their names are."""

import re

import pytest

from support.pictures import playbacks_in
from vsync.check.show.labels import SMALL, cut_among, width_of
from vsync.traces.format import Header
from vsync.traces.writer import TraceWriter

ADDRESSES = [f"192.168.1.{host}:7800" for host in (11, 12, 13)]


@pytest.mark.parametrize("pattern", ["192.168.1.1{}:7800", "aaaaaaaaaaaaaaaaaaaa{}zzzzzzzzzzzzzzzzzzzz", "pod-{}"])
def test_labels_differ_and_fit(pattern):
    names = [pattern.format(number) for number in range(12)]
    labels = {cut_among(name, names, 110, SMALL) for name in names}
    assert len(labels) == len(names)
    assert max(width_of(label, SMALL, bold=True) for label in labels) <= 110


def test_a_picture_tells_addresses_apart(vsync, tmp_path):
    with TraceWriter(tmp_path / "run.jsonl", Header()) as writer:
        for address in ADDRESSES:
            writer.write({"event": "install", "process": address, "view": {"id": 1, "members": ADDRESSES}})
    assert vsync("show", tmp_path / "run.jsonl", "-o", tmp_path / "run.svg") == 0
    labels = re.findall(r'bold end"[^>]*>([^<]*)', (tmp_path / "run.svg").read_text(encoding="utf-8"))
    assert labels == ["…11:7800", "…12:7800", "…13:7800"]


def test_on_a_narrow_stage_a_packet_tells_its_ends_apart(vsync, tmp_path):
    sender = ADDRESSES[0]
    with TraceWriter(tmp_path / "run.jsonl", Header()) as writer:
        for address in ADDRESSES:
            writer.write({"event": "install", "process": address, "view": {"id": 1, "members": ADDRESSES}})
        writer.write({"event": "multicast", "process": sender, "message": "m"})
        for address in ADDRESSES:
            writer.write({"event": "deliver", "process": address, "message": "m"})
    assert vsync("show", tmp_path / "run.jsonl", "-o", tmp_path / "run.html") == 0
    assert "…11:7800 →" in str(playbacks_in(tmp_path / "run.html"))
