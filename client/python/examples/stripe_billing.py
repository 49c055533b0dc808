"""Keeps Bursar's plans and packs in step with Stripe, and invoices overage. See docs/sell-credits.md.

Each customer is an entity with the id that it has at Stripe, and is on the free plan from its sign-up on.
Events may come twice, late and in any order. If a method raises, respond with an error, so that they come again.
"""

from dataclasses import dataclass
from datetime import UTC, datetime
from typing import cast

import stripe

import bursar
from bursar.control import CreditGrant, EntityPlan, PlanPeriod

CREDIT = 100  # the API counts in hundredths
OVERAGE_LIMIT = 1000 * CREDIT
PACK_SECONDS = 365 * 24 * 3600


def moment(seconds: int) -> str:
    return datetime.fromtimestamp(seconds, UTC).isoformat()


def plan_of(subscription: stripe.Subscription) -> EntityPlan:
    if subscription.ended_at:  # before the period's end, this anchor also ends its credits
        return {"plan": "free", "anchor": moment(subscription.ended_at)}
    [item] = subscription.items.data
    plan, seats = item.price.metadata["plan"], item.quantity or 1
    wanted: EntityPlan = {"plan": plan, "quantity": seats, "anchor": moment(subscription.billing_cycle_anchor)}
    if subscription.status == "trialing" and subscription.trial_end:
        wanted["plan"], wanted["quantity"] = "trial", 1
        wanted["then"] = {"at": moment(subscription.trial_end), "plan": plan, "quantity": seats}
    else:
        wanted["overage_limit"] = OVERAGE_LIMIT
        wanted["paused"] = subscription.status != "active"  # past_due, unpaid or paused
    ends = item.current_period_end if subscription.cancel_at_period_end else subscription.cancel_at
    if ends and ends <= item.current_period_end:  # a later end is set by the event of the last renewal
        wanted["then"] = {"at": moment(ends), "plan": "free", "overage_limit": 0}
    return wanted


@dataclass
class Billing:
    admin: bursar.Admin
    account: str
    payments: stripe.StripeClient
    webhook_secret: str

    def on_stripe_event(self, body: bytes, signature: str) -> None:
        """Takes a request's raw body and its header Stripe-Signature."""
        event = self.payments.construct_event(body, signature, self.webhook_secret)
        match cast(stripe.StripeObject, event.data.object):
            case stripe.Subscription(customer=str(customer)):
                self.set_plan(customer, moment(event.created))
            case stripe.PaymentIntent(status="succeeded") as payment:
                self.grant_pack(payment, payment.id, payment.amount_received)
            case stripe.Refund(status="succeeded" | "failed") | stripe.Dispute(status="lost") as reversal:
                self.take_back(reversal)

    def set_plan(self, customer: str, as_of: str) -> None:
        # Events of one second have no order, so the state comes from Stripe and not from the event.
        # The second reading finds a change whose handler has overtaken this one.
        written = None
        while (wanted := self.wanted_plan(customer)) and wanted != written:
            self.admin.put_entity_plan(self.account, customer, {**wanted, "as_of": as_of})
            written = wanted

    def wanted_plan(self, customer: str) -> EntityPlan | None:
        listed = self.payments.v1.subscriptions.list({"customer": customer, "status": "all"}).auto_paging_iter()
        begun = [s for s in listed if s.status not in ("incomplete", "incomplete_expired")]
        if not begun:
            return None
        # The end of an old subscription must not cancel its successor.
        return plan_of(max(begun, key=lambda s: (s.ended_at is None, s.ended_at or s.created)))

    def grant_pack(self, payment: stripe.PaymentIntent, grant_id: str, cents: int) -> None:
        if amount := credits_for(payment, cents):
            grant: CreditGrant = {"amount": amount, "expires_at": moment(payment.created + PACK_SECONDS)}
            grant["price"] = cents / 100
            self.admin.put_credit_grant(self.account, self.budget_of(payment), grant_id, grant)

    def take_back(self, reversal: stripe.Refund | stripe.Dispute) -> None:
        if not isinstance(reversal.payment_intent, str):
            return
        payment = self.payments.v1.payment_intents.retrieve(reversal.payment_intent)
        if amount := credits_for(payment, reversal.amount):
            self.grant_pack(payment, payment.id, payment.amount_received)  # its own event may still be under way
            budget = self.budget_of(payment)
            self.admin.put_credit_debit(self.account, budget, reversal.id, {"amount": amount, "grant": payment.id})
            if reversal.status == "failed":  # a refund can fail after it has succeeded
                self.grant_pack(payment, reversal.id, reversal.amount)

    def budget_of(self, payment: stripe.PaymentIntent) -> str:
        return self.admin.get_entity_plan(self.account, str(payment.customer))["assignment"]

    def on_period_closed(self, customer: str, period: PlanPeriod) -> None:
        """Takes the entity and the details of a verified credit.period_closed."""
        cents = round(period["overage_charge"] * 100) if period["overage"] else 0  # the plan needs an overage_price
        if not cents:
            return
        items = self.payments.v1.invoice_items
        # Stripe may forget an idempotency key after a day, and a webhook can be repeated later than that.
        for item in items.list({"customer": customer}).auto_paging_iter():
            if getattr(item.metadata, "period", None) == period["id"]:
                return
        items.create(
            {
                "customer": customer,
                "amount": cents,
                "currency": "usd",
                "description": f"{period['overage'] / CREDIT:,.2f} credits beyond your plan",
                "metadata": {"period": period["id"]},
            },
            {"idempotency_key": period["id"]},
        )


def credits_for(payment: stripe.PaymentIntent, cents: int) -> int:
    """Returns what a part of a payment has bought, which is 0 unless that is for a pack."""
    if "credits" not in payment.metadata or not payment.amount_received:
        return 0
    return int(payment.metadata["credits"]) * CREDIT * min(cents, payment.amount_received) // payment.amount_received
