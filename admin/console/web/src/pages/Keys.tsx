// API keys: who uses them, how much, when last.
import { Button } from "@mantine/core";
import { IconPlus } from "@tabler/icons-react";
import { useState } from "react";
import { useAddress } from "../address";
import { get } from "../api/client";
import { mostRead, readPages } from "../api/lists";
import { useMe } from "../api/me";
import { useDistinctNames } from "../api/names";
import { useAccount, useAsk } from "../api/queries";
import { count } from "../api/words";
import { Head } from "../parts/Card";
import { EntityFilter } from "../parts/EntityFilter";
import { FirstStep } from "../parts/FirstStep";
import { Table } from "../parts/Table";
import { useKept } from "../parts/useKept";
import { columnsOf, filtersOf, latestFirst, useSpend, type Used } from "./keys/columns";
import { KeyPanel, statusOf } from "./keys/KeyPanel";
import { useKeyLimits } from "./keys/limits";
import { NewKey } from "./keys/NewKey";
import { BindKeys } from "./policies/Bind";

/** The places among which namesakes are told apart: as many names as one request reads. */
const mostCompared = 500;

export function Keys() {
  const { query, set } = useAddress();
  const me = useMe();
  const { zone } = useAccount();
  const keys = useAsk(["keys", query.entity], (account) =>
    readPages((after) =>
      get("/v1/accounts/{account}/keys", { account }, { entity: query.entity, limit: 1000, after }),
    ),
  );
  const { rows: spent, remainders } = useSpend(keys.data?.items.toSorted(latestFirst));
  const limits = useKeyLimits();
  const rows = spent?.map((k): Used => ({ ...k, limit: limits.get(k.id!) }));
  const places = [...new Set(keys.data?.items.flatMap((k) => k.entity ?? []))].slice(0, mostCompared);
  const distinctName = useDistinctNames(places);
  const nameOfPlace = (id = "") => (places.includes(id) ? distinctName(id) : undefined);
  const listed = keys.data?.items.find((k) => k.id === query.key);
  const far = useAsk(
    ["key", query.key],
    (account) => get("/v1/accounts/{account}/keys/{id}", { account, id: query.key! }),
    { enabled: !!query.key && !listed && !!keys.data?.next, placeholderData: undefined },
  );
  const open = listed ?? far.data;
  const makes = me.can("key:write") || me.can("key:own");
  const [selected, select] = useKept<string[]>("selected keys", []);
  const [isBinding, setBinding] = useState(false);
  const selection = {
    ids: selected,
    change: select,
    name: (k: Used) => (k.id && !k.parent && k.status !== "revoked" ? k.name : undefined),
    action: <Button onClick={() => setBinding(true)}>Bind {count(selected.length, "key")} to a policy</Button>,
  };
  return (
    <div className="page fill">
      <Head title="Keys" note={keys.data?.next && `Only the first ${mostRead.toLocaleString("en")} keys are shown. Choose a team to see others.`}>
        <EntityFilter />
        {makes && <Button variant={open ? "default" : undefined} leftSection={<IconPlus size={15} />} onClick={() => set({ new: "key" })}>New key</Button>}
      </Head>
      <div className={open ? "split open" : "split"}>
        <Table label="Keys" noun="key" rows={rows} remainders={remainders} error={keys.error} columns={columnsOf(zone, nameOfPlace)} phone={{ second: (k) => k.id && [k.owner ? k.owner.name || k.owner.email : "Shared", statusOf(k, k.limit) !== "active" && statusOf(k, k.limit)].filter(Boolean).join(" · ") }}
          filters={me.can("key:read") ? filtersOf(keys.data?.items ?? []) : []} texts={(k) => [k.name, k.id, k.hint, k.entity, k.owner?.name, k.owner?.email]}
          selection={me.can("policy:write") ? selection : undefined}
          id={(k) => k.id ?? ""} selected={(k) => !!k.id && k.id === query.key} onSelect={(k) => set({ key: k?.id }, { replace: !!query.key })}
          empty={query.entity ? "There are no keys here" : (
            <div className="empty">
              <b>No keys yet</b>
              <span>A key identifies a person, an agent or a job. Its calls are charged to a team, and it can have its own budgets.</span>
              {makes && <Button onClick={() => set({ new: "key" })}>New key</Button>}
              {me.holds("key:write") && <FirstStep to="key" />}
            </div>
          )} />
        {open && <KeyPanel key={open.id} of={open} limit={limits.get(open.id!)} placeName={nameOfPlace(open.entity)} close={() => set({ key: undefined })} />}
      </div>
      {isBinding && <BindKeys keys={selected} then={() => select([])} close={() => setBinding(false)} />}
      {query.new === "key" && makes && <NewKey entity={query.entity} close={(key) => set({ new: undefined, key }, { replace: true })} />}
    </div>
  );
}
