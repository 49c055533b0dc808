// The service's settings, start and shutdown. README.md lists the variables.
import { openai } from "@ai-sdk/openai";
import { Admin, Client } from "@bursar-dev/client";
import { serve } from "@hono/node-server";

import { createApp } from "./app.ts";
import { stubModel } from "./stub-model.ts";

const { PORT = "8000", PLAN = "trial", OPENAI_MODEL, WEBHOOK_SECRET } = process.env;

const bursar = new Client();
const admin = new Admin();
const adminWith = (token: string): Admin => new Admin({ token });
const account = (await admin.getMe()).token?.account;
if (!account) throw new Error("BURSAR_TOKEN must be a backend token, which belongs to one account.");

const model = OPENAI_MODEL ? openai(OPENAI_MODEL) : stubModel;
const app = createApp({ bursar, admin, adminWith, account, plan: PLAN, model, webhookSecret: WEBHOOK_SECRET });
const server = serve({ fetch: app.fetch, hostname: "127.0.0.1", port: Number(PORT) }, ({ port }) => {
  console.log(`Sign up at http://127.0.0.1:${port}/`);
});

for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => server.close());

// An abandoned stream outlasts its request, so the client is closed only when nothing else is left to run.
process.once("beforeExit", () => void bursar.close());
