"""Defines the queries that the child processes of `embedded` receive, and their answers. Both are sent as JSON.

Values are in TLC's notation. States are numbered from 1, and step n is the step that leads to state n.
"""

from typing import Final, Literal

import msgspec

MODULE: Final = "VsyncRun"
"""The name of the generated root module, and the prefix of all generated names."""
QUESTION: Final = "question.json"
ANSWER: Final = "answer.json"


class Question(msgspec.Struct, frozen=True, kw_only=True):
    """Asks `embedded.counterexample_process` to explain a counterexample, whose states are in a generated module.

    Attributes:
        root: The name of the module that TLC has checked. That is the model's module, or the generated module that
            extends it to report which cases are reached.
        folders: The folders with the modules. The first folder has the generated modules.
        loops_to: The number of the state that follows the last state. For a finite run, it is the last state itself.
        is_invariant: Whether the violated formula is about the last state, and not about the whole run.
    """

    root: str
    folders: list[str]
    loops_to: int
    is_invariant: bool


class Call(msgspec.Struct, kw_only=True):
    """A use of a TLA+ definition with particular arguments, such as the action `Forward(p1)` in one step.

    Attributes:
        module: The module that has the definition.
        name: The definition's name.
        arguments: The values of the arguments.
        names: The values of the parameters, and of the variables that the definition's own quantifiers bind.
        within: The calls in the definition's body that make it true of the step.
    """

    module: str
    name: str
    arguments: list[str]
    names: dict[str, str]
    within: list["Call"]


class Term(msgspec.Struct, frozen=True, kw_only=True):
    """The text of a TLA+ expression, and its value in one state of a run.

    `since` is the number of the step that last changed the value. It is None if no such step is known.
    """

    text: str
    value: str
    since: int | None = None


class Fact(msgspec.Struct, frozen=True, kw_only=True):
    """One part of the explanation of why a formula is false in a counterexample.

    Attributes:
        role: The kind of fact, which decides what the other fields mean:
            - "definition": the formula fails within the definition `text`.
            - "element": the formula fails for `terms`, which are elements of the set `text`.
            - "source": the set `text` is computed from `terms`.
            - "premise": `text` is a condition under which the formula demands something.
            - "never": `text` should become true in `state` or later, and does not.
            - "failure": `text` has the wrong truth value.
            - "action": the step is the action `call`. If `truth` is false, the step only comes closest to that action,
              and `terms` are the values that the action reads.
            - "change": the step changes the variable `text` from the first of `terms` to the second.
            - "effect": the step sets the variable `text` to the first of `terms`, but the action demands the second.
            - "empty": the action has to choose an element of the set `text`, which is empty.
        text: A subexpression of the formula, with the values of simple variables filled in.
        module: The module that contains the subexpression.
        truth: The truth value of the subexpression.
        state: The number of the state in which the subexpression is evaluated.
        is_about_step: Whether the subexpression is about the step from that state to the next.
        terms: The values of the subexpression's operands.
        call: The definition that `text` applies, if any.
        size: For a "definition", how many of the following facts are about the definition's body.
    """

    role: Literal[
        "definition", "element", "source", "premise", "never", "failure", "action", "change", "effect", "empty"
    ]
    text: str
    module: str
    truth: bool
    state: int
    is_about_step: bool = False
    terms: list[Term] = []
    call: Call | None = None
    size: int = 0


class Answer(msgspec.Struct, frozen=True, kw_only=True):
    """What `embedded.counterexample_process` has found out about a counterexample.

    Attributes:
        steps: For each state, the outermost definitions that are true of the step that leaves the state.
        facts: Why the violated formula is false.
        allowed: For each step, whether the next-state relation allows it, or None if TLC cannot evaluate that.
        holds: Whether the formula that TLC called violated is in fact true of the run.
    """

    steps: list[list[Call]]
    facts: list[Fact]
    allowed: list[bool | None] = []
    holds: bool = False


class TraceNames(msgspec.Struct, frozen=True, kw_only=True):
    """The names of some definitions and variables in a trace module, the TLA+ module that replays recorded traces.

    The defaults are the names in vsync's own trace modules.

    Attributes:
        next: The action that replays one line of a trace.
        trace: The variable with the number of the trace.
        differing: The definition that selects the variables which differ from their recorded values.
        broken: The definition that selects the false invariants.
        line: The parameter that stands for a line of the trace.
    """

    next: str = "TraceNext"
    trace: str = "trace"
    differing: str = "Differing"
    broken: str = "Broken"
    line: str = "e"


class StuckTraces(msgspec.Struct, kw_only=True):
    """Asks `embedded.obstacles_process` why TLC cannot replay some recorded traces to their ends.

    `root` names the module that replays the traces, and is in the first of the `folders`. `counter` names the TLA+
    variable that counts the replayed lines.
    """

    root: str
    folders: list[str]
    counter: str
    variables: tuple[str, ...] = ()  # the TLA+ variables whose values are wanted in `Obstacle.state`


class Obstacle(msgspec.Struct, kw_only=True):
    """A false condition that prevents the specification from taking a recorded step.

    Attributes:
        variable: The variable that the condition compares with its recorded value, or an empty string.
        text: The text of the condition.
        module: The module that contains the condition.
        line: The condition's line in that module.
        within: The nested definitions that contain the condition, such as `Flush!Forward`, the outermost first.
        sides: The two sides, if the condition is an equation.
        terms: Other values on which the condition depends.
        bound: The variables of the enclosing quantifiers, the outermost first.
        state: The values of `StuckTraces.variables` before the step.
        operator: The outermost operator of the condition, as the parser calls it.
        operands: The operands of that operator. For a quantifier, they are the sets over which it ranges.
        names: The values of the parameters in the condition, and of their fields, such as `e.p`.
        entered: The definitions of `within`, each with the values of its parameters.
        used: The definitions that the condition applies. The name and the module of each are those at the call site.
        before: If `variable` is set, the value that the first of the `sides` had before the step.
    """

    variable: str
    text: str
    module: str
    line: int
    within: list[str]
    sides: list[Term]
    terms: list[Term]
    bound: list[Term] = []
    state: dict[str, str] = {}
    operator: str = ""
    operands: list[Term] = []
    names: dict[str, str] = {}
    entered: list[Call] = []
    used: list[Call] = []
    before: str | None = None


class Algorithm(msgspec.Struct, frozen=True, kw_only=True):
    """A PlusCal algorithm whose checksums `embedded.pluscal_process` is asked to compute.

    `lines` is the text of the whole module, with tabs expanded. `line` and `column` give the position just after
    `--algorithm` or `--fair`, counted from 0.
    """

    lines: list[str]
    line: int
    column: int
    is_fair: bool
