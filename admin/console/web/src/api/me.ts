// Who is signed in, and what he may do. What he may not is not offered; the guard decides all the same.
import { useQuery } from "@tanstack/react-query";
import { useAddress } from "../address";
import { api, take } from "./client";
import { useAsk } from "./queries";

/** A person, or an access token, as the account in the address sees it. */
export function useMe() {
  const { account } = useAddress();
  const { data } = useQuery({ queryKey: ["me"], queryFn: () => take(api.GET("/v1/me")), staleTime: 60_000 });
  const role = data?.token?.role;
  const here = data?.accounts.find((a) => a.account === account);
  const held = new Set(Object.values(here?.permissions ?? {}).flat());
  const everywhere = !!data?.token && !data.token.account;
  /** Whether something is allowed anywhere in the account, as "key:write". */
  const can = (permission: string) => (data?.token && !here ? role === "root" || role === "admin" || (role === "auditor" && permission.endsWith(":read")) : held.has(permission));
  return {
    known: !!data, name: data?.person ? data.person.name || data.person.email : (data?.token?.name ?? ""), role, can, everywhere,
    /** Whether the cluster's own routes can be read, and changed. A person may be an operator, too. */
    operator: !!data?.operator, operates: !!data?.operator && (!!data.person || can("account:write")),
    person: data?.person, factors: data?.factors ?? [], member: here?.member ?? undefined, roles: here?.roles ?? [], permissions: here?.permissions ?? {},
    /** Whether something is allowed in the whole account, not only in a part of it. */
    holds: (permission: string) => (here ? !!here.permissions[account]?.includes(permission) : can(permission)),
    /** Whether a page has something for him. */
    sees: (page: string) => everywhere || (page === "cluster" && !!data?.operator) || !!here?.menus.includes(page),
  };
}

/** Whether something is allowed at an entity. Roles are held at one place each, so the guard itself is asked. */
export function useMay(permission: string, entity: string | undefined): boolean {
  const me = useMe();
  const asks = !!me.member && !!entity && me.can(permission);
  const said = useAsk(["may", permission, entity], (account) => take(api.POST("/v1/accounts/{account}/explain", { params: { path: { account } }, body: { member: me.member, action: permission, entity: entity! } })),
    { enabled: asks, refetchInterval: false, staleTime: 60_000, placeholderData: undefined });
  return asks ? said.data?.allowed ?? false : me.can(permission);
}
