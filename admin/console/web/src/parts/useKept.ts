// State that outlives its component, so that Back or a changed choice brings back what was entered.
import { useQueryClient } from "@tanstack/react-query";
import { useEffect, useState } from "react";
import { useAddress } from "../address";

/**
 * useState that keeps its value under a name, which must not change while the component is mounted. The value is in the
 * query cache, so it belongs to one account, and ends with the session or a reload.
 */
export function useKept<T>(name: string, initial: T) {
  const { account } = useAddress();
  const queries = useQueryClient();
  const [value, setValue] = useState(() => {
    const kept = queries.getQueryData<{ value: T }>(["kept", account, name]);
    return kept ? kept.value : initial;
  });
  useEffect(() => {
    queries.setQueryDefaults(["kept"], { gcTime: Infinity, structuralSharing: false });
    queries.setQueryData(["kept", account, name], { value });
  }, [queries, account, name, value]);
  return [value, setValue] as const;
}
