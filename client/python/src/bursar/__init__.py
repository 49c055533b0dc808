"""Check AI calls against Bursar's budgets, and record what they cost.

Make one Client or AsyncClient for the process, and close it before the process exits.

    client.py, async_client.py   the two clients for the data plane
    admin.py, _control_plane.py  the two clients for the control plane
    _connections.py              the I/O that the modules below ask for
    _sockets.py, _http.py        the data plane's connections; its requests and responses as bytes
    _lane.py, _sharing.py        when concurrent callers share a request; that request, and each caller's outcome
    _turns.py                    the turns that a burst of tasks takes on those connections
    _countdown.py                the time of a try, without the client's own delays
    _core.py                     each operation of the data plane
    _hold.py                     a reservation, from its check to its event
    _renewal.py                  the timers that keep a running call's reservation alive
    _ingest.py                   batches of events, and bad events among them
    _offers.py                   second copies of the events that only one node has
    _usage.py, _fixed_price.py   what is sent of a provider's usage; the caller's own metrics beside it
    _nodes.py                    the choice of a node, and retries
    _token.py                    the token, and its renewal
    _environment.py              the variables that stand in for endpoints and a token
    _backlog.py                  the recorder's queue
    wire.py, errors.py           the data plane's JSON; exceptions
    litellm.py, _litellm_call.py the callback for a LiteLLM proxy; whose a request is, and what it may cost
    testing.py                   a real node for a test
    control.py                   the control plane's JSON, generated from its OpenAPI document
    _operations.py, problems.py  its methods, and an exception for each error code, generated likewise
"""

from . import problems
from ._backlog import new_event_id
from ._core import DecisionReport, Options, Stats
from .admin import Admin, AsyncAdmin
from .async_client import AsyncClient, AsyncReservation
from .client import Client, Reservation
from .control import DecisionCode, ErrorCode, RejectionCode, WarningCode
from .errors import (
    BursarError,
    DeniedError,
    ProblemError,
    RecorderFullError,
    RejectedError,
    UnavailableError,
    UnsentError,
)
from .problems import *  # noqa: F403
from .wire import CheckRequest, Decision, Event, EventDetails, IngestResponse, Part, ProviderUsage, Rejection, Usage

__version__ = "0.12.0"

__all__ = [
    "Admin",
    "AsyncAdmin",
    "AsyncClient",
    "AsyncReservation",
    "BursarError",
    "CheckRequest",
    "Client",
    "Decision",
    "DecisionCode",
    "DecisionReport",
    "DeniedError",
    "ErrorCode",
    "Event",
    "EventDetails",
    "IngestResponse",
    "Options",
    "Part",
    "ProblemError",
    "ProviderUsage",
    "RecorderFullError",
    "RejectedError",
    "Rejection",
    "RejectionCode",
    "Reservation",
    "Stats",
    "UnavailableError",
    "UnsentError",
    "Usage",
    "WarningCode",
    "new_event_id",
]
__all__ += problems.__all__
