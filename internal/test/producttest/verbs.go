package producttest

// verb is something that a script can do.
type verb struct {
	args    string
	options string // besides account, which is a or b
	do      func(*tenant, step)
}

// Groups of options.
const (
	budgetOptions = "every model subject scope "
	termOptions   = "soft carry debt allocated guarantee backfill "
	callerOptions = "end_user member also "
	usageOptions  = "input output tokens usd credits images "
)

var verbs = map[string]verb{
	"at":   {"TIME", "", (*tenant).waitUntil},
	"wait": {"DURATION", "", (*tenant).wait},

	// admin.go
	"budget":    {"ENTITY METRIC LIMIT", budgetOptions + termOptions + "as", acting((*tenant).putBudget)},
	"delete":    {"ENTITY METRIC", budgetOptions + "as", acting((*tenant).deleteBudget)},
	"guarantee": {"ENTITY METRIC", budgetOptions + "off as", acting((*tenant).switchGuarantee)},
	"raise":     {"ENTITY METRIC AMOUNT", budgetOptions + "for as", acting((*tenant).raise)},
	"default":   {"TYPE|SUBJECT METRIC LIMIT", "under every model soft carry debt as", acting((*tenant).putDefault)},
	"move":      {"ENTITY PARENT", "as", acting((*tenant).move)},
	"key":       {"NAME ENTITY", "", (*tenant).createKey},
	"child":     {"NAME KEY METRIC LIMIT", "every model", (*tenant).createChild},
	"revoke":    {"CHILD", "", (*tenant).revokeChild},
	"policy":    {"", "fallback full_holds strict wait guardrail", (*tenant).putPolicy},
	"decide":    {"", "deny as", acting((*tenant).decide)},

	// member.go
	"own_key":     {"NAME", "", (*tenant).createOwnKey},
	"move_member": {"KEY PROJECT", "", (*tenant).moveMember},
	"team_limit":  {"PROJECT METRIC LIMIT", "as", acting((*tenant).putTeamLimit)},

	// plan.go
	"plan": {"ENTITY METRIC LIMIT", "edit soft as", acting((*tenant).changePlan)},

	// allowance.go
	"subscribe": {"METRIC AMOUNT", "renews", (*tenant).subscribe},

	// credits.go
	"credit": {"ENTITY METRIC ID AMOUNT", budgetOptions + "for renews priority", (*tenant).grantCredits},
	"void":   {"ID", "", (*tenant).voidCredits},
	"end":    {"ID", "", (*tenant).endCredits},
	"debit":  {"ID GRANT AMOUNT", "named", (*tenant).debitCredits},
	"refund": {"NAME", "percent", (*tenant).refund},

	// roles.go and names.go
	"trespass":  {"ENTITY", "as", acting((*tenant).trespass)},
	"lenient":   {"ENTITY|KEY", "", (*tenant).bindLenient},
	"own_names": {"", "", (*tenant).keepToOwnNames},
	"any_names": {"", "", (*tenant).chargeAnyNames},
	"compare":   {"KEY ENTITY", "model output member end_user node", (*tenant).compare},

	// erase.go
	"pseudonymize": {"", "off", (*tenant).pseudonymize},
	"erase":        {"SUBJECT", "", (*tenant).erase},

	// direct.go
	"reserve": {"NAME ENTITY|KEY", callerOptions + usageOptions + "model ttl on_expiry node", (*tenant).reserve},
	"ask":     {"NAME ENTITY|KEY", callerOptions + "model node", (*tenant).checkWithoutUsage},
	"grow":    {"NAME", usageOptions + "times node", (*tenant).grow},
	"extend":  {"NAME TTL", "node", (*tenant).extend},
	"settle":  {"NAME", "percent bare end_user node", (*tenant).settle},
	"release": {"NAME", "node", (*tenant).release},
	"abandon": {"NAME", "", (*tenant).abandon},
	"record":  {"NAME ENTITY|KEY", callerOptions + usageOptions + "model node queued", (*tenant).record},

	// chat.go, tool.go and batch.go
	"chat":   {"NAME KEY MODEL", callerOptions + "times gateway takes output stream style effort hangup pause fails api finding kills", killing((*tenant).chat)},
	"tool":   {"NAME KEY TOOL", callerOptions + "times gateway takes hangup reply events kills", killing((*tenant).callTool)},
	"batch":  {"NAME KEY MODEL", callerOptions + "times gateway", (*tenant).submitBatch},
	"finish": {"NAME", "", (*tenant).finishBatch},

	// booking.go
	"book": {"NAME ENTITY", "usd exempt", (*tenant).book},

	// books.go
	"none_reserved": {"", "", (*tenant).noneReserved},
	"none_replaced": {"", "", (*tenant).noneReplaced},

	// gateways.go and faults.go
	"crash":   {"GATEWAY", "down", (*tenant).crash},
	"lead":    {"NODE", "", (*tenant).lead},
	"kill":    {"NODE DURATION", "", (*tenant).kill},
	"cut":     {"NODE DURATION", "", (*tenant).cut},
	"lose":    {"NODE", "charge", (*tenant).lose},
	"forfeit": {"", "", (*tenant).forfeit},
}
