"""Talks to a voice agent, with its framework's default settings, until an error ends the session.

    voice.py CLIENT BASE_URL...

Each URL is a gateway for one session, whose outcome is printed as a line of JSON. Tracing and recording are off.
"""

import asyncio
import json
import sys

INSTRUCTIONS, KEY = "Only talk about our shop. [[out=100]]", "acme"
RATE, PIECE = 24_000, 2_400  # samples in a second, and in a piece of 100 ms
SPEECH, SILENCE = b"\x11\x11" * PIECE, b"\0\0" * PIECE
TURN = [SPEECH] * 15 + [SILENCE] * 3


async def stock(item: str) -> int:
    """Says how many of an item the shop has."""
    return 3


class Conversation:
    """What a client has seen of its session."""

    def __init__(self):
        self.responses, self.errors = 0, []
        self.answered, self.ended = asyncio.Event(), asyncio.Event()

    def responded(self):
        self.responses += 1
        self.answered.set()

    def failed(self, error, final):
        self.errors.append(str(error))
        if final:
            self.ended.set()
            self.answered.set()

    async def talk(self, send):
        while not self.ended.is_set():
            self.answered.clear()
            for piece in TURN:
                if self.ended.is_set():
                    return
                await send(piece)
                await asyncio.sleep(0.005)
            await self.answered.wait()


async def agents_sdk(url, seen):
    from agents import function_tool
    from agents.realtime import RealtimeAgent, RealtimeRunner
    from websockets import ConnectionClosed

    agent = RealtimeAgent(name="Shop", instructions=INSTRUCTIONS, tools=[function_tool(stock)])
    runner = RealtimeRunner(agent, config={"tracing_disabled": True})
    model = {"url": url.replace("http", "ws", 1) + "/realtime?model=gpt-realtime", "api_key": KEY}
    async with await runner.run(model_config=model) as session:

        async def listen():
            try:
                async for event in session:
                    if event.type == "agent_end":
                        seen.responded()
                    elif event.type == "error":
                        seen.failed(event.error, final=False)
            except ConnectionClosed as closed:
                seen.failed(closed, final=True)

        listening = asyncio.create_task(listen())
        try:
            await seen.talk(session.send_audio)
        except (ConnectionClosed, AssertionError):  # the SDK asserts that it is connected
            pass
        await listening


async def livekit(url, seen):
    import aiohttp
    from livekit import rtc
    from livekit.agents import Agent, AgentSession, function_tool, metrics
    from livekit.agents.voice import io
    from livekit.plugins import openai

    pieces = asyncio.Queue()

    class Microphone(io.AudioInput):
        async def __anext__(self):
            return rtc.AudioFrame(await pieces.get(), RATE, 1, PIECE)

    async with aiohttp.ClientSession() as http:
        model = openai.realtime.RealtimeModel(base_url=url, api_key=KEY, http_session=http)
        session = AgentSession(llm=model)
        session.input.audio = Microphone(label="test")
        session.on("metrics_collected", lambda e: isinstance(e.metrics, metrics.RealtimeModelMetrics) and e.metrics.output_tokens and seen.responded())
        session.on("error", lambda e: seen.failed(getattr(e.error.error, "body", e.error), final=not e.error.recoverable))
        await session.start(Agent(instructions=INSTRUCTIONS, tools=[function_tool(stock)]), record=False)
        await seen.talk(pieces.put)
        await session.aclose()


async def main(client, urls):
    at_once = asyncio.Semaphore(4)

    async def one(url):
        seen = Conversation()
        async with at_once:
            try:
                await asyncio.wait_for(client(url, seen), 120)
            except Exception as e:
                seen.errors.append("unexpected: " + repr(e))
        print(json.dumps({"url": url, "responses": seen.responses, "errors": seen.errors}), flush=True)

    await asyncio.gather(*map(one, urls))


asyncio.run(main({"agents-sdk": agents_sdk, "livekit": livekit}[sys.argv[1]], sys.argv[2:]))
