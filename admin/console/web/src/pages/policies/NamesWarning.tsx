// Tells an account whose customers hold keys that no policy keeps those keys to their own entities.
import { Alert, Text } from "@mantine/core";
import { To } from "../../address";
import { get } from "../../api/client";
import { useAsk } from "../../api/queries";

export function NamesWarning() {
  const { data } = useAsk(["policies", "named entities"], (account) => get("/v1/accounts/{account}/policies/effective", { account }, { entity: account }));
  if (!data?.customers_name_others) return null;
  return (
    <Alert role="note" color="orange" variant="light" p="xs" flex="none">
      <Text size="sm">
        <b>A customer’s key can charge others by naming them.</b> Give your backends a key at the account’s root. Then apply
        a <To page="policies" q={{ new: "policy", group: "callers" }}>policy with “Keys spend only their own”</To> to everybody.
      </Text>
    </Alert>
  );
}
