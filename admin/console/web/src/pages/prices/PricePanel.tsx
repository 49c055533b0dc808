// Every price of one model, and its source.
import { Badge, Button, Group, Text } from "@mantine/core";
import { useState } from "react";
import { To, useAddress } from "../../address";
import { del } from "../../api/client";
import { exactPlacesFor, money, shift } from "../../api/decimal";
import { useMe } from "../../api/me";
import {
  byMillion,
  numbersOf,
  otherNumbers,
  overridePath,
  perMillion,
  priceText,
  sources,
  tokenPrices,
  usePrice,
  type Entry,
  type ModelPrice,
} from "../../api/prices";
import { useAccount, useChange } from "../../api/queries";
import { date, hourMinute } from "../../api/time";
import { Beside } from "../../parts/Beside";
import { Confirm } from "../../parts/Confirm";
import { quote, Same } from "../../parts/Same";
import { Loading, Note } from "../../parts/Say";
import { Reprice, useMayReprice } from "./Reprice";

const colours: Record<string, string> = { override: "grape", imported: "blue", builtin: "gray" };
export const SourceBadge = ({ source }: { source: string }) => <Badge size="sm" variant="light" color={colours[source]}>{sources[source]}</Badge>;

export function PricePanel({ model, close }: { model: string; close: () => void }) {
  const me = useMe();
  const { set } = useAddress();
  const [removing, setRemoving] = useState(false);
  const [repricing, setRepricing] = useState(false);
  const { id: account } = useAccount();
  const { data, error } = usePrice(model);
  const mayReprice = useMayReprice(model);
  const { own, used } = data ?? {};
  const source = (own ?? used)?.source;
  return (
    <Beside title={model} sub={source && <><SourceBadge source={source} /> {used?.prices.litellm_provider}</>} close={close}>
      <Loading of={data} error={error} rows={4} />
      {data && me.operates && (
        <Group gap={8}>
          <Button variant="light" onClick={() => set({ edit: model })}>{own?.source === "override" ? "Edit override" : used ? "Override" : "Set a price"}</Button>
          {own?.source === "override" && <Button variant="light" color="red" onClick={() => setRemoving(true)}>Remove override</Button>}
        </Group>
      )}
      {data && !used && <Text size="sm">This model has no price.{!me.operates && " A cluster admin can set one."}</Text>}
      {used && used.model !== model && <Text size="sm">It is priced as <To page="prices" q={{ model: used.model }}>{used.model}</To> ({sources[used.source]?.toLowerCase()}).</Text>}
      {own?.hides[0] && <Note>This replaces its {own.hides[0] === "builtin" ? "built-in" : "imported"} prices.</Note>}
      {used && <AllPrices entry={used.prices} />}
      {me.sees("ledger") && <To page="ledger" q={{ model }} size="sm">Show its calls</To>}
      {used && mayReprice && <Button variant="default" w="fit-content" flex="none" onClick={() => setRepricing(true)}>Reprice its calls</Button>}
      {repricing && <Reprice account={account} model={model} close={() => setRepricing(false)} />}
      <Same cli={`prices show ${quote(model)}`} call={{ method: "GET", path: `/v1/prices?model=${encodeURIComponent(model)}` }} />
      {removing && own && <Remove of={own} close={() => setRemoving(false)} />}
    </Beside>
  );
}

function AllPrices({ entry }: { entry: Entry }) {
  const { zone } = useAccount();
  const places = exactPlacesFor(tokenPrices.map(({ key }) => perMillion(entry, key)));
  return (
    <>
      <dl className="parts">
        {tokenPrices.map(({ key, name }) => {
          const price = perMillion(entry, key);
          return price && <div key={key}><dt>{name}</dt><dd>{money(price, places)} / 1M</dd></div>;
        })}
      </dl>
      {otherNumbers(entry).length > 0 && <><div className="section"><h3>Other prices</h3></div><OtherPrices entry={entry} /></>}
      {entry.scheduled_pricing?.map((change) => (
        <div key={change.effective_at}>
          <div className="section">
            <h3>From {date(change.effective_at, zone)}, {hourMinute(change.effective_at, zone)}</h3>
          </div>
          <PriceList all={numbersOf(change)} />
        </div>
      ))}
      {entry.unimplemented_keys && <Note>Bursar cannot charge these prices yet, so it marks the cost of affected calls as uncertain: {entry.unimplemented_keys.join(", ")}.</Note>}
    </>
  );
}

export function OtherPrices({ entry }: { entry: Entry }) {
  return <PriceList all={otherNumbers(entry)} />;
}

function PriceList({ all }: { all: [string, string][] }) {
  const places = exactPlacesFor(all.filter(([key]) => byMillion(key)).map(([, decimal]) => shift(decimal, 6)));
  return (
    <dl className="parts long-names">
      {all.map(([key, decimal]) => <div key={key}><dt>{key}</dt><dd>{priceText(key, decimal, places)}</dd></div>)}
    </dl>
  );
}

function Remove({ of: { model, hides }, close }: { of: ModelPrice; close: () => void }) {
  const remove = useChange<void, unknown>(() => del("/v1/prices/overrides/{model}", { model }), close);
  return (
    <Confirm title={`Remove the override of “${model}”?`} action="Remove" close={close} change={remove} same={{ cli: `prices unset ${quote(model)}`, call: { method: "DELETE", path: overridePath(model) } }}>
      <ul className="says">
        <li>{hides[0] ? `Its ${hides[0] === "builtin" ? "built-in" : "imported"} prices apply again, in all accounts.` : <><b>No built-in or imported price exists for this model name.</b> The gateway refuses calls without a price wherever a dollar budget is set to “Refuse calls”.</>}</li>
        <li>Calls that are already in the ledger keep their cost.</li>
      </ul>
    </Confirm>
  );
}
