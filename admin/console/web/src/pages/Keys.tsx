// API keys: who uses them, how much, when last; made, rotated and revoked from here.
import { Alert, Badge, Button, Group, Modal, Select, Stack, Text, TextInput } from "@mantine/core";
import { IconPlus } from "@tabler/icons-react";
import { useState } from "react";
import { To, useAddress } from "../address";
import { decimalsOf, parseAmount, typed } from "../api/amount";
import { api, take, type Schemas } from "../api/client";
import { useMay, useMe } from "../api/me";
import { useAccount, useAsk, useChange } from "../api/queries";
import { date, fromNow, moment } from "../api/time";
import { top } from "../api/top";
import { Amount } from "../parts/Amount";
import { Beside } from "../parts/Beside";
import { BudgetCard } from "../parts/BudgetCard";
import { Head } from "../parts/Card";
import { EntityField } from "../parts/EntityField";
import { EntityFilter } from "../parts/EntityFilter";
import { FirstStep } from "../parts/FirstStep";
import { Grid, type Column } from "../parts/Grid";
import { useSpan } from "../parts/RangePicker";
import { Failure } from "../parts/Say";
import { Copyable, quote, Same } from "../parts/Same";

type Key = Schemas["Key"];
type Used = Key & { usd?: number; calls?: number };

const colours: Record<string, string> = { active: "teal", disabled: "orange", expired: "gray", revoked: "red" };
export const Status = ({ of }: { of?: string }) => <Badge size="sm" variant="light" color={colours[of ?? ""] ?? "gray"}>{of}</Badge>;

export function Keys() {
  const { query, set } = useAddress();
  const me = useMe();
  const { zone } = useAccount();
  const span = useSpan();
  const [pages, setPages] = useState(1); // that have been scrolled to
  const keys = useAsk(["keys", query.entity, pages], async (account) => {
    const items: Key[] = [];
    for (let n = 1, after: string | undefined; ; n++) {
      const page = await take(api.GET("/v1/accounts/{account}/keys", { params: { path: { account }, query: { entity: query.entity, limit: 1000, after } } }));
      items.push(...page.items);
      if (!page.next || n === pages) return { items, more: !!page.next };
      after = page.next;
    }
  });
  const usage = useAsk(["top", "key", span.from], (a) => top(a, span, { by: "key", limit: 50 }));
  const of = new Map(usage.data?.items.map((i) => [i.id, i]));
  const unranked = usage.data && usage.data.groups === of.size ? 0 : undefined; // what a key beyond the first 50 has used is not known here
  const rows: Used[] | undefined = keys.data?.items.map((k) => ({ ...k, usd: of.get(k.id!)?.usage.usd ?? unranked, calls: of.get(k.id!)?.events ?? unranked }))
    .sort((a, b) => Number(b.status === "active") - Number(a.status === "active") || (b.last_used_at ?? b.created_at ?? "").localeCompare(a.last_used_at ?? a.created_at ?? ""));
  const listed = rows?.find((k) => k.id === query.key);
  const far = useAsk(["key", query.key], (account) => take(api.GET("/v1/accounts/{account}/keys/{id}", { params: { path: { account, id: query.key! } } })), { enabled: !!query.key && !listed && !!keys.data?.more, placeholderData: undefined });
  const open = listed ?? far.data;
  return (
    <div className="page fill">
      <Head title="Keys">
        <EntityFilter />
        {(me.can("key:write") || me.can("key:own")) && <Button leftSection={<IconPlus size={15} />} onClick={() => set({ new: "key" })}>New key</Button>}
      </Head>
      <div className={open ? "split open" : "split"}>
        <Grid label="Keys" rows={rows} error={keys.error} columns={columnsOf(zone)} id={(k) => k.id!} selected={(k) => k.id === query.key} onSelect={(k) => set({ key: k?.id }, { replace: !!query.key })}
          more={keys.data?.more && !keys.isPlaceholderData ? () => setPages(pages + 1) : undefined}
          empty={query.entity ? "Nobody here has a key" : (
            <div className="empty">
              <b>No keys yet</b>
              <span>A key stands for a person, an agent or a job: whoever calls with it is charged to its entity, and it has budgets of its own.</span>
              {me.can("key:write") && <><Button onClick={() => set({ new: "key" })}>New key</Button><FirstStep to="key" /></>}
            </div>
          )} />
        {open && <KeyPanel key={open.id} of={open} close={() => set({ key: undefined })} />}
      </div>
      {query.new === "key" && <NewKey entity={query.entity} close={() => set({ new: undefined }, { replace: true })} />}
    </div>
  );
}

const columnsOf = (zone: string): Column<Used>[] => [
  { name: "Name", width: "minmax(6rem, 1.6fr)", cell: (k) => <><b className="who">{k.name}</b> <small><code>{k.hint}</code></small></> },
  { name: "For", width: "minmax(6rem, 1fr)", mid: true, cell: (k) => k.entity },
  { name: "Status", width: "6.2rem", cell: (k) => <Status of={k.status} /> },
  { name: "Last used", width: "8rem", wide: true, cell: (k) => (k.last_used_at ? <span title={moment(k.last_used_at, zone)}>{fromNow(k.last_used_at)}</span> : <span className="dim">never</span>) },
  { name: "Calls", width: "5rem", right: true, wide: true, cell: (k) => <Amount capability="requests" value={k.calls} /> },
  { name: "This month", width: "6.5rem", right: true, cell: (k) => <Amount capability="usd" value={k.usd} /> },
];

type Doing = "rotate" | "revoke" | undefined;

function KeyPanel({ of: key, close }: { of: Key; close: () => void }) {
  const { id: account, zone } = useAccount();
  const span = useSpan();
  const total = useAsk(["top", "of key", key.id, span.from], (a) => top(a, span, { by: "model", entity: key.id, limit: 1 })).data?.total;
  const k: Used = { ...key, ...(total && { usd: total.usage.usd ?? 0, calls: total.events }) };
  const may = useMay("key:write", k.id);
  const [doing, setDoing] = useState<Doing>();
  const own = useAsk(["family", "chain", k.id], (a) => take(api.GET("/v1/accounts/{account}/entities/{id}/chain", { params: { path: { account: a, id: k.id! } } })));
  const pause = useChange((off: boolean, a) => take(api.POST(off ? "/v1/accounts/{account}/keys/{id}/disable" : "/v1/accounts/{account}/keys/{id}/enable", { params: { path: { account: a, id: k.id! } } })));
  const ended = k.status === "revoked";
  return (
    <Beside title={k.name} sub={<code>{k.id}</code>} close={close}>
      <Group gap={8}><Status of={k.status} /><Text size="sm">for <To page="budgets" q={{ entity: k.entity }}>{k.entity}</To></Text></Group>
      <Group gap="lg" className="facts">
        <div><small>Spent this month</small><b><To plain page="ledger" q={{ entity: k.id, range: "month" }}><Amount capability="usd" value={k.usd} /></To></b></div>
        <div><small>Calls</small><b><To plain page="ledger" q={{ entity: k.id, range: "month" }}><Amount capability="requests" value={k.calls} /></To></b></div>
        <div><small>Last used</small><b>{k.last_used_at ? fromNow(k.last_used_at) : "never"}</b></div>
      </Group>
      <dl className="parts">
        <div><dt>Begins and ends with</dt><dd><code>{k.hint}</code></dd></div>
        <div><dt>Made</dt><dd>{k.created_at ? date(k.created_at, zone) : "–"}</dd></div>
        <div><dt>Expires</dt><dd>{k.expires_at ? `${date(k.expires_at, zone)}, ${fromNow(k.expires_at)}` : "never"}</dd></div>
        {k.old_secrets_until && <div><dt>The secret before is good</dt><dd>until {moment(k.old_secrets_until, zone)}</dd></div>}
      </dl>
      <div className="section"><h3>Budgets of its own</h3></div>
      {own.data?.items.at(-1)?.budgets.map((b) => <BudgetCard key={b.assignment} budget={b} />)}
      {own.data && !own.data.items.at(-1)?.budgets.length && <Text size="sm" c="dimmed">None: it may spend what {k.entity} may. <To page="budgets" q={{ entity: k.id, new: "budget" }} size="sm">Give it one</To></Text>}
      <Failure error={pause.error} />
      {may && !ended && (
        <Group gap={8} mt={4}>
          <Button variant="default" onClick={() => setDoing("rotate")}>Rotate</Button>
          <Button variant="default" loading={pause.isPending} onClick={() => pause.mutate(k.status !== "disabled")}>{k.status === "disabled" ? "Enable" : "Disable"}</Button>
          <Button variant="light" color="red" onClick={() => setDoing("revoke")}>Revoke</Button>
        </Group>
      )}
      {ended && <Text size="sm" c="dimmed">It is refused on every node. What it spent stays in the ledger of <b>{account}</b>.</Text>}
      {doing === "rotate" && <Rotate of={k} close={() => setDoing(undefined)} />}
      {doing === "revoke" && <Revoke of={k} close={() => setDoing(undefined)} />}
    </Beside>
  );
}

/** A secret is in one answer and nowhere else, so it is shown until it is said to be kept. */
function Secret({ of: k, close }: { of: Key; close: () => void }) {
  return (
    <Stack gap="sm">
      <Alert color="teal" variant="light" p="sm">This is the only time that the secret is shown. Bursar keeps a digest of it.</Alert>
      <Copyable text={k.secret!} label="Secret" />
      <Text size="sm">An application sends it along, and is charged to {k.entity}:</Text>
      <Copyable text={`curl -s http://127.0.0.1:7070/v1/check -H "Authorization: Bearer $BURSAR_SERVICE_TOKEN" -d '{"key":"${k.hint}"}'`} />
      <Group justify="end"><Button onClick={close}>I have kept it</Button></Group>
    </Stack>
  );
}

const lives = [{ value: "", label: "never" }, { value: "24", label: "in a day" }, { value: "168", label: "in a week" }, { value: "720", label: "in 30 days" }, { value: "2160", label: "in 90 days" }, { value: "8760", label: "in a year" }];

function NewKey({ entity: given, close }: { entity?: string; close: () => void }) {
  const { id: account } = useAccount();
  const { set } = useAddress();
  const [name, setName] = useState("");
  const [entity, setEntity] = useState(given ?? "");
  const [hours, setHours] = useState("");
  const [limit, setLimit] = useState("");
  const amount = parseAmount("usd", limit);
  const body = {
    name, entity, expires_at: hours ? new Date(Date.now() + Number(hours) * 3_600_000).toISOString() : null,
    budgets: amount === undefined ? [] : [{ capability: "usd", limit: amount as unknown as number, cadence: "month" as const }],
  };
  const create = useChange((_: void, a) => take(api.POST("/v1/accounts/{account}/keys", { params: { path: { account: a } }, body })));
  const done = () => { set({ new: undefined, key: create.data?.id }, { replace: true }); };
  if (create.data) return <Modal opened onClose={done} title={`The key “${create.data.name}”`} size="md" closeOnClickOutside={false} closeOnEscape={false} closeButtonProps={{ "aria-label": "Close" }}><Secret of={create.data} close={done} /></Modal>;
  return (
    <Modal opened onClose={close} title="New key" size="md" closeButtonProps={{ "aria-label": "Close" }}>
      <form onSubmit={(e) => { e.preventDefault(); create.mutate(); }}>
        <Stack gap="sm">
          <TextInput label="Name" placeholder="What it is for, as nightly-report" value={name} onChange={(e) => setName(e.currentTarget.value)} required data-autofocus />
          <EntityField label="Entity" description="Who pays for what it spends: a person, an agent, a team…" value={entity} onChange={setEntity} required />
          <Group grow align="start">
            <TextInput label="Budget a month" placeholder="none of its own" leftSection="$" inputMode="decimal" value={limit} onChange={(e) => setLimit(e.currentTarget.value)} error={limit && amount === undefined ? `A number with at most ${decimalsOf("usd")} decimals, as 25` : undefined} />
            <Select label="Expires" value={hours} onChange={(v) => setHours(v ?? "")} allowDeselect={false} data={lives} />
          </Group>
          <Failure error={create.error} />
          <Group justify="end"><Button variant="default" onClick={close}>Cancel</Button><Button type="submit" loading={create.isPending} disabled={!name || !entity || (!!limit && amount === undefined)}>Create</Button></Group>
          <Same cli={`key create ${quote(account)} ${quote(entity || "ENTITY")} ${quote(name || "NAME")}${hours ? ` --expires-in ${hours}h` : ""}${amount === undefined ? "" : ` --budget usd=${typed("usd", amount)}/month`}`}
            call={{ method: "POST", path: `/v1/accounts/${account}/keys`, body }} />
        </Stack>
      </form>
    </Modal>
  );
}

const overlaps = [{ value: "0", label: "ends at once" }, { value: "1", label: "is good for an hour more" }, { value: "24", label: "is good for a day more" }, { value: "168", label: "is good for a week more" }];

function Rotate({ of: k, close }: { of: Key; close: () => void }) {
  const { id: account } = useAccount();
  const [hours, setHours] = useState("24");
  const body = { overlap_ms: Number(hours) * 3_600_000 };
  const rotate = useChange((_: void, a) => take(api.POST("/v1/accounts/{account}/keys/{id}/rotate", { params: { path: { account: a, id: k.id! } }, body })));
  return (
    <Modal opened onClose={close} title={`Rotate “${k.name}”`} size="md" closeOnClickOutside={!rotate.data} closeOnEscape={!rotate.data} closeButtonProps={{ "aria-label": "Close" }}>
      {rotate.data ? <Secret of={rotate.data} close={close} /> : (
        <form onSubmit={(e) => { e.preventDefault(); rotate.mutate(); }}>
          <Stack gap="sm">
            <Text size="sm">The key gets another secret. Its budgets, and what it has spent, stay.</Text>
            <Select label="The secret now in use" value={hours} allowDeselect={false} onChange={(v) => v && setHours(v)} data={overlaps} data-autofocus />
            <Failure error={rotate.error} />
            <Group justify="end"><Button variant="default" onClick={close}>Cancel</Button><Button type="submit" loading={rotate.isPending}>Rotate</Button></Group>
            <Same cli={`key rotate ${quote(account)} ${k.id}${hours === "0" ? "" : ` --overlap ${hours}h`}`} call={{ method: "POST", path: `/v1/accounts/${account}/keys/${k.id}/rotate`, body }} />
          </Stack>
        </form>
      )}
    </Modal>
  );
}

function Revoke({ of: k, close }: { of: Used; close: () => void }) {
  const { id: account } = useAccount();
  const me = useMe();
  const nodes = useAsk(["cluster"], () => take(api.GET("/v1/cluster")), { enabled: me.everywhere });
  const live = nodes.data?.members.filter((m) => m.status === "live").length;
  const all = nodes.data?.members.filter((m) => m.status !== "removed").length;
  const revoke = useChange((_: void, a) => take(api.DELETE("/v1/accounts/{account}/keys/{id}", { params: { path: { account: a, id: k.id! } } })).then(() => true));
  return (
    <Modal opened onClose={close} title={revoke.data ? "Revoked" : `Revoke “${k.name}”?`} size="md" closeButtonProps={{ "aria-label": "Close" }}>
      <Stack gap="sm">
        {revoke.data ? (
          <>
            <Text size="sm" role="status">“{k.name}” is dead{live ? <> on <b>{live} of {all} nodes</b></> : " on every live node"}. Calls with it are refused from now on; those under way still settle.</Text>
            <Group justify="end"><Button onClick={close} data-autofocus>Done</Button></Group>
          </>
        ) : (
          <>
            <Text size="sm">
              {k.last_used_at ? <>It was last used <b>{fromNow(k.last_used_at)}</b>{k.calls !== undefined && `, for ${k.calls.toLocaleString("en")} calls this month`}. </> : <>It has never been used. </>}
              Every call with it is refused once you revoke it, on every node, for good. Calls under way still settle, and what it spent stays in the ledger.
            </Text>
            <Failure error={revoke.error} />
            <Group justify="end"><Button variant="default" onClick={close} data-autofocus>Cancel</Button><Button color="red" loading={revoke.isPending} onClick={() => revoke.mutate()}>Revoke</Button></Group>
            <Same cli={`key revoke ${quote(account)} ${k.id}`} call={{ method: "DELETE", path: `/v1/accounts/${account}/keys/${k.id}` }} />
          </>
        )}
      </Stack>
    </Modal>
  );
}
