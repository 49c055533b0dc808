"""Both clients on real sockets."""

import asyncio
import errno
import json
import shutil
import socket
import ssl
import subprocess
import threading
import time
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import httpx
import pytest

import bursar
from bursar._lane import MAX_UNCROWDED
from bursar._sockets import MAX_IDLE


def refusal(check):
    return {"allowed": False, "code": "budget_exhausted", "message": check.get("request_id")}


class Handler(BaseHTTPRequestHandler):
    """Refuses each check, and echoes its request_id as the message."""

    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.seen.append(self)
        if "checks" in request:  # a list never waits
            response = {"items": [None if c.get("request_id") == "hang" else refusal(c) for c in request["checks"]]}
        else:
            if request.get("request_id") == "hang":
                self.server.hanging.release()
                self.server.ended.wait()
            response = refusal(request)
        body = json.dumps(response).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Node(ThreadingHTTPServer):
    request_queue_size = 1024

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.seen = []
        self.hanging = threading.Semaphore(0)
        self.ended = threading.Event()

    def handle_error(self, *_):
        pass


@contextmanager
def serving(tls=None):
    with Node() as node:
        if tls:
            node.socket = tls.wrap_socket(node.socket, server_side=True)
        threading.Thread(target=node.serve_forever, args=[0.01]).start()
        try:
            yield node
        finally:
            node.ended.set()
            node.shutdown()


@pytest.fixture
def node():
    with serving() as node:
        yield node


@pytest.fixture(params=["sync", "async"])
def connect(request):
    """Returns a function that opens a client, and returns its check. The event loop runs only during a check."""

    def connect(url, **options):
        if request.param == "sync":
            return bursar.Client(url, "t", **options).check
        client = bursar.AsyncClient(url, "t", **options)
        return lambda **check: runner.run(client.check(**check))

    with asyncio.Runner() as runner:
        yield connect


@pytest.fixture
def tls_node(tmp_path):
    if not shutil.which("openssl"):
        pytest.skip("openssl is not installed")
    command = (
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out cert -subj /CN=test"
    )
    subprocess.run([*command.split(), "-addext", "subjectAltName=DNS:localhost"], cwd=tmp_path, check=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(tmp_path / "cert", tmp_path / "key")
    with serving(tls) as node:
        node.url, node.certificate = f"https://localhost:{node.server_port}", str(tmp_path / "cert")
        yield node


def test_a_connection_is_kept_and_one_that_the_node_has_closed_costs_no_try(node, connect):
    check = connect(node.url + "/prefix/", timeout=60)
    check()
    check()
    node.seen[0].connection.shutdown(socket.SHUT_RDWR)
    check()
    assert node.seen[0] is node.seen[1] is not node.seen[2]
    assert node.seen[2].path == "/prefix/v1/check"
    nonces = [int(seen.headers["Bursar-Request"], 16) for seen in node.seen]
    assert nonces[2] == nonces[1] + 1


def test_tls_verifies_the_certificate_and_the_name(tls_node, connect, monkeypatch):
    with pytest.raises(bursar.UnavailableError, match="CERTIFICATE_VERIFY_FAILED"):
        connect(tls_node.url, timeout=60)()
    monkeypatch.setenv("SSL_CERT_FILE", tls_node.certificate)
    with pytest.raises(bursar.UnavailableError, match="mismatch") as caught:
        connect(tls_node.url.replace("localhost", "127.0.0.1"), timeout=60)()
    assert not caught.value.outcome_unknown
    check = connect(tls_node.url, timeout=60)
    for text in "short", "long" * 500_000:
        assert check(request_id=text)["message"] == text
    assert tls_node.seen[0] is tls_node.seen[1]


@pytest.mark.parametrize("variable", ["HTTP_PROXY", "all_proxy"])
@pytest.mark.parametrize(("no_proxy", "proxied"), [("", True), ("other", True), ("a, 127.0.0.1", False), ("*", False)])
def test_the_environments_proxy_is_used(node, connect, monkeypatch, variable, no_proxy, proxied):
    with serving() as proxy:
        monkeypatch.setenv(variable, proxy.url)
        monkeypatch.setenv("NO_PROXY", no_proxy)
        connect(node.url, timeout=60)()
    assert [seen.path for seen in proxy.seen] == [node.url + "/v1/check"] * proxied
    assert len(node.seen) == (not proxied)


def test_a_late_response_goes_to_no_other_caller(node, connect):
    check = connect(node.url, timeout=0.5, fail_open=True)
    assert check(request_id="hang")["degraded"]
    node.ended.set()
    assert check(request_id="next")["message"] == "next"


def test_a_cancelled_check_leaves_no_response_for_the_next(node):
    async def main():
        async with bursar.AsyncClient(node.url, "t", timeout=60, on_decision=reports.append) as client:
            task = asyncio.create_task(client.check(request_id="hang"))
            await asyncio.to_thread(node.hanging.acquire)
            task.cancel()
            await asyncio.wait([task])
            node.ended.set()
            return await client.check(request_id="next")

    reports = []
    assert asyncio.run(main())["message"] == "next"
    assert isinstance(reports[0].error, asyncio.CancelledError)


@pytest.mark.parametrize("own_http", [False, True])
def test_a_burst_takes_turns_and_each_caller_gets_its_own_decision(node, own_http):
    async def main():
        async with httpx.AsyncClient() as http:
            client = bursar.AsyncClient(node.url, "t", http=http if own_http else None, timeout=60, fail_open=True)
            return await asyncio.gather(*(client.check(request_id=name) for name in names))

    names = [str(i) for i in range(150 if own_http else 1000)]
    assert [decision.get("message") for decision in asyncio.run(main())] == names
    assert own_http or len(set(node.seen)) <= MAX_IDLE + MAX_UNCROWDED


def test_requests_that_hang_hold_up_no_check_that_the_node_would_answer(node):
    async def main():
        client = bursar.AsyncClient(node.url, "t", timeout=4)
        hanging = [asyncio.create_task(client.check(request_id="hang")) for _ in range(3 * MAX_IDLE)]
        await asyncio.sleep(0)
        await client.check()
        assert not any(task.done() for task in hanging)

    asyncio.run(main())


def test_cancelled_callers_give_their_turns_back(node):
    async def main():
        client = bursar.AsyncClient(node.url, "t", timeout=600)
        tasks = [asyncio.create_task(client.ingest([{"id": "e"}])) for _ in range(3 * MAX_IDLE)]
        await asyncio.sleep(0)
        for batch in tasks[:MAX_IDLE], tasks[MAX_IDLE:]:  # the second has just been given the turns of the first
            for task in batch:
                task.cancel()
            await asyncio.sleep(0)
        await asyncio.wait(tasks)
        return [turns._free_turns for turns in client._connections.state().turns.values()]

    assert asyncio.run(main()) == [MAX_IDLE]


def test_a_stall_fails_open_for_the_whole_backlog(node):
    async def main():
        client = bursar.AsyncClient(node.url, "t", timeout=0.3, fail_open=True)
        return await asyncio.gather(*(client.check(request_id="hang") for _ in range(3 * MAX_IDLE)))

    assert all(decision["degraded"] for decision in asyncio.run(main()))


def test_an_event_loop_that_is_blocked_in_every_turn_does_not_fail_open(tls_node, monkeypatch):
    async def block():
        while True:
            time.sleep(0.06)  # noqa: ASYNC251
            await asyncio.sleep(0)

    async def main():
        blocker = asyncio.create_task(block())
        decision = await bursar.AsyncClient(tls_node.url, "t", timeout=0.05, fail_open=True).check()
        blocker.cancel()
        return decision

    monkeypatch.setenv("SSL_CERT_FILE", tls_node.certificate)
    assert asyncio.run(main())["code"] == "budget_exhausted"


def test_a_starved_thread_does_not_fail_open(node, monkeypatch):
    def starve(*_):
        time.sleep(1.1)
        return connect(*_)

    connect = socket.create_connection
    monkeypatch.setattr(socket, "create_connection", starve)
    assert bursar.Client(node.url, "t", timeout=1, fail_open=True).check()["code"] == "budget_exhausted"


def test_a_process_that_can_open_no_file_does_not_blame_a_node_that_answers(node, monkeypatch):
    def refuse(*_):
        raise OSError(errno.EMFILE, "Too many open files")

    client = bursar.Client(node.url, "t", timeout=600, fail_open=True)
    client.close()
    client.check()
    monkeypatch.setattr(socket, "create_connection", refuse)
    with pytest.raises(OSError, match="open files"):
        client.check()


def wait_for_idle_connection(client, runner):
    """Lets the client's late connection catch up."""
    is_sync = isinstance(client, bursar.Client)

    async def wait():
        idle = client._connections._idle if is_sync else client._connections.state().idle
        async with asyncio.timeout(60):
            while not any(pool._connections for pool in idle.values()):  # noqa: ASYNC110
                await asyncio.sleep(0.01)

    runner.run(wait())


@pytest.mark.parametrize("kind", [bursar.Client, bursar.AsyncClient])
@pytest.mark.parametrize("late", ["handshake", "response"])
def test_a_connection_that_is_too_late_for_its_try_is_kept(tls_node, monkeypatch, kind, late):
    def check(**request):
        decision = client.check(**request)
        return runner.run(decision) if kind is bursar.AsyncClient else decision

    def accept_late():
        tls_node.ended.wait()
        accepted.append(accept())
        return accepted[-1]

    accept, accepted = tls_node.get_request, []
    if late == "handshake":
        tls_node.get_request = accept_late
    monkeypatch.setenv("SSL_CERT_FILE", tls_node.certificate)
    client = kind(tls_node.url, "t", timeout=0.3, fail_open=True)
    client._core.nodes._max_tries = 1
    with asyncio.Runner() as runner:
        assert check(request_id="hang")["degraded"]
        tls_node.ended.set()
        wait_for_idle_connection(client, runner)
        client._core.timeout = 60
        runner.run(asyncio.sleep(0.05))  # the session tickets of TLS arrive, and must not look like a closed socket
        assert check(request_id="next")["message"] == "next"
    assert len(accepted or set(tls_node.seen)) == 1


def test_one_dead_connection_takes_its_idle_siblings_along(node):
    async def main():
        client = bursar.AsyncClient(node.url, "t", timeout=60)
        await asyncio.gather(*(client.check() for _ in range(MAX_UNCROWDED)))
        dead = list(node.seen)
        for handler in dead:
            handler.send_response = lambda _: 1 / 0
        await client.check()
        return [handler in dead for handler in node.seen[len(dead) :]]

    assert asyncio.run(main()) == [True, False]
