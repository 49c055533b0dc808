// The door: people come in with their email or a passkey, operators and scripts with an access token.
import { Anchor, Button, Code, Paper, PasswordInput, Stack, Text, TextInput, Title } from "@mantine/core";
import { IconFingerprint } from "@tabler/icons-react";
import { useState, type FormEvent } from "react";
import { session, type Problem } from "../api/client";
import { ForgotPassword } from "./ForgotPassword";
import { Mark } from "./Mark";
import { Failure } from "./Say";
import { SingleSignOn } from "./SingleSignOn";

export function SignIn({ problem, forLogin, then }: { problem?: Problem; forLogin?: boolean; then: () => void }) {
  const [email, setEmail] = useState("");
  const [password, setPassword] = useState("");
  const [code, setCode] = useState("");
  const [token, setToken] = useState("");
  const [wrong, setWrong] = useState(problem);
  const [busy, setBusy] = useState(false);
  const [forgot, setForgot] = useState(false);
  const [sso, setSSO] = useState(false);
  const asksCode = wrong?.code === "second_factor_required" || code !== "";
  const enter = (way: Promise<unknown>) => {
    setBusy(true);
    way.then(then, (e: Problem | Error) => setWrong("code" in e && e.code ? (e as Problem) : ({ code: "", detail: e instanceof DOMException ? "The browser provided no passkey." : "The node is not responding. Is it running?" } as Problem))).finally(() => setBusy(false));
  };
  const submit = (e: FormEvent) => {
    e.preventDefault();
    enter(token.trim() ? session.withToken(token.trim()) : session.withPassword({ email: email.trim(), password, code: code.trim() || undefined }));
  };
  if (sso) return <SingleSignOn back={() => setSSO(false)} />;
  if (forgot) return <ForgotPassword email={email} back={() => setForgot(false)} />;
  return (
    <main className="sign-in">
      <Paper withBorder p="xl" w="min(25rem, 100%)" component="form" onSubmit={submit}>
        <Stack gap="sm">
          <Mark size={34} />
          <Title order={1} size="h3">Sign in to Bursar</Title>
          {forLogin && <Text size="sm">Then you can approve the login from your terminal.</Text>}
          {wrong?.code === "second_factor_required" ? <Text size="sm" role="alert">Enter the code from your authenticator app, or a recovery code.</Text> : <Failure error={wrong} />}
          <TextInput type="email" label="Email" autoComplete="username webauthn" autoFocus value={email} onChange={(e) => setEmail(e.currentTarget.value)} />
          <PasswordInput label="Password" autoComplete="current-password" value={password} onChange={(e) => setPassword(e.currentTarget.value)} visibilityToggleButtonProps={{ "aria-label": "Show what is typed" }} />
          {asksCode && <TextInput label="Code" inputMode="numeric" autoComplete="one-time-code" autoFocus value={code} onChange={(e) => setCode(e.currentTarget.value)} />}
          <Anchor component="button" type="button" size="xs" ta="left" onClick={() => setForgot(true)}>Forgot your password?</Anchor>
          {!forLogin && (
            <>
              <div className="or">or with an access token</div>
              <TextInput type="password" label="Token" placeholder="bt_…" autoComplete="off" value={token} onChange={(e) => setToken(e.currentTarget.value)} />
            </>
          )}
          <Button type="submit" size="sm" loading={busy} disabled={!token.trim() && !(email.trim() && password)}>Sign in</Button>
          <Button size="sm" variant="default" onClick={() => setSSO(true)}>Use SSO</Button>
          {"PublicKeyCredential" in window && <Button size="sm" variant="default" leftSection={<IconFingerprint size={17} />} onClick={() => enter(session.withPasskey())}>Use a passkey</Button>}
          <Text size="xs" c="dimmed" hidden={forLogin}>
            First time here? Open the link that <Code>bursar serve</Code> or <Code>bursar dev</Code> has printed. Without one, use the token in the file <Code>root-token</Code> in the data directory.
          </Text>
        </Stack>
      </Paper>
    </main>
  );
}
