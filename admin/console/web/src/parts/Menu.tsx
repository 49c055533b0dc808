// The menu has one item for each section. The pages of the open section stand in a row above the page.
import { Badge, NavLink } from "@mantine/core";
import { IconChartAreaLine, IconChartHistogram, IconKey, IconSettings, IconSitemap, IconUsers, type Icon } from "@tabler/icons-react";
import { Link } from "@tanstack/react-router";
import { tidy, useAddress } from "../address";
import { get } from "../api/client";
import { readPages } from "../api/lists";
import { useMe } from "../api/me";
import { usePolicies } from "../api/policies";
import { useAccountExists, useAsk } from "../api/queries";
import { pages, type PageEntry } from "../pages";
import { useUndecided } from "../pages/Requests";
import { useStructure } from "./useTypes";

type Section = { name: string; icon: Icon; pages: PageEntry[]; personal?: boolean };

const sections = [
  { name: "Overview", icon: IconChartAreaLine, pages: ["overview"] },
  { name: "People", icon: IconUsers, pages: ["members", "teams"] },
  { name: "Keys", icon: IconKey, pages: ["keys", "policies"] },
  { name: "Budgets", icon: IconSitemap, pages: ["budgets", "requests", "customers"] },
  { name: "Activity", icon: IconChartHistogram, pages: ["explore", "ledger", "refusals", "alerts", "statements"] },
  { name: "Settings", icon: IconSettings, pages: ["settings", "providers", "prices", "audit", "accounts", "cluster"] },
];

async function anyCustomer(account: string): Promise<boolean> {
  async function read(after?: string) {
    const query = { type: "customer", limit: after ? 1000 : 10, after };
    const page = await get("/v1/accounts/{account}/entities", { account }, query);
    return { ...page, items: page.items.filter((e) => !e.archived) };
  }
  return (await readPages(read, 1)).items.length > 0;
}

/** The pages that have an item of their own, because the account uses them. */
function useUsedPages(): string[] {
  const me = useMe();
  const exists = useAccountExists() && me.known;
  const rarely = { refetchInterval: 60_000, placeholderData: undefined };
  const requests = useAsk(["requests", "any"], (account) => get("/v1/accounts/{account}/requests", { account }, { limit: 1 }), { ...rarely, enabled: exists && me.sees("requests") });
  const statements = useAsk(["statements"], (account) => get("/v1/accounts/{account}/statements", { account }), { ...rarely, enabled: exists && me.holds("statement:read") });
  const undecided = useUndecided().length > 0;
  const hasCustomers = useAsk(["customers", "any"], anyCustomer, { ...rarely, enabled: exists && me.can("entity:read") }).data;
  const hasPlans = usePolicies(exists && me.can("policy:read"), rarely).data?.items.some((p) => p.allowance);
  const sells = !!hasCustomers || !!hasPlans;
  return [(undecided || !!requests.data?.items.length) && "requests", sells && "customers", !!statements.data?.items.length && "statements"].filter((p) => p !== false);
}

/** The sections that have something for the caller. One with a single page bears the name of that page. */
function useSections(): Section[] {
  const me = useMe();
  const used = useUsedPages();
  const { goesByProjects } = useStructure();
  const named = pages.map((p) => (p.id === "teams" && goesByProjects ? { ...p, name: "Projects" } : p));
  const { page } = useAddress();
  // Until an account sells, Customers is for those who can begin to. The search leads others there.
  const offersCustomers = used.includes("customers") || me.holds("entity:write") || page === "customers";
  const isOffered = (id: string) => me.sees(id) && (id !== "customers" || offersCustomers);
  const seen = (ids: string[]) => ids.flatMap((id) => named.filter((p) => p.id === id && isOffered(id)));
  const alone = (p: PageEntry): Section => ({ name: p.name, icon: p.icon, pages: [p] });
  const usual = sections.flatMap((s): Section[] => {
    const own = seen(s.pages.filter((id) => !used.includes(id)));
    if (own.length > 1) return [{ ...s, pages: own }];
    return own.filter((p) => p.id !== "requests" || !me.sees("home")).map(alone); // a member's first request is made from Home
  });
  const settings = usual.filter((s) => s.pages.some((p) => sections.at(-1)!.pages.includes(p.id)));
  const ofAccount = [...usual.filter((s) => !settings.includes(s)), ...seen(used).map(alone), ...settings];
  const home = seen(["home"]).map(alone);
  // Beside Overview, Home would read as a second front page.
  return me.sees("overview") ? [...ofAccount, ...home.map((s) => ({ ...s, personal: true }))] : [...home, ...ofAccount];
}

/** Pages that keep the time range between them. */
const timed = ["overview", "explore"];

function useLinkTo() {
  const { page, account, query } = useAddress();
  return (id: string) => ({ to: "/$account/$page", params: { account, page: id }, search: tidy({ range: timed.includes(page) && timed.includes(id) ? query.range : undefined }), activeOptions: { exact: true } }) as const;
}

export function MainMenu({ close }: { close: () => void }) {
  const { page } = useAddress();
  const undecided = useUndecided().length;
  const linkTo = useLinkTo();
  return (
    <div className="nav-group">
      {useSections().flatMap(({ name, icon: SectionIcon, pages: own, personal }) => {
        const first = own[0]!.id, active = own.some((p) => p.id === page), waiting = first === "requests" && undecided > 0;
        return [
          personal && <small key="personal" className="personal">Your own usage</small>,
          <NavLink key={name} label={name} leftSection={<SectionIcon size={17} stroke={1.7} />} rightSection={waiting && <Badge size="sm" color="orange.9" aria-hidden>{undecided}</Badge>}
            aria-description={waiting ? `${undecided} to decide` : undefined} active={active} aria-current={active ? "page" : undefined} onClick={close}
            renderRoot={(props) => <Link {...props} {...linkTo(first)} />} />,
        ];
      })}
    </div>
  );
}

export function SectionPages() {
  const { page } = useAddress();
  const linkTo = useLinkTo();
  const section = useSections().find((s) => s.pages.some((p) => p.id === page));
  if (!section || section.pages.length < 2) return null;
  return (
    <div className="section-pages" role="group" aria-label="Pages of this section">
      {section.pages.map((p) => <Link key={p.id} {...linkTo(p.id)} aria-current={p.id === page ? "page" : undefined}>{p.name}</Link>)}
    </div>
  );
}
