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
)

// The hazard: a write that is left out by mistake is a limit that silently does not hold. So an entry is left out only if
// it is spelled as it is stored. In any doubt it has its preview, and the cluster decides.
//
// So apply also writes, changed or not, what no list lets it compare: an entry with a secret, a policy's bind, a key with policies or
// with a budget that never resets, a budget that a customer manages, a provider's cap that no operator has set, and members.

// maySkip reports whether unchanged entries may be left out. A restricted caller sends them all, since only the cluster
// can say which of them it refuses. So an entry outside its role is refused even if it is unchanged.
func maySkip(ctx context.Context, s *cli.Conn, account string) bool {
	return s.IsDryRun || writesAll(ctx, s, account)
}

// skips reports whether a write would only repeat a stored object, which may be nil. A dry run counts it as unchanged.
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

// skipsListed is skips for an object of the kind that readList has read. Otherwise the caller goes on to write it.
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

// repeats reports whether a write is certain to leave a stored object as it is.
func (k *kind) repeats(account string, stored, write any) bool {
	if k.isOmitted(stored) || changesHands(stored) {
		return false
	}
	setting := k.Declare()
	given := change.ObjectOf(write)
	namesSecret := func(f *change.Setting) bool { return f.Secret && given[f.Name] != nil } // an empty one removes it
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

// emptyEntries returns the keys with an empty text in a resource's maps, such as its metadata. A Diff takes them for absent.
func emptyEntries(resource change.Object) (keys []string) {
	for name, field := range resource {
		entries, _ := field.(change.Object)
		for key, value := range entries {
			if value == "" {
				keys = append(keys, name+"."+key)
			}
		}
	}
	slices.Sort(keys)
	return keys
}

// changesHands reports whether a write may make a budget its writer's: one of a customer, or a cap at a shared provider.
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

// rewrite sends a write that can change only who has set something. No read shows that, and no preview warns of it.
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

// putChanged writes those items of a batch that differ from the connection's list. It returns all as they are stored.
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
	hasTwins := len(isNamed) < len(batch) // which the cluster judges together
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

// batchPart says where the items of a bulk write stand in the batch that they were picked from.
type batchPart struct {
	list      string // such as entities
	positions []int
}

var itemInField = regexp.MustCompile(`(\w+)\[(\d+)\]`)

// renumber has a refusal name items by their positions in the batch, where their author finds them.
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

func putChangedEntities(
	s *cli.Conn, ctx context.Context, account string, all []client.Entity,
) ([]client.Entity, error) {
	return putChanged(ctx, s, all, func(changed []client.Entity) ([]client.Entity, error) {
		return PutEntities(ctx, s, account, changed)
	})
}

// PutEntities leaves the switch of an entity that omits it, because to clear it may refuse customers' calls.
func PutEntities(ctx context.Context, s *cli.Conn, account string, entities []client.Entity) ([]client.Entity, error) {
	return s.KeepOmitted().PutEntities(ctx, account, entities)
}
