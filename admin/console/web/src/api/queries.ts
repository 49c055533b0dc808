// What several pages ask for, each under one key, so that they share an answer.
import { hashKey, keepPreviousData, useMutation, useQuery, useQueryClient, type UseQueryOptions } from "@tanstack/react-query";
import { useRef } from "react";
import { useAddress } from "../address";
import { noAccount } from "../place";
import { learnUnits } from "./amount";
import { api, get, take, type Problem, type Schemas } from "./client";
import { forgetUnanswered } from "./idempotency";
import { namedLine } from "./pseudonyms";
import type { paths } from "./schema";

/** How often what is on the screen is asked for again. A page that is not looked at asks for nothing. */
export const live = 4_000;

const slow = { staleTime: 60_000 };

/** A slow question rests twenty times as long as it takes, up to half a minute. */
const rest = { times: 20, most: 30_000 };

/** How long the last two answers to each question took. One slow answer may be a hiccup. */
const durations = new Map<string, number[]>();

/** The version that was read before the last answer to each question. */
const versions = new Map<string, string | undefined>();

type AskOptions<T> = Partial<UseQueryOptions<T, Problem>> & {
  /** A cheap question whose answer changes whenever the real answer may have changed. Undefined means unknown. */
  readVersion?: (account: string) => Promise<string | undefined>;
};

/**
 * Asks for something of the account in the address.
 * The answer before stays on the screen until the next is there, and parts/Freshness.tsx marks it.
 */
export function useAsk<T>(key: unknown[], ask: (account: string) => Promise<T>, { readVersion, ...options }: AskOptions<T> = {}) {
  const { account } = useAddress();
  const queries = useQueryClient();
  const queryKey = [account, ...key], id = hashKey(queryKey);
  async function queryFn() {
    const version = readVersion && (await readVersion(account));
    const cached = queries.getQueryState<T>(queryKey);
    const isSameVersion = version !== undefined && version === versions.get(id);
    if (isSameVersion && cached?.data !== undefined && !cached.isInvalidated) return cached.data;
    const start = performance.now();
    const answer = await ask(account);
    if (readVersion) versions.set(id, version);
    durations.set(id, [durations.get(id)?.[1] ?? 0, performance.now() - start]);
    return answer;
  }
  const every = options.refetchInterval ?? live;
  const refetchInterval = typeof every === "number" ? () => Math.max(every, Math.min(rest.most, rest.times * Math.min(...(durations.get(id) ?? [0])))) : every;
  // It does not stay if no next one will come, or under another account's name, and it does not return after an error.
  const isAwaited = () => options.enabled !== false && !queries.getQueryState(queryKey)?.errorUpdateCount;
  const earlier = (data: T, of?: { queryKey: unknown[] }) => (isAwaited() && of?.queryKey[0] === account ? data : undefined);
  return useQuery<T, Problem>({
    queryKey,
    queryFn,
    enabled: account !== "",
    placeholderData: earlier as never,
    ...options,
    refetchInterval,
  });
}

/** Changes something, and has whatever is on the screen asked for again. `wasMade` is false of a change that held back. */
export function useChange<I, O>(
  change: (input: I, account: string) => Promise<O>,
  then?: (output: O, input: I) => void,
  wasMade: (output: O) => boolean = () => true,
) {
  const { account } = useAddress();
  const queries = useQueryClient();
  // A double click is faster than the render that disables its button.
  const running = useRef(new Set<I>());
  const mutation = useMutation<O, Problem, I>({
    mutationFn: async (input) => {
      try {
        return await change(input, account);
      } finally {
        running.current.delete(input);
      }
    },
    onSuccess: async (output, input) => {
      if (wasMade(output)) forgetUnanswered();
      then?.(output, input);
      await new Promise((closed) => setTimeout(closed, 50)); // what is gone now is not asked for again
      await queries.invalidateQueries();
    },
  });
  const mutate: typeof mutation.mutate = (...args) => {
    const input = args[0] as I;
    if (running.current.has(input)) return;
    running.current.add(input);
    mutation.mutate(...args);
  };
  return { ...mutation, mutate };
}

/** The first accounts by id. useFoundAccounts finds the others. */
export const useAccounts = (waiting = false) => useQuery({ queryKey: ["accounts"], queryFn: () => take(api.GET("/v1/accounts", { params: { query: { limit: 100 } } })), ...slow, refetchInterval: waiting && live });

/** The accounts with a text in id or name. Nothing is asked without a text. */
export const useFoundAccounts = (search: string, limit: number) =>
  useQuery({ queryKey: ["accounts", "found", search, limit], queryFn: () => take(api.GET("/v1/accounts", { params: { query: { search, limit } } })), enabled: search !== "", placeholderData: keepPreviousData });

/** The account in the address; its zone is the one that days and months begin in. With `isLive`, it follows what others change. */
export function useAccount({ isLive = false } = {}) {
  const { account } = useAddress();
  const all = useAccounts(isLive);
  const listed = all.data?.items.find((a) => a.id === account);
  const further = !listed && !!all.data?.next && account !== "" && account !== noAccount; // it may come after the first ones
  const one = useQuery<Schemas["Account"], Problem>({
    queryKey: ["accounts", "one", account],
    queryFn: () => get("/v1/accounts/{account}", { account }),
    enabled: further,
    // New accounts can push this one off the list. Without data, its page and any open form would then be discarded.
    initialData: listed,
    initialDataUpdatedAt: 0,
    ...slow,
    refetchInterval: isLive && live,
  });
  const found = listed ?? one.data;
  const isRefused = one.error?.status === 404 || one.error?.status === 403;
  const isUnlisted = all.isSuccess && account !== "" && !listed;
  const isLookingFurther = further && one.isPending;
  return {
    id: account,
    name: found?.name ?? account,
    zone: found?.timezone ?? "UTC",
    currency: found && (found.currency ?? "USD"),
    frozen: found?.frozen ?? false,
    help: { text: found?.help_text ?? "", url: found?.help_url ?? "" },
    missing: further ? isRefused : isUnlisted,
    pending: all.isPending || isLookingFurther,
  };
}

const usual = ["usd", "tokens", "requests", "input_tokens", "output_tokens"]; // these come first in every list

export function useCapabilities() {
  const { data } = useQuery({
    queryKey: ["capabilities"],
    queryFn: async () => {
      const { items } = await take(api.GET("/v1/capabilities", { params: { query: { limit: 1000 } } }));
      learnUnits(items);
      const rank = (id: string) => (usual.includes(id) ? usual.indexOf(id) : usual.length);
      return items.sort((a, b) => rank(a.id) - rank(b.id));
    },
    ...slow,
  });
  return data ?? [];
}

/** The metric that a page begins with: dollars, unless an embedded view does not show them. */
export function useMainCapability() {
  const all = useCapabilities();
  return all.length === 0 || all.some((c) => c.id === "usd") ? "usd" : (all.find((c) => !c.builtin) ?? all[0]!).id;
}

export type Balance = Schemas["Balance"];
export type Kin = Schemas["Kin"];
export type Line = Schemas["LedgerLine"];

/** Whom a call is charged to: the entities that it named, or the one that its key is for. */
export const whoOf = (l: Line): string[] => (l.entities.length || !l.key ? l.entities : l.chain.slice(1, 2));

type LedgerQuery = NonNullable<paths["/v1/accounts/{account}/ledger"]["get"]["parameters"]["query"]>;

/** A page of the ledger. The same address also streams it as text, so the document does not say which of them comes. */
export const ledger = async (account: string, query: LedgerQuery) => {
  const page = (await take(api.GET("/v1/accounts/{account}/ledger", { params: { path: { account }, query }, headers: { Accept: "application/json" } }))) as Schemas["ListLedgerLine"];
  return { ...page, items: page.items.map(namedLine) };
};

/** Whether the address names an account that can be asked about. */
export function useAccountExists(): boolean {
  const { id, missing } = useAccount();
  return id !== "" && id !== noAccount && !missing;
}
