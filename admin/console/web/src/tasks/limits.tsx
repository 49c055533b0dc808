// The limits that hold at a place, whatever a form sets there.
import { Text } from "@mantine/core";
import { show } from "../api/amount";
import { limitsAt } from "../api/defaults";
import type { Kin } from "../api/queries";
import { limitsAll } from "../api/stops";
import { limitText } from "../api/words";
import { useMemberDefaults } from "./fields";

/** What defaults give each member at the last entity of a chain. */
export function EachMember({ chain }: { chain: Kin[] }) {
  const path = chain.map((k) => k.id);
  const defaults = useMemberDefaults().along(path).map(({ of }) => of);
  const hard = limitsAt(defaults, path).filter(({ budget }) => budget.limit != null && budget.enforcement !== "soft");
  return hard.map(({ budget, setAt }, i) => {
    const holder = chain.find((k) => k.id === setAt) ?? chain[0]!;
    const isOwn = holder === chain.at(-1) && holder.type === "team";
    return <Text key={i} size="sm" mt={6}>Each member gets <b>{limitText(budget)}</b>{isOwn ? " in this team" : `, like everybody in ${holder.name || holder.id}`}.</Text>;
  });
}

/** The dollar limits that all calls below a chain share. */
export function SharedLimits({ chain }: { chain: Kin[] }) {
  return chain.toReversed().flatMap((k) => k.budgets.filter((b) => b.capability === "usd" && limitsAll(b)).map((b) => (
    <Text key={b.assignment} size="sm" mt={6}>
      The limit of {k.name || k.id} applies: <b>{limitText(b)}</b>, with {show("usd", b.available!)} remaining.
    </Text>
  )));
}
