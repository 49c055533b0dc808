// One team or project: its lead and members, its budget, what it spends, and who asks for more.
import { useState } from "react";
import { To } from "../../address";
import { get, type Schemas } from "../../api/client";
import { useMay, useMe } from "../../api/me";
import { useAccount, useAsk, type Kin } from "../../api/queries";
import { outcomeText, useRequests } from "../../api/requests";
import { nameOfRole } from "../../api/roles";
import { maxTeamMembers, nameOfMember, useTeamMembers, type Kind, type TeamMember } from "../../api/teams";
import { fromNow, span } from "../../api/time";
import { allGroups, less, top } from "../../api/top";
import { count, kindOf } from "../../api/words";
import { Amount } from "../../parts/Amount";
import { BudgetCard } from "../../parts/BudgetCard";
import { Card, Head } from "../../parts/Card";
import { SmallButton } from "../../parts/controls";
import { EntityMenu } from "../../parts/EntityMenu";
import { ChangeLimit } from "../../parts/limit/ChangeLimit";
import { Ranking } from "../../parts/Ranking";
import { Failure, Loading, Note, Waiting } from "../../parts/Say";
import { Observing } from "../../parts/Observing";
import { StopNotice } from "../../parts/Stopped";
import { usePaged } from "../../parts/usePaged";
import { AddMembers } from "../../tasks/AddMembers";
import { EachMember } from "../../tasks/limits";
import { only } from "../explore/groups";
import { Remaining } from "../home/Allowances";
import { Status } from "../members/columns";
import { MoveButton } from "../members/Move";
import { State } from "../Requests";
import { MemberLimit } from "./MemberLimit";
import { Models } from "./Models";
import { Outside } from "./Outside";
import { KnownBills } from "../../parts/KnownBills";

export function Team({ id }: { id: string }) {
  const me = useMe();
  const chain = useAsk(["family", "chain", id], (account) => get("/v1/accounts/{account}/entities/{id}/chain", { account, id }, { period: "current" }), { placeholderData: undefined });
  const members = useTeamMembers(id);
  const seesMembers = me.can("member:read");
  const mayAdd = useMay("member:write", id);
  const [adding, setAdding] = useState(false);
  const team = chain.data?.items.at(-1), parent = chain.data?.items.at(-2), all = members.data?.items ?? [];
  const leads = all.filter((m) => isLead(m, id)).map((m) => nameOfMember(m.member));
  const name = team?.name || id;
  const kind = team && kindOf(team) === "project" ? "project" : "team";
  const isTeam = kind === "team"; // limits for each member and restricted models go by team
  const ledBy = leads.length ? `${isTeam ? "Led" : "Managed"} by ${leads.join(", ")}` : `No ${isTeam ? "lead" : "admin"}`;
  const eachMember = (close: () => void) => <MemberLimit chain={chain.data!.items} close={close} />;
  return (
    <div className="page home">
      <Head title={name} note={parent && `Part of ${parent.name || parent.id}${seesMembers ? ` · ${ledBy}` : ""}`}>
        {team && !team.archived && <ChangeLimit of={{ entity: id, name }} eachMember={isTeam ? eachMember : undefined} />}
        {team && <EntityMenu of={team} />}
      </Head>
      <StopNotice of={team?.stop} />
      <Observing entity={id} />
      <KnownBills />
      <Loading card of={team} error={chain.error ?? members.error} />
      {team && chain.data && (
        <>
          {isTeam && <Outside team={id} />}
          <Tiles chain={chain.data.items} members={members.data && all.length} />
          <div className="columns">
            <div className="stack">
              <Spenders team={id} />
              {seesMembers && <Members team={id} kind={kind} all={members.data?.items} cut={!!members.data?.next} add={mayAdd && !team.archived ? () => setAdding(true) : undefined} />}
            </div>
            <div className="stack">
              <Card title="Budget" tools={me.sees("budgets") && <To page="budgets" q={{ entity: id }} size="sm">Details</To>}>
                {team.budgets.map((b) => <BudgetCard key={b.assignment} budget={b} />)}
                {!team.budgets.length && <Note>The {kind} has no limit of its own.</Note>}
                <EachMember chain={chain.data.items} />
              </Card>
              {isTeam && <Models chain={chain.data.items} />}
              {me.sees("requests") && <Requests team={id} members={all} />}
            </div>
          </div>
        </>
      )}
      {adding && <AddMembers team={id} kind={kind} name={name} close={() => setAdding(false)} />}
    </div>
  );
}

const isLead = (m: TeamMember, team: string) => !!m.member.roles?.some((r) => ["team_lead", "project_admin"].includes(r.role) && r.entity === team);

function Tiles({ chain, members }: { chain: Kin[]; members?: number }) {
  const team = chain.at(-1)!;
  const { spendable = null, limited_by: by } = team.spending?.find((s) => s.capability === "usd") ?? {};
  const whose = by && by.entity !== team.id ? "shared" as const : "member" as const;
  const limitedBy = { name: by?.name ?? "", of: whose, resets_at: by?.resets_at ?? null };
  const least = spendable === null ? undefined : { remaining: spendable, ...limitedBy };
  return (
    <div className="tiles">
      <Remaining of={least} stop={team.stop} />
      <section className="tile" aria-label="Spent this month">
        <h2>Spent this month</h2>
        <strong><To plain page="ledger" q={{ entity: team.id, range: "month" }}><Amount short capability="usd" value={team.this_month.usd ?? 0} /></To></strong>
        <span className="note">{count(Number(team.events_this_month ?? 0), "call")}</span>
      </section>
      {members !== undefined && <section className="tile" aria-label="People"><h2>People</h2><strong>{members}</strong></section>}
    </div>
  );
}

/** Members and shared keys alike: often one key spends most. */
function Spenders({ team }: { team: string }) {
  const { zone } = useAccount();
  const enabled = useMay("ledger:read", team);
  const { data } = useAsk(
    ["top", "spenders of", team],
    (a) => top(a, span("month", zone), { by: "spender", entity: team, limit: 5 }),
    { enabled, refetchInterval: 30_000 },
  );
  if (!data?.items.length) return null;
  return (
    <Card title="Who spent most" note="this month">
      <Ranking
        of={data}
        none="No member or key"
        lines={(item) => ({ entity: team, ...only("spender", item), range: "month" })}
      />
    </Card>
  );
}

type MembersProps = { team: string; kind: Kind; all?: TeamMember[]; cut: boolean; add?: () => void };

function Members({ team, kind, all, cut, add }: MembersProps) {
  const { zone } = useAccount();
  const reads = useMay("ledger:read", team);
  const spend = useAsk(["top", "members of", team], (a) => top(a, span("month", zone), { by: "member", entity: team, limit: allGroups }), { enabled: reads, refetchInterval: 30_000 }).data;
  const leadsFirst = (a: TeamMember, b: TeamMember) =>
    Number(isLead(b, team)) - Number(isLead(a, team)) || nameOfMember(a.member).localeCompare(nameOfMember(b.member));
  const paged = usePaged("members", all?.toSorted(leadsFirst));
  const bookedAs = (m: Schemas["Member"]) => (m.ledger_email ?? m.email)?.toLowerCase();
  const isAdmin = (m: TeamMember) => m.member.roles!.some((r) => r.role === "project_admin" && r.entity === team);
  const hasEverybody = spend && spend.groups <= allGroups;
  const spentBy = (m: Schemas["Member"]) => spend?.items.find((i) => i.id === bookedAs(m))?.usage.usd ?? (hasEverybody ? 0 : undefined);
  const addresses = new Set(all?.map((m) => bookedAs(m.member)));
  const others = spend && all && less(spend.total, spend.items.filter((i) => i.id && addresses.has(i.id))).usage.usd;
  return (
    <Card title="Members" tools={add && <SmallButton onClick={add}>Add members</SmallButton>} note={reads && `with their spend in the ${kind} this month`}>
      {!all && <Waiting rows={2} />}
      {all?.length === 0 && <Note>Nobody is in this {kind} yet.</Note>}
      {paged.pager}
      <ul className="team-list">
        {paged.rows.map((m) => (
          <li key={m.member.id} aria-label={nameOfMember(m.member)}>
            <div className="cut">
              <To page="members" q={{ person: m.member.id }} size="sm" fw={600}>{nameOfMember(m.member)}</To> {m.member.status !== "active" && <Status of={m.member} />}
              <small>{[isLead(m, team) && nameOfRole([], isAdmin(m) ? "project_admin" : "team_lead", kind), m.member.name && m.member.email].filter(Boolean).join(" · ")}</small>
            </div>
            {reads && <Amount capability="usd" value={spentBy(m.member)} />}
            <MoveButton member={m.member} from={team} />
          </li>
        ))}
        {!!others && <li><div className="cut dim">Shared keys and others</div><Amount capability="usd" value={others} /></li>}
      </ul>
      {cut && <Note>Only the first {maxTeamMembers.toLocaleString("en")} members are shown.</Note>}
    </Card>
  );
}

/** How many of the latest requests the page lists, beside all pending ones. */
const latest = 5;

function Requests({ team, members }: { team: string; members: TeamMember[] }) {
  const { zone } = useAccount();
  const { data, error } = useRequests();
  const rows = data?.filter((r) => r.entity === team || members.some((m) => m.member.id === r.by?.id || nameOfMember(m.member) === r.budget_name)).filter((r, i) => i < latest || r.state === "pending");
  const paged = usePaged("requests", rows);
  return (
    <Card title="Requests for more">
      <Failure error={error} />
      {rows?.length === 0 && <Note>None yet.</Note>}
      {paged.pager}
      <ul className="team-list">
        {paged.rows.map((r) => (
          <li key={r.id}>
            <div className="cut"><To page="requests" q={{ request: r.id }} size="sm">{r.by_name || r.budget_name}: {outcomeText(r, zone)}</To><small>{[fromNow(r.created_at!), r.reason].filter(Boolean).join(" · ")}</small></div>
            <State of={r} />
          </li>
        ))}
      </ul>
    </Card>
  );
}
