// The page that an invitation leads to, or a link to reset a password.
import { Button, PasswordInput, TextInput, Title } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { session, type Problem, type Schemas } from "../api/client";
import { Field } from "./controls";
import { Entrance } from "./Entrance";
import { ForgotPassword } from "./ForgotPassword";
import { Form } from "./Form";
import { Failure, Note, Waiting } from "./Say";
import { Link, problemOf } from "./SignIn";
import { NoProvider } from "./SignInRule";
import { ProviderButtons } from "./SingleSignOn";

type Details = Schemas["InvitationDetails"];
type Props = { invitation: string; then: () => void };

const requirements: Record<string, string> = { oidc: "SSO", second_factor: "2FA" };

export function Accept({ invitation, then, leave }: Props & { leave: () => void }) {
  const { data, error } = useQuery<Details, Problem>({
    queryKey: ["invitation"],
    queryFn: () => session.inspect(invitation),
    staleTime: Infinity,
  });
  const [hasForgotten, setForgotten] = useState(false);
  if (!data) {
    return (
      <Entrance title={error ? "This link does not work" : undefined}>
        {error ? <Failure error={error} /> : <Waiting rows={5} />}
        {error && (
          <Button variant="default" size="sm" onClick={leave}>
            Go to sign-in
          </Button>
        )}
      </Entrance>
    );
  }
  if (hasForgotten)
    return <ForgotPassword email={data.email} back={() => setForgotten(false)} backTo="the invitation" />;
  const roles = data.roles.map((r) => `${r.role} of ${r.entity}`).join(", ");
  const home = data.account_id && `#/${data.account_id}`;
  const providers = data.providers ?? [];
  const takesSSO = data.require === "oidc";
  function enter() {
    if (home) history.replaceState(null, "", home); // it may not be their first account
    then();
  }
  return (
    <Entrance>
      <div>
        <Title order={1} size="h3">
          {data.account ? `Join ${data.account}` : "Choose a new password"}
        </Title>
        {data.account && (
          <Note mt={4}>
            {data.invited_by ?? "An administrator"} invited you{roles && ` as ${roles}`}.
            {data.require && ` ${data.account} requires ${requirements[data.require]}.`}
          </Note>
        )}
      </div>
      {!takesSSO && <PasswordForm invitation={invitation} of={data} then={enter} forgot={() => setForgotten(true)} />}
      {takesSSO && !providers.length && <NoProvider email={data.email} />}
      {data.require && (
        <ProviderButtons
          account={data.account_id!}
          providers={providers}
          back={home}
          variant={takesSSO ? "filled" : "default"}
        />
      )}
    </Entrance>
  );
}

function PasswordForm({ invitation: token, of: invited, then, forgot }: Props & { of: Details; forgot: () => void }) {
  const [name, setName] = useState(invited.name);
  const [password, setPassword] = useState("");
  const [code, setCode] = useState("");
  const [asksCode, setAsksCode] = useState(false);
  const accept = useMutation<unknown, Problem, () => Promise<unknown>>({
    mutationFn: (way) => way(),
    onSuccess: then,
    onError: (error) => setAsksCode(asksCode || error.code === "second_factor_required"),
  });
  const withPassword = () =>
    session.accept({
      token,
      name: name.trim() || undefined,
      password: password || undefined,
      code: code.trim() || undefined,
    });
  const withPasskey = () => session.withPasskey().then(() => session.accept({ token }));
  return (
    <Form submit={() => accept.mutate(withPassword)}>
      <Failure error={accept.error && problemOf(accept.error)} />
      <TextInput label="Email" autoComplete="username" value={invited.email} readOnly />
      {invited.account && !invited.signs_in && (
        <Field label="Name" autoComplete="name" autoFocus value={name} onChange={setName} />
      )}
      <PasswordInput
        label="Password"
        description={invited.signs_in ? "Enter your existing Bursar password" : "At least 15 characters"}
        autoComplete={invited.signs_in ? "current-password" : "new-password"}
        value={password}
        onChange={(e) => setPassword(e.currentTarget.value)}
      />
      {asksCode && (
        <Field
          label="Code"
          description="If you have lost the app and your recovery codes, ask an operator to reset your sign-in"
          autoComplete="one-time-code"
          autoFocus
          value={code}
          onChange={setCode}
        />
      )}
      {invited.signs_in && <Link onClick={forgot}>Forgot your password?</Link>}
      <Button type="submit" size="sm" loading={accept.isPending}>
        {invited.account ? "Join" : "Save"}
      </Button>
      {invited.signs_in && "PublicKeyCredential" in window && (
        <Button size="sm" variant="default" onClick={() => accept.mutate(withPasskey)}>
          Use a passkey
        </Button>
      )}
    </Form>
  );
}
