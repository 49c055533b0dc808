"""The sync client."""

from __future__ import annotations

import sys
import threading
from collections.abc import Sequence
from contextlib import suppress
from typing import Self, Unpack

import httpx

from . import _hold
from ._connections import Connections
from ._core import Core, Options, Stats, log
from ._nodes import Steps
from ._renewal import ThreadRenewals, start_daemon
from .errors import UnsentError
from .wire import CheckRequest, Decision, Event, EventDetails, IngestResponse, Part, ProviderUsage, Usage


def _exiting() -> bool:
    return not threading.main_thread().is_alive()


def _is_pool_worker() -> bool:
    """A daemonic process, such as a worker of multiprocessing.Pool, is terminated without notice."""
    multiprocessing = sys.modules.get("multiprocessing")
    return bool(multiprocessing and multiprocessing.current_process().daemon)


class Client:
    """Calls the data plane. Safe for threads. Make one for the process, and close it before the process exits.

    endpoints are the base URLs of several nodes or of one load balancer. http replaces the default HTTP client,
    for a private CA or a proxy; closing it is up to you.

    Without endpoints it reads BURSAR_ENDPOINT, and then also BURSAR_TOKEN unless it is given a token.
    With a token of one account, checks and events may leave out account.
    """

    def __init__(
        self,
        endpoints: str | Sequence[str] | None = None,
        token: str | None = None,
        *,
        http: httpx.Client | None = None,
        **options: Unpack[Options],
    ) -> None:
        self._core = Core(endpoints, token, options, self)
        self._connections = Connections(http)
        self._run = self._connections.run
        self._renewals = ThreadRenewals(self._run)
        self._sender: threading.Thread | None = None
        self._sender_lock = threading.Lock()
        self._is_offering = False
        self._behind = False  # a pool worker has waited in vain, and does not wait again until all is sent

    def check(self, **request: Unpack[CheckRequest]) -> Decision:
        """Asks whether a call fits, and holds nothing. A refusal is a false decision, not an exception."""
        return self._run(self._core.check(request))

    def reserve(
        self, *, ttl: float = 60, charge_on_expiry: bool = False, **request: Unpack[CheckRequest]
    ) -> Reservation:
        """Holds usage for ttl seconds, or raises DeniedError. Use the result in a with statement.

        With charge_on_expiry, the reserved amount is charged if the reservation expires, as when this process dies.
        """
        return Reservation(self, self._run(_hold.reserve(self._core, request, ttl, charge_on_expiry)))

    def ingest(self, events: Sequence[Event]) -> IngestResponse:
        """Records events and waits for the acknowledgement. After an error, send the same events again.

        Their number has no limit. A bad event is in the response's rejected, and the others are recorded.
        An event without an id raises ValueError, and then none is sent.
        """
        return self._run(self._core.ingest(events))

    def record(self, event: Event) -> str:
        """Queues an event for the background and returns its id. Raises RecorderFullError.

        It does not block, except in a pool worker, where it waits for the acknowledgement up to the timeout.
        """
        event_id = self._core.record(event)
        if _is_pool_worker() and not self._behind:
            try:
                self.flush(self._core.timeout)
            except UnsentError as error:
                self._behind = True
                log.error("%s, and are lost if this worker is terminated", error)
        return event_id

    def stats(self) -> Stats:
        return self._core.stats()

    def flush(self, timeout: float = 30) -> None:
        """Waits for the events queued so far. Raises UnsentError after timeout; the events stay queued."""
        self._run(self._core.flush(timeout))

    def close(self, timeout: float = 30) -> None:
        """Ends open reservations, flushes and closes. Raises UnsentError with the unacknowledged events."""
        try:
            self._run(self._core.close(timeout))
        finally:
            self._connections.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _forked(self) -> None:
        self._sender, self._sender_lock = None, threading.Lock()
        self._is_offering = False
        self._renewals = ThreadRenewals(self._run)

    def _run_at_exit(self, steps: Steps[None]) -> None:
        self._run(steps)

    def _wake(self) -> None:
        # Once the main thread runs exit handlers, nothing waits for a new thread.
        if not (_exiting() and threading.current_thread() is threading.main_thread()):
            with self._sender_lock, suppress(RuntimeError):  # some versions of Python start no thread at exit
                if self._sender is None or not self._sender.is_alive():
                    # Not a daemon, so that an exit waits for it. Workers of multiprocessing do not run atexit.
                    self._sender = threading.Thread(target=self._send_backlog, name="bursar-recorder", daemon=False)
                    self._sender.start()
                return
        self._run(self._core.drain_at_exit())

    def _wake_offers(self) -> None:
        """The thread is a daemon: an exit finishes the offers by itself, within the timeout."""
        with self._sender_lock:
            self._is_offering = self._is_offering or start_daemon(self._send_offers, name="bursar-offers")

    def _send_offers(self) -> None:
        while True:
            self._run(self._core.send_offers())
            with self._sender_lock:  # so that an offer queued right now either is seen here or starts a thread
                if not self._core.offers.has_queued():
                    self._is_offering = False
                    return

    def _send_backlog(self) -> None:
        while True:
            drained = self._run(self._core.drain(_exiting, linger=not _is_pool_worker()))
            with self._sender_lock:  # so that an event queued right now either is seen here or starts a sender
                if not drained or not self._core.has_queued():
                    self._sender, self._behind = None, False
                    return


class Reservation(_hold.BaseReservation):
    """A held amount. Leaving its with block settles what was reported.

    It is renewed while the block runs, for an hour at most. A block without a report is charged the reserved amount,
    unless it has called release or ends by an exception.
    """

    def __init__(self, client: Client, hold: _hold.Hold) -> None:
        super().__init__(hold)
        self._client = client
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

    def settle(
        self, usage: Usage | ProviderUsage | None, *, fixed: Usage | None = None, **details: Unpack[EventDetails]
    ) -> None:
        """Charges usage and frees the rest. If no node responds, the recorder takes the event over."""
        self._run(self._hold.settle(usage, details, fixed))

    def cost(self) -> int | None:
        """Returns the last report's cost in nano-dollars at the current prices, or None if it has no price."""
        return self._run(self._hold.cost())

    def release(self) -> None:
        """Frees the reservation of a call that was not made, uncharged. Usage that was reported is still charged."""
        self.close()

    def close(self) -> None:
        """Settles what was reported, or releases the reservation if nothing was. Later calls do nothing."""
        self._run(self._hold.end())

    def __enter__(self) -> Self:
        self._hold.in_block = True
        self._client._renewals.add(self._hold)
        return self

    def __exit__(self, failure: type[BaseException] | None, *_: object) -> None:
        if failure is None:
            self._hold.complete()
        self.close()
