// The groups whose usage changed most since the period before.
import { Text } from "@mantine/core";
import { show } from "../api/amount";
import { changeText } from "../api/compare";
import type { TopItem } from "../api/top";
import { Card } from "./Card";

const shown = 5;

type Props = { all: TopItem[]; comparedWith: string; capability: string; label: (mover: TopItem) => string };

export function Movers({ all, comparedWith, capability, label }: Props) {
  return (
    <Card title="Top movers" note={`vs. ${comparedWith}`}>
      {all.length === 0 && (
        <Text size="sm" c="dimmed">
          Nothing changed.
        </Text>
      )}
      <ol className="movers">
        {all.slice(0, shown).map((mover) => {
          const now = BigInt(mover.usage[capability] ?? 0);
          const before = BigInt(mover.before?.usage[capability] ?? 0);
          return (
            <li key={`${mover.kind} ${mover.id}`}>
              <span>{label(mover)}</span>
              <data value={String(now - before)} className={now > before ? "warm" : undefined}>
                {now > before && "+"}
                {show(capability, now - before)}
              </data>
              <small>{changeText(now, before)}</small>
            </li>
          );
        })}
      </ol>
    </Card>
  );
}
