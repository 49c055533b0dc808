package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// kind is a row of the table that drives apply, its check, its dry run, its pruning and exports. It needs a key, a noun,
// a route, a source and a way to put. Entries of a file and stored objects are passed as pointers.
type kind struct {
	key     string // in a file
	Noun    string // before a name
	route   string // the last segment of its PUT that is no id
	countAs string // its field in applied, if not key
	source
	name  func(change.Object) string // what identifies one; nil: its id
	omits func(stored any) bool      // something else keeps it, so it is neither exported nor missed in a file

	check  func(c *fileCheck, ctx context.Context, where string, entry any) // besides its id, variables and entities
	put    func(w *fileWriter, ctx context.Context, entry any) error
	PutAll listWriter // in place of put

	// previewed entries are always written, and a dry run compares their requests; see dryRun. Others are compared
	// with source first, and written if they differ. normal then spells an object as the cluster does.
	previewed bool
	normal    func(change.Object)

	record  string                                                           // its file among an export's records
	file    string                                                           // of an export, if not the usual one
	export  func(b *specBuilder, ctx context.Context, stored any) fileObject // may return nil
	arrange func(b *specBuilder, ctx context.Context, stored []any) any      // in place of export

	remove func(s *cli.Conn, ctx context.Context, account, id string) error // nil: it is never pruned
	Place  string                                                           // the field with its entity; empty: --prune must name the kind
	keeps  func(v *survey, ctx context.Context, stored any) string          // why it is not pruned; may be empty
	others func(v *survey, ctx context.Context, k *kind)                    // in place of survey.byName
}

// listWriter writes all of a section's entries of a kind.
type listWriter func(w *fileWriter, ctx context.Context, k *kind) error

// source reads a kind's stored objects. The account "" stands for the cluster.
type source struct {
	Declare  func() *change.Setting
	List     func(s *cli.Conn, ctx context.Context, account string) ([]any, error)
	at       func(entity string) source // of one entity; may be nil
	isSingle bool                       // an account has at most one
}

// kindOf returns the row with a key, which the table must have.
func kindOf(key string) *kind {
	table := Kinds()
	return table[slices.IndexFunc(table, func(k *kind) bool { return k.key == key })]
}

// NameOf returns what identifies an entry or a stored object in its account.
func (k *kind) NameOf(account string, object any) string {
	switch {
	case k.isSingle:
		return cmp.Or(account, "the cluster")
	case k.name != nil:
		return k.name(change.ObjectOf(object))
	}
	return idOf(object)
}

// idOf returns an object's id, or "" if its type has none.
func idOf(object any) string {
	if id := reflect.ValueOf(object).Elem().FieldByName("ID"); id.IsValid() {
		return id.String()
	}
	return ""
}

// normalized changes an object, which may be nil, and returns it.
func (k *kind) normalized(o change.Object) change.Object {
	if o != nil && k.normal != nil {
		k.normal(o)
	}
	return o
}

func (k *kind) isOmitted(stored any) bool { return k.omits != nil && k.omits(stored) }

// plural is the kind's name in --prune.
func (k *kind) plural() string { return strings.Replace(k.key, "assignments", "budgets", 1) }

// section is the part of a file that is the cluster's, or one account's.
type section struct {
	account string
	entry   *accountEntry            // nil: it is the cluster's
	lists   map[string]reflect.Value // by key
}

// sectionOf takes a *configuration or an *accountEntry.
func sectionOf(part any) section {
	s, value := section{lists: map[string]reflect.Value{}}, reflect.ValueOf(part).Elem()
	if a, ok := part.(*accountEntry); ok {
		s.account, s.entry = a.ID, a
	}
	for _, f := range reflect.VisibleFields(value.Type()) {
		s.lists[f.Tag.Get("json")] = value.FieldByIndex(f.Index)
	}
	return s
}

// allows reports whether a kind belongs in such a section, and hasList whether the file has its list, even an empty one.
func (s section) allows(k *kind) bool  { return s.lists[k.key].IsValid() }
func (s section) hasList(k *kind) bool { return s.allows(k) && !s.lists[k.key].IsNil() }

func (s section) entries(k *kind) (all []any) {
	switch list := s.lists[k.key]; {
	case !s.hasList(k):
	case list.Kind() == reflect.Pointer:
		all = append(all, list.Interface())
	case list.Kind() == reflect.Slice:
		for i := range list.Len() {
			all = append(all, list.Index(i).Addr().Interface())
		}
	}
	return all
}

var errLongList = message.New("The cluster's configuration is very large, so only part of it was compared with the file. To compare everything, use --dry-run --prune.")

// collect gathers a list. Beyond the connection's bound, it returns the first items with errLongList.
func collect[T any](s *cli.Conn, list iter.Seq2[T, error]) (all []T, _ error) {
	for item, err := range list {
		if err != nil {
			return nil, err
		}
		if s.MaxListed > 0 && len(all) == s.MaxListed {
			return all, errLongList
		}
		all = append(all, item)
	}
	return all, nil
}

// The functions below fit typed functions, most of them the client's, into a row.

func listOf[T any](list func(*cli.Conn, context.Context, string) iter.Seq2[T, error]) source {
	return sliceOf(func(s *cli.Conn, ctx context.Context, account string) ([]T, error) {
		return collect(s, list(s, ctx, account))
	})
}

// listByEntity is for a list that can be narrowed to an entity. The entity "" stands for all.
func listByEntity[T any](list func(*cli.Conn, context.Context, string, string) iter.Seq2[T, error]) source {
	at := func(entity string) source {
		return listOf(func(s *cli.Conn, ctx context.Context, account string) iter.Seq2[T, error] {
			return list(s, ctx, account, entity)
		})
	}
	all := at("")
	all.at = at
	return all
}

func sliceOf[T any](list func(*cli.Conn, context.Context, string) ([]T, error)) source {
	return source{Declare: change.Of[T], List: func(s *cli.Conn, ctx context.Context, account string) ([]any, error) {
		all, err := list(s, ctx, account)
		return cli.Mapped(all, func(x T) any { return &x }), err
	}}
}

func listOfCluster[T any](list func(*cli.Conn, context.Context) iter.Seq2[T, error]) source {
	return listOf(func(s *cli.Conn, ctx context.Context, _ string) iter.Seq2[T, error] { return list(s, ctx) })
}

func oneOf[T any](get func(*cli.Conn, context.Context, string) (T, error)) source {
	return source{Declare: change.Of[T], isSingle: true,
		List: func(s *cli.Conn, ctx context.Context, account string) ([]any, error) {
			switch x, err := get(s, ctx, account); {
			case errors.Is(err, client.ErrNotFound):
				return nil, nil
			case err != nil:
				return nil, err
			default:
				return []any{&x}, nil
			}
		}}
}

func typed[Receiver, T, Result any](f func(Receiver, context.Context, *T) Result) func(Receiver, context.Context, any) Result {
	return func(r Receiver, ctx context.Context, x any) Result { return f(r, ctx, x.(*T)) }
}

func valuesOf[T any](all []any) []T { return cli.Mapped(all, func(x any) T { return *x.(*T) }) }

func omitIf[T any](f func(*T) bool) func(any) bool { return func(x any) bool { return f(x.(*T)) } }

func checkBy[T any](f func(*fileCheck, context.Context, string, *T)) func(*fileCheck, context.Context, string, any) {
	return func(c *fileCheck, ctx context.Context, where string, x any) { f(c, ctx, where, x.(*T)) }
}

func putBy[T any](
	put func(*cli.Conn, context.Context, string, T) (T, error),
) func(*fileWriter, context.Context, any) error {
	return func(w *fileWriter, ctx context.Context, x any) error {
		if skipsListed(ctx, w.s, x) {
			return nil
		}
		_, err := put(w.s, ctx, w.account, *x.(*T))
		return err
	}
}

// batchesOf writes a list in bulk. Each batch is all or none.
func batchesOf[T any](put func(*cli.Conn, context.Context, string, []T) ([]T, error)) listWriter {
	return func(w *fileWriter, ctx context.Context, k *kind) error {
		entries, err := w.entriesToWrite(ctx, k)
		if err != nil {
			return err
		}
		readList(ctx, w.s, k, w.account, len(entries))
		write := func(batch []any) error {
			stored, err := put(w.s, ctx, w.account, valuesOf[T](batch))
			for i := range stored {
				w.done.pruning.noteWritten(k, idOf(&stored[i]))
			}
			return err
		}
		for batch := range slices.Chunk(entries, MaxBulk) {
			if err := w.putBatch(batch, write); err != nil {
				return fmt.Errorf("%s: %w", change.Noun(k.key), err)
			}
			w.done.count(k, len(batch))
		}
		return nil
	}
}

func batchesOfCluster[T any](put func(*cli.Conn, context.Context, []T) ([]T, error)) listWriter {
	write := batchesOf(func(s *cli.Conn, ctx context.Context, _ string, all []T) ([]T, error) {
		return putChanged(ctx, s, all, func(changed []T) ([]T, error) { return put(s, ctx, changed) })
	})
	return func(w *fileWriter, ctx context.Context, k *kind) error {
		if dryRunOf(w.s) == nil && w.isAllStored(ctx, k) { // an account's admin may not even repeat these, and its export has them
			w.done.count(k, len(w.entries(k)))
			return nil
		}
		return write(w, ctx, k)
	}
}

func removeOfCluster(
	remove func(*cli.Conn, context.Context, string) error,
) func(*cli.Conn, context.Context, string, string) error {
	return func(s *cli.Conn, ctx context.Context, _, id string) error { return remove(s, ctx, id) }
}

// nameIn names objects by a field in which the letter case does not count.
func nameIn(field string) func(change.Object) string {
	return func(o change.Object) string { return strings.ToLower(change.Text(o[field])) }
}

func keyName(o change.Object) string {
	return change.Text(o["name"]) + " of " + change.Text(o["entity"])
}
func budgetName(o change.Object) string { return change.BudgetOf(o).Name() }

func isBuiltInType(t *client.EntityType) bool {
	return t.ID == schema.TypeAccount || t.ID == schema.TypeKey
}

func budgetsAt(s *cli.Conn, ctx context.Context, account, entity string) iter.Seq2[client.Assignment, error] {
	return s.Assignments(ctx, account, client.AssignmentFilter{Entity: entity})
}
