import { RecorderFullError, UnsentError } from "./errors.js";
import { chargedAsEstimate, estimateAfter, needsEstimate } from "./estimate.js";
import { decode, deliver, maxBatchEvents, measure, nextBatch, type Encoded } from "./ingest.js";
import { byteLength } from "./json.js";
import { backoff, isBlocked, isRefusedToken, sleep, type Nodes } from "./nodes.js";
import type { Offers } from "./offers.js";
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

interface Queued extends Encoded {
  /** Counts up in the order in which the recorder has taken the events. */
  number: number;
  isCommit: boolean;
  /** The event that is sent in place of a rejected settlement. */
  estimate?: string;
}

/**
 * Invariant: an event that `add` has taken stays in the queue or among the blocked events, with the same text, until
 * Bursar has acknowledged or rejected it. Only one sender runs at a time, so the batch that it sends is always the head
 * of one of these lists.
 */
export class Recorder {
  readonly #nodes: Nodes;
  readonly #offers: Offers;
  readonly #options: RecorderOptions;
  readonly #queue: Queued[] = [];
  /** Events that a firewall has refused alone. They are retried in turn, so that later events pass them. */
  readonly #blocked: Queued[] = [];
  readonly #closed = new AbortController();
  readonly #changed: () => void;
  #bytes = 0;
  #taken = 0;
  #batchEvents = maxBatchEvents; // halved when a firewall refuses a batch, and doubled when a batch passes
  #blockedRetries = 0; // that have failed in a row
  #retryBlockedAt = 0;
  #commits = 0;
  #sending = false;
  #failure: unknown; // of the latest try
  #refusals = 0; // tries whose token was refused

  /** `changed` is called when the queue has grown or shrunk. */
  constructor(nodes: Nodes, offers: Offers, options: RecorderOptions, changed: () => void) {
    this.#offers = offers;
    this.#nodes = nodes;
    this.#options = options;
    this.#changed = changed;
  }

  get queued(): number {
    return this.#queue.length + this.#blocked.length;
  }

  get queuedCommits(): number {
    return this.#commits;
  }

  /** Counts the queued events by whose they are. */
  queuedByCaller(): Map<string, number> {
    const counts = new Map<string, number>();
    for (const event of this.#all()) {
      const caller = whose(decode(event.text));
      counts.set(caller, (counts.get(caller) ?? 0) + 1);
    }
    return counts;
  }

  get closed(): boolean {
    return this.#closed.signal.aborted;
  }

  /** `room` is above 1 for an event that ends a reservation. */
  add(text: string, room = 1, estimate?: string): void {
    const { bytes } = measure(text);
    if (this.#closed.signal.aborted) throw new UnsentError([decode(text)]);
    if (this.queued >= room * this.#options.maxEvents || this.#bytes + bytes > room * this.#options.maxBytes) {
      throw new RecorderFullError(decode(text));
    }
    const isCommit = room > 1;
    this.#queue.push({ text, bytes, number: this.#taken++, isCommit, estimate });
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
    while (this.queued > 0 && (await this.#flushed(deadline - performance.now(), maxRefusals))) {
      // More events may have come during the flush.
    }
    this.#closed.abort();
    if (this.queued > 0) throw this.#unsent();
  }

  async #flushed(timeoutMs: number, maxRefusals = Infinity): Promise<boolean> {
    const target = this.#taken;
    const isAwaited = (event?: Queued): boolean => event !== undefined && event.number < target;
    const deadline = performance.now() + timeoutMs;
    while (isAwaited(this.#queue[0]) || this.#blocked.some(isAwaited)) {
      if (this.#closed.signal.aborted || performance.now() >= deadline || this.#refusals >= maxRefusals) return false;
      await sleep(flushPollMs);
    }
    return true;
  }

  #all(): Queued[] {
    return [...this.#blocked, ...this.#queue];
  }

  #unsent(): UnsentError {
    return new UnsentError(this.#all().map((event) => decode(event.text)), this.#failure);
  }

  async #drain(): Promise<void> {
    const { signal } = this.#closed;
    this.#sending = true;
    await sleep(lingerMs, signal);
    for (let failures = 0; this.queued > 0 && !signal.aborted; ) {
      const retriesBlocked = this.#blocked.length > 0 && performance.now() >= this.#retryBlockedAt;
      const source = retriesBlocked ? this.#blocked : this.#queue;
      const batch = nextBatch(source, 0, retriesBlocked ? 1 : this.#batchEvents);
      if (batch.length === 0) {
        await sleep(lingerMs, signal);
        continue;
      }
      try {
        const sending = { timeoutMs: this.#options.ingestTimeoutMs, signal, offers: this.#offers };
        const { rejected } = await deliver(this.#nodes, batch.map((event) => event.text), sending);
        this.#resolve(source, batch.length, rejected);
      } catch (error) {
        this.#failure = error;
        if (isBlocked(error)) {
          await this.#passFirewall(source, batch.length, error);
          continue;
        }
        this.#refusals += Number(isRefusedToken(error));
        if (failures === 0 && !signal.aborted) {
          this.#options.log(`${batch.length} events could not be sent, and will be retried: ${String(error)}`);
        }
        await sleep(isRefusedToken(error) ? askEveryMs + lingerMs : backoff(50, 5000, failures), signal);
        failures++;
        continue;
      }
      failures = 0;
      if (retriesBlocked) this.#blockedRetries = 0;
      else this.#batchEvents = Math.min(maxBatchEvents, 2 * this.#batchEvents);
      if (this.#blocked.length === 0) this.#failure = undefined;
    }
    this.#sending = false;
  }

  /** Halves the batches after a firewall's refusal, or puts an event that was refused alone behind the other blocked events. */
  async #passFirewall(source: Queued[], count: number, refusal: unknown): Promise<void> {
    if (count > 1) {
      this.#batchEvents = count >> 1;
      return;
    }
    const event = source.shift()!;
    const isFirst = source === this.#queue && this.#blocked.length === 0;
    if (isFirst) this.#options.log(`event ${decode(event.text).id} was refused before it reached Bursar, and will be retried: ${String(refusal)}`);
    if (isFirst || source === this.#blocked) this.#retryBlockedAt = performance.now() + backoff(50, 5000, this.#blockedRetries++);
    this.#blocked.push(event);
    await sleep(lingerMs, this.#closed.signal); // the firewall may refuse everything
  }

  /** Takes a delivered batch from the head of `source`, and puts the estimates of its rejected settlements in its place. */
  #resolve(source: Queued[], count: number, rejected: Rejection[]): void {
    const batch = source.slice(0, count);
    const estimates: Queued[] = [];
    for (const why of rejected.toSorted((a, b) => a.index - b.index)) {
      const { text, number, estimate } = batch[why.index]!;
      const other = estimate !== undefined && needsEstimate(why) ? estimateAfter(why, estimate) : undefined;
      const isEstimated = other !== undefined && other !== text;
      if (isEstimated) estimates.push({ text: other, bytes: byteLength(other), number, isCommit: true });
      void this.#reject(text, isEstimated ? { ...why, detail: `${why.detail} ${chargedAsEstimate}` } : why);
    }
    for (const event of source.splice(0, count, ...estimates)) {
      this.#bytes -= event.bytes;
      this.#commits -= Number(event.isCommit);
    }
    for (const estimate of estimates) {
      this.#bytes += estimate.bytes;
      this.#commits++;
    }
    this.#changed();
  }

  async #reject(event: string, why: Rejection): Promise<void> {
    try {
      await this.#options.onRejected(decode(event), why);
    } catch (error) {
      this.#options.log(`onRejected failed for event ${why.id}: ${String(error)}`);
    }
  }
}
