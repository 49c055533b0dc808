// In an embedded view, a budget below a pool is an allocation from it; admin/embed_pool.go has the rule.
import { Text } from "@mantine/core";
import { show } from "../api/amount";
import { useChain } from "../api/me";
import type { Balance } from "../api/queries";
import { periodOf } from "../api/time";
import { budgetName } from "../api/words";
import { place } from "../place";

/** The pools above an entity, the nearest first, and the entity's own budgets. */
export function usePools(entity: string | undefined) {
  const chain = useChain(place.root ? entity : undefined).data?.items ?? [];
  return { pools: chain.slice(0, -1).reverse().flatMap((k) => k.budgets).filter((b) => b.unallocated != null), own: chain.at(-1)?.budgets ?? [] };
}

/** Whether a budget measures this. */
export const measures = (b: Balance, capability: string, every: string, models?: string[] | null) =>
  b.capability === capability && periodOf(b.cadence) === every && b.scope.length === 0 && (b.models ?? []).join() === (models ?? []).toSorted().join();

/** The pool that a budget is allocated from. */
export function usePoolOf(b: Balance | undefined) {
  return usePools(b?.entity).pools.find((p) => b && !b.subject && !b.scope.length && measures(p, b.capability, periodOf(b.cadence), b.models));
}

/** Whether a pool has less left to allocate than an amount. */
export const lacks = (pool: Balance | undefined, amount: bigint | undefined) => !!pool && amount !== undefined && amount > BigInt(pool.unallocated!);

export function Available({ pool, most, asked }: { pool: Balance; most: bigint; asked?: bigint }) {
  const over = asked !== undefined && asked > most;
  return <Text size="sm" role={over ? "alert" : undefined} fw={over ? 650 : undefined}>{over ? "Only" : "Up to"} {show(pool.capability, most)} can be allocated.</Text>;
}

/** What the top of the view has left to allocate. */
export function Unallocated() {
  const pools = usePools(place.root).own.filter((b) => b.unallocated != null);
  return pools.map((b) => <Text key={b.assignment} size="sm" mb="xs">{budgetName(b)}: <b>{show(b.capability, b.unallocated!)}</b> of {show(b.capability, b.limit!)} unallocated</Text>);
}
