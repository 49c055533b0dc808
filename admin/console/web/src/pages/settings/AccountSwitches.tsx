// The account's settings that are on or off.
import { Stack, Switch } from "@mantine/core";
import { get } from "../../api/client";
import { send } from "../../api/edit";
import { useMe } from "../../api/me";
import { useAsk, useChange } from "../../api/queries";
import { Failure } from "../../parts/Say";

export function AccountSwitches() {
  const me = useMe();
  const read = (account: string) => get("/v1/accounts/{account}", { account });
  const { data, error } = useAsk(["account"], read, { refetchInterval: false });
  const save = useChange((body: object, account) => send({ method: "PUT", path: `/v1/accounts/${account}`, body }));
  const setting = (field: "refuse_unknown_entities") => ({
    checked: !!data?.[field],
    disabled: !data || save.isPending || !me.can("account:write"),
    onChange: () => save.mutate({ [field]: !data?.[field] }),
  });
  return (
    <Stack gap="lg" mt="lg">
      <Switch
        label="Refuse calls for unknown teams or customers"
        description="Applies when an application checks a call without an API key and names only teams or customers that do not exist. When this is off, the call gets a warning and is charged to the account, within any default budgets. A name with the wrong capitalization is still refused. Reported usage is always recorded."
        {...setting("refuse_unknown_entities")}
      />
      <Failure error={error ?? save.error} />
    </Stack>
  );
}
