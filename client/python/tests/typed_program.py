"""What a typed program may do with a decision. It is never run: mypy checks it."""

from typing import assert_type

import bursar
from bursar.control import CheckResponse


def is_allowed(client: bursar.Client) -> bool:
    try:
        decision = client.check(account="acme")
    except bursar.UnavailableError:
        decision = {"allowed": False, "code": "unavailable"}
    assert_type(decision["code"], bursar.DecisionCode)
    assert_type(decision.get("degraded"), bool | None)
    response: CheckResponse = decision
    return response["allowed"]
