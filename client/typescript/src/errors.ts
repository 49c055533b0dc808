import type { DecisionCode, ErrorCode, Problem } from "./control.js";
import { chargedAsEstimate } from "./estimate.js";
import type { Decision, Rejection, UsageEvent } from "./wire.js";

/** The base of the client's errors. Logging one shows no token or key. */
export class BursarError extends Error {
  override name = "BursarError";
}

/**
 * An error response. `code` is stable; it is `http_<status>` if the response is not Bursar's. Each of Bursar's codes has
 * a subclass, such as NotFoundError.
 */
export class ProblemError extends BursarError {
  override name = "ProblemError";
  readonly code: ErrorCode;

  constructor(
    readonly status: number,
    readonly problem: Partial<Problem>,
  ) {
    const code = problem.code ?? (`http_${status}` as ErrorCode);
    const detail = problem.detail ?? `status ${status}`;
    const fields = (problem.errors ?? []).map((e) => `${e.field}: ${e.message}`);
    super(`${code}: ${fields.join(" ") || detail}`);
    this.code = code;
  }
}

/** No node decided in time. With `outcomeUnknown`, a node may have acted on the request. */
export class UnavailableError extends BursarError {
  override name = "UnavailableError";

  constructor(
    tries: number,
    public outcomeUnknown: boolean,
    last: string,
    /** Set if the cluster works, and has left only this request undecided. */
    readonly reason?: "timeout" | "lease_unreachable",
  ) {
    super(`Bursar is unavailable after ${tries} tries: ${last}`);
  }
}

/** A reservation or its growth was denied. `decision` says by which budget or policy. */
export class DeniedError extends BursarError {
  override name = "DeniedError";
  readonly code: DecisionCode;

  constructor(readonly decision: Decision) {
    super(decision.message ? `${decision.code}: ${decision.message}` : decision.code);
    this.code = decision.code;
  }
}

/** The report of a reservation is invalid, and was not recorded. With `charged`, the reserved amount was charged in its place. */
export class RejectedError extends BursarError {
  override name = "RejectedError";
  readonly code: Rejection["code"];

  constructor(
    readonly rejection: Rejection,
    readonly charged = false,
  ) {
    const message = `event ${rejection.id} was rejected: ${rejection.code}: ${rejection.detail}`;
    super(charged ? `${message} ${chargedAsEstimate}` : message);
    this.code = rejection.code;
  }
}

// Events may name a key. They are behind getters, which loggers do not print.

/** The recorder did not take `event`. Flush, then record it again. */
export class RecorderFullError extends BursarError {
  override name = "RecorderFullError";
  readonly #event: UsageEvent;

  constructor(event: UsageEvent) {
    super("the recorder is full: flush it, or raise maxEvents and maxBytes");
    this.#event = event;
  }

  get event(): UsageEvent {
    return this.#event;
  }
}

/** `events` were not acknowledged in time. Recording them again as they are counts none twice. */
export class UnsentError extends BursarError {
  override name = "UnsentError";
  readonly #events: UsageEvent[];

  /** `cause` is the failure of the latest try. */
  constructor(events: UsageEvent[], cause?: unknown) {
    const why = cause instanceof Error ? `: ${cause.message}` : "";
    super(`${events.length} events are not acknowledged yet${why}`, { cause });
    this.#events = events;
  }

  get events(): UsageEvent[] {
    return this.#events;
  }
}
