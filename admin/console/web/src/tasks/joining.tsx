// People who join a team: members move there with their keys, and the others are invited.
import { Text } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useState } from "react";
import { get } from "../api/client";
import { useMe } from "../api/me";
import { useAccount, useAsk } from "../api/queries";
import { homesOf, nameOfMember, type Kind } from "../api/teams";
import { Check } from "../parts/controls";
import { Name } from "../parts/Name";
import { Failure } from "../parts/Say";
import { useEmails } from "./fields";
import { moveStep, type Invitees } from "./steps";

const ofAllMembers = "Existing members are moved here, together with their personal keys. Anyone who is not a member yet gets an invitation.";
const ofSomeMembers =
  "Members whom you manage move here with their personal keys. Other members get a role here, but their existing keys " +
  "are not moved, and are charged as before. People who are not members yet get an invitation.";

export function useJoining(team: string, hasBudget: boolean, kind: Kind) {
  const { id: account } = useAccount();
  const managesAll = useMe().holds("member:write");
  const lead = useEmails(), members = useEmails();
  const emails = members.emails.filter((e) => !lead.emails.includes(e));
  const [asked] = useDebouncedValue(members.valid ? emails.join() : "", 200);
  const found = useAsk(["members", "named", asked], async (a) => {
    const pages = await Promise.all(asked.split(",").map((search) => get("/v1/accounts/{account}/members", { account: a }, { search })));
    return [...new Map(pages.flatMap((p) => p.items).map((m) => [m.email, m])).values()];
  }, { enabled: asked !== "", refetchInterval: false, placeholderData: undefined, staleTime: 0, gcTime: 0 });
  const known = !emails.length || (asked === emails.join() && found.isSuccess);
  const present = (found.data ?? []).filter((m) => emails.includes(m.email!));
  const movers = present.map((member) => ({ member, homes: homesOf(member).filter((place) => place !== team) })).filter((m) => m.homes.length);
  const isPlaced = (email: string) => present.some((m) => m.email === email && homesOf(m).length);
  const [isAdmin, setAdmin] = useState(false);
  const hasLead = kind === "team" && lead.emails.length > 0; // a project has only admins
  const lacksBudget = hasLead && isAdmin && !hasBudget; // a service's key is outside every member's limit
  const invitees: Invitees[] = [
    { emails: lead.emails, role: { role: isAdmin || kind === "project" ? "project_admin" : "team_lead", entity: team } },
    { emails: emails.filter((e) => !isPlaced(e)), role: { role: "member", entity: team } },
  ];
  return {
    valid: lead.valid && members.valid && known && !lacksBudget, anybody: lead.emails.length + emails.length > 0, lead, invitees,
    steps: movers.flatMap(({ member, homes }) => homes.map((from) => moveStep(account, member, from, team))),
    adminField: hasLead && (
      <Check
        label="Make them a team admin"
        description="A team admin can also manage the team’s policies and shared keys, but cannot change its budget. With a shared key, they can make calls in any colleague’s name."
        error={lacksBudget && "Give the team a budget first, so that its keys have a limit."}
        checked={isAdmin}
        onChange={setAdmin}
      />
    ),
    field: (
      <div>
        {members.many("Members", managesAll ? ofAllMembers : ofSomeMembers)}
        {movers.map(({ member, homes }) => <Text key={member.id} size="sm" mt={4}><b>{nameOfMember(member)}</b> {member.roles?.some((r) => homes.includes(r.entity)) ? <>leaves <Name id={homes} /></> : <>brings along any keys that are still charged to <Name id={homes} /></>}.</Text>)}
        <Failure error={found.error} />
      </div>
    ),
  };
}
