// A member's own budgets, keys and spend.
import { get, type Schemas } from "./client";
import { useMe } from "./me";
import { useAsk } from "./queries";

export type Allowance = Schemas["Allowance"];

/** Nothing is asked for a caller who has no home, such as an access token. */
export function useHome(wanted = true) {
  const me = useMe();
  return useAsk(["home"], (account) => get("/v1/accounts/{account}/me", { account }), { enabled: wanted && me.sees("home") });
}
