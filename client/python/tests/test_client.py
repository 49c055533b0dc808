"""What the scenarios in cmd/bursar/e2e/clients cannot stage with a real cluster."""

import asyncio
import json
import pickle
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from types import SimpleNamespace
from typing import NamedTuple

import httpx
import pytest

import bursar
from bursar import _hold, _token

CALL = {"key": "bk_secret", "usage": {"tokens": 10}}
ENDPOINTS = ["http://127.0.0.1:1", "http://127.0.0.1:2"]


class Seen(NamedTuple):
    port: int
    verb: str
    body: dict
    path: str
    check_id: str | None
    token: str


class Cluster:
    """Grants everything, unless fault returns a response or raises."""

    def __init__(self, fault=lambda seen: None):
        self.fault = fault
        self.seen = []

    def respond(self, request):
        path, body = request.url.path, json.loads(request.content or "{}")
        token = request.headers["Authorization"].removeprefix("Bearer ")
        seen = Seen(request.url.port, path.rsplit("/")[-1], body, path, request.headers.get("Bursar-Check"), token)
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
        token = None if "token_source" in options else "bt_secret"
        return bursar.Client(ENDPOINTS, token, http=http, **{"timeout": 60, **options})

    def async_client(self, **options):
        http = httpx.AsyncClient(transport=httpx.MockTransport(self.respond))
        return bursar.AsyncClient(ENDPOINTS, "bt_secret", http=http, **{"timeout": 60, **options})

    def verbs(self):
        return [seen.verb for seen in self.seen]

    def events(self):
        return [event for seen in self.seen for event in seen.body.get("events", [])]


def lose(_=None):
    raise httpx.ReadError("connection reset")


def problem(status, code, reason=None, **headers):
    body = {"code": code, "reason": reason}
    return httpx.Response(status, json=body, headers={"Content-Type": "application/problem+json", **headers})


def test_a_reservation_whose_response_is_lost_is_voided_and_retried_under_another_id():
    cluster = Cluster(lambda _: lose() if len(cluster.seen) == 1 else None)
    with cluster.client() as client, client.reserve(**CALL, charge_on_expiry=True) as reservation:
        reservation.report({"tokens": 7})
    first, second = (seen.body["on_expiry"]["event_id"] for seen in cluster.seen if seen.verb == "check")
    assert {e["id"]: e["usage"] for e in cluster.events()} == {first: {"requests": 0}, second: {"tokens": 7}}


LATER_REQUESTS = {
    "settle": lambda reservation: reservation.settle({"tokens": 7}),
    "release": lambda reservation: reservation.close(),
    "extend": lambda reservation: reservation.extend(),
    "grow": lambda reservation: reservation.grow({"tokens": 1}),
}


@pytest.mark.parametrize("later", LATER_REQUESTS)
def test_later_requests_go_to_the_node_that_reserved(later):
    cluster = Cluster()
    with cluster.client() as client:
        for reservation in [client.reserve(**CALL) for _ in range(40)]:
            LATER_REQUESTS[later](reservation)
        ports = [seen.port for seen in cluster.seen]
    assert ports[40:] == ports[:40]
    assert len(set(ports)) == 2


@pytest.mark.parametrize("later", LATER_REQUESTS)
@pytest.mark.parametrize("fail", [lose, lambda: problem(503, "unavailable"), lambda: problem(429, "overloaded")])
def test_a_failing_home_is_passed_over(later, fail):
    cluster = Cluster(lambda seen: fail() if seen.verb != "check" and seen.port == cluster.seen[0].port else None)
    with cluster.client() as client:
        LATER_REQUESTS[later](client.reserve(**CALL))
        home, first, second = (seen.port for seen in cluster.seen)
    assert home == first != second


def test_only_one_lost_reservation_is_retried():
    cluster = Cluster(lose)
    client = cluster.client()
    with pytest.raises(bursar.UnavailableError) as caught:
        client.reserve(**CALL)
    assert caught.value.outcome_unknown
    assert cluster.verbs().count("check") == 2
    client.close(0)


def test_a_check_whose_response_is_lost_is_released_before_the_retry():
    cluster = Cluster(lambda _: lose() if len(cluster.seen) == 1 else None)
    with cluster.client() as client:
        client.reserve(**CALL).settle({"tokens": 7})
    first, release, second, _ = cluster.seen
    assert release.path == f"/v1/reservations/{first.check_id}/release"
    assert second.check_id not in (None, first.check_id)


def test_lost_checks_are_released_when_a_node_responds_again():
    cluster, down = Cluster(lambda _: lose() if down else None), True
    with cluster.client() as client:
        with pytest.raises(bursar.UnavailableError):
            client.reserve(**CALL)
        checks, down = {seen.check_id for seen in cluster.seen if seen.verb == "check"}, False
    assert {seen.path.split("/")[3] for seen in cluster.seen if seen.verb == "release"} == checks
    assert not client._core._lost_checks


def test_a_node_that_knows_no_ids_of_checks_is_logged(caplog):
    def older(seen):
        return problem(404, "reservation_unknown") if "chk_" in seen.path else None

    cluster = Cluster(lambda seen: lose() if len(cluster.seen) == 1 else older(seen))
    with cluster.client() as client:
        client.reserve(**CALL).settle({"tokens": 7})
    assert cluster.verbs() == ["check", "release", "check", "ingest"]
    assert "may stay reserved" in caplog.text


def test_a_stalled_event_loop_loses_no_response():
    cluster = Cluster()

    async def respond(request):
        if not cluster.seen:
            time.sleep(0.8)  # noqa: ASYNC251
            for _ in range(5):  # reading a response takes several turns of the loop
                await asyncio.sleep(0)
        return cluster.respond(request)

    async def main():
        http = httpx.AsyncClient(transport=httpx.MockTransport(respond))
        async with bursar.AsyncClient(ENDPOINTS, "bt_secret", http=http, timeout=0.7) as client:
            await client.check(**CALL)

    asyncio.run(main())
    assert cluster.verbs() == ["check"]


def test_close_ends_open_reservations_and_later_usage_is_charged_too():
    cluster = Cluster()
    with cluster.client() as client:
        streaming, waiting, detached = (client.reserve(**CALL) for _ in range(3))
        client.reserve(**CALL, charge_on_expiry=True)
        streaming.report({"input_tokens": 8, "output_tokens": 1})
        detached.detach()
    assert sorted(cluster.verbs()[4:]) == ["ingest", "release"]
    streaming.settle({"input_tokens": 8, "output_tokens": 5})
    waiting.settle({"tokens": 3})
    events = cluster.events()
    assert [e["usage"] for e in events] == [
        {"input_tokens": 8, "output_tokens": 1},
        {"output_tokens": 4},
        {"tokens": 3},
    ]
    assert len({e["id"] for e in events}) == 3


def test_close_keeps_a_reservation_whose_id_may_be_with_another_process(caplog):
    cluster = Cluster()
    client = cluster.client()
    assert client.reserve(**CALL).id
    with client.reserve(**CALL) as in_block:
        assert in_block.id
        client.close()
        assert cluster.verbs()[2:] == ["release"]
    assert [event["basis"] for event in cluster.events()] == ["held"]
    assert caplog.text.count("its id was read") == 1


def test_expired_reservations_that_nobody_ends_take_no_memory():
    client = Cluster().client()
    for _ in range(3000):
        client.reserve(**CALL)._hold._expires = 0
    assert len(client._core._holds) <= 1024
    client.close()


def test_an_unpriced_model_is_logged_once(caplog):
    warning = {"code": "model_unpriced", "entity": "acme"}
    client = Cluster(lambda _: httpx.Response(200, json={"allowed": True, "warnings": [warning]})).client()
    for model in ("gpt4o", "gpt4o", "other"):
        client.check(**CALL, model=model)
    assert [record.args[0] for record in caplog.records] == ["gpt4o", "other"]


@pytest.mark.parametrize("code", ["entity_unknown", "entity_foreign"])
def test_a_name_that_is_warned_of_is_logged_once(caplog, code):
    names = iter(["ada", "ada", "bo"])

    def warned(_):
        warning = {"code": code, "entity": next(names)}
        return httpx.Response(200, json={"allowed": True, "warnings": [warning]})

    client = Cluster(warned).client()
    for _ in range(3):
        client.check(**CALL)
    assert [record.args[0] for record in caplog.records] == ["ada"]


class Model:
    """Stands in for a pydantic model of an SDK."""

    def __init__(self, fields):
        self.model_dump = lambda: fields


USAGE_CASES = json.loads((Path(__file__).parents[2] / "testdata/provider_usage.json").read_text())


@pytest.mark.parametrize("form", [dict, Model])
@pytest.mark.parametrize("case", USAGE_CASES, ids=[case["name"] for case in USAGE_CASES])
def test_a_providers_usage_is_taken_as_it_comes(case, form):
    cluster = Cluster()
    with cluster.client().reserve(**CALL) as reservation:
        for usage in case["reports"]:
            reservation.report(form(usage) if isinstance(usage, dict) else usage)
    [event] = cluster.events()
    sent = {"usage": {}, "raw_usage": case["sent"]} if "sent" in case else case["event"]
    assert {name: event[name] for name in event.keys() - {"id", "key", "at", "reservation"}} == sent


FIXED_CASES = json.loads((Path(__file__).parents[2] / "testdata/fixed_price.json").read_text())


def credits_follow_cost(seen):
    decision = {"allowed": True, "code": "ok", "reservation": "rsv_1", "derived": {"credits": 0}}
    return seen.verb == "check" and httpx.Response(200, json=decision)


@pytest.mark.parametrize("form", [dict, Model])
@pytest.mark.parametrize("case", FIXED_CASES, ids=[case["name"] for case in FIXED_CASES])
def test_a_fixed_price_is_charged_beside_a_providers_usage(case, form):
    cluster = Cluster(credits_follow_cost)
    with cluster.client().reserve(key="k", model=case["model"], usage=case["reserved"]) as reservation:
        reservation.grow(case.get("grown", {}))
        for report in case["reports"]:
            reservation.report(report["usage"] and form(report["usage"]), fixed=report.get("fixed"))
    [event] = cluster.events()
    read_by_node = {"requests", "input_tokens", "output_tokens"} if "raw_usage" in event else set()
    assert event["usage"] == {name: n for name, n in case["usage"].items() if name not in read_by_node}
    assert event["usage"].keys().isdisjoint(event.get("raw_usage", {}))


def test_a_report_in_bursars_names_is_complete_unless_it_may_be_anthropics():
    cluster = Cluster()
    for usage in {"input_tokens": 8, "output_tokens": 2}, {"requests": 1, "input_tokens": 8}:
        cluster.client().reserve(key="k", usage={"points": 5}).settle(usage)
    assert [event["usage"].get("points") for event in cluster.events()] == [5, None]


def test_a_capability_may_have_a_providers_name():
    cluster = Cluster()
    cluster.client().reserve(key="k", usage={"prompt_tokens": 9}).settle({"prompt_tokens": 5})
    assert cluster.events()[0]["usage"] == {"prompt_tokens": 5}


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
        reservation.release()
    void = {"key": CALL["key"], "id": reservation.event_id, "usage": {"requests": 0}, "reservation": "rsv_1"}
    assert cluster.events() == [void]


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
                await reservation.release()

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
        ("on_decision", asyncio.sleep),
        ("token_source", "bt_secret"),
        ("http", SimpleNamespace(send=None)),
    ],
)
def test_bad_options_are_named(name, value):
    with pytest.raises((ValueError, TypeError), match=f"^{name}"):
        bursar.Client(**{"endpoints": ENDPOINTS, "token": "t", name: value})


def test_a_settled_reservation_says_what_it_has_cost():
    def quote(seen):
        return httpx.Response(200, json={"usd": 42, "priced": seen.body["model"] == "m"})

    cluster = Cluster(lambda seen: quote(seen) if seen.verb == "quote" else None)
    with cluster.client() as client:
        for model, usage, want in [("other", {"tokens": 7}, None), ("m", {"usd": 5}, 5), ("m", {"tokens": 7}, 42)]:
            reservation = client.reserve(**CALL, model=model, service_tier="flex")
            assert reservation.cost() is None
            reservation.settle(usage)
            assert reservation.cost() == want
    assert cluster.seen[-1].body == {"model": "m", "service_tier": "flex", "usage": {"tokens": 7}}


@pytest.mark.parametrize("verb", ["check", "reserve"])
@pytest.mark.parametrize(
    ("reasons", "tries", "fails_a_node", "raised"),
    [
        (["lease_unreachable"], 1, False, "lease_unreachable"),
        (["timeout"], 3, False, "timeout"),
        (["timeout", "no_leader"], 3, True, "timeout"),
        (["no_leader"], 3, True, None),
    ],
)
def test_one_budgets_trouble_fails_no_node_and_does_not_fail_open(verb, reasons, tries, fails_a_node, raised):
    def undecided(_):
        body = {"code": "unavailable", "reason": reasons[: len(cluster.seen)][-1]}
        return httpx.Response(503, json=body, headers={"Content-Type": "application/problem+json"})

    cluster, got = Cluster(undecided), None
    with cluster.client(fail_open=True) as client:
        try:
            getattr(client, verb)(**CALL)
        except bursar.UnavailableError as error:
            got = error.reason or "away"
        failed = any(node.failed for node in client._core.nodes._nodes)
        assert (len(cluster.seen), failed, got) == (tries, fails_a_node, raised)


def fail(_):
    raise LookupError


ENDINGS = {
    "nothing": (lambda reservation: None, [({"tokens": 10}, "held")]),
    "growth": (lambda reservation: reservation.grow({"tokens": 5}), [({"tokens": 15}, "held")]),
    "report": (lambda reservation: reservation.report({"tokens": 3}), [({"tokens": 3}, None)]),
    "release": (lambda reservation: reservation.release(), []),
    "close": (lambda reservation: reservation.close(), []),
    "exception": (fail, []),
}


@pytest.mark.parametrize("kind", ["sync", "async"])
@pytest.mark.parametrize("ending", ENDINGS)
def test_a_block_is_charged_its_reservation_unless_it_says_otherwise(ending, kind):
    cluster, (act, charged) = Cluster(), ENDINGS[ending]

    async def main():
        async with cluster.async_client().reserve(**CALL) as reservation:
            await (act(reservation) or asyncio.sleep(0))

    with suppress(LookupError):
        if kind == "async":
            asyncio.run(main())
        else:
            with cluster.client().reserve(**CALL) as reservation:
                act(reservation)
    assert [(event["usage"], event.get("basis")) for event in cluster.events()] == charged
    assert cluster.verbs().count("release") == 1 - len(charged)


def test_a_release_loses_no_reported_usage():
    cluster = Cluster()
    with cluster.client().reserve(**CALL) as reservation:
        reservation.report({"tokens": 3})
        reservation.release()
    assert cluster.verbs() == ["check", "ingest"]


@pytest.mark.parametrize("kind", ["sync", "async"])
def test_only_a_running_block_is_renewed_also_after_a_failure(kind):
    def respond(seen):
        if seen.verb == "check":
            return httpx.Response(200, json={"allowed": True, "reservation": f"rsv_{len(cluster.seen)}"})
        if seen.verb == "extend" and cluster.verbs().count("extend") == 1:
            return problem(401, "unauthorized")
        if seen.verb == "extend":
            renewed.set()

    async def main():
        async with cluster.async_client() as client:
            await client.reserve(**CALL, ttl=1)
            async with client.reserve(**CALL, ttl=1):
                pass
            async with client.reserve(**CALL, ttl=6):
                assert await asyncio.to_thread(renewed.wait, 60)

    cluster, renewed = Cluster(respond), threading.Event()
    if kind == "async":
        asyncio.run(main())
    else:
        with cluster.client() as client:
            client.reserve(**CALL, ttl=1)
            with client.reserve(**CALL, ttl=1):
                pass
            with client.reserve(**CALL, ttl=6):
                assert renewed.wait(60)
    renewals = {(seen.path, seen.body["ttl_ms"]) for seen in cluster.seen if seen.verb == "extend"}
    assert renewals == {("/v1/reservations/rsv_4/extend", 6000)}


@pytest.mark.parametrize(("ttl", "lives"), [(60, 3600), (1000, 3600), (7200, 7200)])
def test_renewals_end_after_an_hour(monkeypatch, ttl, lives):
    now = [0]
    monkeypatch.setattr(_hold, "time", SimpleNamespace(monotonic=lambda: now[0]))
    with Cluster().client() as client:
        hold = client.reserve(**CALL, ttl=ttl)._hold
        while now[0] < hold._expires:
            if hold.is_kept_alive() and hold.is_due():
                client._run(hold.renew())
            now[0] += 1
    assert now[0] == lives


class Tokens:
    """A source of tokens, and a cluster that takes only the valid one."""

    def __init__(self):
        self.given = self.valid = "bt_old"
        self.asked = 0
        self.cluster = Cluster(lambda seen: problem(401, "unauthorized") if seen.token != self.valid else None)
        self.client = self.cluster.client(token_source=self.ask, fail_open=True)

    def ask(self):
        self.asked += 1
        return self.given + "\n"


def test_one_of_many_callers_renews_the_token_and_none_notices():
    tokens = Tokens()
    assert tokens.asked == 0
    tokens.client.check(**CALL)
    tokens.given = tokens.valid = "bt_new"
    with ThreadPoolExecutor(20) as pool:
        decisions = list(pool.map(lambda _: tokens.client.check(**CALL), range(100)))
    assert {decision["code"] for decision in decisions} == {"ok"}
    assert tokens.asked == 2


def test_a_refused_token_never_fails_open_and_its_source_is_spared(monkeypatch):
    monkeypatch.setattr(_token, "ASK_EVERY_SECONDS", 3600)
    tokens = Tokens()
    tokens.valid = "bt_new"
    for _ in range(10):
        with pytest.raises(bursar.UnauthorizedError):
            tokens.client.check(**CALL)
    assert (tokens.asked, len(tokens.cluster.seen)) == (2, 10)


def test_a_commit_that_meets_a_refused_token_goes_out_with_the_next():
    tokens = Tokens()
    reservation = tokens.client.reserve(**CALL)
    tokens.valid = "bt_new"
    tokens.client.record(CALL)
    with pytest.raises(bursar.UnauthorizedError):
        reservation.settle({"tokens": 7})
    assert tokens.client.stats().queued_commits == 1
    tokens.given = "bt_new"
    tokens.client.close()
    assert tokens.client.stats().queued_commits == 0
    sent = [event["id"] for seen in tokens.cluster.seen if seen.token == "bt_new" for event in seen.body["events"]]
    assert reservation.event_id in sent


def test_close_gives_up_on_a_refused_token():
    client = Cluster(lambda _: problem(401, "unauthorized")).client()
    client.record(CALL)
    with pytest.raises(bursar.UnsentError):
        client.close(10**6)


@pytest.mark.parametrize("operation", ["check", "reserve"])
@pytest.mark.parametrize("at_once", [[], ["bt_revoked"]])
def test_a_token_source_that_hangs_holds_no_caller_and_never_fails_open(operation, at_once):
    def source():
        if tokens:
            return tokens.pop()
        answer.wait(60)
        return "bt_new"

    tokens, answer = list(at_once), threading.Event()
    cluster = Cluster(lambda seen: problem(401, "unauthorized") if seen.token != "bt_new" else None)
    with cluster.client(token_source=source, fail_open=True, timeout=0.2) as client:
        with pytest.raises(bursar.BursarError, match=r"token_source|unauthorized"):
            getattr(client, operation)(**CALL)
        answer.set()
        assert client.check(**CALL)["code"] == "ok"


def test_a_token_source_does_not_block_the_event_loop():
    async def main():
        loop_ran = threading.Event()
        http = httpx.AsyncClient(transport=httpx.MockTransport(Cluster().respond))
        async with bursar.AsyncClient(ENDPOINTS, token_source=lambda: loop_ran.wait(60) and "t", http=http) as client:
            asyncio.get_running_loop().call_later(0.01, loop_ran.set)
            return await client.check(**CALL)

    assert asyncio.run(main())["code"] == "ok"


@pytest.mark.parametrize("source", [lambda: 1 / 0, lambda: None, lambda: "bt_secret\r\nX: y"])
def test_a_failing_token_source_never_fails_open(source):
    cluster = Cluster()
    with cluster.client(token_source=source, fail_open=True) as client:
        for ask in client.check, client.reserve:
            with pytest.raises(bursar.BursarError, match=r"^token_source") as caught:
                ask(**CALL)
            assert "_secret" not in str(caught.value)
    assert cluster.seen == []


@pytest.mark.parametrize("operation", ["check", "reserve"])
@pytest.mark.parametrize(
    ("fault", "code", "error"),
    [
        (lambda: None, "ok", type(None)),
        (lambda: httpx.Response(200, json={"allowed": False, "code": "rate_limited"}), "rate_limited", type(None)),
        (lambda: problem(503, "unavailable"), "unavailable", bursar.UnavailableError),
        (lambda: problem(401, "unauthorized"), None, bursar.UnauthorizedError),
    ],
)
def test_the_hook_hears_of_each_decision_once_and_changes_none(caplog, operation, fault, code, error):
    def hook(report):
        reports.append(report)
        raise RuntimeError

    cluster, reports = Cluster(lambda seen: fault() if seen.verb == "check" else None), []
    with cluster.client(on_decision=hook, fail_open=True) as client, suppress(bursar.BursarError):
        getattr(client, operation)(**CALL, request_id="4711", quiet=True)
    [report] = reports
    assert (report.operation, None if report.decision is None else report.decision["code"]) == (operation, code)
    assert type(report.error) is error
    assert report.request.items() <= cluster.seen[0].body.items() >= {"request_id": "4711", "quiet": True}.items()
    assert report.duration > 0
    assert "on_decision failed" in caplog.text
    assert "_secret" not in repr(report) + caplog.text


BAD_EVENTS = {
    "not_found": {"account": "other"},
    "invalid_request": {"at": object()},
    "too_large": {"metadata": {"note": "x" * (2 << 20)}},
    "invalid_time": {"at": "10000-01-01T00:00:00Z"},
}


@pytest.mark.parametrize("seed", range(8))
def test_ingest_splits_its_events_and_bad_ones_fail_alone(seed):
    def node(seen):
        batch = seen.body["events"]
        assert 1 <= len(batch) <= 1000
        assert len(json.dumps(seen.body, separators=(",", ":"))) <= 1 << 20
        if any("account" in event for event in batch):
            return problem(404, "not_found", "account_unknown")
        late = [i for i, event in enumerate(batch) if "at" in event]
        rejected = [{"index": i, "id": batch[i]["id"], "code": "invalid_time", "detail": ""} for i in late]
        recorded.extend(event["id"] for event in batch if "at" not in event)
        return httpx.Response(
            202, json={"accepted": len(batch) - len(late), "rejected": rejected, "durability": "node"}
        )

    chance, recorded = random.Random(seed), []
    note = "x" * chance.choice([0, 3000])
    events = [{**CALL, "id": str(i), "metadata": {"note": note}} for i in range(chance.randrange(1001, 2500))]
    bad = {index: chance.choice(list(BAD_EVENTS)) for index in sorted(chance.sample(range(len(events)), 8))}
    for index, code in bad.items():
        events[index] |= BAD_EVENTS[code]
    client = Cluster(node).client()
    client._core.offers.add = lambda *_: None
    response = client.ingest(events)
    assert [(why["index"], why["code"]) for why in response["rejected"]] == list(bad.items())
    assert recorded == [str(i) for i in range(len(events)) if i not in bad]
    assert (response["accepted"], response["durability"]) == (len(recorded), "node")


def test_ingest_takes_no_events():
    cluster = Cluster()
    assert cluster.client().ingest([])["rejected"] == []
    assert cluster.seen == []


@pytest.mark.parametrize("bad", [CALL, {**CALL, "id": ""}, {**CALL, "id": None}, {**CALL, "id": 7}, None, "e"])
def test_ingest_raises_for_an_event_without_an_id_and_sends_none(bad):
    cluster = Cluster()
    events = [*({**CALL, "id": str(i)} for i in range(1500)), bad]
    with pytest.raises(ValueError, match=r"^events\[1500\] needs an id"):
        cluster.client().ingest(events)
    with pytest.raises(ValueError, match=r"^events\[1500\] needs an id"):
        asyncio.run(cluster.async_client().ingest(events))
    assert cluster.seen == []


@pytest.mark.parametrize(("status", "code"), [(401, "unauthorized"), (403, "forbidden"), (404, "not_found")])
def test_a_wrong_token_or_endpoint_rejects_no_event(status, code):
    with pytest.raises(bursar.ProblemError, match=code):
        Cluster(lambda _: problem(status, code)).client().ingest([{**CALL, "id": "a"}])


@pytest.mark.parametrize("operation", ["reserve", *LATER_REQUESTS])
def test_all_tries_of_an_operation_share_its_timeout(operation):
    def hang(request):
        if not hanging:
            return Cluster().respond(request)
        allowed.append(request.extensions["timeout"]["read"])
        time.sleep(allowed[-1])
        raise httpx.ReadTimeout("hung")

    hanging, allowed = False, []
    client = bursar.Client(ENDPOINTS, "t", http=httpx.Client(transport=httpx.MockTransport(hang)), timeout=0.2)
    client._wake = lambda: None
    reservation, hanging = client.reserve(**CALL), True
    with suppress(bursar.UnavailableError):
        LATER_REQUESTS.get(operation, lambda _: client.reserve(**CALL))(reservation)
    assert 0.1 < sum(allowed) < 0.201
    hanging = False
    del client._wake
    client.close()
