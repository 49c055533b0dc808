// Customers' plans and billing periods, as people read them.
import { place } from "../place";
import { get, type Schemas } from "./client";
import { usePolicies } from "./policies";
import { useAccount, useAsk, type Kin } from "./queries";
import { date, periodOf, shortDate } from "./time";
import { count, quantity } from "./words";

export type Plan = Schemas["EntityPlan"];
export type PlanAllowance = Schemas["PlanAllowance"];

/** An entity's plan. One of a metric that an embedded view hides has no status. */
export const usePlan = (id: string, enabled = true) =>
  useAsk(["plan", id], (account) => get("/v1/accounts/{account}/entities/{id}/plan", { account, id }), {
    enabled,
    placeholderData: undefined,
  });

export const hasPlan = (p?: Plan) => !!p?.status && p.status !== "none";

/** The latest closed periods of a customer. */
export const useClosedPeriods = (id: string, limit: number, enabled = true) =>
  useAsk(
    ["plan", id, "periods", limit],
    (account) => get("/v1/accounts/{account}/entities/{id}/plan/periods", { account, id }, { limit }),
    { enabled },
  );

/** The policies that have an allowance. */
export const useOfferedPlans = (enabled: boolean) => usePolicies(enabled).data?.items.filter((p) => p.allowance) ?? [];

/** The currency of the account's prices. An embedded view has it from its plan. */
export function useCurrency(): string | undefined {
  const { currency } = useAccount();
  return place.root ? undefined : currency;
}

/** A sum in the invoice currency, rounded. What rounds to zero has no sign. */
export const moneyText = (value: number, currency: string) =>
  value.toLocaleString("en", { style: "currency", currency, signDisplay: "negative" }).replace("-", "−");

/** A price with all its decimals: "$25.00", "€0.0125". */
export const priceText = (value: number, currency?: string) =>
  value.toLocaleString("en", { style: currency ? "currency" : "decimal", currency, maximumFractionDigits: 6 });

/** "1,000 credits/month for each seat, up to 400 credits roll over". */
export function allowanceText(a: PlanAllowance): string {
  const rollOver = a.roll_over ? `, up to ${quantity(a.capability, a.roll_over)} roll over` : "";
  return `${quantity(a.capability, a.amount)}/${periodOf(a.cadence)} for each seat${rollOver}`;
}

/** "Pro, 5 seats". */
export const withSeats = (name: string, seats = 1) => (seats > 1 ? `${name}, ${count(seats, "seat")}` : name);

/** "5 Jan – 5 Feb 2027". */
export function periodText(p: { start: string; end: string }, zone: string): string {
  const isLong = Date.parse(p.end) - Date.parse(p.start) > 300 * 86_400_000;
  return `${(isLong ? date : shortDate)(p.start, zone)} – ${date(p.end, zone)}`;
}

/** What the running period will invoice beyond the plan's price. */
export function invoiceText({ period, currency }: Plan, zone: string): string {
  const { capability, overage, overage_charge: charge, end } = period!;
  const price = charge === undefined ? "" : ` (${moneyText(Number(charge), currency ?? "USD")})`;
  return `Overage so far: ${quantity(capability, overage)}${price}, to be invoiced when the period ends on ${date(end, zone)}.`;
}

/** What an entity has used in its billing period if that was asked for, or else in this month. */
export const usageOf = (k: Kin) => (k.period ? (k.usage ?? {}) : k.this_month);

/** The error of a price as it is typed. An empty one is unknown. */
export const priceError = (text: string) =>
  /^(\d{1,9}(\.\d{1,6})?)?$/.test(text) ? undefined : "Enter a number without a currency, such as 24.99.";

export const priceOf = (text: string) => (text === "" ? undefined : Number(text));
