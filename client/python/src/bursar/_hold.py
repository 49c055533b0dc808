"""A reservation, from its check to its event.

Invariant: a hold ends once, by one event with one id and one body, or by a release. An event that cannot be
delivered at once goes to the recorder, so a settled hold is never released. If the client ends a hold
before its caller does, what the caller reports beyond that is a second event. If Bursar rejects the
report, an estimate with the same id charges the reserved amount.
"""

from __future__ import annotations

import json
import math
import secrets
import threading
import time
from collections import Counter
from collections.abc import Callable, Mapping
from contextlib import suppress
from copy import deepcopy
from dataclasses import dataclass
from typing import Any, Unpack, cast
from urllib.parse import quote

from . import _fixed_price, _ingest, _usage
from ._backlog import SETTLEMENT_ROOM, encode, new_event_id, now
from ._core import Core, is_decision, log, log_rejection, whose, with_estimate
from ._decision import new_decision
from ._nodes import Home, Sharing, Steps, TimeLimit
from .errors import BursarError, DeniedError, ProblemError, RejectedError, UnavailableError
from .wire import Caller, CheckRequest, Decision, Event, EventDetails, Part, Pricing, ProviderUsage, Rejection, Usage

CALLER = tuple(Caller.__annotations__)
PRICING = tuple(Pricing.__annotations__)
AMOUNTS = ("usage", "raw_usage", "parts")
ORIGIN = slice(len("rsv_"), len("rsv_") + 4)  # of a reservation's id: the node that has made it
MAX_TTL_SECONDS = 48 * 3600
MAX_RENEWED_SECONDS = 3600  # a block that runs for longer is taken to hang
RENEW_SHARE = 1 / 3  # of its ttl has passed when a reservation is renewed
RETRY_SHARE = 1 / 10  # of its ttl passes before a renewal that has failed is tried again
FORGOTTEN_SECONDS = 3600  # after its expiry, a hold with a report is taken to have no caller any more


def _pick(source: Mapping[str, Any], names: tuple[str, ...]) -> dict[str, Any]:
    return {name: source[name] for name in names if source.get(name) is not None}


def _copy(source: Mapping[str, Any], names: tuple[str, ...]) -> dict[str, Any]:
    """Picks fields so that the caller's later changes do not reach them. Most are strings, which need no copy."""
    return {name: value if isinstance(value, str) else deepcopy(value) for name, value in _pick(source, names).items()}


def _void(core: Core, request: Mapping[str, Any], event_id: str, reservation: str = "") -> None:
    """Records that a call was never made. That ends its hold, and uses up the id that an expiry would charge."""
    event = {**_pick(request, CALLER), "id": event_id, "usage": {"requests": 0}}
    try:
        core.enqueue(
            encode({**event, "reservation": reservation} if reservation else event), SETTLEMENT_ROOM, is_commit=True
        )
    except BursarError as error:
        log.error("a call that was not made may stay reserved, or be charged as event %s: %s", event_id, error)


def reserve(core: Core, request: CheckRequest, ttl: float, charge_on_expiry: bool) -> Steps[Hold]:
    return core.observe("reserve", request, _reserve(core, request, ttl, charge_on_expiry), lambda hold: hold.decision)


def _reserve(core: Core, request: CheckRequest, ttl: float, charge_on_expiry: bool) -> Steps[Hold]:
    """After a lost response, it releases what the check may have reserved, and retries once under new ids."""
    if not 1 <= ttl <= MAX_TTL_SECONDS:
        raise ValueError(f"ttl must be 1 to {MAX_TTL_SECONDS} seconds")
    lost, home, limit = False, Home(), core.limit_of(request)
    while True:
        event_id, check_id = new_event_id(), "chk_" + secrets.token_hex(16)
        body: dict[str, Any] = {**request, "reserve_ttl_ms": round(ttl * 1000)}
        if charge_on_expiry:
            body["on_expiry"] = {"event_id": event_id}
        encoded = encode(body)  # a request that cannot be sent leaves nothing to release
        yield from core.nodes.token.current(limit.left)
        in_doubt = True  # also if the check is interrupted
        try:
            decision = yield from core.decide(body, encoded, limit, check_id, home, is_retry=lost)
            in_doubt = False
        except ProblemError:
            in_doubt = False
            raise
        except UnavailableError as error:
            in_doubt = error.outcome_unknown
            if in_doubt and not lost:
                lost = True
                release_limit = TimeLimit(limit.left / 2)  # the other half is for the retry
                if (yield from core.release_check(check_id, release_limit)):
                    check_id = ""
                limit.left -= release_limit.seconds - release_limit.left
                if limit.left > 0:
                    continue
            error.outcome_unknown |= lost
            return Hold(core, request, core.degrade(error), new_event_id(), ttl, charge_on_expiry, home)
        finally:
            if in_doubt and check_id:
                core.release_check_later(check_id, ttl)
            if in_doubt and charge_on_expiry:
                _void(core, request, event_id)
        if not decision["allowed"]:
            raise DeniedError(decision)
        return Hold(core, request, decision, event_id, ttl, charge_on_expiry, home)


def _remainder(event: dict[str, Any], charged: dict[str, Any]) -> bytes | None:
    """Returns an event for what is not charged yet, or None if all is. Only a node can subtract a provider's usage."""
    if "raw_usage" in event or "raw_usage" in charged:
        if _pick(event, AMOUNTS) == charged:
            return None
        return encode({**event, "already_charged": charged} if charged else event)
    usage = dict(Counter(event["usage"]) - Counter(charged.get("usage")))
    parts = (event.get("parts") or [])[len(charged.get("parts", [])) :]
    if not usage and not parts:
        return None
    usage = _fixed_price.covered(usage or {"requests": 0}, event["usage"])
    return encode({**event, "usage": usage, "parts": parts or None})


@dataclass
class _Reading:
    """A report: amounts in Bursar's names, beside the provider's usage if it has one."""

    usage: dict[str, int]
    details: EventDetails
    raw_usage: _usage.RawUsage | None = None


class Hold:
    def __init__(
        self,
        core: Core,
        request: CheckRequest,
        decision: Decision,
        event_id: str,
        ttl: float,
        charge_on_expiry: bool,
        home: Home,
    ) -> None:
        self.decision, self.event_id = decision, event_id
        self.id: str = decision.get("reservation", "")
        self._core, self._ttl, self._charge_on_expiry = core, ttl, charge_on_expiry
        self._home = home
        self._caller = _copy(request, CALLER)
        self._pricing = _copy(request, PRICING)
        self._reserved_parts = cast(EventDetails, _copy(request, ("parts",)))
        self._granted = now()  # a call that outlasts a period is charged to the period that holds it
        self._reserved = Counter(request.get("usage") or {"requests": 1})
        self._expires = time.monotonic() + ttl
        self._renewed_until = time.monotonic() + MAX_RENEWED_SECONDS
        self._renew_after = 0.0  # infinite while a renewal is under way
        self._raw_usage: _usage.RawUsage = {}  # of all reports
        self._reading = _Reading({}, {})  # of the last report
        self._stated: dict[str, int] = {}  # by the caller, beside the usage
        self._step = 0
        self._lock = threading.Lock()  # for the fields below
        self._event: bytes | Rejection | None = None  # a Rejection if the last report cannot be sent
        self._report: bytes | None = None  # the whole of the last report, as an event
        self._charged: dict[str, Any] | None = None  # the report's amounts when the client ended the hold early
        self._early_events = 0
        self._swept = self._detached = False
        self.ended = False  # by its caller
        self.id_read = False  # the program may have given the id to another process
        self.in_block = False  # a with block will end it, so no other process does
        core.track(self)

    def report(self, usage: Usage | ProviderUsage | None, details: EventDetails, fixed: Usage | None) -> None:
        if self.ended:
            raise BursarError("the reservation has ended; record further usage as an event of its own")
        report: bytes | Rejection
        try:
            if not self._take_in(_usage.unwrap(usage), details, fixed or {}):
                return
            report = _ingest.encode_event(self._whole_event(), 0)
        except Exception as error:  # to raise here would end the block, and make the call free
            report = {"index": 0, "id": self.event_id, "code": "invalid_request", "detail": str(error)}
        with self._lock:
            self._report = report if isinstance(report, bytes) else self._estimate(report)
            if self._charged is None or not isinstance(report, bytes):
                self._event = report
            else:
                event = json.loads(report) | {"id": f"{self.event_id}-{self._early_events}"}
                event.pop("reservation", None)
                self._event = _remainder(event, self._charged)
            untracked, self._swept = self._swept, False
        if untracked and not self._detached:
            self._core.track(self)

    def _take_in(self, usage: object, details: EventDetails, fixed: Usage) -> bool:
        """Returns False if the report changes nothing."""
        has_amounts = bool(self._reading.usage or self._stated) or self._reading.raw_usage is not None
        if usage is not None:
            self._reading = self._read(usage, details, fixed)
        elif isinstance(self._event, dict):  # the caller is still to be told of the report that cannot be sent
            return False
        elif not has_amounts:
            self._reading = _Reading(dict(self._reserved), {"basis": "held", **self._reserved_parts, **details})
        elif not fixed:
            return False
        self._stated.update(fixed)
        return True

    def _read(self, usage: object, details: EventDetails, fixed: Usage) -> _Reading:
        derived = self.decision.get("derived", {})
        if _usage.is_in_bursars_names(usage, self._reserved, self._raw_usage, self._stated):
            reading = _Reading(dict(cast(Usage, usage)), details)
            if not _fixed_price.may_be_anthropics(reading.usage):
                self._stated = {}  # a report in Bursar's names is complete
                return reading
        else:
            fields = _usage.fields_of(usage)
            stated = _fixed_price.stated_in(fields, [*self._reserved, *derived])
            self._stated.update(stated)
            providers = {name: value for name, value in fields.items() if name not in stated}
            self._raw_usage = _usage.merge(self._raw_usage, _usage.numbers_and_labels(providers))
            reading = _Reading({}, details, self._raw_usage)
        # A metric that follows cost is left to the node, unless the call has no cost to follow.
        has_cost = details.get("model", self._pricing.get("model")) or "usd" in {*self._stated, *fixed}
        reading.usage.update(_fixed_price.own(self._reserved, but=derived if has_cost else ()))
        return reading

    def _whole_event(self) -> dict[str, Any]:
        details = self._reading.details
        if details.get("parts") and self._stated:
            details = {**details, "parts": _fixed_price.covered_parts(details["parts"], self._stated)}
        pricing = self._pricing
        if details.get("model", pricing.get("model")) != pricing.get("model"):
            pricing = _pick(pricing, ("service_tier",))  # the other conditions belong to the reserved model
        event = self._event_of(pricing, details, self._reading.usage | self._stated)
        if self._reading.raw_usage is not None:
            event["raw_usage"] = self._reading.raw_usage
        return event

    def _estimate(self, why: Rejection) -> bytes:
        """Returns the event that stands in for a rejected report. It has nothing of that report."""
        event = self._event_of(self._pricing, {"basis": "held", **self._reserved_parts}, self._reserved)
        if why["code"] == "invalid_time":  # this machine's clock may be wrong, so the node's counts
            del event["at"]
        return encode(event)

    def _event_of(self, pricing: Mapping[str, Any], details: EventDetails, usage: Usage) -> dict[str, Any]:
        event = {**self._caller, **pricing, "at": self._granted, **details, "id": self.event_id, "usage": usage}
        if self.id:
            event["reservation"] = self.id
        return event

    def settle(self, usage: Usage | ProviderUsage | None, details: EventDetails, fixed: Usage | None) -> Steps[None]:
        self.report(usage, details, fixed)
        return self.end()

    def cost(self) -> Steps[int | None]:
        priced = _pick(json.loads(self._report or "{}"), (*PRICING, *AMOUNTS))
        if "usd" in priced.get("usage", {}):
            return int(priced["usage"]["usd"])
        if not priced.get("model") and not priced.get("parts"):
            return None
        try:
            found = yield from self._core.nodes.post("/v1/quote", encode(priced), lambda r: "usd" in r, self._limit())
        except ProblemError as error:
            is_unreadable = any(wrong["field"] == "raw_usage" for wrong in error.problem.get("errors") or [])
            if is_unreadable:
                return None
            raise
        return int(found["usd"]) if found.get("priced") else None

    def complete(self) -> None:
        """A block has ended normally, so its call was made. Without a report, the reserved amount is charged."""
        has_report = self._report is not None
        if not (has_report or self.ended or self._detached):
            self.report(None, {}, None)

    def end(self) -> Steps[None]:
        """Settles what was reported, or releases the hold if nothing was."""
        with self._lock:
            if self.ended:
                return
            self.ended = True
        try:
            if self._event is not None:
                yield from self._settle(self._event)
            elif self._charged is None:
                yield from self._release(self._limit())
        finally:
            self._core.untrack(self)

    def end_early(self) -> Steps[bool]:
        """Ends the hold in its caller's place. Returns False if no node responds."""
        if self._take_early():
            return (yield from self._release(self._limit()))
        return True

    def hand_over(self) -> None:
        """end_early without I/O."""
        if self._take_early() and self.id:
            _void(self._core, self._caller, self.event_id, self.id)

    def _take_early(self) -> bool:
        """Gives a report to the recorder. Returns True if there is none, so that the hold is to be released."""
        with self._lock:
            if self.ended:
                return False
            event, self._event = self._event, None
            is_first = self._charged is None
            unused = event is None and is_first
            handed_on = unused and bool(self.id) and self.id_read and not self.in_block and not self._charge_on_expiry
            kept = handed_on or (unused and self._charge_on_expiry)  # that call may be made elsewhere, or have been
            is_unsendable_remainder = isinstance(event, dict) and not is_first
            if not kept and not is_unsendable_remainder:
                self._charged = _pick(json.loads(self._report or "{}"), AMOUNTS)
                self._early_events += 1
            self._swept = True
        with suppress(BursarError):  # which is logged
            if isinstance(event, bytes):
                self._queue(event, math.inf, has_estimate=is_first)
            elif event is not None:
                log_rejection(self._caller_for_log(), with_estimate(event) if is_first else event)
                if is_first:
                    self._queue(self._estimate(event), math.inf)
        self._core.untrack(self)
        if handed_on:
            log.warning("reservation %s is not released, because its id was read: close or detach it", self.id)
        return unused and not kept

    def sweep(self) -> None:
        """Lets go of a hold that has expired, so that one which its caller never ends takes no memory."""
        expired_for = time.monotonic() - self._expires
        with self._lock:
            if expired_for > 0 and self._event is None and not self.ended:
                self._swept = True
                self._core.untrack(self)
        if expired_for > FORGOTTEN_SECONDS and self._event is not None:
            self.hand_over()

    def detach(self) -> None:
        self._detached = True
        self._core.untrack(self)

    def _queue(self, event: bytes, room: float = SETTLEMENT_ROOM, *, has_estimate: bool = False) -> None:
        try:
            self._core.enqueue(event, room, is_commit=True, estimate=self._estimate if has_estimate else None)
        except BursarError as error:
            log.error("the usage of event %s is not recorded: %s (%s)", self.event_id, error, whose(json.loads(event)))
            raise

    def _caller_for_log(self) -> Event:
        return cast(Event, self._caller)

    def _settle(self, event: bytes | Rejection) -> Steps[None]:
        """A remainder has no estimate, because its reservation has ended before."""
        limit = self._limit()
        is_first = self._charged is None
        why = (yield from self._send(event, limit, has_estimate=is_first)) if isinstance(event, bytes) else event
        if why is None:
            return
        is_charged = False
        try:
            if is_first and not _ingest.is_used_id(why):
                is_charged = (yield from self._send(self._estimate(why), limit, is_retry=True)) is None
        except ProblemError:  # as for a refused token; the recorder has the estimate
            is_charged = True
        finally:
            log_rejection(self._caller_for_log(), with_estimate(why) if is_charged else why)
        if is_first and not is_charged and not self._charge_on_expiry:  # otherwise the expiry charges the amount
            yield from self._release(limit)
        raise RejectedError(why, is_charged)

    def _send(
        self, event: bytes, limit: TimeLimit, *, has_estimate: bool = False, is_retry: bool = False
    ) -> Steps[Rejection | None]:
        """Returns None if a node or the recorder has taken the event."""
        core = self._core
        if self.decision.get("degraded") and not core.closed:
            self._queue(event, has_estimate=has_estimate)
            return None
        sharing = None if is_retry else Sharing(event, origin=self.id[ORIGIN])
        try:
            response = yield from _ingest.deliver(
                core.nodes, core.offers, [event], limit, home=self._home, sharing=sharing
            )
        except BaseException as error:
            self._queue(event, has_estimate=has_estimate)
            if isinstance(error, UnavailableError):
                return None
            raise
        return response["rejected"][0] if response["rejected"] else None

    def _release(self, limit: TimeLimit) -> Steps[bool]:
        """Returns False if no node responds."""
        if not self.id:
            return True
        void = True  # without a response, the recorder ends the hold: it might last for days
        try:
            yield from self._post("release", b"", lambda response: "released" in response, limit)
            void = False
        except UnavailableError:
            return False
        except ProblemError as error:
            awaits_new_token = error.status == 401 and self._core.nodes.token.renewable
            void = self._charge_on_expiry or awaits_new_token
            if error.code != "reservation_expired" and not awaits_new_token:
                log.warning("reservation %s could not be released, and will expire: %s", self.id, error)
        finally:
            if void:
                _void(self._core, self._caller, self.event_id, self.id)
        return True

    def is_kept_alive(self) -> bool:
        """Says whether the hold may yet need a renewal."""
        is_over = self.ended or self._detached or self._core.closed or self._charged is not None
        has_time = self._renewed_until - max(self._expires, time.monotonic()) >= 1
        return bool(self.id) and has_time and not is_over

    def is_due(self) -> bool:
        return time.monotonic() >= max(self._renew_after, self._expires - self._ttl * (1 - RENEW_SHARE))

    def renew(self) -> Steps[None]:
        self._renew_after = math.inf
        return self._try_to_renew()

    def _try_to_renew(self) -> Steps[None]:
        ttl = max(1, min(self._ttl, self._renewed_until - time.monotonic()))
        limit = TimeLimit(min(self._core.timeout, max(1, self._ttl * RENEW_SHARE)))  # leaves time for another try
        try:
            yield from self.extend(ttl, limit)
        except Exception as error:  # no caller could handle it
            is_gone = isinstance(error, ProblemError) and error.code in ("reservation_expired", "reservation_unknown")
            if (is_gone or time.monotonic() >= self._expires) and self.is_kept_alive():
                log.warning("reservation %s has expired while its call runs: %s", self.id, error)
                self._renewed_until = 0
        finally:
            self._renew_after = time.monotonic() + self._ttl * RETRY_SHARE

    def extend(self, ttl: float | None, limit: TimeLimit | None = None) -> Steps[None]:
        if self.id:
            body = encode({"ttl_ms": self._ttl_ms(ttl)})
            yield from self._post("extend", body, lambda response: "expires_at" in response, limit or self._limit())
        self._note_expiry(ttl)

    def grow(self, add: Usage, ttl: float | None, priced_as: Part | None) -> Steps[None]:
        """The caller runs one at a time: a node ignores a step that is not above the last one it has made."""
        if not add and priced_as is None:
            yield from self.extend(ttl)
        elif self.id:
            self._step += 1
            body = {"ttl_ms": self._ttl_ms(ttl), "step": self._step, "add": add or None, "as": priced_as}
            decision = yield from self._post("extend", encode(_pick(body, tuple(body))), is_decision, self._limit())
            if not decision["allowed"]:
                raise DeniedError(new_decision(decision))
        self._note_expiry(ttl)
        self._reserved.update(add)
        if priced_as is not None:
            self._pricing = {**_pick(self._pricing, ("model",)), **_copy(priced_as, PRICING)}

    def _note_expiry(self, ttl: float | None) -> None:
        self._expires = max(self._expires, time.monotonic() + self._ttl_ms(ttl) / 1000)

    def _ttl_ms(self, ttl: float | None) -> int:
        return round((self._ttl if ttl is None else ttl) * 1000)

    def _limit(self) -> TimeLimit:
        return TimeLimit(self._core.timeout)

    def _post(self, verb: str, body: bytes, fits: Callable[[Any], bool], limit: TimeLimit) -> Steps[Any]:
        path = f"/v1/reservations/{quote(self.id, safe='')}/{verb}"
        return self._core.nodes.post(path, body, fits, limit, self._home)


class BaseReservation:
    """What both kinds of reservation offer without I/O."""

    def __init__(self, hold: Hold) -> None:
        self._hold = hold

    @property
    def id(self) -> str:
        """Empty if nothing is held, as under fail_open.

        Once it is read outside a with block, the client's close does not release the reservation.
        """
        self._hold.id_read = True
        return self._hold.id

    @property
    def event_id(self) -> str:
        """The id of the event that settles it, as the ledger shows it."""
        return self._hold.event_id

    @property
    def decision(self) -> Decision:
        return self._hold.decision

    def report(
        self, usage: Usage | ProviderUsage | None, *, fixed: Usage | None = None, **details: Unpack[EventDetails]
    ) -> None:
        """Notes the call's total usage so far, without I/O. The last report is charged when the reservation ends.

        usage is in Bursar's names, or as a provider's SDK or LangChain returns it. Only its numbers and known labels
        are sent. None says that the provider has responded without usage: unless another report has some, the
        reserved amount is charged. So it is if Bursar rejects the report, which raises RejectedError at the end.

        Beside a provider's usage, your own metrics keep their reserved amounts, unless they follow cost. fixed has
        amounts to charge as they are, also after a stream's later reports.
        """
        self._hold.report(usage, details, fixed)

    def detach(self) -> None:
        """Keeps the reservation when the client closes or the program exits, for another process to settle by id."""
        self._hold.detach()
