import { useQuery } from "@tanstack/react-query";
import { useGroupings } from "../api/choices";
import { api, take } from "../api/client";
import { useMe, useScope } from "../api/me";
import { useAsk } from "../api/queries";
import { place } from "../place";

/** The levels of the tree, from the top down, without the account and what stands for keys. */
export function useTypes() {
  const { data } = useQuery({ queryKey: ["types"], queryFn: () => take(api.GET("/v1/entity-types", { params: { query: { limit: 1000 } } })), staleTime: 60_000 });
  const all = data?.items.filter((t) => t.id !== "account" && t.id !== "key") ?? [];
  const depth = (id: string, seen: string[] = []): number => {
    const parents = (all.find((t) => t.id === id)?.parents ?? []).filter((p) => p !== id && !seen.includes(p));
    return parents.length ? 1 + Math.max(...parents.map((p) => depth(p, [...seen, id]))) : 0;
  };
  return all.map((t) => ({ ...t, depth: depth(t.id) })).sort((a, b) => a.depth - b.depth || a.id.localeCompare(b.id));
}

/** The types of the entities below an embedded view's top, the most frequent first. Outside a view there are none. */
export function useTypesInView() {
  const enabled = useMe().can("entity:read") && !!place.root;
  async function read(account: string) {
    const query = { limit: 1000 };
    const pages = await Promise.all([
      take(api.GET("/v1/accounts/{account}/entities", { params: { path: { account }, query } })),
      // In a large tree, the first entities may all be users.
      take(api.GET("/v1/accounts/{account}/entities/{id}/children", { params: { path: { account, id: place.root } } })),
    ]);
    const typeOf = new Map(pages.flatMap((p) => p.items.map((e) => [e.id, e.type] as const)));
    typeOf.delete(place.root);
    return [...typeOf.values()];
  }
  const found = useAsk(["types in view"], read, { enabled, refetchInterval: false }).data ?? [];
  const counted = useTypes().map((t) => ({ ...t, count: found.filter((id) => id === t.id).length }));
  return counted.filter((t) => t.count > 0).sort((a, b) => b.count - a.count || b.depth - a.depth);
}

/** The types that have an entity, and the chosen one. Only readers of the ledger can ask; others get all. */
export function useTypesInUse(chosen?: string) {
  const types = useTypes();
  const entity = useScope("ledger:read");
  const mayAsk = useMe().can("ledger:read");
  const used = useGroupings({ entity }, mayAsk).map((g) => g.entity_type);
  return mayAsk ? types.filter((t) => used.includes(t.id) || t.id === chosen) : types;
}
