"""The dict in which a caller gets a decision.

The hazard: a plain dict with keys is true, so `if client.check(...)` would let every refused call pass.
Type checkers see wire.Decision, because only a TypedDict gives each key its own type.
"""

from collections.abc import Mapping
from typing import Any, cast

from .wire import Decision


class _Decision(dict[str, Any]):
    cause: Exception | None = None  # why the call has failed open

    @property
    def allowed(self) -> bool:
        return self.get("allowed") is True

    def __bool__(self) -> bool:
        return self.allowed


def new_decision(response: Mapping[str, Any]) -> Decision:
    return cast(Decision, _Decision(response))


def degraded_decision(cause: Exception) -> Decision:
    decision = _Decision(allowed=True, code="unavailable", degraded=True)
    decision.cause = cause
    return cast(Decision, decision)


def cause_of(decision: Decision) -> Exception | None:
    """Returns the error after which a call has failed open, or None if a node has decided."""
    return cast(_Decision, decision).cause
