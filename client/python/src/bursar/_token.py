"""A client's token: a fixed one, or one that a source renews."""

import contextvars
import inspect
import logging
import math
import re
import threading
import time
from collections.abc import Callable, Generator
from concurrent.futures import Future

from .errors import BursarError

log = logging.getLogger("bursar")

ASK_EVERY_SECONDS = 1.0  # at most, while nodes refuse the token
MIN_POLL_SECONDS = 0.001
MAX_POLL_SECONDS = 0.02

TokenSource = Callable[[], str]


def require_function(name: str, value: object) -> None:
    if not callable(value) or inspect.iscoroutinefunction(value):
        raise TypeError(f"{name} must be a function, and not an async one")


def is_token(value: object) -> bool:
    return isinstance(value, str) and bool(re.fullmatch(r"[!-~]+", value))


class Token:
    """Safe for threads: the source is asked in a thread of its own, and callers wait for it by yielding pauses."""

    def __init__(self, fixed: str | None, source: TokenSource | None) -> None:
        if source is not None:
            require_function("token_source", source)
            if fixed is not None:
                raise ValueError("token and token_source: give only one of them")
        elif not is_token(fixed):
            raise ValueError("token: give a token (bt_…), without spaces or line breaks, or a token_source")
        self.renewable = source is not None
        self._source = source
        self.value = fixed or ""
        self._renewed_at = -math.inf
        self._asking: Future[None] | None = None
        self._lock = threading.Lock()

    def current(self, seconds: float) -> Generator[float, object, str]:
        """Waits so long for the source's first token."""
        if not self.value and (asking := self._ask_if_still("")):
            if not (yield from _wait(asking, seconds)):
                raise BursarError("token_source has not answered in time")
            asking.result()
        return self.value

    def renew(self, refused: str, seconds: float) -> Generator[float, object, str]:
        """Returns the token to use after a node has refused one: the same, if the source has no other in time."""
        if self.renewable and (asking := self._ask_if_still(refused)):
            yield from _wait(asking, seconds)
        return self.value

    def _ask_if_still(self, refused: str) -> Future[None] | None:
        """Has the source asked if the token is still the refused one. Returns what to wait for."""
        with self._lock:
            if self.value != refused:
                return None
            if self._asking or time.monotonic() - self._renewed_at < ASK_EVERY_SECONDS:
                return self._asking
            asking = self._asking = Future()
        context = contextvars.copy_context()
        try:
            threading.Thread(target=context.run, args=(self._fetch, asking), name="bursar-token", daemon=True).start()
        except RuntimeError:  # some versions of Python start no thread at exit
            self._fetch(asking)
        return asking

    def _fetch(self, asking: Future[None]) -> None:
        refused, failure = self.value, None
        try:
            self.value = self._ask()
        except BaseException as error:
            failure = error
            if refused:
                log.error("a node has refused the token, and %s", error)
        with self._lock:
            self._asking = None
            if refused:
                self._renewed_at = time.monotonic()
        if failure:
            asking.set_exception(failure)
        else:
            asking.set_result(None)

    def _ask(self) -> str:
        assert self._source is not None
        try:
            value = self._source()
        except Exception as error:
            raise BursarError(f"token_source has failed: {type(error).__name__}: {error}") from error
        token = value.strip() if isinstance(value, str) else value  # a file ends with a line break
        if not is_token(token):
            raise BursarError("token_source has returned no token (bt_…)")
        return token

    def forked(self) -> None:
        self._lock = threading.Lock()
        self._asking = None  # its thread is the parent's


def _wait(asking: Future[None], seconds: float) -> Generator[float, object, bool]:
    """Returns False if the source has not answered within the seconds."""
    deadline = time.monotonic() + seconds
    pause = MIN_POLL_SECONDS
    while not asking.done() and (left := deadline - time.monotonic()) > 0:
        yield min(pause, left)
        pause = min(2 * pause, MAX_POLL_SECONDS)
    return asking.done()
