// The aliases that cannot fail over, each with the step that gives it a spare.
import { Badge, Button, Text } from "@mantine/core";
import { useState } from "react";
import type { Schemas } from "../api/client";
import { useMe } from "../api/me";
import type { Provider } from "../api/providers";
import { useAccount } from "../api/queries";
import { pathOf, put } from "../tasks/steps";
import { Confirm } from "./Confirm";

type Alias = Schemas["AliasWithoutSpare"];

export function AliasSpares({ providers }: { providers: Provider[] }) {
  const me = useMe();
  const [chosen, choose] = useState<Alias>();
  const aliases = providers.flatMap((p) => p.aliases_without_spare ?? []);
  const mayAdd = (a: Alias) => !!a.spare && (a.spare_own ? me.can("provider:write") : me.operates);
  return (
    <>
      {aliases.map((a) => (
        <Text key={a.detail} size="sm" mb="xs">
          <Badge component="span" size="xs" variant="light" color="yellow">
            No failover
          </Badge>{" "}
          {a.detail}{" "}
          {mayAdd(a) && (
            <Button size="compact-xs" variant="subtle" onClick={() => choose(a)}>
              Add {a.alias} to {a.spare}
            </Button>
          )}
        </Text>
      ))}
      {chosen && <AddSpare of={chosen} close={() => choose(undefined)} />}
    </>
  );
}

function AddSpare({ of: a, close }: { of: Alias; close: () => void }) {
  const { id: account } = useAccount();
  const spare = a.spare!;
  const path = a.spare_own ? pathOf(account, "providers", spare) : `/v1/providers/${encodeURIComponent(spare)}`;
  const step = put(a.command?.replace(/^bursar /, ""), path, { aliases: { [a.alias]: a.model } }, { aliases: {} });
  return (
    <Confirm title={`Add the alias “${a.alias}” to ${spare}?`} action="Add alias" calm close={close} same={step}>
      <ul className="says">
        <li>
          <b>
            Prompts for {a.alias} can then go to {spare},
          </b>{" "}
          as {a.model}. Do not add this provider if those prompts must stay in one region.
        </li>
        <li>Each provider’s Priority and Weight settings decide which provider is tried first.</li>
        {!a.spare_own && <li>All accounts can call the alias.</li>}
      </ul>
    </Confirm>
  );
}
