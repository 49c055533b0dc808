// Code generated from the OpenAPI document. DO NOT EDIT.

import { ControlPlane, type PutOptions } from "./control-plane.js";
import type * as c from "./control.js";

/** The control plane's operations. A method is named after its operationId. */
export class Operations extends ControlPlane {
  /** Accept an invitation and sign in; an invitation works once. */
  acceptInvitation(body: c.Acceptance): Promise<c.SignedIn> {
    return this._json({ method: "POST", path: "/v1/invitations/accept", body, once: true });
  }

  /** Void, adjust or reprice an event; this adds a ledger line and never edits one. */
  adjustEvent(account: string, body: c.Adjustment): Promise<c.Adjustment> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/adjustments", ids: { "account": account }, body, once: true });
  }

  /** Let the program that shows this code act as you. */
  approveMyLogin(code: string, body?: c.LoginApproval): Promise<void> {
    return this._send({ method: "POST", path: "/v1/me/login-requests/{code}/approve", ids: { "code": code }, body, once: true });
  }

  /** Approve a request, optionally with another amount or end; it takes effect when the call returns. */
  approveRequest(account: string, id: string, body: c.Approval): Promise<c.Request> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/requests/{id}/approve", ids: { "account": account, "id": id }, body, once: true });
  }

  /** Archive an entity with its subtree. */
  archiveEntity(account: string, id: string): Promise<c.Entity> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/entities/{id}/archive", ids: { "account": account, "id": id }, once: true });
  }

  /** Dry-run a check: the data plane's decision, with every budget that applies; nothing is reserved, and no rate limit counts it. */
  ask(account: string, body: c.Trial, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.CheckResponse> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/check", ids: { "account": account }, body, query });
  }

  /** Begin to add a passkey: the response is for navigator.credentials.create. */
  beginMyPasskey(): Promise<Record<string, unknown>> {
    return this._json({ method: "POST", path: "/v1/me/passkeys/begin", once: true });
  }

  /** Begin to sign in with a passkey: the response is for navigator.credentials.get. */
  beginPasskey(): Promise<Record<string, unknown>> {
    return this._json({ method: "POST", path: "/v1/session/passkey/begin", once: true });
  }

  /** Mail a link to your new address; it needs a sign-in with your strongest factor in the last five minutes. */
  changeMyEmail(body: c.NewEmail): Promise<void> {
    return this._send({ method: "POST", path: "/v1/me/email", body, once: true });
  }

  /** Change your name, in all your accounts. */
  changeMyName(body: c.NewName): Promise<void> {
    return this._send({ method: "POST", path: "/v1/me/name", body, once: true });
  }

  /** After a restore, give customers back what they are short of, and list those who differ from their positions; safe to repeat. */
  compareBalances(body: c.BalanceComparison): Promise<c.ListBalanceDifference> {
    return this._json({ method: "POST", path: "/v1/cluster/compare-balances", body, once: true });
  }

  /** Create the first account, the usual entity types and the first owner, who is signed in; it works once, while no account has an owner. */
  completeSetup(body: c.Setup): Promise<c.SignedIn> {
    return this._json({ method: "POST", path: "/v1/setup", body, once: true });
  }

  /** Change your address by the mailed link; your keys, limits, usage and history stay yours. */
  confirmMyEmail(body: c.EmailProof): Promise<void> {
    return this._send({ method: "POST", path: "/v1/me/email/confirm", body, once: true });
  }

  /** Enable 2FA with the first code; the recovery codes are returned only once. */
  confirmTotp(body: c.OneTimeCode): Promise<c.RecoveryCodes> {
    return this._json({ method: "POST", path: "/v1/me/totp/confirm", body, once: true });
  }

  /** Create a short-lived token with which your own page shows one entity's budgets to that customer's admins. */
  createEmbed(account: string, body: c.Embed): Promise<c.Embed & Required<Pick<c.Embed, "token">>> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/embeds", ids: { "account": account }, body, once: true });
  }

  /** Create an API key, with budgets of its own in the same write; its secret is returned only once. */
  createKey(account: string, body: c.Key): Promise<c.Key & Required<Pick<c.Key, "id" | "secret">>> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/keys", ids: { "account": account }, body, once: true });
  }

  /** Book a fee or a refund, or move spend between teams or people. */
  createManualEntry(account: string, body: c.ManualEntry): Promise<c.ManualEntry> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/manual-entries", ids: { "account": account }, body, once: true });
  }

  /** Create a personal token; its secret is returned only once. */
  createMyToken(body: c.PersonalToken): Promise<c.PersonalToken & Required<Pick<c.PersonalToken, "id" | "token">>> {
    return this._json({ method: "POST", path: "/v1/me/tokens", body, once: true });
  }

  /** Raise a limit temporarily; it takes effect on every node when the call returns. With request:approve, a lead gives within the approval limit, and lowers the limits of their team's members. To sell credits, use a credit grant. */
  createRaise(account: string, id: string, body: c.Raise): Promise<c.Raise> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/assignments/{id}/raises", ids: { "account": account, "id": id }, body, once: true });
  }

  /** Request a temporary raise of a budget; an API key authenticates with its own secret. */
  createRequest(account: string, body: c.Request): Promise<c.Request> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/requests", ids: { "account": account }, body, once: true });
  }

  /** Create an access token with at most the caller's permissions; its secret is returned only once. */
  createToken(body: c.Token): Promise<c.Token & Required<Pick<c.Token, "id" | "token">>> {
    return this._json({ method: "POST", path: "/v1/tokens", body, once: true });
  }

  /** Delete a frozen account; it is purged at purge_at, unless it is undeleted before. */
  deleteAccount(account: string, query?: { "purge_now"?: boolean }): Promise<c.Account> {
    return this._json({ method: "DELETE", path: "/v1/accounts/{account}", ids: { "account": account }, query });
  }

  /** Delete a cost report with its admin key and runs. */
  deleteAccountCostReport(account: string, id: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/accounts/{account}/cost-reports/{id}", ids: { "account": account, "id": id } });
  }

  /** Delete one of an account's MCP servers. */
  deleteAccountMcpServer(account: string, id: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/accounts/{account}/mcp-servers/{id}", ids: { "account": account, "id": id } });
  }

  /** Delete an account's own provider, with its budgets. */
  deleteAccountProvider(account: string, id: string, query?: { "keep_budgets"?: boolean }): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/accounts/{account}/providers/{id}", ids: { "account": account, "id": id }, query });
  }

  /** Delete a budget; ledger lines are kept. */
  deleteAssignment(account: string, id: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/accounts/{account}/assignments/{id}", ids: { "account": account, "id": id } });
  }

  /** Delete a channel with its deliveries. */
  deleteChannel(account: string, id: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/accounts/{account}/channels/{id}", ids: { "account": account, "id": id } });
  }

  /** Delete a cost report with its admin key and runs; for the cluster's providers. */
  deleteCostReport(id: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/cost-reports/{id}", ids: { "id": id } });
  }

  /** Delete a default and the budgets that it created; exceptions and ledger lines are kept. */
  deleteDefault(account: string, id: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/accounts/{account}/defaults/{id}", ids: { "account": account, "id": id } });
  }

  /** Disconnect the directory: its token is revoked and its groups grant no roles; members are kept. */
  deleteDirectory(account: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/accounts/{account}/scim", ids: { "account": account } });
  }

  /** Delete one of an account's guardrails. */
  deleteGuardrail(account: string, id: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/accounts/{account}/guardrails/{id}", ids: { "account": account, "id": id } });
  }

  /** Delete an identity provider, and the roles granted through its groups. */
  deleteIdentityProvider(account: string, id: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/accounts/{account}/identity-providers/{id}", ids: { "account": account, "id": id } });
  }

  /** Delete one of the cluster's MCP servers. */
  deleteMcpServer(id: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/mcp-servers/{id}", ids: { "id": id } });
  }

  /** End a login and the keys that it has made, on every node when the call returns. */
  deleteMyLogin(id: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/me/logins/{id}", ids: { "id": id } });
  }

  /** Remove one of your passkeys. */
  deleteMyPasskey(id: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/me/passkeys/{id}", ids: { "id": id } });
  }

  /** Revoke a personal token, on every node when the call returns. */
  deleteMyToken(id: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/me/tokens/{id}", ids: { "id": id } });
  }

  /** Delete a policy with its bindings and the budgets that it created. */
  deletePolicy(account: string, id: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/accounts/{account}/policies/{id}", ids: { "account": account, "id": id } });
  }

  /** End a discount. */
  deletePriceDiscount(name: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/prices/discounts/{name}", ids: { "name": name } });
  }

  /** Remove a model's override; the imported or built-in prices apply again. */
  deletePriceOverride(model: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/prices/overrides/{model}", ids: { "model": model } });
  }

  /** Delete a provider of the cluster, with all accounts' budgets at it. */
  deleteProvider(id: string, query?: { "keep_budgets"?: boolean }): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/providers/{id}", ids: { "id": id }, query });
  }

  /** Delete a role that no member has. */
  deleteRole(account: string, id: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/accounts/{account}/roles/{id}", ids: { "account": account, "id": id } });
  }

  /** Delete a log export (sink). */
  deleteSink(account: string, id: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/accounts/{account}/sinks/{id}", ids: { "account": account, "id": id } });
  }

  /** Revoke a token on every node. */
  deleteToken(id: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/tokens/{id}", ids: { "id": id } });
  }

  /** Disable 2FA, with a code or a recovery code, or within five minutes of a sign-in with a second factor; refused if an account requires 2FA and no passkey remains. */
  deleteTotp(body: c.OneTimeCode): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/me/totp", body });
  }

  /** Delete a trust; every node refuses its tokens when the call returns. */
  deleteTrust(account: string, id: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/accounts/{account}/trusts/{id}", ids: { "account": account, "id": id } });
  }

  /** Refuse the program that shows this code. */
  denyMyLogin(code: string): Promise<void> {
    return this._send({ method: "POST", path: "/v1/me/login-requests/{code}/deny", ids: { "code": code }, once: true });
  }

  /** Deny a request. */
  denyRequest(account: string, id: string, body: c.Denied): Promise<c.Request> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/requests/{id}/deny", ids: { "account": account, "id": id }, body, once: true });
  }

  /** Disable a key until it is enabled again; a team's lead may, too. */
  disableKey(account: string, id: string): Promise<c.Key> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/keys/{id}/disable", ids: { "account": account, "id": id }, once: true });
  }

  /** Streams the response as a file. An account's own audit trail, newest first; streams as /v1/audit does. */
  downloadAccountAudit(account: string, query?: { "consistency"?: "linearizable" | "stale"; "action"?: string; "actor"?: string; "with_sign_ins"?: boolean; "target"?: string; "search"?: string; "outcome"?: "ok" | "refused"; "from"?: string | Date; "to"?: string | Date; "order"?: "asc" | "desc"; "after"?: string }, accept: "application/x-ndjson" | "text/csv" = "application/x-ndjson"): AsyncGenerator<Uint8Array, void> {
    return this._download({ method: "GET", path: "/v1/accounts/{account}/audit", ids: { "account": account }, query, accept });
  }

  /** Streams the response as a file. Who changed what, newest first; a token of one account sees that account's, and the operators' account also the changes of shared providers, prices and nodes. Accept: application/x-ndjson streams all of it, and with profile=ocsf as OCSF events; text/csv streams the times and sentences. */
  downloadAudit(query?: { "consistency"?: "linearizable" | "stale"; "account"?: string; "action"?: string; "actor"?: string; "with_sign_ins"?: boolean; "target"?: string; "search"?: string; "outcome"?: "ok" | "refused"; "from"?: string | Date; "to"?: string | Date; "order"?: "asc" | "desc"; "after"?: string }, accept: "application/x-ndjson" | "text/csv" = "application/x-ndjson"): AsyncGenerator<Uint8Array, void> {
    return this._download({ method: "GET", path: "/v1/audit", query, accept });
  }

  /** Streams the response as a file. Download a backup for `bursar restore`, with every write acknowledged so far; needs a backup or root token. */
  downloadBackupCluster(accept: "application/octet-stream" = "application/octet-stream"): AsyncGenerator<Uint8Array, void> {
    return this._download({ method: "POST", path: "/v1/cluster/backup", accept, once: true });
  }

  /** Streams the response as a file. Download a backup without the ledger's segments, for `bursar backups run`, which copies each once. */
  downloadBackupClusterState(accept: "application/octet-stream" = "application/octet-stream"): AsyncGenerator<Uint8Array, void> {
    return this._download({ method: "POST", path: "/v1/cluster/backup/state", accept, once: true });
  }

  /** Streams the response as a file. Download one segment that a backup lists; 409 if it is lost; needs a backup or root token. */
  downloadBackupSegment(query: { "consistency"?: "linearizable" | "stale"; "ledger"?: string; "through": c.Integer }, accept: "application/octet-stream" = "application/octet-stream"): AsyncGenerator<Uint8Array, void> {
    return this._download({ method: "GET", path: "/v1/cluster/backup/segment", query, accept });
  }

  /** Streams the response as a file. CSV with every row of a month's credit revenue; the last is the total. */
  downloadCreditRevenueCsv(account: string, query?: { "consistency"?: "linearizable" | "stale"; "month"?: string; "by"?: string; "entity"?: string; "capability"?: string }, accept: "text/csv" = "text/csv"): AsyncGenerator<Uint8Array, void> {
    return this._download({ method: "GET", path: "/v1/accounts/{account}/credit-revenue/export", ids: { "account": account }, query, accept });
  }

  /** Streams the response as a file. The account's ledger, one line per event; Accept: text/csv or application/x-ndjson streams all that match. */
  downloadLedger(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "key"?: string; "model"?: string; "member"?: string; "subject"?: string; "capability"?: string; "event_id"?: string; "from"?: string | Date; "to"?: string | Date; "unattributed"?: boolean; "unpriced"?: boolean; "uncertain"?: boolean; "basis"?: "told" | "counted" | "held"; "sort"?: "seq" | "time"; "order"?: "asc" | "desc"; "after"?: string; "spreadsheet"?: boolean }, accept: "application/x-ndjson" | "text/csv" = "application/x-ndjson"): AsyncGenerator<Uint8Array, void> {
    return this._download({ method: "GET", path: "/v1/accounts/{account}/ledger", ids: { "account": account }, query, accept });
  }

  /** Streams the response as a file. Preview a statement for a month or any range, without finalizing it. */
  downloadPreviewStatement(account: string, query?: { "consistency"?: "linearizable" | "stale"; "format"?: "json" | "csv" | "html" | "pdf" | "focus"; "vendors"?: boolean; "month"?: string; "from"?: string | Date; "to"?: string | Date; "entity"?: string; "entity_type"?: string; "depth"?: c.Integer; "group_by"?: string; "merge_models"?: boolean }): AsyncGenerator<Uint8Array, void> {
    return this._download({ method: "GET", path: "/v1/accounts/{account}/statements/preview", ids: { "account": account }, query });
  }

  /** Streams the response as a file. A finalized statement, or an entity's part of it, as JSON, CSV, HTML to be printed, or PDF. */
  downloadStatement(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "format"?: "json" | "csv" | "html" | "pdf" | "focus"; "vendors"?: boolean }): AsyncGenerator<Uint8Array, void> {
    return this._download({ method: "GET", path: "/v1/accounts/{account}/statements/{id}", ids: { "account": account, "id": id }, query });
  }

  /** Streams the response as a file. CSV with every group in every period, and with what is in no group, so that its rows add up to the ledger's total. */
  downloadUsageCsv(account: string, query?: { "consistency"?: "linearizable" | "stale"; "group_by"?: Array<string> | null; "capability"?: string; "bucket"?: "minute" | "hour" | "day" | "month"; "from"?: string | Date; "to"?: string | Date; "period"?: "current" | "previous"; "exact"?: boolean; "entity"?: string; "entity_type"?: string; "member"?: string; "subject"?: string; "model"?: string }, accept: "text/csv" = "text/csv"): AsyncGenerator<Uint8Array, void> {
    return this._download({ method: "GET", path: "/v1/accounts/{account}/usage/export", ids: { "account": account }, query, accept });
  }

  /** Streams the response as a file. Recompute balances, sums, statements and the hash chain from the account's lines on this node; Accept: application/x-ndjson streams progress. */
  downloadVerifyLedger(account: string, query?: { "consistency"?: "linearizable" | "stale" }, accept: "application/x-ndjson" = "application/x-ndjson"): AsyncGenerator<Uint8Array, void> {
    return this._download({ method: "GET", path: "/v1/accounts/{account}/ledger/verify", ids: { "account": account }, query, accept });
  }

  /** Make a PUT that changes only some fields, and undoes no other write; it needs the permissions to read and to write the resource. */
  editResource(body: c.Write): Promise<unknown> {
    return this._json({ method: "POST", path: "/v1/edit", body, once: true });
  }

  /** Get the effective policy of a key or an entity: each policy's rules, in evaluation order. */
  effectivePolicies(account: string, query?: { "consistency"?: "linearizable" | "stale"; "key"?: string; "entity"?: string }): Promise<c.Effective> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/policies/effective", ids: { "account": account }, query });
  }

  /** Enable a disabled key; a team's lead may if a lead has disabled it. */
  enableKey(account: string, id: string): Promise<c.Key> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/keys/{id}/enable", ids: { "account": account, "id": id }, once: true });
  }

  /** End a credit grant's renewals; what remains of it lasts until its next boundary. */
  endCreditGrant(account: string, id: string, grant: string): Promise<c.CreditGrant> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/assignments/{id}/credit-grants/{grant}/end", ids: { "account": account, "id": id, "grant": grant }, once: true });
  }

  /** Sign out of one session. */
  endMySession(id: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/me/sessions/{id}", ids: { "id": id } });
  }

  /** Sign out of all sessions, including this one, and end your logins. */
  endMySessions(): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/me/sessions" });
  }

  /** End a raise early, which lowers the limit; a lead may end what a lead has given or cut. */
  endRaise(account: string, id: string, raise: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/accounts/{account}/assignments/{id}/raises/{raise}", ids: { "account": account, "id": id, "raise": raise } });
  }

  /** Erase a member or an end user from every node, permanently; amounts and hashes stay. With dry_run, only say what would be removed and what would remain. */
  erasePerson(account: string, body: c.ErasureRequest): Promise<c.Erasure> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/erasures", ids: { "account": account }, body, once: true });
  }

  /** Explain whether a member or token has a permission on an entity; callers can always ask about themselves, and about others if they can read members there. */
  explain(account: string, body: c.Question, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Explanation> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/explain", ids: { "account": account }, body, query });
  }

  /** Finalize a month: its statement never changes, and what arrives later is an adjustment of the next. */
  finalizeStatement(account: string, body: c.FinalizeStatement): Promise<c.Statement> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/statements", ids: { "account": account }, body, once: true });
  }

  /** Add a passkey: the body is the browser's credential, with an optional name. */
  finishMyPasskey(body: Record<string, unknown>): Promise<c.Passkey> {
    return this._json({ method: "POST", path: "/v1/me/passkeys/finish", body, once: true });
  }

  /** Sign in with a passkey: the body is the browser's credential. */
  finishPasskey(body: Record<string, unknown>): Promise<c.SignedIn> {
    return this._json({ method: "POST", path: "/v1/session/passkey/finish", body, once: true });
  }

  /** Forfeit the leases of a dead or removed node whose disk is gone; charge says whether they count as used or are released, but prepaid credits are always released. */
  forfeitNode(id: string, body: c.ForfeitNode): Promise<c.Cluster> {
    return this._json({ method: "POST", path: "/v1/cluster/nodes/{id}/forfeit", ids: { "id": id }, body, once: true });
  }

  /** Forget a value with its budgets and exceptions; its next call starts with full budgets. */
  forgetSubjectValue(account: string, id: string, query: { "customer"?: string; "value": string }): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/accounts/{account}/defaults/{id}/subjects", ids: { "account": account, "id": id }, query });
  }

  /** Mail a link to reset a password; the response is the same whether or not the address has one. */
  forgotPassword(body: c.ForgotPassword): Promise<void> {
    return this._send({ method: "POST", path: "/v1/password/forgot", body, once: true });
  }

  /** Freeze an account: refuse all its checks; events are still recorded. */
  freezeAccount(account: string): Promise<c.Account> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/freeze", ids: { "account": account }, once: true });
  }

  /** Get an account. */
  getAccount(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Account> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}", ids: { "account": account }, query });
  }

  /** Get a cost report, without its admin key. */
  getAccountCostReport(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.CostReport> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/cost-reports/{id}", ids: { "account": account, "id": id }, query });
  }

  /** Get one of an account's MCP servers, without its secrets. */
  getAccountMcpServer(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.MCPServer> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/mcp-servers/{id}", ids: { "account": account, "id": id }, query });
  }

  /** Get an account's own provider, without its credential. */
  getAccountProvider(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Provider> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/providers/{id}", ids: { "account": account, "id": id }, query });
  }

  /** Get a budget. */
  getAssignment(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Assignment> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/assignments/{id}", ids: { "account": account, "id": id }, query });
  }

  /** Get a signed checkpoint of an account's audit trail; store it elsewhere, and verify the trail against it later. */
  getAuditCheckpoint(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<string> {
    return this._text({ method: "GET", path: "/v1/accounts/{account}/audit/checkpoint", ids: { "account": account }, query });
  }

  /** The public key that verifies checkpoints of audit trails, the same on every node; needs no token. */
  getAuditKey(query?: { "consistency"?: "linearizable" | "stale" }): Promise<string> {
    return this._text({ method: "GET", path: "/v1/audit/key", query });
  }

  /** When a scheduled backup last succeeded, and last failed. */
  getBackupStatus(query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.BackupStatus> {
    return this._json({ method: "GET", path: "/v1/cluster/backup", query });
  }

  /** Get whom an entity's part of a statement is addressed to; if it is empty, that is the account's buyer. */
  getBuyer(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Party> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/buyers/{id}", ids: { "account": account, "id": id }, query });
  }

  /** What misses of prompt caches have cost in coding agents' calls. */
  getCacheUsage(account: string, query?: { "consistency"?: "linearizable" | "stale"; "group_by"?: string; "from"?: string | Date; "to"?: string | Date; "entity"?: string; "member"?: string; "subject"?: string; "model"?: string; "provider"?: string; "cause"?: "idle" | "switched" | "other"; "limit"?: c.Integer; "calls"?: c.Integer }): Promise<c.CacheUsage> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/usage/cache", ids: { "account": account }, query });
  }

  /** The limits of the cluster and its accounts that are at least 80% reached, such as a default's subjects. */
  getCapacity(query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Capacity> {
    return this._json({ method: "GET", path: "/v1/cluster/capacity", query });
  }

  /** Get an entity and its ancestors, root first, with every budget that its calls are charged to. */
  getChain(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale"; "period"?: "current" }): Promise<c.ListKin> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/entities/{id}/chain", ids: { "account": account, "id": id }, query });
  }

  /** Get a channel, without its secret. */
  getChannel(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Channel> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/channels/{id}", ids: { "account": account, "id": id }, query });
  }

  /** The cluster as this node sees it. */
  getCluster(query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Cluster> {
    return this._json({ method: "GET", path: "/v1/cluster", query });
  }

  /** Get a cost report, without its admin key; for the cluster's providers. */
  getCostReport(id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.CostReport> {
    return this._json({ method: "GET", path: "/v1/cost-reports/{id}", ids: { "id": id }, query });
  }

  /** Get a debit. */
  getCreditDebit(account: string, id: string, debit: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.CreditDebit> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/assignments/{id}/credit-debits/{debit}", ids: { "account": account, "id": id, "debit": debit }, query });
  }

  /** Get a credit grant with what remains of it. */
  getCreditGrant(account: string, id: string, grant: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.CreditGrant> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/assignments/{id}/credit-grants/{grant}", ids: { "account": account, "id": id, "grant": grant }, query });
  }

  /** A month's credits in money: sold, earned, lapsed and deferred, with model cost and margin; losses come first. */
  getCreditRevenue(account: string, query?: { "consistency"?: "linearizable" | "stale"; "month"?: string; "by"?: string; "entity"?: string; "capability"?: string; "limit"?: c.Integer; "after"?: string }): Promise<c.CreditRevenue> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/credit-revenue", ids: { "account": account }, query });
  }

  /** Get a default. */
  getDefault(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Default> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/defaults/{id}", ids: { "account": account, "id": id }, query });
  }

  /** Get how far the purge of a deleted account has come. */
  getDeletion(id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Deletion> {
    return this._json({ method: "GET", path: "/v1/deletions/{id}", ids: { "id": id }, query });
  }

  /** Get the account's SCIM directory and its groups. */
  getDirectory(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Directory> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/scim", ids: { "account": account }, query });
  }

  /** Get an entity. */
  getEntity(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Entity> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/entities/{id}", ids: { "account": account, "id": id }, query });
  }

  /** Get a customer's plan, balance, period and next change. */
  getEntityPlan(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.EntityPlan> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/entities/{id}/plan", ids: { "account": account, "id": id }, query });
  }

  /** List the policies that are bound to an entity itself. */
  getEntityPolicies(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.EntityPolicies> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/entities/{id}/policies", ids: { "account": account, "id": id }, query });
  }

  /** Forecast this month's usage from that of the last 14 days, of which the highest counts as the second highest; vendors' usage goes on as on its known days. */
  getForecast(account: string, query?: { "consistency"?: "linearizable" | "stale"; "capability"?: string; "entity"?: string; "model"?: string }): Promise<c.Forecast> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/usage/forecast", ids: { "account": account }, query });
  }

  /** List the groupings of usage that the caller may choose, without the entity types and tags that are not in use. */
  getGroupingChoices(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "member"?: string }): Promise<c.Choices> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/choices/groupings", ids: { "account": account }, query });
  }

  /** Get one of an account's guardrails, without its secrets. */
  getGuardrail(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Guardrail> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/guardrails/{id}", ids: { "account": account, "id": id }, query });
  }

  /** Whether a node is down or the quorum is lost, as this node sees it; it needs no leader. */
  getHealth(query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Health> {
    return this._json({ method: "GET", path: "/v1/cluster/health", query });
  }

  /** 200 while the process is up. */
  getHealthz(): Promise<unknown> {
    return this._json({ method: "GET", path: "/healthz" });
  }

  /** The caller's own budgets, keys and spend, and where the caller may make keys; for members. */
  getHome(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Home> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/me", ids: { "account": account }, query });
  }

  /** Get an identity provider, without its secret. */
  getIdentityProvider(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.IdentityProvider> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/identity-providers/{id}", ids: { "account": account, "id": id }, query });
  }

  /** Get the account's invoice settings: parties, numbers, currency, close lag, layout. */
  getInvoiceSettings(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.InvoiceSettings> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/invoice", ids: { "account": account }, query });
  }

  /** Get an API key, without its secret. */
  getKey(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Key> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/keys/{id}", ids: { "account": account, "id": id }, query });
  }

  /** Get the longest life that policies allow a new key. */
  getKeyLifeChoices(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "own"?: boolean; "policies"?: Array<string> | null }): Promise<c.Choices> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/choices/key-life", ids: { "account": account }, query });
  }

  /** The sum of all ledger lines that match the list's filters, corrections included. */
  getLedgerTotal(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "key"?: string; "model"?: string; "member"?: string; "subject"?: string; "capability"?: string; "event_id"?: string; "from"?: string | Date; "to"?: string | Date; "unattributed"?: boolean; "unpriced"?: boolean; "uncertain"?: boolean; "basis"?: "told" | "counted" | "held" }): Promise<c.LedgerTotal> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/ledger/total", ids: { "account": account }, query });
  }

  /** Get one of the cluster's MCP servers, without its secrets. */
  getMcpServer(id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.MCPServer> {
    return this._json({ method: "GET", path: "/v1/mcp-servers/{id}", ids: { "id": id }, query });
  }

  /** Get the caller, their permissions in each account, and the console pages that they can open. */
  getMe(query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Me> {
    return this._json({ method: "GET", path: "/v1/me", query });
  }

  /** Get a member; members can always read themselves. */
  getMember(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Member> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/members/{id}", ids: { "account": account, "id": id }, query });
  }

  /** A member's budgets, keys, spend by day and model, latest calls and refusals; for the member, and for those who may read members and the ledger wherever the member has a role. */
  getMemberActivity(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Activity> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/members/{id}/activity", ids: { "account": account, "id": id }, query });
  }

  /** Prometheus metrics of this node; spend only with a token for all accounts. */
  getMetrics(): Promise<string> {
    return this._text({ method: "GET", path: "/metrics" });
  }

  /** Get the login that waits for a code; five wrong codes lock you out temporarily. */
  getMyLoginRequest(code: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.LoginRequest> {
    return this._json({ method: "GET", path: "/v1/me/login-requests/{code}", ids: { "code": code }, query });
  }

  /** Whether the caller has subscribed to the weekly summary; for members. */
  getMySummary(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.SummarySubscription> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/me/weekly-summary", ids: { "account": account }, query });
  }

  /** This document. */
  getOpenapi(): Promise<unknown> {
    return this._json({ method: "GET", path: "/openapi.json" });
  }

  /** Show by how much calls exceeded their reservations and the budget's limit in this period, by cause. */
  getOverspend(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Overspend> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/assignments/{id}/overspend", ids: { "account": account, "id": id }, query });
  }

  /** Get a policy. */
  getPolicy(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Policy> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/policies/{id}", ids: { "account": account, "id": id }, query });
  }

  /** List a policy's bindings. */
  getPolicyBindings(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Bindings> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/policies/{id}/bindings", ids: { "account": account, "id": id }, query });
  }

  /** Summarize the price book's three sources: overrides, imported and built-in prices. */
  getPriceLayers(query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.PriceLayers> {
    return this._json({ method: "GET", path: "/v1/prices/layers", query });
  }

  /** The imported prices: the version effective now, or another, and a list of all. */
  getPrices(query?: { "consistency"?: "linearizable" | "stale"; "version"?: c.Integer; "model"?: string; "at"?: string | Date }): Promise<c.PriceBook> {
    return this._json({ method: "GET", path: "/v1/prices", query });
  }

  /** Get a provider of the cluster, without its credential. */
  getProvider(id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Provider> {
    return this._json({ method: "GET", path: "/v1/providers/{id}", ids: { "id": id }, query });
  }

  /** 200 while this node can serve checks; otherwise 503 with the reason. */
  getReadyz(): Promise<unknown> {
    return this._json({ method: "GET", path: "/readyz" });
  }

  /** What the holder of a request's budget has spent today and this month, by model; for those who may decide it, or read that ledger. */
  getRequestSpend(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.RequestSpend> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/requests/{id}/spend", ids: { "account": account, "id": id }, query });
  }

  /** Get the account's ledger retention, what was dropped, and the ledger's size on this node's disk. */
  getRetention(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Retention> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/retention", ids: { "account": account }, query });
  }

  /** List the roles that the caller may give, and where. */
  getRoleChoices(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Choices> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/choices/roles", ids: { "account": account }, query });
  }

  /** Which nodes have removed the bytes of erased and purged data from their disks. */
  getScrub(query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Scrub> {
    return this._json({ method: "GET", path: "/v1/cluster/scrub", query });
  }

  /** Get the current session. */
  getSession(query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.SignedIn> {
    return this._json({ method: "GET", path: "/v1/session", query });
  }

  /** Get a sink, without the values of its headers. */
  getSink(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Sink> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/sinks/{id}", ids: { "account": account, "id": id }, query });
  }

  /** A finalized statement, or an entity's part of it, as JSON, CSV, HTML to be printed, or PDF. */
  getStatement(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "vendors"?: boolean }): Promise<c.Statement> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/statements/{id}", ids: { "account": account, "id": id }, query });
  }

  /** Report each team's leads, headcount, budget, spend and forecast, as far as the caller may read them. */
  getTeamSpend(account: string, query?: { "consistency"?: "linearizable" | "stale"; "type"?: "team" | "project" }): Promise<c.TeamReport> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/team-spend", ids: { "account": account }, query });
  }

  /** List entities with their usage, limit and what they can spend, or their budgets, filtered and sorted; archived entities are omitted. */
  getTree(account: string, query?: { "consistency"?: "linearizable" | "stale"; "rows"?: "budgets" | "entities"; "entity_types"?: Array<string>; "capabilities"?: Array<string>; "search"?: string; "subtree"?: string; "depth"?: c.Integer; "min_utilization"?: string; "scope"?: "all" | "unscoped" | "scoped"; "subjects"?: boolean; "live_keys"?: boolean; "spendable"?: boolean; "sort_by"?: "utilization" | "used" | "limit" | "id" | "created_at"; "order"?: "asc" | "desc"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListTreeRow> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/tree", ids: { "account": account }, query });
  }

  /** Get a trust. */
  getTrust(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Trust> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/trusts/{id}", ids: { "account": account, "id": id }, query });
  }

  /** Why spend has changed since a base period, as drivers that add up to the difference. */
  getUsageChange(account: string, query?: { "consistency"?: "linearizable" | "stale"; "from"?: string | Date; "to"?: string | Date; "base_from"?: string | Date; "base_to"?: string | Date; "entity"?: string; "entity_type"?: string; "member"?: string; "subject"?: string; "model"?: string }): Promise<c.UsageChange> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/usage/change", ids: { "account": account }, query });
  }

  /** The subjects and tags that calls have named in this month or the last, by which usage can be grouped. */
  getUsageSubjects(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string }): Promise<c.UsageSubjects> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/usage/subjects", ids: { "account": account }, query });
  }

  /** Make a member's own key a shared key of its entity, which works whatever becomes of the member. */
  handOverKey(account: string, id: string): Promise<c.Key> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/keys/{id}/hand-over", ids: { "account": account, "id": id }, once: true });
  }

  /** Book a vendor's bill by person and team, or preview that; if a row is wrong, nothing is written. */
  importBill(account: string, body: c.BillImport): Promise<c.ImportedBill> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/bill-imports", ids: { "account": account }, body, once: true });
  }

  /** Create an API key from the SHA-256 of a secret that another gateway issued. */
  importKey(body: c.KeyImport): Promise<c.Key> {
    return this._json({ method: "POST", path: "/v1/keys/import", body, once: true });
  }

  /** Invite and move members so that they match a spreadsheet, or preview that; if a row is wrong, nothing is written. */
  importMembers(account: string, body: c.MemberImport): Promise<c.ImportedMembers> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/member-imports", ids: { "account": account }, body, once: true });
  }

  /** Who is invited to which account, by whom and with which roles; the invitation stays usable. */
  inspectInvitation(body: c.InvitationQuery, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.InvitationDetails> {
    return this._json({ method: "POST", path: "/v1/invitations/inspect", body, query });
  }

  /** Invite a member, or add roles to an existing one; a new invitation replaces the previous one. */
  inviteMember(account: string, body: c.Member): Promise<c.Member> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/members", ids: { "account": account }, body, once: true });
  }

  /** Iterates over the items of all pages. An account's own audit trail, newest first; streams as /v1/audit does. */
  iterAccountAudit(account: string, query?: { "consistency"?: "linearizable" | "stale"; "action"?: string; "actor"?: string; "with_sign_ins"?: boolean; "target"?: string; "search"?: string; "outcome"?: "ok" | "refused"; "from"?: string | Date; "to"?: string | Date; "order"?: "asc" | "desc"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.AuditEntry, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/audit", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List the last 30 runs of a cost report, newest first. */
  iterAccountCostReportRuns(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.CostReportRun, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/cost-reports/{id}/runs", ids: { "account": account, "id": id }, query });
  }

  /** Iterates over the items of all pages. List the cost reports that are reconciled daily. */
  iterAccountCostReports(account: string, query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.CostReport, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/cost-reports", ids: { "account": account }, query });
  }

  /** Iterates over the items of all pages. Errors and latency of an account's requests in the last hour, by MCP server; nodes keep them in memory. */
  iterAccountMcpServerHealth(account: string, query?: { "consistency"?: "linearizable" | "stale"; "unsolved"?: boolean }): AsyncGenerator<c.ServiceHealth, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/mcp-server-health", ids: { "account": account }, query });
  }

  /** Iterates over the items of all pages. List an account's MCP servers, without their secrets. */
  iterAccountMcpServers(account: string, query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.MCPServer, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/mcp-servers", ids: { "account": account }, query });
  }

  /** Iterates over the items of all pages. Errors and latency of an account's requests in the last hour, by provider; nodes keep them in memory. */
  iterAccountProviderHealth(account: string, query?: { "consistency"?: "linearizable" | "stale"; "unsolved"?: boolean }): AsyncGenerator<c.ProviderHealth, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/provider-health", ids: { "account": account }, query });
  }

  /** Iterates over the items of all pages. List an account's own providers, which are tried before the cluster's. */
  iterAccountProviders(account: string, query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.Provider, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/providers", ids: { "account": account }, query });
  }

  /** Iterates over the items of all pages. Errors, latency and dropped records in the last hour, which nodes keep in memory, of an account's log exports. */
  iterAccountSinkHealth(account: string, query?: { "consistency"?: "linearizable" | "stale"; "unsolved"?: boolean }): AsyncGenerator<c.ServiceHealth, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/sink-health", ids: { "account": account }, query });
  }

  /** Iterates over the items of all pages. List the caller's accounts with spend, balance and utilization, searched and sorted. */
  iterAccountSummaries(query?: { "consistency"?: "linearizable" | "stale"; "search"?: string; "capability"?: string; "sort_by"?: "id" | "name" | "spend" | "balance" | "utilization"; "order"?: "asc" | "desc"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.Summary, void> {
    return this._iterate({ method: "GET", path: "/v1/account-summaries", query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List accounts. */
  iterAccounts(query?: { "consistency"?: "linearizable" | "stale"; "search"?: string; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.Account, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts", query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List alerts, newest first: thresholds, exhausted budgets, keys, statements; the latest 10,000. */
  iterAlerts(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "event"?: string; "unsolved"?: boolean; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.Alert, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/alerts", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List an account's budgets, oldest first. */
  iterAssignments(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "capability"?: string; "subject"?: string; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.Assignment, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/assignments", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. Who changed what, newest first; a token of one account sees that account's, and the operators' account also the changes of shared providers, prices and nodes. Accept: application/x-ndjson streams all of it, and with profile=ocsf as OCSF events; text/csv streams the times and sentences. */
  iterAudit(query?: { "consistency"?: "linearizable" | "stale"; "account"?: string; "action"?: string; "actor"?: string; "with_sign_ins"?: boolean; "target"?: string; "search"?: string; "outcome"?: "ok" | "refused"; "from"?: string | Date; "to"?: string | Date; "order"?: "asc" | "desc"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.AuditEntry, void> {
    return this._iterate({ method: "GET", path: "/v1/audit", query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List budgets' balances: used, leased and in_doubt are exact at the response's index; reserved and available are at most a second old. */
  iterBalances(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "capability"?: string; "subject"?: string; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.Balance, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/balances", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List the vendors whose bills are booked, and the day up to which each is known. */
  iterBills(account: string, query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.BookedBill, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/bills", ids: { "account": account }, query });
  }

  /** Iterates over the items of all pages. List capabilities, built-in ones included. */
  iterCapabilities(query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.Capability, void> {
    return this._iterate({ method: "GET", path: "/v1/capabilities", query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List an account's alert channels. */
  iterChannels(account: string, query?: { "consistency"?: "linearizable" | "stale"; "unsolved"?: boolean }): AsyncGenerator<c.Channel, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/channels", ids: { "account": account }, query });
  }

  /** Iterates over the items of all pages. List an entity's children by id, with or without budgets; archived entities are included. */
  iterChildren(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale"; "period"?: "current"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.Kin, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/entities/{id}/children", ids: { "account": account, "id": id }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List the closed periods of all customers, in the order of closing, to catch up on credit.period_closed. */
  iterClosedPeriods(account: string, query?: { "consistency"?: "linearizable" | "stale"; "since"?: string | Date; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.ClosedPeriod, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/closed-periods", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List the last 30 runs of a cost report, newest first; for the cluster's providers. */
  iterCostReportRuns(id: string, query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.CostReportRun, void> {
    return this._iterate({ method: "GET", path: "/v1/cost-reports/{id}/runs", ids: { "id": id }, query });
  }

  /** Iterates over the items of all pages. List the cost reports that are reconciled daily; for the cluster's providers. */
  iterCostReports(query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.CostReport, void> {
    return this._iterate({ method: "GET", path: "/v1/cost-reports", query });
  }

  /** Iterates over the items of all pages. List all debits that a budget has had, newest first. */
  iterCreditDebits(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.CreditDebit, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/assignments/{id}/credit-debits", ids: { "account": account, "id": id }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List all credit grants that a budget has had, newest first. */
  iterCreditGrants(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.CreditGrant, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/assignments/{id}/credit-grants", ids: { "account": account, "id": id }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List what each budget has of its credits, to compare after a restore; a page may be short or empty, and still have a next. */
  iterCreditPositions(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "capability"?: string; "subject"?: string; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.CreditPosition, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/credit-positions", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. A month's credits in money: sold, earned, lapsed and deferred, with model cost and margin; losses come first. */
  iterCreditRevenue(account: string, query?: { "consistency"?: "linearizable" | "stale"; "month"?: string; "by"?: string; "entity"?: string; "capability"?: string; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.RevenueRow, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/credit-revenue", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. Account for a month's credits, by budget: opening balance, granted, used, expired, voided, debited and closing balance. */
  iterCreditStatements(account: string, query?: { "consistency"?: "linearizable" | "stale"; "month"?: string; "entity"?: string; "capability"?: string; "subject"?: string; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.CreditStatement, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/credit-statements", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List an account's default budgets, by id. */
  iterDefaults(account: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string; "inherited"?: boolean }): AsyncGenerator<c.Default, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/defaults", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List the accounts that are deleted or purged. */
  iterDeletions(query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.Deletion, void> {
    return this._iterate({ method: "GET", path: "/v1/deletions", query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. A channel's latest deliveries with their attempts, newest first. */
  iterDeliveries(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.Delivery, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/channels/{id}/deliveries", ids: { "account": account, "id": id }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List an account's entities by id, the root and archived ones included. */
  iterEntities(account: string, query?: { "consistency"?: "linearizable" | "stale"; "type"?: string; "limit"?: c.Integer; "after"?: string; "observing"?: boolean }): AsyncGenerator<c.Entity, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/entities", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List entities, such as customers, with spend, balance and utilization, searched and sorted; archived entities are omitted. */
  iterEntitySummaries(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity_type"?: string; "subtree"?: string; "period"?: "current" | "previous"; "plan"?: string; "search"?: string; "capability"?: string; "sort_by"?: "id" | "name" | "spend" | "balance" | "utilization"; "order"?: "asc" | "desc"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.Summary, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/entity-summaries", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List entity types. */
  iterEntityTypes(query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.EntityType, void> {
    return this._iterate({ method: "GET", path: "/v1/entity-types", query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. Errors and latency of an account's guardrails in the last hour; nodes keep them in memory. */
  iterGuardrailHealth(account: string, query?: { "consistency"?: "linearizable" | "stale"; "unsolved"?: boolean }): AsyncGenerator<c.ServiceHealth, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/guardrail-health", ids: { "account": account }, query });
  }

  /** Iterates over the items of all pages. List an account's guardrails, without their secrets. */
  iterGuardrails(account: string, query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.Guardrail, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/guardrails", ids: { "account": account }, query });
  }

  /** Iterates over the items of all pages. List an account's identity providers, without their secrets. */
  iterIdentityProviders(account: string, query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.IdentityProvider, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/identity-providers", ids: { "account": account }, query });
  }

  /** Iterates over the items of all pages. List an account's API keys by id, without their secrets, revoked ones included; child keys only while they are active. */
  iterKeys(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.Key, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/keys", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List suspended or removed members whose API keys, alert channels or log exports still work. */
  iterLeavers(account: string, query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.Leaver, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/leavers", ids: { "account": account }, query });
  }

  /** Iterates over the items of all pages. The account's ledger, one line per event; Accept: text/csv or application/x-ndjson streams all that match. */
  iterLedger(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "key"?: string; "model"?: string; "member"?: string; "subject"?: string; "capability"?: string; "event_id"?: string; "from"?: string | Date; "to"?: string | Date; "unattributed"?: boolean; "unpriced"?: boolean; "uncertain"?: boolean; "basis"?: "told" | "counted" | "held"; "sort"?: "seq" | "time"; "order"?: "asc" | "desc"; "limit"?: c.Integer; "after"?: string; "spreadsheet"?: boolean }): AsyncGenerator<c.LedgerLine, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/ledger", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. The files that hold the account's sealed ledger lines, oldest first. */
  iterLedgerSegments(account: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.LedgerSegment, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/ledger/segments", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List manual entries, newest first. */
  iterManualEntries(account: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.ManualEntry, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/manual-entries", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. Errors and latency of the cluster's MCP servers in the last hour, over all accounts; nodes keep them in memory. */
  iterMcpServerHealth(query?: { "consistency"?: "linearizable" | "stale"; "unsolved"?: boolean }): AsyncGenerator<c.ServiceHealth, void> {
    return this._iterate({ method: "GET", path: "/v1/mcp-server-health", query });
  }

  /** Iterates over the items of all pages. List the cluster's MCP servers, without their secrets. */
  iterMcpServers(query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.MCPServer, void> {
    return this._iterate({ method: "GET", path: "/v1/mcp-servers", query });
  }

  /** Iterates over the items of all pages. List members with their spend today and this month, their limit and their last call; spend needs what a member's activity needs. */
  iterMemberSpend(account: string, query?: { "consistency"?: "linearizable" | "stale"; "search"?: string; "sort_by"?: "name" | "today" | "month" | "limit" | "last_call" | "last_used_at"; "order"?: "asc" | "desc"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.MemberSpend, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/member-spend", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List an account's members by id, with the roles that the caller may see. */
  iterMembers(account: string, query?: { "consistency"?: "linearizable" | "stale"; "search"?: string; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.Member, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/members", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List current prices by model, each with its source. */
  iterModelPrices(query?: { "consistency"?: "linearizable" | "stale"; "q"?: string; "source"?: "override" | "imported" | "builtin"; "after"?: string; "limit"?: c.Integer }): AsyncGenerator<c.ModelPrice, void> {
    return this._iterate({ method: "GET", path: "/v1/prices/models", query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List the providers that a model's calls may reach, in order; the cluster's only for operators. */
  iterModelRoutes(account: string, query?: { "consistency"?: "linearizable" | "stale"; "model"?: string; "without"?: string; "without_own"?: boolean }): AsyncGenerator<c.ModelRoute, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/model-routes", ids: { "account": account }, query });
  }

  /** Iterates over the items of all pages. List the programs that are logged in as you, newest first. */
  iterMyLogins(query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.Login, void> {
    return this._iterate({ method: "GET", path: "/v1/me/logins", query });
  }

  /** Iterates over the items of all pages. List your passkeys. */
  iterMyPasskeys(query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.Passkey, void> {
    return this._iterate({ method: "GET", path: "/v1/me/passkeys", query });
  }

  /** Iterates over the items of all pages. List your sessions. */
  iterMySessions(query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.Session, void> {
    return this._iterate({ method: "GET", path: "/v1/me/sessions", query });
  }

  /** Iterates over the items of all pages. List your personal tokens, without their secrets. */
  iterMyTokens(query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.PersonalToken, void> {
    return this._iterate({ method: "GET", path: "/v1/me/tokens", query });
  }

  /** Iterates over the items of all pages. List what a customer's periods count as in revenue, newest first: prepaid, open and ended ones. */
  iterPeriodTotals(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.PeriodTotal, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/entities/{id}/plan/totals", ids: { "account": account, "id": id }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List a customer's closed periods, newest first, with what was used, rolled over, expired and is overage. */
  iterPlanPeriods(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.PlanPeriod, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/entities/{id}/plan/periods", ids: { "account": account, "id": id }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List an account's policies by id. */
  iterPolicies(account: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.Policy, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/policies", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. Errors and latency of the cluster's providers in the last hour, over all accounts; nodes keep them in memory. */
  iterProviderHealth(query?: { "consistency"?: "linearizable" | "stale"; "unsolved"?: boolean }): AsyncGenerator<c.ProviderHealth, void> {
    return this._iterate({ method: "GET", path: "/v1/provider-health", query });
  }

  /** Iterates over the items of all pages. List the providers for all accounts, without their credentials. */
  iterProviders(query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.Provider, void> {
    return this._iterate({ method: "GET", path: "/v1/providers", query });
  }

  /** Iterates over the items of all pages. List a budget's active raises, oldest first. */
  iterRaises(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.Raise, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/assignments/{id}/raises", ids: { "account": account, "id": id }, query });
  }

  /** Iterates over the items of all pages. The latest refused checks, and calls that failed at their provider, of all live nodes, newest first; each node keeps its own for 14 days. */
  iterRefusals(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "key"?: string; "code"?: string; "request_id"?: string; "member"?: string; "subject"?: string; "per_caller"?: c.Integer; "to"?: string | Date; "unsolved"?: boolean; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.RefusedCheck, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/refusals", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List the account's latest rejected events from every live node; nodes keep a few in memory. */
  iterRejected(account: string, query?: { "consistency"?: "linearizable" | "stale"; "code"?: string; "limit"?: c.Integer; "unsolved"?: boolean }): AsyncGenerator<c.RejectedEvent, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/rejected", ids: { "account": account }, query });
  }

  /** Iterates over the items of all pages. List the latest rejected events that name an unknown account, from every live node. */
  iterRejectedWithoutAccount(query?: { "consistency"?: "linearizable" | "stale"; "code"?: string; "limit"?: c.Integer }): AsyncGenerator<c.RejectedEvent, void> {
    return this._iterate({ method: "GET", path: "/v1/rejected", query });
  }

  /** Iterates over the items of all pages. List the requests that the caller made or can approve, oldest first. */
  iterRequests(account: string, query?: { "consistency"?: "linearizable" | "stale"; "state"?: "pending" | "approved" | "denied" | "withdrawn" | "expired"; "unsolved"?: boolean; "order"?: "asc" | "desc"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.Request, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/requests", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List an account's roles: the built-in ones, then its own. */
  iterRoles(account: string, query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.Role, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/roles", ids: { "account": account }, query });
  }

  /** Iterates over the items of all pages. List the ids of an account's identity providers, with which SSO starts; empty also for an unknown account. */
  iterSignInProviders(account: string, query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<string, void> {
    return this._iterate({ method: "GET", path: "/v1/session/oidc/{account}", ids: { "account": account }, query });
  }

  /** Iterates over the items of all pages. Errors, latency and dropped records in the last hour, which nodes keep in memory, of the log exports that providers files have for all accounts. */
  iterSinkHealth(query?: { "consistency"?: "linearizable" | "stale"; "unsolved"?: boolean }): AsyncGenerator<c.ServiceHealth, void> {
    return this._iterate({ method: "GET", path: "/v1/sink-health", query });
  }

  /** Iterates over the items of all pages. List an account's log exports (sinks). */
  iterSinks(account: string, query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.Sink, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/sinks", ids: { "account": account }, query });
  }

  /** Iterates over the items of all pages. The account's finalized statements, latest first, without their rows. */
  iterStatements(account: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.StatementHead, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/statements", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List the values of a default's subject with their balances, ascending. */
  iterSubjectValues(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale"; "customer"?: string; "prefix"?: string; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.SubjectValue, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/defaults/{id}/subjects", ids: { "account": account, "id": id }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. Count and sum unattributed events, by the unknown entities that they named. */
  iterSumUnattributed(account: string, query?: { "consistency"?: "linearizable" | "stale"; "from"?: string | Date; "to"?: string | Date; "unsolved"?: boolean; "after"?: string }): AsyncGenerator<c.UnattributedSum, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/unattributed", ids: { "account": account }, query });
  }

  /** Iterates over the items of all pages. Sums of the account's ledger lines by bucket of time and group; exactly what the lines add up to. */
  iterSumUsage(account: string, query?: { "consistency"?: "linearizable" | "stale"; "group_by"?: Array<string> | null; "bucket"?: "minute" | "hour" | "day" | "month"; "from"?: string | Date; "to"?: string | Date; "period"?: "current" | "previous"; "exact"?: boolean; "entity"?: string; "entity_type"?: string; "member"?: string; "subject"?: string; "model"?: string; "capability"?: string; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.UsageSum, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/usage", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List the members who hold a role at a team or a project, by id, each with their own keys that spend outside it. */
  iterTeamMembers(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.TeamMember, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/entities/{id}/members", ids: { "account": account, "id": id }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List access tokens, without their secrets; a token of one account sees that account's. */
  iterTokens(query?: { "consistency"?: "linearizable" | "stale"; "account"?: string; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.Token, void> {
    return this._iterate({ method: "GET", path: "/v1/tokens", query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List entities with their usage, limit and what they can spend, or their budgets, filtered and sorted; archived entities are omitted. */
  iterTree(account: string, query?: { "consistency"?: "linearizable" | "stale"; "rows"?: "budgets" | "entities"; "entity_types"?: Array<string>; "capabilities"?: Array<string>; "search"?: string; "subtree"?: string; "depth"?: c.Integer; "min_utilization"?: string; "scope"?: "all" | "unscoped" | "scoped"; "subjects"?: boolean; "live_keys"?: boolean; "spendable"?: boolean; "sort_by"?: "utilization" | "used" | "limit" | "id" | "created_at"; "order"?: "asc" | "desc"; "limit"?: c.Integer; "after"?: string }): AsyncGenerator<c.TreeRow, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/tree", ids: { "account": account }, query: { limit: 1000, ...query } });
  }

  /** Iterates over the items of all pages. List the issuers whose tokens an account accepts in place of API keys. */
  iterTrusts(account: string, query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.Trust, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/trusts", ids: { "account": account }, query });
  }

  /** Iterates over the items of all pages. The account's lost ledger lines that were written off, oldest first. */
  iterWriteOffs(account: string, query?: { "consistency"?: "linearizable" | "stale" }): AsyncGenerator<c.WriteOff, void> {
    return this._iterate({ method: "GET", path: "/v1/accounts/{account}/ledger/write-offs", ids: { "account": account }, query });
  }

  /** An account's own audit trail, newest first; streams as /v1/audit does. */
  listAccountAudit(account: string, query?: { "consistency"?: "linearizable" | "stale"; "action"?: string; "actor"?: string; "with_sign_ins"?: boolean; "target"?: string; "search"?: string; "outcome"?: "ok" | "refused"; "from"?: string | Date; "to"?: string | Date; "order"?: "asc" | "desc"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListAuditEntry> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/audit", ids: { "account": account }, query });
  }

  /** List the last 30 runs of a cost report, newest first. */
  listAccountCostReportRuns(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListCostReportRun> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/cost-reports/{id}/runs", ids: { "account": account, "id": id }, query });
  }

  /** List the cost reports that are reconciled daily. */
  listAccountCostReports(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListCostReport> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/cost-reports", ids: { "account": account }, query });
  }

  /** Errors and latency of an account's requests in the last hour, by MCP server; nodes keep them in memory. */
  listAccountMcpServerHealth(account: string, query?: { "consistency"?: "linearizable" | "stale"; "unsolved"?: boolean }): Promise<c.ListServiceHealth> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/mcp-server-health", ids: { "account": account }, query });
  }

  /** List an account's MCP servers, without their secrets. */
  listAccountMcpServers(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListMCPServer> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/mcp-servers", ids: { "account": account }, query });
  }

  /** Errors and latency of an account's requests in the last hour, by provider; nodes keep them in memory. */
  listAccountProviderHealth(account: string, query?: { "consistency"?: "linearizable" | "stale"; "unsolved"?: boolean }): Promise<c.ListProviderHealth> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/provider-health", ids: { "account": account }, query });
  }

  /** List an account's own providers, which are tried before the cluster's. */
  listAccountProviders(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListProvider> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/providers", ids: { "account": account }, query });
  }

  /** Errors, latency and dropped records in the last hour, which nodes keep in memory, of an account's log exports. */
  listAccountSinkHealth(account: string, query?: { "consistency"?: "linearizable" | "stale"; "unsolved"?: boolean }): Promise<c.ListServiceHealth> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/sink-health", ids: { "account": account }, query });
  }

  /** List the caller's accounts with spend, balance and utilization, searched and sorted. */
  listAccountSummaries(query?: { "consistency"?: "linearizable" | "stale"; "search"?: string; "capability"?: string; "sort_by"?: "id" | "name" | "spend" | "balance" | "utilization"; "order"?: "asc" | "desc"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListSummary> {
    return this._json({ method: "GET", path: "/v1/account-summaries", query });
  }

  /** List accounts. */
  listAccounts(query?: { "consistency"?: "linearizable" | "stale"; "search"?: string; "limit"?: c.Integer; "after"?: string }): Promise<c.ListAccount> {
    return this._json({ method: "GET", path: "/v1/accounts", query });
  }

  /** List alerts, newest first: thresholds, exhausted budgets, keys, statements; the latest 10,000. */
  listAlerts(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "event"?: string; "unsolved"?: boolean; "limit"?: c.Integer; "after"?: string }): Promise<c.ListAlert> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/alerts", ids: { "account": account }, query });
  }

  /** List an account's budgets, oldest first. */
  listAssignments(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "capability"?: string; "subject"?: string; "limit"?: c.Integer; "after"?: string }): Promise<c.ListAssignment> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/assignments", ids: { "account": account }, query });
  }

  /** Who changed what, newest first; a token of one account sees that account's, and the operators' account also the changes of shared providers, prices and nodes. Accept: application/x-ndjson streams all of it, and with profile=ocsf as OCSF events; text/csv streams the times and sentences. */
  listAudit(query?: { "consistency"?: "linearizable" | "stale"; "account"?: string; "action"?: string; "actor"?: string; "with_sign_ins"?: boolean; "target"?: string; "search"?: string; "outcome"?: "ok" | "refused"; "from"?: string | Date; "to"?: string | Date; "order"?: "asc" | "desc"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListAuditEntry> {
    return this._json({ method: "GET", path: "/v1/audit", query });
  }

  /** List budgets' balances: used, leased and in_doubt are exact at the response's index; reserved and available are at most a second old. */
  listBalances(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "capability"?: string; "subject"?: string; "limit"?: c.Integer; "after"?: string }): Promise<c.ListBalance> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/balances", ids: { "account": account }, query });
  }

  /** List the vendors whose bills are booked, and the day up to which each is known. */
  listBills(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListBookedBill> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/bills", ids: { "account": account }, query });
  }

  /** List capabilities, built-in ones included. */
  listCapabilities(query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListCapability> {
    return this._json({ method: "GET", path: "/v1/capabilities", query });
  }

  /** List an account's alert channels. */
  listChannels(account: string, query?: { "consistency"?: "linearizable" | "stale"; "unsolved"?: boolean }): Promise<c.ListChannel> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/channels", ids: { "account": account }, query });
  }

  /** List an entity's children by id, with or without budgets; archived entities are included. */
  listChildren(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale"; "period"?: "current"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListKin> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/entities/{id}/children", ids: { "account": account, "id": id }, query });
  }

  /** List the closed periods of all customers, in the order of closing, to catch up on credit.period_closed. */
  listClosedPeriods(account: string, query?: { "consistency"?: "linearizable" | "stale"; "since"?: string | Date; "limit"?: c.Integer; "after"?: string }): Promise<c.ListClosedPeriod> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/closed-periods", ids: { "account": account }, query });
  }

  /** List the last 30 runs of a cost report, newest first; for the cluster's providers. */
  listCostReportRuns(id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListCostReportRun> {
    return this._json({ method: "GET", path: "/v1/cost-reports/{id}/runs", ids: { "id": id }, query });
  }

  /** List the cost reports that are reconciled daily; for the cluster's providers. */
  listCostReports(query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListCostReport> {
    return this._json({ method: "GET", path: "/v1/cost-reports", query });
  }

  /** List all debits that a budget has had, newest first. */
  listCreditDebits(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListCreditDebit> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/assignments/{id}/credit-debits", ids: { "account": account, "id": id }, query });
  }

  /** List all credit grants that a budget has had, newest first. */
  listCreditGrants(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListCreditGrant> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/assignments/{id}/credit-grants", ids: { "account": account, "id": id }, query });
  }

  /** List what each budget has of its credits, to compare after a restore; a page may be short or empty, and still have a next. */
  listCreditPositions(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "capability"?: string; "subject"?: string; "limit"?: c.Integer; "after"?: string }): Promise<c.ListCreditPosition> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/credit-positions", ids: { "account": account }, query });
  }

  /** Account for a month's credits, by budget: opening balance, granted, used, expired, voided, debited and closing balance. */
  listCreditStatements(account: string, query?: { "consistency"?: "linearizable" | "stale"; "month"?: string; "entity"?: string; "capability"?: string; "subject"?: string; "limit"?: c.Integer; "after"?: string }): Promise<c.ListCreditStatement> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/credit-statements", ids: { "account": account }, query });
  }

  /** List an account's default budgets, by id. */
  listDefaults(account: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string; "inherited"?: boolean }): Promise<c.ListDefault> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/defaults", ids: { "account": account }, query });
  }

  /** List the accounts that are deleted or purged. */
  listDeletions(query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListDeletion> {
    return this._json({ method: "GET", path: "/v1/deletions", query });
  }

  /** A channel's latest deliveries with their attempts, newest first. */
  listDeliveries(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListDelivery> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/channels/{id}/deliveries", ids: { "account": account, "id": id }, query });
  }

  /** List an account's entities by id, the root and archived ones included. */
  listEntities(account: string, query?: { "consistency"?: "linearizable" | "stale"; "type"?: string; "limit"?: c.Integer; "after"?: string; "observing"?: boolean }): Promise<c.ListEntity> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/entities", ids: { "account": account }, query });
  }

  /** List entities, such as customers, with spend, balance and utilization, searched and sorted; archived entities are omitted. */
  listEntitySummaries(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity_type"?: string; "subtree"?: string; "period"?: "current" | "previous"; "plan"?: string; "search"?: string; "capability"?: string; "sort_by"?: "id" | "name" | "spend" | "balance" | "utilization"; "order"?: "asc" | "desc"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListSummary> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/entity-summaries", ids: { "account": account }, query });
  }

  /** List entity types. */
  listEntityTypes(query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListEntityType> {
    return this._json({ method: "GET", path: "/v1/entity-types", query });
  }

  /** Errors and latency of an account's guardrails in the last hour; nodes keep them in memory. */
  listGuardrailHealth(account: string, query?: { "consistency"?: "linearizable" | "stale"; "unsolved"?: boolean }): Promise<c.ListServiceHealth> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/guardrail-health", ids: { "account": account }, query });
  }

  /** List an account's guardrails, without their secrets. */
  listGuardrails(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListGuardrail> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/guardrails", ids: { "account": account }, query });
  }

  /** List an account's identity providers, without their secrets. */
  listIdentityProviders(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListIdentityProvider> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/identity-providers", ids: { "account": account }, query });
  }

  /** List an account's API keys by id, without their secrets, revoked ones included; child keys only while they are active. */
  listKeys(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "limit"?: c.Integer; "after"?: string }): Promise<c.ListKey> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/keys", ids: { "account": account }, query });
  }

  /** List suspended or removed members whose API keys, alert channels or log exports still work. */
  listLeavers(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListLeaver> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/leavers", ids: { "account": account }, query });
  }

  /** The account's ledger, one line per event; Accept: text/csv or application/x-ndjson streams all that match. */
  listLedger(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "key"?: string; "model"?: string; "member"?: string; "subject"?: string; "capability"?: string; "event_id"?: string; "from"?: string | Date; "to"?: string | Date; "unattributed"?: boolean; "unpriced"?: boolean; "uncertain"?: boolean; "basis"?: "told" | "counted" | "held"; "sort"?: "seq" | "time"; "order"?: "asc" | "desc"; "limit"?: c.Integer; "after"?: string; "spreadsheet"?: boolean }): Promise<c.ListLedgerLine> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/ledger", ids: { "account": account }, query });
  }

  /** The files that hold the account's sealed ledger lines, oldest first. */
  listLedgerSegments(account: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListLedgerSegment> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/ledger/segments", ids: { "account": account }, query });
  }

  /** List manual entries, newest first. */
  listManualEntries(account: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListManualEntry> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/manual-entries", ids: { "account": account }, query });
  }

  /** Errors and latency of the cluster's MCP servers in the last hour, over all accounts; nodes keep them in memory. */
  listMcpServerHealth(query?: { "consistency"?: "linearizable" | "stale"; "unsolved"?: boolean }): Promise<c.ListServiceHealth> {
    return this._json({ method: "GET", path: "/v1/mcp-server-health", query });
  }

  /** List the cluster's MCP servers, without their secrets. */
  listMcpServers(query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListMCPServer> {
    return this._json({ method: "GET", path: "/v1/mcp-servers", query });
  }

  /** List members with their spend today and this month, their limit and their last call; spend needs what a member's activity needs. */
  listMemberSpend(account: string, query?: { "consistency"?: "linearizable" | "stale"; "search"?: string; "sort_by"?: "name" | "today" | "month" | "limit" | "last_call" | "last_used_at"; "order"?: "asc" | "desc"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListMemberSpend> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/member-spend", ids: { "account": account }, query });
  }

  /** List an account's members by id, with the roles that the caller may see. */
  listMembers(account: string, query?: { "consistency"?: "linearizable" | "stale"; "search"?: string; "limit"?: c.Integer; "after"?: string }): Promise<c.ListMember> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/members", ids: { "account": account }, query });
  }

  /** List current prices by model, each with its source. */
  listModelPrices(query?: { "consistency"?: "linearizable" | "stale"; "q"?: string; "source"?: "override" | "imported" | "builtin"; "after"?: string; "limit"?: c.Integer }): Promise<c.ListModelPrice> {
    return this._json({ method: "GET", path: "/v1/prices/models", query });
  }

  /** List the providers that a model's calls may reach, in order; the cluster's only for operators. */
  listModelRoutes(account: string, query?: { "consistency"?: "linearizable" | "stale"; "model"?: string; "without"?: string; "without_own"?: boolean }): Promise<c.ListModelRoute> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/model-routes", ids: { "account": account }, query });
  }

  /** List the programs that are logged in as you, newest first. */
  listMyLogins(query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListLogin> {
    return this._json({ method: "GET", path: "/v1/me/logins", query });
  }

  /** List your passkeys. */
  listMyPasskeys(query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListPasskey> {
    return this._json({ method: "GET", path: "/v1/me/passkeys", query });
  }

  /** List your sessions. */
  listMySessions(query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListSession> {
    return this._json({ method: "GET", path: "/v1/me/sessions", query });
  }

  /** List your personal tokens, without their secrets. */
  listMyTokens(query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListPersonalToken> {
    return this._json({ method: "GET", path: "/v1/me/tokens", query });
  }

  /** The names of entities, keys, budgets, members and tokens, by id; what the caller may not see is left out. */
  listNames(account: string, body: c.NamesQuery, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListName> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/names", ids: { "account": account }, body, query });
  }

  /** List what a customer's periods count as in revenue, newest first: prepaid, open and ended ones. */
  listPeriodTotals(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListPeriodTotal> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/entities/{id}/plan/totals", ids: { "account": account, "id": id }, query });
  }

  /** List a customer's closed periods, newest first, with what was used, rolled over, expired and is overage. */
  listPlanPeriods(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListPlanPeriod> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/entities/{id}/plan/periods", ids: { "account": account, "id": id }, query });
  }

  /** List an account's policies by id. */
  listPolicies(account: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListPolicy> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/policies", ids: { "account": account }, query });
  }

  /** Errors and latency of the cluster's providers in the last hour, over all accounts; nodes keep them in memory. */
  listProviderHealth(query?: { "consistency"?: "linearizable" | "stale"; "unsolved"?: boolean }): Promise<c.ListProviderHealth> {
    return this._json({ method: "GET", path: "/v1/provider-health", query });
  }

  /** List the providers for all accounts, without their credentials. */
  listProviders(query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListProvider> {
    return this._json({ method: "GET", path: "/v1/providers", query });
  }

  /** List a budget's active raises, oldest first. */
  listRaises(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListRaise> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/assignments/{id}/raises", ids: { "account": account, "id": id }, query });
  }

  /** The latest refused checks, and calls that failed at their provider, of all live nodes, newest first; each node keeps its own for 14 days. */
  listRefusals(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "key"?: string; "code"?: string; "request_id"?: string; "member"?: string; "subject"?: string; "per_caller"?: c.Integer; "to"?: string | Date; "unsolved"?: boolean; "limit"?: c.Integer; "after"?: string }): Promise<c.ListRefusedCheck> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/refusals", ids: { "account": account }, query });
  }

  /** List the account's latest rejected events from every live node; nodes keep a few in memory. */
  listRejected(account: string, query?: { "consistency"?: "linearizable" | "stale"; "code"?: string; "limit"?: c.Integer; "unsolved"?: boolean }): Promise<c.RejectedEvents> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/rejected", ids: { "account": account }, query });
  }

  /** List the latest rejected events that name an unknown account, from every live node. */
  listRejectedWithoutAccount(query?: { "consistency"?: "linearizable" | "stale"; "code"?: string; "limit"?: c.Integer }): Promise<c.RejectedEvents> {
    return this._json({ method: "GET", path: "/v1/rejected", query });
  }

  /** List the requests that the caller made or can approve, oldest first. */
  listRequests(account: string, query?: { "consistency"?: "linearizable" | "stale"; "state"?: "pending" | "approved" | "denied" | "withdrawn" | "expired"; "unsolved"?: boolean; "order"?: "asc" | "desc"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListRequest> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/requests", ids: { "account": account }, query });
  }

  /** List an account's roles: the built-in ones, then its own. */
  listRoles(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListRole> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/roles", ids: { "account": account }, query });
  }

  /** List the ids of an account's identity providers, with which SSO starts; empty also for an unknown account. */
  listSignInProviders(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListString> {
    return this._json({ method: "GET", path: "/v1/session/oidc/{account}", ids: { "account": account }, query });
  }

  /** Errors, latency and dropped records in the last hour, which nodes keep in memory, of the log exports that providers files have for all accounts. */
  listSinkHealth(query?: { "consistency"?: "linearizable" | "stale"; "unsolved"?: boolean }): Promise<c.ListServiceHealth> {
    return this._json({ method: "GET", path: "/v1/sink-health", query });
  }

  /** List an account's log exports (sinks). */
  listSinks(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListSink> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/sinks", ids: { "account": account }, query });
  }

  /** The account's finalized statements, latest first, without their rows. */
  listStatements(account: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListStatementHead> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/statements", ids: { "account": account }, query });
  }

  /** List the values of a default's subject with their balances, ascending. */
  listSubjectValues(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale"; "customer"?: string; "prefix"?: string; "limit"?: c.Integer; "after"?: string }): Promise<c.ListSubjectValue> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/defaults/{id}/subjects", ids: { "account": account, "id": id }, query });
  }

  /** List the members who hold a role at a team or a project, by id, each with their own keys that spend outside it. */
  listTeamMembers(account: string, id: string, query?: { "consistency"?: "linearizable" | "stale"; "limit"?: c.Integer; "after"?: string }): Promise<c.ListTeamMember> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/entities/{id}/members", ids: { "account": account, "id": id }, query });
  }

  /** List access tokens, without their secrets; a token of one account sees that account's. */
  listTokens(query?: { "consistency"?: "linearizable" | "stale"; "account"?: string; "limit"?: c.Integer; "after"?: string }): Promise<c.ListToken> {
    return this._json({ method: "GET", path: "/v1/tokens", query });
  }

  /** List the issuers whose tokens an account accepts in place of API keys. */
  listTrusts(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListTrust> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/trusts", ids: { "account": account }, query });
  }

  /** The account's lost ledger lines that were written off, oldest first. */
  listWriteOffs(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListWriteOff> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/ledger/write-offs", ids: { "account": account }, query });
  }

  /** Find the keys of secrets by their SHA-256, in all accounts. */
  lookUpKeys(body: c.KeyLookup, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListKeyMatch> {
    return this._json({ method: "POST", path: "/v1/keys/lookup", body, query });
  }

  /** Acknowledge that all lines up to one have been copied elsewhere. */
  markExported(account: string, body: c.ExportMark): Promise<c.Retention> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/retention/exported", ids: { "account": account }, body, once: true });
  }

  /** Merge a price map into the imported prices; the models that it does not name stay. */
  mergePrices(body: Record<string, Record<string, unknown>>, query?: { "effective_at"?: string | Date }): Promise<c.StoredPrices> {
    return this._json({ method: "PATCH", path: "/v1/prices", body, query, once: true });
  }

  /** Move an entity with its subtree to another parent. */
  moveEntity(account: string, id: string, body: c.MoveEntity): Promise<c.Entity> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/entities/{id}/move", ids: { "account": account, "id": id }, body, once: true });
  }

  /** Charge a shared key to another entity from now on; it keeps its secret, budgets and policies. */
  moveKey(account: string, id: string, body: c.KeyMove): Promise<c.Key> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/keys/{id}/move", ids: { "account": account, "id": id }, body, once: true });
  }

  /** Move a member to another team or project with their own keys and logins, on every node when the call returns; past usage stays. */
  moveMember(account: string, id: string, body: c.MemberMove): Promise<c.Member> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/members/{id}/move", ids: { "account": account, "id": id }, body, once: true });
  }

  /** Begin 2FA setup: get a secret for an authenticator app; codes are required once the first is confirmed, and an earlier app works until then. */
  offerTotp(): Promise<c.TOTP> {
    return this._json({ method: "POST", path: "/v1/me/totp", once: true });
  }

  /** Preview a statement for a month or any range, without finalizing it. */
  previewStatement(account: string, query?: { "consistency"?: "linearizable" | "stale"; "vendors"?: boolean; "month"?: string; "from"?: string | Date; "to"?: string | Date; "entity"?: string; "entity_type"?: string; "depth"?: c.Integer; "group_by"?: string; "merge_models"?: boolean }): Promise<c.Statement> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/statements/preview", ids: { "account": account }, query });
  }

  /** Preview a change without making it. The preview needs the same permissions as the real change, and returns the same errors. */
  previewWrite(body: c.PreviewRequest, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Preview> {
    return this._json({ method: "POST", path: "/v1/preview", body, query });
  }

  /** Create an account, or change its name or time zone. */
  putAccount(account: string, body: c.Account, options?: PutOptions): Promise<c.Account> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}", ids: { "account": account }, body, createOnly: options?.createOnly });
  }

  /** Reconcile the ledger daily with a provider's cost report, starting now. */
  putAccountCostReport(account: string, id: string, body: c.CostReport, options?: PutOptions): Promise<c.CostReport> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/cost-reports/{id}", ids: { "account": account, "id": id }, body, createOnly: options?.createOnly });
  }

  /** Create or replace one of an account's MCP servers; omit its secrets to keep them, if the URL is unchanged. */
  putAccountMcpServer(account: string, id: string, body: c.MCPServer, options?: PutOptions): Promise<c.MCPServer> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/mcp-servers/{id}", ids: { "account": account, "id": id }, body, createOnly: options?.createOnly });
  }

  /** Create or replace an account's own provider; omit the credential to keep it, if kind and base URL are unchanged. */
  putAccountProvider(account: string, id: string, body: c.Provider, options?: PutOptions): Promise<c.Provider> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/providers/{id}", ids: { "account": account, "id": id }, body, createOnly: options?.createOnly });
  }

  /** Create or change budgets, all or none; a budget is identified by its entity, subject, capability, scope, models and cadence. */
  putAssignments(account: string, body: c.Assignments, options?: PutOptions): Promise<c.Assignments> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/assignments", ids: { "account": account }, body, createOnly: options?.createOnly });
  }

  /** Set whom an entity's part of the next statements is addressed to; an empty body clears it. statement:read with member:write is enough, too. */
  putBuyer(account: string, id: string, body: c.Party, options?: PutOptions): Promise<c.Party> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/buyers/{id}", ids: { "account": account, "id": id }, body, createOnly: options?.createOnly });
  }

  /** Create or change capabilities, all or none. */
  putCapabilities(body: c.Capabilities, options?: PutOptions): Promise<c.Capabilities> {
    return this._json({ method: "PUT", path: "/v1/capabilities", body, createOnly: options?.createOnly });
  }

  /** Create or change an alert channel: a webhook, Slack or email. A new webhook's secret is returned only once. */
  putChannel(account: string, id: string, body: c.Channel, options?: PutOptions): Promise<c.Channel> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/channels/{id}", ids: { "account": account, "id": id }, body, createOnly: options?.createOnly });
  }

  /** Reconcile the ledger daily with a provider's cost report, starting now; for the cluster's providers. */
  putCostReport(id: string, body: c.CostReport, options?: PutOptions): Promise<c.CostReport> {
    return this._json({ method: "PUT", path: "/v1/cost-reports/{id}", ids: { "id": id }, body, createOnly: options?.createOnly });
  }

  /** Take credits back, also spent ones; the balance may go below zero, and the same request again changes nothing. */
  putCreditDebit(account: string, id: string, debit: string, body: c.CreditDebit, options?: PutOptions): Promise<c.CreditDebit> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/assignments/{id}/credit-debits/{debit}", ids: { "account": account, "id": id, "debit": debit }, body, createOnly: options?.createOnly });
  }

  /** Grant credits to a budget that never resets; they count on every node when the call returns, and the same request again changes nothing. */
  putCreditGrant(account: string, id: string, grant: string, body: c.CreditGrant, options?: PutOptions): Promise<c.CreditGrant> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/assignments/{id}/credit-grants/{grant}", ids: { "account": account, "id": id, "grant": grant }, body, createOnly: options?.createOnly });
  }

  /** Give each entity of a type, or each value of a subject, its own budgets. */
  putDefault(account: string, id: string, body: c.Default, options?: PutOptions): Promise<c.Default> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/defaults/{id}", ids: { "account": account, "id": id }, body, createOnly: options?.createOnly });
  }

  /** Connect a SCIM directory and map its groups to roles; the first response has its token. */
  putDirectory(account: string, body: c.Directory, options?: PutOptions): Promise<c.Directory> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/scim", ids: { "account": account }, body, createOnly: options?.createOnly, once: true });
  }

  /** Create or change entities, all or none; ledger:book changes only metadata.cost_center. */
  putEntities(account: string, body: c.Entities, options?: PutOptions): Promise<c.Entities> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/entities", ids: { "account": account }, body, createOnly: options?.createOnly });
  }

  /** Put a customer on a plan, or change, pause or cancel it; the body is the wanted result, and safe to repeat. */
  putEntityPlan(account: string, id: string, body: c.EntityPlan, options?: PutOptions): Promise<c.EntityPlan> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/entities/{id}/plan", ids: { "account": account, "id": id }, body, createOnly: options?.createOnly });
  }

  /** Set the plans of up to 1,000 customers, all or none. */
  putEntityPlans(account: string, body: c.EntityPlans, options?: PutOptions): Promise<c.EntityPlans> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/entity-plans", ids: { "account": account }, body, createOnly: options?.createOnly });
  }

  /** Replace an entity's policies in one step; budgets with the same capability, cadence and models keep their usage. */
  putEntityPolicies(account: string, id: string, body: c.EntityPolicies, options?: PutOptions): Promise<c.EntityPolicies> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/entities/{id}/policies", ids: { "account": account, "id": id }, body, createOnly: options?.createOnly });
  }

  /** Create or change entity types, all or none. */
  putEntityTypes(body: c.EntityTypes, options?: PutOptions): Promise<c.EntityTypes> {
    return this._json({ method: "PUT", path: "/v1/entity-types", body, createOnly: options?.createOnly });
  }

  /** Turn a budget's guarantee_allocations on or off; needs only the permission to write budgets below its entity. */
  putGuarantee(account: string, id: string, body: c.Guarantee, options?: PutOptions): Promise<c.Assignment> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/assignments/{id}/guarantee", ids: { "account": account, "id": id }, body, createOnly: options?.createOnly });
  }

  /** Create or replace one of an account's guardrails; omit its secrets to keep them, if the URL is unchanged. */
  putGuardrail(account: string, id: string, body: c.Guardrail, options?: PutOptions): Promise<c.Guardrail> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/guardrails/{id}", ids: { "account": account, "id": id }, body, createOnly: options?.createOnly });
  }

  /** Set up SSO for an account with OpenID Connect, with roles mapped from groups. */
  putIdentityProvider(account: string, id: string, body: c.IdentityProvider, options?: PutOptions): Promise<c.IdentityProvider> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/identity-providers/{id}", ids: { "account": account, "id": id }, body, createOnly: options?.createOnly });
  }

  /** Replace the invoice settings; finalized statements do not change. */
  putInvoiceSettings(account: string, body: c.InvoiceSettings, options?: PutOptions): Promise<c.InvoiceSettings> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/invoice", ids: { "account": account }, body, createOnly: options?.createOnly });
  }

  /** Change a key's name, expiry, policies and budgets; omitted fields are unchanged. */
  putKey(account: string, id: string, body: c.Key, options?: PutOptions): Promise<c.Key> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/keys/{id}", ids: { "account": account, "id": id }, body, createOnly: options?.createOnly });
  }

  /** Create or replace one of the cluster's MCP servers; omit its secrets to keep them, if the URL is unchanged. */
  putMcpServer(id: string, body: c.MCPServer, options?: PutOptions): Promise<c.MCPServer> {
    return this._json({ method: "PUT", path: "/v1/mcp-servers/{id}", ids: { "id": id }, body, createOnly: options?.createOnly });
  }

  /** Replace a member's roles, as far as the caller may see them; what is taken away is gone on every node when the call returns. */
  putMemberRoles(account: string, id: string, body: c.MemberRoles, options?: PutOptions): Promise<c.Member> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/members/{id}/roles", ids: { "account": account, "id": id }, body, createOnly: options?.createOnly });
  }

  /** Change your password; all other sessions, all logins and all personal tokens end. */
  putMyPassword(body: c.NewPassword, options?: PutOptions): Promise<void> {
    return this._send({ method: "PUT", path: "/v1/me/password", body, createOnly: options?.createOnly, once: true });
  }

  /** Have the account's weekly summary mailed to the caller, or stop that; for members, who also need ledger:read and assignment:read. */
  putMySummary(account: string, body: c.SummarySubscription, options?: PutOptions): Promise<c.SummarySubscription> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/me/weekly-summary", ids: { "account": account }, body, createOnly: options?.createOnly });
  }

  /** State what a customer has paid for a period; it moves no credits, books the difference in the present month, and is safe to repeat. */
  putPeriodTotal(account: string, id: string, body: c.PeriodPayment, options?: PutOptions): Promise<c.PeriodTotal> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/entities/{id}/plan/total", ids: { "account": account, "id": id }, body, createOnly: options?.createOnly });
  }

  /** Create a policy or replace one; its bindings stay. */
  putPolicy(account: string, id: string, body: c.Policy, options?: PutOptions): Promise<c.Policy> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/policies/{id}", ids: { "account": account, "id": id }, body, createOnly: options?.createOnly });
  }

  /** Replace a policy's bindings to keys and entities in one write; bindings that the caller cannot read are kept. */
  putPolicyBindings(account: string, id: string, body: c.Bindings, options?: PutOptions): Promise<c.Bindings> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/policies/{id}/bindings", ids: { "account": account, "id": id }, body, createOnly: options?.createOnly });
  }

  /** Take a percentage off one seller's imported and built-in prices, from now on. */
  putPriceDiscount(name: string, body: c.PriceDiscount, options?: PutOptions): Promise<c.PriceDiscount> {
    return this._json({ method: "PUT", path: "/v1/prices/discounts/{name}", ids: { "name": name }, body, createOnly: options?.createOnly });
  }

  /** Set a model's prices, above the imported and built-in ones. */
  putPriceOverride(model: string, body: Record<string, unknown>, query?: { "effective_at"?: string | Date }, options?: PutOptions): Promise<c.PriceOverride> {
    return this._json({ method: "PUT", path: "/v1/prices/overrides/{model}", ids: { "model": model }, body, query, createOnly: options?.createOnly });
  }

  /** Have the leader merge a price map into the imported prices daily, or stop that. */
  putPriceRefresh(body: c.PriceRefresh, options?: PutOptions): Promise<c.PriceRefresh> {
    return this._json({ method: "PUT", path: "/v1/prices/refresh", body, createOnly: options?.createOnly });
  }

  /** Replace the imported prices with a price map in LiteLLM's format, of at most 32 MiB. */
  putPrices(body: Record<string, Record<string, unknown>>, query?: { "effective_at"?: string | Date }, options?: PutOptions): Promise<c.StoredPrices> {
    return this._json({ method: "PUT", path: "/v1/prices", body, query, createOnly: options?.createOnly });
  }

  /** Create or replace a provider of the cluster; omit the credential to keep it, if kind and base URL are unchanged. */
  putProvider(id: string, body: c.Provider, options?: PutOptions): Promise<c.Provider> {
    return this._json({ method: "PUT", path: "/v1/providers/{id}", ids: { "id": id }, body, createOnly: options?.createOnly });
  }

  /** Keep ledger lines for a number of days; older ones are dropped once they are in a finalized statement. */
  putRetention(account: string, body: c.Retention, options?: PutOptions): Promise<c.Retention> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/retention", ids: { "account": account }, body, createOnly: options?.createOnly });
  }

  /** Create or change a role, on every node when the call returns; it can allow only what the caller may do. */
  putRole(account: string, id: string, body: c.Role, options?: PutOptions): Promise<c.Role> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/roles/{id}", ids: { "account": account, "id": id }, body, createOnly: options?.createOnly });
  }

  /** Create or change a log export (sink): metadata, and content only with privacy false. */
  putSink(account: string, id: string, body: c.Sink, options?: PutOptions): Promise<c.Sink> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/sinks/{id}", ids: { "account": account, "id": id }, body, createOnly: options?.createOnly });
  }

  /** Give a value its budgets before its first call, so that it can be granted credits. */
  putSubjectValue(account: string, id: string, query: { "customer"?: string; "value": string }, options?: PutOptions): Promise<c.SubjectValue> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/defaults/{id}/subjects", ids: { "account": account, "id": id }, query, createOnly: options?.createOnly });
  }

  /** Create or replace a trust; it also needs key:write for its key, or an owner's permissions for member_claim. */
  putTrust(account: string, id: string, body: c.Trust, options?: PutOptions): Promise<c.Trust> {
    return this._json({ method: "PUT", path: "/v1/accounts/{account}/trusts/{id}", ids: { "account": account, "id": id }, body, createOnly: options?.createOnly });
  }

  /** Compare a provider's bill with the ledger, by day and model; nothing is stored. */
  reconcile(account: string, body: c.Bill, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Reconciliation> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/reconciliations", ids: { "account": account }, body, query });
  }

  /** Give an event's credits and features back; the provider's cost stays in the ledger, and the same request again changes nothing. */
  refundEvent(account: string, body: c.Refund): Promise<c.Refund> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/refunds", ids: { "account": account }, body, once: true });
  }

  /** Remove a member and all their access, their own API keys included, on every node when the call returns; if you may not take all their roles, only yours are taken, and the response is a 200 that says so. */
  removeMember(account: string, id: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/accounts/{account}/members/{id}", ids: { "account": account, "id": id } });
  }

  /** Remove a node; one that runs loses its vote, lets its calls end, and stays a member until then. */
  removeNode(id: string, query?: { "accept_loss"?: boolean }): Promise<c.Cluster> {
    return this._json({ method: "POST", path: "/v1/cluster/nodes/{id}/remove", ids: { "id": id }, query, once: true });
  }

  /** Retry a finished delivery under the same id. */
  replayDelivery(account: string, id: string, delivery: string): Promise<c.Delivery> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/channels/{id}/deliveries/{delivery}/replay", ids: { "account": account, "id": id, "delivery": delivery }, once: true });
  }

  /** Report the outcome of a backup, for metrics and alerts; for backup and root tokens. */
  reportBackup(body: c.BackupReport): Promise<void> {
    return this._send({ method: "POST", path: "/v1/cluster/backup/report", body, once: true });
  }

  /** Reprice the events of a model and a time range, a page at a time; a cost that was adjusted by hand stays, and a dry run shows the differences. */
  repriceEvents(account: string, body: c.Repricing): Promise<c.Repriced> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/adjustments/reprice", ids: { "account": account }, body, once: true });
  }

  /** Set a password by the mailed link; all sessions, personal tokens and passkeys end, and 2FA stays on. */
  resetPassword(body: c.PasswordReset): Promise<void> {
    return this._send({ method: "POST", path: "/v1/password/reset", body, once: true });
  }

  /** Reset a person's sign-in: their password, 2FA, passkeys and tokens end; their accounts and roles are kept. */
  resetPerson(body: c.Reset): Promise<c.Invitation> {
    return this._json({ method: "POST", path: "/v1/persons/reset", body, once: true });
  }

  /** Set the cluster's time back to its nodes' clocks, after a wrong clock has moved it ahead. */
  resetTime(body: c.ResetTime): Promise<c.Cluster> {
    return this._json({ method: "POST", path: "/v1/cluster/reset-time", body, once: true });
  }

  /** Reinstate a suspended member and their own API keys; they must sign in again. For an active member, end the suspensions in your part. */
  resumeMember(account: string, id: string): Promise<c.Member> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/members/{id}/resume", ids: { "account": account, "id": id }, once: true });
  }

  /** Let plans' periods close, after a restore and the resending of events; safe to repeat. */
  resumePeriods(): Promise<c.Cluster> {
    return this._json({ method: "POST", path: "/v1/cluster/resume-periods", once: true });
  }

  /** Take a manual entry back; the same request again changes nothing. */
  reverseManualEntry(account: string, id: string): Promise<c.ManualEntry> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/manual-entries/{id}/reverse", ids: { "account": account, "id": id }, once: true });
  }

  /** Revoke a key permanently, on every node when the call returns; it stays listed and its spend stays. */
  revokeKey(account: string, id: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/accounts/{account}/keys/{id}", ids: { "account": account, "id": id } });
  }

  /** Revoke a member's own API keys and the access tokens that they created, except service tokens, and sign them out, as after a theft. Without authority over all their roles, only their keys in your part are revoked. */
  revokeMemberKeys(account: string, id: string): Promise<c.Member> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/members/{id}/revoke-keys", ids: { "account": account, "id": id }, once: true });
  }

  /** Rotate a webhook's secret; previous secrets also sign until the overlap ends. */
  rotateChannel(account: string, id: string, body: c.Rotation): Promise<c.Channel> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/channels/{id}/rotate", ids: { "account": account, "id": id }, body, once: true });
  }

  /** Rotate the directory's token; the previous one is revoked when the call returns. */
  rotateDirectory(account: string): Promise<c.Directory & Required<Pick<c.Directory, "token">>> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/scim/rotate", ids: { "account": account }, once: true });
  }

  /** Rotate a key's secret; previous secrets stay valid for the overlap, and never longer than the key. */
  rotateKey(account: string, id: string, body: c.Rotation): Promise<c.Key & Required<Pick<c.Key, "id" | "secret">>> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/keys/{id}/rotate", ids: { "account": account, "id": id }, body, once: true });
  }

  /** Rotate the data encryption key; stored secrets stay readable. */
  rotateKeyset(): Promise<void> {
    return this._send({ method: "POST", path: "/v1/keyset/rotate", once: true });
  }

  /** Request a run; the report is pending until the run ends. */
  runAccountCostReport(account: string, id: string): Promise<c.CostReport> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/cost-reports/{id}/runs", ids: { "account": account, "id": id }, once: true });
  }

  /** Request a run; the report is pending until the run ends; for the cluster's providers. */
  runCostReport(id: string): Promise<c.CostReport> {
    return this._json({ method: "POST", path: "/v1/cost-reports/{id}/runs", ids: { "id": id }, once: true });
  }

  /** Search entities and keys by part of their id, name or a metadata value, keys by their hint, and events by id; best matches first. */
  search(account: string, query: { "consistency"?: "linearizable" | "stale"; "text": string; "limit"?: c.Integer }): Promise<c.ListFound> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/search", ids: { "account": account }, query });
  }

  /** Find keys by a secret or a hint, which the body keeps out of URLs and logs. */
  searchKeys(account: string, body: c.KeySearch, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.ListKey> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/keys/search", ids: { "account": account }, body, query });
  }

  /** Set or clear the time at which a member is suspended. */
  setMemberEndDate(account: string, id: string, body: c.MemberEndDate): Promise<c.Member> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/members/{id}/end-date", ids: { "account": account, "id": id }, body, once: true });
  }

  /** Sign in with email and password; the session is a cookie, which works wherever a token does. */
  signIn(body: c.SignIn): Promise<c.SignedIn> {
    return this._json({ method: "POST", path: "/v1/session", body, once: true });
  }

  /** Sign out, on every node when the call returns. */
  signOut(): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/session" });
  }

  /** End a member's sessions, logins and personal tokens for the account, on every node when the call returns. */
  signOutMember(account: string, id: string): Promise<c.Member> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/members/{id}/sign-out", ids: { "account": account, "id": id }, once: true });
  }

  /** Replay the ledger against proposed budgets and policies, and list the calls that they would have refused. */
  simulate(account: string, body: c.Simulation, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.Simulated> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/simulations", ids: { "account": account }, body, query });
  }

  /** Replay usage against a proposed default budget: the median, the 95th percentile, and whom it would have stopped how often. */
  simulateDefault(account: string, body: c.DefaultSimulation, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.SimulatedDefault> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/default-simulations", ids: { "account": account }, body, query });
  }

  /** Recent events of all accounts whose cost may be wrong, and the models that were called without a price. */
  sumAllUncertain(query?: { "consistency"?: "linearizable" | "stale"; "from"?: string | Date }): Promise<c.Uncertain> {
    return this._json({ method: "GET", path: "/v1/uncertain", query });
  }

  /** Count and sum unattributed events, by the unknown entities that they named. */
  sumUnattributed(account: string, query?: { "consistency"?: "linearizable" | "stale"; "from"?: string | Date; "to"?: string | Date; "unsolved"?: boolean; "after"?: string }): Promise<c.Unattributed> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/unattributed", ids: { "account": account }, query });
  }

  /** Recent events whose cost may be wrong, by model and reason, and the models that were called without a price. */
  sumUncertain(account: string, query?: { "consistency"?: "linearizable" | "stale"; "entity"?: string; "from"?: string | Date; "to"?: string | Date }): Promise<c.Uncertain> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/uncertain", ids: { "account": account }, query });
  }

  /** Sums of the account's ledger lines by bucket of time and group; exactly what the lines add up to. */
  sumUsage(account: string, query?: { "consistency"?: "linearizable" | "stale"; "group_by"?: Array<string> | null; "bucket"?: "minute" | "hour" | "day" | "month"; "from"?: string | Date; "to"?: string | Date; "period"?: "current" | "previous"; "exact"?: boolean; "entity"?: string; "entity_type"?: string; "member"?: string; "subject"?: string; "model"?: string; "capability"?: string; "limit"?: c.Integer; "after"?: string }): Promise<c.ListUsageSum> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/usage", ids: { "account": account }, query });
  }

  /** Suspend a member and stop their own API keys, on every node when the call returns; their roles are kept. Without authority over all their roles, they are suspended only in your part. */
  suspendMember(account: string, id: string): Promise<c.Member> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/members/{id}/suspend", ids: { "account": account, "id": id }, once: true });
  }

  /** Make the tree below an entity equal to a list, all or none; with a plan, also sign the customer up. */
  syncEntities(account: string, id: string, body: c.Sync): Promise<c.SyncChanges> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/entities/{id}/sync", ids: { "account": account, "id": id }, body, once: true });
  }

  /** Test the connection to an MCP server, stored or not yet saved, and list its tools. */
  testAccountMcpServer(account: string, id: string, body: c.MCPServerTrial): Promise<c.ServiceTest> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/mcp-servers/{id}/test", ids: { "account": account, "id": id }, body, once: true });
  }

  /** Test the connection to a provider, stored or not yet saved, and name the cause of a failure. */
  testAccountProvider(account: string, id: string, body: c.ProviderTrial): Promise<c.ProviderTest> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/providers/{id}/test", ids: { "account": account, "id": id }, body, once: true });
  }

  /** Send a test alert and return the result. */
  testChannel(account: string, id: string): Promise<c.Delivery> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/channels/{id}/test", ids: { "account": account, "id": id }, once: true });
  }

  /** Send one short prompt through the gateway with an API key; the call is checked, billed and recorded like any other. */
  testGateway(account: string, body: c.GatewayTrial): Promise<c.GatewayTest> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/gateway/test", ids: { "account": account }, body, once: true });
  }

  /** Test the connection to a guardrail's service, stored or not yet saved, with one harmless text. */
  testGuardrail(account: string, id: string, body: c.GuardrailTrial): Promise<c.ServiceTest> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/guardrails/{id}/test", ids: { "account": account, "id": id }, body, once: true });
  }

  /** Test the connection to an MCP server, stored or not yet saved, and list its tools. */
  testMcpServer(id: string, body: c.MCPServerTrial): Promise<c.ServiceTest> {
    return this._json({ method: "POST", path: "/v1/mcp-servers/{id}/test", ids: { "id": id }, body, once: true });
  }

  /** Test the connection to a provider, stored or not yet saved, and name the cause of a failure. */
  testProvider(id: string, body: c.ProviderTrial): Promise<c.ProviderTest> {
    return this._json({ method: "POST", path: "/v1/providers/{id}/test", ids: { "id": id }, body, once: true });
  }

  /** Rank the top spenders in a time range, with the rest summed, and their time series. */
  topUsage(account: string, query?: { "consistency"?: "linearizable" | "stale"; "group_by"?: string; "capability"?: string; "bucket"?: "none" | "minute" | "hour" | "day" | "month"; "from"?: string | Date; "to"?: string | Date; "period"?: "current" | "previous"; "exact"?: boolean; "entity"?: string; "entity_type"?: string; "member"?: string; "subject"?: string; "model"?: string; "limit"?: c.Integer; "charted"?: c.Integer; "before_from"?: string | Date; "before_to"?: string | Date }): Promise<c.Top> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/usage/top", ids: { "account": account }, query });
  }

  /** Transfer leadership to another node. */
  transferLeadership(body: c.TransferLeadership): Promise<c.Cluster> {
    return this._json({ method: "POST", path: "/v1/cluster/transfer-leadership", body, once: true });
  }

  /** Restore an archived entity with its subtree. */
  unarchiveEntity(account: string, id: string): Promise<c.Entity> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/entities/{id}/unarchive", ids: { "account": account, "id": id }, once: true });
  }

  /** Cancel a deletion whose purge has not begun; the account stays frozen. */
  undeleteAccount(account: string): Promise<c.Account> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/undelete", ids: { "account": account }, once: true });
  }

  /** Unfreeze an account. */
  unfreezeAccount(account: string): Promise<c.Account> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/unfreeze", ids: { "account": account }, once: true });
  }

  /** Recompute the hash chain of an account's own audit trail on this node. */
  verifyAccountAudit(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.AuditVerification> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/audit/verify", ids: { "account": account }, query });
  }

  /** Recompute the hash chains of the audit trail on this node, the cluster's and those of the accounts. */
  verifyAudit(query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.AuditVerification> {
    return this._json({ method: "GET", path: "/v1/audit/verify", query });
  }

  /** Recompute balances, sums, statements and the hash chain from the account's lines on this node; Accept: application/x-ndjson streams progress. */
  verifyLedger(account: string, query?: { "consistency"?: "linearizable" | "stale" }): Promise<c.LedgerVerification> {
    return this._json({ method: "GET", path: "/v1/accounts/{account}/ledger/verify", ids: { "account": account }, query });
  }

  /** Void what remains of a credit grant, and end its renewals. */
  voidCreditGrant(account: string, id: string, grant: string): Promise<void> {
    return this._send({ method: "DELETE", path: "/v1/accounts/{account}/assignments/{id}/credit-grants/{grant}", ids: { "account": account, "id": id, "grant": grant } });
  }

  /** Withdraw your own request. */
  withdrawRequest(account: string, id: string): Promise<c.Request> {
    return this._json({ method: "POST", path: "/v1/accounts/{account}/requests/{id}/withdraw", ids: { "account": account, "id": id }, once: true });
  }

  /** Accept that a file of old sums or audit entries is permanently lost. */
  writeOffClusterSegment(body: c.WriteOffRequest): Promise<void> {
    return this._send({ method: "POST", path: "/v1/cluster/write-offs", body, once: true });
  }

  /** Accept that a segment is permanently lost; needs an owner's permissions. */
  writeOffSegment(account: string, body: c.WriteOffRequest): Promise<void> {
    return this._send({ method: "POST", path: "/v1/accounts/{account}/ledger/write-offs", ids: { "account": account }, body, once: true });
  }
}
