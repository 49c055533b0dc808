// Timeouts, backlogs, renewals and tokens, in virtual time.
import assert from "node:assert/strict";
import { test } from "node:test";

import { UnauthorizedError, UnavailableError, UnsentError } from "@bursar-dev/client";

import { block, now, sleep, timed } from "./clock.js";
import { call, hang, lost, problem, setUp } from "./fake.js";

const many = (n, work) => Promise.all(Array.from({ length: n }, work));
const count = (seen, verb) => seen.filter((request) => request.verb === verb).length;
const timeoutMs = 400;
const aboutTheTimeout = 1.1 * timeoutMs;

test("a backlog that outlasts the timeout does not fail open", async () => {
  let inFlight = 0;
  let most = 0;
  const slowly = async () => {
    most = Math.max(most, ++inFlight);
    await sleep(150);
    inFlight--;
    return Response.json({ allowed: false, code: "budget_exhausted" });
  };
  const { client, seen } = setUp(slowly, { timeoutMs, failOpen: true });
  const took = await timed(() => many(3000, async () => assert.equal((await client.check(call)).code, "budget_exhausted")));
  assert.ok(took > 3 * timeoutMs && most <= 2 * 128, `${took} ms, ${most} at once`);
  assert.equal(seen.length, 3000);
});

test("slow requests hold up no check", async () => {
  const { client } = setUp((r) => (r.verb === "ingest" || r.body.wait_ms ? hang(r) : undefined), { timeoutMs });
  await timed(async () => {
    const slow = many(400, (_, i) => Promise.allSettled([client.ingest([{ ...call, id: `e${i}` }]), client.check({ ...call, wait_ms: 5000 })]));
    await client.check(call);
    assert.equal(now, 0);
    await slow;
  });
});

const noLeader = (request) => Promise.race([hang(request), sleep(150).then(() => problem(503, "unavailable"))]);

for (const [name, fault] of Object.entries({ stall: hang, "lost quorum": noLeader })) {
  for (const verb of ["check", "reserve"]) {
    test(`in a ${name}, each ${verb} of a burst fails open within the timeout`, async () => {
      const { client, seen } = setUp(fault, { timeoutMs, failOpen: true });
      const isDegraded = (result) => assert.ok((result.decision ?? result).degraded);
      const took = await timed(() => many(1000, () => client[verb](call).then(isDegraded)));
      assert.ok(took <= aboutTheTimeout, `${took} ms`);
      assert.ok(count(seen, "check") < 1000, "requests without time for a response were sent");
      await timed(() => client.close(1));
    });
  }
}

test("an event loop that is blocked again and again fails no check open", async () => {
  const { client, seen } = setUp(async ({ signal }) => {
    for (let turn = 0; turn < 4; turn++) {
      block(90);
      await sleep(1);
    }
    signal.throwIfAborted();
    return Response.json({ allowed: false });
  }, { timeoutMs: 50, failOpen: true });
  await timed(async () => assert.equal((await client.check(call)).allowed, false));
  assert.equal(seen.length, 1);
});

const operations = {
  settle: [(r) => r.settle({ tokens: 1 }), 1],
  release: [(r) => r.release(), 1],
  extend: [(r) => assert.rejects(r.extend(), UnavailableError), 0],
  "several growths": [(r) => many(5, () => assert.rejects(r.grow({ tokens: 1 }), UnavailableError)), 0],
};

for (const [name, [operate, queuedCommits]] of Object.entries(operations)) {
  test(`the timeout bounds ${name}`, async () => {
    let stalled = true;
    const { client } = setUp((r) => (stalled && r.verb !== "check" ? hang(r) : undefined), { timeoutMs });
    const took = await timed(async () => operate(await client.reserve(call)));
    assert.ok(took <= aboutTheTimeout, `${took} ms`);
    assert.deepEqual(client.stats(), { queuedCommits });
    stalled = false;
    await timed(() => client.close());
    assert.deepEqual(client.stats(), { queuedCommits: 0 });
  });
}

/** Nodes that know when their reservation expires, and fail every other renewal. */
function setUpExpiring() {
  const reservation = { expires: 0 };
  let renewals = 0;
  const { client, seen } = setUp(({ verb, body }) => {
    if (verb === "check") reservation.expires = now + body.reserve_ttl_ms;
    if (verb !== "extend") return undefined;
    if (now > reservation.expires) return problem(410, "reservation_expired");
    if (++renewals % 2 === 1) return problem(403, "http_403");
    reservation.expires = Math.max(reservation.expires, now + body.ttl_ms);
  });
  return { client, seen, reservation };
}

for (const ttlMs of [1000, 60_000, 25 * 60_000]) {
  test(`a reservation of ${ttlMs} ms lives while its block runs`, async () => {
    const { client, seen, reservation } = setUpExpiring();
    await timed(() => client.withReservation(call, () => sleep(ttlMs / 4), { ttlMs }));
    assert.equal(count(seen, "extend"), 0);
    await timed(() => client.withReservation(call, () => sleep(2.3 * ttlMs), { ttlMs }));
    assert.ok(reservation.expires > now);
    const sent = seen.length;
    await timed(() => sleep(2 * ttlMs));
    assert.equal(seen.length, sent);
  });
}

test("a reservation is renewed for an hour at most", async () => {
  for (const ttlMs of [60_000, 25 * 60_000]) {
    const { client, reservation } = setUpExpiring();
    const began = now;
    await timed(() => client.withReservation(call, () => sleep(2 * 3_600_000), { ttlMs }));
    assert.ok(Math.abs(reservation.expires - began - 3_600_000) <= 1000, `${reservation.expires - began} ms`);
  }
});

test("await using renews a reservation, and a bare or a detached one is not renewed", async () => {
  const { client, seen, events } = setUp();
  await timed(async () => {
    const reservation = await client.reserve(call);
    await client.withReservation(call, (r) => {
      r.detach();
      return sleep(90_000);
    });
    assert.deepEqual([seen.length, events()], [2, []]);
    const dispose = reservation[Symbol.asyncDispose];
    await sleep(1000);
    await dispose.call(reservation);
    assert.deepEqual(seen.slice(2).map((r) => r.verb), ["extend", "release"]);
  });
});

test("await using charges a response without usage, and neither a failed call nor a detached reservation", async () => {
  const blocks = [
    [(r) => r.report(undefined), { releases: 0, charged: 1 }],
    [() => Promise.reject(new Error("the provider has refused")), { releases: 1, charged: 0 }],
    [(r) => r.detach(), { releases: 0, charged: 0 }],
  ];
  for (const [block, want] of blocks) {
    const using = async (client) => {
      await using reservation = await client.reserve(call);
      await block(reservation);
    };
    for (const run of [using, (client) => client.withReservation(call, block)]) {
      const { client, seen, events } = setUp();
      await timed(() => run(client).catch(() => {}));
      assert.deepEqual({ releases: count(seen, "release"), charged: events().length }, want);
    }
  }
});

test("a reservation that is gone is logged, and not renewed again", async () => {
  const logged = [];
  const gone = (r) => (r.verb === "extend" ? problem(410, "reservation_expired") : undefined);
  const { client, seen } = setUp(gone, { log: (line) => logged.push(line) });
  await timed(() => client.withReservation(call, () => sleep(600_000)));
  assert.deepEqual([count(seen, "extend"), logged.length], [1, 1]);
});

/** Nodes that take only `tokens.valid`, and a source that returns `tokens.given`. */
function setUpTokens(options) {
  const tokens = { valid: "a", given: "a", asked: 0 };
  const tokenSource = async () => {
    tokens.asked++;
    await sleep(5);
    if (tokens.given instanceof Error) throw tokens.given;
    return `${tokens.given}\n`;
  };
  const refuse = (r) => (r.token === tokens.valid ? undefined : problem(401, "unauthorized"));
  return { tokens, ...setUp(refuse, { token: undefined, tokenSource, failOpen: true, timeoutMs, ...options }) };
}

test("callers share one question for a new token, and notice nothing", async () => {
  const { client, tokens } = setUpTokens();
  for (const token of ["a", "b"]) {
    tokens.valid = tokens.given = token;
    await timed(() => many(300, async () => assert.equal((await client.check(call)).code, "ok")));
  }
  assert.equal(tokens.asked, 2);
});

for (const given of ["a", "not a token", new Error("the vault is away")]) {
  test(`usage outlasts a revoked token while the source gives: ${given}`, async () => {
    const { client, tokens, seen } = setUpTokens();
    await timed(async () => {
      const reservation = await client.reserve(call);
      Object.assign(tokens, { valid: "b", given });
      await assert.rejects(reservation.settle({ tokens: 7 }), UnauthorizedError);
      for (let i = 0; i < 100; i++) await Promise.all([assert.rejects(client.check(call), UnauthorizedError), sleep(50)]);
      assert.ok(tokens.asked <= 7, `asked ${tokens.asked} times in 5 s`);
      assert.equal(client.stats().queuedCommits, 1);
      tokens.given = "b";
      await sleep(3000);
    });
    assert.deepEqual([client.stats().queuedCommits, seen.at(-1).token, seen.at(-1).body.events[0].usage], [0, "b", { tokens: 7 }]);
  });
}

test("a source that fails or hangs is an error, and does not fail open", async () => {
  for (const tokenSource of [lost, () => new Promise(() => {}), () => undefined]) {
    const { client, seen } = setUpTokens({ tokenSource });
    const took = await timed(() => assert.rejects(client.check(call), /tokenSource/));
    assert.ok(took <= aboutTheTimeout && seen.length === 0);
  }
});

test("close does not wait long on a refused token, and says why", async () => {
  const { client } = setUp(() => problem(401, "unauthorized"));
  const isExplained = (error) => error instanceof UnsentError && error.cause instanceof UnauthorizedError;
  const took = await timed(async () => {
    client.record(call);
    await sleep(60_000);
    await assert.rejects(client.close(), isExplained);
  });
  assert.ok(took < 63_000, `${took} ms`);
});
