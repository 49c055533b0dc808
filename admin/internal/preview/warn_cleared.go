package preview

import (
	"cmp"
	"context"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/policy"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
)

// governed names what a policy applies to, as far as the caller may read that: " for web, app". It may be empty.
func (p *run) governed(ctx context.Context, id string) (whom string) {
	if p.kind != kindPolicy {
		return ""
	}
	p.box.View(func(v *fsm.View) {
		if x := access.Of(v).Policy(p.account, id); x != nil && x.Default {
			whom = " for the whole account"
			return
		}
		bound := access.Of(v).Bindings(p.account, id)
		if may := api.Sees(ctx, v, p.account, "policy:read"); may != nil {
			bound = slices.DeleteFunc(slices.Clone(bound), func(id string) bool { return !may(id) })
		}
		if len(bound) > 0 {
			whom = " for " + change.Some(bound)
		}
	})
	return whom
}

// warnOfLosses names all that a resource loses, and what its changed rules stop.
func (p *run) warnOfLosses(result client.WriteResult, governed string, before, after, given object, changed []change.Difference) {
	if before == nil || after == nil || p.Method != http.MethodPut {
		return
	}
	title := result.Title
	if p.kind == kindBudget && !p.part {
		title = "the " + title
	}
	for _, loss := range p.scope.Losses(p.setting, p.setting.Masked(before), p.setting.Masked(after), given) {
		w := client.WriteWarning{Code: "cleared", Keepable: loss.Omitted && !p.isEdit()}
		ofKeysPolicies := p.kind == kindKey && loss.Path == "policies"
		switch {
		case p.kind == kindBindings || p.kind == kindPlans || ofKeysPolicies:
			p.warnOfUnbound(result.Name, change.Texts(loss.Members))
		case p.kind == kindKey && loss.Path == "expires_at": // see below
		case p.kind == kindBudget && loss.Path == "default":
			w.Keepable, w.Expected = false, true // that is how an exception is made
			p.warn(w, "From now on, %s is an exception to default %s.", title, p.scope.Words(loss.From))
		case loss.From.Setting.Tag("rule") != "":
			p.warnOfLostRule(w, governed, loss.Difference)
		case loss.Kind == change.LostValue && p.isEdit() && p.names(loss.Path):
		default:
			loss.Omitted = w.Keepable // an edit leaves nothing out
			p.warn(w, "%s", p.scope.Sentence(title, loss))
		}
	}
	for _, d := range changed {
		if p.kind == kindKey && d.Path == "expires_at" {
			p.warnOfExpiry(result.Name, d)
		} else if d.To.Setting.Tag("rule") != "" && governed != "" {
			p.warnOfNewRule(governed, d)
		}
	}
}

// itemInPath matches the name of an item in a path, such as [usd/day].
var itemInPath = regexp.MustCompile(`\[.*\]`)

// names reports whether an edit asks for the change of a field. One that lists whole items may have left it out of them.
func (p *run) names(path string) bool {
	list, _, inItem := strings.Cut(path, "[")
	if inItem && slices.Contains(p.Only, list) {
		return false
	}
	path = itemInPath.ReplaceAllString(path, "")
	return len(p.From) > 0 || slices.Contains(p.Only, path)
}

func (p *run) warnOfUnbound(name string, gone []string) {
	w := client.WriteWarning{Code: "unbound", Keepable: p.kind == kindBindings && !p.isEdit()}
	policies := gone
	if p.kind == kindBindings {
		policies = []string{p.id}
	}
	usage := ""
	p.box.View(func(v *fsm.View) {
		for _, id := range policies {
			if x := access.Of(v).Policy(p.account, id); x != nil && len(x.Budgets) > 0 && p.kind != kindPlans { // a change of plan keeps usage
				usage = " The budgets that came with it are deleted there, with their usage."
			}
		}
	})
	if p.kind == kindBindings {
		p.warn(w, "Policy %s no longer applies to %s.%s", p.id, change.Some(gone), usage)
		return
	}
	w.Expected = p.kind == kindPlans // replacing them is what that write is for
	p.warn(w, "Policy %s no longer applies to %s.%s", change.Some(gone), name, usage)
}

func (p *run) warnOfExpiry(name string, d change.Difference) {
	expired := func(f change.Field) bool {
		t, err := time.Parse(time.RFC3339, change.Text(f.Value))
		return err == nil && t.UnixMilli() <= api.Now()
	}
	switch {
	case expired(d.From) && !expired(d.To):
		p.warn(client.WriteWarning{Code: "frees_callers"}, "Key %s had expired, and works again until %s.", name, cmp.Or(p.scope.Words(d.To), "it is revoked"))
	case expired(d.To) && !expired(d.From):
		p.warn(client.WriteWarning{Code: "stops_callers"}, "Key %s stops working at once, because its expiry is in the past.", name)
	case d.To.Value == nil:
		p.warn(client.WriteWarning{Code: "cleared", Expected: true}, "Key %s no longer expires.", name)
	}
}

// warnOfLostRule says what a list of allowed or blocked names no longer covers.
func (p *run) warnOfLostRule(w client.WriteWarning, governed string, d change.Difference) {
	from, to := change.Texts(d.From.Value), change.Texts(d.To.Value)
	gone, rule := uncovered(d.From.Of, from, to), d.From.Setting.Tag("rule")
	switch {
	case rule == "allow" && len(to) == 0:
		p.warn(w, "All %s are now allowed%s, not only %s.", d.From.Of.Label(), governed, change.Some(from))
	case len(gone) > 0:
		p.warn(w, "%s %s no longer %sed%s.", change.Some(gone), isOrAre(gone), rule, governed)
	}
}

// warnOfNewRule says what such a list now stops.
func (p *run) warnOfNewRule(governed string, d change.Difference) {
	from, to := change.Texts(d.From.Value), change.Texts(d.To.Value)
	added, rule := uncovered(d.To.Of, to, from), d.To.Setting.Tag("rule")
	stops := client.WriteWarning{Code: "stops_callers", Expected: true}
	switch {
	case rule == "block" && len(added) > 0:
		p.warn(stops, "%s %s now blocked%s.", change.Some(added), isOrAre(added), governed)
	case rule == "allow" && len(from) == 0:
		p.warn(stops, "Only %s %s now allowed%s.", change.Some(to), isOrAre(to), governed)
	}
}

// uncovered returns the items of a list that match something which the items of another do not. of has both lists.
func uncovered(of *change.Setting, list, other []string) []string {
	names := policy.NewNames(other)
	return slices.DeleteFunc(slices.Clone(list), func(item string) bool {
		if of.Tag("matches") != "ranges" {
			return names.Has(strings.ReplaceAll(policy.Fold(item), "*", "\x00")) // only a star matches what stands for a star
		}
		inner, err := policy.ParseRange(item)
		return err == nil && slices.ContainsFunc(other, func(text string) bool {
			outer, err := policy.ParseRange(text)
			return err == nil && outer.Bits() <= inner.Bits() && outer.Contains(inner.Addr())
		})
	})
}

func isOrAre(items []string) string {
	if len(items) == 1 {
		return "is"
	}
	return "are"
}
