// More members, or another lead, for a team that exists.
import { useMayBelow, useChain } from "../api/me";
import { kinds, type Kind } from "../api/teams";
import { Outside } from "../pages/teams/Outside";
import { useJoining } from "./joining";
import { TaskForm } from "./TaskForm";

type Props = { team: string; kind: Kind; name: string; close: () => void };

export function AddMembers({ team, kind, name, close }: Props) {
  const chain = useChain(team).data?.items;
  const joining = useJoining(team, !!chain?.at(-1)?.budgets.length, kind);
  const lead = kinds[kind].lead.toLowerCase();
  const appoints = useMayBelow("member:write", chain?.at(-2)?.id);
  return (
    <TaskForm title={`Add members to ${name}`} about={`They spend from the ${kind}’s budget from now on.`} action="Add" close={close}
      valid={joining.valid && joining.anybody} steps={joining.steps} invitees={joining.invitees} outcome={`The members were added to ${name}.`} next={kind === "team" && <Outside team={team} />}>
      {joining.field}
      {appoints && joining.lead.one(`New ${lead}`, `Optional. Current ${lead}s keep their role.`)}
      {joining.adminField}
    </TaskForm>
  );
}
