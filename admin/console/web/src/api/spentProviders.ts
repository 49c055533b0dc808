import { useAccount, useAsk } from "./queries";
import { span } from "./time";
import { top } from "./top";

/** The providers that the ledger has lately. Finance may not read the configured ones. */
export function useSpentProviders(): string[] {
  const { zone } = useAccount();
  const ask = (account: string) => top(account, span("90d", zone), { by: "provider", limit: 100 });
  return (
    useAsk(["spent providers"], ask, { refetchInterval: false }).data?.items.flatMap((item) => item.id ?? []) ?? []
  );
}
