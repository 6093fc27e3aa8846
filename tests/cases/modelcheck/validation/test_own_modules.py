"""`vsync check --spec --spec-directory` validates steps against a trace module that the user has written."""

import codecs
import gzip
import json
from pathlib import Path

import pytest

from support.command_line import unwrapped
from support.effort import one_in
from support.pages import DOCS, Page
from vsync.files.locate import spec_file
from vsync.modelcheck.catalog.unread import unlisted_configurations, unused_modules
from vsync.modelcheck.evaluator import client, messages
from vsync.modelcheck.validation.own import validator
from vsync.traces.format import PROTOCOLS

PAGE = {block.title: block.text for block in Page(DOCS / "reference/trace-modules.md").blocks if block.title}
TWO = {"participants": {"#set": ["a", "b"]}}
AWKWARD = [
    "a, b", "a,b", "a  b", " a ", "", "a :)", "(* a", "\\* a", '"', 'a" ]  "b', "\\", "\\n", "\n", "\t\r\f", "\\u0041",
    "<<1>>", "[a |-> 1],", "@@", "====", "---- MODULE A ----", "--algorithm a", "#0#", "$0$", "Vsync_Value_Null",
    "TRUE", "IF", "é", "日本", "😀", "\x00", "\x0b\x1c\x85\u2028", "a " * 100,
]  # fmt: skip


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("spec").mkdir()


def commit(*replacements):
    """Write the modules of the manual's example, with some text replaced."""
    for title, text in PAGE.items():
        for old, new in replacements:
            text = text.replace(old, new)
        if title.startswith("commit/"):
            Path("spec", Path(title).name).write_text(text)


def module(body, configuration="INIT Init", relation="TRUE"):
    """Write a trace module. Without a `relation`, its configuration names none."""
    if relation:
        body, configuration = f"{body}\nAllowed == {relation}", f"{configuration}\nNEXT Allowed"
    Path("spec/TraceMine.tla").write_text(f"---- MODULE TraceMine ----\n{body}\n====\n", encoding="utf-8")
    Path("spec/TraceMine.cfg").write_text(configuration)


def log(name, *lines, constants=TWO):
    header = {"format": "vsync-trace", "version": 1, "protocols": PROTOCOLS, "constants": constants}
    Path(name).write_text("".join(json.dumps(line) + "\n" for line in (header, *lines)))
    return name


def step(action, process=None, variables=None, **arguments):
    return {"action": action, "process": process, "arguments": arguments, "variables": variables}


def check(vsync, *words):
    return vsync("check", "--spec", "--spec-directory", "spec", *words)


def by_file(vsync):
    return {each["file"]: each for each in vsync.json["files"]}


@pytest.mark.long
@pytest.mark.java
def test_each_of_many_files_gets_its_own_verdict(vsync):
    """They share a JVM, also with other constants, and one that cannot be checked does not affect the others."""
    commit()
    prepare = step("Prepare", "a")
    files = [
        log("unknown.jsonl", prepare, step("Perpare", "b")),
        log("good.jsonl", prepare, step("Decide", outcome="aborted"), step("Learn", "a", {"state": "aborted"})),
        log("twice.jsonl", prepare, prepare),
        log("differs.jsonl", prepare, step("Decide", variables={"votes": {"#set": []}}, outcome="aborted")),
        log("lacks.jsonl", prepare, prepare | {"process": "b"}, step("Decide")),
        log("uncompared.jsonl", step("Prepare", "a", {"stat": "prepared"})),
        log("array.jsonl", step("Decide", variables={"votes": []}, outcome="aborted")),
        log("three.jsonl", step("Prepare", "c"), constants={"participants": {"#set": ["a", "b", "c"]}}),
        log("bare.jsonl", prepare, constants=None),
    ]
    assert check(vsync, "--json", *files) == 1
    found = by_file(vsync)
    assert found["good.jsonl"]["verdict"] == found["three.jsonl"]["verdict"] == "holds"
    assert found["good.jsonl"]["spec"]["actions"] == {"Prepare": 1, "Decide": 1, "Learn": 1}
    assert found["good.jsonl"]["spec"]["variables"] == {"state": 1}
    assert found["twice.jsonl"]["verdict"] == found["differs.jsonl"]["verdict"] == "violated"
    assert found["twice.jsonl"]["spec"]["rejected"]["line"] == 3
    assert found["twice.jsonl"]["spec"]["rejected"]["explanation"][:4] == [
        "According to the trace, a takes the step Prepare.",
        "This is false in Commit!Prepare (Commit.tla, line 8):",
        '    state[p] = "working"',
        '  state[p] is "prepared", since line 2',
    ]
    assert found["differs.jsonl"]["spec"]["rejected"]["explanation"][1:] == [
        "The variable votes differs after the step:",
        '  the specification has {"a"}',
        "  the trace has {}",
    ]
    errors = {name: each["error"] for name, each in found.items()}
    assert errors["unknown.jsonl"].startswith("unknown.jsonl:3: TLC cannot evaluate the step Perpare.")
    assert 'Its nearest strings are "Prepare", ' in errors["unknown.jsonl"]
    assert errors["lacks.jsonl"].startswith("lacks.jsonl:4: TLC cannot evaluate the step Decide: ")
    assert "(TraceCommit.tla, line 8)" in errors["lacks.jsonl"]
    assert errors["uncompared.jsonl"].startswith('uncompared.jsonl:2: the step Prepare records the variable "stat"')
    assert errors["uncompared.jsonl"].endswith('Did you mean "state"?')
    assert errors["array.jsonl"].startswith("array.jsonl:2: TLC cannot compare")
    assert "#set" in errors["array.jsonl"]
    assert "#map" in errors["array.jsonl"]
    assert errors["bare.jsonl"].startswith("bare.jsonl:1: TLC cannot compute Participants")
    assert not any("Vsync" in (error or "") or "java" in (error or "") for error in errors.values())


LAMP = r"""EXTENDS Naturals
VARIABLE colour
Init == colour = "red"
Show(c) == colour' = c
Step(e) == IF e.action = "Stuck" THEN colour = "blue" /\ UNCHANGED colour ELSE Show(e.action)
Unrecorded(e) == e.action = "Stuck" /\ "flickers" \in DOMAIN e.arguments /\ Show("blue")
"""
LAMP_NEXT = r"""\E c \in {"red", "green"} : Show(c)"""


def lamp_verdicts(vsync):
    """Check five logs. Return the exit code or the error of each, by its name."""
    logs = {
        "right": [step("green"), step("red")],
        "idle": [step("red")],
        "typo": [step("green"), step("gren"), step("red")],
        "stuck": [step("gren"), step("Stuck")],
        "unrecorded": [step("Stuck", flickers=True)],
    }
    check(vsync, "--json", *(log(f"{name}.jsonl", *steps) for name, steps in logs.items()))
    return {Path(name).stem: each["error"] or each["verdict"] for name, each in by_file(vsync).items()}


@pytest.mark.java
def test_a_step_that_the_named_relation_forbids_is_violated(vsync):
    """So is an unrecorded one. An action that cannot be evaluated does not hide a later one that fits."""
    module(LAMP, relation=rf"""(colour' = "green" /\ <<>>[1]) \/ {LAMP_NEXT}""")
    verdicts = lamp_verdicts(vsync)
    assert verdicts["right"] == verdicts["idle"] == "holds"
    assert verdicts["typo"] == verdicts["stuck"] == verdicts["unrecorded"] == "violated"
    rejected = by_file(vsync)["typo.jsonl"]["spec"]["rejected"]
    assert rejected["line"] == 3
    assert rejected["explanation"][1:5] == [
        "Step allows it, but the next-state relation Allowed does not.",
        "It changes colour:",
        '  before, it has "green"',
        '  afterwards, it has "gren"',
    ]


@pytest.mark.java
@pytest.mark.parametrize(
    ("definition", "words"),
    one_in(
        3,
        [
            (f"Next == {LAMP_NEXT}", "add the line `NEXT Next` to TraceMine.cfg"),
            (rf"Next == ({LAMP_NEXT}) \/ <<>>[1]", "TLC cannot evaluate Next for the step"),
            ("", "there is no Next to check the step"),
        ],
    ),
)
def test_without_a_named_relation_a_doubtful_step_is_undecided(vsync, definition, words):
    """A step that changes nothing needs no relation, and a later line can still be rejected."""
    module(LAMP + definition, relation=None)
    verdicts = lamp_verdicts(vsync)
    assert verdicts["idle"] == "holds"
    assert (verdicts["right"] == "holds") == bool(definition)
    assert verdicts["typo"].startswith(f"typo.jsonl:{3 if definition else 2}: ")
    assert words in verdicts["typo"]
    assert words in verdicts["unrecorded"]
    assert verdicts["stuck"] == "violated"


@pytest.mark.long
@pytest.mark.java
def test_the_age_of_an_element_does_not_decide_whether_it_is_a_witness(vsync):
    """New ones are tried first, but only while they are in the set. 0 has no value, and hides no other."""
    module(
        r"""EXTENDS Naturals
VARIABLES offers, taken
Init == offers = {0, 1, 2, 3} /\ taken = 0
Offer(some) == offers' = some /\ UNCHANGED taken
Take(n) == taken' = n /\ UNCHANGED offers
Step(e) == IF e.action = "Offer" THEN Offer(e.arguments.some) ELSE Take(e.arguments.n)""",
        relation=r"Offer({1, 2}) \/ \E n \in offers : 6 \div n > 0 /\ Take(n)",
    )
    one, two, three = (step("Take", n=n) for n in (1, 2, 3))
    again = log("again.jsonl", one, two, one, two)
    gone = log("gone.jsonl", one, step("Offer", some={"#set": [1, 2]}), three)
    check(vsync, "--json", again, gone)
    assert by_file(vsync)[again]["verdict"] == "holds"
    assert by_file(vsync)[gone]["spec"]["rejected"]["line"] == 4


@pytest.mark.long
@pytest.mark.java
def test_an_argument_is_tried_first_but_is_a_witness_only_if_it_fits(vsync):
    """TLC would stop at 0, which has no value. 101 is outside the set, and 7 is not what the step has taken."""
    module(
        r"""EXTENDS Naturals
VARIABLE taken
Init == taken = 0
Step(e) == taken' = e.arguments.n""",
        relation=r"\E n \in 0..100 : 200 \div n > 0 /\ taken' = n",
    )
    inside = log("inside.jsonl", step("Take", by="a", n=100), step("Take", m=7, n=3))
    outside = log("outside.jsonl", step("Take", m=7, n=101))
    check(vsync, "--json", inside, outside)
    assert by_file(vsync)[inside]["verdict"] == "holds"
    assert by_file(vsync)[outside]["verdict"] == "not judged"


@pytest.mark.long
@pytest.mark.java
def test_a_log_holds_if_one_of_its_alternatives_is_a_behaviour(vsync):
    """The state 2 is first reached by a step that Next forbids, and then by two that it allows."""
    Path("spec/Up.tla").write_text("---- MODULE Up ----\nEXTENDS Naturals\nVARIABLE n\nNext == n' = n + 1\n====\n")
    body = r"""EXTENDS Naturals
VARIABLE x
S == INSTANCE Up WITH n <- x
Next == S!Next
Init == x = 0
Unrecorded(e) == \E by \in 1..2 : x + by <= 3 /\ x' = x + by
Step(e) == x = 3 /\ UNCHANGED x"""
    module(body, relation=None)
    assert check(vsync, log("run.jsonl", step("Look"))) == 0


@pytest.mark.long
@pytest.mark.java
def test_a_rejection_shows_the_nearest_message_and_that_there_were_several_states(vsync):
    module(
        r"""EXTENDS Naturals
VARIABLES msgs, coin
Init == msgs = [to : {"a", "b", "c"}, round : 1..9, kind : {"ask"}] /\ coin \in BOOLEAN
Step(e) == e.arguments \in msgs /\ msgs' = msgs \ {e.arguments} /\ UNCHANGED coin"""
    )
    assert check(vsync, "--json", log("run.jsonl", step("Receive", to="b", round=7, kind="answer"))) == 1
    *_, nearest, several = by_file(vsync)["run.jsonl"]["spec"]["rejected"]["explanation"]
    assert nearest.startswith("  msgs has 27 elements, of which the nearest is [")
    assert 'to |-> "b"' in nearest
    assert "round |-> 7" in nearest
    assert several.startswith("The specification can be in 2 states here")


@pytest.mark.long
@pytest.mark.java
def test_a_step_that_takes_too_long_is_undecided_at_its_line(vsync, monkeypatch):
    monkeypatch.setattr(client, "SECONDS_MAX", 1)
    module(
        r"""EXTENDS Naturals
VARIABLE x
Init == x = 0
Step(e) == (\A a, b \in 0..e.arguments.most : a + b >= x) = TRUE /\ UNCHANGED x"""
    )
    assert check(vsync, log("run.jsonl", step("Think", most=1), step("Think", most=10**6))) == 2
    assert "run.jsonl:3: one evaluation has taken more than 1 seconds" in unwrapped(vsync.out)


@pytest.mark.long
@pytest.mark.java
def test_strings_arrive_unchanged(vsync):
    """They are stored as values and as keys, and then compared with their lengths."""
    module(
        r"""EXTENDS Sequences, TLC
CONSTANTS Nil, Token
VARIABLES table, marks
Init == table = <<>> /\ marks = <<Nil, Token>>
Step(e) ==
    /\ UNCHANGED marks
    /\ \/ e.action = "Put" /\ e.arguments.key \notin DOMAIN table /\ table' = table @@ e.arguments.pair
       \/ e.action = "Get" /\ table[e.arguments.key] = e.arguments.value /\ UNCHANGED table
    /\ e.action = "Get" => table["日本"] = "日" \o "本"
After(e) == [length |-> Len(e.arguments.key), first |-> marks'[1], kept |-> marks'[2] = Token]""",
        "INIT Init\nCONSTANTS Nil = Null  Token = token",
    )
    puts = [step("Put", key=text, pair={text: text}) for text in AWKWARD]
    after = [{"length": len(text.encode("utf-16-le")) // 2, "first": None, "kept": True} for text in AWKWARD]
    gets = [step("Get", variables=each, key=text, value=text) for text, each in zip(AWKWARD, after, strict=True)]
    wrong = log("wrong.jsonl", step("Put", key="k", pair={"k": "( a,  本😀 )"}), step("Get", key="k", value="亀"))
    assert check(vsync, "--json", log("all.jsonl", *puts, *gets), wrong) == 1
    found = by_file(vsync)
    assert found["all.jsonl"]["spec"]["actions"] == {"Put": len(AWKWARD), "Get": len(AWKWARD)}
    assert found["all.jsonl"]["spec"]["warnings"] == []
    assert (
        '  table[e.arguments.key] is "( a,  本😀 )", since line 2'
        in found["wrong.jsonl"]["spec"]["rejected"]["explanation"]
    )


@pytest.mark.long
@pytest.mark.java
def test_a_choice_among_hundreds_of_characters_keeps_each_one_possible(vsync):
    """Beyond 128, their stand-ins differ only in the upper byte."""
    module(
        r"""VARIABLE x
Init == x = ""
Step(e) == \/ e.action = "Choose" /\ x' \in e.arguments.among
           \/ e.action = "Show" /\ x = e.arguments.chosen /\ UNCHANGED x"""
    )
    *among, other = (chr(0x4E00 + number) for number in range(301))
    choose = step("Choose", among={"#set": among})
    right = log("right.jsonl", choose, step("Show", chosen=among[-1]))
    wrong = log("wrong.jsonl", choose, step("Show", chosen=other))
    assert check(vsync, right) == 0
    assert check(vsync, wrong) == 1


@pytest.mark.java
def test_json_becomes_the_values_that_the_manual_lists(vsync):
    module(
        r"""EXTENDS Integers, TLC, VsyncGiven
CONSTANT Nil
VARIABLE x
Init == x = Given.start
Step(e) == UNCHANGED x
After(e) == [
    start |-> x', process |-> e.process, yes |-> TRUE, low |-> -2147483647 - 1, whole |-> -2, nothing |-> Nil,
    sequence |-> <<1, <<>>>>, record |-> [a |-> 1, B |-> 2], set |-> {{1}, {}}, map |-> (1 :> "a" @@ 3 :> "b"),
    empty |-> [k \in {} |-> 0], pairs |-> (<<1, 2>> :> -1), tuple |-> <<1, "a">>, big |-> -7]""",
        "INIT Init\nCONSTANT Nil = Null",
    )
    values = {
        "start": [None], "process": 7, "yes": True, "low": -(2**31), "whole": -2.0, "nothing": None,
        "sequence": [1, []], "record": {"B": 2, "a": 1}, "set": {"#set": [{"#set": []}, {"#set": [1, 1]}]},
        "map": {"#map": [[3, "b"], [1, "a"]]}, "empty": {}, "pairs": {"#map": [[[1, 2], -1]]},
        "tuple": {"#tup": [1, "a"]}, "big": {"#bigint": "-7"},
    }  # fmt: skip
    assert check(vsync, "--json", log("run.jsonl", step("Any", 7, values), constants={"start": [None]})) == 0
    assert by_file(vsync)["run.jsonl"]["spec"]["variables"].keys() == values.keys()


@pytest.mark.long
@pytest.mark.java
def test_a_specification_may_use_the_names_of_our_modules_and_of_the_standard_ones(vsync):
    """Its `After`, `Unrecorded`, `Differing` and `Broken` have no meaning for vsync."""
    Path("spec/Clashing.tla").write_text(
        r"""---- MODULE Clashing ----
VARIABLES line, trace
Given == 1  Null == 2  Position == 3  Traces == 4  Telling == 5  TraceNext == 6  e == 7  name == 8  count == 9
Len(s) == "mine"
PrintT(s) == FALSE
ToString(s) == 0
a + b == <<a, b>>
Broken == {"a"}
Differing == {"a"}
After(x) == FALSE
Unrecorded == line' = "b" /\ trace' = trace
Init == line = "a" /\ trace = Len(1) + Null
Take(x) == x \in Broken /\ line = x /\ line' = "c" /\ trace' = trace /\ trace = <<"mine", 2>>
====
"""
    )
    module("EXTENDS Clashing\nG == INSTANCE VsyncGiven\nStep(entry) == Take(G!Given[entry.action])")
    constants = {"First": "a", "Second": "b"}
    files = [log(f"{name}.jsonl", step(name), constants=constants) for name in constants]
    assert check(vsync, "--json", *files) == 1
    assert by_file(vsync)["First.jsonl"]["verdict"] == "holds"
    assert r"    x \in Broken" in by_file(vsync)["Second.jsonl"]["spec"]["rejected"]["explanation"]


@pytest.mark.long
@pytest.mark.java
def test_unrecorded_steps_happen_before_the_line_that_needs_them(vsync):
    """An invariant is a conjunct of Step, and its false part is told."""
    unrecorded = 'Unrecorded(e) == e.action = "Decide" /\\ \\E p \\in Participant : Prepare(p)\n'
    invariant = 'NoAbort == \\A p \\in Participant : state[p] # "aborted"\nStep(e) == Act(e) /\\ NoAbort\'\n'
    commit(("Step(e) ==", "Act(e) =="), ("After(e) ==", f"{unrecorded}{invariant}After(e) =="))
    good = log("good.jsonl", step("Decide", outcome="committed"), step("Learn", "a"))
    assert check(vsync, "--json", good, log("bad.jsonl", step("Decide", outcome="aborted"), step("Learn", "b"))) == 1
    assert by_file(vsync)["good.jsonl"]["verdict"] == "holds"
    rejected = by_file(vsync)["bad.jsonl"]["spec"]["rejected"]
    assert rejected["line"] == 3
    assert '    state[p] # "aborted"' in rejected["explanation"]


@pytest.mark.long
@pytest.mark.java
def test_too_many_choices_are_undecided_at_their_line(vsync):
    """The limit is the same for a file that is checked with others."""
    module(
        r"""EXTENDS Naturals
VARIABLE x
Init == x = 0
Unrecorded(e) == x < e.arguments.most /\ x' = x + 1
Step(e) == x = e.arguments.x /\ x' = 0"""
    )
    first, most = step("At", x=0, most=0), messages.STATES_MAX - 1
    files = [
        log("many.jsonl", first, step("At", x=most, most=most), first),
        log("endless.jsonl", first, first, step("At", x=10**9, most=10**9), first),
        log("wrong.jsonl", step("At", x=300, most=200)),
    ]
    assert check(vsync, "--json", *files) == 1
    found = by_file(vsync)
    assert found["many.jsonl"]["verdict"] == "holds"
    assert found["endless.jsonl"]["error"].startswith("endless.jsonl:4: the log leaves too many choices")
    assert found["wrong.jsonl"]["spec"]["rejected"]["line"] == 2


@pytest.mark.long
@pytest.mark.java
def test_a_guard_with_too_many_branches_is_undecided_at_its_line(vsync):
    """All branches lead to one state, so counting states would never end the check. The remedy in the error works."""
    body = r"""EXTENDS Naturals
VARIABLE x
Init == x = 0
Guard(n) == \A q \in 1..n : \E witness \in 1..10 : x < witness
Step(e) == Guard(e.arguments.step) /\ UNCHANGED x
Unrecorded(e) == Guard(e.arguments.before) /\ UNCHANGED x"""
    few = [step("Go", step=2, before=2)] * 6
    files = [
        log("few.jsonl", *few),
        log("step.jsonl", *few, step("Go", step=30, before=0), *few),
        log("before.jsonl", step("Go", step=0, before=30)),
    ]
    module(body)
    assert check(vsync, "--json", *files) == 2
    found = by_file(vsync)
    assert found["few.jsonl"]["verdict"] == "holds"
    assert found["step.jsonl"]["error"].startswith("step.jsonl:8: the log leaves too many choices")
    assert found["before.jsonl"]["error"].startswith("before.jsonl:2: the log leaves too many choices")
    assert "(...) = TRUE" in found["step.jsonl"]["error"]
    module(body.replace("== \\A", "== (\\A").replace("< witness", "< witness) = TRUE"))
    assert check(vsync, *files) == 0


@pytest.mark.long
@pytest.mark.java
def test_a_false_condition_inside_quantifiers_has_their_values(vsync):
    """The condition does not name q, and the value of `ack` is no string or number."""
    module(
        r"""EXTENDS Naturals
VARIABLE acks
Init == acks = [a |-> {[stamp |-> 2]}, b |-> {[stamp |-> 1]}]
Passed(own, t) == \E ack \in own : ack.stamp >= t
Step(e) == (\A q \in DOMAIN acks : Passed(acks[q], 2)) = TRUE /\ UNCHANGED acks"""
    )
    assert check(vsync, "--json", log("run.jsonl", step("Deliver"))) == 1
    assert by_file(vsync)["run.jsonl"]["spec"]["rejected"]["explanation"][2:] == [
        "    ack.stamp >= t",
        "  ack.stamp is 1",
        "  t is 2",
        "In the quantifiers around it:",
        '  q is "b"',
        "  ack is [stamp |-> 1]",
    ]


@pytest.mark.long
@pytest.mark.java
def test_all_choices_are_kept_until_a_line_decides(vsync, monkeypatch):
    monkeypatch.setattr(validator, "STEPS_AT_ONCE", 2)
    module(
        r"""VARIABLE x
Init == x \in {1, 2, 3}
Step(e) == UNCHANGED x
After(e) == [x |-> x']"""
    )
    waits, two, three = [step("Wait")] * 3, step("Is", variables={"x": 2}), step("Is", variables={"x": 3})
    assert check(vsync, "--json", log("a.jsonl", *waits, three), log("b.jsonl", *waits, two, three)) == 1
    assert by_file(vsync)["a.jsonl"]["verdict"] == "holds"
    assert by_file(vsync)["b.jsonl"]["spec"]["rejected"]["line"] == 6


@pytest.mark.long
@pytest.mark.java
def test_files_as_people_save_them_give_the_same_lines(vsync):
    """Blank lines count. The modules and the log may have a byte-order mark, the line ends of Windows, and UTF-16."""
    commit()
    for path, encoding in zip(sorted(Path("spec").iterdir()), ("utf-16", "utf-8-sig", "utf-8-sig"), strict=True):
        path.write_bytes(path.read_text().replace("\n", "\r\n").encode(encoding))
    text = PAGE["early.jsonl"].replace("\n", "\r\n\r\n").replace('{"action"', '{"time": 0.5, "action"').rstrip()
    Path("logs").mkdir()
    Path("logs/a.jsonl").write_bytes(codecs.BOM_UTF8 + text.encode())
    Path("logs/b.jsonl.gz").write_bytes(gzip.compress(text.encode("utf-16")))
    Path("logs/both.jsonl").write_text(PAGE["run.jsonl"] + PAGE["early.jsonl"])
    Path("logs/cut.jsonl").write_text(PAGE["run.jsonl"][:-10])
    assert check(vsync, "--json", "logs") == 1
    *rejected, good, second, cut = vsync.json["files"]
    assert [each["spec"]["rejected"]["line"] for each in (*rejected, second)] == [5, 5, 8]
    assert "    votes = Participant" in rejected[0]["spec"]["rejected"]["explanation"]
    assert good["verdict"] == "holds"
    assert cut["verdict"] == "not judged"


@pytest.mark.java
def test_accepted_steps_do_not_excuse_a_violated_guarantee(vsync):
    commit()
    install = {"event": "install", "process": "a", "view": {"id": 1, "members": ["a"]}}
    multicast, deliver = ({"event": kind, "process": "a", "message": "m"} for kind in ("multicast", "deliver"))
    assert check(vsync, log("run.jsonl", install, multicast, step("Prepare", "a"), deliver, deliver)) == 1
    assert "violated: NoDuplication" in vsync.out
    assert "TraceCommit accepts 1 step: Prepare 1." in vsync.out


@pytest.mark.long
@pytest.mark.java
@pytest.mark.parametrize(
    ("old", "new", "words"),
    [
        ('/\\ decision = "none"\n\n', "/\\ FALSE\n\n", "run.jsonl:1: Init allows no initial state"),
        (
            "    /\\ UNCHANGED decision\n",
            "",
            "run.jsonl:2: TLC cannot evaluate the step Prepare: it does not assign decision",
        ),
        ("Learn(e.process)", "Lern(e.process)", "Unknown operator: `Lern'"),
    ],
)
def test_a_mistake_in_the_module_is_an_error(vsync, old, new, words):
    commit((old, new))
    assert check(vsync, log("run.jsonl", step("Prepare", "a"))) == 2
    assert words in unwrapped(vsync.out + vsync.err)


def test_a_name_that_tlc_would_ignore_in_the_configuration_is_an_error(vsync):
    module("VARIABLE x\nSeats == 9\nInit == x = 0\nStep(e) == x' = Seats", "INIT Init\nCONSTANT Saets = 1")
    assert check(vsync, log("run.jsonl", step("Book"))) == 2
    assert "did you mean Seats?" in unwrapped(vsync.err)


@pytest.mark.parametrize(
    ("line", "words"),
    [
        (step("Decide", outcome=0.5), "run.jsonl:2: 0.5 is a fraction"),
        (step("Decide", outcome=2**31), "run.jsonl:2: 2147483648 does not fit"),
        (step("Decide", outcome={"#set": 1}), "run.jsonl:2: a set is not written as"),
        (step("Decide", outcome={"#map": [[1]]}), "run.jsonl:2: a function is not written as"),
        (step("Decide", outcome={"#map": [[1, 2], [1, 3]]}), 'run.jsonl:2: a "#map" has the key 1 twice'),
        (step("Decide", outcome={"#map": [[{"#set": [1, 2]}, 5], [{"#set": [2, 1]}, 6]]}), "[2, 1]} twice"),
        (step("Decide", outcome={"#map": [[[1], 5], [{"#map": [[1.0, 1]]}, 6]]}), "twice"),
        (step("Decide", outcome={1: "down", "1": "up"}), 'line 2: the key "1" appears twice'),
        (step("Decide", outcome={"#bigint": str(2**31)}), "run.jsonl:2: 2147483648 does not fit"),
        (step("Decide", outcome={"#bigint": "many"}), "run.jsonl:2: an integer is not written as"),
        (step("Decide", outcome={"#tup": [1], "a": 2}), "run.jsonl:2: a tuple is not written as"),
        (step("Decide", outcome=json.loads("[" * 60 + "]" * 60)), "run.jsonl:2: a value is nested more than"),
        ({"action": "Learn", "variable": {"state": 1}}, 'run.jsonl:2: the step has the unknown field "variable"'),
        ({"action": "Learn", "vars": {"state": 1}}, 'unknown field "vars": did you mean "variables"?'),
        ({"action": "Learn", "Variables": {"state": 1}}, 'unknown field "Variables": did you mean "variables"?'),
        ({"action": "Learn", "arguments": [1]}, 'line 2: "arguments" is [1]'),
        ({"event": "mark", "process": "a"}, "there are no steps for TraceCommit"),
    ],
)
def test_a_line_that_tlc_cannot_have_is_an_error(vsync, line, words):
    commit()
    assert check(vsync, log("run.jsonl", line)) == 2
    assert words in unwrapped(vsync.out)


@pytest.mark.parametrize(
    ("old", "new", "words"),
    [
        ("INIT Init", "SPECIFICATION Spec", "name the initial predicate with INIT"),
        ("INIT Init", "INIT Init\nINVARIANT TypeOK", "make the formula a conjunct of Step"),
        ("INIT Init", "", "must name one initial predicate"),
        ("Step(e) ==", "Take(e) ==", "does not define Step(e)"),
        ("After(e) ==", "After ==", "define it as After(e)"),
    ],
)
def test_a_module_that_cannot_work_is_refused(vsync, old, new, words):
    commit((old, new))
    assert check(vsync, log("run.jsonl", step("Prepare", "a"))) == 2
    assert words in unwrapped(vsync.err)


@pytest.mark.long
@pytest.mark.java
def test_a_missing_module_of_the_proof_system_is_named_with_its_remedy(vsync):
    commit(("CONSTANT Participant\n", "EXTENDS TLAPS\nCONSTANT Participant\n"))
    assert check(vsync, log("run.jsonl", step("Prepare", "a"))) == 2
    assert "module TLAPS, which Commit uses. It comes with the proof system" in unwrapped(vsync.err)


@pytest.mark.long
@pytest.mark.java
def test_a_log_in_almost_the_right_form_is_told_what_it_lacks(vsync):
    commit()
    Path("bare.jsonl").write_text(json.dumps(step("Prepare", "a")) + "\n")
    mixed = log("mixed.jsonl", step("Prepare", "a"), {"event": "Prepare", "process": "b"})
    assert check(vsync, "bare.jsonl") == 2
    assert "before the first step" in unwrapped(vsync.out + vsync.err)
    assert "vsync import" not in unwrapped(vsync.out + vsync.err)
    assert check(vsync, mixed) == 2
    assert 'write "action" in place of "event"' in unwrapped(vsync.out)
    assert "rename it" not in unwrapped(vsync.out)


def test_a_folder_must_say_which_module_is_meant(vsync):
    run = log("run.jsonl", step("Prepare", "a"))
    commit()
    module("Step(e) == TRUE")
    assert check(vsync, run) == 2
    assert "has several trace modules" in unwrapped(vsync.err)
    for name in ("TraceMine.tla", "TraceMine.cfg", "TraceCommit.cfg"):
        Path("spec", name).unlink()
    assert check(vsync, run) == 2
    assert "write TraceCommit.cfg beside it" in unwrapped(vsync.err)
    Path("spec/TraceCommit.tla").unlink()
    assert check(vsync, run) == 2
    assert "no module in spec would be read" in unwrapped(vsync.err)


@pytest.mark.long
@pytest.mark.java
def test_steps_of_a_new_module_beside_an_edited_copy_are_not_skipped(vsync):
    Path("spec/Flush.tla").write_text(spec_file("Flush.tla").read_text())
    Path("spec/Commit.tla").write_text(PAGE["commit/Commit.tla"])
    install = {"event": "install", "process": "a", "view": {"id": 1, "members": ["a"]}}
    assert check(vsync, log("run.jsonl", install, step("Commit!Prepare", "a"))) == 2
    assert "The module Commit in spec was not read" in unwrapped(vsync.out)


@pytest.mark.long
@pytest.mark.java
def test_what_a_specification_prints_is_no_verdict(vsync):
    """The trace module is in a subfolder, and an unknown action makes each of its disjuncts false."""
    module(
        'EXTENDS Base, TLC\nStep(it) == PrintT(<<"accepted", 1>>) /\\ (it.action = "Put" \\/ it.action = "Get") /\\ Go'
    )
    Path("spec").rename("traces")
    Path("spec").mkdir()
    Path("traces").rename("spec/traces")
    Path("spec/Base.tla").write_text("---- MODULE Base ----\nVARIABLE x\nInit == x = 0\nGo == x' = x\n====\n")
    assert check(vsync, log("run.jsonl", step("Put"), step("Gett"))) == 1
    assert "the step at run.jsonl:3" in unwrapped(vsync.out)
    assert 'Its nearest strings are "Get", ' in unwrapped(vsync.out)


def test_a_trace_module_is_no_forgotten_model():
    """So `vsync models` can check the folder that has it."""
    commit()
    assert unlisted_configurations([], Path("spec")) == []
    assert unused_modules([], Path("spec")) == []
    commit(("INIT Init", "INIT Init INVARIANT TypeOK"))
    assert unlisted_configurations([], Path("spec")) == [Path("spec/TraceCommit.cfg")]


def test_the_logs_of_one_run_are_not_checked_apart(vsync):
    commit()
    for name in "ab":
        Path(f"{name}.jsonl").write_text(PAGE["run.jsonl"].replace('"version"', '"run": "r", "version"'))
    assert check(vsync, "a.jsonl", "b.jsonl") == 2
    assert "needs all steps of a run in one file" in unwrapped(vsync.err)
    assert check(vsync, "--merge", "a.jsonl", "b.jsonl") == 2
    assert "cannot be combined with --merge" in unwrapped(vsync.err)
