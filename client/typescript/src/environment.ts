// A client without endpoints reads the variables that `bursar dev` prints. A client with endpoints reads none of them,
// so the token in the environment never goes to another address.
import { isEndpoint } from "./nodes.js";
import { Token, type TokenSource } from "./token.js";

interface Process {
  env?: Record<string, string | undefined>;
}

interface Given {
  endpoints?: string | readonly string[];
  token?: string;
  tokenSource?: TokenSource;
}

/** Access says where a client's nodes are, and which token it sends them. */
interface Access {
  endpoints: string | readonly string[];
  token: Token;
}

/** Returns a variable's value, which is empty if it is not set. A runtime without `process` has no variables. */
function variable(name: string): string {
  const { process } = globalThis as { process?: Process };
  return process?.env?.[name]?.trim() ?? "";
}

/** Returns the URLs in a variable, which has commas between them. As in the CLI, a URL without a scheme is HTTP. */
function endpointsIn(name: string): string[] {
  const items = variable(name).split(",").map((item) => item.trim()).filter(Boolean);
  if (items.length === 0) throw new TypeError(`no endpoints were given, and ${name} is not set`);
  const urls = items.map((item) => (item.includes("://") ? item : `http://${item}`));
  const invalid = urls.findIndex((url) => !isEndpoint(url));
  if (invalid >= 0) throw new TypeError(`${name}: endpoint ${invalid + 1} is not a URL like http://host:port`);
  return urls;
}

/** Completes a client's options from the environment. `name` is the variable with the endpoints of the client's plane. */
export function accessOf(given: Given, name: "BURSAR_ENDPOINT" | "BURSAR_ADMIN"): Access {
  const endpoints = given.endpoints ?? endpointsIn(name);
  const hasToken = given.token !== undefined || given.tokenSource !== undefined;
  if (given.endpoints || hasToken) return { endpoints, token: new Token(given.token, given.tokenSource) };
  const token = variable("BURSAR_TOKEN");
  if (token === "") throw new TypeError("no token was given, and BURSAR_TOKEN is not set");
  return { endpoints, token: new Token(token) };
}
