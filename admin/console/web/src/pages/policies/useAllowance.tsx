// The fields that make a policy a plan.
import { Select, SimpleGrid } from "@mantine/core";
import { useState } from "react";
import { nameOf, parseAmount, typed } from "../../api/amount";
import { priceError, priceOf, useCurrency, type PlanAllowance } from "../../api/plans";
import { useCapabilities } from "../../api/queries";
import { periodOf, periodParts } from "../../api/time";
import { PeriodField } from "../../parts/BudgetFields";
import { Field } from "../../parts/controls";
import { Note } from "../../parts/Say";

const zoneOf = (a?: PlanAllowance) => (typeof a?.cadence === "object" ? a.cadence.timezone : undefined);

export function useAllowance(was?: PlanAllowance) {
  const capabilities = useCapabilities();
  const currency = useCurrency() ?? "your invoice currency";
  const [chosen, setCapability] = useState(was?.capability);
  const [texts, setTexts] = useState({
    amount: was ? typed(was.capability, was.amount) : "",
    rollOver: was?.roll_over ? typed(was.capability, was.roll_over) : "",
    price: String(was?.price ?? ""),
    overagePrice: String(was?.overage_price ?? ""),
  });
  const { amount, rollOver, price, overagePrice } = texts;
  const [every, setEvery] = useState(periodOf(was?.cadence ?? "month"));
  const capability = chosen ?? capabilities.find((c) => !c.builtin)?.id ?? "usd";
  const parsed = (text: string) => parseAmount(capability, text) as number | undefined;
  const errorOf = (text: string) => (parsed(text) === undefined ? "Enter a number, such as 1000." : undefined);
  const isPlan = amount + rollOver + price + overagePrice !== "";
  const errors = {
    amount: isPlan && errorOf(amount),
    rollOver: rollOver && errorOf(rollOver),
    price: priceError(price),
    overagePrice: priceError(overagePrice),
  };
  const newCadence = { ...periodParts(every), timezone: zoneOf(was) } as PlanAllowance["cadence"];
  const allowance: PlanAllowance = {
    capability,
    amount: parsed(amount) ?? 0,
    cadence: was && periodOf(was.cadence) === every ? was.cadence : newCadence,
    roll_over: parsed(rollOver),
    price: priceOf(price),
    overage_price: priceOf(overagePrice),
  };
  const decimal = (name: keyof typeof texts) => ({
    inputMode: "decimal" as const,
    value: texts[name],
    error: errors[name],
    onChange: (text: string) => setTexts({ ...texts, [name]: text }),
  });
  const fields = (
    <>
      <SimpleGrid cols={{ base: 1, sm: 3 }} verticalSpacing="sm">
        <Field label="Allowance" placeholder="None" {...decimal("amount")} />
        <Select
          label="Paid in"
          value={capability}
          onChange={(v) => v && setCapability(v)}
          data={capabilities.map((c) => ({ value: c.id, label: nameOf(c.id) }))}
        />
        <PeriodField label="Renews" recurring value={every} onChange={setEvery} />
        <Field
          label="Roll-over"
          description="How many unused credits can be kept at renewal"
          placeholder="None"
          {...decimal("rollOver")}
        />
        <Field label="Price" description={`Per seat, in ${currency}`} placeholder="Unknown" {...decimal("price")} />
        <Field
          label="Overage rate"
          description={`The price of each extra credit, in ${currency}`}
          placeholder="Unknown"
          {...decimal("overagePrice")}
        />
      </SimpleGrid>
      <Note size="xs">Amounts are per seat and per period. An edit takes effect at each customer’s next renewal.</Note>
    </>
  );
  return { fields, allowance: isPlan ? allowance : undefined, valid: !Object.values(errors).some(Boolean) };
}

/** The flags of `bursar policy set`. */
export const allowanceFlags = (a: PlanAllowance) => ({
  allowance: `${a.capability}=${typed(a.capability, a.amount)}/${periodOf(a.cadence)}`,
  "roll-over": !!a.roll_over && typed(a.capability, a.roll_over),
  price: a.price?.toString(),
  "overage-price": a.overage_price?.toString(),
  "allowance-timezone": zoneOf(a) !== "UTC" && zoneOf(a),
});
