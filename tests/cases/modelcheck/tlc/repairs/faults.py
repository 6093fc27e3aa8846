"""For each repair, the models that the bundled TLC gets wrong without it.

Some have a variable `last`, which gets its value last. Once all variables have one, TLC evaluates the rest of an action
in another way, which does not have the fault.
"""

import textwrap
from pathlib import Path

import attrs

from vsync.modelcheck.tlc.repairs import (
    constants,
    enabled,
    evaluation,
    operators,
    overrides,
    randomness,
    strings,
    temporal,
    values,
    workers,
)
from vsync.modelcheck.tlc.tlc import RandomRuns, TlcVerdict

HOLDS, VIOLATED, NOT_LIVE = TlcVerdict.HOLDS, TlcVerdict.INVARIANT, TlcVerdict.TEMPORAL
ERROR = TlcVerdict.EVALUATION_ERROR
SAFETY = "INIT Init NEXT Next INVARIANT Inv"
LIVENESS = "SPECIFICATION Spec PROPERTY Prop"
UNSORTED = r"{(i * 7919) % 20011 : i \in 1..20000}"
COUNTER = "\nVARIABLE x\nLimit == 3\nInit == x = 0\nNext == x' = (x + 1) % Limit"


@attrs.frozen(kw_only=True)
class Fault:
    """A model, with its `right` verdict, and the `wrong` one of TLC without the `repair`; None if that crashes.

    `inner` is a second module, and both extend `base`, if there is one. `plain_cache` turns on the cache of that TLC.
    A refusal `says` something. With `random`, TLC makes such runs in place of a full search.
    """

    repair: str
    model: str
    right: TlcVerdict
    wrong: TlcVerdict | None
    config: str = SAFETY
    inner: str = ""
    base: str = ""
    plain_cache: bool = False
    workers: int = 1
    says: str = ""
    random: RandomRuns | None = None

    @property
    def can_share_a_jvm(self) -> bool:
        return "PROPERTY" not in self.config and self.workers == 1 and not self.random

    def write(self, folder: Path) -> tuple[Path, Path]:
        for name, text in (("Model", self.model), ("Inner", self.inner), ("Base", self.base)):
            header = f"---- MODULE {name} ----\nEXTENDS Naturals, Sequences, FiniteSets, TLC"
            header += ", Base" if self.base and name != "Base" else ""
            (folder / f"{name}.tla").write_text(f"{header}{textwrap.dedent(text)}\n====\n")
        (folder / "Model.cfg").write_text(self.config)
        return folder / "Model.tla", folder / "Model.cfg"


def true_formula(repair: str, formula: str) -> Fault:
    """A formula that TLC calls false. It may use x, which is 1."""
    model = f"\nVARIABLE x\nInit == x = 1\nNext == UNCHANGED x\nInv == x = 1 /\\ {formula}"
    return Fault(repair=repair, model=model, right=HOLDS, wrong=VIOLATED)


def without_value(repair: str, formula: str, says: str) -> Fault:
    """A formula that TLC calls false, although it cannot know. It may use bags, and x, which is 1."""
    model = f"\nINSTANCE Bags\nVARIABLE x\nInit == x = 1\nNext == UNCHANGED x\nInv == x = 1 /\\ {formula}"
    return Fault(repair=repair, model=model, right=ERROR, wrong=VIOLATED, says=says)


def overflow(count: str) -> Fault:
    """A count that is too large for TLC."""
    formula = f"LET Most == 2147483647 IN {count} > 0"
    return without_value(operators.COUNT_OF_A_BAG, formula, "Overflow when computing")


def same_text(one: str, other: str) -> Fault:
    """Two forms of one value."""
    return true_formula(operators.TEXT_OF_EQUAL_VALUES, f"ToString({one}) = ToString({other})")


def drawn(start: str, step: str) -> Fault:
    """A model in which x and y stay equal, unless a name has two random values."""
    model = rf"""
        CONSTANT Drawn(_)
        VARIABLES x, y, n
        Draw(S) == RandomElement(S)
        With(Pick(_)) == LET r == Pick(1..99) IN x' = r /\ y' = r
        Init == n \in 1..20 /\ {start}
        Next == {step} /\ UNCHANGED n
        Inv == x = y"""
    config = f"{SAFETY} CONSTANT Drawn <- Draw"
    return Fault(repair=randomness.RANDOM_LET, model=model, config=config, right=HOLDS, wrong=VIOLATED)


def of_an_earlier_state(function: str, condition: str) -> Fault:
    """A model in which x becomes 2, unless TLC evaluates the function, which is not in the view, in a later state."""
    model = rf"""
        VARIABLES x, wasZero
        Keys == {{0}} \X {{0}}
        Init == x = 0 /\ wasZero = {function}
        Next == {condition} /\ x' = x + 1 /\ UNCHANGED wasZero
        Inv == x < 2
        View == x"""
    config = f"{SAFETY} VIEW View"
    return Fault(repair=evaluation.FUNCTION_AS_CONDITION, model=model, config=config, right=VIOLATED, wrong=HOLDS)


def finite(elements: str) -> Fault:
    """A finite set. Those beside it are infinite."""
    others = r"Nat \X {x}, [a : Nat, b : {x}], [{x} -> Nat], [Nat -> {0, x}], Seq({x})"
    formula = rf"IsFiniteSet({elements}) /\ \A i \in 1..5 : ~IsFiniteSet(<<{others}>>[i])"
    return true_formula(values.FINITE_FROM_INFINITE, formula)


def of_a_union(formula: str) -> Fault:
    """A formula for the set {1, 2, 3}. It may use U, which is 1..4, but not yet sorted."""
    return true_formula(values.SORTED_MEANWHILE, rf"\E U \in {{UNION {{3..4, x..3}}}} : {formula} = {{1, 2, 3}}")


def true_property(repair: str, formula: str) -> Fault:
    """A property that TLC calls violated. It may use x, which is 0 and 1 in turn."""
    model = f"\nVARIABLE x\nSpec == x = 0 /\\ [][x' = 1 - x]_x /\\ WF_x(x' = 1 - x)\nProp == {formula}"
    return Fault(repair=repair, model=model, config=LIVENESS, right=HOLDS, wrong=NOT_LIVE)


def misread(definitions: str) -> Fault:
    """A model that holds, unless TLC takes its variable v, which is 0, for what the module Inner calls v."""
    model = r"""
        VARIABLES x, v, last
        I == INSTANCE Inner
        Init == v = 0 /\ x \in {1, 2} /\ I!Begin /\ last = 0
        Next == I!Step /\ UNCHANGED <<v, last>>
        Inv == x = 1"""
    inner = f"\nVARIABLE x\n{definitions}"
    repair = evaluation.DEFINITION_NAMED_LIKE_A_VARIABLE
    return Fault(repair=repair, model=model, inner=inner, right=HOLDS, wrong=VIOLATED)


def ignored(conjunct: str) -> Fault:
    """A specification with a conjunct that keeps x below 3."""
    model = rf"""
        VARIABLE x
        Below(n) == [](x < n)
        Always(F) == []F
        Both(F, G) == F /\ G
        Also(n) == x < n /\ [][x' < n]_x
        RECURSIVE Each(_)
        Each(n) == IF n = 5 THEN TRUE ELSE Below(n) /\ Each(n + 1)
        Spec == x = 0 /\ [][x < 5 /\ x' = x + 1]_x /\ {conjunct}
        Inv == x < 4"""
    config, says = "SPECIFICATION Spec INVARIANT Inv", "add P to the initial predicate"
    return Fault(
        repair=temporal.ALWAYS_IN_SPECIFICATION, model=model, config=config, right=ERROR, wrong=VIOLATED, says=says
    )


def guarded(step: str, invariant: str = "x = 0", start: str = "TRUE") -> Fault:
    """A model in which x can become 1, unless TLC misjudges a function that it applies as a condition."""
    model = rf"""
        VARIABLES x, last
        Only(n) == [[p \in (0..1) \X {{0}} |-> FALSE] EXCEPT ![<<n, 0>>] = TRUE]
        Reached == [n \in 0..1 |-> x = n]
        Init == (x = 0 \/ (x = 1 /\ {start})) /\ last = 0
        Next == {step} /\ UNCHANGED last
        Inv == {invariant}"""
    return Fault(repair=evaluation.FUNCTION_AS_CONDITION, model=model, right=VIOLATED, wrong=HOLDS)


def shared(formula: str, keys: str) -> Fault:
    """A model in which one worker sorts the keys in a constant formula, while another one begins to use them."""
    model = rf"""
        VARIABLES node, seen
        Init == node \in 1..2 /\ seen = 0
        Count(value) == /\ seen = 0 /\ TRUE = \A i \in 1..(node - 1) * 500000 : i > 0
                        /\ value = value /\ seen' = Cardinality({keys}) /\ UNCHANGED node
        Next == Count({formula})
        Inv == seen \in {{0, 20000}}"""
    return Fault(repair=workers.SHARED_FORMULA, model=model, workers=2, right=HOLDS, wrong=VIOLATED)


def outside_the_view(value: str, invariant: str, wrong: TlcVerdict | None) -> Fault:
    """A model with so many states in its queue that some go to the disk. Its variable `last` is not in the view."""
    model = rf"""
        VARIABLES n, last, seen
        Pairs == {{0, 1}} \X {{0}}
        Init == n = 0 /\ last = Pairs /\ seen = 0
        Next == \/ n = 0 /\ n' \in 1..17000 /\ last' = {value} /\ UNCHANGED seen
                \/ n > 0 /\ seen = 0 /\ n' = 1 /\ UNCHANGED last /\ seen' = IF {invariant} THEN 1 ELSE 2
        Inv == seen # 2
        Seen == <<n, seen, Pairs>>"""
    return Fault(repair=values.FORMULA_ON_DISK, model=model, config=f"{SAFETY} VIEW Seen", right=HOLDS, wrong=wrong)


def passed(inner: str, replacements: str, formula: str) -> Fault:
    """A formula that is 2, unless the operator Add reads the K of the instance."""
    return Fault(
        repair=evaluation.PASSED_OPERATOR,
        model=f"""
            VARIABLE x
            Add(v) == v + K
            I == INSTANCE Inner WITH K <- 5{replacements}
            Init == x = {formula}
            Next == UNCHANGED x
            Inv == x = 5""",
        inner=f"\n{inner}",
        base="\nCONSTANT K",
        config=f"{SAFETY} CONSTANT K = 2",
        right=VIOLATED,
        wrong=HOLDS,
    )


def within_enabled(replacements: str, formula: str, repair: str = enabled.ARGUMENT_OF_ENABLED) -> Fault:
    """A true formula of a module with the variables u and v, unless ENABLED takes them for what replaces them."""
    return Fault(
        repair=repair,
        model=f"""
            VARIABLES x, y
            I == INSTANCE Inner WITH {replacements}
            Init == x = 0 /\\ y = 0
            Next == UNCHANGED <<x, y>>
            Inv == I!True""",
        inner=f"""
            VARIABLES u, v
            Step == u' = 0 /\\ v' = 1
            Can(action) == ENABLED action
            CanWithTwo(action) == ENABLED (action /\\ u' = 2)
            CanDiffer(w) == ENABLED (w' = 0 /\\ u' = 1)
            True == {formula}""",
        right=HOLDS,
        wrong=VIOLATED,
    )


FAULTS = {
    "Tail of an EXCEPT": true_formula(
        values.SEQUENCE_WITH_EXCEPT, r"Tail([[i \in 1..3 |-> 0] EXCEPT ![2] = x])[1] = 1"
    ),
    "a product with nothing": finite(r"Nat \X {}"),
    "records with a field of nothing": finite("[a : Nat, b : {}]"),
    "functions from nothing": finite("[{} -> Nat]"),
    "functions to one value": finite("[Nat -> {x}]"),
    "sequences of nothing": finite("Seq({})"),
    "an EXCEPT in a guard": guarded("Only(x)[<<x, 0>>] /\\ x' = 1", start="FALSE"),
    "an EXCEPT in the initial predicate": guarded("UNCHANGED x", start="Only(x)[<<1, 0>>]"),
    "an EXCEPT within ENABLED": guarded("UNCHANGED x", "~ ENABLED (Only(x)[<<x, 0>>] /\\ x' = 1)", start="FALSE"),
    "a primed function in a guard": guarded("x' = 1 /\\ Reached'[1]", start="FALSE"),
    "an EXCEPT in a temporal formula": true_property(
        evaluation.FUNCTION_AS_CONDITION,
        r"<>(x = 1) /\ <>([[p \in {0} \X {0} |-> FALSE] EXCEPT ![<<0, 0>>] = TRUE][<<0, 0>>])",
    ),
    "two functions with one EXCEPT": Fault(
        repair=values.SHARED_EXCEPT,
        model=r"""
            VARIABLES main, copy
            Links == {1, 2} \X {1, 2}
            Init == /\ main = [[l \in Links |-> 0 :> 0] EXCEPT ![<<1, 2>>] = 0 :> 5]
                    /\ copy = [main EXCEPT ![<<2, 1>>] = 0 :> 7]
            Next == UNCHANGED <<main, copy>>
            Inv == Cardinality(DOMAIN main) = 4 /\ Cardinality(DOMAIN copy) = 4""",
        right=HOLDS,
        wrong=VIOLATED,
    ),
    "an EXCEPT after TLCEval": true_formula(
        values.EXCEPT_OVER_INTERVAL, "[TLCEval(<<0, 0, 0>>) EXCEPT ![1] = x] = <<1, 0, 0>>"
    ),
    "printing a function": true_formula(
        values.PRINTED_FUNCTION, r"\E f \in {2 :> 5 @@ 1 :> x} : PrintT(f) /\ f[1] = 1"
    ),
    "functions over nothing": true_formula(values.EQUAL_SETS_OF_FUNCTIONS, "[{} -> {x}] = [{} -> {2}]"),
    "functions into nothing": true_formula(values.EQUAL_SETS_OF_FUNCTIONS, "[{x} -> {}] = [{2} -> {}]"),
    "a set on the disk": outside_the_view(r"{p \in Pairs : p[1] = n}", "last = {<<0, 0>>}", wrong=VIOLATED),
    "a function on the disk": outside_the_view(r"[p \in {0} \X {0} |-> n]", "last[0, 0] = 0", wrong=None),
    "a step that chooses two subsets of nothing": Fault(
        repair=values.SUBSETS_OF_NOTHING,
        model=r"""
            VARIABLES sent, got, round
            Init == sent = {} /\ got = <<{}, {}>> /\ round = 0
            Next == round = 0 /\ round' = 1 /\ UNCHANGED sent /\ \E a, b \in SUBSET sent : got' = <<a, b>>
            Inv == round = 0""",
        right=VIOLATED,
        wrong=HOLDS,
    ),
    "a filter that sorts its set": of_a_union(r"{i \in U : i < Cardinality(U)}"),
    "a difference that sorts its set": of_a_union(r"U \ {i \in U : i = Cardinality(U)}"),
    "an intersection that sorts its set": of_a_union(r"U \cap {i \in U : i < Cardinality(U)}"),
    "a product that sorts its set": true_formula(
        values.SORTED_MEANWHILE,
        r"\E U \in {UNION {3..4, x..3}} : {<<i, 4>> : i \in 1..4} = U \X {i \in U : i = Cardinality(U)}",
    ),
    "a list without a formula that sorts it": true_formula(
        values.SORTED_MEANWHILE, r"\E U \in {{4, 3, 2, x}} : U \ {i \in Nat : \A j \in U : i >= j} = {1, 2, 3}"
    ),
    "a list within a formula that sorts it": true_formula(
        values.SORTED_MEANWHILE, r"\E U \in {{3, 4, 2, x}} : U \cap {i \in Nat : \E j \in U : i < j} = {1, 2, 3}"
    ),
    "a set of records that sorts its set": true_formula(
        values.SORTED_MEANWHILE,
        r"\E U \in {UNION {3..4, x..3}} : [a : U, b : {i \in U : i = Cardinality(U)}] = {[a |-> i, b |-> 4] : i \in U}",
    ),
    "a set of functions that sorts its set": true_formula(
        values.SORTED_MEANWHILE,
        r"\E U \in {UNION {3..4, x..3}} : [1..1 -> {i \in U : i < Cardinality(U)}] = {<<1>>, <<2>>, <<3>>}",
    ),
    "an element that sorts its set": true_formula(
        values.SORTED_MEANWHILE, r"\E U \in {{x..3, x..2}} : {i \in UNION U : \A s \in U : i \in s} \in U"
    ),
    "an element that sorts a part of a union": true_formula(
        values.SORTED_MEANWHILE,
        r"\E U \in {{{2}, {x}}} : {1} \in UNION {{{i \in UNION {1..3} : i > Cardinality(U)}}, U}",
    ),
    "a key that sorts its table": true_formula(
        values.SORTED_MEANWHILE,
        r"\E f \in {{2} :> 5 @@ {x} :> 7} : f[{i \in UNION {1..2} : i = Cardinality(DOMAIN f)}] = 5",
    ),
    "an operator that sorts its bag": Fault(
        repair=values.SORTED_MEANWHILE,
        model=r"""
            INSTANCE Bags
            VARIABLE x
            Init == x = 1
            Next == UNCHANGED x
            Shifted(B) == BagOfAll(LAMBDA e : e + Cardinality(DOMAIN B), B)
            Inv == \E B \in {2 :> 5 @@ x :> 7} : Shifted(B) = 3 :> 7 @@ 4 :> 5""",
        right=HOLDS,
        wrong=VIOLATED,
    ),
    "a function outside the view as a condition": Fault(
        repair=evaluation.FUNCTION_AS_CONDITION,
        model=r"""
            VARIABLES x, wasZero
            Init == x = 0 /\ wasZero = [p \in {0} \X {0} |-> TRUE]
            Next == wasZero[0, 0] /\ x' = x + 1 /\ wasZero' = [p \in {0} \X {0} |-> x = 0]
            Inv == x < 2
            View == x""",
        config=f"{SAFETY} VIEW View CHECK_DEADLOCK FALSE",
        right=VIOLATED,
        wrong=HOLDS,
    ),
    "the @ of a LAMBDA within another EXCEPT": true_formula(
        evaluation.AT_OF_ANOTHER_EXCEPT,
        "LET Up(f, F(_)) == [f EXCEPT ![1] = F(@)] IN [<<x>> EXCEPT ![1] = Up(<<5>>, LAMBDA v : v + @)[1]] = <<6>>",
    ),
    "the @ of a LET within another EXCEPT": true_formula(
        evaluation.AT_OF_ANOTHER_EXCEPT,
        "[<<1>> EXCEPT ![1] = LET Plus(v) == v + @ IN [<<5>> EXCEPT ![1] = Plus(x)][1]] = <<2>>",
    ),
    "a negative quotient": true_formula(operators.NEGATIVE_QUOTIENT, r"(0 - x) \div 2 = 0 - 1"),
    "a definition named like a variable": misread("v == x\nBegin == x = 1\nStep == x' = v"),
    "an operator named like a variable": misread("LOCAL v(i) == x\nBegin == x = 1\nStep == x' = v(0)"),
    "a LET in an action": misread("Begin == x = 1\nStep == LET v == x IN x' = v"),
    "a LET in the initial predicate": misread("Begin == LET v == x IN x > 0 /\\ v # 2\nStep == x' = x"),
    "SelectSeq within ENABLED": Fault(
        repair=enabled.OPERATOR_WITHIN_ENABLED,
        model=r"""
            VARIABLES done, last, queue
            Worker == INSTANCE Inner WITH job <- done, done <- last
            Init == done = 0 /\ last = 0 /\ queue = <<1>>
            Next == UNCHANGED <<done, last, queue>>
            Inv == Worker!CanTake""",
        inner=r"""
            VARIABLES job, done, queue
            Take == done' = 9 /\ job' = 1 /\ queue' = SelectSeq(queue, LAMBDA j : j # job') /\ queue' # <<>>
            CanTake == ENABLED Take""",
        right=VIOLATED,
        wrong=HOLDS,
    ),
    "a value that is kept too long": Fault(
        repair=evaluation.CACHE,
        model=r"""
            VARIABLES x, y
            Both(one, other) == one \in {0, 1} /\ other = one
            Choose(first, second) == Both(first, second)
            Init == x = 0 /\ y = 0
            Next == Choose(x', y')
            Inv == x = y""",
        plain_cache=True,
        right=HOLDS,
        wrong=VIOLATED,
    ),
    "a random LET": true_formula(evaluation.CACHE, r"\A i \in 1..9 : LET r == RandomElement(x..99) IN r = r"),
    "a random argument": Fault(
        repair=evaluation.CACHE,
        model=r"""
            VARIABLES x, y, n
            Put(r) == x' = r /\ y' = r
            Init == x = 1 /\ y = 1 /\ n = 0
            Next == n < 20 /\ n' = n + 1 /\ Put(RandomElement(1..6))
            Inv == x = y""",
        right=HOLDS,
        wrong=VIOLATED,
    ),
    "a random argument with parts": Fault(
        repair=evaluation.CACHE,
        model=r"""
            VARIABLES x, y, n, links
            Put(r) == x' = r.drawn /\ y' = r.drawn
            Init == x = <<>> /\ y = <<>> /\ n = 0 /\ links = [l \in {1} \X {2} |-> "up"]
            Next == /\ n < 20 /\ n' = n + 1 /\ UNCHANGED links
                    /\ Put([drawn |-> <<{RandomElement(1..6)}, 0 :> (1..2), TRUE>>, over |-> links])
            Inv == x = y""",
        right=HOLDS,
        wrong=VIOLATED,
    ),
    "a random argument beside a formula": Fault(
        repair=evaluation.CACHE,
        model=r"""
            VARIABLES x, y, n
            Put(r) == x' = r.drawn /\ y' = r.drawn
            Init == x = 1 /\ y = 1 /\ n = 0
            Next == n < 20 /\ n' = n + 1 /\ Put([drawn |-> RandomElement(1..6), among |-> SUBSET {n}])
            Inv == x = y""",
        right=HOLDS,
        wrong=VIOLATED,
    ),
    "two workers with one function": shared(rf"[p \in {{0}} \X {{0}} |-> {UNSORTED}]", "value[0, 0]"),
    "two workers with one filtered set": shared(
        r"{k \in ((10001..20000) \X {0}) \cup ((1..10000) \X {0}) : k[2] = 0}", r"{k[1] : k \in value}"
    ),
    "a random constant in two workers": Fault(
        repair=constants.RANDOM_CONSTANT,
        model=r"""
            VARIABLES x, n
            Secret == RandomElement(1..9999)
            Init == x = Secret /\ n \in 1..20000
            Next == n > 0 /\ n' = 0 - n /\ UNCHANGED x
            Inv == n > 0 \/ x = Secret""",
        workers=2,
        right=HOLDS,
        wrong=VIOLATED,
    ),
    "a random constant in the configuration": Fault(
        repair=constants.RANDOM_CONSTANT,
        model=r"""
            CONSTANT N
            VARIABLE x
            Secret == RandomElement(1..9999)
            Other == 0
            Init == x = <<N, Other>>
            Next == UNCHANGED x
            Inv == x = <<Secret, N>>""",
        config=f"{SAFETY} CONSTANTS N <- Secret Other <- Secret",
        right=HOLDS,
        wrong=VIOLATED,
    ),
    "a random constant that another one uses": Fault(
        repair=constants.RANDOM_CONSTANT,
        model=r"""
            CONSTANT N
            VARIABLE x
            Early == N
            Other == 0
            Secret == RandomElement(1..9999)
            Alias == Secret
            Twice == LET both == {Alias * i : i \in {2}} IN CHOOSE n \in both : TRUE
            Another == RandomElement(1..9999)
            Next == UNCHANGED x
            Later == Another + 1
            Init == x = <<N, Early, Other>>
            Inv == x = <<2 * Secret, Twice, Another + 1>>""",
        config=f"{SAFETY} CONSTANTS N <- Twice Other <- Later",
        right=HOLDS,
        wrong=VIOLATED,
    ),
    "a constant of a module that an instance extends": Fault(
        repair=constants.EXTENDED_BY_AN_INSTANCE,
        model=r"""
            VARIABLE x
            I == INSTANCE Inner WITH K <- 5
            Init == x \in I!All
            Next == UNCHANGED x
            Inv == x < 5""",
        inner="\nAll == Keys",
        base="\nCONSTANT K\nKeys == 1..K",
        config=f"{SAFETY} CONSTANT K = 2",
        right=VIOLATED,
        wrong=HOLDS,
    ),
    "a random constant from an instance, after a chain of definitions": Fault(
        repair=constants.RANDOM_CONSTANT,
        model=rf"""
            CONSTANT N
            VARIABLE x
            C0 == 0 {" ".join(f"C{i + 1} == C{i} + 1" for i in range(40))}
            I == INSTANCE Inner WITH K <- 9999
            Secret == C40 + RandomElement(I!All)
            Init == x = N
            Next == UNCHANGED x
            Inv == x = N""",
        inner="\nAll == Keys",
        base="\nCONSTANT K\nKeys == 1..K",
        config=f"{SAFETY} CONSTANTS K = 5000 N <- Secret",
        right=HOLDS,
        wrong=VIOLATED,
    ),
    "a definition of such a module that the configuration names": Fault(
        repair=constants.EXTENDED_BY_AN_INSTANCE,
        model=r"""
            CONSTANT Used
            VARIABLE x
            I == INSTANCE Inner WITH K <- 5
            Init == x \in I!All
            Next == UNCHANGED x
            Inv == x \in Used""",
        inner="\nAll == Keys",
        base="\nCONSTANT K\nKeys == 1..K",
        config=f"{SAFETY} CONSTANTS K = 2 Used <- Keys",
        right=VIOLATED,
        wrong=HOLDS,
    ),
    "a next-state relation that is replaced in its module": Fault(
        repair=overrides.REPLACED_IN_A_MODULE,
        model="\nVARIABLE x\nINSTANCE Inner\nFaulty == x' = 7\nInv == x < 4",
        inner=COUNTER,
        config=f"{SAFETY} CONSTANTS Next <- [Inner] Faulty Limit = 2 Limit = [Inner] 2",
        right=VIOLATED,
        wrong=HOLDS,
    ),
    "a definition that is replaced only outside its instance": Fault(
        repair=overrides.REPLACED_OUTSIDE_ITS_INSTANCE,
        model="\nVARIABLE x\nINSTANCE Inner\nInv == x < 4",
        inner=COUNTER,
        config=f"{SAFETY} CONSTANT Limit = 5",
        right=ERROR,
        wrong=HOLDS,
        says="replaces Limit, but an INSTANCE would still use its own. Write [Inner] after",
    ),
    "such a definition that its instance uses only as an argument": Fault(
        repair=overrides.REPLACED_OUTSIDE_ITS_INSTANCE,
        model="\nVARIABLE x\nINSTANCE Inner\nFive(i) == 5\nInv == x < 4",
        inner="\nVARIABLE x\nLimit(i) == 3\nAt(F(_)) == F(0)\nInit == x = 0\nNext == x' = (x + 1) % At(Limit)",
        config=f"{SAFETY} CONSTANT Limit <- Five",
        right=ERROR,
        wrong=HOLDS,
        says="replaces Limit",
    ),
    "an operator after WITH that uses a replaced constant": passed("CONSTANT F(_)\nAt == F(0)", ", F <- Add", "I!At"),
    "a LAMBDA that uses a replaced constant": passed("At(F(_)) == F(0)", "", "I!At(LAMBDA v : Add(v))"),
    "backslashes in the configuration": Fault(
        repair=strings.ESCAPE_IN_THE_CONFIGURATION,
        model=r"""
            CONSTANT Texts
            VARIABLE x
            Init == x \in Texts
            Next == UNCHANGED x
            Inv == x \in {"", "a\\n\\", "\"\n\t\r\f"}""",
        config=SAFETY + r' CONSTANT Texts = {"", "a\\n\\", "\"\n\t\r\f"}',
        right=HOLDS,
        wrong=VIOLATED,
    ),
    "two strings that differ in an upper byte": Fault(
        repair=strings.BEYOND_ASCII,
        model=r"""
            VARIABLE x
            Init == x = "亀"
            Next == x' = "侀"
            Inv == x = "亀" """,
        right=VIOLATED,
        wrong=HOLDS,
    ),
    "strings on the disk": Fault(
        repair=strings.BEYOND_ASCII,
        model=r"""
            VARIABLES n, x
            Init == n = 0 /\ x = "é亀 a𰂀"
            Next == \/ n = 0 /\ n' \in 1..17000 /\ UNCHANGED x
                    \/ n > 0 /\ n' = 0 - 1 /\ x' = x \o "!"
            Inv == n < 0 => x = "é亀 a𰂀!" """,
        right=HOLDS,
        wrong=VIOLATED,
    ),
    "two workers with one argument": Fault(
        repair=workers.SHARED_ARGUMENT,
        model=rf"""
            VARIABLES node, seen
            Init == node \in 1..4 /\ seen = 0
            Count(keys) == seen = 0 /\ seen' = Cardinality(keys) /\ UNCHANGED node
            Next == Count({UNSORTED})
            Inv == seen \in {{0, 20000}}""",
        workers=2,
        right=HOLDS,
        wrong=VIOLATED,
    ),
    "a condition on constants": true_property(temporal.FALSE_IN_TABLEAU, r"(2 \notin {2}) ~> (x = 2)"),
    "a temporal assumption": true_property(
        temporal.NEGATED_TEMPORAL_FORMULA, "[](<>(x = 1) => <>[](x = 0)) => <>(x = 2)"
    ),
    "a long way to a state that is explored": Fault(
        repair=temporal.EXPLORED_STATE,
        model=r"""
            VARIABLE at
            Roads == {<<0, 1>>, <<1, 5>>, <<0, 2>>, <<2, 3>>, <<3, 4>>, <<4, 5>>, <<5, 6>>, <<6, 5>>}
            Next == \E road \in Roads : at = road[1] /\ at' = road[2]
            Spec == at = 0 /\ [][Next]_at /\ WF_at(Next)
            Prop == <>(at = 6) => <>(at = 1)""",
        config=LIVENESS,
        right=NOT_LIVE,
        wrong=HOLDS,
    ),
    "a ring of 96 states": Fault(
        repair=temporal.COMPONENT_THAT_FILLS_ITS_TABLE,
        model=r"""
            VARIABLE x
            Hop(n) == x = n /\ x' = (n + 1) % 96
            Spec == x = 0 /\ [][\E n \in 0..95 : Hop(n)]_x /\ WF_x(\E n \in 0..95 : Hop(n))
            Prop == \E n \in 0..95 : <>[](x # n)""",
        config=LIVENESS,
        right=NOT_LIVE,
        wrong=HOLDS,
    ),
    "36 strong fairnesses": Fault(
        repair=temporal.TOO_MANY_CASES,
        model=r"""
            VARIABLE at
            Hop(a, b) == at = a /\ at' = b
            Spec == at = 1 /\ [][\E a, b \in 1..6 : Hop(a, b)]_at
            Prop == []<>(at > 0) /\ ((\A a, b \in 1..6 : SF_at(Hop(a, b))) => <>[](at = 1))""",
        config=LIVENESS,
        right=ERROR,
        wrong=HOLDS,
        says="each strong fairness doubles them",
    ),
    "[]P in the specification": ignored("[](x < 3)"),
    "[]P behind a quantifier and a definition": ignored(r"\A n \in {3, 4} : Below(n)"),
    "ENABLED of an argument, with one variable for two": within_enabled("u <- x, v <- x", "Can(Step)"),
    "ENABLED of a LET, with a number for a variable": within_enabled("u <- 5, v <- y", "LET s == Step IN ENABLED s"),
    "ENABLED of a variable as an argument, with other names": within_enabled("u <- x, v <- y", "~CanDiffer(u)"),
    "ENABLED of a LET for a variable": within_enabled("u <- x, v <- y", "LET w == u IN ~ENABLED (w' = 0 /\\ u' = 1)"),
    "ENABLED of an argument beside a prime": within_enabled("u <- x, v <- y", "~CanWithTwo(Step)"),
    "ENABLED of an argument with @": within_enabled("u <- x, v <- x", "[<<1>> EXCEPT ![1] = Can(Step /\\ u' < @)][1]"),
    "ENABLED of a primed function": within_enabled(
        "u <- 5, v <- y", r"ENABLED (Step /\ [i \in {1} |-> u]'[1] = 0)", enabled.FUNCTION_WITHIN_ENABLED
    ),
    "[]P of an argument": ignored("Always(x < 3)"),
    "[]P as an argument": ignored("Both(WF_x(x' = x + 1), Below(3))"),
    "[]P as a negation": ignored("~<>(x >= 3)"),
    "[]P behind a condition": ignored("({1} # {} => Below(3))"),
    "[]P in a branch": ignored("(IF x = 0 THEN Below(3) ELSE WF_x(x' = x + 1))"),
    "[]P within []": ignored("[](x = 1 => Below(3))"),
    "[]P in a recursion": ignored("Each(3)"),
    "[]P as an equivalence": ignored("(<>(x >= 3) <=> FALSE)"),
    "[]P as the condition of an IF": ignored("(IF <>(x >= 3) THEN FALSE ELSE TRUE)"),
    "[]P as the condition of a CASE": ignored("(CASE <>(x >= 3) -> FALSE [] OTHER -> TRUE)"),
    "a second [][A]_x behind a quantifier": ignored(r"\A n \in {3} : [][x' < n]_x"),
    "a specification with a parameter": attrs.evolve(
        ignored("Also(3)"), says="the [][A]_v in Also, since that operator has arguments"
    ),
    "a function within a function of an earlier state": of_an_earlier_state(
        r"[p \in Keys |-> [q \in Keys |-> x = 0]]", "wasZero[0, 0][0, 0]"
    ),
    "a function of an earlier state within ENABLED": of_an_earlier_state(
        r"[p \in Keys |-> [q \in Keys |-> x = 0]]", "(ENABLED (wasZero[0, 0][0, 0] /\\ x' = 0))"
    ),
    "the end of the integers": true_formula(values.END_OF_THE_INTEGERS, r"\A i \in 2147483646..2147483647 : i > x"),
    "a triple in a filter of pairs": true_formula(
        values.TUPLE_AS_BOUND_NAME, r"{<<a, b>> \in {<<x, 2>>, <<x, 2, 3>>} : a < b} = {<<1, 2>>}"
    ),
    "triples as the pairs of a function": without_value(
        values.TUPLE_AS_BOUND_NAME,
        r"\E f \in {[<<a, b>> \in {<<x, 2, 3>>, <<4, 5, 6>>} |-> a]} : f[x, 2, 3] = f[4, 5, 6]",
        "no tuple of that length",
    ),
    "a pair after two names": attrs.evolve(
        true_formula(
            values.TUPLE_AS_BOUND_NAME,
            r"DOMAIN [p, q \in x..2, <<a, b>> \in {<<7, 8>>} |-> a] = (1..2) \X (1..2) \X {<<7, 8>>}",
        ),
        wrong=ERROR,
    ),
    "more model values than a state can name": Fault(
        repair=values.TOO_MANY_MODEL_VALUES,
        model="\nCONSTANT Names\nVARIABLE x\nInit == x = 0\nNext == UNCHANGED x\nInv == x = 0",
        config=f"{SAFETY} CONSTANT Names = {{{', '.join(f'm{number}' for number in range(32769))}}}",
        right=ERROR,
        wrong=HOLDS,
        says="more than 32768 model values",
    ),
    "a negative divisor": without_value(operators.NEGATIVE_DIVISOR, r"7 \div (0 - 2) = 0 - 3", "must be positive"),
    "the cardinality of a large bag": overflow("BagCardinality(<<Most, x>>)"),
    "the sum of large bags": overflow("(<<Most>> (+) <<x>>)[1]"),
    "the union of large bags": overflow("BagUnion({<<Most>>, <<x>>})[1]"),
    "the image of a large bag": overflow("BagOfAll(LAMBDA e : e - e, <<Most, x>>)[0]"),
    "an element without copies": true_formula(
        operators.ELEMENT_OF_A_BAG, "LET B == INSTANCE Bags IN B!BagIn(x, <<0>>) /\\ ~B!BagIn(2, <<x>>)"
    ),
    "the text of a record": same_text("[a |-> x, b |-> 2]", "[b |-> 2, a |-> x]"),
    "the text of an interval in a tuple": same_text("<<x..2>>", "<<{2, x}>>"),
    "the text of the empty function": same_text(r"[i \in x..0 |-> i]", "<<>>"),
    "the text of a large set": same_text("SUBSET (x..8)", r"{S : S \in SUBSET (x..8)}"),
    "the text of an infinite set": without_value(
        operators.TEXT_OF_EQUAL_VALUES, "ToString(Seq(x..2)) = ToString(Seq({x, 2}))", "ToString cannot list"
    ),
    "the level in a constraint and an invariant": Fault(
        repair=operators.LEVEL_OF_THE_STATE,
        model=r"""
            VARIABLE depth
            Init == depth = TLCGet("level") + 1
            Next == depth' = TLCGet("level") + 1
            Shallow == TLCGet("level") < 4
            Inv == depth < 5 /\ depth = TLCGet("level") """,
        config=f"{SAFETY} CONSTRAINT Shallow",
        right=HOLDS,
        wrong=VIOLATED,
    ),
    "the level in a random run": Fault(
        repair=operators.LEVEL_OF_THE_STATE,
        model='\nVARIABLE depth\nInit == depth = 1\nNext == depth\' = depth + 1\nInv == depth = TLCGet("level")',
        random=RandomRuns(runs=3, steps=5, seed=1),
        right=HOLDS,
        wrong=VIOLATED,
    ),
    "an operator that is passed on to an instance": passed(
        "At(F(_)) == F(0)", "", "LET Via(G(_)) == I!At(G) IN Via(Add)"
    ),
    "an operator after WITH in an action, within ENABLED and in a property": Fault(
        repair=evaluation.PASSED_OPERATOR,
        model=r"""
            VARIABLE x
            Add(v) == v + K
            I == INSTANCE Inner WITH K <- 5, F <- Add
            Spec == I!Init /\ [][I!Next]_x /\ WF_x(I!Next)
            Prop == I!Soon""",
        inner=r"""
            CONSTANT F(_)
            VARIABLE x
            Init == x = F(0)
            Next == x' = F(1) /\ ENABLED (x' = F(1) /\ x' = 3)
            Soon == x = 2 /\ <>(x = F(1)) /\ <>(x = 3)""",
        base="\nCONSTANT K",
        config=f"{LIVENESS} CONSTANT K = 2",
        right=HOLDS,
        wrong=TlcVerdict.ACTION_PROPERTY,
    ),
    "two primed variables of one name": Fault(
        repair=enabled.NAMESAKES_WITHIN_ENABLED,
        model=r"""
            VARIABLES mine, other
            I == INSTANCE Inner WITH mine <- other
            Init == mine = 0 /\ other = 0
            Next == UNCHANGED <<mine, other>>
            Inv == I!Also(mine' = 1)""",
        inner="\nVARIABLE mine\nAlso(action) == ENABLED (action /\\ mine' = 2)",
        right=ERROR,
        wrong=VIOLATED,
        says="ENABLED primes the variables mine of two modules",
    ),
    "a random LET around an action": drawn("x = 0 /\\ y = 0", "LET r == RandomElement(1..99) IN x' = r /\\ y' = r"),
    "a random LET around the initial predicate": drawn("LET r == Draw(1..99) IN x = r /\\ y = r", "UNCHANGED <<x, y>>"),
    "a LET that draws through the configuration": drawn(
        "x = 0 /\\ y = 0", "LET r == Drawn(1..99)  s == r IN x' = r /\\ y' = s"
    ),
    "a LET that draws through a parameter": drawn("x = 0 /\\ y = 0", "With(Draw)"),
    "a random condition": drawn(
        "x = TRUE /\\ y = TRUE", "LET heads == Draw(BOOLEAN) IN heads /\\ x' = heads /\\ y' = TRUE"
    ),
    "a random constant within an instance": Fault(
        repair=constants.RANDOM_CONSTANT,
        model=r"""
            VARIABLE x
            Same == INSTANCE Inner
            I == INSTANCE Inner WITH K <- 5000
            Init == x = <<Secret, I!Read>>
            Next == UNCHANGED x
            Inv == x = <<Same!Read, I!Read>> /\ x[1] < 1000 /\ x[2] > 5000""",
        inner="\nRead == Secret",
        base="\nCONSTANT K\nSecret == K + RandomElement(1..900)",
        config=f"{SAFETY} CONSTANT K = 2",
        right=HOLDS,
        wrong=VIOLATED,
    ),
    "functions over a product in a random run": Fault(  # as a formula, the last grid would take 2^60 steps
        repair=randomness.FORMULA_IN_A_RANDOM_RUN,
        model=r"""
            VARIABLES dice, grid
            Cells == {1, 2} \X {1, 2}
            Thrown(highest) == [cell \in Cells |-> RandomElement(1..highest)]
            Init == dice = Thrown(9999) /\ grid = [cell \in Cells |-> 1]
            Next == dice' = Thrown(9999) /\ grid' = [cell \in Cells |-> (grid[cell] + grid[cell[2], cell[1]]) % 3]
            Inv == dice[1, 1] = dice[1, 1] /\ grid[1, 1] > 0""",
        random=RandomRuns(runs=1, steps=60, seed=1),
        right=HOLDS,
        wrong=VIOLATED,
    ),
    "a step of a random run without a value": Fault(
        repair=randomness.ERROR_IN_A_RANDOM_RUN,
        model="\nVARIABLE box\nInit == box = <<>>\nNext == box.size = 0 /\\ UNCHANGED box\nInv == box = <<>>",
        random=RandomRuns(runs=2, steps=5, seed=1),
        right=ERROR,
        wrong=ERROR,
        says="Line 5, column 9 to line 5, column 16 in Model",
    ),
    "a product in a property": attrs.evolve(
        true_property(temporal.PRODUCT_IN_A_PROPERTY, "<>(2 * x > 1)"), wrong=ERROR
    ),
    "two workers with one key": attrs.evolve(
        shared(f"<<0, {UNSORTED}>> :> 0", r"(CHOOSE key \in DOMAIN value : TRUE)[2]"), repair=workers.SHARED_KEYS
    ),
    "two workers with one register": Fault(
        repair=workers.SHARED_REGISTER,
        model=rf"""
            VARIABLES node, seen
            ASSUME TLCSet(1, {UNSORTED})
            Init == node \in 1..4 /\ seen = 0
            Next == seen = 0 /\ seen' = Cardinality(TLCGet(1)) /\ UNCHANGED node
            Inv == seen \in {{0, 20000}}""",
        workers=2,
        right=HOLDS,
        wrong=VIOLATED,
    ),
}
