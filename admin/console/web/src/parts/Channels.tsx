// Who is told of alerts, how each delivery went, and another try.
import { Alert as Box, Badge, Button, Checkbox, Group, Modal, MultiSelect, SegmentedControl, Stack, TagsInput, Text, TextInput } from "@mantine/core";
import { useState } from "react";
import { useAddress } from "../address";
import { events, nameOfEvent } from "../api/alerts";
import { api, take, type Schemas } from "../api/client";
import { edit, put, useNamedEdit } from "../api/edit";
import { useMay, useMe } from "../api/me";
import { useAccount, useAsk, useChange } from "../api/queries";
import { fromNow, moment, shortDate } from "../api/time";
import { count, idOfName } from "../api/words";
import { Beside } from "./Beside";
import { Confirm } from "./Confirm";
import { EntityField } from "./EntityField";
import { FirstStep } from "./FirstStep";
import { Form, SaveButtons } from "./Form";
import { Grid, type Column } from "./Grid";
import { Name } from "./Name";
import { Failure, Waiting } from "./Say";
import { Copyable, quote, replacing, Same } from "./Same";
import { Warning } from "./Warning";
import { Taken } from "./Taken";

type Channel = Schemas["Channel"];
type Delivery = Schemas["Delivery"];

const goes = (c: Channel) => c.url ?? [...(c.to ?? []), c.to_concerned && "those concerned"].filter(Boolean).join(", ");

const allEvents = "*";

/** A form shows no event for all of them. */
const heardBy = ({ events: heard = [] }: Channel) => (heard.join() === allEvents ? [] : heard);

export const useChannels = (enabled = true) => useAsk(["channels"], (account) => take(api.GET("/v1/accounts/{account}/channels", { params: { path: { account } } })), { enabled });

export function Channels() {
  const { query, set } = useAddress();
  const me = useMe();
  const { data, error } = useChannels();
  const open = data?.items.find((c) => c.id === query.channel);
  return (
    <>
      <div className={open ? "split open" : "split"}>
        <Grid label="Channels" rows={data?.items} error={error} columns={columns} id={(c) => c.id!} selected={(c) => c === open} onSelect={(c) => set({ channel: c?.id }, { replace: !!query.channel })}
          empty={<div className="empty"><b>No channels yet</b><span>Create a channel to get notifications by email, Slack or webhook. You choose the events, and whether they come from the whole account or one part, such as a team.</span>{me.can("alert:write") && <><Button onClick={() => set({ new: "channel" })}>New channel</Button>{me.holds("alert:write") && <FirstStep to="channel" />}</>}</div>} />
        {open && <ChannelPanel key={open.id} of={open} close={() => set({ channel: undefined })} />}
      </div>
      {query.new === "channel" && me.can("alert:write") && <ChannelForm close={(id) => set({ new: undefined, channel: id }, { replace: true })} />}
    </>
  );
}

const columns: Column<Channel>[] = [
  { name: "Name", width: "minmax(6rem, 1fr)", cell: (c) => <><b className="who">{c.id}</b> <small>{c.type}</small></> },
  { name: "Destination", width: "minmax(8rem, 2fr)", cell: (c) => <span className="dim">{goes(c)}</span> },
  { name: "Events", width: "minmax(8rem, 2fr)", wide: true, cell: (c) => <span className="dim">{c.events?.map((e) => events[e] ?? e).join(", ") || "everything"}{c.entity && <> at <Name id={c.entity} /></>}</span> },
  { name: "Status", width: "6rem", mid: true, cell: (c) => <Badge size="sm" variant="light" color={c.status === "active" && !c.failing ? "teal" : "red"}>{c.failing ? "failing" : c.status}</Badge> },
];

const colours: Record<string, string> = { delivered: "teal", pending: "blue", dead: "red" };

function ChannelPanel({ of: c, close }: { of: Channel; close: () => void }) {
  const { id: account, zone } = useAccount();
  const may = useMay("alert:write", c.entity ?? account);
  const path = { id: c.id! };
  const { data, error } = useAsk(["deliveries", c.id], (a) => take(api.GET("/v1/accounts/{account}/channels/{id}/deliveries", { params: { path: { account: a, ...path } } })));
  const test = useChange((_: void, a) => take(api.POST("/v1/accounts/{account}/channels/{id}/test", { params: { path: { account: a, ...path } } })));
  const replay = useChange((delivery: string, a) => take(api.POST("/v1/accounts/{account}/channels/{id}/deliveries/{delivery}/replay", { params: { path: { account: a, ...path, delivery } } })));
  const rotate = useChange((_: void, a) => take(api.POST("/v1/accounts/{account}/channels/{id}/rotate", { params: { path: { account: a, ...path } }, body: { overlap_ms: 86_400_000 } })));
  const again = useChange((_: void, a) => edit(["accounts", a, "channels", c.id!], { status: c.status }, { status: "active" }));
  const [deleting, setDeleting] = useState(false);
  const [editing, setEditing] = useState(false);
  const waiting = c.pending ?? 0;
  const last = test.data?.attempts.at(-1);
  return (
    <Beside title={c.id} sub={goes(c)} close={close}>
      {c.status === "disabled" && <Box color="red" variant="light" p="xs">This channel is disabled{c.reason ? `: ${c.reason}` : ""}. {may && <Button size="compact-xs" variant="light" loading={again.isPending} onClick={() => again.mutate()}>Enable</Button>}</Box>}
      {c.failing && <Box color="red" variant="light" p="xs">This channel is failing: {c.failing}.</Box>}
      {c.dropped_at && (
        <Box color="orange" variant="light" p="xs">
          This channel has dropped {count(Number(c.dropped), "undelivered alert")}, the latest on {shortDate(c.dropped_at, zone)}.
        </Box>
      )}
      {may && (
        <Group gap={8}>
          <Button variant="default" onClick={() => setEditing(true)}>Edit</Button>
          <Button variant="default" loading={test.isPending} onClick={() => test.mutate()}>Send a test</Button>
          {c.type === "webhook" && <Button variant="default" loading={rotate.isPending} onClick={() => rotate.mutate()}>New secret</Button>}
          <Button variant="light" color="red" onClick={() => setDeleting(true)}>Delete</Button>
        </Group>
      )}
      {test.data && <Box role="status" p="xs" variant="light" color={colours[test.data.state]}>{test.data.state === "delivered" ? "Delivered" : "Not delivered"}{last ? `${last.status ? `, with ${last.status}` : ""} after ${last.took_ms} ms${last.answer ? `: ${last.answer}` : ""}` : ""}.</Box>}
      {rotate.data?.secret && <Box color="teal" variant="light" p="xs">Copy the new secret now: it is not shown again. For one more day, deliveries are also signed with the old secret.<Copyable text={rotate.data.secret} label="Secret" /></Box>}
      <Failure error={error ?? test.error ?? replay.error ?? rotate.error ?? again.error} />
      <div className="section"><h3>Deliveries</h3></div>
      {!data && !error && <Waiting rows={4} />}
      {data?.items.length === 0 && <Text size="sm" c="dimmed">Nothing yet.</Text>}
      <ul className="deliveries" aria-label="Deliveries">{data?.items.map((d) => <Sent key={d.id} of={d} zone={zone} replay={may && d.state !== "pending" ? () => replay.mutate(d.id) : undefined} />)}</ul>
      {editing && <ChannelForm of={c} close={() => setEditing(false)} />}
      {deleting && <Confirm title={`Delete the channel “${c.id}”?`} action="Delete" close={() => setDeleting(false)} then={close} same={{ cli: `channel delete ${quote(account)} ${quote(c.id!)}`, call: { method: "DELETE", path: `/v1/accounts/${account}/channels/${c.id}` } }}>{goes(c)} receives no more alerts.{waiting > 0 && <> <b>{waiting} {waiting === 1 ? "delivery" : "deliveries"}</b> on the way will not arrive.</>}</Confirm>}
    </Beside>
  );
}

function Sent({ of: d, zone, replay }: { of: Delivery; zone: string; replay?: () => void }) {
  return (
    <li>
      <div><Badge size="sm" variant="light" color={colours[d.state]}>{d.state}</Badge> <b>{nameOfEvent(d.event)}</b>{replay && <Button size="compact-xs" variant="subtle" aria-label={`Send ${d.id} again`} onClick={replay}>Send again</Button>}</div>
      {d.attempts.slice(-3).map((a, i) => <small key={i}>{moment(a.at, zone)}: {a.status || "no response"} after {a.took_ms} ms{a.answer ? `, “${a.answer.slice(0, 80)}”` : ""}</small>)}
      {d.next_at && <small>next retry {fromNow(d.next_at)}</small>}
    </li>
  );
}

/** A stored channel keeps its name and its type, and so a webhook its secret. */
function ChannelForm({ of: c, close }: { of?: Channel; close: (id?: string) => void }) {
  const { id: account } = useAccount();
  const [name, setName] = useState("");
  const id = c?.id ?? idOfName(name);
  const [type, setType] = useState<Channel["type"]>(c?.type ?? "slack");
  const [url, setURL] = useState(c?.url ?? "");
  const [to, setTo] = useState(c?.to ?? []);
  const [concerned, setConcerned] = useState(!!c?.to_concerned);
  const [hears, setHears] = useState(c ? heardBy(c) : ["budget.*", "spend.spike", "request.*"]);
  const me = useMe();
  const whole = me.holds("alert:write");
  const [entity, setEntity] = useState(c?.entity ?? (whole ? "" : (me.places("alert:write")[0] ?? "")));
  const mail = type === "email";
  const body: Channel = { type, url: mail ? undefined : url, to: mail ? to : undefined, to_concerned: (mail && concerned) || undefined, events: hears.length ? hears : [allEvents], entity: entity || null };
  const form = useNamedEdit(!!c, body, id);
  const call = { ...put(["accounts", account, "channels", id || "ID"], body), ...form.how };
  const create = useChange((_: void) => form.save(["accounts", account, "channels", id]), (made) => { if (!made.secret) close(id); });
  const cli = `channel set ${quote(account)} ${quote(id || "ID")} ${mail ? [...to.map((t) => `--email ${quote(t)}`), ...(concerned ? ["--email-concerned"] : [])].join(" ") : `--${quote(type)} ${quote(url || "URL")}`}${hears.length ? ` --events ${quote(hears.join(","))}` : ""}${entity ? ` --entity ${quote(entity)}` : ""}`;
  const nameError = form.taken && <Taken by="channel" page="alerts" q={{ view: "channels", channel: id }} />;
  return (
    <Modal opened onClose={() => close(create.data?.id)} title={create.data?.secret ? `The secret of “${id}”` : c ? `Edit “${id}”` : "New channel"} size="lg" closeOnClickOutside={!create.data}>
      {create.data?.secret ? (
        <Stack gap="sm"><Text size="sm">Bursar signs every webhook with this secret, in the Standard Webhooks format, so that the receiver can verify the sender. Copy it now. It is not shown again.</Text><Copyable text={create.data.secret} label="Secret" /><Group justify="end"><Button onClick={() => close(id)}>Done</Button></Group></Stack>
      ) : (
        <Form submit={() => create.mutate()}>
          {!c && <SegmentedControl aria-label="By" value={type} onChange={(v) => setType(v as typeof type)} data={[{ value: "slack", label: "Slack" }, { value: "email", label: "Email" }, { value: "webhook", label: "Webhook" }]} />}
          {!c && <TextInput label="Name" placeholder="e.g. finance" description={id !== name.trim() && `The channel’s ID will be “${id}”.`} inputWrapperOrder={["label", "input", "description", "error"]} value={name} onChange={(e) => setName(e.currentTarget.value)} error={nameError} required data-autofocus />}
          {mail ? <TagsInput label="To" placeholder={to.length ? "" : "ada@acme.test"} value={to} onChange={setTo} description="Each address gets at most one email a minute" /> : <TextInput label="Address" placeholder={type === "slack" ? "https://hooks.slack.com/services/…" : "https://example.com/bursar"} value={url} onChange={(e) => setURL(e.currentTarget.value)} required />}
          {mail && <Checkbox label="Also email the people involved" description="Emails the member or team leads whose budget or unusual spend caused the alert, and the people who can approve a request" checked={concerned} onChange={(e) => setConcerned(e.currentTarget.checked)} />}
          {mail && !me.sendsMail && <Warning>This cluster has no mail server, so the channel cannot deliver until an operator starts the nodes with --smtp-url.</Warning>}
          <MultiSelect label="Events" placeholder={hears.length ? "" : "everything"} value={hears} onChange={setHears} data={[...new Set([...Object.keys(events), ...hears])].map((value) => ({ value, label: events[value] ?? nameOfEvent(value) }))} />
          <EntityField label="Only for" placeholder={whole ? "The whole account" : ""} required={!whole} value={entity} onChange={setEntity} />
          <SaveButtons save={create} label={c ? "Save" : "Create"} disabled={!id || (mail ? !to.length && !concerned : !url)} close={() => close()} />
          <Same cli={cli + replacing(form.how)} call={call} />
        </Form>
      )}
    </Modal>
  );
}
