"""Agent frameworks with their default settings: a tool loop and structured output, streamed and not.

The arguments are a client's name and the models. Prints a line for each run: its model, its name and its answer.
"""
import asyncio
import sys
from collections.abc import Awaitable, Callable
from typing import Any

from pydantic import BaseModel

PROMPT = "How is the weather?"


class Report(BaseModel):
    """What the weather is like."""

    summary: str
    degrees: int | None


def look(city: str) -> str:
    """Look up the weather in a city."""
    return "17 degrees" if city == "Oslo" else "rain"


async def langchain(model: str, structured: bool, stream: bool) -> Any:
    from langchain.agents import create_agent

    agent = create_agent(model, tools=[look], response_format=Report if structured else None)
    ask: Any = {"messages": [{"role": "user", "content": PROMPT}]}
    state: Any = None
    if stream:
        async for mode, chunk in agent.astream(ask, stream_mode=["messages", "values"]):
            state = chunk if mode == "values" else state
    else:
        state = await agent.ainvoke(ask)
    return state["structured_response"] if structured else state["messages"][-1].text


async def pydantic_ai(model: str, structured: bool, stream: bool) -> Any:
    from pydantic_ai import Agent

    agent: Any = Agent(model, tools=[look], output_type=Report if structured else str)
    if not stream:
        return (await agent.run(PROMPT)).output

    async def read(_: Any, events: Any) -> None:
        async for _event in events:
            pass

    return (await agent.run(PROMPT, event_stream_handler=read)).output


async def agents_sdk(model: str, structured: bool, stream: bool) -> Any:
    from agents import Agent, Runner, function_tool

    agent = Agent(name="weather", model=model, tools=[function_tool(look)], output_type=Report if structured else None)
    if not stream:
        return (await Runner.run(agent, PROMPT)).final_output
    result = Runner.run_streamed(agent, PROMPT)
    async for _ in result.stream_events():
        pass
    return result.final_output


# Each client has its framework, and the prefix that chooses the API.
CLIENTS: dict[str, tuple[Callable[[str, bool, bool], Awaitable[Any]], str]] = {
    "langchain-openai": (langchain, "openai:"),
    "langchain-anthropic": (langchain, "anthropic:"),
    "pydantic-openai": (pydantic_ai, "openai:"),
    "pydantic-anthropic": (pydantic_ai, "anthropic:"),
    "agents-sdk": (agents_sdk, ""),
}


async def main(client: str, *models: str) -> None:
    run, prefix = CLIENTS[client]
    for model in models:
        for structured in False, True:
            for stream in False, True:
                try:
                    answer = await run(prefix + model, structured, stream)
                    said = answer.summary if structured else answer
                except Exception as e:
                    said = repr(e)
                print(model, f"structured={structured},stream={stream}", said, flush=True)


asyncio.run(main(*sys.argv[1:]))
