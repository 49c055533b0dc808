"""What the generated methods of Admin and AsyncAdmin call."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Any, Self
from urllib.parse import quote, urlencode

import httpx

from ._backlog import encode
from ._connections import AsyncConnections, Connections
from ._environment import nodes_of
from ._nodes import Nodes, Request, Steps, TimeLimit
from ._token import TokenSource
from .errors import UnavailableError


@dataclass(frozen=True)
class Operation:
    method: str
    path: str  # with a {name} for each of ids
    ids: Mapping[str, str] = field(default_factory=dict)
    query: Mapping[str, object] = field(default_factory=dict)
    body: object = field(default=None, repr=False)
    accept: str = "application/json, */*;q=0.1"
    repeatable: bool = True
    create_only: bool = False

    def request(self, *, stream: bool = False) -> Request:
        for name, value in self.ids.items():
            if not isinstance(value, str) or value in ("", ".", ".."):  # these would lead to another route
                raise ValueError(f"{name} must be an id, and is {value!r}")
        path = self.path.format_map({name: quote(value, safe="") for name, value in self.ids.items()})
        if query := {name: _parameter(name, value) for name, value in self.query.items() if value is not None}:
            path += "?" + urlencode(query, quote_via=quote)
        body = b"" if self.body is None else encode(self.body)
        headers = {"Accept": self.accept}
        if self.create_only:
            headers["If-None-Match"] = "*"
        # A retry would take the object that the first try has made for somebody else's.
        repeatable = self.repeatable and not self.create_only
        return Request(self.method, path, body, headers, repeatable, stream)

    def next_page(self, page: Mapping[str, Any]) -> Operation | None:
        return replace(self, query={**self.query, "after": page["next"]}) if page.get("next") else None


def _parameter(name: str, value: object) -> str:
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, datetime):
        if value.utcoffset() is None:
            raise ValueError(f"{name} needs a time zone, such as datetime.UTC")
        return value.isoformat()
    if isinstance(value, list | tuple):
        return ",".join(map(str, value))
    return str(value)


def _cut_off(error: httpx.RequestError) -> UnavailableError:
    return UnavailableError(1, False, f"the download is incomplete: {error!r}")


class _Base:
    def __init__(self, nodes: Nodes, timeout: float) -> None:
        if not (isinstance(timeout, int | float) and timeout > 0):
            raise ValueError("timeout must be a number above 0")
        self._nodes, self._timeout = nodes, timeout

    def _json_steps(self, operation: Operation) -> Steps[Any]:
        return self._nodes.send(operation.request(), httpx.Response.json, TimeLimit(self._timeout))

    def _response_steps(self, operation: Operation, *, stream: bool = False) -> Steps[httpx.Response]:
        request = operation.request(stream=stream)
        return self._nodes.send(request, lambda response: response, TimeLimit(self._timeout))


class ControlPlane(_Base):
    def __init__(
        self,
        endpoints: str | Sequence[str] | None = None,
        token: str | None = None,
        *,
        token_source: TokenSource | None = None,
        timeout: float = 60,
        http: httpx.Client | None = None,
    ) -> None:
        super().__init__(nodes_of(endpoints, token, token_source, control_plane=True), timeout)
        self._connections = Connections(http)

    def close(self) -> None:
        self._connections.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _json(self, operation: Operation) -> Any:
        return self._connections.run(self._json_steps(operation))

    def _text(self, operation: Operation) -> str:
        return self._connections.run(self._response_steps(operation)).text

    def _send(self, operation: Operation) -> None:
        self._connections.run(self._response_steps(operation))

    def _iterate(self, operation: Operation | None) -> Iterator[Any]:
        while operation:
            page = self._json(operation)
            yield from page["items"] or []
            operation = operation.next_page(page)

    def _download(self, operation: Operation) -> Iterator[bytes]:
        response = self._connections.run(self._response_steps(operation, stream=True))
        try:
            yield from response.iter_bytes()
        except httpx.RequestError as error:
            raise _cut_off(error) from None
        finally:
            response.close()


class AsyncControlPlane(_Base):
    def __init__(
        self,
        endpoints: str | Sequence[str] | None = None,
        token: str | None = None,
        *,
        token_source: TokenSource | None = None,
        timeout: float = 60,
        http: httpx.AsyncClient | None = None,
    ) -> None:
        super().__init__(nodes_of(endpoints, token, token_source, control_plane=True), timeout)
        self._connections = AsyncConnections(http)

    async def close(self) -> None:
        await self._connections.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def _json(self, operation: Operation) -> Any:
        return await self._connections.run(self._json_steps(operation))

    async def _text(self, operation: Operation) -> str:
        return (await self._connections.run(self._response_steps(operation))).text

    async def _send(self, operation: Operation) -> None:
        await self._connections.run(self._response_steps(operation))

    async def _iterate(self, operation: Operation | None) -> AsyncIterator[Any]:
        while operation:
            page = await self._json(operation)
            for item in page["items"] or []:
                yield item
            operation = operation.next_page(page)

    async def _download(self, operation: Operation) -> AsyncIterator[bytes]:
        response = await self._connections.run(self._response_steps(operation, stream=True))
        try:
            async for chunk in response.aiter_bytes():
                yield chunk
        except httpx.RequestError as error:
            raise _cut_off(error) from None
        finally:
            await response.aclose()
