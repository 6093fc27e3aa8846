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
    """Serves as the main function of a child process that answers a single query with TLC's classes.

    It starts the JVM, and reads a query of the type `kind` from the file `QUESTION` in the working directory. It then
    writes the result of `answer` into the file `ANSWER`, and ends the process.
    """
    start_jvm(*sys.argv[1:])
    question = msgspec.json.decode(Path(QUESTION).read_bytes(), type=kind)
    Path(ANSWER).write_bytes(msgspec.json.encode(answer(question)))
    os._exit(0)  # TLC leaves threads that the JVM would wait for
