package apply

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Apply saves requests by skipping unchanged entries. A write that is skipped by mistake can leave a limit silently
// unenforced, so an entry is skipped only if it is spelled exactly like the stored object. In any doubt the entry is
// previewed, and the cluster decides.
//
// Some entries are never skipped, because a comparison with the listed object cannot prove that a write has no effect:
// entries with secrets, a policy's bindings, keys with policies or with a budget that never resets, customer-managed
// budgets, budgets on a provider that no operator has set, and members.

// maySkip reports whether unchanged entries may be skipped. A user with limited permissions sends every entry, because
// only the cluster knows which entries to refuse. So an entry outside the user's role is refused even if unchanged.
func maySkip(ctx context.Context, s *cli.Conn, account string) bool {
	return s.IsDryRun || writesAll(ctx, s, account)
}

// skips reports whether a write can be skipped, because it would only repeat the stored object. A dry run counts a
// skipped write as unchanged. If stored is nil, the write is not skipped.
func skips(ctx context.Context, s *cli.Conn, repeats cli.RepeatsFunc, account string, stored, write any) bool {
	if stored == nil || !repeats(account, stored, write) || !maySkip(ctx, s, account) {
		return false
	}
	noteUnchanged(s)
	return true
}

func noteUnchanged(s *cli.Conn) {
	if dryRunOf(s) != nil {
		dryRunOf(s).note(plannedChange{Action: "change"}, false)
	}
}

// skipsListed reports whether a write can be skipped, because it repeats an object in the list that readList has
// fetched. If not, the listed object is flagged as outdated, and the caller must send the write.
func skipsListed(ctx context.Context, s *cli.Conn, write any) bool {
	l := s.Listed
	if l == nil {
		return false
	}
	name := l.NameOf(l.Account, write)
	stored := l.Find(name)
	if stored == nil {
		return false
	}
	if skips(ctx, s, l.Repeats, l.Account, stored, write) {
		return true
	}
	l.Written[name] = true
	return false
}

// repeats reports whether a write is certain to leave the stored object unchanged.
func (k *kind) repeats(account string, stored, write any) bool {
	if k.isOmitted(stored) || changesHands(stored) {
		return false
	}
	setting := k.Declare()
	given := change.ObjectOf(write)
	// A write that gives a secret is never skipped. That includes an empty secret, which removes the stored secret.
	namesSecret := func(f *change.Setting) bool { return f.Secret && given[f.Name] != nil }
	if slices.ContainsFunc(setting.Fields, namesSecret) {
		return false
	}
	before := setting.Writable(change.ObjectOf(stored))
	after := setting.Replace(before, setting.Writable(given))
	if !slices.Equal(emptyEntries(before), emptyEntries(after)) {
		return false
	}
	differences := change.Scope{Account: account, Numbered: true}.Diff(setting, before, after)
	return !slices.ContainsFunc(differences, func(d change.Difference) bool { return !d.OnlyDefault() && !isSameInstant(d) })
}

// emptyEntries returns the keys whose value is "" in a resource's maps, such as its metadata. These keys need a
// separate comparison, because change.Scope.Diff treats an empty value as absent.
func emptyEntries(resource change.Object) (keys []string) {
	for name, field := range resource {
		entries, _ := field.(change.Object)
		for key, value := range entries {
			if value == "" {
				keys = append(keys, name+"."+key)
			}
		}
	}
	sorting.Strings(keys)
	return keys
}

// changesHands reports whether writing a budget unchanged may still change who manages the budget. That is so if a
// customer manages the budget, or if the budget limits spending at a provider and no operator manages it yet.
func changesHands(stored any) bool {
	budget, isBudget := stored.(*client.Assignment)
	if !isBudget {
		return false
	}
	isAtProvider := strings.HasPrefix(budget.Subject, schema.SubjectProvider+":")
	mayBecomeOperators := isAtProvider && !budget.OperatorManaged
	return budget.CustomerManaged || mayBecomeOperators
}

func isSameInstant(d change.Difference) bool {
	from, errFrom := time.Parse(time.RFC3339, change.Text(d.From.Value))
	to, errTo := time.Parse(time.RFC3339, change.Text(d.To.Value))
	return d.Path == "expires_at" && errFrom == nil && errTo == nil && from.Equal(to)
}

// rewrite sends a write whose only possible effect is to change who is recorded as having set an object. No read or
// preview shows that change, so the write is not previewed, and a dry run skips the write.
func rewrite(s *cli.Conn, write func() error) error {
	if s.IsDryRun {
		return nil
	}
	if s.Changes != nil {
		s.Changes.IsRewriting = true
		defer func() { s.Changes.IsRewriting = false }()
	}
	return write()
}

// putChanged writes only the items of a batch that differ from the stored objects in s.Listed. It returns the stored
// form of every item, written or not.
func putChanged[T any](ctx context.Context, s *cli.Conn, batch []T, put func([]T) ([]T, error)) ([]T, error) {
	l := s.Listed
	if l == nil {
		return put(batch)
	}
	names, isNamed := make([]string, len(batch)), map[string]bool{}
	for i := range batch {
		names[i] = l.NameOf(l.Account, &batch[i])
		isNamed[names[i]] = true
	}
	// If two items share a name, the whole batch is sent, because the cluster validates such items together.
	hasTwins := len(isNamed) < len(batch)
	var changed, unchanged []T
	sent := &batchPart{list: l.Kind}
	for i, name := range names {
		stored := l.Find(name)
		if !hasTwins && skips(ctx, s, l.Repeats, l.Account, stored, &batch[i]) {
			unchanged = append(unchanged, *stored.(*T))
			continue
		}
		if stored != nil {
			l.Written[name] = true
		}
		changed = append(changed, batch[i])
		sent.positions = append(sent.positions, i)
	}
	if len(changed) == 0 {
		return unchanged, nil
	}
	if dryRunOf(s) != nil {
		dryRunOf(s).part = sent
		defer func() { dryRunOf(s).part = nil }()
	}
	written, err := put(changed)
	if problem, isRefused := errors.AsType[*client.Problem](err); isRefused {
		sent.renumber(problem)
	}
	return append(written, unchanged...), err
}

func putChangedEntities(
	s *cli.Conn, ctx context.Context, account string, all []client.Entity,
) ([]client.Entity, error) {
	stored, err := putChanged(ctx, s, all, func(changed []client.Entity) ([]client.Entity, error) {
		return PutEntities(ctx, s, account, changed)
	})
	for _, entity := range stored {
		if entity.Archived {
			warnOfArchived(s, account, entity.ID)
		}
	}
	return stored, err
}

// PutEntities writes entities in bulk. An entity that omits the observe field keeps the stored value, because clearing
// that field could start to refuse customers' calls.
func PutEntities(ctx context.Context, s *cli.Conn, account string, entities []client.Entity) ([]client.Entity, error) {
	return s.KeepOmitted().PutEntities(ctx, account, entities)
}

// batchPart maps the items sent in a bulk write to their positions in the full batch, which also has the unchanged
// items that were not sent.
type batchPart struct {
	list      string // list is the list's name in the request, such as "entities".
	positions []int
}

var itemInField = regexp.MustCompile(`(\w+)\[(\d+)\]`)

// renumber rewrites the indexes in an API error, such as entities[3], to positions in the full batch. The file's author
// can then find the items, although unchanged items were not sent.
func (p *batchPart) renumber(refusal *client.Problem) {
	if p == nil {
		return
	}
	inBatch := func(item string) string {
		match := itemInField.FindStringSubmatch(item)
		i, err := strconv.Atoi(match[2])
		if match[1] != p.list || err != nil || i >= len(p.positions) {
			return item
		}
		return fmt.Sprintf("%s[%d]", p.list, p.positions[i])
	}
	for i := range refusal.Errors {
		e := &refusal.Errors[i]
		e.Field = itemInField.ReplaceAllStringFunc(e.Field, inBatch)
	}
}
