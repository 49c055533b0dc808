import { Alert, Modal, MultiSelect, Select } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useState } from "react";
import { useMaxKeyDays } from "../../api/choices";
import { post } from "../../api/client";
import { useHome } from "../../api/home";
import { longPicker } from "../../api/lists";
import { useMe } from "../../api/me";
import { isKeyRules, usePolicies } from "../../api/policies";
import { useAccount, useChange } from "../../api/queries";
import { startOfTyped } from "../../api/time";
import { budgetOptions, useBudgetList } from "../../parts/BudgetFields";
import { Check, Field } from "../../parts/controls";
import { EntityField } from "../../parts/EntityField";
import { FormDialog, SaveButtons } from "../../parts/Form";
import { More } from "../../parts/More";
import { flags, quote, Same } from "../../parts/Same";
import { useStructure } from "../../parts/useTypes";
import { optsOut } from "../policies/rules";
import { ExpiryField } from "./ExpiryField";
import { Secret } from "./Secret";

/** own: the key is the member's own, as every key is that is made without key:write. close gets the id of the new key. */
export function NewKey({ entity: given, own: fixed, close }: { entity?: string; own?: boolean; close: (id?: string) => void }) {
  const { id: account, zone } = useAccount();
  const me = useMe();
  const { goesByProjects } = useStructure();
  const chooses = !fixed && me.can("key:write");
  const [personal, setPersonal] = useState(false);
  const own = !chooses || personal;
  const places = useHome(own).data?.places ?? [];
  const [name, setName] = useState("");
  const [text, setText] = useState(given ?? (me.holds("key:write") ? "" : (me.places("key:write")[0] ?? "")));
  const [picked, setPicked] = useState<string | null>(null);
  const entity = own ? (picked ?? places[0]?.id ?? "") : text;
  const [day, setDay] = useState("");
  const [policies, setPolicies] = useState<string[]>([]);
  const [typedEntity] = useDebouncedValue(entity, 300);
  const maxDays = useMaxKeyDays({ entity: typedEntity || undefined, own, policies }, !!typedEntity || me.holds("key:write"));
  const expiry = startOfTyped(day, zone);
  const allowed = usePolicies(chooses && me.can("policy:write")).data?.items.filter((p) => !p.default && !(p.read_only && optsOut(p))) ?? [];
  const bindable = allowed.filter((p) => !isKeyRules(p.id!));
  const list = useBudgetList([], { note: "Optional limits for this key alone. Team and account budgets still apply." });
  const body = { name, entity, own: own || undefined, policies, budgets: list.budgets, expires_at: expiry };
  const create = useChange((_: void, a) => post("/v1/accounts/{account}/keys", { account: a }, body));
  const made = create.data, budget = budgetOptions(list.budgets);
  if (made) {
    return (
      <Modal opened onClose={() => close(made.id)} title={`Key “${made.name}”`} size="xl" closeOnClickOutside={false} closeOnEscape={false}>
        <Secret secret={made.secret} expires={made.expires_at} close={() => close(made.id)} />
      </Modal>
    );
  }
  return (
    <FormDialog title={chooses || fixed ? "New key" : "New personal key"} size="lg" close={() => close()} submit={() => create.mutate()}>
      <Field label="Name" placeholder={own ? "laptop" : "nightly-report"} value={name} onChange={setName} required data-autofocus />
      {own
        ? <Select
          {...longPicker}
          searchable={places.length > 8}
          label="Charged to"
          description="Its calls also count toward your own budgets."
          value={entity || null}
          onChange={setPicked}
          data={places.map((p) => ({ value: p.id, label: p.name || p.id }))}
        />
        : <EntityField label="Charged to" description={goesByProjects ? "Usually a project." : "Usually a team."} value={text} onChange={setText} required />}
      {chooses && me.sees("home") && <Check label="This is my personal key" checked={personal} onChange={setPersonal} />}
      {!chooses && !fixed && (
        <Alert variant="light" p="xs">
          Your own limit also applies to this key, even if the key has a larger budget. To run a service, ask an owner or an admin for a shared key.
        </Alert>
      )}
      <More isSet={!!day || !!maxDays || policies.length > 0 || list.isSet} hasError={list.hasError}>
        <ExpiryField day={day} onChange={setDay} maxDays={maxDays} />
        {chooses && bindable.length > 0 && <MultiSelect
          {...longPicker}
          label="Policies"
          placeholder={policies.length ? "" : "None"}
          value={policies}
          onChange={setPolicies}
          data={bindable.map((p) => ({ value: p.id!, label: p.name || p.id! }))}
        />}
        {list.fields}
      </More>
      <SaveButtons save={create} label="Create" disabled={!name || !entity || !list.valid || expiry === undefined} close={() => close()} />
      {list.valid && <Same cli={budget && `key create ${quote(account)} ${quote(entity || "ENTITY")} ${quote(name || "NAME")}${flags({ "expires-at": day, policy: policies, own, ...budget })}`}
        call={{ method: "POST", path: `/v1/accounts/${account}/keys`, body }} />}
    </FormDialog>
  );
}
