"""HTTP connections, which perform the steps of an operation.

The data plane's requests go over _sockets. httpx has the control plane, proxies, and a caller's own client.

Hazard: far from its nodes, a client may never connect and get a response within one try. So a new connection that
is late for its try is finished in the background, and serves later tries.
"""

import asyncio
import errno
import os
import ssl
from collections import defaultdict
from collections.abc import AsyncGenerator, Awaitable, Callable, Coroutine
from contextlib import closing, suppress
from dataclasses import dataclass, field
from functools import partial
from time import monotonic, sleep
from typing import Any

import httpx

from ._countdown import SILENT_SHARE, Countdown, Ticker
from ._http import Address, Response, request_bytes
from ._lane import LoopLane, ThreadLane
from ._nodes import Outcome, Route, Send, Steps
from ._renewal import LoopRenewals, start_daemon
from ._sharing import ALONE
from ._sockets import LATE_SECONDS, AsyncSocket, Idle, Socket
from ._turns import Turns

POOL = httpx.Limits(max_connections=None, max_keepalive_connections=64)
NO_POOL = httpx.Limits(max_connections=None, max_keepalive_connections=0)


def _require_httpx(http: object, kind: type) -> None:
    """Another library's client would work until a node is down, and then raise errors that no retry expects."""
    if http is not None and not isinstance(http, kind):
        given = f"{type(http).__module__.partition('.')[0]}.{type(http).__name__}"
        raise TypeError(f"http must be an httpx.{kind.__name__}, and its type is {given}")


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
        _require_httpx(http, httpx.Client)
        self._owned = http is None
        self._tls = _tls_context(http)
        self._limits = POOL
        self._http = http or self._new_http()
        self._idle: defaultdict[Route, Idle[Socket]] = defaultdict(Idle)
        self._lanes: dict[tuple[Route, str], ThreadLane] = {}  # by route and origin
        self._pid = os.getpid()

    def _new_http(self) -> httpx.Client:
        return httpx.Client(verify=self._tls, limits=self._limits)

    def _leave_parents_connections(self) -> None:
        if self._owned and self._pid != os.getpid():
            self._idle = defaultdict(Idle)
            self._lanes = {}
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
        try:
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
        finally:
            steps.close()

    def _perform(self, step: Send | float) -> Outcome:
        if not isinstance(step, Send):
            sleep(step)
            return None
        self._leave_parents_connections()
        if self._owned and step.route.address:
            outcome = self._lane(step.route, step.sharing.origin).perform(step) if step.sharing else ALONE
            return self._send_directly(step) if outcome is ALONE else outcome
        while True:
            began = monotonic()
            outcome = self._send_by_httpx(step)
            step.spent = min(monotonic() - began, step.timeout)
            is_own_backlog = isinstance(outcome, httpx.PoolTimeout) and step.route.answered_at > began
            if not is_own_backlog:
                return outcome

    def _lane(self, route: Route, origin: str) -> ThreadLane:
        key = route, origin
        return self._lanes.get(key) or self._lanes.setdefault(key, ThreadLane(self._send_directly))

    def _send_directly(self, step: Send) -> Outcome:
        address, idle, countdown = step.route.address, self._idle[step.route], Countdown(step.timeout)
        assert address is not None
        connection, response = idle.take(), None
        is_new, is_connected = connection is None, connection is not None
        try:
            if connection is None:
                connection = Socket.connect(address, self._tls, step.timeout)
                connection.shake_hands(countdown)
                is_connected = True
            request = request_bytes(address, step.method, step.path, step.headers, step.body)
            response = connection.exchange(request, countdown)
            return response
        except (OSError, ValueError) as error:
            if isinstance(error, TimeoutError):
                countdown.spent = step.timeout
            is_late = is_new and isinstance(error, TimeoutError)
            if not is_late:
                idle.close()  # they have probably met the same fate
            elif connection and self._keep_late(connection, idle):
                connection = None
            return error if is_connected else _not_connected(step, error)
        finally:
            countdown.is_over()
            step.spent += countdown.spent
            if connection:
                self._put_back(connection, idle, bool(response and response.reusable))

    def _put_back(self, connection: Socket, idle: Idle[Socket], is_usable: bool) -> None:
        if is_usable and self._limits is POOL:
            idle.put(connection)
        else:
            connection.close()

    def _keep_late(self, connection: Socket, idle: Idle[Socket]) -> bool:
        """Returns whether a thread has taken the connection over."""

        def catch_up() -> None:
            is_usable = False
            with suppress(OSError, ValueError):
                is_usable = connection.catch_up(Countdown(LATE_SECONDS))
            self._put_back(connection, idle, is_usable)
            idle.room_for_late.release()

        if not idle.room_for_late.acquire(blocking=False):
            return False
        has_started = start_daemon(catch_up, name="bursar-connection")
        if not has_started:
            idle.room_for_late.release()
        return has_started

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
    idle: defaultdict[Route, Idle[AsyncSocket]] = field(default_factory=lambda: defaultdict(Idle[AsyncSocket]))
    lanes: dict[tuple[Route, str], LoopLane] = field(default_factory=dict)  # by route and origin
    turns: defaultdict[Route, Turns] = field(default_factory=lambda: defaultdict(Turns))
    # Lists have turns of their own, because single requests may wait long for a budget.
    list_turns: defaultdict[Route, Turns] = field(default_factory=lambda: defaultdict(Turns))
    late: set[asyncio.Future[AsyncSocket]] = field(default_factory=set)  # connections that no try waits for any more
    ticker: Ticker = field(default_factory=Ticker)
    tasks: set[asyncio.Task[Any]] = field(default_factory=set)
    sender: asyncio.Task[Any] | None = None
    offerer: asyncio.Task[Any] | None = None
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
        await _cancel([task for task in (self.sender, self.offerer) if task])


async def _cancel(tasks: list[asyncio.Future[Any]]) -> None:
    for task in tasks:
        task.cancel()
    if tasks:
        await asyncio.wait(tasks)


def _after_response(connection: AsyncSocket) -> asyncio.Future[AsyncSocket]:
    """Gives the connection once its late response has come. Any other ending closes the connection."""
    usable: asyncio.Future[AsyncSocket] = asyncio.get_running_loop().create_future()

    def take(response: asyncio.Future[Response]) -> None:
        is_usable = response.exception() is None and response.result().reusable
        if is_usable and not usable.done():
            usable.set_result(connection)
        else:
            usable.cancel()

    connection.late_response().add_done_callback(take)
    usable.add_done_callback(lambda _: connection.close() if usable.cancelled() else None)
    return usable


class AsyncConnections:
    """Connections for each event loop. on_loop_end runs when asyncio.run ends, after all tasks have."""

    def __init__(
        self, http: httpx.AsyncClient | None, on_loop_end: Callable[[], Awaitable[None]] | None = None
    ) -> None:
        _require_httpx(http, httpx.AsyncClient)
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
        await _cancel(list(state.late))
        for idle in state.idle.values():
            idle.close()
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
        try:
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
        finally:
            steps.close()

    async def _perform(self, step: Send) -> Outcome:
        state = self.state()
        if step.sharing and step.route.address and not self._given:
            lane = self._lane(state, step.route, step.sharing.origin)
            if lane.begin_request():
                try:
                    return await self._send_directly(step, step.route.address, state)
                finally:
                    lane.end_request()
            if (outcome := await lane.join(step)) is not ALONE:
                return outcome
        return await self._send_in_turn(step, state, state.turns[step.route])

    def _lane(self, state: LoopState, route: Route, origin: str) -> LoopLane:
        if (lane := state.lanes.get((route, origin))) is None:
            lane = state.lanes[route, origin] = LoopLane(partial(self._start_list, state))
        return lane

    def _start_list(self, state: LoopState, step: Send) -> asyncio.Task[Outcome]:
        return state.spawn(self._send_in_turn(step, state, state.list_turns[step.route]))

    async def _send_in_turn(self, step: Send, state: LoopState, turns: Turns) -> Outcome:
        has_turn = turns.take_turn() or await turns.wait_for_turn(step, state.ticker)
        try:
            if step.route.address and not self._given:
                return await self._send_directly(step, step.route.address, state)
            return await self._send_by_httpx_in_time(step, state)
        finally:
            if has_turn:
                turns.end_turn()

    async def _send_directly(self, step: Send, address: Address, state: LoopState) -> Outcome:
        idle, countdown = state.idle[step.route], Countdown(step.timeout)
        connection = idle.take()
        response: Response | None = None
        is_new, is_connected = connection is None, False
        try:
            connection = connection or await self._connect(address, state, idle, countdown)
            is_connected = True
            state.ticker.add(countdown, connection.time_out)
            request = request_bytes(address, step.method, step.path, step.headers, step.body)
            response = await connection.exchange(request)
            return response
        except (OSError, ValueError) as error:
            is_late = is_new and isinstance(error, TimeoutError)
            if not is_late:
                idle.close()  # they have probably met the same fate
            elif connection:
                self._keep_late(_after_response(connection), state, idle)
                connection = None
            return error if is_connected else _not_connected(step, error)
        finally:
            state.ticker.remove(countdown)
            countdown.is_over()
            step.spent += countdown.spent
            if connection:
                self._put_back(connection, idle, bool(response and response.reusable))

    async def _connect(
        self, address: Address, state: LoopState, idle: Idle[AsyncSocket], countdown: Countdown
    ) -> AsyncSocket:
        connecting = asyncio.create_task(AsyncSocket.connect(address, self._tls))
        try:
            await state.ticker.within(countdown, asyncio.wait([connecting]))
        except BaseException:
            self._keep_late(connecting, state, idle)
            raise
        return connecting.result()

    def _put_back(self, connection: AsyncSocket, idle: Idle[AsyncSocket], is_usable: bool) -> None:
        if is_usable and self._limits is POOL:
            idle.put(connection)
        else:
            connection.close()

    def _keep_late(self, late: asyncio.Future[AsyncSocket], state: LoopState, idle: Idle[AsyncSocket]) -> None:
        """Adds a connection to the idle ones if it comes at last, unless the route has many late ones."""
        has_room = self._limits is POOL and idle.room_for_late.acquire(blocking=False)
        timer = asyncio.get_running_loop().call_later(LATE_SECONDS if has_room else 0, late.cancel)

        def end(_: object) -> None:
            timer.cancel()
            state.late.discard(late)
            if has_room:
                idle.room_for_late.release()
            if not late.cancelled() and late.exception() is None:
                self._put_back(late.result(), idle, is_usable=True)

        state.late.add(late)
        late.add_done_callback(end)

    async def _send_by_httpx_in_time(self, step: Send, state: LoopState) -> Outcome:
        countdown = Countdown(step.timeout)
        try:
            return await state.ticker.within(countdown, self._send_by_httpx(step, state))
        except TimeoutError as error:
            return error
        finally:
            countdown.is_over()
            step.spent += countdown.spent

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
