// Asks somebody who is signed in for their strongest factor: to enter an account, or to change how they sign in.
import { Button, Modal, PasswordInput, Stack, Text } from "@mantine/core";
import { IconFingerprint } from "@tabler/icons-react";
import { useMutation, useQueryClient } from "@tanstack/react-query";
import { useState } from "react";
import { session, type Problem, type Schemas } from "../api/client";
import { useCaller } from "../api/me";
import { Field } from "./controls";
import { Form } from "./Form";
import { Failure, Note } from "./Say";
import { problemOf } from "./SignIn";

export function SignInAgain({ then }: { then: () => void }) {
  const me = useCaller().data;
  const [password, setPassword] = useState("");
  const [code, setCode] = useState("");
  const signIn = useMutation<Schemas["SignedIn"], Problem, () => Promise<Schemas["SignedIn"]>>({
    mutationFn: (way) => way(),
    // A device may have a colleague's passkey, and what was begun is not theirs to finish.
    onSuccess: ({ person }) => (person.id === me?.person?.id ? then() : location.reload()),
  });
  if (!me?.person) return null;
  const { email } = me.person;
  const hasApp = me.factors.includes("totp");
  const hasPasskey = me.factors.includes("passkey");
  const takesPassword = hasApp || !hasPasskey;
  const withPassword = () => session.withPassword({ email, password, code: code.trim() || undefined });
  return (
    <Stack gap="sm">
      <Failure error={signIn.error && problemOf(signIn.error)} />
      {hasPasskey && (
        <Button
          size="sm"
          leftSection={<IconFingerprint size={17} />}
          onClick={() => signIn.mutate(() => session.withPasskey())}
        >
          Use a passkey
        </Button>
      )}
      {takesPassword && (
        <Form submit={() => signIn.mutate(withPassword)}>
          <input type="hidden" autoComplete="username" value={email} readOnly />
          <PasswordInput
            label="Your password"
            autoComplete="current-password"
            data-autofocus
            value={password}
            onChange={(e) => setPassword(e.currentTarget.value)}
          />
          {hasApp && (
            <Field
              label="2FA code"
              description="From your authenticator app, or a recovery code"
              autoComplete="one-time-code"
              value={code}
              onChange={setCode}
            />
          )}
          <Button
            type="submit"
            size="sm"
            variant={hasPasskey ? "default" : "filled"}
            loading={signIn.isPending}
            disabled={!password || (hasApp && !code.trim())}
          >
            Continue
          </Button>
        </Form>
      )}
      {me.factors.length > 0 && (
        <Note size="xs">If you have lost your second factor, ask an operator to reset it.</Note>
      )}
    </Stack>
  );
}

const asksForSignIn = ["second_factor_required", "fresh_sign_in_required"];

/** A change of how one signs in. If the node wants a new sign-in first, `prompt` asks for that and repeats the change. */
export function useSignInChange<I = void, O = unknown>(change: (input: I) => Promise<O>, then?: (output: O) => void) {
  const queries = useQueryClient();
  const mutation = useMutation<O, Problem, I>({
    mutationFn: change,
    onSuccess: async (output) => {
      then?.(output);
      await queries.invalidateQueries();
    },
    onError: () => queries.invalidateQueries({ queryKey: ["me"] }), // another browser may have added a factor
  });
  const asks = asksForSignIn.includes(mutation.error?.reason ?? "");
  const prompt = asks && (
    <Modal opened onClose={mutation.reset} title="Confirm that it is you" size="sm">
      <Text size="sm" mb="sm">
        To change your sign-in settings, sign in again first.
      </Text>
      <SignInAgain then={() => mutation.mutate(mutation.variables!)} />
    </Modal>
  );
  return { ...mutation, error: asks || !mutation.error ? null : problemOf(mutation.error), prompt };
}
