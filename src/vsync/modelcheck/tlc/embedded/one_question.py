"""The main function of a process that `vsync.modelcheck.tlc.asking` has started."""

import os
import sys
from collections.abc import Callable
from pathlib import Path
from typing import NoReturn, TypeVar

import msgspec

from vsync.modelcheck.tlc.embedded.start import start_jvm
from vsync.modelcheck.tlc.facts import ANSWER, QUESTION

Asked = TypeVar("Asked")


def answer_and_exit(kind: type[Asked], answer: Callable[[Asked], object]) -> NoReturn:
    """Starts the JVM, reads the file `QUESTION` of the working directory, and writes the answer into `ANSWER`."""
    start_jvm(*sys.argv[1:])
    question = msgspec.json.decode(Path(QUESTION).read_bytes(), type=kind)
    Path(ANSWER).write_bytes(msgspec.json.encode(answer(question)))
    os._exit(0)  # TLC leaves threads that the JVM would wait for
