import { useState } from "react";
import { useAddress } from "../address";
import { useMe } from "../api/me";
import { EntityField } from "./EntityField";
import { useStructure } from "./useTypes";

/** Chooses an entity with everything below it, by the address. */
export function EntityFilter({ label }: { label?: string }) {
  const { query, set } = useAddress();
  const { goesByProjects } = useStructure();
  const chosen = query.entity ?? "";
  const [draft, setDraft] = useState({ of: chosen, value: chosen });
  if (draft.of !== chosen) setDraft({ of: chosen, value: chosen });
  if (!useMe().can("entity:read")) return null;
  return (
    <EntityField
      size="xs"
      w={170}
      aria-label={label ?? "Team filter"}
      placeholder={label ?? (goesByProjects ? "Project or key" : "Team or key")}
      clearable
      value={draft.value}
      onChange={(value) => setDraft({ of: chosen, value })}
      onChosen={(entity) => entity !== chosen && set({ entity, line: undefined })}
    />
  );
}
