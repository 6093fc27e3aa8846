"""Reads counterexamples of Apalache, which are in the Informal Trace Format (ITF).

ITF is JSON. A trace has the names of its variables, `vars`, and a list of `states`, each with a value for every
variable. States may also have values for the constants, which `params` names; these are ignored. Values are JSON
strings, booleans and integers, `{"#bigint": "7"}`, lists for sequences, `{"#tup": [...]}`, `{"#set": [...]}`, `{"#map":
[[key, value], ...]}` for functions, and objects for records. A value that Apalache does not list, such as `Nat` or
`SUBSET S`, is `{"#unserializable": "Nat"}`, and is read as that text. Anything else is refused, as a guessed value
could hide a violation. If the run is infinite, `loop` is the number of the first state of the part that repeats.

`vsync.modelcheck.tla.values` describes the Python values, and `vsync.modelcheck.tla.behaviours` converts a run to a
trace.

The format: Apalache's ADR 015.
"""

import json
import re
from typing import Any, Final, NoReturn

from vsync.errors import InputError
from vsync.modelcheck.tla.behaviours import Behaviour
from vsync.modelcheck.tla.values import Function

VIOLATES: Final = "violates"
"""The key in the `#meta` of a counterexample under which vsync names the violated formula. Apalache names none."""
NESTING_MAX: Final = 200
"""How deep the JSON may nest. Reading, comparing and describing a value each take a few Python frames for a level."""
_DIGITS_MAX: Final = 1000
"""The most digits that we convert to an integer. A longer number stays text, since Python limits such conversions."""


class NoFirstState(InputError):
    """The model has no initial state. Apalache then writes no counterexample, or a trace with only the constants."""


def with_formula(content: bytes, formula: str) -> bytes:
    """Returns a counterexample in Apalache's JSON format, with the violated formula's name added to its `#meta`."""
    trace = json.loads(content)
    meta = trace.pop("#meta", None)
    meta = {**(meta if isinstance(meta, dict) else {}), VIOLATES: formula}
    return json.dumps({"#meta": meta, **trace}, indent=2).encode()


def read_itf(content: bytes, *, name: str) -> Behaviour:
    """Parses a counterexample in Apalache's Informal Trace Format, and returns the run.

    Raises InputError, with the position of the error, if the content is not in this format. `name` identifies the
    content in error messages.
    """
    try:
        trace = json.loads(content, parse_constant=_no_number, object_pairs_hook=_object)
    except RecursionError:
        raise _too_deep(name) from None
    except ValueError as error:
        raise InputError(f"{name}: not valid JSON ({error}): use a file that Apalache wrote") from error
    _refuse_deep_nesting(name, trace)
    if not isinstance(trace, dict):
        _refuse(name, "an object", trace)
    variables, constants = _names(trace, "vars", name), _names({"params": []} | trace, "params", name)
    states = trace.get("states")
    if not isinstance(states, list) or not states:
        _refuse(f"{name}: states", "a list of states, at least one", states)
    if variables and len(states) == 1 and isinstance(states[0], dict) and states[0].keys() <= {"#meta", *constants}:
        raise NoFirstState(f"{name}: no variable has a value, so the model has no first state: correct the model")
    loop = None if trace.get("loop") is None else _value(f"{name}: loop", trace["loop"])
    if loop is not None and (type(loop) is not int or loop not in range(len(states))):
        _refuse(f"{name}: loop", "the number of a state", loop)
    return Behaviour(
        variables=tuple(variables),
        loop=loop,
        states=tuple(
            _state(f"{name}: state {number}", variables, {"#meta", *constants}, state)
            for number, state in enumerate(states)
        ),
    )


def _refuse_deep_nesting(name: str, trace: Any) -> None:
    level = [trace]
    for _ in range(NESTING_MAX):
        level = [part for each in level if isinstance(each, list) for part in each] + [
            part for each in level if isinstance(each, dict) for part in each.values()
        ]
    if any(isinstance(each, list | dict) for each in level):
        raise _too_deep(name)


def _too_deep(name: str) -> InputError:
    return InputError(f"{name}: its lists and objects nest more than {NESTING_MAX} levels deep: use flatter values")


def _names(trace: dict[str, Any], key: str, where: str) -> list[str]:
    names = trace.get(key)
    if not isinstance(names, list) or not all(isinstance(each, str) for each in names):
        _refuse(f"{where}: {key}", "a list of names", names)
    return names


# ---------------------------------------------------------------------------------------------------- values


def _state(where: str, variables: list[str], ignored: set[str], state: object) -> dict[str, Any]:
    if not isinstance(state, dict):
        _refuse(where, "an object", state)
    given = state.keys() - ignored
    if given != set(variables):
        differing = sorted(given ^ set(variables))
        raise InputError(f"{where}: the state and the list vars disagree about {', '.join(differing)}")
    return {variable: _value(f"{where}: {variable}", state[variable]) for variable in variables}


def _value(where: str, value: Any) -> Any:
    """Converts a value from ITF's JSON into its Python form. `where` identifies the value in error messages."""
    if isinstance(value, str | bool | int):
        return value
    if isinstance(value, list):
        return tuple(_value(where, element) for element in value)
    if not isinstance(value, dict):
        _refuse(where, "a string, an integer, a boolean, a list or an object", value)
    special = [key for key in value if key.startswith("#")]
    if not special:
        return Function({key: _value(f"{where}.{key}", element) for key, element in value.items()})
    if len(value) > 1:
        _refuse(where, f"{special[0]} alone in its object", value)
    return _special(where, special[0], value[special[0]])


def _special(where: str, key: str, content: Any) -> Any:
    """Converts an ITF object with a single key that begins with #, such as `{"#set": [...]}`, into its Python form."""
    if key == "#bigint":
        if not isinstance(content, str) or not re.fullmatch(r"-?[0-9]+", content):
            _refuse(where, "the digits of an integer in #bigint", content)
        return int(content) if len(content) <= _DIGITS_MAX else content
    if key == "#unserializable":
        if not isinstance(content, str):
            _refuse(where, "a string in #unserializable", content)
        return content
    if key not in ("#tup", "#set", "#map"):
        _refuse(where, "#bigint, #tup, #set, #map or #unserializable", key)
    if not isinstance(content, list):
        _refuse(where, f"a list in {key}", content)
    if key == "#map":
        return _function(where, content)
    elements = [_value(where, element) for element in content]
    return tuple(elements) if key == "#tup" else frozenset(elements)


def _function(where: str, pairs: list[Any]) -> Function:
    result = Function()
    for pair in pairs:
        if not isinstance(pair, list) or len(pair) != 2:
            _refuse(where, "pairs of argument and value in #map", pair)
        argument, value = (_value(where, part) for part in pair)
        if result.setdefault(argument, value) != value:
            _refuse(where, "one value for each argument in #map", pair[0])
    return result


def _object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    """Builds a dict from the pairs of a JSON object.

    Raises ValueError for a duplicate key, as either value could be meant.
    """
    result = dict(pairs)
    if len(result) != len(pairs):
        raise ValueError(f"an object with the same key twice, among {', '.join(key for key, _ in pairs)}"[:200])
    return result


def _no_number(word: str) -> NoReturn:
    raise ValueError(f"{word}, which is not a JSON number")


def _refuse(where: str, expected: str, found: object) -> NoReturn:
    raise InputError(
        f"{where}: the format requires {expected} here, not {repr(found)[:100]}: use a file that Apalache wrote"
    )
