// Moves a member to another team or project.
import { Button, Select, SimpleGrid, Text } from "@mantine/core";
import { useState } from "react";
import { useRoleChoices } from "../../api/choices";
import type { Schemas } from "../../api/client";
import { longPicker } from "../../api/lists";
import { useChain, useMe } from "../../api/me";
import { useNames } from "../../api/names";
import { useAccount } from "../../api/queries";
import { homesOf, moveMember, nameOfMember, usePlacesOfType } from "../../api/teams";
import { useCheckedSave } from "../../parts/CheckedSave";
import { FormDialog, SaveButtons } from "../../parts/Form";
import { WritePreview } from "../../parts/Preview";
import { Same } from "../../parts/Same";
import { SharedLimits } from "../../tasks/limits";
import { moveStep, writeOf } from "../../tasks/steps";

type Props = { member: Schemas["Member"] };

/** From where the caller can move a member. That needs more than one place, and a team's lead manages one. */
export function useMovableFrom(member: Schemas["Member"]): string[] {
  const managed = useMe().places("member:write");
  const places = useRoleChoices().find((c) => c.role === "member");
  if (!places) return [];
  const hasTwoPlaces = managed.length > 1 || places.types.length > 1 || places.entity !== managed[0];
  return hasTwoPlaces ? homesOf(member) : [];
}

export function MoveButton({ member, from }: Props & { from: string }) {
  const [open, setOpen] = useState(false);
  if (!useMovableFrom(member).includes(from)) return null;
  return (
    <>
      <Button variant="subtle" size="compact-xs" aria-label={`Move ${nameOfMember(member)}`} onClick={() => setOpen(true)}>Move</Button>
      {open && <Move member={member} homes={[from]} close={() => setOpen(false)} />}
    </>
  );
}

export function Move({ member, homes, close }: Props & { homes: string[]; close: () => void }) {
  const { id: account } = useAccount();
  const [from, setFrom] = useState(homes[0]!);
  const [to, setTo] = useState<string | null>(null);
  const { name } = useNames(homes);
  const choices = (all: Schemas["Entity"][] = []) => all.filter((e) => e.id !== from).map((e) => ({ value: e.id, label: e.name || e.id }));
  const groups = [{ group: "Teams", items: choices(usePlacesOfType("team").data) }, { group: "Other places", items: choices(usePlacesOfType("project").data) }];
  const chain = useChain(to).data?.items;
  const step = moveStep(account, member, from, to ?? "TEAM");
  const save = useCheckedSave({ of: step, then: close, save: (a) => moveMember(a, member.id!, { from, to: to! }) });
  return (
    <FormDialog title={`Move ${nameOfMember(member)}`} close={close} submit={() => to && save.submit()}>
      <SimpleGrid cols={{ base: 1, xs: 2 }} verticalSpacing="sm">
        <Select label="From" readOnly={homes.length < 2} value={from} onChange={(v) => v && setFrom(v)} data={homes.map((id) => ({ value: id, label: name(id) }))} />
        <Select
          {...longPicker}
          label="To"
          placeholder="Choose a team"
          value={to}
          onChange={setTo}
          data={groups}
          nothingFoundMessage="No other team"
        />
      </SimpleGrid>
      <Text size="sm">Their personal keys and logins move with them and keep working. What they have used in the current period still counts toward their limit. Their past calls remain charged to {name(from)}.</Text>
      {member.roles?.some((r) => r.entity === from && r.source) && <Text size="sm" className="warm">They can still create keys in {name(from)}, because an SSO or SCIM group gives them a role there. To prevent that, also change their group at your identity provider.</Text>}
      {chain && <div><SharedLimits chain={chain} /></div>}
      <WritePreview write={!!to && writeOf(step)} without={["changes_models"]} />
      <SaveButtons save={save} label="Move" disabled={!to} close={close} />
      <Same previewed cli={step.cli} call={step.call} />
    </FormDialog>
  );
}
