"""The client's exceptions. No message contains a token or a key."""

from typing import Any, cast

from .control import ErrorCode
from .wire import Decision, Event, Rejection

ESTIMATE_CHARGED = "The reserved amount was charged as an estimate."


class BursarError(Exception):
    """The base of the exceptions below."""

    def __reduce__(self) -> tuple[Any, ...]:
        """For pickle, by which a process pool returns an error. The default passes the message to __init__."""
        return Exception.__new__, (type(self), *self.args), self.__dict__


class ProblemError(BursarError):
    """An error response. code is stable; it is http_<status> if the response is not Bursar's.

    Each of Bursar's codes has a subclass, such as NotFoundError.
    """

    def __init__(self, status: int, problem: dict[str, Any]) -> None:
        self.status = status
        self.problem = problem
        self.code = cast(ErrorCode, problem.get("code") or f"http_{status}")
        detail = str(problem.get("detail") or f"status {status}")
        fields = [f"{e['field']}: {e['message']}" for e in problem.get("errors") or []]
        super().__init__(f"{self.code}: {' '.join(fields) or detail}")


class UnavailableError(BursarError):
    """No node decided in time. With outcome_unknown, a node may have acted on the request.

    reason is timeout or lease_unreachable if the cluster works, and has left only this request undecided.
    """

    def __init__(self, tries: int, outcome_unknown: bool, last: str, reason: str | None = None) -> None:
        self.reason = reason
        self.outcome_unknown = outcome_unknown
        super().__init__(f"Bursar is unavailable after {tries} tries: {last}")


class DeniedError(BursarError):
    """A reservation or its growth was denied. decision says by which budget or policy."""

    def __init__(self, decision: Decision) -> None:
        self.decision = decision
        self.code = decision["code"]
        why = decision.get("message")
        super().__init__(f"{self.code}: {why}" if why else self.code)


class RejectedError(BursarError):
    """The report that settles a reservation is invalid. charged says whether the reserved amount stands in for it."""

    def __init__(self, rejection: Rejection, charged: bool = False) -> None:
        self.rejection = rejection
        self.code = rejection["code"]
        self.charged = charged
        message = f"event {rejection['id']} was rejected: {self.code}: {rejection['detail']}"
        super().__init__(f"{message} {ESTIMATE_CHARGED}" if charged else message)


class RecorderFullError(BursarError):
    """The recorder did not take event. Flush, then record it again."""

    def __init__(self, event: Event) -> None:
        self.event = event
        super().__init__("the recorder is full: flush it, or raise max_events and max_bytes")


class UnsentError(BursarError):
    """events were not acknowledged in time. Recording them again as they are counts none twice."""

    def __init__(self, events: list[Event]) -> None:
        self.events = events
        super().__init__(f"{len(events)} events are not acknowledged yet")
