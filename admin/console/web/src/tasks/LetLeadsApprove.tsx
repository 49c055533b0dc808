// Leads decide on their members' requests for more, and refused calls wait for that.
import { Select, SimpleGrid } from "@mantine/core";
import { useState } from "react";
import { show, typed } from "../api/amount";
import { get, type Schemas } from "../api/client";
import { longPicker } from "../api/lists";
import { usePolicies } from "../api/policies";
import { useAccount, useAsk } from "../api/queries";
import { usePlacesOfType } from "../api/teams";
import { Check, Field } from "../parts/controls";
import { quote } from "../parts/Same";
import { Note } from "../parts/Say";
import { useDollars, useEmails, useEverybody, useMemberDefaults } from "./fields";
import { useChannels } from "../parts/Channels";
import { create, defaultStep, pathOf, put } from "./steps";
import { TaskForm } from "./TaskForm";

const policyID = "wait-for-approval";
const waitMinutes = 9; // OpenAI's and Anthropic's SDKs give up after ten

/** Whether members' refused calls wait. Applications and customers do not. A policy that exists keeps its other rules and bindings. */
function useWaiting() {
  const { id: account } = useAccount();
  const policies = usePolicies().data?.items;
  const old = policies?.find((p) => p.id === policyID);
  const bound = useAsk(["policy", policyID, "bindings"], () => get("/v1/accounts/{account}/policies/{id}/bindings", { account, id: policyID }), { enabled: !!old }).data;
  const was = !!old?.wait_for_approval_ms && !!bound?.entities?.includes(account);
  const [chosen, setOn] = useState<boolean>();
  const on = chosen ?? (!old || was);
  const path = pathOf(account, "policies", policyID);
  const name = `${quote(account)} ${policyID}`;
  const policy: Schemas["Policy"] = { name: "Wait for approval", ...old, wait_for_approval_ms: old?.wait_for_approval_ms || waitMinutes * 60_000, wait_own_keys_only: true };
  const entities = [...(bound?.entities ?? []).filter((id) => id !== account), ...(on ? [account] : [])];
  const cli = `policy set ${name} --name 'Wait for approval' --wait-for-approval ${waitMinutes}m --wait-own-keys-only`;
  const write = old ? put(undefined, path, policy, old) : create(cli, path, policy);
  const bind = put(old ? undefined : `policy bind ${name} ${quote(account)}`, `${path}/bindings`, { keys: bound?.keys ?? [], entities }, { keys: bound?.keys, entities: bound?.entities });
  return {
    on, known: !!policies && (!old || !!bound), steps: [...(on && (!was || !old.wait_own_keys_only) ? [write] : []), ...(on === was ? [] : [bind])],
    field: <Check label="Members’ calls wait for the decision" description={`When a member’s call would exceed their limit, Bursar requests more budget for them. The call waits up to ${policy.wait_for_approval_ms! / 60_000} minutes for a decision. Calls made with a shared key are refused without waiting.`} checked={on} onChange={setOn} />,
  };
}

export function LetLeadsApprove({ close }: { close: () => void }) {
  const { id: account } = useAccount();
  const defaults = useMemberDefaults();
  const before = defaults.all.find((d) => d.approval_limits?.usd)?.approval_limits?.usd;
  const more = useDollars(before ? typed("usd", before) : "50", { first: true });
  const limitsOf = (d?: Schemas["Default"]) => ({ approval_limits: { ...d?.approval_limits, usd: more.amount ?? 0 } });
  const everybody = useEverybody(limitsOf(defaults.everybody));
  const limited = defaults.budget?.limit == null ? undefined : defaults.everybody;
  const ofTeams = defaults.all.filter((d) => d !== limited);
  const forAll = !!limited || !ofTeams.length; // where only teams have limits, the others stay without one
  const waiting = useWaiting(), lead = useEmails();
  const teams = (usePlacesOfType("team").data ?? []).map((t) => ({ value: t.id, label: t.name || t.id }));
  const [chosen, setTeam] = useState<string | null>(null);
  const team = chosen ?? teams[0]?.value;
  const [slack, setSlack] = useState("");
  const channel: Schemas["Channel"] = { type: "slack", url: slack.trim(), events: ["request.created"], entity: null };
  const channels = useChannels(!!channel.url).data?.items ?? [];
  const freeID = (id: string): string => (channels.some((c) => c.id === id) ? freeID(`${id}-2`) : id);
  const channelID = freeID("approvers");
  const slackValid = /^(https?:\/\/\S+)?$/.test(slack.trim());
  const steps = [
    ...(forAll ? [everybody.step] : []), ...ofTeams.map((d) => defaultStep(account, d.id!, { ...d, ...limitsOf(d) }, d)), ...waiting.steps,
    ...(channel.url ? [create(`channel set ${quote(account)} ${quote(channelID)} --slack ${quote(channel.url)} --events request.created`, pathOf(account, "channels", channelID), channel)] : []),
  ];
  return (
    <TaskForm title="Let leads approve" about="When a member’s budget runs out, their team lead or team admin can add to it. Larger amounts need an owner’s approval." action="Save" close={close}
      valid={everybody.valid && more.valid && waiting.known && lead.valid && slackValid} steps={steps} check={everybody.check}
      invitees={team ? [{ emails: lead.emails, role: { role: "team_lead", entity: team } }] : []}
      outcome={`Leads can approve up to ${show("usd", more.amount ?? 0)} more for each member, on the Approvals page.${waiting.on ? " Members’ refused calls wait for their decision." : ""}`}>
      <SimpleGrid cols={{ base: 1, xs: 2 }} verticalSpacing="sm">
        {forAll && everybody.field}
        {more.field("A lead may approve up to", forAll ? everybody.unit : "a period", ofTeams.length ? "The most that a lead can add to one member’s budget. This amount also applies in teams that have their own member limit." : "The most that a lead can add to one member’s budget when that member asks for more.")}
        {team && lead.one("New lead", "Optional. Current leads keep their role.")}
        {team && <Select {...longPicker} label="Team to lead" value={team} onChange={setTeam} data={teams} />}
      </SimpleGrid>
      {!team && <Note>There are no teams yet. Use “Add a team” to create one and choose its lead.</Note>}
      {waiting.field}
      <Field label="Slack webhook" description="Optional. Each request is posted to Slack, with a link to approve or deny it." inputWrapperOrder={["label", "input", "description", "error"]} placeholder="https://hooks.slack.com/services/…"
        value={slack} onChange={setSlack} error={!slackValid && "Enter the full URL, starting with https://."} />
    </TaskForm>
  );
}
