// Budgets as their holder sees them: what remains, when it resets, and a way to ask for more.
import { Button } from "@mantine/core";
import { useAddress } from "../../address";
import { placesOfBudget } from "../../api/amount";
import { hasCredits } from "../../api/credits";
import type { Allowance } from "../../api/home";
import { useMe } from "../../api/me";
import { useAccount } from "../../api/queries";
import { dayAndTime, fromNow } from "../../api/time";
import { budgetName, noun, quantity } from "../../api/words";
import { Amount, Precision } from "../../parts/Amount";
import { Bar } from "../../parts/Bar";
import { CreditOutlook, GrantList } from "../../parts/Credits";
import { isUsedUp, whatIsRefused, type Stop } from "../../parts/Stopped";

type Spendable = Pick<Allowance, "remaining" | "of" | "name" | "resets_at">;

const whose = (a: Allowance) => ({ member: "Across all your keys", key: `Key “${a.name}”`, parent: `Parent key “${a.name}”`, shared: `Shared by ${a.name}` })[a.of];

function Resets({ at }: { at: string | null }) {
  const { zone } = useAccount();
  return at ? <>Resets {fromNow(at)} ({dayAndTime(at, zone)}&nbsp;{zone})</> : <>Does not reset</>;
}

/** The temporary changes that a limit includes. */
function Raised({ of: a }: { of: Allowance }) {
  const { zone } = useAccount();
  if (a.limit == null) return null;
  return a.raises?.map(({ amount, until }, i) => (
    <span key={i} style={{ display: "block" }}>
      {amount < 0 ? "Lowered" : "Raised"} by {quantity(a.capability, amount < 0 ? -amount : amount)} until {dayAndTime(until, zone)}
    </span>
  ));
}

/** The dollar budget that the server names as deciding, unless something else stops calls. */
export function Remaining({ of: least, stop }: { of?: Spendable; stop?: Stop }) {
  const hasNoDollars = isUsedUp(stop) && least?.remaining === 0;
  const isStopped = !!stop && !stop.gateway_only && !hasNoDollars;
  const note = least && `${least.of === "shared" ? `Shared by ${least.name} · ` : ""}${least.resets_at ? `Resets ${fromNow(least.resets_at)}` : "Does not reset"}`;
  return (
    <section className="tile" aria-label="Remaining">
      <h2>Remaining</h2>
      <strong className={isStopped || least?.remaining === 0 ? "full" : undefined}>{isStopped ? "Stopped" : least ? <Amount short capability="usd" value={least.remaining} /> : "No limit"}</strong>
      <span className="note">{stop && !hasNoDollars ? whatIsRefused(stop) : (note ?? "No budget refuses calls")}</span>
    </section>
  );
}

/** others: they are somebody else's. listed: the page lists their raises by itself. */
export function Allowances({ all, others, listed }: { all: Allowance[]; others?: boolean; listed?: Allowance[] }) {
  const me = useMe();
  const { go } = useAddress();
  return (
    <ul className="allowances">
      {all.map((a, i) => (
        <li key={i} aria-label={`${budgetName(a)}, ${whose(a)}`}>
          <div><b>{budgetName(a)}</b><small>{others && a.of === "member" ? "Across all their keys" : whose(a)}{a.soft && " · only warns"}{a.unmet && " · no key is charged to it"}</small></div>
          <div className="right"><Precision value={hasCredits(a) ? undefined : placesOfBudget(a)}>
            {a.remaining == null ? "Unlimited" : <b className={Number(a.remaining) === 0 ? "full" : undefined}><Amount capability={a.capability} value={a.remaining} /> {a.capability !== "usd" && noun(a.capability)} remaining</b>}
            {a.used != null && !hasCredits(a) && (
              <small>
                <Amount capability={a.capability} value={a.used} />
                {a.limit != null && <> of <Amount capability={a.capability} value={a.limit} /></>} used
                {Number(a.reserved) > 0 && <>, <Amount capability={a.capability} value={a.reserved} /> reserved</>}
              </small>
            )}
          </Precision></div>
          {a.limit != null && !hasCredits(a) && <Bar budget={{ entity: a.name, capability: a.capability, limit: a.limit, used: a.used ?? 0, reserved: a.reserved ?? 0, in_doubt: 0, available: a.remaining }} />}
          <small>{hasCredits(a) ? <CreditOutlook of={a} /> : <Resets at={a.resets_at} />}{!listed?.includes(a) && <Raised of={a} />}</small>
          {!!a.credit_grants?.length && <details className="credit-history"><summary>History</summary><GrantList grants={a.credit_grants} capability={a.capability} /></details>}
          {!others && a.assignment && a.remaining != null && !a.soft && me.can("request:write") && (
            <Button className="right" variant="light" size="compact-xs" onClick={() => go("home", { budget: a.assignment })}>Ask for more</Button>
          )}
        </li>
      ))}
    </ul>
  );
}
