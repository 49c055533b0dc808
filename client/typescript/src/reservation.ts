import { isDecision, type Core, type Open } from "./core.js";
import { BursarError, DeniedError, ProblemError, RejectedError, UnavailableError } from "./errors.js";
import { estimateAfter, needsEstimate } from "./estimate.js";
import { covered, mayBeAnthropics, own, statedIn } from "./fixed-price.js";
import { decode, deliver, measure, settlementList } from "./ingest.js";
import { stringifyJSON } from "./json.js";
import type { Clock } from "./lane.js";
import { isRefusedToken, type Home } from "./nodes.js";
import { describeRejection, newEventID, settlementRoom, whose } from "./recorder.js";
import { Renewal } from "./renewal.js";
import { isInBursarsNames, isObject, merged, numbersAndLabels, usageIn } from "./usage.js";
import type { Caller, CheckRequest, Decision, EventDetails, Part, Pricing, ProviderUsage, RawUsage, Rejection, Usage, UsageEvent } from "./wire.js";

declare global {
  // So that projects compile whose `lib` lacks esnext.disposable.
  interface SymbolConstructor {
    readonly asyncDispose: unique symbol;
  }
}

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

export interface ReportDetails extends EventDetails {
  /** Amounts to charge as they are, beside a provider's usage. They also hold for a stream's later reports. */
  fixed?: Usage;
}

/** A report, without the amounts that are stated beside it. */
interface Reading {
  usage: Usage;
  rawUsage?: RawUsage;
  details: EventDetails;
}

const maxTTLMs = 48 * 3_600_000;
const forgottenMs = 3_600_000; // after its expiry, a reservation with a report is taken to have no caller any more

const callerFields = ["account", "entities", "key", "member", "subjects"] as const;
const pricingFields = ["model", "service_tier", "price_as", "speed", "region", "size", "quality", "price_factor"] as const;

/** Runs withReservation's call, and ends the reservation. The class sets it, which keeps it out of the public methods. */
export let inBlock: <T>(reservation: Reservation, call: (reservation: Reservation) => T | Promise<T>) => Promise<T>;

/** Copies the named fields that are set. */
function pick<T extends object, K extends keyof T>(source: T, names = Object.keys(source) as readonly PropertyKey[] as readonly K[]) {
  const set = names.filter((name) => source[name] !== undefined);
  const copyOf = (value: unknown): unknown => (typeof value === "string" ? value : structuredClone(value));
  return Object.fromEntries(set.map((name) => [name, copyOf(source[name])])) as Pick<T, K>;
}

/** Returns a + sign × b for each capability, without the amounts that are not above 0. */
function sum(a: Usage, b: Usage, sign: bigint): Usage {
  const amounts = Object.keys({ ...a, ...b }).map((name) => [name, BigInt(a[name] ?? 0) + sign * BigInt(b[name] ?? 0)] as const);
  return Object.fromEntries(amounts.filter(([, amount]) => amount > 0));
}

/** The amounts of a report. */
type Reported = Pick<UsageEvent, "usage" | "raw_usage" | "parts">;

const nothingCharged: Reported = { usage: {} };

/** Returns an event for what is not charged yet, or nothing if all is. */
function remainder(event: UsageEvent, charged: Reported): string | undefined {
  if (event.raw_usage || charged.raw_usage) {
    // Only the node can read such a report, so the node subtracts.
    const { usage, raw_usage, parts } = event;
    if (stringifyJSON({ usage, raw_usage, parts }) === stringifyJSON(charged)) return undefined;
    return stringifyJSON({ ...event, already_charged: charged === nothingCharged ? undefined : charged });
  }
  const usage = sum(event.usage, charged.usage, -1n);
  const parts = event.parts?.slice(charged.parts?.length ?? 0) ?? [];
  if (Object.keys(usage).length + parts.length === 0) return undefined;
  const rest = covered({ requests: 0, ...usage }, event.usage);
  return stringifyJSON({ ...event, usage: rest, parts: parts.length > 0 ? parts : undefined });
}

/** Records that a call was never made. That ends its reservation, and uses up the id that an expiry would charge. */
function voidEvent(core: Core, caller: Caller, id: string, reservation?: string): void {
  try {
    core.recorder.add(stringifyJSON({ ...pick(caller, callerFields), id, usage: { requests: 0 }, reservation }), settlementRoom);
  } catch (error) {
    core.options.log(`a call that was not made may stay reserved, or be charged as event ${id}: ${String(error)}`);
  }
}

/** After a lost response, it releases what the check may have reserved, and retries once under new ids. */
export async function reserve(core: Core, request: CheckRequest, options: ReserveOptions): Promise<Reservation> {
  const { ttlMs = 60_000, chargeOnExpiry = false } = options;
  if (!(ttlMs >= 1000 && ttlMs <= maxTTLMs)) throw new RangeError(`ttlMs must be 1000 to ${maxTTLMs}`);
  const home: Home = {};
  const clock: Clock = { spentMs: 0 };
  const timeoutMs = core.timeoutOf(request);
  let eventID = newEventID();
  const decide = async (lost: boolean): Promise<Decision> => {
    const checkID = `chk_${newEventID()}`;
    try {
      const on_expiry = chargeOnExpiry ? { event_id: eventID } : undefined;
      return await core.decide({ ...request, reserve_ttl_ms: Math.round(ttlMs), on_expiry }, checkID, home, clock, lost);
    } catch (error) {
      if (!(error instanceof UnavailableError)) throw error;
      if (error.outcomeUnknown && chargeOnExpiry) voidEvent(core, request, eventID);
      eventID = newEventID();
      const retries = error.outcomeUnknown && !lost && clock.spentMs < timeoutMs;
      const halfwayMs = (clock.spentMs + timeoutMs) / 2; // the release and the retry share the time that is left
      const released = retries && (await core.releaseCheck(checkID, halfwayMs, clock));
      if (error.outcomeUnknown && !released) core.releaseCheckLater(checkID, ttlMs);
      if (retries) return decide(true);
      error.outcomeUnknown ||= lost;
      return core.degrade(error);
    }
  };
  const decision = await core.observe("reserve", request, () => decide(false));
  if (!decision.allowed) throw new DeniedError(decision);
  return new Reservation(core, request, decision, eventID, { ttlMs, chargeOnExpiry }, home);
}

/**
 * A held amount. It ends once, by one event with one id and one body, or by a release. An event that cannot be
 * delivered at once goes to the recorder, so a settled reservation is never released. If the client ends a
 * reservation before its caller does, what the caller reports beyond that is a second event.
 */
export class Reservation {
  /** Empty if nothing is held, as under failOpen. Once it is read, the client's close does not release the reservation. */
  declare readonly id: string;
  readonly #id: string;
  readonly #core: Core;
  readonly #home: Home;
  readonly #options: Required<ReserveOptions>;
  readonly #caller: Caller;
  readonly #reservedParts?: Part[];
  readonly #granted = new Date().toISOString(); // a call that outlasts a period is charged to the period that holds it
  readonly #open: Open = { endEarly: (release) => this.#endEarly(release), sweep: () => this.#sweep() };
  #pricing: Pricing;
  #reserved: Usage;
  #expires: number;
  #rawUsage: RawUsage = {}; // the merged reports of a library
  #reading?: Reading; // of the last report
  #stated: Usage = {}; // by the caller, beside the usage
  #event?: string;
  #unencodable?: Rejection; // why the last report cannot be sent; the event is then the estimate
  #reported?: Reported;
  #priced?: Pricing & Reported; // what decides the cost of the last report
  #charged?: Reported; // when the client ended the reservation early
  #earlyEvents = 0;
  #detached = false;
  #idRead = false; // the program may have given the id to another process
  #ended?: Promise<unknown>;
  #inBlock = false; // the block will end it, so no other process does
  #renewal?: Renewal;
  #growing = Promise.resolve(false); // whether the latest growth has found no node
  #step = 0;

  static {
    inBlock = (reservation, call) => reservation.#run(call);
  }

  constructor(
    core: Core,
    request: CheckRequest,
    readonly decision: Decision,
    /** The id of the event that settles it, as the ledger shows it. */
    readonly eventID: string,
    options: Required<ReserveOptions>,
    home: Home = {},
  ) {
    this.#id = decision.reservation ?? "";
    // Not a getter of the class, which JSON.stringify and a spread would leave out.
    Object.defineProperty(this, "id", { enumerable: true, get: () => ((this.#idRead = true), this.#id) });
    this.#core = core;
    this.#home = home;
    this.#options = options;
    this.#caller = pick(request, callerFields);
    this.#reservedParts = request.parts && structuredClone(request.parts);
    this.#pricing = pick(request, pricingFields);
    this.#reserved = { ...(request.usage ?? { requests: 1 }) };
    this.#expires = performance.now() + options.ttlMs;
    core.track(this.#open);
  }

  async #run<T>(call: (reservation: Reservation) => T | Promise<T>): Promise<T> {
    this.#enterBlock();
    let result: T;
    try {
      result = await call(this);
    } catch (error) {
      await this.close().catch((second: unknown) => {
        this.#core.options.log(`event ${this.eventID} of a failed call could not be recorded: ${String(second)}`);
      });
      throw error;
    }
    if (this.#isHandedOver()) return result;
    if (!this.#ended) this.report(undefined);
    await this.close();
    return result;
  }

  /** Whether another process settles the reservation, so that the end of a block must leave it. */
  #isHandedOver(): boolean {
    return this.#detached && !this.#reported;
  }

  #enterBlock(): void {
    this.#inBlock = true;
    if (!this.#id || this.#ended || this.#detached) return;
    this.#renewal ??= new Renewal({
      ttlMs: this.#options.ttlMs,
      expires: () => this.#expires,
      extend: (ttlMs) => this.extend(ttlMs),
      gone: (error) => this.#core.options.log(`reservation ${this.#id} has ended while its call runs: ${error.message}`),
    });
  }

  /**
   * Notes the call's total usage so far, without I/O. The last report is charged when the reservation ends.
   *
   * `usage` is in Bursar's names, or as a provider's SDK, LangChain or the AI SDK returns it. Null or undefined says that
   * the provider has responded without usage: unless another report has some, the reserved amount is charged.
   * It is also charged for a report that is rejected, and then the end of the reservation throws RejectedError.
   * Beside a provider's usage, your own metrics keep their reserved amounts, unless they follow cost.
   */
  report(usage: Usage | ProviderUsage | null | undefined, details: ReportDetails = {}): void {
    if (this.#ended) throw new BursarError("the reservation has ended; record further usage as an event of its own");
    const found = usageIn(usage) ?? undefined;
    if (found === undefined && this.#reported && !details.fixed) return;
    try {
      this.#note(found, details);
      this.#unencodable = undefined;
    } catch (error) {
      const rejection: Rejection = { index: 0, id: this.eventID, code: "invalid_request", detail: String(error) };
      if (this.#charged) throw new RejectedError(rejection);
      this.#unencodable = rejection;
      this.#event = this.#estimate();
      this.#noteCharge(this.#estimatedEvent());
    }
    if (!this.#detached) this.#core.track(this.#open);
  }

  /** Makes the event of a report. It throws if the event cannot be encoded. */
  #note(usage: unknown, { fixed, ...given }: ReportDetails): void {
    if (usage !== undefined) this.#reading = this.#read(usage, pick(given), fixed);
    this.#reading ??= { usage: this.#reserved, details: { basis: "held", parts: this.#reservedParts, ...pick(given) } };
    Object.assign(this.#stated, pick(fixed ?? {}));
    const amounts = { ...this.#reading.usage, ...this.#stated };
    const details = { ...this.#reading.details };
    details.parts &&= details.parts.map((part) => ({ ...part, usage: covered(part.usage ?? {}, this.#stated) }));
    // The other conditions belong to the reserved model.
    const sameModel = (details.model ?? this.#pricing.model) === this.#pricing.model;
    const pricing = sameModel ? this.#pricing : pick(this.#pricing, ["service_tier"]);
    const event = { ...this.#caller, ...pricing, at: this.#granted, ...details, usage: amounts, raw_usage: this.#reading.rawUsage };
    this.#event = this.#charged
      ? remainder({ ...event, id: `${this.eventID}-${this.#earlyEvents}` }, this.#charged)
      : stringifyJSON({ ...event, id: this.eventID, reservation: this.#id || undefined });
    if (this.#event !== undefined) measure(this.#event);
    this.#noteCharge(event);
  }

  #noteCharge(event: UsageEvent): void {
    this.#reported = { usage: event.usage, raw_usage: event.raw_usage, parts: event.parts };
    this.#priced = { ...pick(event, pricingFields), ...this.#reported };
  }

  /** Returns the event that charges the reserved amount. It has nothing of a report, because any part may be the invalid one. */
  #estimatedEvent(): UsageEvent {
    const usage = Object.keys(this.#reserved).length > 0 ? this.#reserved : { requests: 1 };
    const ids = { id: this.eventID, reservation: this.#id || undefined };
    return { ...this.#caller, ...this.#pricing, at: this.#granted, basis: "held", parts: this.#reservedParts, usage, ...ids };
  }

  #estimate(): string {
    return stringifyJSON(this.#estimatedEvent());
  }

  #read(usage: unknown, details: EventDetails, fixed?: Usage): Reading {
    const derived = Object.keys(this.decision.derived ?? {});
    const reading: Reading = { usage: {}, details };
    if (isInBursarsNames(usage, this.#reserved, this.#rawUsage, this.#stated)) {
      reading.usage = { ...usage };
      if (!mayBeAnthropics(usage)) {
        this.#stated = {}; // a report in Bursar's names is complete
        return reading;
      }
    } else {
      const report = isObject(usage) ? usage : {};
      const stated = statedIn(report, [...Object.keys(this.#reserved), ...derived]);
      Object.assign(this.#stated, stated);
      const rawUsage = numbersAndLabels(report);
      for (const name of Object.keys(stated)) delete rawUsage[name];
      this.#rawUsage = merged(this.#rawUsage, rawUsage);
      reading.rawUsage = this.#rawUsage;
    }
    // A metric that follows cost is left to the node, unless the call has no cost to follow.
    const hasCost = Boolean(details.model ?? this.#pricing.model) || "usd" in { ...reading.usage, ...this.#stated, ...fixed };
    const kept = own(this.#reserved, hasCost ? derived : []);
    return { ...reading, usage: { ...reading.usage, ...kept } };
  }

  /** Keeps the reservation when the client closes or the process exits, for another process to settle by id. */
  detach(): void {
    this.#detached = true;
    this.#renewal?.stop();
    this.#core.untrack(this.#open);
  }

  /** Holds `add` as well and renews the ttl, or throws DeniedError and keeps what was held. */
  grow(add: Usage, options: GrowOptions = {}): Promise<void> {
    // One at a time: a node ignores a step that is not above the last one it has made.
    const called = performance.now();
    const grown = this.#growing.then((wasAway) => this.#grow(add, options, { spentMs: wasAway ? performance.now() - called : 0 }));
    this.#growing = grown.then(
      () => false,
      (error) => error instanceof UnavailableError,
    );
    return grown;
  }

  /** Makes the reservation last for ttlMs from now; by default, for its original ttl. */
  extend(ttlMs = this.#options.ttlMs): Promise<void> {
    return this.#extend(ttlMs);
  }

  async #extend(ttlMs: number, clock?: Clock): Promise<void> {
    const sent = performance.now();
    if (this.#id) await this.#post("extend", { ttl_ms: Math.round(ttlMs) }, (response) => "expires_at" in response, clock);
    this.#expires = Math.max(this.#expires, sent + ttlMs);
  }

  /** Frees the reservation of a call that was not made, uncharged. Usage that has been reported is still charged. */
  release(): Promise<void> {
    return this.close();
  }

  /** Charges usage and frees the rest. If no node responds, the recorder takes the event over. */
  async settle(usage: Usage | ProviderUsage | null | undefined, details?: ReportDetails): Promise<void> {
    this.report(usage, details);
    await this.close();
  }

  /** Returns the last report's cost in nano-dollars at the current prices, or undefined if it has no price. */
  async cost(): Promise<number | bigint | undefined> {
    const priced = this.#priced;
    if (priced?.usage.usd !== undefined) return priced.usage.usd;
    if (!priced?.model && !priced?.parts?.length) return undefined;
    try {
      const quote = await this.#core.nodes.post<{ usd: number | bigint; priced: boolean }>({
        path: "/v1/quote",
        body: stringifyJSON(priced),
        fits: (response) => "usd" in response,
        timeoutMs: this.#core.options.timeoutMs,
      });
      return quote.priced ? quote.usd : undefined;
    } catch (error) {
      const isUnreadable = error instanceof ProblemError && error.problem.errors?.some(({ field }) => field === "raw_usage");
      if (isUnreadable) return undefined;
      throw error;
    }
  }

  /** Settles what was reported, or releases the reservation if nothing was. Later calls only wait for the first. */
  async close(): Promise<void> {
    if (this.#ended) return void (await this.#ended);
    this.#renewal?.stop();
    const ending = this.#event !== undefined ? this.#settle(this.#event) : this.#charged ? Promise.resolve() : this.#release();
    this.#ended = ending.catch(() => {}).finally(() => this.#core.untrack(this.#open));
    await ending;
  }

  /**
   * `await using` reads this at the beginning of its block, and so starts the renewal. JavaScript does not say how the
   * block has ended. One without a report is taken to have thrown, or every call that a provider refuses would be charged.
   */
  get [Symbol.asyncDispose](): () => Promise<void> {
    this.#enterBlock();
    return () => (this.#isHandedOver() ? Promise.resolve() : this.close());
  }

  /** Gives a report to the recorder, or ends the reservation without one. Returns false if no node responds. */
  async #endEarly(release: boolean): Promise<boolean> {
    if (this.#ended) return this.#ended.then(() => true);
    this.#renewal?.stop();
    const event = this.#event;
    const unused = event === undefined && !this.#charged;
    this.#core.untrack(this.#open);
    if (unused && this.#options.chargeOnExpiry) return true; // that call may have been made, and its expiry charges it
    if (unused && this.#id && this.#idRead && !this.#inBlock) {
      this.#core.options.log(`reservation ${this.#id} is not released, because its id was read: close or detach it`);
      return true;
    }
    const estimate = event === undefined ? undefined : this.#estimateFor();
    if (this.#unencodable) this.#core.options.log(new RejectedError(this.#unencodable, true).message);
    this.#unencodable = undefined;
    this.#event = undefined;
    this.#charged = this.#reported ?? nothingCharged;
    this.#earlyEvents++;
    if (unused && release) return this.#release();
    if (unused && this.#id) voidEvent(this.#core, this.#caller, this.eventID, this.#id);
    try {
      if (event !== undefined) this.#queue(event, estimate, Infinity);
    } catch {
      // It is logged.
    }
    return true;
  }

  /** So that a reservation that its caller never ends takes no memory. */
  #sweep(): void {
    const expiredMs = performance.now() - this.#expires;
    if (this.#ended || expiredMs <= 0) return;
    if (this.#event === undefined) this.#core.untrack(this.#open);
    else if (expiredMs > forgottenMs) void this.#endEarly(false);
  }

  /** Returns the estimate that is sent if `event` is rejected. A remainder has none. */
  #estimateFor(): string | undefined {
    return this.#charged ? undefined : this.#estimate();
  }

  #queue(event: string, estimate: string | undefined, room = settlementRoom): void {
    try {
      this.#core.recorder.add(event, room, estimate);
    } catch (error) {
      this.#core.options.log(`the usage of event ${this.eventID} is not recorded: ${String(error)} (${whose(decode(event))})`);
      throw error;
    }
  }

  async #grow(add: Usage, { ttlMs = this.#options.ttlMs, pricedAs }: GrowOptions, clock: Clock): Promise<void> {
    const adds = Object.keys(add).length > 0;
    if (!adds && !pricedAs) return this.#extend(ttlMs, clock);
    const sent = performance.now();
    if (this.#id) {
      const body = { ttl_ms: Math.round(ttlMs), step: ++this.#step, add: adds ? add : undefined, as: pricedAs };
      const decision = await this.#post<Decision>("extend", body, isDecision, clock);
      if (!decision.allowed) throw new DeniedError(decision);
    }
    this.#expires = Math.max(this.#expires, sent + ttlMs);
    this.#reserved = sum(this.#reserved, add, 1n);
    if (pricedAs) this.#pricing = { model: this.#pricing.model, ...pick(pricedAs, pricingFields) };
  }

  async #settle(event: string): Promise<void> {
    const { options } = this.#core;
    const clock: Clock = { spentMs: 0 };
    const rejection = this.#unencodable ?? (await this.#deliver(event, clock, true));
    if (!rejection) return;
    options.log(describeRejection(decode(event), rejection));
    let charged = false;
    if (!this.#charged && needsEstimate(rejection)) {
      charged = (await this.#deliver(estimateAfter(rejection, this.#estimate()), clock, false)) === undefined;
      if (charged) this.#noteCharge(this.#estimatedEvent());
    }
    // With chargeOnExpiry, the expiry charges the reserved amount.
    const needsRelease = !charged && !this.#charged && !this.#options.chargeOnExpiry;
    if (needsRelease) await this.#release(clock);
    const isTooLarge = rejection.code === "too_large" || rejection.code === "http_413";
    throw new RejectedError(isTooLarge ? { ...rejection, code: "invalid_request" } : rejection, charged);
  }

  /** Sends an event, and returns its rejection if there is one. The recorder takes over an event that no node confirms. */
  async #deliver(event: string, clock: Clock, isReport: boolean): Promise<Rejection | undefined> {
    const { nodes, offers, recorder, options } = this.#core;
    const queue = (): void => this.#queue(event, isReport ? this.#estimateFor() : undefined);
    if (this.decision.degraded && !recorder.closed) return void queue();
    // An id begins with its origin. A list of one origin is forwarded to that node as a whole, or not at all.
    const item = isReport ? { format: settlementList, text: event, origin: this.#id.slice(0, "rsv_0000".length) } : undefined;
    try {
      const response = await deliver(nodes, [event], { timeoutMs: options.timeoutMs, clock, home: this.#home, offers, item });
      return response.rejected[0];
    } catch (error) {
      queue();
      if (!(error instanceof UnavailableError)) throw error;
      return undefined;
    }
  }

  /** Returns false if no node responds. */
  async #release(clock?: Clock): Promise<boolean> {
    if (!this.#id) return true;
    try {
      await this.#post("release", undefined, (response) => "released" in response, clock);
    } catch (error) {
      const refused = error instanceof ProblemError && !isRefusedToken(error);
      if (refused && error.code !== "reservation_expired") {
        this.#core.options.log(`reservation ${this.#id} could not be released, and will expire: ${String(error)}`);
      }
      // Without a response or a valid token, the recorder ends the reservation: it might last for days.
      if (!refused || this.#options.chargeOnExpiry) voidEvent(this.#core, this.#caller, this.eventID, this.#id);
      return refused;
    }
    return true;
  }

  #post<T = object>(verb: string, body: object | undefined, fits: (response: Partial<T>) => boolean, clock?: Clock): Promise<T> {
    const path = `/v1/reservations/${encodeURIComponent(this.#id)}/${verb}`;
    const { nodes, options } = this.#core;
    return nodes.post({ path, body: body ? stringifyJSON(body) : "", fits, timeoutMs: options.timeoutMs, clock, home: this.#home });
  }
}
