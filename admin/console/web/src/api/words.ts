// The console's words for counts and budgets.
import { show, type Amount } from "./amount";
import { periodOf, periodParts } from "./time";

/** "1 model", "7,000 models". */
export const count = (n: number, noun: string, plural = `${noun}s`) => `${n.toLocaleString("en")} ${n === 1 ? noun : plural}`;

export const noun = (capability: string) => (capability === "usd" ? "spend" : capability.replaceAll("_", " "));

type Cadence = Parameters<typeof periodOf>[0];

export const periods = { minute: "Per-minute", hour: "Hourly", day: "Daily", week: "Weekly", month: "Monthly", quarter: "Quarterly", year: "Yearly", never: "Total" };

const onModels = (models?: string[] | null) => (models?.length ? ` on ${models.join(", ")}` : "");

/** "Monthly spend", "Daily tokens on claude-opus-*". */
export function budgetName(b: { capability: string; cadence?: Cadence; every?: string; models?: string[] | null; credit_remaining?: Amount }): string {
  if (b.credit_remaining != null) return `Prepaid ${b.capability === "usd" ? "balance" : noun(b.capability)}${onModels(b.models)}`;
  const { every, count: several } = periodParts(periodOf(b.cadence ?? b.every ?? ""));
  const period = several ? `${several}-${every}` : (periods[every as keyof typeof periods] as string | undefined);
  return `${period ?? "Shared"} ${noun(b.capability)}${onModels(b.models)}`;
}

/** "$7.00", "5,000 tokens". */
export function quantity(capability: string, amount: Amount, places?: number): string {
  const unit = capability === "usd" ? "" : ` ${noun(capability)}`;
  return `${show(capability, amount, places)}${unit}`;
}

/** `places` is the decimals of dollars, for a limit that stands beside a usage with more than two. */
type Limit = { capability: string; limit?: Amount | null; cadence: Cadence; models?: string[] | null; places?: number };

/** "$7.00/day", "5,000 tokens in total on gpt-*". */
export function limitText(b: Limit): string {
  const period = periodOf(b.cadence);
  const amount = b.limit == null ? `Unlimited ${noun(b.capability)}` : quantity(b.capability, b.limit, b.places);
  return `${amount}${period === "never" ? " in total" : `/${period}`}${onModels(b.models)}`;
}

export const dollarLimit = (limit: Amount | null | undefined, cadence: Cadence) => limitText({ capability: "usd", limit, cadence });

/** "a day", for a budget. */
export function perPeriod(cadence: Cadence): string {
  const period = periodOf(cadence);
  return { never: "in total", hour: "an hour" }[period] ?? `${/^\d/.test(period) ? "per" : "a"} ${period}`;
}

/** A share from 0 to 1 and beyond. Nothing above zero is "0%", and nothing below the whole is "100%". */
export const percentOf = (share: number) => (share > 0 && share < 0.01 ? "<1%" : `${Math.floor(share * 100 + 1e-9)}%`);

/** The setup makes this project for those who have no team. It does not make an account one that has projects. */
export const isFirstProject = (e: { id: string; type?: string }) => e.id === "general" && e.type === "project";

/** What kind of place an entity is. */
export const kindOf = (e: { id: string; type?: string }) => (isFirstProject(e) ? "" : e.type);

/** "Research team" as an id: "research-team". A name without Latin letters or digits gets an id from its checksum. */
export function slug(name: string): string {
  const text = name.trim().toLowerCase().normalize("NFKD");
  const words = text.replace(/\p{M}/gu, "").match(/[a-z0-9]+/g);
  if (words || !text) return words?.join("-") ?? "";
  const checksum = [...text].reduce((sum, letter) => (Math.imul(sum, 16_777_619) ^ letter.codePointAt(0)!) >>> 0, 0);
  return `id-${checksum.toString(36)}`;
}

/** The ID for a name: the name itself if it looks like one. */
export const idOfName = (name: string) => (/^[a-z0-9][\w.-]*$/.test(name) ? name : slug(name));
