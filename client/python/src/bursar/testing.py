"""A real Bursar node for a test, on free loopback ports.

    with bursar.testing.Node() as node:
        node.limit("ada", "tokens", 100)
        client = node.client()

The node is the program that BURSAR_PROGRAM names, or else the bursar in PATH.
"""

import json
import os
import secrets
import shutil
import subprocess
import sys
import tempfile
import time
from collections import Counter
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Literal, Self, Unpack

import httpx

from . import _environment
from ._core import Options
from .admin import Admin
from .client import Client
from .errors import BursarError, UnsentError
from .problems import NotFoundError

READY_WITHIN_SECONDS = 60
READY_POLL_SECONDS = 0.025
ANY_PORT = "127.0.0.1:0"

# This runs the node, and kills it at a byte or the end of its input. So a test that is killed leaves no node behind.
# The node gets no variable of a real cluster.
SUPERVISOR = """
import os, subprocess, sys, threading
environment = {"BURSAR_ROOT_TOKEN": os.environ["BURSAR_ROOT_TOKEN"]}
node = subprocess.Popen(sys.argv[1:], stdin=subprocess.DEVNULL, env=environment)
threading.Thread(target=lambda: (os.read(0, 1), node.kill()), daemon=True).start()
node.wait()
"""


class Node:
    """A temporary node that decides calls once it is made. Closing it deletes its data.

    It has one account, with the usual entity types and the built-in prices. It may send webhooks to 127.0.0.1.
    """

    url: str
    """Of the data plane."""
    admin_url: str
    """Of the control plane."""
    admin: Admin
    """A client with the root token, to set up plans, metrics and anything else."""
    token: str
    """A service token of the account."""

    def __init__(self, account: str = "acme") -> None:
        program = _find_program()
        self.account = account
        self.root_token = secrets.token_hex(24)
        self._clients: list[Client] = []
        with ExitStack() as cleanup:
            self._directory = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="bursartest-")))
            self._http = cleanup.enter_context(httpx.Client(trust_env=False))
            self._supervisor = self._start(program)
            cleanup.callback(self.stop)
            self._await_ready()
            self.admin = cleanup.enter_context(Admin(self.admin_url, self.root_token, http=self._http))
            self._set_up()
            self._cleanup = cleanup.pop_all()

    def client(self, **options: Unpack[Options]) -> Client:
        """Returns a client with the service token, which is closed with the node."""
        token = None if "token_source" in options else self.token
        self._clients.append(Client(self.url, token, **options))
        return self._clients[-1]

    def environment(self) -> dict[str, str]:
        """Returns the variables from which your service makes its clients, with a new token of the role backend."""
        return {
            _environment.DATA_PLANE: self.url,
            _environment.CONTROL_PLANE: self.admin_url,
            _environment.TOKEN: self._create_token("backend"),
        }

    def limit(self, entity: str, metric: str, limit: int) -> None:
        """Gives an entity a hard limit that never resets, in the metric's smallest unit. A new entity is a user."""
        try:
            self.admin.get_entity(self.account, entity)
        except NotFoundError:
            self.admin.put_entities(self.account, {"entities": [{"id": entity, "type": "user"}]})
        self.admin.put_assignments(
            self.account,
            {"assignments": [{"entity": entity, "capability": metric, "limit": limit, "cadence": {"every": "never"}}]},
        )

    def used(self, entity: str) -> Counter[str]:
        """Returns the sum of an entity's ledger lines, with those of the entities below it."""
        total: Counter[str] = Counter()
        for line in self.admin.iter_ledger(self.account, entity=entity):
            total.update(line["usage"])
        return total

    def log(self) -> str:
        """Returns what the node has logged so far."""
        return (self._directory / "log").read_text("utf-8", "replace")

    def stop(self) -> None:
        """Kills the node, to see what your service does in an outage."""
        if self._supervisor.returncode is None:
            self._supervisor.communicate(b"\n")

    def close(self) -> None:
        """Closes the node's clients, ends the node and deletes its data."""
        is_running = self._supervisor.poll() is None
        with self._cleanup:
            while self._clients:
                with suppress(UnsentError):  # the data is deleted anyway
                    self._clients.pop().close(READY_WITHIN_SECONDS if is_running else 0)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _start(self, program: str) -> subprocess.Popen[bytes]:
        master_key = self._directory / "master.key"  # for the secrets of webhooks and providers
        master_key.touch(0o600)
        master_key.write_bytes(secrets.token_bytes(32))
        command = [program, "serve", "--node-id", "test", "--data-dir", str(self._directory / "data")]
        command += ["--bootstrap-expect", "1", "--insecure-peers", "--outbound-allow", "127.0.0.1/32"]
        command += ["--master-key-file", str(master_key)]
        for listener in ("http", "admin", "peer", "gossip"):
            command += [f"--{listener}-addr", ANY_PORT]
        with (self._directory / "log").open("wb") as log:
            return subprocess.Popen(
                [sys.executable, "-I", "-S", "-c", SUPERVISOR, *command],
                env={**os.environ, "BURSAR_ROOT_TOKEN": self.root_token},
                stdin=subprocess.PIPE,
                stdout=log,
                stderr=log,
            )

    def _await_ready(self) -> None:
        deadline = time.monotonic() + READY_WITHIN_SECONDS
        while not self._is_ready():
            if self._supervisor.poll() is not None:
                self._supervisor.communicate()  # closes the pipe
                raise BursarError(f"the node has exited. Its log:\n{self.log()}")
            if time.monotonic() > deadline:
                raise BursarError(f"the node is not ready after {READY_WITHIN_SECONDS} seconds. Its log:\n{self.log()}")
            time.sleep(READY_POLL_SECONDS)

    def _is_ready(self) -> bool:
        """Says whether the node has logged its ports, and decides calls."""
        for line in self.log().splitlines():
            if '"msg":"bursar is up"' in line:
                with suppress(ValueError, httpx.TransportError):  # the line may be incomplete
                    entry = json.loads(line)
                    self.url = f"http://{entry['http']}"
                    self.admin_url = f"http://{entry['admin']}"
                    return self._http.get(f"{self.url}/readyz").is_success
        return False

    def _set_up(self) -> None:
        """Does what an operator does with the setup link."""
        self.admin.complete_setup(
            {
                "account": self.account,
                "account_name": self.account,
                "email": "owner@example.test",
                "password": secrets.token_hex(24),
            }
        )
        self._http.cookies.clear()  # the setup has signed the owner in
        self.token = self._create_token("service")

    def _create_token(self, role: Literal["service", "backend"]) -> str:
        return self.admin.create_token({"name": "test", "role": role, "account": self.account})["token"]


def _find_program() -> str:
    name = os.environ.get("BURSAR_PROGRAM") or "bursar"
    program = shutil.which(name)
    if program is None:
        raise BursarError(f"the program {name} was not found: install bursar, or give its path in BURSAR_PROGRAM")
    return program
