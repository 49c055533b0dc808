"""What the scenarios in cmd/bursar/e2e/clients cannot stage with a real cluster."""

import asyncio
import json
import pickle
from contextlib import suppress
from typing import NamedTuple

import httpx
import pytest

import bursar

CALL = {"key": "bk_secret", "usage": {"tokens": 10}}
ENDPOINTS = ["http://127.0.0.1:1", "http://127.0.0.1:2"]


class Seen(NamedTuple):
    port: int
    verb: str
    body: dict


class Cluster:
    """Grants everything, unless fault returns a response or raises."""

    def __init__(self, fault=lambda seen: None):
        self.fault = fault
        self.seen = []

    def respond(self, request):
        seen = Seen(request.url.port, request.url.path.rsplit("/")[-1], json.loads(request.content or "{}"))
        self.seen.append(seen)
        good = {
            "check": {"allowed": True, "code": "ok", "reservation": "rsv_1"},
            "extend": {"allowed": True, "expires_at": ""},
            "release": {"released": {}},
            "ingest": {"accepted": len(seen.body.get("events", [])), "duplicates": 0, "rejected": []},
        }
        return self.fault(seen) or httpx.Response(200, json=good[seen.verb])

    def client(self, **options):
        http = httpx.Client(transport=httpx.MockTransport(self.respond))
        return bursar.Client(ENDPOINTS, "bt_secret", http=http, timeout=60, **options)

    def verbs(self):
        return [seen.verb for seen in self.seen]

    def events(self):
        return [event for seen in self.seen for event in seen.body.get("events", [])]


def lose(_=None):
    raise httpx.ReadError("connection reset")


def problem(status, code, **headers):
    return httpx.Response(status, json={"code": code}, headers={"Content-Type": "application/problem+json", **headers})


def test_a_reservation_whose_response_is_lost_is_voided_and_retried_under_another_id():
    cluster = Cluster(lambda _: lose() if len(cluster.seen) == 1 else None)
    with cluster.client() as client, client.reserve(**CALL, charge_on_expiry=True) as reservation:
        reservation.report({"tokens": 7})
    first, second = (seen.body["on_expiry"]["event_id"] for seen in cluster.seen if seen.verb == "check")
    assert {e["id"]: e["usage"] for e in cluster.events()} == {first: {"requests": 0}, second: {"tokens": 7}}


def test_only_one_lost_reservation_is_retried():
    cluster = Cluster(lose)
    with pytest.raises(bursar.UnavailableError) as caught:
        cluster.client().reserve(**CALL)
    assert caught.value.outcome_unknown
    assert len(cluster.seen) == 2


def test_a_reservation_may_last_48_hours():
    cluster = Cluster()
    cluster.client().reserve(**CALL, ttl=48 * 3600)
    assert cluster.seen[0].body["reserve_ttl_ms"] == 172_800_000
    with pytest.raises(ValueError, match=r"^ttl"):
        cluster.client().reserve(**CALL, ttl=48 * 3600 + 1)


def test_a_settlement_finds_room_in_a_full_recorder():
    def ingest(seen):
        if down and seen.verb == "ingest":
            return problem(503, "unavailable")
        charged.extend(event["usage"]["tokens"] for event in seen.body.get("events", []))

    cluster, down, charged = Cluster(ingest), True, []
    with cluster.client(max_events=1) as client:
        client.record(CALL)
        client.reserve(**CALL).settle({"tokens": 7})
        with pytest.raises(bursar.RecorderFullError):
            client.reserve(**CALL).settle({"tokens": 8})
        down = False
    assert charged == [10, 7]


def test_a_batch_that_is_too_large_for_a_proxy_is_halved():
    cluster = Cluster(lambda seen: httpx.Response(413, text="<html>") if len(seen.body["events"]) > 1 else None)
    with cluster.client() as client:
        ids = [client.record(CALL) for _ in range(3)]
    assert [seen.body["events"][0]["id"] for seen in cluster.seen if len(seen.body["events"]) == 1] == ids


def test_errors_survive_pickling():
    for error in (bursar.DeniedError({"code": "rate_limited"}), bursar.UnavailableError(3, True, "no leader")):
        copy = pickle.loads(pickle.dumps(error))
        assert (type(copy), str(copy), vars(copy)) == (type(error), str(error), vars(error))


@pytest.mark.parametrize("charge_on_expiry", [False, True])
@pytest.mark.parametrize("fault", [lose, lambda: problem(503, "unavailable")])
def test_a_release_that_is_not_confirmed_goes_to_the_recorder(fault, charge_on_expiry):
    cluster = Cluster(lambda seen: fault() if seen.verb == "release" else None)
    with cluster.client() as client, client.reserve(**CALL, charge_on_expiry=charge_on_expiry) as reservation:
        pass
    void = {"key": CALL["key"], "id": reservation.event_id, "usage": {"requests": 0}, "reservation": "rsv_1"}
    assert cluster.events() == [void]


def test_a_rejected_settlement_raises_once_and_releases():
    cluster = Cluster(lambda seen: problem(400, "invalid_request") if seen.verb == "ingest" else None)
    with cluster.client().reserve(**CALL) as reservation, pytest.raises(bursar.RejectedError):
        reservation.settle({"tokens": 1})
    assert cluster.verbs() == ["check", "ingest", "release"]


def test_an_interrupted_settlement_goes_to_the_recorder():
    def interrupt(_):
        if len(cluster.seen) == 2:
            raise KeyboardInterrupt

    cluster = Cluster(interrupt)
    with pytest.raises(KeyboardInterrupt), cluster.client() as client, client.reserve(**CALL) as reservation:
        reservation.settle({"tokens": 1})
    assert cluster.verbs() == ["check", "ingest", "ingest"]
    assert cluster.seen[1].body == cluster.seen[2].body


def test_the_event_follows_the_model_that_the_reservation_grew_as():
    cluster = Cluster()
    with cluster.client().reserve(**CALL, model="a", region="us") as reservation:
        reservation.grow({}, priced_as={"model": "b"})
        reservation.report({"tokens": 1})
    [event] = cluster.events()
    assert (event["model"], event.get("region")) == ("b", None)


@pytest.mark.parametrize(
    ("during", "reports", "verbs"),
    [
        ("check", False, ["check", "release"]),
        ("call", False, ["check", "release"]),
        ("call", True, ["check", "ingest"]),
        ("release", False, ["check", "release"]),
        ("ingest", True, ["check", "ingest"]),
    ],
)
def test_a_cancelled_task_still_settles_or_releases(during, reports, verbs):
    cluster = Cluster()

    async def main():
        reached, go_on = asyncio.Event(), asyncio.Event()

        async def pause(where):
            if where == during:
                reached.set()
                await go_on.wait()

        async def respond(request):
            await pause(request.url.path.rsplit("/")[-1])
            return cluster.respond(request)

        async def call():
            async with client.reserve(**CALL) as reservation:
                if reports:
                    reservation.report({"tokens": 3})
                await pause("call")

        http = httpx.AsyncClient(transport=httpx.MockTransport(respond))
        async with bursar.AsyncClient(ENDPOINTS, "bt_secret", http=http, timeout=60) as client:
            task = asyncio.create_task(call())
            await reached.wait()
            for _ in range(10):  # again and again, as the cancel scopes of web frameworks do
                task.cancel()
                await asyncio.sleep(0)
            assert task.cancelled()
            go_on.set()

    asyncio.run(main())
    assert cluster.verbs() == verbs


def test_a_node_that_hangs_is_left_for_another():
    cluster = Cluster()

    async def respond(request):
        response = cluster.respond(request)
        if len(cluster.seen) == 1:
            await asyncio.Event().wait()
        return response

    async def main():
        http = httpx.AsyncClient(transport=httpx.MockTransport(respond))
        async with bursar.AsyncClient(ENDPOINTS, "bt_secret", http=http, ingest_timeout=0.1) as client:
            client.record(CALL)

    asyncio.run(main())
    assert cluster.seen[0].body == cluster.seen[1].body


def test_an_overloaded_node_gets_no_calls_for_as_long_as_it_asks():
    cluster = Cluster(lambda _: problem(429, "overloaded", **{"Retry-After": "30"}) if len(cluster.seen) == 1 else None)
    client = cluster.client()
    for _ in range(20):
        client.check(**CALL)
    assert [seen.port for seen in cluster.seen].count(cluster.seen[0].port) == 1


def test_retries_add_at_most_a_fifth_to_a_cluster_that_is_down():
    cluster = Cluster(lambda _: problem(503, "unavailable"))
    client = cluster.client()
    for _ in range(200):
        with suppress(bursar.UnavailableError):
            client.check(**CALL)
    assert 200 < len(cluster.seen) <= 200 + 40 + 20


@pytest.mark.parametrize(
    "response", [{"text": "<html>"}, {"json": []}, {"json": {"allowed": True}, "headers": {"Bursar-Request": "other"}}]
)
def test_a_response_that_is_no_decision_allows_nothing(response):
    with pytest.raises(bursar.UnavailableError):
        Cluster(lambda _: httpx.Response(200, **response)).client().check(**CALL)


def test_an_invalid_event_does_not_take_its_batch_along():
    def invalid(seen):
        return problem(400, "invalid_request") if any(event["bad"] for event in seen.body["events"]) else None

    def on_rejected(event, _):
        rejected.append(event["id"])
        raise RuntimeError

    cluster, rejected = Cluster(invalid), []
    with cluster.client(on_rejected=on_rejected) as client:
        for name in "abcde":
            client.record({**CALL, "id": name, "bad": name == "d"})
    assert rejected == ["d"]
    assert [event["id"] for seen in cluster.seen if not invalid(seen) for event in seen.body["events"]] == list("abce")


def test_close_returns_what_it_could_not_send_and_shows_no_secret(caplog):
    client = Cluster(lambda _: problem(401, "unauthorized")).client()
    event_id = client.record(CALL)
    with pytest.raises(bursar.UnsentError) as caught:
        client.close(0.1)
    assert [event["id"] for event in caught.value.events] == [event_id]
    assert "_secret" not in repr(caught.value) + caplog.text
    with pytest.raises(bursar.UnsentError):
        client.record(CALL)


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("endpoints", []),
        ("endpoints", "localhost:7070"),
        ("endpoints", "http://u:p@h"),
        ("endpoints", "http://h:port"),
        ("token", None),
        ("token", "a\n"),
        ("max_events", 0),
        ("fail_open", "false"),
        ("failopen", True),
    ],
)
def test_bad_options_are_named(name, value):
    with pytest.raises((ValueError, TypeError), match=f"^{name}"):
        bursar.Client(**{"endpoints": ENDPOINTS, "token": "t", name: value})
