import { RecorderFullError, UnsentError } from "./errors.js";
import { decode, deliver, measure, nextBatch, type Encoded } from "./ingest.js";
import { backoff, isRefusedToken, sleep, type Nodes } from "./nodes.js";
import { askEveryMs } from "./token.js";
import type { Rejection, UsageEvent } from "./wire.js";

const lingerMs = 50; // an event waits this long for others to share its request
const flushPollMs = 10;
const maxRefusalsAtClose = 2; // of the token; its source is asked between them

/** Times the bounds. The caller of a settlement may be getting another error, and could not record it again. */
export const settlementRoom = 2;

export interface RecorderOptions {
  ingestTimeoutMs: number;
  maxEvents: number;
  maxBytes: number;
  onRejected: (event: UsageEvent, why: Rejection) => unknown;
  log: (message: string) => void;
}

/** Returns a unique id for an event. Ids sort by time. */
export function newEventID(): string {
  const random = Array.from(crypto.getRandomValues(new Uint8Array(10)), (b) => b.toString(16).padStart(2, "0"));
  return Date.now().toString(16).padStart(12, "0") + random.join("");
}

/** Names an event's caller for the log. Its key may be a secret, and is left out. */
export function whose(event: UsageEvent): string {
  try {
    return `account ${JSON.stringify(event.account ?? null)}, entities ${JSON.stringify(event.entities ?? [])}`;
  } catch {
    return "its caller is not readable";
  }
}

export function describeRejection(event: UsageEvent, why: Rejection): string {
  return `event ${why.id} was rejected: ${why.code}: ${why.detail} (${whose(event)})`;
}

/**
 * Invariant: an event that `add` has taken stays in the queue, with the same text, until Bursar has acknowledged or
 * rejected it. Only one sender runs at a time, so the batch that it sends is always the head of the queue.
 */
export class Recorder {
  readonly #nodes: Nodes;
  readonly #options: RecorderOptions;
  readonly #queue: (Encoded & { isCommit: boolean })[] = [];
  readonly #closed = new AbortController();
  readonly #changed: () => void;
  #bytes = 0;
  #resolved = 0;
  #commits = 0;
  #sending = false;
  #failure: unknown; // of the latest try
  #refusals = 0; // tries whose token was refused

  /** `changed` is called when the queue has grown or shrunk. */
  constructor(nodes: Nodes, options: RecorderOptions, changed: () => void) {
    this.#nodes = nodes;
    this.#options = options;
    this.#changed = changed;
  }

  get queued(): number {
    return this.#queue.length;
  }

  get queuedCommits(): number {
    return this.#commits;
  }

  /** Counts the queued events by whose they are. */
  queuedByCaller(): Map<string, number> {
    const counts = new Map<string, number>();
    for (const event of this.#queue) {
      const caller = whose(decode(event.text));
      counts.set(caller, (counts.get(caller) ?? 0) + 1);
    }
    return counts;
  }

  get closed(): boolean {
    return this.#closed.signal.aborted;
  }

  /** `room` is above 1 for an event that ends a reservation. */
  add(text: string, room = 1): void {
    const { bytes } = measure(text);
    if (this.#closed.signal.aborted) throw new UnsentError([decode(text)]);
    if (this.#queue.length >= room * this.#options.maxEvents || this.#bytes + bytes > room * this.#options.maxBytes) {
      throw new RecorderFullError(decode(text));
    }
    const isCommit = room > 1;
    this.#queue.push({ text, bytes, isCommit });
    this.#commits += Number(isCommit);
    this.#bytes += bytes;
    this.#changed();
    if (!this.#sending) void this.#drain();
  }

  async flush(timeoutMs: number): Promise<void> {
    if (!(await this.#flushed(timeoutMs))) throw this.#unsent();
  }

  async close(timeoutMs: number): Promise<void> {
    if (this.#closed.signal.aborted) return;
    const deadline = performance.now() + timeoutMs;
    const maxRefusals = this.#refusals + maxRefusalsAtClose;
    while (this.#queue.length > 0 && (await this.#flushed(deadline - performance.now(), maxRefusals))) {
      // More events may have come during the flush.
    }
    this.#closed.abort();
    if (this.#queue.length > 0) throw this.#unsent();
  }

  async #flushed(timeoutMs: number, maxRefusals = Infinity): Promise<boolean> {
    const target = this.#resolved + this.#queue.length;
    const deadline = performance.now() + timeoutMs;
    while (this.#resolved < target) {
      if (this.#closed.signal.aborted || performance.now() >= deadline || this.#refusals >= maxRefusals) return false;
      await sleep(flushPollMs);
    }
    return true;
  }

  #unsent(): UnsentError {
    return new UnsentError(this.#queue.map((event) => decode(event.text)), this.#failure);
  }

  async #drain(): Promise<void> {
    const { signal } = this.#closed;
    this.#sending = true;
    await sleep(lingerMs, signal);
    for (let failures = 0; this.#queue.length > 0 && !signal.aborted; ) {
      const batch = nextBatch(this.#queue).map((event) => event.text);
      try {
        const { rejected } = await deliver(this.#nodes, batch, { timeoutMs: this.#options.ingestTimeoutMs, signal });
        for (const why of rejected) void this.#reject(batch, why);
      } catch (error) {
        this.#failure = error;
        this.#refusals += Number(isRefusedToken(error));
        if (failures === 0 && !signal.aborted) {
          this.#options.log(`${batch.length} events could not be sent, and will be retried: ${String(error)}`);
        }
        await sleep(isRefusedToken(error) ? askEveryMs + lingerMs : backoff(50, 5000, failures), signal);
        failures++;
        continue;
      }
      failures = 0;
      this.#failure = undefined;
      for (const event of this.#queue.splice(0, batch.length)) {
        this.#bytes -= event.bytes;
        this.#commits -= Number(event.isCommit);
      }
      this.#resolved += batch.length;
      this.#changed();
    }
    this.#sending = false;
  }

  async #reject(batch: string[], why: Rejection): Promise<void> {
    try {
      await this.#options.onRejected(decode(batch[why.index]!), why);
    } catch (error) {
      this.#options.log(`onRejected failed for event ${why.id}: ${String(error)}`);
    }
  }
}
