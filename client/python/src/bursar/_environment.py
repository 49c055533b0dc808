"""What a client reads from the environment when it is given no endpoints. The CLI has the same names.

Invariant: the environment's token goes only to the environment's endpoints.
"""

import os
from collections.abc import Sequence

from ._nodes import Nodes, is_endpoint
from ._token import Token, TokenSource, is_token

DATA_PLANE = "BURSAR_ENDPOINT"
CONTROL_PLANE = "BURSAR_ADMIN"
TOKEN = "BURSAR_TOKEN"


def nodes_of(
    endpoints: str | Sequence[str] | None, token: str | None, source: TokenSource | None, *, control_plane: bool = False
) -> Nodes:
    """Returns the nodes that a client's arguments name, or else those of the environment."""
    if endpoints is None:
        endpoints = _read_endpoints(CONTROL_PLANE if control_plane else DATA_PLANE)
        if token is None and source is None:
            token = _read_token()
    return Nodes(endpoints, Token(token, source), control_plane=control_plane)


def _read_endpoints(variable: str) -> list[str]:
    items = [item.strip() for item in os.environ.get(variable, "").split(",")]
    urls = [item if "://" in item else f"http://{item}" for item in items if item]
    if not urls:
        raise ValueError(f"no endpoints were given, and {variable} is not set")
    for number, url in enumerate(urls, 1):
        if not is_endpoint(url):
            raise ValueError(f"{variable}: endpoint {number} is not a URL like http://host:port")
    return urls


def _read_token() -> str:
    token = os.environ.get(TOKEN, "").strip()
    if not token:
        raise ValueError(f"no token was given, and {TOKEN} is not set")
    if not is_token(token):
        raise ValueError(f"{TOKEN} is not a token (bt_…) without spaces or line breaks")
    return token
