// The badges of a ledger line.
import { Badge } from "@mantine/core";
import type { Line } from "../api/queries";

export function Flags({ line: l }: { line: Line }) {
  const uncertain = !!l.uncertain && (!l.unpriced || l.usage.usd !== undefined); // without any cost, "no price" says more
  const all: [boolean, string, string][] = [
    [l.kind !== "usage", l.kind, "grape"], [l.unpriced && !uncertain, "no price", "orange"], [uncertain, "uncertain", "orange"], [l.unattributed, "unattributed", "orange"], [l.overage, "over a limit", "red"], [l.late, "late", "gray"],
  ];
  return <>{all.filter(([is]) => is).map(([, text, colour]) => <Badge key={text} size="xs" variant="light" color={colour} ml={6}>{text}</Badge>)}</>;
}
