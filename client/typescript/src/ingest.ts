// The hazard: a node refuses a whole request for one bad event, and a caller that sends it again never gets further.
import { ProblemError } from "./errors.js";
import { parseJSON, stringifyJSON } from "./json.js";
import type { Nodes, Request } from "./nodes.js";
import type { ErrorCode, IngestResponse, Rejection, UsageEvent } from "./wire.js";

// The API's limits, less the commas and brackets.
const maxBatchEvents = 1000;
const maxBatchBytes = 2 ** 20 - 1024;

// A refused token is not among these: it is not the events' fault.
const refusesBody: ErrorCode[] = ["invalid_request", "too_large", "http_413", "conflict"];

const encoder = new TextEncoder();

export type Sending = Pick<Request<unknown>, "timeoutMs" | "clock" | "signal" | "home">;

export interface Encoded {
  text: string;
  bytes: number;
}

export const decode = (event: string) => parseJSON(event) as UsageEvent;

export function measure(text: string): Encoded {
  const bytes = /[^ -~]/.test(text) ? encoder.encode(text).length : text.length;
  if (bytes > maxBatchBytes) throw new EventTooLarge(`the event has ${bytes} bytes, and the limit is ${maxBatchBytes}`);
  return { text, bytes };
}

class EventTooLarge extends RangeError {}

/** Returns the events from `start` on that fit into one request. */
export function nextBatch<T extends Encoded>(events: readonly T[], start = 0): T[] {
  let size = 0;
  return events.slice(start, start + maxBatchEvents).filter((event) => (size += event.bytes) <= maxBatchBytes);
}

/** Sends any number of events in batches, one after another. An event that cannot be sent is rejected alone. */
export async function ingest(nodes: Nodes, events: readonly UsageEvent[], timeoutMs: number): Promise<IngestResponse> {
  const total = emptyResponse();
  const good: (Encoded & { index: number })[] = [];
  for (const [index, event] of events.entries()) {
    if (!event?.id) {
      const detail = "each event needs an id, so that a retry counts once: use newEventID()";
      total.rejected.push({ index, id: "", code: "invalid_id", detail });
      continue;
    }
    try {
      const { text, bytes } = measure(stringifyJSON(event));
      good.push({ text, bytes, index });
    } catch (error) {
      const code = error instanceof EventTooLarge ? "too_large" : "invalid_request";
      total.rejected.push({ index, id: event.id, code, detail: String(error) });
    }
  }
  for (let start = 0; start < good.length; ) {
    const batch = nextBatch(good, start);
    const response = await deliver(nodes, batch.map((event) => event.text), { timeoutMs });
    merge(total, response, (index) => batch[index]!.index);
    start += batch.length;
  }
  total.rejected.sort((a, b) => a.index - b.index);
  return total;
}

/** Sends one batch. If it is refused as a whole, it is halved until the bad events are found. */
export async function deliver(nodes: Nodes, events: string[], sending: Sending): Promise<IngestResponse> {
  const total = emptyResponse();
  try {
    const response = await nodes.post<IngestResponse>({
      path: "/v1/ingest",
      body: `{"events":[${events.join(",")}]}`,
      fits: (r) => (r.accepted ?? 0) + (r.duplicates ?? 0) + (r.rejected?.length ?? 0) === events.length,
      ...sending,
    });
    return merge(total, response, (index) => index);
  } catch (error) {
    if (!isEventsFault(error)) throw error;
    if (events.length === 1) {
      const why: Rejection = { index: 0, id: decode(events[0]!).id!, code: error.code, detail: error.message };
      return { ...total, rejected: [why] };
    }
  }
  const half = events.length >> 1;
  merge(total, await deliver(nodes, events.slice(0, half), sending), (index) => index);
  return merge(total, await deliver(nodes, events.slice(half), sending), (index) => half + index);
}

function isEventsFault(error: unknown): error is ProblemError {
  if (!(error instanceof ProblemError)) return false;
  // Only a 404 for an account is about an event. Any other comes from a wrong endpoint.
  if (error.code === "not_found") return error.problem.reason === "account_unknown";
  return refusesBody.includes(error.code);
}

function emptyResponse(): IngestResponse {
  return { accepted: 0, duplicates: 0, rejected: [], durability: "quorum" };
}

/** Adds `part` to `total`. `indexOf` returns the index in `total` of an event of `part`. */
function merge(total: IngestResponse, part: IngestResponse, indexOf: (index: number) => number): IngestResponse {
  total.accepted += part.accepted ?? 0;
  total.duplicates += part.duplicates ?? 0;
  for (const why of part.rejected ?? []) total.rejected.push({ ...why, index: indexOf(why.index) });
  for (const warning of part.warnings ?? []) (total.warnings ??= []).push(warning);
  if (part.durability === "node") total.durability = "node";
  return total;
}
