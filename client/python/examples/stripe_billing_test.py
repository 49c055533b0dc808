"""Plays customers' stories at a stand-in for Stripe, and delivers their events in order, or twice, shuffled and late.

TestTheStripeHandlerEndsInTheSameState of cmd/bursar/e2e/manual runs this, on the account that the guide leaves.
"""

import hmac
import json
import os
import random
import re
import time
from collections.abc import Callable
from datetime import UTC, datetime
from fnmatch import fnmatch
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import pytest
import stripe
from stripe_billing import CREDIT, Billing

import bursar
from bursar.control import EntityPlan

Json = dict[str, Any]

stripe.enable_telemetry = False
SECRET = "whsec_test"
DAY = 24 * 3600
NOW = int(time.time())
BEGAN, PERIOD_END = NOW - 10 * DAY, NOW + 12 * DAY
ADMIN = bursar.Admin([os.environ["BURSAR_ADMIN"]], os.environ["BACKEND_TOKEN"])
[EVENT_LIST] = re.findall(r"Have Stripe send the events (.*)", Path("stripe.md").read_text("utf-8"))
INVOICE_EVENTS = {  # by the status that an invoice has reached
    "draft": "invoice.created",
    "open": "invoice.finalized",
    "paid": "invoice.paid",
    "void": "invoice.voided",
    "uncollectible": "invoice.marked_uncollectible",
}


def shaped(kind: Any, **fields: Any) -> Json:
    """Returns an object with fields that the SDK's type has."""
    assert fields.keys() <= kind.__annotations__.keys()
    return {"object": kind.OBJECT_NAME, **fields}


def listing(data: list[Json]) -> Json:
    return {"object": "list", "data": data, "has_more": False, "url": "/v1/list"}


def items(plan: str, seats: int = 1, end: int = PERIOD_END) -> Json:
    price = shaped(stripe.Price, id=f"price_{plan}", metadata={"plan": plan})
    return listing([shaped(stripe.SubscriptionItem, price=price, quantity=seats, current_period_end=end)])


class Customer(stripe.HTTPClient):
    """One customer's objects at Stripe. It is the SDK's transport, so no request leaves the process."""

    name = "stand-in"

    def __init__(self, story: str, seed: int = 0) -> None:
        super().__init__()
        self.id, self.in_order, self.random = f"cus_Q{story}{seed}", seed == 0, random.Random(f"{story}{seed}")
        self.objects: dict[str, Json] = {}
        self.enabled_events: list[str] = re.findall(r"`(.+?)`", EVENT_LIST)
        self.undelivered: list[bytes] = []
        self.clock = NOW - 3600
        self.during_request: list[Callable[[], None]] = []
        self.billing = Billing(ADMIN, "acme", stripe.StripeClient("sk_test_none", http_client=self), SECRET)
        ADMIN.put_entities("acme", {"entities": [{"id": self.id, "type": "customer", "parent": "customers"}]})
        ADMIN.put_entity_plan("acme", self.id, {"plan": "free"})

    def request(self, method: str, url: str, headers: Any, post_data: Any = None, **_: Any) -> tuple[str, int, Json]:
        last = urlsplit(url).path.rsplit("/")[-1]
        if method == "post":
            form, last = dict(parse_qsl(post_data)), f"ii_{len(self.objects)}"
            metadata = {"period": form["metadata[period]"]}
            self.objects[last] = shaped(stripe.InvoiceItem, id=last, amount=int(form["amount"]), metadata=metadata)
        wanted = {k: v for k, v in parse_qsl(urlsplit(url).query) if k in ("invoice", "payment_intent")}
        listed = [o for o in self.all(last.removesuffix("s")) if all(o.get(k, v) == v for k, v in wanted.items())]
        response = json.dumps(self.objects.get(last) or listing(listed))
        if self.during_request:
            self.during_request.pop()()
        return response, 200, {}

    def all(self, kind: str) -> list[Json]:
        return [each for each in reversed(self.objects.values()) if each["object"].removeprefix("checkout.") == kind]

    def deliver(self, body: bytes, secret: str = SECRET) -> None:
        at = int(time.time())
        signature = hmac.new(secret.encode(), b"%d.%s" % (at, body), "sha256").hexdigest()
        self.billing.on_stripe_event(body, f"t={at},v1={signature}")

    def sends(self, event_type: str) -> bool:
        return any(fnmatch(event_type, pattern) for pattern in self.enabled_events)

    def emit(self, event_type: str, kind: Any, id: str, **fields: Any) -> None:
        self.objects[id] = self.objects.get(id, {}) | shaped(kind, id=id, **fields)
        if not self.sends(event_type):
            return
        event = shaped(stripe.Event, type=event_type, created=self.clock, data={"object": self.objects[id]})
        body = json.dumps(event).encode()
        if self.in_order:
            self.deliver(body)
            return
        self.clock += self.random.choice([0, 0, 60])
        self.undelivered += [body, body]
        self.random.shuffle(self.undelivered)
        while self.undelivered and self.random.random() < 0.4:
            self.deliver(self.undelivered.pop())

    def subscribe(self, id: str = "sub_1", **fields: Any) -> None:
        usual: Json = dict.fromkeys(["cancel_at", "ended_at", "trial_end", "schedule", "pause_collection"])
        usual.update(customer=self.id, created=self.clock, status="active", items=items("pro"))
        usual.update(billing_cycle_anchor=BEGAN, start_date=BEGAN, cancel_at_period_end=False)
        self.emit("customer.subscription.created", stripe.Subscription, id, **usual | fields)

    def update(self, **fields: Any) -> None:
        self.emit("customer.subscription.updated", stripe.Subscription, "sub_1", **fields)

    def delete(self) -> None:
        self.emit("customer.subscription.deleted", stripe.Subscription, "sub_1", status="canceled", ended_at=NOW - 60)

    def pay(self, id: str, currency: str = "usd", **metadata: str) -> None:
        paid = {"status": "succeeded", "amount_received": 5000, "created": BEGAN, "customer": self.id}
        self.emit("payment_intent.succeeded", stripe.PaymentIntent, id, metadata=metadata, currency=currency, **paid)

    def schedule(self, at: int, plan: str, seats: int) -> None:
        phases = [{"start_date": at, "items": items(plan, seats)["data"]}]
        fields = {"customer": self.id, "status": "active", "phases": phases}
        self.emit("subscription_schedule.updated", stripe.SubscriptionSchedule, "sched_1", **fields)

    def invoice(self, id: str, status: str, reason: str = "subscription_cycle") -> None:
        empty = {"customer": self.id, "currency": "usd", "total": 0, "total_excluding_tax": 0, "lines": listing([])}
        self.emit(INVOICE_EVENTS[status], stripe.Invoice, id, status=status, billing_reason=reason, **empty)

    def draft_renewal(self, id: str) -> None:
        self.invoice(id, "draft")
        self.update(latest_invoice=id)

    def permit_overage(self) -> None:
        ADMIN.put_entity_plan("acme", self.id, {"plan": "pro", "overage_limit": 1000 * CREDIT})

    def refund(self, id: str, payment: str, cents: int, *statuses: str) -> None:
        for status in statuses:
            self.emit("refund.updated", stripe.Refund, id, payment_intent=payment, amount=cents, status=status)

    def final_plan(self) -> EntityPlan:
        while self.undelivered:
            self.deliver(self.undelivered.pop())
        return ADMIN.get_entity_plan("acme", self.id)


TRIAL = {"status": "trialing", "trial_end": PERIOD_END, "billing_cycle_anchor": PERIOD_END}
TRIAL_ENDS = {"status": "active", "trial_end": BEGAN, "billing_cycle_anchor": BEGAN}
CANCEL, ACTIVE, PAST_DUE = {"cancel_at_period_end": True}, {"status": "active"}, {"status": "past_due"}

# A subscription's first state and its updates; then the plan, its status, the balance and the next plan.
STORIES: dict[str, tuple[list[Json], tuple[str, str, int, str | None]]] = {
    "paid": ([{"status": "incomplete"}, ACTIVE], ("pro", "active", 2000, None)),
    "never_paid": ([{"status": "incomplete"}, {"status": "incomplete_expired"}], ("free", "active", 500, None)),
    "trial": ([TRIAL], ("trial", "active", 1000, "free")),
    "trial_cancelled": ([TRIAL, CANCEL], ("trial", "active", 1000, "free")),
    "trial_ended": ([TRIAL, TRIAL_ENDS], ("pro", "active", 2000, None)),
    "seats": ([ACTIVE, *({"items": items("pro", n)} for n in (3, 2, 3))], ("pro", "active", 6000, None)),
    "cancelled": ([ACTIVE, CANCEL], ("pro", "active", 2000, "free")),
    "cancelled_at": ([ACTIVE, {"cancel_at": PERIOD_END}], ("pro", "active", 2000, "free")),
    "stays": ([ACTIVE, CANCEL, {"cancel_at_period_end": False}], ("pro", "active", 2000, None)),
    "unpaid": ([ACTIVE, PAST_DUE, {"status": "unpaid"}], ("pro", "paused", 0, None)),
    "paid_late": ([ACTIVE, PAST_DUE, ACTIVE], ("pro", "active", 2000, None)),
}
in_any_order = pytest.mark.parametrize("seed", range(8))


def summary(plan: EntityPlan) -> tuple[str, str, float, str | None]:
    return plan["plan"], plan["status"], plan["balance"] / CREDIT, plan["then"]["plan"] if "then" in plan else None


@in_any_order
@pytest.mark.parametrize("story", STORIES)
def test_a_plan_follows_its_subscription(story: str, seed: int) -> None:
    (first, *updates), wanted = STORIES[story]
    customer = Customer(story, seed)
    customer.subscribe(**first)
    for fields in updates:
        customer.update(**fields)
    plan = customer.final_plan()
    assert summary(plan) == wanted
    if plan["plan"] != "free":
        assert datetime.fromisoformat(plan["anchor"]).timestamp() == customer.objects["sub_1"]["billing_cycle_anchor"]
    if "then" in plan:
        assert datetime.fromisoformat(plan["then"]["at"]).timestamp() == PERIOD_END


@in_any_order
def test_a_deletion_ends_unpaid_credits_and_keeps_packs(seed: int) -> None:
    customer = Customer("deleted", seed)
    customer.subscribe()
    customer.pay("pi_1", credits="5000")
    customer.update(status="past_due")
    customer.delete()
    assert summary(customer.final_plan()) == ("free", "active", 5500, None)


@in_any_order
def test_a_deletion_leaves_a_later_subscription(seed: int) -> None:
    customer = Customer("replaced", seed)
    customer.subscribe()
    customer.subscribe("sub_2", items=items("pro", 2))
    customer.delete()
    assert summary(customer.final_plan()) == ("pro", "active", 4000, None)


@in_any_order
def test_packs_and_their_refunds_count_once(seed: int) -> None:
    customer = Customer("packs", seed)
    customer.pay("pi_1", credits="10000")
    customer.refund("re_1", "pi_1", 1000, "pending", "succeeded")
    customer.refund("re_2", "pi_1", 300, "succeeded", "failed")
    customer.refund("re_3", "pi_1", 70, "requires_action", "canceled")
    customer.pay("pi_invoice")
    customer.refund("re_4", "pi_invoice", 5000, "succeeded")
    for status, credits in ("won", "100"), ("lost", "30"):
        customer.pay(f"pi_{status}", credits=credits)
        dispute = {"payment_intent": f"pi_{status}", "amount": 5200, "status": status}
        customer.emit("charge.dispute.closed", stripe.Dispute, f"dp_{status}", **dispute)
    assert summary(customer.final_plan()) == ("free", "active", 500 + 8000 + 100, None)


@in_any_order
def test_a_late_win_returns_a_packs_credits(seed: int) -> None:
    customer = Customer("latewin", seed)
    customer.pay("pi_1", credits="100")
    dispute = {"payment_intent": "pi_1", "amount": 5000}
    customer.emit("charge.dispute.closed", stripe.Dispute, "dp_1", status="lost", **dispute)
    customer.emit("charge.dispute.funds_reinstated", stripe.Dispute, "dp_1", status="won", **dispute)
    assert summary(customer.final_plan()) == ("free", "active", 500 + 100, None)


def test_a_handler_is_overtaken_within_one_second() -> None:
    customer = Customer("overtaken")
    customer.subscribe()
    customer.during_request.append(lambda: customer.update(status="active"))
    customer.update(status="past_due")
    assert summary(customer.final_plan()) == ("pro", "active", 2000, None)


def test_overage_is_invoiced_once() -> None:
    customer = Customer("overage")
    customer.subscribe()
    assert not customer.final_plan().get("overage_limit")
    customer.permit_overage()
    customer.update()
    with bursar.Client([os.environ["BURSAR_ENDPOINT"]], os.environ["BACKEND_TOKEN"], timeout=60) as client:
        price = {"credits": 2300 * CREDIT}
        advisor = {"type": "advisor_message", "model": "demo", "input_tokens": 900_000}
        with client.reserve(account="acme", entities=[customer.id], model="demo", usage=price) as reservation:
            reservation.report({"input_tokens": 800, "output_tokens": 9, "iterations": [advisor]}, fixed=price)
    customer.update(billing_cycle_anchor=NOW - 60)  # closes the period
    alerts: list[Any] = list(ADMIN.iter_alerts("acme", event="credit.period_closed", entity=customer.id))
    customer.billing.catch_up(datetime.fromtimestamp(NOW, UTC))
    assert len(customer.all("invoiceitem")) == 1
    for alert in alerts * 2:
        customer.billing.on_period_closed(alert["entity"], alert["details"])
    assert [item["amount"] for item in customer.all("invoiceitem")] == [600]
    assert summary(customer.final_plan()) == ("pro", "active", 2000, None)


def test_a_restored_period_is_reported_unless_it_is_invoiced(caplog: pytest.LogCaptureFixture) -> None:
    customer = Customer("restored")
    period: Any = {"id": "per_1", "overage": 300 * CREDIT, "overage_charge": 6}
    customer.billing.on_period_closed(customer.id, period)
    customer.billing.on_period_closed(customer.id, period | {"restored": True})
    assert not caplog.messages
    customer.billing.on_period_closed(customer.id, period | {"id": "per_2", "restored": True})
    assert [item["amount"] for item in customer.all("invoiceitem")] == [600]
    assert "per_2" in caplog.text


def test_overage_ends_with_its_price() -> None:
    customer = Customer("unpriced")
    customer.subscribe()
    customer.permit_overage()
    customer.update(**CANCEL)
    assert customer.final_plan()["then"]["overage_limit"] == 0
    customer.update(items=items("trial"))
    assert not customer.final_plan().get("overage_limit")


def test_a_renewal_before_its_event_gives_what_is_paid_for() -> None:
    end = int(time.time()) + 3
    fewer, gone, lapsed, converted = everybody = [Customer(f"boundary{n}") for n in range(4)]
    for customer in fewer, gone:
        customer.schedule(end, "pro", 2)
        fields: Json = {"schedule": "sched_1", "cancel_at_period_end": customer is gone}
        customer.subscribe(items=items("pro", 5, end), billing_cycle_anchor=end, **fields)
    for customer in lapsed, converted:
        customer.subscribe(items=items("pro", 3, end), billing_cycle_anchor=end, status="trialing", trial_end=end)
    while any("then" in customer.final_plan() for customer in everybody) or time.time() <= end:
        assert time.time() < end + 60
        time.sleep(0.2)
    fewer.update(items=items("pro", 2))
    converted.update(items=items("pro", 3), status="active")
    for customer in gone, lapsed:
        customer.update(status="canceled", ended_at=end)
    assert [customer.final_plan()["period"]["granted"] / CREDIT for customer in everybody] == [4000, 500, 500, 6000]


@in_any_order
def test_a_released_schedule_changes_nothing(seed: int) -> None:
    customer = Customer("released", seed)
    customer.subscribe()
    customer.schedule(PERIOD_END, "trial", 1)
    customer.update(schedule="sched_1")
    assert summary(customer.final_plan()) == ("pro", "active", 2000, "trial")
    customer.update(schedule=None)
    assert summary(customer.final_plan()) == ("pro", "active", 2000, None)


@pytest.mark.parametrize("status", ["draft", "void", "uncollectible"])
def test_paused_collection_withholds_only_an_unpaid_period(status: str) -> None:
    customer = Customer(f"collection_{status}", 1)
    customer.subscribe()
    customer.invoice("in_1", "paid")
    customer.invoice("in_2", "void", "subscription_update")
    customer.update(pause_collection={"behavior": "keep_as_draft"})
    assert customer.final_plan()["status"] == "active"
    customer.draft_renewal("in_3")
    customer.invoice("in_3", status)
    assert customer.final_plan()["status"] == "paused"
    with bursar.Client([os.environ["BURSAR_ENDPOINT"]], os.environ["BACKEND_TOKEN"], timeout=60) as client:
        refusal = client.check(account="acme", entities=[customer.id], usage={"credits": CREDIT}, wait_ms=9000)
    assert "The plan is paused" in refusal["message"]
    customer.invoice("in_4", "paid")
    assert customer.final_plan()["status"] == "active"


@in_any_order
def test_a_held_renewal_gives_its_credits_once_the_draft_is_finalized(seed: int) -> None:
    customer = Customer("held", seed)
    customer.subscribe(pause_collection={"behavior": "keep_as_draft"})
    customer.invoice("in_1", "paid")
    assert summary(customer.final_plan()) == ("pro", "active", 2000, None)
    customer.draft_renewal("in_2")
    assert summary(customer.final_plan()) == ("pro", "paused", 0, None)
    customer.invoice("in_2", "open")
    assert summary(customer.final_plan()) == ("pro", "active", 2000, None)


@pytest.mark.parametrize("status", ["void", "uncollectible"])
def test_an_invoice_that_is_given_up_pauses_the_plan(status: str) -> None:
    customer = Customer(f"given_up_{status}")
    customer.subscribe()
    customer.draft_renewal("in_1")
    assert customer.final_plan()["status"] == "active"
    customer.invoice("in_1", status)
    assert customer.final_plan()["status"] == "paused"


def test_no_fault_delays_an_invoice() -> None:
    customer = Customer("drafted")
    customer.subscribe()
    assert not customer.sends("invoice.created")

    # An endpoint may get the event all the same. Then it needs neither Bursar nor Stripe.
    customer.enabled_events = ["*"]
    customer.billing.admin = bursar.Admin([os.environ["BURSAR_ADMIN"]], "bt_" + "0" * 48)
    customer.during_request.append(lambda: pytest.fail("the handler has called Stripe"))
    customer.invoice("in_1", "draft")

    customer.during_request.clear()
    with pytest.raises(bursar.BursarError):  # any other event must come again
        customer.invoice("in_1", "paid")


def test_a_pack_is_sold_without_tax_and_in_one_currency() -> None:
    customer = Customer("taxed")
    customer.objects["cs_1"] = shaped(stripe.checkout.Session, total_details={"amount_tax": 833})
    customer.pay("pi_1", credits="100")
    assert ADMIN.get_credit_grant("acme", customer.final_plan()["assignment"], "pi_1")["price"] == 41.67
    with pytest.raises(ValueError, match="pi_2"):
        customer.pay("pi_2", "inr", credits="100")


def test_a_wrong_signature_is_refused() -> None:
    with pytest.raises(stripe.SignatureVerificationError):
        Customer("unsigned").deliver(b"{}", secret="whsec_other")
