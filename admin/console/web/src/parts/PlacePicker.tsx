import { Select } from "@mantine/core";
import { useAddress } from "../address";
import { longPicker } from "../api/lists";
import { useMe, useScope } from "../api/me";
import { useNames } from "../api/names";

/** Chooses among the parts of the account in which a permission is held, if there are several. */
export function PlacePicker({ permission }: { permission: string }) {
  const { set } = useAddress();
  const me = useMe();
  const scope = useScope(permission);
  const places = me.holds(permission) ? [] : me.places(permission);
  const { name } = useNames(places);
  if (places.length < 2) return null;
  return (
    <Select
      {...longPicker}
      size="xs"
      w={170}
      aria-label="Scope"
      value={scope ?? null}
      onChange={(v) => set({ entity: v ?? undefined })}
      data={places.map((id) => ({ value: id, label: name(id) }))}
    />
  );
}
