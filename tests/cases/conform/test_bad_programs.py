"""A program that does not start, crashes, hangs, floods or writes something else is told so, and nothing is left."""

import contextlib
import os
import signal
import subprocess
import sys
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from support.command_line import as_process, is_running, needs_proc, unwrapped
from support.effort import one_in
from support.programs import SIGKILL
from vsync.conform import Scenario, Settings, processes, protocol, run_scenario
from vsync.conform.application import Application
from vsync.conform.given_runs import NotStarted
from vsync.conform.moves import Multicast
from vsync.conform.repeatability import first_difference
from vsync.conform.run import Step

ON_PAYLOAD = "    def on_payload(self, sender, payload):\n"
ONE_MESSAGE = Scenario(2, (Multicast("n1"),))
CHILDREN = (
    "for own in (False, True): "
    "open('pids', 'a').write(f\"{subprocess.Popen(['sleep', '60'], start_new_session=own).pid} {os.getpid()} \")"
)


def on_delivery(statement):
    return ON_PAYLOAD, f"{ON_PAYLOAD}        {statement}\n"


def assert_all_end(pids):
    assert pids
    deadline = time.monotonic() + 30
    while any(map(is_running, pids)):
        assert time.monotonic() < deadline, [*filter(is_running, pids)]
        time.sleep(0.02)


@pytest.mark.parametrize(
    ("statement", "sentence", "detail"),
    [
        ("raise KeyError('lost')", "exited with code 1", "KeyError: 'lost'"),
        ("os.kill(os.getpid(), 9)", "was ended by signal 9", '"type": "data"'),
        ("print('debugging')", "not JSON. Write one message a line, and anything else to standard error", "debugging"),
        ("sys.stdout.flush(); os.write(1, b'\\xff\\xfe\\n')", "not JSON", "\ufffd"),
        ("print('[' * 100000)", 'not an object with "src"', "[[["),
        ("self.tell('delivered')", 'unknown type "delivered" to c1. The nearest type is "deliver"', "delivered"),
        ("self.tell('deliver', message=1, sender=sender)", "invalid deliver: Expected `str`, got `int`", "deliver"),
        ("self.tell('set_timer', timer='t', after_ms=0)", "invalid set_timer", "after_ms"),
        ("self.tell('error', code=13, text='no handler')", "replied with an error: no handler", "error"),
        ("self.tell('init_ok')", "ended this step with init_ok, but it must end with done", "init_ok"),
        ("self.tell('multicast_ok', message='m1')", "which it was not asked for", "multicast_ok"),
        ("self.tell('install', view={'id': 2, 'members': ['n2']})", "never changes at the level fifo", "install"),
        ("self.tell('left')", "there is no leave to answer", "left"),
        ("write('n1', 'n2', {})", 'with "src": "n1"', "n1"),
        ("write(self.me, 'n9', {})", 'a packet to "n9", but the nodes are n1, n2', "Its last input"),
        ("write(self.me, 'n1', 3)", '"body" is not an object', "3"),
        ("while True: write(self.me, sender, {})", "floods its output", "body"),
        ("while True: print()", "floods its output", "Its last input"),
        ("while True: sys.stdout.write('x' * 9999)", "a line of more than 1 MiB", "xxx..."),
    ],
)
def test_a_mistake_is_named_with_its_node_and_last_lines(program, statement, sentence, detail):
    failure = run_scenario(program(on_delivery(statement)), Settings(level="fifo"), ONE_MESSAGE).failure
    assert failure.kind == "protocol"
    assert failure.sentence.startswith("n2 ")
    assert sentence in failure.sentence
    assert detail in "\n".join(failure.details)
    assert max(map(len, failure.details)) < 250


@pytest.mark.parametrize("statement", one_in(2, ["time.sleep(60)", "while True: print('again', file=sys.stderr)"]))
def test_a_hang_ends_at_the_step_timeout(program, statement):
    result = run_scenario(program(on_delivery(statement)), Settings(level="fifo", step_seconds=1.5), ONE_MESSAGE)
    assert "n2 did not write done within 1.5 s. Look for an endless loop" in result.failure.sentence
    assert len(result.stderr["n2"]) <= 1 << 20


@pytest.mark.parametrize(
    "statement",
    [
        "kept = b'x' * 60_000_000; time.sleep(60)",
        "subprocess.run([sys.executable, '-S', '-c', 'import time; kept = b\"x\" * 60_000_000; time.sleep(60)'])",
    ],
)
def test_a_node_and_its_children_keep_the_memory_limit(vsync, program, statement):
    assert vsync("conform", "--level", "fifo", "--memory-limit", "50", "--", *program(on_delivery(statement))) == 1
    assert "MiB of memory, but the limit is 50 MiB" in unwrapped(vsync.out)


def test_an_exit_is_named_although_a_child_keeps_the_output_open(program):
    command = program(on_delivery("subprocess.Popen(['sleep', '60']); os._exit(3)"))
    result = run_scenario(command, Settings(level="fifo", step_seconds=1.5), ONE_MESSAGE)
    assert "n2 exited with code 3" in result.failure.sentence


def test_a_reply_that_a_library_drops_is_named(program):
    drops = "        line = json.loads(text)\n"
    command = program(
        (drops, f"{drops}        if 'in_reply_to' in line['body']: continue\n"),
        on_delivery("write(self.me, sender, {'in_reply_to': 1})"),
    )
    failure = run_scenario(command, Settings(level="fifo", step_seconds=1.5), ONE_MESSAGE).failure
    assert "send packets without in_reply_to, or give --real-time" in failure.sentence


def test_the_last_lines_are_only_those_of_the_step_that_has_failed(program):
    failure = run_scenario(program(on_delivery("print('debugging')")), Settings(level="fifo"), ONE_MESSAGE).failure
    assert "init_ok" not in "".join(failure.details)


def test_a_delivery_needs_multicast_ok(program):
    command = program(('        self.tell("multicast_ok", message=message)\n', ""))
    failure = run_scenario(command, Settings(level="fifo"), ONE_MESSAGE).failure
    assert failure.sentence == "n1 delivered m1 before n1 began to multicast it (multicast_ok)"


def test_a_line_after_done_is_refused(program):
    done = "os.write(1, 2 * (json.dumps({'src': self.me, 'dest': 'c1', 'body': {'type': 'done'}}) + '\\n').encode())"
    failure = run_scenario(program(on_delivery(done)), Settings(level="fifo"), ONE_MESSAGE).failure
    assert "a line after the done" in failure.sentence


def test_packets_that_cause_more_packets_end_the_run(program, monkeypatch):
    monkeypatch.setattr(protocol, "RUN_STEPS_MAX", 300)
    command = program(on_delivery("self.links.send(sender, payload); self.links.send(sender, payload); return"))
    assert "flood the network" in run_scenario(command, Settings(level="fifo"), ONE_MESSAGE).failure.sentence


@pytest.mark.parametrize("real_time", [False, True])
@pytest.mark.parametrize("excess", [0, 1])
def test_the_limit_of_lines_holds_for_a_step_that_ends(excess, real_time):
    """The line that ends the step counts, too."""
    lines = protocol.STEP_LINES_MAX + excess
    script = (
        "import json, os, sys\n"
        "for text in sys.stdin:\n"
        "    end = {'src': json.loads(text)['dest'], 'dest': 'c1', 'body': {'type': 'init_ok'}}\n"
        f"    os.write(1, b'\\n' * {lines - 1} + json.dumps(end).encode() + b'\\n')\n"
    )
    settings = Settings(level="fifo", real_time=real_time)
    with pytest.raises(NotStarted, match="floods its output") if excess else contextlib.nullcontext():
        assert run_scenario([sys.executable, "-S", "-c", script], settings, Scenario(2, ())).failure is None


def test_a_run_has_no_more_events_than_the_limit():
    """The first event beyond it fails the run."""
    application, safe = Application(Settings(level="fifo"), protocol.View(1, ("n1", "n2"))), protocol.Safe("m1")
    while len(application.events) < protocol.RUN_EVENTS_MAX:
        application.record_output("n1", safe)
    with pytest.raises(protocol.Misbehaviour, match="floods the application"):
        application.record_output("n1", safe)


@pytest.mark.parametrize(("came_with", "recorded"), [(None, None), ((), []), (("n1",), ["n1"])])
def test_a_transitional_set_is_recorded_even_if_it_is_empty(came_with, recorded):
    """An empty one claims that no other member has come along, which the checker must see."""
    application = Application(Settings(level="membership"), protocol.View(1, ("n1", "n2")))
    application.record_output("n1", protocol.Install(protocol.View(2, ("n1", "n2")), came_with=came_with))
    assert application.events[-1].get("came_with") == recorded


def test_two_runs_first_differ_where_an_input_or_output_does():
    """A multicast that is lost in a restart is taken out of the events, which changes the counts of earlier steps."""
    ones = [Step(0, "n1", b"multicast", [], event_count=0), Step(1, "n1", b"timer", [])]
    others = [Step(0, "n1", b"multicast", [], event_count=1), Step(1, "n1", b"timer", [protocol.Safe("m1")])]
    assert first_difference(ones, others).startswith("In step 2, n1 got timer")


def test_a_packet_larger_than_a_pipe_arrives(program):
    command = program(('{"message": message})', '{"message": message, "padding": "x" * 500_000})'))
    assert run_scenario(command, Settings(level="fifo"), ONE_MESSAGE).failure is None


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["./missing"], "cannot start ./missing (No such file or directory): check the path"),
        (["./node.py"], "make it executable, or put its interpreter before it"),
        (["node.py"], "write ./node.py"),
        (["./starter"], "this is a folder"),
        ([sys.executable, "-S", "-c", "import nothing"], "did not start: n1 exited with code 1"),
    ],
)
def test_a_program_that_does_not_start_gives_no_verdict(vsync, program, words, message):
    program()
    assert vsync("conform", "--level", "fifo", "--junit", "report.xml", "--", *words) == 2
    assert 'errors="1"' in Path("report.xml").read_text()
    assert message in unwrapped(vsync.err)
    assert "-c" not in words or "No module named 'nothing'" in vsync.err


@pytest.mark.long
def test_a_run_in_which_the_program_crashes_is_shrunk(vsync, program):
    command = program(on_delivery("assert sender != 'n2', 'not from n2'"))
    assert vsync("conform", "--level", "fifo", "--json", "--", *command) == 1
    failure = vsync.json["failure"]
    assert failure["moves"] == [{"move": "multicast", "node": "n2", "primitive": "cbcast"}]
    assert "not from n2" in Path(failure["files"]["n1"]).read_text()


@needs_proc
def test_the_children_of_a_program_end_with_it(program):
    assert run_scenario(program(on_delivery(CHILDREN)), Settings(level="fifo"), ONE_MESSAGE).failure is None
    assert_all_end(Path("pids").read_text().split())


@needs_proc
@pytest.mark.parametrize("number", one_in(3, [signal.SIGINT, signal.SIGTERM, SIGKILL]))
def test_no_process_is_left_if_the_harness_is_stopped(program, number):
    """The node hangs and has children, so none would notice that its input has ended. That is in a drawn run."""
    hang = f"{CHILDREN}\n            open('hangs', 'w'); time.sleep(60)"
    command = program(on_delivery(f"if len(self.members) == 3:\n            {hang}"))
    words = as_process("conform", "--level", "fifo", "--step-timeout", "60", "--junit", "report.xml", "--", *command)
    harness = subprocess.Popen(words, stderr=subprocess.PIPE, text=True, env=os.environ | {"TMPDIR": os.getcwd()})
    while not Path("hangs").exists():
        assert harness.poll() is None
        time.sleep(0.05)
    harness.send_signal(number)
    errors = harness.communicate(timeout=60)[1]
    assert harness.returncode == {signal.SIGINT: 2, signal.SIGTERM: 143, SIGKILL: -9}[number]
    assert "Traceback" not in errors
    assert ("stopped by Ctrl-C" in errors) == (number == signal.SIGINT)
    if number != SIGKILL:
        assert "of 500 runs and 0 of 12 aimed runs. None of them has failed." in errors
        assert "interrupted" in Path("report.xml").read_text()
    assert_all_end(Path("pids").read_text().split())


STOPPED_FROM_WITHIN = """
import gc, os, signal, sys
from vsync.cli import main
from hypothesis.internal.conjecture.data import ConjectureData

draw, stop = ConjectureData.draw_bytes, "lambda *_: os.kill(os.getpid(), signal.SIGTERM) or gc.callbacks.pop()"

def in_a_draw(*arguments, **keywords):
    os.kill(os.getpid(), signal.SIGTERM)

def in_a_collection(*arguments, **keywords):
    ConjectureData.draw_bytes = draw
    gc.callbacks.append(eval(stop, {**globals(), "__name__": "hypothesis.internal"}))  # as the one of Hypothesis
    gc.collect()
    return draw(*arguments, **keywords)

ConjectureData.draw_bytes = globals()[sys.argv.pop(1)]
sys.exit(main())
"""


@pytest.mark.long
@needs_proc
@pytest.mark.parametrize("moment", ["in_a_draw", "in_a_collection"])
def test_no_process_is_left_if_the_harness_is_stopped_inside_hypothesis(program, moment):
    """Hypothesis would take the exit for a failing example, and Python ignores one in a callback of gc."""
    command = program(("    node = None\n", f"    node = None\n    {CHILDREN}\n"))
    words = [sys.executable, "-c", STOPPED_FROM_WITHIN, moment, "conform", "--level", "fifo", "--runs", "20", "--"]
    harness = subprocess.run([*words, *command], capture_output=True, text=True, timeout=120, check=False)
    assert harness.returncode == 143
    assert "Traceback" not in harness.stderr
    assert_all_end(Path("pids").read_text().split())


def test_the_time_in_which_the_harness_is_suspended_does_not_count_for_a_step(monkeypatch):
    """Here it stands still for an hour, as after Ctrl-Z, before it has read the answer."""
    clock, lines = SimpleNamespace(monotonic=time.monotonic), processes.NodeProcess.lines

    def suspended(*_):
        clock.monotonic = lambda: time.monotonic() + 3_600
        monkeypatch.setattr(processes.NodeProcess, "lines", lines)
        return []

    monkeypatch.setattr(processes, "time", clock)
    monkeypatch.setattr(processes.NodeProcess, "lines", suspended)
    with processes.Processes(["cat"], 100) as nodes:
        assert nodes.start(["n1"])["n1"].step(b'{"src":"n1","dest":"c1","body":{"type":"done"}}\n', 30)
