import { nameOf, placesOfBudget, show } from "../api/amount";
import { balanceText, creditTone, hasCredits, type Credits } from "../api/credits";
import type { Balance } from "../api/queries";

type Budget = Pick<Balance, "capability" | "limit" | "used" | "reserved" | "in_doubt" | "available" | "entity"> & Credits;

/** How full a budget is, 0 to 1 and beyond; one without a limit is never full. */
export function fullness(b: Budget): number {
  if (hasCredits(b)) return { full: 1, warm: 0.8, "": 0 }[creditTone(b)];
  const taken = Number(b.used) + Number(b.reserved) + Number(b.in_doubt);
  return b.limit == null ? -1 : Number(b.limit) === 0 ? (taken > 0 ? 2 : 1) : taken / Number(b.limit);
}

export const tone = (share: number) => (share >= 0.995 ? "full" : share >= 0.8 ? "warm" : "");

/** Used, held, in doubt and free of a budget, in one bar. Credits have no whole to be a part of, so of those it says the balance. */
export function Bar({ budget: b, big }: { budget: Budget; big?: boolean }) {
  if (hasCredits(b)) return <span className={`credit-left ${creditTone(b)}`}>{balanceText(b)}</span>;
  if (b.limit == null) return <div className="bar unlimited" aria-hidden="true" />;
  const limit = Math.max(1, Number(b.limit));
  const part = (n: Budget["used"]) => Math.min(100, (Number(n) / limit) * 100);
  const used = part(b.used);
  const percent = Math.min(100, Math.round(fullness(b) * 100));
  const text = (amount: Budget["used"]) => show(b.capability, amount, placesOfBudget(b));
  const words = [`${text(b.used)} used`, Number(b.reserved) ? `${text(b.reserved)} reserved` : "", Number(b.in_doubt) ? `${text(b.in_doubt)} in doubt` : "", `${text(b.available ?? 0)} remaining`];
  return (
    <div className={big ? "bar big" : "bar"} role="meter" aria-label={`${nameOf(b.capability)} used`} aria-valuemin={0} aria-valuemax={100} aria-valuenow={percent}
      aria-valuetext={words.filter(Boolean).join(", ")}>
      <i className={`used ${tone(fullness(b))}`} style={{ width: `${used}%` }} />
      <i className="held" style={{ width: `${Math.min(100 - used, part(b.reserved))}%` }} />
      <i className="doubt" style={{ width: `${Math.max(0, Math.min(100 - used - part(b.reserved), part(b.in_doubt)))}%` }} />
    </div>
  );
}
