"""The answer about models: a line for each model, or for each module if there are many."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from rich.text import Text

from vsync.cli.layout import command, counted
from vsync.engines.findings import Step
from vsync.engines.models import Model, ModelResult

MANY = 18
"""If there are more models than this, each module has a line, so that the answer fits a screen."""

_HOW_IT_ENDED = {
    "planted bug": ("{} planted bug is found", "{} planted bugs are found"),
    "reached": ("{} case is reached", "{} cases are reached"),
}
_HOLDS = ("{} model holds", "{} models hold")


def in_columns(rows: Iterable[tuple[Text | str, Text | str]]) -> Iterator[Text]:
    """Yields lines of two columns, the first as wide as it has to be."""
    known = [(Text(first) if isinstance(first, str) else first, second) for first, second in rows]
    width = max((len(first) for first, _ in known), default=0)
    for first, second in known:
        yield Text.assemble(first, " " * (width - len(first)) + "  ", second)


def of_models(results: Sequence[ModelResult]) -> Iterator[Text]:
    """Yields a line for each model."""
    return in_columns((result.model.name, _of_model(result)) for result in results)


def of_modules(results: Sequence[ModelResult]) -> Iterator[Text]:
    """Yields a line for each module: how many of its models hold, how many bugs are found, and what is wrong."""
    return in_columns((module, _of_module(of_it)) for module, of_it in _by_module(results).items())


def of_steps(steps: Sequence[Step]) -> Iterator[Text]:
    """Yields a line for each state of a counterexample: the action that led to it, and what that changed."""
    return in_columns((f"{step.state:>2} {step.action}", "; ".join(step.changes)) for step in steps)


def summary(results: Sequence[ModelResult]) -> Text:
    """Returns a sentence that sums up the results."""
    wrong = [result.model.name for result in results if not result.as_expected]
    if not results:
        return Text("There is no such model.")
    return Text(models_as_expected(wrong, len(results)), style="bold red" if wrong else "green")


def models_as_expected(wrong: Sequence[str], number: int) -> str:
    """Return a sentence that names the models with an unexpected result, or says that there is none."""
    if wrong:
        return f"Not as expected: {', '.join(wrong)} ({len(wrong)} of {counted(number, 'model')})."
    return "The model is as expected." if number == 1 else f"All {number} models are as expected."


def listed(models: Sequence[Model]) -> Iterator[Text]:
    """Yields the names of models with what each is about, module by module."""
    of_modules: dict[str, list[Model]] = defaultdict(list)
    for model in models:
        of_modules[model.checks].append(model)
    for module, of_it in of_modules.items():
        yield Text(module, style="bold")
        yield from in_columns((f"  {model.name}", model.note) for model in of_it)


def more(models: Sequence[Model], chosen: Sequence[Model], names: Sequence[str]) -> str:
    """Returns how many models of the same modules were left out because they take longer; nothing if none was."""
    modules = [name for name in names if any(name == model.checks for model in models)]
    left_out = [model for model in models if model not in chosen and (not names or model.checks in modules)]
    if not left_out:
        return ""
    return f"{len(left_out)} more take longer: {command('vsync', 'models', *modules, '--full')}"


def _by_module(results: Sequence[ModelResult]) -> dict[str, list[ModelResult]]:
    of_modules: dict[str, list[ModelResult]] = defaultdict(list)
    for result in results:
        of_modules[result.model.checks].append(result)
    return of_modules


def _of_model(result: ModelResult) -> Text:
    """Returns TLC's verdict on a model."""
    if not result.as_expected:
        return Text(f"NOT AS EXPECTED: {'; '.join(result.reasons)}", style="bold red")
    assert result.tlc is not None, "what is as expected has been judged"
    if result.tlc.violated:
        return Text(f"violates {result.tlc.violated}, as it must")
    return Text(f"holds in all {result.tlc.distinct} states{'' if result.pinned else ', not pinned'}")


def _of_module(results: Sequence[ModelResult]) -> Text:
    """Returns TLC's verdicts on the models of a module."""
    counts: dict[tuple[str, str], int] = {_HOLDS: 0}
    for result in results:
        if result.as_expected:
            ended = _HOW_IT_ENDED.get(result.model.kind, _HOLDS)
            counts[ended] = counts.get(ended, 0) + 1
    told = ", ".join(words[count > 1].format(count) for words, count in counts.items() if count)
    wrong = [result.model.name for result in results if not result.as_expected]
    if not wrong:
        return Text(told)
    return Text.assemble((f"NOT AS EXPECTED: {', '.join(wrong)}", "bold red"), f"; {told}" if told else "")
