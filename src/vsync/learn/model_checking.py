"""Has TLC check a student's change of one definition of the specification.

The model is that of a planted bug, without the bug. So it is small, and checks the one guarantee that the rule is for.
"""

from __future__ import annotations

import json
import re
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final

import attrs

from vsync.errors import EngineTimeout, InputError
from vsync.files.locate import module_folders, spec_directory
from vsync.learn.counterexamples import run_of
from vsync.learn.lesson import Lesson
from vsync.learn.rules import FORMAT, Rule, definition_of, module_of
from vsync.modelcheck.catalog.digests import model_digests
from vsync.modelcheck.catalog.findings import described_steps
from vsync.modelcheck.catalog.models import Model, load_models, select
from vsync.modelcheck.catalog.running import ModelResult
from vsync.modelcheck.catalog.twins import fixed
from vsync.modelcheck.tla.values import read_state
from vsync.modelcheck.tlc.tlc import TlcVerdict, run_tlc

SECONDS_MAX: Final = 60


def model_checked(rule: str, model_name: str, text: str, seconds: float | None = SECONDS_MAX) -> dict[str, Any]:
    """Check a model with this text in place of a definition.

    The result has a `verdict` ("holds", "violated" or "not judged") and a `sentence`, which ends with any warnings.
    For a violation it also has the `violated` property, the `steps` of the counterexample, and, if that has service
    events, the `run` and the checker's `violations`. Raises ``EngineError`` if TLC cannot run, and ``InputError`` if
    the model is unknown, or has a planted bug that cannot be taken out.
    """
    models = load_models(spec_directory())
    (model,), module = select(models, [model_name])[:1], module_of(rule)
    with tempfile.TemporaryDirectory(prefix="vsync-rule-") as directory:
        folder = Path(directory)
        changed = module.read_text(encoding="utf-8").replace(f"\n{definition_of(rule)}", f"\n{text.rstrip()}\n", 1)
        (folder / module.name).write_text(changed, encoding="utf-8")
        (folder / "model.cfg").write_text(_without_its_bug(model, models), encoding="utf-8")
        model = attrs.evolve(model, config=folder / "model.cfg", fix=())  # the fix cannot be applied twice
        library = (folder, *module_folders())
        try:
            tlc = run_tlc(model.module, model.config, library=library, timeout_seconds=seconds, brief=True)
        except EngineTimeout:
            return {"verdict": "not judged", "sentence": f"TLC has found no violation in {seconds} s, but is not done."}
        warnings = "".join(f" Warning: {_in_the_editor(each, changed, text.rstrip())}" for each in tlc.warnings)
        if tlc.verdict is TlcVerdict.HOLDS:
            sentence = f"TLC has tried all {tlc.distinct:,} states of this small system, and found no violation."
            return {"verdict": "holds", "sentence": f"{sentence} {_limits(model.config_text)}{warnings}"}
        if not (tlc.violated and tlc.counterexample):
            problem = _problem(tlc.message.replace(directory, ""), module.stem, changed, text.rstrip())
            return {"verdict": "not judged", "sentence": f"TLC cannot use this: {problem}{warnings}"}
        result = ModelResult(model=model, tlc=tlc, reasons=())
        steps = [[step.action, *step.changes] for step in described_steps(result, library=library)[1:]]
        sentence = f"TLC finds a run of {len(steps)} steps that violates {tlc.violated}.{warnings}"
        found = {"verdict": "violated", "sentence": sentence, "violated": tlc.violated, "steps": steps}
        return found | run_of([read_state(state.text) for state in tlc.counterexample], tlc.violated, folder)


def recording_of(lesson: Lesson) -> bytes | None:
    """Return the file with TLC's results for the rules of a lesson and their suggested changes, if it has any.

    Raises ``InputError`` for a change that TLC cannot check.
    """
    checks: list[dict[str, Any]] = []
    for step in (step for step in lesson.steps if "model" in step.keys):
        rule = Rule.of(step)
        for text in rule.texts:
            result = model_checked(rule.name, rule.model, text, None)
            if result["verdict"] not in ("holds", "violated"):
                with step.at("rule"):
                    raise InputError(f"correct the `try` that gives this rule:\n{text}{result['sentence']}")
            checks.append({"model": rule.model, "text": text, "result": result})
    if not checks:
        return None
    digests = digests_of([each["model"] for each in checks], load_models(spec_directory()))
    return (json.dumps(FORMAT | {"digests": digests, "checks": checks}, indent=1) + "\n").encode()


def digests_of(names: Sequence[str], models: Sequence[Model]) -> dict[str, str]:
    """Return the digests of the named models. A recorded run depends on all of a model, not only on the quoted rule."""
    return model_digests([select(models, [name])[0] for name in dict.fromkeys(names)], module_folders())


def _problem(message: str, name: str, module: str, text: str) -> str:
    """Return the cause in TLC's message as one sentence, with the innermost line of the student's text."""
    message = _in_the_editor(message, module, text)
    cause, _, positions = message.partition("The error occurred when TLC was evaluating")
    if not positions:
        return " ".join(re.sub(r"\*\*\* ?(Parse Error\*\*\*|Errors: \d+)|Semantic errors:", "", message).split())
    cause = " ".join(re.split(r"The exception was a \S+\s*:", cause)[-1].split()).rstrip(".")
    lines = re.findall(rf"^\d+\. line (\d+), .* in {name}$", positions, re.MULTILINE)
    return f"{cause} (line {lines[-1]})." if lines else f"{cause}."


def _in_the_editor(message: str, module: str, text: str) -> str:
    """Return TLC's message without its stack trace, and with the lines counted from the start of the student's text."""
    before = module[: module.find(f"\n{text}\n") + 1].count("\n")

    def renumbered(found: re.Match[str]) -> str:
        line = int(found[1]) - before
        return f"line {line}" if 0 < line <= text.count("\n") + 1 else f"line {found[1]} of the module"

    return re.sub(r"\b[Ll]ine (\d+)", renumbered, message.partition("Residual stack trace")[0].strip())


def _without_its_bug(model: Model, models: Sequence[Model]) -> str:
    """Return the configuration with its `fix` applied, or else without the replacements that it adds to its base.

    Raises ``InputError`` for a planted bug that has no `fix`, and no base that holds and differs only in that way.
    """
    if model.kind != "planted bug":
        return model.config_text
    if model.fix:
        return fixed(model)
    if base := next((each for each in models if each.name == model.base and each.verdict == "holds"), None):
        own, right = model.configuration, base.configuration
        kept = {name: given for name, given in own.constants.items() if name in right.constants}
        twin = attrs.evolve(own, constants=kept)
        if twin != own and twin.settings == right.settings:
            return twin.text()
    raise InputError(f"cannot take the planted bug out of {model.name}, because it has no twin: name another model")


def _limits(config: str) -> str:
    """Return a sentence on what a model checks, and on the bounds of its runs."""
    checked = " and ".join(re.findall(r"^(?:INVARIANTS?|PROPERTY|PROPERTIES)\s+(\w+)", config, re.MULTILINE))
    bounds = ", ".join(f"{name} = {n}" for name, n in re.findall(r"\b(Max(?:Multicasts|Crashes))\s*=\s*(\d+)", config))
    return f"The model checks {checked or 'a few properties'}{f', with {bounds}' if bounds else ''}."
