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
	"github.com/bursar-dev/bursar/internal/sorting"
)

// fieldChange describes a field that applying the file would change. An empty From or To means the field's default.
type fieldChange struct {
	Field string `json:"field"`
	From  string `json:"from,omitempty"`
	To    string `json:"to,omitempty"`
}

// fieldChanges returns the fields that a request body would change in a stored object, with values formatted as in a
// configuration file. stored is nil if the object does not exist yet.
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
		case isList: // A list is compared as one value, and the order of its items is ignored.
			items := cli.Mapped(list, func(x any) string { return fmt.Sprint(x) })
			sorting.Strings(items)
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

// urlChange describes the change of a URL that may contain a token, or returns nil if the URL may be unchanged. Both
// URLs are masked, because CI jobs log the output of dry runs.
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

// meansSame reports whether two values of a field differ at most in spelling, such as 1.5 and 1.50. The cluster's
// preview would also say so, but a read-only user cannot request a preview.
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
