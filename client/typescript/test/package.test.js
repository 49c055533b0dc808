// The package as projects of each kind compile and run it.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { after, test } from "node:test";
import { fileURLToPath, URL } from "node:url";

const root = fileURLToPath(new URL("..", import.meta.url));
const project = mkdtempSync(join(tmpdir(), "bursar-project-"));
after(() => rmSync(project, { recursive: true }));
for (const name of ["package.json", "dist"]) {
  cpSync(join(root, name), join(project, "node_modules/@bursar-dev/client", name), { recursive: true });
}

function node(...args) {
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: project, encoding: "utf8", env: {} });
  assert.equal(status, 0, stdout + stderr);
  return stdout + stderr;
}

// Prints the last word of each request's path.
const client = `new Client({
  endpoints: "http://127.0.0.1:1", token: "t", timeoutMs: 60000,
  fetch: async (url) => {
    console.log(String(url).split("/").pop());
    return Response.json({ allowed: true, reservation: "rsv_1", accepted: 1, released: {} });
  },
})`;

const program = `
import { type Admin, Client, DeniedError, type Reservation } from "@bursar-dev/client";
import type { Key } from "@bursar-dev/client/control";
// @ts-expect-error: the code is misspelled
export const isSpent = (error: DeniedError, key: Key) => error.code === "budget_exausted" && key.id;
export async function secrets(admin: Admin): Promise<[string, string, string, Key]> {
  const key = await admin.createKey("shop", { entity: "shop" });
  return [key.id, key.secret, (await admin.createToken({ name: "ci", role: "service" })).token, await admin.putKey("shop", key.id, key)];
}
// The shapes of libraries' usage. An interface has no index signature, so it does not pass for Bursar's own amounts.
interface AISDKUsage {
  inputTokens: number | undefined;
  inputTokenDetails: { cacheReadTokens: number | undefined };
  outputTokens: number | undefined;
  raw?: object;
}
interface ConverseUsage { inputTokens: number | undefined; totalTokens: number | undefined; cacheDetails?: { ttl: string }[] }
interface LangChainUsage { input_tokens: number; output_tokens: number; input_token_details?: { cache_read?: number } }
export function report(reservation: Reservation, usage: AISDKUsage | ConverseUsage | LangChainUsage | undefined): void {
  reservation.report(usage);
  // @ts-expect-error: the usage is not awaited
  reservation.report(Promise.resolve(usage));
}
void (async () => {
  await using client = ${client};
  await using reservation = await client.reserve({});
  reservation.report({ prompt_tokens: 1, completion_tokens: 2 });
})();
`;

for (const [module, ...files] of [["commonjs", "a.ts"], ["node16", "b.cts", "c.mts"]]) {
  test(`a project with module ${module} compiles, and disposes with await using`, () => {
    for (const file of files) writeFileSync(join(project, file), program);
    const tsc = join(root, "node_modules/typescript/bin/tsc");
    node(tsc, "--strict", "--skipDefaultLibCheck", "--module", module, "--target", "es2022", "--lib", "es2022,dom,esnext.disposable", ...files);
    for (const file of files) assert.equal(node(file.replace(/ts$/, "js")), "check\ningest\n");
  });
}

test("a block that never ends keeps no process alive", () => {
  const source = `const { Client } = require("@bursar-dev/client"); ${client}.withReservation({}, () => new Promise(() => {}))`;
  assert.equal(node("-e", source), "check\nrelease\n");
});

test("a loader that cannot require ES modules gets the CommonJS build", () => {
  assert.match(node("--no-require-module", "-p", `require("@bursar-dev/client").Client.name + require.resolve("@bursar-dev/client")`), /^Client.*cjs/);
});

test("an exit ends open reservations, and process.exit logs what it drops", () => {
  const open = `const { Client } = require("@bursar-dev/client"); const client = ${client};`;
  assert.equal(node("-e", `${open} client.reserve({}).then((r) => r.report({ tokens: 1 }))`), "check\ningest\n");
  assert.equal(node("-e", `${open} client.reserve({})`), "check\nrelease\n");
  const dropped = node("-e", `${open} client.reserve({}).then(() => { client.record({ usage: {} }); process.exit(); })`);
  assert.match(dropped, /1 reservations unsettled[^]*1 events unsent/);
});
