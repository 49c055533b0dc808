// The limit that each key has of its own, and how much of it is used.
import type { Amount } from "../../api/amount";
import { get } from "../../api/client";
import { useHome } from "../../api/home";
import { readPages } from "../../api/lists";
import { useMe } from "../../api/me";
import { useAsk } from "../../api/queries";
import { limitsAll } from "../../api/stops";
import { limitText } from "../../api/words";

export type KeyLimit = {
  capability: string;
  used: Amount;
  /** "$5.00/day". */
  text: string;
  /** From 0 to 1 and beyond. */
  share: number;
  /** The server says that it refuses calls. A little may be left, which is less than a call needs. */
  isRefusing: boolean;
};

type Terms = Parameters<typeof limitText>[0] & { used: Amount };

function keyLimit(b: Terms, isRefusing: boolean): KeyLimit {
  const share = Number(b.limit) ? Number(b.used) / Number(b.limit) : 1;
  return { capability: b.capability, used: b.used, text: limitText(b), share, isRefusing };
}

/** By the key's id. Of several limits, it is one that refuses, or else the fullest. */
export function useKeyLimits(): Map<string, KeyLimit> {
  const me = useMe();
  const places = me.holds("assignment:read") ? [undefined] : me.places("assignment:read");
  async function read(account: string) {
    const ofKeys = { entity_types: ["key"], live_keys: true, limit: 1000 };
    const readAt = (subtree?: string) =>
      readPages((after) => get("/v1/accounts/{account}/tree", { account }, { ...ofKeys, subtree, after }));
    return (await Promise.all(places.map(readAt))).flatMap((page) => page.items);
  }
  const budgets = useAsk(["key limits", places], read, { refetchInterval: 10_000 }).data ?? [];
  const ownKeys = useHome(!me.holds("assignment:read")).data?.keys ?? [];

  const limits = new Map<string, KeyLimit>();
  const rank = (l?: KeyLimit) => (l?.isRefusing ? Infinity : (l?.share ?? -1));
  function add(key: string, b: Terms, isRefusing: boolean) {
    if (b.limit == null) return;
    const limit = keyLimit(b, isRefusing);
    if (rank(limit) > rank(limits.get(key))) limits.set(key, limit);
  }
  for (const b of budgets) add(b.id, b, !!b.refusing && limitsAll(b));
  for (const { key, budgets: own } of ownKeys) {
    for (const b of own) {
      add(key.id!, { ...b, used: b.used ?? 0, cadence: b.every ?? "never" }, false); // the key's stop says it
    }
  }
  return limits;
}
