"""Applies a repair, which is a text in a small part of Python's syntax, to TLC's classes.

    class FcnRcdValue:                  # a class of TLC, by its short name
        copies: int                     # a new field; a static one is a ClassVar[int]

        @override                       # in place of the method of this name, whose types it keeps
        def deepCopy(self):
            self.count()
            return original()           # calls the method as it was

        def count(self) -> None:        # a new method, with all its types; it may be a @staticmethod
            self.copies = self.copies + 1

`class Name(Parent)` adds a class, or gives one of TLC another parent. If a method is overloaded, annotate the
parameters that tell which one `@override` means. A method can use only the members that stand above it, and itself.
Each method of TLC can be overridden only once. Those that several repairs need are in `combined`. A new method is
private if its name begins with `_`.

A body has assignments, calls, `return`, `while`, `if` without `else`, and `try` with a bare `except`. A variable has
the type of its first value, or of its annotation. `isinstance`, `cast` and `len` mean what they do in Python, and
`list[Value]` is an array. `is` compares objects, and `==`, `!=`, `<` and `>` compare numbers.

Some faults are in the middle of a long method. For those, `@replaces("evalApplImpl", "imul", times=2)` puts a call of
the new method in the place of some instructions, which must occur that often in that method of the class. The new
method gets their operands as its arguments. With `variables=(1, 13)`, it also gets the objects in these local
variables. With `before=("astore 11",)`, only those places count where these instructions follow. `javap -c -p` lists
the instructions of a class.
"""

import ast
import re
from collections.abc import Sequence
from typing import Final

import attrs

from vsync.modelcheck.tlc.repairs.bytecode import OPCODES, MethodBody, call_instruction
from vsync.modelcheck.tlc.repairs.class_file import (
    PRIVATE,
    PROTECTED,
    PUBLIC,
    STATIC,
    SYNTHETIC,
    TRANSIENT,
    ClassFile,
    Member,
    shorts,
)
from vsync.modelcheck.tlc.repairs.classes import Classes, parameters_of

_ORIGINAL: Final = "$original"
"""The suffix of the name under which the old body of an overridden method stays in its class."""


def apply_repair(repair: str, classes: Classes) -> None:
    """Compiles the source text `repair`, and edits `classes` accordingly. A mistake in the text fails an assertion."""
    for definition in ast.parse(repair).body:
        assert isinstance(definition, ast.ClassDef), "a repair consists of classes"
        edited = _class_for(definition, classes)
        classes.edited[edited.name] = edited
        for member in definition.body:
            match member:
                case ast.AnnAssign(ast.Name(name), ast.Subscript(ast.Name("ClassVar"), annotation), None):
                    field = Member(name=name, descriptor=classes.type_of(annotation), flags=PUBLIC | STATIC)
                    edited.fields.append(field)
                case ast.AnnAssign(ast.Name(name), annotation, None):
                    # The distributed mode sends states and values to other JVMs. What a repair adds stays behind.
                    field = Member(name=name, descriptor=classes.type_of(annotation), flags=PUBLIC | TRANSIENT)
                    edited.fields.append(field)
                case ast.FunctionDef(decorator_list=[ast.Name("override")]):
                    _override(member, edited, classes)
                case ast.FunctionDef():
                    _add_method(member, edited, classes)
                case _:
                    assert isinstance(member, ast.Pass), f"a class cannot have this: {ast.unparse(member)}"


def _class_for(definition: ast.ClassDef, classes: Classes) -> ClassFile:
    """Returns the Java class that a `class` statement of a repair edits, and creates the class if it is new."""
    if not definition.bases:
        return classes[classes.full_name(definition.name)]
    parent = classes.full_name(ast.unparse(definition.bases[0]))
    if name := classes.find(definition.name):
        classes[name].set_parent(parent)
        return classes[name]
    added = classes.add(definition.name, parent)
    constructor = Member(name="<init>", descriptor="()V")
    body = MethodBody(classes, added, constructor, ["self"], original=(parent, constructor))
    constructor.attributes = body.compiled(ast.parse("original()").body)
    added.methods.append(constructor)
    return added


def _override(definition: ast.FunctionDef, edited: ClassFile, classes: Classes) -> None:
    """Gives a method a new body. The old one stays in the class, as a private method with another name."""
    names = [parameter.arg for parameter in definition.args.args]
    annotations = [parameter.annotation for parameter in definition.args.args if parameter.arg != "self"]

    def is_meant(method: Member) -> bool:
        types = parameters_of(method)
        if method.name != definition.name or method.flags & SYNTHETIC or len(types) != len(annotations):
            return False
        pairs = zip(annotations, types, strict=True)
        return all(classes.type_of(annotation) == type_ for annotation, type_ in pairs if annotation)

    (method,) = filter(is_meant, edited.methods)
    flags = method.flags & ~(PUBLIC | PROTECTED) | PRIVATE
    original = attrs.evolve(method, name=method.name + _ORIGINAL, flags=flags)
    is_again = any(each.name == original.name and each.descriptor == original.descriptor for each in edited.methods)
    assert not is_again, f"{edited.name}.{method.name} is overridden twice: move it to `combined`"
    assert not method.is_added, f"{edited.name}.{method.name} comes from a repair: change it there"
    edited.methods.append(original)
    body = MethodBody(classes, edited, method, names, original=(edited.name, original))
    method.attributes = body.compiled(definition.body)


def _add_method(definition: ast.FunctionDef, edited: ClassFile, classes: Classes) -> None:
    assert definition.returns is not None, f"the new method {definition.name} needs its types"
    names = [parameter.arg for parameter in definition.args.args]
    types = [classes.type_of(parameter.annotation) for parameter in definition.args.args if parameter.annotation]
    access = PRIVATE if definition.name.startswith("_") else PUBLIC
    method = Member(
        name=definition.name,
        descriptor=f"({''.join(types)}){classes.type_of(definition.returns)}",
        flags=access | STATIC if "staticmethod" in map(ast.unparse, definition.decorator_list) else access,
        is_added=True,
    )
    edited.methods.append(method)
    method.attributes = MethodBody(classes, edited, method, names).compiled(definition.body)
    for decorator in definition.decorator_list:
        match decorator:
            case ast.Call(ast.Name("replaces"), arguments, keywords):
                within, *instructions = map(ast.literal_eval, arguments)
                options = {keyword.arg: ast.literal_eval(keyword.value) for keyword in keywords}
                changed = [each for each in edited.methods if each.name in (within, within + _ORIGINAL)]
                loads = b"".join(bytes([OPCODES["aload"], number]) for number in options.get("variables", ()))
                call = loads + call_instruction(classes, edited, edited.name, method)
                pattern = _pattern(instructions, edited, classes)
                following = _pattern(options.get("before", ()), edited, classes)
                count = sum(_replace(each, pattern + b"(?=" + following + b")", call) for each in changed)
                assert count == options["times"], f"{within} has the instructions {count} times"
            case _:
                assert ast.unparse(decorator) == "staticmethod", f"unknown decorator {ast.unparse(decorator)}"


def _pattern(instructions: Sequence[str], edited: ClassFile, classes: Classes) -> bytes:
    """Returns a regular expression that matches the bytecode of these instructions in the class `edited`.

    Instructions are written like `imul`, `aload 17` or `invokevirtual Tool.eval`.
    """
    pattern = b""
    for instruction in instructions:
        opcode, _, operand = instruction.partition(" ")
        pattern += re.escape(bytes([OPCODES[opcode]]))
        if operand.isdigit():
            pattern += re.escape(bytes([int(operand)]))
        elif operand:
            owner, dot, method = operand.partition(".")
            numbers = edited.references_to(classes.full_name(owner) + dot + method)
            assert numbers, f"{edited.name} does not use {operand}"
            pattern += b"(?:" + b"|".join(re.escape(shorts(number)) for number in numbers) + b")"
        if opcode == "invokeinterface":
            pattern += b"(?s:..)"  # the size of its arguments
    return pattern


def _replace(method: Member, pattern: bytes, call: bytes) -> int:
    """Replaces each match of `pattern` in a method's bytecode by `call`, and returns the number of matches.

    The call is padded to the length of the replaced instructions, so that no jump has to change.
    """
    filler = bytes([OPCODES["nop"]])
    before = method.attributes
    method.attributes, count = re.subn(pattern, lambda found: call.ljust(len(found[0]), filler), before)
    assert len(method.attributes) == len(before), "the instructions are shorter than a call"
    return count
