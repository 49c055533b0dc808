// One person: what they spend and on what, what limits them, what they may do, and a way to stop it all.
import { Badge } from "@mantine/core";
import { useActivity } from "../../api/activity";
import { get } from "../../api/client";
import { useMe } from "../../api/me";
import { useAsk } from "../../api/queries";
import { budgetName } from "../../api/words";
import { RecentCalls, RecentRefusals, SpendByModel, Spent } from "../../parts/Activity";
import { Boundary } from "../../parts/Boundary";
import { MemberCache } from "../../parts/CacheCost";
import { Card, Head } from "../../parts/Card";
import { ChangeLimit } from "../../parts/limit/ChangeLimit";
import { Raises } from "../../parts/limit/Raises";
import { Name } from "../../parts/Name";
import { Loading, Note } from "../../parts/Say";
import { StopNotice, Stopped } from "../../parts/Stopped";
import { UsableModels } from "../../parts/UsableModels";
import { Allowances, Remaining } from "../home/Allowances";
import { OwnKeys } from "../home/OwnKeys";
import { Access, MemberActions } from "./Access";
import { OwnLimits } from "./OwnLimits";
import { KnownBills } from "../../parts/KnownBills";

export function Person({ id }: { id: string }) {
  const me = useMe();
  const { data: member, error: unknown } = useAsk(["member", id], (account) => get("/v1/accounts/{account}/members/{id}", { account, id }), { placeholderData: undefined });
  const { data, error } = useActivity(me.can("ledger:read") && me.can("assignment:read") ? id : undefined);
  const name = member?.name || member?.email || "Member";
  const budgets = data ? [...data.budgets, ...data.keys.filter((k) => k.key.status === "active").flatMap((k) => k.budgets)] : [];
  const mayHideLimits = member?.status === "invited" && !budgets.length; // from a lead, whose invitation proves nothing
  const suspendedIn = member?.status === "active" ? (member.suspended_in ?? []) : [];
  const raisable = data?.budgets.filter((b) => (b.may_give || b.may_lower) && b.assignment?.startsWith("asg_")) ?? []; // before its first call, a budget has no raises
  const none = data?.stop && !data.stop.gateway_only ? "They cannot make calls right now, so their limits are not shown." : mayHideLimits ? "Any limits show here once they have accepted the invitation." : "No budget limits their calls.";
  return (
    <div className="page home">
      <Head title={name} note={<>{member?.name && member.email} {member?.status === "invited" && <Badge size="sm" variant="light" color="orange">invited</Badge>}</>}>
        {member && <ChangeLimit of={{ member: id, name }} />}
        {member && <MemberActions of={member} />}
      </Head>
      {member?.status === "suspended" && (
        <Stopped back={{ may: me.can("member:write") && !member.read_only, label: "Reinstate", post: `members/${id}/resume`, otherwise: "An admin can reinstate them." }}>
          <b>{name} is suspended,</b> so they cannot sign in, and the calls of their personal keys are refused.
        </Stopped>
      )}
      {member && suspendedIn.length > 0 && (
        <Stopped back={{ may: me.can("member:write") && (!member.read_only || !!member.part_only), label: "Reinstate", post: `members/${id}/resume`, otherwise: "An admin can reinstate them." }}>
          <b>{name} is suspended in {suspendedIn.map((place, i) => <span key={place}>{i > 0 && ", "}<Name id={place} /></span>)},</b> so their roles and personal keys there do not work.
        </Stopped>
      )}
      {member && member.status !== "suspended" && <StopNotice of={data?.stop} />}
      <KnownBills />
      <Loading card of={member} error={unknown ?? (error?.status === 404 ? null : error)} />
      {member && !data && <div className="columns"><Access of={member} /></div>}
      {data && (
        <>
          <div className="tiles">
            {!mayHideLimits && !member?.limits_hidden && <Boundary name="Remaining" box="tile"><Remaining of={data.remaining} stop={data.stop} /></Boundary>}
            <Spent name="Spent today" usage={data.spend.today} calls={data.spend.events_today} />
            <Spent name="Spent this month" usage={data.spend.month} calls={data.spend.events_month} />
          </div>
          <div className="columns">
            <div className="stack">
              <Card title="Budgets">
                {budgets.length ? <Allowances all={budgets} others listed={raisable} /> : !member?.limits_hidden && <Note>{none}</Note>}
                {member?.limits_hidden && <Note>{name} also works outside your part of the account, so limits that count those calls are not shown.</Note>}
                <OwnLimits member={id} name={name} />
                {raisable.map((b) => <Raises key={b.assignment} id={b.assignment!} capability={b.capability} may={me.holds("assignment:write")} name={budgetName(b)} />)}
              </Card>
              {member && <Access of={member} />}
              <Boundary name="Recent refusals" box="card"><RecentRefusals of={data} /></Boundary>
              <Boundary name="Models" box="card"><UsableModels of={data} /></Boundary>
            </div>
            <div className="stack">
              <Boundary name="Spend by model" box="card"><SpendByModel of={data} /></Boundary>
              <Boundary name="Cache misses" box="card"><MemberCache email={data.member.email} /></Boundary>
              <Card title="Keys">{data.keys.length ? <OwnKeys label="Keys" all={data.keys} /> : <Note>No personal key.</Note>}</Card>
              <Boundary name="Recent calls" box="card"><RecentCalls of={data} /></Boundary>
            </div>
          </div>
        </>
      )}
    </div>
  );
}
