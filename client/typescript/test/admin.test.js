// The control plane's client. cmd/bursar/e2e/clients runs it against a real cluster, too.
import assert from "node:assert/strict";
import { ReadableStream } from "node:stream/web";
import { test } from "node:test";

import { Admin, NotFoundError, ProblemError } from "@bursar-dev/client";

const reset = new TypeError("fetch failed");
const refused = new TypeError("fetch failed", { cause: { code: "ECONNREFUSED" } });
const problem = (status, code) => Response.json({ code }, { status, headers: { "Content-Type": "application/problem+json" } });

/** A client that gets these responses or errors in turn. `seen` lists the paths of its requests. */
function setUp(...responses) {
  const seen = [];
  const fetch = async (url) => {
    const response = responses[seen.push(url.replace(/.*:\d/, "")) - 1];
    if (response instanceof Error) throw response;
    return response;
  };
  return { admin: new Admin({ endpoints: ["http://127.0.0.1:1", "http://127.0.0.1:2"], token: "bt_secret", fetch }), seen };
}

test("pages are fetched as they are needed, with the same filter", async () => {
  const { admin, seen } = setUp(...[[[1], "a"], [[], "b"], [[2], null]].map(([items, next]) => Response.json({ items, next })));
  const got = [];
  for await (const key of admin.iterKeys("acme", { entity: "e" })) got.push([key, seen.length]);
  assert.deepEqual(got, [[1, 1], [2, 3]]);
  assert.deepEqual(seen.map((path) => path.split("?")[1]), ["", "&after=a", "&after=b"].map((after) => `limit=1000&entity=e${after}`));
});

test("ids and parameters are encoded, and an id cannot lead to another route", async () => {
  const { admin, seen } = setUp(Response.json({}));
  await admin.listLedger("a/b?c", { from: new Date(0), unpriced: true, key: undefined });
  assert.deepEqual(seen, ["/v1/accounts/a%2Fb%3Fc/ledger?from=1970-01-01T00%3A00%3A00.000Z&unpriced=true"]);
  for (const id of ["", ".", "..", undefined]) await assert.rejects(admin.revokeKey("acme", id), /id must be an id/);
});

test("an error has the class of its code", async () => {
  for (const [code, errorClass] of [["not_found", NotFoundError], ["newer", ProblemError]]) {
    const error = await setUp(problem(404, code)).admin.getAccount("acme").catch((error) => error);
    assert.deepEqual([error.constructor, error.name, error.code], [errorClass, errorClass.name, code]);
  }
});

test("a write that may have happened is not repeated", async () => {
  for (const failure of [reset, problem(503, "unavailable")]) {
    const { admin, seen } = setUp(refused, failure);
    await assert.rejects(admin.createKey("acme", { entity: "e" }), { name: "UnavailableError", outcomeUnknown: true });
    assert.equal(seen.length, 2);
  }
});

test("a delete whose response is lost succeeds", async () => {
  const { admin } = setUp(reset, problem(404, "not_found"), problem(404, "not_found"));
  await admin.deletePolicy("acme", "p");
  await assert.rejects(admin.deletePolicy("acme", "p"), NotFoundError);
});

test("a download that is cut off throws", async () => {
  const { admin } = setUp(new Response(new ReadableStream({ pull: (stream) => stream.error(reset) })));
  await assert.rejects(admin.downloadLedger("acme", {}, "text/csv").next(), /incomplete/);
});

test("a put that only creates says so, and is not repeated", async () => {
  const sent = [];
  const fetch = async (_, { headers }) => {
    if (sent.push(headers["If-None-Match"]) > 1) throw new TypeError("the response was lost");
    return Response.json({});
  };
  const admin = new Admin({ endpoints: "http://127.0.0.1:1", token: "bt_secret", fetch });
  await admin.putPolicy("acme", "p", {});
  await assert.rejects(admin.putPolicy("acme", "p", {}, { createOnly: true }), { outcomeUnknown: true });
  assert.deepEqual(sent, [undefined, "*"]);
});
