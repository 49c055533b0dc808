"""The requests of one event loop on one route. A burst takes turns, and does not open a connection for each caller."""

import asyncio
from collections import deque

from ._countdown import SILENT_SHARE, Silence, Ticker
from ._nodes import Send
from ._sockets import MAX_IDLE


class Turns:
    """Invariant: no turn is free while a request waits for one."""

    def __init__(self) -> None:
        self._free_turns = MAX_IDLE
        self._waiting: deque[asyncio.Future[bool]] = deque()

    def take_turn(self) -> bool:
        if not self._free_turns:
            return False
        self._free_turns -= 1
        return True

    async def wait_for_turn(self, step: Send, ticker: Ticker) -> bool:
        """Waits as long as the node answers others. Returns False if it has stopped: the request goes out of turn.

        So a caller is never told that a node is away without having asked it, and no stall is waited out in a queue.
        """
        turn: asyncio.Future[bool] = asyncio.Future()
        silence = Silence(step.route, step.timeout)

        def go_out_of_turn() -> None:
            if not turn.done():
                step.spent = min(silence.spent, step.timeout * SILENT_SHARE)
                turn.set_result(False)

        self._waiting.append(turn)
        ticker.add(silence, go_out_of_turn)
        try:
            return await turn
        except asyncio.CancelledError:
            if turn.done() and not turn.cancelled() and turn.result():
                self.end_turn()
            raise
        finally:
            ticker.remove(silence)

    def end_turn(self) -> None:
        while self._waiting:
            turn = self._waiting.popleft()
            if not turn.done():
                turn.set_result(True)
                return
        self._free_turns += 1
