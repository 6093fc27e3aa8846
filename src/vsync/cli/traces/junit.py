"""Verdicts as JUnit XML. For `vsync check`, that is a suite for each trace, and a test for each guarantee."""

import re
from collections.abc import Iterable, Iterator, Sequence
from xml.etree.ElementTree import Element, SubElement, indent, tostring

from vsync.check.guarantees.properties import GUARANTEES
from vsync.check.statuses import Status
from vsync.cli.outcome import Exit
from vsync.cli.traces.file_result import FileResult

COUNT_ATTRIBUTES = {"failure": "failures", "error": "errors", "skipped": "skipped"}
INVALID_XML = re.compile("[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")

TestCase = tuple[str, str, list[str]]
"""The name of a test, the tag of its result ("" if it passed), and its messages."""


def junit(results: Sequence[FileResult]) -> str:
    """Return the XML text of the report of `vsync check`."""
    return junit_text("vsync check", [(each.file, _test_cases(each)) for each in results])


def junit_text(title: str, named_suites: Iterable[tuple[str, Iterable[TestCase]]]) -> str:
    """Return the XML text for suites, each of which is a name and its tests."""
    suites = Element("testsuites", name=title)
    for suite_name, cases in named_suites:
        suite = SubElement(suites, "testsuite", name=suite_name)
        for name, result, sentences in cases:
            test = SubElement(suite, "testcase", classname=suite_name, name=name)
            if result:
                SubElement(test, result, message=sentences[0]).text = "\n".join(sentences)
    for element in (suites, *suites):
        for tag, attribute in ({"testcase": "tests"} | COUNT_ATTRIBUTES).items():
            element.set(attribute, str(len([*element.iter(tag)])))
    del suites.attrib["skipped"]  # the schema of Jenkins allows it only on a suite
    indent(suites)
    return '<?xml version="1.0" encoding="utf-8"?>\n' + INVALID_XML.sub("\ufffd", tostring(suites, "unicode")) + "\n"


def _test_cases(each: FileResult) -> Iterator[tuple[str, str, list[str]]]:
    """Yield the name of each test case, the tag of its result ("" if it passed), and its messages."""
    check_result = each.check_result
    blames_a_guarantee = check_result and (check_result.violations or check_result.conflicts or each.unmet)
    has_failed = check_result and check_result.accepted and check_result.failure
    if each.error or each.disagreement or has_failed or (each.exit and not blames_a_guarantee):
        yield "the trace", "failure" if each.exit is Exit.VIOLATED else "error", [each.error or each.headline]
    if check_result is None:
        return
    for name in GUARANTEES:
        own = [finding for finding in check_result.findings if finding.guarantee == name]
        if violations := [f.violation.sentence for f in own if f.violation and f.status is not Status.HELD]:
            yield name, "failure", violations
        elif undecided := [finding.reason for finding in own if finding.conflict]:
            yield name, "error", undecided
        elif any(finding.status is Status.HELD for finding in own):
            yield name, "", []
        elif own:
            yield name, "error" if name in each.unmet else "skipped", [f"not checked: {own[0].reason}"]


def junit_of_interruption(failures: Sequence[str]) -> str:
    """Return JUnit XML for a check that a signal has ended, with the failures that it had found by then."""
    cases: list[TestCase] = [(sentence, "failure", [sentence]) for sentence in dict.fromkeys(failures)]
    cases.append(("the other traces", "error", ["the check was interrupted before the result was complete"]))
    return junit_text("vsync check", [("an interrupted check", cases)])
