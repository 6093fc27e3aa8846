"""Lets a test that expects TLC to accept some steps fail with the report of `vsync check --spec`."""

import pytest

from vsync.modelcheck.validation.protocol import check_protocol_with_tlc


def assert_accepted(traces, results=None, names=()) -> None:
    """Fails unless TLC accepts some steps of each trace. Give the `results`, if they are known, and any `names`."""
    __tracebackhide__ = True
    traces = list(traces)
    results = check_protocol_with_tlc(traces) if results is None else results
    rejected = [place for place, result in enumerate(results) if not result.accepted]
    if rejected:
        (result,) = check_protocol_with_tlc([traces[rejected[0]]], explain=True)
        report = "\n".join(result.told(str(names[rejected[0]]) if names else f"traces[{rejected[0]}]"))
        pytest.fail(f"TLC rejects {len(rejected)} of {len(results)} traces. In the first, {report}")
    assert all(result.steps for result in results), "a trace has no steps that TLC checks"
    assert_edits_were_read(results)


def assert_edits_were_read(results) -> None:
    """Fails if TLC has used a replacement for an edited definition. The code would seem to match the edit."""
    __tracebackhide__ = True
    if unread := sorted({phrase for result in results for phrase in result.unread_edits}):
        pytest.fail(
            f"TLC has not compared the code with your edit of {'; '.join(unread)}.\n"
            "Give the replacement in spec/checks/traces the same edit. Then store the digest that this test asks for:\n"
            "pytest -n0 tests/cases/modelcheck/validation/test_replacements.py -k each_replacement",
            pytrace=False,
        )
