"""What is sent of a provider's usage, and what is charged when Bursar rejects a report."""

import asyncio
import enum
import json
import random
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from types import SimpleNamespace
from typing import Any

import httpx
import pytest
from test_client import CALL, Cluster, Model, Seen, problem

import bursar

ESTIMATE_CHARGED = "The reserved amount was charged as an estimate."
CHAT = {"prompt_tokens": 8, "completion_tokens": 2}


def sent(*reports: object) -> dict[str, Any]:
    cluster = Cluster()
    with cluster.client().reserve(**CALL) as reservation:
        for report in reports:
            reservation.report(report)
    [event] = cluster.events()
    return event


class Traffic(enum.IntEnum):
    ON_DEMAND_FLEX = 3


@dataclass(slots=True)
class Slotted:
    input_tokens: int
    traffic_type: Traffic
    note: str


@pytest.mark.parametrize(
    ("report", "raw_usage"),
    [
        ({"id": "chatcmpl-1", "created": 17, "usage": CHAT}, CHAT),
        (Model({"content": "text", "usage": None, "usage_metadata": CHAT}), CHAT),
        (SimpleNamespace(usageMetadata=SimpleNamespace(promptTokenCount=8)), {"promptTokenCount": 8}),
        (Slotted(8, Traffic.ON_DEMAND_FLEX, "text"), {"input_tokens": 8, "traffic_type": "ON_DEMAND_FLEX"}),
        ({**CHAT, "a": True, "b": float("nan"), "c": [1, 2], "d": {"e": None}, "f g": 1, "type": "a text"}, CHAT),
        ({**CHAT, "a": {"b": [{"c": {"d": 1, "e": {"f": 1}}}]}}, {**CHAT, "a": {"b": [{"c": {"d": 1}}]}}),
        ("text", {}),
        ([CHAT], {}),
    ],
)
def test_only_the_numbers_and_labels_of_a_usage_are_sent(report: object, raw_usage: dict[str, Any]) -> None:
    assert sent(report)["raw_usage"] == raw_usage


@pytest.mark.parametrize("seed", range(20))
def test_no_text_of_a_response_is_sent(seed: int) -> None:
    chance = random.Random(seed)
    keys = ["usage", "content", "text", "type", "model", "input_tokens", "a secret", "_secret", 7]

    def value(depth: int) -> object:
        if depth > 7 or chance.random() < 0.2:
            return chance.choice(["a secret", b"a secret", 5, 0.5, None, True, {"a secret"}])
        fields = {chance.choice(keys): value(depth + 1) for _ in range(3)}
        return chance.choice([fields, Model(fields), [fields, "a secret"]])

    assert "secret" not in json.dumps(sent(Model({**CHAT, "choices": value(0), "text": "secret"}))["raw_usage"])


def test_a_metric_may_be_named_usage() -> None:
    assert sent({"usage": 5})["usage"] == {"usage": 5}


def test_the_reports_of_a_stream_are_merged() -> None:
    first = {"inputTokens": 8, "outputTokens": 1, "details": {"a": 1}}
    event = sent(first, {"choices": [], "usage": None}, {"inputTokens": 0, "details": {"b": 2}}, {"outputTokens": 5})
    assert event["raw_usage"] == {"inputTokens": 8, "outputTokens": 5, "details": {"a": 1, "b": 2}}


@pytest.mark.parametrize(("last", "events"), [(CHAT, 1), ({**CHAT, "completion_tokens": 9}, 2)])
def test_the_node_subtracts_what_was_charged_before_close(last: dict[str, int], events: int) -> None:
    cluster = Cluster()
    with cluster.client() as client:
        reservation = client.reserve(**CALL)
        reservation.report(CHAT)
    reservation.settle(last)
    assert len(cluster.events()) == events
    for rest in cluster.events()[1:]:
        assert (rest["id"], rest["raw_usage"]) == (reservation.event_id + "-1", last)
        assert (rest["already_charged"], rest.get("reservation")) == ({"usage": {}, "raw_usage": CHAT}, None)


def test_the_node_quotes_a_providers_usage_unless_it_cannot_read_it() -> None:
    def quote(seen: Seen) -> httpx.Response:
        if seen.body["raw_usage"] == CHAT:
            return httpx.Response(200, json={"usd": 42, "priced": True})
        body = {"code": "invalid_request", "errors": [{"field": "raw_usage", "message": "It is unknown."}]}
        return httpx.Response(400, json=body, headers={"Content-Type": "application/problem+json"})

    client = Cluster(lambda seen: quote(seen) if seen.verb == "quote" else None).client()
    for usage, cost in (CHAT, 42), (Model({"other": 1}), None), ({**CHAT, "usd": 5}, 5):
        with client.reserve(**CALL, model="m") as reservation:
            reservation.report(usage)
            assert reservation.cost() == cost


class Ledger:
    """A cluster that takes estimates, and answers any other event with refuse."""

    def __init__(self, refuse: Callable[[dict[str, Any]], httpx.Response]) -> None:
        self.refuse = refuse
        self.down: set[str] = set()  # the verbs that get a 503
        self.lines: list[dict[str, Any]] = []
        self.cluster = Cluster(self.respond)

    def respond(self, seen: Seen) -> httpx.Response | None:
        if seen.verb in self.down:
            return problem(503, "unavailable")
        for event in seen.body.get("events", []):
            if event.get("basis") != "held":
                return self.refuse(event)
            self.lines.append(event)
        return None


def rejecting(code: str) -> Callable[[dict[str, Any]], httpx.Response]:
    def refuse(event: dict[str, Any]) -> httpx.Response:
        return httpx.Response(200, json={"rejected": [{"index": 0, "id": event["id"], "code": code, "detail": "No."}]})

    return refuse


BAD_REPORTS: dict[str, tuple[Any, object, dict[str, Any]]] = {
    "usage_unknown": (rejecting("usage_unknown"), Model({"other": 1}), {"model": "other"}),
    "capability_unknown": (rejecting("capability_unknown"), {"ouput_tokens": 1}, {}),
    "an older node": (lambda _: problem(400, "invalid_request"), CHAT, {}),
    "not JSON": (None, CHAT, {"metadata": {"a": object()}}),
    "too large": (None, CHAT, {"metadata": {"a": "x" * (2 << 20)}}),
    "a failing object": (None, SimpleNamespace(model_dump=lambda: 1 / 0), {}),
}


def assert_estimate(ledger: Ledger, reservation: Any, tokens: int = 10) -> None:
    [line] = ledger.lines
    assert (line["id"], line["usage"], line["model"]) == (reservation.event_id, {"tokens": tokens}, "m")
    assert line.keys() - {"reservation"} == {"id", "key", "at", "model", "usage", "basis"}
    assert line.get("reservation", "") == reservation.id
    assert "release" not in ledger.cluster.verbs()


@pytest.mark.parametrize("charge_on_expiry", [False, True])
@pytest.mark.parametrize("kind", ["sync", "async"])
@pytest.mark.parametrize("bad", BAD_REPORTS)
def test_a_rejected_report_is_charged_its_reservation(bad: str, kind: str, charge_on_expiry: bool) -> None:
    refuse, usage, details = BAD_REPORTS[bad]
    ledger, made = Ledger(refuse), []
    request = {**CALL, "model": "m", "charge_on_expiry": charge_on_expiry}

    def call() -> None:
        with ledger.cluster.client().reserve(**request) as reservation:
            made.append(reservation)
            reservation.grow({"tokens": 5})
            reservation.report(usage, **details)
            reservation.report(None)

    async def call_async() -> None:
        async with ledger.cluster.async_client().reserve(**request) as reservation:
            made.append(reservation)
            await reservation.grow({"tokens": 5})
            await reservation.settle(usage, **details)

    with pytest.raises(bursar.RejectedError, match=ESTIMATE_CHARGED) as caught:
        call() if kind == "sync" else asyncio.run(call_async())
    assert caught.value.charged
    assert_estimate(ledger, made[0], tokens=15)


@pytest.mark.parametrize("way", ["failing open", "outage", "close"])
@pytest.mark.parametrize("bad", BAD_REPORTS)
def test_the_recorder_charges_the_reservation_of_a_rejected_report(
    bad: str, way: str, caplog: pytest.LogCaptureFixture
) -> None:
    refuse, usage, details = BAD_REPORTS[bad]
    ledger = Ledger(refuse)
    ledger.down = {"failing open": {"check"}, "outage": {"ingest"}, "close": set()}[way]
    with ledger.cluster.client(fail_open=True) as client:
        reservation = client.reserve(**CALL, model="m")
        reservation.report(usage, **details)
        if way != "close":
            with suppress(bursar.RejectedError):
                reservation.close()
        ledger.down = set()
    assert_estimate(ledger, reservation)
    assert caplog.text.count(ESTIMATE_CHARGED) == 1


@pytest.mark.parametrize(("code", "ingests"), [("id_conflict", 1), ("key_unknown", 2)])
def test_a_reservation_that_cannot_be_charged_is_released(code: str, ingests: int) -> None:
    cluster = Cluster(lambda seen: rejecting(code)(seen.body["events"][0]) if seen.verb == "ingest" else None)
    with pytest.raises(bursar.RejectedError, match=r"No\.$") as caught:
        cluster.client().reserve(**CALL).settle({"tokens": 1})
    assert not caught.value.charged
    assert cluster.verbs() == ["check", *["ingest"] * ingests, "release"]


def test_no_estimate_follows_an_event_without_an_open_reservation() -> None:
    ledger = Ledger(rejecting("capability_unknown"))
    with ledger.cluster.client() as client:
        client.ingest([{**CALL, "id": "a"}])
        client.record(CALL)
        released = client.reserve(**CALL)
    with pytest.raises(bursar.RejectedError, match=r"No\.$"):
        released.settle({"typo": 1})
    assert ledger.lines == []


def test_langchains_chunks_are_charged_like_their_running_sum() -> None:
    def usage(input_tokens: int, output_tokens: int, reasoning: int) -> dict[str, Any]:
        amounts = {"input_tokens": input_tokens, "output_tokens": output_tokens}
        return {**amounts, "total_tokens": sum(amounts.values()), "output_token_details": {"reasoning": reasoning}}

    chunks = usage(20, 5, 2), usage(0, 7, 1), usage(0, 3, 0)
    sums = usage(20, 5, 2), usage(20, 12, 3), usage(20, 15, 3)
    assert sent(*chunks)["raw_usage"] == sent(*sums)["raw_usage"] == sums[-1]


@pytest.mark.parametrize("report", [{"ouput_tokens": 1}, None])
def test_an_estimate_has_the_reserved_parts(report: object) -> None:
    ledger = Ledger(rejecting("capability_unknown"))
    parts = [{"model": "advisor", "usage": {"tokens": 7}}]
    with suppress(bursar.RejectedError), ledger.cluster.client().reserve(**CALL, parts=parts) as reservation:
        reservation.report(report)
    assert [line["parts"] for line in ledger.lines] == [parts]


@pytest.mark.parametrize("is_queued", [False, True])
@pytest.mark.parametrize("report", [{"tokens": 1}, None])
def test_a_wrong_clock_does_not_make_a_call_free(report: object, is_queued: bool) -> None:
    def respond(seen: Seen) -> httpx.Response | None:
        timed = [event for event in seen.body.get("events", []) if "at" in event]
        return rejecting("invalid_time")(timed[0]) if timed else None

    cluster = Cluster(respond)
    with cluster.client() as client:
        reservation = client.reserve(**CALL)
        reservation.report(report)
        if not is_queued:
            with pytest.raises(bursar.RejectedError, match=ESTIMATE_CHARGED):
                reservation.close()
    charged = [(event["id"], event["usage"]) for event in cluster.events() if "at" not in event]
    assert charged == [(reservation.event_id, CALL["usage"])]
