// What each model costs, where that price comes from, and which models were called without one.
import { Button, Select, TextInput } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { IconPlus, IconSearch } from "@tabler/icons-react";
import { useState } from "react";
import { To, useAddress } from "../address";
import { finePlaces, fixed } from "../api/amount";
import { get } from "../api/client";
import { exactPlacesFor, money, shift } from "../api/decimal";
import { useMe } from "../api/me";
import { numbersOf, perMillion, sources, tokenPrices, useModelPrices, type ModelPrice, type Source } from "../api/prices";
import { useAccount, useAsk } from "../api/queries";
import { date } from "../api/time";
import { count } from "../api/words";
import { Actions } from "../parts/Actions";
import { Head } from "../parts/Card";
import { Grid, type Column } from "../parts/Grid";
import { Failure } from "../parts/Say";
import { DiscountForm } from "./prices/DiscountForm";
import { Import } from "./prices/Import";
import { PriceForm } from "./prices/PriceForm";
import { PricePanel, SourceBadge } from "./prices/PricePanel";
import { StandIns } from "./prices/StandIns";
import { Unpriced } from "./prices/Unpriced";

export function Prices() {
  const { query, set } = useAddress();
  const me = useMe();
  const [typing, setTyping] = useState<string>(); // the address follows a moment later, which would lose keystrokes
  const [search] = useDebouncedValue(query.q, 200);
  const source = Object.keys(sources).find((s) => s === query.source) as Source | undefined;
  const { rows: all, error, more } = useModelPrices(search, source);
  const rows = search || source ? all : all?.filter((m) => m.inUse || !/\d-x-\d+\//.test(m.model)); // an image model's sizes would come first
  const close = () => set({ new: undefined, edit: undefined }, { replace: true });
  const setsDiscounts = me.holds("provider:write");
  const empty = search || source ? <>No model matches. <To page="prices">Show all</To></> : `No model has a price yet. ${me.operates ? "Set one, or import a price file." : "A cluster admin can add prices."}`;
  return (
    <div className="page fill prices">
      <Head title="Prices" note="USD per million tokens, the same for all accounts">
        {me.operates && <Button leftSection={<IconPlus size={15} />} onClick={() => set({ new: "price" })}>Set a price</Button>}
        <Actions of="prices" items={[
          { may: setsDiscounts, label: "Discounts", run: () => set({ new: "discount" }) },
          { may: me.operates, label: "Import", run: () => set({ new: "import" }) },
        ]} />
      </Head>
      <Layers />
      <StandIns />
      <Unpriced />
      <div className="filters">
        <TextInput size="xs" aria-label="Search models" placeholder="Search by model or provider" leftSection={<IconSearch size={14} />} maxLength={256}
          value={typing ?? query.q ?? ""} onBlur={() => setTyping(undefined)} onChange={({ currentTarget: { value } }) => { setTyping(value); set({ q: value }, { replace: true }); }} />
        <Select size="xs" w={130} aria-label="Source" placeholder="All sources" clearable value={source ?? null} onChange={(v) => set({ source: v ?? undefined })}
          data={Object.entries(sources).map(([value, label]) => ({ value, label }))} />
      </div>
      <div className={query.model ? "split open" : "split"}>
        <Grid key={`${search} ${source}`} label="Prices" rows={rows} error={error} columns={columnsOf(rows)}
          id={(m) => m.model} more={more} empty={empty}
          selected={(m) => m.model === query.model} onSelect={(m) => set({ model: m?.model }, { replace: !!query.model })} />
        {query.model && <PricePanel key={query.model} model={query.model} close={() => set({ model: undefined })} />}
      </div>
      {me.operates && (query.edit || query.new === "price") && <PriceForm key={query.edit} of={query.edit} close={close} />}
      {setsDiscounts && query.new === "discount" && <DiscountForm close={close} />}
      {me.operates && query.new === "import" && <Import close={close} />}
    </div>
  );
}

/** Says why a row stands first, or has no token prices. */
function remark({ prices, inUse }: ModelPrice): string {
  if (tokenPrices.some((p) => p.key in prices)) return inUse ? "in use" : "";
  return numbersOf(prices).length ? "not priced by the token" : prices.alias_of ? `same as ${prices.alias_of}` : "no price";
}

/** A column is rounded, with every digit in its titles. A single row has nothing to line up with, and is exact. */
function priceCell(rows: ModelPrice[], key: string) {
  const places = Math.min(finePlaces, exactPlacesFor(rows.map((m) => perMillion(m.prices, key))));
  return (m: ModelPrice) => {
    const price = perMillion(m.prices, key);
    if (!price) return <span className="dim">–</span>;
    const nanodollars = BigInt(shift(price, 9).split(".")[0]!);
    const text = rows.length > 1 ? fixed(nanodollars, places) : money(price);
    return <span className="price" title={money(price)}>{text}</span>;
  };
}

const columnsOf = (rows: ModelPrice[] = []): Column<ModelPrice>[] => [
  { name: "Model", width: "minmax(6rem, 1fr)", cell: (m) => <><b className="who" title={m.model}>{m.model}</b> <small>{remark(m)}</small></> },
  { name: "Provider", width: "9rem", wide: true, cell: (m) => <span className="dim">{m.prices.litellm_provider}</span> },
  { name: "Source", width: "5rem", mid: true, cell: (m) => <SourceBadge source={m.source} /> },
  ...tokenPrices.map(({ key, name }, i) => ({ name, width: "5.5rem", right: true, wide: i > 1, cell: priceCell(rows, key) })),
];

/** The three layers, in the order in which they win. */
function Layers() {
  const { zone } = useAccount();
  const { data, error } = useAsk(["prices", "layers"], () => get("/v1/prices/layers"), { refetchInterval: 30_000 });
  const { imported, builtin } = data ?? {};
  const layers: [Source, string, number | undefined, string][] = [
    ["override", "Overrides", data?.overrides, "take precedence over all other prices"],
    ["imported", "Imported", imported?.models, imported ? `replace built-in prices of the same name · ${date(imported.created_at, zone)}${data?.refresh_url ? " · refreshed daily" : ""}` : "no price file has been imported"],
    ["builtin", "Built in", builtin?.models, builtin ? `from ${builtin.source}` : "not in use on this cluster"],
  ];
  if (error) return <Failure error={error} />;
  return (
    <div className="tiles">
      {layers.map(([source, name, models, note]) => (
        <section key={source} className="tile" aria-label={name}>
          <h2>{name}</h2>
          <strong>{data ? <To plain page="prices" q={{ source }}>{count(models ?? 0, "model")}</To> : "–"}</strong>
          <span className="note">{data && note}</span>
        </section>
      ))}
      {data?.discounts && (
        <section className="tile" aria-label="Discounts">
          <h2>Discounts</h2>
          <strong>{data.discounts.map((d) => `${d.name} ${d.percent}%`).join(", ")}</strong>
          <span className="note">are deducted from the imported and built-in prices below</span>
        </section>
      )}
    </div>
  );
}
