// What each role allows: the built-in ones, and those of the account.
import { Badge, Group, MultiSelect, Select } from "@mantine/core";
import { useState } from "react";
import { useNamedEdit } from "../api/edit";
import { useMe } from "../api/me";
import { useAccount, useChange } from "../api/queries";
import { nameOfRole, oneOf, permissions, permissionsAt, useRoles, type Role } from "../api/roles";
import { slug } from "../api/words";
import { Confirm } from "./Confirm";
import { EditOrDelete, Field, SmallButton } from "./controls";
import { FormDialog, SaveButtons } from "./Form";
import { quote, replacing, Same } from "./Same";
import { Note } from "./Say";
import { useOfferedTypes, useTypes, useUnusedTypes } from "./useTypes";
import { Taken } from "./Taken";

export function Roles() {
  const roles = useRoles();
  const types = useTypes();
  const unused = useUnusedTypes();
  const listed = roles.filter((r) => !(r.id === "org_admin" && unused.includes("org")));
  const tierOf = (r: Role) => (r.builtin && r.tier === "project" && unused.includes("project") ? "team" : r.tier); // built-in roles are held at either
  const me = useMe();
  const { id: account } = useAccount();
  const [editing, setEditing] = useState<Role | "new">();
  const [deleting, setDeleting] = useState<Role>();
  const writes = me.holds("role:write");
  return (
    <section className="card" aria-label="Roles">
      <header><Note>A role is granted for one part of the account, such as a team, and applies to everything in it.</Note>{writes && <div className="card-tools"><SmallButton onClick={() => setEditing("new")}>New role</SmallButton></div>}</header>
      <div className="table-scroll" tabIndex={0}><table aria-label="Roles">
        <thead><tr><th scope="col">Role</th><th scope="col" className="text">Held at</th><th scope="col" className="text">Permissions</th><th scope="col"><span className="unseen">Actions</span></th></tr></thead>
        <tbody>{listed.map((r) => (
          <tr key={r.id}>
            <th scope="row">{nameOfRole(roles, r.id!, tierOf(r))} {r.builtin && <Badge size="xs" variant="light" color="gray">built in</Badge>}</th>
            <td className="text">{oneOf(types.find((t) => t.id === tierOf(r))?.name || tierOf(r))}</td>
            <td className="text dim">{says(r)}</td>
            <td>{writes && !r.builtin && <EditOrDelete name={r.name} edit={() => setEditing(r)} remove={() => setDeleting(r)} />}</td>
          </tr>
        ))}</tbody>
      </table></div>
      {editing && <RoleForm of={editing === "new" ? undefined : editing} close={() => setEditing(undefined)} />}
      {deleting && <Confirm title={`Delete the role “${deleting.name}”?`} action="Delete" close={() => setDeleting(undefined)} same={{ cli: `role delete ${quote(account)} ${quote(deleting.id!)}`, call: { method: "DELETE", path: `/v1/accounts/${account}/roles/${deleting.id}` } }}>A role in use cannot be deleted: remove it from its members first.</Confirm>}
    </section>
  );
}

const reads = Object.keys(permissions).filter((p) => p.endsWith(":read"));

/** What can be changed, and what only seen: each thing once. */
function says(r: Role): string {
  const all = r.permissions;
  if (all.length >= Object.keys(permissions).length) return "everything";
  if (reads.every((p) => all.includes(p)) && all.every((p) => p.endsWith(":read"))) return "see everything, and change nothing";
  const writes = all.filter((p) => !p.endsWith(":read")), only = all.filter((p) => p.endsWith(":read") && !all.includes(p.replace(":read", ":write")));
  return [...writes, ...only].map((p) => permissions[p] ?? p).join(", ");
}

function RoleForm({ of: r, close }: { of?: Role; close: () => void }) {
  const { id: account } = useAccount();
  const types = useOfferedTypes(r?.tier);
  const [name, setName] = useState(r?.name ?? "");
  const [chosenTier, setTier] = useState(r?.tier);
  const tier = chosenTier ?? ["project", "team"].find((id) => types.some((t) => t.id === id)) ?? "account";
  const [ticked, setTicked] = useState(r?.permissions ?? []);
  // Permissions that the tier lacks are left out, and return with a tier that has them.
  function fitsTier(p: (typeof ticked)[number]) {
    const isSavedAtTier = tier === r?.tier && r.permissions.includes(p);
    return permissionsAt(tier).includes(p) || isSavedAtTier;
  }
  const chosen = ticked.filter(fitsTier);
  const setChosen = (next: typeof ticked) => setTicked([...next, ...ticked.filter((p) => !fitsTier(p))]);
  const id = r?.id ?? slug(name).replaceAll("-", "_");
  const body = { name, tier, permissions: chosen };
  const form = useNamedEdit(!!r, body, id);
  const save = useChange((_: void, a) => form.save(["accounts", a, "roles", id]), close);
  const nameError = form.taken && <Taken by="role" page="members" q={{ view: "roles" }} close={close} />;
  return (
    <FormDialog title={r ? `Edit “${r.name}”` : "New role"} size="lg" close={close} submit={() => save.mutate()}>
      <Group grow align="start">
        <Field label="Name" placeholder="Key manager" value={name} onChange={setName} error={nameError} required data-autofocus />
        <Select label="Held at" value={tier} onChange={(v) => v && setTier(v)} data={[{ value: "account", label: "the account" }, ...types.map((t) => ({ value: t.id, label: oneOf(t.name || t.id) }))]} />
      </Group>
      <MultiSelect label="Permissions" description="Each permission includes read access: a member who can approve requests can also see them." searchable placeholder={chosen.length ? "" : "Find a permission"} value={chosen} onChange={setChosen}
        data={[...new Set([...permissionsAt(tier), ...chosen])].map((value) => ({ value, label: permissions[value] ?? value }))} />
      <SaveButtons save={save} label={r ? "Save" : "Create"} disabled={!id || !chosen.length} close={close} />
      <Same cli={`role set ${quote(account)} ${quote(id || "ID")} --name ${quote(name || "NAME")} --tier ${quote(tier)} --allow ${quote(chosen.join(","))}${replacing(form.how)}`} call={{ method: "PUT", path: `/v1/accounts/${account}/roles/${id || "ID"}`, ...form.how, body }} />
    </FormDialog>
  );
}
