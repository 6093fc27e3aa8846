"""Repairs the constant definitions, which TLC evaluates once, before its search.

It does so in `SpecProcessor.processConstantDefns`. For each definition, `WorkerValue.demux` computes one value for each
worker.
"""

from typing import Final

# The definitions of an instantiated module are left out, since their values depend on the INSTANCE. TLC overlooked the
# modules that it extends. So with `K = 2` in the configuration, their `Keys == 1..K` was 1..2 even within
# `INSTANCE Inner WITH K <- 5`. If an INSTANCE replaces one of their constants, their definitions now stay definitions.
# The exception is a random one that uses no such constant: it needs its one value, which the next repair gives it.
EXTENDED_BY_AN_INSTANCE: Final = """
class OpDeclNode:
    isReplaced: bool

class Subst:
    def isReplacement(self) -> bool:  # not so `K <- K`, if both are the same declaration
        given = self.getExpr()
        name: SymbolNode = None
        if isinstance(given, OpApplNode):
            name = cast(OpApplNode, given).getOperator()
        if isinstance(given, OpArgNode):
            name = cast(OpArgNode, given).getOp()
        if name is self.getOp():
            return False
        return True

class SubstInNode:
    @override
    def levelCheck(self, round: int):
        index = 0
        while index < len(self.substs):
            if self.substs[index].isReplacement():
                self.substs[index].getOp().isReplaced = True
            index = index + 1
        return original(round)

class ModuleNode:
    isExtendedByAnInstance: bool

    def hasReplacedConstant(self) -> bool:
        constants = self.getConstantDecls()
        index = 0
        while index < len(constants):
            if constants[index].isReplaced:
                return True
            index = index + 1
        return False

    def markExtended(self) -> None:
        if not self.hasReplacedConstant():
            return
        self.isExtendedByAnInstance = True
        index = 0
        while index < len(self.extendees):
            self.extendees[index].markExtended()
            index = index + 1

class OpDefNode:
    def mayVary(self) -> bool:
        module = self.getOriginallyDefinedInModuleNode()
        if module is None:
            return False
        if module.isInstantiated():
            return module.hasReplacedConstant()
        return module.isExtendedByAnInstance

    def usesReplacedConstant(self) -> bool:
        constants = self.getOriginallyDefinedInModuleNode().getConstantDecls()
        index = 0
        while index < len(constants):
            if constants[index].isReplaced and self.getAllParams().contains(constants[index]):
                return True
            index = index + 1
        return False

class WorkerValue:
    @override
    def demux(evaluator, definition: OpDefNode):
        if definition.mayVary() and definition.usesReplacedConstant():
            return definition
        return original(evaluator, definition)

class SpecProcessor:
    @override
    def processConstantDefns(self):
        modules = self.moduleTbl.getModuleNodes()
        index = 0
        while index < len(modules):
            if modules[index].isInstantiated():
                modules[index].markExtended()
            index = index + 1
        original()
"""

# A constant such as `Secret == RandomElement(1..99)` had another value in each worker. With `CONSTANT N <- Secret` in
# the configuration, N even had another one at each use. Such a definition now keeps one value. TLC may come to it
# before the constants that it uses, as with `N <- Twice` and `Twice == 2 * Secret`. So a definition that turns out to
# be random is evaluated a second time, in which each constant that it uses first gets its own value.
RANDOM_CONSTANT: Final = """
class OpDefNode:
    drawn: Object
    isPlain: bool  # has been evaluated without a draw

    def isConstant(self) -> bool:  # has the same value wherever it is used
        if self.getArity() > 0 or self.getLevel() > 0:
            return False
        module = self.getOriginallyDefinedInModuleNode()
        if module is None:
            return False
        if module.isInstantiated() and len(module.getConstantDecls()) + len(module.getVariableDecls()) > 0:
            return False
        return True

class WorkerValue:
    drawing: ClassVar[OpDefEvaluator]  # set during that second time

    @override
    def demux(evaluator, name, definition):
        if definition.drawn is not None:
            return definition.drawn
        draws = RandomEnumerableValues.draws()
        values = original(evaluator, name, definition)
        if RandomEnumerableValues.draws() == draws:
            definition.isPlain = True
            return values
        outer = WorkerValue.drawing
        WorkerValue.drawing = evaluator
        definition.drawn = WorkerValue.mux(original(evaluator, name, definition))
        WorkerValue.drawing = outer
        return definition.drawn

class SpecProcessor:
    @override
    def processConstantDefns(self):
        original()
        WorkerValue.drawing = None  # also after an error, which TLC ignores here

class Spec:
    @override
    def lookup(self, name, context, state: TLCState, cutoff):
        meaning = original(name, context, state, cutoff)
        if not isinstance(meaning, OpDefNode):
            return meaning
        definition = cast(OpDefNode, meaning)
        if WorkerValue.drawing is not None and not definition.isPlain and definition.isConstant():
            WorkerValue.demux(WorkerValue.drawing, definition)
        if definition.drawn is not None:
            return definition.drawn
        return meaning
"""

# TLC did evaluate a definition of an instantiated module if the configuration named it, as in `Used <- Keys`. Then
# `Keys` again had that value within each INSTANCE. It now stays a definition, as do all others that may vary and are
# not random.
NAMED_BY_THE_CONFIGURATION: Final = """
class WorkerValue:
    @override
    def demux(evaluator, name, definition):
        values = original(evaluator, name, definition)
        if definition.drawn is None and definition.mayVary():
            return definition
        return values
"""

REPAIRS: Final = (EXTENDED_BY_AN_INSTANCE, RANDOM_CONSTANT, NAMED_BY_THE_CONFIGURATION)
