// What has happened to a prepaid balance, newest first, and the ways to undo a grant.
import { Button, Stack } from "@mantine/core";
import { useState, type ReactNode } from "react";
import { parseAmount, show, typed } from "../api/amount";
import { dayOf, grantName, isGeneratedID, manualID, useDebits, useGrants, type CreditGrant } from "../api/credits";
import { put } from "../api/edit";
import { priceText, useCurrency } from "../api/plans";
import { useAccount, type Balance } from "../api/queries";
import { date, periodOf } from "../api/time";
import { quantity } from "../api/words";
import { place } from "../place";
import { Actions } from "./Actions";
import { Amount } from "./Amount";
import { Confirm } from "./Confirm";
import { Field } from "./controls";
import { flags, lastArgument, quote } from "./Same";
import { Failure, Note, Result } from "./Say";
import "./credits.css";

/** What has become of a grant, in a few words. */
function fate(g: CreditGrant, capability: string, zone: string): string {
  if (g.status === "voided") return `${show(capability, g.voided ?? 0)} voided`;
  const end = g.ends_at ?? g.expires_at;
  if (g.status === "expired")
    return `${show(capability, g.expired ?? 0)} expired${end ? ` on ${dayOf(end, zone)}` : ""}`;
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

function titleOf(g: CreditGrant): string {
  if (g.reason) return g.reason;
  if (g.id?.startsWith("overage~")) return "Overage";
  return g.of_plan ? "Plan allowance" : "Credits granted";
}

const packName = (g: CreditGrant, capability: string, zone: string) =>
  `the ${quantity(capability, g.amount)} granted on ${date(g.created_at ?? "", zone)}`;

/** Overage that was waived, or that the plan gives for free. */
const isUncharged = (g: CreditGrant): boolean => !!g.overage_until && g.price !== undefined && Number(g.price) === 0;

const statuses = { active: "Active", depleted: "Used up", expired: "Expired", voided: "Voided" };

type RowProps = {
  grant: CreditGrant;
  capability: string;
  /** The sum of the debits that name the grant. Unlike the grant's own figure, it includes spent credits. */
  takenBack?: bigint;
  /** The vendor reads it, who knows its price and may have named the grant after a payment. */
  isForVendor?: boolean;
  currency?: string;
  children?: ReactNode;
};

export function GrantRow({ grant: g, capability, takenBack = 0n, isForVendor, currency, children }: RowProps) {
  const { zone } = useAccount();
  const debited = takenBack > BigInt(g.debited ?? 0) ? takenBack : BigInt(g.debited ?? 0);
  const showsPrice = isForVendor && !g.of_plan && Number(g.price) > 0;
  const facts = [
    `${show(capability, g.amount)} ${originOf(g, zone)}`,
    showsPrice && `sold for ${priceText(Number(g.price), currency)}`,
    isForVendor && isUncharged(g) && "not charged",
    debited > 0n && `${show(capability, debited)} taken back`,
    fate(g, capability, zone),
    isForVendor && !isGeneratedID(g.id!) && g.id,
  ];
  return (
    <li>
      <b>{titleOf(g)}</b>
      <span>
        {g.status === "active" ? (
          <>
            <Amount capability={capability} value={g.remaining} /> left
          </>
        ) : (
          statuses[g.status ?? "active"]
        )}
      </span>
      <small>{facts.filter(Boolean).join(" · ")}</small>
      {children}
    </li>
  );
}

/** `row` is an item of the list, with a key. */
export type TimelineEntry = { at?: string; row: ReactNode };

const mostShown = 1000;

type Props = {
  budget: Balance;
  /** Grants can be taken back, ended and voided. */
  may: boolean;
  firstShown?: number;
  /** What has happened besides grants and debits. */
  further?: TimelineEntry[];
};

export function CreditTimeline({ budget: b, may, firstShown = 5, further = [] }: Props) {
  const { zone } = useAccount();
  const [limit, setLimit] = useState(firstShown);
  const grants = useGrants(b.assignment, limit);
  const debits = useDebits(b.assignment);
  const currency = useCurrency();
  const takenBackOf = (g: CreditGrant) =>
    (debits.data?.items ?? []).filter((d) => d.grant === g.id).reduce((sum, d) => sum + BigInt(d.amount), 0n);
  function sourceOf(id?: string): string {
    if (!id) return "";
    const grant = grants.data?.items.find((g) => g.id === id);
    if (grant?.of_plan) return " from the plan allowance";
    if (grant) return ` from ${grant.reason ? `“${grant.reason}”` : packName(grant, b.capability, zone)}`;
    return place.root ? "" : ` from an older grant (${grantName(id, zone)})`;
  }
  const ofGrants = (grants.data?.items ?? []).map((g) => ({
    at: g.created_at,
    row: (
      <GrantRow
        key={`grant ${g.id}`}
        grant={g}
        capability={b.capability}
        takenBack={takenBackOf(g)}
        isForVendor={!place.root}
        currency={currency}
      >
        {may && g.overage_until && <OverageActions budget={b} grant={g} until={g.overage_until} />}
        {may && !g.of_plan && !g.overage_until && debits.data && (
          <GrantActions budget={b} grant={g} takenBack={takenBackOf(g)} />
        )}
      </GrantRow>
    ),
  }));
  const ofDebits = (debits.data?.items ?? []).map((d) => ({
    at: d.created_at,
    row: (
      <li key={`debit ${d.id}`}>
        <b>{d.reason || "Credits taken back"}</b>
        <span>−{show(b.capability, d.amount)}</span>
        <small>
          Taken back on {dayOf(d.created_at ?? "", zone)}
          {sourceOf(d.grant)}
        </small>
      </li>
    ),
  }));
  const timeOf = (entry: TimelineEntry) => Date.parse(entry.at ?? "") || 0;
  const entries = [...ofDebits, ...ofGrants, ...further].sort((x, y) => timeOf(y) - timeOf(x));
  const hasOlder = entries.length > limit || !!grants.data?.next;
  return (
    <>
      <Failure error={grants.error ?? debits.error} />
      <ul className="credit-grants" aria-label="History of credits">
        {entries.slice(0, limit).map((entry) => entry.row)}
      </ul>
      {hasOlder && limit < mostShown && (
        <Button variant="subtle" size="compact-xs" onClick={() => setLimit(Math.min(mostShown, limit * 10))}>
          Show older
        </Button>
      )}
      {hasOlder && limit === mostShown && <Note size="xs">The latest {mostShown.toLocaleString("en")} are shown.</Note>}
    </>
  );
}

/** What remains or was spent of a grant, but no more than earlier debits have left of it. */
function mostToTakeBack(g: CreditGrant, takenBack: bigint): bigint {
  const held = BigInt(g.remaining ?? 0) + BigInt(g.used ?? 0);
  const left = BigInt(g.granted ?? g.amount) - takenBack;
  return left < held ? left : held;
}

type GrantProps = { budget: Balance; grant: CreditGrant };

/** Overage is always spent, so a debit would take from the present period. Waiving it changes only its price. */
function OverageActions({ budget: b, grant: g, until }: GrantProps & { until: string }) {
  const { id: account, zone } = useAccount();
  const currency = useCurrency();
  const [isWaiving, setWaiving] = useState(false);
  const at = new Date(Date.parse(until) - 1).toISOString();
  const name = `the overage of the period that ended on ${date(until, zone)}`;
  const same = {
    cli: `entity paid ${quote(account)} ${quote(b.entity)}${flags({ "overage-total": "0", at })}`,
    call: put(["accounts", account, "entities", b.entity, "plan", "total"], { at, overage_total: 0 }),
  };
  return (
    <>
      <Actions of={name} items={[{ may: !isUncharged(g), label: "Waive overage", run: () => setWaiving(true) }]} />
      {isWaiving && (
        <Confirm calm title={`Waive ${name}?`} action="Waive" close={() => setWaiving(false)} same={same}>
          The {quantity(b.capability, g.amount)} will count as not charged
          {g.price !== undefined && `, instead of sold for ${priceText(Number(g.price), currency)}`}. The customer’s
          balance does not change. If you have already invoiced the overage, also credit it in your billing system.
        </Confirm>
      )}
    </>
  );
}

function GrantActions({ budget: b, grant: g, takenBack }: GrantProps & { takenBack: bigint }) {
  const { id: account, zone } = useAccount();
  const [doing, setDoing] = useState<"debit" | "end" | "void">();
  const close = () => setDoing(undefined);
  const name = packName(g, b.capability, zone);
  const most = mostToTakeBack(g, takenBack);
  const remaining = <b>{quantity(b.capability, g.remaining ?? 0)}</b>;
  const path = `/v1/accounts/${account}/assignments/${b.assignment}/credit-grants/${encodeURIComponent(g.id!)}`;
  const names = `${quote(account)} ${quote(b.assignment)} ${lastArgument(g.id!)}`;
  const isActive = g.status === "active";
  const isSpent = g.status === "depleted" && Number(g.used) > 0;
  return (
    <>
      <Actions
        of={g.reason || name}
        items={[
          { may: (isActive || isSpent) && most > 0n, label: "Take back credits", run: () => setDoing("debit") },
          { may: g.renews_at, label: "End renewals", run: () => setDoing("end") },
          { may: isActive || g.renews_at, label: "Void", run: () => setDoing("void"), danger: true },
        ]}
      />
      {doing === "debit" && <TakeBack budget={b} grant={g} name={name} most={most} close={close} />}
      {doing === "end" && (
        <Confirm
          title={`End the renewals of ${name}?`}
          action="End renewals"
          close={close}
          same={{ cli: `credit end ${names}`, call: { method: "POST", path: `${path}/end` } }}
        >
          The remaining {remaining} can be spent until {dayOf(g.renews_at ?? "", zone)}. Ending the renewals cannot be
          undone.
        </Confirm>
      )}
      {doing === "void" && (
        <Confirm
          title={`Void ${name}?`}
          action="Void"
          close={close}
          same={{ cli: `credit void ${names}`, call: { method: "DELETE", path } }}
        >
          This takes away the {remaining} that remain{g.renews_at && ", and ends the renewals"}. What was spent stays
          spent. It cannot be undone.
        </Confirm>
      )}
    </>
  );
}

function TakeBack({
  budget: b,
  grant: g,
  name,
  most,
  close,
}: GrantProps & { name: string; most: bigint; close: () => void }) {
  const { id: account } = useAccount();
  const [id] = useState(() => manualID(Date.now())); // a second try cannot take twice
  const [text, setText] = useState("");
  const [reason, setReason] = useState("");
  const remaining = BigInt(g.remaining ?? 0);
  const amount = parseAmount(b.capability, text) ?? 0n;
  const isValid = amount > 0n && amount <= most;
  const body = { amount, grant: g.id, reason: reason || undefined };
  const same = {
    cli: `credit debit ${quote(account)} ${quote(b.assignment)} ${typed(b.capability, amount)}${flags({ id, grant: g.id, reason })}`,
    call: put(["accounts", account, "assignments", b.assignment, "credit-debits", id], body),
  };
  const outcome =
    amount <= remaining
      ? `${quantity(b.capability, remaining - amount)} of this grant will remain.`
      : `This amount includes ${quantity(b.capability, amount - remaining)} already spent, so that part is taken from the budget’s other grants. If those grants are not enough, the balance goes below zero.`;
  return (
    <Confirm title={`Take back from ${name}`} action="Take back" disabled={!isValid} close={close} same={same}>
      <Stack gap="sm">
        <Field
          label="Amount"
          data-autofocus
          unit={b.capability}
          value={text}
          onChange={setText}
          error={text && !isValid && `Enter an amount above 0, up to ${show(b.capability, most)}.`}
        />
        <Field label="Reason" description="The customer sees it" maxLength={1000} value={reason} onChange={setReason} />
        {isValid && <Result>{outcome}</Result>}
      </Stack>
    </Confirm>
  );
}
