// Whether new budgets follow the account's time zone, and count their period so far.
import { Stack, Switch } from "@mantine/core";
import { api, take } from "../../api/client";
import { useMe } from "../../api/me";
import { useAccount, useAsk, useChange } from "../../api/queries";
import { Failure } from "../../parts/Say";

export function AlignBudgets() {
  const { id } = useAccount();
  const me = useMe();
  const params = { path: { account: id } };
  const read = () => take(api.GET("/v1/accounts/{account}", { params }));
  const { data, error } = useAsk(["account"], read, { refetchInterval: false });
  const on = !!data?.align_budgets;
  const body = { align_budgets: !on };
  const save = useChange<void, unknown>(() => take(api.PUT("/v1/accounts/{account}", { params, body })));
  return (
    <Stack gap="xs" mt="lg">
      <Switch
        label="Align new budgets with the account"
        description="Budgets from commands, files and the API reset in the account’s time zone and count usage so far, as those from the console do. Existing budgets do not change."
        checked={on}
        disabled={!data || save.isPending || !me.can("account:write")}
        onChange={() => save.mutate()}
      />
      <Failure error={error ?? save.error} />
    </Stack>
  );
}
