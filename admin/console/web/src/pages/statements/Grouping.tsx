// One choice for a statement's rows and groups: a type of entity that the account has, a cost center, or a tag.
import { useAddress } from "../../address";
import { api, take } from "../../api/client";
import { useAsk } from "../../api/queries";
import { GroupPicker } from "../../parts/StatementGroups";
import { useTypes } from "../../parts/useTypes";

const byType = "type=";

async function typesInUse(account: string, types: string[]): Promise<string[]> {
  const first = (type: string) =>
    take(api.GET("/v1/accounts/{account}/entities", { params: { path: { account }, query: { type, limit: 1 } } }));
  const pages = await Promise.all(types.map(first));
  return types.filter((_, i) => pages[i]!.items.length > 0 || pages[i]!.next);
}

export function Grouping({ groupBy }: { groupBy?: string }) {
  const { query, set } = useAddress();
  const types = useTypes();
  const ids = types.map((t) => t.id);
  const used = useAsk(["types in use", ids], (account) => typesInUse(account, ids), { refetchInterval: false }).data;
  const levels = types
    .filter((t) => used?.includes(t.id) || t.id === query.rows)
    .map((t) => ({ value: byType + t.id, label: `By ${(t.name || t.id).toLowerCase()}` }));
  function change(to: string) {
    const isLevel = to === "" || to.startsWith(byType);
    set(isLevel ? { rows: to.slice(byType.length), groups: "none" } : { groups: to });
  }
  const level = query.rows ? byType + query.rows : "";
  return (
    <GroupPicker value={groupBy || level} change={change} others={[{ value: "", label: "Default rows" }, ...levels]} />
  );
}
