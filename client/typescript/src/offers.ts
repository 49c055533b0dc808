// The hazard: a node without a leader acknowledges events from its own disk, with a 202, and they are lost with that disk.
// So the client offers such events once to another node. The ledger counts an id once, however many nodes have the event.
import { bodyOf, maxBatchBytes, maxBatchEvents } from "./ingest.js";
import { byteLength } from "./json.js";
import { sleep, type Nodes } from "./nodes.js";

const maxOfferedBytes = 4 * 2 ** 20; // of the events that wait for their offer; further events are not offered
const path = "/v1/ingest?ack=node"; // there is probably no majority, and to wait for one would hold up later offers

interface Offer {
  /** The events of one acknowledged request, as they were sent. */
  events: string[];
  bytes: number;
  /** The URL of the node that has the events. */
  holder: string;
}

/** Offers sends the second copies, one request at a time. The events are acknowledged, so a failed offer is no loss. */
export class Offers {
  readonly #nodes: Nodes;
  readonly #timeoutMs: number;
  readonly #closed = new AbortController();
  #waiting: Offer[] = [];
  #bytes = 0;
  #sending?: Promise<void>;

  constructor(nodes: Nodes, timeoutMs: number) {
    this.#nodes = nodes;
    this.#timeoutMs = timeoutMs;
  }

  add(events: string[], holder: string): void {
    const bytes = events.reduce((sum, event) => sum + byteLength(event), 0);
    if (bytes === 0 || this.#bytes + bytes > maxOfferedBytes) return;
    this.#waiting.push({ events, bytes, holder });
    this.#bytes += bytes;
    this.#sending ??= this.#drain();
  }

  /** Waits up to timeoutMs for the offers that are left. A serverless function is frozen once it returns. */
  async flush(timeoutMs: number): Promise<void> {
    if (!this.#sending) return;
    const waited = new AbortController();
    await Promise.race([this.#sending, sleep(Math.max(0, timeoutMs), waited.signal)]);
    waited.abort();
  }

  /** Waits up to timeoutMs for the offers that are left, and drops the rest. */
  async close(timeoutMs: number): Promise<void> {
    if (!this.#sending) return;
    const timer = setTimeout(() => this.#closed.abort(), Math.max(0, timeoutMs));
    await this.#sending;
    clearTimeout(timer);
  }

  async #drain(): Promise<void> {
    const { signal } = this.#closed;
    while (this.#waiting.length > 0) {
      const { events, holder } = this.#takeBatch();
      const body = bodyOf(events);
      const offer = { path, body, fits: () => true, timeoutMs: this.#timeoutMs, signal, once: true, except: holder };
      await this.#nodes.post(offer).catch(() => {});
    }
    this.#sending = undefined;
  }

  /** Takes the oldest offer, with the later offers of its holder that fit into one request. */
  #takeBatch(): Offer {
    const batch = this.#waiting.shift()!;
    this.#waiting = this.#waiting.filter(({ events, bytes, holder }) => {
      const fits = batch.events.length + events.length <= maxBatchEvents && batch.bytes + bytes <= maxBatchBytes;
      if (holder !== batch.holder || !fits) return true;
      batch.events.push(...events);
      batch.bytes += bytes;
      return false;
    });
    this.#bytes -= batch.bytes;
    return batch;
  }
}
