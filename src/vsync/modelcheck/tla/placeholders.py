"""Makes an operator fail when it is evaluated, if its text is only a placeholder for Java.

The text of `CSVRead` is `TRUE`, for example, so a TLC without that Java would give a verdict on a file that it has
never read. One that has the Java does not evaluate the text.

People also copy such a module beside their model. There it may be their own, such as a `Json.tla` that computes
`ToJson` in TLA+. So outside a library, a placeholder is an operator that has arguments and ignores them all.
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
"""The operators of the CommunityModules whose text is a placeholder. Nothing in a module tells them from the others."""
_NEEDS_JAVA: Final = (
    "{name} of the module {module} is written in Java, and its text is only a placeholder. It needs a newer TLC in "
    "VSYNC_TLA2TOOLS, with CommunityModules-deps.jar beside that"
)
_FAILED_PLACEHOLDER: Final = re.compile(_NEEDS_JAVA.format(name=r"\w+", module=r"\w+"))


def with_failing_placeholders(module: "Module", *, is_library: bool = False) -> str:
    """Returns the text of a module whose placeholders compare a number with the cause, so that TLC's error quotes that.

    An `Assert` would count as a violation of the model. All other text keeps its line.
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
    """Returns the cause if this error of TLC is that it has evaluated a placeholder; or else an empty string."""
    found = _FAILED_PLACEHOLDER.search(error)
    return found[0] if found else ""


def _ignores_its_arguments(definition: "Definition") -> bool:
    parameters = re.findall(r"[A-Za-z]\w*", " ".join(definition.parameters))
    return bool(parameters) and set(parameters).isdisjoint(re.findall(r"\w+", definition.body))
