"""Holds Chat Completions requests, one on each line of the input, to Mistral's own validators."""
import json
import sys
from typing import Any

from mistral_common.protocol.instruct.request import ChatCompletionRequest
from mistral_common.protocol.instruct.validator import (
    MistralRequestValidatorV3,
    MistralRequestValidatorV13,
    ValidationMode,
)


def read(line: str, thinks: bool) -> Any:
    body = json.loads(line)
    for message in body["messages"]:
        if message["role"] != "assistant" or not isinstance(message["content"], list):
            continue
        thought, *said = message["content"]
        # Mistral's API has a list of texts where its library has one text.
        thought["thinking"] = "".join(part["text"] for part in thought["thinking"])
        message["content"] = [thought, *said] if thinks else None
    return ChatCompletionRequest.from_openai(body["messages"], body.get("tools"), model=body["model"])


for request in sys.stdin:
    MistralRequestValidatorV13(ValidationMode.serving).validate_request(read(request, thinks=True))
    # The older one takes only ids of nine characters. Its models do not reason.
    MistralRequestValidatorV3(ValidationMode.serving).validate_request(read(request, thinks=False))
