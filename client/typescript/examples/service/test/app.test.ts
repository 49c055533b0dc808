import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { after, test } from "node:test";

import { Admin } from "@bursar-dev/client";
import { startNode } from "@bursar-dev/client/testing";
import { serve } from "@hono/node-server";
import { Webhook } from "standardwebhooks";

import { createApp } from "../src/app.ts";
import { eventually } from "./eventually.ts";
import { Provider } from "./provider.ts";

const node = await startNode();
after(() => node.close());
const { account } = node;

// What an operator does once. A call reserves about 0.55 credits and uses 0.42, so two calls fit into the plan.
await node.admin.putCapabilities({ capabilities: [{ id: "credits", unit: "credit", decimals: 2, from_cost: { rate: "100" } }] });
await node.admin.putPolicy(account, "trial", { allowance: { capability: "credits", amount: 100, cadence: "month" } });

// The channel needs the server's address, and the service needs the channel's secret.
const server = serve({ fetch: (request) => app.fetch(request), hostname: "127.0.0.1", port: 0 });
await once(server, "listening");
const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
const channel = await node.admin.putChannel(account, "service", { type: "webhook", url: `${url}/webhook`, events: ["budget.*"] });
const webhookSecret = channel.secret!;

// The service has only the backend token.
const provider = new Provider();
const app = createApp({
  bursar: node.client({ timeoutMs: 10_000 }),
  admin: new Admin({ endpoints: node.adminURL, token: node.token }),
  account,
  plan: "trial",
  model: await provider.start(),
  webhookSecret,
});
after(() => {
  server.close();
  provider[Symbol.dispose]();
});

function post(path: string, form: Record<string, string>, cookie = ""): Promise<Response> {
  return fetch(url + path, { method: "POST", body: new URLSearchParams(form), headers: { cookie }, redirect: "manual" });
}

/** Signs up, and returns the session's cookie. */
async function signUp(company: string, name: string, cookie?: string): Promise<string> {
  const response = await post("/signup", { company, name }, cookie);
  assert.equal(response.status, 303);
  return response.headers.getSetCookie()[0]!.split(";")[0]!;
}

async function ask(cookie: string): Promise<string> {
  const response = await post("/ask", { prompt: "Hi" }, cookie);
  return `${response.status} ${await response.text()}`;
}

async function usagePage(cookie: string): Promise<string> {
  return (await fetch(`${url}/usage`, { headers: { cookie } })).text();
}

/** Returns the cells of the usage page's rows. */
async function usage(cookie: string): Promise<string[][]> {
  const rows = (await usagePage(cookie)).matchAll(/<th scope="row">(.*?)<\/th><td>(.*?)<\/td><td>(.*?)<\/td>/g);
  return Array.from(rows, (row) => row.slice(1));
}

test("a customer is served until its credits are spent, and signing up again gives it no more", async () => {
  const ada = await signUp("Initech", "Ada");
  const callsBefore = provider.calls;
  assert.equal(await ask(ada), "200 Hello there.");
  assert.equal(await ask(ada), "200 Hello there.");
  assert.match(await ask(ada), /^429 .*credits/);
  assert.match(await ask(await signUp("Initech", "Ada", ada)), /^429 /);
  assert.equal(provider.calls - callsBefore, 2);
  assert.deepEqual(await usage(ada), [["Initech", "0.84", "0.16"], ["Ada", "0.84", "0.16"]]);
});

test("a user who leaves in the middle of a response pays for what the provider bills", async () => {
  const ben = await signUp("Hooli", "Ben");
  const resumed = Promise.withResolvers<void>();
  provider.pause = resumed.promise;
  const response = await post("/ask", { prompt: "Hi" }, ben);
  await response.body?.cancel();
  await usage(ben); // a round trip, in which the service sees the connection close
  resumed.resolve();
  await eventually(async () => assert.deepEqual(await usage(ben), [["Hooli", "0.42", "0.58"], ["Ben", "0.42", "0.58"]]));
});

test("a response that the provider cuts off does not look complete", async (t) => {
  t.mock.method(console, "error", () => {});
  t.after(() => (provider.behaviour = "complete"));
  provider.behaviour = "cut";
  const resumed = Promise.withResolvers<void>();
  provider.pause = resumed.promise;
  const response = await post("/ask", { prompt: "Hi" }, await signUp("Stark", "Gil"));
  resumed.resolve();
  await assert.rejects(response.text());
});

test("the usage page has only the customer's own tree, with names as text", async () => {
  await signUp("Another customer", "Cat");
  const names = (await usage(await signUp("<b>R&D</b>", '"Dan"'))).map(([name]) => name);
  assert.deepEqual(names, ["&lt;b&gt;R&amp;D&lt;/b&gt;", "&quot;Dan&quot;"]);
});

test("a request without a session or a field is refused", async () => {
  assert.match(await ask("session=unknown"), /^401 /);
  assert.equal((await fetch(`${url}/usage`)).status, 401);
  assert.equal((await post("/signup", { company: "Initech", name: " " })).status, 400);
});

test("a node's webhook reaches the page of its customer alone", async () => {
  const eve = await signUp("Umbrella", "Eve");
  const fay = await signUp("Vandelay", "Fay");
  for (let i = 0; i < 3; i++) await ask(eve);
  await eventually(async () => assert.match(await usagePage(eve), /Latest alert: budget\./));
  assert.doesNotMatch(await usagePage(fay), /Latest alert/);
});

test("a webhook that is unsigned, altered or old is refused", async () => {
  const body = JSON.stringify({ data: { seq: 1, event: "budget.exhausted", customer: "nobody" } });
  const signed = (at: Date): Record<string, string> => ({
    "webhook-id": "1",
    "webhook-timestamp": String(Math.floor(at.getTime() / 1000)),
    "webhook-signature": new Webhook(webhookSecret).sign("1", at, body),
  });
  const deliver = async (body: string, headers: Record<string, string>) => (await fetch(`${url}/webhook`, { method: "POST", body, headers })).status;
  assert.equal(await deliver(body, signed(new Date())), 204);
  assert.equal(await deliver(body, {}), 401);
  assert.equal(await deliver(body.replace("nobody", "somebody"), signed(new Date())), 401);
  assert.equal(await deliver(body, signed(new Date(Date.now() - 3_600_000))), 401);
});
