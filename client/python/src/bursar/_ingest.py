"""Sends events in requests that a node takes, so that a bad event fails alone."""

import json
from collections.abc import Mapping, Sequence
from typing import Any

from ._backlog import MAX_BATCH_BYTES, encode, first_batch
from ._nodes import Home, Nodes, Request, Sharing, Steps, TimeLimit, reader
from ._offers import Offers
from .errors import ProblemError
from .wire import Event, IngestResponse, Rejection

MAX_INGEST_EVENTS = 1_000  # the API's limit for one request


def ingest(nodes: Nodes, offers: Offers, events: Sequence[Event], timeout: float) -> Steps[IngestResponse]:
    """Each request has its own timeout. The indexes of the rejections are those of events.

    If a firewall blocks an event, the others are recorded, and its 403 is raised.
    """
    total = _response()
    bodies: list[bytes] = []
    indexes: list[int] = []
    for index, event in enumerate(events):
        body = encode_event(event, index)
        if isinstance(body, bytes):
            bodies.append(body)
            indexes.append(index)
        else:
            total["rejected"].append(body)
    first = 0
    blocked: dict[bytes, ProblemError] = {}
    while batch := first_batch(bodies[first : first + MAX_INGEST_EVENTS]):
        response = yield from deliver(nodes, offers, batch, TimeLimit(timeout), blocked=blocked)
        _add(total, response, indexes[first : first + len(batch)])
        first += len(batch)
    if blocked:
        raise next(iter(blocked.values()))
    total["rejected"].sort(key=lambda rejection: rejection["index"])
    return total


def encode_event(event: object, index: int) -> bytes | Rejection:
    """A missing id raises ValueError, because it is a mistake of the program and not of its data."""
    event_id = event.get("id") if isinstance(event, Mapping) else None
    if not (event_id and isinstance(event_id, str)):
        raise ValueError(f"events[{index}] needs an id, so that a retry counts once; use bursar.new_event_id()")
    try:
        body = encode(event)
    except (TypeError, ValueError, RecursionError) as error:
        return {"index": index, "id": event_id, "code": "invalid_request", "detail": str(error)}
    return _too_large(body, index) if len(body) > MAX_BATCH_BYTES else body


def _too_large(event: bytes, index: int) -> Rejection:
    detail = f"the event has {len(event)} bytes, and the limit is {MAX_BATCH_BYTES}"
    return {"index": index, "id": json.loads(event)["id"], "code": "too_large", "detail": detail}


def deliver(
    nodes: Nodes,
    offers: Offers,
    events: list[bytes],
    limit: TimeLimit,
    *,
    home: Home | None = None,
    sharing: Sharing | None = None,
    blocked: dict[bytes, ProblemError] | None = None,
) -> Steps[IngestResponse]:
    """Sends one batch. A request that is refused as a whole because of its events is halved.

    A single event that a firewall blocks is added to blocked. Without that dict, it raises ProblemError.
    """

    def fits(r: Mapping[str, Any]) -> bool:
        return bool(r.get("accepted", 0) + r.get("duplicates", 0) + len(r.get("rejected") or []) == len(events))

    request = Request("POST", "/v1/ingest", b'{"events":[%b]}' % b",".join(events), home=home, sharing=sharing)
    try:
        response: IngestResponse = yield from nodes.send(request, reader(fits), limit)
    except ProblemError as error:
        is_blocked = _is_from_firewall(error)
        if not is_blocked and not _blames_events(error):
            raise
        if len(events) == 1 and not is_blocked:
            return _response({"index": 0, "id": json.loads(events[0])["id"], "code": error.code, "detail": str(error)})
        if len(events) == 1:
            if blocked is None:
                raise
            blocked[events[0]] = error
            return _response()
    else:
        response["rejected"] = response.get("rejected") or []
        if response.get("durability") == "node":
            rejected = {why["index"] for why in response["rejected"]}
            offers.add(request.answered_by, [event for i, event in enumerate(events) if i not in rejected])
        return response
    total, half = _response(), len(events) // 2
    for part in range(half), range(half, len(events)):
        batch = events[part.start : part.stop]
        response = yield from deliver(nodes, offers, batch, TimeLimit(limit.seconds), blocked=blocked)
        _add(total, response, part)
    return total


def _is_from_firewall(error: ProblemError) -> bool:
    """A firewall refuses a body that is large, or that looks like an attack, with a 403 of its own."""
    return error.status == 403 and "code" not in error.problem


def is_used_id(why: Rejection) -> bool:
    """Says whether an event was rejected because its id has been charged before."""
    return why["code"] in ("id_conflict", "conflict")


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
