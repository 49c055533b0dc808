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

/** How the ids of a vendor's providers begin, by the first word of its bills' formats. */
const idsOfVendor: Record<string, RegExp> = {
  openai: /^openai/i,
  anthropic: /^anthropic/i,
  openrouter: /^openrouter/i,
  azure: /^azure/i,
  aws: /^(aws|bedrock)/i,
  google: /^(google|gemini|vertex)/i,
};

/** The providers that a bill in some format is probably for. None, if the format is no vendor's own. */
export function billedIn(format: string, providers: string[]): string[] {
  const ids = idsOfVendor[format.split("-")[0]!];
  return providers.filter((id) => ids?.test(id));
}
