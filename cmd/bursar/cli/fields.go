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

// Each flag of a command that writes a resource maps to a field of the resource. By default the field has the flag's
// name. These struct tags change the mapping:
//
//	sets:"models.block"    CopyFlags copies the value to this field. A boolean flag may set a constant: "mode=observe"
//	names:"type url to"    the command's own code sets these fields ("-" for none). Arguments may have this tag too
//	option:"enforcement"   the command's own code sets this field in each budget on the command line
//	undoes:"share_objects" giving the flag clears this field
//
// If a tag lists several fields, the last field gets the flag's value. The tag "needed" marks a flag that is required
// to create or replace the resource. That tag's value, such as "or --preset", names an alternative in the error
// message. edit_lists.go describes the tag "list".

// IsGiven reports whether a flag is set on the command line or by an environment variable.
func IsGiven(k *kong.Context, name string) bool {
	return slices.ContainsFunc(k.Path, func(p *kong.Path) bool { return p.Flag != nil && p.Flag.Name == name }) ||
		slices.ContainsFunc(k.Selected().Flags, func(f *kong.Flag) bool {
			return f.Name == name && slices.ContainsFunc(f.Envs, func(variable string) bool { return os.Getenv(variable) != "" })
		})
}

// IfGiven returns a flag's value if the user set the flag, and otherwise the zero value. A request then omits the
// field, so the cluster applies its own default, and can warn if that default replaces a stored value.
func IfGiven[T any](k *kong.Context, name string, value T) (given T) {
	if IsGiven(k, name) {
		return value
	}
	return given
}

// IsRepeated reports whether a flag is on the command line more than once.
func IsRepeated(k *kong.Context, name string) bool {
	isOther := func(p *kong.Path) bool { return p.Flag == nil || p.Flag.Name != name }
	return len(slices.DeleteFunc(slices.Clone(k.Path), isOther)) > 1
}

// GivenInGroup reports whether the user has set any flag whose struct tag "group" has the given value.
func GivenInGroup(k *kong.Context, group string) bool {
	return slices.ContainsFunc(k.Selected().Flags, func(f *kong.Flag) bool {
		return f.Group != nil && f.Group.Key == group && IsGiven(k, f.Name)
	})
}

// CopiedField returns the path of the field to which CopyFlags copies a flag, or "" if the flag is not copied. For a
// boolean flag with a tag such as sets:"mode=observe", constant is the value after the equals sign.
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

// FieldsOf returns the paths of the resource's fields that a flag sets.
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

// ownField returns the field that receives a flag's value: the last of the flag's fields, or "" if there are none.
func ownField(fields []string) string {
	if len(fields) == 0 {
		return ""
	}
	return fields[len(fields)-1]
}

// namedFields returns the paths of the resource's fields that the command line sets or clears.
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
			// The struct tag "undoes" names fields that the flag clears. An edit clears a listed field with no value.
			fields = append(fields, strings.Fields(f.Tag.Get("undoes"))...)
		}
	}
	return fields
}

// CopyFlags copies the value of each flag that the user has set into the resource's matching field. Flag defaults are
// not copied, so the cluster applies its own defaults.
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
		setting, field := declared, reflect.ValueOf(&resource).Elem()
		for name := range strings.SplitSeq(path, ".") {
			setting = setting.Field(name)
			field = pointedTo(field).FieldByIndex(setting.Index)
		}
		field = pointedTo(field)
		field.Set(reflect.Indirect(value).Convert(field.Type()))
	}
	return resource
}

// pointedTo dereferences a pointer, allocating the target first if the pointer is nil. Other values are unchanged.
func pointedTo(v reflect.Value) reflect.Value {
	if v.Kind() == reflect.Pointer && v.IsNil() {
		v.Set(reflect.New(v.Type().Elem()))
	}
	return reflect.Indirect(v)
}

// FieldsInFile returns the paths of the writable fields that are present in a resource read from a file.
func FieldsInFile(setting *change.Setting, resource change.Object) (fields []string) {
	for _, f := range setting.Fields {
		value, given := resource[f.Name]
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

// NonEmpty returns a pointer to the string, or nil if the string is empty.
func NonEmpty(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
