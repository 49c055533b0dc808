// Employees sign in with SSO, a password or a passkey. Access tokens are for operators, and behind a link.
import { Anchor, Button, Code, PasswordInput, Text } from "@mantine/core";
import { IconFingerprint } from "@tabler/icons-react";
import { useEffect, useState } from "react";
import { session, type Problem } from "../api/client";
import { Field } from "./controls";
import { Entrance } from "./Entrance";
import { ForgotPassword } from "./ForgotPassword";
import { Form } from "./Form";
import { Failure, Note } from "./Say";
import { ProviderButtons, SingleSignOn } from "./SingleSignOn";

type Way = "usual" | "password" | "token" | "sso" | "forgot";
type Options = Awaited<ReturnType<typeof session.options>>;
type Attempt = { busy: boolean; problem?: Problem; make: (signIn: Promise<unknown>) => void };

export function problemOf(error: Problem | Error): Problem {
  if (!(error instanceof Error)) return error;
  const detail =
    error instanceof DOMException ? "The browser provided no passkey." : "The node is not responding. Is it running?";
  return { code: "", detail } as Problem;
}

export function SignIn({
  problem: ofLink,
  forLogin,
  then,
}: {
  problem?: Problem;
  forLogin?: boolean;
  then: () => void;
}) {
  const [options, setOptions] = useState<Options>();
  const [way, setWay] = useState<Way>("usual");
  const [email, setEmail] = useState("");
  const [problem, setProblem] = useState(ofLink);
  const [busy, setBusy] = useState(false);
  useEffect(() => {
    session.options().then(setOptions, () => setOptions({})); // every way is offered then
  }, []);
  function make(signIn: Promise<unknown>) {
    setBusy(true);
    void signIn.then(then, (error: Problem | Error) => setProblem(problemOf(error))).finally(() => setBusy(false));
  }
  function choose(next: Way) {
    setProblem(undefined);
    setWay(next);
  }
  if (!options) return null;
  if (way === "sso") return <SingleSignOn back={() => choose("usual")} />;
  if (way === "forgot") return <ForgotPassword email={email} back={() => choose("password")} />;

  const attempt = { busy, problem, make };
  const providers = options.providers ?? [];
  const showsPassword = !options.sso_only || way === "password";
  const employeeWays = (
    <>
      <ProviderButtons account={options.account!} providers={providers} />
      {showsPassword && providers.length > 0 && <div className="or">or</div>}
      {showsPassword ? (
        <PasswordForm
          attempt={attempt}
          email={email}
          setEmail={setEmail}
          isFirst={!providers.length}
          forgot={() => choose("forgot")}
        />
      ) : (
        <Link onClick={() => choose("password")}>Use a password</Link>
      )}
      {!options.one_account && (
        <Button size="sm" variant="default" onClick={() => choose("sso")}>
          Use SSO
        </Button>
      )}
      {showsPassword && "PublicKeyCredential" in window && (
        <Button
          size="sm"
          variant="default"
          leftSection={<IconFingerprint size={17} />}
          onClick={() => make(session.withPasskey())}
        >
          Use a passkey
        </Button>
      )}
      {!forLogin && <Link onClick={() => choose("token")}>Use an access token</Link>}
    </>
  );
  return (
    <Entrance title="Sign in to Bursar">
      {forLogin && <Text size="sm">After you sign in, you can approve your terminal’s login.</Text>}
      {problem?.code === "second_factor_required" ? (
        <Text size="sm" role="alert">
          Enter the code from your authenticator app, or a recovery code.
        </Text>
      ) : (
        <Failure error={problem} />
      )}
      {way === "token" ? <TokenForm attempt={attempt} back={() => choose("usual")} /> : employeeWays}
    </Entrance>
  );
}

export const Link = (props: { onClick: () => void; children: string }) => (
  <Anchor component="button" type="button" size="xs" ta="left" {...props} />
);

type PasswordProps = {
  attempt: Attempt;
  email: string;
  setEmail: (email: string) => void;
  isFirst: boolean;
  forgot: () => void;
};

function PasswordForm({ attempt, email, setEmail, isFirst, forgot }: PasswordProps) {
  const [password, setPassword] = useState("");
  const [code, setCode] = useState("");
  const asksCode = attempt.problem?.code === "second_factor_required" || code !== "";
  return (
    <Form
      submit={() =>
        attempt.make(session.withPassword({ email: email.trim(), password, code: code.trim() || undefined }))
      }
    >
      <Field
        type="email"
        label="Email"
        autoComplete="username webauthn"
        required
        withAsterisk={false}
        autoFocus={isFirst}
        value={email}
        onChange={setEmail}
      />
      <PasswordInput
        label="Password"
        autoComplete="current-password"
        required
        withAsterisk={false}
        value={password}
        onChange={(e) => setPassword(e.currentTarget.value)}
      />
      {asksCode && (
        <Field
          label="Code"
          description="From your app, or a recovery code"
          autoCapitalize="none"
          autoComplete="one-time-code"
          autoFocus
          value={code}
          onChange={setCode}
        />
      )}
      <Link onClick={forgot}>Forgot your password?</Link>
      <Button type="submit" size="sm" variant={isFirst ? "filled" : "default"} loading={attempt.busy}>
        Sign in
      </Button>
    </Form>
  );
}

function TokenForm({ attempt, back }: { attempt: Attempt; back: () => void }) {
  const [token, setToken] = useState("");
  return (
    <Form submit={() => attempt.make(session.withToken(token.trim()))}>
      <Field
        type="password"
        label="Token"
        placeholder="bt_…"
        autoComplete="off"
        autoFocus
        value={token}
        onChange={setToken}
      />
      <Button type="submit" size="sm" loading={attempt.busy} disabled={!token.trim()}>
        Sign in
      </Button>
      <Note size="xs">
        For a new install, open the link that <Code>bursar serve</Code> has printed, or use the token in the file{" "}
        <Code>root-token</Code> in its data directory.
      </Note>
      <Link onClick={back}>Back</Link>
    </Form>
  );
}
