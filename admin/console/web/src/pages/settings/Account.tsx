// The account itself: its name, and whether its calls pass.
import { Button, Group, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { api, post, take } from "../../api/client";
import { useMe } from "../../api/me";
import { useAccount, useChange } from "../../api/queries";
import { Box } from "../../parts/Card";
import { Confirm, WhatStops } from "../../parts/Confirm";
import { Field } from "../../parts/controls";
import { Form } from "../../parts/Form";
import { Failure } from "../../parts/Say";
import { quote } from "../../parts/Same";
import { AccountSwitches } from "./AccountSwitches";
import { CloseAccount, usePurgeAt } from "./CloseAccount";
import { DetectSubjects } from "./DetectSubjects";
import { HelpForm } from "./HelpForm";
import { Pseudonyms } from "./Pseudonyms";
import { SameAccount } from "./SameAccount";

export function Account() {
  const { id, name, zone, frozen } = useAccount();
  const me = useMe();
  const deleted = !!usePurgeAt();
  const [text, setText] = useState(name);
  const [asking, setAsking] = useState(false);
  const save = useChange((_: void, account) => take(api.PUT("/v1/accounts/{account}", { params: { path: { account } }, body: { name: text } })));
  const freeze = useChange((_: void, account) => post(frozen ? "/v1/accounts/{account}/unfreeze" : "/v1/accounts/{account}/freeze", { account }));
  return (
    <Box>
      <Form submit={() => save.mutate()}>
        <Field label="Name" value={text} onChange={setText} readOnly={!me.can("account:write")} required />
        <TextInput label="Time zone" description="Daily and monthly totals use this time zone. It cannot be changed after the first call." value={zone} readOnly />
        <Failure error={save.error} />
        {me.can("account:write") && <Group><Button type="submit" loading={save.isPending} disabled={!text || text === name}>Save</Button></Group>}
      </Form>
      {me.can("account:read") && <HelpForm />}
      {me.can("account:read") && <AccountSwitches />}
      {me.can("account:read") && <DetectSubjects />}
      {me.can("account:read") && <Pseudonyms />}
      {me.can("account:read") && <SameAccount />}
      {me.can("account:write") && (
        <div className="danger">
          <h3>{frozen ? "The account is frozen" : "Freeze the account"}</h3>
          <Text size="sm">{frozen ? "All new calls are refused. Calls in progress are still recorded." : "Freezing refuses all new calls until you unfreeze the account. Calls in progress are still recorded."}</Text>
          {!asking && <Failure error={freeze.error} />}
          <Button mt="xs" variant="light" color={frozen ? undefined : "red"} disabled={deleted} loading={freeze.isPending} onClick={() => { if (frozen) freeze.mutate(); else setAsking(true); }}>{frozen ? "Unfreeze" : "Freeze"}</Button>
        </div>
      )}
      <CloseAccount />
      {asking && (
        <Confirm title={`Freeze ${name}?`} action="Freeze" close={() => setAsking(false)} change={freeze} same={{ cli: `account freeze ${quote(id)}`, call: { method: "POST", path: `/v1/accounts/${id}/freeze` } }}>
          All calls are refused until you unfreeze the account.<WhatStops entity={id} />
        </Confirm>
      )}
    </Box>
  );
}
