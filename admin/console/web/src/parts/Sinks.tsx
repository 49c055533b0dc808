// Who hears of the account's calls. Nothing of a prompt or an answer leaves unless somebody says so here.
import { Badge, Button, Group, SegmentedControl, Slider, TagsInput, Text } from "@mantine/core";
import { useState } from "react";
import { get, type Schemas } from "../api/client";
import { useNamedEdit } from "../api/edit";
import { useMe } from "../api/me";
import { useAccount, useAsk, useChange } from "../api/queries";
import { useSinkHealth } from "../api/services";
import { Card } from "./Card";
import { Confirm } from "./Confirm";
import { Check, EditOrDelete, Field, SmallButton } from "./controls";
import { EntityField } from "./EntityField";
import { FormDialog } from "./Form";
import { More } from "./More";
import { Name } from "./Name";
import { NameField } from "./NameField";
import { HealthCell } from "./ProviderHealth";
import { Failure, Loading, Note } from "./Say";
import { quote, replacing, Same } from "./Same";
import { Taken } from "./Taken";

type Sink = Schemas["Sink"];

export function Sinks() {
  const me = useMe();
  const { id: account } = useAccount();
  const { data, error } = useAsk(["sinks"], (a) => get("/v1/accounts/{account}/sinks", { account: a }));
  const [editing, setEditing] = useState<Sink | "new">();
  const [deleting, setDeleting] = useState<Sink>();
  const health = useSinkHealth();
  const writes = me.can("content:write");
  return (
    <Card title="Log export" tools={writes && <SmallButton onClick={() => setEditing("new")}>New export</SmallButton>}>
      <Loading of={data} error={error} rows={2} />
      {data?.items.length === 0 && <Note>No exports yet. Create one to send each request’s time, tokens, cost and latency to Langfuse, Grafana or another OpenTelemetry tool.</Note>}
      {!!data?.items.length && (
        <div className="table-scroll" tabIndex={0}><table aria-label="Log exports">
          <thead><tr><th scope="col">Name</th><th scope="col" className="text">URL</th><th scope="col" className="text">Requests</th><th scope="col" className="text">Content</th>
            <th scope="col" className="text">Last hour</th><th scope="col"><span className="unseen">Actions</span></th></tr></thead>
          <tbody>{data.items.map((s) => (
            <tr key={s.id}>
              <th scope="row">{s.id} <Badge size="sm" variant="light" color="gray">{s.type}</Badge></th>
              <td className="text dim">{s.url}</td>
              <td className="text">{s.sample == null || s.sample === 1 ? "All" : `${Math.round(s.sample * 1000) / 10} %`}{s.entity && <> of <Name id={s.entity} /></>}</td>
              <td className="text">{s.privacy === false ? <Badge size="sm" variant="light" color="orange" miw="max-content">prompts and responses</Badge> : "no content"}</td>
              <HealthCell unit={["batch", "batches"]} of={health.find((h) => h.own && h.id === s.id)} />
              <td>{writes && <EditOrDelete name={s.id} edit={() => setEditing(s)} remove={() => setDeleting(s)} />}</td>
            </tr>
          ))}</tbody>
        </table></div>
      )}
      {editing && <SinkForm of={editing === "new" ? undefined : editing} close={() => setEditing(undefined)} />}
      {deleting && (
        <Confirm title={`Delete the export “${deleting.id}”?`} action="Delete" close={() => setDeleting(undefined)} same={{ cli: `sink delete ${quote(account)} ${quote(deleting.id!)}`, call: { method: "DELETE", path: `/v1/accounts/${account}/sinks/${deleting.id}` } }}>
          {new URL(deleting.url).host} receives no more request logs. It keeps those that it has already received.
        </Confirm>
      )}
    </Card>
  );
}

const headerOf = (text: string) => [text.slice(0, Math.max(0, text.indexOf(":"))).trim(), text.slice(text.indexOf(":") + 1).trim()] as const;

const withoutContent =
  "When this is off, the export sends only each request’s time, key, team or customer, provider, model, status, latency, usage, cost, metadata and trace headers. " +
  "Member names and tags, such as the end user, are left out if you use pseudonyms for them.";

function SinkForm({ of: s, close }: { of?: Sink; close: () => void }) {
  const { id: account } = useAccount();
  const [id, setID] = useState(s?.id ?? "");
  const [type, setType] = useState<Sink["type"]>(s?.type ?? "otlp");
  const [encoding, setEncoding] = useState(s?.encoding);
  const chosenEncoding = type === "otlp" ? encoding : undefined;
  const [url, setURL] = useState(s?.url ?? "");
  const [headers, setHeaders] = useState<string[]>([]);
  const [entity, setEntity] = useState(s?.entity ?? "");
  const [percent, setPercent] = useState((s?.sample ?? 1) * 100);
  const [content, setContent] = useState(s?.privacy === false);
  const body: Sink = {
    type,
    encoding: chosenEncoding,
    url,
    headers: headers.length ? Object.fromEntries(headers.map(headerOf)) : undefined,
    entity: entity || null,
    sample: percent / 100,
    privacy: !content,
  };
  const headersValid = headers.every((h) => headerOf(h).every(Boolean));
  const form = useNamedEdit(!!s, body, id);
  const save = useChange((_: void, a) => form.save(["accounts", a, "sinks", id]), close);
  const cli = `sink set ${quote(account)} ${quote(id || "ID")} --type ${quote(type)}${chosenEncoding ? ` --encoding ${quote(chosenEncoding)}` : ""} --url ${quote(url || "URL")}${headers.map((h) => ` --header ${quote(headerOf(h).join("="))}`).join("")}${entity ? ` --entity ${quote(entity)}` : ""}${percent < 100 ? ` --sample ${percent / 100}` : ""}${content ? " --content" : ""}`;
  const nameError = form.taken && <Taken by="export" page="settings" q={{ show: "sinks" }} close={close} />;
  return (
    <FormDialog title={s ? `Edit “${s.id}”` : "New export"} size="lg" close={close} submit={() => save.mutate()}>
      <SegmentedControl aria-label="Format" value={type} onChange={(v) => setType(v as typeof type)} data={[{ value: "otlp", label: "OpenTelemetry" }, { value: "http", label: "JSON" }]} />
      <Group grow align="start">
        {!s && <NameField placeholder="langfuse" value={id} onChange={setID} error={nameError} data-autofocus />}
        <Field label="URL" placeholder={type === "otlp" ? "https://cloud.langfuse.com/api/public/otel/v1/traces" : "https://example.com/calls"} value={url} onChange={setURL} required />
      </Group>
      <TagsInput label="Headers" placeholder={headers.length ? "" : s?.header_names?.length ? `Leave empty to keep: ${s.header_names.join(", ")}` : "Authorization: Basic …"} value={headers} onChange={setHeaders} splitChars={[]}
        description="Encrypted at rest, and never shown again." error={!headersValid && "Write each header as Name: value."} />
      <More isSet={chosenEncoding === "json" || entity !== "" || percent < 100 || content}>
        {type === "otlp" && (
          <SegmentedControl
            aria-label="Encoding"
            value={encoding ?? "protobuf"}
            onChange={(v) => setEncoding(v as typeof encoding)}
            data={[{ value: "protobuf", label: "Protobuf" }, { value: "json", label: "OTLP/JSON" }]}
          />
        )}
        <EntityField label="Only requests of" placeholder="Everyone" value={entity} onChange={setEntity} />
        <div><Text size="sm" fw={500} id="part">Sample rate: {percent} %</Text><Slider mt={6} mb={4} aria-labelledby="part" thumbLabel="Sample rate" min={0} max={100} value={percent} onChange={setPercent} label={(v) => `${v} %`} /></div>
        <Check label="Include prompts and responses" description={content ? `Every prompt and response goes to ${url || "that URL"}, with the member’s and the end user’s names. The audit trail records that you chose this.` : withoutContent} checked={content} onChange={setContent} color="orange" />
      </More>
      <Failure error={save.error} />
      <Group justify="end"><Button variant="default" onClick={close}>Cancel</Button><Button type="submit" color={content ? "orange" : undefined} loading={save.isPending} disabled={!id || !url || !headersValid}>{s ? "Save" : "Create"}</Button></Group>
      <Same cli={cli + replacing(form.how)} call={{ method: "PUT", path: `/v1/accounts/${account}/sinks/${id || "ID"}`, ...form.how, body: { ...body, headers: headers.length ? Object.fromEntries(headers.map((h) => [headerOf(h)[0], "…"])) : undefined } }} />
    </FormDialog>
  );
}
