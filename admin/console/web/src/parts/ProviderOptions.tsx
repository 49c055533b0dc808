// The part of the provider form that most providers leave empty: how calls are priced, and extra request headers.
import { Group, TagsInput } from "@mantine/core";
import { useState } from "react";
import { parseDecimal } from "../api/decimal";
import type { Provider } from "../api/providers";
import { Check, Field } from "./controls";
import { flags } from "./Same";

/** Splits "name: value" at the first separator. Without one, the value is empty. */
export function pair(text: string, separator: string): [string, string] {
  const [name = "", ...rest] = text.split(separator);
  return [name.trim(), rest.join(separator).trim()];
}

export const incomplete = (pairs: [string, string][]) => pairs.some(([name, value]) => !name || !value);

/** The fields, and what they add to the request and to the command. Header values are secret, so neither `shown` nor `cli` has them.
 * `usualPrefix` applies while the prefix is left empty. */
export function useProviderOptions(p?: Provider, usualPrefix?: string) {
  const [prefix, setPrefix] = useState(p?.price_prefix ?? "");
  const [factor, setFactor] = useState(p?.price_factor ?? "");
  const [priceAs, setPriceAs] = useState(Object.entries(p?.price_as ?? {}).map(([model, entry]) => `${model} = ${entry}`));
  const [headers, setHeaders] = useState<string[]>([]);
  const [remove, setRemove] = useState(false);
  const stored = p?.header_names ?? [];
  const entries = priceAs.map((text) => pair(text, "=")), sent = headers.map((text) => pair(text, ":"));
  const errors = {
    factor: factor.trim() && (parseDecimal(factor) ?? "0") === "0" && "Enter a number above 0, such as 0.85.",
    priceAs: incomplete(entries) && "Write each entry as two model names joined by “=”: first the provider’s name for the model, then the name on the Prices page.",
    headers: incomplete(sent) && "Write each header as Name: value.",
  };
  const body = {
    price_prefix: prefix.trim() || usualPrefix, price_factor: parseDecimal(factor), price_as: entries.length ? Object.fromEntries(entries) : undefined,
    headers: sent.length || remove ? Object.fromEntries(sent) : undefined, // left out, the stored ones stay
  };
  const shown = { ...body, headers: body.headers && Object.fromEntries(sent.map(([name]) => [name, "…"])) };
  const cli = flags({
    "price-prefix": body.price_prefix, "price-as": entries.map((e) => e.join("=")), "price-factor": body.price_factor,
    header: sent.map(([name]) => `${name}=…`), "no-headers": remove && !sent.length,
  });
  const fields = (
    <>
      <Group grow align="start">
        <Field label="Price prefix" description="Prices are looked up as PREFIX/MODEL first" placeholder={usualPrefix ?? "The provider’s name"} value={prefix} onChange={setPrefix} />
        {p?.price_factor && (
          <Field
            label="Price factor"
            description="0.85 is the same as 15% off under Prices → Discounts"
            placeholder="1"
            inputMode="decimal"
            value={factor}
            onChange={setFactor}
            error={errors.factor}
          />
        )}
      </Group>
      <TagsInput label="Price models as" description="For models that have a different name on the Prices page" placeholder={priceAs.length ? "" : "prod-chat = azure/eu/gpt-4o"} value={priceAs} onChange={setPriceAs} error={errors.priceAs} />
      <TagsInput label="Headers" placeholder={headers.length ? "" : "OpenAI-Project: proj_…"} splitChars={[]} value={headers} onChange={setHeaders} error={errors.headers}
        description={`Sent with each request. Encrypted at rest, and never shown again.${stored.length ? ` Stored: ${stored.join(", ")}. They stay unless you enter new ones, which replace them all.` : ""}`} />
      {stored.length > 0 && !headers.length && <Check label="Remove the stored headers" checked={remove} onChange={setRemove} />}
    </>
  );
  return { fields, body, shown, cli, valid: !Object.values(errors).some(Boolean) };
}
