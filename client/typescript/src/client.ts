import { Core } from "./core.js";
import { accessOf } from "./environment.js";
import { ingest } from "./ingest.js";
import { stringifyJSON } from "./json.js";
import { Nodes } from "./nodes.js";
import { describeRejection, newEventID } from "./recorder.js";
import { inBlock, reserve, type Reservation, type ReserveOptions } from "./reservation.js";
import type { TokenSource } from "./token.js";
import type { CheckRequest, Decision, DecisionReport, IngestResponse, Rejection, UsageEvent } from "./wire.js";

export interface Options {
  /** Base URLs of the data plane: several nodes, or one load balancer. Default: BURSAR_ENDPOINT. */
  endpoints?: string | readonly string[];
  /** A service or backend token. Default, only without `endpoints`: BURSAR_TOKEN. */
  token?: string;
  /** In place of `token`, for one that changes. It is asked at the first request, and again after a 401. */
  tokenSource?: TokenSource;
  /** Allow calls while no node responds. Limits do not hold then. Its beginning and end are logged. Default: false. */
  failOpen?: boolean;
  /** For a check, or a step of a reservation, with all its tries. Default: 3,000. */
  timeoutMs?: number;
  /** For a batch of events with all its tries. Default: 10,000. */
  ingestTimeoutMs?: number;
  /** In the recorder. Default: 10,000. */
  maxEvents?: number;
  /** In the recorder. Default: 16 MiB. */
  maxBytes?: number;
  /** Called for each event of the recorder that Bursar rejects. Default: log it. */
  onRejected?: (event: UsageEvent, why: Rejection) => unknown;
  /** Called once for each check and reserve, before its caller goes on. What it throws is logged. */
  onDecision?: (report: DecisionReport) => unknown;
  /** Gets the failures that have no caller to throw to. Default: console.warn. */
  log?: (message: string) => void;
  /** Your own HTTP client, for a private CA or a proxy. With it, callers share no request. Default: node:http, or else the global fetch. */
  fetch?: typeof fetch;
}

export interface Stats {
  /** Settlements and releases that no node has confirmed yet. They are lost if the process dies. */
  queuedCommits: number;
}

/** Calls the data plane. Make one for the process, and close it before the process exits. */
export class Client {
  readonly #core: Core;
  readonly #ingestTimeoutMs: number;

  constructor(options: Options = {}) {
    const { timeoutMs = 3000, ingestTimeoutMs = 10_000, maxEvents = 10_000, maxBytes = 16 * 2 ** 20 } = options;
    for (const [name, value] of Object.entries({ timeoutMs, ingestTimeoutMs, maxEvents, maxBytes })) {
      if (!(value > 0 && value < 2 ** 31)) throw new RangeError(`${name} must be a number above 0 and below 2^31`);
    }
    const {
      onDecision,
      log = (message: string) => console.warn(`bursar: ${message}`),
      onRejected = (event: UsageEvent, why: Rejection) => log(describeRejection(event, why)),
    } = options;
    const { endpoints, token } = accessOf(options, "BURSAR_ENDPOINT");
    const nodes = new Nodes(endpoints, token, options.fetch, "data");
    const failOpen = options.failOpen === true;
    this.#core = new Core(nodes, { timeoutMs, ingestTimeoutMs, maxEvents, maxBytes, failOpen, onRejected, onDecision, log });
    this.#ingestTimeoutMs = ingestTimeoutMs;
  }

  /** Asks whether a call fits, and holds nothing. A denial is a decision, not an error. */
  check(request: CheckRequest): Promise<Decision> {
    const core = this.#core;
    return core.observe("check", request, () => core.decide(request).catch((error: unknown) => core.degrade(error)));
  }

  /**
   * Holds the request's usage while `call` runs, for an hour at most, or throws DeniedError. However `call` ends, what
   * it has reported is charged. If it returns with neither a report nor a release, the reserved amount is charged as
   * an estimate. If it throws without a report, the reservation is released.
   */
  async withReservation<T>(
    request: CheckRequest,
    call: (reservation: Reservation) => T | Promise<T>,
    options?: ReserveOptions,
  ): Promise<T> {
    const reservation = await this.reserve(request, options);
    return inBlock(reservation, call);
  }

  /**
   * Holds the request's usage, or throws DeniedError. Declare the result with `await using`, which renews it like
   * withReservation. Otherwise it lasts for its ttl: settle or release it.
   */
  reserve(request: CheckRequest, options: ReserveOptions = {}): Promise<Reservation> {
    return reserve(this.#core, request, options);
  }

  /**
   * Records any number of events and waits for the acknowledgement. A bad event fails alone, in `rejected`. After an
   * error, send the same events again. If an event has no id, it throws TypeError and sends nothing.
   */
  async ingest(events: readonly (UsageEvent & { id: string })[]): Promise<IngestResponse> {
    const given = [...events];
    const response = await ingest(this.#core.nodes, given, { timeoutMs: this.#ingestTimeoutMs, offers: this.#core.offers });
    for (const why of response.rejected) this.#core.options.log(describeRejection(given[why.index]!, why));
    return response;
  }

  stats(): Stats {
    return { queuedCommits: this.#core.recorder.queuedCommits };
  }

  /** Queues an event for the background and returns its id. Throws RecorderFullError. */
  record(event: UsageEvent): string {
    const id = event.id || newEventID();
    this.#core.recorder.add(stringifyJSON(event.id ? event : { ...event, id, at: event.at ?? new Date().toISOString() }));
    return id;
  }

  /** Waits for the events queued so far. Throws UnsentError after timeoutMs; the events stay queued. */
  async flush(timeoutMs = 30_000): Promise<void> {
    const deadline = performance.now() + timeoutMs;
    await Promise.all([this.#core.recorder.flush(timeoutMs), this.#core.releaseChecks()]);
    await this.#core.offers.flush(Math.min(deadline - performance.now(), this.#core.options.timeoutMs));
  }

  /** Ends open reservations, flushes and stops the recorder. Throws UnsentError with the unacknowledged events. */
  close(timeoutMs = 30_000): Promise<void> {
    return this.#core.close(timeoutMs);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
