// Daily reconciliation with providers' cost reports: the reports, their status, and their runs.
import { Badge, Button, Group, Modal, NativeSelect, Stack, Text } from "@mantine/core";
import { Fragment, useState } from "react";
import { useAddress } from "../address";
import { api, take, type Schemas } from "../api/client";
import { accountFlag, pathOf, useCostReports, type CostReport } from "../api/costReports";
import { useMe } from "../api/me";
import { useAccount, useAsk, useChange } from "../api/queries";
import { moment } from "../api/time";
import { Card } from "./Card";
import { Confirm } from "./Confirm";
import { CostReportForm } from "./CostReportForm";
import { quote } from "./Same";
import { Loading, Note } from "./Say";

const colors: Record<string, string> = { matches: "teal", differs: "red", failed: "red" };
const Status = ({ of = "pending" }: { of?: string }) => <Badge size="sm" variant="light" color={colors[of] ?? "gray"}>{of}</Badge>;

/** Beside the bills, whose card offers the first report, it shows nothing until there is one. */
export function CostReports({ besideBills }: { besideBills?: boolean }) {
  const { query, set } = useAddress();
  const me = useMe();
  const { id: account, zone } = useAccount();
  const { items, error } = useCostReports();
  const [editing, setEditing] = useState<CostReport>();
  const [deleting, setDeleting] = useState<CostReport>();
  const [shown, setShown] = useState<CostReport>();
  const run = useChange(({ own, id = "" }: CostReport, a) => take(own ? api.POST("/v1/accounts/{account}/cost-reports/{id}/runs", { params: { path: { account: a, id } } }) : api.POST("/v1/cost-reports/{id}/runs", { params: { path: { id } } })));
  const isAdding = query.new === "cost-report" && me.can("provider:write");
  const form = isAdding && <CostReportForm close={() => set({ new: undefined }, { replace: true })} />;
  const isShown = !besideBills || !!items?.length || !!error;
  const add = !besideBills && me.can("provider:write") && <NewCostReport />;
  const card = (
    <Card title="Daily reconciliation" tools={add}>
      <Loading of={items} error={error ?? run.error} rows={2} />
      {items?.length === 0 && <Note>None.</Note>}
      {!!items?.length && (
        <div className="table-scroll" tabIndex={0}><table aria-label="Cost reports">
          <thead><tr><th scope="col">Name</th><th scope="col" className="text">Bills</th><th scope="col" className="text">Status</th><th scope="col" className="text">Last run</th><th scope="col"><span className="unseen">Actions</span></th></tr></thead>
          <tbody>{items.map((r) => (
            <tr key={`${r.own} ${r.id}`}>
              <th scope="row">{r.id} <Badge size="xs" variant="light" color="gray">{r.kind}</Badge><Text size="xs" c="dimmed" fw={400}>{r.own ? "This account" : "All accounts"}</Text></th>
              <td className="text">{[...r.providers ?? [], ...r.models ?? []].join(", ")}</td>
              <td className="text"><Status of={r.status} /></td>
              <td className="text dim">{r.last_run_at ? moment(r.last_run_at, zone) : "Never"}</td>
              <td><Group gap={2} justify="end" wrap="nowrap">
                {r.last_run_at && (!r.own || me.holds("ledger:read")) && <Button size="compact-xs" variant="subtle" aria-label={`Results of ${r.id}`} onClick={() => setShown(r)}>Results</Button>}
                {(r.own ? me.can("provider:write") : me.operates) && <>
                  <Button size="compact-xs" variant="subtle" aria-label={`Run now: ${r.id}`} disabled={r.status === "pending"} onClick={() => run.mutate(r)}>Run now</Button>
                  <Button size="compact-xs" variant="subtle" aria-label={`Edit cost report ${r.id}`} onClick={() => setEditing(r)}>Edit</Button>
                  <Button size="compact-xs" variant="subtle" color="red" aria-label={`Delete cost report ${r.id}`} onClick={() => setDeleting(r)}>Delete</Button>
                </>}
              </Group></td>
            </tr>
          ))}</tbody>
        </table></div>
      )}
      {editing && <CostReportForm of={editing} close={() => setEditing(undefined)} />}
      {shown && <Results of={shown} close={() => setShown(undefined)} />}
      {deleting && <Delete of={deleting} account={account} close={() => setDeleting(undefined)} />}
    </Card>
  );
  return (
    <>
      {isShown && <div className={besideBills ? "sheet bill" : undefined}>{card}</div>}
      {form}
    </>
  );
}

export function NewCostReport() {
  const { set } = useAddress();
  return <Button variant="subtle" mr={8} onClick={() => set({ new: "cost-report" })}>Reconcile daily</Button>;
}

function Delete({ of: { own, id = "" }, account, close }: { of: CostReport; account: string; close: () => void }) {
  return (
    <Confirm title={`Delete the cost report “${id}”?`} action="Delete" close={close} same={{ cli: `cost-report delete ${quote(id)}${accountFlag(own, account)}`, call: { method: "DELETE", path: pathOf(own, account, id) } }}>
      Reconciliation stops. The admin key and the results are deleted.
    </Confirm>
  );
}

const usd = (exact: string) => Number(exact).toLocaleString("en", { style: "currency", currency: "USD" });
const Amounts = ({ of: a }: { of: Schemas["BillAmounts"] }) => <>{[a.ours, a.theirs, a.difference].map((x, i) => <td key={i} title={x}>{usd(x)}</td>)}</>;

function Results({ of: { own, id = "" }, close }: { of: CostReport; close: () => void }) {
  const { zone } = useAccount();
  const { data, error } = useAsk(["cost report runs", own, id], (account) => take(own ? api.GET("/v1/accounts/{account}/cost-reports/{id}/runs", { params: { path: { account, id } } }) : api.GET("/v1/cost-reports/{id}/runs", { params: { path: { id } } })));
  const [number, setNumber] = useState("");
  const run = data?.items.find((r) => String(r.number) === number) ?? data?.items[0];
  return (
    <Modal opened onClose={close} title={`Results of “${id}”`} size="xl">
      <Loading of={data} error={error} rows={7} />
      {data && run && (
        <Stack gap="sm">
          <NativeSelect label="Run" value={String(run.number)} onChange={(e) => setNumber(e.currentTarget.value)} data={data.items.map((r) => ({ value: String(r.number), label: `${moment(r.at, zone)}: ${r.status}` }))} />
          {run.error && <Text size="sm" role="status">The run failed: {run.error}.</Text>}
          {Number(run.unrecorded) > 0 && <Text size="sm" role="status"><b>{usd(run.unrecorded)} was billed but is not in the ledger.</b> Requests bypassed Bursar, or its prices are too low.</Text>}
          {run.days.length > 0 && (
            <div className="card table-scroll"><table aria-label="Days">
              <thead><tr><th scope="col">Day (UTC)</th><th scope="col">Ledger</th><th scope="col">Provider</th><th scope="col">Difference</th><th scope="col" className="text">Status</th></tr></thead>
              <tbody>{run.days.map((d) => (
                <Fragment key={d.day}>
                  <tr><th scope="row">{d.day}</th><Amounts of={d.amounts} /><td className="text"><Status of={d.status} /></td></tr>
                  {d.models.map((m) => <tr key={m.model}><th scope="row"><Text size="xs" c="dimmed" pl="md">{m.model || "No model"}</Text></th><Amounts of={m.amounts} /><td /></tr>)}
                </Fragment>
              ))}</tbody>
            </table></div>
          )}
        </Stack>
      )}
    </Modal>
  );
}
