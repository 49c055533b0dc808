"""Each operation of the data plane, as steps that a client performs."""

import json
import logging
import math
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import Any, TypedDict

from ._backlog import Backlog, encode, new_event_id, now
from ._nodes import Nodes, Steps, backoff
from .errors import ProblemError, UnavailableError, UnsentError
from .wire import Decision, Event, IngestResponse, Rejection

log = logging.getLogger("bursar")

FLUSH_POLL_SECONDS = 0.01
LINGER_SECONDS = 0.05  # an event waits this long for others to share its request


class Options(TypedDict, total=False):
    """Settings of a client. Times are in seconds."""

    fail_open: bool
    """Allow calls while no node responds. Limits do not hold then. Default: False."""
    timeout: float
    """For a check, or a step of a reservation, with all its tries. Default: 3."""
    ingest_timeout: float
    """For an ingest with all its tries. Default: 10."""
    max_events: int
    """In the recorder. Default: 10,000."""
    max_bytes: int
    """In the recorder. Default: 16 MiB."""
    on_rejected: Callable[[Event, Rejection], None]
    """Called for each event of the recorder that Bursar rejects. Default: log an error."""


def _log_rejection(_: Event, why: Rejection) -> None:
    log.error("event %s was rejected: %s: %s", why["id"], why["code"], why["detail"])


def is_decision(response: Mapping[str, Any]) -> bool:
    return isinstance(response.get("allowed"), bool)


class Core:
    """wake is called after an event is queued. It must see to it that one drain is running."""

    def __init__(self, endpoints: str | Sequence[str], token: str, options: Options, wake: Callable[[], None]) -> None:
        for name, value in options.items():
            if name not in Options.__annotations__:
                raise TypeError(f"{name} is not an option; the options are {', '.join(Options.__annotations__)}")
            if name == "fail_open" and not isinstance(value, bool):
                raise TypeError("fail_open must be True or False")
            if name not in ("fail_open", "on_rejected") and not (isinstance(value, int | float) and value > 0):
                raise ValueError(f"{name} must be a number above 0")
        self.nodes = Nodes(endpoints, token)
        self.backlog = Backlog(options.get("max_events", 10_000), options.get("max_bytes", 16 << 20))
        self.timeout = options.get("timeout", 3.0)
        self.ingest_timeout = options.get("ingest_timeout", 10.0)
        self.closed = False
        self._fail_open = options.get("fail_open", False)
        self._on_rejected = options.get("on_rejected", _log_rejection)
        self._wake = wake

    def check(self, request: Mapping[str, Any]) -> Steps[Decision]:
        try:
            return (yield from self.decide(request))
        except UnavailableError as error:
            return self.degrade(error)

    def decide(self, request: Mapping[str, Any]) -> Steps[Decision]:
        timeout = self.timeout
        if wait_ms := request.get("wait_ms"):
            timeout = max(timeout, 2 * (wait_ms / 1000 + 0.5))
        decision: Decision = yield from self.nodes.post(
            "/v1/check", encode(request), is_decision, timeout, repeatable="reserve_ttl_ms" not in request
        )
        return decision

    def degrade(self, error: UnavailableError) -> Decision:
        if not self._fail_open:
            raise error
        return {"allowed": True, "code": "unavailable", "degraded": True}

    def ingest(self, events: Sequence[Event]) -> Steps[IngestResponse]:
        if not all(event.get("id") for event in events):
            raise ValueError("id: each event needs one, so that a retry counts once; use new_event_id()")
        return self._ingest([encode(event) for event in events], self.ingest_timeout)

    def _ingest(self, events: list[bytes], timeout: float) -> Steps[IngestResponse]:
        def fits(r: Mapping[str, Any]) -> bool:
            return bool(r.get("accepted", 0) + r.get("duplicates", 0) + len(r.get("rejected") or []) == len(events))

        body = b'{"events":[' + b",".join(events) + b"]}"
        response: IngestResponse = yield from self.nodes.post("/v1/ingest", body, fits, timeout)
        return response

    def deliver(self, events: list[bytes], timeout: float) -> Steps[list[Rejection]]:
        """Sends events and returns the rejections. A request that is invalid as a whole is halved."""
        try:
            return (yield from self._ingest(events, timeout)).get("rejected") or []
        except ProblemError as error:
            if error.code not in ("invalid_request", "too_large", "http_413", "not_found", "conflict"):
                raise  # a refused token is not the events' fault
            if len(events) == 1:
                return [{"index": 0, "id": json.loads(events[0])["id"], "code": error.code, "detail": str(error)}]
        half = len(events) // 2
        first = yield from self.deliver(events[:half], timeout)
        second = yield from self.deliver(events[half:], timeout)
        for rejection in second:
            rejection["index"] += half
        return first + second

    def record(self, event: Event) -> str:
        if not event.get("id"):
            event = {"at": now(), **event, "id": new_event_id()}
        self.enqueue(encode(event))
        return event["id"]

    def enqueue(self, event: bytes, room: int = 1) -> None:
        if self.closed:
            raise UnsentError([json.loads(event)])
        self.backlog.add(event, room)
        self._wake()

    def drain(self, exiting: Callable[[], bool]) -> Steps[bool]:
        """Sends the backlog until it is empty or the client is closed.

        While the program is exiting, it gives up after ingest_timeout without progress, and returns False.
        """
        yield LINGER_SECONDS
        failures, deadline = 0, math.inf
        while not self.closed and (batch := self.backlog.head()):
            if time.monotonic() >= deadline:
                log.error("the program is exiting with %d events unsent", self.backlog.added - self.backlog.resolved)
                return False
            if exiting():
                deadline = min(deadline, time.monotonic() + self.ingest_timeout)
            try:
                rejections = yield from self.deliver(batch, self.ingest_timeout)
            except Exception as error:  # whatever it was, the events must stay and be retried
                if failures == 0 and not self.closed:
                    log.warning("%d events could not be sent, and will be retried: %s", len(batch), error)
                yield backoff(0.05, 5, failures)
                failures += 1
                continue
            failures, deadline = 0, math.inf
            for why in rejections:
                try:
                    self._on_rejected(json.loads(batch[why["index"]]), why)
                except Exception:
                    log.exception("on_rejected failed for event %s", why["id"])
            self.backlog.resolve(len(batch))
        return True

    def flush(self, timeout: float) -> Steps[None]:
        target, deadline = self.backlog.added, time.monotonic() + timeout
        while self.backlog.resolved < target:
            if self.closed or time.monotonic() >= deadline:
                raise UnsentError(self.backlog.events())
            self._wake()
            yield FLUSH_POLL_SECONDS

    def close(self, timeout: float) -> Steps[None]:
        if self.closed:
            return
        try:
            with suppress(UnsentError):
                yield from self.flush(timeout)
        finally:
            self.closed = True
        if unsent := self.backlog.events():  # with those that came during the flush
            raise UnsentError(unsent)
