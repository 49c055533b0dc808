// Pausing a key and giving it more, which its team's lead may do, too; and editing, delegating and moving it.
import { Button, Checkbox, Modal, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { api, take, type Schemas } from "../../api/client";
import { put, send } from "../../api/edit";
import { useChain, useMay, useMe } from "../../api/me";
import { useAccount, useChange, type Balance } from "../../api/queries";
import { isoDay, startOfTyped } from "../../api/time";
import { budgetName } from "../../api/words";
import { Confirm } from "../../parts/Confirm";
import { EntityField } from "../../parts/EntityField";
import { Name } from "../../parts/Name";
import { RaiseForm } from "../../parts/RaiseForm";
import { flags, quote } from "../../parts/Same";
import { Failure } from "../../parts/Say";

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
      <Checkbox
        label="Team leads may rotate it"
        description="A lead who rotates it gets the new secret."
        checked={!!k.leads_may_rotate}
        disabled={change.isPending}
        onChange={(e) => change.mutate(e.currentTarget.checked)}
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
  const change = useChange<void, unknown>(() => send(write));
  const given = flags({ name, "expires-at": isChanged && day, "never-expires": isChanged && !day });
  return (
    <Confirm
      calm
      title={`Edit “${k.name}”`}
      action="Save"
      disabled={!name || expiry === undefined}
      close={close}
      change={change}
      same={{ cli: `key set ${quote(account)} ${k.id}${given}`, call: write }}
    >
      <TextInput label="Name" mb="sm" value={name} onChange={(e) => setName(e.currentTarget.value)} />
      <TextInput
        type="date"
        label="Expires"
        description={`When that day begins in ${zone}. If empty, only a policy makes it expire.`}
        value={day}
        onChange={(e) => setDay(e.currentTarget.value)}
      />
    </Confirm>
  );
}

export function PauseKey({ of: k }: { of: Key }) {
  const writes = useMay("key:write", k.id);
  const leads = useLeadsKey(k);
  const pause = useChange((off: boolean, account) => {
    const path = off ? "/v1/accounts/{account}/keys/{id}/disable" : "/v1/accounts/{account}/keys/{id}/enable";
    return take(api.POST(path, { params: { path: { account, id: k.id! } } }));
  });
  const stoppedWithOwner = !!k.owner_status && k.status !== "active";
  const disabled = k.status === "disabled";
  if (!(writes || leads) || k.parent || stoppedWithOwner) return null;
  if (disabled && !writes && !k.disabled_by_lead) {
    return (
      <Text size="sm" c="dimmed">
        An admin has disabled this key, so only an admin can enable it.
      </Text>
    );
  }
  return (
    <>
      <Button variant="default" loading={pause.isPending} onClick={() => pause.mutate(!disabled)}>
        {disabled ? "Enable" : "Disable"}
      </Button>
      {writes && k.disabled_by_lead && (
        <Button variant="default" onClick={() => pause.mutate(true)}>
          Keep leads from enabling
        </Button>
      )}
      <Failure error={pause.error} />
    </>
  );
}

/** For those who approve requests for a key's budget, and cannot change it. */
export function GiveKeyMore({ of: k, budget }: { of: Key; budget: Balance }) {
  const me = useMe();
  const [open, setOpen] = useState(false);
  const approves = useMay("request:approve", k.id);
  const sets = useMay("assignment:write", k.id);
  const isAnothers = !!me.member && k.member !== me.member;
  const hasRoom = k.leads_may_raise?.includes(budget.assignment);
  if (!approves || sets || !isAnothers || !hasRoom || budget.limit == null) return null;
  const close = () => setOpen(false);
  return (
    <div>
      <Button variant="light" size="compact-xs" onClick={() => setOpen(true)}>
        Give more
      </Button>
      {open && (
        <Modal opened onClose={close} title={`Give “${k.name}” more`}>
          <Text size="sm" fw={600}>
            {budgetName(budget)}
          </Text>
          <RaiseForm budget={budget} give close={close} />
        </Modal>
      )}
    </div>
  );
}

export function MoveKey({ of: k, close }: { of: Key; close: () => void }) {
  const { id: account } = useAccount();
  const [entity, setEntity] = useState("");
  const body = { entity: entity.trim() };
  const spent = useChain(body.entity).data?.items.find((place) =>
    place.budgets.some((b) => b.enforcement !== "soft" && !b.subject && b.available === 0),
  );
  const change = useChange<void, unknown>(() =>
    take(api.POST("/v1/accounts/{account}/keys/{id}/move", { params: { path: { account, id: k.id! } }, body })),
  );
  const same = {
    cli: `key move ${quote(account)} ${k.id} ${quote(body.entity || "ENTITY")}`,
    call: { method: "POST", path: `/v1/accounts/${account}/keys/${k.id}/move`, body },
  };
  return (
    <Confirm
      calm
      title={`Move “${k.name}”`}
      action="Move"
      disabled={!body.entity || body.entity === k.entity}
      close={close}
      change={change}
      same={same}
    >
      <EntityField label="Charge to" placeholder="a team or a project" mb="sm" value={entity} onChange={setEntity} />
      <ul className="says">
        <li>Its next calls meet the budgets and policies of the new place.</li>
        {spent && (
          <li className="full">
            Nothing remains of a budget of {spent.name || spent.id}, so calls that it counts are refused.
          </li>
        )}
        <li>It keeps its secret, its own budgets and policies, and its child keys.</li>
        <li>
          What it has spent stays with <Name id={k.entity} />.
        </li>
      </ul>
    </Confirm>
  );
}
