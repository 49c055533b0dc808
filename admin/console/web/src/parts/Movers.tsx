// The groups whose usage changed most since the period before.
import { Text } from "@mantine/core";
import type { ReactNode } from "react";
import { show } from "../api/amount";
import { changeText, type Mover } from "../api/compare";
import { Card } from "./Card";
import { Waiting } from "./Say";

const shown = 5;

export function Movers({ of, capability, label }: { of?: { label: string; movers: Mover[] }; capability: string; label: (m: Mover) => ReactNode }) {
  return (
    <Card title="Top movers" note={of && `vs. ${of.label}`}>
      {!of && <Waiting rows={4} />}
      {of?.movers.length === 0 && <Text size="sm" c="dimmed">Nothing changed.</Text>}
      <ol className="movers">
        {of?.movers.slice(0, shown).map((m) => (
          <li key={m.id}>
            <span>{label(m)}</span>
            <data value={String(m.now - m.before)} className={m.now > m.before ? "warm" : undefined}>{m.now > m.before && "+"}{show(capability, m.now - m.before)}</data>
            <small>{changeText(m.now, m.before)}</small>
          </li>
        ))}
      </ol>
    </Card>
  );
}
