// Mantine's controls as this console uses them. Fields report their value, as a Select does.
import {
  Button,
  Checkbox,
  Group,
  TextInput,
  type ButtonProps,
  type CheckboxProps,
  type TextInputProps,
} from "@mantine/core";

type Reporting<Props, Value> = Omit<Props, "onChange"> & { onChange: (to: Value) => void };

/** With a unit, the field takes an amount of that capability. */
export function Field({ unit, onChange, ...props }: Reporting<TextInputProps, string> & { unit?: string }) {
  const ofAmount = unit && ({ inputMode: "decimal", leftSection: unit === "usd" ? "$" : undefined } as const);
  return <TextInput {...ofAmount} {...props} onChange={(e) => onChange(e.currentTarget.value)} />;
}

export function Check({ onChange, ...props }: Reporting<CheckboxProps, boolean>) {
  return <Checkbox {...props} onChange={(e) => onChange(e.currentTarget.checked)} />;
}

type Pressed = ButtonProps & { onClick?: () => void };

/** For a card or a section, so that the page keeps one main button. */
export const SmallButton = (props: Pressed) => <Button variant="light" size="compact-xs" {...props} />;

/** For one row of a list. */
export const RowButton = (props: Pressed) => <Button variant="subtle" color="gray" size="compact-xs" {...props} />;

export const EditOrDelete = ({ name, edit, remove }: { name?: string; edit: () => void; remove: () => void }) => (
  <Group gap={2} justify="end" wrap="nowrap">
    <Button size="compact-xs" variant="subtle" aria-label={`Edit ${name}`} onClick={edit}>
      Edit
    </Button>
    <Button size="compact-xs" variant="subtle" color="red" aria-label={`Delete ${name}`} onClick={remove}>
      Delete
    </Button>
  </Group>
);
