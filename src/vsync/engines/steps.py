"""Finds the action of each step of a counterexample, with its arguments.

TLC names only the formula in which it found a step, often just `Next`. So it is run again, on a generated module that
allows only the states of the counterexample. There, each action prints its name before it is evaluated, and its name
and arguments if it is true. An action that is true of two consecutive states is the step between them.

Several nested actions may be true of a step. The chosen one neither only chooses between others (`React`) nor is a part
of another one (`SendTo`).

The result is only used in descriptions. If an action cannot be found, for example in a module with unusual syntax, its
step keeps TLC's name.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

import attrs

from vsync.engines.changes import describe
from vsync.engines.configurations import constants_of, specified_by
from vsync.engines.engine_process import scratch_directory
from vsync.engines.tlc import run_tlc
from vsync.engines.tlc_output import State
from vsync.engines.values import read_value, texts_of_state
from vsync.errors import EngineError, EngineStopped, InputError
from vsync.locate import spec_directory

MODULE: Final = "StepsTaken"
"""The name of the generated module, and the prefix of all names in it."""
ARGUMENTS_MAX: Final = 48
"""The largest length of the arguments of an action; further arguments are left out."""

_COMMENT: Final = re.compile(r"\(\*.*?\*\)|\\\*[^\n]*", re.DOTALL)
_EXTENDS: Final = re.compile(r"^\s*EXTENDS\s+(\w+(?:\s*,\s*\w+)*)", re.MULTILINE)
_DEFINITION: Final = re.compile(r"^(\w+)[ \t]*(?:\(([^)]*)\))?[ \t]*==", re.MULTILINE)
_CHANGES: Final = re.compile(r"[\w\])]'|\bUNCHANGED\b")
_OF_MORE_THAN_A_STEP: Final = re.compile(r"\[\]|(?<!<)<>(?!>)|~>|\b[WS]F_|\]_|\bENABLED\b|\bINSTANCE\b|\w!\w")
_NEXT: Final = re.compile(r"\[\]\s*\[(.*?)\]_", re.DOTALL)


@attrs.frozen(kw_only=True)
class _Definition:
    """The definition of an operator."""

    module: str
    name: str
    parameters: tuple[str, ...]
    body: str

    @property
    def chooses(self) -> bool:
        """Whether the operator only chooses between other actions."""
        return self.body.lstrip().startswith("\\/") or not self.parameters


@attrs.define
class _Call:
    """An evaluated action; it has arguments only if it was true."""

    action: str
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
        taken = _ActionFinder(module, config, counterexample, (module.parent, *library)).steps()
    except EngineStopped:
        raise
    except (EngineError, InputError, OSError, RecursionError):
        return plain
    return [taken.get(number, name) for number, name in enumerate(plain, 1)]


class _ActionFinder:
    """Runs TLC over the states of one counterexample again, to find its actions."""

    def __init__(self, module: Path, config: Path, states: Sequence[State], library: Sequence[Path]) -> None:
        self._module = module
        self._config = config
        self._library = library
        self._states = [texts_of_state(state.text) for state in states]
        self._modules = self._extended(module.stem)
        self._definitions = {each.name: each for name in self._modules for each in _definitions(name, self._text(name))}
        self._next = self._next_of(specified_by(config))
        self._actions = self._reached(self._next)

    def steps(self) -> dict[int, str]:
        """Returns the action of each step by its number, if it was found."""
        with scratch_directory("vsync-steps-") as scratch:
            path = scratch / f"{MODULE}.tla"
            path.write_text("\n".join(self._written()), encoding="utf-8")
            path.with_suffix(".cfg").write_text(self._configured(), encoding="utf-8")
            result = run_tlc(path, path.with_suffix(".cfg"), library=self._library, brief=True)
        calls = _calls(map(read_value, result.printed), self._actions)
        return {number: action for number, inner in calls.items() if (action := self._best_action(inner))}

    # -- reading the specification

    def _find(self, name: str) -> Path | None:
        return next((path for folder in self._library if (path := folder / f"{name}.tla").is_file()), None)

    def _text(self, name: str) -> str:
        path = self._find(name)
        return "" if path is None else _COMMENT.sub("", path.read_text(encoding="utf-8", errors="replace"))

    def _extended(self, name: str) -> dict[str, None]:
        """Returns the modules that a module extends, and the module itself last, without TLC's standard modules."""
        if self._find(name) is None:
            return {}
        found = _EXTENDS.search(self._text(name))
        modules: dict[str, None] = {}
        for other in re.findall(r"\w+", found[1]) if found else ():
            modules |= self._extended(other)
        return {**modules, name: None}

    def _next_of(self, name: str) -> str:
        """Returns the next-state relation of a specification; if the name is already one, returns the name."""
        body = self._definitions[name].body if name in self._definitions else ""
        found = _NEXT.search(body)
        if found:
            return found[1]
        below = [other for other in re.findall(r"\w+", body) if other != name and other in self._definitions]
        temporal = [other for other in below if _OF_MORE_THAN_A_STEP.search(self._definitions[other].body)]
        return self._next_of(temporal[0]) if temporal else name

    def _reached(self, formula: str) -> dict[str, _Definition]:
        """Returns the actions that the formula uses, directly or indirectly."""
        found: dict[str, _Definition] = {}
        waiting = [formula]
        while waiting:
            for name in re.findall(r"\w+", waiting.pop()):
                if name in self._definitions and name not in found:
                    found[name] = self._definitions[name]
                    waiting.append(found[name].body)
        changing = {name for name, each in found.items() if _CHANGES.search(each.body)}
        while more := {
            name
            for name, each in found.items()
            if name not in changing and changing & set(re.findall(r"\w+", each.body))
        }:
            changing |= more
        return {
            name: found[name]
            for name in changing
            if not _OF_MORE_THAN_A_STEP.search(found[name].body) and all(map(str.isidentifier, found[name].parameters))
        }

    # -- writing the module

    def _written(self) -> Iterator[str]:
        """Yields the lines of the generated module."""
        names = list(self._states[0])
        yield f"---- MODULE {MODULE} ----\nEXTENDS {self._module.stem}, Naturals, Sequences, TLC"
        if undeclared := self._undeclared():
            yield f"CONSTANTS {', '.join(undeclared)}"
        states = ",\n".join(f"<<{', '.join(state[name] for name in names)}>>" for state in self._states)
        yield f"{MODULE}States == <<{states}>>"
        yield f"{MODULE}Init == " + " ".join(f"/\\ {name} = {MODULE}States[1][{n}]" for n, name in enumerate(names, 1))
        yield (
            f"{MODULE}Next == \\E {MODULE}N \\in 1..{len(self._states) - 1} :\n"
            f"  /\\ <<{', '.join(names)}>> = {MODULE}States[{MODULE}N]\n"
            + "\n".join(f"  /\\ {name}' = {MODULE}States[{MODULE}N + 1][{n}]" for n, name in enumerate(names, 1))
            + f'\n  /\\ PrintT(<<"step", {MODULE}N>>)\n  /\\ {self._next}'
        )
        for name in dict.fromkeys(action.module for action in self._actions.values()):
            yield f"{MODULE}Of{name} == INSTANCE {name}"
        for name, action in self._actions.items():
            given = ", ".join(f"{MODULE}{place}" for place, _ in enumerate(action.parameters))
            called = f"{name}({given})" if given else name
            yield (
                f'{MODULE}_{called} == PrintT(<<"begins", "{name}">>) /\\ {MODULE}Of{action.module}!{called} '
                f'/\\ PrintT(<<"true", "{name}", <<{given}>>>>)'
            )
        yield "===="

    def _undeclared(self) -> list[str]:
        """Returns the model values that only the configuration declares."""
        text = re.sub(r'"(?:[^"\\]|\\.)*"|\w+ \|->', "", "\n".join(v for state in self._states for v in state.values()))
        declared = set(re.findall(r"\w+", "\n".join(map(self._text, self._modules))))
        return sorted({word for word in re.findall(r"[^\W\d]\w*", text)} - {"TRUE", "FALSE"} - declared)

    def _configured(self) -> str:
        """Returns the configuration: the constants of the model, and a printing replacement for each action."""
        replaced = "".join(f"    {name} <- {MODULE}_{name}\n" for name in self._actions)
        declared = "".join(f"    {name} = {name}\n" for name in self._undeclared())
        return f"{constants_of(self._config)}\nCONSTANTS\n{declared}{replaced}INIT {MODULE}Init\nNEXT {MODULE}Next\n"

    # -- choosing the action to show

    def _best_action(self, calls: Sequence[_Call]) -> str:
        """Returns the most helpful of the actions that are true of a step."""
        true = [call for call in calls if call.arguments is not None]
        own = [call for call in true if not self._of_models(call.action)] or true
        if not own:
            return ""
        chosen = own[0]
        inner = self._best_action(chosen.within) if self._definitions[chosen.action].chooses else ""
        return inner or f"{chosen.action}{_given(chosen.arguments or ())}"

    def _of_models(self, action: str) -> bool:
        """Whether an action is defined in a model, not in the specification. Such actions only limit the runs."""
        path = self._find(self._definitions[action].module)
        return path is not None and path.parent.resolve() != spec_directory().resolve()


def _definitions(module: str, text: str) -> Iterator[_Definition]:
    """Yields the definitions of a module, given its text without comments."""
    found = list(_DEFINITION.finditer(text))
    ends = [*(each.start() for each in found[1:]), len(text)]
    for each, end in zip(found, ends, strict=True):
        parameters = tuple(word.strip() for word in (each[2] or "").split(",") if word.strip())
        yield _Definition(module=module, name=each[1], parameters=parameters, body=text[each.end() : end])


def _calls(printed: Iterable[Any], actions: Mapping[str, _Definition]) -> dict[int, list[_Call]]:
    """Returns for each step the evaluated actions, nested as in the specification.

    An action prints at its end only if it is true. Otherwise, it is over when an action begins, or is true, that it
    does not use.
    """
    mentioned = {name: set(re.findall(r"\w+", action.body)) for name, action in actions.items()}
    steps: dict[int, list[_Call]] = {}
    open_calls: list[_Call] = []
    for line in printed:
        match line:
            case ("step", int(number)):
                open_calls = [_Call("")]
                steps[number] = open_calls[0].within
            case ("begins", str(name)):
                while len(open_calls) > 1 and name not in mentioned[open_calls[-1].action]:
                    open_calls.pop()
                open_calls.append(_Call(name))
            case ("true", str(name), tuple(arguments)):
                place = max((n for n, call in enumerate(open_calls) if call.action == name), default=0)
                if place:
                    call = open_calls[place]
                    call.arguments = arguments
                    del open_calls[place:]
                    open_calls[-1].within.append(call)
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
