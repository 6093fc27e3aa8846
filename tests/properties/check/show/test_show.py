"""Diagrams: time runs downwards, nothing overlaps, and a page is a single file."""

import json
import re
import xml.etree.ElementTree as ET
from itertools import pairwise
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from support.diagrams import collisions
from support.random_histories import bent, by_process, disordered, legal_of_groups, noise, numbered
from vsync.check.explanations.order_constraints import contradiction, merging
from vsync.check.show.layout import laid_out
from vsync.check.show.mechanism import Mechanism, Packet
from vsync.check.show.moments import moments
from vsync.check.show.svg import drawn
from vsync.cli import main
from vsync.locate import traces_directory
from vsync.sim.replaying.recorded_mechanism import mechanism_of
from vsync.traces.format import Crashed, Delivered, Installed, Left, Multicasted, ServiceEvent, View
from vsync.traces.record import Record, key_of, record_of

BAD = traces_directory() / "bad" / "weak_total_order" / "sequencer_lost_its_number.jsonl"
FOREIGN = traces_directory() / "foreign" / "one_process_after_the_other.jsonl"


def five_processes() -> list[ServiceEvent]:
    """Three views of five processes: one crashes in the first, one joins in the second and leaves before the third."""
    names = ("alpha", "beta", "gamma", "delta", "epsilon")
    views = (names[:4], (*names[:3], names[4]), names[:3])
    events: list[ServiceEvent] = []
    for number, members in enumerate(views, start=1):
        if number == 3:
            events.append(Left(line=0, process=names[4]))
        events += [Installed(line=0, process=p, view=View(id=number, members=members)) for p in members]
        for sender in members[:2]:
            events.append(Multicasted(line=0, process=sender, message=f"{sender}-{number}"))
            events += [Delivered(line=0, process=p, message=f"{sender}-{number}") for p in members]
        if number == 1:
            events.append(Crashed(line=0, process=names[3]))
    return numbered(events)


@pytest.mark.slow
@settings(max_examples=40)
@given(st.one_of(noise(), bent(), bent(legal_of_groups()), disordered().map(by_process)))
def test_time_runs_downwards_and_nothing_overlaps(events: list[ServiceEvent]) -> None:
    """The events of a process are drawn one below the other, and a label meets no other label, line or arrow."""
    record = Record(events)
    diagram = laid_out(record, record.events, marked=[event.line for event in events[::3]])
    assert len(diagram.spots) == len(events)
    by_column: dict[int, list[int]] = {}
    for spot in diagram.spots:
        by_column.setdefault(spot.x, []).append(spot.y)
        assert 0 < spot.y < diagram.height
    assert all(two - one >= 17 for heights in by_column.values() for one, two in pairwise(heights))
    assert collisions(diagram) == []
    assert collisions(laid_out(record, record.events, rows={1, 2, 5}, width=300)) == []


@pytest.mark.slow
@settings(max_examples=40)
@given(st.one_of(bent(legal_of_groups()), disordered().map(by_process)))
def test_a_delivery_is_later_than_its_multicast(events: list[ServiceEvent]) -> None:
    """An event is drawn below earlier ones of its process, and a delivery below its multicast."""
    record = Record(events)
    moment = moments(record, record.events)
    for own in record.of_process.values():
        assert all(moment[one.line] < moment[two.line] for one, two in pairwise(own))
    late = [e for e in events if isinstance(e, Delivered) and record.multicasts.get(key_of(e))]
    if not contradiction(merging(events)):
        assert all(moment[record.multicasts[key_of(e)][0].line] < moment[e.line] for e in late if _single(record, e))


def _single(record: Record, event: Delivered) -> bool:
    return len(record.multicasts[key_of(event)]) == 1


def test_views_are_bands_and_installs_stand_side_by_side() -> None:
    """The installs of a view are drawn at one height, and each view has its band."""
    record = Record(five_processes())
    diagram = laid_out(record, record.events)
    heights = {(s.event.view.id, s.y) for s in diagram.spots if isinstance(s.event, Installed)}
    assert sorted(number for number, _ in heights) == [1, 2, 3]
    assert sorted(band.view for band in diagram.bands) == [1] * 4 + [2] * 4 + [3] * 3
    crashed = next(line for line in diagram.lines if line.process == "delta")
    assert crashed.ends
    assert crashed.bottom < diagram.height - 100


def test_a_page_needs_nothing_else(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """A page loads nothing from elsewhere, numbers the events of a violation, and links their lines."""
    page = tmp_path / "page.html"
    assert main(["show", str(BAD), "-o", str(page)]) == 1
    text = page.read_text(encoding="utf-8")
    elsewhere = re.findall(r"https?://[^\"' ]+", text.replace("http://www.w3.org/2000/svg", ""))
    assert not elsewhere
    assert not re.search(r"<(link|img|iframe|script src)|@import|url\((?!#)", text)
    assert text.count('class="event marked"') == 10
    assert "WeakTotalOrder is broken" in text
    assert 'href="#line-14"' in text


@pytest.mark.parametrize("path", [BAD, FOREIGN], ids=["bad", "foreign"])
def test_a_diagram_is_one_svg(path: Path, tmp_path: Path) -> None:
    """The SVG is valid XML, the same each time, and has each event."""
    files = [tmp_path / "one.svg", tmp_path / "two.svg"]
    for file in files:
        main(["show", str(path), "-o", str(file)])
    assert files[0].read_bytes() == files[1].read_bytes()
    tree = ET.fromstring(files[0].read_text(encoding="utf-8"))
    events = [each for each in tree.iter() if (each.get("class") or "").startswith("event")]
    assert len(events) == len(record_of(path)[1].events)


def test_no_text_of_an_svg_is_cut(tmp_path: Path) -> None:
    """Each line ends before the edge in the widest usual font, DejaVu Sans, and every program can read the labels."""
    name = "replica-7.eu-west.example.com:7800"
    trace = tmp_path / f"{'a long name ' * 10}.jsonl"
    trace.write_text(BAD.read_text(encoding="utf-8").replace("1.1.1", name), encoding="utf-8")
    assert main(["show", str(trace), "-o", str(tmp_path / "long.svg")]) == 1
    text = (tmp_path / "long.svg").read_text(encoding="utf-8")
    assert "paint-order" not in text, "CairoSVG does not know it, and paints the labels white"
    tree = ET.fromstring(text)
    written = [each for each in tree if each.tag.endswith("text")]
    assert len(written) > 5
    for each in written:
        letter = 8.9 if "15px" in each.get("style", "") else 7.8 if each.get("class") else 6.3  # measured, on average
        assert int(each.get("x", 0)) + letter * len(each.text or "") <= int(tree.get("width", 0))


def test_a_part_is_chosen_by_line(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """A group, a range of lines, or the events around a line can be chosen; an empty choice is reported."""
    page = str(tmp_path / "part.svg")
    path = str(traces_directory() / "good" / "service" / "overlapping_groups_in_one_order.jsonl")
    _, record = record_of(path)
    assert main(["show", path, "-o", page, "--group", "g1.1.1", "--json"]) == 0
    of_group = json.loads(capsys.readouterr().out)["events"]
    assert 0 < of_group < len(record.events)
    assert main(["show", path, "-o", page, "--from", "10", "--to", "14", "--json"]) == 0
    assert 0 < json.loads(capsys.readouterr().out)["events"] < len(record.events)
    assert "left out" in Path(page).read_text(encoding="utf-8")
    assert main(["show", path, "-o", page, "--around", "20"]) == 0
    for wrong in (["--group", "none"], ["--from", "900"], ["--around", "3", "--to", "5"], ["-o", "page.png"]):
        assert main(["show", path, "-o", page, *wrong]) == 2
    assert "no events from line 900" in capsys.readouterr().err


def without_crashes() -> list[ServiceEvent]:
    return numbered([event for event in five_processes() if not isinstance(event, Crashed)])


def test_a_killed_process_ends_where_a_view_excludes_it() -> None:
    """Its line and its band end there. A process that leaves is not marked, nor one of a run in progress."""
    record = Record(without_crashes())
    diagram = laid_out(record, record.events)
    (killed,) = (line for line in diagram.lines if line.ends)
    second_view = next(s.y for s in diagram.spots if isinstance(s.event, Installed) and s.event.view.id == 2)
    assert (killed.process, killed.excluded_by, killed.bottom) == ("delta", 2, second_view)
    assert [band.bottom for band in diagram.bands if band.x < killed.x < band.x + band.width] == [second_view]
    assert "excluded by view 2" in "".join(ET.fromstring(drawn(diagram, record, "")).itertext())
    live = Mechanism(steps=[event.line for event in record.events])
    assert not any(line.ends for line in laid_out(record, record.events, mechanism=live).lines)
    assert not any(line.ends for line in laid_out(record, record.events, rows={0, 1}).lines)


def test_a_killed_process_ends_below_its_last_event() -> None:
    """In logical time, its last events may come after the view that excludes it."""
    events = without_crashes()
    events += [Multicasted(line=0, process="delta", message=f"late-{number}") for number in range(30)]
    record = Record(numbered(events))
    diagram = laid_out(record, record.events)
    (killed,) = (line for line in diagram.lines if line.ends)
    assert max(spot.y for spot in diagram.spots) < killed.bottom < diagram.height


def test_the_first_member_has_the_first_column() -> None:
    """That does not depend on whose log comes first in the file."""
    views = [("q", 3, "q"), ("p", 1, "p"), ("p", 2, "pq")]
    record = Record(numbered([Installed(line=0, process=p, view=View(id=n, members=(*m,))) for p, n, m in views]))
    assert laid_out(record, record.events).lines[0].process == "p"


def test_the_sides_of_a_partition_do_not_end() -> None:
    """Each excludes the other, but both install a new view."""
    views = [("p", 1, "pq"), ("q", 1, "pq"), ("p", 2, "p"), ("q", 3, "q")]
    record = Record(numbered([Installed(line=0, process=p, view=View(id=n, members=(*m,))) for p, n, m in views]))
    assert not any(line.ends for line in laid_out(record, record.events).lines)


def test_the_packets_of_a_recorded_run_are_drawn(vsync, tmp_path: Path) -> None:
    """Each arrival in the trace is an arrow; the page says what a trace without moves lacks."""
    assert vsync("simulate", "--seed", "3", "--sites", "3", "--processes", "3", "-o", tmp_path / "run.jsonl") == 0
    _, record = record_of(path := tmp_path / "run.jsonl")
    mechanism = mechanism_of(path, [*record.of_process])
    diagram = laid_out(record, record.events, group=None, mechanism=mechanism)
    arrivals = path.read_text().count('"move":"arrive"')
    assert sum(arrow.fate == "arrived" for arrow in diagram.arrows) == arrivals > 20
    assert [spot.event for spot in diagram.spots] == [*record.events]
    assert collisions(diagram) == []
    assert vsync("show", path, "--packets", "-o", tmp_path / "run.html") == 0
    assert "Flush" in (tmp_path / "run.html").read_text(encoding="utf-8")
    assert "packets that form the group are left out" in (tmp_path / "run.html").read_text(encoding="utf-8")
    assert vsync("show", BAD, "--packets", "-o", tmp_path / "bad.html") == 2
    assert "has no moves" in vsync.err


@pytest.mark.slow
def test_the_packets_on_links_are_drawn(vsync, tmp_path: Path) -> None:
    """Whatever happens to datagrams, each `Flush` and `Ready` that a site has taken is an arrow to it, in order."""
    options = ["--seed", "3", "--sites", "3", "--processes", "3", "--links", "--loss", "10"]
    assert vsync("simulate", *options, "-o", tmp_path / "run.jsonl") == 0
    _, record = record_of(path := tmp_path / "run.jsonl")
    mechanism = mechanism_of(path, [])
    arrived = [step for step in mechanism.steps if isinstance(step, Packet) and step.fate == "arrived"]
    lines = [*map(json.loads, path.read_text().splitlines())]
    assert any(line.get("move") == "lose_datagram" for line in lines)
    for kind in ("Flush", "Ready"):
        taken = [
            (line["arguments"]["q"], line["site"]) for line in lines if line.get("action") == f"Flush!Receive{kind}"
        ]
        assert [(each.source, each.to) for each in arrived if each.label.startswith(kind)] == taken != []
    assert collisions(laid_out(record, record.events, group=None, mechanism=mechanism)) == []


@pytest.mark.slow
def test_a_replay_writes_the_page_with_packets_if_it_can(vsync, tmp_path: Path) -> None:
    page = tmp_path / "run.html"
    assert vsync("simulate", "--seed", "3", "--sites", "3", "--processes", "3", "-o", tmp_path / "run.jsonl") == 0
    assert vsync("replay", tmp_path / "run.jsonl", "--page", page) == 0
    assert 'class="arrow control"' in page.read_text(encoding="utf-8")
    earlier = traces_directory() / "released" / "05239cf" / "join_during_a_flush.jsonl.gz"
    assert vsync("replay", earlier) == vsync("replay", earlier, "--page", page)
    assert "the page has only the events" in " ".join(vsync.out.split())
    assert 'class="arrow control"' not in page.read_text(encoding="utf-8")
    assert vsync("replay", earlier, "--page", tmp_path / "run.txt") == 2
