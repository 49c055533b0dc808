import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { after, test, type TestContext } from "node:test";

import type { LanguageModelV4, LanguageModelV4Prompt } from "@ai-sdk/provider";
import { DeniedError } from "@bursar-dev/client";
import { startNode } from "@bursar-dev/client/testing";
import { APICallError, generateText, streamText, wrapLanguageModel } from "ai";

import { budgetMiddleware } from "../src/middleware.ts";
import { eventually } from "./eventually.ts";
import { callCost, Provider } from "./provider.ts";

const node = await startNode();
after(() => node.close());
const bursar = node.client({ timeoutMs: 30_000 });

const call = { prompt: "Hi", maxOutputTokens: 500 };
const prompt: LanguageModelV4Prompt = [{ role: "user", content: [{ type: "text", text: "Hi" }] }];

/** Returns a governed model for a new user, whose limit has room for one reservation at a time. */
async function setUp(t: TestContext): Promise<{ user: string; provider: Provider; model: LanguageModelV4 }> {
  const user = randomUUID();
  await node.limit(user, "output_tokens", 900);
  const provider = new Provider();
  t.after(() => provider[Symbol.dispose]());
  const model = wrapLanguageModel({ model: await provider.start(), middleware: budgetMiddleware(bursar, { entities: [user] }) });
  return { user, provider, model };
}

/** Waits until the user's ledger has exactly one line, with these output tokens and this basis. */
function assertCharged(user: string, outputTokens: number, basis: "told" | "held"): Promise<void> {
  return eventually(async () => {
    const lines = await Array.fromAsync(node.admin.iterLedger(node.account, { entity: user }));
    assert.deepEqual(lines.map((line) => [line.usage.output_tokens, line.basis]), [[outputTokens, basis]]);
  });
}

test("calls cost what the provider reports, and a call that does not fit is not made", async (t) => {
  const { user, provider, model } = await setUp(t);
  assert.equal((await generateText({ model, ...call })).text, "Hello there.");
  assert.equal(await streamText({ model, ...call }).text, "Hello there.");
  await assert.rejects(generateText({ model, ...call }), DeniedError);
  await assert.rejects(async () => model.doStream({ ...call, prompt }), DeniedError);
  assert.equal(provider.calls, 2);
  assert.equal((await node.used(user)).usd, 2 * callCost);
});

for (const abandon of ["cancels", "stops reading"]) {
  test(`a stream is reserved while it runs, and settled exactly if its caller ${abandon}`, async (t) => {
    const { user, provider, model } = await setUp(t);
    const resumed = Promise.withResolvers<void>();
    provider.pause = resumed.promise;
    const reader = (await model.doStream({ ...call, prompt })).stream.getReader();
    await reader.read();
    if (abandon === "cancels") await reader.cancel();
    await assert.rejects(generateText({ model, ...call }), DeniedError);
    resumed.resolve();
    await assertCharged(user, 400, "told");
  });
}

for (const ending of ["is aborted", "is cut", "has no usage"]) {
  test(`a stream that ${ending} is charged its reservation, as an estimate`, async (t) => {
    const { user, provider, model } = await setUp(t);
    const resumed = Promise.withResolvers<void>();
    provider.pause = resumed.promise;
    if (ending === "is cut") provider.behaviour = "cut";
    if (ending === "has no usage") provider.behaviour = "omit usage";
    const aborter = new AbortController();
    await model.doStream({ ...call, prompt, abortSignal: aborter.signal });
    if (ending === "is aborted") aborter.abort();
    else resumed.resolve();
    await assertCharged(user, 500, "held");
  });
}

test("a call that the provider refuses costs nothing, and frees its reservation", async (t) => {
  const { user, provider, model } = await setUp(t);
  provider.behaviour = "refuse";
  await assert.rejects(generateText({ model, ...call }), APICallError);
  await assert.rejects(async () => model.doStream({ ...call, prompt }), APICallError);
  provider.behaviour = "complete";
  await generateText({ model, ...call });
  assert.equal((await node.used(user)).usd, callCost);
});

test("a call whose cost has no bound is not made", async (t) => {
  const { provider, model } = await setUp(t);
  await assert.rejects(generateText({ model, prompt: "Hi" }), /maxOutputTokens/);
  const image = { type: "file", mediaType: "image/png", data: new Uint8Array(8) } as const;
  await assert.rejects(generateText({ model, maxOutputTokens: 500, messages: [{ role: "user", content: [image] }] }), /cost of files/);
  assert.equal(provider.calls, 0);
});
