"""The process behind `vsync.modelcheck.tlc.pluscal`: computes the checksums that a PlusCal algorithm may have.

A checksum is that of the algorithm's syntax tree, so only the translator's parser can compute it. Its versions differ:

- in 2020, it was the MD5 of the tree;
- since August 2020, it is the CRC-32 of the tree after the translation, which changes the tree;
- since July 2021, that tree has the column of each `/\\` and `\\/`. For a `--fair algorithm`, the checksum has since
  been that of the word "fair", so it tells nothing.
"""

import hashlib
import re
import zlib
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import jpype

from vsync.modelcheck.tlc.embedded.one_question import answer_and_exit
from vsync.modelcheck.tlc.facts import Algorithm


def answer(algorithm: Algorithm) -> list[str]:
    """Returns every checksum that some version of the PlusCal translator could write for `algorithm`.

    The list is empty if the algorithm does not parse.
    """
    with suppress(_class("exception.UnrecoverableException")):
        return list(_checksums(algorithm))
    return []


def _checksums(algorithm: Algorithm) -> Iterator[str]:
    if algorithm.is_fair:
        yield _crc("fair")
    for fairness in ("", "wf", "sf", "wfNext", "nof"):  # an option of the translator, which the module does not show
        yield from _of_tree(_parsed(algorithm, fairness))


def _of_tree(tree: Any) -> Iterator[str]:
    yield hashlib.md5(str(tree.toString()).encode(), usedforsecurity=False).hexdigest()
    translator = _class("PCalTLAGenerator")(tree)
    translator.removeNameConflicts()
    translator.translate()
    yield _crc(tree.toString())
    for token in _tokens(tree):
        if str(token.string) in ("/\\", "\\/"):
            token.string = f"(col{token.column}) " + str(token.string).replace("\\", "\\\\")
    yield _crc(tree.toString())


def _parsed(algorithm: Algorithm, fairness: str) -> Any:
    parser, parameters = _class("ParseAlgorithm"), _class("PcalParams")
    parameters.resetParams()
    parameters.FairnessOption = fairness
    parameters.LabelFlag = True  # likewise an option; it changes nothing where all labels are written
    lines = jpype.JClass("java.util.Vector")(algorithm.lines)
    for number, line in enumerate(algorithm.lines):
        if options := re.search(r"PlusCal\s+(?=options\b)", line):  # they may add labels and fairness
            parameters.optionsInFile = True
            parser.ProcessOptions(lines, _class("IntPair")(number, options.end()))
            break
    parser.uncomment(lines, algorithm.line, algorithm.column)
    parameters.tlaPcalMapping = _class("TLAtoPCalMapping")()
    constructor = _class("PcalCharReader").class_.getConstructors()[0]
    constructor.setAccessible(True)  # its class is not public
    reader = constructor.newInstance(lines, *map(jpype.JInt, (algorithm.line, algorithm.column, len(lines), 0)))
    return parser.getAlgorithm(reader, algorithm.is_fair)


def _tokens(node: Any) -> Iterator[Any]:
    """Yields the tokens of all TLA+ expressions below `node`, a node of a PlusCal algorithm's syntax tree."""
    if isinstance(node, _class("TLAToken")):
        yield node
    elif isinstance(node, jpype.JClass("java.util.Vector")):
        for each in node:
            yield from _tokens(each)
    elif isinstance(node, _class("TLAExpr")):
        yield from _tokens(node.tokens)
    elif isinstance(node, _class("AST")):
        for field in node.getClass().getDeclaredFields():
            field.setAccessible(True)
            yield from _tokens(field.get(node))


def _class(name: str) -> Any:
    return jpype.JClass(f"pcal.{name}")


def _crc(text: object) -> str:
    return f"{zlib.crc32(str(text).encode()):x}"


if __name__ == "__main__":
    answer_and_exit(Algorithm, answer)
