package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The effect of a flag on a stored list depends on the list. For a blocklist, or a list that binds policies to keys or
// entities, the flag's items are added. Any other list grants access or names recipients, and the user could mean
// either to extend or to narrow the list, so a flag that leaves out stored items is refused. The flag's struct tag
// "list" refines these rules:
//
//	list:"adds"     the list is a restriction, so the flag's items are added
//	list:"whole"    the list is a single value, such as an address, so the flag replaces the list
//	list:"selects"  an empty list means everything, as with an allowlist, so removing the last item is refused

// combineLists merges the lists given by flags with the stored lists. For an add-only list, such as a blocklist, it
// adds the stored items to given. For other lists, it returns an error if a flag leaves out stored items, unless the
// flag is tagged list:"whole". found reports whether the edit depends on the stored contents of a list.
func (e *Edit) combineLists(stored, given change.Object) (found bool, _ error) {
	var left []omission
	for _, path := range slices.Compact(sorting.Collect(slices.Values(e.Named))) {
		list, flag := e.Setting.Find(path), e.flagOf(path)
		isOfItems := strings.HasPrefix(path, "budgets.")
		if list.Shape != change.List || isOfItems {
			continue
		}
		items, _ := change.At(given, path).([]any)
		// The cluster adds new items to a list tagged merge:"add", so only a request to empty it is handled here.
		if list.Tag("merge") == "add" {
			if len(items) == 0 {
				stored[path] = []any{}
				found = true
			}
			continue
		}
		if flag == nil || !IsGiven(e.k, flag.Name) || len(items) == 0 || flag.Tag.Get("list") == "whole" {
			continue
		}
		found = true
		had, _ := change.At(stored, path).([]any)
		missing := keepDetails(list, had, items)
		if list.Tag("rule") == "block" || flag.Tag.Get("list") == "adds" {
			setAt(given, path, withItems(list, had, items))
		} else if len(missing) > 0 {
			left = append(left, omission{flag, missing})
		}
	}
	return found, e.refuseOmissions(left)
}

// flagOf returns the repeatable flag that sets the list at a field path, or nil if there is no such flag.
func (e *Edit) flagOf(path string) *kong.Flag {
	for _, f := range e.k.Selected().Flags {
		if f.IsSlice() && ownField(FieldsOf(e.k.Selected(), f)) == path {
			return f
		}
	}
	return nil
}

// checkLastItems refuses to remove the last item of a list where an empty list means "allow everything".
func (e *Edit) checkLastItems(after change.Object) error {
	for _, text := range e.Removals {
		name, _, hasItem := strings.Cut(text, "=")
		path := e.PathOf(name)
		flag := e.flagOf(path)
		if !hasItem || flag == nil {
			continue
		}
		emptyMeansAll := e.Setting.Find(path).Tag("rule") == "allow" || flag.Tag.Get("list") == "selects"
		if left, _ := change.At(after, path).([]any); emptyMeansAll && len(left) == 0 {
			return message.New("--remove %s would remove the last item in the list, which would lift the restriction entirely. If that is what you want, use --remove %s instead.", text, name)
		}
	}
	return nil
}

// omission records the items of a stored list that a flag's new values leave out.
type omission struct {
	flag  *kong.Flag
	items []string
}

// refuseOmissions returns an error if flags leave out stored list items, because the user could mean either to extend
// or to narrow the list. The error shows a command line for each meaning.
func (e *Edit) refuseOmissions(all []omission) error {
	if len(all) == 0 {
		return nil
	}
	var said, repeated, removed []string
	for _, left := range all {
		said = append(said, fmt.Sprintf("--%s leaves out %s", left.flag.Name, Visible(change.Some(left.items))))
		for _, item := range left.items {
			value := item
			if left.flag.Tag.Sep == ',' {
				value = kong.JoinEscaped([]string{item}, ',')
			}
			repeated = append(repeated, "--"+left.flag.Name+"="+value)
			removed = append(removed, "--remove="+left.flag.Name+"="+item)
		}
	}
	const format = "%s, so nothing was changed.\nTo keep the existing items and add yours, run:\n  %s\nTo remove the items that you left out, run:\n  %s"
	return message.New(format, strings.Join(said, ", and "), CommandWith(e.k, repeated...),
		CommandWith(e.k, removed...))
}

// keepDetails matches a list's stored items with the items given by a flag, and copies into each given item the fields
// that it lacks, so that an edit does not lose them. It returns the names of the stored items that have no match.
func keepDetails(list *change.Setting, stored, items []any) (missing []string) {
	for _, was := range stored {
		name := list.Spell(was)
		i := slices.IndexFunc(items, func(item any) bool {
			// Compare the item both as typed and in lower case, because the cluster stores domain names in lower case.
			return list.Spell(item) == name || strings.ToLower(list.Spell(item)) == name
		})
		if i < 0 {
			missing = append(missing, name)
			continue
		}
		details, _ := was.(change.Object)
		for field, value := range details {
			if item := items[i].(change.Object); item[field] == nil {
				item[field] = value
			}
		}
	}
	return missing
}

// withItems adds items to a stored list. A new object replaces a stored object whose first field has the same value.
func withItems(list *change.Setting, stored, items []any) []any {
	keyOf := func(item any) string {
		if o, isObject := item.(change.Object); isObject {
			return string(change.Encode(o[list.Fields[0].Name]))
		}
		return list.Spell(item)
	}
	all := slices.Clone(stored)
	for _, item := range items {
		if i := slices.IndexFunc(all, func(was any) bool { return keyOf(was) == keyOf(item) }); i >= 0 {
			all[i] = item
		} else {
			all = append(all, item)
		}
	}
	return all
}

// setAt sets the field at a dotted path, such as models.block, in a resource.
func setAt(resource change.Object, path string, value any) {
	if name, rest, isNested := strings.Cut(path, "."); isNested {
		setAt(resource[name].(change.Object), rest, value)
		return
	}
	resource[path] = value
}
