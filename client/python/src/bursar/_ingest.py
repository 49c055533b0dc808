"""Sends events in requests that a node takes, so that a bad event fails alone."""

import json
from collections.abc import Mapping, Sequence
from typing import Any

from ._backlog import MAX_BATCH_BYTES, encode, first_batch
from ._nodes import Home, Nodes, Steps, TimeLimit
from .errors import ProblemError
from .wire import Event, IngestResponse, Rejection

MAX_INGEST_EVENTS = 1_000  # the API's limit for one request


def ingest(nodes: Nodes, events: Sequence[Event], timeout: float) -> Steps[IngestResponse]:
    """Each request has its own timeout. The indexes of the rejections are those of events."""
    total = _response()
    bodies: list[bytes] = []
    indexes: list[int] = []
    for index, event in enumerate(events):
        body = _encode(event, index)
        if isinstance(body, bytes):
            bodies.append(body)
            indexes.append(index)
        else:
            total["rejected"].append(body)
    first = 0
    while batch := first_batch(bodies[first : first + MAX_INGEST_EVENTS]):
        response = yield from deliver(nodes, batch, TimeLimit(timeout))
        _add(total, response, indexes[first : first + len(batch)])
        first += len(batch)
    total["rejected"].sort(key=lambda rejection: rejection["index"])
    return total


def _encode(event: object, index: int) -> bytes | Rejection:
    event_id = event.get("id") if isinstance(event, Mapping) else None
    if not (event_id and isinstance(event_id, str)):
        detail = "each event needs an id, so that a retry counts once; use new_event_id()"
        return {"index": index, "id": "", "code": "invalid_id", "detail": detail}
    try:
        body = encode(event)
    except (TypeError, ValueError, RecursionError) as error:
        return {"index": index, "id": event_id, "code": "invalid_request", "detail": str(error)}
    return _too_large(body, index) if len(body) > MAX_BATCH_BYTES else body


def _too_large(event: bytes, index: int) -> Rejection:
    detail = f"the event has {len(event)} bytes, and the limit is {MAX_BATCH_BYTES}"
    return {"index": index, "id": json.loads(event)["id"], "code": "too_large", "detail": detail}


def deliver(nodes: Nodes, events: list[bytes], limit: TimeLimit, home: Home | None = None) -> Steps[IngestResponse]:
    """Sends one batch. A request that is refused as a whole because of its events is halved."""

    def fits(r: Mapping[str, Any]) -> bool:
        return bool(r.get("accepted", 0) + r.get("duplicates", 0) + len(r.get("rejected") or []) == len(events))

    if len(events[0]) > MAX_BATCH_BYTES:  # a settlement, which comes alone
        return _response(_too_large(events[0], 0))
    try:
        body = b'{"events":[' + b",".join(events) + b"]}"
        response: IngestResponse = yield from nodes.post("/v1/ingest", body, fits, limit, home)
        response["rejected"] = response.get("rejected") or []
        return response
    except ProblemError as error:
        if not _blames_events(error):
            raise
        if len(events) == 1:
            return _response({"index": 0, "id": json.loads(events[0])["id"], "code": error.code, "detail": str(error)})
    total, half = _response(), len(events) // 2
    for part in range(half), range(half, len(events)):
        response = yield from deliver(nodes, events[part.start : part.stop], TimeLimit(limit.seconds))
        _add(total, response, part)
    return total


def _blames_events(error: ProblemError) -> bool:
    """A refused token is not the events' fault, and neither is an endpoint with the wrong port or path."""
    if error.code == "not_found":
        return error.problem.get("reason") == "account_unknown"
    return error.code in ("invalid_request", "too_large", "http_413", "conflict")


def _response(*rejected: Rejection) -> IngestResponse:
    return {"accepted": 0, "duplicates": 0, "rejected": list(rejected), "durability": "quorum"}


def _add(total: IngestResponse, part: IngestResponse, indexes: Sequence[int]) -> None:
    total["accepted"] += part.get("accepted", 0)
    total["duplicates"] += part.get("duplicates", 0)
    total["rejected"] += [{**rejection, "index": indexes[rejection["index"]]} for rejection in part["rejected"]]
    if part.get("durability") == "node":
        total["durability"] = "node"
    if warnings := part.get("warnings"):
        total.setdefault("warnings", []).extend(warnings)
