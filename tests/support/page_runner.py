"""Runs the code blocks of a page from top to bottom, as a reader would.

The blocks of a page share one Python namespace and one bash. They run in a folder that has `cars.py`, `traces` and
`spec`. Ports 7001 to 7009 of `127.0.0.1` are replaced by free ones. To start afresh in the middle of a page, write the
HTML comment `in a new folder`.

What happens to a block depends on its language:

- `python` is run, and `sh` is run one line at a time.
- In `console`, each line that begins with `$` is run, and its standard output is compared with the lines below.
  Spacing and durations may differ, and a line `...` stands for lines that are left out.
- A block with `title="NAME"` is written to that file, which a later block must use. A `diff` is applied to the file.
- `ini` is checked as a systemd unit, and `yaml` as a Kubernetes StatefulSet or as Prometheus rules for vsync.

In the README and the tutorials, a step that succeeds must not warn: its standard error may have only `REMARKS`.

An HTML comment on the line before a block changes that. The first four of these can be combined, as in
`exit codes: 1; numbers vary`.

- `exit codes: 0 1` expects these exit codes, one for each command. Without it, all must be 0.
- `numbers vary` accepts any number in place of a number in the output.
- `varies: REGEX` accepts any match of this expression in place of another.
- `needs: Apalache` runs the commands only if that is installed.
- `excerpt: PATH` does not run the block, but checks that it is part of that file.
- `diagram` does not run the block, which must have the language `text`.
- `not run: REASON` does not run the block.
"""

from __future__ import annotations

import configparser
import contextlib
import io
import logging
import os
import re
import select
import shlex
import shutil
import signal
import subprocess
import sys
import warnings
from pathlib import Path
from typing import Any

import pytest
import yaml

from support.pages import Block, Example
from support.paths import ROOT
from vsync.cli.parser import load_command
from vsync.files.locate import examples_directory
from vsync.modelcheck.apalache.apalache import EngineMissing, find_apalache
from vsync.node.host.environment import settings_of
from vsync.node.host.metrics import http_response
from vsync.testing.local import free_addresses

COMMAND_SECONDS_MAX = 120
NUMBER = r"\d+(?:[.,]\d+)*"
DURATION = rf"\b(?:\d+ min )?{NUMBER} ?(?:ms|s|seconds?)\b(?: \(\d+:\d\d:\d\d\))?"
REMARKS = (
    r"Creating a new, empty cluster\.",
    r"Serving the lessons at this URL\..*",
    r"Your work is kept in.*|\S+lessons\.sqlite",
    r"\S+ also has journals\..*",
    r"\w+: passed \d+ runs .*",
    r"pinned in \w+: .*",
    r"[\w ]+: (\d+ of \d+|finished after \d+ runs)\b.*",  # progress, on a slow host
    r"\w+: .*\d states(, [\d,]+ of them still to explore| in random runs).*",  # that of TLC
    r"bash: line \d+: +\d+ (Killed|Terminated) .*",  # the reader has killed a job
)
"""The lines of standard error that a newcomer will not take for trouble."""


def markers_of(example: Example) -> list[pytest.MarkDecorator]:
    """Return the markers of a test that runs an example: its tier, and what it needs beyond Python."""
    code = "".join(
        block.text for block in example.blocks if not block.directives.keys() & {"excerpt", "diagram", "not run"}
    )
    # The developers' commands are searches and benchmarks, and the gate has tests of its own for each.
    markers = [pytest.mark.long] if example.name.startswith(("docs/contributing/", "src/")) else []
    if re.search(r"vsync models|--spec\b|vsync\.tla|two_phase", code):
        markers.append(pytest.mark.java)
    if "go build" in code:
        markers.append(pytest.mark.go)
    if re.search(r"127\.0\.0\.1|vsync (demo|learn)", code):
        markers.append(pytest.mark.sockets)
    return markers


class Shell:
    """One bash, whose variables and background jobs last from command to command."""

    def __init__(self, folder: Path, transcript: Path) -> None:
        path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
        self._transcript = transcript
        transcript.touch()
        self._bash = subprocess.Popen(
            ["bash"],
            cwd=folder,
            env=inherited | {"PATH": path, "COLUMNS": "80", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            bufsize=0,
            start_new_session=True,
        )
        self._count = 0
        self._errors_read = 0

    def run(self, line: str) -> tuple[int, str]:
        """Run a command line, and return its exit code and its standard output."""
        self._count += 1
        output = self._transcript.with_suffix(f".{self._count}")
        redirections = f"</dev/null >{shlex.quote(str(output))} 2>>{shlex.quote(str(self._transcript))}"
        self._bash.stdin.write(f"{{ {line}\n}} {redirections}; echo $?\n".encode())
        finished, _, _ = select.select([self._bash.stdout], [], [], COMMAND_SECONDS_MAX)
        assert finished, f"{line!r} does not end:\n{self.errors()}"
        return int(self._bash.stdout.readline()), output.read_text(encoding="utf-8")

    def errors(self) -> str:
        """Return the end of what all commands have written to standard error."""
        return self._transcript.read_text(encoding="utf-8")[-4000:]

    def new_errors(self) -> str:
        """Return what commands and background jobs have written to standard error since the last call."""
        text = self._transcript.read_text(encoding="utf-8")[self._errors_read :]
        self._errors_read += len(text)
        return text

    def close(self) -> None:
        """Kill the shell and all that it has started."""
        with self._bash, contextlib.suppress(ProcessLookupError):
            os.killpg(self._bash.pid, signal.SIGKILL)


def check_unit(text: str) -> None:
    """Check the command of a daemon's unit; or that an application's unit starts with it, and does not wait for it."""
    unit = configparser.ConfigParser()
    unit.read_string(text)
    if daemon := unit["Unit"].get("PartOf"):
        assert unit["Install"]["WantedBy"] == daemon
        assert daemon not in unit["Unit"].get("After", "")
        assert settings_of({}, dict(each.split("=") for each in unit["Service"]["Environment"].split())).socket
    else:
        _, command, *arguments = shlex.split(unit["Service"]["ExecStart"])
        assert load_command(command).parser.parse(arguments).services
        # By default, a target waits for the units that it wants, and this one may wait for other hosts.
        assert unit["Unit"]["DefaultDependencies"] == "no"
        assert unit["Unit"]["Conflicts"] == unit["Unit"]["Before"] == "shutdown.target"
        folder = unit["Service"]["WorkingDirectory"]
        assert f"VSYNC_CONFIG={folder}/" in unit["Service"]["Environment"], "the file names its key by a relative path"


def check_manifest(text: str) -> None:
    """Check that each pod of a StatefulSet is a node of one cluster, and that its probes ask for what it serves."""
    (stateful,) = [each["spec"] for each in yaml.safe_load_all(text) if each["kind"] == "StatefulSet"]
    daemon, name = stateful["template"]["spec"]["containers"][0], stateful["serviceName"]
    load_command(daemon["command"][1]).parser.parse(daemon["command"][2:])
    for pod in range(stateful["replicas"]):
        environment = {each["name"]: each.get("value", "").replace("$(POD)", f"{name}-{pod}") for each in daemon["env"]}
        settings = settings_of({}, environment)
        assert (settings.join[pod], len(settings.join)) == (settings.address, stateful["replicas"])
        assert not settings.cluster, "a pod with a new volume could create a second cluster"
        assert settings.services
    assert stateful["podManagementPolicy"] == "Parallel"  # no pod is ready before the others run
    assert stateful["updateStrategy"]["type"] == "OnDelete"  # Kubernetes would not wait for the other pods
    for probe in (daemon["readinessProbe"]["httpGet"], daemon["livenessProbe"]["httpGet"]):
        assert settings.metrics == f":{probe['port']}"
        assert http_response(lambda: {"waits_for": ""}, {}, f"GET {probe['path']} HTTP/1.1".encode())[0] == "200 OK"


def check_alerts(text: str) -> None:
    """Check that one of these Prometheus rules fires without any metric of vsync, as when all nodes are dead."""
    assert any("absent(up{" in rule["expr"] for group in yaml.safe_load(text)["groups"] for rule in group["rules"])


class PageRunner:
    """Runs an example of a page in the current directory."""

    def __init__(self, example: Example, shell: Shell) -> None:
        self.example, self.shell = example, shell
        self.names: dict[str, Any] = {"__name__": "page"}
        self._is_for_newcomers = example.name.startswith(("README.md", "docs/start/"))
        self._ports = sorted(int(address.rpartition(":")[2]) for address in free_addresses(9))

    def run(self) -> None:
        """Run all blocks. Raises AssertionError if one fails, or is of a kind that cannot be tested."""
        self._prepare_folder()
        for index, block in enumerate(self.example.blocks):
            self._run(block, self.example.blocks[index + 1 :])

    def _prepare_folder(self) -> None:
        for folder in ("spec", "traces"):
            Path(folder).symlink_to(ROOT / folder)
        shutil.copy(examples_directory() / "cars.py", ".")

    def _run(self, block: Block, later: list[Block]) -> None:
        kind, _, argument = block.comment.partition(": ")
        if kind == "excerpt":
            assert block.text in (ROOT / argument).read_text(encoding="utf-8"), f"{argument} lacks:\n{block.text}"
        elif kind == "diagram":
            assert block.language == "text"
        elif kind == "not run":
            assert argument, "give the reason"
        elif block.title and block.language == "diff":
            assert later, f"nothing tests the change of {block.title}"
            self._patch(block)
        elif block.title:
            used = any(Path(block.title).stem in each.text for each in later)
            # A released example has lost the output of its commands, which may be what names the file.
            assert used or self.example.name.startswith("released/"), f"no later block uses {block.title}"
            self._write(block)
        elif block.language == "python":
            self._run_python(block)
        elif block.language in ("sh", "console"):
            self._run_commands(block)
        elif block.language == "ini":
            check_unit(block.text)
        elif block.language == "yaml":
            (check_alerts if block.text.startswith("groups:") else check_manifest)(block.text)
        else:
            raise AssertionError(f"this block is not tested; see tests/support/page_runner.py:\n{block.text}")

    def _run_python(self, block: Block) -> None:
        # Under pytest, a log line would not reach standard error by itself.
        log, handler = logging.getLogger(), logging.StreamHandler(errors := io.StringIO())
        handler.setLevel(logging.WARNING)
        with contextlib.ExitStack() as stack:
            if self._is_for_newcomers:
                log.addHandler(handler)
                stack.callback(log.removeHandler, handler)
                stack.enter_context(contextlib.redirect_stderr(errors))
                stack.enter_context(warnings.catch_warnings(action="error", category=UserWarning))
            exec(compile(self._with_free_ports(block.text), self.example.name, "exec"), self.names)
        self._require_no_warning(block.text, errors.getvalue())

    def _require_no_warning(self, step: str, errors: str) -> None:
        lines = [line for line in errors.splitlines() if line and not re.fullmatch("|".join(REMARKS), line)]
        assert not (self._is_for_newcomers and lines), f"{step!r} succeeds, but warns:\n{errors}"

    def _run_commands(self, block: Block) -> None:
        commands, directives = list(block.commands()), block.directives
        known = {"exit codes", "numbers vary", "varies", "needs"}
        assert directives.keys() <= known, f"unknown directive: {block.comment}"
        if "needs" in directives:
            assert directives["needs"] == "Apalache"
            try:
                find_apalache()
            except EngineMissing:
                return
        codes = directives.get("exit codes", "0 " * len(commands)).split()
        assert len(codes) == len(commands), f"give one exit code for each command of:\n{block.text}"
        varying = [directives["varies"]] if "varies" in directives else []
        if "numbers vary" in directives:
            varying.append(NUMBER)
        for (line, expected), stated in zip(commands, codes, strict=True):
            code, output = self.shell.run(self._with_free_ports(line))
            assert code == int(stated), f"{line!r} exits with {code}:\n{output}{self.shell.errors()}"
            errors = self.shell.new_errors()
            if code == 0:
                self._require_no_warning(line, errors)
            if expected is not None:
                assert matches(self._with_free_ports(expected), output, *varying), f"{line!r} prints:\n{output}"

    def _write(self, block: Block) -> None:
        Path(block.title).parent.mkdir(parents=True, exist_ok=True)
        Path(block.title).write_text(self._with_free_ports(block.text), encoding="utf-8")

    def _patch(self, block: Block) -> None:
        path, lines = Path(block.title), block.text.splitlines()
        old, new = ("".join(f"{line[1:]}\n" for line in lines if line[:1] != sign) for sign in "+-")
        text = path.read_text(encoding="utf-8")
        assert text.count(old) == 1, f"{path} does not have exactly one:\n{old}"
        path.write_text(text.replace(old, new), encoding="utf-8")

    def _with_free_ports(self, text: str) -> str:
        return re.sub(r"(?<=127\.0\.0\.1:)700([1-9])", lambda port: str(self._ports[int(port[1]) - 1]), text)


def matches(expected: str, output: str, *varying: str) -> bool:
    """Return whether a command's output is as a page shows it, where `...` stands for what the page leaves out.

    Spacing is ignored. A duration matches any duration, and likewise for each regular expression in `varying`.
    """

    def masked(text: str) -> str:
        text = " ".join(text.split())
        return re.sub("|".join([DURATION, *varying]), "\0", text)

    return bool(re.fullmatch(".*".join(re.escape(masked(part)) for part in expected.split("...")), masked(output)))
