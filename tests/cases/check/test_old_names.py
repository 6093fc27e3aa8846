"""The names that earlier releases had for the checker still work."""

import subprocess
import sys

import vsync
from vsync.check import Status, check_file, properties
from vsync.locate import traces_directory
from vsync.traces.format import Header

CLASSES_OF_THE_FIRST_RELEASE = """
    SelfInclusion LocalMonotonicity InitialViewEvent PrimaryComponentMembership AgreementOnSuccessors RankAgreement
    StateAtJoin DeliveryIntegrity NoDuplication SenderIntegrity SendingViewDelivery SameViewDelivery VirtualSynchrony
    TransitionalSet CleanFailure SafeIndication
"""


def test_the_checker_classes_are_in_properties() -> None:
    """Each is the class that is registered for its guarantee."""
    for name in CLASSES_OF_THE_FIRST_RELEASE.split():
        assert getattr(properties, name) is properties.GUARANTEES[name]


def test_they_are_there_without_another_import() -> None:
    """A program may import nothing else."""
    subprocess.run([sys.executable, "-c", "from vsync.check.properties import StateAtJoin"], check=True)


def test_the_old_functions_give_the_same_result() -> None:
    """So do the old attributes."""
    from vsync.check import judge, judgement, live

    path = traces_directory() / "bad" / "fifo" / "overtaken.jsonl"
    assert judge.judge_file(path) == judge.judge_irregular_file(path) == vsync.Trace(path).judgement == check_file(path)
    assert isinstance(judge.Judge().judgement(), judgement.Judgement)
    assert live.LiveJudge(Header()).judgement().accepted
    assert judgement.Status.NOT_JUDGED is Status.NOT_CHECKED is Status("not judged")
