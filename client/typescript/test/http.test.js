// The client's own connections, to servers on loopback.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { test } from "node:test";

import { Client } from "@bursar-dev/client";

const call = { account: "acme", entities: ["zoë"], request_id: "r-1", quiet: true };
const dispatcherKey = Symbol.for("undici.globalDispatcher.2");
const decide = (_, response) => response.end('{"allowed":false,"message":"zoë"}');

async function setUp(t, respond, options) {
  const seen = [];
  const server = createServer(async (request, response) => {
    seen.push({ url: request.url, body: await json(request), socket: request.socket, byFetch: "sec-fetch-mode" in request.headers });
    respond(request, response);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const endpoints = `http://127.0.0.1:${server.address().port}/bursar/`;
  return { server, seen, client: new Client({ endpoints, token: "t", timeoutMs: 60_000, log() {}, ...options }) };
}

test("checks share connections, and keep the endpoint's path", async (t) => {
  const { client, seen } = await setUp(t, decide, { failOpen: true });
  const decisions = await Promise.all(Array.from({ length: 1000 }, () => client.check(call)));
  assert.ok(decisions.every((decision) => decision.message === "zoë"));
  assert.deepEqual([seen.length, seen[0].url, seen[0].body, seen[0].byFetch], [1000, "/bursar/v1/check", call, false]);
  assert.ok(new Set(seen.map((request) => request.socket)).size <= 2 * 128);
});

test("a connection that the server has closed fails no check", async (t) => {
  const { client, server } = await setUp(t, decide, { failOpen: true });
  await Promise.all(Array.from({ length: 20 }, () => client.check(call)));
  server.closeAllConnections();
  assert.equal((await client.check(call)).allowed, false);
});

test("a response that is cut off, or does not end, is lost", async (t) => {
  const begin = (response, then) => response.writeHead(200, { "Content-Length": 99 }).write('{"allowed":true}', then);
  for (const respond of [() => {}, (_, response) => begin(response), (_, response) => begin(response, () => response.destroy())]) {
    const { client } = await setUp(t, respond, { timeoutMs: 100 });
    await assert.rejects(client.check(call), { name: "UnavailableError", outcomeUnknown: true });
  }
});

test("a refused connection has sent nothing", async (t) => {
  const { client, server } = await setUp(t, decide);
  await once(server.close(), "close");
  await assert.rejects(client.reserve(call), { outcomeUnknown: false, message: /ECONNREFUSED/ });
});

test("the proxy or the CA of the global fetch is used", async (t) => {
  const { client, seen } = await setUp(t, decide);
  void Response; // loads Node's own dispatcher
  const own = globalThis[dispatcherKey];
  t.after(() => (globalThis[dispatcherKey] = own));
  const proxy = { dispatch: (...request) => own.dispatch(...request) };
  for (const dispatcher of [own, proxy, new own.constructor({ connect: { ca: [] } })]) {
    globalThis[dispatcherKey] = dispatcher;
    await client.check(call);
  }
  assert.deepEqual(seen.map((request) => request.byFetch), [false, true, true]);
});

test("a runtime without node:http uses fetch", async (t) => {
  t.mock.method(globalThis.process, "getBuiltinModule", () => undefined);
  const { client, seen } = await setUp(t, decide);
  await client.check(call);
  assert.ok(seen[0].byFetch);
});
