package preview

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
)

// warnOfLosses names all that a resource loses.
func (p *run) warnOfLosses(result client.WriteResult, before, after, given object) {
	if before == nil || after == nil || p.Method != http.MethodPut {
		return
	}
	title := result.Title
	if p.kind == kindBudget {
		title = "the " + title
	}
	for _, loss := range p.scope.Losses(p.setting, p.setting.Masked(before), p.setting.Masked(after), given) {
		w := client.WriteWarning{Code: "cleared", Keepable: loss.Omitted && !p.isEdit()}
		isBinding := p.kind == kindBindings || p.kind == kindPlans
		switch {
		case isBinding && p.hasFinding(func(f finding) bool { return f.Code == "unbound" }):
		case p.kind == kindKey && loss.Path == "expires_at": // compareKeys has said it
		case p.kind == kindBudget && loss.Path == "default":
			w.Keepable, w.Expected = false, true // that is how an exception is made
			p.warn(w, "From now on, %s has its own settings. Changes to the default budget %s no longer affect it.", title, p.scope.Words(loss.From))
		case loss.From.Setting.Tag("rule") != "" && p.explainsList(w, loss.Difference):
		case loss.Kind == change.LostValue && p.isEdit() && p.names(loss.Path):
		default:
			loss.Omitted = w.Keepable // an edit leaves nothing out
			p.warn(w, "%s", p.scope.Sentence(title, loss))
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

func (p *run) hasFinding(matches func(finding) bool) bool {
	for f := range p.findings {
		if matches(f) {
			return true
		}
	}
	return false
}

// explainsList reports whether the loss of a policy's list needs no sentence: other items cover the lost ones, or a finding
// says whom it concerns. That finding then takes the place of w.
func (p *run) explainsList(w client.WriteWarning, d change.Difference) bool {
	name, _, _ := strings.Cut(d.Path, ".")
	field := name + "." + d.From.Setting.Tag("rule")
	if len(nameList{field: name}.uncovered(change.Texts(d.From.Value), change.Texts(d.To.Value))) == 0 {
		return true
	}
	p.clearedLists[field] = w
	return p.hasFinding(func(f finding) bool { return f.field == field })
}
