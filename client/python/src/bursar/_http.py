"""HTTP/1.1 as the data plane needs it, without I/O: one request at a time, and a response that fits in memory.

httpx and the other libraries spend several times as long on a check as the request itself takes.
"""

import re
from collections.abc import Generator, Mapping
from dataclasses import dataclass
from typing import NamedTuple
from urllib.request import getproxies, proxy_bypass_environment  # type: ignore[attr-defined]

import httpx

MAX_HEAD_BYTES = 64 << 10
MAX_RESPONSE_BYTES = 64 << 20

# Both are for a head in lower case. The client has no use for other headers.
_STATUS_LINE = re.compile(r"http/1\.([01]) ([1-9][0-9][0-9])(?:[ \r]|$)")
_HEADER = re.compile(
    r"\n(bursar-request|connection|content-length|content-type|retry-after|transfer-encoding)[ \t]*:([^\r]*)"
)
_CHUNK_SIZE = re.compile(r"([0-9a-fA-F]{1,16})[ \t]*(?:;.*)?")


class Address(NamedTuple):
    """Where to connect to. authority is for the header Host, and prefix precedes each path."""

    host: str
    port: int
    tls: bool
    authority: str
    prefix: str


def direct_address(endpoint: str) -> Address | None:
    """Returns None if the environment names a proxy for the endpoint."""
    url, proxies = httpx.URL(endpoint), getproxies()
    authority = url.netloc.decode()
    has_proxy = url.scheme in proxies or "all" in proxies
    if has_proxy and not any(proxy_bypass_environment(name, proxies) for name in (authority, url.host)):
        return None
    tls = url.scheme == "https"
    port = url.port or (443 if tls else 80)
    return Address(url.raw_host.decode(), port, tls, authority, url.raw_path.decode().rstrip("/"))


def request_bytes(address: Address, method: str, path: str, headers: Mapping[str, str], body: bytes) -> bytes:
    """The caller sees to it that the path and the headers have no line breaks."""
    head = f"{method} {address.prefix}{path} HTTP/1.1\r\nHost: {address.authority}\r\nContent-Length: {len(body)}\r\n"
    for name, value in headers.items():
        head += f"{name}: {value}\r\n"
    return (head + "\r\n").encode() + body


@dataclass(slots=True)
class Response:
    """Its headers are in lower case. reusable says whether its connection can take another request."""

    status_code: int
    headers: dict[str, str]
    content: bytes
    reusable: bool


class Parser:
    """Reads one response, as RFC 9112 frames it."""

    def __init__(self) -> None:
        self._buffer = b""
        self._at = 0  # in the buffer
        self._received = 0
        self._reading: Generator[None, None, Response] | None = None

    def feed(self, data: bytes) -> Response | None:
        """Returns the response once it is whole. Empty data is the end of the connection. Raises ValueError."""
        if self._reading is None:
            if usual := _usual_response(data):
                return usual
            self._reading = self._response()
        self._received += len(data)
        if self._received > MAX_RESPONSE_BYTES:
            raise ValueError("the response is too large")
        self._buffer = self._buffer[self._at :] + data
        self._at = 0
        self._closed = not data
        try:
            next(self._reading)
        except StopIteration as stop:
            response: Response = stop.value
            return response
        if self._closed:
            raise ValueError("the connection was closed before the end of the response")
        return None

    def _response(self) -> Generator[None, None, Response]:
        status = 100
        while status < 200:
            status, headers, reusable = _parse_head((yield from self._until(b"\r\n\r\n")))
        if status in (204, 304):
            content = b""
        elif "transfer-encoding" in headers:
            if headers["transfer-encoding"] != "chunked":
                raise ValueError("the response has an unknown Transfer-Encoding")
            reusable = reusable and "content-length" not in headers
            content = yield from self._chunks()
        elif "content-length" in headers:
            content = yield from self._exactly(_length(headers["content-length"]))
        else:
            reusable = False
            content = yield from self._rest()
        has_surplus = self._at < len(self._buffer)
        return Response(status, headers, content, reusable and not has_surplus)

    def _chunks(self) -> Generator[None, None, bytes]:
        chunks = []
        while size := _chunk_size((yield from self._until(b"\r\n"))):
            chunks.append((yield from self._exactly(size)))
            if (yield from self._exactly(2)) != b"\r\n":
                raise ValueError("a chunk of the response is longer than its size")
        while (yield from self._until(b"\r\n")):  # trailers
            pass
        return b"".join(chunks)

    def _until(self, end: bytes) -> Generator[None, None, str]:
        while (found := self._buffer.find(end, self._at, self._at + MAX_HEAD_BYTES)) < 0:
            if len(self._buffer) - self._at >= MAX_HEAD_BYTES:
                raise ValueError("the response's headers are too large")
            yield
        text = self._buffer[self._at : found].decode("latin-1")
        self._at = found + len(end)
        return text

    def _exactly(self, size: int) -> Generator[None, None, bytes]:
        parts = [self._take(size)]
        while size := size - len(parts[-1]):
            yield
            parts.append(self._take(size))
        return b"".join(parts)

    def _rest(self) -> Generator[None, None, bytes]:
        parts = []
        while not self._closed:
            parts.append(self._take(MAX_RESPONSE_BYTES))
            yield
        return b"".join(parts)

    def _take(self, most: int) -> bytes:
        part = self._buffer[self._at : self._at + most]
        self._at += len(part)
        return part


def _usual_response(data: bytes) -> Response | None:
    """Returns a decision or the like that has come in one piece, with its length. This only saves time."""
    head, end, content = data.partition(b"\r\n\r\n")
    if not end:
        return None
    status, headers, reusable = _parse_head(head.decode("latin-1"))
    if status == 200 and headers.get("content-length") == str(len(content)) and "transfer-encoding" not in headers:
        return Response(status, headers, content, reusable)
    return None


def _parse_head(head: str) -> tuple[int, dict[str, str], bool]:
    """Returns the status, the headers, and whether the server keeps the connection open."""
    head = head.lower()
    if not (status_line := _STATUS_LINE.match(head)):
        raise ValueError("the response is not HTTP/1.1")
    headers: dict[str, str] = {}
    for name, value in _HEADER.findall(head):
        value = value.strip()
        headers[name] = f"{headers[name]}, {value}" if name in headers else value
    stays_open = status_line[1] == "1" and "close" not in headers.get("connection", "")
    return int(status_line[2]), headers, stays_open


def _length(text: str) -> int:
    if not (text.isascii() and text.isdigit()):
        raise ValueError("the response's Content-Length is not one number")
    return int(text)


def _chunk_size(line: str) -> int:
    if not (size := _CHUNK_SIZE.fullmatch(line)):
        raise ValueError("a chunk of the response has no size")
    return int(size[1], 16)
