"""Renews the reservations whose blocks are running.

One timer serves all of them, and runs only while there are some. Each renewal is sent on its own, so that those
which wait for a dead node do not make the others late.
"""

from __future__ import annotations

import asyncio
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING

from ._nodes import Steps

if TYPE_CHECKING:
    from ._hold import Hold

LOOK_EVERY_SECONDS = 0.1  # a tenth of the shortest ttl


class ThreadRenewals:
    """Its threads are daemons, so they keep no process alive."""

    def __init__(self, run: Callable[[Steps[None]], None]) -> None:
        self._run = run
        self._holds: set[Hold] = set()
        self._lock = threading.Lock()
        self._is_watching = False

    def add(self, hold: Hold) -> None:
        """Every block comes here, so the lock is taken only to start the thread."""
        self._holds.add(hold)
        if not self._is_watching:
            with self._lock:
                self._is_watching = self._is_watching or start_daemon(self._watch)

    def _watch(self) -> None:
        while self._keeps_watching():
            time.sleep(LOOK_EVERY_SECONDS)
            for hold in self._holds.copy():
                if not hold.is_kept_alive():
                    self._holds.discard(hold)
                elif hold.is_due():
                    start_daemon(self._run, hold.renew())

    def _keeps_watching(self) -> bool:
        if self._holds:
            return True
        with self._lock:
            self._is_watching = False  # first, so that a hold added right now either is seen below or starts a thread
            self._is_watching = bool(self._holds)
            return self._is_watching


def start_daemon(work: Callable[..., None], *arguments: object, name: str = "bursar-renewal") -> bool:
    with suppress(RuntimeError):  # the program is exiting, or may have no more threads
        threading.Thread(target=work, args=arguments, name=name, daemon=True).start()
        return True
    return False


class LoopRenewals:
    """The same for one event loop."""

    def __init__(self) -> None:
        self._holds: set[Hold] = set()

    def add(self, hold: Hold, spawn: Callable[[Steps[None]], object]) -> None:
        if not self._holds:
            asyncio.get_running_loop().call_later(LOOK_EVERY_SECONDS, self._look, spawn)
        self._holds.add(hold)

    def _look(self, spawn: Callable[[Steps[None]], object]) -> None:
        self._holds = {hold for hold in self._holds if hold.is_kept_alive()}
        for hold in self._holds:
            if hold.is_due():
                spawn(hold.renew())
        if self._holds:
            asyncio.get_running_loop().call_later(LOOK_EVERY_SECONDS, self._look, spawn)
