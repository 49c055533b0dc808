// The pages, one file each. parts/Menu.tsx puts them into sections.
import { IconBan, IconBell, IconBuildings, IconBuildingStore, IconChartAreaLine, IconChartHistogram, IconCoin, IconFileInvoice, IconHistory, IconHome, IconKey, IconPlugConnected, IconMessage2Question, IconReceipt, IconServer2, IconSettings, IconShield, IconSitemap, IconUserCircle, IconUsers, IconUsersGroup, type Icon } from "@tabler/icons-react";
import type { ComponentType } from "react";
import { Accounts } from "./Accounts";
import { Alerts } from "./Alerts";
import { Audit } from "./Audit";
import { Budgets } from "./Budgets";
import { Cluster } from "./Cluster";
import { Customers } from "./Customers";
import { Explore } from "./Explore";
import { Home } from "./Home";
import { Keys } from "./Keys";
import { Ledger } from "./Ledger";
import { Members } from "./Members";
import { Overview } from "./Overview";
import { Policies } from "./Policies";
import { Prices } from "./Prices";
import { Profile } from "./Profile";
import { Providers } from "./Providers";
import { Refusals } from "./Refusals";
import { Requests } from "./Requests";
import { Settings } from "./Settings";
import { Statements } from "./Statements";
import { Teams } from "./Teams";

export type PageEntry = {
  id: string; name: string; hint: string; icon: Icon; component: ComponentType;
  key: string; // after G
  own?: boolean; // of whoever is signed in, not of the account: his menu leads there
};

export const pages: PageEntry[] = [
  { id: "home", name: "Home", hint: "your remaining budget, keys and client setup", icon: IconHome, component: Home, key: "h" },
  { id: "overview", name: "Overview", hint: "what is spent, by whom, at what pace", icon: IconChartAreaLine, component: Overview, key: "o" },
  { id: "budgets", name: "Budgets", hint: "limits, utilization and default budgets", icon: IconSitemap, component: Budgets, key: "b" },
  { id: "customers", name: "Customers", hint: "sell credits: balances, plans and revenue", icon: IconBuildingStore, component: Customers, key: "u" },
  { id: "explore", name: "Explore", hint: "spend and usage by any group", icon: IconChartHistogram, component: Explore, key: "e" },
  { id: "ledger", name: "Ledger", hint: "the logs of every call, and what it cost", icon: IconReceipt, component: Ledger, key: "l" },
  { id: "refusals", name: "Refusals", hint: "why a call was refused", icon: IconBan, component: Refusals, key: "r" },
  { id: "alerts", name: "Alerts", hint: "events and channels", icon: IconBell, component: Alerts, key: "n" },
  { id: "requests", name: "Approvals", hint: "requests for more budget", icon: IconMessage2Question, component: Requests, key: "q" },
  { id: "keys", name: "Keys", hint: "API keys and their budgets", icon: IconKey, component: Keys, key: "k" },
  { id: "policies", name: "Policies", hint: "allowed models, rates and addresses, and guardrails", icon: IconShield, component: Policies, key: "p" },
  { id: "members", name: "Members", hint: "who may do what, and why", icon: IconUsers, component: Members, key: "m" },
  { id: "teams", name: "Teams", hint: "each team’s lead, budget, spend and forecast", icon: IconUsersGroup, component: Teams, key: "d" },
  { id: "audit", name: "Audit", hint: "who changed what", icon: IconHistory, component: Audit, key: "a" },
  { id: "statements", name: "Statements", hint: "monthly statements and invoices", icon: IconFileInvoice, component: Statements, key: "s" },
  { id: "prices", name: "Prices", hint: "what each model costs, overrides and imports", icon: IconCoin, component: Prices, key: "i" },
  { id: "providers", name: "Providers", hint: "model providers, routing and MCP servers", icon: IconPlugConnected, component: Providers, key: "v" },
  { id: "accounts", name: "Accounts", hint: "every account by spend, balance and utilization", icon: IconBuildings, component: Accounts, key: "w" },
  { id: "cluster", name: "Cluster", hint: "nodes and their health", icon: IconServer2, component: Cluster, key: "c" },
  { id: "settings", name: "Settings", hint: "account, tokens, retention", icon: IconSettings, component: Settings, key: "t" },
  { id: "profile", name: "Profile", hint: "your password, 2FA, sessions and tokens", icon: IconUserCircle, component: Profile, key: "y", own: true },
];
