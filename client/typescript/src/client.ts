import { Core } from "./core.js";
import { stringifyJSON } from "./json.js";
import { Nodes } from "./nodes.js";
import { decode, describeRejection, newEventID } from "./recorder.js";
import { inBlock, reserve, type Reservation, type ReserveOptions } from "./reservation.js";
import type { CheckRequest, Decision, IngestResponse, Rejection, UsageEvent } from "./wire.js";

export interface Options {
  /** Base URLs of the data plane: several nodes, or one load balancer. */
  endpoints: string | readonly string[];
  /** A service token. */
  token: string;
  /** Allow calls while no node responds. Limits do not hold then. Default: false. */
  failOpen?: boolean;
  /** For a check, or a step of a reservation, with all its tries. Default: 3,000. */
  timeoutMs?: number;
  /** For an ingest with all its tries. Default: 10,000. */
  ingestTimeoutMs?: number;
  /** In the recorder. Default: 10,000. */
  maxEvents?: number;
  /** In the recorder. Default: 16 MiB. */
  maxBytes?: number;
  /** Called for each event of the recorder that Bursar rejects. Default: log it. */
  onRejected?: (event: UsageEvent, why: Rejection) => unknown;
  /** Gets the failures that have no caller to throw to. Default: console.warn. */
  log?: (message: string) => void;
  /** Replaces the global fetch, for a private CA or a proxy. */
  fetch?: typeof fetch;
}

/** Calls the data plane. Make one for the process, and close it before the process exits. */
export class Client {
  readonly #core: Core;
  readonly #ingestTimeoutMs: number;

  constructor(options: Options) {
    const { timeoutMs = 3000, ingestTimeoutMs = 10_000, maxEvents = 10_000, maxBytes = 16 * 2 ** 20 } = options;
    for (const [name, value] of Object.entries({ timeoutMs, ingestTimeoutMs, maxEvents, maxBytes })) {
      if (!(value > 0 && value < 2 ** 31)) throw new RangeError(`${name} must be a number above 0 and below 2^31`);
    }
    const {
      log = (message: string) => console.warn(`bursar: ${message}`),
      onRejected = (event: UsageEvent, why: Rejection) => log(describeRejection(event, why)),
    } = options;
    const nodes = new Nodes(options.endpoints, options.token, options.fetch, "data");
    const failOpen = options.failOpen === true;
    this.#core = new Core(nodes, { timeoutMs, ingestTimeoutMs, maxEvents, maxBytes, failOpen, onRejected, log });
    this.#ingestTimeoutMs = ingestTimeoutMs;
  }

  /** Asks whether a call fits, and holds nothing. A denial is a decision, not an error. */
  async check(request: CheckRequest): Promise<Decision> {
    return this.#core.decide(request).catch((error: unknown) => this.#core.degrade(error));
  }

  /**
   * Holds the request's usage while `call` runs, or throws DeniedError. However `call` ends, what it has reported is
   * charged; if it has reported nothing, the reservation is released.
   */
  async withReservation<T>(
    request: CheckRequest,
    call: (reservation: Reservation) => T | Promise<T>,
    options?: ReserveOptions,
  ): Promise<T> {
    const reservation = await this.reserve(request, options);
    inBlock.add(reservation);
    let result: T;
    try {
      result = await call(reservation);
    } catch (error) {
      await reservation.close().catch((second: unknown) => {
        this.#core.options.log(`event ${reservation.eventID} of a failed call could not be recorded: ${String(second)}`);
      });
      throw error;
    }
    await reservation.close();
    return result;
  }

  /** Like withReservation. Declare the result with `await using`, or close it. */
  reserve(request: CheckRequest, options: ReserveOptions = {}): Promise<Reservation> {
    return reserve(this.#core, request, options);
  }

  /** Records 1 to 1,000 events and waits for the acknowledgement. After an error, send the same events again. */
  async ingest(events: readonly (UsageEvent & { id: string })[]): Promise<IngestResponse> {
    if (!events.every((event) => event.id)) {
      throw new TypeError("id: each event needs one, so that a retry counts once; use newEventID()");
    }
    const sent = events.map(stringifyJSON);
    const response = await this.#core.recorder.ingest(sent, this.#ingestTimeoutMs);
    for (const why of response.rejected ?? []) this.#core.options.log(describeRejection(decode(sent[why.index]!), why));
    return response;
  }

  /** Queues an event for the background and returns its id. Throws RecorderFullError. */
  record(event: UsageEvent): string {
    const id = event.id || newEventID();
    this.#core.recorder.add(stringifyJSON(event.id ? event : { ...event, id, at: event.at ?? new Date().toISOString() }));
    return id;
  }

  /** Waits for the events queued so far. Throws UnsentError after timeoutMs; the events stay queued. */
  async flush(timeoutMs = 30_000): Promise<void> {
    await Promise.all([this.#core.recorder.flush(timeoutMs), this.#core.releaseChecks()]);
  }

  /** Ends open reservations, flushes and stops the recorder. Throws UnsentError with the unacknowledged events. */
  close(timeoutMs = 30_000): Promise<void> {
    return this.#core.close(timeoutMs);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
