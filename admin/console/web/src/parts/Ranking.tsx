// Who spent most, as bars. Each leads to its ledger lines.
import { To, type Query } from "../address";
import { nameOfItem, remaindersOf, type Top, type TopItem } from "../api/top";
import { Amount } from "./Amount";
import { Note } from "./Say";

type Props = { of: Top; none: string; lines: (item: TopItem) => Query };

export function Ranking({ of, none, lines }: Props) {
  if (!of.items.length) return <Note>There is no spend to show for this breakdown.</Note>;
  const spent = (item: TopItem) => item.usage.usd ?? 0;
  const most = Number(spent(of.items[0]!)) || 1;
  const rest = remaindersOf(of, none);
  return (
    <ol className="ranking">
      {of.items.map((item) => (
        <li key={`${item.kind} ${item.id}`}>
          <To plain page="ledger" q={lines(item)}>
            <span className="ranking-bar" style={{ width: `${(100 * Number(spent(item))) / most}%` }} />
            <span className="ranking-name">{nameOfItem(item, "")}</span>
            <Amount capability="usd" value={spent(item)} />
          </To>
        </li>
      ))}
      {rest.map((item) => (
        <li key={item.name} className="ranking-rest">
          <span>{item.name}</span>
          <Amount capability="usd" value={spent(item)} />
        </li>
      ))}
    </ol>
  );
}
