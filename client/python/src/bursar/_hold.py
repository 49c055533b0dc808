"""A reservation, from its check to its event.

Invariant: a hold ends once, by one event with one id and one body, or by a release. An event that cannot be
delivered at once goes to the recorder, so a settled hold is never released.
"""

import threading
from collections.abc import Callable, Mapping
from contextlib import suppress
from copy import deepcopy
from typing import Any, Unpack
from urllib.parse import quote

from ._backlog import SETTLEMENT_ROOM, encode, new_event_id, now
from ._core import Core, is_decision, log
from ._nodes import Steps
from .errors import BursarError, DeniedError, ProblemError, RejectedError, UnavailableError
from .wire import Caller, CheckRequest, Decision, EventDetails, Part, Pricing, Usage

CALLER = tuple(Caller.__annotations__)
PRICING = tuple(Pricing.__annotations__)
MAX_TTL_SECONDS = 48 * 3600


def _pick(source: Mapping[str, Any], names: tuple[str, ...]) -> dict[str, Any]:
    return {name: source[name] for name in names if source.get(name) is not None}


def _void(core: Core, request: Mapping[str, Any], event_id: str, reservation: str = "") -> None:
    """Records that a call was never made. That ends its hold, and uses up the id that an expiry would charge."""
    event = {**_pick(request, CALLER), "id": event_id, "usage": {"requests": 0}}
    try:
        core.enqueue(encode({**event, "reservation": reservation} if reservation else event))
    except BursarError as error:
        log.error("a call that was not made may stay reserved, or be charged as event %s: %s", event_id, error)


def reserve(core: Core, request: CheckRequest, ttl: float, charge_on_expiry: bool) -> Steps["Hold"]:
    """A lost response may leave a hold that nobody knows, so only one is retried, under another event id."""
    if not 1 <= ttl <= MAX_TTL_SECONDS:
        raise ValueError(f"ttl must be 1 to {MAX_TTL_SECONDS} seconds")
    lost = False
    while True:
        event_id = new_event_id()
        body: dict[str, Any] = {**request, "reserve_ttl_ms": round(ttl * 1000)}
        if charge_on_expiry:
            body["on_expiry"] = {"event_id": event_id}
        try:
            decision = yield from core.decide(body)
        except UnavailableError as error:
            if error.outcome_unknown and charge_on_expiry:
                _void(core, request, event_id)
            if error.outcome_unknown and not lost:
                lost = True
                continue
            error.outcome_unknown |= lost
            decision, event_id = core.degrade(error), new_event_id()
        except GeneratorExit:  # interrupted while the check was under way
            if charge_on_expiry:
                _void(core, request, event_id)
            raise
        if not decision["allowed"]:
            raise DeniedError(decision)
        return Hold(core, request, decision, event_id, ttl, charge_on_expiry)


class Hold:
    def __init__(
        self, core: Core, request: CheckRequest, decision: Decision, event_id: str, ttl: float, charge_on_expiry: bool
    ) -> None:
        self.decision, self.event_id = decision, event_id
        self.id = decision.get("reservation", "")
        self._core, self._ttl, self._charge_on_expiry = core, ttl, charge_on_expiry
        self._caller = deepcopy(_pick(request, CALLER))
        self._pricing = deepcopy(_pick(request, PRICING))
        self._granted = now()  # a call that outlasts a period is charged to the period that holds it
        self._event: bytes | None = None
        self._ended = False
        self._ending = threading.Lock()
        self._step = 0

    def report(self, usage: Usage, details: EventDetails) -> None:
        if self._ended:
            raise BursarError("the reservation has ended; record further usage as an event of its own")
        pricing = self._pricing
        if details.get("model", pricing.get("model")) != pricing.get("model"):
            pricing = _pick(pricing, ("service_tier",))  # the other conditions belong to the reserved model
        event = {**self._caller, **pricing, "at": self._granted, **details, "id": self.event_id, "usage": usage}
        self._event = encode({**event, "reservation": self.id} if self.id else event)

    def settle(self, usage: Usage, details: EventDetails) -> Steps[None]:
        self.report(usage, details)
        return self.end()

    def end(self) -> Steps[None]:
        """Settles what was reported, or releases the hold if nothing was."""
        with self._ending:
            if self._ended:
                return
            self._ended = True
        if self._event is None:
            yield from self._release()
            return
        if self.decision.get("degraded"):
            self._core.enqueue(self._event, SETTLEMENT_ROOM)
            return
        try:
            rejections = yield from self._core.deliver([self._event], self._core.timeout)
        except BaseException as error:
            self._core.enqueue(self._event, SETTLEMENT_ROOM)
            if isinstance(error, UnavailableError):
                return
            raise
        if rejections:
            if not self._charge_on_expiry:  # otherwise the reserved amount stands in for the event
                yield from self._release()
            raise RejectedError(rejections[0])

    def _release(self) -> Steps[None]:
        if not self.id:
            return
        void = True  # without a response, the recorder ends the hold: it might last for days
        try:
            with suppress(UnavailableError):
                yield from self._post("release", b"", lambda response: "released" in response)
                void = False
        except ProblemError as error:
            void = self._charge_on_expiry
            if error.code != "reservation_expired":
                log.warning("reservation %s could not be released, and will expire: %s", self.id, error)
        finally:
            if void:
                _void(self._core, self._caller, self.event_id, self.id)

    def extend(self, ttl: float | None) -> Steps[None]:
        if self.id:
            body = encode({"ttl_ms": self._ttl_ms(ttl)})
            yield from self._post("extend", body, lambda response: "expires_at" in response)

    def grow(self, add: Usage, ttl: float | None, priced_as: Part | None) -> Steps[None]:
        """The caller runs one at a time: a node ignores a step that is not above the last one it has made."""
        if not add and priced_as is None:
            yield from self.extend(ttl)
        elif self.id:
            self._step += 1
            body = {"ttl_ms": self._ttl_ms(ttl), "step": self._step, "add": add or None, "as": priced_as}
            decision = yield from self._post("extend", encode(_pick(body, tuple(body))), is_decision)
            if not decision["allowed"]:
                raise DeniedError(decision)
        if priced_as is not None:
            self._pricing = {**_pick(self._pricing, ("model",)), **deepcopy(_pick(priced_as, PRICING))}

    def _ttl_ms(self, ttl: float | None) -> int:
        return round((self._ttl if ttl is None else ttl) * 1000)

    def _post(self, verb: str, body: bytes, fits: Callable[[Any], bool]) -> Steps[Any]:
        path = f"/v1/reservations/{quote(self.id, safe='')}/{verb}"
        return self._core.nodes.post(path, body, fits, self._core.timeout)


class BaseReservation:
    """What both kinds of reservation offer without I/O."""

    def __init__(self, hold: Hold) -> None:
        self._hold = hold

    @property
    def id(self) -> str:
        """Empty if nothing is held, as under fail_open."""
        return self._hold.id

    @property
    def event_id(self) -> str:
        """The id of the event that settles it, as the ledger shows it."""
        return self._hold.event_id

    @property
    def decision(self) -> Decision:
        return self._hold.decision

    def report(self, usage: Usage, **details: Unpack[EventDetails]) -> None:
        """Notes the call's total usage so far, without I/O. The last report is charged when the reservation ends."""
        self._hold.report(usage, details)
