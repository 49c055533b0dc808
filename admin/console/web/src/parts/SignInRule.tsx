// The page of a member whose sign-in does not open an account. It names the account's rule, and offers what is missing.
import { Button, Text } from "@mantine/core";
import { useQueryClient } from "@tanstack/react-query";
import { useState, type ReactNode } from "react";
import { session, type Problem, type Schemas } from "../api/client";
import { useCaller } from "../api/me";
import { Entrance } from "./Entrance";
import { Failure, Note } from "./Say";
import { EnableApp, useNewPasskey } from "./SecondFactors";
import { Link } from "./SignIn";
import { SignInAgain } from "./SignInAgain";
import { ProviderButtons } from "./SingleSignOn";

type Closed = Schemas["ClosedAccount"];

export const closesAccount = (error: Problem) =>
  ["sso_required", "second_factor_required"].includes(error.reason ?? "");

export const requirementOf = (account: Closed) => (account.reason === "sso_required" ? "requires SSO" : "requires 2FA");

export const NoProvider = ({ email }: { email?: string }) => (
  <Text size="sm" role="alert">
    No identity provider of this account has the domain of {email}. Ask an owner to add that domain, or to invite your
    company address.
  </Text>
);

type Props = {
  /** Without a closed account, the children are shown. */
  of?: Closed;
  /** Leads to an account that is open. */
  leave?: () => void;
  children: ReactNode;
};

export function SignInRule({ of, leave, children }: Props) {
  const me = useCaller().data;
  const queries = useQueryClient();
  // The first code opens the account, and the page must stay until its recovery codes have been saved.
  const [enrolling, setEnrolling] = useState<Closed>();
  const account = enrolling ?? of;
  if (!account) return children;
  const enter = () => void queries.invalidateQueries().then(() => setEnrolling(undefined));
  const providers = account.providers ?? [];
  const takesSSO = account.reason === "sso_required";
  const hasFactor = !!me?.factors.length && !enrolling;
  return (
    <Entrance title={`${account.name} ${requirementOf(account)}`}>
      {takesSSO && <Text size="sm">Sign in with your company’s identity provider to enter this account.</Text>}
      {takesSSO && !providers.length && <NoProvider email={me?.person?.email} />}
      {!takesSSO && hasFactor && (
        <>
          <Text size="sm">You signed in with only your password. Use your second factor to continue.</Text>
          <SignInAgain then={enter} />
        </>
      )}
      {!takesSSO && !hasFactor && <Enrol isOn={!!enrolling} onEnabled={() => setEnrolling(account)} done={enter} />}
      {!enrolling && (
        <>
          <ProviderButtons account={account.account} providers={providers} variant={takesSSO ? "filled" : "default"} />
          {leave && <Link onClick={leave}>Go to another account</Link>}
          <Note size="xs">Signed in as {me?.person?.email}.</Note>
          <Link onClick={() => void session.end()}>Sign out</Link>
        </>
      )}
    </Entrance>
  );
}

function Enrol({ isOn, onEnabled, done }: { isOn: boolean; onEnabled: () => void; done: () => void }) {
  const passkey = useNewPasskey();
  return (
    <>
      {!isOn && <Text size="sm">To enter this account, turn on 2FA with an authenticator app, or add a passkey.</Text>}
      <EnableApp onEnabled={onEnabled} done={done} main />
      {!isOn && "PublicKeyCredential" in window && (
        <Button size="sm" variant="default" loading={passkey.isPending} onClick={() => passkey.mutate()}>
          Add a passkey
        </Button>
      )}
      <Failure error={passkey.error} />
      {passkey.prompt}
    </>
  );
}
