"""The data plane's JSON. Amounts are integers in the capability's smallest unit: $1.50 is 1_500_000_000."""

from collections.abc import Mapping
from typing import Any, Literal, NotRequired, Required, TypedDict

from .control import CheckResponse, ErrorCode, RejectionCode

Usage = Mapping[str, int]

ProviderUsage = object
"""The usage of a response from a provider's SDK or from LangChain, as an object or as JSON, or the whole response."""


class Pricing(TypedDict, total=False):
    """What selects a price."""

    model: str
    service_tier: str
    price_as: list[str]
    speed: str
    region: str
    size: str
    quality: str
    price_factor: str


class Part(Pricing, total=False):
    """Usage that is priced separately, such as that of a hosted tool."""

    usage: Usage


class Caller(TypedDict, total=False):
    """Whose call it is: an account with entities, or an API key. A token of one account implies the account."""

    account: str
    entities: list[str]
    key: str
    member: str
    subjects: Mapping[str, str]


class CheckRequest(Caller, Pricing, total=False):
    """A call that is about to be made. Without usage, it counts as one request."""

    usage: Usage
    alias: str
    provider: str
    tool: str
    repeated: bool
    output_limit: int
    standing: str
    ip: str
    wait_ms: int
    explain: bool
    request_id: str
    quiet: bool
    parts: list[Part]
    alternatives: list[Part]


class Decision(CheckResponse):
    """The result of a check. It is degraded if no node responded and fail_open allowed the call.

    A refusal that a client returns is false. It also has the attribute allowed, which a TypedDict cannot declare.
    """

    degraded: NotRequired[bool]


class EventDetails(Caller, Pricing, total=False):
    """The fields of an event besides its id and usage."""

    at: str
    basis: Literal["told", "counted", "held"]
    metadata: Mapping[str, str]
    served_model: str
    parts: list[Part]
    cost_stated: bool
    uncertain: list[str]
    provider_usage: Mapping[str, float]


class Charge(TypedDict, total=False):
    """The amounts of an earlier event of the same call."""

    usage: Usage
    raw_usage: Mapping[str, Any]
    parts: list[Part]


class Event(EventDetails, total=False):
    """What a call used. An account counts each id once."""

    id: str
    usage: Required[Usage]
    raw_usage: Mapping[str, Any]
    already_charged: Charge
    reservation: str


class Rejection(TypedDict):
    """Why an event was not recorded. Sending it again has the same result."""

    index: int
    id: str
    code: RejectionCode | ErrorCode
    detail: str


class EventWarning(TypedDict):
    """A name of a recorded event that is outside the customer who pays, and is not charged."""

    id: str
    code: Literal["entity_foreign"]
    entity: str


class IngestResponse(TypedDict):
    accepted: int
    duplicates: int
    rejected: list[Rejection]
    durability: Literal["quorum", "node"]
    warnings: NotRequired[list[EventWarning]]
