package apply

import (
	"context"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// fileWriter writes one section of a configuration file to the cluster: the top level, or one account.
type fileWriter struct {
	section
	s     *cli.Conn
	done  *applied
	marks entryMarks

	accountExisted bool // accountExisted is true if the account was found before its section was written.

	defaultPolicy *string                           // defaultPolicy caches the result of lastDefaultPolicy.
	keysAt        map[string]map[string]*client.Key // keysAt caches non-personal API keys by entity and name.
	keyDefaults   *[]client.Budget                  // keyDefaults caches the default budgets for new keys.
}

// apply writes the whole file, each object before the objects that refer to it. Applying a file is not atomic, but is
// safe to repeat after a failure.
func (f *configuration) apply(ctx context.Context, s *cli.Conn, done *applied) error {
	return (&fileWriter{section: sectionOf(f), s: s, done: done, marks: f.marks}).write(ctx)
}

func (w *fileWriter) write(ctx context.Context) error {
	for _, k := range Kinds() {
		if !w.hasList(k) {
			continue
		}
		putAll := k.PutAll
		if putAll == nil {
			putAll = (*fileWriter).putEach
		}
		err := putAll(w, ctx, k)
		w.s.Listed = nil
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *fileWriter) putEach(ctx context.Context, k *kind) error {
	stored, err := w.storedByName(ctx, k)
	writesBlindly := cli.IsHidden(err) && !w.s.IsDryRun // A token may be allowed to write objects that it cannot list.
	if err != nil && !writesBlindly {
		return fmt.Errorf("%s: %w", change.Noun(k.key), err)
	}
	entries, err := w.entriesToWrite(ctx, k)
	if err != nil {
		return err
	}
	if k.previewed {
		readList(ctx, w.s, k, w.account, len(entries))
	}
	for _, entry := range entries {
		name := k.NameOf(w.account, entry)
		if w.marks.cannotCreate(entry) && stored[name] == nil && !writesBlindly {
			w.skipMasked(k, name)
			w.differs(k, nil, entry, entry) // In a dry run, this call reports the skipped object as missing.
			continue
		}
		if w.marks.cannotCreate(entry) && hasOtherAddress(entry, stored[name]) {
			const format = "warning: %s %s was not changed, because a new address requires the secrets again. Add the secrets to this entry, and apply the file again. For an example, see %s in an account export.\n"
			fmt.Fprintf(w.s.Warnings, format, k.Noun, cli.Visible(name), k.fileOfSecrets())
			w.differs(k, stored[name], entry, entry)
			continue
		}
		complete, err := k.withSecrets(entry)
		if err != nil {
			return fmt.Errorf("%s %s: %w", k.Noun, name, err)
		}
		for _, field := range k.literalVariables(entry) {
			const format = "warning: %s %s: the $ in %s is sent literally. To use an environment variable, put the entire value in the variable, and write only $NAME in the file.\n"
			fmt.Fprintf(w.s.Warnings, format, k.Noun, cli.Visible(name), field)
		}
		if k.previewed || w.differs(k, stored[name], entry, complete) {
			if err := w.putEntry(ctx, k, entry, complete); err != nil {
				return fmt.Errorf("%s %s: %w", k.Noun, name, err)
			}
			stored[name] = complete // Remember the written object, because a later entry may name the same object.
		}
		w.done.count(k, 1)
	}
	return nil
}

func (w *fileWriter) storedByName(ctx context.Context, k *kind) (map[string]any, error) {
	byName := map[string]any{}
	if k.previewed && !slices.ContainsFunc(w.entries(k), w.marks.cannotCreate) {
		return byName, nil
	}
	if dryRunOf(w.s) != nil && dryRunOf(w.s).isBelowNew(cli.AccountPath(w.account)) {
		return byName, nil
	}
	all, err := storedObjects(ctx, w.s, k, w.account, 0)
	for _, x := range all {
		byName[k.NameOf(w.account, x)] = x
	}
	return byName, err
}

// isAllStored reports whether every entry of a resource type is known to match an object that the cluster has stored.
func (w *fileWriter) isAllStored(ctx context.Context, k *kind) bool {
	all, err := storedObjects(ctx, w.s, k, w.account, 0)
	stored := map[string]any{}
	for _, x := range all {
		stored[k.NameOf(w.account, x)] = x
	}
	isChange := func(entry any) bool { return w.differs(k, stored[k.NameOf(w.account, entry)], entry, entry) }
	return err == nil && !slices.ContainsFunc(w.entries(k), isChange)
}

// differs reports whether an entry may differ from the stored object, and records the differences in a dry run. stored
// is nil for a new object, and complete is the entry with its secrets filled in.
//
// Callers must not write an unchanged entry, because even that can have an effect. For example, a restore pauses the
// deletion of old ledger lines, and any write of the retention period resumes the deletion.
func (w *fileWriter) differs(k *kind, stored, entry, complete any) bool {
	c := plannedChange{Action: "create", Kind: k.Noun, Account: w.account, Name: k.NameOf(w.account, entry)}
	var before change.Object
	if stored != nil {
		c.Action, before = "change", k.normalized(change.ObjectOf(stored))
	}
	setting, given := k.Declare(), change.ObjectOf(entry)
	scope := change.Scope{Account: w.account, Numbered: true}
	c.Fields = fieldChanges(scope, setting, before, k.normalized(change.ObjectOf(complete)))
	isUnknown := hasUncomparedSecret(setting, before, given)
	if dryRunOf(w.s) != nil {
		dryRunOf(w.s).note(c, isUnknown)
	}
	return stored == nil || len(c.Fields) > 0 || isUnknown
}

func (w *fileWriter) accounts(ctx context.Context, k *kind) error {
	for _, entry := range w.entries(k) {
		inner := &fileWriter{section: sectionOf(entry), s: w.s, done: w.done, marks: w.marks}
		a := inner.entry.Account
		hasSettings := a != client.Account{ID: a.ID}
		var stored any
		if hasSettings || len(w.marks) > 0 {
			if x, err := w.s.Account(ctx, a.ID); err == nil {
				stored = &x
			}
		}
		inner.accountExisted = stored != nil
		if hasSettings {
			if err := w.putAccount(ctx, k, stored, a); err != nil {
				return fmt.Errorf("account %s: %w", a.ID, err)
			}
			w.done.count(k, 1)
		}
		if err := inner.write(ctx); err != nil {
			return fmt.Errorf("account %s: %w", inner.account, err)
		}
	}
	return nil
}

func (w *fileWriter) putAccount(ctx context.Context, k *kind, stored any, a client.Account) error {
	if a.Name != "" && skips(ctx, w.s, k.repeats, a.ID, stored, &a) {
		return nil
	}
	return PutAccount(ctx, w.s, a)
}

func (w *fileWriter) defaultEntry(ctx context.Context, d *defaultEntry) error {
	_, err := d.apply(ctx, w.s, w.account)
	return err
}

func (w *fileWriter) buyers(ctx context.Context, k *kind) error {
	for _, entity := range sorting.Keys(w.entry.Buyers) {
		buyer := w.entry.Buyers[entity]
		stored, err := w.s.Buyer(ctx, w.account, entity)
		if err == nil && skips(ctx, w.s, k.repeats, w.account, &stored, &buyer) {
			w.done.count(k, 1)
			continue
		}
		if _, err := w.s.PutBuyer(ctx, w.account, entity, buyer); err != nil {
			return fmt.Errorf("buyer of %s: %w", entity, err)
		}
		w.done.count(k, 1)
	}
	return nil
}
