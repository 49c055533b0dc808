"""Copies an account's plans and credits to another cluster. See docs/reference/cases/cluster.md#move-an-account.

    OLD_TOKEN=bt_… NEW_TOKEN=bt_… python3 move_credits.py ACCOUNT OLD_URL NEW_URL

It only reads the old cluster, and is safe to repeat. It prints each customer that differs, and then exits with 1.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

import bursar
from bursar.control import Balance, CreditGrant, EntityPlan

PLAN_TERMS = ("plan", "quantity", "anchor", "price", "overage_limit", "paused", "then")
GRANT_TERMS = ("amount", "priority", "expires_at", "renews", "price", "reason")
ALLOWANCE_PRIORITY, LAST_PRIORITY = 10, 100
REASON = "Moved from another cluster"


def pick(fields: Mapping[str, Any], *names: str) -> Any:
    return {name: fields[name] for name in names if name in fields}


def can_be_made_again(grant: CreditGrant) -> bool:
    """A plan makes its own grants, and no cluster accepts one that has expired."""
    ends = grant.get("expires_at") or grant.get("ends_at")
    has_expired = ends is not None and datetime.fromisoformat(ends) <= datetime.now(UTC)
    is_of_plan = grant.get("of_plan") or grant["id"].startswith("overage~")
    return not has_expired and not is_of_plan


@dataclass
class Budget:
    """A budget with credits, in one of the clusters."""

    admin: bursar.Admin
    account: str
    balance: Balance

    @property
    def id(self) -> str:
        return self.balance["assignment"]

    def plan(self) -> EntityPlan:
        plan = self.admin.get_entity_plan(self.account, self.balance["entity"])
        return plan if plan.get("assignment") == self.id else {"plan": ""}

    def grants(self) -> list[CreditGrant]:
        """Returns them oldest first."""
        return list(self.admin.iter_credit_grants(self.account, self.id))[::-1]

    def find_in(self, admin: bursar.Admin) -> Budget:
        entity, subject = self.balance["entity"], self.balance.get("subject")
        names = ("capability", "subject", "scope", "models", "resets_at")
        for balance in admin.iter_balances(self.account, entity=entity, subject=subject):
            if pick(balance, *names) == pick(self.balance, *names):
                return Budget(admin, self.account, balance)
        raise LookupError("the new cluster has no such budget")

    def figures(self) -> dict[str, Any]:
        """Returns what must be the same in both clusters."""
        balance, plan = self.find_in(self.admin).balance, self.plan()
        figures = {"balance": balance.get("credit_remaining", 0) - balance.get("overdraft", 0)}
        figures |= pick(balance, "next_renewal", "next_expiry")
        if plan.get("status") != "ended":
            figures |= pick(plan, *PLAN_TERMS, "status", "withheld") | pick(plan.get("period", {}), "end", "overage")
        return figures


def copy_plan(old: Budget, new: Budget) -> None:
    plan = old.plan()
    period, customer = plan.get("period"), old.balance["entity"]
    if period:
        # After a downgrade or a cancellation, the period's allowance is still that of the earlier plan.
        per_seat = new.admin.get_policy(new.account, period["plan"])["allowance"]
        if per_seat is None:
            raise ValueError(f"the policy {period['plan']} has no allowance")
        allowance = per_seat["amount"] * period["quantity"]
        left = plan.get("withheld", 0) + sum(grant["remaining"] for grant in old.grants() if grant.get("of_plan"))
        first: EntityPlan = pick(plan, "anchor", "overage_limit") | pick(period, "plan", "quantity", "price")
        first["used"] = max(0, allowance - left) + period["overage"]
        if "period" not in new.plan():  # a second run would end a pause
            new.admin.put_entity_plan(new.account, customer, first)
        if left > allowance and not plan.get("paused"):  # a pause withholds no grant but the plan's own
            rolled_over: CreditGrant = {"amount": left - allowance, "expires_at": period["end"], "reason": REASON}
            rolled_over["priority"] = ALLOWANCE_PRIORITY
            new.admin.put_credit_grant(new.account, new.id, f"{old.id}-roll-over", rolled_over)
    if period or "then" in plan:
        new.admin.put_entity_plan(new.account, customer, pick(plan, *PLAN_TERMS))


def copy_grants(old: Budget, new: Budget) -> None:
    """Keeps the ids and terms of grants and debits, so that a payment's repeated webhook changes nothing."""
    admin, account = new.admin, new.account
    debits = list(old.admin.iter_credit_debits(account, old.id))
    # This grant pays for each debit that no copied grant covers. It also makes the budget one with credits.
    cover, debited = f"{old.id}-debits", sum(debit["amount"] for debit in debits)
    admin.put_credit_grant(account, new.id, cover, {"amount": max(debited, 1), "priority": LAST_PRIORITY, "price": 0})
    for grant in filter(can_be_made_again, old.grants()):
        admin.put_credit_grant(account, new.id, grant["id"], pick(grant, *GRANT_TERMS))
        for debit in [debit for debit in debits if debit.get("grant") == grant["id"] and "renews" not in grant]:
            admin.put_credit_debit(account, new.id, debit["id"], pick(debit, "amount", "grant", "reason"))
            debits.remove(debit)
        match_grant(new, grant, f"{old.id}-{grant['id']}")
    for debit in debits:
        admin.put_credit_debit(account, new.id, debit["id"], pick(debit, "amount", "reason"))
    admin.void_credit_grant(account, new.id, cover)


def match_grant(new: Budget, original: CreditGrant, debit: str) -> None:
    """Leaves a copied grant with as many credits and renewals as its original."""
    admin, account, grant = new.admin, new.account, original["id"]
    if original["status"] == "voided":
        admin.void_credit_grant(account, new.id, grant)
    elif "ends_at" in original:
        admin.end_credit_grant(account, new.id, grant)
    spent = admin.get_credit_grant(account, new.id, grant)["remaining"] - original["remaining"]
    if spent > 0:
        admin.put_credit_debit(account, new.id, debit, {"amount": spent, "grant": grant, "reason": REASON})


def copy(old: Budget, new: Budget) -> None:
    overage = pick(old.plan().get("period", {}), "overage").get("overage", 0)
    # A new grant would pay overage off. Without overage the plan comes first, so that its usage takes from no grant.
    for step in (copy_grants, copy_plan) if overage else (copy_plan, copy_grants):
        step(old, new)
    debt = old.balance.get("overdraft", 0) - overage
    if debt > 0:
        new.admin.put_credit_debit(new.account, new.id, f"{old.id}-overdraft", {"amount": debt, "reason": REASON})


def move(account: str, old_cluster: bursar.Admin, new_cluster: bursar.Admin) -> Iterator[str]:
    """Yields a line for each customer that you must put right by hand."""
    if not all(admin.get_account(account).get("frozen") for admin in (old_cluster, new_cluster)):
        yield f"Freeze {account} in both clusters first, so that no call changes a balance."
        return
    for balance in old_cluster.iter_balances(account):
        if "credit_remaining" not in balance:
            continue
        old, customer = Budget(old_cluster, account, balance), balance.get("subject") or balance["entity"]
        try:
            if "subject" in balance and "default" in balance:  # an end user has no budget before their first call
                new_cluster.put_subject_value(account, balance["default"], value=balance["subject"].partition(":")[2])
            new = old.find_in(new_cluster)
            copy(old, new)
        except (LookupError, bursar.ProblemError) as error:
            yield f"{customer}: {error}"
            continue
        was, now = old.figures(), new.figures()
        for name in sorted(was.keys() | now.keys()):
            if was.get(name) != now.get(name):
                yield f"{customer}: {name} was {was.get(name)}, and is {now.get(name)}"


if __name__ == "__main__":
    if len(sys.argv) != 4 or not {"OLD_TOKEN", "NEW_TOKEN"} <= os.environ.keys():
        sys.exit(__doc__)
    source = bursar.Admin([sys.argv[2]], os.environ["OLD_TOKEN"])
    target = bursar.Admin([sys.argv[3]], os.environ["NEW_TOKEN"])
    status = 0
    for difference in move(sys.argv[1], source, target):
        print(difference)
        status = 1
    sys.exit(status)
