package cli

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/message"
)

// A command that sets a resource builds a PUT from its flags alone. Unless it has --replace, ChangeTransport turns that
// PUT into an edit of the stored resource, so no command merges anything itself.

// ChangeFlags are the flags of each command that sets a resource of the wire type T.
type ChangeFlags[T any] struct {
	Keep    bool          `env:"-" xor:"keep" help:"Change only the settings that you give, and keep the rest. This is the default."`
	Replace bool          `env:"-" xor:"keep,remove" help:"Replace the stored settings: any setting that you leave out of this command is cleared."`
	Remove  removeFlag[T] `env:"-" xor:"remove" sep:"none" help:"Clear a setting, or remove one item from it. For example, '--remove budget' removes all budgets, and '--remove budget=usd/day' removes only that one. Repeatable." placeholder:"FIELD[=ITEM]"`
}

// removeFlag has the values of --remove, and knows the resource that they are about.
type removeFlag[T any] []string

func (r removeFlag[T]) edit(k *kong.Context) *Edit {
	return &Edit{k: k, Setting: change.Of[T](), Named: namedFields(k), Removals: slices.Clone(r)}
}

// Replaces reports whether the command line asks to clear what it does not name.
func Replaces(k *kong.Context) bool {
	return slices.ContainsFunc(k.Selected().Flags, func(f *kong.Flag) bool {
		deniesKeep := f.Name == "keep" && IsGiven(k, "keep") && !f.Target.Bool()
		asksToReplace := f.Name == "replace" && f.Target.Bool()
		return deniesKeep || asksToReplace
	})
}

// AsksForChange reports whether a command that otherwise shows its resource is to write it.
func AsksForChange(k *kong.Context) bool {
	return len(namedFields(k)) > 0 || IsGiven(k, "remove") || Replaces(k)
}

// Edit is what a command line asks to change in a resource.
type Edit struct {
	k        *kong.Context
	Setting  *change.Setting
	Named    []string // the paths of the fields that it gives a value, or clears
	Removals []string // as --remove has them

	// Resets has every field with a flag cleared first. It is --replace for a resource whose PUT keeps what it omits.
	Resets bool

	// Ensures says that a command which names nothing only asks that the resource exist.
	Ensures bool

	// Incomplete says what the command lacks to create or replace the resource. It is nil if it lacks nothing.
	Incomplete error

	// Inspect sees the stored resource before the edit is made. It may name further fields, or refuse. It may be nil.
	Inspect func(stored change.Object) error

	// planned is what was first sent. A retry sends it again, because its removals may have taken effect.
	planned *client.Write
}

// EditOf returns the edit of a command that has changeFlags, or nil.
func EditOf(k *kong.Context) *Edit {
	for _, f := range k.Selected().Flags {
		if flag, ok := f.Target.Interface().(interface{ edit(*kong.Context) *Edit }); ok {
			return flag.edit(k)
		}
	}
	return nil
}

// checkComplete refuses a resource that cannot stand without a stored one.
func (e *Edit) checkComplete(given change.Object) error {
	var missing []string
	for _, f := range e.k.Selected().Flags {
		isSet := func(path string) bool { return e.Setting.Find(path).Says(change.At(given, path)) }
		if f.Tag.Has("needed") && !slices.ContainsFunc(FieldsOf(e.k.Selected(), f), isSet) {
			missing = append(missing, strings.TrimSpace("--"+f.Name+" "+f.Tag.Get("needed")))
		}
	}
	if len(missing) > 0 {
		return message.New("Required settings are missing. When you create or replace this item, you must give %s.", strings.Join(missing, ", "))
	}
	return e.Incomplete
}

// write returns the edit that takes the place of a PUT. bulk is the field of its body that lists the resource, if any.
func (e *Edit) write(put client.Write, bulk string, stored, given change.Object) (client.Write, error) {
	if slices.Contains(e.Named, "kind") {
		e.Named = append(e.Named, e.Setting.DefaultsOfKind(stored, given)...)
	}
	after := change.ObjectOf(stored)
	if err := e.remove(after); err != nil {
		return put, err
	}
	changesList, err := e.combineLists(after, given)
	if err != nil {
		return put, err
	}
	after = e.Setting.Merged(after, given, e.Named)
	if err := errors.Join(e.checkLastItems(after), e.checkSecrets(stored, after)); err != nil {
		return put, err
	}
	hasRemovals := len(e.Removals) > 0 || e.Resets
	if !changesList && !hasRemovals && len(e.Named) > 0 {
		put.Only = e.Named
		return put, nil
	}
	for _, f := range e.Setting.Fields {
		if f.Tag("merge") == "add" { // bindings may be too many to send
			was, is := change.Texts(stored[f.Name]), change.Texts(after[f.Name])
			stored[f.Name] = textsWithout(was, is)
			after[f.Name] = textsWithout(is, was)
		}
	}
	put.From = change.Encode(inBody(bulk, stored))
	put.Body = change.Encode(inBody(bulk, after))
	return put, nil
}

func inBody(bulk string, resource change.Object) change.Object {
	if bulk == "" {
		return resource
	}
	return change.Object{bulk: []any{resource}}
}

func textsWithout(texts, others []string) []string {
	isOther := map[string]bool{}
	for _, text := range others {
		isOther[text] = true
	}
	return slices.DeleteFunc(append([]string{}, texts...), func(text string) bool { return isOther[text] })
}

// PathOf returns the field that --remove names, by its name in the API or by its flag or argument. It is empty for none.
func (e *Edit) PathOf(name string) string {
	path := strings.ReplaceAll(name, "-", "_")
	if f := e.Setting.Find(path); f != nil && !f.ReadOnly {
		return path
	}
	var fields []string
	for _, argument := range e.k.Selected().Positional {
		if argument.Name == name {
			fields = strings.Fields(argument.Tag.Get("names"))
		}
	}
	for _, f := range e.k.Selected().Flags {
		if f.Name == name {
			fields = FieldsOf(e.k.Selected(), f)
		}
	}
	return ownField(fields)
}

// ownField returns, of the fields that a flag names, the one that gets its value.
func ownField(fields []string) string {
	if len(fields) == 0 {
		return ""
	}
	return fields[len(fields)-1]
}

// TakeRemovals returns the items that --remove names of a field, and leaves their removal to the caller. An empty item
// stands for all.
func (e *Edit) TakeRemovals(names ...string) (items []string) {
	e.Removals = slices.DeleteFunc(e.Removals, func(text string) bool {
		name, item, _ := strings.Cut(text, "=")
		isTaken := slices.Contains(names, name) && !strings.HasSuffix(text, "=")
		if isTaken {
			items = append(items, item)
		}
		return isTaken
	})
	return items
}

// NameAllOptions has the budgets that the command lists lose the options that it does not give.
func (e *Edit) NameAllOptions() {
	for _, f := range e.k.Selected().Flags {
		if f.Tag.Has("option") && slices.Contains(e.Named, "budgets") {
			e.Named = append(e.Named, FieldsOf(e.k.Selected(), f)...)
		}
	}
}

// remove takes out of a resource what --remove names.
func (e *Edit) remove(resource change.Object) error {
	for _, f := range e.k.Selected().Flags {
		path := ownField(FieldsOf(e.k.Selected(), f))
		if e.Resets && path != "" && !strings.HasPrefix(path, "budgets") {
			_ = e.Setting.Remove(resource, path, "") // it need not be set
		}
	}
	listsBudgets := slices.Contains(e.Named, "budgets")
	for _, text := range e.Removals {
		name, item, hasItem := strings.Cut(text, "=")
		path := e.PathOf(name)
		switch {
		case path == "":
			return message.New("--remove %s does not match any setting. Give the name of one of this command's flags, without the leading dashes.", name)
		case hasItem && item == "":
			return message.New("--remove %s has nothing after the equals sign. Add the item to remove, or leave out the equals sign to remove the whole setting.", text)
		case listsBudgets && strings.HasPrefix(path, "budgets.") && !hasItem: // an option is for the budgets beside it
			e.Named = append(e.Named, path)
		default:
			if err := e.Setting.Remove(resource, path, item); err != nil {
				return fmt.Errorf("--remove %s: %w", text, err)
			}
		}
	}
	return nil
}

// checkSecrets refuses an edit that would send a stored secret to another URL.
func (e *Edit) checkSecrets(stored, after change.Object) error {
	urlOf := func(o change.Object) string {
		return strings.TrimRight(change.Text(o["url"])+change.Text(o["base_url"]), "/")
	}
	if urlOf(stored) == urlOf(after) {
		return nil
	}
	if stored["credential_set"] == true && after["credential"] == nil {
		return message.New("You are changing the address, so you must give the credential again with --credential-file. For security, a stored credential is never sent to a new address.")
	}
	headers, isNamed := after["headers"].(change.Object)
	kept := slices.DeleteFunc(change.Texts(stored["header_names"]), func(name string) bool {
		return isNamed && headers[name] != change.KeptSecret
	})
	if len(kept) > 0 {
		return message.New("You are changing the address, so the stored headers (%s) cannot be reused. Give each header again with --header. To delete the headers instead, add --remove header.", Visible(change.Some(kept)))
	}
	return nil
}

// plan returns what is sent in place of a command's PUT: the PUT itself if there is nothing to keep, or else an edit.
func (t *ChangeTransport) plan(r *http.Request, put client.Write) (client.Write, error) {
	e := t.Edit
	if e.planned != nil {
		return *e.planned, nil
	}
	bulk, given := e.resourceIn(put.Body)
	if !t.keep {
		return put, asUsageError(e.checkComplete(given))
	}
	stored, err := e.stored(r, bulk, given)
	switch {
	case err != nil:
		return put, err
	case stored == nil && len(e.Removals) > 0:
		return put, UsageError{message.New("The item that you named does not exist, so --remove has nothing to change. Check the spelling of its name.")}
	case stored == nil && t.isTaken: // the cluster says why it cannot be read
		put.Only = e.Named
		return put, nil
	case stored == nil:
		return put, asUsageError(e.checkComplete(given))
	}
	if e.Inspect != nil {
		if err := e.Inspect(stored); err != nil {
			return put, UsageError{err}
		}
	}
	namesNothing := len(e.Named)+len(e.Removals) == 0 && !e.Resets
	if namesNothing && !e.Ensures {
		if err := t.checkRepeats(r, put, given); err != nil {
			return put, UsageError{err}
		}
	}
	w, err := e.write(put, bulk, stored, given)
	if err == nil {
		e.planned = &w
	}
	return w, asUsageError(err)
}

// checkRepeats refuses a command that names nothing, unless the resource is as that command would create it. Otherwise
// its author may mean to clear the resource.
func (t *ChangeTransport) checkRepeats(r *http.Request, put client.Write, given change.Object) error {
	if t.Edit.checkComplete(given) != nil {
		return message.New("There is nothing to change. Give a flag for each setting that you want to change.")
	}
	if preview := t.Preview(r, client.PreviewRequest{Write: put}); t.answered && len(preview.Changes) == 0 {
		return nil
	}
	return message.New("You did not give any settings, so nothing was changed. If you meant to clear the existing settings, run:\n  %s", CommandWith(t.Edit.k, "--replace"))
}

func asUsageError(err error) error {
	if err == nil {
		return nil
	}
	return UsageError{err}
}
