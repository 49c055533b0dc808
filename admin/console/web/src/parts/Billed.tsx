// What an invoice bills. With an exchange rate that is in its currency, while its costs stay in dollars.
import { Alert } from "@mantine/core";
import { exact, nameOf, type Amount as Value } from "../api/amount";
import type { Schemas } from "../api/client";
import { Amount } from "./Amount";

type Invoice = Schemas["Invoice"];

/** What one unit of a capability is called beside an exchange rate. */
export const costUnit = (capability = "usd") => (capability === "usd" ? "USD" : nameOf(capability).toLowerCase());

type Props = { of: Invoice; value?: Value; bare?: boolean };

/** An amount that the invoice has rounded; by default, the amount due. bare: a heading names the currency. */
export function Billed({ of: invoice, value = invoice.payable?.due ?? invoice.total, bare }: Props) {
  if (!invoice.exchange_rate) return <Amount capability={invoice.capability} value={value} />;
  const money = new Intl.NumberFormat("en", { style: "currency", currency: invoice.currency, currencyDisplay: "code" });
  const decimal = exact(invoice.capability, value).replaceAll(",", "").replace("−", "-") as `${number}`;
  const text = money.format(decimal).replace("-", "−");
  return <data value={value.toString()}>{bare ? text.replace(/[A-Z\s]/g, "") : text}</data>;
}

/** "1 USD = 1.52 AUD". */
export const exchangeRate = (invoice: Invoice) =>
  `1 ${costUnit(invoice.capability)} = ${invoice.exchange_rate} ${invoice.currency}`;

/** What is doubtful in the invoice settings. */
export function InvoiceWarnings({ of: settings }: { of?: Schemas["InvoiceSettings"] }) {
  return settings?.warnings?.map((warning) => (
    <Alert key={warning} color="orange" variant="light" p="sm" mb="sm">
      {warning}
    </Alert>
  ));
}
