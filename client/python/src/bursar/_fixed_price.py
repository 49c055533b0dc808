"""What a reservation charges beside a provider's usage.

That usage knows nothing of the caller's own metrics. If it replaced all that was reserved, an action with a fixed
price would be free. client/testdata/fixed_price.json holds the three clients to the same results.
"""

from collections.abc import Collection, Mapping

from ._usage import PROVIDER_NAMES
from .wire import Part, Usage

# Estimates in a reservation, which a provider's usage replaces even if it leaves them out.
MEASURED = PROVIDER_NAMES | {
    "requests", "tokens", "usd", "input_tokens", "cached_tokens", "cache_creation_tokens", "cache_creation_1h_tokens",
    "input_audio_tokens", "cached_audio_tokens", "cache_creation_audio_tokens", "input_image_tokens", "output_tokens",
    "reasoning_tokens", "output_audio_tokens", "output_image_tokens", "output_video_tokens", "input_images",
    "output_images", "input_seconds", "output_seconds", "input_audio_seconds", "input_video_seconds",
    "input_characters", "output_characters", "search_queries", "search_queries_low", "search_queries_high",
    "cache_creation_12h_tokens", "cached_image_tokens", "input_video_tokens", "file_searches", "containers",
    "code_executions", "web_fetches", "maps_queries", "output_pixels", "output_video_seconds",
}  # fmt: skip


def own(usage: Usage, but: Collection[str] = ()) -> dict[str, int]:
    """Returns the amounts of the caller's own metrics."""
    return {name: amount for name, amount in usage.items() if name not in MEASURED and name not in but}


def stated_in(fields: Mapping[str, object], metrics: Collection[str]) -> dict[str, int]:
    """Returns the amounts that the caller has added to a provider's usage."""
    names = [*own(dict.fromkeys(metrics, 0), but=("seconds", "cost")), "usd"]
    return {name: amount for name in names if isinstance(amount := fields.get(name), int)}


def may_be_anthropics(usage: Usage) -> bool:
    """Anthropic's shortest usage has only names that are Bursar's too."""
    return bool(usage) and usage.keys() <= {"input_tokens", "output_tokens"}


def covered(usage: Usage, stated: Usage) -> dict[str, int]:
    """Returns further usage of a call, whose cost must not be added to the stated price."""
    return {**dict.fromkeys(own(stated), 0), **usage}


def covered_parts(parts: list[Part], stated: Usage) -> list[Part]:
    return [{**part, "usage": covered(part.get("usage", {}), stated)} for part in parts]
