"""Converts TLA+ values between their packed Python form (see `packed_values`) and TLC's Java objects."""

from collections.abc import Iterator, Set
from functools import cache, partial
from typing import Any, Final

from jpype import JClass, JException

from vsync.errors import InputError
from vsync.modelcheck.evaluator import packed_values
from vsync.modelcheck.evaluator.alphabet import Alphabet
from vsync.modelcheck.evaluator.packed_values import NESTING_MAX, NULL, Packed
from vsync.modelcheck.tlc.embedded.expressions import is_a

_KINDS: Final = ("", "Int", "Bool", "String", "Model", "SetEnum", "Tuple", "Record", "FcnRcd")


class JavaValues:
    """Converts the values of one model between their packed Python form and TLC's Java objects.

    A string in `model_values` is converted to the model value of that name, except where it is one of the `fields` of a
    record.

    Each call into Java takes microseconds, and most parts of a value recur from step to step. So both directions have
    caches, which grow until `forget` is called.

    Attributes:
        of: A function that returns TLC's object for a packed value.
    """

    def __init__(self, alphabet: Alphabet, model_values: Set[str], fields: Set[str]) -> None:
        self._alphabet, self._model_values, self._field_names = alphabet, model_values, fields
        self._class = {kind: JClass(f"tlc2.value.impl.{kind}Value") for kind in _KINDS}
        self._array = self._class[""][:]
        self._no_fingerprint = JClass("tlc2.util.FP64").New()
        self.of = cache(self._made)
        self._rank = cache(packed_values.rank)
        self._fields = cache(self._sorted_fields)
        self._packed: dict[int, Packed] = {}  # by fingerprint

    def forget(self) -> None:
        """Empties the caches."""
        for each in (self.of, self._rank, self._fields):
            each.cache_clear()
        self._packed.clear()

    def packed(self, value: Any, depth: int = 0) -> Packed:
        """Returns the packed form of one of TLC's objects. Raises InputError if it is nested too deeply."""
        if type(value) is self._class["Int"]:
            return int(value.val)
        try:
            known_as = int(value.fingerPrint(self._no_fingerprint))
        except JException:  # it has a set with elements that TLC cannot compare
            return self._read(value, depth)
        if known_as not in self._packed:
            self._packed[known_as] = self._read(value, depth)
        return self._packed[known_as]

    def _read(self, value: Any, depth: int) -> Packed:
        if is_a(value, "BoolValue"):
            return packed_values.boolean(bool(value.val))
        if is_a(value, "StringValue"):
            return self._alphabet.restored(str(value.val))
        if is_a(value, "ModelValue"):
            return NULL if str(value.val) == NULL[1] else str(value.val)
        if depth > NESTING_MAX:
            raise InputError(f"a value is nested more than {NESTING_MAX} deep: leave it out of the method's parameters")
        inner = partial(self.packed, depth=depth + 1)
        if is_a(value, "RecordValue"):
            names = (self._alphabet.restored(str(name)) for name in value.names)
            return packed_values.function(dict(zip(names, map(inner, value.values), strict=True)))
        if is_a(value, "TupleValue", "FcnRcdValue", "FcnLambdaValue"):
            pairs = value.toFcnRcd()
            keys = pairs.domain if pairs.intv is None else elements_of(pairs.intv)
            return packed_values.function(dict(zip(map(inner, keys), map(inner, pairs.values), strict=True)))
        return packed_values.set_of(map(inner, elements_of(value)))

    def _made(self, packed: Packed) -> Any:
        if isinstance(packed, int):
            return self._class["Int"].gen(packed)
        if isinstance(packed, str):
            if packed in self._model_values:
                return self._class["Model"].make(packed)
            return self._class["String"](self._alphabet.in_value(packed))
        tag, content = packed
        if tag == "bool":
            return self._class["Bool"](content)
        if tag == "model":
            return self._class["Model"].make(content)
        if tag == "sequence":
            return self._class["Tuple"](self._many(content))
        if tag == "set":
            return self._class["SetEnum"](self._many(sorted(content, key=self._rank)), False)
        pairs = dict(content)
        if fields := self._fields(frozenset(pairs)):
            keys, names = fields
            return self._class["Record"](names, self._many([pairs[key] for key in keys]), True)
        keys = sorted(pairs, key=self._rank)
        return self._class["FcnRcd"](self._many(keys), self._many([pairs[key] for key in keys]), False)

    def _sorted_fields(self, keys: frozenset[Packed]) -> tuple[list[Packed], Any] | None:
        """Returns the field names of a record in TLC's order, both as a list and as a Java array.

        Returns None if a function with these keys is not a record. All records with these keys share the array. It must
        already be in TLC's order, because TLC would otherwise sort it in place.
        """
        if not packed_values.is_record(keys, self._model_values, self._field_names):
            return None
        unique = JClass("util.UniqueString")
        names = {key: unique.uniqueStringOf(self._alphabet.in_value(key)) for key in sorted(keys)}
        ordered = sorted(names, key=lambda key: names[key].getTok())
        return ordered, unique[:]([names[key] for key in ordered])

    def _many(self, items: Any) -> Any:
        return self._array([self.of(each) for each in items])


def elements_of(elements: Any) -> Iterator[Any]:
    """Yields the elements of a set. Raises JException if TLC cannot enumerate it."""
    enumeration = elements.elements()
    while (element := enumeration.nextElement()) is not None:
        yield element


def are_equal(one: Any, other: Any) -> bool:
    """Returns whether two of TLC's values are equal.

    Values that TLC refuses to compare, such as a number and a string, count as different.
    """
    try:
        return bool(one.equals(other))
    except JException:
        return False
