"""The time that a node has for one try.

Hazard: a blocked event loop or a starved thread lets time pass in which the request is not sent, or its response is
not read. If that time counted against the node, a busy client would fail open while the cluster works. So the client
looks at the clock often, and the time between two looks counts for one slice at most.
"""

import asyncio
from collections.abc import Awaitable, Callable
from time import monotonic

from ._nodes import Route

SLICES = 30  # of a try; connecting by name and with TLS takes about half as many turns of an event loop
MIN_SLICE_SECONDS = 0.001  # timers are no finer
SILENT_SHARE = 0.2  # of a try: a node that has answered nobody for this long is not merely busy
MIN_SILENT_SECONDS = 0.05


class Countdown:
    __slots__ = ("_looked_at", "_seconds", "slice", "spent")

    def __init__(self, seconds: float) -> None:
        self.slice = max(seconds / SLICES, MIN_SLICE_SECONDS)
        self.spent = 0.0
        self._seconds = seconds
        self._looked_at = monotonic()

    def is_over(self) -> bool:
        """Looks at the clock."""
        now = monotonic()
        self.spent += min(now - self._looked_at, self.slice)
        self._looked_at = now
        return self.spent >= self._seconds

    def slow_down(self) -> None:
        """Doubles the slice after the node has let one pass, so that a thousand waiting threads seldom wake."""
        self.is_over()
        self.slice = max(min(2 * self.slice, self._seconds - self.spent), MIN_SLICE_SECONDS)


class Silence(Countdown):
    """Counts down a share of a try, and starts again whenever the route answers any request."""

    __slots__ = ("_route",)

    def __init__(self, route: Route, try_seconds: float) -> None:
        super().__init__(try_seconds)
        self._seconds = max(try_seconds * SILENT_SHARE, MIN_SILENT_SECONDS)
        self._route = route

    def is_over(self) -> bool:
        if self._route.answered_at > self._looked_at:
            self.spent = 0.0
            self._looked_at = self._route.answered_at
        return super().is_over()


class Ticker:
    """Ends the waits of one event loop whose countdowns are over. It has one timer, and none while nothing waits."""

    def __init__(self) -> None:
        self._waits: dict[Countdown, Callable[[], None]] = {}
        self._timer: asyncio.TimerHandle | None = None
        self._period = 0.0

    def add(self, countdown: Countdown, end_wait: Callable[[], None]) -> None:
        self._waits[countdown] = end_wait
        if self._timer is None or countdown.slice < self._period:
            self._start(countdown.slice)

    async def within[T](self, countdown: Countdown, work: Awaitable[T]) -> T:
        """Cancels work when the countdown is over, and raises TimeoutError."""
        try:
            async with asyncio.timeout(None) as wait:
                self.add(countdown, lambda: wait.reschedule(0))
                return await work
        finally:
            self.remove(countdown)

    def remove(self, countdown: Countdown) -> None:
        self._waits.pop(countdown, None)

    def _start(self, shortest_slice: float) -> None:
        if self._timer:
            self._timer.cancel()
        self._period = shortest_slice / 2
        self._timer = asyncio.get_running_loop().call_later(self._period, self._tick)

    def _tick(self) -> None:
        self._timer = None
        for countdown in [countdown for countdown in self._waits if countdown.is_over()]:
            self._waits.pop(countdown)()
        if self._waits:
            self._start(min(countdown.slice for countdown in self._waits))
