import { get } from "../../api/client";
import { useChain, useMe } from "../../api/me";
import { periodText, useClosedPeriods } from "../../api/plans";
import { useAccount, useAsk } from "../../api/queries";
import { bucketAt, isoDay, monthName, monthsUntil } from "../../api/time";

const mostClosed = 60;

/** The times for which an entity's usage is shown: its billing periods, newest first, and then calendar months. */
export function usePeriods(entity: string) {
  const { zone } = useAccount();
  const chain = useChain(entity);
  const current = chain.data?.items.at(-1)?.period;
  const readsPlan = useMe().can("assignment:read") && current?.customer === entity;
  const closed = useClosedPeriods(entity, mostClosed, readsPlan).data?.items ?? [];
  const query = { entity, period: "previous", bucket: "month" } as const;
  const previous = useAsk(
    ["previous period", entity, current?.start],
    (account) => get("/v1/accounts/{account}/usage", { account }, query),
    { enabled: !!current, refetchInterval: false },
  ).data?.period;
  if (chain.isLoading) return [];
  const billed = [current, ...(closed.length ? closed : [previous])]
    .filter((p) => !!p)
    .filter((p) => p.start !== p.end)
    .map((p, i) => ({
      value: `${i} ${p.start}`,
      start: p.start,
      end: p.end,
      label: periodText(p, zone) + (p === current ? " (current)" : ""),
    }));
  const months = monthsUntil(isoDay(new Date(), zone)).map((month) => {
    const [start, end] = bucketAt(new Date(`${month}-15T00:00Z`), "month", zone);
    return { value: month, start: start.toISOString(), end: end.toISOString(), label: monthName(month) };
  });
  return [...billed, ...months];
}
