"""HTTP connections, which perform the steps of an operation.

The data plane's requests go over _sockets. httpx has the control plane, proxies, and a caller's own client.
"""

import asyncio
import errno
import os
import ssl
from collections import defaultdict
from collections.abc import AsyncGenerator, Awaitable, Callable, Coroutine
from contextlib import closing, suppress
from dataclasses import dataclass, field
from time import monotonic, sleep
from typing import Any

import httpx

from ._countdown import SILENT_SHARE, Countdown, Ticker
from ._http import Address, Response, request_bytes
from ._lane import Lane
from ._nodes import Outcome, Route, Send, Steps
from ._renewal import LoopRenewals
from ._sockets import AsyncSocket, Idle, Socket

POOL = httpx.Limits(max_connections=None, max_keepalive_connections=64)
NO_POOL = httpx.Limits(max_connections=None, max_keepalive_connections=0)


def _tls_context(http: object) -> ssl.SSLContext:
    """Loads the trusted certificates once, because a fork must stay cheap. A caller's own client has its own."""
    return ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT) if http else httpx.create_ssl_context()


def _not_connected(step: Send, error: Exception) -> httpx.ConnectError:
    """Raises error if it is this process that can open no more files, while the node answers."""
    is_out_of_files = isinstance(error, OSError) and error.errno in (errno.EMFILE, errno.ENFILE)
    if is_out_of_files and monotonic() - step.route.answered_at < step.timeout * SILENT_SHARE:
        raise error
    return httpx.ConnectError(str(error) or "timed out")


class Connections:
    """Safe for threads and forks. After close, each request has a connection of its own."""

    def __init__(self, http: httpx.Client | None) -> None:
        self._owned = http is None
        self._tls = _tls_context(http)
        self._limits = POOL
        self._http = http or self._new_http()
        self._idle: defaultdict[Route, Idle[Socket]] = defaultdict(Idle)
        self._pid = os.getpid()

    def _new_http(self) -> httpx.Client:
        return httpx.Client(verify=self._tls, limits=self._limits)

    def _leave_parents_connections(self) -> None:
        if self._owned and self._pid != os.getpid():
            self._idle = defaultdict(Idle)
            self._http = self._new_http()
            self._pid = os.getpid()

    def close(self) -> None:
        if self._owned and self._limits is POOL:
            self._limits = NO_POOL
            self._leave_parents_connections()
            pooled, self._http = self._http, self._new_http()
            pooled.close()
            for idle in list(self._idle.values()):
                idle.close()

    def run[T](self, steps: Steps[T]) -> T:
        resume: Callable[[Any], Send | float] = steps.send
        outcome: Outcome | BaseException = None
        with closing(steps):
            while True:
                try:
                    step = resume(outcome)
                except StopIteration as stop:
                    result: T = stop.value
                    return result
                try:
                    resume, outcome = steps.send, self._perform(step)
                except BaseException as error:
                    resume, outcome = steps.throw, error

    def _perform(self, step: Send | float) -> Outcome:
        if not isinstance(step, Send):
            sleep(step)
            return None
        self._leave_parents_connections()
        if self._owned and step.route.address:
            return self._send_directly(step, step.route.address)
        while True:
            began = monotonic()
            outcome = self._send_by_httpx(step)
            step.spent = min(monotonic() - began, step.timeout)
            is_own_backlog = isinstance(outcome, httpx.PoolTimeout) and step.route.answered_at > began
            if not is_own_backlog:
                return outcome

    def _send_directly(self, step: Send, address: Address) -> Outcome:
        idle, countdown = self._idle[step.route], Countdown(step.timeout)
        connection = response = None
        try:
            connection = idle.take() or Socket.connect(address, self._tls, step.timeout, countdown)
            request = request_bytes(address, step.method, step.path, step.headers, step.body)
            response = connection.exchange(request, countdown)
            return response
        except (OSError, ValueError) as error:
            idle.close()  # they have probably met the same fate
            if isinstance(error, TimeoutError):
                countdown.spent = step.timeout
            return error if connection else _not_connected(step, error)
        finally:
            countdown.is_over()
            step.spent = countdown.spent
            if connection and response and response.reusable and self._limits is POOL:
                idle.put(connection)
            elif connection:
                connection.close()

    def _send_by_httpx(self, step: Send) -> Outcome:
        http, url = self._http, step.route.url + step.path
        request = http.build_request(step.method, url, content=step.body, headers=step.headers, timeout=step.timeout)
        try:
            response = http.send(request, stream=step.stream, follow_redirects=False)
            if not response.is_success:
                response.read()
        except httpx.RequestError as error:
            return error
        return response


@dataclass
class LoopState:
    """What a client has in one event loop. No other loop can use it."""

    http: httpx.AsyncClient | None = None
    lanes: defaultdict[Route, Lane] = field(default_factory=lambda: defaultdict(Lane))
    ticker: Ticker = field(default_factory=Ticker)
    tasks: set[asyncio.Task[Any]] = field(default_factory=set)
    sender: asyncio.Task[Any] | None = None
    renewals: LoopRenewals = field(default_factory=LoopRenewals)
    ending: bool = False
    finalizer: AsyncGenerator[None] | None = None

    def spawn[T](self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Starts work that must outlive a cancelled caller."""
        task = asyncio.create_task(work)
        self.tasks.add(task)
        task.add_done_callback(self.tasks.discard)
        return task

    async def wait(self) -> None:
        while self.tasks:
            await asyncio.wait(self.tasks)

    async def stop_sender(self) -> None:
        if self.sender:
            self.sender.cancel()
            await asyncio.wait([self.sender])


class AsyncConnections:
    """Connections for each event loop. on_loop_end runs when asyncio.run ends, after all tasks have."""

    def __init__(
        self, http: httpx.AsyncClient | None, on_loop_end: Callable[[], Awaitable[None]] | None = None
    ) -> None:
        self._given, self._on_loop_end = http, on_loop_end
        self._tls = _tls_context(http)
        self._limits = POOL
        self._loops: dict[asyncio.AbstractEventLoop, LoopState] = {}

    def state(self) -> LoopState:
        loop = asyncio.get_running_loop()
        if (state := self._loops.get(loop)) is None:
            for other in list(self._loops):
                if other.is_closed():
                    self._loops.pop(other, None)
            state = self._loops[loop] = LoopState()
            # asyncio has no hook for the end of a loop, but it closes the async generators that have started.
            state.finalizer = self._finalize(state)
            with suppress(StopIteration):
                state.finalizer.asend(None).send(None)
        return state

    async def _finalize(self, state: LoopState) -> AsyncGenerator[None]:
        loop = asyncio.get_running_loop()
        try:
            yield
        finally:
            if not loop.is_closed():
                state.ending = True
                await asyncio.sleep(0)  # the caller's generators are closing too, and may end reservations
                await state.wait()
                await state.stop_sender()
                if self._on_loop_end:
                    await self._on_loop_end()
                await self._disconnect(state)

    async def _disconnect(self, state: LoopState) -> None:
        for lane in state.lanes.values():
            lane.idle.close()
        await asyncio.sleep(0)  # a transport closes its socket in the next turn
        http, state.http = state.http, None
        if http:
            await http.aclose()

    async def close(self) -> None:
        """From now on, each request has a connection of its own."""
        if self._limits is POOL:
            self._limits = NO_POOL
            await self._disconnect(self.state())

    def run_without_loop(self, steps: Steps[None]) -> None:
        """For the program's exit, when asyncio can no longer start the threads that resolve names."""
        if self._given:
            asyncio.run(self.run(steps))
        else:
            with closing(Connections(None)) as connections:
                connections.run(steps)

    async def run[T](self, steps: Steps[T]) -> T:
        resume: Callable[[Any], Send | float] = steps.send
        outcome: Outcome | BaseException = None
        with closing(steps):
            while True:
                try:
                    step = resume(outcome)
                except StopIteration as stop:
                    result: T = stop.value
                    return result
                try:
                    work = self._perform(step) if isinstance(step, Send) else asyncio.sleep(step)
                    resume, outcome = steps.send, await work
                except BaseException as error:
                    resume, outcome = steps.throw, error

    async def _perform(self, step: Send) -> Outcome:
        state = self.state()
        lane = state.lanes[step.route]
        has_turn = lane.take_turn() or await lane.wait_for_turn(step, state.ticker)
        countdown = Countdown(step.timeout)
        try:
            if self._given or not step.route.address:
                return await state.ticker.within(countdown, self._send_by_httpx(step, state))
            return await self._send_directly(step, step.route.address, lane.idle, state.ticker, countdown)
        except TimeoutError as error:
            return error
        finally:
            countdown.is_over()
            step.spent += countdown.spent
            if has_turn:
                lane.end_turn()

    async def _send_directly(
        self, step: Send, address: Address, idle: Idle[AsyncSocket], ticker: Ticker, countdown: Countdown
    ) -> Outcome:
        connection = None
        response: Response | None = None
        try:
            connection = idle.take() or await ticker.within(countdown, AsyncSocket.connect(address, self._tls))
            ticker.add(countdown, connection.time_out)
            request = request_bytes(address, step.method, step.path, step.headers, step.body)
            response = await connection.exchange(request)
            return response
        except (OSError, ValueError) as error:
            idle.close()  # they have probably met the same fate
            return error if connection else _not_connected(step, error)
        finally:
            ticker.remove(countdown)
            if connection and response and response.reusable and self._limits is POOL:
                idle.put(connection)
            elif connection:
                connection.close()

    async def _send_by_httpx(self, step: Send, state: LoopState) -> Outcome:
        if (http := self._given or state.http) is None:
            http = state.http = httpx.AsyncClient(verify=self._tls, limits=self._limits)
        timeout = step.timeout if step.stream else None  # httpx would count a stall against the node
        url = step.route.url + step.path
        request = http.build_request(step.method, url, content=step.body, headers=step.headers, timeout=timeout)
        try:
            response = await http.send(request, stream=step.stream, follow_redirects=False)
            if not response.is_success:
                await response.aread()
        except httpx.RequestError as error:
            return error
        except RuntimeError as error:
            if str(error) != "Event loop is closed":  # the caller's own HTTP client has a connection of an earlier loop
                raise
            return error
        return response
