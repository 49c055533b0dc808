"""A reservation, from its check to its event.

Invariant: a hold ends once, by one event with one id and one body, or by a release. An event that cannot be
delivered at once goes to the recorder, so a settled hold is never released. If the client ends a hold
before its caller does, what the caller reports beyond that is a second event.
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
from typing import Any, Unpack, cast
from urllib.parse import quote

from . import _fixed_price, _ingest, _usage
from ._backlog import SETTLEMENT_ROOM, encode, new_event_id, now
from ._core import Core, is_decision, log, log_rejection, whose
from ._nodes import Home, Steps, TimeLimit
from .errors import BursarError, DeniedError, ProblemError, RejectedError, UnavailableError
from .wire import Caller, CheckRequest, Decision, EventDetails, Part, Pricing, ProviderUsage, Usage

CALLER = tuple(Caller.__annotations__)
PRICING = tuple(Pricing.__annotations__)
MAX_TTL_SECONDS = 48 * 3600
MAX_RENEWED_SECONDS = 3600  # a block that runs for longer is taken to hang
RENEW_SHARE = 1 / 3  # of its ttl has passed when a reservation is renewed
RETRY_SHARE = 1 / 10  # of its ttl passes before a renewal that has failed is tried again
FORGOTTEN_SECONDS = 3600  # after its expiry, a hold with a report is taken to have no caller any more


def _pick(source: Mapping[str, Any], names: tuple[str, ...]) -> dict[str, Any]:
    return {name: source[name] for name in names if source.get(name) is not None}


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
        encode(body)  # a request that cannot be sent leaves nothing to release
        yield from core.nodes.token.current(limit.left)
        in_doubt = True  # also if the check is interrupted
        try:
            decision = yield from core.decide(body, limit, check_id, home)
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


def _remainder(event: dict[str, Any], charged: Usage, charged_parts: int) -> bytes | None:
    """Returns an event for what is not charged yet, or None if all is."""
    usage = dict(Counter(event["usage"]) - Counter(charged))
    parts = event.get("parts", [])[charged_parts:]
    if not usage and not parts:
        return None
    usage = _fixed_price.covered(usage or {"requests": 0}, event["usage"])
    return encode({**event, "usage": usage, "parts": parts or None})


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
        self.id = decision.get("reservation", "")
        self._core, self._ttl, self._charge_on_expiry = core, ttl, charge_on_expiry
        self._home = home
        self._caller = deepcopy(_pick(request, CALLER))
        self._pricing = deepcopy(_pick(request, PRICING))
        self._granted = now()  # a call that outlasts a period is charged to the period that holds it
        self._reserved = Counter(request.get("usage") or {"requests": 1})
        self._expires = time.monotonic() + ttl
        self._renewed_until = time.monotonic() + MAX_RENEWED_SECONDS
        self._renew_after = 0.0  # infinite while a renewal is under way
        self._provider_fields: _usage.Fields = {}
        self._reading = _usage.Reading({})  # of the last report
        self._stated: dict[str, int] = {}  # by the caller, beside the usage
        self._step = 0
        self._lock = threading.Lock()  # for the fields below
        self._event: bytes | None = None
        self._reported: tuple[Usage, int] = ({}, 0)  # the usage of the last report, and the number of its parts
        self._charged: tuple[Usage, int] | None = None  # the same, when the client ended the hold early
        self._early_events = 0
        self._priced: dict[str, Any] = {}  # what decides the cost of the last report
        self._swept = self._detached = False
        self.ended = False  # by its caller
        self.id_read = False  # the program may have given the id to another process
        self.in_block = False  # a with block will end it, so no other process does
        core.track(self)

    def report(self, usage: Usage | ProviderUsage | None, details: EventDetails, fixed: Usage | None) -> None:
        if self.ended:
            raise BursarError("the reservation has ended; record further usage as an event of its own")
        if usage is not None:
            self._reading = self._read(usage, details, fixed or {})
        elif not self._reported[0]:
            self._reading = _usage.Reading(dict(self._reserved), {"basis": "held", **details})
        elif not fixed:
            return
        self._stated.update(fixed or {})
        amounts, details = self._reading.usage | self._stated, self._reading.details
        if details.get("parts") and self._stated:
            details = {**details, "parts": _fixed_price.covered_parts(details["parts"], self._stated)}
        pricing = self._pricing
        if details.get("model", pricing.get("model")) != pricing.get("model"):
            pricing = _pick(pricing, ("service_tier",))  # the other conditions belong to the reserved model
        event = {**self._caller, **pricing, "at": self._granted, **details, "id": self.event_id, "usage": amounts}
        with self._lock:
            if self._charged is None:
                self._event = encode({**event, "reservation": self.id} if self.id else event)
            else:
                self._event = _remainder({**event, "id": f"{self.event_id}-{self._early_events}"}, *self._charged)
            self._reported = amounts, len(details.get("parts", []))
            self._priced = deepcopy(_pick(event, (*PRICING, "usage", "parts")))
            untracked, self._swept = self._swept, False
        if untracked and not self._detached:
            self._core.track(self)

    def _read(self, usage: Usage | ProviderUsage, details: EventDetails, fixed: Usage) -> _usage.Reading:
        derived = self.decision.get("derived", {})
        fields = _usage.fields_of(usage, self._reserved, self._provider_fields, self._stated)
        if fields is None:
            reading = _usage.Reading(dict(cast(Usage, usage)), details)
            if not _fixed_price.may_be_anthropics(reading.usage):
                self._stated = {}  # a report in Bursar's names is complete
                return reading
        else:
            stated = _fixed_price.stated_in(fields, [*self._reserved, *derived])
            self._stated.update(stated)
            self._provider_fields = {path: value for path, value in fields.items() if path not in stated}
            reading = _usage.read(self._provider_fields)
            reading.details.update(details)
        # A metric that follows cost is left to the node, unless the call has no cost to follow.
        has_cost = details.get("model", self._pricing.get("model")) or "usd" in {*reading.usage, *self._stated, *fixed}
        reading.usage.update(_fixed_price.own(self._reserved, but=derived if has_cost else ()))
        return reading

    def settle(self, usage: Usage | ProviderUsage | None, details: EventDetails, fixed: Usage | None) -> Steps[None]:
        self.report(usage, details, fixed)
        return self.end()

    def cost(self) -> Steps[int | None]:
        priced = self._priced
        if "usd" in priced.get("usage", {}):
            return int(priced["usage"]["usd"])
        if not priced.get("model") and not priced.get("parts"):
            return None
        found = yield from self._core.nodes.post("/v1/quote", encode(priced), lambda r: "usd" in r, self._limit())
        return int(found["usd"]) if found.get("priced") else None

    def complete(self) -> None:
        """A block has ended normally, so its call was made. Without a report, the reserved amount is charged."""
        has_report = bool(self._priced)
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
            unused = event is None and self._charged is None
            handed_on = unused and bool(self.id) and self.id_read and not self.in_block and not self._charge_on_expiry
            kept = handed_on or (unused and self._charge_on_expiry)  # that call may be made elsewhere, or have been
            if not kept:
                self._charged = self._reported
                self._early_events += 1
            self._swept = True
        if event is not None:
            with suppress(BursarError):  # which is logged
                self._queue(event, math.inf)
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

    def _queue(self, event: bytes, room: float = SETTLEMENT_ROOM) -> None:
        try:
            self._core.enqueue(event, room, is_commit=True)
        except BursarError as error:
            log.error("the usage of event %s is not recorded: %s (%s)", self.event_id, error, whose(json.loads(event)))
            raise

    def _settle(self, event: bytes) -> Steps[None]:
        if self.decision.get("degraded") and not self._core.closed:
            self._queue(event)
            return
        limit = self._limit()
        try:
            response = yield from _ingest.deliver(self._core.nodes, [event], limit, self._home)
        except BaseException as error:
            self._queue(event)
            if isinstance(error, UnavailableError):
                return
            raise
        if rejections := response["rejected"]:
            log_rejection(json.loads(event), rejections[0])
            if not self._charge_on_expiry and self._charged is None:  # otherwise the reserved amount stands in
                yield from self._release(limit)
            raise RejectedError(rejections[0])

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
                raise DeniedError(decision)
        self._note_expiry(ttl)
        self._reserved.update(add)
        if priced_as is not None:
            self._pricing = {**_pick(self._pricing, ("model",)), **deepcopy(_pick(priced_as, PRICING))}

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

        usage is in Bursar's names, or as the OpenAI, Anthropic or Google SDK returns it. None says that the provider
        has responded without usage: unless another report has some, the reserved amount is charged.

        Beside a provider's usage, your own metrics keep their reserved amounts, unless they follow cost. fixed has
        amounts to charge as they are, also after a stream's later reports.
        """
        self._hold.report(usage, details, fixed)

    def detach(self) -> None:
        """Keeps the reservation when the client closes or the program exits, for another process to settle by id."""
        self._hold.detach()
