import { BursarError, DeniedError, ProblemError, RejectedError, UnavailableError } from "./errors.js";
import { stringifyJSON } from "./json.js";
import type { Nodes } from "./nodes.js";
import { newEventID, settlementRoom, type Recorder } from "./recorder.js";
import type { Caller, CheckRequest, Decision, EventDetails, Pricing, Usage } from "./wire.js";

export interface ReserveOptions {
  /** A second to 48 hours. Default: 60,000. */
  ttlMs?: number;
  /** Charge the reserved amount if the reservation expires, as when this process dies. Default: false. */
  chargeOnExpiry?: boolean;
}

export interface GrowOptions {
  /** Default: the reservation's original ttl. */
  ttlMs?: number;
  /** Another model that prices the reservation from here on. */
  pricedAs?: Pricing;
}

/** What a reservation needs of its client. */
export interface Core {
  nodes: Nodes;
  recorder: Recorder;
  timeoutMs: number;
  failOpen: boolean;
  log: (message: string) => void;
}

const maxTTLMs = 48 * 3_600_000;

const callerFields = ["account", "entities", "key", "member", "subjects"] as const;
const pricingFields = ["model", "service_tier", "price_as", "speed", "region", "size", "quality", "price_factor"] as const;

/** Copies the named fields that are set. */
function pick<T extends object, K extends keyof T>(source: T, names = Object.keys(source) as readonly PropertyKey[] as readonly K[]) {
  const set = names.filter((name) => source[name] !== undefined);
  return structuredClone(Object.fromEntries(set.map((name) => [name, source[name]]))) as Pick<T, K>;
}

const isDecision = (response: Partial<Decision>) => typeof response.allowed === "boolean";

export function decide(core: Core, request: CheckRequest & { reserve_ttl_ms?: number; on_expiry?: object }) {
  return core.nodes.post<Decision>({
    path: "/v1/check",
    body: stringifyJSON(request),
    fits: isDecision,
    timeoutMs: Math.max(core.timeoutMs, request.wait_ms ? 2 * (request.wait_ms + 500) : 0),
    once: request.reserve_ttl_ms !== undefined,
  });
}

/** Allows a call that no node could decide, under failOpen. Otherwise it throws error. */
export function degrade(core: Core, error: unknown): Decision {
  if (core.failOpen && error instanceof UnavailableError) return { allowed: true, code: "unavailable", degraded: true };
  throw error;
}

/** Records that a call was never made. That ends its reservation, and uses up the id that an expiry would charge. */
function voidEvent(core: Core, caller: Caller, id: string, reservation?: string): void {
  try {
    core.recorder.add(stringifyJSON({ ...pick(caller, callerFields), id, usage: { requests: 0 }, reservation }));
  } catch (error) {
    core.log(`a call that was not made may stay reserved, or be charged as event ${id}: ${String(error)}`);
  }
}

/** A lost response may leave a reservation that nobody knows, so only one is retried, under another event id. */
export async function reserve(core: Core, request: CheckRequest, options: ReserveOptions): Promise<Reservation> {
  const { ttlMs = 60_000, chargeOnExpiry = false } = options;
  if (!(ttlMs >= 1000 && ttlMs <= maxTTLMs)) throw new RangeError(`ttlMs must be 1000 to ${maxTTLMs}`);
  for (let lost = false; ; lost = true) {
    let eventID = newEventID();
    let decision: Decision;
    try {
      const on_expiry = chargeOnExpiry ? { event_id: eventID } : undefined;
      decision = await decide(core, { ...request, reserve_ttl_ms: Math.round(ttlMs), on_expiry });
    } catch (error) {
      if (!(error instanceof UnavailableError)) throw error;
      if (error.outcomeUnknown && chargeOnExpiry) voidEvent(core, request, eventID);
      if (error.outcomeUnknown && !lost) continue;
      error.outcomeUnknown ||= lost;
      decision = degrade(core, error);
      eventID = newEventID();
    }
    if (!decision.allowed) throw new DeniedError(decision);
    return new Reservation(core, request, decision, eventID, { ttlMs, chargeOnExpiry });
  }
}

/**
 * A held amount. It ends once, by one event with one id and one body, or by a release. An event that cannot be
 * delivered at once goes to the recorder, so a settled reservation is never released.
 */
export class Reservation {
  /** Empty if nothing is held, as under failOpen. */
  readonly id: string;
  readonly #core: Core;
  readonly #options: Required<ReserveOptions>;
  readonly #caller: Caller;
  readonly #granted = new Date().toISOString(); // a call that outlasts a period is charged to the period that holds it
  #pricing: Pricing;
  #event?: string;
  #ended?: Promise<unknown>;
  #growing: Promise<unknown> = Promise.resolve();
  #step = 0;

  constructor(
    core: Core,
    request: CheckRequest,
    readonly decision: Decision,
    /** The id of the event that settles it, as the ledger shows it. */
    readonly eventID: string,
    options: Required<ReserveOptions>,
  ) {
    this.id = decision.reservation ?? "";
    this.#core = core;
    this.#options = options;
    this.#caller = pick(request, callerFields);
    this.#pricing = pick(request, pricingFields);
  }

  /** Notes the call's total usage so far, without I/O. The last report is charged when the reservation ends. */
  report(usage: Usage, details: EventDetails = {}): void {
    if (this.#ended) throw new BursarError("the reservation has ended; record further usage as an event of its own");
    // The other conditions belong to the reserved model.
    const sameModel = (details.model ?? this.#pricing.model) === this.#pricing.model;
    const pricing = sameModel ? this.#pricing : pick(this.#pricing, ["service_tier"]);
    const event = { ...this.#caller, ...pricing, at: this.#granted, ...pick(details) };
    this.#event = stringifyJSON({ ...event, id: this.eventID, usage, reservation: this.id || undefined });
  }

  /** Holds `add` as well and renews the ttl, or throws DeniedError and keeps what was held. */
  grow(add: Usage, options: GrowOptions = {}): Promise<void> {
    // One at a time: a node ignores a step that is not above the last one it has made.
    const grown = this.#growing.then(() => this.#grow(add, options));
    this.#growing = grown.catch(() => {});
    return grown;
  }

  /** Makes the reservation last for ttlMs from now; by default, for its original ttl. */
  async extend(ttlMs = this.#options.ttlMs): Promise<void> {
    if (this.id) await this.#post("extend", { ttl_ms: Math.round(ttlMs) }, (response) => "expires_at" in response);
  }

  /** Charges usage and frees the rest. If no node responds, the recorder takes the event over. */
  async settle(usage: Usage, details?: EventDetails): Promise<void> {
    this.report(usage, details);
    await this.close();
  }

  /** Settles what was reported, or releases the reservation if nothing was. Later calls only wait for the first. */
  async close(): Promise<void> {
    if (this.#ended) return void (await this.#ended);
    const ending = this.#event === undefined ? this.#release() : this.#settle(this.#event);
    this.#ended = ending.catch(() => {});
    await ending;
  }

  async #grow(add: Usage, { ttlMs = this.#options.ttlMs, pricedAs }: GrowOptions): Promise<void> {
    const adds = Object.keys(add).length > 0;
    if (!adds && !pricedAs) return this.extend(ttlMs);
    if (this.id) {
      const body = { ttl_ms: Math.round(ttlMs), step: ++this.#step, add: adds ? add : undefined, as: pricedAs };
      const decision = await this.#post<Decision>("extend", body, isDecision);
      if (!decision.allowed) throw new DeniedError(decision);
    }
    if (pricedAs) this.#pricing = { model: this.#pricing.model, ...pick(pricedAs, pricingFields) };
  }

  async #settle(event: string): Promise<void> {
    const { recorder, timeoutMs } = this.#core;
    if (this.decision.degraded) return recorder.add(event, settlementRoom);
    const [rejection] = await recorder.deliver([event], timeoutMs).catch((error: unknown) => {
      recorder.add(event, settlementRoom);
      if (error instanceof UnavailableError) return [];
      throw error;
    });
    if (!rejection) return;
    if (!this.#options.chargeOnExpiry) await this.#release(); // otherwise the reserved amount stands in for the event
    throw new RejectedError(rejection);
  }

  async #release(): Promise<void> {
    if (!this.id) return;
    try {
      await this.#post("release", undefined, (response) => "released" in response);
    } catch (error) {
      const refused = error instanceof ProblemError;
      if (refused && error.code !== "reservation_expired") {
        this.#core.log(`reservation ${this.id} could not be released, and will expire: ${String(error)}`);
      }
      // Without a response, the recorder ends the reservation: it might last for days.
      if (!refused || this.#options.chargeOnExpiry) voidEvent(this.#core, this.#caller, this.eventID, this.id);
    }
  }

  #post<T = object>(verb: string, body: object | undefined, fits: (response: Partial<T>) => boolean): Promise<T> {
    const path = `/v1/reservations/${encodeURIComponent(this.id)}/${verb}`;
    return this.#core.nodes.post({ path, body: body ? stringifyJSON(body) : "", fits, timeoutMs: this.#core.timeoutMs });
  }
}
