"""Fixtures for the tests of several commands."""

import pytest

from support.command_line import CommandLine


@pytest.fixture
def vsync(capsys: pytest.CaptureFixture[str]) -> CommandLine:
    """The command line, with tables of any width."""
    return CommandLine(capsys)
