// Alerts as people read them.
import type { Query } from "../address";
import { placesOfBudget, show, type Amount } from "./amount";
import type { Schemas } from "./client";
import { reasonOf } from "./insight";
import { shortDate } from "./time";
import { limitText, quantity } from "./words";

export type Alert = Schemas["Alert"];

export const events: Record<string, string> = {
  "budget.*": "All budget events", "budget.threshold_reached": "Threshold reached", "budget.exhausted": "Budget exhausted", "budget.soft_limit_exceeded": "Warn-only limit exceeded, or overage", "budget.pace": "Budget forecast to run out",
  "spend.spike": "Unusual spend", "summary.weekly": "Weekly summary", "request.*": "Budget requests", "key.*": "All key events", "member.*": "Members invited and locked", "statement.finalized": "Statement finalized", "provider.failing": "Provider failing", "backup.failed": "Backup failed",
  "reconciliation.*": "Cost report differs or fails", "trust.unsafe": "Unsafe trust", "price.*": "Prices missing or changed",
  "cache.failing": "Prompt cache failing",
  "model.retiring": "Model retiring",
  "certificate.expiring": "Certificate expiring",
  "node.lost": "Node lost",
  "node.silent": "Node not responding",
  "node.returned": "Node back",
  "token.expiring": "Access token expiring",
  "key.expiring": "API key expiring",
  "capacity.*": "All of Bursar’s capacity limits",
  "capacity.low": "A capacity limit is almost reached",
  "capacity.full": "A capacity limit is reached",
  "credit.*": "All credit events", "credit.low": "Low credit balance", "credit.expired": "Credits expired",
  "credit.period_closed": "Billing period closed",
  "credit.allocations_short": "Fewer credits than are set aside",
};

const others: Record<string, string> = {
  "request.created": "has a request for more", "request.approved": "had a request approved", "request.denied": "had a request denied", "key.created": "has a new key", "key.revoked": "had a key revoked", "key.exposed": "had a key exposed in a request to a model: rotate it", "member.invited": "has a new member",
  "key.owner_left": "has keys that stopped working after a Bursar upgrade, because their owners have left or lost their role in the key’s team",
  "key.expiring": "has a key that expires soon",
  "trust.unsafe": "has a JWT trust that stopped working after a Bursar upgrade, because it accepted tokens from outside your company: add a required claim that names your company",
  "price.missing": "has calls that are refused for lack of a price: set one on the Prices page", "price.changed": "had large price changes in the daily refresh: see the audit log",
  "member.locked": "has a member who is locked out", "statement.finalized": "has a final statement", "provider.failing": "has a failing provider", "backup.failed": "could not back up the cluster",
  "reconciliation.differs": "has a provider’s bill that differs from the ledger", "reconciliation.failed": "cannot read a provider’s cost report",
};

/** These record what went as intended. */
const routine = [
  "key.created",
  "key.revoked",
  "member.invited",
  "request.approved",
  "request.denied",
  "statement.finalized",
  "summary.weekly",
];

export const needsAttention = (a: Alert) => !routine.includes(a.event);

/** An event's name. */
export const nameOfEvent = (id: string) => (id === "channel.test" ? "A test" : events[id] ?? id);

/** An alert's usage in words, and its decimals, which the limit beside it needs too. */
function usageOf(a: Alert) {
  const capability = a.capability!;
  const places = placesOfBudget({ capability, used: a.used, limit: a.limit });
  return { capability, used: quantity(capability, a.used ?? 0, places), places };
}

/** What happened, in half a sentence after the entity's name. */
export function says(a: Alert, zone: string): string {
  const over = a.period_start && a.resets_at && new Date(a.resets_at) <= new Date(a.at) ? ` (${shortDate(a.period_start, zone)})` : ""; // told of a period that was over, as by late events
  const budget = a.capability ? `${limitText({ ...a, capability: a.capability, cadence: a.cadence ?? "never" })}${over}` : "";
  const credits = a.capability ? (a.details as { credit_remaining: Amount; grant?: string; expired?: Amount; allocated?: Amount; overage?: Amount } | undefined) : undefined;
  if (a.event === "credit.period_closed") {
    const p = a.details as Schemas["PlanPeriod"];
    const overage = p.overage > 0 ? `, with an overage of ${quantity(p.capability, p.overage)}` : "";
    return `used ${quantity(p.capability, p.used)} in the period that closed on ${shortDate(p.end, zone)}${overage}`;
  }
  const overageLimit = Number((a.details as { overage_limit?: Amount } | undefined)?.overage_limit ?? 0);
  const isEarlyRefusal = a.event === "budget.exhausted" && Number(a.used) < Number(a.limit) + overageLimit;
  if (a.unallocated) {
    const { capability, used, places } = usageOf(a);
    const limit = quantity(capability, a.limit ?? 0, places);
    return `refuses calls for which nothing is set aside: they have used ${used} of ${limit}`;
  }
  if (credits) {
    const left = `${quantity(a.capability!, credits.credit_remaining)} left`;
    if (a.event === "budget.threshold_reached") return `has used ${a.threshold}% of ${quantity(a.capability!, a.limit ?? 0)}: ${left}`;
    if (isEarlyRefusal) return `had a call refused with ${left}`;
    const outlook = overageLimit > 0 ? "for overage from" : "to run out of credits on";
    if (a.event === "budget.pace") return `is on pace ${outlook} ${shortDate(a.exhausted_at!, zone)}: ${left}`;
    if (a.event === "budget.soft_limit_exceeded" && credits.overage)
      return `is in overage, which will be invoiced: ${quantity(a.capability!, credits.overage)} so far`;
    if (a.event === "credit.allocations_short")
      return `has less than the ${quantity(a.capability!, credits.allocated ?? 0)} that are set aside: ${left}`;
    if (a.event === "credit.expired") return `had ${quantity(a.capability!, credits.expired ?? 0)} of a grant expire: ${left}`;
    return `is ${a.event === "credit.low" ? "low on" : "out of"} credits: ${left}`;
  }
  if (isEarlyRefusal) {
    const { capability, used, places } = usageOf(a);
    const limit = limitText({ ...a, capability, cadence: a.cadence ?? "never", places });
    return `had a call refused with ${used} of ${limit}${over} used`;
  }
  switch (a.event) {
    case "budget.threshold_reached": return `has used ${a.threshold}% of ${budget}`;
    case "budget.exhausted": return `has used up ${budget}`;
    case "budget.soft_limit_exceeded": return `is over its warn-only limit of ${budget}`;
    case "budget.pace": return `runs out of ${budget}${a.exhausted_at ? ` on ${shortDate(a.exhausted_at, zone)}` : ""} at this pace`;
  }
  const standIn = a.event === "price.missing" && (a.details as { stand_in?: string } | undefined)?.stand_in;
  if (standIn) return `calls ${a.target}, which has no price yet and is charged as ${standIn}`;
  const week = a.event === "summary.weekly" && (a.details as { from: string; spent: Amount; before: Amount });
  if (week) return `spent ${show("usd", week.spent)} in the week from ${shortDate(`${week.from}T12:00Z`, "UTC")}, against ${show("usd", week.before)} the week before`;
  if (a.event === "cache.failing") {
    const { model, provider, excess } = a.details as { model: string; provider?: string; excess: Amount };
    return `keeps missing the prompt cache of ${model}${provider ? ` at ${provider}` : ""}: ${show("usd", excess)} extra in its latest calls`;
  }
  if (a.event === "model.retiring") return `uses ${a.target}, which is retired on ${retirementDay(a)}: ${retirementUsers(a)}`;
  if (a.event.endsWith(".expiring")) {
    const { name, node, expires_at } = a.details as { name: string; node?: string; expires_at: string };
    const what = node ? `the ${name} certificate of ${node}` : `the access token ${name}`;
    return `needs to renew ${what}, which is valid until ${shortDate(expires_at, zone)}`;
  }
  if (a.event.startsWith("capacity.")) {
    const { summary, fix } = a.details as { summary: string; fix: string };
    const state = a.event === "capacity.low" ? "is near a limit" : "has reached a limit";
    return `${state}: ${summary}. To make room, ${fix.replaceAll("`", "")}`;
  }
  if (a.event === "node.lost") {
    const { node, from, to } = a.details as Schemas["LostNode"];
    return `has lost ${node}: the ledger may lack its calls from ${from} to ${to}`;
  }
  if (a.event === "node.silent") {
    const { node } = a.details as { node: string };
    return `gets no response from ${node}, and has released that node’s share of each budget`;
  }
  if (a.event === "node.returned") {
    const { node } = a.details as { node: string };
    return `has ${node} back`;
  }
  const spike = spikeOf(a);
  const why = spike?.driver ? `: ${reasonOf(spike.driver).toLowerCase()}` : "";
  const average = a.target === a.entity ? "for an average customer" : "for an average member or key";
  const spend = (amount: Amount) => (spike?.capability ? quantity(spike.capability, amount) : show("usd", amount));
  if (spike) return `has spent ${spend(spike.spent)} today, against ${spend(spike.usual)} ${spike.new ? average : "on a usual day"}${spike.model ? `, with the most spent on ${spike.model}` : ""}${why}`;
  return `${others[a.event] ?? a.event}${a.target_name ? `: ${a.target_name}` : ""}`;
}

export const spikeOf = (a: Alert) => (a.event === "spend.spike" ? (a.details as { who: string; model?: string; driver?: string; spent: Amount; usual: Amount; new?: boolean; capability?: string }) : undefined);

export const retirementOf = (a: Alert) => a.details as { retires_on: string; keys: { id: string; name?: string }[] };

export const retirementDay = (a: Alert) => shortDate(`${retirementOf(a).retires_on}T12:00Z`, "UTC");

/** The keys that still use a retiring model, as part of a sentence. */
export function retirementUsers(a: Alert): string {
  const shown = 5;
  const names = retirementOf(a).keys.map((key) => key.name || key.id);
  if (!names.length) return "switch to another model";
  const more = names.length > shown ? ` and ${names.length - shown} more` : "";
  return `still used by ${names.slice(0, shown).join(", ")}${more}`;
}

const failures = ["budget.exhausted", "provider.failing", "backup.failed", "capacity.full", "node.lost", "node.silent"];

export function toneOf({ event }: Alert) {
  if (failures.includes(event) || event.startsWith("reconciliation.")) return "full";
  if (event === "credit.period_closed") return "";
  return /^(budget|cache|certificate|credit|model|spend|token)\./.test(event) ? "warm" : "";
}

/** Where the calls behind a spike are. */
export const placeOfSpike = (a: Alert): { page: string; q: Query } =>
  a.target?.startsWith("mem_") ? { page: "members", q: { person: a.target } } : { page: "explore", q: { entity: a.target, range: "week" } };
