"""The command that measures the conformance harness, with the nodes as processes."""


def test_the_benchmark_counts_steps(vsync, tmp_path):
    assert vsync("conform", "--init", "python", "--output", tmp_path) == 0
    bench = ("dev", "bench", "conform", "--program", f"python3 -S {tmp_path / 'node.py'}", "--examples", "4", "--json")
    assert vsync(*bench, "--level", "fifo") == 0
    assert min(each["steps"] for each in vsync.json["conform"].values()) > 100
    assert vsync(*bench, "--level", "total") == 2
    assert "fails the level total" in vsync.err
