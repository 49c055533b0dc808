"""Random lives at a stand-in for Stripe that counts the money: sold, less taken back, equals the cash without tax.

It runs after stripe_billing_test.py, whose stand-in it extends.
"""

import calendar
import os
import time
from datetime import UTC, datetime
from typing import Any

import stripe
from stripe_billing import CREDIT, seconds_of
from stripe_billing_test import ADMIN, Customer, Json, items, listing, shaped

import bursar

LIVES = 60 if os.environ.get("BURSAR_FULL") else 6
SEAT_CENTS = {1: 2500, 3: 7001, 12: 25_000}  # by the months of an invoice


def months_after(at: int, months: int) -> int:
    day = datetime.fromtimestamp(at, UTC)
    year, month = divmod(12 * day.year + day.month - 1 + months, 12)
    last = calendar.monthrange(year, month + 1)[1]
    return int(day.replace(year=year, month=month + 1, day=min(day.day, last)).timestamp())


class Life(Customer):
    """A subscriber whose first invoice ends at a time."""

    def __init__(self, seed: int, end: int) -> None:
        super().__init__("life", seed)
        self.cash = 0.0  # in cents
        self.refunds = 0
        self.story: list[str] = []
        self.pending: list[Json] = []  # lines for the next invoice
        self.invoiced_items: set[str] = set()
        self.refundable: dict[str, int] = {}  # by invoice
        self.months = self.random.choice([1, 1, 3, 12])
        self.percent_off = self.random.choice([0, 0, 33])
        self.tax, self.includes_tax = self.random.choice([(0.0, False), (0.2, False), (0.19, True)])
        self.seats, self.has_ended = 2, False
        self.start, self.end = months_after(end, -1), end
        self.subscribe(items=items("pro", 2, end), billing_cycle_anchor=end, start_date=self.start)
        self.add_line(self.price(), self.start)
        self.bill(pays=True)

    def now(self) -> int:
        return int(time.time())

    def price(self) -> int:
        return SEAT_CENTS[self.months] * self.seats

    def add_line(self, cents: int, start: int, item: str | None = None) -> None:
        parent: Json = {"subscription_item_details": {"subscription": "sub_1"}}
        if item:
            parent = {"invoice_item_details": {"invoice_item": item, "proration": False}}
        fields: Json = {"discount_amounts": [{"amount": cents * self.percent_off // 100}], "parent": parent}
        period = {"start": start, "end": self.end}
        self.pending.append(shaped(stripe.InvoiceLineItem, amount=cents, period=period, **fields))

    def bill(self, pays: bool) -> None:
        for period in ADMIN.iter_plan_periods("acme", self.id):
            self.billing.on_period_closed(self.id, period)
        for item in self.all("invoiceitem"):
            if item["id"] not in self.invoiced_items:
                self.invoiced_items.add(item["id"])
                self.add_line(item["amount"], self.end, item["id"])
        lines, self.pending = self.pending, []
        charged = sum(line["amount"] - line["discount_amounts"][0]["amount"] for line in lines)
        net, total = charged, round(charged * (1 + self.tax))
        if self.includes_tax:
            net, total = round(charged / (1 + self.tax)), charged
        fields = {"customer": self.id, "currency": "usd", "billing_reason": "manual", "lines": listing(lines)}
        id = f"in_{len(self.objects)}"
        totals = {"total": total, "total_excluding_tax": net}
        self.emit("invoice.finalized", stripe.Invoice, id, status="open", **totals, **fields)
        if pays or total <= 0:
            self.pay_late()
        elif not self.has_ended:
            self.update(status="past_due")

    def pay_late(self) -> None:
        for invoice in [i for i in self.all("invoice") if i["status"] == "open"][:1]:
            id = invoice["id"]
            self.cash += invoice["total_excluding_tax"]  # a negative one is owed to the customer
            if invoice["total"] > 0:
                self.refundable[id] = invoice["total"]
                paid = {"customer": self.id, "status": "succeeded", "amount_received": invoice["total"], "metadata": {}}
                use = {"type": "payment_intent", "payment_intent": f"pi_{id}"}
                self.objects[f"use_{id}"] = shaped(stripe.InvoicePayment, invoice=id, payment=use)
                self.emit("payment_intent.succeeded", stripe.PaymentIntent, f"pi_{id}", **paid)
            self.emit("invoice.paid", stripe.Invoice, id, status="paid")
        if self.objects["sub_1"]["status"] == "past_due":
            self.update(status="active")

    def give_back(self) -> None:
        invoice = self.objects[self.random.choice(list(self.refundable))]
        cents = self.refundable[invoice["id"]] // self.random.choice([1, 3])
        id, payment = f"re_{len(self.objects)}", f"pi_{invoice['id']}"
        match self.random.choice(["refund", "failed", "dispute", "note", "refunded note"]):
            case "refund":
                self.refund(id, payment, cents, "pending", "succeeded")
            case "failed":
                self.refund(id, payment, cents, "succeeded", "failed")
                return
            case "dispute":
                lost = {"payment_intent": payment, "amount": cents, "status": "lost"}
                self.emit("charge.dispute.closed", stripe.Dispute, id, **lost)
            case kind:
                refunded = cents if kind == "refunded note" else 0
                self.refund(id, payment, refunded, "succeeded")
                invoice["post_payment_credit_notes_amount"] = invoice.get("post_payment_credit_notes_amount", 0) + cents
                note = {"customer": self.id, "invoice": invoice["id"], "refunds": [{"amount_refunded": refunded}]}
                self.emit("credit_note.created", stripe.CreditNote, f"cn_{id}", amount=cents, status="issued", **note)
        self.refundable[invoice["id"]] -= cents
        self.cash -= cents * invoice["total_excluding_tax"] / invoice["total"]
        self.refunds += 1

    def prorate(self, cents: int) -> None:
        if self.now() < self.end:
            self.add_line(cents * (self.end - self.now()) // (self.end - self.start), self.now())

    def change_seats(self) -> None:
        self.prorate(-self.price())
        self.seats = self.random.randint(1, 5)
        self.prorate(self.price())
        self.update(items=items("pro", self.seats, self.end))
        if self.random.random() < 0.5:  # otherwise the next invoice has it
            self.bill(pays=True)

    def renew(self, **fields: Any) -> None:
        self.start, self.end = self.end, months_after(self.end, self.months)
        self.update(items=items("pro", self.seats, self.end), **fields)
        self.add_line(self.price(), self.start)
        self.bill(pays=self.random.random() < 0.7)

    def restart(self) -> None:
        """A new billing day, with credit for the unused time."""
        self.prorate(-self.price())
        self.end = self.now() - 5
        self.renew(billing_cycle_anchor=self.end)

    def overspend(self) -> None:
        plan = self.final_plan()
        ADMIN.put_entity_plan("acme", self.id, {"plan": "pro", "quantity": self.seats, "overage_limit": 1000 * CREDIT})
        usage = {"credits": max(0, plan["balance"]) + self.random.randrange(CREDIT, 900 * CREDIT)}
        with bursar.Client([os.environ["BURSAR_ENDPOINT"]], os.environ["BACKEND_TOKEN"], timeout=60) as client:
            client.ingest([{"id": bursar.new_event_id(), "account": "acme", "entities": [self.id], "usage": usage}])
        self.restart()  # which writes the row at once

    def cancel(self) -> None:
        self.has_ended = True
        self.emit("customer.subscription.deleted", stripe.Subscription, "sub_1", status="canceled", ended_at=self.now())

    def act(self) -> None:
        actions = [self.give_back, self.pay_late]
        if not self.has_ended:
            actions += [self.change_seats, self.change_seats, self.restart, self.overspend, self.cancel]
        action = self.random.choice(actions)
        self.story.append(action.__name__)
        action()

    def judge(self, months: set[str]) -> None:
        self.final_plan()
        self.add_line(100_000, self.start)  # so that no credit for unused time is left over
        self.bill(pays=True)
        self.final_plan()
        reports = [ADMIN.get_credit_revenue("acme", entity=self.id, month=month)["total"] for month in months]
        kept = sum(report["sold"] - report["taken_back"] for report in reports)
        totals = list(ADMIN.iter_period_totals("acme", self.id))
        ahead = sum(period["total"] for period in totals if "id" not in period)
        assert abs(100 * (kept + ahead) - self.cash) <= 0.01 + self.refunds / 2, (self.id, self.story, totals)


def present_month() -> str:
    return ADMIN.get_credit_revenue("acme", entity="globex")["month"]


def test_the_books_equal_the_cash() -> None:
    months = {present_month()}
    for seed in range(LIVES):
        end = int(time.time()) + 25 * 24 * 3600
        life = Life(seed, end)
        for _ in range(5):
            life.act()
        life.judge(months | {present_month()})


def test_a_year_that_begins_by_the_clock_is_sold_month_by_month() -> None:
    life = Life(-1, int(time.time()) + 2)
    life.months, life.percent_off, life.tax = 12, 0, 0
    while seconds_of(life.final_plan()["period"]["end"]) <= life.end:
        assert time.time() < life.end + 60
        time.sleep(0.2)
    life.renew()
    life.pay_late()
    life.final_plan()
    year = [period["total"] for period in ADMIN.iter_period_totals("acme", life.id)][:12]
    assert round(sum(year), 2) == 500
    assert set(year) == {41.66, 41.67}
