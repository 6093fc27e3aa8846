"""Repairs the random values within a step, and the random runs. For random constants, see `constants`."""

from typing import Final

# `LET r == RandomElement(S) IN x' = r /\ y' = r` gave x and y different values. Around an action or an initial
# predicate, TLC takes the definitions of a LET for ordinary ones. Those that may draw now go into the cache, as they do
# in a value. A conjunct that is just such a name, or such an argument, has to read the cache too.
RANDOM_LET: Final = """
class SemanticNode:
    drawing: int  # 0 if not yet known, 1 if it never draws, 2 if it may, 3 if it names an operator that draws

class Tool:
    def drawingOf(self, node: SemanticNode, visited: HashSet) -> int:
        name: SymbolNode = None
        if isinstance(node, OpApplNode):
            name = cast(OpApplNode, node).getOperator()
        if isinstance(node, OpArgNode):
            name = cast(OpArgNode, node).getOp()
        if isinstance(name, OpDefNode):
            source = cast(OpDefNode, name).getSource()
            module = source.getOriginallyDefinedInModuleNode()
            if module is not None and module.getName().toString().equals("Randomization"):
                return 3
            if source.getName().toString().equals("RandomElement"):
                return 3
        highest = 1
        if name is not None and visited.add(name):
            meaning = self.lookup(name, Context.Empty, False, Tool.toolId)
            if isinstance(meaning, OpDefNode) and cast(OpDefNode, meaning).getBody() is not None:
                highest = self.drawingOf(cast(OpDefNode, meaning).getBody(), visited)
            if meaning is name and not isinstance(name, OpDefNode) and name.getArity() > 0:  # any may be passed
                highest = 2
        parts = node.getChildren()
        index = 0
        while parts is not None and index < len(parts) and highest < 3:
            if parts[index] is not None:
                part = self.drawingOf(parts[index], visited)
                if part > highest:
                    highest = part
            index = index + 1
        return highest

    def drawingOf(self, node: SemanticNode) -> int:
        if node.drawing == 0:
            node.drawing = self.drawingOf(node, HashSet())
        return node.drawing

    def withDraws(self, formula: SemanticNode, context: Context, costs: CostModel) -> Context:
        if not isinstance(formula, LetInNode):
            return context
        definitions = cast(LetInNode, formula).getLets()
        index = 0
        while index < len(definitions):
            if definitions[index].getArity() == 0 and self.drawingOf(definitions[index].getBody()) > 1:
                context = context.cons(definitions[index], LazyValue(definitions[index].getBody(), context, costs))
            index = index + 1
        return context

    def isDrawnCondition(self, formula: SemanticNode, context: Context, assigningLevel: int) -> bool:
        if not isinstance(formula, OpApplNode) or cast(OpApplNode, formula).getOperator().getArity() != 0:
            return False
        value = context.lookup(cast(OpApplNode, formula).getOperator())
        if not isinstance(value, LazyValue) or self.drawingOf(cast(LazyValue, value).expr) < 3:
            return False
        if self.getLevelBound(cast(LazyValue, value).expr, cast(LazyValue, value).con, Tool.toolId) < assigningLevel:
            return True
        return False

    @override
    def getInitStates(self, formula: SemanticNode, rest, context, state, states, costs):
        if not self.isDrawnCondition(formula, context, 1):
            original(formula, rest, self.withDraws(formula, context, costs), state, states, costs)
            return
        if self.eval(formula, context, state, TLCState.Empty, EvalControl.Init, costs).equals(BoolValue.ValTrue):
            self.getInitStates(rest, state, states, costs)

    @override
    def getNextStatesImpl(self, action, formula, rest, context, state, next, states, costs):
        if not self.isDrawnCondition(formula, context, 2):
            return original(action, formula, rest, self.withDraws(formula, context, costs), state, next, states, costs)
        if self.eval(formula, context, state, next, EvalControl.Clear, costs).equals(BoolValue.ValTrue):
            return self.getNextStates(action, rest, state, next, states, costs)
        return next
"""

# A variable such as `f = [p \in S \X S |-> e]` stays a formula until TLC takes the fingerprint of its state, and a
# random run takes none. A random e thus had another value at each use, and one that reads the earlier f twice took
# exponential time. The formulas in each state of a run are now evaluated, and so are those in the initial states, which
# vsync checks before without a fingerprint. One that cannot be evaluated, such as a function over Nat, stays as it is.
FORMULA_IN_A_RANDOM_RUN: Final = """
class TLCStateMut:
    def evaluateFormulas(self) -> None:
        index = 0
        while index < len(self.values):
            value = cast(Value, self.values[index])
            if value is not None and not value.isComputed():
                try:
                    value.hashCode()  # takes its fingerprint
                except:
                    pass
            index = index + 1

class Tool:
    @override
    def isGoodState(self, state):  # TLC asks that first of each new state
        if isinstance(Thread.currentThread(), SimulationWorker) or IdThread.getCurrentState() is None:
            cast(TLCStateMut, state).evaluateFormulas()
        return original(state)
"""

# If a step of a random run could not be evaluated, TLC printed "Error code not found" in place of the reason. Most
# errors of an evaluation have no code of their own, and now get the general one, as in a full search. The failed step
# is also evaluated again, by the tool that records the nested expressions, so that the message has its line.
# And a violation ended in a second error if its run has a value without a fingerprint. It now stands without its run.
ERROR_IN_A_RANDOM_RUN: Final = """
class MP:
    @override
    def printTLCRuntimeException(error):
        if error.errorCode < 0:
            return MP.printError(EC.GENERAL, cast(Throwable, error))
        return original(error)

class SimulationWorker:
    unfinished: ClassVar[Action]  # vsync makes random runs with one worker

    @staticmethod
    @replaces("randomNextStates", "invokeinterface ITool.getNextStates", times=1)
    def steps(tool: ITool, action: Action, state: TLCState) -> StateVec:
        SimulationWorker.unfinished = action
        successors = tool.getNextStates(action, state)
        SimulationWorker.unfinished = None
        return successors

class Simulator:
    @staticmethod
    def canShow(last: TLCState, run: StateVec) -> bool:
        index = 0
        try:
            while index < run.size():
                run.elementAt(index).fingerPrint()
                index = index + 1
            last.fingerPrint()
        except:
            return False
        return True

    @override
    def printBehavior(self, state: TLCState, run: StateVec):
        canShow = Simulator.canShow(state, run)
        if canShow:
            original(state, run)
        if not canShow:
            MP.printWarning(
                EC.GENERAL,
                "TLC cannot show the run, since a variable has a value that it cannot list, such as a function over "
                "Nat. Give it a finite domain"
            )
        action = SimulationWorker.unfinished
        if action is None:
            return
        SimulationWorker.unfinished = None
        recording = CallStackTool(self.tool)
        IdThread.setCurrentState(state)
        try:
            recording.getNextStates(action, state)
        except:
            MP.printError(EC.TLC_NESTED_EXPRESSION, recording.toString())
"""

REPAIRS: Final = (RANDOM_LET, FORMULA_IN_A_RANDOM_RUN, ERROR_IN_A_RANDOM_RUN)
