"""Repairs the operators of the standard modules, which TLC has in Java."""

from typing import Final

# `(0 - 1) \div 2` was 0 in a model without the module Integers, whose division rightly gives -1.
NEGATIVE_QUOTIENT: Final = """
class Naturals:
    @override
    def Divide(dividend, divisor):
        return Integers.Divide(dividend, divisor)
"""

# `7 \div -2` was -4. TLA+ defines a quotient only for a positive divisor, so that is now an error, as it is for `%`.
NEGATIVE_DIVISOR: Final = r"""
class Integers:
    @override
    def Divide(dividend, divisor):
        if divisor.val < 0:
            Assert.fail(EC.GENERAL, "The second argument of \\div must be positive, but is ".concat(divisor.toString()))
        return original(dividend, divisor)
"""

# A bag with two elements, each 2147483647 times, had the cardinality -2. The counts are now added with the `+` of TLA+,
# which reports an overflow. The new methods are private, since TLC takes each public one for an operator.
COUNT_OF_A_BAG: Final = """
class Bags:
    @staticmethod
    @replaces("BagCup", "iadd", "invokestatic IntValue.gen", times=1)
    @replaces("BagUnion", "iadd", "invokestatic IntValue.gen", times=1)
    @replaces("BagOfAll", "iadd", "invokestatic IntValue.gen", times=1)
    def _addCounts(one: int, other: int) -> IntValue:
        return Naturals.Plus(IntValue.gen(one), IntValue.gen(other))

    @staticmethod
    @replaces("BagCardinality", "getfield IntValue.val", "iadd", times=1)
    def _addToTotal(total: int, count: IntValue) -> int:
        return Bags._addCounts(total, count.val).val
"""

# `BagIn(2, 2 :> 0)` was false. The module Bags defines it as `2 \in DOMAIN B`, but TLC also asked for a positive count.
ELEMENT_OF_A_BAG: Final = """
class Bags:
    @override
    def BagIn(element, bag):
        if Bags.BagToSet(bag).member(element):
            return BoolValue.ValTrue
        return BoolValue.ValFalse
"""

# `ToString([a |-> 1, b |-> 2])` differed from that of `[b |-> 2, a |-> 1]`, and that of `1..2` from that of `{1, 2}`.
# A large set such as `SUBSET (1..8)` came out as a formula. The text is now that of a sorted table or list. An infinite
# value has none, which is an error. Only Nat, Int and STRING keep their names.
TEXT_OF_EQUAL_VALUES: Final = """
class Value:
    def writtenOut(self) -> Value:
        parts = ValueVec()
        index = 0
        if isinstance(self, UserValue) and isinstance(cast(UserValue, self).userObj, Sequences):
            Assert.fail(EC.GENERAL, "ToString cannot list the elements of ".concat(self.toString()))
        if isinstance(self, Enumerable):
            elements = cast(SetEnumValue, self.toSetEnum()).elems
            while index < elements.size():
                parts.addElement(elements.elementAt(index).writtenOut())
                index = index + 1
            return SetEnumValue(parts, False).normalize()
        table = cast(FcnRcdValue, self.toFcnRcd())
        if table is None:
            return self
        table.normalize()
        keys = ValueVec()
        domain = table.getDomainAsValues()
        while index < len(domain):
            keys.addElement(domain[index].writtenOut())
            parts.addElement(table.values[index].writtenOut())
            index = index + 1
        if index == 0:  # a table would be written as << >>
            return TupleValue.EmptyTuple
        return FcnRcdValue(keys.toArray(), parts.toArray(), True)

class TLC:
    @override
    def ToString(value):
        return original(value.writtenOut())
"""

# In an invariant or a constraint, `TLCGet("level")` was the level of the previous state. So `TLCGet("level") < 4` let
# the search go one step further than it says. TLC takes the level from its current state, which is the state whose
# successors it explores. The current state cannot be changed, since it also seeds the random numbers. So each thread
# now notes separately which state it is checking.
LEVEL_OF_THE_STATE: Final = """
class IdThread:
    checked: TLCState
    checkedByMain: ClassVar[TLCState]  # an initial state

    @staticmethod
    def noteChecked(state: TLCState) -> None:
        if isinstance(Thread.currentThread(), IdThread):
            cast(IdThread, Thread.currentThread()).checked = state
            return
        IdThread.checkedByMain = state

    @staticmethod
    def checksNewState() -> bool:
        state = IdThread.checkedByMain
        if isinstance(Thread.currentThread(), IdThread):
            state = cast(IdThread, Thread.currentThread()).checked
        if state is None or state is IdThread.getCurrentState():
            return False
        return True

    @override
    def resetCurrentState():
        IdThread.noteChecked(None)
        return original()

class Tool:
    @override
    def isInModel(self, state):
        IdThread.noteChecked(state)
        result = original(state)
        IdThread.noteChecked(None)
        return result

    @override
    def isValid(self, invariant: Action, state: TLCState):
        IdThread.noteChecked(state)
        result = original(invariant, state)
        IdThread.noteChecked(None)
        return result

class TLC:
    @override
    def TLCGetStringValue(key):
        value = original(key)
        if cast(StringValue, key).val is TLC.LEVEL and IdThread.checksNewState():
            return IntValue.gen(cast(IntValue, value).val + 1)
        return value
"""

REPAIRS: Final = (
    NEGATIVE_QUOTIENT,
    NEGATIVE_DIVISOR,
    COUNT_OF_A_BAG,
    ELEMENT_OF_A_BAG,
    TEXT_OF_EQUAL_VALUES,
    LEVEL_OF_THE_STATE,
)
