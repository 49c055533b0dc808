// How people come into the account: a password is enough, or a second factor, or the company's own sign-in.
import { Badge, Button, Checkbox, Group, PasswordInput, Radio, Select, Stack, TagsInput, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { api, node, take, type Schemas } from "../../api/client";
import { put, useNamedEdit } from "../../api/edit";
import { useMe } from "../../api/me";
import { useAccount, useAsk, useChange } from "../../api/queries";
import { useNameOfRole, useRoles } from "../../api/roles";
import { Card } from "../../parts/Card";
import { useCheckedSave } from "../../parts/CheckedSave";
import { Confirm } from "../../parts/Confirm";
import { EntityField } from "../../parts/EntityField";
import { FormDialog, SaveButtons } from "../../parts/Form";
import { NameField } from "../../parts/NameField";
import { objectionTo, previewOf } from "../../parts/Preview";
import { Failure, Loading } from "../../parts/Say";
import { Copyable, flags, lastArgument, quote, replacing, Same } from "../../parts/Same";
import { Warning } from "../../parts/Warning";
import { Taken } from "../../parts/Taken";

type Provider = Schemas["IdentityProvider"];
type GroupRole = Schemas["GroupRole"];

const ways = [
  { value: "", label: "A password is enough", description: "Members who have enabled 2FA still use it." },
  { value: "second_factor", label: "Require 2FA", description: "Members must use an authenticator app, a passkey or SSO. For SSO, make sure that your identity provider asks for a second factor." },
  { value: "oidc", label: "SSO only", description: "Passwords are not accepted." },
] as const;

export function SignInSettings() {
  return <div className="stack settings"><Rule /><Providers /></div>;
}

function Rule() {
  const { id: account } = useAccount();
  const me = useMe();
  const { data, error } = useAsk(["account"], (a) => take(api.GET("/v1/accounts/{account}", { params: { path: { account: a } } })), { refetchInterval: false });
  const now = data?.sign_in?.require ?? "";
  const [chosen, setChosen] = useState<string>();
  const want = (chosen ?? now) as typeof now;
  const save = useChange((_: void, a) => take(api.PUT("/v1/accounts/{account}", { params: { path: { account: a } }, body: { sign_in: { require: want } } })), () => setChosen(undefined));
  const isChanged = want !== now;
  const preview = useAsk(
    ["sign-in rule", now, want],
    (a) => previewOf(put(["accounts", a], { sign_in: { require: want } })),
    { enabled: isChanged, refetchInterval: false, retry: false, gcTime: 0, placeholderData: undefined },
  );
  const stops = isChanged ? (preview.data?.warnings ?? []) : [];
  const refusal = isChanged ? preview.error : undefined; // such as that the rule would lock its author out
  return (
    <Card title="Sign-in requirement">
      <Loading of={data} error={error ?? save.error ?? refusal} rows={3} />
      {data && (
        <form onSubmit={(e) => { e.preventDefault(); save.mutate(); }}>
          <Radio.Group aria-label="Sign-in requirement" value={want} onChange={setChosen}><Stack gap="xs">{ways.map((w) => <Radio key={w.value} {...w} disabled={!me.can("account:write")} />)}</Stack></Radio.Group>
          {stops.length > 0 && (
            <Stack mt="md">
              <Warning role="note">
                <Stack gap={4}>{stops.map((w) => <Text size="sm" key={w.detail}>{w.detail}</Text>)}</Stack>
              </Warning>
            </Stack>
          )}
          {me.can("account:write") && <Group mt="md"><Button type="submit" loading={save.isPending} disabled={want === now || preview.isLoading}>Save</Button></Group>}
          <Same previewed call={{ method: "PUT", path: `/v1/accounts/${account}`, body: { sign_in: { require: want } } }} />
        </form>
      )}
    </Card>
  );
}

function Providers() {
  const { id: account } = useAccount();
  const me = useMe();
  const writes = me.can("account:write");
  const { data, error } = useAsk(["identity providers"], (a) => take(api.GET("/v1/accounts/{account}/identity-providers", { params: { path: { account: a } } })), { refetchInterval: false });
  const [editing, setEditing] = useState<Provider | "new">();
  const [deleting, setDeleting] = useState<Provider>();
  return (
    <Card title="SSO" note="OpenID Connect: Okta, Entra, Google, Keycloak…" tools={writes && <Button variant="light" size="compact-xs" onClick={() => setEditing("new")}>New identity provider</Button>}>
      <Failure error={error} />
      {data?.items.length === 0 && <Text size="sm" c="dimmed">None yet. With an identity provider, members sign in through SSO, and their groups can grant roles.</Text>}
      <Stack gap="md">{data?.items.map((p) => (
        <div key={p.id}>
          <Group justify="space-between"><Text fw={600} size="sm">{p.id} <Badge size="xs" variant="light" color="gray">{new URL(p.issuer).host}</Badge></Text>{writes && <Group gap={2}><Button size="compact-xs" variant="subtle" aria-label={`Edit ${p.id}`} onClick={() => setEditing(p)}>Edit</Button><Button size="compact-xs" variant="subtle" color="red" aria-label={`Delete ${p.id}`} onClick={() => setDeleting(p)}>Delete</Button></Group>}</Group>
          {p.domains?.length
            ? <Text size="sm" c="dimmed" mb={6}>Users of {p.domains.join(", ")} sign in with this link:</Text>
            : <Text size="sm" className="warm" mb={6}>This identity provider has no email domain, so new users cannot sign in with it. Edit it to add your domain.</Text>}
          <Copyable text={`${node}/v1/session/oidc/${account}/${p.id}`} />
        </div>
      ))}</Stack>
      {editing && <ProviderForm of={editing === "new" ? undefined : editing} close={() => setEditing(undefined)} />}
      {deleting && <Confirm title={`Delete the identity provider “${deleting.id}”?`} action="Delete" close={() => setDeleting(undefined)} same={{ cli: `identity-provider delete ${quote(account)} ${lastArgument(deleting.id!)}`, call: { method: "DELETE", path: `/v1/accounts/${account}/identity-providers/${deleting.id}` } }}>It can no longer be used to sign in{deleting.roles?.length ? <>, and the roles that its <b>{deleting.roles.length} {deleting.roles.length === 1 ? "group" : "groups"}</b> granted are removed</> : ""}. Passwords and passkeys keep working.</Confirm>}
    </Card>
  );
}

const follows = "If a member moves to another team’s group, their personal keys move to that team at their next sign-in. Their calls are then charged to the new team. For a member in several groups, the group listed first decides the team.";

function ProviderForm({ of: p, close }: { of?: Provider; close: () => void }) {
  const { id: account } = useAccount();
  const roles = useRoles();
  const nameOfRole = useNameOfRole();
  const [id, setID] = useState(p?.id ?? "");
  const [issuer, setIssuer] = useState(p?.issuer ?? "");
  const [client, setClient] = useState(p?.client_id ?? "");
  const [secret, setSecret] = useState("");
  const [domains, setDomains] = useState(p?.domains ?? []);
  const [claim, setClaim] = useState(p?.groups_claim ?? "groups");
  const [groups, setGroups] = useState<GroupRole[]>(p?.roles ?? []);
  const change = (i: number, to: Partial<GroupRole>) => setGroups(groups.map((g, at) => (at === i ? { ...g, ...to } : g)));
  // Spend follows a person's group, unless the stored groups say otherwise.
  const stored = p?.roles ?? [];
  const moves = groups.length ? groups.some((g) => g.move_keys) : true;
  const setMoves = (on: boolean) => setGroups(groups.map((g) => ({ ...g, move_keys: on || undefined })));
  const body: Provider = { issuer, client_id: client, client_secret: secret || undefined, domains, groups_claim: claim, roles: groups };
  const form = useNamedEdit(!!p, body, id);
  const edit = { ...put(["accounts", account, "identity-providers", id], body), ...form.how };
  const save = useCheckedSave({
    of: body,
    check: p ? () => objectionTo(edit, "This stops API keys", "stops_callers") : undefined,
    save: (a) => form.save(["accounts", a, "identity-providers", id]),
    then: close,
  });
  const nameError = form.taken && (
    <Taken by="identity provider" page="settings" q={{ show: "sign-in" }} close={close} />
  );
  return (
    <FormDialog title={p ? `Edit “${p.id}”` : "New identity provider"} size="lg" close={close} submit={save.submit}>
      <Group grow align="start">
        {!p && <NameField placeholder="e.g. okta" value={id} onChange={setID} error={nameError} data-autofocus />}
        <TextInput label="Issuer" placeholder="https://acme.okta.com" value={issuer} onChange={(e) => setIssuer(e.currentTarget.value)} required />
      </Group>
      <Group grow align="start">
        <TextInput label="Client ID" value={client} onChange={(e) => setClient(e.currentTarget.value)} required />
        <PasswordInput label="Client secret" autoComplete="off" placeholder={p?.client_secret_set ? "Leave empty to keep the stored one" : ""} value={secret} onChange={(e) => setSecret(e.currentTarget.value)} visibilityToggleButtonProps={{ "aria-label": "Show the client secret" }} />
      </Group>
      {p?.redirect_uri && <div><Text size="sm" fw={500}>Redirect URI</Text><Copyable text={p.redirect_uri} /></div>}
      <TagsInput label="Allowed email domains" description="Only addresses of these domains can sign in" withAsterisk acceptValueOnBlur placeholder={domains.length ? "" : "acme.test"} value={domains} onChange={setDomains} />
      <div>
        <Group justify="space-between" mb={4}><Text size="sm" fw={500}>Roles by group</Text><Button variant="light" size="compact-xs" onClick={() => setGroups([...groups, { group: "", role: "member", entity: account, move_keys: moves || undefined }])}>Add</Button></Group>
        {groups.map((g, i) => (
          <Group key={i} gap={8} mb={6} wrap="nowrap">
            <TextInput size="xs" aria-label="Group" placeholder="group" required value={g.group} onChange={(e) => change(i, { group: e.currentTarget.value })} flex={1} />
            <Select size="xs" aria-label="Role" w={150} value={g.role} onChange={(v) => v && change(i, { role: v })} data={roles.map((r) => ({ value: r.id!, label: nameOfRole(r.id!, g.entity) }))} />
            <EntityField size="xs" aria-label="At" value={g.entity} onChange={(v) => change(i, { entity: v })} flex={1} />
            <Button variant="subtle" color="gray" size="compact-xs" aria-label={`Remove the role of ${g.group || "this group"}`} onClick={() => setGroups(groups.filter((_, at) => at !== i))}>×</Button>
          </Group>
        ))}
        {groups.length > 0 && stored.length > 0 && <Checkbox my="xs" label="Spend follows the group" description={follows} checked={moves} onChange={(e) => setMoves(e.currentTarget.checked)} />}
        {groups.length > 0 && stored.length === 0 && <Text size="xs" c="dimmed" my="xs">{follows}</Text>}
        {groups.length > 0 && <TextInput size="xs" label="Groups claim" value={claim} onChange={(e) => setClaim(e.currentTarget.value)} w={220} />}
      </div>
      <SaveButtons save={save} label={p ? "Save" : "Create"} disabled={!id || !issuer || !client || !domains.length} close={close} />
      <Same cli={`identity-provider set ${quote(account)} ${quote(id || "ID")}${flags({ issuer, "client-id": client, "secret-file": secret && "-", domain: domains, "groups-claim": claim, "move-keys": moves && groups.length > 0, group: groups.map((g) => `${g.group}=${g.role}=${g.entity}`) })}${replacing(form.how)}`}
        call={{ method: "PUT", path: `/v1/accounts/${quote(account)}/identity-providers/${id || "ID"}`, ...form.how, body: { ...body, client_secret: secret ? "…" : undefined } }} />
    </FormDialog>
  );
}
