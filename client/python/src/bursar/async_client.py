"""The client for asyncio."""

from __future__ import annotations

import asyncio
from collections.abc import Generator, Sequence
from typing import Any, Self, Unpack

import httpx

from . import _hold
from ._connections import AsyncConnections
from ._core import Core, Options, Stats, log
from ._nodes import Steps
from .wire import CheckRequest, Decision, Event, EventDetails, IngestResponse, Part, ProviderUsage, Usage


class AsyncClient:
    """Client for asyncio, in any number of event loops.

    Cancelling a task never leaves its reservation held or its usage uncharged.
    """

    def __init__(
        self,
        endpoints: str | Sequence[str] | None = None,
        token: str | None = None,
        *,
        http: httpx.AsyncClient | None = None,
        **options: Unpack[Options],
    ) -> None:
        self._core = Core(endpoints, token, options, self)
        self._connections = AsyncConnections(http, self._drain_at_loop_end)
        self._run = self._connections.run

    async def check(self, **request: Unpack[CheckRequest]) -> Decision:
        """Asks whether a call fits, and holds nothing. A refusal is a false decision, not an exception."""
        return await self._run(self._core.check(request))

    def reserve(
        self, *, ttl: float = 60, charge_on_expiry: bool = False, **request: Unpack[CheckRequest]
    ) -> PendingReservation:
        """Holds usage for ttl seconds, or raises DeniedError. Use it with async with, or await it and close it.

        With charge_on_expiry, the reserved amount is charged if the reservation expires, as when this process dies.
        """
        return PendingReservation(self, _hold.reserve(self._core, request, ttl, charge_on_expiry))

    async def ingest(self, events: Sequence[Event]) -> IngestResponse:
        """Records events and waits for the acknowledgement. After an error, send the same events again.

        Their number has no limit. A bad event is in the response's rejected, and the others are recorded.
        An event without an id raises ValueError, and then none is sent.
        """
        return await self._run(self._core.ingest(events))

    def record(self, event: Event) -> str:
        """Queues an event for the background and returns its id. Never blocks; raises RecorderFullError."""
        asyncio.get_running_loop()  # without a loop, fail before the event is queued
        return self._core.record(event)

    def stats(self) -> Stats:
        return self._core.stats()

    async def flush(self, timeout: float = 30) -> None:
        """Waits for the events queued so far. Raises UnsentError after timeout; the events stay queued."""
        await self._run(self._core.flush(timeout))

    async def close(self, timeout: float = 30) -> None:
        """Ends open reservations, flushes and closes. Raises UnsentError with the unacknowledged events."""
        state = self._connections.state()
        try:
            await state.wait()
            await self._run(self._core.close(timeout))
            await state.wait()
        finally:
            await state.stop_sender()
            await self._connections.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def _forked(self) -> None:
        """A child has event loops of its own."""

    def _run_at_exit(self, steps: Steps[None]) -> None:
        self._connections.run_without_loop(steps)

    def _wake(self) -> None:
        try:
            state = self._connections.state()
        except RuntimeError:  # no loop runs: the next one sends, or the program's exit
            return
        if not state.ending and (state.sender is None or state.sender.done()):
            state.sender = asyncio.create_task(self._run(self._core.drain(exiting=lambda: False)))

    def _wake_offers(self) -> None:
        try:
            state = self._connections.state()
        except RuntimeError:  # no loop runs: the program is exiting, and finishes the offers
            return
        is_idle = state.offerer is None or state.offerer.done()
        if is_idle and not state.ending:
            state.offerer = asyncio.create_task(self._run(self._core.send_offers()))

    async def _drain_at_loop_end(self) -> None:
        await self._run(self._core.drain_at_exit())

    def _keep_alive(self, hold: _hold.Hold) -> None:
        state = self._connections.state()
        state.renewals.add(hold, lambda steps: state.spawn(self._run(steps)))

    def _end(self, hold: _hold.Hold) -> asyncio.Task[None]:
        """Ends a hold in a task that outlives a cancelled caller."""

        def restart(task: asyncio.Task[None]) -> None:
            if task.cancelled() and not hold.ended:  # asyncio.run has cancelled it before its first step
                self._end(hold).add_done_callback(_log_failure)

        task = self._connections.state().spawn(self._run(hold.end()))
        task.add_done_callback(restart)
        return task


class AsyncReservation(_hold.BaseReservation):
    """A held amount. Leaving its async with block settles what was reported.

    It is renewed while the block runs, for an hour at most. A block without a report is charged the reserved amount,
    unless it has called release or ends by an exception.
    """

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

    async def settle(
        self, usage: Usage | ProviderUsage | None, *, fixed: Usage | None = None, **details: Unpack[EventDetails]
    ) -> None:
        """Charges usage and frees the rest. If no node responds, the recorder takes the event over."""
        self.report(usage, fixed=fixed, **details)
        await self.close()

    async def cost(self) -> int | None:
        """Returns the last report's cost in nano-dollars at the current prices, or None if it has no price."""
        return await self._client._run(self._hold.cost())

    async def release(self) -> None:
        """Frees the reservation of a call that was not made, uncharged. Usage that was reported is still charged."""
        await self.close()

    async def close(self) -> None:
        """Settles what was reported, or releases the reservation if nothing was. Later calls do nothing."""
        task = self._client._end(self._hold)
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
        return self._reserve().__await__()

    async def __aenter__(self) -> AsyncReservation:
        reservation = await self._reserve()
        reservation._hold.in_block = True
        self._client._keep_alive(reservation._hold)
        return reservation

    async def _reserve(self) -> AsyncReservation:
        task = self._client._connections.state().spawn(self._client._run(self._steps))
        try:
            self._reservation = AsyncReservation(self._client, await asyncio.shield(task))
        except asyncio.CancelledError:
            if task.done():
                self._release(task)
            else:
                task.add_done_callback(self._release)
            raise
        return self._reservation

    async def __aexit__(self, failure: type[BaseException] | None, *_: object) -> None:
        if failure is None:
            self._reservation._hold.complete()
        await self._reservation.close()

    def _release(self, task: asyncio.Task[_hold.Hold]) -> None:
        if not task.cancelled() and task.exception() is None:
            self._client._end(task.result()).add_done_callback(_log_failure)
