package capacity

import (
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/embed"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/trust"
)

// limit is a row of the table.
type limit struct {
	name string // stays as released
	noun string
	max  int
	fix  string
}

const (
	deleteUnused   = "delete those that are not in use"
	anotherAccount = "give new customers another account"
	createEntities = "create the entities that calls name, or send such names as tags, and let the unknown names expire; " +
		"names beyond the limit share one budget"
)

// unknownNames has the row for each subject of unknown names.
var unknownNames = map[string]limit{
	schema.SubjectUnknownEntity:   {"unknown_entities", "unknown names with a budget", 0, createEntities},
	schema.SubjectUnknownCustomer: {"unknown_customers", "unknown customers with a budget", 0, createEntities},
}

var (
	subjects = limit{
		"default_subjects", "subjects", 0,
		"run `bursar default set ACCOUNT ID --max N`; subjects beyond the limit are refused",
	}
	teamLimits = limit{"default_team_limits", "team limits", fsm.MaxTeamLimits, "remove those that equal the default"}
	defaults   = limit{
		"defaults", "defaults", schema.MaxDefaults,
		"set them under the entities that they concern, and " + deleteUnused,
	}
	keys = limit{
		"keys", "API keys, revoked ones included", access.MaxKeys,
		"rotate keys in place of replacing them, or " + anotherAccount,
	}
	policies = limit{
		"policies", "policies", access.MaxPolicies, "bind one policy to many entities, and " + deleteUnused,
	}
	members = limit{
		"members", "members, removed ones included", people.MaxMembers, "give new members another account",
	}
	roles  = limit{"roles", "custom roles", people.MaxRoles, deleteUnused}
	groups = limit{
		"scim_groups", "SCIM groups", people.MaxGroups, "have the directory push only the groups that give roles",
	}
	embedTokens = limit{
		"embed_tokens", "embed tokens", embed.MaxTokens, "give them a shorter ttl_ms, or use each until it expires",
	}
	requests = limit{"pending_requests", "pending requests", request.MaxRequests, "approve or deny them"}
	trusts   = limit{"trusts", "trusts", trust.MaxTrusts, deleteUnused}
	channels = limit{
		"channels", "alert channels", notice.MaxChannels,
		"take all customers' alerts through one webhook, and " + deleteUnused,
	}
	backlog = limit{
		"channel_backlog", "pending deliveries", notice.MaxBacklog,
		"make its receiver respond sooner, or send it fewer events; the oldest beyond the limit are dropped",
	}
	buyers = limit{
		"buyers", "invoice buyers", fsm.MaxBuyers, "bill further customers from the CSV of usage, or " + anotherAccount,
	}
	markups = limit{
		"markups", "markups", schema.MaxMarkups, "set one markup at an entity above several customers",
	}
	statementRows = limit{
		"statement_rows", "rows", schema.MaxStatementRows,
		"choose a coarser layout in the invoice settings; a month with more cannot be finalized",
	}
	entityTypes    = limit{"entity_types", "entity types", schema.MaxEntityTypes, "share types among accounts"}
	metrics        = limit{"capabilities", "metrics", schema.MaxCapabilities, "share metrics among accounts"}
	priceVersions  = limit{"price_versions", "imports of prices", fsm.MaxPriceVersions, "import prices less often"}
	priceRevisions = limit{"price_revisions", "changes of prices", fsm.MaxPriceRevisions, "import many prices in one file, in place of setting each"}
)

func (n *finder) ofCluster(v *fsm.View) {
	c := v.ClusterCounts()
	n.add(entityTypes, c.EntityTypes)
	n.add(metrics, c.Capabilities)
	n.add(priceVersions, c.PriceVersions)
	n.add(priceRevisions, c.PriceRevisions)
}

func (n *finder) ofAccount(v *fsm.View) {
	for _, d := range v.Defaults(n.account) {
		if beside := v.DefaultsUnder(n.account, d.Under); beside[0] == d {
			n.addOf("entity", d.Under, defaults, len(beside))
		}
		n.addOf("default", d.ID, teamLimits, len(d.TeamLimits))
		if d.Subject != "" && !schema.IsUnknownSubject(d.Subject) {
			own := subjects
			own.max = d.Max
			fullest := 0 // each customer has the maximum for itself
			for _, place := range append(v.CustomersWithValues(d), d.Under) {
				fullest = max(fullest, v.Value(n.account, schema.Spender{Entity: place, Subject: d.Subject + ":"}).Values)
			}
			n.addOf("default", d.ID, own, fullest)
		}
	}

	for _, names := range v.UnknownNames(n.account) {
		own := unknownNames[names.Name]
		own.max = names.Max
		n.addOf("entity", names.Entity, own, names.Count)
	}

	keyCount, policyCount := access.Of(v).Counts(n.account)
	n.add(keys, keyCount)
	n.add(policies, policyCount)

	memberCount, roleCount, groupCount := people.Of(v).Counts(n.account)
	n.add(members, memberCount)
	n.add(roles, roleCount)
	n.add(groups, groupCount)

	n.add(embedTokens, embed.Of(v).Count(n.account, v.Now()))
	n.add(requests, request.Of(v).CountPending(n.account, v.Now()))
	n.add(trusts, trust.Of(v).Count(n.account))

	allChannels := notice.Of(v).Channels(n.account)
	n.add(channels, len(allChannels))
	for _, c := range allChannels {
		_, pending := notice.Of(v).Health(n.account, c.ID)
		n.addOf("channel", c.ID, backlog, pending)
	}
}

func (n *finder) ofBilling(m *fsm.Machine) error {
	settings, err := m.InvoiceSettings(n.account)
	if err != nil {
		return err
	}
	n.add(buyers, len(settings.Buyers))
	n.add(markups, len(settings.Markups))

	latest, _, err := m.ListStatements(n.account, "", 1)
	if len(latest) == 0 || latest[0].Layout != settings.Layout {
		return err
	}
	s, err := m.Statement(n.account, latest[0].ID)
	if err == nil {
		n.addOf("statement", s.ID, statementRows, len(s.Usage)+len(s.Adjustments))
	}
	return err
}
