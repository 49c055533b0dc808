// A prepaid balance: what remains, what happens next, and the grants that it came from.
import { Button, Text } from "@mantine/core";
import { useState } from "react";
import { show } from "../api/amount";
import { creditTone, dayOf, hasCredits, useDebits, useGrants, type CreditGrant, type Credits } from "../api/credits";
import { useChain } from "../api/me";
import { useAccount, type Balance } from "../api/queries";
import { periodOf } from "../api/time";
import { noun, quantity } from "../api/words";
import { place } from "../place";
import { Amount } from "./Amount";
import { Confirm } from "./Confirm";
import { lastArgument, quote } from "./Same";
import { Failure, Note } from "./Say";
import { invoiceText, usePlan } from "../api/plans";
import "./credits.css";

/** What becomes of an overdraft. Without the budget's entity, it may be a plan's overage or a debt. */
function Overdraft({ of: b }: { of: Credits & { entity?: string; assignment?: string } }) {
  const { zone } = useAccount();
  const { data: plan } = usePlan(b.entity ?? "", !!b.entity);
  const period = plan?.assignment === b.assignment ? plan?.period : undefined;
  const debt = BigInt(b.overdraft!) - BigInt(period?.overage ?? 0);
  return (
    <>
      {!!period?.overage && <b>{invoiceText(plan!, zone)} </b>}
      {debt > 0n && `Overdrawn by ${quantity(b.capability, debt)}${plan ? ", which the next grant pays" : ""}. `}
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

/** What has become of a grant, in a few words. */
function fate(g: CreditGrant, capability: string, zone: string): string {
  if (g.status === "voided") return `${show(capability, g.voided ?? 0)} voided`;
  const end = g.ends_at ?? g.expires_at;
  if (g.status === "expired") return `${show(capability, g.expired ?? 0)} expired${end ? ` on ${dayOf(end, zone)}` : ""}`;
  if (g.ends_at) return `no longer renews, and ends on ${dayOf(g.ends_at, zone)}`;
  if (g.renews_at) return `renews on ${dayOf(g.renews_at, zone)}`;
  if (g.status === "depleted") return "";
  return g.expires_at ? `expires on ${dayOf(g.expires_at, zone)}` : "does not expire";
}

/** A plan's amount differs from period to period, by roll-over and upgrades. */
function originOf(g: CreditGrant, zone: string): string {
  if (g.of_plan) return "in its latest period, with any roll-over";
  const made = dayOf(g.created_at ?? "", zone);
  return g.renews ? `every ${periodOf(g.renews)} since ${made}` : `granted on ${made}`;
}

const live = (g: CreditGrant) => g.status === "active" || !!g.renews_at;

const statuses = { active: "Active", depleted: "Used up", expired: "Expired", voided: "Voided" };

type Offer = (g: CreditGrant) => void;

/** voiding: offers to void the grants that are live. ending: offers to end those that renew. */
export function GrantList({ grants, capability, voiding, ending }: { grants: CreditGrant[]; capability: string; voiding?: Offer; ending?: Offer }) {
  const { zone } = useAccount();
  return (
    <ul className="credit-grants" aria-label="Credit grants">
      {grants.map((g) => (
        <li key={g.id}>
          <b>{g.reason || (g.of_plan ? "Plan allowance" : g.id)}</b>
          <span>{g.status === "active" ? <><Amount capability={capability} value={g.remaining} /> left</> : statuses[g.status ?? "active"]}</span>
          <small>{[`${show(capability, g.amount)} ${originOf(g, zone)}`, Number(g.debited) > 0 && `${show(capability, g.debited!)} taken back`, fate(g, capability, zone)].filter(Boolean).join(" · ")}</small>
          {voiding && live(g) && !g.of_plan && (
            <span>
              {ending && g.renews_at && <Button variant="subtle" size="compact-xs" aria-label={`End ${g.reason || g.id}`} onClick={() => ending(g)}>End</Button>}
              <Button variant="subtle" color="red" size="compact-xs" aria-label={`Void ${g.reason || g.id}`} onClick={() => voiding(g)}>Void</Button>
            </span>
          )}
        </li>
      ))}
    </ul>
  );
}

const firstShown = 5, mostShown = 1000;

/** A budget's grants and debits, newest first. may: grants can be ended and voided. */
export function CreditHistory({ budget: b, may }: { budget: Balance; may: boolean }) {
  const [limit, setLimit] = useState(firstShown);
  const [voiding, setVoiding] = useState<CreditGrant>();
  const [ending, setEnding] = useState<CreditGrant>();
  const { data, error } = useGrants(b.assignment, limit);
  const debits = useDebits(b.assignment, limit);
  const { zone } = useAccount();
  return (
    <>
      <Failure error={error ?? debits.error} />
      <GrantList grants={data?.items ?? []} capability={b.capability} voiding={may ? setVoiding : undefined} ending={setEnding} />
      {!!debits.data?.items.length && (
        <ul className="credit-grants" aria-label="Credit debits">
          {debits.data.items.map((d) => (
            <li key={d.id}>
              <b>{d.reason || d.id}</b>
              <span>−{show(b.capability, d.amount)}</span>
              <small>Taken back on {dayOf(d.created_at ?? "", zone)}</small>
            </li>
          ))}
        </ul>
      )}
      {(data?.next || debits.data?.next) && (limit < mostShown
        ? <Button variant="subtle" size="compact-xs" onClick={() => setLimit(Math.min(mostShown, limit * 10))}>Show older grants</Button>
        : <Text size="xs" c="dimmed">The latest {mostShown.toLocaleString("en")} are shown.</Text>)}
      {voiding && <VoidGrant budget={b} grant={voiding} close={() => setVoiding(undefined)} />}
      {ending && <EndGrant budget={b} grant={ending} close={() => setEnding(undefined)} />}
    </>
  );
}

function VoidGrant({ budget: b, grant: g, close }: { budget: Balance; grant: CreditGrant; close: () => void }) {
  const { id: account } = useAccount();
  const grant = g.id ?? "";
  return (
    <Confirm title={`Void “${g.reason || grant}”?`} action="Void" close={close}
      same={{ cli: `credit void ${quote(account)} ${quote(b.assignment)} ${lastArgument(grant)}`, call: { method: "DELETE", path: `/v1/accounts/${account}/assignments/${b.assignment}/credit-grants/${encodeURIComponent(grant)}` } }}>
      This takes away the <b>{quantity(b.capability, g.remaining ?? 0)}</b> that remain{g.renews_at && ", and ends the renewals"}. What was spent stays spent. It cannot be undone.
    </Confirm>
  );
}

function EndGrant({ budget: b, grant: g, close }: { budget: Balance; grant: CreditGrant; close: () => void }) {
  const { id: account, zone } = useAccount();
  const grant = g.id ?? "";
  return (
    <Confirm title={`End “${g.reason || grant}”?`} action="End renewals" close={close}
      same={{ cli: `credit end ${quote(account)} ${quote(b.assignment)} ${lastArgument(grant)}`, call: { method: "POST", path: `/v1/accounts/${account}/assignments/${b.assignment}/credit-grants/${encodeURIComponent(grant)}/end` } }}>
      It no longer renews. The <b>{quantity(b.capability, g.remaining ?? 0)}</b> that remain can be spent until {dayOf(g.renews_at ?? "", zone)}. It cannot be undone.
    </Confirm>
  );
}

/** The sum of the limits below a customer, against what it has for a period. */
function Assigned({ of: b }: { of: Balance }) {
  const { data: plan } = usePlan(b.entity);
  if (!b.assigned || !plan) return null;
  const period = plan.assignment === b.assignment ? plan.period : undefined;
  const total = period ? BigInt(period.granted) + BigInt(period.rolled_in) : BigInt(b.next_renewal?.amount ?? b.credit_remaining ?? 0);
  const isOver = b.assigned > total;
  return (
    <Text size="sm" className={isOver ? "warm" : undefined} mb={4}>
      <b>{show(b.capability, b.assigned)}</b> of {show(b.capability, total)} assigned.
      {isOver && " The credits can run out before a limit does."}
    </Text>
  );
}

/** The customer's own balances, above the embedded view's tree. */
export function CustomerCredits() {
  const own = useChain(place.root).data?.items.at(-1)?.budgets.filter(hasCredits) ?? [];
  return own.map((b) => (
    <section key={b.assignment} className="budget customer-credits" aria-label="Credit balance">
      <CreditBalance of={b} />
      <Assigned of={b} />
      <details className="credit-history"><summary>History</summary><CreditHistory budget={b} may={false} /></details>
    </section>
  ));
}
