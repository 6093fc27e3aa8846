"""The server of `vsync learn` serves only its own pages, to its own origin."""

import http.client
import json
import queue
import threading
import urllib.error
import urllib.request
import webbrowser

import pytest

from support.student import served_lessons
from vsync.learn.server import Server


@pytest.mark.sockets
def test_the_server_answers_its_own_pages_only():
    def status(path, body=None, **headers):
        connection = http.client.HTTPConnection(served.hosts[0])
        connection.request("POST" if body else "GET", path, body, headers)
        with connection.getresponse() as response:
            return response.status

    with served_lessons() as served:
        ask, play = served.root + "ask", json.dumps({"do": "play", "setting": {}, "protocol": "right", "moves": []})
        assert served.server_address[0] == "127.0.0.1"
        assert status(served.root) == status(ask, play) == 200
        assert status("/") == status(served.root, Host="other.example") == 403
        assert status(ask, play, Origin="http://other.example") == 403
        assert (status(served.root + "../server.py"), status(ask, "[")) == (404, 400)


@pytest.mark.sockets
def test_the_lessons_are_served_where_no_work_can_be_kept(vsync, tmp_path, monkeypatch):
    """That is so in a read-only home, and on a full disk."""
    (tmp_path / "file").touch()
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path / "file"))
    monkeypatch.setattr(Server, "serve_forever", lambda _: None)
    assert vsync("learn", "--no-browser") == 0
    assert "http://127.0.0.1:" in vsync.out
    assert "cannot keep your work" in " ".join(vsync.err.split())


@pytest.mark.sockets
def test_the_command_line_of_the_browser_has_an_address_that_works_once(vsync, monkeypatch):
    """Other users of the host can read it, and the secret address would let them run code."""
    opened, serve = queue.Queue(), Server.serve_forever
    client = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def browse(server):
        threading.Thread(target=serve, args=[server], daemon=True).start()
        address = opened.get(timeout=60)
        assert server.root not in address
        with client.open(address) as page:
            assert page.url == server.address
        with pytest.raises(urllib.error.HTTPError, match="403") as refusal:
            client.open(address)
        refusal.value.close()
        server.shutdown()

    monkeypatch.setattr(webbrowser, "open", opened.put)
    monkeypatch.setattr(Server, "serve_forever", browse)
    assert vsync("learn") == 0
