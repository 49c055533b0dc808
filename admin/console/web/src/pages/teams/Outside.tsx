// The members whose own keys a team's budget does not hold yet, or who have another team's limits.
import { Alert, Button, Group, Text } from "@mantine/core";
import { useMay, useMe } from "../../api/me";
import { usePolicies } from "../../api/policies";
import { useChange } from "../../api/queries";
import { moveMember, nameOfMember, useTeamMembers, type TeamMember } from "../../api/teams";
import { count } from "../../api/words";
import { Name } from "../../parts/Name";
import { Failure } from "../../parts/Say";
import { usePaged } from "../../parts/usePaged";
import { useMemberDefaults } from "../../tasks/fields";

export function Outside({ team }: { team: string }) {
  const hasTeamLimits = useMemberDefaults().all.some((d) => d.team_limits?.length);
  const hasTeamModels = usePolicies(useMe().can("policy:read")).data?.items.some((p) => p.models_except?.length);
  const teamsDiffer = hasTeamLimits || hasTeamModels;
  const withOtherTeam = (m: TeamMember): TeamMember => {
    const belongsElsewhere = teamsDiffer && m.member.status === "active" && m.member.team !== team;
    return belongsElsewhere && !m.outside.length ? { ...m, outside: [{ entity: m.member.team, keys: 0 }] } : m;
  };
  const outside = useTeamMembers(team).data?.items.map(withOtherTeam).filter((m) => m.outside.length) ?? [];
  const paged = usePaged("members", outside);
  if (!outside.length) return null;
  return (
    <Alert role="region" color="orange" variant="light" p="sm" mb="sm" className="objection" title="Still spending outside this team">
      {paged.pager}
      {paged.rows.flatMap((m) => m.outside.map((keys) => <Keys key={`${m.member.id} ${keys.entity}`} team={team} of={m} keys={keys} />))}
    </Alert>
  );
}

function Keys({ team, of: { member }, keys }: { team: string; of: TeamMember; keys: TeamMember["outside"][number] }) {
  const [mayTake, mayGive] = [useMay("member:write", keys.entity), useMay("member:write", team)];
  const move = useChange((from: string, account) => moveMember(account, member.id!, { from, to: team }));
  const from = mayTake && mayGive ? keys.entity : undefined;
  return (
    <>
      <Group justify="space-between" wrap="nowrap" mt={4}>
        <Text size="sm"><b>{nameOfMember(member)}</b> has {keys.keys ? count(Number(keys.keys), "key") : "their limit and models"} {keys.entity ? <>in <Name id={keys.entity} /></> : "elsewhere"}.{!from && " An owner can move this member to this team."}</Text>
        {from && <Button size="compact-xs" variant="default" flex="none" loading={move.isPending} aria-label={`Move here: ${nameOfMember(member)}`} onClick={() => move.mutate(from)}>Move here</Button>}
      </Group>
      <Failure error={move.error} />
    </>
  );
}
