"""Apalache gets the questions in apalache.toml, its answers must be consistent, and counterexamples become traces.

Apalache itself is not needed: programs that print and exit as it does stand in for it. The files `*.out` have its
output for two mistakes in the definition `Adopted`. `test_verdicts.py` has the deadlocks, and the checks of `start`.
"""

import json
import re
import shutil
from pathlib import Path

import attrs
import pytest

from support.command_line import is_running, needs_proc
from vsync.check.checker import check_file
from vsync.cli import main
from vsync.cli.modelcheck import apalache_models
from vsync.errors import EngineError, InputError
from vsync.files.locate import spec_directory, spec_file
from vsync.modelcheck.apalache import listing
from vsync.modelcheck.apalache.apalache import EngineMissing, find_apalache
from vsync.modelcheck.apalache.itf import NESTING_MAX, read_itf
from vsync.modelcheck.apalache.symbolic_models import (
    SymbolicResult,
    load_symbolic_models,
    run_symbolic_models,
    summary,
    write_counterexample,
)
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.catalog.results import APALACHE, update_results
from vsync.modelcheck.tla.behaviours import service_events
from vsync.modelcheck.tla.pruned import definitions_in
from vsync.modelcheck.tla.tla_source import modules_used
from vsync.modelcheck.tla.values import Function
from vsync.modelcheck.tlc.tlc import find_java

ITF = Path(__file__).parent / "apalache" / "installs_after_flush.itf.json"
WITH_CONSTANTS = ITF.with_name("agreement_minority.itf.json")
AGREEMENT = ("--spec-directory", str(ITF.parent))
"""The options that select a user's inductive models."""

HOLDS = 'echo "The outcome is: NoError   I@10:00:00.000"; echo "EXITCODE: OK"'
VIOLATED = f"""\
for word in "$@"; do case "$word" in --run-dir=*) run="${{word#--run-dir=}}";; esac; done
mkdir -p "$run"; cp {ITF} "$run/violation1.itf.json"
echo "State 10: state invariant 0 violated.   E@10:00:00.000"
echo "The outcome is: Error   I@10:00:00.000"; echo "EXITCODE: ERROR (12)"; exit 12"""


@pytest.fixture
def fake(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):  # type: ignore[no-untyped-def]
    """Puts a program in Apalache's place, and returns the file to which it writes its arguments."""

    def install(body: str) -> Path:
        program, notes = tmp_path / "apalache-mc", tmp_path / "arguments"
        program.write_text(f'#!/bin/sh\necho "$@" >> {notes}\n{body}\n')
        program.chmod(0o755)
        monkeypatch.setenv("VSYNC_APALACHE", str(program))
        return notes

    return install


LIBRARY = """\
---- MODULE Lib ----
EXTENDS Integers

Unused == 1
Limit ==
    CHOOSE n \\in Nat : n > 2
Adopted(r) == r.view + r[1] + Limit
====
"""
BOUNDED = """\
---- MODULE Bounded ----
EXTENDS Lib
VARIABLE
  \\* @type: Int;
  x
OVERRIDE_Limit == 3
CInit == TRUE
Init == x = 0
Next == x' = Adopted(x)
Small == x < 3
====
"""
TABLE = """
[{name}]
module = "Bounded"
checks = "Lib"
kind = "bounded"
constants = "CInit"
init = "Init"
next = "Next"
invariant = "Small"
length = 10
verdict = "{verdict}"
tlc = "MCBounded"
note = "a counter"
"""


@pytest.fixture(autouse=True)
def own(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The working directory, with two bounded models of a user."""
    (directory := tmp_path / "own").mkdir()
    (directory / "Lib.tla").write_text(LIBRARY)
    (directory / "Bounded.tla").write_text(BOUNDED)
    tables = TABLE.format(name="Bounded", verdict="holds") + TABLE.format(name="Bounded_Bug", verdict="violated")
    (directory / "apalache.toml").write_text(tables)
    monkeypatch.chdir(directory)
    return directory


def models(*names: str):  # type: ignore[no-untyped-def]
    """Returns models of the user, or of the specification."""
    lists = (Path("apalache.toml"), ITF.with_name("apalache.toml"), spec_file("apalache.toml"))
    known = {model.name: model for path in lists for model in load_symbolic_models(path)}
    return [known[name] for name in names]


def failure(name: str = "Bounded", seconds: float | None = None) -> str:
    """Returns the reason why a model without a verdict is not as expected."""
    [result] = run_symbolic_models(models(name), timeout_seconds=seconds)
    assert not result.as_expected
    assert not result.has_verdict
    return result.reasons[0]


# -------------------------------------------------------------------------------------------- the questions


@pytest.mark.java
def test_a_bounded_model_is_one_question(fake) -> None:  # type: ignore[no-untyped-def]
    """The question has the constants, initial states, steps, invariant and length in apalache.toml."""
    notes = fake(HOLDS)
    [result] = run_symbolic_models(models("Bounded"))
    assert result.as_expected
    words = notes.read_text().split()
    expected = ["check", "--cinit=CInit", "--init=Init", "--next=Next", "--inv=Small", "--length=10"]
    assert words[:6] == expected
    assert words[-1].endswith("spec/Bounded.tla")


@pytest.mark.java
def test_an_inductive_model_is_five_questions(fake) -> None:  # type: ignore[no-untyped-def]
    """The invariant holds at first, each step keeps it, and it implies the property. Runs stay within `start`."""
    notes = fake(HOLDS)
    [result] = run_symbolic_models(models("APAgreement"))
    assert result.as_expected
    asked = [re.findall(r"--(?:init|inv|length)=(\S+)", line) for line in notes.read_text().splitlines()]
    assert asked == [
        ["Init", "TypedAgreedInv", "0"],
        ["AgreedInit", "TypedAgreedInv", "1"],
        ["AgreedInit", "AgreementInv", "0"],
        ["Init", "AgreedInit", "0"],
        ["AgreedInit", "AgreedInit", "1"],
    ]


@pytest.mark.java
def test_a_violation_where_none_is_expected_is_reported(fake) -> None:  # type: ignore[no-untyped-def]
    """Unexpected violations, planted bugs that are not found, and violations by another question are reported."""
    fake(VIOLATED)
    flush, planted, step = run_symbolic_models(models("Bounded", "Bounded_Bug", "APAgreement_Minority"))
    assert flush.reasons == ("Apalache reports violated (bounded), but apalache.toml says holds",)
    assert planted.as_expected
    assert step.reasons == ("Apalache reports violated (at first), but apalache.toml says violated (step)",)
    fake(HOLDS)
    [missed] = run_symbolic_models(models("Bounded_Bug"))
    assert missed.reasons == ("Apalache reports holds, but apalache.toml says violated (bounded)",)


# ------------------------------------------------------------------------------------- what is not believed


@pytest.mark.java
@pytest.mark.parametrize(
    ("body", "said"),
    [
        ("exit 0", "disagree"),
        ('echo "The outcome is: NoError"; exit 0', "disagree"),
        ('echo "The outcome is: Error"; echo "EXITCODE: OK"', "disagree"),
        ('echo "The outcome is: NoError"; echo "EXITCODE: ERROR (12)"; exit 12', "disagree"),
        ('echo "The outcome is: Error"; echo "EXITCODE: ERROR (12)"; exit 12', "violation1.itf.json"),
        ('echo "[Flush.tla:1:1]: Error when computing the type of X"; exit 120', "computing the type of X"),
        ("exit 150", "does not parse"),
        ("exit 75", "cannot evaluate"),
        ('echo "java.lang.OutOfMemoryError" >&2; exit 255', "OutOfMemoryError"),
        ('echo "java.lang.UnsupportedClassVersionError" >&2; exit 1', "too old for this Apalache"),
        ("exit 3", "no exit code that Apalache documents"),
        ("kill -9 $$", "exit code -9"),
        (VIOLATED.replace(f"cp {ITF}", "echo '{}' > $run/violation1.itf.json; true"), "vars"),
    ],
)
def test_what_does_not_agree_is_no_verdict(fake, body: str, said: str) -> None:  # type: ignore[no-untyped-def]
    """Exit code, outcome and counterexample must be consistent."""
    fake(body)
    assert said in failure()


@needs_proc
@pytest.mark.java
def test_one_that_hangs_is_ended(fake, tmp_path: Path) -> None:  # type: ignore[no-untyped-def]
    """A run that hangs is ended, with all its processes."""
    fake(f"sleep 60 & echo $! > {tmp_path}/pid; wait; touch {tmp_path}/finished")
    assert "still running" in failure(seconds=3)
    assert not is_running(int((tmp_path / "pid").read_text()))
    assert not (tmp_path / "finished").exists()


# -------------------------------------------------------------------------------------------- not installed


@pytest.mark.java
def test_where_it_is_not_installed_nothing_is_checked(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """Each model is "not run", the answer says what to install, and the exit code is 2."""
    monkeypatch.delenv("VSYNC_APALACHE", raising=False)
    monkeypatch.setenv("PATH", str(tmp_path))
    assert main(["models", "--engine", "apalache", "--spec-directory", ".", "--json"]) == 2
    told = json.loads(capsys.readouterr().out)
    assert told["verdict"] == "not judged"
    assert "VSYNC_APALACHE" in told["error"]
    assert len(told["models"]) == 2
    assert all(model["not_run"] and model["verdict"] is None for model in told["models"])
    with pytest.raises(EngineMissing, match="apalache-mc on the PATH"):
        find_apalache({"PATH": str(tmp_path)})
    (tmp_path / "apalache-mc").write_text("#!/bin/sh\n")
    (tmp_path / "apalache-mc").chmod(0o755)
    assert find_apalache({"PATH": str(tmp_path)}) == (str(tmp_path / "apalache-mc"),)
    with pytest.raises(EngineError, match="no such file"):
        find_apalache({"VSYNC_APALACHE": str(tmp_path / "nothing")})
    (tmp_path / "apalache.jar").write_text("")
    assert find_apalache({"VSYNC_APALACHE": str(tmp_path / "apalache.jar")})[-2:] == (
        "-jar",
        str(tmp_path / "apalache.jar"),
    )


def test_its_absence_is_reported_before_any_model_is_made(vsync, tmp_path: Path, monkeypatch) -> None:
    """Making the models of the proofs takes long."""
    monkeypatch.delenv("VSYNC_APALACHE", raising=False)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(apalache_models, "all_models", lambda _: pytest.fail("the models were made"))
    assert vsync("models", "--engine", "apalache", "flush") == 2
    assert "Apalache is not installed" in vsync.err


def test_the_stored_list_counts_only_for_the_files_that_it_was_made_from(tmp_path: Path) -> None:
    """A verdict that the record does not have for the listed digest is not current."""
    path = Path(shutil.copytree(spec_file("apalache.toml").parent, tmp_path / "checks" / "apalache"), "apalache.toml")
    (tmp_path / "checks" / "proofs").mkdir()
    (system := tmp_path / "checks" / "proofs" / "PRMulticasts.tla").write_text("first")
    model = attrs.evolve(models("Bounded")[0], name="APProveFlush", proof="flush")
    path.with_name(listing.FILE).write_bytes(listing.listing_of(path, [model]))
    results = tmp_path / "results.toml"
    results.touch()
    for digest, version in ((model.digest(), "0.62.1"), ("another", None)):
        update_results(results, APALACHE, {model.name: {"verdict": "holds", "apalache": "0.62.1", "digest": digest}})
        (listed,) = listing.listed_models(path)
        assert (listed.questions, listed.confirmed_by()) == (model.questions, version)
    for edited in (path, system):
        text = edited.read_text()
        edited.write_text(f"{text}\n")
        assert listing.listed_models(path) is None
        edited.write_text(text)


@pytest.mark.java
def test_some_checked_and_some_not_is_not_checked(fake, capsys: pytest.CaptureFixture[str]) -> None:  # type: ignore[no-untyped-def]
    """If some models are not checked, the exit code is 2, and the table shows the others."""
    fake(f'case "$@" in *=NextMinority*) exit 255;; esac; {HOLDS}')
    assert main(["models", "--engine", "apalache", *AGREEMENT, "APAgreement", "APAgreement_Minority", "--json"]) == 2
    first, second = json.loads(capsys.readouterr().out)["models"]
    assert (first["as_expected"], first["verdict"]) == (True, "holds")
    assert (second["as_expected"], second["verdict"]) == (False, None)
    assert main(["models", "--engine", "apalache", "--spec-directory", ".", "Bounded_Bug"]) == 1
    assert main(["models", "--engine", "apalache", "--spec-directory", ".", "Bounded"]) == 0


@pytest.mark.parametrize(("words", "limit"), [([], None), (["--time-limit", "5"], 5)])
def test_there_is_no_time_limit_unless_one_is_given(words, limit, fake, monkeypatch: pytest.MonkeyPatch) -> None:
    """On a busy host, the slowest proof would outlast any default."""
    fake(HOLDS)
    limits = []

    def run(models, *, timeout_seconds, on_result):  # type: ignore[no-untyped-def]
        limits.append(timeout_seconds)
        return [SymbolicResult(model=model, not_run="not started") for model in models]

    monkeypatch.setattr("vsync.cli.modelcheck.apalache_models.run_symbolic_models", run)
    assert main(["models", "--engine", "apalache", *AGREEMENT, "APAgreement", *words]) == 2
    assert limits == [limit]


@pytest.mark.parametrize("words", [["--distributed"], ["APNothing"]])
def test_what_makes_no_sense_is_refused(words: list[str], capsys: pytest.CaptureFixture[str]) -> None:
    """Options that make no sense are refused with exit code 2."""
    assert main(["models", "--engine", "apalache", *words]) == 2
    assert main(["models", "--time-limit", "5", "MCFlush"]) == 2
    assert "--time-limit" in capsys.readouterr().err


# ------------------------------------------------------------------------------------------ counterexamples


@pytest.mark.java
def test_a_counterexample_becomes_a_trace_that_is_rejected(fake, tmp_path: Path) -> None:  # type: ignore[no-untyped-def]
    """The trace of a counterexample breaks exactly the guarantee of the planted bug."""
    fake(VIOLATED)
    [result] = run_symbolic_models(models("Bounded_Bug"))
    path = write_counterexample(result, tmp_path / "found")
    assert path is not None
    check_result = check_file(path)
    assert {violation.guarantee for violation in check_result.violations} == {"VirtualSynchrony"}
    written = json.loads((tmp_path / "found" / "Bounded_Bug.itf.json").read_bytes())
    assert written["#meta"].pop("violates") == result.refuted.question.invariant
    assert written == json.loads(ITF.read_bytes())
    assert main(["check", str(path)]) == 1


@pytest.mark.java
def test_constants_in_the_states_are_skipped(fake, tmp_path: Path) -> None:  # type: ignore[no-untyped-def]
    """Apalache writes the constants into each state; without histories its own file is all that is written."""
    trace = read_itf(WITH_CONSTANTS.read_bytes(), name="it")
    assert [set(state) for state in trace.states] == [{"promised", "accepted"}] * 2
    fake(VIOLATED.replace(str(ITF), str(WITH_CONSTANTS)))
    words = [
        "models",
        "--engine",
        "apalache",
        *AGREEMENT,
        "APAgreement_Minority",
        "--counterexamples",
        str(tmp_path / "found"),
    ]
    assert main(words) != 2
    assert [path.name for path in (tmp_path / "found").iterdir()] == ["APAgreement_Minority.itf.json"]


def test_each_value_of_the_format_is_read() -> None:
    """All kinds of values are read, and equal values are equal."""
    values = {
        "a": 7,
        "b": {"#bigint": "-12345678901234567890"},
        "c": [True, "x"],
        "d": {"#tup": ["p", {"#bigint": "1"}]},
        "e": {"#set": [{"#set": []}, {"field": 1}]},
        "f": {"#map": [[{"#tup": [1, 2]}, "y"]]},
        "g": {"#unserializable": "SUBSET {1, 2}"},
        "h": {"#bigint": "9" * 5000},
    }
    trace = read_itf(json.dumps({"vars": sorted(values), "states": [{"#meta": {}, **values}]}).encode(), name="it")
    assert trace.states[0] == {
        "a": 7,
        "b": -12345678901234567890,
        "c": (True, "x"),
        "d": ("p", 1),
        "e": frozenset({frozenset(), Function(field=1)}),
        "f": {(1, 2): "y"},
        "g": "SUBSET {1, 2}",
        "h": "9" * 5000,
    }


@pytest.mark.parametrize(
    "content",
    [
        "",
        "[]",
        '{"vars": "x", "states": [{}]}',
        '{"vars": [], "states": []}',
        '{"vars": ["x"], "states": [{}]}',
        '{"vars": [], "states": [{"x": 1}]}',
        '{"vars": ["x"], "states": [{"x": 1.5}]}',
        '{"vars": ["x"], "states": [{"x": null}]}',
        '{"vars": ["x"], "states": [{"x": NaN}]}',
        '{"vars": ["x"], "states": [{"x": 1, "x": 2}]}',
        '{"vars": ["x"], "states": [{"x": {"#bigint": 7}}]}',
        '{"vars": ["x"], "states": [{"x": {"#bigint": "seven"}}]}',
        '{"vars": ["x"], "states": [{"x": {"#set": 1}}]}',
        '{"vars": ["x"], "states": [{"x": {"#set": [], "#tup": []}}]}',
        '{"vars": ["x"], "states": [{"x": {"#map": [[1]]}}]}',
        '{"vars": ["x"], "states": [{"x": {"#map": [[1, 2], [1, 3]]}}]}',
        '{"vars": ["x"], "states": [{"x": {"#unserializable": 7}}]}',
        '{"vars": ["x"], "states": [{"x": 1}], "loop": 1}',
        '{"vars": ["x"], "states": [' + "[" * 100_000,
    ],
)
def test_what_is_not_of_the_format_is_refused(content: str) -> None:
    """Values of an unknown form are refused."""
    with pytest.raises(InputError, match="it"):
        read_itf(content.encode(), name="it")


@pytest.mark.parametrize(("opens", "closes"), [("[", "]"), ('{"a": ', "}")])
def test_a_file_that_nests_too_deeply_is_refused(opens: str, closes: str) -> None:
    """The object, its states and the state are the first three levels."""

    def nested(depth: int) -> bytes:
        return ('{"vars": ["x"], "states": [{"x": ' + opens * depth + "1" + closes * depth + "}]}").encode()

    assert read_itf(nested(NESTING_MAX - 3), name="it").states
    for depth in (NESTING_MAX - 2, 700, 100_000):
        with pytest.raises(InputError, match=f"nest more than {NESTING_MAX} levels"):
            read_itf(nested(depth), name="it")


def test_a_run_without_histories_is_no_trace() -> None:
    """A counterexample without histories, as for an inductive invariant, gives no trace."""
    with pytest.raises(InputError, match="history"):
        list(service_events(read_itf(b'{"vars": [], "states": [{}]}', name="it"), name="it"))


# ----------------------------------------------------------------------------------- what Apalache is given


@pytest.mark.long
def test_each_model_is_checked_by_tlc_too() -> None:
    """TLC checks the same module, or one that extends it, with the same verdict."""
    of_tlc = {model.name: model for model in load_models(spec_directory())}
    for model in load_symbolic_models(spec_file("apalache.toml")):
        assert of_tlc[model.tlc].verdict == model.verdict, model.name
        assert model.module.stem in modules_used(of_tlc[model.tlc].module, ()), model.name


def test_apalache_gets_only_the_definitions_that_a_model_uses() -> None:
    """It would refuse the others, and it replaces a definition only after it has checked its type."""
    texts = models("Bounded")[0].input().texts
    assert definitions_in(texts["Lib"]).keys() == {"Limit", "Adopted"}
    assert "Limit == 3" in texts["Lib"]


@pytest.mark.java
@pytest.mark.parametrize(
    ("output", "code", "said"),
    [
        ("wrong_type.out", 120, '[Lib.tla:7:15]: Cannot apply r to the argument "view"'),
        ("unknown_operator.out", 255, "Lib.tla:7:19 Unknown operator: `nope'"),
    ],
)
def test_an_error_has_its_cause_and_the_line_of_the_original(fake, output: str, code: int, said: str) -> None:
    """Apalache speaks of a line of the pruned copy, and its last error only follows from the first."""
    fake(f"cat {ITF.with_name(output)}; exit {code}")
    assert said in failure()


@pytest.mark.java
@pytest.mark.parametrize(("before", "runs"), [("", 2), ("echo BoundedChecker;", 1)])
def test_apalache_gets_the_modules_as_written_if_it_rejects_the_pruned_ones(fake, before: str, runs: int) -> None:
    """A failure after it has begun to check is no rejection."""
    notes = fake(f'for main; do :; done; grep -q Unused "${{main%/*}}/Lib.tla" || {{ {before} exit 255; }}; {HOLDS}')
    [result] = run_symbolic_models(models("Bounded"))
    assert len(notes.read_text().splitlines()) == runs
    assert result.as_expected == (runs == 2)


def test_a_line_of_an_override_is_cited_where_it_was_written() -> None:
    """In the copy, it stands in place of the definition that it replaces."""
    assert models("Bounded")[0].input().cited("/copy/Lib.tla:4:10-4:11: wrong") == "Bounded.tla:6:10: wrong"


# ---------------------------------------------------------------------------------------- recorded verdicts


@pytest.mark.java
def test_a_verdict_is_claimed_only_for_the_input_on_which_apalache_gave_it(fake, vsync, own: Path) -> None:
    """A changed definition, type, question or verdict makes it stale; a changed comment does not."""

    def recorded() -> list[str | None]:
        assert vsync(*words, "--list", "--json") == 0
        return [model["recorded"] for model in vsync.json["models"]]

    words = ("models", "--engine", "apalache", "--spec-directory", own)
    assert recorded() == [None, None]
    fake(f'echo "# APALACHE version: 0.62.1 | build: v0.62.1"; {HOLDS}')
    assert vsync(*words, "--pin") == 1
    assert recorded() == ["0.62.1", None], "an unexpected verdict is not recorded"
    for name, old, new, version in (
        ("Lib.tla", "EXTENDS Integers", "EXTENDS Integers (* whole numbers *)", "0.62.1"),
        ("Lib.tla", "r[1]", "r[2]", None),
        ("Bounded.tla", "@type: Int", "@type: Str", None),
        ("apalache.toml", "length = 10", "length = 11", None),
        ("apalache.toml", '"holds"', '"violated"', None),
    ):
        text = (own / name).read_text()
        (own / name).write_text(text.replace(old, new))
        assert recorded()[0] == version, new
        assert vsync(*words, "--list") == 0
        assert ("changed since" in vsync.out) == (version is None)
        (own / name).write_text(text)


@pytest.mark.java
def test_its_launcher_gets_our_java_and_its_marked_error_is_shown(fake) -> None:
    """A later line speaks of an error, too."""
    fake('echo "wrong $(command -v java)   E@10:00:00.000"; echo "It took an error 0 s   I@10:00:00.000"; exit 120')
    assert f"wrong {find_java()};" in failure()


@pytest.mark.parametrize("loop", [0, 1])
def test_the_loop_of_an_infinite_run_is_shown(vsync, tmp_path: Path, loop: int) -> None:
    """Without it, the counterexample to a temporal property would seem to end."""
    path = tmp_path / "run.itf.json"
    path.write_text(json.dumps({"vars": ["x"], "states": [{"x": 0}, {"x": 1}, {"x": 2}], "loop": loop}))
    assert vsync("show", path, "-o", tmp_path / "run.svg") == 1
    assert f"repeats forever from state {loop}" in " ".join(vsync.out.split())
    assert f"state {loop}, where the loop begins" in (tmp_path / "run.svg").read_text(encoding="utf-8")


def test_a_counterexample_without_histories_is_drawn(tmp_path: Path) -> None:
    """Each site has a card, and the changes of its variables are listed."""
    sample = Path(__file__).parent / "apalache" / "agreement_minority.itf.json"
    assert main(["show", str(sample), "-o", str(tmp_path / "a.svg")]) == 1
    assert ": accepted = {&lt;&lt;" in (tmp_path / "a.svg").read_text(encoding="utf-8")


@pytest.mark.java
def test_the_real_apalache_proves_the_invariant_and_refutes_the_mistakes(tmp_path: Path) -> None:
    """Its counterexamples are drawn."""
    try:
        find_apalache()
    except EngineMissing as missing:
        pytest.skip(str(missing))
    names = ("APAgreement", "APAgreement_Minority", "APAgreement_Forgets")
    assert main(["models", "--engine", "apalache", *AGREEMENT, *names, "--counterexamples", str(tmp_path)]) == 0
    assert main(["show", str(tmp_path / "APAgreement_Minority.itf.json"), "-o", str(tmp_path / "a.svg")]) == 1


def test_a_causal_context_does_not_narrow_the_destinations_of_a_message() -> None:
    """It names only those that still have to wait for the message."""
    message, view = ["a", 1], {"id": 1, "members": ["a", "b", "c"]}
    event = {"event": "multicast", "view": view, "message": message, "primitive": "cbcast", "sender": [], "state": []}
    state = {
        "history": {"#map": [["a", [event]]]},
        "lists": {"id": message, "to": {"#set": ["a", "b"]}},
        "context": {"id": message, "to": {"#set": ["b"]}},
    }
    run = read_itf(json.dumps({"vars": [*state], "states": [state]}).encode(), name="it")
    assert [each["to"] for each in service_events(run, name="it")] == [["a", "b"]]


@pytest.mark.parametrize(
    ("old", "new", "words"),
    [
        ("implies =", "implis =", "did you mean implies"),
        ('kind = "inductive"', 'kind = "induction"', "choose bounded or inductive"),
        ('init = "Init"', "init = 1", "of type str"),
        ('init = "Init"', "", "the key init is missing"),
        ('start = "AgreedInit"', "", "the key start is missing"),
        ('start = "AgreedInit"', 'start = ""', "start is empty"),
        ('kind = "inductive"', 'kind = "inductive"\nlength = 3', "has no key 'length'"),
        ('kind = "inductive"', 'kind = "bounded"\nlength = 3', "has no key 'start'"),
        ('kind = "inductive"', 'kind = "bounded"\nlength = 0', "above 0"),
    ],
)
def test_a_wrong_key_of_a_model_is_named(tmp_path: Path, old: str, new: str, words: str) -> None:
    """The error names the model and the key."""
    listed = ITF.with_name("apalache.toml").read_text(encoding="utf-8")
    (path := tmp_path / "apalache.toml").write_text(listed.replace(old, new, 1), encoding="utf-8")
    with pytest.raises(InputError, match=f"APAgreement: .*{words}"):
        load_symbolic_models(path)


@pytest.mark.java
def test_a_deadlock_is_not_called_a_violation_of_the_invariant(fake) -> None:
    """Apalache has not found that false."""
    fake(VIOLATED.replace("is: Error", "is: Deadlock").replace("violation1", "violation0"))
    assert summary(run_symbolic_models(models("Bounded"))[0]) == "reaches a deadlock (bounded)"


@pytest.mark.java
def test_a_log_of_other_entries_is_no_history(fake, tmp_path: Path) -> None:
    """The counterexample is written all the same."""
    (itf := tmp_path / "raft.json").write_text('{"vars": ["log"], "states": [{"log": {"#map": [["a", [7]]]}}]}')
    fake(VIOLATED.replace(str(ITF), str(itf)))
    [result] = run_symbolic_models(models("Bounded_Bug"))
    assert write_counterexample(result, tmp_path) == tmp_path / "Bounded_Bug.itf.json"
