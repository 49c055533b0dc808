// Everything that `bursar mcp-server set` takes.
import { NumberInput, TagsInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { typed } from "../api/amount";
import type { Problem, Schemas } from "../api/client";
import { useNamedEdit } from "../api/edit";
import { useMe } from "../api/me";
import { useAccount } from "../api/queries";
import { testMCPServer, type MCPServer, type Tool } from "../api/services";
import { someOf } from "../api/stops";
import { count } from "../api/words";
import { Objected, useCheckedSave, type Objection } from "./CheckedSave";
import { objectionOf } from "./ConnectionTest";
import { Check, Field, SmallButton } from "./controls";
import { FormDialog, SaveButtons } from "./Form";
import { useToolPrices } from "./MCPToolPrices";
import { More } from "./More";
import { NameField } from "./NameField";
import { useCredential } from "./ProviderCredential";
import { flags, quote, replacing, Same } from "./Same";
import { Failure } from "./Say";
import { Taken } from "./Taken";

function unpriced(tools: Tool[] = []): Objection | undefined {
  const names = tools.filter((t) => t.usd === undefined).map((t) => t.name);
  return names.length ? { title: `${count(names.length, "tool has", "tools have")} no price`, says: `Calls to ${someOf(names)} are refused wherever a dollar budget is set to “Refuse calls”. Enter a price above, or 0 for a tool that is free.` } : undefined;
}

const headerOf = (text: string) => [text.slice(0, Math.max(0, text.indexOf(":"))).trim(), text.slice(text.indexOf(":") + 1).trim()] as const;

export function MCPServerForm({ of: was, taken, close }: { of?: MCPServer; taken: MCPServer[]; close: () => void }) {
  const { id: account } = useAccount();
  const { operates } = useMe();
  const [id, setID] = useState(was?.id ?? "");
  const [own, setOwn] = useState(was?.own ?? true);
  const [accounts, setAccounts] = useState(was?.accounts ?? []);
  const [needsPolicy, setNeedsPolicy] = useState(!!was?.needs_policy);
  const [url, setURL] = useState(was?.url ?? "");
  const [freeErrors, setFreeErrors] = useState(!!was?.free_errors);
  const [timeout, setTimeoutMS] = useState(was?.timeout_ms);
  const [headers, setHeaders] = useState<string[]>([]);
  const [dropsHeaders, setDropsHeaders] = useState(false);
  const credential = useCredential("openai", own, !!was?.credential_set && url === was.url); // a stored one never goes to another address
  const [listed, setListed] = useState<{ url: string; tools?: Tool[] }>();
  const { prices, valid, fields } = useToolPrices(was?.prices, listed?.url === url ? listed.tools : undefined);
  const sent = headers.map(headerOf), headersValid = sent.every((pair) => pair.every(Boolean)), stored = was?.header_names ?? [];
  const body: Schemas["MCPServer"] = {
    url, prices, credential: credential.value, headers: sent.length || dropsHeaders ? Object.fromEntries(sent) : undefined, free_errors: freeErrors || undefined, timeout_ms: timeout,
    // A write that leaves these out keeps them, so the form states them once they are set.
    accounts: !own && (accounts.length || was?.accounts) ? accounts : undefined,
    needs_policy: needsPolicy || was?.needs_policy ? needsPolicy : undefined,
  };
  const test = async () => {
    const result = await testMCPServer(own ? account : undefined, id, body);
    setListed({ url, tools: result.tools });
    return result;
  };
  const listing = useMutation<Objection | undefined, Problem>({ mutationFn: async () => objectionOf(await test()), gcTime: 0 });
  const form = useNamedEdit(!!was, body, id);
  const exists = !was && !form.wasSent && taken.some((s) => s.id === id && s.own === own);
  const save = useCheckedSave({
    of: [id, own, body], then: close,
    check: async () => { const result = await test(); return objectionOf(result) ?? unpriced(result.tools); },
    save: (a) => form.save([...(own ? ["accounts", a] : []), "mcp-servers", id]),
  });
  const cli = `mcp-server set ${quote(id || "ID")}${flags({
    account: own && account, url: url || "URL", "credential-file": credential.value && "credential.txt", price: Object.entries(prices).map(([tool, usd]) => `${tool}=${typed("usd", usd)}`),
    header: sent.map(([name]) => `${name}=…`), "no-headers": dropsHeaders && !sent.length, "free-errors": freeErrors, "timeout-ms": timeout && String(timeout),
    "open-to": own ? [] : accounts,
    "needs-policy": needsPolicy,
    "no-needs-policy": !needsPolicy && !!was?.needs_policy,
  })}`;
  const shown = { ...body, credential: credential.value && "…", headers: body.headers && Object.fromEntries(sent.map(([name]) => [name, "…"])) };
  const isTaken = exists || form.taken;
  const nameError = isTaken && <Taken by="server" page="providers" />;
  return (
    <FormDialog title={was ? `Edit “${was.id}”` : "New MCP server"} size="lg" close={close} submit={() => { listing.reset(); save.submit(); }}>
      {!was && <NameField placeholder="exa" value={id} onChange={setID} error={nameError} data-autofocus />}
      <Field label="URL" description="The server’s Streamable HTTP endpoint. Do not put keys in the URL, because Bursar stores it unencrypted." placeholder="https://mcp.example.com/mcp" value={url} onChange={(text) => setURL(text.trim())} required />
      {credential.fields}
      {fields(<SmallButton disabled={!id || !url || !valid || !headersValid} loading={listing.isPending} onClick={() => listing.mutate()}>List its tools</SmallButton>)}
      {listing.data && listed?.url === url && <Objected to={listing.data} />}
      <Failure error={listing.error} />
      {!was && operates && <Check label="Only for this account" description="Otherwise it is shared, and you choose the accounts that can call it." checked={own} onChange={setOwn} />}
      {!own && (
        <TagsInput
          label="Other accounts that can call it"
          description="Enter account IDs, or * for all. The operators’ account always can. All callers see the same data."
          value={accounts}
          onChange={setAccounts}
        />
      )}
      <More isSet={needsPolicy || freeErrors || !!timeout || stored.length + headers.length > 0} hasError={!headersValid}>
        <Check
          label="Every key needs a policy"
          description="Customers’ keys always need a policy that allows this server’s tools by the server’s name. Turn this on to require that of your own keys too."
          checked={needsPolicy}
          onChange={setNeedsPolicy}
        />
        <Check label="Errors are free" description="A tool call is not charged if its result has isError set to true." checked={freeErrors} onChange={setFreeErrors} />
        <NumberInput label="Longest silence" description="If the MCP server sends nothing for this long, the gateway ends the call. The call is still charged." placeholder="120 seconds" suffix=" seconds" min={0.1} max={3600} decimalScale={3} value={timeout ? timeout / 1000 : ""} onChange={(v) => setTimeoutMS(Math.round(Number(v) * 1000) || undefined)} />
        <TagsInput label="Headers" description="If the server expects its key in a custom header instead of as a bearer token, add that header here. Values are stored encrypted and never shown again." placeholder={headers.length ? "" : stored.length ? `Leave empty to keep: ${stored.join(", ")}` : "X-Api-Key: …"}
          value={headers} onChange={setHeaders} splitChars={[]} error={!headersValid && "Write each header as Name: value."} />
        {stored.length > 0 && !headers.length && <Check label="Remove the stored headers" checked={dropsHeaders} onChange={setDropsHeaders} />}
      </More>
      <SaveButtons save={save} label="Test and save" disabled={!id || exists || !url || !valid || !headersValid} close={close} />
      <Same cli={cli + replacing(form.how)} call={{ method: "PUT", path: `${own ? `/v1/accounts/${account}` : "/v1"}/mcp-servers/${id || "ID"}`, ...form.how, body: shown }} />
    </FormDialog>
  );
}
