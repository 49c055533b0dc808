import { NotSent } from "./connections.js";
import { ProblemError, UnavailableError } from "./errors.js";
import { fastSender, fetchSender, WrongFetchError, type Exchange, type HTTPResponse, type Sender } from "./http.js";
import { byteLength, parseJSON } from "./json.js";
import { Deadline, type Clock, type Lane } from "./lane.js";
import { problemClasses } from "./problems.js";
import { Gatherer, type Item } from "./sharing.js";
import type { Token } from "./token.js";

const avoidMs = 3000; // a node that failed gets one call in this time, until it responds
const maxRetryAfterMs = 30_000;
const maxControlPauseMs = 5000; // a control plane that asks for more has locked the caller out
const retryBurst = 20;
const retriesPerCall = 0.2; // so that retries add at most a fifth to the load of a cluster that is down
const requestHeader = "Bursar-Request"; // echoed by the node, which exposes a response to another request
const userAgent = "bursar-client-typescript"; // firewalls refuse a request without one
const olderNodeMs = 60_000; // a node that knows no independent checks gets no list of checks for this long
const notTheDataPlane = "the response is not from Bursar's data plane";
const noResponse = "no response in time";

// With these, no byte of the request was sent.
const notConnected = ["ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN", "UND_ERR_CONNECT_TIMEOUT"];

interface Node {
  url: string;
  send: Sender;
  lanes: Record<"ingest" | "other" | "patient", Gatherer<ListOutcome>>; // so that no check waits behind slow requests
  singleChecksUntil: number;
  failed: boolean;
  avoidUntil: number;
  busyUntil: { ingest: number; other: number }; // a node whose disk is behind still decides checks
}

/** The node that has made a reservation. Any other would have to forward the reservation's later requests. */
export interface Home {
  /** Set by the first good response. */
  url?: string;
}

export interface Request<T> {
  method: string;
  path: string;
  body?: string;
  headers?: Record<string, string>;
  /** Reads a good response, or throws if it is not the expected one. */
  read: (response: HTTPResponse) => Promise<T>;
  /** For all tries. */
  timeoutMs: number;
  /** Shared by the requests of one operation, which then have timeoutMs together. */
  clock?: Clock;
  /** The node may keep it waiting for longer than others. */
  patient?: boolean;
  /** Of the timeout, for each try. Default: half, so one node may hang. */
  share?: number;
  /** Retry only while no node can have acted on it. */
  once?: boolean;
  /** Preferred, unless it is failing or overloaded. */
  home?: Home;
  /** The URL of a node that must not get it, unless there is no other endpoint. Each other node gets one try at most. */
  except?: string;
  /** With this, the first try may be part of a list that other callers share. */
  item?: Item<T>;
  /** Gets the URL of the node that has given the good response. */
  answered?: (url: string) => void;
  signal?: AbortSignal;
}

/** ListOutcome is what the one try of a list has come to. With none of results, refusal and error, all callers go on alone. */
interface ListOutcome {
  spentMs: number;
  results?: unknown[];
  refusal?: Refusal;
  error?: Error;
  /** The callers of a failed list take one retry from the client's allowance together, as the list was one request. */
  isRetryPaid?: boolean;
}

export interface Post<T> extends Omit<Request<T>, "method" | "read"> {
  /** Tells the expected response from whatever else a proxy or a wrong endpoint sends. */
  fits: (response: Partial<T>) => boolean;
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

/** Reports whether a URL can be a node's: it is HTTP or HTTPS, and has no user, query or fragment. */
export const isEndpoint = (url: string): boolean => /^https?:\/\/[^/@?#]+(\/[^?#]*)?$/.test(url) && URL.canParse(url);

export const isRefusedToken = (error: unknown) => error instanceof ProblemError && error.status === 401;

/** Reports whether something in front of Bursar, such as a firewall, has refused a request. */
export const isBlocked = (error: unknown): boolean => error instanceof ProblemError && error.code === "http_403";

/** The choice of a node, and retries. */
export class Nodes {
  readonly #nodes: Node[];
  readonly #token: Token;
  readonly #plane: "data" | "control";
  readonly #shares: boolean;
  #retries = retryBurst;

  constructor(endpoints: string | readonly string[], token: Token, custom: typeof fetch | undefined, plane: "data" | "control") {
    const urls = typeof endpoints === "string" ? [endpoints] : (endpoints ?? []);
    if (urls.length === 0) throw new TypeError("endpoints: give at least one, such as http://127.0.0.1:7070");
    if (custom && typeof custom !== "function") throw new WrongFetchError();
    this.#nodes = urls.map((url, i) => {
      if (!isEndpoint(url)) {
        throw new TypeError(`endpoints: number ${i + 1} must be like http://host:port, without a user or a query`);
      }
      const base = url.replace(/\/+$/, "");
      return {
        url: base,
        send: custom || plane === "control" ? fetchSender(base, custom) : fastSender(base),
        lanes: { ingest: new Gatherer(), other: new Gatherer(), patient: new Gatherer() },
        singleChecksUntil: 0,
        failed: false,
        avoidUntil: 0,
        busyUntil: { ingest: 0, other: 0 },
      };
    });
    this.#token = token;
    this.#plane = plane;
    this.#shares = !custom;
  }

  post<T>(post: Post<T>): Promise<T> {
    const read = async (response: HTTPResponse) => {
      const value = objectOf(await response.text());
      if (!post.fits(value)) throw new Error(notTheDataPlane);
      return value as T;
    };
    return this.send({ body: "", ...post, method: "POST", read });
  }

  /** After a 401, it sends the request once more if there is a new token. */
  async send<T>(post: Request<T>): Promise<T> {
    const clock = post.clock ?? { spentMs: 0 };
    const token = this.#token.value ?? (await this.#renewToken(undefined, post, clock));
    try {
      return await this.#sendWith(token, post, clock);
    } catch (error) {
      if (!isRefusedToken(error)) throw error;
      const renewed = await this.#renewToken(token, post, clock).catch((cause: unknown) => {
        (error as ProblemError).cause = cause;
        return token;
      });
      if (renewed === token || clock.spentMs >= post.timeoutMs) throw error;
      return this.#sendWith(renewed, { ...post, item: undefined }, clock);
    }
  }

  async #renewToken<T>(refused: string | undefined, post: Request<T>, clock: Clock): Promise<string> {
    const leftMs = post.timeoutMs - clock.spentMs;
    const began = performance.now();
    const token = await this.#token.renew(refused, leftMs);
    // A slow source is not the cluster's absence, so the request keeps time for a try.
    clock.spentMs += Math.min(performance.now() - began, leftMs / 2);
    return token;
  }

  async #sendWith<T>(token: string, post: Request<T>, clock: Clock): Promise<T> {
    const kind = post.path.startsWith("/v1/ingest") ? "ingest" : "other";
    const maxTries = Math.min(Math.max(3, this.#nodes.length), 5);
    const tried: Node[] = [];
    let lost = false;
    let last = clock.spentMs < post.timeoutMs ? "every node is overloaded" : "no time is left";
    let reason: UnavailableError["reason"];
    let list: ListOutcome | undefined; // of the previous try
    while (tried.length < maxTries && !(post.once && lost) && !post.signal?.aborted) {
      const node = this.#pick(tried, kind, post, list);
      if (!node) break;
      const rest = Math.max(0, node.busyUntil[kind] - performance.now()) * (1 + Math.random() / 4);
      const pause = Math.max(rest, tried.includes(node) ? backoff(20, 1000, tried.length - 1) : 0);
      const left = post.timeoutMs - clock.spentMs - pause;
      if (left < 1) break;
      if (pause > 0) await sleep(pause, post.signal);
      clock.spentMs += pause;
      tried.push(node);
      const gatherer = node.lanes[post.patient ? "patient" : kind];
      const tryMs = post.timeoutMs * (post.share ?? 0.5);
      const attempt: Try = { node, lane: gatherer.singleLane, token, timeoutMs: Math.min(left, tryMs), clock, lostBefore: lost };
      try {
        list = undefined;
        let got: { value: T } | Refusal | undefined;
        const joined = tried.length === 1 ? this.#join(post.item, gatherer, attempt) : undefined;
        if (joined) {
          const [outcome, index] = joined;
          list = await outcome;
          clock.spentMs += list.spentMs;
          if (list.error) throw list.error;
          const value = list.results?.[index] as T | null | undefined;
          got = value ? { value } : list.refusal;
        }
        if (!got) {
          list = undefined;
          attempt.timeoutMs = Math.min(post.timeoutMs - clock.spentMs, tryMs);
          got = await tryOnce(post, attempt);
        }
        if ("value" in got) {
          node.failed = false;
          if (post.home) post.home.url ??= node.url;
          post.answered?.(node.url);
          return got.value;
        }
        const { problem, waitMs }: Refusal = got;
        last = `${node.url}: ${problem.message}`;
        if (problem.status === 429 && (this.#plane === "data" || waitMs <= maxControlPauseMs)) {
          node.busyUntil[kind] = performance.now() + waitMs;
          continue;
        }
        if (problem.status < 500 && problem.status !== 408) {
          node.failed = false;
          throw problem;
        }
        if (budgetTrouble(problem)) {
          node.failed = false;
          reason = budgetTrouble(problem);
          if (reason === "lease_unreachable") break; // every node says the same
          continue;
        }
        lost ||= !this.#didNothing(problem);
      } catch (error) {
        if (error instanceof ProblemError || error instanceof WrongFetchError) throw error;
        const code = codeOf(error);
        const wasNotSent = error instanceof NotSent || notConnected.includes(code ?? "");
        lost ||= !wasNotSent;
        last = `${node.url}: ${describe(error)}`;
      }
      node.failed = true;
      node.avoidUntil = performance.now() + avoidMs;
    }
    throw new UnavailableError(tried.length, lost, last, reason);
  }

  /** Adds a first try to a list, if its lane is crowded. */
  #join<T>(item: Item<T> | undefined, gatherer: Gatherer<ListOutcome>, attempt: Try): [Promise<ListOutcome>, number] | undefined {
    if (!item || !this.#shares || !gatherer.isCrowded) return undefined;
    const isOlderNode = item.format.path === "/v1/checks" && attempt.node.singleChecksUntil > performance.now();
    if (isOlderNode) return undefined;
    const key = `${item.origin} ${attempt.timeoutMs} ${attempt.token}`;
    return gatherer.join(key, item, (items) => tryList(items, gatherer, attempt));
  }

  #didNothing({ status, problem }: ProblemError): boolean {
    // A write of the control plane may have been proposed, unless the node lacks a setting for it.
    return this.#plane === "control" ? problem.missing !== undefined : status === 408 || status === 503;
  }

  /** Returns the node for the next try, or nothing if retries have run out. */
  #pick<T>(tried: Node[], kind: "ingest" | "other", { home, except }: Request<T>, list?: ListOutcome): Node | undefined {
    const now = performance.now();
    const rank = (n: Node) => 2 * tried.filter((t) => t === n).length + Number(n.failed && n.avoidUntil > now);
    const tieBreak = (n: Node) => (n.url === home?.url && !n.failed ? 0 : Math.random());
    // A single endpoint may be a balancer, which can lead to another node.
    const mayLeadElsewhere = (node: Node): boolean => node.url !== except || this.#nodes.length === 1;
    const isOther = (node: Node): boolean => !tried.includes(node) && mayLeadElsewhere(node);
    const candidates = except ? this.#nodes.filter(isOther) : this.#nodes;
    if (candidates.length === 0) return undefined;
    const { node } = candidates
      .map((node) => ({ node, free: Math.max(node.busyUntil[kind], now), rank: rank(node) + tieBreak(node) }))
      .reduce((a, b) => ((a.free - b.free || a.rank - b.rank) <= 0 ? a : b));
    if (tried.length === 0) {
      this.#retries = Math.min(this.#retries + retriesPerCall, retryBurst);
    } else if (list?.isRetryPaid) {
      // Another caller of the failed list has paid.
    } else if (node.failed || tried.includes(node)) {
      // Failing over to a healthy node is always allowed.
      if (this.#retries < 1) return undefined;
      this.#retries--;
      if (list) list.isRetryPaid = true;
    }
    if (node.failed) node.avoidUntil = now + avoidMs;
    return node;
  }
}

interface Try {
  node: Node;
  lane: Lane;
  token: string;
  timeoutMs: number;
  clock: Clock;
  lostBefore: boolean;
}

async function tryOnce<T>(post: Request<T>, attempt: Try): Promise<{ value: T } | Refusal> {
  const { node, lane, token, timeoutMs, clock, lostBefore } = attempt;
  const nonce = Math.random().toString(36).slice(2);
  const headers = {
    Authorization: `Bearer ${token}`,
    "Content-Type": "application/json",
    "User-Agent": userAgent,
    ...post.headers,
    [requestHeader]: nonce,
  };
  let exchange: Exchange | undefined;
  let expired = false;
  const { promise: responded, resolve, reject } = Promise.withResolvers<HTTPResponse>();
  const abort = () => {
    if (exchange) exchange.abort(new Error(noResponse));
    else reject(new NotSent(noResponse));
    expired = true;
  };
  const deadline = new Deadline(lane, timeoutMs, abort);
  const start = () => {
    if (expired || !deadline.dequeued()) return abort();
    exchange = node.send(post.path, { method: post.method, headers, body: post.body });
    resolve(exchange.response);
  };
  post.signal?.addEventListener("abort", abort);
  try {
    lane.enter(start);
    const response = await responded;
    if ((response.headers.get(requestHeader) ?? nonce) !== nonce) throw new Error("the response is to another request");
    const isGood = response.status >= 200 && response.status < 300;
    const deleted = post.method === "DELETE" && response.status === 404 && lostBefore;
    const got = isGood || deleted ? { value: await post.read(response) } : await refusalOf(response);
    if ("value" in got || clusterWorks(got.problem)) lane.answers++;
    return got;
  } finally {
    clock.spentMs += deadline.stop();
    lane.leave(start);
    post.signal?.removeEventListener("abort", abort);
  }
}

/** Sends a list, as the try of all its callers. `first` is the try of the caller who began the list. */
async function tryList(items: Item<unknown>[], gatherer: Gatherer<ListOutcome>, first: Try): Promise<ListOutcome> {
  if (items.length === 1 && !gatherer.singleLane.isFull) return { spentMs: 0 };
  const { format } = items[0]!;
  const body = format.body(items);
  const read = async (response: HTTPResponse): Promise<unknown[]> => {
    const results = format.results(objectOf(await response.text()), items);
    if (!results) throw new Error(notTheDataPlane);
    return results;
  };
  const clock: Clock = { spentMs: 0 };
  const request = { method: "POST", path: format.path, body, read, timeoutMs: first.timeoutMs };
  let got: { value: unknown[] } | Refusal;
  try {
    got = await tryOnce(request, { ...first, lane: gatherer.listLane, clock });
  } catch (error) {
    return { spentMs: clock.spentMs, error: error as Error };
  }
  const { spentMs } = clock;
  if ("value" in got) return { spentMs, results: got.value };
  const { problem } = got;
  if (!clusterWorks(problem) || budgetTrouble(problem)) return { spentMs, refusal: got };
  // Nothing was done, and the fault may be one item's or the list's own.
  if (isBlocked(problem) || problem.status === 413) gatherer.shortenBelow(byteLength(body));
  const isOlderNode = problem.problem.errors?.some(({ field }) => field === "independent");
  if (isOlderNode) first.node.singleChecksUntil = performance.now() + olderNodeMs;
  return { spentMs };
}

/** Returns the reason why a cluster that works has left a request undecided. */
function budgetTrouble({ problem: { reason } }: ProblemError): UnavailableError["reason"] {
  return reason === "timeout" || reason === "lease_unreachable" ? reason : undefined;
}

function clusterWorks(problem: ProblemError): boolean {
  if (budgetTrouble(problem)) return true;
  return problem.status < 500 && ![408, 429].includes(problem.status);
}

/** Returns the system's code of a failure, such as ECONNREFUSED. fetch has it in the cause. */
function codeOf(error: unknown): string | undefined {
  const failure = error as { code?: unknown; cause?: { code?: unknown } } | undefined;
  const code = failure?.cause?.code ?? failure?.code;
  return typeof code === "string" ? code : undefined;
}

/** Describes a failure by its cause, such as a certificate that is not trusted. */
function describe(error: unknown): string {
  const failure = error instanceof Error && error.cause instanceof Error ? error.cause : error;
  const text = failure instanceof Error ? failure.message : String(failure);
  const code = codeOf(error);
  return code === undefined || text.includes(code) ? text : `${text} (${code})`.trim();
}

interface Refusal {
  problem: ProblemError;
  waitMs: number;
}

async function refusalOf(response: HTTPResponse): Promise<Refusal> {
  const text = await response.text();
  const isProblem = response.headers.get("Content-Type")?.startsWith("application/problem+json");
  const fields: ProblemError["problem"] = isProblem ? objectOf(text) : {};
  const seconds = response.headers.get("Retry-After") ?? "";
  return {
    problem: new (problemClasses.get(fields.code ?? "") ?? ProblemError)(response.status, fields),
    waitMs: /^\d+$/.test(seconds) ? Math.min(Number(seconds) * 1000, maxRetryAfterMs) : 1000,
  };
}

function objectOf(text: string): object {
  try {
    return Object(parseJSON(text)) as object;
  } catch {
    return {};
  }
}
