"""Makes an operator fail when it is evaluated, if its TLA+ definition is only a placeholder for Java code.

The definition of `CSVRead` is `TRUE`, for example. A TLC without the Java code would give a verdict on a file that it
has never read. A TLC that has the Java code does not evaluate the definition, and so is not affected.

People also copy such a module into the folder of their model. But a module there may be their own, such as a `Json.tla`
that computes `ToJson` in TLA+. So outside a library, an operator counts as a placeholder only if it has arguments and
ignores them all.
"""

import re
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from vsync.modelcheck.tla.tla_source import Definition, Module

PLACEHOLDERS: Final = {
    "CBOR": "ToCBOR FromCBOR CBORSerialize CBORDeserialize",
    "CSV": "CSVRead CSVRecords CSVWrite CSVWriteRecord",
    "GraphViz": "DotDiGraph",
    "IOUtils": "Serialize Deserialize IOSerialize IODeserialize IOEnv IOExec IOEnvExec IOExecTemplate "
    "IOEnvExecTemplate atoi",
    "Json": "ToJson ToJsonArray ToJsonObject JsonSerialize JsonDeserialize ndJsonSerialize ndJsonDeserialize",
    "Statistics": "ChiSquare",
    "SVG": "SVGElemToString NodeOfRingNetwork NodesOfDirectedMultiGraph",
}
"""The library operators whose TLA+ definition is only a placeholder for Java code, by module.

They are those of the CommunityModules. We list them, since nothing in a module identifies them.
"""
_NEEDS_JAVA: Final = (
    "{name} of the module {module} is written in Java, and its text is only a placeholder. It needs a newer TLC in "
    "VSYNC_TLA2TOOLS, with CommunityModules-deps.jar beside that"
)
_FAILED_PLACEHOLDER: Final = re.compile(_NEEDS_JAVA.format(name=r"\w+", module=r"\w+"))


def with_failing_placeholders(module: "Module", *, is_library: bool = False) -> str:
    """Returns the text of a module in which each placeholder for Java code is replaced by an expression that fails.

    The expression compares a number with a string that explains the problem, so that TLC quotes the string in its
    error. An `Assert` would instead count as a violation of the model. All other text keeps its line number.

    `is_library` says that the module comes from a third-party library. Otherwise it may be the user's own, and only
    operators that ignore all their arguments are replaced.
    """
    text = module.text
    names = PLACEHOLDERS.get(module.path.stem, "").split()
    last_first = sorted(module.definitions.values(), key=lambda each: -each.start)  # so the offsets stay right
    for definition in last_first:
        if definition.name in names and (is_library or _ignores_its_arguments(definition)):
            cause = _NEEDS_JAVA.format(name=definition.name, module=definition.module)
            failing = f' 0 = "{cause}"' + "\n" * definition.body.count("\n")
            text = text[: definition.start] + failing + text[definition.start + len(definition.body) :]
    return text


def failed_placeholder(error: str) -> str:
    """Returns our explanation from an error message of TLC, if the error comes from evaluating a placeholder.

    Returns an empty string for any other error.
    """
    found = _FAILED_PLACEHOLDER.search(error)
    return found[0] if found else ""


def _ignores_its_arguments(definition: "Definition") -> bool:
    parameters = re.findall(r"[A-Za-z]\w*", " ".join(definition.parameters))
    return bool(parameters) and set(parameters).isdisjoint(re.findall(r"\w+", definition.body))
