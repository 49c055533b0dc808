// The ledger as a page reads it, by time: older lines as they are scrolled to, and new lines in their place as they come.
import { useInfiniteQuery } from "@tanstack/react-query";
import { useEffect, useMemo, useState } from "react";
import { useAddress } from "../address";
import { get, type Problem } from "./client";
import { ledger, live, useAsk, type Line } from "./queries";

export type LineFilter = Omit<Parameters<typeof ledger>[1], "limit" | "after" | "order" | "sort">;

const page = 100;
const mostFresh = 2_000; // then the list begins anew: what is that long is not being read

const none: Line[] = [];

/** Puts the lines that have arrived since the pages were read among those pages' lines, latest first. */
function withFresh(paged: Line[], fresh: Line[]): Line[] {
  if (!fresh.length) return paged;
  const known = new Set(paged.map((l) => l.seq));
  const timed = [...fresh.filter((l) => !known.has(l.seq)), ...paged].map((line) => ({ line, at: Date.parse(line.at) }));
  return timed.sort((a, b) => b.at - a.at || Number(b.line.seq) - Number(a.line.seq)).map(({ line }) => line);
}

/** Names the last line that was written of those that match, or else the place where the node's search has stopped. */
async function lastWritten(account: string, filter: LineFilter): Promise<string | undefined> {
  try {
    const { items, next } = await ledger(account, { ...filter, limit: 1 });
    return items[0] ? `line ${items[0].seq}` : `no line down to ${next}`;
  } catch {
    return undefined; // the request for the total reports what is wrong
  }
}

/**
 * The node's sum of all lines that match. It is null if there are too many lines to add up.
 * A live total is added up again only after a new line, which the list may not show: a late line has an early time.
 */
export function useLinesTotal(filter: LineFilter, isLive: boolean) {
  async function read(account: string) {
    try {
      return await get("/v1/accounts/{account}/ledger/total", { account }, filter);
    } catch (problem) {
      if ((problem as Problem).status === 409) return null;
      throw problem;
    }
  }
  return useAsk(["lines total", filter], read, {
    refetchInterval: isLive && live,
    readVersion: isLive ? (account) => lastWritten(account, filter) : undefined,
    placeholderData: undefined,
  });
}

export function useLines(filter: LineFilter, isLive: boolean, order?: "asc") {
  const { account } = useAddress();
  const key = JSON.stringify([filter, order]);
  const older = useInfiniteQuery<{ items: Line[]; next: string | null }, Problem, Line[], unknown[], string | undefined>({
    queryKey: [account, "lines", key],
    queryFn: ({ pageParam }) => ledger(account, { ...filter, sort: "time", order, limit: page, after: pageParam }),
    initialPageParam: undefined,
    getNextPageParam: (last) => last.next ?? undefined,
    select: (data) => data.pages.flatMap((p) => p.items),
    staleTime: Infinity, refetchOnWindowFocus: false,
  });
  const first = older.data?.[0]?.seq ?? 0;
  const [fresh, setFresh] = useState<{ key: string; lines: Line[] }>({ key, lines: [] });
  const lines = fresh.key === key + first ? fresh.lines : none;
  const newest = lines[0]?.seq ?? first;

  const { refetch, isSuccess, hasNextPage, isFetching, fetchNextPage } = older;
  const all = useMemo(() => older.data && withFresh(older.data, lines), [lines, older.data]);
  const isLong = (all?.length ?? 0) - (older.data?.length ?? 0) > mostFresh;
  // A new line with an earlier time than the pages that were read will come with a later page.
  const from = hasNextPage ? older.data?.at(-1)?.at : filter.from;
  useEffect(() => {
    if (!isLive || !isSuccess) return;
    const timer = setInterval(() => {
      if (document.hidden) return;
      if (isLong) return void refetch();
      if (!newest) return void refetch(); // an empty ledger has no line to ask on from
      void ledger(account, { ...filter, from, order: "asc", after: String(newest), limit: 500 }).then((more) => {
        if (more.items.length) setFresh({ key: key + first, lines: [...more.items.reverse(), ...lines] });
      }, () => {}); // the next one tries again
    }, live);
    return () => clearInterval(timer);
    // eslint-disable-next-line react-hooks/exhaustive-deps
  }, [isLive, isSuccess, newest, key, account, from, isLong]);

  // A narrow filter may bring an empty page that has a next: the node looks through so many lines a time.
  useEffect(() => { if (hasNextPage && !isFetching && (older.data?.length ?? 0) < page / 2) void fetchNextPage(); }, [hasNextPage, isFetching, older.data, fetchNextPage]);
  return { lines: all, error: older.error, looking: isFetching && hasNextPage, more: () => { if (hasNextPage && !isFetching) void fetchNextPage(); } };
}

/** What a line counts under one model, as the sums by model do. What belongs to no other model's part is the line's own model's. */
export function amountOf(l: Line, capability: string, model?: string) {
  const whole = l.usage[capability];
  if (!model || !l.parts || whole === undefined) return whole;
  const sum = (own: boolean) => l.parts!.filter((p) => (p.model === model) === own).reduce((n, p) => n + BigInt(p.usage[capability] ?? 0), 0n);
  return l.model === model ? BigInt(whole) - sum(false) : sum(true);
}

/** What is unusual about a line. */
export function flagsOf(l: Line): { text: string; color: string }[] {
  const hasCost = !l.unpriced || l.usage.usd !== undefined;
  const uncertain = !!l.uncertain && hasCost; // without any cost, "no price" says more
  const all = [
    { is: l.kind !== "usage", text: l.kind, color: "grape" },
    { is: l.unpriced && !uncertain, text: "no price", color: "orange" },
    { is: uncertain, text: "uncertain", color: "orange" },
    { is: l.unattributed, text: "unattributed", color: "orange" },
    { is: l.overage, text: "over a limit", color: "red" },
    { is: l.late, text: "late", color: "gray" },
  ];
  return all.filter((flag) => flag.is);
}

const kindNames: Record<string, string> = { usage: "Recorded", late: "Arrived late", void: "Voided", adjust: "Adjusted", reprice: "Repriced" };

/** The words for a kind of ledger line, or of a statement's adjustment. */
export const kindName = (kind: string): string => kindNames[kind] ?? kind;
