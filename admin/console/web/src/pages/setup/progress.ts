// How far an account is set up. It is read from the cluster, so a setup can be resumed in any browser.
import { get } from "../../api/client";
import { useProviders } from "../../api/providers";
import { ledger, useAsk } from "../../api/queries";
import { steps, type Step } from "./steps";

/** Which steps are done, and the first that is not. Both are undefined until they are known. */
export function useProgress() {
  const providers = useProviders();
  const found = useAsk(["setup"], async (account) => {
    const path = { account }, query = { limit: 1 };
    const [defaults, budgets, keys, calls] = await Promise.all([
      get("/v1/accounts/{account}/defaults", path),
      get("/v1/accounts/{account}/assignments", path, query),
      get("/v1/accounts/{account}/keys", path, query),
      ledger(account, query),
    ]);
    return { budget: defaults.items.length + budgets.items.length > 0, key: keys.items.length > 0, call: calls.items.length > 0 };
  });
  const done: Record<Step, boolean> | undefined = found.data && providers.items && { owner: true, provider: providers.items.length > 0, ...found.data };
  return { done, next: done && steps.find((s) => !done[s.id])?.id, error: found.error ?? providers.error };
}
