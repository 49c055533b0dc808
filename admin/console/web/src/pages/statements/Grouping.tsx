// One choice for a statement's rows and groups: a type of entity that the account has, a cost center, or a tag.
import { useAddress } from "../../address";
import { GroupPicker } from "../../parts/StatementGroups";
import { useTypesInUse } from "../../parts/useTypes";

const byType = "type=";

export function Grouping({ groupBy }: { groupBy?: string }) {
  const { query, set } = useAddress();
  const levels = useTypesInUse(query.rows).map((t) => ({
    value: byType + t.id,
    label: `By ${(t.name || t.id).toLowerCase()}`,
  }));
  function change(to: string) {
    const isLevel = to === "" || to.startsWith(byType);
    set(isLevel ? { rows: to.slice(byType.length), groups: "none" } : { groups: to });
  }
  const level = query.rows ? byType + query.rows : "";
  return (
    <GroupPicker value={groupBy || level} change={change} others={[{ value: "", label: "Default rows" }, ...levels]} />
  );
}
