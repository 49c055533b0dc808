"""A callback that makes Bursar the budget authority of a LiteLLM proxy.

    litellm_settings:
      callbacks: bursar.litellm.callback

It reads BURSAR_ENDPOINT (one or more, with commas), BURSAR_TOKEN and BURSAR_ACCOUNT.

Invariant: no request reaches a provider without a reservation for the most that it can cost there, and each
reservation ends once. It is released only if the provider produced nothing. If LiteLLM does not say what a request
cost, or the proxy dies, the reserved amount is charged. A batch's cost is not known in advance: it starts only while
budget is left, and is charged when LiteLLM reads its results.
"""

import asyncio
import math
import os
import time
from collections.abc import AsyncIterator
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Literal

import litellm
from fastapi import HTTPException
from litellm.integrations.custom_logger import CustomLogger

from . import _litellm_call as call
from ._core import log
from ._litellm_call import TAG, Fields
from .async_client import AsyncClient, AsyncReservation
from .errors import BursarError, DeniedError, ProblemError, RejectedError
from .wire import Caller, CheckRequest, Event, EventDetails, Usage

TTL_SECONDS = 60
WAIT_MS = 5_000  # for a decision; a busy proxy is late, and a check that is given up may leave a reservation behind
REPORT_SECONDS = 30  # for LiteLLM to report the cost once a response has ended
SILENCE_SECONDS = 6_000  # LiteLLM's default timeout
UNKNOWN_OUTPUT_TOKENS = 32_768  # if neither the request nor the model has a limit
MAX_TOKENS = 10**12


@dataclass
class _Request:
    """A request under way."""

    caller: Caller
    call_id: object
    reservation: AsyncReservation
    held: Usage
    models: set[str]  # that the reservation covers
    model: str = ""  # that was tried last
    billed: bool = False  # the provider has sent something, or may still be working
    deadline: float = field(default_factory=lambda: time.monotonic() + SILENCE_SECONDS)
    keeper: asyncio.Task[None] | None = None


class BursarCallback(CustomLogger):
    """Reserves before each request and settles after it. Keys that Bursar does not know are charged in account."""

    def __init__(self, client: AsyncClient, account: str) -> None:
        super().__init__()
        self._client, self._account = client, account
        self._requests: dict[str, _Request] = {}

    async def async_pre_call_hook(
        self, user_api_key_dict: Any, cache: Any, data: dict[str, Any], call_type: str
    ) -> None:
        if call.is_free(data, call_type):
            return
        deployments = _deployments(str(data.get("model") or ""), user_api_key_dict.team_id)
        need = max((_most(data, d, call_type) for d in deployments), key=lambda c: c["usage"].get("usd", 0))
        models = {_plain(d["litellm_params"]) for d in deployments}
        tag = call.put_tag(data)  # nothing may fail between the reservation and its keeper
        try:
            caller, reservation = await self._admit(user_api_key_dict, data, need)
        except BursarError as error:
            raise _refusal(error) from None
        r = self._requests[tag] = _Request(caller, data.get("litellm_call_id"), reservation, need["usage"], models)
        r.keeper = asyncio.create_task(self._keep(tag, r))

    async def _admit(self, auth: Any, data: Fields, need: CheckRequest) -> tuple[Caller, AsyncReservation]:
        if secret := call.secret_of(auth, data):
            try:
                caller: Caller = {"account": self._account, "key": secret, **call.subjects_of(auth)}
                return caller, await self._reserve(caller, need)
            except DeniedError as error:
                if error.code != "key_unknown":
                    raise
        caller = {**call.place_of(auth, self._account), **call.subjects_of(auth)}
        return caller, await self._reserve(caller, need)

    async def _reserve(self, caller: Caller, need: CheckRequest) -> AsyncReservation:
        request: CheckRequest = {**need, **caller, "wait_ms": WAIT_MS}
        return await self._client.reserve(ttl=TTL_SECONDS, charge_on_expiry=True, **request)

    async def async_pre_call_deployment_hook(self, kwargs: dict[str, Any], call_type: Any) -> None:
        """Reserves again for a fallback to another model, and for a retry after an attempt that may be billed."""
        if not (r := self._find(kwargs)):
            return
        model = _plain(kwargs)
        if r.billed or model not in r.models:
            await _end(r, r.held if r.billed else None, "held")
            r.billed, r.models = False, set()
            deployment = {"litellm_params": kwargs, "model_info": kwargs.get("model_info")}
            need = _most(kwargs, deployment, str(getattr(call_type, "value", call_type)))
            try:
                r.reservation = await self._reserve(r.caller, need)
            except BursarError as error:  # for a 429 or a 503, the router would take the deployment from all callers
                raise litellm.BadRequestError(str(_refusal(error).detail), model, "bursar") from None
            r.held, r.models = need["usage"], {model}
        r.model = model

    async def async_post_call_failure_deployment_hook(
        self, request_data: Fields, exception: Exception, call_type: Any, fallback_depth: int | None = None
    ) -> None:
        if (r := self._find(request_data)) and isinstance(exception, litellm.Timeout):
            r.billed = True

    async def async_post_call_success_hook(self, data: Fields, user_api_key_dict: Any, response: Any) -> None:
        if r := self._find(data):
            r.billed, r.deadline = True, time.monotonic() + REPORT_SECONDS

    async def async_post_call_streaming_iterator_hook(
        self, user_api_key_dict: Any, response: Any, request_data: Fields
    ) -> AsyncIterator[Any]:
        r = self._find(request_data)
        try:
            async for chunk in response:
                if r:
                    r.billed, r.deadline = True, time.monotonic() + SILENCE_SECONDS
                yield chunk
        finally:
            if r:
                r.deadline = time.monotonic() + REPORT_SECONDS

    async def async_log_success_event(self, kwargs: Fields, response_obj: Any, start_time: Any, end_time: Any) -> None:
        """LiteLLM calls this for a stream whose client has disconnected, too, with an estimate."""
        logged = kwargs.get("standard_logging_object") or {}
        usage = call.usage_of(logged.get("prompt_tokens"), logged.get("completion_tokens"), kwargs.get("response_cost"))
        call_type = str(kwargs.get("call_type"))
        if call_type.endswith("retrieve_batch"):
            await self._charge_batch(kwargs, response_obj, usage)
            return
        if not (r := self._take({**kwargs["litellm_params"], "litellm_call_id": kwargs.get("litellm_call_id")})):
            return
        if kwargs.get("cache_hit") or call_type.endswith("create_batch"):
            await _end(r, {"requests": 1}, "told")
        elif not usage["input_tokens"] and "usd" not in usage:
            await _end(r, r.held, "held")
        else:
            disconnected = call.metadata(kwargs["litellm_params"], "client_disconnected")
            await _end(r, usage, "counted" if disconnected else "told")

    async def _charge_batch(self, kwargs: Fields, batch: Any, usage: Usage) -> None:
        """LiteLLM reports a finished batch's whole cost at each read."""
        is_final = kwargs.get("polled_batch_cost_is_final", True)
        has_usage = usage["input_tokens"] or "usd" in usage
        if not (is_final and has_usage):
            return
        auth = call.logged_auth(kwargs["litellm_params"])
        charge: Event = {
            "id": call.batch_event_id(kwargs.get("polled_batch_id") or batch.id),
            "usage": {**usage, "requests": 0},  # its creation has counted as the request
            "service_tier": "batch",
        }
        if model := _plain(_deployments(str(kwargs.get("model") or ""), auth.team_id)[0]["litellm_params"]):
            charge["model"] = model
        event: Event = {**charge, **await self._payer(auth, kwargs)}
        try:
            self._client.record(event)
        except BursarError as error:
            log.error("event %s was not recorded: %s", event["id"], error)

    async def _payer(self, auth: Any, data: Fields) -> Caller:
        """Who pays for usage without a reservation: the key if Bursar says that it knows it, or else its entities."""
        if secret := call.secret_of(auth, data):
            caller: Caller = {"account": self._account, "key": secret, **call.subjects_of(auth)}
            nothing: CheckRequest = {"usage": {"requests": 0}, "quiet": True, "wait_ms": WAIT_MS}
            request: CheckRequest = {**nothing, **caller}
            with suppress(BursarError):
                decision = await self._client.check(**request)
                if decision["code"] != "key_unknown":
                    return caller
        return {**call.place_of(auth, self._account), **call.subjects_of(auth)}

    async def async_post_call_failure_hook(
        self, request_data: Fields, original_exception: Exception, user_api_key_dict: Any, traceback_str: Any = None
    ) -> None:
        if not (r := self._take(request_data)):
            return
        seen = request_data.get("combined_usage_object")
        if output := getattr(seen, "completion_tokens", 0):
            usage = call.usage_of(getattr(seen, "prompt_tokens", 0), output, request_data.get("response_cost"))
            await _end(r, usage, "counted")
        else:
            abandoned = r.model and getattr(original_exception, "status_code", None) == 499  # cancel_on_disconnect
            await _end(r, r.held if r.billed or abandoned else None, "held")

    async def async_close_proxy(self) -> None:
        await asyncio.gather(*(self._give_up(tag) for tag in list(self._requests)))
        await self._client.close()

    def _find(self, data: Fields) -> _Request | None:
        """Calls that LiteLLM makes for itself, as for a guardrail, may have a request's metadata but not its id."""
        r = self._requests.get(str(call.metadata(data, TAG)))
        return r if r and r.call_id in (None, data.get("litellm_call_id")) else None

    def _take(self, data: Fields) -> _Request | None:
        if r := self._find(data):
            del self._requests[str(call.metadata(data, TAG))]
            if r.keeper:
                r.keeper.cancel()
        return r

    async def _keep(self, tag: str, r: _Request) -> None:
        while time.monotonic() < r.deadline:
            await asyncio.sleep(TTL_SECONDS / 4)
            with suppress(BursarError):  # if it expires, the reserved amount is charged
                await r.reservation.extend()
        await self._give_up(tag)

    async def _give_up(self, tag: str) -> None:
        if r := self._requests.pop(tag, None):
            await _end(r, r.held, "held")


async def _end(r: _Request, usage: Usage | None, basis: Literal["told", "counted", "held"]) -> None:
    """Settles usage, or releases the reservation. The caller's response does not depend on it."""
    details: EventDetails = {"basis": basis, "model": r.model} if r.model else {"basis": basis}
    try:
        await (r.reservation.settle(usage, **details) if usage else r.reservation.close())
    except RejectedError:
        pass  # the client has logged the rejection, and whether the reserved amount was charged
    except BursarError as error:
        log.error("event %s was not settled: %s", r.reservation.event_id, error)


def _plain(params: Fields) -> str:
    """The provider's own name for a deployment's model, by which Bursar's policies and budgets judge."""
    model = str(params.get("model") or "")
    provider, _, rest = model.partition("/")
    if rest and provider == (params.get("custom_llm_provider") or provider) and provider in litellm.provider_list:
        return rest.removeprefix("converse/").removeprefix("invoke/").removeprefix("responses/")
    return model


def _deployments(model: str, team: str | None) -> list[Fields]:
    from litellm.proxy import proxy_server  # it is still loading when this module is

    router = proxy_server.llm_router
    found: list[Fields] | None = router.get_model_list(model_name=model, team_id=team) if router and model else None
    return found or [{"litellm_params": {"model": model}}]


def _most(data: Fields, deployment: Fields, call_type: str) -> CheckRequest:
    """The most that a request can use at a deployment, at LiteLLM's prices."""
    params, info = deployment["litellm_params"], deployment.get("model_info") or {}
    priced_as = info.get("base_model") or params.get("base_model") or params["model"]
    known: Fields = {}
    with suppress(Exception):  # LiteLLM raises a plain Exception for a model that it does not know
        known = litellm.get_model_info(priced_as)
    prompt, output = call.most_input(data), 0
    if any(word in call_type for word in ("completion", "responses", "messages", "generate_content")):
        limit = call.output_limit(data) or call.output_limit(params) or call.output_limit(info)
        limit = limit or call.count(known.get("max_output_tokens")) or UNKNOWN_OUTPUT_TOKENS
        output = min(limit * call.choices(data), MAX_TOKENS)
    costs = [0.0, 0.0]
    with suppress(Exception):
        tier = data.get("service_tier") or params.get("service_tier")
        costs = list(litellm.cost_per_token(priced_as, prompt, output, service_tier=tier))
    for i, (name, tokens) in enumerate([("input_cost_per_token", prompt), ("output_cost_per_token", output)]):
        if (own := params.get(name, info.get(name))) is not None:
            costs[i] = float(own) * tokens
    usage = call.usage_of(prompt, output, sum(costs))
    if not output:  # images and audio may have no price by the token, and must not pass a budget that is used up
        usage["usd"] = max(1, usage.get("usd", 0))
    return {"usage": usage, "model": model} if (model := _plain(params)) else {"usage": usage}


def _refusal(error: BursarError) -> HTTPException:
    if not isinstance(error, DeniedError):
        log.error("a request was refused because Bursar did not decide: %s", error)
        wrong = isinstance(error, ProblemError) and error.status < 500
        return HTTPException(500 if wrong else 503, "The budget could not be checked. See the proxy's log.")
    headers: dict[str, str] = {"Bursar-Code": error.code}
    if wait := error.decision.get("retry_after_ms"):
        headers["Retry-After"] = str(math.ceil(wait / 1000))
    if error.code in ("budget_exhausted", "exceeds_limit"):
        return HTTPException(429, f"Budget exceeded ({error}).", {**headers, "x-should-retry": "false"})
    status = 429 if error.code == "rate_limited" else 401 if error.code.startswith("key_") else 403
    return HTTPException(status, str(error), headers)


def __getattr__(name: str) -> BursarCallback:
    """Makes callback from the environment when LiteLLM asks for it."""
    if name != "callback":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    for variable in ("BURSAR_TOKEN", "BURSAR_ACCOUNT"):
        if not os.environ.get(variable):
            raise ValueError(f"bursar.litellm.callback needs the environment variable {variable}")
    endpoints = os.environ.get("BURSAR_ENDPOINT", "http://127.0.0.1:7070").replace(",", " ").split()
    made = BursarCallback(AsyncClient(endpoints, os.environ["BURSAR_TOKEN"]), os.environ["BURSAR_ACCOUNT"])
    globals()["callback"] = made
    return made
