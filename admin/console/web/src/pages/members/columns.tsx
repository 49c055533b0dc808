// The columns of the list of members.
import { Badge } from "@mantine/core";
import type { Schemas } from "../../api/client";
import { useRoles } from "../../api/roles";
import { fromNow } from "../../api/time";
import { dollarLimit } from "../../api/words";
import { Amount } from "../../parts/Amount";
import { Name } from "../../parts/Name";
import { isUsedUp } from "../../parts/Stopped";
import type { Filter, TableColumn } from "../../parts/Table";

export type Row = Schemas["MemberSpend"];

const colours: Record<string, string> = { active: "teal", invited: "blue", suspended: "orange", "partly suspended": "orange", "not mailed": "orange" };

const isPartlySuspended = (m: Schemas["Member"]) => m.status === "active" && !!m.suspended_in?.length;

export function Status({ of: m }: { of: Schemas["Member"] }) {
  const status = m.invitation?.not_mailed ? "not mailed" : isPartlySuspended(m) ? "partly suspended" : (m.status ?? "");
  return <Badge size="sm" variant="light" color={colours[status] ?? "gray"}>{status}</Badge>;
}

/** A budget is marked from this share of its limit on. */
const nearly = 0.8;

const none = <span className="dim">–</span>;
const spent = (amount: number | null) => (amount === null ? none : <span className={Number(amount) === 0 ? "dim" : undefined}><Amount short capability="usd" value={amount} /></span>);

function Limit({ of: r }: { of: Row }) {
  const keyless = useRoles().filter((role) => !role.permissions?.includes("key:own")).map((role) => role.id);
  const isAtOwnLimit = isUsedUp(r.stop) && r.limit !== null && Number(r.used) >= Number(r.limit);
  if (r.stop && !isAtOwnLimit) return <span className="full" title={r.stop.reason}>{r.stop.gateway_only ? "No provider" : "Stopped"}</span>;
  if (r.today === null || !r.member.id || r.member.limits_hidden) return none;
  if (r.limit === null && !r.last_call && r.member.roles?.every((held) => keyless.includes(held.role))) return <span className="dim">No personal keys</span>;
  if (r.limit === null && r.member.status === "invited") return none; // a lead is not told until they accept
  if (r.limit === null) return <span className="dim">No limit</span>;
  const share = Number(r.limit) > 0 ? Number(r.used) / Number(r.limit) : 1;
  return (
    <>
      {share >= nearly && <small className={share >= 1 ? "full" : "warm"}>{Math.floor(share * 100)}% of </small>}
      {dollarLimit(r.limit, r.every ?? "never")}
    </>
  );
}

const neverCalled = (r: Row) => !!r.member.id && r.month !== null && !r.last_used_at;

/** What the members leave of the total, as a row without an id. */
export const remaindersOf = (page?: Schemas["ListMemberSpend"]): Row[] =>
  page?.remainder && page.items.length ? [{ ...page.remainder, member: { name: "Shared keys and others", email: "" }, limit: null, last_call: null }] : [];

export function filtersOf(teams: Schemas["Entity"][], spend: boolean): Filter<Row>[] {
  const inTeam: Filter<Row> = { id: "in", label: "Team", all: "All teams", options: teams.map((t) => ({ value: t.id, label: t.name || t.id, has: (r) => !!r.member.roles?.some((held) => held.entity === t.id) })) };
  const byUse: Filter<Row>["options"] = [
    { value: "never", label: "Never called", has: neverCalled },
    { value: "idle", label: "No call in 31 days", has: (r) => r.month !== null && !r.last_call },
    { value: "full", label: "Near or at their limit", has: (r) => r.limit !== null && Number(r.used) >= nearly * Number(r.limit) },
  ];
  const byStatus: Filter<Row>["options"] = ["invited", "suspended"].map((status) => ({ value: status, label: status === "invited" ? "Invited" : "Suspended", has: (r) => r.member.status === status || (status === "suspended" && isPartlySuspended(r.member)) }));
  byStatus.push({ value: "unmailed", label: "Invitation not mailed", has: (r) => !!r.member.invitation?.not_mailed });
  return [...(teams.length ? [inTeam] : []), { id: "only", label: "Only", all: "Everybody", options: [...(spend ? byUse : []), ...byStatus] }];
}

/** spend: the caller may read that of some members. */
export function columnsOf(nameOfRole: (id: string, entity: string) => string, spend: boolean): TableColumn<Row>[] {
  const held = ({ member: m }: Row) => m.id && <span className="dim">{m.roles?.length ? m.roles.map((r, i) => <span key={i}>{i > 0 && ", "}{nameOfRole(r.role, r.entity)} at <Name id={r.entity} /></span>) : "None"}</span>;
  const people: TableColumn<Row>[] = [
    { name: "Name", sort: "name", value: ({ member: m }) => m.name || m.email, width: "minmax(6rem, 1.6fr)", cell: ({ member: m }) => <><b className={m.id ? "who" : "dim"}>{m.name || m.email}</b> {m.id && (m.status !== "active" || isPartlySuspended(m)) && <span className="beside-name"><Status of={m} /></span>} {m.name && <small className="beside-name">{m.email}</small>}</> },
    { name: "Email", width: "", exportOnly: true, value: (r) => r.member.email },
    { name: "Status", width: "", exportOnly: true, value: (r) => r.member.status },
    { name: "Roles", value: (r) => r.member.roles?.map((held) => `${held.role}=${held.entity}`).join(" "), width: "minmax(7rem, 1.3fr)", wide: spend, cell: held },
    { name: "Last sign-in", width: "", exportOnly: true, value: (r) => r.member.last_sign_in_at },
    { name: "Second factor", width: "", exportOnly: true, value: (r) => r.member.second_factor },
    { name: "End date", width: "", exportOnly: true, value: (r) => r.member.ends_at },
  ];
  return !spend ? people : [
    ...people,
    { name: "Today", sort: "today", value: (r) => r.today ?? undefined, capability: "usd", total: true, width: "5rem", right: true, cell: (r) => spent(r.today) },
    { name: "This month", sort: "month", value: (r) => r.month ?? undefined, capability: "usd", total: true, width: "6rem", right: true, cell: (r) => spent(r.month) },
    {
      name: "Limit",
      sort: "limit",
      value: (r) => r.limit ?? undefined,
      capability: "usd",
      width: "11rem",
      right: true,
      mid: true,
      cell: (r) => <Limit of={r} />,
    },
    { name: "Limit period", width: "", exportOnly: true, value: (r) => r.every },
    { name: "Last call", sort: "last_call", value: (r) => r.last_used_at, width: "7rem", right: true, mid: true, cell: (r) => (r.last_used_at ? <time dateTime={r.last_used_at}>{fromNow(r.last_used_at)}</time> : neverCalled(r) ? <span className="dim">Never</span> : none) },
  ];
}

/** What a phone has no column for. */
export const SecondLine = ({ of: r }: { of: Row }) => (!r.member.id ? null : r.member.status !== "active" || isPartlySuspended(r.member) ? <Status of={r.member} /> : r.today === null ? <>{r.member.email}</> : <><Limit of={r} /> · {r.last_used_at ? `last call ${fromNow(r.last_used_at)}` : "no call yet"}</>);
