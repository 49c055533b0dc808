// Events behind a firewall, and events that only one node has, in virtual time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { URL } from "node:url";

import { sleep, timed } from "./clock.js";
import { call, hang, lost, problem, setUp } from "./fake.js";

const blocked = () => new Response("<html>", { status: 403 });

/** Nodes behind a firewall. `passed` lists the ids that have reached them. */
function setUpFirewall(blocks, options) {
  const passed = [];
  const firewall = ({ body }) => (blocks(body) ? blocked() : void passed.push(...body.events.map((event) => event.id)));
  return { passed, ...setUp(firewall, options) };
}

const ids = Array.from({ length: 500 }, (_, i) => `e${i}`);

test("a batch that a firewall refuses is halved", async () => {
  const isLong = (body) => JSON.stringify(body).length > 2000;
  const record = (client) => (ids.forEach((id) => client.record({ ...call, id })), client.flush());
  for (const send of [record, (client) => client.ingest(ids.map((id) => ({ ...call, id })))]) {
    const { client, passed } = setUpFirewall(isLong);
    await timed(() => send(client));
    assert.deepEqual(passed, ids);
  }
});

test("an event that a firewall refuses stays queued, and later events pass it", async () => {
  let refused = ["e0", "e7", "e300"];
  const logged = [];
  const { client, passed } = setUpFirewall(({ events }) => events.some(({ id }) => refused.includes(id)), { log: (line) => logged.push(line) });
  await timed(async () => {
    for (const id of ids) client.record({ ...call, id });
    const unsent = await client.flush(60_000).catch((error) => error);
    assert.deepEqual([unsent.events.map((event) => event.id).sort(), unsent.cause.status], [refused.toSorted(), 403]);
    client.record({ ...call, id: "later" });
    await sleep(200);
    assert.deepEqual(passed, [...ids.filter((id) => !refused.includes(id)), "later"]);
    refused = [];
    await client.close();
  });
  assert.deepEqual([passed.length, new Set(passed).size, logged.length], [501, 501, 1]);
});

test("a firewall that refuses everything gets few requests, and loses nothing", async () => {
  let isUp = true;
  const { client, seen, passed } = setUpFirewall(() => isUp);
  await timed(async () => {
    for (const id of ids) client.record({ ...call, id });
    await sleep(120_000);
    assert.ok(seen.length < ids.length + 100, `${seen.length} requests`);
    isUp = false;
    await client.close();
  });
  assert.deepEqual(passed.toSorted(), ids.toSorted());
});

const endpoints = [1, 2, 3].map((port) => `http://127.0.0.1:${port}`);
const onOneDisk = ({ body: { events } }) => Response.json({ accepted: events.length, rejected: [], durability: "node" }, { status: 202 });
const ways = {
  ingest: (client) => client.ingest([{ ...call, id: "a" }]),
  record: (client) => (client.record(call), sleep(60)),
  settle: async (client) => (await client.reserve(call)).settle({ tokens: 1 }),
};

for (const [name, send] of Object.entries(ways)) {
  test(`after a 202, ${name} offers the same event once to another node, whatever comes of that`, async () => {
    for (const second of [() => undefined, onOneDisk, lost, hang, () => problem(400, "invalid_request")]) {
      const logged = [];
      const ingests = [];
      const node = (request) => (request.verb === "ingest" ? (ingests.push(request) === 1 ? onOneDisk : second)(request) : undefined);
      const { client } = setUp(node, { endpoints, log: (line) => logged.push(line) });
      const took = await timed(() => send(client));
      assert.ok(took < 100, `the caller has waited for ${took} ms`);
      await timed(() => client.close());
      assert.deepEqual([ingests.length, ingests[1].body, logged], [2, ingests[0].body, []]);
      assert.notEqual(new URL(ingests[1].url).port, new URL(ingests[0].url).port);
    }
  });
}

test("an offer passes over nodes that take nothing, and tries each once", async () => {
  for (const [count, tried] of [[1, [1, 1]], [2, [1, 2]], [3, [1, 2, 3]]]) {
    const node = (request, seen) => (seen.length === 1 ? onOneDisk(request) : problem(503, "unavailable"));
    const { client, seen } = setUp(node, { endpoints: endpoints.slice(0, count) });
    await timed(() => ways.ingest(client).then(() => client.close()));
    assert.deepEqual(seen.map(({ url }) => Number(new URL(url).port)).sort(), tried);
    assert.ok(seen.slice(1).every(({ url }) => url.endsWith("/v1/ingest?ack=node")));
  }
});

test("a rejected event is not offered", async () => {
  const rejected = [{ index: 0, id: "a", code: "invalid_time" }];
  const { client, seen } = setUp((_, seen) => (seen.length === 1 ? Response.json({ accepted: 1, rejected, durability: "node" }) : undefined));
  await timed(() => client.ingest([{ ...call, id: "a" }, { ...call, id: "b" }]).then(() => client.close()));
  assert.deepEqual(seen[1].body.events.map((event) => event.id), ["b"]);
});

test("offers that hang fill no queue, and hold close no longer than its timeout", async () => {
  const offered = new Set();
  const node = (request) => (offered.has(request.body.events[0].id) ? hang(request) : (offered.add(request.body.events[0].id), onOneDisk(request)));
  const { client } = setUp(node, { maxEvents: 1 });
  await timed(async () => {
    for (let i = 0; i < 20; i++) await ways.record(client);
  });
  assert.ok((await timed(() => client.close(300))) <= 310);
});

test("flush waits for an offer, but not for longer than a check", async () => {
  const slowly = (request) => sleep(500).then(() => onOneDisk(request));
  for (const [second, leastMs] of [[slowly, 500], [hang, 1000]]) {
    const { client } = setUp((request, seen) => (seen.length === 1 ? onOneDisk : second)(request), { timeoutMs: 1000 });
    const took = await timed(() => (client.record(call), client.flush()));
    assert.ok(took >= leastMs && took < leastMs + 100, `flush took ${took} ms`);
    await timed(() => client.close());
  }
});

test("the later events of an ingest pass one that a firewall refuses", async () => {
  const { client, passed } = setUpFirewall(({ events }) => events.some(({ id }) => id === "e7"));
  await timed(() => assert.rejects(client.ingest(ids.map((id) => ({ ...call, id }))), { status: 403 }));
  assert.deepEqual(passed, ids.filter((id) => id !== "e7"));
});
