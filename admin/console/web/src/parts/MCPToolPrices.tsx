// The prices of an MCP server's tools, in its form. The tools that the server lists get a row each.
import { Button, Group, Text } from "@mantine/core";
import { useState, type ReactNode } from "react";
import { parseAmount, typed } from "../api/amount";
import type { Tool } from "../api/services";
import { Field, RowButton } from "./controls";

type Row = { tool: string; text: string };

/** `listed` are the server's tools, if it has been asked. One of them that is left empty has the price of a pattern, or of the others. */
export function useToolPrices({ "*": other, ...named }: Record<string, number> = {}, listed: Tool[] = []) {
  const [typedRows, setRows] = useState<Row[]>(Object.entries(named).map(([tool, usd]) => ({ tool, text: typed("usd", usd) })));
  const [rest, setRest] = useState(other === undefined ? "" : typed("usd", other));
  const isListed = (r: Row) => listed.some((t) => t.name === r.tool);
  const change = (i: number, to: Partial<Row>) => setRows(typedRows.with(i, { ...typedRows[i]!, ...to }));
  const price = (tool: string, text: string) => setRows([...typedRows.filter((r) => r.tool !== tool), ...(text ? [{ tool, text }] : [])]);
  const all = [...typedRows, ...(rest.trim() ? [{ tool: "*", text: rest }] : [])].map((r) => [r.tool.trim(), parseAmount("usd", r.text)] as const);
  const repeated = (i: number) => all.some(([tool], at) => at !== i && tool === all[i]![0]);
  const dollars = (label: string, placeholder: string, text: string, set: (text: string) => void) => (
    <Field size="xs" aria-label={label} placeholder={placeholder} unit="usd" w={120} flex="none" value={text}
      onChange={(text) => set(text)} error={!!text.trim() && parseAmount("usd", text) === undefined && "Enter a number."} />
  );
  const hasPatterns = typedRows.some((r) => r.tool.includes("*"));
  const fields = (tools: ReactNode) => (
    <div>
      <Group justify="space-between">
        <Text size="sm" fw={500}>Price per call</Text>
        <Group gap={6}>{tools}<Button variant="subtle" size="compact-xs" onClick={() => setRows([...typedRows, { tool: "", text: "" }])}>Add a tool</Button></Group>
      </Group>
      {listed.length > 0 && (
        <ul className="tool-list" aria-label="Tools">
          {listed.map((t) => (
            <li key={t.name}>
              <span className="action"><b>{t.name}</b><small className="cut" title={t.description}>{t.description}</small></span>
              {dollars(`Dollars per call of ${t.name}`, hasPatterns ? "By pattern" : rest.trim() || "No price", typedRows.find((r) => r.tool === t.name)?.text ?? "", (text) => price(t.name, text))}
            </li>
          ))}
        </ul>
      )}
      {typedRows.map((r, i) => !isListed(r) && (
        <Group key={i} gap={8} mt={6} wrap="nowrap">
          <Field size="xs" aria-label="Tool" placeholder="search, or search_*" flex={1} value={r.tool} onChange={(text) => change(i, { tool: text })} error={!!r.tool && repeated(i) && "This tool has a price already."} />
          <RowButton w={24} aria-label="Remove this price" onClick={() => setRows(typedRows.toSpliced(i, 1))}>×</RowButton>
          {dollars("Dollars per call", "0.005", r.text, (text) => change(i, { text }))}
        </Group>
      ))}
      <Group gap={8} mt={6} wrap="nowrap">
        <Text size="xs" flex={1}>{typedRows.length || listed.length ? "Other" : "All"} tools. <Text span inherit c="dimmed">0 is free. Without a price, they are refused wherever a dollar budget is set to “Refuse calls”.</Text></Text>
        {dollars("Dollars per call of other tools", "No price", rest, setRest)}
      </Group>
    </div>
  );
  return {
    fields, valid: all.every(([tool, usd], i) => tool && usd !== undefined && !repeated(i)),
    prices: Object.fromEntries(all.map(([tool, usd]) => [tool, (usd ?? 0n) as unknown as number])), // sent with every digit
  };
}
