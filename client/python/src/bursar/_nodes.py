"""The choice of a node, and retries.

Operations are generators that do no I/O: they yield a Send or a pause in seconds, and a client performs it.
So the sync and the async client share all of their logic.
"""

import itertools
import json
import math
import os
import random
import re
import secrets
import threading
import time
import weakref
from collections.abc import Callable, Generator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import httpx

from ._http import Address, Response, direct_address
from ._token import Token
from .errors import ProblemError, UnavailableError
from .problems import BY_CODE

AVOID_SECONDS = 3.0  # a node that failed gets one call in this time, until it responds
MAX_RETRY_AFTER_SECONDS = 30
MAX_CONTROL_PAUSE_SECONDS = 5  # a control plane that asks for more has locked the caller out
MIN_TRY_SECONDS = 0.001
RETRY_BURST = 20.0
RETRIES_PER_CALL = 0.2  # so that retries add at most a fifth to the load of a cluster that is down
BUDGET_REASONS = ("timeout", "lease_unreachable")  # of a 503 from a sound node, about one budget
REQUEST_HEADER = "bursar-request"  # echoed by the node, which exposes a response to another request

_nonces = itertools.count(secrets.randbits(62))


@dataclass
class Home:
    """The node that has made a reservation. Any other would have to forward the reservation's later requests."""

    url: str | None = None  # set by the first good response


@dataclass(slots=True)
class Sharing:
    """Lets the first try of a check or a settlement go in a list with those of other callers; see _sharing."""

    item: bytes = field(repr=False)  # the check or the event
    check_id: str = ""
    origin: str = ""  # of a settlement's reservation; a list has only one, so that it is forwarded once at most
    has_failed: bool = False  # in a list


@dataclass(slots=True)
class Item:
    """One caller's part of the response to a list, in the form of a response to that caller alone."""

    value: dict[str, Any]
    status_code: int = 200


@dataclass(slots=True)
class Request:
    """A request to any node. Unless it is repeatable, it is retried only while no node can have acted on it."""

    method: str
    path: str
    body: bytes = field(repr=False)
    headers: Mapping[str, str] = field(default_factory=dict)
    repeatable: bool = True
    stream: bool = False  # the body of a good response is left unread
    home: Home | None = None  # preferred, unless it is failing or overloaded
    sharing: Sharing | None = None
    avoid: str | None = None  # a URL that is tried only if there is no other
    max_tries: int | None = None
    answered_by: str = ""  # set to the URL that has given the good response


class TimeLimit:
    """The seconds of an operation, which its requests use up. The client's own delays use none; see _countdown."""

    def __init__(self, seconds: float) -> None:
        self.seconds = seconds
        self.left = seconds


@dataclass(eq=False)
class Route:
    """The way to one node. Checks have a route of their own, so that they never wait behind slower requests."""

    url: str
    address: Address | None  # None if httpx sends the requests
    answered_at: float = -math.inf  # with anything but a failure of the node
    shares_from: float = 0.0  # a node that knows no lists of independent checks gets none until then


@dataclass(slots=True)
class Send:
    """One try. Whoever performs it sets spent to the seconds that count against the node."""

    route: Route
    method: str
    path: str
    headers: dict[str, str] = field(repr=False)
    body: bytes = field(repr=False)
    timeout: float
    stream: bool
    spent: float = 0.0
    sharing: Sharing | None = None


AnyResponse = Response | httpx.Response
Outcome = AnyResponse | Item | Exception | None
type Steps[T] = Generator[Send | float, Outcome, T]


class _Node:
    def __init__(self, url: str, control_plane: bool) -> None:
        address = None if control_plane else direct_address(url)
        self.url = url
        self.checks = Route(url, address)
        self.others = Route(url, address)
        self.failed = False
        self.avoid_until = 0.0
        # By whether the request is an ingest: a node whose disk is behind still decides checks.
        self.busy_until = {False: 0.0, True: 0.0}


def backoff(low: float, high: float, n: int) -> float:
    """A random time in the upper half of a span that doubles with n."""
    return min(high, low * 2.0 ** min(n, 30)) * random.uniform(0.5, 1)


def is_endpoint(url: str) -> bool:
    return bool(re.fullmatch(r"https?://([\w.-]+|\[[\w:.%]+\])(:[0-9]{1,5})?(/[^\s?#]*)?", url))


class Nodes:
    """The endpoints of a client. Safe for threads."""

    def __init__(self, endpoints: str | Sequence[str], token: Token, *, control_plane: bool = False) -> None:
        urls = [endpoints] if isinstance(endpoints, str) else list(endpoints)
        if not urls:
            raise ValueError("endpoints: give at least one, such as http://127.0.0.1:7070")
        for i, url in enumerate(urls, 1):
            if not is_endpoint(url):
                raise ValueError(f"endpoints: number {i} must be like http://host:port, without a user or a query")
        self.token = token
        self._nodes = [_Node(url.rstrip("/"), control_plane) for url in urls]
        self._by_url = {node.url: node for node in self._nodes}
        self._max_tries = min(max(3, len(urls)), 5)
        self._control_plane = control_plane
        self._retries = RETRY_BURST
        self._lock = threading.Lock()
        _all.add(self)

    def __len__(self) -> int:
        return len(self._nodes)

    def post(
        self, path: str, body: bytes, fits: Callable[[Any], bool], limit: TimeLimit, home: Home | None = None
    ) -> Steps[Any]:
        return self.send(Request("POST", path, body, home=home), reader(fits), limit)

    def send[T](self, request: Request, read: Callable[[Any], T], limit: TimeLimit, *, share: float = 0.5) -> Steps[T]:
        """Returns the first response that read takes without a ValueError.

        Each try has a share of the limit, by default half, so that one node may hang.
        """
        ingest = request.path.startswith("/v1/ingest")
        home = request.home or Home()
        tried: list[_Node] = []
        lost, last = False, "every node is overloaded" if limit.left > 0 else "no time is left"
        reason: str | None = None
        max_tries = request.max_tries or self._max_tries
        while len(tried) < max_tries:
            if lost and not request.repeatable:
                break
            node, pause = self._pick(request, tried, ingest, home)
            if node is None or limit.left <= pause:
                break
            if pause > 0:
                limit.left -= pause
                yield pause
            tried.append(node)
            token = self.token.value or (yield from _await_token(self.token.current(limit.left), request, limit))
            got = yield from _try(node, request, token, limit, share, request.sharing if len(tried) == 1 else None)
            if not isinstance(got, Exception) and got.status_code == 401:
                renewed = yield from _await_token(self.token.renew(token, limit.left), request, limit)
                if renewed != token:
                    got = yield from _try(node, request, renewed, limit, share, None)
            if isinstance(got, Exception):
                lost |= not isinstance(got, httpx.ConnectError | httpx.ConnectTimeout | httpx.PoolTimeout)
                last = f"{node.url}: {got!r}"
            elif 200 <= got.status_code < 300 or (got.status_code == 404 and request.method == "DELETE" and lost):
                try:
                    value = read(got)
                except ValueError:
                    plane = "control" if self._control_plane else "data"
                    lost, last = True, f"{node.url}: the response is not from Bursar's {plane} plane"
                else:
                    node.failed = False
                    home.url = home.url or node.url
                    request.answered_by = node.url
                    return value
            else:
                assert not isinstance(got, Item)
                problem = problem_of(got)
                last = f"{node.url}: {problem}"
                locked_out = self._control_plane and _retry_after(got) > MAX_CONTROL_PAUSE_SECONDS
                if got.status_code == 429 and not locked_out:
                    node.busy_until[ingest] = time.monotonic() + _retry_after(got)
                    continue
                if got.status_code < 500 and got.status_code != 408:
                    node.failed = False
                    raise problem
                if problem.problem.get("reason") in BUDGET_REASONS:
                    node.failed, reason = False, problem.problem["reason"]
                    if reason == "lease_unreachable":  # every node says the same
                        break
                    continue
                lost |= not self._did_nothing(problem)
            node.failed, node.avoid_until = True, time.monotonic() + AVOID_SECONDS
        raise UnavailableError(len(tried), lost, last, reason)

    def _did_nothing(self, problem: ProblemError) -> bool:
        if self._control_plane:  # a write may have been proposed, unless the node lacks a setting for it
            return "missing" in problem.problem
        return problem.status in (408, 503)

    def _pick(self, request: Request, tried: list[_Node], ingest: bool, home: Home) -> tuple[_Node | None, float]:
        """Returns the node for the next try and the pause before it, or None if retries have run out."""
        now = time.monotonic()
        if not tried and self._retries == RETRY_BURST:  # the usual case needs no ranking
            node = self._by_url[home.url] if home.url else self._nodes[int(random.random() * len(self._nodes))]
            if not node.failed and node.busy_until[ingest] <= now and node.url != request.avoid:
                return node, 0

        def rank(n: _Node) -> tuple[bool, float, int, bool, bool, float]:
            avoided = n.failed and n.avoid_until > now
            is_preferred = n.url == home.url and not n.failed
            free_at = max(n.busy_until[ingest], now)
            return n.url == request.avoid, free_at, tried.count(n), avoided, not is_preferred, random.random()

        # A list is one request, so its failure must not use up the retries of all its callers.
        follows_list = len(tried) == 1 and request.sharing is not None and request.sharing.has_failed

        with self._lock:
            node = min(self._nodes, key=rank)
            is_failover = not node.failed and node not in tried  # failing over to a healthy node is free too
            if not tried:
                self._retries = min(self._retries + RETRIES_PER_CALL, RETRY_BURST)
            elif not is_failover and not follows_list:
                if self._retries < 1:
                    return None, 0
                self._retries -= 1
            if node.failed:
                node.avoid_until = now + AVOID_SECONDS
        pause = max(0.0, node.busy_until[ingest] - now) * random.uniform(1, 1.25)
        return node, max(pause, backoff(0.02, 1, len(tried) - 1)) if node in tried else pause


def _await_token(steps: Steps[str], request: Request, limit: TimeLimit) -> Steps[str]:
    """The wait uses up the limit, except a check's: a slow source would make that fail open at a healthy node."""
    began = time.monotonic()
    token = yield from steps
    if request.path != "/v1/check":
        limit.left -= time.monotonic() - began
    return token


def new_nonce() -> str:
    return f"{next(_nonces):x}"


def checked(send: Send, got: AnyResponse | Exception) -> AnyResponse | Exception:
    """Returns an error in place of a response to another request, and notes that the route has answered."""
    if isinstance(got, Exception):
        return got
    nonce = send.headers[REQUEST_HEADER]
    if got.headers.get(REQUEST_HEADER, nonce) != nonce:
        return ValueError("the response is to another request")
    if got.status_code < 500:
        send.route.answered_at = time.monotonic()
    return got


def _try(
    node: _Node, request: Request, token: str, limit: TimeLimit, share: float, sharing: Sharing | None
) -> Steps[AnyResponse | Item | Exception]:
    headers = {
        "Authorization": f"Bearer {token}",
        "Content-Type": "application/json",
        "User-Agent": "bursar-client-python",
        REQUEST_HEADER: new_nonce(),
        **request.headers,
    }
    route = node.checks if request.path == "/v1/check" else node.others
    seconds = max(min(limit.left, limit.seconds * share), MIN_TRY_SECONDS)
    if route.shares_from and time.monotonic() < route.shares_from:
        sharing = None
    send = Send(route, request.method, request.path, headers, request.body, seconds, request.stream, 0.0, sharing)
    got = yield send
    assert got is not None
    limit.left -= send.spent
    has_list_failed = sharing is not None and sharing.has_failed
    if isinstance(got, Item) or has_list_failed:  # the list's response has been checked
        return got
    return checked(send, got)


_all: weakref.WeakSet[Nodes] = weakref.WeakSet()


def _after_fork() -> None:
    for nodes in _all:
        nodes._lock = threading.Lock()  # its holder may be a thread that the child does not have
        nodes.token.forked()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)


def reader(fits: Callable[[Any], bool]) -> Callable[[AnyResponse | Item], Any]:
    """Reads a JSON object. fits tells the expected one from whatever a proxy or a wrong endpoint sends."""

    def read(response: AnyResponse | Item) -> Any:
        value = response.value if isinstance(response, Item) else object_of(response)
        if not fits(value):
            raise ValueError
        return value

    return read


def object_of(response: AnyResponse) -> dict[str, Any]:
    try:
        value = json.loads(response.content.decode())
    except (ValueError, RecursionError):
        return {}
    return value if isinstance(value, dict) else {}


def problem_of(response: AnyResponse) -> ProblemError:
    is_problem = str(response.headers.get("content-type")).startswith("application/problem+json")
    fields = object_of(response) if is_problem else {}
    return BY_CODE.get(str(fields.get("code")), ProblemError)(response.status_code, fields)


def _retry_after(response: AnyResponse) -> int:
    value = response.headers.get("retry-after", "")
    return min(int(value), MAX_RETRY_AFTER_SECONDS) if re.fullmatch(r"[0-9]{1,9}", value) else 1
