"""Good and bad samples for the commands, and the facts about their `--json` output on which a script may rely."""

import asyncio
import contextlib
import io
import json
import shlex
import sys
from pathlib import Path

from support.json_keys import MAPS, OF_OTHER_FORMATS
from vsync.cli import main
from vsync.files.locate import traces_directory
from vsync.testing import History
from vsync.testing.local import LocalCluster

GOOD = "traces/good/service/crash_of_a_sender.jsonl"
BAD = "traces/bad/virtual_synchrony/survivor_lacks_a_message.jsonl"

SAMPLES = {
    "traces": [
        f"check {GOOD} --all --views",
        f"check {BAD}",
        f"check {GOOD} --require StrongTotalOrder",
        "check missing.jsonl",
        "check --merge chat-link/logs",
        "check --model register good.history",
        "check --model register bad.history",
        f"explain {GOOD}",
        f"explain {BAD}",
        f"show {BAD} -o bad.html",
        "import corosync traces/foreign/corosync/partition -o imported.jsonl",
        "import jgroups program.py -o nothing.jsonl",
    ],
    "replays": [
        "simulate --seed 7 --sites 3 --processes 3 -o run.jsonl",
        "replay run.jsonl",
        "scenario handover",
        "scenario unknown",
        "replay chat-link/recordings",
        "replay chat-link/journals",
        "replay chat-link/journals --main program.py:chat",
        "replay chat-link/journals/n.journal --main program.py:shop",
    ],
    "conformance": [
        "conform --init python",
        "conform --level fifo --runs 2 -- PYTHON node.py",
        "conform --level causal -- PYTHON node.py",
        "assignment causal",
        "grade causal causal --stage 2",
    ],
    "specification": [
        f"check {GOOD} {BAD} traces/forbidden/groups/delivers_twice.jsonl --spec --cores 1",
        "models MCAbcastLiveAnswered MCFlush_ForwardsNothing --cores 1",
        "models MCUnknown",
    ],
    "cluster": [
        "key cluster.key",
        "key ./cluster.key",
        "status NODE",
        "member list NODE",
        "member remove NODE NODE",
        "inspect NODE shop",
        "inspect NODE shop map stock",
        "inspect NODE shop queue mail",
        "inspect NODE shop locks",
        "backup NODE shop.backup",
        "restore shop.backup restored",
        "restore program.py not-restored",
        "evict NODE 1.1.99",
        "force-recovery NODE shop",
    ],
}
"""The commands of each list run in order, in a folder with the files of `released_files`."""

VERDICTS = {"accepted", "exit_code", "holds", "keep_directory", "passed", "ready", "verdict"}
NAMES = ("guarantee", "model")
"""The keys by which a script tells the objects of a list apart."""

SHOP = """
import vsync
from vsync import tools

async def main(node):
    service = tools.Service(node, "shop")
    stock, mail, locks = tools.Map(service, "stock", int), tools.Queue(service, "mail", str), tools.Semaphores(service)
    tools.Recovery(service)
    async with service, locks.hold("till"):
        await stock.put("pears", 3)
        await mail.put("hello")
        print("open")
        await service.serve()

vsync.run(main)
"""


def facts_of(commands):
    """Run the commands in the working directory, and return the facts about the output of each."""
    Path("traces").symlink_to(traces_directory())
    for name, read in (("good.history", 2), ("bad.history", 1)):
        history = History(name)
        history.invoke(0, "write", 1).ok()
        history.invoke(0, "write", 2).ok()
        history.invoke(1, "read").ok(read)
        history.close()
    with _running_shop() if any("NODE" in each for each in commands) else contextlib.nullcontext() as address:
        return {each: _promised(each, facts(_output(each, address))) for each in commands}


def facts(value, path="", named_path=""):
    """Yield `.files[].error` for a key, `.files: list` for its type, and `.files[0].verdict = "holds"`."""
    if isinstance(value, list):
        for index, each in enumerate(value):
            names = [each[key] for key in NAMES if isinstance(each, dict) and isinstance(each.get(key), str)]
            yield from facts(each, f"{path}[]", f"{named_path}[{names[0] if names else index}]")
    elif isinstance(value, dict):
        for key, inner in value.items():
            yield f"{path}.{key}" if inner is None else f"{path}.{key}: {_type_of(inner)}"
            if key in VERDICTS and isinstance(inner, int | str):
                yield f"{named_path}.{key} = {json.dumps(inner)}"
            if key not in OF_OTHER_FORMATS and (key not in MAPS or isinstance(inner, list)):
                yield from facts(inner, f"{path}.{key}", f"{named_path}.{key}")


def lost(stored, present):
    """Return the stored facts that no longer hold. A key that was null may have a value now."""
    return sorted(set(stored) - set(present) - {each.partition(":")[0] for each in present})


def _promised(command, found):
    """A seed may give another run in a later release, and so exercise other guarantees.

    A program that departs from a journal is wrong only if this release wrote the journal. `test_released_journals.py`
    has both exit codes.
    """
    if command.endswith("n.journal --main program.py:shop"):
        found = [fact for fact in found if not fact.startswith((".exit_code =", ".verdict ="))]
    return sorted({fact for fact in found if "--seed" not in command or "].verdict =" not in fact})


def _type_of(value):
    return "number" if type(value) in (int, float) else type(value).__name__


def _output(command, address):
    name, *words = [{"NODE": address, "PYTHON": sys.executable}.get(word, word) for word in shlex.split(command)]
    with contextlib.redirect_stdout(io.StringIO()) as output:
        main([name, "--json", *words])
    return json.loads(output.getvalue())


@contextlib.contextmanager
def _running_shop():
    with asyncio.Runner() as runner:
        cluster = LocalCluster(["-c", SHOP], nodes=1, directory="data")
        runner.run(cluster.start())
        try:
            runner.run(cluster.line())
            yield cluster.addresses[1]
        finally:
            runner.run(cluster.kill(1))
