// The discounts that providers give, and a form that sets one.
import { Autocomplete, Button, Group, Text } from "@mantine/core";
import { useState } from "react";
import { get } from "../../api/client";
import { parseDecimal } from "../../api/decimal";
import { useMe } from "../../api/me";
import { useProviders } from "../../api/providers";
import { useAccount, useAsk, useChange } from "../../api/queries";
import { useCheckedSave } from "../../parts/CheckedSave";
import { Field } from "../../parts/controls";
import { FormDialog, SaveButtons } from "../../parts/Form";
import { quote, Same } from "../../parts/Same";
import { Failure } from "../../parts/Say";
import { discountsOf, discountWrite, needsFactor, saveDiscount, type Discount } from "./discounts";

const reachOf = (d: Discount) => (d.provider ? "all calls through this provider" : "its list prices, in all accounts");

export function DiscountForm({ close }: { close: () => void }) {
  const { id: account } = useAccount();
  const { operates } = useMe();
  const layers = useAsk(["prices", "layers"], () => get("/v1/prices/layers"));
  const { items, error } = useProviders();
  const providers = items?.filter((p) => p.own || operates) ?? [];
  const all = discountsOf(layers.data?.discounts ?? [], providers);
  const [name, setName] = useState("");
  const [text, setText] = useState("");

  const stored = all.find((d) => d.name === name);
  const provider = stored ? stored.provider : providers.find((p) => p.id === name);
  const asFactor = useAsk(["needs factor", provider], async (a) => !!provider && needsFactor(a, provider), {
    refetchInterval: false,
    placeholderData: undefined,
  });
  const percent = parseDecimal(text) ?? "0";
  const discount: Discount = { name, percent, provider: asFactor.data ? provider : undefined };
  const isLoaded = !!items && layers.isSuccess && asFactor.isSuccess;
  const hasName = operates ? name !== "" : !!provider;
  const hasPercent = Number(percent) > 0 && Number(percent) < 100;
  const valid = isLoaded && hasName && hasPercent;
  const save = useCheckedSave({ of: discount, save: (a) => saveDiscount(discount, a), then: close });
  const cli = discount.provider ? undefined : `prices discount ${quote(name)} ${quote(percent)}`;
  return (
    <FormDialog title="Discounts" size="lg" close={close} submit={save.submit}>
      <Failure error={error ?? layers.error ?? asFactor.error} />
      {all.map((d) => (
        <Stored key={`${d.name} ${d.provider?.own}`} of={d} />
      ))}
      <Group grow align="start">
        <Autocomplete
          label="Provider"
          placeholder="e.g. openai"
          data={[...new Set(providers.map((p) => p.id!))]}
          value={name}
          onChange={(to) => setName(to.trim())}
        />
        <Field
          label="Discount"
          rightSection="%"
          inputMode="decimal"
          value={text}
          onChange={setText}
          error={text !== "" && !hasPercent && "Enter a number between 0 and 100."}
        />
      </Group>
      {valid && (
        <Text size="sm">
          From now on, {percent}% comes off {reachOf(discount)}.
        </Text>
      )}
      <SaveButtons save={save} label="Save" disabled={!valid} close={close} />
      {valid && <Same cli={cli} call={asCall(account, discount)} />}
    </FormDialog>
  );
}

/** A shell needs the whole provider, because a PUT replaces it. */
function asCall(account: string, discount: Discount) {
  const write = discountWrite(account, discount);
  if (!discount.provider) return write;
  const from = { ...discount.provider, own: undefined };
  return { ...write, from, body: { ...from, ...(write.body as object) } };
}

function Stored({ of: d }: { of: Discount }) {
  const end = useChange(saveDiscount);
  return (
    <>
      <Group justify="space-between" wrap="nowrap">
        <Text size="sm">
          <b>{d.name}</b>: {d.percent}% off {reachOf(d)}
        </Text>
        <Button
          variant="subtle"
          color="red"
          size="compact-xs"
          aria-label={`Remove the discount of ${d.name}`}
          loading={end.isPending}
          onClick={() => end.mutate({ ...d, percent: "0" })}
        >
          Remove
        </Button>
      </Group>
      <Failure error={end.error} />
    </>
  );
}
