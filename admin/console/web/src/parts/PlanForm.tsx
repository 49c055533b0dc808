// Puts a customer on a plan, or changes, pauses or cancels it. Only the fields that were changed are saved.
import { NumberInput, Select, SimpleGrid } from "@mantine/core";
import { useState } from "react";
import { parseAmount, typed } from "../api/amount";
import type { Schemas } from "../api/client";
import { put, send, useEdit } from "../api/edit";
import { longPicker } from "../api/lists";
import { allowanceText, hasPlan, priceError, priceOf, priceText, useCurrency, type Plan } from "../api/plans";
import { useAccount, useChange } from "../api/queries";
import { hourMinute, isoDay, momentOn } from "../api/time";
import { Check, Field } from "./controls";
import { FormDialog, SaveButtons } from "./Form";
import { More } from "./More";
import { flags, quote, Same } from "./Same";
import { Result } from "./Say";
import { usePerChoice } from "./usePerChoice";

/** Choices of a list that are no policy's id. */
const cancel = " cancel";
const stay = " stay";

type Props = { entity: string; name: string; plan: Plan; offered: Schemas["Policy"][]; close: (saved?: Plan) => void };

export function PlanForm({ entity, name, plan: stored, offered, close }: Props) {
  const { id: account } = useAccount();
  const currency = useCurrency() ?? stored.currency;
  const [was] = useState(stored);
  const [plan, setPlan] = useState(hasPlan(was) ? was.plan : offered[0]!.id!);
  const [seats, setSeats] = useState(was.quantity ?? 1);
  const [anchor, setAnchor] = useState(was.anchor);
  // A pending change would undo the choice of another plan, and an own price was agreed for one plan.
  const [then, setThen] = usePerChoice(plan, plan === was.plan ? was.then : undefined);
  const [paused, setPaused] = useState(!!was.paused);
  const formerPlan = was.plan || was.period?.plan || "";
  const endsOverage = losesOveragePrice(formerPlan, plan);
  const storedOverage = was.overage_limit && !endsOverage ? typed(was.capability!, was.overage_limit) : "";
  const [overage, setOverage] = usePerChoice(hasOveragePrice(plan || formerPlan) ? "priced" : "free", storedOverage);
  const pricedPlan = plan || formerPlan;
  const [price, setPrice] = usePerChoice(pricedPlan, pricedPlan === formerPlan ? String(was.price ?? "") : "");
  const [extend, setExtend] = useState(false);
  const canExtend = !!was.period && anchor !== was.anchor && Date.parse(anchor!) > Date.parse(was.period.end);
  const terms = offered.find((p) => p.id === (plan || then?.plan))?.allowance;
  const capability = terms?.capability ?? was.capability ?? "usd";
  const overageLimit = parseAmount(capability, overage) as number | undefined;
  const isOverageWrong = overage !== "" && overageLimit === undefined;
  function hasOveragePrice(id: string | undefined) {
    return offered.find((p) => p.id === id)?.allowance?.overage_price !== undefined;
  }
  function losesOveragePrice(from: string | undefined, to: string) {
    return !!to && hasOveragePrice(from) && !hasOveragePrice(to);
  }
  const overageEndsUnasked = !!then && losesOveragePrice(plan, then.plan);
  const body: Plan = {
    plan,
    quantity: seats,
    anchor,
    extend_to: canExtend && extend ? anchor : undefined,
    then,
    paused,
    overage_limit: overageLimit,
    price: priceOf(price),
  };
  const form = useEdit(hasPlan(was), body);
  // Overage ends with its price, so a limit that is typed again must count as a change.
  const from = form.from && endsOverage ? { ...form.from, overage_limit: undefined } : form.from;
  const write = { ...put(["accounts", account, "entities", entity, "plan"], body), from };
  const save = useChange<void, Plan>(() => send(write) as Promise<Plan>, close);
  const plans = offered.map((p) => ({ value: p.id!, label: p.name || p.id! }));
  function chooseNext(choice: string | null) {
    const at = then?.at ?? was.period?.end ?? "";
    if (choice === cancel) setThen({ at, plan: "" });
    else if (!choice || choice === stay) setThen(undefined);
    else setThen({ at, plan: choice, quantity: then?.quantity ?? seats, overage_limit: then?.overage_limit });
  }
  return (
    <FormDialog title={`Plan of ${name}`} size="lg" close={() => close()} submit={() => save.mutate()}>
      <SimpleGrid cols={{ base: 1, xs: 2 }} verticalSpacing="sm">
        <Select
          {...longPicker}
          label="Plan"
          value={plan || cancel}
          onChange={(v) => v && setPlan(v === cancel ? "" : v)}
          data={[...plans, { value: cancel, label: was.plan ? "None: cancel now" : "None yet" }]}
        />
        {plan && <Seats label="Seats" value={seats} onChange={setSeats} />}
      </SimpleGrid>
      <Result>
        {plan && terms && `${allowanceText(terms)}. `}
        {plan &&
          was.plan &&
          "If the allowance goes up, the increase applies at once. If it goes down, the decrease applies from the next renewal."}
        {!plan &&
          was.plan &&
          "The plan’s allowance no longer renews. The customer can use what is left until the period ends, and keeps any credit packs."}
      </Result>
      <More isSet={hasPlan(was)} hasError={isOverageWrong || !!priceError(price)}>
        <SimpleGrid cols={{ base: 1, xs: 2 }} verticalSpacing="sm">
          <Moment
            label="Billing day"
            hint={hasPlan(was) ? "Enter any date on which the plan renews" : "If empty, the day the plan begins"}
            value={anchor}
            onChange={(at) => setAnchor(at || was.anchor)}
          />
          <Field
            label="Overage limit"
            description="The extra amount that the customer can use in each period after its credits run out"
            placeholder="None"
            inputMode="decimal"
            value={overage}
            error={isOverageWrong && "Enter a number, such as 500."}
            onChange={setOverage}
          />
          <Field
            label="Own price"
            description={`Per seat, in ${currency ?? "your invoice currency"}`}
            placeholder={terms?.price === undefined ? "The plan’s" : `The plan’s: ${priceText(terms.price, currency)}`}
            inputMode="decimal"
            value={price}
            error={priceError(price)}
            onChange={setPrice}
          />
          <Select
            {...longPicker}
            label="Next change"
            description="A trial’s end, a downgrade or a cancellation"
            value={then ? then.plan || cancel : stay}
            onChange={chooseNext}
            data={[{ value: stay, label: "None" }, { value: cancel, label: "Cancel the plan" }, ...plans]}
          />
          {then && (
            <Moment
              label="Changes on"
              hint="If the time is in the past, the change applies at once"
              value={then.at}
              onChange={(at) => setThen({ ...then, at })}
            />
          )}
          {then?.plan && (
            <Seats
              label="Seats after the change"
              hint="The number of seats on the next plan"
              value={then.quantity ?? 1}
              onChange={(quantity) => setThen({ ...then, quantity })}
            />
          )}
        </SimpleGrid>
        {then?.plan && !!overageLimit && (
          <Check
            label="End overage with that change"
            checked={then.overage_limit === undefined ? overageEndsUnasked : then.overage_limit === 0}
            onChange={(on) => setThen({ ...then, overage_limit: on ? 0 : overageLimit })}
          />
        )}
        {canExtend && (
          <Check
            label="Extend the current period to that day"
            description="Use this to extend a trial, for example. No credits are added. Any plan change that is due before that day is postponed until then."
            checked={extend}
            onChange={setExtend}
          />
        )}
        <Check
          label="Paused"
          description="While the plan is paused, it does not renew, and the customer cannot use its allowance or overage. Credit packs can still be spent."
          checked={paused}
          onChange={setPaused}
        />
      </More>
      <SaveButtons
        save={save}
        label="Save"
        disabled={isOverageWrong || !!priceError(price) || then?.at === ""}
        close={() => close()}
      />
      <Same
        cli={`entity plan ${quote(account)} ${quote(entity)} ${commandOf(body, capability)}`}
        call={{ method: "PUT", path: `/v1/accounts/${account}/entities/${entity}/plan`, from, body }}
      />
    </FormDialog>
  );
}

type FieldProps<T> = { label: string; hint?: string; value?: T; onChange: (to: T) => void };

function Seats({ label, hint, value, onChange }: FieldProps<number>) {
  return (
    <NumberInput
      required
      withAsterisk={false}
      label={label}
      description={hint}
      min={1}
      max={1_000_000}
      allowDecimal={false}
      allowNegative={false}
      defaultValue={value}
      onChange={(n) => onChange(Number(n) || 1)}
    />
  );
}

/** A time in the account's zone. The field has no seconds, so its first text stands for the exact first value. */
function Moment({ label, hint, value, onChange }: FieldProps<string>) {
  const { zone } = useAccount();
  const [first = ""] = useState(value);
  const firstText = first && `${isoDay(first, zone)}T${hourMinute(first, zone)}`;
  function change(text: string) {
    const [, day, time] = /^(\d{4}-\d\d-\d\d)T(.+)$/.exec(text) ?? [];
    if (text === firstText) onChange(first);
    else onChange(day && time ? momentOn(day, time, zone).toISOString() : "");
  }
  return (
    <Field
      type="datetime-local"
      label={label}
      description={`${hint}. In ${zone}`}
      defaultValue={firstText}
      onChange={(text) => change(text)}
    />
  );
}

function commandOf(p: Plan, capability: string): string {
  const options = flags({
    quantity: p.quantity !== 1 && p.quantity,
    anchor: p.anchor,
    "extend-to": p.extend_to,
    then: p.then?.plan,
    "then-cancel": p.then?.plan === "",
    "then-quantity": !!p.then?.plan && p.then.quantity,
    "then-overage-limit": p.then?.overage_limit !== undefined && typed(capability, p.then.overage_limit),
    at: p.then?.at,
    paused: p.paused,
    "overage-limit": !!p.overage_limit && typed(capability, p.overage_limit),
    price: p.price?.toString(),
    replace: true,
  });
  return (p.plan ? quote(p.plan) : "--cancel") + options;
}
