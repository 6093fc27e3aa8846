"""A model is as expected only if TLC's verdict, property and counts are those in `models.toml`."""

import contextlib
import io
import json
import tomllib
from collections.abc import Iterator
from pathlib import Path

import attrs
import pytest
from rich.console import Console

from support.effort import sample
from vsync.cli.modelcheck.model_report import new_counts
from vsync.errors import EngineError, InputError
from vsync.files.locate import module_folders, spec_directory
from vsync.modelcheck.catalog.digests import model_digests
from vsync.modelcheck.catalog.findings import story_of
from vsync.modelcheck.catalog.models import load_models, models_to_verify, select
from vsync.modelcheck.catalog.pins import update_pins
from vsync.modelcheck.catalog.reports import results_json, results_table
from vsync.modelcheck.catalog.running import (
    ModelEvent,
    ModelFinished,
    ModelResult,
    ModelStarted,
    _Runner,
    differences_from,
    refuse_empty,
    run_models,
)
from vsync.modelcheck.tlc.reached import reached_in, watching
from vsync.modelcheck.tlc.shared_jvm import can_share
from vsync.modelcheck.tlc.tlc import TlcResult, TlcVerdict

COUNTER = r"""
---- MODULE MCCounter ----
EXTENDS Naturals
VARIABLE x
Init == x = 0
Step == x < 3 /\ x' = x + 1
Spec == Init /\ [][Step]_x
Small == x < 4
Tiny == x < 3
NeverThree == x # 3
====
""".lstrip()

GOOD = """\
# Counts from 0 to 3.
[MCCounter]
checks = "Counter"
kind = "safety"
tier = "quick"
verdict = "holds"
states = 4          # 0 to 3
depth = 4
note = "up to 3"
seconds = 2

[MCCounter_Tiny]    # must fail
module = "MCCounter"
checks = "Counter"
kind = "planted bug"
tier = "full"
verdict = "violated"
by = "Tiny"
note = "one too few"
"""


@pytest.fixture
def spec(tmp_path: Path) -> Path:
    """A specification with one module, one model that holds and one that must fail."""
    (tmp_path / "MCCounter.tla").write_text(COUNTER)
    (tmp_path / "MCCounter.cfg").write_text("CHECK_DEADLOCK FALSE\nSPECIFICATION Spec\nINVARIANT Small\n")
    (tmp_path / "MCCounter_Tiny.cfg").write_text(
        "CHECK_DEADLOCK FALSE\nSPECIFICATION Spec\nINVARIANTS Small Tiny NeverThree\n"
    )
    (tmp_path / "models.toml").write_text(GOOD)
    return tmp_path


def edited(spec: Path, old: str, new: str) -> Path:
    """The path of the list of models, after replacing `old` in it by `new`."""
    assert old in GOOD
    path = spec / "models.toml"
    path.write_text(GOOD.replace(old, new))
    return path


def tlc_result(verdict: TlcVerdict, violated: str | None = None, **numbers: int) -> TlcResult:
    """A result of TLC, for the tests."""
    return TlcResult(
        verdict=verdict,
        violated=violated,
        candidates=(violated,) if violated else (),
        message="so says TLC",
        distinct=numbers.get("distinct", 4),
        generated=5,
        depth=numbers.get("depth", 4),
        seconds=7.4,
        counterexample=(),
        loops_to=None,
        printed=(),
        evaluated=(),
        workers=numbers.get("workers", 1),
        version="TLC",
        exit_code=0,
        output="",
    )


# ------------------------------------------------------------------------------------------------- reading


def test_the_models_are_read_with_their_defaults(spec: Path) -> None:
    """The module follows from the configuration's name unless it is given; deadlocks are checked only on request."""
    holds, fails = load_models(spec / "models.toml")
    assert (holds.name, holds.module.name, holds.config.name) == (
        "MCCounter",
        "MCCounter.tla",
        "MCCounter.cfg",
    )
    assert (fails.module.name, fails.config.name) == ("MCCounter.tla", "MCCounter_Tiny.cfg")
    assert (holds.states, holds.depth, holds.deadlock, holds.by) == (4, 4, False, None)
    assert (fails.kind, fails.by, fails.heap_mb) == ("planted bug", "Tiny", 1024)


@pytest.mark.parametrize(
    ("old", "new", "words"),
    [
        ("depth = 4", "dept = 4", "did you mean depth"),
        ("states = 4", 'states = "4"', "of type int"),
        ("states = 4", "states = true", "of type int"),
        ("depth = 4", "depth = 0", "above 0"),
        ('kind = "safety"', 'kind = "safe"', "safety, refinement, liveness, planted bug or reached"),
        ('tier = "quick"', 'tier = "fast"', "quick or full"),
        ('note = "up to 3"', "", "the key note"),
        ('note = "up to 3"', 'note = ""', "the key note"),
        ("[MCCounter]", "[MCMissing]", r"MCMissing\.cfg"),
        ('module = "MCCounter"', 'module = "MCMissing"', r"MCMissing\.tla"),
        ('by = "Tiny"', 'by = "Huge"', "Small, Tiny, NeverThree"),
        ('by = "Tiny"', 'by = "Deadlock"', "Small, Tiny, NeverThree"),
        ('by = "Tiny"', "", "`by` is None"),
        ('by = "Tiny"', 'by = "Tiny"\nstates = 3', "only where the verdict is 'holds'"),
        ('verdict = "violated"', 'verdict = "holds"', "planted bug must have the verdict 'violated'"),
        ('verdict = "holds"', 'verdict = "holds"\nby = "Small"', "`by` is not allowed"),
        (
            'verdict = "holds"',
            'verdict = "holds"\nreaches = ["Small"]',
            "'Small' in `reaches` must end with Inv or Step",
        ),
        (
            'by = "Tiny"',
            'by = "Tiny"\nreaches = ["SometimesTwoInv"]',
            "`reaches` is allowed only where the verdict is 'holds'",
        ),
        ("[MCCounter_Tiny]", "[MCCounter]", "TOML"),
        ("# Counts", 'title = "models"\n# Counts', "outside the tables"),
    ],
)
def test_a_bug_in_the_list_of_models_is_reported(spec: Path, old: str, new: str, words: str) -> None:
    """A wrong entry in the list of models is refused, and the message says what was expected."""
    with pytest.raises(InputError, match=words):
        load_models(edited(spec, old, new))


def test_a_missing_list_of_models_is_reported(tmp_path: Path) -> None:
    """The error names the missing file."""
    with pytest.raises(InputError, match=r"models\.toml"):
        load_models(tmp_path / "models.toml")


def test_models_are_selected_by_name_by_module_and_by_tier(spec: Path) -> None:
    """A name selects a model, or all models of a module; without names the tier decides."""
    models = load_models(spec / "models.toml")
    assert [model.name for model in select(models, tier="quick")] == ["MCCounter"]
    assert select(models, tier="full") == select(models) == models
    assert [model.name for model in select(models, ["MCCounter_Tiny"], "quick")] == ["MCCounter_Tiny"]
    assert select(models, ["Counter"]) == models
    with pytest.raises(InputError, match=r"did you mean .*MCCounter"):
        select(models, ["MCCountr"])
    with pytest.raises(InputError, match="see vsync models --list --full"):
        select(models, ["zzz"])
    with pytest.raises(InputError, match="quick or full"):
        select(models, tier="slow")


# ------------------------------------------------------------------------------------------------- checking


@pytest.mark.parametrize(
    ("tlc", "reasons"),
    [
        (tlc_result(TlcVerdict.HOLDS), ()),
        (tlc_result(TlcVerdict.HOLDS, distinct=5), ("TLC found 5 distinct states, but 4 are pinned",)),
        (tlc_result(TlcVerdict.HOLDS, depth=5), ("TLC reached depth 5, but 4 is pinned",)),
        (tlc_result(TlcVerdict.HOLDS, depth=5, workers=2), ()),
        (
            tlc_result(TlcVerdict.INVARIANT, "Small"),
            ("it should hold, but TLC reports invariant violated (Small): so says TLC",),
        ),
        (
            tlc_result(TlcVerdict.DEADLOCK, "Deadlock"),
            ("it should hold, but TLC reports deadlock reached: so says TLC",),
        ),
        (tlc_result(TlcVerdict.CONFIG_ERROR), ("it should hold, but TLC reports configuration is wrong: so says TLC",)),
    ],
)
def test_a_model_that_must_hold_is_held_against_its_pins(spec: Path, tlc: TlcResult, reasons: tuple[str, ...]) -> None:
    """The verdict and the number of states must be as expected; the depth only with one worker."""
    assert differences_from(load_models(spec / "models.toml")[0], tlc) == reasons


@pytest.mark.parametrize(
    ("tlc", "words"),
    [
        (tlc_result(TlcVerdict.INVARIANT, "Tiny"), None),
        (
            tlc_result(TlcVerdict.INVARIANT, "NeverThree"),
            "Tiny should be violated, but TLC reports a violation of NeverThree",
        ),
        (tlc_result(TlcVerdict.HOLDS), "the planted bug was not found"),
        (tlc_result(TlcVerdict.TEMPORAL), "a violation of an unnamed property"),
        (tlc_result(TlcVerdict.PARSE_ERROR), "reports module does not parse"),
    ],
)
def test_a_planted_bug_must_be_found_by_the_property_named(spec: Path, tlc: TlcResult, words: str | None) -> None:
    """Violating another property, an error, or no violation is not the expected result."""
    reasons = differences_from(load_models(spec / "models.toml")[1], tlc)
    assert (len(reasons), words or "") == (0, "") if words is None else words in reasons[0]


# ------------------------------------------------------------------------------------------- what is reached


@pytest.mark.java
def test_a_model_fails_if_it_does_not_reach_what_it_is_for(spec: Path) -> None:
    """A model that holds must come upon a state, and a step, in which each formula named in `reaches` is false."""
    (spec / "MCCounter_Reached.tla").write_text(
        "---- MODULE MCCounter_Reached ----\nEXTENDS MCCounter\nSometimesTwoInv == x # 2\n"
        "SometimesNineInv == x # 9\nSometimesToThreeStep == ~ (x = 2 /\\ x' = 3)\n"
        "SometimesBackStep == ~ x' < x\n====\n"
    )
    names = ("SometimesTwoInv", "SometimesNineInv", "SometimesToThreeStep", "SometimesBackStep")
    path = edited(spec, 'verdict = "holds"', f'verdict = "holds"\nreaches = {json.dumps(names)}')
    (result,) = run_models(load_models(path)[:1])
    assert result.tlc is not None
    assert (result.tlc.verdict, result.tlc.distinct) == (TlcVerdict.HOLDS, 4)
    assert [reason.split()[0] for reason in result.reasons] == ["SometimesNineInv", "SometimesBackStep"]


@pytest.mark.parametrize(("name", "extended"), [("OwnInv", "MCLive"), ("SharedInv", "MCLive, MCOne_Reached")])
def test_a_case_is_not_taken_from_another_protocol(tmp_path: Path, name: str, extended: str) -> None:
    """It may have a formula of the same name, and come first in the library."""
    for module, text in {
        "MCAnother": "",
        "MCAnother_Reached": "EXTENDS MCAnother\nOwnInv == TRUE\nSharedInv == TRUE",
        "MCOne": "OwnInv == FALSE",
        "MCOne_Reached": "EXTENDS MCOne\nSharedInv == FALSE",
        "MCLive": "EXTENDS MCOne",
    }.items():
        (tmp_path / f"{module}.tla").write_text(f"---- MODULE {module} ----\n{text}\n====\n")
    assert watching(tmp_path / "MCLive.tla", [name])[0].splitlines()[1] == f"EXTENDS {extended}"


@pytest.mark.long
def test_each_model_that_holds_names_what_it_must_reach() -> None:
    """No model of the specification holds only because nothing happens in it."""
    assert [
        model.name for model in load_models(spec_directory()) if model.verdict == "holds" and not model.reaches
    ] == []


# ------------------------------------------------------------------------------------------------- running


@pytest.mark.java
def test_models_are_run_and_reported(spec: Path) -> None:
    """Each model starts and finishes once, and the results come in the order of the request."""
    events: list[ModelEvent] = []
    models = load_models(spec / "models.toml")
    results = run_models(models[::-1], cores=2, on_event=events.append)
    assert [result.model.name for result in results] == ["MCCounter_Tiny", "MCCounter"]
    assert all(result.as_expected and result.pinned for result in results)
    assert sorted(e.model.name for e in events if isinstance(e, ModelStarted)) == [
        "MCCounter",
        "MCCounter_Tiny",
    ]
    assert len([event for event in events if isinstance(event, ModelFinished)]) == 2
    told = {each["model"]: each for each in json.loads(json.dumps(results_json(results)))}
    assert (told["MCCounter"]["states"], told["MCCounter"]["depth"]) == (4, 4)
    assert (told["MCCounter_Tiny"]["violated"], told["MCCounter_Tiny"]["as_expected"]) == ("Tiny", True)
    assert "violates Tiny" in printed(results)
    assert sorted(path.suffix for path in spec.iterdir()) == [".cfg", ".cfg", ".tla", ".toml"]


@pytest.mark.long
@pytest.mark.java
def test_random_runs_find_what_lies_within_their_steps(spec: Path) -> None:
    """A model with `runs` is simulated: it ends although its states do not, and reaches only as far as `steps`."""
    (spec / "MCCounter.tla").write_text(COUNTER.replace("x < 3 /\\ ", "").replace("Never", "FarInv == x < 9\nNever"))
    (spec / "MCCounter.cfg").write_text("CHECK_DEADLOCK FALSE\nSPECIFICATION Spec\n")
    path = edited(spec, "states = 4          # 0 to 3\ndepth = 4", 'runs = 2\nsteps = 5\nreaches = ["FarInv"]')
    path.write_text(f"{path.read_text()}runs = 1\nsteps = 20\n")
    short, bug = load_models(path)
    too_short, enough, found = run_models([short, attrs.evolve(short, name="Long", random=bug.random), bug], cores=1)
    assert too_short.reasons == ("FarInv is never false: the model does not reach that case",)
    assert (enough.reasons, found.reasons) == ((), ())
    assert "holds in 1 random run," in " ".join(printed([enough]).split())
    assert update_pins([enough]) == ()
    assert list(reached_in(enough.tlc.printed)) == ["FarInv"], "once in a run: a line for each state would be slow"


@pytest.mark.long
@pytest.mark.java
def test_the_runs_that_reach_a_case_are_counted(spec: Path) -> None:
    """Each run counts once. A case that is reported again and again at the start of a run does not count more often."""
    cases = "FarInv == x < 9\nStartInv == x > 99\nNever"
    (spec / "MCCounter.tla").write_text(COUNTER.replace("x < 3 /\\ ", "").replace("Never", cases))
    (spec / "MCCounter.cfg").write_text("CHECK_DEADLOCK FALSE\nSPECIFICATION Spec\n")
    keys = 'runs = 3\nsteps = 20\nreaching_runs = 4\nreaches = ["FarInv", "StartInv"]'
    model = load_models(edited(spec, "states = 4          # 0 to 3\ndepth = 4", keys))[0]
    [result] = run_models([model], cores=1)
    assert [reason.partition(":")[0] for reason in result.reasons] == [
        "FarInv is false in 3 runs, not 4",
        "StartInv is false in 0 runs, not 4",
    ]
    modest = attrs.evolve(model, reaching_runs=3, reaches=("FarInv",))
    assert differences_from(modest, result.tlc) == ()
    assert model_digests([modest], ()) != model_digests([attrs.evolve(modest, reaching_runs=4)], ())


@pytest.mark.parametrize(
    ("keys", "problem"),
    [
        ("depth = 4\nruns = 2", "no counts to pin"),
        ("depth = 4\nsteps = 2", "add `runs`"),
        ("depth = 4\nreaching_runs = 2", "add `reaches`"),
    ],
)
def test_keys_of_random_runs_go_together(spec: Path, keys: str, problem: str) -> None:
    """Random runs have no pinned counts, and `steps` means nothing without them."""
    with pytest.raises(InputError, match=problem):
        load_models(edited(spec, "depth = 4", keys))


@pytest.mark.java
def test_what_is_not_as_expected_is_reported(spec: Path) -> None:
    """A wrong pin and a bug that is not found are reported, each with its reason."""
    path = edited(spec, "states = 4 ", "states = 40 ")
    (spec / "MCCounter_Tiny.cfg").write_text("CHECK_DEADLOCK FALSE\nSPECIFICATION Spec\nINVARIANT Small Tiny\n")
    (spec / "MCCounter.tla").write_text(COUNTER.replace("Tiny == x < 3", "Tiny == x < 5"))
    models = load_models(path)
    assert not models[0].runs_alone
    wrong_pin, not_found = run_models(models, cores=1)
    assert wrong_pin.reasons == ("TLC found 4 distinct states, but 40 are pinned",)
    assert "the planted bug was not found" in not_found.reasons[0]
    assert (wrong_pin.has_new_counts, wrong_pin.is_wrong, not_found.is_wrong) == (True, False, True)
    assert "TLC found 4 distinct states, but 40 are pinned" in new_counts([wrong_pin, not_found])
    assert "NOT OK" in printed([not_found])
    assert "the planted bug was not found" in printed([not_found])


@pytest.mark.long
@pytest.mark.java
def test_a_long_model_runs_alone_with_all_the_cores(spec: Path) -> None:
    """Long models run one after the other, each with every core."""
    path = edited(spec, 'tier = "full"', 'tier = "full"\nseconds = 600')
    events: list[ModelEvent] = []
    (result,) = run_models(select(load_models(path), ["MCCounter_Tiny"]), cores=2, on_event=events.append)
    assert (events[0].workers if isinstance(events[0], ModelStarted) else None) == 2
    assert result.as_expected


@pytest.mark.java
def test_a_failure_of_tlc_is_reported_with_its_model(spec: Path) -> None:
    """If TLC fails on a model, for instance for lack of memory, the model is not as expected."""
    path = edited(spec, "depth = 4", "depth = 4\nheap_mb = 1")
    (result,) = run_models(select(load_models(path), ["MCCounter"]))
    assert result.tlc is None
    assert not result.as_expected
    assert "failed" in printed([result])


@pytest.mark.java
def test_without_tlc_no_model_runs(spec: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A broken installation is reported once, not for each model."""
    monkeypatch.setenv("VSYNC_TLA2TOOLS", str(spec / "models.toml"))
    with pytest.raises(EngineError, match=r"tla2tools\.jar"):
        run_models(load_models(spec / "models.toml"))


@pytest.mark.java
def test_a_listener_that_fails_ends_the_run(spec: Path) -> None:
    """An exception in `on_event` ends the run and is raised, and no process is left."""

    def fail(_: ModelEvent) -> None:
        raise ZeroDivisionError

    with pytest.raises(ZeroDivisionError):
        run_models(load_models(spec / "models.toml"), on_event=fail)


def printed(results: list[ModelResult]) -> str:
    """The table of results, as text."""
    console = Console(file=io.StringIO(), width=300)
    console.print(results_table(results))
    assert isinstance(console.file, io.StringIO)
    return console.file.getvalue()


# ------------------------------------------------------------------------------------------------- pinning


def test_pins_are_rewritten_and_nothing_else(spec: Path) -> None:
    """Writing counts changes only them; comments and order stay."""
    path = spec / "models.toml"
    holds, fails = load_models(path)
    results = [
        ModelResult(model=holds, tlc=tlc_result(TlcVerdict.HOLDS, distinct=44), reasons=("44 states",)),
        ModelResult(model=fails, tlc=tlc_result(TlcVerdict.INVARIANT, "Tiny"), reasons=()),
    ]
    assert update_pins(results) == ("MCCounter",)
    assert path.read_text() == GOOD.replace("states = 4 ", "states = 44 "), "no timing is written"
    assert update_pins(results) == ()
    assert [file.name for file in spec.iterdir() if "models" in file.name] == ["models.toml"]


@pytest.mark.parametrize(
    ("line", "length"),
    [('length = "long"', "long"), ("seconds = 2", "brief"), ("seconds = 30", "medium"), ("seconds = 60", "long")],
)
def test_the_length_is_given_or_follows_from_an_old_timing(spec: Path, line: str, length: str) -> None:
    """Release 0.1.0 wrote `seconds` into the lists of users' models."""
    assert load_models(edited(spec, "seconds = 2", line))[0].length == length


def test_an_unknown_length_is_refused(spec: Path) -> None:
    """The message names the choices."""
    with pytest.raises(InputError, match=r"unknown length 'short'.*brief"):
        load_models(edited(spec, "seconds = 2", 'length = "short"'))


def test_missing_pins_are_added_to_their_own_table(spec: Path) -> None:
    """Counts of a new model are written after the last key of its table."""
    path = edited(spec, "states = 4          # 0 to 3\ndepth = 4\n", "")
    holds, _ = load_models(path)
    update_pins([ModelResult(model=holds, tlc=tlc_result(TlcVerdict.HOLDS), reasons=())])
    assert "seconds = 2\nstates = 4\ndepth = 4\n\n[MCCounter_Tiny]" in path.read_text()


def test_what_was_not_expected_is_not_pinned(spec: Path) -> None:
    """No counts are written for an unexpected violation, and no depth that several workers measured."""
    path = spec / "models.toml"
    holds, fails = load_models(path)
    wrong = [
        ModelResult(model=holds, tlc=tlc_result(TlcVerdict.INVARIANT, "Small"), reasons=("wrong",)),
        ModelResult(model=fails, tlc=tlc_result(TlcVerdict.HOLDS), reasons=("wrong",)),
        ModelResult(model=fails, tlc=None, reasons=("failed",)),
    ]
    assert update_pins(wrong) == ()
    assert path.read_text() == GOOD
    update_pins([ModelResult(model=holds, tlc=tlc_result(TlcVerdict.HOLDS, depth=9, workers=2), reasons=())])
    assert tomllib.loads(path.read_text())["MCCounter"]["depth"] == 4


def test_a_depth_does_not_outlast_the_states_with_which_it_was_pinned(spec: Path) -> None:
    """Several workers cannot measure it, and no later run with as many would notice that it is wrong."""
    holds, _ = load_models(path := spec / "models.toml")
    update_pins(
        [ModelResult(model=holds, tlc=tlc_result(TlcVerdict.HOLDS, distinct=9, depth=9, workers=2), reasons=())]
    )
    holds, _ = load_models(path)
    assert (holds.states, holds.depth) == (9, None)


def test_the_states_are_enough_for_a_pin(spec: Path) -> None:
    """Otherwise a large model, which runs with several workers, would have to run again with one."""
    holds, _ = load_models(edited(spec, "depth = 4\n", ""))
    result = ModelResult(model=holds, tlc=tlc_result(TlcVerdict.HOLDS, workers=2), reasons=())
    assert result.pinned
    holds, _ = load_models(edited(spec, "states = 4          # 0 to 3\n", ""))
    assert not ModelResult(model=holds, tlc=result.tlc, reasons=()).pinned


def test_a_list_in_another_layout_keeps_it(spec: Path) -> None:
    """Quoted keys and Windows line ends stay as they are."""
    path = spec / "models.toml"
    holds, _ = load_models(path)
    before = GOOD.replace("states = 4 ", "'states' = 4 ").replace("\n", "\r\n").encode()
    path.write_bytes(before)
    update_pins([ModelResult(model=holds, tlc=tlc_result(TlcVerdict.HOLDS, distinct=44), reasons=())])
    assert path.read_bytes() == before.replace(b"'states' = 4 ", b"'states' = 44 ")


# ------------------------------------------------------------------------------------ the models of `verify`

MODELS = load_models(spec_directory())
OF_VERIFY = models_to_verify(MODELS)
IN_CI = {model.name: model for model in MODELS if model.in_ci}
TOLD = {
    "MCGbcast_EndsAtOnce": "trace",
    "MCGroups_KeepsTheDead": "formula",
    "MCSiteViews_MinorityGoesOn": "formula",
    "MCStateStream_ExcludesLastHolder": "formula",
}
"""The models of CI whose stories are checked, too, each with the source of its argument."""
OF_EACH_KIND = (
    "MCLease",
    "MCLifecycleLearnerLeft",
    "MCReads",
    "MCGivingWay",
    "MCProveGbcastUnordered",
    "MCProveSiteViewsJoin",
)
"""Safety, refinement, liveness, random runs, and ties to proofs. For the others, the gate relies on `test_checked`."""


def test_verify_has_models_of_every_protocol() -> None:
    """Of each module in `spec/` that has models, `verify` runs one that holds, and one with a planted bug."""
    protocols = {model.checks for model in load_models(spec_directory()) if not model.checks.startswith("PR")}
    for verdict in ("holds", "violated"):
        assert {model.checks for model in OF_VERIFY if model.verdict == verdict} == protocols


@pytest.fixture(scope="module")
def runner() -> Iterator[_Runner]:
    """One runner for all models, so that they share a JVM as they do in `vsync models`."""
    runner = _Runner(on_event=lambda _: None, library=tuple(module_folders()), shares=can_share())
    with contextlib.closing(runner):
        yield runner


@pytest.mark.java
@pytest.mark.parametrize("name", sample(IN_CI, "MCGbcast_EndsAtOnce", "MCGroups_KeepsTheDead", *OF_EACH_KIND))
def test_models_of_ci_are_as_expected(name: str, runner: _Runner) -> None:
    """TLC says of the specification what the lists of models say. A planted bug is argued from its run."""
    result = runner.run(IN_CI[name], workers=1)
    assert (result.reasons, result.warnings) == ((), ())
    if name in TOLD:
        story = story_of(result, library=module_folders())
        assert story.conclusion.source == TOLD[name]
        assert any(each.startswith("However, ") for each in story.conclusion.argument)
        assert [step.told for step in story.steps if step.told.startswith(step.variables)] == [], "all are in words"


def test_a_model_without_an_initial_state_is_refused_even_if_it_lists_no_property(tmp_path: Path) -> None:
    """It would be free of deadlocks. Only a model of assumptions, which has no specification, needs no state."""
    config = tmp_path / "Empty.cfg"
    model = attrs.evolve(load_models(spec_directory())[0], config=config, deadlock=True)
    config.write_text("CONSTANT Limit = 2\n")
    refuse_empty(model, tlc_result(TlcVerdict.HOLDS, distinct=0))
    for text in ("SPECIFICATION Spec\n", "INIT Init\nNEXT Next\n"):
        config.write_text(text)
        with pytest.raises(InputError, match="has no initial state"):
            refuse_empty(model, tlc_result(TlcVerdict.HOLDS, distinct=0))
