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
        description="This setting affects only calls that are checked without an API key, and in which no name exists. When it is off, such a call gets a warning and is charged to the account. Default budgets still limit it, and a name that differs from an existing one only in case is still refused. Usage that an application reports is recorded either way."
        {...setting("refuse_unknown_entities")}
      />
      <Failure error={error ?? save.error} />
    </Stack>
  );
}
