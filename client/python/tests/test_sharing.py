"""Concurrent callers share a request. Each test runs with threads and with tasks, on real sockets."""

import asyncio
import json
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

import pytest

import bursar
from bursar import _lane, _sharing

Reply = tuple[int, dict[str, Any]]
CALLERS = 100


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1
    server: "Node"

    def do_POST(self) -> None:
        text = self.rfile.read(int(self.headers["Content-Length"]))
        status, response = self.server.respond(self.path, text, self.headers["Bursar-Check"])
        body = json.dumps(response).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json" if status < 300 else "application/problem+json")
        self.send_header("Bursar-Request", self.headers["Bursar-Request"])
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


class Node(ThreadingHTTPServer):
    """A node with one limit. A check's request_id says how it behaves, and comes back as the message.

    A check named "waits" is undecided in a list, and alone it waits for leader_is_back. One named "bad" is malformed.
    """

    request_queue_size = 1024

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.lock = threading.Lock()
        self.requests: list[tuple[str, bytes]] = []
        self.remaining = 10**9
        self.decided: Counter[str] = Counter()
        self.reserved: dict[str, str] = {}  # the id of each check, by its reservation
        self.leader_is_back = threading.Event()
        self.waiting = threading.Semaphore(0)
        self.before_list: Callable[[], Reply | None] = lambda: None
        self.after_list: Callable[[], object] = lambda: None

    def handle_error(self, *_: object) -> None:
        pass

    def lists(self, path: str = "/v1/checks") -> list[dict[str, Any]]:
        return [json.loads(text) for requested, text in self.requests if requested == path]

    def respond(self, path: str, text: bytes, check_id: str | None) -> Reply:
        self.requests.append((path, text))
        body = json.loads(text or "{}")
        if b'"bad"' in text:
            return 400, {"code": "invalid_request"}
        if path == "/v1/check":
            if body.get("request_id") == "waits":
                self.waiting.release()
                self.leader_is_back.wait()
            return 200, self.decide(body, check_id)
        if path == "/v1/checks":
            return self.before_list() or self.decide_list(body)
        if path == "/v1/ingest":
            return self.ingest(body["events"])
        released = path.split("/")[3]
        with self.lock:
            self.reserved = {name: check for name, check in self.reserved.items() if released not in (name, check)}
        return 200, {"released": {}}

    def decide_list(self, body: dict[str, Any]) -> Reply:
        assert body["independent"]
        pairs = zip(body["checks"], body["ids"], strict=True)
        items = [None if check.get("request_id") == "waits" else self.decide(check, name) for check, name in pairs]
        self.after_list()
        return 200, {"items": items}

    def decide(self, check: dict[str, Any], check_id: str | None) -> dict[str, Any]:
        with self.lock:
            self.remaining -= 1
            self.decided[check.get("request_id", "")[:8]] += 1
            decision = {"allowed": self.remaining >= 0, "code": "ok", "message": check.get("request_id")}
            if decision["allowed"] and check_id:
                decision["reservation"] = f"rsv_{self.remaining % 2:04x}{self.remaining}"
                self.reserved[decision["reservation"]] = check_id
        return decision

    def ingest(self, events: list[dict[str, Any]]) -> Reply:
        rejected = []
        for index, event in enumerate(events):
            if "typo" in event["usage"]:
                rejected.append({"index": index, "id": event["id"], "code": "capability_unknown", "detail": ""})
            else:
                with self.lock:
                    del self.reserved[event["reservation"]]
        return 200, {"accepted": len(events) - len(rejected), "rejected": rejected}


@pytest.fixture
def node() -> Iterator[Node]:
    with Node() as node:
        threading.Thread(target=node.serve_forever, args=[0.01]).start()
        yield node
        node.leader_is_back.set()
        node.shutdown()


class Callers:
    """A client of either kind, whose work runs in a thread or a task for each caller."""

    def __init__(self, kind: Any, node: Node, runner: asyncio.Runner) -> None:
        self.client = kind(node.url, "t", timeout=120, fail_open=True)
        self.is_async = kind is bursar.AsyncClient
        self.runner = runner
        self.pool = ThreadPoolExecutor(256)

    async def one(self, work: Callable[[Any], Any], argument: Any) -> Any:
        if self.is_async:
            return await work(argument)
        return await asyncio.get_running_loop().run_in_executor(self.pool, work, argument)

    def each(self, work: Callable[[Any], Any], arguments: list[Any]) -> list[Any]:
        async def gather() -> list[Any]:
            return await asyncio.gather(*(self.one(work, argument) for argument in arguments), return_exceptions=True)

        return self.runner.run(gather())

    def check(self, name: str) -> Any:
        return self.client.check(request_id=name)

    def reserve(self, name: str) -> Any:
        return self.client.reserve(request_id=name)


@pytest.fixture(params=[bursar.Client, bursar.AsyncClient])
def callers(request: pytest.FixtureRequest, node: Node) -> Iterator[Callers]:
    with asyncio.Runner() as runner:
        made = Callers(request.param, node, runner)
        yield made
        node.leader_is_back.set()
        made.each(lambda _: made.client.close(), [None])
        made.pool.shutdown()


@pytest.fixture
def full_lists(monkeypatch: pytest.MonkeyPatch) -> None:
    """Makes every lane crowded and its timer slow, so that CALLERS callers make one list on any machine."""
    monkeypatch.setattr(_lane, "MAX_UNCROWDED", 0)
    monkeypatch.setattr(_lane, "MAX_GATHER_SECONDS", 60)


def names(count: int = CALLERS) -> list[str]:
    return [str(i) for i in range(count)]


def test_a_lone_caller_sends_its_own_requests_and_never_gathers(
    node: Node, callers: Callers, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(_lane, "Gathering", None)
    for _ in range(10):
        assert callers.each(callers.check, ["a"])[0].allowed
    [reservation] = callers.each(callers.reserve, ["a"])
    assert callers.each(lambda usage: reservation.settle(usage), [{"tokens": 1}]) == [None]
    assert node.requests[:10] == [("/v1/check", b'{"request_id":"a"}')] * 10
    assert [path for path, _ in node.requests[10:]] == ["/v1/check", "/v1/ingest"]


def test_a_burst_of_1000_checks_takes_under_100_requests(node: Node) -> None:
    async def main() -> list[bursar.Decision]:
        async with bursar.AsyncClient(node.url, "t", timeout=120) as client:
            return await asyncio.gather(*(client.check(request_id=name) for name in names(1000)))

    assert [decision["message"] for decision in asyncio.run(main())] == names(1000)
    assert len(node.requests) < 100
    assert max(len(body["checks"]) for body in node.lists()) == _sharing.MAX_ITEMS


@pytest.mark.parametrize("verb", ["check", "reserve"])
def test_a_limit_of_1000_admits_exactly_1000(node: Node, callers: Callers, verb: str) -> None:
    node.remaining = 1000
    got = callers.each(getattr(callers, verb), names(1200))
    admitted = [one for one in got if one and not isinstance(one, bursar.DeniedError)]
    assert len(admitted) == 1000
    assert node.decided == Counter(names(1200))
    if verb == "reserve":
        assert {reservation.id for reservation in admitted} == node.reserved.keys()


def test_checks_that_wait_for_the_leader_delay_no_others(node: Node, callers: Callers) -> None:
    async def main() -> None:
        stalled = [asyncio.create_task(callers.one(callers.check, "waits")) for _ in range(120)]
        for _ in range(100):
            assert await asyncio.to_thread(node.waiting.acquire, timeout=60)
        others = await asyncio.gather(*(callers.one(callers.check, name) for name in names(50)))
        assert [decision["message"] for decision in others] == names(50)
        assert not any(task.done() for task in stalled)
        node.leader_is_back.set()
        assert all(await asyncio.gather(*stalled))

    callers.runner.run(main())
    assert node.decided["waits"] == 120  # so a rate limit counts a skipped check once


@pytest.mark.usefixtures("full_lists")
def test_a_cancelled_caller_leaves_the_others_their_reservations(node: Node) -> None:
    async def main() -> None:
        async def reserve() -> bursar.AsyncReservation:
            return await client.reserve()

        client = bursar.AsyncClient(node.url, "t", timeout=120)
        first, *others = (asyncio.create_task(reserve()) for _ in range(CALLERS))
        await asyncio.to_thread(arrived.wait)
        first.cancel()
        await asyncio.wait([first])
        cancelled.set()
        kept = await asyncio.gather(*others)
        await client._connections.state().wait()
        assert {reservation._hold.id for reservation in kept} == node.reserved.keys()
        await client.close()

    arrived, cancelled = threading.Event(), threading.Event()
    node.after_list = lambda: (arrived.set(), cancelled.wait())
    asyncio.run(main())


@pytest.mark.usefixtures("full_lists")
def test_a_caller_that_leaves_early_is_dropped_from_the_list(node: Node) -> None:
    async def main() -> None:
        client = bursar.AsyncClient(node.url, "t", timeout=120)
        gone = asyncio.create_task(client.check(request_id="gone"))
        await asyncio.sleep(0)
        gone.cancel()
        await asyncio.gather(*(client.check(request_id=name) for name in names(CALLERS - 1)))

    asyncio.run(main())
    assert node.decided == Counter(names(CALLERS - 1))


@pytest.mark.usefixtures("full_lists")
def test_after_a_lost_response_each_caller_releases_its_own_check(node: Node, callers: Callers) -> None:
    node.after_list = lambda: 1 / 0
    reservations = callers.each(callers.reserve, names())
    [lost] = node.lists()
    assert len(set(lost["ids"])) == CALLERS
    assert {reservation._hold.id for reservation in reservations} == node.reserved.keys()
    assert not set(lost["ids"]) & set(node.reserved.values())


@pytest.mark.usefixtures("full_lists")
@pytest.mark.parametrize(
    "reply",
    [
        (400, {"code": "invalid_request"}),
        (401, {"code": "unauthorized"}),
        (403, {}),
        (503, {"code": "unavailable"}),
        (502, {}),
        (200, {"items": []}),
        (200, {"items": 5}),
        (200, {}),
    ],
)
def test_all_callers_of_a_failed_list_go_on_alone_and_none_fails_open(
    node: Node, callers: Callers, reply: Reply
) -> None:
    node.before_list = lambda: reply
    assert [decision.get("message") for decision in callers.each(callers.check, names())] == names()
    assert len(node.requests) == 1 + CALLERS


@pytest.mark.usefixtures("full_lists")
def test_an_older_node_gets_no_further_lists(node: Node, callers: Callers) -> None:
    node.before_list = lambda: (400, {"code": "invalid_request", "errors": [{"field": "independent", "message": ""}]})
    for _ in range(2):
        assert [decision["message"] for decision in callers.each(callers.check, names())] == names()
    assert len(node.lists()) == 1


@pytest.mark.usefixtures("full_lists")
def test_a_bad_check_fails_only_its_caller(callers: Callers) -> None:
    bad, *others = callers.each(callers.check, ["bad", *names(CALLERS - 1)])
    assert isinstance(bad, bursar.InvalidRequestError)
    assert [decision["message"] for decision in others] == names(CALLERS - 1)


@pytest.mark.usefixtures("full_lists")
@pytest.mark.parametrize("metric", ["typo", "bad"], ids=["rejected", "refused with its list"])
def test_settlements_share_by_origin_and_a_bad_one_fails_alone(node: Node, callers: Callers, metric: str) -> None:
    reservations = callers.each(callers.reserve, names()) + callers.each(callers.reserve, names())
    wrong = reservations[7]
    got = callers.each(lambda one: one.settle({metric if one is wrong else "tokens": 1}), reservations)
    assert got.pop(7).charged
    assert got == [None] * (2 * CALLERS - 1)
    assert node.reserved == {}
    shared = [body["events"] for body in node.lists("/v1/ingest") if len(body["events"]) > 1]
    assert sorted(sorted({event["reservation"][:8] for event in events}) for events in shared) == [
        ["rsv_0000"],
        ["rsv_0001"],
    ]


def test_a_list_stays_within_its_bytes(node: Node, callers: Callers, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_lane, "MAX_UNCROWDED", 0)
    long_names = [name.ljust(10_000) for name in names(50)] + ["x" * 100_000]
    assert [decision["message"] for decision in callers.each(callers.check, long_names)] == long_names
    assert all(len(text) <= _sharing.MAX_BYTES for path, text in node.requests if path == "/v1/checks")
