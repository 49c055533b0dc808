// The usage objects of the OpenAI, Anthropic and Google SDKs, read as the gateway reads them.
// client/testdata/provider_usage.json holds this file, the Python client and the gateway to the same results.
import type { EventDetails, Part, ProviderUsage, Usage } from "./wire.js";

const limits = { uncertain: 16, numbers: 64, name: 64, parts: 31 }; // the API's

/** By path, such as input_tokens_details.cached_tokens. */
export type Fields = Record<string, unknown>;

// Names that only providers use. Without one, an object of integers is in Bursar's own names.
export const providerNames = [
  "prompt_tokens", "completion_tokens", "total_tokens", "cache_read_input_tokens", "cache_creation_input_tokens",
  "prompt_token_count", "total_token_count", "promptTokenCount", "totalTokenCount",
];

// Paths are normalized first: prompt is input, completion and candidates are output, and token_count is tokens.
const capabilities = new Map(
  Object.entries({
    input_tokens: "input_tokens",
    output_tokens: "output_tokens",
    total_tokens: "total",
    "input_tokens_details.cached_tokens": "cached_tokens",
    "input_tokens_details.cache_write_tokens": "cache_creation_tokens",
    "input_tokens_details.cache_write_tokens_details.ttl_12h_tokens": "cache_creation_12h_tokens",
    "input_tokens_details.audio_tokens": "input_audio_tokens",
    "input_tokens_details.image_tokens": "input_image_tokens",
    "input_tokens_details.video_tokens": "input_video_tokens",
    "input_tokens_details.cached_tokens_details.audio_tokens": "cached_audio_tokens",
    "input_tokens_details.cached_tokens_details.image_tokens": "cached_image_tokens",
    "output_tokens_details.reasoning_tokens": "reasoning_tokens",
    "output_tokens_details.audio_tokens": "output_audio_tokens",
    "output_tokens_details.image_tokens": "output_image_tokens",
    seconds: "input_seconds",
    // Anthropic
    cache_read_input_tokens: "cached_tokens",
    cache_creation_input_tokens: "cache_creation_tokens",
    "cache_creation.ephemeral_1h_input_tokens": "cache_creation_1h_tokens",
    "output_tokens_details.thinking_tokens": "reasoning_tokens",
    "server_tool_use.web_search_requests": "search_queries",
    "server_tool_use.code_execution_requests": "code_executions",
    // Google
    cached_content_tokens: "cached_tokens",
    thoughts_tokens: "reasoning_tokens",
    tool_use_input_tokens: "tool_input",
    "cache_tokens_details.audio_tokens": "cached_audio_tokens",
    "cache_tokens_details.image_tokens": "cached_image_tokens",
    "cache_tokens_details.video_tokens": "cached_video",
    // Added by the caller
    requests: "requests",
    usd: "usd",
  }),
);

// Part of a total at the total's price, or free.
const included =
  /(text|document|modality_unspecified|_prediction|ephemeral_5m_input|ttl_30m)_tokens$|^tool_use_input_tokens_details\.|^fallback_credit|\.(web_fetch|tool_search)_requests$/;

const tiers = /^(?:on_demand_)?(priority|flex|batch)$/;

const isObject = (value: unknown): value is Fields => typeof value === "object" && value !== null;
const isAmount = (value: unknown) => ["number", "bigint", "undefined"].includes(typeof value);

/**
 * Returns the fields of a provider's usage, or nothing if usage is in Bursar's names. `reserved` has the capabilities
 * of the check, which an operator may have given a provider's name. `earlier` has the fields of the reports before this
 * one, some of which the later events of a stream leave out. `stated` has the amounts that the caller has added to those.
 */
export function fieldsOf(usage: Usage | ProviderUsage, reserved: Usage, earlier: Fields, stated: Usage): Fields | undefined {
  const hasProviderName = (object: object) => providerNames.some((name) => name in object);
  const names = Object.keys(usage).filter((name) => !(name in stated));
  const continues = names.length > 0 && names.every((name) => name in earlier);
  if (Object.values(usage).every(isAmount) && !continues && (!hasProviderName(usage) || hasProviderName(reserved))) return undefined;
  const fields = flatten(usage);
  if (!Object.keys(fields).some((path) => capabilities.has(normalize(path)))) {
    throw new TypeError("usage has no amounts: pass a response's usage or usageMetadata, not the response");
  }
  return { ...earlier, ...fields };
}

function flatten(usage: object, prefix = "", fields: Fields = {}): Fields {
  for (const [name, value] of Object.entries(usage as Fields)) {
    if (isObject(value) && typeof value.modality === "string") {
      fields[`${prefix}${value.modality.toLowerCase()}_tokens`] = value.tokenCount ?? value.token_count ?? 0;
    } else if (isObject(value) && name !== "iterations") {
      flatten(value, `${prefix}${name}.`, fields);
    } else if (value !== null && value !== undefined) {
      fields[prefix + name] = value;
    }
  }
  return fields;
}

const normalize = (path: string) =>
  path
    .replace(/[A-Z]/g, (capital) => `_${capital.toLowerCase()}`)
    .replaceAll("prompt_", "input_")
    .replace(/^(completion|candidates|response)_/, "output_")
    .replaceAll("token_count", "tokens")
    .replaceAll("token_details", "tokens_details");

const nameOf = (path: string) => path.replace(/[^A-Za-z0-9.-]/g, "_").slice(0, limits.name);

function numbersOf(fields: Fields): [string, number][] {
  const set = Object.entries(fields).filter(([, value]) => value && isAmount(value));
  return set.map(([path, value]) => [path, Number(value)]);
}

/** Returns the amounts by capability, and what else decides their price. */
export function read(fields: Fields): { usage: Usage; details: EventDetails } {
  const uncertain: string[] = [];
  const usage = { requests: 1, ...amounts(fields, uncertain) };
  const details: EventDetails = {};
  for (const [path, value] of Object.entries(fields)) {
    if (typeof value !== "string") continue;
    const tier = ["service_tier", "traffic_type"].includes(normalize(path)) && tiers.exec(value.toLowerCase());
    if (tier) details.service_tier = tier[1];
    if (path === "speed" && value !== "standard") details.speed = value;
    if (path === "inference_geo" && !["global", "not_available", ""].includes(value)) details.region = value;
  }
  const parts = partsOf(Array.isArray(fields.iterations) ? (fields.iterations as object[]) : [], details, uncertain);
  if (parts.length > 0) details.parts = parts;
  if (uncertain.length > 0) {
    details.uncertain = [...new Set(uncertain.map(nameOf))].slice(0, limits.uncertain);
    details.provider_usage = Object.fromEntries(numbersOf(fields).slice(0, limits.numbers).map(([path, n]) => [nameOf(path), n]));
  }
  return { usage, details };
}

/** In Bursar, input_tokens and output_tokens include their parts, such as cached and reasoning tokens. */
function amounts(fields: Fields, uncertain: string[]): Record<string, number> {
  const found: Record<string, number> = {};
  const paths = new Set<string>();
  for (const [path, value] of numbersOf(fields)) {
    const normal = normalize(path);
    const capability = capabilities.get(normal);
    paths.add(normal);
    if (capability && value > 0) {
      found[capability] = Math.max(found[capability] ?? 0, Math.round(normal === "seconds" ? value * 1000 : value));
    } else if (!included.test(normal)) {
      uncertain.push(`usage.${path}`);
    }
  }
  const { total = 0, tool_input = 0, cached_video = 0, ...n } = found;
  const of = (capability: string) => n[capability] ?? 0;
  n.input_tokens = of("input_tokens") + tool_input;
  n.input_video_tokens = of("input_video_tokens") - cached_video; // which costs what cached text does
  n.output_tokens = of("output_tokens") + (paths.has("thoughts_tokens") ? of("reasoning_tokens") : 0);
  const anthropic = (paths.has("cache_read_input_tokens") || paths.has("cache_creation_input_tokens")) && !("prompt_tokens" in fields);
  if (anthropic) n.input_tokens += of("cached_tokens") + of("cache_creation_tokens");
  const missing = total - n.input_tokens - n.output_tokens;
  if (missing > 0 && n.input_tokens === 0) {
    n.input_tokens = missing;
  } else if (missing > 0) {
    if (missing !== of("reasoning_tokens")) uncertain.push("usage.total_tokens");
    n.output_tokens += missing;
  }
  return Object.fromEntries(Object.entries(n).filter(([, amount]) => amount > 0));
}

/** Anthropic's totals leave out compactions and advisors. */
function partsOf(iterations: object[], { service_tier, region, speed }: EventDetails, uncertain: string[]): Part[] {
  const parts: Part[] = [];
  for (const fields of iterations.map((iteration) => flatten(iteration))) {
    if ((fields.type === "compaction" || fields.type === "advisor_message") && parts.length < limits.parts) {
      const usage = amounts(fields, uncertain);
      const model = typeof fields.model === "string" ? { model: fields.model } : { speed };
      if (Object.keys(usage).length > 0) parts.push({ service_tier, region, ...model, usage });
    } else if (fields.type !== "message") {
      uncertain.push("usage.iterations"); // whether a declined attempt is billed is not in the usage
    }
  }
  return parts;
}
