// Changes of settings that undo nobody else's. A page sends what it has changed, and the node applies that to the
// setting as it is by then, so two open tabs lose nothing.
import { useState } from "react";
import { toJSON } from "./amount";
import { api, take, type Schemas } from "./client";

/**
 * One request, with its whole path. With `from`, only what differs between that and the body changes. With `only`, the
 * named fields change, and a missing resource is created. `after` are writes that a preview assumes first.
 */
export type Write = Schemas["PreviewRequest"];

/** A PUT. Each part of the path is escaped. */
export function put(path: string[], body: unknown): Write {
  return { method: "PUT", path: `/v1/${path.map(encodeURIComponent).join("/")}`, body };
}

/** Makes a write, or throws its problem. */
export function send(write: Write): Promise<unknown> {
  if (write.from || write.only) return take(api.POST("/v1/edit", { body: write }));
  const request = api[write.method as "PUT"];
  return take(request(write.path as never, { body: write.body } as never));
}

/** Changes what differs between two forms of a setting. Both may leave out what stays. */
export function edit<T>(path: string[], from: T, body: T): Promise<unknown> {
  return send({ ...put(path, body), from });
}

/** Changes some fields of a budget. A default's budget becomes an exception. */
export async function editBudget(account: string, id: string, change: Partial<Schemas["Assignment"]>) {
  const params = { path: { account, id } };
  const stored = await take(api.GET("/v1/accounts/{account}/assignments/{id}", { params }));
  const was = { ...stored, id: undefined, default: undefined };
  return edit(["accounts", account, "assignments"], { assignments: [was] }, { assignments: [{ ...was, ...change }] });
}

/**
 * Saves a form whose fields give `body`. Once `exists` is true, the form is of a stored setting, and saves only what has
 * changed in it since then, or since it was last saved. While `untouched` is true, the fields follow the stored setting.
 */
export function useEdit<T>(exists: boolean, body: T, untouched = false) {
  const [from, setFrom] = useState(exists ? body : undefined);
  const wasReloaded = untouched && toJSON(from) !== toJSON(body);
  const showsStored = from === undefined || wasReloaded;
  if (exists && showsStored) setFrom(body);
  async function save(path: string[]) {
    const stored = await send({ ...put(path, body), from });
    if (exists) setFrom(body);
    return stored as T;
  }
  return { from, save };
}

/** `from` is the body as it was, if a form sends only its change. A shell gets the whole body. */
export type Call = { method: string; path: string; from?: unknown; body?: unknown; data?: boolean };
