"""Repairs how a configuration replaces a definition, as with `Limit = 5`, `Next <- Small` or `Next <- [Inner] Small`.

TLC notes the first two forms on the definition, and the third on its body. An `INSTANCE` makes copies of the
definitions, which share their bodies.
"""

from typing import Final

# With `NEXT Next` and `Next <- [Inner] Small`, TLC searched the Next of Inner. It ignored this form for each name that
# stands after a keyword of the configuration, such as INIT or INVARIANT.
REPLACED_IN_A_MODULE: Final = """
class SpecProcessor:
    @override
    def processSpec(self):
        original()
        definitions = self.rootModule.getOpDefs()
        index = 0
        while index < len(definitions):
            definition = definitions[index]
            meaning = self.symbolNodeValueLookupProvider.lookup(definition, Context.Empty, False, self.toolId)
            if self.defns.get(definition.getName()) is definition:
                if isinstance(meaning, OpDefNode) or isinstance(meaning, BoolValue):
                    self.defns.put(definition.getName(), meaning)
            index = index + 1
"""

# After `INSTANCE Inner`, `Limit = 5` replaced only the copy. Inner's own definitions went on with `Limit == 3`, so one
# name had two values. That is refused, since replacing it in Inner would also change any other instance of Inner.
REPLACED_OUTSIDE_ITS_INSTANCE: Final = """
class OpDefNode:
    isUsed: bool

class SpecProcessor:
    @override
    def processConstants(self, formula):
        if isinstance(formula, OpApplNode) and isinstance(cast(OpApplNode, formula).getOperator(), OpDefNode):
            cast(OpDefNode, cast(OpApplNode, formula).getOperator()).isUsed = True
        original(formula)

    def isHalfReplaced(self, copy: OpDefNode) -> bool:
        outside = copy.getToolObject(self.toolId)
        if outside is None or not isinstance(copy.getBody(), SubstInNode) or not copy.getSource().isUsed:
            return False
        if copy.getName() is not copy.getSource().getName():  # `I!Limit = 5` says which one it means
            return False
        inside = self.symbolNodeValueLookupProvider.lookup(copy.getSource(), Context.Empty, False, self.toolId)
        if inside is outside or isinstance(inside, Value) and isinstance(outside, Value) and inside.equals(outside):
            return False
        return True

    @override
    def processSpec(self):
        original()
        definitions = self.rootModule.getOpDefs()
        index = 0
        while index < len(definitions):
            if self.isHalfReplaced(definitions[index]):
                name = definitions[index].getName().toString()
                module = definitions[index].getSource().getOriginallyDefinedInModuleNode().getName().toString()
                cause = "The configuration replaces ".concat(name).concat(", but an INSTANCE would still use its own. ")
                Assert.fail(EC.GENERAL, cause.concat("Write [").concat(module).concat("] after the = or <-"))
            index = index + 1
"""

REPAIRS: Final = (REPLACED_IN_A_MODULE, REPLACED_OUTSIDE_ITS_INSTANCE)
