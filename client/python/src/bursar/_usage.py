"""The usage objects of the OpenAI, Anthropic and Google SDKs, read as the gateway reads them.

client/testdata/provider_usage.json holds this module, the TypeScript client and the gateway to the same results.
"""

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from enum import Enum
from typing import Any, cast

from .wire import EventDetails, Part, ProviderUsage, Usage

MAX_UNCERTAIN, MAX_NUMBERS, MAX_NAME, MAX_PARTS = 16, 64, 64, 31  # the API's limits

Fields = dict[str, Any]  # by path, such as input_tokens_details.cached_tokens

# Names that only providers use. Without one, a mapping of integers is in Bursar's own names.
PROVIDER_NAMES = {
    "prompt_tokens", "completion_tokens", "total_tokens", "cache_read_input_tokens", "cache_creation_input_tokens",
    "prompt_token_count", "total_token_count", "promptTokenCount", "totalTokenCount",
}  # fmt: skip

# Paths are normalized first: prompt is input, completion and candidates are output, and token_count is tokens.
CAPABILITIES = {
    "input_tokens": "input_tokens",
    "output_tokens": "output_tokens",
    "total_tokens": "total",
    "input_tokens_details.cached_tokens": "cached_tokens",
    "input_tokens_details.cache_write_tokens": "cache_creation_tokens",
    "input_tokens_details.cache_write_tokens_details.ttl_12h_tokens": "cache_creation_12h_tokens",
    "input_tokens_details.audio_tokens": "input_audio_tokens",
    "input_tokens_details.image_tokens": "input_image_tokens",
    "input_tokens_details.video_tokens": "input_video_tokens",
    "input_tokens_details.cached_tokens_details.audio_tokens": "cached_audio_tokens",
    "input_tokens_details.cached_tokens_details.image_tokens": "cached_image_tokens",
    "output_tokens_details.reasoning_tokens": "reasoning_tokens",
    "output_tokens_details.audio_tokens": "output_audio_tokens",
    "output_tokens_details.image_tokens": "output_image_tokens",
    "seconds": "input_seconds",
    # Anthropic
    "cache_read_input_tokens": "cached_tokens",
    "cache_creation_input_tokens": "cache_creation_tokens",
    "cache_creation.ephemeral_1h_input_tokens": "cache_creation_1h_tokens",
    "output_tokens_details.thinking_tokens": "reasoning_tokens",
    "server_tool_use.web_search_requests": "search_queries",
    "server_tool_use.code_execution_requests": "code_executions",
    # Google
    "cached_content_tokens": "cached_tokens",
    "thoughts_tokens": "reasoning_tokens",
    "tool_use_input_tokens": "tool_input",
    "cache_tokens_details.audio_tokens": "cached_audio_tokens",
    "cache_tokens_details.image_tokens": "cached_image_tokens",
    "cache_tokens_details.video_tokens": "cached_video",
    # Added by the caller
    "requests": "requests",
    "usd": "usd",
}
# Part of a total at the total's price, or free.
INCLUDED = re.compile(
    r"(text|document|modality_unspecified|_prediction|ephemeral_5m_input|ttl_30m)_tokens$"
    r"|^tool_use_input_tokens_details\.|^fallback_credit|\.(web_fetch|tool_search)_requests$"
)
TIERS = {
    "priority": "priority", "flex": "flex", "batch": "batch",
    "on_demand_priority": "priority", "on_demand_flex": "flex",
}  # fmt: skip


@dataclass
class Reading:
    usage: dict[str, int]
    details: EventDetails = field(default_factory=EventDetails)


def fields_of(
    usage: Usage | ProviderUsage, capabilities: Collection[str], earlier: Fields, stated: Collection[str]
) -> Fields | None:
    """Returns the fields of a provider's usage, or None if usage is in Bursar's names.

    capabilities are those of the check, which an operator may have given a provider's name. earlier has the fields of
    the reports before this one, some of which the later events of a stream leave out. stated names the amounts that
    the caller has added to those.
    """
    if isinstance(usage, Mapping):
        flat = all(isinstance(value, int | float) for value in usage.values())
        names = usage.keys() - stated
        continues = bool(names) and names <= earlier.keys()
        if flat and not continues and (PROVIDER_NAMES.isdisjoint(usage) or not PROVIDER_NAMES.isdisjoint(capabilities)):
            return None
    elif hasattr(usage, "model_dump"):
        usage = usage.model_dump()
    else:
        raise TypeError(f"usage must be a mapping or an SDK's usage object, and is a {type(usage).__name__}")
    fields = dict(_flatten(usage, ""))
    if not any(_normalize(path) in CAPABILITIES for path in fields):
        raise TypeError("usage has no amounts: pass a response's usage or usage_metadata, not the response")
    return earlier | fields


def _plain(value: Any) -> Any:
    if isinstance(value, Enum):
        return value.value
    return value.model_dump() if hasattr(value, "model_dump") else value


def _flatten(usage: Mapping[str, Any], prefix: str) -> Iterator[tuple[str, Any]]:
    for name, given in usage.items():
        value = _plain(given)
        if isinstance(value, Mapping):
            yield from _flatten(value, f"{prefix}{name}.")
        elif isinstance(value, list) and name != "iterations":
            for i, entry in enumerate(map(_plain, value)):
                if isinstance(entry, Mapping) and "modality" in entry:
                    modality = str(_plain(entry["modality"]) or "text").lower()
                    yield f"{prefix}{name}.{modality}_tokens", entry.get("token_count") or entry.get("tokenCount") or 0
                else:
                    yield from _flatten({str(i): entry}, f"{prefix}{name}.")
        elif value is not None:
            yield prefix + name, value


def _normalize(path: str) -> str:
    path = re.sub(r"[A-Z]", lambda capital: "_" + capital[0].lower(), path).replace("prompt_", "input_")
    path = re.sub(r"^(completion|candidates|response)_", "output_", path)
    return path.replace("token_count", "tokens").replace("token_details", "tokens_details")


def read(fields: Fields) -> Reading:
    """Returns the amounts by capability, and what else decides their price."""
    uncertain: list[str] = []
    reading = Reading({"requests": 1, **_amounts(fields, uncertain)})
    terms = {_normalize(path): value for path, value in fields.items() if isinstance(value, str)}
    for name in ("service_tier", "traffic_type"):
        if tier := TIERS.get(terms.get(name, "").lower()):
            reading.details["service_tier"] = tier
    if terms.get("speed", "standard") != "standard":
        reading.details["speed"] = terms["speed"]
    if terms.get("inference_geo", "global") not in ("global", "not_available", ""):
        reading.details["region"] = terms["inference_geo"]
    if parts := _parts(fields.get("iterations", []), reading.details, uncertain):
        reading.details["parts"] = parts
    if uncertain:
        numbers = [(_name(path), n) for path, n in fields.items() if _is_number(n) and n]
        reading.details["uncertain"] = list(dict.fromkeys(map(_name, uncertain)))[:MAX_UNCERTAIN]
        reading.details["provider_usage"] = dict(numbers[:MAX_NUMBERS])
    return reading


def _is_number(value: object) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool)


def _name(path: str) -> str:
    return re.sub(r"[^A-Za-z0-9.-]", "_", path)[:MAX_NAME]


def _amounts(fields: Fields, uncertain: list[str]) -> dict[str, int]:
    """In Bursar, input_tokens and output_tokens include their parts, such as cached and reasoning tokens."""
    n = dict.fromkeys(CAPABILITIES.values(), 0)
    paths = set()
    for path, value in fields.items():
        if _is_number(value) and value:
            paths.add(normal := _normalize(path))
            if (capability := CAPABILITIES.get(normal)) and value > 0:
                n[capability] = max(n[capability], round(value * 1000 if normal == "seconds" else value))
            elif not INCLUDED.search(normal):
                uncertain.append("usage." + path)
    total = n.pop("total")
    n["input_tokens"] += n.pop("tool_input")
    n["input_video_tokens"] -= n.pop("cached_video")  # which costs what cached text does
    if "thoughts_tokens" in paths:
        n["output_tokens"] += n["reasoning_tokens"]
    cache = n["cached_tokens"] + n["cache_creation_tokens"]
    anthropic = paths & {"cache_read_input_tokens", "cache_creation_input_tokens"} and "prompt_tokens" not in fields
    if anthropic:
        n["input_tokens"] += cache
    if (missing := total - n["input_tokens"] - n["output_tokens"]) > 0:
        if n["input_tokens"] and missing != n["reasoning_tokens"]:
            uncertain.append("usage.total_tokens")
        n["output_tokens" if n["input_tokens"] else "input_tokens"] += missing
    return {capability: amount for capability, amount in n.items() if amount > 0}


def _parts(iterations: list[Any], terms: EventDetails, uncertain: list[str]) -> list[Part]:
    """Anthropic's totals leave out compactions and advisors."""
    parts: list[Part] = []
    for iteration in iterations:
        fields = dict(_flatten(_plain(iteration), ""))
        if fields.get("type") in ("compaction", "advisor_message") and len(parts) < MAX_PARTS:
            part: dict[str, Any] = {name: value for name, value in terms.items() if name in ("service_tier", "region")}
            if "model" in fields:
                part["model"] = fields["model"]
            elif "speed" in terms:
                part["speed"] = terms["speed"]
            if usage := _amounts(fields, uncertain):
                parts.append(cast(Part, {**part, "usage": usage}))
        elif fields.get("type") != "message":  # whether a declined attempt is billed is not in the usage
            uncertain.append("usage.iterations")
    return parts
