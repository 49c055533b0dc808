"""Keeps Bursar's plans, packs and revenue in step with Stripe, and invoices overage. See docs/stripe.md.

Each customer is an entity with the id that it has at Stripe, and is on the free plan from its sign-up on.
Events may come twice, late and in any order. If a method raises, respond with an error, so that they come again.
"""

import logging
import math
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import cast

import stripe

import bursar
from bursar.control import CreditGrant, EntityPlan, PeriodPayment, PeriodTotal, PlanChange, PlanPeriod

CREDIT = 100  # the API counts in hundredths
CURRENCY = "usd"  # the account's invoice currency, which must have cents
PACK_SECONDS = 365 * 24 * 3600
MONTH_SECONDS = 2_629_746  # on average
EVENT_DELAY = 3600  # a new billing day reaches Bursar with its event, so that period begins a little later there


def moment(seconds: int) -> str:
    return datetime.fromtimestamp(seconds, UTC).isoformat()


def seconds_of(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


def free_from(seconds: int) -> PlanChange:
    return {"at": moment(seconds), "plan": "free", "quantity": 1}


@dataclass
class Billing:
    admin: bursar.Admin
    account: str
    payments: stripe.StripeClient
    webhook_secret: str

    def on_stripe_event(self, body: bytes, signature: str) -> None:
        """Takes a request's raw body and its header Stripe-Signature."""
        event = self.payments.construct_event(body, signature, self.webhook_secret)
        # If this event fails, Stripe puts off collecting your invoices for up to 72 hours, so it must do no work:
        # https://docs.stripe.com/billing/subscriptions/webhooks
        # A renewal also sends customer.subscription.updated, whose latest_invoice is the draft, so is_unpaid finds it:
        # https://github.com/mysociety/alaveteli/pull/5119
        if event.type == "invoice.created":
            return
        match cast(stripe.StripeObject, event.data.object):
            case (
                stripe.Subscription(customer=str(customer))
                | stripe.SubscriptionSchedule(customer=str(customer))
                | stripe.Invoice(customer=str(customer))
            ):
                self.set_plan(customer, moment(event.created))
                self.state_totals(customer)
            case stripe.CreditNote(customer=str(customer)):
                self.state_totals(customer)
            case stripe.PaymentIntent(status="succeeded") as payment:
                self.grant_pack(payment, payment.id, payment.amount_received)
            case stripe.Refund(status="succeeded" | "failed") | stripe.Dispute(status="lost" | "won") as reversal:
                self.take_back(reversal)

    def set_plan(self, customer: str, as_of: str) -> None:
        # Events of one second have no order, so the state comes from Stripe and not from the event.
        # The second reading finds a change whose handler has overtaken this one.
        written = None
        while (wanted := self.wanted_plan(customer)) and wanted != written:
            self.admin.put_entity_plan(self.account, customer, {**wanted, "as_of": as_of})
            written = wanted

    def subscriptions_of(self, customer: str) -> list[stripe.Subscription]:
        listed = self.payments.v1.subscriptions.list({"customer": customer, "status": "all"}).auto_paging_iter()
        return [s for s in listed if s.status not in ("incomplete", "incomplete_expired")]

    def wanted_plan(self, customer: str) -> EntityPlan | None:
        begun = self.subscriptions_of(customer)
        if not begun:
            return None
        # The end of an old subscription must not cancel its successor.
        wanted = self.plan_of(max(begun, key=lambda s: (s.ended_at is None, s.ended_at or s.created)))
        # Only you turn overage on, in Bursar. It stays on while the plan has a price for it.
        if limit := self.admin.get_entity_plan(self.account, customer).get("overage_limit"):
            wanted["overage_limit"] = limit if self.prices_overage(wanted["plan"]) else 0
            if "then" in wanted and not self.prices_overage(wanted["then"]["plan"]):
                wanted["then"]["overage_limit"] = 0
        return wanted

    def prices_overage(self, plan: str) -> bool:
        return "overage_price" in (self.admin.get_policy(self.account, plan).get("allowance") or {})

    def plan_of(self, subscription: stripe.Subscription) -> EntityPlan:
        if subscription.ended_at:  # before the period's end, this anchor also ends its credits
            return {"plan": "free", "anchor": moment(subscription.ended_at)}
        wanted: EntityPlan = {"plan": "trial", "anchor": moment(subscription.billing_cycle_anchor)}
        if subscription.status != "trialing":
            [item] = subscription.items.data
            wanted["plan"] = item.price.metadata["plan"]
            wanted["quantity"] = item.quantity or 1
            wanted["paused"] = self.is_unpaid(subscription)
        if change := self.next_change(subscription):
            wanted["then"] = change
        return wanted

    def next_change(self, subscription: stripe.Subscription) -> PlanChange | None:
        """Bursar renews before Stripe's event comes, and takes no credits back. So it must know of a downgrade."""
        period_end = subscription.items.data[0].current_period_end
        ends = period_end if subscription.cancel_at_period_end else subscription.cancel_at
        if ends and ends <= period_end:  # a later end is set by the event of the last renewal
            return free_from(ends)
        if subscription.status == "trialing":  # the event of a conversion upgrades at once
            return free_from(subscription.trial_end or period_end)
        if not isinstance(subscription.schedule, str):
            return None
        schedules = self.payments.v1.subscription_schedules
        schedule = schedules.retrieve(subscription.schedule, {"expand": ["phases.items.price"]})
        for phase in schedule.phases:
            if schedule.status == "active" and phase.start_date == period_end:
                [item] = phase.items
                plan = cast(stripe.Price, item.price).metadata["plan"]
                return {"at": moment(period_end), "plan": plan, "quantity": item.quantity or 1}
        return None

    def is_unpaid(self, subscription: stripe.Subscription) -> bool:
        if subscription.status != "active":  # past_due, unpaid or paused
            return True
        # It stays active when its collection is paused, or its first bank debit fails. The period's invoice tells.
        for invoice in self.payments.v1.invoices.list({"subscription": subscription.id}).auto_paging_iter():
            if invoice.billing_reason in ("subscription_create", "subscription_cycle"):
                is_held = invoice.status == "draft" and subscription.pause_collection is not None
                return is_held or invoice.status in ("void", "uncollectible")
        return False

    def state_totals(self, customer: str) -> None:
        """Tells Bursar what was paid for each period. As in set_plan, it reads again until nothing differs."""
        for _ in range(5):
            differences = Books(self, customer).differences()
            if not differences:
                return
            for paid in differences:
                self.admin.put_period_total(self.account, customer, paid)
        raise RuntimeError(f"the payments of {customer} keep changing")

    def grant_pack(self, payment: stripe.PaymentIntent, grant_id: str, cents: int) -> None:
        amount = credits_for(payment, cents)
        if not amount:
            return
        budget = self.budget_of(payment)
        try:
            self.admin.get_credit_grant(self.account, budget, grant_id)  # one that exists keeps its price
        except bursar.NotFoundError:
            if payment.currency != CURRENCY:
                raise ValueError(f"{payment.id} is not in {CURRENCY}: grant it by hand, as {grant_id}") from None
            grant: CreditGrant = {"amount": amount, "expires_at": moment(payment.created + PACK_SECONDS)}
            grant["as_of"] = moment(payment.created)
            grant["price"] = round(cents * (1 - self.tax_in(payment) / payment.amount_received)) / 100
            self.admin.put_credit_grant(self.account, budget, grant_id, grant)

    def tax_in(self, payment: stripe.PaymentIntent) -> int:
        for session in self.payments.v1.checkout.sessions.list({"payment_intent": payment.id}):
            if session.total_details:
                return session.total_details.amount_tax
        tax = getattr(getattr(payment, "amount_details", None), "tax", None)
        return getattr(tax, "total_tax_amount", None) or 0

    def take_back(self, reversal: stripe.Refund | stripe.Dispute) -> None:
        if not isinstance(reversal.payment_intent, str):
            return
        payment = self.payments.v1.payment_intents.retrieve(reversal.payment_intent)
        if amount := credits_for(payment, reversal.amount):
            self.grant_pack(payment, payment.id, payment.amount_received)  # its own event may still be under way
            budget = self.budget_of(payment)
            if reversal.status != "won":
                self.admin.put_credit_debit(self.account, budget, reversal.id, {"amount": amount, "grant": payment.id})
            if self.is_undone(reversal, budget):
                self.grant_pack(payment, reversal.id, reversal.amount)
        elif isinstance(payment.customer, str):
            self.state_totals(payment.customer)

    def is_undone(self, reversal: stripe.Refund | stripe.Dispute, budget: str) -> bool:
        """Tells whether the money has come back after a reversal's debit."""
        if isinstance(reversal, stripe.Refund):  # a refund can fail after it has succeeded
            return reversal.status == "failed"
        # A lost dispute can become a late win, whose event may come first:
        # https://docs.stripe.com/disputes/how-disputes-work
        if self.payments.v1.disputes.retrieve(reversal.id).status != "won":
            return False
        try:
            self.admin.get_credit_debit(self.account, budget, reversal.id)
        except bursar.NotFoundError:
            return False
        return True

    def budget_of(self, payment: stripe.PaymentIntent) -> str:
        return self.admin.get_entity_plan(self.account, str(payment.customer))["assignment"]

    def catch_up(self, since: datetime) -> None:
        """Invoices the periods that have closed from a time on, whether or not their webhooks have come."""
        for period in self.admin.iter_closed_periods(self.account, since=since.astimezone(UTC).isoformat()):
            self.on_period_closed(period["entity"], period)

    def on_period_closed(self, customer: str, period: PlanPeriod) -> None:
        """Takes the entity and the details of a verified credit.period_closed."""
        cents = round(period.get("overage_charge", 0) * 100)
        if not cents:
            return
        items = self.payments.v1.invoice_items
        # Stripe may forget an idempotency key after a day, and a webhook can be repeated later than that.
        for item in items.list({"customer": customer}).auto_paging_iter():
            if getattr(item.metadata, "period", None) == period["id"]:
                return
        if period.get("restored"):  # before the restore it may have had another id, or no overage
            logging.getLogger(__name__).warning(
                "Not invoiced: period %s of %s ended before a restore. Compare its overage of %.2f with your invoices.",
                period["id"],
                customer,
                cents / 100,
            )
            return
        items.create(
            {
                "customer": customer,
                "amount": cents,
                "currency": CURRENCY,
                "description": f"{period['overage'] / CREDIT:,.2f} credits beyond your plan",
                "metadata": {"period": period["id"]},
            },
            {"idempotency_key": period["id"]},
        )


class Books:
    """One reading of what a customer has paid for each of its periods, in cents and without tax."""

    def __init__(self, billing: Billing, customer: str) -> None:
        self.billing = billing
        self.customer = customer
        self.v1 = billing.payments.v1
        self.subscriptions = {s.id: s for s in billing.subscriptions_of(customer)}
        self.periods: list[PeriodTotal] = []  # oldest first
        self.paid: Counter[str] = Counter()  # by a period's start
        self.overage: Counter[str] = Counter()  # by a period's id, once that is on an invoice

    def differences(self) -> list[PeriodPayment]:
        if not self.subscriptions:
            return []
        listed = self.billing.admin.iter_period_totals(self.billing.account, self.customer)
        self.periods = [p for p in listed if p["start"] != p["end"]][::-1]
        self.read_invoices()
        self.spread_credit()
        subscribed = min(s.start_date for s in self.subscriptions.values())
        wanted: list[PeriodPayment] = []
        for period in self.periods:
            start, total = period["start"], self.paid[period["start"]] / 100
            is_stripes = start in self.paid or (seconds_of(start) + seconds_of(period["end"])) / 2 >= subscribed
            is_settled = period["stated"] or not total  # a list price would follow an upgrade
            is_right = is_settled and period.get("total") == total
            if is_stripes and not is_right:
                wanted.append({"at": start, "total": total})
            if period.get("invoiceable") and period["id"] in self.overage:
                overage = max(0, self.overage[period["id"]]) / 100
                if period.get("overage_total") != overage:
                    wanted.append({"at": start, "overage_total": overage})
        return wanted

    def read_invoices(self) -> None:
        refunded = self.refunds_by_invoice()
        items = self.v1.invoice_items.list({"customer": self.customer, "limit": 100}).auto_paging_iter()
        period_of_item = {item.id: getattr(item.metadata, "period", None) for item in items}
        for invoice in self.v1.invoices.list({"customer": self.customer, "limit": 100}).auto_paging_iter():
            if invoice.status == "draft":
                continue
            if invoice.currency != CURRENCY:
                raise ValueError(f"{invoice.id} is not in {CURRENCY}: state its periods' totals by hand")
            for line, cents in paid_lines(invoice, refunded[invoice.id] + self.credited(invoice)):
                item = getattr(line.parent, "invoice_item_details", None)
                sold = getattr(line.parent, "subscription_item_details", None)
                if getattr(item, "proration", False):
                    sold = item
                if item and (period := period_of_item.get(item.invoice_item)):
                    self.overage[period] += cents
                elif sold and cents and sold.subscription in self.subscriptions:
                    self.add_line(line, cents, self.subscriptions[sold.subscription])

    def refunds_by_invoice(self) -> Counter[str]:
        """Includes tax, and disputes that were lost."""
        refunded: Counter[str] = Counter()
        payments = self.v1.payment_intents.list({"customer": self.customer, "expand": ["data.latest_charge"]})
        for payment in payments.auto_paging_iter():
            charge = getattr(payment, "latest_charge", None)
            if payment.status != "succeeded":
                continue
            if isinstance(charge, stripe.Charge) and not charge.amount_refunded and not charge.disputed:
                continue
            reversals: list[stripe.Refund | stripe.Dispute] = [
                *self.v1.refunds.list({"payment_intent": payment.id}).auto_paging_iter(),
                *self.v1.disputes.list({"payment_intent": payment.id}).auto_paging_iter(),
            ]
            final = [r for r in reversals if r.payment_intent == payment.id and r.status in ("succeeded", "lost")]
            uses = self.v1.invoice_payments.list({"payment": {"type": "payment_intent", "payment_intent": payment.id}})
            if invoice := next((u.invoice for u in uses if u.payment.payment_intent == payment.id), None):
                refunded[str(invoice)] += min(payment.amount_received, sum(r.amount for r in final))
        return refunded

    def credited(self, invoice: stripe.Invoice) -> int:
        """Returns what credit notes have taken off an invoice, beside their refunds."""
        if not getattr(invoice, "post_payment_credit_notes_amount", 0):
            return getattr(invoice, "pre_payment_credit_notes_amount", 0)
        notes = self.v1.credit_notes.list({"invoice": invoice.id}).auto_paging_iter()
        return sum(n.amount - sum(r.amount_refunded for r in n.refunds) for n in notes if n.status == "issued")

    def add_line(self, line: stripe.InvoiceLineItem, cents: int, subscription: stripe.Subscription) -> None:
        months = months_of(line.period.start, line.period.end)
        for (start, end), part in zip(months, split(cents, [end - start for start, end in months]), strict=True):
            at = start + min(EVENT_DELAY, (end - start) / 2)
            if start > line.period.start:  # calendar months differ from these by a few days
                at = end = (start + end) // 2
            if subscription.ended_at:  # what is not refunded stays with its last period
                at = min(at, subscription.ended_at - 1)
            if period := self.period_between(at, end):
                self.paid[period["start"]] += part

    def period_between(self, at: float, end: int) -> PeriodTotal | None:
        """Returns None for a time before the customer came to Bursar."""
        found = [p for p in self.periods if seconds_of(p["start"]) < end and at < seconds_of(p["end"])]
        if found:
            return min(found, key=lambda p: (seconds_of(p["end"]) != end, p.get("plan") in ("free", "trial")))
        begun = [p for p in self.periods if "id" in p]
        if not begun or at < seconds_of(begun[-1]["end"]):
            return None
        # Bursar knows the boundaries of a period that is paid ahead, and lists it once it has a total.
        unpaid: PeriodPayment = {"at": moment(math.ceil(at)), "total": 0}
        ahead = self.billing.admin.put_period_total(self.billing.account, self.customer, unpaid)
        self.periods = sorted([*self.periods, ahead], key=lambda p: seconds_of(p["start"]))
        return ahead

    def spread_credit(self) -> None:
        """Stripe also credits unused time that was refunded or never paid. That comes off the latest other periods."""
        credit = -sum(min(0, cents) for cents in self.paid.values())
        for start in sorted(self.paid, key=seconds_of, reverse=True):
            cents = max(0, self.paid[start])
            self.paid[start] = max(0, cents - credit)
            credit = max(0, credit - cents)


def paid_lines(invoice: stripe.Invoice, returned: int) -> Iterator[tuple[stripe.InvoiceLineItem, int]]:
    """Yields each line with what you have kept of it. Together that is the invoice's total, without tax and refunds."""
    lines = list(invoice.lines.auto_paging_iter())
    amounts = [line.amount - sum(d.amount for d in line.discount_amounts or []) for line in lines]
    kept = invoice.total if invoice.total_excluding_tax is None else invoice.total_excluding_tax
    if invoice.total > 0:
        kept -= round(kept * min(returned, invoice.total) / invoice.total)
    # Refunds, and tax that the prices include, come off the charges. An invoice may also have only credits.
    weights = [max(0, amount) for amount in amounts] if kept >= 0 else [abs(amount) for amount in amounts]
    for line, amount, less in zip(lines, amounts, split(sum(amounts) - kept, weights), strict=True):
        yield line, amount - less if invoice.status == "paid" else 0


def months_of(start: int, end: int) -> list[tuple[int, int]]:
    """Divides a time into equal months, back from its end. The first may be a part of one, as in a proration."""
    months = (end - start) / MONTH_SECONDS
    if abs(months - round(months)) < 0.1:
        months = round(months)
    if months <= 1:
        return [(start, max(end, start + 1))]
    ends = [end - round(n * (end - start) / months) for n in reversed(range(math.ceil(months)))]
    return list(zip([start, *ends], ends, strict=False))


def split(cents: int, weights: list[int]) -> Iterator[int]:
    """Divides an amount without a remainder."""
    left = sum(weights)
    for weight in weights:
        part = round(cents * weight / left) if left else 0
        cents, left = cents - part, left - weight
        yield part


def credits_for(payment: stripe.PaymentIntent, cents: int) -> int:
    """Returns what a part of a payment has bought, which is 0 unless that is for a pack."""
    if "credits" not in payment.metadata or not payment.amount_received:
        return 0
    return int(payment.metadata["credits"]) * CREDIT * min(cents, payment.amount_received) // payment.amount_received
