"""Runs the service on a real port, against a real Bursar node and a stand-in for OpenAI."""

import html
import json
import re
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

import httpx
import pytest
import uvicorn
from app import ACCOUNT, CREDIT, PLAN, app
from governed import MAX_OUTPUT_TOKENS
from mock_provider import Provider
from standardwebhooks import Webhook

import bursar
from bursar.testing import Node

WAIT_SECONDS = 30
POLL_SECONDS = 0.01


@contextmanager
def vendor_node() -> Iterator[Node]:
    """A node on which a credit is a cent of cost, and the plan has two credits a month."""
    with Node(ACCOUNT) as node:
        node.admin.put_capabilities(
            {"capabilities": [{"id": "credits", "unit": "credit", "decimals": 2, "from_cost": {"rate": "100"}}]}
        )
        node.admin.put_price_override("test", {"input_cost_per_token": 0, "output_cost_per_token": 1e-05})
        node.admin.put_policy(
            ACCOUNT, PLAN, {"allowance": {"capability": "credits", "amount": 2 * CREDIT, "cadence": {"every": "month"}}}
        )
        yield node


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with vendor_node() as node:
        yield node


@pytest.fixture
def provider() -> Iterator[Provider]:
    with Provider() as provider:
        threading.Thread(target=provider.serve_forever, args=(POLL_SECONDS,)).start()
        yield provider
        provider.shutdown()


@dataclass(frozen=True)
class Service:
    url: str
    webhook_secret: str
    server: uvicorn.Server

    def browser(self) -> httpx.Client:
        """Returns a client that keeps cookies, and no connection."""
        return httpx.Client(base_url=self.url, headers={"Connection": "close"}, timeout=WAIT_SECONDS)


@pytest.fixture
def service(node: Node, provider: Provider, monkeypatch: pytest.MonkeyPatch) -> Iterator[Service]:
    """The service, with a token of the role backend. The node sends it alerts."""
    listener = socket.create_server(("127.0.0.1", 0))
    port = listener.getsockname()[1]
    url = f"http://127.0.0.1:{port}"
    channel = node.admin.put_channel(ACCOUNT, f"port-{port}", {"type": "webhook", "url": f"{url}/webhooks/bursar"})
    environment = {
        **node.environment(),
        "WEBHOOK_SECRET": channel["secret"],
        "MODEL": "test",
        "MODEL_URL": f"http://127.0.0.1:{provider.server_port}/v1",
        "MODEL_API_KEY": "test",
        "no_proxy": "127.0.0.1",
    }
    for name, value in environment.items():
        monkeypatch.setenv(name, value)
    server = uvicorn.Server(uvicorn.Config(app, log_config=None))
    thread = threading.Thread(target=server.run, args=([listener],))
    thread.start()
    yield Service(url, channel["secret"], server)
    with suppress(bursar.UnavailableError):  # a test may have stopped the node
        node.admin.delete_channel(ACCOUNT, channel["id"])
    provider.may_finish.set()
    server.should_exit = True
    thread.join()


class Customer:
    """A company that has signed up."""

    def __init__(self, service: Service, name: str = "Initech") -> None:
        self.browser = service.browser()
        page = self.browser.post("/signup", data={"company": name}, follow_redirects=True).raise_for_status()
        [self.id] = re.findall(r"(cus-\w+)-owner", page.text)

    def ask(self, prompt: str = "Hi") -> httpx.Response:
        return self.browser.post("/ask", data={"prompt": prompt})

    def page(self) -> str:
        return self.browser.get("/usage").raise_for_status().text

    def rows(self) -> list[list[str]]:
        rows = re.findall(r"<tr>\s(.*?)</tr>", self.page(), re.DOTALL)
        return [re.findall(r"<td.*?>(.*?)</td>", row) for row in rows]


def wait_until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + WAIT_SECONDS
    while not condition():
        assert time.monotonic() < deadline, "the condition never held"
        time.sleep(POLL_SECONDS)


def test_a_customer_is_charged_what_the_provider_reports_and_sees_only_its_own_tree(
    service: Service, node: Node
) -> None:
    initech, globex = Customer(service), Customer(service, "Globex")
    assert initech.ask().text == "Hello world"
    used = node.used(initech.id)
    assert (used["input_tokens"], used["output_tokens"], used["credits"]) == (8, 400, 40)
    assert initech.rows() == [["Initech", "0.40", "2.00", "1.60"], [f"{initech.id}-owner", "0.40", "No limit", "1.60"]]
    assert globex.rows() == [["Globex", "0.00", "2.00", "2.00"], [f"{globex.id}-owner", "0.00", "No limit", "2.00"]]


def test_a_repeated_sign_up_keeps_the_customer_and_grants_no_credits(service: Service) -> None:
    customer = Customer(service)
    customer.ask()
    rows = customer.rows()
    assert customer.browser.post("/signup", data={"company": "Initech"}).status_code == 303
    assert customer.rows() == rows


def test_a_call_that_might_not_fit_never_reaches_the_provider(service: Service, provider: Provider) -> None:
    customer = Customer(service)
    responses = [customer.ask() for _ in range(4)]  # each reserves 1 of the 2 credits, and uses 0.40
    assert [response.status_code for response in responses] == [200, 200, 200, 429]
    assert "credits" in responses[-1].text
    assert len(provider.prompts) == 3


@pytest.mark.parametrize("is_shutting_down", [False, True])
def test_an_abandoned_stream_is_charged_what_the_provider_bills(
    service: Service, provider: Provider, node: Node, is_shutting_down: bool
) -> None:
    customer = Customer(service)
    provider.may_finish.clear()
    with customer.browser.stream("POST", "/ask", data={"prompt": "Hi"}) as response:
        assert next(response.iter_text()) == "Hello"
    wait_until(lambda: not service.server.server_state.connections)
    if is_shutting_down:
        service.server.should_exit = True
        wait_until(lambda: not service.server.servers[0].is_serving())
    provider.may_finish.set()
    wait_until(lambda: node.used(customer.id))
    assert node.used(customer.id)["output_tokens"] == 400


def test_a_stream_that_breaks_is_cut_off_and_charged_what_was_reserved(service: Service, node: Node) -> None:
    customer = Customer(service)
    with pytest.raises(httpx.RemoteProtocolError):
        customer.ask("break")
    assert node.used(customer.id)["output_tokens"] == MAX_OUTPUT_TOKENS


@pytest.fixture
def short_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("app.MODEL_TIMEOUT_SECONDS", 1)


@pytest.mark.usefixtures("short_timeout")
def test_a_call_to_a_silent_provider_is_charged_what_was_reserved(service: Service, node: Node) -> None:
    customer = Customer(service)
    assert customer.ask("hang").status_code == 502
    assert node.used(customer.id)["output_tokens"] == MAX_OUTPUT_TOKENS


# This makes a call for the customer that its argument names, and dies once the provider has accepted the call.
DYING_PROCESS = """
import asyncio, os, sys, bursar, governed, openai
governed.RESERVATION_SECONDS = 1
provider = openai.AsyncOpenAI(base_url=os.environ["MODEL_URL"], api_key="test")
async def main():
    await governed.GovernedModel(bursar.AsyncClient(), provider, "test", sys.argv[1], "user").stream("Hi")
    os._exit(0)
asyncio.run(main())
"""


def test_a_call_whose_process_dies_is_charged_what_was_reserved(
    service: Service, provider: Provider, node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    customer = Customer(service)
    provider.may_finish.clear()
    monkeypatch.setenv("PYTHONPATH", str(Path(bursar.__file__).parent.parent))
    subprocess.run([sys.executable, "-c", DYING_PROCESS, customer.id], cwd=Path(__file__).parent, check=True)
    wait_until(lambda: node.used(customer.id))
    assert node.used(customer.id)["output_tokens"] == MAX_OUTPUT_TOKENS


def test_calls_that_the_provider_refuses_cost_nothing_and_hold_nothing(service: Service, node: Node) -> None:
    customer = Customer(service)
    assert [customer.ask("refuse").status_code for _ in range(3)] == [502, 502, 502]
    assert not node.used(customer.id)


def test_bad_requests_reach_no_provider(service: Service, provider: Provider) -> None:
    stranger = service.browser()
    assert stranger.post("/ask", data={"prompt": "Hi"}).status_code == 401
    assert stranger.get("/usage", headers={"Cookie": "session=other"}).status_code == 401
    for name in ("", "x" * 51, "a\nb", "a\x00b", "a\u202eb", "a\u2066b"):
        assert stranger.post("/signup", data={"company": name}).status_code == 422
    assert Customer(service).ask("").status_code == 422
    assert provider.prompts == []


@pytest.mark.parametrize("name", ["<script>alert(1)</script>", "\"'&amp; {{ 7 * 7 }}", "🦉" * 50])
def test_a_name_stays_text(service: Service, name: str) -> None:
    shown = Customer(service, name).rows()[0][0]
    assert html.unescape(shown) == name
    assert "<" not in shown


def test_an_alert_of_the_node_reaches_the_customers_page(service: Service, node: Node) -> None:
    customer, other = Customer(service), Customer(service)
    node.client().ingest([{"id": customer.id, "entities": [customer.id], "usage": {"credits": 2 * CREDIT}}])
    wait_until(lambda: "Your credits are not enough for more calls." in customer.page())
    assert "Your credits" not in other.page()


def test_a_webhook_counts_once_and_only_with_a_fresh_signature(service: Service) -> None:
    customer, now = Customer(service), datetime.now(UTC)
    alert = {"event": "credit.low", "capability": "credits", "entity": customer.id, "customer": customer.id}
    body = json.dumps({"type": "credit.low", "data": {**alert, "at": now.isoformat()}})

    def deliver(secret: str = service.webhook_secret, at: datetime = now, sent: str = body) -> int:
        headers = {
            "webhook-id": "msg_1",
            "webhook-timestamp": str(int(at.timestamp())),
            "webhook-signature": Webhook(secret).sign("msg_1", at, body),
        }
        return customer.browser.post("/webhooks/bursar", content=sent, headers=headers).status_code

    assert customer.browser.post("/webhooks/bursar", content=body).status_code == 401
    assert deliver(secret="whsec_b3RoZXI=") == 401
    assert deliver(at=now - timedelta(hours=1)) == 401
    assert deliver(sent=body + " ") == 401
    assert "running low" not in customer.page()
    assert [deliver(), deliver()] == [204, 204]
    assert customer.page().count("running low") == 1


class TestOnANodeOfItsOwn:
    @pytest.fixture
    def node(self) -> Iterator[Node]:
        with vendor_node() as node:
            yield node

    def test_no_call_is_made_in_an_outage(self, service: Service, provider: Provider, node: Node) -> None:
        customer = Customer(service)
        node.stop()
        assert customer.ask().status_code == 503
        assert provider.prompts == []

    def test_a_customer_learns_nothing_of_your_own_budget(self, service: Service, node: Node) -> None:
        customer = Customer(service)
        node.limit(ACCOUNT, "credits", 77)
        response = customer.ask()
        assert (response.status_code, response.text) == (429, "This feature is paused.")
        assert "0.77" not in customer.page()
