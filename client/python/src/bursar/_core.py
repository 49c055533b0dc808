"""Each operation of the data plane, as steps that a client performs."""

from __future__ import annotations

import atexit
import json
import logging
import math
import os
import sys
import threading
import time
import weakref
from collections import Counter, deque
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Literal, Protocol, TypedDict

from . import _ingest
from ._backlog import Backlog, Entry, Estimate, encode, new_event_id, now
from ._decision import cause_of, degraded_decision, new_decision
from ._environment import nodes_of
from ._nodes import Home, Request, Sharing, Steps, TimeLimit, backoff, reader
from ._offers import Offers
from ._token import ASK_EVERY_SECONDS, TokenSource, require_function
from .errors import ESTIMATE_CHARGED, DeniedError, ProblemError, UnavailableError, UnsentError
from .wire import CheckRequest, Decision, Event, IngestResponse, Rejection

if TYPE_CHECKING:
    from ._hold import Hold

log = logging.getLogger("bursar")

Operation = Literal["check", "reserve"]

FLUSH_POLL_SECONDS = 0.01
LINGER_SECONDS = 0.05  # an event waits this long for others to share its request
CHECK_HEADER = "Bursar-Check"  # an id by which a check's reservation can be released if its response is lost
MAX_LOST_CHECKS = 10_000  # waiting for their release
MAX_UNPRICED_MODELS = 1_000  # remembered, so that each is logged once
MIN_HOLDS_TO_SWEEP = 1_024
NUMBER_OPTIONS = ("timeout", "ingest_timeout", "max_events", "max_bytes")

UNPRICED_MODEL = (
    "model %r has no price, so the hard budget of %r does not count its calls: "
    "correct the name, or add a price with `bursar prices set`"
)
BLOCKED_EVENTS = (
    "%d events got a 403 that is not from Bursar, as from a firewall. "
    "They stay queued, and later events pass them. The first is %s"
)
NAME_WARNINGS = {
    "entity_unknown": (
        "a check names no existing entity (%r), so at most a default's limit applies: "
        "create the entity first, or correct the name. This is logged once"
    ),
    "entity_foreign": (
        "a check has a name outside the customer that pays (%r), and that name is not charged. This is logged once"
    ),
}


@dataclass(frozen=True, slots=True)
class DecisionReport:
    """What came of a check or a reserve: a decision, which may be a refusal, or else an error.

    A call that has failed open has both: its degraded decision, and the cause as its error.
    """

    operation: Operation
    request: CheckRequest = field(repr=False)  # its key is a secret
    decision: Decision | None
    error: BaseException | None
    duration: float
    """In seconds, with all tries."""


@dataclass(frozen=True, slots=True)
class Stats:
    queued_commits: int
    """Settlements and releases that no node has confirmed yet. They are lost if the process dies."""


class Options(TypedDict, total=False):
    """Settings of a client. Times are in seconds."""

    fail_open: bool
    """Allow calls while no node responds. Limits do not hold then. Default: False."""
    timeout: float
    """For a check, or an operation on a reservation, with all its tries. Default: 3."""
    ingest_timeout: float
    """For each request of an ingest, with all its tries. Default: 10."""
    max_events: int
    """In the recorder. Default: 10,000."""
    max_bytes: int
    """In the recorder. Default: 16 MiB."""
    on_rejected: Callable[[Event, Rejection], None]
    """Called for each event of the recorder that Bursar rejects. Default: log an error."""
    on_decision: Callable[[DecisionReport], None]
    """Called once for each check and reserve, before its caller goes on. What it raises is logged."""
    token_source: TokenSource
    """In place of the token. It is asked at the first request, and again when a node refuses the token."""


def whose(event: Event) -> str:
    """Names an event's caller for the log. Its key may be a secret, and is left out."""
    return f"account {event.get('account')!r}, entities {event.get('entities', [])!r}"


def log_rejection(event: Event, why: Rejection) -> None:
    log.error("event %s was rejected: %s: %s (%s)", why["id"], why["code"], why["detail"], whose(event))


def with_estimate(why: Rejection) -> Rejection:
    return {**why, "detail": f"{why['detail']} {ESTIMATE_CHARGED}"}


def is_decision(response: Mapping[str, Any]) -> bool:
    return isinstance(response.get("allowed"), bool)


_read_decision = reader(is_decision)


class Owner(Protocol):
    """The client that performs a core's I/O."""

    def _wake(self) -> None:
        """Sees to it that a drain is running. It is called after something is queued."""

    def _wake_offers(self) -> None:
        """Sees to it that send_offers is running, apart from any drain."""

    def _run_at_exit(self, steps: Steps[None]) -> None: ...

    def _forked(self) -> None: ...


class Core:
    """Invariant: while a core has an open reservation, an offer or something queued, it is in _unfinished."""

    def __init__(
        self, endpoints: str | Sequence[str] | None, token: str | None, options: Options, owner: Owner
    ) -> None:
        for name, value in options.items():
            if name not in Options.__annotations__:
                raise TypeError(f"{name} is not an option; the options are {', '.join(Options.__annotations__)}")
            if name == "fail_open" and not isinstance(value, bool):
                raise TypeError("fail_open must be True or False")
            if name == "on_decision" and value is not None:
                require_function(name, value)
            if name in NUMBER_OPTIONS and not (isinstance(value, int | float) and value > 0):
                raise ValueError(f"{name} must be a number above 0")
        self.nodes = nodes_of(endpoints, token, options.get("token_source"))
        self.backlog = Backlog(options.get("max_events", 10_000), options.get("max_bytes", 16 << 20))
        self.timeout = options.get("timeout", 3.0)
        self.ingest_timeout = options.get("ingest_timeout", 10.0)
        self.offers = Offers(self.nodes, self.timeout, self._offer_later)
        self.closed = False
        self._fail_open = options.get("fail_open", False)
        self._on_rejected = options.get("on_rejected", log_rejection)
        self._on_decision = options.get("on_decision")
        self._owner = owner
        self._lock = threading.Lock()
        self._holds: set[Hold] = set()  # that have not ended
        self._sweep_at = MIN_HOLDS_TO_SWEEP
        self._lost_checks: deque[tuple[str, float]] = deque()  # each id, and when its reservation would expire
        self._unpriced: set[str] = set()
        self._logged_codes: set[str] = set()
        self._gave_up_at: int | None = None  # the number of events added when an exit last gave up
        self._ending_holds = False
        self._is_token_refused = False  # for the last batch of the recorder
        self._unchecked = 0  # calls that have failed open since the last decision of a node
        _cores.add(self)

    def check(self, request: CheckRequest) -> Steps[Decision]:
        steps = self._check(request)
        return self.observe("check", request, steps, lambda decision: decision) if self._on_decision else steps

    def _check(self, request: CheckRequest) -> Steps[Decision]:
        try:
            return (yield from self.decide(request, encode(request), self.limit_of(request)))
        except UnavailableError as error:
            return self.degrade(error)

    def observe[T](
        self, operation: Operation, request: CheckRequest, steps: Steps[T], decision_of: Callable[[T], Decision]
    ) -> Steps[T]:
        """Returns steps that also tell the hook, if there is one."""
        if not (hook := self._on_decision):
            return steps

        def observed() -> Steps[T]:
            began = time.monotonic()
            decision: Decision | None = None
            failure: BaseException | None = None
            try:
                result = yield from steps
                decision = decision_of(result)
                failure = cause_of(decision)
                return result
            except DeniedError as denied:
                decision = denied.decision
                raise
            except BaseException as error:
                failure = error
                raise
            finally:
                try:
                    hook(DecisionReport(operation, request, decision, failure, time.monotonic() - began))
                except Exception:
                    log.exception("on_decision failed")

        return observed()

    def stats(self) -> Stats:
        return Stats(queued_commits=self.backlog.commits())

    def limit_of(self, request: CheckRequest) -> TimeLimit:
        """A check that asks the node to wait has the time for two such tries."""
        if wait_ms := request.get("wait_ms"):
            return TimeLimit(max(self.timeout, 2 * (wait_ms / 1000 + 0.5)))
        return TimeLimit(self.timeout)

    def decide(
        self,
        request: Mapping[str, Any],
        body: bytes,
        limit: TimeLimit,
        check_id: str = "",
        home: Home | None = None,
        *,
        is_retry: bool = False,
    ) -> Steps[Decision]:
        """body is the encoded request."""
        headers = {CHECK_HEADER: check_id} if check_id else {}
        repeatable = "reserve_ttl_ms" not in request
        sharing = None if is_retry else Sharing(body, check_id)
        post = Request("POST", "/v1/check", body, headers, repeatable=repeatable, home=home, sharing=sharing)
        decision = new_decision((yield from self.nodes.send(post, _read_decision, limit)))
        if self._unchecked:
            self._end_failing_open()
        for warning in decision.get("warnings") or []:
            if warning["code"] == "model_unpriced":
                self._log_unpriced(str(request.get("model")), warning["entity"])
            elif warning["code"] in NAME_WARNINGS and warning["code"] not in self._logged_codes:
                self._logged_codes.add(warning["code"])
                log.warning(NAME_WARNINGS[warning["code"]], warning["entity"])
        return decision

    def _log_unpriced(self, model: str, entity: str) -> None:
        if model not in self._unpriced:
            if len(self._unpriced) >= MAX_UNPRICED_MODELS:
                self._unpriced.clear()
            self._unpriced.add(model)
            log.warning(UNPRICED_MODEL, model, entity)

    def release_check(self, check_id: str, limit: TimeLimit) -> Steps[bool]:
        """Frees what a check whose response was lost has reserved. Returns False if no node responds."""
        post = Request("POST", f"/v1/reservations/{check_id}/release", b"")
        try:
            yield from self.nodes.send(post, reader(lambda r: "released" in r), limit, share=1)
        except UnavailableError:
            return False
        except ProblemError as error:  # as from a node that is older than ids of checks
            log.warning("a check's response was lost, and its amount may stay reserved until its ttl ends: %s", error)
        return True

    def release_check_later(self, check_id: str, ttl: float) -> None:
        if self.closed or len(self._lost_checks) >= MAX_LOST_CHECKS:
            _log_lost_checks(1)
            return
        self._lost_checks.append((check_id, time.monotonic() + ttl))
        self._note_work()
        self._owner._wake()

    def _release_next_check(self) -> Steps[bool]:
        try:
            check_id, expires = oldest = self._lost_checks[0]
        except IndexError:
            return True
        limit = TimeLimit(self.timeout / 2)
        if time.monotonic() < expires and not (yield from self.release_check(check_id, limit)):
            return False
        with suppress(ValueError):  # another sender was faster
            self._lost_checks.remove(oldest)
        self._note_work()
        return True

    def track(self, hold: Hold) -> None:
        """Every reservation comes here, so this relies on a set's atomic operations, and takes no lock."""
        self._holds.add(hold)
        _unfinished.add(self)
        _hook_worker_exit()
        if len(self._holds) >= self._sweep_at:
            self._sweep_at = 2 * len(self._holds)
            for other in self._open_holds():
                other.sweep()
            self._sweep_at = max(MIN_HOLDS_TO_SWEEP, 2 * len(self._holds))

    def untrack(self, hold: Hold) -> None:
        self._holds.discard(hold)
        self._note_work()

    def _open_holds(self) -> list[Hold]:
        return list(self._holds.copy())

    def has_queued(self) -> bool:
        return not self.closed and bool(self.backlog or self._lost_checks)

    def _has_work(self) -> bool:
        return bool(self._holds) or self.has_queued() or self.offers.is_busy()

    def _note_work(self) -> None:
        if not self._has_work():
            _unfinished.discard(self)
        if self._has_work():  # another thread may have added some since the first look
            _unfinished.add(self)

    def degrade(self, error: UnavailableError) -> Decision:
        if not self._fail_open or error.reason:
            raise error
        with self._lock:
            self._unchecked += 1
            is_first = self._unchecked == 1
        if is_first:
            log.warning("Bursar is unavailable, so calls are allowed without a check: %s", error)
        return degraded_decision(error)

    def _end_failing_open(self) -> None:
        with self._lock:
            unchecked, self._unchecked = self._unchecked, 0
        if unchecked:
            log.warning("Bursar is available again, so calls are checked. Calls allowed without a check: %d", unchecked)

    def _offer_later(self) -> None:
        self._note_work()
        self._owner._wake_offers()

    def send_offers(self) -> Steps[None]:
        yield from self.offers.send_all()
        self._note_work()

    def ingest(self, events: Sequence[Event]) -> Steps[IngestResponse]:
        response = yield from _ingest.ingest(self.nodes, self.offers, events, self.ingest_timeout)
        for why in response["rejected"]:
            log_rejection(events[why["index"]], why)
        return response

    def record(self, event: Event) -> str:
        if not event.get("id"):
            event = {"at": now(), **event, "id": new_event_id()}
        self.enqueue(encode(event))
        return event["id"]

    def enqueue(
        self, event: bytes, room: float = 1, *, is_commit: bool = False, estimate: Estimate | None = None
    ) -> None:
        if self.closed:
            raise UnsentError([json.loads(event)])
        self.backlog.add(event, room, is_commit, estimate)
        self._note_work()
        if not self._ending_holds:  # their events go in one batch afterwards
            self._owner._wake()

    def drain(self, exiting: Callable[[], bool], *, linger: bool = True) -> Steps[bool]:
        """Sends what is queued until nothing is left or the client is closed.

        While the program is exiting, it gives up after ingest_timeout without progress, and returns False.
        """
        if linger:
            yield LINGER_SECONDS
        failures, deadline = 0, math.inf
        while self.has_queued():
            if exiting():
                deadline = min(deadline, time.monotonic() + (self.ingest_timeout if self._gave_up_at is None else 0))
            quiet = failures > 0 or self._gave_up_at == self.backlog.added
            if (yield from self._send_next(quiet=quiet)):
                failures, deadline, self._gave_up_at = 0, math.inf, None
            elif time.monotonic() >= deadline:
                if self._gave_up_at != self.backlog.added:
                    self._log_unsent("the program is exiting")
                self._gave_up_at = self.backlog.added
                return False
            else:
                yield from self._pause(backoff(0.05, 5, failures))
                failures += 1
        return True

    def _pause(self, seconds: float) -> Steps[None]:
        """The pause between the tries of blocked events ends when another event is queued."""
        if not self.backlog.is_all_blocked():
            yield seconds
            return
        until = time.monotonic() + seconds
        while self.backlog.is_all_blocked() and not self.closed and time.monotonic() < until:
            yield LINGER_SECONDS

    def _send_next(self, *, quiet: bool) -> Steps[bool]:
        """Returns False if a pause must follow."""
        if self.backlog.is_all_blocked() and not self._lost_checks:
            return (yield from self._retry_blocked())
        return (yield from self._send_batch(quiet=quiet)) and (yield from self._release_next_check())

    def _send_batch(self, *, quiet: bool) -> Steps[bool]:
        batch = self.backlog.head()
        blocked = yield from self._deliver(batch, quiet=quiet)
        if blocked:
            log.warning(BLOCKED_EVENTS, len(blocked), json.loads(blocked[0].event)["id"])
        return blocked is not None

    def _retry_blocked(self) -> Steps[bool]:
        """Tries one blocked event. If it passes, the firewall may have changed, so all are tried again."""
        has_passed = (yield from self._deliver(self.backlog.next_blocked(), quiet=True)) == []
        if has_passed:
            self.backlog.unblock_all()
        return has_passed

    def _deliver(self, batch: list[Entry], *, quiet: bool) -> Steps[list[Entry] | None]:
        """Returns the entries that a firewall has blocked, or None if the batch has failed."""
        if not batch:
            self._is_token_refused = False
            return []
        events = [entry.event for entry in batch]
        limit = TimeLimit(self.ingest_timeout)
        blocked_events: dict[bytes, ProblemError] = {}
        try:
            response = yield from _ingest.deliver(self.nodes, self.offers, events, limit, blocked=blocked_events)
        except Exception as error:  # whatever it was, the events must stay and be retried
            self._is_token_refused = isinstance(error, ProblemError) and error.status in (401, 403)
            if not quiet and not self.closed:
                log.warning("%d events could not be sent, and will be retried: %s", len(batch), error)
            return None
        self._is_token_refused = False
        for why in response["rejected"]:
            self._reject(batch, why)
        blocked = [entry for entry in batch if entry.event in blocked_events]
        self.backlog.block(blocked)
        self.backlog.resolve(entry for entry in batch if entry.event not in blocked_events)
        self._note_work()
        return blocked

    def _reject(self, batch: list[Entry], why: Rejection) -> None:
        """Tells on_rejected. A reservation's estimate takes the place of its rejected report."""
        try:
            entry = batch[why["index"]]
            if not self.backlog.has(entry):
                return
            if entry.estimate and not _ingest.is_used_id(why):
                self.backlog.replace(entry, entry.estimate(why))
                why = with_estimate(why)
            self._on_rejected(json.loads(entry.event), why)
        except Exception:
            log.exception("on_rejected failed for event %s", why["id"])

    def _log_unsent(self, occasion: str) -> None:
        for caller, count in Counter(map(whose, self.backlog.events())).items():
            log.error("%s with %d events unsent (%s)", occasion, count, caller)
        if self._lost_checks:
            _log_lost_checks(len(self._lost_checks))

    def flush(self, timeout: float, *, closing: bool = False) -> Steps[None]:
        target, deadline = self.backlog.added, time.monotonic() + timeout
        while self.backlog.has_any_of_first(target):
            if self.closed or time.monotonic() >= deadline:
                raise UnsentError(self.backlog.events())
            if closing and self._is_token_refused and not (yield from self._try_the_token_again(deadline)):
                raise UnsentError(self.backlog.events())
            if closing and self.backlog.is_all_blocked() and not (yield from self._retry_blocked()):
                raise UnsentError(self.backlog.events())
            self._owner._wake()
            yield FLUSH_POLL_SECONDS if self._gave_up_at is None else 0.5  # at exit, each wake sends
        while self._lost_checks and time.monotonic() < deadline and (yield from self._release_next_check()):
            pass
        yield from self.offers.finish(deadline - time.monotonic())

    def _try_the_token_again(self, deadline: float) -> Steps[bool]:
        """Returns False if nodes still refuse the token, after its source has been asked once more."""
        yield from self._send_batch(quiet=True)
        if self._is_token_refused and self.nodes.token.renewable:
            yield max(0.0, min(ASK_EVERY_SECONDS, deadline - time.monotonic()))
            yield from self._send_batch(quiet=True)
        return not self._is_token_refused

    def _end_holds(self, deadline: float) -> Steps[None]:
        responsive = self._ending_holds = True
        try:
            for hold in self._open_holds():
                if responsive and time.monotonic() < deadline:
                    responsive = yield from hold.end_early()
                else:
                    hold.hand_over()
        finally:
            self._ending_holds = False

    def close(self, timeout: float) -> Steps[None]:
        if self.closed:
            return
        deadline = time.monotonic() + timeout
        try:
            yield from self._end_holds(deadline)
            while any(hold.ended for hold in self._open_holds()) and time.monotonic() < deadline:
                yield FLUSH_POLL_SECONDS  # another thread is settling, and may yet need the recorder
            with suppress(UnsentError):
                yield from self.flush(deadline - time.monotonic(), closing=True)
        finally:
            self.closed = True
            self.offers.clear()
            self._note_work()
            self._log_unsent("the client is closed")
        if unsent := self.backlog.events():  # with those that came during the flush
            raise UnsentError(unsent)

    def _finish(self) -> Steps[None]:
        """Ends the open reservations of a program that exits. Later exit handlers can still use the client."""
        yield from self._end_holds(time.monotonic() + self.ingest_timeout)
        yield from self.drain_at_exit()

    def drain_at_exit(self) -> Steps[None]:
        """Sends what is queued, and then the offers, for a program or an event loop that ends."""
        yield from self.drain(exiting=lambda: True, linger=False)
        yield from self.offers.finish(self.timeout)
        self._note_work()


def _log_lost_checks(count: int) -> None:
    log.warning("%d checks whose responses were lost may keep their amounts reserved until their ttls end", count)


_cores: weakref.WeakSet[Core] = weakref.WeakSet()
_unfinished: set[Core] = set()  # kept alive for the exit
_hooked_pid = 0


@atexit.register
def _at_exit() -> None:
    for core in list(_unfinished):
        try:
            core._owner._run_at_exit(core._finish())
        except Exception:
            log.exception("the program is exiting with %d events unsent", len(core.backlog))


def _hook_worker_exit() -> None:
    """The workers of multiprocessing do not run atexit."""
    global _hooked_pid
    if _hooked_pid != os.getpid() and (util := sys.modules.get("multiprocessing.util")):
        _hooked_pid = os.getpid()
        if sys.modules["multiprocessing"].parent_process():
            util.Finalize(None, _at_exit, exitpriority=0)


def _after_fork() -> None:
    """A child leaves its parent's reservations alone, and waits for no lock whose thread it does not have."""
    _unfinished.clear()
    for core in _cores:
        core._lock, core._holds, core._lost_checks = threading.Lock(), set(), deque()
        core.backlog.forked()
        core.offers.forked()
        core._owner._forked()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)
