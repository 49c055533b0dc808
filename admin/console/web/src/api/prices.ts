// The price book. Its numbers are read and sent as the text that they were written in.
import { keepPreviousData, useInfiniteQuery } from "@tanstack/react-query";
import { api, take, type Problem, type Schemas } from "./client";
import { money, shift } from "./decimal";
import { useMe } from "./me";
import { useAccount, useAsk } from "./queries";
import type { paths } from "./schema";
import { span } from "./time";
import { top } from "./top";

/** A JSON number that JSON.stringify writes digit for digit. */
type Exact = { rawJSON: string };
export const exactly = (decimal: string) => (JSON as unknown as { rawJSON(text: string): Exact }).rawJSON(decimal);
const isExact = (value: unknown): value is Exact => typeof value === "object" && value !== null && "rawJSON" in value;

/** A model's object in a price map: USD for one unit, by the keys of LiteLLM's format. */
export type Entry = {
  litellm_provider?: string;
  alias_of?: string;
  aliases?: string[];
  unimplemented_keys?: string[];
  scheduled_pricing?: PriceChange[];
  [key: string]: unknown;
};
/** An announced change, with the prices that differ from then on. */
export type PriceChange = { effective_at: string; [key: string]: unknown };
export type Source = Schemas["ModelPrice"]["source"];
export type ModelPrice = Omit<Schemas["ModelPrice"], "prices"> & { prices: Entry; inUse?: boolean };

export const sources: Record<string, string> = { override: "Override", imported: "Imported", builtin: "Built in" };

/** The prices that lists and the form show, each with its flag of `bursar prices set`. */
export const tokenPrices = [
  { key: "input_cost_per_token", name: "Input", flag: "in" },
  { key: "output_cost_per_token", name: "Output", flag: "out" },
  { key: "cache_read_input_token_cost", name: "Cache read", flag: "cached" },
  { key: "cache_creation_input_token_cost", name: "Cache write", flag: "cache-write" },
];

/** All numbers of an entry that are about money. Those of a nested object have keys like "provider_specific_entry.fast". */
export const numbersOf = (entry: object, prefix = ""): [string, string][] =>
  Object.entries(entry).flatMap(([key, value]: [string, unknown]): [string, string][] =>
    ["max_output_tokens", "windows", "scheduled_pricing"].includes(key) ? []
    : isExact(value) ? [[prefix + key, value.rawJSON]]
    : typeof value === "object" && value ? numbersOf(value, `${key}.`) : []);

/** The numbers of an entry besides tokenPrices. */
export const otherNumbers = (entry: Entry) => numbersOf(entry).filter(([key]) => !tokenPrices.some((p) => p.key === key));

/** A price for a million units, or undefined if the entry has none. */
export function perMillion(entry: Entry | undefined, key: string): string | undefined {
  const value = entry?.[key];
  return isExact(value) ? shift(value.rawJSON, 6) : undefined;
}

/** Whether price lists state a key's price for a million units. */
export const byMillion = (key: string) => /token(?!s)|character|pixel/.test(key);

/** A price as price lists state it. places: of a price for a million units. */
export function priceText(key: string, decimal: string, places?: number): string {
  if (/multiplier|^provider_specific_entry/.test(key)) return `× ${decimal}`;
  return byMillion(key) ? `${money(shift(decimal, 6), places)} / 1M` : money(decimal);
}

const parse = (text: string): unknown =>
  JSON.parse(text, (_, value: unknown, context?: { source: string }) => (typeof value === "number" && context ? exactly(context.source) : value));

type Search = NonNullable<paths["/v1/prices/models"]["get"]["parameters"]["query"]>;
type Page = { items: ModelPrice[]; next: string | null };
const list = async (query: Search) => parse(await take(api.GET("/v1/prices/models", { params: { query }, parseAs: "text" }))) as Page;

function distinct({ pages }: { pages: Page[] }): ModelPrice[] {
  const seen = new Set<string>();
  return pages.flatMap((p) => p.items).filter((m) => !seen.has(m.model) && seen.add(m.model));
}

/** The entry of exactly this name. The list is sorted by name, so it is read from just before it. */
const named = async (model: string) => (await list({ q: model, after: model.slice(0, -1), limit: 20 })).items.find((m) => m.model === model);

/**
 * The models that match a search, a page at a time. Among thousands of similar names, the exact match comes first;
 * without a search, the models that the account spent most on do.
 */
export function useModelPrices(q?: string, source?: Source) {
  const { id: account, zone } = useAccount();
  const me = useMe();
  const leading = async () => {
    const spend = q || !me.can("ledger:read") ? undefined : await top(account, span("30d", zone), { by: "model", entity: me.holds("ledger:read") ? undefined : me.places("ledger:read")[0], limit: 10 }).catch(() => undefined); // the list works without it
    const used = spend?.items.flatMap((i) => i.id || []) ?? [];
    const found = await Promise.all((q?.trim() ? [q.trim()] : used).map(named));
    return found.flatMap((m) => (m && (!source || m.source === source) ? { ...m, inUse: !q } : []));
  };
  const { data, error, hasNextPage, isFetching, fetchNextPage } = useInfiniteQuery<Page, Problem, ModelPrice[], unknown[], string | undefined>({
    queryKey: [account, "prices", "models", q, source],
    queryFn: async ({ pageParam: after }) => {
      const [first, page] = await Promise.all([after ? [] : leading(), list({ q, source, after, limit: 100 })]);
      return { ...page, items: [...first, ...page.items] };
    },
    enabled: me.known,
    initialPageParam: undefined,
    getNextPageParam: (last) => last.next ?? undefined,
    select: distinct,
    placeholderData: keepPreviousData,
  });
  return { rows: data, error, more: () => { if (hasNextPage && !isFetching) void fetchNextPage(); } };
}

/** The entry that prices a name. An alias or a name with stars may lead to another name's entry. */
async function inForce(model: string) {
  try {
    const book = parse(await take(api.GET("/v1/prices", { params: { query: { model } }, parseAs: "text" }))) as { source: Source; prices: Record<string, Entry> };
    return Object.entries(book.prices).map(([name, prices]) => ({ model: name, source: book.source, prices }))[0];
  } catch (error) {
    if ((error as Problem).status === 404) return undefined;
    throw error;
  }
}

/** A model's own entry, and the one that prices it. Either may be missing. */
export const usePrice = (model: string) => useAsk(["prices", "model", model], async () => {
  const [own, used] = await Promise.all([named(model), inForce(model)]);
  return { own, used };
}, { enabled: model !== "", refetchInterval: false, placeholderData: undefined, gcTime: 0 });

export const overridePath = (model: string) => `/v1/prices/overrides/${encodeURIComponent(model)}`;
