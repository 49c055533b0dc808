# Code generated from the OpenAPI document. DO NOT EDIT.
"""The control plane's JSON."""

from typing import Any, Literal, NotRequired, TypedDict

Acceptance = TypedDict("Acceptance", {
    "code": NotRequired[str],
    "name": NotRequired[str],
    "password": NotRequired[str],
    "token": str,
})

SignInRule = TypedDict("SignInRule", {
    "require": NotRequired[Literal["", "oidc", "second_factor"]],
})

Account = TypedDict("Account", {
    "created_at": NotRequired[str],
    "currency": NotRequired[str],
    "detect_subjects": NotRequired[bool],
    "embed_origins": NotRequired[list[str]],
    "end_user_header": NotRequired[str],
    "frozen": NotRequired[bool],
    "help_text": NotRequired[str],
    "help_url": NotRequired[str],
    "id": NotRequired[str],
    "member_header": NotRequired[str],
    "name": NotRequired[str],
    "pseudonymize": NotRequired[list[str]],
    "purge_at": NotRequired[str],
    "refuse_unknown_entities": NotRequired[bool],
    "sign_in": NotRequired[SignInRule],
    "timezone": NotRequired[str],
    "timezone_rules": NotRequired[str],
    "updated_at": NotRequired[str],
    "warnings": NotRequired[list[str]],
})

CadenceObject = TypedDict("CadenceObject", {
    "anchor": NotRequired[str],
    "count": NotRequired[int],
    "every": Literal["minute", "hour", "day", "week", "month", "quarter", "year", "never"],
    "timezone": NotRequired[str],
})

Cadence = Literal["minute", "hour", "day", "week", "month", "quarter", "year", "never"] | CadenceObject

CreditGrant = TypedDict("CreditGrant", {
    "amount": int,
    "as_of": NotRequired[str],
    "created_at": NotRequired[str],
    "debited": NotRequired[int],
    "ends_at": NotRequired[str],
    "expired": NotRequired[int],
    "expires_at": NotRequired[str],
    "granted": NotRequired[int],
    "id": NotRequired[str],
    "of_plan": NotRequired[bool],
    "overage_until": NotRequired[str],
    "price": NotRequired[float],
    "priority": NotRequired[int],
    "reason": NotRequired[str],
    "remaining": NotRequired[int],
    "renews": NotRequired[Cadence],
    "renews_at": NotRequired[str],
    "status": NotRequired[Literal["active", "depleted", "expired", "voided"]],
    "used": NotRequired[int],
    "voided": NotRequired[int],
    "warning": NotRequired[str],
})

CreditEvent = TypedDict("CreditEvent", {
    "amount": int,
    "at": str,
    "timezone": NotRequired[str],
})

Granted = TypedDict("Granted", {
    "amount": int,
    "until": str,
})

Allowance = TypedDict("Allowance", {
    "approval_limit": NotRequired[int],
    "assignment": NotRequired[str],
    "capability": str,
    "credit_grants": NotRequired[list[CreditGrant] | None],
    "credit_remaining": NotRequired[int],
    "debt": NotRequired[int],
    "decimals": NotRequired[int],
    "every": NotRequired[str],
    "leads_may_add": NotRequired[int],
    "limit": NotRequired[int],
    "may_give": NotRequired[bool],
    "may_lower": NotRequired[bool],
    "models": NotRequired[list[str] | None],
    "name": str,
    "next_expiry": NotRequired[CreditEvent],
    "next_renewal": NotRequired[CreditEvent],
    "of": Literal["key", "parent", "member", "shared"],
    "overage": NotRequired[int],
    "overdraft": NotRequired[int],
    "plan_paused": NotRequired[bool],
    "raises": NotRequired[list[Granted] | None],
    "remaining": int | None,
    "reserved": NotRequired[int],
    "resets_at": str | None,
    "soft": NotRequired[bool],
    "unmet": NotRequired[bool],
    "used": NotRequired[int],
})

RecentCall = TypedDict("RecentCall", {
    "at": str,
    "event_id": str,
    "key_name": str,
    "model": str,
    "usage": dict[str, int],
})

CarryOver = TypedDict("CarryOver", {
    "debt": NotRequired[bool],
    "max": int,
})

Budget = TypedDict("Budget", {
    "alert_thresholds": NotRequired[list[int]],
    "assignment": NotRequired[str],
    "cadence": Cadence,
    "capability": str,
    "carry_over": NotRequired[CarryOver | None],
    "default": NotRequired[str],
    "enforcement": NotRequired[Literal["hard", "soft"]],
    "limit": int | None,
    "low_balance": NotRequired[int],
    "models": NotRequired[list[str] | None],
})

Owner = TypedDict("Owner", {
    "email": str,
    "id": str,
    "ledger_email": NotRequired[str],
    "name": str,
})

Stop = TypedDict("Stop", {
    "code": str,
    "entity": NotRequired[str],
    "gateway_only": NotRequired[bool],
    "reason": str,
    "short": NotRequired[bool],
    "unallocated": NotRequired[bool],
    "until": NotRequired[str],
})

Key = TypedDict("Key", {
    "budgets": NotRequired[list[Budget]],
    "created_at": NotRequired[str],
    "customer_managed": NotRequired[bool],
    "disabled_by_lead": NotRequired[bool],
    "entity": NotRequired[str],
    "expires_at": NotRequired[str | None],
    "hint": NotRequired[str],
    "id": NotRequired[str],
    "last_used_at": NotRequired[str | None],
    "leads_may_raise": NotRequired[list[str] | None],
    "leads_may_rotate": NotRequired[bool],
    "member": NotRequired[str | None],
    "name": NotRequired[str],
    "old_secrets_until": NotRequired[str | None],
    "old_secrets_used_at": NotRequired[str],
    "outlives_policy": NotRequired[bool],
    "own": NotRequired[bool],
    "owner": NotRequired[Owner],
    "owner_status": NotRequired[Literal["suspended", "removed"]],
    "owner_without_role": NotRequired[bool],
    "parent": NotRequired[str],
    "policies": NotRequired[list[str]],
    "rotated_at": NotRequired[str | None],
    "rotation_renews": NotRequired[bool],
    "secret": NotRequired[str],
    "sign_in": NotRequired[bool],
    "status": NotRequired[Literal["active", "archived", "disabled", "expired", "revoked"]],
    "stop": NotRequired[Stop],
    "updated_at": NotRequired[str],
    "warnings": NotRequired[list[str] | None],
})

KeyPlace = TypedDict("KeyPlace", {
    "id": str,
    "name": str,
    "type": str,
})

Spend = TypedDict("Spend", {
    "events_month": NotRequired[int],
    "events_today": NotRequired[int],
    "month": dict[str, int],
    "today": dict[str, int],
})

HomeKey = TypedDict("HomeKey", {
    "budgets": list[Allowance],
    "children": int,
    "key": Key,
    "place": KeyPlace,
    "remaining": NotRequired[int],
    "spend": Spend,
})

EarlierSum = TypedDict("EarlierSum", {
    "events": int,
    "usage": dict[str, int],
})

TopItem = TypedDict("TopItem", {
    "before": NotRequired[EarlierSum],
    "booked_by": NotRequired[list[str] | None],
    "events": int,
    "id": str | None,
    "kind": NotRequired[Literal["member", "key"]],
    "name": str,
    "owner": NotRequired[str],
    "usage": dict[str, int],
})

UsagePeriod = TypedDict("UsagePeriod", {
    "cadence": NotRequired[Cadence],
    "customer": NotRequired[str],
    "end": str,
    "of_plan": NotRequired[bool],
    "start": str,
})

TopBucket = TypedDict("TopBucket", {
    "amounts": list[int],
    "bucket": str,
    "overall": NotRequired[int],
    "rest": int,
    "total": int,
})

Top = TypedDict("Top", {
    "groups": int,
    "items": list[TopItem],
    "movers": NotRequired[list[TopItem] | None],
    "next": str | None,
    "overall": NotRequired[TopItem],
    "period": NotRequired[UsagePeriod],
    "remainder": NotRequired[TopItem],
    "rest": TopItem,
    "series": list[TopBucket],
    "total": TopItem,
    "warning": NotRequired[str],
})

MemberLimit = TypedDict("MemberLimit", {
    "budget": Budget,
    "entity": str,
    "moved": NotRequired[int],
    "policy": NotRequired[str],
    "subject": NotRequired[str],
    "team": NotRequired[str],
})

UsableModel = TypedDict("UsableModel", {
    "input": int | None,
    "model": str,
    "output": int | None,
    "path": str,
})

ModelLists = TypedDict("ModelLists", {
    "allow": NotRequired[list[str]],
    "block": NotRequired[list[str]],
})

UsableModels = TypedDict("UsableModels", {
    "items": list[UsableModel],
    "messages": bool,
    "policies": list[ModelLists],
    "served": list[str],
})

RefusedCall = TypedDict("RefusedCall", {
    "amount": int,
    "model": NotRequired[str],
})

PendingRequest = TypedDict("PendingRequest", {
    "amount": int,
    "approvers": list[str] | None,
    "budget_name": str,
    "call": NotRequired[RefusedCall],
    "capability": str,
    "decimals": int,
    "id": str,
})

RefusedBudget = TypedDict("RefusedBudget", {
    "assignment": NotRequired[str],
    "cadence": Cadence,
    "capability": str,
    "credit_remaining": NotRequired[int],
    "debt": NotRequired[int],
    "decimals": NotRequired[int],
    "default": NotRequired[str],
    "entity": str,
    "has_bookings": NotRequired[bool],
    "limit": int,
    "models": NotRequired[list[str] | None],
    "name": NotRequired[str],
    "next_expiry": NotRequired[CreditEvent],
    "next_renewal": NotRequired[CreditEvent],
    "output_limits": NotRequired[int],
    "overage": NotRequired[int],
    "overdraft": NotRequired[int],
    "own": NotRequired[int],
    "plan_paused": NotRequired[bool],
    "raised": NotRequired[int],
    "requested": int,
    "reserved": int,
    "resets_at": str | None,
    "scope": list[str] | None,
    "standing": NotRequired[int],
    "subject": NotRequired[str],
    "type": str,
    "unallocated": NotRequired[bool],
    "used": int,
})

RefusedCheck = TypedDict("RefusedCheck", {
    "at": str,
    "bound_to": str | None,
    "code": str,
    "denied_by": RefusedBudget | None,
    "detail": str | None,
    "entities": list[str],
    "group": NotRequired[str],
    "key": str | None,
    "member": NotRequired[str],
    "message": NotRequired[str],
    "model": str | None,
    "node": str,
    "observed": bool,
    "policy": str | None,
    "provider": NotRequired[str],
    "request_id": NotRequired[str],
    "requested": dict[str, int],
    "subjects": NotRequired[dict[str, str]],
})

Activity = TypedDict("Activity", {
    "budgets": list[Allowance],
    "calls": list[RecentCall],
    "keys": list[HomeKey],
    "last_30_days": Top,
    "limits": NotRequired[list[MemberLimit]],
    "member": Owner,
    "models": UsableModels,
    "pending_requests": list[PendingRequest],
    "places": list[KeyPlace],
    "refusals": list[RefusedCheck],
    "remaining": NotRequired[Allowance],
    "spend": Spend,
    "stop": NotRequired[Stop],
})

Actor = TypedDict("Actor", {
    "id": str,
    "name": str,
    "type": Literal["token", "member", "key", "node", "provider"],
})

Adjustment = TypedDict("Adjustment", {
    "counts_as": NotRequired[dict[str, int]],
    "dry_run": NotRequired[bool],
    "event_id": str,
    "event_seq": NotRequired[int],
    "id": NotRequired[str],
    "kind": Literal["void", "adjust", "reprice"],
    "price_version": NotRequired[int],
    "reason": NotRequired[str],
    "seq": NotRequired[int | None],
    "usage": NotRequired[dict[str, int]],
})

Alert = TypedDict("Alert", {
    "also": NotRequired[list[int]],
    "ancestors": NotRequired[list[str] | None],
    "assignment": NotRequired[str],
    "at": str,
    "cadence": NotRequired[Cadence],
    "capability": NotRequired[str],
    "customer": NotRequired[str],
    "customer_name": NotRequired[str],
    "default": NotRequired[str],
    "details": NotRequired[Any],
    "enforcement": NotRequired[str],
    "entity": str,
    "event": str,
    "exhausted_at": NotRequired[str],
    "has_bookings": NotRequired[bool],
    "limit": NotRequired[int],
    "models": NotRequired[list[str] | None],
    "period_start": NotRequired[str],
    "resets_at": NotRequired[str],
    "scope": NotRequired[list[str] | None],
    "seq": int,
    "subject": NotRequired[str],
    "target": NotRequired[str],
    "target_name": NotRequired[str],
    "threshold": NotRequired[int],
    "unallocated": NotRequired[bool],
    "url": NotRequired[str],
    "used": NotRequired[int],
})

AliasWithoutSpare = TypedDict("AliasWithoutSpare", {
    "alias": str,
    "command": NotRequired[str],
    "detail": str,
    "model": str,
    "spare": NotRequired[str],
    "spare_own": NotRequired[bool],
})

Approval = TypedDict("Approval", {
    "amount": NotRequired[int],
    "until": NotRequired[str],
})

Assignment = TypedDict("Assignment", {
    "alert_thresholds": NotRequired[list[int]],
    "backfill": NotRequired[bool],
    "cadence": Cadence,
    "capability": str,
    "carry_over": NotRequired[CarryOver],
    "created_at": NotRequired[str],
    "customer_managed": NotRequired[bool],
    "default": NotRequired[str],
    "enforcement": NotRequired[Literal["hard", "soft"]],
    "entity": str,
    "from_export": NotRequired[bool],
    "guarantee_allocations": NotRequired[bool],
    "id": NotRequired[str],
    "limit": int | None,
    "low_balance": NotRequired[int],
    "mode": NotRequired[Literal["cap", "allocated"]],
    "models": NotRequired[list[str] | None],
    "operator_managed": NotRequired[bool],
    "policy": NotRequired[str],
    "scope": NotRequired[list[str]],
    "subject": NotRequired[str],
    "updated_at": NotRequired[str],
    "warnings": NotRequired[list[str] | None],
})

Assignments = TypedDict("Assignments", {
    "assignments": list[Assignment],
})

Attempt = TypedDict("Attempt", {
    "answer": str,
    "at": str,
    "status": int,
    "took_ms": int,
})

ChangeWords = TypedDict("ChangeWords", {
    "from": str,
    "setting": str,
    "to": str,
})

AuditEntry = TypedDict("AuditEntry", {
    "account": str | None,
    "account_hash": str | None,
    "account_seq": int | None,
    "action": str,
    "actor": Actor,
    "agent": str,
    "at": str,
    "author": NotRequired[str],
    "changes": NotRequired[list[ChangeWords] | None],
    "count": int,
    "from": Any,
    "hash": str,
    "index": int,
    "ip": str,
    "names": NotRequired[dict[str, str]],
    "outcome": Literal["ok", "refused"],
    "reason": str,
    "sentence": NotRequired[str],
    "seq": int,
    "target": str,
    "title": NotRequired[str],
    "to": Any,
})

AuditVerification = TypedDict("AuditVerification", {
    "broken_at": int | None,
    "entries": int,
    "valid": bool,
})

BackupReport = TypedDict("BackupReport", {
    "bytes": NotRequired[int],
    "error": NotRequired[str],
    "location": str,
})

BackupStatus = TypedDict("BackupStatus", {
    "bytes": int,
    "error": str,
    "failures": int,
    "last_failure_at": str | None,
    "last_success_at": str | None,
    "location": str,
})

Balance = TypedDict("Balance", {
    "allocatable": NotRequired[int],
    "allocated": NotRequired[bool],
    "assigned": NotRequired[int],
    "assignment": str,
    "available": int | None,
    "cadence": Cadence,
    "capability": str,
    "carried": NotRequired[int],
    "counting": NotRequired[bool],
    "counts_from": NotRequired[str],
    "credit_kept": NotRequired[int],
    "credit_remaining": NotRequired[int],
    "debt": NotRequired[int],
    "default": NotRequired[str],
    "enforcement": str,
    "entity": str,
    "forfeited": NotRequired[int],
    "guarantee_allocations": NotRequired[bool],
    "in_doubt": int,
    "leased": dict[str, int],
    "limit": int | None,
    "low_balance": NotRequired[int],
    "models": NotRequired[list[str] | None],
    "next_expiry": NotRequired[CreditEvent],
    "next_renewal": NotRequired[CreditEvent],
    "operator_managed": NotRequired[bool],
    "overage": NotRequired[int],
    "overassigned": NotRequired[bool],
    "overdraft": NotRequired[int],
    "overdraft_limit": NotRequired[int],
    "period_start": str,
    "plan_paused": NotRequired[bool],
    "policy": NotRequired[str],
    "raised": NotRequired[int],
    "refusing": NotRequired[bool],
    "reserved": int,
    "resets_at": str | None,
    "scope": list[str],
    "set_aside": NotRequired[int],
    "subject": NotRequired[str],
    "unallocated": NotRequired[int],
    "unallocated_used": NotRequired[int],
    "used": int,
})

PositionGrant = TypedDict("PositionGrant", {
    "ended": NotRequired[bool],
    "expired": NotRequired[int],
    "granted": int,
    "id": str,
    "of_plan": NotRequired[bool],
    "priority": int,
    "remaining": int,
    "renews": NotRequired[bool],
    "until": NotRequired[str],
    "void": NotRequired[bool],
})

PositionDebit = TypedDict("PositionDebit", {
    "amount": int,
    "id": str,
})

PositionRefund = TypedDict("PositionRefund", {
    "amount": int,
    "at": str,
    "called_at": str,
})

PositionOverage = TypedDict("PositionOverage", {
    "overage": int,
    "start": str,
})

PositionPlan = TypedDict("PositionPlan", {
    "granted": int,
    "next_allowance": int,
    "overage_limit": NotRequired[int],
    "paused": NotRequired[bool],
    "period_end": str,
    "plan": str,
    "quantity": int,
    "roll_over": NotRequired[int],
})

CreditPosition = TypedDict("CreditPosition", {
    "account": str,
    "archived": NotRequired[bool],
    "at": str,
    "balance": int,
    "capability": str,
    "cluster": str,
    "debits": NotRequired[int],
    "entity": str,
    "grants": list[PositionGrant],
    "ids_since": NotRequired[str],
    "latest_debits": NotRequired[list[PositionDebit] | None],
    "latest_refunds": NotRequired[list[PositionRefund] | None],
    "models": NotRequired[list[str] | None],
    "overages": NotRequired[list[PositionOverage] | None],
    "overdraft_limit": NotRequired[int],
    "plan": NotRequired[PositionPlan],
    "scope": NotRequired[list[str] | None],
    "subject": NotRequired[str],
    "used": int,
})

BalanceComparison = TypedDict("BalanceComparison", {
    "dry_run": NotRequired[bool],
    "positions": list[CreditPosition] | None,
})

BalanceDifference = TypedDict("BalanceDifference", {
    "account": str,
    "capability": str,
    "detail": NotRequired[str],
    "entity": str,
    "gained": NotRequired[int],
    "missing": NotRequired[int],
    "problem": NotRequired[Literal["no_customer", "no_budget", "grant_refused", "archived", "other_plan", "more_overage", "lost_refund", "no_renewal", "lower_limit", "earlier_expiry"]],
    "returned": NotRequired[int],
    "subject": NotRequired[str],
})

Bill = TypedDict("Bill", {
    "aliases": NotRequired[list[str] | None],
    "cost_unit": NotRequired[Literal["usd", "cent", "micro", "nano"]],
    "csv": NotRequired[str],
    "date_format": NotRequired[str],
    "decimal": NotRequired[Literal["point", "comma"]],
    "delimiter": NotRequired[Literal["comma", "semicolon", "tab"]],
    "exchange_rates": NotRequired[list[str] | None],
    "file": NotRequired[str],
    "map": NotRequired[list[str] | None],
    "only": NotRequired[list[str] | None],
    "providers": NotRequired[list[str] | None],
    "timezone": NotRequired[str],
    "tolerance": NotRequired[str],
})

BillAmounts = TypedDict("BillAmounts", {
    "capability": str,
    "difference": str,
    "ours": str,
    "theirs": str,
})

BillDifference = TypedDict("BillDifference", {
    "amounts": BillAmounts,
    "day": str,
    "from": str,
    "model": str,
    "only": NotRequired[Literal["ours", "theirs"]],
    "our_models": list[str],
    "to": str,
})

BillImport = TypedDict("BillImport", {
    "clear": NotRequired[bool],
    "cost_unit": NotRequired[Literal["usd", "cent", "micro", "nano"]],
    "credit_price": NotRequired[str],
    "date_format": NotRequired[str],
    "decimal": NotRequired[Literal["point", "comma"]],
    "dry_run": NotRequired[bool],
    "exchange_rates": NotRequired[list[str] | None],
    "exempt": NotRequired[bool],
    "file": NotRequired[str],
    "file_name": NotRequired[str],
    "from": NotRequired[str],
    "logins": NotRequired[dict[str, str]],
    "map": NotRequired[list[str] | None],
    "report": NotRequired[str],
    "to": NotRequired[str],
    "vendor": NotRequired[str],
    "where": NotRequired[list[str] | None],
})

BillRow = TypedDict("BillRow", {
    "day": NotRequired[str],
    "member": str,
    "model": NotRequired[str],
    "usd": int,
})

BillRows = TypedDict("BillRows", {
    "count": int,
    "items": list[BillRow],
    "usd": int,
})

Bindings = TypedDict("Bindings", {
    "customers": NotRequired[list[str] | None],
    "entities": NotRequired[list[str]],
    "keys": NotRequired[list[str]],
    "locked": NotRequired[list[str] | None],
    "warnings": NotRequired[list[str] | None],
})

BookedBill = TypedDict("BookedBill", {
    "exempt": NotRequired[bool],
    "id": str,
    "imported_at": str,
    "known_through": NotRequired[str],
    "unfinished": NotRequired[str],
    "vendor": str,
})

CacheGroup = TypedDict("CacheGroup", {
    "cheaper_lifetime": NotRequired[str],
    "excess_usd": int,
    "id": str | None,
    "judged_usd": int,
    "missed_tokens": int,
    "misses": int,
    "name": NotRequired[str],
    "usd": int,
    "usd_with_1h": int,
    "usd_with_5m": int,
})

CacheMiss = TypedDict("CacheMiss", {
    "at": str,
    "cause": str,
    "excess_usd": int,
    "key": NotRequired[str],
    "member": NotRequired[str],
    "missed_tokens": int,
    "model": str,
    "provider": NotRequired[str],
    "seq": int,
})

CacheUsage = TypedDict("CacheUsage", {
    "calls": NotRequired[list[CacheMiss] | None],
    "groups": int,
    "items": list[CacheGroup],
    "pending_lines": int,
    "total": CacheGroup,
})

RateException = TypedDict("RateException", {
    "models": list[str],
    "rate": str,
})

FromCost = TypedDict("FromCost", {
    "exceptions": NotRequired[list[RateException] | None],
    "rate": NotRequired[str],
})

Capability = TypedDict("Capability", {
    "builtin": NotRequired[bool],
    "decimals": NotRequired[int],
    "feature_rates": NotRequired[dict[str, str]],
    "from_cost": NotRequired[FromCost],
    "id": str,
    "unit": str,
    "warnings": NotRequired[list[str]],
})

Capabilities = TypedDict("Capabilities", {
    "capabilities": list[Capability],
})

CapacityLimit = TypedDict("CapacityLimit", {
    "account": NotRequired[str],
    "fix": str,
    "id": NotRequired[str],
    "limit": str,
    "max": int,
    "summary": str,
    "used": int,
})

Capacity = TypedDict("Capacity", {
    "limits": list[CapacityLimit],
})

ChainRow = TypedDict("ChainRow", {
    "allowed": bool,
    "cadence": Cadence,
    "capability": str,
    "default": NotRequired[str],
    "enforcement": str,
    "entity": str,
    "limit": int | None,
    "models": NotRequired[list[str] | None],
    "parent": str | None,
    "period_start": str,
    "raised": NotRequired[int],
    "remaining": int | None,
    "reserved": int,
    "resets_at": str | None,
    "scope": list[str] | None,
    "subject": NotRequired[str],
    "type": str,
    "unallocated": NotRequired[bool],
    "used": int,
})

Channel = TypedDict("Channel", {
    "created_at": NotRequired[str],
    "dropped": NotRequired[int],
    "dropped_at": NotRequired[str],
    "entity": NotRequired[str | None],
    "events": NotRequired[list[str]],
    "failing": NotRequired[str],
    "id": NotRequired[str],
    "pending": NotRequired[int],
    "reason": NotRequired[str],
    "secret": NotRequired[str],
    "status": NotRequired[Literal["active", "disabled"]],
    "to": NotRequired[list[str] | None],
    "to_concerned": NotRequired[bool],
    "type": Literal["webhook", "slack", "email"],
    "updated_at": NotRequired[str],
    "url": NotRequired[str],
    "warnings": NotRequired[list[str] | None],
})

DecisionCode = Literal["account_frozen", "budget_exhausted", "entity_archived", "entity_blocked", "entity_unknown", "exceeds_limit", "ip_blocked", "key_disabled", "key_expired", "key_revoked", "key_unknown", "member_blocked", "model_blocked", "model_unpriced", "ok", "provider_blocked", "rate_limited", "tier_blocked", "too_many_subjects", "tool_blocked", "ungoverned", "unavailable"]

Denial = TypedDict("Denial", {
    "cadence": Cadence,
    "capability": str,
    "credit_remaining": NotRequired[int],
    "decimals": NotRequired[int],
    "default": NotRequired[str],
    "entity": str,
    "has_bookings": NotRequired[bool],
    "limit": int,
    "models": NotRequired[list[str] | None],
    "name": NotRequired[str],
    "next_expiry": NotRequired[CreditEvent],
    "next_renewal": NotRequired[CreditEvent],
    "output_limits": NotRequired[int],
    "overdraft": NotRequired[int],
    "own": NotRequired[int],
    "plan_paused": NotRequired[bool],
    "raised": NotRequired[int],
    "requested": int,
    "reserved": int,
    "resets_at": str | None,
    "scope": list[str] | None,
    "standing": NotRequired[int],
    "subject": NotRequired[str],
    "type": str,
    "unallocated": NotRequired[bool],
    "used": int,
})

ToolLists = TypedDict("ToolLists", {
    "allow": NotRequired[list[str]],
    "block": NotRequired[list[str]],
})

WarningCode = Literal["entity_foreign", "entity_unknown", "model_unpriced", "soft_limit_exceeded"]

Warning = TypedDict("Warning", {
    "capability": str,
    "code": WarningCode,
    "entity": str,
    "limit": int,
    "used": int,
})

WouldRefuse = TypedDict("WouldRefuse", {
    "above_customer": NotRequired[bool],
    "bound_to": NotRequired[str],
    "code": str,
    "denied_by": NotRequired[Denial],
    "detail": NotRequired[str],
    "foreign": NotRequired[bool],
    "message": NotRequired[str],
    "policy": NotRequired[str],
})

CheckResponse = TypedDict("CheckResponse", {
    "above_customer": NotRequired[bool],
    "account": NotRequired[str],
    "allow_unpriced": NotRequired[bool],
    "allowed": bool,
    "ample": NotRequired[bool],
    "bound_to": NotRequired[str],
    "chain": NotRequired[list[ChainRow] | None],
    "code": DecisionCode,
    "concurrency_limited": NotRequired[bool],
    "costly_reasoning": NotRequired[bool],
    "denied_by": NotRequired[Denial],
    "derived": NotRequired[dict[str, int]],
    "detail": NotRequired[str],
    "estimate_limited": NotRequired[bool],
    "expires_at": NotRequired[str],
    "fallback": NotRequired[str],
    "foreign": NotRequired[bool],
    "guardrails": NotRequired[list[str] | None],
    "headroom": NotRequired[int],
    "help": NotRequired[str],
    "holds": NotRequired[str],
    "index": NotRequired[int],
    "key": NotRequired[str],
    "limits_providers": NotRequired[bool],
    "lists_providers": NotRequired[bool],
    "message": NotRequired[str],
    "observed_guardrails": NotRequired[list[str] | None],
    "other_credits": NotRequired[bool],
    "output_limit_reserved": NotRequired[bool],
    "owner": NotRequired[str],
    "policy": NotRequired[str],
    "priced": NotRequired[bool],
    "refuse_unpriced_tools": NotRequired[bool],
    "remaining": NotRequired[dict[str, int]],
    "request_url": NotRequired[str],
    "reservation": NotRequired[str],
    "retry_after_ms": NotRequired[int],
    "strict": NotRequired[bool],
    "tool_lists": NotRequired[list[ToolLists] | None],
    "warnings": NotRequired[list[Warning] | None],
    "would_refuse": NotRequired[WouldRefuse],
})

Grouping = TypedDict("Grouping", {
    "by": str,
    "entity_type": NotRequired[str],
})

RoleChoice = TypedDict("RoleChoice", {
    "entity": NotRequired[str],
    "role": str,
    "types": list[str],
})

Choices = TypedDict("Choices", {
    "groupings": NotRequired[list[Grouping]],
    "max_key_days": NotRequired[int],
    "roles": NotRequired[list[RoleChoice]],
})

ClosedAccount = TypedDict("ClosedAccount", {
    "account": str,
    "name": str,
    "providers": NotRequired[list[str]],
    "reason": str,
})

ClosedPeriod = TypedDict("ClosedPeriod", {
    "capability": str,
    "closed_at": str,
    "end": str,
    "entity": str,
    "expired": int,
    "granted": int,
    "id": str,
    "overage": int,
    "overage_charge": NotRequired[float],
    "plan": str,
    "price": NotRequired[float],
    "quantity": int,
    "restored": NotRequired[bool],
    "rolled_in": int,
    "rolled_over": int,
    "start": str,
    "used": int,
})

LostNode = TypedDict("LostNode", {
    "from": str,
    "node": str,
    "removed_at": str,
    "to": str,
})

ClusterNode = TypedDict("ClusterNode", {
    "address": str,
    "applied": int,
    "clock_offset_ms": NotRequired[int],
    "cluster_version": int | None,
    "disk_write_ms": NotRequired[int],
    "id": str,
    "in_doubt": dict[str, int],
    "in_doubt_chargeable": NotRequired[dict[str, int]],
    "in_doubt_lasting": NotRequired[dict[str, int]],
    "last_heard": str | None,
    "leader": bool,
    "removing": NotRequired[bool],
    "session": int,
    "status": Literal["live", "dead", "drained", "removed"],
    "voter": bool,
})

SegmentCopies = TypedDict("SegmentCopies", {
    "checked_at": str | None,
    "short": int,
    "total": int,
    "unavailable": int,
})

TimeZones = TypedDict("TimeZones", {
    "published_at": str,
    "release": str,
})

Cluster = TypedDict("Cluster", {
    "applied": int,
    "cluster_version": int,
    "commit": int,
    "discarded_secrets": NotRequired[list[str] | None],
    "drill": NotRequired[bool],
    "id": str,
    "leader": str | None,
    "lost": NotRequired[list[LostNode] | None],
    "members": list[ClusterNode],
    "node": str,
    "paused_retentions": NotRequired[list[str] | None],
    "periods_held_until": NotRequired[str],
    "segments": NotRequired[SegmentCopies],
    "state": str,
    "term": int,
    "time_zones": NotRequired[TimeZones],
})

Contribution = TypedDict("Contribution", {
    "bound_to": str,
    "decides": bool,
    "policy": str,
    "value": Any,
})

CostReport = TypedDict("CostReport", {
    "admin_key": NotRequired[str],
    "base_url": NotRequired[str],
    "id": NotRequired[str],
    "kind": Literal["openai", "anthropic"],
    "last_run_at": NotRequired[str],
    "models": NotRequired[list[str] | None],
    "providers": NotRequired[list[str] | None],
    "status": NotRequired[Literal["pending", "matches", "differs", "failed"]],
    "tolerance": NotRequired[str],
    "warnings": NotRequired[list[str] | None],
})

CostReportModel = TypedDict("CostReportModel", {
    "amounts": BillAmounts,
    "model": str,
})

CostReportDay = TypedDict("CostReportDay", {
    "amounts": BillAmounts,
    "day": str,
    "models": list[CostReportModel],
    "status": Literal["matches", "differs", "settling"],
})

CostReportRun = TypedDict("CostReportRun", {
    "at": str,
    "days": list[CostReportDay],
    "error": NotRequired[str],
    "number": int,
    "status": Literal["matches", "differs", "failed"],
    "unrecorded": str,
})

CreditDebit = TypedDict("CreditDebit", {
    "amount": int,
    "created_at": NotRequired[str],
    "grant": NotRequired[str],
    "id": NotRequired[str],
    "reason": NotRequired[str],
})

RevenueCredits = TypedDict("RevenueCredits", {
    "capability": str,
    "closing": int,
    "expired": int,
    "granted": int,
    "opening": int,
    "taken_back": int,
    "used": int,
    "used_free": int,
    "used_unpriced": int,
})

RevenueRow = TypedDict("RevenueRow", {
    "cost": NotRequired[float],
    "credits": NotRequired[RevenueCredits],
    "customer": NotRequired[str],
    "deferred": NotRequired[float],
    "earned": NotRequired[float],
    "id": str,
    "lapsed": NotRequired[float],
    "margin": NotRequired[float],
    "name": NotRequired[str],
    "open_overage": NotRequired[float],
    "opening": NotRequired[float],
    "prices": Literal["known", "partly_unknown", "unknown"],
    "reason": NotRequired[str],
    "revenue": NotRequired[float],
    "sold": NotRequired[float],
    "taken_back": NotRequired[float],
    "total_margin": NotRequired[float],
})

CreditRevenue = TypedDict("CreditRevenue", {
    "by": str,
    "currency": str,
    "items": list[RevenueRow],
    "month": str,
    "next": str | None,
    "notes": NotRequired[list[str] | None],
    "rows": int,
    "total": RevenueRow,
    "warnings": NotRequired[list[str] | None],
})

CreditStatement = TypedDict("CreditStatement", {
    "assignment": str,
    "capability": str,
    "closing": int,
    "debited": NotRequired[int],
    "deleted": NotRequired[bool],
    "entity": str,
    "expired": int,
    "granted": int,
    "month": str,
    "opening": int,
    "subject": NotRequired[str],
    "used": int,
    "voided": int,
})

TeamLimit = TypedDict("TeamLimit", {
    "cadence": Cadence,
    "capability": str,
    "entity": str,
    "limit": int | None,
    "models": NotRequired[list[str] | None],
})

Default = TypedDict("Default", {
    "approval_limits": NotRequired[dict[str, int]],
    "backfill": NotRequired[bool],
    "budgets": list[Budget],
    "created_at": NotRequired[str],
    "customer_managed": NotRequired[bool | None],
    "id": NotRequired[str],
    "idle_days": NotRequired[int],
    "max": NotRequired[int],
    "subject": NotRequired[str],
    "team_limits": NotRequired[list[TeamLimit] | None],
    "type": NotRequired[str],
    "under": NotRequired[str],
    "updated_at": NotRequired[str],
    "values": NotRequired[int],
    "warnings": NotRequired[list[str] | None],
})

DefaultSimulation = TypedDict("DefaultSimulation", {
    "budget": Budget,
    "from": NotRequired[str],
    "subject": NotRequired[str],
    "to": NotRequired[str],
    "type": NotRequired[str],
    "under": NotRequired[str],
})

Deletion = TypedDict("Deletion", {
    "account": str,
    "deleted_at": str,
    "pending_archive": bool,
    "pending_nodes": list[str] | None,
    "purge_at": str,
    "purged_at": str | None,
    "status": Literal["scheduled", "purging", "scrubbing", "purged"],
})

Delivery = TypedDict("Delivery", {
    "alert": int,
    "attempts": list[Attempt],
    "event": str,
    "id": str,
    "next_at": str | None,
    "state": Literal["pending", "delivered", "dead"],
})

Denied = TypedDict("Denied", {
    "reason": NotRequired[str],
})

DirectoryGroup = TypedDict("DirectoryGroup", {
    "external_id": NotRequired[str],
    "id": str,
    "members": int,
    "name": str,
})

GroupRole = TypedDict("GroupRole", {
    "entity": str,
    "group": str,
    "move_keys": NotRequired[bool],
    "role": str,
})

Directory = TypedDict("Directory", {
    "created_at": NotRequired[str],
    "groups": NotRequired[list[DirectoryGroup]],
    "roles": NotRequired[list[GroupRole]],
    "token": NotRequired[str],
    "updated_at": NotRequired[str],
    "url": NotRequired[str],
    "warnings": NotRequired[list[str] | None],
})

DiskBytes = TypedDict("DiskBytes", {
    "events": NotRequired[int],
    "index": NotRequired[int],
    "lines": NotRequired[int],
    "sums": NotRequired[int],
    "total": NotRequired[int],
})

Effective = TypedDict("Effective", {
    "budgets": list[Contribution],
    "concurrent": list[Contribution],
    "guardrails": NotRequired[list[Contribution] | None],
    "ips": list[Contribution],
    "members": list[Contribution],
    "models": list[Contribution],
    "providers": NotRequired[list[Contribution] | None],
    "rate_limits": list[Contribution],
    "restricted_by_team": NotRequired[list[str] | None],
    "tools": NotRequired[list[Contribution] | None],
    "warnings": list[str],
})

EmailProof = TypedDict("EmailProof", {
    "token": str,
})

Embed = TypedDict("Embed", {
    "capabilities": NotRequired[list[str] | None],
    "entity": NotRequired[str],
    "expires_at": NotRequired[str],
    "permissions": NotRequired[list[str] | None],
    "token": NotRequired[str],
    "ttl_ms": NotRequired[int],
    "user_name": NotRequired[str],
    "warnings": NotRequired[list[str] | None],
})

Entity = TypedDict("Entity", {
    "archived": NotRequired[bool],
    "created_at": NotRequired[str],
    "id": str,
    "metadata": NotRequired[dict[str, str]],
    "name": NotRequired[str],
    "observe": NotRequired[bool | None],
    "observe_since": NotRequired[str],
    "parent": NotRequired[str | None],
    "type": str,
    "updated_at": NotRequired[str],
    "warnings": NotRequired[list[str] | None],
})

Entities = TypedDict("Entities", {
    "entities": list[Entity],
})

PlanPeriod = TypedDict("PlanPeriod", {
    "capability": str,
    "end": str,
    "expired": int,
    "granted": int,
    "id": str,
    "overage": int,
    "overage_charge": NotRequired[float],
    "plan": str,
    "price": NotRequired[float],
    "quantity": int,
    "restored": NotRequired[bool],
    "rolled_in": int,
    "rolled_over": int,
    "start": str,
    "used": int,
})

PlanChange = TypedDict("PlanChange", {
    "at": str,
    "overage_limit": NotRequired[int],
    "plan": str,
    "price": NotRequired[float],
    "quantity": NotRequired[int],
})

EntityPlan = TypedDict("EntityPlan", {
    "anchor": NotRequired[str],
    "as_of": NotRequired[str],
    "assignment": NotRequired[str],
    "balance": NotRequired[int],
    "cadence": NotRequired[Cadence],
    "capability": NotRequired[str],
    "currency": NotRequired[str],
    "entity": NotRequired[str],
    "extend_to": NotRequired[str],
    "ignored": NotRequired[bool],
    "next_renewal": NotRequired[CreditEvent],
    "overage_limit": NotRequired[int],
    "paused": NotRequired[bool],
    "period": NotRequired[PlanPeriod],
    "plan": str,
    "plan_name": NotRequired[str],
    "price": NotRequired[float],
    "quantity": NotRequired[int],
    "status": NotRequired[Literal["none", "scheduled", "active", "paused", "ending", "ended"]],
    "then": NotRequired[PlanChange],
    "used": NotRequired[int],
    "warnings": NotRequired[list[str] | None],
    "withheld": NotRequired[int],
})

EntityPlans = TypedDict("EntityPlans", {
    "plans": list[EntityPlan],
})

EntityPolicies = TypedDict("EntityPolicies", {
    "policies": list[str],
    "warnings": NotRequired[list[str] | None],
})

EntityType = TypedDict("EntityType", {
    "id": str,
    "name": NotRequired[str],
    "parents": NotRequired[list[str]],
    "warnings": NotRequired[list[str] | None],
})

EntityTypes = TypedDict("EntityTypes", {
    "entity_types": list[EntityType],
})

Erasure = TypedDict("Erasure", {
    "clear_audit_entries": int,
    "clear_lines": int,
    "dry_run": bool,
    "id": NotRequired[str],
    "pseudonym": str | None,
    "remaining": list[str],
    "removed": dict[str, int],
})

ErasureRequest = TypedDict("ErasureRequest", {
    "dry_run": NotRequired[bool],
    "subject": str,
})

ErrorCode = Literal["already_exists", "bad_credentials", "conflict", "forbidden", "internal", "invalid_request", "method_not_allowed", "not_found", "overloaded", "request_timeout", "reservation_expired", "reservation_unknown", "second_factor_required", "too_large", "unauthorized", "unavailable", "http_300", "http_301", "http_302", "http_303", "http_304", "http_305", "http_307", "http_308", "http_400", "http_401", "http_402", "http_403", "http_404", "http_405", "http_406", "http_407", "http_408", "http_409", "http_410", "http_411", "http_412", "http_413", "http_414", "http_415", "http_416", "http_417", "http_418", "http_421", "http_422", "http_423", "http_424", "http_425", "http_426", "http_428", "http_429", "http_431", "http_451"]

PlaceSaid = TypedDict("PlaceSaid", {
    "ok": bool,
    "path": list[str],
})

HeldRole = TypedDict("HeldRole", {
    "ends_at": NotRequired[str],
    "entity": str,
    "role": str,
    "source": NotRequired[str],
})

RoleSaid = TypedDict("RoleSaid", {
    "at": str,
    "given_by": list[str],
    "held": list[HeldRole],
    "needs": str,
    "ok": bool,
})

TokenSaid = TypedDict("TokenSaid", {
    "closed": NotRequired[bool],
    "ok": bool,
    "owner": Owner,
    "permissions": list[str],
})

Explanation = TypedDict("Explanation", {
    "allowed": bool,
    "decided_by": Literal["place", "role", "token"],
    "place": PlaceSaid,
    "role": RoleSaid,
    "status": NotRequired[Literal["invited", "suspended"]],
    "token": NotRequired[TokenSaid],
})

ExportMark = TypedDict("ExportMark", {
    "hash": NotRequired[str | None],
    "through_seq": int,
})

Fallback = TypedDict("Fallback", {
    "from": str,
    "to": str,
})

FieldChange = TypedDict("FieldChange", {
    "field": str,
    "from": Any,
    "from_text": str,
    "id": str,
    "name": str,
    "resource": str,
    "to": Any,
    "to_text": str,
    "words": NotRequired[ChangeWords],
})

FieldError = TypedDict("FieldError", {
    "field": str,
    "message": str,
})

StatementLayout = TypedDict("StatementLayout", {
    "depth": NotRequired[int],
    "entity_type": NotRequired[str],
    "group_by": NotRequired[str],
    "merge_models": NotRequired[bool],
})

FinalizeStatement = TypedDict("FinalizeStatement", {
    "accept_unpriced": NotRequired[bool],
    "layout": NotRequired[StatementLayout],
    "month": NotRequired[str],
    "number": NotRequired[str],
    "opening_balance": NotRequired[bool],
})

PlanForecast = TypedDict("PlanForecast", {
    "end": str,
    "limit": int,
    "runs_out_at": NotRequired[str],
    "start": str,
    "total": int,
    "used": int,
})

Forecast = TypedDict("Forecast", {
    "capability": str,
    "daily": int,
    "plan": NotRequired[PlanForecast],
    "so_far": int,
    "total": int,
})

ForfeitNode = TypedDict("ForfeitNode", {
    "charge": bool,
})

ForgotPassword = TypedDict("ForgotPassword", {
    "email": str,
})

Found = TypedDict("Found", {
    "id": str,
    "kind": Literal["entity", "key", "event"],
    "name": str,
    "path": list[str],
    "type": str,
})

GatewayTest = TypedDict("GatewayTest", {
    "code": NotRequired[str],
    "cost_usd": NotRequired[str],
    "event": NotRequired[str],
    "ok": bool,
    "status": int,
    "text": str,
})

GatewayTrial = TypedDict("GatewayTrial", {
    "api": NotRequired[Literal["openai", "anthropic"]],
    "key": str,
    "model": str,
})

Guarantee = TypedDict("Guarantee", {
    "guarantee_allocations": bool,
})

Guardrail = TypedDict("Guardrail", {
    "created_at": NotRequired[str],
    "credential": NotRequired[str],
    "credential_set": NotRequired[bool],
    "fail_open": NotRequired[bool],
    "guardrail_id": NotRequired[str],
    "guardrail_version": NotRequired[str],
    "header_names": NotRequired[list[str]],
    "headers": NotRequired[dict[str, str]],
    "id": NotRequired[str],
    "mode": NotRequired[Literal["enforce", "redact", "observe"]],
    "params": NotRequired[dict[str, Any]],
    "providers": NotRequired[list[str] | None],
    "region": NotRequired[str],
    "scan": NotRequired[Literal["requests", "responses", "both"]],
    "timeout_ms": NotRequired[int],
    "type": Literal["http", "bedrock"],
    "updated_at": NotRequired[str],
    "url": NotRequired[str],
    "warnings": NotRequired[list[str] | None],
})

GuardrailTrial = TypedDict("GuardrailTrial", {
    "guardrail": NotRequired[Guardrail],
})

Health = TypedDict("Health", {
    "leader": bool,
    "live": int,
    "nodes": int,
    "notice": NotRequired[str],
    "ready": bool,
    "status": Literal["ok", "degraded", "unavailable"],
})

Home = TypedDict("Home", {
    "budgets": list[Allowance],
    "keys": list[HomeKey],
    "member": Owner,
    "places": list[KeyPlace],
    "remaining": NotRequired[Allowance],
    "spend": Spend,
    "stop": NotRequired[Stop],
})

IPLists = TypedDict("IPLists", {
    "allow": NotRequired[list[str]],
    "block": NotRequired[list[str]],
})

IdentityProvider = TypedDict("IdentityProvider", {
    "client_id": str,
    "client_secret": NotRequired[str],
    "client_secret_set": NotRequired[bool],
    "created_at": NotRequired[str],
    "domains": NotRequired[list[str]],
    "groups_claim": NotRequired[str],
    "id": NotRequired[str],
    "issuer": str,
    "redirect_uri": NotRequired[str],
    "roles": NotRequired[list[GroupRole]],
    "updated_at": NotRequired[str],
    "warnings": NotRequired[list[str] | None],
})

IgnoredPrice = TypedDict("IgnoredPrice", {
    "field": str,
    "models": int,
})

StoppedBudget = TypedDict("StoppedBudget", {
    "entity": str,
    "limit": int,
    "member": NotRequired[str],
    "period": str,
    "used": int,
})

ImportedBill = TypedDict("ImportedBill", {
    "added": int,
    "before": int,
    "changed": int,
    "exempt": NotRequired[bool],
    "first_day": str,
    "last_day": str,
    "notes": NotRequired[list[str] | None],
    "report": str,
    "stopped": int,
    "stops": list[StoppedBudget],
    "total": int,
    "unchanged": int,
    "unknown": BillRows,
    "vanished": BillRows,
    "warnings": NotRequired[list[str] | None],
})

Invitation = TypedDict("Invitation", {
    "expires_at": str,
    "link": NotRequired[str],
    "not_mailed": NotRequired[bool],
    "replaces_link": NotRequired[bool],
})

ImportedMember = TypedDict("ImportedMember", {
    "action": Literal["invited", "moved", "changed", "unchanged", "missing", "removed", "failed"],
    "email": str,
    "from": NotRequired[str],
    "invitation": NotRequired[Invitation],
    "line": NotRequired[int],
    "name": NotRequired[str],
    "note": NotRequired[str],
    "role": NotRequired[str],
    "team": NotRequired[str],
})

ImportedMembers = TypedDict("ImportedMembers", {
    "account_roles": NotRequired[list[str]],
    "columns": NotRequired[list[str]],
    "cost_centers": NotRequired[list[str]],
    "ignored_columns": list[str],
    "items": list[ImportedMember],
    "new_teams": list[str],
    "notes": list[str],
})

InvitedRole = TypedDict("InvitedRole", {
    "entity": str,
    "role": str,
})

InvitationDetails = TypedDict("InvitationDetails", {
    "account": NotRequired[str],
    "account_id": NotRequired[str],
    "email": str,
    "expires_at": str,
    "invited_by": NotRequired[str],
    "name": str,
    "providers": NotRequired[list[str]],
    "require": NotRequired[str],
    "roles": list[InvitedRole],
    "signs_in": bool,
})

InvitationQuery = TypedDict("InvitationQuery", {
    "token": str,
})

Party = TypedDict("Party", {
    "address": NotRequired[list[str]],
    "contact": NotRequired[str],
    "name": NotRequired[str],
    "tax_id": NotRequired[str],
    "warnings": NotRequired[list[str] | None],
})

Tax = TypedDict("Tax", {
    "name": NotRequired[str],
    "percent": str,
})

Payable = TypedDict("Payable", {
    "due": int,
    "lines": int,
    "markup": int,
    "net": int,
    "rounding": int,
    "tax": int,
    "tax_rule": NotRequired[Tax],
})

Invoice = TypedDict("Invoice", {
    "buyer": Party,
    "capability": str,
    "currency": str,
    "date": str | None,
    "decimals": int,
    "derived": NotRequired[list[str] | None],
    "due": str | None,
    "exchange_rate": NotRequired[str],
    "inline_adjustments": NotRequired[bool],
    "number": str | None,
    "payable": NotRequired[Payable],
    "seller": Party,
    "style": NotRequired[Literal["customer", "customer_with_cost"]],
    "tax_note": str,
    "total": int,
    "unit_prices": NotRequired[bool],
})

InvoiceNumbers = TypedDict("InvoiceNumbers", {
    "digits": NotRequired[int],
    "next": NotRequired[int],
    "prefix": NotRequired[str],
})

Markup = TypedDict("Markup", {
    "entity": NotRequired[str],
    "model": NotRequired[str],
    "percent": str,
})

InvoiceSettings = TypedDict("InvoiceSettings", {
    "accept_unpriced": NotRequired[bool | None],
    "buyer": NotRequired[Party],
    "capability": NotRequired[str],
    "close_lag_hours": NotRequired[int],
    "currency": NotRequired[str],
    "due_days": NotRequired[int],
    "exchange_rate": NotRequired[str | None],
    "layout": NotRequired[StatementLayout],
    "markups": NotRequired[list[Markup] | None],
    "numbers": NotRequired[InvoiceNumbers | None],
    "seller": NotRequired[Party],
    "show_cost": NotRequired[bool],
    "tax": NotRequired[Tax],
    "tax_note": NotRequired[str],
    "updated_at": NotRequired[str],
    "warnings": NotRequired[list[str] | None],
})

KeyImport = TypedDict("KeyImport", {
    "account": str,
    "budgets": NotRequired[list[Budget] | None],
    "disabled": NotRequired[bool],
    "ends_with": NotRequired[str],
    "entity": str,
    "expires_at": NotRequired[str],
    "name": str,
    "policies": NotRequired[list[str] | None],
    "sha256": str,
})

KeyLookup = TypedDict("KeyLookup", {
    "sha256": list[str],
})

KeyMatch = TypedDict("KeyMatch", {
    "account": str,
    "key": str,
    "sha256": str,
})

KeyMove = TypedDict("KeyMove", {
    "entity": str,
})

KeySearch = TypedDict("KeySearch", {
    "text": str,
})

KeySet = TypedDict("KeySet", {
    "keys": list[dict[str, Any]],
})

LimitingBudget = TypedDict("LimitingBudget", {
    "assignment": NotRequired[str],
    "capability": str,
    "entity": str,
    "name": str,
    "resets_at": NotRequired[str],
    "subject": NotRequired[str],
    "unallocated": NotRequired[bool],
})

MetricSpending = TypedDict("MetricSpending", {
    "beyond_balance": NotRequired[int],
    "capability": str,
    "limited_by": NotRequired[LimitingBudget],
    "spendable": NotRequired[int | None],
    "stopped": NotRequired[bool],
})

Kin = TypedDict("Kin", {
    "archived": bool,
    "budgets": list[Balance],
    "children": int,
    "created_at": NotRequired[str],
    "depth": int,
    "events": NotRequired[int],
    "events_this_month": NotRequired[int],
    "id": str,
    "moved_at": NotRequired[str],
    "name": str,
    "observe": NotRequired[bool],
    "observe_since": NotRequired[str],
    "parent": str | None,
    "period": NotRequired[UsagePeriod],
    "spending": NotRequired[list[MetricSpending] | None],
    "stop": NotRequired[Stop],
    "stopped": NotRequired[bool],
    "this_month": dict[str, int],
    "type": str,
    "usage": NotRequired[dict[str, int]],
})

LatePriceChange = TypedDict("LatePriceChange", {
    "effective_at": str,
    "known_at": str,
    "models": list[str],
})

LeftKey = TypedDict("LeftKey", {
    "entity": str,
    "id": str,
    "name": str,
    "status": str,
})

Leaver = TypedDict("Leaver", {
    "channels": NotRequired[list[str] | None],
    "email": str,
    "keys": list[LeftKey],
    "left_at": str,
    "member": str,
    "name": str,
    "sinks": NotRequired[list[str] | None],
    "status": str,
})

LedgerCharge = TypedDict("LedgerCharge", {
    "amount": int,
    "assignment": str | None,
    "assignment_number": int,
    "drawn": int,
    "drawn_on": int,
    "period_start": str,
})

LedgerFault = TypedDict("LedgerFault", {
    "event_id": str,
    "expected": str,
    "found": str,
    "kind": Literal["missing_line", "unreadable", "line_hash", "double_event", "price_terms", "event_row", "correction_row", "index_row", "budget_used", "usage_row", "statement", "ledger_mark", "foreign_account", "credits"],
    "seq": int,
    "where": str,
})

PriceTerm = TypedDict("PriceTerm", {
    "decimals": int,
    "field": str,
    "price": str,
    "quantity": int,
    "usage": str,
})

LedgerPart = TypedDict("LedgerPart", {
    "model": str,
    "price_as": NotRequired[list[str] | None],
    "price_factor": NotRequired[str],
    "price_model": str | None,
    "price_source": NotRequired[str],
    "price_terms": list[PriceTerm],
    "price_version": int | None,
    "quality": NotRequired[str],
    "region": NotRequired[str],
    "service_tier": str,
    "size": NotRequired[str],
    "speed": NotRequired[str],
    "unpriced": bool,
    "usage": dict[str, int],
})

LedgerLine = TypedDict("LedgerLine", {
    "account": str,
    "at": str,
    "basis": str,
    "body_hash": str,
    "chain": list[str],
    "charges": list[LedgerCharge],
    "correction": str | None,
    "corrects": int | None,
    "cost_stated": NotRequired[bool],
    "entities": list[str],
    "event_id": str,
    "hash": str | None,
    "index": int,
    "key": str | None,
    "kind": str,
    "late": bool,
    "member": str | None,
    "metadata": dict[str, str],
    "model": str | None,
    "names": NotRequired[dict[str, str]],
    "node": str,
    "node_number": int,
    "overage": bool,
    "parts": NotRequired[list[LedgerPart] | None],
    "price_as": NotRequired[list[str] | None],
    "price_factor": NotRequired[str],
    "price_model": str | None,
    "price_revision": NotRequired[int],
    "price_source": NotRequired[str],
    "price_terms": list[PriceTerm],
    "price_version": int | None,
    "provider_usage": NotRequired[dict[str, float]],
    "quality": NotRequired[str],
    "reason": str,
    "received_at": str,
    "region": NotRequired[str],
    "requested_model": NotRequired[str],
    "reservation": str | None,
    "seq": int,
    "service_tier": str,
    "settled_at": str,
    "size": NotRequired[str],
    "speed": NotRequired[str],
    "subjects": NotRequired[dict[str, str]],
    "unattributed": bool,
    "uncertain": NotRequired[list[str] | None],
    "unpriced": bool,
    "usage": dict[str, int],
})

LedgerSegment = TypedDict("LedgerSegment", {
    "archived": bool,
    "bytes": int,
    "first_at": str,
    "from": int,
    "hash": str,
    "last_at": str,
    "last_line_hash": str,
    "name": str,
    "through": int,
    "written_off": NotRequired[bool],
})

LedgerTotal = TypedDict("LedgerTotal", {
    "events": int,
    "lacks_written_off": NotRequired[bool],
    "usage": dict[str, int],
})

VerifiedRows = TypedDict("VerifiedRows", {
    "budgets": int,
    "credits": NotRequired[int],
    "events": int,
    "index_rows": int,
    "statements": int,
    "sums": int,
})

WriteOff = TypedDict("WriteOff", {
    "first_at": str,
    "from_seq": int,
    "last_at": str,
    "through_seq": int,
})

LedgerVerification = TypedDict("LedgerVerification", {
    "account": str,
    "checked": VerifiedRows,
    "dropped_through": int,
    "fault_count": int,
    "faults": list[LedgerFault],
    "first_seq": int,
    "head": str,
    "index": int,
    "last_seq": int,
    "lines": int,
    "unchecked": VerifiedRows,
    "valid": bool,
    "written_off": NotRequired[list[WriteOff] | None],
})

ListAccount = TypedDict("ListAccount", {
    "items": list[Account],
    "next": str | None,
})

ListAlert = TypedDict("ListAlert", {
    "items": list[Alert],
    "next": str | None,
})

ListAssignment = TypedDict("ListAssignment", {
    "items": list[Assignment],
    "next": str | None,
})

ListAuditEntry = TypedDict("ListAuditEntry", {
    "items": list[AuditEntry],
    "next": str | None,
})

ListBalance = TypedDict("ListBalance", {
    "items": list[Balance],
    "next": str | None,
})

ListBalanceDifference = TypedDict("ListBalanceDifference", {
    "items": list[BalanceDifference],
    "next": str | None,
})

ListBookedBill = TypedDict("ListBookedBill", {
    "items": list[BookedBill],
    "next": str | None,
})

ListCapability = TypedDict("ListCapability", {
    "items": list[Capability],
    "next": str | None,
})

ListChannel = TypedDict("ListChannel", {
    "items": list[Channel],
    "next": str | None,
})

ListClosedPeriod = TypedDict("ListClosedPeriod", {
    "items": list[ClosedPeriod],
    "next": str | None,
})

ListCostReport = TypedDict("ListCostReport", {
    "items": list[CostReport],
    "next": str | None,
})

ListCostReportRun = TypedDict("ListCostReportRun", {
    "items": list[CostReportRun],
    "next": str | None,
})

ListCreditDebit = TypedDict("ListCreditDebit", {
    "items": list[CreditDebit],
    "next": str | None,
})

ListCreditGrant = TypedDict("ListCreditGrant", {
    "items": list[CreditGrant],
    "next": str | None,
})

ListCreditPosition = TypedDict("ListCreditPosition", {
    "items": list[CreditPosition],
    "next": str | None,
})

ListCreditStatement = TypedDict("ListCreditStatement", {
    "items": list[CreditStatement],
    "next": str | None,
})

ListDefault = TypedDict("ListDefault", {
    "items": list[Default],
    "next": str | None,
})

ListDeletion = TypedDict("ListDeletion", {
    "items": list[Deletion],
    "next": str | None,
})

ListDelivery = TypedDict("ListDelivery", {
    "items": list[Delivery],
    "next": str | None,
})

ListEntity = TypedDict("ListEntity", {
    "items": list[Entity],
    "next": str | None,
})

ListEntityType = TypedDict("ListEntityType", {
    "items": list[EntityType],
    "next": str | None,
})

ListFound = TypedDict("ListFound", {
    "items": list[Found],
    "next": str | None,
})

ListGuardrail = TypedDict("ListGuardrail", {
    "items": list[Guardrail],
    "next": str | None,
})

ListIdentityProvider = TypedDict("ListIdentityProvider", {
    "items": list[IdentityProvider],
    "next": str | None,
})

ListKey = TypedDict("ListKey", {
    "items": list[Key],
    "next": str | None,
})

ListKeyMatch = TypedDict("ListKeyMatch", {
    "items": list[KeyMatch],
    "next": str | None,
})

ListKin = TypedDict("ListKin", {
    "items": list[Kin],
    "next": str | None,
})

ListLeaver = TypedDict("ListLeaver", {
    "items": list[Leaver],
    "next": str | None,
})

ListLedgerLine = TypedDict("ListLedgerLine", {
    "items": list[LedgerLine],
    "next": str | None,
})

ListLedgerSegment = TypedDict("ListLedgerSegment", {
    "items": list[LedgerSegment],
    "next": str | None,
})

Login = TypedDict("Login", {
    "account": str,
    "account_name": NotRequired[str],
    "agent": str,
    "client": str,
    "control": bool,
    "created_at": str,
    "current": bool,
    "entity": NotRequired[str],
    "entity_name": NotRequired[str],
    "expires_at": str,
    "id": str,
    "ip": str,
    "key": NotRequired[str],
    "refreshed_at": str,
})

ListLogin = TypedDict("ListLogin", {
    "items": list[Login],
    "next": str | None,
})

MCPServer = TypedDict("MCPServer", {
    "accounts": NotRequired[list[str]],
    "created_at": NotRequired[str],
    "credential": NotRequired[str],
    "credential_set": NotRequired[bool],
    "free_errors": NotRequired[bool],
    "header_names": NotRequired[list[str]],
    "headers": NotRequired[dict[str, str]],
    "id": NotRequired[str],
    "needs_policy": NotRequired[bool],
    "prices": NotRequired[dict[str, int]],
    "timeout_ms": NotRequired[int],
    "updated_at": NotRequired[str],
    "url": str,
    "warnings": NotRequired[list[str] | None],
})

ListMCPServer = TypedDict("ListMCPServer", {
    "items": list[MCPServer],
    "next": str | None,
})

ManualEntry = TypedDict("ManualEntry", {
    "date": NotRequired[str],
    "dry_run": NotRequired[bool],
    "entity": NotRequired[str],
    "from_entity": NotRequired[str],
    "from_member": NotRequired[str],
    "id": str,
    "member": NotRequired[str],
    "provider": str,
    "reason": str,
    "reversed": NotRequired[bool],
    "stops": NotRequired[list[StoppedBudget] | None],
    "usd": int,
    "warnings": NotRequired[list[str] | None],
})

ListManualEntry = TypedDict("ListManualEntry", {
    "items": list[ManualEntry],
    "next": str | None,
})

Member = TypedDict("Member", {
    "active_keys": NotRequired[int],
    "created_at": NotRequired[str],
    "email": NotRequired[str],
    "ends_at": NotRequired[str],
    "former_emails": NotRequired[list[str] | None],
    "id": NotRequired[str],
    "invitation": NotRequired[Invitation],
    "last_sign_in_at": NotRequired[str],
    "ledger_email": NotRequired[str],
    "limits_hidden": NotRequired[bool],
    "name": NotRequired[str],
    "outlasts_removal": NotRequired[bool],
    "part_only": NotRequired[bool],
    "person": NotRequired[str],
    "read_only": NotRequired[bool],
    "roles": NotRequired[list[HeldRole]],
    "second_factor": NotRequired[Literal["none", "totp", "passkey", "sso"]],
    "status": NotRequired[Literal["invited", "active", "suspended"]],
    "suspended_in": NotRequired[list[str] | None],
    "team": NotRequired[str],
    "updated_at": NotRequired[str],
    "warnings": NotRequired[list[str]],
})

ListMember = TypedDict("ListMember", {
    "items": list[Member],
    "next": str | None,
})

MemberSpend = TypedDict("MemberSpend", {
    "every": NotRequired[str],
    "last_call": str | None,
    "last_used_at": NotRequired[str],
    "limit": int | None,
    "member": Member,
    "month": int | None,
    "stop": NotRequired[Stop],
    "today": int | None,
    "used": NotRequired[int],
})

OtherSpend = TypedDict("OtherSpend", {
    "month": int,
    "today": int,
})

ListMemberSpend = TypedDict("ListMemberSpend", {
    "items": list[MemberSpend],
    "next": str | None,
    "remainder": NotRequired[OtherSpend],
})

ModelPrice = TypedDict("ModelPrice", {
    "hides": list[str],
    "model": str,
    "prices": Any,
    "source": Literal["override", "imported", "builtin"],
})

ListModelPrice = TypedDict("ListModelPrice", {
    "items": list[ModelPrice],
    "next": str | None,
})

ModelRoute = TypedDict("ModelRoute", {
    "model": str,
    "own": bool,
    "provider": str,
    "source": NotRequired[Literal["environment", "demo", "file"]],
})

ListModelRoute = TypedDict("ListModelRoute", {
    "items": list[ModelRoute],
    "next": str | None,
})

Name = TypedDict("Name", {
    "capability": NotRequired[str],
    "email": NotRequired[str],
    "entity": NotRequired[str],
    "every": NotRequired[str],
    "id": str,
    "kind": Literal["entity", "key", "budget", "member", "token"],
    "models": NotRequired[list[str]],
    "name": str,
    "owner": NotRequired[str],
    "subject": NotRequired[str],
})

ListName = TypedDict("ListName", {
    "items": list[Name],
    "next": str | None,
})

Passkey = TypedDict("Passkey", {
    "created_at": str,
    "id": str,
    "name": str,
})

ListPasskey = TypedDict("ListPasskey", {
    "items": list[Passkey],
    "next": str | None,
})

PeriodTotal = TypedDict("PeriodTotal", {
    "end": str,
    "id": NotRequired[str],
    "invoiceable": NotRequired[bool],
    "overage_total": NotRequired[float],
    "plan": NotRequired[str],
    "start": str,
    "stated": bool,
    "total": NotRequired[float],
})

ListPeriodTotal = TypedDict("ListPeriodTotal", {
    "items": list[PeriodTotal],
    "next": str | None,
})

PersonalToken = TypedDict("PersonalToken", {
    "account": str,
    "created_at": NotRequired[str],
    "expires_at": NotRequired[str | None],
    "id": NotRequired[str],
    "name": str,
    "permissions": list[str],
    "token": NotRequired[str],
})

ListPersonalToken = TypedDict("ListPersonalToken", {
    "items": list[PersonalToken],
    "next": str | None,
})

ListPlanPeriod = TypedDict("ListPlanPeriod", {
    "items": list[PlanPeriod],
    "next": str | None,
})

PlanAllowance = TypedDict("PlanAllowance", {
    "amount": int,
    "cadence": Cadence,
    "capability": str,
    "overage_price": NotRequired[float],
    "price": NotRequired[float],
    "roll_over": NotRequired[int],
})

MemberLists = TypedDict("MemberLists", {
    "allow": NotRequired[list[str]],
    "deny": NotRequired[list[str]],
})

ProviderLists = TypedDict("ProviderLists", {
    "allow": NotRequired[list[str]],
    "block": NotRequired[list[str]],
})

RateLimit = TypedDict("RateLimit", {
    "burst": NotRequired[int],
    "capability": Literal["requests", "tokens", "usd"],
    "every": Literal["second", "minute", "hour", "day"],
    "limit": int,
    "per": NotRequired[Literal["key", "binding", "member"]],
})

Policy = TypedDict("Policy", {
    "allow_unpriced": NotRequired[bool],
    "allowance": NotRequired[PlanAllowance | None],
    "budgets": NotRequired[list[Budget]],
    "concurrent": NotRequired[int | None],
    "confine_objects": NotRequired[bool],
    "created_at": NotRequired[str],
    "default": NotRequired[bool],
    "fallbacks": NotRequired[list[Fallback] | None],
    "forbid_child_keys": NotRequired[bool],
    "forbid_premium_tiers": NotRequired[bool | None],
    "guardrails": NotRequired[list[str] | None],
    "holds": NotRequired[Literal["full"]],
    "id": NotRequired[str],
    "ips": NotRequired[IPLists],
    "max_key_days": NotRequired[int | None],
    "members": NotRequired[MemberLists],
    "mode": NotRequired[Literal["enforce", "observe"]],
    "models": NotRequired[ModelLists],
    "models_except": NotRequired[list[str] | None],
    "name": NotRequired[str],
    "named_entities": NotRequired[Literal["own", "any"] | None],
    "providers": NotRequired[ProviderLists | None],
    "rate_limits": NotRequired[list[RateLimit]],
    "read_only": NotRequired[bool],
    "refuse_unpriced": NotRequired[bool],
    "refuse_unpriced_tools": NotRequired[bool],
    "share_objects": NotRequired[bool | None],
    "strict": NotRequired[bool],
    "tools": NotRequired[ToolLists],
    "unbound": NotRequired[bool],
    "updated_at": NotRequired[str],
    "wait_for_approval_ms": NotRequired[int],
    "wait_own_keys_only": NotRequired[bool | None],
    "warnings": NotRequired[list[str] | None],
})

ListPolicy = TypedDict("ListPolicy", {
    "items": list[Policy],
    "next": str | None,
})

Provider = TypedDict("Provider", {
    "aliases": NotRequired[dict[str, str]],
    "aliases_only": NotRequired[bool],
    "aliases_without_spare": NotRequired[list[AliasWithoutSpare] | None],
    "apis": NotRequired[list[str] | None],
    "base_url": NotRequired[str],
    "created_at": NotRequired[str],
    "credential": NotRequired[str],
    "credential_set": NotRequired[bool],
    "first_byte_timeout_ms": NotRequired[int],
    "from_environment": NotRequired[bool],
    "gpt_api": NotRequired[Literal["openai", "converse"]],
    "header_names": NotRequired[list[str] | None],
    "headers": NotRequired[dict[str, str]],
    "id": NotRequired[str],
    "kind": Literal["anthropic", "azure", "bedrock", "bedrock_mantle", "demo", "gemini", "openai", "vertex"],
    "models": NotRequired[list[str]],
    "on_hangup": NotRequired[Literal["cancel", "drain", "finish"]],
    "own_prices": NotRequired[bool],
    "preset": NotRequired[str | None],
    "price_as": NotRequired[dict[str, str]],
    "price_factor": NotRequired[str],
    "price_prefix": NotRequired[str],
    "priority": NotRequired[int],
    "project": NotRequired[str],
    "quirks": NotRequired[dict[str, str]],
    "region": NotRequired[str],
    "stand_in_prices": NotRequired[bool | None],
    "translate": NotRequired[bool],
    "updated_at": NotRequired[str],
    "warnings": NotRequired[list[str] | None],
    "websockets": NotRequired[list[str] | None],
    "weight": NotRequired[int],
})

ListProvider = TypedDict("ListProvider", {
    "items": list[Provider],
    "next": str | None,
})

ProviderHealth = TypedDict("ProviderHealth", {
    "errors": int,
    "last_error": NotRequired[str],
    "last_error_at": NotRequired[str],
    "latency_p50_ms": int,
    "latency_p95_ms": int,
    "own": bool,
    "paused_until": NotRequired[str],
    "provider": str,
    "requests": int,
    "status": Literal["ok", "failing", "paused", "stopped"],
    "stop": NotRequired[Stop],
})

ListProviderHealth = TypedDict("ListProviderHealth", {
    "items": list[ProviderHealth],
    "next": str | None,
})

Raise = TypedDict("Raise", {
    "amount": int,
    "created_at": NotRequired[str],
    "id": NotRequired[str],
    "may_undo": NotRequired[bool],
    "reason": NotRequired[str],
    "request": NotRequired[str],
    "until": NotRequired[str],
    "warning": NotRequired[str],
})

ListRaise = TypedDict("ListRaise", {
    "items": list[Raise],
    "next": str | None,
})

ListRefusedCheck = TypedDict("ListRefusedCheck", {
    "items": list[RefusedCheck],
    "next": str | None,
})

Review = TypedDict("Review", {
    "approval_limit": NotRequired[int],
    "approval_until": NotRequired[str],
    "approvers": list[Owner],
    "may_decide": bool,
    "may_raise": NotRequired[bool],
    "may_withdraw": bool,
    "overage": int,
    "remaining": int | None,
    "remaining_after": int | None,
})

Request = TypedDict("Request", {
    "amount": NotRequired[int],
    "answer": NotRequired[str],
    "assignment": NotRequired[str],
    "budget_name": NotRequired[str],
    "by": NotRequired[Actor],
    "by_call": NotRequired[bool],
    "by_name": NotRequired[str],
    "call": NotRequired[RefusedCall],
    "capability": NotRequired[str],
    "created_at": NotRequired[str],
    "decided_at": NotRequired[str],
    "decided_by": NotRequired[str],
    "decided_by_name": NotRequired[str],
    "entity": NotRequired[str],
    "granted": NotRequired[Granted],
    "id": NotRequired[str],
    "limit": NotRequired[int],
    "raise": NotRequired[str],
    "raise_ended": NotRequired[bool],
    "reason": NotRequired[str],
    "refusal": NotRequired[RefusedBudget],
    "review": NotRequired[Review],
    "state": NotRequired[Literal["pending", "approved", "denied", "withdrawn", "expired"]],
    "until": NotRequired[str],
})

ListRequest = TypedDict("ListRequest", {
    "items": list[Request],
    "next": str | None,
})

Role = TypedDict("Role", {
    "builtin": NotRequired[bool],
    "created_at": NotRequired[str],
    "id": NotRequired[str],
    "name": NotRequired[str],
    "permissions": list[str],
    "tier": str,
    "updated_at": NotRequired[str],
    "warnings": NotRequired[list[str] | None],
})

ListRole = TypedDict("ListRole", {
    "items": list[Role],
    "next": str | None,
})

ServiceHealth = TypedDict("ServiceHealth", {
    "dropped": NotRequired[int],
    "errors": int,
    "id": str,
    "last_error": NotRequired[str],
    "last_error_at": NotRequired[str],
    "latency_p50_ms": int,
    "latency_p95_ms": int,
    "own": bool,
    "requests": int,
    "status": Literal["ok", "failing"],
})

ListServiceHealth = TypedDict("ListServiceHealth", {
    "items": list[ServiceHealth],
    "next": str | None,
})

Session = TypedDict("Session", {
    "agent": str,
    "created_at": str,
    "current": bool,
    "expires_at": str,
    "factors": list[str],
    "id": str,
    "ip": str,
})

ListSession = TypedDict("ListSession", {
    "items": list[Session],
    "next": str | None,
})

Sink = TypedDict("Sink", {
    "created_at": NotRequired[str],
    "encoding": NotRequired[Literal["protobuf", "json"]],
    "entity": NotRequired[str | None],
    "header_names": NotRequired[list[str]],
    "headers": NotRequired[dict[str, str]],
    "id": NotRequired[str],
    "privacy": NotRequired[bool | None],
    "sample": NotRequired[float | None],
    "type": Literal["http", "otlp"],
    "updated_at": NotRequired[str],
    "url": str,
    "warnings": NotRequired[list[str] | None],
})

ListSink = TypedDict("ListSink", {
    "items": list[Sink],
    "next": str | None,
})

StatementLines = TypedDict("StatementLines", {
    "count": int,
    "first_seq": int | None,
    "hash": str,
    "last_seq": int | None,
    "late": int,
})

StatementTotal = TypedDict("StatementTotal", {
    "adjustments": int,
    "capability": str,
    "closing": int,
    "decimals": int,
    "opening": int,
    "total": int,
    "unit": str,
    "usage": int,
})

UnpricedCalls = TypedDict("UnpricedCalls", {
    "allowed": int,
    "calls": int,
    "models": NotRequired[list[str] | None],
})

StatementHead = TypedDict("StatementHead", {
    "account": str,
    "after_seq": int,
    "chained": bool,
    "entity": str | None,
    "entity_name": NotRequired[str],
    "final": bool,
    "finalized_at": str | None,
    "from": str,
    "id": str | None,
    "index": int,
    "invoice": Invoice,
    "layout": StatementLayout,
    "lines": StatementLines,
    "previous": str | None,
    "through_seq": int,
    "timezone": str,
    "to": str,
    "totals": list[StatementTotal],
    "unpriced": NotRequired[UnpricedCalls],
    "written_off": NotRequired[list[WriteOff] | None],
})

ListStatementHead = TypedDict("ListStatementHead", {
    "items": list[StatementHead],
    "next": str | None,
})

ListString = TypedDict("ListString", {
    "items": list[str],
    "next": str | None,
})

SubjectValue = TypedDict("SubjectValue", {
    "balances": list[Balance],
    "customer": NotRequired[str],
    "last_seen": str,
    "subject": str,
    "value": str,
})

ListSubjectValue = TypedDict("ListSubjectValue", {
    "items": list[SubjectValue],
    "next": str | None,
})

Summary = TypedDict("Summary", {
    "balance": int | None,
    "budget": NotRequired[Balance],
    "capability": str,
    "frozen": NotRequired[bool],
    "id": str,
    "metadata": NotRequired[dict[str, str]],
    "name": str,
    "period": NotRequired[UsagePeriod],
    "plan": NotRequired[str],
    "plan_name": NotRequired[str],
    "plan_status": NotRequired[str],
    "policies": list[str],
    "spend": int | None,
    "type": str,
    "utilization": float | None,
})

ListSummary = TypedDict("ListSummary", {
    "items": list[Summary],
    "next": str | None,
})

OutsideKeys = TypedDict("OutsideKeys", {
    "entity": NotRequired[str],
    "keys": int,
})

TeamMember = TypedDict("TeamMember", {
    "member": Member,
    "outside": list[OutsideKeys],
})

ListTeamMember = TypedDict("ListTeamMember", {
    "items": list[TeamMember],
    "next": str | None,
})

Token = TypedDict("Token", {
    "account": NotRequired[str | None],
    "created_at": NotRequired[str],
    "created_by": NotRequired[Owner],
    "expires_at": NotRequired[str | None],
    "id": NotRequired[str],
    "name": str,
    "permissions": NotRequired[list[str]],
    "role": Literal["root", "admin", "auditor", "service", "backend", "backup"],
    "token": NotRequired[str],
})

ListToken = TypedDict("ListToken", {
    "items": list[Token],
    "next": str | None,
})

TreeRow = TypedDict("TreeRow", {
    "allocatable": NotRequired[int],
    "allocated": NotRequired[bool],
    "assigned": NotRequired[int],
    "assignment": str,
    "available": int | None,
    "cadence": Cadence,
    "capability": str,
    "carried": NotRequired[int],
    "counting": NotRequired[bool],
    "counts_from": NotRequired[str],
    "created_at": NotRequired[str],
    "credit_kept": NotRequired[int],
    "credit_remaining": NotRequired[int],
    "debt": NotRequired[int],
    "default": NotRequired[str],
    "depth": int,
    "enforcement": str,
    "entity": str,
    "forfeited": NotRequired[int],
    "guarantee_allocations": NotRequired[bool],
    "id": str,
    "in_doubt": int,
    "leased": dict[str, int],
    "limit": int | None,
    "limited_by": NotRequired[LimitingBudget],
    "low_balance": NotRequired[int],
    "models": NotRequired[list[str] | None],
    "moved_at": NotRequired[str],
    "name": str,
    "next_expiry": NotRequired[CreditEvent],
    "next_renewal": NotRequired[CreditEvent],
    "operator_managed": NotRequired[bool],
    "overage": NotRequired[int],
    "overassigned": NotRequired[bool],
    "overdraft": NotRequired[int],
    "overdraft_limit": NotRequired[int],
    "parent": str | None,
    "period_start": str,
    "plan_paused": NotRequired[bool],
    "policy": NotRequired[str],
    "raised": NotRequired[int],
    "refusing": NotRequired[bool],
    "reserved": int,
    "resets_at": str | None,
    "scope": list[str],
    "set_aside": NotRequired[int],
    "spendable": NotRequired[int | None],
    "stopped": NotRequired[bool],
    "subject": NotRequired[str],
    "type": str,
    "unallocated": NotRequired[int],
    "unallocated_used": NotRequired[int],
    "used": int,
    "utilization": float | None,
})

ListTreeRow = TypedDict("ListTreeRow", {
    "items": list[TreeRow],
    "next": str | None,
})

Trust = TypedDict("Trust", {
    "audience": str,
    "claims": NotRequired[dict[str, str]],
    "created_at": NotRequired[str],
    "entity": NotRequired[str],
    "id": NotRequired[str],
    "issuer": str,
    "jwks": NotRequired[KeySet],
    "key": NotRequired[str],
    "member_claim": NotRequired[str],
    "signing_keys": NotRequired[list[str]],
    "subjects": NotRequired[dict[str, str]],
    "unsafe": NotRequired[str],
    "updated_at": NotRequired[str],
    "warnings": NotRequired[list[str] | None],
})

ListTrust = TypedDict("ListTrust", {
    "items": list[Trust],
    "next": str | None,
})

UsageSum = TypedDict("UsageSum", {
    "bucket": str,
    "events": int,
    "group": dict[str, str | None],
    "usage": dict[str, int],
})

ListUsageSum = TypedDict("ListUsageSum", {
    "from": NotRequired[str],
    "items": list[UsageSum],
    "next": str | None,
    "period": NotRequired[UsagePeriod],
    "remainder": NotRequired[list[UsageSum] | None],
    "to": NotRequired[str],
    "warning": NotRequired[str],
})

ListWriteOff = TypedDict("ListWriteOff", {
    "items": list[WriteOff],
    "next": str | None,
})

LoginAccount = TypedDict("LoginAccount", {
    "id": str,
    "name": str,
    "places": list[KeyPlace],
})

LoginApproval = TypedDict("LoginApproval", {
    "account": NotRequired[str],
    "entity": NotRequired[str],
})

LoginRequest = TypedDict("LoginRequest", {
    "accounts": list[LoginAccount],
    "agent": str,
    "client": str,
    "closed_accounts": NotRequired[list[ClosedAccount]],
    "code": str,
    "control": bool,
    "created_at": str,
    "expires_at": str,
    "ip": str,
})

MCPServerTrial = TypedDict("MCPServerTrial", {
    "mcp_server": NotRequired[MCPServer],
})

MCPTool = TypedDict("MCPTool", {
    "description": NotRequired[str],
    "name": str,
    "usd": NotRequired[int],
})

MyAccount = TypedDict("MyAccount", {
    "account": str,
    "member": str | None,
    "menus": list[str],
    "permissions": dict[str, list[str] | None],
    "roles": list[HeldRole],
})

Person = TypedDict("Person", {
    "email": str,
    "id": str,
    "name": str,
})

Me = TypedDict("Me", {
    "accounts": list[MyAccount],
    "closed_accounts": NotRequired[list[ClosedAccount]],
    "data_url": NotRequired[str],
    "factors": list[str],
    "gateway_url": NotRequired[str],
    "operator": NotRequired[bool],
    "person": NotRequired[Person],
    "sends_mail": NotRequired[bool],
    "token": NotRequired[Token],
})

MemberEndDate = TypedDict("MemberEndDate", {
    "ends_at": str | None,
})

MemberRow = TypedDict("MemberRow", {
    "email": str,
    "name": NotRequired[str],
    "role": NotRequired[str],
    "team": NotRequired[str],
})

MemberImport = TypedDict("MemberImport", {
    "dry_run": NotRequired[bool],
    "file": NotRequired[str],
    "members": NotRequired[list[MemberRow]],
    "reinvite": NotRequired[bool],
    "remove_missing": NotRequired[bool],
})

MemberMove = TypedDict("MemberMove", {
    "from": str,
    "to": str,
})

MemberRoles = TypedDict("MemberRoles", {
    "roles": list[HeldRole],
})

MonthSpend = TypedDict("MonthSpend", {
    "forecast": int,
    "last_month": int,
    "month": int,
})

MoveEntity = TypedDict("MoveEntity", {
    "parent": str,
})

NamesQuery = TypedDict("NamesQuery", {
    "ids": list[str],
})

NewEmail = TypedDict("NewEmail", {
    "email": str,
})

NewName = TypedDict("NewName", {
    "name": str,
})

NewPassword = TypedDict("NewPassword", {
    "new": str,
    "old": NotRequired[str],
})

NodeScrub = TypedDict("NodeScrub", {
    "finished_at": str | None,
    "id": str,
    "pending": bool,
    "through_index": int,
})

OneTimeCode = TypedDict("OneTimeCode", {
    "code": NotRequired[str],
})

OverspendCause = TypedDict("OverspendCause", {
    "calls": int,
    "cause": Literal["input", "output", "tools", "price", "unreserved", "silent_node", "other"],
    "overrun": int,
    "passed": int,
})

Overspend = TypedDict("Overspend", {
    "capability": str,
    "causes": list[OverspendCause],
    "complete": bool,
    "passed": int,
    "period_start": str,
})

PartialRemoval = TypedDict("PartialRemoval", {
    "detail": str,
})

PasswordReset = TypedDict("PasswordReset", {
    "password": NotRequired[str],
    "token": str,
})

PeriodPayment = TypedDict("PeriodPayment", {
    "at": str,
    "overage_total": NotRequired[float],
    "total": NotRequired[float],
})

WriteResult = TypedDict("WriteResult", {
    "action": Literal["create", "change", "delete", "none"],
    "id": str,
    "name": str,
    "resource": str,
    "title": NotRequired[str],
})

WriteWarning = TypedDict("WriteWarning", {
    "code": str,
    "detail": str,
    "expected": NotRequired[bool],
    "keepable": NotRequired[bool],
    "of_callers": NotRequired[bool],
})

Preview = TypedDict("Preview", {
    "changes": list[FieldChange],
    "move": NotRequired[list[ChangeWords]],
    "resources": list[WriteResult],
    "sample": bool,
    "warnings": list[WriteWarning],
})

Write = TypedDict("Write", {
    "body": NotRequired[Any],
    "create_only": NotRequired[bool],
    "from": NotRequired[Any],
    "method": Literal["PUT", "PATCH", "POST", "DELETE"],
    "only": NotRequired[list[str] | None],
    "path": str,
})

PreviewRequest = TypedDict("PreviewRequest", {
    "after": NotRequired[list[Write] | None],
    "body": NotRequired[Any],
    "create_only": NotRequired[bool],
    "from": NotRequired[Any],
    "method": Literal["PUT", "PATCH", "POST", "DELETE"],
    "only": NotRequired[list[str] | None],
    "path": str,
    "with": NotRequired[list[Write] | None],
})

PriceDiscount = TypedDict("PriceDiscount", {
    "models": NotRequired[int],
    "name": NotRequired[str],
    "percent": str,
    "warnings": NotRequired[list[str]],
})

PriceVersion = TypedDict("PriceVersion", {
    "created_at": str,
    "digest": str,
    "effective_at": str | None,
    "models": int,
    "version": int,
})

PriceBook = TypedDict("PriceBook", {
    "created_at": str | None,
    "digest": str | None,
    "discount": NotRequired[PriceDiscount],
    "effective_at": str | None,
    "models": int,
    "prices": Any,
    "source": NotRequired[Literal["override", "imported", "builtin"]],
    "version": int | None,
    "versions": list[PriceVersion],
})

PriceCatalog = TypedDict("PriceCatalog", {
    "created_at": str,
    "models": int,
    "published_at": NotRequired[str],
    "serial": int,
    "source": str,
})

PriceLayers = TypedDict("PriceLayers", {
    "builtin": NotRequired[PriceCatalog],
    "discounts": NotRequired[list[PriceDiscount]],
    "imported": NotRequired[PriceVersion],
    "late_changes": NotRequired[list[LatePriceChange]],
    "overrides": int,
    "own_imports": NotRequired[int],
    "refresh_url": NotRequired[str],
    "revision": int,
    "unknown_imports": NotRequired[int],
})

PriceOverride = TypedDict("PriceOverride", {
    "created_at": str,
    "effective_at": str | None,
    "model": str,
    "prices": Any,
    "revision": int,
    "warnings": NotRequired[list[str] | None],
})

PriceRefresh = TypedDict("PriceRefresh", {
    "now": NotRequired[bool],
    "take_over": NotRequired[Literal["unknown", "all"]],
    "url": str,
})

Problem = TypedDict("Problem", {
    "code": ErrorCode,
    "columns": NotRequired[list[str] | None],
    "detail": str,
    "errors": NotRequired[list[FieldError] | None],
    "missing": NotRequired[str],
    "numbers": NotRequired[dict[str, int]],
    "reason": NotRequired[str],
    "segment": NotRequired[str],
    "status": int,
    "title": str,
    "type": str,
})

ProposedPolicy = TypedDict("ProposedPolicy", {
    "bindings": NotRequired[Bindings],
    "id": str,
    "policy": Policy,
})

ProviderTest = TypedDict("ProviderTest", {
    "cause": NotRequired[Literal["dns", "refused", "unreachable", "private_address", "tls", "timeout", "unauthorized", "wrong_path", "not_an_api", "provider_error"]],
    "latency_ms": int,
    "message": str,
    "models": list[str],
    "ok": bool,
    "status": NotRequired[int],
})

ProviderTrial = TypedDict("ProviderTrial", {
    "provider": NotRequired[Provider],
})

Question = TypedDict("Question", {
    "action": str,
    "entity": str,
    "member": NotRequired[str],
    "token": NotRequired[str],
})

Reconciliation = TypedDict("Reconciliation", {
    "beyond_tolerance": int,
    "compared": int,
    "format": str,
    "items": list[BillDifference],
    "left_out": int,
    "notes": NotRequired[list[str] | None],
    "totals": list[BillAmounts],
})

RecoveryCodes = TypedDict("RecoveryCodes", {
    "recovery_codes": list[str],
})

Refund = TypedDict("Refund", {
    "event_id": str,
    "event_seq": NotRequired[int],
    "lapsed": NotRequired[dict[str, int]],
    "reason": NotRequired[str],
    "refunded": NotRequired[dict[str, int]],
    "repeated": NotRequired[bool],
})

RefusingBy = TypedDict("RefusingBy", {
    "bound_to": NotRequired[str],
    "capability": NotRequired[str],
    "entity": NotRequired[str],
    "policy": NotRequired[str],
})

RejectedEvent = TypedDict("RejectedEvent", {
    "account": str,
    "at": str,
    "code": str,
    "detail": str,
    "event_id": str,
    "node": str,
    "token": str,
})

RejectingNode = TypedDict("RejectingNode", {
    "node": str,
    "since": str | None,
})

RejectedEvents = TypedDict("RejectedEvents", {
    "codes": dict[str, int],
    "items": list[RejectedEvent],
    "next": str | None,
    "nodes": list[RejectingNode],
})

RejectionCode = Literal["account_unknown", "capability_unknown", "id_conflict", "invalid_account", "invalid_amount", "invalid_basis", "invalid_billing", "invalid_entities", "invalid_id", "invalid_member", "invalid_metadata", "invalid_model", "invalid_parts", "invalid_reservation", "invalid_service_tier", "invalid_subjects", "invalid_time", "invalid_usage", "key_unknown", "usage_unknown"]

RepricedEvent = TypedDict("RepricedEvent", {
    "event_id": str,
    "from": int,
    "to": int,
})

Repriced = TypedDict("Repriced", {
    "dry_run": bool,
    "items": list[RepricedEvent],
    "kept": int,
    "looked": int,
    "next": str | None,
})

Repricing = TypedDict("Repricing", {
    "after": NotRequired[str],
    "dry_run": NotRequired[bool],
    "from": NotRequired[str],
    "limit": NotRequired[int],
    "model": str,
    "price_version": NotRequired[int],
    "reason": NotRequired[str],
    "to": NotRequired[str],
})

RequestSpend = TypedDict("RequestSpend", {
    "month": Top,
    "today": Top,
})

Reset = TypedDict("Reset", {
    "email": str,
})

ResetTime = TypedDict("ResetTime", {
    "now": str,
})

Retention = TypedDict("Retention", {
    "days": int | None,
    "disk_bytes": NotRequired[DiskBytes],
    "dropped_through": NotRequired[int],
    "dropped_until": NotRequired[str | None],
    "exported_through": NotRequired[int],
    "last_seq": NotRequired[int],
    "paused": NotRequired[bool],
    "require_export": NotRequired[bool],
    "warnings": NotRequired[list[str]],
})

Rotation = TypedDict("Rotation", {
    "overlap_ms": NotRequired[int],
})

RowCharge = TypedDict("RowCharge", {
    "amount": int,
    "markup": int,
    "percent": str,
})

Scrub = TypedDict("Scrub", {
    "nodes": list[NodeScrub] | None,
    "requested_at": str | None,
    "requested_index": int,
})

ServiceTest = TypedDict("ServiceTest", {
    "cause": NotRequired[Literal["dns", "refused", "unreachable", "private_address", "tls", "timeout", "unauthorized", "wrong_path", "not_an_api", "provider_error"]],
    "latency_ms": int,
    "message": str,
    "ok": bool,
    "status": NotRequired[int],
    "tools": NotRequired[list[MCPTool]],
})

Setup = TypedDict("Setup", {
    "account": str,
    "account_name": str,
    "email": str,
    "name": NotRequired[str],
    "password": str,
    "pseudonyms": NotRequired[bool],
    "timezone": NotRequired[str],
    "token": NotRequired[str],
})

SignIn = TypedDict("SignIn", {
    "code": NotRequired[str],
    "email": str,
    "password": str,
})

SignedIn = TypedDict("SignedIn", {
    "expires_at": str,
    "person": Person,
})

SimulatedRefusal = TypedDict("SimulatedRefusal", {
    "by": RefusingBy,
    "entity": str,
    "first_at": str,
    "refused": int,
    "usd": int,
})

Simulated = TypedDict("Simulated", {
    "calls": int,
    "items": list[SimulatedRefusal],
    "lower_bound": bool,
    "refused": int,
    "warnings": list[str],
})

StoppedSpender = TypedDict("StoppedSpender", {
    "excess": int,
    "max": int,
    "name": NotRequired[str],
    "periods": int,
    "spender": str,
})

SimulatedDefault = TypedDict("SimulatedDefault", {
    "cadence": Cadence,
    "excess": int,
    "exempt": int,
    "from": str,
    "items": list[StoppedSpender],
    "max": int,
    "median": int,
    "p95": int,
    "spenders": int,
    "stopped": int,
    "stopped_periods": int,
    "to": str,
    "warnings": list[str],
})

Simulation = TypedDict("Simulation", {
    "assignments": NotRequired[list[Assignment]],
    "from": NotRequired[str],
    "policies": NotRequired[list[ProposedPolicy]],
    "to": NotRequired[str],
})

SpendDriver = TypedDict("SpendDriver", {
    "id": str,
    "usd": int,
})

StatementAdjustment = TypedDict("StatementAdjustment", {
    "charge": NotRequired[RowCharge],
    "entity": str | None,
    "events": int,
    "group": NotRequired[str],
    "kind": Literal["late", "void", "adjust", "reprice"],
    "lines": int,
    "model": str | None,
    "name": str,
    "period": str,
    "reason": str,
    "usage": dict[str, int],
})

StatementSubtotal = TypedDict("StatementSubtotal", {
    "amount": int,
    "cost": int,
    "group": str | None,
    "markup": int,
    "name": str,
})

StatementUsage = TypedDict("StatementUsage", {
    "booked_by": NotRequired[list[str] | None],
    "charge": NotRequired[RowCharge],
    "entity": str | None,
    "events": int,
    "group": NotRequired[str],
    "model": str | None,
    "name": str,
    "usage": dict[str, int],
})

Statement = TypedDict("Statement", {
    "account": str,
    "adjustments": list[StatementAdjustment],
    "after_seq": int,
    "chained": bool,
    "entity": str | None,
    "entity_name": NotRequired[str],
    "final": bool,
    "finalized_at": str | None,
    "from": str,
    "id": str | None,
    "index": int,
    "invoice": Invoice,
    "layout": StatementLayout,
    "lines": StatementLines,
    "previous": str | None,
    "subtotals": NotRequired[list[StatementSubtotal] | None],
    "through_seq": int,
    "timezone": str,
    "to": str,
    "totals": list[StatementTotal],
    "unpriced": NotRequired[UnpricedCalls],
    "usage": list[StatementUsage],
    "written_off": NotRequired[list[WriteOff] | None],
})

StoredPrices = TypedDict("StoredPrices", {
    "created_at": str | None,
    "digest": str | None,
    "dropped": int,
    "effective_at": str | None,
    "ignored": list[IgnoredPrice],
    "models": int,
    "prices": Any,
    "unpriced": int,
    "version": int | None,
    "warnings": NotRequired[list[str] | None],
    "without_price": NotRequired[list[str] | None],
})

SummarySubscription = TypedDict("SummarySubscription", {
    "subscribed": bool,
})

SyncEntity = TypedDict("SyncEntity", {
    "id": str,
    "metadata": NotRequired[dict[str, str]],
    "name": NotRequired[str],
    "parent": NotRequired[str],
    "type": NotRequired[str],
})

Sync = TypedDict("Sync", {
    "anchor": NotRequired[str],
    "archive_missing": NotRequired[bool],
    "dry_run": NotRequired[bool],
    "entities": NotRequired[list[SyncEntity]],
    "name": NotRequired[str],
    "parent": NotRequired[str],
    "plan": NotRequired[str],
    "restore_archived": NotRequired[bool],
    "take_from_others": NotRequired[bool],
})

SyncChanges = TypedDict("SyncChanges", {
    "archived": list[str],
    "created": list[str],
    "missing": list[str],
    "moved": list[str],
    "plan": NotRequired[str],
    "restored": list[str],
    "updated": list[str],
    "warnings": NotRequired[list[str] | None],
})

TOTP = TypedDict("TOTP", {
    "secret": str,
    "uri": str,
})

TeamBudget = TypedDict("TeamBudget", {
    "limit": int,
    "period": str,
    "soft": NotRequired[bool],
    "used": int,
})

TeamSpend = TypedDict("TeamSpend", {
    "archived": NotRequired[bool],
    "budget": NotRequired[TeamBudget],
    "id": str,
    "leads": list[str] | None,
    "name": str,
    "parent": str,
    "people": int,
    "spend": NotRequired[MonthSpend],
})

TeamReport = TypedDict("TeamReport", {
    "items": list[TeamSpend],
    "remainder": NotRequired[MonthSpend],
    "truncated": NotRequired[bool],
})

TransferLeadership = TypedDict("TransferLeadership", {
    "to": NotRequired[str],
})

Trial = TypedDict("Trial", {
    "entities": list[str],
    "ip": NotRequired[str],
    "member": NotRequired[str],
    "model": NotRequired[str],
    "subjects": NotRequired[dict[str, str]],
    "usage": NotRequired[dict[str, int]],
})

UnattributedSum = TypedDict("UnattributedSum", {
    "entity": str | None,
    "events": int,
    "usage": dict[str, int],
})

Unattributed = TypedDict("Unattributed", {
    "events": int,
    "items": list[UnattributedSum],
    "next": str | None,
    "unknown_names": NotRequired[list[UnattributedSum] | None],
    "usage": dict[str, int],
})

UncertainSum = TypedDict("UncertainSum", {
    "account": str,
    "events": int,
    "last_at": str,
    "model": str,
    "reason": NotRequired[str],
    "usd": int,
})

Uncertain = TypedDict("Uncertain", {
    "events": int,
    "from": str,
    "reasons": list[UncertainSum],
    "truncated": bool,
    "unpriced_models": list[UncertainSum],
    "usd": int,
})

UsageChange = TypedDict("UsageChange", {
    "base_from": str,
    "base_to": str,
    "base_usd": int,
    "drivers": list[SpendDriver],
    "from": str,
    "to": str,
    "usd": int,
})

UsageSubjects = TypedDict("UsageSubjects", {
    "names": list[str],
})

VerifyProgress = TypedDict("VerifyProgress", {
    "done": int,
    "total": int,
})

VerifyReport = TypedDict("VerifyReport", {
    "progress": NotRequired[VerifyProgress],
    "result": NotRequired[LedgerVerification],
})

WriteOffRequest = TypedDict("WriteOffRequest", {
    "reason": str,
    "segment": str,
})
