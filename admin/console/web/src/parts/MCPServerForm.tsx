// Everything that `bursar mcp-server set` takes.
import { Button, Checkbox, Group, Modal, NumberInput, Stack, TagsInput, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { parseAmount, typed } from "../api/amount";
import { api, take, type Schemas } from "../api/client";
import { useMe } from "../api/me";
import { useAccount, useChange } from "../api/queries";
import { useCredential } from "./ProviderCredential";
import { flags, quote, Same } from "./Same";
import { Failure } from "./Say";

export type MCPServer = Schemas["MCPServer"] & { own: boolean }; // of the account, not of all

const headerOf = (text: string) => [text.slice(0, Math.max(0, text.indexOf(":"))).trim(), text.slice(text.indexOf(":") + 1).trim()] as const;

function usePrices({ "*": other, ...named }: Record<string, number> = {}) {
  const [rows, setRows] = useState(Object.entries(named).map(([tool, usd]) => ({ tool, text: typed("usd", usd) })));
  const [rest, setRest] = useState(other === undefined ? "" : typed("usd", other));
  const change = (i: number, to: Partial<(typeof rows)[number]>) => setRows(rows.map((r, at) => (at === i ? { ...r, ...to } : r)));
  const all = [...rows, ...(rest.trim() ? [{ tool: "*", text: rest }] : [])].map((r) => [r.tool.trim(), parseAmount("usd", r.text)] as const);
  const repeated = (i: number) => all.some(([tool], at) => at !== i && tool === all[i]![0]);
  const wrong = (text: string) => !!text.trim() && parseAmount("usd", text) === undefined;
  const fields = (
    <div>
      <Group justify="space-between"><Text size="sm" fw={500}>Price per call</Text><Button variant="light" size="compact-xs" onClick={() => setRows([...rows, { tool: "", text: "" }])}>Add a tool</Button></Group>
      {rows.map((r, i) => (
        <Group key={i} gap={8} mt={6} wrap="nowrap">
          <TextInput size="xs" aria-label="Tool" placeholder="search, or search_*" flex={1} value={r.tool} onChange={(e) => change(i, { tool: e.currentTarget.value })} error={!!r.tool && repeated(i)} />
          <TextInput size="xs" aria-label="Dollars per call" placeholder="0.005" leftSection="$" w={120} value={r.text} onChange={(e) => change(i, { text: e.currentTarget.value })} error={wrong(r.text)} />
          <Button variant="subtle" color="gray" size="compact-xs" w={24} aria-label="Remove this price" onClick={() => setRows(rows.toSpliced(i, 1))}>×</Button>
        </Group>
      ))}
      <Group gap={8} mt={6} mr={32} wrap="nowrap">
        <Text size="xs" flex={1}>{rows.length ? "Other" : "All"} tools. <Text span inherit c="dimmed">0 is free. Without a price, hard dollar limits refuse them.</Text></Text>
        <TextInput size="xs" aria-label="Dollars per call of other tools" placeholder="No price" leftSection="$" w={120} value={rest} onChange={(e) => setRest(e.currentTarget.value)} error={wrong(rest)} />
      </Group>
    </div>
  );
  return {
    fields, valid: all.every(([tool, usd], i) => tool && usd !== undefined && !repeated(i)),
    prices: Object.fromEntries(all.map(([tool, usd]) => [tool, (usd ?? 0n) as unknown as number])), // sent with every digit
  };
}

export function MCPServerForm({ of: was, taken, close }: { of?: MCPServer; taken: MCPServer[]; close: () => void }) {
  const { id: account } = useAccount();
  const { operates } = useMe();
  const [id, setID] = useState(was?.id ?? "");
  const [own, setOwn] = useState(was?.own ?? !operates);
  const [url, setURL] = useState(was?.url ?? "");
  const [freeErrors, setFreeErrors] = useState(!!was?.free_errors);
  const [timeout, setTimeoutMS] = useState(was?.timeout_ms);
  const [headers, setHeaders] = useState<string[]>([]);
  const [dropsHeaders, setDropsHeaders] = useState(false);
  const credential = useCredential("openai", own, !!was?.credential_set && url === was.url); // a stored one never goes to another address
  const { prices, valid, fields } = usePrices(was?.prices);
  const sent = headers.map(headerOf), headersValid = sent.every((pair) => pair.every(Boolean)), stored = was?.header_names ?? [];
  const exists = !was && taken.some((s) => s.id === id && s.own === own);
  const body: Schemas["MCPServer"] = {
    url, prices, credential: credential.value, headers: sent.length || dropsHeaders ? Object.fromEntries(sent) : undefined, free_errors: freeErrors || undefined, timeout_ms: timeout,
  };
  const save = useChange((_: void, a) => take(own ? api.PUT("/v1/accounts/{account}/mcp-servers/{id}", { params: { path: { account: a, id } }, body }) : api.PUT("/v1/mcp-servers/{id}", { params: { path: { id } }, body })), close);
  const cli = `mcp-server set ${quote(id || "ID")}${flags({
    account: own && account, url: url || "URL", "credential-file": credential.value && "credential.txt", price: Object.entries(prices).map(([tool, usd]) => `${tool}=${typed("usd", usd)}`),
    header: sent.map(([name]) => `${name}=…`), "no-headers": dropsHeaders && !sent.length, "free-errors": freeErrors, "timeout-ms": timeout && String(timeout),
  })}`;
  const shown = { ...body, credential: credential.value && "…", headers: body.headers && Object.fromEntries(sent.map(([name]) => [name, "…"])) };
  return (
    <Modal opened onClose={close} title={was ? `Edit “${was.id}”` : "New MCP server"} size="lg" closeButtonProps={{ "aria-label": "Close" }}>
      <form onSubmit={(e) => { e.preventDefault(); save.mutate(); }}>
        <Stack gap="sm">
          {!was && <TextInput label="Name" placeholder="exa" value={id} onChange={(e) => setID(e.currentTarget.value.trim())} error={exists && "There is a server with this name"} required data-autofocus />}
          <TextInput label="URL" description="Its Streamable HTTP endpoint. The URL is not encrypted, so keep keys out of it." placeholder="https://mcp.example.com/mcp" value={url} onChange={(e) => setURL(e.currentTarget.value.trim())} required />
          {credential.fields}
          {fields}
          {!was && operates && <Checkbox label="Only for this account" description="Otherwise all accounts can call it." checked={own} onChange={(e) => setOwn(e.currentTarget.checked)} />}
          <details className="proof">
            <summary>More options</summary>
            <Stack gap="sm" mt="xs">
              <Checkbox label="Errors are free" description="A result with isError is not charged." checked={freeErrors} onChange={(e) => setFreeErrors(e.currentTarget.checked)} />
              <NumberInput label="Longest silence" description="After it, a call ends and is charged." placeholder="120 seconds" suffix=" seconds" min={0.1} max={3600} decimalScale={3} value={timeout ? timeout / 1000 : ""} onChange={(v) => setTimeoutMS(Math.round(Number(v) * 1000) || undefined)} />
              <TagsInput label="Headers" description="For a key that is no bearer token. Encrypted at rest, and never shown again." placeholder={headers.length ? "" : stored.length ? `Leave empty to keep: ${stored.join(", ")}` : "X-Api-Key: …"}
                value={headers} onChange={setHeaders} splitChars={[]} error={!headersValid && "Write a name, a colon and the value"} />
              {stored.length > 0 && !headers.length && <Checkbox label="Remove the stored headers" checked={dropsHeaders} onChange={(e) => setDropsHeaders(e.currentTarget.checked)} />}
            </Stack>
          </details>
          <Failure error={save.error} />
          <Group justify="end"><Button variant="default" onClick={close}>Cancel</Button><Button type="submit" loading={save.isPending} disabled={!id || exists || !url || !valid || !headersValid}>{was ? "Save" : "Create"}</Button></Group>
          <Same cli={cli} call={{ method: "PUT", path: `${own ? `/v1/accounts/${account}` : "/v1"}/mcp-servers/${id || "ID"}`, body: shown }} />
        </Stack>
      </form>
    </Modal>
  );
}
