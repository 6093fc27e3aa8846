"""The classes that a repair can name: those of TLC's jar, those that repairs add, and a few of Java's own.

A type is written as in a class file: `I` is an int, `Z` a boolean, `Lutil/Assert;` a class, and `[I` an array.
"""

import ast
import re
import zipfile
from collections.abc import Iterator, Sequence
from typing import Final

from vsync.modelcheck.tlc.repairs.class_file import PUBLIC, STATIC, SYNTHETIC, ClassFile, Member

OBJECT: Final = "java/lang/Object"
NULL: Final = "null"
"""The type of `None`, which fits any class."""

_PACKAGES: Final = (
    *("tlc2/value/impl", "tlc2/value", "tlc2/tool", "tlc2/tool/impl", "tlc2/tool/liveness", "tlc2/tool/coverage"),
    *("tlc2/tool/distributed", "tlc2/tool/fp", "tlc2/output", "tlc2/util", "tla2sany/semantic", "util"),
    *("tlc2/module", "tlc2/tool/management"),
)
"""Where a short name is looked up, in this order."""
_PLAIN_TYPES: Final = {"int": "I", "bool": "Z", "None": "V", "str": "Ljava/lang/String;"}
_OF_JAVA: Final = {
    OBJECT: ("<init> ()V", "equals (Ljava/lang/Object;)Z", "toString ()Ljava/lang/String;"),
    "java/lang/Character": ("static charCount (I)I",),
    "java/lang/String": (
        "length ()I",
        "codePointAt (I)I",
        "indexOf (I)I",
        "concat (Ljava/lang/String;)Ljava/lang/String;",
    ),
    "java/lang/StringBuilder": (
        "<init> ()V",
        "appendCodePoint (I)Ljava/lang/StringBuilder;",
        "toString ()Ljava/lang/String;",
    ),
    "java/lang/Thread": ("static currentThread ()Ljava/lang/Thread;",),
    "java/lang/Throwable": (),
    "java/net/InetAddress": ("static getLoopbackAddress ()Ljava/net/InetAddress;",),
    "java/net/ServerSocket": ("<init> (IILjava/net/InetAddress;)V",),
    "java/net/Socket": ("<init> (Ljava/net/InetAddress;I)V",),
    "java/rmi/server/RMISocketFactory": ("<init> ()V", "static setSocketFactory (Ljava/rmi/server/RMISocketFactory;)V"),
    "java/rmi/server/RemoteServer": (),
    "java/util/HashSet": ("<init> ()V", "add (Ljava/lang/Object;)Z", "contains (Ljava/lang/Object;)Z"),
    "java/util/concurrent/ConcurrentHashMap": (
        "<init> ()V",
        "get (Ljava/lang/Object;)Ljava/lang/Object;",
        "putIfAbsent (Ljava/lang/Object;Ljava/lang/Object;)Ljava/lang/Object;",
    ),
}
"""The methods of Java's own classes that the repairs call."""


def parameters_of(method: Member) -> list[str]:
    """Returns the types of a method's parameters."""
    return re.findall(r"\[*(?:L[^;]+;|\w)", method.descriptor.partition(")")[0])


def result_of(method: Member) -> str:
    """Returns the type of a method's result, which is `V` if it has none."""
    return method.descriptor.partition(")")[2]


def class_in(type_: str) -> str:
    """Returns the class name in a JVM type, such as `util/Assert` for `Lutil/Assert;`. An array type is unchanged."""
    return type_[1:-1] if type_.startswith("L") else type_


class Classes:
    """The Java classes that repairs can use, each of which is read when it is first needed.

    `edited` has the classes that repairs have changed or added.
    """

    def __init__(self, jar: zipfile.ZipFile) -> None:
        self._jar = jar
        self._in_jar = {name.removesuffix(".class") for name in jar.namelist()}
        self._read: dict[str, ClassFile] = {}
        self._short_names = {name.rpartition("/")[2]: name for name in _OF_JAVA}
        self.edited: dict[str, ClassFile] = {}

    def __getitem__(self, name: str) -> ClassFile:
        if name not in self._read:
            is_in_jar = name in self._in_jar
            self._read[name] = ClassFile(self._jar.read(f"{name}.class")) if is_in_jar else _of_java(name)
        return self._read[name]

    def find(self, short_name: str) -> str | None:
        """Returns the full name of a class, if there is one."""
        names = (f"{package}/{short_name}" for package in _PACKAGES)
        return next((name for name in names if name in self._in_jar), self._short_names.get(short_name))

    def full_name(self, short_name: str) -> str:
        """Returns the full name of a class that must exist."""
        name = self.find(short_name)
        assert name is not None, f"there is no class {short_name}"
        return name

    def add(self, short_name: str, parent: str) -> ClassFile:
        """Creates a new, empty Java class in the package `vsync`, with the superclass `parent`, and returns it."""
        name = f"vsync/{short_name}"
        self._short_names[short_name] = name
        self._read[name] = ClassFile.empty(name, parent)
        return self._read[name]

    def type_of(self, annotation: ast.expr) -> str:
        """Returns the JVM type for a Python annotation in a repair, such as `I` for `int`.

        `list[Value]` is an array.
        """
        if isinstance(annotation, ast.Subscript):
            return "[" + self.type_of(annotation.slice)
        name = ast.unparse(annotation)
        return _PLAIN_TYPES.get(name) or f"L{self.full_name(name)};"

    def field(self, owner: str, name: str) -> Member:
        """Returns a field that a class has or inherits."""
        found = [field for each in self._ancestry(owner) for field in each.fields if field.name == name]
        assert found, f"{owner} has no field {name}"
        return found[0]

    def method(self, owner: str, name: str, arguments: Sequence[str]) -> Member:
        """Returns the method that a class has or inherits, and that takes arguments of these types."""
        for each in self._ancestry(owner):
            named = (method for method in each.methods if method.name == name and not method.flags & SYNTHETIC)
            found = [method for method in named if self._accepts(method, arguments)]
            assert len(found) <= 1, f"{owner} has several methods {name} for {arguments}"
            if found:
                return found[0]
        raise AssertionError(f"{owner} has no method {name} for {arguments}")

    def fits(self, given: str, wanted: str) -> bool:
        """Returns whether a value of the type `given` can be used where the type `wanted` is required."""
        if given == NULL:
            return wanted[0] in "L["
        if given[0] == "L":
            return any(f"L{each.name};" == wanted for each in self._ancestry(class_in(given)))
        return given == wanted

    def _accepts(self, method: Member, arguments: Sequence[str]) -> bool:
        parameters = parameters_of(method)
        return len(parameters) == len(arguments) and all(map(self.fits, arguments, parameters))

    def _ancestry(self, name: str) -> Iterator[ClassFile]:
        yield self[name]
        if name != OBJECT:
            for supertype in self[name].supertypes:
                yield from self._ancestry(supertype)


def _of_java(name: str) -> ClassFile:
    """Returns a stand-in for one of Java's own classes, which only declares its methods."""
    declared = ClassFile.empty(name, OBJECT)
    for method in _OF_JAVA.get(name, ()):
        *modifiers, method_name, descriptor = method.split()
        declared.methods.append(Member(name=method_name, descriptor=descriptor, flags=STATIC if modifiers else PUBLIC))
    return declared
