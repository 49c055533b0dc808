"""Performs the steps of cmd/bursar/e2e/clients, which describes them: one JSON line in, one out.

The argument is sync or async.
"""

import asyncio
import json
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import bursar


class ProviderError(Exception):
    pass


def outcome_of(error):
    names = {ProviderError: "failed", bursar.UnavailableError: "unavailable", bursar.RecorderFullError: "full"}
    return names.get(type(error)) or getattr(error, "code", repr(error))


def open_client(kind, step):
    options = {name: step[name] for name in ("fail_open", "max_events") if name in step}
    timeout = step["timeout_ms"] / 1000
    return kind(step["endpoints"], step["token"], timeout=timeout, ingest_timeout=timeout, **options)


def checked(decision, result):
    result["remaining"] = decision.get("remaining")
    return "degraded" if decision.get("degraded") else decision["code"]


def ingested(response, step, result):
    if response["rejected"]:
        return response["rejected"][0]["code"]
    result["ids"].append(step["event"]["id"])


def report(reservation, step, result):
    if "report" in step:
        reservation.report(step["report"])
        result["ids"].append(reservation.event_id)


def finish(reservation, step):
    if step.get("fail"):
        raise ProviderError
    return "degraded" if reservation.decision.get("degraded") else "ok"


class Sync:
    def once(self, step, result):
        match step["do"]:
            case "open":
                self.client = open_client(bursar.Client, step)
            case "check":
                return checked(self.client.check(**step["request"]), result)
            case "call":
                with self.client.reserve(ttl=step["ttl_ms"] / 1000, **step["request"]) as reservation:
                    report(reservation, step, result)
                    for add in step.get("grow", []):
                        reservation.grow(add)
                    if step.get("extend"):
                        reservation.extend()
                    return finish(reservation, step)
            case "abandon":
                reservation = self.client.reserve(ttl=step["ttl_ms"] / 1000, charge_on_expiry=True, **step["request"])
                result["ids"].append(reservation.event_id)
            case "record":
                result["ids"].append(self.client.record(step["event"]))
            case "ingest":
                return ingested(self.client.ingest([step["event"]]), step, result)
            case "close":
                self.client.close(60)

    async def perform(self, step, result):
        def attempt(_):
            try:
                return self.once(step, result) or "ok"
            except Exception as error:
                return outcome_of(error)

        with ThreadPoolExecutor(step.get("workers", 1)) as pool:
            return list(pool.map(attempt, range(step.get("times", 1))))


class Async:
    async def once(self, step, result):
        match step["do"]:
            case "open":
                self.client = open_client(bursar.AsyncClient, step)
            case "check":
                return checked(await self.client.check(**step["request"]), result)
            case "call":
                async with self.client.reserve(ttl=step["ttl_ms"] / 1000, **step["request"]) as reservation:
                    report(reservation, step, result)
                    for add in step.get("grow", []):
                        await reservation.grow(add)
                    if step.get("extend"):
                        await reservation.extend()
                    return finish(reservation, step)
            case "abandon":
                pending = self.client.reserve(ttl=step["ttl_ms"] / 1000, charge_on_expiry=True, **step["request"])
                result["ids"].append((await pending).event_id)
            case "record":
                result["ids"].append(self.client.record(step["event"]))
            case "ingest":
                return ingested(await self.client.ingest([step["event"]]), step, result)
            case "close":
                await self.client.close(60)

    async def perform(self, step, result):
        workers = asyncio.Semaphore(step.get("workers", 1))

        async def attempt():
            async with workers:
                try:
                    return await self.once(step, result) or "ok"
                except Exception as error:
                    return outcome_of(error)

        return await asyncio.gather(*(attempt() for _ in range(step.get("times", 1))))


async def main(driver):
    while line := await asyncio.to_thread(sys.stdin.readline):
        result = {"ids": []}
        result["outcomes"] = Counter(await driver.perform(json.loads(line), result))
        print(json.dumps(result), flush=True)


if __name__ == "__main__":
    asyncio.run(main({"sync": Sync, "async": Async}[sys.argv[1]]()))
