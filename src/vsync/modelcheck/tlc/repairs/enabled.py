"""Repairs ENABLED within an instantiated module. `evaluation` explains the contexts and the states.

ENABLED looks for values of the primed variables, which it keeps in a `TLCStateFun`. Those of an instantiated module are
new variables there, whatever the INSTANCE puts in their place (Lamport, *Specifying Systems*, section 17.8).
"""

from typing import Final

# Within ENABLED, the primed variables of an instantiated module are new variables, and not what the INSTANCE
# substitutes for them. SelectSeq and similar operators called their operator argument without the flags that say
# "within ENABLED". So `SelectSeq(q, LAMBDA j : j # job')` read another variable. The flags are now derived from the
# states, which is possible because only ENABLED creates a TLCStateFun.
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

# With `F == [i \in S |-> u]`, `ENABLED (u' = 0 /\ F'[1] = 0)` read what the INSTANCE substitutes for u. TLC evaluated
# the function's body in the states in which the function was built, but with the flags of the call site.
FUNCTION_WITHIN_ENABLED: Final = """
class FcnLambdaValue:
    @override
    def apply(self, argument: Value, control):
        own = self.control & (EvalControl.Enabled | EvalControl.Primed)
        return original(argument, own | control & (EvalControl.KeepLazy | EvalControl.Init))
"""

# Within ENABLED, TLC puts a marker into the context, which hides the substitutions of an INSTANCE from the primed
# variables. But an argument or a LET from outside the ENABLED has its own context, which lacked that marker. So with
# `Can(a) == ENABLED a` and `WITH u <- x, v <- x`, the formula `Can(u' = 0 /\ v' = 1)` was false.
#
# ENABLED now copies the context, and adds a marker after each substitution of a variable, also in the contexts of
# arguments and LETs. Without an INSTANCE, no copy is needed. Only the substitutions around the ENABLED itself get a
# marker, and not those of an instance to which the ENABLED was passed.
ARGUMENT_OF_ENABLED: Final = """
class LazyValue:
    def within(self, context: Context) -> LazyValue:
        if context is self.con:
            return self
        copy = LazyValue(self.expr, context, self.getCostModel())
        copy.val = self.val  # says whether it may be cached
        return copy

class MarkedContext(Object):
    around: Context
    copy: Context

class Context:
    marked: MarkedContext

    def replacesVariable(self) -> bool:
        if self.name is not None and self.name.getKind() == ASTConstants.VariableDeclKind:
            return True
        return False

    def contains(self, part: Context) -> bool:
        context = self
        while context is not None:
            if context is part:
                return True
            context = context.next
        return False

    def withMarks(self, around: Context) -> Context:
        if self.next is None:
            return self
        marked = self.marked
        if marked is not None and marked.around is around:
            return marked.copy
        value = self.value
        if isinstance(value, LazyValue):
            value = cast(LazyValue, value).within(cast(LazyValue, value).con.withMarks(around))
        passedIn = self.passedIn
        if passedIn is not None:
            passedIn = passedIn.withMarks(around)
        copy = self
        if value is not self.value or passedIn is not self.passedIn or self.next.withMarks(around) is not self.next:
            copy = self.next.withMarks(around).cons(self.name, value)
            copy.change = self.change
            copy.passedIn = passedIn
        if self.replacesVariable() and around.contains(self):
            copy = copy.cons(None, None)
        marked = MarkedContext()
        marked.around = around
        marked.copy = copy
        self.marked = marked
        return copy

    @override
    def branch(base):
        around = base
        while around is not None and not around.replacesVariable():
            around = around.next
        if around is None:
            return original(base)
        return original(base.withMarks(around))
"""

# ENABLED stores the primed variables by their names. So if an action with x' was passed to an instance that has an x of
# its own, TLC confused the two variables. TLC now stops with an error when that happens.
NAMESAKES_WITHIN_ENABLED: Final = """
class TLCStateFun:
    def refuseNamesake(self, variable: SymbolNode) -> None:
        state = self
        while state.name is not None:
            if state.name is not variable and state.name.getName() is variable.getName():
                cause = "ENABLED primes the variables ".concat(variable.getName().toString())
                Assert.fail(EC.GENERAL, cause.concat(" of two modules, which TLC takes for one. Rename one of them"))
            state = state.next

class Tool:
    @staticmethod
    @replaces("enabledApplImpl", "aload 12", "invokevirtual TLCState.lookup", variables=(11,), times=2)
    @replaces("enabledUnchangedImpl", "aload 8", "invokevirtual TLCState.lookup", variables=(7,), times=1)
    def primedValue(next: TLCState, variable: SymbolNode) -> IValue:
        if isinstance(next, TLCStateFun):
            cast(TLCStateFun, next).refuseNamesake(variable)
        return next.lookup(variable.getName())

class Spec:
    def refuseNamesake(self, name: SymbolNode, context: Context, state: TLCStateFun) -> None:
        if name.getKind() == ASTConstants.VariableDeclKind and self.lookup(name, context, True, Spec.toolId) is name:
            state.refuseNamesake(name)
"""

REPAIRS: Final = (OPERATOR_WITHIN_ENABLED, FUNCTION_WITHIN_ENABLED, ARGUMENT_OF_ENABLED, NAMESAKES_WITHIN_ENABLED)
