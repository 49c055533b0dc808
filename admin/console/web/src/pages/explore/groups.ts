// What Explore can group by, and the filters that select one group.
import type { Query } from "../../address";
import { api, take } from "../../api/client";
import { subjectName, useDefaults } from "../../api/defaults";
import { useMe } from "../../api/me";
import { useAsk } from "../../api/queries";
import type { TopItem, TopQuery } from "../../api/top";
import { useTypes } from "../../parts/useTypes";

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

function useSubjects(enabled: boolean): Group[] {
  const defaults = useDefaults(useMe().holds("assignment:read")).data?.items ?? [];
  const used = useAsk(
    ["subjects"],
    (account) => take(api.GET("/v1/accounts/{account}/usage/subjects", { params: { path: { account } } })),
    { enabled, refetchInterval: 60_000 },
  );
  const limited = defaults.flatMap((d) => (d.subject && d.subject !== "member" ? d.subject : []));
  const names = new Set(["end_user", "session", ...limited, ...(used.data?.names ?? [])]);
  return enabled ? [...names].map((name) => ({ value: `subject:${name}`, label: subjectName(name) })) : [];
}

/** The groups, and those that can divide one. Subjects and levels have sums for the whole account only. */
export function useGroups(reach: "account" | "part" | "member") {
  const wholeAccount = reach === "account";
  const models = [
    { value: "model", label: "Model" },
    { value: "tool", label: "Tool" },
  ];
  const levels = [...useTypes().map((t) => ({ value: t.id, label: t.name || t.id })), { value: "key", label: "Key" }];
  const isTaken = (g: Group) => levels.some((level) => level.label.toLowerCase() === g.label.toLowerCase());
  const ofOthers = [
    ...levels,
    { value: "member", label: "Member" },
    { value: "spender", label: "Spender" },
    ...useSubjects(wholeAccount).map((g) => (isTaken(g) ? { ...g, label: `${g.label} tag` } : g)),
    ...(wholeAccount ? [{ value: "entity_type", label: "Level" }] : []),
  ];
  const others = reach === "member" ? [{ value: "subject:session", label: "Session" }] : ofOthers;
  /** The node has sums of each group by model, and of an entity by what hangs below it. */
  function within(by: string): Group[] {
    const level = levels.findIndex((l) => l.value === by);
    if (by === "provider") return [];
    return ofModels(by) ? others : [...models, ...(level < 0 ? [] : levels.slice(level + 1))];
  }
  const providers = reach === "member" ? [] : [{ value: "provider", label: "Provider" }];
  return { groups: [...models, ...others, ...providers], within };
}
