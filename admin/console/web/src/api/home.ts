// A member's own budgets, keys and spend.
import { api, take, type Schemas } from "./client";
import { useMe } from "./me";
import { useAsk } from "./queries";

export type Allowance = Schemas["Allowance"];

/** Nothing is asked for a caller who has no home, such as an access token. */
export function useHome(wanted = true) {
  const me = useMe();
  return useAsk(["home"], (account) => take(api.GET("/v1/accounts/{account}/me", { params: { path: { account } } })), { enabled: wanted && me.sees("home") });
}
