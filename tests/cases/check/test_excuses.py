"""A loss excuses only what it could contain. Each violated case stands beside one that a lost line does explain."""

import json
from pathlib import Path
from unittest.mock import patch

import pytest

from vsync.check import CheckResult, check_file, file_check
from vsync.files.locate import traces_directory
from vsync.traces.rotated import RESTATES

ANY_LOSS = {"allow": ["gaps", "missing-logs"], "ends_early": True}
LATE = {"allow": ["gaps"]}
PHANTOM = "DeliveryIntegrity"


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture(params=["short", "long"])
def any_length(request):
    """Run a test a second time as if its traces were long, so that the prefilter decides what the checker sees."""
    limit = 0 if request.param == "long" else file_check.UNFILTERED_MAX
    with patch.multiple(file_check, UNFILTERED_MAX=limit, WHOLE_MAX=limit):
        yield


def trace(logs: str, name: str = "t.jsonl", group: str | None = "g", **header) -> str:
    """Write logs like "a 1:ab !a1 a1 safe=a1 gap x | b 1:ab m leave". A message names its sender, unless it is m."""
    lines = [{"format": "vsync-trace", "version": 1, "records": ["install", "multicast", "deliver"], **header}]
    for process, *words in map(str.split, logs.split("|")):
        for word in words:
            if ":" in word:
                number, members = word.split(":")
                event = {"event": "install", "view": {"id": int(number), "members": [*members]}}
            elif word.startswith("!"):
                event = {"event": "multicast", "message": word[1:]}
            elif word.startswith("safe="):
                event = {"event": "safe", "message": word.removeprefix("safe=")}
            else:
                special = {"x": {"event": "crash"}, "leave": {"event": "leave"}}
                special["gap"] = {"event": "mark", "label": "gap"}
                sender = None if word == "m" else word[0]
                event = special.get(word, {"event": "deliver", "message": word, "sender": sender})
            lines.append({**event, "process": process, "group": None if word == "x" else group})
    Path(name).write_text("".join(json.dumps(line) + "\n" for line in lines))
    return name


def violated(result: CheckResult) -> list[str]:
    return [each.guarantee for each in result.violations]


# The logs that no loss explains, the options, the guarantee, and similar logs that a loss explains.
CASES = {
    "before the own delivery": ("a 1:ab b1 | b 1:ab b1", ANY_LOSS, PHANTOM, "a 1:ab b1 | b 1:ab"),
    "a gap before the own delivery": ("a 1:ab b1 | b 1:ab b1 gap", ANY_LOSS, PHANTOM, "a 1:ab b1 | b 1:ab gap b1"),
    "in the view": ("a 1:ab b1 x | b 1:ab 2:bc | c 2:bc 3:bc", {}, PHANTOM, "b 1:b 2:bc | c 2:bc b1 3:bc"),
    "not in a lost start": ("a 5:ab 6:ab b1 | b 6:ab b1", ANY_LOSS, PHANTOM, "a 5:ab b1 6:ab | b 6:ab"),
    "by a member": ("a 1:ab c1 2:abc", ANY_LOSS, PHANTOM, "a 1:ab 2:abc c1"),
    "by any member": ("a 1:ab m 2:ab | b 1:ab m 2:ab", ANY_LOSS, PHANTOM, "a 1:ab m 2:ab | b 1:ab"),
    "before an answer": ("a 1:ab b1 !a1 | b 1:ab a1", ANY_LOSS, PHANTOM, "a 1:ab !a1 b1 | b 1:ab a1"),
    "after its causes": ("a 1:ab b2 2:a | b 1:ab !b1", ANY_LOSS, PHANTOM, "a 1:ab b1 b2 2:a | b 1:ab !b1"),
    "a cause of others": (
        "a 1:abc c1 !a1 x | b 1:abc a1 2:b",
        ANY_LOSS,
        PHANTOM,
        "a 1:abc !a1 c1 x | b 1:abc a1 2:b",
    ),
    "the sender goes on": ("a 2:ac | b 1:abc a1 | c 1:abc 2:ac", ANY_LOSS, PHANTOM, "b 1:abc a1 | c 1:abc 2:c"),
    "a third log begins late": (
        "a 6:abc !a1 a1 7:abc | b 6:abc 7:abc | c a1 7:abc",
        ANY_LOSS,
        "VirtualSynchrony",
        "a 6:abc !a1 a1 7:abc | b 6:abc a1 7:abc | c a1 7:abc",
    ),
    "a third log has a gap": (
        "a 6:abc !a1 a1 7:abc | b 6:abc 7:abc | c 6:abc gap 7:abc",
        ANY_LOSS,
        "VirtualSynchrony",
        "a 6:abc !a1 a1 7:abc | b 6:abc gap 7:abc | c 6:abc gap 7:abc",
    ),
    "a third log has a gap between views that other gaps affect": (
        "a 5:abcd !a1 a1 6:abcd !a2 a2 7:abcd !a3 a3 8:abcd | b 5:abcd a1 6:abcd 7:abcd a3 8:abcd"
        "| c 5:abcd a1 6:abcd gap 7:abcd a3 8:abcd | d 5:abcd gap 6:abcd a2 7:abcd gap 8:abcd",
        ANY_LOSS,
        "VirtualSynchrony",
        "a 5:abcd !a1 a1 6:abcd !a2 a2 7:abcd !a3 a3 8:abcd | b 5:abcd a1 6:abcd gap 7:abcd a3 8:abcd"
        "| c 5:abcd a1 6:abcd gap 7:abcd a3 8:abcd | d 5:abcd gap 6:abcd a2 7:abcd gap 8:abcd",
    ),
    "a missed delivery is not blamed on a lost multicast": (
        "a 1:abc c1 !a1 a1 2:ab | b 1:abc a1 2:ab",
        ANY_LOSS,
        "VirtualSynchrony",
        "a 1:abc c1 !a1 a1 2:ab | b 1:abc c1 a1 2:ab",
    ),
    "nor is a missed cause": (
        "a 1:abc c1 c2 2:ab | b 1:abc c2 2:ab | c 1:abc !c1",
        ANY_LOSS,
        "VirtualSynchrony",
        "a 1:abc c1 c2 2:ab | b 1:abc c1 c2 2:ab | c 1:abc !c1",
    ),
    "multicast before the view": ("a !a1 7:ab | b 7:ab a1", ANY_LOSS, "SendingViewDelivery", "a !a1 7:ab | b 6:ab a1"),
    "skipped in the last view": ("a 1:ab !a1 !a2 | b 1:ab a2", ANY_LOSS, "ReliableFIFO", "a 1:ab !a1 !a2 | b 1:ab a1"),
    "skipped before a crash": (
        "a 5:ab !a1 !a2 | b 5:ab a2 x",
        ANY_LOSS,
        "ReliableFIFO",
        "a 5:ab !a1 !a2 | b 5:ab gap a2 x",
    ),
    "a crash after a late start": (
        "a 5:ab !a1 a1 safe=a1 6:a | b 5:ab x",
        LATE,
        "SafeIndication",
        "a 4:ab !a1 a1 5:ab safe=a1 6:a | b 5:ab x",
    ),
    "a crash after a start that others show": (
        "a 4:ab 5:ab !a1 a1 safe=a1 6:a | b 5:ab x",
        LATE,
        "SafeIndication",
        "a 4:ab 5:ab !a1 a1 safe=a1 6:a | b 5:ab gap x",
    ),
}


@pytest.mark.parametrize("case", CASES)
def test_a_loss_excuses_only_what_it_could_contain(any_length, case: str) -> None:
    wrong, options, guarantee, explained = CASES[case]
    assert violated(check_file(trace(wrong), **options)) == [guarantee]
    assert violated(check_file(trace(wrong))) == [guarantee]
    result = check_file(trace(explained), **options)
    assert result.holds, result.verdict


@pytest.mark.parametrize("case", CASES)
def test_a_minimised_trace_keeps_such_a_violation(vsync, case: str) -> None:
    """The part is declared incomplete, which must not excuse more than the losses of the whole trace did."""
    wrong, _, guarantee, _ = CASES[case]
    assert vsync("explain", trace(f"{wrong} | z y1"), "--allow", "gaps", "--minimise", "-o", "small.jsonl") == 1
    assert guarantee in violated(check_file("small.jsonl"))
    assert vsync("show", trace(wrong), "-o", "page.html") == 1


def test_the_log_of_a_killed_node_does_not_excuse_its_own_delivery() -> None:
    result = check_file(trace("a 1:ab b1 | b 1:ab b1", marks_end=True))
    assert violated(result) == [PHANTOM]
    assert "no lost multicast would make the deliveries of 1 of the messages correct" in " ".join(result.notes)


def test_a_message_that_names_no_group_may_be_multicast_in_any_view() -> None:
    """It may be to a list. But even that comes before the sender's own delivery."""
    assert check_file(trace("a 1:ab b1 2:ab 3:ab | b 1:ab 2:ab", group=None)).accepted
    assert violated(check_file(trace("a 1:ab b1 | b 1:ab b1", group=None), **ANY_LOSS)) == [PHANTOM]


def test_a_multicast_that_may_wait_can_be_in_an_earlier_view() -> None:
    logs = "a 5:ab 6:ab b1 | b 6:ab b1"
    assert check_file(trace(logs, profile="same-view"), **LATE).holds


def test_a_view_that_is_only_restated_may_lack_its_first_lines(any_length) -> None:
    """The line of view 6 may stand after the multicast, and after b's delivery. But view 7 is whole."""
    header = {"incomplete": True, "configuration": {RESTATES: True}}
    assert check_file(trace("a 6:ab b1 7:ab | b 6:ab b1 7:ab", **header)).holds
    assert check_file(trace("a 5:ab 6:ab !a1 a1 7:ab | b a1 6:ab 7:ab", **header)).holds
    assert violated(check_file(trace("a 6:ab 7:ab b1 | b 6:ab 7:ab b1", **header))) == [PHANTOM]


def test_a_loss_that_a_log_does_not_show_counts_beside_one_that_is_allowed() -> None:
    """The log of b begins late, and its multicast is in its end, which nothing shows to be whole."""
    assert check_file(trace("a 5:ab b1 | b 5:ab"), **LATE).holds
    assert violated(check_file(trace("a 5:ab b1 | b 5:ab x"), **LATE)) == [PHANTOM]


def test_receivers_that_name_different_senders_are_not_excused() -> None:
    path = Path(trace("a 1:abcd c1 | b 1:abcd c1"))
    assert check_file(path, **ANY_LOSS).holds
    path.write_text(path.read_text().replace('"sender": "c"', '"sender": "d"', 1))
    assert violated(check_file(path, **ANY_LOSS)) == [PHANTOM]


@pytest.mark.parametrize(
    ("name", "guarantee"),
    [("answer_without_the_question", "ReliableCausal"), ("delivers_before_its_first_view", "InitialViewEvent")],
)
def test_a_bad_trace_that_no_lost_line_explains_is_violated_if_it_is_called_incomplete(name, guarantee) -> None:
    (path,) = traces_directory().glob(f"bad/*/{name}.jsonl")
    header, _, events = path.read_text(encoding="utf-8").partition("\n")
    Path("t.jsonl").write_text(f"{json.dumps(json.loads(header) | {'incomplete': True})}\n{events}")
    assert violated(check_file("t.jsonl")) == [guarantee]


def node_log(name: str, site: str, *events: dict, run: str = "r", address: str | None = None) -> None:
    """Write the whole log of a vsync node into the folder `logs`."""
    configuration = {"site": site} | ({"node": address} if address else {})
    header = {"source": "vsync node", "run": run, "marks_end": True, "configuration": configuration}
    process = f"{site}.1"
    install = {"event": "install", "group": "g", "view": {"id": 1, "members": [process]}}
    own = [install, {"event": "multicast", "group": "g", "message": "own"}, *events, {"event": "crash"}]
    lines = [{"format": "vsync-trace", "version": 1, **header}, *(event | {"process": process} for event in own)]
    lines.append({"event": "mark", "label": "end of log", "process": site})
    Path("logs").mkdir(exist_ok=True)
    Path("logs", name).write_text("".join(json.dumps(line) + "\n" for line in lines))


def test_the_node_of_a_sender_can_be_a_missing_log() -> None:
    """But a node whose log is there has no other process than those that it shows."""
    node_log("n1.jsonl", "1.1", {"event": "deliver", "message": "request", "sender": "4.3.1"})
    assert check_file("logs").verdict == "undecided: there is no log of 4.3.1; --allow missing-logs accepts that"
    assert check_file("logs", allow=["missing-logs"]).holds
    assert check_file("logs", without=[PHANTOM]).holds
    node_log("n1.jsonl", "1.1", {"event": "deliver", "message": "request", "sender": "1.1.7"})
    assert violated(check_file("logs", allow=["missing-logs"])) == [PHANTOM]


def test_a_simulator_has_the_log_of_every_sender() -> None:
    assert violated(check_file(trace("a 1:a z1", group=None, source="vsync simulate"), **LATE)) == [PHANTOM]


def test_clusters_in_one_folder_that_have_no_node_in_common_are_undecided() -> None:
    """Successive runs of one cluster hold, and so do logs that do not say which node has written them."""
    node_log("one.jsonl", "1.1", run="first", address="host1:7000")
    node_log("two.jsonl", "1.1", run="second", address="host2:7000")
    assert check_file("logs").verdict.startswith("undecided: another cluster in this folder has none of its nodes")
    assert check_file("logs/one.jsonl").holds
    for address in ("host1:7000", None):
        node_log("two.jsonl", "1.1", run="second", address=address)
        assert check_file("logs").holds


def test_the_headline_for_logs_without_their_oldest_parts_names_the_loss_and_the_option() -> None:
    """A list of the guarantees would read like as many bugs."""
    result = check_file(trace("a 5:ab !a1 a1 b1 6:ab x | b a1 b1 6:ab x"))
    assert len(result.conflicts) > 1
    assert result.verdict == (
        "undecided: correct only if the logs of a and b are cut at the start; --allow gaps accepts that"
    )
    assert check_file("t.jsonl", **LATE).holds
