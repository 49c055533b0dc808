// The groups whose usage changed most since the period before.
import { show } from "../api/amount";
import { changeText } from "../api/compare";
import type { TopItem } from "../api/top";
import { Card } from "./Card";
import { Note } from "./Say";

const shown = 5;

type Props = { all: TopItem[]; comparedWith: string; capability: string; label: (mover: TopItem) => string };

export function Movers({ all, comparedWith, capability, label }: Props) {
  return (
    <Card title="Top movers" note={`vs. ${comparedWith}`}>
      {all.length === 0 && <Note>Nothing changed.</Note>}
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
