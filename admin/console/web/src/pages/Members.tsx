// Who may do what, and why: people with their roles, each at a place of the tree.
import { Button, SegmentedControl } from "@mantine/core";
import { IconUserPlus } from "@tabler/icons-react";
import { useAddress } from "../address";
import { get } from "../api/client";
import { readPages } from "../api/lists";
import { useMe } from "../api/me";
import { useAsk } from "../api/queries";
import { useNameOfRole } from "../api/roles";
import { usePlacesOfType } from "../api/teams";
import { Actions } from "../parts/Actions";
import { Head } from "../parts/Card";
import { Erase, mayErase } from "../parts/Erase";
import { FirstStep } from "../parts/FirstStep";
import { Invite } from "../parts/Invite";
import { Roles } from "../parts/Roles";
import { Table } from "../parts/Table";
import { columnsOf, filtersOf, remaindersOf, SecondLine } from "./members/columns";
import { Import } from "./members/Import";
import { Person } from "./members/Person";

/** How many members the page loads, in pages of 5,000. */
const maxMembers = 50_000;

function useMembers(enabled: boolean) {
  const read = (account: string, after?: string) =>
    get("/v1/accounts/{account}/member-spend", { account }, { sort_by: "name", limit: 5000, after });
  return useAsk(["members", "all"], (account) => readPages((after) => read(account, after), maxMembers), {
    enabled,
    refetchInterval: 15_000,
  });
}

export function Members() {
  const { query } = useAddress();
  const person = query.person ?? query.member;
  if (!useMe().can("member:read")) return <div className="page"><Head title="Members" /><Roles /></div>;
  return person ? <Person key={person} id={person} /> : <List />;
}

function List() {
  const { query, set } = useAddress();
  const me = useMe();
  const nameOfRole = useNameOfRole();
  const spend = me.can("ledger:read") && me.can("assignment:read");
  const list = useMembers(query.view !== "roles");
  const teams = usePlacesOfType("team").data ?? [];
  const invite = me.can("member:write") && <Button leftSection={<IconUserPlus size={15} />} onClick={() => set({ new: "member" })}>Invite</Button>;
  return (
    <div className="page fill">
      <Head title="Members" note={list.data?.next && `Only the first ${maxMembers.toLocaleString("en")} members by name are shown.`}>
        <SegmentedControl size="xs" aria-label="View" value={query.view ?? "people"} onChange={(v) => set({ view: v === "people" ? undefined : v })} data={[{ value: "people", label: "People" }, { value: "roles", label: "Roles" }]} />
        {invite}
        <Actions of="members" items={[
          { may: invite, label: "Import", run: () => set({ new: "import" }) },
          { may: mayErase(me), label: "Erase a person", run: () => set({ new: "erasure" }), danger: true },
        ]} />
      </Head>
      {query.view === "roles" ? <Roles /> : (
        <div className="split">
          <Table label="Members" noun="member" rows={list.data?.items} remainders={remaindersOf(list.data)} error={list.error} columns={columnsOf(nameOfRole, spend)} sortBy={spend ? "month" : "name"}
            filters={filtersOf(teams, spend)} texts={(r) => [r.member.name, r.member.email]} phone={spend ? { second: (r) => <SecondLine of={r} /> } : undefined}
            id={(r) => r.member.id ?? ""} onSelect={(r) => r?.member.id && set({ person: r.member.id })}
            empty={(
              <div className="empty">
                <b>No members yet</b>
                <span>Members sign in with their email. Admins see the part of the account that they manage. Other members see their own budgets and keys.</span>
                {invite}
                {me.holds("member:write") && <FirstStep to="member" />}
              </div>
            )} />
        </div>
      )}
      {query.new === "erasure" && mayErase(me) && <Erase firstKind="member" close={() => set({ new: undefined }, { replace: true })} />}
      {query.new === "import" && invite && <Import close={() => set({ new: undefined }, { replace: true })} />}
      {query.new === "member" && invite && <Invite close={() => set({ new: undefined }, { replace: true })} />}
    </div>
  );
}
