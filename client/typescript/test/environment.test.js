import assert from "node:assert/strict";
import process from "node:process";
import { beforeEach, test } from "node:test";

import { Admin, Client } from "@bursar-dev/client";

beforeEach(() => {
  process.env.BURSAR_ENDPOINT = "http://127.0.0.1:1";
  process.env.BURSAR_ADMIN = "http://127.0.0.1:2";
  process.env.BURSAR_TOKEN = "bt_environment\n";
});

/** Returns the first request of a Client and of an Admin with these options, each as its URL and its token. */
async function requestsWith(options) {
  const seen = [];
  const fetch = async (url, { headers }) => {
    seen.push(`${url.split("?")[0]} ${headers.Authorization}`);
    return Response.json({ allowed: true });
  };
  await new Client({ ...options, fetch }).check({});
  await new Admin({ ...options, fetch }).getMe();
  return seen;
}

test("clients are made from the environment alone", async () => {
  for (const Class of [Client, Admin]) assert.doesNotThrow(() => new Class());
  assert.deepEqual(await requestsWith({}), ["http://127.0.0.1:1/v1/check Bearer bt_environment", "http://127.0.0.1:2/v1/me Bearer bt_environment"]);
});

test("an option wins over its variable", async () => {
  const endpoints = "http://127.0.0.1:3";
  for (const given of [{ token: "bt_given" }, { tokenSource: () => "bt_given" }]) {
    assert.deepEqual(await requestsWith({ endpoints, ...given }), [`${endpoints}/v1/check Bearer bt_given`, `${endpoints}/v1/me Bearer bt_given`]);
  }
});

test("the token in the environment goes to no other address", () => {
  for (const Class of [Client, Admin]) assert.throws(() => new Class({ endpoints: "http://127.0.0.1:3" }), /^TypeError: token: /);
});

test("a bad endpoint is named by its variable and its number, without its password", () => {
  process.env.BURSAR_ADMIN = "127.0.0.1:2,ada:secret@127.0.0.1:3";
  assert.throws(() => new Admin(), /^TypeError: BURSAR_ADMIN: endpoint 2 is not a URL like http:..host:port$/);
});

test("a variable may list several nodes", async () => {
  process.env.BURSAR_ENDPOINT = "http://127.0.0.1:1, 127.0.0.1:3,";
  const fetch = async (url) => (url.startsWith("http://127.0.0.1:3/") ? Response.json({ allowed: true }) : new Response("", { status: 503 }));
  assert.equal((await new Client({ fetch, timeoutMs: 60_000 }).check({})).allowed, true);
});

for (const [Class, name] of [[Client, "BURSAR_ENDPOINT"], [Client, "BURSAR_TOKEN"], [Admin, "BURSAR_ADMIN"], [Admin, "BURSAR_TOKEN"]]) {
  test(`${Class.name} names ${name} if it is empty or unset`, () => {
    process.env[name] = "";
    assert.throws(() => new Class(), new RegExp(`^TypeError: .*${name} is not set`));
    delete process.env[name];
    assert.throws(() => new Class(), new RegExp(`^TypeError: .*${name} is not set`));
  });
}
