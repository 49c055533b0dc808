// A team or a project with its budget, its lead or admin, and its members.
import { Select, SimpleGrid, Text } from "@mantine/core";
import { useState } from "react";
import { useAddress } from "../address";
import { show, typed } from "../api/amount";
import { post, type Schemas } from "../api/client";
import { longPicker } from "../api/lists";
import { useChain, useMe } from "../api/me";
import { useAccount, useAsk, type Kin } from "../api/queries";
import { kinds, type Kind } from "../api/teams";
import { slug } from "../api/words";
import { Outside } from "../pages/teams/Outside";
import { Check, Field } from "../parts/controls";
import { flags, quote } from "../parts/Same";
import { cadenceIn, useDollars, useParents } from "./fields";
import { useJoining } from "./joining";
import { EachMember, SharedLimits } from "./limits";
import { defaultStep, entityStep, pathOf, put, type Step } from "./steps";
import { TaskForm } from "./TaskForm";
import { useTeamLimit } from "./teamLimit";
import { usualThresholds } from "../api/thresholds";
import { Taken } from "../parts/Taken";
import { useCreation } from "../api/edit";

const typeStep = (id: Kind) =>
  put(`entity-type set ${id} --name ${quote(kinds[id].name)}`, "/v1/entity-types", { entity_types: [{ id, name: kinds[id].name }] });

function budgetStep(account: string, zone: string, entity: string, limit: number): Step {
  const budget: Schemas["Assignment"] = { entity, capability: "usd", limit, cadence: cadenceIn(zone, "month"), alert_thresholds: usualThresholds };
  return put(`budget set ${quote(account)} ${quote(entity)} usd ${typed("usd", limit)} --every month${flags({ timezone: zone !== "UTC" && zone, "alert-thresholds": usualThresholds.join() })}`,
    pathOf(account, "assignments"), { assignments: [budget] });
}

/** What each member gets, and what the lead may add. Everybody's default says both. */
function useLeadApproval(team: string, above: Kin[], hasLead: boolean) {
  const { id: account } = useAccount();
  const each = useTeamLimit(team, above.map((k) => k.id), "20");
  const more = useDollars("50");
  const [delegates, setDelegates] = useState(true);
  const { everybody } = each;
  const limit = everybody.approval_limits?.usd;
  const offered = hasLead && !limit && each.may && each.isLimited;
  const changes = offered && delegates;
  const approving = { ...everybody, approval_limits: { ...everybody.approval_limits, usd: more.amount ?? 0 } };
  const approvalIsValid = !changes || more.valid;
  return {
    valid: above.length > 0 && each.valid && approvalIsValid,
    steps: changes ? [...each.steps, defaultStep(account, everybody.id!, approving, everybody)] : each.steps,
    fields: (
      <>
        <div>{!each.steps.length && <EachMember chain={above} />}{!!limit && <Text size="sm">The lead may approve up to <b>{show("usd", limit)}</b> more for each member.</Text>}</div>
        <SimpleGrid cols={{ base: 1, xs: 2 }} verticalSpacing="sm">
          {each.may && each.field("If you change the amount, it applies to this team only.")}
          {changes && more.field("The lead may approve up to", each.unit, "The most that the lead can add to one member’s budget when that member asks for more.")}
        </SimpleGrid>
        {offered && <Check label="Let leads approve requests for more" description="This applies to the leads of all teams." checked={delegates} onChange={setDelegates} />}
      </>
    ),
  };
}

export const AddTeam = ({ close }: { close: () => void }) => <AddPlace kind="team" close={close} />;

export const AddProject = ({ close }: { close: () => void }) => <AddPlace kind="project" close={close} />;

function AddPlace({ kind, close }: { kind: Kind; close: () => void }) {
  const { id: account, zone } = useAccount();
  const { go } = useAddress();
  const { operates } = useMe();
  const [name, setName] = useState("");
  const [chosen, setParent] = useState<string | null>(null);
  const parents = useParents(kind), monthly = useDollars("", { optional: true });
  const parent = chosen ?? parents.choices[0]?.value;
  const id = slug(name);
  const namesakes = useAsk(["namesakes", id], () => post("/v1/accounts/{account}/names", { account }, { ids: [id] }), { enabled: !!id, refetchInterval: false }).data;
  const creation = useCreation(id);
  const isListed = !creation.wasSent && !!namesakes?.items.some((n) => n.id === id);
  const taken = isListed || creation.taken;
  const above = useChain(parent).data?.items ?? [];
  const joining = useJoining(id, !!monthly.amount, kind);
  const ofTeam = useLeadApproval(id, above, joining.lead.emails.length > 0);
  const approval = kind === "team" ? ofTeam : { valid: true, steps: [], fields: <div><EachMember chain={above} /></div> };
  const noParent = kind === "team"
    ? "In this account, each team belongs to a project. Add a project on the Budgets page first."
    : "In this account, each project belongs to an organization. Add an organization on the Budgets page first.";
  const possible = !!parent && (parents.exists || operates);
  const steps = [
    ...(parents.exists ? [] : [typeStep(kind)]), entityStep(account, { id, type: kind, parent: parent ?? "", name: name.trim() }),
    ...(monthly.amount ? [budgetStep(account, zone, id, monthly.amount)] : []), ...approval.steps, ...joining.steps,
  ];
  const nameError = taken && <Taken by="place" page="budgets" q={{ entity: id }} close={close} />;
  return (
    <TaskForm title={`Add a ${kind}`} about={kinds[kind].about} action={`Add ${kind}`} close={close} done={() => go("teams", { team: id })}
      valid={!!id && !taken && possible && monthly.valid && joining.valid && approval.valid} steps={steps} creation={creation}
      invitees={joining.invitees} next={<><div><SharedLimits chain={above} /></div>{kind === "team" && <Outside team={id} />}</>}
      outcome={`${name.trim()} is ready${monthly.amount ? `, with ${show("usd", monthly.amount)} a month` : ""}.`}>
      {!possible && <Text size="sm" role="status">{parent ? `Bursar is not set up for ${kind}s yet. Ask an operator to add the first one.` : noParent}</Text>}
      <SimpleGrid cols={{ base: 1, xs: 2 }} verticalSpacing="sm">
        <Field label="Name" placeholder="Research" value={name} onChange={setName} error={nameError} required data-autofocus />
        {monthly.field(`${kinds[kind].name} budget`, "a month")}
        {joining.lead.one(kinds[kind].lead)}
        {parents.choices.length > 1 && (
          <Select
            {...longPicker}
            label="Part of"
            value={parent}
            onChange={setParent}
            data={parents.choices}
          />
        )}
      </SimpleGrid>
      {joining.adminField}
      {joining.field}
      <SharedLimits chain={above} />
      {approval.fields}
    </TaskForm>
  );
}
