// One search over everything: pages, settings and actions at once, and entities, keys, events and accounts from the node.
import { useMantineColorScheme } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { Spotlight } from "@mantine/spotlight";
import { IconBan, IconBolt, IconBuildingStore, IconBuilding, IconFileInvoice, IconKey, IconReceipt, IconSearch, IconSettings, IconSitemap, IconUser, IconUsersGroup } from "@tabler/icons-react";
import { useState } from "react";
import { useAddress } from "../address";
import { api, get, post, session, take, type Schemas } from "../api/client";
import { useMe } from "../api/me";
import { useAccount, useAsk } from "../api/queries";
import { mayEndHint, secretIn } from "../api/secrets";
import { settings } from "../api/settings";
import { isoDay, monthName, monthsUntil } from "../api/time";
import { kindOf } from "../api/words";
import { pages } from "../pages";
import { useTasks } from "../tasks";
import { mayErase } from "./Erase";

type Action = { id: string; label: string; hint?: string; words?: string; icon: typeof IconKey; run: () => void };

const pageOf: Record<string, string> = { budget: "budgets", key: "keys", policy: "policies", provider: "providers" };

const requestID = /^[0-9A-Z]{26}$/;

export function Palette() {
  const [text, setText] = useState("");
  const [typed] = useDebouncedValue(text.trim(), 120);
  const secret = secretIn(typed);
  const asked = secret ? "" : typed; // what goes into addresses
  const { account: here, go } = useAddress();
  const me = useMe();
  const { zone } = useAccount();
  const { setColorScheme } = useMantineColorScheme({ keepTransitions: true });
  const found = useAsk(["search", asked], (account) => get("/v1/accounts/{account}/search", { account }, { text: asked, limit: 8 }),
    { enabled: asked !== "" && me.can("entity:read"), refetchInterval: false });
  const people = useAsk(["members", "search", asked], (account) => get("/v1/accounts/{account}/members", { account }, { search: asked, limit: 5 }),
    { enabled: asked !== "" && me.sees("members"), refetchInterval: false });
  const accounts = useAsk(["accounts", "search", asked], () => take(api.GET("/v1/accounts", { params: { query: { search: asked, limit: 6 } } })), { enabled: asked !== "" && asked.length <= 128, refetchInterval: false });
  const mayNameKey = !!secret || mayEndHint(typed);
  const keys = useAsk(["keys", "search", typed], (account) => post("/v1/accounts/{account}/keys/search", { account }, { text: secret ?? typed }),
    { enabled: mayNameKey && me.sees("keys"), refetchInterval: false, placeholderData: undefined });
  const tasks = useTasks();

  const things: Action[] = text.trim() && asked ? (found.data?.items ?? []).map((f) => toThing(f, go, me.sees)) : [];
  const best = things.length ? found.data?.items[0] : undefined;
  if (best?.kind === "entity" && me.sees("ledger")) things.splice(1, 0, { id: `calls ${best.id}`, label: `Calls of ${best.name || best.id}`, icon: IconReceipt, run: () => go("ledger", { entity: best.id }) },
    { id: `refusals ${best.id}`, label: `Why was ${best.name || best.id} refused?`, icon: IconBan, run: () => go("refusals", { entity: best.id }) });
  if (text.trim() && asked) {
    things.push(...(people.data?.items ?? []).map((m): Action => ({ id: m.id!, label: m.name || m.email!, hint: m.email, icon: IconUser, run: () => go("members", me.can("ledger:read") ? { person: m.id } : { member: m.id }) })));
  }
  if (requestID.test(asked) && me.sees("ledger") && !things.some((t) => t.id.includes(asked))) {
    things.push(
      { id: `call ${asked}`, label: "The call with this request ID", icon: IconReceipt, run: () => go("ledger", { event: asked }) },
      { id: `refusal ${asked}`, label: "Why it was refused or failed", icon: IconBan, run: () => go("refusals", { request: asked }) },
    );
  }
  for (const k of keys.data?.items ?? []) {
    const hint = [k.hint, k.owner?.email ?? k.entity, k.status].join(" · ");
    if (things.some((t) => t.id === k.id)) continue;
    things.push({ id: k.id!, label: k.name || k.id!, hint, icon: IconKey, run: () => go("keys", { key: k.id }) });
  }
  if (me.sees("statements")) things.push(...months(text.trim().toLowerCase(), zone).map((m): Action => ({ id: `statement ${m}`, label: `Statement of ${monthName(m)}`, hint: m, icon: IconFileInvoice, run: () => go("statements", { month: m }) })));
  const places: Action[] = pages.filter((p) => (p.own ? !!me.person : me.sees(p.id))).map((p) => ({ id: p.id, label: p.name, hint: p.hint, icon: p.icon as typeof IconKey, run: () => go(p.id) }));
  const others = (text.trim() && asked ? (accounts.data?.items ?? []) : []).filter((a) => a.id !== here)
    .map((a): Action => ({ id: `account ${a.id}`, label: a.name || a.id!, hint: a.id, icon: IconBuilding, run: () => go("overview", {}, a.id) }));
  const reaches = (s: (typeof settings)[number]) => me.sees(s.page) && (s.needs === "operator" ? me.operator : s.page === "settings" ? me.holds(s.needs) : me.can(s.needs));
  const options = (text.trim() ? settings.filter(reaches) : [])
    .map((s): Action => ({ id: `setting ${s.name}`, label: s.name, hint: pages.find((p) => p.id === s.page)?.name, words: s.words, icon: IconSettings, run: () => go(s.page, s.q) }));
  const actions: Action[] = [
    ...tasks.map((t): Action => ({ id: `task ${t.id}`, label: t.name, words: t.words, icon: t.icon, run: () => go("overview", { task: t.id }) })),
    ...[["budget", "assignment:write"], ["key", "key:write"], ["policy", "policy:write"], ["provider", "provider:write"]].filter(([, needs]) => me.can(needs!))
      .map(([what]): Action => ({ id: `new-${what}`, label: `New ${what}`, words: what === "provider" ? "add connect openai anthropic claude gemini google azure bedrock vertex openrouter" : "add create", icon: IconBolt, run: () => go(pageOf[what!]!, { new: what! }) })),
    ...[
      { may: me.can("member:write"), label: "Invite a member", words: "add people user colleague", page: "members", q: { new: "member" } },
      { may: me.can("member:write"), label: "Import members", words: "spreadsheet csv excel hr onboard", page: "members", q: { new: "import" } },
      { may: me.can("member:write"), label: "Move or remove a member", hint: "choose the person", words: "team leaver offboard suspend", page: "members", q: {} },
      { may: mayErase(me), label: "Erase a person", words: "gdpr forget delete privacy", page: "members", q: { new: "erasure" } },
      { may: me.can("assignment:write"), label: "Change a person’s limit", hint: "choose the person", words: "raise lower budget more today", page: "members", q: {} },
      { may: me.can("assignment:write"), label: "Change a team’s limit", hint: "choose the team", words: "raise lower budget more today", page: "teams", q: {} },
      { may: me.can("assignment:write"), label: "Change a key’s limit", hint: "choose the key", words: "raise lower budget more today", page: "keys", q: {} },
      { may: me.can("statement:finalize"), label: "Close the month", words: "finalize statement invoice", page: "statements", q: {} },
    ].filter((a) => a.may && me.sees(a.page)).map(({ label, hint, words, page, q }): Action => ({ id: label, label, hint, words, icon: IconBolt, run: () => go(page, q) })),
    { id: "light", label: "Use light theme", icon: IconBolt, run: () => setColorScheme("light") },
    { id: "dark", label: "Use dark theme", icon: IconBolt, run: () => setColorScheme("dark") },
    { id: "out", label: "Sign out", icon: IconBolt, run: () => void session.end() },
  ];
  const fits = (a: Action) => text.toLowerCase().split(/\s+/).every((word) => `${a.label} ${a.hint ?? ""} ${a.words ?? ""}`.toLowerCase().includes(word));
  const groups: [string, Action[]][] = [["Found", things], ["Accounts", others], ["Pages", places.filter(fits)], ["Settings", options.filter(fits)], ["Actions", actions.filter(fits)]];
  const none = groups.every(([, all]) => all.length === 0);
  const nothing = secretIn(text) ? "No key that you may see has this secret" : `No ID or name contains “${text.trim()}”`;
  return (
    <Spotlight.Root query={text} onQueryChange={setText} shortcut={["mod + K"]} tagsToIgnore={[]} scrollable maxHeight={440} overlayProps={{ backgroundOpacity: 0.35, blur: 0 }}>
      <Spotlight.Search placeholder="A person, a team, a key or its secret, an event’s ID, a setting…" leftSection={<IconSearch size={18} />} aria-label="Search" />
      <Spotlight.ActionsList>
        {groups.map(([name, all]) => all.length > 0 && (
          <Spotlight.ActionsGroup key={name} label={name}>
            {all.map((a) => (
              <Spotlight.Action key={a.id} onClick={a.run} leftSection={<a.icon size={17} stroke={1.7} />}>
                <span className="action"><span>{a.label}</span>{a.hint && <small className="cut">{a.hint}</small>}</span>
              </Spotlight.Action>
            ))}
          </Spotlight.ActionsGroup>
        ))}
        {none && <Spotlight.Empty>{found.isFetching || keys.isFetching ? "Searching…" : nothing}</Spotlight.Empty>}
      </Spotlight.ActionsList>
    </Spotlight.Root>
  );
}

/** The months whose name or number begins as the text does; one letter is no month yet. */
const months = (text: string, zone: string) => (text.length < 3 ? [] : monthsUntil(isoDay(new Date(), zone).slice(0, 7)).filter((m) => m.startsWith(text) || monthName(m).toLowerCase().startsWith(text)));

function toThing(f: Schemas["Found"], go: (page: string, q: Record<string, string>) => void, sees: (page: string) => boolean): Action {
  if (f.kind === "event") return { id: `event ${f.id}`, label: f.id, hint: "event in the ledger", icon: IconReceipt, run: () => go("ledger", { event: f.id }) };
  const hint = [f.name && f.name !== f.id && f.kind !== "key" ? f.id : "", kindOf(f), f.path.slice(1).join(" › ")].filter(Boolean).join(" · ");
  if (f.kind === "key") return { id: f.id, label: f.name || f.id, hint, icon: IconKey, run: () => go("keys", { key: f.id }) };
  if (f.type === "customer" && sees("customers")) return { id: f.id, label: f.name || f.id, hint, icon: IconBuildingStore, run: () => go("customers", { customer: f.id }) };
  if (f.type === "team" && sees("teams")) return { id: f.id, label: f.name || f.id, hint, icon: IconUsersGroup, run: () => go("teams", { team: f.id }) };
  return { id: f.id, label: f.name || f.id, hint, icon: IconSitemap, run: () => go("budgets", { entity: f.id, open: f.path.slice(1).join(",") }) };
}
