// The models that only some teams may call, as one team has them.
import { Button, Text } from "@mantine/core";
import { useState } from "react";
import { To } from "../../address";
import { useMe } from "../../api/me";
import { usePolicies } from "../../api/policies";
import { useAccount, type Kin } from "../../api/queries";
import { slug } from "../../api/words";
import { Card } from "../../parts/Card";
import { useCheckedSave } from "../../parts/CheckedSave";
import { Field } from "../../parts/controls";
import { FormDialog, SaveButtons } from "../../parts/Form";
import { Name } from "../../parts/Name";
import { WritePreview } from "../../parts/Preview";
import { quote, Same } from "../../parts/Same";
import { Note } from "../../parts/Say";
import { create, writeOf, pathOf, put, run } from "../../tasks/steps";
import { useCreation } from "../../api/edit";
import { type Policy } from "../policies/rules";

export function Models({ chain }: { chain: Kin[] }) {
  const me = useMe();
  const policies = usePolicies(me.can("policy:read")).data?.items;
  const [open, setOpen] = useState(false);
  if (!policies) return null;
  const enforced = policies.filter((p) => !p.unbound && p.mode !== "observe");
  const restricting = enforced.filter((p) => p.models_except?.length && p.models?.block?.length);
  const restrict = me.holds("policy:write") && (
    <Button variant="subtle" size="compact-xs" onClick={() => setOpen(true)}>
      Restrict a model
    </Button>
  );
  return (
    <Card title="Restricted models" tools={restrict}>
      {!restricting.length && <Note>No models are restricted to specific teams.</Note>}
      {restricting.map((p) => (
        <Text key={p.id} size="sm">
          <To page="policies" q={{ policy: p.id }}>
            {p.models!.block!.join(", ")}
          </To>
          : only for <Name id={p.models_except} />
        </Text>
      ))}
      {open && <Restrict team={chain.at(-1)!} policies={policies} close={() => setOpen(false)} />}
    </Card>
  );
}

function Restrict({ team, policies, close }: { team: Kin; policies: Policy[]; close: () => void }) {
  const { id: account } = useAccount();
  const [text, setText] = useState("");
  const model = text.trim();
  const blocksOnlyIt = (p: Policy) => p.models?.block?.join() === model && !p.models.allow?.length;
  const freeID = (id: string): string =>
    policies.some((p) => p.id === id && !blocksOnlyIt(p)) ? freeID(`${id}-2`) : id;
  const id = freeID(slug(`restricted ${model}`));
  const stored = policies.find((p) => p.id === id);
  const path = pathOf(account, "policies", id);
  const write = stored
    ? put(undefined, path, { models_except: [team.id] }, { models_except: [] })
    : create(undefined, path, { models: { block: [model] }, models_except: [team.id] });
  const bind = put(undefined, `${path}/bindings`, { entities: [account] }, { entities: [] });
  const creation = useCreation();
  const save = useCheckedSave({ of: write, then: close, save: () => run([write, bind], creation.send) });
  const name = team.name || team.id;
  const others = stored?.models_except?.filter((other) => other !== team.id) ?? [];
  return (
    <FormDialog title={`Restrict a model to ${name}`} close={close} submit={() => model && save.submit()}>
      <Field
        label="Model"
        description="A name, or a pattern with *."
        placeholder="claude-opus-*"
        value={text}
        onChange={setText}
        data-autofocus
      />
      <Text size="sm">
        The members and shared keys of <Name id={[team.id, ...others]} /> can call this model. Everybody else is refused
        from now on.
      </Text>
      <WritePreview write={!!model && writeOf(write)} />
      <SaveButtons save={save} label="Restrict" disabled={!model} close={close} />
      <Same
        previewed
        cli={`policy restrict ${quote(account)} ${quote(model || "MODEL")} --to ${quote(team.id)} --id ${quote(id)}`}
        call={write.call}
        further={[bind.call]}
      />
    </FormDialog>
  );
}
