"""Repairs how TLC evaluates names, arguments and ENABLED.

TLC evaluates an expression in a `Context`, which has the values of the bound names, and in two states: the present one
and the next. While it computes a step, it gives values to the variables of the next state one by one, and takes them
back to try another choice. A number called `control` has the flags of `EvalControl`, such as "within ENABLED".
"""

from typing import Final

# If an instantiated module defines `room == 5 - count`, and the model has a variable `room`, TLC read the variable. It
# looked for every name in the state, by its spelling. So it did for a LOCAL definition, and for a LET in an action.
DEFINITION_NAMED_LIKE_A_VARIABLE: Final = """
class Spec:
    @override
    def lookup(self, name, context, state: TLCState, cutoff):
        if isinstance(name, OpDeclNode):
            return original(name, context, state, cutoff)
        return self.lookup(name, context, cutoff, Spec.toolId)
"""

# Within ENABLED, the primed variables of an instantiated module are new ones, and not what the INSTANCE puts in their
# place. SelectSeq and its like called their operator without the flags, so `SelectSeq(q, LAMBDA j : j # job')` read
# another variable. The states tell the flags, since only ENABLED makes a TLCStateFun.
OPERATOR_WITHIN_ENABLED: Final = """
class OpLambdaValue:
    @override
    def apply(self, arguments: list[Value], control):
        if isinstance(self.pstate, TLCStateFun):
            return original(arguments, control | EvalControl.Enabled)
        if isinstance(self.state, TLCStateFun):
            return original(arguments, control | EvalControl.Enabled | EvalControl.Primed)
        return original(arguments, control)
"""

# With `F == [i \in S |-> u]`, `ENABLED (u' = 0 /\ F'[1] = 0)` read what the INSTANCE puts in the place of u. TLC
# applied the formula in the states in which it was built, but with the flags of the place where it is applied.
FUNCTION_WITHIN_ENABLED: Final = """
class FcnLambdaValue:
    @override
    def apply(self, argument: Value, control):
        own = self.control & (EvalControl.Enabled | EvalControl.Primed)
        return original(argument, own | control & (EvalControl.KeepLazy | EvalControl.Init))
"""

# An argument or the value of a LET is a LazyValue, which TLC computes at its first use, and then keeps. It kept the
# value too long. With `LET a == x' IN Op(a)`, an `Op(v) == v \in S /\ y' = v` went on with the first choice for x', so
# the search lost states. Computing it at each use is no way out: a recursive operator then takes exponential time, and
# `LET r == RandomElement(S) IN r = r` is false.
#
# So a value is now kept with the states in which it was computed. It is used again while each variable that had a value
# then still has the same one. Variables that have got one since do not matter, since the expression cannot have read
# them. If any part of the value is still a formula, that may read them later, so it needs exactly the same states. A
# random value is kept even then, since computing it again would give another one. If its formula does read such a
# variable, TLC stops with an error. Workers share no value, because using one can change its form.
CACHE: Final = """
class TLCState:
    def snapshot(self) -> TLCState:  # a TLCStateFun never changes
        return self

class TLCStateMut:
    unchanged: TLCState  # a copy, which all values share until the state changes

    def snapshot(self) -> TLCState:
        if self.unchanged is None:
            self.unchanged = self.copy()
        return self.unchanged

    @override
    def bind(self, name: UniqueString, value):
        self.unchanged = None
        return original(name, value)

    @override
    def unbind(self, name):
        self.unchanged = None
        return original(name)

    @staticmethod
    def agree(earlier: TLCState, later: TLCState, exactly: bool) -> bool:
        if earlier is later:
            return True
        if not isinstance(earlier, TLCStateMut) or not isinstance(later, TLCStateMut):
            return False
        before = cast(TLCStateMut, earlier).values
        after = cast(TLCStateMut, later).values
        index = 0
        while index < len(before):
            if before[index] is not after[index] and (exactly or before[index] is not None):
                return False
            index = index + 1
        return True

class Value:
    wasComputed: bool  # so that a large constant is looked through only once

    def parts(self) -> list[Value]:  # None for a formula
        if isinstance(self, RecordValue):
            return cast(RecordValue, self).values
        if isinstance(self, TupleValue):
            return cast(TupleValue, self).elems
        if isinstance(self, FcnRcdValue):
            return cast(FcnRcdValue, self).values
        if isinstance(self, FcnLambdaValue) and cast(FcnLambdaValue, self).fcnRcd is not None:
            return cast(FcnLambdaValue, self).fcnRcd.values
        if isinstance(self, SetEnumValue):
            return cast(SetEnumValue, self).elems.toArray()
        return None

    def isComputed(self) -> bool:
        if self.wasComputed or isinstance(self, IntValue) or isinstance(self, IntervalValue):
            return True
        if isinstance(self, BoolValue) or isinstance(self, StringValue) or isinstance(self, ModelValue):
            return True
        parts = self.parts()
        if parts is None:
            return False
        index = 0
        while index < len(parts):
            if not parts[index].isComputed():
                return False
            index = index + 1
        self.wasComputed = True
        return True

class IdThread:  # a worker
    draws: int

class RandomEnumerableValues:
    otherDraws: ClassVar[int]

    @staticmethod
    def draws() -> int:  # how often this thread has used its random numbers
        if isinstance(Thread.currentThread(), IdThread):
            return cast(IdThread, Thread.currentThread()).draws
        return RandomEnumerableValues.otherDraws

    @override
    def get():
        if isinstance(Thread.currentThread(), IdThread):
            cast(IdThread, Thread.currentThread()).draws = RandomEnumerableValues.draws() + 1
            return original()
        RandomEnumerableValues.otherDraws = RandomEnumerableValues.draws() + 1
        return original()

class KeptValue(Object):
    value: Value
    isRandom: bool
    worker: Thread
    flags: int
    state: TLCState
    next: TLCState

    def isValidIn(self, state: TLCState, next: TLCState, flags: int) -> bool:
        if self.worker is not Thread.currentThread() or self.flags != flags:
            return False
        if TLCStateMut.agree(self.state, state, True) and TLCStateMut.agree(self.next, next, True):
            return True
        if TLCStateMut.agree(self.state, state, False) and TLCStateMut.agree(self.next, next, False):
            if self.isRandom:
                return True
            return self.value.isComputed()
        return False

class LazyValue:
    kept: KeptValue

    @override
    def setValue(self, value):  # TLC's own cache stays empty
        pass

class Tool:
    @replaces("evalApplImpl", "invokevirtual LazyValue.getCostModel", "invokevirtual Tool.eval", times=3)
    def evalOnce(
        self, expression: SemanticNode, context: Context, state: TLCState, next: TLCState, control: int, lazy: LazyValue
    ) -> Value:
        if lazy.isUncachable():
            return self.eval(expression, context, state, next, control, lazy.getCostModel())
        flags = control & (EvalControl.Enabled | EvalControl.Primed)  # the others do not change a value
        present = state.snapshot()
        following = next
        if next is not None:
            following = next.snapshot()
        kept = lazy.kept
        if kept is not None and kept.isValidIn(present, following, flags):
            return kept.value
        draws = RandomEnumerableValues.draws()
        value = self.eval(expression, context, state, next, control, lazy.getCostModel())
        kept = KeptValue()
        kept.value = value
        if RandomEnumerableValues.draws() != draws:
            kept.isRandom = True
        kept.worker = Thread.currentThread()
        kept.flags = flags
        kept.state = present
        kept.next = following
        lazy.kept = kept
        return value
"""

# For `Next == Count({f[i] : i \in S})`, TLC computes the constant argument once, and all workers share it. It sorts a
# set in place when it first needs the order. Two workers did that at once, and lost elements. So the values are now
# sorted while TLC collects the actions, before there are any workers.
SHARED_ARGUMENT: Final = """
class Context:
    isSorted: bool

    def sortValues(self) -> None:
        context = self
        while context is not None and not context.isSorted:
            if isinstance(context.value, Value):
                cast(Value, context.value).deepNormalize()
            context.isSorted = True
            context = context.next

class Tool:
    @override
    def getActions(self, action, context, definition, costs):
        context.sortValues()
        original(action, context, definition, costs)
"""

# Sorting a function such as `[p \in S \X S |-> e]` leaves it a formula, and likewise `{p \in S \X T : P}`. The worker
# that first needed all of it stored its elements unsorted, where the others read them, and two sorted them at once. So
# a formula that has been sorted, as all shared values are, now stores only a finished result.
SHARED_FORMULA: Final = """
class FcnLambdaValue:
    isShared: bool

    @override
    def deepNormalize(self):
        self.isShared = True
        original()

    @override
    def toFcnRcd(self):
        if self.isShared and self.fcnRcd is None:
            table = FcnLambdaValue(self).toFcnRcd()
            table.deepNormalize()
            self.fcnRcd = cast(FcnRcdValue, table)
        return original()

class SetPredValue:
    isShared: bool

    @override
    def deepNormalize(self):
        self.isShared = True
        original()

    @override
    def toSetEnum(self):
        elements = original()
        if self.isShared and elements is not self.inVal:
            elements.deepNormalize()
        return elements
"""

# A variable outside the VIEW can keep a function as a formula, such as `[p \in S \X S |-> x = 0]`. If a later step had
# `f[p]` as a conjunct, TLC went on with that formula, and read the x of the later state. The values of a finished state
# are shared, and such a function is now simply applied, as in `values.FUNCTION_AS_CONDITION`.
#
# In a random run, any variable could keep a formula, since only a fingerprint evaluates it, and TLC takes none there.
# The formulas in each state of such a run are now evaluated, as in a full search.
FORMULA_OF_AN_EARLIER_STATE: Final = """
class Tool:
    @override
    def isPlainFormula(value):
        if isinstance(value, FcnLambdaValue) and cast(FcnLambdaValue, value).isShared:
            return False
        return original(value)

class TLCStateMut:
    def evaluateFormulas(self) -> None:
        index = 0
        while index < len(self.values):
            value = cast(Value, self.values[index])
            if value is not None and not value.isComputed():
                value.hashCode()  # takes its fingerprint
            index = index + 1

class SimulationWorker:
    @override
    def randomNextStates(self, random, state):
        if state.isInitial():
            cast(TLCStateMut, state).evaluateFormulas()
        successors = original(random, state)
        index = 0
        while successors is not None and index < successors.size():
            cast(TLCStateMut, successors.elementAt(index)).evaluateFormulas()
            index = index + 1
        return successors
"""

# In `[f EXCEPT ![1] = Update(g, LAMBDA v : v + @)]`, the @ was not f[1] if Update called the LAMBDA within an EXCEPT of
# its own. TLC evaluates an operator in the context of its call, where it took the latest @. So it did for an operator
# of a LET. The context now says to which `![key] = value` each @ belongs.
AT_OF_ANOTHER_EXCEPT: Final = """
class Context:
    change: OpApplNode

    def atOf(self, change: OpApplNode) -> Object:
        context = self
        while context.change is not change:
            context = context.next
        return context.value

class Tool:
    @staticmethod
    @replaces(
        "evalApplImpl", "getstatic Tool.EXCEPT_AT", "aload 17", "invokevirtual Context.cons",
        variables=(17, 13), times=1,
    )
    def bindAt(context: Context, value: Value, change: OpApplNode) -> Context:
        inner = context.cons(Tool.EXCEPT_AT, value)
        inner.change = change
        return inner

    @staticmethod
    @replaces("evalImpl", "getstatic Tool.EXCEPT_AT", "invokevirtual Context.lookup", variables=(1,), times=1)
    def lookUpAt(context: Context, at: SemanticNode) -> Object:
        return context.atOf(cast(AtNode, at).getExceptComponentRef())
"""

# TLC keeps the replacements of an INSTANCE away from the primed variables within ENABLED by a mark in the context. An
# argument or a LET from outside the ENABLED has its own context, which lacked that mark. With `Can(a) == ENABLED a` and
# `WITH u <- x, v <- x`, the formula `Can(u' = 0 /\ v' = 1)` was false. ENABLED now takes a copy of the context, with a
# mark after each replacement of a variable, also in the contexts of these values. Without an INSTANCE, it needs none.
#
# A context does not tell where an operator was written. So an ENABLED that is passed into the instance, as part of an
# operator, gets the marks too, although it should not.
ARGUMENT_OF_ENABLED: Final = """
class LazyValue:
    def within(self, context: Context) -> LazyValue:
        if context is self.con:
            return self
        copy = LazyValue(self.expr, context, self.getCostModel())
        copy.val = self.val  # says whether it may be cached
        return copy

class Context:
    marked: Context

    def withMarks(self) -> Context:
        if self.next is None:
            return self
        if self.marked is not None:
            return self.marked
        value = self.value
        if isinstance(value, LazyValue):
            value = cast(LazyValue, value).within(cast(LazyValue, value).con.withMarks())
        copy = self
        if value is not self.value or self.next.withMarks() is not self.next:
            copy = self.next.withMarks().cons(self.name, value)
            copy.change = self.change
        if self.name is not None and self.name.getKind() == ASTConstants.VariableDeclKind:
            copy = copy.cons(None, None)
        copy.marked = copy
        self.marked = copy
        return copy

    @override
    def branch(base):
        return original(base.withMarks())
"""

REPAIRS: Final = (
    DEFINITION_NAMED_LIKE_A_VARIABLE,
    OPERATOR_WITHIN_ENABLED,
    FUNCTION_WITHIN_ENABLED,
    CACHE,
    SHARED_ARGUMENT,
    SHARED_FORMULA,
    FORMULA_OF_AN_EARLIER_STATE,
    AT_OF_ANOTHER_EXCEPT,
    ARGUMENT_OF_ENABLED,
)
