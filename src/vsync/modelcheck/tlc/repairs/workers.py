"""Repairs the races between TLC's workers.

TLC sorts a set or a function in place, when it first needs the order. Two workers that do so at once lose elements. So
each value that they share is sorted in advance, with `deepNormalize`.
"""

from typing import Final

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

    def sortIfShared(self, elements: Value) -> None:
        if self.isShared and elements is not self.inVal:
            elements.deepNormalize()
"""

# Sorting a shared function left out the insides of its keys, so two workers sorted those at once.
SHARED_KEYS: Final = """
class FcnRcdValue:
    @override
    def deepNormalize(self):
        index = 0
        while self.domain is not None and index < len(self.domain):
            self.domain[index].deepNormalize()
            index = index + 1
        original()
"""

# A `TLCSet` in an ASSUME or in the initial predicate gives one value to all workers, which was not sorted either.
SHARED_REGISTER: Final = """
class AbstractChecker:
    @override
    def setAllValues(self, register, value):
        value.deepNormalize()
        original(register, value)
"""

REPAIRS: Final = (SHARED_ARGUMENT, SHARED_FORMULA, SHARED_KEYS, SHARED_REGISTER)
