package cli

import (
	"cmp"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/change"
)

// Each flag of a command that writes a resource says which field it is for. That is the field of its own name, unless
// it has one of these tags:
//
//	sets:"models.block"    CopyFlags copies its value there. A switch may have a value of its own: sets:"mode=observe"
//	names:"type url to"    the command sets these fields by itself; "-": none. An argument may have this tag, too
//	option:"enforcement"   the same, for a field of each of the command's budgets
//
// Of several fields, the last gets the flag's value. A flag without which no resource can be created has the tag needed,
// whose value names any alternative. For the tag list, see edit_lists.go.

// IsGiven reports whether a flag is on the command line or in the environment.
func IsGiven(k *kong.Context, name string) bool {
	return slices.ContainsFunc(k.Path, func(p *kong.Path) bool { return p.Flag != nil && p.Flag.Name == name }) ||
		slices.ContainsFunc(k.Selected().Flags, func(f *kong.Flag) bool {
			return f.Name == name && slices.ContainsFunc(f.Envs, func(variable string) bool { return os.Getenv(variable) != "" })
		})
}

// IsRepeated reports whether a flag is on the command line more than once.
func IsRepeated(k *kong.Context, name string) bool {
	isOther := func(p *kong.Path) bool { return p.Flag == nil || p.Flag.Name != name }
	return len(slices.DeleteFunc(slices.Clone(k.Path), isOther)) > 1
}

// GivenInGroup reports whether the user has set a flag of the group.
func GivenInGroup(k *kong.Context, group string) bool {
	return slices.ContainsFunc(k.Selected().Flags, func(f *kong.Flag) bool {
		return f.Group != nil && f.Group.Key == group && IsGiven(k, f.Name)
	})
}

// CopiedField returns the field to which CopyFlags copies a flag, or "". constant is what a switch sets it to.
func CopiedField(f *kong.Flag) (path, constant string) {
	if f.Tag.Has("sets") {
		path, constant, _ = strings.Cut(f.Tag.Get("sets"), "=")
		return path, constant
	}
	isOfNoField := slices.Contains(connectionFlags, f.Name) || slices.Contains([]string{"keep", "replace", "remove", "account", "help"}, f.Name)
	if isOfNoField || f.Tag.Has("names") || f.Tag.Has("option") {
		return "", ""
	}
	return strings.ReplaceAll(f.Name, "-", "_"), ""
}

// FieldsOf returns the fields that one of a command's flags names.
func FieldsOf(command *kong.Node, f *kong.Flag) []string {
	if option := f.Tag.Get("option"); option != "" {
		if slices.ContainsFunc(command.Flags, func(f *kong.Flag) bool { return f.Name == "budget" }) {
			option = "budgets." + option
		}
		return []string{option}
	}
	copied, _ := CopiedField(f)
	return strings.Fields(cmp.Or(copied, strings.TrimPrefix(f.Tag.Get("names"), "-")))
}

// namedFields returns the fields that a command line names.
func namedFields(k *kong.Context) []string {
	fields := []string{}
	for _, argument := range k.Selected().Positional {
		if !argument.Target.IsZero() {
			fields = append(fields, strings.Fields(argument.Tag.Get("names"))...)
		}
	}
	for _, f := range k.Selected().Flags {
		if IsGiven(k, f.Name) {
			fields = append(fields, FieldsOf(k.Selected(), f)...)
			fields = append(fields, strings.Fields(f.Tag.Get("undoes"))...) // named without a value, so cleared
		}
	}
	return fields
}

// CopyFlags gives a resource the values of the flags that are given. It leaves defaults to the cluster, which warns if
// one replaces a value.
func CopyFlags[T any](k *kong.Context, resource T) T {
	declared := change.Of[T]()
	for _, f := range k.Selected().Flags {
		path, constant := CopiedField(f)
		if path == "" || !IsGiven(k, f.Name) || f.Target.IsZero() {
			continue
		}
		value := f.Target
		if constant != "" {
			value = reflect.ValueOf(constant)
		}
		s, field := declared, reflect.ValueOf(&resource).Elem()
		for name := range strings.SplitSeq(path, ".") {
			s = s.Field(name)
			field = pointedTo(field).FieldByIndex(s.Index)
		}
		field = pointedTo(field)
		field.Set(reflect.Indirect(value).Convert(field.Type()))
	}
	return resource
}

// pointedTo returns what a pointer points to, which it makes if need be, and any other value as it is.
func pointedTo(v reflect.Value) reflect.Value {
	if v.Kind() == reflect.Pointer && v.IsNil() {
		v.Set(reflect.New(v.Type().Elem()))
	}
	return reflect.Indirect(v)
}

// FieldsInFile returns the fields that a file with a resource names.
func FieldsInFile(s *change.Setting, o change.Object) (fields []string) {
	for _, f := range s.Fields {
		value, given := o[f.Name]
		inner, isObject := value.(change.Object)
		if isObject && f.Shape == change.Group {
			fields = append(fields,
				Mapped(FieldsInFile(f, inner), func(path string) string { return f.Name + "." + path })...)
		} else if given && !f.ReadOnly {
			fields = append(fields, f.Name)
		}
	}
	return fields
}
