// A provider's budget is the account's own budget for one value of the tag that gateways set.
import { Group, Select, Text } from "@mantine/core";
import { useState } from "react";
import { parseAmount, show, typed } from "../api/amount";
import { del, get } from "../api/client";
import { budgetEdit, put, send } from "../api/edit";
import { useMe } from "../api/me";
import { providerTag } from "../api/providers";
import { useAccount, useAsk } from "../api/queries";
import { periodOf, periodParts } from "../api/time";
import { quantity } from "../api/words";
import { Field } from "./controls";
import { objectionTo } from "./Preview";
import { flags } from "./Same";

const subjectOf = (provider: string) => `${providerTag}:${provider}`;

/** The account's budgets at a provider that have a limit. */
export function useBudgets(provider: string | undefined) {
  const enabled = useMe().can("assignment:read") && !!provider;
  const ask = (account: string) =>
    get("/v1/accounts/{account}/balances", { account }, { entity: account, subject: subjectOf(provider!) });
  const { data } = useAsk(["provider budget", provider], ask, { enabled, placeholderData: undefined });
  return data?.items.filter((b) => b.limit !== null);
}

/** What is left at a provider, below its name. */
export function BudgetLeft({ provider }: { provider: string }) {
  return useBudgets(provider)?.map((b) => (
    <Text key={b.assignment} size="xs" fw={400}>
      {b.operator_managed ? "The operator’s cap" : "Budget"}: {show(b.capability, b.available ?? 0)} left of{" "}
      {quantity(b.capability, b.limit!)}
      {periodOf(b.cadence) !== "never" && ` per ${periodOf(b.cadence)}`}
      {b.models?.length ? ` on ${b.models.join(", ")}` : ""}
    </Text>
  ));
}

const periods = ["day", "week", "month", "quarter", "year", "never"];

/** The field of a provider's form. `stored` is the id of the provider if it exists. */
export function useProviderBudget(stored: string | undefined, own: boolean) {
  const { id: account, zone } = useAccount();
  const me = useMe();
  const budgets = useBudgets(stored);
  const [was, ...others] = budgets?.filter((b) => b.capability === "usd" && !b.models && !b.default) ?? [];
  const isOperatorsCap = !!was?.operator_managed && !me.operates;
  const mayWrite = me.can("assignment:write") && !isOperatorsCap;
  const wasText = was ? typed("usd", BigInt(was.limit!) - BigInt(was.raised ?? 0) - BigInt(was.carried ?? 0)) : "";
  const wasPeriod = was ? periodOf(was.cadence) : "month";
  const [entered, setEntered] = useState<string>();
  const [chosen, setChosen] = useState<string>();
  const text = (entered ?? wasText).trim();
  const period = chosen ?? wasPeriod;
  const limit = parseAmount("usd", text);
  const valid = text === "" || limit !== undefined;
  const changed = text !== wasText || period !== wasPeriod;
  const keepsCount = !!was && period === wasPeriod;

  /** The write that sets the limit; none if the field is unchanged or empty. */
  async function writeOf(provider: string) {
    if (!changed || limit === undefined) return undefined;
    if (keepsCount) return budgetEdit(account, was.assignment, { limit: limit as never });
    const cadence = { ...periodParts(period), timezone: period === "never" ? undefined : zone };
    const budget = { entity: account, subject: subjectOf(provider), capability: "usd", limit, cadence };
    return put(["accounts", account, "assignments"], { assignments: [budget] });
  }

  async function check(provider: string) {
    const write = await writeOf(provider);
    return write && objectionTo(write, `This stops calls to ${provider} at once`, "stops_callers");
  }

  async function save(provider: string) {
    if (!changed) return;
    const write = await writeOf(provider);
    if (write) await send(write);
    if (write && keepsCount) return;
    if (was) await del("/v1/accounts/{account}/assignments/{id}", { account, id: was.assignment });
  }

  const whose = own ? "" : " Counts only this account’s calls.";
  const isKnown = !stored || !!budgets;
  const field = mayWrite && isKnown && (
    <Group align="end" wrap="nowrap">
      <Field
        flex={1}
        label="Budget"
        description={`At the limit, the next provider takes over.${whose}`}
        placeholder="None"
        unit="usd"
        value={entered ?? wasText}
        onChange={setEntered}
        error={!valid && "Enter an amount, such as 500."}
      />
      <Select
        w={150}
        aria-label="Budget period"
        value={period}
        disabled={others.length > 0} // a new period replaces only a sole budget
        onChange={(value) => setChosen(value ?? period)}
        data={[...new Set([...periods, wasPeriod])].map((value) => ({
          value,
          label: value === "never" ? "in total" : `per ${value}`,
        }))}
      />
    </Group>
  );
  const flag = text ? `usd=${text}/${period}` : "none";
  const cli = changed ? flags({ budget: flag, "budget-account": !own && account }) : "";
  return { field, valid, check, save, cli, terms: [text, period] };
}
