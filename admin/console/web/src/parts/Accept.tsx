// The page that an invitation leads to, or a link to reset a password.
import { Button, PasswordInput, Stack, TextInput, Title } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState, type FormEvent } from "react";
import { session, type Problem, type Schemas } from "../api/client";
import { Field } from "./controls";
import { Entrance } from "./Entrance";
import { Failure, Note, Waiting } from "./Say";

type Details = Schemas["InvitationDetails"];

export function Accept({ invitation, then }: { invitation: string; then: () => void }) {
  const { data, error } = useQuery<Details, Problem>({ queryKey: ["invitation"], queryFn: () => session.inspect(invitation), staleTime: Infinity });
  return (
    <Entrance>
      {data ? <Form invitation={invitation} of={data} then={then} /> : error ? (
        <><Title order={1} size="h3">This link does not work</Title><Failure error={error} /><Button component="a" href="." variant="default" size="sm">Go to sign-in</Button></>
      ) : <Waiting rows={5} />}
    </Entrance>
  );
}

function Form({ invitation, of: i, then }: { invitation: string; of: Details; then: () => void }) {
  const [name, setName] = useState(i.name);
  const [password, setPassword] = useState("");
  const [code, setCode] = useState("");
  const [wrong, setWrong] = useState<Problem>();
  const [busy, setBusy] = useState(false);
  const submit = (e: FormEvent) => {
    e.preventDefault();
    setBusy(true);
    void session.accept({ token: invitation, name: name.trim() || undefined, password: password || undefined, code: code.trim() || undefined }).then(then, setWrong).finally(() => setBusy(false));
  };
  const roles = i.roles.map((r) => `${r.role} of ${r.entity}`).join(", ");
  return (
    <Stack gap="sm" component="form" onSubmit={submit}>
      <div>
        <Title order={1} size="h3">{i.account ? `Join ${i.account}` : "Choose a new password"}</Title>
        {i.account && <Note mt={4}>{i.invited_by ?? "An administrator"} invited you{roles && ` as ${roles}`}.</Note>}
      </div>
      <Failure error={wrong} />
      <TextInput label="Email" autoComplete="username" value={i.email} readOnly />
      {i.account && !i.signs_in && <Field label="Name" autoComplete="name" autoFocus value={name} onChange={setName} />}
      <PasswordInput label="Password" description={i.signs_in ? "The one that you already use for Bursar" : "At least 15 characters"} autoComplete={i.signs_in ? "current-password" : "new-password"}
        value={password} onChange={(e) => setPassword(e.currentTarget.value)} />
      {(wrong?.code === "second_factor_required" || code) && <Field label="Code" inputMode="numeric" autoComplete="one-time-code" autoFocus value={code} onChange={setCode} />}
      <Button type="submit" size="sm" loading={busy}>{i.account ? "Join" : "Save"}</Button>
    </Stack>
  );
}
