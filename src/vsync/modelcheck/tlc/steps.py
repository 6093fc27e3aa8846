"""Finds the action of each step of a counterexample, with its arguments.

TLC names only the formula in which it found a step, often just `Next`. So it is run again, on copies of the modules in
which each action prints when it is evaluated, and whether it is true. A generated module evaluates the next-state
relation once for each pair of consecutive states. `vsync.modelcheck.tla.actions` says which of the nested definitions
that are true of a step gives it its name.

The result is only used in descriptions. If an action cannot be found, for example in a module with unusual syntax, its
step keeps TLC's name.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any, Final

import attrs

from vsync.errors import EngineError, EngineStopped, InputError
from vsync.modelcheck.tla.actions import Actions
from vsync.modelcheck.tla.changes import describe
from vsync.modelcheck.tla.configurations import Configuration, constants_of, specified_by
from vsync.modelcheck.tla.tla_source import Definition, Module, modules_used
from vsync.modelcheck.tla.values import read_value, texts_of_state
from vsync.modelcheck.tlc.engine_process import scratch_directory
from vsync.modelcheck.tlc.tlc import run_tlc
from vsync.modelcheck.tlc.tlc_output import State

MODULE: Final = "StepsTaken"
"""The name of the generated module, and the prefix of all generated names."""
ARGUMENTS_MAX: Final = 48
"""The largest length of the arguments of an action; further arguments are left out."""

_MODEL_VALUE: Final = re.compile(r'"(?:[^"\\]|\\.)*"|\w+ \|->|\b(?:TRUE|FALSE)\b|\b([^\W\d]\w*)')


@attrs.define
class _Call:
    """An evaluation of a definition; it has arguments only if it was true."""

    number: int
    arguments: tuple[Any, ...] | None = None
    within: list["_Call"] = attrs.field(factory=list)


def steps_taken(
    module: Path, config: Path, counterexample: Sequence[State], *, library: Sequence[Path] = ()
) -> list[str]:
    """Returns the action that led to each state after the first one, such as `Forward(p1)`.

    The arguments are those of the `run_tlc` that found the counterexample.
    """
    if len(counterexample) < 2:
        return []
    plain = [state.action for state in counterexample[1:]]
    try:
        taken = _ActionFinder(module, config, counterexample, library).steps()
    except EngineStopped:
        raise
    except (EngineError, InputError, OSError, RecursionError):
        return plain
    return [taken.get(number) or name for number, name in enumerate(plain, 1)]


class _ActionFinder:
    """Runs TLC over the states of one counterexample again, to find its actions."""

    def __init__(self, module: Path, config: Path, states: Sequence[State], library: Sequence[Path]) -> None:
        self._root = module.stem
        self._config = config
        self._states = [texts_of_state(state.text) for state in states]
        self._modules = modules_used(module, library)
        self._actions = Actions(self._modules, self._root, Configuration.read(config).replacements)
        self._next = self._actions.next_of(specified_by(config))
        self._watched = self._actions.reached(self._next)
        texts = (text for state in self._states for text in state.values())
        self._model_values = sorted({name for text in texts for name in _MODEL_VALUE.findall(text) if name})

    def steps(self) -> dict[int, str]:
        """Returns the action of each step by its number; an empty one if it was not found."""
        with scratch_directory("vsync-steps-") as scratch:
            for name, module in self._modules.items():
                (scratch / f"{name}.tla").write_text(self._printing(name, module), encoding="utf-8")
            path = scratch / f"{MODULE}.tla"
            path.write_text("\n".join(self._driver()), encoding="utf-8")
            path.with_suffix(".cfg").write_text(self._configuration(), encoding="utf-8")
            result = run_tlc(path, path.with_suffix(".cfg"), brief=True)
        outermost = self._actions.outermost(self._next)
        printed = (read_value(line) for line in result.printed if re.match(rf'<<\s*"{MODULE}"', line))
        return {step: self._name(self._chosen(calls, outermost)) for step, calls in _calls(printed).items()}

    # -- what TLC is given

    def _printing(self, name: str, module: Module) -> str:
        """Returns the text of a module whose actions print. Their bodies keep their columns, as bullet lists need."""
        tlc, text = f"{MODULE}In{name}", module.plain
        own = [(number, each) for number, each in enumerate(self._watched) if each.module == name]
        for number, each in sorted(own, key=lambda pair: -pair[1].start):
            column = each.start - text.rfind("\n", 0, each.start) - 1
            printed = f'{tlc}!PrintT(<<"{MODULE}", {number}'
            arguments = ", ".join(filter(str.isidentifier, each.parameters))
            text = (
                f'{text[: each.start]} ({printed}, "begins">>) /\\ (\n{" " * column}{each.body}\n'
                f') /\\ {printed}, "true", <<{arguments}>> >>)) \\/ ~ {printed}, "false">>)'
                f"{text[each.start + len(each.body) :]}"
            )
        return f"{text[: module.header_end]}\nLOCAL {tlc} == INSTANCE TLC\n{text[module.header_end :]}"

    def _driver(self) -> Iterator[str]:
        """Yields the lines of the module that steps through the counterexample."""
        names, states, step = list(self._states[0]), f"{MODULE}States", f"{MODULE}Step"
        yield f"---- MODULE {MODULE} ----\nEXTENDS {self._root}, Integers, TLC\nVARIABLE {step}"
        yield from (f"CONSTANT {MODULE}_{name}" for name in self._model_values)
        values = ",\n".join(f"<<{', '.join(state[name] for name in names)}>>" for state in self._states)
        named = _MODEL_VALUE.sub(lambda found: f"{MODULE}_{found[1]}" if found[1] else found[0], values)
        yield f"{MODULE}Taken ==\n{self._next}"
        yield f"{states} == <<{named}>>\n{MODULE}Init ==\n  /\\ {step} = 1"
        yield from (f"  /\\ {name} = {states}[1][{place}]" for place, name in enumerate(names, 1))
        yield f"{MODULE}Next ==\n  /\\ {step} < {len(self._states)}\n  /\\ {step}' = {step} + 1"
        yield from (f"  /\\ {name}' = {states}[{step} + 1][{place}]" for place, name in enumerate(names, 1))
        yield f'  /\\ PrintT(<<"{MODULE}", {step}, "step">>)'
        yield f"  /\\ IF {MODULE}Taken THEN TRUE ELSE TRUE\n===="  # as a condition, it is evaluated only once

    def _configuration(self) -> str:
        values = "".join(f"CONSTANT {MODULE}_{name} = {name}\n" for name in self._model_values)
        return f"{constants_of(self._config)}\n{values}INIT {MODULE}Init\nNEXT {MODULE}Next\n"

    # -- choosing the action to show

    def _chosen(self, calls: Sequence[_Call], named: Sequence[Definition]) -> _Call | None:
        """Returns the first true call of a definition in `named`, or the action within it if it only dispatches."""
        true = {call.number: call for call in calls if call.arguments is not None}
        candidates = [call for number, call in true.items() if self._watched[number] in named]
        of_protocols = [call for call in candidates if self._actions.is_of_protocols(self._watched[call.number])]
        for call in of_protocols or candidates:
            definition = self._watched[call.number]
            below = self._actions.used_by(definition)
            inner = (each for each in call.within if each.arguments is not None)
            used = (self._watched[each.number] for each in inner if self._watched[each.number] in below)
            if any(self._actions.dispatches(definition, each) for each in used):
                return self._chosen(call.within, below)
            return call
        return None

    def _name(self, call: _Call | None) -> str:
        if call is None:
            return ""
        return self._actions.original(self._watched[call.number]).name + _given(call.arguments or ())


def _calls(printed: Iterable[Any]) -> dict[int, list[_Call]]:
    """Returns for each step the evaluated definitions, nested as in the specification."""
    steps: dict[int, list[_Call]] = {}
    open_calls: list[_Call] = []
    for _, number, event, *arguments in printed:
        if event == "step":
            open_calls = [_Call(-1)]
            steps[number] = open_calls[0].within
        elif event == "begins" and open_calls:
            open_calls[-1].within.append(call := _Call(number))
            open_calls.append(call)
        elif places := [place for place, call in enumerate(open_calls) if call.number == number]:
            # under ENABLED, a definition may end several times, and leave others open
            open_calls[places[-1]].arguments = arguments[0] if arguments else None
            del open_calls[places[-1] :]
    return steps


def _given(arguments: Sequence[Any]) -> str:
    """Returns arguments in parentheses, up to the length limit."""
    words: list[str] = []
    for argument in map(describe, arguments):
        if len(", ".join([*words, argument])) > ARGUMENTS_MAX:
            words.append("...")
            break
        words.append(argument)
    return f"({', '.join(words)})" if words else ""
