import { accessOf } from "./environment.js";
import { UnavailableError } from "./errors.js";
import { parseJSON, stringifyJSON } from "./json.js";
import { Nodes, type Request } from "./nodes.js";
import type { TokenSource } from "./token.js";

export interface AdminOptions {
  /** Base URLs of the control plane, such as http://127.0.0.1:7080. Default: BURSAR_ADMIN. */
  endpoints?: string | readonly string[];
  /** Default, only without `endpoints`: BURSAR_TOKEN. */
  token?: string;
  /** In place of `token`, for one that changes. It is asked at the first request, and again after a 401. */
  tokenSource?: TokenSource;
  /** For a request with all its tries. Default: 60,000. */
  timeoutMs?: number;
  /** Replaces the global fetch, for a private CA or a proxy. */
  fetch?: typeof fetch;
}

export interface PutOptions {
  /** Throws AlreadyExistsError if the object exists. Such a put is retried only if no node can have acted on it. */
  createOnly?: boolean;
}

type Parameter = string | number | bigint | boolean | Date | string[] | null | undefined;

export interface Operation {
  method: string;
  /** With a {name} for each of `ids`. */
  path: string;
  ids?: Record<string, string>;
  query?: Record<string, Parameter>;
  body?: unknown;
  accept?: string;
  once?: boolean;
  createOnly?: boolean;
}

function target({ path, ids = {}, query = {} }: Operation): string {
  const route = path.replace(/\{(.+?)\}/g, (_, name: string) => {
    const id = ids[name];
    // These would lead to another route.
    if (typeof id !== "string" || /^\.{0,2}$/.test(id)) throw new TypeError(`${name} must be an id, and is "${id}"`);
    return encodeURIComponent(id);
  });
  const given = Object.entries(query).filter(([, value]) => value !== undefined && value !== null);
  const pairs = given.map(([name, value]) => [name, value instanceof Date ? value.toISOString() : String(value)]);
  return pairs.length > 0 ? `${route}?${new URLSearchParams(pairs).toString()}` : route;
}

/** What the generated methods of Admin call. */
export class ControlPlane {
  readonly #nodes: Nodes;
  readonly #timeoutMs: number;

  constructor(options: AdminOptions = {}) {
    const { timeoutMs = 60_000, fetch } = options;
    if (!(timeoutMs > 0 && timeoutMs < 2 ** 31)) throw new RangeError("timeoutMs must be a number above 0 and below 2^31");
    const { endpoints, token } = accessOf(options, "BURSAR_ADMIN");
    this.#nodes = new Nodes(endpoints, token, fetch, "control");
    this.#timeoutMs = timeoutMs;
  }

  protected _json<T>(operation: Operation): Promise<T> {
    return this.#send(operation, async (response) => parseJSON(await response.text()) as T);
  }

  protected _text(operation: Operation): Promise<string> {
    return this.#send(operation, (response) => response.text());
  }

  protected async _send(operation: Operation): Promise<void> {
    await this._text(operation);
  }

  protected async *_iterate<T>(operation: Operation): AsyncGenerator<T, void> {
    for (let query = operation.query; ; ) {
      const page = await this._json<{ items: T[] | null; next: string | null }>({ ...operation, query });
      yield* page.items ?? [];
      if (!page.next) return;
      query = { ...query, after: page.next };
    }
  }

  protected async *_download(operation: Operation): AsyncGenerator<Uint8Array, void> {
    const reader = await this.#send(operation, (response) => Promise.resolve(response.body?.getReader()));
    if (!reader) return;
    const cutOff = (error: unknown) => {
      throw new UnavailableError(1, false, `the download is incomplete: ${String(error)}`);
    };
    try {
      for (let chunk; !(chunk = await reader.read().catch(cutOff)).done; ) yield chunk.value;
    } finally {
      await reader.cancel().catch(() => {});
    }
  }

  async #send<T>(operation: Operation, read: Request<T>["read"]): Promise<T> {
    const headers: Record<string, string> = { Accept: operation.accept ?? "application/json, */*;q=0.1" };
    if (operation.createOnly) headers["If-None-Match"] = "*";
    return this.#nodes.send({
      method: operation.method,
      path: target(operation),
      body: operation.body === undefined ? undefined : stringifyJSON(operation.body),
      headers,
      // A retry would take the object that the first try has made for somebody else's.
      once: operation.createOnly ? true : operation.once,
      timeoutMs: this.#timeoutMs,
      read,
    });
  }
}
