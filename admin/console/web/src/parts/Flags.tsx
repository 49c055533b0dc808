// The badges of a ledger line.
import { Badge } from "@mantine/core";
import { flagsOf } from "../api/lines";
import type { Line } from "../api/queries";

export function Flags({ line: l }: { line: Line }) {
  return <>{flagsOf(l).map(({ text, color }) => <Badge key={text} size="xs" variant="light" color={color} ml={6}>{text}</Badge>)}</>;
}
