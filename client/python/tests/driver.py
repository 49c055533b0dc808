"""Performs the steps of cmd/bursar/e2e/clients, which describes them: one JSON line in, one out.

The argument is sync or async.
"""

import asyncio
import json
import logging
import multiprocessing
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import bursar


class ProviderError(Exception):
    pass


class Log(logging.StreamHandler):
    """Keeps the lines for the next result. Those of an exit are read from standard error."""

    def __init__(self):
        super().__init__()
        self.lines = []

    def emit(self, record):
        self.lines.append(record.getMessage())
        super().emit(record)


def outcome_of(error, result):
    result["error"] = str(error)
    names = {
        ProviderError: "failed",
        asyncio.CancelledError: "cancelled",
        KeyboardInterrupt: "cancelled",
        bursar.UnavailableError: "unavailable",
        bursar.RecorderFullError: "full",
        bursar.UnsentError: "unsent",
    }
    return names.get(type(error)) or getattr(error, "code", repr(error))


class Setup:
    """What a client is opened with: the present token, and a hook that counts its calls."""

    def __init__(self):
        self.token = None
        self.decisions = []

    def open(self, kind, step):
        options = {name: step[name] for name in ("fail_open", "max_events") if name in step}
        options["timeout"] = step["timeout_ms"] / 1000
        options["ingest_timeout"] = step.get("ingest_timeout_ms", step["timeout_ms"]) / 1000
        self.token = step["token"]
        if step.get("renewable"):
            options["token_source"] = lambda: self.token
        else:
            options["token"] = self.token
        return kind(step["endpoints"], on_decision=self.decisions.append, **options)


SETUP = Setup()


def checked(decision, result):
    result["remaining"] = decision.get("remaining")
    return "degraded" if decision.get("degraded") else decision["code"]


def events_of(step):
    return step.get("events") or [step["event"]]


def ingested(response, step, result):
    if "events" in step:
        result["rejected"] = [rejection["index"] for rejection in response["rejected"]]
        result["ids"] += [event["id"] for i, event in enumerate(step["events"]) if i not in result["rejected"]]
        return "ok"
    if response["rejected"]:
        return response["rejected"][0]["code"]
    result["ids"].append(step["event"]["id"])


def report(reservation, step, result):
    if usage := step.get("report") or step.get("provider_usage"):
        reservation.report(usage)
        result["ids"].append(reservation.event_id)


def finish(reservation, step, result):
    if step.get("fail"):
        raise ProviderError
    if not any(step.get(name) for name in ("report", "provider_usage", "release")):
        result["ids"].append(reservation.event_id)
    return "degraded" if reservation.decision.get("degraded") else "ok"


def key_name(key):
    return key["name"] + (" revoked" if key["status"] == "revoked" else "")


def administer(admin, account, seen):
    admin.put_account(account, {"name": account})
    keys = [admin.create_key(account, {"name": f"k{i}", "entity": account}) for i in range(5)]
    admin.revoke_key(account, keys[-1]["id"])
    seen += map(key_name, admin.iter_keys(account, limit=2))
    try:
        admin.get_key(account, "a/b")
    except bursar.NotFoundError as error:
        seen.append(error.code)
    try:
        admin.put_account(account, {"timezone": "Nowhere"})
    except bursar.InvalidRequestError as error:
        seen.append(error.code)
    seen.append(b"".join(admin.download_ledger(account, accept="text/csv")).decode().split(",")[0])


async def administer_async(admin, account, seen):
    await admin.put_account(account, {"name": account})
    keys = [await admin.create_key(account, {"name": f"k{i}", "entity": account}) for i in range(5)]
    await admin.revoke_key(account, keys[-1]["id"])
    seen += [key_name(key) async for key in admin.iter_keys(account, limit=2)]
    try:
        await admin.get_key(account, "a/b")
    except bursar.NotFoundError as error:
        seen.append(error.code)
    try:
        await admin.put_account(account, {"timezone": "Nowhere"})
    except bursar.InvalidRequestError as error:
        seen.append(error.code)
    csv = [chunk async for chunk in admin.download_ledger(account, accept="text/csv")]
    seen.append(b"".join(csv).decode().split(",")[0])


def in_worker(step):
    result = {"ids": []}
    return DRIVER.without_loop(step, result), result["ids"]


def in_pool(step, result):
    """The workers inherit the client, and are terminated at the end of the block."""
    with multiprocessing.get_context("fork").Pool(step["workers"]) as pool:
        done = pool.map(in_worker, [step] * step["times"])
    result["ids"] += [event_id for _, ids in done for event_id in ids]
    return [outcome for outcome, _ in done]


class Sync:
    client = None

    def once(self, step, result):
        match step["do"]:
            case "open":
                self.client = SETUP.open(bursar.Client, step)
            case "token":
                SETUP.token = step["token"]
            case "check":
                return checked(self.client.check(**step["request"]), result)
            case "call":
                with self.client.reserve(ttl=step["ttl_ms"] / 1000, **step["request"]) as reservation:
                    report(reservation, step, result)
                    if "sleep_ms" in step:
                        time.sleep(step["sleep_ms"] / 1000)
                    for add in step.get("grow", []):
                        reservation.grow(add)
                    if step.get("extend"):
                        reservation.extend()
                    if step.get("release"):
                        reservation.release()
                    if step.get("cancel"):
                        raise KeyboardInterrupt
                    return finish(reservation, step, result)
            case "hold":
                report(self.client.reserve(ttl=step["ttl_ms"] / 1000, **step["request"]), step, result)
            case "admin":
                with bursar.Admin(step["endpoints"], step["token"]) as admin:
                    administer(admin, step["request"]["account"], result["ids"])
            case "abandon":
                reservation = self.client.reserve(ttl=step["ttl_ms"] / 1000, charge_on_expiry=True, **step["request"])
                result["ids"].append(reservation.event_id)
            case "record":
                result["ids"].append(self.client.record(step["event"]))
            case "ingest":
                return ingested(self.client.ingest(events_of(step)), step, result)
            case "close":
                self.client.close(step.get("timeout_ms", 60_000) / 1000)

    def attempt(self, step, result):
        try:
            outcome = self.once(step, result) or "ok"
            if step.get("in") == "invocation":
                self.client.flush(60)
            return outcome
        except (Exception, KeyboardInterrupt) as error:
            return outcome_of(error, result)

    without_loop = attempt

    async def perform(self, step, result):
        with ThreadPoolExecutor(step.get("workers", 1)) as pool:
            return list(pool.map(lambda _: self.attempt(step, result), range(step.get("times", 1))))


class Async:
    client = None

    async def once(self, step, result):
        match step["do"]:
            case "open":
                self.client = SETUP.open(bursar.AsyncClient, step)
            case "token":
                SETUP.token = step["token"]
            case "check":
                return checked(await self.client.check(**step["request"]), result)
            case "call":
                async with self.client.reserve(ttl=step["ttl_ms"] / 1000, **step["request"]) as reservation:
                    report(reservation, step, result)
                    if "sleep_ms" in step:
                        await asyncio.sleep(step["sleep_ms"] / 1000)
                    for add in step.get("grow", []):
                        await reservation.grow(add)
                    if step.get("extend"):
                        await reservation.extend()
                    if step.get("release"):
                        await reservation.release()
                    if step.get("cancel"):
                        asyncio.current_task().cancel()
                        await asyncio.sleep(60)
                    return finish(reservation, step, result)
            case "hold":
                report(await self.client.reserve(ttl=step["ttl_ms"] / 1000, **step["request"]), step, result)
            case "admin":
                async with bursar.AsyncAdmin(step["endpoints"], step["token"]) as admin:
                    await administer_async(admin, step["request"]["account"], result["ids"])
            case "abandon":
                pending = self.client.reserve(ttl=step["ttl_ms"] / 1000, charge_on_expiry=True, **step["request"])
                result["ids"].append((await pending).event_id)
            case "record":
                result["ids"].append(self.client.record(step["event"]))
            case "ingest":
                return ingested(await self.client.ingest(events_of(step)), step, result)
            case "close":
                await self.client.close(step.get("timeout_ms", 60_000) / 1000)

    async def attempt(self, step, result):
        try:
            outcome = await self.once(step, result) or "ok"
            if step.get("in") == "invocation":
                await self.client.flush(60)
            return outcome
        except (Exception, asyncio.CancelledError) as error:
            return outcome_of(error, result)

    def without_loop(self, step, result):
        return asyncio.run(self.attempt(step, result))

    async def perform(self, step, result):
        workers = asyncio.Semaphore(step.get("workers", 1))
        if "stall_ms" in step:
            asyncio.get_running_loop().call_later(0.1, time.sleep, step["stall_ms"] / 1000)

        async def attempt():
            async with workers:
                if step.get("in") == "invocation":
                    return await asyncio.to_thread(self.without_loop, step, result)
                return await self.attempt(step, result)

        return await asyncio.gather(*(attempt() for _ in range(step.get("times", 1))))


async def main():
    log = Log()
    logging.getLogger("bursar").addHandler(log)
    while line := await asyncio.to_thread(sys.stdin.readline):
        step, result = json.loads(line), {"ids": []}
        pooled = step.get("in") == "pool"
        outcomes = await (asyncio.to_thread(in_pool, step, result) if pooled else DRIVER.perform(step, result))
        lines, log.lines = log.lines, []
        result["log"] = "\n".join(lines)
        result["decisions"] = len(SETUP.decisions)
        SETUP.decisions.clear()
        result["queued"] = DRIVER.client.stats().queued_commits if DRIVER.client else 0
        print(json.dumps({**result, "outcomes": Counter(outcomes)}), flush=True)


if __name__ == "__main__":
    DRIVER = {"sync": Sync, "async": Async}[sys.argv[1]]()
    asyncio.run(main())
