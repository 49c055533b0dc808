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

// A mark is a boolean key of a file entry, such as create_only, that restricts how the entry is applied. With marks,
// one export can both restore a lost account and be applied again and again to a live account.
const (
	// createOnly marks an entry that apply creates but never updates, since others, such as a customer, may edit it.
	createOnly = "create_only"
	// updateOnly never creates the object, because the entry lacks secrets that only the stored object has.
	updateOnly = "update_only"
)

// partOfExport is the top-level key of a file that holds only part of an export, which was too large for one file.
const partOfExport = "part"

func (f *configuration) isPart() bool { return f.marks[f] == partOfExport }

// entryMarks maps a pointer to a file entry to the flag that is set on the entry, such as create_only.
type entryMarks map[any]string

// marksFor returns the flags, such as create_only, that a file may set on an entry of this type.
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

// takeMark removes flags such as create_only from an entry's YAML mapping, and records the flag that is set in r.marks.
func (r *fileReader) takeMark(members map[string]yaml.Node, entry any, at place) {
	_, isInnerBudget := entry.(*client.Budget)
	// The budgets of a default or a policy are written as one list, so a single budget there cannot be create_only.
	isWrittenWhole := isInnerBudget && !at.isInKey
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

// creating calls write with a client whose PUTs may only create objects. It reports whether an object already existed,
// in which case nothing was written.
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

// putEntry writes one entry. A create_only entry never overwrites an object, even if somebody created the object after
// entriesToWrite listed the existing objects.
func (w *fileWriter) putEntry(ctx context.Context, k *kind, entry, complete any) error {
	put := func() error { return k.put(w, ctx, complete) }
	if w.marks[entry] != createOnly {
		return put()
	}
	_, err := w.creating(put)
	return err
}

// putBatch writes the ordinary entries of a batch, and then the create_only entries.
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
		// If the entries without create_only fail, they may need a create_only entity or budget that does not exist
		// yet. Retry with both kinds of entry in one request.
		if err := put(ordinary); err != nil {
			return put(batch)
		}
	}
	return w.createAll(marked, put)
}

// createAll creates the objects of a batch that do not exist yet. One existing object fails the whole request, so
// createAll then retries each half of the batch separately.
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

// withoutCreateOnly drops the create_only budgets from a key's list, for a key that already exists.
func (m entryMarks) withoutCreateOnly(all []client.Budget) (rest []client.Budget) {
	for i := range all {
		if m[&all[i]] != createOnly {
			rest = append(rest, all[i])
		}
	}
	return rest
}

// cannotCreate reports whether an entry can only update an existing object: it is update_only, or has a masked URL.
func (m entryMarks) cannotCreate(entry any) bool { return m[entry] == updateOnly || hasMask(entry) }

// hasOtherAddress reports whether an entry changes the URL or region to which a stored object's secrets are sent. It
// returns false if stored is nil.
func hasOtherAddress(entry, stored any) bool {
	given, existing := change.ObjectOf(entry), change.ObjectOf(stored)
	return stored != nil && slices.ContainsFunc([]string{"url", "base_url", "region"}, func(field string) bool {
		return given[field] != nil && !secreturl.MayBeSame(change.Text(given[field]), change.Text(existing[field]))
	})
}

// entriesToWrite returns the file's entries of one resource type, without the create_only entries whose objects exist.
// A revoked key counts as existing, so that a key which a customer has revoked is not created again.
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
		// Match budgets without their time zone and anchor date, which a customer's plan may have changed.
		if _, isBudget := x.(*client.Assignment); isBudget {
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
