package apply

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/secreturl"
)

// fieldChange is a field that a file would change. An empty value is the field's default.
type fieldChange struct {
	Field string `json:"field"`
	From  string `json:"from,omitempty"`
	To    string `json:"to,omitempty"`
}

// fieldChanges returns what a body changes of a stored object, which may be nil, as a file spells it.
func fieldChanges(scope change.Scope, setting *change.Setting, stored, body change.Object) []fieldChange {
	after := setting.Writable(maps.Clone(body))
	if stored != nil {
		stored = setting.Writable(stored)
		after = setting.Replace(stored, after)
	}
	text := func(f change.Field) string {
		list, isList := f.Value.([]any)
		switch {
		case f.IsDefault:
			return ""
		case isList: // whole, and in any order
			items := cli.Mapped(list, func(x any) string { return fmt.Sprint(x) })
			slices.Sort(items)
			return "[" + strings.Join(slices.Compact(items), ", ") + "]"
		case f.Setting.Tag("unit") == "usd":
			return "$" + scope.Text(f)
		case f.Setting.Name == "base_url":
			return strings.TrimRight(scope.Text(f), "/")
		}
		return scope.Text(f)
	}
	changes := []fieldChange{}
	for _, d := range scope.Diff(setting, stored, after) {
		if d.To.Setting.SecretURL {
			changes = append(changes, urlChange(d)...)
		} else if from, to := text(d.From), text(d.To); !meansSame(d, from, to) {
			changes = append(changes, fieldChange{d.Path, from, to})
		}
	}
	return changes
}

// urlChange returns the change of a marked URL, if one can be seen. It has only masks, because jobs log their dry runs.
func urlChange(d change.Difference) []fieldChange {
	from, to := change.Text(d.From.Value), change.Text(d.To.Value)
	switch {
	case secreturl.MayBeSame(from, to):
		return nil
	case secreturl.Mask(from) == secreturl.Mask(to):
		return []fieldChange{{d.Path, "(secret)", "(new secret)"}}
	}
	return []fieldChange{{d.Path, secreturl.Mask(from), secreturl.Mask(to)}}
}

// meansSame reports whether two texts of a field differ at most in spelling. A caller who may only read has no preview to say so.
func meansSame(d change.Difference, from, to string) bool {
	name := d.To.Setting.Name
	isDecimal := strings.HasSuffix(name, "percent") || strings.HasSuffix(name, "price") || name == "exchange_rate"
	switch {
	case isDecimal:
		return withoutTrailingZeros(from) == withoutTrailingZeros(to)
	case d.Path == "allowance.cadence.timezone":
		return cmp.Or(from, "UTC") == cmp.Or(to, "UTC")
	}
	return from == to
}

func withoutTrailingZeros(decimal string) string {
	whole, fraction, _ := strings.Cut(decimal, ".")
	return whole + "." + strings.TrimRight(fraction, "0")
}
