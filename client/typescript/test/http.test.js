// The client's own connections, to servers on loopback.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { Socket } from "node:net";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { Client } from "@bursar-dev/client";

const call = { account: "acme", entities: ["zoë"], request_id: "r-1", quiet: true };
const dispatcherKey = Symbol.for("undici.globalDispatcher.2");
const denial = { allowed: false, message: "zoë" };
const decide = (_, response, { checks }) => response.end(JSON.stringify(checks ? { items: checks.map(() => denial) } : denial));

async function setUp(t, respond, options) {
  const seen = [];
  const server = createServer(async (request, response) => {
    const body = await json(request);
    seen.push({ url: request.url, body, socket: request.socket, agent: request.headers["user-agent"], byFetch: "sec-fetch-mode" in request.headers });
    respond(request, response, body);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const endpoints = `http://127.0.0.1:${server.address().port}/bursar/`;
  return { server, seen, client: new Client({ endpoints, token: "t", timeoutMs: 60_000, log() {}, ...options }) };
}

test("a burst of checks shares requests, and keeps the endpoint's path", async (t) => {
  const { client, seen } = await setUp(t, decide, { failOpen: true });
  const decisions = await Promise.all(Array.from({ length: 1000 }, () => client.check(call)));
  assert.ok(decisions.every((decision) => decision.message === "zoë"));
  assert.ok(seen.length < 100, `${seen.length} requests`);
  assert.deepEqual(new Set(seen.map((request) => request.url)), new Set(["/bursar/v1/check", "/bursar/v1/checks"]));
  assert.deepEqual(seen.flatMap(({ body }) => body.checks ?? body), Array(1000).fill(call));
  assert.ok(seen.every((request) => !request.byFetch && request.agent === "bursar-client-typescript"));
});

for (const [name, die] of Object.entries({ reset: (socket) => socket.resetAndDestroy(), silent() {} })) {
  test(`after one ${name} connection, its idle siblings are dropped`, async (t) => {
    const dead = new Set();
    const gathered = Promise.withResolvers();
    const respond = async (request, response) => {
      if (seen.length === 20) gathered.resolve();
      await gathered.promise;
      if (dead.has(request.socket)) return die(request.socket);
      response.end('{"allowed":true,"accepted":1}');
    };
    const { client, seen } = await setUp(t, respond, { timeoutMs: 2000 });
    await Promise.all(Array.from({ length: 20 }, (_, i) => client.ingest([{ id: `e${i}`, usage: {} }])));
    for (const { socket } of seen) dead.add(socket);
    for (let i = 0; i < 4; i++) await client.check(call);
    assert.equal(seen.slice(20).filter(({ socket }) => dead.has(socket)).length, 1);
  });
}

/** Holds back new connections until `open` is called, as a long round trip does. */
function delayConnections(t) {
  const { promise: opened, resolve: open } = Promise.withResolvers();
  const { connect } = Socket.prototype;
  const sockets = [];
  t.mock.method(Socket.prototype, "connect", function (...options) {
    sockets.push(this);
    void opened.then(() => this.destroyed || connect.apply(this, options));
    return this;
  });
  return { sockets, open };
}

test("a connection that is made too late for its try is kept, and the try sends nothing", async (t) => {
  const { client, seen } = await setUp(t, decide, { timeoutMs: 1000 });
  const { sockets, open } = delayConnections(t);
  await assert.rejects(client.reserve({ ...call, request_id: "late" }), { name: "UnavailableError", outcomeUnknown: false });
  const made = sockets.length;
  open();
  await Promise.all(sockets.map((socket) => once(socket, "free")));
  await client.check(call);
  assert.deepEqual([sockets.length, seen.map((request) => request.body.request_id)], [made, [call.request_id]]);
});

test("a new connection whose response comes too late for its try is kept", async (t) => {
  const failed = Promise.withResolvers();
  const respond = (...exchange) => failed.promise.then(() => decide(...exchange));
  const { client, seen } = await setUp(t, respond, { timeoutMs: 3000 });
  const { sockets, open } = delayConnections(t);
  const checked = client.check(call);
  await sleep(750);
  open();
  while (sockets.length < 2) await sleep(1); // the second try has begun
  failed.resolve();
  await Promise.all([once(sockets[0], "free"), checked]);
  assert.equal(seen[0].socket.destroyed, false);
});

test("few connections are kept for a node that accepts none", async (t) => {
  const { client } = await setUp(t, decide, { ingestTimeoutMs: 100 });
  const { sockets, open } = delayConnections(t);
  await Promise.allSettled(Array.from({ length: 50 }, (_, i) => client.ingest([{ id: `e${i}`, usage: {} }])));
  assert.equal(sockets.filter((socket) => !socket.destroyed).length, 8);
  open();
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
