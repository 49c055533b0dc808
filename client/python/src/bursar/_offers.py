"""Second copies of the events that a node has acknowledged without a quorum.

Such an event is on one disk, so it is offered once to another node, with the same bytes. The caller has its
acknowledgement already: an offer that fails is no loss, and offers take no room in the recorder's queue.
"""

import logging
import threading
import time
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass

from ._nodes import Nodes, Request, Steps, TimeLimit

log = logging.getLogger("bursar")

MAX_QUEUED_BYTES = 4 << 20  # further events are not offered
MAX_JOINED_BYTES = 8_000  # small offers share a request, as far as a firewall lets its body pass
POLL_SECONDS = 0.01
PATH = "/v1/ingest?ack=node"  # there is probably no majority, and to wait for one would hold up later offers


@dataclass
class _Offer:
    holder: str  # the URL that has acknowledged the events
    events: bytes  # with commas between them


class Offers:
    """Safe for threads. wake sees to it that send_all runs in the background."""

    def __init__(self, nodes: Nodes, timeout: float, wake: Callable[[], None]) -> None:
        self._nodes = nodes
        self._timeout = timeout
        self._wake = wake
        self._failures = 0
        self.forked()

    def forked(self) -> None:
        """A child leaves the offers to its parent."""
        self._lock = threading.Lock()
        self._queue: deque[_Offer] = deque()
        self._bytes = 0
        self._under_way = 0

    def add(self, holder: str, events: list[bytes]) -> None:
        joined = b",".join(events)
        with self._lock:
            if not joined or self._bytes + len(joined) > MAX_QUEUED_BYTES:
                return
            last = self._queue[-1] if self._queue else None
            if last and last.holder == holder and len(last.events) + len(joined) < MAX_JOINED_BYTES:
                joined = b"," + joined
                last.events += joined
            else:
                self._queue.append(_Offer(holder, joined))
            self._bytes += len(joined)
        self._wake()

    def has_queued(self) -> bool:
        return bool(self._queue)

    def is_busy(self) -> bool:
        return bool(self._queue or self._under_way)

    def clear(self) -> None:
        with self._lock:
            self._queue.clear()
            self._bytes = 0

    def send_all(self) -> Steps[None]:
        while self._queue:
            yield from self._send_next(self._timeout)

    def finish(self, seconds: float) -> Steps[None]:
        """Sends and awaits the offers for so long, or until one fails: the other nodes are then probably away."""
        deadline = time.monotonic() + min(seconds, self._timeout)
        failures = self._failures
        while self.is_busy() and self._failures == failures and (left := deadline - time.monotonic()) > 0:
            if self._queue:
                yield from self._send_next(left)
            else:
                yield POLL_SECONDS

    def _send_next(self, seconds: float) -> Steps[None]:
        with self._lock:
            if not self._queue:
                return
            self._under_way += 1  # first, because is_busy takes no lock
            offer = self._queue.popleft()
            self._bytes -= len(offer.events)
        body = b'{"events":[%b]}' % offer.events
        others = max(1, len(self._nodes) - 1)  # a single endpoint may be a balancer
        request = Request("POST", PATH, body, repeatable=False, avoid=offer.holder, max_tries=others)
        try:
            yield from self._nodes.send(request, lambda _: None, TimeLimit(seconds), share=1)
        except Exception as error:  # no caller could handle it
            self._failures += 1
            log.debug("events that one node has acknowledged got no second copy: %s", error)
        except BaseException:  # an event loop that ends cancels its tasks, and then finishes the offers
            with self._lock:
                self._queue.appendleft(offer)
                self._bytes += len(offer.events)
            raise
        finally:
            with self._lock:
                self._under_way -= 1
