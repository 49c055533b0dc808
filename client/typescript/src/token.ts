import { BursarError } from "./errors.js";

/** Returns the present token. White space around it is dropped. */
export type TokenSource = () => string | Promise<string>;

/** A refused token's source is asked at most once in this time. */
export const askEveryMs = 1000;

function checked(token: unknown): string {
  if (typeof token === "string" && /^[!-~]+$/.test(token)) return token;
  throw new TypeError("token: give a token (bt_…), without spaces or line breaks");
}

/** A fixed token, or the latest one from a source. All callers that need a new one share one question to the source. */
export class Token {
  readonly #source?: TokenSource;
  #value?: string;
  #asking?: Promise<void>;
  #askAfter = 0;
  #failure?: BursarError; // of the latest question

  constructor(fixed: string | undefined, source?: TokenSource) {
    if (source === undefined) this.#value = checked(fixed);
    else if (fixed !== undefined) throw new TypeError("token: give either a token or a tokenSource");
    else if (typeof source !== "function") throw new TypeError("tokenSource must be a function that returns a token");
    this.#source = source;
  }

  /** Undefined until the source has given one. */
  get value(): string | undefined {
    return this.#value;
  }

  /** Returns the token to use in place of `refused`, which may be the same. Throws if the source has failed. */
  async renew(refused: string | undefined, timeoutMs: number): Promise<string> {
    const isStale = () => this.#value === refused;
    if (this.#source && isStale() && performance.now() >= this.#askAfter) {
      this.#asking ??= this.#ask(this.#source, timeoutMs).finally(() => (this.#asking = undefined));
    }
    if (isStale() && this.#asking) await within(this.#asking, timeoutMs);
    if (isStale() && this.#failure) throw this.#failure;
    return this.#value!;
  }

  async #ask(source: TokenSource, timeoutMs: number): Promise<void> {
    const isFirst = this.#value === undefined;
    try {
      const token: unknown = await within(Promise.resolve(source()), timeoutMs);
      this.#value = checked(typeof token === "string" ? token.trim() : token);
      this.#failure = undefined;
      if (isFirst) return; // nothing has been refused yet
    } catch (cause) {
      this.#failure = new BursarError(`tokenSource has failed: ${String(cause)}`, { cause });
    }
    this.#askAfter = performance.now() + askEveryMs;
  }
}

function within<T>(promise: Promise<T>, ms: number): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new BursarError("tokenSource has not returned in time")), ms);
    promise.then(resolve, reject).finally(() => clearTimeout(timer)).catch(reject);
  });
}
