// What a write would do, as the node says it. No form works that out by itself.
import { Stack, Table, Text } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { toJSON } from "../api/amount";
import { api, take, type Problem, type Schemas } from "../api/client";
import type { Write } from "../api/edit";
import { parseExact } from "../api/json";
import { place } from "../place";
import type { Objection } from "./CheckedSave";
import { Note } from "./Say";
import { Warning } from "./Warning";

type Preview = Schemas["Preview"];

const shownChanges = 12;
const typingMS = 400;

/** Throws the problem that the write would have. */
export const previewOf = (write: Write) => take(api.POST("/v1/preview", { body: write }));

const surprises = (preview: Preview) => preview.warnings.filter((w) => !w.expected);

function Details({ of }: { of: Preview["warnings"] }) {
  return <Stack gap={4}>{of.map((w) => <Text size="sm" key={w.detail}>{w.detail}</Text>)}</Stack>;
}

/** The changed fields of a preview, and its warnings. */
export function Effects({ of }: { of: Preview }) {
  const changed = of.resources.filter((r) => r.action === "change");
  const changes = of.move?.map((words) => ({ ...words, of: "" })) ?? changed.flatMap((r) => {
    const worded = of.changes.filter((c) => c.name === r.name && c.words);
    return worded.map((c) => ({ ...c.words!, of: r.title ?? r.name }));
  });
  const [unexpected, expected] = [surprises(of), of.warnings.filter((w) => w.expected)];
  const headings = of.move ? ["They have", "Before", "After"] : ["Changes", "From", "To"];
  if (!changes.length && !of.warnings.length) return null;
  return (
    <Stack gap="xs" aria-label="What this changes" role="group">
      {unexpected.length > 0 && <Warning role="note"><Details of={unexpected} /></Warning>}
      {changes.length > 0 && (
        <Table fz="sm" verticalSpacing={2} layout="fixed" style={{ overflowWrap: "anywhere" }}>
          <Table.Thead>
            <Table.Tr>{headings.map((name) => <Table.Th key={name}>{name}</Table.Th>)}</Table.Tr>
          </Table.Thead>
          <Table.Tbody>
            {changes.slice(0, shownChanges).map((c) => (
              <Table.Tr key={`${c.of} ${c.setting}`}>
                <Table.Td>{c.setting}{of.resources.length > 1 && c.of && ` of ${c.of}`}</Table.Td>
                <Table.Td>{c.from || "none"}</Table.Td>
                <Table.Td>{c.to || "none"}</Table.Td>
              </Table.Tr>
            ))}
          </Table.Tbody>
        </Table>
      )}
      {changes.length > shownChanges && <Note>And {changes.length - shownChanges} more changes.</Note>}
      {expected.length > 0 && <Details of={expected} />}
      {of.sample && <Note>This preview checks only a sample, because the account is large. Your change may affect more than is shown here.</Note>}
    </Stack>
  );
}

type Props = { write: Write | false | undefined; without?: string[]; only?: string[]; surprisesOnly?: boolean };

/**
 * Shows what a write would do while its form is filled in. Without a write, or if the write would fail, it shows nothing:
 * saving says what is wrong. `without` hides warnings that the form makes needless, and `only` all else.
 */
export function WritePreview({ write, without = [], only, surprisesOnly }: Props) {
  const text = write ? toJSON(write) : "";
  const [settled] = useDebouncedValue(text, typingMS);
  const { data } = useQuery<Preview, Problem>({
    queryKey: ["preview", settled], queryFn: () => previewOf(parseExact(settled) as Write), enabled: settled !== "" && place.hasPreviews, retry: false, refetchInterval: false, gcTime: 0,
  });
  if (!data || settled !== text) return null;
  if (only) {
    const warnings = data.warnings.filter((w) => only.includes(w.code));
    return <Effects of={{ ...data, changes: [], sample: false, warnings }} />;
  }
  const warnings = (surprisesOnly ? surprises(data) : data.warnings).filter((w) => !without.includes(w.code));
  return <Effects of={{ ...data, changes: surprisesOnly ? [] : data.changes, warnings }} />;
}

/** A check for useCheckedSave: it objects if the write has a warning with one of the codes. */
export async function objectionTo(write: Write, title: string, ...codes: string[]): Promise<Objection | undefined> {
  if (!place.hasPreviews) return undefined;
  const preview = await previewOf(write).catch(() => undefined); // saving says what is wrong
  const found = preview ? surprises(preview).filter((w) => codes.includes(w.code)) : [];
  const causes = preview?.warnings.filter((w) => w.code === "unbound") ?? [];
  return found.length ? { title, says: <Details of={[...causes, ...found]} /> } : undefined;
}
