"""OpenAI's and Anthropic's SDKs in a two-turn tool loop, streamed and not.

Every response is held to the SDK's own types. The argument names the models for each API, in JSON.
Prints each loop's last answer.
"""
import json
import sys
from typing import Any

import anthropic
import openai

o = openai.OpenAI(_strict_response_validation=True, max_retries=0)
a = anthropic.Anthropic(_strict_response_validation=True, max_retries=0)
CITY = {"city": {"type": "string"}}
SCHEMA = {"type": "object", "properties": CITY, "required": ["city"], "additionalProperties": False}
WEATHER = {"Oslo": "17 degrees", "東京": "rain"}


def chat(model: str, stream: bool, history: list[Any]) -> str:
    tools = [{"type": "function", "function": {"name": "look", "parameters": SCHEMA, "strict": True}}]
    ask: dict[str, Any] = {"model": model, "messages": history, "tools": tools, "reasoning_effort": "low"}
    if stream:
        with o.chat.completions.stream(**ask) as s:
            message = s.get_final_completion().choices[0].message
    else:
        message = o.chat.completions.create(**ask).choices[0].message
    history.append(message)
    for call in message.tool_calls or []:
        city = json.loads(call.function.arguments)["city"]
        history.append({"role": "tool", "tool_call_id": call.id, "content": WEATHER[city]})
    return message.content or ""


def responses(model: str, stream: bool, history: list[Any]) -> str:
    tools = [{"type": "function", "name": "look", "parameters": SCHEMA, "strict": True}]
    ask: dict[str, Any] = {"model": model, "input": history, "tools": tools, "reasoning": {"effort": "low"}}
    if stream:
        with o.responses.stream(**ask) as s:
            response = s.get_final_response()
    else:
        response = o.responses.create(**ask)
    history += response.output
    for call in (item for item in response.output if item.type == "function_call"):
        city = json.loads(call.arguments)["city"]
        history.append({"type": "function_call_output", "call_id": call.call_id, "output": WEATHER[city]})
    return response.output_text


def messages(model: str, stream: bool, history: list[Any]) -> str:
    tools = [{"name": "look", "input_schema": SCHEMA}]
    ask: dict[str, Any] = {"model": model, "messages": history, "tools": tools, "max_tokens": 4000}
    if stream:
        with a.messages.stream(**ask, thinking={"type": "enabled", "budget_tokens": 2000}) as s:
            message = s.get_final_message()
    else:
        message = a.messages.create(**ask)
    calls = [b for b in message.content if b.type == "tool_use"]
    results = [{"type": "tool_result", "tool_use_id": b.id, "content": WEATHER[b.input["city"]]} for b in calls]
    history += [{"role": "assistant", "content": message.content}, {"role": "user", "content": results}]
    return "".join(b.text for b in message.content if b.type == "text")


for turn in chat, responses, messages:
    for name in json.loads(sys.argv[1])[turn.__name__]:
        for streamed in False, True:
            said = [{"role": "user", "content": "How is the weather?"}]
            turn(name, streamed, said)
            print(turn.__name__, name, streamed, turn(name, streamed, said), flush=True)
