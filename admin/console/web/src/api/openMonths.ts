// Where the months begin that no statement has finalized.
import { get } from "./client";
import { useMe } from "./me";
import { useAsk } from "./queries";

/** `since` is undefined if no month is finalized, or if the member cannot tell. */
export function useOpenMonths(account: string) {
  const enabled = useMe().holds("statement:read");
  const read = () => get("/v1/accounts/{account}/statements", { account }, { limit: 1 });
  const { data, isPending } = useAsk(["statements", "latest", account], read, {
    enabled,
    refetchInterval: false,
    placeholderData: undefined,
  });
  return { since: data?.items[0]?.to, isKnown: !enabled || !isPending };
}
