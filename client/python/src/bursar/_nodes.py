"""The choice of a node, and retries.

Operations are generators that do no I/O: they yield a Send or a pause in seconds, and a client performs it.
So the sync and the async client share all of their logic.
"""

import json
import random
import re
import secrets
import threading
import time
from collections.abc import Callable, Generator, Sequence
from dataclasses import dataclass, field
from typing import Any, TypeVar

import httpx

from .errors import ProblemError, UnavailableError

AVOID_SECONDS = 3.0  # a node that failed gets one call in this time, until it responds
MAX_RETRY_AFTER_SECONDS = 30
RETRY_BURST = 20.0
RETRIES_PER_CALL = 0.2  # so that retries add at most a fifth to the load of a cluster that is down
REQUEST_HEADER = "Bursar-Request"  # echoed by the node, which exposes a response to another request


@dataclass(frozen=True)
class Send:
    url: str
    headers: dict[str, str] = field(repr=False)
    body: bytes = field(repr=False)
    timeout: float


T = TypeVar("T")
Outcome = httpx.Response | Exception | None
Steps = Generator[Send | float, Outcome, T]


@dataclass(eq=False)
class _Node:
    url: str
    failed: bool = False
    avoid_until: float = 0.0
    # By whether the request is an ingest: a node whose disk is behind still decides checks.
    busy_until: dict[bool, float] = field(default_factory=lambda: {False: 0.0, True: 0.0})


def backoff(low: float, high: float, n: int) -> float:
    """A random time in the upper half of a span that doubles with n."""
    return min(high, low * 2.0 ** min(n, 30)) * random.uniform(0.5, 1)


class Nodes:
    """The endpoints of a client. Safe for threads."""

    def __init__(self, endpoints: str | Sequence[str], token: str) -> None:
        urls = [endpoints] if isinstance(endpoints, str) else list(endpoints)
        if not urls:
            raise ValueError("endpoints: give at least one, such as http://127.0.0.1:7070")
        for i, url in enumerate(urls, 1):
            if not re.fullmatch(r"https?://([\w.-]+|\[[\w:.%]+\])(:[0-9]{1,5})?(/[^\s?#]*)?", url):
                raise ValueError(f"endpoints: number {i} must be like http://host:port, without a user or a query")
        if not re.fullmatch(r"[!-~]+", token or ""):
            raise ValueError("token: give a service token, without spaces or line breaks")
        self._nodes = [_Node(url.rstrip("/")) for url in urls]
        self._headers = {
            "Authorization": f"Bearer {token}",
            "Content-Type": "application/json",
            "User-Agent": "bursar-client-python",
        }
        self._max_tries = min(max(3, len(urls)), 5)
        self._retries = RETRY_BURST
        self._lock = threading.Lock()

    def forked(self) -> None:
        self._lock = threading.Lock()

    def post(
        self, path: str, body: bytes, fits: Callable[[Any], bool], timeout: float, *, repeatable: bool = True
    ) -> Steps[Any]:
        """Returns the first response that fits. Each try has half of timeout, so one node may hang.

        A request that is not repeatable is retried only while no node can have acted on it.
        """
        deadline = time.monotonic() + timeout
        ingest = path == "/v1/ingest"
        tried: list[_Node] = []
        lost, last = False, "every node is overloaded"
        while len(tried) < self._max_tries and (repeatable or not lost):
            node, pause = self._pick(tried, ingest)
            left = deadline - time.monotonic() - pause
            if node is None or left <= 0:
                break
            if pause > 0:
                yield pause
            tried.append(node)
            nonce = secrets.token_hex(8)
            got = yield Send(node.url + path, {**self._headers, REQUEST_HEADER: nonce}, body, min(left, timeout / 2))
            if not isinstance(got, httpx.Response):
                lost |= not isinstance(got, httpx.ConnectError | httpx.ConnectTimeout | httpx.PoolTimeout)
                last = f"{node.url}: {got!r}"
            elif got.headers.get(REQUEST_HEADER, nonce) != nonce:
                lost, last = True, f"{node.url}: the response is to another request"
            elif got.is_success:
                if fits(value := _object(got)):
                    node.failed = False
                    return value
                lost, last = True, f"{node.url}: the response is not from Bursar's data plane"
            else:
                problem = ProblemError(got.status_code, _object(got) if _is_problem(got) else {})
                last = f"{node.url}: {problem}"
                if got.status_code == 429:
                    node.busy_until[ingest] = time.monotonic() + _retry_after(got)
                    continue
                if got.status_code < 500 and got.status_code != 408:
                    node.failed = False
                    raise problem
                lost |= got.status_code not in (408, 503)  # with these, the node has done nothing
            node.failed, node.avoid_until = True, time.monotonic() + AVOID_SECONDS
        raise UnavailableError(len(tried), lost, last)

    def _pick(self, tried: list[_Node], ingest: bool) -> tuple[_Node | None, float]:
        """Returns the node for the next try and the pause before it, or None if retries have run out."""
        now = time.monotonic()

        def rank(n: _Node) -> tuple[float, int, bool, float]:
            return max(n.busy_until[ingest], now), tried.count(n), n.failed and n.avoid_until > now, random.random()

        with self._lock:
            node = min(self._nodes, key=rank)
            if not tried:
                self._retries = min(self._retries + RETRIES_PER_CALL, RETRY_BURST)
            elif node.failed or node in tried:  # failing over to a healthy node is always allowed
                if self._retries < 1:
                    return None, 0
                self._retries -= 1
            if node.failed:
                node.avoid_until = now + AVOID_SECONDS
        pause = max(0.0, node.busy_until[ingest] - now) * random.uniform(1, 1.25)
        return node, max(pause, backoff(0.02, 1, len(tried) - 1)) if node in tried else pause


def _object(response: httpx.Response) -> dict[str, Any]:
    try:
        value = json.loads(response.content)
    except ValueError:
        return {}
    return value if isinstance(value, dict) else {}


def _is_problem(response: httpx.Response) -> bool:
    return str(response.headers.get("Content-Type")).startswith("application/problem+json")


def _retry_after(response: httpx.Response) -> int:
    value = response.headers.get("Retry-After", "")
    return min(int(value), MAX_RETRY_AFTER_SECONDS) if re.fullmatch(r"[0-9]{1,9}", value) else 1
