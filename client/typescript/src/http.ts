// Node's fetch costs several times what node:http does, so the data plane uses node:http wherever fetch would take the
// same way. Nothing is imported from Node, so that the package also loads in other runtimes and in bundlers.
import { Connections, type HTTPModule } from "./connections.js";

export interface HTTPRequest {
  method: string;
  headers: Record<string, string>;
  body?: string;
}

/** What the client reads of a Response. */
export interface HTTPResponse {
  status: number;
  headers: { get(name: string): string | null };
  text(): Promise<string>;
  body?: ReadableStream<Uint8Array> | null;
}

/** A request that is under way. `abort` makes `response`, or the reading of its body, fail. */
export interface Exchange {
  response: Promise<HTTPResponse>;
  abort(reason: Error): void;
}

/** Sends requests to one endpoint. */
export type Sender = (path: string, request: HTTPRequest) => Exchange;

interface Runtime {
  process?: { getBuiltinModule?(name: string): HTTPModule | undefined };
  navigator?: { userAgent?: string };
  [dispatcherKey]?: Record<symbol, { connect?: unknown } | undefined>;
}

const dispatcherKey = Symbol.for("undici.globalDispatcher.2");
const runtime = globalThis as Runtime;

// By origin, and shared by all clients.
const pools = new Map<string, Connections>();

/** WrongFetchError says that the option `fetch` is another kind of HTTP client. It is no reason to fail open. */
export class WrongFetchError extends TypeError {
  constructor() {
    super("fetch: give a function that works like the global fetch, and returns a Response");
  }
}

/** Sends with `custom`, or else with the global fetch. */
export function fetchSender(endpoint: string, custom?: typeof fetch): Sender {
  return (path, request) => {
    const limit = new AbortController();
    const send = async () => {
      const response = await (custom ?? fetch)(endpoint + path, { ...request, redirect: "manual", signal: limit.signal });
      if (typeof response?.text !== "function" || typeof response.headers?.get !== "function") throw new WrongFetchError();
      return response;
    };
    return { response: send(), abort: (reason) => limit.abort(reason) };
  };
}

/** Sends with node:http or node:https if it can, and otherwise with the global fetch. It does not stream responses. */
export function fastSender(endpoint: string): Sender {
  const viaFetch = fetchSender(endpoint);
  const url = new URL(endpoint);
  // Other runtimes imitate node:http, some of them without keep-alive.
  const isNode = runtime.navigator?.userAgent?.startsWith("Node.js");
  const http = runtime.process?.getBuiltinModule?.(url.protocol === "https:" ? "node:https" : "node:http");
  if (!isNode || !http) return viaFetch;
  const viaNode = nodeSender(http, url);
  return (path, request) => (fetchIsConfigured() ? viaFetch : viaNode)(path, request);
}

/** Reports whether the program has given fetch a proxy or a CA, with NODE_USE_ENV_PROXY or setGlobalDispatcher. */
function fetchIsConfigured(): boolean {
  const dispatcher = runtime[dispatcherKey];
  if (!dispatcher) return false;
  if (dispatcher.constructor.name !== "Agent") return true;
  return Object.getOwnPropertySymbols(dispatcher).some((key) => key.description === "options" && dispatcher[key]?.connect);
}

function nodeSender(http: HTTPModule, url: URL): Sender {
  const pool = pools.get(url.origin) ?? new Connections(http, url);
  pools.set(url.origin, pool);
  const prefix = url.pathname.replace(/\/+$/, "");
  return (path, request) => pool.send(prefix + path, request);
}
