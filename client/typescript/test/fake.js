// Nodes that exist only as a fetch.
import { mock } from "node:test";

import { Client, parseJSON } from "@bursar-dev/client";

export const call = { key: "bk_secret", usage: { tokens: 10 } };
export const lost = () => Promise.reject(new TypeError("fetch failed"));
export const problem = (status, code, headers) =>
  new Response(JSON.stringify({ code }), { status, headers: { "Content-Type": "application/problem+json", ...headers } });

/**
 * A client whose nodes grant everything, unless `fault` returns a response. `seen` lists its requests.
 * With `shares`, the nodes replace the global fetch, because a client with a fetch of its own shares no request.
 */
export function setUp(fault = () => {}, { shares, ...options } = {}) {
  const seen = [];
  const fetch = async (url, init) => {
    const request = { url, verb: url.split("?")[0].split("/").at(-1), body: init.body && parseJSON(init.body), signal: init.signal };
    request.checkID = init.headers["Bursar-Check"];
    request.token = init.headers.Authorization.split(" ")[1];
    seen.push(request);
    const good = {
      check: { allowed: true, code: "ok", reservation: "rsv_1" },
      checks: { items: request.body.checks?.map(() => ({ allowed: true, code: "ok", reservation: "rsv_1" })) },
      extend: { allowed: true, expires_at: "" },
      release: { released: {} },
      ingest: { accepted: request.body.events?.length, duplicates: 0, rejected: [] },
    };
    return fault(request, seen) ?? Response.json(good[request.verb]);
  };
  if (shares) {
    mock.method(globalThis.process, "getBuiltinModule", () => undefined);
    mock.method(globalThis, "fetch", fetch);
  }
  const endpoints = ["http://127.0.0.1:1", "http://127.0.0.1:2"];
  const client = new Client({ endpoints, token: "bt_secret", fetch: shares ? undefined : fetch, log() {}, timeoutMs: 60_000, ...options });
  return { client, seen, events: () => seen.flatMap((request) => request.body.events ?? []) };
}

/** Responds to nothing, until the request is aborted. */
export const hang = ({ signal }) => new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
