// Where a person approves the login of a terminal or an agent. A link fills the code in, and never approves.
import { Alert, Anchor, Button, Group, Select, Stack, Text, Title } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { api, get, session, take, type Problem, type Schemas } from "../api/client";
import { useCaller } from "../api/me";
import { fromNow } from "../api/time";
import { Field } from "./controls";
import { Entrance } from "./Entrance";
import { Failure, Waiting } from "./Say";
import { requirementOf, SignInRule } from "./SignInRule";

/** The query of the address if it is that of this page. */
export const loginQuery = () => (/^#\/login(\?|$)/.test(location.hash) ? new URLSearchParams(location.hash.split("?")[1]) : undefined);

export function ApproveLogin({ query }: { query: URLSearchParams }) {
  const [typed, setTyped] = useState(query.get("code") ?? "");
  const [code, setCode] = useState(typed);
  // Each wrong code counts against the person, so nothing is asked twice.
  const request = useQuery<Schemas["LoginRequest"], Problem>({
    queryKey: ["login request", code], queryFn: () => get("/v1/me/login-requests/{code}", { code }),
    enabled: code !== "", retry: false, staleTime: Infinity, refetchOnWindowFocus: false,
  });
  const me = useCaller().data;
  const [chosen, setChosen] = useState(query.get("account"));
  const open = request.data?.accounts[0];
  const closed = request.data?.closed_accounts?.find((a) => a.account === chosen) ?? (open ? undefined : request.data?.closed_accounts?.[0]);
  const approval = (
    <Entrance>
      {request.data ? <Decision of={request.data} chosen={chosen} setChosen={setChosen} /> : request.isLoading ? <Waiting rows={5} /> : (
        <Stack gap="sm" component="form" onSubmit={(e) => { e.preventDefault(); setCode(typed.trim()); }}>
          <Title order={1} size="h3">Approve a login</Title>
          {me && !me.person ? <Text size="sm" role="alert">Only a member can approve a login. Sign out, then sign in with your email or SSO.</Text> : <Failure error={request.error} />}
          <Field label="Code" description="Enter the code that your terminal shows." placeholder="XXXX-XXXX" autoComplete="off" autoFocus value={typed} onChange={setTyped} />
          <Button type="submit" size="sm" disabled={!typed.trim()}>Continue</Button>
        </Stack>
      )}
      {me && <Text size="xs" c="dimmed">Signed in {me.person ? `as ${me.person.email}` : "with an access token"}. <Anchor component="button" type="button" inherit underline="always" onClick={() => void session.end()}>Sign out</Anchor></Text>}
    </Entrance>
  );
  return <SignInRule of={closed} leave={open && (() => setChosen(open.id))}>{approval}</SignInRule>;
}

function Decision({ of: r, chosen, setChosen }: { of: Schemas["LoginRequest"]; chosen: string | null; setChosen: (account: string | null) => void }) {
  const accounts = [...r.accounts.map((a) => ({ value: a.id, label: a.name || a.id })), ...(r.closed_accounts ?? []).map((a) => ({ value: a.account, label: `${a.name} (${requirementOf(a)})` }))];
  const [place, setPlace] = useState<string | null>(null);
  const account = r.accounts.find((a) => a.id === chosen) ?? r.accounts[0];
  const entity = account?.places.find((p) => p.id === place) ?? account?.places[0];
  const params = { path: { code: r.code } };
  const decide = useMutation<unknown, Problem, boolean>({
    mutationFn: (approves) => take(approves
      ? api.POST("/v1/me/login-requests/{code}/approve", { params, body: { account: account?.id, entity: entity?.id } })
      : api.POST("/v1/me/login-requests/{code}/deny", { params })),
  });
  if (decide.isSuccess) {
    return (
      <>
        <Title order={1} size="h3">{decide.variables ? "Login approved" : "Login denied"}</Title>
        <Text size="sm" role="status">{decide.variables ? "Go back to your terminal. You can end the login at any time, under Profile." : "The program was not given access."}</Text>
        <Button component="a" href="." variant="default" size="sm">Open the console</Button>
      </>
    );
  }
  const possible = !!account && (!!entity || r.control);
  return (
    <>
      <Title order={1} size="h3">Approve this login?</Title>
      <Text ff="monospace" fz={28} fw={600} ta="center">{r.code}</Text>
      <Text size="sm">A program that calls itself <b>{r.client}</b> asked from <b>{r.ip}</b>, {fromNow(r.created_at)}.</Text>
      {accounts.length > 1 && <Select label="Account" value={account?.id} onChange={setChosen} data={accounts} />}
      {account && account.places.length > 1 && <Select label="Charge AI calls to" value={entity?.id} onChange={setPlace} data={account.places.map((p) => ({ value: p.id, label: p.name || p.id }))} />}
      {possible ? (
        <>
          <Text size="sm">For 30 days it can {[entity && `make AI calls as you, charged to ${entity.name || entity.id}`, r.control && `do all that you can do in ${account.name || account.id}`].filter(Boolean).join(", and ")}.</Text>
          <Alert color="yellow" variant="light" p="xs" role="note">Approve only if you have just started this login yourself, and your terminal shows the same code.</Alert>
        </>
      ) : <Text size="sm" role="alert">{account ? "None of your roles lets you make AI calls. Ask an admin for one, such as Member." : "This gateway does not serve the account that you are signed in to. Sign out, then sign in to an account that uses this gateway."}</Text>}
      <Failure error={decide.error} />
      <Group grow>
        <Button size="sm" variant="default" disabled={decide.isPending} onClick={() => decide.mutate(false)}>Deny</Button>
        <Button size="sm" disabled={!possible} loading={decide.isPending} onClick={() => decide.mutate(true)}>Approve</Button>
      </Group>
    </>
  );
}
