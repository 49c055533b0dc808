// Concurrent callers share requests, in virtual time.
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { test } from "node:test";

import { UnavailableError } from "@bursar-dev/client";

import { now, sleep, timed, timerCount } from "./clock.js";
import { call, hang, lost, problem, setUp } from "./fake.js";

const many = (n, work) => Promise.all(Array.from({ length: n }, (_, i) => work(i)));
const ofVerb = (seen, verb) => seen.filter((request) => request.verb === verb);
const one = { shares: true, endpoints: "http://127.0.0.1:1" };
const numbered = (i) => ({ ...call, request_id: `r${i}` });

/** Returns nodes that decide each check by `decide(check, id, isShared)`, alone or in a list. */
const deciding = (decide) => ({ verb, body, checkID }) => {
  if (verb === "check") return Promise.resolve(decide(body, checkID, false)).then((d) => (d instanceof Response ? d : Response.json(d)));
  if (verb === "checks") return Response.json({ items: body.checks.map((check, i) => decide(check, body.ids?.[i], true)) });
};

test("a lone caller sends its own request at once, and starts no timer but its try's", async () => {
  const timers = [];
  const { client, seen } = setUp(() => void timers.push(timerCount()), one);
  const took = await timed(async () => {
    await client.check(call);
    await (await client.reserve(call)).settle({ tokens: 1 });
  });
  assert.deepEqual([took, timers, seen.map((request) => request.verb)], [0, [1, 1, 1], ["check", "check", "ingest"]]);
  assert.deepEqual(seen[0].body, call);
});

test("each caller of a burst gets its own decision, from lists within the limits", async () => {
  for (const padding of [0, 900, 70_000]) {
    const { client, seen } = setUp(deciding((check) => ({ allowed: true, message: check.request_id })), { shares: true });
    const size = padding > 1000 ? 10 : 1000;
    const check = async (i) => assert.equal((await client.check({ ...numbered(i), tool: "é".repeat(padding) })).message, `r${i}`);
    await timed(() => many(size, check));
    assert.ok(seen.length < 100, `${seen.length} requests`);
    for (const { body, checkID } of ofVerb(seen, "checks")) {
      assert.deepEqual([body.independent, body.ids, checkID], [true, undefined, undefined]);
      assert.ok(body.checks.length <= 100 && Buffer.byteLength(JSON.stringify(body.checks)) <= 64 * 1024);
    }
  }
});

test("a client with its own fetch shares no request", async () => {
  const { client, seen } = setUp();
  await timed(() => many(50, () => client.check(call)));
  assert.equal(ofVerb(seen, "check").length, 50);
});

test("checks that wait for a stalled leader delay no others", async () => {
  const decide = (check, _, isShared) => (!check.standing ? { allowed: true } : isShared ? null : sleep(5000).then(() => ({ allowed: true })));
  for (const waiting of [4, 300]) {
    const { client } = setUp(deciding(decide), one);
    await timed(async () => {
      const slow = many(waiting, () => client.check({ ...call, standing: "stalled" }));
      await sleep(10);
      for (const callers of [1, 50]) {
        const began = now;
        await many(callers, () => client.check(call));
        assert.ok(now - began <= 2, `${callers} callers have waited for ${now - began} ms`);
      }
      await slow;
    });
  }
});

test("a limit of 1,000 admits exactly 1,000, and a skipped check is sent alone once", async () => {
  let asked = 0;
  const decided = [];
  const decide = (check, _, isShared) => {
    if (isShared && ++asked % 3 === 0) return null;
    return { allowed: decided.push(check.request_id) <= 1000, code: "ok", reservation: "rsv_1" };
  };
  const { client } = setUp(deciding(decide), { shares: true });
  let admitted = 0;
  await timed(() => many(1500, (i) => client.withReservation(numbered(i), () => admitted++).catch((error) => assert.equal(error.name, "DeniedError"))));
  assert.deepEqual([admitted, decided.length, new Set(decided).size], [1000, 1500, 1500]);
});

test("after a list's response is lost, each caller releases its own id, and retries alone", async () => {
  for (const lose of [lost, hang]) {
    const reserved = new Set();
    const node = deciding((_, id) => (reserved.add(id), { allowed: true, reservation: id }));
    const { client, seen } = setUp((request) => {
      if (request.verb === "release") reserved.delete(request.url.split("/").at(-2));
      const response = node(request);
      return request.verb === "checks" ? lose(request) : response;
    }, one);
    let granted;
    await timed(async () => (granted = await many(104, () => client.reserve(call))));
    assert.deepEqual(reserved, new Set(granted.map((reservation) => reservation.id)));
    assert.deepEqual([reserved.size, ofVerb(seen, "checks").length], [104, 1]);
    await timed(() => Promise.all(granted.map((reservation) => reservation.release())));
  }
});

test("one dead connection under a list fails none of its callers", async () => {
  const { client } = setUp((request) => (request.verb === "checks" ? lost() : undefined), one);
  await timed(() => many(104, () => client.check(call)));
});

test("a list is the first try of each caller, within the caller's timeout", async () => {
  for (const fault of [hang, () => problem(503, "unavailable")]) {
    const { client, seen } = setUp(fault, { ...one, timeoutMs: 400 });
    const took = await timed(() => many(1000, (i) => assert.rejects(client.check(numbered(i)), UnavailableError)));
    const tries = Map.groupBy(seen.flatMap(({ body }) => body.checks ?? body), (check) => check.request_id);
    assert.ok(took <= 440 && tries.values().every((checks) => checks.length <= 3), `${took} ms`);
    assert.ok(seen.length <= 1200, `${seen.length} requests`);
  }
});

test("one bad check or event fails only its caller", async () => {
  const isBad = (item) => item.model === "bad";
  const node = ({ body }) => ((body.checks ?? body.events ?? [body]).some(isBad) ? problem(400, "invalid_request") : undefined);
  const { client } = setUp(node, one);
  const outcomeOf = (i) => {
    const report = (reservation) => reservation.report({ tokens: 1 }, i === 70 ? { model: "bad" } : {});
    return client.withReservation(i === 50 ? { ...call, model: "bad" } : call, report).then(() => [], (error) => [[i, error.name]]);
  };
  await timed(async () => assert.deepEqual((await many(100, outcomeOf)).flat(), [[50, "InvalidRequestError"], [70, "RejectedError"]]));
});

test("a node that knows no independent checks gets no list for a minute", async () => {
  const older = { code: "invalid_request", errors: [{ field: "independent", message: "unknown" }] };
  const headers = { "Content-Type": "application/problem+json" };
  const { client, seen } = setUp(({ verb }) => (verb === "checks" ? Response.json(older, { status: 400, headers }) : undefined), one);
  for (const [pauseMs, lists] of [[0, 1], [50_000, 1], [11_000, 2]]) {
    await timed(() => sleep(pauseMs).then(() => many(100, () => client.check(call))));
    assert.equal(ofVerb(seen, "checks").length, lists);
  }
});

test("lists become short enough for a firewall", async () => {
  const isLong = ({ body }) => JSON.stringify(body).length > 8192;
  const { client, seen } = setUp((request) => (isLong(request) ? new Response("<html>", { status: 403 }) : undefined), one);
  const burst = () => timed(() => many(300, () => client.check({ ...call, tool: "t".repeat(200) })));
  for (let i = 0; i < 3; i++) await burst();
  seen.length = 0;
  await burst();
  assert.ok(seen.length < 30 && !seen.some(isLong), `${seen.length} requests`);
});

test("after a 401, all callers of a list go on with the new token", async () => {
  const tokens = ["old", "new"];
  const refuse = ({ token }) => (token === "old" ? problem(401, "unauthorized") : undefined);
  const { client, seen } = setUp(refuse, { ...one, token: undefined, tokenSource: () => tokens.shift() });
  await timed(() => many(100, () => client.check(call)));
  assert.equal(ofVerb(seen, "check").filter(({ token }) => token === "new").length, 100);
});

test("settlements share a list with those of their origin, and each learns of its own rejection", async () => {
  let made = 0;
  const reserving = deciding(() => ({ allowed: true, reservation: `rsv_000${made % 3}${made++}` }));
  const node = (request) => {
    const { events } = request.body;
    if (!events) return reserving(request);
    const rejected = events.flatMap(({ id, usage }, index) => (usage.typo ? { index, id, code: "capability_unknown" } : []));
    return Response.json({ accepted: events.length - rejected.length, rejected });
  };
  const { client, seen, events } = setUp(node, one);
  const settle = (reservation, i) => reservation.settle(i % 7 === 0 ? { typo: 1 } : { tokens: 1 }).catch((error) => error.rejection.id);
  await timed(async () => {
    const reservations = await many(300, () => client.reserve(call));
    const rejectedIDs = await Promise.all(reservations.map(settle));
    assert.deepEqual(rejectedIDs, reservations.map(({ eventID }, i) => (i % 7 === 0 ? eventID : undefined)));
  });
  const lists = ofVerb(seen, "ingest").map(({ body }) => body.events).filter((list) => list.length > 1);
  assert.equal(lists.length, 3);
  for (const list of lists) assert.equal(new Set(list.map((event) => event.reservation.slice(0, 8))).size, 1);
  assert.equal(events().filter((event) => !event.usage.typo).length, 300);
});
