// What each member of one team gets. It is a team limit in everybody's default, so a member keeps one budget.
import { typed } from "../api/amount";
import { limitOfTeam, type Default } from "../api/defaults";
import { useMay } from "../api/me";
import { useAccount } from "../api/queries";
import { periodOf } from "../api/time";
import { perPeriod } from "../api/words";
import { quote } from "../parts/Same";
import { cadenceIn, useDollars, useMemberDefaults } from "./fields";
import { defaultStep, pathOf, put, type Step } from "./steps";
import { usualThresholds } from "../api/thresholds";

/** `above` has the ids from the account down to the team's parent. `suggested` is for where nobody has a limit yet. */
export function useTeamLimit(team: string, above: string[], suggested = "") {
  const { id: account, zone } = useAccount();
  const { known, along, freeID } = useMemberDefaults();
  const outermost = along([...above, team]).at(-1);
  // Where nobody has a limit yet, everybody gets a budget without one, which counts their usage for a later move.
  const budget = outermost?.budget ?? {
    capability: "usd",
    limit: null,
    cadence: cadenceIn(zone, "day"),
    alert_thresholds: usualThresholds,
  };
  const everybody: Default = outermost?.of ?? { id: freeID("everybody"), subject: "member", budgets: [budget] };
  const isTeamsDefault = everybody.under === team;
  const stored = limitOfTeam(everybody, budget, [team]);
  const usual = (limitOfTeam(everybody, budget, above) ?? budget).limit;
  const present = stored ? stored.limit : usual;
  const unlimitedText = outermost ? "" : suggested;
  const dollars = useDollars(present == null ? unlimitedText : typed("usd", present), { optional: present == null });
  const may = useMay("assignment:write", everybody.under ?? account);

  /** The step that gives the team a limit, or everybody's again. */
  function stepTo(limit: number | undefined): Step {
    const limits = limit ? [{ entity: team, capability: "usd", cadence: budget.cadence, limit }] : [];
    const amount = limit ? quote(`usd=${typed("usd", limit)}/${periodOf(budget.cadence)}`) : "--remove";
    return put(
      `default team ${[account, everybody.id!, team].map(quote).join(" ")} ${amount}`,
      pathOf(account, "defaults", everybody.id!),
      { team_limits: limits },
      { team_limits: stored ? [stored] : [] },
    );
  }

  function steps(): Step[] {
    const limit = dollars.amount;
    if (!may || !limit || BigInt(limit) === BigInt(present ?? -1)) return [];
    if (isTeamsDefault) {
      const budgets = everybody.budgets.map((b) => (b === budget ? { ...b, limit } : b));
      return [defaultStep(account, everybody.id!, { ...everybody, budgets }, everybody)];
    }
    return outermost ? [stepTo(limit)] : [defaultStep(account, everybody.id!, everybody), stepTo(limit)];
  }

  return {
    may,
    usual,
    everybody,
    valid: known && dollars.valid,
    isLimited: may ? !!dollars.amount : present != null,
    cadence: budget.cadence,
    unit: perPeriod(budget.cadence),
    steps: steps(),
    reset: stored && stepTo(undefined),
    field: (description: string) => dollars.field("Each member gets", perPeriod(budget.cadence), description),
  };
}
