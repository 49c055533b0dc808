// A vendor's bill by person: what it would book, and then the booking.
import { Alert, Autocomplete, Modal, Select, SimpleGrid, TagsInput, Text } from "@mantine/core";
import { useState } from "react";
import { show } from "../../api/amount";
import { post, type Schemas } from "../../api/client";
import { dateFormats } from "../../api/csv";
import { useAccount, useChange } from "../../api/queries";
import { Check, Field } from "../../parts/controls";
import { Form, SaveButtons } from "../../parts/Form";
import { dayText, useBills } from "../../parts/KnownBills";
import { flags, quote, Same } from "../../parts/Same";
import { Failure, Note, Waiting, Warnings } from "../../parts/Say";
import { useUpload } from "../../parts/useUpload";
import { addDays, stopText, useDryRun } from "./booking";

type Reading = Pick<Schemas["BillImport"], "map" | "where" | "date_format" | "decimal" | "exchange_rates">;

const maxFileMiB = 20;
const vendors = ["chatgpt", "claude", "copilot", "cursor"];

export function BillImport({ close }: { close: () => void }) {
  const { id: account } = useAccount();
  const bills = useBills();
  const [vendor, setVendor] = useState("");
  const [report, setReport] = useState("");
  const [from, setFrom] = useState("");
  const [last, setLast] = useState("");
  const [price, setPrice] = useState("");
  const [exempt, setExempt] = useState<boolean>();
  const advice = "Export fewer days, or use the command below.";
  const { file, field, choose } = useUpload(maxFileMiB, ".csv,.tsv,.txt,.gz,.xlsx,text/csv", advice);
  const [clear, setClear] = useState(false);
  const [login, setLogin] = useState<string[]>([]);
  const [reading, setReading] = useState<Reading>({});
  const logins = Object.fromEntries(login.map((pair) => pair.split("=") as [string, string]));
  const to = addDays(last, 1);
  const fields = {
    vendor,
    report,
    from,
    to,
    clear,
    logins,
    exempt,
    credit_price: price,
    file_name: file?.name,
    ...reading,
  };
  const content = clear ? undefined : file?.content;
  const send = (dry_run: boolean) =>
    post("/v1/accounts/{account}/bill-imports", { account }, { ...fields, file: content, dry_run });
  const save = useChange<void, unknown>(() => send(false), close);
  const isFilled = clear ? [vendor, from, to].every(Boolean) : content !== undefined;
  const preview = useDryRun([fields, file?.at], isFilled && !save.isPending, () => send(true));
  const [asksPrice, setAsksPrice] = useState(false);
  const lacksPrice = preview.error?.errors?.some((e) => e.field === "credit_price");
  if (lacksPrice && !asksPrice) setAsksPrice(true);
  const { map, where, decimal } = reading;
  const how = flags({
    login,
    map: map ?? [],
    where: where ?? [],
    decimal,
    exempt,
    "no-exempt": exempt === false,
    "credit-price": price,
    "date-format": reading.date_format,
    "exchange-rate": reading.exchange_rates ?? [],
  });
  const name = quote(vendor || "VENDOR");
  const command = clear ? `clear ${name}` : `import ${vendor && `${name} `}${quote(file?.name ?? "FILE")}${how}`;
  return (
    <Modal opened onClose={close} title="Book a vendor’s bill" size="xl">
      <Form
        submit={() => preview.data && save.mutate()}
        onDragOver={(e) => e.preventDefault()}
        onDrop={(e) => {
          e.preventDefault();
          void choose(e.dataTransfer.files[0]);
        }}
      >
        <Note>
          Drop an export from ChatGPT, Claude, Copilot or Cursor here. It replaces anything already booked for the same
          vendor and days.
        </Note>
        {!clear && field}
        {bills.length > 0 && (
          <Check label="Remove what was booked for these days instead" checked={clear} onChange={setClear} />
        )}
        <SimpleGrid cols={{ base: 2, sm: 4 }}>
          <Autocomplete
            label="Vendor"
            placeholder="From the file"
            data={[...new Set([...vendors, ...bills.map((b) => b.vendor)])]}
            value={vendor}
            onChange={setVendor}
          />
          <Autocomplete
            label="Report"
            placeholder="One per workspace"
            data={bills.filter((b) => b.vendor === vendor).map((b) => b.id)}
            value={report}
            onChange={setReport}
          />
          <Field label="First day" type="date" value={from} onChange={setFrom} />
          <Field label="Last day" type="date" value={last} onChange={setLast} />
        </SimpleGrid>
        {asksPrice && (
          <Field
            label="Price of a credit"
            description="In dollars, from your contract"
            inputMode="decimal"
            value={price}
            onChange={setPrice}
          />
        )}
        <Check
          label="Do not count it toward budgets"
          description="Use this for fixed fees, such as seat licenses. Reports still include these fees."
          disabled={clear}
          checked={exempt ?? !!preview.data?.exempt}
          onChange={setExempt}
        />
        <TagsInput
          label="Logins"
          description="If the file lists a member by a username or a different email, enter it as username=member’s email. Bursar remembers these matches for later imports."
          placeholder="octocat=kim@example.com"
          value={login}
          onChange={setLogin}
        />
        <ReadingFields of={reading} change={(more) => setReading({ ...reading, ...more })} />
        {preview.isLoading && <Waiting rows={3} />}
        <Failure error={preview.error} />
        {preview.data && <Preview of={preview.data} />}
        <SaveButtons save={save} label="Book" disabled={!preview.data} close={close} />
        <Same
          cli={`cost-report ${command}${flags({ account, from, to, report })}`}
          call={{
            method: "POST",
            path: `/v1/accounts/${account}/bill-imports`,
            body: { ...fields, file: content && "…" },
          }}
        />
      </Form>
    </Modal>
  );
}

function ReadingFields({ of, change }: { of: Reading; change: (more: Reading) => void }) {
  return (
    <details>
      <Text component="summary" size="sm">
        Other columns and formats
      </Text>
      <TagsInput
        mt="xs"
        label="Columns (map)"
        placeholder="member=Email, cost=Amount, date=Day"
        value={of.map ?? []}
        onChange={(map) => change({ map })}
      />
      <SimpleGrid cols={{ base: 2, sm: 4 }} mt="xs">
        <TagsInput
          label="Only rows where"
          placeholder="Type=Overage"
          value={of.where ?? []}
          onChange={(where) => change({ where })}
        />
        <Select
          label="Date format"
          placeholder="Detect"
          clearable
          data={dateFormats}
          value={of.date_format}
          onChange={(v) => change({ date_format: v ?? undefined })}
        />
        <Select
          label="Decimal separator"
          placeholder="Detect"
          clearable
          data={["point", "comma"] as const}
          value={of.decimal}
          onChange={(v) => change({ decimal: v ?? undefined })}
        />
        <TagsInput
          label="Exchange rate"
          placeholder="EUR=1.08"
          value={of.exchange_rates ?? []}
          onChange={(exchange_rates) => change({ exchange_rates })}
        />
      </SimpleGrid>
    </details>
  );
}

const rowText = (r: Schemas["BillRow"]) =>
  `${[r.member || "No member", r.day, r.model].filter(Boolean).join(", ")}: ${show("usd", r.usd)}`;

function Preview({ of: x }: { of: Schemas["ImportedBill"] }) {
  return (
    <>
      <Alert role="status" variant="light" p="sm">
        This books <b>{show("usd", x.total)}</b> for {x.report},{" "}
        <b>
          {dayText(x.first_day)} to {dayText(x.last_day)}
        </b>
        , in place of {show("usd", x.before)}. Rows: {x.added} new, {x.changed} changed, {x.unchanged} unchanged.
      </Alert>
      <Warnings of={x.warnings} />
      <Listed title="This import stops the calls of" count={x.stopped} items={x.stops.map(stopText)} />
      <Listed
        title={`Unknown people, whose ${show("usd", x.unknown.usd)} is charged to the account`}
        count={x.unknown.count}
        items={x.unknown.items.map(rowText)}
      />
      <Listed
        title={`Rows booked earlier that will be removed, worth ${show("usd", x.vanished.usd)}`}
        count={x.vanished.count}
        items={x.vanished.items.map(rowText)}
      />
      {x.notes?.map((note) => (
        <Text key={note} size="xs" c="dimmed">
          {note}
        </Text>
      ))}
    </>
  );
}

function Listed({ title, count, items }: { title: string; count: number; items: string[] }) {
  if (!count) return null;
  return (
    <section aria-label={title}>
      <Text size="sm" fw={600}>
        {title}
      </Text>
      <Text component="ul" size="sm" pl="lg" mah={110} tabIndex={0} style={{ overflowY: "auto" }}>
        {items.map((text, i) => (
          <li key={i}>{text}</li>
        ))}
        {count > items.length && <li>and {(count - items.length).toLocaleString("en")} more</li>}
      </Text>
    </section>
  );
}
