// A team with its budget, its lead and its members.
import { Checkbox, Select, SimpleGrid, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { useAddress } from "../address";
import { show, typed } from "../api/amount";
import { api, take, type Schemas } from "../api/client";
import { useChain, useMe } from "../api/me";
import { useAccount, useAsk, type Kin } from "../api/queries";
import { slug } from "../api/words";
import { Outside } from "../pages/teams/Outside";
import { flags, quote } from "../parts/Same";
import { cadenceIn, useDollars, useMemberDefaults, useParents } from "./fields";
import { useJoining } from "./joining";
import { EachMember, SharedLimits } from "./limits";
import { defaultStep, entityStep, pathOf, perPeriod, put, type Step } from "./steps";
import { TaskForm } from "./TaskForm";

const teamType = put("entity-type set team --name Team", "/v1/entity-types", { entity_types: [{ id: "team", name: "Team" }] });

function budgetStep(account: string, zone: string, entity: string, limit: number): Step {
  const budget: Schemas["Assignment"] = { entity, capability: "usd", limit, cadence: cadenceIn(zone, "month"), alert_thresholds: [50, 80, 100] };
  return put(`budget set ${quote(account)} ${quote(entity)} usd ${typed("usd", limit)} --every month${flags({ timezone: zone !== "UTC" && zone, "alert-thresholds": "50,80,100" })}`,
    pathOf(account, "assignments"), { assignments: [budget] });
}

/** What each member gets, and what the lead may add. If a default above the team says the first, it also has to say the second. */
function useLeadApproval(team: string, above: Kin[], hasLead: boolean) {
  const { id: account, zone } = useAccount();
  const mayAll = useMe().holds("assignment:write");
  const { known, along, freeID } = useMemberDefaults();
  const { of: everybody, budget } = along(above.map((k) => k.id))[0] ?? {};
  const each = useDollars("20", { optional: true }), more = useDollars("50");
  const [delegates, setDelegates] = useState(true);
  if (!everybody || !budget) {
    const approves = hasLead && !!each.amount;
    const own = { under: team, subject: "member", budgets: [{ capability: "usd", limit: each.amount ?? 0, cadence: cadenceIn(zone, "day") }], approval_limits: approves ? { usd: more.amount ?? 0 } : undefined };
    return {
      valid: known && above.length > 0 && each.valid && (!approves || more.valid), steps: each.amount ? [defaultStep(account, freeID(`${team}-members`), own)] : [],
      fields: <SimpleGrid cols={{ base: 1, xs: 2 }} verticalSpacing="sm">{each.field("Each member gets", "a day", "Within the team’s budget.")}{approves && more.field("The lead may add up to", "a day", "For each member who asks.")}</SimpleGrid>,
    };
  }
  const [unit, limit] = [perPeriod(budget.cadence), everybody.approval_limits?.usd];
  const offered = hasLead && !limit && mayAll, changes = offered && delegates;
  return {
    valid: !changes || more.valid, steps: changes ? [defaultStep(account, everybody.id!, { ...everybody, approval_limits: { ...everybody.approval_limits, usd: more.amount ?? 0 } }, everybody)] : [],
    fields: (
      <>
        <div><EachMember chain={above} />{!!limit && <Text size="sm">The lead may add up to <b>{show("usd", limit)}</b> to that.</Text>}</div>
        {offered && <Checkbox label="Let leads approve requests for more" description="This applies to the leads of all teams." checked={delegates} onChange={(e) => setDelegates(e.currentTarget.checked)} />}
        {changes && <SimpleGrid cols={{ base: 1, xs: 2 }}>{more.field("The lead may add up to", unit, "For each member who asks.")}</SimpleGrid>}
      </>
    ),
  };
}

export function AddTeam({ close }: { close: () => void }) {
  const { id: account, zone } = useAccount();
  const { go } = useAddress();
  const { operates } = useMe();
  const [name, setName] = useState("");
  const [chosen, setParent] = useState<string | null>(null);
  const [begun, setBegun] = useState<string>(); // the id of a team that this form has made
  const parents = useParents("team"), monthly = useDollars("", { optional: true });
  const parent = chosen ?? parents.choices[0]?.value;
  const id = slug(name) || (name.trim() && `team-${[...name.trim()].map((c) => c.codePointAt(0)!.toString(36)).join("").slice(0, 24)}`);
  const namesakes = useAsk(["namesakes", id], () => take(api.POST("/v1/accounts/{account}/names", { params: { path: { account } }, body: { ids: [id] } })), { enabled: !!id, refetchInterval: false }).data;
  const taken = id !== begun && !!namesakes?.items.some((n) => n.id === id);
  // The write would replace an entity with this id, so Enter must not be faster than the look above.
  const check = async () => {
    const { items } = await take(api.POST("/v1/accounts/{account}/names", { params: { path: { account } }, body: { ids: [id] } }));
    if (id !== begun && items.length) throw Object.assign(new Error(), { code: "conflict", detail: "something in the tree has this name; choose another" });
    return undefined;
  };
  const above = useChain(parent).data?.items ?? [];
  const joining = useJoining(id);
  const approval = useLeadApproval(id, above, joining.lead.emails.length > 0);
  const possible = !!parent && (parents.exists || operates);
  const steps = [
    ...(parents.exists ? [] : [teamType]), entityStep(account, { id, type: "team", parent: parent ?? "", name: name.trim() }),
    ...(monthly.amount ? [budgetStep(account, zone, id, monthly.amount)] : []), ...approval.steps, ...joining.steps,
  ];
  return (
    <TaskForm title="Add a team" about="Its members spend from one budget, and its lead decides when one of them asks for more." action="Add team" close={close} done={() => go("teams", { team: id })}
      valid={!!id && !taken && possible && monthly.valid && joining.valid && approval.valid} steps={steps} check={check} begin={() => setBegun(id)}
      invitees={joining.invitees} next={<><div><SharedLimits chain={above} /></div><Outside team={id} /></>}
      outcome={`${name.trim()} is ready${monthly.amount ? `, with ${show("usd", monthly.amount)} a month` : ""}.`}>
      {!possible && <Text size="sm" role="status">{parent ? "This cluster has no teams yet. An operator can add the first." : "A team belongs to a project here. Add one on the Budgets page first."}</Text>}
      <SimpleGrid cols={{ base: 1, xs: 2 }} verticalSpacing="sm">
        <TextInput label="Name" placeholder="Research" value={name} onChange={(e) => setName(e.currentTarget.value)} error={taken && "Something in the tree has this name"} required data-autofocus />
        {monthly.field("Team budget", "a month")}
        {joining.lead.one("Lead")}
        {parents.choices.length > 1 && <Select label="Part of" searchable allowDeselect={false} value={parent} onChange={setParent} data={parents.choices} />}
      </SimpleGrid>
      {joining.field}
      <SharedLimits chain={above} />
      {approval.fields}
    </TaskForm>
  );
}
