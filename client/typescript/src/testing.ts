/// <reference types="node" />
// A real node for a test, on free loopback ports. This is the entry point "@bursar-dev/client/testing".
import { spawn, type ChildProcess } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

import { Admin } from "./admin.js";
import { Client, type Options } from "./client.js";
import { BursarError } from "./errors.js";
import { NotFoundError } from "./problems.js";
import type { Integer, Usage } from "./wire.js";

const readyWithinMs = 60_000;
const readyPollMs = 25;
const closeClientsWithinMs = 5000;

// A test that times out or is killed runs no cleanup. So the node is the child of this script, which ends the node and
// deletes its data when the script's standard input closes. The system closes it however the test's process ends.
const supervisor = `
const [directory, program, ...args] = process.argv.slice(1);
const node = require("node:child_process").spawn(program, args, { stdio: ["ignore", "ignore", "inherit"] });
const stop = () => node.kill("SIGKILL");
process.stdin.on("end", stop).resume();
process.on("SIGINT", stop).on("SIGTERM", stop);
node.on("error", (error) => console.error(error.message + ": install bursar, or name the program in BURSAR_PROGRAM"));
node.on("close", () => {
  require("node:fs").rmSync(directory, { recursive: true, force: true });
  process.exit();
});
`;

export interface NodeOptions {
  /** The id of the node's account. Default: "acme". */
  account?: string;
  /** The path of the bursar program. Default: BURSAR_PROGRAM, or else the bursar in PATH. */
  program?: string;
}

/** NodeProcess is the process of a temporary node. */
class NodeProcess {
  readonly rootToken = randomUUID();
  log = "";
  hasExited = false;
  readonly #child: ChildProcess;
  readonly #exited: Promise<void>;
  #urls?: { url: string; adminURL: string };

  constructor(program: string) {
    const directory = mkdtempSync(join(tmpdir(), "bursartest-"));
    const addresses = ["http", "admin", "peer", "gossip"].map((name) => `--${name}-addr=127.0.0.1:0`);
    const flags = ["--node-id=test", `--data-dir=${join(directory, "data")}`, "--bootstrap-expect=1", "--insecure-peers"];
    const masterKey = join(directory, "master-key");
    writeFileSync(masterKey, randomBytes(32), { mode: 0o600 });
    const forWebhooks = [`--master-key-file=${masterKey}`, "--outbound-allow=127.0.0.1/32"];
    const serve = [program, "serve", ...flags, ...addresses, ...forWebhooks];
    // The node gets no setting of a real cluster.
    const env = { PATH: process.env.PATH, BURSAR_ROOT_TOKEN: this.rootToken };
    const child = spawn(process.execPath, ["-e", supervisor, directory, ...serve], { env, stdio: ["pipe", "ignore", "pipe"] });
    createInterface(child.stderr).on("line", (line) => this.#read(line));
    child.on("error", (error) => this.#read(error.message));
    this.#child = child;
    this.#exited = new Promise((resolve) => {
      child.on("close", () => {
        this.hasExited = true;
        resolve();
      });
    });
  }

  #read(line: string): void {
    this.log += `${line}\n`;
    if (!line.includes('"msg":"bursar is up"')) return;
    const { http, admin } = JSON.parse(line) as { http: string; admin: string };
    this.#urls = { url: `http://${http}`, adminURL: `http://${admin}` };
  }

  /** Waits until the node decides calls, and returns its addresses. */
  async ready(): Promise<{ url: string; adminURL: string }> {
    const signal = AbortSignal.timeout(readyWithinMs);
    while (!this.hasExited && !signal.aborted) {
      const urls = this.#urls;
      const response = urls && (await fetch(`${urls.url}/readyz`, { signal }).catch(() => undefined));
      await response?.body?.cancel();
      if (urls && response?.ok) return urls;
      await sleep(readyPollMs);
    }
    throw new BursarError(this.hasExited ? "the node has exited" : "the node is not ready in time");
  }

  stop(): Promise<void> {
    this.#child.stdin?.destroy();
    return this.#exited;
  }
}

/** TestNode is a temporary node with one account, the usual entity types and the built-in prices. */
export interface TestNode {
  readonly account: string;
  /** The URL of the data plane. */
  readonly url: string;
  /** The URL of the control plane. */
  readonly adminURL: string;
  /** A backend token of the account, for the code under test. */
  readonly token: string;
  /** BURSAR_ENDPOINT, BURSAR_ADMIN and BURSAR_TOKEN, for code that reads them. */
  readonly env: Record<string, string>;
  /** A client of the control plane with the root token, which sets up anything else. Webhooks may go to 127.0.0.1. */
  readonly admin: Admin;
  /** Returns a client with `token`, which is closed with the node. */
  client(options?: Options): Client;
  /** Gives an entity a hard limit that never resets, in the metric's smallest unit. A new entity is created as a user. */
  limit(entity: string, metric: string, limit: Integer): Promise<void>;
  /** Returns the sum of an entity's ledger lines, with those of the entities below it. */
  used(entity: string): Promise<Usage>;
  /** Returns what the node has logged so far. */
  log(): string;
  /** Ends the node and leaves its clients open, to show what a service does in an outage. */
  stop(): Promise<void>;
  /** Closes the clients, ends the node and deletes its data. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** Starts a node, which decides calls when the promise resolves. Declare it with `await using`, or close it. */
export async function startNode(options: NodeOptions = {}): Promise<TestNode> {
  const { account = "acme", program = process.env.BURSAR_PROGRAM || "bursar" } = options;
  const node = new NodeProcess(program);
  try {
    return await setUp(node, account);
  } catch (cause) {
    await node.stop();
    throw new BursarError(`${program} has not started: ${String(cause)}\n${node.log}`, { cause });
  }
}

/** Does what an operator does with the setup link, and creates the backend token. */
async function setUp(node: NodeProcess, account: string): Promise<TestNode> {
  const { url, adminURL } = await node.ready();
  const admin = new Admin({ endpoints: adminURL, token: node.rootToken });
  await admin.completeSetup({ account, account_name: account, email: "owner@example.test", password: randomUUID() });
  const { token } = await admin.createToken({ name: "test", role: "backend", account });
  const clients: Client[] = [];

  async function close(): Promise<void> {
    // Events that stay unsent would be deleted with the node anyway.
    await Promise.allSettled(clients.map((client) => client.close(node.hasExited ? 0 : closeClientsWithinMs)));
    await node.stop();
  }

  return {
    account,
    url,
    adminURL,
    token,
    admin,
    env: { BURSAR_ENDPOINT: url, BURSAR_ADMIN: adminURL, BURSAR_TOKEN: token },
    client(options = {}) {
      const client = new Client({ token: options.tokenSource ? undefined : token, ...options, endpoints: url });
      clients.push(client);
      return client;
    },
    limit: (entity, metric, limit) => putLimit(admin, account, entity, metric, limit),
    used: (entity) => sumLedger(admin, account, entity),
    log: () => node.log,
    stop: () => node.stop(),
    close,
    [Symbol.asyncDispose]: close,
  };
}

async function putLimit(admin: Admin, account: string, entity: string, capability: string, limit: Integer): Promise<void> {
  try {
    await admin.getEntity(account, entity);
  } catch (error) {
    if (!(error instanceof NotFoundError)) throw error;
    await admin.putEntities(account, { entities: [{ id: entity, type: "user" }] });
  }
  await admin.putAssignments(account, { assignments: [{ entity, capability, limit, cadence: "never" }] });
}

async function sumLedger(admin: Admin, account: string, entity: string): Promise<Usage> {
  const total: Usage = {};
  for await (const line of admin.iterLedger(account, { entity })) {
    for (const [metric, amount] of Object.entries(line.usage)) {
      const sum = BigInt(total[metric] ?? 0) + BigInt(amount);
      total[metric] = Number.isSafeInteger(Number(sum)) ? Number(sum) : sum;
    }
  }
  return total;
}
