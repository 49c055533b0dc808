# Code generated from the OpenAPI document. DO NOT EDIT.
# mypy: disable-error-code="no-any-return"
"""The control plane's operations. A method is named after its operationId."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from datetime import datetime
from typing import Any, Literal

from . import control as c
from ._control_plane import AsyncControlPlane, ControlPlane, Operation


class Operations(ControlPlane):
    def accept_invitation(self, body: c.Acceptance) -> c.SignedIn:
        """Accept an invitation and sign in; an invitation works once."""
        return self._json(Operation("POST", "/v1/invitations/accept", body=body, repeatable=False))

    def adjust_event(self, account: str, body: c.Adjustment) -> c.Adjustment:
        """Void, adjust or reprice an event; this adds a ledger line and never edits one."""
        return self._json(Operation("POST", "/v1/accounts/{account}/adjustments", ids={"account": account}, body=body, repeatable=False))

    def approve_my_login(self, code: str, body: c.LoginApproval | None = None) -> None:
        """Let the program that shows this code act as you."""
        self._send(Operation("POST", "/v1/me/login-requests/{code}/approve", ids={"code": code}, body=body, repeatable=False))

    def approve_request(self, account: str, id: str, body: c.Approval) -> c.Request:
        """Approve a request, optionally with another amount or end; it takes effect when the call returns."""
        return self._json(Operation("POST", "/v1/accounts/{account}/requests/{id}/approve", ids={"account": account, "id": id}, body=body, repeatable=False))

    def archive_entity(self, account: str, id: str) -> c.Entity:
        """Archive an entity with its subtree."""
        return self._json(Operation("POST", "/v1/accounts/{account}/entities/{id}/archive", ids={"account": account, "id": id}, repeatable=False))

    def ask(self, account: str, body: c.Trial, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.CheckResponse:
        """Dry-run a check: the data plane's decision, with every budget that applies; nothing is reserved, and no rate limit counts it."""
        return self._json(Operation("POST", "/v1/accounts/{account}/check", ids={"account": account}, query={"consistency": consistency}, body=body))

    def begin_my_passkey(self) -> dict[str, Any]:
        """Begin to add a passkey: the response is for navigator.credentials.create."""
        return self._json(Operation("POST", "/v1/me/passkeys/begin", repeatable=False))

    def begin_passkey(self) -> dict[str, Any]:
        """Begin to sign in with a passkey: the response is for navigator.credentials.get."""
        return self._json(Operation("POST", "/v1/session/passkey/begin", repeatable=False))

    def change_my_email(self, body: c.NewEmail) -> None:
        """Mail a link to your new address; it needs a sign-in with your strongest factor in the last five minutes."""
        self._send(Operation("POST", "/v1/me/email", body=body, repeatable=False))

    def change_my_name(self, body: c.NewName) -> None:
        """Change your name, in all your accounts."""
        self._send(Operation("POST", "/v1/me/name", body=body, repeatable=False))

    def compare_balances(self, body: c.BalanceComparison) -> c.ListBalanceDifference:
        """After a restore, give customers back what they are short of, and list those who differ from their positions; safe to repeat."""
        return self._json(Operation("POST", "/v1/cluster/compare-balances", body=body, repeatable=False))

    def complete_setup(self, body: c.Setup) -> c.SignedIn:
        """Create the first account, the usual entity types and the first owner, who is signed in; it works once, while no account has an owner."""
        return self._json(Operation("POST", "/v1/setup", body=body, repeatable=False))

    def confirm_my_email(self, body: c.EmailProof) -> None:
        """Change your address by the mailed link; your keys, limits, usage and history stay yours."""
        self._send(Operation("POST", "/v1/me/email/confirm", body=body, repeatable=False))

    def confirm_totp(self, body: c.OneTimeCode) -> c.RecoveryCodes:
        """Enable 2FA with the first code; the recovery codes are returned only once."""
        return self._json(Operation("POST", "/v1/me/totp/confirm", body=body, repeatable=False))

    def create_embed(self, account: str, body: c.Embed) -> c.Embed:
        """Create a short-lived token with which your own page shows one entity's budgets to that customer's admins."""
        return self._json(Operation("POST", "/v1/accounts/{account}/embeds", ids={"account": account}, body=body, repeatable=False))

    def create_key(self, account: str, body: c.Key) -> c.Key:
        """Create an API key, with budgets of its own in the same write; its secret is returned only once."""
        return self._json(Operation("POST", "/v1/accounts/{account}/keys", ids={"account": account}, body=body, repeatable=False))

    def create_manual_entry(self, account: str, body: c.ManualEntry) -> c.ManualEntry:
        """Book a fee or a refund, or move spend between teams or people."""
        return self._json(Operation("POST", "/v1/accounts/{account}/manual-entries", ids={"account": account}, body=body, repeatable=False))

    def create_my_token(self, body: c.PersonalToken) -> c.PersonalToken:
        """Create a personal token; its secret is returned only once."""
        return self._json(Operation("POST", "/v1/me/tokens", body=body, repeatable=False))

    def create_raise(self, account: str, id: str, body: c.Raise) -> c.Raise:
        """Raise a limit temporarily; it takes effect on every node when the call returns. With request:approve, a lead gives within the approval limit, and lowers the limits of their team's members. To sell credits, use a credit grant."""
        return self._json(Operation("POST", "/v1/accounts/{account}/assignments/{id}/raises", ids={"account": account, "id": id}, body=body, repeatable=False))

    def create_request(self, account: str, body: c.Request) -> c.Request:
        """Request a temporary raise of a budget; an API key authenticates with its own secret."""
        return self._json(Operation("POST", "/v1/accounts/{account}/requests", ids={"account": account}, body=body, repeatable=False))

    def create_token(self, body: c.Token) -> c.Token:
        """Create an access token with at most the caller's permissions; its secret is returned only once."""
        return self._json(Operation("POST", "/v1/tokens", body=body, repeatable=False))

    def delete_account(self, account: str, *, purge_now: bool | None = None) -> c.Account:
        """Delete a frozen account; it is purged at purge_at, unless it is undeleted before."""
        return self._json(Operation("DELETE", "/v1/accounts/{account}", ids={"account": account}, query={"purge_now": purge_now}))

    def delete_account_cost_report(self, account: str, id: str) -> None:
        """Delete a cost report with its admin key and runs."""
        self._send(Operation("DELETE", "/v1/accounts/{account}/cost-reports/{id}", ids={"account": account, "id": id}))

    def delete_account_mcp_server(self, account: str, id: str) -> None:
        """Delete one of an account's MCP servers."""
        self._send(Operation("DELETE", "/v1/accounts/{account}/mcp-servers/{id}", ids={"account": account, "id": id}))

    def delete_account_provider(self, account: str, id: str, *, keep_budgets: bool | None = None) -> None:
        """Delete an account's own provider, with its budgets."""
        self._send(Operation("DELETE", "/v1/accounts/{account}/providers/{id}", ids={"account": account, "id": id}, query={"keep_budgets": keep_budgets}))

    def delete_assignment(self, account: str, id: str) -> None:
        """Delete a budget; ledger lines are kept."""
        self._send(Operation("DELETE", "/v1/accounts/{account}/assignments/{id}", ids={"account": account, "id": id}))

    def delete_channel(self, account: str, id: str) -> None:
        """Delete a channel with its deliveries."""
        self._send(Operation("DELETE", "/v1/accounts/{account}/channels/{id}", ids={"account": account, "id": id}))

    def delete_cost_report(self, id: str) -> None:
        """Delete a cost report with its admin key and runs; for the cluster's providers."""
        self._send(Operation("DELETE", "/v1/cost-reports/{id}", ids={"id": id}))

    def delete_default(self, account: str, id: str) -> None:
        """Delete a default and the budgets that it created; exceptions and ledger lines are kept."""
        self._send(Operation("DELETE", "/v1/accounts/{account}/defaults/{id}", ids={"account": account, "id": id}))

    def delete_directory(self, account: str) -> None:
        """Disconnect the directory: its token is revoked and its groups grant no roles; members are kept."""
        self._send(Operation("DELETE", "/v1/accounts/{account}/scim", ids={"account": account}))

    def delete_guardrail(self, account: str, id: str) -> None:
        """Delete one of an account's guardrails."""
        self._send(Operation("DELETE", "/v1/accounts/{account}/guardrails/{id}", ids={"account": account, "id": id}))

    def delete_identity_provider(self, account: str, id: str) -> None:
        """Delete an identity provider, and the roles granted through its groups."""
        self._send(Operation("DELETE", "/v1/accounts/{account}/identity-providers/{id}", ids={"account": account, "id": id}))

    def delete_mcp_server(self, id: str) -> None:
        """Delete one of the cluster's MCP servers."""
        self._send(Operation("DELETE", "/v1/mcp-servers/{id}", ids={"id": id}))

    def delete_my_login(self, id: str) -> None:
        """End a login and the keys that it has made, on every node when the call returns."""
        self._send(Operation("DELETE", "/v1/me/logins/{id}", ids={"id": id}))

    def delete_my_passkey(self, id: str) -> None:
        """Remove one of your passkeys."""
        self._send(Operation("DELETE", "/v1/me/passkeys/{id}", ids={"id": id}))

    def delete_my_token(self, id: str) -> None:
        """Revoke a personal token, on every node when the call returns."""
        self._send(Operation("DELETE", "/v1/me/tokens/{id}", ids={"id": id}))

    def delete_policy(self, account: str, id: str) -> None:
        """Delete a policy with its bindings and the budgets that it created."""
        self._send(Operation("DELETE", "/v1/accounts/{account}/policies/{id}", ids={"account": account, "id": id}))

    def delete_price_discount(self, name: str) -> None:
        """End a discount."""
        self._send(Operation("DELETE", "/v1/prices/discounts/{name}", ids={"name": name}))

    def delete_price_override(self, model: str) -> None:
        """Remove a model's override; the imported or built-in prices apply again."""
        self._send(Operation("DELETE", "/v1/prices/overrides/{model}", ids={"model": model}))

    def delete_provider(self, id: str, *, keep_budgets: bool | None = None) -> None:
        """Delete a provider of the cluster, with all accounts' budgets at it."""
        self._send(Operation("DELETE", "/v1/providers/{id}", ids={"id": id}, query={"keep_budgets": keep_budgets}))

    def delete_role(self, account: str, id: str) -> None:
        """Delete a role that no member has."""
        self._send(Operation("DELETE", "/v1/accounts/{account}/roles/{id}", ids={"account": account, "id": id}))

    def delete_sink(self, account: str, id: str) -> None:
        """Delete a log export (sink)."""
        self._send(Operation("DELETE", "/v1/accounts/{account}/sinks/{id}", ids={"account": account, "id": id}))

    def delete_token(self, id: str) -> None:
        """Revoke a token on every node."""
        self._send(Operation("DELETE", "/v1/tokens/{id}", ids={"id": id}))

    def delete_totp(self, body: c.OneTimeCode) -> None:
        """Disable 2FA, with a code or a recovery code, or within five minutes of a sign-in with a second factor; refused if an account requires 2FA and no passkey remains."""
        self._send(Operation("DELETE", "/v1/me/totp", body=body))

    def delete_trust(self, account: str, id: str) -> None:
        """Delete a trust; every node refuses its tokens when the call returns."""
        self._send(Operation("DELETE", "/v1/accounts/{account}/trusts/{id}", ids={"account": account, "id": id}))

    def deny_my_login(self, code: str) -> None:
        """Refuse the program that shows this code."""
        self._send(Operation("POST", "/v1/me/login-requests/{code}/deny", ids={"code": code}, repeatable=False))

    def deny_request(self, account: str, id: str, body: c.Denied) -> c.Request:
        """Deny a request."""
        return self._json(Operation("POST", "/v1/accounts/{account}/requests/{id}/deny", ids={"account": account, "id": id}, body=body, repeatable=False))

    def disable_key(self, account: str, id: str) -> c.Key:
        """Disable a key until it is enabled again; a team's lead may, too."""
        return self._json(Operation("POST", "/v1/accounts/{account}/keys/{id}/disable", ids={"account": account, "id": id}, repeatable=False))

    def download_account_audit(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, action: str | None = None, actor: str | None = None, with_sign_ins: bool | None = None, target: str | None = None, search: str | None = None, outcome: Literal["ok", "refused"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, order: Literal["asc", "desc"] | None = None, after: str | None = None, accept: Literal["application/x-ndjson", "text/csv"] = "application/x-ndjson") -> Iterator[bytes]:
        """Streams the response as a file. An account's own audit trail, newest first; streams as /v1/audit does."""
        return self._download(Operation("GET", "/v1/accounts/{account}/audit", ids={"account": account}, query={"consistency": consistency, "action": action, "actor": actor, "with_sign_ins": with_sign_ins, "target": target, "search": search, "outcome": outcome, "from": from_, "to": to, "order": order, "after": after}, accept=accept))

    def download_audit(self, *, consistency: Literal["linearizable", "stale"] | None = None, account: str | None = None, action: str | None = None, actor: str | None = None, with_sign_ins: bool | None = None, target: str | None = None, search: str | None = None, outcome: Literal["ok", "refused"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, order: Literal["asc", "desc"] | None = None, after: str | None = None, accept: Literal["application/x-ndjson", "text/csv"] = "application/x-ndjson") -> Iterator[bytes]:
        """Streams the response as a file. Who changed what, newest first; a token of one account sees that account's, and the operators' account also the changes of shared providers, prices and nodes. Accept: application/x-ndjson streams all of it, and with profile=ocsf as OCSF events; text/csv streams the times and sentences."""
        return self._download(Operation("GET", "/v1/audit", query={"consistency": consistency, "account": account, "action": action, "actor": actor, "with_sign_ins": with_sign_ins, "target": target, "search": search, "outcome": outcome, "from": from_, "to": to, "order": order, "after": after}, accept=accept))

    def download_backup_cluster(self, *, accept: Literal["application/octet-stream"] = "application/octet-stream") -> Iterator[bytes]:
        """Streams the response as a file. Download a backup for `bursar restore`, with every write acknowledged so far; needs a backup or root token."""
        return self._download(Operation("POST", "/v1/cluster/backup", accept=accept, repeatable=False))

    def download_backup_cluster_state(self, *, accept: Literal["application/octet-stream"] = "application/octet-stream") -> Iterator[bytes]:
        """Streams the response as a file. Download a backup without the ledger's segments, for `bursar backups run`, which copies each once."""
        return self._download(Operation("POST", "/v1/cluster/backup/state", accept=accept, repeatable=False))

    def download_backup_segment(self, *, consistency: Literal["linearizable", "stale"] | None = None, ledger: str | None = None, through: int, accept: Literal["application/octet-stream"] = "application/octet-stream") -> Iterator[bytes]:
        """Streams the response as a file. Download one segment that a backup lists; 409 if it is lost; needs a backup or root token."""
        return self._download(Operation("GET", "/v1/cluster/backup/segment", query={"consistency": consistency, "ledger": ledger, "through": through}, accept=accept))

    def download_credit_revenue_csv(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, month: str | None = None, by: str | None = None, entity: str | None = None, capability: str | None = None, accept: Literal["text/csv"] = "text/csv") -> Iterator[bytes]:
        """Streams the response as a file. CSV with every row of a month's credit revenue; the last is the total."""
        return self._download(Operation("GET", "/v1/accounts/{account}/credit-revenue/export", ids={"account": account}, query={"consistency": consistency, "month": month, "by": by, "entity": entity, "capability": capability}, accept=accept))

    def download_ledger(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, key: str | None = None, model: str | None = None, member: str | None = None, subject: str | None = None, capability: str | None = None, event_id: str | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, unattributed: bool | None = None, unpriced: bool | None = None, uncertain: bool | None = None, basis: Literal["told", "counted", "held"] | None = None, sort: Literal["seq", "time"] | None = None, order: Literal["asc", "desc"] | None = None, after: str | None = None, spreadsheet: bool | None = None, accept: Literal["application/x-ndjson", "text/csv"] = "application/x-ndjson") -> Iterator[bytes]:
        """Streams the response as a file. The account's ledger, one line per event; Accept: text/csv or application/x-ndjson streams all that match."""
        return self._download(Operation("GET", "/v1/accounts/{account}/ledger", ids={"account": account}, query={"consistency": consistency, "entity": entity, "key": key, "model": model, "member": member, "subject": subject, "capability": capability, "event_id": event_id, "from": from_, "to": to, "unattributed": unattributed, "unpriced": unpriced, "uncertain": uncertain, "basis": basis, "sort": sort, "order": order, "after": after, "spreadsheet": spreadsheet}, accept=accept))

    def download_preview_statement(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, format: Literal["json", "csv", "html", "pdf", "focus"] | None = None, vendors: bool | None = None, month: str | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, entity: str | None = None, entity_type: str | None = None, depth: int | None = None, group_by: str | None = None, merge_models: bool | None = None) -> Iterator[bytes]:
        """Streams the response as a file. Preview a statement for a month or any range, without finalizing it."""
        return self._download(Operation("GET", "/v1/accounts/{account}/statements/preview", ids={"account": account}, query={"consistency": consistency, "format": format, "vendors": vendors, "month": month, "from": from_, "to": to, "entity": entity, "entity_type": entity_type, "depth": depth, "group_by": group_by, "merge_models": merge_models}))

    def download_statement(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, format: Literal["json", "csv", "html", "pdf", "focus"] | None = None, vendors: bool | None = None) -> Iterator[bytes]:
        """Streams the response as a file. A finalized statement, or an entity's part of it, as JSON, CSV, HTML to be printed, or PDF."""
        return self._download(Operation("GET", "/v1/accounts/{account}/statements/{id}", ids={"account": account, "id": id}, query={"consistency": consistency, "entity": entity, "format": format, "vendors": vendors}))

    def download_usage_csv(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, group_by: list[str] | None = None, capability: str | None = None, bucket: Literal["minute", "hour", "day", "month"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, period: Literal["current", "previous"] | None = None, exact: bool | None = None, entity: str | None = None, entity_type: str | None = None, member: str | None = None, subject: str | None = None, model: str | None = None, accept: Literal["text/csv"] = "text/csv") -> Iterator[bytes]:
        """Streams the response as a file. CSV with every group in every period, and with what is in no group, so that its rows add up to the ledger's total."""
        return self._download(Operation("GET", "/v1/accounts/{account}/usage/export", ids={"account": account}, query={"consistency": consistency, "group_by": group_by, "capability": capability, "bucket": bucket, "from": from_, "to": to, "period": period, "exact": exact, "entity": entity, "entity_type": entity_type, "member": member, "subject": subject, "model": model}, accept=accept))

    def download_verify_ledger(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, accept: Literal["application/x-ndjson"] = "application/x-ndjson") -> Iterator[bytes]:
        """Streams the response as a file. Recompute balances, sums, statements and the hash chain from the account's lines on this node; Accept: application/x-ndjson streams progress."""
        return self._download(Operation("GET", "/v1/accounts/{account}/ledger/verify", ids={"account": account}, query={"consistency": consistency}, accept=accept))

    def edit_resource(self, body: c.Write) -> Any:
        """Make a PUT that changes only some fields, and undoes no other write; it needs the permissions to read and to write the resource."""
        return self._json(Operation("POST", "/v1/edit", body=body, repeatable=False))

    def effective_policies(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, key: str | None = None, entity: str | None = None) -> c.Effective:
        """Get the effective policy of a key or an entity: each policy's rules, in evaluation order."""
        return self._json(Operation("GET", "/v1/accounts/{account}/policies/effective", ids={"account": account}, query={"consistency": consistency, "key": key, "entity": entity}))

    def enable_key(self, account: str, id: str) -> c.Key:
        """Enable a disabled key; a team's lead may if a lead has disabled it."""
        return self._json(Operation("POST", "/v1/accounts/{account}/keys/{id}/enable", ids={"account": account, "id": id}, repeatable=False))

    def end_credit_grant(self, account: str, id: str, grant: str) -> c.CreditGrant:
        """End a credit grant's renewals; what remains of it lasts until its next boundary."""
        return self._json(Operation("POST", "/v1/accounts/{account}/assignments/{id}/credit-grants/{grant}/end", ids={"account": account, "id": id, "grant": grant}, repeatable=False))

    def end_my_session(self, id: str) -> None:
        """Sign out of one session."""
        self._send(Operation("DELETE", "/v1/me/sessions/{id}", ids={"id": id}))

    def end_my_sessions(self) -> None:
        """Sign out of all sessions, including this one, and end your logins."""
        self._send(Operation("DELETE", "/v1/me/sessions"))

    def end_raise(self, account: str, id: str, raise_: str) -> None:
        """End a raise early, which lowers the limit; a lead may end what a lead has given or cut."""
        self._send(Operation("DELETE", "/v1/accounts/{account}/assignments/{id}/raises/{raise}", ids={"account": account, "id": id, "raise": raise_}))

    def erase_person(self, account: str, body: c.ErasureRequest) -> c.Erasure:
        """Erase a member or an end user from every node, permanently; amounts and hashes stay. With dry_run, only say what would be removed and what would remain."""
        return self._json(Operation("POST", "/v1/accounts/{account}/erasures", ids={"account": account}, body=body, repeatable=False))

    def explain(self, account: str, body: c.Question, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Explanation:
        """Explain whether a member or token has a permission on an entity; callers can always ask about themselves, and about others if they can read members there."""
        return self._json(Operation("POST", "/v1/accounts/{account}/explain", ids={"account": account}, query={"consistency": consistency}, body=body))

    def finalize_statement(self, account: str, body: c.FinalizeStatement) -> c.Statement:
        """Finalize a month: its statement never changes, and what arrives later is an adjustment of the next."""
        return self._json(Operation("POST", "/v1/accounts/{account}/statements", ids={"account": account}, body=body, repeatable=False))

    def finish_my_passkey(self, body: dict[str, Any]) -> c.Passkey:
        """Add a passkey: the body is the browser's credential, with an optional name."""
        return self._json(Operation("POST", "/v1/me/passkeys/finish", body=body, repeatable=False))

    def finish_passkey(self, body: dict[str, Any]) -> c.SignedIn:
        """Sign in with a passkey: the body is the browser's credential."""
        return self._json(Operation("POST", "/v1/session/passkey/finish", body=body, repeatable=False))

    def forfeit_node(self, id: str, body: c.ForfeitNode) -> c.Cluster:
        """Forfeit the leases of a dead or removed node whose disk is gone; charge says whether they count as used or are released, but prepaid credits are always released."""
        return self._json(Operation("POST", "/v1/cluster/nodes/{id}/forfeit", ids={"id": id}, body=body, repeatable=False))

    def forget_subject_value(self, account: str, id: str, *, customer: str | None = None, value: str) -> None:
        """Forget a value with its budgets and exceptions; its next call starts with full budgets."""
        self._send(Operation("DELETE", "/v1/accounts/{account}/defaults/{id}/subjects", ids={"account": account, "id": id}, query={"customer": customer, "value": value}))

    def forgot_password(self, body: c.ForgotPassword) -> None:
        """Mail a link to reset a password; the response is the same whether or not the address has one."""
        self._send(Operation("POST", "/v1/password/forgot", body=body, repeatable=False))

    def freeze_account(self, account: str) -> c.Account:
        """Freeze an account: refuse all its checks; events are still recorded."""
        return self._json(Operation("POST", "/v1/accounts/{account}/freeze", ids={"account": account}, repeatable=False))

    def get_account(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Account:
        """Get an account."""
        return self._json(Operation("GET", "/v1/accounts/{account}", ids={"account": account}, query={"consistency": consistency}))

    def get_account_cost_report(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.CostReport:
        """Get a cost report, without its admin key."""
        return self._json(Operation("GET", "/v1/accounts/{account}/cost-reports/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_account_mcp_server(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.MCPServer:
        """Get one of an account's MCP servers, without its secrets."""
        return self._json(Operation("GET", "/v1/accounts/{account}/mcp-servers/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_account_provider(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Provider:
        """Get an account's own provider, without its credential."""
        return self._json(Operation("GET", "/v1/accounts/{account}/providers/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_assignment(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Assignment:
        """Get a budget."""
        return self._json(Operation("GET", "/v1/accounts/{account}/assignments/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_audit_checkpoint(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> str:
        """Get a signed checkpoint of an account's audit trail; store it elsewhere, and verify the trail against it later."""
        return self._text(Operation("GET", "/v1/accounts/{account}/audit/checkpoint", ids={"account": account}, query={"consistency": consistency}))

    def get_audit_key(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> str:
        """The public key that verifies checkpoints of audit trails, the same on every node; needs no token."""
        return self._text(Operation("GET", "/v1/audit/key", query={"consistency": consistency}))

    def get_backup_status(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.BackupStatus:
        """When a scheduled backup last succeeded, and last failed."""
        return self._json(Operation("GET", "/v1/cluster/backup", query={"consistency": consistency}))

    def get_buyer(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Party:
        """Get whom an entity's part of a statement is addressed to; if it is empty, that is the account's buyer."""
        return self._json(Operation("GET", "/v1/accounts/{account}/buyers/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_cache_usage(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, group_by: str | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, entity: str | None = None, member: str | None = None, subject: str | None = None, model: str | None = None, provider: str | None = None, cause: Literal["idle", "switched", "other"] | None = None, limit: int | None = None, calls: int | None = None) -> c.CacheUsage:
        """What misses of prompt caches have cost in coding agents' calls."""
        return self._json(Operation("GET", "/v1/accounts/{account}/usage/cache", ids={"account": account}, query={"consistency": consistency, "group_by": group_by, "from": from_, "to": to, "entity": entity, "member": member, "subject": subject, "model": model, "provider": provider, "cause": cause, "limit": limit, "calls": calls}))

    def get_capacity(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Capacity:
        """The limits of the cluster and its accounts that are at least 80% reached, such as a default's subjects."""
        return self._json(Operation("GET", "/v1/cluster/capacity", query={"consistency": consistency}))

    def get_chain(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, period: Literal["current"] | None = None) -> c.ListKin:
        """Get an entity and its ancestors, root first, with every budget that its calls are charged to."""
        return self._json(Operation("GET", "/v1/accounts/{account}/entities/{id}/chain", ids={"account": account, "id": id}, query={"consistency": consistency, "period": period}))

    def get_channel(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Channel:
        """Get a channel, without its secret."""
        return self._json(Operation("GET", "/v1/accounts/{account}/channels/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_cluster(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Cluster:
        """The cluster as this node sees it."""
        return self._json(Operation("GET", "/v1/cluster", query={"consistency": consistency}))

    def get_cost_report(self, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.CostReport:
        """Get a cost report, without its admin key; for the cluster's providers."""
        return self._json(Operation("GET", "/v1/cost-reports/{id}", ids={"id": id}, query={"consistency": consistency}))

    def get_credit_debit(self, account: str, id: str, debit: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.CreditDebit:
        """Get a debit."""
        return self._json(Operation("GET", "/v1/accounts/{account}/assignments/{id}/credit-debits/{debit}", ids={"account": account, "id": id, "debit": debit}, query={"consistency": consistency}))

    def get_credit_grant(self, account: str, id: str, grant: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.CreditGrant:
        """Get a credit grant with what remains of it."""
        return self._json(Operation("GET", "/v1/accounts/{account}/assignments/{id}/credit-grants/{grant}", ids={"account": account, "id": id, "grant": grant}, query={"consistency": consistency}))

    def get_credit_revenue(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, month: str | None = None, by: str | None = None, entity: str | None = None, capability: str | None = None, limit: int | None = None, after: str | None = None) -> c.CreditRevenue:
        """A month's credits in money: sold, earned, lapsed and deferred, with model cost and margin; losses come first."""
        return self._json(Operation("GET", "/v1/accounts/{account}/credit-revenue", ids={"account": account}, query={"consistency": consistency, "month": month, "by": by, "entity": entity, "capability": capability, "limit": limit, "after": after}))

    def get_default(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Default:
        """Get a default."""
        return self._json(Operation("GET", "/v1/accounts/{account}/defaults/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_deletion(self, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Deletion:
        """Get how far the purge of a deleted account has come."""
        return self._json(Operation("GET", "/v1/deletions/{id}", ids={"id": id}, query={"consistency": consistency}))

    def get_directory(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Directory:
        """Get the account's SCIM directory and its groups."""
        return self._json(Operation("GET", "/v1/accounts/{account}/scim", ids={"account": account}, query={"consistency": consistency}))

    def get_entity(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Entity:
        """Get an entity."""
        return self._json(Operation("GET", "/v1/accounts/{account}/entities/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_entity_plan(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.EntityPlan:
        """Get a customer's plan, balance, period and next change."""
        return self._json(Operation("GET", "/v1/accounts/{account}/entities/{id}/plan", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_entity_policies(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.EntityPolicies:
        """List the policies that are bound to an entity itself."""
        return self._json(Operation("GET", "/v1/accounts/{account}/entities/{id}/policies", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_forecast(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, capability: str | None = None, entity: str | None = None, model: str | None = None) -> c.Forecast:
        """Forecast this month's usage from that of the last 14 days, of which the highest counts as the second highest; vendors' usage goes on as on its known days."""
        return self._json(Operation("GET", "/v1/accounts/{account}/usage/forecast", ids={"account": account}, query={"consistency": consistency, "capability": capability, "entity": entity, "model": model}))

    def get_grouping_choices(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, member: str | None = None) -> c.Choices:
        """List the groupings of usage that the caller may choose, without the entity types and tags that are not in use."""
        return self._json(Operation("GET", "/v1/accounts/{account}/choices/groupings", ids={"account": account}, query={"consistency": consistency, "entity": entity, "member": member}))

    def get_guardrail(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Guardrail:
        """Get one of an account's guardrails, without its secrets."""
        return self._json(Operation("GET", "/v1/accounts/{account}/guardrails/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_health(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Health:
        """Whether a node is down or the quorum is lost, as this node sees it; it needs no leader."""
        return self._json(Operation("GET", "/v1/cluster/health", query={"consistency": consistency}))

    def get_healthz(self) -> Any:
        """200 while the process is up."""
        return self._json(Operation("GET", "/healthz"))

    def get_home(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Home:
        """The caller's own budgets, keys and spend, and where the caller may make keys; for members."""
        return self._json(Operation("GET", "/v1/accounts/{account}/me", ids={"account": account}, query={"consistency": consistency}))

    def get_identity_provider(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.IdentityProvider:
        """Get an identity provider, without its secret."""
        return self._json(Operation("GET", "/v1/accounts/{account}/identity-providers/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_invoice_settings(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.InvoiceSettings:
        """Get the account's invoice settings: parties, numbers, currency, close lag, layout."""
        return self._json(Operation("GET", "/v1/accounts/{account}/invoice", ids={"account": account}, query={"consistency": consistency}))

    def get_key(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Key:
        """Get an API key, without its secret."""
        return self._json(Operation("GET", "/v1/accounts/{account}/keys/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_key_life_choices(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, own: bool | None = None, policies: list[str] | None = None) -> c.Choices:
        """Get the longest life that policies allow a new key."""
        return self._json(Operation("GET", "/v1/accounts/{account}/choices/key-life", ids={"account": account}, query={"consistency": consistency, "entity": entity, "own": own, "policies": policies}))

    def get_ledger_total(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, key: str | None = None, model: str | None = None, member: str | None = None, subject: str | None = None, capability: str | None = None, event_id: str | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, unattributed: bool | None = None, unpriced: bool | None = None, uncertain: bool | None = None, basis: Literal["told", "counted", "held"] | None = None) -> c.LedgerTotal:
        """The sum of all ledger lines that match the list's filters, corrections included."""
        return self._json(Operation("GET", "/v1/accounts/{account}/ledger/total", ids={"account": account}, query={"consistency": consistency, "entity": entity, "key": key, "model": model, "member": member, "subject": subject, "capability": capability, "event_id": event_id, "from": from_, "to": to, "unattributed": unattributed, "unpriced": unpriced, "uncertain": uncertain, "basis": basis}))

    def get_mcp_server(self, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.MCPServer:
        """Get one of the cluster's MCP servers, without its secrets."""
        return self._json(Operation("GET", "/v1/mcp-servers/{id}", ids={"id": id}, query={"consistency": consistency}))

    def get_me(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Me:
        """Get the caller, their permissions in each account, and the console pages that they can open."""
        return self._json(Operation("GET", "/v1/me", query={"consistency": consistency}))

    def get_member(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Member:
        """Get a member; members can always read themselves."""
        return self._json(Operation("GET", "/v1/accounts/{account}/members/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_member_activity(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Activity:
        """A member's budgets, keys, spend by day and model, latest calls and refusals; for the member, and for those who may read members and the ledger wherever the member has a role."""
        return self._json(Operation("GET", "/v1/accounts/{account}/members/{id}/activity", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_metrics(self) -> str:
        """Prometheus metrics of this node; spend only with a token for all accounts."""
        return self._text(Operation("GET", "/metrics"))

    def get_my_login_request(self, code: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.LoginRequest:
        """Get the login that waits for a code; five wrong codes lock you out temporarily."""
        return self._json(Operation("GET", "/v1/me/login-requests/{code}", ids={"code": code}, query={"consistency": consistency}))

    def get_my_summary(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.SummarySubscription:
        """Whether the caller has subscribed to the weekly summary; for members."""
        return self._json(Operation("GET", "/v1/accounts/{account}/me/weekly-summary", ids={"account": account}, query={"consistency": consistency}))

    def get_openapi(self) -> Any:
        """This document."""
        return self._json(Operation("GET", "/openapi.json"))

    def get_overspend(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Overspend:
        """Show by how much calls exceeded their reservations and the budget's limit in this period, by cause."""
        return self._json(Operation("GET", "/v1/accounts/{account}/assignments/{id}/overspend", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_policy(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Policy:
        """Get a policy."""
        return self._json(Operation("GET", "/v1/accounts/{account}/policies/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_policy_bindings(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Bindings:
        """List a policy's bindings."""
        return self._json(Operation("GET", "/v1/accounts/{account}/policies/{id}/bindings", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_price_layers(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.PriceLayers:
        """Summarize the price book's three sources: overrides, imported and built-in prices."""
        return self._json(Operation("GET", "/v1/prices/layers", query={"consistency": consistency}))

    def get_prices(self, *, consistency: Literal["linearizable", "stale"] | None = None, version: int | None = None, model: str | None = None, at: str | datetime | None = None) -> c.PriceBook:
        """The imported prices: the version effective now, or another, and a list of all."""
        return self._json(Operation("GET", "/v1/prices", query={"consistency": consistency, "version": version, "model": model, "at": at}))

    def get_provider(self, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Provider:
        """Get a provider of the cluster, without its credential."""
        return self._json(Operation("GET", "/v1/providers/{id}", ids={"id": id}, query={"consistency": consistency}))

    def get_readyz(self) -> Any:
        """200 while this node can serve checks; otherwise 503 with the reason."""
        return self._json(Operation("GET", "/readyz"))

    def get_request_spend(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.RequestSpend:
        """What the holder of a request's budget has spent today and this month, by model; for those who may decide it, or read that ledger."""
        return self._json(Operation("GET", "/v1/accounts/{account}/requests/{id}/spend", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_retention(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Retention:
        """Get the account's ledger retention, what was dropped, and the ledger's size on this node's disk."""
        return self._json(Operation("GET", "/v1/accounts/{account}/retention", ids={"account": account}, query={"consistency": consistency}))

    def get_role_choices(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Choices:
        """List the roles that the caller may give, and where."""
        return self._json(Operation("GET", "/v1/accounts/{account}/choices/roles", ids={"account": account}, query={"consistency": consistency}))

    def get_scrub(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Scrub:
        """Which nodes have removed the bytes of erased and purged data from their disks."""
        return self._json(Operation("GET", "/v1/cluster/scrub", query={"consistency": consistency}))

    def get_session(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.SignedIn:
        """Get the current session."""
        return self._json(Operation("GET", "/v1/session", query={"consistency": consistency}))

    def get_sink(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Sink:
        """Get a sink, without the values of its headers."""
        return self._json(Operation("GET", "/v1/accounts/{account}/sinks/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_statement(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, vendors: bool | None = None) -> c.Statement:
        """A finalized statement, or an entity's part of it, as JSON, CSV, HTML to be printed, or PDF."""
        return self._json(Operation("GET", "/v1/accounts/{account}/statements/{id}", ids={"account": account, "id": id}, query={"consistency": consistency, "entity": entity, "vendors": vendors}))

    def get_team_spend(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, type: Literal["team", "project"] | None = None) -> c.TeamReport:
        """Report each team's leads, headcount, budget, spend and forecast, as far as the caller may read them."""
        return self._json(Operation("GET", "/v1/accounts/{account}/team-spend", ids={"account": account}, query={"consistency": consistency, "type": type}))

    def get_tree(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, rows: Literal["budgets", "entities"] | None = None, entity_types: list[str] | None = None, capabilities: list[str] | None = None, search: str | None = None, subtree: str | None = None, depth: int | None = None, min_utilization: str | None = None, scope: Literal["all", "unscoped", "scoped"] | None = None, subjects: bool | None = None, live_keys: bool | None = None, spendable: bool | None = None, sort_by: Literal["utilization", "used", "limit", "id", "created_at"] | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListTreeRow:
        """List entities with their usage, limit and what they can spend, or their budgets, filtered and sorted; archived entities are omitted."""
        return self._json(Operation("GET", "/v1/accounts/{account}/tree", ids={"account": account}, query={"consistency": consistency, "rows": rows, "entity_types": entity_types, "capabilities": capabilities, "search": search, "subtree": subtree, "depth": depth, "min_utilization": min_utilization, "scope": scope, "subjects": subjects, "live_keys": live_keys, "spendable": spendable, "sort_by": sort_by, "order": order, "limit": limit, "after": after}))

    def get_trust(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Trust:
        """Get a trust."""
        return self._json(Operation("GET", "/v1/accounts/{account}/trusts/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def get_usage_change(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, base_from: str | datetime | None = None, base_to: str | datetime | None = None, entity: str | None = None, entity_type: str | None = None, member: str | None = None, subject: str | None = None, model: str | None = None) -> c.UsageChange:
        """Why spend has changed since a base period, as drivers that add up to the difference."""
        return self._json(Operation("GET", "/v1/accounts/{account}/usage/change", ids={"account": account}, query={"consistency": consistency, "from": from_, "to": to, "base_from": base_from, "base_to": base_to, "entity": entity, "entity_type": entity_type, "member": member, "subject": subject, "model": model}))

    def get_usage_subjects(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None) -> c.UsageSubjects:
        """The subjects and tags that calls have named in this month or the last, by which usage can be grouped."""
        return self._json(Operation("GET", "/v1/accounts/{account}/usage/subjects", ids={"account": account}, query={"consistency": consistency, "entity": entity}))

    def hand_over_key(self, account: str, id: str) -> c.Key:
        """Make a member's own key a shared key of its entity, which works whatever becomes of the member."""
        return self._json(Operation("POST", "/v1/accounts/{account}/keys/{id}/hand-over", ids={"account": account, "id": id}, repeatable=False))

    def import_bill(self, account: str, body: c.BillImport) -> c.ImportedBill:
        """Book a vendor's bill by person and team, or preview that; if a row is wrong, nothing is written."""
        return self._json(Operation("POST", "/v1/accounts/{account}/bill-imports", ids={"account": account}, body=body, repeatable=False))

    def import_key(self, body: c.KeyImport) -> c.Key:
        """Create an API key from the SHA-256 of a secret that another gateway issued."""
        return self._json(Operation("POST", "/v1/keys/import", body=body, repeatable=False))

    def import_members(self, account: str, body: c.MemberImport) -> c.ImportedMembers:
        """Invite and move members so that they match a spreadsheet, or preview that; if a row is wrong, nothing is written."""
        return self._json(Operation("POST", "/v1/accounts/{account}/member-imports", ids={"account": account}, body=body, repeatable=False))

    def inspect_invitation(self, body: c.InvitationQuery, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.InvitationDetails:
        """Who is invited to which account, by whom and with which roles; the invitation stays usable."""
        return self._json(Operation("POST", "/v1/invitations/inspect", query={"consistency": consistency}, body=body))

    def invite_member(self, account: str, body: c.Member) -> c.Member:
        """Invite a member, or add roles to an existing one; a new invitation replaces the previous one."""
        return self._json(Operation("POST", "/v1/accounts/{account}/members", ids={"account": account}, body=body, repeatable=False))

    def iter_account_audit(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, action: str | None = None, actor: str | None = None, with_sign_ins: bool | None = None, target: str | None = None, search: str | None = None, outcome: Literal["ok", "refused"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.AuditEntry]:
        """Iterates over the items of all pages. An account's own audit trail, newest first; streams as /v1/audit does."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/audit", ids={"account": account}, query={"consistency": consistency, "action": action, "actor": actor, "with_sign_ins": with_sign_ins, "target": target, "search": search, "outcome": outcome, "from": from_, "to": to, "order": order, "limit": limit, "after": after}))

    def iter_account_cost_report_runs(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.CostReportRun]:
        """Iterates over the items of all pages. List the last 30 runs of a cost report, newest first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/cost-reports/{id}/runs", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def iter_account_cost_reports(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.CostReport]:
        """Iterates over the items of all pages. List the cost reports that are reconciled daily."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/cost-reports", ids={"account": account}, query={"consistency": consistency}))

    def iter_account_mcp_server_health(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> Iterator[c.ServiceHealth]:
        """Iterates over the items of all pages. Errors and latency of an account's requests in the last hour, by MCP server; nodes keep them in memory."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/mcp-server-health", ids={"account": account}, query={"consistency": consistency, "unsolved": unsolved}))

    def iter_account_mcp_servers(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.MCPServer]:
        """Iterates over the items of all pages. List an account's MCP servers, without their secrets."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/mcp-servers", ids={"account": account}, query={"consistency": consistency}))

    def iter_account_provider_health(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> Iterator[c.ProviderHealth]:
        """Iterates over the items of all pages. Errors and latency of an account's requests in the last hour, by provider; nodes keep them in memory."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/provider-health", ids={"account": account}, query={"consistency": consistency, "unsolved": unsolved}))

    def iter_account_providers(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.Provider]:
        """Iterates over the items of all pages. List an account's own providers, which are tried before the cluster's."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/providers", ids={"account": account}, query={"consistency": consistency}))

    def iter_account_sink_health(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> Iterator[c.ServiceHealth]:
        """Iterates over the items of all pages. Errors, latency and dropped records in the last hour, which nodes keep in memory, of an account's log exports."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/sink-health", ids={"account": account}, query={"consistency": consistency, "unsolved": unsolved}))

    def iter_account_summaries(self, *, consistency: Literal["linearizable", "stale"] | None = None, search: str | None = None, capability: str | None = None, sort_by: Literal["id", "name", "spend", "balance", "utilization"] | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.Summary]:
        """Iterates over the items of all pages. List the caller's accounts with spend, balance and utilization, searched and sorted."""
        return self._iterate(Operation("GET", "/v1/account-summaries", query={"consistency": consistency, "search": search, "capability": capability, "sort_by": sort_by, "order": order, "limit": limit, "after": after}))

    def iter_accounts(self, *, consistency: Literal["linearizable", "stale"] | None = None, search: str | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.Account]:
        """Iterates over the items of all pages. List accounts."""
        return self._iterate(Operation("GET", "/v1/accounts", query={"consistency": consistency, "search": search, "limit": limit, "after": after}))

    def iter_alerts(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, event: str | None = None, unsolved: bool | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.Alert]:
        """Iterates over the items of all pages. List alerts, newest first: thresholds, exhausted budgets, keys, statements; the latest 10,000."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/alerts", ids={"account": account}, query={"consistency": consistency, "entity": entity, "event": event, "unsolved": unsolved, "limit": limit, "after": after}))

    def iter_assignments(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, capability: str | None = None, subject: str | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.Assignment]:
        """Iterates over the items of all pages. List an account's budgets, oldest first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/assignments", ids={"account": account}, query={"consistency": consistency, "entity": entity, "capability": capability, "subject": subject, "limit": limit, "after": after}))

    def iter_audit(self, *, consistency: Literal["linearizable", "stale"] | None = None, account: str | None = None, action: str | None = None, actor: str | None = None, with_sign_ins: bool | None = None, target: str | None = None, search: str | None = None, outcome: Literal["ok", "refused"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.AuditEntry]:
        """Iterates over the items of all pages. Who changed what, newest first; a token of one account sees that account's, and the operators' account also the changes of shared providers, prices and nodes. Accept: application/x-ndjson streams all of it, and with profile=ocsf as OCSF events; text/csv streams the times and sentences."""
        return self._iterate(Operation("GET", "/v1/audit", query={"consistency": consistency, "account": account, "action": action, "actor": actor, "with_sign_ins": with_sign_ins, "target": target, "search": search, "outcome": outcome, "from": from_, "to": to, "order": order, "limit": limit, "after": after}))

    def iter_balances(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, capability: str | None = None, subject: str | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.Balance]:
        """Iterates over the items of all pages. List budgets' balances: used, leased and in_doubt are exact at the response's index; reserved and available are at most a second old."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/balances", ids={"account": account}, query={"consistency": consistency, "entity": entity, "capability": capability, "subject": subject, "limit": limit, "after": after}))

    def iter_bills(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.BookedBill]:
        """Iterates over the items of all pages. List the vendors whose bills are booked, and the day up to which each is known."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/bills", ids={"account": account}, query={"consistency": consistency}))

    def iter_capabilities(self, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.Capability]:
        """Iterates over the items of all pages. List capabilities, built-in ones included."""
        return self._iterate(Operation("GET", "/v1/capabilities", query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_channels(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> Iterator[c.Channel]:
        """Iterates over the items of all pages. List an account's alert channels."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/channels", ids={"account": account}, query={"consistency": consistency, "unsolved": unsolved}))

    def iter_children(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, period: Literal["current"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.Kin]:
        """Iterates over the items of all pages. List an entity's children by id, with or without budgets; archived entities are included."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/entities/{id}/children", ids={"account": account, "id": id}, query={"consistency": consistency, "period": period, "limit": limit, "after": after}))

    def iter_closed_periods(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, since: str | datetime | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.ClosedPeriod]:
        """Iterates over the items of all pages. List the closed periods of all customers, in the order of closing, to catch up on credit.period_closed."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/closed-periods", ids={"account": account}, query={"consistency": consistency, "since": since, "limit": limit, "after": after}))

    def iter_cost_report_runs(self, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.CostReportRun]:
        """Iterates over the items of all pages. List the last 30 runs of a cost report, newest first; for the cluster's providers."""
        return self._iterate(Operation("GET", "/v1/cost-reports/{id}/runs", ids={"id": id}, query={"consistency": consistency}))

    def iter_cost_reports(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.CostReport]:
        """Iterates over the items of all pages. List the cost reports that are reconciled daily; for the cluster's providers."""
        return self._iterate(Operation("GET", "/v1/cost-reports", query={"consistency": consistency}))

    def iter_credit_debits(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.CreditDebit]:
        """Iterates over the items of all pages. List all debits that a budget has had, newest first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/assignments/{id}/credit-debits", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_credit_grants(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.CreditGrant]:
        """Iterates over the items of all pages. List all credit grants that a budget has had, newest first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/assignments/{id}/credit-grants", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_credit_positions(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, capability: str | None = None, subject: str | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.CreditPosition]:
        """Iterates over the items of all pages. List what each budget has of its credits, to compare after a restore; a page may be short or empty, and still have a next."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/credit-positions", ids={"account": account}, query={"consistency": consistency, "entity": entity, "capability": capability, "subject": subject, "limit": limit, "after": after}))

    def iter_credit_revenue(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, month: str | None = None, by: str | None = None, entity: str | None = None, capability: str | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.RevenueRow]:
        """Iterates over the items of all pages. A month's credits in money: sold, earned, lapsed and deferred, with model cost and margin; losses come first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/credit-revenue", ids={"account": account}, query={"consistency": consistency, "month": month, "by": by, "entity": entity, "capability": capability, "limit": limit, "after": after}))

    def iter_credit_statements(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, month: str | None = None, entity: str | None = None, capability: str | None = None, subject: str | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.CreditStatement]:
        """Iterates over the items of all pages. Account for a month's credits, by budget: opening balance, granted, used, expired, voided, debited and closing balance."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/credit-statements", ids={"account": account}, query={"consistency": consistency, "month": month, "entity": entity, "capability": capability, "subject": subject, "limit": limit, "after": after}))

    def iter_defaults(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None, inherited: bool | None = None) -> Iterator[c.Default]:
        """Iterates over the items of all pages. List an account's default budgets, by id."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/defaults", ids={"account": account}, query={"consistency": consistency, "limit": limit, "after": after, "inherited": inherited}))

    def iter_deletions(self, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.Deletion]:
        """Iterates over the items of all pages. List the accounts that are deleted or purged."""
        return self._iterate(Operation("GET", "/v1/deletions", query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_deliveries(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.Delivery]:
        """Iterates over the items of all pages. A channel's latest deliveries with their attempts, newest first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/channels/{id}/deliveries", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_entities(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, type: str | None = None, limit: int | None = 1000, after: str | None = None, observing: bool | None = None) -> Iterator[c.Entity]:
        """Iterates over the items of all pages. List an account's entities by id, the root and archived ones included."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/entities", ids={"account": account}, query={"consistency": consistency, "type": type, "limit": limit, "after": after, "observing": observing}))

    def iter_entity_summaries(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity_type: str | None = None, subtree: str | None = None, period: Literal["current", "previous"] | None = None, plan: str | None = None, search: str | None = None, capability: str | None = None, sort_by: Literal["id", "name", "spend", "balance", "utilization"] | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.Summary]:
        """Iterates over the items of all pages. List entities, such as customers, with spend, balance and utilization, searched and sorted; archived entities are omitted."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/entity-summaries", ids={"account": account}, query={"consistency": consistency, "entity_type": entity_type, "subtree": subtree, "period": period, "plan": plan, "search": search, "capability": capability, "sort_by": sort_by, "order": order, "limit": limit, "after": after}))

    def iter_entity_types(self, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.EntityType]:
        """Iterates over the items of all pages. List entity types."""
        return self._iterate(Operation("GET", "/v1/entity-types", query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_guardrail_health(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> Iterator[c.ServiceHealth]:
        """Iterates over the items of all pages. Errors and latency of an account's guardrails in the last hour; nodes keep them in memory."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/guardrail-health", ids={"account": account}, query={"consistency": consistency, "unsolved": unsolved}))

    def iter_guardrails(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.Guardrail]:
        """Iterates over the items of all pages. List an account's guardrails, without their secrets."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/guardrails", ids={"account": account}, query={"consistency": consistency}))

    def iter_identity_providers(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.IdentityProvider]:
        """Iterates over the items of all pages. List an account's identity providers, without their secrets."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/identity-providers", ids={"account": account}, query={"consistency": consistency}))

    def iter_keys(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.Key]:
        """Iterates over the items of all pages. List an account's API keys by id, without their secrets, revoked ones included; child keys only while they are active."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/keys", ids={"account": account}, query={"consistency": consistency, "entity": entity, "limit": limit, "after": after}))

    def iter_leavers(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.Leaver]:
        """Iterates over the items of all pages. List suspended or removed members whose API keys, alert channels or log exports still work."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/leavers", ids={"account": account}, query={"consistency": consistency}))

    def iter_ledger(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, key: str | None = None, model: str | None = None, member: str | None = None, subject: str | None = None, capability: str | None = None, event_id: str | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, unattributed: bool | None = None, unpriced: bool | None = None, uncertain: bool | None = None, basis: Literal["told", "counted", "held"] | None = None, sort: Literal["seq", "time"] | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = 1000, after: str | None = None, spreadsheet: bool | None = None) -> Iterator[c.LedgerLine]:
        """Iterates over the items of all pages. The account's ledger, one line per event; Accept: text/csv or application/x-ndjson streams all that match."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/ledger", ids={"account": account}, query={"consistency": consistency, "entity": entity, "key": key, "model": model, "member": member, "subject": subject, "capability": capability, "event_id": event_id, "from": from_, "to": to, "unattributed": unattributed, "unpriced": unpriced, "uncertain": uncertain, "basis": basis, "sort": sort, "order": order, "limit": limit, "after": after, "spreadsheet": spreadsheet}))

    def iter_ledger_segments(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.LedgerSegment]:
        """Iterates over the items of all pages. The files that hold the account's sealed ledger lines, oldest first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/ledger/segments", ids={"account": account}, query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_manual_entries(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.ManualEntry]:
        """Iterates over the items of all pages. List manual entries, newest first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/manual-entries", ids={"account": account}, query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_mcp_server_health(self, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> Iterator[c.ServiceHealth]:
        """Iterates over the items of all pages. Errors and latency of the cluster's MCP servers in the last hour, over all accounts; nodes keep them in memory."""
        return self._iterate(Operation("GET", "/v1/mcp-server-health", query={"consistency": consistency, "unsolved": unsolved}))

    def iter_mcp_servers(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.MCPServer]:
        """Iterates over the items of all pages. List the cluster's MCP servers, without their secrets."""
        return self._iterate(Operation("GET", "/v1/mcp-servers", query={"consistency": consistency}))

    def iter_member_spend(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, search: str | None = None, sort_by: Literal["name", "today", "month", "limit", "last_call", "last_used_at"] | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.MemberSpend]:
        """Iterates over the items of all pages. List members with their spend today and this month, their limit and their last call; spend needs what a member's activity needs."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/member-spend", ids={"account": account}, query={"consistency": consistency, "search": search, "sort_by": sort_by, "order": order, "limit": limit, "after": after}))

    def iter_members(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, search: str | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.Member]:
        """Iterates over the items of all pages. List an account's members by id, with the roles that the caller may see."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/members", ids={"account": account}, query={"consistency": consistency, "search": search, "limit": limit, "after": after}))

    def iter_model_prices(self, *, consistency: Literal["linearizable", "stale"] | None = None, q: str | None = None, source: Literal["override", "imported", "builtin"] | None = None, after: str | None = None, limit: int | None = 1000) -> Iterator[c.ModelPrice]:
        """Iterates over the items of all pages. List current prices by model, each with its source."""
        return self._iterate(Operation("GET", "/v1/prices/models", query={"consistency": consistency, "q": q, "source": source, "after": after, "limit": limit}))

    def iter_model_routes(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, model: str | None = None, without: str | None = None, without_own: bool | None = None) -> Iterator[c.ModelRoute]:
        """Iterates over the items of all pages. List the providers that a model's calls may reach, in order; the cluster's only for operators."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/model-routes", ids={"account": account}, query={"consistency": consistency, "model": model, "without": without, "without_own": without_own}))

    def iter_my_logins(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.Login]:
        """Iterates over the items of all pages. List the programs that are logged in as you, newest first."""
        return self._iterate(Operation("GET", "/v1/me/logins", query={"consistency": consistency}))

    def iter_my_passkeys(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.Passkey]:
        """Iterates over the items of all pages. List your passkeys."""
        return self._iterate(Operation("GET", "/v1/me/passkeys", query={"consistency": consistency}))

    def iter_my_sessions(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.Session]:
        """Iterates over the items of all pages. List your sessions."""
        return self._iterate(Operation("GET", "/v1/me/sessions", query={"consistency": consistency}))

    def iter_my_tokens(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.PersonalToken]:
        """Iterates over the items of all pages. List your personal tokens, without their secrets."""
        return self._iterate(Operation("GET", "/v1/me/tokens", query={"consistency": consistency}))

    def iter_period_totals(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.PeriodTotal]:
        """Iterates over the items of all pages. List what a customer's periods count as in revenue, newest first: prepaid, open and ended ones."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/entities/{id}/plan/totals", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_plan_periods(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.PlanPeriod]:
        """Iterates over the items of all pages. List a customer's closed periods, newest first, with what was used, rolled over, expired and is overage."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/entities/{id}/plan/periods", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_policies(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.Policy]:
        """Iterates over the items of all pages. List an account's policies by id."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/policies", ids={"account": account}, query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_provider_health(self, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> Iterator[c.ProviderHealth]:
        """Iterates over the items of all pages. Errors and latency of the cluster's providers in the last hour, over all accounts; nodes keep them in memory."""
        return self._iterate(Operation("GET", "/v1/provider-health", query={"consistency": consistency, "unsolved": unsolved}))

    def iter_providers(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.Provider]:
        """Iterates over the items of all pages. List the providers for all accounts, without their credentials."""
        return self._iterate(Operation("GET", "/v1/providers", query={"consistency": consistency}))

    def iter_raises(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.Raise]:
        """Iterates over the items of all pages. List a budget's active raises, oldest first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/assignments/{id}/raises", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def iter_refusals(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, key: str | None = None, code: str | None = None, request_id: str | None = None, member: str | None = None, subject: str | None = None, per_caller: int | None = None, to: str | datetime | None = None, unsolved: bool | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.RefusedCheck]:
        """Iterates over the items of all pages. The latest refused checks, and calls that failed at their provider, of all live nodes, newest first; each node keeps its own for 14 days."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/refusals", ids={"account": account}, query={"consistency": consistency, "entity": entity, "key": key, "code": code, "request_id": request_id, "member": member, "subject": subject, "per_caller": per_caller, "to": to, "unsolved": unsolved, "limit": limit, "after": after}))

    def iter_rejected(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, code: str | None = None, limit: int | None = None, unsolved: bool | None = None) -> Iterator[c.RejectedEvent]:
        """Iterates over the items of all pages. List the account's latest rejected events from every live node; nodes keep a few in memory."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/rejected", ids={"account": account}, query={"consistency": consistency, "code": code, "limit": limit, "unsolved": unsolved}))

    def iter_rejected_without_account(self, *, consistency: Literal["linearizable", "stale"] | None = None, code: str | None = None, limit: int | None = None) -> Iterator[c.RejectedEvent]:
        """Iterates over the items of all pages. List the latest rejected events that name an unknown account, from every live node."""
        return self._iterate(Operation("GET", "/v1/rejected", query={"consistency": consistency, "code": code, "limit": limit}))

    def iter_requests(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, state: Literal["pending", "approved", "denied", "withdrawn", "expired"] | None = None, unsolved: bool | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.Request]:
        """Iterates over the items of all pages. List the requests that the caller made or can approve, oldest first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/requests", ids={"account": account}, query={"consistency": consistency, "state": state, "unsolved": unsolved, "order": order, "limit": limit, "after": after}))

    def iter_roles(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.Role]:
        """Iterates over the items of all pages. List an account's roles: the built-in ones, then its own."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/roles", ids={"account": account}, query={"consistency": consistency}))

    def iter_sign_in_providers(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[str]:
        """Iterates over the items of all pages. List the ids of an account's identity providers, with which SSO starts; empty also for an unknown account."""
        return self._iterate(Operation("GET", "/v1/session/oidc/{account}", ids={"account": account}, query={"consistency": consistency}))

    def iter_sink_health(self, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> Iterator[c.ServiceHealth]:
        """Iterates over the items of all pages. Errors, latency and dropped records in the last hour, which nodes keep in memory, of the log exports that providers files have for all accounts."""
        return self._iterate(Operation("GET", "/v1/sink-health", query={"consistency": consistency, "unsolved": unsolved}))

    def iter_sinks(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.Sink]:
        """Iterates over the items of all pages. List an account's log exports (sinks)."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/sinks", ids={"account": account}, query={"consistency": consistency}))

    def iter_statements(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.StatementHead]:
        """Iterates over the items of all pages. The account's finalized statements, latest first, without their rows."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/statements", ids={"account": account}, query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_subject_values(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, customer: str | None = None, prefix: str | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.SubjectValue]:
        """Iterates over the items of all pages. List the values of a default's subject with their balances, ascending."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/defaults/{id}/subjects", ids={"account": account, "id": id}, query={"consistency": consistency, "customer": customer, "prefix": prefix, "limit": limit, "after": after}))

    def iter_sum_unattributed(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, unsolved: bool | None = None, after: str | None = None) -> Iterator[c.UnattributedSum]:
        """Iterates over the items of all pages. Count and sum unattributed events, by the unknown entities that they named."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/unattributed", ids={"account": account}, query={"consistency": consistency, "from": from_, "to": to, "unsolved": unsolved, "after": after}))

    def iter_sum_usage(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, group_by: list[str] | None = None, bucket: Literal["minute", "hour", "day", "month"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, period: Literal["current", "previous"] | None = None, exact: bool | None = None, entity: str | None = None, entity_type: str | None = None, member: str | None = None, subject: str | None = None, model: str | None = None, capability: str | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.UsageSum]:
        """Iterates over the items of all pages. Sums of the account's ledger lines by bucket of time and group; exactly what the lines add up to."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/usage", ids={"account": account}, query={"consistency": consistency, "group_by": group_by, "bucket": bucket, "from": from_, "to": to, "period": period, "exact": exact, "entity": entity, "entity_type": entity_type, "member": member, "subject": subject, "model": model, "capability": capability, "limit": limit, "after": after}))

    def iter_team_members(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.TeamMember]:
        """Iterates over the items of all pages. List the members who hold a role at a team or a project, by id, each with their own keys that spend outside it."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/entities/{id}/members", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_tokens(self, *, consistency: Literal["linearizable", "stale"] | None = None, account: str | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.Token]:
        """Iterates over the items of all pages. List access tokens, without their secrets; a token of one account sees that account's."""
        return self._iterate(Operation("GET", "/v1/tokens", query={"consistency": consistency, "account": account, "limit": limit, "after": after}))

    def iter_tree(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, rows: Literal["budgets", "entities"] | None = None, entity_types: list[str] | None = None, capabilities: list[str] | None = None, search: str | None = None, subtree: str | None = None, depth: int | None = None, min_utilization: str | None = None, scope: Literal["all", "unscoped", "scoped"] | None = None, subjects: bool | None = None, live_keys: bool | None = None, spendable: bool | None = None, sort_by: Literal["utilization", "used", "limit", "id", "created_at"] | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = 1000, after: str | None = None) -> Iterator[c.TreeRow]:
        """Iterates over the items of all pages. List entities with their usage, limit and what they can spend, or their budgets, filtered and sorted; archived entities are omitted."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/tree", ids={"account": account}, query={"consistency": consistency, "rows": rows, "entity_types": entity_types, "capabilities": capabilities, "search": search, "subtree": subtree, "depth": depth, "min_utilization": min_utilization, "scope": scope, "subjects": subjects, "live_keys": live_keys, "spendable": spendable, "sort_by": sort_by, "order": order, "limit": limit, "after": after}))

    def iter_trusts(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.Trust]:
        """Iterates over the items of all pages. List the issuers whose tokens an account accepts in place of API keys."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/trusts", ids={"account": account}, query={"consistency": consistency}))

    def iter_write_offs(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> Iterator[c.WriteOff]:
        """Iterates over the items of all pages. The account's lost ledger lines that were written off, oldest first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/ledger/write-offs", ids={"account": account}, query={"consistency": consistency}))

    def list_account_audit(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, action: str | None = None, actor: str | None = None, with_sign_ins: bool | None = None, target: str | None = None, search: str | None = None, outcome: Literal["ok", "refused"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListAuditEntry:
        """An account's own audit trail, newest first; streams as /v1/audit does."""
        return self._json(Operation("GET", "/v1/accounts/{account}/audit", ids={"account": account}, query={"consistency": consistency, "action": action, "actor": actor, "with_sign_ins": with_sign_ins, "target": target, "search": search, "outcome": outcome, "from": from_, "to": to, "order": order, "limit": limit, "after": after}))

    def list_account_cost_report_runs(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListCostReportRun:
        """List the last 30 runs of a cost report, newest first."""
        return self._json(Operation("GET", "/v1/accounts/{account}/cost-reports/{id}/runs", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def list_account_cost_reports(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListCostReport:
        """List the cost reports that are reconciled daily."""
        return self._json(Operation("GET", "/v1/accounts/{account}/cost-reports", ids={"account": account}, query={"consistency": consistency}))

    def list_account_mcp_server_health(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> c.ListServiceHealth:
        """Errors and latency of an account's requests in the last hour, by MCP server; nodes keep them in memory."""
        return self._json(Operation("GET", "/v1/accounts/{account}/mcp-server-health", ids={"account": account}, query={"consistency": consistency, "unsolved": unsolved}))

    def list_account_mcp_servers(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListMCPServer:
        """List an account's MCP servers, without their secrets."""
        return self._json(Operation("GET", "/v1/accounts/{account}/mcp-servers", ids={"account": account}, query={"consistency": consistency}))

    def list_account_provider_health(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> c.ListProviderHealth:
        """Errors and latency of an account's requests in the last hour, by provider; nodes keep them in memory."""
        return self._json(Operation("GET", "/v1/accounts/{account}/provider-health", ids={"account": account}, query={"consistency": consistency, "unsolved": unsolved}))

    def list_account_providers(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListProvider:
        """List an account's own providers, which are tried before the cluster's."""
        return self._json(Operation("GET", "/v1/accounts/{account}/providers", ids={"account": account}, query={"consistency": consistency}))

    def list_account_sink_health(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> c.ListServiceHealth:
        """Errors, latency and dropped records in the last hour, which nodes keep in memory, of an account's log exports."""
        return self._json(Operation("GET", "/v1/accounts/{account}/sink-health", ids={"account": account}, query={"consistency": consistency, "unsolved": unsolved}))

    def list_account_summaries(self, *, consistency: Literal["linearizable", "stale"] | None = None, search: str | None = None, capability: str | None = None, sort_by: Literal["id", "name", "spend", "balance", "utilization"] | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListSummary:
        """List the caller's accounts with spend, balance and utilization, searched and sorted."""
        return self._json(Operation("GET", "/v1/account-summaries", query={"consistency": consistency, "search": search, "capability": capability, "sort_by": sort_by, "order": order, "limit": limit, "after": after}))

    def list_accounts(self, *, consistency: Literal["linearizable", "stale"] | None = None, search: str | None = None, limit: int | None = None, after: str | None = None) -> c.ListAccount:
        """List accounts."""
        return self._json(Operation("GET", "/v1/accounts", query={"consistency": consistency, "search": search, "limit": limit, "after": after}))

    def list_alerts(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, event: str | None = None, unsolved: bool | None = None, limit: int | None = None, after: str | None = None) -> c.ListAlert:
        """List alerts, newest first: thresholds, exhausted budgets, keys, statements; the latest 10,000."""
        return self._json(Operation("GET", "/v1/accounts/{account}/alerts", ids={"account": account}, query={"consistency": consistency, "entity": entity, "event": event, "unsolved": unsolved, "limit": limit, "after": after}))

    def list_assignments(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, capability: str | None = None, subject: str | None = None, limit: int | None = None, after: str | None = None) -> c.ListAssignment:
        """List an account's budgets, oldest first."""
        return self._json(Operation("GET", "/v1/accounts/{account}/assignments", ids={"account": account}, query={"consistency": consistency, "entity": entity, "capability": capability, "subject": subject, "limit": limit, "after": after}))

    def list_audit(self, *, consistency: Literal["linearizable", "stale"] | None = None, account: str | None = None, action: str | None = None, actor: str | None = None, with_sign_ins: bool | None = None, target: str | None = None, search: str | None = None, outcome: Literal["ok", "refused"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListAuditEntry:
        """Who changed what, newest first; a token of one account sees that account's, and the operators' account also the changes of shared providers, prices and nodes. Accept: application/x-ndjson streams all of it, and with profile=ocsf as OCSF events; text/csv streams the times and sentences."""
        return self._json(Operation("GET", "/v1/audit", query={"consistency": consistency, "account": account, "action": action, "actor": actor, "with_sign_ins": with_sign_ins, "target": target, "search": search, "outcome": outcome, "from": from_, "to": to, "order": order, "limit": limit, "after": after}))

    def list_balances(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, capability: str | None = None, subject: str | None = None, limit: int | None = None, after: str | None = None) -> c.ListBalance:
        """List budgets' balances: used, leased and in_doubt are exact at the response's index; reserved and available are at most a second old."""
        return self._json(Operation("GET", "/v1/accounts/{account}/balances", ids={"account": account}, query={"consistency": consistency, "entity": entity, "capability": capability, "subject": subject, "limit": limit, "after": after}))

    def list_bills(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListBookedBill:
        """List the vendors whose bills are booked, and the day up to which each is known."""
        return self._json(Operation("GET", "/v1/accounts/{account}/bills", ids={"account": account}, query={"consistency": consistency}))

    def list_capabilities(self, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListCapability:
        """List capabilities, built-in ones included."""
        return self._json(Operation("GET", "/v1/capabilities", query={"consistency": consistency, "limit": limit, "after": after}))

    def list_channels(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> c.ListChannel:
        """List an account's alert channels."""
        return self._json(Operation("GET", "/v1/accounts/{account}/channels", ids={"account": account}, query={"consistency": consistency, "unsolved": unsolved}))

    def list_children(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, period: Literal["current"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListKin:
        """List an entity's children by id, with or without budgets; archived entities are included."""
        return self._json(Operation("GET", "/v1/accounts/{account}/entities/{id}/children", ids={"account": account, "id": id}, query={"consistency": consistency, "period": period, "limit": limit, "after": after}))

    def list_closed_periods(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, since: str | datetime | None = None, limit: int | None = None, after: str | None = None) -> c.ListClosedPeriod:
        """List the closed periods of all customers, in the order of closing, to catch up on credit.period_closed."""
        return self._json(Operation("GET", "/v1/accounts/{account}/closed-periods", ids={"account": account}, query={"consistency": consistency, "since": since, "limit": limit, "after": after}))

    def list_cost_report_runs(self, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListCostReportRun:
        """List the last 30 runs of a cost report, newest first; for the cluster's providers."""
        return self._json(Operation("GET", "/v1/cost-reports/{id}/runs", ids={"id": id}, query={"consistency": consistency}))

    def list_cost_reports(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListCostReport:
        """List the cost reports that are reconciled daily; for the cluster's providers."""
        return self._json(Operation("GET", "/v1/cost-reports", query={"consistency": consistency}))

    def list_credit_debits(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListCreditDebit:
        """List all debits that a budget has had, newest first."""
        return self._json(Operation("GET", "/v1/accounts/{account}/assignments/{id}/credit-debits", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    def list_credit_grants(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListCreditGrant:
        """List all credit grants that a budget has had, newest first."""
        return self._json(Operation("GET", "/v1/accounts/{account}/assignments/{id}/credit-grants", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    def list_credit_positions(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, capability: str | None = None, subject: str | None = None, limit: int | None = None, after: str | None = None) -> c.ListCreditPosition:
        """List what each budget has of its credits, to compare after a restore; a page may be short or empty, and still have a next."""
        return self._json(Operation("GET", "/v1/accounts/{account}/credit-positions", ids={"account": account}, query={"consistency": consistency, "entity": entity, "capability": capability, "subject": subject, "limit": limit, "after": after}))

    def list_credit_statements(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, month: str | None = None, entity: str | None = None, capability: str | None = None, subject: str | None = None, limit: int | None = None, after: str | None = None) -> c.ListCreditStatement:
        """Account for a month's credits, by budget: opening balance, granted, used, expired, voided, debited and closing balance."""
        return self._json(Operation("GET", "/v1/accounts/{account}/credit-statements", ids={"account": account}, query={"consistency": consistency, "month": month, "entity": entity, "capability": capability, "subject": subject, "limit": limit, "after": after}))

    def list_defaults(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None, inherited: bool | None = None) -> c.ListDefault:
        """List an account's default budgets, by id."""
        return self._json(Operation("GET", "/v1/accounts/{account}/defaults", ids={"account": account}, query={"consistency": consistency, "limit": limit, "after": after, "inherited": inherited}))

    def list_deletions(self, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListDeletion:
        """List the accounts that are deleted or purged."""
        return self._json(Operation("GET", "/v1/deletions", query={"consistency": consistency, "limit": limit, "after": after}))

    def list_deliveries(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListDelivery:
        """A channel's latest deliveries with their attempts, newest first."""
        return self._json(Operation("GET", "/v1/accounts/{account}/channels/{id}/deliveries", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    def list_entities(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, type: str | None = None, limit: int | None = None, after: str | None = None, observing: bool | None = None) -> c.ListEntity:
        """List an account's entities by id, the root and archived ones included."""
        return self._json(Operation("GET", "/v1/accounts/{account}/entities", ids={"account": account}, query={"consistency": consistency, "type": type, "limit": limit, "after": after, "observing": observing}))

    def list_entity_summaries(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity_type: str | None = None, subtree: str | None = None, period: Literal["current", "previous"] | None = None, plan: str | None = None, search: str | None = None, capability: str | None = None, sort_by: Literal["id", "name", "spend", "balance", "utilization"] | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListSummary:
        """List entities, such as customers, with spend, balance and utilization, searched and sorted; archived entities are omitted."""
        return self._json(Operation("GET", "/v1/accounts/{account}/entity-summaries", ids={"account": account}, query={"consistency": consistency, "entity_type": entity_type, "subtree": subtree, "period": period, "plan": plan, "search": search, "capability": capability, "sort_by": sort_by, "order": order, "limit": limit, "after": after}))

    def list_entity_types(self, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListEntityType:
        """List entity types."""
        return self._json(Operation("GET", "/v1/entity-types", query={"consistency": consistency, "limit": limit, "after": after}))

    def list_guardrail_health(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> c.ListServiceHealth:
        """Errors and latency of an account's guardrails in the last hour; nodes keep them in memory."""
        return self._json(Operation("GET", "/v1/accounts/{account}/guardrail-health", ids={"account": account}, query={"consistency": consistency, "unsolved": unsolved}))

    def list_guardrails(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListGuardrail:
        """List an account's guardrails, without their secrets."""
        return self._json(Operation("GET", "/v1/accounts/{account}/guardrails", ids={"account": account}, query={"consistency": consistency}))

    def list_identity_providers(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListIdentityProvider:
        """List an account's identity providers, without their secrets."""
        return self._json(Operation("GET", "/v1/accounts/{account}/identity-providers", ids={"account": account}, query={"consistency": consistency}))

    def list_keys(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, limit: int | None = None, after: str | None = None) -> c.ListKey:
        """List an account's API keys by id, without their secrets, revoked ones included; child keys only while they are active."""
        return self._json(Operation("GET", "/v1/accounts/{account}/keys", ids={"account": account}, query={"consistency": consistency, "entity": entity, "limit": limit, "after": after}))

    def list_leavers(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListLeaver:
        """List suspended or removed members whose API keys, alert channels or log exports still work."""
        return self._json(Operation("GET", "/v1/accounts/{account}/leavers", ids={"account": account}, query={"consistency": consistency}))

    def list_ledger(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, key: str | None = None, model: str | None = None, member: str | None = None, subject: str | None = None, capability: str | None = None, event_id: str | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, unattributed: bool | None = None, unpriced: bool | None = None, uncertain: bool | None = None, basis: Literal["told", "counted", "held"] | None = None, sort: Literal["seq", "time"] | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = None, after: str | None = None, spreadsheet: bool | None = None) -> c.ListLedgerLine:
        """The account's ledger, one line per event; Accept: text/csv or application/x-ndjson streams all that match."""
        return self._json(Operation("GET", "/v1/accounts/{account}/ledger", ids={"account": account}, query={"consistency": consistency, "entity": entity, "key": key, "model": model, "member": member, "subject": subject, "capability": capability, "event_id": event_id, "from": from_, "to": to, "unattributed": unattributed, "unpriced": unpriced, "uncertain": uncertain, "basis": basis, "sort": sort, "order": order, "limit": limit, "after": after, "spreadsheet": spreadsheet}))

    def list_ledger_segments(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListLedgerSegment:
        """The files that hold the account's sealed ledger lines, oldest first."""
        return self._json(Operation("GET", "/v1/accounts/{account}/ledger/segments", ids={"account": account}, query={"consistency": consistency, "limit": limit, "after": after}))

    def list_manual_entries(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListManualEntry:
        """List manual entries, newest first."""
        return self._json(Operation("GET", "/v1/accounts/{account}/manual-entries", ids={"account": account}, query={"consistency": consistency, "limit": limit, "after": after}))

    def list_mcp_server_health(self, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> c.ListServiceHealth:
        """Errors and latency of the cluster's MCP servers in the last hour, over all accounts; nodes keep them in memory."""
        return self._json(Operation("GET", "/v1/mcp-server-health", query={"consistency": consistency, "unsolved": unsolved}))

    def list_mcp_servers(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListMCPServer:
        """List the cluster's MCP servers, without their secrets."""
        return self._json(Operation("GET", "/v1/mcp-servers", query={"consistency": consistency}))

    def list_member_spend(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, search: str | None = None, sort_by: Literal["name", "today", "month", "limit", "last_call", "last_used_at"] | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListMemberSpend:
        """List members with their spend today and this month, their limit and their last call; spend needs what a member's activity needs."""
        return self._json(Operation("GET", "/v1/accounts/{account}/member-spend", ids={"account": account}, query={"consistency": consistency, "search": search, "sort_by": sort_by, "order": order, "limit": limit, "after": after}))

    def list_members(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, search: str | None = None, limit: int | None = None, after: str | None = None) -> c.ListMember:
        """List an account's members by id, with the roles that the caller may see."""
        return self._json(Operation("GET", "/v1/accounts/{account}/members", ids={"account": account}, query={"consistency": consistency, "search": search, "limit": limit, "after": after}))

    def list_model_prices(self, *, consistency: Literal["linearizable", "stale"] | None = None, q: str | None = None, source: Literal["override", "imported", "builtin"] | None = None, after: str | None = None, limit: int | None = None) -> c.ListModelPrice:
        """List current prices by model, each with its source."""
        return self._json(Operation("GET", "/v1/prices/models", query={"consistency": consistency, "q": q, "source": source, "after": after, "limit": limit}))

    def list_model_routes(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, model: str | None = None, without: str | None = None, without_own: bool | None = None) -> c.ListModelRoute:
        """List the providers that a model's calls may reach, in order; the cluster's only for operators."""
        return self._json(Operation("GET", "/v1/accounts/{account}/model-routes", ids={"account": account}, query={"consistency": consistency, "model": model, "without": without, "without_own": without_own}))

    def list_my_logins(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListLogin:
        """List the programs that are logged in as you, newest first."""
        return self._json(Operation("GET", "/v1/me/logins", query={"consistency": consistency}))

    def list_my_passkeys(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListPasskey:
        """List your passkeys."""
        return self._json(Operation("GET", "/v1/me/passkeys", query={"consistency": consistency}))

    def list_my_sessions(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListSession:
        """List your sessions."""
        return self._json(Operation("GET", "/v1/me/sessions", query={"consistency": consistency}))

    def list_my_tokens(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListPersonalToken:
        """List your personal tokens, without their secrets."""
        return self._json(Operation("GET", "/v1/me/tokens", query={"consistency": consistency}))

    def list_names(self, account: str, body: c.NamesQuery, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListName:
        """The names of entities, keys, budgets, members and tokens, by id; what the caller may not see is left out."""
        return self._json(Operation("POST", "/v1/accounts/{account}/names", ids={"account": account}, query={"consistency": consistency}, body=body))

    def list_period_totals(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListPeriodTotal:
        """List what a customer's periods count as in revenue, newest first: prepaid, open and ended ones."""
        return self._json(Operation("GET", "/v1/accounts/{account}/entities/{id}/plan/totals", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    def list_plan_periods(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListPlanPeriod:
        """List a customer's closed periods, newest first, with what was used, rolled over, expired and is overage."""
        return self._json(Operation("GET", "/v1/accounts/{account}/entities/{id}/plan/periods", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    def list_policies(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListPolicy:
        """List an account's policies by id."""
        return self._json(Operation("GET", "/v1/accounts/{account}/policies", ids={"account": account}, query={"consistency": consistency, "limit": limit, "after": after}))

    def list_provider_health(self, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> c.ListProviderHealth:
        """Errors and latency of the cluster's providers in the last hour, over all accounts; nodes keep them in memory."""
        return self._json(Operation("GET", "/v1/provider-health", query={"consistency": consistency, "unsolved": unsolved}))

    def list_providers(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListProvider:
        """List the providers for all accounts, without their credentials."""
        return self._json(Operation("GET", "/v1/providers", query={"consistency": consistency}))

    def list_raises(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListRaise:
        """List a budget's active raises, oldest first."""
        return self._json(Operation("GET", "/v1/accounts/{account}/assignments/{id}/raises", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def list_refusals(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, key: str | None = None, code: str | None = None, request_id: str | None = None, member: str | None = None, subject: str | None = None, per_caller: int | None = None, to: str | datetime | None = None, unsolved: bool | None = None, limit: int | None = None, after: str | None = None) -> c.ListRefusedCheck:
        """The latest refused checks, and calls that failed at their provider, of all live nodes, newest first; each node keeps its own for 14 days."""
        return self._json(Operation("GET", "/v1/accounts/{account}/refusals", ids={"account": account}, query={"consistency": consistency, "entity": entity, "key": key, "code": code, "request_id": request_id, "member": member, "subject": subject, "per_caller": per_caller, "to": to, "unsolved": unsolved, "limit": limit, "after": after}))

    def list_rejected(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, code: str | None = None, limit: int | None = None, unsolved: bool | None = None) -> c.RejectedEvents:
        """List the account's latest rejected events from every live node; nodes keep a few in memory."""
        return self._json(Operation("GET", "/v1/accounts/{account}/rejected", ids={"account": account}, query={"consistency": consistency, "code": code, "limit": limit, "unsolved": unsolved}))

    def list_rejected_without_account(self, *, consistency: Literal["linearizable", "stale"] | None = None, code: str | None = None, limit: int | None = None) -> c.RejectedEvents:
        """List the latest rejected events that name an unknown account, from every live node."""
        return self._json(Operation("GET", "/v1/rejected", query={"consistency": consistency, "code": code, "limit": limit}))

    def list_requests(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, state: Literal["pending", "approved", "denied", "withdrawn", "expired"] | None = None, unsolved: bool | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListRequest:
        """List the requests that the caller made or can approve, oldest first."""
        return self._json(Operation("GET", "/v1/accounts/{account}/requests", ids={"account": account}, query={"consistency": consistency, "state": state, "unsolved": unsolved, "order": order, "limit": limit, "after": after}))

    def list_roles(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListRole:
        """List an account's roles: the built-in ones, then its own."""
        return self._json(Operation("GET", "/v1/accounts/{account}/roles", ids={"account": account}, query={"consistency": consistency}))

    def list_sign_in_providers(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListString:
        """List the ids of an account's identity providers, with which SSO starts; empty also for an unknown account."""
        return self._json(Operation("GET", "/v1/session/oidc/{account}", ids={"account": account}, query={"consistency": consistency}))

    def list_sink_health(self, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> c.ListServiceHealth:
        """Errors, latency and dropped records in the last hour, which nodes keep in memory, of the log exports that providers files have for all accounts."""
        return self._json(Operation("GET", "/v1/sink-health", query={"consistency": consistency, "unsolved": unsolved}))

    def list_sinks(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListSink:
        """List an account's log exports (sinks)."""
        return self._json(Operation("GET", "/v1/accounts/{account}/sinks", ids={"account": account}, query={"consistency": consistency}))

    def list_statements(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListStatementHead:
        """The account's finalized statements, latest first, without their rows."""
        return self._json(Operation("GET", "/v1/accounts/{account}/statements", ids={"account": account}, query={"consistency": consistency, "limit": limit, "after": after}))

    def list_subject_values(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, customer: str | None = None, prefix: str | None = None, limit: int | None = None, after: str | None = None) -> c.ListSubjectValue:
        """List the values of a default's subject with their balances, ascending."""
        return self._json(Operation("GET", "/v1/accounts/{account}/defaults/{id}/subjects", ids={"account": account, "id": id}, query={"consistency": consistency, "customer": customer, "prefix": prefix, "limit": limit, "after": after}))

    def list_team_members(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListTeamMember:
        """List the members who hold a role at a team or a project, by id, each with their own keys that spend outside it."""
        return self._json(Operation("GET", "/v1/accounts/{account}/entities/{id}/members", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    def list_tokens(self, *, consistency: Literal["linearizable", "stale"] | None = None, account: str | None = None, limit: int | None = None, after: str | None = None) -> c.ListToken:
        """List access tokens, without their secrets; a token of one account sees that account's."""
        return self._json(Operation("GET", "/v1/tokens", query={"consistency": consistency, "account": account, "limit": limit, "after": after}))

    def list_trusts(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListTrust:
        """List the issuers whose tokens an account accepts in place of API keys."""
        return self._json(Operation("GET", "/v1/accounts/{account}/trusts", ids={"account": account}, query={"consistency": consistency}))

    def list_write_offs(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListWriteOff:
        """The account's lost ledger lines that were written off, oldest first."""
        return self._json(Operation("GET", "/v1/accounts/{account}/ledger/write-offs", ids={"account": account}, query={"consistency": consistency}))

    def look_up_keys(self, body: c.KeyLookup, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListKeyMatch:
        """Find the keys of secrets by their SHA-256, in all accounts."""
        return self._json(Operation("POST", "/v1/keys/lookup", query={"consistency": consistency}, body=body))

    def mark_exported(self, account: str, body: c.ExportMark) -> c.Retention:
        """Acknowledge that all lines up to one have been copied elsewhere."""
        return self._json(Operation("POST", "/v1/accounts/{account}/retention/exported", ids={"account": account}, body=body, repeatable=False))

    def merge_prices(self, body: dict[str, dict[str, Any]], *, effective_at: str | datetime | None = None) -> c.StoredPrices:
        """Merge a price map into the imported prices; the models that it does not name stay."""
        return self._json(Operation("PATCH", "/v1/prices", query={"effective_at": effective_at}, body=body, repeatable=False))

    def move_entity(self, account: str, id: str, body: c.MoveEntity) -> c.Entity:
        """Move an entity with its subtree to another parent."""
        return self._json(Operation("POST", "/v1/accounts/{account}/entities/{id}/move", ids={"account": account, "id": id}, body=body, repeatable=False))

    def move_key(self, account: str, id: str, body: c.KeyMove) -> c.Key:
        """Charge a shared key to another entity from now on; it keeps its secret, budgets and policies."""
        return self._json(Operation("POST", "/v1/accounts/{account}/keys/{id}/move", ids={"account": account, "id": id}, body=body, repeatable=False))

    def move_member(self, account: str, id: str, body: c.MemberMove) -> c.Member:
        """Move a member to another team or project with their own keys and logins, on every node when the call returns; past usage stays."""
        return self._json(Operation("POST", "/v1/accounts/{account}/members/{id}/move", ids={"account": account, "id": id}, body=body, repeatable=False))

    def offer_totp(self) -> c.TOTP:
        """Begin 2FA setup: get a secret for an authenticator app; codes are required once the first is confirmed, and an earlier app works until then."""
        return self._json(Operation("POST", "/v1/me/totp", repeatable=False))

    def preview_statement(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, vendors: bool | None = None, month: str | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, entity: str | None = None, entity_type: str | None = None, depth: int | None = None, group_by: str | None = None, merge_models: bool | None = None) -> c.Statement:
        """Preview a statement for a month or any range, without finalizing it."""
        return self._json(Operation("GET", "/v1/accounts/{account}/statements/preview", ids={"account": account}, query={"consistency": consistency, "vendors": vendors, "month": month, "from": from_, "to": to, "entity": entity, "entity_type": entity_type, "depth": depth, "group_by": group_by, "merge_models": merge_models}))

    def preview_write(self, body: c.PreviewRequest, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Preview:
        """Preview a change without making it. The preview needs the same permissions as the real change, and returns the same errors."""
        return self._json(Operation("POST", "/v1/preview", query={"consistency": consistency}, body=body))

    def put_account(self, account: str, body: c.Account, *, create_only: bool = False) -> c.Account:
        """Create an account, or change its name or time zone."""
        return self._json(Operation("PUT", "/v1/accounts/{account}", ids={"account": account}, body=body, create_only=create_only))

    def put_account_cost_report(self, account: str, id: str, body: c.CostReport, *, create_only: bool = False) -> c.CostReport:
        """Reconcile the ledger daily with a provider's cost report, starting now."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/cost-reports/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    def put_account_mcp_server(self, account: str, id: str, body: c.MCPServer, *, create_only: bool = False) -> c.MCPServer:
        """Create or replace one of an account's MCP servers; omit its secrets to keep them, if the URL is unchanged."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/mcp-servers/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    def put_account_provider(self, account: str, id: str, body: c.Provider, *, create_only: bool = False) -> c.Provider:
        """Create or replace an account's own provider; omit the credential to keep it, if kind and base URL are unchanged."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/providers/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    def put_assignments(self, account: str, body: c.Assignments, *, create_only: bool = False) -> c.Assignments:
        """Create or change budgets, all or none; a budget is identified by its entity, subject, capability, scope, models and cadence."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/assignments", ids={"account": account}, body=body, create_only=create_only))

    def put_buyer(self, account: str, id: str, body: c.Party, *, create_only: bool = False) -> c.Party:
        """Set whom an entity's part of the next statements is addressed to; an empty body clears it. statement:read with member:write is enough, too."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/buyers/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    def put_capabilities(self, body: c.Capabilities, *, create_only: bool = False) -> c.Capabilities:
        """Create or change capabilities, all or none."""
        return self._json(Operation("PUT", "/v1/capabilities", body=body, create_only=create_only))

    def put_channel(self, account: str, id: str, body: c.Channel, *, create_only: bool = False) -> c.Channel:
        """Create or change an alert channel: a webhook, Slack or email. A new webhook's secret is returned only once."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/channels/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    def put_cost_report(self, id: str, body: c.CostReport, *, create_only: bool = False) -> c.CostReport:
        """Reconcile the ledger daily with a provider's cost report, starting now; for the cluster's providers."""
        return self._json(Operation("PUT", "/v1/cost-reports/{id}", ids={"id": id}, body=body, create_only=create_only))

    def put_credit_debit(self, account: str, id: str, debit: str, body: c.CreditDebit, *, create_only: bool = False) -> c.CreditDebit:
        """Take credits back, also spent ones; the balance may go below zero, and the same request again changes nothing."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/assignments/{id}/credit-debits/{debit}", ids={"account": account, "id": id, "debit": debit}, body=body, create_only=create_only))

    def put_credit_grant(self, account: str, id: str, grant: str, body: c.CreditGrant, *, create_only: bool = False) -> c.CreditGrant:
        """Grant credits to a budget that never resets; they count on every node when the call returns, and the same request again changes nothing."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/assignments/{id}/credit-grants/{grant}", ids={"account": account, "id": id, "grant": grant}, body=body, create_only=create_only))

    def put_default(self, account: str, id: str, body: c.Default, *, create_only: bool = False) -> c.Default:
        """Give each entity of a type, or each value of a subject, its own budgets."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/defaults/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    def put_directory(self, account: str, body: c.Directory, *, create_only: bool = False) -> c.Directory:
        """Connect a SCIM directory and map its groups to roles; the first response has its token."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/scim", ids={"account": account}, body=body, create_only=create_only, repeatable=False))

    def put_entities(self, account: str, body: c.Entities, *, create_only: bool = False) -> c.Entities:
        """Create or change entities, all or none; ledger:book changes only metadata.cost_center."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/entities", ids={"account": account}, body=body, create_only=create_only))

    def put_entity_plan(self, account: str, id: str, body: c.EntityPlan, *, create_only: bool = False) -> c.EntityPlan:
        """Put a customer on a plan, or change, pause or cancel it; the body is the wanted result, and safe to repeat."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/entities/{id}/plan", ids={"account": account, "id": id}, body=body, create_only=create_only))

    def put_entity_plans(self, account: str, body: c.EntityPlans, *, create_only: bool = False) -> c.EntityPlans:
        """Set the plans of up to 1,000 customers, all or none."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/entity-plans", ids={"account": account}, body=body, create_only=create_only))

    def put_entity_policies(self, account: str, id: str, body: c.EntityPolicies, *, create_only: bool = False) -> c.EntityPolicies:
        """Replace an entity's policies in one step; budgets with the same capability, cadence and models keep their usage."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/entities/{id}/policies", ids={"account": account, "id": id}, body=body, create_only=create_only))

    def put_entity_types(self, body: c.EntityTypes, *, create_only: bool = False) -> c.EntityTypes:
        """Create or change entity types, all or none."""
        return self._json(Operation("PUT", "/v1/entity-types", body=body, create_only=create_only))

    def put_guarantee(self, account: str, id: str, body: c.Guarantee, *, create_only: bool = False) -> c.Assignment:
        """Turn a budget's guarantee_allocations on or off; needs only the permission to write budgets below its entity."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/assignments/{id}/guarantee", ids={"account": account, "id": id}, body=body, create_only=create_only))

    def put_guardrail(self, account: str, id: str, body: c.Guardrail, *, create_only: bool = False) -> c.Guardrail:
        """Create or replace one of an account's guardrails; omit its secrets to keep them, if the URL is unchanged."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/guardrails/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    def put_identity_provider(self, account: str, id: str, body: c.IdentityProvider, *, create_only: bool = False) -> c.IdentityProvider:
        """Set up SSO for an account with OpenID Connect, with roles mapped from groups."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/identity-providers/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    def put_invoice_settings(self, account: str, body: c.InvoiceSettings, *, create_only: bool = False) -> c.InvoiceSettings:
        """Replace the invoice settings; finalized statements do not change."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/invoice", ids={"account": account}, body=body, create_only=create_only))

    def put_key(self, account: str, id: str, body: c.Key, *, create_only: bool = False) -> c.Key:
        """Change a key's name, expiry, policies and budgets; omitted fields are unchanged."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/keys/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    def put_mcp_server(self, id: str, body: c.MCPServer, *, create_only: bool = False) -> c.MCPServer:
        """Create or replace one of the cluster's MCP servers; omit its secrets to keep them, if the URL is unchanged."""
        return self._json(Operation("PUT", "/v1/mcp-servers/{id}", ids={"id": id}, body=body, create_only=create_only))

    def put_member_roles(self, account: str, id: str, body: c.MemberRoles, *, create_only: bool = False) -> c.Member:
        """Replace a member's roles, as far as the caller may see them; what is taken away is gone on every node when the call returns."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/members/{id}/roles", ids={"account": account, "id": id}, body=body, create_only=create_only))

    def put_my_password(self, body: c.NewPassword, *, create_only: bool = False) -> None:
        """Change your password; all other sessions, all logins and all personal tokens end."""
        self._send(Operation("PUT", "/v1/me/password", body=body, create_only=create_only, repeatable=False))

    def put_my_summary(self, account: str, body: c.SummarySubscription, *, create_only: bool = False) -> c.SummarySubscription:
        """Have the account's weekly summary mailed to the caller, or stop that; for members, who also need ledger:read and assignment:read."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/me/weekly-summary", ids={"account": account}, body=body, create_only=create_only))

    def put_period_total(self, account: str, id: str, body: c.PeriodPayment, *, create_only: bool = False) -> c.PeriodTotal:
        """State what a customer has paid for a period; it moves no credits, books the difference in the present month, and is safe to repeat."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/entities/{id}/plan/total", ids={"account": account, "id": id}, body=body, create_only=create_only))

    def put_policy(self, account: str, id: str, body: c.Policy, *, create_only: bool = False) -> c.Policy:
        """Create a policy or replace one; its bindings stay."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/policies/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    def put_policy_bindings(self, account: str, id: str, body: c.Bindings, *, create_only: bool = False) -> c.Bindings:
        """Replace a policy's bindings to keys and entities in one write; bindings that the caller cannot read are kept."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/policies/{id}/bindings", ids={"account": account, "id": id}, body=body, create_only=create_only))

    def put_price_discount(self, name: str, body: c.PriceDiscount, *, create_only: bool = False) -> c.PriceDiscount:
        """Take a percentage off one seller's imported and built-in prices, from now on."""
        return self._json(Operation("PUT", "/v1/prices/discounts/{name}", ids={"name": name}, body=body, create_only=create_only))

    def put_price_override(self, model: str, body: dict[str, Any], *, effective_at: str | datetime | None = None, create_only: bool = False) -> c.PriceOverride:
        """Set a model's prices, above the imported and built-in ones."""
        return self._json(Operation("PUT", "/v1/prices/overrides/{model}", ids={"model": model}, query={"effective_at": effective_at}, body=body, create_only=create_only))

    def put_price_refresh(self, body: c.PriceRefresh, *, create_only: bool = False) -> c.PriceRefresh:
        """Have the leader merge a price map into the imported prices daily, or stop that."""
        return self._json(Operation("PUT", "/v1/prices/refresh", body=body, create_only=create_only))

    def put_prices(self, body: dict[str, dict[str, Any]], *, effective_at: str | datetime | None = None, create_only: bool = False) -> c.StoredPrices:
        """Replace the imported prices with a price map in LiteLLM's format, of at most 32 MiB."""
        return self._json(Operation("PUT", "/v1/prices", query={"effective_at": effective_at}, body=body, create_only=create_only))

    def put_provider(self, id: str, body: c.Provider, *, create_only: bool = False) -> c.Provider:
        """Create or replace a provider of the cluster; omit the credential to keep it, if kind and base URL are unchanged."""
        return self._json(Operation("PUT", "/v1/providers/{id}", ids={"id": id}, body=body, create_only=create_only))

    def put_retention(self, account: str, body: c.Retention, *, create_only: bool = False) -> c.Retention:
        """Keep ledger lines for a number of days; older ones are dropped once they are in a finalized statement."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/retention", ids={"account": account}, body=body, create_only=create_only))

    def put_role(self, account: str, id: str, body: c.Role, *, create_only: bool = False) -> c.Role:
        """Create or change a role, on every node when the call returns; it can allow only what the caller may do."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/roles/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    def put_sink(self, account: str, id: str, body: c.Sink, *, create_only: bool = False) -> c.Sink:
        """Create or change a log export (sink): metadata, and content only with privacy false."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/sinks/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    def put_subject_value(self, account: str, id: str, *, customer: str | None = None, value: str, create_only: bool = False) -> c.SubjectValue:
        """Give a value its budgets before its first call, so that it can be granted credits."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/defaults/{id}/subjects", ids={"account": account, "id": id}, query={"customer": customer, "value": value}, create_only=create_only))

    def put_trust(self, account: str, id: str, body: c.Trust, *, create_only: bool = False) -> c.Trust:
        """Create or replace a trust; it also needs key:write for its key, or an owner's permissions for member_claim."""
        return self._json(Operation("PUT", "/v1/accounts/{account}/trusts/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    def reconcile(self, account: str, body: c.Bill, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Reconciliation:
        """Compare a provider's bill with the ledger, by day and model; nothing is stored."""
        return self._json(Operation("POST", "/v1/accounts/{account}/reconciliations", ids={"account": account}, query={"consistency": consistency}, body=body))

    def refund_event(self, account: str, body: c.Refund) -> c.Refund:
        """Give an event's credits and features back; the provider's cost stays in the ledger, and the same request again changes nothing."""
        return self._json(Operation("POST", "/v1/accounts/{account}/refunds", ids={"account": account}, body=body, repeatable=False))

    def remove_member(self, account: str, id: str) -> None:
        """Remove a member and all their access, their own API keys included, on every node when the call returns; if you may not take all their roles, only yours are taken, and the response is a 200 that says so."""
        self._send(Operation("DELETE", "/v1/accounts/{account}/members/{id}", ids={"account": account, "id": id}))

    def remove_node(self, id: str, *, accept_loss: bool | None = None) -> c.Cluster:
        """Remove a node; one that runs loses its vote, lets its calls end, and stays a member until then."""
        return self._json(Operation("POST", "/v1/cluster/nodes/{id}/remove", ids={"id": id}, query={"accept_loss": accept_loss}, repeatable=False))

    def replay_delivery(self, account: str, id: str, delivery: str) -> c.Delivery:
        """Retry a finished delivery under the same id."""
        return self._json(Operation("POST", "/v1/accounts/{account}/channels/{id}/deliveries/{delivery}/replay", ids={"account": account, "id": id, "delivery": delivery}, repeatable=False))

    def report_backup(self, body: c.BackupReport) -> None:
        """Report the outcome of a backup, for metrics and alerts; for backup and root tokens."""
        self._send(Operation("POST", "/v1/cluster/backup/report", body=body, repeatable=False))

    def reprice_events(self, account: str, body: c.Repricing) -> c.Repriced:
        """Reprice the events of a model and a time range, a page at a time; a cost that was adjusted by hand stays, and a dry run shows the differences."""
        return self._json(Operation("POST", "/v1/accounts/{account}/adjustments/reprice", ids={"account": account}, body=body, repeatable=False))

    def reset_password(self, body: c.PasswordReset) -> None:
        """Set a password by the mailed link; all sessions, personal tokens and passkeys end, and 2FA stays on."""
        self._send(Operation("POST", "/v1/password/reset", body=body, repeatable=False))

    def reset_person(self, body: c.Reset) -> c.Invitation:
        """Reset a person's sign-in: their password, 2FA, passkeys and tokens end; their accounts and roles are kept."""
        return self._json(Operation("POST", "/v1/persons/reset", body=body, repeatable=False))

    def reset_time(self, body: c.ResetTime) -> c.Cluster:
        """Set the cluster's time back to its nodes' clocks, after a wrong clock has moved it ahead."""
        return self._json(Operation("POST", "/v1/cluster/reset-time", body=body, repeatable=False))

    def resume_member(self, account: str, id: str) -> c.Member:
        """Reinstate a suspended member and their own API keys; they must sign in again. For an active member, end the suspensions in your part."""
        return self._json(Operation("POST", "/v1/accounts/{account}/members/{id}/resume", ids={"account": account, "id": id}, repeatable=False))

    def resume_periods(self) -> c.Cluster:
        """Let plans' periods close, after a restore and the resending of events; safe to repeat."""
        return self._json(Operation("POST", "/v1/cluster/resume-periods", repeatable=False))

    def reverse_manual_entry(self, account: str, id: str) -> c.ManualEntry:
        """Take a manual entry back; the same request again changes nothing."""
        return self._json(Operation("POST", "/v1/accounts/{account}/manual-entries/{id}/reverse", ids={"account": account, "id": id}, repeatable=False))

    def revoke_key(self, account: str, id: str) -> None:
        """Revoke a key permanently, on every node when the call returns; it stays listed and its spend stays."""
        self._send(Operation("DELETE", "/v1/accounts/{account}/keys/{id}", ids={"account": account, "id": id}))

    def revoke_member_keys(self, account: str, id: str) -> c.Member:
        """Revoke a member's own API keys and the access tokens that they created, except service tokens, and sign them out, as after a theft. Without authority over all their roles, only their keys in your part are revoked."""
        return self._json(Operation("POST", "/v1/accounts/{account}/members/{id}/revoke-keys", ids={"account": account, "id": id}, repeatable=False))

    def rotate_channel(self, account: str, id: str, body: c.Rotation) -> c.Channel:
        """Rotate a webhook's secret; previous secrets also sign until the overlap ends."""
        return self._json(Operation("POST", "/v1/accounts/{account}/channels/{id}/rotate", ids={"account": account, "id": id}, body=body, repeatable=False))

    def rotate_directory(self, account: str) -> c.Directory:
        """Rotate the directory's token; the previous one is revoked when the call returns."""
        return self._json(Operation("POST", "/v1/accounts/{account}/scim/rotate", ids={"account": account}, repeatable=False))

    def rotate_key(self, account: str, id: str, body: c.Rotation) -> c.Key:
        """Rotate a key's secret; previous secrets stay valid for the overlap, and never longer than the key."""
        return self._json(Operation("POST", "/v1/accounts/{account}/keys/{id}/rotate", ids={"account": account, "id": id}, body=body, repeatable=False))

    def rotate_keyset(self) -> None:
        """Rotate the data encryption key; stored secrets stay readable."""
        self._send(Operation("POST", "/v1/keyset/rotate", repeatable=False))

    def run_account_cost_report(self, account: str, id: str) -> c.CostReport:
        """Request a run; the report is pending until the run ends."""
        return self._json(Operation("POST", "/v1/accounts/{account}/cost-reports/{id}/runs", ids={"account": account, "id": id}, repeatable=False))

    def run_cost_report(self, id: str) -> c.CostReport:
        """Request a run; the report is pending until the run ends; for the cluster's providers."""
        return self._json(Operation("POST", "/v1/cost-reports/{id}/runs", ids={"id": id}, repeatable=False))

    def search(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, text: str, limit: int | None = None) -> c.ListFound:
        """Search entities and keys by part of their id, name or a metadata value, keys by their hint, and events by id; best matches first."""
        return self._json(Operation("GET", "/v1/accounts/{account}/search", ids={"account": account}, query={"consistency": consistency, "text": text, "limit": limit}))

    def search_keys(self, account: str, body: c.KeySearch, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListKey:
        """Find keys by a secret or a hint, which the body keeps out of URLs and logs."""
        return self._json(Operation("POST", "/v1/accounts/{account}/keys/search", ids={"account": account}, query={"consistency": consistency}, body=body))

    def set_member_end_date(self, account: str, id: str, body: c.MemberEndDate) -> c.Member:
        """Set or clear the time at which a member is suspended."""
        return self._json(Operation("POST", "/v1/accounts/{account}/members/{id}/end-date", ids={"account": account, "id": id}, body=body, repeatable=False))

    def sign_in(self, body: c.SignIn) -> c.SignedIn:
        """Sign in with email and password; the session is a cookie, which works wherever a token does."""
        return self._json(Operation("POST", "/v1/session", body=body, repeatable=False))

    def sign_out(self) -> None:
        """Sign out, on every node when the call returns."""
        self._send(Operation("DELETE", "/v1/session"))

    def sign_out_member(self, account: str, id: str) -> c.Member:
        """End a member's sessions, logins and personal tokens for the account, on every node when the call returns."""
        return self._json(Operation("POST", "/v1/accounts/{account}/members/{id}/sign-out", ids={"account": account, "id": id}, repeatable=False))

    def simulate(self, account: str, body: c.Simulation, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Simulated:
        """Replay the ledger against proposed budgets and policies, and list the calls that they would have refused."""
        return self._json(Operation("POST", "/v1/accounts/{account}/simulations", ids={"account": account}, query={"consistency": consistency}, body=body))

    def simulate_default(self, account: str, body: c.DefaultSimulation, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.SimulatedDefault:
        """Replay usage against a proposed default budget: the median, the 95th percentile, and whom it would have stopped how often."""
        return self._json(Operation("POST", "/v1/accounts/{account}/default-simulations", ids={"account": account}, query={"consistency": consistency}, body=body))

    def sum_all_uncertain(self, *, consistency: Literal["linearizable", "stale"] | None = None, from_: str | datetime | None = None) -> c.Uncertain:
        """Recent events of all accounts whose cost may be wrong, and the models that were called without a price."""
        return self._json(Operation("GET", "/v1/uncertain", query={"consistency": consistency, "from": from_}))

    def sum_unattributed(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, unsolved: bool | None = None, after: str | None = None) -> c.Unattributed:
        """Count and sum unattributed events, by the unknown entities that they named."""
        return self._json(Operation("GET", "/v1/accounts/{account}/unattributed", ids={"account": account}, query={"consistency": consistency, "from": from_, "to": to, "unsolved": unsolved, "after": after}))

    def sum_uncertain(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, from_: str | datetime | None = None, to: str | datetime | None = None) -> c.Uncertain:
        """Recent events whose cost may be wrong, by model and reason, and the models that were called without a price."""
        return self._json(Operation("GET", "/v1/accounts/{account}/uncertain", ids={"account": account}, query={"consistency": consistency, "entity": entity, "from": from_, "to": to}))

    def sum_usage(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, group_by: list[str] | None = None, bucket: Literal["minute", "hour", "day", "month"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, period: Literal["current", "previous"] | None = None, exact: bool | None = None, entity: str | None = None, entity_type: str | None = None, member: str | None = None, subject: str | None = None, model: str | None = None, capability: str | None = None, limit: int | None = None, after: str | None = None) -> c.ListUsageSum:
        """Sums of the account's ledger lines by bucket of time and group; exactly what the lines add up to."""
        return self._json(Operation("GET", "/v1/accounts/{account}/usage", ids={"account": account}, query={"consistency": consistency, "group_by": group_by, "bucket": bucket, "from": from_, "to": to, "period": period, "exact": exact, "entity": entity, "entity_type": entity_type, "member": member, "subject": subject, "model": model, "capability": capability, "limit": limit, "after": after}))

    def suspend_member(self, account: str, id: str) -> c.Member:
        """Suspend a member and stop their own API keys, on every node when the call returns; their roles are kept. Without authority over all their roles, they are suspended only in your part."""
        return self._json(Operation("POST", "/v1/accounts/{account}/members/{id}/suspend", ids={"account": account, "id": id}, repeatable=False))

    def sync_entities(self, account: str, id: str, body: c.Sync) -> c.SyncChanges:
        """Make the tree below an entity equal to a list, all or none; with a plan, also sign the customer up."""
        return self._json(Operation("POST", "/v1/accounts/{account}/entities/{id}/sync", ids={"account": account, "id": id}, body=body, repeatable=False))

    def test_account_mcp_server(self, account: str, id: str, body: c.MCPServerTrial) -> c.ServiceTest:
        """Test the connection to an MCP server, stored or not yet saved, and list its tools."""
        return self._json(Operation("POST", "/v1/accounts/{account}/mcp-servers/{id}/test", ids={"account": account, "id": id}, body=body, repeatable=False))

    def test_account_provider(self, account: str, id: str, body: c.ProviderTrial) -> c.ProviderTest:
        """Test the connection to a provider, stored or not yet saved, and name the cause of a failure."""
        return self._json(Operation("POST", "/v1/accounts/{account}/providers/{id}/test", ids={"account": account, "id": id}, body=body, repeatable=False))

    def test_channel(self, account: str, id: str) -> c.Delivery:
        """Send a test alert and return the result."""
        return self._json(Operation("POST", "/v1/accounts/{account}/channels/{id}/test", ids={"account": account, "id": id}, repeatable=False))

    def test_gateway(self, account: str, body: c.GatewayTrial) -> c.GatewayTest:
        """Send one short prompt through the gateway with an API key; the call is checked, billed and recorded like any other."""
        return self._json(Operation("POST", "/v1/accounts/{account}/gateway/test", ids={"account": account}, body=body, repeatable=False))

    def test_guardrail(self, account: str, id: str, body: c.GuardrailTrial) -> c.ServiceTest:
        """Test the connection to a guardrail's service, stored or not yet saved, with one harmless text."""
        return self._json(Operation("POST", "/v1/accounts/{account}/guardrails/{id}/test", ids={"account": account, "id": id}, body=body, repeatable=False))

    def test_mcp_server(self, id: str, body: c.MCPServerTrial) -> c.ServiceTest:
        """Test the connection to an MCP server, stored or not yet saved, and list its tools."""
        return self._json(Operation("POST", "/v1/mcp-servers/{id}/test", ids={"id": id}, body=body, repeatable=False))

    def test_provider(self, id: str, body: c.ProviderTrial) -> c.ProviderTest:
        """Test the connection to a provider, stored or not yet saved, and name the cause of a failure."""
        return self._json(Operation("POST", "/v1/providers/{id}/test", ids={"id": id}, body=body, repeatable=False))

    def top_usage(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, group_by: str | None = None, capability: str | None = None, bucket: Literal["none", "minute", "hour", "day", "month"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, period: Literal["current", "previous"] | None = None, exact: bool | None = None, entity: str | None = None, entity_type: str | None = None, member: str | None = None, subject: str | None = None, model: str | None = None, limit: int | None = None, charted: int | None = None, before_from: str | datetime | None = None, before_to: str | datetime | None = None) -> c.Top:
        """Rank the top spenders in a time range, with the rest summed, and their time series."""
        return self._json(Operation("GET", "/v1/accounts/{account}/usage/top", ids={"account": account}, query={"consistency": consistency, "group_by": group_by, "capability": capability, "bucket": bucket, "from": from_, "to": to, "period": period, "exact": exact, "entity": entity, "entity_type": entity_type, "member": member, "subject": subject, "model": model, "limit": limit, "charted": charted, "before_from": before_from, "before_to": before_to}))

    def transfer_leadership(self, body: c.TransferLeadership) -> c.Cluster:
        """Transfer leadership to another node."""
        return self._json(Operation("POST", "/v1/cluster/transfer-leadership", body=body, repeatable=False))

    def unarchive_entity(self, account: str, id: str) -> c.Entity:
        """Restore an archived entity with its subtree."""
        return self._json(Operation("POST", "/v1/accounts/{account}/entities/{id}/unarchive", ids={"account": account, "id": id}, repeatable=False))

    def undelete_account(self, account: str) -> c.Account:
        """Cancel a deletion whose purge has not begun; the account stays frozen."""
        return self._json(Operation("POST", "/v1/accounts/{account}/undelete", ids={"account": account}, repeatable=False))

    def unfreeze_account(self, account: str) -> c.Account:
        """Unfreeze an account."""
        return self._json(Operation("POST", "/v1/accounts/{account}/unfreeze", ids={"account": account}, repeatable=False))

    def verify_account_audit(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.AuditVerification:
        """Recompute the hash chain of an account's own audit trail on this node."""
        return self._json(Operation("GET", "/v1/accounts/{account}/audit/verify", ids={"account": account}, query={"consistency": consistency}))

    def verify_audit(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.AuditVerification:
        """Recompute the hash chains of the audit trail on this node, the cluster's and those of the accounts."""
        return self._json(Operation("GET", "/v1/audit/verify", query={"consistency": consistency}))

    def verify_ledger(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.LedgerVerification:
        """Recompute balances, sums, statements and the hash chain from the account's lines on this node; Accept: application/x-ndjson streams progress."""
        return self._json(Operation("GET", "/v1/accounts/{account}/ledger/verify", ids={"account": account}, query={"consistency": consistency}))

    def void_credit_grant(self, account: str, id: str, grant: str) -> None:
        """Void what remains of a credit grant, and end its renewals."""
        self._send(Operation("DELETE", "/v1/accounts/{account}/assignments/{id}/credit-grants/{grant}", ids={"account": account, "id": id, "grant": grant}))

    def withdraw_request(self, account: str, id: str) -> c.Request:
        """Withdraw your own request."""
        return self._json(Operation("POST", "/v1/accounts/{account}/requests/{id}/withdraw", ids={"account": account, "id": id}, repeatable=False))

    def write_off_cluster_segment(self, body: c.WriteOffRequest) -> None:
        """Accept that a file of old sums or audit entries is permanently lost."""
        self._send(Operation("POST", "/v1/cluster/write-offs", body=body, repeatable=False))

    def write_off_segment(self, account: str, body: c.WriteOffRequest) -> None:
        """Accept that a segment is permanently lost; needs an owner's permissions."""
        self._send(Operation("POST", "/v1/accounts/{account}/ledger/write-offs", ids={"account": account}, body=body, repeatable=False))


class AsyncOperations(AsyncControlPlane):
    async def accept_invitation(self, body: c.Acceptance) -> c.SignedIn:
        """Accept an invitation and sign in; an invitation works once."""
        return await self._json(Operation("POST", "/v1/invitations/accept", body=body, repeatable=False))

    async def adjust_event(self, account: str, body: c.Adjustment) -> c.Adjustment:
        """Void, adjust or reprice an event; this adds a ledger line and never edits one."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/adjustments", ids={"account": account}, body=body, repeatable=False))

    async def approve_my_login(self, code: str, body: c.LoginApproval | None = None) -> None:
        """Let the program that shows this code act as you."""
        await self._send(Operation("POST", "/v1/me/login-requests/{code}/approve", ids={"code": code}, body=body, repeatable=False))

    async def approve_request(self, account: str, id: str, body: c.Approval) -> c.Request:
        """Approve a request, optionally with another amount or end; it takes effect when the call returns."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/requests/{id}/approve", ids={"account": account, "id": id}, body=body, repeatable=False))

    async def archive_entity(self, account: str, id: str) -> c.Entity:
        """Archive an entity with its subtree."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/entities/{id}/archive", ids={"account": account, "id": id}, repeatable=False))

    async def ask(self, account: str, body: c.Trial, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.CheckResponse:
        """Dry-run a check: the data plane's decision, with every budget that applies; nothing is reserved, and no rate limit counts it."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/check", ids={"account": account}, query={"consistency": consistency}, body=body))

    async def begin_my_passkey(self) -> dict[str, Any]:
        """Begin to add a passkey: the response is for navigator.credentials.create."""
        return await self._json(Operation("POST", "/v1/me/passkeys/begin", repeatable=False))

    async def begin_passkey(self) -> dict[str, Any]:
        """Begin to sign in with a passkey: the response is for navigator.credentials.get."""
        return await self._json(Operation("POST", "/v1/session/passkey/begin", repeatable=False))

    async def change_my_email(self, body: c.NewEmail) -> None:
        """Mail a link to your new address; it needs a sign-in with your strongest factor in the last five minutes."""
        await self._send(Operation("POST", "/v1/me/email", body=body, repeatable=False))

    async def change_my_name(self, body: c.NewName) -> None:
        """Change your name, in all your accounts."""
        await self._send(Operation("POST", "/v1/me/name", body=body, repeatable=False))

    async def compare_balances(self, body: c.BalanceComparison) -> c.ListBalanceDifference:
        """After a restore, give customers back what they are short of, and list those who differ from their positions; safe to repeat."""
        return await self._json(Operation("POST", "/v1/cluster/compare-balances", body=body, repeatable=False))

    async def complete_setup(self, body: c.Setup) -> c.SignedIn:
        """Create the first account, the usual entity types and the first owner, who is signed in; it works once, while no account has an owner."""
        return await self._json(Operation("POST", "/v1/setup", body=body, repeatable=False))

    async def confirm_my_email(self, body: c.EmailProof) -> None:
        """Change your address by the mailed link; your keys, limits, usage and history stay yours."""
        await self._send(Operation("POST", "/v1/me/email/confirm", body=body, repeatable=False))

    async def confirm_totp(self, body: c.OneTimeCode) -> c.RecoveryCodes:
        """Enable 2FA with the first code; the recovery codes are returned only once."""
        return await self._json(Operation("POST", "/v1/me/totp/confirm", body=body, repeatable=False))

    async def create_embed(self, account: str, body: c.Embed) -> c.Embed:
        """Create a short-lived token with which your own page shows one entity's budgets to that customer's admins."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/embeds", ids={"account": account}, body=body, repeatable=False))

    async def create_key(self, account: str, body: c.Key) -> c.Key:
        """Create an API key, with budgets of its own in the same write; its secret is returned only once."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/keys", ids={"account": account}, body=body, repeatable=False))

    async def create_manual_entry(self, account: str, body: c.ManualEntry) -> c.ManualEntry:
        """Book a fee or a refund, or move spend between teams or people."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/manual-entries", ids={"account": account}, body=body, repeatable=False))

    async def create_my_token(self, body: c.PersonalToken) -> c.PersonalToken:
        """Create a personal token; its secret is returned only once."""
        return await self._json(Operation("POST", "/v1/me/tokens", body=body, repeatable=False))

    async def create_raise(self, account: str, id: str, body: c.Raise) -> c.Raise:
        """Raise a limit temporarily; it takes effect on every node when the call returns. With request:approve, a lead gives within the approval limit, and lowers the limits of their team's members. To sell credits, use a credit grant."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/assignments/{id}/raises", ids={"account": account, "id": id}, body=body, repeatable=False))

    async def create_request(self, account: str, body: c.Request) -> c.Request:
        """Request a temporary raise of a budget; an API key authenticates with its own secret."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/requests", ids={"account": account}, body=body, repeatable=False))

    async def create_token(self, body: c.Token) -> c.Token:
        """Create an access token with at most the caller's permissions; its secret is returned only once."""
        return await self._json(Operation("POST", "/v1/tokens", body=body, repeatable=False))

    async def delete_account(self, account: str, *, purge_now: bool | None = None) -> c.Account:
        """Delete a frozen account; it is purged at purge_at, unless it is undeleted before."""
        return await self._json(Operation("DELETE", "/v1/accounts/{account}", ids={"account": account}, query={"purge_now": purge_now}))

    async def delete_account_cost_report(self, account: str, id: str) -> None:
        """Delete a cost report with its admin key and runs."""
        await self._send(Operation("DELETE", "/v1/accounts/{account}/cost-reports/{id}", ids={"account": account, "id": id}))

    async def delete_account_mcp_server(self, account: str, id: str) -> None:
        """Delete one of an account's MCP servers."""
        await self._send(Operation("DELETE", "/v1/accounts/{account}/mcp-servers/{id}", ids={"account": account, "id": id}))

    async def delete_account_provider(self, account: str, id: str, *, keep_budgets: bool | None = None) -> None:
        """Delete an account's own provider, with its budgets."""
        await self._send(Operation("DELETE", "/v1/accounts/{account}/providers/{id}", ids={"account": account, "id": id}, query={"keep_budgets": keep_budgets}))

    async def delete_assignment(self, account: str, id: str) -> None:
        """Delete a budget; ledger lines are kept."""
        await self._send(Operation("DELETE", "/v1/accounts/{account}/assignments/{id}", ids={"account": account, "id": id}))

    async def delete_channel(self, account: str, id: str) -> None:
        """Delete a channel with its deliveries."""
        await self._send(Operation("DELETE", "/v1/accounts/{account}/channels/{id}", ids={"account": account, "id": id}))

    async def delete_cost_report(self, id: str) -> None:
        """Delete a cost report with its admin key and runs; for the cluster's providers."""
        await self._send(Operation("DELETE", "/v1/cost-reports/{id}", ids={"id": id}))

    async def delete_default(self, account: str, id: str) -> None:
        """Delete a default and the budgets that it created; exceptions and ledger lines are kept."""
        await self._send(Operation("DELETE", "/v1/accounts/{account}/defaults/{id}", ids={"account": account, "id": id}))

    async def delete_directory(self, account: str) -> None:
        """Disconnect the directory: its token is revoked and its groups grant no roles; members are kept."""
        await self._send(Operation("DELETE", "/v1/accounts/{account}/scim", ids={"account": account}))

    async def delete_guardrail(self, account: str, id: str) -> None:
        """Delete one of an account's guardrails."""
        await self._send(Operation("DELETE", "/v1/accounts/{account}/guardrails/{id}", ids={"account": account, "id": id}))

    async def delete_identity_provider(self, account: str, id: str) -> None:
        """Delete an identity provider, and the roles granted through its groups."""
        await self._send(Operation("DELETE", "/v1/accounts/{account}/identity-providers/{id}", ids={"account": account, "id": id}))

    async def delete_mcp_server(self, id: str) -> None:
        """Delete one of the cluster's MCP servers."""
        await self._send(Operation("DELETE", "/v1/mcp-servers/{id}", ids={"id": id}))

    async def delete_my_login(self, id: str) -> None:
        """End a login and the keys that it has made, on every node when the call returns."""
        await self._send(Operation("DELETE", "/v1/me/logins/{id}", ids={"id": id}))

    async def delete_my_passkey(self, id: str) -> None:
        """Remove one of your passkeys."""
        await self._send(Operation("DELETE", "/v1/me/passkeys/{id}", ids={"id": id}))

    async def delete_my_token(self, id: str) -> None:
        """Revoke a personal token, on every node when the call returns."""
        await self._send(Operation("DELETE", "/v1/me/tokens/{id}", ids={"id": id}))

    async def delete_policy(self, account: str, id: str) -> None:
        """Delete a policy with its bindings and the budgets that it created."""
        await self._send(Operation("DELETE", "/v1/accounts/{account}/policies/{id}", ids={"account": account, "id": id}))

    async def delete_price_discount(self, name: str) -> None:
        """End a discount."""
        await self._send(Operation("DELETE", "/v1/prices/discounts/{name}", ids={"name": name}))

    async def delete_price_override(self, model: str) -> None:
        """Remove a model's override; the imported or built-in prices apply again."""
        await self._send(Operation("DELETE", "/v1/prices/overrides/{model}", ids={"model": model}))

    async def delete_provider(self, id: str, *, keep_budgets: bool | None = None) -> None:
        """Delete a provider of the cluster, with all accounts' budgets at it."""
        await self._send(Operation("DELETE", "/v1/providers/{id}", ids={"id": id}, query={"keep_budgets": keep_budgets}))

    async def delete_role(self, account: str, id: str) -> None:
        """Delete a role that no member has."""
        await self._send(Operation("DELETE", "/v1/accounts/{account}/roles/{id}", ids={"account": account, "id": id}))

    async def delete_sink(self, account: str, id: str) -> None:
        """Delete a log export (sink)."""
        await self._send(Operation("DELETE", "/v1/accounts/{account}/sinks/{id}", ids={"account": account, "id": id}))

    async def delete_token(self, id: str) -> None:
        """Revoke a token on every node."""
        await self._send(Operation("DELETE", "/v1/tokens/{id}", ids={"id": id}))

    async def delete_totp(self, body: c.OneTimeCode) -> None:
        """Disable 2FA, with a code or a recovery code, or within five minutes of a sign-in with a second factor; refused if an account requires 2FA and no passkey remains."""
        await self._send(Operation("DELETE", "/v1/me/totp", body=body))

    async def delete_trust(self, account: str, id: str) -> None:
        """Delete a trust; every node refuses its tokens when the call returns."""
        await self._send(Operation("DELETE", "/v1/accounts/{account}/trusts/{id}", ids={"account": account, "id": id}))

    async def deny_my_login(self, code: str) -> None:
        """Refuse the program that shows this code."""
        await self._send(Operation("POST", "/v1/me/login-requests/{code}/deny", ids={"code": code}, repeatable=False))

    async def deny_request(self, account: str, id: str, body: c.Denied) -> c.Request:
        """Deny a request."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/requests/{id}/deny", ids={"account": account, "id": id}, body=body, repeatable=False))

    async def disable_key(self, account: str, id: str) -> c.Key:
        """Disable a key until it is enabled again; a team's lead may, too."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/keys/{id}/disable", ids={"account": account, "id": id}, repeatable=False))

    def download_account_audit(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, action: str | None = None, actor: str | None = None, with_sign_ins: bool | None = None, target: str | None = None, search: str | None = None, outcome: Literal["ok", "refused"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, order: Literal["asc", "desc"] | None = None, after: str | None = None, accept: Literal["application/x-ndjson", "text/csv"] = "application/x-ndjson") -> AsyncIterator[bytes]:
        """Streams the response as a file. An account's own audit trail, newest first; streams as /v1/audit does."""
        return self._download(Operation("GET", "/v1/accounts/{account}/audit", ids={"account": account}, query={"consistency": consistency, "action": action, "actor": actor, "with_sign_ins": with_sign_ins, "target": target, "search": search, "outcome": outcome, "from": from_, "to": to, "order": order, "after": after}, accept=accept))

    def download_audit(self, *, consistency: Literal["linearizable", "stale"] | None = None, account: str | None = None, action: str | None = None, actor: str | None = None, with_sign_ins: bool | None = None, target: str | None = None, search: str | None = None, outcome: Literal["ok", "refused"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, order: Literal["asc", "desc"] | None = None, after: str | None = None, accept: Literal["application/x-ndjson", "text/csv"] = "application/x-ndjson") -> AsyncIterator[bytes]:
        """Streams the response as a file. Who changed what, newest first; a token of one account sees that account's, and the operators' account also the changes of shared providers, prices and nodes. Accept: application/x-ndjson streams all of it, and with profile=ocsf as OCSF events; text/csv streams the times and sentences."""
        return self._download(Operation("GET", "/v1/audit", query={"consistency": consistency, "account": account, "action": action, "actor": actor, "with_sign_ins": with_sign_ins, "target": target, "search": search, "outcome": outcome, "from": from_, "to": to, "order": order, "after": after}, accept=accept))

    def download_backup_cluster(self, *, accept: Literal["application/octet-stream"] = "application/octet-stream") -> AsyncIterator[bytes]:
        """Streams the response as a file. Download a backup for `bursar restore`, with every write acknowledged so far; needs a backup or root token."""
        return self._download(Operation("POST", "/v1/cluster/backup", accept=accept, repeatable=False))

    def download_backup_cluster_state(self, *, accept: Literal["application/octet-stream"] = "application/octet-stream") -> AsyncIterator[bytes]:
        """Streams the response as a file. Download a backup without the ledger's segments, for `bursar backups run`, which copies each once."""
        return self._download(Operation("POST", "/v1/cluster/backup/state", accept=accept, repeatable=False))

    def download_backup_segment(self, *, consistency: Literal["linearizable", "stale"] | None = None, ledger: str | None = None, through: int, accept: Literal["application/octet-stream"] = "application/octet-stream") -> AsyncIterator[bytes]:
        """Streams the response as a file. Download one segment that a backup lists; 409 if it is lost; needs a backup or root token."""
        return self._download(Operation("GET", "/v1/cluster/backup/segment", query={"consistency": consistency, "ledger": ledger, "through": through}, accept=accept))

    def download_credit_revenue_csv(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, month: str | None = None, by: str | None = None, entity: str | None = None, capability: str | None = None, accept: Literal["text/csv"] = "text/csv") -> AsyncIterator[bytes]:
        """Streams the response as a file. CSV with every row of a month's credit revenue; the last is the total."""
        return self._download(Operation("GET", "/v1/accounts/{account}/credit-revenue/export", ids={"account": account}, query={"consistency": consistency, "month": month, "by": by, "entity": entity, "capability": capability}, accept=accept))

    def download_ledger(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, key: str | None = None, model: str | None = None, member: str | None = None, subject: str | None = None, capability: str | None = None, event_id: str | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, unattributed: bool | None = None, unpriced: bool | None = None, uncertain: bool | None = None, basis: Literal["told", "counted", "held"] | None = None, sort: Literal["seq", "time"] | None = None, order: Literal["asc", "desc"] | None = None, after: str | None = None, spreadsheet: bool | None = None, accept: Literal["application/x-ndjson", "text/csv"] = "application/x-ndjson") -> AsyncIterator[bytes]:
        """Streams the response as a file. The account's ledger, one line per event; Accept: text/csv or application/x-ndjson streams all that match."""
        return self._download(Operation("GET", "/v1/accounts/{account}/ledger", ids={"account": account}, query={"consistency": consistency, "entity": entity, "key": key, "model": model, "member": member, "subject": subject, "capability": capability, "event_id": event_id, "from": from_, "to": to, "unattributed": unattributed, "unpriced": unpriced, "uncertain": uncertain, "basis": basis, "sort": sort, "order": order, "after": after, "spreadsheet": spreadsheet}, accept=accept))

    def download_preview_statement(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, format: Literal["json", "csv", "html", "pdf", "focus"] | None = None, vendors: bool | None = None, month: str | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, entity: str | None = None, entity_type: str | None = None, depth: int | None = None, group_by: str | None = None, merge_models: bool | None = None) -> AsyncIterator[bytes]:
        """Streams the response as a file. Preview a statement for a month or any range, without finalizing it."""
        return self._download(Operation("GET", "/v1/accounts/{account}/statements/preview", ids={"account": account}, query={"consistency": consistency, "format": format, "vendors": vendors, "month": month, "from": from_, "to": to, "entity": entity, "entity_type": entity_type, "depth": depth, "group_by": group_by, "merge_models": merge_models}))

    def download_statement(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, format: Literal["json", "csv", "html", "pdf", "focus"] | None = None, vendors: bool | None = None) -> AsyncIterator[bytes]:
        """Streams the response as a file. A finalized statement, or an entity's part of it, as JSON, CSV, HTML to be printed, or PDF."""
        return self._download(Operation("GET", "/v1/accounts/{account}/statements/{id}", ids={"account": account, "id": id}, query={"consistency": consistency, "entity": entity, "format": format, "vendors": vendors}))

    def download_usage_csv(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, group_by: list[str] | None = None, capability: str | None = None, bucket: Literal["minute", "hour", "day", "month"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, period: Literal["current", "previous"] | None = None, exact: bool | None = None, entity: str | None = None, entity_type: str | None = None, member: str | None = None, subject: str | None = None, model: str | None = None, accept: Literal["text/csv"] = "text/csv") -> AsyncIterator[bytes]:
        """Streams the response as a file. CSV with every group in every period, and with what is in no group, so that its rows add up to the ledger's total."""
        return self._download(Operation("GET", "/v1/accounts/{account}/usage/export", ids={"account": account}, query={"consistency": consistency, "group_by": group_by, "capability": capability, "bucket": bucket, "from": from_, "to": to, "period": period, "exact": exact, "entity": entity, "entity_type": entity_type, "member": member, "subject": subject, "model": model}, accept=accept))

    def download_verify_ledger(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, accept: Literal["application/x-ndjson"] = "application/x-ndjson") -> AsyncIterator[bytes]:
        """Streams the response as a file. Recompute balances, sums, statements and the hash chain from the account's lines on this node; Accept: application/x-ndjson streams progress."""
        return self._download(Operation("GET", "/v1/accounts/{account}/ledger/verify", ids={"account": account}, query={"consistency": consistency}, accept=accept))

    async def edit_resource(self, body: c.Write) -> Any:
        """Make a PUT that changes only some fields, and undoes no other write; it needs the permissions to read and to write the resource."""
        return await self._json(Operation("POST", "/v1/edit", body=body, repeatable=False))

    async def effective_policies(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, key: str | None = None, entity: str | None = None) -> c.Effective:
        """Get the effective policy of a key or an entity: each policy's rules, in evaluation order."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/policies/effective", ids={"account": account}, query={"consistency": consistency, "key": key, "entity": entity}))

    async def enable_key(self, account: str, id: str) -> c.Key:
        """Enable a disabled key; a team's lead may if a lead has disabled it."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/keys/{id}/enable", ids={"account": account, "id": id}, repeatable=False))

    async def end_credit_grant(self, account: str, id: str, grant: str) -> c.CreditGrant:
        """End a credit grant's renewals; what remains of it lasts until its next boundary."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/assignments/{id}/credit-grants/{grant}/end", ids={"account": account, "id": id, "grant": grant}, repeatable=False))

    async def end_my_session(self, id: str) -> None:
        """Sign out of one session."""
        await self._send(Operation("DELETE", "/v1/me/sessions/{id}", ids={"id": id}))

    async def end_my_sessions(self) -> None:
        """Sign out of all sessions, including this one, and end your logins."""
        await self._send(Operation("DELETE", "/v1/me/sessions"))

    async def end_raise(self, account: str, id: str, raise_: str) -> None:
        """End a raise early, which lowers the limit; a lead may end what a lead has given or cut."""
        await self._send(Operation("DELETE", "/v1/accounts/{account}/assignments/{id}/raises/{raise}", ids={"account": account, "id": id, "raise": raise_}))

    async def erase_person(self, account: str, body: c.ErasureRequest) -> c.Erasure:
        """Erase a member or an end user from every node, permanently; amounts and hashes stay. With dry_run, only say what would be removed and what would remain."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/erasures", ids={"account": account}, body=body, repeatable=False))

    async def explain(self, account: str, body: c.Question, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Explanation:
        """Explain whether a member or token has a permission on an entity; callers can always ask about themselves, and about others if they can read members there."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/explain", ids={"account": account}, query={"consistency": consistency}, body=body))

    async def finalize_statement(self, account: str, body: c.FinalizeStatement) -> c.Statement:
        """Finalize a month: its statement never changes, and what arrives later is an adjustment of the next."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/statements", ids={"account": account}, body=body, repeatable=False))

    async def finish_my_passkey(self, body: dict[str, Any]) -> c.Passkey:
        """Add a passkey: the body is the browser's credential, with an optional name."""
        return await self._json(Operation("POST", "/v1/me/passkeys/finish", body=body, repeatable=False))

    async def finish_passkey(self, body: dict[str, Any]) -> c.SignedIn:
        """Sign in with a passkey: the body is the browser's credential."""
        return await self._json(Operation("POST", "/v1/session/passkey/finish", body=body, repeatable=False))

    async def forfeit_node(self, id: str, body: c.ForfeitNode) -> c.Cluster:
        """Forfeit the leases of a dead or removed node whose disk is gone; charge says whether they count as used or are released, but prepaid credits are always released."""
        return await self._json(Operation("POST", "/v1/cluster/nodes/{id}/forfeit", ids={"id": id}, body=body, repeatable=False))

    async def forget_subject_value(self, account: str, id: str, *, customer: str | None = None, value: str) -> None:
        """Forget a value with its budgets and exceptions; its next call starts with full budgets."""
        await self._send(Operation("DELETE", "/v1/accounts/{account}/defaults/{id}/subjects", ids={"account": account, "id": id}, query={"customer": customer, "value": value}))

    async def forgot_password(self, body: c.ForgotPassword) -> None:
        """Mail a link to reset a password; the response is the same whether or not the address has one."""
        await self._send(Operation("POST", "/v1/password/forgot", body=body, repeatable=False))

    async def freeze_account(self, account: str) -> c.Account:
        """Freeze an account: refuse all its checks; events are still recorded."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/freeze", ids={"account": account}, repeatable=False))

    async def get_account(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Account:
        """Get an account."""
        return await self._json(Operation("GET", "/v1/accounts/{account}", ids={"account": account}, query={"consistency": consistency}))

    async def get_account_cost_report(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.CostReport:
        """Get a cost report, without its admin key."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/cost-reports/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_account_mcp_server(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.MCPServer:
        """Get one of an account's MCP servers, without its secrets."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/mcp-servers/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_account_provider(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Provider:
        """Get an account's own provider, without its credential."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/providers/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_assignment(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Assignment:
        """Get a budget."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/assignments/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_audit_checkpoint(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> str:
        """Get a signed checkpoint of an account's audit trail; store it elsewhere, and verify the trail against it later."""
        return await self._text(Operation("GET", "/v1/accounts/{account}/audit/checkpoint", ids={"account": account}, query={"consistency": consistency}))

    async def get_audit_key(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> str:
        """The public key that verifies checkpoints of audit trails, the same on every node; needs no token."""
        return await self._text(Operation("GET", "/v1/audit/key", query={"consistency": consistency}))

    async def get_backup_status(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.BackupStatus:
        """When a scheduled backup last succeeded, and last failed."""
        return await self._json(Operation("GET", "/v1/cluster/backup", query={"consistency": consistency}))

    async def get_buyer(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Party:
        """Get whom an entity's part of a statement is addressed to; if it is empty, that is the account's buyer."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/buyers/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_cache_usage(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, group_by: str | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, entity: str | None = None, member: str | None = None, subject: str | None = None, model: str | None = None, provider: str | None = None, cause: Literal["idle", "switched", "other"] | None = None, limit: int | None = None, calls: int | None = None) -> c.CacheUsage:
        """What misses of prompt caches have cost in coding agents' calls."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/usage/cache", ids={"account": account}, query={"consistency": consistency, "group_by": group_by, "from": from_, "to": to, "entity": entity, "member": member, "subject": subject, "model": model, "provider": provider, "cause": cause, "limit": limit, "calls": calls}))

    async def get_capacity(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Capacity:
        """The limits of the cluster and its accounts that are at least 80% reached, such as a default's subjects."""
        return await self._json(Operation("GET", "/v1/cluster/capacity", query={"consistency": consistency}))

    async def get_chain(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, period: Literal["current"] | None = None) -> c.ListKin:
        """Get an entity and its ancestors, root first, with every budget that its calls are charged to."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/entities/{id}/chain", ids={"account": account, "id": id}, query={"consistency": consistency, "period": period}))

    async def get_channel(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Channel:
        """Get a channel, without its secret."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/channels/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_cluster(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Cluster:
        """The cluster as this node sees it."""
        return await self._json(Operation("GET", "/v1/cluster", query={"consistency": consistency}))

    async def get_cost_report(self, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.CostReport:
        """Get a cost report, without its admin key; for the cluster's providers."""
        return await self._json(Operation("GET", "/v1/cost-reports/{id}", ids={"id": id}, query={"consistency": consistency}))

    async def get_credit_debit(self, account: str, id: str, debit: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.CreditDebit:
        """Get a debit."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/assignments/{id}/credit-debits/{debit}", ids={"account": account, "id": id, "debit": debit}, query={"consistency": consistency}))

    async def get_credit_grant(self, account: str, id: str, grant: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.CreditGrant:
        """Get a credit grant with what remains of it."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/assignments/{id}/credit-grants/{grant}", ids={"account": account, "id": id, "grant": grant}, query={"consistency": consistency}))

    async def get_credit_revenue(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, month: str | None = None, by: str | None = None, entity: str | None = None, capability: str | None = None, limit: int | None = None, after: str | None = None) -> c.CreditRevenue:
        """A month's credits in money: sold, earned, lapsed and deferred, with model cost and margin; losses come first."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/credit-revenue", ids={"account": account}, query={"consistency": consistency, "month": month, "by": by, "entity": entity, "capability": capability, "limit": limit, "after": after}))

    async def get_default(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Default:
        """Get a default."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/defaults/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_deletion(self, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Deletion:
        """Get how far the purge of a deleted account has come."""
        return await self._json(Operation("GET", "/v1/deletions/{id}", ids={"id": id}, query={"consistency": consistency}))

    async def get_directory(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Directory:
        """Get the account's SCIM directory and its groups."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/scim", ids={"account": account}, query={"consistency": consistency}))

    async def get_entity(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Entity:
        """Get an entity."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/entities/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_entity_plan(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.EntityPlan:
        """Get a customer's plan, balance, period and next change."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/entities/{id}/plan", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_entity_policies(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.EntityPolicies:
        """List the policies that are bound to an entity itself."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/entities/{id}/policies", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_forecast(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, capability: str | None = None, entity: str | None = None, model: str | None = None) -> c.Forecast:
        """Forecast this month's usage from that of the last 14 days, of which the highest counts as the second highest; vendors' usage goes on as on its known days."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/usage/forecast", ids={"account": account}, query={"consistency": consistency, "capability": capability, "entity": entity, "model": model}))

    async def get_grouping_choices(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, member: str | None = None) -> c.Choices:
        """List the groupings of usage that the caller may choose, without the entity types and tags that are not in use."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/choices/groupings", ids={"account": account}, query={"consistency": consistency, "entity": entity, "member": member}))

    async def get_guardrail(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Guardrail:
        """Get one of an account's guardrails, without its secrets."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/guardrails/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_health(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Health:
        """Whether a node is down or the quorum is lost, as this node sees it; it needs no leader."""
        return await self._json(Operation("GET", "/v1/cluster/health", query={"consistency": consistency}))

    async def get_healthz(self) -> Any:
        """200 while the process is up."""
        return await self._json(Operation("GET", "/healthz"))

    async def get_home(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Home:
        """The caller's own budgets, keys and spend, and where the caller may make keys; for members."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/me", ids={"account": account}, query={"consistency": consistency}))

    async def get_identity_provider(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.IdentityProvider:
        """Get an identity provider, without its secret."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/identity-providers/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_invoice_settings(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.InvoiceSettings:
        """Get the account's invoice settings: parties, numbers, currency, close lag, layout."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/invoice", ids={"account": account}, query={"consistency": consistency}))

    async def get_key(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Key:
        """Get an API key, without its secret."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/keys/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_key_life_choices(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, own: bool | None = None, policies: list[str] | None = None) -> c.Choices:
        """Get the longest life that policies allow a new key."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/choices/key-life", ids={"account": account}, query={"consistency": consistency, "entity": entity, "own": own, "policies": policies}))

    async def get_ledger_total(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, key: str | None = None, model: str | None = None, member: str | None = None, subject: str | None = None, capability: str | None = None, event_id: str | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, unattributed: bool | None = None, unpriced: bool | None = None, uncertain: bool | None = None, basis: Literal["told", "counted", "held"] | None = None) -> c.LedgerTotal:
        """The sum of all ledger lines that match the list's filters, corrections included."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/ledger/total", ids={"account": account}, query={"consistency": consistency, "entity": entity, "key": key, "model": model, "member": member, "subject": subject, "capability": capability, "event_id": event_id, "from": from_, "to": to, "unattributed": unattributed, "unpriced": unpriced, "uncertain": uncertain, "basis": basis}))

    async def get_mcp_server(self, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.MCPServer:
        """Get one of the cluster's MCP servers, without its secrets."""
        return await self._json(Operation("GET", "/v1/mcp-servers/{id}", ids={"id": id}, query={"consistency": consistency}))

    async def get_me(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Me:
        """Get the caller, their permissions in each account, and the console pages that they can open."""
        return await self._json(Operation("GET", "/v1/me", query={"consistency": consistency}))

    async def get_member(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Member:
        """Get a member; members can always read themselves."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/members/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_member_activity(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Activity:
        """A member's budgets, keys, spend by day and model, latest calls and refusals; for the member, and for those who may read members and the ledger wherever the member has a role."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/members/{id}/activity", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_metrics(self) -> str:
        """Prometheus metrics of this node; spend only with a token for all accounts."""
        return await self._text(Operation("GET", "/metrics"))

    async def get_my_login_request(self, code: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.LoginRequest:
        """Get the login that waits for a code; five wrong codes lock you out temporarily."""
        return await self._json(Operation("GET", "/v1/me/login-requests/{code}", ids={"code": code}, query={"consistency": consistency}))

    async def get_my_summary(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.SummarySubscription:
        """Whether the caller has subscribed to the weekly summary; for members."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/me/weekly-summary", ids={"account": account}, query={"consistency": consistency}))

    async def get_openapi(self) -> Any:
        """This document."""
        return await self._json(Operation("GET", "/openapi.json"))

    async def get_overspend(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Overspend:
        """Show by how much calls exceeded their reservations and the budget's limit in this period, by cause."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/assignments/{id}/overspend", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_policy(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Policy:
        """Get a policy."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/policies/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_policy_bindings(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Bindings:
        """List a policy's bindings."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/policies/{id}/bindings", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_price_layers(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.PriceLayers:
        """Summarize the price book's three sources: overrides, imported and built-in prices."""
        return await self._json(Operation("GET", "/v1/prices/layers", query={"consistency": consistency}))

    async def get_prices(self, *, consistency: Literal["linearizable", "stale"] | None = None, version: int | None = None, model: str | None = None, at: str | datetime | None = None) -> c.PriceBook:
        """The imported prices: the version effective now, or another, and a list of all."""
        return await self._json(Operation("GET", "/v1/prices", query={"consistency": consistency, "version": version, "model": model, "at": at}))

    async def get_provider(self, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Provider:
        """Get a provider of the cluster, without its credential."""
        return await self._json(Operation("GET", "/v1/providers/{id}", ids={"id": id}, query={"consistency": consistency}))

    async def get_readyz(self) -> Any:
        """200 while this node can serve checks; otherwise 503 with the reason."""
        return await self._json(Operation("GET", "/readyz"))

    async def get_request_spend(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.RequestSpend:
        """What the holder of a request's budget has spent today and this month, by model; for those who may decide it, or read that ledger."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/requests/{id}/spend", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_retention(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Retention:
        """Get the account's ledger retention, what was dropped, and the ledger's size on this node's disk."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/retention", ids={"account": account}, query={"consistency": consistency}))

    async def get_role_choices(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Choices:
        """List the roles that the caller may give, and where."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/choices/roles", ids={"account": account}, query={"consistency": consistency}))

    async def get_scrub(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Scrub:
        """Which nodes have removed the bytes of erased and purged data from their disks."""
        return await self._json(Operation("GET", "/v1/cluster/scrub", query={"consistency": consistency}))

    async def get_session(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.SignedIn:
        """Get the current session."""
        return await self._json(Operation("GET", "/v1/session", query={"consistency": consistency}))

    async def get_sink(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Sink:
        """Get a sink, without the values of its headers."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/sinks/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_statement(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, vendors: bool | None = None) -> c.Statement:
        """A finalized statement, or an entity's part of it, as JSON, CSV, HTML to be printed, or PDF."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/statements/{id}", ids={"account": account, "id": id}, query={"consistency": consistency, "entity": entity, "vendors": vendors}))

    async def get_team_spend(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, type: Literal["team", "project"] | None = None) -> c.TeamReport:
        """Report each team's leads, headcount, budget, spend and forecast, as far as the caller may read them."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/team-spend", ids={"account": account}, query={"consistency": consistency, "type": type}))

    async def get_tree(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, rows: Literal["budgets", "entities"] | None = None, entity_types: list[str] | None = None, capabilities: list[str] | None = None, search: str | None = None, subtree: str | None = None, depth: int | None = None, min_utilization: str | None = None, scope: Literal["all", "unscoped", "scoped"] | None = None, subjects: bool | None = None, live_keys: bool | None = None, spendable: bool | None = None, sort_by: Literal["utilization", "used", "limit", "id", "created_at"] | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListTreeRow:
        """List entities with their usage, limit and what they can spend, or their budgets, filtered and sorted; archived entities are omitted."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/tree", ids={"account": account}, query={"consistency": consistency, "rows": rows, "entity_types": entity_types, "capabilities": capabilities, "search": search, "subtree": subtree, "depth": depth, "min_utilization": min_utilization, "scope": scope, "subjects": subjects, "live_keys": live_keys, "spendable": spendable, "sort_by": sort_by, "order": order, "limit": limit, "after": after}))

    async def get_trust(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Trust:
        """Get a trust."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/trusts/{id}", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def get_usage_change(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, base_from: str | datetime | None = None, base_to: str | datetime | None = None, entity: str | None = None, entity_type: str | None = None, member: str | None = None, subject: str | None = None, model: str | None = None) -> c.UsageChange:
        """Why spend has changed since a base period, as drivers that add up to the difference."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/usage/change", ids={"account": account}, query={"consistency": consistency, "from": from_, "to": to, "base_from": base_from, "base_to": base_to, "entity": entity, "entity_type": entity_type, "member": member, "subject": subject, "model": model}))

    async def get_usage_subjects(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None) -> c.UsageSubjects:
        """The subjects and tags that calls have named in this month or the last, by which usage can be grouped."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/usage/subjects", ids={"account": account}, query={"consistency": consistency, "entity": entity}))

    async def hand_over_key(self, account: str, id: str) -> c.Key:
        """Make a member's own key a shared key of its entity, which works whatever becomes of the member."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/keys/{id}/hand-over", ids={"account": account, "id": id}, repeatable=False))

    async def import_bill(self, account: str, body: c.BillImport) -> c.ImportedBill:
        """Book a vendor's bill by person and team, or preview that; if a row is wrong, nothing is written."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/bill-imports", ids={"account": account}, body=body, repeatable=False))

    async def import_key(self, body: c.KeyImport) -> c.Key:
        """Create an API key from the SHA-256 of a secret that another gateway issued."""
        return await self._json(Operation("POST", "/v1/keys/import", body=body, repeatable=False))

    async def import_members(self, account: str, body: c.MemberImport) -> c.ImportedMembers:
        """Invite and move members so that they match a spreadsheet, or preview that; if a row is wrong, nothing is written."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/member-imports", ids={"account": account}, body=body, repeatable=False))

    async def inspect_invitation(self, body: c.InvitationQuery, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.InvitationDetails:
        """Who is invited to which account, by whom and with which roles; the invitation stays usable."""
        return await self._json(Operation("POST", "/v1/invitations/inspect", query={"consistency": consistency}, body=body))

    async def invite_member(self, account: str, body: c.Member) -> c.Member:
        """Invite a member, or add roles to an existing one; a new invitation replaces the previous one."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/members", ids={"account": account}, body=body, repeatable=False))

    def iter_account_audit(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, action: str | None = None, actor: str | None = None, with_sign_ins: bool | None = None, target: str | None = None, search: str | None = None, outcome: Literal["ok", "refused"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.AuditEntry]:
        """Iterates over the items of all pages. An account's own audit trail, newest first; streams as /v1/audit does."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/audit", ids={"account": account}, query={"consistency": consistency, "action": action, "actor": actor, "with_sign_ins": with_sign_ins, "target": target, "search": search, "outcome": outcome, "from": from_, "to": to, "order": order, "limit": limit, "after": after}))

    def iter_account_cost_report_runs(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.CostReportRun]:
        """Iterates over the items of all pages. List the last 30 runs of a cost report, newest first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/cost-reports/{id}/runs", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def iter_account_cost_reports(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.CostReport]:
        """Iterates over the items of all pages. List the cost reports that are reconciled daily."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/cost-reports", ids={"account": account}, query={"consistency": consistency}))

    def iter_account_mcp_server_health(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> AsyncIterator[c.ServiceHealth]:
        """Iterates over the items of all pages. Errors and latency of an account's requests in the last hour, by MCP server; nodes keep them in memory."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/mcp-server-health", ids={"account": account}, query={"consistency": consistency, "unsolved": unsolved}))

    def iter_account_mcp_servers(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.MCPServer]:
        """Iterates over the items of all pages. List an account's MCP servers, without their secrets."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/mcp-servers", ids={"account": account}, query={"consistency": consistency}))

    def iter_account_provider_health(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> AsyncIterator[c.ProviderHealth]:
        """Iterates over the items of all pages. Errors and latency of an account's requests in the last hour, by provider; nodes keep them in memory."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/provider-health", ids={"account": account}, query={"consistency": consistency, "unsolved": unsolved}))

    def iter_account_providers(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.Provider]:
        """Iterates over the items of all pages. List an account's own providers, which are tried before the cluster's."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/providers", ids={"account": account}, query={"consistency": consistency}))

    def iter_account_sink_health(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> AsyncIterator[c.ServiceHealth]:
        """Iterates over the items of all pages. Errors, latency and dropped records in the last hour, which nodes keep in memory, of an account's log exports."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/sink-health", ids={"account": account}, query={"consistency": consistency, "unsolved": unsolved}))

    def iter_account_summaries(self, *, consistency: Literal["linearizable", "stale"] | None = None, search: str | None = None, capability: str | None = None, sort_by: Literal["id", "name", "spend", "balance", "utilization"] | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.Summary]:
        """Iterates over the items of all pages. List the caller's accounts with spend, balance and utilization, searched and sorted."""
        return self._iterate(Operation("GET", "/v1/account-summaries", query={"consistency": consistency, "search": search, "capability": capability, "sort_by": sort_by, "order": order, "limit": limit, "after": after}))

    def iter_accounts(self, *, consistency: Literal["linearizable", "stale"] | None = None, search: str | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.Account]:
        """Iterates over the items of all pages. List accounts."""
        return self._iterate(Operation("GET", "/v1/accounts", query={"consistency": consistency, "search": search, "limit": limit, "after": after}))

    def iter_alerts(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, event: str | None = None, unsolved: bool | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.Alert]:
        """Iterates over the items of all pages. List alerts, newest first: thresholds, exhausted budgets, keys, statements; the latest 10,000."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/alerts", ids={"account": account}, query={"consistency": consistency, "entity": entity, "event": event, "unsolved": unsolved, "limit": limit, "after": after}))

    def iter_assignments(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, capability: str | None = None, subject: str | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.Assignment]:
        """Iterates over the items of all pages. List an account's budgets, oldest first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/assignments", ids={"account": account}, query={"consistency": consistency, "entity": entity, "capability": capability, "subject": subject, "limit": limit, "after": after}))

    def iter_audit(self, *, consistency: Literal["linearizable", "stale"] | None = None, account: str | None = None, action: str | None = None, actor: str | None = None, with_sign_ins: bool | None = None, target: str | None = None, search: str | None = None, outcome: Literal["ok", "refused"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.AuditEntry]:
        """Iterates over the items of all pages. Who changed what, newest first; a token of one account sees that account's, and the operators' account also the changes of shared providers, prices and nodes. Accept: application/x-ndjson streams all of it, and with profile=ocsf as OCSF events; text/csv streams the times and sentences."""
        return self._iterate(Operation("GET", "/v1/audit", query={"consistency": consistency, "account": account, "action": action, "actor": actor, "with_sign_ins": with_sign_ins, "target": target, "search": search, "outcome": outcome, "from": from_, "to": to, "order": order, "limit": limit, "after": after}))

    def iter_balances(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, capability: str | None = None, subject: str | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.Balance]:
        """Iterates over the items of all pages. List budgets' balances: used, leased and in_doubt are exact at the response's index; reserved and available are at most a second old."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/balances", ids={"account": account}, query={"consistency": consistency, "entity": entity, "capability": capability, "subject": subject, "limit": limit, "after": after}))

    def iter_bills(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.BookedBill]:
        """Iterates over the items of all pages. List the vendors whose bills are booked, and the day up to which each is known."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/bills", ids={"account": account}, query={"consistency": consistency}))

    def iter_capabilities(self, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.Capability]:
        """Iterates over the items of all pages. List capabilities, built-in ones included."""
        return self._iterate(Operation("GET", "/v1/capabilities", query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_channels(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> AsyncIterator[c.Channel]:
        """Iterates over the items of all pages. List an account's alert channels."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/channels", ids={"account": account}, query={"consistency": consistency, "unsolved": unsolved}))

    def iter_children(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, period: Literal["current"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.Kin]:
        """Iterates over the items of all pages. List an entity's children by id, with or without budgets; archived entities are included."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/entities/{id}/children", ids={"account": account, "id": id}, query={"consistency": consistency, "period": period, "limit": limit, "after": after}))

    def iter_closed_periods(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, since: str | datetime | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.ClosedPeriod]:
        """Iterates over the items of all pages. List the closed periods of all customers, in the order of closing, to catch up on credit.period_closed."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/closed-periods", ids={"account": account}, query={"consistency": consistency, "since": since, "limit": limit, "after": after}))

    def iter_cost_report_runs(self, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.CostReportRun]:
        """Iterates over the items of all pages. List the last 30 runs of a cost report, newest first; for the cluster's providers."""
        return self._iterate(Operation("GET", "/v1/cost-reports/{id}/runs", ids={"id": id}, query={"consistency": consistency}))

    def iter_cost_reports(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.CostReport]:
        """Iterates over the items of all pages. List the cost reports that are reconciled daily; for the cluster's providers."""
        return self._iterate(Operation("GET", "/v1/cost-reports", query={"consistency": consistency}))

    def iter_credit_debits(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.CreditDebit]:
        """Iterates over the items of all pages. List all debits that a budget has had, newest first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/assignments/{id}/credit-debits", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_credit_grants(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.CreditGrant]:
        """Iterates over the items of all pages. List all credit grants that a budget has had, newest first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/assignments/{id}/credit-grants", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_credit_positions(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, capability: str | None = None, subject: str | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.CreditPosition]:
        """Iterates over the items of all pages. List what each budget has of its credits, to compare after a restore; a page may be short or empty, and still have a next."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/credit-positions", ids={"account": account}, query={"consistency": consistency, "entity": entity, "capability": capability, "subject": subject, "limit": limit, "after": after}))

    def iter_credit_revenue(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, month: str | None = None, by: str | None = None, entity: str | None = None, capability: str | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.RevenueRow]:
        """Iterates over the items of all pages. A month's credits in money: sold, earned, lapsed and deferred, with model cost and margin; losses come first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/credit-revenue", ids={"account": account}, query={"consistency": consistency, "month": month, "by": by, "entity": entity, "capability": capability, "limit": limit, "after": after}))

    def iter_credit_statements(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, month: str | None = None, entity: str | None = None, capability: str | None = None, subject: str | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.CreditStatement]:
        """Iterates over the items of all pages. Account for a month's credits, by budget: opening balance, granted, used, expired, voided, debited and closing balance."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/credit-statements", ids={"account": account}, query={"consistency": consistency, "month": month, "entity": entity, "capability": capability, "subject": subject, "limit": limit, "after": after}))

    def iter_defaults(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None, inherited: bool | None = None) -> AsyncIterator[c.Default]:
        """Iterates over the items of all pages. List an account's default budgets, by id."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/defaults", ids={"account": account}, query={"consistency": consistency, "limit": limit, "after": after, "inherited": inherited}))

    def iter_deletions(self, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.Deletion]:
        """Iterates over the items of all pages. List the accounts that are deleted or purged."""
        return self._iterate(Operation("GET", "/v1/deletions", query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_deliveries(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.Delivery]:
        """Iterates over the items of all pages. A channel's latest deliveries with their attempts, newest first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/channels/{id}/deliveries", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_entities(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, type: str | None = None, limit: int | None = 1000, after: str | None = None, observing: bool | None = None) -> AsyncIterator[c.Entity]:
        """Iterates over the items of all pages. List an account's entities by id, the root and archived ones included."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/entities", ids={"account": account}, query={"consistency": consistency, "type": type, "limit": limit, "after": after, "observing": observing}))

    def iter_entity_summaries(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity_type: str | None = None, subtree: str | None = None, period: Literal["current", "previous"] | None = None, plan: str | None = None, search: str | None = None, capability: str | None = None, sort_by: Literal["id", "name", "spend", "balance", "utilization"] | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.Summary]:
        """Iterates over the items of all pages. List entities, such as customers, with spend, balance and utilization, searched and sorted; archived entities are omitted."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/entity-summaries", ids={"account": account}, query={"consistency": consistency, "entity_type": entity_type, "subtree": subtree, "period": period, "plan": plan, "search": search, "capability": capability, "sort_by": sort_by, "order": order, "limit": limit, "after": after}))

    def iter_entity_types(self, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.EntityType]:
        """Iterates over the items of all pages. List entity types."""
        return self._iterate(Operation("GET", "/v1/entity-types", query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_guardrail_health(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> AsyncIterator[c.ServiceHealth]:
        """Iterates over the items of all pages. Errors and latency of an account's guardrails in the last hour; nodes keep them in memory."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/guardrail-health", ids={"account": account}, query={"consistency": consistency, "unsolved": unsolved}))

    def iter_guardrails(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.Guardrail]:
        """Iterates over the items of all pages. List an account's guardrails, without their secrets."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/guardrails", ids={"account": account}, query={"consistency": consistency}))

    def iter_identity_providers(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.IdentityProvider]:
        """Iterates over the items of all pages. List an account's identity providers, without their secrets."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/identity-providers", ids={"account": account}, query={"consistency": consistency}))

    def iter_keys(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.Key]:
        """Iterates over the items of all pages. List an account's API keys by id, without their secrets, revoked ones included; child keys only while they are active."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/keys", ids={"account": account}, query={"consistency": consistency, "entity": entity, "limit": limit, "after": after}))

    def iter_leavers(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.Leaver]:
        """Iterates over the items of all pages. List suspended or removed members whose API keys, alert channels or log exports still work."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/leavers", ids={"account": account}, query={"consistency": consistency}))

    def iter_ledger(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, key: str | None = None, model: str | None = None, member: str | None = None, subject: str | None = None, capability: str | None = None, event_id: str | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, unattributed: bool | None = None, unpriced: bool | None = None, uncertain: bool | None = None, basis: Literal["told", "counted", "held"] | None = None, sort: Literal["seq", "time"] | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = 1000, after: str | None = None, spreadsheet: bool | None = None) -> AsyncIterator[c.LedgerLine]:
        """Iterates over the items of all pages. The account's ledger, one line per event; Accept: text/csv or application/x-ndjson streams all that match."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/ledger", ids={"account": account}, query={"consistency": consistency, "entity": entity, "key": key, "model": model, "member": member, "subject": subject, "capability": capability, "event_id": event_id, "from": from_, "to": to, "unattributed": unattributed, "unpriced": unpriced, "uncertain": uncertain, "basis": basis, "sort": sort, "order": order, "limit": limit, "after": after, "spreadsheet": spreadsheet}))

    def iter_ledger_segments(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.LedgerSegment]:
        """Iterates over the items of all pages. The files that hold the account's sealed ledger lines, oldest first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/ledger/segments", ids={"account": account}, query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_manual_entries(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.ManualEntry]:
        """Iterates over the items of all pages. List manual entries, newest first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/manual-entries", ids={"account": account}, query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_mcp_server_health(self, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> AsyncIterator[c.ServiceHealth]:
        """Iterates over the items of all pages. Errors and latency of the cluster's MCP servers in the last hour, over all accounts; nodes keep them in memory."""
        return self._iterate(Operation("GET", "/v1/mcp-server-health", query={"consistency": consistency, "unsolved": unsolved}))

    def iter_mcp_servers(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.MCPServer]:
        """Iterates over the items of all pages. List the cluster's MCP servers, without their secrets."""
        return self._iterate(Operation("GET", "/v1/mcp-servers", query={"consistency": consistency}))

    def iter_member_spend(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, search: str | None = None, sort_by: Literal["name", "today", "month", "limit", "last_call", "last_used_at"] | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.MemberSpend]:
        """Iterates over the items of all pages. List members with their spend today and this month, their limit and their last call; spend needs what a member's activity needs."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/member-spend", ids={"account": account}, query={"consistency": consistency, "search": search, "sort_by": sort_by, "order": order, "limit": limit, "after": after}))

    def iter_members(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, search: str | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.Member]:
        """Iterates over the items of all pages. List an account's members by id, with the roles that the caller may see."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/members", ids={"account": account}, query={"consistency": consistency, "search": search, "limit": limit, "after": after}))

    def iter_model_prices(self, *, consistency: Literal["linearizable", "stale"] | None = None, q: str | None = None, source: Literal["override", "imported", "builtin"] | None = None, after: str | None = None, limit: int | None = 1000) -> AsyncIterator[c.ModelPrice]:
        """Iterates over the items of all pages. List current prices by model, each with its source."""
        return self._iterate(Operation("GET", "/v1/prices/models", query={"consistency": consistency, "q": q, "source": source, "after": after, "limit": limit}))

    def iter_model_routes(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, model: str | None = None, without: str | None = None, without_own: bool | None = None) -> AsyncIterator[c.ModelRoute]:
        """Iterates over the items of all pages. List the providers that a model's calls may reach, in order; the cluster's only for operators."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/model-routes", ids={"account": account}, query={"consistency": consistency, "model": model, "without": without, "without_own": without_own}))

    def iter_my_logins(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.Login]:
        """Iterates over the items of all pages. List the programs that are logged in as you, newest first."""
        return self._iterate(Operation("GET", "/v1/me/logins", query={"consistency": consistency}))

    def iter_my_passkeys(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.Passkey]:
        """Iterates over the items of all pages. List your passkeys."""
        return self._iterate(Operation("GET", "/v1/me/passkeys", query={"consistency": consistency}))

    def iter_my_sessions(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.Session]:
        """Iterates over the items of all pages. List your sessions."""
        return self._iterate(Operation("GET", "/v1/me/sessions", query={"consistency": consistency}))

    def iter_my_tokens(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.PersonalToken]:
        """Iterates over the items of all pages. List your personal tokens, without their secrets."""
        return self._iterate(Operation("GET", "/v1/me/tokens", query={"consistency": consistency}))

    def iter_period_totals(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.PeriodTotal]:
        """Iterates over the items of all pages. List what a customer's periods count as in revenue, newest first: prepaid, open and ended ones."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/entities/{id}/plan/totals", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_plan_periods(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.PlanPeriod]:
        """Iterates over the items of all pages. List a customer's closed periods, newest first, with what was used, rolled over, expired and is overage."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/entities/{id}/plan/periods", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_policies(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.Policy]:
        """Iterates over the items of all pages. List an account's policies by id."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/policies", ids={"account": account}, query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_provider_health(self, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> AsyncIterator[c.ProviderHealth]:
        """Iterates over the items of all pages. Errors and latency of the cluster's providers in the last hour, over all accounts; nodes keep them in memory."""
        return self._iterate(Operation("GET", "/v1/provider-health", query={"consistency": consistency, "unsolved": unsolved}))

    def iter_providers(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.Provider]:
        """Iterates over the items of all pages. List the providers for all accounts, without their credentials."""
        return self._iterate(Operation("GET", "/v1/providers", query={"consistency": consistency}))

    def iter_raises(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.Raise]:
        """Iterates over the items of all pages. List a budget's active raises, oldest first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/assignments/{id}/raises", ids={"account": account, "id": id}, query={"consistency": consistency}))

    def iter_refusals(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, key: str | None = None, code: str | None = None, request_id: str | None = None, member: str | None = None, subject: str | None = None, per_caller: int | None = None, to: str | datetime | None = None, unsolved: bool | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.RefusedCheck]:
        """Iterates over the items of all pages. The latest refused checks, and calls that failed at their provider, of all live nodes, newest first; each node keeps its own for 14 days."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/refusals", ids={"account": account}, query={"consistency": consistency, "entity": entity, "key": key, "code": code, "request_id": request_id, "member": member, "subject": subject, "per_caller": per_caller, "to": to, "unsolved": unsolved, "limit": limit, "after": after}))

    def iter_rejected(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, code: str | None = None, limit: int | None = None, unsolved: bool | None = None) -> AsyncIterator[c.RejectedEvent]:
        """Iterates over the items of all pages. List the account's latest rejected events from every live node; nodes keep a few in memory."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/rejected", ids={"account": account}, query={"consistency": consistency, "code": code, "limit": limit, "unsolved": unsolved}))

    def iter_rejected_without_account(self, *, consistency: Literal["linearizable", "stale"] | None = None, code: str | None = None, limit: int | None = None) -> AsyncIterator[c.RejectedEvent]:
        """Iterates over the items of all pages. List the latest rejected events that name an unknown account, from every live node."""
        return self._iterate(Operation("GET", "/v1/rejected", query={"consistency": consistency, "code": code, "limit": limit}))

    def iter_requests(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, state: Literal["pending", "approved", "denied", "withdrawn", "expired"] | None = None, unsolved: bool | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.Request]:
        """Iterates over the items of all pages. List the requests that the caller made or can approve, oldest first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/requests", ids={"account": account}, query={"consistency": consistency, "state": state, "unsolved": unsolved, "order": order, "limit": limit, "after": after}))

    def iter_roles(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.Role]:
        """Iterates over the items of all pages. List an account's roles: the built-in ones, then its own."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/roles", ids={"account": account}, query={"consistency": consistency}))

    def iter_sign_in_providers(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[str]:
        """Iterates over the items of all pages. List the ids of an account's identity providers, with which SSO starts; empty also for an unknown account."""
        return self._iterate(Operation("GET", "/v1/session/oidc/{account}", ids={"account": account}, query={"consistency": consistency}))

    def iter_sink_health(self, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> AsyncIterator[c.ServiceHealth]:
        """Iterates over the items of all pages. Errors, latency and dropped records in the last hour, which nodes keep in memory, of the log exports that providers files have for all accounts."""
        return self._iterate(Operation("GET", "/v1/sink-health", query={"consistency": consistency, "unsolved": unsolved}))

    def iter_sinks(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.Sink]:
        """Iterates over the items of all pages. List an account's log exports (sinks)."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/sinks", ids={"account": account}, query={"consistency": consistency}))

    def iter_statements(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.StatementHead]:
        """Iterates over the items of all pages. The account's finalized statements, latest first, without their rows."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/statements", ids={"account": account}, query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_subject_values(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, customer: str | None = None, prefix: str | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.SubjectValue]:
        """Iterates over the items of all pages. List the values of a default's subject with their balances, ascending."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/defaults/{id}/subjects", ids={"account": account, "id": id}, query={"consistency": consistency, "customer": customer, "prefix": prefix, "limit": limit, "after": after}))

    def iter_sum_unattributed(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, unsolved: bool | None = None, after: str | None = None) -> AsyncIterator[c.UnattributedSum]:
        """Iterates over the items of all pages. Count and sum unattributed events, by the unknown entities that they named."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/unattributed", ids={"account": account}, query={"consistency": consistency, "from": from_, "to": to, "unsolved": unsolved, "after": after}))

    def iter_sum_usage(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, group_by: list[str] | None = None, bucket: Literal["minute", "hour", "day", "month"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, period: Literal["current", "previous"] | None = None, exact: bool | None = None, entity: str | None = None, entity_type: str | None = None, member: str | None = None, subject: str | None = None, model: str | None = None, capability: str | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.UsageSum]:
        """Iterates over the items of all pages. Sums of the account's ledger lines by bucket of time and group; exactly what the lines add up to."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/usage", ids={"account": account}, query={"consistency": consistency, "group_by": group_by, "bucket": bucket, "from": from_, "to": to, "period": period, "exact": exact, "entity": entity, "entity_type": entity_type, "member": member, "subject": subject, "model": model, "capability": capability, "limit": limit, "after": after}))

    def iter_team_members(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.TeamMember]:
        """Iterates over the items of all pages. List the members who hold a role at a team or a project, by id, each with their own keys that spend outside it."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/entities/{id}/members", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    def iter_tokens(self, *, consistency: Literal["linearizable", "stale"] | None = None, account: str | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.Token]:
        """Iterates over the items of all pages. List access tokens, without their secrets; a token of one account sees that account's."""
        return self._iterate(Operation("GET", "/v1/tokens", query={"consistency": consistency, "account": account, "limit": limit, "after": after}))

    def iter_tree(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, rows: Literal["budgets", "entities"] | None = None, entity_types: list[str] | None = None, capabilities: list[str] | None = None, search: str | None = None, subtree: str | None = None, depth: int | None = None, min_utilization: str | None = None, scope: Literal["all", "unscoped", "scoped"] | None = None, subjects: bool | None = None, live_keys: bool | None = None, spendable: bool | None = None, sort_by: Literal["utilization", "used", "limit", "id", "created_at"] | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = 1000, after: str | None = None) -> AsyncIterator[c.TreeRow]:
        """Iterates over the items of all pages. List entities with their usage, limit and what they can spend, or their budgets, filtered and sorted; archived entities are omitted."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/tree", ids={"account": account}, query={"consistency": consistency, "rows": rows, "entity_types": entity_types, "capabilities": capabilities, "search": search, "subtree": subtree, "depth": depth, "min_utilization": min_utilization, "scope": scope, "subjects": subjects, "live_keys": live_keys, "spendable": spendable, "sort_by": sort_by, "order": order, "limit": limit, "after": after}))

    def iter_trusts(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.Trust]:
        """Iterates over the items of all pages. List the issuers whose tokens an account accepts in place of API keys."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/trusts", ids={"account": account}, query={"consistency": consistency}))

    def iter_write_offs(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> AsyncIterator[c.WriteOff]:
        """Iterates over the items of all pages. The account's lost ledger lines that were written off, oldest first."""
        return self._iterate(Operation("GET", "/v1/accounts/{account}/ledger/write-offs", ids={"account": account}, query={"consistency": consistency}))

    async def list_account_audit(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, action: str | None = None, actor: str | None = None, with_sign_ins: bool | None = None, target: str | None = None, search: str | None = None, outcome: Literal["ok", "refused"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListAuditEntry:
        """An account's own audit trail, newest first; streams as /v1/audit does."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/audit", ids={"account": account}, query={"consistency": consistency, "action": action, "actor": actor, "with_sign_ins": with_sign_ins, "target": target, "search": search, "outcome": outcome, "from": from_, "to": to, "order": order, "limit": limit, "after": after}))

    async def list_account_cost_report_runs(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListCostReportRun:
        """List the last 30 runs of a cost report, newest first."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/cost-reports/{id}/runs", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def list_account_cost_reports(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListCostReport:
        """List the cost reports that are reconciled daily."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/cost-reports", ids={"account": account}, query={"consistency": consistency}))

    async def list_account_mcp_server_health(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> c.ListServiceHealth:
        """Errors and latency of an account's requests in the last hour, by MCP server; nodes keep them in memory."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/mcp-server-health", ids={"account": account}, query={"consistency": consistency, "unsolved": unsolved}))

    async def list_account_mcp_servers(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListMCPServer:
        """List an account's MCP servers, without their secrets."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/mcp-servers", ids={"account": account}, query={"consistency": consistency}))

    async def list_account_provider_health(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> c.ListProviderHealth:
        """Errors and latency of an account's requests in the last hour, by provider; nodes keep them in memory."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/provider-health", ids={"account": account}, query={"consistency": consistency, "unsolved": unsolved}))

    async def list_account_providers(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListProvider:
        """List an account's own providers, which are tried before the cluster's."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/providers", ids={"account": account}, query={"consistency": consistency}))

    async def list_account_sink_health(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> c.ListServiceHealth:
        """Errors, latency and dropped records in the last hour, which nodes keep in memory, of an account's log exports."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/sink-health", ids={"account": account}, query={"consistency": consistency, "unsolved": unsolved}))

    async def list_account_summaries(self, *, consistency: Literal["linearizable", "stale"] | None = None, search: str | None = None, capability: str | None = None, sort_by: Literal["id", "name", "spend", "balance", "utilization"] | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListSummary:
        """List the caller's accounts with spend, balance and utilization, searched and sorted."""
        return await self._json(Operation("GET", "/v1/account-summaries", query={"consistency": consistency, "search": search, "capability": capability, "sort_by": sort_by, "order": order, "limit": limit, "after": after}))

    async def list_accounts(self, *, consistency: Literal["linearizable", "stale"] | None = None, search: str | None = None, limit: int | None = None, after: str | None = None) -> c.ListAccount:
        """List accounts."""
        return await self._json(Operation("GET", "/v1/accounts", query={"consistency": consistency, "search": search, "limit": limit, "after": after}))

    async def list_alerts(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, event: str | None = None, unsolved: bool | None = None, limit: int | None = None, after: str | None = None) -> c.ListAlert:
        """List alerts, newest first: thresholds, exhausted budgets, keys, statements; the latest 10,000."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/alerts", ids={"account": account}, query={"consistency": consistency, "entity": entity, "event": event, "unsolved": unsolved, "limit": limit, "after": after}))

    async def list_assignments(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, capability: str | None = None, subject: str | None = None, limit: int | None = None, after: str | None = None) -> c.ListAssignment:
        """List an account's budgets, oldest first."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/assignments", ids={"account": account}, query={"consistency": consistency, "entity": entity, "capability": capability, "subject": subject, "limit": limit, "after": after}))

    async def list_audit(self, *, consistency: Literal["linearizable", "stale"] | None = None, account: str | None = None, action: str | None = None, actor: str | None = None, with_sign_ins: bool | None = None, target: str | None = None, search: str | None = None, outcome: Literal["ok", "refused"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListAuditEntry:
        """Who changed what, newest first; a token of one account sees that account's, and the operators' account also the changes of shared providers, prices and nodes. Accept: application/x-ndjson streams all of it, and with profile=ocsf as OCSF events; text/csv streams the times and sentences."""
        return await self._json(Operation("GET", "/v1/audit", query={"consistency": consistency, "account": account, "action": action, "actor": actor, "with_sign_ins": with_sign_ins, "target": target, "search": search, "outcome": outcome, "from": from_, "to": to, "order": order, "limit": limit, "after": after}))

    async def list_balances(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, capability: str | None = None, subject: str | None = None, limit: int | None = None, after: str | None = None) -> c.ListBalance:
        """List budgets' balances: used, leased and in_doubt are exact at the response's index; reserved and available are at most a second old."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/balances", ids={"account": account}, query={"consistency": consistency, "entity": entity, "capability": capability, "subject": subject, "limit": limit, "after": after}))

    async def list_bills(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListBookedBill:
        """List the vendors whose bills are booked, and the day up to which each is known."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/bills", ids={"account": account}, query={"consistency": consistency}))

    async def list_capabilities(self, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListCapability:
        """List capabilities, built-in ones included."""
        return await self._json(Operation("GET", "/v1/capabilities", query={"consistency": consistency, "limit": limit, "after": after}))

    async def list_channels(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> c.ListChannel:
        """List an account's alert channels."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/channels", ids={"account": account}, query={"consistency": consistency, "unsolved": unsolved}))

    async def list_children(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, period: Literal["current"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListKin:
        """List an entity's children by id, with or without budgets; archived entities are included."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/entities/{id}/children", ids={"account": account, "id": id}, query={"consistency": consistency, "period": period, "limit": limit, "after": after}))

    async def list_closed_periods(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, since: str | datetime | None = None, limit: int | None = None, after: str | None = None) -> c.ListClosedPeriod:
        """List the closed periods of all customers, in the order of closing, to catch up on credit.period_closed."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/closed-periods", ids={"account": account}, query={"consistency": consistency, "since": since, "limit": limit, "after": after}))

    async def list_cost_report_runs(self, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListCostReportRun:
        """List the last 30 runs of a cost report, newest first; for the cluster's providers."""
        return await self._json(Operation("GET", "/v1/cost-reports/{id}/runs", ids={"id": id}, query={"consistency": consistency}))

    async def list_cost_reports(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListCostReport:
        """List the cost reports that are reconciled daily; for the cluster's providers."""
        return await self._json(Operation("GET", "/v1/cost-reports", query={"consistency": consistency}))

    async def list_credit_debits(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListCreditDebit:
        """List all debits that a budget has had, newest first."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/assignments/{id}/credit-debits", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    async def list_credit_grants(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListCreditGrant:
        """List all credit grants that a budget has had, newest first."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/assignments/{id}/credit-grants", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    async def list_credit_positions(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, capability: str | None = None, subject: str | None = None, limit: int | None = None, after: str | None = None) -> c.ListCreditPosition:
        """List what each budget has of its credits, to compare after a restore; a page may be short or empty, and still have a next."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/credit-positions", ids={"account": account}, query={"consistency": consistency, "entity": entity, "capability": capability, "subject": subject, "limit": limit, "after": after}))

    async def list_credit_statements(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, month: str | None = None, entity: str | None = None, capability: str | None = None, subject: str | None = None, limit: int | None = None, after: str | None = None) -> c.ListCreditStatement:
        """Account for a month's credits, by budget: opening balance, granted, used, expired, voided, debited and closing balance."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/credit-statements", ids={"account": account}, query={"consistency": consistency, "month": month, "entity": entity, "capability": capability, "subject": subject, "limit": limit, "after": after}))

    async def list_defaults(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None, inherited: bool | None = None) -> c.ListDefault:
        """List an account's default budgets, by id."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/defaults", ids={"account": account}, query={"consistency": consistency, "limit": limit, "after": after, "inherited": inherited}))

    async def list_deletions(self, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListDeletion:
        """List the accounts that are deleted or purged."""
        return await self._json(Operation("GET", "/v1/deletions", query={"consistency": consistency, "limit": limit, "after": after}))

    async def list_deliveries(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListDelivery:
        """A channel's latest deliveries with their attempts, newest first."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/channels/{id}/deliveries", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    async def list_entities(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, type: str | None = None, limit: int | None = None, after: str | None = None, observing: bool | None = None) -> c.ListEntity:
        """List an account's entities by id, the root and archived ones included."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/entities", ids={"account": account}, query={"consistency": consistency, "type": type, "limit": limit, "after": after, "observing": observing}))

    async def list_entity_summaries(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity_type: str | None = None, subtree: str | None = None, period: Literal["current", "previous"] | None = None, plan: str | None = None, search: str | None = None, capability: str | None = None, sort_by: Literal["id", "name", "spend", "balance", "utilization"] | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListSummary:
        """List entities, such as customers, with spend, balance and utilization, searched and sorted; archived entities are omitted."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/entity-summaries", ids={"account": account}, query={"consistency": consistency, "entity_type": entity_type, "subtree": subtree, "period": period, "plan": plan, "search": search, "capability": capability, "sort_by": sort_by, "order": order, "limit": limit, "after": after}))

    async def list_entity_types(self, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListEntityType:
        """List entity types."""
        return await self._json(Operation("GET", "/v1/entity-types", query={"consistency": consistency, "limit": limit, "after": after}))

    async def list_guardrail_health(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> c.ListServiceHealth:
        """Errors and latency of an account's guardrails in the last hour; nodes keep them in memory."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/guardrail-health", ids={"account": account}, query={"consistency": consistency, "unsolved": unsolved}))

    async def list_guardrails(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListGuardrail:
        """List an account's guardrails, without their secrets."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/guardrails", ids={"account": account}, query={"consistency": consistency}))

    async def list_identity_providers(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListIdentityProvider:
        """List an account's identity providers, without their secrets."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/identity-providers", ids={"account": account}, query={"consistency": consistency}))

    async def list_keys(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, limit: int | None = None, after: str | None = None) -> c.ListKey:
        """List an account's API keys by id, without their secrets, revoked ones included; child keys only while they are active."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/keys", ids={"account": account}, query={"consistency": consistency, "entity": entity, "limit": limit, "after": after}))

    async def list_leavers(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListLeaver:
        """List suspended or removed members whose API keys, alert channels or log exports still work."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/leavers", ids={"account": account}, query={"consistency": consistency}))

    async def list_ledger(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, key: str | None = None, model: str | None = None, member: str | None = None, subject: str | None = None, capability: str | None = None, event_id: str | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, unattributed: bool | None = None, unpriced: bool | None = None, uncertain: bool | None = None, basis: Literal["told", "counted", "held"] | None = None, sort: Literal["seq", "time"] | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = None, after: str | None = None, spreadsheet: bool | None = None) -> c.ListLedgerLine:
        """The account's ledger, one line per event; Accept: text/csv or application/x-ndjson streams all that match."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/ledger", ids={"account": account}, query={"consistency": consistency, "entity": entity, "key": key, "model": model, "member": member, "subject": subject, "capability": capability, "event_id": event_id, "from": from_, "to": to, "unattributed": unattributed, "unpriced": unpriced, "uncertain": uncertain, "basis": basis, "sort": sort, "order": order, "limit": limit, "after": after, "spreadsheet": spreadsheet}))

    async def list_ledger_segments(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListLedgerSegment:
        """The files that hold the account's sealed ledger lines, oldest first."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/ledger/segments", ids={"account": account}, query={"consistency": consistency, "limit": limit, "after": after}))

    async def list_manual_entries(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListManualEntry:
        """List manual entries, newest first."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/manual-entries", ids={"account": account}, query={"consistency": consistency, "limit": limit, "after": after}))

    async def list_mcp_server_health(self, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> c.ListServiceHealth:
        """Errors and latency of the cluster's MCP servers in the last hour, over all accounts; nodes keep them in memory."""
        return await self._json(Operation("GET", "/v1/mcp-server-health", query={"consistency": consistency, "unsolved": unsolved}))

    async def list_mcp_servers(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListMCPServer:
        """List the cluster's MCP servers, without their secrets."""
        return await self._json(Operation("GET", "/v1/mcp-servers", query={"consistency": consistency}))

    async def list_member_spend(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, search: str | None = None, sort_by: Literal["name", "today", "month", "limit", "last_call", "last_used_at"] | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListMemberSpend:
        """List members with their spend today and this month, their limit and their last call; spend needs what a member's activity needs."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/member-spend", ids={"account": account}, query={"consistency": consistency, "search": search, "sort_by": sort_by, "order": order, "limit": limit, "after": after}))

    async def list_members(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, search: str | None = None, limit: int | None = None, after: str | None = None) -> c.ListMember:
        """List an account's members by id, with the roles that the caller may see."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/members", ids={"account": account}, query={"consistency": consistency, "search": search, "limit": limit, "after": after}))

    async def list_model_prices(self, *, consistency: Literal["linearizable", "stale"] | None = None, q: str | None = None, source: Literal["override", "imported", "builtin"] | None = None, after: str | None = None, limit: int | None = None) -> c.ListModelPrice:
        """List current prices by model, each with its source."""
        return await self._json(Operation("GET", "/v1/prices/models", query={"consistency": consistency, "q": q, "source": source, "after": after, "limit": limit}))

    async def list_model_routes(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, model: str | None = None, without: str | None = None, without_own: bool | None = None) -> c.ListModelRoute:
        """List the providers that a model's calls may reach, in order; the cluster's only for operators."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/model-routes", ids={"account": account}, query={"consistency": consistency, "model": model, "without": without, "without_own": without_own}))

    async def list_my_logins(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListLogin:
        """List the programs that are logged in as you, newest first."""
        return await self._json(Operation("GET", "/v1/me/logins", query={"consistency": consistency}))

    async def list_my_passkeys(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListPasskey:
        """List your passkeys."""
        return await self._json(Operation("GET", "/v1/me/passkeys", query={"consistency": consistency}))

    async def list_my_sessions(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListSession:
        """List your sessions."""
        return await self._json(Operation("GET", "/v1/me/sessions", query={"consistency": consistency}))

    async def list_my_tokens(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListPersonalToken:
        """List your personal tokens, without their secrets."""
        return await self._json(Operation("GET", "/v1/me/tokens", query={"consistency": consistency}))

    async def list_names(self, account: str, body: c.NamesQuery, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListName:
        """The names of entities, keys, budgets, members and tokens, by id; what the caller may not see is left out."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/names", ids={"account": account}, query={"consistency": consistency}, body=body))

    async def list_period_totals(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListPeriodTotal:
        """List what a customer's periods count as in revenue, newest first: prepaid, open and ended ones."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/entities/{id}/plan/totals", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    async def list_plan_periods(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListPlanPeriod:
        """List a customer's closed periods, newest first, with what was used, rolled over, expired and is overage."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/entities/{id}/plan/periods", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    async def list_policies(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListPolicy:
        """List an account's policies by id."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/policies", ids={"account": account}, query={"consistency": consistency, "limit": limit, "after": after}))

    async def list_provider_health(self, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> c.ListProviderHealth:
        """Errors and latency of the cluster's providers in the last hour, over all accounts; nodes keep them in memory."""
        return await self._json(Operation("GET", "/v1/provider-health", query={"consistency": consistency, "unsolved": unsolved}))

    async def list_providers(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListProvider:
        """List the providers for all accounts, without their credentials."""
        return await self._json(Operation("GET", "/v1/providers", query={"consistency": consistency}))

    async def list_raises(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListRaise:
        """List a budget's active raises, oldest first."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/assignments/{id}/raises", ids={"account": account, "id": id}, query={"consistency": consistency}))

    async def list_refusals(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, key: str | None = None, code: str | None = None, request_id: str | None = None, member: str | None = None, subject: str | None = None, per_caller: int | None = None, to: str | datetime | None = None, unsolved: bool | None = None, limit: int | None = None, after: str | None = None) -> c.ListRefusedCheck:
        """The latest refused checks, and calls that failed at their provider, of all live nodes, newest first; each node keeps its own for 14 days."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/refusals", ids={"account": account}, query={"consistency": consistency, "entity": entity, "key": key, "code": code, "request_id": request_id, "member": member, "subject": subject, "per_caller": per_caller, "to": to, "unsolved": unsolved, "limit": limit, "after": after}))

    async def list_rejected(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, code: str | None = None, limit: int | None = None, unsolved: bool | None = None) -> c.RejectedEvents:
        """List the account's latest rejected events from every live node; nodes keep a few in memory."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/rejected", ids={"account": account}, query={"consistency": consistency, "code": code, "limit": limit, "unsolved": unsolved}))

    async def list_rejected_without_account(self, *, consistency: Literal["linearizable", "stale"] | None = None, code: str | None = None, limit: int | None = None) -> c.RejectedEvents:
        """List the latest rejected events that name an unknown account, from every live node."""
        return await self._json(Operation("GET", "/v1/rejected", query={"consistency": consistency, "code": code, "limit": limit}))

    async def list_requests(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, state: Literal["pending", "approved", "denied", "withdrawn", "expired"] | None = None, unsolved: bool | None = None, order: Literal["asc", "desc"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListRequest:
        """List the requests that the caller made or can approve, oldest first."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/requests", ids={"account": account}, query={"consistency": consistency, "state": state, "unsolved": unsolved, "order": order, "limit": limit, "after": after}))

    async def list_roles(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListRole:
        """List an account's roles: the built-in ones, then its own."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/roles", ids={"account": account}, query={"consistency": consistency}))

    async def list_sign_in_providers(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListString:
        """List the ids of an account's identity providers, with which SSO starts; empty also for an unknown account."""
        return await self._json(Operation("GET", "/v1/session/oidc/{account}", ids={"account": account}, query={"consistency": consistency}))

    async def list_sink_health(self, *, consistency: Literal["linearizable", "stale"] | None = None, unsolved: bool | None = None) -> c.ListServiceHealth:
        """Errors, latency and dropped records in the last hour, which nodes keep in memory, of the log exports that providers files have for all accounts."""
        return await self._json(Operation("GET", "/v1/sink-health", query={"consistency": consistency, "unsolved": unsolved}))

    async def list_sinks(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListSink:
        """List an account's log exports (sinks)."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/sinks", ids={"account": account}, query={"consistency": consistency}))

    async def list_statements(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListStatementHead:
        """The account's finalized statements, latest first, without their rows."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/statements", ids={"account": account}, query={"consistency": consistency, "limit": limit, "after": after}))

    async def list_subject_values(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, customer: str | None = None, prefix: str | None = None, limit: int | None = None, after: str | None = None) -> c.ListSubjectValue:
        """List the values of a default's subject with their balances, ascending."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/defaults/{id}/subjects", ids={"account": account, "id": id}, query={"consistency": consistency, "customer": customer, "prefix": prefix, "limit": limit, "after": after}))

    async def list_team_members(self, account: str, id: str, *, consistency: Literal["linearizable", "stale"] | None = None, limit: int | None = None, after: str | None = None) -> c.ListTeamMember:
        """List the members who hold a role at a team or a project, by id, each with their own keys that spend outside it."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/entities/{id}/members", ids={"account": account, "id": id}, query={"consistency": consistency, "limit": limit, "after": after}))

    async def list_tokens(self, *, consistency: Literal["linearizable", "stale"] | None = None, account: str | None = None, limit: int | None = None, after: str | None = None) -> c.ListToken:
        """List access tokens, without their secrets; a token of one account sees that account's."""
        return await self._json(Operation("GET", "/v1/tokens", query={"consistency": consistency, "account": account, "limit": limit, "after": after}))

    async def list_trusts(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListTrust:
        """List the issuers whose tokens an account accepts in place of API keys."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/trusts", ids={"account": account}, query={"consistency": consistency}))

    async def list_write_offs(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListWriteOff:
        """The account's lost ledger lines that were written off, oldest first."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/ledger/write-offs", ids={"account": account}, query={"consistency": consistency}))

    async def look_up_keys(self, body: c.KeyLookup, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListKeyMatch:
        """Find the keys of secrets by their SHA-256, in all accounts."""
        return await self._json(Operation("POST", "/v1/keys/lookup", query={"consistency": consistency}, body=body))

    async def mark_exported(self, account: str, body: c.ExportMark) -> c.Retention:
        """Acknowledge that all lines up to one have been copied elsewhere."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/retention/exported", ids={"account": account}, body=body, repeatable=False))

    async def merge_prices(self, body: dict[str, dict[str, Any]], *, effective_at: str | datetime | None = None) -> c.StoredPrices:
        """Merge a price map into the imported prices; the models that it does not name stay."""
        return await self._json(Operation("PATCH", "/v1/prices", query={"effective_at": effective_at}, body=body, repeatable=False))

    async def move_entity(self, account: str, id: str, body: c.MoveEntity) -> c.Entity:
        """Move an entity with its subtree to another parent."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/entities/{id}/move", ids={"account": account, "id": id}, body=body, repeatable=False))

    async def move_key(self, account: str, id: str, body: c.KeyMove) -> c.Key:
        """Charge a shared key to another entity from now on; it keeps its secret, budgets and policies."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/keys/{id}/move", ids={"account": account, "id": id}, body=body, repeatable=False))

    async def move_member(self, account: str, id: str, body: c.MemberMove) -> c.Member:
        """Move a member to another team or project with their own keys and logins, on every node when the call returns; past usage stays."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/members/{id}/move", ids={"account": account, "id": id}, body=body, repeatable=False))

    async def offer_totp(self) -> c.TOTP:
        """Begin 2FA setup: get a secret for an authenticator app; codes are required once the first is confirmed, and an earlier app works until then."""
        return await self._json(Operation("POST", "/v1/me/totp", repeatable=False))

    async def preview_statement(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, vendors: bool | None = None, month: str | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, entity: str | None = None, entity_type: str | None = None, depth: int | None = None, group_by: str | None = None, merge_models: bool | None = None) -> c.Statement:
        """Preview a statement for a month or any range, without finalizing it."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/statements/preview", ids={"account": account}, query={"consistency": consistency, "vendors": vendors, "month": month, "from": from_, "to": to, "entity": entity, "entity_type": entity_type, "depth": depth, "group_by": group_by, "merge_models": merge_models}))

    async def preview_write(self, body: c.PreviewRequest, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Preview:
        """Preview a change without making it. The preview needs the same permissions as the real change, and returns the same errors."""
        return await self._json(Operation("POST", "/v1/preview", query={"consistency": consistency}, body=body))

    async def put_account(self, account: str, body: c.Account, *, create_only: bool = False) -> c.Account:
        """Create an account, or change its name or time zone."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}", ids={"account": account}, body=body, create_only=create_only))

    async def put_account_cost_report(self, account: str, id: str, body: c.CostReport, *, create_only: bool = False) -> c.CostReport:
        """Reconcile the ledger daily with a provider's cost report, starting now."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/cost-reports/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    async def put_account_mcp_server(self, account: str, id: str, body: c.MCPServer, *, create_only: bool = False) -> c.MCPServer:
        """Create or replace one of an account's MCP servers; omit its secrets to keep them, if the URL is unchanged."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/mcp-servers/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    async def put_account_provider(self, account: str, id: str, body: c.Provider, *, create_only: bool = False) -> c.Provider:
        """Create or replace an account's own provider; omit the credential to keep it, if kind and base URL are unchanged."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/providers/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    async def put_assignments(self, account: str, body: c.Assignments, *, create_only: bool = False) -> c.Assignments:
        """Create or change budgets, all or none; a budget is identified by its entity, subject, capability, scope, models and cadence."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/assignments", ids={"account": account}, body=body, create_only=create_only))

    async def put_buyer(self, account: str, id: str, body: c.Party, *, create_only: bool = False) -> c.Party:
        """Set whom an entity's part of the next statements is addressed to; an empty body clears it. statement:read with member:write is enough, too."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/buyers/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    async def put_capabilities(self, body: c.Capabilities, *, create_only: bool = False) -> c.Capabilities:
        """Create or change capabilities, all or none."""
        return await self._json(Operation("PUT", "/v1/capabilities", body=body, create_only=create_only))

    async def put_channel(self, account: str, id: str, body: c.Channel, *, create_only: bool = False) -> c.Channel:
        """Create or change an alert channel: a webhook, Slack or email. A new webhook's secret is returned only once."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/channels/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    async def put_cost_report(self, id: str, body: c.CostReport, *, create_only: bool = False) -> c.CostReport:
        """Reconcile the ledger daily with a provider's cost report, starting now; for the cluster's providers."""
        return await self._json(Operation("PUT", "/v1/cost-reports/{id}", ids={"id": id}, body=body, create_only=create_only))

    async def put_credit_debit(self, account: str, id: str, debit: str, body: c.CreditDebit, *, create_only: bool = False) -> c.CreditDebit:
        """Take credits back, also spent ones; the balance may go below zero, and the same request again changes nothing."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/assignments/{id}/credit-debits/{debit}", ids={"account": account, "id": id, "debit": debit}, body=body, create_only=create_only))

    async def put_credit_grant(self, account: str, id: str, grant: str, body: c.CreditGrant, *, create_only: bool = False) -> c.CreditGrant:
        """Grant credits to a budget that never resets; they count on every node when the call returns, and the same request again changes nothing."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/assignments/{id}/credit-grants/{grant}", ids={"account": account, "id": id, "grant": grant}, body=body, create_only=create_only))

    async def put_default(self, account: str, id: str, body: c.Default, *, create_only: bool = False) -> c.Default:
        """Give each entity of a type, or each value of a subject, its own budgets."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/defaults/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    async def put_directory(self, account: str, body: c.Directory, *, create_only: bool = False) -> c.Directory:
        """Connect a SCIM directory and map its groups to roles; the first response has its token."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/scim", ids={"account": account}, body=body, create_only=create_only, repeatable=False))

    async def put_entities(self, account: str, body: c.Entities, *, create_only: bool = False) -> c.Entities:
        """Create or change entities, all or none; ledger:book changes only metadata.cost_center."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/entities", ids={"account": account}, body=body, create_only=create_only))

    async def put_entity_plan(self, account: str, id: str, body: c.EntityPlan, *, create_only: bool = False) -> c.EntityPlan:
        """Put a customer on a plan, or change, pause or cancel it; the body is the wanted result, and safe to repeat."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/entities/{id}/plan", ids={"account": account, "id": id}, body=body, create_only=create_only))

    async def put_entity_plans(self, account: str, body: c.EntityPlans, *, create_only: bool = False) -> c.EntityPlans:
        """Set the plans of up to 1,000 customers, all or none."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/entity-plans", ids={"account": account}, body=body, create_only=create_only))

    async def put_entity_policies(self, account: str, id: str, body: c.EntityPolicies, *, create_only: bool = False) -> c.EntityPolicies:
        """Replace an entity's policies in one step; budgets with the same capability, cadence and models keep their usage."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/entities/{id}/policies", ids={"account": account, "id": id}, body=body, create_only=create_only))

    async def put_entity_types(self, body: c.EntityTypes, *, create_only: bool = False) -> c.EntityTypes:
        """Create or change entity types, all or none."""
        return await self._json(Operation("PUT", "/v1/entity-types", body=body, create_only=create_only))

    async def put_guarantee(self, account: str, id: str, body: c.Guarantee, *, create_only: bool = False) -> c.Assignment:
        """Turn a budget's guarantee_allocations on or off; needs only the permission to write budgets below its entity."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/assignments/{id}/guarantee", ids={"account": account, "id": id}, body=body, create_only=create_only))

    async def put_guardrail(self, account: str, id: str, body: c.Guardrail, *, create_only: bool = False) -> c.Guardrail:
        """Create or replace one of an account's guardrails; omit its secrets to keep them, if the URL is unchanged."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/guardrails/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    async def put_identity_provider(self, account: str, id: str, body: c.IdentityProvider, *, create_only: bool = False) -> c.IdentityProvider:
        """Set up SSO for an account with OpenID Connect, with roles mapped from groups."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/identity-providers/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    async def put_invoice_settings(self, account: str, body: c.InvoiceSettings, *, create_only: bool = False) -> c.InvoiceSettings:
        """Replace the invoice settings; finalized statements do not change."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/invoice", ids={"account": account}, body=body, create_only=create_only))

    async def put_key(self, account: str, id: str, body: c.Key, *, create_only: bool = False) -> c.Key:
        """Change a key's name, expiry, policies and budgets; omitted fields are unchanged."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/keys/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    async def put_mcp_server(self, id: str, body: c.MCPServer, *, create_only: bool = False) -> c.MCPServer:
        """Create or replace one of the cluster's MCP servers; omit its secrets to keep them, if the URL is unchanged."""
        return await self._json(Operation("PUT", "/v1/mcp-servers/{id}", ids={"id": id}, body=body, create_only=create_only))

    async def put_member_roles(self, account: str, id: str, body: c.MemberRoles, *, create_only: bool = False) -> c.Member:
        """Replace a member's roles, as far as the caller may see them; what is taken away is gone on every node when the call returns."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/members/{id}/roles", ids={"account": account, "id": id}, body=body, create_only=create_only))

    async def put_my_password(self, body: c.NewPassword, *, create_only: bool = False) -> None:
        """Change your password; all other sessions, all logins and all personal tokens end."""
        await self._send(Operation("PUT", "/v1/me/password", body=body, create_only=create_only, repeatable=False))

    async def put_my_summary(self, account: str, body: c.SummarySubscription, *, create_only: bool = False) -> c.SummarySubscription:
        """Have the account's weekly summary mailed to the caller, or stop that; for members, who also need ledger:read and assignment:read."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/me/weekly-summary", ids={"account": account}, body=body, create_only=create_only))

    async def put_period_total(self, account: str, id: str, body: c.PeriodPayment, *, create_only: bool = False) -> c.PeriodTotal:
        """State what a customer has paid for a period; it moves no credits, books the difference in the present month, and is safe to repeat."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/entities/{id}/plan/total", ids={"account": account, "id": id}, body=body, create_only=create_only))

    async def put_policy(self, account: str, id: str, body: c.Policy, *, create_only: bool = False) -> c.Policy:
        """Create a policy or replace one; its bindings stay."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/policies/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    async def put_policy_bindings(self, account: str, id: str, body: c.Bindings, *, create_only: bool = False) -> c.Bindings:
        """Replace a policy's bindings to keys and entities in one write; bindings that the caller cannot read are kept."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/policies/{id}/bindings", ids={"account": account, "id": id}, body=body, create_only=create_only))

    async def put_price_discount(self, name: str, body: c.PriceDiscount, *, create_only: bool = False) -> c.PriceDiscount:
        """Take a percentage off one seller's imported and built-in prices, from now on."""
        return await self._json(Operation("PUT", "/v1/prices/discounts/{name}", ids={"name": name}, body=body, create_only=create_only))

    async def put_price_override(self, model: str, body: dict[str, Any], *, effective_at: str | datetime | None = None, create_only: bool = False) -> c.PriceOverride:
        """Set a model's prices, above the imported and built-in ones."""
        return await self._json(Operation("PUT", "/v1/prices/overrides/{model}", ids={"model": model}, query={"effective_at": effective_at}, body=body, create_only=create_only))

    async def put_price_refresh(self, body: c.PriceRefresh, *, create_only: bool = False) -> c.PriceRefresh:
        """Have the leader merge a price map into the imported prices daily, or stop that."""
        return await self._json(Operation("PUT", "/v1/prices/refresh", body=body, create_only=create_only))

    async def put_prices(self, body: dict[str, dict[str, Any]], *, effective_at: str | datetime | None = None, create_only: bool = False) -> c.StoredPrices:
        """Replace the imported prices with a price map in LiteLLM's format, of at most 32 MiB."""
        return await self._json(Operation("PUT", "/v1/prices", query={"effective_at": effective_at}, body=body, create_only=create_only))

    async def put_provider(self, id: str, body: c.Provider, *, create_only: bool = False) -> c.Provider:
        """Create or replace a provider of the cluster; omit the credential to keep it, if kind and base URL are unchanged."""
        return await self._json(Operation("PUT", "/v1/providers/{id}", ids={"id": id}, body=body, create_only=create_only))

    async def put_retention(self, account: str, body: c.Retention, *, create_only: bool = False) -> c.Retention:
        """Keep ledger lines for a number of days; older ones are dropped once they are in a finalized statement."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/retention", ids={"account": account}, body=body, create_only=create_only))

    async def put_role(self, account: str, id: str, body: c.Role, *, create_only: bool = False) -> c.Role:
        """Create or change a role, on every node when the call returns; it can allow only what the caller may do."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/roles/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    async def put_sink(self, account: str, id: str, body: c.Sink, *, create_only: bool = False) -> c.Sink:
        """Create or change a log export (sink): metadata, and content only with privacy false."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/sinks/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    async def put_subject_value(self, account: str, id: str, *, customer: str | None = None, value: str, create_only: bool = False) -> c.SubjectValue:
        """Give a value its budgets before its first call, so that it can be granted credits."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/defaults/{id}/subjects", ids={"account": account, "id": id}, query={"customer": customer, "value": value}, create_only=create_only))

    async def put_trust(self, account: str, id: str, body: c.Trust, *, create_only: bool = False) -> c.Trust:
        """Create or replace a trust; it also needs key:write for its key, or an owner's permissions for member_claim."""
        return await self._json(Operation("PUT", "/v1/accounts/{account}/trusts/{id}", ids={"account": account, "id": id}, body=body, create_only=create_only))

    async def reconcile(self, account: str, body: c.Bill, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Reconciliation:
        """Compare a provider's bill with the ledger, by day and model; nothing is stored."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/reconciliations", ids={"account": account}, query={"consistency": consistency}, body=body))

    async def refund_event(self, account: str, body: c.Refund) -> c.Refund:
        """Give an event's credits and features back; the provider's cost stays in the ledger, and the same request again changes nothing."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/refunds", ids={"account": account}, body=body, repeatable=False))

    async def remove_member(self, account: str, id: str) -> None:
        """Remove a member and all their access, their own API keys included, on every node when the call returns; if you may not take all their roles, only yours are taken, and the response is a 200 that says so."""
        await self._send(Operation("DELETE", "/v1/accounts/{account}/members/{id}", ids={"account": account, "id": id}))

    async def remove_node(self, id: str, *, accept_loss: bool | None = None) -> c.Cluster:
        """Remove a node; one that runs loses its vote, lets its calls end, and stays a member until then."""
        return await self._json(Operation("POST", "/v1/cluster/nodes/{id}/remove", ids={"id": id}, query={"accept_loss": accept_loss}, repeatable=False))

    async def replay_delivery(self, account: str, id: str, delivery: str) -> c.Delivery:
        """Retry a finished delivery under the same id."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/channels/{id}/deliveries/{delivery}/replay", ids={"account": account, "id": id, "delivery": delivery}, repeatable=False))

    async def report_backup(self, body: c.BackupReport) -> None:
        """Report the outcome of a backup, for metrics and alerts; for backup and root tokens."""
        await self._send(Operation("POST", "/v1/cluster/backup/report", body=body, repeatable=False))

    async def reprice_events(self, account: str, body: c.Repricing) -> c.Repriced:
        """Reprice the events of a model and a time range, a page at a time; a cost that was adjusted by hand stays, and a dry run shows the differences."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/adjustments/reprice", ids={"account": account}, body=body, repeatable=False))

    async def reset_password(self, body: c.PasswordReset) -> None:
        """Set a password by the mailed link; all sessions, personal tokens and passkeys end, and 2FA stays on."""
        await self._send(Operation("POST", "/v1/password/reset", body=body, repeatable=False))

    async def reset_person(self, body: c.Reset) -> c.Invitation:
        """Reset a person's sign-in: their password, 2FA, passkeys and tokens end; their accounts and roles are kept."""
        return await self._json(Operation("POST", "/v1/persons/reset", body=body, repeatable=False))

    async def reset_time(self, body: c.ResetTime) -> c.Cluster:
        """Set the cluster's time back to its nodes' clocks, after a wrong clock has moved it ahead."""
        return await self._json(Operation("POST", "/v1/cluster/reset-time", body=body, repeatable=False))

    async def resume_member(self, account: str, id: str) -> c.Member:
        """Reinstate a suspended member and their own API keys; they must sign in again. For an active member, end the suspensions in your part."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/members/{id}/resume", ids={"account": account, "id": id}, repeatable=False))

    async def resume_periods(self) -> c.Cluster:
        """Let plans' periods close, after a restore and the resending of events; safe to repeat."""
        return await self._json(Operation("POST", "/v1/cluster/resume-periods", repeatable=False))

    async def reverse_manual_entry(self, account: str, id: str) -> c.ManualEntry:
        """Take a manual entry back; the same request again changes nothing."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/manual-entries/{id}/reverse", ids={"account": account, "id": id}, repeatable=False))

    async def revoke_key(self, account: str, id: str) -> None:
        """Revoke a key permanently, on every node when the call returns; it stays listed and its spend stays."""
        await self._send(Operation("DELETE", "/v1/accounts/{account}/keys/{id}", ids={"account": account, "id": id}))

    async def revoke_member_keys(self, account: str, id: str) -> c.Member:
        """Revoke a member's own API keys and the access tokens that they created, except service tokens, and sign them out, as after a theft. Without authority over all their roles, only their keys in your part are revoked."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/members/{id}/revoke-keys", ids={"account": account, "id": id}, repeatable=False))

    async def rotate_channel(self, account: str, id: str, body: c.Rotation) -> c.Channel:
        """Rotate a webhook's secret; previous secrets also sign until the overlap ends."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/channels/{id}/rotate", ids={"account": account, "id": id}, body=body, repeatable=False))

    async def rotate_directory(self, account: str) -> c.Directory:
        """Rotate the directory's token; the previous one is revoked when the call returns."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/scim/rotate", ids={"account": account}, repeatable=False))

    async def rotate_key(self, account: str, id: str, body: c.Rotation) -> c.Key:
        """Rotate a key's secret; previous secrets stay valid for the overlap, and never longer than the key."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/keys/{id}/rotate", ids={"account": account, "id": id}, body=body, repeatable=False))

    async def rotate_keyset(self) -> None:
        """Rotate the data encryption key; stored secrets stay readable."""
        await self._send(Operation("POST", "/v1/keyset/rotate", repeatable=False))

    async def run_account_cost_report(self, account: str, id: str) -> c.CostReport:
        """Request a run; the report is pending until the run ends."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/cost-reports/{id}/runs", ids={"account": account, "id": id}, repeatable=False))

    async def run_cost_report(self, id: str) -> c.CostReport:
        """Request a run; the report is pending until the run ends; for the cluster's providers."""
        return await self._json(Operation("POST", "/v1/cost-reports/{id}/runs", ids={"id": id}, repeatable=False))

    async def search(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, text: str, limit: int | None = None) -> c.ListFound:
        """Search entities and keys by part of their id, name or a metadata value, keys by their hint, and events by id; best matches first."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/search", ids={"account": account}, query={"consistency": consistency, "text": text, "limit": limit}))

    async def search_keys(self, account: str, body: c.KeySearch, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.ListKey:
        """Find keys by a secret or a hint, which the body keeps out of URLs and logs."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/keys/search", ids={"account": account}, query={"consistency": consistency}, body=body))

    async def set_member_end_date(self, account: str, id: str, body: c.MemberEndDate) -> c.Member:
        """Set or clear the time at which a member is suspended."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/members/{id}/end-date", ids={"account": account, "id": id}, body=body, repeatable=False))

    async def sign_in(self, body: c.SignIn) -> c.SignedIn:
        """Sign in with email and password; the session is a cookie, which works wherever a token does."""
        return await self._json(Operation("POST", "/v1/session", body=body, repeatable=False))

    async def sign_out(self) -> None:
        """Sign out, on every node when the call returns."""
        await self._send(Operation("DELETE", "/v1/session"))

    async def sign_out_member(self, account: str, id: str) -> c.Member:
        """End a member's sessions, logins and personal tokens for the account, on every node when the call returns."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/members/{id}/sign-out", ids={"account": account, "id": id}, repeatable=False))

    async def simulate(self, account: str, body: c.Simulation, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.Simulated:
        """Replay the ledger against proposed budgets and policies, and list the calls that they would have refused."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/simulations", ids={"account": account}, query={"consistency": consistency}, body=body))

    async def simulate_default(self, account: str, body: c.DefaultSimulation, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.SimulatedDefault:
        """Replay usage against a proposed default budget: the median, the 95th percentile, and whom it would have stopped how often."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/default-simulations", ids={"account": account}, query={"consistency": consistency}, body=body))

    async def sum_all_uncertain(self, *, consistency: Literal["linearizable", "stale"] | None = None, from_: str | datetime | None = None) -> c.Uncertain:
        """Recent events of all accounts whose cost may be wrong, and the models that were called without a price."""
        return await self._json(Operation("GET", "/v1/uncertain", query={"consistency": consistency, "from": from_}))

    async def sum_unattributed(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, unsolved: bool | None = None, after: str | None = None) -> c.Unattributed:
        """Count and sum unattributed events, by the unknown entities that they named."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/unattributed", ids={"account": account}, query={"consistency": consistency, "from": from_, "to": to, "unsolved": unsolved, "after": after}))

    async def sum_uncertain(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, entity: str | None = None, from_: str | datetime | None = None, to: str | datetime | None = None) -> c.Uncertain:
        """Recent events whose cost may be wrong, by model and reason, and the models that were called without a price."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/uncertain", ids={"account": account}, query={"consistency": consistency, "entity": entity, "from": from_, "to": to}))

    async def sum_usage(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, group_by: list[str] | None = None, bucket: Literal["minute", "hour", "day", "month"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, period: Literal["current", "previous"] | None = None, exact: bool | None = None, entity: str | None = None, entity_type: str | None = None, member: str | None = None, subject: str | None = None, model: str | None = None, capability: str | None = None, limit: int | None = None, after: str | None = None) -> c.ListUsageSum:
        """Sums of the account's ledger lines by bucket of time and group; exactly what the lines add up to."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/usage", ids={"account": account}, query={"consistency": consistency, "group_by": group_by, "bucket": bucket, "from": from_, "to": to, "period": period, "exact": exact, "entity": entity, "entity_type": entity_type, "member": member, "subject": subject, "model": model, "capability": capability, "limit": limit, "after": after}))

    async def suspend_member(self, account: str, id: str) -> c.Member:
        """Suspend a member and stop their own API keys, on every node when the call returns; their roles are kept. Without authority over all their roles, they are suspended only in your part."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/members/{id}/suspend", ids={"account": account, "id": id}, repeatable=False))

    async def sync_entities(self, account: str, id: str, body: c.Sync) -> c.SyncChanges:
        """Make the tree below an entity equal to a list, all or none; with a plan, also sign the customer up."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/entities/{id}/sync", ids={"account": account, "id": id}, body=body, repeatable=False))

    async def test_account_mcp_server(self, account: str, id: str, body: c.MCPServerTrial) -> c.ServiceTest:
        """Test the connection to an MCP server, stored or not yet saved, and list its tools."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/mcp-servers/{id}/test", ids={"account": account, "id": id}, body=body, repeatable=False))

    async def test_account_provider(self, account: str, id: str, body: c.ProviderTrial) -> c.ProviderTest:
        """Test the connection to a provider, stored or not yet saved, and name the cause of a failure."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/providers/{id}/test", ids={"account": account, "id": id}, body=body, repeatable=False))

    async def test_channel(self, account: str, id: str) -> c.Delivery:
        """Send a test alert and return the result."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/channels/{id}/test", ids={"account": account, "id": id}, repeatable=False))

    async def test_gateway(self, account: str, body: c.GatewayTrial) -> c.GatewayTest:
        """Send one short prompt through the gateway with an API key; the call is checked, billed and recorded like any other."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/gateway/test", ids={"account": account}, body=body, repeatable=False))

    async def test_guardrail(self, account: str, id: str, body: c.GuardrailTrial) -> c.ServiceTest:
        """Test the connection to a guardrail's service, stored or not yet saved, with one harmless text."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/guardrails/{id}/test", ids={"account": account, "id": id}, body=body, repeatable=False))

    async def test_mcp_server(self, id: str, body: c.MCPServerTrial) -> c.ServiceTest:
        """Test the connection to an MCP server, stored or not yet saved, and list its tools."""
        return await self._json(Operation("POST", "/v1/mcp-servers/{id}/test", ids={"id": id}, body=body, repeatable=False))

    async def test_provider(self, id: str, body: c.ProviderTrial) -> c.ProviderTest:
        """Test the connection to a provider, stored or not yet saved, and name the cause of a failure."""
        return await self._json(Operation("POST", "/v1/providers/{id}/test", ids={"id": id}, body=body, repeatable=False))

    async def top_usage(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None, group_by: str | None = None, capability: str | None = None, bucket: Literal["none", "minute", "hour", "day", "month"] | None = None, from_: str | datetime | None = None, to: str | datetime | None = None, period: Literal["current", "previous"] | None = None, exact: bool | None = None, entity: str | None = None, entity_type: str | None = None, member: str | None = None, subject: str | None = None, model: str | None = None, limit: int | None = None, charted: int | None = None, before_from: str | datetime | None = None, before_to: str | datetime | None = None) -> c.Top:
        """Rank the top spenders in a time range, with the rest summed, and their time series."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/usage/top", ids={"account": account}, query={"consistency": consistency, "group_by": group_by, "capability": capability, "bucket": bucket, "from": from_, "to": to, "period": period, "exact": exact, "entity": entity, "entity_type": entity_type, "member": member, "subject": subject, "model": model, "limit": limit, "charted": charted, "before_from": before_from, "before_to": before_to}))

    async def transfer_leadership(self, body: c.TransferLeadership) -> c.Cluster:
        """Transfer leadership to another node."""
        return await self._json(Operation("POST", "/v1/cluster/transfer-leadership", body=body, repeatable=False))

    async def unarchive_entity(self, account: str, id: str) -> c.Entity:
        """Restore an archived entity with its subtree."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/entities/{id}/unarchive", ids={"account": account, "id": id}, repeatable=False))

    async def undelete_account(self, account: str) -> c.Account:
        """Cancel a deletion whose purge has not begun; the account stays frozen."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/undelete", ids={"account": account}, repeatable=False))

    async def unfreeze_account(self, account: str) -> c.Account:
        """Unfreeze an account."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/unfreeze", ids={"account": account}, repeatable=False))

    async def verify_account_audit(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.AuditVerification:
        """Recompute the hash chain of an account's own audit trail on this node."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/audit/verify", ids={"account": account}, query={"consistency": consistency}))

    async def verify_audit(self, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.AuditVerification:
        """Recompute the hash chains of the audit trail on this node, the cluster's and those of the accounts."""
        return await self._json(Operation("GET", "/v1/audit/verify", query={"consistency": consistency}))

    async def verify_ledger(self, account: str, *, consistency: Literal["linearizable", "stale"] | None = None) -> c.LedgerVerification:
        """Recompute balances, sums, statements and the hash chain from the account's lines on this node; Accept: application/x-ndjson streams progress."""
        return await self._json(Operation("GET", "/v1/accounts/{account}/ledger/verify", ids={"account": account}, query={"consistency": consistency}))

    async def void_credit_grant(self, account: str, id: str, grant: str) -> None:
        """Void what remains of a credit grant, and end its renewals."""
        await self._send(Operation("DELETE", "/v1/accounts/{account}/assignments/{id}/credit-grants/{grant}", ids={"account": account, "id": id, "grant": grant}))

    async def withdraw_request(self, account: str, id: str) -> c.Request:
        """Withdraw your own request."""
        return await self._json(Operation("POST", "/v1/accounts/{account}/requests/{id}/withdraw", ids={"account": account, "id": id}, repeatable=False))

    async def write_off_cluster_segment(self, body: c.WriteOffRequest) -> None:
        """Accept that a file of old sums or audit entries is permanently lost."""
        await self._send(Operation("POST", "/v1/cluster/write-offs", body=body, repeatable=False))

    async def write_off_segment(self, account: str, body: c.WriteOffRequest) -> None:
        """Accept that a segment is permanently lost; needs an owner's permissions."""
        await self._send(Operation("POST", "/v1/accounts/{account}/ledger/write-offs", ids={"account": account}, body=body, repeatable=False))
