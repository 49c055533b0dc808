// Adds bindings to a policy: from its panel, or for the keys that are selected.
import { Button, Group, Modal, Select, Stack } from "@mantine/core";
import { useState } from "react";
import { To } from "../../address";
import { get, type Schemas } from "../../api/client";
import { put, send } from "../../api/edit";
import { longPicker, mostDrawn } from "../../api/lists";
import { useMe } from "../../api/me";
import { useNames } from "../../api/names";
import { isKeyRules, usePolicies } from "../../api/policies";
import { live, useAccount, useAsk } from "../../api/queries";
import { stoppedByPolicy } from "../../api/stops";
import { count } from "../../api/words";
import { Objected, useCheckedSave } from "../../parts/CheckedSave";
import { EntitiesField } from "../../parts/EntityField";
import { FormDialog, SaveButtons } from "../../parts/Form";
import { objectionTo } from "../../parts/Preview";
import { Failure, Note, Result, Warnings } from "../../parts/Say";
import { writeOf } from "../../tasks/steps";
import { SameSteps } from "../../tasks/TaskForm";
import { bindingOf, optsOut, rules, type Policy } from "./rules";
import { bindStep } from "./useAppliesTo";

type Bindings = Schemas["Bindings"];

/** How many of the selected keys the form names. */
const mostNamed = 10;

const readBindings = (account: string, id: string) =>
  get("/v1/accounts/{account}/policies/{id}/bindings", { account, id });

/** A policy's bindings. Those of a large plan are not polled. */
export function useBindings(id: string) {
  const isLarge = (b?: Bindings) => (b?.keys?.length ?? 0) + (b?.entities?.length ?? 0) > mostDrawn;
  return useAsk(["policy", id, "bindings"], (account) => readBindings(account, id), {
    refetchInterval: (q) => (isLarge(q.state.data) ? false : live),
  });
}

/** Whether somebody who may write policies can change a policy's bindings. */
export const isBindable = (p: Policy) => !p.read_only || (!p.default && !optsOut(p));

/** Binds in one write, after a look at whom that would stop. */
function useBind(policy: Policy | undefined, ids: string[], then: (stored: Bindings) => void) {
  const readsCalls = useMe().holds("ledger:read");
  const id = policy?.id ?? "";
  async function check(account: string) {
    const stored = await readBindings(account, id);
    const before = { keys: stored.keys ?? [], entities: stored.entities ?? [] };
    const after = bindingOf(...new Set([...before.keys, ...before.entities, ...ids]));
    const stopped = readsCalls
      ? await stoppedByPolicy(account, id, { policy: policy!, bindings: after }, { policy: policy!, bindings: before })
      : undefined;
    return (
      stopped ??
      objectionTo(
        put(["accounts", account, "policies", id, "bindings"], after),
        "A stricter policy also applies",
        "no_effect",
      )
    );
  }
  const save = async (account: string) => then((await send(writeOf(bindStep(account, id, ...ids)))) as Bindings);
  return useCheckedSave({ of: [id, ids], check, save });
}

export function BindTo({ policy }: { policy: Policy }) {
  const [ids, setIDs] = useState<string[]>([]);
  const [warnings, setWarnings] = useState<string[] | null>();
  const bind = useBind(policy, ids, (stored) => {
    setIDs([]);
    setWarnings(stored.warnings);
  });
  return (
    <>
      <EntitiesField size="xs" label="Bind to" placeholder="Teams or keys" value={ids} onChange={setIDs} />
      <Group>
        <Button
          variant="light"
          loading={bind.isPending}
          disabled={!ids.length}
          onClick={bind.objection ? bind.anyway : bind.submit}
        >
          {bind.objection ? "Bind anyway" : "Bind"}
        </Button>
      </Group>
      <Failure error={bind.error} />
      {bind.saved && !ids.length && <Result>The policy is bound, and applies from the next call.</Result>}
      <Warnings of={warnings} />
      {bind.objection && <Objected to={bind.objection} />}
    </>
  );
}

export function BindKeys({ keys, then, close }: { keys: string[]; then: () => void; close: () => void }) {
  const { id: account } = useAccount();
  const { data, error } = usePolicies();
  const isForKeys = (p: Policy) => !p.default && !p.allowance && !isKeyRules(p.id!);
  const offered = data?.items.filter((p) => isForKeys(p) && isBindable(p));
  const [chosen, choose] = useState<string | null>(null);
  const policy = offered?.find((p) => p.id === chosen);
  const named = keys.slice(0, mostNamed);
  const { name } = useNames(named);
  const [bound, setBound] = useState<{ keys: number; warnings: Bindings["warnings"] }>();
  const bind = useBind(policy, keys, (stored) => {
    setBound({ keys: keys.length, warnings: stored.warnings });
    then();
  });
  if (bound) {
    return (
      <Modal opened onClose={close} title={`${count(bound.keys, "key")} bound`}>
        <Stack gap="sm">
          <Result>
            “{policy?.name || chosen}” applies to {count(bound.keys, "key")} from the next call.
          </Result>
          <Warnings of={bound.warnings} />
          <Group justify="end">
            <Button onClick={close} data-autofocus>
              Done
            </Button>
          </Group>
        </Stack>
      </Modal>
    );
  }
  return (
    <FormDialog title={`Bind ${count(keys.length, "key")} to a policy`} close={close} submit={bind.submit}>
      <Failure error={error} />
      <Note>
        {named.map((id) => name(id)).join(", ")}
        {keys.length > named.length && ` and ${keys.length - named.length} more`}
      </Note>
      <Select
        {...longPicker}
        label="Policy"
        value={chosen}
        onChange={choose}
        data={offered?.map((p) => ({ value: p.id!, label: p.name || p.id! }))}
      />
      {offered?.length === 0 && (
        <Note>
          There is no policy for keys yet.{" "}
          <To page="policies" q={{ new: "policy" }} underline="always">
            Create one
          </To>
          .
        </Note>
      )}
      {policy && <Note>{rules(policy).join(" · ")}</Note>}
      <SaveButtons save={bind} label="Bind" disabled={!policy} close={close} />
      {policy && <SameSteps steps={[bindStep(account, policy.id!, ...keys)]} />}
    </FormDialog>
  );
}
