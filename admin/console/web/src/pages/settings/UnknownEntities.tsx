// Whether a call that names no existing entity is refused.
import { Stack, Switch } from "@mantine/core";
import { api, take } from "../../api/client";
import { useMe } from "../../api/me";
import { useAccount, useAsk, useChange } from "../../api/queries";
import { Failure } from "../../parts/Say";

export function UnknownEntities() {
  const { id } = useAccount();
  const me = useMe();
  const params = { path: { account: id } };
  const read = () => take(api.GET("/v1/accounts/{account}", { params }));
  const { data, error } = useAsk(["account"], read, { refetchInterval: false });
  const on = !!data?.refuse_unknown_entities;
  const body = { refuse_unknown_entities: !on };
  const save = useChange<void, unknown>(() => take(api.PUT("/v1/accounts/{account}", { params, body })));
  return (
    <Stack gap="xs" mt="lg">
      <Switch
        label="Refuse calls for unknown teams or customers"
        description="A call without a key that names no existing team or customer is charged to none. It is allowed with a warning, unless this is on. Events are always recorded."
        checked={on}
        disabled={!data || save.isPending || !me.can("account:write")}
        onChange={() => save.mutate()}
      />
      <Failure error={error ?? save.error} />
    </Stack>
  );
}
