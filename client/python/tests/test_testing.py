"""bursar.testing, with the real program. BURSAR_PROGRAM names it, unless it is in PATH."""

import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import httpx
import pytest

import bursar
from bursar.testing import Node


@pytest.fixture(autouse=True)
def scratch(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The directory in which nodes keep their data."""
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    return tmp_path


def test_a_node_enforces_a_limit_and_leaves_nothing_behind(scratch: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("BURSAR_LOG_LEVEL", "no level")  # a setting of a real cluster, which would stop the node
    with Node() as node:
        node.limit("ada", "tokens", 100)
        client = node.client()
        with client.reserve(entities=["ada"], usage={"tokens": 100}) as reservation:
            reservation.report({"tokens": 60})
        assert client.check(entities=["ada"], usage={"tokens": 40})
        assert not client.check(entities=["ada"], usage={"tokens": 41})
        assert node.used("ada")["tokens"] == 60
        node.stop()
        client.record({"entities": ["ada"], "usage": {"tokens": 1}})  # closing does not wait for this
    node.close()
    assert list(scratch.iterdir()) == []


def test_a_program_that_is_missing_or_fails_is_reported(scratch: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("BURSAR_PROGRAM", str(scratch / "missing"))
    with pytest.raises(bursar.BursarError, match="BURSAR_PROGRAM"):
        Node()
    monkeypatch.setenv("BURSAR_PROGRAM", sys.executable)
    with pytest.raises(bursar.BursarError, match=r"(?s)has exited.*can't open file"):
        Node()
    assert list(scratch.iterdir()) == []


def test_a_node_ends_with_a_test_that_is_killed(scratch: Path) -> None:
    test = "from bursar.testing import Node; node = Node(); print(node.url, flush=True); input()"
    environment = {**os.environ, "PYTHONPATH": str(Path(bursar.__file__).parent.parent), "TMPDIR": str(scratch)}
    pipe = subprocess.PIPE
    with subprocess.Popen([sys.executable, "-c", test], env=environment, stdin=pipe, stdout=pipe) as process:
        url = process.stdout.readline().decode().strip()
        assert httpx.get(f"{url}/readyz").is_success
        process.kill()
    deadline = time.monotonic() + 30
    with pytest.raises((httpx.NetworkError, httpx.RemoteProtocolError)):
        while time.monotonic() < deadline:
            httpx.get(f"{url}/readyz")
