import { ProblemError } from "./errors.js";

const maxLifeMs = 3_600_000; // so that a call that hangs does not hold its amount for good
const minTTLMs = 1000;
const maxRetryMs = 2000;

/** A reservation, as its renewal sees it. */
export interface Renewable {
  ttlMs: number;
  /** By performance.now(). */
  expires(): number;
  extend(ttlMs: number): Promise<void>;
  /** Called if the reservation has ended at the cluster. */
  gone(error: ProblemError): void;
}

/** Extends a reservation whenever a third of its ttl has passed, until `stop`. Its timer keeps no process alive. */
export class Renewal {
  readonly #reservation: Renewable;
  readonly #end = performance.now() + maxLifeMs;
  #timer?: ReturnType<typeof setTimeout>;
  #stopped = false;

  constructor(reservation: Renewable) {
    this.#reservation = reservation;
    this.#wait(0);
  }

  stop(): void {
    this.#stopped = true;
    clearTimeout(this.#timer);
  }

  #dueInMs(): number {
    return this.#reservation.expires() - (2 / 3) * this.#reservation.ttlMs - performance.now();
  }

  #wait(atLeastMs: number): void {
    if (this.#stopped || this.#reservation.expires() > this.#end - minTTLMs) return;
    this.#timer = setTimeout(() => void this.#renew(), Math.ceil(Math.max(atLeastMs, this.#dueInMs())));
    (this.#timer as unknown as { unref?(): void }).unref?.();
  }

  async #renew(): Promise<void> {
    const ttlMs = Math.min(this.#reservation.ttlMs, this.#end - performance.now());
    if (ttlMs < minTTLMs) return;
    try {
      if (this.#dueInMs() <= 0) await this.#reservation.extend(ttlMs); // its caller may have extended it meanwhile
      this.#wait(0);
    } catch (error) {
      const isGone = error instanceof ProblemError && ["reservation_expired", "reservation_unknown"].includes(error.code);
      if (!isGone) this.#wait(Math.min(maxRetryMs, this.#reservation.ttlMs / 10));
      else if (!this.#stopped) this.#reservation.gone(error);
    }
  }
}
