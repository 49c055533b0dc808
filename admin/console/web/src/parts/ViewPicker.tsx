// The choices in a page's head. Each is kept in the address, so every view is a link.
import { Select, type SelectProps } from "@mantine/core";
import { useAddress } from "../address";
import { nameOf } from "../api/amount";
import { useCapabilities } from "../api/queries";

/** `param` is its name in the address. With a placeholder, the choice can be cleared. */
type Props = SelectProps & { label: string; param: string };

export function ViewPicker({ label, param, value, ...rest }: Props) {
  const { set } = useAddress();
  const choose = (to: string | null) => set({ [param]: to ?? undefined });
  const look = { size: "xs", w: 140, "aria-label": label, clearable: !!rest.placeholder };
  return <Select {...look} value={value ?? null} onChange={choose} {...rest} />;
}

export function UnitPicker(props: Omit<Props, "label">) {
  const data = useCapabilities().map((c) => ({ value: c.id, label: nameOf(c.id) }));
  return <ViewPicker label="Metric" data={data} {...props} />;
}
