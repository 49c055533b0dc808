"""Connections to a node that stay open between requests, for threads and for asyncio.

Invariant: a connection is idle only after the whole of its last response, so no caller reads another's.
A request is never sent twice here, because a check that reserves must not be.
"""

import asyncio
import select
import socket
import ssl
import threading
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from time import monotonic
from typing import Any, Self, cast

from ._countdown import Countdown
from ._http import Address, Parser, Response

MAX_IDLE = 100  # for each route
IDLE_SECONDS = 30  # load balancers close a connection after a minute, and some firewalls then drop it silently
MAX_LATE = 4  # connections of a route that are still awaited after their tries have ended
LATE_SECONDS = 10  # for each of those
READ_BYTES = 16 << 10
NEXT_ADDRESS_SECONDS = 0.25  # RFC 8305


def _is_readable(descriptor: int) -> bool:
    if not hasattr(select, "poll"):
        return bool(select.select([descriptor], [], [], 0)[0])
    poll = select.poll()
    poll.register(descriptor, select.POLLIN)
    return bool(poll.poll(0))


class Socket:
    """A blocking connection. Its methods raise OSError, TimeoutError among them, or ValueError."""

    def __init__(self, connection: socket.socket) -> None:
        self._socket = connection
        self._needs_handshake = False
        self._parser: Parser | None = None  # while a response is awaited

    @classmethod
    def connect(cls, address: Address, tls: ssl.SSLContext, seconds: float) -> Self:
        """The handshake of TLS is left to shake_hands."""
        self = cls(socket.create_connection((address.host, address.port), seconds))
        try:
            self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if address.tls:
                secure = tls.wrap_socket(self._socket, server_hostname=address.host, do_handshake_on_connect=False)
                self._socket = secure
                self._needs_handshake = True
        except BaseException:
            self.close()
            raise
        return self

    def shake_hands(self, countdown: Countdown) -> None:
        if self._needs_handshake:
            self._wait(countdown, cast(ssl.SSLSocket, self._socket).do_handshake)
            self._needs_handshake = False

    def exchange(self, request: bytes, countdown: Countdown) -> Response:
        unsent = memoryview(request)
        try:
            while unsent:
                unsent = unsent[self._wait(countdown, self._socket.send, unsent) :]
        except (ConnectionError, ssl.SSLEOFError):
            pass  # a server may respond and close before it has read the body
        parser = Parser()
        self._parser = None if unsent else parser
        response = self._receive(parser, countdown)
        response.reusable &= not unsent
        return response

    def _receive(self, parser: Parser, countdown: Countdown) -> Response:
        response = None
        while response is None:
            response = parser.feed(self._wait(countdown, self._socket.recv, READ_BYTES))
        self._parser = None
        return response

    def catch_up(self, countdown: Countdown) -> bool:
        """Ends the handshake or the response that a try has given up on. Returns whether the connection is usable."""
        if self._needs_handshake:
            self.shake_hands(countdown)
            return True
        return self._parser is not None and self._receive(self._parser, countdown).reusable

    def _wait[T](self, countdown: Countdown, operation: Callable[..., T], *arguments: Any) -> T:
        while not countdown.is_over():
            if self._socket.gettimeout() != countdown.slice:
                self._socket.settimeout(countdown.slice)
            try:
                return operation(*arguments)
            except TimeoutError:
                countdown.slow_down()
        raise TimeoutError

    def is_stale(self) -> bool:
        if not _is_readable(self._socket.fileno()):
            return False
        self._socket.settimeout(0)
        try:
            self._socket.recv(1)
        except ssl.SSLWantReadError:  # it was only the session tickets that follow a handshake
            return False
        except OSError:
            pass
        return True

    def close(self) -> None:
        self._socket.close()

    __del__ = close  # a client that is never closed, or the copy in a child


class AsyncSocket(asyncio.BufferedProtocol):
    """A connection of one event loop. Its methods raise OSError or ValueError."""

    _transport: asyncio.Transport
    _parser: Parser
    _response: asyncio.Future[Response] | None = None

    @classmethod
    async def connect(cls, address: Address, tls: ssl.SSLContext) -> Self:
        loop = asyncio.get_running_loop()
        options: dict[str, Any] = {"ssl": tls} if address.tls else {}
        is_name = ":" not in address.host and not address.host[-1].isdigit()
        if is_name and isinstance(loop, asyncio.BaseEventLoop):  # uvloop lacks the option
            options["happy_eyeballs_delay"] = NEXT_ADDRESS_SECONDS
        _, self = await loop.create_connection(cls, address.host, address.port, **options)
        return self

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._descriptor = transport.get_extra_info("socket").fileno()
        self._buffer = memoryview(bytearray(READ_BYTES))
        self._loop = asyncio.get_running_loop()

    def exchange(self, request: bytes) -> asyncio.Future[Response]:
        if self._transport.is_closing():
            raise ConnectionResetError("the connection was closed before the request")
        self._parser = Parser()
        self._response = self._loop.create_future()
        self._transport.write(request)
        return self._response

    def late_response(self) -> asyncio.Future[Response]:
        """Awaits the response anew after time_out."""
        self._response = self._loop.create_future()
        if self._transport.is_closing():
            self.connection_lost(None)
        return self._response

    def get_buffer(self, _: int) -> memoryview:
        return self._buffer

    def buffer_updated(self, size: int) -> None:
        if self._response is None or self._response.done():
            self.close()
            return
        try:
            response = self._parser.feed(bytes(self._buffer[:size]))
        except ValueError as error:
            self._response.set_exception(error)
            return
        if response:
            response.reusable &= not self._transport.get_write_buffer_size()
            self._response.set_result(response)

    def eof_received(self) -> None:
        self.buffer_updated(0)

    def connection_lost(self, error: Exception | None) -> None:
        self._fail(error or ConnectionResetError("the connection was closed"))

    def time_out(self) -> None:
        self._fail(TimeoutError())

    def _fail(self, error: Exception) -> None:
        if self._response and not self._response.done():
            self._response.set_exception(error)

    def is_stale(self) -> bool:
        """The event loop may not have run since the server closed the connection."""
        return self._transport.is_closing() or _is_readable(self._descriptor)

    def close(self) -> None:
        self._transport.abort()


class Idle[S: (Socket, AsyncSocket)]:
    """The idle connections of a route, the newest last. Safe for threads, as each operation of a deque is."""

    def __init__(self) -> None:
        self._connections: deque[tuple[S, float]] = deque()
        self.room_for_late = threading.Semaphore(MAX_LATE)

    def take(self) -> S | None:
        while True:
            try:
                connection, since = self._connections.pop()
            except IndexError:
                return None
            if monotonic() - since < IDLE_SECONDS and not connection.is_stale():
                return connection
            connection.close()

    def put(self, connection: S) -> None:
        now = monotonic()
        self._connections.append((connection, now))
        try:
            if len(self._connections) > MAX_IDLE or now - self._connections[0][1] >= IDLE_SECONDS:
                self._connections.popleft()[0].close()
        except IndexError:
            pass  # other threads have taken all

    def close(self) -> None:
        with suppress(IndexError):
            while True:
                self._connections.pop()[0].close()
