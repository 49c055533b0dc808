// The node:http connections to one origin. Two hazards keep a client away from a cluster that works:
//
//   - After a balancer's failover, all idle connections are dead, and Node's agent hands them out one by one.
//   - If connecting takes most of a try's time, and each timeout closes the connection, no try ever finds an open one.
import type { Exchange, HTTPRequest, HTTPResponse } from "./http.js";

const idleMs = 30_000; // shorter than a node's, and than a balancer's usual minute
const maxConnectMs = 10_000;
const maxLateConnections = 8; // that are kept at one time, although their tries have ended

interface Emitter {
  on(event: string, listener: (value: never) => void): void;
}

interface Socket extends Emitter {
  ref(): void;
  unref(): void;
  destroy(reason?: Error): void;
}

interface IncomingMessage extends Emitter {
  statusCode: number;
  headers: Record<string, string | undefined>;
  setEncoding(encoding: string): void;
}

interface ClientRequest extends Emitter {
  reusedSocket: boolean;
  end(body?: string): void;
  destroy(reason?: Error): void;
}

type Connected = (error: Error | null, socket?: Socket) => void;

interface Agent {
  freeSockets: Record<string, Socket[]>;
  createConnection(options: { connecting: NewConnection }, connected?: Connected): Socket | undefined;
}

/** HTTPModule is node:http or node:https. */
export interface HTTPModule {
  Agent: new (options: object) => Agent;
  request(options: object): ClientRequest;
}

/** NewConnection describes the connection that is made for a request. It stays empty if the request gets an idle one. */
interface NewConnection {
  socket?: Socket;
  /** How long connecting took, with TLS. It is not set before the connection is open. */
  tookMs?: number;
}

/** NotSent is the failure of a try of which no byte has left the client. */
export class NotSent extends Error {}

/** Sets a timer that keeps no process alive. */
export function backgroundTimer(run: () => void, ms: number): ReturnType<typeof setTimeout> {
  const timer = setTimeout(run, ms);
  (timer as unknown as { unref?(): void }).unref?.();
  return timer;
}

/** Connections is a pool. A connection that no try waits for keeps no process alive. */
export class Connections {
  readonly #http: HTTPModule;
  readonly #agent: Agent;
  readonly #host: string;
  readonly #port: string;
  #late = 0;

  constructor(http: HTTPModule, url: URL) {
    this.#http = http;
    this.#host = url.hostname.replace(/^\[|\]$/g, "");
    this.#port = url.port;
    this.#agent = new http.Agent({ keepAlive: true, timeout: idleMs });
    const connect = this.#agent.createConnection.bind(this.#agent);
    const openEvent = url.protocol === "https:" ? "secureConnect" : "connect";
    // The agent gets a connection only once it is open. If the request has ended by then, the agent keeps it as an idle one.
    this.#agent.createConnection = (options, connected) => {
      options.connecting.socket = connect(options);
      awaitOpen(options.connecting, openEvent, connected!);
      return undefined;
    };
  }

  send(path: string, { method, headers, body }: HTTPRequest): Exchange {
    const { promise: response, resolve, reject } = Promise.withResolvers<HTTPResponse>();
    const connecting: NewConnection = {};
    const request = this.#http.request({ agent: this.#agent, host: this.#host, port: this.#port, path, method, headers, connecting });
    let hasEnded = false;
    const fail = (error: Error) => {
      if (hasEnded) return;
      hasEnded = true;
      if (request.reusedSocket) this.#dropIdle();
      const isUnconnected = connecting.socket !== undefined && connecting.tookMs === undefined;
      reject(isUnconnected ? new NotSent("no connection", { cause: error }) : error);
    };
    request.on("error", fail);
    request.on("response", (message: IncomingMessage) => {
      let text = "";
      message.setEncoding("utf8");
      message.on("data", (chunk: string) => (text += chunk));
      message.on("error", fail);
      message.on("end", () => {
        hasEnded = true;
        resolve(responseOf(message, text));
      });
    });
    request.end(body);
    const abort = (reason: Error) => {
      if (hasEnded) return;
      fail(reason);
      this.#abandon(request, connecting);
    };
    return { response, abort };
  }

  #dropIdle(): void {
    for (const socket of Object.values(this.#agent.freeSockets).flat()) socket.destroy();
  }

  /** Ends a request whose try has run out of time, and keeps a connection that was made for it. */
  #abandon(request: ClientRequest, { socket, tookMs }: NewConnection): void {
    if (!socket || this.#late >= maxLateConnections) {
      request.destroy();
      socket?.destroy();
      return;
    }
    this.#late++;
    request.on("close", () => this.#late--);
    socket.unref();
    if (tookMs === undefined) {
      request.destroy();
    } else {
      // The request was sent. Its response, which frees the connection, gets the time that connecting has taken from it.
      const timer = backgroundTimer(() => request.destroy(), tookMs);
      request.on("close", () => clearTimeout(timer));
    }
  }
}

/** Calls `connected` once, when the new connection is open or has failed. */
function awaitOpen(connecting: NewConnection, openEvent: string, connected: Connected): void {
  const socket = connecting.socket!;
  const began = performance.now();
  const timer = backgroundTimer(() => socket.destroy(new Error("connecting has timed out")), maxConnectMs);
  let isSettled = false;
  const settle = (error: Error | null) => {
    if (isSettled) return;
    isSettled = true;
    clearTimeout(timer);
    if (error) return connected(error);
    connecting.tookMs = performance.now() - began;
    connected(null, socket);
  };
  socket.on(openEvent, () => settle(null));
  socket.on("error", settle);
  socket.on("close", () => settle(new Error("the connection was closed before it was open")));
}

function responseOf(message: IncomingMessage, text: string): HTTPResponse {
  return {
    status: message.statusCode,
    headers: { get: (name) => message.headers[name.toLowerCase()] ?? null },
    text: () => Promise.resolve(text),
  };
}
