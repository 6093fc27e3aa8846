"""Decides after which TLA+ definition a step of a counterexample is named.

`Propose` is an *action*: it changes variables, itself or through helpers. `Next` and `React` are *dispatchers*: they
offer a choice of actions, or add the bookkeeping of a model to an action. A step is named after the outermost
definition that is true of the step and is not a dispatcher. A *combinator* is an operator that takes an action as an
argument, as is common when modules are composed. It counts as part of the definition that calls it.

The *protocol modules* are the main modules of the bundled specification, such as `Flush`. The bundled models only add
bounds to them, so a bundled model's steps are named after the actions of the protocol modules. A user's module may be a
protocol itself, which calls the bundled definitions as helpers. So a user's actions keep their names.
"""

import pkgutil
import re
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from importlib import import_module
from typing import Final

from vsync.files.locate import spec_directory
from vsync.modelcheck.tla.comments import sentence_for_step
from vsync.modelcheck.tla.configurations import names_a_module
from vsync.modelcheck.tla.sources import bundled_modules
from vsync.modelcheck.tla.tla_source import Definition, Module, resolve

_NAME: Final = re.compile(r"(ENABLED[\s(]*)?(?<![\w.\\\"])(\w+(?:(?:\([^()]*\))?!\w+)*)")
_ASSIGNED: Final = re.compile(r"(\w+)'\s*(?:=|\\in\b)")
_VALUE: Final = re.compile(r"\s*(?:\{|\[|<<|CHOOSE\b)")
_TEMPORAL: Final = re.compile(r"\[\]\s*[\[(<]|(?<!<)<>(?!>)|~>|\b[WS]F_")
_CHOICE: Final = re.compile(r"\\/|\\lor\b|\bELSE\b|\bCASE\b")
_CONJUNCTION: Final = re.compile(r"/\\|\\land\b")
_BRACKETS: Final = re.compile(r"<<|>>|[][(){},:]|\\[EA]\b")
_NEXT: Final = re.compile(r"(?<!<>)\[\]\s*\[(.*?)\]_", re.DOTALL)
"""Matches `[][Next]_vars` and captures the next-state relation. `<>[][A]_v` is only an assumption, and is skipped."""
_ANY_INSTANCE: Final = "*"


@cache
def implemented_actions() -> frozenset[str]:
    """Returns the names of the actions that the reference implementation has a method for."""
    from vsync import protocols
    from vsync.actions import ACTIONS

    for module in pkgutil.walk_packages(protocols.__path__, f"{protocols.__name__}."):
        import_module(module.name)
    return frozenset(name.partition("!")[2] for name in ACTIONS)


class Actions:
    """Classifies a model's definitions, to decide after which definition a step is named.

    An *action* changes variables, while a *dispatcher* such as `Next` only chooses an action, or adds bookkeeping to
    one.

    `root` names the module that TLC runs. `constants` has the assignments of the model's `Configuration`, which say
    which definitions are replaced.
    """

    def __init__(self, modules: Mapping[str, Module], root: str, constants: Mapping[str, str]) -> None:
        self._modules = modules
        self._root = root
        # The configuration's replacements. A key has the replaced definition, and the instance in which the replacement
        # applies: "" for none, a name such as `Inner`, or `_ANY_INSTANCE`.
        self._replacements: dict[tuple[Definition, str], Definition] = {}
        for key, given in constants.items():
            scope, _, name = key.partition("(")[0].rpartition("!")
            if names_a_module(given):
                old, instance = resolve(modules, scope, name), _ANY_INSTANCE
            else:
                old, instance = resolve(modules, root, key.partition("(")[0]), scope
            new = resolve(modules, root, re.split(r"[^\w!]", given)[-1]) if given.startswith("<-") else None
            if old and new:
                self._replacements[old, instance] = new
        self._originals = {new: old for (old, _), new in self._replacements.items()}
        self._used: dict[Definition, tuple[Definition, ...]] = {}
        self._changing: dict[Definition, bool] = {}
        self._combinators: set[Definition] = set()
        self._of_protocols = modules.keys() & {path.stem for path in spec_directory().glob("*/*.tla")}
        self._protocol_variables = {name for module in self._of_protocols for name in modules[module].variables}

    def next_of(self, specification: str) -> str:
        """Returns the next-state relation of the named specification: the `A` of its `[][A]_vars`.

        The name is returned unchanged if it already names a next-state relation, or if the root module cannot see the
        definition that contains `[][A]_vars`.
        """
        for definition in (waiting := list(self.named_in(self._root, specification))):
            if found := _NEXT.search(definition.body):
                visible = resolve(self._modules, self._root, definition.name) == definition
                column = definition.start + found.start(1)  # a bullet list needs its columns
                column -= self._modules[definition.module].plain.rfind("\n", 0, column) + 1
                return " " * column + found[1] if visible else specification
            waiting += [each for each in self.used_by(definition) if each not in waiting]
        return specification

    def behind(self, formula: str) -> frozenset[Definition]:
        """Returns all definitions that a formula of the root module evaluates, directly or indirectly."""
        found = set(self.named_in(self._root, formula))
        for definition in (waiting := list(found)):
            new = set(self.named_in(definition.module, definition.body)) - found
            found |= new
            waiting += new
        return frozenset(found)

    def reached(self, formula: str) -> list[Definition]:
        """Returns the actions and dispatchers that a formula of the root module uses, directly or indirectly.

        This also determines the combinators (operators that take an action as an argument), which later calls rely on.
        """
        root = Definition(module=self._root, name="", parameters=(), body=formula, start=0)
        below = self._below(root)
        self._combinators = self._find_combinators([root, *below])
        self._used.clear()
        return [each for each in below if each not in self._combinators]

    def outermost(self, formula: str) -> tuple[Definition, ...]:
        """Returns the definitions that a formula of the root module refers to directly.

        A combinator (an operator that takes an action as an argument) is replaced by the definitions that it refers to.
        """
        found = list(dict.fromkeys(self.named_in(self._root, formula)))
        return self._without_combinators(found)

    def _find_combinators(self, definitions: Sequence[Definition]) -> set[Definition]:
        """Returns the combinators: the operators to which any of `definitions` passes an action as an argument.

        An action may be passed directly, or through a parameter of another combinator.
        """
        passed = [
            (caller, argument, called, parameter)
            for caller in definitions
            for name in _NAME.finditer(caller.body)
            for called in self.named_in(caller.module, name[0])
            for parameter, argument in zip(called.parameters, _arguments(caller.body, name.end()), strict=False)
        ]
        found = {
            (called, parameter)
            for caller, argument, called, parameter in passed
            if _ASSIGNED.search(argument) or any(map(self.changes, self.named_in(caller.module, argument)))
        }
        while more := {(c, p) for caller, argument, c, p in passed if (caller, argument.strip()) in found} - found:
            found |= more
        return {called for called, _ in found}

    def _without_combinators(self, found: list[Definition]) -> tuple[Definition, ...]:
        for each in found:
            if each in self._combinators:
                found += [other for other in self.named_in(each.module, each.body) if other not in found]
        return tuple(each for each in dict.fromkeys(found) if each not in self._combinators)

    def named_in(self, module: str, formula: str) -> Iterator[Definition]:
        """Yields the definitions that a formula in `module` refers to, after the configuration's replacements.

        A definition that directly follows ENABLED is skipped, because the formula does not take that step.
        """
        for enabled, name in _NAME.findall(formula):
            name = re.sub(r"\(.*?\)", "", name)
            if not enabled and (found := resolve(self._modules, module, name)):
                # `Add <- Bounded` leaves `Original!Add` as it is, so that Bounded can call it.
                replacement = self._replacements.get((found, name.rpartition("!")[0]))
                yield replacement or self._replacements.get((found, _ANY_INSTANCE), found)

    def used_by(self, definition: Definition) -> tuple[Definition, ...]:
        """Returns the definitions that the body of a definition refers to directly.

        A combinator (an operator that takes an action as an argument) is replaced by the definitions that it refers to.
        """
        if definition not in self._used:
            self._used[definition] = self._without_combinators([*self.named_in(definition.module, definition.body)])
        return self._used[definition]

    def changes(self, definition: Definition) -> bool:
        """Returns whether a definition assigns a primed variable, itself or through the definitions that it uses."""
        if definition not in self._changing:
            self._changing[definition] = False  # it may be recursive
            self._changing[definition] = (
                not _TEMPORAL.search(definition.body)
                and not _VALUE.match(definition.body)
                and (bool(_ASSIGNED.search(definition.body)) or any(map(self.changes, self.used_by(definition))))
            )
        return self._changing[definition]

    def original(self, definition: Definition) -> Definition:
        """Returns the definition that the configuration replaces by `definition`, as it does to plant a bug.

        Returns `definition` itself if it is not a replacement.
        """
        return self._originals.get(definition, definition)

    def dispatches(self, definition: Definition, chosen: Definition) -> bool:
        """Returns whether a step should be named after the inner action `chosen`.

        `definition` is the caller of `chosen`. The inner name is better if the caller only chooses between actions, or
        only adds a model's guards or bookkeeping to `chosen`.
        """
        definition = self.original(definition)
        assigned = set(_ASSIGNED.findall(definition.body))
        below = [each for each in self.used_by(definition) if self.changes(each)]
        if self.is_choice(definition) or self.is_choice(chosen) or not (assigned or definition.parameters):
            return True
        if definition.module not in bundled_modules():
            return self._only_wraps(definition, self.original(chosen))
        if definition.module in self._of_protocols or not self.is_of_protocols(chosen):
            return False
        # The definition belongs to a bundled model. It is either an action of the model itself, or a protocol's action
        # with a guard or with bookkeeping.
        if self.original(chosen).name in implemented_actions():
            return True
        if definition.parameters and assigned & self._protocol_variables and "UNCHANGED" in definition.body:
            return False
        return bool(assigned) or not all(map(self.is_of_protocols, below))

    def _only_wraps(self, definition: Definition, chosen: Definition) -> bool:
        """Returns whether a user's definition merely wraps `chosen`, a complete action of another module.

        A definition whose comment describes the step is never a mere wrapper.
        """
        if chosen.module == definition.module or sentence_for_step(definition, self._modules[definition.module]):
            return False
        if chosen.module in bundled_modules():
            return chosen.name in implemented_actions()
        return not _CONJUNCTION.search(definition.body)

    def is_combinator(self, definition: Definition) -> bool:
        """Returns whether a definition is a combinator: an operator that receives an action as an argument.

        Only the calls below the formula that was last passed to `reached` count.
        """
        return definition in self._combinators

    def delegates(self, definition: Definition) -> bool:
        """Returns whether a definition leaves all changes of the protocols' variables to the actions that it calls.

        The result is true if the definition's own body assigns no variable of the bundled protocol modules.
        """
        return not self._protocol_variables.intersection(_ASSIGNED.findall(definition.body))

    def is_choice(self, definition: Definition) -> bool:
        """Returns whether a definition only chooses between several actions, as `Next` does.

        The definition must not assign any variable itself. It may offer the choice directly, or call another definition
        that offers one.
        """
        definition = self.original(definition)
        below = [each for each in self.used_by(definition) if self.changes(each) and self.original(each) != definition]
        if _ASSIGNED.search(definition.body):
            return False
        return (len(below) > 1 and self._separates_actions(definition)) or any(map(self.is_choice, below))

    def _separates_actions(self, definition: Definition) -> bool:
        r"""Returns whether the actions in a definition's body are alternatives, separated by `\/`, ELSE or CASE.

        In a user's module, a disjunction does not count if it is in a guard before the actions, or in an argument.
        """
        body = definition.body
        if definition.module in bundled_modules():
            return bool(_CHOICE.search(body))
        between, done = [], None
        for name in _NAME.finditer(body):
            if name.start() >= (done or 0) and any(map(self.changes, self.named_in(definition.module, name[0]))):
                if done is not None:
                    between.append(body[done : name.start()])
                done = name.end() + sum(len(each) + 1 for each in _arguments(body, name.end()))
        return not between or any(map(_CHOICE.search, between))

    def stands_in_protocols(self, module: str) -> bool:
        """Returns whether a module is a protocol module of the bundled specification, as opposed to a model."""
        return module in self._of_protocols

    def is_of_protocols(self, definition: Definition) -> bool:
        """Returns whether a definition is in a bundled protocol module, or uses an action of such a module."""
        return any(self.original(each).module in self._of_protocols for each in (definition, *self._below(definition)))

    def _below(self, definition: Definition) -> list[Definition]:
        for each in (found := [definition]):
            found += [other for other in self.used_by(each) if self.changes(other) and other not in found]
        return found[1:]


def _arguments(text: str, start: int) -> Iterator[str]:
    r"""Yields the text of each argument of a call whose opening parenthesis is at the offset `start`.

    A comma between a quantifier and its colon, as in `\E p, q \in S :`, does not separate arguments.
    """
    depth, binding, begins = 0, False, start + 1
    for token in _BRACKETS.finditer(text, start) if text.startswith("(", start) else ():
        depth += (token[0] in ("(", "[", "{", "<<")) - (token[0] in (")", "]", "}", ">>"))
        if depth == 1 and token[0] in ("\\E", "\\A", ":"):
            binding = token[0] != ":"
        if depth == 0 or (depth == 1 and token[0] == "," and not binding):
            yield text[begins : token.start()]
            begins = token.end()
        if depth == 0:
            return
