// Says, beside sums of spend, up to which day they have each vendor's bill.
import { Text } from "@mantine/core";
import { get, type Schemas } from "../api/client";
import { useAsk } from "../api/queries";
import { date } from "../api/time";

export function useBills() {
  const ask = (account: string) => get("/v1/accounts/{account}/bills", { account });
  return useAsk(["bills"], ask, { refetchInterval: 60_000 }).data?.items ?? [];
}

/** Shows a date such as 2026-01-31. */
export const dayText = (day: string) => date(`${day}T12:00:00Z`, "UTC");

function known(b: Schemas["BookedBill"]) {
  const through = b.known_through ? ` through ${dayText(b.known_through)}` : "";
  return b.id + through + (b.unfinished ? ` (the import of ${b.unfinished} has not finished)` : "");
}

export function KnownBills() {
  const bills = useBills();
  if (!bills.length) return null;
  return (
    <Text size="xs" c="dimmed" mt={-6} mb="sm">
      Spend includes vendors’ bills: {bills.map(known).join(", ")}.
    </Text>
  );
}
