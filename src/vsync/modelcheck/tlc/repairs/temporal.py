"""Repairs how TLC translates temporal formulas, and refuses two kinds that it cannot check.

TLC looks for a fair run that violates a property. It joins the fairness with the negated property, and splits that
formula into cases. Of each case it builds a tableau, which is a graph of the sets of formulas that can hold in a state.
The method is that of Manna and Pnueli, *Temporal Verification of Reactive Systems: Safety* (1995), chapter 5.
"""

from typing import Final

# `(p \notin Broken) ~> (p \in finished)` was violated for a p in Broken. TLC turns a condition on constants into TRUE
# or FALSE, and its tableau took a set of formulas with FALSE in it for one that can hold.
FALSE_IN_TABLEAU: Final = """
class TBPar:
    @override
    def isLocallyConsistent(self):
        if self.member(LNBool.FALSE):
            return False
        return original()
"""

# In `[](<>P => <>[]Q) => <>R`, TLC ignored the assumption. The tableau understands a negation only before a condition
# on the state, but TLC moved just the outer negations inwards. Now all are moved first.
NEGATED_TEMPORAL_FORMULA: Final = """
class Liveness:
    @override
    def parseLiveness(tool):
        formula = original(tool)
        if formula is None:
            return None
        return formula.pushNeg(False)
"""

# Each strong fairness doubles the cases. With 32 of them, their number overflowed to 0, so TLC searched none, and the
# property held. No memory would hold that many, nor 2^24, so the model is refused.
TOO_MANY_CASES: Final = """
class LNConj:
    @staticmethod
    @replaces("toDNF", "invokevirtual LNDisj.getCount", "imul", times=2)
    def multiplyCases(cases: int, choice: LNDisj) -> int:
        if cases > 16777216 // choice.getCount():
            Assert.fail(
                EC.GENERAL,
                "The temporal formulas have more cases than TLC can check, since each strong fairness doubles them. "
                "Use weak fairness where that is enough, join several actions under one SF, or make the model smaller"
            )
        return cases * choice.getCount()
"""

# With `Spec == Init /\ [][Next]_x /\ [](x < 3)`, TLC reported a run that reaches 4. It takes every temporal conjunct
# but the one `[][Next]_x` for fairness, which its search for states ignores. Such a specification is refused, also if
# the conjunct stands behind a quantifier or a definition.
ALWAYS_IN_SPECIFICATION: Final = """
class SpecProcessor:
    def refuseAlways(self, formula: SemanticNode, context: Context) -> None:
        if isinstance(formula, SubstInNode):
            self.refuseAlways(cast(SubstInNode, formula).getBody(), context)
        if isinstance(formula, LetInNode):
            self.refuseAlways(cast(LetInNode, formula).getBody(), context)
        if not isinstance(formula, OpApplNode):
            return
        operator = cast(OpApplNode, formula).getOperator()
        operands = cast(OpApplNode, formula).getArgs()
        code = BuiltInOPs.getOpCode(operator.getName())
        if code == ToolGlobals.OPCODE_box and operands[0].getLevel() > 0 and operands[0].getLevel() < 3:
            Assert.fail(
                EC.GENERAL,
                "TLC would ignore a conjunct of the specification that begins with [] and is no fairness. "
                "In place of []P, add P to the initial predicate and P' to the next-state relation. "
                "In place of a second [][A]_v, add [A]_v to the next-state relation"
            )
        if code == ToolGlobals.OPCODE_bf or code == ToolGlobals.OPCODE_cl or code == ToolGlobals.OPCODE_land:
            index = 0
            while index < len(operands):
                self.refuseAlways(operands[index], context)
                index = index + 1
        meaning = self.symbolNodeValueLookupProvider.lookup(operator, context, False, self.toolId)
        if code == 0 and isinstance(meaning, OpDefNode) and not cast(OpDefNode, meaning).getInRecursive():
            self.refuseAlways(cast(OpDefNode, meaning).getBody(), context)

    @override
    def processConfigSpec(self, formula, context, substitutions):
        count = self.temporalVec.size()
        original(formula, context, substitutions)
        if self.temporalVec.size() > count:
            self.refuseAlways(cast(Action, self.temporalVec.lastElement()).pred, context)
"""

REPAIRS: Final = (FALSE_IN_TABLEAU, NEGATED_TEMPORAL_FORMULA, TOO_MANY_CASES, ALWAYS_IN_SPECIFICATION)
