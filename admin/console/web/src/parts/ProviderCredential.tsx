// How the gateway signs in to a provider: with an API key, or in one of a cloud's ways.
import { PasswordInput, SegmentedControl, Stack, Text, Textarea, TextInput } from "@mantine/core";
import { useState } from "react";
import type { Kind } from "../api/presets";

type Field = { name: string; label: string; secret?: boolean; optional?: boolean };

type Structured = { type: string; label: string; fields?: Field[] };

const awsKeys: Structured = {
  type: "aws_keys", label: "Access keys",
  fields: [{ name: "access_key_id", label: "Access key ID" }, { name: "secret_access_key", label: "Secret access key", secret: true }, { name: "session_token", label: "Session token (optional)", secret: true, optional: true }],
};

/** What each of AWS's credentials may add. */
const roleFields: Field[] = [
  { name: "role_arn", label: "Role to assume (optional)", optional: true },
  { name: "external_id", label: "External ID (optional)", optional: true },
];

/** A credential that is a JSON object. Without fields it is pasted whole. */
const structured: Partial<Record<Kind, Structured>> = {
  azure: { type: "entra", label: "Entra ID", fields: [{ name: "tenant_id", label: "Tenant ID" }, { name: "client_id", label: "Client ID" }, { name: "client_secret", label: "Client secret", secret: true }] },
  bedrock: awsKeys,
  bedrock_mantle: awsKeys,
  vertex: { type: "service_account", label: "Service account" },
};

/** The machine's own identities, by the type of their credential. */
const identities = {
  workload_identity: { label: "Workload identity", signsInAs: "the pod or container" },
  instance_identity: { label: "VM identity", signsInAs: "the virtual machine" },
};

type Method = "key" | "structured" | keyof typeof identities;
const identityOf = (method: Method) => (method === "key" || method === "structured" ? undefined : identities[method]);

/** The fields, and the credential that they make; undefined keeps the stored one. `own`: the provider is an account's. */
export function useCredential(kind: Kind, own: boolean, stored: boolean) {
  const [chosen, setChosen] = useState<Method>(kind === "vertex" ? "structured" : "key");
  const [typed, setTyped] = useState<Record<string, string>>({});
  const form = structured[kind];
  const isForbidden = own && !!identityOf(chosen);
  const method = !form || isForbidden ? "key" : chosen;
  const identity = identityOf(method);
  const text = (name: string) => typed[name]?.trim() ?? "";
  const bind = (name: string) => ({ value: typed[name] ?? "", autoComplete: "off", placeholder: stored && !identity ? "Leave empty to keep the stored one" : undefined,
    onChange: (e: { currentTarget: { value: string } }) => setTyped({ ...typed, [name]: e.currentTarget.value }) });
  const secret = (name: string, label: string) => <PasswordInput key={name} label={label} visibilityToggleButtonProps={{ "aria-label": "Show what was typed" }} {...bind(name)} />;

  const secretParts = method === "structured" ? form?.fields : undefined;
  const takesRole = form === awsKeys && method !== "key";
  const parts = [...(secretParts ?? []), ...(takesRole ? roleFields : [])];
  const given = parts.filter((f) => text(f.name));
  const asJSON = (type?: string) => JSON.stringify({ type, ...Object.fromEntries(given.map((f) => [f.name, text(f.name)])) });
  const values: Record<Method, string> = {
    key: text("key"),
    structured: secretParts ? (given.length ? asJSON(form?.type) : "") : text("file"),
    workload_identity: asJSON(method),
    instance_identity: asJSON(method),
  };
  const machineChoices = Object.entries(identities)
    .filter(([type]) => type === "workload_identity" || kind !== "vertex")
    .map(([value, { label }]) => ({ value: value as Method, label, disabled: own }));
  const keyLabel = kind === "vertex" ? "Access token" : "API key";
  const fields = kind !== "demo" && (
    <Stack gap={6}>
      {form && (
        <SegmentedControl aria-label="Authentication" value={method} onChange={setChosen}
          data={[{ value: "key", label: keyLabel }, { value: "structured", label: form.label }, ...machineChoices]} />
      )}
      {method === "key" && secret("key", keyLabel)}
      {parts.map((f) => (f.secret ? secret(f.name, f.label) : <TextInput key={f.name} label={f.label} {...bind(f.name)} />))}
      {method === "structured" && !secretParts && <Textarea label="JSON key file" rows={3} spellCheck={false} {...bind("file")} />}
      <Text size="xs" c="dimmed">
        {identity ? `No key is needed: the gateway uses the identity of ${identity.signsInAs} where it runs. You can use this method only for a provider that is shared by all accounts.` : "Encrypted at rest, and never shown again."}
      </Text>
    </Stack>
  );
  return { fields, value: values[method] || undefined, valid: !given.length || parts.every((f) => f.optional || text(f.name)) };
}
