// Pools and their allocations. A balance of credits is a pool for allocations of any period.
import { Button, Group, Switch, Text } from "@mantine/core";
import { show } from "../api/amount";
import { api, take } from "../api/client";
import { hasCredits } from "../api/credits";
import { useChain, useMayBelow } from "../api/me";
import type { Balance } from "../api/queries";
import { stoppedByGuarantee } from "../api/stops";
import { periodOf } from "../api/time";
import { budgetName } from "../api/words";
import { place } from "../place";
import { Objected, useCheckedSave } from "./CheckedSave";
import { Check } from "./controls";
import { Division } from "./Division";
import { Name } from "./Name";
import { Failure } from "./Say";

/** The pools above an entity, the nearest first, and the entity's own budgets. */
export function usePools(entity: string | undefined) {
  const chain = useChain(place.root ? entity : undefined).data?.items ?? [];
  const above = chain.slice(0, -1).reverse().flatMap((k) => k.budgets);
  const pools = above.map((b) => ({ ...b, unallocated: b.unallocated ?? b.credit_remaining })); // until its first allocation, all of a balance is unallocated
  return { pools: pools.filter((b) => b.unallocated != null), own: chain.at(-1)?.budgets ?? [] };
}

/** Whether a budget measures this. */
export const measures = (b: Balance, capability: string, every: string, models?: string[] | null) =>
  b.capability === capability && periodOf(b.cadence) === every && b.scope.length === 0 && (b.models ?? []).join() === (models ?? []).toSorted().join();

/** The pool that a budget is allocated from. */
export function usePoolOf(b: Balance | undefined) {
  return usePools(b?.entity).pools.find((p) => b && !b.subject && !b.scope.length && !hasCredits(p) && measures(p, b.capability, periodOf(b.cadence), b.models));
}

/** What a pool can still give. Under a guarantee, that leaves out what calls without an allocation have spent. */
export const allocatable = (pool: Balance) => BigInt(pool.allocatable ?? pool.unallocated ?? pool.limit ?? 0);

/** Whether a pool has less left to allocate than an amount. */
export const lacks = (pool: Balance | undefined, amount: bigint | undefined) => !!pool && amount !== undefined && amount > allocatable(pool);

export function Available({ pool, most, asked }: { pool: Balance; most: bigint; asked?: bigint }) {
  const over = asked !== undefined && asked > most;
  const takesRest = !!pool.guarantee_allocations && asked === most && allocatable(pool) > 0n;
  return (
    <Text size="sm" role={over || takesRest ? "alert" : undefined} fw={over ? 650 : undefined}>
      {over ? "Only" : "Up to"} {show(pool.capability, most)} can be set aside.{takesRest && <b> That leaves nothing for other calls, so they are refused at once.</b>}
    </Text>
  );
}

/** How the budgets at the top of the view are divided. CustomerCredits shows the balances. */
export function Unallocated() {
  const pools = usePools(place.root).own.filter((b) => b.unallocated != null && !hasCredits(b));
  return pools.map((b) => (
    <div key={b.assignment} className="pool">
      <Text size="sm">
        {budgetName(b)}: <b>{show(b.capability, b.limit!)}</b>
      </Text>
      <Division of={b} />
      <Guarantee pool={b} />
    </div>
  ));
}

/** Says whether a pool keeps its allocations for those who have them, and lets whoever allocates change that. */
export function Guarantee({ pool: b }: { pool: Balance }) {
  const may = useMayBelow("assignment:write", b.entity);
  const on = !b.guarantee_allocations;
  const save = useCheckedSave({
    of: [b.assignment, on], check: on && !hasCredits(b) ? (account) => stoppedByGuarantee(account, b) : undefined,
    save: (account) => take(api.PUT("/v1/accounts/{account}/assignments/{id}/guarantee", { params: { path: { account, id: b.assignment } }, body: { guarantee_allocations: on } })),
  });
  if (b.unallocated == null || b.enforcement !== "hard") return null;
  const used = hasCredits(b) ? "" : `, and have used ${show(b.capability, b.unallocated_used ?? 0)}`;
  const says = b.guarantee_allocations
    ? `Other calls share the ${show(b.capability, b.unallocated)} that are not set aside${used}.`
    : "Other calls can use up everything, even what is set aside.";
  if (!may) return <Text size="xs" c="dimmed" my={6}>{says}</Text>;
  return (
    <>
      <Switch size="xs" my={8} label="Keep other calls from using what is set aside" description={says} checked={!!b.guarantee_allocations} disabled={save.isPending} onChange={save.submit} />
      {save.objection && <><Objected to={save.objection} /><Group gap={8} my={8}><Button variant="default" onClick={save.cancel}>Cancel</Button><Button color="red.9" onClick={save.anyway}>Turn on anyway</Button></Group></>}
      <Failure error={save.error} />
    </>
  );
}

/** The nearest budget or balance above an entity from which the reader could allocate a limit. */
export function useBudgetAbove(entity: string | undefined, capability: string, every: string, models?: string[] | null) {
  const chain = useChain(entity).data?.items ?? [];
  function poolAmong(budgets: Balance[]) {
    const balance = budgets.find((b) => hasCredits(b) && measures(b, capability, "never", models));
    const alike = budgets.find((b) => measures(b, capability, every, models) && !b.default && !b.policy);
    return balance?.unallocated != null ? balance : (alike ?? balance);
  }
  const pools = chain.slice(0, -1).map((k) => poolAmong(k.budgets));
  const nearest = pools.findLast((b) => b);
  const may = useMayBelow("assignment:write", nearest?.entity ?? entity ?? "");
  return nearest?.limit == null || !may ? undefined : nearest;
}

type SetAsideProps = { from: Balance; checked: boolean; onChange: (checked: boolean) => void };

/** The choice between a cap and an allocation. */
export function SetAside({ from: pool, checked, onChange }: SetAsideProps) {
  const unallocated = pool.unallocated ?? pool.credit_remaining ?? pool.limit!;
  const isUnguaranteed = pool.unallocated != null && !pool.guarantee_allocations && pool.unallocated !== pool.limit;
  const facts = [`${show(pool.capability, unallocated)} is not set aside yet.`];
  if (pool.guarantee_allocations && !hasCredits(pool)) facts.push(`${show(pool.capability, allocatable(pool))} of that is unspent.`);
  if (pool.enforcement === "hard" && !isUnguaranteed) facts.push("Other calls cannot use what you set aside.");
  return (
    <Check
      label={
        <>
          Set it aside from the {hasCredits(pool) ? "credits" : "budget"} of <Name id={pool.entity} />
        </>
      }
      description={facts.join(" ")}
      checked={checked}
      onChange={onChange}
    />
  );
}
