"""Measures the jobs of the benchmark in cmd/bursar/e2e/clients: one JSON line in, one out.

The argument is sync or async.
"""

import asyncio
import http.client
import importlib.util
import json
import re
import sys
import threading
import time
from contextlib import AsyncExitStack, ExitStack, closing
from urllib.parse import urlsplit

import bursar

MIN_WARM_UP = 50


class Measurement:
    def __init__(self, times):
        self.turns = iter(range(times))
        self.seconds = []
        self.errors = []

    def start(self):
        self.began, self.cpu_began = time.perf_counter(), time.process_time()

    def result(self):
        seconds, cpu_seconds = time.perf_counter() - self.began, time.process_time() - self.cpu_began
        self.seconds.sort()
        return {
            "seconds": seconds,
            "cpu_seconds": cpu_seconds,
            "p50_ms": self.seconds[len(self.seconds) // 2] * 1000,
            "p99_ms": self.seconds[len(self.seconds) * 99 // 100] * 1000,
            "errors": len(self.errors),
            "error": repr(self.errors[-1]) if self.errors else "",
        }


def require_allowed(decision):
    if not decision.get("allowed") or decision.get("degraded"):
        raise RuntimeError(decision)


def require_accepted(response):
    if response["rejected"]:
        raise RuntimeError(response)


def event_of(job):
    return {**job["request"], "id": bursar.new_event_id()}


def sync_operations(job, stack):
    """Returns an operation for each worker."""
    request, workers = job["request"], job["workers"]
    client = stack.enter_context(bursar.Client(job["endpoints"], job["token"]))
    headers = {"Authorization": "Bearer " + job["token"], "Content-Type": "application/json"}

    def call():
        with client.reserve(**request) as reservation:
            reservation.report(request["usage"])

    def bare():
        connection = stack.enter_context(closing(http.client.HTTPConnection(urlsplit(job["endpoints"][0]).netloc)))

        def post():
            connection.request("POST", "/v1/check", json.dumps(request).encode(), headers)
            require_allowed(json.loads(connection.getresponse().read()))

        post()  # a node closes a connection that begins with silence
        return post

    match job["do"]:
        case "check":
            return [lambda: require_allowed(client.check(**request))] * workers
        case "call":
            return [call] * workers
        case "ingest":
            return [lambda: require_accepted(client.ingest([event_of(job)]))] * workers
        case "bare":
            return [bare() for _ in range(workers)]
        case "redis":
            import redis

            counter = stack.enter_context(redis.from_url("redis://" + job["redis"], max_connections=workers))
            return [lambda: counter.incrby("bench", 1)] * workers


def run_threads(operations, times):
    measurement = Measurement(times)
    ready = threading.Barrier(len(operations), measurement.start)

    def work(operation):
        ready.wait()
        for _ in measurement.turns:
            began = time.perf_counter()
            try:
                operation()
            except Exception as error:
                measurement.errors.append(error)
            measurement.seconds.append(time.perf_counter() - began)

    threads = [threading.Thread(target=work, args=[operation]) for operation in operations]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return measurement.result()


def measure_sync(job):
    with ExitStack() as stack:
        operations = sync_operations(job, stack)
        run_threads(operations, max(job["workers"], MIN_WARM_UP))
        return run_threads(operations, job["times"])


async def async_operations(job, stack):
    request, workers = job["request"], job["workers"]
    client = await stack.enter_async_context(bursar.AsyncClient(job["endpoints"], job["token"]))
    url = urlsplit(job["endpoints"][0])
    head = f"POST /v1/check HTTP/1.1\r\nHost: {url.netloc}\r\nAuthorization: Bearer {job['token']}\r\n"

    async def check():
        require_allowed(await client.check(**request))

    async def call():
        async with client.reserve(**request) as reservation:
            reservation.report(request["usage"])

    async def ingest():
        require_accepted(await client.ingest([event_of(job)]))

    async def bare():
        reader, writer = await asyncio.open_connection(url.hostname, url.port)
        stack.callback(writer.close)

        async def post():
            body = json.dumps(request)
            writer.write(f"{head}Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
            await writer.drain()
            length = re.search(rb"(?i)content-length: *(\d+)", await reader.readuntil(b"\r\n\r\n"))[1]
            require_allowed(json.loads(await reader.readexactly(int(length))))

        await post()
        return post

    match job["do"]:
        case "bare":
            return [await bare() for _ in range(workers)]
        case "redis":
            import redis.asyncio

            counter = redis.asyncio.from_url("redis://" + job["redis"], max_connections=workers)
            stack.push_async_callback(counter.aclose)
            return [lambda: counter.incrby("bench", 1)] * workers
        case name:
            return [{"check": check, "call": call, "ingest": ingest}[name]] * workers


async def run_tasks(operations, times):
    measurement = Measurement(times)

    async def work(operation):
        for _ in measurement.turns:
            began = time.perf_counter()
            try:
                await operation()
            except Exception as error:
                measurement.errors.append(error)
            measurement.seconds.append(time.perf_counter() - began)

    measurement.start()
    await asyncio.gather(*map(work, operations))
    return measurement.result()


async def measure_async(job):
    async with AsyncExitStack() as stack:
        operations = await async_operations(job, stack)
        await run_tasks(operations, max(job["workers"], MIN_WARM_UP))
        return await run_tasks(operations, job["times"])


def measure(job, kind):
    if job["do"] == "redis" and not importlib.util.find_spec("redis"):
        return {"missing": "redis"}
    return measure_sync(job) if kind == "sync" else asyncio.run(measure_async(job))


if __name__ == "__main__":
    for line in sys.stdin:
        print(json.dumps(measure(json.loads(line), sys.argv[1])), flush=True)
