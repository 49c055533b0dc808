// Whom a policy applies to. "Everybody" is a binding to the account, and not `default`: an account has one default, so
// a second rule for everybody would end the first.
import { Group, Radio } from "@mantine/core";
import { useState } from "react";
import type { Schemas } from "../../api/client";
import { useMe } from "../../api/me";
import { useAccount } from "../../api/queries";
import { EntitiesField } from "../../parts/EntityField";
import { flags, quote } from "../../parts/Same";
import { pathOf, put, type Step } from "../../tasks/steps";
import { bindingOf, noBindings, type Policy } from "./rules";
import type { Sharing } from "./useRates";

/** Adds bindings, and keeps the others. */
export function bindStep(account: string, policy: string, ...to: string[]): Step {
  const binding = bindingOf(...to);
  const cli = `policy bind ${[account, policy, ...binding.entities].map(quote).join(" ")}${flags({ key: binding.keys })}`;
  return put(cli, pathOf(account, "policies", policy, "bindings"), binding, noBindings);
}

/** `stored` are the bindings of a policy that exists. Its panel changes them one by one. */
export function useAppliesTo(id: string, policy: Policy, stored?: Schemas["Bindings"]) {
  const { id: account } = useAccount();
  const reachesAccount = useMe().holds("policy:write");
  const [choice, setChoice] = useState<string>();
  const [places, setPlaces] = useState<string[]>([]);
  const wasForEverybody = !!stored?.entities?.includes(account);
  const chosen = choice ?? (wasForEverybody ? "everybody" : "some");
  const asks = !policy.default && !policy.allowance; // a plan applies to the customers who are put on it
  const targets = chosen === "everybody" ? [account] : places;
  const adds = asks && !wasForEverybody && targets.length > 0;
  const narrows = asks && wasForEverybody && chosen === "some";

  const added = adds ? bindingOf(...targets) : noBindings;
  const kept = stored?.entities?.filter((entity) => !narrows || entity !== account) ?? [];
  const bindings = { keys: [...(stored?.keys ?? []), ...added.keys], entities: [...kept, ...added.entities] };
  const everybody = bindings.entities.includes(account);
  const hasOnlyKeys = bindings.keys.length > 0 && bindings.entities.length === 0;
  const eachBinding = policy.allowance ? "for each customer" : "for each chosen team or key";
  const sharing: Sharing = {
    bindingLabel: everybody || policy.default ? "shared by everybody" : eachBinding,
    implied: policy.default || hasOnlyKeys ? "key" : "binding",
    ofNew: everybody ? "key" : undefined,
    ofStored: everybody && !wasForEverybody ? "key" : undefined,
  };

  let step: Step | undefined;
  if (adds) step = bindStep(account, id, ...targets);
  if (narrows) step = put(undefined, pathOf(account, "policies", id, "bindings"), noBindings, bindingOf(account));

  const fields = asks && (
    <>
      {reachesAccount && (
        <Radio.Group label="Applies to" value={chosen} onChange={setChoice}>
          <Group mt={4}>
            <Radio value="everybody" label="Everybody" />
            <Radio value="some" label="Chosen teams or keys" />
          </Group>
        </Radio.Group>
      )}
      {!stored && chosen === "some" && (
        <EntitiesField
          label={reachesAccount ? "Teams or keys" : "Applies to"}
          placeholder={places.length ? "Add another" : "Nobody yet: type to find a team or a key"}
          value={places}
          onChange={setPlaces}
        />
      )}
    </>
  );
  return { fields, bindings, everybody, sharing, step };
}
