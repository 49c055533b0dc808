"""Calls OpenAI within a user's limits: it reserves before the call, and settles when the provider's stream ends.

The hazard: a provider bills a stream that the caller abandons, and tells the usage only in its last chunk. So each call
is a task of its own, which reads the stream to its end whether or not anybody still listens.
"""

import asyncio
import logging
from collections.abc import AsyncIterator
from contextlib import suppress

import httpx2
import openai

import bursar

log = logging.getLogger(__name__)

MAX_OUTPUT_TOKENS = 1000
RESERVATION_SECONDS = 60  # it is renewed while the call runs, and charged in full if this process dies
FRAMING_TOKENS = 20  # for what the provider adds around a message


class GovernedModel:
    """The model for one request. Calls name the customer beside the user, so it pays even for an unknown user."""

    def __init__(
        self, budgets: bursar.AsyncClient, provider: openai.AsyncOpenAI, model: str, customer: str, user: str
    ) -> None:
        self._budgets = budgets
        self._provider = provider
        self._model = model
        self._entities = [customer, user]
        self._calls: list[asyncio.Task[None]] = []

    async def stream(self, prompt: str) -> AsyncIterator[str]:
        """Returns the answer's text once the provider has accepted the call. The text ends after the settlement.

        It raises bursar.DeniedError for a call that does not fit, before the provider is asked.
        """
        pieces: asyncio.Queue[str] = asyncio.Queue()
        call = asyncio.create_task(self._call(prompt, pieces))
        call.add_done_callback(lambda _: pieces.shutdown())
        self._calls.append(call)
        text = _relay(pieces, call)
        await anext(text)  # an empty piece, or the call's error
        return text

    async def finish(self) -> None:
        """Waits until every call is settled."""
        for outcome in await asyncio.shield(asyncio.gather(*self._calls, return_exceptions=True)):
            if outcome is not None and not isinstance(outcome, bursar.DeniedError):
                log.error("a call for %s has failed: %r", self._entities, outcome)

    async def _call(self, prompt: str, pieces: asyncio.Queue[str]) -> None:
        max_input_tokens = len(prompt.encode()) + FRAMING_TOKENS  # a token has at least one byte
        most = {"requests": 1, "input_tokens": max_input_tokens, "output_tokens": MAX_OUTPUT_TOKENS}
        async with self._budgets.reserve(
            entities=self._entities, model=self._model, usage=most, ttl=RESERVATION_SECONDS, charge_on_expiry=True
        ) as reservation:
            # An error that ends the block without a report charges nothing.
            try:
                chunks = await self._provider.chat.completions.create(
                    model=self._model,
                    messages=[{"role": "user", "content": prompt}],
                    max_completion_tokens=MAX_OUTPUT_TOKENS,
                    stream=True,
                    stream_options={"include_usage": True},
                )
            except openai.APITimeoutError as error:
                provider_has_the_request = isinstance(error.__cause__, httpx2.ReadTimeout)
                if provider_has_the_request:
                    reservation.report(None)
                raise
            reservation.report(None)  # a stream that breaks before its usage is charged what was reserved
            pieces.put_nowait("")
            async with chunks:
                async for chunk in chunks:
                    reservation.report(chunk.usage)
                    if chunk.choices and (text := chunk.choices[0].delta.content):
                        pieces.put_nowait(text)


async def _relay(pieces: asyncio.Queue[str], call: asyncio.Task[None]) -> AsyncIterator[str]:
    """Yields a call's text, and then raises the call's error, if it has one."""
    with suppress(asyncio.QueueShutDown):
        while True:
            yield await pieces.get()
    call.result()
