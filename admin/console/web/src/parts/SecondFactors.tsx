// Adding a second factor, under Profile or on the page of an account's sign-in rule.
import { Alert, Button, CopyButton, Group, Stack, Text } from "@mantine/core";
import { useState } from "react";
import { encode } from "uqr";
import { api, post, saveFile, take } from "../api/client";
import { useCaller } from "../api/me";
import { Field } from "./controls";
import { Failure } from "./Say";
import { useSignInChange } from "./SignInAgain";

/** A QR code as a picture of one path. */
function QRCode({ text }: { text: string }) {
  const { size, data } = encode(text, { border: 2 });
  const path = data.flatMap((row, y) => row.map((on, x) => (on ? `M${x} ${y}h1v1h-1z` : ""))).join("");
  return (
    <svg
      className="qr"
      viewBox={`0 0 ${size} ${size}`}
      role="img"
      aria-label="QR code for an authenticator app"
      shapeRendering="crispEdges"
    >
      <rect width={size} height={size} fill="#fff" />
      <path d={path} />
    </svg>
  );
}

export const useAppOffer = () => useSignInChange(() => post("/v1/me/totp"));

type EnableProps = {
  /** For a page that also begins the setup by itself. */
  offer?: ReturnType<typeof useAppOffer>;
  onEnabled?: () => void;
  /** Is called once the recovery codes are saved. */
  done?: () => void;
  /** Its button is the page's main one. */
  main?: boolean;
  /** It also offers to replace an app, which works until the new one is confirmed. */
  replaces?: boolean;
};

/** Turns an authenticator app on, and shows the recovery codes. Without `replaces`, it is empty for somebody who has an app. */
export function EnableApp({ offer: given, onEnabled, done, main, replaces }: EnableProps) {
  const hasApp = useCaller().data?.factors.includes("totp");
  const [code, setCode] = useState("");
  const own = useAppOffer();
  const offer = given ?? own;
  const confirm = useSignInChange(
    () => take(api.POST("/v1/me/totp/confirm", { body: { code: code.trim() } })),
    () => {
      setCode("");
      onEnabled?.();
    },
  );
  function finish() {
    offer.reset();
    confirm.reset();
    done?.();
  }
  if (confirm.data) {
    const text = `${confirm.data.recovery_codes.join("\n")}\n`;
    return (
      <Alert color="teal" variant="light" mb="sm">
        <Text size="sm" fw={600}>
          2FA is on. Keep these recovery codes
        </Text>
        <Text size="sm">
          If you lose your authenticator app, each code signs you in once. The codes are shown only now.
        </Text>
        <ul className="recovery" aria-label="Secret">
          {confirm.data.recovery_codes.map((recovery) => (
            <li key={recovery}>{recovery}</li>
          ))}
        </ul>
        <Group gap={8}>
          <CopyButton value={text}>
            {({ copied, copy }) => (
              <Button variant="default" onClick={copy}>
                {copied ? "Copied" : "Copy"}
              </Button>
            )}
          </CopyButton>
          <Button variant="default" onClick={() => saveFile("bursar-recovery-codes.txt", new Blob([text]))}>
            Download
          </Button>
          <Button onClick={finish}>{main ? "Continue" : "Done"}</Button>
        </Group>
      </Alert>
    );
  }
  if (hasApp && !replaces) return null;
  const action = hasApp ? "Replace the app" : "Enable 2FA";
  if (!offer.data) {
    return (
      <>
        <Button
          variant={main ? "filled" : "default"}
          size={main ? "sm" : undefined}
          loading={offer.isPending}
          onClick={() => offer.mutate()}
        >
          {action}
        </Button>
        <Failure error={offer.error} />
        {offer.prompt}
      </>
    );
  }
  return (
    <>
      <form
        onSubmit={(e) => {
          e.preventDefault();
          confirm.mutate();
        }}
      >
        <Group align="start" gap="md">
          <QRCode text={offer.data.uri} />
          <Stack gap="sm" flex={1} miw={220}>
            <Text size="sm">
              Scan this with an authenticator app, or type the secret into it: <code>{offer.data.secret}</code>
            </Text>
            <Field
              label="Code"
              description="The code that the app shows"
              inputMode="numeric"
              autoComplete="one-time-code"
              value={code}
              onChange={setCode}
            />
            <Failure error={confirm.error} />
            <Group>
              <Button type="submit" disabled={!code.trim()} loading={confirm.isPending}>
                {action}
              </Button>
            </Group>
          </Stack>
        </Group>
      </form>
      {confirm.prompt}
    </>
  );
}

export const useNewPasskey = () =>
  useSignInChange(async () => {
    const options = (await post("/v1/me/passkeys/begin")) as unknown as {
      publicKey: PublicKeyCredentialCreationOptionsJSON;
    };
    const publicKey = PublicKeyCredential.parseCreationOptionsFromJSON(options.publicKey);
    const made = (await navigator.credentials.create({ publicKey })) as PublicKeyCredential;
    return take(api.POST("/v1/me/passkeys/finish", { body: made.toJSON() as never }));
  });
