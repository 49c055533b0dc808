// What Explore can group by, and the filters that select one group.
import type { Query } from "../../address";
import { useGroupings } from "../../api/choices";
import { subjectName } from "../../api/defaults";
import type { TopItem, TopQuery } from "../../api/top";
import { useTypes, useUnusedTypes } from "../../parts/useTypes";

export type Group = { value: string; label: string };

export const ofSubject = (by: string) => by.startsWith("subject:");

/** The ledger has a tool among the models, as mcp/SERVER/TOOL. */
const ofModels = (by: string) => by === "model" || by === "tool";

const isOwnOfAPI = (by: string) =>
  ofModels(by) || ofSubject(by) || ["member", "spender", "provider", "key", "entity_type"].includes(by);

/** A group is one of the API's own, or a type of entity. */
export const grouping = (by: string) => (isOwnOfAPI(by) ? { by } : { by: "entity", type: by }) as TopQuery;

/** A group as the export and the command name it. */
export const exportedAs = (by: string) => (isOwnOfAPI(by) ? by : `entity:${by}`);

/** The filter that selects one item of a group. */
export function only(by: string, { id, kind }: Pick<TopItem, "id" | "kind">): Query {
  if (!id) return {};
  if (ofSubject(by)) return { subject: `${by.slice("subject:".length)}:${id}` };
  if (ofModels(by)) return { model: id };
  if (by === "member" || kind === "member") return { member: id };
  return by === "entity_type" ? { type: id } : { entity: id };
}

const labels: Record<string, string> = {
  model: "Model",
  tool: "Tool",
  key: "Key",
  member: "Member",
  spender: "Member or key",
  provider: "Provider",
  entity_type: "Level",
};

/** The groups that the node offers, and those that can divide one. A link may have chosen a group that is no longer in use. */
export function useGroups(whose: { entity?: string; member?: string }, asked = "model") {
  const types = useTypes();
  const unused = useUnusedTypes().filter((id) => id !== asked);
  const offered = useGroupings(whose)
    .map((g) => g.entity_type ?? g.by)
    .filter((id) => !unused.includes(id));
  const levels = [...types.map((t) => t.id), "key"].filter((id) => offered.includes(id));
  const mayLackSums = whose.member ? !ofSubject(asked) : !!whose.entity && asked === "entity_type";
  const chosen = offered.includes(asked) || !mayLackSums ? asked : "model";
  function labelOf(by: string): string {
    if (!ofSubject(by)) return labels[by] ?? (types.find((t) => t.id === by)?.name || by);
    const name = subjectName(by.slice("subject:".length));
    const isTaken = offered.some((other) => !ofSubject(other) && labelOf(other).toLowerCase() === name.toLowerCase());
    return isTaken ? `${name} tag` : name;
  }
  const values = new Set([...offered.filter(ofModels), ...levels, ...offered, chosen]);
  const groups = [...values].map((value) => ({ value, label: labelOf(value) }));
  /** The node has sums of each group by model, and of an entity by what hangs below it. */
  function within(by: string): Group[] {
    if (by === "provider") return [];
    if (ofModels(by)) return groups.filter((g) => !ofModels(g.value) && g.value !== "provider");
    const below = levels.includes(by) ? levels.slice(levels.indexOf(by) + 1) : [];
    return groups.filter((g) => ofModels(g.value) || below.includes(g.value));
  }
  return { by: chosen, groups, within };
}
