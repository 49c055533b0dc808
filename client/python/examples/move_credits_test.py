"""Gives customers random histories in one cluster, moves their account to a second, and from there to a third.

TestAMovedAccountKeepsItsCredits of cmd/bursar/e2e/manual runs this, on three empty clusters.
"""

import contextlib
import os
import random
import subprocess
import sys
import time
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

import bursar

ACCOUNT = "shard-2"
TOKEN = os.environ["BURSAR_TOKEN"]
CLUSTERS = os.environ["CONTROL_PLANES"].split(",")
ADMINS = [bursar.Admin([url], TOKEN) for url in CLUSTERS]
METER = bursar.Client([os.environ["BURSAR_ENDPOINT"]], TOKEN)
FIRST_SEED, CUSTOMERS = int(os.environ.get("FIRST_SEED", "0")), int(os.environ.get("CUSTOMERS", "60"))
SETUP = f"""account create {ACCOUNT}
metric set credits --unit credit --decimals 2 --per-usd 100
entity-type set customer
policy set {ACCOUNT} free --allowance credits=5/month --price 0
policy set {ACCOUNT} pro --allowance credits=20/month --roll-over 10 --price 25 --overage-price 0.02
default set {ACCOUNT} no-plan --type customer --budget credits=0/never
default set {ACCOUNT} prepaid --subject end_user --budget credits=0/never
default admit {ACCOUNT} prepaid u-17
credit grant {ACCOUNT} end_user:u-17 100 --id trial --for 336h"""


def run(cluster: int, command: str) -> None:
    subprocess.run(["bursar", *command.split(), "--admin", CLUSTERS[cluster]], check=True)


def later(**duration: float) -> str:
    return (datetime.now(UTC) + timedelta(**duration)).isoformat(timespec="seconds")


@dataclass
class Customer:
    id: str
    rng: random.Random
    budget: str = ""
    terms: Any = field(default_factory=dict)
    packs: dict[str, Any] = field(default_factory=dict)
    debits: dict[str, Any] = field(default_factory=dict)

    def sign_up(self) -> None:
        ADMINS[0].put_entities(ACCOUNT, {"entities": [{"id": self.id, "type": "customer", "parent": ACCOUNT}]})
        self.budget = next(ADMINS[0].iter_balances(ACCOUNT, entity=self.id))["assignment"]
        if anchor := self.rng.choice([later(days=-9), later(seconds=2), later(seconds=2), None]):
            self.terms = {"plan": self.rng.choice(["free", "pro", "pro"]), "anchor": anchor}
            ADMINS[0].put_entity_plan(ACCOUNT, self.id, self.terms)

    def act(self) -> None:
        with contextlib.suppress(bursar.ConflictError, bursar.InvalidRequestError):
            self.rng.choice([self.spend, self.spend, self.buy, self.take_back, self.void, self.change_plan])()

    def spend(self) -> None:
        usage = {"credits": self.rng.randint(1, self.rng.choice([400, 4000]))}
        METER.ingest([{"id": self.name("call"), "account": ACCOUNT, "entities": [self.id], "usage": usage}])

    def buy(self) -> None:
        pack, name = {"amount": self.rng.randint(1, 2000), "price": 6}, self.name("pay")
        extras: list[Any] = [{}, {"expires_at": later(days=365)}, {"expires_at": later(seconds=2)}, {"priority": 5}]
        if not self.terms:
            extras.append({"renews": {"every": "month"}})
        self.packs[name] = pack | self.rng.choice(extras)
        ADMINS[0].put_credit_grant(ACCOUNT, self.budget, name, self.packs[name])

    def take_back(self) -> None:
        debit: Any = {"amount": self.rng.randint(1, 1500)}
        if self.packs and self.rng.random() < 0.7:
            debit["grant"] = self.rng.choice(list(self.packs))
        name = self.name("re")
        ADMINS[0].put_credit_debit(ACCOUNT, self.budget, name, debit)
        self.debits[name] = debit

    def void(self) -> None:
        if self.packs:
            end = self.rng.choice([ADMINS[0].void_credit_grant, ADMINS[0].end_credit_grant])
            end(ACCOUNT, self.budget, self.rng.choice(list(self.packs)))

    def change_plan(self) -> None:
        if not self.terms:
            return
        changes = [
            {"plan": self.rng.choice(["free", "pro", ""])},
            {"quantity": self.rng.randint(1, 3)},
            {"overage_limit": 3000},
            {"overage_limit": 3000},
            {"paused": not self.terms.get("paused")},
            {"price": 19.5},
            {"then": {"plan": "free", "at": later(days=40)}},
        ]
        wanted = self.terms | self.rng.choice(changes)
        ADMINS[0].put_entity_plan(ACCOUNT, self.id, wanted)
        self.terms = wanted

    def name(self, kind: str) -> str:
        return f"{kind}_{self.rng.getrandbits(48):x}"

    def state(self, cluster: int) -> dict[str, Any]:
        """Returns what the customer and its invoice would show."""
        [balance] = ADMINS[cluster].iter_balances(ACCOUNT, entity=self.id)
        plan: Any = ADMINS[cluster].get_entity_plan(ACCOUNT, self.id)
        state = {name: balance.get(name) or 0 for name in ("credit_remaining", "overdraft", "next_renewal")}
        if period := plan.get("period"):
            state |= {name: plan.get(name) for name in ("plan", "status", "then", "withheld", "price", "overage_limit")}
            state |= {name: period.get(name) for name in ("id", "end", "overage", "overage_charge")}
        return state

    def repeat_webhooks(self, cluster: int) -> None:
        """What has expired or renews cannot be repeated, but must not count again."""
        [balance] = ADMINS[cluster].iter_balances(ACCOUNT, entity=self.id)
        for name, pack in self.packs.items():
            with contextlib.suppress(bursar.InvalidRequestError):
                ADMINS[cluster].put_credit_grant(ACCOUNT, balance["assignment"], name, pack)
        for name, debit in self.debits.items():
            with contextlib.suppress(bursar.ConflictError):
                ADMINS[cluster].put_credit_debit(ACCOUNT, balance["assignment"], name, debit)


@pytest.fixture
def customers() -> list[Customer]:
    for command in SETUP.splitlines():
        run(0, command)
    customers = [Customer(f"c{seed}", random.Random(seed)) for seed in range(FIRST_SEED, FIRST_SEED + CUSTOMERS)]
    for customer in customers:
        customer.sign_up()
    for _ in range(2):
        for customer in customers:
            for _ in range(customer.rng.randint(0, 7)):
                customer.act()
        time.sleep(3)  # some periods end, and some packs expire
    return customers


def copy_credits(old: int, new: int) -> str:
    command = [sys.executable, "move_credits.py", ACCOUNT, CLUSTERS[old], CLUSTERS[new]]
    environment = os.environ | {"OLD_TOKEN": TOKEN, "NEW_TOKEN": TOKEN}
    done = subprocess.run(command, env=environment, stdout=subprocess.PIPE, text=True)
    print(done.stdout)
    assert done.returncode == bool(done.stdout)
    return done.stdout


def test_a_move_keeps_each_customers_credits(customers: list[Customer]) -> None:
    run(0, f"account freeze {ACCOUNT}")
    for old, new in (0, 1), (1, 2):
        run(old, f"account export {ACCOUNT} moved{old} --cluster")
        run(new, f"apply -f moved{old}/cluster.yaml")
        run(new, f"apply -f moved{old}/account.yaml")
        assert "Freeze" in copy_credits(old, new), "it has written to an account that is not frozen"
        run(new, f"account freeze {ACCOUNT}")
        printed = copy_credits(old, new)
        assert copy_credits(old, new) == printed
        differing = {line.partition(":")[0] for line in printed.splitlines()}
        assert differing <= {customer.id for customer in customers if customer.state(old).get("withheld")}
        for customer in customers:
            moved = customer.state(new)
            assert (moved != customer.state(old)) == (customer.id in differing), (customer, moved, customer.state(old))
            customer.repeat_webhooks(new)
            assert customer.state(new) == moved, customer
        [end_user] = ADMINS[new].iter_balances(ACCOUNT, subject="end_user:u-17")
        assert end_user["credit_remaining"] == 100_00

    run(2, f"credit grant {ACCOUNT} end_user:u-17 1 --id extra")
    assert "end_user:u-17: balance was 10000, and is 10100" in copy_credits(1, 2)
