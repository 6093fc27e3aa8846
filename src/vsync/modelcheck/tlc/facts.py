"""What the processes of `embedded` are asked about a counterexample or a trace, and what they find out, as JSON.

Values are in TLC's notation. States are numbered from 1, and step n is the one that leads to state n.
"""

from typing import Final, Literal

import msgspec

MODULE: Final = "VsyncRun"
"""The name of the generated root module, and the prefix of all generated names."""
QUESTION: Final = "question.json"
ANSWER: Final = "answer.json"


class Question(msgspec.Struct, frozen=True, kw_only=True):
    """What the process is asked.

    Attributes:
        root: The name of the module that TLC has searched: that of the model, or one that watches it.
        folders: Where the modules are. The first has the generated ones.
        loops_to: The state that follows the last one. For a finite run that is the last one itself.
        is_invariant: Whether the violated formula is about the last state, and not about the whole run.
    """

    root: str
    folders: list[str]
    loops_to: int
    is_invariant: bool


class Call(msgspec.Struct, kw_only=True):
    """A definition that is true of a step, with the true definitions that it uses.

    `names` has the values of its parameters, and of the variables that its own quantifiers bind.
    """

    module: str
    name: str
    arguments: list[str]
    names: dict[str, str]
    within: list["Call"]


class Term(msgspec.Struct, frozen=True, kw_only=True):
    """An expression and its value. If it had another value earlier in the run, `since` is the step that changed it."""

    text: str
    value: str
    since: int | None = None


class Fact(msgspec.Struct, frozen=True, kw_only=True):
    """One part of the reason why a formula is false.

    Attributes:
        role: What the part contributes.

            - "definition": the formula fails within the definition `text`;
            - "element": it fails for `terms`, which are elements of the set `text`;
            - "source": the set `text` is computed from `terms`;
            - "premise": `text` is a condition under which the formula demands something;
            - "never": `text` should become true in `state` or later, and does not;
            - "failure": `text` has the wrong truth value;
            - "action": the step is the action `call`; or, if that is false, comes closest to it, and `terms` are what
              the action reads;
            - "change": the step changes the variable `text` from the first of `terms` to the second;
            - "effect": it gives `text` the first of `terms`, but the action demands the second;
            - "empty": the action has to choose an element of the set `text`, which has none.
        text: A part of the formula, with the values of simple variables filled in.
        module: The module that has this text.
        truth: Its truth value.
        state: The state in which it is evaluated.
        is_about_step: Whether it is about the step from that state to the next.
        terms: The values of its operands.
        call: The definition that `text` applies, if it applies one.
        size: For a definition, how many of the facts after it are about its body.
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
    """For each state, the outermost definitions that are true of the step from it; and why the formula is false.

    `allowed` says for each step whether the next-state relation is true of it; None if TLC cannot tell. `holds` says
    that the formula is true of the run after all.
    """

    steps: list[list[Call]]
    facts: list[Fact]
    allowed: list[bool | None] = []
    holds: bool = False


class TraceNames(msgspec.Struct, frozen=True, kw_only=True):
    """What some parts of a Trace module are called. The defaults are those of the bundled ones.

    Attributes:
        next: The action that takes a line.
        trace: The variable with the number of the trace.
        differing: The definition that picks the variables which differ from the recorded ones.
        broken: The definition that picks the false invariants.
        line: The parameter that stands for a line.
    """

    next: str = "TraceNext"
    trace: str = "trace"
    differing: str = "Differing"
    broken: str = "Broken"
    line: str = "e"


class StuckTraces(msgspec.Struct, kw_only=True):
    """Traces that TLC has rejected: the `root` module in the first of the `folders`, and its `counter` of lines."""

    root: str
    folders: list[str]
    counter: str
    variables: tuple[str, ...] = ()  # those whose values the obstacles should have


class Obstacle(msgspec.Struct, kw_only=True):
    """A false condition that keeps the specification from taking a recorded step.

    Attributes:
        variable: The variable that it compares with its recorded value, if it does.
        text: The condition.
        module: The module in which it stands.
        line: Its line there.
        within: The definitions that lead to it, such as `Flush!Forward`, the outermost first.
        sides: The two sides, if it is an equation.
        terms: Other values on which it depends.
        bound: The variables of the quantifiers around it, the outermost first.
        state: The variables that were asked for, before the step.
        operator: The outermost operator of the condition, as the parser calls it.
        operands: Its operands; of a quantifier, the sets.
        names: The values of the parameters in the condition, and of their fields, such as `e.p`.
        entered: The definitions of `within`, each with the values of its parameters.
        used: The definitions that the condition applies. Each has the name and the module of the place that does so.
        before: The value of the first of the `sides` before the step, if it is a `variable`.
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
    """The `lines` of a module without tabs, and the place after its `--algorithm` or `--fair`, counted from 0."""

    lines: list[str]
    line: int
    column: int
    is_fair: bool
