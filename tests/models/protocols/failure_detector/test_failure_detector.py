"""The failure detector suspects those who are silent, and in the end nobody else."""

import pytest

from models.protocols.failure_detector.machine import FailureDetectorSearch
from support import machines


@pytest.mark.main
def test_failure_detector():
    """Crashed sites are suspected, slow ones only until the timeout has adapted, and a lasting partition is ended."""
    machines.search(FailureDetectorSearch)
