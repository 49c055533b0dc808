// What is done to an entity itself: something new below it, another name or place, and its end.
import { Group, Select, Text } from "@mantine/core";
import { useState } from "react";
import { useAddress } from "../address";
import { post } from "../api/client";
import { edit, put, useCreation } from "../api/edit";
import { useMay, useMayBelow, useMe } from "../api/me";
import { useAccount, useChange, type Kin } from "../api/queries";
import { stoppedByMove } from "../api/stops";
import { slug } from "../api/words";
import { place } from "../place";
import { Actions } from "./Actions";
import { ChangePlan } from "./ChangePlan";
import { useCheckedSave } from "./CheckedSave";
import { Confirm, WhatStops } from "./Confirm";
import { Field } from "./controls";
import { CostCenter } from "./CostCenter";
import { EntityField } from "./EntityField";
import { FormDialog, SaveButtons } from "./Form";
import { More } from "./More";
import { SwitchForm, useMaySwitch } from "./Observing";
import { quote, Same } from "./Same";
import { useStructure, useTypes, useUnusedTypes } from "./useTypes";
import { Taken } from "./Taken";

type Doing = "add" | "rename" | "center" | "plan" | "move" | "switch" | "archive";

export function EntityMenu({ of: k }: { of: Kin }) {
  const { id: account } = useAccount();
  const [doing, setDoing] = useState<Doing>();
  const close = () => setDoing(undefined);
  const mayBind = useMay("policy:write", k.id);
  const writes = useMay("entity:write", k.id) && !!k.parent;
  const books = useMe().holds("ledger:book") && !!k.parent;
  const maySwitch = useMaySwitch(k.id) && !k.archived;
  const { usual } = useChildTypes(k);
  const mayAdd = useMayBelow("entity:write", k.id) && !!usual && !k.archived && (k.type !== "team" || !!place.root);
  return (
    <>
      <Actions of={k.name || k.id} items={[
        { may: mayAdd, label: `Add ${(usual?.name || usual?.id)?.toLowerCase()}`, run: () => setDoing("add") },
        { may: writes, label: "Rename", run: () => setDoing("rename") },
        { may: writes || books, label: "Cost center", run: () => setDoing("center") },
        { may: writes && mayBind, label: "Policies", run: () => setDoing("plan") },
        { may: maySwitch, label: "Enforcement", run: () => setDoing("switch") },
        { may: writes && !k.archived, label: "Move", run: () => setDoing("move") },
        { may: writes && !k.archived, label: "Archive", run: () => setDoing("archive"), danger: true },
      ]} />
      {doing === "add" && <NewEntity parent={k} close={close} />}
      {doing === "rename" && <Rename of={k} close={close} />}
      {doing === "center" && <CostCenter of={k} close={close} />}
      {doing === "plan" && <ChangePlan of={k} close={close} />}
      {doing === "switch" && <SwitchForm of={k} close={close} />}
      {doing === "move" && <Move of={k} close={close} />}
      {doing === "archive" && (
        <Confirm title={`Archive ${k.name || k.id}?`} action="Archive" close={close} same={{ cli: `entity archive ${quote(account)} ${quote(k.id)}`, call: { method: "POST", path: `/v1/accounts/${account}/entities/${k.id}/archive` } }}>
          Its calls are refused, and so are those of {k.children ? <b>everything below it</b> : "its keys"}. It can be restored.<WhatStops entity={k.id} />
        </Confirm>
      )}
    </>
  );
}

/** The types that may hang below an entity, and the one that usually does. */
export function useChildTypes(parent?: Pick<Kin, "type">) {
  const all = useTypes();
  const types = all.filter((t) => !t.parents?.length || t.parents.includes(parent?.type ?? ""));
  const depth = all.find((t) => t.id === parent?.type)?.depth ?? -1;
  const deeper = types.filter((t) => t.depth > depth);
  const unused = useUnusedTypes();
  const common = deeper.find((t) => t.id !== "customer" && !unused.includes(t.id)); // every setup has customers, and few sell
  const expectsProject = useStructure().lacksTeams && parent?.type === "org";
  const project = expectsProject ? types.find((t) => t.id === "project") : undefined;
  return { types, usual: project ?? common ?? deeper[0] ?? types[0] };
}

type NewEntityProps = {
  parent: Pick<Kin, "id" | "name" | "type">;
  firstType?: string;
  /** The form offers no other type. */
  onlyType?: string;
  /** Opens the new entity. Without it, the tree does. */
  then?: (id: string) => void;
  close: () => void;
};

export function NewEntity({ parent, firstType, onlyType, then, close }: NewEntityProps) {
  const { id: account } = useAccount();
  const { set, query } = useAddress();
  const { types, usual } = useChildTypes(parent);
  const [chosen, setType] = useState(firstType);
  const [name, setName] = useState("");
  const [text, setID] = useState<string>();
  const type = onlyType ?? chosen ?? usual?.id ?? "";
  const id = text ?? slug(name);
  const body = { entities: [{ id, type, parent: parent.id, name }] };
  const call = { ...put(["accounts", account, "entities"], body), create_only: true };
  const creation = useCreation(id);
  const isCustomer = type === "customer" && !place.root;
  const existing = isCustomer ? { by: "customer", page: "customers", q: { customer: id } } : { by: "place", page: "budgets", q: { entity: id }, close };
  const taken = creation.taken && <Taken says="This ID is taken. Choose another." {...existing} />;
  const showsID = type === "customer" || !!place.root; // a vendor’s program names these by ID
  const idField = <Field label="ID" description="Applications use it in API calls. It cannot be changed." value={id} onChange={setID} error={taken} required />;
  function showInTree() {
    set({ new: undefined, entity: id, open: [query.open, parent.id === account ? "" : parent.id].filter(Boolean).join(",") });
    close();
  }
  const create = useChange((_: void) => creation.send(call), () => (then ?? showInTree)(id));
  return (
    <FormDialog title={`New ${(types.find((t) => t.id === type)?.name || type).toLowerCase()} in ${parent.name || parent.id}`} close={close} submit={() => create.mutate()}>
      <Group grow align="start">
        <Field label="Name" placeholder={type === "customer" ? "Globex" : "Research"} value={name} onChange={setName} required data-autofocus />
        {!onlyType && <Select label="Type" value={type} onChange={(v) => v && setType(v)} data={types.map((t) => ({ value: t.id, label: t.name || t.id }))} />}
      </Group>
      {showsID ? idField : <More hasError={creation.taken}>{idField}</More>}
      <SaveButtons save={create} label="Create" disabled={!id || !type} close={close} />
      <Same cli={`entity set ${quote(account)} ${quote(id || "ID")} ${quote(type || "TYPE")} --parent ${quote(parent.id)}${name ? ` --name ${quote(name)}` : ""}`} call={call} />
    </FormDialog>
  );
}

function Rename({ of: k, close }: { of: Kin; close: () => void }) {
  const [name, setName] = useState(k.name);
  const save = useChange((_: void, a) => edit(["accounts", a, "entities"], { entities: [{ id: k.id, name: k.name }] }, { entities: [{ id: k.id, name }] }), close);
  return (
    <FormDialog title={`Rename ${k.name || k.id}`} close={close} submit={() => save.mutate()}>
      <Field label="Name" description={`Its ID stays “${k.id}”.`} value={name} onChange={setName} required data-autofocus />
      <SaveButtons save={save} label="Save" disabled={name === k.name} close={close} />
    </FormDialog>
  );
}

function Move({ of: k, close }: { of: Kin; close: () => void }) {
  const { id: account } = useAccount();
  const [parent, setParent] = useState("");
  const move = useCheckedSave({
    of: parent, then: close, check: () => stoppedByMove(account, k.id, parent),
    save: () => post("/v1/accounts/{account}/entities/{id}/move", { account, id: k.id }, { parent }),
  });
  return (
    <FormDialog title={`Move ${k.name || k.id}`} close={close} submit={move.submit}>
      <EntityField label="New parent" value={parent} onChange={setParent} required data-autofocus />
      <Text size="sm">Everything it contains moves too. Future calls are charged to the budgets above its new position. Past spend does not move.</Text>
      <SaveButtons save={move} label="Move" disabled={!parent} close={close} />
      <Same cli={`entity move ${quote(account)} ${quote(k.id)} ${quote(parent || "PARENT")}`} call={{ method: "POST", path: `/v1/accounts/${account}/entities/${k.id}/move`, body: { parent } }} />
    </FormDialog>
  );
}
