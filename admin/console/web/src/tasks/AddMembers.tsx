// More members, or another lead, for a team that exists.
import { useMayBelow, useChain } from "../api/me";
import { Outside } from "../pages/teams/Outside";
import { useJoining } from "./joining";
import { TaskForm } from "./TaskForm";

export function AddMembers({ team, name, close }: { team: string; name: string; close: () => void }) {
  const chain = useChain(team).data?.items;
  const joining = useJoining(team, !!chain?.at(-1)?.budgets.length);
  const appoints = useMayBelow("member:write", chain?.at(-2)?.id);
  return (
    <TaskForm title={`Add members to ${name}`} about="They spend from the team’s budget from now on." action="Add" close={close}
      valid={joining.valid && joining.anybody} steps={joining.steps} invitees={joining.invitees} outcome={`${name} has its new members.`} next={<Outside team={team} />}>
      {joining.field}
      {appoints && joining.lead.one("New lead", "Optional. Present leads stay.")}
      {joining.adminField}
    </TaskForm>
  );
}
