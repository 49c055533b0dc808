// One typed client for the control plane. Paths, parameters and answers come from the OpenAPI document.
import createClient from "openapi-fetch";
import { toJSON } from "./amount";
import { withIdempotencyKeys } from "./idempotency";
import { parseExact } from "./json";
import type { components, paths } from "./schema";

export type Schemas = components["schemas"];
export type Problem = Schemas["Problem"];

/** Where the node answers: one level above the console, under whatever prefix a proxy gives it. */
export const node = new URL("..", document.baseURI).href.replace(/\/$/, "");

// The token lives in this variable and nowhere else. A cookie that no script can read stands for it after a reload.
let bearer = "";
let signedOut = () => {};
let signIns = 0; // a 401 of a request from before the latest says nothing of the present session
let signingIn = 0; // a sign-in ends the former session before the browser has the next
let renew: (() => Promise<string>) | undefined; // in a page of somebody else's: gets the next token

// Without a leader the node cannot confirm that it is up to date. It then answers from its own replica, if asked to.
let stale = false;
export const consistency = () => (stale ? { consistency: "stale" as const } : {});

const reach = (request: Request) => fetch(request).catch(() => {
  throw { status: 0, code: "unreachable", title: "No response", detail: "The node is not responding. Is it running?" } as Problem;
});

/** A wrong password or code in a form is a 401, too. */
async function endsSession(answer: Response) {
  const said = (await answer.clone().json().catch(() => undefined)) as Problem | undefined;
  return said?.code !== "bad_credentials";
}

/** Reads numbers that a double cannot hold as bigint. */
async function exactFetch(request: Request): Promise<Response> {
  if (stale && request.method === "GET") request = new Request(`${request.url}${request.url.includes("?") ? "&" : "?"}consistency=stale`, { headers: request.headers });
  const askedAfter = signIns;
  const again = renew && new Request(request.clone(), { credentials: "omit" });
  let answer = await reach(again?.clone() ?? request);
  if (answer.status === 401 && again && renew) {
    bearer = await renew();
    again.headers.set("Authorization", `Bearer ${bearer}`);
    answer = await reach(again);
  } else if (answer.status === 401 && (await endsSession(answer)) && askedAfter === signIns && !signingIn) signedOut();
  if (!answer.ok || answer.status === 204) return answer;
  // The library calls json only where there is a length, and else JSON.parse, which rounds.
  const text = await answer.text();
  const exact = new Response(text, { status: answer.status, headers: { "Content-Length": String(text.length) } });
  exact.json = async () => parseExact(text);
  return exact;
}

const headers = (): Record<string, string> => (bearer ? { Authorization: `Bearer ${bearer}` } : {});

export const api = createClient<paths>({ baseUrl: node, fetch: withIdempotencyKeys(exactFetch), bodySerializer: toJSON, querySerializer: { array: { style: "form", explode: false } } });
api.use({
  onRequest({ request }) {
    for (const [name, value] of Object.entries(headers())) request.headers.set(name, value);
  },
});

/** Unwraps an answer; a refusal is thrown as the problem that the node sent. */
export async function take<T>(call: Promise<{ data?: T; error?: unknown; response: Response }>): Promise<T> {
  const { data, error, response } = await call;
  if (error !== undefined || !response.ok) throw error ?? ({ status: response.status, title: response.statusText, detail: "", code: "" } as Problem);
  return data as T;
}

type Operation<P extends keyof paths, M extends string> = M extends keyof paths[P] ? paths[P][M] : never;
type Params<O, K extends string> = O extends { parameters: Partial<Record<K, infer V>> } ? V : never;
type JSONOf<T> = T extends { content: { "application/json": infer V } } ? V : undefined;
type Body<O> = O extends { requestBody?: infer B } ? JSONOf<B> : never;
type Answer<O> = O extends { responses: infer R } ? JSONOf<R[keyof R & (200 | 201 | 202 | 204)]> : never;

/** The usual calls, typed by their route: its parameters, and a query or a body. They return the answer, or throw its problem. */
export const get = <P extends keyof paths, O = Operation<P, "get">>(route: P, path?: NoInfer<Params<O, "path">>, query?: NoInfer<Params<O, "query">>) =>
  take(api.GET(route as never, { params: { path, query } } as never)) as Promise<NoInfer<Answer<O>>>;
export const post = <P extends keyof paths, O = Operation<P, "post">>(route: P, path?: NoInfer<Params<O, "path">>, body?: NoInfer<Body<O>>) =>
  take(api.POST(route as never, { params: { path }, body } as never)) as Promise<NoInfer<Answer<O>>>;
export const del = <P extends keyof paths, O = Operation<P, "delete">>(route: P, path?: NoInfer<Params<O, "path">>, query?: NoInfer<Params<O, "query">>) =>
  take(api.DELETE(route as never, { params: { path, query } } as never)) as Promise<NoInfer<Answer<O>>>;

/** The state of the cluster as the node sees it. Reads follow it. */
export async function health() {
  const said = await take(api.GET("/v1/cluster/health"));
  stale = said.status === "unavailable";
  return said;
}

/** A call before anybody is signed in. A 401 is an answer here: it says what is wrong. */
async function knock(path: string, body?: unknown): Promise<unknown> {
  const answer = await fetch(node + path, { method: "POST", headers: { "Content-Type": "application/json" }, body: body === undefined ? undefined : JSON.stringify(body) });
  const said = answer.status === 204 ? undefined : await answer.json();
  if (!answer.ok) throw said as Problem;
  return said;
}

/** A call that replaces the browser's session. */
async function replaceSession(path: string, body: unknown) {
  signingIn++;
  try {
    return (await knock(path, body)) as Schemas["SignedIn"];
  } finally {
    signingIn--;
    signIns++;
  }
}

/** Signing in, and what holds it across a reload: a cookie that no script can read. */
export const session = {
  onEnd(then: () => void) { signedOut = then; },
  begin() { signIns++; },
  /** Whether the browser is signed in already. It throws if the node cannot tell yet. */
  async resume(): Promise<boolean> {
    const answer = await fetch(`${node}/console/session`, { headers: headers() });
    if (!answer.ok) throw (await answer.json()) as Problem;
    const { signed_in: yes } = (await answer.json()) as { signed_in: boolean };
    if (yes) await health();
    return yes;
  },
  /** What the sign-in page offers. A node says nothing of any account if it has several. */
  async options() {
    const answer = await fetch(`${node}/console/sign-in`);
    return (await answer.json()) as { one_account?: boolean; account?: string; providers?: string[]; sso_only?: boolean };
  },
  /** With an access token. */
  async withToken(token: string) {
    // A session is a write. Without a leader the token alone opens the console, until the page is reloaded.
    const cluster = await fetch(`${node}/v1/cluster/health`, { headers: { Authorization: `Bearer ${token}` } });
    if (!cluster.ok) throw (await cluster.json()) as Problem;
    stale = !((await cluster.json()) as Schemas["Health"]).leader;
    if (stale) { bearer = token; return; }
    const answer = await fetch(`${node}/console/session`, { method: "POST", headers: { Authorization: `Bearer ${token}` } });
    if (!answer.ok) throw (await answer.json()) as Problem;
    bearer = token;
  },
  /** A person with his password, and a code if he has turned codes on. */
  withPassword: (who: { email: string; password: string; code?: string }) => replaceSession("/v1/session", who),
  /** A person with a key in his device. */
  async withPasskey() {
    const options = (await knock("/v1/session/passkey/begin")) as { publicKey: PublicKeyCredentialRequestOptionsJSON };
    const made = await navigator.credentials.get({ publicKey: PublicKeyCredential.parseRequestOptionsFromJSON(options.publicKey) });
    return replaceSession("/v1/session/passkey/finish", (made as PublicKeyCredential).toJSON());
  },
  /** Asks for a reset mail. */
  forgot: (email: string) => knock("/v1/password/forgot", { email }),
  /** Sets a password by the mailed link. */
  reset: (chosen: { token: string; password: string }) => knock("/v1/password/reset", chosen),
  /** What an invitation is for. */
  inspect: (token: string) => knock("/v1/invitations/inspect", { token }) as Promise<Schemas["InvitationDetails"]>,
  /** Somebody who was invited. */
  accept: (invitation: { token: string; name?: string; password?: string; code?: string }) => replaceSession("/v1/invitations/accept", invitation),
  /** The first owner of a cluster, with the setup link's secret or with the cookie of an operator's token. */
  setUp: (setup: Schemas["Setup"]) => replaceSession("/v1/setup", setup),
  /** In a page of somebody else's, which has the tokens. */
  embedded(token: string, next: () => Promise<string>) { bearer = token; renew = next; },
  async end() {
    await fetch(`${node}/console/session`, { method: "DELETE" });
    bearer = "";
    signedOut();
  },
};

/** Saves an answer as a file, in a format that the node streams. */
export async function download(path: string, accept: string, name: string) {
  saveFile(name, await (await openFile(path, accept)).blob());
}

/** The response of a route that answers with a file. */
export async function openFile(path: string, accept: string) {
  const request = () => fetch(node + path, { headers: { ...headers(), Accept: accept }, credentials: renew && "omit" });
  let answer = await request();
  if (answer.status === 401 && renew) {
    bearer = await renew();
    answer = await request();
  }
  if (!answer.ok) throw (await answer.json()) as Problem;
  return answer;
}

export function saveFile(name: string, content: Blob) {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(content);
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** Sends a text as it is: a price map has numbers that must not pass through a double. */
export async function sendText(method: string, path: string, text: string | Blob): Promise<unknown> {
  const answer = await fetch(node + path, { method, headers: { ...headers(), "Content-Type": "application/json" }, body: text });
  const body = parseExact(await answer.text());
  if (!answer.ok) throw body as Problem;
  return body;
}
