"""A terminal and a page have the same steps, with the same numbers and sentences, and the page draws what they say."""

import asyncio
import re

import pytest

from support.effort import one_in, sample
from support.pictures import cards_at, having, history_in, playbacks_in, steps_in, text_of, words
from vsync import Trace, tools
from vsync.check.explanations.explain import Explanation
from vsync.check.narration import Names
from vsync.check.show.naming import named
from vsync.files.locate import traces_directory
from vsync.sim.scenario import bundled_scenarios
from vsync.testing import failed_runs, search, simulate


async def main(node):
    stock = tools.Map(service := tools.Service(node, "shop"), "stock")
    async with service:
        await asyncio.sleep(0.2 + node.number / 100)
        await stock.put("sold", [await stock.get("sold"), "1.1.1"][node.number % 2])
        await stock.put("text", "long " * 50)
        await asyncio.sleep(0.5 if node.number == 1 else 60)


async def crash_and_restart(cluster):
    await asyncio.sleep(0.4)
    cluster.crash(3)
    await asyncio.sleep(0.2)
    cluster.start(3)


@pytest.fixture(scope="module")
def logs(tmp_path_factory):
    """Node 1 finishes, node 3 crashes and comes back, and the end of the simulation stops the rest."""
    folder = tmp_path_factory.mktemp("logs")
    (folder / "journals").mkdir()
    simulate(main, faults=crash_and_restart, seconds=1.2, record=folder / "recordings", journal=folder / "journals/j")
    return folder


def printed(output):
    """Return each step of `--step` with its number, and its sentences as one paragraph."""
    steps = []
    for number, sentence in re.findall(
        r"^( {0,3}\d+| {4})  (?:\d+\.\d{3} s )? *(\S.*?)(?:   \(\S+(?: \w+)?\))?$", output, re.M
    ):
        if number.strip():
            steps.append((int(number), []))
        steps[-1][1].append(f"{sentence}.")
    return [(number, " ".join(sentences)) for number, sentences in steps]


def drawn(playback):
    return [(step["number"], step["caption"]) for step in steps_in(playback)]


def both(vsync, page, *arguments):
    """Return the playback of a run, having checked that it has the steps of the terminal."""
    vsync("replay", *arguments, "--step", "--page", page)
    steps = printed(vsync.out.partition(f"\n{page}: the page")[0])
    playback = playbacks_in(page)[0]
    assert drawn(playback) == steps != []
    assert playback["last_number"] == steps[-1][0]
    return playback


@pytest.mark.parametrize("name", sample([*bundled_scenarios()], "flush/handover"))
def test_a_scenario(vsync, tmp_path, name):
    """That holds for each sheet, with and without packets. The timeline has some of the same sentences."""
    trace, page = tmp_path / "run.jsonl", tmp_path / "run.html"
    assert vsync("scenario", name, "-o", trace) == 0
    timeline = re.findall(r"^ {0,3}(\d+)  (.*)", vsync.out, re.MULTILINE)
    steps = drawn(both(vsync, page, trace))
    assert timeline
    assert all(caption in dict(steps)[int(number)] for number, line in timeline for caption in line.split(". "))
    with_packets = playbacks_in(page)
    assert vsync("show", trace, "-o", page) == 0
    for playback in (*with_packets, *playbacks_in(page)):
        assert drawn(playback) == steps
        crashed = {name for name, card in cards_at(playback).items() if "crashed" in card}
        assert crashed <= {*re.findall(r"(\S+) crashes", " ".join(caption for _, caption in steps))}


@pytest.mark.parametrize("options", sample(["", "--bodies", "--bodies --internal", "--addresses"], "--bodies"))
@pytest.mark.parametrize("source", [["recordings"], ["journals"], ["journals", "--main", f"{__file__}:main"]])
def test_an_application(vsync, logs, tmp_path, source, options):
    """Arguments are there only with `--bodies`, and then whole, even if they look like an address."""
    page = tmp_path / "run.html"
    playback = both(vsync, page, logs / source[0], *source[1:], *options.split())
    captions = " ".join(caption for _, caption in drawn(playback))
    assert ("long " * 50 in captions, "sold" in text_of(page)) == ("--bodies" in options,) * 2
    if options == "--bodies":
        assert 'n3 calls stock.put("sold", "1.1.1")' in captions
        assert 'stock.put("sold", "1.1.1")' in words(history_in(playback))
        assert any(
            'stock.put("sold", "1.1.1")' in cards_at(playback, k).get("n2", "") for k in range(playback["count"])
        )
        assert not re.search(r"\d\.\d", captions.replace('"1.1.1"', ""))


def test_only_a_node_that_crashes_is_drawn_as_crashed_and_only_until_it_restarts(vsync, logs, tmp_path):
    playback = both(vsync, tmp_path / "run.html", logs / "recordings")
    captions = [caption for _, caption in drawn(playback)]
    cards = [cards_at(playback, step) for step in range(len(captions))]
    crashed = [(step, name) for step, each in enumerate(cards) for name, card in each.items() if "crashed" in card]
    assert crashed == [(step, "n3") for step in range(captions.index("n3 crashes."), captions.index("n3 restarts."))]
    assert all("has stopped" in card for card in cards[-1].values())


async def deposit(node):
    """Nodes 1 and 2 read the balance at the same time. Node 3 sends a message of its own, and then crashes."""
    accounts = tools.Map(service := tools.Service(node, "bank"), "accounts")
    tools.Recovery(service)
    async with service, node.join("news") as news:
        await asyncio.sleep(1 - asyncio.get_running_loop().time())
        if node.number == 3:
            await news.cbcast("hello")
        else:
            await accounts.put("alice", (await accounts.get("alice") or 0) + 10)
        await asyncio.sleep(0.5)
        assert await accounts.get("alice") == 20, "a deposit is lost"


@pytest.fixture
def saved(tmp_path, monkeypatch):
    monkeypatch.setattr(failed_runs, "TRACES", tmp_path / "saved")
    return tmp_path / "saved"


@pytest.mark.long
def test_the_command_of_a_failing_search_shows_its_faults_the_calls_that_collide_and_its_error(vsync, saved):
    """The page of its trace has as many steps."""
    with pytest.raises(AssertionError, match="a deposit is lost") as caught:
        search(deposit, directories=True, schedule=[("partition", 3, 0.1, 0.01)])
    notes = "\n".join(caught.value.__notes__)
    playback = both(vsync, saved / "run.html", *re.search(r"vsync replay (\S+) --step (--bodies)", notes).groups())
    captions = [caption for _, caption in drawn(playback)]
    assert {'n1 calls accounts.put("alice", 10).', 'n2 calls accounts.put("alice", 10).', "the network heals."} < {
        *captions
    }
    last = r"(n\d) raises AssertionError: a deposit is lost \(test_one_narrator.py:\d+\)\."
    assert f"at node {re.fullmatch(last, captions[playback['opens_at']])[1][1]}," in notes
    assert "raises AssertionError" in words(history_in(playback))
    assert 'n1 delivers accounts.put("alice", 10) from n1.' in captions
    calls = {each.text: each.get("class") for each in having(history_in(playback), "label") if " of step " in each.text}
    puts = [f'accounts.put("alice", 10) of step {n}' for n, said in drawn(playback) if "calls accounts.put" in said]
    assert len({calls[put] for put in puts}) == 2, "each has a colour of its own"
    assert [words(history_in(playback)).count(put) for put in puts] == [1, 1]
    assert vsync("show", saved / "deposit.jsonl", "-o", saved / "run.html") == 1
    assert len(drawn(playbacks_in(saved / "run.html")[0])) == len(captions)


@pytest.mark.long
def test_the_steps_of_a_failing_search_do_not_depend_on_bodies_and_its_hint_names_the_function(vsync, saved):
    """The heading of a journal counts the calls that the steps show, including reads."""
    with pytest.raises(AssertionError, match="a deposit is lost") as caught:
        search(deposit, directories=True, schedule=[])
    assert "no fault is injected" in "\n".join(caught.value.__notes__)
    (folder,) = saved.with_name("saved-journals").iterdir()
    vsync("replay", folder)
    counted = sum(map(int, re.findall(r"It made (\d+) call", " ".join(vsync.out.split()))))
    vsync("replay", folder, "--step")
    bare = [(number, text.split()[:2]) for number, text in printed(vsync.out.partition("\n  vsync replay")[0])]
    assert counted >= sum(verb == "calls" for _, (_, verb) in bare) > counted - 3, "a few follow the failure"
    (main,) = re.findall(r"--main (\S+)", vsync.out)
    vsync("replay", folder, "--step", "--bodies", "--main", main)
    steps = re.findall(r"^ *(\d+)  \d\.\d+ s  (.*)", vsync.out, re.MULTILINE)
    assert [(int(number), text.split()[:2]) for number, text in steps] == bare


def test_the_page_of_a_failing_simulation_has_the_steps_of_its_timeline(vsync, saved):
    """Nothing is internal, and the node whose assertion fails has not crashed."""

    async def crash(cluster):
        await asyncio.sleep(1.2)
        cluster.crash(3)

    with pytest.raises(AssertionError, match="a deposit is lost") as caught:
        simulate(deposit, directories=True, faults=crash, seconds=60)
    assert vsync("show", saved / "deposit.jsonl", "-o", saved / "run.html") == 1
    (playback,) = playbacks_in(saved / "run.html")
    (report,) = saved.glob("*.txt")
    assert drawn(playback) == printed(report.read_text().partition("The timeline:")[2])
    vsync("replay", saved / "deposit.jsonl", "--step")
    assert printed(vsync.out) == drawn(playback)
    number = re.search(r"(\d+)  \S+ s  n2 calls accounts.put", "\n".join(caught.value.__notes__))[1]
    assert dict(drawn(playback))[int(number)] == "n2 calls accounts.put(...)."
    assert [name for name, card in cards_at(playback).items() if "crashed" in card] == ["n3"]
    assert "accounts.put(...)" in Trace(saved / "deposit.jsonl")._repr_html_()
    captions = " ".join(caption for _, caption in drawn(playback))
    assert not re.search(r"\d\.\d|vsync", captions)
    assert "alice" not in text_of(saved / "run.html")


@pytest.mark.parametrize("is_broken", [False, True])
def test_the_page_of_a_nodes_trace_has_no_addresses_even_with_a_violation(vsync, tmp_path, is_broken):
    """The JSON keeps them. The trace is broken by a second delivery of a message."""

    async def chat(node):
        async with node.join("chat") as group:
            await group.cbcast("hello")
            await asyncio.sleep(0.1)

    lines = simulate(chat, nodes=2).traces[0].splitlines(keepends=True)
    last = max(place for place, line in enumerate(lines) if b'"deliver"' in line)
    (trace := tmp_path / "run.jsonl").write_bytes(b"".join(lines[: last + is_broken] + lines[last:]))
    page = tmp_path / "run.html"
    assert vsync("show", trace, "-o", page, "--json") == is_broken
    assert bool(re.search(r"\d\.1\.1:\d", str(vsync.json["explanations"]))) == is_broken
    playback = playbacks_in(page)[0]
    explanation = re.findall(r'<section class="contradiction">.*?</section>', page.read_text())
    shown = [*explanation, words(history_in(playback)), *(caption for _, caption in drawn(playback))]
    assert (len(explanation), re.findall(r"\d\.\d\.\d", " ".join(shown))) == (is_broken, [])
    assert ("delivers m1" in " ".join(shown), "leaves chat" in " ".join(shown)) == (True, True)


@pytest.mark.parametrize("groups", [["chat"], ["chat", "news"]])
def test_a_nodes_trace_has_the_same_steps_in_the_terminal_and_only_a_crash_is_called_one(vsync, tmp_path, groups):
    """Node 1 finishes, node 2 comes last and runs to the end, and node 3 crashes. `--only` keeps the numbers."""

    async def chat(node):
        await asyncio.sleep(0.1 * (node.number == 2))
        async with node.join(groups[-1 if node.number == 1 else 0]) as group:
            await group.cbcast("hello")
            await asyncio.sleep(0.2 if node.number == 1 else 60)

    trace, page = tmp_path / "run.jsonl", tmp_path / "run.html"
    trace.write_bytes(simulate(chat, faults=crash_and_restart, seconds=1.2).traces[0])
    assert vsync("show", trace, "-o", page) == 0
    playback = playbacks_in(page)[-1]
    assert [*cards_at(playback)] == ["n1", "n2", "n3"]
    assert vsync("replay", trace, "--step") == 2
    assert (steps := printed(vsync.out)) == [*enumerate((caption for _, caption in drawn(playback)), 1)]
    assert (re.findall(r"(\S+) crash", vsync.out), re.findall(r"\d\.\d", vsync.out)) == (["n3"], [])
    vsync("replay", trace, "--step", "--only", "1.1.1 crashes")
    ((number, sentence),) = printed(vsync.out)
    assert sentence == "n1 stops."
    assert sentence in dict(steps)[number]


def test_an_explanation_keeps_the_addresses_that_tell_two_processes_apart():
    found = Explanation(guarantee="", group="", rule="", events=(), because=("2.1.1 and 3.1.1",), however="2.2.1, 1.5")
    explained = named(found, Names(by_node=True))
    assert (*explained.because, explained.however) == ("2.1.1 and n3", "2.2.1, 1.5")


@pytest.mark.parametrize(("option", "events"), [("--from", 7), ("--to", 7)])
def test_a_part_may_begin_or_end_within_a_step(vsync, tmp_path, option, events):
    """Its steps keep their numbers."""
    trace, page = tmp_path / "run.jsonl", tmp_path / "run.html"
    vsync("scenario", "handover", "-o", trace)
    lines = trace.read_text().splitlines()
    multicast = next(number for number, line in enumerate(lines, 1) if '"event":"multicast"' in line)
    assert vsync("show", trace, "--group", "chat", option, multicast, "-o", page, "--json") == 0
    assert vsync.json["events"] == events
    steps = drawn(playbacks_in(page)[0])
    assert steps[0 if option == "--from" else -1] == (1, "gamma multicasts hello to group chat. gamma delivers hello.")


@pytest.mark.parametrize("source", one_in(2, ["recordings", "journals", "scenario", "trace without moves"]))
def test_a_page_has_only_the_steps_with_the_words(vsync, logs, tmp_path, source):
    """They keep their numbers, and `--step` is not needed. If there are none, the page says so."""
    page, run, words = tmp_path / "run.html", logs / source, "delivers"
    if source == "scenario":
        vsync("scenario", "handover", "-o", run := tmp_path / "run.jsonl")
    elif source == "trace without moves":
        run = traces_directory() / "good" / "service" / "virtual_synchrony.jsonl"
    vsync("replay", run, "--step", "--only", words)
    steps = printed(vsync.out.partition("\n  vsync ")[0])
    vsync("replay", run, "--only", words, "--page", page)
    assert drawn(playbacks_in(page)[0]) == steps != []
    assert all(words in caption and "installs" not in caption for _, caption in steps)
    assert "not a member" not in text_of(page)
    vsync("replay", run, "--only", "refund", "--page", page)
    assert "No event has 'refund'" in vsync.out


def test_a_card_does_not_deny_the_deliveries_that_only_leaves_out(vsync, tmp_path):
    """alpha has delivered hello, too. If its card said "nothing", the run would seem to violate virtual synchrony."""
    vsync("scenario", "handover", "-o", run := tmp_path / "run.jsonl")
    vsync("replay", run, "--only", "beta", "--page", page := tmp_path / "run.html")
    cards = cards_at(playbacks_in(page)[0], -1)
    assert "delivered" not in cards["alpha"]
    assert "delivered … hello" in cards["beta"]
