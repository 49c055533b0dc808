// Changes of settings that undo nobody else's. A page sends what it has changed, and the node applies that to the
// setting as it is by then, so two open tabs lose nothing.
import { useState } from "react";
import { toJSON } from "./amount";
import { api, take, type Problem, type Schemas } from "./client";

/**
 * One request, with its whole path. With `from`, only what differs between that and the body changes. With `only`, the
 * named fields change, and a missing resource is created. With `create_only`, it replaces nothing. `after` are writes
 * that a preview assumes first.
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
  const headers = write.create_only ? { "If-None-Match": "*" } : {};
  return take(request(write.path as never, { body: write.body, headers } as never));
}

/** The problem of a write that only creates, if its name is taken. */
const isTaken = (problem: unknown) => (problem as Problem | undefined)?.code === "already_exists";

/** A form that says so at its name marks the problem, so that it is not shown twice. */
export type TakenProblem = Problem & { shownAtName?: boolean };

type Listed = { id?: string; entity?: string; capability?: string; cadence?: unknown; models?: string[] };

/** What a write creates: its path, and what tells the items of a bulk write from others. */
function nameOf({ path, body }: Write) {
  const items = (body as Record<string, Listed[] | undefined> | undefined)?.[path.split("/").at(-1)!] ?? [];
  return toJSON([
    path,
    items.map(({ id, entity, capability, cadence, models }) => [id, entity, capability, cadence, models]),
  ]);
}

/** Whether a write that has failed may have taken effect. */
const isUnanswered = ({ status }: Problem) => !status || status >= 500;

/** What a form knows of an object that it has tried to create. */
type Attempts = { isCreated: boolean; unanswered: Write[] };

const replace = (write: Write) => send({ ...write, create_only: undefined });

/** Creates an object, or replaces the object that an earlier attempt has created. */
async function createOrFinish(write: Write, attempts: Attempts): Promise<unknown> {
  if (attempts.isCreated) return replace(write);
  try {
    return await send(write);
  } catch (problem) {
    if (isUnanswered(problem as Problem)) attempts.unanswered.push(write);
    if (!isTaken(problem)) throw problem;
    // The fields may have changed since a response was lost. Only the write that took the name succeeds again.
    for (const earlier of attempts.unanswered) {
      const first = await send(earlier).catch((again) => {
        if (!isTaken(again)) throw again;
      });
      if (!first) continue;
      attempts.isCreated = true;
      return Object.assign(first, await replace(write)); // only the first response has a secret
    }
    throw problem;
  }
}

/**
 * Sends a form's writes. What the form has created is its own, so it may send that again after a later write has failed.
 * `name` is what the form calls the new object. `taken` says that it belongs to another. Once the name `wasSent`, a list
 * may show the form's own object, so only the node can say that it is taken.
 */
export function useCreation(name?: string) {
  const [attemptsByKey] = useState(() => new Map<string, Attempts>());
  const [sent, setSent] = useState<(string | undefined)[]>([]);
  const [refused, setRefused] = useState<string>();
  async function create(write: Write) {
    const key = nameOf(write);
    const attempts = attemptsByKey.get(key) ?? { isCreated: false, unanswered: [] };
    setRefused(undefined);
    try {
      if (!write.create_only) return await send(write);
      attemptsByKey.set(key, attempts);
      setSent((before) => [...before, name]);
      const stored = await createOrFinish(write, attempts);
      attempts.isCreated = true;
      return stored;
    } catch (problem) {
      if (name === undefined || !isTaken(problem)) throw problem;
      setRefused(name);
      throw Object.assign(new Error(), problem, { shownAtName: true });
    }
  }
  return { send: create, wasSent: sent.includes(name), taken: name !== undefined && refused === name };
}

/** Changes what differs between two forms of a setting. Both may leave out what stays. */
export function edit<T>(path: string[], from: T, body: T): Promise<unknown> {
  return send({ ...put(path, body), from });
}

/** The write that changes some fields of a budget. A default's budget becomes an exception. */
export async function budgetEdit(account: string, id: string, change: Partial<Schemas["Assignment"]>) {
  const params = { path: { account, id } };
  const stored = await take(api.GET("/v1/accounts/{account}/assignments/{id}", { params }));
  const was = { ...stored, id: undefined, default: undefined };
  return {
    ...put(["accounts", account, "assignments"], { assignments: [{ ...was, ...change }] }),
    from: { assignments: [was] },
  };
}

export const editBudget = async (...what: Parameters<typeof budgetEdit>) => send(await budgetEdit(...what));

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

/** useEdit for a form that names its object. Unless that `exists`, the form only creates. */
export function useNamedEdit<T>(exists: boolean, body: T, name: string) {
  const edit = useEdit(exists, body);
  const creation = useCreation(name);
  const create = (path: string[]) => creation.send({ ...put(path, body), create_only: true }) as Promise<T>;
  return {
    /** What makes a call an edit, or a creation. */
    how: exists ? { from: edit.from } : { create_only: true },
    save: exists ? edit.save : create,
    wasSent: creation.wasSent,
    taken: creation.taken,
  };
}

/** `from` is the body as it was, if a form sends only its change. A shell gets the whole body. */
export type Call = {
  method: string;
  path: string;
  from?: unknown;
  create_only?: boolean;
  body?: unknown;
  data?: boolean;
};
