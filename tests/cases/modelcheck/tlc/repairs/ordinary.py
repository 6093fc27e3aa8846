"""Small models in the styles that people write, which plain TLC gets right. No repair may change their results."""

import textwrap
from pathlib import Path

import attrs

from vsync.modelcheck.tlc.tlc import RandomRuns, TlcVerdict

HOLDS, VIOLATED = TlcVerdict.HOLDS, TlcVerdict.INVARIANT
SAFETY = "INIT Init NEXT Next INVARIANT Inv"


@attrs.frozen(kw_only=True)
class Ordinary:
    """The module `Model` and the others that it uses, with its verdict. With `random`, TLC makes such runs."""

    model: str
    others: dict[str, str] = attrs.Factory(dict)
    config: str = SAFETY
    verdict: TlcVerdict = HOLDS
    random: RandomRuns | None = None

    @property
    def can_share_a_jvm(self) -> bool:
        return "PROPERTY" not in self.config and not self.random

    def write(self, folder: Path) -> tuple[Path, Path]:
        for name, text in {"Model": self.model, **self.others}.items():
            (folder / f"{name}.tla").write_text(f"---- MODULE {name} ----\n{textwrap.dedent(text)}\n====\n")
        (folder / "Model.cfg").write_text(self.config)
        return folder / "Model.tla", folder / "Model.cfg"


def true_formulas(*formulas: str) -> Ordinary:
    """They may use x, which is 1."""
    invariant = " /\\ ".join(f"({formula})" for formula in ("x = 1", *formulas))
    model = "EXTENDS Integers, Sequences, FiniteSets, Bags, TLC\nVARIABLE x\nInit == x = 1\nNext == UNCHANGED x"
    return Ordinary(model=f"{model}\nInv == {invariant}")


def beside_an_instance(definition: str, invariant: str) -> Ordinary:
    """A model that shares a module of definitions with an instance of another size."""
    return Ordinary(
        model=rf"""
            EXTENDS Common
            VARIABLES n, first
            Small == INSTANCE Other WITH Size <- 1
            Init == n = 0 /\ first = Shared
            Next == n < 9 /\ n' = n + 1 /\ UNCHANGED first
            Inv == {invariant} /\ Small!IsSane""",
        others={
            "Common": f"EXTENDS Naturals, TLC\nCONSTANT Size\nShared == {definition}",
            "Other": "EXTENDS Common\nIsSane == Size > 0",
        },
        config=f"{SAFETY} CONSTANT Size = 1000",
    )


CHANNEL = r"""
    EXTENDS Naturals, Sequences
    CONSTANTS Data, IsWanted(_)
    VARIABLE queue
    Init == queue = <<>>
    Send(d) == Len(queue) < 2 /\ queue' = Append(queue, d)
    Receive == queue # <<>> /\ queue' = Tail(queue)
    Filter == queue' = SelectSeq(queue, IsWanted)
    Next == Receive \/ Filter \/ \E d \in Data : Send(d)
    IsIdle == ~ ENABLED Receive"""

MUTEX = r"""
    EXTENDS Naturals
    VARIABLES pc, flag, turn
    vars == <<pc, flag, turn>>
    Init == pc = [self \in 0..1 |-> "idle"] /\ flag = [self \in 0..1 |-> FALSE] /\ turn = 0
    Go(self, from, to) == pc[self] = from /\ pc' = [pc EXCEPT ![self] = to]
    Ask(self) == Go(self, "idle", "yield") /\ flag' = [flag EXCEPT ![self] = TRUE] /\ UNCHANGED turn
    Yield(self) == Go(self, "yield", "wait") /\ turn' = 1 - self /\ UNCHANGED flag
    Enter(self) == Go(self, "wait", "in") /\ (~flag[1 - self] \/ turn = self) /\ UNCHANGED <<flag, turn>>
    Leave(self) == Go(self, "in", "idle") /\ flag' = [flag EXCEPT ![self] = FALSE] /\ UNCHANGED turn
    Process(self) == Ask(self) \/ Yield(self) \/ Enter(self) \/ Leave(self)
    Next == \E self \in 0..1 : Process(self)
    Spec == Init /\ [][Next]_vars /\ \A self \in 0..1 : WF_vars(Process(self))
    Inv == ~ \A self \in 0..1 : pc[self] = "in"
    Served == \A self \in 0..1 : pc[self] = "wait" ~> pc[self] = "in"
    Settles == <>[](turn = 0)"""

ORDINARY = {
    "processes with labels": Ordinary(model=MUTEX),
    "liveness under fairness": Ordinary(model=MUTEX, config="SPECIFICATION Spec PROPERTY Served"),
    "liveness that is violated": Ordinary(
        model=MUTEX, config="SPECIFICATION Spec PROPERTY Settles", verdict=TlcVerdict.TEMPORAL
    ),
    "a set of messages, with symmetry": Ordinary(
        model=r"""
            EXTENDS Naturals, FiniteSets, TLC
            CONSTANTS Node, None
            VARIABLES sent, leader
            Majority == {Q \in SUBSET Node : 2 * Cardinality(Q) > Cardinality(Node)}
            Init == sent = {} /\ leader = None
            Vote(a, b) == /\ \A m \in sent : m.from # a
                          /\ sent' = sent \cup {[from |-> a, to |-> b]} /\ UNCHANGED leader
            Win(b) == \E Q \in Majority : /\ \A a \in Q : [to |-> b, from |-> a] \in sent
                                          /\ leader' = b /\ UNCHANGED sent
            Next == \E a, b \in Node : Vote(a, b) \/ Win(b)
            Inv == sent \subseteq [from : Node, to : Node] /\ leader \in Node \cup {None}
            Alike == Permutations(Node)""",
        config=f"{SAFETY} SYMMETRY Alike CONSTANTS Node = {{a, b, c}} None = None",
    ),
    "a bag of messages": Ordinary(
        model=r"""
            EXTENDS Naturals, Bags
            VARIABLE net
            Init == net = EmptyBag
            Next == \E m \in {"ping", "pong"} : \/ CopiesIn(m, net) < 2 /\ net' = net (+) SetToBag({m})
                                                \/ BagIn(m, net) /\ net' = net (-) SetToBag({m})
            Inv == BagCardinality(BagOfAll(LAMBDA m : m = m, net)) < 4""",
        verdict=VIOLATED,
    ),
    "two instances of one module, with an operator after WITH": Ordinary(
        model=r"""
            EXTENDS Naturals
            VARIABLES there, back
            IsOdd(d) == d % 2 = 1
            There == INSTANCE Channel WITH queue <- there, Data <- 1..2, IsWanted <- IsOdd
            Back == INSTANCE Channel WITH queue <- back, Data <- {7}, IsWanted <- LAMBDA d : FALSE
            Init == There!Init /\ Back!Init
            Next == (There!Next /\ UNCHANGED back) \/ (Back!Next /\ There!IsIdle /\ UNCHANGED there)
            Inv == Back!IsIdle <=> back = <<>>""",
        others={"Channel": CHANNEL},
    ),
    "an instance with a parameter": Ordinary(
        model=r"""
            EXTENDS Naturals
            VARIABLE queue
            Of(n) == INSTANCE Channel WITH Data <- {n}, IsWanted <- LAMBDA d : d # n
            Init == Of(0)!Init
            Next == \E n \in 1..2 : Of(n)!Next
            Inv == queue # <<2, 1>>""",
        others={"Channel": CHANNEL},
        verdict=VIOLATED,
    ),
    "a refinement": Ordinary(
        model=r"""
            EXTENDS Naturals
            VARIABLES high, low
            Next == low' = (low + 1) % 3 /\ high' = IF low = 2 THEN (high + 1) % 2 ELSE high
            Spec == high = 0 /\ low = 0 /\ [][Next]_<<high, low>> /\ WF_<<high, low>>(Next)
            Counter == INSTANCE Counter WITH n <- high + high + high + low
            Refines == Counter!Spec""",
        others={
            "Counter": r"""
                EXTENDS Naturals
                VARIABLE n
                Spec == n = 0 /\ [][n' = (n + 1) % 6]_n /\ []<>(n = 5)"""
        },
        config="SPECIFICATION Spec PROPERTY Refines",
    ),
    "a fold, a recursion and a recursive function": Ordinary(
        model=r"""
            EXTENDS Naturals, Sequences
            VARIABLE log
            Fold(F(_, _), start, s) ==
                LET UpTo[i \in 0..Len(s)] == IF i = 0 THEN start ELSE F(UpTo[i - 1], s[i]) IN UpTo[Len(s)]
            RECURSIVE Sum(_)
            Sum(s) == IF s = <<>> THEN 0 ELSE Head(s) + Sum(Tail(s))
            Init == log = <<>>
            Next == LET room == 3 - Len(log) IN room > 0 /\ \E n \in 1..room : log' = Append(log, n)
            Inv == \A factor \in 1..2 : Fold(LAMBDA sum, n : sum + factor * n, 0, log) = factor * Sum(log)""",
    ),
    "a matrix, with a view and a constraint": Ordinary(
        model=r"""
            EXTENDS Naturals
            VARIABLES up, cuts, last
            Links == (1..2) \X (1..2)
            Init == up = [<<a, b>> \in Links |-> a # b] /\ cuts = 0 /\ last = <<>>
            Cut(a, b) == up[a, b] /\ up' = [up EXCEPT ![a, b] = ~@] /\ cuts' = cuts + 1 /\ last' = <<a, b>>
            Heal == up' = [a, b \in 1..2 |-> a # b] /\ UNCHANGED <<cuts, last>>
            Next == Heal \/ \E <<a, b>> \in Links : Cut(a, b)
            Inv == {<<a, b>> \in Links : up[a, b] /\ a = b} = {}
            Few == cuts < 4
            View == <<up, cuts>>""",
        config=f"{SAFETY} VIEW View CONSTRAINT Few",
    ),
    "definitions that the configuration replaces": Ordinary(
        model=r"""
            EXTENDS Naturals
            CONSTANTS Limit, Step(_)
            VARIABLE n
            Three == 3
            Double(i) == 2 * i
            Few == 0..Limit
            Init == n \in Nat
            Next == n' = Step(n) % 7
            Inv == n < 7""",
        config=f"{SAFETY} CONSTANTS Limit <- Three Step <- Double Nat <- Few",
    ),
    "a function of actions": Ordinary(
        model=r"""
            EXTENDS Naturals
            VARIABLES x, y
            Moves == [name \in {"left", "right"} |-> IF name = "left" THEN x' = 0 ELSE x' = 1]
            Init == y = 0 /\ [i \in 0..1 |-> i = y][0] /\ x = 0
            Next == \E name \in {"left", "right"} : Moves[name] /\ y' = x
            Inv == x + y < 3""",
    ),
    "a deadlock": Ordinary(
        model="EXTENDS Naturals\nVARIABLE n\nInit == n = 0\nNext == n < 3 /\\ n' = n + 1\nInv == n < 9",
        config=f"{SAFETY} CHECK_DEADLOCK TRUE",
        verdict=TlcVerdict.DEADLOCK,
    ),
    "random steps, beside a random constraint": Ordinary(
        model=r"""
            EXTENDS Naturals, TLC
            VARIABLE n
            Init == n = 0
            Next == \E i \in 1..3 : LET drawn == RandomElement(1..40) IN n' = drawn
            Inv == n < 41
            Most == RandomElement(n..99) < 90""",
        config=f"{SAFETY} CONSTRAINT Most",
    ),
    "arithmetic and texts": true_formulas(
        r"(-7) \div (x + 1) = -4 /\ (-7) % 2 = x",
        r'ToString(x) \o ToString(<<>>) \o ToString(<<x, "a">>) = "1<<>><<1, \"a\">>"',
        r'ToString({2, x}) \o ToString([a |-> x]) \o ToString(Nat) = "{1, 2}[a |-> 1]Nat"',
        r"x \in 0..2147483647",
    ),
    "sets that are plainly infinite": true_formulas(
        r"~IsFiniteSet([Nat -> SUBSET (x..40)])",
        r"~IsFiniteSet([Nat -> (x..100000) \X (x..100000)])",
        r"~IsFiniteSet([Nat -> [a : x..100000, b : x..100000]])",
        r"~IsFiniteSet([Nat -> [x..40 -> x..40]]) /\ ~IsFiniteSet(Seq([x..40 -> x..40]))",
        r"~IsFiniteSet([Nat -> 0..2147483647]) /\ ~IsFiniteSet(Seq(Seq(Nat)))",
    ),
    "a random constant beside an instance": beside_an_instance("RandomElement(1..Size)", "first = Shared"),
    "a constant table beside an instance, which is computed once": beside_an_instance(
        r'IF PrintT(<<"computed", Size>>) THEN [i \in 0..9 |-> i * Size] ELSE <<>>', "Shared[n] >= n"
    ),
    "an operator with ENABLED that an instance applies": Ordinary(
        model=r"""
            VARIABLES cell, wrong
            Pair == INSTANCE Pair WITH left <- cell, right <- cell
            Possible(action) == ENABLED action
            Init == cell = 0 /\ wrong = FALSE
            Next == UNCHANGED cell /\ wrong' = Pair!Ask(Possible)
            Inv == ~wrong""",
        others={
            "Pair": r"""
                VARIABLES left, right
                Split == left' = 1 /\ right' = 2
                Ask(Question(_)) == Question(Split)"""
        },
    ),
    "random runs with a function and a set over all numbers": Ordinary(
        model=r"""
            EXTENDS Naturals
            VARIABLES log, size, free
            Init == log = [slot \in Nat |-> 0] /\ size = 0 /\ free = Nat
            Next == \E entry \in 1..2 : /\ log' = [log EXCEPT ![size] = entry] /\ size' = size + 1
                                        /\ free' = {slot \in Nat : slot > size}
            Inv == \A slot \in 0..size : log[slot] = 0 <=> slot \in free""",
        random=RandomRuns(runs=5, steps=10, seed=1),
    ),
}
