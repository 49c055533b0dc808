// Performs the steps of cmd/bursar/e2e/clients, which describes them: one JSON line in, one out.
// The argument is the URL of the compiled package.
import process from "node:process";
import { createInterface } from "node:readline";

const bursar = await import(process.argv[2]);

class ProviderError extends Error {}

let client;

const verbs = {
  open(step) {
    const { endpoints, token, fail_open: failOpen, max_events: maxEvents, timeout_ms: timeoutMs } = step;
    client = new bursar.Client({ endpoints, token, failOpen, maxEvents, timeoutMs, ingestTimeoutMs: timeoutMs });
  },
  async check(step, result) {
    const decision = await client.check(step.request);
    result.remaining = decision.remaining;
    return decision.degraded ? "degraded" : decision.code;
  },
  call(step, result) {
    const call = async (reservation) => {
      if (step.report) {
        reservation.report(step.report);
        result.ids.push(reservation.eventID);
      }
      for (const add of step.grow ?? []) await reservation.grow(add);
      if (step.extend) await reservation.extend();
      if (step.fail) throw new ProviderError();
      return reservation.decision.degraded ? "degraded" : "ok";
    };
    return client.withReservation(step.request, call, { ttlMs: step.ttl_ms });
  },
  async abandon(step, result) {
    result.ids.push((await client.reserve(step.request, { ttlMs: step.ttl_ms, chargeOnExpiry: true })).eventID);
  },
  record(step, result) {
    result.ids.push(client.record(step.event));
  },
  async ingest(step, result) {
    const response = await client.ingest([step.event]);
    if (response.rejected.length > 0) return response.rejected[0].code;
    result.ids.push(step.event.id);
  },
  close: () => client.close(60_000),
};

function outcomeOf(error) {
  if (error instanceof ProviderError) return "failed";
  if (error instanceof bursar.UnavailableError) return "unavailable";
  if (error instanceof bursar.RecorderFullError) return "full";
  return error instanceof bursar.BursarError && error.code ? error.code : String(error);
}

for await (const line of createInterface({ input: process.stdin })) {
  const step = bursar.parseJSON(line);
  const result = { outcomes: {}, ids: [] };
  let left = step.times ?? 1;
  const work = async () => {
    while (left-- > 0) {
      let outcome;
      try {
        outcome = (await verbs[step.do](step, result)) ?? "ok";
      } catch (error) {
        outcome = outcomeOf(error);
      }
      result.outcomes[outcome] = (result.outcomes[outcome] ?? 0) + 1;
    }
  };
  await Promise.all(Array.from({ length: step.workers ?? 1 }, work));
  process.stdout.write(bursar.stringifyJSON(result) + "\n");
}
