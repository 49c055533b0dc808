// Whether gateways take the end user and the session from what clients send to providers.
import { Stack, Switch } from "@mantine/core";
import { api, get, take } from "../../api/client";
import { useMe } from "../../api/me";
import { useAsk, useChange } from "../../api/queries";
import { Failure } from "../../parts/Say";

export function DetectSubjects() {
  const me = useMe();
  const { data, error } = useAsk(["account"], (account) => get("/v1/accounts/{account}", { account }), { refetchInterval: false });
  const save = useChange((on: boolean, account) => take(api.PUT("/v1/accounts/{account}", { params: { path: { account } }, body: { detect_subjects: on } })));
  const on = data?.detect_subjects ?? true;
  return (
    <Stack gap="xs" mt="lg">
      <Switch label="Detect end users and sessions" checked={on} disabled={!data || save.isPending || !me.can("account:write")} onChange={(e) => save.mutate(e.currentTarget.checked)}
        description="The gateway reads the end user from a request's safety_identifier or user field, and the session from the header that coding agents send. When this is off, clients can still send the end user and session in the Bursar-Subjects header." />
      <Failure error={error ?? save.error} />
    </Stack>
  );
}
