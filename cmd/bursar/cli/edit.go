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

// A command that sets a resource builds a PUT from its flags alone. Unless --replace is given, ChangeTransport turns
// the PUT into an edit of the stored resource, so no command has to merge new settings with stored settings.

// ChangeFlags are the flags --keep, --replace and --remove of a command that sets a resource of the API type T.
type ChangeFlags[T any] struct {
	Keep    bool          `env:"-" xor:"keep" help:"Change only the settings that you give, and keep the rest. This is the default."`
	Replace bool          `env:"-" xor:"keep,remove" help:"Replace the stored settings: any setting that you leave out of this command is cleared."`
	Remove  removeFlag[T] `env:"-" xor:"remove" sep:"none" help:"Clear a setting, or remove one item from it. For example, '--remove budget' removes all budgets, and '--remove budget=usd/day' removes only that one. Repeatable." placeholder:"FIELD[=ITEM]"`
}

// removeFlag holds the values of --remove. The type parameter identifies the resource that the command edits.
type removeFlag[T any] []string

func (r removeFlag[T]) edit(k *kong.Context) *Edit {
	return &Edit{k: k, Setting: change.Of[T](), Named: namedFields(k), Removals: slices.Clone(r)}
}

// Replaces reports whether the command line asks to clear every setting that the command line does not mention.
func Replaces(k *kong.Context) bool {
	return slices.ContainsFunc(k.Selected().Flags, func(f *kong.Flag) bool {
		deniesKeep := f.Name == "keep" && IsGiven(k, "keep") && !f.Target.Bool()
		asksToReplace := f.Name == "replace" && f.Target.Bool()
		return deniesKeep || asksToReplace
	})
}

// AsksForChange reports whether the flags ask for a change, for a command that otherwise only shows its resource.
func AsksForChange(k *kong.Context) bool {
	return len(namedFields(k)) > 0 || IsGiven(k, "remove") || Replaces(k)
}

// Edit describes the changes that a command line asks for in one resource.
type Edit struct {
	k        *kong.Context
	Setting  *change.Setting
	Named    []string // Named holds the paths of the fields that the command line sets or clears.
	Removals []string // Removals holds the values of --remove, each FIELD or FIELD=ITEM.

	// Resets is true if the edit starts by clearing each field that the command has a flag for, except budgets. This
	// implements --replace for API keys and accounts, because a PUT of either keeps the fields that it omits.
	Resets bool

	// Ensures allows a command line with no settings, which creates a missing resource and keeps an existing one.
	Ensures bool

	// Incomplete is an error about a setting that the command line lacks, or nil. The command fails with it only when
	// creating or replacing the resource, because a partial update keeps the setting's stored value.
	Incomplete error

	// Inspect, if not nil, is called with the stored resource before the edit is built. It may add to Named (the fields
	// to set or clear), or return an error to refuse the edit.
	Inspect func(stored change.Object) error

	// planned is the edit request built for the first attempt. A retry resends it, because building it again would fail
	// if the first attempt has already deleted the items that --remove names.
	planned *client.Write
}

// EditOf returns the edit that the command line asks for, or nil if the command does not embed ChangeFlags.
func EditOf(k *kong.Context) *Edit {
	for _, f := range k.Selected().Flags {
		if flag, ok := f.Target.Interface().(interface{ edit(*kong.Context) *Edit }); ok {
			return flag.edit(k)
		}
	}
	return nil
}

// PathOf returns the path of the field that a name in --remove refers to, or "" if no field matches. The name may be
// the field's name in the API, or the name of the flag or argument that sets the field.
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

// TakeRemovals extracts the values of --remove FIELD[=ITEM] for the named fields, which the caller then removes itself.
// It returns each ITEM, or "" where the whole field is to be removed.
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

// NameAllOptions makes the edit overwrite all options, such as the enforcement mode, of the budgets on the command
// line. An option whose flag is omitted is then cleared.
func (e *Edit) NameAllOptions() {
	for _, f := range e.k.Selected().Flags {
		if f.Tag.Has("option") && slices.Contains(e.Named, "budgets") {
			e.Named = append(e.Named, FieldsOf(e.k.Selected(), f)...)
		}
	}
}

// checkComplete returns an error if the command line lacks a setting that is needed to create or replace the resource.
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

// write builds the request that edits the stored resource, in place of a PUT that would replace it. listField is the
// JSON key of the one-item list that holds the resource in a bulk request, or "".
func (e *Edit) write(put client.Write, listField string, stored, given change.Object) (client.Write, error) {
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
		// A list tagged merge:"add", such as a policy's keys, may be huge, and the cluster merges it. So send only the
		// added and removed items.
		if f.Tag("merge") == "add" {
			was, is := change.Texts(stored[f.Name]), change.Texts(after[f.Name])
			stored[f.Name] = textsWithout(was, is)
			after[f.Name] = textsWithout(is, was)
		}
	}
	put.From = change.Encode(inBody(listField, stored))
	put.Body = change.Encode(inBody(listField, after))
	return put, nil
}

// remove deletes from a resource the settings and list items that --remove names.
func (e *Edit) remove(resource change.Object) error {
	for _, f := range e.k.Selected().Flags {
		path := ownField(FieldsOf(e.k.Selected(), f))
		if e.Resets && path != "" && !strings.HasPrefix(path, "budgets") {
			_ = e.Setting.Remove(resource, path, "") // Ignore the error that a field is already unset.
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
		// With --budget, --remove of a budget option such as enforcement affects only the budgets that --budget gives.
		case listsBudgets && strings.HasPrefix(path, "budgets.") && !hasItem:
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

// plan returns the write to send for a command's PUT: an edit if stored settings must be kept, or else the PUT itself.
func (t *ChangeTransport) plan(r *http.Request, put client.Write) (client.Write, error) {
	e := t.Edit
	if e.planned != nil {
		return *e.planned, nil
	}
	listField, given := e.resourceIn(put.Body)
	if !t.keep {
		return put, asUsageError(e.checkComplete(given))
	}
	stored, err := e.stored(r, listField, given)
	switch {
	case err != nil:
		return put, err
	case stored == nil && len(e.Removals) > 0:
		return put, UsageError{message.New("The item that you named does not exist, so --remove has nothing to change. Check the spelling of its name.")}
	// Creating the resource failed because it exists, yet reading it gave 403 or 404. Send the edit anyway, so that the
	// user gets the cluster's own error.
	case stored == nil && t.isTaken:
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
	edit, err := e.write(put, listField, stored, given)
	if err == nil {
		e.planned = &edit
	}
	return edit, asUsageError(err)
}

// checkRepeats checks a set command that gives no settings for an existing resource. The user could mean to keep or to
// clear the stored settings, so it returns an error unless a preview shows that clearing them would change nothing.
func (t *ChangeTransport) checkRepeats(r *http.Request, put client.Write, given change.Object) error {
	if t.Edit.checkComplete(given) != nil {
		return message.New("There is nothing to change. Give a flag for each setting that you want to change.")
	}
	if preview := t.Preview(r, client.PreviewRequest{Write: put}); t.answered && len(preview.Changes) == 0 {
		return nil
	}
	return message.New("You did not give any settings, so nothing was changed. If you meant to clear the existing settings, run:\n  %s", CommandWith(t.Edit.k, "--replace"))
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
