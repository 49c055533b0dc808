// What cache misses cost, and why spend changed.
import type { Amount } from "./amount";
import { get, type Schemas } from "./client";
import { live, useAsk } from "./queries";
import type { Span } from "./time";
import { percentOf } from "./words";

export type CacheGroup = Schemas["CacheGroup"];
export type CacheMiss = Schemas["CacheMiss"];

export type CacheQuery = {
  group_by?: string;
  entity?: string;
  member?: string;
  model?: string;
  subject?: string;
  provider?: string;
  cause?: "idle" | "switched" | "other";
  limit?: number;
  calls?: number;
};

export function useCacheUsage(span: Span, asked: CacheQuery) {
  const query = { ...asked, from: span.from.toISOString(), to: span.to?.toISOString() };
  return useAsk(["cache", query], (account) => get("/v1/accounts/{account}/usage/cache", { account }, query), {
    refetchInterval: (q) => (q.state.data?.pending_lines ? live : 30_000),
    placeholderData: undefined,
  });
}

export const causes: Record<string, string> = {
  idle: "Expired during a pause",
  switched: "Another model or provider",
  other: "Prompt changed, or cache lost",
};

export function percent(part: Amount, whole: Amount): string {
  const share = Number(part) / (Number(whole) || 1);
  return percentOf(share < 0.01 ? Math.max(0, share) : Math.round(share * 100) / 100);
}

/** Undefined unless Claude's other cache lifetime would be cheaper. */
export function cheaperLifetime(g: CacheGroup): { text: string; setting: string } | undefined {
  if (!g.cheaper_lifetime) return undefined;
  const less = (cost: Amount) => percent(Number(g.judged_usd) - Number(cost), g.judged_usd);
  return g.cheaper_lifetime === "1h"
    ? { text: `${less(g.usd_with_1h)} less with a 1-hour cache`, setting: "ENABLE_PROMPT_CACHING_1H=1" }
    : { text: `${less(g.usd_with_5m)} less with a 5-minute cache`, setting: "FORCE_PROMPT_CACHING_5M=1" };
}

const reasons: Record<string, [rise: string, fall: string]> = {
  calls: ["More calls", "Fewer calls"],
  models: ["Mix of models", "Mix of models"],
  context: ["Longer prompts", "Shorter prompts"],
  output: ["Longer responses", "Shorter responses"],
  cache: ["Worse caching", "Better caching"],
  prices: ["Higher prices", "Lower prices"],
  booked: ["Booked bills", "Booked bills"],
};

export const reasonOf = (driver: string, falls = false) => reasons[driver]?.[falls ? 1 : 0] ?? "Other";
