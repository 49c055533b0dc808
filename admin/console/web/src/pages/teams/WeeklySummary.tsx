// Finance has no access to channels, so it subscribes to the weekly summary here.
import { Switch } from "@mantine/core";
import { api, take } from "../../api/client";
import { useMe } from "../../api/me";
import { useAsk, useChange } from "../../api/queries";
import { Failure } from "../../parts/Say";

const route = "/v1/accounts/{account}/me/weekly-summary";
const needs = ["statement:write", "ledger:read", "assignment:read"];

export function WeeklySummary() {
  const me = useMe();
  const may = !!me.member && needs.every((permission) => me.holds(permission));
  const { data, error } = useAsk(["my summary"], (account) => take(api.GET(route, { params: { path: { account } } })), {
    enabled: may,
    refetchInterval: false,
  });
  const save = useChange((subscribed: boolean, account) =>
    take(api.PUT(route, { params: { path: { account } }, body: { subscribed } })),
  );
  if (!may) return null;
  const subscribed = save.isPending ? save.variables : !!data?.subscribed;
  return (
    <>
      <Switch
        mb="sm"
        label="Email me a weekly summary"
        description={
          me.sendsMail ? "On Mondays at 08:00" : "No summary is sent until an operator sets up a mail server"
        }
        checked={subscribed}
        disabled={!data}
        onChange={(e) => save.mutate(e.currentTarget.checked)}
      />
      <Failure error={error ?? save.error} />
    </>
  );
}
