// One key: its owner, spend and budgets; rotated, disabled and revoked from here.
import { Badge, Button, Group, Modal, Select, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { To } from "../../address";
import { del, post, type Schemas } from "../../api/client";
import { useHome } from "../../api/home";
import { useChain, useMay, useMe } from "../../api/me";
import { isKeyRules, usePolicyName } from "../../api/policies";
import { useAccount, useAsk, useChange } from "../../api/queries";
import { date, fromNow, moment } from "../../api/time";
import { top } from "../../api/top";
import { count } from "../../api/words";
import { Actions } from "../../parts/Actions";
import { Amount } from "../../parts/Amount";
import { useHealth } from "../../parts/Banner";
import { Beside } from "../../parts/Beside";
import { BudgetCard } from "../../parts/BudgetCard";
import { Confirm } from "../../parts/Confirm";
import { Form, SaveButtons } from "../../parts/Form";
import { ChangeLimit } from "../../parts/limit/ChangeLimit";
import { Name } from "../../parts/Name";
import { useSpan } from "../../parts/RangePicker";
import { quote, Same } from "../../parts/Same";
import { Failure, Note, Warnings } from "../../parts/Say";
import { isUsedUp, StopNotice } from "../../parts/Stopped";
import { place } from "../../place";
import { Allowances } from "../home/Allowances";
import { DelegateRotation, EditKey, KeyStopped, MoveKey, useLeadsKey } from "./KeyActions";
import { KeyRules } from "./KeyRules";
import type { KeyLimit } from "./limits";
import { Secret } from "./Secret";

export type Key = Schemas["Key"];

export const atLimit = "at its limit";

const noProvider = "no provider";

const ipRefused = "IP refused";

/** A key's status, as its calls meet it. */
export function statusOf(k: Pick<Key, "id" | "status" | "stop">, limit?: KeyLimit) {
  if (k.status !== "active") return k.status;
  if (k.stop?.gateway_only) return limit?.isRefusing ? atLimit : noProvider;
  if (k.stop?.code === "ip_blocked") return ipRefused;
  if (k.stop) return isUsedUp(k.stop) && k.stop.entity === k.id ? atLimit : "stopped";
  return limit?.isRefusing ? atLimit : k.status;
}

const colours: Record<string, string> = { active: "teal", [atLimit]: "red", stopped: "red", [ipRefused]: "red", archived: "red", [noProvider]: "orange", disabled: "orange", expired: "gray", revoked: "red" };
export const Status = ({ of }: { of?: string }) => <Badge size="sm" variant="light" color={colours[of ?? ""] ?? "gray"}>{of}</Badge>;

/** Marks a key whose owner has left: in red if it still works. */
export const OwnerLeft = ({ of: k }: { of: Key }) => k.owner_status && <Badge size="sm" variant="light" mr={6} color={k.status === "active" ? "red" : "gray"}>{k.owner_status}</Badge>;

export function KeyPanel({ of: k, limit, placeName, close }: { of: Key; limit?: KeyLimit; placeName?: string; close: () => void }) {
  const { zone } = useAccount();
  const me = useMe();
  const span = useSpan();
  const own = !!k.member && k.member === me.member;
  const writes = useMay("key:write", k.id), reads = useMay("ledger:read", k.id);
  const hasOwnersRole = me.can("key:own") && !k.owner_without_role;
  const readsOwn = own && hasOwnersRole;
  const readsSpend = reads || readsOwn;
  const total = useAsk(["top", "of key", k.id, span.from], (a) => top(a, span, { by: "model", entity: k.id, limit: 1 }), { enabled: readsSpend && !k.parent }).data?.total;
  const [doing, setDoing] = useState<"rotate" | "revoke" | "hand-over" | "move" | "edit">();
  const balances = useChain(k.id).data?.items.at(-1)?.budgets;
  const allowances = useHome(own && !balances).data?.keys.find((x) => x.key.id === k.id)?.budgets;
  const ownsSecret = own && !k.sign_in;
  const manages = writes || ownsSecret;
  const leads = useLeadsKey(k);
  const mayGive = useMay("request:approve", k.id) && !!me.member && k.member !== me.member;
  const holder = { entity: k.id, member: k.owner_status ? undefined : (k.member ?? undefined), name: `“${k.name}”`, leadRaises: mayGive ? k.leads_may_raise ?? [] : [] };
  const hasOldSecret = !!(k.old_secrets_until || k.old_secrets_used_at);
  const policies = k.policies?.filter((p) => !isKeyRules(p)) ?? [];
  const nameOfPolicy = usePolicyName();
  const ended = k.status === "revoked", calls = { key: k.id, entity: k.parent ? undefined : k.id, range: "month" };
  const hasSecret = !k.parent && !k.sign_in;
  const edits = writes && hasSecret;
  const rotates = writes || (ownsSecret && hasOwnersRole) || (leads && k.leads_may_rotate);
  const isEnabled = k.status === "active" || k.status === "archived";
  const pauses = (writes || leads) && !k.parent && isEnabled;
  const disable = useChange((_: void, account) => post("/v1/accounts/{account}/keys/{id}/disable", { account, id: k.id! }));
  const actions = [
    { may: rotates && hasSecret, label: "Rotate", run: () => setDoing("rotate") },
    { may: edits, label: "Edit key", run: () => setDoing("edit") },
    { may: edits && k.member, label: "Hand over", run: () => setDoing("hand-over") },
    { may: writes && !k.parent && !k.member, label: "Move", run: () => setDoing("move") },
    { may: pauses, label: "Disable", run: () => disable.mutate() },
    { may: writes && k.disabled_by_lead, label: "Keep leads from enabling", run: () => disable.mutate() },
    { may: manages, label: "Revoke", run: () => setDoing("revoke"), danger: true },
  ];
  return (
    <Beside title={k.name} tools={!ended && <Actions of={k.name ?? "the key"} items={actions} />} close={close}>
      <KeyStopped of={k} edit={edits ? () => setDoing("edit") : undefined} />
      {isEnabled && <StopNotice of={k.stop} />}
      <Failure error={disable.error} />
      <Warnings of={[
        ...(k.outlives_policy ? ["This key’s secret is valid for longer than a policy now allows. Rotate the key to get a secret that expires within the policy’s limit."] : []),
      ]} />
      <Group gap="lg" className="facts">
        <div><small>Spent this month</small><b><To plain page="ledger" q={calls}><Amount capability="usd" value={total && (total.usage.usd ?? 0)} /></To></b></div>
        <div><small>Calls</small><b><To plain page="ledger" q={calls}><Amount capability="requests" value={total?.events} /></To></b></div>
        <div><small>Last used</small><b>{k.last_used_at ? fromNow(k.last_used_at) : "Never"}</b></div>
      </Group>
      <dl className="parts">
        <div><dt>Status</dt><dd><Status of={statusOf(k, limit)} />{k.status === "disabled" && k.disabled_by_lead && <small>by a lead</small>}{k.owner_without_role && <small>its owner has no role where the key is charged</small>}</dd></div>
        <div><dt>Owner</dt><dd>{k.owner ? <>{k.owner.name || k.owner.email}{k.owner.name && <small>{k.owner.email}</small>}</> : "None (shared key)"}</dd></div>
        {k.parent
          ? <div><dt>Parent key</dt><dd><To page="keys" q={{ key: k.parent }}><Name id={k.parent} /></To></dd></div>
          : <div><dt>Charged to</dt><dd><To page="budgets" q={{ entity: k.entity }}>{placeName ?? <Name id={k.entity} />}</To></dd></div>}
        {policies.length > 0 && <div><dt>Policies</dt><dd>{policies.map((p, i) => <span key={p}>{i > 0 && ", "}<To page="policies" q={{ policy: p }}>{nameOfPolicy(p)}</To></span>)}</dd></div>}
        <div><dt>ID</dt><dd><code>{k.id}</code></dd></div>
        <div><dt>Key</dt><dd><code>{k.hint}</code></dd></div>
        <div><dt>Created</dt><dd>{k.created_at ? date(k.created_at, zone) : "–"}</dd></div>
        <div><dt>Expires</dt><dd>{k.expires_at ? `${date(k.expires_at, zone)}, ${fromNow(k.expires_at)}` : "Never"}</dd></div>
        {k.old_secrets_until && <div><dt>Previous secret expires</dt><dd>{moment(k.old_secrets_until, zone)}</dd></div>}
        {hasOldSecret && (
          <div>
            <dt>Previous secret last used</dt>
            <dd>{k.old_secrets_used_at ? fromNow(k.old_secrets_used_at) : "Not since the rotation"}</dd>
          </div>
        )}
      </dl>
      {!ended && !k.parent && !place.root && <KeyRules of={k} />}
      {(balances ?? allowances) && <div className="section"><h3>Key budgets</h3>{!ended && !k.parent && <ChangeLimit of={holder} />}</div>}
      {balances ? balances.map((b) => <BudgetCard key={b.assignment} budget={b} />) : allowances && <Allowances all={allowances} />}
      {(balances ?? allowances)?.length === 0 && <Note>This key has no budget of its own. Higher-level budgets still apply.</Note>}
      {writes && !ended && !k.parent && !k.member && !place.root && <DelegateRotation of={k} />}
      {doing === "edit" && <EditKey of={k} close={() => setDoing(undefined)} />}
      {doing === "rotate" && <Rotate of={k} close={() => setDoing(undefined)} />}
      {doing === "hand-over" && <HandOver of={k} close={() => setDoing(undefined)} />}
      {doing === "move" && <MoveKey of={k} close={() => setDoing(undefined)} />}
      {doing === "revoke" && <Revoke of={k} calls={total?.events} close={() => setDoing(undefined)} />}
    </Beside>
  );
}

function HandOver({ of: k, close }: { of: Key; close: () => void }) {
  const { id: account } = useAccount();
  const owner = k.owner?.name || k.owner?.email;
  return (
    <Confirm calm title={`Hand over “${k.name}”?`} action="Hand over" close={close} same={{ cli: `key hand-over ${quote(account)} ${quote(k.id!)}`, call: { method: "POST", path: `/v1/accounts/${account}/keys/${k.id}/hand-over` } }}>
      It becomes a shared key of <b><Name id={k.entity} /></b>, permanently.
      <ul className="says">
        <li>The key keeps working if {owner} leaves. Its calls no longer count toward that member’s budgets.</li>
        <li>It keeps its budgets, policies and child keys.</li>
        <li>{owner} still knows its secret, so <b>rotate it</b> next.</li>
      </ul>
    </Confirm>
  );
}

const overlaps = [{ value: "0", label: "Immediately" }, { value: "1", label: "In 1 hour" }, { value: "24", label: "In 1 day" }, { value: "168", label: "In 1 week" }];

function Rotate({ of: k, close }: { of: Key; close: () => void }) {
  const { id: account } = useAccount();
  const [hours, setHours] = useState("24");
  const body = { overlap_ms: Number(hours) * 3_600_000 };
  const rotate = useChange((_: void, a) => post("/v1/accounts/{account}/keys/{id}/rotate", { account: a, id: k.id! }, body));
  return (
    <Modal opened onClose={close} title={`Rotate “${k.name}”`} size={rotate.data ? "xl" : "md"} closeOnClickOutside={!rotate.data} closeOnEscape={!rotate.data}>
      {rotate.data ? <Secret secret={rotate.data.secret} expires={rotate.data.expires_at} close={close} /> : (
        <Form submit={() => rotate.mutate()}>
          <Text size="sm">The key gets a new secret, and keeps its budgets and spend. Its child keys stop working.{k.rotation_renews && " It also gets a new expiry."}</Text>
          <Select label="Current secret expires" value={hours} onChange={(v) => v && setHours(v)} data={overlaps} data-autofocus />
          <SaveButtons save={rotate} label="Rotate" close={close} />
          <Same cli={`key rotate ${quote(account)} ${quote(k.id!)}${hours === "0" ? "" : ` --overlap ${quote(`${hours}h`)}`}`} call={{ method: "POST", path: `/v1/accounts/${account}/keys/${k.id}/rotate`, body }} />
        </Form>
      )}
    </Modal>
  );
}

function Revoke({ of: k, calls, close }: { of: Key; calls?: number; close: () => void }) {
  const { id: account } = useAccount();
  const nodes = useHealth().data;
  const revoke = useChange((_: void, a) => del("/v1/accounts/{account}/keys/{id}", { account: a, id: k.id! }).then(() => true));
  return (
    <Modal opened onClose={close} title={revoke.data ? "Revoked" : `Revoke “${k.name}”?`} size="md">
      <Stack gap="sm">
        {revoke.data ? (
          <>
            <Text size="sm" role="status">“{k.name}” is revoked on {nodes ? <b>{nodes.live} of {count(nodes.nodes, "node")}</b> : "every live node"}. New calls are refused; calls in progress are still charged.</Text>
            <Group justify="end"><Button onClick={close} data-autofocus>Done</Button></Group>
          </>
        ) : (
          <>
            <Text size="sm">
              {k.last_used_at ? <>It was last used <b>{fromNow(k.last_used_at)}</b>{calls !== undefined && ` and made ${count(Number(calls), "call")} this month`}. </> : "It has never been used. "}
              Revoking is permanent. Calls in progress are still charged, and the key’s spend stays in the ledger.
            </Text>
            <Failure error={revoke.error} />
            <Group justify="end"><Button variant="default" onClick={close} data-autofocus>Cancel</Button><Button color="red" loading={revoke.isPending} onClick={() => revoke.mutate()}>Revoke</Button></Group>
            <Same cli={`key revoke ${quote(account)} ${quote(k.id!)}`} call={{ method: "DELETE", path: `/v1/accounts/${account}/keys/${k.id}` }} />
          </>
        )}
      </Stack>
    </Modal>
  );
}
