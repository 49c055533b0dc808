// Where the account's people get help.
import { Button, Group } from "@mantine/core";
import { useState } from "react";
import { api, take } from "../../api/client";
import { useMe } from "../../api/me";
import { useAccount, useChange } from "../../api/queries";
import { Field } from "../../parts/controls";
import { Form } from "../../parts/Form";
import { Failure } from "../../parts/Say";

export function HelpForm() {
  const { help } = useAccount();
  const writes = useMe().can("account:write");
  const [edited, setEdited] = useState<{ help_text?: string; help_url?: string }>({}); // what is left out stays
  const save = useChange((_: void, account) =>
    take(api.PUT("/v1/accounts/{account}", { params: { path: { account } }, body: edited })),
  );
  const text = edited.help_text ?? help.text;
  const url = edited.help_url ?? help.url;
  return (
    <Form mt="lg" submit={() => save.mutate()}>
      <Field
        label="Help text"
        description="Shown on the Home page, and added to the error message of refused calls."
        placeholder="e.g. Questions? Ask in #ai-help."
        readOnly={!writes}
        value={text}
        onChange={(text) => setEdited({ ...edited, help_text: text })}
      />
      <Field
        label="Help link"
        type="url"
        placeholder="https://…"
        readOnly={!writes}
        value={url}
        onChange={(text) => setEdited({ ...edited, help_url: text })}
      />
      <Failure error={save.error} />
      {writes && (
        <Group>
          <Button type="submit" loading={save.isPending} disabled={text === help.text && url === help.url}>
            Update help
          </Button>
        </Group>
      )}
    </Form>
  );
}
