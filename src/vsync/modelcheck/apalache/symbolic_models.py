"""Runs the models for Apalache, and compares the results with `apalache.toml`.

`apalache.toml` stands beside the specification. Each table is one model:

    [APAgreement]                    # APAgreement.tla beside this file, unless `module` names another
    checks = "SiteViews"             # the module under test
    kind = "inductive"               # inductive or bounded: see vsync.modelcheck.apalache.questions
    constants = "CInit"              # gives the constants their values
    init = "Init"
    next = "Next"
    invariant = "TypedAgreedInv"
    start = "AgreedInit"             # the invariant in a form that first assigns every variable
    implies = "AgreementInv"         # the property that follows from the invariant; optional
    deadlock = false                 # whether it is an error if no run can continue; true if left out
    verdict = "holds"                # holds, violated
    tlc = "MCAPAgreementStep"        # the model in models.toml that has TLC check the same; optional
    note = "3 sites, 2 ballots"

If a violation is expected, `fails` names the question that finds it: "at first", "step" or "implies". A bounded model
has `length`, the largest number of steps, instead of `start` and `implies`. Tables with the key `proof` are read by
`vsync.modelcheck.proofs.wrappers`.

`record_verdict` stores Apalache's version (`apalache`) and a `digest` of its input in `results.toml`. If there is no
such file, or if the model's table has these keys itself, they go into that table. A verdict counts as Apalache's only
while the digest is that of the present modules and questions. If it rests on a `start` that Apalache could not check,
the key `assumed` names that formula.

Spec: `spec/checks/apalache/apalache.toml`.
"""

import re
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import attrs
from rich.markup import escape
from rich.table import Table

from vsync.errors import EngineError, InputError
from vsync.files.locate import module_folders
from vsync.modelcheck.apalache.apalache import (
    ApalacheResult,
    ApalacheVerdict,
    EngineMissing,
    Question,
    ask,
    find_apalache,
)
from vsync.modelcheck.apalache.apalache_input import ApalacheInput, input_for
from vsync.modelcheck.apalache.itf import read_itf, with_formula
from vsync.modelcheck.apalache.questions import START_AT_FIRST, STEP, check_keys, questions_of, start_questions_of
from vsync.modelcheck.catalog.results import APALACHE, find_results, read_results, update_results
from vsync.modelcheck.catalog.toml_files import tables_in, update_tables
from vsync.modelcheck.tla.behaviours import write_trace
from vsync.modelcheck.tla.sources import Sources
from vsync.modelcheck.tla.tla_source import modules_used
from vsync.outputs import beginning_with, check_unnamed, trace_of, write_unnamed

PLANTED = "planted"
"""The name of the TLA+ variable that says which planted bug is active in a run."""


class Recorded(NamedTuple):
    """A stored verdict of Apalache, with Apalache's version and the digest of its input.

    `assumed` names the model's `start` formula if the verdict assumes, without a check, that no run leaves its states.
    """

    verdict: str
    version: str
    digest: str
    assumed: str | None = None


@attrs.frozen(kw_only=True)
class SymbolicModel:
    """One model for Apalache: the runs of Apalache (*questions*) that check it, and the expected verdict.

    Attributes:
        fails: The name of the question that must find a violation, or None if the model must hold.
        proof: The name of the z3 proof from which the model was generated, if any.
        generated: For such a model, the texts of the generated modules that wrap `module`.
        projection: If the proof is about only a part of `module`, a function that generates a module for that part.
            Apalache gets the generated module instead.
        planted: The names of the planted bugs. Apalache must find a counterexample for each.
        recorded: The stored verdict of an earlier run, if any.
        known_digest: The digest of a model that was read from the cache `listing.json`, and so has no modules.
        start_questions: The questions which check that the induction covers all reachable states. They are asked last,
            if the answers to `questions` are as expected.
    """

    name: str
    module: Path
    checks: str
    kind: str
    constants: str
    next: str
    questions: tuple[Question, ...]
    fails: str | None
    tlc: str
    note: str
    proof: str | None = None
    generated: Mapping[str, str] = attrs.field(factory=dict, hash=False)
    projection: Callable[[], Mapping[str, str]] | None = attrs.field(default=None, eq=False)
    planted: tuple[str, ...] = ()
    recorded: Recorded | None = None
    sources: Sources | None = None
    known_digest: str | None = None
    start_questions: tuple[Question, ...] = ()

    @property
    def all_questions(self) -> tuple[Question, ...]:
        """All runs of Apalache for this model, in order: `questions`, and then `start_questions`."""
        return (*self.questions, *self.start_questions)

    @property
    def verdict(self) -> str:
        """The expected verdict."""
        return "holds" if self.fails is None else "violated"

    def input(self) -> ApalacheInput:
        """Returns the modules that Apalache is given."""
        if self.projection:
            return ApalacheInput(main=self.name, texts={**self.generated, **self.projection()}, files={})
        asked = (name for question in self.questions for name in (question.init, question.invariant))
        return input_for(self.module, (self.constants, self.next, *asked), self.generated, self.sources)

    def digest(self) -> str:
        """Returns a hash of the model's modules, its runs of Apalache, and its expected result."""
        if self.known_digest:
            return self.known_digest
        return self.input().digest(self.constants, self.next, [tuple(each) for each in self.all_questions], self.fails)

    def confirmed_by(self) -> str | None:
        """Returns the version of Apalache that has confirmed this model's expected verdict.

        Returns None if no verdict is recorded, or if the model or its expected verdict has changed since.
        """
        recorded = self.recorded
        current = recorded is not None and (recorded.verdict, recorded.digest) == (self.verdict, self.digest())
        return recorded.version if recorded and current else None


@attrs.frozen(kw_only=True)
class SymbolicResult:
    """The result of checking one model with Apalache.

    Attributes:
        answers: The result of each run of Apalache. No further run follows a violation.
        reasons: A message for each difference from the expected result.
        not_run: The reason why Apalache was not started, or None if it was.
        digest: The digest of the model when it was checked.
        files: The original files of the modules that Apalache was given.
        assumed: A sentence for each assumption on which the verdict rests, and that Apalache could not check.
    """

    model: SymbolicModel
    answers: tuple[ApalacheResult, ...] = ()
    reasons: tuple[str, ...] = ()
    not_run: str | None = None
    digest: str | None = None
    files: tuple[Path, ...] = ()
    assumed: tuple[str, ...] = ()

    @property
    def as_expected(self) -> bool:
        """Whether the result is exactly as in `apalache.toml`."""
        return self.not_run is None and not self.reasons

    @property
    def has_verdict(self) -> bool:
        """Whether Apalache has found a violation or a deadlock, or has completed all its checks of the invariant."""
        return self.refuted is not None or len(self.answers) >= len(self.model.questions)

    @property
    def refuted(self) -> ApalacheResult | None:
        """The result of the run of Apalache that found a violation or a deadlock, or None if no run did."""
        return next((answer for answer in self.answers if answer.verdict is not ApalacheVerdict.HOLDS), None)


# ----------------------------------------------------------------------------------------- reading the models


def load_symbolic_models(path: Path, sources: Sources | None = None) -> tuple[SymbolicModel, ...]:
    """Returns the models of `apalache.toml` at `path` in its order, except those of the proofs.

    `sources` says where their modules are, by default beside it. Raises InputError with the name of the model if a
    table is not as described at the top of this module.
    """
    tables = read_tables(path).items()
    return tuple(_model(path.parent, name, table, sources) for name, table in tables if "proof" not in table)


def read_tables(path: Path) -> dict[str, dict[str, Any]]:
    """Returns the tables of `apalache.toml` at `path`, with what `results.toml` records for each model.

    Raises InputError if the file has anything but tables.
    """
    tables = tables_in(path)
    results = find_results(path.parent)
    for name, entry in read_results(results)[APALACHE].items() if results else ():
        if name in tables or "proof" in entry:  # the models of the proofs need no table
            tables[name] = entry | tables.get(name, {})
    return tables


def recorded_in(table: Mapping[str, Any]) -> Recorded | None:
    """Returns the verdict of Apalache that is stored in a model's table, or None if it lacks a version or a digest."""
    keys = ("verdict", "apalache", "digest")
    if not all(key in table for key in keys):
        return None
    return Recorded(str(table["verdict"]), str(table["apalache"]), str(table["digest"]), table.get("assumed"))


def record_verdict(result: SymbolicResult, path: Path) -> bool:
    """Stores Apalache's verdict on a model if it is the expected one. Returns whether the stored entry has changed.

    `path` locates the model's `apalache.toml`. The entry goes into `results.toml`, or else into the model's table.
    """
    version = result.answers[-1].version if result.as_expected else None
    if version is None or result.digest is None:
        return False
    model = result.model
    assumed = model.start_questions[0].invariant if result.assumed else None
    keys = {"verdict": model.verdict, "apalache": version, "digest": result.digest, "assumed": assumed}
    entry = {model.name: {"proof": model.proof} | keys if model.proof else keys}
    results = find_results(path.parent)
    if results is None or "digest" in tables_in(path).get(model.name, {}):
        return bool(update_tables(path, entry))
    return bool(update_results(results, APALACHE, entry))


def _model(directory: Path, name: str, table: Any, sources: Sources | None) -> SymbolicModel:
    """Returns the model of one table, or raises InputError."""
    check_keys(name, table)
    module = directory / f"{table.get('module', name)}.tla"
    if not module.is_file():
        raise InputError(f"{name}: there is no {module.name} beside apalache.toml: set `module`")
    folders = (sources or Sources.beside(module)).search_path(module_folders())
    questions = questions_of(table, modules_used(module, folders))
    fails = table.get("fails", STEP if table["kind"] == "inductive" else questions[0].name)
    if fails not in {question.name for question in questions}:
        raise InputError(f"{name}: `fails` is {fails!r}, which is not one of its questions: correct it")
    return SymbolicModel(
        name=name,
        module=module,
        checks=table["checks"],
        kind=table["kind"],
        constants=table["constants"],
        next=table["next"],
        questions=questions,
        start_questions=start_questions_of(table),
        fails=fails if table["verdict"] == "violated" else None,
        tlc=table.get("tlc", ""),
        note=table["note"],
        recorded=recorded_in(table),
        sources=sources,
    )


# ------------------------------------------------------------------------------------------------ running them


def run_symbolic_models(
    models: Sequence[SymbolicModel],
    *,
    timeout_seconds: float | None = None,
    on_result: Callable[[SymbolicResult], None] = lambda _: None,
) -> list[SymbolicResult]:
    """Checks each of `models` with Apalache, and returns the results.

    If Apalache is not installed, each result is "not run" with the reason. `timeout_seconds` limits each question.
    Raises EngineError if the file that `VSYNC_APALACHE` names cannot be run.
    """
    results = []
    try:
        command: tuple[str, ...] | None = find_apalache()
        missing = None
    except EngineMissing as error:
        command, missing = None, str(error)
    for model in models:
        if command is None:
            result = SymbolicResult(model=model, not_run=missing)
        else:
            result = _run(command, model, timeout_seconds)
        results.append(result)
        on_result(result)
    return results


def _run(command: tuple[str, ...], model: SymbolicModel, timeout_seconds: float | None) -> SymbolicResult:
    """Runs Apalache for each question of one model, and returns the result.

    If Apalache fails, the result has the reason.
    """
    answers: list[ApalacheResult] = []
    try:
        given, digest = model.input(), model.digest()
        answer = partial(
            ask, command, given, constants=model.constants, step=model.next, timeout_seconds=timeout_seconds
        )
        for question in model.questions:
            answers.append(answer(question))
            if answers[-1].verdict is not ApalacheVerdict.HOLDS:
                break
    except (EngineError, InputError) as error:
        return SymbolicResult(model=model, answers=tuple(answers), reasons=(str(error),))
    reasons = _reasons(model, answers[-1])
    files = tuple(path.absolute() for name, path in given.files.items() if name in given.texts)
    result = SymbolicResult(model=model, answers=tuple(answers), reasons=reasons, digest=digest, files=files)
    if not result.reasons:
        result = _with_start_checked(result, answer)
    if not result.reasons and _may_leave_out_states(result):
        result = attrs.evolve(result, reasons=_never_enabled(result))
    return result


def _with_start_checked(result: SymbolicResult, answer: Callable[[Question], ApalacheResult]) -> SymbolicResult:
    """Checks that a model's induction covers all reachable states, and returns `result` updated with the outcome.

    `answer` runs Apalache for one of the model's `start_questions`. If Apalache fails on one, that question and the
    later ones are reported as assumptions.
    """
    questions = result.model.start_questions
    for number, question in enumerate(questions):
        try:
            last = _answer_about_start(question, answer)
        except (EngineError, InputError) as error:
            claims = " and ".join(map(_claim, questions[number:]))
            return attrs.evolve(result, assumed=(f"Assumed, but not checked: {claims}. {error}",))
        result = attrs.evolve(result, answers=(*result.answers, last))
        if last.verdict is not ApalacheVerdict.HOLDS:
            reason = (
                f"it is false that {_claim(question)}, so the induction leaves out states: "
                "widen `start` to all states of the invariant, or strengthen both"
            )
            return attrs.evolve(result, reasons=(reason,))
    return result


def _answer_about_start(question: Question, answer: Callable[[Question], ApalacheResult]) -> ApalacheResult:
    """Runs Apalache with a model's `start` formula as the invariant.

    Raises EngineError if a violation cannot be trusted.

    `start` is written to generate states, and may be unusable as an invariant. For example, `x = Gen(3)` would say that
    x equals every generated value, so Apalache refutes it in any state. A violation therefore counts only if Apalache
    agrees that the states of `start` satisfy `start`.
    """
    result = answer(question)
    start = question.invariant
    if result.verdict is ApalacheVerdict.HOLDS:
        return result
    if answer(Question("start itself", start, start, 0)).verdict is not ApalacheVerdict.HOLDS:
        raise EngineError(f"Apalache can generate the states of {start}, but cannot test for them, as with Gen")
    return result


def _claim(question: Question) -> str:
    """Returns the claim that one of a model's `start_questions` checks, such as "each step preserves Start"."""
    if question.name == START_AT_FIRST:
        return f"{question.init} implies {question.invariant}"
    return f"each step preserves {question.invariant}"


def _may_leave_out_states(result: SymbolicResult) -> bool:
    """Returns whether Apalache's inductive step may have started from too few states to be convincing.

    That is possible for the model of a proof, which checks a few processes, while the proof is about any number. It is
    also possible if we had to assume that the `start` formula covers all reachable states.
    """
    return bool(result.model.proof or result.assumed)


def _never_enabled(result: SymbolicResult) -> tuple[str, ...]:
    """Returns a tuple with a message if the inductive step holds, but some transitions are never enabled.

    Such a transition preserves any invariant, so the step says nothing about it. The tuple is otherwise empty.
    """
    for answer in result.answers:
        disabled = Counter(re.findall(r"Step [1-9]\d*: Transition #(\d+(?: \[.*\])?) is disabled", answer.output))
        never = [number for number, steps in disabled.items() if steps >= answer.question.length]
        if never and answer.question.name == STEP and answer.verdict is ApalacheVerdict.HOLDS:
            remedy = "raise them in apalache.toml" if result.model.proof else "check the constants and `start`"
            return (f"transitions {', '.join(never)} are never enabled within these bounds: {remedy}",)
    return ()


def planted_found(answer: ApalacheResult) -> dict[str, bytes]:
    """Returns the counterexample that a run of Apalache has found for each planted bug.

    The keys are the names of the bugs, and the values are in Apalache's JSON format (ITF).
    """
    texts = [text for text in (answer.itf, *answer.further) if text is not None]
    return {str(read_itf(text, name="a counterexample").states[-1].get(PLANTED)): text for text in texts}


def _reasons(model: SymbolicModel, last: ApalacheResult) -> tuple[str, ...]:
    """Compares the result of a model's last run of Apalache with the expected result.

    Returns a tuple with one message if the results differ, and an empty tuple if they agree.
    """
    actual = "holds" if last.verdict is ApalacheVerdict.HOLDS else f"{last.verdict.value} ({last.question.name})"
    expected = "holds" if model.fails is None else f"violated ({model.fails})"
    if missed := [name for name in model.planted if name not in planted_found(last)]:
        return (f"Apalache does not find {', '.join(missed)} within these bounds: raise them in apalache.toml",)
    if actual == expected:
        return ()
    reason = f"Apalache reports {actual}, but {'z3' if model.proof else 'apalache.toml'} says {expected}"
    if last.verdict is ApalacheVerdict.DEADLOCK and not model.proof:
        reason += ": if its runs may end, set `deadlock = false`"
    return (reason,)


# ---------------------------------------------------------------------------------------reporting the results


def write_counterexample(result: SymbolicResult, directory: Path) -> Path | None:
    """Writes a model's counterexample into a directory as a trace, and returns its path, or None if there is none.

    Apalache's own file is written beside the trace, as `.itf.json`, with the name of the violated formula added. If the
    model has planted bugs, the counterexample of each is also written to a file that is named after the bug.

    If the module does not record the events of its processes, there can be no trace, and the path of the `.itf.json`
    file is returned.

    Raises InputError if a file cannot be written, or would overwrite anything other than an earlier counterexample.
    """
    refuted = result.refuted
    if refuted is None or refuted.counterexample is None or refuted.itf is None:
        return None
    path = directory / f"{result.model.name}.jsonl"
    itf = directory / f"{result.model.name}.itf.json"
    formula = "freedom from deadlock" if refuted.verdict is ApalacheVerdict.DEADLOCK else refuted.question.invariant
    files = {itf: with_formula(refuted.itf, formula)}
    for name, text in planted_found(refuted).items() if result.model.planted else ():
        files[directory / f"{result.model.name}_{name}.itf.json"] = with_formula(text, formula)
    remedy = "name another directory for the counterexamples"
    check_unnamed([path] if refuted.counterexample.has_histories else [], trace_of("Apalache, "), remedy)
    write_unnamed(files, beginning_with(rb'\s*\{\s*"#meta"'), remedy)
    if not refuted.counterexample.has_histories:
        return itf
    source = f"Apalache, {result.model.module.stem}, {formula}"
    write_trace(refuted.counterexample, path, source=source)
    return path


def symbolic_table(results: Sequence[SymbolicResult]) -> Table:
    """Returns the results as a table, with the reasons, assumptions and warnings below each."""
    table = Table("", "Model", "Checks", "Kind", "Apalache says", "Bounds")
    table.add_column("Seconds", justify="right")
    for result in results:
        model = result.model
        table.add_row(
            _mark(result),
            model.name,
            model.checks,
            model.kind,
            summary(result),
            escape(model.note),
            f"{sum(answer.seconds for answer in result.answers):.1f}" if result.answers else "",
        )
        for reason in result.reasons:
            table.add_row("", "", "", "", f"[red]{escape(reason)}[/]")
        for warning in (*result.assumed, *_never_enabled(result)):
            if warning not in result.reasons:
                table.add_row("", "", "", "", f"[yellow]{escape(warning)}[/]")
    return table


def _mark(result: SymbolicResult) -> str:
    if result.not_run is not None:
        return "[yellow]not run[/]"
    return "[green]ok[/]" if result.as_expected else "[red]NOT OK[/]"


def summary(result: SymbolicResult) -> str:
    """Returns Apalache's verdict in a few words."""
    if result.not_run is not None:
        return "not run"
    if not result.has_verdict:
        return "failed"
    if result.refuted is not None and result.refuted.verdict is ApalacheVerdict.DEADLOCK:
        return f"reaches a deadlock ({result.refuted.question.name})"
    if result.refuted is not None and result.model.planted:
        return f"finds {len(planted_found(result.refuted))} of {len(result.model.planted)} planted mistakes"
    if result.refuted is not None:
        return f"violates {result.refuted.question.invariant} ({result.refuted.question.name})"
    if result.assumed:
        return f"holds, assuming {result.model.start_questions[0].invariant}"
    if result.model.kind == "inductive":
        return "holds, inductively"
    return f"holds up to {result.model.questions[0].length} steps"


def symbolic_json(results: Sequence[SymbolicResult]) -> list[dict[str, Any]]:
    """Returns the results as JSON objects."""
    return [
        {
            **expected_json(result.model),
            "as_expected": result.as_expected,
            "reasons": list(result.reasons),
            "assumed": list(result.assumed),
            "not_run": result.not_run,
            "files": list(map(str, result.files)),
            "verdict": (result.refuted or result.answers[-1]).verdict.value if result.has_verdict else None,
            "answers": [
                {
                    "question": answer.question.name,
                    "verdict": answer.verdict.value,
                    "seconds": round(answer.seconds, 1),
                    "counterexample_length": len(answer.counterexample.states) if answer.counterexample else None,
                    "apalache": answer.version,
                    "output": answer.output,
                }
                for answer in result.answers
            ],
        }
        for result in results
    ]


def expected_json(model: SymbolicModel) -> dict[str, Any]:
    """Returns the expected result of a model as a JSON object."""
    version = model.confirmed_by()
    start = model.recorded.assumed if version and model.recorded else None
    return {
        "model": model.name,
        "checks": model.checks,
        "kind": model.kind,
        "note": model.note,
        "expected": model.verdict,
        "expected_by": "apalache" if version else "z3" if model.proof else "tlc",
        "recorded": version,
        "assumed": [f"Assumed, but not checked: every run stays within {start}."] if start else [],
        "proof": model.proof,
        "planted": list(model.planted),
        "fails": model.fails,
        "tlc": model.tlc,
    }
