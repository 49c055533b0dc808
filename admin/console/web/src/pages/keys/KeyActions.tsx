// Editing, delegating and moving a key, and bringing back one that has stopped.
import { Anchor } from "@mantine/core";
import { useState } from "react";
import { To } from "../../address";
import type { Schemas } from "../../api/client";
import { put, send } from "../../api/edit";
import { useChain, useMay, useMe } from "../../api/me";
import { useAccount, useChange } from "../../api/queries";
import { isoDay, startOfTyped } from "../../api/time";
import { Confirm } from "../../parts/Confirm";
import { Check, Field } from "../../parts/controls";
import { EntityField } from "../../parts/EntityField";
import { Name } from "../../parts/Name";
import { flags, quote } from "../../parts/Same";
import { Failure } from "../../parts/Say";
import { Stopped } from "../../parts/Stopped";
import { ExpiryField } from "./ExpiryField";

type Key = Schemas["Key"];

export function useLeadsKey(k: Key) {
  const approves = useMay("request:approve", k.id);
  return useMay("member:write", k.id) && approves;
}

export function DelegateRotation({ of: k }: { of: Key }) {
  const change = useChange((on: boolean, account) =>
    send(put(["accounts", account, "keys", k.id!], { leads_may_rotate: on })),
  );
  return (
    <>
      <Check
        label="Team leads may rotate it"
        description="A team lead who rotates this key can see its new secret."
        checked={!!k.leads_may_rotate}
        disabled={change.isPending}
        onChange={(on) => change.mutate(on)}
      />
      <Failure error={change.error} />
    </>
  );
}

export function EditKey({ of: k, close }: { of: Key; close: () => void }) {
  const { id: account, zone } = useAccount();
  const stored = k.expires_at ? isoDay(k.expires_at, zone) : "";
  const [name, setName] = useState(k.name ?? "");
  const [day, setDay] = useState(stored);
  const expiry = startOfTyped(day, zone);
  const isChanged = day !== stored;
  const write = put(["accounts", account, "keys", k.id!], { name, expires_at: isChanged ? expiry : undefined });
  const given = flags({ name, "expires-at": isChanged && day, "never-expires": isChanged && !day });
  return (
    <Confirm
      calm
      title={`Edit “${k.name}”`}
      action="Save"
      disabled={!name || expiry === undefined}
      close={close}
      same={{ cli: `key set ${quote(account)} ${quote(k.id!)}${given}`, call: write }}
    >
      <Field label="Name" mb="sm" value={name} onChange={setName} />
      <ExpiryField day={day} onChange={setDay} />
    </Confirm>
  );
}

/** Why a key's calls are refused, and what brings them back. */
export function KeyStopped({ of: k, edit }: { of: Key; edit?: () => void }) {
  const writes = useMay("key:write", k.id);
  const leads = useLeadsKey(k);
  const isOwn = k.member === useMe().member;
  if (k.status === "active" || k.status === "archived") return null; // StopNotice names what is archived
  const says = (
    <>
      <b>This key is {k.status},</b> so its calls are refused.
    </>
  );
  if (k.status === "revoked") return <Stopped>{says} Revoking cannot be undone, so create a new key.</Stopped>;
  if (k.owner_status) {
    const owner = (
      <To page="members" q={{ person: k.member! }} c="inherit" underline="always">
        Reinstate them
      </To>
    );
    return (
      <Stopped>
        <b>Its owner {k.owner_status === "removed" ? "was removed" : "is suspended"},</b> so its calls are refused.{" "}
        {k.owner_status === "removed" ? "Hand" : <>{owner}, or hand</>} it over if a service depends on it.
      </Stopped>
    );
  }
  if (k.owner_without_role) {
    return (
      <Stopped>
        <b>{isOwn ? "You no longer have" : "Its owner no longer has"} a role where this key is charged,</b> so its calls
        are refused. The key works again when the role is given back.{" "}
        {writes &&
          !k.parent &&
          !k.sign_in &&
          "If a service depends on this key, choose “Hand over” to make it a shared key."}
      </Stopped>
    );
  }
  if (k.parent)
    return <Stopped>{says} If its parent key still works, use the parent key to create a new child key.</Stopped>;
  if (k.status === "expired") {
    const later = edit && (
      <Anchor component="button" inherit c="inherit" underline="always" onClick={edit}>
        Choose a later date
      </Anchor>
    );
    return (
      <Stopped>
        {says} {later ?? "Create a new key, or ask an admin for a later date"}.
      </Stopped>
    );
  }
  const may = writes || (leads && !!k.disabled_by_lead);
  return (
    <Stopped
      back={{
        may,
        label: "Enable",
        post: `keys/${k.id}/enable`,
        otherwise: `Only ${k.disabled_by_lead ? "a lead or " : ""}an admin can enable it.`,
      }}
    >
      {says}
    </Stopped>
  );
}

export function MoveKey({ of: k, close }: { of: Key; close: () => void }) {
  const { id: account } = useAccount();
  const [entity, setEntity] = useState("");
  const body = { entity: entity.trim() };
  const spent = useChain(body.entity).data?.items.find((place) => place.budgets.some((b) => b.refusing && !b.subject));
  const same = {
    cli: `key move ${quote(account)} ${quote(k.id!)} ${quote(body.entity || "ENTITY")}`,
    call: { method: "POST", path: `/v1/accounts/${account}/keys/${k.id}/move`, body },
  };
  return (
    <Confirm
      calm
      title={`Move “${k.name}”`}
      action="Move"
      disabled={!body.entity || body.entity === k.entity}
      close={close}
      same={same}
    >
      <EntityField label="Charge to" placeholder="A team" mb="sm" value={entity} onChange={setEntity} />
      <ul className="says">
        <li>
          From now on, the key’s calls fall under the budgets and policies of the team or customer that you move it to.
        </li>
        {spent && (
          <li className="full">
            A budget of {spent.name || spent.id} is used up, so calls that count toward that budget are refused.
          </li>
        )}
        <li>The key keeps its secret, its own budgets and policies, and its child keys.</li>
        <li>
          What it has spent stays with <Name id={k.entity} />.
        </li>
      </ul>
    </Confirm>
  );
}
