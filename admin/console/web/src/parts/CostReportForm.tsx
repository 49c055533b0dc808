// Creates or changes a cost report. Saving starts a run.
import { Group, PasswordInput, SegmentedControl, TagsInput, Text } from "@mantine/core";
import { useState } from "react";
import type { Schemas } from "../api/client";
import { useNamedEdit } from "../api/edit";
import { accountFlag, pathOf, type CostReport } from "../api/costReports";
import { useMe } from "../api/me";
import { useProviders } from "../api/providers";
import { useAccount, useChange } from "../api/queries";
import { Check, Field } from "./controls";
import { FormDialog, SaveButtons } from "./Form";
import { More } from "./More";
import { NameField } from "./NameField";
import { flags, quote, replacing, Same } from "./Same";
import { Taken } from "./Taken";

const usualTolerance = "1.00";

export function CostReportForm({ of: r, close }: { of?: CostReport; close: () => void }) {
  const me = useMe();
  const { id: account } = useAccount();
  const known = useProviders().items ?? [];
  const [own, setOwn] = useState(r?.own ?? !me.operates);
  const [id, setID] = useState(r?.id ?? "");
  const [kind, setKind] = useState<CostReport["kind"]>(r?.kind ?? "openai");
  const [key, setKey] = useState("");
  const [url, setURL] = useState(r?.base_url ?? "");
  const [providers, setProviders] = useState(r?.providers ?? []);
  const [models, setModels] = useState(r?.models ?? []);
  const [tolerance, setTolerance] = useState(r?.tolerance ?? usualTolerance);
  const body: Schemas["CostReport"] = { kind, admin_key: key.trim() || undefined, base_url: url || undefined, providers, models, tolerance };
  const form = useNamedEdit(!!r, body, id);
  const save = useChange((_: void, a) => form.save([...(own ? ["accounts", a] : []), "cost-reports", id]), close);
  const options = flags({ kind, "admin-key-file": key && "FILE", "base-url": url, providers: providers.join(","), models: models.join(","), tolerance });
  const cli = `cost-report set ${quote(id || "ID")}${accountFlag(own, account)}${options}`;
  const nameError = form.taken && <Taken by="cost report" page="statements" />;
  return (
    <FormDialog title={r ? `Edit “${r.id}”` : "New cost report"} size="lg" close={close} submit={() => save.mutate()}>
      <Text size="sm">
        Bursar compares the provider’s cost report with the ledger every day, and alerts you to spend that bypassed
        it.
      </Text>
      {!r && <SegmentedControl aria-label="Kind" value={kind} onChange={setKind} data={[{ value: "openai", label: "OpenAI" }, { value: "anthropic", label: "Anthropic" }]} />}
      {!r && <NameField placeholder={kind} value={id} onChange={setID} error={nameError} data-autofocus />}
      <PasswordInput label="Admin key" description="The provider’s admin key, not an API key. Encrypted at rest, and never shown again." placeholder={r && "Leave empty to keep the stored one"} autoComplete="off" value={key} onChange={(e) => setKey(e.currentTarget.value)} />
      {!r && me.operates && <Check label="Only this account’s own providers" description="When this is off, the report covers the providers that all accounts share, and includes every account’s calls to them." checked={own} onChange={setOwn} />}
      <TagsInput label="Providers" description="The providers whose calls this bill covers." data={known.filter((p) => p.own === own).map((p) => p.id!)} value={providers} onChange={setProviders} />
      <More isSet={models.length > 0 || Number(tolerance) !== Number(usualTolerance) || url !== ""}>
        <TagsInput label="Models" description="List the models that your applications call directly, without the gateway. The usage that they report to Bursar for these models is also compared with the bill." placeholder={kind === "openai" ? "gpt-*" : "claude-*"} value={models} onChange={setModels} />
        <Group grow align="start">
          <Field label="Tolerance in USD a day" inputMode="decimal" value={tolerance} onChange={setTolerance} />
          <Field label="Base URL" placeholder="The provider’s public API" value={url} onChange={setURL} />
        </Group>
      </More>
      <SaveButtons save={save} label={r ? "Save" : "Create"} disabled={!id || (!r && !key)} close={close} />
      <Same cli={cli + replacing(form.how)} call={{ method: "PUT", path: pathOf(own, account, id || "ID"), ...form.how, body: { ...body, admin_key: key ? "…" : undefined } }} />
    </FormDialog>
  );
}
