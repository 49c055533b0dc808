// Who may do what, and why: people with their roles, each at a place of the tree.
import { Badge, Button, Group, SegmentedControl, Text } from "@mantine/core";
import { IconUserPlus } from "@tabler/icons-react";
import { useState } from "react";
import { To, useAddress } from "../address";
import { api, take, type Schemas } from "../api/client";
import { edit } from "../api/edit";
import { useMe } from "../api/me";
import { useAccount, useAsk, useChange } from "../api/queries";
import { nameOfRole, useRoles, type Held } from "../api/roles";
import { usePlacesOfType } from "../api/teams";
import { date, fromNow } from "../api/time";
import { Beside } from "../parts/Beside";
import { Head } from "../parts/Card";
import { ChangeLimitButton } from "../parts/ChangeLimit";
import { Confirm } from "../parts/Confirm";
import { EraseButton } from "../parts/Erase";
import { Explain } from "../parts/Explain";
import { FirstStep } from "../parts/FirstStep";
import { GiveRole, Invite } from "../parts/Invite";
import { Name } from "../parts/Name";
import { Roles } from "../parts/Roles";
import { Failure } from "../parts/Say";
import { quote } from "../parts/Same";
import { Table } from "../parts/Table";
import { columnsOf, filtersOf, remaindersOf, SecondLine, Status, type Row } from "./members/columns";
import { MoveButton } from "./members/Move";
import { Person } from "./members/Person";
import { WhatEnds } from "./members/WhatEnds";

export type Member = Schemas["Member"];

/** How many members the page loads, in pages of 5,000. */
const maxMembers = 50_000;

function useMembers(enabled: boolean) {
  return useAsk(["members", "all"], async (account) => {
    const items: Row[] = [];
    for (let after: string | undefined; ; ) {
      const page = await take(api.GET("/v1/accounts/{account}/member-spend", { params: { path: { account }, query: { sort_by: "name", limit: 5000, after } } }));
      items.push(...page.items);
      if (!page.next || items.length >= maxMembers) return { ...page, items };
      after = page.next;
    }
  }, { enabled, refetchInterval: 15_000 });
}

export function Members() {
  const { person } = useAddress().query;
  if (!useMe().can("member:read")) return <div className="page"><Head title="Members" /><Roles /></div>;
  return person ? <Person key={person} id={person} /> : <List />;
}

function List() {
  const { query, set } = useAddress();
  const me = useMe();
  const roles = useRoles();
  const spend = me.can("ledger:read") && me.can("assignment:read");
  const list = useMembers(query.view !== "roles");
  const teams = usePlacesOfType("team").data ?? [];
  const listed = list.data?.items.find((r) => r.member.id === query.member)?.member;
  const far = useAsk(["member", query.member], (a) => take(api.GET("/v1/accounts/{account}/members/{id}", { params: { path: { account: a, id: query.member! } } })),
    { enabled: !!query.member && !listed && !!list.data?.next, placeholderData: undefined });
  const open = listed ?? (list.data?.next ? far.data : undefined);
  const invite = me.can("member:write") && <Button leftSection={<IconUserPlus size={15} />} onClick={() => set({ new: "member" })}>Invite</Button>;
  return (
    <div className="page fill">
      <Head title="Members" note={list.data?.next && `The first ${maxMembers.toLocaleString("en")} by name`}>
        <SegmentedControl size="xs" aria-label="View" value={query.view ?? "people"} onChange={(v) => set({ view: v === "people" ? undefined : v, member: undefined })} data={[{ value: "people", label: "People" }, { value: "roles", label: "Roles" }]} />
        {query.view !== "roles" && <EraseButton kind="member" />}
        {invite}
      </Head>
      {query.view === "roles" ? <Roles /> : (
        <div className={open ? "split open" : "split"}>
          <Table label="Members" noun="member" rows={list.data?.items} remainders={remaindersOf(list.data)} error={list.error} columns={columnsOf(roles, spend)} sortBy={spend ? "month" : "name"}
            filters={filtersOf(teams, spend)} texts={(r) => [r.member.name, r.member.email]} phone={spend ? { second: (r) => <SecondLine of={r} /> } : undefined}
            id={(r) => r.member.id ?? ""} selected={(r) => !!r.member.id && r.member.id === query.member} onSelect={(r) => set({ member: r?.member.id }, { replace: !!query.member })}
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

type Doing = "give" | "suspend" | "sign-out" | "remove";

/** The roles that were granted by hand, as they are written. */
const granted = (held: Held[]) => ({ roles: held.filter((r) => !r.source).map(({ role, entity }) => ({ role, entity })) });

function MemberPanel({ of: m, close }: { of: Member; close: () => void }) {
  const { id: account, zone } = useAccount();
  const me = useMe();
  const roles = useRoles();
  const teams = usePlacesOfType("team").data;
  const [doing, setDoing] = useState<Doing>();
  const done = () => setDoing(undefined);
  const path = { id: m.id! };
  const put = useChange((to: Held[], a) => edit(["accounts", a, "members", m.id!, "roles"], granted(m.roles ?? []), granted(to)));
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
      {me.can("ledger:read") && me.can("assignment:read") && <To page="members" q={{ person: m.id }} size="sm">Spend, budgets and keys</To>}
      <Group gap={8}><ChangeLimitButton of={{ member: m.id, name: name! }} /><MoveButton member={m} /></Group>
      <div className="section"><h3>Roles</h3>{writes && <Button variant="light" size="compact-xs" onClick={() => setDoing("give")}>Add role</Button>}</div>
      <dl className="parts">
        {held.map((r) => (
          <div key={`${r.role} ${r.entity} ${r.source}`}>
            <dt><b>{nameOfRole(roles, r.role)}</b> at <To {...(teams?.some((t) => t.id === r.entity) ? { page: "teams", q: { team: r.entity } } : { page: "budgets", q: { entity: r.entity } })} size="sm"><Name id={r.entity} /></To></dt>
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
