"""The sync client."""

import os
import threading
import time
import weakref
from collections.abc import Sequence
from contextlib import closing
from typing import Self, TypeVar, Unpack

import httpx

from . import _hold
from ._core import Core, Options
from ._nodes import Outcome, Send, Steps
from .wire import CheckRequest, Decision, Event, EventDetails, IngestResponse, Part, Usage

T = TypeVar("T")


class Client:
    """Calls the data plane. Safe for threads. Make one for the process, and close it before the process exits.

    endpoints are the base URLs of several nodes or of one load balancer. http replaces the default HTTP client,
    for a private CA or a proxy; closing it is up to you.
    """

    def __init__(
        self,
        endpoints: str | Sequence[str],
        token: str,
        *,
        http: httpx.Client | None = None,
        **options: Unpack[Options],
    ) -> None:
        self._core = Core(endpoints, token, options, self._wake)
        self._owns_http = http is None
        self._tls = http is not None or httpx.create_ssl_context()  # loaded once, because a fork must stay cheap
        self._http = http or self._new_http()
        self._sender: threading.Thread | None = None
        self._sender_lock = threading.Lock()
        _clients.add(self)

    def check(self, **request: Unpack[CheckRequest]) -> Decision:
        """Asks whether a call fits, and holds nothing. A denial is a decision, not an exception."""
        return self._run(self._core.check(request))

    def reserve(
        self, *, ttl: float = 60, charge_on_expiry: bool = False, **request: Unpack[CheckRequest]
    ) -> "Reservation":
        """Holds usage for ttl seconds, or raises DeniedError. Use the result in a with statement.

        With charge_on_expiry, the reserved amount is charged if the reservation expires, as when this process dies.
        """
        return Reservation(self, self._run(_hold.reserve(self._core, request, ttl, charge_on_expiry)))

    def ingest(self, events: Sequence[Event]) -> IngestResponse:
        """Records 1 to 1,000 events and waits for the acknowledgement. After an error, send the same events again."""
        return self._run(self._core.ingest(events))

    def record(self, event: Event) -> str:
        """Queues an event for the background and returns its id. Never blocks; raises RecorderFullError."""
        return self._core.record(event)

    def flush(self, timeout: float = 30) -> None:
        """Waits for the events queued so far. Raises UnsentError after timeout; the events stay queued."""
        self._run(self._core.flush(timeout))

    def close(self, timeout: float = 30) -> None:
        """Flushes and closes. Raises UnsentError with the events that were not acknowledged."""
        try:
            self._run(self._core.close(timeout))
        finally:
            if self._owns_http:
                self._http.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _new_http(self) -> httpx.Client:
        return httpx.Client(verify=self._tls, limits=httpx.Limits(max_connections=None, max_keepalive_connections=64))

    def _forked(self) -> None:
        """A child must not read its parent's connections, or wait for a lock whose thread it does not have."""
        self._sender, self._sender_lock = None, threading.Lock()
        self._core.nodes.forked()
        self._core.backlog.forked()
        if self._owns_http and not self._core.closed:
            self._http = self._new_http()

    def _wake(self) -> None:
        with self._sender_lock:
            if self._sender is None or not self._sender.is_alive():
                # Not a daemon, so that an exit waits for it. Workers of multiprocessing do not run atexit.
                self._sender = threading.Thread(target=self._send_backlog, name="bursar-recorder", daemon=False)
                self._sender.start()

    def _send_backlog(self) -> None:
        while True:
            drained = self._run(self._core.drain(exiting=lambda: not threading.main_thread().is_alive()))
            with self._sender_lock:  # so that an event queued right now either is seen here or starts a sender
                if not drained or self._core.closed or not self._core.backlog.head():
                    self._sender = None
                    return

    def _run(self, steps: Steps[T]) -> T:
        outcome: Outcome = None
        with closing(steps):
            while True:
                try:
                    step = steps.send(outcome)
                except StopIteration as stop:
                    result: T = stop.value
                    return result
                outcome = self._perform(step)

    def _perform(self, step: Send | float) -> Outcome:
        if not isinstance(step, Send):
            time.sleep(step)
            return None
        try:
            return self._http.post(
                step.url, content=step.body, headers=step.headers, timeout=step.timeout, follow_redirects=False
            )
        except httpx.RequestError as error:
            return error


_clients: weakref.WeakSet[Client] = weakref.WeakSet()


def _after_fork() -> None:
    for client in _clients:
        client._forked()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)


class Reservation(_hold.BaseReservation):
    """A held amount. Leaving its with block settles what was reported, or releases it if nothing was."""

    def __init__(self, client: Client, hold: _hold.Hold) -> None:
        super().__init__(hold)
        self._run = client._run
        self._growing = threading.Lock()

    def grow(self, add: Usage, *, ttl: float | None = None, priced_as: Part | None = None) -> None:
        """Holds add as well and renews the ttl, or raises DeniedError and keeps what was held.

        priced_as names another model that prices the reservation from here on.
        """
        with self._growing:
            self._run(self._hold.grow(add, ttl, priced_as))

    def extend(self, ttl: float | None = None) -> None:
        """Makes the reservation last for ttl seconds from now; by default, for its original ttl."""
        self._run(self._hold.extend(ttl))

    def settle(self, usage: Usage, **details: Unpack[EventDetails]) -> None:
        """Charges usage and frees the rest. If no node responds, the recorder takes the event over."""
        self._run(self._hold.settle(usage, details))

    def close(self) -> None:
        """Settles what was reported, or releases the reservation if nothing was. Later calls do nothing."""
        self._run(self._hold.end())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
