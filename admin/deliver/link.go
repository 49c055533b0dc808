package deliver

import (
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/mail"
)

// wire returns an alert as its receiver gets it. That of a new request links to the page on which it is decided.
// The link carries no authority: the approver signs in and taps.
func (r *run) wire(a *schema.Alert) client.Alert {
	x := r.Wire(a)
	if a.Event == schema.EventRequestMade && r.PublicURL != "" {
		x.URL = mail.Link(r.PublicURL, a.Account, "requests", "request", a.Target)
	}
	return x
}

// page is where the reader of a mail acts on an alert.
type page struct {
	label string // what they do there
	id    string
	query []string // names and values in turn
}

func pageAt(label, id string, query ...string) page { return page{label, id, query} }

// pageOf returns the console's page for an alert. A plain member sees only their own home.
func pageOf(a *schema.Alert, n Names) page {
	switch group, _, _ := strings.Cut(a.Event, "."); {
	case a.Event == schema.EventRequestMade:
		return pageAt("Approve or deny", "requests", "request", a.Target)
	case n.Reader && a.Event == schema.EventExhausted && a.Budget != nil:
		return pageAt("Ask for more", "home", "budget", a.Budget.Assignment)
	case group == "cache" && n.Member != "" && !n.Reader:
		return pageAt("See their cache misses", "members", "person", n.Member)
	case group == "cache" && n.Reader:
		return pageAt("See your cache misses", "home")
	case group == "cache":
		return pageAt("See the cache misses", "explore", "view", "cache", "by", "subject:session", "entity", a.Target)
	case n.Reader:
		return pageAt("See your budgets and spend", "home")
	case group == "request":
		return pageAt("See the request", "requests", "request", a.Target)
	case strings.HasPrefix(a.Target, access.IDPrefix):
		return pageAt("See the key", "keys", "key", a.Target)
	case n.Type == schema.TypeKey:
		return pageAt("See the key", "keys", "key", a.Entity)
	case n.Member != "":
		return pageAt("See their page", "members", "person", n.Member)
	case a.Budget != nil && a.Budget.Subject == "" && n.Type == people.TypeTeam:
		return pageAt("See the team's budget", "teams", "team", a.Entity)
	case a.IsCustomersSpike():
		return pageAt("See their spend", "explore", "entity", a.Entity, "range", "week")
	case a.Budget != nil:
		return pageAt("See the budget", "budgets", "entity", a.Entity)
	case groupPages[group].id != "":
		return groupPages[group]
	}
	return pageAt("See all alerts", "alerts")
}

// groupPages has the page for each group of events that names no budget, key or member.
var groupPages = map[string]page{
	"backup":         pageAt("See the cluster", "cluster"),
	"key":            pageAt("See the keys", "keys"),
	"price":          pageAt("See the prices", "prices"),
	"provider":       pageAt("See the providers", "providers"),
	"reconciliation": pageAt("See the providers", "providers"),
	"spend":          pageAt("See who is spending", "overview"),
	"statement":      pageAt("See the statements", "statements"),
	"summary":        pageAt("See the teams", "teams"),
	"trust":          pageAt("See the trusted tokens", "settings", "show", "trusts"),
}
