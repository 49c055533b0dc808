// The hazard: a node refuses a whole request for one bad event, and a caller that sends it again never gets further.
import { ProblemError } from "./errors.js";
import { byteLength, parseJSON, stringifyJSON } from "./json.js";
import { isBlocked, type Nodes, type Request } from "./nodes.js";
import type { Offers } from "./offers.js";
import type { Item, ListFormat } from "./sharing.js";
import type { ErrorCode, IngestResponse, Rejection, UsageEvent } from "./wire.js";

// The API's limits, less the commas and brackets.
export const maxBatchEvents = 1000;
export const maxBatchBytes = 2 ** 20 - 1024;

// A refused token is not among these: it is not the events' fault.
const refusesBody: ErrorCode[] = ["invalid_request", "too_large", "http_413", "conflict"];

export type Sending = Pick<Request<unknown>, "timeoutMs" | "clock" | "signal" | "home"> & {
  offers: Offers;
  /** With this, a batch of one event may share its request with other callers. */
  item?: Item<IngestResponse>;
};

/** settlementList is the format in which concurrent settlements share a request. */
export const settlementList: ListFormat<IngestResponse> = {
  path: "/v1/ingest",
  body: (items) => bodyOf(items.map((item) => item.text)),
  results(response: Partial<IngestResponse>, items) {
    if (!answersAll(response, items.length)) return undefined;
    // The response does not say which events were duplicates, and a settlement does not ask.
    const accepted: IngestResponse = { accepted: 1, duplicates: 0, rejected: [], durability: response.durability ?? "quorum" };
    const results = items.map(() => accepted);
    for (const why of response.rejected ?? []) results[why.index] = { ...accepted, accepted: 0, rejected: [{ ...why, index: 0 }] };
    return results;
  },
};

export const bodyOf = (events: string[]): string => `{"events":[${events.join(",")}]}`;

function answersAll(response: Partial<IngestResponse>, events: number): boolean {
  return (response.accepted ?? 0) + (response.duplicates ?? 0) + (response.rejected?.length ?? 0) === events;
}

export interface Encoded {
  text: string;
  bytes: number;
}

export const decode = (event: string) => parseJSON(event) as UsageEvent;

export function measure(text: string): Encoded {
  const bytes = byteLength(text);
  if (bytes > maxBatchBytes) throw new EventTooLarge(`the event has ${bytes} bytes, and the limit is ${maxBatchBytes}`);
  return { text, bytes };
}

class EventTooLarge extends RangeError {}

/** Returns the events from `start` on that fit into one request. */
export function nextBatch<T extends Encoded>(events: readonly T[], start: number, maxEvents: number): T[] {
  let size = 0;
  return events.slice(start, start + maxEvents).filter((event) => (size += event.bytes) <= maxBatchBytes);
}

/** Sends any number of events in batches, one after another. An event that cannot be encoded is rejected alone. */
export async function ingest(nodes: Nodes, events: readonly UsageEvent[], sending: Sending): Promise<IngestResponse> {
  const total = emptyResponse();
  const good: (Encoded & { index: number })[] = [];
  for (const [index, event] of events.entries()) {
    if (!event?.id) throw new TypeError(`events[${index}] needs an id, so that a retry counts once: use newEventID()`);
    try {
      const { text, bytes } = measure(stringifyJSON(event));
      good.push({ text, bytes, index });
    } catch (error) {
      const code = error instanceof EventTooLarge ? "too_large" : "invalid_request";
      total.rejected.push({ index, id: event.id, code, detail: String(error) });
    }
  }
  let maxEvents = maxBatchEvents;
  let blocked: unknown; // a firewall's refusal of a single event, which the later events pass
  for (let start = 0; start < good.length; ) {
    const batch = nextBatch(good, start, maxEvents);
    try {
      const response = await deliver(nodes, batch.map((event) => event.text), sending);
      merge(total, response, (index) => batch[index]!.index);
    } catch (error) {
      if (!isBlocked(error)) throw error;
      if (batch.length > 1) {
        maxEvents = batch.length >> 1;
        continue;
      }
      blocked ??= error;
      maxEvents = maxBatchEvents;
    }
    start += batch.length;
  }
  if (blocked instanceof ProblemError) throw blocked;
  total.rejected.sort((a, b) => a.index - b.index);
  return total;
}

/** Sends one batch. If it is refused as a whole, it is halved until the bad events are found. */
export async function deliver(nodes: Nodes, events: string[], sending: Sending): Promise<IngestResponse> {
  const total = emptyResponse();
  try {
    let holder = "";
    const response = await nodes.post<IngestResponse>({
      path: "/v1/ingest",
      body: bodyOf(events),
      fits: (r) => answersAll(r, events.length),
      answered: (url) => (holder = url),
      ...sending,
    });
    if (response.durability === "node") {
      const rejected = new Set(response.rejected?.map((why) => why.index));
      sending.offers.add(events.filter((_, index) => !rejected.has(index)), holder);
    }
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
