// Somebody is invited with a role at a place, or is given one more.
import { Alert, Button, Group, Modal, Select, Stack, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { useAddress } from "../address";
import { readAddresses } from "../api/addresses";
import { useRoleChoices } from "../api/choices";
import { node, post, type Problem } from "../api/client";
import { useChain } from "../api/me";
import { useAccount, useChange } from "../api/queries";
import { nameOfRole, permissions, useNameOfRole, useRoles, type Held } from "../api/roles";
import { usePlacesOfType } from "../api/teams";
import { fromNow, startOfTyped } from "../api/time";
import { inviteAll, ManyInvited, maxInvited, ReplacedLinks } from "../pages/members/InviteMany";
import { Field } from "./controls";
import { EntityField } from "./EntityField";
import { FormDialog, SaveButtons } from "./Form";
import { Name } from "./Name";
import { Failure, Warnings } from "./Say";
import { Copyable, quote, Same } from "./Same";
import { useUnusedTypes } from "./useTypes";

/** In the list of roles, project_admin at a project. At a team it has its id. */
const adminOfProject = "project_admin at a project";

/** A role, and the entity of its tier that it is held at. */
function useGrant() {
  const { id: account, name: accountName } = useAccount();
  const all = useRoles();
  const teams = usePlacesOfType("team").data ?? [];
  const choices = useRoleChoices();
  const unused = useUnusedTypes();
  const roles = all.filter((r) => choices.some((c) => c.role === r.id && !(r.id === "org_admin" && unused.includes("org"))));
  const [option, setOption] = useState("member");
  const id = option === adminOfProject ? "project_admin" : option;
  const [typed, setEntity] = useState<string>();
  const role = roles.find((r) => r.id === id);
  const choice = choices.find((c) => c.role === id);
  const whole = role?.tier === "account";
  const adminKinds = choices.find((c) => c.role === "project_admin")?.types?.filter((t) => !unused.includes(t)) ?? [];
  const options = roles.flatMap((r) => {
    const kinds = r.id === "project_admin" && adminKinds.length ? adminKinds : [undefined];
    return kinds.map((kind) => ({
      value: kind === "project" ? adminOfProject : r.id!,
      label: nameOfRole(roles, r.id!, kind),
    }));
  });
  const isAdminOfOneKind = id === "project_admin" && adminKinds.length > 1;
  const tiers = isAdminOfOneKind ? [option === adminOfProject ? "project" : "team"] : choice?.types;
  const isTeam = (entity?: string) => teams.some((t) => t.id === entity);
  const suggestionFits = !isAdminOfOneKind || isTeam(choice?.entity) === (option !== adminOfProject);
  const entity = typed ?? (suggestionFits ? choice?.entity : undefined) ?? "";
  const grant: Held = { role: id, entity: whole ? account : entity.trim() };
  const writesFirst = (a: string, b: string) => Number(a.endsWith(":read")) - Number(b.endsWith(":read"));
  const says = role?.permissions.toSorted(writesFirst).map((p) => permissions[p] ?? p) ?? [];
  const place = useChain(id === "project_admin" && isTeam(entity) ? entity : undefined).data?.items.at(-1);
  const fields = (
    <>
      <Group grow align="start">
        <Select label="Role" value={option} onChange={(v) => v && setOption(v)} data={options} />
        {whole ? <TextInput label="At" value={accountName || account} readOnly /> : <EntityField label="At" placeholder={`a ${tiers?.filter((t) => !unused.includes(t)).join(" or ") || "place"}`} type={tiers} value={entity} onChange={setEntity} required />}
      </Group>
      {place?.budgets.length === 0 && <Warnings of={["A team admin can create shared keys, which per-member limits do not cover. To limit spend on those keys, give this team a budget."]} />}
      {says.length > 0 && <Text size="xs" c="dimmed">May {says.slice(0, 6).join(", ")}{says.length > 6 ? ` and ${says.length - 6} more` : ""}.</Text>}
    </>
  );
  return { grant, fields, ready: !!grant.entity };
}

export function Invite({ close }: { close: () => void }) {
  const { id: account } = useAccount();
  const { set } = useAddress();
  const [email, setEmail] = useState("");
  const [typedName, setName] = useState<string>();
  const { emails, name: pastedName, fault } = readAddresses(email);
  const name = typedName ?? pastedName ?? "";
  const { grant, fields, ready } = useGrant();
  const nameAtPlace = useNameOfRole();
  const body = { email: emails[0] ?? "", name, roles: [grant] };
  const invite = useChange((_: void, a) => post("/v1/accounts/{account}/members", { account: a }, body));
  const several = emails.length > 1;
  const many = useChange((_: void, a) => inviteAll(a, emails, grant));
  const made = invite.data;
  const done = () => set({ new: undefined, member: made?.id }, { replace: true });
  if (many.data) return <ManyInvited all={many.data} close={done} />;
  if (made) {
    const link = made.invitation?.link;
    return (
      <Modal opened onClose={done} closeOnClickOutside={!link} title={made.invitation ? `${made.name || made.email} is invited` : `${made.name || made.email} has the role`}>
        <Stack gap="sm">
          <ReplacedLinks of={[{ email: made.email!, member: made }]} />
          {link ? (
            <>
              <Alert color="teal" variant="light" p="sm">
                Send this link yourself: {made.invitation!.not_mailed ? "the mail has failed" : "the cluster sends no mail"}.
                It is shown only now, works once, and expires {fromNow(made.invitation!.expires_at)}.
              </Alert>
              <Copyable text={new URL(link, `${node}/`).href} label="Secret" />
            </>
          ) : <Text size="sm">{made.invitation ? <>An email with a link is on its way. The link works once, and expires {fromNow(made.invitation.expires_at)}.</> : <>{made.email} was a member already, and now has the role {nameAtPlace(grant.role, grant.entity)} at <Name id={grant.entity} />.</>}</Text>}
          <Group justify="end"><Button onClick={done} data-autofocus>Done</Button></Group>
        </Stack>
      </Modal>
    );
  }
  return (
    <FormDialog title="Invite a member" close={close} submit={() => (several ? many : invite).mutate()}>
      <Group grow align="start">
        <Field label="Email" inputMode="email" placeholder="ada@acme.test, bob@acme.test" value={email} onChange={setEmail} required data-autofocus
          error={emails.length > maxInvited ? `Invite at most ${maxInvited} at once` : fault} />
        {!several && <Field label="Name" placeholder="Ada" value={name} onChange={setName} />}
      </Group>
      {fields}
      <Failure error={invite.error} />
      <Group justify="end"><Button variant="default" onClick={close}>Cancel</Button><Button type="submit" loading={invite.isPending || many.isPending} disabled={!emails.length || !!fault || !ready || emails.length > maxInvited}>{several ? `Invite ${emails.length}` : "Invite"}</Button></Group>
      {!several && <Same cli={`member invite ${quote(account)} ${quote(body.email || "EMAIL")}${name ? ` --name ${quote(name)}` : ""} --role ${quote(`${grant.role}=${grant.entity || "ENTITY"}`)}`} call={{ method: "POST", path: `/v1/accounts/${account}/members`, body }} />}
    </FormDialog>
  );
}

type GiveRoleProps = {
  name: string;
  mayEnd: boolean;
  give: (r: Held) => Promise<unknown>;
  error: Problem | null;
  close: () => void;
};

export function GiveRole({ name, mayEnd, give, error, close }: GiveRoleProps) {
  const { zone } = useAccount();
  const { grant, fields, ready } = useGrant();
  const [day, setDay] = useState("");
  const end = startOfTyped(day, zone);
  return (
    <FormDialog title={`Give ${name} a role`} close={close} submit={() => give({ ...grant, ends_at: end ?? undefined }).then(close, () => {})}>
      {fields}
      {mayEnd && <Field type="date" label="Until" description="Optional. The role ends at the start of that day. Personal keys that depend on the role then stop working." value={day} onChange={setDay} />}
      <SaveButtons save={{ isPending: false, error }} label="Save" disabled={!ready || end === undefined} close={close} />
    </FormDialog>
  );
}
