"""A client's token: a fixed one, or one that a source renews."""

import inspect
import logging
import math
import re
import threading
import time
from collections.abc import Callable

from .errors import BursarError

log = logging.getLogger("bursar")

ASK_EVERY_SECONDS = 1.0  # at most, while nodes refuse the token

TokenSource = Callable[[], str]


def require_function(name: str, value: object) -> None:
    if not callable(value) or inspect.iscoroutinefunction(value):
        raise TypeError(f"{name} must be a function, and not an async one")


def _is_token(value: object) -> bool:
    return isinstance(value, str) and bool(re.fullmatch(r"[!-~]+", value))


class Token:
    """Safe for threads: one asks the source, and the others wait for its answer."""

    def __init__(self, fixed: str | None, source: TokenSource | None) -> None:
        if source is not None:
            require_function("token_source", source)
            if fixed is not None:
                raise ValueError("token and token_source: give only one of them")
        elif not _is_token(fixed):
            raise ValueError("token: give a token (bt_…), without spaces or line breaks, or a token_source")
        self.renewable = source is not None
        self._source = source
        self._value = fixed or ""
        self._renewed_at = -math.inf
        self._lock = threading.Lock()

    def current(self) -> str:
        if not self._value:
            with self._lock:
                self._value = self._value or self._ask()
        return self._value

    def renew(self, refused: str) -> bool:
        """Returns True if there is another token than the one that a node has refused."""
        if not self.renewable:
            return False
        with self._lock:
            if self._value == refused and time.monotonic() - self._renewed_at >= ASK_EVERY_SECONDS:
                try:
                    self._value = self._ask()
                except BursarError as error:
                    log.error("a node has refused the token, and %s", error)
                self._renewed_at = time.monotonic()
            return self._value != refused

    def _ask(self) -> str:
        assert self._source is not None
        try:
            value = self._source()
        except Exception as error:
            raise BursarError(f"token_source has failed: {type(error).__name__}: {error}") from error
        token = value.strip() if isinstance(value, str) else value  # a file ends with a line break
        if not _is_token(token):
            raise BursarError("token_source has returned no token (bt_…)")
        return token

    def forked(self) -> None:
        self._lock = threading.Lock()
