"""The page shows what has happened in a run, in its order, and nothing else."""

import asyncio
import json
import re
from pathlib import Path

import pytest

from support.pictures import cards_at, having, history_in, place_of, playbacks_in, steps_in
from vsync import Trace
from vsync.check.show.mechanism import Inside, Mechanism, Move, Packet, Waiting
from vsync.check.show.model import Model
from vsync.check.show.playback import playback_of
from vsync.errors import InputError
from vsync.testing import simulate
from vsync.traces.format import Crashed, Installed, View
from vsync.traces.record import Record


def page_of(vsync, trace: Path, *options: str):
    """Returns the playback that `vsync show` opens with, and its captions."""
    vsync("show", trace, "-o", page := trace.with_suffix(".html"), *options)
    playback = playbacks_in(page)[0]
    return playback, [step["caption"] for step in steps_in(playback)]


def steps_that_say(playback, process: str, word: str) -> list[int]:
    return [step for step in range(playback["count"]) if word in cards_at(playback, step).get(process, "")]


def test_a_scenario_is_shown_in_its_order(vsync, tmp_path: Path) -> None:
    """The sender crashes, the survivors flush, and only then does the second of them get the message."""
    vsync("scenario", "handover", "-o", trace := tmp_path / "run.jsonl")
    playback, captions = page_of(vsync, trace)
    delivers, crash = steps_that_say(playback, "beta", "hello")[0], steps_that_say(playback, "gamma", "crashed")[0]
    flushing = steps_that_say(playback, "beta", "flushing")
    assert steps_that_say(playback, "alpha", "hello")[0] < crash < delivers
    assert crash < flushing[0] < delivers <= flushing[-1]
    assert "beta installs view 4" in captions[flushing[-1] + 1]


@pytest.mark.parametrize("source", ["vsync simulate", "vsync node"])
def test_a_flush_is_shown_from_its_beginning_to_its_end(vsync, tmp_path: Path, source: str) -> None:
    """This one does not change the group's view. It ends when the site installs its own."""
    member, site = {"process": "1.1.1", "group": "g"}, {"process": "1.1", "group": "sites"}
    lines = [
        {"format": "vsync-trace", "version": 1, "source": source},
        {"event": "install", **member, "view": {"id": 1, "members": ["1.1.1"]}},
        {"action": "Flush!Forward", "site": "1.1", "arguments": {}, "variables": {}},
        {"event": "install", **site, "view": {"id": 2, "members": ["1.1"]}},
        {"event": "multicast", **member, "message": "m"},
        {"event": "deliver", **member, "message": "m"},
        {"event": "install", **member, "view": {"id": 2, "members": ["1.1.1"]}},
    ]
    (trace := tmp_path / "run.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
    playback, captions = page_of(vsync, trace, "--group", "g")
    name = "n1" if source == "vsync node" else "1.1.1"
    assert [captions[step] for step in steps_that_say(playback, name, "flushing")] == [f"{name} begins to flush."]


@pytest.mark.long
def test_the_crash_of_a_site_outside_the_group_is_shown_with_its_packets(vsync, tmp_path: Path) -> None:
    options = ["--seed", "3", "--groups", "1", "--clients", "0", "--multicasts", "6"]
    vsync("simulate", *options, "-o", trace := tmp_path / "run.jsonl")
    playback, captions = page_of(vsync, trace, "--packets")
    cards = cards_at(playback)
    assert ("crashed" in cards["1.1"], "has stopped" in cards["4.1"]) == (True, True), "4.1 is excluded"
    assert "1.1 crashes" in [words for _, kind, words in playback["landmarks"] if kind == "failure"]
    assert "1.1 crashes" in captions[playback["opens_at"]]


def test_a_notebook_does_not_draw_an_excluded_site_as_crashed(vsync, tmp_path: Path) -> None:
    options = ["--seed", "3", "--groups", "1", "--clients", "0", "--multicasts", "6"]
    vsync("simulate", *options, "-o", trace := tmp_path / "run.jsonl")
    assert "4.1 stops" in Trace(trace, group="sites")._repr_html_()
    assert re.findall(r"([\d.]+) crashes", Trace(trace, group="sites")._repr_html_()) == ["1.1"]


@pytest.mark.parametrize("daemons", [False, True])
def test_the_shutdown_of_a_simulation_is_no_crash(vsync, tmp_path: Path, monkeypatch, daemons: bool) -> None:
    """Node 3 crashes in the run. The other two are only killed after it has failed."""

    async def member(node):
        async with node.join("cars") as group:
            async for _ in group:
                pass

    async def faults(cluster):
        await asyncio.sleep(1)
        cluster.crash(3)
        await asyncio.sleep(1)
        raise AssertionError("the run fails here")

    monkeypatch.setattr("vsync.testing.failed_runs.TRACES", tmp_path)
    with pytest.raises(AssertionError, match="the run fails here"):
        simulate(member, faults=faults, seconds=60, daemons=daemons)
    trace = tmp_path / "member.jsonl"
    playback, captions = page_of(vsync, trace)
    assert [name for name, card in cards_at(playback).items() if "crashed" in card] == ["n3"]
    assert "the run fails here" in captions[playback["opens_at"]]
    of_the_trace, _ = page_of(vsync, trace, "--group", "cars")
    assert [name for name, card in cards_at(of_the_trace).items() if "crashed" in card] == ["n3"]
    assert "n1 crashes" not in Trace(trace)._repr_html_()
    assert trace.read_text().partition("\n")[2].count('"crash"') == 3, "the checker needs them all"
    assert vsync("check", trace) == 1
    assert "violated: the application has failed" in " ".join(vsync.out.split())


def test_nothing_of_a_process_outlasts_its_crash() -> None:
    """It holds a message back when it crashes, and a packet to it is lost in the same step."""
    view = View(id=1, members=("p", "q"))
    record = Record([*(Installed(line=n, process=p, view=view) for n, p in ((2, "p"), (3, "q"))),
                     Crashed(line=4, process="p")])  # fmt: skip
    lost = Packet(source="q", to="p", label="n", sent=1, fate="lost")
    moves = [Move(end=2, insides={"p": Inside(waiting=(Waiting(message="held"),))}), Move(end=4)]
    playback = playback_of(Model(record, record.events, mechanism=Mechanism(entries=[2, 3, 4, lost], moves=moves)))
    first, last = (step["changes"]["rows"][0] for step in steps_in(playback))
    assert ("held" in first, "held" in last) == (True, False)
    history = history_in(playback)
    (band,) = having(history, "hold")
    (crash,) = (each for each in having(history, "event") if each.get("data-line") == "4")
    assert int(band.get("x")) + int(band.get("width")) == place_of(crash)[0]
    assert any(each.get("d").endswith(f"H{place_of(crash)[0]}") for each in having(history, "life"))


def written(folder: Path, *events: dict) -> Path:
    lines = [{"format": "vsync-trace", "version": 1}, *events]
    (trace := folder / "run.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
    return trace


def install(process: str, group: str) -> dict:
    return {"event": "install", "process": process, "group": group, "view": {"id": 1, "members": [process]}}


@pytest.mark.parametrize(("left", "kept"), [("g", "h"), ("h", "g")])
def test_a_process_has_left_only_when_it_is_in_no_drawn_group(vsync, tmp_path: Path, left: str, kept: str) -> None:
    leaves = ({"event": "leave", "process": "p", "group": group} for group in (left, kept))
    trace = written(tmp_path, install("p", "g"), install("p", "h"), *leaves)
    vsync("show", trace, "-o", page := tmp_path / "run.html")
    all_groups = playbacks_in(page)[-1]
    assert steps_that_say(all_groups, "p", "has left") == [3]
    assert f"{kept} view 1" in cards_at(all_groups, 2)["p"]


@pytest.mark.parametrize("option", ["--from", "--around"])
def test_a_part_opens_with_a_group_that_has_its_lines(vsync, tmp_path: Path, option: str) -> None:
    trace = written(tmp_path, install("p", "g"), install("q", "h"))
    playback, _ = page_of(vsync, trace, option, "3")
    assert [*cards_at(playback)] == ["q"]


def test_a_still_picture_of_a_part_has_the_verdict(vsync, tmp_path: Path) -> None:
    trace = written(tmp_path, install("p", "g"))
    vsync("show", trace, "--around", "2", "-o", picture := tmp_path / "run.svg")
    assert "No guarantee is violated" in picture.read_text()


def test_a_notebook_knows_groups_by_the_names_that_it_draws(tmp_path: Path) -> None:
    trace = written(tmp_path, install("p", "g"), install("q", "h") | {"group_name": "bank"})
    trace.write_text(trace.read_text().replace('"version": 1', '"version": 1, "source": "vsync node"'))
    assert Trace(trace, group="bank")._repr_html_() == Trace(trace, group="h")._repr_html_()


def test_deliveries_without_their_multicasts_are_in_unknown_groups(vsync, tmp_path: Path) -> None:
    """The page opens at a real group, although that has fewer events."""
    deliveries = ({"event": "deliver", "process": "p", "message": m, "sender": "q"} for m in "abc")
    trace, page = written(tmp_path, install("p", "g"), *deliveries), tmp_path / "run.html"
    vsync("show", trace, "-o", page)
    assert "those of group g;" in vsync.out
    vsync("show", trace, "-o", page, "--from", "3")
    assert "those of unknown groups" in vsync.out


def test_a_group_that_is_created_again_has_a_name_of_its_own(vsync, tmp_path: Path) -> None:
    trace = written(tmp_path, *(install("p", group) | {"group_name": "bank"} for group in "gh"))
    trace.write_text(trace.read_text().replace('"version": 1', '"version": 1, "source": "vsync node"'))
    vsync("show", trace, "--group", "bank (2)", "-o", tmp_path / "run.html", "--json")
    assert vsync.json["group"] == "bank (2)"
    assert vsync.json["groups"] == ["bank (2)"]


def test_a_run_without_groups_is_drawn_whole(vsync, tmp_path: Path) -> None:
    multicast = {"event": "multicast", "process": "p", "message": "m", "to": ["q"]}
    playback, _ = page_of(vsync, written(tmp_path, multicast, {"event": "deliver", "process": "q", "message": "m"}))
    assert [*cards_at(playback)] == ["p", "q"]


def installs(number: int, members) -> list[dict]:
    return [{"event": "install", "process": p, "view": {"id": number, "members": [*members]}} for p in members]


def trace_of(folder: Path, events: list[dict], source: str = "") -> Path:
    lines = [{"format": "vsync-trace", "version": 1, "source": source}, *events]
    (trace := folder / "run.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
    return trace


def test_a_still_picture_names_each_process_of_a_shared_line(vsync, tmp_path: Path) -> None:
    """A's crash must not look like that of Z, which gets its line later."""
    events = [*installs(1, "ABCDEF"), {"event": "crash", "process": "A"}, *installs(2, "BCDEF"), *installs(3, "BCDEFZ")]
    vsync("show", trace_of(tmp_path, events), "-o", picture := tmp_path / "run.svg")
    text = picture.read_text(encoding="utf-8")
    assert re.findall('class="name"><title>(.)', text) == [*"ABCDEF"]
    assert "from here: Z" in text


def test_a_node_that_has_restarted_keeps_its_card(vsync, tmp_path: Path) -> None:
    """A newcomer takes only the seat of a node that stays down."""
    others = [f"{site}.1.1" for site in range(2, 7)]
    events = [*installs(1, ["1.1.1", *others]), {"event": "crash", "process": "1.1.1"}, *installs(2, others)]
    events += [*installs(3, [*others, "1.2.1"]), installs(4, [*others, "1.2.1", "7.1.1"])[-1]]
    playback, _ = page_of(vsync, trace_of(tmp_path, events, "vsync node"))
    assert {"n1", "n7"} <= {*cards_at(playback)}


@pytest.mark.parametrize("end", [[], [{"event": "crash", "process": "2.9.1"}]], ids=["killed", "crashed"])
@pytest.mark.parametrize("backlog", ["", "xy"])
def test_the_incarnations_of_a_node_follow_each_other(vsync, tmp_path: Path, end: list[dict], backlog: str) -> None:
    """They share a card, so the end of the earlier one must not befall the later one."""
    events = installs(1, ["1.1.1", "2.9.1"])
    events += [{"event": "multicast", "process": "2.9.1", "message": m} for m in backlog]
    events += [*end, *installs(2, ["1.1.1", "2.10.1"])]
    playback, _ = page_of(vsync, trace_of(tmp_path, events, "vsync node"))
    assert steps_that_say(playback, "n2", "view 2") == [playback["count"] - 1]


def test_a_violation_that_follows_from_another_can_be_marked(vsync, tmp_path: Path) -> None:
    """Causal follows from FIFO here, but it is violated all the same."""
    events = installs(1, "AB") + [{"event": "multicast", "process": "A", "message": m} for m in "xy"]
    events += [{"event": "deliver", "process": "B", "message": m} for m in "yx"]
    vsync("show", trace_of(tmp_path, events), "--guarantee", "Causal", "-o", page := tmp_path / "run.html")
    assert re.findall(r"<h2>(\w+) is broken", page.read_text(encoding="utf-8")) == ["Causal", "FIFO"]


def test_a_notebook_refuses_an_unknown_group(tmp_path: Path) -> None:
    """It would draw each member as "not a member"."""
    with pytest.raises(InputError, match="no group typo"):
        Trace(trace_of(tmp_path, installs(1, "AB")), group="typo")


def test_the_card_of_a_node_counts_its_deliveries(vsync, tmp_path: Path) -> None:
    """It has room only for the last message, whose name is no count."""
    events = installs(1, ["1.1.1"])
    for message in "abc":
        events += [{"event": kind, "process": "1.1.1", "message": message} for kind in ("multicast", "deliver")]
    playback, _ = page_of(vsync, trace_of(tmp_path, events, "vsync node"))
    assert "delivered 3 messages, the last: m3" in cards_at(playback)["n1"]


@pytest.mark.parametrize(
    ("group", "verdict"),
    [("orders", "Violated: NoDuplication."), ("billing", "Violated in another group: NoDuplication in group orders.")],
)
def test_the_page_of_a_group_does_not_blame_it_for_another(vsync, tmp_path: Path, group: str, verdict: str) -> None:
    events = [installs(1, "A")[0] | {"group": name} for name in ("billing", "orders")]
    kinds = "multicast", "deliver", "deliver"
    events += [{"event": kind, "process": "A", "message": "m", "group": "orders"} for kind in kinds]
    assert vsync("show", trace_of(tmp_path, events), "--group", group, "-o", tmp_path / "run.html") == 1
    assert f"group {group}</h1><p>{verdict}</p>" in (tmp_path / "run.html").read_text(encoding="utf-8")
