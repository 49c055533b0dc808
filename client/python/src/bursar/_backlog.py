"""The recorder's queue.

Invariant: an event that add has taken stays in the queue, with the same bytes, until Bursar has acknowledged or
rejected it. Each event loop has a sender of its own, so two may send the same batch, which counts once.
"""

import json
import secrets
import threading
import time
from collections import deque
from collections.abc import Iterable, Mapping
from datetime import UTC, datetime
from itertools import islice
from typing import Any

from .errors import RecorderFullError
from .wire import Event

MAX_BATCH_EVENTS = 500
MAX_BATCH_BYTES = (1 << 20) - 1024  # the API's limit, less the commas and brackets
SETTLEMENT_ROOM = 2  # times the bounds: the caller of a settlement may be gone, and could not record it again


def new_event_id() -> str:
    """Returns a unique id for an event. Ids sort by time."""
    return f"{time.time_ns() // 1_000_000:012x}{secrets.token_hex(10)}"


def now() -> str:
    return datetime.now(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def encode(value: object) -> bytes:
    return _ENCODER.encode(value).encode()


def _as_dict(value: object) -> dict[Any, Any]:
    if not isinstance(value, Mapping):
        raise TypeError(f"a {type(value).__name__} cannot be sent: amounts are ints, and times are RFC 3339 strings")
    return dict(value)


_ENCODER = json.JSONEncoder(separators=(",", ":"), allow_nan=False, default=_as_dict)


def first_batch(events: Iterable[bytes]) -> list[bytes]:
    """Returns the first events, as far as their bytes fit one request."""
    batch: list[bytes] = []
    size = 0
    for event in events:
        size += len(event)
        if size > MAX_BATCH_BYTES:
            break
        batch.append(event)
    return batch


class Backlog:
    """Safe for threads."""

    def __init__(self, max_events: int, max_bytes: int) -> None:
        self._max_events, self._max_bytes = max_events, max_bytes
        self._queue: deque[bytes] = deque()
        self._commits: deque[int] = deque()  # the numbers of the queued events that end a reservation
        self._bytes = 0
        self._lock = threading.Lock()
        self.added = 0
        self.resolved = 0

    def add(self, event: bytes, room: float, is_commit: bool) -> None:
        if len(event) > MAX_BATCH_BYTES:
            raise ValueError(f"the event has {len(event)} bytes, and the limit is {MAX_BATCH_BYTES}")
        with self._lock:
            if len(self._queue) >= room * self._max_events or self._bytes + len(event) > room * self._max_bytes:
                raise RecorderFullError(json.loads(event))
            if is_commit:
                self._commits.append(self.added)
            self._queue.append(event)
            self._bytes += len(event)
            self.added += 1

    def forked(self) -> None:
        """Another thread may have been in the middle of a change. Both processes send the events, which count once."""
        self._lock = threading.Lock()
        self._bytes, self.added = sum(map(len, self._queue)), self.resolved + len(self._queue)

    def __len__(self) -> int:
        return len(self._queue)

    def commits(self) -> int:
        return len(self._commits)

    def head(self) -> tuple[int, list[bytes]]:
        """Returns the number of the oldest event, and as many events from there as one request may carry."""
        with self._lock:
            return self.resolved, first_batch(islice(self._queue, MAX_BATCH_EVENTS))

    def resolve(self, end: int) -> None:
        """Drops the events before this number."""
        with self._lock:
            while self.resolved < end:
                self._bytes -= len(self._queue.popleft())
                self.resolved += 1
            while self._commits and self._commits[0] < end:
                self._commits.popleft()

    def events(self) -> list[Event]:
        with self._lock:
            return [json.loads(event) for event in self._queue]
