// Prepaid credits: the grants of a budget, and its balance in words.
import { show, type Amount } from "./amount";
import { get, type Schemas } from "./client";
import { readPages } from "./lists";
import { useAsk } from "./queries";
import { date, hourMinute, periodOf } from "./time";
import { place } from "../place";

export type CreditGrant = Schemas["CreditGrant"];

/** What a balance, a refusal or a key's own budget says of its credit grants. */
export type Credits = Pick<Schemas["Balance"], "capability" | "credit_remaining" | "overdraft" | "overage" | "debt" | "next_expiry" | "next_renewal" | "low_balance" | "plan_paused">;

/** Whether a budget has had a credit grant. Its limit and usage are then sums since the first one, so its balance is shown instead. */
export const hasCredits = (b: { credit_remaining?: Amount }) => b.credit_remaining != null;

export const canTakeCredits = (b: Schemas["Balance"]) => periodOf(b.cadence) === "never" && b.limit != null && !b.policy && !b.allocated;

/** Whether an embedded view shows a budget that only the vendor changes: a prepaid one, or a plan's. */
export function isVendors(b: Schemas["Balance"]): boolean {
  const awaitsCredits = periodOf(b.cadence) === "never" && b.limit === 0;
  const isSold = hasCredits(b) || awaitsCredits || !!b.policy;
  return isSold && !!place.root;
}

/** What the grants add to a budget's limit: those that are spent, remain, or are kept for running calls. A limit of 0 does not show what debits took below it. */
export const credited = (b: Credits & { used: Amount; limit?: Amount | null; credit_kept?: Amount }) =>
  hasCredits(b) && Number(b.limit) !== 0 ? BigInt(b.used) + BigInt(b.credit_remaining ?? 0) - BigInt(b.overdraft ?? 0) + BigInt(b.credit_kept ?? 0) : 0n;

export function creditTone(b: Credits): "" | "warm" | "full" {
  const left = BigInt(b.credit_remaining ?? 0);
  return left === 0n ? "full" : left <= BigInt(b.low_balance ?? 0) ? "warm" : "";
}

/** "1,240 left", "20 overdrawn". */
export const balanceText = (b: Credits) => (Number(b.overdraft) > 0 ? `${show(b.capability, b.overdraft!)} overdrawn` : `${show(b.capability, b.credit_remaining ?? 0)} left`);

/** A day, with the time if that is near. */
export const dayOf = (at: string, zone: string) => (Math.abs(Date.parse(at) - Date.now()) < 2 * 86_400_000 ? `${date(at, zone)}, ${hourMinute(at, zone)}` : date(at, zone));

/** The id of a grant or a debit that is made in the console. It begins with its time. */
export const manualID = (at: number) => `manual_${at.toString(36)}${Math.random().toString(36).slice(2, 8)}`;

/** Whether Bursar has made up a grant's id, which then means nothing to people. */
export const isGeneratedID = (id: string) => /^(plan~|overage~|manual_)/.test(id);

/** What to call a grant of which only the id is known. */
export function grantName(id: string, zone: string): string {
  if (id.startsWith("plan~")) return "plan allowance";
  if (id.startsWith("overage~")) return "overage";
  const time = /^manual_([0-9a-z]{8})/.exec(id)?.[1];
  return time ? `granted on ${dayOf(new Date(parseInt(time, 36)).toISOString(), zone)}` : id;
}

/** The metric in which the account's entities have credit grants, if any have. */
export const usePrepaidMetric = (enabled = true) =>
  useAsk(["prepaid metric"], (account) => get("/v1/accounts/{account}/credit-statements", { account }, { limit: 20 }), { enabled, refetchInterval: false, placeholderData: undefined })
    .data?.items.find((s) => !s.subject && !s.deleted)?.capability;

/** The latest grants of a budget. */
export const useGrants = (assignment: string, limit: number) =>
  useAsk(["credit grants", assignment, limit], (account) => get("/v1/accounts/{account}/assignments/{id}/credit-grants", { account, id: assignment }, { limit }));

/** The debits of a budget, newest first. Only all of them tell how much of a grant was taken back. */
export const useDebits = (assignment: string) =>
  useAsk(["credit debits", assignment], (account) =>
    readPages((after) => get("/v1/accounts/{account}/assignments/{id}/credit-debits", { account, id: assignment }, { limit: 1000, after })),
  );
