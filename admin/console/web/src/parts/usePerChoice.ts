import { useState } from "react";

/** useState with one value for each choice of a form. Going back to a choice brings back what was entered for it. */
export function usePerChoice<T>(choice: string, initial: T) {
  const [entered, setEntered] = useState(new Map<string, T>());
  const value = entered.has(choice) ? (entered.get(choice) as T) : initial;
  const setValue = (next: T) => setEntered((before) => new Map(before).set(choice, next));
  return [value, setValue] as const;
}
