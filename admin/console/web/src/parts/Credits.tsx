// A prepaid balance: what remains, what happens next, and the grants that it came from.
import { Text } from "@mantine/core";
import { show } from "../api/amount";
import { creditTone, dayOf, hasCredits, type CreditGrant, type Credits } from "../api/credits";
import { useChain } from "../api/me";
import { useAccount, type Balance } from "../api/queries";
import { noun, quantity } from "../api/words";
import { place } from "../place";
import { Amount } from "./Amount";
import { CreditTimeline, GrantRow } from "./CreditTimeline";
import { Division } from "./Division";
import { Guarantee } from "./Pool";
import { Note } from "./Say";
import { invoiceText, usePlan } from "../api/plans";
import "./credits.css";

/**
 * What becomes of an overdraft. The plan adds its price only if it has the same overage, which that of an earlier
 * refusal may not.
 */
function Overdraft({ of: b }: { of: Credits & { entity?: string; assignment?: string } }) {
  const { zone } = useAccount();
  const { data: plan } = usePlan(b.entity ?? "", !!b.entity && !!b.overage);
  const isPlans = !!plan && plan.assignment === b.assignment && String(plan.period?.overage) === String(b.overage);
  return (
    <>
      {!!b.overage && <b>{isPlans ? invoiceText(plan, zone) : `Overage: ${quantity(b.capability, b.overage)}.`} </b>}
      {!!b.debt && `Overdrawn by ${quantity(b.capability, b.debt)}, which the next grant pays off. `}
    </>
  );
}

/** When credits expire and arrive next. */
export function CreditOutlook({ of: b }: { of: Credits }) {
  const { zone } = useAccount();
  const { next_expiry: expiry, next_renewal: renewal } = b;
  return (
    <>
      {b.plan_paused && <b>The plan is paused, and its credits are withheld until it resumes. </b>}
      {Number(b.overdraft) > 0 && <Overdraft of={b} />}
      {expiry && <>{quantity(b.capability, expiry.amount)} will expire on {dayOf(expiry.at, zone)}. </>}
      {renewal && <>{quantity(b.capability, renewal.amount)} will be added on {dayOf(renewal.at, zone)}.</>}
      {!expiry && !renewal && !b.plan_paused && Number(b.credit_remaining) > 0 && "Nothing expires."}
    </>
  );
}

export function CreditBalance({ of: b }: { of: Credits & { reserved?: number } }) {
  const tone = creditTone(b);
  return (
    <div className="credit-balance">
      <strong className={tone}><Amount capability={b.capability} value={b.credit_remaining} /></strong>
      <span> {b.capability !== "usd" && `${noun(b.capability)} `}remaining{tone === "warm" && ", running low"}</span>
      <Note>{Number(b.reserved) > 0 && <>{show(b.capability, b.reserved!)} reserved for calls in progress. </>}<CreditOutlook of={b} /></Note>
    </div>
  );
}

export function GrantList({ grants, capability }: { grants: CreditGrant[]; capability: string }) {
  return (
    <ul className="credit-grants" aria-label="Credit grants">
      {grants.map((g) => <GrantRow key={g.id} grant={g} capability={capability} />)}
    </ul>
  );
}

/** Warns if the limits below a customer add up to more than the customer has for a period. */
function LimitsBeyondCredits({ of: b }: { of: Balance }) {
  if (!b.assigned || !b.overassigned) return null;
  return (
    <Text size="sm" className="warm" mb={4}>
      The limits add up to {quantity(b.capability, b.assigned)}. That is more than the plan gives, so the credits can run out first.
    </Text>
  );
}

/** The customer's own balances, above the embedded view's tree. */
export function CustomerCredits() {
  const own = useChain(place.root).data?.items.at(-1)?.budgets.filter(hasCredits) ?? [];
  return own.map((b) => (
    <section key={b.assignment} className="budget customer-credits" aria-label="Credit balance">
      <CreditBalance of={b} />
      <Division of={b} />
      <Guarantee pool={b} />
      <LimitsBeyondCredits of={b} />
      <details className="credit-history"><summary>History</summary><CreditTimeline budget={b} may={false} /></details>
    </section>
  ));
}
