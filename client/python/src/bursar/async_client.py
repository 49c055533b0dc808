"""The client for asyncio."""

import asyncio
from collections.abc import Coroutine, Generator, Sequence
from contextlib import closing, suppress
from typing import Any, Self, TypeVar, Unpack

import httpx

from . import _hold
from ._core import Core, Options, log
from ._nodes import Outcome, Send, Steps
from .errors import BursarError
from .wire import CheckRequest, Decision, Event, EventDetails, IngestResponse, Part, Usage

T = TypeVar("T")


class AsyncClient:
    """Client for one event loop. Cancelling a task never leaves its reservation held or its usage uncharged."""

    def __init__(
        self,
        endpoints: str | Sequence[str],
        token: str,
        *,
        http: httpx.AsyncClient | None = None,
        **options: Unpack[Options],
    ) -> None:
        self._core = Core(endpoints, token, options, self._wake)
        self._http = http or httpx.AsyncClient(limits=httpx.Limits(max_connections=None, max_keepalive_connections=64))
        self._owns_http = http is None
        self._sender: asyncio.Task[None] | None = None
        self._tasks: set[asyncio.Task[Any]] = set()

    async def check(self, **request: Unpack[CheckRequest]) -> Decision:
        """Asks whether a call fits, and holds nothing. A denial is a decision, not an exception."""
        return await self._run(self._core.check(request))

    def reserve(
        self, *, ttl: float = 60, charge_on_expiry: bool = False, **request: Unpack[CheckRequest]
    ) -> "PendingReservation":
        """Holds usage for ttl seconds, or raises DeniedError. Use it with async with, or await it and close it.

        With charge_on_expiry, the reserved amount is charged if the reservation expires, as when this process dies.
        """
        return PendingReservation(self, _hold.reserve(self._core, request, ttl, charge_on_expiry))

    async def ingest(self, events: Sequence[Event]) -> IngestResponse:
        """Records 1 to 1,000 events and waits for the acknowledgement. After an error, send the same events again."""
        return await self._run(self._core.ingest(events))

    def record(self, event: Event) -> str:
        """Queues an event for the background and returns its id. Never blocks; raises RecorderFullError."""
        asyncio.get_running_loop()  # without a loop, fail before the event is queued
        return self._core.record(event)

    async def flush(self, timeout: float = 30) -> None:
        """Waits for the events queued so far. Raises UnsentError after timeout; the events stay queued."""
        await self._run(self._core.flush(timeout))

    async def close(self, timeout: float = 30) -> None:
        """Flushes and closes. Raises UnsentError with the events that were not acknowledged."""
        try:
            while self._tasks:
                await asyncio.wait(self._tasks)
            await self._run(self._core.close(timeout))
        finally:
            if self._sender:
                self._sender.cancel()
                await asyncio.wait([self._sender])
            if self._owns_http:
                await self._http.aclose()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def _wake(self) -> None:
        if self._sender is None or self._sender.done():
            self._sender = asyncio.create_task(self._send_backlog())

    async def _send_backlog(self) -> None:
        try:
            await self._run(self._core.drain(exiting=lambda: False))
        except asyncio.CancelledError:
            if not self._core.closed:  # asyncio.run is ending, and waits for this task
                await self._run(self._core.drain(exiting=lambda: True))
            raise

    def _spawn(self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Starts work that must outlive a cancelled caller. close waits for it."""
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def _run(self, steps: Steps[T]) -> T:
        outcome: Outcome = None
        with closing(steps):
            while True:
                try:
                    step = steps.send(outcome)
                except StopIteration as stop:
                    result: T = stop.value
                    return result
                outcome = await self._perform(step)

    async def _perform(self, step: Send | float) -> Outcome:
        if not isinstance(step, Send):
            await asyncio.sleep(step)
            return None
        try:
            async with asyncio.timeout(step.timeout):
                return await self._http.post(
                    step.url, content=step.body, headers=step.headers, timeout=step.timeout, follow_redirects=False
                )
        except (httpx.RequestError, TimeoutError) as error:
            return error


class AsyncReservation(_hold.BaseReservation):
    """A held amount. Leaving its async with block settles what was reported, or releases it if nothing was."""

    def __init__(self, client: AsyncClient, hold: _hold.Hold) -> None:
        super().__init__(hold)
        self._client = client
        self._growing = asyncio.Lock()

    async def grow(self, add: Usage, *, ttl: float | None = None, priced_as: Part | None = None) -> None:
        """Holds add as well and renews the ttl, or raises DeniedError and keeps what was held.

        priced_as names another model that prices the reservation from here on.
        """
        async with self._growing:
            await self._client._run(self._hold.grow(add, ttl, priced_as))

    async def extend(self, ttl: float | None = None) -> None:
        """Makes the reservation last for ttl seconds from now; by default, for its original ttl."""
        await self._client._run(self._hold.extend(ttl))

    async def settle(self, usage: Usage, **details: Unpack[EventDetails]) -> None:
        """Charges usage and frees the rest. If no node responds, the recorder takes the event over."""
        self.report(usage, **details)
        await self.close()

    async def close(self) -> None:
        """Settles what was reported, or releases the reservation if nothing was. Later calls do nothing."""
        task = self._client._spawn(self._client._run(self._hold.end()))
        try:
            await asyncio.shield(task)
        except asyncio.CancelledError:
            task.add_done_callback(_log_failure)
            raise


def _log_failure(task: asyncio.Task[None]) -> None:
    if not task.cancelled() and (error := task.exception()):
        log.error("the reservation of a cancelled task could not be settled: %s", error)


class PendingReservation:
    """The result of AsyncClient.reserve."""

    def __init__(self, client: AsyncClient, steps: Steps[_hold.Hold]) -> None:
        self._client, self._steps = client, steps

    def __await__(self) -> Generator[Any, None, AsyncReservation]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> AsyncReservation:
        task = self._client._spawn(self._client._run(self._steps))
        try:
            self._reservation = AsyncReservation(self._client, await asyncio.shield(task))
        except asyncio.CancelledError:
            self._client._spawn(self._release(task))
            raise
        return self._reservation

    async def __aexit__(self, *_: object) -> None:
        await self._reservation.close()

    async def _release(self, task: asyncio.Task[_hold.Hold]) -> None:
        with suppress(BursarError):  # nothing is held then
            await self._client._run((await task).end())
