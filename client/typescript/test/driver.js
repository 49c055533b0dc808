// Performs the steps of cmd/bursar/e2e/clients, which describes them: one JSON line in, one out.
// The argument is the URL of the compiled package.
import { Buffer } from "node:buffer";
import { once } from "node:events";
import process from "node:process";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers";
import { setTimeout as sleep } from "node:timers/promises";
import { parentPort, Worker, workerData } from "node:worker_threads";

const bursar = await import(process.argv[2]);

class ProviderError extends Error {}

let client;
let opening; // the step that has made it
let token; // what the token source returns
let decisions = 0; // since the last result

const logged = []; // since the last result; the lines of an exit are read from standard error

function log(line) {
  logged.push(line);
  process.stderr.write(line + "\n");
}

function report(reservation, step, result) {
  const usage = step.report ?? step.provider_usage;
  if (!usage) return;
  reservation.report(usage);
  result.ids.push(reservation.eventID);
}

const verbs = {
  open(step) {
    opening = step;
    token = step.token;
    client = new bursar.Client({
      endpoints: step.endpoints,
      ...(step.renewable ? { tokenSource: () => token } : { token }),
      failOpen: step.fail_open,
      maxEvents: step.max_events,
      timeoutMs: step.timeout_ms,
      ingestTimeoutMs: step.ingest_timeout_ms ?? step.timeout_ms,
      onDecision: () => decisions++,
      log,
    });
  },
  token(step) {
    token = step.token;
  },
  async check(step, result) {
    const decision = await client.check(step.request);
    result.remaining = decision.remaining;
    return decision.degraded ? "degraded" : decision.code;
  },
  call(step, result) {
    const call = async (reservation) => {
      report(reservation, step, result);
      if (step.sleep_ms) await sleep(step.sleep_ms);
      for (const add of step.grow ?? []) await reservation.grow(add);
      if (step.extend) await reservation.extend();
      if (step.release) await reservation.release();
      if (step.cancel) globalThis.AbortSignal.abort().throwIfAborted();
      if (step.fail) throw new ProviderError();
      const isHeld = !step.report && !step.provider_usage && !step.release;
      if (isHeld) result.ids.push(reservation.eventID);
      return reservation.decision.degraded ? "degraded" : "ok";
    };
    return client.withReservation(step.request, call, { ttlMs: step.ttl_ms });
  },
  async hold(step, result) {
    report(await client.reserve(step.request, { ttlMs: step.ttl_ms }), step, result);
  },
  async admin({ endpoints, token, request: { account } }, { ids: seen }) {
    const admin = new bursar.Admin({ endpoints, token });
    await admin.putAccount(account, { name: account });
    let key;
    for (let i = 0; i < 5; i++) key = await admin.createKey(account, { name: `k${i}`, entity: account });
    await admin.revokeKey(account, key.id);
    for await (const key of admin.iterKeys(account, { limit: 2 })) seen.push(key.name + (key.status === "revoked" ? " revoked" : ""));
    const note = (errorClass) => (error) => seen.push(error instanceof errorClass ? error.code : String(error));
    await admin.getKey(account, "a/b").catch(note(bursar.NotFoundError));
    await admin.putAccount(account, { timezone: "Nowhere" }).catch(note(bursar.InvalidRequestError));
    const csv = [];
    for await (const chunk of admin.downloadLedger(account, {}, "text/csv")) csv.push(chunk);
    seen.push(Buffer.concat(csv).toString().split(",")[0]);
  },
  async abandon(step, result) {
    result.ids.push((await client.reserve(step.request, { ttlMs: step.ttl_ms, chargeOnExpiry: true })).eventID);
  },
  record(step, result) {
    result.ids.push(client.record(step.event));
  },
  async ingest(step, result) {
    if (step.events) {
      result.rejected = (await client.ingest(step.events)).rejected.map((why) => why.index);
      result.ids.push(...step.events.filter((_, index) => !result.rejected.includes(index)).map((event) => event.id));
      return;
    }
    const response = await client.ingest([step.event]);
    if (response.rejected.length > 0) return response.rejected[0].code;
    result.ids.push(step.event.id);
  },
  close: (step) => client.close(step.timeout_ms ?? 60_000),
};

function outcomeOf(error) {
  if (error instanceof ProviderError) return "failed";
  if (error.name === "AbortError") return "cancelled";
  if (error instanceof bursar.UnsentError) return "unsent";
  if (error instanceof bursar.UnavailableError) return "unavailable";
  if (error instanceof bursar.RecorderFullError) return "full";
  return error instanceof bursar.BursarError && error.code ? error.code : String(error);
}

async function perform(step) {
  const result = { outcomes: {}, ids: [] };
  const count = (outcome, times) => (result.outcomes[outcome] = (result.outcomes[outcome] ?? 0) + times);
  let left = step.times ?? 1;
  const work = async () => {
    while (left-- > 0) {
      try {
        const outcome = (await verbs[step.do](step, result)) ?? "ok";
        if (step.in === "invocation") await client.flush(60_000);
        count(outcome, 1);
      } catch (error) {
        result.error = error.message;
        count(outcomeOf(error), 1);
      }
    }
  };
  const workInThread = async () => {
    const share = { ...step, in: undefined, workers: 1, times: step.times / step.workers };
    const worker = new Worker(process.argv[1], { argv: process.argv.slice(2), workerData: { opening, step: share } });
    const [[{ outcomes, ids }]] = await Promise.all([once(worker, "message"), once(worker, "exit")]);
    for (const [outcome, times] of Object.entries(outcomes)) count(outcome, times);
    result.ids.push(...ids);
  };
  if (step.stall_ms) setTimeout(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, step.stall_ms), 100);
  await Promise.all(Array.from({ length: step.workers ?? 1 }, step.in === "pool" ? workInThread : work));
  result.decisions = decisions;
  decisions = 0;
  result.queued = client?.stats().queuedCommits;
  result.log = logged.splice(0).join("\n");
  return result;
}

if (parentPort) {
  verbs.open(workerData.opening);
  parentPort.postMessage(await perform(workerData.step));
} else {
  for await (const line of createInterface({ input: process.stdin })) {
    process.stdout.write(bursar.stringifyJSON(await perform(bursar.parseJSON(line))) + "\n");
  }
}
