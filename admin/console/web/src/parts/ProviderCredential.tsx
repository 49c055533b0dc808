// How the gateway signs in to a provider: with an API key, or in one of a cloud's ways.
import { PasswordInput, SegmentedControl, Stack, Text, Textarea, TextInput } from "@mantine/core";
import { useState } from "react";
import type { Kind } from "../api/presets";

type Field = { name: string; label: string; secret?: boolean; optional?: boolean };

/** A credential that is a JSON object. Without fields it is pasted whole. */
const structured: Partial<Record<Kind, { type: string; label: string; fields?: Field[] }>> = {
  azure: { type: "entra", label: "Entra ID", fields: [{ name: "tenant_id", label: "Tenant ID" }, { name: "client_id", label: "Client ID" }, { name: "client_secret", label: "Client secret", secret: true }] },
  bedrock: {
    type: "aws_keys", label: "Access keys",
    fields: [{ name: "access_key_id", label: "Access key ID" }, { name: "secret_access_key", label: "Secret access key", secret: true }, { name: "session_token", label: "Session token (optional)", secret: true, optional: true }],
  },
  vertex: { type: "service_account", label: "Service account" },
};

type Method = "key" | "structured" | "identity";

/** The fields, and the credential that they make; undefined keeps the stored one. `own`: the provider is an account's. */
export function useCredential(kind: Kind, own: boolean, stored: boolean) {
  const [chosen, setChosen] = useState<Method>(kind === "vertex" ? "structured" : "key");
  const [typed, setTyped] = useState<Record<string, string>>({});
  const form = structured[kind];
  const method = !form || (chosen === "identity" && own) ? "key" : chosen;
  const text = (name: string) => typed[name]?.trim() ?? "";
  const bind = (name: string) => ({ value: typed[name] ?? "", autoComplete: "off", placeholder: stored ? "Leave empty to keep the stored one" : undefined,
    onChange: (e: { currentTarget: { value: string } }) => setTyped({ ...typed, [name]: e.currentTarget.value }) });
  const secret = (name: string, label: string) => <PasswordInput key={name} label={label} visibilityToggleButtonProps={{ "aria-label": "Show what was typed" }} {...bind(name)} />;

  const parts = method === "structured" ? form?.fields : undefined;
  const given = parts?.filter((f) => text(f.name)) ?? [];
  const values: Record<Method, string> = {
    key: text("key"),
    structured: parts ? (given.length ? JSON.stringify({ type: form?.type, ...Object.fromEntries(given.map((f) => [f.name, text(f.name)])) }) : "") : text("file"),
    identity: JSON.stringify({ type: "workload_identity" }),
  };
  const keyLabel = kind === "vertex" ? "Access token" : "API key";
  const fields = kind !== "demo" && (
    <Stack gap={6}>
      {form && (
        <SegmentedControl aria-label="Authentication" value={method} onChange={setChosen}
          data={[{ value: "key", label: keyLabel }, { value: "structured", label: form.label }, { value: "identity", label: "Workload identity", disabled: own }]} />
      )}
      {method === "key" && secret("key", keyLabel)}
      {parts?.map((f) => (f.secret ? secret(f.name, f.label) : <TextInput key={f.name} label={f.label} {...bind(f.name)} />))}
      {method === "structured" && !parts && <Textarea label="JSON key file" rows={3} spellCheck={false} {...bind("file")} />}
      <Text size="xs" c="dimmed">
        {method === "identity" ? "The gateway signs in as the machine or pod that it runs on. Only providers for all accounts can use this." : "Encrypted at rest, and never shown again."}
      </Text>
    </Stack>
  );
  return { fields, value: values[method] || undefined, valid: !given.length || !!parts?.every((f) => f.optional || text(f.name)) };
}
