"""Check AI calls against Bursar's budgets, and record what they cost.

Make one Client or AsyncClient for the process, and close it before the process exits.

    client.py, async_client.py   the two clients: they perform the I/O that the modules below ask for
    _core.py                     each operation of the data plane
    _hold.py                     a reservation, from its check to its event
    _nodes.py                    the choice of a node, and retries
    _backlog.py                  the recorder's queue
    wire.py, errors.py           the data plane's JSON; exceptions
    litellm.py, _litellm_call.py the callback for a LiteLLM proxy; whose a request is, and what it may cost
    control.py                   the control plane's JSON, generated from its OpenAPI document
"""

from ._backlog import new_event_id
from ._core import Options
from .async_client import AsyncClient, AsyncReservation
from .client import Client, Reservation
from .errors import (
    BursarError,
    DeniedError,
    ProblemError,
    RecorderFullError,
    RejectedError,
    UnavailableError,
    UnsentError,
)
from .wire import CheckRequest, Decision, Event, EventDetails, IngestResponse, Part, Rejection, Usage

__all__ = [
    "AsyncClient",
    "AsyncReservation",
    "BursarError",
    "CheckRequest",
    "Client",
    "Decision",
    "DeniedError",
    "Event",
    "EventDetails",
    "IngestResponse",
    "Options",
    "Part",
    "ProblemError",
    "RecorderFullError",
    "RejectedError",
    "Rejection",
    "Reservation",
    "UnavailableError",
    "UnsentError",
    "Usage",
    "new_event_id",
]
