// The providers' cost reports that are reconciled daily.
import { quote } from "../parts/Same";
import { get, type Schemas } from "./client";
import { useMe } from "./me";
import { useAsk } from "./queries";

export type CostReport = Schemas["CostReport"] & { own: boolean }; // of the account, not of the cluster

/** The account's reports, and the cluster's for an operator. */
export function useCostReports() {
  const { operator } = useMe();
  const own = useAsk(["cost reports"], (account) => get("/v1/accounts/{account}/cost-reports", { account }));
  const all = useAsk(["cost reports", "all"], () => get("/v1/cost-reports"), { enabled: operator });
  const items: CostReport[] | undefined = own.data && [...own.data.items.map((r) => ({ ...r, own: true })), ...(all.data?.items ?? []).map((r) => ({ ...r, own: false }))];
  return { items, error: own.error ?? all.error };
}

export const pathOf = (own: boolean, account: string, id: string) => `${own ? `/v1/accounts/${account}` : "/v1"}/cost-reports/${id}`;
export const accountFlag = (own: boolean, account: string) => (own ? ` --account ${quote(account)}` : "");
