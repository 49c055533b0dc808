package producttest

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

func (t *tenant) pseudonymize(s step) {
	subjects := []string{"member", "end_user"}
	if s.has("off") {
		subjects = []string{}
	}
	t.insist(http.MethodPut, t.path(""), object{"pseudonymize": subjects}, nil)
}

// erase erases a value of a subject, which deletes its budgets. The product may refuse while the value has reservations.
// A default would give the value new budgets, and the oracle knows no budget that begins anew.
func (t *tenant) erase(s step) {
	subject := s.args[0]
	isOwn := func(b oracle.Budget, _ oracle.Terms) bool { return b.Subject == subject }
	next := t.Setup().Clone()
	for d := range next.Defaults {
		if strings.HasPrefix(subject, d.Subject+":") {
			return
		}
	}
	maps.DeleteFunc(next.Written, isOwn)
	t.erased = append(t.erased, subject)
	var status int
	var left []oracle.Budget
	span := t.timed(func() {
		status = t.retry(http.MethodPost, t.path("/erasures"), object{"subject": subject}, nil)
		left = slices.DeleteFunc(slices.Collect(maps.Keys(t.balances())), func(b oracle.Budget) bool { return b.Subject != subject })
	})
	switch {
	case status != http.StatusOK && status != http.StatusConflict:
		t.fail(oracle.WrongAnswer, "the erasure of %s: %d", subject, status)
	case status == http.StatusOK && len(left) > 0:
		t.fail(oracle.WrongBalance, "%s is erased, and still has %v", subject, left)
	case len(left) == 0: // also after a conflict, if an earlier try has erased
		t.Account.Write(next, span)
	}
}

// subjects returns a line's member and subjects, each as name:value, by the names that came with the line.
func (l ledgerLine) subjects() (all []string) {
	for name, value := range l.Subjects {
		all = append(all, name+":"+cmp.Or(l.Names[value], value))
	}
	if l.Member != "" {
		all = append(all, "member:"+cmp.Or(l.Names[l.Member], l.Member))
	}
	return all
}

// checkNames checks that each line names only the people of its call, or a pseudonym if one of them was erased, and that
// a filter by a name finds the line.
func (t *tenant) checkNames(lines map[string][]ledgerLine) {
	found := map[string][]ledgerLine{} // by subject
	for _, c := range t.Calls {
		own := append(slices.Clone(c.Subjects), c.AddedSubject)
		for id := range c.Bills {
			for _, l := range lines[id] {
				for _, subject := range l.subjects() {
					name, value, _ := strings.Cut(subject, ":")
					if strings.HasPrefix(value, "~") && slices.ContainsFunc(t.erased, func(gone string) bool { return strings.HasPrefix(gone, name) && slices.Contains(own, gone) }) {
						continue
					}
					if !slices.Contains(own, subject) {
						t.fail(oracle.WrongLedger, "%s was a call of %v, and its line names %s", id, c.Subjects, subject)
					}
					if found[subject] == nil {
						found[subject] = t.linesOf(name, value)
					}
					if !slices.ContainsFunc(found[subject], func(other ledgerLine) bool { return other.EventID == l.EventID }) {
						t.fail(oracle.WrongLedger, "a filter by %s does not find %s", subject, id)
					}
				}
			}
		}
	}
}

func (t *tenant) linesOf(name, value string) []ledgerLine {
	filter := url.Values{"limit": {"1000"}, "subject": {name + ":" + value}}
	if name == "member" {
		filter = url.Values{"limit": {"1000"}, "member": {value}}
	}
	var page struct{ Items []ledgerLine }
	t.insist(http.MethodGet, t.path("/ledger?"+filter.Encode()), nil, &page)
	return page.Items
}
