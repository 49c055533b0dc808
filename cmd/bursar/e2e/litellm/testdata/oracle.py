"""Asks LiteLLM's own config loader, auth checks, router, guardrails and MCP permissions what becomes of calls.

Each line of standard input is a configuration with its calls, and gets one line of standard output. The providers are
a mock whose responses say which server, credential and model a request had.
"""

import asyncio
import collections
import gc
import json
import os
import re
import sys
from typing import Any

ROUTE = "/v1/chat/completions"
MESSAGES = [{"role": "user", "content": "hi"}]
SETTINGS = ["max_budget", "budget_duration", "model_alias_map", "credential_list"]  # that loading a file changes
ADDRESS = ["model", "custom_llm_provider", "api_base", "base_url", "api_key", "litellm_credential_name"]
BRIDGES = ["use_chat_completions_api"]

Json = dict[str, Any]


def only_loopback(event: str, args: tuple[Any, ...]) -> None:
    if event == "socket.getaddrinfo" and args[0] not in ("127.0.0.1", b"127.0.0.1"):
        raise OSError(f"{args[0]!r} is not the mock")


sys.addaudithook(only_loopback)
results, sys.stdout = sys.stdout, sys.stderr  # LiteLLM prints

import litellm  # noqa: E402
from litellm.integrations.custom_guardrail import CustomGuardrail  # noqa: E402
from litellm.proxy import proxy_server  # noqa: E402
from litellm.proxy._types import LiteLLM_TeamTable, UserAPIKeyAuth  # noqa: E402
from litellm.proxy.auth.auth_checks import common_checks  # noqa: E402
from litellm.proxy.auth.auth_utils import get_end_user_id_from_request_body  # noqa: E402
from litellm.proxy.auth.user_api_key_auth import enforce_key_and_fallback_model_access  # noqa: E402
from litellm.proxy.guardrails.guardrail_registry import IN_MEMORY_GUARDRAIL_HANDLER as guardrails  # noqa: E402
from litellm.proxy.mcp_server.auth.user_api_key_auth_mcp import MCPRequestHandler  # noqa: E402
from litellm.proxy.mcp_server.mcp_server_manager import global_mcp_server_manager as mcp  # noqa: E402
from litellm.proxy.route_llm_request import route_request  # noqa: E402
from litellm.proxy.utils import check_and_merge_model_level_guardrails  # noqa: E402
from litellm.router_rust.surface import registry  # noqa: E402
from litellm.types.guardrails import GuardrailEventHooks  # noqa: E402
from starlette.requests import Request  # noqa: E402

# Prices are not compared, and registering them would take most of the time.
registry.register_deployment_in_model_cost = lambda *_, **__: None
gc.freeze()
destinations: dict[str, str] = {}  # a real call is slow, so each kind is made once


async def destination(deployment: Json, in_responses: bool) -> str:
    """Calls a deployment, and returns where the request went."""
    params = {name: value for name, value in deployment["litellm_params"].items() if name != "guardrails"}
    params["model_info"] = {"mode": deployment["model_info"].get("mode")}
    key: list[Any] = [in_responses, *(params.get(name) for name in ADDRESS + BRIDGES)]
    if not params.get("api_base") or not params.get("api_key"):
        key += sorted(item for item in os.environ.items() if re.search("_(API_KEY|API_BASE|BASE_URL)$", item[0]))
        name = params.get("litellm_credential_name")
        key += [c.model_dump() for c in litellm.credential_list if c.credential_name == name]
    if json.dumps(key) not in destinations and in_responses:
        response = await litellm.aresponses(input="hi", max_output_tokens=50, **params)
        destinations[json.dumps(key)] = response.output_text
    elif json.dumps(key) not in destinations:
        response = await litellm.acompletion(messages=MESSAGES, max_tokens=50, **params)
        destinations[json.dumps(key)] = response.choices[0].message.content
    return destinations[json.dumps(key)]


async def authorize(body: Json, key: UserAPIKeyAuth) -> None:
    router, settings, logging = proxy_server.llm_router, proxy_server.general_settings, proxy_server.proxy_logging_obj
    request = Request({"type": "http", "method": "POST", "path": ROUTE, "headers": [], "query_string": b""})
    await enforce_key_and_fallback_model_access(
        valid_token=key, request_data=body, route=ROUTE, request=request, llm_model_list=None, llm_router=router
    )
    if key.team_id:
        team = LiteLLM_TeamTable(team_id=key.team_id, models=key.team_models)
        await common_checks(body, team, None, None, None, settings, ROUTE, router, logging, key, request)


async def choose(body: Json, key: UserAPIKeyAuth, draws: int) -> list[Json]:
    """Routes a call, and returns the deployment of each draw."""
    router = proxy_server.llm_router

    async def select(model: str, specific_deployment: bool = False, **_: Any) -> list[Json]:
        chosen: list[Json] = []
        while len(chosen) < draws:
            metadata = {"user_api_key_auth": key, "user_api_key_team_id": key.team_id}
            chosen.append(await router.select(model, {"metadata": metadata}, specific_deployment=specific_deployment))
            group = (d["model_name"] == chosen[0]["model_name"] for d in proxy_server.llm_model_list)
            if not specific_deployment and sum(group) == 1:
                break
        return chosen

    router.acompletion = select
    body["model"] = litellm.model_alias_map.get(body["model"], body["model"])  # as the proxy does before it routes
    chosen: list[Json] = await (await route_request(body, router, None, "acompletion", key))
    return chosen


async def scan(model: str, chosen: list[Json]) -> None:
    """Raises if a guardrail blocks a forbidden text: before routing, or for the deployment that was chosen."""
    data = {"model": model, "metadata": {}}
    data = check_and_merge_model_level_guardrails(data, proxy_server.llm_router, trust_client_model_info=False)
    own = [{"guardrails": d["litellm_params"].get("guardrails") or []} for d in chosen]
    for guardrail in litellm.callbacks:
        if isinstance(guardrail, CustomGuardrail) and any(
            guardrail.should_run_guardrail(request, GuardrailEventHooks.pre_call) for request in [data, *own]
        ):
            await guardrail.apply_guardrail(inputs={"texts": ["FORBIDDEN"]}, request_data=data, input_type="request")


async def call_tool(name: str, tool: str, key: UserAPIKeyAuth) -> Json:
    server = next(s for s in mcp.get_registry().values() if s.name == name)
    granted = server.server_id in await mcp.get_allowed_mcp_servers(key)
    tools = await MCPRequestHandler.get_allowed_tools_for_server(server.server_id, key)
    if granted and mcp.check_allowed_or_banned_tools(tool, server) and (tools is None or tool in tools):
        return {"shares": {f"to {server.server_name}": 1}}
    return {"refusal": "the key may not call the tool"}


async def decide(call: Json, draws: int) -> Json:
    body = {"model": call["model"], "messages": MESSAGES}
    outcome: Json = {"customer": get_end_user_id_from_request_body(body | call["body"], call["headers"])}
    permission = call["key"]["object_permission"]
    key = UserAPIKeyAuth(api_key="sk-key", models=call["key"]["models"], object_permission=permission)
    if call["tool"]:
        return await call_tool(call["model"], call["tool"], key)
    if call["key"]["team_models"] is not None:
        key.team_id, key.team_models = "team", call["key"]["team_models"]
    try:
        await authorize(body, key)
        chosen = await choose(body, key, draws)
        if call["forbidden"]:
            await scan(body["model"], chosen)
    except Exception as e:
        return outcome | {"refusal": f"{type(e).__name__}: {e}"[:300]}
    shares: dict[str, float] = collections.defaultdict(float)
    for deployment in chosen:
        shares[await destination(deployment, call["responses"])] += 1 / len(chosen)
    return outcome | {"shares": shares}


async def examine(case: Json) -> Json:
    environment, settings = dict(os.environ), {name: getattr(litellm, name) for name in SETTINGS}
    os.environ.update(case["env"])
    try:
        litellm.credential_list = []
        loaded = await proxy_server.ProxyConfig().load_config(None, case["config"])
        proxy_server.llm_router, proxy_server.llm_model_list, proxy_server.general_settings = loaded
        outcome = {
            "max_budget": litellm.max_budget or 0,
            "calls": [await decide(call, case["draws"]) for call in case["calls"]],
        }
        proxy_server.llm_router.retire()
        return outcome
    except Exception as e:
        return {"error": f"{type(e).__name__}: {e}"[:600]}
    finally:
        mcp.config_mcp_servers.clear()
        for guardrail in guardrails.list_in_memory_guardrails():
            guardrails.delete_in_memory_guardrail(guardrail["guardrail_id"])
        os.environ.clear()
        os.environ.update(environment)
        for name, value in settings.items():
            setattr(litellm, name, value)


async def main() -> None:
    while line := await asyncio.to_thread(sys.stdin.readline):
        print(json.dumps(await examine(json.loads(line))), file=results, flush=True)


asyncio.run(main())
