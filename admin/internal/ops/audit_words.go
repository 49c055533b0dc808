package ops

import (
	"cmp"
	"strings"
	"sync"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/wire"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// maxAuditChanges bounds the changes that one entry words. Its documents have all.
const maxAuditChanges = 100

// auditedSettings has the declarations of the trail's documents, by the first word of their action.
var auditedSettings = sync.OnceValue(func() map[string]*change.Setting {
	return map[string]*change.Setting{
		"account": change.Of[auditedAccount](), "assignment": change.Of[client.Assignment](), "channel": change.Of[client.Channel](),
		"cost_report": change.Of[client.CostReport](), "default": change.Of[client.Default](), "entity": change.Of[client.Entity](),
		"entity_plan": change.Of[client.EntityPlan](),
		"guardrail":   change.Of[client.Guardrail](), "invoice": change.Of[client.InvoiceSettings](), "key": change.Of[client.Key](),
		"mcp_server": change.Of[client.MCPServer](), "policy": change.Of[client.Policy](), "provider": change.Of[client.Provider](),
		"sink": change.Of[client.Sink](), "trust": change.Of[client.Trust](), "": change.Of[auditedAmounts](),
	}
})

// auditedAccount declares an account's document. The trail never changes, so it has a setting that accounts have lost.
type auditedAccount struct {
	client.Account
	AlignBudgets *bool `json:"align_budgets,omitempty" unset:"false" label:"alignment of new budgets"`
}

// auditedAmounts declares the amounts in all other documents: of raises, requests, credits, corrections and statements.
type auditedAmounts struct {
	Capability string           `json:"capability" label:"metric"`
	Amount     int64            `json:"amount" unit:"capability"`
	Limit      int64            `json:"limit" unit:"capability"`
	Granted    int64            `json:"granted" unit:"capability"`
	Used       int64            `json:"used" unit:"capability"`
	Expired    int64            `json:"expired" unit:"capability"`
	Voided     int64            `json:"voided" unit:"capability"`
	Debited    int64            `json:"debited" unit:"capability"`
	Remaining  int64            `json:"remaining" unit:"capability"`
	Usage      map[string]int64 `json:"usage" unit:"key" label:"usage of"`
	Totals     map[string]int64 `json:"totals" unit:"key" label:"total of"`
}

// wordEntry gives an entry its sentence, its title and its changes. Pseudonyms stay in the last two, as in its documents.
// readsAll says that the reader sees the trails of all accounts.
func (h *Handlers) wordEntry(e *client.AuditEntry, readsAll bool) { h.word(e, readsAll, true) }

// sentenceOf is wordEntry for the sentence alone. Most of the work is in the changes, which few sentences name.
func (h *Handlers) sentenceOf(e client.AuditEntry, readsAll bool) string {
	h.word(&e, readsAll, false)
	return e.Sentence
}

func (h *Handlers) word(e *client.AuditEntry, readsAll, listsChanges bool) {
	noun, _, _ := strings.Cut(e.Action, ".")
	account := api.OrEmpty(e.Account)
	scope := h.ScopeOf(account)
	scope.NameOf = func(id string) (name string) {
		h.Machine().View(func(v *fsm.View) { name = cmp.Or(v.Entity(account, id), new(schema.Entity)).Name })
		return name
	}
	from, to := auditedResource(e.From), auditedResource(e.To)
	if to["url_changed"] == true && to["url"] == from["url"] { // the masks are alike
		to["url"] = "another at the same host"
	}
	delete(to, "url_changed")
	budget := to
	if budget == nil {
		budget = from
	}
	subject := auditSubject{entry: e, account: account, before: from, latest: budget, readsAll: readsAll}
	budgetID := cmp.Or(change.Text(budget["assignment"]), e.Target)
	lacksBudget := noun != "assignment" || budget == nil // the document of a raise, a grant or a request; a refusal has none
	if lacksBudget && strings.HasPrefix(budgetID, "asg_") {
		budget = nil
		if a, err := h.Machine().Assignment(account, budgetID); err == nil {
			budget = change.ObjectOf(client.Assignment{Entity: a.Entity, Subject: a.Subject, Capability: a.Capability, Cadence: wire.Cadence(a.Cadence), Models: a.Models})
		}
	}
	if budget["cadence"] != nil && budget["entity"] != nil {
		scope.Capability = change.Text(budget["capability"])
		subject.budget = new(change.BudgetOf(budget))
		e.Title = api.Shown(scope.BudgetWords(*subject.budget))
	}
	var differences []change.Difference
	if listsChanges || strings.Contains(subject.phrase(), "{changes}") {
		differences = scope.Diff(cmp.Or(auditedSettings()[noun], auditedSettings()[""]), from, to)
	}
	for _, d := range differences {
		if !d.OnlyDefault() && len(e.Changes) < maxAuditChanges {
			e.Changes = append(e.Changes, api.ShownWords(scope.Describe(d)))
		}
	}
	h.Machine().View(func(v *fsm.View) {
		e.Sentence = subject.sentence(v)
		e.Author = api.Shown(subject.actor(v))
	})
}

// auditedResource returns a document of the trail as the API has the resource, or nil. The trail's own spellings are
// covered by its hashes, so they stay.
func auditedResource(document []byte) change.Object {
	o := change.Decode(document)
	if len(o) == 0 {
		return nil
	}
	for _, name := range []string{"id", "created_at", "updated_at"} {
		delete(o, name)
	}
	if members, ok := o["members"].(change.Object); ok {
		members["deny"], members["block"] = members["block"], nil
	}
	o["header_names"], o["headers"] = o["headers"], nil
	for _, b := range change.Objects(o["budgets"]) {
		if b["cadence"] != nil {
			continue
		}
		cadence := change.Object{}
		for _, name := range []string{"every", "count", "timezone", "anchor"} {
			cadence[name], b[name] = b[name], nil
		}
		b["cadence"] = cadence
	}
	return o
}
