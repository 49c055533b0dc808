"""Reads a stream that a budget ends, and prints the code of its error.

With the name of an API, it checks the last event against the vendor's own type. With "raises", OpenAI's client reads it.
"""
import json
import sys
from typing import Any

import anthropic
import openai
from openai.types.responses import ResponseErrorEvent

PROMPT = "[[demo out=5000 rate=2000]]"
CHAT: dict[str, Any] = {"model": "demo", "messages": [{"role": "user", "content": PROMPT}], "max_tokens": 5000, "stream": True}


def events(request: Any) -> list[Any]:
    with request as response:
        return [json.loads(line.removeprefix("data: ")) for line in response.iter_lines() if line.startswith("data: {")]


match sys.argv[1]:
    case "responses":
        *_, before, last = events(openai.OpenAI().responses.with_streaming_response.create(model="demo", input=PROMPT, stream=True))
        assert last["sequence_number"] == before["sequence_number"] + 1, (before, last)
        print(ResponseErrorEvent.model_validate(last).code)
    case "chat":
        last = events(openai.OpenAI().chat.completions.with_streaming_response.create(**CHAT))[-1]
        print(openai.types.ErrorObject.model_validate(last["error"]).code)
    case "messages":
        last = events(anthropic.Anthropic().messages.with_streaming_response.create(**CHAT))[-1]
        print(anthropic.types.ErrorResponse.model_validate(last).error.type)
    case "raises":
        try:
            for _ in openai.OpenAI().responses.create(model="demo", input=PROMPT, stream=True):
                print("event")
        except openai.APIError as e:
            print(e.code)
