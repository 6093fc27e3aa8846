"""A counterexample is told in sentences, and ends with an argument from its run. A verdict says what it is about."""

import re
import shutil
from pathlib import Path

import pytest

from support.command_line import CommandLine
from support.effort import one_in
from vsync.check.narration import Names
from vsync.files.locate import module_folders, spec_directory
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.stories.argument import FormulaArgument
from vsync.modelcheck.stories.sentences import StepTeller
from vsync.modelcheck.stories.value_words import ValueWords
from vsync.modelcheck.tla.actions import Actions
from vsync.modelcheck.tla.changes import describe_changes, describe_initial
from vsync.modelcheck.tla.comments import (
    filled,
    meanings_of_variables,
    rule_of,
    sentence_for_step,
    sentences_on,
    statement_of,
)
from vsync.modelcheck.tla.tla_source import Definition, modules_used, read_module
from vsync.modelcheck.tla.values import read_state
from vsync.modelcheck.tlc.counterexample import Taken
from vsync.modelcheck.tlc.facts import Call, Fact, Term

TANKS = r"""
---- MODULE Tanks ----
EXTENDS Naturals
CONSTANT Tank
VARIABLES
    level,    \* how many litres each tank has
    open      \* whether the valve is open
vars == <<level, open>>

(* t is filled with n litres (Archimedes 1950). It may overflow. *)
Fill(t) == \E n \in {2} : level[t] = 0 /\ level' = [level EXCEPT ![t] = n] /\ UNCHANGED open

(* The valve is turned. *)
Turn == open' = ~ open /\ UNCHANGED level

Pour == \E t \in Tank : Fill(t)
Next == Pour \/ Turn
Init == level = [t \in Tank |-> 0] /\ open = FALSE
Spec == Init /\ [][Next]_vars /\ WF_vars(Turn)
Once == Init /\ [][Pour]_vars

(* The gauge of t shows n. *)
Gauge(t, n) == level' = [level EXCEPT ![t] = n]

(* Nothing is spilled. *)
Top(t) == Gauge(t, 2) /\ open' = TRUE

Topped == Init /\ [][\E t \in Tank : Top(t)]_vars
Calm == Topped /\ <>[][~ Turn]_vars

(* t has at most one litre. *)
Low(t) == level[t] <= 1

(* Safe Valve. The valve is open only while all tanks are low. *)
Safe == open => \A t \in Tank :
	Low(t)

(* No tank gains more than a litre at once. *)
Gentle == [][\A t \in Tank : level'[t] <= level[t] + 1]_vars

(* An empty tank is filled eventually. *)
Filled == \A t \in Tank : level[t] = 0 ~> level[t] > 0
====
"""


def words(vsync: CommandLine) -> str:
    return " ".join(vsync.out.split())


@pytest.mark.java
@pytest.mark.parametrize(
    ("formula", "sentences"),
    one_in(
        3,
        [
            (
                "INVARIANT Safe",
                [
                    "2 a is filled with 2 litres. 3 The valve is turned.",
                    "Safe is violated. It says: The valve is open only while all tanks are low.",
                    "However, it is not true that a has at most one litre (`level[a]` is 2 since step 2).",
                    "`level`: how many litres each tank has",
                ],
            ),
            ("PROPERTY Gentle", ["- In step 2, `level'[a] <= level[a] + 1` is false: `level'[a]` is 2;"]),
            (
                "PROPERTY Filled",
                [
                    "The valve is turned. Now all is as after step",
                    "After step 1, `level[a] = 0` holds",
                    "`level[a] > 0` must become true at step 1 or later, but steps",
                    "repeat forever. - However, after step",
                ],
            ),
        ],
    ),
    ids=["invariant", "action property", "liveness"],
)
def test_a_model_of_ones_own_is_told_in_the_words_of_its_comments(
    vsync: CommandLine, tmp_path: Path, formula: str, sentences: list[str]
) -> None:
    """The argument names the values that make the formula false, and the step that has set them."""
    (tmp_path / "Tanks.tla").write_text(TANKS)
    (tmp_path / "Tanks.cfg").write_text(f"CONSTANT Tank = {{a}}\nSPECIFICATION Spec\n{formula}\n")
    assert vsync("models", tmp_path / "Tanks.cfg", "--cores", "1") == 1
    assert [each for each in sentences if each not in words(vsync)] == [], vsync.out
    assert "level[a] = 2" not in vsync.out, "the variables come only with an option"


@pytest.mark.java
def test_a_deadlock_is_concluded_and_the_variables_come_with_an_option(vsync: CommandLine, tmp_path: Path) -> None:
    """The story begins with the model's note."""
    (tmp_path / "Tanks.tla").write_text(TANKS)
    (tmp_path / "Tanks.cfg").write_text("CONSTANT Tank = {a}\nSPECIFICATION Once\n")
    (tmp_path / "models.toml").write_text(
        '[Tanks]\nchecks = "Tanks"\nkind = "planted bug"\ntier = "quick"\nverdict = "violated"\n'
        'by = "Deadlock"\ndeadlock = true\nnote = "the valve is stuck"\n'
    )
    assert vsync("models", "Tanks", "--spec-directory", tmp_path, "--variables") == 0
    assert words(vsync).startswith(
        "Tanks reaches a deadlock, as expected Bounds: Tank = {a} Checked by the bundled TLC"
    )
    assert "\nThe planted bug: the valve is stuck.\n" in vsync.out
    assert "2 a is filled with 2 litres. Fill(a): level[a] = 2" in words(vsync)
    assert "- No action is possible after the last step." in words(vsync)


@pytest.mark.long
@pytest.mark.java
def test_the_verdict_on_an_edited_specification_comes_before_the_counts(vsync: CommandLine, tmp_path: Path) -> None:
    """Nobody can crash in the copy. The guarantees hold, which says little, and the pinned count is out of date."""
    copy = Path(shutil.copytree(spec_directory(), tmp_path / "copy"))
    environment = copy / "multicast/FlushEnvironment.tla"
    environment.write_text(environment.read_text().replace("< MaxCrashes", "< 0").replace("< MaxSuspicions", "< 0"))
    assert vsync("models", "MCFlushService", "--spec-directory", copy) == 1
    verdict, _, rest = words(vsync).partition(" Checked: ServiceProp Bounds: Process = {p1, p2, p3};")
    assert verdict.startswith("MCFlushService holds in all ")
    assert verdict.endswith("states, but never reaches a view change or a crash")
    assert "Not as expected: TLC found" in rest
    assert "No model has refuted the edit, but MCFlushService is not as expected." in rest


@pytest.mark.long
@pytest.mark.java
def test_neither_a_helpers_comment_nor_a_remark_tells_a_step(vsync: CommandLine, tmp_path: Path) -> None:
    """The action is found although the specification also has an assumption of the form `<>[][A]_vars`."""
    (tmp_path / "Tanks.tla").write_text(TANKS)
    (tmp_path / "Tanks.cfg").write_text("CONSTANT Tank = {a}\nSPECIFICATION Calm\nINVARIANT Safe\n")
    assert vsync("models", tmp_path / "Tanks.cfg", "--cores", "1") == 1
    assert " 2 Top(a): " in words(vsync)


@pytest.mark.long
@pytest.mark.java
def test_the_answer_on_several_models_comes_first(vsync: CommandLine, tmp_path: Path) -> None:
    """The violation that nobody has planted is in the first line, and in the first row of the table."""
    (tmp_path / "Tanks.tla").write_text(TANKS)
    tables = []
    for name, expected in (
        ("Leaky", 'kind = "planted bug"\nverdict = "violated"\nby = "Safe"'),
        ("Tanks", 'kind = "safety"\nverdict = "holds"'),
    ):
        (tmp_path / f"{name}.cfg").write_text("CONSTANT Tank = {a}\nSPECIFICATION Spec\nINVARIANT Safe\n")
        tables.append(f'[{name}]\nmodule = "Tanks"\nchecks = "Tanks"\ntier = "quick"\nnote = "1 tank"\n{expected}\n')
    (tmp_path / "models.toml").write_text("".join(tables))
    assert vsync("models", "--spec-directory", tmp_path) == 1
    assert words(vsync).startswith(
        "The guarantees do not hold: Tanks violates Safe. Not as expected: Tanks (1 of 2 models). Tanks violates Safe."
    )


def steps_of(actions: Actions, specification: str) -> dict[Definition, list[Definition]]:
    """Returns the actions that a step can be named after, each with those that it uses."""
    next_state = actions.next_of(specification)
    actions.reached(next_state)
    steps = {}
    for definition in (waiting := [each for each in actions.outermost(next_state) if actions.changes(each)]):
        used = [each for each in actions.used_by(definition) if actions.changes(each)]
        if any(actions.dispatches(definition, each) for each in used):
            waiting += [each for each in used if each not in waiting]
        else:
            steps[definition] = used
    return steps


@pytest.mark.long
def test_each_action_in_the_story_of_a_planted_bug_has_a_sentence_that_names_who_acts() -> None:
    """The sentence is the first of its comment, or of that on the action of the same name that it wraps."""
    planted = [model for model in load_models(spec_directory()) if model.kind == "planted bug"]
    sections = [(model.module, model.configuration.sections) for model in planted]
    specifications = {(path, "".join(each.get("SPECIFICATION") or each["NEXT"])) for path, each in sections}
    folders = module_folders()
    modules_of = {path: modules_used(path, folders) for path in {path for path, _ in specifications}}
    checked, untold, vague = set(), set(), set()
    for path, specification in specifications:
        modules = modules_of[path]
        actions = Actions(modules, path.stem, {})
        for action, used in steps_of(actions, specification).items():
            if actions.stands_in_protocols(action.module) and action not in checked:
                checked.add(action)
                namesakes = [action, *(each for each in used if each.name == action.name)]
                sentence = "".join(sentence_for_step(each, modules[each.module]) for each in namesakes)
                if not sentence:
                    untold.add(f"{action.module}!{action.name}")
                if re.search(r"\b(?:these|so many|that (?:place|report|copy))\b", sentence):
                    vague.add(f"{action.module}!{action.name}")
    assert {"Semaphores!P", "Recovery!RestartGroup"} <= {f"{each.module}!{each.name}" for each in checked}
    assert vague == set(), "put the name of a parameter in place of these words"
    assert untold == set(), "the first sentence of the comment must say who does what, and name a parameter"


@pytest.mark.parametrize(
    ("sentence", "names", "told"),
    [
        ("It loses the nodes Q.", {"Q": "{1, 2}"}, "It loses the nodes 1 and 2."),
        ("It loses the nodes Q.", {"Q": "{1}"}, "It loses node 1."),
        ("It loses the nodes `rest`.", {"rest": "{}"}, "It loses no nodes."),
        ("It has the status `now`.", {"now": "3"}, "It has the status 3."),
        ("The disks of the nodes S are slow.", {"S": "{}"}, "No disks are slow."),
        ("It answers its first k updates.", {"k": "1"}, "It answers its first update."),
        ("It leaves view v.", {"v": "[id |-> 1, members |-> <<a>>]"}, "It leaves view 1 (a)."),
        ("m is told.", {"m": "<<a, g>>"}, "<<a, g>> is told."),
        ("p crashes.", {"p": "<<s1, 2>>"}, "<<s1, 2>> crashes."),
        ("View `b.next.id` (last: `b.last`).", {"b": "[next |-> [id |-> 2], last |-> TRUE]"}, "View 2 (last: yes)."),
    ],
)
def test_sets_tuples_and_fields_fit_into_a_sentence(sentence: str, names: dict[str, str], told: str) -> None:
    assert filled(sentence, ValueWords(Names({})).for_comment(names)) == told


@pytest.mark.parametrize(("names", "told"), [({"t": "a", "n": "2"}, ["a is filled with 2 litres."]), ({"t": "a"}, [])])
def test_a_sentence_is_used_only_if_its_names_have_values(
    tmp_path: Path, names: dict[str, str], told: list[str]
) -> None:
    (tmp_path / "Tanks.tla").write_text(TANKS)
    teller = StepTeller({"Tanks": read_module(tmp_path / "Tanks.tla")}, ValueWords(Names({})))
    call = Call(module="Tanks", name="Fill", arguments=["a"], names=names, within=[])
    assert teller.step(Taken(label="Fill(a)", calls=(call,)), {}, {}, ()) == told


JUGS = r"""
---- MODULE Jugs ----
VARIABLE jug
(* At first, the jugs have `jug`. *)
Init == jug = <<0, 0>>

(* "fill": Jug `s[2]` goes from `jug[j]` to `jug'[j]` litres. "rest": Nothing is poured. *)
Does(s, j) == jug' = jug

(* Somebody pours. Now the first jug has `jug'[1]`. *)
Next == Does(<<"fill", 2>>, 2)

Acyclic(R) == R = {}
====
"""


def test_a_comment_may_quote_variables_and_tell_cases(tmp_path: Path) -> None:
    (tmp_path / "Jugs.tla").write_text(JUGS)
    teller = StepTeller({"Jugs": read_module(tmp_path / "Jugs.tla")}, ValueWords(Names({})))
    before, after = read_state("jug = <<1, 2>>"), read_state("jug = <<0, 3>>")
    names = {"s": '<<"fill", 2>>', "j": "2"}
    does = Call(module="Jugs", name="Does", arguments=list(names.values()), names=names, within=[])
    chooser = Call(module="Jugs", name="Next", arguments=[], names={}, within=[])
    told = teller.step(Taken(label="Does", calls=(does,), chosen_by=(chooser,)), before, after, ())
    assert told == ["Jug 2 goes from 2 to 3 litres.", "Now the first jug has 0."]
    used = teller.modules["Jugs"].definitions.values()
    assert teller.beginning(before, used) == "At first, the jugs have <<1, 2>>."
    assert teller.beginning({}, used) == ""


def test_a_cycle_is_told_as_one(tmp_path: Path) -> None:
    (tmp_path / "Jugs.tla").write_text(JUGS)
    pairs = "{<<a, b>>, <<b, c>>, <<c, b>>}"
    call = Call(module="Jugs", name="Acyclic", arguments=[pairs], names={"R": pairs}, within=[])
    facts = [Fact(role="failure", text="Acyclic(R)", module="Jugs", truth=False, state=1, call=call)]
    argument = FormulaArgument({"Jugs": read_module(tmp_path / "Jugs.tla")}, ValueWords(Names({})), 1, None, False)
    assert argument.conclusion("Init", facts).argument == ("After step 1, the order has a cycle: b before c before b.",)


@pytest.mark.parametrize(("action", "verb"), [("Take(<<q, 1>>, p)", "q receives"), ("Fault", "from p to q is lost")])
def test_a_packet_without_a_type_is_received_by_an_incarnation_or_lost(action: str, verb: str) -> None:
    before, after = (read_state(f"net = (p :> (q :> <<{packets}>>))") for packets in ("[number |-> 2]", ""))
    [told] = StepTeller({}, ValueWords(Names({}))).step(Taken(label=action), before, after, ())
    assert "Packet (number 2)" in told
    assert verb in told


def test_an_argument_introduces_the_parameters_that_it_quotes(tmp_path: Path) -> None:
    (tmp_path / "Tanks.tla").write_text(TANKS)
    call = Call(module="Tanks", name="Low", arguments=["<<1>>"], names={"t": "<<1>>"}, within=[])
    facts = [
        Fact(role="definition", text="Low(x.of)", module="Tanks", truth=False, state=1, call=call),
        Fact(
            role="failure",
            text="level[t] <= 1",
            module="Tanks",
            truth=False,
            state=1,
            terms=[Term(text="t", value="<<1>>")],
        ),
    ]
    modules = {"Tanks": read_module(tmp_path / "Tanks.tla")}
    argument = FormulaArgument(modules, ValueWords(Names({})), 1, None, False).conclusion("Safe", facts).argument
    assert argument[0].endswith("In that definition, `t` is <<1>>.")
    assert argument[1] == "However, after step 1, `level[t] <= 1` is false."


def test_a_comparison_shows_both_values_although_they_were_told_before(tmp_path: Path) -> None:
    (tmp_path / "Tanks.tla").write_text(TANKS)
    terms = [Term(text="a", value="<<0, 2>>"), Term(text="b", value="<<0, 1>>")]
    facts = [
        Fact(role="element", text="claims", module="Tanks", truth=True, state=1, terms=terms),
        Fact(role="failure", text="a = b", module="Tanks", truth=False, state=1, terms=terms),
    ]
    modules = {"Tanks": read_module(tmp_path / "Tanks.tla")}
    argument = FormulaArgument(modules, ValueWords(Names({})), 1, None, False).conclusion("Safe", facts).argument
    assert argument[-1] == "However, `a = b` is false: `a` is <<0, 2>>; `b` is <<0, 1>>."


def test_a_variable_called_log_need_not_have_events() -> None:
    before, after = (read_state(f"/\\ log = (a :> {n})\n/\\ history = <<{n}>>") for n in (1, 2))
    assert describe_initial(before)[0].startswith("log = ")
    assert describe_changes(before, after)[0] == "log[a] = 2"
    assert describe_changes(before, after)[1].startswith("history = ")


def test_each_planted_bug_violates_a_formula_that_a_sentence_states() -> None:
    """The sentence is the comment on the formula, or on the only other one that it is made of."""
    planted = [model for model in load_models(spec_directory()) if model.kind == "planted bug"]
    folders = module_folders()
    modules = {path: modules_used(path, folders) for path in {model.module for model in planted}}
    unstated = [model for model in planted if model.by != "Deadlock" and not rule_of(modules[model.module], model.by)]
    assert {f"{model.module.stem}!{model.by}" for model in unstated} == set(), "these need a comment"


BANNER = "(*******************)\n(* Small decisions *)\n(*******************)"


@pytest.mark.parametrize(
    ("comment", "statement"),
    [
        (BANNER, ""),
        ("(* The specification        *)", ""),
        ("\\* ---- Some helpers ----", ""),
        ("\\* Helpers", ""),
        (f"{BANNER}\n(* The other lamp. *)", "The other lamp."),
        (BANNER.replace("Small decisions", "The other lamp."), "The other lamp."),
        (BANNER.replace("Small decisions", "r is dark"), "r is dark."),
        ("\\* The other lamp", "The other lamp."),
        ("(* The lamp         *)\n(* that is opposite *)", "The lamp that is opposite."),
    ],
)
def test_the_banner_of_a_section_says_nothing_about_a_definition(tmp_path: Path, comment, statement) -> None:
    """A short sentence does, also in a frame."""
    (tmp_path / "Lamp.tla").write_text(f"---- MODULE Lamp ----\n\n{comment}\nOther(r) == 3 - r\n====\n")
    module = read_module(tmp_path / "Lamp.tla")
    assert statement_of(module.definitions["Other"], module) == statement


@pytest.mark.parametrize(
    "comment",
    [BANNER.replace("Small decisions", "The timer expires"), f"{BANNER}\n(* The timer expires. *)"],
    ids=["alone", "below a banner"],
)
def test_a_short_comment_tells_the_step_of_an_action(tmp_path: Path, comment) -> None:
    (tmp_path / "Lamp.tla").write_text(f"---- MODULE Lamp ----\n\n{comment}\nExpire == x' = 1\n====\n")
    module = read_module(tmp_path / "Lamp.tla")
    assert sentence_for_step(module.definitions["Expire"], module) == "The timer expires."


def test_comments_are_read_without_marks_annotations_and_citations(tmp_path: Path) -> None:
    """A comment on a variable is not taken for one on the definition below it."""
    (tmp_path / "Tanks.tla").write_text(TANKS.replace("Fill(t) ==", "\\* @type: TANK => Bool;\nFill(t) =="))
    module = read_module(tmp_path / "Tanks.tla")
    assert sentences_on(module.definitions["Fill"], module) == ["t is filled with n litres.", "It may overflow."]
    assert sentences_on(module.definitions["vars"], module) == sentences_on(module.definitions["Next"], module) == []
    assert statement_of(module.definitions["Turn"], module) == "The valve is turned."
    assert meanings_of_variables(module) == {
        "level": "how many litres each tank has",
        "open": "whether the valve is open",
    }


def test_values_replace_names_but_no_english_words() -> None:
    values = {"a": "s1", "s": "s2", "view": "view 2"}
    assert filled("s gives a view to a, its owner's: `view`.", values) == "s2 gives a view to s1, its owner's: view 2."


@pytest.mark.parametrize(
    ("action", "packets", "told"),
    [
        ("ReceiveFlush(q, p)", 0, "q receives Flush (for view 2, with m1) from p."),
        ("Lose(p, q)", 0, "Flush (for view 2, with m1) from p to q is lost."),
        ("Fault", 2, "Flush (for view 2, with m1) from p to q is duplicated."),
        ("Repeat(p)", 2, "p sends Flush (for view 2, with m1) to q."),
    ],
)
def test_what_happens_to_a_packet_depends_on_who_takes_the_step(action: str, packets: int, told: str) -> None:
    flush = '[type |-> "flush", view |-> 2, time |-> <<>>, messages |-> {[id |-> <<p, 1>>, view |-> 1]}]'
    before, after = (read_state(f"net = (p :> (q :> <<{', '.join([flush] * count)}>>))") for count in (1, packets))
    teller = StepTeller({}, ValueWords(Names({"p-1": "m1"})))
    assert teller.step(Taken(label=action), before, after, ()) == [told]


@pytest.mark.long
@pytest.mark.java
def test_a_script_with_numbered_processes_is_told_by_its_packets_and_events(vsync: CommandLine, tmp_path: Path) -> None:
    """TLC prints a function of 1..n as a sequence."""
    stop = 'Stop == script = "ProposesTwice" => played < 3'
    (tmp_path / "Early.tla").write_text(f"---- MODULE Early ----\nEXTENDS MCGbcastScripted\n{stop}\n====\n")
    config = next(spec_directory().rglob("MCGbcastScripted.cfg")).read_text()
    (tmp_path / "Early.cfg").write_text(f"{config}\nINVARIANT Stop\n")
    assert vsync("models", tmp_path / "Early.cfg", "--cores", "1", "--json") == 1
    assert [step["told"] for step in vsync.json["found"][1:]] == [
        "Process 1 multicasts the ABCAST m1 to 2 and 3. It sends Data (with m1) to 2 and 3.",
        "Process 2 receives Data (with m1) from 1.",
        "Process 2 proposes the number 2 for m1. It sends Proposal (2 for m1) to 1.",
    ]


def test_a_step_of_only_the_script_is_told_as_such() -> None:
    teller, before = StepTeller({}, ValueWords(Names({}))), {"script": "A", "played": 1, "x": 0}
    told = [teller.step(Taken(label="Play"), before, before | {"played": 2, "x": x}, ()) for x in (0, 1)]
    assert told == [["The script moves on to its next step."], []]


def test_ordinals_are_english() -> None:
    assert [filled("n-th", {"n": n}) for n in ("1", "2", "4", "12", "23")] == ["1st", "2nd", "4th", "12th", "23rd"]


@pytest.mark.long
@pytest.mark.java
def test_the_first_state_is_told_by_the_predicate_that_the_model_uses(vsync: CommandLine, tmp_path: Path) -> None:
    """A module may have several."""
    both = "(* At first, all is full. *)\nFullInit == level = 9\n\n(* At first, all is dry. *)\nInit =="
    (tmp_path / "Tanks.tla").write_text(TANKS.replace("Init ==", both))
    (tmp_path / "Tanks.cfg").write_text("CONSTANT Tank = {a}\nSPECIFICATION Spec\nINVARIANT Safe\n")
    assert vsync("models", tmp_path / "Tanks.cfg", "--cores", "1") == 1
    assert "At first, all is dry." in vsync.out


def test_a_packet_of_another_specification_keeps_its_fields_and_is_not_called_lost() -> None:
    """There, the receiver need not be the first argument of an action."""
    packet = '[type |-> "data", view |-> 7, messages |-> <<4>>, job |-> [id |-> 0, size |-> 3]]'
    before, after = (read_state(f"chan = (p :> (q :> <<{packets}>>))") for packets in (packet, ""))
    [told] = StepTeller({}, ValueWords(Names({}))).step(Taken(label="Recv(p, q)"), before, after, ())
    assert told == "Data (for view 7, job [id: 0, size: 3], messages <<4>>) from p to q leaves its channel."
