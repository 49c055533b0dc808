// A provider's usage knows nothing of the caller's own metrics. If it replaced all that was reserved, an action with a
// fixed price would be free. client/testdata/fixed_price.json holds the three clients to the same results.
import { providerNames } from "./usage.js";
import type { RawUsage, Usage } from "./wire.js";

// Estimates in a reservation, which a provider's usage replaces even if it leaves them out.
const measured = new Set([
  ...providerNames,
  "requests", "tokens", "usd", "input_tokens", "cached_tokens", "cache_creation_tokens", "cache_creation_1h_tokens",
  "input_audio_tokens", "cached_audio_tokens", "cache_creation_audio_tokens", "input_image_tokens", "output_tokens",
  "reasoning_tokens", "output_audio_tokens", "output_image_tokens", "output_video_tokens", "input_images",
  "output_images", "input_seconds", "output_seconds", "input_audio_seconds", "input_video_seconds",
  "input_characters", "output_characters", "search_queries", "search_queries_low", "search_queries_high",
  "cache_creation_12h_tokens", "cached_image_tokens", "input_video_tokens", "file_searches", "containers",
  "code_executions", "web_fetches", "maps_queries", "output_pixels", "output_video_seconds",
]);

/** Returns the amounts of the caller's own metrics. */
export function own(usage: Usage, but: string[] = []): Usage {
  return Object.fromEntries(Object.entries(usage).filter(([name]) => !measured.has(name) && !but.includes(name)));
}

/** Returns the amounts that the caller has added to a provider's usage. */
export function statedIn(report: RawUsage, metrics: string[]): Usage {
  const isInteger = (name: string): boolean => Number.isInteger(report[name]) || typeof report[name] === "bigint";
  const amounts = Object.fromEntries(metrics.filter(isInteger).map((name) => [name, report[name]])) as Usage;
  const stated = own(amounts, ["seconds", "cost"]);
  if (isInteger("usd")) stated.usd = report.usd as Usage[string];
  return stated;
}

/** Anthropic's shortest usage has only names that are Bursar's too. */
export function mayBeAnthropics(usage: Usage): boolean {
  const names = Object.keys(usage);
  return names.length > 0 && names.every((name) => ["input_tokens", "output_tokens"].includes(name));
}

/** Returns further usage of a call, whose cost must not be added to the stated price. */
export function covered(usage: Usage, stated: Usage): Usage {
  return { ...Object.fromEntries(Object.keys(own(stated)).map((name) => [name, 0])), ...usage };
}
