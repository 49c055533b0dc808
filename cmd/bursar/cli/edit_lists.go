package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/internal/message"
)

// What a flag does to a stored list depends on the list. A blocklist and bindings gain its items. Any other list grants or
// receives, so adding and narrowing look alike, and a flag that leaves out stored items is refused. A flag's tag may say more:
//
//	list:"adds"     the list restricts, so it gains the items
//	list:"whole"    the list is one value, such as an address, and is replaced
//	list:"selects"  it grants or receives, and means all when it is empty, as an allowlist does

// combineLists gives each list that the command names the stored items that stay in it. It reports whether there is
// such a list.
func (e *Edit) combineLists(stored, given change.Object) (found bool, _ error) {
	var left []omission
	for _, path := range slices.Compact(slices.Sorted(slices.Values(e.Named))) {
		list, flag := e.Setting.Find(path), e.flagOf(path)
		isOfItems := strings.HasPrefix(path, "budgets.")
		if list.Shape != change.List || isOfItems {
			continue
		}
		items, _ := change.At(given, path).([]any)
		if list.Tag("merge") == "add" { // an edit adds to it by itself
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

// keepDetails gives the items that repeat a stored one what no flag has said of them, such as a group's move_keys.
// It returns the stored items that are not repeated.
func keepDetails(list *change.Setting, stored, items []any) (missing []string) {
	for _, was := range stored {
		name := list.Spell(was)
		i := slices.IndexFunc(items, func(item any) bool {
			return list.Spell(item) == name || strings.ToLower(list.Spell(item)) == name // domains are stored in lower case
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

// withItems adds items to a list. An object takes the place of the one with the same first field, such as its models.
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

// setAt replaces the value that a resource has at a path.
func setAt(o change.Object, path string, value any) {
	if name, rest, isNested := strings.Cut(path, "."); isNested {
		setAt(o[name].(change.Object), rest, value)
		return
	}
	o[path] = value
}

// flagOf returns the flag that lists the items of a field, or nil.
func (e *Edit) flagOf(path string) *kong.Flag {
	for _, f := range e.k.Selected().Flags {
		if f.IsSlice() && ownField(FieldsOf(e.k.Selected(), f)) == path {
			return f
		}
	}
	return nil
}

// omission has the stored items that a flag does not repeat.
type omission struct {
	flag  *kong.Flag
	items []string
}

// refuseOmissions refuses flags that could mean to add to a list or to narrow it, and prints the command for each.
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

// checkLastItems refuses the removal of the last item of a list that stands for all when it is empty.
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
