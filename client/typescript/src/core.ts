import { backgroundTimer } from "./connections.js";
import { ProblemError, UnavailableError } from "./errors.js";
import { setUnfinished } from "./exit.js";
import { stringifyJSON } from "./json.js";
import type { Clock } from "./lane.js";
import { backoff, type Home, type Nodes } from "./nodes.js";
import { Offers } from "./offers.js";
import { Recorder, type RecorderOptions } from "./recorder.js";
import type { ListFormat } from "./sharing.js";
import type { CheckRequest, Decision, DecisionReport } from "./wire.js";

const checkHeader = "Bursar-Check"; // an id by which a check's reservation can be released if its response is lost
const maxLostChecks = 10_000; // waiting for their release
const maxUnpricedModels = 1_000; // remembered, so that each is logged once
const minOpenToSweep = 1_024;

export interface CoreOptions extends RecorderOptions {
  timeoutMs: number;
  failOpen: boolean;
  onDecision?: (report: DecisionReport) => unknown;
}

/** A reservation that has not ended, as its client sees it. */
export interface Open {
  /** Ends it in its caller's place, or waits for its caller's end. Without `release`, that needs no request. */
  endEarly(release: boolean): Promise<boolean>;
  /** Lets go of it if it has expired. */
  sweep(): void;
}

type WireCheck = CheckRequest & { reserve_ttl_ms?: number; on_expiry?: object };

export const isDecision = (response: Partial<Decision>) => typeof response.allowed === "boolean";

/** checkList is the format in which concurrent checks and reservations share a request. */
const checkList: ListFormat<Decision> = {
  path: "/v1/checks",
  body(items) {
    const ids = items.some((item) => item.id) ? `"ids":${JSON.stringify(items.map((item) => item.id ?? null))},` : "";
    return `{"independent":true,${ids}"checks":[${items.map((item) => item.text).join(",")}]}`;
  },
  results({ items: decisions }: { items?: (Decision | null)[] }, items) {
    if (!Array.isArray(decisions) || decisions.length !== items.length) return undefined;
    return decisions.every((decision) => decision === null || isDecision(decision)) ? decisions : undefined;
  },
};

/** What a client shares with its reservations. */
export class Core {
  readonly recorder: Recorder;
  readonly offers: Offers;
  readonly #open = new Set<Open>();
  readonly #lostChecks = new Map<string, number>(); // when each one's reservation would expire
  readonly #unpriced = new Set<string | undefined>();
  readonly #causes = new WeakMap<Decision, UnavailableError>(); // of degraded decisions
  #unchecked = 0; // calls that were allowed since the last decision of a node
  #loggedUnknownEntity = false;
  #loggedForeignEntity = false;
  #sweepAt = minOpenToSweep;
  #releasing?: Promise<void>;
  #releaseFailures = 0;
  #retry?: ReturnType<typeof setTimeout>;

  constructor(
    readonly nodes: Nodes,
    readonly options: CoreOptions,
  ) {
    this.offers = new Offers(nodes, options.ingestTimeoutMs);
    this.recorder = new Recorder(nodes, this.offers, options, () => this.#noteWork());
  }

  /** Returns what `decide` returns, and tells the hook. */
  observe(operation: DecisionReport["operation"], request: CheckRequest, decide: () => Promise<Decision>): Promise<Decision> {
    if (!this.options.onDecision) return decide();
    const began = performance.now();
    const decided = decide();
    const tell = async (outcome: Pick<DecisionReport, "decision" | "error">) => {
      try {
        await this.options.onDecision?.({ operation, request, ...outcome, durationMs: performance.now() - began });
      } catch (error) {
        this.options.log(`onDecision failed: ${String(error)}`);
      }
    };
    decided.then(
      (decision) => void tell(decision.degraded ? { decision, error: this.#causes.get(decision) } : { decision }),
      (error: unknown) => void tell({ error }),
    );
    return decided;
  }

  /** Returns the time for a check with all its tries. */
  timeoutOf(request: CheckRequest): number {
    return Math.max(this.options.timeoutMs, request.wait_ms ? 2 * (request.wait_ms + 500) : 0);
  }

  async decide(request: WireCheck, checkID?: string, home?: Home, clock?: Clock, isRetry = false) {
    const timeoutMs = this.timeoutOf(request);
    const body = stringifyJSON(request);
    const decision = await this.nodes.post<Decision>({
      path: "/v1/check",
      body,
      item: isRetry ? undefined : { format: checkList, text: body, id: checkID },
      headers: checkID ? { [checkHeader]: checkID } : undefined,
      fits: isDecision,
      timeoutMs,
      clock,
      patient: timeoutMs > this.options.timeoutMs,
      once: request.reserve_ttl_ms !== undefined,
      home,
    });
    if (this.#unchecked > 0) {
      const unchecked = this.#unchecked;
      this.#unchecked = 0;
      this.options.log(`Bursar is available again, so calls are checked. Calls allowed without a check: ${unchecked}`);
    }
    const unknown = decision.warnings?.find((warning) => warning.code === "entity_unknown");
    if (unknown && !this.#loggedUnknownEntity) {
      this.#loggedUnknownEntity = true;
      this.options.log(
        `a check names no existing entity (${JSON.stringify(unknown.entity)}), so at most a default's limit applies: ` +
          "create the entity first, or correct the name. This is logged once",
      );
    }
    const foreign = decision.warnings?.find((warning) => warning.code === "entity_foreign");
    if (foreign && !this.#loggedForeignEntity) {
      this.#loggedForeignEntity = true;
      this.options.log(
        `a check has a name outside the customer that pays (${JSON.stringify(foreign.entity)}), ` +
          "and that name is not charged. This is logged once",
      );
    }
    const unpriced = decision.warnings?.find((warning) => warning.code === "model_unpriced");
    if (unpriced && !this.#unpriced.has(request.model)) {
      if (this.#unpriced.size >= maxUnpricedModels) this.#unpriced.clear();
      this.#unpriced.add(request.model);
      this.options.log(
        `model ${JSON.stringify(request.model)} has no price, so the hard budget of ${JSON.stringify(unpriced.entity)} ` +
          "does not count its calls: correct the name, or add a price with `bursar prices set`",
      );
    }
    return decision;
  }

  /** Allows a call while the cluster is away, under failOpen. Otherwise it throws error. */
  degrade(error: unknown): Decision {
    const isAway = error instanceof UnavailableError && !error.reason;
    if (!(this.options.failOpen && isAway)) throw error;
    this.#unchecked++;
    if (this.#unchecked === 1) this.options.log(`Bursar is unavailable, so calls are allowed without a check: ${error.message}`);
    const decision: Decision = { allowed: true, code: "unavailable", degraded: true };
    this.#causes.set(decision, error);
    return decision;
  }

  /** Frees what a check whose response was lost has reserved. Returns false if no node responds. */
  async releaseCheck(id: string, timeoutMs = this.options.timeoutMs / 2, clock?: Clock): Promise<boolean> {
    const path = `/v1/reservations/${id}/release`;
    try {
      await this.nodes.post<object>({ path, fits: (r) => "released" in r, timeoutMs, clock, share: 1 });
    } catch (error) {
      if (!(error instanceof ProblemError)) return false;
      // As from a node that is older than ids of checks.
      this.options.log(`a check's response was lost, and its amount may stay reserved until its ttl ends: ${error.message}`);
    }
    return true;
  }

  releaseCheckLater(id: string, ttlMs: number): void {
    if (this.recorder.closed || this.#lostChecks.size >= maxLostChecks) return this.#logLostChecks(1);
    this.#lostChecks.set(id, performance.now() + ttlMs);
    this.#noteWork();
    if (this.#releaseFailures === 0) void this.releaseChecks();
  }

  /** Releases the lost checks until one fails, and then has that retried. */
  releaseChecks(): Promise<void> {
    return (this.#releasing ??= this.#releaseChecks().finally(() => (this.#releasing = undefined)));
  }

  async #releaseChecks(): Promise<void> {
    clearTimeout(this.#retry);
    for (const [id, expires] of this.#lostChecks) {
      if (performance.now() < expires && !(await this.releaseCheck(id))) {
        // They end with their ttl, so no exit waits for them.
        this.#retry = backgroundTimer(() => void this.releaseChecks(), backoff(50, 5000, this.#releaseFailures++));
        return;
      }
      this.#lostChecks.delete(id);
    }
    this.#releaseFailures = 0;
    this.#noteWork();
  }

  #logLostChecks(count: number): void {
    this.options.log(`${count} checks whose responses were lost may keep their amounts reserved until their ttls end`);
  }

  track(reservation: Open): void {
    if (this.#open.size >= this.#sweepAt) {
      for (const other of this.#open) other.sweep();
      this.#sweepAt = Math.max(minOpenToSweep, 2 * this.#open.size);
    }
    this.#open.add(reservation);
    this.#noteWork();
  }

  untrack(reservation: Open): void {
    this.#open.delete(reservation);
    this.#noteWork();
  }

  async #endOpen(deadline: number): Promise<void> {
    let responsive = true;
    for (const reservation of this.#open) {
      responsive = (await reservation.endEarly(responsive && performance.now() < deadline)) && responsive;
    }
  }

  async close(timeoutMs: number): Promise<void> {
    if (this.recorder.closed) return;
    const deadline = performance.now() + timeoutMs;
    await Promise.all([this.#endOpen(deadline), this.releaseChecks()]);
    try {
      await this.recorder.close(deadline - performance.now());
    } finally {
      this.#logUnsent("the client is closed");
      this.#lostChecks.clear();
      this.#noteWork();
      await this.offers.close(deadline - performance.now());
    }
  }

  beforeExit(): void {
    void this.#endOpen(Infinity);
  }

  exit(): void {
    if (this.#open.size > 0) this.options.log(`the process is exiting with ${this.#open.size} reservations unsettled`);
    this.#logUnsent("the process is exiting");
  }

  #logUnsent(occasion: string): void {
    for (const [caller, count] of this.recorder.queuedByCaller()) {
      this.options.log(`${occasion} with ${count} events unsent (${caller})`);
    }
    if (this.#lostChecks.size > 0) this.#logLostChecks(this.#lostChecks.size);
  }

  #noteWork(): void {
    setUnfinished(this, this.#open.size + this.#lostChecks.size + (this.recorder.closed ? 0 : this.recorder.queued) > 0);
  }
}
