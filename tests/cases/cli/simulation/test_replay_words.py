"""A replay speaks the application's language, and stops where the user wants."""

import asyncio
import io
import json
import re
import shutil
from pathlib import Path
from xml.etree import ElementTree

import pytest

from support.command_line import unwrapped
from support.effort import one_in
from support.pictures import text_of
from vsync import tools
from vsync.check.narration.steps import Told, ToldStep
from vsync.cli.simulation import replay_navigation
from vsync.cli.simulation.replay_navigation import Target
from vsync.node.site.recording_format import FIRST_LINE, Entry, framed, read
from vsync.node.site.replay import Replayed, RunTime
from vsync.testing import simulate

SECRET = "<b>invoice</b>\x1b[2J"


async def main(node):
    service = tools.Service(node, "shop")
    stock = tools.Map(service, "stock", int)
    tools.Recovery(service)
    async with service, node.join("orders") as orders:
        await asyncio.sleep(0.5 + node.number / 10)
        await stock.put("sold", node.number)
        await orders.abcast(f"{SECRET}-{node.number}")
        await asyncio.sleep(2)


async def crash(cluster):
    cluster.skew_clock(3, 3600)
    await asyncio.sleep(2)
    cluster.crash(3)


@pytest.fixture(scope="module")
def logs(tmp_path_factory):
    folder = tmp_path_factory.mktemp("logs")
    simulate(main, faults=crash, directories=True, seconds=5, record=folder)
    return folder


@pytest.fixture
def handover(vsync, tmp_path):
    assert vsync("scenario", "handover", "-o", tmp_path / "run.jsonl") == 0
    return tmp_path / "run.jsonl"


class Site:
    next = None


def numbers(output):
    return [int(number) for number in re.findall(r"^ {0,3}(\d+)  ", output, re.MULTILINE)]


def sentences(output):
    return re.findall(r"^(?: {0,3}\d+| {4})  (?:\d+\.\d+ s| *) *(\S.*?)(?:   \(.*\))?$", output, re.MULTILINE)


def test_the_readmes_replay_is_short_and_shows_a_flush(vsync, handover):
    assert vsync("replay", handover, "--step") == 0
    assert numbers(vsync.out) == [*range(14)]
    assert "At the start: view 3 (alpha, beta, gamma) of group chat" in vsync.out
    assert re.search(r"beta receives “Flush for site view 2: hello” from alpha .*\n +beta delivers hello", vsync.out)
    assert {"alpha receives “Vote” from beta", "beta receives “Commit” from alpha"} < {*sentences(vsync.out)}
    assert not re.search(r"\d\.\d", vsync.out.replace(str(handover), ""))
    assert vsync("replay", handover, "--step", "--addresses") == 0
    assert "2.1.1 installs view 4 (1.1.1, 2.1.1) of group g1.1.1" in sentences(vsync.out)


@pytest.mark.parametrize("packets", [[], ["--packets"]])
def test_its_picture_has_the_same_names(vsync, handover, tmp_path, packets):
    assert vsync("show", handover, *packets, "-o", tmp_path / "run.svg") == 0
    texts = " ".join(ElementTree.parse(tmp_path / "run.svg").getroot().itertext())
    assert all(name in texts for name in ("alpha", "beta", "gamma", "hello"))
    assert not re.search(r"\d\.1\.1", texts)


def test_its_three_processes_are_counted_without_their_sites(vsync, handover):
    assert vsync("check", handover) == 0
    assert "24 events, 3 processes" in unwrapped(vsync.out)


def test_a_missing_trace_is_answered_with_the_command_that_makes_one(vsync, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for command in ("check", "replay"):
        Path("run.jsonl").unlink(missing_ok=True)
        assert vsync(command, "run.jsonl") == 2
        assert vsync(*re.search(r"`vsync (.*)`", unwrapped(vsync.out + vsync.err))[1].split()) == 0
        assert vsync(command, "run.jsonl") == 0


@pytest.mark.parametrize("links", one_in(2, [[], ["--links"]]))
def test_each_packet_of_a_simulation_has_its_kind(vsync, tmp_path, links):
    """Also if the sites talk over links, where a datagram may bring several packets or none."""
    assert vsync("simulate", "--seed", "5", *links, "-o", tmp_path / "run.jsonl") == 0
    assert vsync("replay", tmp_path / "run.jsonl", "--step") == 0
    assert re.search(r"receives “m\d+” from", vsync.out)
    assert len(re.findall(r"\d  \d+\.\d{3} s  ", vsync.out)) == len(numbers(vsync.out))
    assert vsync("replay", tmp_path / "run.jsonl", "--step", "--json") == 0
    words = [step["words"] for step in vsync.json["steps"]]
    assert all(re.search(r"arrives at \S+: [A-Z]", each) for each in words if "A packet" in each)
    assert any(": Data with m" in each for each in words)


def test_a_trace_stops_at_words_and_is_still_checked_to_its_end(vsync, handover):
    assert vsync("replay", handover, "--until", "beta delivers", "--json") == 0
    assert vsync.json["stop"]["events"] == ["beta delivers hello"]
    assert vsync.json["moves"] == sum("move" in json.loads(line) for line in handover.read_text().splitlines())
    assert vsync("replay", handover, "--until", "crash") == 0
    assert sentences(vsync.out) == ["gamma crashes", "“hello” from gamma to beta is lost"]
    assert vsync("replay", handover, "--until", "1s") == 2
    assert "has no times" in vsync.err


def test_a_recording_shows_names_and_calls_but_no_bodies(vsync, logs):
    assert vsync("replay", logs, "--step") == 0
    shown = sentences(vsync.out)
    assert "n2 calls stock.put(...) at service shop" in shown
    assert "n1 delivers stock.put(...) from n2" in shown
    assert any(re.fullmatch(r"n1 installs view \d \(n1, n2\) of group orders", each) for each in shown)
    assert numbers(vsync.out) == [*range(1, len(numbers(vsync.out)) + 1)]
    assert not re.search(r"sold|invoice|\d\.\d", " ".join(shown))
    assert vsync("replay", logs, "--step", "--internal") == 0
    assert re.search(r"n. receives “final \d+ for stock.put\(...\)” from n2", vsync.out)
    assert vsync("replay", logs, "--step", "--addresses") == 0
    assert "1.1.1 delivers stock.put(...) from 2.1.1" in sentences(vsync.out)


def test_bodies_are_shown_on_request_as_text(vsync, logs):
    assert vsync("replay", logs, "--step", "--bodies") == 0
    assert 'n2 calls stock.put("sold", 2) at service shop' in sentences(vsync.out)
    assert len(re.findall(r'n2 gets the reply \(stock at revision 2\) to stock.put\("sold", 2\) from', vsync.out)) == 1
    assert r'("<b>invoice</b>\x1b[2J-2") to group orders' in vsync.out
    assert "\x1b" not in vsync.out


def test_internal_groups_are_out_of_sight_unless_asked_for(vsync, logs):
    assert vsync("replay", logs, "--step") == 0
    assert not any("vsync." in each for each in sentences(vsync.out))
    assert vsync("replay", logs, "--until", "installs view 2") == 0
    assert re.search(r"of group (shop|orders)$", sentences(vsync.out)[0])
    assert "An earlier, internal event also contains 'installs view 2'" in vsync.err
    for options in ([], ["--internal"]):
        assert vsync("replay", logs, "--until", "lobby", *options) == 0
        assert "of group vsync.lobby shop" in vsync.out
        assert ("Only an internal event" in vsync.err) == (not options)


def test_a_trace_whose_actions_lack_their_bodies_is_written_with_a_warning(vsync, logs, tmp_path):
    """Release 0.3.0 wrote the bodies."""
    for options in ([], ["--bodies"]):
        assert vsync("replay", logs, "--actions", "--until", "delivers", "-o", tmp_path / "run.jsonl", *options) == 0
        assert ("add --bodies" in vsync.err) == ('"..."' in (tmp_path / "run.jsonl").read_text()) == (not options)


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("crash", "3.1.1 crashes"),
        ("sold", "1.1.1 calls stock.put(...) at service shop"),
        ("put('sold', 3)", "3.1.1 calls stock.put(...) at service shop"),
        ("3.1.1 has stopped", "3.1.1 crashes"),
    ],
)
def test_a_recording_stops_at_a_crash_a_key_or_the_words_of_an_earlier_release(vsync, logs, words, expected):
    assert vsync("replay", logs, "--until", words, "--json") == 0
    assert vsync.json["stop"]["events"] == [expected]


@pytest.mark.long
def test_times_are_those_of_the_run_although_a_clock_was_wrong(vsync, logs):
    """The sites began after half a second of the simulation, and the crash came at two seconds."""
    assert vsync("replay", logs, "--until", "crash", "--json") == 0
    assert 1300 <= vsync.json["stop"]["at_ms"] <= 1500
    assert vsync("replay", logs) == 0
    assert re.findall(r"starts at .*, and (\w+) at", vsync.out) == ["ends", "ends", "crashes"]
    assert vsync("replay", logs, "--until", "2.5s", "--json") == 0
    assert 2500 <= vsync.json["stop"]["at_ms"] <= 3500
    assert vsync("replay", logs, "--until", "60 s") == 2
    assert re.search(r"the run ends at [2-5]\.\d+ s", unwrapped(vsync.err))


def test_times_do_not_depend_on_when_each_host_was_booted():
    """Each host has a monotonic clock of its own. The wall clock of the third is an hour ahead."""
    time, sites = RunTime(), {name: Site() for name in "abc"}

    def at(name, wall_ms, monotonic_ms):
        entry = Entry(wall_ms * 1000, "links.timer_fired", (), {"now_ms": monotonic_ms}, 0)
        sites[name].next = entry
        return time.after(Replayed(sites[name], 1, entry, [], [], None, True))

    later = 3_605_110
    assert [at("a", 5000, 77), at("b", 5040, 9_000_040), at("a", 5100, 177)] == [0, 40, 100]
    assert [at("c", later, 500_000), at("a", later + 1, 277), at("b", later + 1, 9_000_300)] == [
        100,
        200,
        300,
    ]


def test_a_recording_that_just_ends_is_a_crash(vsync, logs, tmp_path):
    """A node that gets SIGKILL records nothing of its end."""
    path = shutil.copytree(logs, tmp_path / "logs") / "site-3.1.recording"
    start, entries = read(path)
    path.write_bytes(FIRST_LINE + b"".join(map(framed, [start, *(e for e in entries if e.name != "trace.crashed")])))
    assert vsync("replay", path.parent, "--until", "crash") == 0
    assert sentences(vsync.out)[0] == "n3 crashes: its recording ends here, without a shutdown"


def test_a_stop_says_in_which_run_it_is(vsync, logs, tmp_path):
    async def other(node):
        await asyncio.sleep(0.1)
        async with node.join("elsewhere"):
            pass

    shutil.copytree(logs, tmp_path / "monday")
    simulate(other, nodes=1, seed=5, record=tmp_path / "tuesday")
    assert vsync("replay", tmp_path, "--until", "elsewhere") == 0
    assert re.search(r"Run \d of 2", vsync.out)
    assert "monday" not in vsync.out
    assert "tuesday/site-1.1.recording" in vsync.out


@pytest.mark.parametrize("bodies", [[], ["--bodies"]])
def test_bodies_get_into_a_page_or_a_trace_only_on_request(vsync, logs, tmp_path, bodies):
    page, trace = tmp_path / "run.html", tmp_path / "run.jsonl"
    assert vsync("replay", logs, "--page", page, "-o", trace, *bodies) == 0
    assert "No guarantee is violated" in vsync.out
    for text in text_of(page), trace.read_text():
        assert ("sold" in text, "invoice" in text) == (bool(bodies), bool(bodies))
    assert all(words in text_of(page) for words in ("orders", "stock.put"))
    assert "<b>invoice" not in page.read_text()
    assert "vsync.lobby" not in text_of(page)
    assert vsync("check", trace) == 0


def test_the_actions_have_no_bodies_either(vsync, logs, tmp_path):
    """They would have them in hexadecimal."""
    page, trace = tmp_path / "run.html", tmp_path / "run.jsonl"
    assert vsync("replay", logs, "--step", "--actions", "--until", "sold", "--page", page, "-o", trace) == 0
    assert "Groups!Multicast" in trace.read_text()
    assert not re.search(f"sold|{b'sold'.hex()}", vsync.out + page.read_text() + trace.read_text())


def test_only_the_events_with_some_words_are_shown(vsync, logs):
    assert vsync("replay", logs, "--step", "--bodies", "--only", "sold", "--only", "calls") == 0
    assert sentences(vsync.out) == [f'n{n} calls stock.put("sold", {n}) at service shop' for n in (1, 2, 3)]
    assert len(numbers(vsync.out)) == 3


def test_an_exclusion_and_the_end_of_a_simulation_are_no_crashes(vsync, tmp_path):
    async def member(node):
        async with node.join("chat"):
            await asyncio.sleep(60)

    async def partition(cluster):
        await asyncio.sleep(1)
        cluster.partition([2])
        await asyncio.sleep(2.5)
        cluster.heal()

    simulate(member, faults=partition, seconds=6, record=tmp_path)
    assert vsync("replay", tmp_path, "--until", "crash") == 2
    assert vsync("replay", tmp_path) == 0
    assert re.search(r"n2 starts at .*, and is excluded at", vsync.out)
    assert re.search(r"n2 restarts at ", vsync.out)
    assert vsync("replay", tmp_path, "--until", "restarts") == 0


@pytest.mark.parametrize(
    ("words", "text", "is_found"),
    [
        ("view 4", "a installs view 42", False),
        ("2.1", "2.1.1 crashes", False),
        ("1.1", "2.1.1 crashes", False),
        ("job", 'put("job-7")', False),
        ("2.1.1:5", "a delivers 2.1.1:5+1", False),
        ("stock", 'stock.put("sold", 3)', True),
        ("put", 'stock.put("sold", 3)', True),
        ('put("sold"', 'stock.put("sold", 3)', True),
        ("put('sold',3)", 'stock.put("sold", 3)', True),
        ('put("sold", 3', 'stock.put("sold", 30)', False),
        ("3", 'stock.put("sold", 3)', True),
    ],
)
def test_only_whole_words_match(words, text, is_found):
    step = ToldStep(number=1, sentences=(Told(text, "a"),))
    assert (Target(words).reached_by(step) is not None) == is_found


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        (["n", "n", "n", "p", ""], [0, 1, 2, 3, 2, 3]),
        (["n beta", "n beta", "p alpha", "n crash"], [0, 10, 12, 2, 3]),
        (["n nothing", "", "", "p", "p"], [0, 1, 2, 1]),
        (["n installs view 4", "p hello", "2"], [0, 12, 10, 11, 12]),
    ],
)
def test_a_reader_goes_to_the_next_and_the_previous_event(vsync, handover, monkeypatch, keys, expected):
    """A search that finds nothing leaves the reader where they were."""
    monkeypatch.setattr(replay_navigation, "_is_at_a_terminal", lambda: True)
    monkeypatch.setattr("sys.stdin", io.StringIO("\n".join([*keys, "q", ""])))
    assert vsync("replay", handover, "--step") == 0
    assert [int(number) for number in re.findall(r"(?:^|> ) {2,3}(\d+)  \w", vsync.out, re.MULTILINE)] == expected
    assert "as recorded" in vsync.out
