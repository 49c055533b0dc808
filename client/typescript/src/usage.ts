// A node reads a library's usage object, which an event carries as raw_usage. This file only tells such an object from
// amounts in Bursar's names, keeps a response's text out of it, and merges the reports of a stream.
import type { RawUsage, Usage } from "./wire.js";

// Names that only providers use. Without one, an object of numbers is in Bursar's own names.
export const providerNames = [
  "prompt_tokens", "completion_tokens", "total_tokens", "cache_read_input_tokens", "cache_creation_input_tokens",
  "prompt_token_count", "total_token_count", "promptTokenCount", "totalTokenCount",
  "inputTokens", "outputTokens", "totalTokens", "promptTokens", "completionTokens",
];

const maxLevels = 5; // of objects and lists
const keyPattern = /^[A-Za-z][A-Za-z0-9_]{0,63}$/;
const labelPattern = /^[A-Za-z0-9_.:/@-]{1,128}$/;

// These keys are folded.
const labelKeys = ["type", "model", "modality", "ttl", "speed", "servicetier", "traffictype", "inferencegeo"];
const usageKeys = ["usage", "usagemetadata"];

// The AI SDK's results have these as getters, which Object.keys leaves out. Their `usage` may be only the last step's.
const resultKeys = ["totalUsage", "usage"];

const fold = (key: string): string => key.toLowerCase().replaceAll("_", "");
const isAmount = (value: unknown): boolean => ["number", "bigint", "undefined"].includes(typeof value);

/** Reports whether a value is an object with fields. A list, a Map and a promise that was not awaited are not. */
export function isObject(value: unknown): value is RawUsage {
  return Object.prototype.toString.call(value) === "[object Object]";
}

/** Returns the usage of a whole response or chunk, which may be undefined. Any other report is returned as it is. */
export function usageIn(report: unknown): unknown {
  // Not isObject, because LangChain's messages have a tag of their own.
  if (typeof report !== "object" || report === null) return report;
  const ofResults = resultKeys.filter((key) => key in report);
  const ofResponses = Object.keys(report).filter((key) => usageKeys.includes(fold(key)));
  const keys = [...ofResults, ...ofResponses];
  // A number under such a key is the amount of a metric with that name.
  const found = keys.map((key) => (report as RawUsage)[key]).filter((value) => typeof value !== "number");
  if (found.length === 0) return report;
  return found.find((usage) => usage !== null && usage !== undefined);
}

/**
 * Reports whether a report is in Bursar's names. `reserved` has the metrics of the check, which an operator may have given
 * a provider's name. `earlier` has the merged reports before this one, whose keys the later events of a stream repeat in
 * part. `stated` has the amounts that the caller has added to those reports.
 */
export function isInBursarsNames(report: unknown, reserved: Usage, earlier: RawUsage, stated: Usage): report is Usage {
  if (!isObject(report) || !Object.values(report).every(isAmount)) return false;
  const hasOnlyGetters = Object.keys(report).length === 0 && report.constructor?.name !== "Object";
  if (hasOnlyGetters) return false;
  const names = Object.keys(report).filter((name) => !(name in stated));
  const continuesStream = names.length > 0 && names.every((name) => name in earlier);
  if (continuesStream) return false;
  const hasProviderName = (object: object): boolean => providerNames.some((name) => name in object);
  return !hasProviderName(report) || hasProviderName(reserved);
}

/** Returns a copy of a library's usage with only its numbers and known labels. */
export function numbersAndLabels(usage: RawUsage, level = 1): RawUsage {
  const kept: RawUsage = {};
  for (const [key, value] of Object.entries(usage)) {
    const copy = keyPattern.test(key) ? copyOf(key, value, level + 1) : undefined;
    if (copy !== undefined) kept[key] = copy;
  }
  return kept;
}

/** Returns what is sent of one value, or undefined. `level` is the level that the value has if it is an object or a list. */
function copyOf(key: string, value: unknown, level: number): unknown {
  if (typeof value === "bigint" || Number.isFinite(value)) return value;
  if (typeof value === "string") return labelKeys.includes(fold(key)) && labelPattern.test(value) ? value : undefined;
  if (level > maxLevels) return undefined;
  let copy: object = {};
  if (Array.isArray(value)) copy = value.filter(isObject).flatMap((item) => copyOf(key, item, level + 1) ?? []);
  else if (isObject(value)) copy = numbersAndLabels(value, level);
  return Object.keys(copy).length > 0 ? copy : undefined;
}

/** Returns the usage of a stream after a later report. A zero replaces nothing, because later events send it for "unchanged". */
export function merged(earlier: RawUsage, later: RawUsage, adds = isIncrement(earlier, later)): RawUsage {
  const usage = { ...earlier };
  for (const [key, value] of Object.entries(later)) {
    const before = Object.hasOwn(earlier, key) ? earlier[key] : undefined;
    const isZero = value === 0 || value === 0n;
    if (isObject(before) && isObject(value)) usage[key] = merged(before, value, adds);
    else if (adds && typeof before === "number" && typeof value === "number") usage[key] = before + value;
    else if (before === undefined || !isZero) usage[key] = value;
  }
  return usage;
}

/** A chunk of LangChain has only its own share. A running total would still count the earlier input. */
function isIncrement(earlier: RawUsage, later: RawUsage): boolean {
  const hasOnlyOutput = later.input_tokens === 0 && later.total_tokens === (later.output_tokens ?? 0);
  return hasOnlyOutput && Boolean(earlier.input_tokens);
}
