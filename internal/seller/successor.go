package seller

import (
	"cmp"
	"iter"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/preset"
)

// A new model takes its latest predecessor's parameters on a resemblance, since a wrong guess only changes a request.
// It takes that model's providers only if nothing but the version differs, since a wrong guess gives a prompt away.

// succeeds reports whether a name is a later version or a snapshot of another.
func (n *name) succeeds(other *name) bool {
	hasVersions := len(n.version) > 0 && len(other.version) > 0 && !n.lacksPoint()
	return hasVersions && n.namespace == other.namespace && n.sameLine(other) && slices.Compare(n.version, other.version) >= 0
}

// latestBefore returns the latest of some models that a name succeeds, under its shortest name; or nil.
func latestBefore(models []*model, n *name) *model {
	earlier := where(models, func(m *model) bool { return n.succeeds(&m.name) })
	if len(earlier) == 0 {
		return nil
	}
	return slices.MaxFunc(earlier, func(a, b *model) int {
		return cmp.Or(byVersion(a, b), cmp.Compare(len(b.Name), len(a.Name)), cmp.Compare(a.Name, b.Name))
	})
}

// PredecessorEntries returns the entries of a price book that the latest predecessor of a model has. names are those
// under which the model is looked up, and the result is in their order.
func PredecessorEntries(names []string, entries iter.Seq[string]) (found []string) {
	var latest []*model
	for _, text := range names {
		n := parse(text)
		if len(n.version) == 0 || modelname.IsStandIn(text) {
			continue
		}
		var family []*model
		prefix := n.namespace + n.family()
		for entry := range entries {
			if len(entry) >= len(prefix) && strings.EqualFold(entry[:len(prefix)], prefix) { // parsing is slow
				family = append(family, &model{Name: entry, name: parse(entry)})
			}
		}
		if m := latestBefore(family, &n); m != nil {
			latest = append(latest, m)
		}
	}
	for _, m := range latest { // a prefix may have only old versions
		isLater := func(other *model) bool { return other.sameLine(&m.name) && byVersion(other, m) > 0 }
		if !slices.ContainsFunc(latest, isLater) {
			found = append(found, m.Name)
		}
	}
	return found
}

// Predecessor returns a seller's latest model before a name that it does not list, or "". d and p may be nil.
func (d *Directory) Predecessor(p *preset.Preset, text string) string {
	if d == nil || p == nil || p.SelfHosted || d.Lists(p.ID, text) {
		return ""
	}
	n := parse(text)
	sold := where(d.families[n.family()], func(m *model) bool { return m.Seller == p.ID })
	if m := latestBefore(sold, &n); m != nil {
		return m.Name
	}
	return ""
}

// plainPredecessor returns the latest model of a closed line, if a name is a later version as the maker would write it.
// So claude-opus-6 has one, but gpt-4o-2, claude-opus-5-5-2 and gpt-7-1-astra, which may be deployments, have none.
func (d *Directory) plainPredecessor(text string, n *name) *model {
	line := where(d.families[n.family()], func(m *model) bool { return m.closed && m.sameLine(n) })
	if slices.ContainsFunc(line, func(m *model) bool { return m.succeeds(n) }) {
		return nil
	}
	shape := withoutVersion(text)
	if !slices.ContainsFunc(line, func(m *model) bool { return withoutVersion(m.Name) == shape }) {
		return nil
	}
	return latestBefore(line, n)
}

var (
	claudeVersion = regexp.MustCompile(`^(claude-\D*)[1-9]\d?(?:-[1-9]\d?)?`)
	otherVersion  = regexp.MustCompile(`^(\D*)[1-9]\d?(?:\.\d\d?)?`)
)

// withoutVersion returns a name without its date, and with a mark in place of its version.
func withoutVersion(text string) string {
	version := otherVersion
	if strings.HasPrefix(text, "claude-") {
		version = claudeVersion
	}
	return version.ReplaceAllString(modelname.Undated(text), "${1}#")
}
