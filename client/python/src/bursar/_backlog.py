"""The recorder's queue.

Invariant: an event that add has taken stays in the queue, with the same bytes, until Bursar has acknowledged or
rejected it. Each event loop has a sender of its own, so two may send the same batch, which counts once.
An event that a firewall blocks is set aside within the queue, so that later events pass it.
"""

import json
import secrets
import threading
import time
from collections import OrderedDict
from collections.abc import Callable, Iterable, Mapping
from datetime import UTC, datetime
from itertools import islice
from typing import Any, NamedTuple

from .errors import RecorderFullError
from .wire import Event, Rejection

MAX_BATCH_EVENTS = 500
MAX_BATCH_BYTES = (1 << 20) - 1024  # the API's limit, less the commas and brackets
SETTLEMENT_ROOM = 2  # times the bounds: the caller of a settlement may be gone, and could not record it again

type Estimate = Callable[[Rejection], bytes]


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


class Entry(NamedTuple):
    """A queued event. Numbers rise in the order of queuing."""

    number: int
    event: bytes
    is_commit: bool  # the event ends a reservation
    estimate: Estimate | None  # makes the event that is charged if Bursar rejects this one


class Backlog:
    """Safe for threads. A method ignores an entry that another sender has resolved or replaced."""

    def __init__(self, max_events: int, max_bytes: int) -> None:
        self._max_events, self._max_bytes = max_events, max_bytes
        self._entries: OrderedDict[int, Entry] = OrderedDict()
        self._blocked: OrderedDict[int, None] = OrderedDict()  # their numbers, the next to be tried first
        self._bytes = 0
        self._lock = threading.Lock()
        self.added = 0

    def add(self, event: bytes, room: float, is_commit: bool, estimate: Estimate | None) -> None:
        if len(event) > MAX_BATCH_BYTES:
            raise ValueError(f"the event has {len(event)} bytes, and the limit is {MAX_BATCH_BYTES}")
        with self._lock:
            if len(self._entries) >= room * self._max_events or self._bytes + len(event) > room * self._max_bytes:
                raise RecorderFullError(json.loads(event))
            self.added += 1
            self._entries[self.added] = Entry(self.added, event, is_commit, estimate)
            self._bytes += len(event)

    def forked(self) -> None:
        """Another thread may have been in the middle of a change. Both processes send the events, which count once."""
        self._lock = threading.Lock()
        self._bytes = sum(len(entry.event) for entry in self._entries.values())
        self._blocked.clear()

    def __len__(self) -> int:
        return len(self._entries)

    def commits(self) -> int:
        with self._lock:
            return sum(entry.is_commit for entry in self._entries.values())

    def has_any_of_first(self, count: int) -> bool:
        """Says whether any of the first count events that were ever added is still queued."""
        with self._lock:
            return next(iter(self._entries), count + 1) <= count

    def head(self) -> list[Entry]:
        """Returns the oldest entries that are not blocked, as many as one request may carry."""
        with self._lock:
            unblocked = (entry for entry in self._entries.values() if entry.number not in self._blocked)
            entries = list(islice(unblocked, MAX_BATCH_EVENTS))
        return entries[: len(first_batch(entry.event for entry in entries))]

    def has(self, entry: Entry) -> bool:
        return self._entries.get(entry.number) is entry

    def resolve(self, entries: Iterable[Entry]) -> None:
        with self._lock:
            for entry in filter(self.has, entries):
                del self._entries[entry.number]
                self._blocked.pop(entry.number, None)
                self._bytes -= len(entry.event)

    def replace(self, entry: Entry, event: bytes) -> None:
        """Puts an event in the entry's place, so that a flush which waits for the entry waits for the event too."""
        with self._lock:
            if self.has(entry):
                self._entries[entry.number] = entry._replace(event=event, estimate=None)
                self._bytes += len(event) - len(entry.event)

    def block(self, entries: Iterable[Entry]) -> None:
        with self._lock:
            for entry in filter(self.has, entries):
                self._blocked[entry.number] = None
                self._blocked.move_to_end(entry.number)

    def unblock_all(self) -> None:
        with self._lock:
            self._blocked.clear()

    def is_all_blocked(self) -> bool:
        return 0 < len(self._blocked) == len(self._entries)

    def next_blocked(self) -> list[Entry]:
        """Returns the blocked entry that has waited longest for a try, if there is one."""
        with self._lock:
            return [self._entries[number] for number in islice(self._blocked, 1)]

    def events(self) -> list[Event]:
        with self._lock:
            return [json.loads(entry.event) for entry in self._entries.values()]
