"""hashicorp/raft runs unchanged in the Go starter, and its livelock is shrunk although its goroutines vary."""

import shutil
import subprocess
from pathlib import Path

import pytest

from support.programs import require_go_modules, require_program
from vsync.conform import Settings, check_program
from vsync.conform.starters import write_log_starter

pytestmark = [pytest.mark.go, pytest.mark.long]


@pytest.fixture
def adapter(tmp_path):
    require_program("go")
    write_log_starter("go", tmp_path)
    shutil.copy(Path(__file__).with_name("libraries") / "hashicorp_node.go", tmp_path / "adapter.go")
    subprocess.run(["go", "mod", "edit", "-require=github.com/hashicorp/raft@v1.8.0"], cwd=tmp_path, check=True)
    require_go_modules(tmp_path)
    subprocess.run(["go", "build", "-mod=mod", "-buildvcs=false", "-o", "adapter", "."], cwd=tmp_path, check=True)
    return tmp_path / "adapter"


def test_the_library_passes_without_faults(adapter):
    assert check_program([adapter], Settings(level="log", faults=[]), runs=3).passed


def test_the_livelock_without_trailing_logs_shrinks_to_ten_moves(adapter):
    report = check_program([adapter, "-trailing-logs=0"], Settings(level="log"))
    assert report.failed.failure.rule == "Progress"
    assert len(report.failed.made) <= 10
    assert report.recurrences > 0
