// Default budgets: one rule that gives each member, key, entity or subject its own.
import { Button, Group } from "@mantine/core";
import { Navigate } from "@tanstack/react-router";
import { useContext, useState } from "react";
import { Reachable, To, useAddress } from "../../address";
import { defaultText, each, useDefaults, type Default } from "../../api/defaults";
import { useMay, useMayBelow, useMe } from "../../api/me";
import { providerTag } from "../../api/providers";
import { useAccount } from "../../api/queries";
import { count, limitText } from "../../api/words";
import { Beside } from "../../parts/Beside";
import { Confirm } from "../../parts/Confirm";
import { DefaultReplay } from "../../parts/DefaultReplay";
import { Grid, type Column } from "../../parts/Grid";
import { Name } from "../../parts/Name";
import { quote } from "../../parts/Same";
import { Note } from "../../parts/Say";
import { usePaged } from "../../parts/usePaged";
import { DefaultForm } from "./DefaultForm";
import { ValuePanel, Values } from "./Values";
import { place } from "../../place";

export function Defaults() {
  const { account, query, set } = useAddress();
  const me = useMe();
  const writes = me.can("assignment:write"), whole = me.holds("assignment:read");
  const { data, error } = useDefaults();
  // An exception names no default, so a link to one has its subject and entity.
  const open = data?.items.find((d) => (query.default ? d.id === query.default : d.under === query.under && query.subject?.startsWith(`${d.subject}:`)));
  const choose = (d?: Default) => set({ default: d?.id, subject: undefined, under: undefined }, { replace: !!open });
  const isReachable = useContext(Reachable);
  const isProvidersOwn = !!data && !open && query.subject?.startsWith(`${providerTag}:`);
  if (isProvidersOwn && isReachable("providers")) {
    return <Navigate to="/$account/$page" params={{ account, page: "providers" }} search={{}} replace />;
  }
  return (
    <>
      <div className={open ? "split open" : "split"}>
        <Grid label="Default budgets" rows={data?.items} error={error} columns={columns} id={(d) => d.id!} selected={(d) => d === open} onSelect={choose}
          empty={(
            <div className="empty">
              <b>{whole || place.root ? "No default budgets yet" : "No default budgets in your part of the account"}</b>
              <span>A default budget gives each {place.root ? "user or team a limit of their own" : "member, key, team or end user a budget of their own, such as $20/day"}. New ones get it automatically.{!whole && " Defaults set at a higher level apply too, but are not listed here."}</span>
              {writes && <Button onClick={() => set({ new: "default" })}>New default</Button>}
            </div>
          )} />
        {open && (query.subject ? <ValuePanel key={`${query.under} ${query.subject}`} of={open} subject={query.subject} under={query.under} close={() => choose(open)} /> : <DefaultPanel key={open.id} of={open} close={() => choose()} />)}
      </div>
      {query.new === "default" && writes && <DefaultForm close={(id) => set({ new: undefined, default: id, subject: undefined }, { replace: true })} />}
    </>
  );
}

const columns: Column<Default>[] = [
  { name: "For", width: "minmax(7rem, 1.2fr)", cell: (d) => <><b className="who">Each {each(d)}</b> <small>{place.root && !d.customer_managed && "set by your vendor"}</small></> },
  { name: "Under", width: "minmax(5rem, 1fr)", mid: true, cell: (d) => <Name id={d.under} /> },
  { name: "Budgets", width: "minmax(7rem, 2fr)", cell: defaultText },
  { name: "In use by", width: "6rem", right: true, wide: true, cell: (d) => d.values?.toLocaleString("en") ?? "–" },
];

function DefaultPanel({ of: d, close }: { of: Default; close: () => void }) {
  const { id: account } = useAccount();
  const mayThere = useMay("assignment:write", d.under), mayBelow = useMayBelow("assignment:write", d.under);
  const mayAsMember = d.type ? mayBelow : mayThere; // a subject's budgets are the entity's own
  const may = place.root ? mayBelow && !!d.customer_managed : mayAsMember;
  const [doing, setDoing] = useState<"edit" | "delete">();
  const teamLimits = usePaged("team limits", d.team_limits ?? []);
  return (
    <Beside title={`Each ${each(d)}`} sub={!place.root && <code>{d.id}</code>} close={close}>
      <ul className="says">{d.budgets.map((b, i) => <li key={i}><b>{limitText(b)}</b>{b.enforcement === "soft" && ", only warns"}</li>)}</ul>
      <dl className="parts">
        <div><dt>Under</dt><dd><To page="budgets" q={{ entity: d.under }}><Name id={d.under} /></To></dd></div>
        {d.customer_managed && !place.root && <div><dt>Managed by</dt><dd>The customer</dd></div>}
        {teamLimits.rows.map((l, i) => (
          <div key={i}>
            <dt>
              In{" "}
              <To page="teams" q={{ team: l.entity }}>
                <Name id={l.entity} />
              </To>
            </dt>
            <dd>{limitText(l)}</dd>
          </div>
        ))}
        {d.values != null && <div><dt>Count</dt><dd>{d.values.toLocaleString("en")} of at most {(d.max ?? 100_000).toLocaleString("en")}</dd></div>}
        {d.subject && <div><dt>Forgotten after</dt><dd>{count(d.idle_days ?? 35, "idle day")}</dd></div>}
      </dl>
      {teamLimits.pager}
      {may && <Group gap={8}><Button variant="default" onClick={() => setDoing("edit")}>Edit</Button><Button variant="light" color="red" onClick={() => setDoing("delete")}>Delete</Button></Group>}
      <DefaultReplay of={d} />
      {d.subject ? <Values of={d} may={may} /> : <Note>Each {each(d)} shows this budget in the <To page="budgets" q={{ entity: d.under }}>tree</To>. Open one there to change its limit.</Note>}
      {doing === "edit" && <DefaultForm of={d} close={() => setDoing(undefined)} />}
      {doing === "delete" && (
        <Confirm title={`Delete the default budget for each ${each(d)}?`} action="Delete" close={() => setDoing(undefined)} then={close} same={{ cli: `default delete ${quote(account)} ${quote(d.id!)}`, call: { method: "DELETE", path: `/v1/accounts/${account}/defaults/${d.id}` } }}>
          Limits that were changed individually are kept, and so is the ledger.
        </Confirm>
      )}
    </Beside>
  );
}
