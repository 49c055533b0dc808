// Whether people are kept out of the account's history, and the way to erase one.
import { Group, Stack, Switch } from "@mantine/core";
import { get } from "../../api/client";
import { edit } from "../../api/edit";
import { useMe } from "../../api/me";
import { people } from "../../api/pseudonyms";
import { useAsk, useChange } from "../../api/queries";
import { EraseButton } from "../../parts/Erase";
import { Failure } from "../../parts/Say";

export function Pseudonyms() {
  const me = useMe();
  const { data, error } = useAsk(["account"], (account) => get("/v1/accounts/{account}", { account }), { refetchInterval: false });
  const present = data?.pseudonymize ?? [], on = people.every((subject) => present.includes(subject));
  const others = present.filter((subject) => !people.includes(subject)), next = on ? others : [...people, ...others];
  const save = useChange((_: void, account) => edit(["accounts", account], { pseudonymize: present }, { pseudonymize: next }));
  const besides = on ? others : present;
  return (
    <Stack gap="xs" mt="lg">
      <Switch label="Use pseudonyms for members and end users" checked={on} disabled={!data || save.isPending || !me.can("account:write")} onChange={() => save.mutate()}
        description={`New ledger lines and the audit trail store a number such as ~17 instead of a name, so that a person can be erased later. The console and reports still show names; the archive has only numbers.${besides.length ? ` ${on ? "Pseudonyms are also used" : "Pseudonyms are currently used only"} for ${besides.join(", ")}.` : ""}`} />
      <Failure error={error ?? save.error} />
      <Group><EraseButton /></Group>
    </Stack>
  );
}
