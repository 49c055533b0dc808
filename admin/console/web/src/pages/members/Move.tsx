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

type Props = { member: Schemas["Member"]; from?: string };

/** Offered to those who manage the members of more than one place. A team's lead manages one. */
export function MoveButton({ member, from, compact }: Props & { compact?: boolean }) {
  const me = useMe();
  const [open, setOpen] = useState(false);
  const managed = me.places("member:write");
  const places = useRoleChoices().find((c) => c.role === "member");
  if (!places) return null;
  const hasTwoPlaces = managed.length > 1 || places.types.length > 1 || places.entity !== managed[0];
  const homes = homesOf(member).filter((place) => !from || place === from);
  if (!hasTwoPlaces || !homes.length) return null;
  return (
    <>
      <Button variant={compact ? "subtle" : "default"} size={compact ? "compact-xs" : undefined} aria-label={compact ? `Move ${nameOfMember(member)}` : undefined} onClick={() => setOpen(true)}>Move</Button>
      {open && <Move member={member} homes={homes} close={() => setOpen(false)} />}
    </>
  );
}

function Move({ member, homes, close }: Props & { homes: string[]; close: () => void }) {
  const { id: account } = useAccount();
  const [from, setFrom] = useState(homes[0]!);
  const [to, setTo] = useState<string | null>(null);
  const { name } = useNames(homes);
  const choices = (all: Schemas["Entity"][] = []) => all.filter((e) => e.id !== from).map((e) => ({ value: e.id, label: e.name || e.id }));
  const groups = [{ group: "Teams", items: choices(usePlacesOfType("team").data) }, { group: "Projects", items: choices(usePlacesOfType("project").data) }];
  const chain = useChain(to).data?.items;
  const step = moveStep(account, member, from, to ?? "TEAM");
  const save = useCheckedSave({ of: step, then: close, save: (a) => moveMember(a, member.id!, { from, to: to! }) });
  return (
    <FormDialog title={`Move ${nameOfMember(member)}`} close={close} submit={() => to && save.submit()}>
      <SimpleGrid cols={{ base: 1, xs: 2 }} verticalSpacing="sm">
        <Select label="From" allowDeselect={false} readOnly={homes.length < 2} value={from} onChange={(v) => v && setFrom(v)} data={homes.map((id) => ({ value: id, label: name(id) }))} />
        <Select
          {...longPicker}
          label="To"
          placeholder="A team or a project"
          allowDeselect={false}
          value={to}
          onChange={setTo}
          data={groups}
          nothingFoundMessage="No other team or project"
        />
      </SimpleGrid>
      <Text size="sm">Their own keys and logins go along, with the same secrets. What they have used today still counts for them. Past calls stay with {name(from)}.</Text>
      {member.roles?.some((r) => r.entity === from && r.source) && <Text size="sm" className="warm">A group gives them a role in {name(from)}, so they can still create keys there. Change the group, too.</Text>}
      {chain && <div><SharedLimits chain={chain} /></div>}
      <WritePreview write={!!to && writeOf(step)} without={["changes_models"]} />
      <SaveButtons save={save} label="Move" disabled={!to} close={close} />
      <Same previewed cli={step.cli} call={step.call} />
    </FormDialog>
  );
}
