// What the scenarios in cmd/bursar/e2e/clients cannot stage with a real cluster.
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { performance } from "node:perf_hooks";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { URL } from "node:url";
import { inspect } from "node:util";

import { BursarError, parseJSON, stringifyJSON, UnavailableError, UnsentError } from "@bursar-dev/client";

import { call, hang, lost, problem, setUp } from "./fake.js";

test("a reservation whose response is lost is voided, and retried under another id", async () => {
  const { client, seen, events } = setUp((_, seen) => (seen.length === 1 ? lost() : undefined));
  await client.withReservation(call, (r) => r.report({ tokens: 7 }), { chargeOnExpiry: true });
  await client.close();
  const [first, second] = seen.filter((r) => r.verb === "check").map((r) => r.body.on_expiry.event_id);
  const charged = Object.fromEntries(events().map((event) => [event.id, event.usage]));
  assert.deepEqual(charged, { [first]: { requests: 0 }, [second]: { tokens: 7 } });
});

const laterRequests = {
  settle: (reservation) => reservation.settle({ tokens: 7 }),
  release: (reservation) => reservation.close(),
  extend: (reservation) => reservation.extend(),
  grow: (reservation) => reservation.grow({ tokens: 1 }),
};
const portOf = (request) => new URL(request.url).port;

for (const [name, send] of Object.entries(laterRequests)) {
  test(`${name} goes to the node that reserved`, async () => {
    const { client, seen } = setUp();
    const reservations = await Promise.all(Array.from({ length: 40 }, () => client.reserve(call)));
    for (const reservation of reservations) await send(reservation);
    const ports = seen.map(portOf);
    assert.deepEqual(ports.slice(40), ports.slice(0, 40));
    assert.equal(new Set(ports).size, 2);
    await client.close();
  });

  test(`${name} passes over a failing home`, async () => {
    for (const fail of [lost, () => problem(503, "unavailable"), () => problem(429, "overloaded")]) {
      const { client, seen } = setUp((r, [check]) => (r !== check && portOf(r) === portOf(check) ? fail() : undefined));
      await send(await client.reserve(call));
      assert.deepEqual(seen.map((r) => portOf(r) === portOf(seen[0])), [true, true, false]);
      await client.close();
    }
  });
}

test("only one lost reservation is retried", async () => {
  const { client, seen } = setUp(lost);
  await assert.rejects(client.reserve(call), { name: "UnavailableError", outcomeUnknown: true });
  assert.equal(seen.filter((r) => r.verb === "check").length, 2);
  await client.close();
});

test("a check whose response is lost is released before the retry", async () => {
  const { client, seen } = setUp((_, seen) => (seen.length === 1 ? lost() : undefined));
  await client.withReservation(call, (r) => r.report({ tokens: 7 }));
  const [first, release, second] = seen;
  assert.ok(release.url.endsWith(`/v1/reservations/${first.checkID}/release`), release.url);
  assert.ok(second.checkID && second.checkID !== first.checkID);
});

test("lost checks are released when a node responds again", async () => {
  let down = true;
  const logged = [];
  const { client, seen } = setUp(() => (down ? lost() : undefined), { log: (line) => logged.push(line) });
  await assert.rejects(client.reserve(call), UnavailableError);
  await client.flush();
  const checks = seen.splice(0).flatMap((r) => r.checkID ?? []);
  down = false;
  await client.close();
  assert.deepEqual([seen.map((r) => r.url.split("/").at(-2)), logged], [checks, []]);
});

test("a node that knows no ids of checks is logged", async () => {
  const logged = [];
  const older = (r) => (r.url.includes("chk_") ? problem(404, "reservation_unknown") : undefined);
  const { client, seen } = setUp((r, seen) => (seen.length === 1 ? lost() : older(r)), { log: (line) => logged.push(line) });
  await client.withReservation(call, (r) => r.report({ tokens: 7 }));
  assert.deepEqual(seen.map((r) => r.verb), ["check", "release", "check", "ingest"]);
  assert.match(logged.join(), /may stay reserved/);
});

test("a stalled event loop loses no response", async () => {
  const stall = async ({ signal }) => {
    for (const until = performance.now() + 800; performance.now() < until; );
    for (let turn = 0; turn < 5; turn++) await setImmediate();
    signal.throwIfAborted();
    return Response.json({ allowed: true });
  };
  const { client, seen } = setUp(stall, { timeoutMs: 700 });
  await client.check(call);
  assert.equal(seen.length, 1);
});

test("close ends open reservations, and later usage is charged too", async () => {
  const { client, seen, events } = setUp();
  const [streaming, waiting, detached] = await Promise.all([1, 2, 3].map(() => client.reserve(call)));
  await client.reserve(call, { chargeOnExpiry: true });
  streaming.report({ input_tokens: 8, output_tokens: 1 });
  detached.detach();
  await client.close();
  assert.deepEqual(seen.slice(4).map((r) => r.verb).sort(), ["ingest", "release"]);
  await streaming.settle({ input_tokens: 8, output_tokens: 5 });
  await waiting.settle({ tokens: 3 });
  const charged = [{ input_tokens: 8, output_tokens: 1 }, { requests: 0, output_tokens: 4 }, { requests: 0, tokens: 3 }];
  assert.deepEqual(events().map((event) => event.usage), charged);
  assert.equal(new Set(events().map((event) => event.id)).size, 3);
});

test("close keeps a reservation whose id may be with another process", async () => {
  const logged = [];
  const { client, seen } = setUp(undefined, { log: (line) => logged.push(line) });
  assert.ok(JSON.parse(JSON.stringify(await client.reserve(call))).id);
  await client.withReservation(call, async (inBlock) => {
    assert.ok(inBlock.id);
    await client.close();
    assert.deepEqual(seen.slice(2).map((r) => r.verb), ["release"]);
  });
  assert.equal(logged.filter((line) => line.includes("its id was read")).length, 1);
});

test("an unknown entity is logged once", async () => {
  const logged = [];
  const names = ["ada", "ada", "bo"];
  const warned = () => Response.json({ allowed: true, warnings: [{ code: "entity_unknown", entity: names.shift() }] });
  const { client } = setUp(warned, { log: (line) => logged.push(line) });
  while (names.length) await client.check(call);
  assert.equal(logged.length, 1);
  assert.match(logged[0], /no existing entity \("ada"\)/);
});

test("a foreign entity is logged once", async () => {
  const logged = [];
  const warned = () => Response.json({ allowed: true, warnings: [{ code: "entity_foreign", entity: "ada" }] });
  const { client } = setUp(warned, { log: (line) => logged.push(line) });
  await client.check(call);
  await client.check(call);
  assert.equal(logged.length, 1);
  assert.match(logged[0], /outside the customer that pays \("ada"\)/);
});

test("an unpriced model is logged once", async () => {
  const logged = [];
  const warned = () => Response.json({ allowed: true, warnings: [{ code: "model_unpriced", entity: "acme" }] });
  const { client } = setUp(warned, { log: (line) => logged.push(line.split(" ")[1]) });
  for (const model of ["gpt4o", "gpt4o", "other"]) await client.check({ ...call, model });
  assert.deepEqual(logged, ['"gpt4o"', '"other"']);
});

test("a report in Bursar's names is complete, unless it may be Anthropic's", async () => {
  const { client, events } = setUp();
  for (const usage of [{ input_tokens: 8, output_tokens: 2 }, { requests: 1, input_tokens: 8 }]) {
    await client.withReservation({ key: "k", usage: { points: 5 } }, (r) => r.settle(usage));
  }
  assert.deepEqual(events().map((event) => event.usage.points), [5, undefined]);
});

test("a capability may have a provider's name", async () => {
  const { client, events } = setUp();
  await client.withReservation({ key: "k", usage: { prompt_tokens: 9 } }, (r) => r.report({ prompt_tokens: 5 }));
  assert.deepEqual(events()[0].usage, { prompt_tokens: 5 });
});

test("a release that is not confirmed goes to the recorder", async () => {
  for (const fault of [lost, () => problem(503, "unavailable")]) {
    for (const chargeOnExpiry of [false, true]) {
      const { client, events } = setUp((r) => (r.verb === "release" ? fault() : undefined));
      const id = await client.withReservation(call, (r) => r.release().then(() => r.eventID), { chargeOnExpiry });
      await client.close();
      assert.deepEqual(events(), [{ key: call.key, id, usage: { requests: 0 }, reservation: "rsv_1" }]);
    }
  }
});

test("a reservation may last 48 hours", async () => {
  const { client, seen } = setUp();
  await client.reserve(call, { ttlMs: 172_799_999.9 });
  assert.equal(seen[0].body.reserve_ttl_ms, 172_800_000);
  await assert.rejects(client.reserve(call, { ttlMs: 172_800_001 }), RangeError);
});

test("the settlement of a failed call finds room in a full recorder", async () => {
  let down = true;
  const { client, events } = setUp((r) => (down && r.verb === "ingest" ? problem(503, "unavailable") : undefined), { maxEvents: 1 });
  client.record(call);
  const broken = (r) => (r.report({ tokens: 7 }), Promise.reject(new Error("broken")));
  await assert.rejects(client.withReservation(call, broken), /broken/);
  await assert.rejects(client.withReservation(call, (r) => r.report({ tokens: 8 })), { name: "RecorderFullError" });
  down = false;
  await client.close();
  assert.deepEqual(events().at(-1).usage, { tokens: 7 });
});

test("a batch that is too large for a proxy is halved", async () => {
  const { client, seen } = setUp((r) => (r.body.events.length > 1 ? new Response("<html>", { status: 413 }) : undefined));
  const ids = [1, 2, 3].map(() => client.record(call));
  await client.close();
  assert.deepEqual(seen.filter((r) => r.body.events.length === 1).map((r) => r.body.events[0].id), ids);
});

test("the event follows the model that the reservation grew as", async () => {
  const { client, events } = setUp();
  await client.withReservation({ ...call, model: "a", region: "us" }, async (r) => {
    await r.grow({}, { pricedAs: { model: "b" } });
    r.report({ tokens: 1 }, { model: undefined });
  });
  assert.deepEqual([events()[0].model, events()[0].region], ["b", undefined]);
});

test("a node that hangs is left for another", async () => {
  const { client, seen } = setUp((r, seen) => (seen.length === 1 ? hang(r) : undefined), { ingestTimeoutMs: 100 });
  client.record(call);
  await client.close();
  assert.deepEqual(seen[1].body, seen[0].body);
});

test("an overloaded node gets no calls for as long as it asks", async () => {
  const { client, seen } = setUp((_, seen) => (seen.length === 1 ? problem(429, "overloaded", { "Retry-After": "30" }) : undefined));
  for (let i = 0; i < 20; i++) await client.check(call);
  assert.equal(seen.filter((r) => r.url === seen[0].url).length, 1);
});

test("retries add at most a fifth to a cluster that is down", async () => {
  const { client, seen } = setUp(() => problem(503, "unavailable"));
  for (let i = 0; i < 200; i++) await assert.rejects(client.check(call), UnavailableError);
  assert.ok(seen.length <= 200 + 40 + 20, `${seen.length} requests`);
});

test("a response that is no decision allows nothing", async () => {
  const another = { headers: { "Bursar-Request": "another" } };
  for (const respond of [() => new Response("<html>"), () => Response.json(null), () => Response.json({ allowed: true }, another)]) {
    await assert.rejects(setUp(respond).client.check(call), UnavailableError);
  }
});

test("an invalid event does not take its batch along", async () => {
  const rejected = [];
  const invalid = (r) => (r.body.events.some((event) => event.bad) ? problem(400, "invalid_request") : undefined);
  const { client, seen } = setUp(invalid, { onRejected: (event) => Promise.reject(new Error(rejected.push(event.id))) });
  for (const id of "abcde") client.record({ ...call, id, bad: id === "d" });
  await client.close();
  assert.deepEqual(rejected, ["d"]);
  assert.deepEqual(seen.filter((r) => !invalid(r)).flatMap((r) => r.body.events.map((event) => event.id)), [..."abce"]);
});

test("close returns what it could not send, and shows no secret", async () => {
  const { client } = setUp(() => problem(401, "unauthorized"));
  const id = client.record(call);
  const error = await client.close(100).catch((error) => error);
  assert.ok(error instanceof UnsentError);
  assert.deepEqual(error.events.map((event) => event.id), [id]);
  assert.doesNotMatch(inspect([error, client], { depth: null }), /_secret/);
  assert.throws(() => client.record(call), UnsentError);
});

test("bad options are named", () => {
  for (const [name, value] of [["endpoints", []], ["endpoints", "localhost:7070"], ["endpoints", "http://u:p@h"], ["token", undefined], ["token", "a\n"], ["maxEvents", 0], ["fetch", {}]]) {
    assert.throws(() => setUp(undefined, { [name]: value }), new RegExp(`Error: ${name}`));
  }
});

test("an HTTP client of another kind does not fail open", async () => {
  const { client } = setUp(() => ({ status: 200, data: { allowed: false } }), { failOpen: true });
  await assert.rejects(client.check(call), /TypeError: fetch: /);
});

test("failing open is logged when it begins, with its cause, and when it ends", async () => {
  let down = true;
  const logged = [];
  const causes = [];
  const cause = Object.assign(new Error("self-signed certificate"), { code: "DEPTH_ZERO_SELF_SIGNED_CERT" });
  const fault = () => (down ? Promise.reject(new TypeError("fetch failed", { cause })) : undefined);
  const { client } = setUp(fault, { failOpen: true, log: (line) => logged.push(line), onDecision: ({ error }) => causes.push(error) });
  for (const calls of [20, 3]) {
    down = true;
    for (let i = 0; i < calls; i++) assert.ok((await client.check(call)).degraded);
    down = false;
    await client.check(call);
    await client.check(call);
    const [began, ...rest] = logged.splice(0);
    assert.match(began, /^Bursar is unavailable, so calls are allowed without a check: .*self-signed certificate/);
    assert.deepEqual(rest, [`Bursar is available again, so calls are checked. Calls allowed without a check: ${calls}`]);
    assert.deepEqual(causes.splice(0).map((error) => error instanceof UnavailableError), [...Array(calls).fill(true), false, false]);
  }
});

test("JSON keeps every integer and every string", () => {
  assert.throws(() => stringifyJSON({ usd: 2 ** 53 }), RangeError);
  assert.throws(() => stringifyJSON({ usd: NaN }), RangeError);
  let seed = 1;
  const next = (n) => (seed = (seed * 48271) % 2147483647) % n;
  const pieces = ['"', "\\", "9007199254740993", ":", "-", "\n", "é"];
  const text = () => Array.from({ length: next(6) }, () => pieces[next(pieces.length)]).join("");
  const numbers = [0, -1, 0.12345678901234568, 1e-7, Number.MAX_SAFE_INTEGER, 2n ** 53n, 10n ** 18n - 1n, -(2n ** 63n)];
  for (let i = 0; i < 2000; i++) {
    const value = { [text()]: [text(), numbers[next(numbers.length)], text()] };
    assert.deepEqual(parseJSON(stringifyJSON(value)), value);
  }
});

test("a settled reservation says what it has cost", async () => {
  const { client, seen } = setUp(({ verb, body }) => (verb === "quote" ? Response.json({ usd: 42, priced: body.model === "m" }) : undefined));
  for (const [model, usage, want] of [["other", { tokens: 7 }, undefined], ["m", { usd: 5 }, 5], ["m", { tokens: 7 }, 42]]) {
    const reservation = await client.reserve({ ...call, model, service_tier: "flex" });
    assert.equal(await reservation.cost(), undefined);
    await reservation.settle(usage);
    assert.equal(await reservation.cost(), want);
  }
  assert.deepEqual(seen.at(-1).body, { model: "m", service_tier: "flex", usage: { tokens: 7 } });
  await client.close();
});

const undecided = (reason) =>
  new Response(JSON.stringify({ code: "unavailable", reason }), { status: 503, headers: { "Content-Type": "application/problem+json" } });

test("one budget's trouble does not fail open", async () => {
  for (const [reasons, tries] of [[["lease_unreachable"], 1], [["timeout"], 3], [["timeout", "no_leader"], 3]]) {
    for (const verb of ["check", "reserve"]) {
      const { client, seen } = setUp((_, seen) => undecided(reasons.slice(0, seen.length).at(-1)), { failOpen: true });
      await assert.rejects(client[verb](call), { name: "UnavailableError", reason: reasons[0] });
      assert.equal(seen.length, tries);
    }
  }
  const { client } = setUp(() => undecided("no_leader"), { failOpen: true });
  assert.ok((await client.check(call)).degraded);
});

test("one budget's trouble fails no node", async () => {
  for (const reason of ["lease_unreachable", "timeout"]) {
    const { client, seen } = setUp((_, seen) => (seen.length === 1 ? undecided(reason) : undefined));
    for (let i = 0; i < 50; i++) await client.check(call).catch(() => {});
    assert.ok(seen.slice(1).some((request) => request.url === seen[0].url), reason);
  }
});

test("a block that ends with neither a report nor a release is charged what it has reserved", async () => {
  const { client, seen, events } = setUp();
  const parts = [{ model: "m", usage: { output_tokens: 2 } }];
  await client.withReservation({ ...call, parts }, (r) => r.grow({ tokens: 5 }));
  assert.deepEqual(events().map((e) => [e.basis, e.usage, e.parts]), [["held", { tokens: 15 }, parts]]);
  seen.length = 0;
  await client.withReservation(call, (r) => r.release());
  await assert.rejects(client.withReservation(call, lost), TypeError);
  assert.deepEqual(seen.map((r) => r.verb), ["check", "release", "check", "release"]);
});

test("the hook hears of each check and reserve once, and changes no result", async () => {
  const outcomes = [
    [() => undefined, "ok"],
    [() => Response.json({ allowed: false, code: "budget_exhausted" }), "budget_exhausted"],
    [lost, "unavailable"],
    [() => problem(401, "unauthorized"), "error unauthorized"],
  ];
  for (const operation of ["check", "reserve"]) {
    for (const [respond, want] of outcomes) {
      const heard = [];
      const logged = [];
      const onDecision = (report) => Promise.reject(new Error(`broken ${heard.push(report)}`));
      const { client } = setUp(respond, { onDecision, failOpen: true, log: (line) => logged.push(line) });
      const result = await client[operation](call).catch((error) => error);
      assert.equal((result.decision ?? result).code, want.replace("error ", ""));
      const codeOf = (report) => report.decision?.code ?? `error ${report.error.code}`;
      assert.deepEqual(heard.map((r) => [r.operation, r.request, codeOf(r), r.durationMs > 0]), [[operation, call, want, true]]);
      await client.close();
      assert.ok(logged.includes("onDecision failed: Error: broken 1"));
    }
  }
});

const notFound = (reason) => Response.json({ code: "not_found", reason }, { status: 404, headers: { "Content-Type": "application/problem+json" } });

test("each bad event of a large ingest fails alone, under its own index", async () => {
  const circular = {};
  circular.itself = circular;
  const flaws = [
    [{ at: "yesterday" }, "invalid_time"],
    [{ account: "other" }, "not_found"],
    [{ account: 1n, typo: 1 }, "invalid_request"],
    [{ metadata: circular }, "invalid_request"],
    [{ usage: { tokens: NaN } }, "invalid_request"],
    [{ metadata: { note: "é".repeat(600_000) } }, "too_large"],
    [{ at: "10000-01-01T00:00:00Z" }, "invalid_time"],
  ];
  const recorded = [];
  const node = ({ body: { events } }) => {
    assert.ok(events.length <= 1000 && Buffer.byteLength(stringifyJSON({ events })) <= 2 ** 20);
    if (events.some((event) => event.typo)) return problem(400, "invalid_request");
    if (events.some((event) => event.account)) return notFound("account_unknown");
    const rejected = events.flatMap(({ id, at }, index) => (at ? { index, id, code: "invalid_time" } : []));
    recorded.push(...events.filter((event) => !event.at).map((event) => event.id));
    return Response.json({ accepted: events.length - rejected.length, duplicates: 0, rejected, durability: "node" });
  };
  for (const [size, every, bytes] of [[0, 1, 0], [7, 1, 0], [2500, 311, 1], [900, 127, 1500]]) {
    const flawOf = (index) => (index % every === 0 ? flaws[(index / every) % flaws.length] : undefined);
    const events = Array.from({ length: size }, (_, i) => ({ ...call, id: `e${i}`, metadata: { note: "é".repeat(bytes) }, ...flawOf(i)?.[0] }));
    const { client } = setUp(node);
    const response = await client.ingest(events);
    await client.close();
    assert.deepEqual(response.rejected.map((why) => [why.index, why.code]), events.flatMap((_, i) => (flawOf(i) ? [[i, flawOf(i)[1]]] : [])));
    const good = events.filter((_, i) => !flawOf(i)).map((event) => event.id);
    assert.deepEqual([...new Set(recorded)], good);
    assert.deepEqual(recorded.splice(0).sort(), [...good, ...good].sort()); // only one node has them, so each is also offered
    assert.equal(response.accepted + response.rejected.length, size);
    assert.equal(response.durability, size > 0 ? "node" : "quorum");
  }
});

test("an event without an id is a mistake of the program, and nothing is sent", async () => {
  const { client, seen } = setUp();
  const good = Array.from({ length: 1500 }, (_, i) => ({ ...call, id: `e${i}` }));
  for (const bad of [call, { ...call, id: "" }, { ...call, id: null }, undefined]) {
    await assert.rejects(client.ingest([...good, bad]), /^TypeError: events\[1500\] needs an id/);
  }
  assert.deepEqual(seen, []);
});

test("what is no event's fault fails the whole ingest", async () => {
  for (const respond of [() => problem(401, "unauthorized"), () => problem(403, "forbidden"), () => notFound(), lost]) {
    await assert.rejects(setUp(respond).client.ingest([{ ...call, id: "a" }]), BursarError);
  }
});
