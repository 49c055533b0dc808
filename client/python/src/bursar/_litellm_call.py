"""What a request to a LiteLLM proxy is to Bursar: whose it is, the most that it can use, and what it has used."""

import base64
import hashlib
import re
from collections.abc import Mapping
from contextlib import suppress
from types import SimpleNamespace
from typing import Any

from ._backlog import new_event_id
from .wire import Caller

Fields = Mapping[str, Any]

TAG = "bursar_request"  # in a request's metadata; LiteLLM's own call id is the caller's to choose
PROMPT_FIELDS = ("messages", "system", "input", "instructions", "prompt", "contents", "tools", "functions")
FORMAT_FIELDS = ("response_format", "text", "systemInstruction")
OUTPUT_FIELDS = ("max_tokens", "max_completion_tokens", "max_output_tokens")
MEDIA_TOKENS = 5_000  # for an image or a file, whose size in bytes says little
TOKENS_PER_VALUE = 4  # for the markup around a message or a field
MAX_SUBJECT_BYTES = 256
# The call types that only manage what a provider has stored, such as afile_content, alist_batches and avideo_status.
MANAGING = re.compile(r"(^a?|_)(list|get|retrieve|delete|cancel|update|file|status|video_content)(_|$)")
# The provider's id of a batch, in the two kinds of id that LiteLLM makes of it.
WRAPPED_BATCH_ID = re.compile(r"(?:^litellm:|^litellm_proxy.*;llm_batch_id:)([^;]+)")


def is_free(data: Fields, call_type: str) -> bool:
    """Whether a request starts no work at a provider. Reading a batch is free, although it tells the batch's cost."""
    only_manages = bool(MANAGING.search(call_type)) and not data.get("model")
    return only_manages or call_type.endswith("retrieve_batch")


def batch_event_id(batch_id: str) -> str:
    """The same for every read of a batch, under any of its ids, so that the batch counts once."""
    with suppress(ValueError):  # it is the provider's own id
        decoded = base64.urlsafe_b64decode(batch_id.removeprefix("batch_") + "==").decode()
        if wrapped := WRAPPED_BATCH_ID.match(decoded):
            return batch_event_id(wrapped[1])
    return "litellm-batch-" + hashlib.sha256(batch_id.encode()).hexdigest()[:32]


def entity_id(kind: str, name: str) -> str:
    """The id that `bursar import litellm` gives a team, project, org or user."""
    if not re.fullmatch(r"[A-Za-z0-9._@+|=-]{1,56}", name):
        name = "~" + hashlib.sha256(name.encode()).hexdigest()[:32]
    return f"{kind}:{name}"


def put_tag(data: dict[str, Any]) -> str:
    """Gives a request a new tag. Where LiteLLM uses litellm_metadata, metadata may go to the provider."""
    own = "litellm_metadata" if isinstance(data.get("litellm_metadata"), dict) else "metadata"
    if not isinstance(data.get(own), dict):
        data[own] = {}
    tag = data[own][TAG] = new_event_id()
    return tag


def metadata(data: Fields, name: str) -> object:
    """Callers may send any JSON in either field."""
    fields = (data.get("litellm_metadata"), data.get("metadata"))
    return next((field[name] for field in fields if isinstance(field, Mapping) and field.get(name)), None)


def logged_auth(params: Fields) -> SimpleNamespace:
    """The caller to whom LiteLLM's own spend log gives a call."""
    names = ("org_id", "team_id", "project_id", "user_id", "end_user_id")
    ids = {name: metadata(params, f"user_api_key_{name}") for name in names}
    return SimpleNamespace(api_key=metadata(params, "user_api_key_hash"), **ids)


def secret_of(auth: Any, data: Fields) -> str | None:
    """The key that LiteLLM has accepted. It keeps only the digest, so the headers are searched for its secret."""
    for value in ((data.get("secret_fields") or {}).get("raw_headers") or {}).values():
        secret: str = str(value).rpartition(" ")[2]
        if secret.startswith(("sk-", "bk_")) and auth.api_key in (secret, hashlib.sha256(secret.encode()).hexdigest()):
            return secret
    return None


def place_of(auth: Any, account: str) -> Caller:
    """Where the import would have put the caller's key."""
    ids = {kind: getattr(auth, f"{kind}_id", None) for kind in ("org", "team", "project", "user")}
    entities = {kind: entity_id(kind, str(name)) for kind, name in ids.items() if name}
    if "team" in entities and "user" in entities:
        entities["user"] = f"{entities['team']}:{entities['user']}"
    return {"account": account, "entities": list(entities.values()) or [account]}


def subjects_of(auth: Any) -> Caller:
    user = str(auth.end_user_id or "")
    if len(user.encode()) > MAX_SUBJECT_BYTES or not user.isprintable():
        user = hashlib.sha256(user.encode()).hexdigest()
    return {"subjects": {"end_user": user}} if user else {}


def most_input(data: Fields) -> int:
    """No tokenizer makes more than one token of a byte, so this bounds a prompt of text."""
    total = 0
    values = [data[name] for name in PROMPT_FIELDS + FORMAT_FIELDS if data.get(name)]
    while values:
        value = values.pop()
        total += TOKENS_PER_VALUE
        if isinstance(value, Mapping):
            media = {"image_url", "input_audio", "file_data", "file_id", "inlineData", "inline_data"} & value.keys()
            if media or value.get("type") in ("base64", "url"):
                total += MEDIA_TOKENS
                value = {k: v for k, v in value.items() if k not in media and k != "data"}
            total += sum(len(str(name)) for name in value)
            values.extend(value.values())
        elif isinstance(value, list | tuple):
            values.extend(value)
        else:
            total += len(str(value).encode(errors="replace"))
    return total


def count(value: object) -> int:
    """value as a number of tokens or choices, or 0. Providers take 100.0 and "100" for 100, too."""
    try:
        return max(0, int(float(str(value))))
    except (ValueError, OverflowError):
        return 0


def output_limit(data: Fields) -> int:
    """The limit that a request or a deployment sets for one choice, or 0."""
    gemini = data.get("generationConfig") or data.get("config")
    stated = gemini.get("maxOutputTokens") if isinstance(gemini, Mapping) else None
    return max(count(stated), *(count(data.get(name)) for name in OUTPUT_FIELDS))


def choices(data: Fields) -> int:
    prompts = data.get("prompt")
    return max(1, count(data.get("n")), count(data.get("best_of"))) * (len(prompts) if isinstance(prompts, list) else 1)


def usage_of(input_tokens: object, output_tokens: object, dollars: float | None) -> dict[str, int]:
    """Without a cost, which LiteLLM reports as 0, Bursar's price book applies."""
    usage = {"requests": 1, "input_tokens": count(input_tokens), "output_tokens": count(output_tokens)}
    return {**usage, "usd": round(dollars * 1e9)} if dollars else usage
