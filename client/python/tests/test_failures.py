"""A client that fails open, meets a firewall, or gets an acknowledgement from one node alone."""

import asyncio
import json
import pickle
import threading
from collections.abc import Callable
from typing import Any

import httpx
import pytest
from test_client import CALL, ENDPOINTS, Cluster, Seen, lose, problem

import bursar
from bursar import _offers


@pytest.mark.parametrize("allowed", [False, True])
def test_a_refusal_is_false_and_stays_a_dict(allowed: bool) -> None:
    fields = {"allowed": allowed, "code": "any"}
    decision = Cluster(lambda _: httpx.Response(200, json=fields)).client().check(**CALL)
    for copy in decision, pickle.loads(pickle.dumps(decision)):
        assert bool(copy) is copy.allowed is allowed
    assert isinstance(decision, dict)
    assert decision == json.loads(json.dumps(decision)) == fields


@pytest.mark.parametrize(
    ("kind", "other"),
    [
        (bursar.Client, httpx.AsyncClient),
        (bursar.Admin, httpx.AsyncClient),
        (bursar.AsyncClient, httpx.Client),
        (bursar.AsyncAdmin, httpx.Client),
    ],
)
def test_an_http_client_of_another_type_is_refused(kind: Any, other: Any) -> None:
    with pytest.raises(TypeError, match=f"^http must be an httpx.*, and its type is httpx.{other.__name__}"):
        kind(ENDPOINTS, "t", http=other(verify=False))


def test_failing_open_is_logged_when_it_begins_and_when_it_ends(caplog: pytest.LogCaptureFixture) -> None:
    def respond(_: Seen) -> None:
        if is_down:
            raise httpx.ConnectError("bad certificate")

    client = Cluster(respond).client(fail_open=True)
    for is_down in True, True, True, False, False, True, False:
        assert client.check(**CALL).get("degraded", False) is is_down
    began, ended, began_again, ended_again = caplog.messages
    for message in began, began_again:
        assert message.startswith("Bursar is unavailable, so calls are allowed without a check: ")
        assert "bad certificate" in message
    assert ended == "Bursar is available again, so calls are checked. Calls allowed without a check: 3"
    assert ended_again.endswith(": 1")


class Firewall:
    """Refuses a request of more than three events, or with an event whose id is in banned."""

    def __init__(self, *banned: str) -> None:
        self.banned = set(banned)
        self.passed: list[str] = []
        self.has_passed = threading.Condition()
        self.cluster = Cluster(self.respond)

    def respond(self, seen: Seen) -> httpx.Response | None:
        ids = [event["id"] for event in seen.body["events"]]
        if len(ids) > 3 or self.banned.intersection(ids):
            return httpx.Response(403, text="<html>")
        with self.has_passed:
            self.passed += ids
            self.has_passed.notify_all()
        return None

    def wait_for(self, event_id: str) -> None:
        with self.has_passed:
            assert self.has_passed.wait_for(lambda: event_id in self.passed, 60)


def test_a_blocked_event_stays_queued_and_later_events_pass_it(caplog: pytest.LogCaptureFixture) -> None:
    firewall = Firewall("b", "e")
    with firewall.cluster.client(on_rejected=pytest.fail) as client:
        for names in "abcdefg", "h":
            for name in names:
                client.record({**CALL, "id": name})
            firewall.wait_for(names[-1])
        with pytest.raises(bursar.UnsentError) as caught:
            client.flush(0.2)
        assert {event["id"] for event in caught.value.events} >= {"b", "e"}
        assert firewall.passed == list("acdfgh")
        firewall.banned.clear()
    assert sorted(firewall.passed) == list("abcdefgh")
    assert "got a 403 that is not from Bursar" in caplog.text


def test_close_returns_a_blocked_event_without_waiting() -> None:
    client = Firewall("a").cluster.client()
    for name in "ab":
        client.record({**CALL, "id": name})
    with pytest.raises(bursar.UnsentError) as caught:
        client.close(10**6)
    assert [event["id"] for event in caught.value.events] == ["a"]


def test_ingest_halves_a_blocked_batch_and_raises_for_a_blocked_event() -> None:
    client = Firewall("z").cluster.client()
    assert client.ingest([{**CALL, "id": name} for name in "abcdefg"])["accepted"] == 7
    with pytest.raises(bursar.ProblemError, match="http_403"):
        client.ingest([{**CALL, "id": "z"}])


def from_one_node(seen: Seen) -> httpx.Response | None:
    if seen.verb != "ingest":
        return None
    return httpx.Response(202, json={"accepted": len(seen.body["events"]), "durability": "node"})


WAYS: dict[str, Callable[[Any], Any]] = {
    "ingest": lambda client: client.ingest([{**CALL, "id": "a"}]),
    "record": lambda client: client.record(CALL),
    "settle": lambda client: client.reserve(**CALL).settle({"tokens": 1}),
}


@pytest.mark.parametrize("second", [from_one_node, lose, lambda _: problem(503, "unavailable")])
@pytest.mark.parametrize("way", WAYS)
def test_an_event_that_one_node_has_is_offered_once_to_another(
    way: str, second: Callable[[Seen], Any], caplog: pytest.LogCaptureFixture
) -> None:
    cluster = Cluster(lambda seen: second(seen) if len(cluster.events()) > 1 else from_one_node(seen))
    with cluster.client() as client:
        WAYS[way](client)
    first, offer = (seen for seen in cluster.seen if seen.verb == "ingest")
    assert first.body == offer.body
    assert first.port != offer.port
    assert caplog.text == ""


def test_an_event_loop_that_ends_makes_its_offers() -> None:
    cluster = Cluster(from_one_node)
    asyncio.run(cluster.async_client().ingest([{**CALL, "id": "a"}]))
    assert len({seen.port for seen in cluster.seen}) == len(cluster.seen) == 2


def test_offers_that_hang_hold_up_no_event_and_fill_no_queue(monkeypatch: pytest.MonkeyPatch) -> None:
    def respond(seen: Seen) -> httpx.Response | None:
        if threading.current_thread().name == "bursar-offers":
            assert go_on.wait(60)
        return from_one_node(seen)

    monkeypatch.setattr(_offers, "MAX_QUEUED_BYTES", 500)
    go_on = threading.Event()
    with Cluster(respond).client(max_events=1) as client:
        for i in range(100):
            client.ingest([{**CALL, "id": str(i)}])
        client.record(CALL)
        assert client._core.offers._bytes <= 500
        go_on.set()


def test_a_refused_growth_is_false() -> None:
    refusal = httpx.Response(200, json={"allowed": False, "code": "budget_exhausted"})
    cluster = Cluster(lambda seen: refusal if seen.verb == "extend" else None)
    with cluster.client().reserve(**CALL) as reservation, pytest.raises(bursar.DeniedError) as caught:
        reservation.grow({"tokens": 1})
    assert bool(caught.value.decision) is caught.value.decision.allowed is False


@pytest.mark.parametrize(("count", "ports"), [(1, [1, 1]), (2, [1, 2]), (3, [1, 2, 3])])
def test_an_offer_tries_each_other_node_and_waits_for_no_majority(count: int, ports: list[int]) -> None:
    urls: list[httpx.URL] = []

    def respond(request: httpx.Request) -> httpx.Response:
        urls.append(request.url)
        if len(urls) > 1:
            raise httpx.ConnectError("refused")
        return httpx.Response(202, json={"accepted": 1, "durability": "node"})

    endpoints = [f"http://127.0.0.1:{port}" for port in range(1, count + 1)]
    with bursar.Client(endpoints, "bt_secret", http=httpx.Client(transport=httpx.MockTransport(respond))) as client:
        client.ingest([{**CALL, "id": "a"}])
    assert sorted(url.port for url in urls) == ports
    assert {url.query for url in urls[1:]} == {b"ack=node"}


def test_the_later_events_of_an_ingest_pass_a_blocked_one() -> None:
    firewall = Firewall("b")
    with pytest.raises(bursar.ProblemError, match="http_403"):
        firewall.cluster.client().ingest([{**CALL, "id": name} for name in "abcdefg"])
    assert firewall.passed == list("acdefg")
