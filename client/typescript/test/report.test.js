// What a report sends, and what is charged when it is rejected. The nodes' tests show how raw_usage is read.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { URL } from "node:url";

import { RejectedError } from "@bursar-dev/client";

import { call, problem, setUp } from "./fake.js";

const cases = (name) => JSON.parse(readFileSync(new URL(`../../testdata/${name}.json`, import.meta.url), "utf8"));

async function eventOf(...reports) {
  const { client, events } = setUp();
  await client.withReservation(call, (r) => reports.forEach((usage) => r.report(usage)));
  assert.equal(events().length, 1);
  return events()[0];
}

for (const { name, reports, sent, event } of cases("provider_usage")) {
  test(`a library's usage is sent as the other clients send it: ${name}`, async () => {
    const { raw_usage, usage } = await eventOf(...reports);
    assert.deepEqual(raw_usage, sent);
    if (!sent) assert.deepEqual(usage, event.usage);
  });
}

const creditsFollowCost = ({ verb }) =>
  verb === "check" ? Response.json({ allowed: true, code: "ok", reservation: "rsv_1", derived: { credits: 0 } }) : undefined;

for (const c of cases("fixed_price")) {
  test(`a fixed price is charged beside a provider's usage: ${c.name}`, async () => {
    const { client, events } = setUp(creditsFollowCost);
    await client.withReservation({ key: "k", model: c.model, usage: c.reserved }, async (r) => {
      await r.grow(c.grown ?? {});
      for (const { usage, fixed } of c.reports) r.report(usage, { fixed });
    });
    const [{ usage, raw_usage, fixed }] = events();
    const readByNode = raw_usage ? ["requests", "input_tokens", "output_tokens"] : [];
    const own = Object.fromEntries(Object.entries(c.usage).filter(([name]) => !readByNode.includes(name)));
    assert.deepEqual([usage, fixed], [own, undefined]);
    assert.ok(Object.keys(own).every((name) => !(name in (raw_usage ?? {}))));
  });
}

test("only numbers and known labels of a response are sent", async () => {
  const usage = {
    inputTokens: 5, outputTokens: undefined, zero: 0, nan: NaN, flag: true, text: "secret", type: "a secret", serviceTier: "flex",
    "a secret": 1, list: ["secret", 7, [{ n: 1 }], { modality: "TEXT", tokenCount: 2 }, { text: "secret" }], empty: { none: null },
    a: { b: { c: { d: { n: 1, e: { n: 2 } } } } },
  };
  usage.bytes = new Uint8Array(3);
  const sent = { inputTokens: 5, zero: 0, serviceTier: "flex", list: [{ modality: "TEXT", tokenCount: 2 }], a: { b: { c: { d: { n: 1 } } } } };
  for (const report of [usage, { id: "secret", created: 17, usage }, { usage: null, usageMetadata: usage }]) {
    assert.deepEqual((await eventOf(report)).raw_usage, sent);
  }
  assert.equal((await eventOf({ created: 17, usage: null })).basis, "held");
});

test("what is no usage object is sent as an unknown form", async () => {
  const withGetters = Object.create(class { get inputTokens() { return 5; } }.prototype);
  for (const report of ["secret", 7, [{ inputTokens: 1 }], new Map([["tokens", 1]]), Promise.resolve({ tokens: 1 }), withGetters]) {
    assert.deepEqual((await eventOf(report)).raw_usage, {});
  }
});

test("a stream's reports are merged, and a zero replaces nothing", async () => {
  const start = { input_tokens: 8, output_tokens: 1, cache_creation: { ephemeral_1h_input_tokens: 3 } };
  const { raw_usage } = await eventOf(start, { input_tokens: 0, output_tokens: 5 }, { cache_creation: { ephemeral_5m_input_tokens: 2 } }, null);
  assert.deepEqual(raw_usage, { input_tokens: 8, output_tokens: 5, cache_creation: { ephemeral_1h_input_tokens: 3, ephemeral_5m_input_tokens: 2 } });
});

test("a library's usage after close is sent whole, with what was charged", async () => {
  const { client, events } = setUp();
  const [grown, unchanged, unreported] = await Promise.all([1, 2, 3].map(() => client.reserve(call)));
  const [first, last] = [1, 5].map((outputTokens) => ({ inputTokens: 8, outputTokens }));
  grown.report(first);
  unchanged.report(first);
  await client.close();
  await grown.settle(last);
  await unchanged.settle(first);
  await unreported.settle(last);
  assert.deepEqual(events().slice(2).map((event) => [event.id, event.reservation, event.raw_usage, event.already_charged]), [
    [`${grown.eventID}-1`, undefined, last, { usage: {}, raw_usage: first }],
    [`${unreported.eventID}-1`, undefined, last, undefined],
  ]);
});

test("the cost of a library's usage is the node's quote, and an unknown form has none", async () => {
  const unknown = { code: "invalid_request", errors: [{ field: "raw_usage", message: "unknown" }] };
  const refusal = () => Response.json(unknown, { status: 400, headers: { "Content-Type": "application/problem+json" } });
  const quote = ({ raw_usage }) => (raw_usage.inputTokens ? Response.json({ usd: 42, priced: true }) : refusal());
  const { client } = setUp(({ verb, body }) => (verb === "quote" ? quote(body) : undefined));
  for (const [usage, cost] of [[{ inputTokens: 5 }, 42], [{ odd: { n: 1 } }, undefined]]) {
    await client.withReservation({ ...call, model: "m" }, async (r) => (r.report(usage), assert.equal(await r.cost(), cost)));
  }
});

const rejecting = (code, isBad = (event) => event.basis !== "held") => ({ body: { events } }) => {
  const rejected = events?.flatMap((event, index) => (isBad(event) ? { index, id: event.id, code, detail: "It is bad." } : []));
  return events && Response.json({ accepted: events.length - rejected.length, rejected });
};
const refusing = (response) => ({ body: { events } }) => (events?.some((event) => event.basis !== "held") ? response() : undefined);

const rejections = {
  "is rejected": [rejecting("usage_unknown"), { odd: { n: 1 } }, "usage_unknown"],
  "gets a 400": [refusing(() => problem(400, "invalid_request")), { inputTokens: 1 }, "invalid_request"],
  "gets a 413": [refusing(() => problem(413, "too_large")), { tokens: 1 }, "invalid_request"],
  "cannot be encoded": [undefined, { tokens: NaN }, "invalid_request"],
};

for (const [name, [node, usage, code]] of Object.entries(rejections)) {
  test(`a report that ${name} is charged what was reserved, and its error says so`, async () => {
    for (const chargeOnExpiry of [false, true]) {
      const { client, seen, events } = setUp(node);
      let id;
      const block = async (r) => {
        id = r.eventID;
        await r.grow({ tokens: 5 });
        r.report(usage, { model: "other", metadata: { a: "b" } });
      };
      const error = await client.withReservation({ ...call, model: "m" }, block, { chargeOnExpiry }).catch((error) => error);
      assert.ok(error instanceof RejectedError && error.charged && error.code === code, error);
      assert.match(error.message, / The reserved amount was charged as an estimate\.$/);
      const estimate = { key: call.key, model: "m", at: events()[0].at, basis: "held", usage: { tokens: 15 }, id, reservation: "rsv_1" };
      assert.deepEqual(events().filter((event) => event.basis === "held"), [estimate]);
      assert.ok(!seen.some((request) => request.verb === "release"));
    }
  });
}

test("after a conflict of ids or a rejected estimate, the reservation is released", async () => {
  for (const [code, ingests] of [["id_conflict", ["ingest"]], ["key_unknown", ["ingest", "ingest"]]]) {
    const { client, seen } = setUp(rejecting(code, () => true));
    await client.withReservation(call, (r) => assert.rejects(r.settle({ tokens: 1 }), { code, charged: false, message: /It is bad\.$/ }));
    assert.deepEqual(seen.map((request) => request.verb), ["check", ...ingests, "release"]);
  }
});

test("the recorder charges the estimate of a queued settlement, and nothing for a recorded event", async () => {
  const ends = {
    outage: (reservation) => reservation.settle({ typo: 1 }),
    close: (reservation) => reservation.report({ typo: 1 }),
  };
  for (const failOpen of [false, true]) {
    for (const end of Object.values(ends)) {
      let down = failOpen;
      const heard = [];
      const node = (request) => (down ? problem(503, "unavailable") : rejecting("capability_unknown")(request));
      const { client, seen, events } = setUp(node, { failOpen, onRejected: (_, why) => heard.push(why.detail) });
      const reservation = await client.reserve(call);
      down = true;
      await end(reservation);
      client.record({ ...call, usage: { typo: 1 } });
      down = false;
      seen.length = 0;
      await client.close();
      assert.deepEqual(events().filter((event) => !event.usage.typo).map(({ id, usage }) => [id, usage]), [[reservation.eventID, call.usage]]);
      assert.deepEqual([heard.sort(), client.stats().queuedCommits], [["It is bad.", "It is bad. The reserved amount was charged as an estimate."], 0]);
    }
  }
});

test("an estimate that no node confirms is queued", async () => {
  let down = true;
  const node = (request) => (down && request.body.events?.[0].basis ? problem(503, "unavailable") : rejecting("capability_unknown")(request));
  const { client, events } = setUp(node);
  await assert.rejects(client.withReservation(call, (r) => r.report({ typo: 1 })), { charged: true });
  assert.equal(client.stats().queuedCommits, 1);
  down = false;
  await client.close();
  assert.deepEqual(events().at(-1).usage, call.usage);
});

test("the usage of a framework's whole result is found, and covers all of its steps", async () => {
  const lastStep = { inputTokens: 3, outputTokens: 1 };
  const total = { inputTokens: 8, outputTokens: 2 };
  class Result {
    steps = [{ usage: lastStep }];
    get usage() {
      return lastStep;
    }
    get totalUsage() {
      return total;
    }
  }
  const message = { [Symbol.toStringTag]: "AIMessage", content: "text", usage_metadata: total };
  for (const whole of [new Result(), { usage: lastStep, totalUsage: total }, message]) {
    assert.deepEqual((await eventOf(whole)).raw_usage, total);
  }
});

test("LangChain's chunks are charged like their running sum", async () => {
  const usage = (input_tokens, output_tokens, reasoning) => ({
    input_tokens,
    output_tokens,
    total_tokens: input_tokens + output_tokens,
    output_token_details: { reasoning },
  });
  const chunks = [usage(20, 5, 2), usage(0, 7, 1), usage(0, 3, 0)];
  const sums = [usage(20, 5, 2), usage(20, 12, 3), usage(20, 15, 3)];
  for (const reports of [chunks, sums]) assert.deepEqual((await eventOf(...reports)).raw_usage, sums.at(-1));
});

test("a wrong clock does not make a call free", async () => {
  for (const isQueued of [false, true]) {
    for (const usage of [{ tokens: 1 }, undefined]) {
      const { client, events } = setUp(rejecting("invalid_time", (event) => "at" in event));
      const reservation = await client.reserve(call);
      reservation.report(usage);
      if (!isQueued) await assert.rejects(reservation.close(), { charged: true });
      await client.close();
      const charged = events().filter((event) => !("at" in event));
      assert.deepEqual(charged.map(({ id, usage }) => [id, usage]), [[reservation.eventID, call.usage]]);
    }
  }
});
