// A forgotten password: asking for the mail, and the page that its link opens.
import { Anchor, Button, PasswordInput, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState, type ReactNode } from "react";
import { session, type Problem } from "../api/client";
import { Field } from "./controls";
import { Entrance } from "./Entrance";
import { Form } from "./Form";
import { Failure, Note } from "./Say";

/** Without its code a problem gets no promise of an automatic retry, which these forms do not make. */
const plain = (p: Problem | null) => p && { ...p, code: "", detail: p.detail || "The node is not responding. Is it running?" };

function Card({ title, submit, back, backTo = "sign-in", children }: { title: string; submit: () => void; back: () => void; backTo?: string; children: ReactNode }) {
  return (
    <Entrance title={title}>
      <Form submit={submit}>
        {children}
        <Anchor component="button" type="button" size="sm" onClick={back}>Back to {backTo}</Anchor>
      </Form>
    </Entrance>
  );
}

export function ForgotPassword({ email: typed, back, backTo }: { email: string; back: () => void; backTo?: string }) {
  const [email, setEmail] = useState(typed);
  const ask = useMutation<unknown, Problem>({ mutationFn: () => session.forgot(email.trim()) });
  return (
    <Card title={ask.isSuccess ? "Check your inbox" : "Reset your password"} submit={ask.mutate} back={back} backTo={backTo}>
      {ask.isSuccess ? <Text size="sm" role="status">If {email.trim()} has a Bursar password, a reset link is on its way. It works once, and expires in an hour.</Text> : <>
        <Note>We will mail you a link. If you sign in with SSO, reset your password at your identity provider.</Note>
        <Failure error={plain(ask.error)} />
        <Field type="email" label="Email" autoComplete="username" autoFocus value={email} onChange={setEmail} />
        <Button type="submit" size="sm" loading={ask.isPending} disabled={!email.trim()}>Send reset link</Button>
      </>}
    </Card>
  );
}

export function ResetPassword({ token, back }: { token: string; back: () => void }) {
  const [password, setPassword] = useState("");
  const reset = useMutation<unknown, Problem>({ mutationFn: () => session.reset({ token, password }) });
  return (
    <Card title={reset.isSuccess ? "Password changed" : "Choose a new password"} submit={reset.mutate} back={back}>
      {reset.isSuccess ? <Text size="sm" role="status">Your sessions and personal tokens have ended, and your passkeys are removed. Sign in with the new password.</Text> : <>
        <Failure error={plain(reset.error)} />
        <PasswordInput label="New password" description="At least 15 characters, or 8 with an authenticator app" autoComplete="new-password" autoFocus value={password} onChange={(e) => setPassword(e.currentTarget.value)} />
        <Button type="submit" size="sm" loading={reset.isPending} disabled={!password}>Change password</Button>
      </>}
    </Card>
  );
}
