package api

import (
	"bytes"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/embed"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// An embedded view is in the hands of the vendor's customer, who must not learn what the vendor pays, or to whom. So
// every request with such a token passes a screen, in API.register: what it asks for, its answer and its error.

// Screen is what an embedded view may see. The nil screen hides nothing.
type Screen struct {
	named []string // the capabilities that the token names; empty: all but dollars
	calls bool     // it has ledger:read
	costs bool     // it has ledger:read, and names dollars
	usage bool     // it has usage:read, or ledger:read

	creatorOnly []people.Permission // as Only in the rights of who has made it
}

func screenOf(v *fsm.View, t *embed.Token) *Screen {
	s := &Screen{named: t.Capabilities, calls: slices.Contains(t.Only, "ledger:read")}
	s.costs = s.calls && slices.Contains(s.named, schema.CapUSD)
	s.usage, s.creatorOnly = people.UsageRead.IsAmong(t.Only), creatorOnly(v, t)
	return s
}

// screenOfKey hides dollars from a key that pays in credits, as the gateway's responses do.
func screenOfKey(v *fsm.View, k *access.Key) *Screen {
	isInCredits := func(h HeldBudget) bool { return v.IsInCredits(h.Assignment) }
	if slices.ContainsFunc(HeldByKey(v, k), isInCredits) {
		return &Screen{}
	}
	return nil
}

// Hides reports whether the caller must not see amounts of a capability.
func (s *Screen) Hides(capability string) bool {
	switch {
	case s == nil || capability == "":
		return false
	case len(s.named) > 0:
		return !slices.Contains(s.named, capability)
	}
	return schema.IsDollars(capability)
}

// Named returns the capabilities that a view's token names, or nothing if it names none.
func (s *Screen) Named() []string {
	if s == nil {
		return nil
	}
	return slices.Compact(sorting.Collect(slices.Values(s.named)))
}

// HidesCosts reports whether the caller must learn no cost, no price and no provider.
func (s *Screen) HidesCosts() bool { return s != nil && !s.costs }

// HidesSubject reports whether the caller must not learn of a subject, given by its name or with a value.
func (s *Screen) HidesSubject(subject string) bool {
	name := schema.Spender{Subject: subject}.SubjectName()
	if name == schema.SubjectWouldRefuse { // it may name the vendor's own limits
		return s != nil
	}
	return s.HidesCosts() && name == schema.SubjectProvider
}

// HidesBudget reports whether the caller must not learn of a budget, wherever it is.
func (s *Screen) HidesBudget(a *schema.Assignment) bool {
	return s.Hides(a.Capability) || s.HidesSubject(a.Subject)
}

// AllowUsage refuses a caller who may know present balances, but no earlier usage.
func (s *Screen) AllowUsage() error {
	if s != nil && !s.usage {
		return Forbidden("You do not have permission to see usage totals here. Ask your vendor for access.")
	}
	return nil
}

// A view that sees no costs may use only routes whose answers have their amounts where prune finds them.
// The others have prices, or amounts in texts and files.
var (
	screenedResources = []string{"account", "assignment", "entity", "key", "member", "policy", "request", "role"}
	screenedRoutes    = []string{ // of those that need no permission
		"create-embed", "explain", "get-account", "get-health", "get-me", "get-member", "get-session",
		"list-accounts", "list-capabilities", "list-entity-types", "list-names",
		"edit-resource", // its read and its write each pass the screen
	}
	usageRoutes = []string{"list-alerts", "list-plan-periods"}                                                                 // need usage:read beside their own permission
	callRoutes  = []string{"ask", "get-grouping-choices", "get-ledger-total", "list-ledger", "list-refusals", "preview-write"} // are open with ledger:read
)

func (s *Screen) opens(rt *Route) bool {
	resource, _, _ := strings.Cut(string(rt.Needs), ":")
	if s.calls && slices.Contains(callRoutes, rt.ID) {
		return true
	}
	return s.costs || rt.Keys || slices.Contains(screenedRoutes, rt.ID) || slices.Contains(screenedResources, resource) && rt.ID != "test-gateway"
}

// screenRequest refuses a request that could show a cost, or that concerns a hidden capability.
func (a *API) screenRequest(who *Identity, rt *Route, query url.Values, body []byte) error {
	s := who.screen
	if s == nil {
		return nil
	}
	doc := decodeAny(body)
	if s.HidesCosts() && namesProviders(query, doc) {
		return Forbidden("Your vendor manages the providers, so you cannot choose or limit them here. Leave the provider out.")
	}
	if rt.isOfSums() || slices.Contains(usageRoutes, rt.ID) {
		return s.AllowUsage()
	}
	if !s.opens(rt) {
		return Forbidden("You do not have access to this feature, because it can show costs in dollars. Ask your vendor for access.")
	}
	ids := []string{who.target}
	eachText(doc, "assignment", func(id string) { ids = append(ids, id) })
	for _, id := range ids {
		if id != "" && s.HidesBudget(a.budgetOf(who.account, id)) {
			return NotFound("There is no budget with the ID %q.", Shown(id))
		}
	}
	var err error
	eachText(doc, "capability", func(id string) {
		if s.Hides(id) && who.key != nil {
			err = Forbidden("You cannot use amounts in dollars with this key, because it pays in credits. Check which metric the key's balance is in, and use that metric.")
		} else if s.Hides(id) {
			err = Forbidden("The metric %q is not available to you here. Choose another metric.", Shown(id))
		}
	})
	return err
}

// namesProviders reports whether a request groups or filters by provider, gives providers budgets, or lists some in a policy.
func namesProviders(query url.Values, body any) bool {
	subjects := []string{query.Get("subject")}
	for by := range strings.SplitSeq(query.Get("group_by"), ",") {
		if schema.Dimension(by) == ledger.ByProvider {
			return true
		}
		subjects = append(subjects, strings.TrimPrefix(by, "subject:"))
	}
	eachText(body, "subject", func(subject string) { subjects = append(subjects, subject) })
	fields, _ := body.(map[string]any)
	return fields["providers"] != nil || slices.ContainsFunc(subjects, new(Screen).HidesSubject)
}

// KeepHidden adds to a policy what its writer was not shown of the stored one, and so could not send back.
func (s *Screen) KeepHidden(p, stored *client.Policy) {
	p.Budgets = append(p.Budgets, slices.DeleteFunc(stored.Budgets, func(b client.Budget) bool { return !s.Hides(b.Capability) })...)
	p.RateLimits = append(p.RateLimits, slices.DeleteFunc(stored.RateLimits, func(l client.RateLimit) bool { return !s.Hides(l.Capability) })...)
	if stored.Allowance != nil && s.Hides(stored.Allowance.Capability) {
		p.Allowance = stored.Allowance
	}
	if s.HidesCosts() {
		p.Providers = stored.Providers
	}
}

// budgetOf returns the budget that an id names, or as much of one as a request for more or a default says. For any other
// id it is empty.
func (a *API) budgetOf(account, id string) *schema.Assignment {
	budget, _ := a.machine.Assignment(account, id)
	a.machine.View(func(v *fsm.View) {
		if x := request.Of(v).Request(account, id); x != nil {
			budget.Capability = x.Capability
		} else if d := v.Default(account, id); d != nil && budget.ID == "" {
			budget.Subject = d.Subject
		}
	})
	return &budget
}

// decodeAny returns nil for what is no JSON. Numbers keep their digits.
func decodeAny(data []byte) (doc any) {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	if d.Decode(&doc) != nil {
		return nil
	}
	return doc
}

// eachText calls f with each string that a document has under a name, at any depth outside metadata.
func eachText(doc any, name string, f func(string)) {
	switch x := doc.(type) {
	case []any:
		for _, item := range x {
			eachText(item, name, f)
		}
	case map[string]any:
		for key, value := range x {
			if text, ok := value.(string); ok && key == name {
				f(text)
			} else if key != "metadata" {
				eachText(value, name, f)
			}
		}
	}
}

// answer returns the body of an answer without what is hidden.
func (s *Screen) answer(body any) any {
	if s == nil {
		return body
	}
	data, _ := json.Marshal(body) // what cannot be encoded is not shown
	doc := decodeAny(data)
	if s.prune(doc) {
		return struct{}{}
	}
	return doc
}

// amountMaps are the fields that have amounts by capability.
var amountMaps = []string{"approval_limits", "remaining", "requested", "this_month", "usage"}

// prune removes every object of a hidden capability, and every amount of one. It reports whether doc itself
// is such an object.
func (s *Screen) prune(doc any) (hidden bool) {
	object, _ := doc.(map[string]any)
	capability, _ := object["capability"].(string)
	subject, _ := object["subject"].(string)
	if s.Hides(capability) || s.HidesSubject(subject) {
		return true
	}
	for key, value := range object {
		switch x := value.(type) {
		case []any:
			object[key] = slices.DeleteFunc(x, s.prune)
		case map[string]any:
			if slices.Contains(amountMaps, key) {
				maps.DeleteFunc(x, func(id string, _ any) bool { return s.Hides(id) })
			} else if key != "metadata" && s.prune(x) {
				delete(object, key)
			}
		default:
			isDollars := key == schema.CapUSD || strings.HasSuffix(key, "_usd")
			if isDollars && s.Hides(schema.CapUSD) {
				delete(object, key)
			}
		}
	}
	return false
}

// Line takes what is hidden out of a ledger line. Lines are streamed, so prune does not see them.
func (s *Screen) Line(l *client.LedgerLine) {
	if s == nil {
		return
	}
	isHidden := func(capability string, _ int64) bool { return s.Hides(capability) }
	maps.DeleteFunc(l.Usage, isHidden)
	for _, part := range l.Parts {
		maps.DeleteFunc(part.Usage, isHidden)
	}
	l.Charges = []client.LedgerCharge{} // they do not say their capability
	delete(l.Subjects, schema.SubjectWouldRefuse)
	if !s.HidesCosts() {
		return
	}
	delete(l.Subjects, schema.SubjectProvider)
	*l = client.LedgerLine{
		Seq: l.Seq, EventID: l.EventID, Kind: l.Kind, Account: l.Account, Entities: l.Entities, Chain: l.Chain,
		Key: l.Key, Member: l.Member, Subjects: l.Subjects, Names: l.Names, Model: l.Model, ServiceTier: l.ServiceTier,
		Usage: l.Usage, Basis: l.Basis, At: l.At, ReceivedAt: l.ReceivedAt, SettledAt: l.SettledAt,
		Overage: l.Overage, Late: l.Late, Corrects: l.Corrects, Correction: l.Correction,
		Charges: l.Charges, PriceTerms: []client.PriceTerm{}, Metadata: map[string]string{},
	}
}

// Detail returns why a call was refused, or nothing if that would tell what is hidden.
func (s *Screen) Detail(v *fsm.View, code client.Code, detail string) string {
	isAboutProvider := code == client.CodeProviderBlocked || code == client.CodeProviderFailed || code == client.CodeNoProvider
	tellsOfProvider := isAboutProvider && s.HidesCosts()
	if tellsOfProvider || s.hidesText(v, detail) {
		return ""
	}
	return detail
}

// hidesText reports whether a text speaks of a hidden capability.
func (s *Screen) hidesText(v *fsm.View, text string) bool {
	for id := range v.CapabilityIDs() {
		if s.Hides(id) && speaksOf(text, id) {
			return true
		}
	}
	return false
}

// screenError replaces a conflict that speaks of a hidden capability: it would have that budget's numbers.
func (a *API) screenError(s *Screen, err error) error {
	if s == nil {
		return err
	}
	p := ProblemOf(err)
	if p.Status != http.StatusConflict {
		return err
	}
	isHidden := func(part message.Part) bool { return part.Kind == message.KindMetric && s.Hides(part.ID) }
	a.machine.View(func(v *fsm.View) {
		if slices.ContainsFunc(p.Text().Parts, isHidden) || s.hidesText(v, p.Detail) {
			err = Conflict("This change conflicts with a budget that you cannot see here. Contact support.")
		}
	})
	return err
}

// speaksOf reports whether a text has a capability's id, or an amount of it as amount.Words writes that.
func speaksOf(text, capability string) bool {
	if capability == schema.CapUSD && strings.Contains(text, "$") {
		return true
	}
	spaced := strings.NewReplacer("_", " ", ".", " ", ",", " ", ";", " ", ":", " ")
	return strings.Contains(spaced.Replace(" "+text+" "), spaced.Replace(" "+capability+" "))
}
