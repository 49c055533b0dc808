package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/secreturl"
)

// An export serves a restore, and also as the file in git. Two marks let it do both.
const (
	createOnly = "create_only" // somebody else manages it, such as a customer, and may have changed it since
	updateOnly = "update_only" // it lacks its secrets, which the stored one keeps
)

// partOfExport marks a whole file: it has some of the entries of an export that was too large for one.
const partOfExport = "part"

func (f *configuration) isPart() bool { return f.marks[f] == partOfExport }

// entryMarks has the marks of a file's entries, by their addresses.
type entryMarks map[any]string

// marksFor returns the marks that an entry may have.
func marksFor(entry any) []string {
	switch entry.(type) {
	case *configuration:
		return []string{partOfExport}
	case *client.Guardrail, *client.Channel, *client.Sink, *client.CostReport:
		return []string{createOnly, updateOnly}
	case *client.Assignment, *defaultEntry, *client.Key, *client.Budget, *client.Entity, *policyEntry, *trustEntry, *client.Role,
		*client.Provider, *client.MCPServer, *client.IdentityProvider, *client.EntityType, *client.Capability:
		return []string{createOnly}
	}
	return nil
}

// takeMark removes an entry's mark from its members.
func (r *fileReader) takeMark(members map[string]yaml.Node, entry any, at place) {
	_, isInnerBudget := entry.(*client.Budget)
	isWrittenWhole := isInnerBudget && !at.isInKey // a default's or a policy's list
	if r.marks == nil || isWrittenWhole {
		return
	}
	for _, mark := range marksFor(entry) {
		member, found := members[mark]
		if !found {
			continue
		}
		delete(members, mark)
		var isSet bool
		r.fail(&member, at.in(mark), usage(input.Part(&member, &isSet)))
		if !isSet {
			continue
		}
		if r.marks[entry] != "" {
			r.fail(&member, at.in(mark), usage(message.New("This field cannot be combined with %s. Remove one of the two fields.", createOnly)))
		}
		r.marks[entry] = mark
	}
}

// creating makes the puts of write only create. It reports whether an object existed, so that nothing was written.
func (w *fileWriter) creating(write func() error) (existed bool, _ error) {
	replacing := w.s.Admin
	w.s.Admin = replacing.CreateOnly()
	defer func() { w.s.Admin = replacing }()
	err := write()
	if errors.Is(err, client.ErrAlreadyExists) {
		return true, nil
	}
	return false, err
}

// putEntry writes an entry. One that only creates leaves alone what somebody has made since entriesToWrite has looked.
func (w *fileWriter) putEntry(ctx context.Context, k *kind, entry, complete any) error {
	put := func() error { return k.put(w, ctx, complete) }
	if w.marks[entry] != createOnly {
		return put()
	}
	_, err := w.creating(put)
	return err
}

// putBatch writes a batch's ordinary entries, and then those that only create.
func (w *fileWriter) putBatch(batch []any, put func(batch []any) error) error {
	var ordinary, marked []any
	for _, entry := range batch {
		if w.marks[entry] == createOnly {
			marked = append(marked, entry)
		} else {
			ordinary = append(ordinary, entry)
		}
	}
	if len(marked) == 0 {
		return put(batch)
	}
	if len(ordinary) > 0 {
		if err := put(ordinary); err != nil { // they may need a marked parent or pool, which was missing a moment ago
			return put(batch)
		}
	}
	return w.createAll(marked, put)
}

// createAll writes those entries of a batch whose objects do not exist.
func (w *fileWriter) createAll(batch []any, put func(batch []any) error) error {
	existed, err := w.creating(func() error { return put(batch) })
	if !existed || len(batch) == 1 {
		return err
	}
	half := len(batch) / 2
	if err := w.createAll(batch[:half], put); err != nil {
		return err
	}
	return w.createAll(batch[half:], put)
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
	stored, err := storedObjects(ctx, w.s, k, w.account, 0)
	if err != nil && !errors.Is(err, client.ErrNotFound) {
		return nil, message.New("Bursar could not check which %s marked %s exist already: %w", change.Noun(k.plural()), createOnly, err)
	}
	name := func(x any) string {
		if _, isBudget := x.(*client.Assignment); isBudget { // its periods may have followed a plan
			return change.BudgetOf(change.ObjectOf(x)).Kind()
		}
		return k.NameOf(w.account, x)
	}
	exists := map[string]bool{}
	for _, x := range stored {
		if budget, isBudget := x.(*client.Assignment); !isBudget || budget.Policy == "" {
			exists[name(x)] = true
		}
	}
	due := slices.DeleteFunc(slices.Clone(entries), func(entry any) bool { return isMarked(entry) && exists[name(entry)] })
	created := slices.DeleteFunc(slices.Clone(due), func(entry any) bool { return !isMarked(entry) })
	isOfCustomers := slices.Contains([]string{"assignments", "defaults", "keys"}, k.key)
	if len(created) > 0 && w.accountExisted && isOfCustomers {
		const format = "warning: applying this file creates these %s: %s. They may be missing from the cluster because a customer deleted or renamed them. If so, remove them from the file.\n"
		fmt.Fprintf(w.s.Warnings, format, k.plural(), cli.Visible(change.Some(cli.Mapped(created, name))))
	}
	w.done.count(k, len(entries)-len(due))
	if dryRunOf(w.s) != nil {
		dryRunOf(w.s).same += len(entries) - len(due)
	}
	return due, nil
}
