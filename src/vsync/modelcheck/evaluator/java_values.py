"""Turns packed values into TLC's objects, and back."""

from collections.abc import Iterator, Set
from functools import lru_cache
from typing import Any, Final

from jpype import JClass, JException

from vsync.modelcheck.evaluator import values
from vsync.modelcheck.evaluator.alphabet import Alphabet
from vsync.modelcheck.evaluator.values import NULL, Packed
from vsync.modelcheck.tlc.expressions import is_a

_KINDS: Final = ("", "Int", "Bool", "String", "Model", "SetEnum", "Tuple", "Record", "FcnRcd")
_CACHED_MAX: Final = 50_000
_SHAPES_MAX: Final = 256


class JavaValues:
    """The values of one model. A string among `model_values` stands for that model value.

    Attributes:
        of: Returns TLC's object for a packed value. It has a cache, since each call of Java takes microseconds.
    """

    def __init__(self, alphabet: Alphabet, model_values: Set[str]) -> None:
        self._alphabet, self._model_values = alphabet, model_values
        self._class = {kind: JClass(f"tlc2.value.impl.{kind}Value") for kind in _KINDS}
        self._array = self._class[""][:]
        self.of = lru_cache(maxsize=_CACHED_MAX)(self._made)
        self._fields = lru_cache(maxsize=_SHAPES_MAX)(self._sorted_fields)

    def packed(self, value: Any) -> Packed:
        """Returns the packed form of one of TLC's objects."""
        if is_a(value, "IntValue"):
            return int(value.val)
        if is_a(value, "BoolValue"):
            return values.boolean(bool(value.val))
        if is_a(value, "StringValue"):
            return self._alphabet.restored(str(value.val))
        if is_a(value, "ModelValue"):
            return NULL if str(value.val) == NULL[1] else str(value.val)
        if is_a(value, "RecordValue"):
            names = (self._alphabet.restored(str(name)) for name in value.names)
            return values.function(dict(zip(names, map(self.packed, value.values), strict=True)))
        if is_a(value, "TupleValue", "FcnRcdValue", "FcnLambdaValue"):
            pairs = value.toFcnRcd()
            keys = pairs.domain if pairs.intv is None else elements_of(pairs.intv)
            return values.function(dict(zip(map(self.packed, keys), map(self.packed, pairs.values), strict=True)))
        return values.set_of(map(self.packed, elements_of(value)))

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
            return self._class["SetEnum"](self._many(sorted(content, key=values.rank)), False)
        pairs = dict(content)
        if fields := self._fields(frozenset(pairs)):
            keys, names = fields
            return self._class["Record"](names, self._many([pairs[key] for key in keys]), True)
        keys = sorted(pairs, key=values.rank)
        return self._class["FcnRcd"](self._many(keys), self._many([pairs[key] for key in keys]), False)

    def _sorted_fields(self, keys: frozenset[Packed]) -> tuple[list[Packed], Any] | None:
        """Returns the keys of a record in TLC's order, and its array of their names; None if they are no record's.

        All records with these keys share that array, which TLC would sort in place if it were in another order.
        """
        if not all(isinstance(key, str) and key not in self._model_values for key in keys):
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
    """Whether two values are equal. Those that TLC refuses to compare, such as a number and a string, are not."""
    try:
        return bool(one.equals(other))
    except JException:
        return False
