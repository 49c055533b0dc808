// Teams, who is in them, and moves between them.
import { get, post, type Schemas } from "./client";
import { readPages } from "./lists";
import { useMe } from "./me";
import { useAsk } from "./queries";

export type TeamMember = Schemas["TeamMember"];

/** Projects have the pages and forms of teams, in their own words. */
export const kinds = {
  team: {
    name: "Team",
    lead: "Lead",
    about: "Its members spend from one budget, and its lead decides when one of them asks for more.",
  },
  project: {
    name: "Project",
    lead: "Admin",
    about: "A project’s members and keys share one budget. The project’s admin manages those members and keys.",
  },
};

export type Kind = keyof typeof kinds;

/** The most members of a team that its page lists. */
export const maxTeamMembers = 1_000;

export const useTeamMembers = (id: string) => useAsk(["team members", id],
  (account) => get("/v1/accounts/{account}/entities/{id}/members", { account, id }, { limit: maxTeamMembers }), { enabled: useMe().can("member:read"), placeholderData: undefined, refetchInterval: 15_000 });

/** The first teams or projects that the caller may read, by name, however many keys the account has besides. */
export function usePlacesOfType(type: "team" | "project" | "org", archived = false) {
  const reads = useMe().can("entity:read");
  return useAsk(["places", type], async (account) => {
    const { items } = await readPages((after) =>
      get("/v1/accounts/{account}/entities", { account }, { type, limit: 1000, after }),
    );
    return items.sort((a, b) => (a.name || a.id).localeCompare(b.name || b.id));
  }, { enabled: reads, refetchInterval: false, select: (all) => all.filter((e) => !!e.archived === archived) });
}

export const moveMember = (account: string, id: string, body: Schemas["MemberMove"]) => post("/v1/accounts/{account}/members/{id}/move", { account, id }, body);

/** From where somebody can move: where they are an ordinary member, or else their team. */
export function homesOf(m: Schemas["Member"]) {
  const ordinary = (m.roles ?? []).filter((r) => r.role === "member").map((r) => r.entity);
  return ordinary.length || !m.team ? ordinary : [m.team];
}

export const nameOfMember = (m: Schemas["Member"]) => m.name || m.email || "Member";
