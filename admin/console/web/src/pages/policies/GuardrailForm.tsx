// Everything that `bursar guardrail set` takes.
import { JsonInput, NumberInput, SegmentedControl, Select, SimpleGrid, TagsInput, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import type { Schemas } from "../../api/client";
import { useNamedEdit } from "../../api/edit";
import { useAccount } from "../../api/queries";
import { testGuardrail } from "../../api/services";
import { useCheckedSave } from "../../parts/CheckedSave";
import { objectionOf } from "../../parts/ConnectionTest";
import { Check } from "../../parts/controls";
import { FormDialog, SaveButtons } from "../../parts/Form";
import { More } from "../../parts/More";
import { NameField } from "../../parts/NameField";
import { useCredential } from "../../parts/ProviderCredential";
import { flags, quote, replacing, Same } from "../../parts/Same";
import { Taken } from "../../parts/Taken";

export type Guardrail = Schemas["Guardrail"];

export const scans = { requests: "Requests", responses: "Responses", both: "Requests and responses" };
export const modes = {
  enforce: { label: "Block or mask", says: "The scanning service decides what is blocked or masked. A blocked request costs nothing; a blocked response is charged." },
  redact: { label: "Redact and continue", says: "Blocked text is replaced with a notice instead of causing an error, so an agent’s session can continue." },
  observe: { label: "Only record", says: "Nothing is changed. Findings are listed under Refusals." },
};

const headerOf = (text: string) => [text.slice(0, Math.max(0, text.indexOf(":"))).trim(), text.slice(text.indexOf(":") + 1).trim()] as const;

/** The object in a text: undefined if there is no text, and null if it is no object. */
function objectIn(text: string): Guardrail["params"] | null {
  if (!text.trim()) return undefined;
  try {
    return text.trim().startsWith("{") ? (JSON.parse(text) as Guardrail["params"]) : null;
  } catch {
    return null;
  }
}

export function GuardrailForm({ of: was, taken, close }: { of?: Guardrail; taken: (string | undefined)[]; close: () => void }) {
  const { id: account } = useAccount();
  const [id, setID] = useState(was?.id ?? "");
  const [g, setGuardrail] = useState<Guardrail>({ type: "http", scan: "requests", mode: "enforce", ...was });
  const [headers, setHeaders] = useState<string[]>([]);
  const [paramsText, setParamsText] = useState(was?.params ? JSON.stringify(was.params) : "");
  const change = (to: Partial<Guardrail>) => setGuardrail({ ...g, ...to });
  const [otherURL, setOtherURL] = useState<Guardrail["url"]>(); // of the service that is not chosen
  function chooseService(type: Guardrail["type"]) {
    setOtherURL(g.url);
    change({ type, url: otherURL });
  }
  const text = (name: "url" | "region" | "guardrail_id" | "guardrail_version") => ({ value: g[name] ?? "", onChange: (e: { currentTarget: { value: string } }) => change({ [name]: e.currentTarget.value.trim() || undefined }) });
  const bedrock = g.type === "bedrock", params = bedrock ? undefined : objectIn(paramsText);
  // A stored credential never goes to another address.
  const keeps = !!was?.credential_set && g.type === was.type && g.url === was.url && g.region === was.region;
  const credential = useCredential(bedrock ? "bedrock" : "openai", true, keeps);
  const headersValid = headers.every((h) => headerOf(h).every(Boolean));
  const body: Guardrail = {
    type: g.type, url: g.url, scan: g.scan, mode: g.mode, fail_open: g.fail_open || undefined, timeout_ms: g.timeout_ms, params: params ?? undefined, providers: g.providers,
    ...(bedrock && { region: g.region, guardrail_id: g.guardrail_id, guardrail_version: g.guardrail_version }),
    credential: credential.value, headers: headers.length ? Object.fromEntries(headers.map(headerOf)) : undefined,
  };
  const form = useNamedEdit(!!was, body, id);
  const exists = !was && !form.wasSent && taken.includes(id);
  const save = useCheckedSave({
    of: [id, body], then: close,
    check: async (a) => {
      const failed = objectionOf(await testGuardrail(a, id, body));
      const passes = g.fail_open || g.mode === "observe";
      return failed && { ...failed, says: <>{failed.says} <b>Until the scanning service works, calls under this guardrail {passes ? "are allowed without a scan" : "are refused"}.</b></> };
    },
    save: (a) => form.save(["accounts", a, "guardrails", id]),
  });
  const addressed = bedrock ? g.region && g.guardrail_id && g.guardrail_version && (keeps || credential.value) : g.url;
  const cli = `guardrail set ${quote(account)} ${quote(id || "ID")}${flags({
    type: bedrock && "bedrock", url: body.url, region: body.region, "guardrail-id": body.guardrail_id, "guardrail-version": body.guardrail_version,
    scan: g.scan !== "requests" && g.scan, mode: g.mode !== "enforce" && g.mode, "fail-open": g.fail_open, "timeout-ms": g.timeout_ms && String(g.timeout_ms),
    provider: g.providers, params: params && JSON.stringify(params), header: headers.map((h) => `${headerOf(h)[0]}=VALUE`), "credential-file": credential.value && "credential.txt",
  })}`;
  const shown = { ...body, credential: credential.value && "…", headers: body.headers && Object.fromEntries(Object.keys(body.headers).map((name) => [name, "…"])) };
  const options = [
    g.fail_open,
    g.providers?.length,
    g.timeout_ms,
    was?.header_names?.length,
    headers.length,
    bedrock ? g.url : params,
  ];
  const hasOptions = options.some(Boolean);
  const isTaken = exists || form.taken;
  const nameError = isTaken && <Taken by="guardrail" page="policies" q={{ view: "guardrails" }} />;
  return (
    <FormDialog title={was ? `Edit “${was.id}”` : "New guardrail"} size="lg" close={close} submit={save.submit}>
      <SegmentedControl aria-label="Service" value={g.type} onChange={chooseService} data={[{ value: "http", label: "Your service" }, { value: "bedrock", label: "Amazon Bedrock" }]} />
      {!was && <NameField placeholder="pii" value={id} onChange={setID} error={nameError} data-autofocus />}
      {bedrock ? (
        <SimpleGrid cols={{ base: 1, sm: 3 }} verticalSpacing="sm">
          <TextInput label="Guardrail ID or ARN" required {...text("guardrail_id")} />
          <TextInput label="Version" placeholder="1, or DRAFT" required {...text("guardrail_version")} />
          <TextInput label="Region" placeholder="us-east-1" required {...text("region")} />
        </SimpleGrid>
      ) : <TextInput label="URL" description="The text of each call is sent here, in the format of LiteLLM’s generic guardrail API." placeholder="https://scan.example.com/check" required {...text("url")} />}
      {credential.fields}
      <SimpleGrid cols={{ base: 1, sm: 2 }} verticalSpacing="sm">
        <Select label="Scans" value={g.scan} onChange={(v) => change({ scan: v as Guardrail["scan"] })} data={Object.entries(scans).map(([value, label]) => ({ value, label }))} />
        <Select label="On a finding" value={g.mode} onChange={(v) => change({ mode: v as Guardrail["mode"] })} data={Object.entries(modes).map(([value, m]) => ({ value, label: m.label }))} />
      </SimpleGrid>
      <Text size="xs" c="dimmed" mt={-6}>{modes[g.mode ?? "enforce"].says}{g.scan !== "requests" && " Streamed responses arrive in chunks of about 1 KB of text."}</Text>
      <More isSet={hasOptions} hasError={!headersValid || params === null}>
        {g.mode !== "observe" && <Check label="Fail open" description="Allow calls without a scan if the scanning service fails. If unchecked, those calls are refused." color="orange" checked={!!g.fail_open} onChange={(on) => change({ fail_open: on })} />}
        <TagsInput label="Only for these providers" description="A call is scanned only if it could reach one of these providers, including by failover. If you list any providers, MCP calls are not scanned." placeholder={g.providers ? "" : "All calls"}
          value={g.providers ?? []} onChange={(ids) => change({ providers: ids.length ? ids : undefined })} />
        <NumberInput label="Timeout" placeholder="5,000 ms" suffix=" ms" thousandSeparator min={100} max={60_000} allowDecimal={false} value={g.timeout_ms ?? ""} onChange={(v) => change({ timeout_ms: Number(v) || undefined })} />
        <TagsInput label="Headers" description="Encrypted at rest, and never shown again." placeholder={headers.length ? "" : was?.header_names?.length ? `Leave empty to keep: ${was.header_names.join(", ")}` : "Authorization: Bearer …"}
          value={headers} onChange={setHeaders} splitChars={[]} error={!headersValid && "Write each header as Name: value."} />
        {bedrock ? <TextInput label="Endpoint" placeholder="The region’s default endpoint" {...text("url")} />
          : <JsonInput label="Parameters for the service" description="This JSON is sent to the scanning service as additional_provider_specific_params. Do not put secrets in it." placeholder='{"language":"en"}' rows={2} value={paramsText} onChange={setParamsText} error={params === null && "Write a JSON object."} />}
      </More>
      <SaveButtons save={save} label="Test and save" disabled={!id || exists || !addressed || !credential.valid || !headersValid || params === null} close={close} />
      <Same cli={cli + replacing(form.how)} call={{ method: "PUT", path: `/v1/accounts/${account}/guardrails/${id || "ID"}`, ...form.how, body: shown }} />
    </FormDialog>
  );
}
