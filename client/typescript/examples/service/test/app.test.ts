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
  adminWith: (token) => new Admin({ endpoints: node.adminURL, token }),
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

/** Returns the headers that a node would send with a webhook's body. */
function signed(body: string, at = new Date()): Record<string, string> {
  return {
    "webhook-id": "1",
    "webhook-timestamp": String(Math.floor(at.getTime() / 1000)),
    "webhook-signature": new Webhook(webhookSecret).sign("1", at, body),
  };
}

async function deliver(body: string, headers: Record<string, string>): Promise<number> {
  return (await fetch(`${url}/webhook`, { method: "POST", body, headers })).status;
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

test("the usage page does not show the vendor's own budget", async (t) => {
  const limitVendor = (limit: number | null) =>
    node.admin.putAssignments(account, { assignments: [{ entity: account, capability: "credits", limit, cadence: "never" }] });
  const ida = await signUp("Wonka", "Ida");
  t.after(() => limitVendor(null));
  await limitVendor(77);
  const vendorsView = await Array.fromAsync(node.admin.iterTree(account, { rows: "entities", capabilities: ["credits"] }));
  assert.equal(vendorsView.find(({ name }) => name === "Wonka")?.spendable, 77);
  assert.deepEqual(await usage(ida), [["Wonka", "0.00", "1.00"], ["Ida", "0.00", "1.00"]]);
});

test("a name that Bursar would refuse, or a broken form, gets a 400", async () => {
  for (const name of ["a\0b", "two\nlines", "\u0085x", "漢".repeat(86), "x".repeat(257)]) {
    assert.equal((await post("/signup", { company: name, name: "Ada" })).status, 400, name);
    assert.equal((await post("/signup", { company: "Initech", name })).status, 400, name);
  }
  await signUp("漢".repeat(85), "Zoë");
  const headers = { "Content-Type": "multipart/form-data" };
  assert.equal((await fetch(`${url}/signup`, { method: "POST", body: "no form", headers })).status, 400);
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
  assert.equal(await deliver(body, signed(body)), 204);
  assert.equal(await deliver(body, {}), 401);
  assert.equal(await deliver(body.replace("nobody", "somebody"), signed(body)), 401);
  assert.equal(await deliver(body, signed(body, new Date(Date.now() - 3_600_000))), 401);
});

test("an alert about the vendor's costs for a customer stays off that customer's page", async () => {
  const joy = await signUp("Cyberdyne", "Joy");
  const entities = await Array.fromAsync(node.admin.iterEntities(account));
  const customer = entities.find(({ name }) => name === "Cyberdyne")?.id;
  async function pageAfterAlert(capability: string): Promise<string> {
    const body = JSON.stringify({ data: { seq: 1, event: "budget.exhausted", customer, entity: customer, capability } });
    assert.equal(await deliver(body, signed(body)), 204);
    return usagePage(joy);
  }
  assert.doesNotMatch(await pageAfterAlert("usd"), /Latest alert/);
  assert.match(await pageAfterAlert("credits"), /Latest alert/);
});
