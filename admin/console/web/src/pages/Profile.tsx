// One's own account: with what one signs in, where one is signed in, and tokens for one's own programs.
import { Badge, Box, Button, Group, Modal, MultiSelect, PasswordInput, Select, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { api, del, get, session, take, type Schemas } from "../api/client";
import { useCaller, useMe, useSessions } from "../api/me";
import { useAccount, useAccounts, useAsk, useChange } from "../api/queries";
import { permissions } from "../api/roles";
import { date, fromNow, moment } from "../api/time";
import { Card, Head } from "../parts/Card";
import { Confirm } from "../parts/Confirm";
import { Field, SmallButton } from "../parts/controls";
import { Form, SaveButtons } from "../parts/Form";
import { Logins } from "../parts/Logins";
import { ConfirmEmail, NameAndEmail } from "../parts/NameAndEmail";
import { Empty, Failure, Note, Waiting } from "../parts/Say";
import { Copyable } from "../parts/Same";
import { EnableApp, useAppOffer, useNewPasskey } from "../parts/SecondFactors";
import { useSignInChange } from "../parts/SignInAgain";

export function Profile() {
  const me = useMe();
  const { bySSO } = useSessions(!!me.person);
  if (!me.known) return <div className="page"><Head title="Profile" /><section className="card"><Waiting /></section></div>;
  if (!me.person) return <div className="page"><Head title="Profile" /><Empty title="You are signed in with an access token"><Note>Access tokens have no profile. To manage your password, 2FA and sessions, sign in with your email.</Note></Empty></div>;
  return (
    <div className="page">
      <Head title="Profile" note={me.person.email} />
      <div className="stack profile">
        <ConfirmEmail />
        {bySSO === false && <NameAndEmail key={me.person.email} of={me.person} />}
        {bySSO && <Card title="Password and 2FA"><Note>You signed in with SSO, so your identity provider manages these.</Note></Card>}
        {bySSO === false && <><Password /><SecondFactor /><Passkeys /></>}
        <Sessions /><Logins /><Tokens />
      </div>
    </div>
  );
}

function Password() {
  const me = useMe();
  const [old, setOld] = useState("");
  const [next, setNext] = useState("");
  const save = useSignInChange((_: void) => take(api.PUT("/v1/me/password", { body: { old: old || undefined, new: next } })), () => { setOld(""); setNext(""); });
  return (
    <Card title="Password">
      <Form submit={() => save.mutate()}>
        <input type="hidden" autoComplete="username" value={me.person?.email} readOnly />
        <Group grow align="start">
          <PasswordInput label="Current password" autoComplete="current-password" value={old} onChange={(e) => setOld(e.currentTarget.value)} visibilityToggleButtonProps={{ "aria-label": "Show current" }} />
          <PasswordInput label="New password" autoComplete="new-password" value={next} onChange={(e) => setNext(e.currentTarget.value)} visibilityToggleButtonProps={{ "aria-label": "Show new" }} />
        </Group>
        <Text size="xs" c="dimmed">At least 15 characters, or 8 with an authenticator app. Changing it signs out your other browsers and all terminals, and revokes your personal tokens.{me.factors.includes("passkey") && " If you have signed in with a passkey, the current password is not needed."}</Text>
        <Failure error={save.error} />
        {save.isSuccess && <Text size="sm" role="status">Password changed.</Text>}
        <Group><Button type="submit" loading={save.isPending} disabled={!next}>Save</Button></Group>
      </Form>
      {save.prompt}
    </Card>
  );
}

/** The name of one of the person's accounts that requires 2FA, if any does. */
function useRequiringAccount(): string | undefined {
  const { accounts = [] } = useCaller().data ?? {};
  const isMember = (id?: string) => accounts.some((a) => a.account === id && a.member);
  const found = useAccounts().data?.items.find((a) => a.sign_in?.require === "second_factor" && isMember(a.id));
  return found && (found.name || found.id);
}

function SecondFactor() {
  const has = useMe().factors.includes("totp");
  const [code, setCode] = useState("");
  const hasPasskey = useMe().factors.includes("passkey");
  const requiring = useRequiringAccount();
  const isLastFactor = !!requiring && !hasPasskey;
  const offer = useAppOffer();
  const end = useSignInChange(
    (_: void) => take(api.DELETE("/v1/me/totp", { body: { code: code.trim() } })),
    () => setCode(""),
  );
  const showsActions = has && !offer.data;
  return (
    <Card title="Authenticator app" note={has ? <Badge size="sm" color="teal" variant="light">on</Badge> : "two-factor authentication (2FA)"}>
      <EnableApp offer={offer} replaces />
      {showsActions && isLastFactor && <Note>{requiring} requires 2FA, so you can replace the authenticator app but not remove it.</Note>}
      {showsActions && !isLastFactor && (
        <Box mt="sm">
          <Form submit={() => end.mutate()}>
            <Field label="Code" description={`Enter a code from the app, or a recovery code${hasPasskey ? ". Leave it empty to use your passkey" : ""}`} autoComplete="one-time-code" value={code} onChange={setCode} />
            <Failure error={end.error} />
            <Group><Button type="submit" variant="light" color="red" disabled={!code.trim() && !hasPasskey} loading={end.isPending}>Disable 2FA</Button></Group>
          </Form>
        </Box>
      )}
      {end.prompt}
    </Card>
  );
}

function Passkeys() {
  const { zone } = useAccount();
  const { data, error } = useAsk(["my passkeys"], () => get("/v1/me/passkeys"), { refetchInterval: false });
  const add = useNewPasskey();
  const remove = useSignInChange((id: string) => del("/v1/me/passkeys/{id}", { id }));
  const hasApp = useMe().factors.includes("totp");
  const requiring = useRequiringAccount();
  const isLastFactor = !!requiring && !hasApp && data?.items.length === 1;
  return (
    <Card title="Passkeys" note="your device signs you in, without a password" tools={<SmallButton loading={add.isPending} onClick={() => add.mutate()}>Add a passkey</SmallButton>}>
      <Failure error={error ?? remove.error ?? add.error} />
      {add.prompt}{remove.prompt}
      {data?.items.length === 0 && <Note>None yet.</Note>}
      {isLastFactor && <Note>{requiring} requires 2FA. To remove this passkey, first add another passkey or an authenticator app.</Note>}
      <dl className="parts">{data?.items.map((k) => <div key={k.id}><dt>{k.name} <small>{date(k.created_at, zone)}</small></dt><dd><Button size="compact-xs" variant="subtle" color="red" aria-label={`Remove ${k.name}`} disabled={isLastFactor} onClick={() => remove.mutate(k.id)}>Remove</Button></dd></div>)}</dl>
    </Card>
  );
}

function Sessions() {
  const { zone } = useAccount();
  const { data, error } = useSessions();
  const end = useChange((id: string) => del("/v1/me/sessions/{id}", { id }));
  const [all, setAll] = useState(false);
  const endAll = useChange((_: void) => del("/v1/me/sessions"), () => void session.end());
  return (
    <Card title="Where you are signed in" tools={<Button variant="light" color="red" size="compact-xs" onClick={() => setAll(true)}>Sign out everywhere</Button>}>
      <Failure error={error ?? end.error} />
      <div className="table-scroll" tabIndex={0}><table aria-label="Sessions">
        <thead><tr><th scope="col">Browser</th><th scope="col" className="text">Address</th><th scope="col" className="text">With</th><th scope="col" className="text">Since</th><th scope="col"><span className="unseen">Actions</span></th></tr></thead>
        <tbody>{data?.items.map((s) => (
          <tr key={s.id}><th scope="row" title={s.agent}>{browserOf(s)} {s.current && <Badge size="xs" color="teal" variant="light">here</Badge>}</th><td className="text">{s.ip}</td><td className="text">{s.factors.join(", ")}</td><td className="text">{moment(s.created_at, zone)}</td>
            <td>{!s.current && <Button size="compact-xs" variant="subtle" color="red" aria-label={`Sign out ${browserOf(s)} at ${s.ip}`} onClick={() => end.mutate(s.id)}>Sign out</Button>}</td></tr>
        ))}</tbody>
      </table></div>
      {all && <Confirm title="Sign out everywhere?" action="Sign out" close={() => setAll(false)} change={endAll} same={{ call: { method: "DELETE", path: "/v1/me/sessions" } }}>{data?.items.length === 1 ? "This browser is signed out," : <><b>{data?.items.length} browsers</b> are signed out, this one too,</>} and so are your terminals and agents. This takes effect immediately.</Confirm>}
    </Card>
  );
}

/** "Firefox on Linux", of what a browser says it is. */
function browserOf({ agent }: Schemas["Session"]): string {
  const name = [["Edg", "Edge"], ["Firefox", "Firefox"], ["Chrome", "Chrome"], ["Safari", "Safari"], ["curl", "curl"]].find(([k]) => agent.includes(k!))?.[1] ?? (agent.split("/")[0] || "A program");
  const system = [["Android", "Android"], ["iPhone", "iPhone"], ["Windows", "Windows"], ["Mac OS", "macOS"], ["Linux", "Linux"]].find(([k]) => agent.includes(k!))?.[1];
  return system ? `${name} on ${system}` : name;
}

const lives = [{ value: "720", label: "in 30 days" }, { value: "2160", label: "in 90 days" }, { value: "8760", label: "in a year" }, { value: "", label: "never" }];

function Tokens() {
  const { id: account, zone } = useAccount();
  const me = useMe();
  const { data, error } = useAsk(["my tokens"], () => get("/v1/me/tokens"), { refetchInterval: false });
  const [making, setMaking] = useState(false);
  const [opened, setOpened] = useState(0); // a repeat after a lost response must be the same request
  const [name, setName] = useState("");
  const [may, setMay] = useState<string[]>([]);
  const [hours, setHours] = useState("2160");
  const make = useChange((_: void) => take(api.POST("/v1/me/tokens", { body: { name, account, permissions: may, expires_at: hours ? new Date(opened + Number(hours) * 3_600_000).toISOString() : null } })));
  const end = useChange((id: string) => del("/v1/me/tokens/{id}", { id }));
  const close = () => { setMaking(false); setName(""); setMay([]); make.reset(); };
  return (
    <Card title="Personal tokens" note="for the CLI and the API, with at most your own permissions" tools={<SmallButton onClick={() => { setOpened(Date.now()); setMaking(true); }}>New token</SmallButton>}>
      <Failure error={error ?? end.error} />
      {data?.items.length === 0 && <Note>None yet.</Note>}
      <dl className="parts">{data?.items.map((t) => <div key={t.id}><dt><b>{t.name}</b> <small>{t.account}: {t.permissions.map((p) => permissions[p] ?? p).join(", ")}{t.expires_at ? `; expires ${fromNow(t.expires_at)}` : ""}{t.created_at ? `; created ${date(t.created_at, zone)}` : ""}</small></dt><dd><Button size="compact-xs" variant="subtle" color="red" aria-label={`Revoke ${t.name}`} onClick={() => end.mutate(t.id!)}>Revoke</Button></dd></div>)}</dl>
      {making && (
        <Modal opened onClose={close} title={make.data ? `The token “${make.data.name}”` : "New token"} closeOnClickOutside={!make.data}>
          {make.data ? (
            <Stack gap="sm"><Text size="sm">Copy it now. It is not shown again.</Text><Copyable text={make.data.token!} label="Secret" /><Group justify="end"><Button onClick={close}>Done</Button></Group></Stack>
          ) : (
            <Form submit={() => make.mutate()}>
              <Field label="Name" placeholder="e.g. nightly-export" value={name} onChange={setName} required data-autofocus />
              <MultiSelect label="Permissions" searchable value={may} onChange={setMay} data={Object.entries(permissions).filter(([p]) => me.can(p)).map(([value, label]) => ({ value, label }))} />
              <Select label="Expires" value={hours} onChange={(v) => setHours(v ?? "")} data={lives} />
              <SaveButtons save={make} label="Create" disabled={!name || !may.length} close={close} />
            </Form>
          )}
        </Modal>
      )}
    </Card>
  );
}
