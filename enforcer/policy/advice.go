package policy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gaissmai/bart"

	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// Advise returns warnings for the author of a valid policy: that no call passes it, or that a part
// of it has less effect than it seems to. book may be nil.
func Advise(p *access.Policy, book *price.Book) (warnings []string) {
	warn := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
	areRefused := "are refused"
	if p.Observe {
		areRefused = "would be refused"
	}
	if len(p.ModelsExcept) > 0 && len(p.Models.Allow)+len(p.Models.Block) == 0 {
		warn("The policy neither allows nor blocks any model, so its exceptions have no effect.")
	}
	if shut(p.Models) && len(p.ModelsExcept) == 0 {
		warn("Every allowed model is also blocked, so calls %s.", areRefused)
	}
	if shut(p.Members) {
		warn("Every allowed member is also blocked, so calls that name a member %s.", areRefused)
	}
	if tools := p.ToolLists(); len(tools.Allow) > 0 && shut(tools) {
		warn("Every allowed tool is also blocked, so calls that name a tool %s.", areRefused)
	}
	if providers := p.ProviderLists(); shut(providers) {
		warn("Every allowed provider is also blocked, so calls that name a provider %s.", areRefused)
	}
	if shutRanges(p.IPs) {
		warn("Every allowed IP address is also blocked, so calls %s.", areRefused)
	}
	for _, l := range p.RateLimits {
		if l.Limit == 0 || l.Burst == 0 {
			warn("The rate limit on %s is 0, so calls %s.", message.Metric(l.Capability), areRefused)
		}
	}
	for _, b := range p.Budgets {
		if b.Limit == 0 && !b.Unlimited && b.Enforcement == schema.Hard {
			warn("A budget's limit is 0, so calls that use %s are refused.", message.Metric(b.Capability))
		}
	}
	if p.Default && len(p.Budgets) > 0 {
		warn("The whole account shares the budgets of a default policy. To give each member or key a separate budget, use a default budget.")
	}
	for _, x := range slices.Concat(p.IPs.Allow, p.IPs.Block) {
		if r, err := ParseRange(x); err == nil && strings.Contains(x, "/") && !strings.HasPrefix(x, r.Addr().String()+"/") && !strings.HasPrefix(x, "::ffff:") {
			warn("The IP range %s covers all of %s. For one address, leave out the slash and the number after it.", x, r)
		}
	}
	return append(warnings, adviseModels(p, book)...)
}

// shut reports whether the blocked names cover all allowed ones, or all names.
func shut(l access.Lists) bool {
	block := NewNames(l.Block)
	allow := l.Allow
	if len(allow) == 0 {
		allow = []string{"*"}
	}
	// In a pattern a star stands for any text. Here it is replaced by a text that only another star
	// matches.
	return !block.Empty() && !slices.ContainsFunc(allow, func(x string) bool { return !block.Has(strings.ReplaceAll(Fold(x), "*", "\x00")) })
}

func shutRanges(l access.Lists) bool {
	if len(l.Block) == 0 {
		return false
	}
	allow := l.Allow
	if len(allow) == 0 {
		allow = []string{"0.0.0.0/0", "::/0"}
	}
	block := new(bart.Lite)
	for _, x := range l.Block {
		if r, err := ParseRange(x); err == nil {
			block.Insert(r)
		}
	}
	return !slices.ContainsFunc(allow, func(x string) bool {
		r, err := ParseRange(x)
		return err != nil || !block.LookupPrefix(r)
	})
}

// maxShownModels is how many models a warning names.
const maxShownModels = 3

// adviseModels compares exact names with the price book.
func adviseModels(p *access.Policy, book *price.Book) (warnings []string) {
	if book == nil {
		return nil
	}
	block := newModelNames(p.Models.Block)
	for _, l := range []struct {
		field string
		items []string
	}{{"models.allow", p.Models.Allow}, {"models.block", p.Models.Block}} {
		for _, x := range l.items {
			if strings.Contains(x, "*") || strings.HasPrefix(x, aliasPrefix) {
				continue
			}
			if names, provider := book.Known(Fold(x)); names == nil && provider == "" {
				warnings = append(warnings, UnknownModel(x))
			} else if others := slices.DeleteFunc(book.Beginning(Fold(x)+"-"), block.covers); l.field == "models.block" && len(others) > 0 {
				warnings = append(warnings, fmt.Sprintf("Blocking %q does not block %s. Write %q to block all of them.", x, some(others), x+"*"))
			}
		}
	}
	return warnings
}

// UnknownModel is the warning about a listed model that the price book lacks.
func UnknownModel(name string) string {
	return fmt.Sprintf("The price book has no model %q. Check its spelling.", name)
}

// ReplacesDefault is the warning about a policy that takes another's place as the default.
func ReplacesDefault(former string) string {
	return fmt.Sprintf("This policy replaces %q as the account's default policy.", former)
}

// some names a few of a list.
func some(names []string) string {
	if n := len(names) - maxShownModels; n > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxShownModels], ", "), n)
	}
	return strings.Join(names, ", ")
}
