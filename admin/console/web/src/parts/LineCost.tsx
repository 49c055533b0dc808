// What a call used and cost, part by part, and why that may be wrong.
import { Alert, Table } from "@mantine/core";
import { To } from "../address";
import { costOfCall, exact } from "../api/amount";
import { get, type Schemas } from "../api/client";
import { exactPlacesFor, money, shift, times } from "../api/decimal";
import { useMe } from "../api/me";
import { useAsk, type Line } from "../api/queries";
import { explain } from "../api/uncertain";
import { count, noun } from "../api/words";
import { Note } from "./Say";

type Part = Line | Schemas["LedgerPart"];

/** `isCostCorrected`: the call has another cost by now, so what was wrong with this one needs no action. */
export function LineCost({ line, isCostCorrected }: { line: Line; isCostCorrected?: boolean }) {
  const ownTotal = isCostCorrected ? "Total as first recorded" : "Total";
  const total = line.corrects ? "Difference" : ownTotal;
  const shown = <T extends Part>(part: T): T => (isCostCorrected ? { ...part, unpriced: false } : part);
  return (
    <>
      {!isCostCorrected && <Uncertain line={line} />}
      <div className="section"><h3>Usage and cost</h3></div>
      {line.parts?.map((part, i) => (
        <section key={i} className="budget" aria-label={`Part ${i + 1}`}>
          <header><b>{part.model || "No model"}</b></header>
          <PartCost at={line.at} part={shown(part)} total={line.corrects ? total : "Subtotal"} />
        </section>
      ))}
      {!line.parts ? <div><PartCost at={line.at} part={shown(line)} total={total} /></div>
        : line.usage.usd !== undefined && <dl className="parts total"><div><dt>{total}</dt><dd>{dollars(line.usage.usd)}</dd></div></dl>}
      <Overrun line={line} />
      {line.cost_stated && <Note>The provider reported this cost. It does not come from Bursar’s prices, so the call cannot be repriced.</Note>}
    </>
  );
}

/** The metadata of a call that has cost more than it had reserved. See client.Overrun. */
export const overrunMark = "bursar.overrun";

const overrunCauses: Record<string, string> = {
  input: "it had more input than estimated",
  output: "it had more output than reserved",
  tools: "it used hosted tools",
  price: "its price was higher than expected",
};

function Overrun({ line }: { line: Line }) {
  const [, cause = "", usd = "0", tokens = "0"] = /^(\w+) usd=(\d+) tokens=(\d+)$/.exec(line.metadata[overrunMark] ?? "") ?? [];
  if (!overrunCauses[cause]) return null;
  const excess = usd === "0" ? count(Number(tokens), "token") : costOfCall(BigInt(usd));
  return <Note>This call used {excess} more than Bursar had reserved for it, because {overrunCauses[cause]}.</Note>;
}

const inDollars = (nano: number) => shift(String(nano), -9);
const dollars = (nano: number, places?: number) => money(inDollars(nano), places);

type Term = Schemas["PriceTerm"];
const isByMillion = (t: Term) => /(tokens|characters|pixels)$/.test(t.usage);
const priceOf = (t: Term) => (isByMillion(t) ? shift(t.price, 6) : t.price);
const costOf = (t: Term) => times(t.price, BigInt(t.quantity), t.decimals);

function PartCost({ part, at, total }: { part: Part; at: string; total: string }) {
  const terms = part.price_terms;
  const pricePlaces = exactPlacesFor(terms.map(priceOf));
  const costPlaces = exactPlacesFor([...terms.map(costOf), inDollars(part.usage.usd ?? 0)]);
  const unitPrice = (t: Term) => `${money(priceOf(t), pricePlaces)} ${isByMillion(t) ? "/ 1M" : "each"}`;
  // Beside price terms, sums and counts that cost nothing would be noise, unless a price is missing.
  const rest = Object.entries(part.usage).filter(([c]) => c !== "usd" && (!terms.length || (part.unpriced && c !== "tokens" && c !== "requests" && !terms.some((t) => t.usage === c))));
  return (
    <>
      <Table className="terms" verticalSpacing={5} horizontalSpacing={0}>
        <Table.Thead><Table.Tr><Table.Th>Usage</Table.Th><Table.Th ta="right">Quantity</Table.Th><Table.Th ta="right">Price</Table.Th><Table.Th ta="right">Cost</Table.Th></Table.Tr></Table.Thead>
        <Table.Tbody>
          {terms.map((t) => (
            <Row
              key={t.usage + t.field}
              usage={t.usage}
              quantity={t.quantity}
              price={unitPrice(t)}
              cost={money(costOf(t), costPlaces)}
            />
          ))}
          {rest.map(([usage, quantity]) => <Row key={usage} usage={usage} quantity={quantity} />)}
        </Table.Tbody>
        {part.usage.usd !== undefined && (
          <Table.Tfoot>
            <Table.Tr>
              <Table.Th colSpan={3}>{total}</Table.Th>
              <Table.Th ta="right">{dollars(part.usage.usd, costPlaces)}</Table.Th>
            </Table.Tr>
          </Table.Tfoot>
        )}
      </Table>
      <Pricing part={part} at={at} />
    </>
  );
}

const Row = ({ usage, quantity, price = "–", cost = "–" }: { usage: string; quantity: number; price?: string; cost?: string }) => (
  <Table.Tr><Table.Td>{noun(usage)}</Table.Td><Table.Td ta="right">{exact(usage, quantity)}</Table.Td><Table.Td ta="right">{price}</Table.Td><Table.Td ta="right">{cost}</Table.Td></Table.Tr>
);

/** Everything that chose the price. */
function Pricing({ part, at }: { part: Part; at: string }) {
  const me = useMe();
  const model = part.price_model ?? "";
  const mayHaveDiscount = me.operates && !!model && part.price_source !== "override"; // only operators know discounts
  const discount = useAsk(["discount", model, at], () => get("/v1/prices", undefined, { model, at }), {
    enabled: mayHaveDiscount,
    refetchInterval: false,
    placeholderData: undefined,
  }).data?.discount;
  const source = part.price_source === "override" ? "override" : part.price_source === "builtin" ? "built in" : `imported, version ${part.price_version}`;
  const facts = Object.entries({
    "Priced as": part.price_model && (me.sees("prices") ? <To page="prices" q={{ model: part.price_model, q: part.price_model }}>{part.price_model}</To> : part.price_model),
    "Price source": part.price_model && source,
    Discount: discount && `${discount.percent}%, included in the prices`,
    "Service tier": part.service_tier !== "standard" && part.service_tier,
    Speed: part.speed, Region: part.region, "Image size": part.size, "Image quality": part.quality,
    "Price factor": part.price_factor && `× ${part.price_factor}${part.price_terms.length ? ", included in the prices" : ""}`,
  }).filter(([, value]) => value);
  return (
    <>
      <dl className="parts">{facts.map(([name, value]) => <div key={name}><dt>{name}</dt><dd>{value}</dd></div>)}</dl>
      {part.unpriced && (
        <Note mt={6}>
          {!part.model ? "The call named no model, so it has no price." : <>{part.price_model ? "Some of this usage" : part.model} had no price at the time. {me.operates
            ? <><To page="prices" q={{ edit: part.price_model ?? part.model }}>Set a price</To>, then reprice the call.</> : "A cluster admin can set one."}</>}
        </Note>
      )}
    </>
  );
}

function Uncertain({ line }: { line: Line }) {
  if (!line.uncertain?.length) return null;
  const reported = Object.entries(line.provider_usage ?? {});
  return (
    <Alert role="note" color="orange" variant="light" p="xs" title="This cost may be wrong" className="uncertain">
      <ul className="says">{line.uncertain.map((reason) => <li key={reason} title={reason}>{explain(reason)}.</li>)}</ul>
      {reported.length > 0 && (
        <details className="proof" open={reported.length <= 6}>
          <summary>Usage reported by the provider</summary>
          <dl className="parts long-names">{reported.map(([name, n]) => <div key={name}><dt>{name}</dt><dd>{String(n)}</dd></div>)}</dl>
        </details>
      )}
    </Alert>
  );
}
