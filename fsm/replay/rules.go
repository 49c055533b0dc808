package replay

// This file is the table of old rules, by the cluster version that ended them.

// Rules that ended with cluster version 1. Release 0.1.0 was the last to follow them.
const (
	// BootsAreSessions: A refusal calls a node's boot a session.
	BootsAreSessions Rule = 1
	// FewerBuiltinCapabilities: Only six capabilities are built in.
	FewerBuiltinCapabilities Rule = 1
	// FirstAuditForm: An audit entry is hashed over binary fields, keeps needless escapes, and is in no account's chain.
	FirstAuditForm Rule = 1
	// FirstLedgerForm: A line's hash has no basis, and marks say where the chain and the index begin.
	FirstLedgerForm Rule = 1
	// NoAlerts: Nothing raises an alert.
	NoAlerts Rule = 1
	// NoKeys: The entity type "key" is a user's own.
	NoKeys Rule = 1
	// TypesCheckPlacement: A type's parents cannot change while entities are placed against them.
	TypesCheckPlacement Rule = 1
)

// Rules that ended with cluster version 2. Release 0.2.0 was the last to follow them.
const (
	// AuditHasNoAccountChains: The first release's audit entries are in no account's chain.
	AuditHasNoAccountChains Rule = 2
	// NoExtendedUsages: The extended usages are no built-in capabilities.
	NoExtendedUsages Rule = 2
	// NoPriceRevisions: Prices have only the imported layer.
	NoPriceRevisions Rule = 2
)

// Rules that ended with cluster version 3. Release 0.2.0 was the last to follow them.
const (
	// CorrectionsIgnoreRates: A correction of a line's cost leaves its derived amounts.
	CorrectionsIgnoreRates Rule = 3
	// NoBackupRole: No token has the role backup.
	NoBackupRole Rule = 3
	// NoFinanceRole: The role finance is not built in.
	NoFinanceRole Rule = 3
	// NoBackupAlerts: No alert is about backups, reconciliations or exposed keys.
	NoBackupAlerts Rule = 3
)

// Rules that ended with cluster version 4. Release 0.2.0 was the last to follow them.
const (
	// NoRows: No reservation is a row of the state. A budget that runs low gets a holder, which leases all the rest.
	NoRows Rule = 4
)

// Rules that ended with cluster version 5. Release 0.3.0 was the last to follow them.
const (
	// AsksAreNotNoted: A budget does not record that a node has asked for more.
	AsksAreNotNoted Rule = 5
	// ForfeitTakesAll: A forfeit ends the node's rows, charges budgets that had no call, and is not replaced by late events.
	ForfeitTakesAll Rule = 5
	// HeldAmountsCarryOver: What reservations hold at a period's end also carries over.
	HeldAmountsCarryOver Rule = 5
	// IndexHasNoFilters: The ledger's index has a row for each value, in place of a filter for each block.
	IndexHasNoFilters Rule = 5
	// InvoicesHaveNoStyle: An invoice shows every capability's exact sums.
	InvoicesHaveNoStyle Rule = 5
	// KeysOutliveOwners: A member's keys work after the member is suspended or removed.
	KeysOutliveOwners Rule = 5
	// ModuleRowsNeverExpire: A module's row stays after its life has passed.
	ModuleRowsNeverExpire Rule = 5
	// NewLeasesAwaitNoHolds: A budget that becomes hard, or begins to carry over, does not wait for nodes' reservations.
	NewLeasesAwaitNoHolds Rule = 5
	// RatesKeepNoPast: A derived capability forgets its former rate.
	RatesKeepNoPast Rule = 5
	// RefusalWordsAreSummed: A refusal's words are part of the checksum, and have amounts in the smallest unit.
	RefusalWordsAreSummed Rule = 5
	// RefusedEventsEndReservations: An event that is refused ends its reservation all the same.
	RefusedEventsEndReservations Rule = 5
	// RolesOnlyAtTheirTier: No role is given at a team.
	RolesOnlyAtTheirTier Rule = 5
	// RowsBelongToTheirNode: A reservation's row has no caller, and only its own node changes or ends it.
	RowsBelongToTheirNode Rule = 5
	// ToolsAreModels: A budget's list of models takes a tool's name for a model's.
	ToolsAreModels Rule = 5
	// VoidsRefundAmounts: A void refunds a line's amounts, even if the line has charged less.
	VoidsRefundAmounts Rule = 5
	// NoSpikeAlerts: No alert is about a spike, or a leaver's keys.
	NoSpikeAlerts Rule = 5
)

// Rules that ended with cluster version 6. Release 0.4.0 was the last to follow them.
const (
	// AnybodyDividesPools: Nothing checks who gives a part of a pool away.
	AnybodyDividesPools Rule = 6
	// BindingsAreBounded: A policy has at most MaxBindings bindings, and gives them all their budgets in one entry.
	BindingsAreBounded Rule = 6
	// DropsEndAtBlocks: Retention drops only whole blocks of lines.
	DropsEndAtBlocks Rule = 6
	// InvoicesHaveNoUnitPrices: An invoice's rows have no unit prices.
	InvoicesHaveNoUnitPrices Rule = 6
	// LeaversKeepRequests: A removed member's requests stay pending.
	LeaversKeepRequests Rule = 6
	// NoTeamLeadRole: The role team_lead is not built in.
	NoTeamLeadRole Rule = 6
	// PermissionsIncludeNoOthers: A permission allows only itself.
	PermissionsIncludeNoOthers Rule = 6
	// RaisesDoNotMerge: A budget with MaxRaises raises takes no more.
	RaisesDoNotMerge Rule = 6
	// RebindingResetsUsage: A policy's budget begins at zero, even where it replaces one that is alike.
	RebindingResetsUsage Rule = 6
	// RemovalsNameNoLostSegments: RemoveNode does not list the segments that are lost with the node.
	RemovalsNameNoLostSegments Rule = 6
	// TrustsChooseTeams: A key that a trust has placed counts as its member's choice of a team.
	TrustsChooseTeams Rule = 6
	// TrustsNeedNoOwner: Any claim is enough for a trust of a public issuer.
	TrustsNeedNoOwner Rule = 6
)

// Rules that ended with cluster version 7. Release 0.5.0 was the last to follow them.
const (
	// AnybodyEndsSuspensions: A suspension does not record how high its author stood.
	AnybodyEndsSuspensions Rule = 7
	// BudgetsTightenSooner: A budget becomes tight with two calls left for each share, and nothing tops up leases.
	BudgetsTightenSooner Rule = 7
	// CreditsKeepNoPayers: Nothing records which grant has paid a line, or what an expired grant may still pay.
	CreditsKeepNoPayers Rule = 7
	// DefaultsMayStrandCredits: A default's edit may lock a customer out of their credits.
	DefaultsMayStrandCredits Rule = 7
	// InvitationsKeepNoName: A member does not keep the name under which they were invited.
	InvitationsKeepNoName Rule = 7
	// ModelListsMatchExactly: A budget's list of models covers no other spelling of a name.
	ModelListsMatchExactly Rule = 7
	// PlansForgetUsage: An entity does not keep what the budget of a policy that it has left had used.
	PlansForgetUsage Rule = 7
	// NoPriceAlerts: No alert is about prices.
	NoPriceAlerts Rule = 7
)

// Rules that ended with cluster version 8. Release 0.6.0 was the last to follow them.
const (
	// AlertsSkipThoseInCharge: An alert of a team, a shared key or a spike does not go to those in charge.
	AlertsSkipThoseInCharge Rule = 8
	// AnybodyEndsRemovals: A removal does not record how high its author stood, and is never confirmed.
	AnybodyEndsRemovals Rule = 8
	// BackfillsReadTheLedger: An entry sums a backfill's lines itself, unless some are sealed.
	BackfillsReadTheLedger Rule = 8
	// DeathsHaveNoTime: A node does not record when it was declared dead.
	DeathsHaveNoTime Rule = 8
	// DebitsSkipLapsedGrants: A debit takes nothing from a grant that has lapsed.
	DebitsSkipLapsedGrants Rule = 8
	// EveryKeyChargesEndUsersCredits: Any key's call may spend the credits of the end user that it names.
	EveryKeyChargesEndUsersCredits Rule = 8
	// ForfeitSpendsCredits: A forfeit charges prepaid credits, and its audit entry has no amounts.
	ForfeitSpendsCredits Rule = 8
	// ImportsHideListPrices: An imported price hides a list price that has the model's exact name.
	ImportsHideListPrices Rule = 8
	// KeysDoNotMove: A key stays with its entity.
	KeysDoNotMove Rule = 8
	// MistypedAddressesPass: An invitation takes an address that no mail can reach.
	MistypedAddressesPass Rule = 8
	// ModelListsIgnoreStandIns: A budget's list of models does not know fallback prices.
	ModelListsIgnoreStandIns Rule = 8
	// MovesCarryOnlyUsage: A member who moves takes their usage along, and leaves their own limits behind.
	MovesCarryOnlyUsage Rule = 8
	// NoBreakdowns: Lines are not summed by place.
	NoBreakdowns Rule = 8
	// PricesHaveNoOrigin: An imported price does not say who has imported it.
	PricesHaveNoOrigin Rule = 8
	// RemovalsAreAtOnce: RemoveNode neither waits for a running node to stop, nor names the node that replaces it.
	RemovalsAreAtOnce Rule = 8
	// SlicesAreUncapped: A slice is a share of the limit, however few calls a node gets.
	SlicesAreUncapped Rule = 8
	// SlicesShrinkWithEveryBudget: Slices also shrink as a budget that resets runs down.
	SlicesShrinkWithEveryBudget Rule = 8
	// StandInsAwaitNoPrice: A line with a fallback price does not wait for the real price.
	StandInsAwaitNoPrice Rule = 8
	// TeamsFollowRoles: A member's team is not stored: their roles say it.
	TeamsFollowRoles Rule = 8
	// NoSummaries: There is no weekly summary, and no alert about the prompt cache.
	NoSummaries Rule = 8
)

// Rules that ended with cluster version 9. Release 0.7.0 was the last to follow them.
const (
	// AddressesNeverChange: A member does not follow a new address in the directory.
	AddressesNeverChange Rule = 9
	// ApproversRaiseAnyBudget: An approver may raise a budget that was set above them.
	ApproversRaiseAnyBudget Rule = 9
	// ChannelsKeepNoHealth: A channel records no health, and keeps MaxDeliveries pending deliveries.
	ChannelsKeepNoHealth Rule = 9
	// DefaultsAreCountedByAccount: MaxDefaults bounds an account's defaults, and not an entity's.
	DefaultsAreCountedByAccount Rule = 9
	// EarlyRefundsAreForgotten: A new budget does not note the refunds that exceed what its backfill has found.
	EarlyRefundsAreForgotten Rule = 9
	// FirstTimeZones: Periods follow the time zone database that came before 2026f.
	FirstTimeZones Rule = 9
	// FreeingSkipsBudgetsThatReset: FreeLeases frees only the budgets that never reset.
	FreeingSkipsBudgetsThatReset Rule = 9
	// FurtherRolesProtect: Being in charge of a member needs authority over each of their further roles.
	FurtherRolesProtect Rule = 9
	// InvitationsAreNotTracked: An invitation does not record whether it was mailed.
	InvitationsAreNotTracked Rule = 9
	// NoBookings: booked_usd is no built-in capability.
	NoBookings Rule = 9
	// NoPlansOrRevenue: Credits have no plans, book no money, and do not move a budget's thresholds.
	NoPlansOrRevenue Rule = 9
	// NoSupportRole: The role support is not built in, and the permissions usage:read and credit:grant do not exist.
	NoSupportRole Rule = 9
	// OnlyMembersHaveApprovalLimits: A default for an entity type has no approval limits.
	OnlyMembersHaveApprovalLimits Rule = 9
	// OperatorsGetNoAlerts: The cluster's alerts are mailed to nobody.
	OperatorsGetNoAlerts Rule = 9
	// RefundedCallsFollowCost: A correction of a refunded call's cost charges its derived amounts again.
	RefundedCallsFollowCost Rule = 9
	// RemovalsAreNotRaised: Removing a member again from higher up changes nothing.
	RemovalsAreNotRaised Rule = 9
	// RenewalsLeaseNothing: Credits that renew top up no leases.
	RenewalsLeaseNothing Rule = 9
	// SignInsAreNotNoted: A member does not record their latest sign-in.
	SignInsAreNotNoted Rule = 9
	// ViewsHaveNoCeiling: An embedded view writes and asks as its maker would.
	ViewsHaveNoCeiling Rule = 9
)

// Rules that ended with cluster version 10. Release 0.8.0 was the last to follow them.
const (
	// AuditKeepsURLs: The audit trail has URLs whole, with any secret in them.
	AuditKeepsURLs Rule = 10
	// BookingsAreNotKeptApart: A budget does not record what was booked, and no booking is exempt.
	BookingsAreNotKeptApart Rule = 10
	// CreditsFollowWorstCases: Derived capabilities follow a worst case's cost, and not its estimate.
	CreditsFollowWorstCases Rule = 10
	// ErasureSkipsHelpText: An erasure leaves the account's help text.
	ErasureSkipsHelpText Rule = 10
	// FormerAddressesPass: A command takes a member's former address for a newcomer's.
	FormerAddressesPass Rule = 10
	// FormerTeamsAreForgotten: A member does not record their former teams.
	FormerTeamsAreForgotten Rule = 10
	// NearestDefaultDecidesApprovers: The nearest default says who has set a budget, and not the farthest.
	NearestDefaultDecidesApprovers Rule = 10
	// NoBookkeeperRole: The role bookkeeper is not built in, and the permission ledger:book does not exist.
	NoBookkeeperRole Rule = 10
	// PeriodsCloseAtOnce: A plan's period does not wait for late usage, and records neither its sale nor when it was closed.
	PeriodsCloseAtOnce Rule = 10
	// ProjectAdminsOnlyAtProjects: The role project_admin is not held at a team.
	ProjectAdminsOnlyAtProjects Rule = 10
	// ReasonsKeepNames: A line's reason keeps the names that pseudonyms hide elsewhere.
	ReasonsKeepNames Rule = 10
	// RestrictingPlansChangeUnchecked: Nothing checks who exchanges a plan that restricts more than amounts.
	RestrictingPlansChangeUnchecked Rule = 10
)

// Rules that ended with cluster version 11. Release 0.9.0 was the last to follow them.
const (
	// AuditOmitsExtensions: A plan's audit entry omits an extension.
	AuditOmitsExtensions Rule = 11
	// BudgetsIgnoreBillingDay: Monthly budgets below a customer follow the calendar.
	BudgetsIgnoreBillingDay Rule = 11
	// EnforcementKeepsAlerts: A budget that becomes hard or soft does not alert again in that period.
	EnforcementKeepsAlerts Rule = 11
	// NewCadencesForgetUsage: A budget whose cadence changes inherits no usage.
	NewCadencesForgetUsage Rule = 11
	// PeriodsHaveNoSeries: A period's id does not depend on its series.
	PeriodsHaveNoSeries Rule = 11
	// PeriodsHaveSeveralPrices: After an upgrade of a plan, the credits that are already spent keep their old worth.
	PeriodsHaveSeveralPrices Rule = 11
	// PeriodsMayOverlap: A plan's first period may begin before a former plan's last has ended.
	PeriodsMayOverlap Rule = 11
	// RefundsNameNoLine: A refund is not kept under the line of its correction.
	RefundsNameNoLine Rule = 11
	// RestoresReplayOnlyRepeats: A restore replays a journal only if a write in it was repeated, and marks no period as restored.
	RestoresReplayOnlyRepeats Rule = 11
)

// Rules that ended with cluster version 12. Release 0.10.0 was the last to follow them.
const (
	// KeysOutliveRoles: A member's key works without a role, unless the role has ended by its date.
	KeysOutliveRoles Rule = 12
	// NoVendorRules: Prices lack the vendors' rules, and a cloud's model has no price by its maker.
	NoVendorRules Rule = 12
	// OverageRaisesNoAlerts: A plan with overage has no alerts of pace or of overage.
	OverageRaisesNoAlerts Rule = 12
	// RemovalTakesAllRoles: Removing a member also takes the roles that the remover may not take.
	RemovalTakesAllRoles Rule = 12
	// RolesOutliveMappings: A role stays when the SSO mapping that gave it is narrowed or deleted.
	RolesOutliveMappings Rule = 12
	// TokensOutliveOwners: An owner's access tokens stay when the owner is removed or signed out.
	TokensOutliveOwners Rule = 12
)

// Rules that ended with cluster version 13. Release 0.11.0 was the last to follow them.
const (
	// FormerWordsAreStored: The sentences that an entry stores have the words of words.txt.
	FormerWordsAreStored Rule = 13
	// ProviderBudgetsAreOrdinary: Any entity takes a provider's budget, and none is the operator's.
	ProviderBudgetsAreOrdinary Rule = 13
	// ProtectionsNeedPolicies: Only policies keep keys to their own names and objects, and refuse checks without a price.
	// Budgets follow the account's zone only if it has AlignBudgets.
	ProtectionsNeedPolicies Rule = 13
	// PoolsAreNotGuaranteed: A pool guarantees its allocations only if its latest write says so, and no balance is a pool.
	PoolsAreNotGuaranteed Rule = 13
	// AlertsOutliveAccess: A channel mails its addresses whatever has become of their members, and no channel or sink records its author.
	AlertsOutliveAccess Rule = 13
	// BudgetsStartAtZero: Only an entity's budget for all its calls has a backfill, and not one of a key or a policy.
	// An entity keeps the usage of a policy's budget that it leaves.
	BudgetsStartAtZero Rule = 13
	// BudgetsAreUnbounded: Any number of budgets can be written for one entity.
	BudgetsAreUnbounded Rule = 13
	// ChildKeysOutliveTrusts: The child keys of a trust's tokens work after the trust is deleted.
	ChildKeysOutliveTrusts Rule = 13
	// InvitationsAreNotPaced: An address gets any number of invitations.
	InvitationsAreNotPaced Rule = 13
	// PausedPlansAreUsedUp: The balance of a paused plan has the alerts of one that is used up.
	PausedPlansAreUsedUp Rule = 13
	// MovesKeepUsage: The budgets of an entity that comes to another customer keep what they have used.
	MovesKeepUsage Rule = 13
	// UnknownNamesHaveNoLimits: A name without an entity gets nothing of a default.
	UnknownNamesHaveNoLimits Rule = 13
	// ObservingPlansRefuse: The balance of an observing plan refuses calls and goes into debt, and no line gets the tag would_refuse.
	ObservingPlansRefuse Rule = 13
	// OldKeysAreExempt: A key keeps working if its owner left before cluster version 5, or had no role before version 12.
	OldKeysAreExempt Rule = 13
	// RateLimitsUseAttempts: A receiver's 429 uses one of a delivery's attempts.
	RateLimitsUseAttempts Rule = 13
	// TokensVouchForOperators: In the operators' account, a link that an account's token has seen counts as an owner's.
	TokensVouchForOperators Rule = 13
	// EndUsersKeepTheirCase: Each spelling of an end user's address can get budgets, and is erased by itself.
	EndUsersKeepTheirCase Rule = 13
	// UnsafeTrustsWork: A stored trust accepts tokens although strangers can get them.
	UnsafeTrustsWork Rule = 13
	// NearRefusalsCountAsExhaustion: A refusal with up to a tenth left takes the place of the alert for reaching the limit.
	NearRefusalsCountAsExhaustion Rule = 13
	// OnlyOverageHasAPace: A plan without overage has no alert of its pace.
	OnlyOverageHasAPace Rule = 13
	// OverageOutlivesItsPrice: A pending change to a plan without a price for overage keeps the overage limit, and a plan
	// may lose that price while its customers have one.
	OverageOutlivesItsPrice Rule = 13
	// FewerVendorRules: Prices lack the rules of Bedrock's web search and of OpenAI's data residency. An override
	// gets no regional premium, and a fee that it has copied from a list price wins over a rule.
	FewerVendorRules Rule = 13
	// MappingsStayWithNames: When a directory renames a group, its members lose the roles that were mapped to the old name.
	MappingsStayWithNames Rule = 13
	// UnpricedLinesAwaitNoPrice: A line without a price gets its dollars only from a person's correction.
	UnpricedLinesAwaitNoPrice Rule = 13
	// ApprovalsKeepNoGrant: An approved request does not record how much was granted, and until when.
	ApprovalsKeepNoGrant Rule = 13
	// UnmailedLinksAreUnseen: An invitation's link proves its address, even if the inviter got the link because the mail failed.
	UnmailedLinksAreUnseen Rule = 13
	// AllPoolsAreChecked: A write is refused for a conflict in any pool of its meter, even one that it does not change.
	AllPoolsAreChecked Rule = 13
	// GrantsKeepOnlyDebitTotals: A grant has neither Uncovered nor PeriodDebited, so a refund to a lapsed grant pays no debit.
	GrantsKeepOnlyDebitTotals Rule = 13
	// KeysIgnoreTimeResets: A reset of the time leaves the child keys, logins and overlaps that began ahead of it.
	KeysIgnoreTimeResets Rule = 13
	// AdminsPromoteUnprovenMembers: A role that is given by hand needs no proof that the inviter is not the member.
	AdminsPromoteUnprovenMembers Rule = 13
	// CustomersShareTags: A tag's value has one budget in a default, whichever customer calls, and a member's own key
	// spares only the credits of end users.
	CustomersShareTags Rule = 14
)

// Rules that ended with cluster version 14. Release 0.12.0 was the last to follow them.
const (
	// WordsOf13AreStored: The sentences that an entry stores have the words of words_13.txt.
	WordsOf13AreStored Rule = 14
	// LeadsRuleWholeMembers: Whoever is in charge of a member suspends them, signs them out and revokes their keys in the
	// whole account, and nobody does so in a part of it.
	LeadsRuleWholeMembers Rule = 14
	// ExemptionsOutliveLimits: An exception without a limit stays when the limit that stood in for it is deleted.
	ExemptionsOutliveLimits Rule = 14
	// LeadsNeedAKey: A member without a key has no leads, not even in their own team.
	LeadsNeedAKey Rule = 14
	// ExhaustionRepeats: An early refusal, a near one and each limit that is reached have a budget.exhausted each, which no
	// channel hears as a threshold. An unallocated rest has no alerts.
	ExhaustionRepeats Rule = 14
	// EachRepricedCallIsAudited: A repricing of several calls writes an audit entry for each call.
	EachRepricedCallIsAudited Rule = 14
	// SpikesAreInDollars: The details of a spike name no metric.
	SpikesAreInDollars Rule = 14
	// InvoicesPrintReasons: An invoice lists its adjustments apart from its entities, each with the reason for it.
	InvoicesPrintReasons Rule = 14
	// MCPServersAreOpen: Every key can use the MCP servers of its account, and all shared servers.
	MCPServersAreOpen Rule = 14
	// OnlyTheCatalogIsCompleted: A refreshed or imported entry lacks the prices that a vendor's rule derives, such as that
	// of a one-hour cache write in Anthropic's batches, and keeps the gaps that are settled.
	OnlyTheCatalogIsCompleted Rule = 14
	// StrictPlansOnlyLimit: A plan's strict mode does not count among its restrictions, so whoever sets budgets can end it.
	StrictPlansOnlyLimit Rule = 14
	// RequiredFactorsCanBeRemoved: A person may remove the last second factor that an account requires, and must remove an
	// authenticator app before setting up another.
	RequiredFactorsCanBeRemoved Rule = 14
	// KeyTrustsNeedNoClaim: A trust with a key needs a claim only at a public issuer, or for the audience of an SSO client.
	KeyTrustsNeedNoClaim Rule = 14
	// OnlyRemovalsFreeLeases: A dead node keeps its leases until it is removed, and the wait to free them begins then.
	// The alerts node.silent and node.returned are unknown.
	OnlyRemovalsFreeLeases Rule = 14
	// ToolTagIsOrdinary: Gateways do not record a call's coding tool, and the tag bursar_tool is one of a call's eight.
	ToolTagIsOrdinary Rule = 14
	// ModelsNeverRetire: Stored prices have no date of retirement, and the alert model.retiring is unknown.
	ModelsNeverRetire Rule = 14
	// TotalsFollowThePresentCadence: A total for a future period is filed as if the present cadence went on, even during an
	// extension or before a change of plans. An extension keeps the totals of periods that will not begin.
	TotalsFollowThePresentCadence Rule = 14
)
