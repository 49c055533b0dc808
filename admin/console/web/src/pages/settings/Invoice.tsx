// What the next statements say as invoices: the parties, the numbers, the due date, the currency, markups and tax.
import { Button, Fieldset, Group, NumberInput, SimpleGrid, Stack, Text, Textarea, TextInput } from "@mantine/core";
import { useState } from "react";
import { toJSON } from "../../api/amount";
import { get, type Schemas } from "../../api/client";
import { useEdit } from "../../api/edit";
import { useMe } from "../../api/me";
import { useAccount, useAsk, useChange } from "../../api/queries";
import { costUnit, InvoiceWarnings } from "../../parts/Billed";
import { Box } from "../../parts/Card";
import { Check, Field } from "../../parts/controls";
import { Form } from "../../parts/Form";
import { quote, replacing, Same } from "../../parts/Same";
import { Failure, Loading } from "../../parts/Say";
import { GroupPicker } from "../../parts/StatementGroups";
import { Markups } from "./Markups";

type Settings = Schemas["InvoiceSettings"];

export function Invoice() {
  const { id: account } = useAccount();
  const may = useMe().holds("statement:write");
  const { data, error } = useAsk(["invoice"], (a) => get("/v1/accounts/{account}/invoice", { account: a }), { refetchInterval: false });
  const [changes, setChanges] = useState<Settings>({});
  const s: Settings = { ...data, ...changes };
  const currency = s.currency || "USD";
  // The next number is left out, because a month may be finalized while the form is open.
  const body = { ...s, updated_at: undefined, warnings: undefined, numbers: s.numbers && { ...s.numbers, next: undefined } };
  const form = useEdit(!!data, body, !Object.keys(changes).length);
  const save = useChange((_: void, a) => form.save(["accounts", a, "invoice"]));
  const change = (to: Settings) => { save.reset(); setChanges({ ...changes, ...to }); };
  if (!data) return <Box><Loading error={error} rows={6} /></Box>;
  return (
    <Box>
      <Form submit={() => save.mutate()}>
        <Text size="sm">These settings apply to future statements. Finalized ones stay as they are.</Text>
        <SimpleGrid cols={{ base: 1, sm: 2 }}>
          <Party legend="Seller" of={s.seller} may={may} change={(seller) => change({ seller })} />
          <Party legend="Buyer" of={s.buyer} may={may} change={(buyer) => change({ buyer })} />
          <TextInput label="Invoice number prefix" placeholder={s.numbers ? "" : "not numbered"} readOnly={!may} value={s.numbers?.prefix ?? ""}
            onChange={({ currentTarget: { value } }) => change({ numbers: value || data.numbers ? { digits: 4, ...data.numbers, prefix: value } : undefined })} />
          <NumberInput label="Days until due" placeholder="no due date" min={0} max={3650} allowDecimal={false} hideControls readOnly={!may} value={s.due_days || ""} onChange={(v) => change({ due_days: Number(v) })} />
          <Field label="Currency" placeholder="USD" maxLength={3} readOnly={!may} value={s.currency ?? ""}
            onChange={(text) => change({ currency: text.toUpperCase(), exchange_rate: undefined })} />
          <Field label={`Exchange rate (${currency} for 1 ${costUnit(s.capability)})`} placeholder="not converted" inputMode="decimal"
            readOnly={!may} disabled={currency === costUnit(s.capability)} value={s.exchange_rate ?? ""}
            onChange={(text) => change({ exchange_rate: text.trim() || undefined })} />
          <TextInput label="Tax rate (%)" placeholder="no tax line" readOnly={!may} value={s.tax?.percent ?? ""}
            onChange={({ currentTarget: { value } }) => change({ tax: value.trim() ? { ...s.tax, percent: value.trim() } : undefined })} />
          <Field label="Tax name" placeholder="Tax" readOnly={!may} disabled={!s.tax} value={s.tax?.name ?? ""} onChange={(text) => change({ tax: s.tax && { ...s.tax, name: text } })} />
        </SimpleGrid>
        <InvoiceWarnings of={data} />
        <Markups of={s.markups ?? []} may={may} change={(markups) => change({ markups })} />
        <Check label="Show the cost and the markup" description="Otherwise the PDF shows only what is charged." disabled={!may} checked={!!s.show_cost} onChange={(on) => change({ show_cost: on })} />
        <Check
          label="Finalize months that have calls without a price"
          description="The invoice charges nothing for those calls. Otherwise you are asked each month."
          disabled={!may}
          checked={!!s.accept_unpriced}
          onChange={(on) => change({ accept_unpriced: on })}
        />
        <Group gap="xs"><Text size="sm">Default groups</Text><GroupPicker readOnly={!may} value={s.layout?.group_by} change={(group_by) => change({ layout: { ...s.layout, group_by } })} /></Group>
        <Field
          label="Note"
          description="Printed below the total of every invoice: bank details, an order number, or a remark on tax."
          readOnly={!may}
          value={s.tax_note ?? ""}
          onChange={(text) => change({ tax_note: text })}
        />
        <Failure error={save.error} />
        {may && <Group><Button type="submit" loading={save.isPending} disabled={!Object.keys(changes).length}>Save</Button>{save.isSuccess && <Text size="sm" role="status">Saved.</Text>}</Group>}
        <Same cli={`statement settings ${quote(account)} -${replacing(form)} <<< ${quote(toJSON(body))}`} call={{ method: "PUT", path: `/v1/accounts/${account}/invoice`, from: form.from, body }} />
      </Form>
    </Box>
  );
}

export function Party({ legend, of: p = {}, may, change }: { legend: string; of?: Schemas["Party"]; may: boolean; change: (to: Schemas["Party"]) => void }) {
  const field = (label: string, name: "name" | "tax_id" | "contact") => <Field size="xs" label={label} readOnly={!may} value={p[name] ?? ""} onChange={(text) => change({ ...p, [name]: text })} />;
  return (
    <Fieldset legend={legend} bg="transparent">
      <Stack gap={6}>
        {field("Name", "name")}
        <Textarea size="xs" label="Address" rows={3} readOnly={!may} defaultValue={p.address?.join("\n")} onChange={(e) => change({ ...p, address: e.currentTarget.value.split("\n").filter(Boolean) })} />
        {field("Tax number", "tax_id")}
        {field("Contact", "contact")}
      </Stack>
    </Fieldset>
  );
}
