// What has happened to a customer's balance: grants, debits, closed periods, changes of its plan and refunds.
import { show } from "../../api/amount";
import { api, take, type Schemas } from "../../api/client";
import { dayOf } from "../../api/credits";
import { useMay, useMe } from "../../api/me";
import { priceText, useClosedPeriods, useCurrency, withSeats } from "../../api/plans";
import { usePolicyName } from "../../api/policies";
import { ledger, useAccount, useAsk, type Balance } from "../../api/queries";
import { quantity } from "../../api/words";
import { Card } from "../../parts/Card";
import { CreditTimeline, type TimelineEntry } from "../../parts/CreditTimeline";
import { PeriodRow } from "../../parts/Plan";
import { isRefund } from "../../parts/Refund";
import { Failure, Note } from "../../parts/Say";

const mostPeriods = 1000;
const mostPlanChanges = 100;
const mostLines = 1000;

/** The node searches the audit trail or the ledger for these, so they do not refresh by themselves. */
const searched = { refetchInterval: false, placeholderData: undefined } as const;

/** A customer's plan, as the audit trail has it. A next plan without an id is a cancellation. */
type AuditedPlan = {
  plan?: string;
  quantity?: number;
  price?: number;
  capability?: string;
  overage_limit?: number;
  anchor?: string;
  extend_to?: string;
  paused?: boolean;
  then?: { at: string; plan?: string; quantity?: number; price?: number };
};

type Wording = { zone: string; currency?: string; nameOfPlan: (id: string) => string };

/** "price from $25.00 to $20.00", or false if nothing has changed. */
function difference(setting: string, from: string, to: string): string | false {
  return from !== to && `${setting} from ${from} to ${to}`;
}

/** The node words an author for the start of a sentence, as in "The root token". */
const withinSentence = (author: string) =>
  author.replace(/^(The|A(?= user)|An(?= erased| operator)) /, (word) => word.toLowerCase());

/** The plan as a change has left it, which of its terms have changed, and who made the change. */
function planFacts(change: Schemas["AuditEntry"], wording: Wording): string {
  const { zone, currency, nameOfPlan } = wording;
  const was = (change.from ?? {}) as AuditedPlan;
  const is = (change.to ?? {}) as AuditedPlan;
  const nameOf = ({ plan, quantity: seats = 1 }: AuditedPlan) =>
    plan ? withSeats(nameOfPlan(plan), seats) : "no plan";
  const priceOf = ({ price }: AuditedPlan) => (price === undefined ? "the list price" : priceText(price, currency));
  const overageOf = (p: AuditedPlan) =>
    p.capability && p.overage_limit ? quantity(p.capability, p.overage_limit) : "none";
  const nextOf = (next: AuditedPlan) => `${nameOf(next)}${next.price === undefined ? "" : ` at ${priceOf(next)}`}`;
  const isSwitch = !!was.plan && nameOf(was) !== nameOf(is);
  const continues = !!was.plan && !!is.plan;
  const facts = [
    isSwitch ? `From ${nameOf(was)} to ${nameOf(is)}` : nameOf(is),
    !was.plan && is.price !== undefined && `${priceOf(is)} a seat`,
    continues && difference("price of a seat", priceOf(was), priceOf(is)),
    continues && difference("overage limit", overageOf(was), overageOf(is)),
    is.extend_to && is.extend_to !== was.extend_to && `extended to ${dayOf(is.extend_to, zone)}`,
    continues && is.anchor && !is.extend_to && is.anchor !== was.anchor && `billed from ${dayOf(is.anchor, zone)}`,
    is.paused && "paused",
    continues && was.paused && !is.paused && "resumed",
    is.then && `${is.then.plan ? `changes to ${nextOf(is.then)}` : "ends"} on ${dayOf(is.then.at, zone)}`,
    was.then && !is.then && Date.parse(was.then.at) > Date.parse(change.at) && "the scheduled change was removed",
    change.actor.type !== "node" && change.author && `by ${withinSentence(change.author)}`,
  ];
  return facts.filter(Boolean).join(" · ");
}

function usePlanChanges(entity: string) {
  const { zone } = useAccount();
  const nameOfPlan = usePolicyName();
  const currency = useCurrency();
  const mayRead = useMe().holds("audit:read");
  const query = { action: "entity_plan.put", target: entity, outcome: "ok", limit: mostPlanChanges } as const;
  async function read(account: string) {
    const request = { params: { path: { account }, query }, headers: { Accept: "application/json" } };
    return (await take(api.GET("/v1/accounts/{account}/audit", request))) as Schemas["ListAuditEntry"];
  }
  const { data, error } = useAsk(["plan changes", entity], read, { ...searched, enabled: mayRead });
  const entries = (data?.items ?? []).map((change): TimelineEntry => ({
    at: change.at,
    row: (
      <li key={`plan change ${change.seq}`}>
        <b>{change.from ? "Plan changed" : "Plan set"}</b>
        <span>{dayOf(change.at, zone)}</span>
        <small>{planFacts(change, { zone, currency, nameOfPlan })}</small>
      </li>
    ),
  }));
  return { entries, error, isPartial: !!data?.next, isHidden: !mayRead };
}

function useRefunds({ entity, capability }: Balance) {
  const { zone } = useAccount();
  const query = { entity, limit: mostLines };
  const enabled = useMay("ledger:read", entity);
  const { data, error } = useAsk(["refunds", query], (account) => ledger(account, query), { ...searched, enabled });
  const refunds = (data?.items ?? []).filter((line) => isRefund(line) && line.usage[capability]);
  const entries = refunds.map((line): TimelineEntry => ({
    at: line.settled_at,
    row: (
      <li key={`refund ${line.seq}`}>
        <b>{line.reason || "Call refunded"}</b>
        <span>+{show(capability, -BigInt(line.usage[capability] ?? 0))}</span>
        <small>Refunded on {dayOf(line.settled_at, zone)}</small>
      </li>
    ),
  }));
  return { entries, error, isPartial: !!data?.next, isHidden: !enabled };
}

export function Timeline({ of: balance }: { of: Balance }) {
  const may = useMay("assignment:write", balance.entity);
  const nameOfPlan = usePolicyName();
  const closed = useClosedPeriods(balance.entity, mostPeriods);
  const planChanges = usePlanChanges(balance.entity);
  const refunds = useRefunds(balance);
  const periods = (closed.data?.items ?? []).map((period) => ({
    at: period.end,
    row: <PeriodRow key={period.id} period={period} plan={nameOfPlan(period.plan)} />,
  }));
  const further = [...periods, ...planChanges.entries, ...refunds.entries];
  return (
    <Card title="Timeline">
      <Failure error={closed.error ?? planChanges.error ?? refunds.error} />
      <CreditTimeline budget={balance} may={may} firstShown={10} further={further} />
      {planChanges.isHidden && <Note>Plan changes are not shown, because your role cannot read the audit trail.</Note>}
      {refunds.isHidden && <Note>Refunds are not shown, because your role cannot read the ledger.</Note>}
      {refunds.isPartial && <Note>Older refunds are only in the ledger.</Note>}
      {planChanges.isPartial && <Note>To see older plan changes, open the Audit page.</Note>}
    </Card>
  );
}
