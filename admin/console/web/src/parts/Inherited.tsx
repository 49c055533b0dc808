// What limits an entity that has no budget of its own: defaults, the budgets above it, or nothing.
import { Text } from "@mantine/core";
import { To } from "../address";
import { show } from "../api/amount";
import { each, limitsAt, useInheritedDefaults, type Default } from "../api/defaults";
import { useChain, useMe } from "../api/me";
import type { Balance, Kin } from "../api/queries";
import { limitsAll, sameMeasure } from "../api/stops";
import { limitText } from "../api/words";
import { place } from "../place";

/** What defaults give at the last entity of a chain or below it, the nearest first. */
function useDefaultsOf(chain: Kin[]) {
  const reads = useMe().can("assignment:read");
  const all = useInheritedDefaults(reads).data?.items ?? [];
  const self = chain.at(-1);
  // One for a type is named only where it is set: the entities that get it show it themselves. A key may be no member's.
  const applies = (d: Default, k: Kin) => (d.subject ? self?.type !== "key" : k === self);
  const membersFirst = all.toSorted((a, b) => Number(b.subject === "member") - Number(a.subject === "member"));
  const defaults = chain
    .toReversed()
    .flatMap((k) => membersFirst.filter((d) => (d.under ?? chain[0]!.id) === k.id && applies(d, k)));
  return limitsAt(defaults, chain.map((k) => k.id)).map((l) => ({ ...l, text: `Each ${each(l.of)}: ${limitText(l.budget)}` }));
}

/** Why all calls of the last entity of a chain are refused, if the budgets above it say so. */
function useStop(chain: Kin[]): string | undefined {
  const above = chain.slice(0, -1).toReversed();
  const isShared = (b: Balance, holder: Kin) => !chain.slice(chain.indexOf(holder) + 1).some((k) => k.budgets.some((own) => sameMeasure(own, b)));
  const guarantor = above.find((k) => k.budgets.some((b) => b.guarantee_allocations && limitsAll(b) && isShared(b, k)));
  const pools = useChain(guarantor?.id).data?.items.at(-1)?.budgets ?? []; // only a chain says what is unallocated
  const full = above.find((k) => k.budgets.some((b) => limitsAll(b) && b.available === 0));
  if (full) return `the budget of ${full.name || full.id} is used up`;
  const restIsUsed = (b: Balance) => BigInt(b.unallocated_used ?? 0) >= BigInt(b.unallocated ?? 0) + BigInt(b.carried ?? 0);
  return pools.some((b) => b.guarantee_allocations && limitsAll(b) && isShared(b, guarantor!) && restIsUsed(b)) ? "it has no allocation, and the rest is used up" : undefined;
}

/** The cell of the tree's row for the last entity of a chain. It takes the place of all of a budget's cells. */
export function InheritedCell({ chain, capability }: { chain: Kin[]; capability?: string }) {
  const counts = (b: { capability: string }) => !capability || b.capability === capability;
  const defaults = useDefaultsOf(chain).filter((l) => counts(l.budget)).map((l) => l.text);
  const stop = useStop(chain);
  const shared = chain.slice(0, -1).findLast((k) => k.budgets.some((b) => counts(b) && b.limit != null));
  const says = [...defaults, ...(shared ? ["Shares a budget above it"] : [])];
  const details = [...defaults, ...(shared ? [`Shares the budget of ${shared.name || shared.id}`] : [])];
  if (stop) return <span role="gridcell" className="inherited full" title={`Its calls are refused: ${stop}`}><b>Stopped</b>: nothing is left for it</span>;
  return (
    <span role="gridcell" className="inherited dim" title={details.join("\n")}>
      {says[0] ?? (place.root ? "No limit of its own" : "No budget")}
      <span className="mid-only">{says.slice(1).map((text) => ` · ${text}`)}</span>
    </span>
  );
}

/** The same in an entity's panel. */
export function InheritedList({ chain }: { chain: Kin[] }) {
  const defaults = useDefaultsOf(chain);
  const stop = useStop(chain);
  return (
    <>
      {stop && <Text size="sm" className="full" role="status"><b>Its calls are refused:</b> {stop}.</Text>}
      {defaults.length > 0 && <div className="section"><h3>Default budgets</h3></div>}
      {defaults.map((l, i) => <To key={i} page="budgets" q={{ view: "defaults", default: l.of.id }} size="sm">{l.text}</To>)}
    </>
  );
}

/** Says that a budget's remainder cannot all be spent, because one above it has less. */
export function LessAbove({ budget: b }: { budget: Balance }) {
  const chain = useChain(b.entity).data?.items.slice(0, -1) ?? [];
  const less = chain.flatMap((k) => k.budgets.map((above) => ({ above, name: k.name || k.id })))
    .filter(({ above }) => limitsAll(above) && sameMeasure(above, b) && b.available != null && above.available! < b.available)
    .sort((x, y) => Number(x.above.available) - Number(y.above.available))[0];
  return less ? <Text size="xs" className="warm" my={4}>Only {show(b.capability, less.above.available!)} can be spent, because {less.name} has no more left.</Text> : null;
}
