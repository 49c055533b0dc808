// Node's fetch costs several times what node:http does, so the data plane uses node:http wherever fetch would take the
// same way. Nothing is imported, so that the package also loads in other runtimes and in bundlers.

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

interface Emitter {
  on(event: string, listener: (value: never) => void): void;
}

interface IncomingMessage extends Emitter {
  statusCode: number;
  headers: Record<string, string | undefined>;
  setEncoding(encoding: string): void;
}

/** node:http or node:https. */
interface HTTPModule {
  Agent: new (options: object) => object;
  request(options: object): Emitter & { end(body?: string): void; destroy(reason: Error): void };
}

interface Runtime {
  process?: { getBuiltinModule?(name: string): HTTPModule | undefined };
  navigator?: { userAgent?: string };
  [dispatcherKey]?: Record<symbol, { connect?: unknown } | undefined>;
}

const idleMs = 30_000; // shorter than a node's, and than a balancer's usual minute
const dispatcherKey = Symbol.for("undici.globalDispatcher.2");
const runtime = globalThis as Runtime;

// By module, and shared by all clients. An idle connection keeps no process alive.
const agents = new Map<HTTPModule, object>();

/** Sends with `custom`, or else with the global fetch. */
export function fetchSender(endpoint: string, custom?: typeof fetch): Sender {
  return (path, request) => {
    const limit = new AbortController();
    const send = async () => (custom ?? fetch)(endpoint + path, { ...request, redirect: "manual", signal: limit.signal });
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
  const agent = agents.get(http) ?? new http.Agent({ keepAlive: true, timeout: idleMs });
  agents.set(http, agent);
  const host = url.hostname.replace(/^\[|\]$/g, "");
  const port = url.port;
  const prefix = url.pathname.replace(/\/+$/, "");
  return (path, { method, headers, body }) => {
    let abort: Exchange["abort"] = () => {};
    const response = new Promise<HTTPResponse>((resolve, reject) => {
      const request = http.request({ agent, host, port, path: prefix + path, method, headers });
      abort = (reason) => request.destroy(reason);
      request.on("error", reject);
      request.on("response", (message: IncomingMessage) => {
        let text = "";
        message.setEncoding("utf8");
        message.on("data", (chunk: string) => (text += chunk));
        message.on("error", reject);
        message.on("end", () => resolve(responseOf(message, text)));
      });
      request.end(body);
    });
    return { response, abort };
  };
}

function responseOf(message: IncomingMessage, text: string): HTTPResponse {
  return {
    status: message.statusCode,
    headers: { get: (name) => message.headers[name.toLowerCase()] ?? null },
    text: () => Promise.resolve(text),
  };
}
