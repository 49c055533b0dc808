package ctl

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/secreturl"
	"go.yaml.in/yaml/v3"
)

// An export serves a restore, and also as the file in git. Two marks let it do both.
const (
	createOnly = "create_only" // a customer manages it, and may have changed it since
	updateOnly = "update_only" // it lacks its secrets, which the stored one keeps
)

// entryMarks has the marks of a file's entries, by their addresses.
type entryMarks map[any]string

// markFor returns the mark that an entry may have, or "".
func markFor(entry any) string {
	switch entry.(type) {
	case *client.Assignment, *defaultEntry, *client.Key, *client.Budget:
		return createOnly
	case *client.Guardrail, *client.Channel, *client.Sink, *client.CostReport:
		return updateOnly
	}
	return ""
}

// takeMark removes an entry's mark from its members.
func (r *fileReader) takeMark(members map[string]yaml.Node, entry any, at place) {
	mark := markFor(entry)
	member, found := members[mark]
	_, isInnerBudget := entry.(*client.Budget)
	isWrittenWhole := isInnerBudget && !at.isInKey // a default's or a policy's list
	if !found || mark == "" || r.marks == nil || isWrittenWhole {
		return
	}
	delete(members, mark)
	var isSet bool
	r.fail(&member, at.in(mark), usage(input.Part(&member, &isSet)))
	if isSet {
		r.marks[entry] = mark
	}
}

// withoutCreateOnly returns the budgets that a file gives to a key which exists.
func (m entryMarks) withoutCreateOnly(all []client.Budget) (rest []client.Budget) {
	for i := range all {
		if m[&all[i]] != createOnly {
			rest = append(rest, all[i])
		}
	}
	return rest
}

// cannotCreate reports whether an entry can only change a stored object.
func (m entryMarks) cannotCreate(entry any) bool { return m[entry] == updateOnly || hasMask(entry) }

// hasOtherAddress reports whether an entry would send the secrets of a stored object, which may be nil, elsewhere.
func hasOtherAddress(entry, stored any) bool {
	given, has := change.ObjectOf(entry), change.ObjectOf(stored)
	return stored != nil && slices.ContainsFunc([]string{"url", "base_url", "region"}, func(field string) bool {
		return given[field] != nil && !secreturl.MayBeSame(change.Text(given[field]), change.Text(has[field]))
	})
}

// entriesToWrite leaves out the create-only entries whose objects exist. A revoked key counts, since its customer has ended it.
func (w *fileWriter) entriesToWrite(ctx context.Context, k *kind) ([]any, error) {
	entries := w.entries(k)
	isMarked := func(entry any) bool { return w.marks[entry] == createOnly }
	if !slices.ContainsFunc(entries, isMarked) {
		return entries, nil
	}
	stored, err := k.list(w.s, ctx, w.account)
	if err != nil && !errors.Is(err, client.ErrNotFound) {
		return nil, fmt.Errorf("reading %s for the entries with %s: %w", change.Noun(k.plural()), createOnly, err)
	}
	name := func(x any) string {
		if _, isBudget := x.(*client.Assignment); isBudget { // its periods may have followed a plan
			return change.BudgetOf(change.ObjectOf(x)).Kind()
		}
		return k.nameOf(w.account, x)
	}
	exists := map[string]bool{}
	for _, x := range stored {
		if budget, isBudget := x.(*client.Assignment); !isBudget || budget.Policy == "" {
			exists[name(x)] = true
		}
	}
	due := slices.DeleteFunc(slices.Clone(entries), func(entry any) bool { return isMarked(entry) && exists[name(entry)] })
	created := slices.DeleteFunc(slices.Clone(due), func(entry any) bool { return !isMarked(entry) })
	if len(created) > 0 && w.accountExisted {
		const format = "warning: these %s are missing, and are created; if customers have deleted or renamed them, take them out of the file: %s\n"
		fmt.Fprintf(w.s.warnings, format, k.plural(), visible(change.Some(mapped(created, name))))
	}
	w.done.count(k, len(entries)-len(due))
	if w.s.comparison != nil {
		w.s.comparison.same += len(entries) - len(due)
	}
	return due, nil
}
