// The node's report of revenue. It reads every customer, so it does not refresh by itself.
import { get } from "../../api/client";
import { useAsk } from "../../api/queries";
import { monthsUntil } from "../../api/time";
import { rowsPerPage } from "../../parts/usePaged";

const path = "/v1/accounts/{account}/credit-revenue";
const once = { refetchInterval: false, placeholderData: undefined } as const;

/** The months that a chart shows, the chosen month included. */
const chartedMonths = 6;

/** One page of a month's report, with the total of all pages. */
export function useRevenue(month: string, entity: string | undefined, by = "customer", after?: string) {
  const query = { month, by, entity, limit: rowsPerPage, after };
  return useAsk(["credit revenue", query], (account) => get(path, { account }, query), once);
}

/** The revenue of the months before a month, oldest first. */
export function useEarlierRevenue(month: string, entity: string | undefined) {
  async function read(account: string) {
    const months: { month: string; revenue?: number }[] = [];
    // A node prepares only a few reports at once, so the months are read one after another.
    for (const earlier of monthsUntil(month, chartedMonths).slice(1).reverse()) {
      const report = await get(path, { account }, { month: earlier, entity, limit: 1 });
      months.push({ month: earlier, revenue: report.total.revenue });
    }
    return months;
  }
  return useAsk(["earlier revenue", month, entity], read, { ...once, refetchOnWindowFocus: false });
}
