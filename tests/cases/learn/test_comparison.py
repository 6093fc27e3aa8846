"""A changed rule is green only if it also agrees with the lesson's own, in random runs of the larger model."""

import functools
import gzip
import json
import shutil

import attrs
import pytest

from support.lessons import ALL
from support.paths import DATA
from support.student import served_lessons, student_at
from vsync.errors import EngineTimeout
from vsync.files.locate import spec_directory
from vsync.learn import model_checking
from vsync.learn.counterexamples import with_playback
from vsync.learn.lesson import Lesson
from vsync.learn.pages import steps_of
from vsync.learn.rule_models.comparison import compared, larger_model
from vsync.learn.rule_models.lesson_models import named_in
from vsync.learn.rules import NOT_COMPARED, Rule, definition_of, recorded_in
from vsync.modelcheck.catalog.models import load_models

LESSONS = {lesson.folder.name: lesson for lesson in ALL}
RULES = {lesson.folder.name: Rule.of(step) for lesson in ALL for step in lesson.steps if "model" in step.keys}
LOSES_JOINERS = r"Aged(list, gone, new) == IF gone = {} THEN list \o new ELSE Without(list, gone)"
SELECTS = r"Aged(list, gone, new) == SelectSeq(list, LAMBDA y : y \notin gone) \o new"


@functools.cache
def models():
    return load_models(spec_directory())


def larger_model_of(rule):
    return larger_model(named_in(rule.model, models()), models())


def checked(text):
    """The result for a text in place of the rule of lesson 7, whose small model is the smallest."""
    rule = RULES["07-views"]
    return model_checking.model_checked(rule.name, rule.model, text, None, reach=rule.reach)


def test_each_bundled_step_has_a_larger_model():
    assert [name for name, rule in RULES.items() if not larger_model_of(rule)] == []


@pytest.mark.java
def test_a_rule_that_differs_is_undecided_although_the_small_model_finds_no_harm():
    """The small model never has a join and a failure in one change of view."""
    found = checked(LOSES_JOINERS)
    assert found["verdict"] == "undecided"
    assert "In a random run of a larger system, Aged(<<" in found["sentence"]
    assert "The small model has found no harm" in found["sentence"]
    values = dict(each.split(" = ") for each in found["values"])
    assert values["gone"] != "{}"
    assert values["new"] != "<<>>"


@pytest.mark.java
def test_a_rule_that_says_the_same_in_other_words_holds(monkeypatch):
    """A few runs keep this test short. The long tests make all of them."""
    monkeypatch.setattr("vsync.learn.rule_models.comparison._SHARE_OF_RUNS", 90)
    found = checked(SELECTS)
    assert found["verdict"] == "holds"
    assert found["sentence"].endswith("agrees with the lesson's in random runs of a larger system.")


@pytest.mark.java
@pytest.mark.parametrize(("name", "old", "new", "words"), [
    ("06-suspicion", "Enough(replies[s], Current(s))", "2 * Cardinality(replies[s]) >= Cardinality(Sites(Current(s)))",
     "your rule allows a step Commit("),
    ("08-flush", "HasReadies", "HasFlushes", "gives TRUE with your rule, and FALSE with the lesson's"),
    pytest.param("06-suspicion", "Enough(replies[s], Current(s))", r"Sites(Current(s)) \subseteq replies[s]",
                 "the lesson's rule allows a step Commit(", marks=pytest.mark.long),
    pytest.param("02-time", "@ + 1", "n", "the step Multicast(", marks=pytest.mark.long),
])  # fmt: skip
def test_a_difference_says_which_rule_allows_what(name, old, new, words, tmp_path):
    rule = RULES[name]
    comparison = compared(rule.name, rule.text.replace(old, new), larger_model_of(rule), tmp_path, None)
    assert words in comparison.difference.sentence


@pytest.mark.long
@pytest.mark.java
@pytest.mark.parametrize("name", RULES)
def test_the_larger_model_uses_each_rule_and_finds_it_equal_to_itself(name, tmp_path):
    rule = RULES[name]
    comparison = compared(rule.name, rule.text, larger_model_of(rule), tmp_path, None)
    assert comparison.difference is None
    assert not comparison.tlc.verdict.is_error
    assert comparison.is_rule_used


@pytest.mark.long
@pytest.mark.java
def test_a_rule_that_the_larger_model_never_evaluates_does_not_count_as_compared(tmp_path):
    """The model of the flush does not extend the module of CBCAST."""
    model = larger_model_of(RULES["08-flush"])
    few_runs = attrs.evolve(model, random=attrs.evolve(model.random, runs=1))
    comparison = compared("Cbcast!Deliverable", definition_of("Cbcast!Deliverable"), few_runs, tmp_path, None)
    assert not comparison.is_rule_used


@pytest.mark.long
@pytest.mark.java
def test_a_rule_that_only_the_larger_model_cannot_evaluate_is_undecided():
    """The small model has at most four sites in a view."""
    found = checked("Aged(list, gone, new) ==\n    IF Len(list) <= 4 THEN Without(list, gone) \\o new ELSE list[9]")
    assert found["verdict"] == "undecided"
    assert found["sentence"].startswith("TLC cannot evaluate your rule in a larger system")
    assert "Line 2: " in found["sentence"]


def out_of_time(*arguments, **options):
    raise EngineTimeout("the time is up")


@pytest.mark.long
@pytest.mark.java
@pytest.mark.parametrize(("text", "differs"), [(LOSES_JOINERS, True), (SELECTS, False)], ids=["wrong", "right"])
def test_a_rule_is_never_green_if_the_small_model_runs_out_of_time(text, differs, monkeypatch):
    monkeypatch.setattr(model_checking, "run_tlc", out_of_time)
    found = checked(text)
    assert found["verdict"] == "undecided"
    assert "is not done" in found["sentence"]
    assert ("differs from the lesson's" in found["sentence"]) == differs


@pytest.mark.long
@pytest.mark.java
def test_a_rule_is_not_green_if_the_comparison_runs_out_of_time(monkeypatch):
    monkeypatch.setattr(model_checking, "compared", out_of_time)
    found = checked(SELECTS)
    assert found["verdict"] == "undecided"
    assert found["sentence"].startswith("TLC could not compare")


@pytest.mark.long
@pytest.mark.java
def test_without_a_larger_model_the_verdict_says_that_only_the_small_one_was_used(monkeypatch):
    others = [each for each in models() if each.name != "MCSiteViewsAnySize"]
    monkeypatch.setattr(model_checking, "load_models", lambda _: others)
    found = checked(SELECTS)
    assert found["verdict"] == "holds"
    assert found["sentence"].endswith("This module has no larger model, so only the small one was used.")


def test_a_change_that_an_earlier_release_has_recorded_as_right_is_undecided_and_its_author_is_told(vsync, tmp_path):
    """Only the small model has checked it. The result of the unchanged rule stands."""
    folder = shutil.copytree(LESSONS["03-fifo"].folder, tmp_path / "mine")
    recording = json.loads((folder / "recorded.json").read_bytes())
    recording["checks"][1]["result"] = recording["checks"][0]["result"]

    def verdicts(version):
        (folder / "recorded.json").write_text(json.dumps(recording | {"version": version}))
        return [each["result"]["verdict"] for each in steps_of(Lesson.of(folder))[6]["rule"]["recorded"]]

    assert verdicts(4) == ["holds", "holds"]
    assert verdicts(3) == ["holds", "undecided"]
    assert vsync("learn", "--lessons", folder, "--check") == 0
    assert "run `--record` again" in " ".join(vsync.out.split())


def test_the_checks_that_release_0_15_0_has_recorded_still_open(tmp_path):
    """The file is that of lesson 5. It has the unchanged rule, one change that holds, and four that do not."""
    packed = DATA / "0.15.0" / "lesson" / "recorded.json.gz"
    (tmp_path / "recorded.json").write_bytes(gzip.decompress(packed.read_bytes()))
    unchanged, *changed = recorded_in(tmp_path)
    assert unchanged["version"] == 3
    rule = attrs.evolve(
        RULES["05-total"],
        model=unchanged["model"],
        text=unchanged["text"],
        reach=unchanged["reach"],
        changes=[("", "", each["text"]) for each in changed],
    )

    results = [with_playback(each["result"]) for each in rule.recorded_checks(tmp_path)]
    verdicts = [each["verdict"] for each in results]
    assert verdicts == ["holds", "violated", "violated", "violated", "undecided", "violated"]
    assert results[4]["sentence"].endswith(NOT_COMPARED)
    assert "playback" in results[1]


@pytest.mark.long
@pytest.mark.java
@pytest.mark.browser
@pytest.mark.sockets
def test_the_page_shows_where_the_rules_differ():
    with served_lessons() as server, student_at(f"{server.address}#7.7") as student:
        student.writes(LOSES_JOINERS)
        student.makes("Check with TLC")
        student.page.wait_for_selector("text=Undecided.", timeout=180_000)
        student.sees("Your rule differs from the lesson's.", ".box.plain")
        student.sees("The sites are s1, s2 and so on.", "#controls")
        student.page.click("text=The values where the rules differ")
        student.sees("gone = {", "#controls")
        student.looks("rules-differ")
