// Default budgets as people read them.
import { get, type Schemas } from "./client";
import type { Limit } from "./limits";
import { useMe } from "./me";
import { useAccount, useAsk, type Kin } from "./queries";
import { sameMeasure } from "./stops";
import { count, limitText } from "./words";

export type Default = Schemas["Default"];

export const useDefaults = (enabled = true) => useAsk(["defaults"], (account) => get("/v1/accounts/{account}/defaults", { account }, { limit: 1000 }), { enabled });

/** Also those that are set above the caller's part of the account. */
export const useInheritedDefaults = (enabled: boolean) =>
  useAsk(
    ["defaults", "inherited"],
    (account) =>
      get("/v1/accounts/{account}/defaults", { account }, { limit: 1000, inherited: true }),
    { enabled },
  );

/** Whether a default gives a budget like one of the holder at the end of a chain. */
export function useHasDefault(chain: Kin[]) {
  const { id: account } = useAccount();
  const { data, isLoading } = useInheritedDefaults(useMe().can("assignment:read"));
  function gives(d: Default, l: Limit): boolean {
    const under = d.under ?? account;
    const covers = l.subject
      ? l.subject.startsWith(`${d.subject}:`) && under === l.entity
      : d.type === chain.at(-1)?.type && chain.some((k) => k.id === under);
    return covers && d.budgets.some((b) => sameMeasure(b, l));
  }
  return { hasDefault: (l: Limit) => !!data?.items.some((d) => gives(d, l)), isLoading };
}

/** The tag in which the gateway names the coding tool of a call. */
export const toolTag = "bursar_tool";

/** "end_user" as "End user". */
export const subjectName = (subject: string) => subject === toolTag ? "Coding tool" : subject.charAt(0).toUpperCase() + subject.slice(1).replaceAll("_", " ");

/** Who gets a default's budgets: "member", "key", "team", "end user". */
export const each = (d: Pick<Default, "type" | "subject">) => d.subject === toolTag ? "coding tool" : (d.subject || d.type || "").replaceAll("_", " ");

/** The team limit that a budget of a default has at the end of a path from the account: the nearest. */
export function limitOfTeam(d: Default, budget: Schemas["Budget"], path: string[]) {
  const limits = d.team_limits?.filter((l) => sameMeasure(l, budget)) ?? [];
  return path.flatMap((id) => limits.filter((l) => l.entity === id)).at(-1);
}

/**
 * What defaults give at the end of a path from the account, and which entity has set it.
 * They all apply, so of like budgets the lowest counts.
 */
export function limitsAt(defaults: Default[], path: string[]) {
  const all = defaults.flatMap((of) => of.budgets.map((usual) => {
    const team = limitOfTeam(of, usual, path);
    return { of, budget: { ...usual, limit: (team ?? usual).limit }, setAt: team?.entity ?? of.under };
  }));
  const lowestFirst = all.toSorted(
    (a, b) => Number(a.budget.limit ?? Number.MAX_VALUE) - Number(b.budget.limit ?? Number.MAX_VALUE),
  );
  type Given = (typeof all)[number];
  const areAlike = (a: Given, b: Given) =>
    each(a.of) === each(b.of) && a.budget.enforcement === b.budget.enforcement && sameMeasure(a.budget, b.budget);
  return all.filter((a) => a === lowestFirst.find((b) => areAlike(a, b)));
}

/** A default's budgets where no one team is meant: "$20.00/day, except in 2 teams". */
export function defaultText(d: Default): string {
  const teams = new Set(d.team_limits?.map((l) => l.entity)).size;
  return d.budgets.map(limitText).join(" and ") + (teams ? `, except in ${count(teams, "team")}` : "");
}
