// Who may do what, and why: people with their roles, each at a place of the tree.
import { Badge, Button, Group, SegmentedControl, Text } from "@mantine/core";
import { IconUserPlus } from "@tabler/icons-react";
import { useState } from "react";
import { To, useAddress } from "../address";
import { api, take, type Schemas } from "../api/client";
import { useMe } from "../api/me";
import { useAccount, useAsk, useChange } from "../api/queries";
import { nameOfRole, useRoles, type Held } from "../api/roles";
import { date, fromNow } from "../api/time";
import { count } from "../api/words";
import { Beside } from "../parts/Beside";
import { Head } from "../parts/Card";
import { Confirm } from "../parts/Confirm";
import { Explain } from "../parts/Explain";
import { FirstStep } from "../parts/FirstStep";
import { Grid, type Column } from "../parts/Grid";
import { GiveRole, Invite } from "../parts/Invite";
import { Name } from "../parts/Name";
import { Roles } from "../parts/Roles";
import { Failure } from "../parts/Say";
import { quote } from "../parts/Same";

export type Member = Schemas["Member"];

const colours: Record<string, string> = { active: "teal", invited: "blue", suspended: "orange" };

export function Members() {
  const { query, set } = useAddress();
  const me = useMe();
  const roles = useRoles();
  const { data, error } = useAsk(["members"], (account) => take(api.GET("/v1/accounts/{account}/members", { params: { path: { account }, query: { limit: 1000 } } })));
  const open = data?.items.find((m) => m.id === query.member);
  const invite = me.can("member:write") && <Button leftSection={<IconUserPlus size={15} />} onClick={() => set({ new: "member" })}>Invite</Button>;
  const columns: Column<Member>[] = [
    { name: "Name", width: "minmax(7rem, 1.4fr)", cell: (m) => <><b className="who">{m.name || m.email}</b> {m.name && <small>{m.email}</small>}</> },
    { name: "Roles", width: "minmax(7rem, 2fr)", cell: (m) => <span className="dim">{m.roles?.length ? m.roles.map((r, i) => <span key={i}>{i > 0 && ", "}{nameOfRole(roles, r.role)} at <Name id={r.entity} /></span>) : "None"}</span> },
    { name: "Status", width: "6rem", mid: true, cell: (m) => <Status of={m} /> },
  ];
  return (
    <div className="page fill">
      <Head title="Members">
        <SegmentedControl size="xs" aria-label="View" value={query.view ?? "people"} onChange={(v) => set({ view: v === "people" ? undefined : v, member: undefined })} data={[{ value: "people", label: "People" }, { value: "roles", label: "Roles" }]} />
        {invite}
      </Head>
      {query.view === "roles" ? <Roles /> : (
        <div className={open ? "split open" : "split"}>
          <Grid label="Members" rows={data?.items} error={error} columns={columns} id={(m) => m.id!} selected={(m) => m.id === query.member} onSelect={(m) => set({ member: m?.id }, { replace: !!query.member })}
            empty={(
              <div className="empty">
                <b>No members yet</b>
                <span>Members sign in with their email. Roles decide what they see: admins their part of the account, members their own budgets and keys.</span>
                {invite}
                {me.holds("member:write") && <FirstStep to="member" />}
              </div>
            )} />
          {open && <MemberPanel key={open.id} of={open} close={() => set({ member: undefined })} />}
        </div>
      )}
      {query.new === "member" && invite && <Invite close={() => set({ new: undefined }, { replace: true })} />}
    </div>
  );
}

const Status = ({ of: m }: { of: Member }) => <Badge size="sm" variant="light" color={colours[m.status ?? ""] ?? "gray"}>{m.status}</Badge>;

type Doing = "give" | "suspend" | "sign-out" | "remove";

function MemberPanel({ of: m, close }: { of: Member; close: () => void }) {
  const { id: account, zone } = useAccount();
  const me = useMe();
  const roles = useRoles();
  const [doing, setDoing] = useState<Doing>();
  const done = () => setDoing(undefined);
  const path = { id: m.id! };
  const put = useChange((to: Held[], a) => take(api.PUT("/v1/accounts/{account}/members/{id}/roles", { params: { path: { account: a, ...path } }, body: { roles: to.filter((r) => !r.source).map(({ role, entity }) => ({ role, entity })) } })));
  const resume = useChange((_: void, a) => take(api.POST("/v1/accounts/{account}/members/{id}/resume", { params: { path: { account: a, ...path } } })));
  const suspend = useChange((_: void, a) => take(api.POST("/v1/accounts/{account}/members/{id}/suspend", { params: { path: { account: a, ...path } } })));
  const signOut = useChange((_: void, a) => take(api.POST("/v1/accounts/{account}/members/{id}/sign-out", { params: { path: { account: a, ...path } } })));
  const remove = useChange((_: void, a) => take(api.DELETE("/v1/accounts/{account}/members/{id}", { params: { path: { account: a, ...path } } })), close);
  const held = m.roles ?? [], name = m.name || m.email, own = m.id === me.member;
  const writes = own ? me.holds("member:write") : me.can("member:write"); // nobody appoints themselves below the account
  const call = (what: string) => ({ cli: `member ${what} ${quote(account)} ${m.id}`, call: { method: "POST", path: `/v1/accounts/${account}/members/${m.id}/${what}` } });
  return (
    <Beside title={name} sub={m.email} close={close}>
      <Group gap={8}><Status of={m} />{own && <Badge size="sm" variant="light" color="gray">you</Badge>}{m.invitation && <Text size="sm" c="dimmed">the invitation expires {fromNow(m.invitation.expires_at)}</Text>}{m.created_at && !m.invitation && <Text size="sm" c="dimmed">since {date(m.created_at, zone)}</Text>}</Group>
      <div className="section"><h3>Roles</h3>{writes && <Button variant="light" size="compact-xs" onClick={() => setDoing("give")}>Add role</Button>}</div>
      <dl className="parts">
        {held.map((r) => (
          <div key={`${r.role} ${r.entity} ${r.source}`}>
            <dt><b>{nameOfRole(roles, r.role)}</b> at <To page="budgets" q={{ entity: r.entity }} size="sm"><Name id={r.entity} /></To></dt>
            <dd>{r.source ? <small>managed by {r.source}</small> : writes && <Button size="compact-xs" variant="subtle" color="gray" aria-label={`Remove the role ${nameOfRole(roles, r.role)} at ${r.entity}`} loading={put.isPending} onClick={() => put.mutate(held.filter((h) => h !== r))}>Remove role</Button>}</dd>
          </div>
        ))}
      </dl>
      {!held.length && <Text size="sm" c="dimmed">None: {name} sees nothing here.</Text>}
      <Failure error={put.error ?? resume.error} />
      <Explain member={m.id!} name={name!} />
      {writes && !m.read_only && !own && (
        <Group gap={8} mt={4}>
          {m.status === "suspended" ? <Button variant="default" loading={resume.isPending} onClick={() => resume.mutate()}>Reinstate</Button> : m.status === "active" && <Button variant="default" onClick={() => setDoing("suspend")}>Suspend</Button>}
          {m.status === "active" && <Button variant="default" onClick={() => setDoing("sign-out")}>Sign out</Button>}
          <Button variant="light" color="red" onClick={() => setDoing("remove")}>Remove</Button>
        </Group>
      )}
      {doing === "give" && <GiveRole name={name!} close={done} give={(r) => put.mutateAsync([...held, r])} error={put.error} />}
      {doing === "suspend" && (
        <Confirm title={`Suspend ${name}?`} action="Suspend" close={done} change={suspend} same={call("suspend")}>
          <WhatEnds member={m} /> Reinstating {name} brings back their roles, keys and logins.
        </Confirm>
      )}
      {doing === "sign-out" && <Confirm title={`Sign ${name} out?`} action="Sign out" close={done} change={signOut} same={call("sign-out")}>Every session, login and personal token for this account ends at once, on every node. {name} may sign in again.</Confirm>}
      {doing === "remove" && (
        <Confirm title={`Remove ${name}?`} action="Remove" close={done} change={remove} same={{ cli: `member remove ${quote(account)} ${m.id}`, call: { method: "DELETE", path: `/v1/accounts/${account}/members/${m.id}` } }}>
          {m.status !== "invited" && <WhatEnds member={m} />}
          {held.length ? <><b>{held.length} {held.length === 1 ? "role is" : "roles are"}</b> removed</> : "The invitation is canceled"}. A new invitation brings back no role or key. What {name} has changed stays in the audit trail, by name.
        </Confirm>
      )}
    </Beside>
  );
}

/** What stops when a member leaves, and what does not. */
function WhatEnds({ member: m }: { member: Member }) {
  const keys = Number(m.active_keys ?? 0);
  return (
    <>
      At once, on every node:
      <ul className="says">
        <li>{keys ? <><b>{count(keys, "API key")}</b> of their own {keys === 1 ? "stops" : "stop"}, with all child keys. To keep one working, <To page="keys" q={{ owner: m.id }} size="sm" underline="always">hand it over</To>.</> : "They have no working API key of their own."}</li>
        {keys > 0 && <li>Running streams end when they have used what they reserved.</li>}
        <li>Their logins from terminals, and trusted tokens that act as them, stop.</li>
        <li>Their sessions and personal tokens end.</li>
        <li>Shared keys and service tokens that they created keep working.</li>
      </ul>
    </>
  );
}
