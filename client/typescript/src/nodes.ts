import { ProblemError, UnavailableError } from "./errors.js";
import { parseJSON } from "./json.js";

const avoidMs = 3000; // a node that failed gets one call in this time, until it responds
const maxRetryAfterMs = 30_000;
const retryBurst = 20;
const retriesPerCall = 0.2; // so that retries add at most a fifth to the load of a cluster that is down
const requestHeader = "Bursar-Request"; // echoed by the node, which exposes a response to another request

// With these, no byte of the request was sent.
const notConnected = ["ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN", "UND_ERR_CONNECT_TIMEOUT"];

interface Node {
  url: string;
  failed: boolean;
  avoidUntil: number;
  busyUntil: { ingest: number; other: number }; // a node whose disk is behind still decides checks
}

export interface Post<T> {
  path: string;
  body: string;
  /** Tells the expected response from whatever else a proxy or a wrong endpoint sends. */
  fits: (response: Partial<T>) => boolean;
  /** For all tries. Each has half of it, so one node may hang. */
  timeoutMs: number;
  /** Retry only while no node can have acted on it. */
  once?: boolean;
  signal?: AbortSignal;
}

/** A random time in the upper half of a span that doubles with n. */
export function backoff(lowMs: number, highMs: number, n: number): number {
  return (Math.min(highMs, lowMs * 2 ** n) * (1 + Math.random())) / 2;
}

/** Waits for ms, or until signal is aborted. */
export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const timer = setTimeout(end, signal?.aborted ? 0 : ms);
    signal?.addEventListener("abort", end);
  });
}

/** The choice of a node, and retries. */
export class Nodes {
  readonly #nodes: Node[];
  readonly #token: string;
  readonly #fetch: typeof fetch;
  #retries = retryBurst;

  constructor(endpoints: string | readonly string[], token: string, send: typeof fetch) {
    const urls = typeof endpoints === "string" ? [endpoints] : (endpoints ?? []);
    if (urls.length === 0) throw new TypeError("endpoints: give at least one, such as http://127.0.0.1:7070");
    this.#nodes = urls.map((url, i) => {
      if (!/^https?:\/\/[^/@?#]+(\/[^?#]*)?$/.test(url) || !URL.canParse(url)) {
        throw new TypeError(`endpoints: number ${i + 1} must be like http://host:port, without a user or a query`);
      }
      return { url: url.replace(/\/+$/, ""), failed: false, avoidUntil: 0, busyUntil: { ingest: 0, other: 0 } };
    });
    if (!/^[!-~]+$/.test(token ?? "")) throw new TypeError("token: give a service token, without spaces or line breaks");
    this.#token = token;
    this.#fetch = (url, init) => send(url, init); // some runtimes refuse fetch as a method
  }

  async post<T>(post: Post<T>): Promise<T> {
    const deadline = performance.now() + post.timeoutMs;
    const kind = post.path === "/v1/ingest" ? "ingest" : "other";
    const maxTries = Math.min(Math.max(3, this.#nodes.length), 5);
    const tried: Node[] = [];
    let lost = false;
    let last = "every node is overloaded";
    while (tried.length < maxTries && !(post.once && lost) && !post.signal?.aborted) {
      const node = this.#pick(tried, kind);
      if (!node) break;
      const rest = Math.max(0, node.busyUntil[kind] - performance.now()) * (1 + Math.random() / 4);
      const pause = Math.max(rest, tried.includes(node) ? backoff(20, 1000, tried.length - 1) : 0);
      const left = deadline - performance.now() - pause;
      if (left <= 0) break;
      if (pause > 0) await sleep(pause, post.signal);
      tried.push(node);
      try {
        const { status, headers, value } = await this.#send(node, post, Math.min(left, post.timeoutMs / 2));
        if (status >= 200 && status < 300) {
          if (!post.fits(value)) throw new Error("the response is not from Bursar's data plane");
          node.failed = false;
          return value as T;
        }
        const isProblem = headers.get("Content-Type")?.startsWith("application/problem+json");
        const problem = new ProblemError(status, isProblem ? value : {});
        last = `${node.url}: ${problem.message}`;
        if (status === 429) {
          const seconds = headers.get("Retry-After") ?? "";
          const wait = /^\d+$/.test(seconds) ? Math.min(Number(seconds) * 1000, maxRetryAfterMs) : 1000;
          node.busyUntil[kind] = performance.now() + wait;
          continue;
        }
        if (status < 500 && status !== 408) {
          node.failed = false;
          throw problem;
        }
        lost ||= status !== 408 && status !== 503; // with these, the node has done nothing
      } catch (error) {
        if (error instanceof ProblemError) throw error;
        const code = (error as { cause?: { code?: string } }).cause?.code;
        lost ||= !notConnected.includes(code ?? "");
        last = `${node.url}: ${code ?? String(error)}`;
      }
      node.failed = true;
      node.avoidUntil = performance.now() + avoidMs;
    }
    throw new UnavailableError(tried.length, lost, last);
  }

  /** Returns the node for the next try, or nothing if retries have run out. */
  #pick(tried: Node[], kind: "ingest" | "other"): Node | undefined {
    const now = performance.now();
    const rank = (n: Node) => 2 * tried.filter((t) => t === n).length + Number(n.failed && n.avoidUntil > now);
    const { node } = this.#nodes
      .map((node) => ({ node, free: Math.max(node.busyUntil[kind], now), rank: rank(node) + Math.random() }))
      .reduce((a, b) => ((a.free - b.free || a.rank - b.rank) <= 0 ? a : b));
    if (tried.length === 0) {
      this.#retries = Math.min(this.#retries + retriesPerCall, retryBurst);
    } else if (node.failed || tried.includes(node)) {
      // Failing over to a healthy node is always allowed.
      if (this.#retries < 1) return undefined;
      this.#retries--;
    }
    if (node.failed) node.avoidUntil = now + avoidMs;
    return node;
  }

  async #send<T>(node: Node, post: Post<T>, timeoutMs: number) {
    const nonce = Math.random().toString(36).slice(2);
    const limit = new AbortController();
    const abort = () => limit.abort(new Error("no response in time"));
    const timer = setTimeout(abort, timeoutMs);
    post.signal?.addEventListener("abort", abort);
    try {
      const response = await this.#fetch(node.url + post.path, {
        method: "POST",
        headers: { Authorization: `Bearer ${this.#token}`, "Content-Type": "application/json", [requestHeader]: nonce },
        body: post.body,
        redirect: "manual",
        signal: limit.signal,
      });
      const text = await response.text();
      if ((response.headers.get(requestHeader) ?? nonce) !== nonce) throw new Error("the response is to another request");
      return { status: response.status, headers: response.headers, value: objectOf(text) };
    } finally {
      clearTimeout(timer);
      post.signal?.removeEventListener("abort", abort);
    }
  }
}

function objectOf(text: string): object {
  try {
    return Object(parseJSON(text)) as object;
  } catch {
    return {};
  }
}
