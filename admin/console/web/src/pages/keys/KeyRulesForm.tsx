// A key's own models and rate limits are a policy that is bound to that key alone. The form never changes a policy that
// other callers meet, or one that was set from above: it adds another, and both apply.
import { Modal, TagsInput, Text } from "@mantine/core";
import { useState } from "react";
import { del, get, type Schemas } from "../../api/client";
import { useEdit } from "../../api/edit";
import { keyRulesPrefix } from "../../api/policies";
import { useAccount, useAsk } from "../../api/queries";
import { useCheckedSave } from "../../parts/CheckedSave";
import { Form, SaveButtons } from "../../parts/Form";
import { flags, quote } from "../../parts/Same";
import { Loading } from "../../parts/Say";
import { pathOf, put, run } from "../../tasks/steps";
import { SameSteps } from "../../tasks/TaskForm";
import { rules, type Policy } from "../policies/rules";
import { bindStep } from "../policies/useAppliesTo";
import { rateFlags, useRates } from "../policies/useRates";

type Props = { of: Schemas["Key"]; close: () => void };
type OwnPolicy = { id: string; stored?: Policy };

/** The key's own policy that the caller may change, or else a free id for it. */
async function findOwnPolicy(account: string, key: string): Promise<OwnPolicy> {
  const prefix = keyRulesPrefix(key);
  const query = { limit: 1000 };
  const { items } = await get("/v1/accounts/{account}/policies", { account }, query);
  const named = items.filter((p) => p.id!.startsWith(prefix));
  const editable = named.filter((p) => !p.read_only && !p.default && p.mode !== "observe");
  for (const stored of editable) {
    const path = { account, id: stored.id! };
    const bound = await get("/v1/accounts/{account}/policies/{id}/bindings", path);
    const isOnlyOfKey = bound.keys?.join() === key && !bound.entities?.length;
    if (isOnlyOfKey) return { id: path.id, stored };
  }
  const freeID = (id: string): string => (named.some((p) => p.id === id) ? freeID(`${id}-2`) : id);
  return { id: freeID(prefix) };
}

const readOnce = { refetchInterval: false, refetchOnWindowFocus: false, gcTime: 0 } as const;

export function KeyRulesForm({ of: k, close }: Props) {
  const { data, error } = useAsk(["own policy", k.id], (account) => findOwnPolicy(account, k.id!), readOnce);
  return (
    <Modal opened onClose={close} title={`Rules of “${k.name}”`} size="lg">
      <Loading of={data} error={error} rows={4} />
      {data && <Fields key={data.id} of={k} close={close} {...data} />}
    </Modal>
  );
}

function Fields({ of: k, close, id, stored }: Props & OwnPolicy) {
  const { id: account } = useAccount();
  const [allow, setAllow] = useState(stored?.models?.allow ?? []);
  const [block, setBlock] = useState(stored?.models?.block ?? []);
  const rates = useRates(stored?.rate_limits);
  const body: Policy = { name: k.name, models: { allow, block }, rate_limits: rates.limits };
  const { from } = useEdit(!!stored, body);
  const options = flags({ name: k.name, "allow-model": allow, "block-model": block, rate: rateFlags(rates.limits) });
  const cli = stored ? undefined : `policy set ${quote(account)} ${quote(id)}${options}`;
  // A binding that is sent again becomes its sender's, so a project's admin cannot undo what an owner saves here.
  const steps = [put(cli, pathOf(account, "policies", id), body, from), bindStep(account, id, k.id!)];

  async function write() {
    await run(steps);
    const saved = await get("/v1/accounts/{account}/policies/{id}", { account, id });
    if (rules(saved).length === 0) await del("/v1/accounts/{account}/policies/{id}", { account, id });
  }
  const save = useCheckedSave({ of: body, save: write, then: close });
  return (
    <Form submit={save.submit}>
      <Text size="sm">
        These rules apply to this key only. Policies still apply too, as do any rules that a higher-level admin has set.
      </Text>
      <TagsInput
        label="Allowed models"
        placeholder={allow.length ? "" : "All, or e.g. openai/*"}
        value={allow}
        onChange={setAllow}
      />
      <TagsInput
        label="Blocked models"
        placeholder={block.length ? "" : "e.g. gpt-4o"}
        value={block}
        onChange={setBlock}
      />
      {rates.fields}
      <SaveButtons save={save} label="Save" disabled={!rates.valid} close={close} />
      {rates.valid && <SameSteps steps={steps} />}
    </Form>
  );
}
