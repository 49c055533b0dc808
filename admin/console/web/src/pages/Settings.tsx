// What is set up once: the account itself, who may reach the API, how long lines are kept, and what was turned away.
import { Tabs } from "@mantine/core";
import { Navigate } from "@tanstack/react-router";
import type { ComponentType } from "react";
import { useAddress } from "../address";
import { useMe } from "../api/me";
import { Head } from "../parts/Card";
import { Sinks } from "../parts/Sinks";
import { Account } from "./settings/Account";
import { Invoice } from "./settings/Invoice";
import { Rejected } from "./settings/Rejected";
import { Retention } from "./settings/Retention";
import { SignInSettings } from "./settings/SignIn";
import { Tokens } from "./settings/Tokens";
import { Trusts } from "./settings/Trusts";

/** Each part with the permission that reading it needs. */
const all: [string, string, ComponentType, string][] = [
  ["account", "Account", Account, "account:read"], ["sign-in", "Sign-in", SignInSettings, "account:read"], ["tokens", "Tokens", Tokens, "token:read"], ["trusts", "Trusted tokens", Trusts, "token:read"],
  ["retention", "Retention", Retention, "ledger:read"], ["invoice", "Invoice", Invoice, "statement:read"], ["sinks", "Log export", Sinks, "content:read"],
  ["rejected", "Rejected events", Rejected, "ledger:read"],
];

export function Settings() {
  const { account, query, set } = useAddress();
  const me = useMe();
  const parts = all.filter(([id, , , needs]) => id === "account" || me.holds(needs));
  if (query.show === "credits") return <Navigate to="/$account/$page" params={{ account, page: "customers" }} search={{ view: "credits" }} replace />;
  if (query.show === "prices") return <Navigate to="/$account/$page" params={{ account, page: "prices" }} search={{}} replace />; // where older links lead
  return (
    <div className="page">
      <Head title="Settings" />
      <Tabs value={query.show ?? "account"} onChange={(v) => set({ show: v === "account" ? undefined : v! })} keepMounted={false}>
        <Tabs.List mb="md">{parts.map(([id, name]) => <Tabs.Tab key={id} value={id}>{name}</Tabs.Tab>)}</Tabs.List>
        {parts.map(([id, , Part]) => <Tabs.Panel key={id} value={id}><Part /></Tabs.Panel>)}
      </Tabs>
    </div>
  );
}
