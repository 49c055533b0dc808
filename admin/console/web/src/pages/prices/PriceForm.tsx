// Sets an override. An override replaces a model's whole entry, so the form starts from the prices in force.
import { Button, Group, SegmentedControl, SimpleGrid, TagsInput, Text, TextInput } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useState } from "react";
import { useAddress } from "../../address";
import { api, take } from "../../api/client";
import { parseDecimal, shift } from "../../api/decimal";
import { byMillion, exactly, numbersOf, otherNumbers, overridePath, perMillion, tokenPrices, usePrice, type Entry } from "../../api/prices";
import { useAccount, useChange } from "../../api/queries";
import { isoDay, span } from "../../api/time";
import { count } from "../../api/words";
import { Check } from "../../parts/controls";
import { FormDialog } from "../../parts/Form";
import { More } from "../../parts/More";
import { flags, quote, Same } from "../../parts/Same";
import { Failure, Note } from "../../parts/Say";
import { OtherPrices } from "./PricePanel";
import { Reprice, useMayReprice } from "./Reprice";

type Field = (typeof tokenPrices)[number] & { text: string; price?: string };

/** Reads "key = 2.50" in the unit that the console shows, and returns the price of one unit, or none if the text is anything else. */
function furtherPrice(text: string): { key: string; price?: string } {
  const [, key = "", price = ""] = /^\s*(\w+(?:\.\w+)?)\s*=(.*)$/.exec(text) ?? [];
  const decimal = parseDecimal(price);
  return { key, price: decimal && shift(decimal, byMillion(key) ? -6 : 0) };
}

/** The entry to store: what was entered, on top of what is kept. An override has no aliases. */
function entryOf(kept: Entry, fields: Field[], further: ReturnType<typeof furtherPrice>[]): Entry {
  const entry: Entry = { ...kept, aliases: undefined, alias_of: undefined };
  for (const f of fields) entry[f.key] = f.price && exactly(shift(f.price, -6));
  for (const { key, price } of further) {
    const [outer = "", inner] = key.split(".");
    if (price) entry[outer] = inner ? { ...(entry[outer] as object), [inner]: exactly(price) } : exactly(price);
  }
  // An announced change must not replace what was entered.
  const entered = [...fields, ...further].map(({ key }) => key.split(".")[0]);
  entry.scheduled_pricing = kept.scheduled_pricing?.map((change) => ({
    ...Object.fromEntries(Object.entries(change).filter(([key]) => !entered.includes(key))),
    effective_at: change.effective_at,
  }));
  return entry;
}

export function PriceForm({ of, close }: { of?: string; close: () => void }) {
  const { set } = useAddress();
  const { id: account, zone } = useAccount();
  const [repricingFrom, setRepricingFrom] = useState<string>();
  const [today] = useState(() => isoDay(new Date(), zone));
  const [day, setDay] = useState("");
  const [tags, setTags] = useState<string[]>([]);
  const [name, setName] = useState(of ?? "");
  const model = name.trim();
  const mayReprice = useMayReprice(model);
  const [asked] = useDebouncedValue(model, 250);
  const { data, error } = usePrice(asked);
  const now = asked === model ? data : undefined;
  const base = now?.used?.prices ?? {};

  // Each of these is undefined until it is changed, and follows the prices in force until then.
  const [typed, setTyped] = useState<Record<string, string>>({});
  const [chosen, setMode] = useState<string>();
  const [typedAlias, setAlias] = useState<string>();
  const [keep, setKeep] = useState(true);
  const wasAlias = now?.own && !numbersOf(now.own.prices).length ? now.own.prices.alias_of : undefined;
  const isAlias = chosen ? chosen === "alias" : !!wasAlias;
  const alias = typedAlias ?? wasAlias ?? "";
  const fields = tokenPrices.map((p): Field => {
    const text = typed[p.key] ?? perMillion(base, p.key) ?? "";
    return { ...p, text, price: parseDecimal(text) };
  });

  const further = tags.map(furtherPrice), malformed = further.some((f) => !f.price);
  const from = day ? span(`${day}..${day}`, zone).from.toISOString() : undefined;
  const others = otherNumbers(base).length;
  const body = isAlias ? { alias_of: alias.trim() } : entryOf(keep ? base : { litellm_provider: base.litellm_provider }, fields, further);
  const ready = !!now && (isAlias ? !!body.alias_of : numbersOf(body).length > 0 && !malformed && fields.every((f) => f.price || !f.text.trim()));
  const done = () => set({ new: undefined, edit: undefined, q: model, source: undefined }, { replace: true });
  const saved = () => (from && mayReprice ? setRepricingFrom(from) : done());
  const save = useChange<void, unknown>(() => take(api.PUT("/v1/prices/overrides/{model}", { params: { path: { model }, query: { effective_at: from } }, body })), saved);
  if (repricingFrom) return <Reprice saved account={account} model={model} from={repricingFrom} close={done} />;
  const keeps = !isAlias && keep && others > 0;
  const noCommand = keeps && fields.some((f) => !f.price && f.key in base); // the command would bring a cleared price back
  const options = isAlias ? { "alias-of": alias.trim() || "MODEL" } : { ...Object.fromEntries(fields.map((f) => [f.flag, f.price])), price: further.map((f) => `${f.key}=${f.price ?? "USD"}`), replace: !keeps };
  return (
    <FormDialog title={of ? `Set the price of “${of}”` : "Set a price"} size="lg" close={close} submit={() => ready && save.mutate()}>
      {!of && <TextInput label="Model" description="A star matches any text, as in ollama/*" placeholder="my-llama" maxLength={256} required data-autofocus value={name} onChange={(e) => setName(e.currentTarget.value)} />}
      <SegmentedControl aria-label="Pricing" value={isAlias ? "alias" : "own"} onChange={setMode} data={[{ value: "own", label: "Its own prices" }, { value: "alias", label: "Same as another model" }]} />
      {isAlias ? <TextInput label="Use the prices of" placeholder="gpt-4o" value={alias} onChange={(e) => setAlias(e.currentTarget.value)} />
        : <Fields fields={fields} focus={!!of} change={(key, text) => setTyped({ ...typed, [key]: text })} />}
      <More isSet={!keep || tags.length > 0 || day !== ""} hasError={malformed}>
        {!isAlias && others > 0 && (
          <div>
            <Check label={`Keep its ${count(others, "other price")}`} checked={keep} onChange={setKeep} />
            <OtherPrices entry={base} />
          </div>
        )}
        {!isAlias && <TagsInput label="Add or change other prices" description="Enter each price as key = number, such as output_cost_per_image = 0.04. Use USD per million for tokens, characters and pixels, and USD per item for everything else." placeholder={tags.length ? "" : "output_cost_per_image = 0.04"} splitChars={[]}
          value={tags} onChange={setTags} error={malformed && "Write each price as: key = number."} />}
        <TextInput type="date" label="Effective from" max={today} value={day} onChange={(e) => setDay(e.currentTarget.value)}
          description={now && !now.used ? "Optional. This is the model’s first price, so it also applies to earlier calls when you reprice them." : `If empty, the new price applies from now, and past calls keep their cost.${mayReprice ? " To reprice past calls, choose an earlier day." : ""}`} />
      </More>
      <Note>
        The price applies to all accounts, and wins over imported and built-in prices. Calls in the ledger keep their cost until you reprice them, except that calls charged at a similar model’s price are corrected automatically.
        {base.aliases && now?.used?.model === model && ` The model’s other names keep the old price: ${base.aliases.join(", ")}.`}
      </Note>
      <Failure error={error ?? save.error} />
      <Group justify="end"><Button variant="default" onClick={close}>Cancel</Button><Button type="submit" loading={save.isPending} disabled={!ready}>Save</Button></Group>
      <Same cli={noCommand ? undefined : `prices set ${quote(model || "MODEL")}${flags({ ...options, "effective-at": from })}`} call={{ method: "PUT", path: overridePath(model || "MODEL") + (from ? `?effective_at=${from}` : ""), body }} />
    </FormDialog>
  );
}

function Fields({ fields, focus, change }: { fields: Field[]; focus: boolean; change: (key: string, text: string) => void }) {
  return (
    <div>
      <SimpleGrid cols={{ base: 2, sm: 4 }} spacing="xs">
        {fields.map((f, i) => (
          <TextInput key={f.key} label={f.name} leftSection="$" inputMode="decimal" autoComplete="off" placeholder={i > 1 ? "as input" : undefined} data-autofocus={(focus && i === 0) || undefined}
            value={f.text} onChange={(e) => change(f.key, e.currentTarget.value)} error={f.text.trim() && !f.price ? "Enter a number, such as 2.50." : undefined} />
        ))}
      </SimpleGrid>
      <Text size="xs" c="dimmed" mt={6}>Prices are in USD per million tokens. Enter 0 if the tokens are free. If you leave the input or output price empty, the cost of those tokens is unknown.</Text>
    </div>
  );
}
