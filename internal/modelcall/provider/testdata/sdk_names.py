"""Prints the names in the installed OpenAI and Anthropic SDKs that can change a bill.

After an upgrade of the SDKs:  python testdata/sdk_names.py > testdata/sdk_names.txt
"""
import collections.abc
import importlib
import sys
import types
import typing

import anthropic
import openai
import typing_extensions as te

WRAPPERS = (te.Annotated, te.Required, te.NotRequired)
UNIONS = (typing.Union, types.UnionType, list, collections.abc.Iterable)


def find(name):
    module, _, attribute = name.rpartition(".")
    return getattr(importlib.import_module(module), attribute)


def variants(t):
    """Returns the types or literal values that t allows."""
    origin, args = te.get_origin(t), te.get_args(t)
    if origin in WRAPPERS:
        return variants(args[0])
    if origin in UNIONS:
        return [v for arg in args for v in variants(arg)]
    if origin in (te.Literal, typing.Literal):
        return list(args)
    if hasattr(t, "__value__"):
        return variants(t.__value__)
    return [] if t is type(None) else [t]


def members(t):
    if hasattr(t, "model_fields"):
        t.model_rebuild()
        return {field.alias or name: field.annotation for name, field in t.model_fields.items()}
    return te.get_type_hints(t) if te.is_typeddict(t) else {}


def paths(t, prefix):
    for variant in variants(t):
        inner = members(variant)
        if not inner:
            yield prefix
        for name, member in inner.items():
            yield from paths(member, f"{prefix}.{name}")


def values(t, *path):
    """Returns the literal values of a member."""
    if not path:
        return [v for v in variants(t) if isinstance(v, str)]
    return [v for variant in variants(t) if path[0] in members(variant) for v in values(members(variant)[path[0]], *path[1:])]


OPENAI_RESPONSES = """Completion CreateEmbeddingResponse ImagesResponse ImageGenCompletedEvent ImageEditCompletedEvent
    chat.ChatCompletion chat.ChatCompletionChunk responses.Response responses.ResponseOutputItem
    audio.Transcription audio.TranscriptionVerbose audio.TranscriptionTextDoneEvent"""
OPENAI_REQUESTS = """responses.response_create_params.ResponseCreateParamsBase chat.completion_create_params.CompletionCreateParamsBase
    image_generate_params.ImageGenerateParamsBase image_edit_params.ImageEditParamsBase"""
ANTHROPIC_RESPONSES = "Message RawMessageDeltaEvent beta.BetaMessage beta.BetaRawMessageDeltaEvent"
ANTHROPIC_REQUESTS = "message_create_params.MessageCreateParamsBase beta.message_create_params.MessageCreateParamsBase"

VALUES = {
    "tier": [("service_tier",), ("usage", "service_tier")],
    "speed": [("speed",), ("usage", "speed")],
    "iteration": [("usage", "iterations", "type")],
    "tool": [("tools", "type")],
    "item": [("output", "type")],
    "refusal": [("stop_details", "category"), ("content", "trigger", "category")],
    "ttl": [("cache_control", "ttl"), ("prompt_cache_options", "ttl")],
}


def load(sdk, names):
    return [find(f"{sdk}.types.{name}") for name in names.split()]


def main():
    responses = load("openai", OPENAI_RESPONSES) + load("anthropic", ANTHROPIC_RESPONSES)
    requests = load("openai", OPENAI_REQUESTS) + load("anthropic", ANTHROPIC_REQUESTS)
    lines = set()
    for response in (variant for t in responses for variant in variants(t)):
        for name, member in members(response).items():
            if "usage" in name:
                lines.update(f"field {path}" for path in paths(member, name))
    for t in responses + requests:
        for kind, places in VALUES.items():
            lines.update(f"{kind} {value}" for place in places for value in values(t, *place))
    for block in "ServerToolUseBlock", "beta.BetaServerToolUseBlock":
        lines.update(f"server_tool {value}" for value in values(find(f"anthropic.types.{block}"), "name"))
    print(f"# openai=={openai.__version__} anthropic=={anthropic.__version__}")
    sys.stdout.writelines(line + "\n" for line in sorted(lines))


main()
