// The choice of a statement's groups: a cost center or a tag, written as metadata:KEY or subject:NAME.
import { Group, Select, TextInput } from "@mantine/core";

const kinds = [
  { value: "metadata", label: "By cost center" },
  { value: "subject", label: "By tag" },
];
const usualKey: Record<string, string> = { metadata: "cost_center", subject: "end_user" };
const noGroups = [{ value: "", label: "No groups" }];

function split(by = ""): [kind: string, key: string] {
  const at = by.indexOf(":");
  return at < 0 ? [by, ""] : [by.slice(0, at), by.slice(at + 1)];
}

/** "metadata:cost_center" is "cost center". */
export const groupName = (by?: string) => split(by)[1].replaceAll("_", " ");

type Props = {
  value?: string;
  change: (to: string) => void;
  readOnly?: boolean;
  /** The choices that come before cost center and tag. */
  others?: typeof kinds;
};

export function GroupPicker({ value = "", change, readOnly, others = noGroups }: Props) {
  const isOther = (choice: string) => others.some((o) => o.value === choice);
  const [kind, key] = isOther(value) ? [value, ""] : split(value);
  const choose = (to: string) => change(isOther(to) ? to : `${to}:${usualKey[to]}`);
  function commit(text: string) {
    if (text && text !== key) change(`${kind}:${text}`);
  }
  return (
    <Group gap="xs" wrap="nowrap">
      <Select
        size="xs"
        w={150}
        aria-label="Groups"
        readOnly={readOnly}
        value={kind}
        data={[...others, ...kinds]}
        onChange={(v) => choose(v ?? "")}
      />
      {key && (
        <TextInput
          key={value}
          size="xs"
          w={105}
          aria-label={kind === "metadata" ? "Metadata key" : "Tag name"}
          readOnly={readOnly}
          defaultValue={key}
          onBlur={(e) => commit(e.currentTarget.value.trim())}
          onKeyDown={(e) => {
            if (e.key !== "Enter") return;
            e.preventDefault();
            commit(e.currentTarget.value.trim());
          }}
        />
      )}
    </Group>
  );
}
