"""Prepares a provider's usage for the node, which reads it with the gateway's code.

Invariant: only numbers and known labels leave the process, even if the caller reports a whole response.
client/testdata/provider_usage.json holds the three clients to the same results.
"""

import dataclasses
import math
import numbers
import re
from collections.abc import Collection, Mapping
from enum import Enum
from typing import Any

RawUsage = dict[str, Any]

MAX_DEPTH = 5  # of objects and lists

# Names that only providers use. Without one, a mapping of numbers is in Bursar's own names.
PROVIDER_NAMES = {
    "prompt_tokens", "completion_tokens", "total_tokens", "cache_read_input_tokens", "cache_creation_input_tokens",
    "prompt_token_count", "total_token_count", "promptTokenCount", "totalTokenCount",
    "inputTokens", "outputTokens", "totalTokens", "promptTokens", "completionTokens",
}  # fmt: skip

# The keys in these two sets are folded.
USAGE_KEYS = {"usage", "usagemetadata"}
LABEL_KEYS = {"type", "model", "modality", "ttl", "speed", "servicetier", "traffictype", "inferencegeo"}

_KEY = re.compile(r"[A-Za-z][A-Za-z0-9_]{0,63}")
_LABEL = re.compile(r"[A-Za-z0-9_.:/@-]{1,128}")


def _fold(key: object) -> str:
    return str(key).lower().replace("_", "")


def fields_of(value: object) -> Mapping[str, Any]:
    """Returns the fields of a mapping or of a library's object. Any other value has none."""
    if isinstance(value, Mapping):
        return value
    if hasattr(value, "model_dump"):
        dumped: Mapping[str, Any] = value.model_dump()
        return dumped
    if dataclasses.is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    return getattr(value, "__dict__", {})


def unwrap(report: object) -> object:
    """Returns the usage within a whole response or chunk, which may be None. Any other report is the usage itself."""
    found = [
        value
        for key, value in fields_of(report).items()
        if not isinstance(value, int | float) and _fold(key) in USAGE_KEYS  # a number is the amount of a metric
    ]
    if not found:
        return report
    return next((value for value in found if value is not None), None)


def is_in_bursars_names(usage: object, reserved: Collection[str], earlier: RawUsage, stated: Collection[str]) -> bool:
    """Tells a report of Bursar's metrics from a provider's usage.

    reserved has the metrics of the check, to which an operator may have given a provider's name. earlier has the
    reports before this one, whose fields the later events of a stream may leave out. stated names the amounts that
    the caller has added to those reports.
    """
    is_flat = isinstance(usage, Mapping) and all(isinstance(value, int | float) for value in usage.values())
    if not is_flat:
        return False
    keys = fields_of(usage).keys()
    names = keys - stated
    continues_stream = bool(names) and names <= earlier.keys()
    if continues_stream:
        return False
    return PROVIDER_NAMES.isdisjoint(keys) or not PROVIDER_NAMES.isdisjoint(reserved)


def numbers_and_labels(fields: Mapping[str, Any], depth: int = 1) -> RawUsage:
    """Returns the fields that may be sent."""
    if depth > MAX_DEPTH:
        return {}
    kept = {
        key: _sendable(key, value, depth + 1)
        for key, value in fields.items()
        if value is not None and isinstance(key, str) and _KEY.fullmatch(key)
    }
    return {key: value for key, value in kept.items() if value is not None}


def _sendable(key: str, value: object, depth: int) -> object:
    """Returns None if nothing of the value may be sent."""
    if isinstance(value, Enum):
        value = value.value if isinstance(value.value, str) else value.name
    match value:
        case bool():
            return None
        case numbers.Integral():
            return int(value)
        case numbers.Real():
            return float(value) if math.isfinite(value) else None
        case str():
            return value if _fold(key) in LABEL_KEYS and _LABEL.fullmatch(value) else None
        case list() | tuple():
            items = [numbers_and_labels(fields_of(item), depth + 1) for item in value]
            return [item for item in items if item] or None
        case _:
            return numbers_and_labels(fields_of(value), depth) or None


def merge(earlier: RawUsage, later: RawUsage) -> RawUsage:
    """Returns the total of a stream. Some libraries put a zero in place of an amount that an event leaves out."""
    return _merge(earlier, later, adds=_is_increment(earlier, later))


def _is_increment(earlier: RawUsage, later: RawUsage) -> bool:
    """A chunk of LangChain has only its own share. A running total would still count the earlier input."""
    has_only_output = later.get("input_tokens") == 0 and later.get("total_tokens") == later.get("output_tokens", 0)
    return has_only_output and bool(earlier.get("input_tokens"))


def _merge(earlier: RawUsage, later: RawUsage, *, adds: bool) -> RawUsage:
    merged = dict(earlier)
    for key, value in later.items():
        if isinstance(value, dict) and isinstance(merged.get(key), dict):
            merged[key] = _merge(merged[key], value, adds=adds)
        elif adds and isinstance(value, int) and isinstance(merged.get(key), int):
            merged[key] += value
        elif value != 0 or key not in merged:
            merged[key] = value
    return merged
