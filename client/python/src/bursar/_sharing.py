"""One request for the checks or the settlements of several callers, without I/O.

A shared request is a first try that never waits for a budget. A caller who gets no result from it goes on alone.
"""

import time
from typing import Any

from ._nodes import (
    REQUEST_HEADER,
    AnyResponse,
    Item,
    Outcome,
    Send,
    Sharing,
    checked,
    new_nonce,
    object_of,
    problem_of,
)

MAX_ITEMS = 100
MAX_BYTES = 64 << 10
ITEM_OVERHEAD_BYTES = 48  # a check's id, and the commas
OLD_NODE_SECONDS = 60  # without lists, for a node that has refused the field independent

ALONE = None  # the outcome for a caller whose item the node has not acted on


def _sharing(step: Send) -> Sharing:
    assert step.sharing is not None
    return step.sharing


def size_of(step: Send) -> int:
    return len(_sharing(step).item) + ITEM_OVERHEAD_BYTES


class Gathering[W]:
    """The tries that wait to leave together, each with what its caller waits on."""

    def __init__(self, first: Send) -> None:
        self.waiting: dict[W, Send] = {}
        self._token = first.headers["Authorization"]
        self._bytes = 0

    def has_room_for(self, step: Send) -> bool:
        return self._bytes + size_of(step) <= MAX_BYTES and step.headers["Authorization"] == self._token

    def add(self, waiter: W, step: Send) -> None:
        self.waiting[waiter] = step
        self._bytes += size_of(step)

    def is_full(self) -> bool:
        return len(self.waiting) >= MAX_ITEMS


class SharedRequest:
    """send is the request for the tries of one lane. For a single try, it is that try itself."""

    def __init__(self, steps: list[Send]) -> None:
        self._steps = steps
        self._has_checks = steps[0].path == "/v1/check"
        self.send = steps[0] if len(steps) == 1 else self._list()

    def _list(self) -> Send:
        first = self._steps[0]
        headers = {name: first.headers[name] for name in ("Authorization", "Content-Type", "User-Agent")}
        headers[REQUEST_HEADER] = new_nonce()
        timeout = min(step.timeout for step in self._steps)
        shares = [_sharing(step) for step in self._steps]
        items = b",".join([share.item for share in shares])
        if not self._has_checks:
            return Send(first.route, "POST", "/v1/ingest", headers, b'{"events":[%b]}' % items, timeout, False)
        ids = ",".join([f'"{share.check_id}"' if share.check_id else "null" for share in shares])
        body = b'{"independent":true,"ids":[%b],"checks":[%b]}' % (ids.encode(), items)
        return Send(first.route, "POST", "/v1/checks", headers, body, timeout, False)

    def interrupted(self, error: BaseException) -> list[Outcome]:
        """Returns the outcomes if sending has raised. An OSError comes before the request, as without free files."""
        if isinstance(error, OSError):
            return [ALONE] * len(self._steps)
        return self.outcomes(ConnectionAbortedError(f"the request was interrupted by {error!r}"))

    def outcomes(self, got: Outcome) -> list[Outcome]:
        """Returns the outcome of each try."""
        if len(self._steps) == 1:
            return [got]
        assert got is not None
        assert not isinstance(got, Item)
        for step in self._steps:
            step.spent += self.send.spent
        got = checked(self.send, got)
        if isinstance(got, Exception) or got.status_code >= 500 or got.status_code in (408, 429):
            return self._failed(got)
        if got.status_code >= 300:
            self._note_old_node(got)
            return [ALONE] * len(self._steps)
        try:
            return self._decisions(object_of(got)) if self._has_checks else self._receipts(object_of(got))
        except (LookupError, TypeError):
            return self._failed(ValueError("the response is not from Bursar's data plane"))

    def _failed(self, got: AnyResponse | Exception) -> list[Outcome]:
        for step in self._steps:
            _sharing(step).has_failed = True
        return [got] * len(self._steps)

    def _note_old_node(self, got: AnyResponse) -> None:
        fields = [error.get("field") for error in problem_of(got).problem.get("errors") or []]
        if "independent" in fields:
            self.send.route.shares_from = time.monotonic() + OLD_NODE_SECONDS

    def _decisions(self, response: dict[str, Any]) -> list[Outcome]:
        items = response["items"]
        if len(items) != len(self._steps) or not all(item is None or isinstance(item, dict) for item in items):
            raise TypeError
        return [ALONE if item is None else Item(item) for item in items]

    def _receipts(self, response: dict[str, Any]) -> list[Outcome]:
        rejected = response.get("rejected") or []
        if response.get("accepted", 0) + response.get("duplicates", 0) + len(rejected) != len(self._steps):
            raise TypeError
        durability = response.get("durability")
        receipts: list[Outcome] = [Item({"accepted": 1, "durability": durability}) for _ in self._steps]
        for why in rejected:
            receipts[why["index"]] = Item({"rejected": [{**why, "index": 0}], "durability": durability})
        return receipts
