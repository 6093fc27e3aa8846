"""Pictures: time runs to the right, nothing overlaps, and a page is a single file."""

import json
import re
import xml.etree.ElementTree as ET
from itertools import pairwise
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from support import effort
from support.pictures import (
    cards_at,
    having,
    history_in,
    overlapping,
    place_of,
    playbacks_in,
    stage_at,
    steps_in,
    tip_of,
    words,
)
from support.random_histories import bent, by_process, disordered, legal_of_groups, noise, numbered
from vsync.check.explanations.order_constraints import contradiction, merging
from vsync.check.show.flushes import Flush
from vsync.check.show.mechanism import Mechanism, Packet
from vsync.check.show.model import Model
from vsync.check.show.moments import moments
from vsync.check.show.parts.outline import Outline
from vsync.check.show.playback import CHUNK_STEPS, playback_of
from vsync.check.show.svg import as_file
from vsync.cli import main
from vsync.files.locate import traces_directory
from vsync.sim.replaying.trace_steps import TraceSteps
from vsync.traces.format import (
    Crashed,
    Delivered,
    Installed,
    Left,
    Multicasted,
    ServiceEvent,
    ToldSafe,
    View,
    open_trace,
)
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


def played(events: list[ServiceEvent], **options):
    return playback_of(Model(record := Record(events), record.events, **options))


def places(history) -> dict[int, tuple[float, float]]:
    """Return where the mark of each event is, by its line."""
    return {int(event.get("data-line")): place_of(event) for event in having(history, "event")}


@settings(max_examples=effort.runs(30, 100))
@given(st.one_of(noise(), bent(), bent(legal_of_groups()), disordered().map(by_process)))
def test_time_runs_to_the_right_and_nothing_overlaps(events: list[ServiceEvent]) -> None:
    """The events of a process follow each other, every arrow is one straight line forwards, and no labels meet."""
    playback = played(events, marked=[event.line for event in events[::3]])
    history = history_in(playback)
    at = places(history)
    assert len(at) == len(events)
    for own in Record(events).of_process.values():
        assert all(at[one.line][0] < at[two.line][0] for one, two in pairwise(own))
    for arrow in having(history, "arrow"):
        assert place_of(arrow)[0] < tip_of(arrow)[0]
    assert overlapping(history) == []


@settings(max_examples=effort.runs(40, 100))
@given(st.one_of(bent(legal_of_groups()), disordered().map(by_process)))
def test_a_delivery_is_later_than_its_multicast(events: list[ServiceEvent]) -> None:
    """An event comes after earlier ones of its process, and a delivery after its multicast."""
    record = Record(events)
    moment = moments(Outline.of_record(record))
    for own in record.of_process.values():
        assert all(moment[one.line] < moment[two.line] for one, two in pairwise(own))
    late = [e for e in events if isinstance(e, Delivered) and record.multicasts.get(key_of(e))]
    if not contradiction(merging(events)):
        assert all(moment[record.multicasts[key_of(e)][0].line] < moment[e.line] for e in late if _single(record, e))


def _single(record: Record, event: Delivered) -> bool:
    return len(record.multicasts[key_of(event)]) == 1


@pytest.mark.parametrize("too_early", [ToldSafe, Delivered])
def test_an_event_before_its_multicast_takes_no_correct_delivery_back_in_time(too_early) -> None:
    """Only p is wrong, so the message still travels forwards to q."""
    events = [
        Delivered(line=2, process="q", message="m"),
        too_early(line=3, process="p", message="m"),
        Multicasted(line=4, process="p", message="m"),
    ]
    moment = moments(Outline.of_record(Record(events)))
    assert moment[3] < moment[4] < moment[2]


def test_a_view_is_one_straight_cut_and_a_message_keeps_its_colour() -> None:
    events = five_processes()
    history = history_in(played(events))
    at = places(history)
    assert len({(e.view.id, at[e.line][0]) for e in events if isinstance(e, Installed)}) == 3
    assert len(having(history, "cut")) == 3
    colours: dict[str, set[str]] = {}
    for event in having(history, "event"):
        if message := getattr(events[int(event.get("data-line")) - events[0].line], "message", None):
            colours.setdefault(message, set()).update(re.findall(r"\b[fst](\d)", event[1].get("class")))
    assert sorted(each for own in colours.values() for each in own) == [*"012345"]


def test_the_stage_shows_the_state_after_each_step() -> None:
    playback = played(five_processes())
    sent = next(k for k, step in enumerate(steps_in(playback)) if "alpha multicasts alpha-1" in step["caption"])
    assert {each.get("data-link") for each in having(stage_at(playback, sent), "packet")} >= {"alpha>gamma"}
    assert "delivered nothing" in cards_at(playback, sent)["gamma"]
    assert "epsilon" not in cards_at(playback, sent)
    last = cards_at(playback)
    assert ("crashed" in last["delta"], "has left" in last["epsilon"]) == (True, True)
    assert re.search(r"view 3.* 5 \+ beta-3$", last["gamma"])
    assert having(stage_at(playback), "packet") == []


def test_a_file_has_the_same_drawing_as_the_page() -> None:
    record = Record(five_processes())
    model = Model(record, record.events)
    playback, file = playback_of(model), as_file(model, "a run", step=len(model.steps) - 1)
    written = ET.fromstring(file.replace(' xmlns="http://www.w3.org/2000/svg"', ""))
    on_page = [ET.tostring(each) for each in stage_at(playback)]
    assert [ET.tostring(each) for each in having(written, "stage")[0]] == on_page
    assert {*map(ET.tostring, having(written, "event"))} == {*map(ET.tostring, having(history_in(playback), "event"))}


def long_trace(path: Path, *, crashes: bool = False, repeats: bool = False) -> Path:
    """A run of 2 * CHUNK_STEPS multicasts, with a crash after a quarter and a violation after half, if wanted."""
    lines = [{"format": "vsync-trace", "version": 1}]
    lines += ({"event": "install", "process": p, "view": {"id": 1, "members": [*"pqr"]}} for p in "pqr")
    for number in range(2 * CHUNK_STEPS):
        lines.append({"event": "multicast", "process": "pq"[number % 2], "message": f"m{number}"})
        receivers = "pq" + "r" * (number < CHUNK_STEPS // 2) + "q" * (repeats and number == CHUNK_STEPS)
        lines += ({"event": "deliver", "process": p, "message": f"m{number}"} for p in receivers)
        lines += [{"event": "crash", "process": "r"}] * (crashes and number == CHUNK_STEPS // 2)
    path.write_text("".join(json.dumps(line) + "\n" for line in lines))
    return path


@pytest.mark.parametrize(
    ("faults", "caption"),
    [({}, "install view 1"), ({"crashes": True}, "r crashes"), ({"crashes": True, "repeats": True}, "q delivers m100")],
)
def test_a_long_run_opens_at_its_violation_or_else_its_first_failure(vsync, tmp_path: Path, faults, caption) -> None:
    """The page has all of it, in chunks of which each can be shown without those before."""
    vsync("show", long_trace(tmp_path / "run.jsonl", **faults), "-o", tmp_path / "run.html")
    (playback,) = playbacks_in(tmp_path / "run.html")
    steps = steps_in(playback)
    assert caption in steps[playback["opens_at"]]["caption"]
    assert "m199" in steps[-1]["caption"]
    assert all({"0", "1", "2", "2 rows", "(links)"} <= step["changes"]["wide"].keys() for step in steps[::CHUNK_STEPS])
    assert ("failure" in {kind for _, kind, _ in playback["landmarks"]}) == bool(faults)


def test_a_newcomer_takes_the_seat_of_a_process_that_has_ended() -> None:
    """Otherwise the stage of a run with many restarts would be a graveyard."""
    events: list[ServiceEvent] = []
    for number in range(1, 20):
        view = View(id=number, members=(f"p{number}", f"p{number + 1}"))
        events += [Installed(line=0, process=p, view=view) for p in view.members]
        events.append(Crashed(line=0, process=f"p{number}"))
    cards = cards_at(played(numbered(events)))
    assert len(cards) <= 4
    assert "view 19" in cards["p20"]


def test_a_page_needs_nothing_else(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """A page loads nothing from elsewhere, numbers the events of a violation, and links their lines."""
    page = tmp_path / "page.html"
    assert main(["show", str(BAD), "-o", str(page)]) == 1
    text = page.read_text(encoding="utf-8")
    elsewhere = re.findall(r"https?://[^\"' ]+", text.replace("http://www.w3.org/2000/svg", ""))
    assert not elsewhere
    assert not re.search(r"<(link|img|iframe|script src)|@import|url\((?!#)", text)
    assert len(having(history_in(playbacks_in(page)[0]), "marked")) == 10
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
    assert len({each.get("data-line") for each in having(tree, "event")}) == len(record_of(path)[1].events)


def test_no_text_of_an_svg_is_cut(tmp_path: Path) -> None:
    """Each line ends before the edge in the widest of the fonts, and every program can read the labels."""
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
        letter = 8.9 if "large" in each.get("class") else 7.3 if "bold" in each.get("class") else 6.4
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


def captions_in(page: Path) -> str:
    return " ".join(step["caption"] for step in steps_in(playbacks_in(page)[0]))


def excluded_in(playback) -> list[str]:
    return [name for name, text in cards_at(playback).items() if "excluded" in text]


def test_a_killed_process_ends_where_a_view_excludes_it() -> None:
    """A process that leaves is not marked, nor one of a run in progress."""
    events = without_crashes()
    playback = played(events)
    assert excluded_in(playback) == ["delta"]
    (caption,) = (step["caption"] for step in steps_in(playback) if "delta is excluded by view 2" in step["caption"])
    assert "install view 2" in caption
    assert "excluded by view 2" in words(history_in(playback))
    assert excluded_in(played(events, mechanism=Mechanism(entries=[event.line for event in events]))) == []


def test_a_killed_process_ends_after_its_last_event() -> None:
    """In logical time, its last events may come after the view that excludes it."""
    events = without_crashes()
    events += [Multicasted(line=0, process="delta", message=f"late-{number}") for number in range(30)]
    *_, last, end = steps_in(played(numbered(events)))
    assert ("late-29" in last["caption"], "delta is excluded" in end["caption"]) == (True, True)


def test_the_first_member_has_the_first_seat() -> None:
    """That does not depend on whose log comes first in the file."""
    views = [("q", 3, "q"), ("p", 1, "p"), ("p", 2, "pq")]
    events = numbered([Installed(line=0, process=p, view=View(id=n, members=(*m,))) for p, n, m in views])
    assert [*cards_at(played(events))] == ["p", "q"]


def test_the_sides_of_a_partition_do_not_end() -> None:
    """Each excludes the other, but both install a new view."""
    views = [("p", 1, "pq"), ("q", 1, "pq"), ("p", 2, "p"), ("q", 3, "q")]
    events = numbered([Installed(line=0, process=p, view=View(id=n, members=(*m,))) for p, n, m in views])
    assert excluded_in(played(events)) == []


def test_a_recorded_flush_is_drawn_until_the_next_view() -> None:
    events = five_processes()
    installs = [e.line for e in events if isinstance(e, Installed) and e.process == "beta"]
    playback = played(events, flushes=[Flush(process="beta", group="", begins=installs[1] - 1, ends=installs[1])])
    flushing = [k for k in range(playback["count"]) if "flushing" in cards_at(playback, k)["beta"]]
    assert "install view 2" in steps_in(playback)[flushing[-1] + 1]["caption"]
    assert len(having(history_in(playback), "flush")) == 1


def mechanism_of(path: Path) -> Mechanism:
    with open_trace(path) as reader:
        steps = TraceSteps(reader)
        assert [*steps]
        return steps.mechanism()


def test_the_packets_of_a_recorded_run_are_drawn(vsync, tmp_path: Path) -> None:
    """Each arrival is an arrow, or part of a mark of agreement; the page says what a trace without moves lacks."""
    assert vsync("simulate", "--seed", "3", "--sites", "3", "--processes", "3", "-o", tmp_path / "run.jsonl") == 0
    _, record = record_of(path := tmp_path / "run.jsonl")
    mechanism = mechanism_of(path)
    drawn = ET.fromstring(as_file(Model(record, record.events, group=None, mechanism=mechanism), "a run"))
    arrows = {(place_of(arrow), tip_of(arrow), arrow[0].text) for arrow in having(drawn, "arrived")}
    arrivals = path.read_text().count('"move":"arrive"')
    votes = sum(getattr(each, "topic", "") in ("voting", "decision") for each in mechanism.entries)
    assert 20 < arrivals - votes <= len(arrows) < arrivals
    assert having(drawn, "agreement")
    assert {int(each.get("data-line")) for each in having(drawn, "event")} == {event.line for event in record.events}
    assert having(drawn, "ack"), "acknowledgements are there, for a reader who asks for them"
    assert vsync("show", path, "--packets", "-o", tmp_path / "run.html") == 0
    assert "Flush" in captions_in(tmp_path / "run.html")
    assert "packets that form the group are left out" in (tmp_path / "run.html").read_text(encoding="utf-8")
    assert vsync("show", BAD, "--packets", "-o", tmp_path / "bad.html") == 2
    assert "has no moves" in vsync.err


def test_the_packets_on_links_are_drawn(vsync, tmp_path: Path) -> None:
    """Whatever happens to datagrams, each `Flush` and `Ready` that a site has taken is an arrow to it, in order."""
    options = ["--seed", "3", "--sites", "3", "--processes", "3", "--links", "--loss", "10"]
    assert vsync("simulate", *options, "-o", tmp_path / "run.jsonl") == 0
    mechanism = mechanism_of(path := tmp_path / "run.jsonl")
    arrived = [step for step in mechanism.entries if isinstance(step, Packet) and step.fate == "arrived"]
    lines = [*map(json.loads, path.read_text().splitlines())]
    assert any(line.get("move") == "lose_datagram" for line in lines)
    for kind in ("Flush", "Ready"):
        taken = [
            (line["arguments"]["q"], line["site"]) for line in lines if line.get("action") == f"Flush!Receive{kind}"
        ]
        assert [(each.source, each.to) for each in arrived if each.label.startswith(kind)] == taken != []


def test_a_replay_writes_the_page_with_packets_if_it_can(vsync, tmp_path: Path) -> None:
    page = tmp_path / "run.html"
    assert vsync("simulate", "--seed", "3", "--sites", "3", "--processes", "3", "-o", tmp_path / "run.jsonl") == 0
    assert vsync("replay", tmp_path / "run.jsonl", "--page", page) == 0
    assert "receives" in captions_in(page)
    earlier = traces_directory() / "released" / "0.1.0-1" / "join_during_a_flush.jsonl.gz"
    assert vsync("replay", earlier) == vsync("replay", earlier, "--page", page)
    assert "the page has only the events" in " ".join(vsync.out.split())
    assert "Flush" not in words(history_in(playbacks_in(page)[0]))
    assert vsync("replay", earlier, "--page", tmp_path / "run.txt") == 2
