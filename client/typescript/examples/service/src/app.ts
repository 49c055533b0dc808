// The service's routes. Each customer is an entity in the vendor's account, on a plan with monthly credits.
import { randomUUID } from "node:crypto";

import type { LanguageModelV4 } from "@ai-sdk/provider";
import { BursarError, DeniedError, type Admin, type Client } from "@bursar-dev/client";
import type { TreeRow } from "@bursar-dev/client/control";
import { RetryError, streamText, wrapLanguageModel, type TextStreamPart, type ToolSet } from "ai";
import { Hono, type Context } from "hono";
import { bodyLimit } from "hono/body-limit";
import { HTTPException } from "hono/http-exception";

import { budgetMiddleware } from "./middleware.ts";
import { signUpPage, usagePage } from "./pages.ts";
import { Sessions } from "./sessions.ts";
import { Alerts } from "./webhook.ts";

const maxBodyBytes = 64 * 1024;
const maxNameBytes = 256;
const maxPromptBytes = 10_000;
const maxOutputTokens = 500;
const modelTimeoutMs = 120_000;
const embedTokenTTLMs = 60_000;

export interface Config {
  /** Both clients have the same backend token, and all requests share them. */
  bursar: Client;
  admin: Admin;
  /** Returns a client of the same cluster that has another token. */
  adminWith: (token: string) => Admin;
  /** The vendor's own account, and the plan that a new customer gets. */
  account: string;
  plan: string;
  model: LanguageModelV4;
  /** The secret of the alert channel, whsec_…. Without it, the service has no webhook. */
  webhookSecret?: string;
}

export function createApp({ bursar, admin, adminWith, account, plan, model, webhookSecret }: Config): Hono {
  const sessions = new Sessions();
  const alerts = webhookSecret ? new Alerts(webhookSecret) : undefined;
  const app = new Hono();
  app.use(bodyLimit({ maxSize: maxBodyBytes }));

  /** Reads a customer's tree with an embed token. With the backend token, `spendable` could show the vendor's own budgets. */
  async function readTree(customer: string): Promise<TreeRow[]> {
    const capabilities = ["credits"];
    const permissions = ["entity:read", "assignment:read", "usage:read"];
    const { token } = await admin.createEmbed(account, { entity: customer, capabilities, permissions, ttl_ms: embedTokenTTLMs });
    return Array.fromAsync(adminWith(token).iterTree(account, { rows: "entities", subtree: customer, capabilities }));
  }

  app.get("/", (c) => c.html(signUpPage()));

  // One call creates the customer, its plan and its user, or nothing. A repeat leaves the plan and its balance alone.
  app.post("/signup", async (c) => {
    const company = await nameField(c, "company");
    const name = await nameField(c, "name");
    const member = sessions.find(c) ?? { customer: `customer-${randomUUID()}`, user: `user-${randomUUID()}` };
    await admin.syncEntities(account, member.customer, { plan, name: company, entities: [{ id: member.user, type: "user", name }] });
    sessions.start(c, member);
    return c.redirect("/usage", 303);
  });

  app.post("/ask", async (c) => {
    const { customer, user } = sessions.require(c);
    const result = streamText({
      model: wrapLanguageModel({ model, middleware: budgetMiddleware(bursar, { entities: [customer, user] }) }),
      prompt: await field(c, "prompt", maxPromptBytes),
      maxOutputTokens,
      // The request's own signal is not passed on: a call that is aborted reports no usage, and costs all that it has reserved.
      abortSignal: AbortSignal.timeout(modelTimeoutMs),
      onError() {}, // textOf throws the error
    });
    const text = textOf(result.stream);
    const first = await text.next(); // a refusal comes before any text, while the status can still say so
    async function* all(): AsyncGenerator<Buffer> {
      if (!first.done) yield Buffer.from(first.value);
      for await (const piece of text) yield Buffer.from(piece);
    }
    const headers = { "Content-Type": "text/plain; charset=utf-8", "X-Content-Type-Options": "nosniff" };
    return new Response(all(), { headers });
  });

  app.get("/usage", async (c) => {
    const { customer } = sessions.require(c);
    const rows = await readTree(customer);
    return c.html(usagePage(rows, alerts?.latest(customer)));
  });

  if (alerts) {
    app.post("/webhook", async (c) => {
      const isAuthentic = alerts.receive(await c.req.text(), c.req.header());
      return c.body(null, isAuthentic ? 204 : 401);
    });
  }

  app.onError((error, c) => {
    if (error instanceof HTTPException) return error.getResponse();
    // The message names no budget above the customer, so the customer may read it.
    if (error instanceof DeniedError) return c.text(`${error.decision.message ?? "This call is not allowed."}\n`, 429);
    console.error(`${c.req.path}: ${String(error)}`);
    if (error instanceof BursarError) return c.text("Please retry.\n", 503);
    return c.text("The request has failed.\n", 500);
  });
  return app;
}

/** Returns a field of the request's form, or responds with 400. */
async function field(c: Context, name: string, maxBytes: number): Promise<string> {
  const form = await c.req.parseBody().catch(() => undefined);
  const value = form?.[name];
  const text = typeof value === "string" ? value.trim() : "";
  if (text.length > 0 && Buffer.byteLength(text) <= maxBytes) return text;
  throw new HTTPException(400, { message: `Give a ${name} of 1 to ${maxBytes} bytes.\n` });
}

/** Returns a field that Bursar accepts as an entity's name, or responds with 400. */
async function nameField(c: Context, name: string): Promise<string> {
  const text = await field(c, name, maxNameBytes);
  if (/\p{Cc}/u.test(text)) throw new HTTPException(400, { message: `Give a ${name} without control characters.\n` });
  return text;
}

/** Yields a response's text, and throws its errors. The AI SDK's textStream would leave the errors out. */
async function* textOf(parts: AsyncIterable<TextStreamPart<ToolSet>>): AsyncGenerator<string, void> {
  for await (const part of parts) {
    if (part.type === "text-delta") yield part.text;
    if (part.type === "error") throw RetryError.isInstance(part.error) ? part.error.lastError : part.error;
    if (part.type === "abort") throw new Error("the model has not finished in time");
  }
}
