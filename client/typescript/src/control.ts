// Code generated from the OpenAPI document. DO NOT EDIT.

/** A bigint only beyond Number.MAX_SAFE_INTEGER. */
export type Integer = number | bigint;

export type Acceptance = {
  "code"?: string;
  "name"?: string;
  "password"?: string;
  "token": string;
};

export type Account = {
  "created_at"?: string;
  "currency"?: string;
  "detect_subjects"?: boolean;
  "embed_origins"?: Array<string>;
  "end_user_header"?: string;
  "frozen"?: boolean;
  "help_text"?: string;
  "help_url"?: string;
  "id"?: string;
  "member_header"?: string;
  "name"?: string;
  "pseudonymize"?: Array<string>;
  "purge_at"?: string;
  "refuse_unknown_entities"?: boolean;
  "sign_in"?: SignInRule;
  "timezone"?: string;
  "timezone_rules"?: string;
  "updated_at"?: string;
  "warnings"?: Array<string>;
};

export type Activity = {
  "budgets": Array<Allowance>;
  "calls": Array<RecentCall>;
  "keys": Array<HomeKey>;
  "last_30_days": Top;
  "limits"?: Array<MemberLimit>;
  "member": Owner;
  "models": UsableModels;
  "pending_requests": Array<PendingRequest>;
  "places": Array<KeyPlace>;
  "refusals": Array<RefusedCheck>;
  "remaining"?: Allowance;
  "spend": Spend;
  "stop"?: Stop;
};

export type Actor = {
  "id": string;
  "name": string;
  "type": "token" | "member" | "key" | "node" | "provider";
};

export type Adjustment = {
  "counts_as"?: Record<string, Integer>;
  "dry_run"?: boolean;
  "event_id": string;
  "event_seq"?: Integer;
  "id"?: string;
  "kind": "void" | "adjust" | "reprice";
  "price_version"?: Integer;
  "reason"?: string;
  "seq"?: Integer | null;
  "usage"?: Record<string, Integer>;
};

export type Alert = {
  "also"?: Array<Integer>;
  "ancestors"?: Array<string> | null;
  "assignment"?: string;
  "at": string;
  "cadence"?: Cadence;
  "capability"?: string;
  "customer"?: string;
  "customer_name"?: string;
  "default"?: string;
  "details"?: unknown;
  "enforcement"?: string;
  "entity": string;
  "event": string;
  "exhausted_at"?: string;
  "has_bookings"?: boolean;
  "limit"?: Integer;
  "models"?: Array<string> | null;
  "period_start"?: string;
  "resets_at"?: string;
  "scope"?: Array<string> | null;
  "seq": Integer;
  "subject"?: string;
  "target"?: string;
  "target_name"?: string;
  "threshold"?: Integer;
  "unallocated"?: boolean;
  "url"?: string;
  "used"?: Integer;
};

export type AliasWithoutSpare = {
  "alias": string;
  "command"?: string;
  "detail": string;
  "model": string;
  "spare"?: string;
  "spare_own"?: boolean;
};

export type Allowance = {
  "approval_limit"?: Integer;
  "assignment"?: string;
  "capability": string;
  "credit_grants"?: Array<CreditGrant> | null;
  "credit_remaining"?: Integer;
  "debt"?: Integer;
  "decimals"?: Integer;
  "every"?: string;
  "leads_may_add"?: Integer;
  "limit"?: Integer;
  "may_give"?: boolean;
  "may_lower"?: boolean;
  "models"?: Array<string> | null;
  "name": string;
  "next_expiry"?: CreditEvent;
  "next_renewal"?: CreditEvent;
  "of": "key" | "parent" | "member" | "shared";
  "overage"?: Integer;
  "overdraft"?: Integer;
  "plan_paused"?: boolean;
  "raises"?: Array<Granted> | null;
  "remaining": Integer | null;
  "reserved"?: Integer;
  "resets_at": string | null;
  "soft"?: boolean;
  "unmet"?: boolean;
  "used"?: Integer;
};

export type Approval = {
  "amount"?: Integer;
  "until"?: string;
};

export type Assignment = {
  "alert_thresholds"?: Array<Integer>;
  "backfill"?: boolean;
  "cadence": Cadence;
  "capability": string;
  "carry_over"?: CarryOver;
  "created_at"?: string;
  "customer_managed"?: boolean;
  "default"?: string;
  "enforcement"?: "hard" | "soft";
  "entity": string;
  "from_export"?: boolean;
  "guarantee_allocations"?: boolean;
  "id"?: string;
  "limit": Integer | null;
  "low_balance"?: Integer;
  "mode"?: "cap" | "allocated";
  "models"?: Array<string> | null;
  "operator_managed"?: boolean;
  "policy"?: string;
  "scope"?: Array<string>;
  "subject"?: string;
  "updated_at"?: string;
  "warnings"?: Array<string> | null;
};

export type Assignments = {
  "assignments": Array<Assignment>;
};

export type Attempt = {
  "answer": string;
  "at": string;
  "status": Integer;
  "took_ms": Integer;
};

export type AuditEntry = {
  "account": string | null;
  "account_hash": string | null;
  "account_seq": Integer | null;
  "action": string;
  "actor": Actor;
  "agent": string;
  "at": string;
  "author"?: string;
  "changes"?: Array<ChangeWords> | null;
  "count": Integer;
  "from": unknown;
  "hash": string;
  "index": Integer;
  "ip": string;
  "names"?: Record<string, string>;
  "outcome": "ok" | "refused";
  "reason": string;
  "sentence"?: string;
  "seq": Integer;
  "target": string;
  "title"?: string;
  "to": unknown;
};

export type AuditVerification = {
  "broken_at": Integer | null;
  "entries": Integer;
  "valid": boolean;
};

export type BackupReport = {
  "bytes"?: Integer;
  "error"?: string;
  "location": string;
};

export type BackupStatus = {
  "bytes": Integer;
  "error": string;
  "failures": Integer;
  "last_failure_at": string | null;
  "last_success_at": string | null;
  "location": string;
};

export type Balance = {
  "allocatable"?: Integer;
  "allocated"?: boolean;
  "assigned"?: Integer;
  "assignment": string;
  "available": Integer | null;
  "cadence": Cadence;
  "capability": string;
  "carried"?: Integer;
  "counting"?: boolean;
  "counts_from"?: string;
  "credit_kept"?: Integer;
  "credit_remaining"?: Integer;
  "debt"?: Integer;
  "default"?: string;
  "enforcement": string;
  "entity": string;
  "forfeited"?: Integer;
  "guarantee_allocations"?: boolean;
  "in_doubt": Integer;
  "leased": Record<string, Integer>;
  "limit": Integer | null;
  "low_balance"?: Integer;
  "models"?: Array<string> | null;
  "next_expiry"?: CreditEvent;
  "next_renewal"?: CreditEvent;
  "operator_managed"?: boolean;
  "overage"?: Integer;
  "overassigned"?: boolean;
  "overdraft"?: Integer;
  "overdraft_limit"?: Integer;
  "period_start": string;
  "plan_paused"?: boolean;
  "policy"?: string;
  "raised"?: Integer;
  "refusing"?: boolean;
  "reserved": Integer;
  "resets_at": string | null;
  "scope": Array<string>;
  "set_aside"?: Integer;
  "subject"?: string;
  "unallocated"?: Integer;
  "unallocated_used"?: Integer;
  "used": Integer;
};

export type BalanceComparison = {
  "dry_run"?: boolean;
  "positions": Array<CreditPosition> | null;
};

export type BalanceDifference = {
  "account": string;
  "capability": string;
  "detail"?: string;
  "entity": string;
  "gained"?: Integer;
  "missing"?: Integer;
  "problem"?: "no_customer" | "no_budget" | "grant_refused" | "archived" | "other_plan" | "more_overage" | "lost_refund" | "no_renewal" | "lower_limit" | "earlier_expiry";
  "returned"?: Integer;
  "subject"?: string;
};

export type Bill = {
  "aliases"?: Array<string> | null;
  "cost_unit"?: "usd" | "cent" | "micro" | "nano";
  "csv"?: string;
  "date_format"?: string;
  "decimal"?: "point" | "comma";
  "delimiter"?: "comma" | "semicolon" | "tab";
  "exchange_rates"?: Array<string> | null;
  "file"?: string;
  "map"?: Array<string> | null;
  "only"?: Array<string> | null;
  "providers"?: Array<string> | null;
  "timezone"?: string;
  "tolerance"?: string;
};

export type BillAmounts = {
  "capability": string;
  "difference": string;
  "ours": string;
  "theirs": string;
};

export type BillDifference = {
  "amounts": BillAmounts;
  "day": string;
  "from": string;
  "model": string;
  "only"?: "ours" | "theirs";
  "our_models": Array<string>;
  "to": string;
};

export type BillImport = {
  "clear"?: boolean;
  "cost_unit"?: "usd" | "cent" | "micro" | "nano";
  "credit_price"?: string;
  "date_format"?: string;
  "decimal"?: "point" | "comma";
  "dry_run"?: boolean;
  "exchange_rates"?: Array<string> | null;
  "exempt"?: boolean;
  "file"?: string;
  "file_name"?: string;
  "from"?: string;
  "logins"?: Record<string, string>;
  "map"?: Array<string> | null;
  "report"?: string;
  "to"?: string;
  "vendor"?: string;
  "where"?: Array<string> | null;
};

export type BillRow = {
  "day"?: string;
  "member": string;
  "model"?: string;
  "usd": Integer;
};

export type BillRows = {
  "count": Integer;
  "items": Array<BillRow>;
  "usd": Integer;
};

export type Bindings = {
  "customers"?: Array<string> | null;
  "entities"?: Array<string>;
  "keys"?: Array<string>;
  "locked"?: Array<string> | null;
  "warnings"?: Array<string> | null;
};

export type BookedBill = {
  "exempt"?: boolean;
  "id": string;
  "imported_at": string;
  "known_through"?: string;
  "unfinished"?: string;
  "vendor": string;
};

export type Budget = {
  "alert_thresholds"?: Array<Integer>;
  "assignment"?: string;
  "cadence": Cadence;
  "capability": string;
  "carry_over"?: CarryOver | null;
  "default"?: string;
  "enforcement"?: "hard" | "soft";
  "limit": Integer | null;
  "low_balance"?: Integer;
  "models"?: Array<string> | null;
};

export type CacheGroup = {
  "cheaper_lifetime"?: string;
  "excess_usd": Integer;
  "id": string | null;
  "judged_usd": Integer;
  "missed_tokens": Integer;
  "misses": Integer;
  "name"?: string;
  "usd": Integer;
  "usd_with_1h": Integer;
  "usd_with_5m": Integer;
};

export type CacheMiss = {
  "at": string;
  "cause": string;
  "excess_usd": Integer;
  "key"?: string;
  "member"?: string;
  "missed_tokens": Integer;
  "model": string;
  "provider"?: string;
  "seq": Integer;
};

export type CacheUsage = {
  "calls"?: Array<CacheMiss> | null;
  "groups": Integer;
  "items": Array<CacheGroup>;
  "pending_lines": Integer;
  "total": CacheGroup;
};

export type Cadence = "minute" | "hour" | "day" | "week" | "month" | "quarter" | "year" | "never" | {
  "anchor"?: string;
  "count"?: Integer;
  "every": "minute" | "hour" | "day" | "week" | "month" | "quarter" | "year" | "never";
  "timezone"?: string;
};

export type Capabilities = {
  "capabilities": Array<Capability>;
};

export type Capability = {
  "builtin"?: boolean;
  "decimals"?: Integer;
  "feature_rates"?: Record<string, string>;
  "from_cost"?: FromCost;
  "id": string;
  "unit": string;
  "warnings"?: Array<string>;
};

export type Capacity = {
  "limits": Array<CapacityLimit>;
};

export type CapacityLimit = {
  "account"?: string;
  "fix": string;
  "id"?: string;
  "limit": string;
  "max": Integer;
  "summary": string;
  "used": Integer;
};

export type CarryOver = {
  "debt"?: boolean;
  "max": Integer;
};

export type ChainRow = {
  "allowed": boolean;
  "cadence": Cadence;
  "capability": string;
  "default"?: string;
  "enforcement": string;
  "entity": string;
  "limit": Integer | null;
  "models"?: Array<string> | null;
  "parent": string | null;
  "period_start": string;
  "raised"?: Integer;
  "remaining": Integer | null;
  "reserved": Integer;
  "resets_at": string | null;
  "scope": Array<string> | null;
  "subject"?: string;
  "type": string;
  "unallocated"?: boolean;
  "used": Integer;
};

export type ChangeWords = {
  "from": string;
  "setting": string;
  "to": string;
};

export type Channel = {
  "created_at"?: string;
  "dropped"?: Integer;
  "dropped_at"?: string;
  "entity"?: string | null;
  "events"?: Array<string>;
  "failing"?: string;
  "id"?: string;
  "pending"?: Integer;
  "reason"?: string;
  "secret"?: string;
  "status"?: "active" | "disabled";
  "to"?: Array<string> | null;
  "to_concerned"?: boolean;
  "type": "webhook" | "slack" | "email";
  "updated_at"?: string;
  "url"?: string;
  "warnings"?: Array<string> | null;
};

export type CheckResponse = {
  "above_customer"?: boolean;
  "account"?: string;
  "allow_unpriced"?: boolean;
  "allowed": boolean;
  "ample"?: boolean;
  "bound_to"?: string;
  "chain"?: Array<ChainRow> | null;
  "code": DecisionCode;
  "concurrency_limited"?: boolean;
  "costly_reasoning"?: boolean;
  "denied_by"?: Denial;
  "derived"?: Record<string, Integer>;
  "detail"?: string;
  "estimate_limited"?: boolean;
  "expires_at"?: string;
  "fallback"?: string;
  "foreign"?: boolean;
  "guardrails"?: Array<string> | null;
  "headroom"?: Integer;
  "help"?: string;
  "holds"?: string;
  "index"?: Integer;
  "key"?: string;
  "limits_providers"?: boolean;
  "lists_providers"?: boolean;
  "message"?: string;
  "observed_guardrails"?: Array<string> | null;
  "other_credits"?: boolean;
  "output_limit_reserved"?: boolean;
  "owner"?: string;
  "policy"?: string;
  "priced"?: boolean;
  "refuse_unpriced_tools"?: boolean;
  "remaining"?: Record<string, Integer>;
  "request_url"?: string;
  "reservation"?: string;
  "retry_after_ms"?: Integer;
  "strict"?: boolean;
  "tool_lists"?: Array<ToolLists> | null;
  "warnings"?: Array<Warning> | null;
  "would_refuse"?: WouldRefuse;
};

export type Choices = {
  "groupings"?: Array<Grouping>;
  "max_key_days"?: Integer;
  "roles"?: Array<RoleChoice>;
};

export type ClosedAccount = {
  "account": string;
  "name": string;
  "providers"?: Array<string>;
  "reason": string;
};

export type ClosedPeriod = {
  "capability": string;
  "closed_at": string;
  "end": string;
  "entity": string;
  "expired": Integer;
  "granted": Integer;
  "id": string;
  "overage": Integer;
  "overage_charge"?: number;
  "plan": string;
  "price"?: number;
  "quantity": Integer;
  "restored"?: boolean;
  "rolled_in": Integer;
  "rolled_over": Integer;
  "start": string;
  "used": Integer;
};

export type Cluster = {
  "applied": Integer;
  "cluster_version": Integer;
  "commit": Integer;
  "discarded_secrets"?: Array<string> | null;
  "drill"?: boolean;
  "id": string;
  "leader": string | null;
  "lost"?: Array<LostNode> | null;
  "members": Array<ClusterNode>;
  "node": string;
  "paused_retentions"?: Array<string> | null;
  "periods_held_until"?: string;
  "segments"?: SegmentCopies;
  "state": string;
  "term": Integer;
  "time_zones"?: TimeZones;
};

export type ClusterNode = {
  "address": string;
  "applied": Integer;
  "clock_offset_ms"?: Integer;
  "cluster_version": Integer | null;
  "disk_write_ms"?: Integer;
  "id": string;
  "in_doubt": Record<string, Integer>;
  "in_doubt_chargeable"?: Record<string, Integer>;
  "in_doubt_lasting"?: Record<string, Integer>;
  "last_heard": string | null;
  "leader": boolean;
  "removing"?: boolean;
  "session": Integer;
  "status": "live" | "dead" | "drained" | "removed";
  "voter": boolean;
};

export type Contribution = {
  "bound_to": string;
  "decides": boolean;
  "policy": string;
  "value": unknown;
};

export type CostReport = {
  "admin_key"?: string;
  "base_url"?: string;
  "id"?: string;
  "kind": "openai" | "anthropic";
  "last_run_at"?: string;
  "models"?: Array<string> | null;
  "providers"?: Array<string> | null;
  "status"?: "pending" | "matches" | "differs" | "failed";
  "tolerance"?: string;
  "warnings"?: Array<string> | null;
};

export type CostReportDay = {
  "amounts": BillAmounts;
  "day": string;
  "models": Array<CostReportModel>;
  "status": "matches" | "differs" | "settling";
};

export type CostReportModel = {
  "amounts": BillAmounts;
  "model": string;
};

export type CostReportRun = {
  "at": string;
  "days": Array<CostReportDay>;
  "error"?: string;
  "number": Integer;
  "status": "matches" | "differs" | "failed";
  "unrecorded": string;
};

export type CreditDebit = {
  "amount": Integer;
  "created_at"?: string;
  "grant"?: string;
  "id"?: string;
  "reason"?: string;
};

export type CreditEvent = {
  "amount": Integer;
  "at": string;
  "timezone"?: string;
};

export type CreditGrant = {
  "amount": Integer;
  "as_of"?: string;
  "created_at"?: string;
  "debited"?: Integer;
  "ends_at"?: string;
  "expired"?: Integer;
  "expires_at"?: string;
  "granted"?: Integer;
  "id"?: string;
  "of_plan"?: boolean;
  "overage_until"?: string;
  "price"?: number;
  "priority"?: Integer;
  "reason"?: string;
  "remaining"?: Integer;
  "renews"?: Cadence;
  "renews_at"?: string;
  "status"?: "active" | "depleted" | "expired" | "voided";
  "used"?: Integer;
  "voided"?: Integer;
  "warning"?: string;
};

export type CreditPosition = {
  "account": string;
  "archived"?: boolean;
  "at": string;
  "balance": Integer;
  "capability": string;
  "cluster": string;
  "debits"?: Integer;
  "entity": string;
  "grants": Array<PositionGrant>;
  "ids_since"?: string;
  "latest_debits"?: Array<PositionDebit> | null;
  "latest_refunds"?: Array<PositionRefund> | null;
  "models"?: Array<string> | null;
  "overages"?: Array<PositionOverage> | null;
  "overdraft_limit"?: Integer;
  "plan"?: PositionPlan;
  "scope"?: Array<string> | null;
  "subject"?: string;
  "used": Integer;
};

export type CreditRevenue = {
  "by": string;
  "currency": string;
  "items": Array<RevenueRow>;
  "month": string;
  "next": string | null;
  "notes"?: Array<string> | null;
  "rows": Integer;
  "total": RevenueRow;
  "warnings"?: Array<string> | null;
};

export type CreditStatement = {
  "assignment": string;
  "capability": string;
  "closing": Integer;
  "debited"?: Integer;
  "deleted"?: boolean;
  "entity": string;
  "expired": Integer;
  "granted": Integer;
  "month": string;
  "opening": Integer;
  "subject"?: string;
  "used": Integer;
  "voided": Integer;
};

export type DecisionCode = "account_frozen" | "budget_exhausted" | "entity_archived" | "entity_blocked" | "entity_unknown" | "exceeds_limit" | "ip_blocked" | "key_disabled" | "key_expired" | "key_revoked" | "key_unknown" | "member_blocked" | "model_blocked" | "model_unpriced" | "ok" | "provider_blocked" | "rate_limited" | "tier_blocked" | "too_many_subjects" | "tool_blocked" | "ungoverned" | "unavailable";

export type Default = {
  "approval_limits"?: Record<string, Integer>;
  "backfill"?: boolean;
  "budgets": Array<Budget>;
  "created_at"?: string;
  "customer_managed"?: boolean | null;
  "id"?: string;
  "idle_days"?: Integer;
  "max"?: Integer;
  "subject"?: string;
  "team_limits"?: Array<TeamLimit> | null;
  "type"?: string;
  "under"?: string;
  "updated_at"?: string;
  "values"?: Integer;
  "warnings"?: Array<string> | null;
};

export type DefaultSimulation = {
  "budget": Budget;
  "from"?: string;
  "subject"?: string;
  "to"?: string;
  "type"?: string;
  "under"?: string;
};

export type Deletion = {
  "account": string;
  "deleted_at": string;
  "pending_archive": boolean;
  "pending_nodes": Array<string> | null;
  "purge_at": string;
  "purged_at": string | null;
  "status": "scheduled" | "purging" | "scrubbing" | "purged";
};

export type Delivery = {
  "alert": Integer;
  "attempts": Array<Attempt>;
  "event": string;
  "id": string;
  "next_at": string | null;
  "state": "pending" | "delivered" | "dead";
};

export type Denial = {
  "cadence": Cadence;
  "capability": string;
  "credit_remaining"?: Integer;
  "decimals"?: Integer;
  "default"?: string;
  "entity": string;
  "has_bookings"?: boolean;
  "limit": Integer;
  "models"?: Array<string> | null;
  "name"?: string;
  "next_expiry"?: CreditEvent;
  "next_renewal"?: CreditEvent;
  "output_limits"?: Integer;
  "overdraft"?: Integer;
  "own"?: Integer;
  "plan_paused"?: boolean;
  "raised"?: Integer;
  "requested": Integer;
  "reserved": Integer;
  "resets_at": string | null;
  "scope": Array<string> | null;
  "standing"?: Integer;
  "subject"?: string;
  "type": string;
  "unallocated"?: boolean;
  "used": Integer;
};

export type Denied = {
  "reason"?: string;
};

export type Directory = {
  "created_at"?: string;
  "groups"?: Array<DirectoryGroup>;
  "roles"?: Array<GroupRole>;
  "token"?: string;
  "updated_at"?: string;
  "url"?: string;
  "warnings"?: Array<string> | null;
};

export type DirectoryGroup = {
  "external_id"?: string;
  "id": string;
  "members": Integer;
  "name": string;
};

export type DiskBytes = {
  "events"?: Integer;
  "index"?: Integer;
  "lines"?: Integer;
  "sums"?: Integer;
  "total"?: Integer;
};

export type EarlierSum = {
  "events": Integer;
  "usage": Record<string, Integer>;
};

export type Effective = {
  "budgets": Array<Contribution>;
  "concurrent": Array<Contribution>;
  "guardrails"?: Array<Contribution> | null;
  "ips": Array<Contribution>;
  "members": Array<Contribution>;
  "models": Array<Contribution>;
  "providers"?: Array<Contribution> | null;
  "rate_limits": Array<Contribution>;
  "restricted_by_team"?: Array<string> | null;
  "tools"?: Array<Contribution> | null;
  "warnings": Array<string>;
};

export type EmailProof = {
  "token": string;
};

export type Embed = {
  "capabilities"?: Array<string> | null;
  "entity"?: string;
  "expires_at"?: string;
  "permissions"?: Array<string> | null;
  "token"?: string;
  "ttl_ms"?: Integer;
  "user_name"?: string;
  "warnings"?: Array<string> | null;
};

export type Entities = {
  "entities": Array<Entity>;
};

export type Entity = {
  "archived"?: boolean;
  "created_at"?: string;
  "id": string;
  "metadata"?: Record<string, string>;
  "name"?: string;
  "observe"?: boolean | null;
  "observe_since"?: string;
  "parent"?: string | null;
  "type": string;
  "updated_at"?: string;
  "warnings"?: Array<string> | null;
};

export type EntityPlan = {
  "anchor"?: string;
  "as_of"?: string;
  "assignment"?: string;
  "balance"?: Integer;
  "cadence"?: Cadence;
  "capability"?: string;
  "currency"?: string;
  "entity"?: string;
  "extend_to"?: string;
  "ignored"?: boolean;
  "next_renewal"?: CreditEvent;
  "overage_limit"?: Integer;
  "paused"?: boolean;
  "period"?: PlanPeriod;
  "plan": string;
  "plan_name"?: string;
  "price"?: number;
  "quantity"?: Integer;
  "status"?: "none" | "scheduled" | "active" | "paused" | "ending" | "ended";
  "then"?: PlanChange;
  "used"?: Integer;
  "warnings"?: Array<string> | null;
  "withheld"?: Integer;
};

export type EntityPlans = {
  "plans": Array<EntityPlan>;
};

export type EntityPolicies = {
  "policies": Array<string>;
  "warnings"?: Array<string> | null;
};

export type EntityType = {
  "id": string;
  "name"?: string;
  "parents"?: Array<string>;
  "warnings"?: Array<string> | null;
};

export type EntityTypes = {
  "entity_types": Array<EntityType>;
};

export type Erasure = {
  "clear_audit_entries": Integer;
  "clear_lines": Integer;
  "dry_run": boolean;
  "id"?: string;
  "pseudonym": string | null;
  "remaining": Array<string>;
  "removed": Record<string, Integer>;
};

export type ErasureRequest = {
  "dry_run"?: boolean;
  "subject": string;
};

export type ErrorCode = "already_exists" | "bad_credentials" | "conflict" | "forbidden" | "internal" | "invalid_request" | "method_not_allowed" | "not_found" | "overloaded" | "request_timeout" | "reservation_expired" | "reservation_unknown" | "second_factor_required" | "too_large" | "unauthorized" | "unavailable" | "http_300" | "http_301" | "http_302" | "http_303" | "http_304" | "http_305" | "http_307" | "http_308" | "http_400" | "http_401" | "http_402" | "http_403" | "http_404" | "http_405" | "http_406" | "http_407" | "http_408" | "http_409" | "http_410" | "http_411" | "http_412" | "http_413" | "http_414" | "http_415" | "http_416" | "http_417" | "http_418" | "http_421" | "http_422" | "http_423" | "http_424" | "http_425" | "http_426" | "http_428" | "http_429" | "http_431" | "http_451";

export type Explanation = {
  "allowed": boolean;
  "decided_by": "place" | "role" | "token";
  "place": PlaceSaid;
  "role": RoleSaid;
  "status"?: "invited" | "suspended";
  "token"?: TokenSaid;
};

export type ExportMark = {
  "hash"?: string | null;
  "through_seq": Integer;
};

export type Fallback = {
  "from": string;
  "to": string;
};

export type FieldChange = {
  "field": string;
  "from": unknown;
  "from_text": string;
  "id": string;
  "name": string;
  "resource": string;
  "to": unknown;
  "to_text": string;
  "words"?: ChangeWords;
};

export type FieldError = {
  "field": string;
  "message": string;
};

export type FinalizeStatement = {
  "accept_unpriced"?: boolean;
  "layout"?: StatementLayout;
  "month"?: string;
  "number"?: string;
  "opening_balance"?: boolean;
};

export type Forecast = {
  "capability": string;
  "daily": Integer;
  "plan"?: PlanForecast;
  "so_far": Integer;
  "total": Integer;
};

export type ForfeitNode = {
  "charge": boolean;
};

export type ForgotPassword = {
  "email": string;
};

export type Found = {
  "id": string;
  "kind": "entity" | "key" | "event";
  "name": string;
  "path": Array<string>;
  "type": string;
};

export type FromCost = {
  "exceptions"?: Array<RateException> | null;
  "rate"?: string;
};

export type GatewayTest = {
  "code"?: string;
  "cost_usd"?: string;
  "event"?: string;
  "ok": boolean;
  "status": Integer;
  "text": string;
};

export type GatewayTrial = {
  "api"?: "openai" | "anthropic";
  "key": string;
  "model": string;
};

export type Granted = {
  "amount": Integer;
  "until": string;
};

export type GroupRole = {
  "entity": string;
  "group": string;
  "move_keys"?: boolean;
  "role": string;
};

export type Grouping = {
  "by": string;
  "entity_type"?: string;
};

export type Guarantee = {
  "guarantee_allocations": boolean;
};

export type Guardrail = {
  "created_at"?: string;
  "credential"?: string;
  "credential_set"?: boolean;
  "fail_open"?: boolean;
  "guardrail_id"?: string;
  "guardrail_version"?: string;
  "header_names"?: Array<string>;
  "headers"?: Record<string, string>;
  "id"?: string;
  "mode"?: "enforce" | "redact" | "observe";
  "params"?: Record<string, unknown>;
  "providers"?: Array<string> | null;
  "region"?: string;
  "scan"?: "requests" | "responses" | "both";
  "timeout_ms"?: Integer;
  "type": "http" | "bedrock";
  "updated_at"?: string;
  "url"?: string;
  "warnings"?: Array<string> | null;
};

export type GuardrailTrial = {
  "guardrail"?: Guardrail;
};

export type Health = {
  "leader": boolean;
  "live": Integer;
  "nodes": Integer;
  "notice"?: string;
  "ready": boolean;
  "status": "ok" | "degraded" | "unavailable";
};

export type HeldRole = {
  "ends_at"?: string;
  "entity": string;
  "role": string;
  "source"?: string;
};

export type Home = {
  "budgets": Array<Allowance>;
  "keys": Array<HomeKey>;
  "member": Owner;
  "places": Array<KeyPlace>;
  "remaining"?: Allowance;
  "spend": Spend;
  "stop"?: Stop;
};

export type HomeKey = {
  "budgets": Array<Allowance>;
  "children": Integer;
  "key": Key;
  "place": KeyPlace;
  "remaining"?: Integer;
  "spend": Spend;
};

export type IPLists = {
  "allow"?: Array<string>;
  "block"?: Array<string>;
};

export type IdentityProvider = {
  "client_id": string;
  "client_secret"?: string;
  "client_secret_set"?: boolean;
  "created_at"?: string;
  "domains"?: Array<string>;
  "groups_claim"?: string;
  "id"?: string;
  "issuer": string;
  "redirect_uri"?: string;
  "roles"?: Array<GroupRole>;
  "updated_at"?: string;
  "warnings"?: Array<string> | null;
};

export type IgnoredPrice = {
  "field": string;
  "models": Integer;
};

export type ImportedBill = {
  "added": Integer;
  "before": Integer;
  "changed": Integer;
  "exempt"?: boolean;
  "first_day": string;
  "last_day": string;
  "notes"?: Array<string> | null;
  "report": string;
  "stopped": Integer;
  "stops": Array<StoppedBudget>;
  "total": Integer;
  "unchanged": Integer;
  "unknown": BillRows;
  "vanished": BillRows;
  "warnings"?: Array<string> | null;
};

export type ImportedMember = {
  "action": "invited" | "moved" | "changed" | "unchanged" | "missing" | "removed" | "failed";
  "email": string;
  "from"?: string;
  "invitation"?: Invitation;
  "line"?: Integer;
  "name"?: string;
  "note"?: string;
  "role"?: string;
  "team"?: string;
};

export type ImportedMembers = {
  "account_roles"?: Array<string>;
  "columns"?: Array<string>;
  "cost_centers"?: Array<string>;
  "ignored_columns": Array<string>;
  "items": Array<ImportedMember>;
  "new_teams": Array<string>;
  "notes": Array<string>;
};

export type Invitation = {
  "expires_at": string;
  "link"?: string;
  "not_mailed"?: boolean;
  "replaces_link"?: boolean;
};

export type InvitationDetails = {
  "account"?: string;
  "account_id"?: string;
  "email": string;
  "expires_at": string;
  "invited_by"?: string;
  "name": string;
  "providers"?: Array<string>;
  "require"?: string;
  "roles": Array<InvitedRole>;
  "signs_in": boolean;
};

export type InvitationQuery = {
  "token": string;
};

export type InvitedRole = {
  "entity": string;
  "role": string;
};

export type Invoice = {
  "buyer": Party;
  "capability": string;
  "currency": string;
  "date": string | null;
  "decimals": Integer;
  "derived"?: Array<string> | null;
  "due": string | null;
  "exchange_rate"?: string;
  "inline_adjustments"?: boolean;
  "number": string | null;
  "payable"?: Payable;
  "seller": Party;
  "style"?: "customer" | "customer_with_cost";
  "tax_note": string;
  "total": Integer;
  "unit_prices"?: boolean;
};

export type InvoiceNumbers = {
  "digits"?: Integer;
  "next"?: Integer;
  "prefix"?: string;
};

export type InvoiceSettings = {
  "accept_unpriced"?: boolean | null;
  "buyer"?: Party;
  "capability"?: string;
  "close_lag_hours"?: Integer;
  "currency"?: string;
  "due_days"?: Integer;
  "exchange_rate"?: string | null;
  "layout"?: StatementLayout;
  "markups"?: Array<Markup> | null;
  "numbers"?: InvoiceNumbers | null;
  "seller"?: Party;
  "show_cost"?: boolean;
  "tax"?: Tax;
  "tax_note"?: string;
  "updated_at"?: string;
  "warnings"?: Array<string> | null;
};

export type Key = {
  "budgets"?: Array<Budget>;
  "created_at"?: string;
  "customer_managed"?: boolean;
  "disabled_by_lead"?: boolean;
  "entity"?: string;
  "expires_at"?: string | null;
  "hint"?: string;
  "id"?: string;
  "last_used_at"?: string | null;
  "leads_may_raise"?: Array<string> | null;
  "leads_may_rotate"?: boolean;
  "member"?: string | null;
  "name"?: string;
  "old_secrets_until"?: string | null;
  "old_secrets_used_at"?: string;
  "outlives_policy"?: boolean;
  "own"?: boolean;
  "owner"?: Owner;
  "owner_status"?: "suspended" | "removed";
  "owner_without_role"?: boolean;
  "parent"?: string;
  "policies"?: Array<string>;
  "rotated_at"?: string | null;
  "rotation_renews"?: boolean;
  "secret"?: string;
  "sign_in"?: boolean;
  "status"?: "active" | "archived" | "disabled" | "expired" | "revoked";
  "stop"?: Stop;
  "updated_at"?: string;
  "warnings"?: Array<string> | null;
};

export type KeyImport = {
  "account": string;
  "budgets"?: Array<Budget> | null;
  "disabled"?: boolean;
  "ends_with"?: string;
  "entity": string;
  "expires_at"?: string;
  "name": string;
  "policies"?: Array<string> | null;
  "sha256": string;
};

export type KeyLookup = {
  "sha256": Array<string>;
};

export type KeyMatch = {
  "account": string;
  "key": string;
  "sha256": string;
};

export type KeyMove = {
  "entity": string;
};

export type KeyPlace = {
  "id": string;
  "name": string;
  "type": string;
};

export type KeySearch = {
  "text": string;
};

export type KeySet = {
  "keys": Array<Record<string, unknown>>;
};

export type Kin = {
  "archived": boolean;
  "budgets": Array<Balance>;
  "children": Integer;
  "created_at"?: string;
  "depth": Integer;
  "events"?: Integer;
  "events_this_month"?: Integer;
  "id": string;
  "moved_at"?: string;
  "name": string;
  "observe"?: boolean;
  "observe_since"?: string;
  "parent": string | null;
  "period"?: UsagePeriod;
  "spending"?: Array<MetricSpending> | null;
  "stop"?: Stop;
  "stopped"?: boolean;
  "this_month": Record<string, Integer>;
  "type": string;
  "usage"?: Record<string, Integer>;
};

export type LatePriceChange = {
  "effective_at": string;
  "known_at": string;
  "models": Array<string>;
};

export type Leaver = {
  "channels"?: Array<string> | null;
  "email": string;
  "keys": Array<LeftKey>;
  "left_at": string;
  "member": string;
  "name": string;
  "sinks"?: Array<string> | null;
  "status": string;
};

export type LedgerCharge = {
  "amount": Integer;
  "assignment": string | null;
  "assignment_number": Integer;
  "drawn": Integer;
  "drawn_on": Integer;
  "period_start": string;
};

export type LedgerFault = {
  "event_id": string;
  "expected": string;
  "found": string;
  "kind": "missing_line" | "unreadable" | "line_hash" | "double_event" | "price_terms" | "event_row" | "correction_row" | "index_row" | "budget_used" | "usage_row" | "statement" | "ledger_mark" | "foreign_account" | "credits";
  "seq": Integer;
  "where": string;
};

export type LedgerLine = {
  "account": string;
  "at": string;
  "basis": string;
  "body_hash": string;
  "chain": Array<string>;
  "charges": Array<LedgerCharge>;
  "correction": string | null;
  "corrects": Integer | null;
  "cost_stated"?: boolean;
  "entities": Array<string>;
  "event_id": string;
  "hash": string | null;
  "index": Integer;
  "key": string | null;
  "kind": string;
  "late": boolean;
  "member": string | null;
  "metadata": Record<string, string>;
  "model": string | null;
  "names"?: Record<string, string>;
  "node": string;
  "node_number": Integer;
  "overage": boolean;
  "parts"?: Array<LedgerPart> | null;
  "price_as"?: Array<string> | null;
  "price_factor"?: string;
  "price_model": string | null;
  "price_revision"?: Integer;
  "price_source"?: string;
  "price_terms": Array<PriceTerm>;
  "price_version": Integer | null;
  "provider_usage"?: Record<string, number>;
  "quality"?: string;
  "reason": string;
  "received_at": string;
  "region"?: string;
  "requested_model"?: string;
  "reservation": string | null;
  "seq": Integer;
  "service_tier": string;
  "settled_at": string;
  "size"?: string;
  "speed"?: string;
  "subjects"?: Record<string, string>;
  "unattributed": boolean;
  "uncertain"?: Array<string> | null;
  "unpriced": boolean;
  "usage": Record<string, Integer>;
};

export type LedgerPart = {
  "model": string;
  "price_as"?: Array<string> | null;
  "price_factor"?: string;
  "price_model": string | null;
  "price_source"?: string;
  "price_terms": Array<PriceTerm>;
  "price_version": Integer | null;
  "quality"?: string;
  "region"?: string;
  "service_tier": string;
  "size"?: string;
  "speed"?: string;
  "unpriced": boolean;
  "usage": Record<string, Integer>;
};

export type LedgerSegment = {
  "archived": boolean;
  "bytes": Integer;
  "first_at": string;
  "from": Integer;
  "hash": string;
  "last_at": string;
  "last_line_hash": string;
  "name": string;
  "through": Integer;
  "written_off"?: boolean;
};

export type LedgerTotal = {
  "events": Integer;
  "lacks_written_off"?: boolean;
  "usage": Record<string, Integer>;
};

export type LedgerVerification = {
  "account": string;
  "checked": VerifiedRows;
  "dropped_through": Integer;
  "fault_count": Integer;
  "faults": Array<LedgerFault>;
  "first_seq": Integer;
  "head": string;
  "index": Integer;
  "last_seq": Integer;
  "lines": Integer;
  "unchecked": VerifiedRows;
  "valid": boolean;
  "written_off"?: Array<WriteOff> | null;
};

export type LeftKey = {
  "entity": string;
  "id": string;
  "name": string;
  "status": string;
};

export type LimitingBudget = {
  "assignment"?: string;
  "capability": string;
  "entity": string;
  "name": string;
  "resets_at"?: string;
  "subject"?: string;
  "unallocated"?: boolean;
};

export type ListAccount = {
  "items": Array<Account>;
  "next": string | null;
};

export type ListAlert = {
  "items": Array<Alert>;
  "next": string | null;
};

export type ListAssignment = {
  "items": Array<Assignment>;
  "next": string | null;
};

export type ListAuditEntry = {
  "items": Array<AuditEntry>;
  "next": string | null;
};

export type ListBalance = {
  "items": Array<Balance>;
  "next": string | null;
};

export type ListBalanceDifference = {
  "items": Array<BalanceDifference>;
  "next": string | null;
};

export type ListBookedBill = {
  "items": Array<BookedBill>;
  "next": string | null;
};

export type ListCapability = {
  "items": Array<Capability>;
  "next": string | null;
};

export type ListChannel = {
  "items": Array<Channel>;
  "next": string | null;
};

export type ListClosedPeriod = {
  "items": Array<ClosedPeriod>;
  "next": string | null;
};

export type ListCostReport = {
  "items": Array<CostReport>;
  "next": string | null;
};

export type ListCostReportRun = {
  "items": Array<CostReportRun>;
  "next": string | null;
};

export type ListCreditDebit = {
  "items": Array<CreditDebit>;
  "next": string | null;
};

export type ListCreditGrant = {
  "items": Array<CreditGrant>;
  "next": string | null;
};

export type ListCreditPosition = {
  "items": Array<CreditPosition>;
  "next": string | null;
};

export type ListCreditStatement = {
  "items": Array<CreditStatement>;
  "next": string | null;
};

export type ListDefault = {
  "items": Array<Default>;
  "next": string | null;
};

export type ListDeletion = {
  "items": Array<Deletion>;
  "next": string | null;
};

export type ListDelivery = {
  "items": Array<Delivery>;
  "next": string | null;
};

export type ListEntity = {
  "items": Array<Entity>;
  "next": string | null;
};

export type ListEntityType = {
  "items": Array<EntityType>;
  "next": string | null;
};

export type ListFound = {
  "items": Array<Found>;
  "next": string | null;
};

export type ListGuardrail = {
  "items": Array<Guardrail>;
  "next": string | null;
};

export type ListIdentityProvider = {
  "items": Array<IdentityProvider>;
  "next": string | null;
};

export type ListKey = {
  "items": Array<Key>;
  "next": string | null;
};

export type ListKeyMatch = {
  "items": Array<KeyMatch>;
  "next": string | null;
};

export type ListKin = {
  "items": Array<Kin>;
  "next": string | null;
};

export type ListLeaver = {
  "items": Array<Leaver>;
  "next": string | null;
};

export type ListLedgerLine = {
  "items": Array<LedgerLine>;
  "next": string | null;
};

export type ListLedgerSegment = {
  "items": Array<LedgerSegment>;
  "next": string | null;
};

export type ListLogin = {
  "items": Array<Login>;
  "next": string | null;
};

export type ListMCPServer = {
  "items": Array<MCPServer>;
  "next": string | null;
};

export type ListManualEntry = {
  "items": Array<ManualEntry>;
  "next": string | null;
};

export type ListMember = {
  "items": Array<Member>;
  "next": string | null;
};

export type ListMemberSpend = {
  "items": Array<MemberSpend>;
  "next": string | null;
  "remainder"?: OtherSpend;
};

export type ListModelPrice = {
  "items": Array<ModelPrice>;
  "next": string | null;
};

export type ListModelRoute = {
  "items": Array<ModelRoute>;
  "next": string | null;
};

export type ListName = {
  "items": Array<Name>;
  "next": string | null;
};

export type ListPasskey = {
  "items": Array<Passkey>;
  "next": string | null;
};

export type ListPeriodTotal = {
  "items": Array<PeriodTotal>;
  "next": string | null;
};

export type ListPersonalToken = {
  "items": Array<PersonalToken>;
  "next": string | null;
};

export type ListPlanPeriod = {
  "items": Array<PlanPeriod>;
  "next": string | null;
};

export type ListPolicy = {
  "items": Array<Policy>;
  "next": string | null;
};

export type ListProvider = {
  "items": Array<Provider>;
  "next": string | null;
};

export type ListProviderHealth = {
  "items": Array<ProviderHealth>;
  "next": string | null;
};

export type ListRaise = {
  "items": Array<Raise>;
  "next": string | null;
};

export type ListRefusedCheck = {
  "items": Array<RefusedCheck>;
  "next": string | null;
};

export type ListRequest = {
  "items": Array<Request>;
  "next": string | null;
};

export type ListRole = {
  "items": Array<Role>;
  "next": string | null;
};

export type ListServiceHealth = {
  "items": Array<ServiceHealth>;
  "next": string | null;
};

export type ListSession = {
  "items": Array<Session>;
  "next": string | null;
};

export type ListSink = {
  "items": Array<Sink>;
  "next": string | null;
};

export type ListStatementHead = {
  "items": Array<StatementHead>;
  "next": string | null;
};

export type ListString = {
  "items": Array<string>;
  "next": string | null;
};

export type ListSubjectValue = {
  "items": Array<SubjectValue>;
  "next": string | null;
};

export type ListSummary = {
  "items": Array<Summary>;
  "next": string | null;
};

export type ListTeamMember = {
  "items": Array<TeamMember>;
  "next": string | null;
};

export type ListToken = {
  "items": Array<Token>;
  "next": string | null;
};

export type ListTreeRow = {
  "items": Array<TreeRow>;
  "next": string | null;
};

export type ListTrust = {
  "items": Array<Trust>;
  "next": string | null;
};

export type ListUsageSum = {
  "from"?: string;
  "items": Array<UsageSum>;
  "next": string | null;
  "period"?: UsagePeriod;
  "remainder"?: Array<UsageSum> | null;
  "to"?: string;
  "warning"?: string;
};

export type ListWriteOff = {
  "items": Array<WriteOff>;
  "next": string | null;
};

export type Login = {
  "account": string;
  "account_name"?: string;
  "agent": string;
  "client": string;
  "control": boolean;
  "created_at": string;
  "current": boolean;
  "entity"?: string;
  "entity_name"?: string;
  "expires_at": string;
  "id": string;
  "ip": string;
  "key"?: string;
  "refreshed_at": string;
};

export type LoginAccount = {
  "id": string;
  "name": string;
  "places": Array<KeyPlace>;
};

export type LoginApproval = {
  "account"?: string;
  "entity"?: string;
};

export type LoginRequest = {
  "accounts": Array<LoginAccount>;
  "agent": string;
  "client": string;
  "closed_accounts"?: Array<ClosedAccount>;
  "code": string;
  "control": boolean;
  "created_at": string;
  "expires_at": string;
  "ip": string;
};

export type LostNode = {
  "from": string;
  "node": string;
  "removed_at": string;
  "to": string;
};

export type MCPServer = {
  "accounts"?: Array<string>;
  "created_at"?: string;
  "credential"?: string;
  "credential_set"?: boolean;
  "free_errors"?: boolean;
  "header_names"?: Array<string>;
  "headers"?: Record<string, string>;
  "id"?: string;
  "needs_policy"?: boolean;
  "prices"?: Record<string, Integer>;
  "timeout_ms"?: Integer;
  "updated_at"?: string;
  "url": string;
  "warnings"?: Array<string> | null;
};

export type MCPServerTrial = {
  "mcp_server"?: MCPServer;
};

export type MCPTool = {
  "description"?: string;
  "name": string;
  "usd"?: Integer;
};

export type ManualEntry = {
  "date"?: string;
  "dry_run"?: boolean;
  "entity"?: string;
  "from_entity"?: string;
  "from_member"?: string;
  "id": string;
  "member"?: string;
  "provider": string;
  "reason": string;
  "reversed"?: boolean;
  "stops"?: Array<StoppedBudget> | null;
  "usd": Integer;
  "warnings"?: Array<string> | null;
};

export type Markup = {
  "entity"?: string;
  "model"?: string;
  "percent": string;
};

export type Me = {
  "accounts": Array<MyAccount>;
  "closed_accounts"?: Array<ClosedAccount>;
  "data_url"?: string;
  "factors": Array<string>;
  "gateway_url"?: string;
  "operator"?: boolean;
  "person"?: Person;
  "sends_mail"?: boolean;
  "token"?: Token;
};

export type Member = {
  "active_keys"?: Integer;
  "created_at"?: string;
  "email"?: string;
  "ends_at"?: string;
  "former_emails"?: Array<string> | null;
  "id"?: string;
  "invitation"?: Invitation;
  "last_sign_in_at"?: string;
  "ledger_email"?: string;
  "limits_hidden"?: boolean;
  "name"?: string;
  "outlasts_removal"?: boolean;
  "part_only"?: boolean;
  "person"?: string;
  "read_only"?: boolean;
  "roles"?: Array<HeldRole>;
  "second_factor"?: "none" | "totp" | "passkey" | "sso";
  "status"?: "invited" | "active" | "suspended";
  "suspended_in"?: Array<string> | null;
  "team"?: string;
  "updated_at"?: string;
  "warnings"?: Array<string>;
};

export type MemberEndDate = {
  "ends_at": string | null;
};

export type MemberImport = {
  "dry_run"?: boolean;
  "file"?: string;
  "members"?: Array<MemberRow>;
  "reinvite"?: boolean;
  "remove_missing"?: boolean;
};

export type MemberLimit = {
  "budget": Budget;
  "entity": string;
  "moved"?: Integer;
  "policy"?: string;
  "subject"?: string;
  "team"?: string;
};

export type MemberLists = {
  "allow"?: Array<string>;
  "deny"?: Array<string>;
};

export type MemberMove = {
  "from": string;
  "to": string;
};

export type MemberRoles = {
  "roles": Array<HeldRole>;
};

export type MemberRow = {
  "email": string;
  "name"?: string;
  "role"?: string;
  "team"?: string;
};

export type MemberSpend = {
  "every"?: string;
  "last_call": string | null;
  "last_used_at"?: string;
  "limit": Integer | null;
  "member": Member;
  "month": Integer | null;
  "stop"?: Stop;
  "today": Integer | null;
  "used"?: Integer;
};

export type MetricSpending = {
  "beyond_balance"?: Integer;
  "capability": string;
  "limited_by"?: LimitingBudget;
  "spendable"?: Integer | null;
  "stopped"?: boolean;
};

export type ModelLists = {
  "allow"?: Array<string>;
  "block"?: Array<string>;
};

export type ModelPrice = {
  "hides": Array<string>;
  "model": string;
  "prices": unknown;
  "source": "override" | "imported" | "builtin";
};

export type ModelRoute = {
  "model": string;
  "own": boolean;
  "provider": string;
  "source"?: "environment" | "demo" | "file";
};

export type MonthSpend = {
  "forecast": Integer;
  "last_month": Integer;
  "month": Integer;
};

export type MoveEntity = {
  "parent": string;
};

export type MyAccount = {
  "account": string;
  "member": string | null;
  "menus": Array<string>;
  "permissions": Record<string, Array<string> | null>;
  "roles": Array<HeldRole>;
};

export type Name = {
  "capability"?: string;
  "email"?: string;
  "entity"?: string;
  "every"?: string;
  "id": string;
  "kind": "entity" | "key" | "budget" | "member" | "token";
  "models"?: Array<string>;
  "name": string;
  "owner"?: string;
  "subject"?: string;
};

export type NamesQuery = {
  "ids": Array<string>;
};

export type NewEmail = {
  "email": string;
};

export type NewName = {
  "name": string;
};

export type NewPassword = {
  "new": string;
  "old"?: string;
};

export type NodeScrub = {
  "finished_at": string | null;
  "id": string;
  "pending": boolean;
  "through_index": Integer;
};

export type OneTimeCode = {
  "code"?: string;
};

export type OtherSpend = {
  "month": Integer;
  "today": Integer;
};

export type OutsideKeys = {
  "entity"?: string;
  "keys": Integer;
};

export type Overspend = {
  "capability": string;
  "causes": Array<OverspendCause>;
  "complete": boolean;
  "passed": Integer;
  "period_start": string;
};

export type OverspendCause = {
  "calls": Integer;
  "cause": "input" | "output" | "tools" | "price" | "unreserved" | "silent_node" | "other";
  "overrun": Integer;
  "passed": Integer;
};

export type Owner = {
  "email": string;
  "id": string;
  "ledger_email"?: string;
  "name": string;
};

export type PartialRemoval = {
  "detail": string;
};

export type Party = {
  "address"?: Array<string>;
  "contact"?: string;
  "name"?: string;
  "tax_id"?: string;
  "warnings"?: Array<string> | null;
};

export type Passkey = {
  "created_at": string;
  "id": string;
  "name": string;
};

export type PasswordReset = {
  "password"?: string;
  "token": string;
};

export type Payable = {
  "due": Integer;
  "lines": Integer;
  "markup": Integer;
  "net": Integer;
  "rounding": Integer;
  "tax": Integer;
  "tax_rule"?: Tax;
};

export type PendingRequest = {
  "amount": Integer;
  "approvers": Array<string> | null;
  "budget_name": string;
  "call"?: RefusedCall;
  "capability": string;
  "decimals": Integer;
  "id": string;
};

export type PeriodPayment = {
  "at": string;
  "overage_total"?: number;
  "total"?: number;
};

export type PeriodTotal = {
  "end": string;
  "id"?: string;
  "invoiceable"?: boolean;
  "overage_total"?: number;
  "plan"?: string;
  "start": string;
  "stated": boolean;
  "total"?: number;
};

export type Person = {
  "email": string;
  "id": string;
  "name": string;
};

export type PersonalToken = {
  "account": string;
  "created_at"?: string;
  "expires_at"?: string | null;
  "id"?: string;
  "name": string;
  "permissions": Array<string>;
  "token"?: string;
};

export type PlaceSaid = {
  "ok": boolean;
  "path": Array<string>;
};

export type PlanAllowance = {
  "amount": Integer;
  "cadence": Cadence;
  "capability": string;
  "overage_price"?: number;
  "price"?: number;
  "roll_over"?: Integer;
};

export type PlanChange = {
  "at": string;
  "overage_limit"?: Integer;
  "plan": string;
  "price"?: number;
  "quantity"?: Integer;
};

export type PlanForecast = {
  "end": string;
  "limit": Integer;
  "runs_out_at"?: string;
  "start": string;
  "total": Integer;
  "used": Integer;
};

export type PlanPeriod = {
  "capability": string;
  "end": string;
  "expired": Integer;
  "granted": Integer;
  "id": string;
  "overage": Integer;
  "overage_charge"?: number;
  "plan": string;
  "price"?: number;
  "quantity": Integer;
  "restored"?: boolean;
  "rolled_in": Integer;
  "rolled_over": Integer;
  "start": string;
  "used": Integer;
};

export type Policy = {
  "allow_unpriced"?: boolean;
  "allowance"?: PlanAllowance | null;
  "budgets"?: Array<Budget>;
  "concurrent"?: Integer | null;
  "confine_objects"?: boolean;
  "created_at"?: string;
  "default"?: boolean;
  "fallbacks"?: Array<Fallback> | null;
  "forbid_child_keys"?: boolean;
  "forbid_premium_tiers"?: boolean | null;
  "guardrails"?: Array<string> | null;
  "holds"?: "full";
  "id"?: string;
  "ips"?: IPLists;
  "max_key_days"?: Integer | null;
  "members"?: MemberLists;
  "mode"?: "enforce" | "observe";
  "models"?: ModelLists;
  "models_except"?: Array<string> | null;
  "name"?: string;
  "named_entities"?: "own" | "any" | null;
  "providers"?: ProviderLists | null;
  "rate_limits"?: Array<RateLimit>;
  "read_only"?: boolean;
  "refuse_unpriced"?: boolean;
  "refuse_unpriced_tools"?: boolean;
  "share_objects"?: boolean | null;
  "strict"?: boolean;
  "tools"?: ToolLists;
  "unbound"?: boolean;
  "updated_at"?: string;
  "wait_for_approval_ms"?: Integer;
  "wait_own_keys_only"?: boolean | null;
  "warnings"?: Array<string> | null;
};

export type PositionDebit = {
  "amount": Integer;
  "id": string;
};

export type PositionGrant = {
  "ended"?: boolean;
  "expired"?: Integer;
  "granted": Integer;
  "id": string;
  "of_plan"?: boolean;
  "priority": Integer;
  "remaining": Integer;
  "renews"?: boolean;
  "until"?: string;
  "void"?: boolean;
};

export type PositionOverage = {
  "overage": Integer;
  "start": string;
};

export type PositionPlan = {
  "granted": Integer;
  "next_allowance": Integer;
  "overage_limit"?: Integer;
  "paused"?: boolean;
  "period_end": string;
  "plan": string;
  "quantity": Integer;
  "roll_over"?: Integer;
};

export type PositionRefund = {
  "amount": Integer;
  "at": string;
  "called_at": string;
};

export type Preview = {
  "changes": Array<FieldChange>;
  "move"?: Array<ChangeWords>;
  "resources": Array<WriteResult>;
  "sample": boolean;
  "warnings": Array<WriteWarning>;
};

export type PreviewRequest = {
  "after"?: Array<Write> | null;
  "body"?: unknown;
  "create_only"?: boolean;
  "from"?: unknown;
  "method": "PUT" | "PATCH" | "POST" | "DELETE";
  "only"?: Array<string> | null;
  "path": string;
  "with"?: Array<Write> | null;
};

export type PriceBook = {
  "created_at": string | null;
  "digest": string | null;
  "discount"?: PriceDiscount;
  "effective_at": string | null;
  "models": Integer;
  "prices": unknown;
  "source"?: "override" | "imported" | "builtin";
  "version": Integer | null;
  "versions": Array<PriceVersion>;
};

export type PriceCatalog = {
  "created_at": string;
  "models": Integer;
  "published_at"?: string;
  "serial": Integer;
  "source": string;
};

export type PriceDiscount = {
  "models"?: Integer;
  "name"?: string;
  "percent": string;
  "warnings"?: Array<string>;
};

export type PriceLayers = {
  "builtin"?: PriceCatalog;
  "discounts"?: Array<PriceDiscount>;
  "imported"?: PriceVersion;
  "late_changes"?: Array<LatePriceChange>;
  "overrides": Integer;
  "own_imports"?: Integer;
  "refresh_url"?: string;
  "revision": Integer;
  "unknown_imports"?: Integer;
};

export type PriceOverride = {
  "created_at": string;
  "effective_at": string | null;
  "model": string;
  "prices": unknown;
  "revision": Integer;
  "warnings"?: Array<string> | null;
};

export type PriceRefresh = {
  "now"?: boolean;
  "take_over"?: "unknown" | "all";
  "url": string;
};

export type PriceTerm = {
  "decimals": Integer;
  "field": string;
  "price": string;
  "quantity": Integer;
  "usage": string;
};

export type PriceVersion = {
  "created_at": string;
  "digest": string;
  "effective_at": string | null;
  "models": Integer;
  "version": Integer;
};

export type Problem = {
  "code": ErrorCode;
  "columns"?: Array<string> | null;
  "detail": string;
  "errors"?: Array<FieldError> | null;
  "missing"?: string;
  "numbers"?: Record<string, Integer>;
  "reason"?: string;
  "segment"?: string;
  "status": Integer;
  "title": string;
  "type": string;
};

export type ProposedPolicy = {
  "bindings"?: Bindings;
  "id": string;
  "policy": Policy;
};

export type Provider = {
  "aliases"?: Record<string, string>;
  "aliases_only"?: boolean;
  "aliases_without_spare"?: Array<AliasWithoutSpare> | null;
  "apis"?: Array<string> | null;
  "base_url"?: string;
  "created_at"?: string;
  "credential"?: string;
  "credential_set"?: boolean;
  "first_byte_timeout_ms"?: Integer;
  "from_environment"?: boolean;
  "gpt_api"?: "openai" | "converse";
  "header_names"?: Array<string> | null;
  "headers"?: Record<string, string>;
  "id"?: string;
  "kind": "anthropic" | "azure" | "bedrock" | "bedrock_mantle" | "demo" | "gemini" | "openai" | "vertex";
  "models"?: Array<string>;
  "on_hangup"?: "cancel" | "drain" | "finish";
  "own_prices"?: boolean;
  "preset"?: string | null;
  "price_as"?: Record<string, string>;
  "price_factor"?: string;
  "price_prefix"?: string;
  "priority"?: Integer;
  "project"?: string;
  "quirks"?: Record<string, string>;
  "region"?: string;
  "stand_in_prices"?: boolean | null;
  "translate"?: boolean;
  "updated_at"?: string;
  "warnings"?: Array<string> | null;
  "websockets"?: Array<string> | null;
  "weight"?: Integer;
};

export type ProviderHealth = {
  "errors": Integer;
  "last_error"?: string;
  "last_error_at"?: string;
  "latency_p50_ms": Integer;
  "latency_p95_ms": Integer;
  "own": boolean;
  "paused_until"?: string;
  "provider": string;
  "requests": Integer;
  "status": "ok" | "failing" | "paused" | "stopped";
  "stop"?: Stop;
};

export type ProviderLists = {
  "allow"?: Array<string>;
  "block"?: Array<string>;
};

export type ProviderTest = {
  "cause"?: "dns" | "refused" | "unreachable" | "private_address" | "tls" | "timeout" | "unauthorized" | "wrong_path" | "not_an_api" | "provider_error";
  "latency_ms": Integer;
  "message": string;
  "models": Array<string>;
  "ok": boolean;
  "status"?: Integer;
};

export type ProviderTrial = {
  "provider"?: Provider;
};

export type Question = {
  "action": string;
  "entity": string;
  "member"?: string;
  "token"?: string;
};

export type Raise = {
  "amount": Integer;
  "created_at"?: string;
  "id"?: string;
  "may_undo"?: boolean;
  "reason"?: string;
  "request"?: string;
  "until"?: string;
  "warning"?: string;
};

export type RateException = {
  "models": Array<string>;
  "rate": string;
};

export type RateLimit = {
  "burst"?: Integer;
  "capability": "requests" | "tokens" | "usd";
  "every": "second" | "minute" | "hour" | "day";
  "limit": Integer;
  "per"?: "key" | "binding" | "member";
};

export type RecentCall = {
  "at": string;
  "event_id": string;
  "key_name": string;
  "model": string;
  "usage": Record<string, Integer>;
};

export type Reconciliation = {
  "beyond_tolerance": Integer;
  "compared": Integer;
  "format": string;
  "items": Array<BillDifference>;
  "left_out": Integer;
  "notes"?: Array<string> | null;
  "totals": Array<BillAmounts>;
};

export type RecoveryCodes = {
  "recovery_codes": Array<string>;
};

export type Refund = {
  "event_id": string;
  "event_seq"?: Integer;
  "lapsed"?: Record<string, Integer>;
  "reason"?: string;
  "refunded"?: Record<string, Integer>;
  "repeated"?: boolean;
};

export type RefusedBudget = {
  "assignment"?: string;
  "cadence": Cadence;
  "capability": string;
  "credit_remaining"?: Integer;
  "debt"?: Integer;
  "decimals"?: Integer;
  "default"?: string;
  "entity": string;
  "has_bookings"?: boolean;
  "limit": Integer;
  "models"?: Array<string> | null;
  "name"?: string;
  "next_expiry"?: CreditEvent;
  "next_renewal"?: CreditEvent;
  "output_limits"?: Integer;
  "overage"?: Integer;
  "overdraft"?: Integer;
  "own"?: Integer;
  "plan_paused"?: boolean;
  "raised"?: Integer;
  "requested": Integer;
  "reserved": Integer;
  "resets_at": string | null;
  "scope": Array<string> | null;
  "standing"?: Integer;
  "subject"?: string;
  "type": string;
  "unallocated"?: boolean;
  "used": Integer;
};

export type RefusedCall = {
  "amount": Integer;
  "model"?: string;
};

export type RefusedCheck = {
  "at": string;
  "bound_to": string | null;
  "code": string;
  "denied_by": RefusedBudget | null;
  "detail": string | null;
  "entities": Array<string>;
  "group"?: string;
  "key": string | null;
  "member"?: string;
  "message"?: string;
  "model": string | null;
  "node": string;
  "observed": boolean;
  "policy": string | null;
  "provider"?: string;
  "request_id"?: string;
  "requested": Record<string, Integer>;
  "subjects"?: Record<string, string>;
};

export type RefusingBy = {
  "bound_to"?: string;
  "capability"?: string;
  "entity"?: string;
  "policy"?: string;
};

export type RejectedEvent = {
  "account": string;
  "at": string;
  "code": string;
  "detail": string;
  "event_id": string;
  "node": string;
  "token": string;
};

export type RejectedEvents = {
  "codes": Record<string, Integer>;
  "items": Array<RejectedEvent>;
  "next": string | null;
  "nodes": Array<RejectingNode>;
};

export type RejectingNode = {
  "node": string;
  "since": string | null;
};

export type RejectionCode = "account_unknown" | "capability_unknown" | "id_conflict" | "invalid_account" | "invalid_amount" | "invalid_basis" | "invalid_billing" | "invalid_entities" | "invalid_id" | "invalid_member" | "invalid_metadata" | "invalid_model" | "invalid_parts" | "invalid_reservation" | "invalid_service_tier" | "invalid_subjects" | "invalid_time" | "invalid_usage" | "key_unknown" | "usage_unknown";

export type Repriced = {
  "dry_run": boolean;
  "items": Array<RepricedEvent>;
  "kept": Integer;
  "looked": Integer;
  "next": string | null;
};

export type RepricedEvent = {
  "event_id": string;
  "from": Integer;
  "to": Integer;
};

export type Repricing = {
  "after"?: string;
  "dry_run"?: boolean;
  "from"?: string;
  "limit"?: Integer;
  "model": string;
  "price_version"?: Integer;
  "reason"?: string;
  "to"?: string;
};

export type Request = {
  "amount"?: Integer;
  "answer"?: string;
  "assignment"?: string;
  "budget_name"?: string;
  "by"?: Actor;
  "by_call"?: boolean;
  "by_name"?: string;
  "call"?: RefusedCall;
  "capability"?: string;
  "created_at"?: string;
  "decided_at"?: string;
  "decided_by"?: string;
  "decided_by_name"?: string;
  "entity"?: string;
  "granted"?: Granted;
  "id"?: string;
  "limit"?: Integer;
  "raise"?: string;
  "raise_ended"?: boolean;
  "reason"?: string;
  "refusal"?: RefusedBudget;
  "review"?: Review;
  "state"?: "pending" | "approved" | "denied" | "withdrawn" | "expired";
  "until"?: string;
};

export type RequestSpend = {
  "month": Top;
  "today": Top;
};

export type Reset = {
  "email": string;
};

export type ResetTime = {
  "now": string;
};

export type Retention = {
  "days": Integer | null;
  "disk_bytes"?: DiskBytes;
  "dropped_through"?: Integer;
  "dropped_until"?: string | null;
  "exported_through"?: Integer;
  "last_seq"?: Integer;
  "paused"?: boolean;
  "require_export"?: boolean;
  "warnings"?: Array<string>;
};

export type RevenueCredits = {
  "capability": string;
  "closing": Integer;
  "expired": Integer;
  "granted": Integer;
  "opening": Integer;
  "taken_back": Integer;
  "used": Integer;
  "used_free": Integer;
  "used_unpriced": Integer;
};

export type RevenueRow = {
  "cost"?: number;
  "credits"?: RevenueCredits;
  "customer"?: string;
  "deferred"?: number;
  "earned"?: number;
  "id": string;
  "lapsed"?: number;
  "margin"?: number;
  "name"?: string;
  "open_overage"?: number;
  "opening"?: number;
  "prices": "known" | "partly_unknown" | "unknown";
  "reason"?: string;
  "revenue"?: number;
  "sold"?: number;
  "taken_back"?: number;
  "total_margin"?: number;
};

export type Review = {
  "approval_limit"?: Integer;
  "approval_until"?: string;
  "approvers": Array<Owner>;
  "may_decide": boolean;
  "may_raise"?: boolean;
  "may_withdraw": boolean;
  "overage": Integer;
  "remaining": Integer | null;
  "remaining_after": Integer | null;
};

export type Role = {
  "builtin"?: boolean;
  "created_at"?: string;
  "id"?: string;
  "name"?: string;
  "permissions": Array<string>;
  "tier": string;
  "updated_at"?: string;
  "warnings"?: Array<string> | null;
};

export type RoleChoice = {
  "entity"?: string;
  "role": string;
  "types": Array<string>;
};

export type RoleSaid = {
  "at": string;
  "given_by": Array<string>;
  "held": Array<HeldRole>;
  "needs": string;
  "ok": boolean;
};

export type Rotation = {
  "overlap_ms"?: Integer;
};

export type RowCharge = {
  "amount": Integer;
  "markup": Integer;
  "percent": string;
};

export type Scrub = {
  "nodes": Array<NodeScrub> | null;
  "requested_at": string | null;
  "requested_index": Integer;
};

export type SegmentCopies = {
  "checked_at": string | null;
  "short": Integer;
  "total": Integer;
  "unavailable": Integer;
};

export type ServiceHealth = {
  "dropped"?: Integer;
  "errors": Integer;
  "id": string;
  "last_error"?: string;
  "last_error_at"?: string;
  "latency_p50_ms": Integer;
  "latency_p95_ms": Integer;
  "own": boolean;
  "requests": Integer;
  "status": "ok" | "failing";
};

export type ServiceTest = {
  "cause"?: "dns" | "refused" | "unreachable" | "private_address" | "tls" | "timeout" | "unauthorized" | "wrong_path" | "not_an_api" | "provider_error";
  "latency_ms": Integer;
  "message": string;
  "ok": boolean;
  "status"?: Integer;
  "tools"?: Array<MCPTool>;
};

export type Session = {
  "agent": string;
  "created_at": string;
  "current": boolean;
  "expires_at": string;
  "factors": Array<string>;
  "id": string;
  "ip": string;
};

export type Setup = {
  "account": string;
  "account_name": string;
  "email": string;
  "name"?: string;
  "password": string;
  "pseudonyms"?: boolean;
  "timezone"?: string;
  "token"?: string;
};

export type SignIn = {
  "code"?: string;
  "email": string;
  "password": string;
};

export type SignInRule = {
  "require"?: "" | "oidc" | "second_factor";
};

export type SignedIn = {
  "expires_at": string;
  "person": Person;
};

export type Simulated = {
  "calls": Integer;
  "items": Array<SimulatedRefusal>;
  "lower_bound": boolean;
  "refused": Integer;
  "warnings": Array<string>;
};

export type SimulatedDefault = {
  "cadence": Cadence;
  "excess": Integer;
  "exempt": Integer;
  "from": string;
  "items": Array<StoppedSpender>;
  "max": Integer;
  "median": Integer;
  "p95": Integer;
  "spenders": Integer;
  "stopped": Integer;
  "stopped_periods": Integer;
  "to": string;
  "warnings": Array<string>;
};

export type SimulatedRefusal = {
  "by": RefusingBy;
  "entity": string;
  "first_at": string;
  "refused": Integer;
  "usd": Integer;
};

export type Simulation = {
  "assignments"?: Array<Assignment>;
  "from"?: string;
  "policies"?: Array<ProposedPolicy>;
  "to"?: string;
};

export type Sink = {
  "created_at"?: string;
  "encoding"?: "protobuf" | "json";
  "entity"?: string | null;
  "header_names"?: Array<string>;
  "headers"?: Record<string, string>;
  "id"?: string;
  "privacy"?: boolean | null;
  "sample"?: number | null;
  "type": "http" | "otlp";
  "updated_at"?: string;
  "url": string;
  "warnings"?: Array<string> | null;
};

export type Spend = {
  "events_month"?: Integer;
  "events_today"?: Integer;
  "month": Record<string, Integer>;
  "today": Record<string, Integer>;
};

export type SpendDriver = {
  "id": string;
  "usd": Integer;
};

export type Statement = {
  "account": string;
  "adjustments": Array<StatementAdjustment>;
  "after_seq": Integer;
  "chained": boolean;
  "entity": string | null;
  "entity_name"?: string;
  "final": boolean;
  "finalized_at": string | null;
  "from": string;
  "id": string | null;
  "index": Integer;
  "invoice": Invoice;
  "layout": StatementLayout;
  "lines": StatementLines;
  "previous": string | null;
  "subtotals"?: Array<StatementSubtotal> | null;
  "through_seq": Integer;
  "timezone": string;
  "to": string;
  "totals": Array<StatementTotal>;
  "unpriced"?: UnpricedCalls;
  "usage": Array<StatementUsage>;
  "written_off"?: Array<WriteOff> | null;
};

export type StatementAdjustment = {
  "charge"?: RowCharge;
  "entity": string | null;
  "events": Integer;
  "group"?: string;
  "kind": "late" | "void" | "adjust" | "reprice";
  "lines": Integer;
  "model": string | null;
  "name": string;
  "period": string;
  "reason": string;
  "usage": Record<string, Integer>;
};

export type StatementHead = {
  "account": string;
  "after_seq": Integer;
  "chained": boolean;
  "entity": string | null;
  "entity_name"?: string;
  "final": boolean;
  "finalized_at": string | null;
  "from": string;
  "id": string | null;
  "index": Integer;
  "invoice": Invoice;
  "layout": StatementLayout;
  "lines": StatementLines;
  "previous": string | null;
  "through_seq": Integer;
  "timezone": string;
  "to": string;
  "totals": Array<StatementTotal>;
  "unpriced"?: UnpricedCalls;
  "written_off"?: Array<WriteOff> | null;
};

export type StatementLayout = {
  "depth"?: Integer;
  "entity_type"?: string;
  "group_by"?: string;
  "merge_models"?: boolean;
};

export type StatementLines = {
  "count": Integer;
  "first_seq": Integer | null;
  "hash": string;
  "last_seq": Integer | null;
  "late": Integer;
};

export type StatementSubtotal = {
  "amount": Integer;
  "cost": Integer;
  "group": string | null;
  "markup": Integer;
  "name": string;
};

export type StatementTotal = {
  "adjustments": Integer;
  "capability": string;
  "closing": Integer;
  "decimals": Integer;
  "opening": Integer;
  "total": Integer;
  "unit": string;
  "usage": Integer;
};

export type StatementUsage = {
  "booked_by"?: Array<string> | null;
  "charge"?: RowCharge;
  "entity": string | null;
  "events": Integer;
  "group"?: string;
  "model": string | null;
  "name": string;
  "usage": Record<string, Integer>;
};

export type Stop = {
  "code": string;
  "entity"?: string;
  "gateway_only"?: boolean;
  "reason": string;
  "short"?: boolean;
  "unallocated"?: boolean;
  "until"?: string;
};

export type StoppedBudget = {
  "entity": string;
  "limit": Integer;
  "member"?: string;
  "period": string;
  "used": Integer;
};

export type StoppedSpender = {
  "excess": Integer;
  "max": Integer;
  "name"?: string;
  "periods": Integer;
  "spender": string;
};

export type StoredPrices = {
  "created_at": string | null;
  "digest": string | null;
  "dropped": Integer;
  "effective_at": string | null;
  "ignored": Array<IgnoredPrice>;
  "models": Integer;
  "prices": unknown;
  "unpriced": Integer;
  "version": Integer | null;
  "warnings"?: Array<string> | null;
  "without_price"?: Array<string> | null;
};

export type SubjectValue = {
  "balances": Array<Balance>;
  "customer"?: string;
  "last_seen": string;
  "subject": string;
  "value": string;
};

export type Summary = {
  "balance": Integer | null;
  "budget"?: Balance;
  "capability": string;
  "frozen"?: boolean;
  "id": string;
  "metadata"?: Record<string, string>;
  "name": string;
  "period"?: UsagePeriod;
  "plan"?: string;
  "plan_name"?: string;
  "plan_status"?: string;
  "policies": Array<string>;
  "spend": Integer | null;
  "type": string;
  "utilization": number | null;
};

export type SummarySubscription = {
  "subscribed": boolean;
};

export type Sync = {
  "anchor"?: string;
  "archive_missing"?: boolean;
  "dry_run"?: boolean;
  "entities"?: Array<SyncEntity>;
  "name"?: string;
  "parent"?: string;
  "plan"?: string;
  "restore_archived"?: boolean;
  "take_from_others"?: boolean;
};

export type SyncChanges = {
  "archived": Array<string>;
  "created": Array<string>;
  "missing": Array<string>;
  "moved": Array<string>;
  "plan"?: string;
  "restored": Array<string>;
  "updated": Array<string>;
  "warnings"?: Array<string> | null;
};

export type SyncEntity = {
  "id": string;
  "metadata"?: Record<string, string>;
  "name"?: string;
  "parent"?: string;
  "type"?: string;
};

export type TOTP = {
  "secret": string;
  "uri": string;
};

export type Tax = {
  "name"?: string;
  "percent": string;
};

export type TeamBudget = {
  "limit": Integer;
  "period": string;
  "soft"?: boolean;
  "used": Integer;
};

export type TeamLimit = {
  "cadence": Cadence;
  "capability": string;
  "entity": string;
  "limit": Integer | null;
  "models"?: Array<string> | null;
};

export type TeamMember = {
  "member": Member;
  "outside": Array<OutsideKeys>;
};

export type TeamReport = {
  "items": Array<TeamSpend>;
  "remainder"?: MonthSpend;
  "truncated"?: boolean;
};

export type TeamSpend = {
  "archived"?: boolean;
  "budget"?: TeamBudget;
  "id": string;
  "leads": Array<string> | null;
  "name": string;
  "parent": string;
  "people": Integer;
  "spend"?: MonthSpend;
};

export type TimeZones = {
  "published_at": string;
  "release": string;
};

export type Token = {
  "account"?: string | null;
  "created_at"?: string;
  "created_by"?: Owner;
  "expires_at"?: string | null;
  "id"?: string;
  "name": string;
  "permissions"?: Array<string>;
  "role": "root" | "admin" | "auditor" | "service" | "backend" | "backup";
  "token"?: string;
};

export type TokenSaid = {
  "closed"?: boolean;
  "ok": boolean;
  "owner": Owner;
  "permissions": Array<string>;
};

export type ToolLists = {
  "allow"?: Array<string>;
  "block"?: Array<string>;
};

export type Top = {
  "groups": Integer;
  "items": Array<TopItem>;
  "movers"?: Array<TopItem> | null;
  "next": string | null;
  "overall"?: TopItem;
  "period"?: UsagePeriod;
  "remainder"?: TopItem;
  "rest": TopItem;
  "series": Array<TopBucket>;
  "total": TopItem;
  "warning"?: string;
};

export type TopBucket = {
  "amounts": Array<Integer>;
  "bucket": string;
  "overall"?: Integer;
  "rest": Integer;
  "total": Integer;
};

export type TopItem = {
  "before"?: EarlierSum;
  "booked_by"?: Array<string> | null;
  "events": Integer;
  "id": string | null;
  "kind"?: "member" | "key";
  "name": string;
  "owner"?: string;
  "usage": Record<string, Integer>;
};

export type TransferLeadership = {
  "to"?: string;
};

export type TreeRow = {
  "allocatable"?: Integer;
  "allocated"?: boolean;
  "assigned"?: Integer;
  "assignment": string;
  "available": Integer | null;
  "cadence": Cadence;
  "capability": string;
  "carried"?: Integer;
  "counting"?: boolean;
  "counts_from"?: string;
  "created_at"?: string;
  "credit_kept"?: Integer;
  "credit_remaining"?: Integer;
  "debt"?: Integer;
  "default"?: string;
  "depth": Integer;
  "enforcement": string;
  "entity": string;
  "forfeited"?: Integer;
  "guarantee_allocations"?: boolean;
  "id": string;
  "in_doubt": Integer;
  "leased": Record<string, Integer>;
  "limit": Integer | null;
  "limited_by"?: LimitingBudget;
  "low_balance"?: Integer;
  "models"?: Array<string> | null;
  "moved_at"?: string;
  "name": string;
  "next_expiry"?: CreditEvent;
  "next_renewal"?: CreditEvent;
  "operator_managed"?: boolean;
  "overage"?: Integer;
  "overassigned"?: boolean;
  "overdraft"?: Integer;
  "overdraft_limit"?: Integer;
  "parent": string | null;
  "period_start": string;
  "plan_paused"?: boolean;
  "policy"?: string;
  "raised"?: Integer;
  "refusing"?: boolean;
  "reserved": Integer;
  "resets_at": string | null;
  "scope": Array<string>;
  "set_aside"?: Integer;
  "spendable"?: Integer | null;
  "stopped"?: boolean;
  "subject"?: string;
  "type": string;
  "unallocated"?: Integer;
  "unallocated_used"?: Integer;
  "used": Integer;
  "utilization": number | null;
};

export type Trial = {
  "entities": Array<string>;
  "ip"?: string;
  "member"?: string;
  "model"?: string;
  "subjects"?: Record<string, string>;
  "usage"?: Record<string, Integer>;
};

export type Trust = {
  "audience": string;
  "claims"?: Record<string, string>;
  "created_at"?: string;
  "entity"?: string;
  "id"?: string;
  "issuer": string;
  "jwks"?: KeySet;
  "key"?: string;
  "member_claim"?: string;
  "signing_keys"?: Array<string>;
  "subjects"?: Record<string, string>;
  "unsafe"?: string;
  "updated_at"?: string;
  "warnings"?: Array<string> | null;
};

export type Unattributed = {
  "events": Integer;
  "items": Array<UnattributedSum>;
  "next": string | null;
  "unknown_names"?: Array<UnattributedSum> | null;
  "usage": Record<string, Integer>;
};

export type UnattributedSum = {
  "entity": string | null;
  "events": Integer;
  "usage": Record<string, Integer>;
};

export type Uncertain = {
  "events": Integer;
  "from": string;
  "reasons": Array<UncertainSum>;
  "truncated": boolean;
  "unpriced_models": Array<UncertainSum>;
  "usd": Integer;
};

export type UncertainSum = {
  "account": string;
  "events": Integer;
  "last_at": string;
  "model": string;
  "reason"?: string;
  "usd": Integer;
};

export type UnpricedCalls = {
  "allowed": Integer;
  "calls": Integer;
  "models"?: Array<string> | null;
};

export type UsableModel = {
  "input": Integer | null;
  "model": string;
  "output": Integer | null;
  "path": string;
};

export type UsableModels = {
  "items": Array<UsableModel>;
  "messages": boolean;
  "policies": Array<ModelLists>;
  "served": Array<string>;
};

export type UsageChange = {
  "base_from": string;
  "base_to": string;
  "base_usd": Integer;
  "drivers": Array<SpendDriver>;
  "from": string;
  "to": string;
  "usd": Integer;
};

export type UsagePeriod = {
  "cadence"?: Cadence;
  "customer"?: string;
  "end": string;
  "of_plan"?: boolean;
  "start": string;
};

export type UsageSubjects = {
  "names": Array<string>;
};

export type UsageSum = {
  "bucket": string;
  "events": Integer;
  "group": Record<string, string | null>;
  "usage": Record<string, Integer>;
};

export type VerifiedRows = {
  "budgets": Integer;
  "credits"?: Integer;
  "events": Integer;
  "index_rows": Integer;
  "statements": Integer;
  "sums": Integer;
};

export type VerifyProgress = {
  "done": Integer;
  "total": Integer;
};

export type VerifyReport = {
  "progress"?: VerifyProgress;
  "result"?: LedgerVerification;
};

export type Warning = {
  "capability": string;
  "code": WarningCode;
  "entity": string;
  "limit": Integer;
  "used": Integer;
};

export type WarningCode = "entity_foreign" | "entity_unknown" | "model_unpriced" | "soft_limit_exceeded";

export type WouldRefuse = {
  "above_customer"?: boolean;
  "bound_to"?: string;
  "code": string;
  "denied_by"?: Denial;
  "detail"?: string;
  "foreign"?: boolean;
  "message"?: string;
  "policy"?: string;
};

export type Write = {
  "body"?: unknown;
  "create_only"?: boolean;
  "from"?: unknown;
  "method": "PUT" | "PATCH" | "POST" | "DELETE";
  "only"?: Array<string> | null;
  "path": string;
};

export type WriteOff = {
  "first_at": string;
  "from_seq": Integer;
  "last_at": string;
  "through_seq": Integer;
};

export type WriteOffRequest = {
  "reason": string;
  "segment": string;
};

export type WriteResult = {
  "action": "create" | "change" | "delete" | "none";
  "id": string;
  "name": string;
  "resource": string;
  "title"?: string;
};

export type WriteWarning = {
  "code": string;
  "detail": string;
  "expected"?: boolean;
  "keepable"?: boolean;
  "of_callers"?: boolean;
};
