import { useDebouncedValue } from "@mantine/hooks";
import { useState } from "react";
import { useMaxKeyDays } from "../../api/choices";
import { useMe } from "../../api/me";
import { count } from "../../api/words";

const usual: [days: number, label: string][] = [
  [1, "In 1 day"],
  [7, "In 1 week"],
  [30, "In 30 days"],
  [90, "In 90 days"],
  [365, "In 1 year"],
];

/** The lives that a new key can have. No hours choose the longest, which a rotation renews. */
export function useKeyLife(typedEntity: string, own: boolean, policies: string[]) {
  const [entity] = useDebouncedValue(typedEntity, 300);
  const mayAskOfAccount = useMe().holds("key:write");
  const maxDays = useMaxKeyDays({ entity: entity || undefined, own, policies }, !!entity || mayAskOfAccount);
  const [picked, setHours] = useState("");
  const shorter = usual.filter(([days]) => days < (maxDays ?? Infinity));
  const lives = [
    { value: "", label: maxDays ? `In ${count(maxDays, "day")}, unless rotated` : "Never" },
    ...shorter.map(([days, label]) => ({ value: String(days * 24), label })),
  ];
  const hours = lives.some((life) => life.value === picked) ? picked : "";
  return { hours, setHours, lives };
}
