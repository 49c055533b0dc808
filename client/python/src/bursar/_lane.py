"""When the first try of a check or a settlement leaves for its node, and with which others.

With few requests under way in a lane, a try leaves at once and alone, and no timer starts. Other tries gather.
They leave as one list when any response comes, when the list is full, or after MAX_GATHER_SECONDS.
The time in which they gather does not count against the node.
"""

import asyncio
import threading
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from ._nodes import Outcome, Send
from ._sharing import ALONE, MAX_BYTES, MAX_ITEMS, Gathering, SharedRequest, size_of

MAX_UNCROWDED = 4  # requests under way
MAX_GATHER_SECONDS = 0.002


class _Caller:
    """A thread that waits in a lane. It is woken once: with a list to send, or with its outcome."""

    __slots__ = ("_signal", "has_left", "outcome", "step", "to_send")

    def __init__(self, step: Send) -> None:
        self._signal = threading.Lock()
        self._signal.acquire()
        self.step = step
        self.to_send: list[_Caller] = []  # the callers of the list, with this one first
        self.outcome: Outcome = ALONE
        self.has_left = False

    def wait(self, seconds: float) -> bool:
        return self._signal.acquire(timeout=min(seconds, threading.TIMEOUT_MAX))

    def wake(self) -> None:
        self._signal.release()


class ThreadLane:
    """The first caller of a list sends it, so a lane has no thread of its own.

    Hazard: once hundreds of threads queue for one lock, each use of it costs a switch of threads. So a lane has no
    such lock, and relies on the atomic operations of a deque and a set.

    Invariant: for each gathered caller, some caller holds the timer, or a thread is about to empty the deque.
    """

    def __init__(self, send: Callable[[Send], Outcome]) -> None:
        self._send = send
        self._under_way: set[int] = set()  # the id of each request
        self._gathered: deque[_Caller] = deque()
        self._timer = threading.Lock()  # its holder ends the gathering in time; nobody waits for it

    def perform(self, step: Send) -> Outcome:
        """Returns ALONE if the caller is to send its own request."""
        if len(self._under_way) < MAX_UNCROWDED:
            return self._send_counted(step)
        if size_of(step) > MAX_BYTES:
            return ALONE
        caller = _Caller(step)
        try:
            # The list has a timeout of its own. This one only ends the wait for a first caller that does not run.
            if not (self._gather(caller) or caller.wait(2 * step.timeout + 1)):
                return TimeoutError("the shared request has not ended")
            if caller.to_send:
                self._send_list(caller.to_send)
            return caller.outcome
        finally:  # if the first caller is interrupted before the list leaves, the others go on alone
            caller.has_left = True
            callers, caller.to_send = caller.to_send, []
            for other in callers[1:]:
                other.wake()

    def _gather(self, caller: _Caller) -> bool:
        """Returns True if the caller has been woken while it held the timer."""
        self._gathered.append(caller)
        timer = self._timer
        if len(self._gathered) >= MAX_ITEMS:
            self._let_leave()
            return False
        if not timer.acquire(blocking=False):
            return False
        try:
            return caller.wait(MAX_GATHER_SECONDS)
        finally:
            if self._timer is timer:
                self._let_leave()

    def _let_leave(self) -> None:
        """Makes lists of the gathered callers, and wakes the first caller of each."""
        self._timer = threading.Lock()
        lists: list[Gathering[_Caller]] = []
        with suppress(IndexError):
            while True:
                caller = self._gathered.popleft()
                if caller.has_left:
                    continue
                if not lists or lists[-1].is_full() or not lists[-1].has_room_for(caller.step):
                    lists.append(Gathering(caller.step))
                lists[-1].add(caller, caller.step)
        for gathering in lists:
            callers = list(gathering.waiting)
            callers[0].to_send = callers
            callers[0].wake()

    def _send_counted(self, step: Send) -> Outcome:
        try:
            self._under_way.add(id(step))
            return self._send(step)
        finally:
            self._under_way.discard(id(step))
            if self._gathered:
                self._let_leave()

    def _send_list(self, callers: list[_Caller]) -> None:
        shared = SharedRequest([caller.step for caller in callers])
        try:
            outcomes = shared.outcomes(self._send_counted(shared.send))
        except BaseException as error:
            _hand_out(callers, shared.interrupted(error))
            raise
        _hand_out(callers, outcomes)


def _hand_out(callers: list[_Caller], outcomes: list[Outcome]) -> None:
    for caller, outcome in zip(callers, outcomes, strict=True):
        caller.outcome = outcome


class LoopLane:
    """A lane of one event loop. start sends a list in a task of its own, which outlives any cancelled caller."""

    def __init__(self, start: Callable[[Send], asyncio.Task[Outcome]]) -> None:
        self._start = start
        self._loop = asyncio.get_running_loop()
        self._under_way = 0
        self._gathering: Gathering[asyncio.Future[Outcome]] | None = None
        self._timer: asyncio.TimerHandle | None = None

    def begin_request(self) -> bool:
        """Returns False if the lane is crowded. Otherwise the caller sends its own request, and calls end_request."""
        if self._under_way >= MAX_UNCROWDED:
            return False
        self._under_way += 1
        return True

    def end_request(self) -> None:
        self._under_way -= 1
        if self._gathering:
            self._leave()

    def join(self, step: Send) -> asyncio.Future[Outcome]:
        """The result is ALONE if the caller is to send its own request."""
        outcome: asyncio.Future[Outcome] = self._loop.create_future()
        if size_of(step) > MAX_BYTES:
            outcome.set_result(ALONE)
            return outcome
        if self._gathering and not self._gathering.has_room_for(step):
            self._leave()
        if self._gathering is None:
            self._gathering = Gathering(step)
            self._timer = self._loop.call_later(MAX_GATHER_SECONDS, self._leave)
        self._gathering.add(outcome, step)
        if self._gathering.is_full():
            self._leave()
        return outcome

    def _leave(self) -> None:
        assert self._gathering is not None
        assert self._timer is not None
        self._timer.cancel()
        waiting = {outcome: step for outcome, step in self._gathering.waiting.items() if not outcome.cancelled()}
        self._gathering = None
        if waiting:
            shared = SharedRequest(list(waiting.values()))
            self._under_way += 1
            self._start(shared.send).add_done_callback(partial(self._hand_out, shared, list(waiting)))

    def _hand_out(
        self, shared: SharedRequest, waiting: list[asyncio.Future[Outcome]], task: asyncio.Task[Outcome]
    ) -> None:
        try:
            outcomes = shared.outcomes(task.result())
        except (Exception, asyncio.CancelledError) as error:
            outcomes = shared.interrupted(error)
        for future, outcome in zip(waiting, outcomes, strict=True):
            if not future.cancelled():
                future.set_result(outcome)
        self.end_request()
