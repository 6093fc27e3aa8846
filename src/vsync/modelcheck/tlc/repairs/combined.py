"""Overrides the methods of TLC on which several repairs act, so that their order can be read in one place.

The individual repairs add the methods that are called here, and explain them. The comments below name those repairs.
"""

from typing import Final

METHODS: Final = """
class WorkerValue:
    @override
    def demux(evaluator, name, definition):  # returns the values of a constant, or the definition if it stays one
        if definition.drawn is not None:
            return definition.drawn
        if definition.outside is not None:
            return definition
        draws = RandomEnumerableValues.draws()
        values = original(evaluator, name, definition)
        if RandomEnumerableValues.draws() == draws:
            definition.isPlain = True
            if not definition.mayVary():
                return values
            definition.outside = values  # EXTENDED_BY_AN_INSTANCE
            return definition

        outer = WorkerValue.drawing  # RANDOM_CONSTANT
        WorkerValue.drawing = evaluator
        value = WorkerValue.mux(original(evaluator, name, definition))
        WorkerValue.drawing = outer
        if definition.mayVary() and definition.usesReplacedConstant():
            definition.outside = value
            definition.drawnInside = ConcurrentHashMap()
            return definition
        definition.drawn = value
        return value

class Spec:
    @override
    def lookup(self, name, context, state: TLCState, cutoff):
        if cutoff and isinstance(state, TLCStateFun):  # NAMESAKES_WITHIN_ENABLED
            self.refuseNamesake(name, context, cast(TLCStateFun, state))
        meaning = self.lookup(name, context, cutoff, Spec.toolId)
        if meaning is name and Spec.mayBeInState(name):  # DEFINITION_NAMED_LIKE_A_VARIABLE
            value = state.lookup(name.getName())
            if value is not None:
                return value
        if not isinstance(meaning, OpDefNode):
            return meaning

        definition = cast(OpDefNode, meaning)
        if WorkerValue.drawing is not None and not definition.isPlain and definition.isConstant():  # RANDOM_CONSTANT
            WorkerValue.demux(WorkerValue.drawing, definition)
        if definition.drawn is not None:
            return definition.drawn
        if definition.drawnInside is not None:
            return cast(Tool, self).drawnInside(definition, context, state)
        if definition.outside is not None and context.replacement() is None:  # EXTENDED_BY_AN_INSTANCE
            return WorkerValue.mux(definition.outside)
        return definition

class SpecProcessor:
    @override
    def processSpec(self):
        original()
        self.applyReplacementsInModules()  # REPLACED_IN_A_MODULE
        self.refuseHalfReplaced()  # REPLACED_OUTSIDE_ITS_INSTANCE

    @override
    def processConstantDefns(self):
        self.markExtendedModules()  # EXTENDED_BY_AN_INSTANCE
        original()
        WorkerValue.drawing = None  # RANDOM_CONSTANT; also after an error, which TLC ignores here

class Tool:
    @override
    def getActions(self, action, context, definition, costs):
        context.sortValues()  # SHARED_ARGUMENT
        if self.withDraws(action, context, costs) is not context:  # RANDOM_LET; splitting it would drop the LET
            self.actionVec.addElement(Action(action, context, definition))
            return
        original(action, context, definition, costs)

class SetPredValue:
    @override
    def toSetEnum(self):
        elements = SetEnumValue.takenFrom(self.isNormalized(), original())  # SORTED_MEANWHILE
        self.sortIfShared(elements)  # SHARED_FORMULA
        return elements
"""
