// What the caller may choose in a form. The node says so, by the rules that will judge the write.
import { api, get, take, type Schemas } from "./client";
import { useMe } from "./me";
import { useAsk } from "./queries";

const seldom = { refetchInterval: 60_000, staleTime: 5_000 };
const withCommas = { array: { style: "form", explode: false } } as const;

export function useRoleChoices(): Schemas["RoleChoice"][] {
  const read = (account: string) => get("/v1/accounts/{account}/choices/roles", { account });
  return useAsk(["choices", "roles"], read, { ...seldom, enabled: useMe().can("member:write") }).data?.roles ?? [];
}

export function useGroupings(query: { entity?: string; member?: string }, enabled = true): Schemas["Grouping"][] {
  const read = (account: string) => get("/v1/accounts/{account}/choices/groupings", { account }, query);
  return useAsk(["choices", "groupings", query], read, { ...seldom, enabled }).data?.groupings ?? [];
}

/** Undefined: a new key may last forever. */
export function useMaxKeyDays(
  query: { entity?: string; own: boolean; policies: string[] },
  enabled: boolean,
): number | undefined {
  const read = (account: string) =>
    take(
      api.GET("/v1/accounts/{account}/choices/key-life", {
        params: { path: { account }, query },
        querySerializer: withCommas,
      }),
    );
  const days = useAsk(["choices", "key life", query], read, { ...seldom, enabled }).data?.max_key_days;
  return days ? Number(days) : undefined;
}
