// What limits an entity that has no budget of its own: defaults, the budgets above it, or nothing.
import { Text } from "@mantine/core";
import { To } from "../address";
import { show } from "../api/amount";
import { each, limitsAt, useInheritedDefaults, type Default } from "../api/defaults";
import { useChain, useMe } from "../api/me";
import type { Balance, Kin } from "../api/queries";
import { limitText } from "../api/words";
import { place } from "../place";
import { isLimitedFromAbove, isSpent, spendingOf, whyNoMore } from "./Spendable";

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

/** The cell of the tree's row for the last entity of a chain. It takes the place of a budget's cells. */
export function InheritedCell({ chain, capability }: { chain: Kin[]; capability?: string }) {
  const counts = (b: { capability: string }) => !capability || b.capability === capability;
  const all = useDefaultsOf(chain).filter((l) => counts(l.budget));
  const defaults = all.map((l) => l.text);
  const setHere = all.filter((l) => (l.setAt ?? chain[0]!.id) === chain.at(-1)!.id).map((l) => l.text); // others would repeat on every row
  const stop = chain.at(-1)?.stopped ? {} : chain.at(-1)?.spending?.find((s) => counts(s) && isSpent(s));
  const shared = chain.slice(0, -1).findLast((k) => k.budgets.some((b) => counts(b) && b.limit != null));
  const says = setHere.join(" · ") || (shared && "Shares a budget above it") || (defaults.length > 0 && "Default budgets apply");
  const details = [...defaults, ...(shared ? [`Shares the budget of ${shared.name || shared.id}`] : [])];
  if (stop) return <span role="gridcell" className="inherited mid-only full" title={`Its calls are refused: ${whyNoMore(stop)}`}><b>Stopped</b>: its calls are refused</span>;
  return (
    <span role="gridcell" className="inherited mid-only dim" title={details.join("\n")}>
      {says || (place.root ? "No limit of its own" : "No budget")}
    </span>
  );
}

/** The defaults in an entity's panel. */
export function InheritedList({ chain }: { chain: Kin[] }) {
  const defaults = useDefaultsOf(chain);
  return (
    <>
      {defaults.length > 0 && <div className="section"><h3>Default budgets</h3></div>}
      {defaults.map((l, i) => <To key={i} page="budgets" q={{ view: "defaults", default: l.of.id }} size="sm">{l.text}</To>)}
    </>
  );
}

/** Says that a budget's remainder cannot all be spent, because one above it has less. */
export function LessAbove({ budget: b }: { budget: Balance }) {
  const s = spendingOf(useChain(b.entity).data?.items.at(-1), b.capability);
  if (!s || !isLimitedFromAbove(s, b.entity) || b.available == null || s.spendable! >= b.available) return null;
  return <Text size="xs" className="warm" my={4}>{Number(s.spendable) === 0 ? "Nothing" : `Only ${show(b.capability, s.spendable!)}`} can be spent, because {whyNoMore(s)}.</Text>;
}
