"""A client in a process that exits or forks."""

import json
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

PRELUDE = """
import asyncio, multiprocessing, sys, bursar
url, event = sys.argv[1], {"id": "e", "usage": {"tokens": 1}}
def in_child(work):
    child = multiprocessing.get_context("fork").Process(target=work)
    child.start()
    child.join()
    assert child.exitcode == 0
"""
SYNC = "bursar.Client(url, 't', ingest_timeout={}).record(event)"
ASYNC = "async def main(): bursar.AsyncClient(url, 't', ingest_timeout={}).record(event)\nasyncio.run(main())"


class Node(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        events = json.loads(self.rfile.read(int(self.headers["Content-Length"]))).get("events", [])
        self.server.ids.update(event["id"] for event in events)
        self.server.connections.append(self)
        body = json.dumps({"allowed": True, "accepted": len(events)}).encode()
        self.send_response(self.server.status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


@pytest.fixture
def node():
    with ThreadingHTTPServer(("127.0.0.1", 0), Node) as server:
        server.status, server.ids, server.connections = 200, set(), []
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        yield server
        server.shutdown()


def run(node, program):
    """Returns what the program has logged. It gets no proxy settings."""
    command = [sys.executable, "-B", "-c", PRELUDE + program, f"http://127.0.0.1:{node.server_port}"]
    env = {"PYTHONPATH": str(Path(__file__).parent.parent / "src")}
    done = subprocess.run(command, env=env, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stderr
    return done.stderr


@pytest.mark.parametrize("program", [SYNC, ASYNC, f"in_child(lambda: {SYNC})"], ids=["sync", "async", "worker"])
def test_an_exit_without_close_sends_the_events(node, program):
    run(node, program.format(60))
    assert node.ids == {"e"}


@pytest.mark.parametrize("program", [SYNC, ASYNC], ids=["sync", "async"])
def test_an_exit_during_an_outage_gives_up_and_says_so(node, program):
    node.status = 503
    assert "exiting with 1 events unsent" in run(node, program.format(0.05))


def test_a_child_shares_neither_connections_nor_locks_with_its_parent(node):
    program = """
client = bursar.Client(url, "t", timeout=60)
client.check()
with client._sender_lock, client._core.nodes._lock, client._core.backlog._lock:  # as if other threads had them
    in_child(lambda: (client.check(), client.record(event)))
"""
    run(node, program)
    assert node.connections[0] not in node.connections[1:]
    assert node.ids == {"e"}
