"""The steps on the specification: what is recorded is what TLC says, and a student's own changes are checked."""

import json
import shutil
import subprocess
from importlib.resources import files
from urllib.request import urlopen

import pytest

from support.lessons import ALL
from support.paths import DATA
from support.pictures import all_words
from support.student import served_lessons
from vsync.errors import InputError
from vsync.files.locate import spec_directory
from vsync.learn.counterexamples import with_playback
from vsync.learn.lesson import Lesson
from vsync.learn.model_checking import model_checked, recording_of
from vsync.learn.pages import steps_of
from vsync.learn.rule_models.lesson_models import without_its_bug, written_model
from vsync.learn.rules import Rule, recorded_in
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.tla.configurations import Configuration
from vsync_dev.renewal import RENEW
from vsync_dev.renewal.lessons import recorded_runs

pytestmark = pytest.mark.record

RULES = {lesson.folder.name: (lesson, step) for lesson in ALL for step in lesson.steps if "model" in step.keys}


def rule_and_results(name: str) -> tuple[Rule, dict]:
    """The rule of a lesson, and the recorded result for each of its texts."""
    lesson, step = RULES[name]
    rule, recorded = Rule.of(step), {each["text"]: each["result"] for each in recorded_in(lesson.folder)}
    assert [*recorded] == rule.texts, RENEW
    return rule, recorded


def test_the_runs_are_recorded_on_the_present_specification():
    assert [*recorded_runs()] == [], RENEW


@pytest.mark.parametrize("name", RULES)
def test_each_rule_is_explained_and_its_checks_are_recorded(name):
    rule, recorded = rule_and_results(name)
    more = ["violated", "violated", "holds", "violated"] if name == "05-total" else []  # each conjunct in turn
    assert [result["verdict"] for result in recorded.values()] == ["holds", "violated", *more]
    assert rule.reach
    assert sum(bool(why) for _, why in rule.lines) > len(rule.lines) // 2


@pytest.mark.parametrize("lesson", [each for each in ALL if each.folder.name in RULES], ids=[*RULES])
def test_each_suggested_counterexample_is_explained(lesson):
    """The checker explains one that violates a guarantee of the service; for any other, the lesson has to."""
    rule, recorded = rule_and_results(lesson.folder.name)
    for place, text in enumerate(rule.texts[1:]):
        assert recorded[text].get("violations") or rule.whys[place]


@pytest.mark.parametrize(("name", "words"), [
    ("05-total", ["propose 2 for p1-1", "number 4", "marked"]),
    ("08-flush", ["Flush for view 2: p1-1 from p1 to p3: in flight", "flushing for view 2"]),
    ("09-crashes", ["says Ready for view 2", "Ready for view 2 from p3 to p1: arrived"]),
])  # fmt: skip
def test_a_counterexample_is_drawn_with_its_mechanism(name, words):
    rule, recorded = rule_and_results(name)
    playback = with_playback(recorded[rule.texts[1]])["playback"]
    assert [each for each in words if each not in json.dumps(playback["chunks"])] == []


def test_the_argument_cites_the_numbers_of_the_listed_events() -> None:
    """The page has no log whose lines it could cite."""
    rule, recorded = rule_and_results("08-flush")
    (found,) = with_playback(recorded[rule.texts[1]])["violations"]
    assert found["because"][0].endswith("(events 1 and 4; events 2 and 5)")
    assert found["however"].startswith("p3 moves to view 2 (event 5)")


@pytest.mark.parametrize(("name", "guarantee"), [
    ("05-total", "WeakTotalOrder"), ("10-joining", "StateAtJoin"), ("12-gbcast", "GBCASTOrder"),
])  # fmt: skip
def test_a_verdict_names_the_guarantee_and_not_its_invariant(name: str, guarantee: str) -> None:
    rule, recorded = rule_and_results(name)
    holds, violated = (with_playback(recorded[text])["sentence"] for text in rule.texts[:2])
    assert f"checks {guarantee}," in holds
    assert violated.endswith(f"violates {guarantee}.")


def test_an_error_of_tlc_keeps_the_name_that_the_student_has_typed() -> None:
    result = {"verdict": "not judged", "sentence": "Line 1: the name AgeInv is not defined."}
    assert with_playback(result) == result


@pytest.mark.parametrize("name", ["05-total", "09-crashes"])
def test_the_player_counts_the_steps_as_the_verdict_does(name: str) -> None:
    """The initial state is no step, and a step counts even if nothing of it is drawn."""
    rule, recorded = rule_and_results(name)
    shown = with_playback(recorded[rule.texts[1]])
    assert f"a run of {shown['playback']['last_number']} steps" in shown["sentence"]


@pytest.mark.parametrize(("name", "words"), [
    ("01-groups", "it has received Ready from p3"), ("08-flush", "it has received no Ready"),
])  # fmt: skip
def test_a_caption_says_from_whom_a_process_has_heard(name: str, words: str) -> None:
    rule, recorded = rule_and_results(name)
    assert words in all_words(with_playback(recorded[rule.texts[1]])["playback"])


@pytest.mark.skipif(not shutil.which("node"), reason="Node.js is not on the PATH")
@pytest.mark.parametrize(("name", "present", "absent"), [("08-flush", "p1", "s1"), ("06-suspicion", "s1", "p1")])
def test_the_legend_explains_only_the_names_that_the_run_has(name: str, present: str, absent: str) -> None:
    rule, recorded = rule_and_results(name)
    script = (files("vsync.learn") / "page" / "rule.js").read_text(encoding="utf-8")
    script += f"console.log(legendOf({json.dumps(recorded[rule.texts[1]]['steps'])}));"
    legend = subprocess.check_output(["node"], input=script, encoding="utf-8", timeout=60)
    assert present in legend
    assert absent not in legend


def test_checks_that_an_earlier_release_has_recorded_are_drawn():
    """They have pictures in place of runs. The viewer shows the events in those."""
    holds, violated = (with_playback(each["result"]) for each in recorded_in(DATA / "0.3.0" / "lesson"))
    assert "playback" not in holds
    assert "p1 and p3 install view 2" in all_words(violated["playback"])
    assert len(violated["playback"]["marked"]) == len(violated["violations"][0]["events"])


@pytest.mark.java
@pytest.mark.parametrize("name", ["08-flush"])
def test_tlc_still_finds_the_recorded_counterexample(name):
    rule, recorded = rule_and_results(name)
    found, expected = model_checked(rule.name, rule.model, rule.texts[1], None), recorded[rule.texts[1]]
    assert (found["violated"], len(found["steps"])) == (expected["violated"], len(expected["steps"])), RENEW
    assert found["violations"][0]["guarantee"] == found["violated"]
    assert "Flush for view 2" in all_words(with_playback(found)["playback"])


@pytest.mark.java
@pytest.mark.sockets
def test_the_server_explains_a_change_that_is_no_tla():
    rule, _ = rule_and_results("04-causal")
    request = {
        "do": "check",
        "rule": rule.name,
        "model": rule.model,
        "text": rule.text.replace("rank THEN", "rnak THEN"),
    }
    with served_lessons() as server, urlopen(f"{server.address}ask", json.dumps(request).encode()) as response:
        answer = json.load(response)
    assert answer["verdict"] == "not judged"
    assert "rnak" in answer["sentence"]
    assert answer["sentence"].startswith("Line 3: ")


@pytest.mark.long
@pytest.mark.java
def test_an_error_in_evaluating_a_rule_is_one_sentence_with_its_line():
    rule, _ = rule_and_results("04-causal")
    found = model_checked(rule.name, rule.model, rule.text.replace("<= delivered[r]", "<= delivered[r + 1]"))
    assert found["sentence"] == (
        "Line 4: TLC cannot evaluate this: Attempted to apply function: <<0, 0, 0>> to argument 4, "
        "which is not in the domain of the function."
    )


def slow(*values):
    """A case that only the long tier has, since each starts Java."""
    return pytest.param(*values, marks=pytest.mark.long)


HEAD_NEEDED = "Line 1: the rule must begin with Deliverable(m, rank, delivered) ==,"


@pytest.mark.java
@pytest.mark.parametrize(("old", "new", "start"), [
    ("<= delivered[r]", "<= delivered[r", "Line 4: the rule ends too early"),
    slow("<=", "≤", "Line 4: TLC cannot read the sign '≤', so type <= in its place"),
    slow("m.time :", "m.time : (* for all", "Line 2: the comment that begins with (* is not closed"),
    slow(None, "", HEAD_NEEDED),
    slow("Deliverable", "Deliverabel", HEAD_NEEDED),
    slow("==", "=", HEAD_NEEDED),
    slow("r = rank", "r == rank", "Line 3: use = here, since == only defines a name"),
    slow("] = delivered", "] == delivered", "Line 3: use = here"),
    slow("+ 1", '+ "1', 'Line 3: the string that begins with " is not closed'),
    slow("delivered[r] + 1", "delivered + 1", "Line 3: TLC cannot evaluate this: an operator for numbers"),
    ("r = rank", "r != rank", "Line 3: use # for “is not equal to”"),
    slow("THEN", "", "Line 3: “m” is not expected here"),
    slow("+ 1", r"+ 1 /\ TRUE \/ TRUE", r"Line 3: parentheses must say which of /\ and \/ comes first"),
])  # fmt: skip
def test_a_typing_error_is_one_sentence_with_its_line_in_the_editor(old, new, start):
    rule, _ = rule_and_results("04-causal")
    found = model_checked(rule.name, rule.model, rule.text.replace(old or rule.text, new), reach=rule.reach)
    assert found["verdict"] == "not judged"
    assert found["sentence"].startswith(start)
    assert ". " not in found["sentence"]


@pytest.mark.java
@pytest.mark.parametrize(("name", "old", "new", "words"), [
    ("04-causal", "<= delivered[r]", "= delivered[r]", "any run in which all deliver two concurrent messages"),
    slow("02-time", "time' =", "time =", "Nothing can happen"),
    *(slow(name, "==", "== FALSE /\\", "any run in which") for name in ("04-causal", "08-flush", "12-gbcast")),
    slow("05-total", "m.time.number > 0", "FALSE", "any run in which"),
    slow("06-suspicion", "Working(s)", "FALSE", "any run in which"),
    slow("07-views", "Without(list, gone) \\o new", "<<>>", "a fourth site joins"),
    slow("09-crashes", "k <= known[p]", "k <= known[p] /\\ k = 2", "a second view change"),
    slow("10-joining", "Member(p)", "FALSE", "the joiner gets its state"),
])  # fmt: skip
def test_a_rule_under_which_the_work_is_not_done_does_not_hold(name, old, new, words):
    rule, _ = rule_and_results(name)
    found = model_checked(rule.name, rule.model, rule.text.replace(old, new, 1), None, reach=rule.reach)
    assert found["verdict"] == "blocked"
    assert words in found["sentence"]


@pytest.mark.java
@pytest.mark.parametrize(("name", "body", "words"), [
    ("07-views", "list \\o new", "the oldest site crashes, and leaves the view"),
    slow("07-views", "list", "a fourth site joins"),
    slow("03-fifo", "rank = 1 /\\ m.time[rank] = delivered[rank] + 1", "all deliver two messages of p2"),
])  # fmt: skip
def test_a_rule_that_does_only_a_part_of_the_work_is_too_strict(name, body, words):
    """With the second, one view would follow the other without end."""
    rule, _ = rule_and_results(name)
    found = model_checked(rule.name, rule.model, f"{rule.text.partition('==')[0]}== {body}", None, reach=rule.reach)
    assert found["verdict"] == "blocked"
    assert words in found["sentence"]


@pytest.mark.java
@pytest.mark.parametrize(("name", "body", "sentence"), [
    ("01-groups", "FALSE", "Line 1: this rule must give a set, but it gives FALSE."),
    slow("05-total", "FALSE", "Line 1: this rule must give a set, but it gives FALSE."),
    slow("07-views", "FALSE", "Line 1: this rule must give a list, but it gives FALSE."),
    slow("07-views", "gone", "Line 1: this rule must give a list, but it gives {}."),
    slow("04-causal", "rank", "Line 1: this rule must give TRUE or FALSE, but it gives 1."),
])  # fmt: skip
def test_a_value_of_the_wrong_kind_is_told_in_the_students_words(name, body, sentence):
    rule, _ = rule_and_results(name)
    found = model_checked(rule.name, rule.model, f"{rule.text.partition('==')[0]}== {body}", None, reach=rule.reach)
    assert found == {"verdict": "not judged", "sentence": sentence}


@pytest.mark.java
@pytest.mark.parametrize(("name", "old", "new", "start"), [
    ("06-suspicion", "replies[s]", "replies", "Line 5: TLC cannot evaluate this: a set is expected, but the value"),
    slow("01-groups", "received[p]", "received", "Line 1: TLC cannot evaluate this: a set is expected"),
    slow("07-views", "gone)", "FALSE)", "Line 1: TLC cannot evaluate this: a set is expected, but the value is FALSE."),
    slow("07-views", "gone)", "new)", "Line 1: TLC cannot evaluate this: a set is expected, but the value is <<"),
    slow("01-groups", "m \\in received[p] : m.view < k", "m.view < k : m \\in received[p]",
         "Line 1: this rule must give a set in which each element is a record, but it gives {TRUE}."),
])  # fmt: skip
def test_an_error_within_another_definition_names_the_students_line_and_what_is_expected(name, old, new, start):
    rule, _ = rule_and_results(name)
    head, _, body = rule.text.partition("==")
    found = model_checked(rule.name, rule.model, f"{head}=={body.replace(old, new)}", None, reach=rule.reach)
    assert found["verdict"] == "not judged"
    assert found["sentence"].startswith(start)


@pytest.mark.long
@pytest.mark.java
def test_a_missing_unchanged_is_told_with_a_line_of_the_editor():
    rule, _ = rule_and_results("10-joining")
    found = model_checked(rule.name, rule.model, rule.text.replace("/\\ UNCHANGED foundings", ""), reach=rule.reach)
    assert (
        found["sentence"] == "Line 5: the rule does not say what becomes of foundings, so add /\\ UNCHANGED foundings."
    )


def test_further_lines_of_a_model_add_to_its_configuration(tmp_path):
    models = load_models(spec_directory())
    lines = ["MCCbcast_IgnoresCauses", "CONSTANT MaxCrashes = 1", "INVARIANT FewCrash == Cardinality(crashed) < 2"]
    model = written_model("\n".join(lines), models, tmp_path)
    assert model.configuration.constants["MaxCrashes"] == "= 1"
    assert model.configuration.listed.invariants == ("Causal", "FewCrash")
    assert "\nFewCrash == Cardinality(crashed) < 2\n" in model.module.read_text(encoding="utf-8")
    with pytest.raises(InputError, match="did you mean INVARIANT"):
        written_model("MCCbcast_IgnoresCauses\nINVARIENT FIFO", models, tmp_path)


@pytest.mark.long
@pytest.mark.java
def test_a_search_that_does_not_end_gives_no_verdict_and_says_what_to_look_for():
    """The joiner never gets into a view, so one view follows the other without end. This model does not cut that."""
    rule, _ = rule_and_results("07-views")
    found = model_checked(rule.name, "MCSiteViews_JoinersFirst", rule.text.replace(" \\o new", ""), 1)
    assert found["verdict"] == "undecided"
    assert "may still be wrong" in found["sentence"]
    assert "try again without end" in found["sentence"]


def test_a_step_that_names_no_state_is_undecided_and_its_author_is_told(vsync, tmp_path):
    """So are the steps of the releases before `reach`. What they have recorded of a violation stands."""
    folder = shutil.copytree(RULES["03-fifo"][0].folder, tmp_path / "mine")
    recording = json.loads((folder / "recorded.json").read_bytes()) | {"version": 2}
    for check in recording["checks"]:
        del check["reach"]
    (folder / "recorded.json").write_text(json.dumps(recording))

    def verdicts():
        return [each["result"]["verdict"] for each in steps_of(Lesson.of(folder))[6]["rule"]["recorded"]]

    assert verdicts() == ["violated"]  # the lesson asks for more than was recorded
    step = "> rule: Cbcast!Deliverable\n"
    step += "".join(f"> model: {line}\n" for line in recording["checks"][0]["model"].splitlines())
    step += "> try: m.time[r] = delivered[r] + 1 => m.time[r] > delivered[r]\n"
    (folder / "lesson.md").write_text("# Mine\n" + "## Step\n" * 7 + step)
    assert verdicts() == ["undecided", "violated"]
    assert vsync("learn", "--lessons", folder, "--check") == 0
    assert "add `> reach:`" in " ".join(vsync.out.split())


@pytest.mark.java
@pytest.mark.long
@pytest.mark.parametrize(("formula", "words"), [
    ("crashed # {}", "any run in which"), ("Sen(p1)", "Sen is not defined"),
    ("Seen(p1", "not well-formed"),
])  # fmt: skip
def test_a_state_that_the_unchanged_rule_does_not_reach_is_not_recorded(tmp_path, formula, words):
    keys = f"> rule: Cbcast!Deliverable\n> model: MCCbcast_IgnoresSender\n> reach: {formula} => it works"
    (tmp_path / "lesson.md").write_text(f"# Lesson\n\n## Step\n\n{keys}\n", encoding="utf-8")
    with pytest.raises(InputError, match=f"line 7: correct `reach`.*{words}"):
        recording_of(Lesson.of(tmp_path))


@pytest.mark.long
@pytest.mark.java
def test_a_verdict_names_the_guarantee_that_is_explained_below_it():
    rule, _ = rule_and_results("04-causal")
    text = rule.text.replace("THEN m.time[r] = delivered[r] + 1", "THEN TRUE")
    found = with_playback(model_checked(rule.name, "MCCbcast_IgnoresCauses", text))
    assert found["violations"][0]["guarantee"] == "NoDuplication"
    assert "also violates NoDuplication" in found["sentence"]


@pytest.mark.long
@pytest.mark.java
def test_a_suggested_change_that_tlc_cannot_read_is_not_recorded(tmp_path):
    keys = "> rule: Cbcast!Deliverable\n> model: MCCbcast_IgnoresSender\n> try: m.time[r] <= delivered[r] => TRU (("
    (tmp_path / "lesson.md").write_text(f"# Lesson\n\n## Step\n\n{keys}\n")
    with pytest.raises(
        InputError, match=r"(?s)lesson.md.*correct the `try`.*TRU \(\(.*Line 4: the rule ends too early"
    ):
        recording_of(Lesson.of(tmp_path))


def test_no_model_keeps_its_planted_bug():
    """Its configuration becomes that of its twin, with the same environment. Without a twin, it is refused."""
    models = {model.name: model for model in load_models(spec_directory())}
    right, refused = {}, []
    for name, model in models.items():
        if model.kind == "planted bug":
            try:
                right[name] = Configuration.parse(without_its_bug(model, [*models.values()]))
            except InputError:
                refused.append(name)
    assert [name for name in right if right[name] == models[name].configuration] == []
    assert right["MCAbcastLive_BeginsAhead"].settings == models["MCAbcastLiveAnswered"].configuration.settings
    assert right["MCAbcast_OvertakesAbcasts"].replacements["MulticastSome"] == "OneOfEach"
    assert refused == []
    with pytest.raises(InputError, match="no twin"):
        without_its_bug(models["MCAbcastRefines_IgnoresPending"], [])


SLOW_CHECK_THEN_SUGGESTION = """
const DATA = { course: { backend: {} } }, buttons = {}, editor = { read: () => text, write: new_ => (text = new_) };
let text = "own", answer, shown;
const element = () => ({}), row = element, codeEditor = () => editor;
const button = (name, click) => (buttons[name] = click), box = (_, title) => title;
const resultOfEditor = () => ({ words: { isConnected: true }, show: result => (shown = result) });
const ask = () => new Promise(done => (answer = done)), kept = () => null, keep = kept, prose = String;
const recorded = [{ text: "broken", result: { verdict: "violated" } }];
const settled = () => new Promise(setImmediate);
experiment({ changes: [["", "", "broken"]], whys: [], reach: [], recorded });
(async () => {
  buttons["Check with TLC"]();
  await settled();
  buttons.Try();
  await settled();
  answer({ verdict: "holds" });
  await settled();
  console.log(shown.verdict);
})();
"""


def verdict_after(steps: str) -> str:
    """Run the scripts of a rule's editor in Node.js, and then these steps."""
    page = files("vsync.learn") / "page"
    script = "".join((page / name).read_text(encoding="utf-8") for name in ("workbench.js", "rule.js")) + steps
    return subprocess.check_output(["node"], input=script, encoding="utf-8", timeout=60).strip()


@pytest.mark.skipif(not shutil.which("node"), reason="Node.js is not on the PATH")
def test_the_page_shows_the_verdict_of_the_latest_check() -> None:
    """A student tries a suggested change while TLC still checks their own."""
    assert verdict_after(SLOW_CHECK_THEN_SUGGESTION) == "Violated."


@pytest.mark.long
@pytest.mark.java
def test_a_warning_of_tlc_is_shown():
    """Here an EXCEPT is outside the domain of its function."""
    rule, _ = rule_and_results("04-causal")
    text = rule.texts[1].replace("==", "== [<<1>> EXCEPT ![2] = 0] = <<1>> /\\", 1)
    assert "Warning: " in model_checked(rule.name, rule.model, text, None)["sentence"]


@pytest.mark.skipif(not shutil.which("node"), reason="Node.js is not on the PATH")
@pytest.mark.parametrize(("edited", "verdict"), [(r"a \n  b\n", "Violated."), (r"a\nb", "It holds.")])
def test_a_recorded_verdict_is_not_given_for_another_indentation(edited: str, verdict: str) -> None:
    """In TLA+, the column of a conjunct decides to which list it belongs. Spaces at the end of a line mean nothing."""
    steps = SLOW_CHECK_THEN_SUGGESTION.replace("buttons.Try();", "").replace("answer({", "answer?.({")
    steps = steps.replace('"broken"', r'"a\n  b"').replace('"own"', f'"{edited}"')
    assert verdict_after(steps) == verdict
