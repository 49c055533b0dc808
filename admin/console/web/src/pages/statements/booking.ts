// What the forms for bills and manual entries share.
import { useDebouncedValue } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { show, toJSON } from "../../api/amount";
import type { Problem, Schemas } from "../../api/client";

/** The dry run of a form, once its fields have come to rest. There is no result for earlier values. */
export function useDryRun<T>(fields: unknown, ready: boolean, ask: () => Promise<T>) {
  const key = toJSON(fields);
  const [rested] = useDebouncedValue(key, 400);
  return useQuery<T, Problem>({
    queryKey: ["dry run", key],
    queryFn: ask,
    enabled: ready && rested === key,
    placeholderData: undefined,
    retry: false,
    refetchInterval: false,
    staleTime: Infinity,
    gcTime: 0,
  });
}

export const stopText = (b: Schemas["StoppedBudget"]) =>
  `${b.member ?? b.entity}, at ${show("usd", b.used)} of ${show("usd", b.limit)} (${b.period})`;

/** Counts from a date such as 2026-01-31. It is empty for anything else. */
export function addDays(day: string, days: number) {
  const at = Date.parse(day) + days * 86_400_000;
  return Number.isNaN(at) ? "" : new Date(at).toISOString().slice(0, 10);
}

export const lastDayOf = (month: string) => addDays(`${addDays(`${month}-28`, 4).slice(0, 7)}-01`, -1);
