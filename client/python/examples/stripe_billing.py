"""Keeps Bursar's plans and packs in step with Stripe, and invoices overage. See docs/sell-credits.md.

Each customer is an entity with the id that it has at Stripe, and is on the free plan from its sign-up on.
Events may come twice, late and in any order. If a method raises, respond with an error, so that they come again.
"""

from dataclasses import dataclass
from datetime import UTC, datetime
from typing import cast

import stripe

import bursar
from bursar.control import CreditGrant, EntityPlan, PlanChange, PlanPeriod

CREDIT = 100  # the API counts in hundredths
CURRENCY = "usd"  # the account's invoice currency, which must have cents
PACK_SECONDS = 365 * 24 * 3600


def moment(seconds: int) -> str:
    return datetime.fromtimestamp(seconds, UTC).isoformat()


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
        match cast(stripe.StripeObject, event.data.object):
            case (
                stripe.Subscription(customer=str(customer))
                | stripe.SubscriptionSchedule(customer=str(customer))
                | stripe.Invoice(customer=str(customer))
            ):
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
        wanted = self.plan_of(max(begun, key=lambda s: (s.ended_at is None, s.ended_at or s.created)))
        # Only you turn overage on, in Bursar. It stays on while the plan has a price for it.
        if limit := self.admin.get_entity_plan(self.account, customer).get("overage_limit"):
            wanted["overage_limit"] = limit if self.prices_overage(wanted["plan"]) else 0
            if "then" in wanted and not self.prices_overage(wanted["then"]["plan"]):
                wanted["then"]["overage_limit"] = 0
        return wanted

    def prices_overage(self, plan: str) -> bool:
        return "overage_price" in self.admin.get_policy(self.account, plan)["allowance"]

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
            self.admin.put_credit_debit(self.account, budget, reversal.id, {"amount": amount, "grant": payment.id})
            if reversal.status == "failed":  # a refund can fail after it has succeeded
                self.grant_pack(payment, reversal.id, reversal.amount)

    def budget_of(self, payment: stripe.PaymentIntent) -> str:
        return self.admin.get_entity_plan(self.account, str(payment.customer))["assignment"]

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


def credits_for(payment: stripe.PaymentIntent, cents: int) -> int:
    """Returns what a part of a payment has bought, which is 0 unless that is for a pack."""
    if "credits" not in payment.metadata or not payment.amount_received:
        return 0
    return int(payment.metadata["credits"]) * CREDIT * min(cents, payment.amount_received) // payment.amount_received
