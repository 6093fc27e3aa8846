"""Serves the pages on this machine, where the installed Python plays the protocols.

The server runs a student's code. So it listens on loopback only, refuses other hosts and origins, and has all pages
under a secret path, which other users of the machine cannot guess.
"""

from __future__ import annotations

import contextlib
import json
import secrets
import subprocess
import sys
import threading
from collections.abc import Sequence
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer
from typing import Any, Final

import msgspec

from vsync.errors import EngineError, InputError
from vsync.learn.answers import answer
from vsync.learn.lesson import Lesson
from vsync.learn.pages import files_of
from vsync.learn.student_work import StudentWork

RUN_SECONDS = 45
"""The time for one run of a student's code. It needs milliseconds, so even a very busy computer is fast enough."""
GRADING_SECONDS: Final = 1800
REQUEST_BYTES_MAX: Final = 1 << 22
OLD_ADDRESS: Final = (
    "The address of the lessons changes whenever vsync learn starts. Open the whole address that it has printed last: "
    "your work is there. For a link to a run, add the part of the link from # on"
)
TYPES: Final = {"html": "text/html", "css": "text/css", "js": "text/javascript", "txt": "text/plain"}


def grade_in_subprocess(request: str) -> str:
    """Answer a grading request in a subprocess, which is killed if the code does not finish."""
    command = [sys.executable, "-P", "-m", "vsync.learn.answers", str(RUN_SECONDS)]
    try:
        done = subprocess.run(command, input=request.encode(), capture_output=True, timeout=GRADING_SECONDS)
        return json.dumps(json.loads(done.stdout.splitlines()[-1]))
    except subprocess.TimeoutExpired:
        sentence = f"Your code is too slow: its runs have not finished after {GRADING_SECONDS // 60} minutes."
    except (IndexError, ValueError):
        sentence = "Your code ended the Python process that ran it."
        if b"Timeout (" in done.stderr:  # the words of faulthandler
            sentence = f"Your code has spent {RUN_SECONDS} s on one run. Is there an endless loop?"
    return json.dumps({"verdict": "not judged", "sentence": sentence, "frame": None, "printed": ""})


def _check_with_tlc(request: str) -> str:
    """Answer {"do": "check", "rule": ..., "model": ..., "text": ..., "reach": [...]} as `model_checked` does."""
    from vsync.learn.counterexamples import with_playback
    from vsync.learn.model_checking import model_checked

    rule, model, text = (str(json.loads(request).get(key)) for key in ("rule", "model", "text"))
    try:
        reach = msgspec.convert(json.loads(request).get("reach", []), list[tuple[str, str]])
        return json.dumps(with_playback(model_checked(rule, model, text, reach=reach)))
    except (EngineError, InputError, msgspec.ValidationError) as error:
        return json.dumps({"error": f"{error}. The suggested changes work all the same: their results are recorded."})


class Server(ThreadingTCPServer):
    """Serves the lessons at its ``address``. Raises ``InputError`` if the port is not available."""

    daemon_threads = True
    request_queue_size = 32
    allow_reuse_address = sys.platform != "win32"

    def __init__(self, lessons: Sequence[Lesson], work: StudentWork, port: int = 0) -> None:
        self.work = work
        self.files = files_of(lessons, {"course": work.course})
        self.playing = threading.Lock()  # a mutant changes the classes of the machines
        self.root = f"/{secrets.token_urlsafe(12)}/"
        self.redirects: dict[str, str] = {}  # each is followed once
        try:
            super().__init__(("127.0.0.1", port), _Handler)
        except (OSError, OverflowError) as problem:
            raise InputError(f"cannot listen on port {port} ({problem}): leave out --port") from None
        self.hosts = [f"{host}:{self.server_address[1]}" for host in ("127.0.0.1", "localhost")]
        self.address = f"http://{self.hosts[0]}{self.root}"

    def single_use_address(self) -> str:
        """Return an address that leads to the pages once.

        It is for starting a browser, whose command line every user of the machine can read for as long as it runs.
        """
        path = f"/{secrets.token_urlsafe(12)}"
        self.redirects[path] = self.address
        return f"http://{self.hosts[0]}{path}"

    def keep(self, request: str) -> str:
        """Answer {"do": "keep", "changes": {...}} with all the `work`, once these changes are stored."""
        try:
            return json.dumps({"work": self.work.updated(json.loads(request)["changes"])})
        except InputError as error:
            return json.dumps({"error": str(error)})


class _Handler(BaseHTTPRequestHandler):
    server: Server
    timeout = 30

    def do_GET(self) -> None:
        if address := self.server.redirects.pop(self.path, None):
            self.send_response(HTTPStatus.SEE_OTHER)
            self.send_header("Location", address)
            self.end_headers()
        elif (name := self._requested_file()) in self.server.files:
            with self.server.playing:
                body = self.server.files[name]()
            self._send(body, TYPES[name.rpartition(".")[2]])
        elif name:
            self.send_error(HTTPStatus.NOT_FOUND)

    def do_POST(self) -> None:
        if not (name := self._requested_file()):
            return
        size = self.headers.get("Content-Length", "")
        try:
            if name != "ask" or not 0 < int(size) <= REQUEST_BYTES_MAX:
                raise ValueError(size)
            request = json.loads(self.rfile.read(int(size)))
            own = {"grade": grade_in_subprocess, "check": _check_with_tlc, "keep": self.server.keep}
            respond = own.get(request["do"], answer)
        except (ValueError, LookupError, TypeError, RecursionError):
            return self.send_error(HTTPStatus.BAD_REQUEST)
        with self.server.playing if respond is answer else contextlib.nullcontext():
            body = respond(json.dumps(request))
        self._send(body.encode(), "application/json")

    def log_message(self, *_: Any) -> None:
        pass

    def _requested_file(self) -> str:
        """The name of the file; or nothing, if the request has been refused."""
        host, root, path = self.headers.get("Host"), self.server.root, self.path.partition("?")[0]
        is_own = host in self.server.hosts and self.headers.get("Origin") in (None, f"http://{host}")
        if is_own and secrets.compare_digest(path[: len(root)].encode(), root.encode()):
            return path[len(root) :] or "index.html"
        self.send_error(HTTPStatus.FORBIDDEN, explain=OLD_ADDRESS)
        return ""

    def _send(self, body: bytes, kind: str) -> None:
        with contextlib.suppress(ConnectionError):  # the page was left
            self.send_response(HTTPStatus.OK)
            self.send_header("Content-Type", f"{kind}; charset=utf-8")
            self.send_header("Content-Length", str(len(body)))
            self.send_header("Content-Security-Policy", "frame-ancestors 'none'")
            self.end_headers()
            self.wfile.write(body)
