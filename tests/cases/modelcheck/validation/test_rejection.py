"""A rejection says which site did what, and what the specification has instead. The condition and the method follow."""

from __future__ import annotations

import json
import pkgutil
import re
from pathlib import Path
from typing import Any

import pytest

from cases.modelcheck.validation import test_boundary, test_contents
from vsync.actions import ACTIONS
from vsync.check.narration import Names
from vsync.files.locate import module_folders, spec_file, traces_directory
from vsync.modelcheck.tla.tla_source import modules_used
from vsync.modelcheck.tlc.facts import Obstacle, Term
from vsync.modelcheck.validation import protocol
from vsync.modelcheck.validation.agreement import check_by_spec
from vsync.modelcheck.validation.condition_words import ConditionTeller
from vsync.modelcheck.validation.methods import OTHER_METHODS, SENT_BY, methods_of
from vsync.modelcheck.validation.protocol import check_protocol_with_tlc
from vsync.modelcheck.validation.recorded.writing import Steps
from vsync.modelcheck.validation.run_names import RunNames
from vsync.modelcheck.validation.step_values import StepValues
from vsync.modelcheck.validation.step_words import actor_of, senders_of_packets, step_sentence
from vsync.protocols.flush import FlushMachine
from vsync.sim.scenario import bundled_scenarios, read_scenario
from vsync.sim.scenario_runner import run_scenario

FORBIDDEN = traces_directory() / "forbidden"


def lines_of(path: Path) -> list[dict[str, Any]]:
    return [json.loads(line) for line in path.read_text(encoding="utf-8").splitlines()[1:]]


@pytest.mark.long
@pytest.mark.java
def test_an_edit_of_the_specification_is_explained_at_its_line(vsync: Any, tmp_path: Path) -> None:
    """The trace is correct for the code. The command shows the new guard, and the method that lacks it."""
    text = spec_file("Groups.tla").read_text(encoding="utf-8")
    before, guard, after = text.partition("/\\ Decides(s, g)\n")
    (tmp_path / "Groups.tla").write_text(f"{before}{guard}        /\\ applied[s] > 99\n{after}", encoding="utf-8")
    trace = traces_directory() / "good/system/flush_ends_before_a_welcome.jsonl"
    assert vsync("check", "--spec", trace, "--spec-directory", tmp_path / "none") == 2
    assert vsync("check", "--spec", trace, "--spec-directory", tmp_path) == 1
    said, line = " ".join(vsync.out.split()), len(before.splitlines()) + 1
    assert f"Groups!Verify (Groups.tla, line {line}): applied[s] > 99 applied[s] is 2 s is 1.1 " in said
    assert "The specification allows that only if `applied[1.1]` is greater than 99. But it is 2." in said
    assert "Python: vsync.protocols.groups.actions.GroupsActions.verify" in said


@pytest.mark.java
@pytest.mark.long
def test_a_variable_is_shown_with_both_its_values() -> None:
    """Each value is attributed to the side that has it."""
    (result,) = check_protocol_with_tlc([lines_of(FORBIDDEN / "flush/keeps_what_is_stable.jsonl")], explain=True)
    assert result.explanation[1].endswith("afterwards: the specification has m1, which the trace lacks.")
    assert result.explanation[-3:-1] == ("  the specification has {m1}", "  the trace has {}")
    assert result.explanation[-1] == "Python: vsync.protocols.flush.FlushMachine.forward"


@pytest.mark.java
@pytest.mark.long
def test_every_forbidden_trace_is_explained() -> None:
    """By a condition of the recorded step, and not of another action that is disabled too."""
    paths = sorted(FORBIDDEN.rglob("*.jsonl"))
    results = check_protocol_with_tlc(map(lines_of, paths), explain=True)
    told = {path.stem: result for path, result in zip(paths, results, strict=True)}
    for name, result in told.items():
        assert result.explanation[0].startswith("According to the trace, "), name
        assert result.explanation[1].startswith(("The specification allows", "It may take", "But its")), name
        assert result.rejection.details[0].startswith(("This is false", "The variable", "The recipients")), name
        assert result.explanation[-1].startswith("Python: "), name
        assert not re.search(r"\d{6}", " ".join(result.rejection.sentences)), name
    assert "Flush!Confirm > Flush!HasFlushes" in told["confirms_too_early"].rejection.details[0]
    assert told["delivers_some_of_it"].rejection.details[1].strip() == "m.ids = e.ids"
    assert "the trace has <<m3>>, where the specification has <<m3, m5, m4>>" in told["delivers_some_of_it"].told()[2]
    assert "only if 3.1 is in `linked[1.1]`. But `linked[1.1]` is {3.2}." in told["listens_to_the_old"].told()[2]


@pytest.mark.java
@pytest.mark.long
def test_an_early_abcast_of_a_site_is_explained_by_its_order() -> None:
    """And not by the rule for the deliveries at the end of an epoch, which does not allow it either."""
    lines = test_contents.lines_of()
    delivery = next(line for line in lines if line.get("action") == "Abcast!DeliverInOrder")
    order = next(place for place, line in enumerate(lines) if line.get("action") == "Abcast!Order")
    (result,) = check_protocol_with_tlc([[*lines[:order], delivery]], explain=True)
    assert "Abcast!DeliverInOrder" in result.rejection.details[0]
    assert "ReadyInOrder" in result.rejection.details[1]


@pytest.mark.long
@pytest.mark.java
def test_a_scenario_tells_a_rejection_as_a_check_of_its_trace_does(vsync: Any, tmp_path: Path, monkeypatch) -> None:
    """With the names of the scenario, the line of the trace, the condition and the method."""
    monkeypatch.setattr(FlushMachine, "has_readies", FlushMachine.has_flushes)
    trace = tmp_path / "run.jsonl"
    assert vsync("scenario", "handover", "--spec", "-o", trace) == 1
    of_scenario = "".join(vsync.out.split())
    (result,) = check_by_spec([trace], cores=1)
    headline, did, instead, *_, method = report = result.told(str(trace))
    assert "".join("".join(report).split()) in of_scenario
    assert headline == f"the specification does not allow the step at {trace}:{result.protocol.line}"
    assert re.match(r"According to the trace, (alpha|beta) installs the next view", did)
    assert re.match(
        r"The specification allows that only if <<(alpha|beta), 2>> is in `readies\[(alpha|beta)\]`", instead
    )
    assert method.startswith("Python: vsync.protocols.gbcast.")


@pytest.mark.long
@pytest.mark.java
def test_a_wrong_packet_is_traced_to_the_step_that_sent_it() -> None:
    """The mistake may be in either method. The lines are those of the logs from which the trace is merged."""
    run = test_contents.lines_of()
    order = next(line for line in run if line.get("action") == "Abcast!Order")
    wrong = with_line(run, changed(number=99), action="Abcast!ReceiveOrder")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(protocol, "WRITERS", (protocol.TRACE_SYSTEM,))
        (result,) = check_protocol_with_tlc([wrong], explain=True)
    headline, _, instead, sender, *_, method = result.told("merged", {"a.log": 1, "b.log": result.line})
    assert headline == "the specification does not allow the step at b.log:1"
    assert instead == (
        f"But its `number` is wrong: the trace has 99, where the specification has {order['variables']['clock']}."
    )
    assert f"was sent at a.log:{run.index(order) + 2}: 2.1 gives the message " in sender
    assert method == "Python: vsync.protocols.abcast.AbcastMachine.order (sends the packet)"


def test_the_sender_of_a_packet_is_found_by_counting() -> None:
    """In the correct sample traces, it is always a step that sends packets of that kind."""
    counted = {action for action in SENT_BY if not action.startswith(("SiteViews!", "StateTransfer!"))}
    found = set()
    for lines in map(lines_of, (traces_directory() / "good").rglob("*.jsonl")):
        for index, line in enumerate(lines):
            if line.get("action") in counted and (senders := senders_of_packets(lines, index)) is not None:
                found.add((line["action"], lines[senders[0]]["action"]))
    assert found == {(action, sender) for action in counted for sender in SENT_BY[action]}


def test_each_action_that_receives_a_packet_has_its_senders() -> None:
    """A report on a missing packet names their methods."""
    assert all(methods_of(name) for action, senders in SENT_BY.items() for name in (action, *senders))
    modules = {action.partition("!")[0] for action in SENT_BY}
    receiving = {name for name in ACTIONS if name.startswith(tuple(f"{module}!Receive" for module in modules))}
    assert receiving <= SENT_BY.keys()


def reports(runs: list[Any]) -> list[list[str]]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(protocol, "WRITERS", (protocol.TRACE_SYSTEM, protocol.TRACE_STATE_TRANSFER))
        return [result.told() for result in check_protocol_with_tlc(runs, explain=True)]


@pytest.mark.long
@pytest.mark.java
def test_wrong_recipients_are_named_and_no_other_cause() -> None:
    """The step does send, and no earlier one is missing."""
    run = test_contents.lines_of()
    cases = [
        ("Abcast!Order", [], "it must go to 1.1"),
        ("Abcast!Propose", ["2.1", "2.1"], "it must go to 2.1 once, and not twice"),
        ("Abcast!ReceiveOrder", ["2.1"], "it must not go to 2.1"),
        ("StateTransfer!Ask", [], "it must go to 1.1"),
    ]
    runs = [with_line(run, lambda line, to=to: [line | {"recipients": to}], action=name) for name, to, _ in cases]
    for (_, _, instead, details, *_), (_, _, clause) in zip(reports(runs), cases, strict=True):
        assert instead == f"It may take such a step, but what it sends has the wrong recipients: {clause}."
        assert details.startswith("The recipients of the step differ")


def without_sending(run: list[Any], sending: str, receiving: str) -> list[Any]:
    """The run up to the first step of one action, and then the first of another, which takes its packet."""
    at = next(at for at, line in enumerate(run) if line.get("action") == sending)
    sender = actor_of(run[at])
    takers = (line for line in run[at:] if line.get("action") == receiving)
    return [*run[:at], next(line for line in takers if line["arguments"].get("q", sender) == sender)]


@pytest.mark.long
@pytest.mark.java
def test_a_missing_packet_names_its_sender_too() -> None:
    """TLC stops at the receiver, which may be innocent. But one that takes a packet twice is not."""
    run = test_contents.lines_of()
    order, ask, block, repeated = reports(
        [
            without_sending(run, "Abcast!Order", "Abcast!ReceiveOrder"),
            with_line(run, lost, action="StateTransfer!Ask"),
            without_sending(run, "StateTransfer!SendBlock", "StateTransfer!ReceiveBlock"),
            with_line(run, twice, action="Abcast!ReceiveOrder"),
        ]
    )
    assert order[0].endswith(", which lacks a packet from 2.1")
    assert order[2].endswith("only if such a packet is on its way from 2.1 to 1.1. But no packet is.")
    assert "The mistake may be at 2.1, if it has left out the step that sends the packet." in order
    assert order[-1] == "Python: vsync.protocols.abcast.AbcastMachine.order (sends such a packet)"
    assert ask[0].endswith(", which lacks a packet from 2.1.1")
    assert ask[-1] == "Python: vsync.protocols.state_transfer.joiner.Joiner.ask (sends such a packet)"
    assert "lacks a packet from" not in block[0], "that step does not record its sender"
    assert block[2].endswith("only if such a packet is on its way to 2.1.1. But no packet is.")
    assert block[-1].endswith("send_block (sends such a packet)")
    assert "has already taken the same step" in repeated[3]
    assert not re.search("lacks a packet|The mistake may be|sends such", "".join(repeated))


@pytest.mark.long
@pytest.mark.java
def test_a_packet_of_another_type_names_the_senders_of_both() -> None:
    """Either the sender has left out a step, or the receiver has skipped a packet."""
    run = [*run_scenario(read_scenario(bundled_scenarios()["flush/handover"])).lines]
    (report,) = reports([without_sending(run, "Flush!Confirm", "Flush!ReceiveReady")])
    assert report[2].endswith("from 2.1 to 1.1. But the next packet has the type flush, and not ready.")
    assert report[-2:] == [
        "Python: vsync.protocols.flush.FlushMachine.confirm (sends such a packet)",
        "Python: vsync.protocols.flush.FlushMachine.forward (sends the next packet)",
    ]


def test_the_sentence_on_a_step_names_who_takes_it_and_no_parameter() -> None:
    """For a step of each action in the sample traces."""
    steps = {
        line["action"]: line
        for path in (traces_directory() / "good").rglob("*.jsonl")
        for line in lines_of(path)
        if "action" in line
    }
    assert len(steps) > 90
    modules = {}
    for module in {action.partition("!")[0] for action in steps}:
        modules |= modules_used(spec_file(f"{module}.tla"), module_folders())
    for line in steps.values():
        sentence = step_sentence(line, modules)
        assert (line.get("process") or line["site"]) in sentence, sentence
        assert not re.search(r"`|(?<![\w:'])[b-zB-Z](?![\w:])", sentence), sentence


def test_a_name_keeps_its_address_only_if_that_tells_two_things_apart() -> None:
    """A message of a site is called by what it carries, and a network address by its node."""
    names = RunNames(Names({"2.1.1:7": "m1"}, by_node=True), {"2.1:21": "2.1.1:7", "10.0.0.2:7001": "n2"})
    texts = ["2.1 sends 2.1:21 and 2.1:22 for 2.1.1.", "10.0.0.2:7001 has {3.1, 3.2}, and not 10.0.0.9:7001"]
    assert names.substituted(texts) == [
        "n2 sends m1 and n2:22 for n2.",
        "n2 has {n3 (3.1), n3 (3.2)}, and not 10.0.0.9:7001",
    ]


def test_a_release_in_a_comment_is_not_taken_for_a_process() -> None:
    """The legend quotes comments of the specification."""
    comment = "Steps from before 0.7.0 have no recipients."
    assert RunNames(Names(by_node=True), {}).substituted([comment]) == [comment]


@pytest.mark.parametrize(
    ("operator", "left", "right", "expected"),
    [
        ("/=", ("stable", "{}"), ("{}", "{}"), "`stable` is not empty. But it is empty."),
        ("=", ("stable", "{3}"), ("{}", "{}"), "`stable` is empty. But it is {3}."),
        ("/=", ("c.by", "{3}"), ("p", "{3}"), "`c.by` is not {3}. But it is {3}."),
        ("\\subseteq", ("Q", "{3}"), ("asked", "{4}"), "{3} is a part of `asked`. But `asked` is {4}."),
    ],
)
def test_a_condition_on_parameters_keeps_a_name(operator: str, left: Any, right: Any, expected: str) -> None:
    """With values on both sides, it would read "only if n1 is not n1"."""
    operands = [Term(text=text, value=value) for text, value in (left, right)]
    names = {each.text: each.value for each in operands if each.text != each.value}
    place = {"module": "Groups", "line": 1, "text": "", "within": [], "variable": ""}
    obstacle = Obstacle(**place, sides=[], terms=[], operator=operator, operands=operands, names=names)
    teller = ConditionTeller({}, StepValues(Steps(prologue="", steps=[])), "Groups!Create", ())
    assert teller.sentences([obstacle]) == [f"The specification allows that only if {expected}"]


def test_a_site_that_writes_a_mark_is_not_counted_as_a_process(vsync: Any, tmp_path: Path) -> None:
    """A node notes that it counts on the witness of a stopped one."""
    lines = [
        {"format": "vsync-trace", "version": 1, "source": "vsync node"},
        {"event": "install", "process": "1.1.1", "group": "g1.1.1", "view": {"id": 1, "members": ["1.1.1"]}},
        {"event": "mark", "process": "1.1", "label": "counts on witnesses", "sites": ["2.1"]},
    ]
    (tmp_path / "n1.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    vsync("check", tmp_path / "n1.jsonl")
    assert "(2 events, 1 process)" in " ".join(vsync.out.split())


def with_line(lines: list[Any], change: Any, **fields: Any) -> list[Any]:
    """The run with the lines that `change` returns in place of the first that has these fields or arguments."""
    at = next(at for at, line in enumerate(lines) if fields.items() <= (line | line.get("arguments", {})).items())
    return [*lines[:at], *change(lines[at]), *lines[at + 1 :]]


def lost(line: Any) -> list[Any]:
    return []


def twice(line: Any) -> list[Any]:
    return [line, line]


def changed(**new: Any) -> Any:
    return lambda line: [line | ({"arguments": line["arguments"] | new} if "action" in line else new)]


def sentences(runs: list[Any], writer: Any) -> list[str]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(protocol, "WRITERS", (writer,))  # the others would accept, and take their time
        return [result.rejection.sentences[0] for result in check_protocol_with_tlc(runs, explain=True)]


@pytest.mark.long
@pytest.mark.java
def test_wrong_contents_are_explained_in_words() -> None:
    """The sentence names the process, what it gets, and what has happened to that."""
    run, calls = test_contents.lines_of(), test_contents.lines_of(test_contents.question)
    hand = {"action": "TraceContents!Hand", "process": "1.1.1"}
    runs = [
        with_line(run, changed(digest="0"), event="deliver", process="1.1.1"),
        with_line(run, changed(digest="0"), **hand, kind="abcast"),
        with_line(run, changed(kind="gbcast"), **hand, kind="abcast"),
        with_line(run, twice, **hand, kind="abcast"),
        with_line(run, lambda line: [line | {"action": "TraceContents!CatchUp"}], **hand, key="limit"),
        with_line(run, lost, **hand, kind="abcast"),
        with_line(run, changed(value=""), **hand, key="limit"),
        with_line(run, changed(configuration="0"), **hand),
        with_line(run, changed(digest="0"), action="TraceContents!LoadState"),
        with_line(run, changed(borders="0"), action="TraceContents!LoadState"),
        with_line(calls, twice, label="gets a reply"),
        with_line(calls, changed(digest="0"), label="gets a reply"),
        with_line(calls, lost, action="TraceContents!CallReply"),
        with_line(calls, lambda line: [*changed(digest="0")(line), line], action="TraceContents!CallReply"),
    ]
    assert sentences(runs, protocol.TRACE_CONTENTS) == [
        "1.1.1 gets message 2.1.1:1, but it was changed on the way.",
        "1.1.1 gets message 2.1.1:1, but it was changed on the way.",
        "1.1.1 gets a message (gbcast of 2.1.1 to g1.1.1) in place of message 2.1.1:1.",
        "1.1.1 gets message 2.1.1:1 again, or after a later event.",
        "1.1.1 never gets the setting 'limit' of g1.1.1: its node has dropped it.",
        "1.1.1 gets message 2.1.1:2, but has skipped message 2.1.1:1.",
        "1.1.1 gets the setting 'limit' of g1.1.1, but it was changed on the way.",
        "1.1.1 joins with another configuration than the group has in view 1 of g1.1.1.",
        "2.1.1 gets the state of g1.1.1 with other bytes than its donor has saved.",
        "2.1.1 gets the state of g1.1.1 split into other chunks than its donor has saved.",
        "1.1.2 gets direct reply 1 of 1.1.1 again, or after a later one.",
        "1.1.2 gets direct reply 1 of 1.1.1, but it was changed on the way.",
        "1.1.2 gets a direct reply of 1.1.1, but that is not due: it comes twice or too early, or was never sent.",
        "1.1.2 gets direct reply 2 of 1.1.1, but has skipped direct reply 1 of 1.1.1.",
    ]


@pytest.mark.java
@pytest.mark.long
def test_wrong_events_of_a_site_are_explained_in_words() -> None:
    """So is a multicast that differs from the call."""
    run = test_boundary.mixed_calls()
    runs = [
        with_line(run, lost, event="deliver"),
        with_line(run, twice, event="deliver"),
        with_line(run, changed(message="1.1.1:2"), event="deliver"),
        with_line(run, lost, event="multicast"),
        with_line(run, lost, event="leave"),
        test_boundary.with_call(run, kind="uniform"),
        test_boundary.with_call(run, payload="other"),
    ]
    assert sentences(runs, protocol.TRACE_SYSTEM) == [
        "1.1.1 gets the event that 1.1.1:2 is sent as abcast to g1.1.1, but has skipped message 1.1.1:1.",
        "1.1.1 gets message 1.1.1:1, but that is not due: it comes twice or too early, or was never sent.",
        "1.1.1 gets message 1.1.1:2 in place of message 1.1.1:1.",
        "1.1.1 does not get the event that 1.1.1:1 is sent as abcast to g1.1.1, which is due by this line.",
        "2.1.1 does not get the end of its membership of g1.1.1, which is due by this line.",
        "The site sends message 1.1.1:1 as abcast to g1.1.1, but the process has asked for uniform to g1.1.1.",
        "The site sends message 1.1.1:1 with another body than the process has given it.",
    ]


def test_the_methods_that_explanations_name_exist() -> None:
    """So do the definitions for which they stand."""
    for name, methods in OTHER_METHODS.items():
        module, definition = name.split("!")
        assert f"\n{definition}" in spec_file(f"{module}.tla").read_text(encoding="utf-8")
        assert all(callable(pkgutil.resolve_name(method)) for method in methods)
