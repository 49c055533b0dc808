// Where each setting is, under the words by which people look for it.
import type { Query } from "../address";

export type Setting = { name: string; words: string; page: string; q: Query; needs: string };

const tab = (show: string | undefined, name: string, words: string, needs: string): Setting => ({ name, words, page: "settings", q: { show }, needs });
const rule = (group: string, name: string, words: string): Setting => ({ name, words, page: "policies", q: { new: "policy", group }, needs: "policy:write" });

export const settings: Setting[] = [
  tab("sign-in", "SSO", "single sign-on oidc openid okta entra google keycloak identity provider login", "account:read"),
  tab("sign-in", "SCIM", "directory provisioning sync groups", "account:read"),
  tab("sign-in", "Require 2FA or SSO", "sign-in requirement mfa two-factor passkey", "account:read"),
  tab(undefined, "Freeze the account", "unfreeze stop suspend kill switch emergency", "account:write"),
  tab(undefined, "Delete the account", "close remove purge", "operator"),
  tab(undefined, "Pseudonyms", "privacy gdpr erase", "account:read"),
  tab(undefined, "Account name and time zone", "rename timezone", "account:read"),
  tab(undefined, "Help text and link", "support contact refusal message", "account:read"),
  tab(undefined, "Detect end users and sessions", "subjects", "account:read"),
  tab("tokens", "Access tokens", "api admin service auditor backup", "token:read"),
  tab("trusts", "Trusted tokens", "trust jwt oidc github actions gitlab kubernetes ci workload identity", "token:read"),
  tab("retention", "Retention", "delete old ledger lines keep", "ledger:read"),
  tab("invoice", "Invoice details", "billing markup amount due tax vat seller buyer currency exchange rate", "statement:read"),
  tab("sinks", "Log export", "logs sink otlp opentelemetry traces", "content:read"),
  tab("rejected", "Rejected events", "ingest errors", "ledger:read"),
  { name: "Credits", words: "metrics rates units per dollar", page: "customers", q: { view: "credits" }, needs: "operator" },
  { name: "Alert channels", words: "slack webhook email notifications", page: "alerts", q: { view: "channels" }, needs: "alert:read" },
  { name: "Weekly summary", words: "email report digest subscribe", page: "teams", q: {}, needs: "statement:write" },
  { name: "Default budgets", words: "each member everybody per user key end user session approval limit", page: "budgets", q: { view: "defaults" }, needs: "assignment:read" },
  { name: "New department, project or customer", words: "add organization division level tree", page: "budgets", q: { new: "place" }, needs: "entity:write" },
  { name: "Guardrails", words: "pii mask redact scan bedrock dlp", page: "policies", q: { view: "guardrails" }, needs: "content:read" },
  { name: "Roles", words: "permissions custom rbac", page: "members", q: { view: "roles" }, needs: "role:read" },
  { name: "MCP servers", words: "tools prices", page: "providers", q: {}, needs: "provider:read" },
  { name: "Translation and routing", words: "aliases failover priority weight", page: "providers", q: {}, needs: "provider:read" },
  {
    name: "Cost reports",
    words: "daily reconciliation reconcile bill",
    page: "statements",
    q: {},
    needs: "provider:read",
  },
  {
    name: "Book a bill or a refund",
    words: "manual entry move spend seats cursor copilot chatgpt claude",
    page: "statements",
    q: {},
    needs: "ledger:book",
  },
  {
    name: "Discounts",
    words: "price factor percent off negotiated",
    page: "prices",
    q: { new: "discount" },
    needs: "provider:write",
  },
  {
    name: "The setup’s policies",
    words: "priced models only, keys spend only their own, private objects",
    page: "policies",
    q: { show: "all" },
    needs: "policy:read",
  },
  { name: "New customer", words: "add create sell", page: "customers", q: { new: "customer" }, needs: "entity:write" },
  { name: "New plan", words: "plans allowance credits customers subscription", page: "customers", q: { view: "plans", new: "plan" }, needs: "policy:write" },
  { name: "Revenue and margin", words: "prepaid credits statement sold earned", page: "customers", q: { view: "revenue" }, needs: "assignment:read" },
  rule("models", "Allow or block models", "allowlist blocklist"),
  rule("tools", "Allow or block MCP tools", "allowlist blocklist hosted"),
  rule("callers", "Allow or block IP addresses and members", "allowlist blocklist cidr child keys"),
  rule("limits", "Rate limits and concurrency", "rpm tpm throttle burst"),
  rule("limits", "Strict limits", "overspend reserve maximum holds"),
  rule("exceeded", "Wait for approval", "waiting calls"),
  rule("exceeded", "Fallbacks", "cheaper model"),
  rule("unpriced", "Calls without a price", "unpriced"),
];
