// Names in place of ids. All ids that one screen asks for go to the node in one request.
import { useQueries } from "@tanstack/react-query";
import { useAddress } from "../address";
import { api, consistency, get, take, type Schemas } from "./client";

export type Named = Schemas["Name"];

const maxBatch = 500; // as the node takes
const batches = new Map<string, { ids: string[]; names: Promise<Named[]> }>(); // not yet sent, by account

export async function loadName(account: string, id: string): Promise<Named | null> {
  let batch = batches.get(account);
  if (!batch || batch.ids.length === maxBatch) {
    const ids: string[] = [];
    const names = new Promise((soon) => setTimeout(soon)).then(async () => {
      if (batches.get(account)?.ids === ids) batches.delete(account);
      return (await take(api.POST("/v1/accounts/{account}/names", { params: { path: { account }, query: consistency() }, body: { ids } }))).items;
    });
    batches.set(account, (batch = { ids, names }));
  }
  batch.ids.push(id);
  return (await batch.names).find((n) => n.id === id) ?? null;
}

/** What stands for an id that the node made, where its name is not to be had. People choose all other ids. */
const nameless: Record<string, string> = { key: "A key", mem: "A member", per: "A member", asg: "A budget", tok: "An access token" };
const kindOf = (id: string) => nameless[/^([a-z]{3})_[0-9A-Z]{26}$/.exec(id)?.[1] ?? ""];

/** A member's key with the member first, because everybody's logins have the same name. */
export const ownedName = ({ name, owner }: { name: string; owner?: string }) => (owner ? `${owner} (${name})` : name);

export function useNames(wanted: (string | null | undefined)[]) {
  const { account } = useAddress();
  const ids = [...new Set(wanted)].filter((id): id is string => !!id);
  const found = useQueries({ queries: ids.map((id) => ({ queryKey: [account, "name", id], queryFn: () => loadName(account, id), staleTime: 300_000, enabled: account !== "" })) });
  const details = (id?: string | null) => found[ids.indexOf(id ?? "")]?.data ?? undefined;
  const name = (id?: string | null) => {
    if (!id) return "";
    const known = details(id);
    if (known) return ownedName(known);
    const asked = found[ids.indexOf(id)];
    const isFirstTry = asked?.isPending && asked.failureCount === 0 && asked.errorUpdateCount === 0;
    return kindOf(id) && isFirstTry ? "…" : (kindOf(id) ?? id);
  };
  return { name, details };
}

export const useName = (id?: string | null) => useNames([id]).name(id);

/** The ids of those that share their name with another. An id may be listed several times. */
export function namesakes(items: { id: string; name?: string }[]): Set<string> {
  const byName = new Map<string, Set<string>>();
  for (const { id, name } of items) {
    if (name) byName.set(name, (byName.get(name) ?? new Set<string>()).add(id));
  }
  return new Set([...byName.values()].flatMap((ids) => (ids.size > 1 ? [...ids] : [])));
}

export const withID = (name: string, id: string) => `${name} (${id})`;

/** Names for things that are shown together. Among namesakes, an entity also has its id, and a key its hint. */
export function useDistinctNames(ids: string[]): (id: string) => string {
  const { account } = useAddress();
  const { name, details } = useNames(ids);
  const ofKind = (kind: Named["kind"]) => ids.filter((id) => details(id)?.kind === kind).map((id) => ({ id, name: name(id) }));
  const entities = namesakes(ofKind("entity"));
  const keys = [...namesakes(ofKind("key"))];
  const hints = useQueries({
    queries: keys.map((id) => ({
      queryKey: [account, "hint", id],
      queryFn: async () => (await get("/v1/accounts/{account}/keys/{id}", { account, id })).hint ?? "",
      staleTime: 300_000,
    })),
  });
  return (id) => {
    const mark = entities.has(id) ? id : hints[keys.indexOf(id)]?.data;
    return mark ? withID(name(id), mark) : name(id);
  };
}
