// These tests need the bursar program, in BURSAR_PROGRAM or in PATH.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { Admin, UnavailableError } from "@bursar-dev/client";
import { startNode } from "@bursar-dev/client/testing";

test("a node enforces a limit and keeps a ledger, until it is stopped", async () => {
  await using node = await startNode({ account: "shop" });
  await node.limit("ada", "requests", 1);
  const client = node.client();

  const call = { entities: ["ada"], usage: { requests: 1 } };
  assert.equal((await client.check(call)).allowed, true);
  await client.ingest([{ id: "first", ...call }]);
  assert.equal((await client.check(call)).code, "budget_exhausted");
  assert.deepEqual(await node.used("ada"), { requests: 1 });

  const { token } = await new Admin({ endpoints: node.env.BURSAR_ADMIN, token: node.env.BURSAR_TOKEN }).getMe();
  assert.deepEqual([token.role, token.account], ["backend", "shop"]);
  await node.stop();
  await assert.rejects(node.client({ timeoutMs: 100 }).check(call), UnavailableError);
});

test("a missing program is reported with the variable that names one", async () => {
  await assert.rejects(startNode({ program: join(tmpdir(), "no-such-bursar") }), /ENOENT.*BURSAR_PROGRAM/);
});

test("a test that is killed leaves neither its node nor its data", { timeout: 120_000 }, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "bursar-killed-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const source = `require("@bursar-dev/client/testing").startNode().then((node) => console.log(node.url))`;
  const env = { ...process.env, TMPDIR: directory };
  const killed = spawn(process.execPath, ["-e", source], { cwd: import.meta.dirname, env, stdio: ["ignore", "pipe", "inherit"] });
  await once(killed.stdout, "data");
  assert.equal(readdirSync(directory).length, 1);
  killed.kill("SIGKILL");
  // The data is deleted only after the node has exited.
  while (readdirSync(directory).length > 0) await sleep(25, undefined, { signal: t.signal });
});
