import os

import pytest


@pytest.fixture(autouse=True)
def without_proxies(monkeypatch):
    for name in list(os.environ):
        if name.lower().endswith("_proxy"):
            monkeypatch.delenv(name)


@pytest.fixture(autouse=True)
def without_a_real_cluster(monkeypatch):
    for name in ("BURSAR_ENDPOINT", "BURSAR_ADMIN", "BURSAR_TOKEN"):
        monkeypatch.delenv(name, raising=False)
