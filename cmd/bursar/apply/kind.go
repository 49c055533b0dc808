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

// kind describes one resource type, such as policies: how to check, write, compare, prune and export its objects. The
// functions of a kind take file entries and stored objects as pointers.
type kind struct {
	key     string // key names the resource type's list in a file, such as "policies".
	Noun    string // Noun comes before an object's name in messages, such as "policy".
	route   string // route is the last segment of the PUT's URL path that is not an ID.
	countAs string // countAs names this type's counter in apply's summary. If empty, the key field is used.
	source
	name func(change.Object) string // name identifies an object. If name is nil, the object's ID is used.
	// omits selects objects, such as built-in roles, that are neither exported nor reported as missing from a file.
	omits func(stored any) bool

	// check validates an entry, beyond the common checks of the entry's ID, variables and entity references.
	check  func(c *fileCheck, ctx context.Context, where string, entry any)
	put    func(w *fileWriter, ctx context.Context, entry any) error
	PutAll listWriter // PutAll writes a whole list of entries. If set, it replaces the put field.

	// previewed is true if the cluster's preview decides whether an entry changes anything. Otherwise the client
	// compares the entry with the stored object, and writes it only if the two differ. Before that comparison, the
	// function normal rewrites both objects in the cluster's canonical spelling.
	previewed bool
	normal    func(change.Object)

	// record is the NAME in an export's records/NAME.ndjson, which lists the objects as the API returns them.
	record string
	// file names the export's file that gets the entries. The default is account.yaml.
	file string
	// export converts a stored object to a file entry, or returns nil to leave the object out of the export.
	export func(b *specBuilder, ctx context.Context, stored any) fileObject
	// arrange converts the whole list of stored objects to file entries at once. If set, it replaces the export field.
	arrange func(b *specBuilder, ctx context.Context, stored []any) any

	// remove deletes a stored object. If remove is nil, the resource type is never pruned.
	remove func(s *cli.Conn, ctx context.Context, account, id string) error
	// Place names the field that holds the ID of the entity that an object is set on. If Place is empty, objects are
	// pruned only if the user names their type, as in --prune=channels.
	Place string
	// keeps returns the reason why --prune must leave a stored object alone, or "" if the object may be removed.
	keeps func(v *survey, ctx context.Context, stored any) string
	// others finds the stored objects that the file does not list. If others is nil, objects are matched by name.
	others func(v *survey, ctx context.Context, k *kind)
}

// kindOf returns the resource type whose list in a file is named key. It panics if there is no such type.
func kindOf(key string) *kind {
	table := Kinds()
	return table[slices.IndexFunc(table, func(k *kind) bool { return k.key == key })]
}

// NameOf returns the name that identifies a file entry or a stored object within an account, usually the object's ID.
func (k *kind) NameOf(account string, object any) string {
	switch {
	case k.isSingle:
		return cmp.Or(account, "the cluster")
	case k.name != nil:
		return k.name(change.ObjectOf(object))
	}
	return idOf(object)
}

// idOf returns the ID field of a struct, or "" if the struct has no such field.
func idOf(object any) string {
	if id := reflect.ValueOf(object).Elem().FieldByName("ID"); id.IsValid() {
		return id.String()
	}
	return ""
}

// normalized rewrites an object in place in the cluster's canonical spelling, and returns the object. Nil stays nil.
func (k *kind) normalized(o change.Object) change.Object {
	if o != nil && k.normal != nil {
		k.normal(o)
	}
	return o
}

func (k *kind) isOmitted(stored any) bool { return k.omits != nil && k.omits(stored) }

// plural returns the resource type's name in the --prune flag, such as "budgets".
func (k *kind) plural() string { return strings.Replace(k.key, "assignments", "budgets", 1) }

// section is one part of a configuration file: either the top level, which configures the cluster, or one account.
type section struct {
	account string
	entry   *accountEntry            // entry is nil for the top level of the file.
	lists   map[string]reflect.Value // lists holds the section's lists by their keys, such as "policies".
}

// sectionOf returns the section for a *configuration, which is the file's top level, or for an *accountEntry.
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

// allows reports whether this section of a file may list a resource type. hasList reports whether the section does list
// the type, even with an empty list.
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

// source reads the stored objects of one resource type. The account "" means the objects at the cluster level.
type source struct {
	Declare  func() *change.Setting
	List     func(s *cli.Conn, ctx context.Context, account string) ([]any, error)
	at       func(entity string) source // at narrows the list to one entity. It is nil if the API has no such filter.
	isSingle bool                       // isSingle is true if an account or the cluster has at most one such object.
}

var errLongList = message.New("The cluster's configuration is very large, so only part of it was compared with the file. To compare everything, use --dry-run --prune.")

// collect reads a list into a slice. If the list has over s.MaxListed items, it returns that many with errLongList.
//
//go:noinline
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

// The functions below adapt typed functions, mostly the API client's methods, to the function fields of the struct
// kind, which take objects of any type. They are compiled anew for each type, and the directive go:noinline keeps the
// compiler from making more copies.

//go:noinline
func listOf[T any](list func(*cli.Conn, context.Context, string) iter.Seq2[T, error]) source {
	return sliceOf(func(s *cli.Conn, ctx context.Context, account string) ([]T, error) {
		return collect(s, list(s, ctx, account))
	})
}

// listByEntity adapts an API list that can be filtered by entity. The entity "" means all entities.
//
//go:noinline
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

//go:noinline
func sliceOf[T any](list func(*cli.Conn, context.Context, string) ([]T, error)) source {
	return source{Declare: change.Of[T], List: func(s *cli.Conn, ctx context.Context, account string) ([]any, error) {
		all, err := list(s, ctx, account)
		return cli.Mapped(all, func(x T) any { return &x }), err
	}}
}

func listOfCluster[T any](list func(*cli.Conn, context.Context) iter.Seq2[T, error]) source {
	return listOf(func(s *cli.Conn, ctx context.Context, _ string) iter.Seq2[T, error] { return list(s, ctx) })
}

//go:noinline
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

//go:noinline
func typed[Receiver, T, Result any](f func(Receiver, context.Context, *T) Result) func(Receiver, context.Context, any) Result {
	return func(r Receiver, ctx context.Context, x any) Result { return f(r, ctx, x.(*T)) }
}

func valuesOf[T any](all []any) []T { return cli.Mapped(all, func(x any) T { return *x.(*T) }) }

func omitIf[T any](f func(*T) bool) func(any) bool { return func(x any) bool { return f(x.(*T)) } }

//go:noinline
func checkBy[T any](f func(*fileCheck, context.Context, string, *T)) func(*fileCheck, context.Context, string, any) {
	return func(c *fileCheck, ctx context.Context, where string, x any) { f(c, ctx, where, x.(*T)) }
}

//go:noinline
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

// listWriter writes all the entries of one resource type in one section of a file.
type listWriter func(w *fileWriter, ctx context.Context, k *kind) error

// batchesOf returns a function that writes a list in bulk requests of up to MaxBulk items. Each request is atomic.
//
//go:noinline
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
		// An account's export lists the entity types and metrics in use, but an account's admin lacks permission to
		// write them. So skip the write if all of them are already stored.
		if dryRunOf(w.s) == nil && w.isAllStored(ctx, k) {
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

// nameIn returns a function that identifies an object by one field, ignoring letter case.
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
